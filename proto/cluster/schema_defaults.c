#include <cluster/schema_defaults.h>

#include "schema_comparing.h"

#include <base/coded.h>
#include <base/text.h>

#include <stdio.h>
#include <string.h>

enum owner { OF_IDENTITY, OF_TRAIT, OF_EVENT };
static const char *const OWNERS[] = {"identity", "trait", "event"};
static const char *const SECTIONS[] = {"\nidentities:\n", "\ntraits:\n", "\nevents:\n"};

struct default_key {
    enum owner owner;
    const char *name, *key, *value;
};
typedef void default_cb(void *ctx, struct default_key d);

/* --- which keys --- */

static void each_of_phones(const struct schema *s, const struct schema_namespace *ns,
                           default_cb *cb, void *ctx)
{
    if (ns->normalize != NORMALIZE_PHONE)
        return;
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
};

/* The parser refuses a key that is there already, and one that does not fit. */
static void add(void *ctx, struct default_key d)
{
    struct adding *a = ctx;
    const struct bytes text = schema_version_text(a->v), keys = keys_of(text, d);
    struct schema_version *next = NULL;
    struct buf edited = {0};
    struct error unheard;
    char pair[64], line[NAME_MAX_LEN + 96];
    (void)snprintf(pair, sizeof pair, "%s: %s", d.key, d.value);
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

void schema_defaults_add(struct schema_version **v, struct buf *gains)
{
    struct adding a = {schema_version_keep(*v), gains};
    each_default(schema_version_schema(*v), add, &a);
    schema_version_drop(*v);
    *v = a.v;
}

void schema_defaults_put(struct bytes text, struct buf *out)
{
    struct schema_version *v = NULL;
    struct error unheard;
    if (schema_version_open(0, text, &v, &unheard) == ERR_OK) {
        schema_defaults_add(&v, NULL);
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
    schema_defaults_put(text, &whole);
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

void schema_defaults_compare(const struct cluster_config *was, const struct cluster_config *now,
                             schema_change_cb cb, void *ctx)
{
    struct refusing r = {{cb, ctx}, was ? was->schema_text : bytes_of(NULL, 0), now->schema_text};
    each_default(&now->schema, refuse_off, &r);
}
