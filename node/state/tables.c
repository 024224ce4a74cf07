#include <state/tables.h>

#include <base/alloc.h>
#include <base/order.h>
#include <cluster/generation.h>
#include <profiles/split.h>
#include <profiles/tables.h>
#include <proto/table_rows.h>
#include <table_copy/query.h>

#include <stdlib.h>

struct named_tables {
    struct named_tables *next;
    uint64_t version;
    const struct lookup *rows;
};

/* --- the rows of shard 0 --- */

static void put_changes(struct machine *m, uint64_t after, uint64_t oldest, struct buf *out)
{
    const struct cluster_map *map = machine_map(m);
    Oneid__V1__TableSync q = {GENERATED(table_sync), .after = after, .begun = oldest,
                              .generation = map ? generation_of_epoch(map->epoch) : 0};
    (void)machine_table_changes(m, &q, out);
}

struct copy_range state_tables_of_rows(struct machine *m)
{
    uint64_t newest = machine_table_version(m);
    if (newest == 0)
        return (struct copy_range){0};
    return (struct copy_range){.oldest = machine_table_oldest(m),
                               .after = newest,
                               .newest = newest,
                               .clock_ms = machine_clock(m)};
}

/* Reads the field `after` of a packed TableChanges. Unpacking its rows would hold up the loop. */
static uint64_t last_number_of(struct bytes changes)
{
    enum { AFTER_TAG = 2 << 3, TYPE_BITS = 7, WITH_LENGTH = 2 };
    struct reader r = reader_of(changes);
    while (r.ok && reader_left(&r) > 0) {
        uint64_t tag = reader_varint(&r), value = reader_varint(&r);
        if (tag == AFTER_TAG)
            return value;
        if ((tag & TYPE_BITS) == WITH_LENGTH)
            (void)reader_take(&r, value);
    }
    return 0;
}

bool state_tables_page(struct machine *m, const struct copy_range *own, struct buf *out)
{
    struct copy_page page = {.range = state_tables_of_rows(m)};
    struct buf changes = {0};
    if (page.range.newest <= own->after)
        return false;
    page.from = copy_range_ask(own, page.range.oldest);
    put_changes(m, page.from, own->oldest, &changes);
    page.range.after = last_number_of(buf_bytes(&changes));
    copy_page_put(&page, out);
    buf_put(out, changes.data, changes.len);
    buf_free(&changes);
    return true;
}

/* Returns the number up to which the draft has the changes now; 0: they are damaged. */
static uint64_t apply_page(struct bytes packed, uint64_t version, struct lookup_draft *d)
{
    struct arena arena;
    struct error err;
    arena_init(&arena, 0);
    const Oneid__V1__TableChanges *page =
        generated_unpack(&oneid__v1__table_changes__descriptor, packed, &arena, &err);
    size_t n = 0;
    while (page && n < page->n_rows && page->rows[n]->version <= version)
        n++;
    uint64_t after =
        page && table_changes_apply(d, page->rows, n, &err) == ERR_OK ? page->after : 0;
    arena_close(&arena);
    return after;
}

/* Shard 0 must not wait for the copies, since it is their source. NULL: its rows do not give it. */
static const struct lookup *make_from_rows(struct state *s, uint64_t version)
{
    struct copy_range rows = state_tables_of_rows(s->machine);
    if (version < rows.oldest || version > rows.newest)
        return NULL;
    uint64_t after = lookup_version(s->tables);
    after = after >= rows.oldest && after < version ? after : 0;
    struct lookup_draft *d = lookup_draft_open(after ? s->tables : NULL);
    struct buf packed = {0};
    do {
        buf_reset(&packed);
        put_changes(s->machine, after, rows.oldest, &packed);
        after = apply_page(buf_bytes(&packed), version, d);
    } while (after > 0 && after < version);
    buf_free(&packed);
    if (after == 0) {
        lookup_draft_abandon(d);
        return NULL;
    }
    const struct lookup *made = lookup_draft_seal(d, version);
    return s->options.copy ? table_copy_share(s->options.copy, made) : made;
}

/* --- getting versions --- */

/* An only replica has no other state to fetch, and nobody to disagree with.
 * @log tables_replaced: A shard's only replica needs a version of the look-up tables that has
 * expired, and reads the newest instead. Its watches may miss what the difference would change. */
static const struct lookup *stand_in(struct state *s, uint64_t version)
{
    const struct lookup *v =
        table_copy_get(s->options.copy, table_copy_range(s->options.copy).newest);
    if (lookup_version(v) == 0) {
        lookup_release(v);
        return NULL;
    }
    log_event(s->options.log, LOG_LEVEL_WARN, "tables_replaced", "shard=%u version=%llu by=%llu",
              s->options.shard, (unsigned long long)version, (unsigned long long)lookup_version(v));
    return v;
}

