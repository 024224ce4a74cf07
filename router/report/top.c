#include <report/top.h>

#include <oneid/v1/report.pb-c.h>
#include <proto/generated.h>
#include <segment/report_cells.h>

#include <stdlib.h>

enum { ARENA_MAX = 16 << 20 };

struct top_row {
    bool has_value;
    int64_t value;
    one_id member;
    size_t at, size; /* of its bytes */
};

/* Rows in their order, and the next one to take. */
struct side {
    const struct top_row *next, *end;
    const uint8_t *bytes;
};

void top_list_clear(struct top_list *t)
{
    buf_free(&t->rows);
    free(t->places);
    *t = (struct top_list){.limit = t->limit, .is_ascending = t->is_ascending};
}

static bool is_better(const struct top_list *t, const struct top_row *a, const struct top_row *b)
{
    if (a->has_value != b->has_value)
        return a->has_value;
    if (a->value != b->value)
        return (a->value < b->value) == t->is_ascending;
    return a->member < b->member;
}

/* NULL: the reply is malformed, or too large. */
static struct top_row *rows_of(const struct reply *r, struct arena *arena, struct error *err)
{
    const Oneid__V1__TopShare *m =
        generated_unpack(&oneid__v1__top_share__descriptor, r->content, arena, err);
    bool fits = m && m->n_sizes == r->n_rows;
    struct top_row *rows = fits ? arena_alloc(arena, (m->n_sizes + 1) * sizeof *rows) : NULL;
    for (size_t i = 0, at = 0; rows && i < m->n_sizes; at += m->sizes[i++]) {
        if (m->sizes[i] < sizeof(one_id) || m->sizes[i] > r->rows.len - at)
            return NULL;
        rows[i] = (struct top_row){.has_value = i < m->n_values,
                                   .value = i < m->n_values ? m->values[i] : 0,
                                   .member = bytes_load_u64(r->rows.data + at),
                                   .at = at,
                                   .size = m->sizes[i]};
    }
    return rows;
}

static void merge(struct side a, struct side b, struct top_list *out)
{
    while (out->n_rows < out->limit && (a.next != a.end || b.next != b.end)) {
        bool is_a = b.next == b.end || (a.next != a.end && is_better(out, a.next, b.next));
        struct side *from = is_a ? &a : &b;
        struct top_row row = *from->next++;
        buf_put(&out->rows, from->bytes + row.at, row.size);
        row.at = out->rows.len - row.size;
        out->places[out->n_rows++] = row;
    }
}

static enum error_code take(struct top_list *t, const struct reply *r, struct arena *arena,
                            struct error *err)
{
    const struct top_row *rows = rows_of(r, arena, err);
    if (!rows)
        return error_set(err, ERR_MALFORMED, "a shard's top list cannot be read");
    struct top_list next = {.limit = t->limit,
                            .is_ascending = t->is_ascending,
                            .places = malloc(((size_t)t->n_rows + r->n_rows + 1) * sizeof *rows)};
    if (!next.places)
        return error_set(err, ERR_NOMEM, "answer");
    merge((struct side){t->places, t->n_rows ? t->places + t->n_rows : t->places, t->rows.data},
          (struct side){rows, rows + r->n_rows, r->rows.data}, &next);
    top_list_clear(t);
    *t = next;
    if (t->rows.len <= REPORT_BYTES_MAX)
        return ERR_OK;
    return error_set(err, ERR_TOO_LARGE,
                     CODED(top_list_too_large, "the list has more than %d MiB; lower the limit"),
                     REPORT_BYTES_MAX >> 20);
}

enum error_code top_list_take(struct top_list *t, const struct reply *r, struct error *err)
{
    struct arena arena = {.limit = ARENA_MAX};
    enum error_code rc = take(t, r, &arena, err);
    arena_close(&arena);
    return rc;
}
