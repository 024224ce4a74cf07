#include <importer/lookup_batch.h>

#include <cluster/tables.h>
#include <formats/clause.h>
#include <proto/generated.h>

#include <assert.h>
#include <stdlib.h>

enum { ROW_FRAME_BYTES = 4, WRITE_FRAME_BYTES = 64 };

/* The events of shard 0 wait for one batch. Smaller ones make an import much slower. */
enum { BATCH_BYTES = TABLE_BATCH_MAX / 4 };

static size_t packed_bytes_of(const Oneid__V1__TableRow *row)
{
    return protobuf_c_message_get_packed_size(&row->base) + ROW_FRAME_BYTES;
}

bool lookup_batch_has_room(const struct lookup_batch *b, const Oneid__V1__TableRow *row)
{
    return b->n == 0 || (b->n < TABLE_BATCH_ROWS_MAX &&
                         b->packed_bytes + packed_bytes_of(row) + WRITE_FRAME_BYTES <= BATCH_BYTES);
}

struct copier {
    struct arena *arena;
    bool has_failed;
};

static void *copy(struct copier *c, const void *from, size_t size)
{
    void *to = size > 0 ? arena_alloc(c->arena, size) : NULL;
    c->has_failed |= size > 0 && !to;
    return to ? memcpy(to, from, size) : NULL;
}

static char *copy_text(struct copier *c, const char *text)
{
    return copy(c, text, text ? strlen(text) + 1 : 0);
}

static Oneid__V1__TableCell *copy_cell(struct copier *c, const Oneid__V1__TableCell *from)
{
    Oneid__V1__TableCell *to = copy(c, from, sizeof *from);
    if (!to)
        return NULL;
    to->text = copy_text(c, from->text);
    to->items =
        (Oneid__V1__TableItem **)copy(c, (const void *)from->items, from->n_items * sizeof(void *));
    for (size_t i = 0; to->items && i < from->n_items; i++) {
        to->items[i] = copy(c, from->items[i], sizeof **to->items);
        if (to->items[i])
            to->items[i]->key = copy_text(c, from->items[i]->key);
    }
    return to;
}

bool lookup_batch_add(struct lookup_batch *b, const Oneid__V1__TableRow *row, uint64_t line)
{
    struct copier c = {.arena = &b->arena};
    Oneid__V1__TableRow *to = copy(&c, row, sizeof *row);
    if (!to)
        return false;
    to->key = copy_text(&c, row->key);
    to->cells =
        (Oneid__V1__TableCell **)copy(&c, (const void *)row->cells, row->n_cells * sizeof(void *));
    for (size_t i = 0; to->cells && i < row->n_cells; i++)
        to->cells[i] = copy_cell(&c, row->cells[i]);
    if (c.has_failed)
        return false;
    buf_put(&b->rows, (const void *)&to, sizeof(void *));
    buf_put(&b->lines, &line, sizeof line);
    b->packed_bytes += packed_bytes_of(row);
    b->n++;
    return true;
}

Oneid__V1__TableWrite lookup_batch_write(const struct lookup_batch *b)
{
    return (Oneid__V1__TableWrite){GENERATED(table_write), .n_rows = b->n,
                                   .rows = (Oneid__V1__TableRow **)(void *)b->rows.data};
}

uint64_t lookup_batch_line(const struct lookup_batch *b, size_t i)
{
    assert(i < b->n);
    return ((const uint64_t *)(const void *)b->lines.data)[i];
}

const char *lookup_batch_blame(const struct lookup_batch *b, const char *refusal, size_t *i)
{
    struct clause c;
    *i = b->n;
    if (!clause_begins(bytes_of_str(refusal), CODE(in_table_row), &c) || refusal[c.to] != ':')
        return refusal;
    size_t number = strtoul((const char *)c.args[0].data, NULL, 10);
    *i = number > 0 && number <= b->n ? number - 1 : b->n;
    return refusal + c.to + strspn(refusal + c.to, ": ");
}

void lookup_batch_clear(struct lookup_batch *b)
{
    arena_reset(&b->arena);
    b->rows.len = b->lines.len = b->n = b->packed_bytes = 0;
}

void lookup_batch_close(struct lookup_batch *b)
{
    arena_close(&b->arena);
    buf_free(&b->rows);
    buf_free(&b->lines);
    *b = (struct lookup_batch){0};
}
