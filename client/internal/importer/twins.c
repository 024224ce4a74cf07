#include <importer/twins.h>

#include <base/alloc.h>
#include <base/file.h>
#include <base/hash.h>
#include <formats/value.h>
#include <importer/scratch.h>
#include <importer/tally.h>
#include <oneid/history.h>
#include <oneid/people.h>
#include <proto/search.h>

#include <math.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <unistd.h>

enum {
    BATCH_MAX = 48, /* numbers; a shard names at most SEARCH_CANDIDATES_MAX owners */
    MEMORY_BYTES = 4 << 20,
    TALLY_BYTES = 128 << 20,
    HISTORY_ITEMS = 200,
    SPARE_CALLS = 2000,  /* beyond one for each order */
    SAME_TIME_MS = 60000 /* a file may lack the seconds that the order's event had */
};

/* Packed, its texts follow it, each with a zero byte. */
struct noted {
    uint64_t line, one_id;
    bool is_dated_only; /* its time is a bare day */
    bool is_refund_one; /* no sale, but the refund with the id 1 */
    bool is_walk_in;
};

struct order {
    struct noted noted;
    const char *event, *key;
    struct bytes number;
    size_t end; /* in the packed orders */
};

/* One person's order of the current number. */
struct side {
    struct oneid_result *history;
    const struct oneid_history_item *item; /* NULL: not found */
};

struct twins_search {
    struct twins *twins;
    struct twins_plan plan;
    struct buf unwritten;
    int fd; /* of the earlier orders; -1: there is no temporary file */
    uint64_t written, n_left;
    struct tally listed; /* see hash_owner */
    /* While it seeks: */
    struct bytes all;
    size_t at, batch_max;
    int64_t spare_calls;
    struct order batch[BATCH_MAX];
    size_t n_batch, order, match, refund;
    struct oneid_result *owners;
    struct side own, other;
    uint64_t reading; /* whose history */
};

