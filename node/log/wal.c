#include <wal/wal.h>

#include "chain.h"
#include "frame.h"
#include "recovery.h"

#include <base/file.h>
#include <base/hash.h>
#include <base/order.h>

#include <assert.h>
#include <inttypes.h>
#include <stdlib.h>

enum {
    FRAME_KEEP_BYTES = 16 << 20, /* a larger buffer is freed after its transaction */
    PACED_USED_PER_LIVE = 3,     /* beyond this ratio, entries are carried at the pace of commits */
    MAX_USED_PER_LIVE = 5,       /* beyond this one, at full speed */
    SLACK_SEGMENTS = 4,          /* both ratios allow this many smallest segments more */
    STEPS_A_SEGMENT = 8,         /* a step carries this share of a smallest segment */
    LOOK_COST_BYTES = 2          /* looking at a place counts as carrying so much */
};

/* No entry before this one has its place in `segment`. */
struct carry_cursor {
    uint64_t segment;
    size_t shard;
    uint64_t index;
};

struct wal {
    struct chain chain;
    struct buf frame; /* of the open transaction; empty: there is none */
    bool has_entries; /* the transaction appends some */
    struct carry_cursor cursor;
    uint64_t credit_bytes; /* committed since the last step; at most a step and a commit */
    uint64_t scrub_upto;   /* the segments up to this one must go */
    uint64_t torn_bytes;
};

static uint64_t step_bytes(const struct wal *w)
{
    return w->chain.least_bytes / STEPS_A_SEGMENT;
}

static enum error_code damaged(const struct wal *w, uint16_t shard, uint64_t index,
                               const char *what, struct error *err)
{
    return error_set(err, ERR_CORRUPT, "%s: shard %u, entry %" PRIu64 ": %s", w->chain.folder.path,
                     shard, index, what);
}

static enum error_code check_writable(const struct wal *w, struct error *err)
{
    assert(w->frame.len == 0);
    if (w->chain.folder.is_broken)
        return error_set(err, ERR_IO, "%s: an earlier write has failed", w->chain.folder.path);
    return ERR_OK;
}

enum error_code wal_open(const struct wal_options *o, struct wal **out, struct error *err)
{
    *out = NULL;
    struct wal *w = calloc(1, sizeof *w);
    if (!w)
        return error_set(err, ERR_NOMEM, "out of memory");
    enum error_code rc = chain_open(&w->chain, o, err);
    if (rc == ERR_OK)
        rc = recovery_run(&w->chain, &w->torn_bytes, err);
    if (rc != ERR_OK) {
        chain_close(&w->chain);
        free(w);
        return rc;
    }
    *out = w;
    return ERR_OK;
}

void wal_close(struct wal *w)
{
    if (!w)
        return;
    wal_abort(w);
    (void)wal_seal(w, NULL);
    chain_close(&w->chain);
    buf_free(&w->frame);
    free(w);
}

uint64_t wal_torn_bytes(const struct wal *w)
{
    return w->torn_bytes;
}

uint64_t wal_disk_bytes(const struct wal *w)
{
    return w->chain.size + w->chain.spare.size;
}

/* --- reading --- */

enum error_code wal_load(struct wal *w, uint16_t shard, struct wal_shard *out, struct error *err)
{
    (void)err;
    *out = contents_shard(&w->chain.contents, shard);
    return ERR_OK;
}

/* Appends the change that holds the entry to `out`. */
static enum error_code fetch(const struct wal *w, uint16_t shard, uint64_t index, struct buf *out,
                             struct error *err)
{
    const struct chain *c = &w->chain;
    const struct place *p = contents_place(&c->contents, shard, index);
    if (p->segment == PLACE_PENDING) {
        buf_put(out, w->frame.data + p->offset, p->size);
        return ERR_OK;
    }
    uint8_t *to = buf_reserve(out, p->size);
    int sys = file_read_at(chain_file(c, p->segment)->fd, p->offset, to, p->size);
    if (sys != 0)
        return error_set_sys(err, ERR_IO, sys, "%s/%s: cannot read", c->folder.path,
                             log_name_of(p->segment).text);
    if (hash_checksum(bytes_of(to, p->size)) != p->sum)
        return error_set(err, ERR_CORRUPT,
                         "%s/%s: shard %u, entry %" PRIu64 ": its checksum is wrong",
                         c->folder.path, log_name_of(p->segment).text, shard, index);
    out->len += p->size;
    return ERR_OK;
}