static enum error_code get(struct state *s, uint64_t version, struct error *err)
{
    struct table_copy *copy = s->options.copy;
    const struct lookup *v = copy ? table_copy_get(copy, version) : NULL;
    if (!v && s->options.shard == 0)
        v = make_from_rows(s, version);
    if (!v && table_copy_ask(copy, version) == COPY_HAS_PASSED) {
        if (!s->options.is_alone)
            return error_set(err, ERR_CORRUPT,
                             "it needs version %llu of the tables, which has expired",
                             (unsigned long long)version);
        v = stand_in(s, version);
    }
    if (!v) {
        s->lacks_tables = version;
        return ERR_OK;
    }
    struct named_tables *named = alloc_or_abort(sizeof *named);
    *named = (struct named_tables){s->named_tables, version, v};
    s->named_tables = named;
    return ERR_OK;
}

/* A shard proposes the command as a request of its own. */
static enum error_code get_of_entry(struct state *s, struct bytes entry, struct arena *scratch,
                                    struct error *err)
{
    enum { COMMAND_BYTES_MAX = 32 };
    struct entry_reader r;
    struct bytes body;
    uint32_t items;
    enum error_code rc = ERR_OK;
    if (!entry_open(entry, &r) || !r.is_slow)
        return ERR_OK;
    while (rc == ERR_OK && !s->lacks_tables && entry_next(&r, &items, &body)) {
        struct command *c;
        size_t n;
        if (items == 1 && body.len <= COMMAND_BYTES_MAX &&
            command_decode(body, items, scratch, &c, &n, NULL) == ERR_OK &&
            c->type == COMMAND_TABLES_VERSION && c->tables > machine_tables_version(s->machine))
            rc = get(s, c->tables, err);
    }
    return rc;
}

static void drop_named(struct state *s)
{
    for (struct named_tables *next; s->named_tables; s->named_tables = next) {
        next = s->named_tables->next;
        lookup_release(s->named_tables->rows);
        free(s->named_tables);
    }
}

enum error_code state_tables_get_named(struct state *s, struct bytes entry, struct arena *scratch,
                                       struct error *err)
{
    const struct command *mirrored =
        machine_mirror(s->machine)->is_on ? entry_mirror(entry, scratch) : NULL;
    drop_named(s);
    if (!mirrored)
        return get_of_entry(s, entry, scratch, err);
    enum error_code rc = ERR_OK;
    for (struct reader list = reader_of(mirrored->content);
         rc == ERR_OK && list.ok && reader_left(&list) > 0;)
        rc = get_of_entry(s, reader_bytes(&list), scratch, err);
    return rc;
}

enum error_code state_tables_get_own(struct state *s, struct error *err)
{
    uint64_t version = machine_tables_version(s->machine);
    enum error_code rc = version ? get(s, version, err) : ERR_OK;
    state_tables_switch(s);
    state_tables_end_entry(s);
    return rc;
}

void state_tables_switch(struct state *s)
{
    const struct named_tables *named = s->named_tables;
    while (named && named->version != machine_tables_version(s->machine))
        named = named->next;
    if (!named || named->rows == s->tables)
        return;
    (void)pthread_mutex_lock(&s->catalogue_lock);
    s->tables = named->rows;
    (void)pthread_mutex_unlock(&s->catalogue_lock);
    machine_set_tables(s->machine, s->tables);
    if (s->index)
        index_set_tables(s->index, s->tables);
}

void state_tables_end_entry(struct state *s)
{
    drop_named(s);
    if (s->options.shard == 0)
        s->table_rows = state_tables_of_rows(s->machine);
}

void state_tables_close(struct state *s)
{
    drop_named(s);
}

/* --- queries --- */

static const struct lookup *retain_own(struct state *s)
{
    (void)pthread_mutex_lock(&s->catalogue_lock);
    const struct lookup *v = lookup_retain(s->tables);
    (void)pthread_mutex_unlock(&s->catalogue_lock);
    return v;
}

enum error_code state_tables_of_query(struct state *s, const struct command *c,
                                      const struct lookup **out, struct error *err)
{
    struct table_copy *copy = s->options.copy;
    *out = NULL;
    if (c->tables == 0 && c->type != COMMAND_TABLE_SEARCH)
        return ERR_OK;
    const struct lookup *own = retain_own(s);
    uint64_t version =
        c->tables ? c->tables - 1 : max_u64(lookup_version(own), table_copy_range(copy).newest);
    if (version == lookup_version(own) && (own || !copy)) {
        *out = own;
        return ERR_OK;
    }
    lookup_release(own);
    bool is_refused = false;
    *out = copy ? table_copy_get_for_query(copy, version, &is_refused) : NULL;
    if (*out)
        return ERR_OK;
    if (is_refused)
        return error_set(err, ERR_TOO_OLD,
                         "too many old versions of the tables are being read: begin again");
    if (table_copy_ask(copy, version) == COPY_HAS_PASSED)
        return error_set(err, ERR_TOO_OLD, "its version of the tables has expired: begin again");
    return error_set(err, ERR_UNAVAILABLE, "the node has yet to get its version of the tables");
}
