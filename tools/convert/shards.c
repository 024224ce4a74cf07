/* Writes the new states through today's machine. Identities come first, for all shards: a new
 * spelling has another slot, and decides how every other row names the identity. */
#include "conversion.h"

#include <base/emit.h>

#include <inttypes.h>
#include <unistd.h>

enum { OLD_ROW_VERSION = 1, OLD_REFUSALS = 8, RECORD_KEY_BYTES = 9 };
enum { OLD_IDS = 1, OLD_TARGET = 2, OLD_EDGES = 4, OLD_ABSORBED = 7, OLD_FENCES = 8 };
/* Rows in memory, of all shards together; at least BATCH_MIN_BYTES for each. */
enum { BATCH_BYTES = 256 << 20, BATCH_MIN_BYTES = 1 << 20 };

/* --- stores --- */

static enum error_code write_batch(struct shard *s, struct error *err)
{
    if (machine_error(s->machine, err) != ERR_OK)
        return error_wrap(err, "%s", s->old.disk.file);
    if (store_active_bytes(s->store) == 0)
        return ERR_OK;
    store_freeze(s->store, s->index);
    atomic_store(store_urgency(s->store), true);
    enum error_code rc = store_write_frozen(s->store, err);
    if (rc != ERR_OK)
        return rc;
    store_release_frozen(s->store);
    return store_error(s->store, err);
}

static enum error_code write_if_full(const struct conversion *c, struct shard *s, struct error *err)
{
    uint64_t bytes = store_active_bytes(s->store);
    bool is_full = bytes > BATCH_MIN_BYTES && bytes * c->map.n_shards > BATCH_BYTES;
    return is_full || machine_error(s->machine, NULL) != ERR_OK ? write_batch(s, err) : ERR_OK;
}

/* For rows that have kept their form. */
static enum error_code copy_rows(const struct conversion *c, struct shard *s, enum kind kind,
                                 struct error *err)
{
    enum error_code rc = ERR_OK;
    for (struct old_scan row = old_scan_of(&s->old, OLD_ROWS, kind_key(kind));
         rc == ERR_OK && old_scan_next(&row);) {
        store_put(s->store, row.key, row.value);
        rc = s->machine ? write_if_full(c, s, err) : ERR_OK;
    }
    return rc;
}

void shard_close(struct shard *s)
{
    machine_close(s->machine);
    store_close(s->store);
    s->machine = NULL;
    s->store = NULL;
}

/* --- counters and the catalogue --- */

/* Sets the allocators of `m`, and returns the counters. A shard without commands has no row. */
static struct shard_stats take_counters(struct machine *m, struct bytes row)
{
    struct shard_stats s = {0};
    struct reader r = reader_of(row);
    if (row.len == 0)
        return s;
    r.ok = reader_u8(&r) == OLD_ROW_VERSION;
    m->clock = reader_zigzag(&r);
    m->last_lamport = reader_varint(&r);
    m->last_seq = (uint32_t)reader_varint(&r);
    m->next_handle = reader_varint(&r);
    (void)reader_varint(&r); /* refusals are numbered anew */
    uint64_t *const counters[] = {&s.profiles, &s.identities, &s.events,     &s.merges,
                                  &s.refused,  &s.duplicates, &s.tombstones, &s.dedup_cut};
    for (size_t i = 0; i < sizeof counters / sizeof *counters; i++)
        *counters[i] = reader_varint(&r);
    for (size_t i = 0; i < OLD_REFUSALS; i++)
        s.refused_by[i] = reader_varint(&r);
    if (!r.ok || reader_left(&r) > 0)
        machine_damaged(m, "counters");
    return s;
}

static void report_segments(struct conversion *c, const struct catalogue *catalogue)
{
    for (size_t i = 0; i < catalogue->n; i++) {
        if (catalogue->entries[i].code == ERR_OK)
            continue;
        struct emit e = emit_begin(c->report);
        emit_string(&e, "finding", "segment_unusable");
        emit_text(&e, "name", segment_name(catalogue->entries[i].segment));
        emit_end(&e);
        c->tally.segments++;
    }
}