enum error_code wal_read(struct wal *w, uint16_t shard, uint64_t from, wal_entry_cb cb, void *ctx,
                         struct error *err)
{
    struct wal_shard s = contents_shard(&w->chain.contents, shard);
    if (from < s.first_index)
        return error_set(err, ERR_NOT_FOUND, "%s: shard %u: entries before %" PRIu64 " are trimmed",
                         w->chain.folder.path, shard, s.first_index);
    struct buf change = {0};
    enum error_code rc = ERR_OK;
    for (uint64_t index = from, term = 0; index <= s.last_index && rc == ERR_OK; index++) {
        buf_reset(&change);
        rc = fetch(w, shard, index, &change, err);
        if (rc != ERR_OK)
            break;
        struct wal_entry e = contents_decode_entry(buf_bytes(&change));
        rc = e.term < term ? damaged(w, shard, index, "its term is lower than the one before", err)
                           : cb(ctx, index, &e);
        term = e.term;
    }
    buf_free(&change);
    return rc;
}

enum error_code wal_get_meta(struct wal *w, const char *name, struct buf *out, struct error *err)
{
    struct bytes value;
    if (!contents_record(&w->chain.contents, bytes_of_str(name), &value))
        return error_set(err, ERR_NOT_FOUND, "%s: no record \"%s\"", w->chain.folder.path, name);
    buf_put(out, value.data, value.len);
    return ERR_OK;
}

/* --- transactions --- */

enum error_code wal_begin(struct wal *w, struct error *err)
{
    enum error_code rc = check_writable(w, err);
    if (rc == ERR_OK)
        frame_begin(&w->frame);
    w->has_entries = false;
    return rc;
}

/* Applies the changes that were put into the frame from that byte on. */
static enum error_code apply(struct wal *w, size_t from, struct error *err)
{
    assert(from >= FRAME_HEADER);
    if (!contents_apply(&w->chain.contents, buf_bytes(&w->frame), from))
        return error_set(err, ERR_CORRUPT, "%s: a change contradicts the log",
                         w->chain.folder.path);
    return ERR_OK;
}

static enum error_code put_shard(struct wal *w, uint16_t shard, const struct wal_shard *s,
                                 struct error *err)
{
    size_t from = w->frame.len;
    contents_encode_shard(&w->frame, shard, s);
    return apply(w, from, err);
}

enum error_code wal_put_vote(struct wal *w, uint16_t shard, uint64_t term, uint64_t vote,
                             struct error *err)
{
    struct wal_shard s = contents_shard(&w->chain.contents, shard);
    s.term = term;
    s.vote = vote;
    return put_shard(w, shard, &s, err);
}

enum error_code wal_append(struct wal *w, uint16_t shard, uint64_t index,
                           const struct wal_entry *entries, size_t n, struct error *err)
{
    struct wal_shard s = contents_shard(&w->chain.contents, shard);
    size_t from = w->frame.len;
    if (index < s.first_index || index > s.last_index + 1)
        return damaged(w, shard, index, "would leave a gap", err);
    if (index <= s.last_index) {
        s.last_index = index - 1;
        contents_encode_shard(&w->frame, shard, &s);
    }
    for (size_t i = 0; i < n; i++)
        contents_encode_entry(&w->frame, shard, index + i, &entries[i]);
    w->has_entries = w->has_entries || n > 0;
    return apply(w, from, err);
}

enum error_code wal_trim(struct wal *w, uint16_t shard, uint64_t upto,
                         const struct wal_snapshot *snapshot, struct error *err)
{
    assert(upto <= snapshot->index);
    struct wal_shard s = contents_shard(&w->chain.contents, shard);
    if (snapshot->index < s.snapshot.index)
        return damaged(w, shard, snapshot->index, "the stored snapshot is newer", err);
    bool fits = snapshot->index + 1 == s.first_index; /* trimmed up to here already */
    if (snapshot->index >= s.first_index && snapshot->index <= s.last_index)
        fits = contents_place(&w->chain.contents, shard, snapshot->index)->term == snapshot->term;
    if (!fits) {
        s.first_index = snapshot->index + 1;
        s.last_index = snapshot->index;
    } else if (upto >= s.first_index) {
        s.first_index = upto + 1;
    }
    s.snapshot = *snapshot;
    return put_shard(w, shard, &s, err);
}

