#include <formats/query.h>

#include <base/arena_must.h>
#include <base/arguments.h>
#include <base/coded.h>
#include <base/text.h>
#include <formats/table_rows.h>
#include <oneid/oneid.h>

#include <jansson.h>
#include <stdio.h>
#include <stdlib.h>

enum kind { TEXT, LIST, LIMIT, FLAG, NESTED, TAGS, ARRAY, KEYS, VERSION };

static const char *const EXPECTED[] = {
    [TEXT] = "a text",
    [LIST] = "a list of up to 64 names",
    [LIMIT] = "a whole number from 1 to 10000",
    [FLAG] = "true or false",
    [NESTED] = "an object",
    [TAGS] = "a list of tags, or an object with the lists add and remove",
    [ARRAY] = "a list in a JSON body",
    [KEYS] = "a list of keys",
    [VERSION] = "the whole number that was read, or 0 for a new name",
};

#define ROW(name, kind) {#name, kind, offsetof(struct query, name)},
static const struct parameter {
    const char *name;
    enum kind kind;
    size_t offset;
} PARAMETERS[] = {
    /* clang-format off */
    ROW(key, TEXT) ROW(expr, TEXT) ROW(cursor, TEXT) ROW(format, TEXT) ROW(next, TEXT)
    ROW(source, TEXT) ROW(consent, TEXT) ROW(statement, TEXT) ROW(counter, TEXT) ROW(progress, FLAG)
    ROW(class, TEXT) ROW(fields, LIST) ROW(ids, LIST) ROW(by, LIST) ROW(include, LIST)
    ROW(exclude, LIST) ROW(limit, LIMIT) ROW(raw, FLAG) ROW(counts, FLAG) ROW(event, LIST)
    ROW(job, TEXT) ROW(tag, TEXT) ROW(untag, TEXT) ROW(segments, LIST)
    ROW(excel, FLAG) ROW(bom, FLAG) ROW(encoding, TEXT) ROW(measure, LIST) ROW(sort, TEXT)
    ROW(ascending, FLAG) ROW(days, LIMIT)
    ROW(text, TEXT) ROW(action, TEXT) ROW(other, TEXT) ROW(to, TEXT) ROW(ref, TEXT)
    ROW(token, TEXT) ROW(reason, TEXT) ROW(ticket, TEXT) ROW(leaves, LIST) ROW(force, FLAG)
    ROW(forever, FLAG) ROW(of, TEXT) ROW(during, TEXT) ROW(where, TEXT)
    ROW(walk_ins, FLAG) ROW(keep_old, FLAG)
    ROW(booked, FLAG) ROW(history, TEXT) ROW(lines, FLAG) ROW(dry_run, FLAG) ROW(leave_out, FLAG)
    ROW(request_id, TEXT) ROW(coupon, TEXT) ROW(note, TEXT) ROW(opt_out, LIST) ROW(traits, NESTED)
    ROW(counters, NESTED) ROW(tags, TAGS) ROW(set, NESTED) ROW(task, TEXT) ROW(opt_in, LIST)
    ROW(grant, NESTED) ROW(end_grant, TEXT) ROW(void_grant, TEXT) ROW(shop, TEXT) ROW(ts, TEXT)
    ROW(opt_outs, TEXT)
    ROW(keys, ARRAY) ROW(q, TEXT) ROW(field, TEXT) ROW(columns, LIST) ROW(names, FLAG)
    ROW(from, TEXT) ROW(owner, TEXT) ROW(state, TEXT) ROW(skip, LIST)
    ROW(list, TEXT) ROW(product, TEXT) ROW(among, KEYS) ROW(except, KEYS)
    ROW(version, VERSION) ROW(only_new, FLAG)
    /* clang-format on */
};
_Static_assert(sizeof PARAMETERS / sizeof *PARAMETERS <= 128, "`given` has a bit for each");

static bool is_allowed(const char *list, const char *name)
{
    while (*list) {
        size_t len = strcspn(list, ",");
        if (bytes_equal(bytes_of(list, len), bytes_of_str(name)))
            return true;
        list += len + strspn(list + len, ", ");
    }
    return false;
}

