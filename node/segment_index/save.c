/* Writes the whole index to its file, and has the index read its event metrics from there. */
#include "metric_totals.h"
#include "draft.h"
#include "metric_saved.h"

#include <stdlib.h>

enum { METRIC_HEAD_BYTES = 8 }; /* place and chunk */

struct writer {
    int fd;
    uint64_t bytes, checksum; /* of the file so far */
    enum error_code code;     /* the first failure; nothing is written after it */
    bool with_totals;
    struct error *err;
};

static void write_bytes(struct writer *w, struct bytes data)
{
    if (w->code == ERR_OK)
        w->code = fileio_write(w->fd, data, w->err);
    w->bytes += data.len;
}

static void write_header(struct writer *w, const struct file_owner *owner, uint64_t schema_digest)
{
    struct buf b = {0};
    buf_put(&b, file_magic(), 8);
    buf_put_u32(&b, INDEX_FORMAT_VERSION);
    buf_put_u16(&b, owner->shard);
    buf_put_u16(&b, 0);
    buf_put_u64(&b, owner->cluster_id);
    buf_put_u64(&b, owner->store_index);
    buf_put_u64(&b, schema_digest);
    w->checksum = hash64(buf_bytes(&b));
    buf_put_u64(&b, w->checksum);
    write_bytes(w, buf_bytes(&b));
    buf_free(&b);
}

static void put_rows(struct draft_part *p, bool with_totals)
{
    struct buf totals = {0};
    metric_chunk_put(&p->bytes, &p->rows);
    if (!with_totals || p->rows.n == 0)
        return;
    metric_totals_put(&totals,
                      bytes_of(p->bytes.data + METRIC_HEAD_BYTES, p->bytes.len - METRIC_HEAD_BYTES),
                      p->rows.blocks->n_sums);
    buf_put(&p->bytes, totals.data, totals.len);
    buf_free(&totals);
}

/* Frees the part's bytes. */
static void write_part(struct writer *w, struct draft *d, uint32_t place)
{
    struct draft_part *p = &d->parts[place];
    uint8_t head[FILE_PART_HEADER_BYTES];
    if (p->kind == PART_METRIC)
        put_rows(p, w->with_totals);
    uint64_t checksum = hash64_seed(buf_bytes(&p->bytes), file_part_seed(p->kind, place));
    bytes_store_u32(head, p->kind);
    bytes_store_u32(head + 4, place);
    bytes_store_u64(head + 8, p->bytes.len);
    bytes_store_u64(head + 16, checksum);
    w->checksum = file_chain(w->checksum, checksum);
    write_bytes(w, bytes_of(head, sizeof head));
    write_bytes(w, buf_bytes(&p->bytes));
    buf_free(&p->bytes);
    metric_chunk_close(&d->mem, &p->rows);
}

/* --- the mapped file --- */

struct mapped_part {
    uint32_t kind, place;
    uint64_t checksum;
    struct bytes bytes;
};

static struct reader parts_of(const struct fileio_map *map)
{
    struct reader r = reader_of(map->bytes);
    (void)reader_take(&r, FILE_HEADER_BYTES);
    return r;
}

static bool next_part(struct reader *r, struct mapped_part *out)
{
    out->kind = reader_u32(r);
    out->place = reader_u32(r);
    uint64_t len = reader_u64(r);
    out->checksum = reader_u64(r);
    out->bytes = reader_take(r, (size_t)len);
    return r->ok;
}

/* Only event rows are read from the mapping. */
static bool part_is_intact(const struct mapped_part *p)
{
    return p->kind != PART_METRIC ||
           hash64_seed(p->bytes, file_part_seed(p->kind, p->place)) == p->checksum;
}

static bool is_intact(const struct fileio_map *map)
{
    struct reader r = parts_of(map);
    struct mapped_part p;
    while (next_part(&r, &p) && p.kind != PART_END) {
        if (!part_is_intact(&p))
            return false;
    }
    return r.ok;
}

static enum error_code note_damage(struct index *ix, struct error *err)
{
    atomic_store(&ix->has_damaged_rows, true);
    return error_set(err, ERR_CORRUPT, "the file was damaged; the index's events are rebuilt");
}

/* A save may replace the mapping between two parts. It has then verified the new one. */
enum error_code index_verify(struct index *ix, bool (*is_wanted)(void *ctx), void *ctx,
                             struct error *err)
{
    struct mapped_part p = {0};
    bool is_sound = true;
    (void)pthread_mutex_lock(&ix->map_lock);
    const uint64_t maps = ix->maps;
    struct reader r = parts_of(&ix->saved.map);
    bool goes_on = r.ok && !ix->saved.is_map_damaged;
    while (goes_on && is_sound && p.kind != PART_END) {
        is_sound = next_part(&r, &p) && part_is_intact(&p);
        (void)pthread_mutex_unlock(&ix->map_lock);
        goes_on = is_wanted(ctx);
        (void)pthread_mutex_lock(&ix->map_lock);
        goes_on = goes_on && ix->maps == maps;
    }
    ix->saved.is_map_damaged |= !is_sound && ix->maps == maps;
    (void)pthread_mutex_unlock(&ix->map_lock);
    return is_sound ? ERR_OK : note_damage(ix, err);
}

