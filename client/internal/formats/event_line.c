#include <formats/event_line.h>

#include <base/coded.h>

#include "document.h"

#include <cluster/schema.h>

#include <math.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

enum { IGNORED_MAX = 32, REASON_MAX = 160 };

struct event_line {
    struct document doc; /* the event borrows from it */
    struct arena arena;
    struct oneid_event event;
    struct oneid_identity *ids; /* of the event */
    struct bytes token;
    struct oneid_str ignored[IGNORED_MAX]; /* of the event */
    struct complaint *complaint;
    bool may_lack_id;
};

struct event_line *event_line_new(void)
{
    return calloc(1, sizeof(struct event_line));
}

void event_line_free(struct event_line *l)
{
    if (!l)
        return;
    arena_close(&l->arena);
    free(l);
}

__attribute__((format(printf, 2, 3))) static bool refuse(struct event_line *l, const char *fmt, ...)
{
    va_list args;
    va_start(args, fmt);
    (void)vsnprintf(l->complaint->reason, sizeof l->complaint->reason, fmt, args);
    va_end(args);
    return false;
}

/* The rest of the event still counts. Only the first IGNORED_MAX parts are reported: one line may
 * have thousands. */
__attribute__((format(printf, 2, 3))) static void leave_out(struct event_line *l, const char *fmt,
                                                            ...)
{
    va_list args;
    char *text = l->event.n_ignored < IGNORED_MAX ? arena_alloc(&l->arena, REASON_MAX) : NULL;
    if (!text)
        return;
    va_start(args, fmt);
    (void)vsnprintf(text, REASON_MAX, fmt, args);
    va_end(args);
    l->event.ignored = l->ignored;
    l->ignored[l->event.n_ignored++] = (struct oneid_str){text, strlen(text)};
}

static void *array(struct event_line *l, size_t n, size_t size)
{
    void *p = arena_alloc(&l->arena, (n ? n : 1) * size);
    if (!p)
        (void)refuse(l, COMPLAINT_NO_MEMORY);
    return p;
}

/* --- identities --- */

static void add_identity(struct event_line *l, const char *ns, const struct tree *v,
                         struct oneid_identity *ids)
{
    struct oneid_identity *id = &ids[l->event.n_ids];
    id->ns = ns;
    if (tree_is_null(v)) /* has none */
        return;
    if (document_word(&l->doc, v, &id->value))
        l->event.n_ids++;
    else
        leave_out(l,
                  CODED(json_identity_form,
                        "ids.%s: a text, a whole number or a list of them is expected"),
                  document_show(ns).text);
}

static size_t elements_of(struct tree *object)
{
    const char *key;
    struct tree *v;
    size_t n = 0;
    tree_object_foreach(object, key, v)
    {
        n += tree_is_array(v) ? tree_array_size(v) : 1;
    }
    return n;
}

/* It also has room for those of `current`. */
static bool read_ids(struct event_line *l, struct tree *object)
{
    if (!tree_is_object(object))
        return refuse(l,
                      CODED(json_ids_form, "ids: an object of namespaces and values is expected"));
    struct oneid_identity *ids =
        array(l, elements_of(object) + tree_object_size(tree_object_get(l->doc.root, "current")),
              sizeof *ids);
    const char *ns;
    struct tree *v;
    if (!ids)
        return false;
    l->event.ids = l->ids = ids;
    tree_object_foreach(object, ns, v)
    {
        bool is_list = tree_is_array(v);
        size_t n = is_list ? tree_array_size(v) : 1;
        for (size_t i = 0; i < n; i++)
            add_identity(l, ns, is_list ? tree_array_get(v, i) : v, ids);
    }
    return true;
}

/* After the ids. Beside identities it is ignored, as the key of an exported row. */
static bool read_one_id(struct event_line *l, const struct tree *v)
{
    if (l->event.n_ids > 0) {
        leave_out(l, CODED(json_one_id_with_ids, "one_id: it counts only in an event without ids"));
        return true;
    }
    if (!tree_is_string(v) || !oneid_parse(tree_string_value(v), &l->event.one_id) ||
        l->event.one_id == 0)
        return refuse(l, CODED(json_one_id_form, "one_id: a text of 16 hex digits is expected"));
    v = tree_object_get(l->doc.root, "current");
    return !v || tree_is_null(v) || (tree_is_object(v) && tree_object_size(v) == 0) ||
           refuse(l, "current: it needs ids in place of one_id");
}

