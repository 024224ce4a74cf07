#include "compile_internal.h"
#include "estimate.h"
#include "refill.h"

#include <stdlib.h>

enum { COMPILE_NODES_MAX = 1 << 17, COMPILE_DEPTH_MAX = 1000 };

enum error_code compiler_nomem(struct compiler *k)
{
    return error_set(k->err, ERR_NOMEM, "no memory left for the query");
}

void compiler_note_dict(struct compiler *k, const struct dict *d)
{
    struct compiler_inputs *in = k->inputs;
    if (!in)
        return;
    for (uint32_t i = 0; i < in->n_dicts; i++) {
        if (in->dicts[i].dict == d)
            return;
    }
    in->has_more |= in->n_dicts == COMPILER_INPUTS_MAX;
    if (in->has_more)
        return;
    in->dicts[in->n_dicts].dict = d;
    in->dicts[in->n_dicts++].changes = d->changes;
}

void compiler_note_aggregate(struct compiler *k, const struct aggregate *a)
{
    struct compiler_inputs *in = k->inputs;
    struct filter *f = aggregate_filter(a);
    if (!in || !f)
        return;
    for (size_t i = 0; i < f->n_conditions; i++)
        compiler_note_dict(k, &f->metric->values[f->conditions[i].place]);
    in->has_more |= in->n_filters == COMPILER_INPUTS_MAX;
    if (!in->has_more)
        in->filters[in->n_filters++] = f;
}

static uint64_t population(const struct compiler *k)
{
    return k->core->ids.n_live;
}

struct node *compile_node(struct compiler *k, enum node_kind kind)
{
    struct node *n = arena_zalloc(k->arena, sizeof *n);
    if (n) {
        n->kind = kind;
        n->id = k->next_id++;
    }
    return n;
}

static enum error_code make_const(struct compiler *k, bool truth, struct node **out)
{
    struct node *n = compile_node(k, NODE_CONST);
    if (!n)
        return compiler_nomem(k);
    n->truth = truth;
    n->estimate = truth ? population(k) : 0;
    *out = n;
    return ERR_OK;
}

static enum error_code make_not(struct compiler *k, struct node *child, struct node **out)
{
    struct node *n = compile_node(k, NODE_NOT);
    struct node **children = arena_alloc(k->arena, sizeof *children);
    if (!n || !children)
        return compiler_nomem(k);
    children[0] = child;
    n->children = children;
    n->n_children = 1;
    n->cost = child->cost;
    n->regs = child->regs + 1;
    n->estimate = population(k) > child->estimate ? population(k) - child->estimate : 0;
    *out = n;
    return ERR_OK;
}

static int compare_nodes(const void *a, const void *b)
{
    const struct node *x = *(struct node *const *)a, *y = *(struct node *const *)b;
    if (x->cost != y->cost)
        return x->cost < y->cost ? -1 : 1;
    if ((x->kind == NODE_MEASURE) != (y->kind == NODE_MEASURE))
        return x->kind == NODE_MEASURE ? 1 : -1;
    if (x->estimate != y->estimate)
        return x->estimate < y->estimate ? -1 : 1;
    return x->id < y->id ? -1 : x->id > y->id;
}

/* `children` is kept. */
static enum error_code make_group(struct compiler *k, enum node_kind kind, struct node **children,
                                  size_t n_children, struct node **out)
{
    struct node *n = compile_node(k, kind);
    if (!n)
        return compiler_nomem(k);
    bool is_and = kind == NODE_AND;
    n->children = children;
    n->n_children = n_children;
    n->estimate = is_and ? population(k) : 0;
    for (size_t i = 0; i < n_children; i++) {
        const struct node *c = children[i];
        n->cost = c->cost > n->cost ? c->cost : n->cost;
        n->regs = c->regs > n->regs ? c->regs : n->regs;
        if (is_and)
            n->estimate = c->estimate < n->estimate ? c->estimate : n->estimate;
        else
            n->estimate += c->estimate;
    }
    if (!is_and) {
        n->regs += 2;
        n->estimate = n->estimate < population(k) ? n->estimate : population(k);
    }
    qsort(children, n_children, sizeof(struct node *), compare_nodes);
    *out = n;
    return ERR_OK;
}

