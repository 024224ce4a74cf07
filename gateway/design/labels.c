/* The labels of fields and values: one entry of the directory. */
#include <design/design.h>

#include <formats/design.h>
#include <http/mirror.h>
#include <ingest/schema.h>
#include <proto/grant.h>
#include <base/coded.h>

static const char ENTRY_NAME[] = "labels";

struct labels {
    struct bytes json;
    uint64_t version;
};

static struct labels labels_of(const struct exchange *x)
{
    const struct oneid_directory_entry *e =
        mirror_find(exchange_gateway(x)->mirror, ONEID_ENTRY_LABELS, ENTRY_NAME);
    return e ? (struct labels){bytes_of(e->value.data, e->value.len), e->version}
             : (struct labels){0};
}

/* A key begins with the name of its field. A restricted caller gets no key of an unknown field. */
static bool is_shown(void *x, const char *key)
{
    const struct grant *g = exchange_limits(x)->grant;
    if (!grant_hides(g))
        return true;
    const struct schema *s = intake_rules(x).schema;
    struct bytes head = bytes_of(key, strcspn(key, "."));
    struct bytes rest = bytes_of_str(key[head.len] ? key + head.len + 1 : "");
    const struct schema_namespace *ns = schema_namespace_by_name(s, head);
    bool is_trait = schema_trait_by_name(s, head), is_event = schema_event_by_name(s, head);
    if (is_trait || is_event)
        return (!is_trait || grant_may_see(g, DATUM_TRAIT, head)) &&
               (!is_event || grant_may_see(g, DATUM_EVENT, head));
    if (schema_consent_by_name(s, bytes_of_str(key)))
        return grant_may_see(g, DATUM_CONSENT, bytes_of_str(key));
    if (bytes_equal(head, bytes_of_str("tag")))
        return grant_may_see(g, DATUM_TAG, rest);
    if (bytes_equal(head, bytes_of_str("level")))
        return grant_may_see(g, DATUM_LEVEL, bytes_of_str(""));
    if (bytes_equal(head, bytes_of_str("channel")))
        return grant_may_see(g, DATUM_CHANNELS, bytes_of_str(""));
    return ns && grant_may_see_ids(g, ns);
}

static void answer(void *ctx, struct exchange *x)
{
    struct labels labels = labels_of(x);
    struct error err;
    (void)ctx;
    if (grant_check(exchange_limits(x)->grant, intake_rules(x).schema, &err) != ERR_OK) {
        exchange_fail(x, 403, "forbidden", CODED_AROUND(key_blocked, (1), "the key is blocked: %s"),
                      err.msg);
        return;
    }
    struct emit e = emit_begin(exchange_out(x));
    emit_unsigned(&e, "version", labels.version);
    emit_object(&e, "labels");
    design_emit_labels(&e, labels.json, is_shown, x);
    emit_end(&e);
    emit_end(&e);
    exchange_send(x, 200, EXCHANGE_JSON);
}

static void await_schema(void *x)
{
    intake_await(x, answer, NULL);
}

/* Every page reads them, so the copy serves, also during an outage. */
void design_labels_get(struct exchange *x)
{
    if (mirror_is_loaded(exchange_gateway(x)->mirror))
        await_schema(x);
    else
        mirror_sync(x, await_schema, x);
}

struct editor {
    struct exchange *x;
    unsigned n_tries;
};

static void on_written(void *editor, uint64_t version)
{
    (void)version;
    await_schema(((struct editor *)editor)->x);
}

/* All labels are one entry, so a write of other labels may come between. */
static void write_labels(void *editor)
{
    enum { TRIES_MAX = 32 };
    struct editor *d = editor;
    struct exchange *x = d->x;
    struct labels old = labels_of(x);
    struct bytes json;
    struct error err;
    if (design_change_labels(old.json, exchange_body(x), exchange_arena(x), &json, &err) !=
        ERR_OK) {
        if (err.code == ERR_CONFLICT)
            exchange_fail(x, 409, "conflict", "%s", err.msg);
        else
            exchange_fail_input(x, &err);
        return;
    }
    struct oneid_entry_change change = {.size = sizeof change,
                                        .kind = ONEID_ENTRY_LABELS,
                                        .name = ENTRY_NAME,
                                        .value = {(const char *)json.data, json.len},
                                        .replaces = old.version};
    mirror_update(x, &change, on_written, ++d->n_tries < TRIES_MAX ? write_labels : NULL, d);
}

void design_labels_put(struct exchange *x)
{
    struct editor *d = exchange_alloc(x, sizeof *d);
    d->x = x;
    mirror_sync(x, write_labels, d);
}
