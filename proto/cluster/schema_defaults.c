#include <cluster/schema_defaults.h>

#include "schema_comparing.h"

#include <base/coded.h>
#include <base/iso_time.h>
#include <base/text.h>
#include <cluster/earn_where.h>

#include <stdio.h>
#include <string.h>

enum owner { OF_IDENTITY, OF_TRAIT, OF_EVENT };
static const char *const OWNERS[] = {"identity", "trait", "event"};
static const char *const SECTIONS[] = {"\nidentities:\n", "\ntraits:\n", "\nevents:\n"};

struct default_key {
    enum owner owner;
    const char *name, *key, *value; /* no value: it is `{from: DAY}` */
};
typedef void default_cb(void *ctx, struct default_key d);

/* --- which keys --- */

/* Then it is the members' key, and its limit keeps two members from merging. */
static bool is_key(const struct schema *s, const struct schema_namespace *ns)
{
    for (size_t i = 0; i < s->n_namespaces; i++) {
        if (s->namespaces[i].priority < ns->priority)
            return false;
    }
    return ns->limit == 1;
}

static void each_of_phones(const struct schema *s, const struct schema_namespace *ns,
                           default_cb *cb, void *ctx)
{
    if (ns->normalize != NORMALIZE_PHONE)
        return;
    if (!is_key(s, ns))
        cb(ctx, (struct default_key){OF_IDENTITY, ns->name, "over_limit", "newest"});
    if (s->n_consents > 0)
        cb(ctx, (struct default_key){OF_IDENTITY, ns->name, "shared_opt_out", "true"});
}

static void each_of_orders(const struct schema_event *e, default_cb *cb, void *ctx)
{
    static const char *const CARRIED[] = {"shop", "channel", "guide"};
    char carry[sizeof "[shop, channel, guide]"];
    size_t len = 0;
    cb(ctx, (struct default_key){OF_EVENT, e->name, "search", "true"});
    cb(ctx, (struct default_key){OF_EVENT, e->name, "entries", "true"});
    cb(ctx, (struct default_key){OF_EVENT, e->name, "spread", "paid"});
    for (size_t i = 0; i < sizeof CARRIED / sizeof *CARRIED; i++) {
        const struct schema_field *f = schema_field_by_name(e, bytes_of_str(CARRIED[i]));
        if (f && f->type == FIELD_ENUM)
            len += (size_t)snprintf(carry + len, sizeof carry - len, "%s%s", len ? ", " : "[",
                                    CARRIED[i]);
    }
    (void)snprintf(carry + len, sizeof carry - len, "]");
    if (len > 0)
        cb(ctx, (struct default_key){OF_EVENT, e->name, "carry", carry});
}

/* A rating costs, and could change nothing else. */
static bool asks_about_person(const struct schema_event *e)
{
    bool asks = e->inherit != NULL;
    for (size_t i = 0; i < e->n_earn; i++) {
        const struct schema_earn *rule = &e->earn[i];
        asks |= rule->n_levels + rule->n_cards + rule->condition.len > 0 || rule->birthday_of ||
                rule->is_first;
    }
    return asks;
}

static void each_default(const struct schema *s, default_cb *cb, void *ctx)
{
    const struct schema_trait *birth = schema_trait_by_name(s, bytes_of_str("birth"));
    const struct schema_event *order = schema_event_by_name(s, bytes_of_str("order"));
    for (size_t i = 0; i < s->n_namespaces; i++)
        each_of_phones(s, &s->namespaces[i], cb, ctx);
    if (birth && birth->type == TRAIT_DATE && birth->merge != MERGE_MIN &&
        birth->merge != MERGE_MAX)
        cb(ctx, (struct default_key){OF_TRAIT, birth->name, "birthday", "true"});
    if (order && order->key)
        each_of_orders(order, cb, ctx);
    for (size_t i = 0; i < s->n_traits; i++) {
        if (s->traits[i].type == TRAIT_COUNTER && !s->traits[i].coupon)
            cb(ctx, (struct default_key){OF_TRAIT, s->traits[i].name, "ledger", "true"});
    }
    for (size_t i = 0; i < s->n_events; i++) {
        if (!s->events[i].is_rated && asks_about_person(&s->events[i]))
            cb(ctx, (struct default_key){OF_EVENT, s->events[i].name, "rated", NULL});
    }
}

/* --- the canonical text, which has one line for each identity, trait and event --- */

/* The text behind the first `part`; NULL data: there is none. */
static struct bytes behind(struct bytes text, const char *part)
{
    const size_t n = strlen(part);
    for (size_t at = 0; at + n <= text.len; at++) {
        if (memcmp(text.data + at, part, n) == 0)
            return bytes_of(text.data + at + n, text.len - at - n);
    }
    return bytes_of(NULL, 0);
}

/* The rest of the owner's line, from where a key may stand. NULL data: it has no line. */
static struct bytes keys_of(struct bytes text, struct default_key d)
{
    char head[NAME_MAX_LEN + 16];
    (void)snprintf(head, sizeof head, d.owner == OF_EVENT ? "  %s: {" : "  - {name: %s, ", d.name);
    struct bytes rest = behind(behind(text, SECTIONS[d.owner]), head);
    const uint8_t *end = rest.data ? memchr(rest.data, '\n', rest.len) : NULL;
    return end ? bytes_of(rest.data, (size_t)(end - rest.data)) : bytes_of(NULL, 0);
}

/* --- adding --- */