/* After the ids, to which it adds. */
static bool read_current(struct event_line *l, struct tree *object)
{
    struct oneid_identity *current = array(l, tree_object_size(object), sizeof *current);
    const char *ns;
    struct tree *v;
    if (!current)
        return false;
    l->event.current = current;
    if (!tree_is_object(object) && !tree_is_null(object))
        leave_out(l, "current: an object of namespaces and values is expected");
    tree_object_foreach(object, ns, v)
    {
        struct oneid_identity id = {.ns = ns};
        if (!tree_is_null(v) && !document_word(&l->doc, v, &id.value)) {
            leave_out(l, "current.%s: a text, a whole number or null is expected",
                      document_show(ns).text);
            continue;
        }
        current[l->event.n_current++] = id;
        if (id.value.len > 0)
            l->ids[l->event.n_ids++] = id;
    }
    return true;
}

/* --- texts and values --- */

/* Skips elements that are not strings. False: out of memory. */
static bool read_texts(struct event_line *l, const char *what, struct tree *v,
                       const struct oneid_str **out, size_t *n_out)
{
    size_t n = tree_array_size(v); /* 0 unless it is one */
    struct oneid_str *to = array(l, n, sizeof *to);
    *out = to;
    *n_out = 0;
    if (!tree_is_array(v) && !tree_is_null(v))
        leave_out(l, CODED(json_texts_form, "%s: a list of texts is expected"), what);
    for (size_t i = 0; to && i < n; i++) {
        if (document_word(&l->doc, tree_array_get(v, i), &to[*n_out]))
            ++*n_out;
        else
            leave_out(l, CODED(json_texts_form, "%s: a list of texts is expected"), what);
    }
    return to != NULL;
}

/* Adds a value to the list. An event cannot hold an object or a boolean. With `is_passed_on`, an
 * empty list stands for one, because only the router knows whether the event may count without it.
 * False: out of memory. */
static bool add_value(struct event_line *l, const char *what, const char *name, struct tree *v,
                      bool is_passed_on, struct oneid_value *list, size_t *n)
{
    char where[2 * KEY_SHOWN_MAX];
    struct oneid_value *to = &list[*n];
    *to = (struct oneid_value){.name = name, .type = ONEID_LIST};
    ++*n;
    switch (v->kind) {
    case TREE_NULL:
        to->type = ONEID_NULL;
        return true;
    case TREE_INTEGER:
        to->type = ONEID_INTEGER;
        to->integer = tree_integer_value(v);
        return true;
    case TREE_REAL:
        to->type = ONEID_REAL;
        to->real = tree_real_value(v);
        return true;
    case TREE_STRING:
        to->type = ONEID_TEXT;
        to->text = document_str(v);
        return true;
    case TREE_ARRAY:
        (void)snprintf(where, sizeof where, "%s.%s", what, document_show(name).text);
        return read_texts(l, where, v, &to->list, &to->n_list);
    case TREE_OBJECT:
    case TREE_TRUE:
    case TREE_FALSE:
        break;
    }
    if (is_passed_on)
        return true;
    --*n;
    leave_out(
        l, CODED(json_value_form, "%s.%s: a text, a number, a list of texts or null is expected"),
        what, document_show(name).text);
    return true;
}

/* Reads an object of names and values. */
static bool read_values(struct event_line *l, const char *what, struct tree *object,
                        bool is_passed_on, const struct oneid_value **out, size_t *n)
{
    struct oneid_value *to = array(l, tree_object_size(object), sizeof *to);
    const char *name;
    struct tree *v;
    if (!to)
        return false;
    *out = to;
    if (!tree_is_object(object) && !tree_is_null(object))
        leave_out(l, CODED(json_values_form, "%s: an object of names and values is expected"),
                  what);
    tree_object_foreach(object, name, v)
    {
        if (!add_value(l, what, name, v, is_passed_on, to, n))
            return false;
    }
    return true;
}

struct set_changes {
    struct oneid_value *traits, *removed;
    struct oneid_str *replaced;
};

/* {"add": […], "remove": […]} or {"set": […]}. False: it is another object. */
static bool is_set_change(struct tree *v)
{
    size_t adds = tree_is_array(tree_object_get(v, "add"));
    size_t removes = tree_is_array(tree_object_get(v, "remove"));
    if (tree_is_array(tree_object_get(v, "set")))
        return tree_object_size(v) == 1;
    return adds + removes > 0 && tree_object_size(v) == adds + removes;
}

