# The cluster on this machine: one file for every process, the same everywhere.
# Unknown keys, wrong types and contradictions are refused with file:line:column.

cluster: retail-demo       # its name, a-z 0-9 -; data of another name is refused
data: ./data               # one folder per node beneath it; relative to the folder of this file
shards: 6                  # 1 to 1024; fixed at the first start, so take some per future node
replicas: 3                # copies of each shard, on as many nodes: 1, 3 or 5; fixed at the first start

# Processes that hold data. `id` is 1 to 65535 and stays with the data; `listen` is where routers
# reach the node, so it must be an address that they can connect to. `metrics`, which may be left out
# (for routers, too): a port for Prometheus (/metrics) and health checks (/healthz); on loopback, or
# "address:port" to be reached from elsewhere. It is not encrypted, and shows figures only.
nodes:
  - {id: 1, listen: "tcp://127.0.0.1:7101"}   # , metrics: 9101
  - {id: 2, listen: "tcp://127.0.0.1:7102"}
  - {id: 3, listen: "tcp://127.0.0.1:7103"}

# Stateless processes that clients talk to; any number.
routers:
  - {id: 1, listen: "tcp://127.0.0.1:7001"}

# Who may talk to whom. `keys` is the folder of the secret keys of the processes that run here
# (node-1.key, router-1.key, and admin.key for people), `allowed` (left out: the file of that name in
# the folder) lists the public keys of everybody with their roles, and is the same everywhere.
# `oneidctl keygen --all` makes what is missing. See docs/security.md.
# `security: none` instead is plain text that anybody may talk: on loopback addresses only.
security:
  keys: ./keys

timezone: Asia/Shanghai    # the days that windows such as "30d" count in (IANA name)

# Keys that people are known by, strongest first. For each:
#   name       a-z 0-9 _, a letter first
#   limit      how many of it one person may hold, 1 to 100000; 1: two of them are two people
#   priority   1 is strongest; left out: the place in this list
#   normalize  none (default), lower, phone, or email: how writings of the same value become one
#   block      values that are nobody, besides the usual (null, unknown, anonymous, 0000, ...)
#   bridges    false: it belongs to a person but never joins two (a shared device); default true
identities:
  - {name: member,   limit: 1}
  - {name: phone,    limit: 3, normalize: phone, block: ["13800000000", "13888888888"]}
  - {name: unionid,  limit: 5}
  - {name: openid,   limit: 20}
  - {name: tmall,    limit: 5}
  - {name: douyin,   limit: 5}
  - {name: customer, limit: 5}
  - {name: order,    limit: 1000}
  - {name: device,   limit: 10, bridges: false}

# What is known about a person. For each:
#   type     enum (few values, can be broken down by), string, date, number, counter (is added to),
#            set (of strings)
#   merge    how one value is made of what came under several identities:
#            latest (default) or first by time of the event, min, max, sum,
#            union (set, its only one), source_priority; a counter is always a sum
#   sources  source_priority only: best first; others come after all of them
traits:
  - {name: city,       type: enum}
  - {name: gender,     type: enum}
  - {name: birth,      type: date, merge: source_priority, sources: [crm, tmall]}
  - {name: birth_year, type: number, merge: latest}
  - {name: name,       type: string}
  - {name: points,     type: counter}
  - {name: growth,     type: counter}
  - {name: interests,  type: set}

# Marks that are set and removed; not declared one by one.
tags:
  max_per_profile: 200     # 1 to 10000

# Behaviour. For each:
#   fields     up to 8, each number or enum: can be summed, or chosen by in count(... where ...)
#   metrics    count and sum(field), kept per day and answered at once
#   keep_days  how long a window can be, 1 to 3660
events:
  order:
    fields: {amount: number, category: enum}
    metrics: [count, sum(amount)]
    keep_days: 400
  view:
    fields: {category: enum}
    metrics: [count]
    keep_days: 90

# The level of a person is the highest step that the trait `by` (counter or number) has reached.
levels:
  by: growth
  steps: {silver: 1000, gold: 5000, black: 20000}

# May be left out, whole or in part; these are the defaults.
limits:
  dedup_hours: 72          # a message_id counts once within so many hours of its receipt
  dedup_min: 4096          # ... and at least among so many latest messages of an identity
  dedup_max: 65536         # ... and at most; where this cuts the hours short, that is counted
  memtable_mb: 64          # a shard writes a checkpoint when so much has changed
  checkpoint_seconds: 60   # ... or when its oldest change is so old
  log_keep_mb: 64          # of a replicated shard's log, kept for replicas that were away for a while
  log_join_mb: 1024        # ... and so much more of it while one is being given the state
  redirect_days: 400       # how long a One-ID that was merged away still leads to its person
  map_gb: 256              # largest size of one database file; address space, not disk
  router_cache_mb: 256     # memory of a router for known identities
  deadline_ms: 10000       # of a request that names none
  # query_threads: 4       # of a node, for segment questions; left out: one a core, at most 4
  watch_events: 1000000    # enter and exit events of watched segments that each shard keeps
  watch_idle_days: 7       # a watch that nobody asks for ends after so many days
  election_ms: 700         # of silence, up to twice as long, until another replica would lead
