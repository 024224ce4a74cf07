/* Rows are taken as the column `restore` of kind_list.h says. The handles of each source are
 * shifted behind those of the one before, so the order of a scan does not matter. Rows under a
 * handle are taken if a taken row names it. */
#include <profiles/reshard.h>

#include "cross.h"
#include "erase.h"
#include "marks.h"
#include "row_holds.h"
#include "sent_rows.h"

#include <base/alloc.h>
#include <proto/generated.h>

#include <stdlib.h>

enum { PAGE_KEYS = 1 << 16, RULES_WITHOUT_QUEUES = 6 };
/* The new files have no erased byte, so one scrub makes every receipt clean. */
enum { ERASURES = 1 };

enum use { UNUSED, TAKEN, TAKEN_WITH_MESSAGE_IDS, TAKEN_AS_OVERFLOW };

struct resharding {
    struct machine *to, *from;
    struct machine *const *sources;
    size_t n_sources;
    const struct machine_walk *walk;
    uint64_t rows;
    bool is_cancelled;
    uint64_t shift;
    uint8_t *uses; /* enum use, by the source's handle */
    struct buf key, row, value;
};

/* Before each row. */
static bool go_on(struct resharding *g)
{
    arena_reset(&g->from->scratch);
    arena_reset(&g->to->scratch);
    store_return_values(g->to->o.store);
    buf_reset(&g->row);
    g->is_cancelled = g->is_cancelled || !g->walk->go_on(g->walk->ctx, ++g->rows);
    return !g->is_cancelled && machine_error(g->from, NULL) == ERR_OK;
}

static bool takes(const struct resharding *g, slot_id slot)
{
    return machine_owns(g->to, slot) && machine_owns(g->from, slot);
}

/* --- handles --- */

static enum use use_of(const struct resharding *g, uint64_t handle)
{
    return handle < g->from->next_handle ? g->uses[handle] : UNUSED;
}

static uint64_t shifted(const struct resharding *g, uint64_t handle)
{
    return handle ? handle + g->shift : 0;
}

static uint64_t take_handle(struct resharding *g, uint64_t handle, enum use use)
{
    if (handle >= g->from->next_handle)
        machine_damaged(g->from, "handle");
    else if (handle != 0)
        g->uses[handle] = (uint8_t)use;
    return shifted(g, handle);
}

static struct bytes moved_view(struct resharding *g, struct bytes value)
{
    struct view_row v = {0};
    buf_reset(&g->value);
    if (!view_row_take(value, &v) || !inbox_shift_handles(g->from, v.inbox, g->shift, &g->value))
        machine_damaged(g->from, "view");
    v.memory.table.number = take_handle(g, v.memory.table.number, TAKEN);
    v.inbox = buf_bytes(&g->value);
    view_row_put(&g->row, &v);
    return buf_bytes(&g->row);
}

/* Its message ids count only if its profile has no view. */
static struct bytes moved_fragment(struct resharding *g, struct bytes value, bool has_message_ids)
{
    struct fragment f;
    if (!fragment_take(g->from, value, &f) || !has_message_ids)
        f.memory = (struct memory){0};
    f.memory.table.number = take_handle(g, f.memory.table.number, TAKEN);
    f.notes.number = take_handle(g, f.notes.number, TAKEN);
    fragment_encode(&f, &g->row);
    return buf_bytes(&g->row);
}

static void put_shifted(struct resharding *g, struct bytes key, struct bytes value)
{
    (void)key_of_number(g->to, (enum kind)key.data[0], shifted(g, row_key_number(key)));
    buf_put(&g->to->key, key.data + 9, key.len - 9);
    store_put(g->to->o.store, buf_bytes(&g->to->key), value);
}

/* --- profiles --- */

