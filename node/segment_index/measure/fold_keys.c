#include "fold_keys.h"

#include "fold_top.h"
#include "kernels.h"

#include <assert.h>
#include <stdlib.h>

/* Rows are gathered by groups of neighbouring members, so that a group is sorted within the cache.
 */
enum {
    GROUP_SIZE = 256,
    GROUPS = CHUNK_SIZE / GROUP_SIZE,
    PAGE_ROWS = 64,
    SLICE_ROWS = 1 << 20, /* about so many rows are gathered at once */
    MEMBER_SLOTS = 64,    /* at least, in the table of one member and of many */
    CHUNK_SLOTS = 1024,
};

/* In a ranked fold, `number` is the field, and `key` the time: the least is the wanted end. */
struct entry {
    int64_t number; /* the key of MIN and MAX; else the weight */
    uint32_t key;   /* a day, or a value as in a tuple */
    int32_t count;
};

struct page {
    uint8_t members[PAGE_ROWS]; /* within the group */
    struct entry entries[PAGE_ROWS];
};

struct group {
    uint32_t n, last_page;
};

struct slot {
    int64_t key, count;
    wide_t weight;
    int64_t used; /* all ones, or 0: a mask keeps the search free of a second branch */
};

struct array {
    void *at;
    size_t bytes;
};

struct ledger {
    struct fold *fold;
    struct mem mem;
    struct array pages;
    struct array befores; /* of each page: its group's page before it */
    uint32_t n_pages;
    struct array entries; /* of one group or member */
    struct array slots;   /* a hash table; zeroed between members */
    struct array places;  /* the slot of each of a member's entries */
    size_t least_slots;
};

/* The content stays. */
static void *fit(struct ledger *l, struct array *a, size_t bytes)
{
    if (bytes > a->bytes) {
        bytes = bytes > a->bytes * 3 / 2 ? bytes : a->bytes * 3 / 2;
        a->at = mem_resize(&l->mem, a->at, a->bytes, bytes);
        a->bytes = bytes;
    }
    return a->at;
}

static void ledger_close(struct ledger *l)
{
    const struct array all[] = {l->pages, l->befores, l->entries, l->slots, l->places};
    for (size_t i = 0; i < sizeof all / sizeof *all; i++)
        (void)mem_resize(&l->mem, all[i].at, all[i].bytes, 0);
}

static bool is_by_number(const struct fold *f)
{
    return f->kind == FOLD_MIN || f->kind == FOLD_MAX || f->gives_instant;
}

/* A key has room for 16,384 days, and no event is kept for more than 14,640. */
static void decode_ranked(const struct fold *f, struct scan *s)
{
    const uint32_t day = (uint32_t)(s->day - f->rows.span.day_from) << METRIC_SECOND_BITS;
    const uint32_t flip = f->kind == FOLD_LAST_VALUE ? UINT32_MAX : 0;
    const uint32_t timed = s->day >= f->rows.timed_from ? UINT32_MAX : 0;
    if (fold_gives_text(f)) {
        const uint32_t *values = scan_values(s, f->place);
        for (size_t i = 0, n = s->n; i < n; i++)
            s->numbers[i] = (int64_t)values[i] - 1;
    } else {
        (void)fold_scan_numbers(f, s);
    }
    (void)scan_counts(s);
    const uint32_t *times = scan_times(s);
    for (size_t i = 0, n = s->n; i < n; i++)
        s->values[i] = f->kind == FOLD_MEDIAN ? 0 : (day | (times[i] & timed)) ^ flip;
}

/* Fills the scan's numbers, values and counts with the parts of the piece's entries. */
static void decode(const struct fold *f, struct scan *s)
{
    if (fold_is_ranked(f->kind)) {
        decode_ranked(f, s);
        return;
    }
    (void)(is_by_number(f) ? fold_scan_numbers(f, s) : scan_sums(s, f->sum));
    (void)scan_counts(s);
    if (fold_is_by_value(f->kind))
        (void)fold_scan_values(f, s);
    for (size_t i = 0, n = fold_is_by_value(f->kind) ? 0 : s->n; i < n; i++)
        s->values[i] = (uint32_t)s->day;
}

