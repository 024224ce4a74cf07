/* One person: as `oneidctl get --json` and `history --json` show them, and through Segment's
 * Profile API. */
#include "ask.h"

#include <base/text.h>
#include <formats/consents.h>
#include <formats/history.h>
#include <formats/profile_api.h>
#include <formats/sdk.h>
#include <formats/sidebar.h>
#include <lists/lists.h>
#include <mask/mask.h>
#include <reads/reads.h>
#include <base/coded.h>

#include <stdlib.h>

enum { PAGE_MAX = 200, NEXT_DIGITS_MAX = 9 };

/* --- naming the person --- */

struct person {
    struct oneid_identity id; /* `ns` NULL: by One-ID */
    uint64_t one_id;
};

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
        exchange_fail(
            a->x, 400, "invalid",
            CODED(person_key_form, "key: expected namespace:value, or a One-ID of 16 hex digits"));
        return false;
    }
    if (in_path && !exchange_gateway(a->x)->self->identities_in_urls) {
        exchange_fail(
            a->x, 403, "identity_in_url",
            "this gateway takes no identities in URLs: use POST /v1/profiles, or a One-ID");
        return false;
    }
    out->id = (struct oneid_identity){exchange_keep(a->x, bytes_of(key, (size_t)(colon - key))),
                                      oneid_str_of(colon + 1)};
    return true;
}

static struct oneid_call *start_get(const struct ask *a, const struct person *p)
{
    return oneid_get(exchange_client(a->x), p->id.ns ? &p->id : NULL, p->one_id, 0);
}

/* --- the profile --- */

static void write_profile(struct emit *e, const struct oneid_result *r, const struct ask *a)
{
    const struct names *fields = &a->query.fields;
    const struct recommend_fields *lists = a->ctx;
    emit_object(e, NULL);
    if (oneid_result_sidebar(r)) {
        struct oneid_sidebar sidebar = mask_sidebar(mask_of(a->x), oneid_result_sidebar(r));
        recommend_fields_note(lists, &sidebar);
        sidebar_emit(e, &sidebar, fields, NULL);
        recommend_fields_emit(e, lists);
    } else {
        struct oneid_profile profile = mask_profile(mask_of(a->x), oneid_result_profile(r));
        if (fields->is_given) /* it names only the One-ID */
            sidebar_emit(e, &(struct oneid_sidebar){.profile = &profile}, fields, NULL);
        else
            profile_emit(e, &profile, NULL);
    }
    emit_end(e);
}

static struct oneid_call *start_sidebar(struct ask *a, const struct person *p)
{
    const struct names *fields = &a->query.fields;
    return oneid_get_sidebar(exchange_client(a->x), p->id.ns ? &p->id : NULL, p->one_id,
                             fields->names, fields->n, 0);
}

static void read_profile(void *ctx)
{
    struct ask *a = ctx;
    const struct recommend_fields *lists = a->ctx;
    const struct person person = {lists->id, lists->one_id};
    ask_call(a, a->query.fields.n ? start_sidebar(a, &person) : start_get(a, &person),
             write_profile);
}

static void get_profile(struct exchange *x)
{
    struct person person;
    struct error err;
    if (exchange_query(x, "key")) {
        exchange_fail(x, 400, "invalid", "key: belongs in the body or the path");
        return;
    }
    struct ask *a = ask_begin(x, exchange_param(x, "key") ? "fields" : "key, fields");
    if (!a || !find_person(a, &person))
        return;
    struct recommend_fields *lists = exchange_alloc(x, sizeof *lists);
    *lists = (struct recommend_fields){
        .arena = exchange_arena(x), .id = person.id, .one_id = person.one_id};
    a->ctx = lists;
    if (recommend_fields_take(lists, &a->query.fields, &err) == ERR_OK)
        lists_read(x, lists, read_profile, a);
    else
        exchange_fail_input(x, &err);
}

void reads_profile(struct exchange *x)
{
    mask_then(x, get_profile);
}

/* --- the history --- */

