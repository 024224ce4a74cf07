/* Refused pairs: one row for each, by number ('X'), found by the hash of the pair ('x'). The rows
 * that name an identity are a chain from its newest ('y'), so that an erase or a look-up finds them
 * at once. An emptied row keeps its two links. */
#include "marks.h"

#include <base/hash.h>
#include <base/order.h>
#include <cluster/rules.h>

/* Beside a reason: only an undo reads the row. Such a pair has a row for each import. */
enum { FOR_UNDO = 0x80 };

struct chain_link {
    uint64_t digest; /* 0: none */
    uint64_t older;  /* row that names it; 0: none */
};

struct stored_pair {
    struct chain_link links[2];
    bool is_empty;
    struct refused_row row;
};

static bool is_for_undo(const struct refused_row *row)
{
    return ((unsigned)row->reason & FOR_UNDO) != 0;
}

static uint64_t pair_hash(const struct refused_row *row)
{
    uint64_t seed = hash_u64((uint64_t)row->id.ns << 32 | row->with.ns) + (uint64_t)row->reason;
    seed += is_for_undo(row) ? hash_u64(row->import) : 0;
    return hash64_seed(row->with.value, hash64_seed(row->id.value, seed));
}

/* --- rows that hold the number of a pair --- */

static uint64_t pointer_get(struct machine *m, enum kind kind, uint64_t hash)
{
    struct bytes value;
    if (!store_get(m->o.store, key_of_number(m, kind, hash), &value))
        return 0;
    struct reader r = reader_of(value);
    uint64_t number = reader_u64(&r);
    if (!r.ok || number == 0)
        machine_damaged(m, "refused pair");
    return number;
}

static void pointer_put(struct machine *m, enum kind kind, uint64_t hash, uint64_t number)
{
    uint8_t value[8];
    bytes_store_u64(value, number);
    store_put(m->o.store, key_of_number(m, kind, hash), bytes_of(value, sizeof value));
}

static void pointer_drop(struct machine *m, enum kind kind, uint64_t hash, uint64_t number)
{
    if (pointer_get(m, kind, hash) == number)
        store_del(m->o.store, key_of_number(m, kind, hash));
}

/* --- pairs --- */

static void put_row(struct buf *out, const struct refused_row *row)
{
    buf_put_zigzag(out, row->at);
    buf_put_u64(out, row->profile);
    buf_put_u8(out, (uint8_t)row->reason);
    buf_put_u32(out, row->id.ns);
    buf_put_bytes(out, row->id.value);
    buf_put_u32(out, row->with.ns);
    buf_put_bytes(out, row->with.value);
    buf_put_bytes(out, row->message_id);
    buf_put_bytes(out, row->source);
    buf_put_varint(out, row->times);
}

static void take_row(struct reader *r, struct refused_row *out)
{
    out->at = reader_zigzag(r);
    out->profile = reader_u64(r);
    out->reason = (enum refusal)reader_u8(r);
    out->id.ns = reader_u32(r);
    out->id.value = reader_bytes(r);
    out->with.ns = reader_u32(r);
    out->with.value = reader_bytes(r);
    out->message_id = reader_bytes(r);
    out->source = reader_bytes(r);
    out->times = reader_varint(r);
    out->ts = reader_left(r) > 0 ? reader_zigzag(r) : out->at;
    out->import = reader_left(r) > 0 ? (uint32_t)reader_varint(r) : 0;
}

static void put_pair(struct machine *m, const struct stored_pair *pair)
{
    buf_reset(&m->row);
    for (size_t i = 0; i < 2; i++) {
        buf_put_u64(&m->row, pair->links[i].digest);
        buf_put_varint(&m->row, pair->links[i].older);
    }
    if (!pair->is_empty)
        put_row(&m->row, &pair->row);
    if (!pair->is_empty && machine_rules(m) >= RULES_IMPORTS) {
        buf_put_zigzag(&m->row, pair->row.ts);
        buf_put_varint(&m->row, pair->row.import);
    }
    store_put(m->o.store, key_of_number(m, KIND_REFUSED, pair->row.number), buf_bytes(&m->row));
}

