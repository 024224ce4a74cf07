#include "joining.h"

#include "replica_internal.h"

uint64_t replica_walk_back(const struct replica *r, uint64_t from, uint64_t to, uint64_t entries,
                           uint64_t bytes)
{
    uint64_t at = from, least = from > entries && from - entries > to ? from - entries : to;
    for (uint64_t sum = 0; at > least; at--) {
        const struct entry_slot *s = entries_get(&r->entries, at);
        if (!s || (sum += s->len) > bytes)
            break;
    }
    return at;
}

uint64_t replica_trailing_start(const struct replica *r, uint64_t bytes)
{
    uint64_t index = r->snapshot.index, start = replica_walk_back(r, index, 0, UINT64_MAX, bytes);
    return start == index && index > 0 ? index - 1 : start;
}

void joining_close(struct joinings *j)
{
    while (j->n > 0)
        snapshot_free(&j->list[--j->n].first);
}

static struct joinings *joinings_of(struct replica *r)
{
    struct joinings *j = &r->joinings;
    if (!replica_is_leader(r) || j->term != r->raft.current_term)
        joining_close(j);
    j->term = r->raft.current_term;
    return j;
}

/* 0 also for a replica that is not in the group. */
static uint64_t match_of(const struct replica *r, const struct joining *j)
{
    raft_index match;
    return raft_match_index(&r->raft, j->id, &match) == 0 ? match : 0;
}

/* A scrub's trim does not wait for followers. */
static void offer_again(const struct replica *r, const struct joining *j, struct message *m)
{
    struct raft_install_snapshot *s = &m->rm.install_snapshot;
    if (match_of(r, j) >= j->first.index || j->first.index < r->entries.first)
        return;
    s->last_index = j->first.index;
    s->last_term = j->first.term;
    s->conf_index = j->first.conf_index;
    m->conf = j->first.conf;
}

void joining_offer(struct replica *r, struct message *m)
{
    struct joinings *j = joinings_of(r);
    for (size_t i = 0; i < j->n; i++) {
        if (j->list[i].id == m->rm.server_id) {
            offer_again(r, &j->list[i], m);
            return;
        }
    }
    if (j->n < JOININGS_MAX && snapshot_copy(&j->list[j->n].first, &r->snapshot))
        j->list[j->n++].id = m->rm.server_id;
}

/* The log may drop the entries that the follower has or is fetching, except the last: its term is
 * still needed. */
static uint64_t may_trim(const struct replica *r, const struct joining *j)
{
    uint64_t match = match_of(r, j), has = match > j->first.index ? match : j->first.index;
    return has - 1;
}

static uint64_t lowest_trim(const struct replica *r, const struct joinings *j, uint64_t upto)
{
    for (size_t i = 0; i < j->n; i++) {
        uint64_t may = may_trim(r, &j->list[i]);
        upto = may < upto ? may : upto;
    }
    return upto;
}

void joining_cut(struct replica *r, struct raft_append_entries *a, uint64_t id)
{
    const struct joinings *j = joinings_of(r);
    for (size_t i = 0; i < j->n; i++) {
        const struct joining *one = &j->list[i];
        if (one->id == id && match_of(r, one) < one->first.index &&
            a->prev_log_index >= one->first.index)
            a->n_entries = 0;
    }
}

static bool is_over(const struct replica *r, const struct joining *j, uint64_t upto, uint64_t least)
{
    bool has_joined = match_of(r, j) >= j->first.index && may_trim(r, j) >= upto;
    return has_joined || may_trim(r, j) < least || !member_is_there(r, j->id);
}

void replica_keep_from(struct replica *r, uint64_t index)
{
    r->kept_from = index;
}

void replica_keep_for_child(struct replica *r, bool has_child, uint64_t pinned)
{
    r->has_child = has_child;
    r->pinned = pinned;
}

/* A reader that lags beyond the limits gets nothing, like a follower. */
static uint64_t reader_trim(const struct replica *r, uint64_t upto)
{
    if (r->kept_from < r->entries.first || r->kept_from > upto)
        return upto;
    uint64_t may = r->kept_from - 1;
    return replica_walk_back(r, upto, may, JOINING_ENTRIES_MAX, r->options.joining_bytes) == may
               ? may
               : upto;
}

uint64_t joining_trim(struct replica *r, uint64_t upto)
{
    struct joinings *j = joinings_of(r);
    uint64_t least = replica_walk_back(r, upto, lowest_trim(r, j, upto), JOINING_ENTRIES_MAX,
                                       r->options.joining_bytes);
    size_t kept = 0;
    for (size_t i = 0; i < j->n; i++) {
        if (is_over(r, &j->list[i], upto, least))
            snapshot_free(&j->list[i].first);
        else
            j->list[kept++] = j->list[i];
    }
    j->n = kept;
    uint64_t kept_upto = lowest_trim(r, j, reader_trim(r, upto));
    if (!r->has_child)
        return kept_upto;
    uint64_t window = replica_walk_back(r, upto, r->entries.first - 1, JOINING_ENTRIES_MAX,
                                        r->options.joining_bytes);
    return window < kept_upto ? window : kept_upto;
}

uint64_t joining_unpinned(const struct replica *r, uint64_t upto)
{
    if (r->pinned == 0 || r->pinned > upto)
        return upto;
    return (r->pinned > r->entries.first ? r->pinned : r->entries.first) - 1;
}