static void write_history(struct emit *e, const struct oneid_result *r, const struct ask *a)
{
    const struct oneid_history_page *page = mask_history(mask_of(a->x), oneid_result_history(r));
    history_emit_begin(e, oneid_result_one_id(r), page);
    history_emit_items(e, page, NULL);
    history_emit_end(e, oneid_result_cursor(r));
}

static struct oneid_call *start_history(const struct ask *a, const struct person *p,
                                        const struct oneid_history_query *query)
{
    return oneid_history(exchange_client(a->x), p->id.ns ? &p->id : NULL, p->one_id, query, 0);
}

void reads_history(struct exchange *x)
{
    struct person person;
    struct ask *a = ask_begin(x, "event, limit, cursor");
    if (!a || !find_person(a, &person))
        return;
    struct oneid_history_query query = {.size = sizeof query,
                                        .events = a->query.event.names,
                                        .n_events = a->query.event.n,
                                        .limit = a->query.limit,
                                        .cursor = a->query.cursor};
    ask_call(a, start_history(a, &person, &query), write_history);
}

/* --- consent --- */

static void write_consents(struct emit *e, const struct oneid_result *r, const struct ask *a)
{
    struct oneid_consents shown = mask_consents(mask_of(a->x), oneid_result_consents(r));
    consents_emit(e, oneid_result_one_id(r), &shown);
}

static void get_consents(struct exchange *x)
{
    struct person p;
    struct ask *a = ask_begin(x, "");
    if (a && find_person(a, &p))
        ask_call(a, oneid_get_consents(exchange_client(x), p.id.ns ? &p.id : NULL, p.one_id, 0),
                 write_consents);
}

void reads_consent(struct exchange *x)
{
    mask_then(x, get_consents);
}

/* --- Segment's Profile API --- */

/* The schema's name for one of Segment's. */
typedef const char *(*translate_cb)(const struct cluster_config *c, const char *name);

struct resource {
    const char *allowed;
    profile_api_cb write;
    translate_cb to_schema; /* for `include` and `exclude`; NULL: the names are the same */
};

/* The next page names the person by One-ID, and keeps the other parameters. */
static void put_next_url(struct buf *out, const struct exchange *x, one_id person, const char *next)
{
    char text[17];
    const char *host = exchange_header(x, "Host");
    if (host) {
        text_put(out, exchange_scheme(x));
        text_put(out, "://");
        text_put(out, host);
    }
    text_put(out, "/v1/spaces/-/collections/users/profiles/one_id:");
    oneid_format(person, text);
    text_put(out, text);
    text_put(out, strrchr(exchange_route(x)->path, '/'));
    text_put(out, "?next=");
    text_put(out, next);
    for (const char *rest = exchange_raw_query(x); *rest;) {
        size_t len = strcspn(rest, "&");
        if (strncmp(rest, "next=", 5) != 0) {
            text_put(out, "&");
            buf_put(out, rest, len);
        }
        rest += len + (rest[len] == '&');
    }
    buf_put_u8(out, 0);
}

static uint32_t page_limit(const struct query *q)
{
    return q->limit && q->limit < PAGE_MAX ? q->limit : PAGE_MAX;
}

