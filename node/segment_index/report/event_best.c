#include "event_best.h"

#include <stdlib.h>

bool event_best_init(struct event_best *b, const struct metric *x, uint8_t place, int column,
                     const struct report_round *round)
{
    const size_t n = (size_t)x->values[place].n + 1;
    *b = (struct event_best){.values = &x->values[place],
                             .place = place,
                             .column = column,
                             .wanted = round->n_next,
                             .is_candidate = calloc(n / 64 + 1, sizeof(uint64_t)),
                             .is_seen = calloc(n / 64 + 1, sizeof(uint64_t)),
                             .sums = round->n_next ? calloc(n, sizeof(wide_t)) : NULL};
    if (!b->is_candidate || !b->is_seen || (b->wanted && !b->sums))
        return false;
    bit_set(b->is_candidate, 0); /* the rows without a value */
    for (size_t i = 0; i < round->n_groups; i++) {
        const struct report_label *label = &round->labels[i];
        const uint32_t id = label->is_absent ? DICT_NONE : dict_find(b->values, label->text);
        if (id != DICT_NONE)
            bit_set(b->is_candidate, id + 1);
    }
    return true;
}

void event_best_close(struct event_best *b)
{
    free(b->is_candidate);
    free(b->is_seen);
    free(b->sums);
}

void event_best_narrow(struct event_best *b, struct scan *s, bool adds)
{
    const uint32_t *values = scan_values(s, b->place);
    if (adds && b->sums) {
        const int64_t *sums = scan_sums(s, b->column);
        for (size_t i = 0, n = s->n; i < n; i++) {
            b->sums[values[i]] += sums[i];
            bit_set(b->is_seen, values[i]);
        }
    }
    uint32_t left = 0;
    for (uint32_t i = 0, n = s->n; i < n; i++) {
        s->rows[left] = s->is_whole ? (uint16_t)i : s->rows[i];
        s->lows[left] = s->lows[i];
        left += (uint32_t)bit_get(b->is_candidate, values[i]);
    }
    s->n = left;
    s->is_whole = false;
}

struct seller {
    wide_t sum;
    struct bytes text;
};

/* As the router orders the rows. */
static int best_first(const void *x, const void *y)
{
    const struct seller *a = x, *b = y;
    return a->sum != b->sum ? (a->sum > b->sum ? -1 : 1) : bytes_compare(a->text, b->text);
}

/* `best` has room for twice the wanted ones. Once those are sorted, most others take one
 * comparison. */
static size_t select_best(const struct event_best *b, struct seller *best)
{
    size_t n = 0;
    bool has_cut = false;
    for (uint32_t w = 0; w <= b->values->n / 64; w++) {
        for (uint64_t bits = b->is_seen[w] & ~b->is_candidate[w]; bits; bits &= bits - 1) {
            const uint32_t value = w * 64 + (uint32_t)__builtin_ctzll(bits);
            best[n] = (struct seller){b->sums[value], dict_text(b->values, value - 1)};
            n += !has_cut || best_first(&best[n], &best[b->wanted - 1]) < 0;
            if (n / 2 == b->wanted) {
                qsort(best, n, sizeof *best, best_first);
                n = b->wanted;
                has_cut = true;
            }
        }
    }
    qsort(best, n, sizeof *best, best_first);
    return n < b->wanted ? n : b->wanted;
}

bool event_best_share(const struct event_best *b, struct arena *arena, struct report_share *out)
{
    if (b->wanted == 0)
        return true;
    struct seller *best = arena_alloc(arena, 2 * (size_t)b->wanted * sizeof *best);
    out->next = arena_alloc(arena, b->wanted * sizeof *out->next);
    if (!best || !out->next)
        return false;
    out->n_next = select_best(b, best);
    out->bound = out->n_next > 0 ? best->sum : 0;
    for (size_t i = 0; i < out->n_next; i++) {
        out->next[i] = (struct report_label){.text = arena_copy(arena, best[i].text)};
        if (out->next[i].text.len != best[i].text.len)
            return false;
    }
    return true;
}