static bool get_pair(struct machine *m, uint64_t number, struct stored_pair *out)
{
    struct bytes value;
    if (number == 0 || number < m->refused_from ||
        !store_get(m->o.store, key_of_number(m, KIND_REFUSED, number), &value))
        return false;
    struct reader r = reader_of(value);
    *out = (struct stored_pair){.row.number = number};
    for (size_t i = 0; i < 2; i++) {
        out->links[i].digest = reader_u64(&r);
        out->links[i].older = reader_varint(&r);
        r.ok = r.ok && out->links[i].older < number;
    }
    out->is_empty = reader_left(&r) == 0;
    if (!out->is_empty)
        take_row(&r, &out->row);
    if (!r.ok)
        machine_damaged(m, "refused link");
    return r.ok;
}

/* Compares the pair, because hashes may collide. */
static bool find_pair(struct machine *m, const struct refused_row *row, struct stored_pair *out)
{
    return get_pair(m, pointer_get(m, KIND_REFUSED_BY_PAIR, pair_hash(row)), out) &&
           out->row.reason == row->reason && identity_equal(out->row.id, row->id) &&
           identity_equal(out->row.with, row->with);
}

static void drop_pair(struct machine *m, uint64_t number)
{
    struct stored_pair pair;
    if (!get_pair(m, number, &pair))
        return;
    pointer_drop(m, KIND_REFUSED_BY_PAIR, pair_hash(&pair.row), number);
    pointer_drop(m, KIND_REFUSED_BY_IDENTITY, pair.links[0].digest, number);
    pointer_drop(m, KIND_REFUSED_BY_IDENTITY, pair.links[1].digest, number);
    store_del(m->o.store, key_of_number(m, KIND_REFUSED, number));
}

static struct chain_link chain_add(struct machine *m, struct identity id, uint64_t number)
{
    struct chain_link link = {.digest = identity_digest(id)};
    link.older = pointer_get(m, KIND_REFUSED_BY_IDENTITY, link.digest);
    if (id.ns == 0 || link.older == number)
        return (struct chain_link){0};
    pointer_put(m, KIND_REFUSED_BY_IDENTITY, link.digest, number);
    return link;
}

static void begin_pair(struct machine *m, const struct refused_row *row, struct stored_pair *out)
{
    uint64_t number = m->next_refused++;
    *out = (struct stored_pair){.row.number = number};
    out->links[0] = chain_add(m, row->id, number);
    out->links[1] = chain_add(m, row->with, number);
    pointer_put(m, KIND_REFUSED_BY_PAIR, pair_hash(row), number);
    if (number > REFUSED_KEPT)
        drop_pair(m, number - REFUSED_KEPT);
}

/* Returns the refusal of another open import that it replaces; its reason is 0 if there is none. */
static struct refused_row count_pair(struct machine *m, const struct refused_row *event)
{
    struct stored_pair pair;
    struct refused_row row = *event, lost = {0};
    if (!find_pair(m, event, &pair))
        begin_pair(m, event, &pair);
    else if (!is_for_undo(&row) && import_fate(m, pair.row.import) == IMPORT_FIRM)
        row.import = 0;
    if (row.import != 0 && row.import != pair.row.import &&
        import_fate(m, pair.row.import) == IMPORT_OPEN) {
        lost = pair.row;
        refused_copy(&m->scratch, &lost);
    }
    if (import_fate(m, row.import) != IMPORT_FIRM && row.import != pair.row.import)
        import_queue_add(m, row.import, pair.row.number);
    /* An undated message, whose time is negated, leaves the date of a firm one. */
    if (row.ts < 0 && pair.row.ts > 0 && machine_rules(m) >= RULES_ACCOUNT &&
        import_fate(m, pair.row.import) == IMPORT_FIRM)
        row.ts = pair.row.ts;
    row.number = pair.row.number;
    row.times += pair.row.times;
    pair.row = row;
    put_pair(m, &pair);
    return lost;
}

void refused_adopt(struct machine *m, const struct refused_row *event)
{
    struct refused_row lost = count_pair(m, event);
    if (marks_decision_of(lost.reason) == DECISION_REFUSED_LINK)
        refused_note_for_undo(m, &lost);
}