static enum error_code make_pair(struct compiler *k, struct node *a, struct node *b,
                                 struct node **out)
{
    struct node **children = arena_alloc(k->arena, 2 * sizeof(struct node *));
    if (!children)
        return compiler_nomem(k);
    children[0] = a;
    children[1] = b;
    return make_group(k, NODE_AND, children, 2, out);
}

static enum error_code make_sets(struct compiler *k, const struct set **sets, size_t n,
                                 struct node **out)
{
    if (n == 0)
        return make_const(k, false, out);
    struct node *node = compile_node(k, n == 1 ? NODE_SET : NODE_UNION);
    if (!node)
        return compiler_nomem(k);
    node->sets = sets;
    node->n_sets = n;
    node->regs = n == 1 ? 0 : 1;
    for (size_t i = 0; i < n; i++)
        node->estimate += sets[i]->n;
    *out = node;
    return ERR_OK;
}

/* The members of one set; NULL is the empty set. */
static enum error_code make_set(struct compiler *k, const struct set *s, struct node **out)
{
    if (!s)
        return make_const(k, false, out);
    const struct set **sets = arena_alloc(k->arena, sizeof(struct set *));
    if (!sets)
        return compiler_nomem(k);
    sets[0] = s;
    return make_sets(k, sets, 1, out);
}

static const struct set *dict_set(const struct dict *d, struct bytes text)
{
    uint32_t id = dict_find(d, text);
    return id == DICT_NONE ? NULL : &d->values[id].set;
}

static enum error_code make_texts(struct compiler *k, const struct dict *d,
                                  const struct bytes *texts, size_t n_texts, bool are_labels,
                                  struct node **out)
{
    const struct set **sets = arena_alloc(k->arena, (2 * n_texts + 1) * sizeof(struct set *));
    if (!sets)
        return compiler_nomem(k);
    size_t n = 0;
    compiler_note_dict(k, d);
    for (size_t i = 0; i < n_texts; i++) {
        uint32_t ids[2] = {are_labels ? DICT_NONE : dict_find(d, texts[i])};
        size_t found = are_labels ? dict_find_label(d, texts[i], ids) : ids[0] != DICT_NONE;
        while (found > 0)
            sets[n++] = &d->values[ids[--found]].set;
    }
    return make_sets(k, sets, n, out);
}

static enum error_code make_exists(struct compiler *k, const struct column *column,
                                   struct node **out)
{
    struct node *n = compile_node(k, NODE_EXISTS);
    if (!n)
        return compiler_nomem(k);
    n->column = column;
    n->estimate = column->n;
    *out = n;
    return ERR_OK;
}

static bool in_range(int64_t v, int64_t lo, int64_t hi, bool negate)
{
    return (lo <= v && v <= hi) != negate;
}

enum error_code compile_column_range(struct compiler *k, const struct column *column, int64_t lo,
                                     int64_t hi, bool negate, bool absent, struct node **out)
{
    struct node *n = compile_node(k, NODE_RANGE);
    if (!n)
        return compiler_nomem(k);
    n->column = column;
    n->cost = COST_COLUMN;
    n->regs = 1;
    n->lo = lo;
    n->hi = hi;
    n->negate = negate;
    n->absent = absent;
    uint64_t inside = estimate_range(column, lo, hi), absentees = population(k) - column->n;
    n->estimate = negate ? column->n - inside : inside;
    if (absent && column->n < population(k))
        n->estimate += absentees;
    *out = n;
    return ERR_OK;
}

enum error_code compile_solar_range(struct compiler *k, const struct column *column,
                                    struct range range, bool negate, struct node **out)
{
    const int64_t last = BIRTHDAY_RESERVED_FIRST - 1;
    struct node *solar = NULL;
    enum error_code code = compile_column_range(
        k, column, range.lo, range.hi < last ? range.hi : last, negate, false, out);
    if (code != ERR_OK || !negate)
        return code;
    code = compile_column_range(k, column, INT64_MIN, last, false, false, &solar);
    return code == ERR_OK ? make_pair(k, solar, *out, out) : code;
}

static enum error_code unknown(struct compiler *k, const char *what)
{
    return error_set(k->err, ERR_UNKNOWN_NAME, "the index has no such %s", what);
}