static uint64_t hash_owner(uint64_t line, uint64_t one_id, struct bytes number)
{
    return hash64_seed(number, hash_u64(one_id) + (line >> 48));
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

static bool is_dated_only(const struct oneid_event *e)
{
    struct bytes time = bytes_of_str_of(e->time);
    const size_t day = strlen("2024-01-31"), clock = strlen("T00:00:00");
    return time.len == day ||
           (time.len >= day + clock && !memcmp(time.data + day, "T00:00:00", clock));
}

/* Its only identity is its receipt, which ends with the order's number. */
static bool is_walk_in(const struct oneid_event *e, struct bytes key)
{
    struct bytes id = e->n_ids == 1 ? bytes_of_str_of(e->ids[0].value) : bytes_of(NULL, 0);
    struct bytes number = schema_key_number(key);
    return id.len == key.len && memcmp(id.data + id.len - number.len, number.data, number.len) == 0;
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
    if (!t->search) {
        t->search = zalloc_or_abort(sizeof *t->search);
        t->search->fd = scratch_open();
        t->search->listed.memory_max = t->search->fd < 0 ? TALLY_BYTES : 0;
    }
    struct twins_search *s = t->search;
    const struct noted n = {line, oneid_result_one_id(r), is_dated_only(e), refund != NULL,
                            is_walk_in(e, key)};
    struct error err;
    if (tally_raise(&s->listed, hash_owner(line, n.one_id, schema_key_number(key)), 1, &err)) {
        t->unchecked++;
        return;
    }
    if (refund ? !bytes_equal(bytes_of_str_of(refund->text), bytes_of_str("1")) : !effect->stands)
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

/* --- judging --- */

static struct bytes text_of(const struct oneid_history_item *item, const char *field)
{
    const struct oneid_value *v = oneid_find_value(item->fields, item->n_fields, field);
    return v && v->type == ONEID_TEXT ? bytes_of_str_of(v->text) : bytes_of(NULL, 0);
}

/* Before its refunds. */
static double amount_of(const struct oneid_history_item *item)
{
    const struct oneid_value *v = oneid_find_value(item->fields, item->n_fields, "amount");
    double amount = v ? v->real : NAN;
    for (size_t i = 0; item->state == ONEID_HISTORY_STANDS && i < item->n_refunds; i++)
        amount += item->refunds[i]->amount;
    return amount;
}

static bool is_same_money(double a, double b)
{
    return a - b < 0.005 && b - a < 0.005;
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

/* Two shops may use one number, and two tills may on one day. So where the shop or the time of day
 * is missing, the amounts must agree too. */
static bool is_same_sale(const struct order *o, const struct oneid_history_item *own,
                         const struct oneid_history_item *other)
{
    const struct bytes a = text_of(own, "shop"), b = text_of(other, "shop");
    const bool have_shops = a.len > 0 && b.len > 0;
    if (llabs(own->ts_ms - other->ts_ms) >= SAME_TIME_MS || (have_shops && !bytes_equal(a, b)) ||
        has_key_parts(own, o->key) != has_key_parts(other, o->key))
        return false;
    return (have_shops && !o->noted.is_dated_only) ||
           is_same_money(amount_of(own), amount_of(other));
}

/* The buyer's own order on the page, or else its twin. A default shop is in no field. */
static const struct oneid_history_item *find_order(const struct twins_search *s,
                                                   const struct oneid_history_page *page)
{
    const struct order *o = &s->batch[s->order];
    const struct oneid_history_item *found = NULL;
    for (size_t i = 0; i < page->n_items; i++) {
        const struct oneid_history_item *item = page->items[i];
        if ((item->state != ONEID_HISTORY_STANDS && item->state != ONEID_HISTORY_REFUNDED) ||
            !bytes_equal(bytes_of_str_of(item->key), o->number))
            continue;
        if (s->own.item ? is_same_sale(o, s->own.item, item) : has_key_parts(item, o->key))
            return item;
        found = s->own.item || text_of(item, "shop").len > 0 ? found : item;
    }
    return found;
}

static const struct oneid_history_refund *find_refund(const struct oneid_history_item *item,
                                                      struct bytes id)
{
    for (size_t i = 0; i < item->n_refunds; i++) {
        if (bytes_equal(bytes_of_str_of(item->refunds[i]->id), id))
            return item->refunds[i];
    }
    return NULL;
}

/* --- calls --- */

static void go_on(struct twins_search *s);

static void forget(struct side *side)
{
    oneid_result_free(side->history);
    *side = (struct side){0};
}

static void end_order(struct twins_search *s)
{
    forget(&s->own);
    forget(&s->other);
    s->at = s->batch[s->order++].end;
    s->match = 0;
    s->n_left--;
}

static void give_up(struct twins_search *s, enum oneid_code code)
{
    s->twins->unchecked += s->n_left;
    s->plan.on_end(s->plan.ctx, code == ONEID_ERR_CANCELLED);
}

static void follow(struct twins_search *s, struct oneid_call *call, oneid_cb cb)
{
    const enum oneid_code code = oneid_then(call, cb, s);
    if (code != ONEID_OK)
        give_up(s, code);
}

/* The order's texts include all parts of its key. */
static void send_about(struct twins_search *s, const struct side *side, int64_t ts_ms,
                       const struct oneid_value says[2], oneid_cb cb)
{
    struct buf fields = {0};
    buf_put(&fields, says, 2 * sizeof *says);
    for (size_t i = 0; i < side->item->n_fields; i++) {
        if (side->item->fields[i].type == ONEID_TEXT)
            buf_put(&fields, &side->item->fields[i], sizeof *says);
    }
    const struct oneid_event e = {.size = sizeof e,
                                  .one_id = oneid_result_one_id(side->history),
                                  .ts_ms = ts_ms,
                                  .source = side->item->source,
                                  .name = side->item->event,
                                  .fields = (const void *)fields.data,
                                  .n_fields = fields.len / sizeof *says,
                                  .import_id = s->plan.import_id,
                                  .is_backfill = s->plan.is_backfill};
    struct oneid_call *call = oneid_ingest(s->plan.writer(s->plan.ctx), &e, 0);
    buf_free(&fields);
    follow(s, call, cb);
}

/* A refusal concerns only this order. False: the search has left it. */
static bool is_accepted(struct twins_search *s, const struct oneid_result *r)
{
    const enum oneid_code code = oneid_result_code(r);
    if (code == ONEID_ERR_INVALID || code == ONEID_ERR_TOO_OLD || code == ONEID_ERR_NOT_FOUND ||
        code == ONEID_ERR_ERASED) {
        s->twins->unchecked++;
        end_order(s);
        go_on(s);
    } else if (code != ONEID_OK) {
        give_up(s, code);
    }
    return code == ONEID_OK;
}

/* --- the refund 1 --- */

static void on_withdrawn(void *search, const struct oneid_result *r)
{
    if (!is_accepted(search, r))
        return;
    end_order(search);
    go_on(search);
}

/* Up to 0.6, the id 1 was read as a yes, so the cluster may have this refund under its time too.
 * False: it does not. */
static bool withdraw_former(struct twins_search *s)
{
    const struct oneid_history_item *item = s->own.item;
    const struct oneid_history_refund *one = find_refund(item, bytes_of_str("1"));
    for (size_t i = 0; one && i < item->n_refunds; i++) {
        const struct oneid_history_refund *f = item->refunds[i];
        const bool is_time = f->id.len >= strlen("2024/1/2") && f->id.data[0] <= '9' &&
                             strpbrk(f->id.data, ":/-") && !strpbrk(f->id.data, "#_");
        if (!is_time || f->is_exchange || f->ts_ms != one->ts_ms)
            continue;
        const struct oneid_value says[] = {{.name = "refund", .type = ONEID_TEXT, .text = f->id},
                                           {.name = "void", .type = ONEID_INTEGER, .integer = 1}};
        send_about(s, &s->own, f->ts_ms, says, on_withdrawn);
        return true;
    }
    return false;
}

/* --- a move --- */

/* A file that names no buyer takes no order from a member. */
static bool is_own_older(const struct twins_search *s)
{
    return s->batch[s->order].noted.is_walk_in ||
           s->own.item->updated_ms < s->other.item->updated_ms;
}

static void on_cancelled(void *search, const struct oneid_result *r)
{
    struct twins_search *s = search;
    if (!is_accepted(s, r))
        return;
    effects_tally_line(&s->twins->moved, s->batch[s->order].noted.line);
    s->spare_calls += 2;
    if (is_own_older(s))
        end_order(s);
    go_on(s);
}

static void move(struct twins_search *s);

static void on_refunded(void *search, const struct oneid_result *r)
{
    if (is_accepted(search, r))
        move(search);
}

/* The refunds go first, so that a second run can end a broken move. The void lies just before the
 * newer version: if the two people merge one day, the order still stands. */
static void move(struct twins_search *s)
{
    const struct side *old = is_own_older(s) ? &s->own : &s->other;
    const struct side *new = old == &s->own ? &s->other : &s->own;
    while (s->refund < old->item->n_refunds) {
        const struct oneid_history_refund *f = old->item->refunds[s->refund++];
        if (f->is_exchange || find_refund(new->item, bytes_of_str_of(f->id)))
            continue;
        const struct oneid_value says[] = {
            {.name = "refund", .type = ONEID_TEXT, .text = f->id},
            {.name = "amount", .type = ONEID_REAL, .real = f->amount}};
        send_about(s, new, f->ts_ms, says, on_refunded);
        return;
    }
    const int64_t after_ms = old->item->updated_ms + 1, before_ms = new->item->updated_ms - 1;
    const struct oneid_value says[] = {{.name = "void", .type = ONEID_INTEGER, .integer = 1},
                                       {.name = "updated",
                                        .type = ONEID_INTEGER,
                                        .integer = before_ms > after_ms ? before_ms : after_ms}};
    send_about(s, old, old->item->ts_ms, says, on_cancelled);
}

/* --- seeking --- */

static void on_history(void *search, const struct oneid_result *r);

static void ask_history(struct twins_search *s, uint64_t person, const char *cursor)
{
    const struct oneid_history_query query = {.size = sizeof query,
                                              .events = &s->batch[s->order].event,
                                              .n_events = 1,
                                              .limit = HISTORY_ITEMS,
                                              .cursor = cursor};
    s->reading = person;
    s->spare_calls--;
    follow(s, oneid_history(s->plan.client, NULL, person, &query, 0), on_history);
}

/* The buyer may have merged since her row. Then an owner with another One-ID is herself. */
static void on_history(void *search, const struct oneid_result *r)
{
    struct twins_search *s = search;
    if (!is_accepted(s, r))
        return;
    struct side *side = s->own.item ? &s->other : &s->own;
    const bool is_herself =
        s->own.item && oneid_result_one_id(r) == oneid_result_one_id(s->own.history);
    forget(side);
    side->history = oneid_result_copy(r);
    const struct oneid_history_page *page = oneid_result_history(side->history);
    side->item = page && !is_herself ? find_order(s, page) : NULL;
    s->refund = 0;
    if (!side->item && !is_herself && oneid_result_cursor(r)[0]) {
        ask_history(s, s->reading, oneid_result_cursor(r));
    } else if (side == &s->other && side->item) {
        move(s);
    } else if (side == &s->other || (side->item && !s->batch[s->order].noted.is_refund_one)) {
        go_on(s);
    } else if (!side->item || !withdraw_former(s)) {
        end_order(s);
        go_on(s);
    }
}

/* Two buyers in one file have shared a bill, or a number. */
static bool is_rival(const struct twins_search *s, const struct order *o,
                     const struct oneid_match *m)
{
    return m->one_id != o->noted.one_id && bytes_equal(bytes_of_str_of(m->identity), o->number) &&
           strcmp(m->field, o->event) == 0 &&
           tally_count(&s->listed, hash_owner(o->noted.line, m->one_id, o->number)) == 0;
}

static void on_owners(void *search, const struct oneid_result *r);

static struct oneid_call *ask_owners(struct twins_search *s)
{
    char list[STRING_VALUE_MAX + 1];
    size_t len = 0;
    s->order = s->n_batch = 0;
    for (size_t at = s->at; at < s->all.len && s->n_batch < s->batch_max;) {
        const struct order o = unpack(s->all, at);
        if (len + 1 + o.number.len >= sizeof list)
            break;
        list[len++] = SEARCH_LIST_MARK;
        memcpy(list + len, o.number.data, o.number.len);
        len += o.number.len;
        s->batch[s->n_batch++] = o;
        at = o.end;
    }
    list[len] = '\0';
    return oneid_search(s->plan.client, &(const char *){list}, 1, 0);
}

static void on_owners(void *search, const struct oneid_result *r)
{
    struct twins_search *s = search;
    oneid_result_free(s->owners);
    s->owners = oneid_result_copy(r);
    const struct oneid_matches *all = oneid_result_matches(s->owners);
    if (!all || oneid_result_is_partial(r)) {
        give_up(s, oneid_result_code(r));
    } else if (all->has_more && s->n_batch > 1) {
        s->batch_max = s->n_batch / 2;
        s->spare_calls--;
        follow(s, ask_owners(s), on_owners);
    } else {
        s->twins->unchecked += all->has_more;
        s->batch_max += s->batch_max < BATCH_MAX;
        go_on(s);
    }
}

/* Reads the history of the next other owner of a number, but first the buyer's. */
static void go_on(struct twins_search *s)
{
    const struct oneid_matches *all = oneid_result_matches(s->owners);
    for (; s->order < s->n_batch && s->spare_calls > 0; end_order(s)) {
        const struct order *o = &s->batch[s->order];
        while (s->match < all->n_matches && !is_rival(s, o, all->matches[s->match]))
            s->match++;
        if (o->noted.is_refund_one || s->match < all->n_matches) {
            ask_history(s, s->own.item ? all->matches[s->match++]->one_id : o->noted.one_id, NULL);
            return;
        }
    }
    if (s->n_left > 0 && s->spare_calls > 0)
        follow(s, ask_owners(s), on_owners);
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
    s->batch_max = BATCH_MAX;
    s->spare_calls = SPARE_CALLS + (int64_t)s->n_left;
    if (gather(s) && oneid_then(ask_owners(s), on_owners, s) == ONEID_OK)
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
    tally_close(&s->listed);
    oneid_result_free(s->owners);
    forget(&s->own);
    forget(&s->other);
    free(s);
    t->search = NULL;
}
