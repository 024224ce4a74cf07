/* A distribution sort. The size of each group is known, and so is its place in the result. One pass
 * deals the rows into buckets of whole groups, and a second one orders each bucket in memory. */
#include <importer/sorter.h>

#include <importer/scratch.h>

#include <base/file.h>

#include <assert.h>
#include <errno.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <unistd.h>

enum { BUCKET_BYTES = 64 << 20, WRITE_BYTES = 32 << 10 };
/* A row begins with its size, its first identity and its place. */
enum { AT_IDENTITY = 4, AT_PLACE = 8, HEAD_BYTES = 16 };

/* Groups that follow each other. Only a single group exceeds `bucket_bytes`. */
struct bucket {
    uint64_t start, size, written; /* bytes */
    uint32_t n_groups;
    struct buf unwritten;
};

struct layout {
    struct buf buckets;  /* struct bucket */
    uint32_t *bucket_of; /* by group */
    uint32_t *next;      /* by group: where its next row goes, from the start of its bucket */
};

/* --- files; these return 0 or an errno --- */

static int open_file(struct sorter_file *f)
{
    f->fd = scratch_open();
    f->is_open = f->fd >= 0;
    return f->is_open ? 0 : errno;
}

static int map_file(struct sorter_file *f)
{
    void *p = mmap(NULL, f->size, PROT_READ, MAP_SHARED, f->fd, 0);
    if (p == MAP_FAILED)
        return errno;
    f->map = p;
    return 0;
}

static void close_file(struct sorter_file *f)
{
    if (f->map)
        (void)munmap(f->map, f->size);
    if (f->is_open)
        (void)close(f->fd);
    *f = (struct sorter_file){0};
}

/* --- rows --- */

static struct bytes take_whole(struct bytes *rows)
{
    assert(rows->len >= HEAD_BYTES);
    struct bytes row = bytes_of(rows->data, bytes_load_u32(rows->data));
    assert(row.len >= HEAD_BYTES && row.len <= rows->len);
    *rows = bytes_of(rows->data + row.len, rows->len - row.len);
    return row;
}

struct sorter_row sorter_take(struct bytes *rows)
{
    struct bytes row = take_whole(rows);
    return (struct sorter_row){bytes_load_u64(row.data + AT_PLACE),
                               bytes_of(row.data + HEAD_BYTES, row.len - HEAD_BYTES)};
}

static uint32_t group_of(const struct sorter *s, struct bytes row)
{
    return groups_of(&s->groups, bytes_load_u32(row.data + AT_IDENTITY));
}

static int write_in(struct sorter *s)
{
    int sys = s->in.is_open ? 0 : open_file(&s->in);
    if (sys == 0)
        sys = file_write_at(s->in.fd, s->in.size, buf_bytes(&s->unwritten), NULL);
    s->in.size += s->unwritten.len;
    buf_reset(&s->unwritten);
    return sys;
}

enum error_code sorter_add(struct sorter *s, const uint64_t *keys, size_t n, struct sorter_row row,
                           struct error *err)
{
    uint32_t identity, size = (uint32_t)(HEAD_BYTES + row.data.len);
    if (!groups_add(&s->groups, keys, n, size, &identity))
        return error_set(err, ERR_NOMEM, "out of memory");
    buf_put_u32(&s->unwritten, size);
    buf_put_u32(&s->unwritten, identity);
    buf_put_u64(&s->unwritten, row.place);
    buf_put(&s->unwritten, row.data.data, row.data.len);
    s->n_rows++;
    int sys = s->unwritten.len >= WRITE_BYTES ? write_in(s) : 0;
    return sys ? scratch_error(sys, err) : ERR_OK;
}

/* --- sorting --- */

static struct bucket *buckets_of(const struct layout *l, size_t *n)
{
    *n = l->buckets.len / sizeof(struct bucket);
    return (void *)l->buckets.data;
}

