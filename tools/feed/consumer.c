/* The consumer reads or rests. Every change and failure makes it rest. Once its open messages have
 * ended, it resumes at the settled offsets. */
#include "consumer.h"

#include "consumer_internal.h"

#include <base/coded.h>
#include <base/alloc.h>
#include <base/hash.h>
#include <cluster/generation.h>

#include <errno.h>
#include <inttypes.h>
#include <stdlib.h>

enum {
    CONTACT_EVERY_MS = 1000,
    COMMIT_EVERY_MS = 200,
    MEASURE_EVERY_MS = 2000,
    RESUME_EVERY_MS = 1000,
    QUESTION_MS = 2000, /* the longest wait for a broker's answer */
    STALL_MS = 2000,    /* without a poll; the group would drop the copy in the end */
    SETTLE_MS = 3000,   /* after a signal */
    MESSAGES_A_TURN = 1024
};

/* --- commits --- */

static void commit(struct consumer *c)
{
    rd_kafka_topic_partition_list_t *list = rd_kafka_topic_partition_list_new(0);
    for (int32_t i = 0; i < c->n_partitions; i++) {
        const struct consumer_partition *p = &c->partitions[i];
        if (p->is_placed && p->committed != p->lane.settled.offset)
            topic_add_commit(&c->topic, list, i, p->lane.settled, c->history);
    }
    if (list->cnt > 0 && !generation_is_rehearsal(c->contact.generation) &&
        !rd_kafka_commit(c->topic.kafka.handle, list, true)) {
        c->n_commits++;
        for (int i = 0; i < list->cnt; i++)
            c->partitions[list->elems[i].partition].committed = list->elems[i].offset;
    }
    rd_kafka_topic_partition_list_destroy(list);
    c->commit_due_ms = clock_mono_ms() + COMMIT_EVERY_MS;
}

static void on_commit(void *ctx, rd_kafka_resp_err_t code, rd_kafka_topic_partition_list_t *list)
{
    struct consumer *c = ctx;
    struct error err;
    c->n_commits -= c->n_commits > 0;
    for (int i = 0; !code && list && i < list->cnt; i++)
        code = list->elems[i].err;
    for (int32_t i = 0; code && i < c->n_partitions; i++)
        c->partitions[i].committed = -1;
    if (!code || code == RD_KAFKA_RESP_ERR_REBALANCE_IN_PROGRESS || !c->is_surveyed)
        return;
    (void)error_set(&err, ERR_IO, CODED(offsets_uncommitted, "offsets are not committed: %s"),
                    rd_kafka_err2str(code));
    consumer_note_trouble(c, err.msg);
}

/* --- the group --- */

static rd_kafka_resp_err_t assign(struct consumer *c, bool reads)
{
    rd_kafka_topic_partition_list_t *list = rd_kafka_topic_partition_list_new(0);
    for (int32_t i = 0; reads && i < c->n_partitions; i++) {
        struct consumer_partition *p = &c->partitions[i];
        p->wait.has_missed = false;
        if (!p->is_placed || p->stopped[0])
            continue;
        p->lane.is_blocked = false;
        p->stamp = p->lane.settled.stamp;
        p->resumed_at = p->lane.settled.offset;
        p->n_deletes = 0;
        rd_kafka_topic_partition_list_add(list, c->topic.name, i)->offset = p->lane.settled.offset;
    }
    rd_kafka_resp_err_t code = rd_kafka_assign(c->topic.kafka.handle, list);
    rd_kafka_topic_partition_list_destroy(list);
    c->is_reading = reads && !code;
    c->must_rest = false;
    c->polled_ms = clock_mono_ms();
    return code;
}

/* Messages that are still open are sent again by the next owner.
 * @log feed_assigned: The consumer group has assigned partitions to this copy. */
static void on_rebalance(void *ctx, rd_kafka_resp_err_t kind, rd_kafka_topic_partition_list_t *list)
{
    struct consumer *c = ctx;
    if (!rd_kafka_assignment_lost(c->topic.kafka.handle) && !c->is_leaving)
        commit(c);
    memset(c->partitions, 0, (size_t)c->n_partitions * sizeof *c->partitions);
    c->n_partitions = 0;
    c->is_reading = c->is_surveyed = false;
    c->resume_due_ms = 0;
    if (kind != RD_KAFKA_RESP_ERR__ASSIGN_PARTITIONS) {
        (void)rd_kafka_assign(c->topic.kafka.handle, NULL);
        return;
    }
    for (int i = 0; i < list->cnt; i++) {
        int32_t id = list->elems[i].partition;
        if (id < 0 || id >= OFFSETS_PARTITIONS_MAX)
            continue; /* topic_count_partitions tells of it */
        c->partitions[id].is_owned = true;
        c->n_partitions = id < c->n_partitions ? c->n_partitions : id + 1;
    }
    log_event(c->process->log, LOG_LEVEL_INFO, "feed_assigned", "partitions=%d", list->cnt);
    (void)assign(c, false);
}

