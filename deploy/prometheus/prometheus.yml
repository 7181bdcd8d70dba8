# A sample for three nodes; give the addresses of --http. The nodes need --http on an address that
# Prometheus reaches.
global:
  scrape_interval: 5s
  evaluation_interval: 15s

rule_files:
  - alerts.yml

scrape_configs:
  - job_name: quorate
    # Where nodes have TLS:
    # scheme: https
    # tls_config: {ca_file: ca.crt}
    static_configs:
      - targets:
          - node-1:7401
          - node-2:7401
          - node-3:7401
