#include <state/state.h>

#include <base/alloc.h>
#include <profiles/split.h>
#include <segment_index/watch.h>
#include <segment/catalogue.h>
#include <state/tables.h>

#include <stdlib.h>
#include <time.h>

enum {
    HINT_FAR = 8, /* prefetch distance, in commands */
    HINT_NEAR = 4,
    WATCH_TEXTS_MAX = INDEX_WATCHES_MAX << 18,
    REFILL_MEMBERS = 256, /* in one step; requests wait for it */
    POLL_NS = 1000000
};

void committed_free(struct committed *e)
{
    for (struct committed *next; e; e = next) {
        next = e->next;
        batch_free(e->batch);
        free(e);
    }
}

/* --- keeping the segment index in sync --- */

static void on_change(void *ctx, const struct index_op *op)
{
    struct state *s = ctx;
    if (s->applied >= s->index_loaded)
        index_apply(s->index, op);
}

struct rebuild {
    struct index *index;
    const char *path; /* NULL: the index has no files */
};

static void on_rebuilt(void *ctx, const struct index_op *op)
{
    const struct rebuild *r = ctx;
    if (op->kind == INDEX_ADD && r->path)
        index_spill_full_chunk(r->index, r->path);
    index_apply(r->index, op);
}

/* @log index_rebuild: The segment index was missing, old or damaged, so the start takes longer; or
 * a schema change or an upgrade rebuilds a part of it. */
static void fill_index(struct state *s, const char *path, const char *why)
{
    if (s->applied > 0 && path)
        log_event(s->options.log, LOG_LEVEL_WARN, "index_rebuild", "shard=%u why=\"%s\"",
                  s->options.shard, why);
    s->index_loaded = s->applied;
    machine_rebuild(s->machine, on_rebuilt, &(struct rebuild){s->index, path});
}

static void keep_aggregates(struct state *s)
{
    struct index_definition list[CATALOGUE_SEGMENTS_MAX + CATALOGUE_TRAITS_MAX];
    const struct catalogue *c = s->catalogue;
    size_t n = 0;
    for (size_t i = 0; i < c->n_traits && i < CATALOGUE_TRAITS_MAX; i++) {
        if (c->traits[i].code == ERR_OK)
            list[n++] = (struct index_definition){.measure = segment_measure(c->traits[i].segment)};
    }
    for (size_t i = 0; i < c->n && i < CATALOGUE_SEGMENTS_MAX; i++) {
        if (c->entries[i].code == ERR_OK)
            list[n++] = (struct index_definition){.expr = segment_expr(c->entries[i].segment)};
    }
    index_keep(s->index, list, n);
}

static void set_watches(struct state *s)
{
    struct index_watch list[INDEX_WATCHES_MAX];
    struct arena texts;
    arena_init(&texts, WATCH_TEXTS_MAX);
    index_set_watches(s->index, list, machine_watched(s->machine, &texts, list));
    arena_close(&texts);
    s->watch_generation = machine_watch_generation(s->machine);
    atomic_store(&s->watches_catalogue, s->catalogue->version);
}

/* Running queries have deadlines, and new ones wait. */
static void wait_for_queries(void)
{
    (void)nanosleep(&(struct timespec){.tv_nsec = POLL_NS}, NULL);
}

static void emit_member(void *ctx, one_id member)
{
    struct state *s = ctx;
    machine_emit_member(s->machine, member);
    store_return_values(s->store);
}

/* An index that is ahead of the state cannot be refilled from it. */
bool state_is_refilling(const struct state *s)
{
    return s->applied >= s->index_loaded && index_is_refilling(s->index);
}

static void end_index_entry(struct state *s, msec_t time_ms)
{
    if (s->index_today != machine_today(s->machine)) {
        s->index_today = machine_today(s->machine);
        index_expire(s->index, s->index_today);
        index_set_today(s->index, s->index_today);
    }
    if (s->watch_generation != machine_watch_generation(s->machine)) {
        set_watches(s);
        while (!index_refill(s->index, REFILL_MEMBERS, emit_member, s))
            wait_for_queries();
    }
    index_set_now(s->index, moment_now_of_ms(machine_clock(s->machine)));
    index_end_entry(s->index, s->applied, time_ms);
}

static void notify_schema(const struct state *s, const struct schema_version *v)
{
    if (v && s->options.on_schema)
        s->options.on_schema(s->options.ctx, v);
}

