/* CHECK: scans the state and reports broken invariants. Findings name One-IDs, never values. */
#include "points.h"
#include "cross.h"
#include "erase.h"
#include "inside.h"
#include "layers.h"
#include "part.h"
#include "records.h"
#include "row_holds.h"
#include "sent_rows.h"

#include <cluster/rules.h>
#include <proto/link_sums.h>

#include <stdarg.h>
#include <stdio.h>

enum { FINDINGS_MAX = 1000, TWICE_NAMED_MAX = 8 };

struct checking {
    struct machine *m;
    uint64_t held_buyers, held_buyers_found;
    uint64_t sent_indexed, sent_indexed_found; /* rows in the indexes of sent rows */
    struct arena *arena;
    struct count_row *rows;
    size_t n;
    uint64_t more;                   /* findings beyond the bound */
    const struct machine_walk *walk; /* NULL: the shard's own machine; cannot be cancelled */
    uint64_t walked;                 /* rows */
    bool is_cancelled;
    uint64_t live, merging, redirect, identities, fragments;
    uint64_t table_entries,
        table_entries_found; /* table entries: expected from headers, and found */
    uint64_t ledger_blocks, ledger_blocks_found; /* ledger blocks: expected, and found */
    struct records_rows of_books;                /* expected */
    uint64_t book_rows_found;
    bool has_sums; /* they are wanted, and no row is damaged */
    struct link_sums sums;
    uint64_t n_twice; /* people who have earned on top of a balance, and the first of them */
    char twice[TWICE_NAMED_MAX * sizeof " 0123456789abcdef"];
};

static void found(struct checking *c, one_id p, const char *fmt, ...)
    __attribute__((format(printf, 3, 4)));

static void found(struct checking *c, one_id p, const char *fmt, ...)
{
    char text[200], id[17];
    va_list args;
    if (!c->rows) /* lazily: findings are rare, and a message may hold several CHECKs */
        c->rows = arena_zalloc(c->arena, (FINDINGS_MAX + 1) * sizeof *c->rows);
    if (!c->rows || c->n == FINDINGS_MAX) {
        c->more++;
        return;
    }
    one_id_format(p, id);
    int head = p ? snprintf(text, sizeof text, "profile %s: ", id) : 0;
    va_start(args, fmt);
    int n = vsnprintf(text + head, sizeof text - (size_t)head, fmt, args);
    va_end(args);
    size_t len = (size_t)head + (size_t)(n > 0 ? n : 0);
    if (len >= sizeof text)
        len = sizeof text - 1;
    c->rows[c->n].value = arena_copy(c->arena, bytes_of(text, len));
    c->rows[c->n++].members = 1;
}

/* Called for each row. False: the walk is cancelled. */
static bool go_on(struct checking *c)
{
    c->walked++;
    c->is_cancelled = c->is_cancelled || (c->walk && !c->walk->go_on(c->walk->ctx, c->walked));
    return !c->is_cancelled;
}

static void sum_link(struct checking *c, struct identity id, struct entry e, bool is_entry)
{
    if (!c->has_sums || id.ns == NAMESPACE_FORMER)
        return;
    struct barrier_key key = barrier_key_of(id);
    link_sums_add(&c->sums, &(struct summed_link){key.digest, key.check, slot_of_identity(id),
                                                  e.profile, e.version, is_entry});
}

/* --- one profile --- */

static bool has_row(struct machine *m, enum kind kind, uint64_t number)
{
    struct bytes value;
    return store_get(m->o.store, key_of_number(m, kind, number), &value);
}

static bool is_left_over(const struct machine *m, slot_id slot)
{
    return m->split.forked && !m->split.has_foreign && !machine_owns(m, slot);
}