/* From the end down to the snapshot, and then from the beginning: the rest is always a valid log.
 */
enum error_code wal_forget(struct wal *w, uint16_t shard, uint64_t max, bool *done,
                           struct error *err)
{
    assert(max > 0);
    struct wal_shard s = contents_shard(&w->chain.contents, shard);
    uint64_t from_end = min_u64(s.last_index - s.snapshot.index, max);
    s.last_index -= from_end;
    s.first_index += min_u64(s.last_index + 1 - s.first_index, max - from_end);
    *done = s.first_index > s.last_index;
    if (*done)
        s = (struct wal_shard){.first_index = 1};
    return put_shard(w, shard, &s, err);
}

enum error_code wal_put_meta(struct wal *w, const char *name, struct bytes value, struct error *err)
{
    size_t from = w->frame.len;
    contents_encode_record(&w->frame, bytes_of_str(name), &value);
    return apply(w, from, err);
}

enum error_code wal_del_meta(struct wal *w, const char *name, struct error *err)
{
    size_t from = w->frame.len;
    contents_encode_record(&w->frame, bytes_of_str(name), NULL);
    return apply(w, from, err);
}

/* Undoes the changes unless chain_append has kept them. */
static void end_transaction(struct wal *w)
{
    contents_undo(&w->chain.contents);
    buf_reset(&w->frame);
    if (w->frame.cap > FRAME_KEEP_BYTES)
        buf_free(&w->frame);
}

/* Without a spare, the rest of the head is kept for the frames that lead to free space. */
static enum error_code write_transaction(struct wal *w, struct error *err)
{
    int sys = w->has_entries ? chain_prepare(&w->chain) : 0;
    if (sys != 0)
        return log_folder_fail(&w->chain.folder, sys, "cannot allocate a segment", err);
    return chain_append(&w->chain, &w->frame, !w->has_entries, err);
}

enum error_code wal_commit(struct wal *w, struct error *err)
{
    assert(w->frame.len > 0);
    uint16_t shard;
    enum error_code rc = ERR_OK;
    if (contents_has_gap(&w->chain.contents, &shard))
        rc = damaged(w, shard, contents_shard(&w->chain.contents, shard).last_index + 1,
                     "would be missing before the snapshot", err);
    else if (w->frame.len > FRAME_HEADER)
        rc = write_transaction(w, err);
    if (rc == ERR_OK)
        w->credit_bytes = min_u64(w->credit_bytes, step_bytes(w)) + w->frame.len;
    end_transaction(w);
    return rc;
}

void wal_abort(struct wal *w)
{
    end_transaction(w);
}

/* --- upkeep --- */

bool wal_is_sealed(const struct wal *w)
{
    return chain_is_sealed(&w->chain);
}

enum error_code wal_seal(struct wal *w, struct error *err)
{
    enum error_code rc = check_writable(w, err);
    return rc == ERR_OK ? chain_seal(&w->chain, err) : rc;
}

void wal_scrub(struct wal *w)
{
    w->scrub_upto = w->chain.folder.span.last;
}

bool wal_is_scrubbed(const struct wal *w)
{
    return w->chain.folder.span.first > w->scrub_upto;
}

enum error_code wal_shrink(struct wal *w, struct error *err)
{
    struct chain *c = &w->chain;
    enum error_code rc = check_writable(w, err);
    buf_free(&w->frame);
    uint64_t enough = PACED_USED_PER_LIVE * c->live + SLACK_SEGMENTS * c->least_bytes;
    if (rc != ERR_OK || chain_is_shrinking(c) || chain_lacks_space(c) ||
        c->size + c->spare.size <= enough)
        return rc;
    return chain_shrink(c, err);
}

/* Do the oldest segment's entries fit into the head, and leave room for trims? */
static bool is_oldest_light(const struct chain *c)
{
    const struct chain_file *head = chain_file(c, c->folder.span.last);
    return 2 * frame_round_up(chain_file(c, c->folder.span.first)->live) <= head->size - head->end;
}

