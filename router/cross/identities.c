/* Every identity has one effective holder, and its index entry leads there. */
#include "cross_internal.h"

#include <base/order.h>
#include <stdlib.h>

enum { MISPLACED_MAX = 1 << 21 };
/* The time in a One-ID may be a little ahead of the clocks. */
enum { CLOCK_MARGIN_MS = 1000 };
/* A displaced identity has at least this many holders until an older profile has it. */
enum { DISPLACED_VERSIONS = 3 };

static bool is_absorbed(struct inquiry *q, one_id profile, const Record *r)
{
    return r->state == STATE(MERGING) && inquiry_record(q, r->target, 0, profile)->has_absorbed;
}

/* A circle is noticed by coming back to a mark, which moves on after 1, 2, 4, ... hops. */
struct path_end identities_follow(struct inquiry *q, one_id from, uint64_t digest)
{
    struct path_end end = {0};
    one_id mark = 0;
    for (size_t hops = 1; from && from != mark; hops++) {
        const Record *r = inquiry_record(q, from, digest, 0);
        mark = (hops & (hops - 1)) == 0 ? from : mark;
        if (r->state == STATE(ABSENT))
            return end;
        end = (struct path_end){END_NOWHERE, from, r, max_u32(end.version, r->version),
                                end.is_unlisted || (!r->has_identity && !r->moved_to)};
        if (r->moved_to) {
            end.kind = r->is_freed ? END_FREED : END_NOWHERE;
            end.version = max_u32(end.version, r->version + 1);
            from = r->moved_to;
        } else if (r->state == STATE(REDIRECT) || (r->has_identity && is_absorbed(q, from, r))) {
            from = r->target;
        } else {
            if (r->has_identity && has_content(r))
                end.kind = END_HOLDER;
            else if (r->has_identity)
                end.kind = r->state == STATE(ERASING) ? END_ERASING : END_ERASED;
            return end;
        }
    }
    return (struct path_end){.version = end.version};
}

/* An identity as its index sees it. */
struct indexed {
    struct identity id;
    uint64_t digest;
    shard_id shard;
    const Index *index;
    struct path_end end;
    Index barrier; /* its own, or the one that the path's end calls for */
};

static struct indexed look_up(struct inquiry *q, struct identity id, const Index *index)
{
    struct indexed i = {.id = id,
                        .digest = identity_digest(id),
                        .shard = q->x->o.map->shard_of_slot[slot_of_identity(id)],
                        .index = index,
                        .barrier = *index};
    i.end = identities_follow(q, index->profile, i.digest);
    if (i.end.kind == END_ERASED && i.end.record->version >= index->next_version) {
        i.barrier.next_version = i.end.record->version + 1;
        i.barrier.erased = i.end.record->until ? i.end.profile : 0;
        i.barrier.until = i.end.record->until;
    } else if (i.end.kind == END_FREED && i.end.record->version + 1 >= index->next_version) {
        i.barrier.next_version = i.end.record->version + 2;
        i.barrier.erased = 0;
    }
    return i;
}

/* --- holders --- */

struct holding {
    one_id profile;
    const Record *record;
};

static void point_at(struct inquiry *q, const struct indexed *i, struct holding h, uint32_t version)
{
    if (version != h.record->version)
        inquiry_mend(q, shard_of_profile(q, h.profile),
                     MEND(RAISE, .profile = h.profile, .epoch = h.record->epoch,
                          .digest = i->digest, .version = version));
    inquiry_mend(q, i->shard,
                 MEND(POINT, .ns = i->id.ns, .value = binary_of_bytes(i->id.value),
                      .other = i->index->profile, .was_version = i->index->version,
                      .profile = h.profile, .version = version));
}

/* No version that a pointer or a barrier names is as high. */
static uint32_t unused_version(const struct indexed *i)
{
    return max_u32(max_u32(i->index->version, i->end.version) + 1, i->barrier.next_version);
}

static void disown(struct inquiry *q, const struct indexed *i, struct holding h, bool with_hashes)
{
    inquiry_mend(q, shard_of_profile(q, h.profile),
                 MEND(DISOWN, .profile = h.profile, .epoch = h.record->epoch, .digest = i->digest,
                      .with_hashes = with_hashes));
}