static bool add_set_change(struct event_line *l, const char *name, struct tree *v,
                           const struct set_changes *to)
{
    struct oneid_event *e = &l->event;
    struct tree *set = tree_object_get(v, "set"), *removed = tree_object_get(v, "remove");
    struct tree *added = set ? set : tree_object_get(v, "add");
    if (added && !add_value(l, "traits", name, added, false, to->traits, &e->n_traits))
        return false;
    /* A list that cannot be read whole must not take elements away. */
    if (set && to->traits[e->n_traits - 1].n_list == tree_array_size(set))
        to->replaced[e->n_traits_replace++] = oneid_str_of(name);
    return !removed ||
           add_value(l, "traits", name, removed, false, to->removed, &e->n_traits_remove);
}

static bool read_traits(struct event_line *l, struct tree *object)
{
    struct oneid_event *e = &l->event;
    size_t n = tree_object_size(object);
    struct set_changes to = {array(l, n, sizeof *to.traits), array(l, n, sizeof *to.removed),
                             array(l, n, sizeof *to.replaced)};
    bool ok = to.traits && to.removed && to.replaced;
    const char *name;
    struct tree *v;
    e->traits = to.traits;
    e->traits_remove = to.removed;
    e->traits_replace = to.replaced;
    if (!tree_is_object(object) && !tree_is_null(object))
        leave_out(l, "traits: an object of names and values is expected");
    tree_object_foreach(object, name, v)
    {
        if (tree_is_object(v) && is_set_change(v))
            ok = ok && add_set_change(l, name, v, &to);
        else
            ok = ok && add_value(l, "traits", name, v, false, to.traits, &e->n_traits);
    }
    return ok;
}

/* null, or the empty cell of a table. */
static bool is_nothing(const struct tree *v)
{
    return tree_is_null(v) || (tree_is_string(v) && tree_string_length(v) == 0);
}

/* PHP writes an empty object as []. */
static bool is_empty(const struct tree *v)
{
    return is_nothing(v) || (tree_is_array(v) && tree_array_size(v) == 0);
}

/* "add" is an older name of "counters". */
static bool read_counters(struct event_line *l, const char *key, struct tree *v)
{
    struct oneid_event *e = &l->event;
    if (tree_is_null(v))
        return true;
    if (e->counters)
        return refuse(l, "counters and add mean the same: give only counters");
    if (!tree_is_object(v) && !is_empty(v))
        return refuse(
            l, CODED(json_counters_form, "%s: an object of counters and whole numbers is expected"),
            key);
    return read_values(l, key, v, true, &e->counters, &e->n_counters);
}

/* An invalid spend refuses the event; otherwise the event would count without its price. */
static bool read_spends(struct event_line *l, struct tree *v)
{
    struct oneid_event *e = &l->event;
    if (!read_values(l, "spend", v, false, &e->spends, &e->n_spends))
        return false;
    return tree_is_null(v) || (tree_is_object(v) && e->n_spends == tree_object_size(v)) ||
           refuse(l, "spend: an object of counters and whole numbers is expected");
}

bool event_line_may_spend(const struct oneid_event *e)
{
    for (size_t i = 0; i < e->n_counters; i++) {
        if (e->counters[i].type != ONEID_INTEGER || e->counters[i].integer < 0)
            return true;
    }
    return e->n_spends + e->n_coupons > 0;
}

/* Only a cluster that has not switched to RULES_ONE_MODEL needs it. */
static bool read_keeps(struct event_line *l, const struct tree *v)
{
    bool ok = tree_is_array(v) || tree_is_null(v);
    for (size_t i = 0; ok && i < tree_array_size(v); i++) {
        const struct tree *part = tree_array_get(v, i);
        const char *name = tree_is_string(part) ? tree_string_value(part) : "";
        if (strcmp(name, "spend") == 0)
            l->event.keeps |= ONEID_KEEPS_SPEND;
        else if (strcmp(name, "lines") == 0)
            l->event.keeps |= ONEID_KEEPS_LINES;
        else
            ok = false;
    }
    return ok || refuse(l, "keeps: a list with \"spend\", \"lines\" or both is expected");
}

