# The cluster of compose.yml. The hosts are its services. docs/reference/configuration.md explains each key.
cluster: compose
data: /var/lib/oneid
shards: 6
replicas: 3
security: {keys: ./keys, allowed: ./trust/allowed}
sources: ./access/sources.yml
accounts: ./access/accounts.yml
nodes:
  - {id: 1, listen: "tcp://node-1:7101", bind: "0.0.0.0", metrics: "0.0.0.0:9100"}
  - {id: 2, listen: "tcp://node-2:7101", bind: "0.0.0.0", metrics: "0.0.0.0:9100"}
  - {id: 3, listen: "tcp://node-3:7101", bind: "0.0.0.0", metrics: "0.0.0.0:9100"}
routers:   # not published. Compose picks its network from these ranges
  - {id: 1, listen: "tcp://router-1:7001", bind: "0.0.0.0", metrics: "0.0.0.0:9100",
     client_transport: libzmq, client_network: [10.0.0.0/8, 172.16.0.0/12, 192.168.0.0/16]}
gateways:   # published on loopback only
  - {id: 1, listen: "http://0.0.0.0:7080", metrics: "0.0.0.0:9100", allow_plain_http: true, console: true}

timezone: Asia/Shanghai
strict: false
identities:
  - {name: member, limit: 1}
  - {name: openid, limit: 20}
  - {name: phone, limit: 3, normalize: phone, country: CN}
  - {name: email, limit: 5, normalize: email}
traits:
  - {name: name, type: string}
  - {name: city, type: enum}
  - {name: points, type: counter}
events:
  order: {fields: {amount: number}, metrics: [count, sum(amount)], keep_days: 1100}
