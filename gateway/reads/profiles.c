/* One profile: as `oneidctl get --json` has it, and through Segment's Profile API. */
#include "ask.h"

#include <formats/profile_api.h>
#include <formats/sdk.h>
#include <reads/reads.h>

#include <stdlib.h>

enum { PAGE_MAX = 200, NEXT_DIGITS_MAX = 9 };

/* --- naming the person --- */

struct person {
    struct oneid_identity id; /* `ns` NULL: by One-ID */
    uint64_t one_id;
};

static const char *copy_text(struct exchange *x, const void *data, size_t len)
{
    return memcpy(exchange_alloc(x, len + 1), data, len);
}

/* False: ENDS the exchange. */
static bool find_person(const struct ask *a, struct person *out)
{
    const char *in_path = exchange_param(a->x, "key"), *key = in_path ? in_path : a->query.key;
    *out = (struct person){0};
    if (!ask_require(a, "key", key))
        return false;
    if (oneid_parse(key + (strncmp(key, "one_id:", 7) == 0 ? 7 : 0), &out->one_id))
        return true;
    const char *colon = strchr(key, ':');
    if (!colon || colon == key) {
        exchange_fail(a->x, 400, "invalid",
                      "key: expected namespace:value, or a One-ID of 16 hex digits");
        return false;
    }
    if (in_path && !exchange_gateway(a->x)->self->identities_in_urls) {
        exchange_fail(
            a->x, 403, "identity_in_url",
            "this gateway takes no identities in URLs: use POST /v1/profiles, or a One-ID");
        return false;
    }
    out->id = (struct oneid_identity){copy_text(a->x, key, (size_t)(colon - key)),
                                      oneid_str_of(colon + 1)};
    return true;
}

static struct oneid_call *start_get(const struct ask *a, const struct person *p)
{
    return oneid_get(a->client, p->id.ns ? &p->id : NULL, p->one_id, 0);
}

/* --- the profile --- */

static void write_profile(struct emit *e, const struct oneid_result *r, const struct ask *a)
{
    emit_object(e, NULL);
    profile_emit(e, oneid_result_profile(r), a->query.fields.is_given ? &a->query.fields : NULL);
    emit_end(e);
}

void reads_profile(struct exchange *x)
{
    struct person person;
    if (exchange_query(x, "key")) {
        exchange_fail(x, 400, "invalid", "key: belongs in the body or the path");
        return;
    }
    struct ask *a = ask_begin(x, exchange_param(x, "key") ? "fields" : "key, fields");
    if (a && find_person(a, &person))
        ask_call(a, start_get(a, &person), write_profile);
}

/* --- Segment's Profile API --- */

struct resource {
    const char *allowed;
    profile_api_cb write;
};

static void put(struct buf *out, const char *text)
{
    buf_put(out, text, strlen(text));
}

/* The next page names the person by One-ID, and keeps the other parameters. */
static void put_next_url(struct buf *out, const struct exchange *x, one_id person, size_t next)
{
    char text[32];
    const char *host = exchange_header(x, "Host");
    if (host) {
        put(out, exchange_scheme(x));
        put(out, "://");
        put(out, host);
    }
    put(out, "/v1/spaces/-/collections/users/profiles/one_id:");
    oneid_format(person, text);
    put(out, text);
    put(out, strrchr(exchange_route(x)->path, '/'));
    (void)snprintf(text, sizeof text, "?next=%zu", next);
    put(out, text);
    for (const char *rest = exchange_raw_query(x); *rest;) {
        size_t len = strcspn(rest, "&");
        if (strncmp(rest, "next=", 5) != 0) {
            put(out, "&");
            buf_put(out, rest, len);
        }
        rest += len + (rest[len] == '&');
    }
    buf_put_u8(out, 0);
}

static void write_resource(struct emit *e, const struct oneid_result *r, const struct ask *a)
{
    const struct query *q = &a->query;
    const struct resource *resource = a->ctx;
    struct buf url = {0};
    struct profile_api_page page = {.include = &q->include,
                                    .exclude = &q->exclude,
                                    .skip = q->next ? strtoul(q->next, NULL, 10) : 0,
                                    .limit = q->limit && q->limit < PAGE_MAX ? q->limit : PAGE_MAX};
    put_next_url(&url, a->x, oneid_result_one_id(r), page.skip + page.limit);
    page.url = (const char *)url.data;
    if (q->class)
        profile_api_audiences(e, oneid_result_preview(r), &page);
    else
        resource->write(e, oneid_result_profile(r), &page);
    buf_free(&url);
}

/* The preview of an erase changes nothing, and has the saved segments that the person is in. */
static struct oneid_call *start_audiences(const struct ask *a, const struct person *p)
{
    struct oneid_change change = {.size = sizeof change,
                                  .kind = ONEID_ERASE,
                                  .ids = &p->id,
                                  .n_ids = p->id.ns != NULL,
                                  .one_id = p->one_id};
    return oneid_preview_change(a->client, &change, 0);
}

/* Segment's two types name the namespaces that its events use, unless the schema has them. */
static const char *namespace_of_type(const struct cluster_config *c, const char *type)
{
    struct sdk_rules rules = {.schema = &c->schema, .mapping = &c->mapping};
    if (!type || schema_namespace_by_name(&c->schema, bytes_of_str(type)))
        return type;
    if (strcmp(type, "user_id") == 0)
        return sdk_user_namespace(&rules);
    return strcmp(type, "anonymous_id") == 0 ? sdk_anonymous_namespace(&rules) : type;
}

static void get_resource(struct exchange *x, const struct resource *resource)
{
    struct person person;
    struct ask *a = ask_begin(x, resource->allowed);
    if (!a || !find_person(a, &person))
        return;
    const struct query *q = &a->query;
    a->ctx = resource;
    person.id.ns = namespace_of_type(exchange_gateway(x)->config, person.id.ns);
    if (q->next && (q->next[strspn(q->next, "0123456789")] || strlen(q->next) > NEXT_DIGITS_MAX))
        exchange_fail(x, 400, "invalid", "next: expected the cursor of the page before");
    else if (q->class && strcmp(q->class, "audience") != 0)
        exchange_fail(x, 400, "invalid", "class: expected audience");
    else
        ask_call(a, q->class ? start_audiences(a, &person) : start_get(a, &person), write_resource);
}

void reads_traits(struct exchange *x)
{
    static const struct resource TRAITS = {"include, class, limit, next", profile_api_traits};
    get_resource(x, &TRAITS);
}

void reads_external_ids(struct exchange *x)
{
    static const struct resource IDS = {"include, limit, next", profile_api_external_ids};
    get_resource(x, &IDS);
}

void reads_events(struct exchange *x)
{
    static const struct resource EVENTS = {"include, exclude, limit, next", profile_api_events};
    get_resource(x, &EVENTS);
}

void reads_metadata(struct exchange *x)
{
    static const struct resource METADATA = {"", profile_api_metadata};
    get_resource(x, &METADATA);
}

void reads_links(struct exchange *x)
{
    static const struct resource LINKS = {"limit, next", profile_api_links};
    get_resource(x, &LINKS);
}
