/* One round of a report: a pass over the query's members, chunk by chunk. */
#include "formula.h"
#include "grouping.h"
#include "memberships.h"
#include "report_columns.h"
#include "report_folds.h"
#include "rowless.h"
#include "session.h"

#include <segment_index/report.h>

enum { MEASURES_MAX = 2 * REPORT_KEYS_MAX + REPORT_TOTALS_MAX };
/* The most combinations of arms for which bitmaps are faster, with counts alone and with values. */
enum { ARMS_COUNTED_MAX = 256, ARMS_FOLDED_MAX = 6 };
/* Fewer members of a chunk are faster as memberships than by slices, and than by columns. */
enum { LISTED_MAX = 4096, LISTED_FEW = 768 };

/* One total's part in the round. */
struct tracked {
    size_t measure;                     /* among the formulas, if it has one and is needed */
    size_t same;                        /* the first total that has the same cells */
    struct report_cell *cells;          /* by group; NULL: not wanted, or those of `same` */
    bool is_searched;                   /* in some group */
    const struct report_scale **scales; /* by group, if so */
    bool is_in_buckets;                 /* they have all its values, and give its cell */
};

struct pass {
    struct session s;
    const struct report *report;
    const struct report_round *round;
    struct arena *arena;
    struct error *err;
    struct formulas *formulas; /* those of keys come first; NULL: there are none */
    const struct measure *measures[MEASURES_MAX]; /* of the formulas */
    struct values *values[MEASURES_MAX];
    size_t n_values;
    size_t key_measures[REPORT_KEYS_MAX]; /* among the formulas, if the key has one */
    struct memberships *memberships;
    struct gathered *gathered; /* by formula */
    uint64_t n_members;        /* of the query, so far */
    bool is_by_arms;           /* the keys are read as bitmaps, and have no values */
    struct grouping grouping;
    struct tracked totals[REPORT_TOTALS_MAX];
    uint32_t n_groups, room;
    struct report_searches searches;
    struct rowless rowless;
    /* Of the keys that are a table's columns. Their operands are the formulas from `n_values` on.
     */
    struct join_reader joins[REPORT_KEYS_MAX];
    size_t n_joins;
};

static enum error_code no_room(struct pass *p)
{
    return report_refuse_memory(p->err);
}

/* --- preparing --- */

static bool has_same_cells(enum report_fold a, enum report_fold b)
{
    return a == b || (report_has_range(a) && report_has_range(b));
}

/* Lists each needed measure once, and returns their number. */
static size_t list_measures(struct pass *p, const struct measure **out)
{
    const struct report *r = p->report;
    uint8_t alike[REPORT_TOTALS_MAX];
    size_t n = 0, place[REPORT_TOTALS_MAX] = {0}; /* 1 + that in `out` */
    report_find_alike(r, alike);
    for (size_t k = 0; k < r->n_keys; k++) {
        p->key_measures[k] = n;
        if (r->keys[k].measure)
            out[n++] = r->keys[k].measure;
    }
    for (size_t t = 0; t < r->n_totals; t++) {
        struct tracked *total = &p->totals[t];
        while (alike[total->same] != alike[t] ||
               !has_same_cells(r->totals[total->same].fold, r->totals[t].fold))
            total->same++;
        if (!r->totals[t].measure || !(p->round->wants_totals || total->is_searched))
            continue;
        if (!place[alike[t]]) {
            out[n] = r->totals[t].measure;
            place[alike[t]] = ++n;
        }
        total->measure = place[alike[t]] - 1;
    }
    return n;
}

static bool prepare_searches(struct pass *p)
{
    const struct report_round *round = p->round;
    if (!report_searches_init(&p->searches, round, p->arena))
        return false;
    for (size_t i = 0; i < round->n_searches; i++) {
        const struct report_search *s = &round->searches[i];
        p->totals[s->total].is_searched = true;
        p->totals[s->total].is_in_buckets = p->report->n_keys == 0 && round->wants_totals &&
                                            p->searches.scales[i].span == UINT64_MAX;
    }
    return true;
}