static struct bytes moved_record(struct resharding *g, one_id id)
{
    struct shard_stats *counters = &g->to->counters;
    struct profile p, whole;
    if (!profile_load(g->from, id, &p) || !profile_load(g->from, id, &whole))
        return bytes_of(NULL, 0);
    if (p.rec.state == PROFILE_LIVE) {
        enum use use = record_has_view(&p.rec) ? TAKEN : TAKEN_WITH_MESSAGE_IDS;
        overflow_fetch_ids(g->from, &whole.rec);
        for (size_t i = 0; i < whole.rec.n_ids; i++)
            (void)take_handle(g, whole.rec.ids[i].handle, use);
        whole.rec.stored_imports = bytes_of(NULL, 0);
        marks_enqueue(g->to, &whole);
        counters->profiles += !p.rec.is_walk_in;
        if (p.rec.is_walk_in)
            forgetting_expect_walk_in(g->to, FORGETTING_NEVER);
        counters->identities += whole.rec.n_ids;
    }
    for (size_t i = 0; i < p.rec.n_ids; i++)
        p.rec.ids[i].handle = shifted(g, p.rec.ids[i].handle);
    p.rec.book = take_handle(g, p.rec.book, TAKEN);
    p.rec.more.number = take_handle(g, p.rec.more.number, TAKEN_AS_OVERFLOW);
    record_encode(&p.rec, &g->row);
    return buf_bytes(&g->row);
}

static struct bytes moved_receipt(struct resharding *g, struct bytes value)
{
    struct error err;
    Oneid__V1__Receipt *r = receipt_decode(value, &g->from->scratch, &err);
    if (!r) {
        machine_damaged(g->from, "receipt");
        return value;
    }
    r->n_marks = split_founding_shards(g->to);
    r->marks = arena_must(&g->from->scratch, r->n_marks * sizeof *r->marks);
    for (size_t i = 0; i < r->n_marks; i++)
        r->marks[i] = ERASURES;
    generated_pack(&r->base, &g->row);
    return buf_bytes(&g->row);
}

static bool takes_profile(const struct resharding *g, struct bytes key)
{
    return takes(g, slot_of_one_id(row_key_number(key)));
}

static void take_record(struct resharding *g, struct bytes key, struct bytes value)
{
    (void)value;
    if (takes_profile(g, key))
        store_put(g->to->o.store, key, moved_record(g, row_key_number(key)));
}

static void take_view(struct resharding *g, struct bytes key, struct bytes value)
{
    if (takes_profile(g, key))
        store_put(g->to->o.store, key, moved_view(g, value));
}

static void take_receipt(struct resharding *g, struct bytes key, struct bytes value)
{
    if (takes_profile(g, key))
        store_put(g->to->o.store, key, moved_receipt(g, value));
}

static void take_awaiting(struct resharding *g, struct bytes key, struct bytes value)
{
    if (takes_profile(g, key))
        store_put(g->to->o.store, key, value);
}

static void take_entry(struct resharding *g, struct bytes key, struct bytes value)
{
    if (takes(g, slot_of_identity(inspect_identity_of(key))))
        store_put(g->to->o.store, key, value);
}

static void take_row_hold(struct resharding *g, struct bytes key, struct bytes value)
{
    if (takes(g, row_holds_slot_of(key)))
        row_holds_adopt(g->to, key, value);
}

static void take_sent_row(struct resharding *g, struct bytes key, struct bytes value)
{
    if (takes(g, sent_rows_slot_of(key)))
        sent_rows_adopt(g->to, key, value);
}

static void take_erase_time(struct resharding *g, struct bytes key, struct bytes value)
{
    row_holds_adopt_erase(g->to, row_key_number(key), value);
}

/* Without its links, as in rules 6. The queues are made at the end. */
static void take_tombstone(struct resharding *g, struct bytes key, struct bytes value)
{
    struct reader r = reader_of(value);
    if (takes_profile(g, key)) {
        buf_put_zigzag(&g->row, reader_zigzag(&r));
        buf_put_u8(&g->row, reader_u8(&r));
        store_put(g->to->o.store, key, buf_bytes(&g->row));
        g->to->counters.tombstones++;
    }
}

/* --- fragments, books and tables --- */