/* NULL: `err` is set. */
static const struct parameter *claim(struct query *q, const char *name, struct error *err)
{
    for (unsigned i = 0; i < sizeof PARAMETERS / sizeof *PARAMETERS; i++) {
        if (strcmp(PARAMETERS[i].name, name) != 0 || !is_allowed(q->allowed, name))
            continue;
        if (q->given[i / 64] & UINT64_C(1) << i % 64) {
            error_set(err, ERR_INVALID, "%s: given twice", name);
            return NULL;
        }
        q->given[i / 64] |= UINT64_C(1) << i % 64;
        return &PARAMETERS[i];
    }
    error_set(err, ERR_INVALID, CODED(unknown_parameter, "unknown parameter: expected %s"),
              *q->allowed ? q->allowed : "none");
    return NULL;
}

static void *place_of(struct query *q, const struct parameter *p)
{
    return (char *)q + p->offset;
}

static const char *keep_text(struct query *q, const char *text)
{
    return (const char *)arena_copy(q->arena, bytes_of(text, strlen(text) + 1)).data;
}

/* Only the router knows which commas part the measures of a report. */
static bool keep_whole(struct query *q, struct names *list, const char *text)
{
    const char *copy = keep_text(q, text);
    if (!copy || list->n == NAMES_MAX)
        return false;
    list->names[list->n++] = copy;
    return true;
}

static bool set_list(struct query *q, struct names *list, const char *text)
{
    list->is_given = *text != '\0';
    if (list == &q->measure || list == &q->segments || list == &q->leaves ||
        (list == &q->by && is_allowed(q->allowed, "measure")))
        return !list->is_given || keep_whole(q, list, text);
    return !list->is_given || names_split(q->arena, text, list->names, NAMES_MAX, &list->n);
}

static bool set_limit(uint32_t *limit, const char *text)
{
    size_t digits = strspn(text, "0123456789");
    if (text[digits] != '\0' || digits > 5)
        return false;
    *limit = (uint32_t)strtoul(text, NULL, 10);
    return *limit >= 1 && *limit <= QUERY_LIMIT_MAX;
}

static bool set_text(struct query *q, const struct parameter *p, const char *text)
{
    void *place = place_of(q, p);
    switch (p->kind) {
    case TEXT:
    case KEYS:
        *(const char **)place = keep_text(q, text);
        return *(const char **)place != NULL;
    case LIST:
        return set_list(q, place, text);
    case LIMIT:
        return set_limit(place, text);
    case VERSION:
        return argument_parse_number(text, INT64_MAX, place) && ++*(uint64_t *)place;
    case NESTED:
    case TAGS:
    case ARRAY:
        return false;
    case FLAG:
        break;
    }
    *(bool *)place = strcmp(text, "true") == 0;
    return *(bool *)place || strcmp(text, "false") == 0;
}

static bool set_nested(struct query *q, const char **place, const json_t *v)
{
    size_t len = json_dumpb(v, NULL, 0, JSON_COMPACT | JSON_SORT_KEYS);
    char *text = arena_alloc(q->arena, len + 1);
    if (!text || len == 0 || json_dumpb(v, text, len, JSON_COMPACT | JSON_SORT_KEYS) != len)
        return false;
    text[len] = '\0';
    *place = text;
    return true;
}

static bool set_json(struct query *q, const struct parameter *p, const json_t *v)
{
    char number[32];
    if ((p->kind == NESTED || p->kind == TAGS || p->kind == ARRAY) &&
        (json_is_object(v) || json_is_array(v)))
        return set_nested(q, place_of(q, p), v);
    if (p->kind == KEYS && json_is_array(v))
        return set_nested(q, place_of(q, p), v);
    if (json_is_string(v))
        return set_text(q, p, json_string_value(v));
    if (json_is_boolean(v) && p->kind == FLAG)
        return set_text(q, p, json_is_true(v) ? "true" : "false");
    if (json_is_integer(v) && (p->kind == LIMIT || p->kind == VERSION)) {
        (void)snprintf(number, sizeof number, "%" JSON_INTEGER_FORMAT, json_integer_value(v));
        return set_text(q, p, number);
    }
    if (!json_is_array(v) || p->kind != LIST)
        return json_is_null(v);
    for (size_t i = 0; i < json_array_size(v); i++) {
        const char *name = json_string_value(json_array_get(v, i));
        if (!name || !*name || !set_text(q, p, name))
            return false;
    }
    return true;
}

static enum error_code refuse(const struct parameter *p, struct error *err)
{
    return error_set(err, ERR_INVALID, "%s: expected %s", p->name, EXPECTED[p->kind]);
}

bool query_is_given(const struct query *q, const char *name)
{
    for (size_t i = 0; i < sizeof PARAMETERS / sizeof *PARAMETERS; i++) {
        if (strcmp(PARAMETERS[i].name, name) == 0)
            return q->given[i / 64] >> i % 64 & 1;
    }
    return false;
}

