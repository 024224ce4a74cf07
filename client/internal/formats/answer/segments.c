#include <formats/segments.h>

#include <formats/value_names.h>

#include <cluster/webhooks.h>
#include <formats/codes.h>
#include <proto/versions.h>

struct oneid_totals result_totals(const struct oneid_result *r)
{
    const struct oneid_totals *t = oneid_result_totals(r);
    return t ? *t : (struct oneid_totals){0};
}

void segments_emit_notes(struct emit *e, const struct oneid_result *r)
{
    if (!oneid_result_note(r, 0))
        return;
    struct buf notes = {0};
    for (size_t i = 0; oneid_result_note(r, i); i++)
        buf_put_bytes(&notes, bytes_of_str(oneid_result_note(r, i)));
    codes_emit_list(e, "notes", buf_bytes(&notes));
    buf_free(&notes);
}

void segments_emit_count(struct emit *e, const struct oneid_result *r)
{
    struct oneid_totals t = result_totals(r);
    emit_unsigned(e, "count", t.count);
    emit_unsigned(e, "in_flight_merges", t.in_flight_merges);
    emit_bool(e, "partial", oneid_result_is_partial(r));
    emit_unsigned(e, "population", t.population);
    segments_emit_notes(e, r);
}

static void emit_group_value(struct emit *e, const char *key, struct oneid_str value, bool none)
{
    if (none)
        emit_null(e, key);
    else
        emit_text(e, key, bytes_of_str_of(value));
}

void segments_emit_groups(struct emit *e, const struct oneid_result *r, bool two,
                          const struct value_names *names)
{
    const struct oneid_groups *all = oneid_result_groups(r);
    emit_object(e, NULL);
    emit_array(e, "groups");
    for (size_t i = 0; i < all->n_groups; i++) {
        const struct oneid_group *g = all->groups[i];
        emit_object(e, NULL);
        emit_group_value(e, "value", g->value, g->none);
        if (two)
            emit_group_value(e, "value2", g->value2, g->none2);
        emit_unsigned(e, "count", all->groups[i]->members);
        emit_end(e);
    }
    emit_end(e);
    value_names_emit(e, names);
    emit_bool(e, "partial", oneid_result_is_partial(r));
    emit_unsigned(e, "in_flight_merges", result_totals(r).in_flight_merges);
    segments_emit_notes(e, r);
    emit_end(e);
}

void segments_begin_list(struct emit *e, const struct oneid_result *first)
{
    emit_object(e, NULL);
    segments_emit_notes(e, first);
    emit_array(e, "members");
}

void segments_end_list(struct emit *e, const char *cursor, uint64_t in_flight_merges, bool partial)
{
    emit_end(e);
    emit_string(e, "cursor", cursor);
    if (in_flight_merges)
        emit_unsigned(e, "in_flight_merges", in_flight_merges);
    if (partial)
        emit_bool(e, "partial", true);
    emit_end(e);
}

/* --- saved segments --- */

void segments_emit_change_keys(struct emit *e, const struct oneid_result *r)
{
    const struct oneid_catalogue *c = oneid_result_catalogue(r);
    emit_bool(e, "ok", true);
    emit_unsigned(e, "catalogue", c->version);
    emit_array(e, "pending");
    for (size_t i = 0; i < c->n_pending; i++)
        emit_unsigned(e, NULL, c->pending[i]);
    emit_end(e);
}

void segments_emit_change(struct emit *e, const struct oneid_result *r)
{
    emit_object(e, NULL);
    segments_emit_change_keys(e, r);
    segments_emit_notes(e, r);
    emit_end(e);
}

const struct oneid_group *segments_find_count(const struct oneid_groups *counts,
                                              struct oneid_str name)
{
    for (size_t i = 0; counts && i < counts->n_groups; i++) {
        if (bytes_equal(bytes_of_str_of(counts->groups[i]->value), bytes_of_str_of(name)))
            return counts->groups[i];
    }
    return NULL;
}

static void emit_count(struct emit *e, const struct oneid_group *g)
{
    if (g && g->code == ONEID_OK)
        emit_unsigned(e, "count", g->members);
    else
        emit_null(e, "count");
}