static bool has_few_arms(const struct pass *p)
{
    const size_t n_keys = p->report->n_keys;
    size_t combinations = n_keys > 0;
    for (size_t k = 0; k < n_keys && combinations <= ARMS_COUNTED_MAX; k++)
        combinations *= formulas_n_arms(p->formulas, k);
    return combinations > 0 &&
           combinations <= (p->n_values > n_keys ? ARMS_FOLDED_MAX : ARMS_COUNTED_MAX);
}

/* A breakdown has no columns, and its answer has no place for the keys without a row. */
static bool wants_rowless(const struct pass *p)
{
    return p->round->wants_totals && p->report->n_columns > 0;
}

static void list_joins(struct pass *p, const struct index_query *q)
{
    const struct report *r = p->report;
    for (const struct report_key *key = r->keys; key < r->keys + r->n_keys; key++) {
        const struct measure *m = wants_rowless(p) ? rowless_join(key) : NULL;
        if (!m)
            continue;
        p->measures[p->n_values + p->n_joins] = m->operands[0];
        p->joins[p->n_joins++] = join_open(core_tables(&p->s.ix->core, q).read, m->join);
    }
}

static enum error_code prepare(struct pass *p, const struct index_query *q)
{
    if (!prepare_searches(p))
        return no_room(p);
    p->n_values = list_measures(p, p->measures);
    list_joins(p, q);
    const size_t n = p->n_values + p->n_joins;
    for (size_t i = 0; i < n; i++) {
        if (!(p->values[i] = values_in_arena(p->arena)))
            return no_room(p);
    }
    enum error_code code =
        n ? formulas_compile(&p->s.ix->core, q, p->measures, n, p->arena, &p->formulas, p->err)
          : ERR_OK;
    if (code != ERR_OK)
        return code;
    p->gathered = arena_alloc(p->arena, (n + 1) * sizeof *p->gathered);
    p->memberships = memberships_new(p->report, &p->s.run, n > 0, p->arena);
    if (!p->gathered || !p->memberships)
        return no_room(p);
    code = memberships_find_keys(p->memberships, q, wants_rowless(p) ? &p->rowless : NULL, p->err);
    p->is_by_arms = code == ERR_OK && !memberships_has_sets(p->memberships) && has_few_arms(p);
    return code;
}

/* --- new groups --- */

/* Texts borrow from the index. */
static void label_group(const struct pass *p, uint32_t group, struct report_label *out,
                        uint32_t numbers[REPORT_KEYS_MAX])
{
    const struct report *r = p->report;
    if (r->n_keys > 0)
        grouping_split(&p->grouping, group, numbers);
    for (size_t k = 0; k < r->n_keys; k++) {
        out[k] = (struct report_label){.is_absent = numbers[k] == 0};
        if (out[k].is_absent)
            continue;
        int64_t value = grouping_value(&p->grouping, k, numbers[k]);
        if (!r->keys[k].measure)
            out[k] = memberships_label(p->memberships, k, value);
        else if (r->keys[k].type == AS_TEXT)
            out[k].text = formulas_text(p->formulas, p->key_measures[k], value);
        else
            out[k].number = value;
    }
}

static void find_searches(struct pass *p, uint32_t group)
{
    struct report_label labels[REPORT_KEYS_MAX];
    uint32_t numbers[REPORT_KEYS_MAX];
    size_t end;
    label_group(p, group, labels, numbers);
    for (size_t from = report_searches_find(p->round, labels, p->report->n_keys, &end); from < end;
         from++)
        p->totals[p->round->searches[from].total].scales[group] = &p->searches.scales[from];
}

static void *moved(struct pass *p, const void *from, size_t size)
{
    void *to = arena_alloc(p->arena, p->room * size);
    if (to && from)
        memcpy(to, from, p->n_groups * size);
    return to;
}

static bool make_room(struct pass *p, uint32_t n_groups)
{
    p->room = 2 * n_groups;
    for (size_t t = 0; t < p->report->n_totals; t++) {
        struct tracked *total = &p->totals[t];
        if (p->round->wants_totals && total->same == t &&
            !(total->cells = moved(p, total->cells, sizeof *total->cells)))
            return false;
        if (total->is_searched && !(total->scales = moved(p, total->scales, sizeof(void *))))
            return false;
    }
    return true;
}

