#include "moves.h"

#include "asks.h"

#include <base/alloc.h>
#include <base/arena_must.h>
#include <base/hash.h>
#include <cluster/rules.h>

#include <assert.h>
#include <inttypes.h>
#include <stdlib.h>

enum {
    GATHER_MS = 2000, /* fills a batch, and lets a feed's own void arrive */
    DEADLINE_MS = 30000,
    PASS_REST_MS = 6 * 3600 * 1000,
    QUEUE_BYTES_MAX = 64 << 20,
    RIVALS_MAX = 2048, /* of one batch */
    ATTEMPTS_MAX = 30
};

struct sought {
    struct move_order order;
    one_id *people; /* its own person first */
    struct holding *holdings;
    size_t n;
    enum move_outcome outcome;
};

struct batch {
    struct moves *ms;
    struct task *task;
    struct asks asks;
    struct arena arena;
    enum { LISTING, FINDING, READING, READING_WHOLE, SENDING } phase;
    struct sought all[MOVES_BATCH_MAX];
    size_t n, at; /* those before `at` are done */
    size_t n_rivals;
    struct reader messages; /* of the move of all[at] */
    struct move_verdict verdict;
    uint32_t import; /* of those messages */
};

static struct turn *turn_of(const struct moves *ms)
{
    return ms->sagas->turn;
}

static shard_id shard_of(const struct batch *b, one_id person)
{
    return b->ms->sagas->map_cache->map.shard_of_slot[slot_of_one_id(person)];
}

/* --- the queue --- */

static bool has_rules(const struct moves *ms)
{
    const struct catalogue *c = ms->sagas->schemas->catalogue;
    return c && c->rules >= RULES_ONE_MODEL;
}

static bool is_searched(const struct moves *ms, name_id event)
{
    const struct schema *schema = schemas_current(ms->sagas->schemas);
    const struct schema_event *e = schema ? schema_event_by_id(schema, event) : NULL;
    return e && e->is_searched;
}

/* False: it is dropped, and left to the next pass. */
static bool enqueue(struct moves *ms, const struct move_order *o)
{
    if (ms->queue.len >= QUEUE_BYTES_MAX || o->attempts > ATTEMPTS_MAX)
        return false;
    if (ms->queue.len == 0 && !ms->is_passing)
        ms->due_ms = turn_of(ms)->now + GATHER_MS;
    move_order_put(&ms->queue, o);
    return true;
}

/* Returns the flags of its version. */
static uint8_t read_head(struct bytes record, struct move_order *o)
{
    struct reader r = reader_of(record);
    o->event = reader_u32(&r);
    o->key = reader_bytes(&r);
    (void)reader_u64(&r);
    return reader_u8(&r);
}

bool moves_is_refund(struct bytes record)
{
    return (read_head(record, &(struct move_order){0}) & VERSION_IS_REFUND) != 0;
}

void moves_note(struct moves *ms, struct bytes record, struct move_order o)
{
    const uint8_t flags = read_head(record, &o);
    o.flags |= flags & VERSION_IS_REFUND ? ORDER_HAS_REFUND : 0;
    if (o.key.len > 0 && !(flags & VERSION_IS_VOID) && has_rules(ms) && is_searched(ms, o.event))
        (void)enqueue(ms, &o);
}

static void try_again(struct batch *b, struct sought *s)
{
    s->order.attempts++;
    s->outcome = enqueue(b->ms, &s->order) ? OUTCOME_WAITS : OUTCOME_UNCHECKED;
}

/* --- the end of a batch --- */

static void end(struct batch *b)
{
    struct moves *ms = b->ms;
    struct task *t = b->task;
    uint8_t outcomes[MOVES_BATCH_MAX];
    const msec_t now = turn_of(ms)->now;
    bool waits = false;
    for (size_t i = 0; i < b->n; i++) {
        outcomes[i] = (uint8_t)b->all[i].outcome;
        waits |= b->all[i].outcome == OUTCOME_WAITS;
    }
    if (t->client) {
        tasks_end(ms->sagas->tasks, t, &(struct response){.rows = bytes_of(outcomes, b->n)});
        return;
    }
    const bool has_backlog = b->n == MOVES_BATCH_MAX || ms->is_passing;
    ms->due_ms = now + (has_backlog && !waits ? min_i64(now - t->began_us / 1000 + 1, GATHER_MS)
                                              : GATHER_MS);
    tasks_release(ms->sagas->tasks, t);
}

