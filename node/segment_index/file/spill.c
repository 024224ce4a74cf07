#include "spill.h"

#include "metric_saved.h"
#include "metric_totals.h"

#include <stdlib.h>

/* A chunk is due when its rows in RAM and its expired rows are this share of its file. */
enum { DUE_SHARE = 16 };

struct move {
    name_id event;
    uint32_t chunk;
    uint64_t file_bytes;
    double need;          /* the greatest goes first */
    struct row_file file; /* the new one; number 0: none */
};

void index_allow_row_files(struct index *ix, uint64_t least_bytes)
{
    ix->spill_least_bytes = least_bytes;
}

/* --- damage --- */

static enum error_code verify(struct index *ix, uint64_t number, bool only_if_new,
                              struct error *err)
{
    enum row_file_health health = row_files_verify(ix->saved.rows, number);
    if (health == ROW_FILE_NEWLY_DAMAGED)
        atomic_store(&ix->has_damaged_rows, true);
    if (health == ROW_FILE_SOUND || (health == ROW_FILE_DAMAGED && only_if_new))
        return ERR_OK;
    return error_set(err, ERR_CORRUPT, "a file of rows is damaged; the index's events are rebuilt");
}

bool index_is_verified(const struct index *ix)
{
    return !ix->saved.has_unverified;
}

enum error_code index_verify(struct index *ix, bool (*is_wanted)(void *ctx), void *ctx,
                             struct error *err)
{
    enum error_code code = ERR_OK;
    for (uint64_t number = 0; (number = row_files_next(ix->saved.rows, number)) != 0;) {
        if (verify(ix, number, true, err) != ERR_OK)
            code = ERR_CORRUPT;
        if (is_wanted && !is_wanted(ctx))
            break;
    }
    return code;
}

/* --- choosing --- */

static void list_if_due(const struct index *ix, const struct metric *x, uint32_t chunk,
                        struct buf *moves)
{
    const struct metric_chunk *c = &x->chunks[chunk];
    uint64_t mapped = metric_chunk_bytes(c, true), file = mapped ? c->file_bytes : 0;
    uint64_t changed = metric_chunk_bytes(c, false) + file - mapped;
    bool is_stale = mapped && c->is_stale;
    if (!is_stale && (changed < ix->spill_least_bytes || changed < file / DUE_SHARE))
        return;
    struct move m = {.event = x->event->id, .chunk = chunk, .file_bytes = file};
    m.need = is_stale || file == 0 ? 2 : (double)changed / (double)(changed + file);
    buf_put(moves, &m, sizeof m);
}

static int by_need(const void *a, const void *b)
{
    const struct move *x = a, *y = b;
    return (x->need < y->need) - (x->need > y->need);
}

/* Returns the number of moves. */
static size_t choose(struct index *ix, struct buf *moves)
{
    (void)gate_read(&ix->gate, 0, NULL);
    for (size_t i = 0; i < ix->core.schema->n_events; i++) {
        for (uint32_t chunk = 0; chunk < ix->core.events[i].metric.n_chunks; chunk++)
            list_if_due(ix, &ix->core.events[i].metric, chunk, moves);
    }
    gate_read_end(&ix->gate);
    struct move *list = (void *)moves->data;
    size_t all = moves->len / sizeof *list, n = 0;
    if (all > 1)
        qsort(list, all, sizeof *list, by_need);
    for (uint64_t bytes = 0; n < all && bytes <= ix->spill_rewrite_bytes; n++)
        bytes += list[n].file_bytes;
    return n;
}

/* --- moving --- */

static struct metric *metric_of(struct index *ix, const struct move *m)
{
    struct event_index *e = core_event(&ix->core, m->event);
    return e && m->chunk < e->metric.n_chunks ? &e->metric : NULL;
}

static struct metric_chunk seal(struct index *ix, const struct move *m, struct mem *mem)
{
    struct metric_chunk copy = {0};
    (void)gate_read(&ix->gate, 0, NULL);
    struct metric *x = metric_of(ix, m);
    if (x)
        copy = metric_seal(mem, &x->chunks[m->chunk]);
    gate_read_end(&ix->gate);
    return copy;
}

static void put_rows(struct buf *out, const struct metric_chunk *c)
{
    struct buf totals = {0};
    metric_chunk_put(out, c, true);
    metric_totals_put(&totals, buf_bytes(out), c->blocks->n_sums);
    buf_put(out, totals.data, totals.len);
    buf_free(&totals);
}

/* The old file is verified first, so that damaged rows get no new checksum. */
static enum error_code write_file(struct index *ix, struct move *m, const char *path,
                                  const atomic_bool *is_urgent, struct error *err)
{
    struct mem mem = {0};
    struct buf content = {0};
    struct row_file file = {0};
    struct metric_chunk copy = seal(ix, m, &mem);
    enum error_code code = ERR_OK;
    if (metric_chunk_bytes(&copy, true) > 0)
        code = verify(ix, copy.file, false, err);
    if (code == ERR_OK && copy.n > 0)
        put_rows(&content, &copy);
    metric_chunk_close(&mem, &copy);
    if (code == ERR_OK && content.len > 0)
        code = row_files_write(ix->saved.rows, path, buf_bytes(&content), is_urgent, &file, err);
    if (code == ERR_OK)
        m->file = file;
    buf_free(&content);
    return code;
}

/* The writer reads the core's byte count outside the gate. */
static void adopt_files(struct index *ix, const struct move *moves, size_t n)
{
    gate_enter_alone(&ix->gate);
    struct mem mem = ix->core.mem;
    for (const struct move *m = moves; m < moves + n; m++) {
        struct metric *x = m->file.number ? metric_of(ix, m) : NULL;
        if (x)
            metric_adopt(&mem, x, m->chunk, &m->file);
    }
    __atomic_store_n(&ix->core.mem.bytes, mem.bytes, __ATOMIC_RELAXED);
    gate_leave_alone(&ix->gate);
}

enum error_code spill_rows(struct index *ix, const char *path, const atomic_bool *is_urgent,
                           struct error *err)
{
    struct buf list = {0};
    enum error_code code = ERR_OK;
    size_t n = ix->spill_least_bytes ? choose(ix, &list) : 0;
    struct move *moves = (void *)list.data;
    for (size_t i = 0; i < n && code == ERR_OK; i++)
        code = write_file(ix, &moves[i], path, is_urgent, err);
    if (n > 0)
        adopt_files(ix, moves, n);
    buf_free(&list);
    return code;
}
