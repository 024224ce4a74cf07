#include "watch_keep.h"

static void put_chunk(const struct ids_chunk *c, const uint64_t *words, const uint64_t *among,
                      struct buf *out)
{
    for (uint32_t i = 0; words && among && i < CHUNK_WORDS; i++) {
        for (uint64_t bits = words[i] & among[i]; bits; bits &= bits - 1)
            buf_put_u64(out, c->members[i * 64 + (uint32_t)__builtin_ctzll(bits)]);
    }
}

static void put_members(const struct core *c, uint32_t slot, struct buf *out)
{
    const struct watch *w = c->watches.slots[slot];
    for (uint32_t i = 0; i < w->n_chunks; i++)
        put_chunk(&c->ids.chunks[i], w->chunks[i],
                  watch_has_failed(w) ? w->chunks[i] : c->ids.chunks[i].away, out);
    buf_put_u64(out, 0);
}

void watch_keep_put(const struct core *c, struct buf *out)
{
    for (uint32_t slot = 0; slot < INDEX_WATCHES_MAX; slot++) {
        const struct watch *w = c->watches.slots[slot];
        if (!w || w->fresh || !watch_is_parsed(w))
            continue;
        buf_put_bytes(out, w->name);
        buf_put_u64(out, w->known_until > c->applied ? w->known_until : c->applied);
        buf_put_u64(out, w->journal.begin_index);
        buf_put_u64(out, w->journal.begin_member);
        buf_put_varint(out, w->journal.n);
        for (uint32_t i = 0; i < w->journal.n; i++)
            journal_transition_put(out, journal_at(&w->journal, i));
        put_members(c, slot, out);
    }
}

struct kept_watch {
    struct bytes name;
    uint64_t until, begin_index, n;
    one_id begin_member;
    struct reader transitions, members;
};

static bool next_watch(struct reader *r, struct kept_watch *out)
{
    out->name = reader_bytes(r);
    out->until = reader_u64(r);
    out->begin_index = reader_u64(r);
    out->begin_member = reader_u64(r);
    uint64_t n = reader_varint(r);
    out->transitions = *r;
    for (uint64_t i = 0; i < n && r->ok; i++)
        (void)journal_transition_take(r);
    out->n = n;
    out->members = *r;
    while (reader_u64(r) != 0)
        continue;
    return r->ok;
}

/* The comparison at the end of the entry treats the members like ones that the entry removed: it
 * finds them again, or has them exit. */
static void restore(struct core *c, uint32_t slot, struct kept_watch *k)
{
    struct watch *w = c->watches.slots[slot];
    w->fresh = false;
    w->journal.begin_index = k->begin_index;
    w->journal.begin_member = k->begin_member;
    for (uint64_t i = 0; i < k->n; i++) {
        struct journal_transition e = journal_transition_take(&k->transitions);
        watch_push(c, w, &e);
    }
    w->known_until = k->until;
    for (one_id member; (member = reader_u64(&k->members)) != 0;)
        watches_note_member(c, member, slot);
}

void watch_keep_take(struct core *c, struct bytes kept, uint64_t at_least)
{
    struct reader r = reader_of(kept);
    struct kept_watch k;
    while (reader_left(&r) > 0 && next_watch(&r, &k)) {
        for (uint32_t slot = 0; slot < INDEX_WATCHES_MAX && k.until >= at_least; slot++) {
            const struct watch *w = c->watches.slots[slot];
            if (w && w->fresh && watch_is_parsed(w) && bytes_equal(w->name, k.name))
                restore(c, slot, &k);
        }
    }
}