static void check_entry(struct checking *c, const struct profile *p, const struct record_id *id)
{
    struct entry e;
    if (id->id.ns == NAMESPACE_FORMER || !machine_owns(c->m, slot_of_identity(id->id)))
        return;
    if (!entry_get(c->m, id->id, &e)) {
        if (p->rec.state == PROFILE_LIVE) /* else its winner may have freed it */
            found(c, p->id, "an identity has no index entry");
        return;
    }
    if (p->rec.state == PROFILE_LIVE && e.version > id->version)
        found(c, p->id, "an identity's index entry is newer than its holder");
    else if (e.version == id->version && e.profile != p->id)
        found(c, p->id, "an identity's index entry points elsewhere at the same version");
}

/* The number of entries in its message id table, according to the header. */
static uint64_t table_entries_of(struct checking *c, const struct profile *p)
{
    struct view_row v = {0};
    struct bytes row;
    struct fragment f;
    if (record_has_view(&p->rec) && store_get(c->m->o.store, view_key(c->m, p->id), &row))
        (void)view_row_take(row, &v);
    else if (!record_has_view(&p->rec) && fragment_find_stored(c->m, p->rec.ids[0].handle, &f))
        v.memory = f.memory;
    return v.memory.table.n;
}

/* Facts must be validated before they are joined. */
static bool facts_are_valid(struct checking *c, const struct profile *p)
{
    struct view_row v = {0};
    struct bytes row;
    for (size_t i = 0; i < p->rec.n_ids; i++) {
        struct fragment f;
        if (!has_row(c->m, KIND_FRAGMENT, p->rec.ids[i].handle)) {
            found(c, p->id, "a fragment is missing");
            return false;
        }
        if (!fragment_find_stored(c->m, p->rec.ids[i].handle, &f) || !facts_check(f.facts) ||
            !layers_check(f.layers) || !notes_check(c->m, notes_export(c->m, &f))) {
            found(c, p->id, "a fragment is damaged");
            return false;
        }
        c->table_entries += f.notes.n;
        c->ledger_blocks += ledger_rows(&f);
    }
    const char *of_book = p->rec.book ? records_finding(c->m, &p->rec, &c->of_books) : NULL;
    if (of_book) {
        found(c, p->id, "%s", of_book);
        return false;
    }
    if (record_has_view(&p->rec) && (!store_get(c->m->o.store, view_key(c->m, p->id), &row) ||
                                     !view_row_take(row, &v) || !facts_check(v.facts))) {
        found(c, p->id, "its view is missing or damaged");
        return false;
    }
    const char *of_inbox = inbox_finding(c->m, p, v.inbox);
    if (of_inbox)
        found(c, p->id, "%s", of_inbox);
    return !of_inbox;
}

struct listing {
    const struct record *rec;
    bool lacks_import;
};

static void seek_import(void *ctx, uint32_t import)
{
    struct listing *l = ctx;
    l->lacks_import = l->lacks_import || !marks_has_import(l->rec, import);
}

/* An undo would miss such a person. */
static void check_imports(struct checking *c, const struct profile *p)
{
    struct listing l = {&p->rec, false};
    bool lacks_queue = false;
    if (profile_is_foreign(c->m, p->id))
        return;
    layers_each_import(c->m, &p->rec, seek_import, &l);
    for (size_t at = 0; at < p->rec.imports.len; at += RECORD_IMPORT_SIZE)
        lacks_queue |= !import_queue_exists(c->m, bytes_load_u32(p->rec.imports.data + at));
    if (l.lacks_import)
        found(c, p->id, "has data of an import that its record does not list");
    if (lacks_queue)
        found(c, p->id, "lists an import that has no queue");
}

static void note_earned_twice(struct checking *c, const struct profile *p)
{
    if (!c->walk || machine_rules(c->m) < RULES_ONE_MODEL || p->rec.state != PROFILE_LIVE ||
        profile_is_foreign(c->m, p->id) || !inside_is_missed(c->m, p) ||
        c->n_twice++ >= TWICE_NAMED_MAX)
        return;
    char *end = c->twice + strlen(c->twice);
    *end = ' ';
    one_id_format(p->id, end + 1);
}