/* Each version names the fragment that owns it. */
static void put_sheet(struct resharding *g, const struct sheet_head *head)
{
    struct arena_mark mark = arena_mark(&g->from->scratch);
    struct sheet s;
    if (!sheet_decode(head, &g->from->scratch, &s)) {
        machine_damaged(g->from, "sheet");
        return;
    }
    for (size_t i = 0; i < s.n; i++)
        s.versions[i].owner = shifted(g, s.versions[i].owner);
    sheet_put(&g->row, &s, &g->value);
    arena_rewind(&g->from->scratch, mark);
}

static struct bytes moved_sheets(struct resharding *g, struct bytes sheets)
{
    struct sheet_head head;
    for (struct reader r = reader_of(sheets); sheet_next(&r, &head);)
        put_sheet(g, &head);
    return buf_bytes(&g->row);
}

static void take_book(struct resharding *g, struct bytes key, struct bytes value)
{
    uint64_t number = row_key_number(key);
    struct book b;
    struct sheet_head head;
    uint64_t bytes = 0;
    (void)value;
    if (use_of(g, number) == UNUSED || !book_open(g->from, number, &b))
        return;
    for (struct book_walk w = book_newer_than(&b, NULL); book_next(&w, &head); buf_reset(&g->row)) {
        put_sheet(g, &head);
        bytes += g->row.len;
    }
    b.m = g->to;
    b.number = shifted(g, number);
    b.bytes = bytes;
    b.tail = moved_sheets(g, b.tail);
    b.keys.number = take_handle(g, b.keys.number, TAKEN);
    b.is_changed = true;
    book_save(&b);
}

static void take_fragment(struct resharding *g, struct bytes key, struct bytes value)
{
    enum use use = use_of(g, row_key_number(key));
    if (use != UNUSED)
        put_shifted(g, key, moved_fragment(g, value, use == TAKEN_WITH_MESSAGE_IDS));
}

static void take_sheets(struct resharding *g, struct bytes key, struct bytes value)
{
    if (use_of(g, row_key_number(key)) != UNUSED)
        put_shifted(g, key, moved_sheets(g, value));
}

/* For a row under a handle whose value names none. */
static void take_shifted(struct resharding *g, struct bytes key, struct bytes value)
{
    if (use_of(g, row_key_number(key)) != UNUSED)
        put_shifted(g, key, value);
}

static struct bytes moved_overflow(struct resharding *g, struct bytes value)
{
    struct table_iter it = {g->from, reader_of(value)};
    for (struct table_entry e; table_next(&it, &e);) {
        buf_reset(&g->value);
        overflow_shift_handle(e.value, g->shift, &g->value);
        buf_put_u64(&g->row, e.hash);
        buf_put_bytes(&g->row, buf_bytes(&g->value));
    }
    return buf_bytes(&g->row);
}

static void take_table(struct resharding *g, struct bytes key, struct bytes value)
{
    enum use use = use_of(g, row_key_number(key));
    if (use != UNUSED)
        put_shifted(g, key, use == TAKEN_AS_OVERFLOW ? moved_overflow(g, value) : value);
}

/* --- barriers: they have no slot, so all are taken --- */

static void take_barrier(struct resharding *g, struct bytes key, struct bytes value)
{
    struct reader k = reader_of(key);
    struct barrier own, other;
    (void)value;
    (void)reader_u8(&k);
    struct barrier_key at = {.digest = reader_be64(&k)};
    at.check = reader_u64(&k);
    if (barrier_get_by_key(g->from, at, &other) &&
        (!barrier_get_by_key(g->to, at, &own) || barrier_is_newer(&other, &own)))
        barrier_put(g->to, at, &other);
}

/* Needs the order of the keys, because they may get new handles. */
static void take_barred_messages(struct resharding *g, struct bytes key)
{
    one_id number = row_key_number(key);
    struct memory memory;
    struct bytes entries;
    if (!barrier_find_messages(g->from, number, &memory))
        return;
    memory_export(g->from, &memory, &g->row);
    struct reader r = reader_of(buf_bytes(&g->row));
    if (!memory_take_entries(&r, &entries))
        return;
    memory_import(g->to, entries, &memory);
    barrier_join_messages(g->to, number, &memory);
}

