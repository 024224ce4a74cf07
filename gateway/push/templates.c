#include <push/templates.h>

#include <lists/lists.h>
#include <base/coded.h>
#include <base/iso_time.h>
#include <formats/value.h>
#include <http/allowance.h>
#include <mask/mask.h>
#include <proto/grant.h>
#include <push/stored.h>
#include <review/letters.h>
#include <review/specimen.h>

#include <jansson.h>
#include <stdlib.h>

enum { BODY_MAX = 64 << 10 };

struct request {
    struct exchange *x;
    struct specimen specimen;
    struct oneid_identity id;
    const char *unsaved; /* the definition; NULL: the directory has it */
    void (*then)(void *request);
};

static const struct oneid_directory_entry *entry_of(const struct exchange *x, const char *name)
{
    return mirror_find(exchange_gateway(x)->mirror, ONEID_ENTRY_TEMPLATE, name);
}

static enum error_code find(void *x, const char *name, struct bytes *out, struct error *err)
{
    const struct oneid_directory_entry *e = entry_of(x, name);
    (void)err;
    if (e)
        *out = bytes_of_str_of(e->value);
    return e ? ERR_OK : ERR_NOT_FOUND;
}

/* It lacks the channels. */
static struct letters_shelf shelf_of(struct exchange *x)
{
    return (struct letters_shelf){
        .find = find, .ctx = x, .is_scoped = grant_is_scoped(exchange_limits(x)->grant)};
}

enum error_code templates_copy(struct exchange *x, const struct schema *schema,
                               struct automation *a, struct arena *arena, struct error *err)
{
    struct letters_shelf shelf = shelf_of(x);
    shelf.config = stored_join_file(exchange_gateway(x), arena);
    shelf.schema = schema;
    return letters_copy(&shelf, a, arena, err);
}

/* False: ENDS the exchange. */
static bool require(struct exchange *x, struct message_template *out)
{
    const struct letters_shelf shelf = shelf_of(x);
    struct error err;
    if (letters_find(&shelf, exchange_param(x, "name"), exchange_arena(x), out, &err) == ERR_OK)
        return true;
    if (err.code == ERR_NOT_FOUND)
        exchange_fail(x, 404, "not_found", "%s", err.msg);
    else
        exchange_fail_input(x, &err);
    return false;
}

/* --- reading --- */

static void emit_template(struct emit *e, const struct message_template *t, uint64_t version)
{
    emit_object(e, NULL);
    emit_string(e, "name", t->name);
    emit_unsigned(e, "version", version);
    template_emit(e, "definition", t);
    emit_end(e);
}

static void answer(struct exchange *x, const struct message_template *t, uint64_t version)
{
    struct emit e;
    emit_init(&e, exchange_out(x));
    emit_template(&e, t, version);
    exchange_send(x, 200, EXCHANGE_JSON);
}

static void list(void *x)
{
    const struct mirror *m = exchange_gateway(x)->mirror;
    const struct letters_shelf shelf = shelf_of(x);
    struct emit e = emit_begin(exchange_out(x));
    emit_array(&e, "templates");
    for (size_t i = 0; i < mirror_count(m, ONEID_ENTRY_TEMPLATE); i++) {
        const struct oneid_directory_entry *entry = mirror_at(m, ONEID_ENTRY_TEMPLATE, i);
        struct arena arena = {0};
        struct message_template t;
        struct error err;
        if (letters_find(&shelf, entry->name, &arena, &t, &err) == ERR_OK)
            emit_template(&e, &t, entry->version);
        arena_close(&arena);
    }
    emit_end(&e);
    emit_end(&e);
    exchange_send(x, 200, EXCHANGE_JSON);
}

void templates_list(struct exchange *x)
{
    mirror_sync(x, list, x);
}

static void show(void *x)
{
    struct message_template t;
    if (require(x, &t))
        answer(x, &t, entry_of(x, t.name)->version);
}

void templates_get(struct exchange *x)
{
    mirror_sync(x, show, x);
}

/* --- the specimen, for a preview and before a write --- */

static void advance(void *request);

static void on_result(void *ctx, const struct oneid_result *r)
{
    struct request *q = ctx;
    const struct oneid_sidebar *person = oneid_result_sidebar(r);
    if (person) {
        const struct oneid_sidebar masked = mask_sidebar(mask_of(q->x), person);
        allowance_note_person(q->x, person->profile->one_id);
        specimen_take_person(&q->specimen, &masked);
    } else {
        specimen_take(&q->specimen, r);
    }
    advance(q);
}

static void advance(void *request)
{
    struct request *q = request;
    struct specimen *s = &q->specimen;
    if (s->code != ONEID_OK) {
        exchange_fail_call(q->x, s->code, s->error.msg);
    } else if (specimen_is_over(s)) {
        q->then(q);
    } else {
        /* A scope cannot read the schema's text. The person is read with the caller's rights. */
        const bool is_own = s->stage == SPECIMEN_SCHEMA && shelf_of(q->x).is_scoped;
        struct oneid_client *client =
            is_own ? exchange_gateway(q->x)->client : exchange_client(q->x);
        enum oneid_code code = oneid_then(specimen_ask(s, client), on_result, q);
        if (code != ONEID_OK)
            exchange_fail_call(q->x, code, oneid_error_text());
    }
}

