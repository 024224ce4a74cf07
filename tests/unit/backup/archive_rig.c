#include "archive_rig.h"

#include <tempdir.h>

#include <stdio.h>
#include <stdlib.h>

struct archive_options rig_options(const struct rig *r)
{
    return (struct archive_options){
        .url = r->url, .cluster = "shop", .key_file = r->key, .may_write = true};
}

enum error_code rig_reopen(struct rig *r, struct archive_options o)
{
    archive_close(r->archive);
    return archive_open(&o, &r->archive, &r->err);
}

int rig_setup(void **state)
{
    struct rig *r = *state = calloc(1, sizeof *r);
    r->dir = tempdir_make();
    (void)snprintf(r->url, sizeof r->url, "%s/deep/archive", r->dir);
    (void)snprintf(r->key, sizeof r->key, "%s/keys/archive.key", r->dir);
    (void)snprintf(r->copy, sizeof r->copy, "%s/copy", r->dir);
    rig_write(r->copy, bytes_of_str("the rows of a shard"));
    assert_int_equal(rig_reopen(r, rig_options(r)), ERR_OK);
    return 0;
}

int rig_teardown(void **state)
{
    struct rig *r = *state;
    archive_close(r->archive);
    tempdir_remove(r->dir);
    free(r);
    return 0;
}

const char *rig_file(const struct rig *r, const char *name)
{
    static char paths[2][1024];
    static size_t turn;
    char *path = paths[turn++ % 2];
    (void)snprintf(path, sizeof *paths, "%s/%s", r->url, name);
    return path;
}

void rig_write(const char *path, struct bytes content)
{
    assert_int_equal(folder_make_parents(path, NULL), ERR_OK);
    FILE *f = fopen(path, "wb");
    assert_non_null(f);
    assert_true(content.len == 0 || fwrite(content.data, content.len, 1, f) == 1);
    assert_int_equal(fclose(f), 0);
}

void rig_read(const char *path, struct buf *out)
{
    FILE *f = fopen(path, "rb");
    assert_non_null(f);
    buf_reset(out);
    while (!feof(f) && !ferror(f))
        out->len += fread(buf_reserve(out, 1 << 16), 1, 1 << 16, f);
    assert_int_equal(fclose(f), 0);
}

struct archive_point rig_point(uint64_t index)
{
    return (struct archive_point){index, (msec_t)index * RIG_TICK_MS, index * 7, index / 3};
}

void rig_entries(size_t shard, uint64_t first, uint64_t last, struct buf *out)
{
    for (uint64_t i = first; i <= last; i++) {
        uint64_t data = i * RIG_SHARDS + shard;
        buf_put_bytes(out, bytes_of(&data, i % 5 ? sizeof data : 0));
    }
}

enum error_code rig_round(struct rig *r, uint64_t first0, uint64_t last0, uint64_t first1,
                          uint64_t last1)
{
    struct buf entries[RIG_SHARDS] = {0};
    rig_entries(0, first0, last0, &entries[0]);
    rig_entries(1, first1, last1, &entries[1]);
    struct archive_part parts[] = {
        {.first = first0, .last = rig_point(last0), .entries = buf_bytes(&entries[0])},
        {.first = first1, .last = rig_point(last1), .entries = buf_bytes(&entries[1])}};
    struct archive_round round = {r->generation, r->salvage, RIG_SHARDS, parts,
                                  ARCHIVE_WRITER_SINGLE};
    enum error_code rc = archive_put_round(r->archive, &round, &r->err);
    buf_free(&entries[0]);
    buf_free(&entries[1]);
    return rc;
}

enum error_code rig_base(struct rig *r, msec_t id, uint64_t index0, uint64_t index1)
{
    struct archive_copy copies[] = {{.at = rig_point(index0)}, {.at = rig_point(index1)}};
    struct archive_base b = {.generation = r->generation,
                             .id = id,
                             .rules = 10,
                             .is_salvage = r->salvage != 0,
                             .n_shards = RIG_SHARDS,
                             .copies = copies};
    buf_put(&b.map, "map", 3);
    enum error_code rc = ERR_OK;
    for (shard_id s = 0; !rc && s < RIG_SHARDS; s++)
        if (copies[s].at.index)
            rc = archive_put_copy(r->archive, &b, s, r->copy, NULL, &r->err);
    if (!rc)
        rc = archive_put_base(r->archive, &b, &r->err);
    buf_free(&b.map);
    return rc;
}

static void check_round(const struct archive_round *round, uint64_t ends[RIG_SHARDS])
{
    for (size_t s = 0; s < RIG_SHARDS; s++) {
        const struct archive_part *p = &round->parts[s];
        struct buf expected = {0};
        struct archive_point point = rig_point(p->last.index);
        rig_entries(s, p->first, p->last.index, &expected);
        assert_int_equal(p->first, ends[s] + 1);
        assert_true(p->last.index >= ends[s]);
        assert_memory_equal(&p->last, &point, sizeof point);
        assert_true(bytes_equal(p->entries, buf_bytes(&expected)));
        buf_free(&expected);
        ends[s] = p->last.index;
    }
}

enum error_code rig_restore(struct rig *r, uint32_t generation, msec_t id,
                            uint64_t ends[RIG_SHARDS])
{
    struct archive_base b;
    struct archive_log *log = NULL;
    enum error_code rc = archive_get_base(r->archive, generation, id, &b, &r->err);
    if (rc)
        return rc;
    assert_true(bytes_equal(buf_bytes(&b.map), bytes_of_str("map")));
    for (shard_id s = 0; !rc && s < RIG_SHARDS; s++) {
        ends[s] = b.copies[s].at.index;
        if (ends[s])
            rc = archive_get_copy(r->archive, &b, s, NULL, NULL, &r->err);
    }
    if (!rc)
        rc = archive_log_open(r->archive, &b, &log, &r->err);
    for (struct archive_round round; !rc && !(rc = archive_log_next(log, &round, &r->err));)
        check_round(&round, ends);
    if (log && rc == ERR_NOT_FOUND)
        rc = ERR_OK;
    archive_log_close(log);
    archive_base_free(&b);
    return rc;
}

size_t rig_check_list(struct rig *r)
{
    struct archive_span *spans;
    size_t n;
    assert_int_equal(archive_list(r->archive, &spans, &n, &r->err), ERR_OK);
    for (size_t i = 0; i < n; i++) {
        uint64_t ends[RIG_SHARDS] = {0};
        assert_int_equal(rig_restore(r, spans[i].generation, spans[i].base, ends), ERR_OK);
        if (spans[i].is_salvage)
            assert_true(spans[i].to_ms < spans[i].from_ms);
        else
            assert_int_equal(spans[i].to_ms + 1,
                             rig_point(ends[0] < ends[1] ? ends[0] : ends[1]).clock_ms);
    }
    free(spans);
    return n;
}
