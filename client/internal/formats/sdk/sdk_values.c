/* The traits, counters and fields of a call. */
#include "sdk_internal.h"

#include <base/coded.h>
#include <base/iso_time.h>

#include <limits.h>

enum {
    DEPTH_MAX = 3,
    /* With currency, updated, seq, exchange and a flag. */
    FIELDS_MAX = EVENT_FIELDS_MAX + EVENT_TEXTS_MAX + 5,
    RANK_BLANK = 1000 /* added to a rank, so that any other name's value wins */
};

static bool read_text(struct sdk_reader *r, const struct tree *v, struct oneid_str *out)
{
    if (tree_is_boolean(v))
        *out = oneid_str_of(tree_is_true(v) ? "true" : "false");
    else if (!document_word(&r->doc, v, out))
        return false;
    return out->len <= STRING_VALUE_MAX && sdk_take_room(r, out->len);
}

/* False: an event cannot hold the value. */
static bool read_value(struct sdk_reader *r, const struct tree *v, struct oneid_value *out)
{
    if (!sdk_take_room(r,
                       strlen(out->name) * (tree_is_array(v) ? 2 : 1))) /* in traits_replace too */
        return false;
    if (!v || tree_is_null(v)) {
        out->type = ONEID_NULL;
    } else if (tree_is_integer(v)) {
        out->type = ONEID_INTEGER;
        out->integer = tree_integer_value(v);
    } else if (tree_is_real(v)) {
        out->type = ONEID_REAL;
        out->real = tree_real_value(v);
    } else if (tree_is_array(v)) {
        struct oneid_str *list = sdk_allocate(r, tree_array_size(v), sizeof *list);
        out->type = ONEID_LIST;
        out->list = list;
        for (; list && out->n_list < tree_array_size(v); out->n_list++) {
            if (!read_text(r, tree_array_get(v, out->n_list), &list[out->n_list]))
                return false;
        }
    } else {
        out->type = ONEID_TEXT;
        return read_text(r, v, &out->text);
    }
    return true;
}

/* `most`: the number of names that the schema has for the list. */
static void put_value(struct sdk_reader *r, struct sdk_values *list, size_t most,
                      const struct oneid_value *v, unsigned rank)
{
    if (!list->values) {
        list->values = sdk_allocate(r, most, sizeof *list->values);
        list->ranks = sdk_allocate(r, most, sizeof *list->ranks);
    }
    if (!list->values || !list->ranks)
        return;
    size_t at = 0;
    while (at < list->n && strcmp(list->values[at].name, v->name) != 0)
        at++;
    if (at < list->n && list->ranks[at] <= rank)
        return;
    list->n += at == list->n;
    list->values[at] = *v;
    list->ranks[at] = rank;
}

/* Sensors adds dozens of its own properties, such as $os, to each event. */
static bool is_worth_listing(struct sdk_target t)
{
    return t.name[0] != '\0' && t.name[0] != '$';
}

void sdk_put_field(struct sdk_reader *r, const struct oneid_value *v, unsigned rank)
{
    put_value(r, &r->fields, FIELDS_MAX, v, rank);
}

static bool is_of_record(const struct sdk_reader *r)
{
    return r->declared->key || r->declared->parent;
}

/* An empty list lets the router decide whether the record may count without the value. */
static void add_unreadable(struct sdk_reader *r, const struct schema_field *field, unsigned rank)
{
    sdk_put_field(r, &(struct oneid_value){.name = field->name, .type = ONEID_LIST}, rank);
}

static unsigned rank_of(struct sdk_target t, const struct tree *v)
{
    const char *text = tree_string_value(v);
    return t.rank + (text && text[strspn(text, " \t")] == '\0' ? RANK_BLANK : 0);
}

static void add_field(struct sdk_reader *r, struct sdk_target t, const struct tree *v)
{
    const struct schema_field *field = t.found;
    struct oneid_value value = {.name = field->name};
    bool is_empty = tree_is_string(v) && tree_string_length(v) == 0;
    if (tree_is_null(v) || (is_of_record(r) && is_empty))
        return;
    if (is_of_record(r) && field->type != FIELD_NUMBER && tree_is_integer(v) &&
        read_text(r, v, &value.text)) {
        value.type = ONEID_TEXT;
        sdk_put_field(r, &value, t.rank);
    } else if (!(sdk_is_in_line(r) && tree_is_array(v)) && read_value(r, v, &value)) {
        sdk_put_field(r, &value, rank_of(t, v));
    } else if (is_of_record(r)) {
        add_unreadable(r, field, t.rank);
    } else {
        sdk_leave_out(r,
                      CODED(sdk_field_too_large, "event: the value of '%s' is nested or too large"),
                      field->name);
    }
}

/* True if the object is a line. In place of money or the key, it must not go unnoticed, unless one
 * of its members is mapped there. */
static bool take_object(struct sdk_reader *r, const char *key, struct tree *v)
{
    const struct schema_field *field = sdk_find_target(r, MAPPING_FIELDS, key).found;
    if (field == &SDK_LINES)
        sdk_add_lines(r, key, v);
    else if (field && is_of_record(r) &&
             (field->is_money || field->summed || (field->id && field->id == r->declared->key)))
        add_unreadable(r, field, UINT_MAX);
    return field == &SDK_LINES;
}

