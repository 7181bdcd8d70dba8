# On top of compose.yaml: TLS on every port, and no client without a name. QUORATE_SECRETS is a folder with
# node/ (ca.crt, node.crt, node.key) and admin/ (ca.crt, admin.crt, admin.key); deploy/README.md makes it.
# Folders are mounted and not files, so that renewed ones are seen.

x-node: &node
  environment:
    KVD_INSECURE: "false"
    KVD_TLS_CA: /run/quorate/ca.crt
    KVD_TLS_CERT: /run/quorate/node.crt
    KVD_TLS_KEY: /run/quorate/node.key
    KVCTL_CACERT: /run/quorate/ca.crt
  volumes: ["${QUORATE_SECRETS}/node:/run/quorate:ro"]

services:
  node-1: *node
  node-2: *node
  node-3: *node

  # Where kvctl is run as admin: the nodes do not get that key.
  admin:
    image: ${QUORATE_IMAGE:-localhost/quorate:latest}
    entrypoint: ["sleep", "infinity"]
    stop_signal: SIGKILL
    healthcheck: {disable: true}
    tmpfs: [/var/lib/quorate]
    environment: &admin
      KVCTL_ENDPOINTS: node-1:7400,node-2:7400,node-3:7400
      KVCTL_CACERT: /run/quorate/ca.crt
      KVCTL_CERT: /run/quorate/admin.crt
      KVCTL_KEY: /run/quorate/admin.key
    volumes: &admin-files ["${QUORATE_SECRETS}/admin:/run/quorate:ro"]

  init:
    environment: *admin
    volumes: *admin-files