static void check_view(struct checking *c, struct profile *p)
{
    struct book book;
    if (!facts_are_valid(c, p))
        return;
    check_imports(c, p);
    profile_load_view(c->m, p);
    struct bytes view = pending_pruned(c->m, p->view);
    struct bytes fold = pending_pruned(c->m, profile_fold(c->m, &p->rec));
    if (p->rec.book) { /* a sum that has become 0 may be kept or not */
        view = facts_without_zeros(c->m, view);
        fold = facts_without_zeros(c->m, fold);
    }
    if (!bytes_equal(view, fold))
        found(c, p->id, "its view is not the join of its fragments");
    else if (p->had_no_cover && p->rec.book && book_find(c->m, p->rec.book, &book) &&
             book.cover.len > 0)
        found(c, p->id, "its view does not know of its book's cover");
    note_earned_twice(c, p);
}

static void check_content(struct checking *c, struct profile *p)
{
    check_view(c, p);
    c->table_entries += table_entries_of(c, p);
    c->identities += p->rec.n_ids;
    for (size_t i = 0; i < p->rec.n_ids && !profile_is_foreign(c->m, p->id); i++) {
        check_entry(c, p, &p->rec.ids[i]);
        sum_link(c, p->rec.ids[i].id, (struct entry){p->id, p->rec.ids[i].version}, false);
    }
    if (limits_has_both_sides(c->m, &p->rec))
        found(c, p->id, "holds both sides of an unlink");
    if (!part_is_connected(c->m, &p->rec))
        found(c, p->id, "its edges do not connect its identities");
}

static void check_profile(struct checking *c, struct bytes key, struct bytes value)
{
    struct profile p;
    (void)value;
    arena_reset(&c->m->scratch);
    if (!profile_load_any(c->m, row_key_number(key), &p)) {
        found(c, p.id, "its record is damaged");
        return;
    }
    c->table_entries += p.rec.more.n;
    overflow_fetch_all(c->m, &p.rec);
    if (p.rec.state == PROFILE_LIVE || p.rec.state == PROFILE_MERGING)
        check_content(c, &p);
    c->live += p.rec.state == PROFILE_LIVE && !p.rec.is_walk_in;
    bool merging = p.rec.state == PROFILE_MERGING || p.rec.state == PROFILE_ERASING;
    bool redirect = p.rec.state == PROFILE_REDIRECT;
    bool is_in_flight = merging && !profile_is_foreign(c->m, p.id);
    if (is_left_over(c->m, slot_of_one_id(p.id)))
        found(c, p.id, "belongs to another shard, but was not pruned");
    c->merging += is_in_flight;
    c->redirect += redirect;
    if (has_row(c->m, KIND_FLIGHT, p.id) != merging ||
        flight_has(&c->m->flight, p.id) != is_in_flight)
        found(c, p.id, "its state disagrees with the list of merges in flight");
    if (has_row(c->m, KIND_TOMBSTONE, p.id) != redirect)
        found(c, p.id, "its state disagrees with the list of tombstones");
    else if (redirect && !tombstone_is_linked(c->m, p.id))
        found(c, p.id, "its tombstone is out of place in its queue");
}

/* --- the rest --- */

static void check_index(struct checking *c, struct bytes key, struct bytes value)
{
    struct entry e;
    if (!entry_decode(value, &e)) {
        found(c, 0, "an index entry is damaged");
        c->has_sums = false;
        return;
    }
    struct identity id = inspect_identity_of(key);
    if (entry_is_foreign(c->m, id))
        return;
    if (is_left_over(c->m, slot_of_identity(id)))
        found(c, e.profile, "an index entry belongs to another shard, but was not pruned");
    sum_link(c, id, e, true);
    if (machine_owns(c->m, slot_of_one_id(e.profile)) && !has_row(c->m, KIND_PROFILE, e.profile))
        found(c, e.profile, "is missing, but an index entry points to it");
}

