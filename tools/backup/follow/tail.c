/* Follows one shard's log. A mark at the leader tells how far the archive is, and moves the shard's
 * clock. The pulls behind it take the entries up to there. */
#include "follow_internal.h"

#include <cluster/generation.h>
#include <state/batch.h>

#include <assert.h>

enum {
    HINT_MS = 5,         /* before the leader that a node has named is asked */
    RIVAL_MS = 500,      /* between claims, while another writer's lease lasts */
    WARN_MS = 5000,      /* a failover is no news */
    JUST_MARKED_MS = 200 /* no leader falls behind in this time */
};

static const struct map_shard *place_of(const struct follow *f, const struct tail *t)
{
    return &f->map.shards[t->shard];
}

static void end_ask(struct follow *f, struct tail *t, msec_t pause_ms)
{
    assert(t->ask.id != 0 && (t->is_marking || f->n_pulls > 0));
    f->n_pulls -= !t->is_marking;
    ask_end(f, &t->ask, pause_ms);
}

static void fail_as_foreign(struct follow *f, const struct tail *t)
{
    struct error err;
    (void)error_set(&err, ERR_MISMATCH,
                    "the log of shard %u does not continue the archive, which is of another or an "
                    "earlier cluster of this name: restore from it, or back up to another URL",
                    t->shard);
    follow_fail(f, &err);
}

/* --- failures --- */

static node_id next_holder(const struct map_shard *place, node_id after)
{
    size_t i = 0;
    while (i < place->n_holders && place->holders[i].node != after)
        i++;
    return place->holders[i + 1 < place->n_holders ? i + 1 : 0].node;
}

/* @log shard_unreachable: The backup cannot read a shard's log. Action: Run `oneidctl check`. */
static void note_failure(struct follow *f, struct tail *t, const struct error *why)
{
    if (t->failing_ms == 0)
        t->failing_ms = f->now;
    bool is_final = why->code == ERR_CONFLICT || why->code == ERR_DENIED;
    if (is_final || (!f->o.is_following && f->now - t->failing_ms >= FOLLOW_PATIENCE_MS)) {
        struct error err = *why;
        if (!is_final)
            (void)error_wrap(&err, "shard %u cannot be backed up; see oneidctl check", t->shard);
        follow_fail(f, &err);
    } else if (!t->has_warned && f->now - t->failing_ms >= WARN_MS) {
        t->has_warned = true;
        log_event(f->o.log, LOG_LEVEL_WARN, "shard_unreachable", "shard=%u code=%s text=\"%s\"",
                  t->shard, error_name(why->code), why->msg);
    }
    follow_want_map(f);
}

/* @log shard_reached: The backup reads the shard's log again. */
static void note_success(struct follow *f, struct tail *t)
{
    if (t->has_warned)
        log_event(f->o.log, LOG_LEVEL_INFO, "shard_reached", "shard=%u", t->shard);
    t->failing_ms = 0;
    t->has_warned = false;
}

/* A leader that got its state lately has a short log. So there is a gap only if all lack it.
 * @log log_gap: Nodes have trimmed log entries that the archive lacks. The times until the next
 * full copy cannot be restored. Action: If a following backup lags, raise `log_join_mb`. */
static void try_next_replica(struct follow *f, struct tail *t)
{
    if (++t->n_trimmed <= place_of(f, t)->n_holders)
        return;
    log_event(f->o.log, f->o.is_following ? LOG_LEVEL_WARN : LOG_LEVEL_INFO, "log_gap",
              "shard=%u index=%llu text=\"the nodes have trimmed their logs; the times until the "
              "next copies cannot be restored\"",
              t->shard, (unsigned long long)t->pulled.index);
    t->n_trimmed = 0;
    t->phase = TAIL_BEGINNING;
    bases_cut_off(f);
}

void tail_refused(struct follow *f, struct tail *t, const struct error *why, node_id leader)
{
    if (why->code == ERR_WRONG_SHARD && !t->is_marking) { /* the map will name its child */
        end_ask(f, t, FOLLOW_AGAIN_MS);
        note_failure(f, t, why);
        return;
    }
    if (!t->is_marking && (why->code == ERR_TOO_OLD || t->n_trimmed > 0)) {
        end_ask(f, t, 0);
        if (t->is_checked)
            try_next_replica(f, t);
        t->is_checked = true; /* only the archive's last entry may be gone */
        return;
    }
    bool has_hint = leader != 0 && leader != t->ask.node;
    end_ask(f, t, has_hint && t->failing_ms == 0 ? HINT_MS : FOLLOW_AGAIN_MS);
    t->leader = has_hint ? leader : next_holder(place_of(f, t), t->ask.node);
    t->marked_ms = 0;
    t->wants_mark = true;
    t->is_checked = false;
    note_failure(f, t, why);
}

