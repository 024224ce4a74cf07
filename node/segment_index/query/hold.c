#include "hold.h"

#include "session.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>

static void must(int rc)
{
    assert(rc == 0);
    (void)rc;
}

/* --- one listing --- */

struct hold *hold_new(uint64_t listing, uint32_t n_chunks)
{
    struct hold *hold = calloc(1, sizeof *hold);
    if (!hold)
        return NULL;
    *hold = (struct hold){.listing = listing, .n_chunks = n_chunks};
    hold->chunks = calloc((size_t)n_chunks + 1, sizeof *hold->chunks);
    if (hold->chunks)
        return hold;
    free(hold);
    return NULL;
}

void hold_free(struct hold *hold)
{
    if (!hold)
        return;
    for (uint32_t i = 0; i < hold->n_chunks; i++)
        free(hold->chunks[i]);
    free(hold->chunks);
    free(hold);
}

bool hold_set_chunk(struct hold *hold, uint32_t chunk, const uint64_t *members)
{
    uint64_t *words = hold->chunks[chunk] = malloc(CHUNK_BYTES);
    if (!words)
        return false;
    memcpy(words, members, CHUNK_BYTES);
    for (uint32_t w = 0; w < CHUNK_WORDS; w++)
        hold->n += (uint64_t)__builtin_popcountll(words[w]);
    return true;
}

/* --- all listings; the lock is held --- */

static bool is_expired(const struct hold *hold, msec_t now)
{
    return hold->pins == 0 && now - hold->used_ms > INDEX_LISTING_IDLE_MS;
}

static void drop(struct hold **slot)
{
    hold_free(*slot);
    *slot = NULL;
}

static void drop_expired(struct holds *h, msec_t now)
{
    for (size_t i = 0; i < INDEX_LISTINGS_MAX; i++)
        if (h->list[i] && is_expired(h->list[i], now))
            drop(&h->list[i]);
}

static struct hold **find(struct holds *h, uint64_t listing)
{
    for (size_t i = 0; i < INDEX_LISTINGS_MAX; i++)
        if (h->list[i] && h->list[i]->listing == listing)
            return &h->list[i];
    return NULL;
}

static size_t count_of(const struct holds *h, uint64_t asker)
{
    size_t n = 0;
    for (size_t i = 0; i < INDEX_LISTINGS_MAX; i++)
        n += h->list[i] && h->list[i]->asker == asker;
    return n;
}

/* Returns a free slot, evicting the least recently used listing of the owner with the most if
 * needed. NULL: all listings are being read. */
static struct hold **make_room(struct holds *h)
{
    struct hold **best = NULL;
    size_t most = 0;
    for (size_t i = 0; i < INDEX_LISTINGS_MAX; i++) {
        struct hold **slot = &h->list[i];
        if (!*slot)
            return slot;
        size_t n = count_of(h, (*slot)->asker);
        if ((*slot)->pins == 0 &&
            (!best || n > most || (n == most && (*slot)->used_ms < (*best)->used_ms))) {
            best = slot;
            most = n;
        }
    }
    if (best)
        drop(best);
    return best;
}

/* --- entry points that take the lock --- */

void holds_init(struct holds *h)
{
    memset(h, 0, sizeof *h);
    must(pthread_mutex_init(&h->lock, NULL));
}

void holds_clear(struct holds *h)
{
    must(pthread_mutex_lock(&h->lock));
    for (size_t i = 0; i < INDEX_LISTINGS_MAX; i++)
        drop(&h->list[i]);
    memset(h->notes, 0, sizeof h->notes);
    must(pthread_mutex_unlock(&h->lock));
}

void holds_close(struct holds *h)
{
    holds_clear(h);
    must(pthread_mutex_destroy(&h->lock));
}

bool holds_put(struct holds *h, struct hold *hold)
{
    msec_t now = hold->used_ms = clock_mono_ms();
    must(pthread_mutex_lock(&h->lock));
    drop_expired(h, now);
    struct hold **slot = make_room(h);
    if (slot)
        *slot = hold;
    must(pthread_mutex_unlock(&h->lock));
    return slot != NULL;
}

struct hold *holds_pin(struct holds *h, uint64_t listing)
{
    msec_t now = clock_mono_ms();
    must(pthread_mutex_lock(&h->lock));
    drop_expired(h, now);
    struct hold **slot = find(h, listing), *hold = slot ? *slot : NULL;
    if (hold) {
        hold->pins++;
        hold->used_ms = now;
    }
    must(pthread_mutex_unlock(&h->lock));
    return hold;
}

void holds_unpin(struct holds *h, struct hold *hold)
{
    must(pthread_mutex_lock(&h->lock));
    hold->pins--;
    must(pthread_mutex_unlock(&h->lock));
}

void holds_note(struct holds *h, uint64_t listing, bool is_last)
{
    must(pthread_mutex_lock(&h->lock));
    struct hold_note *note = h->notes;
    for (size_t i = 1; i < INDEX_LISTINGS_MAX && note->listing != listing; i++) {
        if (h->notes[i].listing == listing || h->notes[i].used_ms < note->used_ms)
            note = &h->notes[i];
    }
    if (!is_last || note->listing == listing)
        *note = (struct hold_note){listing, is_last ? 0 : clock_mono_ms()};
    must(pthread_mutex_unlock(&h->lock));
}

static bool intersects(const uint64_t *a, const uint64_t *b)
{
    for (uint32_t w = 0; a && w < CHUNK_WORDS; w++)
        if (a[w] & b[w])
            return true;
    return false;
}

