#include <importer/twins.h>

#include <base/alloc.h>
#include <base/file.h>
#include <base/hash.h>
#include <client/moves.h>
#include <formats/value.h>
#include <importer/scratch.h>
#include <importer/tally.h>
#include <oneid/history.h>
#include <proto/moves.h>

#include <stdlib.h>
#include <sys/mman.h>
#include <unistd.h>

enum { BATCH_MAX = 128, MEMORY_BYTES = 4 << 20, TALLY_BYTES = 128 << 20, HISTORY_ITEMS = 200 };

/* Packed, its texts follow it, each with a zero byte. */
struct noted {
    uint64_t line, one_id;
    bool is_refund_one; /* no sale, but the refund with the id 1 */
};

struct order {
    struct noted noted;
    const char *event, *key;
    struct bytes number;
    size_t end; /* in the packed orders */
};

struct twins_search {
    struct twins *twins;
    struct twins_plan plan;
    struct buf unwritten;
    int fd; /* of the earlier orders; -1: there is no temporary file */
    uint64_t written, n_left;
    struct tally buyers; /* by hash_order */
    /* While it seeks: */
    struct bytes all;
    size_t at;
    struct order batch[BATCH_MAX];
    size_t n_batch;
    bool may_wait; /* a shard is away, so the router looks the rest up by itself */
};

/* With the One-ID 0, it counts the buyers that the order has in its file. */
static uint64_t hash_order(uint64_t line, one_id buyer, struct bytes key)
{
    return hash64_seed(key, hash_u64(buyer) + (line >> 48));
}

/* --- during the import --- */

/* Without a temporary file, the orders stay in memory. */
static void write_out(struct twins_search *s)
{
    if (s->fd >= 0 && file_write_at(s->fd, s->written, buf_bytes(&s->unwritten), NULL) == 0) {
        s->written += s->unwritten.len;
        buf_reset(&s->unwritten);
    }
}

/* Orders that the cluster had already are noted too, so that a second run ends a broken one. */
void twins_note(struct twins *t, uint64_t line, const struct oneid_result *r)
{
    const struct oneid_effect *effect = oneid_result_outcome(r)->effect;
    const struct oneid_event *e = oneid_result_event(r);
    const struct bytes key = bytes_of_str_of(effect->key);
    if (key.len == 0 || !e || !e->name || memchr(key.data, 0, key.len) ||
        oneid_find_value(e->fields, e->n_fields, "exchange"))
        return;
    const struct oneid_value *refund = oneid_find_value(e->fields, e->n_fields, "refund");
    /* A database's change of the buyer cancels the former one's order, and shares no bill. */
    if (!refund && !effect->stands && oneid_find_value(e->fields, e->n_fields, "void"))
        return;
    if (!t->search) {
        t->search = zalloc_or_abort(sizeof *t->search);
        t->search->fd = scratch_open();
        t->search->buyers.memory_max = t->search->fd < 0 ? TALLY_BYTES : 0;
    }
    struct twins_search *s = t->search;
    const struct noted n = {line, oneid_result_one_id(r), refund != NULL};
    uint64_t count = 0;
    struct error err;
    if (!refund &&
        (tally_add(&s->buyers, hash_order(line, n.one_id, key), &count, &err) ||
         (count == 1 && tally_add(&s->buyers, hash_order(line, 0, key), &count, &err)))) {
        t->unchecked++;
        return;
    }
    if (refund && !bytes_equal(bytes_of_str_of(refund->text), bytes_of_str("1")))
        return;
    buf_put(&s->unwritten, &n, sizeof n);
    buf_put(&s->unwritten, e->name, strlen(e->name) + 1);
    buf_put(&s->unwritten, key.data, key.len);
    buf_put_u8(&s->unwritten, 0);
    s->n_left++;
    if (s->unwritten.len >= MEMORY_BYTES)
        write_out(s);
}

static struct order unpack(struct bytes all, size_t at)
{
    struct order o = {.event = (const char *)all.data + at + sizeof o.noted};
    memcpy(&o.noted, all.data + at, sizeof o.noted);
    o.key = o.event + strlen(o.event) + 1;
    o.number = schema_key_number(bytes_of_str(o.key));
    o.end = (size_t)(o.key - (const char *)all.data) + strlen(o.key) + 1;
    return o;
}

/* --- calls --- */

static void go_on(struct twins_search *s);

static void give_up(struct twins_search *s, enum oneid_code code)
{
    s->twins->unchecked += code == ONEID_ERR_DENIED ? 0 : s->n_left; /* the router has noted them */
    s->plan.on_end(s->plan.ctx, code == ONEID_ERR_CANCELLED);
}