static int64_t level_threshold(const struct schema *s, size_t i)
{
    if (levels_indexed_by(s)->type != TRAIT_NUMBER)
        return levels_indexed_from(s, i);
    int64_t v;
    if (__builtin_mul_overflow(s->levels[i].at_least, (int64_t)DECIMAL_ONE, &v))
        return s->levels[i].at_least < 0 ? INT64_MIN : INT64_MAX;
    return v;
}

enum error_code compile_level(struct compiler *k, size_t i, struct node **out)
{
    const struct schema *s = k->core->schema;
    const struct trait_index *t = core_trait(k->core, levels_indexed_by(s)->id);
    if (!t)
        return unknown(k, "level");
    bool none = i == s->n_levels;
    int64_t lo = none ? INT64_MIN : level_threshold(s, i);
    size_t next = none ? 0 : i + 1;
    int64_t hi = INT64_MAX;
    if (next < s->n_levels) {
        hi = level_threshold(s, next);
        if (hi == INT64_MIN)
            return make_const(k, false, out);
        hi--;
    }
    bool absent = t->schema->type == TRAIT_COUNTER ? in_range(0, lo, hi, false) : none;
    return compile_column_range(k, &t->column, lo, hi, false, absent, out);
}

static enum error_code find_level(struct compiler *k, struct bytes name, size_t *out)
{
    const struct schema *s = k->core->schema;
    for (size_t i = 0; i < s->n_levels; i++) {
        if (bytes_equal(bytes_of_str(s->levels[i].name), name)) {
            *out = i;
            return ERR_OK;
        }
    }
    *out = s->n_levels;
    return bytes_equal(name, bytes_of_str("none")) ? ERR_OK : unknown(k, "level");
}

static enum error_code compile_levels(struct compiler *k, const struct expr *e, struct node **out)
{
    if (!k->core->schema->level_by)
        return unknown(k, "level");
    struct node **children = arena_alloc(k->arena, (e->n_values + 1) * sizeof(struct node *));
    if (!children)
        return compiler_nomem(k);
    for (size_t i = 0; i < e->n_values; i++) {
        size_t level = 0;
        enum error_code code = find_level(k, e->values[i], &level);
        if (code == ERR_OK)
            code = compile_level(k, level, &children[i]);
        if (code != ERR_OK)
            return code;
    }
    struct node *any = NULL;
    enum error_code code = make_group(k, NODE_OR, children, e->n_values, &any);
    if (code != ERR_OK || !e->negate) {
        *out = any;
        return code;
    }
    return make_not(k, any, out);
}

enum error_code compile_texts(struct compiler *k, const struct trait_index *t,
                              const struct bytes *texts, size_t n, bool are_labels, bool negate,
                              struct node **out)
{
    struct node *any = NULL, *others = NULL, *exists = NULL;
    enum error_code code = make_texts(k, &t->dict, texts, n, are_labels, &any);
    if (code != ERR_OK || !negate) {
        *out = any;
        return code;
    }
    code = make_not(k, any, &others);
    if (code == ERR_OK)
        code = make_exists(k, &t->column, &exists);
    return code == ERR_OK ? make_pair(k, exists, others, out) : code;
}

enum error_code compile_chosen(struct compiler *k, const struct trait_index *t,
                               bool (*passes)(const void *ctx, uint32_t value), const void *ctx,
                               struct node **out)
{
    const struct set **sets = arena_alloc(k->arena, (t->dict.used + 1) * sizeof(struct set *));
    size_t n = 0;
    if (!sets)
        return compiler_nomem(k);
    compiler_note_dict(k, &t->dict);
    for (uint32_t id = 0; id < t->dict.n; id++) {
        if (t->dict.values[id].text && passes(ctx, id))
            sets[n++] = &t->dict.values[id].set;
    }
    return make_sets(k, sets, n, out);
}

static enum error_code compile_values(struct compiler *k, const struct expr *e, struct node **out)
{
    if (!e->trait)
        return compile_levels(k, e, out);
    const struct trait_index *t = core_trait(k->core, e->trait->id);
    if (!t || !trait_is_text(t->schema->type))
        return unknown(k, "trait");
    return compile_texts(k, t, e->values, e->n_values, t->schema->type != TRAIT_STRING, e->negate,
                         out);
}