static bool always(void *unused)
{
    (void)unused;
    return true;
}

static bool is_known_damaged(struct index *ix)
{
    (void)pthread_mutex_lock(&ix->map_lock);
    bool is_damaged = ix->saved.is_map_damaged;
    (void)pthread_mutex_unlock(&ix->map_lock);
    return is_damaged;
}

static bool has_mapped_rows(const struct draft *d)
{
    for (const struct draft_part *p = d->parts; p < d->parts + d->n; p++) {
        for (uint32_t i = 0; i < p->rows.n; i++)
            if (p->rows.blocks[i].is_mapped)
                return true;
    }
    return false;
}

/* The writer reads the core's byte count outside the gate. */
static void adopt_rows(struct core *c, const struct draft *d, const struct fileio_map *map)
{
    struct mem mem = c->mem;
    struct reader r = parts_of(map);
    struct mapped_part p;
    for (uint32_t i = 0; i < d->n && next_part(&r, &p); i++) {
        struct event_index *e = p.kind == PART_METRIC ? core_event(c, d->parts[i].event) : NULL;
        if (e)
            metric_adopt(
                &mem, &e->metric, d->parts[i].chunk,
                bytes_of(p.bytes.data + METRIC_HEAD_BYTES, p.bytes.len - METRIC_HEAD_BYTES));
    }
    __atomic_store_n(&c->mem.bytes, mem.bytes, __ATOMIC_RELAXED);
}

/* On ERR_OK the file that was mapped so far is not in use any more. */
static enum error_code adopt_file(struct index *ix, const struct draft *d, const char *path,
                                  struct error *err)
{
    struct fileio_map map;
    enum error_code code = fileio_map_open(path, &map, err);
    if (code != ERR_OK)
        return code;
    if (!is_intact(&map)) { /* this also loads the pages before the gate is taken */
        fileio_map_close(&map);
        return error_set(err, ERR_IO, "the index file does not read back");
    }
    gate_enter_alone(&ix->gate);
    adopt_rows(&ix->core, d, &map);
    gate_leave_alone(&ix->gate);
    (void)pthread_mutex_lock(&ix->map_lock);
    fileio_map_close(&ix->saved.map);
    ix->saved.map = map;
    ix->saved.is_map_damaged = false;
    ix->maps++;
    (void)pthread_mutex_unlock(&ix->map_lock);
    return ERR_OK;
}

/* --- the steps --- */

static enum error_code check_savable(const struct core *c, uint64_t store_index, struct error *err)
{
    if (c->applied < store_index)
        return error_set(err, ERR_INVALID, "the index is behind the checkpoint");
    if (c->is_refilling)
        return error_set(err, ERR_BUSY, "a part of the index is being rebuilt");
    if (c->is_torn)
        return error_set(err, ERR_BUSY, "the schema is changing");
    if (watches_are_ahead(c))
        return error_set(err, ERR_BUSY, "the replay has not reached the end of the journals");
    return ERR_OK;
}

static enum error_code make_draft(struct index *ix, uint64_t store_index, struct draft *d,
                                  struct error *err)
{
    (void)gate_read(&ix->gate, 0, NULL);
    enum error_code code = check_savable(&ix->core, store_index, err);
    if (code == ERR_OK)
        draft_make(d, &ix->core);
    gate_read_end(&ix->gate);
    return code;
}

static enum error_code write_draft(struct index *ix, struct draft *d, const char *path,
                                   const struct file_owner *owner, const atomic_bool *is_urgent,
                                   struct error *err)
{
    struct fileio_draft file;
    enum error_code code = fileio_draft_open(&file, path, err);
    if (code != ERR_OK)
        return code;
    struct writer w = {.fd = file.fd, .with_totals = ix->saves_totals, .err = err};
    write_header(&w, owner, d->schema_digest);
    for (uint32_t i = 0; i < d->n && w.code == ERR_OK; i++)
        write_part(&w, d, i);
    int old = fileio_hold(path);
    code = fileio_draft_close(&file, w.code, is_urgent, err);
    if (code == ERR_OK)
        code = adopt_file(ix, d, path, err);
    fileio_release(old, code == ERR_OK ? is_urgent : NULL);
    ix->saved.file_bytes = w.bytes;
    ix->saved.changes = (struct changes_file){.checksum = w.checksum};
    return code;
}

enum error_code file_save(struct index *ix, const char *path, const struct file_owner *owner,
                          const atomic_bool *is_urgent, struct error *err)
{
    struct draft d = {0};
    enum error_code code = make_draft(ix, owner->store_index, &d, err);
    /* Damaged rows must not get a new checksum, also if a scrub has copied them to RAM. */
    if (code == ERR_OK)
        code = index_verify(ix, always, NULL, err);
    if (code == ERR_OK && has_mapped_rows(&d) && is_known_damaged(ix))
        code = note_damage(ix, err);
    if (code == ERR_OK)
        code = write_draft(ix, &d, path, owner, is_urgent, err);
    draft_close(&d);
    return code == ERR_OK ? changes_file_remove(path, is_urgent, err) : code;
}