static bool read_tags(struct event_line *l, struct tree *v)
{
    struct oneid_event *e = &l->event;
    const char *key;
    struct tree *list;
    if (!tree_is_object(v))
        return read_texts(l, "tags", v, &e->tags_add, &e->n_tags_add);
    tree_object_foreach(v, key, list)
    {
        bool add = tree_key_is(key, "add"), ok = true;
        if (add)
            ok = read_texts(l, "tags.add", list, &e->tags_add, &e->n_tags_add);
        else if (tree_key_is(key, "remove"))
            ok = read_texts(l, "tags.remove", list, &e->tags_remove, &e->n_tags_remove);
        else
            leave_out(l, CODED(json_tags_key, "tags: unknown key '%s', add or remove is expected"),
                      document_show(key).text);
        if (!ok)
            return false;
    }
    return true;
}

/* --- consent and the last day ---
 *
 * Only the router knows whether these keys mean anything in its schema. So a value that cannot be
 * read is passed on as one that the router cannot read either. */

static struct oneid_str word_for_router(struct event_line *l, const struct tree *v)
{
    struct oneid_str word = {0};
    return !v || is_nothing(v) || document_word(&l->doc, v, &word) ? word : oneid_str_of("?");
}

/* `true` and `false` are short for an object with only `given`. */
static struct oneid_consent statement_of(struct event_line *l, const char *name, struct tree *v)
{
    const struct tree *given = tree_is_object(v) ? tree_object_get(v, "given") : v;
    struct oneid_consent c = {.name = name, .is_given = tree_is_true(given)};
    const char *key;
    struct tree *part;
    if (!tree_is_boolean(given))
        return (struct oneid_consent){.name = ""};
    tree_object_foreach(v, key, part)
    {
        if (tree_key_is(key, "at")) {
            c.at = word_for_router(l, part);
        } else if (tree_key_is(key, "proof")) {
            if (!is_nothing(part) && !document_word(&l->doc, part, &c.proof))
                leave_out(l, CODED(json_proof_form, "consent: proof: a text is expected"));
        } else if (!tree_key_is(key, "given")) {
            leave_out(l,
                      CODED(json_consent_key,
                            "consent: unknown key '%s'; given, at or proof is expected"),
                      document_show(key).text);
        }
    }
    return c;
}

static bool read_consents(struct event_line *l, struct tree *object)
{
    struct oneid_consent *to = array(l, tree_object_size(object), sizeof *to);
    const char *name;
    struct tree *v;
    if (!to)
        return false;
    l->event.consents = to;
    if (!tree_is_object(object) && !is_empty(object))
        to[l->event.n_consents++] = (struct oneid_consent){.name = ""};
    tree_object_foreach(object, name, v)
    {
        if (tree_is_null(v))
            leave_out(
                l, CODED(json_consent_null, "consent.%s: null says nothing; a withdrawal is false"),
                document_show(name).text);
        else
            to[l->event.n_consents++] = statement_of(l, name, v);
    }
    return true;
}

/* --- the behaviour --- */

/* A single object is one line. Any other value of `lines` is an ordinary field. */
static bool are_lines(const struct tree *v)
{
    for (size_t i = 0; i < tree_array_size(v); i++) {
        if (!tree_is_object(tree_array_get(v, i)))
            return false;
    }
    return tree_is_array(v) || tree_is_object(v);
}

static bool read_lines(struct event_line *l, struct tree *v)
{
    size_t n = tree_is_array(v) ? tree_array_size(v) : 1;
    struct oneid_line *lines = array(l, n, sizeof *lines);
    l->event.lines = lines;
    l->event.n_lines = n;
    for (size_t i = 0; lines && i < n; i++) {
        lines[i] = (struct oneid_line){0};
        if (!read_values(l, "event.lines", tree_is_array(v) ? tree_array_get(v, i) : v, true,
                         &lines[i].fields, &lines[i].n_fields))
            return false;
    }
    return lines != NULL;
}

/* Booleans travel as 1 and 0, so the refund with the id 1 travels as a text. */
static bool add_field(struct event_line *l, const char *name, struct tree *v,
                      struct oneid_value *list)
{
    struct oneid_value *to = &list[l->event.n_fields];
    bool is_refund = tree_key_is(name, "refund");
    if (!add_value(l, "event", name, v, true, list, &l->event.n_fields))
        return false;
    if (tree_is_boolean(v) && (is_refund || tree_key_is(name, "void") ||
                               tree_key_is(name, "original") || tree_key_is(name, "corrects")))
        *to = (struct oneid_value){.name = name, .type = ONEID_INTEGER, .integer = tree_is_true(v)};
    else if (is_refund && tree_integer_value(v) == 1)
        *to = (struct oneid_value){.name = name, .type = ONEID_TEXT, .text = oneid_str_of("1")};
    else if (v->kind == TREE_FALSE && tree_key_is(name, "exchange"))
        to->type = ONEID_NULL;
    return true;
}

