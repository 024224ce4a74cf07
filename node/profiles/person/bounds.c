/* Bounds on the lists of a profile whose entries producers choose freely: tags, elements of sets,
 * sources. Each event rewrites the view, so an unbounded list would stall the shard. */
#include "layers.h"

#include <stdlib.h>

enum {
    LIST_ENTRIES_MAX = 1000,
    LIST_BYTES_MAX = 64 << 10,
    REMOVED_KEPT = 1000,   /* by weight_of; twice as much at most */
    WORDS_SPARE = 4000,    /* words of lists, beyond one for each tag */
    TAGS_REPORTED_MAX = 8, /* per event; more would evict real refusals from the log */
    VIEW_MAX = 1 << 20,
    VIEW_SMALL = 64, /* one identity and almost no facts */
    FACT_SIZE_MIN = 1 + 4 + 1 + 1 + 1
};

/* --- taking new entries --- */

/* The facts of one kind and name. */
struct list {
    enum fact_kind kind;
    name_id name;
    size_t entries, bytes;
};

static bool is_tag(const struct fact *f)
{
    return f->kind == FACT_TAG || f->kind == FACT_LISTED;
}

static bool is_entry(const struct fact *f)
{
    return f->kind == FACT_UNION || f->kind == FACT_SOURCE || f->kind == FACT_CHANNEL ||
           ((is_tag(f) || f->kind == FACT_ELEMENT) && f->number);
}

static void list_add(struct list *l, const struct fact *f)
{
    l->entries++;
    l->bytes += f->sub.len + f->text.len;
}

/* Does the element of the view outlast the event? `event` loses the facts before it. */
static bool stays(struct bytes *event, msec_t cleared, const struct fact *element)
{
    struct fact next;
    return element->ts >= cleared &&
           !(facts_seek(event, FACT_ELEMENT, element->name, element->sub, &next) && !next.number &&
             next.ts > element->ts);
}

static struct list list_of_set(struct bytes view, struct bytes event, name_id name)
{
    struct list l = {.kind = FACT_ELEMENT, .name = name};
    msec_t cleared = facts_cleared(event, name);
    struct fact f;
    for (struct facts_set set = facts_set_of(view, name); facts_set_next(&set, &f);) {
        if (stays(&event, cleared, &f))
            list_add(&l, &f);
    }
    return l;
}

static struct list list_of_tags(struct bytes view, struct bytes event)
{
    struct list l = {.kind = FACT_TAG};
    struct facts_tags changes = facts_tags_of(event);
    struct fact f, next;
    bool has_next = facts_tags_next(&changes, &next);
    for (struct facts_tags tags = facts_tags_of(view); facts_tags_next(&tags, &f);) {
        while (has_next && bytes_compare(next.sub, f.sub) < 0)
            has_next = facts_tags_next(&changes, &next);
        bool is_removed =
            has_next && bytes_equal(next.sub, f.sub) && !next.number && next.ts > f.ts;
        if (f.number && !is_removed)
            list_add(&l, &f);
    }
    return l;
}

/* Measures the list that `like` belongs to, without what the event removes. */
static struct list list_of(struct bytes view, struct bytes event, const struct fact *like)
{
    struct list l = {.kind = like->kind, .name = like->name};
    struct facts_iter it = facts_iter_of(view);
    struct fact f;
    if (is_tag(like))
        return list_of_tags(view, event);
    if (like->kind == FACT_ELEMENT)
        return list_of_set(view, event, like->name);
    while (facts_next(&it, &f) && f.kind <= l.kind) {
        if (f.kind == l.kind && f.name == l.name && is_entry(&f))
            list_add(&l, &f);
    }
    return l;
}

static bool is_new_entry(struct bytes *view, const struct fact *f)
{
    struct fact old;
    return is_entry(f) && (!facts_seek(view, f->kind, f->name, f->sub, &old) ||
                           (!is_entry(&old) && f->ts >= old.ts));
}

/* Steps through a set of the view as the event's elements come, in order. */
struct set_cursor {
    name_id name;
    struct facts_set set;
    struct fact at;
    bool has_at;
    msec_t cleared; /* by the event */
};

static bool is_new_element(struct set_cursor *c, struct bytes view, struct bytes event,
                           const struct fact *f)
{
    if (c->name != f->name) {
        *c = (struct set_cursor){.name = f->name,
                                 .set = facts_set_of(view, f->name),
                                 .cleared = facts_cleared(event, f->name)};
        c->has_at = facts_set_next(&c->set, &c->at);
    }
    while (c->has_at && bytes_compare(c->at.sub, f->sub) < 0)
        c->has_at = facts_set_next(&c->set, &c->at);
    return f->number && !(c->has_at && bytes_equal(c->at.sub, f->sub) && c->at.ts >= c->cleared);
}

