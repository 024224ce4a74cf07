#include <formats/refused.h>

#include <base/alloc.h>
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
