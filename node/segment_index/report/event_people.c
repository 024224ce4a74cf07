#include "event_people.h"

#include "fold.h"
#include "kernels.h"
#include "slice.h"

#include <assert.h>
#include <stdlib.h>

/* An entry has the group in its low bits. A row with a greater count takes several entries. */
enum { GROUP_BITS = 17, GROUP_MASK = (1 << GROUP_BITS) - 1, COUNT_MAX = INT32_MAX >> GROUP_BITS };
static_assert((int)REPORT_GROUPS_MAX <= (int)GROUP_MASK, "a group fits an entry");
enum { BATCH_ENTRIES = 2 << 20 }; /* unless one member has more */
/* A group's bitmap pays if the chunk has so many rows for it. */
enum { MARKED_MIN = 8, MARKED_MAX = 1000, MARKED_ROWS = 64 };

struct event_people *event_people_new(size_t groups_max, struct arena *arena)
{
    struct event_people *p = slice_alloc_aligned(arena, sizeof *p);
    if (!p)
        return NULL;
    p->arena = arena;
    p->counts = arena_alloc(arena, (groups_max + 1) * sizeof *p->counts);
    p->nets = arena_alloc(arena, (groups_max + 1) * sizeof *p->nets);
    p->samples = arena_alloc(arena, (groups_max + 1) * sizeof *p->samples);
    p->n_groups = p->room = 0;
    p->first_small = 1;
    p->entries = NULL;
    p->marks = NULL;
    return p->counts && p->nets && p->samples ? p : NULL;
}

void event_people_add_group(struct event_people *p)
{
    const uint32_t group = ++p->n_groups;
    p->counts[group] = 0;
    p->nets[group] = 0;
    memset(p->samples[group], 0, sizeof *p->samples);
}

static struct metric_walk walk_of(const struct selection *rows, uint32_t chunk)
{
    assert(chunk < rows->metric->n_chunks);
    return metric_walk_of(&rows->metric->chunks[chunk], rows->span.day_from, rows->span.day_to,
                          true);
}

/* Up to 64 rows are tested at once. */
static void find_corrections(const struct metric_block *b, uint32_t from, uint64_t *out)
{
    const uint8_t *counts = metric_count_column(b) + from;
    const uint32_t n = b->n - from < 64 ? b->n - from : 64;
    uint8_t signs = b->count_width == 1 ? 0 : UINT8_MAX;
    for (size_t i = 0; i < n; i++)
        signs |= (uint8_t)(counts[i] | (counts[i] - 1));
    for (uint32_t i = from; signs > INT8_MAX && i < from + n; i++) {
        if (metric_count_at(b, i) < 1)
            bit_set(out, metric_positions(b)[i]);
    }
}

static void find_corrected(struct event_people *p)
{
    for (const struct metric_block *b; (b = metric_walk_next(&p->unread));) {
        for (uint32_t from = 0; from < b->n; from += 64)
            find_corrections(b, from, p->corrected);
    }
}

void event_people_begin_chunk(struct event_people *p, const struct selection *rows, uint32_t chunk)
{
    const uint64_t paying = MARKED_MIN + selection_rows(rows, chunk) / MARKED_ROWS;
    p->marked_max = paying < MARKED_MAX ? (uint32_t)paying : MARKED_MAX;
    p->n_marked = 0;
    p->unread = walk_of(rows, chunk);
    memset(p->corrected, 0, sizeof p->corrected);
    memset(p->unsure, 0, sizeof p->unsure);
}

/* --- marking --- */

bool event_people_begin_marking(struct event_people *p, const uint64_t *members)
{
    const struct kernels *k = kernels_get();
    find_corrected(p);
    if (p->n_groups > p->marked_max || k->and_count(members, p->corrected) > k->count(members) / 2)
        return false;
    if (!p->marks)
        p->marks = slice_alloc_aligned(p->arena, (size_t)(MARKED_MAX + 1) * CHUNK_BYTES);
    return p->marks != NULL;
}

void event_people_mark(struct event_people *p, const struct scan *s, const uint32_t *groups)
{
    uint64_t *marks = p->marks;
    if (p->n_groups > p->marked_max)
        return;
    while (p->n_marked < p->n_groups)
        memset(marks + (size_t)++p->n_marked * CHUNK_WORDS, 0, CHUNK_BYTES);
#pragma GCC unroll 4
    for (size_t i = 0, n = s->n; i < n; i++)
        bit_set(marks + (size_t)groups[i] * CHUNK_WORDS, s->lows[i]);
}

