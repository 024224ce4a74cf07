#include "formula_lanes.h"

#include <base/wide.h>

static const struct mask NO_LANES;

const int64_t *lanes_spread(const struct lanes *l, struct numbers a, int64_t *room)
{
    if (a.at)
        return a.at;
    l->loops->fill(a.all, room);
    return room;
}

struct numbers lanes_copy(const struct lanes *l, struct numbers a, int64_t *room)
{
    if (lanes_spread(l, a, room) != room)
        memcpy(room, a.at, PIECE * sizeof *room);
    return (struct numbers){.at = room, .most = a.most};
}

struct numbers lanes_blend(const struct lanes *l, struct numbers a, struct numbers b,
                           struct mask taken, int64_t *room)
{
    if (!mask_any(taken) || (!a.at && !b.at && a.all == b.all))
        return a;
    a = lanes_copy(l, a, room);
    if (b.at)
        l->loops->blend(b.at, taken.words, room);
    else
        l->loops->blend_one(b.all, taken.words, room);
    a.most = a.most > b.most ? a.most : b.most;
    return a;
}

struct mask lanes_within(const struct lanes *l, struct numbers a, int64_t lo, int64_t hi,
                         struct mask among)
{
    struct mask inside;
    if (!a.at || lo > hi)
        return lo <= a.all && a.all <= hi ? among : NO_LANES;
    if (a.is_natural && hi < 0)
        return NO_LANES;
    if (a.most <= INT64_MAX && lo <= (a.is_natural ? 0 : -(int64_t)a.most) && (int64_t)a.most <= hi)
        return among;
    l->kernels->range64((const uint64_t *)a.at, PIECE, (uint64_t)lo, (uint64_t)hi, inside.words);
    return mask_and(inside, among);
}

/* --- arithmetic --- */

/* A bound of a sum or a product; UINT64_MAX if it does not fit. */
static uint64_t bound_of(struct numbers a, struct numbers b, bool is_product)
{
    uint64_t most;
    bool overflows = is_product ? __builtin_mul_overflow(a.most, b.most, &most)
                                : __builtin_add_overflow(a.most, b.most, &most);
    return overflows || most > INT64_MAX ? UINT64_MAX : most;
}

static void tighten(const struct lanes *l, struct numbers *a, struct mask among)
{
    uint64_t most = a->at ? l->loops->bound(a->at, among.words) : a->most;
    a->most = most < a->most ? most : a->most;
}

/* Can no lane overflow? It looks at the lanes only if the known bounds do not tell. */
static bool fits(const struct lanes *l, struct numbers *a, struct numbers *b, bool is_product,
                 struct mask among)
{
    struct numbers *loose = a->most > b->most ? a : b, *other = loose == a ? b : a;
    if (bound_of(*a, *b, is_product) == UINT64_MAX)
        tighten(l, loose, among);
    if (bound_of(*a, *b, is_product) == UINT64_MAX)
        tighten(l, other, among);
    return bound_of(*a, *b, is_product) != UINT64_MAX;
}

/* A hard lane gets 1, which is also a valid divisor. */
static int64_t narrowed(struct lanes *l, uint32_t lane, wide_t exact)
{
    if (exact == (int64_t)exact)
        return (int64_t)exact;
    bit_set(l->hard.words, lane);
    return 1;
}

struct numbers lanes_add(struct lanes *l, struct numbers a, struct numbers b, bool subtracts,
                         struct mask among, int64_t *room)
{
    if (!fits(l, &a, &b, false, among)) {
        MASK_EACH (among, i) {
            wide_t x = numbers_get(a, i), y = numbers_get(b, i);
            room[i] = narrowed(l, i, subtracts ? x - y : x + y);
        }
        return numbers_at(room);
    }
    if (!a.at && !b.at)
        return numbers_all(subtracts ? a.all - b.all : a.all + b.all);
    _Alignas(64) int64_t same[PIECE];
    (subtracts ? l->loops->subtract : l->loops->add)(lanes_spread(l, a, same),
                                                     lanes_spread(l, b, same), room);
    return (struct numbers){.at = room, .most = bound_of(a, b, false)};
}

static bool is_one(struct numbers a)
{
    return !a.at && a.all == 1;
}

static bool product_fits(const struct lanes *l, struct numbers *a, struct numbers *b,
                         struct mask among)
{
    return is_one(*a) || is_one(*b) || fits(l, a, b, true, among);
}

struct numbers lanes_multiply(struct lanes *l, struct numbers a, struct numbers b,
                              struct mask among, int64_t *room)
{
    if (is_one(a) || is_one(b))
        return is_one(a) ? b : a;
    if (!fits(l, &a, &b, true, among)) {
        MASK_EACH (among, i)
            room[i] = narrowed(l, i, (wide_t)numbers_get(a, i) * numbers_get(b, i));
        return numbers_at(room);
    }
    if (a.at && b.at)
        l->loops->multiply(a.at, b.at, room);
    else if (a.at || b.at)
        l->loops->scale(a.at ? a.at : b.at, a.at ? b.all : a.all, room);
    else
        return numbers_all(a.all * b.all);
    return (struct numbers){.at = room, .most = bound_of(a, b, true)};
}

struct numbers lanes_negate(struct lanes *l, struct numbers a, struct mask chosen, int64_t *room)
{
    if (!mask_any(chosen))
        return a;
    a = lanes_copy(l, a, room);
    MASK_EACH (chosen, i)
        room[i] = narrowed(l, i, -(wide_t)room[i]);
    return a;
}

struct numbers lanes_divide(struct numbers a, struct numbers b, bool to_nearest, struct mask among,
                            int64_t *room)
{
    if (is_one(b))
        return a;
    MASK_EACH (among, i) {
        int64_t above = numbers_get(a, i), below = numbers_get(b, i), rest = above % below;
        bool is_rounded = to_nearest ? 2 * magnitude_of(rest) >= (uint64_t)below : rest < 0;
        room[i] = above / below + (rest < 0 ? -is_rounded : is_rounded);
    }
    return (struct numbers){.at = room, .most = a.most};
}

struct sides lanes_sides(struct lanes *l, struct sides s, struct mask among, int64_t (*room)[PIECE])
{
    if (!product_fits(l, &s.a, &s.x, among) || !product_fits(l, &s.b, &s.y, among))
        return s;
    return (struct sides){lanes_multiply(l, s.a, s.x, among, room[0]), numbers_all(1),
                          lanes_multiply(l, s.b, s.y, among, room[1]), numbers_all(1)};
}

struct mask lanes_less(const struct lanes *l, const struct sides *s, bool is_less,
                       struct mask among)
{
    struct mask found = NO_LANES;
    if (is_one(s->x) && is_one(s->y)) {
        _Alignas(64) int64_t room[2][PIECE];
        const int64_t *a = lanes_spread(l, s->a, room[0]), *b = lanes_spread(l, s->b, room[1]);
        l->loops->less(is_less ? a : b, is_less ? b : a, found.words);
        return mask_and(found, among);
    }
    MASK_EACH (among, i) {
        wide_t left = (wide_t)numbers_get(s->a, i) * numbers_get(s->x, i);
        wide_t right = (wide_t)numbers_get(s->b, i) * numbers_get(s->y, i);
        found.words[i / 64] |= (uint64_t)(is_less ? left < right : left > right) << i % 64;
    }
    return found;
}