static void write_resource(struct emit *e, const struct oneid_result *r, const struct ask *a)
{
    const struct query *q = &a->query;
    const struct resource *resource = a->ctx;
    struct buf url = {0};
    struct profile_api_page page = {.include = &q->include,
                                    .exclude = &q->exclude,
                                    .skip = q->next ? strtoul(q->next, NULL, 10) : 0,
                                    .limit = page_limit(q)};
    char next[24];
    (void)snprintf(next, sizeof next, "%zu", page.skip + page.limit);
    put_next_url(&url, a->x, oneid_result_one_id(r), next);
    page.url = (const char *)url.data;
    if (q->class) {
        profile_api_audiences(e, oneid_result_preview(r), &page);
    } else {
        struct oneid_profile profile = mask_profile(mask_of(a->x), oneid_result_profile(r));
        resource->write(e, &profile, &page);
    }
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
    return oneid_preview_change(exchange_client(a->x), &change, 0);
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

static const char *event_of_name(const struct cluster_config *c, const char *name)
{
    return sdk_event_name(&(struct sdk_rules){.schema = &c->schema, .mapping = &c->mapping}, name);
}

static void translate(const struct exchange *x, struct names *list, translate_cb to_schema)
{
    for (size_t i = 0; to_schema && i < list->n; i++)
        list->names[i] = to_schema(exchange_gateway(x)->config, list->names[i]);
}

/* False: ENDS the exchange. */
static bool find_user(const struct ask *a, struct person *out)
{
    if (!find_person(a, out))
        return false;
    out->id.ns = namespace_of_type(exchange_gateway(a->x)->config, out->id.ns);
    return true;
}

/* NULL: ENDS the exchange. */
static struct ask *begin_resource(struct exchange *x, const struct resource *resource,
                                  struct person *person)
{
    struct ask *a = ask_begin(x, resource->allowed);
    if (!a || !find_user(a, person))
        return NULL;
    a->ctx = resource;
    translate(x, &a->query.include, resource->to_schema);
    translate(x, &a->query.exclude, resource->to_schema);
    return a;
}

static bool is_offset(const char *next)
{
    return !next[strspn(next, "0123456789")] && strlen(next) <= NEXT_DIGITS_MAX;
}

static void get_resource(struct exchange *x, const struct resource *resource)
{
    struct person person;
    struct ask *a = begin_resource(x, resource, &person);
    if (!a)
        return;
    const struct query *q = &a->query;
    if (q->next && !is_offset(q->next))
        exchange_fail(x, 400, "invalid", "next: expected the cursor of the page before");
    else if (q->class && strcmp(q->class, "audience") != 0)
        exchange_fail(x, 400, "invalid", "class: expected audience");
    else
        ask_call(a, q->class ? start_audiences(a, &person) : start_get(a, &person), write_resource);
}

void reads_traits(struct exchange *x)
{
    static const struct resource TRAITS = {"include, class, limit, next", profile_api_traits, NULL};
    get_resource(x, &TRAITS);
}

static void get_external_ids(struct exchange *x)
{
    static const struct resource IDS = {"include, limit, next", profile_api_external_ids,
                                        namespace_of_type};
    get_resource(x, &IDS);
}

void reads_external_ids(struct exchange *x)
{
    mask_then(x, get_external_ids);
}

static void write_events(struct emit *e, const struct oneid_result *r, const struct ask *a)
{
    struct buf url = {0};
    put_next_url(&url, a->x, oneid_result_one_id(r), oneid_result_cursor(r));
    profile_api_history(e, oneid_result_history(r), oneid_result_cursor(r), (const char *)url.data,
                        page_limit(&a->query));
    buf_free(&url);
}

/* A history refuses the name of an event that the schema lacks. Segment's API takes any name. */
static bool get_last_events(struct ask *a, enum oneid_code code)
{
    struct person person;
    if (code != ONEID_ERR_INVALID)
        return false;
    a->recover = NULL;
    if (find_user(a, &person))
        ask_call(a, start_get(a, &person), write_resource);
    return true;
}

void reads_events(struct exchange *x)
{
    static const struct resource EVENTS = {"include, exclude, limit, next", profile_api_events,
                                           event_of_name};
    struct person person;
    struct ask *a = begin_resource(x, &EVENTS, &person);
    if (!a)
        return;
    const struct query *q = &a->query;
    bool is_first = !q->next || !q->next[0];
    if (!is_first && is_offset(q->next)) { /* a page of get_last_events came before */
        ask_call(a, start_get(a, &person), write_resource);
        return;
    }
    struct oneid_history_query query = {.size = sizeof query,
                                        .events = q->include.names,
                                        .n_events = q->include.n,
                                        .excluded = q->exclude.names,
                                        .n_excluded = q->exclude.n,
                                        .limit = page_limit(q),
                                        .with_last = true,
                                        .cursor = q->next};
    a->recover = is_first ? get_last_events : NULL;
    ask_call(a, start_history(a, &person, &query), write_events);
}

void reads_metadata(struct exchange *x)
{
    static const struct resource METADATA = {"", profile_api_metadata, NULL};
    get_resource(x, &METADATA);
}

void reads_links(struct exchange *x)
{
    static const struct resource LINKS = {"limit, next", profile_api_links, NULL};
    get_resource(x, &LINKS);
}
