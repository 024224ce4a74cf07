-- The suite `growth`: turns the empty tables of schema.sql into those of tests/support/cluster.yml, and replaces
-- ingest() with one that takes the events of oneid-load.
TRUNCATE ns_dict;
INSERT INTO ns_dict VALUES (0,'phone'),(1,'openid'),(2,'tmall'),(3,'douyin'),(4,'member'),(5,'unionid'),(6,'customer');
ALTER TABLE message ALTER mid TYPE text;
ALTER TABLE profile ADD growth bigint NOT NULL, ADD name text, ADD name_ts bigint, ADD born date, ADD born_key bigint,
  ADD interests int[] NOT NULL;
-- One row is an event's ledger entry and its order or view.
ALTER TABLE orders ALTER cents DROP NOT NULL, ALTER category DROP NOT NULL, ADD ts bigint, ADD points bigint,
  ADD name text, ADD source text;

CREATE VIEW totals AS SELECT * FROM
  (SELECT count(*) profiles, sum(points) points, sum(growth) growth FROM profile) p,
  (SELECT count(*) identities FROM identity) i, (SELECT count(*) events FROM message) m,
  (SELECT count(cents) orders, sum(cents) order_cents FROM orders) o;

CREATE AGGREGATE union_of(int[]) (SFUNC = _int_union, STYPE = int[], INITCOND = '{}');

CREATE OR REPLACE FUNCTION ingest_setup() RETURNS void LANGUAGE sql AS $$
  CREATE TEMP TABLE IF NOT EXISTS t_ev(mid text, i int, ts bigint, source text, ids jsonb, traits jsonb, tags jsonb,
    add jsonb, event jsonb) ON COMMIT DELETE ROWS;
  CREATE TEMP TABLE IF NOT EXISTS t_ei(i int, k int, ns smallint, val text) ON COMMIT DELETE ROWS;
  CREATE TEMP TABLE IF NOT EXISTS t_id(k int, ns smallint, val text, pid bigint) ON COMMIT DELETE ROWS;
$$;

-- Traits follow the events' times. Tags follow the order of the batches, which is less work.
CREATE OR REPLACE FUNCTION ingest(b jsonb, multi boolean DEFAULT true) RETURNS int LANGUAGE plpgsql
  SET enable_seqscan=off SET enable_mergejoin=off SET jit=off SET plan_cache_mode=force_generic_plan AS $$
#variable_conflict use_column
DECLARE
  n int; fin bigint[]; losers bigint[]; winners bigint[]; dict jsonb;
