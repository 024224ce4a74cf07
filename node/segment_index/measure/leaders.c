#include "leaders.h"

#include <assert.h>

/* False: it does not fit. */
static bool in_units(wide_t weight, int64_t unit, uint32_t *out)
{
    if (weight < 0 || weight > (wide_t)unit * UINT32_MAX)
        return false;
    *out = (uint32_t)((int64_t)weight / unit);
    return (wide_t)*out * unit == weight;
}

/* Takes a free place, or that of the lightest value from `first` on. */
static uint32_t place_for_new(struct leaders *l, uint32_t first)
{
    uint32_t least = first;
    if (l->n < LEADERS_MAX)
        return l->n++;
    for (uint32_t i = first + 1; i < LEADERS_MAX; i++)
        least = l->weights[i] < l->weights[least] ? i : least;
    return least;
}

static void leave_out(struct leaders *l, uint32_t weight)
{
    l->rest = weight > l->rest ? weight : l->rest;
}

void leaders_list(struct leaders *l, uint32_t value, wide_t weight, int64_t unit)
{
    uint32_t units;
    if (!in_units(weight, unit, &units)) {
        l->is_unfit = true;
        return;
    }
    const uint32_t i = place_for_new(l, 0);
    leave_out(l, units < l->weights[i] ? units : l->weights[i]);
    if (units >= l->weights[i]) {
        l->values[i] = value;
        l->weights[i] = units;
    }
}

static bool is_doubtful(const struct leaders *l, uint32_t i)
{
    return l->doubtful >> i & 1;
}

static void set(struct leaders *l, uint32_t i, uint32_t value, uint32_t weight, bool has_doubt)
{
    l->values[i] = value;
    l->weights[i] = weight;
    l->doubtful = (uint8_t)((l->doubtful & ~(1U << i)) | (unsigned)has_doubt << i);
}

static uint32_t find_or_enter(struct leaders *l, uint32_t value)
{
    for (uint32_t i = 0; i < l->n; i++) {
        if (l->values[i] == value)
            return i;
    }
    const uint32_t i = place_for_new(l, 1), before = l->rest;
    leave_out(l, l->weights[i]);
    set(l, i, value, before, before > 0);
    return i;
}

static bool surely_outweighs(const struct leaders *l, uint32_t a, uint32_t b)
{
    return (int64_t)l->weights[a] - (is_doubtful(l, a) ? l->rest : 0) > l->weights[b];
}

static void make_favourite(struct leaders *l, uint32_t i)
{
    const struct leaders was = *l;
    set(l, 0, was.values[i], was.weights[i], is_doubtful(&was, i));
    set(l, i, was.values[0], was.weights[0], is_doubtful(&was, 0));
}

/* It is missing only among many of equal weight, and then takes the place of one. */
void leaders_name_favourite(struct leaders *l, uint32_t value)
{
    for (uint32_t i = 1; i < l->n; i++) {
        if (l->values[i] == value)
            make_favourite(l, i);
    }
    assert(l->is_unfit || l->values[0] == value || l->weights[0] == l->rest);
    l->values[0] = value;
}

/* Only the value at `i` has gained, so only it can displace the favourite. */
static bool decide(struct leaders *l, uint32_t i, const struct joined *texts)
{
    if (i == 0 || surely_outweighs(l, 0, i))
        return true;
    if (!surely_outweighs(l, i, 0)) {
        if (is_doubtful(l, 0) || is_doubtful(l, i))
            return false;
        assert(l->weights[0] == l->weights[i]);
        if (bytes_compare(joined_text(texts, l->values[0]), joined_text(texts, l->values[i])) < 0)
            return true;
    }
    make_favourite(l, i);
    return true;
}

bool leaders_add(struct leaders *l, uint32_t value, wide_t weight, int64_t unit,
                 const struct joined *texts)
{
    uint32_t units;
    if (!l->is_unfit && in_units(weight, unit, &units)) {
        const uint32_t i = find_or_enter(l, value);
        if (!__builtin_add_overflow(l->weights[i], units, &l->weights[i]) && decide(l, i, texts))
            return true;
    }
    l->is_unfit = true;
    return false;
}