/* --- marks --- */

static void send_mark(struct follow *f, struct tail *t)
{
    bool is_last = f->phase == FOLLOW_RELEASING;
    bool goes_on = f->o.is_following && f->error.code == ERR_OK;
    Oneid__V1__ArchiveMark mark = {GENERATED(archive_mark),
                                   .archive = f->o.archive,
                                   .writer = f->writer,
                                   .index = t->begun_at > t->stored.index ? t->begun_at
                                                                          : t->stored.index,
                                   .restorable_ms = f->restorable_ms,
                                   .is_holding = !is_last || goes_on,
                                   .is_following = f->o.is_following,
                                   .lease_ms = is_last ? 0 : (uint32_t)follow_lease_ms(f),
                                   .is_claim = t->phase == TAIL_CLAIMING,
                                   .replaces = t->rival,
                                   .place = f->o.place,
                                   .prune = bases_prune_state(f)};
    t->is_marking = true;
    t->wants_mark = t->has_new_cycle = false;
    t->owes_pull = t->wants_pull;
    ask_send(f, &t->ask, t->leader, t->shard, &(Oneid__V1__Pull){GENERATED(pull), .mark = &mark});
}

/* The shard's clock hardly moves while it is ahead, so the archiver measures too. */
static bool is_lease_over(const struct tail *t, const Oneid__V1__ArchiveMark *mark)
{
    return mark->heard_ms + mark->lease_ms <= t->clock_ms ||
           (t->rival_heard_ms == mark->heard_ms &&
            t->ask.sent_ms - t->rival_met_ms >= mark->lease_ms);
}

/* Shard 0 decides who writes the archive. The others follow.
 * @log archive_taken: The backup waits to see whether the archive's last writer still runs. */
static void meet_rival(struct follow *f, struct tail *t, const Oneid__V1__ArchiveMark *mark)
{
    struct error err;
    if (t->shard != 0 || is_lease_over(t, mark)) {
        t->rival = mark->writer;
        return;
    }
    if (t->rival_heard_ms != 0 && t->rival_heard_ms != mark->heard_ms) {
        (void)error_set(
            &err, ERR_BUSY,
            "another oneid-backup is writing this archive: stop it, or use another URL");
        follow_fail(f, &err);
    } else if (t->rival_heard_ms == 0) {
        t->rival_met_ms = f->now;
        log_event(f->o.log, LOG_LEVEL_INFO, "archive_taken",
                  "text=\"waiting up to %u s to see whether its last writer still runs\"",
                  mark->lease_ms / 1000);
    }
    t->rival_heard_ms = mark->heard_ms;
    t->ask.due_ms = f->now + RIVAL_MS;
}

static void on_marked(struct follow *f, struct tail *t, const Oneid__V1__Marked *m)
{
    bool is_taken = m->mark && m->mark->writer == f->writer;
    t->clock_ms = m->clock_ms;
    f->newest_ms = m->clock_ms > f->newest_ms ? m->clock_ms : f->newest_ms;
    if (f->phase == FOLLOW_RELEASING) {
        if (!is_taken || m->mark->lease_ms == 0)
            t->phase = TAIL_RELEASED;
    } else if (is_taken) {
        t->marked_ms = f->now;
        t->marked_index = m->mark->index;
        f->replaced_ms = t->shard == 0 ? m->replaced_ms : f->replaced_ms;
        t->forgets_from_ms = m->forgets_from_ms;
        t->phase = t->phase == TAIL_CLAIMING ? TAIL_CLAIMED : t->phase;
        if (t->phase == TAIL_CLAIMED && f->phase > FOLLOW_LOOKING)
            tail_continue(f, t);
        if (t->ask.sent_ms + follow_lease_ms(f) > f->lease_end_ms)
            f->lease_end_ms = t->ask.sent_ms + follow_lease_ms(f);
    } else if (t->phase != TAIL_CLAIMING) {
        follow_restart(f, "a shard knows another writer of the archive, or none");
    } else if (m->mark) {
        meet_rival(f, t, m->mark);
    }
}

/* Is the shard the child of one whose log is followed from before the fork? */
static bool follows_parent(const struct follow *f, const struct tail *t)
{
    const struct map_origin *origin = &place_of(f, t)->origin;
    const struct tail *parent = &f->tails[origin->parent];
    if (origin->split == 0 || generation_of_epoch(origin->split) != f->generation)
        return false;
    return parent->phase <= TAIL_FORKING ||
           (parent->pulled.index != 0 && parent->stored.index < origin->index);
}