static void leave(struct consumer *c)
{
    if (c->is_member)
        c->is_member = rd_kafka_unsubscribe(c->topic.kafka.handle) != RD_KAFKA_RESP_ERR_NO_ERROR;
}

static struct offsets_history present(const struct consumer *c)
{
    struct offsets_history h = c->contact.history;
    h.cluster = c->notes.cluster;
    return h;
}

static const struct offsets_move *move_of(const struct consumer *c, int32_t id)
{
    return (size_t)id < c->contact.n_moves ? &c->contact.moves[id] : NULL;
}

/* Asks for the offsets. As a member of another cluster's group, the copy would take its messages.
 */
static enum error_code survey_group(struct consumer *c, struct error *err)
{
    if (topic_survey(&c->topic, err))
        return err->code;
    for (int32_t i = 0; i < c->topic.n_partitions; i++) {
        if (!offsets_is_foreign(&c->topic.facts[i].commit, present(c), move_of(c, i)))
            continue;
        leave(c);
        return error_set(
            err, ERR_CONFLICT,
            CODED(offsets_of_other_cluster,
                  "another cluster has committed this group's offsets; if it is gone, run "
                  "oneid-feed --rewind start; otherwise set another group.id in options_file"));
    }
    return ERR_OK;
}

static enum error_code join(struct consumer *c, struct error *err)
{
    if (survey_group(c, err))
        return err->code;
    rd_kafka_topic_partition_list_t *list = rd_kafka_topic_partition_list_new(1);
    (void)rd_kafka_topic_partition_list_add(list, c->topic.name, RD_KAFKA_PARTITION_UA);
    rd_kafka_resp_err_t code = rd_kafka_subscribe(c->topic.kafka.handle, list);
    rd_kafka_topic_partition_list_destroy(list);
    c->is_member = !code;
    return topic_error(&c->topic, code, err);
}

/* --- where partitions begin --- */

/* For `from: now`. It commits all partitions at once, so one that is added later is read whole.
 * @log feed_begins_now: The group has no offsets, so `from: now` skips older messages. Action: If
 * the feed has run before, rewind it to the time when it stopped. */
static enum error_code skip_to_ends(struct consumer *c, struct error *err)
{
    struct topic *t = &c->topic;
    for (int32_t i = 0; i < t->n_partitions; i++) {
        if (t->facts[i].commit.place.offset >= 0)
            return ERR_OK;
    }
    rd_kafka_topic_partition_list_t *list = rd_kafka_topic_partition_list_new(t->n_partitions);
    for (int32_t i = 0; i < t->n_partitions; i++) {
        t->facts[i].commit.place.offset = t->facts[i].end;
        topic_add_commit(t, list, i, t->facts[i].commit.place, present(c));
    }
    rd_kafka_resp_err_t code = rd_kafka_commit(t->kafka.handle, list, false);
    if (!code)
        log_event(c->process->log, LOG_LEVEL_INFO, "feed_begins_now",
                  "reason=\"the group has no offsets; if the feed has run before, rewind it to the "
                  "time when it stopped\"");
    rd_kafka_topic_partition_list_destroy(list);
    return topic_error(t, code, err);
}