void segments_emit_catalogue(struct emit *e, const struct oneid_catalogue *c,
                             const struct oneid_result *counts)
{
    emit_object(e, NULL);
    emit_unsigned(e, "catalogue", c->version);
    emit_array(e, "segments");
    for (size_t i = 0; i < c->n_segments; i++) {
        emit_object(e, NULL);
        emit_text(e, "name", bytes_of_str_of(c->segments[i]->name));
        emit_text(e, "expr", bytes_of_str_of(c->segments[i]->expr));
        emit_unsigned(e, "version", version_of(bytes_of_str_of(c->segments[i]->expr)));
        if (!c->segments[i]->usable)
            emit_bool(e, "usable", false);
        if (counts)
            emit_count(e, segments_find_count(oneid_result_groups(counts), c->segments[i]->name));
        emit_end(e);
    }
    emit_end(e);
    if (counts) {
        emit_bool(e, "partial", oneid_result_is_partial(counts));
        emit_unsigned(e, "in_flight_merges", result_totals(counts).in_flight_merges);
    }
    emit_end(e);
}

void segments_emit_traits(struct emit *e, const struct oneid_computed_traits *all)
{
    emit_object(e, NULL);
    emit_unsigned(e, "catalogue", all->catalogue);
    emit_array(e, "traits");
    for (size_t i = 0; i < all->n_traits; i++) {
        const struct oneid_computed_trait *t = all->traits[i];
        emit_object(e, NULL);
        emit_text(e, "name", bytes_of_str_of(t->name));
        emit_text(e, "measure", bytes_of_str_of(t->measure));
        emit_unsigned(e, "version", version_of(bytes_of_str_of(t->measure)));
        if (t->type[0])
            emit_string(e, "type", t->type);
        else
            emit_bool(e, "usable", false);
        emit_end(e);
    }
    emit_end(e);
    emit_end(e);
}

void segments_emit_refresh(struct emit *e, const struct oneid_result *r)
{
    const struct oneid_groups *counts = oneid_result_groups(r);
    emit_object(e, NULL);
    emit_unsigned(e, "catalogue", result_totals(r).catalogue);
    emit_array(e, "segments");
    for (size_t i = 0; i < counts->n_groups; i++) {
        emit_object(e, NULL);
        emit_text(e, "name", bytes_of_str_of(counts->groups[i]->value));
        emit_count(e, counts->groups[i]);
        emit_end(e);
    }
    emit_end(e);
    emit_unsigned(e, "population", result_totals(r).population);
    emit_bool(e, "partial", oneid_result_is_partial(r));
    emit_unsigned(e, "in_flight_merges", result_totals(r).in_flight_merges);
    emit_end(e);
}

const char *segments_transition_name(const struct oneid_transition *t)
{
    if (t->n_values > 0 || t->is_gone)
        return t->is_gone ? "gone" : "changed";
    return t->enter ? "enter" : "exit";
}

const struct oneid_watched_ids *segments_find_ids(const struct oneid_transition *t,
                                                  const char *field)
{
    for (size_t i = 0; i < t->n_watched_ids; i++) {
        if (strcmp(t->watched_ids[i]->field, field) == 0)
            return t->watched_ids[i];
    }
    return NULL;
}

static void emit_watched_ids(struct emit *e, const struct oneid_watched_ids *ids)
{
    emit_object(e, ids->field);
    emit_group_value(e, "current", ids->current, ids->current.len == 0);
    emit_array(e, "others");
    for (size_t i = 0; i < ids->n_others; i++)
        emit_text(e, NULL, bytes_of_str_of(ids->others[i]));
    emit_end(e);
    emit_end(e);
}

void segments_emit_values(struct emit *e, const char *key, const struct oneid_transition *t)
{
    if (t->n_values == 0)
        return;
    emit_object(e, key);
    for (size_t i = 0; i < t->n_values; i++) {
        const struct oneid_watched_ids *ids = segments_find_ids(t, t->values[i].name);
        if (ids)
            emit_watched_ids(e, ids);
        else
            emit_value(e, t->values[i].name, &t->values[i]);
    }
    emit_end(e);
}

void segments_emit_cause(struct emit *e, const struct oneid_transition *t)
{
    if (t->cause == ONEID_CAUSE_NONE)
        return;
    emit_string(e, "cause", oneid_cause_name(t->cause));
    if (t->from_one_id) {
        emit_one_id(e, "from_one_id", t->from_one_id);
        emit_one_id(e, "to_one_id", t->to_one_id);
    }
    emit_bool(e, "handover", t->handover);
}

struct oneid_transition segments_transition_of(const struct webhook_aside *a)
{
    return (struct oneid_transition){.one_id = a->one_id,
                                     .enter = a->enter,
                                     .at_ms = a->at_ms,
                                     .shard = a->shard,
                                     .log_index = a->log_index,
                                     .cause = (enum oneid_cause)a->cause,
                                     .from_one_id = a->from_one_id,
                                     .to_one_id = a->to_one_id,
                                     .handover = a->handover};
}