void refused_note(struct machine *m, const struct refused_row *event)
{
    struct refused_row row = *event;
    size_t slots = sizeof m->counters.refused_by / sizeof m->counters.refused_by[0];
    m->counters.refused++;
    if ((size_t)row.reason < slots)
        m->counters.refused_by[row.reason]++;
    m->dirty = true;
    row.times = 1;
    if (row.reason != REFUSAL_ERASED) /* an erased value must not be stored again */
        refused_adopt(m, &row);
}

void refused_note_for_undo(struct machine *m, const struct refused_row *link)
{
    struct refused_row row = *link;
    row.reason = (enum refusal)((unsigned)row.reason | FOR_UNDO);
    (void)count_pair(m, &row);
    m->dirty = true;
}

bool refused_is_shown(const struct machine *m, const struct refused_row *row)
{
    return !is_for_undo(row) && import_fate(m, row->import) != IMPORT_UNDONE;
}

bool refused_get(struct machine *m, uint64_t number, struct refused_row *out)
{
    struct stored_pair pair;
    if (!get_pair(m, number, &pair) || pair.is_empty)
        return false;
    *out = pair.row;
    return true;
}

static void empty_pair(struct machine *m, struct stored_pair *pair)
{
    pointer_drop(m, KIND_REFUSED_BY_PAIR, pair_hash(&pair->row), pair->row.number);
    pair->is_empty = true;
    put_pair(m, pair);
}

void refused_forget(struct machine *m, uint64_t digest)
{
    struct stored_pair pair;
    uint64_t number = pointer_get(m, KIND_REFUSED_BY_IDENTITY, digest);
    if (number != 0)
        pointer_drop(m, KIND_REFUSED_BY_IDENTITY, digest, number);
    for (; get_pair(m, number, &pair); number = pair.links[pair.links[0].digest != digest].older)
        empty_pair(m, &pair);
}

void refused_forget_undone(struct machine *m, uint64_t number)
{
    struct stored_pair pair;
    if (number >= m->next_refused || !get_pair(m, number, &pair) || pair.is_empty ||
        import_fate(m, pair.row.import) != IMPORT_UNDONE)
        return;
    empty_pair(m, &pair);
}

uint64_t refused_forget_unneeded(struct machine *m, uint64_t number, uint32_t limit)
{
    const uint64_t first = refused_first(m, 0);
    struct stored_pair pair;
    for (uint32_t n = 0; number >= first && n < limit; n++, number--) {
        if (get_pair(m, number, &pair) && is_for_undo(&pair.row) &&
            pair.row.at < m->catalogue->relinks_from_ms)
            empty_pair(m, &pair);
    }
    return number >= first ? number : 0;
}

/* --- listing --- */

uint64_t refused_first(const struct machine *m, uint64_t cursor)
{
    uint64_t oldest = m->next_refused > REFUSED_KEPT ? m->next_refused - REFUSED_KEPT : 1;
    if (oldest < m->refused_from)
        oldest = m->refused_from;
    return cursor + 1 > oldest ? cursor + 1 : oldest;
}

void refused_copy(struct arena *arena, struct refused_row *row)
{
    row->id.value = arena_copy(arena, row->id.value);
    row->with.value = arena_copy(arena, row->with.value);
    row->message_id = arena_copy(arena, row->message_id);
    row->source = arena_copy(arena, row->source);
}

/* Emptied and hidden rows fill no page, and a million of them may lie in a row. */
enum { REFUSED_SKIPPED_MAX = 4096 };

static void list_row(const struct machine *m, struct refused_row row, struct arena *arena,
                     struct reply *out)
{
    if (!refused_is_shown(m, &row))
        return;
    row.ts = row.import = 0;
    refused_copy(arena, &row);
    out->refusals[out->n_refusals++] = row;
}

/* Follows the chains of the command's identities in step, so the newest `n` rows come, each once.
 */
static void list_named(struct machine *m, const struct command *c, size_t n, struct arena *arena,
                       struct reply *out)
{
    uint64_t next[EVENT_IDENTITIES_MAX];
    struct stored_pair pair;
    for (size_t i = 0; i < c->n_ids; i++)
        next[i] = pointer_get(m, KIND_REFUSED_BY_IDENTITY, identity_digest(c->ids[i]));
    for (size_t steps = 0; out->n_refusals < n && steps < n + REFUSED_SKIPPED_MAX; steps++) {
        uint64_t number = 0;
        for (size_t i = 0; i < c->n_ids; i++)
            number = max_u64(number, next[i]);
        if (!get_pair(m, number, &pair))
            return;
        for (size_t i = 0; i < c->n_ids; i++) {
            if (next[i] == number)
                next[i] = pair.links[pair.links[0].digest != identity_digest(c->ids[i])].older;
        }
        if (!pair.is_empty)
            list_row(m, pair.row, arena, out);
    }
}