/* A rival may have taken over and stored rounds since the last mark. So a new one decides. */
static void doubt(struct follow *f, struct tail *t)
{
    if (t->doubted_ms != 0 && t->ask.sent_ms >= t->doubted_ms) {
        fail_as_foreign(f, t);
        return;
    }
    t->doubted_ms = t->doubted_ms ? t->doubted_ms : f->now;
    t->wants_mark = true;
}

/* No round is stored before each shard has a mark with an index. So a shard without one has
 * another history, unless it has forgotten the archive. */
void tail_continue(struct follow *f, struct tail *t)
{
    struct archive_point end = f->jobs[LANE_LOG].ends[t->shard];
    if (t->phase != TAIL_CLAIMED)
        return;
    bool may_be_forgotten = t->forgets_from_ms != 0 && t->forgets_from_ms <= end.clock_ms;
    if (end.index != 0 && t->marked_index == 0 && !may_be_forgotten) {
        doubt(f, t);
        return;
    }
    t->stored = t->pulled = end;
    t->wants_pull = true;
    if (end.index != 0) {
        t->phase = TAIL_FOLLOWING;
    } else if (follows_parent(f, t)) {
        t->phase = TAIL_FORKING;
    } else {
        t->phase = TAIL_BEGINNING;
        bases_cut_off(f);
    }
}

/* --- entries --- */

static void send_pull(struct follow *f, struct tail *t)
{
    const struct map_shard *place = place_of(f, t);
    node_id node =
        t->n_trimmed > 0 ? place->holders[(t->n_trimmed - 1) % place->n_holders].node : t->leader;
    Oneid__V1__Pull pull = {GENERATED(pull), .slots = t->range.n,
                            .from =
                                t->phase == TAIL_FOLLOWING ? t->pulled.index + t->is_checked : 0};
    assert(f->n_pulls < FOLLOW_PULLS_MAX);
    t->is_marking = t->owes_pull = false;
    f->n_pulls++;
    ask_send(f, &t->ask, node, t->shard, &pull);
}

static struct archive_point point_of(const Oneid__V1__Pulled *p)
{
    return (struct archive_point){p->applied, p->clock_ms, p->digest, p->erasures};
}

static void begin(struct tail *t, const Oneid__V1__Pulled *p)
{
    assert(t->entries.len == 0 && t->storing.len == 0); /* no part of a round spans a gap */
    t->pulled = point_of(p);
    t->begun_at = p->applied;
    t->phase = TAIL_FOLLOWING;
    t->is_checked = t->wants_mark = t->wants_pull = true;
}

/* The parent's log stands for the entries so far. */
static void begin_at_fork(const struct follow *f, struct tail *t, const Oneid__V1__Pulled *p)
{
    const struct map_origin *origin = &place_of(f, t)->origin;
    assert(t->entries.len == 0 && t->pulled.index == 0);
    t->fork = (struct archive_fork){.split = origin->split,
                                    .parent_index = origin->index,
                                    .index = p->forked_at,
                                    .clock_ms = p->forked_ms,
                                    .parent = origin->parent,
                                    .border = t->range.first};
    t->pulled = (struct archive_point){.index = p->forked_at, .clock_ms = p->forked_ms};
    t->begun_at = p->forked_at;
    t->phase = TAIL_FOLLOWING;
    t->is_checked = t->wants_mark = t->wants_pull = true;
}

/* A MIRROR after the fork does nothing, and its time is not the shard's. So it counts as Raft's. */
static struct bytes next_entry(struct follow *f, const struct tail *t, struct reader *r)
{
    struct bytes entry = reader_bytes(r);
    bool is_mirror = place_of(f, t)->origin.split != 0 && entry_mirror(entry, &f->arena);
    return is_mirror ? bytes_of(NULL, 0) : entry;
}

/* 0: an entry of Raft. */
static msec_t time_of(struct bytes entry)
{
    struct entry_reader r;
    return entry_open(entry, &r) ? r.time_ms : 0;
}

/* Takes the entry at `pulled` from `r`. A cluster whose folders were put back has a later one
 * there, or a leader without any. A node that has not applied the mark has started again. */
static bool is_same_log(struct follow *f, struct tail *t, const Oneid__V1__Pulled *p,
                        struct reader *r)
{
    if (reader_left(r) == 0)
        return p->last >= t->pulled.index || t->marked_ms == 0 || p->clock_ms < t->clock_ms ||
               t->ask.sent_ms - t->marked_ms > JUST_MARKED_MS || t->ask.node != t->leader;
    t->is_checked = true;
    return time_of(next_entry(f, t, r)) <= t->pulled.clock_ms;
}

/* A restore reads the rounds once, so a child's entries must not precede its parent's FORK. */
static bool has_room(const struct follow *f, const struct tail *t)
{
    const struct map_origin *origin = &place_of(f, t)->origin;
    return f->buffered_bytes < ARCHIVE_ROUND_BYTES &&
           f->tails[origin->parent].pulled.index >= origin->index;
}