static void count_fragment(struct checking *c, struct bytes key, struct bytes value)
{
    (void)key, (void)value;
    c->fragments++;
}

static void count_book_row(struct checking *c, struct bytes key, struct bytes value)
{
    (void)key, (void)value;
    c->book_rows_found++;
}

static void check_ledger(struct checking *c, struct bytes key, struct bytes value)
{
    (void)key;
    c->ledger_blocks_found++;
    if (!ledger_check(value))
        found(c, 0, "a block of a ledger is damaged");
}

static void count_entries(struct checking *c, struct bytes key, struct bytes value)
{
    struct table_iter it = {c->m, reader_of(value)};
    struct table_entry e;
    (void)key;
    while (table_next(&it, &e))
        c->table_entries_found++;
}

static void count_barred_messages(struct checking *c, struct bytes key, struct bytes value)
{
    struct reader r = reader_of(value);
    struct memory memory;
    (void)key;
    if (memory_take(&r, &memory))
        c->table_entries += memory.table.n;
    else
        found(c, 0, "the message ids of a barrier are damaged");
}

static void check_row_hold(struct checking *c, struct bytes key, struct bytes value)
{
    arena_reset(&c->m->scratch);
    const char *problem = row_holds_finding(c->m, key, value, &c->held_buyers);
    if (problem)
        found(c, 0, "%s", problem);
    else if (is_left_over(c->m, row_holds_slot_of(key)))
        found(c, 0, "a row hold belongs to another shard, but was not pruned");
}

static void count_held_buyer(struct checking *c, struct bytes key, struct bytes value)
{
    (void)key, (void)value;
    c->held_buyers_found++;
}

static void check_sent_row(struct checking *c, struct bytes key, struct bytes value)
{
    arena_reset(&c->m->scratch);
    const char *problem = sent_rows_finding(c->m, key, value, &c->sent_indexed);
    if (problem)
        found(c, 0, "%s", problem);
    else if (is_left_over(c->m, sent_rows_slot_of(key)))
        found(c, 0, "a sent row belongs to another shard, but was not pruned");
}

static void count_sent_index(struct checking *c, struct bytes key, struct bytes value)
{
    (void)key, (void)value;
    c->sent_indexed_found++;
}

static void check_count(struct checking *c, const char *what, uint64_t counted, uint64_t is)
{
    if (counted != is)
        found(c, 0, "%s: counted %llu, there are %llu", what, (unsigned long long)counted,
              (unsigned long long)is);
}

/* Reports a row with a wrong checksum. The key may be damaged too, and may be personal data. */
static void on_damaged(void *ctx, struct bytes key)
{
    struct checking *c = ctx;
    enum kind kind = kind_of_key(key);
    uint8_t letter = key.data[kind_is_part(kind) ? KIND_PART_AT : 0];
    (void)go_on(c);
    c->has_sums = false;
    if (key.data[0] == KIND_PROFILE && key.len >= KIND_PART_AT)
        found(c, row_key_number(key), "the checksum of its %s is wrong",
              kind == KIND_VIEW ? "view" : "record");
    else
        found(c, 0, "the checksum of a row of kind %c is wrong",
              letter > ' ' && letter <= '~' ? letter : '?');
}

#define CHECKER_check(policy) NULL
#define CHECKER_check_by(handler) handler
#define CHECKER(name, letter, key, content, owner, rules, merge, unlink, undo, erase, split,       \
                restore, check)                                                                    \
    CHECKER_##check,
static void (*const CHECKERS[KIND_COUNT])(struct checking *, struct bytes key,
                                          struct bytes value) = {KIND_LIST(CHECKER)};

