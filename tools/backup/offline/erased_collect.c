/* Finds in a later state the erased people, their forebears, and the identities to bar. */
#include "erased_internal.h"

#include <base/hash.h>

/* An identity that an erased person had, as far as the state knows it. */
struct sought {
    struct lineage_barrier barrier; /* may have only its key */
    bool has_key, has_barrier;
};

struct collecting {
    struct erased *e;
    struct offline *later;
    msec_t after_ms;
    struct generation *g;
    struct machine *m;      /* that is scanned */
    size_t n_loaded;        /* of the forebears */
    struct arena arena;     /* of this call */
    struct numbered times;  /* of the erases that earlier generations showed */
    struct numbered sought; /* by digest */
};

static struct forebear *forebear_at(const struct collecting *c, size_t i)
{
    return c->g->forebears.items[i].value;
}

static struct forebear *take_forebear(struct collecting *c, one_id id)
{
    struct forebear *f = numbered_take(&c->g->forebears, &c->e->arena, id, sizeof *f);
    f->record.id = id;
    return f;
}

/* Visits the open shards. */
static bool next_shard(struct collecting *c, size_t *i)
{
    for (c->m = NULL; !c->m && *i < c->later->n_shards; (*i)++)
        c->m = c->later->shards[*i].machine;
    return c->m != NULL;
}

/* --- the people --- */

static struct person *take_person(struct collecting *c, one_id id, enum witness witness)
{
    struct forebear *f = take_forebear(c, id);
    f->person = numbered_take(&c->e->people, &c->e->arena, id, sizeof *f->person);
    f->person->id = id;
    f->witness = witness;
    f->is_end = true;
    return f->person;
}

/* An earlier restore has repeated erases with their times. Its records lack the history before it,
 * so the generation of the first erase is the better source. */
static void on_receipt(void *ctx, one_id id)
{
    struct collecting *c = ctx;
    const Oneid__V1__Receipt *r = lineage_receipt(c->m, id, &c->arena);
    if (!r || r->at <= c->after_ms || numbered_find(&c->times, (uint64_t)r->at))
        return;
    struct person *p = take_person(c, id, WITNESS_RECEIPT);
    p->witness = WITNESS_RECEIPT;
    p->receipt = (Oneid__V1__Receipt){
        GENERATED(receipt),
        .at = r->at,
        .forever = r->forever,
        .identities = r->identities,
        .messages = r->messages,
        .by = binary_of_bytes(arena_copy(&c->e->arena, bytes_of_binary(r->by)))};
}

/* An erase that the person's own shard does not show. Only the barrier of a current identity has
 * the time; else the clock of its shard is a bound. */
static void on_lone_barrier(void *ctx, const struct lineage_barrier *b)
{
    struct collecting *c = ctx;
    struct machine *own = machine_of_one_id(c->later, b->erased);
    bool has_time = b->messages == b->erased && b->until != INT64_MAX;
    if (!b->erased || (has_time && b->until <= c->after_ms) ||
        (own && lineage_receipt(own, b->erased, &c->arena)))
        return;
    struct person *p = numbered_find(&c->e->people, b->erased);
    if (p && p->witness > WITNESS_AUDIT && !numbered_find(&c->g->forebears, b->erased))
        return;
    p = take_person(c, b->erased, WITNESS_BARRIER);
    if (p->witness == WITNESS_NONE)
        p->receipt = (Oneid__V1__Receipt){GENERATED(receipt), .at = machine_clock(c->m)};
    if (has_time)
        p->receipt.at = b->until;
    p->receipt.forever = p->receipt.forever || b->until == INT64_MAX;
    p->witness = WITNESS_BARRIER;
}

static void find_people(struct collecting *c)
{
    const struct numbered *people = &c->e->people;
    for (size_t i = 0; i < people->n; i++) {
        const struct person *p = people->items[i].value;
        if (p->witness > WITNESS_AUDIT)
            (void)numbered_take(&c->times, &c->arena, (uint64_t)p->receipt.at, 0);
    }
    for (size_t i = 0; next_shard(c, &i);)
        lineage_each_receipt(c->m, on_receipt, c);
    for (size_t i = 0; next_shard(c, &i);)
        lineage_each_barrier(c->m, on_lone_barrier, c);
    for (size_t i = 0; i < people->n; i++) {
        struct person *p = people->items[i].value;
        const struct machine *own = machine_of_one_id(c->later, p->id);
        if (p->witness != WITNESS_AUDIT ||
            (p->home && (!own || machine_clock(own) > p->receipt.at)))
            continue;
        p->home = c->g;
        (void)take_person(c, p->id, WITNESS_AUDIT);
    }
}

/* --- their forebears --- */

static void load_forebears(struct collecting *c)
{
    for (; c->n_loaded < c->g->forebears.n; c->n_loaded++) {
        struct forebear *f = forebear_at(c, c->n_loaded);
        struct machine *m = machine_of_one_id(c->later, f->record.id);
        if (m)
            lineage_load(m, f->record.id, &c->e->arena, &f->record);
        if (f->record.state == PROFILE_REDIRECT)
            f->next = f->record.target;
        for (size_t i = 0; i < f->record.n_absorbed; i++)
            take_forebear(c, f->record.absorbed[i])->next = f->record.id;
    }
}