static bool add_groups(struct pass *p, uint32_t end)
{
    if (end > p->room && !make_room(p, end))
        return false;
    for (; p->n_groups < end; p->n_groups++) {
        for (size_t t = 0; t < p->report->n_totals; t++) {
            struct tracked *total = &p->totals[t];
            if (total->cells)
                total->cells[p->n_groups] = report_cell_empty(p->report->totals[t].fold);
            if (total->scales)
                total->scales[p->n_groups] = NULL;
        }
        bool is_unused = p->n_groups == 0 && p->report->n_keys > 1; /* pairs count from 1 */
        if (p->round->n_searches > 0 && !is_unused)
            find_searches(p, p->n_groups);
    }
    return true;
}

/* --- chunks --- */

/* Without `groups`, all members are in `group`. */
static void fold_total(struct pass *p, size_t t, const uint64_t *members, struct slice v,
                       const uint32_t *groups, uint32_t group)
{
    const struct report_total *spec = &p->report->totals[t];
    const struct tracked *total = &p->totals[t];
    if (total->scales)
        report_fold_buckets(v, groups, total->scales + group);
    if (!total->cells || total->is_in_buckets)
        return;
    if (spec->fold == TOTAL_MEMBERS)
        report_fold_members(spec->measure ? v.present : members, groups, total->cells + group);
    else if (spec->fold == TOTAL_SUM)
        report_fold_sums(v, groups, total->cells + group);
    else
        report_fold_ranges(v, groups, total->cells + group);
}

static enum error_code refuse_groups(struct pass *p)
{
    return p->grouping.has_too_many ? report_refuse_groups(p->report, p->err) : no_room(p);
}

static bool is_empty(const uint64_t *words)
{
    uint64_t any = 0;
    for (size_t w = 0; w < SLICE_WORDS; w++)
        any |= words[w];
    return any == 0;
}

static enum error_code find_groups(struct pass *p, const uint64_t *members,
                                   const struct slice *keys)
{
    bool has_keys = p->report->n_keys > 0;
    if (has_keys && !grouping_slice(&p->grouping, members, keys))
        return refuse_groups(p);
    return add_groups(p, has_keys ? p->grouping.end : 1) ? ERR_OK : no_room(p);
}

/* After find_groups. `slices` has the values of each formula. */
static void fold_totals(struct pass *p, const uint64_t *members, const struct slice *slices)
{
    for (size_t t = 0; t < p->report->n_totals; t++)
        fold_total(p, t, members, slices[p->totals[t].measure],
                   p->report->n_keys > 0 ? p->grouping.groups : NULL, 0);
}

static enum error_code take_slice(struct pass *p, size_t first_word)
{
    const uint64_t *members = p->s.run.result->words + first_word;
    struct slice slices[MEASURES_MAX];
    if (is_empty(members))
        return ERR_OK;
    slices[0] = (struct slice){0};
    for (size_t i = 0; i < p->n_values; i++)
        slices[i] = slice_of(p->values[i], first_word);
    enum error_code code = find_groups(p, members, slices);
    if (code == ERR_OK)
        fold_totals(p, members, slices);
    return code;
}

static enum error_code take_memberships(void *ctx, const struct membership_slice *s)
{
    struct pass *p = ctx;
    struct slice slices[MEASURES_MAX], keys[REPORT_KEYS_MAX];
    slices[0] = (struct slice){0};
    for (size_t i = 0; i < p->n_values; i++)
        slices[i] = memberships_gather(s, &p->gathered[i]);
    for (size_t k = 0; k < p->report->n_keys; k++)
        keys[k] = p->report->keys[k].measure ? slices[p->key_measures[k]]
                                             : (struct slice){s->taken, s->codes[k]};
    enum error_code code = find_groups(p, s->taken, keys);
    if (code != ERR_OK)
        return code;
    if (!s->is_counted)
        fold_totals(p, s->taken, slices);
    for (size_t i = 0; s->is_counted && p->totals[0].cells && i < s->n; i++)
        p->totals[0].cells[p->grouping.groups[i]].members += s->members[i];
    return run_check(&p->s.run, p->err);
}