static void note_refill(struct state *s, const char *what)
{
    if (!index_is_refilling(s->index))
        return;
    s->watch_generation = 0; /* so that the refill begins before the entry ends */
    log_event(s->options.log, LOG_LEVEL_INFO, "index_rebuild", "shard=%u why=\"the %s changed\"",
              s->options.shard, what);
}

static void sync_schema(struct state *s)
{
    while (!index_switch_schema(s->index, machine_schema(s->machine)))
        wait_for_queries();
    note_refill(s, "schema");
}

static void sync_rules(struct state *s)
{
    while (!index_switch_rules(s->index, machine_rules(s->machine)))
        wait_for_queries();
    note_refill(s, "rules");
}

static void sync_catalogue(struct state *s)
{
    struct catalogue *now = machine_catalogue(s->machine), *was = s->catalogue;
    if (now == was)
        return;
    if (now->schema != was->schema) {
        notify_schema(s, now->schema);
        sync_schema(s);
    }
    if (now->rules != was->rules)
        sync_rules(s);
    (void)catalogue_keep(now);
    (void)pthread_mutex_lock(&s->catalogue_lock);
    s->catalogue = now;
    (void)pthread_mutex_unlock(&s->catalogue_lock);
    catalogue_drop(was);
    keep_aggregates(s);
}

struct catalogue *state_catalogue(struct state *s)
{
    (void)pthread_mutex_lock(&s->catalogue_lock);
    struct catalogue *c = catalogue_keep(s->catalogue);
    (void)pthread_mutex_unlock(&s->catalogue_lock);
    return c;
}

/* --- opening --- */

static enum error_code new_index(struct state *s, struct error *err)
{
    index_free(s->index);
    s->index = index_new(machine_schema(s->machine));
    if (!s->index)
        return error_set(err, ERR_NOMEM, "index");
    (void)index_switch_rules(s->index, machine_rules(s->machine));
    index_allow_row_files(s->index, INDEX_ROW_FILE_LEAST_BYTES);
    index_set_transitions_max(s->index, s->options.watch_transitions);
    if (s->tables)
        index_set_tables(s->index, s->tables);
    keep_aggregates(s); /* the watches use them while the saved changes are applied */
    (void)index_publish(s->index);
    return ERR_OK;
}

static enum error_code load_index(struct state *s, const char *path, struct error *err)
{
    enum error_code rc = path ? new_index(s, err) : error_set(err, ERR_NOT_FOUND, "no file");
    if (rc == ERR_OK)
        rc = index_load(s->index, path, s->options.slots->cluster_id, s->options.shard, 0, err);
    if (rc != ERR_OK)
        return rc;
    s->index_loaded = index_applied(s->index);
    return s->index_loaded < s->applied ? error_set(err, ERR_MISMATCH, "older than the state") : rc;
}

/* @log journals_lost: The index was rebuilt without the watches' journals, so older cursors get
 * `TOO_OLD`. Action: Restart those watches. */
static void load_journals(struct state *s)
{
    const struct state_options *o = &s->options;
    struct error err;
    if (o->journals_path &&
        index_load_journals(s->index, o->journals_path, o->slots->cluster_id, o->shard, s->applied,
                            &err) != ERR_OK &&
        err.code != ERR_NOT_FOUND)
        log_event(o->log, LOG_LEVEL_WARN, "journals_lost", "shard=%u why=\"%s\"", o->shard,
                  err.msg);
}

static enum error_code open_index(struct state *s, const char *path, struct error *err)
{
    struct error why;
    if (load_index(s, path, &why) != ERR_OK) {
        if (new_index(s, err) != ERR_OK)
            return ERR_NOMEM;
        load_journals(s);
        s->is_index_rebuilt = s->applied > 0;
        fill_index(s, path, why.msg);
        end_index_entry(s, machine_clock(s->machine));
    }
    index_set_changed_ms(s->index, machine_clock(s->machine));
    (void)index_publish(s->index);
    return store_error(s->store, err);
}

static enum error_code open_tables(struct state *s, struct error *err)
{
    enum error_code rc = state_tables_get_own(s, err);
    if (rc != ERR_OK || !s->lacks_tables)
        return rc;
    if (s->options.lacks_tables)
        *s->options.lacks_tables = s->lacks_tables;
    return error_set(err, ERR_UNAVAILABLE, "the node has yet to get version %llu of the tables",
                     (unsigned long long)s->lacks_tables);
}