/* A winner's shard may be behind, so its `absorbed` is not enough. */
static void on_pointer(void *ctx, one_id from, one_id to, bool is_unlink)
{
    struct collecting *c = ctx;
    if ((!is_unlink || time_of_one_id(to) > c->after_ms) && numbered_find(&c->g->forebears, to))
        (void)take_forebear(c, from);
}

static void find_forebears(struct collecting *c)
{
    while (c->n_loaded < c->g->forebears.n) {
        load_forebears(c);
        for (size_t i = 0; next_shard(c, &i);)
            lineage_each_pointer(c->m, on_pointer, c);
    }
}

/* --- the keys of their identities --- */

static struct sought *seek(struct collecting *c, uint64_t digest)
{
    return numbered_take(&c->sought, &c->arena, digest, sizeof(struct sought));
}

static bool is_later_free(const struct collecting *c, const struct lineage_move *move)
{
    return move->is_freed && time_of_one_id(move->to) > c->after_ms;
}

static void seek_identities(struct collecting *c, const struct forebear *f)
{
    const struct lineage_record *r = &f->record;
    for (size_t i = 0; f->person && i < r->n_ids; i++) {
        struct sought *s = seek(c, r->ids[i].key.digest);
        if (r->ids[i].has_key)
            *s = (struct sought){.barrier.key = r->ids[i].key, .has_key = true};
    }
    for (size_t i = 0; i < r->n_moved; i++) {
        if (is_later_free(c, &r->moved[i]))
            (void)seek(c, r->moved[i].digest);
    }
}

static struct forebear *erased_by(const struct collecting *c, const struct lineage_barrier *b)
{
    struct forebear *f = numbered_find(&c->g->forebears, b->erased);
    return f && f->person && b->until > c->after_ms ? f : NULL;
}

static struct slot_range hull(struct slot_range a, struct slot_range b)
{
    int first = a.first < b.first ? a.first : b.first;
    int end = a.first + a.n > b.first + b.n ? a.first + a.n : b.first + b.n;
    return (struct slot_range){(slot_id)first, (uint16_t)(end - first)};
}

static bool is_newer(const struct collecting *c, const struct lineage_barrier *a,
                     const struct lineage_barrier *b)
{
    if (a->next_version != b->next_version)
        return a->next_version > b->next_version;
    if (a->until != b->until)
        return a->until > b->until;
    /* In the cut, any barrier with the whole key hides one that has only a digest. */
    return !erased_by(c, b) || (b->key.check == 0 && erased_by(c, a));
}

/* A fork leaves a barrier on both sides, and only the identity's side changes it afterwards. */
static void on_barrier(void *ctx, const struct lineage_barrier *b)
{
    struct collecting *c = ctx;
    if (!numbered_find(&c->sought, b->key.digest))
        return;
    struct sought *s = seek(c, b->key.digest);
    const struct lineage_barrier *was = &s->barrier;
    struct slot_range slots = s->has_key ? hull(was->key.slots, b->key.slots) : b->key.slots;
    if (!s->has_barrier || is_newer(c, b, was))
        *s = (struct sought){.barrier = *b, .has_key = true, .has_barrier = true};
    s->barrier.key.slots = slots;
}

static void on_erased_barrier(void *ctx, const struct lineage_barrier *b)
{
    if (erased_by(ctx, b))
        (void)seek(ctx, b->key.digest);
}

static void on_entry(void *ctx, struct lineage_key key, one_id profile, uint32_t version)
{
    const struct collecting *c = ctx;
    struct sought *s = numbered_find(&c->sought, key.digest);
    (void)profile;
    (void)version;
    if (s && !s->has_key)
        *s = (struct sought){.barrier.key = key, .has_key = true};
}

/* The receipt does not count former identities, which have no key of their own. */
static bool lacks_key(struct collecting *c, const struct forebear *f)
{
    const struct lineage_record *r = &f->record;
    size_t n_keys = 0;
    for (size_t i = 0; i < r->n_moved; i++) {
        if (is_later_free(c, &r->moved[i]) && !seek(c, r->moved[i].digest)->has_key)
            return true;
    }
    for (size_t i = 0; f->person && i < r->n_ids; i++)
        n_keys += seek(c, r->ids[i].key.digest)->has_key;
    return f->person && n_keys < r->n_ids && n_keys < f->person->receipt.identities;
}

/* A shard that has not seen the erase has no barrier, but still has the index entry. */
static void find_keys(struct collecting *c)
{
    bool is_any_missing = false;
    for (size_t i = 0; i < c->g->forebears.n; i++)
        seek_identities(c, forebear_at(c, i));
    for (size_t i = 0; next_shard(c, &i);)
        lineage_each_barrier(c->m, on_erased_barrier, c);
    for (size_t i = 0; next_shard(c, &i);)
        lineage_each_barrier(c->m, on_barrier, c);
    for (size_t i = 0; i < c->g->forebears.n && !is_any_missing; i++)
        is_any_missing = lacks_key(c, forebear_at(c, i));
    for (size_t i = 0; is_any_missing && next_shard(c, &i);)
        lineage_each_entry(c->m, on_entry, c);
}

