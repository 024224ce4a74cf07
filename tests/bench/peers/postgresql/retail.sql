-- The suite `shipped`, with the work of `oneidctl init`: extends the empty tables of schema.sql and
-- live_indexes.sql, and replaces ingest(). Days count from 1970 in the cluster's zone, and months from the year 0.
TRUNCATE ns_dict;
INSERT INTO ns_dict VALUES (0,'phone'),(1,'openid'),(2,'tmall'),(3,'douyin'),(4,'unionid'),(5,'customer'),(6,'member');
CREATE INDEX identity_last4 ON identity(right(val, 4)) WHERE ns = 0;
ALTER TABLE profile ADD year_spend bigint NOT NULL, ADD sms boolean, ADD sms_at bigint,
  ADD level smallint NOT NULL DEFAULT 0, ADD level_month int;
CREATE INDEX profile_level ON profile(level, level_month) WHERE level > 0;

-- Queries join these, so an event costs them nothing. The suite fills them.
CREATE TABLE products(key text PRIMARY KEY, name text, category text, brand text);
CREATE TABLE shops(key text PRIMARY KEY, name text, region text);
CREATE TABLE guides(key text PRIMARY KEY, name text);
CREATE TABLE coupon_kinds(key text PRIMARY KEY, days int NOT NULL);

-- An order and its refunds are also the ledger of points and the entries of closed months. `cents` is after refunds.
-- A walk-in's order has no pid. Lines and refunds find their buyer and shop by the order, so a merge leaves them alone.
ALTER TABLE orders ALTER pid DROP NOT NULL, ADD ts bigint NOT NULL, ADD sold bigint NOT NULL, ADD points bigint NOT NULL,
  ADD order_no text PRIMARY KEY, ADD shop text, ADD channel text, ADD guide text;
CREATE TABLE lines(cents bigint NOT NULL, paid bigint NOT NULL, day int NOT NULL, qty int NOT NULL, n smallint,
  order_no text, sku text NOT NULL, category text, PRIMARY KEY(order_no, n));
CREATE INDEX lines_sku ON lines(sku, day);
CREATE TABLE refunds(ts bigint NOT NULL, cents bigint NOT NULL, day int NOT NULL, order_no text, refund text, lines jsonb,
  PRIMARY KEY(order_no, refund));
CREATE INDEX refunds_day ON refunds(day);
CREATE TABLE views(pid bigint NOT NULL, day int NOT NULL, category text NOT NULL);
CREATE INDEX views_pid ON views(pid);
CREATE INDEX views_day ON views(day, pid);
-- What a member earned in one month. It expires at the end of the twelfth month after that.
CREATE TABLE lots(pid bigint, points bigint NOT NULL, year_spend bigint NOT NULL, month int, PRIMARY KEY(pid, month))
  WITH (fillfactor=90);
CREATE INDEX lots_month ON lots(month);
CREATE TABLE coupons(number bigint PRIMARY KEY GENERATED ALWAYS AS IDENTITY (CACHE 100), pid bigint NOT NULL,
  day int NOT NULL, last_day int NOT NULL, kind text NOT NULL);
CREATE INDEX coupons_pid ON coupons(pid);
CREATE INDEX coupons_kind ON coupons(kind, last_day);
CREATE TABLE consents(pid bigint NOT NULL, at bigint NOT NULL, given boolean NOT NULL, purpose text NOT NULL, proof text);
CREATE INDEX consents_pid ON consents(pid);

CREATE FUNCTION month_of(day int) RETURNS int LANGUAGE sql IMMUTABLE AS $$
  SELECT (date_part('year', date '1970-01-01' + day) * 12 + date_part('month', date '1970-01-01' + day) - 1)::int $$;

CREATE OR REPLACE FUNCTION ingest_setup() RETURNS void LANGUAGE sql AS $$
  CREATE TEMP TABLE IF NOT EXISTS t_ev(i int, day int, ts bigint, cents bigint, kind text, ids jsonb, traits jsonb, tags jsonb,
    event jsonb, coupon text, consent jsonb) ON COMMIT DELETE ROWS;
  CREATE TEMP TABLE IF NOT EXISTS t_ei(i int, k int, ns smallint, val text) ON COMMIT DELETE ROWS;
  CREATE TEMP TABLE IF NOT EXISTS t_id(k int, ns smallint, val text, pid bigint) ON COMMIT DELETE ROWS;
  CREATE TEMP TABLE IF NOT EXISTS t_earned(pid bigint, points bigint, day int) ON COMMIT DELETE ROWS;