static bool read_fields(struct event_line *l, struct tree *object, const struct tree *event_name)
{
    struct oneid_value *fields = array(l, tree_object_size(object), sizeof *fields);
    bool ok = fields != NULL;
    const char *name;
    struct tree *v;
    l->event.fields = fields;
    tree_object_foreach(object, name, v)
    {
        if (ok && tree_key_is(name, "lines") && tree_is_array(v) && tree_array_size(v) == 0)
            fields[l->event.n_fields++] = (struct oneid_value){.name = name, .type = ONEID_NULL};
        else if (tree_key_is(name, "lines") && are_lines(v))
            ok = ok && read_lines(l, v);
        else if (v != event_name)
            ok = ok && add_field(l, name, v, fields);
    }
    return ok;
}

/* A bare name is an event without fields. */
static bool read_behaviour(struct event_line *l, struct tree *v)
{
    const struct tree *name = tree_is_string(v) ? v : tree_object_get(v, "name");
    if (is_nothing(v))
        return true;
    if (!tree_is_string(name) || tree_string_length(name) == 0)
        return refuse(l, CODED(json_event_form, "event: an object with a name is expected"));
    l->event.name = tree_string_value(name);
    return name == v || read_fields(l, v, name);
}

/* --- coupons and grants --- */

/* One number needs no list. The router refuses a value that is no number of a coupon. */
static bool read_coupons(struct event_line *l, struct tree *v)
{
    size_t n = tree_is_array(v) ? tree_array_size(v) : 1;
    struct oneid_str *numbers = array(l, n, sizeof *numbers);
    l->event.coupons = numbers;
    for (size_t i = 0; numbers && i < n; i++) {
        struct oneid_str number = word_for_router(l, tree_is_array(v) ? tree_array_get(v, i) : v);
        if (number.len > 0)
            numbers[l->event.n_coupons++] = number;
    }
    return numbers != NULL;
}

/* The router refuses a length that is no positive whole number. */
static uint64_t length_for_router(const struct tree *v)
{
    return is_nothing(v)               ? 0
           : tree_integer_value(v) > 0 ? (uint64_t)tree_integer_value(v)
                                       : UINT64_MAX;
}

/* A misspelt length must not give a level for good, so an unknown key leaves the grant out. */
static void read_grant(struct event_line *l, struct tree *object)
{
    struct oneid_event e = l->event;
    bool is_valid = tree_is_object(object) && tree_object_size(object) > 0;
    const char *key;
    struct tree *v;
    tree_object_foreach(object, key, v)
    {
        if (tree_key_is(key, "level"))
            e.grant_level = word_for_router(l, v);
        else if (tree_key_is(key, "card"))
            e.grant_card = word_for_router(l, v);
        else if (tree_key_is(key, "until"))
            e.grant_until = word_for_router(l, v);
        else if (tree_key_is(key, "days"))
            e.grant_days = length_for_router(v);
        else if (tree_key_is(key, "months"))
            e.grant_months = length_for_router(v);
        else if (tree_key_is(key, "replaces") && tree_is_boolean(v))
            e.grant_replaces = tree_is_true(v);
        else
            is_valid = false;
    }
    if (is_valid && (e.grant_level.len + e.grant_card.len > 0 || e.grant_replaces))
        l->event = e;
    else if (!is_nothing(object))
        leave_out(l, CODED(json_grant_form, "grant: an object is expected, with level or card, "
                                            "and at most one of days, months and until"));
}

/* --- the line --- */

/* The cluster validates the time: it knows the time zone and the earliest date. */
static bool read_time(struct event_line *l, const struct tree *v)
{
    double real = tree_real_value(v); /* 0 unless it is one */
    if (is_nothing(v))
        return true;
    if (tree_is_integer(v))
        l->event.ts_ms = tree_integer_value(v);
    else if (fabs(real) < 9e15)
        l->event.ts_ms = (int64_t)real;
    if (l->event.ts_ms != 0)
        return true;
    if (!document_word(&l->doc, v, &l->event.time))
        return refuse(l, CODED(event_time_malformed,
                               "ts: expected milliseconds since 1970, or ISO 8601 such as "
                               "2026-12-15T10:00:00Z"));
    return true;
}