BEGIN
  WITH p AS MATERIALIZED (
    SELECT r.message_id AS mid, r.o::int AS i, r.ts, r.source, r.ids, r.traits, r.tags, r.add, r.event
    FROM ROWS FROM (jsonb_to_recordset(b) AS (message_id text, ts bigint, source text, ids jsonb, traits jsonb, tags jsonb, add jsonb, event jsonb))
         WITH ORDINALITY AS r(message_id, ts, source, ids, traits, tags, add, event, o)),
  ins AS (INSERT INTO message SELECT DISTINCT mid FROM p ORDER BY mid ON CONFLICT DO NOTHING RETURNING mid)
  INSERT INTO t_ev SELECT DISTINCT ON (p.mid) p.* FROM p JOIN ins USING (mid) ORDER BY p.mid, p.i;
  GET DIAGNOSTICS n = ROW_COUNT;
  IF n = 0 THEN RETURN 0; END IF;

  -- A device joins nobody, so it is not in ns_dict. It gets its row below.
  INSERT INTO t_ei SELECT e.i, dense_rank() OVER (ORDER BY v, d.id), d.id, v
    FROM t_ev e, jsonb_each(e.ids) j, ns_dict d, jsonb_array_elements_text('[]' || j.value) v WHERE d.name = j.key;
  SELECT * INTO fin, losers, winners FROM resolve(multi);

  INSERT INTO tag_dict(name) SELECT t FROM (
      SELECT jsonb_array_elements_text(tags->'add') t FROM t_ev UNION SELECT jsonb_array_elements_text(traits->'interests') FROM t_ev) s
    WHERE NOT EXISTS (SELECT 1 FROM tag_dict d WHERE d.name = t) ORDER BY t ON CONFLICT DO NOTHING;
  SELECT jsonb_object_agg(name, id) INTO dict FROM tag_dict;

  -- One write per profile. A removed tag is a negative number on its way there.
  WITH m AS (SELECT DISTINCT l, w FROM unnest(losers, winners) u(l, w)),
  dead AS (DELETE FROM profile p USING m WHERE p.pid = m.l RETURNING m.w, p.*),
  f AS MATERIALIZED (SELECT e.*, fin[z.k] AS fpid FROM t_ev e JOIN (SELECT i, min(k) AS k FROM t_ei GROUP BY i) z USING (i)),
  c AS (
    SELECT fpid AS pid, (add->'points')::bigint AS points, (add->'growth')::bigint AS growth,
      traits->>'city' AS city, CASE WHEN traits ? 'city' THEN ts END AS city_ts,
      traits->>'gender' AS gender, CASE WHEN traits ? 'gender' THEN ts END AS gender_ts,
      (traits->'birth_year')::smallint AS birth_year, CASE WHEN traits ? 'birth_year' THEN ts END AS birth_ts,
      traits->>'name' AS name, CASE WHEN traits ? 'name' THEN ts END AS name_ts, (traits->>'birth')::date AS born,
      CASE WHEN traits ? 'birth' THEN ts + (coalesce(array_position('{tmall,crm}', source), 0)::bigint << 48) END AS born_key,
      CASE WHEN tags IS NOT NULL THEN ARRAY(SELECT (dict->t)::int FROM jsonb_array_elements_text(tags->'add') t UNION ALL
        SELECT -(dict->t)::int FROM jsonb_array_elements_text(tags->'remove') t WHERE dict ? t) END AS tags,
      CASE WHEN traits ? 'interests' THEN ARRAY(SELECT (dict->t)::int FROM jsonb_array_elements_text(traits->'interests') t) END AS interests
    FROM f
    UNION ALL SELECT w, points, growth, city, city_ts, gender, gender_ts, birth_year, birth_ts, name, name_ts, born, born_key, tags, interests FROM dead),
  a AS (
    SELECT c.pid, coalesce(sum(points), 0) AS points,
      (array_agg(city ORDER BY city_ts DESC) FILTER (WHERE city_ts > 0))[1] AS city, max(city_ts) AS city_ts,
      (array_agg(gender ORDER BY gender_ts DESC) FILTER (WHERE gender_ts > 0))[1] AS gender, max(gender_ts) AS gender_ts,
      (array_agg(birth_year ORDER BY birth_ts DESC) FILTER (WHERE birth_ts > 0))[1] AS birth_year, max(birth_ts) AS birth_ts,
      union_of(tags) AS tags, coalesce(sum(growth), 0) AS growth,
      (array_agg(name ORDER BY name_ts DESC) FILTER (WHERE name_ts > 0))[1] AS name, max(name_ts) AS name_ts,
      (array_agg(born ORDER BY born_key DESC) FILTER (WHERE born_key > 0))[1] AS born, max(born_key) AS born_key,
      union_of(interests) AS interests
    FROM c GROUP BY c.pid),
  devices AS (INSERT INTO identity(val, ns, pid) SELECT ids->>'device', 7, fpid FROM f WHERE ids ? 'device' ON CONFLICT DO NOTHING),
  o AS (INSERT INTO orders SELECT fpid, (event->'amount')::numeric * 100, (ts + 28800000) / 86400000, event->>'category', ts,
          (add->'points')::bigint, event->>'name', source FROM f WHERE event IS NOT NULL OR add ? 'points')
  INSERT INTO profile AS p SELECT * FROM a ORDER BY pid
  ON CONFLICT (pid) DO UPDATE SET points = p.points + excluded.points, growth = p.growth + excluded.growth,
    city = CASE WHEN excluded.city_ts > coalesce(p.city_ts, 0) THEN excluded.city ELSE p.city END, city_ts = greatest(p.city_ts, excluded.city_ts),
    gender = CASE WHEN excluded.gender_ts > coalesce(p.gender_ts, 0) THEN excluded.gender ELSE p.gender END, gender_ts = greatest(p.gender_ts, excluded.gender_ts),
    birth_year = CASE WHEN excluded.birth_ts > coalesce(p.birth_ts, 0) THEN excluded.birth_year ELSE p.birth_year END, birth_ts = greatest(p.birth_ts, excluded.birth_ts),
    name = CASE WHEN excluded.name_ts > coalesce(p.name_ts, 0) THEN excluded.name ELSE p.name END, name_ts = greatest(p.name_ts, excluded.name_ts),
    born = CASE WHEN excluded.born_key > coalesce(p.born_key, 0) THEN excluded.born ELSE p.born END, born_key = greatest(p.born_key, excluded.born_key),
    interests = p.interests | excluded.interests,
    tags = CASE WHEN excluded.tags[1] < 0 THEN (p.tags | excluded.tags) - ARRAY(SELECT unnest(ARRAY[t, -t]) FROM unnest(excluded.tags) t WHERE t < 0)
           ELSE p.tags | excluded.tags END;
  RETURN n;
END $$;
