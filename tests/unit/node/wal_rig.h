/* Writes and looks at a log in a folder of its own. */
#ifndef WAL_RIG_H
#define WAL_RIG_H

#include <wal/wal.h>

#include <tempdir.h>

#include <fcntl.h>
#include <glob.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cmocka.h>

enum { BLOCK = 4096, SEGMENT_BYTES = 32 * BLOCK };

static inline struct bytes b(const char *s)
{
    return bytes_of_str(s);
}

static inline struct wal_options options(const char *path)
{
    return (struct wal_options){
        .path = path, .segment_bytes = SEGMENT_BYTES, .cluster_id = 0xC1, .node = 2};
}

static inline struct wal *open_at(const char *path)
{
    struct wal_options o = options(path);
    struct wal *w;
    struct error err = {0};
    if (wal_open(&o, &w, &err) != ERR_OK)
        fail_msg("%s", err.msg);
    return w;
}

static inline struct wal *reopen(struct wal *w, const char *path)
{
    wal_close(w);
    return open_at(path);
}

static inline void begin(struct wal *w)
{
    assert_int_equal(wal_begin(w, NULL), ERR_OK);
}

static inline void commit(struct wal *w)
{
    struct error err = {0};
    if (wal_commit(w, &err) != ERR_OK)
        fail_msg("%s", err.msg);
}

static inline struct wal_entry entry(uint64_t term, const char *data)
{
    return (struct wal_entry){.term = term, .type = 1, .data = b(data)};
}

/* Appends in a transaction that is open. Each character of `data` is one entry. */
static inline void append(struct wal *w, uint16_t shard, uint64_t index, uint64_t term,
                          const char *data)
{
    for (; *data; data++, index++) {
        char text[2] = {*data, 0};
        struct wal_entry e = entry(term, text);
        struct error err = {0};
        if (wal_append(w, shard, index, &e, 1, &err) != ERR_OK)
            fail_msg("%s", err.msg);
    }
}

struct reading {
    uint64_t next;
    char text[64]; /* first bytes of the entries */
    size_t n;
};

static inline enum error_code read_cb(void *ctx, uint64_t index, const struct wal_entry *e)
{
    struct reading *r = ctx;
    assert_int_equal(index, r->next++);
    assert_true(r->n + 1 < sizeof r->text);
    assert_true(e->data.len > 0);
    r->text[r->n++] = (char)e->data.data[0];
    return ERR_OK;
}

static inline void assert_log(struct wal *w, uint16_t shard, uint64_t first, const char *text)
{
    struct wal_shard s;
    assert_int_equal(wal_load(w, shard, &s, NULL), ERR_OK);
    assert_int_equal(s.first_index, first);
    assert_int_equal(s.last_index, first + strlen(text) - 1);
    struct reading r = {.next = first};
    assert_int_equal(wal_read(w, shard, first, read_cb, &r, NULL), ERR_OK);
    assert_string_equal(r.text, text);
}

static inline void assert_vote(struct wal *w, uint16_t shard, uint64_t term, uint64_t vote)
{
    struct wal_shard s;
    assert_int_equal(wal_load(w, shard, &s, NULL), ERR_OK);
    assert_int_equal(s.term, term);
    assert_int_equal(s.vote, vote);
}

static inline void trim(struct wal *w, uint16_t shard, uint64_t index)
{
    struct wal_snapshot s = {.index = index, .term = 1, .conf_index = 1, .conf = b("conf")};
    assert_int_equal(wal_trim(w, shard, index, &s, NULL), ERR_OK);
}

static inline void tidy(struct wal *w)
{
    for (int steps = 0; !wal_is_tidy(w); steps++) {
        assert_true(steps < 1000);
        assert_int_equal(wal_tidy(w, NULL), ERR_OK);
    }
}

/* Sorted; at least one. The caller frees with globfree. */
static inline glob_t files_in(const char *dir, const char *pattern)
{
    glob_t files;
    /* NOLINTNEXTLINE(concurrency-mt-unsafe) */
    assert_int_equal(glob(tempdir_path(dir, pattern), 0, NULL, &files), 0);
    return files;
}

static inline struct buf read_descriptor(int fd)
{
    struct stat st;
    struct buf all = {0};
    assert_int_equal(fstat(fd, &st), 0);
    size_t len = (size_t)st.st_size;
    assert_int_equal(pread(fd, buf_reserve(&all, len), len, 0), len);
    all.len = len;
    return all;
}

static inline struct buf read_file(const char *path)
{
    int fd = open(path, O_RDONLY);
    struct buf all = read_descriptor(fd);
    assert_int_equal(close(fd), 0);
    return all;
}

static inline void write_file(const char *path, struct bytes data)
{
    int fd = open(path, O_WRONLY | O_CREAT, 0600);
    assert_int_equal(write(fd, data.data, data.len), data.len);
    assert_int_equal(ftruncate(fd, (off_t)data.len), 0);
    assert_int_equal(close(fd), 0);
}

#endif
