-- Orders with a key, a history and lines, over the identities and profiles of schema.sql.
-- It replaces ingest(). A batch is one transaction, and connections get different persons.
ALTER TABLE profile ADD orders int NOT NULL DEFAULT 0, ADD cents bigint NOT NULL DEFAULT 0,
  ADD first_ts bigint, ADD last_ts bigint;
-- The key also finds a person's history, which a read must then sort.
CREATE TABLE purchase(pid bigint NOT NULL, ts bigint, updated bigint NOT NULL, cents bigint NOT NULL,
  points bigint NOT NULL, void boolean NOT NULL, order_no text NOT NULL, source text NOT NULL, category text,
  PRIMARY KEY(pid, order_no)) WITH (fillfactor=90);
CREATE TABLE purchase_line(pid bigint NOT NULL, cents bigint NOT NULL, qty int NOT NULL, n smallint NOT NULL,
  order_no text NOT NULL, sku text NOT NULL, category text NOT NULL, PRIMARY KEY(pid, order_no, n));

CREATE OR REPLACE FUNCTION ingest_setup() RETURNS void LANGUAGE sql AS $$
  CREATE TEMP TABLE IF NOT EXISTS t_version(LIKE purchase, lines jsonb, was_void boolean, old_cents bigint,
    old_points bigint) ON COMMIT DELETE ROWS;
  ALTER TABLE t_version ALTER lines SET STORAGE PLAIN;
$$;

-- Returns how many records have changed. Every buyer must be known.
CREATE OR REPLACE FUNCTION ingest(b jsonb, multi boolean DEFAULT true) RETURNS int LANGUAGE plpgsql
  SET enable_seqscan=off SET enable_mergejoin=off SET enable_hashjoin=off SET jit=off
  SET plan_cache_mode=force_generic_plan AS $$
DECLARE
  changed int;
BEGIN
  -- 1. each record's newest version in the batch, if it is newer than the stored one
  INSERT INTO t_version
  SELECT v.*, p.void, p.cents, p.points FROM (
    SELECT DISTINCT ON (1, 7)
      (SELECT pid FROM identity WHERE val = m.ids->>'tmall' AND ns = 2) AS pid, m.ts,
      (m.event->'updated')::bigint AS updated, coalesce(round((m.event->'amount')::numeric * 100)::bigint, 0),
      coalesce((m.counters->'points')::bigint, 0), m.event ? 'void', m.event->>'order_no' AS order_no, m.source,
      m.event->>'category', m.event->'lines'
    FROM jsonb_to_recordset(b) AS m(ts bigint, source text, ids jsonb, counters jsonb, event jsonb)
    ORDER BY 1, 7, 3 DESC) v
  LEFT JOIN purchase p USING (pid, order_no) WHERE p.updated IS NULL OR p.updated < v.updated;
  GET DIAGNOSTICS changed = ROW_COUNT;
  -- 2. the orders and their lines
  UPDATE purchase p SET ts = coalesce(v.ts, p.ts), updated = v.updated, cents = v.cents, points = v.points,
    void = v.void, source = v.source, category = v.category
    FROM t_version v WHERE v.was_void IS NOT NULL AND (p.pid, p.order_no) = (v.pid, v.order_no);
  INSERT INTO purchase SELECT pid, ts, updated, cents, points, void, order_no, source, category
    FROM t_version WHERE was_void IS NULL;
  DELETE FROM purchase_line l USING t_version v WHERE NOT v.was_void AND (l.pid, l.order_no) = (v.pid, v.order_no);
  INSERT INTO purchase_line SELECT v.pid, round(l.amount * 100), l.qty, l.n, v.order_no, l.sku, l.category
    FROM t_version v, ROWS FROM (jsonb_to_recordset(v.lines) AS (sku text, category text, qty int, amount numeric))
      WITH ORDINALITY AS l(sku, category, qty, amount, n);
  -- 3. one write for each person. Only a void makes it read the history for the first and the last order
  UPDATE profile p SET orders = p.orders + d.orders, cents = p.cents + d.cents, points = p.points + d.points,
    first_ts = CASE WHEN d.has_void THEN (SELECT min(ts) FROM purchase o WHERE o.pid = p.pid AND NOT o.void)
                    ELSE least(p.first_ts, d.first_ts) END,
    last_ts = CASE WHEN d.has_void THEN (SELECT max(ts) FROM purchase o WHERE o.pid = p.pid AND NOT o.void)
                   ELSE greatest(p.last_ts, d.last_ts) END
  FROM (SELECT pid, sum((NOT void)::int - (was_void IS FALSE)::int) AS orders,
          sum(cents - coalesce(old_cents, 0)) AS cents, sum(points - coalesce(old_points, 0)) AS points,
          min(ts) AS first_ts, max(ts) AS last_ts, bool_or(void) AS has_void
        FROM t_version GROUP BY pid) d WHERE p.pid = d.pid;
  RETURN changed;
END $$;