static struct entry entry_at(const struct scan *s, size_t i)
{
    return (struct entry){s->numbers[i], s->values[i], s->counts[i]};
}

/* --- one member's entries --- */

/* Returns the slot of each entry. A row without a value counts for nothing. */
static const uint32_t *add_up(struct ledger *l, const struct entry *entries, size_t n)
{
    const bool by_number = is_by_number(l->fold), by_value = fold_is_by_value(l->fold->kind);
    size_t size = l->least_slots;
    while (size < 2 * n)
        size *= 2;
    if (size * sizeof(struct slot) > l->slots.bytes) {
        (void)fit(l, &l->slots, size * sizeof(struct slot));
        memset(l->slots.at, 0, l->slots.bytes);
    }
    const int shift = 64 - __builtin_ctzll(size);
    struct slot *slots = l->slots.at;
    uint32_t *places = fit(l, &l->places, size * sizeof *places);
    for (size_t i = 0; i < n; i++) {
        const struct entry e = entries[i];
        const int64_t key = by_number ? e.number : by_value ? (int64_t)e.key - 1 : (int32_t)e.key;
        size_t at = (uint64_t)key * UINT64_C(0x9E3779B97F4A7C15) >> shift;
        while (slots[at].used & (slots[at].key ^ key))
            at = (at + 1) & (size - 1);
        slots[at].used = -1;
        slots[at].key = key;
        slots[at].count += by_value && key < 0 ? 0 : e.count;
        slots[at].weight += e.number;
        places[i] = (uint32_t)at;
    }
    return places;
}

static bool is_lesser_text(const struct fold *f, int64_t a, int64_t b)
{
    const struct joined *j = &f->values;
    return bytes_compare(joined_text(j, (uint32_t)a), joined_text(j, (uint32_t)b)) < 0;
}

static bool is_better(const struct fold *f, const struct slot *a, const struct slot *b)
{
    if (f->kind != FOLD_TOP)
        return (a->key < b->key) == fold_seeks_least(f->kind);
    if (a->weight != b->weight)
        return a->weight > b->weight;
    return is_lesser_text(f, a->key, b->key);
}

static int64_t total_of(const struct entry *entries, size_t n)
{
    wide_t total = 0;
    for (size_t i = 0; i < n; i++)
        total += entries[i].number;
    return wide_bounded(total);
}

/* A value without events must have no debt and no weight, or its next event would not begin at 0.
 */
static void list_leader(const struct fold *f, const struct slot *s, struct leaders *out)
{
    if (s->count > 0)
        leaders_list(out, (uint32_t)s->key, s->weight, fold_weight_unit(f));
    else if (s->key >= 0 && (s->count < 0 || s->weight != 0))
        out->is_unfit = true;
}

static int by_rank(const void *a, const void *b)
{
    const struct entry *x = a, *y = b;
    if (x->key != y->key)
        return x->key < y->key ? -1 : 1;
    return (x->number > y->number) - (x->number < y->number);
}

/* Sorts the entries, and takes each correction from its equals. No count is negative then. */
static void cancel_corrected(struct entry *entries, size_t n)
{
    qsort(entries, n, sizeof *entries, by_rank);
    for (size_t from = 0, to = 0; from < n;) {
        int64_t left = 0;
        for (; to < n && by_rank(&entries[from], &entries[to]) == 0; to++)
            left += entries[to].count;
        for (; from < to; from++) {
            entries[from].count = left < 0 ? 0 : left < INT32_MAX ? (int32_t)left : INT32_MAX;
            left -= entries[from].count;
        }
    }
}

static bool find_median(struct entry *entries, size_t n, int64_t *out)
{
    int64_t events = 0;
    cancel_corrected(entries, n);
    for (size_t i = 0; i < n; i++)
        events += entries[i].count;
    for (int64_t rank = (events + 1) / 2; rank > entries->count; entries++)
        rank -= entries->count;
    *out = entries->number;
    return events > 0;
}