/* Has the identity left the holder by a free, which leaves its data behind? */
static bool was_freed(const struct inquiry *q, const struct indexed *i, struct holding h)
{
    const struct schema_namespace *ns = schema_namespace_by_id(q->x->o.schema, i->id.ns);
    if (i->barrier.erased == h.profile)
        return false;
    return !i->barrier.erased || i->barrier.last_free > h.record->last_free ||
           (ns && ns->keeps_newest &&
            i->barrier.next_version > h.record->version + DISPLACED_VERSIONS);
}

/* A profile merges only into an older one. If the identity went to a younger one, or is not its
 * strongest, an unlink may have taken it there, and only its own data was erased. */
static void judge_barred(struct inquiry *q, const struct indexed *i, struct holding h)
{
    bool is_freed = was_freed(q, i, h);
    one_id erased = i->barrier.erased;
    q->verdict =
        is_freed ? (struct verdict){.kind = KIND_FREE_LOST, .profile = h.profile}
                 : (struct verdict){.kind = KIND_ERASE_LOST, .profile = h.profile, .other = erased};
    if (!erased)
        q->verdict.id = i->id;
    if (inquiry_thaw(q, h.profile, h.record))
        return;
    bool is_whole = erased == h.profile || (erased < h.profile && h.record->is_strongest);
    if (is_freed)
        disown(q, i, h, true);
    else
        inquiry_mend(q, shard_of_profile(q, h.profile),
                     MEND(ERASE, .profile = h.profile, .epoch = h.record->epoch,
                          .digest = is_whole ? 0 : i->digest, .until = i->barrier.until));
}

/* The higher version keeps the identity. The other profile keeps its data, as after a free. */
static void judge_rivals(struct inquiry *q, const struct indexed *i, struct holding h)
{
    struct holding indexed = {i->end.profile, i->end.record};
    bool wins = h.record->version > indexed.record->version;
    struct holding keeper = wins ? h : indexed, other = wins ? indexed : h;
    q->verdict = (struct verdict){
        .kind = KIND_TWO_HOLDERS, .profile = other.profile, .other = keeper.profile, .id = i->id};
    if (inquiry_thaw(q, other.profile, other.record) ||
        inquiry_thaw(q, keeper.profile, keeper.record))
        return;
    point_at(q, i, keeper, max_u32(unused_version(i), keeper.record->version) + 1);
    disown(q, i, other, false);
}

static bool is_younger_than_erase(const struct indexed *i, one_id profile)
{
    msec_t made = ONE_ID_EPOCH_MS + (msec_t)one_id_lamport(profile);
    return i->barrier.erased && i->barrier.erased != profile &&
           made - CLOCK_MARGIN_MS > i->barrier.until;
}

/* The holder has the identity after a free that the index has missed, and so has none of the data
 * of the owner whom the entry names. Without the holder, that entry would dangle. */
static bool hides_lost_owner(const struct indexed *i, struct holding h)
{
    return i->index->profile && (i->end.kind == END_NOWHERE || i->end.is_unlisted) &&
           h.record->last_free > i->barrier.last_free;
}

static void judge_unreached(struct inquiry *q, const struct indexed *i, struct holding h)
{
    uint32_t version = h.record->version;
    bool is_barred = i->barrier.next_version > version, is_lost = hides_lost_owner(i, h);
    q->verdict = (struct verdict){.kind = KIND_ENTRY_WRONG,
                                  .profile = h.profile,
                                  .other = is_lost ? i->index->profile : 0,
                                  .id = i->id,
                                  .is_lost = is_lost};
    if (i->end.kind == END_ERASING) {
        q->verdict.id = (struct identity){0};
        return; /* its FORGET decides */
    }
    if (is_barred && inquiry_thaw(q, h.profile, h.record))
        return;
    /* An open merge goes on with the version that it has. */
    if (i->index->profile ? h.record->state == STATE(LIVE) : is_barred)
        version = max_u32(version, unused_version(i));
    point_at(q, i, h, version);
}

static void note_misplaced(struct cross *x, uint64_t digest)
{
    if (LIST_LEN(x->misplaced, uint64_t) < MISPLACED_MAX)
        buf_put(&x->misplaced, &digest, sizeof digest);
}