static bool is_level(const struct pass *p, size_t formula)
{
    return p->measures[formula]->kind == MEASURE_LEVEL;
}

/* Says where the members' values of a formula are, and computes them if no column has them. */
static void find_source(struct pass *p, size_t i, uint32_t chunk, bool is_sparse)
{
    struct run *run = &p->s.run;
    struct gathered *g = &p->gathered[i];
    if (is_sparse && is_level(p, i)) {
        memberships_from_levels(g, run->core, chunk, p->formulas, i);
    } else if (formulas_chunk_column(run, p->formulas, i, chunk, &g->column) &&
               g->column.unit == 1) {
        g->from = GATHER_COLUMN;
    } else {
        reg_spread(run->result);
        formulas_chunk_of(run, p->formulas, i, chunk, run->result->words, p->values[i]);
        g->from = GATHER_VALUES;
        g->values = p->values[i];
    }
}

static enum error_code take_chunk_by_memberships(struct pass *p, uint32_t chunk, uint32_t n_members)
{
    struct run *run = &p->s.run;
    for (size_t i = 0; i < p->n_values; i++)
        find_source(p, i, chunk, n_members < LISTED_MAX);
    enum error_code code = run_check(run, p->err);
    return code == ERR_OK ? memberships_list(p->memberships, chunk, take_memberships, p, p->err)
                          : code;
}

/* Adds the members of one group to a total that has a measure. */
static void fold_group(struct pass *p, size_t t, const uint64_t *members, uint32_t group)
{
    const struct values *values = p->values[p->totals[t].measure];
    uint64_t present[SLICE_WORDS];
    for (size_t first = 0; first < CHUNK_WORDS; first += SLICE_WORDS) {
        for (size_t w = 0; w < SLICE_WORDS; w++)
            present[w] = members[first + w] & values->present[first + w];
        fold_total(p, t, NULL, (struct slice){present, values->at + 64 * first}, NULL, group);
    }
}

static enum error_code take_group(struct pass *p, const int64_t *const *keys,
                                  const uint64_t *members)
{
    uint32_t group;
    if (!grouping_one(&p->grouping, keys, &group))
        return refuse_groups(p);
    if (!add_groups(p, p->grouping.end))
        return no_room(p);
    for (size_t t = 0; t < p->report->n_totals; t++) {
        const struct tracked *total = &p->totals[t];
        if (p->report->totals[t].measure && (total->cells || total->scales))
            fold_group(p, t, members, group);
        else if (total->cells)
            total->cells[group].members += p->s.run.kernels->count(members);
    }
    return ERR_OK;
}

/* Splits the members by the arms of key `k`, and by those of all later keys. `keys` has the values
 * of the earlier ones. */
static enum error_code take_arms(struct pass *p, const uint64_t *const *arms, size_t k,
                                 const int64_t **keys, const uint64_t *members)
{
    const struct kernels *kernels = p->s.run.kernels;
    if (k == p->report->n_keys)
        return take_group(p, keys, members);
    _Alignas(64) uint64_t left[CHUNK_WORDS], taken[CHUNK_WORDS];
    memcpy(left, members, CHUNK_BYTES);
    for (size_t i = 0, n = formulas_n_arms(p->formulas, k); i < n; i++) {
        int64_t value;
        if (!kernels->and (memcpy(taken, left, CHUNK_BYTES), arms[k] + i * CHUNK_WORDS))
            continue;
        keys[k] = formulas_arm_value(p->formulas, k, i, &value) ? &value : NULL;
        enum error_code code = take_arms(p, arms, k + 1, keys, taken);
        keys[k] = NULL;
        if (code != ERR_OK || !kernels->and_not(left, taken))
            return code;
    }
    keys[k] = NULL;
    return take_arms(p, arms, k + 1, keys, left);
}

