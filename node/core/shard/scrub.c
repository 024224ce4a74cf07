#include "scrub.h"

#include <assert.h>

enum { LOOK_MS = 200 };

/* --- rounds --- */

static bool has_turn(enum scrub_phase phase)
{
    return phase >= SCRUB_INDEX && phase <= SCRUB_STATE;
}

static bool is_urgent(const struct scrub *k)
{
    const struct turn *t = k->group->turn;
    return pace_is_urgent(&t->board->pace, k->round.since_ms, t->now);
}

static void move(struct scrub *k, enum scrub_phase to)
{
    struct turn *t = k->group->turn;
    assert(to == SCRUB_IDLE || to == k->phase + 1);
    if (has_turn(k->phase) && !has_turn(to)) {
        board_charge_scrub(t->board, t->now - k->began_ms, t->now);
        board_give_scrub_turn(t->board);
    }
    if (k->applier->state)
        k->applier->state->is_file_claimed = false;
    k->phase = to;
    k->again_ms = 0;
}

static void notice_erasures(struct scrub *k, const struct state *s)
{
    uint64_t erasures = machine_erasures(s->machine);
    if (erasures <= k->next.erasures || erasures <= k->scrubbed)
        return;
    k->next.erasures = erasures;
    k->next.index = s->erased_at;
    if (k->next.since_ms == 0)
        k->next.since_ms = k->group->turn->now;
}

static void begin_round(struct scrub *k)
{
    struct turn *t = k->group->turn;
    if (!board_take_scrub_turn(t->board, k->next.since_ms, t->now))
        return;
    k->round = k->next;
    k->next.since_ms = 0;
    k->cursor = 0;
    k->began_ms = t->now;
    move(k, SCRUB_INDEX);
}

void scrub_abandon(struct scrub *k)
{
    msec_t now = k->group->turn->now;
    if (k->phase == SCRUB_IDLE)
        return;
    move(k, SCRUB_IDLE);
    k->next.since_ms = k->round.since_ms;
    k->again_ms = now + pace_retry_ms(&k->group->turn->board->pace, now - k->began_ms);
}

static void fail(struct scrub *k)
{
    k->has_failed = true;
    scrub_abandon(k);
}

/* @log scrubbed: The replica's files are clean of this many erasures. */
static void end_round(struct scrub *k)
{
    const struct turn *t = k->group->turn;
    move(k, SCRUB_IDLE);
    k->scrubbed = k->round.erasures;
    k->has_failed = false;
    log_event(t->board->log, LOG_LEVEL_INFO, "scrubbed", "shard=%u erasures=%llu ms=%lld",
              k->group->shard, (unsigned long long)k->scrubbed, (long long)(t->now - k->began_ms));
}

static struct mail *start_job(struct scrub *k, enum mail_kind kind)
{
    k->job_ms = k->group->turn->now;
    return turn_job(k->group->turn, kind, k->group->shard);
}

/* --- the index and the state --- */

static void ask_for_checkpoint(struct scrub *k)
{
    k->checkpoint->wants_whole_index = true;
    k->awaited = checkpoint_ask(k->checkpoint);
}

static void clean_index(struct scrub *k)
{
    struct turn *t = k->group->turn;
    enum index_scrubbed done = index_scrub(k->applier->state->index, &k->cursor, is_urgent(k));
    k->applier->is_published = false;
    applier_publish(k->applier);
    if (done == INDEX_SCRUB_LISTED) {
        scrub_abandon(k);
    } else if (done == INDEX_SCRUB_DONE) {
        move(k, SCRUB_CHECKPOINT);
        ask_for_checkpoint(k);
    } else {
        k->again_ms = t->now + 1;
        turn_due(t, k->again_ms);
    }
}

static void await_checkpoint(struct scrub *k)
{
    if (k->checkpoint->done < k->awaited)
        return;
    if (k->checkpoint->index_code == ERR_BUSY) {
        scrub_abandon(k);
        return;
    }
    if (k->checkpoint->index_code != ERR_OK) {
        fail(k);
        return;
    }
    if (index_has_stale_files(k->applier->state->index)) {
        ask_for_checkpoint(k);
        return;
    }
    move(k, SCRUB_STATE);
    k->failures = k->fold->failures;
    fold_ask(k->fold);
}

static void await_fold(struct scrub *k)
{
    if (k->fold->folded >= k->awaited)
        move(k, SCRUB_REPLACE);
    else if (k->fold->failures != k->failures)
        fail(k);
}

