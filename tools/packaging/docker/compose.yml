# Three nodes, a router and a gateway on one machine (docs/install.md). All containers share one volume of keys.
name: oneid

x-volumes:
  - &cluster ./cluster.yml:/etc/oneid/cluster.yml:ro
  - &keys keys:/etc/oneid/keys:ro

x-server: &server
  image: oneid
  pull_policy: never
  init: true
  restart: unless-stopped
  read_only: true
  cap_drop: [ALL]
  security_opt: ["no-new-privileges:true"]
  stop_grace_period: 2m
  depends_on:
    keygen: {condition: service_completed_successfully}

services:
  keygen:
    image: oneid
    pull_policy: never
    command: oneidctl keygen --all
    volumes: [*cluster, "keys:/etc/oneid/keys"]
  node-1:
    <<: *server
    command: oneid-node -c cluster.yml -n 1
    volumes: [*cluster, *keys, "node-1:/var/lib/oneid"]
  node-2:
    <<: *server
    command: oneid-node -c cluster.yml -n 2
    volumes: [*cluster, *keys, "node-2:/var/lib/oneid"]
  node-3:
    <<: *server
    command: oneid-node -c cluster.yml -n 3
    volumes: [*cluster, *keys, "node-3:/var/lib/oneid"]
  router-1:
    <<: *server
    command: oneid-router -c cluster.yml -r 1
    volumes: [*cluster, *keys, "router-1:/var/lib/oneid"]
    healthcheck: {test: [CMD, oneidctl, status], interval: 10s, start_period: 1m}
  gateway-1:
    <<: *server
    command: oneid-gateway -c cluster.yml -g 1
    volumes: [*cluster, *keys]
    ports: ["127.0.0.1:7080:7080"]

volumes: {keys: {}, node-1: {}, node-2: {}, node-3: {}, router-1: {}}
