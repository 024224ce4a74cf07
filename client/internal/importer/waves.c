#include <importer/waves.h>

#include <base/hash.h>
#include <base/order.h>
#include <importer/window.h>
#include <proto/request.h>

#include <assert.h>
#include <stdlib.h>

enum { KEYS_MAX = EVENT_IDENTITIES_MAX + 1 };

bool waves_open(struct waves *w)
{
    *w = (struct waves){.marks = calloc(WAVES_IDENTITIES, sizeof *w->marks),
                        .namespaces = calloc(WAVES_IDENTITIES, sizeof *w->namespaces)};
    TAILQ_INIT(&w->waiting);
    TAILQ_INIT(&w->due);
    return w->marks && w->namespaces;
}

void waves_close(struct waves *w)
{
    groups_close(&w->groups);
    free(w->marks);
    free(w->namespaces);
    *w = (struct waves){0};
}

/* --- shapes --- */

static uint16_t bit_of(struct waves *w, const char *ns)
{
    const uint64_t name = hash64(bytes_of_str(ns));
    size_t i = 0;
    while (i < w->n_names && i + 1 < WAVES_NAMESPACES && w->names[i] != name)
        i++;
    if (i == w->n_names)
        w->names[w->n_names++] = name;
    return (uint16_t)(1U << i);
}

void waves_know_schema(struct waves *w, const struct schema *schema)
{
    const uint16_t shared = 1U << (WAVES_NAMESPACES - 1);
    w->single = 0;
    for (size_t i = 0; i < schema->n_namespaces; i++) {
        if (schema->namespaces[i].limit == 1)
            w->single |= bit_of(w, schema->namespaces[i].name) & (uint16_t)~shared;
    }
}

/* A One-ID counts as a namespace without a name. */
static uint16_t read_namespaces(struct waves *w, const struct oneid_event *e)
{
    uint16_t all = e->one_id ? bit_of(w, "") : 0;
    for (size_t i = 0; i < e->n_ids; i++) {
        if (e->ids[i].ns && e->ids[i].value.len > 0)
            all |= bit_of(w, e->ids[i].ns);
    }
    return all;
}

/* The greatest mark of the groups that may be the same person as one with these namespaces. */
static uint64_t mark_of_others(const struct waves *w, uint16_t namespaces, bool is_spend)
{
    uint64_t mark = w->shapeless_mark;
    for (const struct waves_shape *s = w->shapes; s < w->shapes + w->n_shapes; s++) {
        const uint16_t both = s->namespaces & namespaces;
        if (both != s->namespaces && both != namespaces)
            mark = max_u64(mark, s->mark);
        else if (is_spend && !(both & w->single))
            mark = max_u64(mark, s->plain_mark);
    }
    return mark;
}

static void mark_shape(struct waves *w, uint16_t namespaces, uint64_t mark)
{
    size_t i = 0;
    while (i < w->n_shapes && w->shapes[i].namespaces != namespaces)
        i++;
    if (i == w->n_shapes && i < WAVES_SHAPES)
        w->shapes[w->n_shapes++].namespaces = namespaces;
    uint64_t *greatest = i < WAVES_SHAPES ? &w->shapes[i].mark : &w->shapeless_mark;
    *greatest = max_u64(*greatest, mark);
    if (i < WAVES_SHAPES && mark % 2 == 0)
        w->shapes[i].plain_mark = max_u64(w->shapes[i].plain_mark, mark);
}

/* --- groups --- */

static size_t read_keys(const struct oneid_event *e, uint64_t keys[KEYS_MAX])
{
    size_t n = 0;
    if (e->one_id)
        keys[n++] = hash_u64(e->one_id);
    for (size_t i = 0; i < e->n_ids && n < KEYS_MAX; i++) {
        keys[n] = window_key_of(&e->ids[i]);
        n += keys[n] != 0;
    }
    return n;
}

/* The old marks may stay, because none is above the least one. */
static uint64_t *forget(struct waves *w)
{
    memset(w->namespaces, 0, w->groups.n_identities * sizeof *w->namespaces);
    groups_close(&w->groups);
    w->least_mark = w->last_mark;
    return &w->least_mark;
}

/* Joins the groups of the keys, and gives their mark. `namespaces` has the row's, and gets the
 * group's. Without memory, all rows are one group. */