static void judge_holding(struct inquiry *q, struct identity id, one_id profile, uint32_t version)
{
    const Index *index = inquiry_index(q, id);
    if (index->profile == profile && index->version == version && index->next_version <= version)
        return;
    struct holding h = {profile, inquiry_record(q, profile, identity_digest(id), 0)};
    if (!has_content(h.record) || !h.record->has_identity || is_absorbed(q, profile, h.record))
        return;
    struct indexed i = look_up(q, id, index);
    bool is_reached = i.end.kind == END_HOLDER && i.end.profile == profile;
    bool is_barred = i.barrier.next_version > h.record->version;
    if (is_reached && !is_barred && !i.end.is_unlisted &&
        index->version + (index->profile != profile) <= h.record->version)
        return;
    if (is_barred && !is_younger_than_erase(&i, profile))
        judge_barred(q, &i, h);
    else if (i.end.kind == END_HOLDER && !is_reached)
        judge_rivals(q, &i, h);
    else
        judge_unreached(q, &i, h);
    if (!q->is_waiting)
        note_misplaced(q->x, i.digest);
}

void judge_holder(struct inquiry *q)
{
    judge_holding(q, (struct identity){q->item.ns, bytes_of_binary(q->item.value)}, q->item.profile,
                  q->item.version);
}

/* --- index entries --- */

void identities_seal(struct cross *x)
{
    if (x->misplaced.len > 0)
        qsort(x->misplaced.data, LIST_LEN(x->misplaced, uint64_t), sizeof(uint64_t), order_u64);
}

static bool is_misplaced(const struct cross *x, uint64_t digest)
{
    return x->misplaced.len > 0 &&
           bsearch(&digest, x->misplaced.data, LIST_LEN(x->misplaced, uint64_t), sizeof digest,
                   order_u64);
}

static bool is_held(struct path_end end)
{
    return end.kind == END_HOLDER || end.kind == END_ERASING;
}

/* A dangling entry leaves no barrier: a holder that this pass has missed would look freed. */
void judge_entry(struct inquiry *q)
{
    struct identity id = {q->item.ns, bytes_of_binary(q->item.value)};
    if (is_held(identities_follow(q, q->item.profile, identity_digest(id))) ||
        is_misplaced(q->x, identity_digest(id)))
        return;
    struct indexed i = look_up(q, id, inquiry_index(q, id));
    if (!i.index->profile || is_held(i.end))
        return;
    if (i.barrier.next_version > i.index->version || i.end.kind != END_NOWHERE)
        q->verdict = (struct verdict){.kind = KIND_FORGET_LOST, .profile = i.index->profile};
    else
        q->verdict = (struct verdict){
            .kind = KIND_ENTRY_DANGLING, .profile = i.index->profile, .id = id, .is_lost = true};
    bool is_erased = q->verdict.kind == KIND_FORGET_LOST && i.barrier.erased;
    inquiry_mend(q, i.shard,
                 MEND(RELEASE, .ns = id.ns, .value = q->item.value, .other = i.index->profile,
                      .was_version = i.index->version, .version = i.barrier.next_version,
                      .profile = i.end.profile, .erased = is_erased ? i.barrier.erased : 0,
                      .until = i.barrier.until));
}

/* --- differences of the link sums, most of which were changes between two shards' walks --- */

void judge_summed_holder(struct inquiry *q)
{
    struct path_end end = identities_follow(q, q->item.profile, q->item.digest);
    if (end.kind == END_HOLDER)
        judge_holding(q, identity_in(end.record), end.profile, end.record->version);
}

void judge_summed_entry(struct inquiry *q)
{
    struct path_end end = identities_follow(q, q->item.profile, q->item.digest);
    if (end.kind == END_HOLDER)
        judge_holding(q, identity_in(end.record), end.profile, end.record->version);
    if (is_held(end))
        return;
    const Answer *a =
        inquiry_ask(q, q->shard, QUESTION(INDEX, .digest = q->item.digest, .check = q->item.check));
    if (a->index && a->index->next_version <= q->item.version)
        q->verdict = (struct verdict){.kind = KIND_ENTRY_DANGLING};
}
