-- The suite `single`: tests/support/cluster.yml as tables, and one function that applies one event.
-- Standard input has the members, as oneid-load's samples.jsonl.
CREATE TEMP TABLE sample(pid bigserial, line jsonb);
\copy sample(line) from pstdin
CREATE TEMP TABLE member AS SELECT pid, string_to_array(line->>'profile', '|', '') AS f FROM sample;

-- Room on the page keeps updates of a profile HOT, so they touch no index.
CREATE TABLE profile(pid bigint NOT NULL, points bigint NOT NULL, growth bigint NOT NULL, city text, gender text, birth date,
  name text, birth_year int, tags text[] NOT NULL, interests text[] NOT NULL, birth_rank int DEFAULT 3,
  city_ts bigint DEFAULT 0, gender_ts bigint DEFAULT 0, birth_ts bigint DEFAULT 0, name_ts bigint DEFAULT 0,
  birth_year_ts bigint DEFAULT 0) WITH (fillfactor=70);
INSERT INTO profile SELECT pid, f[9]::bigint, f[10]::bigint, f[2], f[3], f[4]::date, f[5], nullif(f[8]::int, 0),
  coalesce(string_to_array(rtrim(f[6], ','), ','), '{}'), coalesce(string_to_array(rtrim(f[7], ','), ','), '{}') FROM member;
ALTER TABLE profile ADD PRIMARY KEY (pid);
CREATE TABLE identity AS SELECT pid, unnest(string_to_array(rtrim(f[1], ','), ',')) AS key FROM member;
ALTER TABLE identity ADD PRIMARY KEY (key);
CREATE INDEX ON identity(pid);

-- One row is the event's message id, its ledger entry with the day of expiry, and its order or view.
CREATE TABLE history(pid bigint, ts bigint NOT NULL, points bigint, cents bigint, expires date, message_id text, source text,
  name text, category text, PRIMARY KEY (pid, message_id));
CREATE SEQUENCE pid_seq CACHE 100;
SELECT setval('pid_seq', max(pid)) FROM profile;
VACUUM ANALYZE profile, identity;

-- Merges the younger of two people into the older, and returns that one.
CREATE FUNCTION merge_people(a bigint, b bigint) RETURNS bigint LANGUAGE plpgsql AS $$
DECLARE
  winner bigint := least(a, b); l profile;
BEGIN
  PERFORM FROM profile WHERE pid = winner FOR NO KEY UPDATE;
  DELETE FROM profile WHERE pid = greatest(a, b) RETURNING * INTO STRICT l;
  UPDATE identity SET pid = winner WHERE pid = l.pid;
  UPDATE history SET pid = winner WHERE pid = l.pid;
  UPDATE profile SET points = points + l.points, growth = growth + l.growth,
    city = CASE WHEN l.city_ts > city_ts THEN l.city ELSE city END, city_ts = greatest(city_ts, l.city_ts),
    gender = CASE WHEN l.gender_ts > gender_ts THEN l.gender ELSE gender END, gender_ts = greatest(gender_ts, l.gender_ts),
    name = CASE WHEN l.name_ts > name_ts THEN l.name ELSE name END, name_ts = greatest(name_ts, l.name_ts),
    birth_year = CASE WHEN l.birth_year_ts > birth_year_ts THEN l.birth_year ELSE birth_year END,
    birth_year_ts = greatest(birth_year_ts, l.birth_year_ts),
    birth = CASE WHEN (-l.birth_rank, l.birth_ts) > (-birth_rank, birth_ts) THEN l.birth ELSE birth END,
    birth_ts = CASE WHEN (-l.birth_rank, l.birth_ts) > (-birth_rank, birth_ts) THEN l.birth_ts ELSE birth_ts END,
    birth_rank = least(birth_rank, l.birth_rank),
    tags = ARRAY(SELECT DISTINCT unnest(tags || l.tags)), interests = ARRAY(SELECT DISTINCT unnest(interests || l.interests))
    WHERE pid = winner;
  RETURN winner;
END $$;