static void follow(struct twins_search *s, struct oneid_call *call, oneid_cb cb)
{
    const enum oneid_code code = oneid_then(call, cb, s);
    if (code != ONEID_OK)
        give_up(s, code);
}

/* --- the refund 1 --- */

/* A refusal concerns only this order. */
static void on_refund_done(void *search, const struct oneid_result *r)
{
    struct twins_search *s = search;
    const enum oneid_code code = oneid_result_code(r);
    if (code != ONEID_OK && code != ONEID_ERR_INVALID && code != ONEID_ERR_TOO_OLD &&
        code != ONEID_ERR_NOT_FOUND && code != ONEID_ERR_ERASED) {
        give_up(s, code);
        return;
    }
    s->n_left--;
    go_on(s);
}

/* A history shows the other parts of a key, such as the till, only among the order's fields. */
static bool has_key_parts(const struct oneid_history_item *item, const char *key)
{
    for (const char *end; (end = strchr(key, KEY_SEPARATOR)); key = end + 1) {
        size_t i = 0;
        while (i < item->n_fields && !bytes_equal(bytes_of_str_of(item->fields[i].text),
                                                  bytes_of(key, (size_t)(end - key))))
            i++;
        if (i == item->n_fields)
            return false;
    }
    return true;
}

/* A default shop is in no field. */
static const struct oneid_history_item *find_order(const struct order *o,
                                                   const struct oneid_history_page *page)
{
    const struct oneid_history_item *found = NULL;
    for (size_t i = 0; page && i < page->n_items; i++) {
        const struct oneid_history_item *item = page->items[i];
        if ((item->state != ONEID_HISTORY_STANDS && item->state != ONEID_HISTORY_REFUNDED) ||
            !bytes_equal(bytes_of_str_of(item->key), o->number))
            continue;
        if (has_key_parts(item, o->key))
            return item;
        found = oneid_find_value(item->fields, item->n_fields, "shop") ? found : item;
    }
    return found;
}

/* Up to 0.6, the id 1 was read as a yes, so the cluster may have this refund under its time too. */
static const struct oneid_history_refund *find_former(const struct oneid_history_item *item)
{
    const struct oneid_history_refund *one = NULL;
    for (size_t i = 0; i < item->n_refunds; i++) {
        if (bytes_equal(bytes_of_str_of(item->refunds[i]->id), bytes_of_str("1")))
            one = item->refunds[i];
    }
    for (size_t i = 0; one && i < item->n_refunds; i++) {
        const struct oneid_history_refund *f = item->refunds[i];
        const bool is_time = f->id.len >= strlen("2024/1/2") && f->id.data[0] <= '9' &&
                             strpbrk(f->id.data, ":/-") && !strpbrk(f->id.data, "#_");
        if (is_time && !f->is_exchange && f->ts_ms == one->ts_ms)
            return f;
    }
    return NULL;
}

/* The order's texts include all parts of its key. */
static void withdraw(struct twins_search *s, uint64_t person, const struct oneid_history_item *item,
                     const struct oneid_history_refund *f)
{
    const struct oneid_value says[] = {{.name = "refund", .type = ONEID_TEXT, .text = f->id},
                                       {.name = "void", .type = ONEID_INTEGER, .integer = 1}};
    struct buf fields = {0};
    buf_put(&fields, says, sizeof says);
    for (size_t i = 0; i < item->n_fields; i++) {
        if (item->fields[i].type == ONEID_TEXT)
            buf_put(&fields, &item->fields[i], sizeof *says);
    }
    const struct oneid_event e = {.size = sizeof e,
                                  .one_id = person,
                                  .ts_ms = f->ts_ms,
                                  .source = item->source,
                                  .name = item->event,
                                  .fields = (const void *)fields.data,
                                  .n_fields = fields.len / sizeof *says,
                                  .import_id = s->plan.import_id,
                                  .is_backfill = s->plan.is_backfill};
    struct oneid_call *call = oneid_ingest(s->plan.writer(s->plan.ctx), &e, 0);
    buf_free(&fields);
    follow(s, call, on_refund_done);
}

static struct oneid_call *ask_history(struct twins_search *s, const char *cursor)
{
    const struct oneid_history_query query = {.size = sizeof query,
                                              .events = &s->batch->event,
                                              .n_events = 1,
                                              .limit = HISTORY_ITEMS,
                                              .cursor = cursor};
    return oneid_history(s->plan.client, NULL, s->batch->noted.one_id, &query, 0);
}