static bool find_end_value(const struct fold *f, struct entry *entries, size_t n, int64_t *out)
{
    const bool is_text = fold_gives_text(f);
    const struct entry *best = NULL;
    bool is_corrected = false;
    for (size_t i = 0; i < n; i++)
        is_corrected |= entries[i].count < 0;
    if (is_corrected)
        cancel_corrected(entries, n);
    for (const struct entry *e = entries; e < entries + n; e++) {
        if (e->count == 0 || (is_text && e->number < 0) || (best && e->key > best->key))
            continue;
        if (!best || e->key < best->key ||
            (is_text ? is_lesser_text(f, e->number, best->number) : e->number < best->number))
            best = e;
    }
    *out = best ? best->number : 0;
    return best != NULL;
}

/* False: no value. It may change the entries. */
static bool judge(struct ledger *l, uint32_t low, struct entry *entries, size_t n, int64_t *out)
{
    struct fold *f = l->fold;
    const bool is_total = fold_is_total(f->kind);
    struct leaders *leaders = f->leaders ? &f->leaders[low] : NULL;
    if (leaders)
        *leaders = (struct leaders){0};
    if (n == 0 || fold_is_additive(f->kind)) {
        *out = total_of(entries, n);
        return is_total;
    }
    if (fold_is_ranked(f->kind))
        return f->kind == FOLD_MEDIAN ? find_median(entries, n, out)
                                      : find_end_value(f, entries, n, out);
    const uint32_t *places = add_up(l, entries, n);
    struct slot *slots = l->slots.at, best = {0};
    int64_t keys = 0, debts = 0;
    for (size_t i = 0; i < n; i++) {
        struct slot *s = &slots[places[i]];
        keys += s->count > 0;
        debts |= s->count;
        if (!is_total && s->count > 0 && (keys == 1 || is_better(f, s, &best)))
            best = *s;
        if (leaders)
            list_leader(f, s, leaders);
        *s = (struct slot){0};
    }
    if (leaders && keys > 0)
        leaders_name_favourite(leaders, (uint32_t)best.key);
    assert(is_total || keys == 0 || best.count > 0);
    f->has_debts |= debts < 0;
    *out = is_total ? keys : best.key;
    return is_total || keys > 0;
}

bool fold_keys_member(struct fold *f, const struct scan_scope *scope, int64_t *out)
{
    struct ledger l = {.fold = f, .least_slots = MEMBER_SLOTS};
    struct scan s;
    size_t n = 0;
    for (scan_begin(&s, &f->rows, scope); scan_next(&s);) {
        struct entry *entries = fit(&l, &l.entries, (n + s.n + MEMBER_SLOTS) * sizeof *entries);
        decode(f, &s);
        for (size_t i = 0; i < s.n; i++)
            entries[n++] = entry_at(&s, i);
    }
    bool is_present = judge(&l, scope->low, l.entries.at, n, out);
    ledger_close(&l);
    return is_present;
}

/* --- many members --- */

static void prefetch_page(const struct ledger *l, uint32_t number)
{
    const uint8_t *page = (const void *)((const struct page *)l->pages.at + number);
    for (size_t at = 0; at < sizeof(struct page); at += 64)
        __builtin_prefetch(page + at);
}

static void add_page(struct ledger *l, struct group *g)
{
    uint32_t *befores = fit(l, &l->befores, ((size_t)l->n_pages + 1) * sizeof *befores);
    (void)fit(l, &l->pages, ((size_t)l->n_pages + 1) * sizeof(struct page));
    befores[l->n_pages] = g->last_page;
    g->last_page = l->n_pages++;
}

static void gather(struct ledger *l, const struct scan_scope *scope, struct group *groups)
{
    struct scan s;
    l->n_pages = 0;
    memset(groups, 0, GROUPS * sizeof *groups);
    for (scan_begin(&s, &l->fold->rows, scope); scan_next(&s);) {
        decode(l->fold, &s);
        for (size_t i = 0, n = s.n; i < n; i++) {
            struct group *g = &groups[s.lows[i] / GROUP_SIZE];
            const uint32_t place = g->n++ % PAGE_ROWS;
            if (place == 0)
                add_page(l, g);
            struct page *page = (struct page *)l->pages.at + g->last_page;
            __builtin_prefetch(&page->entries[(place + 4) % PAGE_ROWS], 1);
            page->entries[place] = entry_at(&s, i);
            page->members[place] = (uint8_t)(s.lows[i] % GROUP_SIZE);
        }
    }
}

