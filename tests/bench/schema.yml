# The sections of the benchmark's cluster file after `timezone`. They fit both the benchmark's events
# (lib/workload.py) and those of oneid-load.
identities:
  - {name: member,   limit: 1}
  - {name: unionid,  limit: 5}
  - {name: openid,   limit: 20}
  - {name: tmall,    limit: 5}
  - {name: douyin,   limit: 5}
  - {name: jd,       limit: 5}
  - {name: weibo,    limit: 5}
  - {name: card,     limit: 5}
  - {name: customer, limit: 5}
  - {name: order,    limit: 100000}
  - {name: phone,    limit: 3, normalize: phone}
  - {name: device,   limit: 10, bridges: false}
traits:
  - {name: city,       type: enum}
  - {name: gender,     type: enum}
  - {name: birth,      type: date, merge: source_priority, sources: [crm, tmall]}
  - {name: birth_year, type: number, merge: latest}
  - {name: name,       type: string}
  - {name: points,     type: counter}
  - {name: growth,     type: counter}
  - {name: interests,  type: set}
tags: {max_per_profile: 200}
events:
  order: {fields: {amount: number, category: enum}, metrics: [count, sum(amount)], keep_days: 400}
  view:  {fields: {category: enum}, metrics: [count], keep_days: 90}
levels: {by: growth, steps: {silver: 1000, gold: 5000, black: 20000}}