static void on_history(void *search, const struct oneid_result *r)
{
    struct twins_search *s = search;
    const struct oneid_history_page *page = oneid_result_history(r);
    const struct oneid_history_item *item = find_order(s->batch, page);
    const struct oneid_history_refund *former = item ? find_former(item) : NULL;
    if (former)
        withdraw(s, oneid_result_one_id(r), item, former);
    else if (page && !item && oneid_result_cursor(r)[0])
        follow(s, ask_history(s, oneid_result_cursor(r)), on_history);
    else
        on_refund_done(s, r);
}

/* --- seeking --- */

static void on_outcomes(void *search, const struct oneid_result *r)
{
    struct twins_search *s = search;
    const struct bytes outcomes = client_order_outcomes(r);
    size_t n_waiting = 0;
    if (oneid_result_code(r) != ONEID_OK || outcomes.len != s->n_batch) {
        give_up(s, oneid_result_code(r));
        return;
    }
    for (size_t i = 0; i < s->n_batch; i++) {
        if (outcomes.data[i] == OUTCOME_MOVED)
            effects_tally_line(&s->twins->moved, s->batch[i].noted.line);
        s->twins->unchecked += outcomes.data[i] >= OUTCOME_UNCHECKED;
        n_waiting += outcomes.data[i] == OUTCOME_WAITS;
    }
    s->may_wait |= n_waiting == BATCH_MAX;
    s->n_left -= s->n_batch;
    go_on(s);
}

/* Two buyers in one file have shared a bill, or a number. */
static bool is_shared(const struct twins_search *s, const struct order *o)
{
    return tally_count(&s->buyers, hash_order(o->noted.line, 0, bytes_of_str(o->key))) > 1;
}

/* The next batch, or the history for a refund 1. `*cb` NULL: nothing is left. */
static struct oneid_call *ask_next(struct twins_search *s, oneid_cb *cb)
{
    struct buf request = {0};
    s->n_batch = 0;
    *cb = NULL;
    buf_put_u8(&request, s->may_wait);
    while (s->at < s->all.len && s->n_batch < BATCH_MAX && *cb != on_history) {
        const struct order o = unpack(s->all, s->at);
        if (o.noted.is_refund_one && s->n_batch > 0)
            break;
        s->at = o.end;
        if (!o.noted.is_refund_one && is_shared(s, &o)) {
            s->n_left--;
            continue;
        }
        s->batch[s->n_batch++] = o;
        *cb = o.noted.is_refund_one ? on_history : on_outcomes;
        move_order_put(&request,
                       &(struct move_order){.person = o.noted.one_id,
                                            .event = name_id_of(NAME_EVENT, bytes_of_str(o.event)),
                                            .import = s->plan.import_id,
                                            .flags = ORDER_IS_ALONE |
                                                     (s->plan.is_backfill ? ORDER_IS_BACKFILL : 0),
                                            .key = bytes_of_str(o.key)});
    }
    struct oneid_call *call = !*cb ? NULL
                              : *cb == on_history
                                  ? ask_history(s, NULL)
                                  : client_look_up_orders(s->plan.client, buf_bytes(&request));
    buf_free(&request);
    return call;
}

static void go_on(struct twins_search *s)
{
    oneid_cb cb;
    struct oneid_call *call = ask_next(s, &cb);
    if (cb)
        follow(s, call, cb);
    else
        give_up(s, ONEID_OK);
}

/* False: the temporary file has failed. */
static bool gather(struct twins_search *s)
{
    if (s->written == 0) {
        s->all = buf_bytes(&s->unwritten);
        return true;
    }
    write_out(s);
    void *map =
        s->unwritten.len ? MAP_FAILED : mmap(NULL, s->written, PROT_READ, MAP_SHARED, s->fd, 0);
    if (map != MAP_FAILED)
        s->all = bytes_of(map, s->written);
    return map != MAP_FAILED;
}

bool twins_seek(struct twins *t, const struct twins_plan *plan)
{
    struct twins_search *s = t->search;
    if (!s || s->n_left == 0)
        return false;
    s->twins = t;
    s->plan = *plan;
    oneid_cb cb = NULL;
    struct oneid_call *call = gather(s) ? ask_next(s, &cb) : NULL;
    if (cb && oneid_then(call, cb, s) == ONEID_OK)
        return true;
    t->unchecked += s->n_left;
    return false;
}

void twins_close(struct twins *t)
{
    struct twins_search *s = t->search;
    if (!s)
        return;
    if (s->written > 0 && s->all.data)
        (void)munmap((void *)(uintptr_t)s->all.data, s->all.len);
    if (s->fd >= 0)
        (void)close(s->fd);
    buf_free(&s->unwritten);
    tally_close(&s->buyers);
    free(s);
    t->search = NULL;
}