static bool read_rare_key(struct event_line *l, const char *key, struct tree *v)
{
    if (tree_key_is(key, "consent"))
        return read_consents(l, v);
    if (tree_key_is(key, "keeps"))
        return read_keeps(l, v);
    if (tree_key_is(key, "coupons"))
        return read_coupons(l, v);
    if (tree_key_is(key, "coupon"))
        l->event.coupon = word_for_router(l, v);
    else if (tree_key_is(key, "grant"))
        read_grant(l, v);
    else if (tree_key_is(key, "last_day"))
        l->event.last_day = word_for_router(l, v);
    else if (tree_key_is(key, "paid") && (tree_is_boolean(v) || tree_is_null(v)))
        l->event.is_paid = tree_is_true(v);
    else if (tree_key_is(key, "paid"))
        leave_out(l, "paid: true or false is expected");
    else
        leave_out(l, CODED(event_unknown_key, "unknown key '%s'"), document_show(key).text);
    return true;
}

static bool read_key(struct event_line *l, const char *key, struct tree *v)
{
    struct oneid_event *e = &l->event;
    if (tree_key_is(key, "message_id"))
        return tree_is_null(v) || document_word(&l->doc, v, &e->message_id) ||
               refuse(l, CODED(json_message_id_form, "message_id: a text is expected"));
    if (tree_key_is(key, "ids"))
        return read_ids(l, v);
    if (tree_key_is(key, "ts"))
        return read_time(l, v);
    if (tree_key_is(key, "traits"))
        return read_traits(l, v);
    if (tree_key_is(key, "current") || tree_key_is(key, "one_id")) /* read after the ids */
        return true;
    if (tree_key_is(key, "tags"))
        return read_tags(l, v);
    if (tree_key_is(key, "counters") || tree_key_is(key, "add"))
        return read_counters(l, key, v);
    if (tree_key_is(key, "event"))
        return read_behaviour(l, v);
    if (tree_key_is(key, "spend"))
        return read_spends(l, v);
    if (!tree_key_is(key, "source"))
        return read_rare_key(l, key, v);
    if (!tree_is_null(v) && !document_word(&l->doc, v, &e->source))
        leave_out(l, CODED(json_source_form, "source: a text is expected"));
    if (e->source.len > SOURCE_MAX_LEN) {
        e->source.len = 0;
        leave_out(l, CODED(json_source_too_long, "source: at most %d bytes are expected"),
                  SOURCE_MAX_LEN);
    }
    return true;
}

static bool read_line(struct event_line *l, struct bytes line)
{
    const char *key;
    struct tree *v;
    if (!document_parse(&l->doc, &l->arena, line, DOCUMENT_UNIQUE_KEYS, l->complaint))
        return false;
    l->token = document_take_token(&l->doc);
    if (l->doc.is_mended)
        leave_out(l, DOCUMENT_MENDED);
    tree_object_foreach(l->doc.root, key, v)
    {
        if (!read_key(l, key, v))
            return false;
    }
    l->event.is_paid = l->event.is_paid && event_line_may_spend(&l->event);
    /* With fields, it may be a record. */
    if (l->event.message_id.len == 0 && l->event.n_fields == 0 && !l->may_lack_id)
        return refuse(l, CODED(json_message_id_missing, "message_id is missing"));
    v = tree_object_get(l->doc.root, "one_id");
    if (v && !tree_is_null(v) && !read_one_id(l, v))
        return false;
    if (l->event.n_ids == 0)
        return l->event.one_id ||
               refuse(l, CODED(identity_needed, "ids: at least one identity is expected"));
    v = tree_object_get(l->doc.root, "current");
    return !v || read_current(l, v);
}

const struct oneid_event *event_line_read(struct event_line *l, struct bytes line,
                                          struct complaint *complaint)
{
    arena_reset(&l->arena);
    l->event = (struct oneid_event){.size = sizeof l->event};
    l->complaint = complaint;
    *complaint = (struct complaint){0};
    return read_line(l, line) ? &l->event : NULL;
}

void event_line_allow_missing_id(struct event_line *l)
{
    l->may_lack_id = true;
}

struct bytes event_line_token(const struct event_line *l)
{
    return l->token;
}
