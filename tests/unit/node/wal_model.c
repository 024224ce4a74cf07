#include "wal_model.h"

#include "wal_rig.h"

#include <base/hash.h>

#include <glob.h>

enum { VALUE_MAX = 9000, MARK_BYTES = 8, BATCH_MAX = 8 };

static const uint8_t MARK[4] = {'M', 'A', 'R', 'K'};
static const char *const NAMES[MODEL_RECORDS] = {"map", "ma", "since-1"};

static struct bytes value_of(uint32_t serial, uint8_t *out)
{
    uint64_t dice = hash_u64(serial);
    size_t len = MARK_BYTES + (dice >> 8) % (dice % 8 ? 300 : VALUE_MAX - MARK_BYTES);
    memset(out, (int)(serial % 5), len);
    memcpy(out, MARK, sizeof MARK);
    bytes_store_u32(out + sizeof MARK, serial);
    return bytes_of(out, serial % 32 ? len : 0);
}

static bool is_value(struct bytes value, uint32_t serial)
{
    uint8_t data[VALUE_MAX];
    return bytes_equal(value, value_of(serial, data));
}

static void change_entries(struct wal_model *m, struct wal *w, uint16_t shard, struct rng *rng)
{
    static uint8_t data[BATCH_MAX][VALUE_MAX];
    struct wal_entry e[BATCH_MAX];
    struct model_shard *s = &m->shards[shard];
    uint64_t index = s->last + 1, n = rng_below(rng, BATCH_MAX);
    if (rng_below(rng, 4) == 0)
        index -= rng_below(rng, s->last - s->snapshot_index + 1);
    for (uint64_t i = 0; i < n; i++) {
        s->terms[index + i] = (uint32_t)s->term;
        s->values[index + i] = ++m->serial;
        e[i] =
            (struct wal_entry){s->term, (uint8_t)((index + i) % 3), value_of(m->serial, data[i])};
    }
    assert_int_equal(wal_append(w, shard, index, e, n, NULL), ERR_OK);
    s->last = index + n - 1;
}

static void change_snapshot(struct wal_model *m, struct wal *w, uint16_t shard, struct rng *rng)
{
    uint8_t data[VALUE_MAX];
    struct model_shard *s = &m->shards[shard];
    uint64_t at = s->snapshot_index + 1 + rng_below(rng, s->last - s->snapshot_index + 2);
    uint64_t upto = rng_below(rng, at + 1);
    bool fits = at <= s->last && rng_below(rng, 8) > 0;
    s->snapshot_index = at;
    s->snapshot_term = fits ? s->terms[at] : s->term + 1;
    s->conf = ++m->serial;
    struct wal_snapshot snapshot = {at, s->snapshot_term, s->conf, value_of(s->conf, data)};
    assert_int_equal(wal_trim(w, shard, upto, &snapshot, NULL), ERR_OK);
    if (!fits)
        s->trimmed = s->last = at;
    else if (upto > s->trimmed)
        s->trimmed = upto;
}

static void forget_part(struct model_shard *s, struct wal *w, uint16_t shard, uint64_t max)
{
    bool done;
    assert_int_equal(wal_forget(w, shard, max, &done, NULL), ERR_OK);
    for (; max > 0 && s->last > s->snapshot_index; max--)
        s->last--;
    for (; max > 0 && s->trimmed < s->last; max--)
        s->trimmed++;
    assert_int_equal(done, s->trimmed == s->last);
    if (done)
        memset(s, 0, sizeof *s);
}

static void change_record(struct wal_model *m, struct wal *w, struct rng *rng)
{
    uint8_t data[VALUE_MAX];
    size_t i = rng_below(rng, MODEL_RECORDS);
    m->records[i] = rng_below(rng, 3) ? ++m->serial : 0;
    if (m->records[i])
        assert_int_equal(wal_put_meta(w, NAMES[i], value_of(m->serial, data), NULL), ERR_OK);
    else
        assert_int_equal(wal_del_meta(w, NAMES[i], NULL), ERR_OK);
}

