-- The suite `shipped`: adds keys, lines, earning and views to the empty tables of schema.sql, and replaces ingest().
TRUNCATE ns_dict;
INSERT INTO ns_dict VALUES (0,'phone'),(1,'openid'),(2,'tmall'),(3,'douyin'),(4,'unionid'),(5,'customer'),(6,'member');
-- One row is an order with its lines, and its entry in the ledger of points.
ALTER TABLE orders ADD ts bigint NOT NULL, ADD points bigint NOT NULL, ADD order_no text PRIMARY KEY, ADD shop text,
  ADD lines jsonb NOT NULL;
CREATE TABLE views(pid bigint NOT NULL, day int NOT NULL, category text NOT NULL);
CREATE INDEX views_pid ON views(pid);

CREATE OR REPLACE FUNCTION ingest(b jsonb, multi boolean DEFAULT true) RETURNS int LANGUAGE plpgsql
  SET enable_seqscan=off SET enable_mergejoin=off SET jit=off SET plan_cache_mode=force_generic_plan AS $$
#variable_conflict use_column
DECLARE
  n int; fin bigint[]; losers bigint[]; winners bigint[];
BEGIN
  -- 1. parse, claim message ids (exactly once), keep only the new ones
  WITH p AS MATERIALIZED (
    SELECT r.message_id AS mid, r.o::int AS i, r.ts, r.ids, r.traits, r.tags,
      coalesce(floor((r.event->'amount')::numeric), 0)::bigint AS points, r.event
    FROM ROWS FROM (jsonb_to_recordset(b) AS (message_id uuid, ts bigint, ids jsonb, traits jsonb, tags jsonb, event jsonb))
         WITH ORDINALITY AS r(message_id, ts, ids, traits, tags, event, o)),
  ins AS (INSERT INTO message SELECT DISTINCT mid FROM p ORDER BY mid ON CONFLICT DO NOTHING RETURNING mid)
  INSERT INTO t_ev SELECT DISTINCT ON (p.mid) p.* FROM p JOIN ins USING (mid) ORDER BY p.mid, p.i;
  GET DIAGNOSTICS n = ROW_COUNT;
  IF n = 0 THEN RETURN 0; END IF;
  -- 2. identities of the batch, and their profiles
  INSERT INTO t_ei SELECT e.i, dense_rank() OVER (ORDER BY j.value, d.id), d.id, j.value
    FROM t_ev e, jsonb_each_text(e.ids) j, ns_dict d WHERE d.name = j.key;
  SELECT * INTO fin, losers, winners FROM resolve(multi);
  UPDATE views y SET pid = m.w FROM (SELECT DISTINCT l, w FROM unnest(losers, winners) u(l, w)) m WHERE y.pid = m.l;
  INSERT INTO tag_dict(name) SELECT t FROM (SELECT DISTINCT t FROM t_ev, jsonb_array_elements_text(tags) t) s
    WHERE NOT EXISTS (SELECT 1 FROM tag_dict d WHERE d.name = t) ORDER BY t ON CONFLICT DO NOTHING;
  -- 3. one write per profile; the losers are dropped, and their values join the aggregation
  WITH m AS (SELECT DISTINCT l, w FROM unnest(losers, winners) u(l, w)),
  dead AS (DELETE FROM profile p USING m WHERE p.pid = m.l RETURNING m.w, p.*),
  f AS MATERIALIZED (SELECT e.*, fin[z.k] AS fpid FROM t_ev e JOIN (SELECT i, min(k) AS k FROM t_ei GROUP BY i) z USING (i)),
  c AS (
    SELECT fpid AS pid, points, traits->>'city' AS city, CASE WHEN traits ? 'city' THEN ts END AS city_ts,
           traits->>'gender' AS gender, CASE WHEN traits ? 'gender' THEN ts END AS gender_ts,
           (traits->>'birth_year')::smallint AS birth_year, CASE WHEN traits ? 'birth_year' THEN ts END AS birth_ts,
           CASE WHEN tags = '[]' THEN '{}' ELSE (SELECT array_agg((SELECT id FROM tag_dict d WHERE d.name = t)) FROM jsonb_array_elements_text(tags) t) END AS tags
    FROM f
    UNION ALL SELECT w, points, city, city_ts, gender, gender_ts, birth_year, birth_ts, tags FROM dead),
  a AS (
    SELECT c.pid, sum(points) AS points,
      (array_agg(city ORDER BY city_ts DESC NULLS LAST))[1] AS city, max(city_ts) AS city_ts,
      (array_agg(gender ORDER BY gender_ts DESC NULLS LAST))[1] AS gender, max(gender_ts) AS gender_ts,
      (array_agg(birth_year ORDER BY birth_ts DESC NULLS LAST))[1] AS birth_year, max(birth_ts) AS birth_ts,
      uniq(sort(string_to_array(string_agg(nullif(array_to_string(tags, ','), ''), ','), ',')::int[])) AS tags
    FROM c GROUP BY c.pid),
  o AS (INSERT INTO orders SELECT fpid, round((event->>'amount')::numeric * 100)::bigint, ((ts + 28800000) / 86400000)::int, event->>'category',
          ts, points, event->>'order_no', event->>'shop', event->'lines' FROM f WHERE event->>'name' = 'order'),
  v AS (INSERT INTO views SELECT fpid, (ts + 28800000) / 86400000, event->>'category' FROM f WHERE event->>'name' = 'view')
  INSERT INTO profile AS p SELECT pid, points, city, city_ts, gender, gender_ts, birth_year, birth_ts, coalesce(tags, '{}') FROM a ORDER BY pid
  ON CONFLICT (pid) DO UPDATE SET points = p.points + excluded.points,
    city = CASE WHEN excluded.city_ts > coalesce(p.city_ts, 0) THEN excluded.city ELSE p.city END, city_ts = greatest(p.city_ts, excluded.city_ts),
    gender = CASE WHEN excluded.gender_ts > coalesce(p.gender_ts, 0) THEN excluded.gender ELSE p.gender END, gender_ts = greatest(p.gender_ts, excluded.gender_ts),
    birth_year = CASE WHEN excluded.birth_ts > coalesce(p.birth_ts, 0) THEN excluded.birth_year ELSE p.birth_year END, birth_ts = greatest(p.birth_ts, excluded.birth_ts),
    tags = CASE WHEN excluded.tags = '{}' THEN p.tags ELSE p.tags | excluded.tags END;
  RETURN n;
END $$;