bool holds_need(struct holds *h, uint32_t chunk, const uint64_t *members)
{
    bool needed = false;
    must(pthread_mutex_lock(&h->lock));
    drop_expired(h, clock_mono_ms());
    for (size_t i = 0; i < INDEX_LISTINGS_MAX && !needed; i++)
        needed = h->list[i] && intersects(hold_chunk(h->list[i], chunk), members);
    must(pthread_mutex_unlock(&h->lock));
    return needed;
}

void holds_end(struct holds *h, uint32_t chunk, const uint64_t *members)
{
    must(pthread_mutex_lock(&h->lock));
    for (size_t i = 0; i < INDEX_LISTINGS_MAX; i++)
        if (h->list[i] && intersects(hold_chunk(h->list[i], chunk), members))
            drop(&h->list[i]);
    must(pthread_mutex_unlock(&h->lock));
}

static void erase_in_chunk(struct hold *hold, uint64_t *listed, const struct ids_chunk *c,
                           one_id member)
{
    for (uint32_t w = 0; listed && c->dead && w < CHUNK_WORDS; w++) {
        for (uint64_t bits = listed[w] & c->dead[w]; bits; bits &= bits - 1) {
            uint32_t low = w * 64 + (uint32_t)__builtin_ctzll(bits);
            if (c->members[low] != member)
                continue;
            bit_clear(listed, low);
            hold->n--;
        }
    }
}

void holds_erase(struct holds *h, const struct ids *ids, one_id member)
{
    must(pthread_mutex_lock(&h->lock));
    for (size_t i = 0; i < INDEX_LISTINGS_MAX; i++) {
        struct hold *hold = h->list[i];
        for (uint32_t chunk = 0; hold && chunk < hold->n_chunks; chunk++)
            erase_in_chunk(hold, hold->chunks[chunk], &ids->chunks[chunk], member);
    }
    must(pthread_mutex_unlock(&h->lock));
}

/* --- beginning a listing --- */

static enum error_code fill(struct session *s, const struct node *root, struct hold *hold,
                            struct error *err)
{
    for (uint32_t chunk = 0; chunk < hold->n_chunks; chunk++) {
        enum error_code code = run_check(&s->run, err);
        if (code != ERR_OK)
            return code;
        if (!run_chunk(&s->run, root, chunk))
            continue;
        reg_spread(s->run.result);
        if (!hold_set_chunk(hold, chunk, s->run.result->words))
            return error_set(err, ERR_NOMEM, "no memory left for the listing");
    }
    return run_check(&s->run, err);
}

/* A retried request must get the same listing. */
static bool find_existing(struct index *ix, const struct index_query *q, uint64_t *members)
{
    struct hold *hold = holds_pin(&ix->holds, q->listing);
    if (!hold)
        return false;
    *members = hold->n;
    if (q->crossings)
        *q->crossings = hold->crossings;
    holds_unpin(&ix->holds, hold);
    return true;
}

enum error_code index_begin_listing(struct index *ix, const struct index_query *q,
                                    uint64_t *members, struct error *err)
{
    struct index_query query = *q;
    struct session s;
    struct node *root = NULL;
    query.listing = *members = 0;
    enum error_code code = session_open(&s, ix, &query, &root, err);
    if (code != ERR_OK)
        return code;
    if (!find_existing(ix, q, members)) {
        struct hold *hold = hold_new(q->listing, ix->core.ids.n_chunks);
        code = hold ? fill(&s, root, hold, err)
                    : error_set(err, ERR_NOMEM, "no memory left for the listing");
        if (hold) {
            *members = hold->n;
            hold->asker = q->asker;
            hold->crossings = ix->core.crossings;
        }
        if (code != ERR_OK) {
            hold_free(hold);
        } else if (!holds_put(&ix->holds, hold)) {
            hold_free(hold);
            code = error_set(err, ERR_BUSY, "too many listings are in use; retry later");
        }
    }
    session_close(&s);
    return code;
}

/* Outside the gate, so nothing is pinned: the writer may clear the listings at any time. */
enum error_code index_keep_listing(struct index *ix, uint64_t listing, struct error *err)
{
    msec_t now = clock_mono_ms();
    must(pthread_mutex_lock(&ix->holds.lock));
    drop_expired(&ix->holds, now);
    struct hold **slot = find(&ix->holds, listing);
    if (slot)
        (*slot)->used_ms = now;
    must(pthread_mutex_unlock(&ix->holds.lock));
    return slot ? ERR_OK : error_set(err, ERR_TOO_OLD, INDEX_LISTING_GONE);
}

void index_end_listing(struct index *ix, uint64_t listing)
{
    must(pthread_mutex_lock(&ix->holds.lock));
    struct hold **slot = find(&ix->holds, listing);
    if (slot && (*slot)->pins == 0)
        drop(slot);
    must(pthread_mutex_unlock(&ix->holds.lock));
}

void index_finish_listing(struct index *ix, uint64_t listing)
{
    must(pthread_mutex_lock(&ix->holds.lock));
    struct hold **slot = find(&ix->holds, listing);
    if (slot)
        (*slot)->is_finished = true;
    must(pthread_mutex_unlock(&ix->holds.lock));
}

bool index_is_listing(struct index *ix)
{
    struct holds *h = &ix->holds;
    msec_t now = clock_mono_ms();
    bool is_listing = false;
    must(pthread_mutex_lock(&h->lock));
    for (size_t i = 0; i < INDEX_LISTINGS_MAX && !is_listing; i++) {
        const struct hold *hold = h->list[i];
        msec_t noted_ms = h->notes[i].used_ms;
        is_listing = (hold && !hold->is_finished && now - hold->used_ms < INDEX_LISTING_BUSY_MS) ||
                     (noted_ms > 0 && now - noted_ms < INDEX_LISTING_IDLE_MS);
    }
    must(pthread_mutex_unlock(&h->lock));
    return is_listing;
}