static void take_entries(struct follow *f, struct tail *t, const Oneid__V1__Pulled *p,
                         struct reader *r)
{
    while (reader_left(r) > 0 && has_room(f, t)) {
        struct bytes entry = next_entry(f, t, r);
        size_t before = t->entries.len;
        if (!r->ok)
            return;
        if (before == 0)
            t->first = t->pulled.index + 1;
        buf_put_bytes(&t->entries, entry);
        f->buffered_bytes += t->entries.len - before;
        f->cycle_bytes += t->entries.len - before;
        msec_t time_ms = time_of(entry);
        t->pulled = (struct archive_point){
            .index = t->pulled.index + 1,
            .clock_ms = time_ms > t->pulled.clock_ms ? time_ms : t->pulled.clock_ms,
            .digest = t->pulled.index + 1 == p->applied ? p->digest : 0,
            .erasures = p->erasures};
    }
}

static void on_pulled(struct follow *f, struct tail *t, const Oneid__V1__Pulled *p)
{
    struct reader r = reader_of(bytes_of_binary(p->entries));
    if (t->phase == TAIL_FORKING) {
        if (p->forked_at != 0)
            begin_at_fork(f, t, p);
        else
            t->wants_mark = true; /* this replica is behind */
        return;
    }
    if (t->phase == TAIL_BEGINNING) {
        if (p->applied > t->pulled.index && p->clock_ms >= t->clock_ms)
            begin(t, p);
        else
            t->wants_mark = true; /* this replica is behind */
        return;
    }
    assert(t->phase == TAIL_FOLLOWING);
    if (!t->is_checked && !is_same_log(f, t, p, &r)) {
        fail_as_foreign(f, t);
    } else if (p->entries.len == 0 && t->n_trimmed > 0) {
        try_next_replica(f, t);
    } else {
        take_entries(f, t, p, &r);
        t->n_trimmed = 0;
        t->is_proven = t->is_proven || (t->is_checked && t->marked_index != 0);
        bool is_behind = t->pulled.index < p->applied || t->pulled.clock_ms < t->clock_ms;
        t->wants_pull = is_behind || t->has_new_cycle;
        if (is_behind && p->entries.len == 0) {
            t->wants_mark = true;
            t->ask.due_ms = f->now + FOLLOW_AGAIN_MS;
        }
    }
}

/* --- steps --- */

void tail_receive(struct follow *f, struct tail *t, const struct envelope *e)
{
    struct error err;
    const Oneid__V1__Marked *marked = t->is_marking ? ask_read_marked(f, e, &err) : NULL;
    const Oneid__V1__Pulled *pulled = t->is_marking ? NULL : ask_read_pulled(f, e, &err);
    if (!marked && !pulled) {
        tail_refused(f, t, &err, err.code == ERR_NOT_LEADER ? (node_id)e->items : 0);
        return;
    }
    end_ask(f, t, 0);
    if (pulled || t->phase == TAIL_CLAIMING)
        note_success(f, t);
    if (marked)
        on_marked(f, t, marked);
    else
        on_pulled(f, t, pulled);
}

static bool must_mark(const struct follow *f, const struct tail *t)
{
    if (f->phase == FOLLOW_RELEASING)
        return t->phase != TAIL_RELEASED;
    if (t->phase == TAIL_CLAIMING)
        return t->shard == 0 || f->tails[0].phase != TAIL_CLAIMING;
    return t->wants_mark;
}

static bool may_pull(const struct follow *f, const struct tail *t)
{
    if (f->phase == FOLLOW_RELEASING || f->n_pulls >= FOLLOW_PULLS_MAX)
        return false;
    if (t->phase == TAIL_BEGINNING) /* the entries before the gap go first */
        return t->entries.len == 0 && t->storing.len == 0;
    if (t->phase == TAIL_FORKING)
        return true;
    /* No round makes room until all tails are proven, and the proof needs none. */
    return t->phase == TAIL_FOLLOWING && t->wants_pull && (has_room(f, t) || !t->is_proven);
}

void tail_step(struct follow *f, struct tail *t)
{
    struct error err;
    if (ask_is_late(f, &t->ask, &err))
        tail_refused(f, t, &err, 0);
    if (t->ask.id != 0 || !follow_is_due(f, t->ask.due_ms))
        return;
    bool is_pulls_turn = t->owes_pull && t->marked_ms != 0 && may_pull(f, t);
    if (must_mark(f, t) && !is_pulls_turn)
        send_mark(f, t);
    else if (may_pull(f, t))
        send_pull(f, t);
}
