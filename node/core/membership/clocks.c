#include <core/membership/clocks.h>

#include <base/decimal.h>

#include <stdlib.h>

void clocks_init(struct clocks *c)
{
    *c = (struct clocks){0};
}

static struct clock_heard *find(struct clocks *c, node_id node)
{
    for (size_t i = 0; i < c->n; i++) {
        if (c->heard[i].node == node)
            return &c->heard[i];
    }
    return NULL;
}

void clocks_hear(struct clocks *c, node_id node, msec_t wall_ms, msec_t asked_ms, msec_t mono_ms)
{
    struct clock_heard *of = find(c, node);
    if (!of && c->n == CLUSTER_NODES_MAX)
        return;
    if (!of)
        of = &c->heard[c->n++];
    *of = (struct clock_heard){node, int64_add_saturating(wall_ms, -mono_ms),
                               int64_add_saturating(wall_ms, -asked_ms), mono_ms};
}

static int greatest_first(const void *a, const void *b)
{
    msec_t x = *(const msec_t *)a, y = *(const msec_t *)b;
    return (x < y) - (x > y);
}

bool clocks_agree(struct clocks *c, const node_id *nodes, size_t n, msec_t mono_ms)
{
    msec_t leasts[CLUSTER_NODES_MAX], mosts[CLUSTER_NODES_MAX];
    size_t fresh = 0;
    for (size_t i = 0; i < n && i < CLUSTER_NODES_MAX; i++) {
        const struct clock_heard *of = find(c, nodes[i]);
        if (of && mono_ms - of->heard_ms <= CLOCKS_FRESH_MS) {
            leasts[fresh] = of->least_ms;
            mosts[fresh++] = of->most_ms;
        }
    }
    if (fresh <= n / 2)
        return c->is_agreed;
    qsort(leasts, fresh, sizeof *leasts, greatest_first);
    qsort(mosts, fresh, sizeof *mosts, greatest_first);
    /* A majority has reached `least`, and a majority has not passed `most`. */
    msec_t least = leasts[n / 2], most = mosts[fresh - 1 - n / 2];
    if (!c->is_agreed && most > int64_add_saturating(least, CLOCKS_SPREAD_MS))
        return false;
    if (!c->is_agreed || c->ahead_ms < least)
        c->ahead_ms = least;
    else if (c->ahead_ms > most)
        c->ahead_ms = most;
    c->is_agreed = true;
    return true;
}
