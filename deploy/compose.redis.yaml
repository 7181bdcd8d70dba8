# On top of compose.yaml: each node also serves Redis clients, on port 6379 of the compose network
# and on a port of this machine's 127.0.0.1. deploy/README.md creates their keyspace.

services:
  node-1:
    environment: {KVD_RESP: "0.0.0.0:6379"}
    ports: ["127.0.0.1:${QUORATE_REDIS_1:-6379}:6379"]
  node-2:
    environment: {KVD_RESP: "0.0.0.0:6379"}
    ports: ["127.0.0.1:${QUORATE_REDIS_2:-6380}:6379"]
  node-3:
    environment: {KVD_RESP: "0.0.0.0:6379"}
    ports: ["127.0.0.1:${QUORATE_REDIS_3:-6381}:6379"]
