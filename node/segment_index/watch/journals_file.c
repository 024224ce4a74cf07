/* The file of the watches' journals: magic, u32 version, u16 shard, u64 cluster, the watches
 * (watch_keep.h), u64 XXH3 of all that. */
#include "fileio.h"
#include "index_internal.h"
#include "watch_keep.h"

#include <base/file.h>
#include <base/hash.h>

#include <errno.h>
#include <fcntl.h>
#include <unistd.h>

static const char MAGIC[] = "ONEIDWJ\n";
enum { MAGIC_BYTES = 8, VERSION = 1, SUM_BYTES = 8 };

static void put_header(uint64_t cluster_id, uint16_t shard, struct buf *out)
{
    buf_put(out, MAGIC, MAGIC_BYTES);
    buf_put_u32(out, VERSION);
    buf_put_u16(out, shard);
    buf_put_u64(out, cluster_id);
}

static enum error_code replace_file(const char *path, struct bytes content,
                                    const atomic_bool *is_urgent, struct error *err)
{
    struct fileio_draft file;
    enum error_code code = fileio_draft_open(&file, path, err);
    if (code != ERR_OK)
        return code;
    int old = fileio_hold(path);
    code = fileio_draft_close(&file, fileio_write(file.fd, content, err), is_urgent, err);
    fileio_release(old, code == ERR_OK ? is_urgent : NULL);
    return code;
}

enum error_code index_save_journals(struct index *ix, const char *path, uint64_t cluster_id,
                                    uint16_t shard, const atomic_bool *is_urgent, struct error *err)
{
    struct buf file = {0};
    enum error_code code = gate_read(&ix->gate, 0, NULL);
    if (code != ERR_OK)
        return error_set(err, code, "while waiting for pending index changes");
    put_header(cluster_id, shard, &file);
    size_t empty = file.len;
    watch_keep_put(&ix->core, &file);
    gate_read_end(&ix->gate);
    bool has_watches = file.len > empty;
    buf_put_u64(&file, hash64(buf_bytes(&file)));
    code = has_watches ? replace_file(path, buf_bytes(&file), is_urgent, err)
                       : fileio_remove(path, is_urgent, err);
    buf_free(&file);
    return code;
}

static enum error_code read_file(const char *path, struct buf *out, struct error *err)
{
    int fd = open(path, O_RDONLY | O_CLOEXEC);
    if (fd < 0)
        return error_set_sys(err, errno == ENOENT ? ERR_NOT_FOUND : ERR_IO, errno,
                             "opening the journals");
    int sys = file_read_rest(fd, SIZE_MAX, out);
    (void)close(fd);
    return sys ? error_set_sys(err, ERR_IO, sys, "reading the journals") : ERR_OK;
}

static enum error_code take_file(struct bytes file, struct bytes header, struct buf *kept,
                                 struct error *err)
{
    size_t end = file.len - SUM_BYTES;
    if (file.len < header.len + SUM_BYTES ||
        bytes_load_u64(file.data + end) != hash64(bytes_of(file.data, end)))
        return error_set(err, ERR_CORRUPT, "the journals are damaged");
    if (!bytes_equal(bytes_of(file.data, header.len), header))
        return error_set(err, ERR_MISMATCH, "the journals are of a later release or another shard");
    buf_reset(kept);
    buf_put(kept, file.data + header.len, end - header.len);
    return ERR_OK;
}

enum error_code index_load_journals(struct index *ix, const char *path, uint64_t cluster_id,
                                    uint16_t shard, uint64_t store_index, struct error *err)
{
    struct buf file = {0}, header = {0};
    put_header(cluster_id, shard, &header);
    enum error_code code = read_file(path, &file, err);
    if (code == ERR_OK)
        code = take_file(buf_bytes(&file), buf_bytes(&header), &ix->kept, err);
    ix->kept_from = store_index;
    buf_free(&file);
    buf_free(&header);
    return code;
}
