#include "erased_internal.h"

#include <base/alloc.h>
#include <base/hash.h>

#include <stdlib.h>

/* --- memory --- */

static uint32_t *slot_of(const struct numbered *c, uint64_t number)
{
    size_t mask = 2 * c->cap - 1, i = (size_t)hash_u64(number) & mask;
    while (c->slots[i] && c->items[c->slots[i] - 1].number != number)
        i = (i + 1) & mask;
    return &c->slots[i];
}

void *numbered_find(const struct numbered *c, uint64_t number)
{
    uint32_t slot = c->n ? *slot_of(c, number) : 0;
    return slot ? c->items[slot - 1].value : NULL;
}

static void append(struct numbered *c, struct numbered_item item)
{
    uint32_t *slot = slot_of(c, item.number);
    c->items[c->n++] = item;
    *slot = (uint32_t)c->n;
}

void *numbered_take(struct numbered *c, struct arena *arena, uint64_t number, size_t size)
{
    void *value = numbered_find(c, number);
    if (value)
        return value;
    if (c->n == c->cap) {
        struct numbered old = *c;
        *c = (struct numbered){.cap = old.cap ? 2 * old.cap : 4};
        c->items = arena_must_zero(arena, c->cap * sizeof *c->items);
        c->slots = arena_must_zero(arena, 2 * c->cap * sizeof *c->slots);
        for (size_t i = 0; i < old.n; i++)
            append(c, old.items[i]);
    }
    value = arena_must_zero(arena, size);
    append(c, (struct numbered_item){number, value});
    return value;
}

struct erased *erased_new(void)
{
    return zalloc_or_abort(sizeof(struct erased));
}

void erased_free(struct erased *e)
{
    if (e)
        arena_close(&e->arena);
    free(e);
}

/* --- people --- */

size_t erased_count(const struct erased *e)
{
    return e->people.n;
}

one_id erased_person(const struct erased *e, size_t i)
{
    return e->people.items[i].number;
}

void erased_add(struct erased *e, one_id id, msec_t at_ms, bool forever)
{
    struct person *p = id ? numbered_take(&e->people, &e->arena, id, sizeof *p) : NULL;
    if (!p || p->witness > WITNESS_AUDIT)
        return;
    p->id = id;
    p->witness = WITNESS_AUDIT;
    p->receipt = (Oneid__V1__Receipt){GENERATED(receipt),
                                      .at = at_ms > p->receipt.at ? at_ms : p->receipt.at,
                                      .forever = forever || p->receipt.forever};
}

msec_t person_until(const struct person *p)
{
    return p->receipt.forever ? INT64_MAX : p->receipt.at;
}

struct machine *machine_of_one_id(const struct offline *o, one_id id)
{
    return o->shards[o->map->shard_of_slot[slot_of_one_id(id)]].machine;
}

/* --- trails --- */

bool forebear_is_complete(const struct forebear *f)
{
    uint8_t state = f->record.state;
    if (state == PROFILE_LIVE || state == PROFILE_MERGING)
        return !f->next && !f->person;
    return state != 0;
}

/* A free leaves the data in the record, under a former identity. */
bool trail_leaves(struct trail *t, const struct lineage_record *r)
{
    const struct lineage_move *move = lineage_find_move(r, t->digest, t->version);
    if (move && move->is_freed) {
        *t = (struct trail){
            .at = t->at, .digest = move->former, .freed_ms = time_of_one_id(move->to)};
        move = lineage_find_move(r, t->digest, t->version);
    }
    if (!move)
        return false;
    t->at = move->to;
    t->version = move->version + 1;
    return true;
}

/* An incomplete record may have lost the identity by an unlink. So the erased record must name it.
 */
static bool is_confirmed(const struct trail *t, const struct forebear *end)
{
    return !forebear_is_complete(end) || t->freed_ms || lineage_find_id(&end->record, t->digest) ||
           numbered_find(&end->bars, t->digest);
}

/* A record may have dropped an identity's earlier move. A gap in its versions shows that move,
 * which may have been a free: then the data has stayed with the record. */
static void note_lost_move(struct trail *t, const struct generation *g, const struct forebear *f)
{
    const struct lineage_move *move = lineage_find_move(&f->record, t->digest, t->version);
    if (!move || move->version <= t->version)
        return;
    for (size_t hops = 0; f && !f->is_end && hops < TRAIL_HOPS_MAX; hops++)
        f = numbered_find(&g->forebears, f->next);
    if (f && f->is_end)
        t->unsure = f;
}

struct forebear *trail_follow(struct trail *t, const struct generation *g, bool is_sure)
{
    for (size_t hops = 0; hops < TRAIL_HOPS_MAX; hops++) {
        struct forebear *f = numbered_find(&g->forebears, t->at);
        if (!f)
            return NULL;
        note_lost_move(t, g, f);
        if (trail_leaves(t, &f->record))
            continue;
        if (f->is_end) {
            t->unsure = is_sure || is_confirmed(t, f) ? NULL : f;
            return t->unsure ? NULL : f;
        }
        is_sure = is_sure && forebear_is_complete(f);
        t->at = f->next;
        t->version++;
    }
    return NULL;
}
