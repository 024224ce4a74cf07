/* Every merge is on both sides: the winner lists the loser as absorbed, and the loser is a
 * tombstone, or is about to become one, or is gone. */
#include "cross_internal.h"

static bool is_erased(const Record *r)
{
    return r->state == STATE(ERASING) || r->state == STATE(ERASED);
}

/* A target is older than its tombstone, so this ends. */
static bool leads_nowhere(struct inquiry *q, one_id profile, const Record *r)
{
    while (r->state == STATE(REDIRECT) && r->target < profile) {
        profile = r->target;
        r = inquiry_record(q, profile, 0, 0);
    }
    return r->state == STATE(ABSENT);
}

/* The end of the merges that took a tombstone's data on. NULL: one of them is lost. */
static const Record *last_winner(struct inquiry *q, one_id profile, const Record *r)
{
    while (r->state == STATE(REDIRECT)) {
        one_id target = r->target;
        if (target >= profile || !(r = inquiry_record(q, target, 0, profile))->has_absorbed)
            return NULL;
        profile = target;
    }
    return r;
}

/* The winner's data is lost, so the loser has the last copy, and the winner's tombstone must go.
 * judge_tombstone sees that only if the crossings show a loss. They do not for a merge within a
 * shard whose sides have split since. */
static void judge_lost_winner(struct inquiry *q, one_id winner, const Record *w)
{
    if (q->x->balance == BALANCE_UNEVEN || !leads_nowhere(q, winner, w))
        return;
    q->verdict = (struct verdict){
        .kind = KIND_MERGE_LOST, .profile = winner, .other = w->target, .is_lost = true};
    inquiry_command(q, COMMAND_DROP, winner, 0);
}

void judge_absorbed(struct inquiry *q)
{
    one_id winner = q->item.profile, loser = q->item.other;
    const Record *l = inquiry_record(q, loser, 0, 0);
    if (!has_content(l) || l->target == winner)
        return;
    const Record *w = inquiry_record(q, winner, 0, loser);
    if (!w->has_absorbed)
        return;
    bool was_erased = is_erased(w);
    if (w->state == STATE(REDIRECT)) {
        struct path_end end = identities_follow(q, winner, l->digest);
        /* A lost unlink may have taken that identity out of the loser before its merge. */
        const Record *last = end.kind == END_NOWHERE ? last_winner(q, winner, w) : NULL;
        if (!last && (end.kind == END_NOWHERE || end.profile == loser)) {
            judge_lost_winner(q, winner, w);
            return;
        }
        was_erased = last ? is_erased(last) : end.kind == END_ERASING || end.kind == END_ERASED;
    }
    q->verdict = (struct verdict){.kind = KIND_FREEZE_LOST, .profile = loser, .other = winner};
    if (!was_erased)
        q->verdict.id = identity_in(l);
    inquiry_mend(q, shard_of_profile(q, loser),
                 MEND(BURY, .profile = loser, .epoch = l->epoch, .other = winner,
                      .erased = was_erased ? winner : 0));
}

/* A tombstone may outlive its target. So a missing target counts as lost only if the shards' counts
 * of merges say that something is. */
void judge_tombstone(struct inquiry *q)
{
    one_id loser = q->item.profile, winner = q->item.other;
    const Record *w = inquiry_record(q, winner, 0, loser);
    if (w->has_absorbed || (w->state == STATE(ABSENT) && q->x->balance != BALANCE_UNEVEN))
        return;
    const Record *l = inquiry_record(q, loser, 0, 0);
    if (l->state != STATE(REDIRECT) || l->target != winner ||
        (w->state == STATE(ABSENT) && (l->is_due || l->is_claim)))
        return;
    /* The winner may have taken the data on to a shard that still has it. */
    struct path_end end = {0};
    if (w->state == STATE(REDIRECT))
        end = identities_follow(q, winner, l->digest);
    bool has_gone_on = end.kind != END_NOWHERE && end.version > l->version + 1;
    q->verdict = (struct verdict){.kind = KIND_MERGE_LOST,
                                  .profile = loser,
                                  .other = winner,
                                  .is_lost = !has_gone_on && !l->is_claim && !is_erased(w)};
    if (has_gone_on)
        inquiry_mend(q, shard_of_profile(q, winner),
                     MEND(ADOPT, .profile = winner, .epoch = w->epoch, .other = loser));
    else
        inquiry_command(q, COMMAND_DROP, loser, 0);
}
