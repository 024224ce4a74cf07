#include <formats/refused.h>

#include <base/alloc.h>
#include <client/refused.h>
#include <cluster/schema.h>
#include <formats/value.h>
#include <formats/codes.h>

#include <stdlib.h>

/* --- refused links --- */

static void emit_link(struct emit *e, const struct oneid_refused_link *l)
{
    emit_object(e, NULL);
    emit_unsigned(e, "number", l->number);
    emit_unsigned(e, "shard", l->shard);
    emit_integer(e, "at", l->at_ms);
    emit_one_id(e, "one_id", l->one_id);
    emit_identity(e, "id", &l->id);
    emit_identity(e, "with", &l->with);
    emit_string(e, "reason", l->reason);
    emit_text(e, "message_id", bytes_of_str_of(l->message_id));
    emit_text(e, "source", bytes_of_str_of(l->source));
    emit_unsigned(e, "times", l->times);
    emit_end(e);
}

void refused_emit_links(struct emit *e, const struct oneid_result *r,
                        const struct oneid_refused_links *page)
{
    emit_object(e, NULL);
    emit_array(e, "refused");
    for (size_t i = 0; i < page->n_links; i++)
        emit_link(e, page->links[i]);
    emit_end(e);
    emit_string(e, "cursor", oneid_result_cursor(r));
    if (oneid_result_is_partial(r))
        emit_bool(e, "partial", true);
    emit_end(e);
}

void refused_emit_keys(struct emit *e, const struct shared_keys *keys, size_t n, bool is_partial)
{
    emit_object(e, NULL);
    emit_array(e, "keys");
    for (size_t i = 0; i < n; i++) {
        const struct shared_key *k = &keys->list[i];
        struct buf id = {0};
        buf_put(&id, k->ns.data, k->ns.len);
        buf_put_u8(&id, ':');
        buf_put(&id, k->value.data, k->value.len);
        emit_object(e, NULL);
        emit_text(e, "id", buf_bytes(&id));
        emit_string(e, "reason", k->reason);
        emit_unsigned(e, "people", k->people);
        emit_unsigned(e, "times", k->times);
        emit_one_id(e, "one_id", k->one_id);
        emit_end(e);
        buf_free(&id);
    }
    emit_end(e);
    emit_unsigned(e, "all", keys->n);
    emit_bool(e, "partial", is_partial);
    emit_end(e);
}

/* --- the other people of refused links --- */

static bool is_same(const struct oneid_identity *a, const struct oneid_identity *b)
{
    return strcmp(a->ns, b->ns) == 0 &&
           bytes_equal(bytes_of_str_of(a->value), bytes_of_str_of(b->value));
}

static bool is_named(const struct others *o, const struct oneid_identity *id)
{
    for (size_t i = 0; i < o->n_ids; i++) {
        if (is_same(&o->ids[i], id))
            return true;
    }
    return false;
}

void others_name(struct others *o, const struct oneid_graph *g)
{
    enum { OF_A_NAMESPACE = 6 };
    for (size_t i = 0; i < g->n_nodes && o->n_ids < OTHERS_IDS_MAX; i++) {
        const struct oneid_identity *id = &g->nodes[i]->id;
        size_t alike = 0;
        for (size_t k = 0; k < o->n_ids; k++)
            alike += strcmp(o->ids[k].ns, id->ns) == 0;
        if (alike < OF_A_NAMESPACE && strcmp(id->ns, NAMESPACE_FORMER_NAME) != 0)
            o->ids[o->n_ids++] = *id;
    }
}

/* A shard gives no more at once, and has no cursor for the rest. So a full page may be cut. */
enum { LINKS_MAX = 256 };

struct oneid_call *others_ask(struct oneid_client *c, const struct others *o)
{
    return client_refused_of(c, o->ids, o->n_ids, LINKS_MAX, OTHERS_DEADLINE_MS);
}

static bool keeps_people_apart(const struct oneid_refused_link *l)
{
    return l->with.ns && (strcmp(l->reason, "limit") == 0 || strcmp(l->reason, "too_large") == 0);
}

