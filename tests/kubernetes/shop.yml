image: localhost/oneid:first
dnsSeconds: 10
config:
  shards: 2
  cluster_network: [10.244.0.0/16]
  limits: {loops: 1, query_threads: 1, election_ms: 2000, deadline_ms: 60000, watch_transitions: 2000000}
  feeds:
    - {name: crm_rows, brokers: "127.0.0.1:9092", topic: crm, format: canal, tables: {members: members.yml},
       options_file: secrets/kafka.secret}
files:
  members.yml: "columns: {id: id member, city: trait city}"
nodes:
  shareMachines: true
  resources: {requests: {cpu: 100m, memory: 64Mi}, limits: {memory: 512Mi}}
  byId: {"2": {weight: 101}}
routers: {resources: &small {requests: {cpu: 50m, memory: 64Mi}}}
gateways:
  resources: *small
  secrets: [shop-tls]
  config: {tls: {certificate: secrets/tls.crt, key: secrets/tls.key}}
feeds: {resources: *small, secrets: [kafka]}
backup: {resources: *small, claim: archive, options: [--rate, 20]}
