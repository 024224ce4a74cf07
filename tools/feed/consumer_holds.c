/* The batches of held rows that are in flight. A batch keeps a part of each of its messages open,
 * until its puts and all their versions are answered. */
#include "consumer_internal.h"

#include <client/row_holds.h>

#include <assert.h>

static struct holding *holding_of(const struct consumer *c)
{
    return c->decoder.tables ? messages_holding(c->decoder.tables) : NULL;
}

static struct consumer_batch *batch_at(struct consumer *c, size_t i)
{
    return &c->holds.batches[(c->holds.first + i) % CONSUMER_BATCHES];
}

void consumer_hold_message(struct consumer *c)
{
    const struct holding *h = holding_of(c);
    if (!h || !h->open)
        return;
    offsets_add_part(c->current);
    buf_put(&c->holds.entries, (const void *)&c->current, sizeof(void *));
}

/* --- items without an order --- */

static uint64_t place_of(void *consumer, uint64_t entry)
{
    const rd_kafka_message_t *m = ((struct consumer *)consumer)->window.entries[entry].message;
    return (uint64_t)m->offset * OFFSETS_PARTITIONS_MAX + (uint64_t)m->partition;
}

static void ask_orphans(struct consumer *c, struct holding *h)
{
    h->orphans = &c->holds.orphans;
    h->orphans->place_of = place_of;
    h->orphans->ctx = c;
    holding_ask_orphans(h, loop_now(c->process->loop));
}

static void tell_orphans(struct consumer *c)
{
    struct holding_orphans *all = &c->holds.orphans;
    if (all->overdue == 0)
        return;
    all->overdue = 0;
    int32_t partition = (int32_t)(all->overdue_place % OFFSETS_PARTITIONS_MAX);
    int64_t offset = (int64_t)(all->overdue_place / OFFSETS_PARTITIONS_MAX);
    consumer_warn(c, FEED_WARNING_WAITS, partition, offset, "no_order");
}

/* --- requests --- */

static void on_answer(void *batch, const struct oneid_result *r)
{
    struct consumer_batch *b = batch;
    b->is_asking = false;
    if (oneid_result_code(r) != ONEID_OK)
        feeder_fail(b->feeder, 1, oneid_result_code(r), oneid_result_text(r));
    else if (!holding_answer(b->rows, client_held_rows(r)))
        feeder_fail(b->feeder, 1, ONEID_ERR_INTERNAL, HOLDING_MALFORMED);
}

/* Sends its next request, or frees its rows. */
static void ask(struct consumer_batch *b)
{
    struct feeder *f = b->feeder;
    struct bytes request = f->failure ? bytes_of(NULL, 0) : holding_request(b->rows, 0);
    if (request.len > 0) {
        enum oneid_code code = oneid_then(client_put_rows(f->plan.client, request), on_answer, b);
        b->is_asking = code == ONEID_OK;
        if (b->is_asking)
            return;
        feeder_fail(f, 1, code, oneid_error_text());
    }
    holding_batch_free(b->rows);
    b->rows = NULL;
    offsets_end_part(&b->versions, !f->failure);
}

bool consumer_put_held(struct consumer *c, bool is_idle)
{
    struct holding *h = holding_of(c);
    if (!h || !h->open || c->current)
        return true;
    bool is_full = holding_is_full(h);
    if (c->holds.n == CONSUMER_BATCHES)
        return !is_full;
    /* While the last batch awaits its answer, more rows of the same orders may come. */
    if (!is_full && (!is_idle || (c->holds.n > 0 && batch_at(c, c->holds.n - 1)->is_asking)))
        return true;
    ask_orphans(c, h);
    struct consumer_batch *b = batch_at(c, c->holds.n++);
    *b = (struct consumer_batch){.feeder = &c->feeder,
                                 .rows = holding_seal(h),
                                 .entries = c->holds.entries,
                                 .versions.n_open = 1};
    c->holds.entries = (struct buf){0};
    ask(b);
    return true;
}

/* --- answers --- */

/* False: its answer has no further row. */
static bool read_row(struct consumer *c, struct consumer_batch *b)
{
    struct holding *h = messages_holding(c->decoder.tables);
    struct csv_row row;
    struct complaint why;
    enum csv_status status = decoder_next_held(&c->decoder, b->rows, &row, &c->row, &why);
    if (h->waits > 0) {
        const rd_kafka_message_t *m = c->window.entries[h->waiting_line].message;
        consumer_warn(c, FEED_WARNING_WAITS, m->partition, m->offset, "");
    }
    h->waits = 0;
    if (status == CSV_END)
        return false;
    bool lacks_order = h->lacks_order;
    h->lacks_order = false;
    if (lacks_order && consumer_await_order(c, &c->window.entries[row.line]))
        return true;
    consumer_take_row(c, (row.change->row + 1) * OFFSETS_WINDOW + row.line, status, &why);
    return true;
}