enum error_code state_open(const struct state_options *o, struct store *store,
                           const char *index_path, struct state **out, struct error *err)
{
    struct state *s = zalloc_or_abort(sizeof *s);
    struct machine_options machine = {.store = store,
                                      .map = o->slots,
                                      .shard = o->shard,
                                      .founding_shards = o->founding_shards,
                                      .emit = on_change,
                                      .emit_ctx = s};
    s->options = *o;
    s->store = store;
    s->applied = s->erased_at = store_durable_index(store);
    (void)pthread_mutex_init(&s->catalogue_lock, NULL);
    enum error_code rc = machine_open(&machine, &s->machine, err);
    if (rc == ERR_OK) {
        s->catalogue = catalogue_keep(machine_catalogue(s->machine));
        s->merging = machine_in_flight(s->machine);
        notify_schema(s, s->catalogue->schema);
        rc = open_tables(s, err);
    }
    if (rc == ERR_OK)
        rc = open_index(s, index_path, err);
    s->options.journals_path = NULL;
    s->options.lacks_tables = NULL;
    *out = rc == ERR_OK ? s : NULL;
    if (rc != ERR_OK)
        state_close(s);
    return rc;
}

void state_close(struct state *s)
{
    if (!s)
        return;
    index_free(s->index); /* it borrows the machine's schema */
    state_tables_close(s);
    if (s->catalogue)
        catalogue_drop(s->catalogue);
    if (s->machine)
        machine_close(s->machine);
    store_close(s->store);
    (void)pthread_mutex_destroy(&s->catalogue_lock);
    free(s);
}

/* --- applying --- */

enum error_code state_error(const struct state *s, struct error *err)
{
    enum error_code rc = store_error(s->store, err);
    return rc != ERR_OK ? rc : machine_error(s->machine, err);
}

static void prefetch(struct state *s, const struct command *c, enum store_hint store,
                     enum index_hint index)
{
    machine_prefetch(s->machine, c, store);
    if (c->profile)
        index_prefetch(s->index, c->profile, index);
}

static void apply_request(struct state *s, msec_t time_ms, struct batch_request *q,
                          struct arena *arena)
{
    for (size_t i = 0; i < q->n; i++) {
        struct reply reply = {0};
        if (i + HINT_FAR < q->n)
            prefetch(s, &q->commands[i + HINT_FAR], STORE_HINT_FIRST, INDEX_HINT_FIRST);
        if (i + HINT_NEAR < q->n)
            prefetch(s, &q->commands[i + HINT_NEAR], STORE_HINT_SECOND, INDEX_HINT_SECOND);
        machine_apply(s->machine, time_ms, &q->commands[i], arena, &reply);
        sync_catalogue(s);
        if (s->named_tables)
            state_tables_switch(s);
        if (!q->is_own)
            batch_put_reply(q, &reply);
    }
}

/* False: the entry is damaged. */
static bool apply_requests(struct state *s, struct entry_reader *r, struct batch *decoded,
                           struct arena *scratch)
{
    struct batch_request stored = {.is_own = true};
    struct bytes body;
    uint32_t items;
    if (decoded) {
        for (struct batch_request *q = decoded->first; q; q = q->next)
            apply_request(s, r->time_ms, q, scratch);
        return true;
    }
    while (entry_next(r, &items, &body)) {
        if (command_decode(body, items, scratch, &stored.commands, &stored.n, NULL) != ERR_OK)
            return false;
        apply_request(s, r->time_ms, &stored, scratch);
    }
    return r->r.ok;
}

/* Entries that a former leader has logged too are skipped, and so are those after the fork. */
static bool apply_mirrored(struct state *s, const struct command *c, struct arena *scratch)
{
    const struct machine_mirror *mirror = machine_mirror(s->machine);
    struct reader list = reader_of(c->content);
    for (uint64_t index = c->cursor; list.ok && reader_left(&list) > 0 && mirror->is_on; index++) {
        struct bytes entry = reader_bytes(&list);
        struct entry_reader r;
        if (index != mirror->applied + 1)
            continue;
        if (entry.len > 0 && (!entry_open(entry, &r) || !apply_requests(s, &r, NULL, scratch)))
            return false;
        machine_end_entry(s->machine);
        machine_mirror_applied(s->machine, index);
    }
    return list.ok;
}

/* Before the fork, a leader logs nothing but MIRROR. */
static bool apply_to_mirror(struct state *s, const struct committed *e, struct arena *scratch)
{
    const struct command *c = entry_mirror(bytes_of(e->data, e->len), scratch);
    if (!c || !apply_mirrored(s, c, scratch))
        return false;
    if (!machine_mirror(s->machine)->is_on)
        machine_mirror_forked(s->machine, e->index);
    return true;
}