/* Without the key nobody can tell whether the free left data. A digest that no record has says that
 * it may have. */
static void find_formers(struct collecting *c, struct lineage_record *r)
{
    for (struct lineage_move *move = r->moved; move < r->moved + r->n_moved; move++) {
        if (!is_later_free(c, move) || move->former)
            continue;
        const struct sought *s = seek(c, move->digest);
        move->former =
            s->has_key ? lineage_former(machine_of_one_id(c->later, r->id), r, move, s->barrier.key)
                       : hash_u64(move->digest);
    }
}

/* --- the bars --- */

static void keep_messages(struct collecting *c, one_id number)
{
    struct erased *e = c->e;
    struct messages *head = numbered_take(&e->messages, &e->arena, number, sizeof *head);
    for (size_t i = 0; next_shard(c, &i);) {
        struct arena_mark mark = arena_mark(&e->arena);
        struct bytes entries = lineage_messages(c->m, number, &e->arena);
        const struct messages *same = head;
        while (same && !bytes_equal(same->entries, entries))
            same = same->next;
        if (same) {
            arena_rewind(&e->arena, mark);
            continue;
        }
        struct messages *more = arena_must_zero(&e->arena, sizeof *more);
        *more = (struct messages){entries, head->next};
        head->next = more;
    }
}

/* The first bar of an identity stays, except that a later free has all that an earlier one had. */
static void add_bar(struct collecting *c, struct forebear *f, struct bar bar)
{
    struct bar *to = numbered_take(&f->bars, &c->e->arena, bar.key.digest, sizeof *to);
    if (to->person && !(to->is_former && bar.until > to->until))
        return;
    *to = bar;
    to->person = f->person;
    if (bar.messages && bar.messages != f->record.id)
        keep_messages(c, bar.messages);
}

/* A later barrier of the identity may end earlier: a forced link ends "forever". */
static void bar_held(struct collecting *c, struct forebear *f)
{
    keep_messages(c, f->record.id);
    for (size_t i = 0; i < f->record.n_ids; i++) {
        const struct lineage_id *id = &f->record.ids[i];
        const struct sought *s = seek(c, id->key.digest);
        const struct lineage_barrier *b = &s->barrier;
        struct bar bar = {
            .key = b->key, .until = person_until(f->person), .messages = f->record.id};
        if (b->erased && b->next_version > id->version && b->until < bar.until)
            bar.until = b->until;
        if (s->has_key)
            add_bar(c, f, bar);
    }
}

/* The barrier may be that of a later owner by now, so the free itself gives time and messages. */
static void bar_freed(struct collecting *c, const struct lineage_record *r)
{
    for (const struct lineage_move *move = r->moved; move < r->moved + r->n_moved; move++) {
        if (!is_later_free(c, move) || !move->former || !seek(c, move->digest)->has_key)
            continue;
        struct trail t = {.at = r->id, .digest = move->former};
        struct forebear *end = trail_follow(&t, c->g, true);
        if (end)
            add_bar(c, end,
                    (struct bar){.key = seek(c, move->digest)->barrier.key,
                                 .until = time_of_one_id(move->to),
                                 .messages = move->to,
                                 .is_former = true});
    }
}

/* For barriers that no record explains. */
static void bar_as_found(struct collecting *c, const struct lineage_barrier *b)
{
    struct forebear *f = erased_by(c, b);
    if (f)
        add_bar(c, f,
                (struct bar){.key = b->key,
                             .until = b->until,
                             .messages = b->messages,
                             .is_former = b->until != person_until(f->person)});
}

static void find_bars(struct collecting *c)
{
    for (size_t i = 0; i < c->g->forebears.n; i++) {
        struct forebear *f = forebear_at(c, i);
        find_formers(c, &f->record);
        if (f->person)
            bar_held(c, f);
    }
    for (size_t i = 0; i < c->g->forebears.n; i++)
        bar_freed(c, &forebear_at(c, i)->record);
    for (size_t i = 0; i < c->sought.n; i++)
        bar_as_found(c, &((const struct sought *)c->sought.items[i].value)->barrier);
}

enum error_code erased_collect(struct erased *e, struct offline *later, msec_t after_ms,
                               struct error *err)
{
    struct collecting c = {.e = e, .later = later, .after_ms = after_ms};
    c.g = arena_must_zero(&e->arena, sizeof *c.g);
    *(e->first ? &e->last->next : &e->first) = c.g;
    e->last = c.g;
    find_people(&c);
    if (c.g->forebears.n > 0) {
        find_forebears(&c);
        find_keys(&c);
        find_bars(&c);
    }
    arena_close(&c.arena);
    return offline_error(later, err);
}