void event_people_end_marking(struct event_people *p, const uint64_t *members)
{
    const struct kernels *k = kernels_get();
    _Alignas(64) uint64_t sure[CHUNK_WORDS];
    memcpy(p->unsure, members, CHUNK_BYTES);
    if (p->n_groups > p->marked_max)
        return;
    for (size_t w = 0; w < CHUNK_WORDS; w++) {
        sure[w] = members[w] & ~p->corrected[w];
        p->unsure[w] &= p->corrected[w];
    }
    for (size_t group = 1; group <= p->n_marked; group++)
        p->counts[group] += k->and_count(p->marks + group * CHUNK_WORDS, sure);
}

/* --- sampling --- */

bool event_people_has_small_group(struct event_people *p)
{
    while (p->first_small <= p->n_groups && p->counts[p->first_small] >= REPORT_ANONYMOUS_MEMBERS)
        p->first_small++;
    return p->first_small <= p->n_groups;
}

static void add_sample(struct event_people *p, uint32_t group, uint32_t sample)
{
    bool is_new = true;
    for (size_t i = 0; i < REPORT_ANONYMOUS_MEMBERS; i++)
        is_new &= p->samples[group][i] != sample;
    if (is_new)
        p->samples[group][p->counts[group]++] = sample;
}

void event_people_sample(struct event_people *p, const struct scan *s, const uint32_t *groups)
{
    if (!event_people_has_small_group(p))
        return;
    find_corrected(p);
    const uint32_t *people = p->counts;
#pragma GCC unroll 4
    for (size_t i = 0, n = s->n; i < n; i++) {
        if (__builtin_expect(people[groups[i]] >= REPORT_ANONYMOUS_MEMBERS, 1))
            continue;
        if (bit_get(p->corrected, s->lows[i]))
            bit_set(p->unsure, s->lows[i]);
        else
            add_sample(p, groups[i], s->scope.chunk * CHUNK_SIZE + s->lows[i] + 1);
    }
}

/* --- sorting --- */

bool event_people_begin_sorting(struct event_people *p, const struct selection *rows,
                                uint32_t chunk)
{
    struct metric_walk walk = walk_of(rows, chunk);
    uint32_t most = BATCH_ENTRIES;
    memset(p->sizes, 0, sizeof p->sizes);
    for (const struct metric_block *b; (b = metric_walk_next(&walk));) {
        const loose_u16 *lows = metric_positions(b);
        for (size_t i = 0, n = b->n; i < n; i++)
            p->sizes[lows[i]]++;
        for (uint32_t i = 0; b->count_width > 1 && i < b->n; i++)
            p->sizes[lows[i]] += (uint32_t)abs(metric_count_at(b, i) / COUNT_MAX);
    }
    memset(p->ends, 0, sizeof p->ends); /* a damaged file may give a row any position */
    for (size_t low = 0; low < CHUNK_SIZE; low++)
        most = p->sizes[low] > most ? p->sizes[low] : most;
    if (most > p->room) {
        p->entries = arena_alloc(p->arena, most * sizeof *p->entries);
        p->room = most;
    }
    p->next_low = 0;
    return p->entries != NULL;
}

bool event_people_next_batch(struct event_people *p, const uint64_t *members)
{
    uint32_t used = 0, low = p->next_low;
    memset(p->batch, 0, sizeof p->batch);
    for (; low < CHUNK_SIZE; low++) {
        if (!bit_get(members, low))
            continue;
        if (p->sizes[low] > p->room - used)
            break;
        bit_set(p->batch, low);
        p->ends[low] = used;
        used += p->sizes[low];
    }
    p->next_low = low;
    return used > 0;
}

void event_people_sort(struct event_people *p, struct scan *s, const uint32_t *groups)
{
    const int32_t *counts = scan_counts(s);
    uint32_t *entries = p->entries;
    for (size_t i = 0, n = s->n; i < n; i++) {
        uint32_t end = p->ends[s->lows[i]];
        int32_t left = counts[i];
        while (__builtin_expect(left > COUNT_MAX || left < -COUNT_MAX, 0)) {
            const int32_t some = left > 0 ? COUNT_MAX : -COUNT_MAX;
            entries[end++] = (uint32_t)some << GROUP_BITS | groups[i];
            left -= some;
        }
        entries[end] = (uint32_t)left << GROUP_BITS | groups[i];
        p->ends[s->lows[i]] = end + 1;
    }
}

void event_people_end_batch(struct event_people *p)
{
    const uint32_t *entries = p->entries;
    uint32_t *counts = p->counts;
    int64_t *nets = p->nets;
    size_t from = 0;
    for (struct positions m = positions_of(p->batch); positions_next(&m); from += p->sizes[m.low]) {
        const size_t end = p->ends[m.low];
        assert(end - from <= p->sizes[m.low]);
        for (size_t i = from; i < end; i++)
            nets[entries[i] & GROUP_MASK] += (int32_t)entries[i] >> GROUP_BITS;
        for (size_t i = from; i < end; i++) {
            const uint32_t group = entries[i] & GROUP_MASK;
            counts[group] += nets[group] > 0;
            nets[group] = 0;
        }
    }
}