/* The saved segments of shard 0, with the cluster file's schema as one more change. */
static enum error_code make_catalogue(struct conversion *c, struct catalogue **out,
                                      struct error *err)
{
    struct old_file *old = &c->shards[SEGMENTS_AUTHORITY].old;
    struct reader head = reader_of(old_file_get(old, OLD_ROWS, kind_key(KIND_CATALOGUE)));
    uint64_t version = reader_u8(&head) ? reader_varint(&head) : 1, n = 0;
    struct catalogue_row rows[CATALOGUE_SEGMENTS_MAX];
    for (struct old_scan s = old_scan_of(old, OLD_ROWS, kind_key(KIND_SEGMENT));
         n < CATALOGUE_SEGMENTS_MAX && old_scan_next(&s);)
        rows[n++] = (struct catalogue_row){.name = bytes_of(s.key.data + 1, s.key.len - 1),
                                           .text = s.value};
    if (n != reader_varint(&head))
        return error_set(err, ERR_CORRUPT, "%s: a saved segment is missing", old->disk.file);
    struct schema_version *schema = NULL;
    enum error_code rc = schema_version_open(1, c->config->schema_text, &schema, err);
    if (rc == ERR_OK)
        rc = catalogue_of_rows(version + 1, schema, rows, n, NULL, NULL, out, err);
    schema_version_drop(schema);
    if (rc == ERR_OK)
        report_segments(c, *out);
    return rc;
}

static enum error_code open_shard(struct conversion *c, shard_id number,
                                  struct catalogue *catalogue, struct error *err)
{
    struct shard *s = &c->shards[number];
    char path[64];
    (void)snprintf(path, sizeof path, WORK_FOLDER "/shard-%u", number);
    struct store_options store = {.path = path,
                                  .map_bytes = (uint64_t)c->config->map_gb << 30,
                                  .cluster_id = c->map.cluster_id,
                                  .shard = number};
    enum error_code rc = store_open(&store, &s->store, err);
    static const enum kind KEPT[] = {KIND_DAY, KIND_WATCH, KIND_MAP};
    for (size_t i = 0; i < sizeof KEPT / sizeof *KEPT && rc == ERR_OK; i++)
        rc = copy_rows(c, s, KEPT[i], err);
    if (rc != ERR_OK)
        return rc;
    struct machine_options machine = {.store = s->store, .map = &c->map, .shard = number};
    if (machine_open(&machine, &s->machine, err) != ERR_OK)
        return error_wrap(err, "%s", s->old.disk.file);
    segments_adopt(s->machine, catalogue_keep(catalogue), NULL);
    s->counters =
        take_counters(s->machine, old_file_get(&s->old, OLD_ROWS, kind_key(KIND_COUNTERS)));
    return ERR_OK;
}

/* --- records --- */

static void take_ids(struct reader *r, struct arena *arena, struct record *out)
{
    for (uint64_t n = reader_varint(r); n > 0 && r->ok; n--) {
        struct record_id id = {0};
        r->ok = identity_take(r, &id.id);
        id.version = (uint32_t)reader_varint(r);
        id.handle = reader_varint(r);
        r->ok = reader_varint(r) == 0 && r->ok; /* never-link tags: there was no unlink */
        record_add_id(out, arena, &id);
    }
}

static void take_edges(struct reader *r, struct arena *arena, struct record *out)
{
    for (uint64_t n = reader_varint(r); n > 0 && r->ok; n--) {
        uint64_t a = reader_varint(r), b = reader_varint(r);
        struct record_edge e = {.a = (uint32_t)a, .b = (uint32_t)b};
        e.by.message_id = reader_bytes(r);
        e.by.source = reader_bytes(r);
        e.by.ts = reader_zigzag(r);
        r->ok = r->ok && a < out->n_ids && b < out->n_ids;
        record_add_edge(out, arena, &e);
    }
}

static bool take_section(uint8_t kind, struct reader r, struct arena *arena, struct record *out)
{
    if (kind == OLD_IDS)
        take_ids(&r, arena, out);
    else if (kind == OLD_TARGET)
        out->target = reader_u64(&r);
    else if (kind == OLD_EDGES)
        take_edges(&r, arena, out);
    while (kind == OLD_ABSORBED && r.ok && reader_left(&r) > 0)
        record_add_absorbed(out, arena, reader_u64(&r));
    return kind == OLD_FENCES || (r.ok && reader_left(&r) == 0); /* fences stop merges in flight */
}