static enum error_code compile_channel(struct compiler *k, const struct expr *e, struct node **out)
{
    const struct core *c = k->core;
    compiler_note_dict(k, &c->channels);
    if (e->window_days == 0)
        return make_set(k, dict_set(&c->channels, e->name), out);
    uint32_t id = dict_find(&c->channels, e->name);
    if (id == DICT_NONE || id >= c->n_seen)
        return make_const(k, false, out);
    struct node *n = compile_node(k, NODE_SEEN);
    if (!n)
        return compiler_nomem(k);
    n->seen = &c->seen[id];
    n->day_from = (int64_t)k->query->today - e->window_days + 1;
    n->cost = COST_COLUMN;
    n->regs = 1;
    n->estimate = c->channels.values[id].set.n;
    *out = n;
    return ERR_OK;
}

static enum error_code compile_consent(struct compiler *k, const struct expr *e, struct node **out)
{
    const struct consent_index *consent = core_consent(k->core, e->consent->id);
    if (!consent)
        return unknown(k, "consent");
    if (consent->is_refilling)
        return error_set(k->err, ERR_BUSY, "the index of consent %s is being built",
                         e->consent->name);
    return make_set(k, &consent->members, out);
}

static enum error_code compile_range(struct compiler *k, const struct expr *e, struct node **out)
{
    const struct trait_index *t = e->trait ? core_trait(k->core, e->trait->id) : NULL;
    if (!t || trait_is_text(t->schema->type))
        return unknown(k, "trait");
    if (t->schema->is_birthday)
        return compile_solar_range(k, &t->column, (struct range){e->lo, e->hi}, e->negate, out);
    bool absent = t->schema->type == TRAIT_COUNTER && in_range(0, e->lo, e->hi, e->negate);
    return compile_column_range(k, &t->column, e->lo, e->hi, e->negate, absent, out);
}

static enum error_code compile_day(struct compiler *k, const struct expr *e, struct node **out)
{
    const struct event_index *x = e->event ? core_event(k->core, e->event->id) : NULL;
    if (!x)
        return unknown(k, "event");
    int64_t lo = e->lo, hi = e->hi;
    if (e->relative && lo != INT64_MIN && lo != INT64_MAX)
        lo = int64_add_saturating(lo, k->query->today);
    if (e->relative && hi != INT64_MIN && hi != INT64_MAX)
        hi = int64_add_saturating(hi, k->query->today);
    return compile_column_range(k, e->kind == EXPR_FIRST ? &x->first : &x->last, lo, hi, e->negate,
                                false, out);
}

enum error_code compile_aggregate_range(struct compiler *k, struct aggregate *a, struct range range,
                                        bool negate, struct node **out)
{
    struct node *n = *out = compile_node(k, NODE_AGGREGATE);
    if (!n)
        return compiler_nomem(k);
    n->aggregate = a;
    n->cost = aggregate_cost(a);
    n->regs = 1;
    n->lo = range.lo;
    n->hi = range.hi;
    n->negate = negate;
    n->absent = aggregate_is_total(a) && in_range(0, range.lo, range.hi, negate);
    n->estimate = n->absent ? population(k) - population(k) / 4 : population(k) / 4;
    return ERR_OK;
}

static enum error_code compile_total(struct compiler *k, const struct expr *e, struct node **out)
{
    struct aggregate *a;
    enum error_code code =
        aggregate_compile_term(k->core, k->tables, e, k->query->today, k->arena, &a, k->err);
    if (code != ERR_OK)
        return code;
    compiler_note_aggregate(k, a);
    return compile_aggregate_range(k, a, (struct range){e->lo, e->hi}, e->negate, out);
}

/* Combines the sets among a disjunction's children into one union, which needs no registers per
 * term. */