/* @log feed_rewound: A partition has followed `--rewind`. */
static void place(struct consumer *c, int32_t id)
{
    static const char *const STOPS[] = {
        [OFFSETS_RESTORED] =
            CODED(feed_after_restore, "the cluster was restored, and may lack earlier messages; "
                                      "run oneid-feed --rewind TIME"),
        [OFFSETS_REMOVED] =
            CODED(unread_messages_removed,
                  "retention has removed unread messages; import their rows from a file, "
                  "and run oneid-feed --rewind start"),
        [OFFSETS_BEYOND_END] =
            CODED(partition_cut, "the partition ends before it, so the topic was recreated or cut; "
                                 "run oneid-feed --rewind start")};
    const struct offsets_facts *f = &c->topic.facts[id];
    struct offsets_place at;
    enum offsets_origin origin = offsets_find_origin(f, c->history, move_of(c, id), &at);
    c->partitions[id] = (struct consumer_partition){.is_owned = true,
                                                    .is_placed = !STOPS[origin],
                                                    .lane.settled = at,
                                                    .committed = -1,
                                                    .found = f->commit.place,
                                                    .end = f->end};
    if (STOPS[origin])
        consumer_stop_partition(c, id, at.offset, STOPS[origin]);
    else if (origin == OFFSETS_REWOUND)
        log_event(c->process->log, LOG_LEVEL_INFO, "feed_rewound", "partition=%d offset=%" PRId64,
                  id, at.offset);
}

static enum error_code survey(struct consumer *c, struct error *err)
{
    bool may_skip = !c->process->feed->from_start && c->contact.n_moves == 0;
    if (survey_group(c, err) || (may_skip && skip_to_ends(c, err)))
        return err->code;
    if (c->topic.n_partitions < c->n_partitions)
        return topic_error(&c->topic, RD_KAFKA_RESP_ERR__UNKNOWN_PARTITION, err);
    consumer_forget_claims(c); /* another copy may have read their rows' later changes */
    c->history = present(c);
    c->is_surveyed = c->is_broker_up = true;
    for (int32_t i = 0; i < c->n_partitions; i++) {
        if (c->partitions[i].is_owned)
            place(c, i);
    }
    return ERR_OK;
}

/* --- resting and resuming --- */

static bool needs_survey(const struct consumer *c)
{
    return !c->is_surveyed || c->history.generation != c->contact.generation ||
           c->history.rewind != c->contact.history.rewind || c->history.cluster != c->notes.cluster;
}

static bool needs_claim(const struct consumer *c)
{
    return !c->has_claimed || (c->notes.cluster && c->notes_hash != c->contact.notes_hash);
}

static bool needs_decoder(const struct consumer *c)
{
    return c->decoder.schema != c->contact.schema;
}

static bool may_read(const struct consumer *c)
{
    return c->contact.is_good && !c->leave_by_ms;
}

static void rest_if_needed(struct consumer *c, msec_t now)
{
    if (!c->is_reading || (may_read(c) && !c->must_rest && !c->feeder.failure && !needs_survey(c) &&
                           !needs_decoder(c) && !needs_claim(c) && !consumer_must_retry(c) &&
                           now - c->polled_ms < STALL_MS))
        return;
    (void)assign(c, false);
}

/* A copy with another key leaves its partitions to those that have the noted one.
 * @log feed_without_notes: The cluster cannot keep the feeds' notes, so a changed key or another
 * cluster's offsets stop nothing. Action: Use an unrestricted key, keep fewer than 128
 * bookmarks, and call none of your own `feeds`. Then restart the feed. */
static enum error_code claim_keys(struct consumer *c, struct error *err)
{
    const struct key_notes_plan plan = {
        .config = c->process->config, .has_run = c->contact.has_run, .deadline_ms = QUESTION_MS};
    c->has_claimed = !decoder_claim_keys(&c->decoder, c->process->client, plan, &c->notes, err);
    if (!c->has_claimed && err->code == ERR_CONFLICT) {
        leave(c);
        decoder_close(&c->decoder); /* so that a corrected file is read */
    }
    if (!c->has_claimed)
        return err->code;
    if (c->notes.cluster)
        c->contact.notes_hash = hash64(buf_bytes(&c->notes.value));
    else
        log_event(c->process->log, LOG_LEVEL_WARN, "feed_without_notes", "bookmark=feeds");
    c->notes_hash = c->contact.notes_hash;
    return ERR_OK;
}

/* Another copy, or this one after a restart, would not know why the message is unsafe. */
static enum error_code note_halts(struct consumer *c, struct error *err)
{
    for (int32_t i = 0; c->notes.cluster && i < c->n_partitions; i++) {
        struct consumer_partition *p = &c->partitions[i];
        const struct key_notes_plan plan = {.halt = &p->halt, .deadline_ms = QUESTION_MS};
        if (p->owes_halt && key_notes_claim(c->process->client, &plan, &c->notes, err))
            return err->code;
        p->owes_halt = false;
    }
    return ERR_OK;
}