static void await_readers(struct scrub *k)
{
    if (k->fold->retired >= k->awaited)
        move(k, SCRUB_TRIM);
    else
        k->applier->state->is_file_claimed = is_urgent(k);
}

/* --- the log --- */

/* A follower goes on from the log only while that has the follower's last entry. So the erasure,
 * which will be trimmed, should not stay the last one: a command without effect follows it. */
static void pad_log(struct scrub *k, uint64_t applied)
{
    struct command same_day = {.type = COMMAND_DAY, .today = k->applier->today};
    if (!k->writes->flying && applied == k->next.index && k->padded != applied &&
        writes_propose(k->writes, &same_day, 1))
        k->padded = applied;
}

static bool waits_for_follower(const struct scrub *k, uint64_t last)
{
    const struct group *g = k->group;
    struct replica_member list[GROUP_MEMBERS_MAX];
    size_t n = g->role.leader ? replica_members(g->replica, list, GROUP_MEMBERS_MAX) : 0;
    for (const struct replica_member *m = list; m < list + n; m++) {
        if (m->id != g->id && m->match <= k->round.index && m->match < last &&
            pace_waits_for(&g->turn->board->pace, group_is_near(g, m->id), k->round.since_ms,
                           g->turn->now))
            return true;
    }
    return false;
}

static void trim(struct scrub *k)
{
    struct group *g = k->group;
    struct replica_status st;
    struct replica_effects effects = {0};
    uint64_t upto = k->round.index, durable = store_durable_index(k->applier->state->store);
    k->again_ms = g->turn->now + LOOK_MS;
    replica_get_status(g->replica, &st);
    if (st.first > upto) {
        struct mail *m = start_job(k, MAIL_FIND_COPIES);
        m->number = upto;
        m->flag = is_urgent(k);
    } else if (st.snapshot < upto) { /* the replica could not take the checkpoint at the time */
        (void)replica_checkpointed(g->replica, group_wake(g), durable, &effects);
    } else if (!waits_for_follower(k, st.last) && (!group_keeps(g, upto) || is_urgent(k))) {
        (void)replica_trim(g->replica, group_wake(g), upto, &effects);
    }
    group_perform(g, &effects);
}

/* --- steps --- */

void scrub_job_done(struct scrub *k, const struct mail *job)
{
    if (job->kind == MAIL_FIND_COPIES) {
        if (job->code == ERR_OK)
            move(k, SCRUB_LOG);
    } else if (job->code != ERR_OK) {
        fail(k);
    } else {
        end_round(k);
    }
    k->job_ms = 0;
}

static void advance(struct scrub *k)
{
    if (k->phase == SCRUB_IDLE)
        begin_round(k);
    if (k->phase == SCRUB_INDEX && k->applier->is_published)
        clean_index(k);
    if (k->phase == SCRUB_CHECKPOINT)
        await_checkpoint(k);
    if (k->phase == SCRUB_STATE)
        await_fold(k);
    if (k->phase == SCRUB_REPLACE)
        await_readers(k);
    if (k->phase == SCRUB_TRIM)
        trim(k);
    if (k->phase == SCRUB_LOG)
        start_job(k, MAIL_SCRUB_LOG)->number = k->round.erasures;
}

static msec_t waits_since(const struct scrub *k)
{
    return k->phase == SCRUB_IDLE ? k->next.since_ms : k->round.since_ms;
}

void scrub_step(struct scrub *k, bool is_interrupted)
{
    struct turn *t = k->group->turn;
    notice_erasures(k, k->applier->state);
    if (waits_since(k) == 0 || k->job_ms)
        return;
    if (is_interrupted) {
        scrub_abandon(k);
        return;
    }
    if (scrub_is_urgent(k))
        fold_hurry(k->fold);
    pad_log(k, k->applier->state->applied);
    if (t->now >= k->again_ms)
        advance(k);
    turn_due_at_tick(t, k->again_ms);
}

msec_t scrub_age_ms(const struct scrub *k)
{
    return waits_since(k) ? k->group->turn->now - waits_since(k) : 0;
}

bool scrub_is_urgent(const struct scrub *k)
{
    const struct turn *t = k->group->turn;
    return waits_since(k) && pace_is_urgent(&t->board->pace, waits_since(k), t->now);
}

bool scrub_is_late(const struct scrub *k)
{
    const struct turn *t = k->group->turn;
    return k->has_failed || pace_is_late(&t->board->pace, t->now - scrub_age_ms(k), t->now);
}
