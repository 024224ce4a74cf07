/* The facts of sets, tags and current identities. */
#include "preparing.h"

static void add_fact(struct preparing *r, enum fact_kind kind, name_id name, struct bytes sub,
                     bool on)
{
    struct fact f = {.kind = kind, .name = name, .sub = sub, .ts = r->moment, .number = on};
    facts_builder_add(&r->builder, &f);
}

/* Earlier releases kept the spaces around a label, so a removal takes it as it is too. */
static void add_label(struct preparing *r, enum fact_kind kind, name_id name, struct bytes label,
                      size_t max, bool on)
{
    struct bytes trimmed = schema_trimmed(label);
    add_fact(r, kind, name, trimmed, on);
    if (!on && trimmed.len < label.len && label.len <= max)
        add_fact(r, kind, name, label, false);
}

/* --- sets --- */

static enum error_code change_set(struct preparing *r, const struct schema_trait *t,
                                  const struct named_value *v, bool on)
{
    if (v->type != VALUE_TEXT && v->type != VALUE_LIST)
        return prepare_wrong_type(r, "traits", t->name,
                                  CODED(word_text_or_list, "a text or a list of texts"));
    const struct bytes *list = v->type == VALUE_LIST ? v->list : &v->text;
    size_t n = v->type == VALUE_LIST ? v->n_list : 1;
    enum error_code rc = ERR_OK;
    for (size_t i = 0; i < n; i++) {
        if (value_is_label(list[i], STRING_VALUE_MAX))
            add_label(r, FACT_ELEMENT, t->id, list[i], STRING_VALUE_MAX, on);
        else
            rc = prepare_wrong_type(r, "traits", t->name,
                                    CODED(word_bounded_texts, "texts of 1 to 1024 bytes of UTF-8"));
    }
    return rc;
}

enum error_code lists_add_elements(struct preparing *r, const struct schema_trait *t,
                                   const struct named_value *v)
{
    return change_set(r, t, v, true);
}

void lists_clear(struct preparing *r, const struct schema_trait *t)
{
    add_fact(r, FACT_ELEMENT, t->id, bytes_of(NULL, 0), false);
}

static enum error_code find_set(struct preparing *r, struct bytes name,
                                const struct schema_trait **out)
{
    *out = schema_trait_by_name(r->schema, name);
    if (!*out)
        return error_set(r->err, ERR_UNKNOWN_NAME,
                         CODED(event_unknown_trait, "traits: unknown trait '%s'"),
                         prepare_show(name).text);
    if ((*out)->type != TRAIT_SET)
        return error_set(r->err, ERR_INVALID,
                         CODED(trait_not_set, "traits: '%s' is not a set; send its value alone"),
                         (*out)->name);
    return ERR_OK;
}

static enum error_code remove_elements(struct preparing *r, const struct named_value *v)
{
    const struct schema_trait *t;
    enum error_code rc = find_set(r, v->name, &t);
    return rc == ERR_OK ? change_set(r, t, v, false) : rc;
}

/* A list that cannot be read must not empty the set. */
static bool has_readable_list(const struct event_message *e, struct bytes name)
{
    for (size_t i = 0; i < e->n_traits; i++) {
        const struct named_value *v = &e->traits[i];
        if (bytes_equal(v->name, name) && v->type != VALUE_TEXT && v->type != VALUE_LIST)
            return false;
    }
    return true;
}

static enum error_code replace_set(struct preparing *r, struct bytes name)
{
    const struct schema_trait *t;
    enum error_code rc = find_set(r, name, &t);
    if (rc == ERR_OK && has_readable_list(r->event, name))
        lists_clear(r, t);
    return rc;
}

/* --- tags --- */

static enum error_code add_listed(struct preparing *r, struct bytes tag, bool on)
{
    struct bytes source = schema_trimmed(r->event->source);
    if (memchr(tag.data, 0, tag.len))
        return error_set(r->err, ERR_INVALID, "tags: a list's tag cannot have a zero byte");
    add_fact(r, FACT_LISTED, 0, facts_listed_sub(schema_trimmed(tag), source, r->arena), on);
    return ERR_OK;
}

static enum error_code add_tag(struct preparing *r, struct bytes tag, bool on)
{
    if (!value_is_label(tag, TAG_MAX_LEN))
        return error_set(r->err, ERR_INVALID,
                         CODED(event_bad_tag, "tags: a tag is a text of 1 to %d bytes of UTF-8"),
                         TAG_MAX_LEN);
    if (r->event->is_listed)
        return add_listed(r, tag, on);
    add_label(r, FACT_TAG, 0, tag, TAG_MAX_LEN, on);
    return ERR_OK;
}

/* --- identities --- */

static bool is_among_ids(const struct event_message *e, const struct named_identity *id)
{
    for (size_t i = 0; i < e->n_ids; i++) {
        if (bytes_equal(e->ids[i].ns, id->ns) && bytes_equal(e->ids[i].value, id->value))
            return true;
    }
    return false;
}

/* A value that is no identity is listed as a refused link. */
static enum error_code add_current(struct preparing *r, const struct named_identity *id)
{
    const struct schema_namespace *ns = schema_namespace_by_name(r->schema, id->ns);
    struct bytes value;
    if (!ns || !ns->keeps_newest)
        return error_set(r->err, ERR_INVALID,
                         "current: '%s' is no namespace with over_limit: newest",
                         prepare_show(id->ns).text);
    if (id->value.len > 0 && !is_among_ids(r->event, id))
        return error_set(r->err, ERR_INVALID,
                         CODED(current_not_in_ids, "current: the value of '%s' must be in ids too"),
                         ns->name);
    if (id->value.len == 0) {
        add_fact(r, FACT_ELEMENT, ns->id, bytes_of(NULL, 0), false);
    } else if (schema_normalize(ns, id->value, r->arena, &value) == IDENTITY_OK) {
        struct facts_mark mark = facts_mark_of(value);
        add_fact(r, FACT_ELEMENT, ns->id,
                 arena_copy(r->arena, bytes_of(mark.bytes, sizeof mark.bytes)), true);
    }
    return ERR_OK;
}

static enum error_code take_tag(struct preparing *r, struct bytes tag, bool on)
{
    const enum error_code rc = add_tag(r, tag, on);
    return rc == ERR_OK
               ? rc
               : prepare_leave_value(r, &(struct named_value){.type = VALUE_TEXT, .text = tag}, rc);
}

enum error_code lists_add_changes(struct preparing *r)
{
    const struct event_message *e = r->event;
    enum error_code rc = ERR_OK;
    for (size_t i = 0; i < e->n_traits_replace && rc == ERR_OK; i++)
        rc = prepare_leave_out(r, replace_set(r, e->traits_replace[i]));
    for (size_t i = 0; i < e->n_traits_remove && rc == ERR_OK; i++)
        rc = prepare_leave_out(r, remove_elements(r, &e->traits_remove[i]));
    for (size_t i = 0; i < e->n_tags_remove && rc == ERR_OK; i++)
        rc = take_tag(r, e->tags_remove[i], false);
    for (size_t i = 0; i < e->n_tags_add && rc == ERR_OK; i++)
        rc = take_tag(r, e->tags_add[i], true);
    for (size_t i = 0; i < e->n_current && rc == ERR_OK; i++)
        rc = prepare_leave_out(r, add_current(r, &e->current[i]));
    return rc == ERR_OK && e->n_consents > 0 ? consent_add_statements(r) : rc;
}