static enum error_code take_chunk_by_arms(struct pass *p, uint32_t chunk)
{
    struct run *run = &p->s.run;
    const uint64_t *members = run->result->words, *arms[REPORT_KEYS_MAX] = {0};
    const int64_t *keys[REPORT_KEYS_MAX] = {0};
    for (size_t i = 0; i < p->n_values; i++) {
        if (i < p->report->n_keys)
            arms[i] = formulas_chunk_arms(run, p->formulas, i, chunk, members);
        else
            formulas_chunk_of(run, p->formulas, i, chunk, members, p->values[i]);
    }
    enum error_code code = run_check(run, p->err);
    return code == ERR_OK ? take_arms(p, arms, 0, keys, members) : code;
}

/* Do columns have the only key, and all that is counted or added up? */
static bool find_columns(struct pass *p, uint32_t chunk, struct formula_column *out)
{
    const struct report *r = p->report;
    bool ok = r->n_keys == 1 && p->round->wants_totals && p->round->n_searches == 0;
    for (size_t t = 0; t < r->n_totals; t++)
        ok = ok && !report_has_range(r->totals[t].fold);
    for (size_t i = 0; ok && i < p->n_values; i++)
        ok = formulas_chunk_column(&p->s.run, p->formulas, i, chunk, &out[i]) &&
             (i == 0 ? report_column_is_key(&out[i]) : report_column_is_narrow(&out[i]));
    return ok;
}

static enum error_code take_chunk_by_columns(struct pass *p, const struct formula_column *columns)
{
    const uint64_t *members = p->s.run.result->words;
    struct report_places places;
    report_places_find(&columns[0], members, &places);
    enum error_code code = find_groups(p, places.taken, &(struct slice){places.present, places.at});
    if (code != ERR_OK)
        return code;
    for (size_t t = 0; t < p->report->n_totals; t++) {
        const struct report_total *spec = &p->report->totals[t];
        if (p->totals[t].cells)
            report_places_fold(&places, spec->fold,
                               spec->measure ? &columns[p->totals[t].measure] : NULL,
                               p->grouping.groups, p->totals[t].cells);
    }
    return run_check(&p->s.run, p->err);
}

/* The arms of other cases than the level may be remembered, and so cost little. */
static uint32_t listed_max(const struct pass *p, bool has_columns)
{
    if (p->report->n_keys == 0)
        return 0;
    if (p->is_by_arms)
        return p->report->n_keys == 1 && is_level(p, 0) ? LISTED_MAX / 2 : 0;
    return has_columns ? LISTED_FEW : LISTED_MAX;
}

/* Few keys have many members, so it remembers the last ones that it has looked up. */
static void note_rowless(struct pass *p, size_t join, uint32_t chunk)
{
    enum { SEEN = 4096 };
    struct run *run = &p->s.run;
    const size_t formula = p->n_values + join;
    struct values *keys = p->values[formula];
    int64_t seen[SEEN] = {0};
    reg_spread(run->result);
    formulas_chunk_of(run, p->formulas, formula, chunk, run->result->words, keys);
    for (uint32_t low = 0; low < CHUNK_SIZE; low++) {
        if (!bit_get(keys->present, low))
            continue;
        const int64_t code = keys->at[low];
        if (seen[code % SEEN] != code)
            rowless_note(&p->rowless, &p->joins[join], formulas_text(p->formulas, formula, code),
                         1);
        seen[code % SEEN] = code;
    }
}

static enum error_code take_chunk(struct pass *p, const struct node *root, uint32_t chunk)
{
    struct run *run = &p->s.run;
    if (!run_chunk(run, root, chunk) || run->stopped != ERR_OK)
        return run_check(run, p->err);
    uint32_t n_members = reg_count(run->result, run->kernels);
    p->n_members += n_members;
    for (size_t i = 0; i < p->n_joins; i++)
        note_rowless(p, i, chunk);
    struct formula_column columns[MEASURES_MAX];
    if (memberships_has_sets(p->memberships))
        return take_chunk_by_memberships(p, chunk, n_members);
    bool has_columns = !p->is_by_arms && find_columns(p, chunk, columns);
    if (n_members < listed_max(p, has_columns))
        return take_chunk_by_memberships(p, chunk, n_members);
    reg_spread(run->result);
    if (p->is_by_arms)
        return take_chunk_by_arms(p, chunk);
    if (has_columns)
        return take_chunk_by_columns(p, columns);
    for (size_t i = 0; i < p->n_values; i++)
        formulas_chunk_of(run, p->formulas, i, chunk, run->result->words, p->values[i]);
    enum error_code code = run_check(run, p->err);
    for (size_t w = 0; w < CHUNK_WORDS && code == ERR_OK; w += SLICE_WORDS)
        code = take_slice(p, w);
    return code;
}