struct adding {
    struct schema_version *v;
    struct buf *gains;
    struct bytes in_force;
    int32_t first_day;
};

/* A day that is in force stays. */
static void write_pair(const struct adding *a, struct default_key d, char *out, size_t size)
{
    const struct bytes stated = behind(keys_of(a->in_force, d), "rated: {");
    const uint8_t *end = stated.data ? memchr(stated.data, '}', stated.len) : NULL;
    if (d.value)
        (void)snprintf(out, size, "%s: %s", d.key, d.value);
    else if (end)
        (void)snprintf(out, size, "%s: {%.*s}", d.key, (int)(end - stated.data),
                       (const char *)stated.data);
    else
        (void)snprintf(out, size, "%s: {from: %s}", d.key, iso_time_date(a->first_day).text);
}

/* The parser refuses a key that is there already, and one that does not fit. */
static void add(void *ctx, struct default_key d)
{
    struct adding *a = ctx;
    const struct bytes text = schema_version_text(a->v), keys = keys_of(text, d);
    struct schema_version *next = NULL;
    struct buf edited = {0};
    struct error unheard;
    char pair[64], line[NAME_MAX_LEN + 96];
    write_pair(a, d, pair, sizeof pair);
    if (!keys.data || behind(keys, pair).data)
        return;
    const size_t at = (size_t)(keys.data - text.data);
    buf_put(&edited, text.data, at);
    text_put(&edited, pair);
    text_put(&edited, ", ");
    buf_put(&edited, keys.data, text.len - at);
    if (schema_version_open(a->v->number, buf_bytes(&edited), &next, &unheard) == ERR_OK) {
        schema_version_drop(a->v);
        a->v = next;
        (void)snprintf(line, sizeof line, "%s %s: %s\n", OWNERS[d.owner], d.name, pair);
        if (a->gains)
            text_put(a->gains, line);
    }
    buf_free(&edited);
}

void schema_defaults_add(struct schema_version **v, struct bytes in_force, int32_t first_day,
                         struct buf *gains)
{
    struct adding a = {schema_version_keep(*v), gains, in_force, first_day};
    each_default(schema_version_schema(*v), add, &a);
    schema_version_drop(*v);
    *v = a.v;
}

void schema_defaults_put(struct bytes text, struct bytes in_force, struct buf *out)
{
    struct schema_version *v = NULL;
    struct error unheard;
    if (schema_version_open(0, text, &v, &unheard) == ERR_OK) {
        schema_defaults_add(&v, in_force, 0, NULL);
        text = schema_version_text(v);
    }
    buf_put(out, text.data, text.len);
    schema_version_drop(v);
}

bool schema_defaults_give(struct bytes text, struct bytes in_force)
{
    struct buf whole = {0};
    if (text.len >= in_force.len)
        return bytes_equal(text, in_force);
    schema_defaults_put(text, in_force, &whole);
    const bool gives = bytes_equal(buf_bytes(&whole), in_force);
    buf_free(&whole);
    return gives;
}

/* --- the other value --- */

struct refusing {
    struct comparing c;
    struct bytes was, now;
};

static bool is_off(struct bytes text, struct default_key d)
{
    static const char *const NO[] = {"false", "False", "FALSE", "refuse"};
    char pair[64];
    bool is_stated = false;
    for (size_t i = 0; i < sizeof NO / sizeof *NO; i++) {
        (void)snprintf(pair, sizeof pair, "%s: %s", d.key, NO[i]);
        is_stated |= behind(keys_of(text, d), pair).data != NULL;
    }
    return is_stated;
}

static void refuse_off(void *ctx, struct default_key d)
{
    const struct refusing *r = ctx;
    if (is_off(r->now, d) && !is_off(r->was, d))
        say(&r->c, SCHEMA_REFUSED,
            CODED(default_key_off, "'%s' cannot be turned off for '%s'. Leave the key out."), d.key,
            d.name);
}

static bool has_condition(const struct schema_event *e, struct bytes condition)
{
    for (size_t i = 0; e && i < e->n_earn; i++) {
        if (bytes_equal(e->earn[i].condition, condition))
            return true;
    }
    return false;
}

/* No rating could tell which value such a trait had at an order's time. */
static void refuse_timeless(const struct comparing *c, const struct schema_event *was,
                            const struct schema_earn *rule)
{
    for (size_t i = 0; i < rule->n_where && !has_condition(was, rule->condition); i++) {
        const struct schema_trait *t = rule->where[i].trait;
        if (t && (t->merge == MERGE_MIN || t->merge == MERGE_MAX || t->merge == MERGE_SUM))
            say(c, SCHEMA_REFUSED,
                CODED(if_needs_times, "'if' cannot test '%s', because a trait that merges by min, "
                                      "max or sum keeps no times. Test one that merges by latest."),
                t->name);
    }
}

void schema_defaults_compare(const struct cluster_config *was, const struct cluster_config *now,
                             schema_change_cb cb, void *ctx)
{
    struct refusing r = {{cb, ctx}, was ? was->schema_text : bytes_of(NULL, 0), now->schema_text};
    each_default(&now->schema, refuse_off, &r);
    for (size_t i = 0; i < now->schema.n_events; i++) {
        const struct schema_event *e = &now->schema.events[i];
        for (size_t k = 0; k < e->n_earn; k++)
            refuse_timeless(&r.c, was ? schema_event_by_id(&was->schema, e->id) : NULL,
                            &e->earn[k]);
    }
}