/* A shard is away or behind. That costs no attempt, because it concerns all orders. */
static void postpone(struct batch *b)
{
    for (struct sought *s = b->all + b->at; s < b->all + b->n; s++) {
        if (s->outcome == OUTCOME_STAYS)
            s->outcome = enqueue(b->ms, &s->order) ? OUTCOME_WAITS : OUTCOME_UNCHECKED;
    }
    b->ms->is_passing = b->ms->is_passing && b->phase != LISTING;
    end(b);
}

/* --- commands --- */

static struct bytes keep(struct batch *b, struct buf *content)
{
    const struct bytes kept = arena_must_copy(&b->arena, buf_bytes(content));
    buf_free(content);
    return kept;
}

static void ask_holders(struct batch *b)
{
    struct buf content = {0};
    for (size_t i = 0; i < b->n; i++)
        move_order_put(&content, &b->all[i].order);
    const struct command c = {.type = COMMAND_ORDER_HOLDERS,
                              .version = schemas_number(b->ms->sagas->schemas),
                              .content = keep(b, &content)};
    b->phase = FINDING;
    for (shard_id shard = 0; shard < b->asks.n_shards; shard++)
        asks_add(&b->asks, shard, c, 0);
}

static void add_person(struct batch *b, struct sought *s, one_id person)
{
    if (s->n % 8 == 0) {
        one_id *more = arena_must(&b->arena, (s->n + 8) * sizeof *more);
        if (s->n > 0)
            memcpy(more, s->people, s->n * sizeof *more);
        s->people = more;
    }
    s->people[s->n++] = person;
}

static bool take_holders(struct batch *b, struct reader r)
{
    while (r.ok && reader_left(&r) > 0) {
        const uint64_t at = reader_varint(&r);
        const one_id person = reader_u64(&r);
        if (at >= b->n)
            return false;
        struct sought *s = &b->all[at];
        if (person == 0 || b->n_rivals++ >= RIVALS_MAX) {
            s->outcome = OUTCOME_UNCHECKED;
            continue;
        }
        if (s->n == 0)
            add_person(b, s, s->order.person);
        add_person(b, s, person);
    }
    return r.ok;
}

/* A whole reading is for one order. */
static struct sought *end_of_reading(struct batch *b)
{
    return b->phase == READING_WHOLE ? b->all + b->at + 1 : b->all + b->n;
}

static void ask_holdings(struct batch *b)
{
    for (shard_id shard = 0; shard < b->asks.n_shards; shard++) {
        struct buf content = {0};
        buf_put_u8(&content, b->phase == READING_WHOLE);
        for (struct sought *s = b->all + b->at; s < end_of_reading(b); s++) {
            struct move_order o = s->order;
            for (size_t i = 0; i < s->n && s->outcome == OUTCOME_STAYS; i++) {
                o.person = s->people[i];
                if (shard_of(b, o.person) == shard)
                    move_order_put(&content, &o);
            }
        }
        const struct command c = {.type = COMMAND_ORDER_READ, .content = keep(b, &content)};
        if (c.content.len > 1)
            asks_add(&b->asks, shard, c, 0);
    }
}

static bool take_holdings(struct batch *b, shard_id shard, struct bytes content)
{
    struct reader r = reader_of(arena_must_copy(&b->arena, content));
    for (struct sought *s = b->all + b->at; s < end_of_reading(b); s++) {
        for (size_t i = 0; i < s->n && s->outcome == OUTCOME_STAYS; i++) {
            if (!s->holdings)
                s->holdings = arena_must(&b->arena, s->n * sizeof *s->holdings);
            if (shard_of(b, s->people[i]) == shard && !holding_take(&r, &s->holdings[i]))
                return false;
        }
    }
    return true;
}

/* --- moves --- */

