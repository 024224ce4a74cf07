/* An erase is on both sides: each identity of an erased record has a barrier, and no barrier names
 * an erased profile that has content.
 *
 * A record has only digests, which are half of a barrier's key. So the pass first lists the digests
 * and then the barriers. A record is ERASED only after its barriers, which never go. */
#include "cross_internal.h"

#include <base/hash.h>

#include <stdlib.h>

/* Later ones are left out. */
enum { DIGESTS_MAX = 1 << 21 };
enum { DIGESTS_A_MEND = 1024 };

struct erased {
    uint64_t digest, check; /* check: of an older barrier at `shard`; 0: there is none */
    one_id profile;
    msec_t until;
    uint32_t version, identities;
    shard_id shard;
    bool is_barred;
};

static size_t count_of(const struct cross *x)
{
    return LIST_LEN(x->erased, struct erased);
}

void erases_add(struct cross *x, const Item *digest)
{
    size_t n = count_of(x);
    struct erased e = {.digest = digest->digest,
                       .profile = digest->profile,
                       .until = digest->until,
                       .version = digest->version,
                       .identities = (uint32_t)digest->identities};
    if (n < DIGESTS_MAX || LIST_AT(x->erased, struct erased)[n - 1].profile == e.profile)
        buf_put(&x->erased, &e, sizeof e);
}

static int by_digest(const void *a, const void *b)
{
    const struct erased *x = a, *y = b;
    return x->digest < y->digest ? -1 : x->digest > y->digest;
}

static int by_profile(const void *a, const void *b)
{
    const struct erased *x = a, *y = b;
    if (x->profile != y->profile)
        return x->profile < y->profile ? -1 : 1;
    return by_digest(a, b);
}

void erases_seek_barriers(struct cross *x)
{
    if (count_of(x) > 0)
        qsort(x->erased.data, count_of(x), sizeof(struct erased), by_digest);
}

void erases_see_barrier(struct cross *x, shard_id shard, const Item *barrier)
{
    struct erased *all = LIST_AT(x->erased, struct erased), key = {.digest = barrier->digest};
    size_t n = count_of(x);
    struct erased *e = n ? bsearch(&key, all, n, sizeof key, by_digest) : NULL;
    while (e && e > all && e[-1].digest == key.digest)
        e--;
    for (; e && e < all + n && e->digest == key.digest; e++) {
        if (barrier->version > e->version) {
            e->is_barred = true;
        } else if (barrier->check) {
            e->check = barrier->check;
            e->shard = shard;
        }
    }
}

void erases_regroup(struct cross *x)
{
    if (count_of(x) > 0)
        qsort(x->erased.data, count_of(x), sizeof(struct erased), by_profile);
}

/* A digest's slot depends on its namespace, which is unknown. An older barrier tells the shard,
 * unless a split has copied it. */
static void bar(struct inquiry *q, const struct erased *e)
{
    const struct schema *schema = q->x->o.schema;
    const Mend *mend = MEND(BAR, .digest = e->digest, .check = e->check, .version = e->version + 1,
                            .erased = e->profile, .until = e->until);
    bool is_placed = e->check && q->x->o.map->founding_shards == 0;
    if (is_placed)
        inquiry_mend(q, e->shard, mend);
    for (size_t i = 0; i < schema->n_namespaces && !is_placed; i++) {
        uint64_t hash = e->digest - hash_u64(schema->namespaces[i].id); /* see identity_digest */
        inquiry_mend(q, q->x->o.map->shard_of_slot[hash % SLOT_COUNT], mend);
    }
}

/* The digests of former identities have no barriers. They look like the others, and get some. */
static void judge_unbarred(struct inquiry *q)
{
    const struct erased *all = LIST_AT(q->x->erased, struct erased);
    q->verdict =
        (struct verdict){.kind = KIND_FORGET_LOST, .profile = q->item.profile, .is_certain = true};
    for (size_t i = q->item.other; i < count_of(q->x) && all[i].profile == q->item.profile; i++) {
        if (!all[i].is_barred)
            bar(q, &all[i]);
    }
}

bool erases_open_next(struct cross *x)
{
    const struct erased *all = LIST_AT(x->erased, struct erased);
    while (x->at < count_of(x)) {
        size_t first = x->at, barred = 0;
        for (; x->at < count_of(x) && all[x->at].profile == all[first].profile; x->at++)
            barred += all[x->at].is_barred;
        if (barred < all[first].identities && barred < x->at - first) {
            inquiry_open(x, judge_unbarred, 0,
                         &(Item){.profile = all[first].profile, .other = first});
            return true;
        }
    }
    return false;
}

void erases_forget_refused(struct inquiry *q)
{
    const struct erased *all = LIST_AT(q->x->erased, struct erased);
    uint64_t digests[DIGESTS_A_MEND];
    for (size_t at = 0; at < count_of(q->x);) {
        size_t n = 0;
        while (n < DIGESTS_A_MEND && at < count_of(q->x))
            digests[n++] = all[at++].digest;
        inquiry_mend(q, q->shard, MEND(FORGET, .digests = digests, .n_digests = n));
    }
}

void judge_barrier(struct inquiry *q)
{
    one_id erased = q->item.profile;
    const Record *r = inquiry_record(q, erased, 0, 0);
    if (!has_content(r) ||
        (r->state == STATE(MERGING) && inquiry_record(q, r->target, 0, erased)->has_absorbed))
        return;
    q->verdict = (struct verdict){.kind = KIND_ERASE_LOST, .profile = erased};
    if (!inquiry_thaw(q, erased, r))
        inquiry_mend(q, shard_of_profile(q, erased),
                     MEND(ERASE, .profile = erased, .epoch = r->epoch, .until = q->item.until));
}