static bool take_record(struct bytes row, struct arena *arena, struct profile *p)
{
    struct reader r = reader_of(row);
    struct record *rec = &p->rec;
    r.ok = reader_u8(&r) == OLD_ROW_VERSION;
    rec->state = reader_u8(&r);
    rec->born_merging = reader_u8(&r) & 1;
    rec->epoch = (uint32_t)reader_varint(&r);
    rec->created = reader_zigzag(&r);
    while (r.ok && reader_left(&r) > 0) {
        uint8_t kind = reader_u8(&r);
        struct bytes body = reader_take(&r, reader_u32(&r));
        r.ok = r.ok && take_section(kind, reader_of(body), arena, rec);
    }
    bool is_live = rec->state == PROFILE_LIVE && rec->target == 0;
    bool is_tombstone = rec->state == PROFILE_REDIRECT && rec->target != 0 && rec->target < p->id;
    return r.ok && rec->n_ids > 0 && (is_live || is_tombstone);
}

typedef enum error_code (*profile_cb)(struct conversion *c, struct shard *s, struct profile *p,
                                      struct error *err);

static enum error_code each_profile(struct conversion *c, struct shard *s, profile_cb cb,
                                    struct error *err)
{
    enum error_code rc = ERR_OK;
    for (struct old_scan row = old_scan_of(&s->old, OLD_ROWS, kind_key(KIND_PROFILE));
         rc == ERR_OK && old_scan_next(&row);) {
        if (row.key.len != RECORD_KEY_BYTES) /* a view: the fragments are folded again */
            continue;
        struct reader key = reader_of(bytes_of(row.key.data + 1, 8));
        struct profile p = {.id = reader_be64(&key)};
        arena_reset(&s->machine->scratch);
        if (!take_record(row.value, &s->machine->scratch, &p))
            return error_set(err, ERR_CORRUPT, "%s: the record of %016" PRIx64 " is damaged",
                             s->old.disk.file, p.id);
        rc = cb(c, s, &p, err);
    }
    return rc;
}

static enum error_code claim_identities(struct conversion *c, struct shard *s, struct profile *p,
                                        struct error *err)
{
    enum error_code rc = ERR_OK;
    for (size_t i = 0; p->rec.state == PROFILE_LIVE && i < p->rec.n_ids && rc == ERR_OK; i++)
        rc = write_if_full(c, identity_claim(c, s->machine, p->id, &p->rec.ids[i]), err);
    return rc;
}

static uint32_t root_of(uint32_t *parent, uint32_t i)
{
    while (parent[i] != i) {
        parent[i] = parent[parent[i]];
        i = parent[i];
    }
    return i;
}

/* In release 0.1, a merge that a sweep finished left no edge. An unlink needs one. */
static void connect_identities(struct machine *m, struct record *r)
{
    uint32_t *parent = arena_must(&m->scratch, r->n_ids * sizeof *parent);
    for (uint32_t i = 0; i < r->n_ids; i++)
        parent[i] = i;
    for (size_t i = 0; i < r->n_edges; i++) {
        uint32_t a = root_of(parent, r->edges[i].a), b = root_of(parent, r->edges[i].b);
        parent[a > b ? a : b] = a > b ? b : a;
    }
    for (uint32_t i = 1; i < r->n_ids; i++) {
        if (parent[i] == i)
            record_add_edge(r, &m->scratch, &(struct record_edge){.b = i, .by.ts = r->created});
    }
}

static enum error_code convert_profile(struct conversion *c, struct shard *s, struct profile *p,
                                       struct error *err)
{
    struct machine *m = s->machine;
    bool is_live = p->rec.state == PROFILE_LIVE;
    if (is_live)
        identities_report(c, m, p);
    for (size_t i = 0; i < p->rec.n_ids; i++)
        p->rec.ids[i].id = identity_converted(c, m, p->rec.ids[i].id);
    if (is_live) {
        connect_identities(m, &p->rec);
        fragments_convert(s, p);
        profile_save_all(m, p);
    } else { /* today's move replaces the values with digests */
        p->rec.state = PROFILE_LIVE;
        profile_move(m, p, PROFILE_REDIRECT);
        profile_save(m, p);
    }
    return write_if_full(c, s, err);
}

/* --- refused links --- */