/* @log order_twice: Two buyers have an order of one number and day, and it counts for both. Action:
 * Void the wrong one, or [send it again](docs/reference/orders.md#one-order-for-two-members). */
static void tell_clash(struct batch *b, const struct sought *s)
{
    listing_note(
        b->ms->sagas->listing, s->holdings->source,
        bytes_of_str(DOUBT_LISTED "order_twice: " CODED(
            order_twice, "another buyer has an order of this number and day: void a wrong one, or "
                         "send the right one with its own time and corrects: true")),
        1);
    log_event(turn_of(b->ms)->o.log, LOG_LEVEL_INFO, "order_twice", "one_id=%016" PRIx64,
              s->order.person);
}

/* False: nothing moves now. */
static bool judge(struct batch *b, struct sought *s)
{
    if (s->n == 0 || s->outcome != OUTCOME_STAYS)
        return false;
    for (size_t i = 0; i < s->n; i++) {
        if (s->holdings[i].flags & HOLDING_IS_AWAY) {
            s->order.person = s->holdings->person;
            try_again(b, s);
            return false;
        }
    }
    b->verdict = move_judge(&s->order, s->holdings, s->n);
    if (b->verdict.is_clash && b->phase != READING_WHOLE)
        tell_clash(b, s);
    return b->verdict.from != NULL;
}

/* Reads the two people of the next move. False: there is none left. */
static bool ask_next_pair(struct batch *b)
{
    while (b->at < b->n && !judge(b, &b->all[b->at]))
        b->at++;
    if (b->at == b->n)
        return false;
    struct sought *s = &b->all[b->at];
    s->people[1] = (b->verdict.from == s->holdings ? b->verdict.to : b->verdict.from)->person;
    s->n = 2;
    b->phase = READING_WHOLE;
    ask_holdings(b);
    return true;
}

/* The undo of the import that has caused a move takes it back. */
static void begin_move(struct batch *b, const struct sought *s)
{
    const struct bytes imports = b->verdict.to->imports;
    struct buf messages = {0};
    move_put_messages(&messages, &s->order, b->verdict);
    b->messages = reader_of(keep(b, &messages));
    b->import = s->order.import || imports.len == 0 || (s->order.flags & ORDER_HAS_REFUND)
                    ? s->order.import
                    : bytes_load_u32(imports.data + imports.len - sizeof(uint32_t));
    b->phase = SENDING;
}

/* False: the move has no message left. A receipt brings the message ids of its former holder
 * along, so the scope names the person. */
static bool send_next(struct batch *b)
{
    const struct move_order *o = &b->all[b->at].order;
    struct record_message r;
    while (reader_left(&b->messages) > 0) {
        const one_id person = reader_u64(&b->messages);
        const struct bytes record = reader_bytes(&b->messages);
        if (!record_message_decode(record, &r))
            continue;
        asks_add(&b->asks, shard_of(b, person),
                 (struct command){.type = COMMAND_UPDATE,
                                  .profile = person,
                                  .version = schemas_number(b->ms->sagas->schemas),
                                  .message_id = r.key,
                                  .scope = hash_u64(r.version.digest + r.event + person),
                                  .ts = r.version.ts,
                                  .day = r.version.day,
                                  .source = r.version.source,
                                  .record = record,
                                  .import = b->import,
                                  .is_backfill = (o->flags & ORDER_IS_BACKFILL) != 0},
                 0);
        return true;
    }
    return false;
}

/* @log order_moved: An order, or its refunds and receipt, went to its corrected buyer. */
static void end_move(struct batch *b, struct sought *s)
{
    const struct holding *from = b->verdict.from, *to = b->verdict.to;
    struct buf *out = &b->ms->unlinked;
    if (from->flags & HOLDING_STANDS)
        s->outcome = OUTCOME_MOVED;
    log_event(turn_of(b->ms)->o.log, LOG_LEVEL_INFO, "order_moved",
              "from=%016" PRIx64 " to=%016" PRIx64, from->person, to->person);
    if (from->receipt.value.len == 0) /* else the void has made its shard free it */
        return;
    buf_put_u32(out, b->import);
    holding_put(out, &(struct holding){.person = to->person,
                                       .source = to->source,
                                       .witness = to->witness,
                                       .receipt = from->receipt});
}