static bool has_room(const struct schema *schema, const struct list *l, const struct fact *f)
{
    if (l->kind == FACT_TAG)
        return l->entries < schema->tags_max;
    if (l->entries < LIST_ENTRIES_MAX && l->bytes < LIST_BYTES_MAX)
        return true;
    const struct schema_trait *t = schema_trait_by_id(schema, f->name);
    return t && f->kind == FACT_SOURCE && facts_source_rank(t, f->sub) < t->n_sources;
}

static struct bytes name_of_list(const struct schema *schema, const struct list *l)
{
    const struct schema_trait *t = schema_trait_by_id(schema, l->name);
    return bytes_of_str(t ? t->name : "source");
}

static size_t count_words(struct bytes view)
{
    struct fact f;
    size_t n = 0;
    for (struct facts_iter it = facts_iter_of(view); facts_next(&it, &f);)
        n += f.kind == FACT_LISTED;
    return n;
}

/* Each source has its own word on a tag. Beyond the bound, a new no counts as an event's removal.
 */
static struct bytes admit_words(struct machine *m, struct bytes view, struct bytes event,
                                bounds_left_out_cb left_out, void *ctx)
{
    struct facts_builder kept;
    struct fact f, old;
    size_t n = count_words(view), n_left_out = 0;
    facts_builder_init(&kept, &m->scratch);
    for (struct facts_iter it = facts_iter_of(event); facts_next(&it, &f);) {
        if (f.kind != FACT_LISTED || facts_seek(&view, f.kind, 0, f.sub, &old) ||
            n++ < (size_t)m->o.schema->tags_max + WORDS_SPARE)
            facts_builder_add(&kept, &f);
        else if (!f.number)
            facts_builder_add(
                &kept, &(struct fact){.kind = FACT_TAG, .sub = facts_tag_of(&f), .ts = f.ts});
        else if (n_left_out++ == 0)
            left_out(ctx, bytes_of_str("tags of lists"), REFUSAL_VALUE_LIMIT);
    }
    return facts_built(m, &kept);
}

struct bytes bounds_admit(struct machine *m, struct bytes view, struct bytes event,
                          bounds_left_out_cb left_out, void *ctx)
{
    const struct schema *schema = m->o.schema;
    size_t most = (view.len + event.len) / FACT_SIZE_MIN;
    if (most <= schema->tags_max && most <= LIST_ENTRIES_MAX) /* the common case */
        return event;
    if (facts_has_listed(event))
        event = admit_words(m, view, event, left_out, ctx);
    bool has_words = facts_has_listed(event) || facts_has_listed(view);
    struct facts_builder kept;
    struct facts_iter it = facts_iter_of(event);
    struct fact f;
    struct list l = {0};
    struct set_cursor cursor = {0};
    struct bytes rest = view;
    size_t n_left_out = 0; /* of this list */
    facts_builder_init(&kept, &m->scratch);
    while (facts_next(&it, &f)) {
        bool is_new = f.kind == FACT_ELEMENT ? is_new_element(&cursor, view, event, &f)
                      : is_tag(&f) && has_words
                          ? f.number && !facts_tag_is_on(view, facts_tag_of(&f))
                          : is_new_entry(&rest, &f);
        if (!is_new) {
            facts_builder_add(&kept, &f);
            continue;
        }
        if (l.kind != (is_tag(&f) ? FACT_TAG : f.kind) || l.name != f.name) {
            l = list_of(view, event, &f);
            n_left_out = 0;
        }
        if (has_room(schema, &l, &f)) {
            list_add(&l, &f);
            facts_builder_add(&kept, &f);
        } else if (is_tag(&f) && n_left_out++ < TAGS_REPORTED_MAX) {
            struct bytes tag = facts_tag_of(&f);
            size_t len = tag.len < IDENTITY_VALUE_MAX ? tag.len : IDENTITY_VALUE_MAX;
            left_out(ctx, bytes_of(tag.data, len), REFUSAL_TAG_LIMIT);
        } else if (n_left_out++ == 0) {
            left_out(ctx, name_of_list(schema, &l), REFUSAL_VALUE_LIMIT);
        }
    }
    return facts_built(m, &kept);
}

bool bounds_allow_merge(size_t view_a, size_t view_b)
{
    return view_a + view_b <= VIEW_MAX || view_a <= VIEW_SMALL || view_b <= VIEW_SMALL;
}

/* --- forgetting what was removed --- */