static bool apply_entry(struct state *s, struct entry_reader *r, const struct committed *e,
                        struct arena *scratch)
{
    if (machine_mirror(s->machine)->is_on)
        return apply_to_mirror(s, e, scratch);
    if (!apply_requests(s, r, e->batch, scratch))
        return false;
    machine_end_entry(s->machine);
    return true;
}

static void mark(struct state *s)
{
    static const unsigned BITS[STATUS_MARKS] = {0, 6, 10, 14};
    for (size_t i = 0; i < STATUS_MARKS; i++) {
        if (s->applied % (UINT64_C(1) << BITS[i]) == 0)
            s->marks[i] = (struct state_mark){s->applied, machine_digest(s->machine)};
    }
}

enum error_code state_apply(struct state *s, struct committed *e, struct arena *scratch,
                            struct error *err)
{
    struct entry_reader r = {.time_ms = 0};
    uint64_t erasures = machine_erasures(s->machine);
    if (s->lacks_tables)
        return ERR_OK;
    if (e->len > 0) {
        struct bytes entry = bytes_of(e->data, e->len);
        bool has_header = entry_open(entry, &r), is_slow = has_header && r.is_slow;
        arena_reset(scratch);
        enum error_code rc = is_slow ? state_tables_get_named(s, entry, scratch, err) : ERR_OK;
        if (rc != ERR_OK || s->lacks_tables)
            return rc;
        if (!has_header || !apply_entry(s, &r, e, scratch))
            return error_set(err, ERR_MALFORMED, "log entry %llu does not decode",
                             (unsigned long long)e->index);
        if (is_slow)
            state_tables_end_entry(s);
    }
    s->applied = e->index;
    mark(s);
    if (machine_erasures(s->machine) != erasures)
        s->erased_at = e->index;
    atomic_store_explicit(&s->merging, machine_in_flight(s->machine), memory_order_release);
    if (s->applied > s->index_loaded)
        end_index_entry(s, r.time_ms);
    return state_error(s, err);
}

enum error_code state_apply_all(struct state *s, struct committed *list, struct error *err)
{
    struct arena scratch;
    enum error_code rc = ERR_OK;
    arena_init(&scratch, 0);
    for (struct committed *e = list; e && rc == ERR_OK; e = e->next)
        rc = state_apply(s, e, &scratch, err);
    arena_close(&scratch);
    if (rc == ERR_OK && state_is_refilling(s) && !s->is_refill_resting) {
        (void)index_refill(s->index, REFILL_MEMBERS, emit_member, s);
        rc = state_error(s, err);
    }
    s->is_published = rc == ERR_OK && index_publish(s->index);
    return rc;
}

void state_freeze(struct state *s, bool is_whole)
{
    index_freeze(s->index, is_whole);
    store_freeze(s->store, s->applied);
}

static void add_index_stats(struct state *s, struct arena *arena, struct reply *out)
{
    struct index_stats index;
    struct shard_stats *stats = out->stats ? arena_alloc(arena, sizeof *stats) : NULL;
    if (!stats)
        return;
    index_get_stats(s->index, &index);
    *stats = *out->stats;
    stats->applied = s->applied;
    stats->index_bytes = index.bytes;
    stats->index_members = index.members;
    if (machine_split(s->machine)->has_foreign) /* the machine has only an estimate */
        stats->profiles = index.members;
    stats->kernels = bytes_of_str(index_kernels());
    out->stats = stats;
}

uint64_t state_read(struct state *s, msec_t time_ms, const struct command *c, struct arena *arena,
                    struct reply *out)
{
    enum { ROW_NANOS = 1000, BYTE_NANOS = 2 };
    const struct store_reads before = store_reads(s->store);
    machine_read(s->machine, time_ms, c, arena, out);
    add_index_stats(s, arena, out);
    const struct store_reads after = store_reads(s->store);
    uint64_t nanos =
        (after.rows - before.rows) * ROW_NANOS + (after.bytes - before.bytes) * BYTE_NANOS;
    return nanos > out->nanos ? nanos : out->nanos;
}

bool state_add_finding(struct reply *r, const char *text, struct arena *arena)
{
    struct count_row *rows = arena_zalloc(arena, (r->n_counts + 1) * sizeof *rows);
    if (!rows)
        return false;
    if (r->n_counts > 0)
        memcpy(rows, r->counts, r->n_counts * sizeof *rows);
    rows[r->n_counts].value = arena_copy(arena, bytes_of_str(text));
    rows[r->n_counts++].members = 1;
    r->counts = rows;
    return true;
}