/* The person may have merged. A refused refund must not keep the order from moving. */
static void take_update(struct batch *b, const struct reply *r)
{
    struct sought *s = &b->all[b->at];
    const bool is_last = reader_left(&b->messages) == 0;
    if (r->status == REPLY_OK || r->status == REPLY_DUP) {
        if (is_last)
            end_move(b, s);
    } else if (r->status != REPLY_REFUSED) {
        b->messages = reader_of(bytes_of(NULL, 0));
        try_again(b, s);
    }
}

/* --- steps --- */

/* False: the batch is done. */
static bool ask_more(struct batch *b)
{
    if (b->phase == LISTING)
        return false;
    if (b->phase == FINDING) {
        b->phase = READING;
        ask_holdings(b);
        return b->asks.n_open > 0;
    }
    if (b->phase == READING_WHOLE && judge(b, &b->all[b->at]))
        begin_move(b, &b->all[b->at]);
    if (b->phase == SENDING && send_next(b))
        return true;
    b->at += b->phase != READING;
    b->phase = READING;
    return ask_next_pair(b);
}

static void go_on(void *owner, struct task *t)
{
    struct moves *ms = owner;
    struct batch *b = t->state;
    const msec_t end_ms = t->deadline_ms - GATHER_MARGIN_MS;
    if (b->asks.n_open == 0 && !ask_more(b))
        end(b);
    else if (turn_of(ms)->now >= end_ms)
        postpone(b);
    else
        tasks_wake_at(ms->sagas->tasks, t, min_i64(asks_flush(&b->asks), end_ms));
}

static bool take_page(struct moves *ms, struct reader r)
{
    struct move_order o;
    ms->after = reader_u64(&r);
    while (move_order_next(&r, &o))
        (void)enqueue(ms, &o);
    ms->shard = (shard_id)(ms->shard + (ms->after == 0));
    ms->is_passing = ms->shard < ms->sagas->map_cache->map.n_shards;
    return r.ok;
}

static void on_reply(void *owner, struct task *t, shard_id shard, uint32_t call,
                     const struct reply *r)
{
    struct batch *b = t->state;
    bool ok = true;
    if (!asks_take(&b->asks, shard, call, r))
        ;
    else if (b->phase == SENDING)
        take_update(b, r);
    else if (r->status != REPLY_OK)
        ok = false;
    else if (b->phase == LISTING)
        ok = take_page(owner, reader_of(r->content));
    else if (b->phase == FINDING)
        ok = take_holders(b, reader_of(r->rows));
    else
        ok = take_holdings(b, shard, r->content);
    if (ok)
        go_on(owner, t);
    else
        postpone(b);
}

static void on_layout(void *owner, struct task *t)
{
    (void)owner;
    postpone(t->state);
}

static void on_free(void *state)
{
    struct batch *b = state;
    if (!b)
        return;
    asks_close(&b->asks);
    arena_close(&b->arena);
    free(b);
}

/* Takes as many orders as fit. */
static struct batch *open_batch(struct moves *ms, struct task *t, struct reader *orders)
{
    struct batch *b = t->state = zalloc_or_abort(sizeof *b);
    b->ms = ms;
    b->task = t;
    b->asks = (struct asks){.turn = turn_of(ms), .shards = ms->sagas->shards, .task = t};
    asks_reset(&b->asks, ms->sagas->map_cache->map.n_shards);
    for (; b->n < MOVES_BATCH_MAX && move_order_next(orders, &b->all[b->n].order); b->n++)
        b->all[b->n].order.key = arena_must_copy(&b->arena, b->all[b->n].order.key);
    return b;
}

static void on_start(void *owner, struct task *t, const struct request *q)
{
    struct moves *ms = owner;
    struct reader r = reader_of(q->change);
    const bool may_wait = reader_u8(&r);
    struct batch *b = open_batch(ms, t, &r);
    b->phase = FINDING;
    if (!r.ok || reader_left(&r) > 0) {
        tasks_fail(ms->sagas->tasks, t, ERR_INVALID, "expected at most 256 orders; see moves.h");
    } else if (!has_rules(ms)) {
        for (struct sought *s = b->all; s < b->all + b->n; s++)
            s->outcome = is_searched(ms, s->order.event) ? OUTCOME_UNCHECKED : OUTCOME_STAYS;
        end(b);
    } else if (may_wait || b->n == 0) {
        postpone(b);
    } else {
        ask_holders(b);
        go_on(ms, t);
    }
}

const struct task_kind MOVES_KIND = {.start = on_start,
                                     .reply = on_reply,
                                     .tick = go_on,
                                     .free = on_free,
                                     .follow_layout = on_layout};

/* --- the router's own work --- */

void moves_check(struct moves *ms)
{
    if (ms->is_passing || ms->rested_ms > turn_of(ms)->now || !has_rules(ms))
        return;
    ms->is_passing = true;
    ms->shard = 0;
    ms->after = 0;
    ms->due_ms = turn_of(ms)->now + GATHER_MS;
    ms->rested_ms = turn_of(ms)->now + PASS_REST_MS;
}

static void link_receipts(struct moves *ms)
{
    struct reader r = reader_of(buf_bytes(&ms->unlinked));
    size_t left = ms->unlinked.len;
    (void)relinks_tick(&ms->receipts);
    for (struct holding h; left > 0; left = reader_left(&r)) {
        const uint32_t import = reader_u32(&r);
        const bool is_valid = holding_take(&r, &h);
        assert(is_valid); /* end_move has written it */
        const struct refused_row row = {.profile = h.person,
                                        .id = h.receipt,
                                        .with = h.witness,
                                        .reason = REFUSAL_FREED,
                                        .ts = turn_cluster_ms(turn_of(ms)),
                                        .source = h.source,
                                        .import = import};
        if (!relinks_add(&ms->receipts, &row))
            break;
    }
    if (left > 0)
        memmove(ms->unlinked.data, ms->unlinked.data + ms->unlinked.len - left, left);
    ms->unlinked.len = left;
    ms->receipts_ms = relinks_tick(&ms->receipts);
}

static msec_t batch_ms(const struct moves *ms)
{
    const bool is_idle = ms->queue.len == 0 && !ms->is_passing;
    return is_idle || !ms->sagas->map_cache->has_map || tasks_find(ms->sagas->tasks, ms->task)
               ? TIMERS_NEVER
               : ms->due_ms;
}

msec_t moves_wake_ms(const struct moves *ms)
{
    return min_i64(batch_ms(ms), ms->receipts_ms ? ms->receipts_ms : TIMERS_NEVER);
}

void moves_tick(struct moves *ms)
{
    if (ms->unlinked.len > 0 || ms->receipts_ms) {
        link_receipts(ms);
        ms->receipts_ms = relinks_are_done(&ms->receipts) ? 0 : ms->receipts_ms;
    }
    if (batch_ms(ms) > turn_of(ms)->now)
        return;
    struct task *t = tasks_take(ms->sagas->tasks, &MOVES_KIND, ms, DEADLINE_MS);
    ms->due_ms = turn_of(ms)->now + GATHER_MS;
    if (!t)
        return;
    ms->task = task_ref(t, 0);
    struct reader r = reader_of(buf_bytes(&ms->queue));
    (void)reader_take(&r, ms->taken);
    struct batch *b = open_batch(ms, t, &r);
    const size_t left = reader_left(&r);
    ms->taken = ms->queue.len - left;
    if (ms->taken > left) {
        memmove(ms->queue.data, ms->queue.data + ms->taken, left);
        ms->queue.len = left;
        ms->taken = 0;
    }
    if (b->n > 0)
        ask_holders(b);
    else
        asks_add(&b->asks, ms->shard,
                 (struct command){.type = COMMAND_ORDER_READ, .profile = ms->after}, 0);
    go_on(ms, t);
}

void moves_close(struct moves *ms)
{
    relinks_close(&ms->receipts);
    buf_free(&ms->queue);
    buf_free(&ms->unlinked);
}