/* --- whole shards --- */

/* Totals and refused pairs go with a source's first slot, so the cluster keeps each once. */
static bool is_heir(const struct machine *to, const struct machine *from)
{
    return machine_owns(to, from->split.range.first);
}

static void add_totals(struct shard_stats *to, const struct shard_stats *from)
{
    to->events += from->events;
    to->merges += from->merges;
    to->refused += from->refused;
    to->duplicates += from->duplicates;
    to->dedup_cut += from->dedup_cut;
    to->counted_apart += from->counted_apart;
    for (size_t i = 0; i < sizeof to->refused_by / sizeof *to->refused_by; i++)
        to->refused_by[i] += from->refused_by[i];
    to->crossings.begun += from->crossings.begun;
    to->crossings.open += from->crossings.open;
    to->crossings.sum += from->crossings.sum;
}

/* The source's next pair from `*number` on. False: it has no more. */
static bool find_refused(struct machine *from, uint64_t *number, struct refused_row *out)
{
    if (*number + REFUSED_KEPT < from->next_refused)
        *number = from->next_refused - REFUSED_KEPT;
    while (*number < from->next_refused && !refused_get(from, *number, out))
        ++*number;
    return *number < from->next_refused;
}

/* By their times, so that the newest stay if they are too many. */
static void take_refused(struct resharding *g)
{
    struct machine *const *sources = g->sources;
    size_t n = g->n_sources;
    uint64_t *numbers = zalloc_or_abort(n * sizeof *numbers);
    for (size_t best = 0; best < n && go_on(g);) {
        struct refused_row oldest = {0}, row;
        best = n;
        for (size_t i = 0; i < n; i++) {
            store_return_values(sources[i]->o.store);
            if (is_heir(g->to, sources[i]) && find_refused(sources[i], &numbers[i], &row) &&
                (best == n || row.at < oldest.at)) {
                best = i;
                oldest = row;
            }
        }
        if (best < n) {
            refused_adopt(g->to, &oldest);
            numbers[best]++;
        }
    }
    free(numbers);
}

static void take_allowances(struct resharding *g, struct bytes key, struct bytes value)
{
    if (g->to->o.shard == MAP_AUTHORITY && g->from->o.shard == MAP_AUTHORITY)
        store_put(g->to->o.store, key, value);
}

/* --- all kinds --- */

struct taker {
    void (*row)(struct resharding *g, struct bytes key, struct bytes value);
    void (*key)(struct resharding *g, struct bytes key);
    void (*end)(struct resharding *g);
};