void wal_model_change(struct wal_model *m, struct wal *w, struct rng *rng)
{
    for (uint64_t n = 1 + rng_below(rng, 6); n > 0; n--) {
        uint16_t shard = (uint16_t)(rng_below(rng, 30) ? 1 + rng_below(rng, MODEL_SHARDS - 1) : 0);
        struct model_shard *s = &m->shards[shard];
        uint64_t dice = rng_below(rng, 24);
        if (dice == 0 || s->last + BATCH_MAX >= MODEL_ENTRIES) {
            forget_part(s, w, shard, 1 + rng_below(rng, 20));
        } else if (dice < 4) {
            change_snapshot(m, w, shard, rng);
        } else if (dice < 6) {
            change_record(m, w, rng);
        } else if (dice < 9) {
            s->vote = rng_u64(rng);
            assert_int_equal(wal_put_vote(w, shard, ++s->term, s->vote, NULL), ERR_OK);
        } else {
            change_entries(m, w, shard, rng);
        }
    }
}

struct comparison {
    const struct model_shard *shard;
    uint64_t next;
};

static enum error_code compare_entry(void *ctx, uint64_t index, const struct wal_entry *e)
{
    struct comparison *c = ctx;
    bool is_same = index == c->next++ && e->term == c->shard->terms[index] &&
                   e->type == index % 3 && is_value(e->data, c->shard->values[index]);
    return is_same ? ERR_OK : ERR_MISMATCH;
}

static bool equals_shard(const struct model_shard *m, struct wal *w, uint16_t shard)
{
    struct wal_shard s;
    struct comparison c = {m, m->trimmed + 1};
    return wal_load(w, shard, &s, NULL) == ERR_OK && s.first_index == c.next &&
           s.last_index == m->last && s.term == m->term && s.vote == m->vote &&
           s.snapshot.index == m->snapshot_index && s.snapshot.term == m->snapshot_term &&
           s.snapshot.conf_index == m->conf && is_value(s.snapshot.conf, m->conf) &&
           wal_read(w, shard, c.next, compare_entry, &c, NULL) == ERR_OK && c.next == m->last + 1;
}

bool wal_model_equals(const struct wal_model *m, struct wal *w)
{
    bool is_same = true;
    for (size_t i = 0; i < MODEL_SHARDS && is_same; i++)
        is_same = equals_shard(&m->shards[i], w, (uint16_t)i);
    for (size_t i = 0; i < MODEL_RECORDS && is_same; i++) {
        struct buf value = {0};
        is_same =
            wal_get_meta(w, NAMES[i], &value, NULL) == (m->records[i] ? ERR_OK : ERR_NOT_FOUND) &&
            is_value(buf_bytes(&value), m->records[i]);
        buf_free(&value);
    }
    return is_same;
}

static bool is_dropped(const struct wal_model *m, uint32_t serial)
{
    bool is_live = serial > m->serial;
    for (size_t i = 0; i < MODEL_RECORDS; i++)
        is_live = is_live || m->records[i] == serial;
    for (const struct model_shard *s = m->shards; s < m->shards + MODEL_SHARDS; s++) {
        is_live = is_live || s->conf == serial;
        for (uint64_t i = s->trimmed + 1; i <= s->last; i++)
            is_live = is_live || s->values[i] == serial;
    }
    return !is_live;
}

bool wal_model_has_remains(const struct wal_model *m, const char *dir)
{
    glob_t files = files_in(dir, "*");
    bool has = false;
    for (size_t i = 0; i < files.gl_pathc; i++) {
        struct buf all = read_file(files.gl_pathv[i]);
        for (size_t at = 0; at + MARK_BYTES <= all.len && !has; at++)
            has = all.data[at] == MARK[0] && memcmp(all.data + at, MARK, sizeof MARK) == 0 &&
                  is_dropped(m, bytes_load_u32(all.data + at + sizeof MARK));
        buf_free(&all);
    }
    globfree(&files);
    return has;
}