static void recall_halts(struct consumer *c)
{
    for (int32_t i = 0; i < c->n_partitions; i++) {
        struct consumer_partition *p = &c->partitions[i];
        p->halt = (struct key_notes_halt){
            .feed = c->process->feed->name, .partition = i, .files = c->decoder.files};
        if (p->is_placed)
            key_notes_find_halt(&c->notes, &p->halt);
    }
}

static enum error_code resume(struct consumer *c, struct error *err)
{
    const struct process *p = c->process;
    /* A new schema may take a refused row. After a failure, earlier rows may be missing. */
    for (int32_t i = 0; (needs_decoder(c) || c->feeder.failure) && i < c->n_partitions; i++) {
        if (c->partitions[i].is_placed)
            c->partitions[i].stopped[0] = '\0';
    }
    if (c->feeder.failure)
        consumer_note_trouble(c, c->feeder.why);
    if (note_halts(c, err) || consumer_open_rows(c, err))
        return err->code;
    if (needs_decoder(c) || needs_survey(c)) {
        decoder_close(&c->decoder);
        if (decoder_open(&c->decoder, p->feed, &p->config->mapping, c->contact.schema, err))
            return err->code;
        consumer_open_monitor(c);
        letter_case_close(&c->letter_case);
        if (c->decoder.tables)
            messages_spell(c->decoder.tables, &c->letter_case);
        c->has_claimed = false;
    }
    if (needs_claim(c) && claim_keys(c, err))
        return err->code;
    if (!c->is_member)
        return join(c, err);
    if (needs_survey(c) && survey(c, err))
        return err->code;
    recall_halts(c);
    consumer_recall_birthdays(c);
    return topic_error(&c->topic, assign(c, true), err);
}

static void resume_if_due(struct consumer *c, msec_t now)
{
    struct error err;
    if (c->is_reading || !may_read(c) || c->contact.is_busy || c->window.n > 0 ||
        c->feeder.n_pending > 0 || now < c->resume_due_ms || (c->is_member && c->n_partitions == 0))
        return;
    if (resume(c, &err) != ERR_OK)
        consumer_note_trouble(c, err.msg);
    c->resume_due_ms = clock_mono_ms() + RESUME_EVERY_MS;
}

/* --- each turn --- */

/* librdkafka knows the end of a partition only while it fetches from it. The question also wakes
 * the fetcher. */
static void measure(struct consumer *c)
{
    int64_t ends[OFFSETS_PARTITIONS_MAX] = {0};
    struct topic *t = &c->topic;
    struct error err;
    msec_t began = clock_mono_ms();
    c->is_broker_up = (c->is_surveyed ? topic_find(t, RD_KAFKA_OFFSET_END, ends, &err)
                                      : topic_count_partitions(t, &err)) == ERR_OK;
    for (int32_t i = 0; c->is_broker_up && i < c->n_partitions; i++)
        c->partitions[i].end = ends[i];
    if (!c->contact.is_good && c->contact.trouble.code)
        consumer_note_trouble(c, c->contact.trouble.msg);
    else if (!c->is_broker_up)
        consumer_note_trouble(c, err.msg);
    else if (!c->is_reading && c->n_rejects > 0)
        consumer_note_trouble(c,
                              CODED(rejects_topic_silent,
                                    "the topic of rejects has not answered; check that it exists"));
    c->polled_ms += clock_mono_ms() - began;
    c->measure_due_ms = clock_mono_ms() + MEASURE_EVERY_MS;
}

static void take(struct consumer *c, rd_kafka_message_t *m)
{
    struct error err;
    bool is_data = !m->err || m->err == RD_KAFKA_RESP_ERR__PARTITION_EOF;
    bool is_wanted = c->is_reading && m->partition >= 0 && m->partition < c->n_partitions &&
                     c->partitions[m->partition].is_placed;
    const struct key_notes_halt *halt = is_wanted ? &c->partitions[m->partition].halt : NULL;
    if (halt && !m->err && halt->reason[0] && halt->offset == m->offset) {
        consumer_stop_partition(c, m->partition, m->offset, halt->reason);
    } else if (is_data && is_wanted) {
        consumer_monitor(c, m);
        consumer_take(c, m);
        return;
    }
    if (m->err == RD_KAFKA_RESP_ERR__FATAL) {
        (void)topic_error(&c->topic, rd_kafka_fatal_error(c->topic.kafka.handle, NULL, 0),
                          &c->process->failure);
    } else if (m->err == RD_KAFKA_RESP_ERR__AUTO_OFFSET_RESET && is_wanted) {
        consumer_stop_partition(c, m->partition, c->partitions[m->partition].lane.settled.offset,
                                CODED(feed_offsets_lost,
                                      "retention has removed unread messages, or the topic was "
                                      "recreated; run oneid-feed --rewind start"));
    } else if (!is_data) {
        (void)topic_error(&c->topic, m->err, &err);
        consumer_note_trouble(c, err.msg);
        c->must_rest = true; /* librdkafka goes on after a batch that it cannot read */
    }
    rd_kafka_message_destroy(m);
}

/* True: there may be more. */
static bool read_messages(struct consumer *c, msec_t now)
{
    for (int i = 0; i < MESSAGES_A_TURN; i++) {
        bool has_room = consumer_send(c) && offsets_has_room(&c->window);
        if (c->is_reading && (c->must_rest || c->feeder.failure))
            return true;
        if (c->is_reading && !has_room)
            return false;
        c->polled_ms = now;
        rd_kafka_message_t *m = rd_kafka_consumer_poll(c->topic.kafka.handle, 0);
        if (!m)
            return false;
        take(c, m);
    }
    return true;
}

static bool work(void *state)
{
    struct consumer *c = state;
    if (!c->leave_by_ms && clock_mono_ms() >= c->measure_due_ms)
        measure(c);
    msec_t now = clock_mono_ms();
    consumer_settle(c);
    rest_if_needed(c, now);
    resume_if_due(c, now);
    now = clock_mono_ms();
    if (c->contact.is_busy)
        c->contact_due_ms = now + CONTACT_EVERY_MS;
    else if (now >= c->contact_due_ms)
        contact_begin(&c->contact);
    if (now >= c->commit_due_ms && c->n_commits == 0 && !c->is_leaving)
        commit(c);
    if (generation_is_rehearsal(c->contact.generation))
        leave(c);
    consumer_ask_refunds(c);
    bool has_more = read_messages(c, now);
    (void)consumer_put_held(c, !has_more);
    return has_more || consumer_settle_held(c);
}

/* --- starting and stopping --- */

static enum error_code start(struct process *p, void **state, struct error *err)
{
    if (!p->feed->topic)
        return ERR_OK;
    struct consumer *c = *state = zalloc_or_abort(sizeof *c);
    struct kafka *k = &c->topic.kafka;
    const struct kafka_plan plan = {.ctx = c, .on_rebalance = on_rebalance, .on_commit = on_commit};
    c->contact.process = c->process = p;
    c->contact.report = consumer_report;
    c->contact.ctx = c;
    c->letter_case.client = p->client;
    c->measure_due_ms = clock_mono_ms() + MEASURE_EVERY_MS;
    if (decoder_check_files(p->feed, err) || topic_open(&c->topic, p, plan, QUESTION_MS, err))
        return err->code;
    c->queue = rd_kafka_queue_get_consumer(k->handle);
    if (!c->queue)
        return error_set(err, ERR_CONFIG, "%s: group.id is empty; remove the line",
                         p->feed->options_file);
    kafka_watch(k, c->queue);
    if (!loop_watch(p->loop, k->wake[0], LOOP_READ, consumer_on_wake, k))
        return error_set_sys(err, ERR_IO, errno, "epoll");
    return consumer_open_rejects(c, err);
}

static bool drain(void *state)
{
    struct consumer *c = state;
    msec_t now = clock_mono_ms();
    if (!c->leave_by_ms)
        c->leave_by_ms = now + SETTLE_MS;
    if (!c->is_leaving && !c->is_reading && (c->window.n == 0 || now >= c->leave_by_ms)) {
        commit(c);
        c->is_leaving = true;
        rd_kafka_error_destroy(rd_kafka_consumer_close_queue(c->topic.kafka.handle, c->queue));
    }
    return c->is_leaving && rd_kafka_consumer_closed(c->topic.kafka.handle);
}

static void close_consumer(void *state)
{
    struct consumer *c = state;
    consumer_close_rows(c);
    if (c->queue)
        rd_kafka_queue_destroy(c->queue);
    kafka_close(&c->topic.kafka);
    contact_close(&c->contact);
    letter_case_close(&c->letter_case);
    consumer_close_birthdays(c);
    buf_free(&c->notes.value);
    free(c);
}

const struct job CONSUMER_JOB = {.start = start,
                                 .work = work,
                                 .drain = drain,
                                 .close = close_consumer,
                                 .metrics = consumer_metrics,
                                 .trouble = consumer_trouble};