-- Returns the person. Loops and assignments are simple expressions, which PL/pgSQL evaluates without the executor.
CREATE FUNCTION apply_event(e jsonb) RETURNS bigint LANGUAGE plpgsql AS $$
DECLARE
  at bigint := e->'ts'; t jsonb := e->'traits'; ids jsonb := e->'ids';
  ns text; val jsonb; item text; rank int; holder bigint; person bigint; unknown text[] := '{}'; p profile;
BEGIN
  FOREACH ns IN ARRAY '{member,unionid,openid,tmall,douyin,customer,phone,device}'::text[] LOOP
    CONTINUE WHEN NOT ids ? ns;
    val := '[]'::jsonb || (ids->ns);
    FOR i IN 0..jsonb_array_length(val) - 1 LOOP
      item := ns || ':' || (val->>i);
      SELECT pid INTO holder FROM identity WHERE key = item;
      IF NOT FOUND THEN unknown := unknown || item;
      ELSIF ns = 'device' THEN NULL;  -- a device joins nobody
      ELSIF holder <> person THEN person := merge_people(person, holder);
      ELSE person := holder;
      END IF;
    END LOOP;
  END LOOP;
  IF person IS NULL THEN
    person := nextval('pid_seq');
    INSERT INTO profile(pid, points, growth, tags, interests) VALUES (person, 0, 0, '{}', '{}') RETURNING * INTO p;
  ELSE
    SELECT * INTO STRICT p FROM profile WHERE pid = person FOR NO KEY UPDATE;
  END IF;

  INSERT INTO history VALUES (person, at, (e#>'{add,points}')::bigint, (e#>'{event,amount}')::numeric * 100,
    date_trunc('month', to_timestamp(at / 1000)) + '13 months -1 day', e->>'message_id', e->>'source',
    e#>>'{event,name}', e#>>'{event,category}') ON CONFLICT DO NOTHING;
  IF NOT FOUND THEN RETURN person; END IF;
  FOREACH item IN ARRAY unknown LOOP
    INSERT INTO identity VALUES (person, item) ON CONFLICT DO NOTHING;
  END LOOP;

  IF t IS NOT NULL THEN
    IF t ? 'city' AND at >= p.city_ts THEN p.city := t->>'city'; p.city_ts := at; END IF;
    IF t ? 'gender' AND at >= p.gender_ts THEN p.gender := t->>'gender'; p.gender_ts := at; END IF;
    IF t ? 'name' AND at >= p.name_ts THEN p.name := t->>'name'; p.name_ts := at; END IF;
    IF t ? 'birth_year' AND at >= p.birth_year_ts THEN p.birth_year := t->>'birth_year'; p.birth_year_ts := at; END IF;
    IF t ? 'birth' THEN
      rank := coalesce(array_position('{crm,tmall}', e->>'source'), 3);
      IF (-rank, at) >= (-p.birth_rank, p.birth_ts) THEN p.birth := t->>'birth'; p.birth_rank := rank; p.birth_ts := at; END IF;
    END IF;
    FOR i IN 0..coalesce(jsonb_array_length(t->'interests'), 0) - 1 LOOP
      item := t->'interests'->>i; p.interests := array_remove(p.interests, item) || item;
    END LOOP;
  END IF;
  IF e ? 'tags' THEN
    FOR i IN 0..coalesce(jsonb_array_length(e#>'{tags,add}'), 0) - 1 LOOP
      item := e#>'{tags,add}'->>i; p.tags := array_remove(p.tags, item) || item;
    END LOOP;
    FOR i IN 0..coalesce(jsonb_array_length(e#>'{tags,remove}'), 0) - 1 LOOP
      p.tags := array_remove(p.tags, e#>'{tags,remove}'->>i);
    END LOOP;
  END IF;
  UPDATE profile SET points = points + coalesce((e#>'{add,points}')::bigint, 0), growth = growth + coalesce((e#>'{add,growth}')::bigint, 0),
    city = p.city, city_ts = p.city_ts, gender = p.gender, gender_ts = p.gender_ts, name = p.name, name_ts = p.name_ts,
    birth = p.birth, birth_ts = p.birth_ts, birth_rank = p.birth_rank, birth_year = p.birth_year, birth_year_ts = p.birth_year_ts,
    tags = p.tags, interests = p.interests WHERE pid = person;
  RETURN person;
END $$;