enum error_code query_take_text(struct query *q, const char *name, const char *text,
                                struct error *err)
{
    const struct parameter *p = claim(q, name, err);
    if (!p)
        return ERR_INVALID;
    return set_text(q, p, text) ? ERR_OK : refuse(p, err);
}

enum error_code query_keys(struct arena *arena, const char *name, const char *text,
                           const char *const **out, size_t *n, struct error *err)
{
    Oneid__V1__TableCell list = {GENERATED(table_cell)};
    *out = NULL;
    *n = 0;
    if (!text)
        return ERR_OK;
    const char **keys = arena_must(arena, (strlen(text) / 2 + 1) * sizeof *keys);
    bool ok = text[0] != '[' || table_rows_read_list(bytes_of_str(text), arena, &list);
    for (size_t i = 0; ok && i < list.n_items; i++)
        keys[(*n)++] = list.items[i]->key;
    for (const char *at = text[0] == '[' ? "" : text; ok && *at; at += *at == ',') {
        const size_t len = strcspn(at, ",");
        const struct bytes key = text_trim(bytes_of(at, len));
        if ((ok = key.len > 0))
            keys[(*n)++] = memcpy(arena_must_zero(arena, key.len + 1), key.data, key.len);
        at += len;
    }
    *out = keys;
    return ok ? ERR_OK : error_set(err, ERR_INVALID, "%s: expected %s", name, EXPECTED[KEYS]);
}

static bool take_value(struct query *q, const char *name, const json_t *v, struct oneid_value *out)
{
    *out = (struct oneid_value){.name = keep_text(q, name), .type = ONEID_NULL};
    if (json_is_integer(v)) {
        out->type = ONEID_INTEGER;
        out->integer = json_integer_value(v);
    } else if (json_is_real(v)) {
        out->type = ONEID_REAL;
        out->real = json_real_value(v);
    } else if (json_string_length(v) > 0) {
        out->text = (struct oneid_str){keep_text(q, json_string_value(v)), json_string_length(v)};
        out->type = out->text.data ? ONEID_TEXT : ONEID_NULL;
    }
    return out->name && (out->type != ONEID_NULL || json_is_null(v));
}

enum error_code query_values(struct query *q, const char *name, const char *object,
                             struct oneid_value *out, size_t *n, struct error *err)
{
    json_t *root = json_loads(object ? object : "{}", 0, NULL);
    bool ok = json_is_object(root) && json_object_size(root) <= QUERY_VALUES_MAX;
    *n = 0;
    for (void *at = json_object_iter(root); ok && at; at = json_object_iter_next(root, at))
        ok = take_value(q, json_object_iter_key(at), json_object_iter_value(at), &out[(*n)++]);
    json_decref(root);
    if (ok)
        return ERR_OK;
    return error_set(err, ERR_INVALID,
                     "%s: expected an object of up to %d traits, each with a text that is not "
                     "empty, a number or null",
                     name, QUERY_VALUES_MAX);
}

static enum error_code take_object(struct query *q, json_t *root, struct error *err)
{
    if (!json_is_object(root))
        return error_set(err, ERR_INVALID, "the body is not a JSON object");
    for (void *at = json_object_iter(root); at; at = json_object_iter_next(root, at)) {
        const struct parameter *p = claim(q, json_object_iter_key(at), err);
        if (!p)
            return ERR_INVALID;
        if (!set_json(q, p, json_object_iter_value(at)))
            return refuse(p, err);
    }
    return ERR_OK;
}

enum error_code query_take_json(struct query *q, struct bytes body, struct error *err)
{
    json_error_t e;
    if (body.len >= 3 && memcmp(body.data, "\xEF\xBB\xBF", 3) == 0)
        body = bytes_of(body.data + 3, body.len - 3);
    if (body.len == 0)
        return ERR_OK;
    if (body.len > QUERY_BODY_MAX)
        return error_set(err, ERR_TOO_LARGE, "the body has more than %d bytes", QUERY_BODY_MAX);
    json_t *root = json_loadb((const char *)body.data, body.len, JSON_REJECT_DUPLICATES, &e);
    if (!root)
        return error_set(err, ERR_INVALID,
                         "the body is not JSON in UTF-8 with unique keys: line %d, column %d",
                         e.line, e.column);
    enum error_code rc = take_object(q, root, err);
    json_decref(root);
    return rc;
}