void read_refused(struct machine *m, const struct command *c, struct arena *arena,
                  struct reply *out)
{
    uint64_t number = refused_first(m, c->cursor);
    uint64_t left = number < m->next_refused ? m->next_refused - number : 0;
    size_t n = (size_t)(left < c->limit ? left : c->limit);
    *out = (struct reply){.status = REPLY_OK};
    if (n == 0)
        return;
    out->refusals = arena_zalloc(arena, n * sizeof *out->refusals);
    if (!out->refusals) {
        reply_fail(out, ERR_NOMEM, "no memory for the reply");
        return;
    }
    if (c->n_ids > 0) {
        list_named(m, c, n, arena, out);
        return;
    }
    const uint64_t end = number + (left < n + REFUSED_SKIPPED_MAX ? left : n + REFUSED_SKIPPED_MAX);
    for (struct refused_row row; out->n_refusals < n && number < end; number++) {
        if (refused_get(m, number, &row))
            list_row(m, row, arena, out);
    }
    out->cursor = number < m->next_refused ? number - 1 : 0;
}

/* --- RELINKS: first the displaced identities, the newest first, since a limit would have kept
 * those; then the refused links, the oldest first. A cursor names the pass and the last row. --- */

#define SECOND_PASS (UINT64_C(1) << 62)

static bool is_displaced(const struct refused_row *row)
{
    return (unsigned)row->reason == (FOR_UNDO | REFUSAL_FREED) ||
           (is_for_undo(row) && row->with.ns == NAMESPACE_FORMER);
}

/* May an import that began at `since` have stood in its way? */
static bool is_relink(const struct machine *m, const struct refused_row *row, msec_t since)
{
    return (marks_decision_of(row->reason) == DECISION_REFUSED_LINK || is_for_undo(row)) &&
           row->at >= since && row->id.ns != 0 && row->with.ns != 0 &&
           import_fate(m, row->import) != IMPORT_UNDONE;
}

/* The cursor of the row behind that of `cursor`; 0: there is none. */
static uint64_t next_cursor(const struct machine *m, uint64_t cursor)
{
    uint64_t below = cursor != 0 && cursor < m->next_refused ? cursor : m->next_refused;
    if (cursor < SECOND_PASS && below > refused_first(m, 0))
        return below - 1;
    uint64_t number = refused_first(m, cursor < SECOND_PASS ? 0 : cursor - SECOND_PASS);
    return number < m->next_refused ? SECOND_PASS + number : 0;
}

void refused_read_relinks(struct machine *m, msec_t now_ms, const struct command *c,
                          struct arena *arena, struct reply *out)
{
    enum { RELINKS_MAX = 256 };
    (void)now_ms;
    *out = (struct reply){.status = REPLY_OK,
                          .cursor = c->cursor,
                          .refusals = arena_alloc(arena, RELINKS_MAX * sizeof *out->refusals)};
    if (!out->refusals) {
        reply_fail(out, ERR_NOMEM, "no memory for the reply");
        return;
    }
    for (uint32_t n = 0; n < c->limit && out->n_refusals < RELINKS_MAX; n++) {
        struct refused_row *row = &out->refusals[out->n_refusals];
        if ((out->cursor = next_cursor(m, out->cursor)) == 0)
            return;
        if (!refused_get(m, out->cursor % SECOND_PASS, row) || !is_relink(m, row, c->ts) ||
            is_displaced(row) != (out->cursor < SECOND_PASS))
            continue;
        row->reason = (enum refusal)((unsigned)row->reason & ~(unsigned)FOR_UNDO);
        row->import = import_unless_closed(m, row->import);
        refused_copy(arena, row);
        out->n_refusals++;
    }
    if (next_cursor(m, out->cursor) == 0)
        out->cursor = 0;
}