static enum error_code convert_refusals(struct conversion *c, struct shard *s, struct error *err)
{
    struct machine *m = s->machine;
    enum error_code rc = ERR_OK;
    for (struct old_scan old = old_scan_of(&s->old, OLD_ROWS, kind_key(KIND_REFUSED));
         rc == ERR_OK && old_scan_next(&old);) {
        struct reader r = reader_of(old.value);
        struct refused_row row = {.at = reader_zigzag(&r)};
        row.profile = reader_u64(&r);
        row.reason = (enum refusal)reader_u8(&r);
        row.id.ns = reader_u32(&r);
        row.id.value = reader_bytes(&r);
        row.with.ns = reader_u32(&r);
        row.with.value = reader_bytes(&r);
        row.message_id = reader_bytes(&r);
        row.source = reader_bytes(&r);
        if (!r.ok)
            machine_damaged(m, "refused link");
        arena_reset(&m->scratch);
        if (row.reason != REFUSAL_BLOCKED && row.reason != REFUSAL_BAD_VALUE) /* as it was sent */
            row.id = identity_converted(c, m, row.id);
        row.with = identity_converted(c, m, row.with);
        refused_note(m, &row);
        rc = write_if_full(c, s, err);
    }
    return rc;
}

/* --- all shards --- */

static enum error_code convert_rows(struct conversion *c, struct shard *s, struct error *err)
{
    enum error_code rc = each_profile(c, s, convert_profile, err);
    if (rc == ERR_OK)
        rc = copy_rows(c, s, KIND_TOMBSTONE, err); /* tombstones keep their ages */
    return rc == ERR_OK ? convert_refusals(c, s, err) : rc;
}

/* Events that counted under a coinciding identity now reach its holder, and must not count again.
 */
static enum error_code share_messages(struct conversion *c, struct error *err)
{
    enum error_code rc = ERR_OK;
    struct buf messages = {0};
    struct coincidence pair;
    for (size_t at = 0; at < c->coincidences.len && rc == ERR_OK; at += sizeof pair) {
        memcpy(&pair, c->coincidences.data + at, sizeof pair);
        struct shard *s = shard_at(c, slot_of_one_id(pair.holder));
        struct profile p;
        struct memory memory;
        arena_reset(&s->machine->scratch);
        buf_reset(&messages);
        fragment_put_messages(&c->shards[pair.shard], pair.handle, &messages);
        if (profile_load(s->machine, pair.holder, &p)) {
            profile_load_view(s->machine, &p);
            memory_import(s->machine, buf_bytes(&messages), &memory);
            (void)memory_join(s->machine, &p.memory, &memory);
            profile_save_all(s->machine, &p);
        }
        rc = write_if_full(c, s, err);
    }
    buf_free(&messages);
    return rc;
}

/* The check compares the new rows with the old counters, so it notices a lost person. */
static enum error_code finish_shard(struct conversion *c, struct shard *s, struct error *err)
{
    struct machine *m = s->machine;
    struct arena arena = {0};
    struct reply found;
    m->counters = s->counters;
    m->dirty = true;
    machine_end_entry(m);
    enum error_code rc = write_batch(s, err);
    if (rc != ERR_OK)
        return rc;
    (void)machine_check(m, NULL, &arena, &found);
    if (found.n_counts > 0)
        rc = error_set(err, ERR_CORRUPT, "%s: %.*s", s->old.disk.file,
                       (int)found.counts[0].value.len, (const char *)found.counts[0].value.data);
    arena_close(&arena);
    c->tally.people += m->counters.profiles;
    return rc == ERR_OK ? store_error(s->store, err) : rc;
}

static void show_progress(const char *step, shard_id shard, size_t n)
{
    if (isatty(STDERR_FILENO))
        (void)fprintf(stderr, "%s of shard %u%s", step, shard, shard + 1U < n ? "\r" : "\n");
}

enum error_code shards_convert(struct conversion *c, struct error *err)
{
    size_t n = c->map.n_shards;
    struct catalogue *catalogue = NULL;
    enum error_code rc = make_catalogue(c, &catalogue, err);
    for (shard_id i = 0; i < n && rc == ERR_OK; i++)
        rc = open_shard(c, i, catalogue, err);
    catalogue_drop(catalogue);
    for (shard_id i = 0; i < n && rc == ERR_OK; i++) {
        show_progress("converting the identities", i, n);
        rc = each_profile(c, &c->shards[i], claim_identities, err);
    }
    for (shard_id i = 0; i < n && rc == ERR_OK; i++) {
        show_progress("converting the profiles", i, n);
        rc = convert_rows(c, &c->shards[i], err);
    }
    if (rc == ERR_OK)
        rc = share_messages(c, err);
    for (shard_id i = 0; i < n && rc == ERR_OK; i++) {
        show_progress("checking the new state", i, n);
        rc = finish_shard(c, &c->shards[i], err);
    }
    return rc;
}