static enum error_code unite_sets(struct compiler *k, struct node **children, size_t *n)
{
    size_t n_sets = 0, n_terms = 0, kept = 0;
    for (size_t i = 0; i < *n; i++) {
        n_sets += children[i]->n_sets;
        n_terms += children[i]->n_sets > 0;
    }
    if (n_terms < 2)
        return ERR_OK;
    const struct set **sets = arena_alloc(k->arena, n_sets * sizeof(struct set *));
    if (!sets)
        return compiler_nomem(k);
    struct node **united = arena_alloc(k->arena, n_terms * sizeof(struct node *));
    if (!united)
        return compiler_nomem(k);
    n_sets = n_terms = 0;
    for (size_t i = 0; i < *n; i++) {
        struct node *c = children[i];
        for (size_t m = 0; m < c->n_sets; m++)
            sets[n_sets++] = c->sets[m];
        if (c->n_sets == 0)
            children[kept++] = c;
        else
            united[n_terms++] = c;
    }
    *n = kept + 1;
    enum error_code code = make_sets(k, sets, n_sets, &children[kept]);
    if (code != ERR_OK)
        return code;
    children[kept]->children = united;
    children[kept]->n_children = n_terms;
    return ERR_OK;
}

static bool may_join(const struct node *a, const struct node *b)
{
    return a->kind == NODE_RANGE && b->kind == NODE_RANGE && a->column == b->column && !a->negate &&
           !b->negate;
}

/* Intersects two ranges of one column. */
static enum error_code join_pair(struct compiler *k, struct node *a, struct node *b,
                                 struct node **out)
{
    enum error_code code =
        compile_column_range(k, a->column, a->lo > b->lo ? a->lo : b->lo,
                             a->hi < b->hi ? a->hi : b->hi, false, a->absent && b->absent, out);
    struct node **both = arena_alloc(k->arena, 2 * sizeof(struct node *));
    if (code != ERR_OK || !both)
        return compiler_nomem(k);
    both[0] = a;
    both[1] = b;
    (*out)->children = both;
    (*out)->n_children = 2;
    return ERR_OK;
}

/* Merges the ranges among a conjunction's children into one per column. */
static enum error_code join_ranges(struct compiler *k, struct node **children, size_t *n)
{
    size_t kept = 0;
    for (size_t i = 0; i < *n; i++) {
        size_t at = 0;
        while (at < kept && !may_join(children[at], children[i]))
            at++;
        if (at == kept) {
            children[kept++] = children[i];
            continue;
        }
        enum error_code code = join_pair(k, children[at], children[i], &children[at]);
        if (code != ERR_OK)
            return code;
    }
    *n = kept;
    return ERR_OK;
}

static enum error_code compile_group(struct compiler *k, const struct expr *e, struct node **out)
{
    struct node **children = arena_alloc(k->arena, (e->n_children + 1) * sizeof(struct node *));
    if (!children)
        return compiler_nomem(k);
    for (size_t i = 0; i < e->n_children; i++) {
        enum error_code code = compile_condition(k, e->children[i], &children[i]);
        if (code != ERR_OK)
            return code;
    }
    size_t n = e->n_children;
    enum error_code code =
        e->kind == EXPR_OR ? unite_sets(k, children, &n) : join_ranges(k, children, &n);
    if (code != ERR_OK)
        return code;
    if (n == 1) {
        *out = children[0];
        return ERR_OK;
    }
    return make_group(k, e->kind == EXPR_AND ? NODE_AND : NODE_OR, children, n, out);
}

static enum error_code compile_not(struct compiler *k, const struct expr *e, struct node **out)
{
    struct node *child = NULL;
    enum error_code code = compile_condition(k, e->children[0], &child);
    return code == ERR_OK ? make_not(k, child, out) : code;
}

static enum error_code compile_segment(struct compiler *k, const struct expr *e, struct node **out)
{
    const struct expr *inner =
        k->query->segment ? k->query->segment(k->query->segment_ctx, e->name) : NULL;
    if (!inner)
        return error_set(k->err, ERR_UNKNOWN_NAME, "column %u: no such saved segment", e->column);
    enum error_code code = compile_condition(k, inner, out);
    if (code == ERR_OK)
        remembered_plan(k, inner, *out);
    return code;
}