/* In the order of the batches, because the order of arrival decides which order is a first one. */
bool consumer_send_held(struct consumer *c)
{
    assert(!c->current);
    for (size_t i = 0; i < c->holds.n; i++) {
        struct consumer_batch *b = batch_at(c, i);
        while (b->rows) {
            if (b->is_asking)
                return true;
            c->has_row &= !c->feeder.failure;
            if (!consumer_send_row(c, &b->versions))
                return false;
            if (c->feeder.failure || !read_row(c, b))
                ask(b);
        }
    }
    return true;
}

bool consumer_settle_held(struct consumer *c)
{
    size_t before = c->holds.n;
    for (; c->holds.n > 0 && batch_at(c, 0)->versions.n_open == 0; c->holds.n--) {
        struct consumer_batch *b = batch_at(c, 0);
        struct offsets_entry **entries = (struct offsets_entry **)(void *)b->entries.data;
        for (size_t i = 0; i < b->entries.len / sizeof(void *); i++)
            offsets_end_part(entries[i], !b->versions.has_failed);
        buf_free(&b->entries);
        c->holds.first = (c->holds.first + 1) % CONSUMER_BATCHES;
    }
    tell_orphans(c);
    return c->holds.n < before;
}

/* --- rows of other tables --- */

/* A phone that was released first would take an order to its next owner. A spend would make a
 * debt, and a refund would raise a doubt about its missing order. */
void consumer_defer_row(struct consumer *c)
{
    struct consumer_holds *all = &c->holds;
    const struct holding *h = holding_of(c);
    if (c->row.is_lookup)
        return;
    if (!all->follower) {
        bool must_follow = c->row.n_had > 0 || c->row.is_refund ||
                           (c->row.event.n_spends > 0 && !c->row.is_record);
        if (!must_follow || !h || (!h->open && all->n == 0))
            return;
        all->follower = c->current;
        offsets_add_part(c->current);
    }
    assert(all->follower == c->current);
    struct buf packed = {0};
    parcel_pack(&(struct parcel){.event = c->row.event, .sequel = c->row.sequel}, &packed);
    buf_put_varint(&all->following, c->row_line);
    buf_put_u8(&all->following, c->row.account);
    buf_put_bytes(&all->following, buf_bytes(&packed));
    buf_reset(&packed);
    parcel_pack(&(struct parcel){.event = {.ids = c->row.had, .n_ids = c->row.n_had}}, &packed);
    buf_put_bytes(&all->following, buf_bytes(&packed));
    buf_free(&packed);
    c->has_row = false;
}

/* False: none is left. */
static bool read_deferred(struct consumer *c)
{
    struct consumer_holds *all = &c->holds;
    struct parcel parcel = {0}, had = {0};
    struct reader r = reader_of(buf_bytes(&all->following));
    (void)reader_take(&r, all->followed_bytes);
    if (reader_left(&r) == 0 || c->feeder.failure)
        return false;
    c->row_line = reader_varint(&r);
    const uint8_t account = reader_u8(&r);
    arena_reset(&all->unpacked);
    c->has_row = parcel_unpack(reader_bytes(&r), &all->unpacked, &parcel) &&
                 parcel_unpack(reader_bytes(&r), &all->unpacked, &had);
    if (!c->has_row)
        feeder_fail(&c->feeder, c->row_line, ONEID_ERR_NOMEM, "");
    c->row =
        (struct table_event){.event = parcel.event, .sequel = parcel.sequel, .account = account};
    c->row.had = had.event.ids;
    c->row.n_had = had.event.n_ids;
    all->followed_bytes = all->following.len - reader_left(&r);
    return c->has_row;
}

bool consumer_send_deferred(struct consumer *c)
{
    struct consumer_holds *all = &c->holds;
    if (!all->follower)
        return true;
    if (all->n > 0 || messages_holding(c->decoder.tables)->open)
        return false;
    do {
        c->has_row &= !c->feeder.failure;
        if (!consumer_send_row(c, all->follower))
            return false;
    } while (read_deferred(c));
    if (c->feeder.n_pending > 0) /* their sequels borrow names from `following` */
        return false;
    offsets_end_part(all->follower, !c->feeder.failure);
    all->follower = NULL;
    all->followed_bytes = 0;
    buf_free(&all->following);
    return true;
}

void consumer_close_held(struct consumer *c)
{
    buf_free(&c->holds.following);
    arena_close(&c->holds.unpacked);
    for (size_t i = 0; i < c->holds.n; i++) {
        holding_batch_free(batch_at(c, i)->rows);
        buf_free(&batch_at(c, i)->entries);
    }
    buf_free(&c->holds.entries);
}
