/* Writes the whole index to its file. */
#include "draft.h"
#include "spill.h"

struct writer {
    int fd;
    uint64_t bytes, checksum; /* of the file so far */
    enum error_code code;     /* the first failure; nothing is written after it */
    struct error *err;
};

static void write_bytes(struct writer *w, struct bytes data)
{
    if (w->code == ERR_OK)
        w->code = fileio_write(w->fd, data, w->err);
    w->bytes += data.len;
}

static void write_header(struct writer *w, const struct file_owner *owner, const struct draft *d)
{
    struct buf b = {0};
    buf_put(&b, file_magic(), 8);
    buf_put_u32(&b, d->version);
    buf_put_u16(&b, owner->shard);
    buf_put_u16(&b, 0);
    buf_put_u64(&b, owner->cluster_id);
    buf_put_u64(&b, owner->store_index);
    buf_put_u64(&b, d->schema_digest);
    w->checksum = hash64(buf_bytes(&b));
    buf_put_u64(&b, w->checksum);
    write_bytes(w, buf_bytes(&b));
    buf_free(&b);
}

/* Frees the part's bytes. */
static void write_part(struct writer *w, struct draft *d, uint32_t place)
{
    struct draft_part *p = &d->parts[place];
    uint8_t head[FILE_PART_HEADER_BYTES];
    uint64_t checksum = hash64_seed(buf_bytes(&p->bytes), file_part_seed(p->kind, place));
    bytes_store_u32(head, p->kind);
    bytes_store_u32(head + 4, place);
    bytes_store_u64(head + 8, p->bytes.len);
    bytes_store_u64(head + 16, checksum);
    w->checksum = file_chain(w->checksum, checksum);
    write_bytes(w, bytes_of(head, sizeof head));
    write_bytes(w, buf_bytes(&p->bytes));
    buf_free(&p->bytes);
}

static enum error_code check_savable(const struct index *ix, uint64_t store_index,
                                     struct error *err)
{
    const struct core *c = &ix->core;
    if (c->applied < store_index)
        return error_set(err, ERR_INVALID, "the index is behind the checkpoint");
    if (index_is_refilling(ix))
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
    enum error_code code = check_savable(ix, store_index, err);
    if (code == ERR_OK)
        draft_make(d, &ix->core, ix->saved.rows);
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
    struct writer w = {.fd = file.fd, .err = err};
    write_header(&w, owner, d);
    for (uint32_t i = 0; i < d->n && w.code == ERR_OK; i++)
        write_part(&w, d, i);
    int old = fileio_hold(path);
    code = fileio_draft_close(&file, w.code, is_urgent, err);
    fileio_release(old, code == ERR_OK ? is_urgent : NULL);
    ix->saved.file_bytes = w.bytes;
    ix->saved.changes = (struct changes_file){.checksum = w.checksum};
    return code;
}

/* The core has dropped the files that the draft does not name, and only a save gives it others. */
static enum error_code remove_replaced(struct index *ix, const struct draft *d, const char *path,
                                       const atomic_bool *is_urgent, struct error *err)
{
    for (uint32_t i = 0; i < d->n; i++) {
        if (d->parts[i].row_file)
            row_files_keep(ix->saved.rows, d->parts[i].row_file);
    }
    atomic_store(&ix->has_stale_files, d->has_stale_files);
    enum error_code code = row_files_sweep(ix->saved.rows, path, is_urgent, err);
    return code == ERR_OK ? changes_file_remove(path, is_urgent, err) : code;
}

enum error_code file_save(struct index *ix, const char *path, const struct file_owner *owner,
                          const atomic_bool *is_urgent, struct error *err)
{
    struct draft d = {0};
    enum error_code code = spill_rows(ix, path, is_urgent, err);
    if (code == ERR_OK)
        code = make_draft(ix, owner->store_index, &d, err);
    if (code == ERR_OK)
        code = write_draft(ix, &d, path, owner, is_urgent, err);
    if (code == ERR_OK)
        code = remove_replaced(ix, &d, path, is_urgent, err);
    draft_close(&d);
    return code;
}
