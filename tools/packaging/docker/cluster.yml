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
  - {id: 1, listen: "http://0.0.0.0:7080", metrics: "0.0.0.0:9100", allow_plain_http: true,
     console: true, train: true}

# The schema: from here to `levels` (docs/reference/schema.md). The file sets only the first
# version; `oneidctl schema apply` changes it on the running cluster (docs/changing-the-schema.md).

timezone: Asia/Shanghai    # the days that windows such as "30d" count in (IANA name); fixed at the first start

# Optional. An event older than this is refused: this catches times in seconds, which land in 1970.
earliest: 2000-01-01

# Identity namespaces, strongest first. Put accounts before keys that change owners, such as phones
# and devices, because an event's data is stored under its strongest identity. For each:
#   name       a-z 0-9 _, a letter first
#   limit      maximum per person, 1 to 100000; with 1, two values mean two people. An extra value
#              is refused, and goes to the next person seen with it
#   over_limit refuse (default), or newest: an extra value frees the oldest link (docs/reference/people.md)
#   priority   1 is strongest; default: the position in this list
#   normalize  none (default), lower, phone, or email: how spellings of the same value become one
#   country    phone only: the country of numbers without a calling code, such as US; default CN
#   block      values to ignore, besides the built-in ones (null, unknown, 0000, 138****5678, ...);
#              * matches any characters, ? for one, \* and \? for themselves
#   bridges    false: it belongs to a person but never joins two (a shared device); default true
#   hash       its values are hashes of another namespace's, whose limit it takes (docs/reference/hashes.md)
#   search     last4: the console also finds people by a value's last four digits
#   walk_in    true: a receipt. An order with no other identity counts in the sales, but makes no member
identities:
  - {name: member,   limit: 1}
  - {name: user,     limit: 1}    # the login id of the Segment and Sensors SDKs
  - {name: unionid,  limit: 5}
  - {name: openid,   limit: 20}
  - {name: tmall,    limit: 5}
  - {name: douyin,   limit: 5}
  - {name: customer, limit: 5}
  - {name: order,    limit: 1000}
  - {name: phone,    limit: 3, over_limit: newest, normalize: phone, country: CN, search: last4,
     shared_opt_out: true, block: ["13800000000", "13888888888", "400*"]}
  - {name: email,    limit: 5, over_limit: newest, normalize: email}
  - {name: anon,     limit: 50}   # the anonymous ids of those SDKs
  - {name: device,   limit: 10, bridges: false}
  - {name: receipt,  limit: 1000, over_limit: newest, walk_in: true}
  # Tmall's member programme. The key is in keys/mix_mobile.secret; `oneidctl hash key-check` prints its check.
  # - name: mix_mobile
  #   hash: {of: phone, recipe: "md5(md5('tmall' + national + key))", key_check: c8712499da49959d}

# Traits of a person. For each:
#   type     enum (few values; for breakdowns), string, date, number, counter (a sum),
#            set (of strings, which events add and remove)
#   merge    how values from several identities combine:
#            latest (default) or first by time of the event, min, max, sum,
#            union (set, its only one), source_priority; a counter is always a sum
#   sources  source_priority only: best first; others come after all of them
#   birthday date only. true: as `birth` does, it also takes --12-31, lunar:1990-08-15 and lunar:--08-15
#   search   string only. true: the console finds people by its whole value
# A counter may have (docs/reference/points.md):
#   min      0: a negative number in "counters" is a "spend", refused where the balance is too small
#   expires  points last `months` months, and then until the end of the period `at`: day (default),
#            month_end or year_end
#   pending_days  new points count only after so many days, such as the return period
traits:
  - {name: city,       type: enum}
  - {name: gender,     type: enum}
  - {name: birth,      type: date, merge: source_priority, sources: [desk, crm, tmall], birthday: true}
  - {name: birth_year, type: number, merge: latest}
  - {name: name,       type: string, search: true}
  - {name: points,     type: counter, min: 0, expires: {months: 12, at: month_end}, ledger: true}
  - {name: year_spend, type: counter, expires: {months: 12, at: month_end}, ledger: true}   # for the levels
  - {name: growth,     type: counter}   # growth points, if a brand has them; the levels below do not read it
  - {name: interests,  type: set}
  - {name: store,      type: enum}   # a member's own store and guide (docs/recipes/guides.md)
  - {name: guide,      type: enum}
  - {name: lat,        type: number}   # where a member lives, in degrees: for nearest(shops, lat, lon)
  - {name: lon,        type: number}