void others_take(struct others *o, const struct oneid_result *r)
{
    const struct oneid_refused_links *page = oneid_result_refused_links(r);
    o->is_partial = !page || oneid_result_is_partial(r) || page->n_links == LINKS_MAX;
    for (size_t i = 0; page && i < page->n_links; i++) {
        const struct oneid_refused_link *l = page->links[i];
        if (!keeps_people_apart(l) || is_named(o, &l->id) == is_named(o, &l->with))
            continue;
        const bool is_holder = is_named(o, &l->with);
        if (o->n == OTHERS_MAX)
            o->is_partial = true;
        else
            o->list[o->n++] = (struct other){.id = l->id,
                                             .key = is_holder ? l->id : l->with,
                                             .own = is_holder ? l->with : l->id,
                                             .is_holder = is_holder,
                                             .reason = l->reason,
                                             .at_ms = l->at_ms};
    }
}

void others_settle(struct others *o, struct other *other, const struct oneid_result *r,
                   uint64_t self)
{
    const enum oneid_code code = oneid_result_code(r);
    uint64_t person = code == ONEID_OK ? oneid_result_one_id(r) : 0;
    o->is_partial |= code != ONEID_OK && code != ONEID_ERR_NOT_FOUND && code != ONEID_ERR_INVALID;
    for (size_t i = 0; i < o->n; i++) {
        if (o->list[i].one_id == person)
            person = 0;
    }
    other->one_id = person == self ? 0 : person;
}

void others_sift(struct other *other, const struct oneid_result *r)
{
    if (oneid_result_why(r) && oneid_result_why(r)->n_apart > 0)
        other->one_id = 0;
}

void others_emit(struct emit *e, const struct others *o)
{
    bool is_open = false;
    for (const struct other *at = o->list; at < o->list + o->n; at++) {
        if (!at->one_id)
            continue;
        if (!is_open)
            emit_array(e, "refused");
        is_open = true;
        emit_object(e, NULL);
        emit_one_id(e, "one_id", at->one_id);
        if (at->id.ns)
            emit_identity(e, "id", &at->id);
        emit_bool(e, "holds", at->is_holder);
        emit_string(e, "reason", at->reason);
        emit_integer(e, "ts", at->at_ms);
        emit_end(e);
    }
    if (is_open)
        emit_end(e);
    if (o->is_partial)
        emit_bool(e, "refused_partial", true);
}

/* --- refused events, and ignored parts --- */

struct ignored_rows ignored_rows_of(const struct oneid_ignored_list *list)
{
    struct ignored_rows l = {.rows = zalloc_or_abort((list->n_rows + 1) * sizeof *l.rows),
                             .others = list->others};
    for (; l.n < list->n_rows; l.n++)
        l.rows[l.n] = *list->rows[l.n];
    return l;
}

static int most_first(const void *a, const void *b)
{
    uint64_t x = ((const struct oneid_ignored *)a)->count;
    uint64_t y = ((const struct oneid_ignored *)b)->count;
    return (x < y) - (x > y);
}

void ignored_rows_sort(struct ignored_rows *l)
{
    qsort(l->rows, l->n, sizeof *l->rows, most_first);
}

void ignored_rows_emit(struct emit *e, const struct ignored_rows *l, bool is_partial)
{
    emit_object(e, NULL);
    emit_array(e, "ignored");
    for (size_t i = 0; i < l->n; i++) {
        emit_object(e, NULL);
        codes_emit_text(e, "what", bytes_of_str_of(l->rows[i].what));
        emit_text(e, "source", bytes_of_str_of(l->rows[i].source));
        emit_unsigned(e, "count", l->rows[i].count);
        emit_integer(e, "last", l->rows[i].last_ms);
        if (l->rows[i].first_ms)
            emit_integer(e, "first", l->rows[i].first_ms);
        emit_end(e);
    }
    emit_end(e);
    emit_unsigned(e, "others", l->others);
    emit_bool(e, "partial", is_partial);
    emit_end(e);
}