/* A long element counts as several tags, so that what is remembered stays far below VIEW_MAX. */
static size_t weight_of(const struct fact *f)
{
    return (f->sub.len + TAG_MAX_LEN - 1) / TAG_MAX_LEN;
}

struct removed {
    size_t n, weight;
};

static void removed_add(struct removed *all, const struct fact *f, struct fact *out)
{
    if (out)
        out[all->n] = *f;
    all->n++;
    all->weight += weight_of(f);
}

/* Measures the removed tags and elements, and lists them in `out` unless that is NULL. */
static struct removed list_removed(struct bytes facts, struct fact *out)
{
    struct facts_iter it = facts_iter_of(facts);
    struct fact f, cleared = {0};
    struct removed all = {0};
    for (struct facts_tags tags = facts_tags_of(facts); facts_tags_next(&tags, &f);) {
        if (!f.number)
            removed_add(&all, &f, out);
    }
    while (facts_next(&it, &f)) {
        if (f.kind == FACT_ELEMENT && f.sub.len == 0)
            cleared = f;
        if (f.kind != FACT_ELEMENT || f.sub.len == 0)
            continue;
        if (f.number && !(f.kind == cleared.kind && f.name == cleared.name && f.ts < cleared.ts))
            continue;
        removed_add(&all, &f, out);
    }
    return all;
}

/* Tags have the name 0. */
static int by_name(const void *a, const void *b)
{
    const struct fact *x = a, *y = b;
    return x->name == y->name ? bytes_compare(x->sub, y->sub) : x->name < y->name ? -1 : 1;
}

static int by_time(const void *a, const void *b)
{
    const struct fact *x = a, *y = b;
    return x->ts == y->ts ? by_name(a, b) : x->ts < y->ts ? -1 : 1;
}

/* `gone` is sorted by name. An element also loses the FACT_UNION that its removal has hidden. */
static struct bytes without(struct machine *m, struct bytes facts, const struct fact *gone,
                            size_t n)
{
    struct facts_iter it = facts_iter_of(facts);
    struct fact f;
    buf_reset(&m->join);
    for (const uint8_t *at = it.r.p; at && facts_next(&it, &f); at = it.r.p) {
        if (f.kind == FACT_LISTED) /* or a list's yes would outlive the removal that hides it */
            f.sub = facts_tag_of(&f);
        bool may_go = is_tag(&f) || f.kind == FACT_ELEMENT || f.kind == FACT_UNION;
        const struct fact *removed = may_go ? bsearch(&f, gone, n, sizeof *gone, by_name) : NULL;
        if (!removed || (f.kind == FACT_UNION && f.ts >= removed->ts))
            buf_put(&m->join, at, (size_t)(it.r.p - at));
    }
    return arena_must_copy(&m->scratch, buf_bytes(&m->join));
}

struct forgotten {
    struct machine *m;
    const struct fact *gone;
    size_t n;
};

static struct bytes without_forgotten(void *ctx, struct bytes facts)
{
    const struct forgotten *f = ctx;
    return without(f->m, facts, f->gone, f->n);
}

static void forget_in_fragments(struct machine *m, one_id id, const struct fact *gone, size_t n)
{
    struct profile p;
    if (!profile_load(m, id, &p))
        return;
    overflow_fetch_ids(m, &p.rec);
    for (size_t i = 0; i < p.rec.n_ids; i++) {
        struct fragment f;
        if (!fragment_get(m, p.rec.ids[i].handle, &f))
            continue;
        if (layers_change(m, &f, without_forgotten, &(struct forgotten){m, gone, n}) ||
            facts_has_kind(f.facts, FACT_TAG))
            fragment_put(m, p.rec.ids[i].handle, &f);
    }
}

void bounds_forget(struct machine *m, struct profile *p, struct bytes event)
{
    const size_t most = 2 * (size_t)REMOVED_KEPT;
    if (p->view.len / FACT_SIZE_MIN <= most ||
        (list_removed(event, NULL).n == 0 && !facts_has_kind(event, FACT_ELEMENT)))
        return;
    struct removed all = list_removed(p->view, NULL);
    if (all.weight <= most)
        return;
    struct fact *gone = arena_must(&m->scratch, all.n * sizeof *gone);
    qsort(gone, list_removed(p->view, gone).n, sizeof *gone, by_time);
    size_t n = 0;
    while (all.weight > REMOVED_KEPT)
        all.weight -= weight_of(&gone[n++]);
    qsort(gone, n, sizeof *gone, by_name);
    profile_set_view(p, without(m, p->view, gone, n));
    emit_view(m, p);
    profile_save(m, p);
    forget_in_fragments(m, p->id, gone, n);
}