/* Takes the last page off a group, and sets `*n` to its number of entries. */
static const struct page *pop_page(const struct ledger *l, struct group *g, uint32_t *n)
{
    assert(g->n > 0 && g->last_page < l->n_pages);
    const struct page *page = (const struct page *)l->pages.at + g->last_page;
    *n = (g->n - 1) % PAGE_ROWS + 1;
    g->n -= *n;
    g->last_page = ((const uint32_t *)l->befores.at)[g->last_page];
    return page;
}

/* The entries of member `i` are then those from starts[i] to starts[i + 1]. */
static struct entry *sort_group(struct ledger *l, struct group group, uint32_t *starts)
{
    struct entry *sorted = fit(l, &l->entries, ((size_t)group.n + 1) * sizeof *sorted);
    uint32_t n;
    memset(starts, 0, (GROUP_SIZE + 1) * sizeof *starts);
    for (struct group g = group; g.n > 0;) {
        const struct page *page = pop_page(l, &g, &n);
        prefetch_page(l, g.last_page);
        for (size_t i = 0; i < n; i++)
            starts[page->members[i]]++;
    }
    for (size_t i = 1; i <= GROUP_SIZE; i++)
        starts[i] += starts[i - 1];
    for (struct group g = group; g.n > 0;) {
        const struct page *page = pop_page(l, &g, &n);
        for (size_t i = 0; i < n; i++)
            sorted[--starts[page->members[i]]] = page->entries[i];
    }
    assert(starts[0] == 0 && starts[GROUP_SIZE] == group.n); /* each entry has one place */
    return sorted;
}

static void fold_slice(struct ledger *l, const struct scan_scope *scope, struct values *out)
{
    struct group groups[GROUPS];
    uint32_t starts[GROUP_SIZE + 1], group = GROUPS;
    struct entry *sorted = NULL;
    gather(l, scope, groups);
    for (struct positions p = positions_of(scope->among); positions_next(&p);) {
        if (!sorted || p.low / GROUP_SIZE != group) {
            group = p.low / GROUP_SIZE;
            sorted = sort_group(l, groups[group], starts);
        }
        const uint32_t *own = &starts[p.low % GROUP_SIZE];
        if (judge(l, p.low, sorted + own[0], own[1] - own[0], &out->at[p.low]))
            bit_set(out->present, p.low);
        else
            bit_clear(out->present, p.low);
    }
}

/* Takes the members in slices, which bounds the memory. */
void fold_keys_chunk(struct fold *f, const struct scan_scope *scope, const uint64_t *members,
                     struct values *out)
{
    const uint64_t n = kernels_get()->count(members);
    if (n == 0)
        return;
    const uint64_t rows = selection_rows(&f->rows, scope->chunk);
    const uint64_t most = (uint64_t)SLICE_ROWS * CHUNK_SIZE / (rows + 1) + 1;
    _Alignas(64) uint64_t slice[CHUNK_WORDS];
    struct scan_scope part = *scope;
    struct ledger l = {.fold = f, .least_slots = CHUNK_SLOTS};
    part.among = slice;
    part.is_exact = true;
    for (uint32_t w = 0; w < CHUNK_WORDS;) {
        uint64_t taken = 0;
        memset(slice, 0, sizeof slice);
        for (; w < CHUNK_WORDS && taken < most; w++) {
            slice[w] = members[w];
            taken += (uint64_t)__builtin_popcountll(slice[w]);
        }
        if (taken > 0 && fold_top_pays(f, taken)) {
            uint64_t doubtful[CHUNK_WORDS] = {0};
            fold_top(f, &part, rows * taken / CHUNK_SIZE, out, doubtful);
            taken = kernels_get()->count(memcpy(slice, doubtful, sizeof slice));
        }
        if (taken == 0)
            continue;
        (void)fit(&l, &l.pages,
                  (rows * taken / CHUNK_SIZE / PAGE_ROWS + GROUPS) * sizeof(struct page));
        fold_slice(&l, &part, out);
    }
    ledger_close(&l);
}