$$;

CREATE OR REPLACE FUNCTION ingest(b jsonb, multi boolean DEFAULT true) RETURNS int LANGUAGE plpgsql
  SET enable_seqscan=off SET enable_mergejoin=off SET jit=off SET plan_cache_mode=force_generic_plan AS $$
#variable_conflict use_column
DECLARE
  applied int; fin bigint[]; losers bigint[]; winners bigint[]; who bigint[]; spenders bigint[];
BEGIN
  -- 1. parse, claim message ids (exactly once), keep only the new ones
  WITH p AS MATERIALIZED (
    SELECT * FROM ROWS FROM (jsonb_to_recordset(b) AS (message_id uuid, ts bigint, ids jsonb, traits jsonb, tags jsonb,
      event jsonb, coupon text, consent jsonb)) WITH ORDINALITY AS r(mid, ts, ids, traits, tags, event, coupon, consent, i)),
  ins AS (INSERT INTO message SELECT DISTINCT mid FROM p ORDER BY mid ON CONFLICT DO NOTHING RETURNING mid)
  INSERT INTO t_ev SELECT DISTINCT ON (mid) i, (ts + 28800000) / 86400000, ts, (event->'amount')::numeric * 100,
    CASE WHEN event ? 'refund' THEN 'refund' ELSE event->>'name' END, ids, traits, tags, event, coupon, consent
    FROM p JOIN ins USING (mid) ORDER BY mid, i;
  GET DIAGNOSTICS applied = ROW_COUNT;
  IF applied = 0 THEN RETURN 0; END IF;
  -- 2. identities of the batch; who[i] is the profile of event i. A receipt is no identity here
  INSERT INTO t_ei SELECT e.i, dense_rank() OVER (ORDER BY j.value, d.id), d.id, j.value
    FROM t_ev e, jsonb_each_text(e.ids) j, ns_dict d WHERE d.name = j.key;
  SELECT * INTO fin, losers, winners FROM resolve(multi);
  SELECT array_agg(fin[k] ORDER BY i) INTO who
    FROM generate_series(1, jsonb_array_length(b)) i LEFT JOIN (SELECT i, min(k) AS k FROM t_ei GROUP BY i) z USING (i);
  WITH m AS (SELECT DISTINCT l, w FROM unnest(losers, winners) u(l, w)),
  v AS (UPDATE views y SET pid = m.w FROM m WHERE y.pid = m.l),
  c AS (UPDATE coupons y SET pid = m.w FROM m WHERE y.pid = m.l)
  UPDATE consents y SET pid = m.w FROM m WHERE y.pid = m.l;
  INSERT INTO tag_dict(name) SELECT t FROM (SELECT DISTINCT t FROM t_ev, jsonb_array_elements_text(tags) t) s
    WHERE NOT EXISTS (SELECT 1 FROM tag_dict d WHERE d.name = t) ORDER BY t ON CONFLICT DO NOTHING;
  -- 3. the events' own rows. A discount is spread over the lines, and spare cents go to the greatest remainders
  INSERT INTO views SELECT who[i], day, event->>'category' FROM t_ev WHERE kind = 'view';
  INSERT INTO coupons(pid, day, last_day, kind)
    SELECT who[i], day, day + (SELECT days FROM coupon_kinds WHERE key = coupon), coupon FROM t_ev WHERE coupon IS NOT NULL;
  INSERT INTO consents SELECT who[i], (c.value->'at')::bigint, (c.value->'given')::boolean, c.key, c.value->>'proof'
    FROM t_ev, jsonb_each(consent) c WHERE consent IS NOT NULL;
  WITH o AS (INSERT INTO orders SELECT who[i], cents, day, event->>'category', ts, cents, cents / 100, event->>'order_no',
    event->>'shop', event->>'channel', event->>'guide' FROM t_ev WHERE kind = 'order' RETURNING pid, points, day)
  INSERT INTO t_earned SELECT * FROM o WHERE pid IS NOT NULL;
  WITH l AS (
    SELECT i, day, e.cents AS whole, event->>'order_no' AS order_no, n, sku, category, qty, (amount * 100)::bigint AS cents
    FROM t_ev e, ROWS FROM (jsonb_to_recordset(event->'lines') AS (sku text, category text, qty int, amount numeric))
      WITH ORDINALITY AS x(sku, category, qty, amount, n) WHERE kind = 'order'),
  s AS (SELECT *, (sum(cents) OVER (PARTITION BY i))::bigint AS total FROM l)
  INSERT INTO lines SELECT cents, cents * whole / total + (row_number() OVER w <= whole - sum(cents * whole / total) OVER w)::int,
    day, qty, n, order_no, sku, category FROM s
    WINDOW w AS (PARTITION BY i ORDER BY cents * whole % total DESC, n ROWS BETWEEN UNBOUNDED PRECEDING AND UNBOUNDED FOLLOWING);
  -- 4. a refund returns whole lines, and lowers its order and the points of that order's day. The rest is spread again
  WITH r AS (INSERT INTO refunds SELECT ts, cents, day, event->>'order_no', event->>'refund', event->'lines'
    FROM t_ev WHERE kind = 'refund' RETURNING *),
  back AS (DELETE FROM lines y USING r, jsonb_array_elements(r.lines) x WHERE y.order_no = r.order_no
    AND y.sku || '' = x->>'sku'), -- not by the index of SKUs, where a best seller has many lines
  o AS (UPDATE orders y SET cents = y.cents - x.cents FROM (SELECT order_no, sum(cents)::bigint AS cents FROM r GROUP BY 1) x
    WHERE y.order_no = x.order_no RETURNING pid, y.cents / 100 - (y.cents + x.cents) / 100, day)
  INSERT INTO t_earned SELECT * FROM o WHERE pid IS NOT NULL;
  WITH s AS (SELECT order_no, n, l.cents, o.cents AS whole, (sum(l.cents) OVER (PARTITION BY order_no))::bigint AS total
    FROM orders o JOIN lines l USING (order_no)
    WHERE order_no = ANY (ARRAY(SELECT event->>'order_no' FROM t_ev WHERE kind = 'refund'))),
  x AS (SELECT order_no, n,
      cents * whole / total + (row_number() OVER w <= whole - sum(cents * whole / total) OVER w)::int AS paid FROM s
    WINDOW w AS (PARTITION BY order_no ORDER BY cents * whole % total DESC, n ROWS BETWEEN UNBOUNDED PRECEDING AND UNBOUNDED FOLLOWING))
  UPDATE lines y SET paid = x.paid FROM x WHERE (y.order_no, y.n) = (x.order_no, x.n) AND y.paid <> x.paid;
  -- 5. lots; those of the losers join the winners'
  WITH moved AS (DELETE FROM lots y USING (SELECT DISTINCT l, w FROM unnest(losers, winners) u(l, w)) m WHERE y.pid = m.l
    RETURNING m.w, y.points, y.year_spend, y.month),
  changed AS (INSERT INTO lots AS y SELECT pid, sum(points), sum(year_spend), month
    FROM (SELECT pid, points, points, month_of(day) FROM t_earned UNION ALL TABLE moved) x(pid, points, year_spend, month)
    GROUP BY pid, month ORDER BY pid, month ON CONFLICT (pid, month)
    DO UPDATE SET points = y.points + excluded.points, year_spend = y.year_spend + excluded.year_spend RETURNING pid)
  SELECT array_agg(DISTINCT pid) INTO spenders FROM changed;
  -- 6. one write for each profile that changes; the losers are dropped, and their values join the aggregation
  WITH dead AS (DELETE FROM profile p USING (SELECT DISTINCT l, w FROM unnest(losers, winners) u(l, w)) m WHERE p.pid = m.l
    RETURNING m.w, p.*),
  c AS (
    SELECT who[i] AS pid, 0::bigint AS points, 0::bigint AS year_spend,
           traits->>'city' AS city, CASE WHEN traits ? 'city' THEN ts END AS city_ts,
           traits->>'gender' AS gender, CASE WHEN traits ? 'gender' THEN ts END AS gender_ts,
           (traits->>'birth_year')::smallint AS birth_year, CASE WHEN traits ? 'birth_year' THEN ts END AS birth_ts,
           CASE WHEN tags = '[]' THEN '{}' ELSE (SELECT array_agg((SELECT id FROM tag_dict d WHERE d.name = t)) FROM jsonb_array_elements_text(tags) t) END AS tags,
           (consent->'marketing.sms'->'given')::boolean AS sms, (consent->'marketing.sms'->'at')::bigint AS sms_at
    FROM t_ev WHERE who[i] IS NOT NULL
    UNION ALL SELECT pid, points, points, NULL, NULL, NULL, NULL, NULL, NULL, '{}', NULL, NULL FROM t_earned
    UNION ALL SELECT w, points, year_spend, city, city_ts, gender, gender_ts, birth_year, birth_ts, tags, sms, sms_at FROM dead)
  INSERT INTO profile AS p SELECT pid, sum(points),
      (array_agg(city ORDER BY city_ts DESC) FILTER (WHERE city_ts IS NOT NULL))[1], max(city_ts),
      (array_agg(gender ORDER BY gender_ts DESC) FILTER (WHERE gender_ts IS NOT NULL))[1], max(gender_ts),
      (array_agg(birth_year ORDER BY birth_ts DESC) FILTER (WHERE birth_ts IS NOT NULL))[1], max(birth_ts),
      coalesce(uniq(sort(string_to_array(string_agg(nullif(array_to_string(tags, ','), ''), ','), ',')::int[])), '{}'),
      sum(year_spend), (array_agg(sms ORDER BY sms_at DESC) FILTER (WHERE sms_at IS NOT NULL))[1], max(sms_at)
    FROM c GROUP BY pid ORDER BY pid
  ON CONFLICT (pid) DO UPDATE SET points = p.points + excluded.points, year_spend = p.year_spend + excluded.year_spend,
    city = CASE WHEN excluded.city_ts > coalesce(p.city_ts, 0) THEN excluded.city ELSE p.city END, city_ts = greatest(p.city_ts, excluded.city_ts),
    gender = CASE WHEN excluded.gender_ts > coalesce(p.gender_ts, 0) THEN excluded.gender ELSE p.gender END, gender_ts = greatest(p.gender_ts, excluded.gender_ts),
    birth_year = CASE WHEN excluded.birth_ts > coalesce(p.birth_ts, 0) THEN excluded.birth_year ELSE p.birth_year END, birth_ts = greatest(p.birth_ts, excluded.birth_ts),
    sms = CASE WHEN excluded.sms_at > coalesce(p.sms_at, 0) THEN excluded.sms ELSE p.sms END, sms_at = greatest(p.sms_at, excluded.sms_at),
    tags = CASE WHEN excluded.tags = '{}' THEN p.tags ELSE p.tags | excluded.tags END
  WHERE excluded.points <> 0 OR excluded.year_spend <> 0 OR NOT p.tags @> excluded.tags AND excluded.tags <> '{}'
    OR coalesce(excluded.city_ts, excluded.gender_ts, excluded.birth_ts, excluded.sms_at) IS NOT NULL;
  -- 7. each month reaches a level together with the 11 before it, which lasts for 12 more
  UPDATE profile p SET level = x.level, level_month = x.month FROM (
    SELECT q.pid, best.* FROM profile q, LATERAL (
      SELECT width_bucket(spent, '{1000,5000,20000}'::numeric[]) AS level, month
      FROM (SELECT month, sum(year_spend) OVER (ORDER BY month RANGE 11 PRECEDING) AS spent FROM lots WHERE pid = q.pid) w
      ORDER BY month + 12 >= month_of(current_date - date '1970-01-01') DESC, 1 DESC, 2 DESC LIMIT 1) best
    WHERE q.pid = ANY (spenders) AND (q.year_spend >= 1000 OR q.level > 0)) x
  WHERE p.pid = x.pid AND (p.level, p.level_month) IS DISTINCT FROM (x.level, x.month);
  RETURN applied;
END $$;