# Tags are set and removed by events; they need no declaration.
tags:
  max_per_profile: 200     # 1 to 10000

# Behaviour. For each:
#   fields        up to 16, each number or enum: can be summed, or filtered on in count(... where ...);
#                 and up to 8 of type text, which only the history shows
#   metrics       count and sum(field), kept per day and answered at once
#   keep_days     the longest window, 1 to 3660
# Optional (docs/reference/orders.md):
#   key           a text field. A later message with the same value corrects, refunds or voids the event.
#                 Where shops share numbers, a list such as [shop, order_no]
#   key_default   the shop of messages that name none, and of stored orders: {shop: main}
#   search        true: the console finds people by that key, as it does for orders
#   passive       true: by One-ID, it keeps nobody through the undo of an import. For reports of deliveries
#   history_days  how long each event is kept for `oneidctl history`, and can be changed
#   lines         the fields of its lines, which segments know as order.line
#   inherit       missing fields take the buyer's traits, such as the guide (docs/reference/commission.md)
#   charges       money fields within `amount` that are not goods, and earn nothing: [shipping, tax]
#   earn          rules that give points, unless the message brings its own, and coupons and cards
#                 (docs/reference/earning.md)
#   rated         orders before this day keep the bonuses and the guide that they got on arrival
events:
  order:
    key: order_no
    search: true
    history_days: 1100
    fields: {order_no: text, amount: number, category: enum, shop: enum, channel: enum, guide: enum}
    lines: {sku: enum, category: enum, qty: number, amount: number}
    metrics: [count, sum(amount)]
    keep_days: 1100
    spread: paid                   # order.line.paid: a line after the order's discount
    carry: [shop, channel, guide]  # lines, refunds, voids and entries get these fields
    entries: true                  # order.entry: a refund counts on its own day (docs/reference/paid.md)
    rated: {from: 2025-01-01}
    earn:
      - {counter: points, of: amount, rate: 1, from: 2025-01-01}
      - {counter: year_spend, of: amount, rate: 1, from: 2025-01-01}
      # A gift of a coupon (docs/recipes/coupons.md). It goes back if refunds leave less than `at_least`.
      # - {coupon: off20, at_least: 300, from: 2025-01-01}
      # Each product PLUS brings a year of that card, which `cards` below must name.
      # - {grant: {card: plus, months: 12}, of: line.qty, where: "sku = PLUS", from: 2025-01-01}
  view:
    fields: {category: enum}
    metrics: [count]
    keep_days: 90
  note:                    # guides and desks write these in the console
    key: note_id
    history_days: 1100
    fields: {note_id: text, text: text, author: text}
    metrics: [count]
    keep_days: 1100

# Look-up tables, which `oneidctl table import` fills. Each row has a key and a name. For each:
#   for      the enum fields and traits that hold its keys. Queries then read sku.brand or store.region
#   columns  each of type enum, number, date, text (which is only shown) or list
#   place    the columns with a row's latitude and longitude
tables:
  products:
    for: [order.line.sku]
    columns: {category: enum, brand: enum, price: number}
  shops:
    for: [order.shop, store]
    columns: {region: enum, city: enum, status: enum, address: text, lat: number, lon: number}
    place: [lat, lon]
  guides:
    for: [order.guide, guide]

# Optional. The currency of all amounts. An event with another `currency` is converted if that has a
# rate, and refused if not.
currency: CNY
# rates: {USD: 7.1, HKD: 0.91}

# Sources that number their own events and restart daily, such as tills with receipt numbers ("till-*":
# a prefix match). Everywhere else a message_id names one event, whichever source sends it.
# Let them send `ts`: without it, the same file imported on the next day is taken for new receipts.
# own_message_ids: ["till-*"]

# The purposes that people say yes or no to, each with its channels (docs/reference/consent.md).
# Give each webhook that sends marketing its consent, such as `consent: marketing.sms`.
consents: {marketing: [email, sms], profiling: []}

# A member who spends a step's amount within 12 months has that level for 12 more (docs/recipes/levels.md).
levels:
  by: year_spend
  steps: {silver: 1000, gold: 5000, black: 20000}
  keep: rolling
  # cards: [plus]   # membership cards, which are sold or given, and stand beside the level
