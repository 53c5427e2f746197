# A three-node cluster on one machine, for evaluation. It has no authentication, so only this machine can reach it:
#
#   export NACTOR_CLUSTER_KEY=$(openssl rand -hex 32)
#   docker compose -f deploy/compose.yaml up --build
#
# Then open http://localhost:8848/nacos/.
name: nactor
x-node: &node
  image: nactor
  restart: unless-stopped
  environment: &environment
    MODE: cluster
    EMBEDDED_STORAGE: embedded
    PREFER_HOST_MODE: hostname
    NACOS_SERVERS: nactor1:8848 nactor2:8848 nactor3:8848
    NACTOR_CLUSTER_KEY: ${NACTOR_CLUSTER_KEY:?set it to a secret of at least 16 characters, and keep it across restarts}
services:
  nactor1:
    <<: *node
    build:
      context: ..
      dockerfile: deploy/Containerfile
    hostname: nactor1
    ports: ["127.0.0.1:8848:8848", "127.0.0.1:9848:9848"]
    volumes: ["data1:/home/nacos/data"]
  nactor2:
    <<: *node
    hostname: nactor2
    ports: ["127.0.0.1:8858:8848", "127.0.0.1:9858:9848"]
    volumes: ["data2:/home/nacos/data"]
  nactor3:
    <<: *node
    hostname: nactor3
    ports: ["127.0.0.1:8868:8848", "127.0.0.1:9868:9848"]
    volumes: ["data3:/home/nacos/data"]
volumes:
  data1:
  data2:
  data3:
