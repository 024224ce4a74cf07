/* Reads a person's history and statement from the model, as a router would, and compares them with
 * what the sales come to (31). */
#include "sim.h"

#include <proto/history.h>

#include <inttypes.h>

static struct bytes get(struct world *w, const struct ghost *g, enum aspect aspect,
                        struct bytes query)
{
    struct command c = {
        .type = COMMAND_GET, .profile = g->id, .aspect = (uint8_t)aspect, .content = query};
    struct reply r;

    machine_read(w->shards[g->shard].machine, world_wall(w), &c, &w->scratch, &r);
    if (r.status != REPLY_HERE)
        world_fail(w, "a read of %" PRIx64 " is answered %s", g->id, reply_status_name(r.status));
    return arena_copy(&w->scratch, r.content);
}

static struct history_page next_page(struct world *w, const struct ghost *g, struct bytes cursor)
{
    name_id sale = name_id_of(NAME_EVENT, bytes_of_str("sale"));
    struct history_query q = {
        .limit = 1 + (uint32_t)(w->seed % 4), .cursor = cursor, .events = &sale, .n_events = 1};
    struct history_page page = {0};
    struct buf query = {0};
    struct error err;

    history_query_encode(&q, &query);
    if (history_decode(get(w, g, ASPECT_HISTORY, buf_bytes(&query)), &w->scratch, &page, &err) !=
        ERR_OK)
        world_fail(w, "a page of the history does not decode: %s", err.msg);
    buf_free(&query);
    return page;
}

static int64_t amount_of(const struct history_item *item)
{
    for (size_t i = 0; i < item->n_fields; i++) {
        if (bytes_equal(item->fields[i].name, bytes_of_str("amount")))
            return (int64_t)(item->fields[i].real * SALE_UNIT + 0.5);
    }
    return 0;
}

/* The copies of a plain sale that counted for two people are one item. */
static void tick_off(struct world *w, const struct ghost *g, const struct history_item *item,
                     const struct basket *b, uint32_t *shown)
{
    bool is_found = false;

    for (size_t i = 0; i < b->n; i++) {
        const struct sale_outcome *o = &b->all[i];
        if (o->ts != item->ts || o->is.amount != amount_of(item) ||
            (o->winner->key > 0) != (item->key.len > 0))
            continue;
        is_found = true;
        shown[i]++;
    }
    if (!is_found)
        world_fail(w, "the history of %" PRIx64 " has a sale that does not count (31)", g->id);
}

static bool must_be_shown(const struct world *w, const struct sale_outcome *o)
{
    bool is_kept = o->winner->key || (!w->plan.book_bytes_max && !w->plan.gains_key);

    return is_kept && w->plan.history_days > SALE_KEEP_DAYS;
}

static void check_history(struct world *w, const struct ghost *g, const struct basket *b)
{
    struct history_page page = {0};
    uint32_t shown[MESSAGES_MAX] = {0};
    msec_t before = INT64_MAX;

    do {
        page = next_page(w, g, page.cursor);
        for (const struct history_item *i = page.items; i && i < page.items + page.n_items; i++) {
            if (i->ts > before)
                world_fail(w, "the history of %" PRIx64 " is out of order (31)", g->id);
            before = i->ts;
            if (i->state == HISTORY_STANDS)
                tick_off(w, g, i, b, shown);
        }
    } while (page.cursor.len > 0 && !w->failed);
    for (size_t i = 0; i < b->n; i++) {
        if (shown[i] > 1 || (shown[i] == 0 && must_be_shown(w, &b->all[i])))
            world_fail(w, "the history of %" PRIx64 " has a sale %u times (31)", g->id, shown[i]);
    }
}

/* The entries explain the whole balance, but for retired records. */
static void check_statement(struct world *w, const struct ghost *g)
{
    struct reader r = reader_of(get(w, g, ASPECT_STATEMENT, bytes_of(NULL, 0)));
    struct statement_account a;

    while (reader_left(&r) > 0 && !w->failed) {
        if (statement_take(&r, &w->scratch, &a) != ERR_OK)
            world_fail(w, "a statement does not decode");
        else if (a.carried != 0 && w->seen.retirements == 0 &&
                 (bytes_equal(a.counter, bytes_of_str(shop_counter(COINS))) ||
                  bytes_equal(a.counter, bytes_of_str(shop_counter(MILES)))))
            world_fail(w, "the statement of %" PRIx64 " lacks entries (31)", g->id);
    }
}

void pages_check(struct world *w, const struct ghost *g)
{
    struct basket b;

    till_fill(w, g, &b);
    if (machine_schema(w->shards[g->shard].machine)->has_records)
        check_history(w, g, &b);
    check_statement(w, g);
}