#define TAKER_restore(policy) .row = NULL
#define TAKER_restore_by(handler) .row = (handler)
#define TAKER_restore_in_order(handler) .key = (handler)
#define TAKER_restore_at_end(handler) .end = (handler)
#define TAKER(name, letter, key, content, owner, rules, merge, unlink, undo, erase, split,         \
              restore, check)                                                                      \
    {TAKER_##restore},
static const struct taker TAKERS[KIND_COUNT] = {KIND_LIST(TAKER)};

static bool take_row(void *ctx, struct bytes key, struct bytes value)
{
    size_t place = kind_place(kind_of_key(key));
    if (place < KIND_COUNT && TAKERS[place].row)
        TAKERS[place].row(ctx, key, value);
    return go_on(ctx);
}

static void take_in_order(struct resharding *g, size_t place)
{
    enum kind kind = KINDS[place].kind;
    struct arena arena = {0};
    buf_reset(&g->key);
    for (struct store_page page = {.n = PAGE_KEYS}; page.n == PAGE_KEYS && go_on(g);) {
        arena_reset(&arena);
        page = store_keys(g->from->o.store, kind_key(kind), buf_bytes(&g->key), PAGE_KEYS, &arena);
        for (size_t i = 0; i < page.n && go_on(g); i++) {
            if (kind_of_key(page.keys[i]) == kind)
                TAKERS[place].key(g, page.keys[i]);
            store_return_values(g->from->o.store);
            buf_reset(&g->key);
            buf_put(&g->key, page.keys[i].data, page.keys[i].len);
        }
    }
    arena_close(&arena);
}

/* One scan covers a kind and its parts. */
static void take_rows(struct resharding *g)
{
    bool is_scanned[UINT8_MAX + 1] = {false};
    for (size_t i = 0; i < KIND_COUNT; i++) {
        if (TAKERS[i].key) {
            take_in_order(g, i);
        } else if (TAKERS[i].row && !is_scanned[KINDS[i].letter] && go_on(g)) {
            is_scanned[KINDS[i].letter] = true;
            store_scan(g->from->o.store, kind_key(KINDS[i].kind), take_row, g);
        }
    }
}

static void take_source(struct resharding *g)
{
    struct machine *to = g->to;
    const struct machine *from = g->from;
    g->shift = to->next_handle - 1;
    to->next_handle += from->next_handle - 1;
    to->clock = from->clock > to->clock ? from->clock : to->clock;
    to->fence = from->fence > to->fence ? from->fence : to->fence;
    mend_pass_one_id(to, mend_last_one_id(from));
    if (is_heir(to, from))
        add_totals(&to->counters, &from->counters);
    g->uses = zalloc_or_abort(from->next_handle);
    take_rows(g);
    free(g->uses);
}

struct copying {
    enum kind kind;
    struct store *to;
};

static bool copy_row(void *ctx, struct bytes key, struct bytes value)
{
    const struct copying *c = ctx;
    if (kind_of_key(key) == c->kind)
        store_put(c->to, key, value);
    return true;
}

static void copy_kinds(struct store *from, enum kind_restore policy, struct store *to)
{
    for (const struct kind_info *k = KINDS; k < KINDS + KIND_COUNT; k++) {
        if (k->restore == policy)
            store_scan(from, kind_key(k->kind), copy_row, &(struct copying){k->kind, to});
    }
}

/* Catalogue, day and watches come from the source with the latest day. */
static void copy_settings(const struct machine_options *o, struct machine *const *sources, size_t n)
{
    const struct machine *latest = sources[0];
    for (size_t i = 1; i < n; i++)
        latest = sources[i]->today > latest->today ? sources[i] : latest;
    copy_kinds(latest->o.store, KIND_RESTORE_COPIED, o->store);
    if (o->shard == MAP_AUTHORITY)
        copy_kinds(sources[0]->o.store, KIND_RESTORE_SHARD_0, o->store);
}

static enum error_code error_of(const struct machine *m, struct error *err)
{
    enum error_code rc = store_error(m->o.store, err);
    return rc != ERR_OK ? rc : machine_error(m, err);
}

enum error_code machine_reshard(const struct machine_options *o, struct machine *const *sources,
                                size_t n, const struct machine_walk *walk, struct error *err)
{
    struct resharding g = {.sources = sources, .n_sources = n, .walk = walk};
    copy_settings(o, sources, n);
    enum error_code rc = machine_open(o, &g.to, err);
    if (rc != ERR_OK)
        return rc;
    for (size_t i = 0; i < n; i++) {
        g.from = sources[i];
        take_source(&g);
    }
    for (size_t i = 0; i < KIND_COUNT; i++) {
        if (TAKERS[i].end)
            TAKERS[i].end(&g);
    }
    if (g.to->catalogue->relinks_from_ms != 0) /* the pairs have new numbers */
        import_queue_begin_round(g.to);
    tombstones_adopt_rules(g.to, RULES_WITHOUT_QUEUES);
    forgetting_reconsider(g.to);
    g.to->erasures = ERASURES;
    g.to->dirty = true;
    machine_end_entry(g.to);
    rc = g.is_cancelled ? error_set(err, ERR_CANCELLED, "stopped") : error_of(g.to, err);
    for (size_t i = 0; i < n && rc == ERR_OK; i++)
        rc = error_of(sources[i], err);
    machine_close(g.to);
    buf_free(&g.key);
    buf_free(&g.row);
    buf_free(&g.value);
    return rc;
}