static bool check_row(void *ctx, struct bytes key, struct bytes value)
{
    size_t place = kind_place(kind_of_key(key));
    if (!go_on(ctx))
        return false;
    if (place < KIND_COUNT && CHECKERS[place])
        CHECKERS[place](ctx, key, value);
    return true;
}

/* One scan covers a kind and its parts. Kinds without a handler are read only to verify their
 * checksums, and only on a store view. */
static void walk_rows(struct checking *c)
{
    bool is_scanned[UINT8_MAX + 1] = {false};
    for (size_t i = 0; i < KIND_COUNT && !c->is_cancelled; i++) {
        if (is_scanned[KINDS[i].letter] || (!c->walk && !CHECKERS[i]))
            continue;
        is_scanned[KINDS[i].letter] = true;
        store_scan(c->m->o.store, kind_key(KINDS[i].kind), check_row, c);
    }
}

static void check_totals(struct checking *c)
{
    const struct machine *m = c->m;
    check_count(c, "profiles", m->counters.profiles, c->live);
    check_count(c, "identities", m->counters.identities, c->identities);
    check_count(c, "merges in flight", m->flight.n, c->merging);
    check_count(c, "tombstones", m->counters.tombstones, c->redirect);
    if (!tombstones_have_ends(c->m))
        found(c, 0, "a queue of tombstones ends at a missing one");
    const char *of_map = map_row_finding(c->m);
    if (of_map)
        found(c, 0, "%s", of_map);
    check_count(c, "fragments", c->fragments, c->identities);
    check_count(c, "entries of tables", c->table_entries + c->of_books.table_entries,
                c->table_entries_found);
    check_count(c, "rows of books", c->of_books.books, c->book_rows_found);
    check_count(c, "buyers of row holds", c->held_buyers, c->held_buyers_found);
    check_count(c, "indexes of sent rows", c->sent_indexed, c->sent_indexed_found);
    check_count(c, "blocks of ledgers", c->ledger_blocks, c->ledger_blocks_found);
}

/* Reports the sticky errors of a store view, which no other code reads. */
static void report_errors(struct checking *c)
{
    struct error err;
    if (machine_error(c->m, &err) != ERR_OK)
        found(c, 0, "%s", err.msg);
    if (store_error(c->m->o.store, &err) != ERR_OK)
        found(c, 0, "some rows cannot be read: %s", err.msg);
}

static void give_sums(struct checking *c, struct reply *out)
{
    struct bytes sums = buf_bytes(&c->sums.encoded);
    if (c->has_sums && !c->is_cancelled && machine_error(c->m, NULL) == ERR_OK &&
        store_error(c->m->o.store, NULL) == ERR_OK) {
        out->content = arena_copy(c->arena, sums);
        out->version = out->content.len == sums.len;
    }
    link_sums_free(&c->sums);
}

bool machine_check(struct machine *m, const struct machine_walk *walk, struct arena *arena,
                   struct reply *out)
{
    struct checking c = {.m = m, .arena = arena, .walk = walk};
    c.has_sums = walk != NULL;
    *out = (struct reply){.status = REPLY_OK};
    store_view_on_damage(m->o.store, on_damaged, &c);
    walk_rows(&c);
    store_view_on_damage(m->o.store, NULL, NULL);
    give_sums(&c, out);
    if (c.is_cancelled)
        return false;
    if (c.n_twice > 0)
        found(&c, 0, EARNED_TWICE_NOTE "%llu%s", (unsigned long long)c.n_twice, c.twice);
    check_totals(&c);
    if (walk)
        report_errors(&c);
    if (c.more && !c.rows) {
        reply_fail(out, ERR_NOMEM, "no memory for the reply");
        return true;
    }
    if (c.more) {
        c.n = FINDINGS_MAX - 1;
        found(&c, 0, "and more findings, not listed");
    }
    out->counts = c.rows;
    out->n_counts = c.n;
    out->in_flight = m->flight.n;
    return true;
}