static uint64_t *join(struct waves *w, const uint64_t *keys, size_t n, bool has_marks,
                      uint16_t *namespaces)
{
    uint32_t identity;
    if (w->groups.n_identities + n > WAVES_IDENTITIES)
        (void)forget(w);
    uint64_t mark = w->least_mark;
    for (size_t i = 0; has_marks && i < n; i++) {
        if (!groups_add(&w->groups, &keys[i], 1, 0, &identity))
            return forget(w);
        const uint32_t root = groups_root(&w->groups, identity);
        mark = max_u64(mark, w->marks[root]);
        *namespaces |= w->namespaces[root];
    }
    if (!groups_add(&w->groups, keys, n, 0, &identity))
        return forget(w);
    const uint32_t root = groups_root(&w->groups, identity);
    *namespaces = w->namespaces[root] |= *namespaces;
    if (has_marks)
        w->marks[root] = mark;
    return &w->marks[root];
}

/* --- rows --- */

/* The first wave in which a row that is no spend may follow the mark. */
static uint64_t wave_after(uint64_t mark)
{
    return (mark + 1) / 2;
}

/* It takes back points that an earlier spend may need. */
static bool is_refund(const struct oneid_event *e)
{
    return oneid_find_value(e->fields, e->n_fields, "refund") ||
           oneid_find_value(e->fields, e->n_fields, "exchange") ||
           oneid_find_value(e->fields, e->n_fields, "void");
}

/* A rare buyer does not push a frequent one out of the table. */
static bool ends_run(struct waves *w, const struct oneid_event *e)
{
    const uint64_t key = e->name && e->n_ids > 0 ? window_key_of(e->ids) : 0;
    struct waves_buyer *b = &w->buyers[key % WAVES_BUYERS];
    if (key == 0)
        return false;
    if (b->n == 0)
        b->key = (uint32_t)(key >> 32);
    b->n = b->key == key >> 32 ? b->n + 1 : b->n - 1;
    if (b->n < WAVES_RUN)
        return false;
    b->n = 0;
    return true;
}

/* The first wave that the row may have. */
static uint64_t place(struct waves *w, const struct oneid_event *e)
{
    const bool is_spend = window_is_spend(e) || ends_run(w, e);
    const bool has_marks = is_spend || wave_after(w->last_mark) > w->oldest;
    uint64_t keys[KEYS_MAX];
    const size_t n = has_marks || e->n_ids > 1 ? read_keys(e, keys) : 0;
    uint16_t namespaces = n > 0 ? read_namespaces(w, e) : 0;
    uint64_t *mark = n > 0 ? join(w, keys, n, has_marks, &namespaces) : NULL;
    if (!mark || !has_marks)
        return w->oldest;
    if (is_spend || is_refund(e))
        *mark = max_u64(*mark, mark_of_others(w, namespaces, is_spend));
    uint64_t wave = max_u64(wave_after(*mark), w->oldest);
    if (is_spend && w->n_flying[0] > 0)
        wave = max_u64(*mark / 2, w->oldest + (w->n_flying[1] > 0)) + 1;
    *mark = 2 * wave + is_spend;
    w->last_mark = max_u64(w->last_mark, *mark);
    mark_shape(w, namespaces, *mark);
    return wave;
}

/* While rows wait, those that pass them join the next wave, so that the oldest one ends. */
bool waves_enter(struct waves *w, struct waves_row *row, const struct oneid_event *e, void *owner)
{
    *row = (struct waves_row){.wave = place(w, e), .owner = owner};
    if (row->wave > w->oldest) {
        assert(w->n_flying[0] > 0);
        TAILQ_INSERT_TAIL(&w->waiting, row, link);
        return false;
    }
    row->wave += !TAILQ_EMPTY(&w->waiting);
    w->n_flying[row->wave - w->oldest]++;
    if (TAILQ_EMPTY(&w->due))
        return true;
    TAILQ_INSERT_TAIL(&w->due, row, link);
    return false;
}

static void end_wave(struct waves *w)
{
    w->oldest++;
    w->n_flying[0] = w->n_flying[1];
    w->n_flying[1] = 0;
    for (struct waves_row *row = TAILQ_FIRST(&w->waiting), *next; row; row = next) {
        next = TAILQ_NEXT(row, link);
        if (row->wave > w->oldest)
            continue;
        TAILQ_REMOVE(&w->waiting, row, link);
        TAILQ_INSERT_TAIL(&w->due, row, link);
        w->n_flying[0]++;
    }
}

void waves_leave(struct waves *w, const struct waves_row *row)
{
    assert(row->wave - w->oldest < 2 && w->n_flying[row->wave - w->oldest] > 0);
    w->n_flying[row->wave - w->oldest]--;
    while (w->n_flying[0] == 0 && (w->n_flying[1] > 0 || wave_after(w->last_mark) > w->oldest))
        end_wave(w);
}

void *waves_take(struct waves *w)
{
    struct waves_row *row = TAILQ_FIRST(&w->due);
    if (!row)
        return NULL;
    TAILQ_REMOVE(&w->due, row, link);
    return row->owner;
}
