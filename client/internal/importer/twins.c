#include <importer/twins.h>

#include <base/iso_time.h>
#include <formats/value.h>
#include <oneid/history.h>
#include <oneid/people.h>

#include <stdio.h>
#include <stdlib.h>

enum {
    DEADLINE_MS = 2000,
    HISTORY_ITEMS = 200, /* the newest of each person */
    SAME_TIME_MS = 60000 /* a file may lack the seconds that the order's event had */
};

/* --- during the import --- */

void twins_note(struct twins *t, uint64_t line, const struct oneid_result *r)
{
    const struct oneid_effect *effect = oneid_result_outcome(r)->effect;
    const struct oneid_event *e = oneid_result_event(r);
    if (effect->stood || !effect->stands || !e || !e->name)
        return;
    msec_t ts_ms = e->ts_ms;
    if (e->time.len > 0 && !iso_time_parse(bytes_of_str_of(e->time), &ts_ms))
        return;
    if (t->n == TWINS_EXAMINED && ts_ms >= t->oldest[t->newest].ts_ms)
        return;
    struct twins_order *o = &t->oldest[t->n < TWINS_EXAMINED ? t->n++ : t->newest];
    *o = (struct twins_order){.line = line, .one_id = oneid_result_one_id(r), .ts_ms = ts_ms};
    (void)snprintf(o->event, sizeof o->event, "%s", e->name);
    (void)snprintf(o->key, sizeof o->key, "%.*s", (int)effect->key.len, effect->key.data);
    for (size_t i = 0; i < t->n; i++)
        t->newest = t->oldest[i].ts_ms > t->oldest[t->newest].ts_ms ? i : t->newest;
}

/* --- judging --- */

/* NULL: the history has no order with the key's number that stands. */
static const struct oneid_history_item *find_order(const struct oneid_result *history,
                                                   const char *key)
{
    const struct oneid_history_page *page = oneid_result_history(history);
    for (size_t i = 0; i < page->n_items; i++) {
        const struct oneid_history_item *item = page->items[i];
        if (item->state == ONEID_HISTORY_STANDS &&
            bytes_equal(bytes_of_str_of(item->key), schema_key_number(bytes_of_str(key))))
            return item;
    }
    return NULL;
}

/* A history shows the other parts of a key, such as the till, only among the order's fields. */
static bool shares_key_parts(const struct oneid_history_item *own,
                             const struct oneid_history_item *other, const char *key)
{
    for (const char *end; (end = strchr(key, KEY_SEPARATOR)); key = end + 1) {
        for (const struct oneid_value *v = own->fields; v < own->fields + own->n_fields; v++) {
            const struct oneid_value *w = oneid_find_value(other->fields, other->n_fields, v->name);
            if (w && bytes_equal(bytes_of_str_of(v->text), bytes_of(key, (size_t)(end - key))) &&
                !bytes_equal(bytes_of_str_of(v->text), bytes_of_str_of(w->text)))
                return false;
        }
    }
    return true;
}

/* Two shops may use one number on one day, and a file may have only days. So where a shop is
 * missing, the amounts must agree instead. */
static bool is_same_sale(const struct oneid_result *own, const struct oneid_result *other,
                         const char *key)
{
    const struct oneid_history_item *a = find_order(own, key), *b = find_order(other, key);
    if (!a || !b || llabs(a->ts_ms - b->ts_ms) >= SAME_TIME_MS || !shares_key_parts(a, b, key))
        return false;
    const struct oneid_value *x = oneid_find_value(a->fields, a->n_fields, "shop"),
                             *y = oneid_find_value(b->fields, b->n_fields, "shop");
    if (x && y)
        return bytes_equal(bytes_of_str_of(x->text), bytes_of_str_of(y->text));
    x = oneid_find_value(a->fields, a->n_fields, "amount");
    y = oneid_find_value(b->fields, b->n_fields, "amount");
    return x && y && x->real == y->real;
}

/* --- seeking --- */

static void on_search(void *twins, const struct oneid_result *r);
static void on_history(void *twins, const struct oneid_result *r);

static bool ask_search(struct twins *t)
{
    if (t->order >= t->n)
        return false;
    const char *number =
        (const char *)schema_key_number(bytes_of_str(t->oldest[t->order].key)).data;
    return oneid_then(oneid_search(t->client, &number, 1, DEADLINE_MS), on_search, t) == ONEID_OK;
}

/* `is_failed`: the remaining orders are not examined either. */
static void end_order(struct twins *t, bool is_failed)
{
    oneid_result_free(t->search);
    oneid_result_free(t->own);
    t->search = t->own = NULL;
    t->match = 0;
    t->order = is_failed ? t->n : t->order + 1;
    if (!ask_search(t))
        t->on_end(t->ctx);
}

static bool is_rival(const struct twins_order *o, const struct oneid_match *m)
{
    return m->one_id != o->one_id && strcmp(m->by, "key") == 0 && strcmp(m->field, o->event) == 0;
}

/* Reads the history of the next other person with the order's number, but first the buyer's. */
static void ask_history(struct twins *t)
{
    const struct twins_order *o = &t->oldest[t->order];
    const struct oneid_matches *all = oneid_result_matches(t->search);
    const char *event = o->event;
    const struct oneid_history_query query = {
        .size = sizeof query, .events = &event, .n_events = 1, .limit = HISTORY_ITEMS};
    while (t->match < all->n_matches && !is_rival(o, all->matches[t->match]))
        t->match++;
    if (t->match == all->n_matches) {
        end_order(t, false);
        return;
    }
    const uint64_t person = t->own ? all->matches[t->match++]->one_id : o->one_id;
    if (oneid_then(oneid_history(t->client, NULL, person, &query, DEADLINE_MS), on_history, t))
        end_order(t, true);
}

/* The buyer may have merged since her row. Then a match with another One-ID is herself. */
static void on_history(void *twins, const struct oneid_result *r)
{
    struct twins *t = twins;
    const struct twins_order *o = &t->oldest[t->order];
    const enum oneid_code code = oneid_result_code(r);
    if (code == ONEID_OK && !t->own)
        t->own = oneid_result_copy(r);
    if (code != ONEID_OK || !oneid_result_history(t->own)) {
        end_order(t, code != ONEID_ERR_NOT_FOUND);
    } else if (oneid_result_one_id(r) != oneid_result_one_id(t->own) &&
               is_same_sale(t->own, r, o->key)) {
        effects_tally_line(t->found, o->line);
        end_order(t, false);
    } else {
        ask_history(t);
    }
}

static void on_search(void *twins, const struct oneid_result *r)
{
    struct twins *t = twins;
    t->search = oneid_result_copy(r);
    const struct oneid_matches *all = oneid_result_matches(t->search);
    if (!all || all->n_searched == 0 || oneid_result_is_partial(r))
        end_order(t, true);
    else
        ask_history(t);
}

bool twins_seek(struct twins *t, struct oneid_client *client, struct effects_tally *found,
                void (*on_end)(void *ctx), void *ctx)
{
    t->client = client;
    t->found = found;
    t->on_end = on_end;
    t->ctx = ctx;
    return ask_search(t);
}
