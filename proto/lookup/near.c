/* Places are points on a sphere of radius 1. The straight line between two of them grows with their
 * distance on the surface, and neither poles nor the date line are special. */
#include "version.h"

#include <base/alloc.h>
#include <lookup/near.h>

#include <math.h>
#include <stdlib.h>
#include <string.h>

enum { LEAF_POINTS = 8 };
static const double EARTH_METRES = 6371008.8, MILLIONTH_DEGREE = 0.017453292519943295e-6;
static const double MARGIN = 2 / 6371008.8;

struct point {
    double at[3];
    struct near_spot spot;
};

struct box {
    double lo[3], hi[3];
};

/* Node 1 has all points. The nodes 2i and 2i + 1 have the two halves of those of node i. */
struct near_tree {
    struct bytes name;
    size_t n;
    struct point *points;
    struct box *boxes; /* by node */
};

struct near_trees {
    atomic_size_t references;
    _Atomic(struct near_tree *) kept[NEAR_TREES_MAX];
};

/* --- the trees of a table --- */

struct near_trees *near_trees_new(void)
{
    struct near_trees *all = zalloc_or_abort(sizeof *all);
    atomic_init(&all->references, 1);
    return all;
}

void near_trees_retain(struct near_trees *all)
{
    atomic_fetch_add_explicit(&all->references, 1, memory_order_relaxed);
}

void near_trees_release(struct near_trees *all)
{
    if (!all || atomic_fetch_sub_explicit(&all->references, 1, memory_order_acq_rel) > 1)
        return;
    for (size_t i = 0; i < NEAR_TREES_MAX; i++)
        free(atomic_load(&all->kept[i]));
    free(all);
}

const struct near_tree *near_tree_find(const struct lookup_table *t, struct bytes name)
{
    for (size_t i = 0; t && i < NEAR_TREES_MAX; i++) {
        const struct near_tree *tree = atomic_load(&t->trees->kept[i]);
        if (!tree || bytes_equal(tree->name, name))
            return tree;
    }
    return NULL;
}

/* --- making one --- */

static struct point point_of(struct near_spot spot)
{
    const double lat = spot.lat * MILLIONTH_DEGREE, lon = spot.lon * MILLIONTH_DEGREE;
    return (struct point){{cos(lat) * cos(lon), cos(lat) * sin(lon), sin(lat)}, spot};
}

static int compare_axis(const void *a, const void *b, int axis)
{
    const double x = ((const struct point *)a)->at[axis], y = ((const struct point *)b)->at[axis];
    return (x > y) - (x < y);
}

static int by_x(const void *a, const void *b)
{
    return compare_axis(a, b, 0);
}

static int by_y(const void *a, const void *b)
{
    return compare_axis(a, b, 1);
}

static int by_z(const void *a, const void *b)
{
    return compare_axis(a, b, 2);
}

static void split(struct box *boxes, size_t node, struct point *points, size_t n, int sorted_by)
{
    struct box *b = &boxes[node];
    int widest = 0;
    for (int axis = 0; axis < 3; axis++) {
        b->lo[axis] = 2;
        b->hi[axis] = -2;
        for (size_t i = 0; i < n; i++) {
            const double at = points[i].at[axis];
            b->lo[axis] = at < b->lo[axis] ? at : b->lo[axis];
            b->hi[axis] = at > b->hi[axis] ? at : b->hi[axis];
        }
        if (b->hi[axis] - b->lo[axis] > b->hi[widest] - b->lo[widest])
            widest = axis;
    }
    if (n <= LEAF_POINTS)
        return;
    if (widest != sorted_by)
        qsort(points, n, sizeof *points, widest == 0 ? by_x : widest == 1 ? by_y : by_z);
    split(boxes, 2 * node, points, n / 2, widest);
    split(boxes, 2 * node + 1, points + n / 2, n - n / 2, widest);
}

static size_t count_boxes(size_t n)
{
    return n <= LEAF_POINTS ? 2 : 2 * count_boxes(n - n / 2);
}

static size_t size_of(struct bytes name, size_t n)
{
    return sizeof(struct near_tree) + n * sizeof(struct point) +
           count_boxes(n) * sizeof(struct box) + name.len;
}

/* `memory` has size_of() bytes, or is NULL. */
static struct near_tree *build(void *memory, struct bytes name, const struct near_spot *spots,
                               size_t n)
{
    struct near_tree *tree = memory;
    if (!tree)
        return NULL;
    tree->n = n;
    tree->points = (struct point *)(tree + 1);
    tree->boxes = (struct box *)(tree->points + n);
    tree->name = bytes_of(memcpy(tree->boxes + count_boxes(n), name.data, name.len), name.len);
    for (size_t i = 0; i < n; i++)
        tree->points[i] = point_of(spots[i]);
    split(tree->boxes, 1, tree->points, n, -1);
    return tree;
}

