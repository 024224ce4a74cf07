#include <proto/facts.h>

#include <base/hash.h>

static void step(struct facts_iter *it, struct fact *f)
{
    struct fact was = *f;
    if (!facts_next(it, f) || f->kind != was.kind || f->name != was.name)
        *f = (struct fact){0};
}

static struct facts_iter first_of(struct bytes *view, enum fact_kind kind, name_id name,
                                  struct fact *out)
{
    (void)facts_seek(view, kind, name, bytes_of(NULL, 0), out);
    struct facts_iter it = facts_iter_of(*view);
    *out = (struct fact){.kind = kind, .name = name};
    step(&it, out);
    return it;
}

struct facts_set facts_set_of(struct bytes view, name_id trait)
{
    struct facts_set set = {.cleared = INT64_MIN};
    set.unions = first_of(&view, FACT_UNION, trait, &set.old);
    set.elements = first_of(&view, FACT_ELEMENT, trait, &set.newer);
    if (set.newer.kind && set.newer.sub.len == 0) {
        set.cleared = set.newer.ts;
        step(&set.elements, &set.newer);
    }
    return set;
}

bool facts_set_next(struct facts_set *set, struct fact *out)
{
    while (set->old.kind || set->newer.kind) {
        int c = !set->newer.kind ? -1
                : !set->old.kind ? 1
                                 : bytes_compare(set->old.sub, set->newer.sub);
        *out = c < 0 || (c == 0 && set->old.ts >= set->newer.ts) ? set->old : set->newer;
        if (c <= 0)
            step(&set->unions, &set->old);
        if (c >= 0)
            step(&set->elements, &set->newer);
        if ((out->kind == FACT_UNION || out->number) && out->ts >= set->cleared)
            return true;
    }
    return false;
}

msec_t facts_cleared(struct bytes view, name_id name)
{
    struct fact f;
    return facts_find(view, FACT_ELEMENT, name, bytes_of(NULL, 0), &f) ? f.ts : INT64_MIN;
}

struct facts_mark facts_mark_of(struct bytes identity)
{
    uint64_t hash = hash64(identity);
    return (struct facts_mark){{(uint8_t)hash, (uint8_t)(hash >> 8), (uint8_t)(hash >> 16)}};
}