static enum error_code compile_term(struct compiler *k, const struct expr *e, struct node **out)
{
    const struct trait_index *t;
    bool is_level = e->kind == EXPR_VALUES && !e->trait;
    if (refill_check(k->core, is_level ? levels_indexed_by(k->core->schema) : e->trait, e->event,
                     k->err) != ERR_OK)
        return ERR_BUSY;
    if (e->event && moment_is_past(&k->moment))
        return compile_as_comparison(k, e, out);
    switch (e->kind) {
    case EXPR_AND:
    case EXPR_OR:
        return compile_group(k, e, out);
    case EXPR_NOT:
        return compile_not(k, e, out);
    case EXPR_CONST:
        return make_const(k, e->truth, out);
    case EXPR_TAG:
        return make_texts(k, &k->core->tags, &e->name, 1, true, out);
    case EXPR_CHANNEL:
        return compile_channel(k, e, out);
    case EXPR_HAS:
        return make_set(k, e->ns ? core_namespace(k->core, e->ns->id) : NULL, out);
    case EXPR_CONSENT:
        return compile_consent(k, e, out);
    case EXPR_EXISTS:
        t = e->trait ? core_trait(k->core, e->trait->id) : NULL;
        return t ? make_exists(k, &t->column, out) : unknown(k, "trait");
    case EXPR_SEGMENT:
        return compile_segment(k, e, out);
    case EXPR_VALUES:
        return compile_values(k, e, out);
    case EXPR_RANGE:
        return compile_range(k, e, out);
    case EXPR_EXPIRING:
    case EXPR_COUNT:
    case EXPR_SUM:
        return compile_total(k, e, out);
    case EXPR_FIRST:
    case EXPR_LAST:
        return compile_day(k, e, out);
    case EXPR_COMPARE:
        return compile_comparison(k, e, out);
    }
    return error_set(k->err, ERR_INTERNAL, "an expression of an unknown kind");
}

/* Saved segments may refer to each other. The depth limit stops cycles; the node limit stops
 * exponential growth. */
enum error_code compiler_descend(struct compiler *k)
{
    if (k->depth >= COMPILE_DEPTH_MAX)
        return error_set(k->err, ERR_TOO_LARGE,
                         "saved segments or measures are nested too deeply, or form a cycle");
    if (++k->nodes > COMPILE_NODES_MAX)
        return error_set(k->err, ERR_TOO_LARGE, "too many terms after expanding saved segments");
    k->depth++;
    return ERR_OK;
}

enum error_code compile_condition(struct compiler *k, const struct expr *e, struct node **out)
{
    enum error_code code = compiler_descend(k);
    if (code != ERR_OK)
        return code;
    code = compile_term(k, e, out);
    k->depth--;
    bool is_term =
        e->kind != EXPR_AND && e->kind != EXPR_OR && e->kind != EXPR_NOT && e->kind != EXPR_SEGMENT;
    if (code == ERR_OK && is_term)
        (*out)->source = e;
    return code;
}

struct compiler compiler_of(const struct core *c, const struct index_query *q, struct arena *arena,
                            struct error *err)
{
    return (struct compiler){.core = c,
                             .query = q,
                             .moment = moment_of(q->today, q->now),
                             .tables = core_tables(c, q),
                             .arena = arena,
                             .err = err};
}

static enum error_code require_scope(struct compiler *k, struct node **root)
{
    struct node *within = NULL;
    enum error_code code = compile_condition(k, k->query->within, &within);
    return code == ERR_OK ? make_pair(k, within, *root, root) : code;
}

enum error_code program_compile(const struct core *c, const struct index_query *q,
                                struct arena *arena, struct node **out, struct error *err)
{
    struct compiler k = compiler_of(c, q, arena, err);
    enum error_code code = compile_condition(&k, q->expr, out);
    if (code == ERR_OK && q->within && q->within != q->expr)
        code = require_scope(&k, out);
    /* A cursor may name any version of the tables, so the scope must hold in the shard's too. */
    if (code == ERR_OK && q->within && k.tables.read != k.tables.own &&
        expr_reads_tables(q->within)) {
        k.tables.read = k.tables.own;
        code = require_scope(&k, out);
    }
    return code == ERR_OK ? compiler_check_cost(&k) : code;
}

uint32_t program_size(const struct node *root)
{
    uint32_t size = root->id + 1;
    for (size_t i = 0; i < root->n_children; i++) {
        uint32_t child = program_size(root->children[i]);
        size = child > size ? child : size;
    }
    return size;
}
