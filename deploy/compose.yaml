# Three nodes on one machine, each in a container with a volume of its own: to try Quorate out, and
# the pattern for three machines. deploy/README.md is the way through it.
#
#   docker build -t localhost/quorate .
#   docker compose -f deploy/compose.yaml up -d
#
# With Prometheus and Grafana: add -f deploy/compose.monitoring.yaml.
# With a port for Redis clients: add -f deploy/compose.redis.yaml.

x-node: &node
  image: ${QUORATE_IMAGE:-localhost/quorate:latest}
  restart: unless-stopped
  # kvd breaks a stop off by itself after 60 s.
  stop_grace_period: 70s
  mem_limit: ${QUORATE_MEMORY:-1g}
  # It writes its volume and nothing else, and needs no privilege.
  read_only: true
  cap_drop: [ALL]
  security_opt: ["no-new-privileges:true"]
  healthcheck: &ready
    test: ["CMD", "kvd", "--check-ready"]
    interval: 5s
    timeout: 7s
    start_period: 30s

x-environment: &environment
  # Whoever is on the network `default` below can read and write everything; kvd wants to be told that
  # this is meant. With TLS and names instead: add -f deploy/compose.secure.yaml.
  KVD_INSECURE: "true"
  KVD_JOIN: node-1:7402,node-2:7402,node-3:7402
  # The three share this machine. Leave these two out for a node that has one of its own.
  KVD_CORES: "2"
  KVD_CACHE_BYTES: 256MiB
  # For kvctl inside the containers.
  KVCTL_ENDPOINTS: node-1:7400,node-2:7400,node-3:7400
  # It sorts a large export here, since the root is read-only.
  TMPDIR: /var/lib/quorate

services:
  node-1:
    <<: *node
    environment:
      <<: *environment
      KVD_ADVERTISE: node-1:7400
      KVD_ADVERTISE_PEER: node-1:7402
    # Health and metrics for this machine alone. Clients belong on the compose network: the cluster
    # tells them node-1:7400 and so on, names that mean nothing elsewhere.
    ports: ["127.0.0.1:${QUORATE_HTTP_1:-7401}:7401"]
    volumes: ["node-1:/var/lib/quorate"]

  node-2:
    <<: *node
    environment:
      <<: *environment
      KVD_ADVERTISE: node-2:7400
      KVD_ADVERTISE_PEER: node-2:7402
    ports: ["127.0.0.1:${QUORATE_HTTP_2:-7411}:7401"]
    volumes: ["node-2:/var/lib/quorate"]

  node-3:
    <<: *node
    environment:
      <<: *environment
      KVD_ADVERTISE: node-3:7400
      KVD_ADVERTISE_PEER: node-3:7402
    ports: ["127.0.0.1:${QUORATE_HTTP_3:-7421}:7401"]
    volumes: ["node-3:/var/lib/quorate"]

  # Makes node-1 a cluster, which the others then join. Every `up` runs it again, harmlessly.
  init:
    image: ${QUORATE_IMAGE:-localhost/quorate:latest}
    entrypoint: ["kvctl", "--endpoints", "node-1:7400", "--timeout", "60s", "init"]
    restart: on-failure
    healthcheck: {disable: true}
    # In place of the volume that the image declares.
    tmpfs: [/var/lib/quorate]
    depends_on: [node-1, node-2, node-3]

volumes:
  node-1:
  node-2:
  node-3:
