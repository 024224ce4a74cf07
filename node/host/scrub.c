#include "transfer.h"

#include <assert.h>

enum { LOOK_MS = 200 };

/* --- the node's turn --- */

static const struct pace *pace_of(const struct shard *s)
{
    return &s->shared->scrubs.pace;
}

void scrub_charge(struct host_shared *h, msec_t work_ms)
{
    (void)pthread_mutex_lock(&h->scrubs.lock);
    pace_charge(&h->scrubs.pace, work_ms, clock_mono_ms());
    (void)pthread_mutex_unlock(&h->scrubs.lock);
}

static bool take_turn(struct shard *s, msec_t now)
{
    struct scrub_pace *p = &s->shared->scrubs;
    (void)pthread_mutex_lock(&p->lock);
    bool is_taken = pace_take(&p->pace, s->scrub.next.since_ms, now);
    (void)pthread_mutex_unlock(&p->lock);
    return is_taken;
}

static void give_turn(struct shard *s)
{
    struct scrub_pace *p = &s->shared->scrubs;
    scrub_charge(s->shared, clock_mono_ms() - s->scrub.began_ms);
    (void)pthread_mutex_lock(&p->lock);
    pace_give(&p->pace);
    (void)pthread_mutex_unlock(&p->lock);
}

/* --- rounds --- */

static bool has_turn(enum scrub_phase phase)
{
    return phase >= SCRUB_INDEX && phase <= SCRUB_STATE;
}

static void move(struct shard *s, enum scrub_phase to)
{
    assert(to == SCRUB_IDLE || to == s->scrub.phase + 1);
    if (has_turn(s->scrub.phase) && !has_turn(to))
        give_turn(s);
    s->scrub.phase = to;
    s->scrub.again_ms = 0;
    atomic_store(&s->is_file_claimed, false);
}

void scrub_notice(struct shard *s)
{
    struct scrub_goal *next = &s->scrub.next;
    uint64_t erasures = machine_erasures(s->machine);
    if (erasures <= next->erasures || erasures <= s->scrub.scrubbed)
        return;
    next->erasures = erasures;
    next->index = s->applied;
    if (next->since_ms == 0)
        next->since_ms = clock_mono_ms();
}

static void begin_round(struct shard *s, msec_t now)
{
    struct scrub *k = &s->scrub;
    k->again_ms = now + LOOK_MS / 4;
    if (!take_turn(s, now))
        return;
    k->round = k->next;
    k->next.since_ms = 0;
    k->cursor = 0;
    k->began_ms = now;
    move(s, SCRUB_INDEX);
}

/* The next round takes over its erasures. */
static void abandon(struct shard *s)
{
    struct scrub *k = &s->scrub;
    msec_t now = clock_mono_ms();
    move(s, SCRUB_IDLE);
    k->next.since_ms = k->round.since_ms;
    k->again_ms = now + pace_retry_ms(now - k->began_ms);
}

static void fail(struct shard *s)
{
    s->scrub.has_failed = true;
    abandon(s);
}

void scrub_log_failure(struct host_shared *h, const struct error *err)
{
    log_event(h->log, LOG_LEVEL_ERROR, "scrub_postponed",
              "code=%s action=\"free space or mend the disk; it is tried again\" text=\"%s\"",
              error_name(err->code), err->msg);
}

void scrub_close(struct shard *s)
{
    if (s->scrub.phase != SCRUB_IDLE && s->scrub.phase != SCRUB_LOG)
        abandon(s);
}

static bool is_urgent(const struct shard *s, msec_t now)
{
    return pace_is_urgent(pace_of(s), s->scrub.round.since_ms, now);
}

static bool is_interrupted(const struct shard *s)
{
    return s->stopping || install_is_pending(s);
}

/* Takes the descriptor of a replaced file, or -1: the checkpoint thread closes it. */
static void free_file(struct outbox *to_checkpoint, int fd)
{
    if (fd < 0)
        return;
    struct message *m = message_new(MESSAGE_FREE_FILE);
    m->n = (size_t)fd;
    message_send(to_checkpoint, m);
}

static void interrupt(struct shard *s)
{
    if (s->scrub.phase == SCRUB_STATE || s->scrub.phase == SCRUB_REPLACE)
        free_file(s->to_checkpoint, store_rewrite_abandon(s->store));
    scrub_close(s);
}

/* --- the index --- */

static void clean_index(struct shard *s, msec_t now)
{
    enum index_scrubbed done = index_scrub(s->index, &s->scrub.cursor, is_urgent(s, now));
    if (done == INDEX_SCRUB_LISTED)
        abandon(s);
    if (done != INDEX_SCRUB_DONE)
        return;
    move(s, SCRUB_CHECKPOINT);
    if (s->dirty_since == 0)
        s->dirty_since = now;
}

void scrub_checkpoint_begun(struct shard *s)
{
    if (s->scrub.phase == SCRUB_CHECKPOINT)
        move(s, SCRUB_SAVING);
}

void scrub_checkpoint_done(struct shard *s, bool is_index_saved)
{
    if (s->scrub.phase != SCRUB_SAVING)
        return;
    if (is_index_saved)
        move(s, SCRUB_STATE);
    else
        fail(s);
}

/* --- the state --- */

/* While readers delay the replacement, the new file only follows the checkpoints. */
static bool can_copy(const struct shard *s)
{
    if (s->checkpointing)
        return false;
    if (s->scrub.phase == SCRUB_REPLACE)
        return s->scrub.copied != store_durable_index(s->store) || !store_has_readers(s->store);
    return s->scrub.phase == SCRUB_STATE;
}

bool scrub_copy(struct shard *s, msec_t now)
{
    bool yields = s->scrub.yields;
    s->scrub.yields = false;
    if (yields || !can_copy(s))
        return false;
    struct message *m = message_new(MESSAGE_REWRITE);
    m->shard = s;
    s->checkpointing = true;
    s->scrub.step_ms = now;
    message_send(s->to_checkpoint, m);
    return true;
}

static void replace_state(struct shard *s)
{
    struct error err;
    int old_fd;
    if (s->scrub.phase == SCRUB_STATE)
        move(s, SCRUB_REPLACE);
    enum error_code rc = store_rewrite_finish(s->store, &old_fd, &err);
    free_file(s->to_checkpoint, old_fd);
    if (rc == ERR_OK) {
        move(s, SCRUB_TRIM);
    } else if (rc == ERR_BUSY) {
        s->scrub.copied = store_durable_index(s->store);
    } else if (rc == ERR_DISK_FULL) {
        scrub_log_failure(s->shared, &err);
        fail(s);
    } else {
        damage_found(s, "scrub_failed", &err);
    }
}

void scrub_copied(struct shard *s, const struct message *m)
{
    s->checkpointing = false;
    s->scrub.yields = true;
    if (!has_turn(s->scrub.phase))
        scrub_charge(s->shared, clock_mono_ms() - s->scrub.step_ms);
    if (m->code != ERR_OK)
        fail(s);
    else if (m->n)
        replace_state(s);
}

/* --- the log --- */

/* A follower goes on from the log only while that has the follower's last entry. So the erasure,
 * which will be trimmed, shall not stay the last one: a command without effect follows it. */
static void pad_log(struct shard *s)
{
    struct scrub *k = &s->scrub;
    if (!s->leader || s->flying || s->applied != k->next.index || k->padded == s->applied)
        return;
    k->padded = s->applied;
    shard_propose(s, &(struct command){.type = COMMAND_DAY, .today = machine_today(s->machine)});
}

static bool waits_for_follower(const struct shard *s, uint64_t last, msec_t now)
{
    const struct scrub_goal *g = &s->scrub.round;
    struct replica_member list[VIEW_MEMBERS_MAX];
    size_t n = s->leader ? replica_members(s->replica, list, VIEW_MEMBERS_MAX) : 0;
    for (size_t i = 0; i < n; i++) {
        const struct replica_member *m = &list[i];
        if (m->id != s->replica_id && m->match <= g->index && m->match < last &&
            pace_waits_for(pace_of(s), group_is_near(s, m->id, now), g->since_ms, now))
            return true;
    }
    return false;
}

/* True: the round's entries have left the log, durably. */
static bool trim_log(struct shard *s, msec_t now)
{
    struct replica_status st;
    struct replica_effects effects = {0};
    uint64_t upto = s->scrub.round.index;
    replica_get_status(s->replica, &st);
    if (st.first > upto)
        return true;
    if (st.snapshot < upto) /* the replica could not take the checkpoint when it was written */
        (void)replica_checkpointed(s->replica, now, store_durable_index(s->store), &effects);
    else if (!waits_for_follower(s, st.last, now))
        (void)replica_trim(s->replica, now, upto, &effects);
    shard_perform(s, &effects);
    return false;
}

static void trim(struct shard *s, msec_t now)
{
    s->scrub.again_ms = now + LOOK_MS;
    if (!trim_log(s, now) || transfer_has_old_copy(s, s->scrub.round.index, is_urgent(s, now)))
        return;
    struct message *m = message_new(MESSAGE_LOG_SCRUB);
    m->shard = s;
    m->seq = s->scrub.round.erasures;
    move(s, SCRUB_LOG);
    message_send(s->to_log, m);
}

void scrub_logged(struct shard *s, enum error_code code)
{
    struct scrub *k = &s->scrub;
    if (code != ERR_OK) {
        fail(s);
        return;
    }
    move(s, SCRUB_IDLE);
    k->scrubbed = k->round.erasures;
    k->has_failed = false;
    log_event(s->shared->log, LOG_LEVEL_INFO, "scrubbed", "shard=%u erasures=%llu ms=%lld", s->id,
              (unsigned long long)k->scrubbed, (long long)(clock_mono_ms() - k->began_ms));
}

/* --- the loop --- */

static msec_t waits_since(const struct scrub *k)
{
    return k->phase == SCRUB_IDLE ? k->next.since_ms : k->round.since_ms;
}

void scrub_tick(struct shard *s, msec_t now)
{
    struct scrub *k = &s->scrub;
    if (waits_since(k) == 0)
        return;
    if (is_interrupted(s)) {
        if (!s->checkpointing)
            interrupt(s);
        return;
    }
    pad_log(s);
    if (now < k->again_ms)
        return;
    if (k->phase == SCRUB_IDLE)
        begin_round(s, now);
    else if (k->phase == SCRUB_INDEX)
        clean_index(s, now);
    else if (k->phase == SCRUB_REPLACE)
        atomic_store(&s->is_file_claimed, is_urgent(s, now));
    else if (k->phase == SCRUB_TRIM)
        trim(s, now);
}

bool scrub_has_work(const struct shard *s)
{
    return s->scrub.phase == SCRUB_INDEX || can_copy(s);
}

msec_t scrub_age_ms(const struct shard *s, msec_t now)
{
    msec_t since = waits_since(&s->scrub);
    return since != 0 && now > since ? now - since : 0;
}

bool scrub_is_late(const struct shard *s, msec_t now)
{
    return s->scrub.has_failed || pace_is_late(pace_of(s), now - scrub_age_ms(s, now), now);
}