static bool can_delete(const struct chain *c)
{
    return c->folder.span.first < c->folder.span.last &&
           chain_file(c, c->folder.span.first)->live == 0;
}

/* Must the oldest segment go, however many live entries it has, and even if it is the head? */
static bool must_replace(const struct wal *w)
{
    const struct chain *c = &w->chain;
    return !wal_is_scrubbed(w) || chain_is_shrinking(c) ||
           (chain_lacks_space(c) && c->used > 2 * c->live + c->least_bytes);
}

static bool exceeds_ratio(const struct chain *c, uint64_t used_per_live)
{
    const struct chain_file *head = chain_file(c, c->folder.span.last);
    return c->used - (head->end - head->start) >
           used_per_live * c->live + SLACK_SEGMENTS * c->least_bytes;
}

/* Carrying a segment full of live entries frees nothing. Without the pace, the steps would follow
 * each other until they reach the waste behind it, and delay every commit meanwhile. */
static bool shall_carry(const struct wal *w)
{
    const struct chain *c = &w->chain;
    if (c->folder.span.first == c->folder.span.last)
        return false;
    return must_replace(w) || (chain_lacks_space(c) && is_oldest_light(c)) ||
           exceeds_ratio(c, w->credit_bytes >= step_bytes(w) ? PACED_USED_PER_LIVE
                                                             : MAX_USED_PER_LIVE);
}

bool wal_is_tidy(const struct wal *w)
{
    return !must_replace(w) && !can_delete(&w->chain) && !shall_carry(w);
}

/* Copies the next entries of the cursor's segment into the frame. */
static enum error_code collect(struct wal *w, struct carry_cursor *at, uint64_t budget_bytes,
                               struct error *err)
{
    const struct contents *t = &w->chain.contents;
    uint64_t all = FRAME_HEADER + chain_file(&w->chain, at->segment)->live, looks = 0;
    for (; w->frame.len < all; at->shard++, at->index = 0) {
        assert(at->shard < contents_shard_limit(t));
        uint16_t shard = (uint16_t)at->shard;
        struct wal_shard s = contents_shard(t, shard);
        if (at->index < s.first_index)
            at->index = s.first_index;
        for (; at->index <= s.last_index; at->index++, looks++) {
            if (w->frame.len == all || w->frame.len + looks * LOOK_COST_BYTES >= budget_bytes)
                return ERR_OK;
            if (contents_place(t, shard, at->index)->segment != at->segment)
                continue;
            enum error_code rc = fetch(w, shard, at->index, &w->frame, err);
            if (rc != ERR_OK)
                return rc;
        }
    }
    return ERR_OK;
}

/* A step is at least as large as the commit before it, so the steps keep up with any load. */
static enum error_code carry(struct wal *w, struct error *err)
{
    struct chain *c = &w->chain;
    struct carry_cursor at = w->cursor;
    if (at.segment != c->folder.span.first)
        at = (struct carry_cursor){.segment = c->folder.span.first};
    frame_begin(&w->frame);
    uint64_t budget = w->credit_bytes > step_bytes(w) ? w->credit_bytes : step_bytes(w);
    enum error_code rc = collect(w, &at, FRAME_BLOCK + budget, err);
    w->credit_bytes = 0;
    if (rc == ERR_OK)
        rc = apply(w, FRAME_HEADER, err);
    if (rc == ERR_OK && w->frame.len > FRAME_HEADER)
        rc = chain_append(c, &w->frame, is_oldest_light(c), err);
    if (rc == ERR_OK)
        w->cursor = at;
    end_transaction(w);
    return rc;
}

enum error_code wal_tidy(struct wal *w, struct error *err)
{
    struct chain *c = &w->chain;
    enum error_code rc = check_writable(w, err);
    /* A scrub leaves the head last, so that many requests do not pile up empty segments. */
    if (rc == ERR_OK && must_replace(w) && c->folder.span.first == c->folder.span.last)
        return chain_roll(c, 0, err);
    if (rc == ERR_OK && !can_delete(c) && shall_carry(w))
        rc = carry(w, err);
    if (rc == ERR_OK && can_delete(c))
        rc = chain_delete_dead(c, err);
    return rc;
}