/* SDKs write dates with a time. The cluster reads it in its zone. */
static void cut_time(struct oneid_str *date)
{
    int32_t day;
    if (date->len > 10 && strchr("T ", date->data[10]) &&
        !iso_time_parse_day(bytes_of(date->data, date->len), &day))
        date->len = 10;
}

static void add_trait(struct sdk_reader *r, enum sdk_use use, struct sdk_target t,
                      const struct tree *v)
{
    const struct schema_trait *trait = t.found;
    struct oneid_value value = {.name = trait->name};
    if (use == SDK_SET_ONCE && trait->merge != MERGE_FIRST) {
        sdk_leave_out(
            r,
            CODED(sdk_set_once_needs_first, "traits: profile_set_once needs merge: first for '%s'"),
            trait->name);
    } else if (use == SDK_APPEND && trait->type != TRAIT_SET) {
        sdk_leave_out(
            r, CODED(sdk_append_needs_set, "traits: profile_append needs type: set for '%s'"),
            trait->name);
    } else if (use == SDK_APPEND && tree_is_null(v)) {
        return; /* the cluster would empty the set */
    } else if (!read_value(r, use == SDK_UNSET ? NULL : v, &value)) {
        sdk_leave_out(
            r, CODED(sdk_trait_too_large, "traits: the value of '%s' is nested or too large"),
            trait->name);
    } else {
        if (trait->type == TRAIT_DATE)
            cut_time(&value.text);
        r->replaces_sets |= use == SDK_SET && trait->type == TRAIT_SET;
        put_value(r, use == SDK_INCREMENT ? &r->counters : &r->traits, r->rules.schema->n_traits,
                  &value, rank_of(t, v));
    }
}

/* NOLINTNEXTLINE(misc-no-recursion): bounded by DEPTH_MAX */
static void add_member(struct sdk_reader *r, enum sdk_use use, const char *key, struct tree *v,
                       int depth)
{
    const char *inner_key;
    struct tree *inner;
    if (tree_is_object(v) && use == SDK_FIELDS && r->declared && take_object(r, key, v))
        return;
    if (tree_is_object(v) && depth < DEPTH_MAX) {
        tree_object_foreach(v, inner_key, inner)
        {
            add_member(r, use, sdk_join(key, inner_key).text, inner, depth + 1);
        }
        return;
    }
    bool is_identity = sdk_take_as_identity(r, use, key, v);
    if (use == SDK_CACHED || (use == SDK_FIELDS && !r->declared))
        return;
    struct sdk_target t =
        sdk_find_target(r, use == SDK_FIELDS ? MAPPING_FIELDS : MAPPING_TRAITS, key);
    if (!t.found && r->effect == EFFECT_REFUND && use == SDK_FIELDS && !is_identity &&
        is_worth_listing(t))
        r->has_lost_figures |= sdk_is_figure(v);
    if (t.found == &SDK_LINES)
        sdk_add_lines(r, key, v);
    else if (t.found && use == SDK_FIELDS)
        add_field(r, t, v);
    else if (t.found)
        add_trait(r, use, t, v);
    else if (is_identity || !is_worth_listing(t))
        return;
    else if (use == SDK_FIELDS)
        sdk_leave_out(r, CODED(event_unknown_field, "event: '%s' has no field '%s'"),
                      r->declared->name, document_show(t.name).text);
    else
        sdk_leave_out(r, CODED(event_unknown_trait, "traits: unknown trait '%s'"),
                      document_show(t.name).text);
}

void sdk_add_values(struct sdk_reader *r, enum sdk_use use, struct tree *object)
{
    const char *key;
    struct tree *v;
    tree_object_foreach(object, key, v)
    {
        if (!sdk_is_among(key, r->skipped))
            add_member(r, use, key, v, 1);
    }
}

bool sdk_ignores_property(struct sdk_reader *r, const char *call, const char *key)
{
    if (mapping_find(r->rules.mapping, MAPPING_IDENTITIES, sdk_join("properties", key).text))
        return false;
    struct sdk_call c = sdk_find_call(r, call);
    if (!c.event)
        return true;
    r->declared = c.event;
    r->effect = c.effect;
    struct sdk_target t = sdk_find_target(r, MAPPING_FIELDS, key);
    r->declared = NULL;
    r->effect = EFFECT_NONE;
    return !t.found && !is_worth_listing(t);
}

void sdk_finish_sets(struct sdk_reader *r)
{
    if (!r->replaces_sets)
        return;
    struct oneid_str *names = sdk_allocate(r, r->traits.n, sizeof *names);
    r->event.traits_replace = names;
    for (size_t i = 0; names && i < r->traits.n; i++) {
        const struct oneid_value *v = &r->traits.values[i];
        const struct schema_trait *t = sdk_find(r, MAPPING_TRAITS, v->name);
        if (t->type == TRAIT_SET && v->type != ONEID_NULL)
            names[r->event.n_traits_replace++] = oneid_str_of(v->name);
    }
}
