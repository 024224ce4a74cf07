# A cluster file with a small schema, for the benchmarks, tests/costs, and tests that need no earning rule or walk-ins.
# A change here makes the figures incomparable with earlier ones. Some workloads turn on the lines that are comments.

cluster: retail-demo
data: ./data
shards: 6
replicas: 3

nodes:
  - {id: 1, listen: "tcp://127.0.0.1:7101"}
  - {id: 2, listen: "tcp://127.0.0.1:7102"}
  - {id: 3, listen: "tcp://127.0.0.1:7103"}

routers:
  - {id: 1, listen: "tcp://127.0.0.1:7001"}

gateways:
  - {id: 1, listen: "http://127.0.0.1:7080", console: true, train: true}

accounts: ./keys/accounts.yml

sources: ./keys/sources.yml

security:
  keys: ./keys

timezone: Asia/Shanghai

strict: false
earliest: 2000-01-01

identities:
  - {name: member,   limit: 1}
  - {name: user,     limit: 1}
  - {name: unionid,  limit: 5}
  - {name: openid,   limit: 20}
  - {name: tmall,    limit: 5}
  - {name: douyin,   limit: 5}
  - {name: customer, limit: 5}
  - {name: order,    limit: 1000}
  - {name: phone,    limit: 3, over_limit: newest, normalize: phone, country: CN, search: last4,
     block: ["13800000000", "13888888888", "400*"]}
  - {name: email,    limit: 5, over_limit: newest, normalize: email}
  - {name: anon,     limit: 50}
  - {name: device,   limit: 10, bridges: false}

traits:
  - {name: city,       type: enum}
  - {name: gender,     type: enum}
  - {name: birth,      type: date, merge: source_priority, sources: [desk, crm, tmall]}
  - {name: birth_year, type: number, merge: latest}
  - {name: name,       type: string, search: true}
  - {name: points,     type: counter, min: 0, expires: {months: 12, at: month_end}, ledger: true}
  - {name: growth,     type: counter}
  - {name: interests,  type: set}
  - {name: store,      type: enum}
  - {name: guide,      type: enum}

tags:
  max_per_profile: 200

events:
  order:
    key: order_no
    search: true
    history_days: 1100
    fields: {order_no: text, amount: number, category: enum, shop: enum, channel: enum, guide: enum}
    lines: {sku: enum, category: enum, qty: number, amount: number}
    metrics: [count, sum(amount)]
    keep_days: 1100
    # earn: [{counter: points, of: amount, rate: 1, from: 2025-01-01}]
  view:
    fields: {category: enum}
    metrics: [count]
    keep_days: 90
  note:
    key: note_id
    history_days: 1100
    fields: {note_id: text, text: text, author: text}
    metrics: [count]
    keep_days: 1100

currency: CNY

# consents: {marketing: [email, sms], profiling: []}

levels:
  by: growth
  steps: {silver: 1000, gold: 5000, black: 20000}

limits:
  dedup_hours: 72
  dedup_min: 4096
  dedup_max: 1000000
  checkpoint_seconds: 60
  log_join_mb: 1024
  redirect_days: 400
  # map_gb: 256
  router_cache_mb: 256
  deadline_ms: 10000
  watch_transitions: 1000000
  watch_idle_days: 7
  election_ms: 700
  # leader_leases: true
  scrub_seconds: 43200