/* --- the share --- */

/* Copies each text out of the index once. */
static bool keep_text(struct pass *p, struct bytes *copy, struct bytes *text)
{
    if (text->len > 0 && !copy->data)
        *copy = arena_copy(p->arena, *text);
    bool is_kept = copy->len == text->len;
    *text = *copy;
    return is_kept;
}

static bool share_totals(struct pass *p, struct report_share *out)
{
    const struct report *r = p->report;
    struct bytes *copies[REPORT_KEYS_MAX];
    out->labels = arena_alloc(p->arena, (p->n_groups * r->n_keys + 1) * sizeof *out->labels);
    out->totals = arena_alloc(p->arena, (p->n_groups * r->n_totals + 1) * sizeof *out->totals);
    bool ok = out->labels && out->totals;
    for (size_t k = 0; k < r->n_keys; k++) {
        copies[k] = arena_zalloc(p->arena, grouping_key_end(&p->grouping, k) * sizeof **copies);
        ok = ok && copies[k];
    }
    for (uint32_t group = 0; ok && group < p->n_groups; group++) {
        if (p->totals[0].cells[group].members == 0)
            continue;
        struct report_label *labels = &out->labels[out->n_groups * r->n_keys];
        uint32_t numbers[REPORT_KEYS_MAX];
        label_group(p, group, labels, numbers);
        for (size_t k = 0; k < r->n_keys; k++)
            ok = ok && keep_text(p, &copies[k][numbers[k]], &labels[k].text);
        for (size_t t = 0; t < r->n_totals; t++)
            out->totals[out->n_groups * r->n_totals + t] =
                p->totals[p->totals[t].same].cells[group];
        out->n_groups++;
        out->repeats += p->totals[0].cells[group].members;
    }
    out->repeats -= p->n_members;
    return ok;
}

static bool share_buckets(struct pass *p, struct report_share *out)
{
    if (!report_searches_share(&p->searches, p->arena, out))
        return false;
    for (const struct report_bucket *b = out->buckets; b < out->buckets + out->n_buckets; b++) {
        const struct tracked *total =
            &p->totals[p->round->searches[b->number / p->round->buckets].total];
        if (total->is_in_buckets && total->cells)
            report_cell_merge(TOTAL_PERCENTILE, total->cells, &b->cell);
    }
    return true;
}

enum error_code index_report(struct index *ix, const struct index_query *q, const struct report *r,
                             const struct report_round *round, struct arena *arena,
                             struct report_share *out, uint64_t *population, struct error *err)
{
    struct pass p = {.report = r,
                     .round = round,
                     .arena = arena,
                     .err = err,
                     .grouping = {.report = r, .arena = arena},
                     .rowless = {.arena = arena}};
    struct node *root = NULL;
    *out = (struct report_share){0};
    enum error_code code = session_open(&p.s, ix, q, &root, err);
    if (code != ERR_OK)
        return code;
    code = prepare(&p, q);
    for (uint32_t chunk = 0; chunk < ix->core.ids.n_chunks && code == ERR_OK; chunk++)
        code = take_chunk(&p, root, chunk);
    if (code == ERR_OK && !(share_buckets(&p, out) && rowless_share(&p.rowless, out) &&
                            (!round->wants_totals || share_totals(&p, out))))
        code = no_room(&p);
    *population = p.s.population;
    memberships_close(p.memberships);
    session_close(&p.s);
    return code;
}