static void lay_out(const struct sorter *s, struct layout *l)
{
    uint64_t limit = s->bucket_bytes ? s->bucket_bytes : BUCKET_BYTES;
    struct bucket b = {0};
    for (uint32_t group = 0; group < s->groups.n_groups; group++) {
        if (b.n_groups > 0 && b.size + s->groups.weights[group] > limit) {
            buf_put(&l->buckets, &b, sizeof b);
            b = (struct bucket){.start = b.start + b.size};
        }
        l->bucket_of[group] = (uint32_t)(l->buckets.len / sizeof b);
        l->next[group] = (uint32_t)b.size;
        b.size += s->groups.weights[group];
        b.n_groups++;
    }
    buf_put(&l->buckets, &b, sizeof b);
    assert(b.start + b.size == s->in.size);
}

static int write_out(struct sorter *s, struct bucket *b)
{
    int sys = file_write_at(s->out.fd, b->start + b->written, buf_bytes(&b->unwritten), NULL);
    b->written += b->unwritten.len;
    buf_reset(&b->unwritten);
    return sys;
}

static int deal(struct sorter *s, const struct layout *l)
{
    size_t n;
    struct bucket *buckets = buckets_of(l, &n);
    int sys = 0;
    for (struct bytes rows = bytes_of(s->in.map, s->in.size); rows.len > 0 && sys == 0;) {
        struct bytes row = take_whole(&rows);
        struct bucket *b = &buckets[l->bucket_of[group_of(s, row)]];
        buf_put(&b->unwritten, row.data, row.len);
        sys = b->unwritten.len >= WRITE_BYTES ? write_out(s, b) : 0;
    }
    for (size_t i = 0; i < n; i++) {
        sys = sys ? sys : write_out(s, &buckets[i]);
        buf_free(&buckets[i].unwritten);
    }
    return sys;
}

static int order_bucket(struct sorter *s, const struct layout *l, const struct bucket *b,
                        struct buf *room)
{
    assert(b->written == b->size);
    if (b->n_groups == 1)
        return 0;
    uint8_t *to = buf_reserve(room, b->size);
    struct bytes rows = bytes_of((const uint8_t *)s->out.map + b->start, b->size);
    while (rows.len > 0) {
        struct bytes row = take_whole(&rows);
        uint32_t *next = &l->next[group_of(s, row)];
        assert(*next + row.len <= b->size);
        memcpy(to + *next, row.data, row.len);
        *next += (uint32_t)row.len;
    }
    return file_write_at(s->out.fd, b->start, bytes_of(to, b->size), NULL);
}

static int sort(struct sorter *s, struct layout *l)
{
    int sys = write_in(s);
    if (sys || (sys = map_file(&s->in)) != 0 || (sys = open_file(&s->out)) != 0)
        return sys;
    lay_out(s, l);
    s->out.size = s->in.size;
    sys = deal(s, l);
    close_file(&s->in);
    sys = sys ? sys : map_file(&s->out);
    size_t n;
    const struct bucket *buckets = buckets_of(l, &n);
    struct buf room = {0};
    for (size_t i = 0; i < n && sys == 0; i++)
        sys = order_bucket(s, l, &buckets[i], &room);
    buf_free(&room);
    return sys;
}

enum error_code sorter_sort(struct sorter *s, struct error *err)
{
    assert(s->n_rows > 0);
    groups_seal(&s->groups);
    struct layout l = {.bucket_of = calloc(s->groups.n_groups, sizeof *l.bucket_of),
                       .next = calloc(s->groups.n_groups, sizeof *l.next)};
    enum error_code rc = ERR_OK;
    int sys;
    if (!l.bucket_of || !l.next)
        rc = error_set(err, ERR_NOMEM, "out of memory");
    else if ((sys = sort(s, &l)) != 0)
        rc = scratch_error(sys, err);
    else
        s->sorted = bytes_of(s->out.map, s->out.size);
    buf_free(&l.buckets);
    free(l.bucket_of);
    free(l.next);
    return rc;
}

void sorter_close(struct sorter *s)
{
    groups_close(&s->groups);
    close_file(&s->in);
    close_file(&s->out);
    buf_free(&s->unwritten);
    *s = (struct sorter){.bucket_bytes = s->bucket_bytes};
}