const struct near_tree *near_tree_make(const struct lookup_table *t, struct bytes name,
                                       const struct near_spot *spots, size_t n, bool is_query,
                                       struct arena *arena)
{
    const size_t most = is_query ? NEAR_TREES_OF_QUERIES : NEAR_TREES_MAX;
    if (t && !atomic_load(&t->trees->kept[most - 1])) {
        struct near_tree *tree = build(malloc(size_of(name, n)), name, spots, n), *other = NULL;
        for (size_t i = 0; tree && i < most && !other; i++) {
            if (atomic_compare_exchange_strong(&t->trees->kept[i], &other, tree))
                return tree;
            if (!bytes_equal(other->name, name)) /* else another thread was faster */
                other = NULL;
        }
        free(tree);
        if (other)
            return other;
    }
    return build(arena_alloc(arena, size_of(name, n)), name, spots, n);
}

/* --- searching --- */

/* All lengths are squares of straight lines. */
struct search {
    const struct near_tree *tree;
    struct point from;
    double bound;        /* farther points do not matter */
    double best, second; /* of the two closest points so far */
    const struct near_spot *closest;
    void (*visit)(void *ctx, const struct near_spot *spot); /* then the bound is fixed */
    void *ctx;
};

static double widened(double square, double by)
{
    const double length = sqrt(square) + by;
    return length > 0 ? length * length : 0;
}

static double to_point(const struct point *a, const struct point *b)
{
    const double x = a->at[0] - b->at[0], y = a->at[1] - b->at[1], z = a->at[2] - b->at[2];
    return x * x + y * y + z * z;
}

static double to_box(const struct point *p, const struct box *b)
{
    double square = 0;
    for (int axis = 0; axis < 3; axis++) {
        const double above = p->at[axis] > b->lo[axis] ? p->at[axis] : b->lo[axis];
        const double gap = p->at[axis] - (above < b->hi[axis] ? above : b->hi[axis]);
        square += gap * gap;
    }
    return square;
}

static void search_leaf(struct search *s, const struct point *points, size_t n)
{
    const double before = s->best;
    for (size_t i = 0; i < n; i++) {
        const double square = to_point(&s->from, &points[i]);
        if (square > s->bound)
            continue;
        if (s->visit) {
            s->visit(s->ctx, &points[i].spot);
        } else if (square < s->best) {
            s->second = s->best;
            s->best = square;
            s->closest = &points[i].spot;
        } else if (square < s->second) {
            s->second = square;
        }
    }
    if (s->best < before)
        s->bound = widened(s->best, MARGIN);
}

static void search(struct search *s, size_t node, const struct point *points, size_t n)
{
    if (n <= LEAF_POINTS) {
        search_leaf(s, points, n);
        return;
    }
    const struct box *halves = &s->tree->boxes[2 * node];
    const double squares[] = {to_box(&s->from, halves), to_box(&s->from, halves + 1)};
    size_t half = squares[1] < squares[0];
    for (int i = 0; i < 2 && squares[half] <= s->bound; i++, half ^= 1)
        search(s, 2 * node + half, points + half * (n / 2), half ? n - n / 2 : n / 2);
}

struct near_match near_closest(const struct near_tree *tree, struct near_spot place, int64_t reach)
{
    const double line = reach ? 2 * sin(fmin((double)reach / (2 * EARTH_METRES), asin(1))) : 3;
    struct search s = {.tree = tree,
                       .from = point_of(place),
                       .bound = widened(line * line, MARGIN),
                       .best = INFINITY,
                       .second = INFINITY};
    search(&s, 1, tree->points, tree->n);
    return (struct near_match){s.closest,
                               s.second <= s.bound || s.best >= widened(line * line, -MARGIN)};
}

void near_rivals(const struct near_tree *tree, struct near_spot place,
                 const struct near_spot *closest,
                 void (*visit)(void *ctx, const struct near_spot *spot), void *ctx)
{
    const struct point from = point_of(place), to = point_of(*closest);
    struct search s = {.tree = tree,
                       .from = from,
                       .bound = widened(to_point(&from, &to), MARGIN),
                       .visit = visit,
                       .ctx = ctx};
    search(&s, 1, tree->points, tree->n);
}