static void begin(void *ctx)
{
    struct request *q = ctx;
    struct specimen *s = &q->specimen;
    const struct gateway *g = exchange_gateway(q->x);
    const struct oneid_directory_entry *labels =
        mirror_find(g->mirror, ONEID_ENTRY_LABELS, "labels");
    struct error err;
    s->arena = exchange_arena(q->x);
    s->config = stored_join_file(g, s->arena);
    if (labels)
        s->labels = bytes_of_str(exchange_keep(q->x, bytes_of_str_of(labels->value)));
    if (q->unsaved && template_parse(exchange_param(q->x, "name"), bytes_of_str(q->unsaved),
                                     s->arena, &s->template, &err) != ERR_OK)
        exchange_fail_input(q->x, &err);
    else if (q->unsaved || require(q->x, &s->template))
        lists_read(q->x, specimen_lists(s), advance, q);
}

static void answer_preview(void *ctx)
{
    const struct request *q = ctx;
    struct emit e;
    emit_init(&e, exchange_out(q->x));
    specimen_emit(&e, &q->specimen);
    exchange_send(q->x, 200, EXCHANGE_JSON);
}

/* False: it is no key. */
static bool read_key(struct request *q, const char *key)
{
    const size_t len = strcspn(key, ":");
    if (!key[len])
        return oneid_parse(key, &q->specimen.one_id) && q->specimen.one_id != 0;
    q->id = (struct oneid_identity){exchange_keep(q->x, bytes_of(key, len)),
                                    oneid_str_of(exchange_keep(q->x, bytes_of_str(key + len + 1)))};
    q->specimen.id = &q->id;
    return true;
}

static void preview(struct exchange *x)
{
    const struct bytes text = exchange_body(x);
    json_t *body = text.len <= BODY_MAX
                       ? json_loadb((const char *)text.data, text.len, JSON_REJECT_DUPLICATES, NULL)
                       : NULL,
           *definition = NULL;
    struct request *q = exchange_alloc(x, sizeof *q);
    const char *key = NULL, *kind = NULL, *day = NULL;
    *q = (struct request){.x = x, .then = answer_preview};
    if (*exchange_raw_query(x) ||
        json_unpack(body, "{s?s, s?s, s?s, s?o !}", "key", &key, "coupon", &kind, "day", &day,
                    "definition", &definition) != 0 ||
        (key && !read_key(q, key)) ||
        (day && !iso_time_parse_day(bytes_of_str(day), &q->specimen.day))) {
        exchange_fail(x, 400, "invalid",
                      CODED(template_preview_form,
                            "expected only a body, which may have 'key' (namespace:value, or a "
                            "One-ID), 'coupon', 'day' (a date) and 'definition'"));
    } else {
        char *unsaved = definition ? json_dumps(definition, JSON_COMPACT | JSON_ENCODE_ANY) : NULL;
        q->unsaved = unsaved ? exchange_keep(x, bytes_of_str(unsaved)) : NULL;
        q->specimen.kind = kind ? exchange_keep(x, bytes_of_str(kind)) : NULL;
        free(unsaved);
        mirror_sync(x, begin, q);
    }
    json_decref(body);
}

void templates_preview(struct exchange *x)
{
    mask_then(x, preview);
}

/* --- writing --- */

/* An empty `json` removes it. */
static void write_entry(struct exchange *x, struct bytes json, mirror_written_cb done, void *ctx)
{
    const struct oneid_directory_entry *old = entry_of(x, exchange_param(x, "name"));
    const struct oneid_entry_change change = {.size = sizeof change,
                                              .kind = ONEID_ENTRY_TEMPLATE,
                                              .remove = json.len == 0,
                                              .name = exchange_param(x, "name"),
                                              .value = {(const char *)json.data, json.len},
                                              .replaces = old ? old->version : 0};
    mirror_write(x, &change, done, ctx);
}

static void on_saved(void *ctx, uint64_t version)
{
    const struct request *q = ctx;
    answer(q->x, &q->specimen.template, version);
}

static void save(void *ctx)
{
    struct request *q = ctx;
    struct buf json = {0};
    struct emit e;
    emit_init_buf(&e, &json);
    template_emit(&e, NULL, &q->specimen.template);
    write_entry(q->x, buf_bytes(&json), on_saved, q);
    buf_free(&json);
}

/* Templates belong to the whole brand. True: ENDS the exchange. */
static bool refuse_scope(struct exchange *x)
{
    const bool is_scoped = shelf_of(x).is_scoped;
    if (is_scoped)
        exchange_fail(
            x, 403, "forbidden",
            CODED(template_needs_no_scope, "an account with a scope cannot change templates"));
    return is_scoped;
}

void templates_put(struct exchange *x)
{
    struct request *q = exchange_alloc(x, sizeof *q);
    *q = (struct request){.x = x, .unsaved = exchange_keep(x, exchange_body(x)), .then = save};
    if (!refuse_scope(x))
        mirror_sync(x, begin, q);
}

static void on_dropped(void *x, uint64_t version)
{
    (void)version;
    exchange_send(x, 204, NULL);
}

static void drop(void *x)
{
    struct message_template t;
    if (require(x, &t))
        write_entry(x, bytes_of(NULL, 0), on_dropped, x);
}

void templates_drop(struct exchange *x)
{
    if (!refuse_scope(x))
        mirror_sync(x, drop, x);
}
