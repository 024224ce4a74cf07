#include "consumer_internal.h"

#include <base/coded.h>

#include <sodium.h>

#include <assert.h>
#include <errno.h>
#include <inttypes.h>

enum {
    REJECTS_IN_FLIGHT = 256,
    /* With all bytes escaped, a reject still fits Kafka's usual limit of 1 MB. */
    REJECT_TEXT_MAX = 128 * 1024,
    REJECT_REPEAT_MAX = 1024, /* in further rejects of one message, which may have thousands */
    REJECT_KEY_MAX = 4096,
    LOG_EVERY_MS = 1000,
    NAMES_AGAIN_MS = 60000
};

/* --- refusals --- */

static void emit_message(struct emit *e, struct bytes whole, size_t max)
{
    struct bytes text = bytes_of(whole.data, whole.len < max ? whole.len : max);
    if (text.len < whole.len)
        emit_bool(e, "truncated", true);
    if (bytes_is_utf8(whole)) {
        emit_text(e, "text", text);
        return;
    }
    struct buf coded = {0};
    size_t size = sodium_base64_encoded_len(text.len, sodium_base64_VARIANT_ORIGINAL);
    emit_string(e, "text_base64",
                sodium_bin2base64((char *)buf_reserve(&coded, size), size, text.data, text.len,
                                  sodium_base64_VARIANT_ORIGINAL));
    buf_free(&coded);
}

static void write_reject(struct consumer *c, const rd_kafka_message_t *m, uint64_t line,
                         const char *reason)
{
    bool *has_reject = &c->has_reject[line % OFFSETS_WINDOW];
    buf_reset(&c->reject);
    struct emit e = emit_begin_buf(&c->reject);
    emit_string(&e, "feed", c->process->name);
    emit_string(&e, "topic", c->topic.name);
    emit_integer(&e, "partition", m->partition);
    emit_integer(&e, "offset", m->offset);
    emit_unsigned(&e, "row", line / OFFSETS_WINDOW);
    emit_string(&e, "reason", reason);
    emit_message(&e, bytes_of(m->payload, m->len),
                 *has_reject ? REJECT_REPEAT_MAX : REJECT_TEXT_MAX);
    *has_reject = true;
    emit_end(&e);
    c->reject.len--; /* the newline */
}

static void end_reject(struct consumer *c, struct offsets_entry *e, rd_kafka_resp_err_t code)
{
    struct error err;
    c->n_rejects--;
    c->counts.rejects += !code;
    offsets_end_part(e, !code);
    if (!code)
        return;
    (void)error_set(&err, ERR_IO, CODED(rejects_topic_fails, "the topic of rejects, %s: %s"),
                    c->process->feed->rejects, rd_kafka_err2str(code));
    consumer_note_trouble(c, err.msg);
    c->must_rest = true;
}

static void on_delivery(void *consumer, const rd_kafka_message_t *m)
{
    end_reject(consumer, m->_private, m->err);
}

static void send_reject(struct consumer *c, struct offsets_entry *e)
{
    const rd_kafka_message_t *m = e->message;
    const rd_kafka_vu_t parts[] = {
        {RD_KAFKA_VTYPE_TOPIC, .u.cstr = c->process->feed->rejects},
        {RD_KAFKA_VTYPE_KEY,
         .u.mem = {m->key, m->key_len < REJECT_KEY_MAX ? m->key_len : REJECT_KEY_MAX}},
        {RD_KAFKA_VTYPE_VALUE, .u.mem = {c->reject.data, c->reject.len}},
        {RD_KAFKA_VTYPE_MSGFLAGS, .u.i = RD_KAFKA_MSG_F_COPY},
        {RD_KAFKA_VTYPE_OPAQUE, .u.ptr = e}};
    rd_kafka_error_t *error =
        rd_kafka_produceva(c->rejects.handle, parts, sizeof parts / sizeof *parts);
    c->n_rejects++;
    if (error) {
        end_reject(c, e, rd_kafka_error_code(error));
        rd_kafka_error_destroy(error);
    }
}

/* The feeder knows a row by one number. */
static uint64_t line_of_row(const struct consumer *c)
{
    return c->row_number * OFFSETS_WINDOW + (uint64_t)(c->current - c->window.entries);
}

/* @log feed_refused: A row goes to the topic of rejects. At most one line a second is logged.
 * Action: Read [that topic](docs/reference/feeds.md#refused-rows). */
static void refuse(void *ctx, uint64_t line, const struct complaint *why, struct bytes text)
{
    struct consumer *c = ctx;
    struct offsets_entry *e = &c->window.entries[line % OFFSETS_WINDOW];
    const rd_kafka_message_t *m = e->message;
    const char *impersonal =
        why->counter ? CODED(spend_uncovered, "the balance does not cover a spend") : why->reason;
    msec_t now = loop_now(c->process->loop);
    (void)text;
    c->counts.refused++;
    offsets_add_part(e);
    if (!c->process->feed->rejects) {
        offsets_end_part(e, false);
        consumer_stop_partition(c, m->partition, m->offset, impersonal);
        return;
    }
    if (now >= c->refusal_quiet_ms) {
        c->refusal_quiet_ms = now + LOG_EVERY_MS;
        log_event(c->process->log, LOG_LEVEL_WARN, "feed_refused",
                  "partition=%d offset=%" PRId64 " reason=\"%s\"", m->partition, m->offset,
                  impersonal);
    }
    write_reject(c, m, line, why->reason);
    send_reject(c, e);
}

/* @log feed_balance_withheld: An opening balance was not applied. Action: See
 * [balances](docs/reference/csv-repeats.md#opening-balances). */
static void withhold(void *ctx, const struct balances_withheld *w)
{
    struct consumer *c = ctx;
    const rd_kafka_message_t *m = c->window.entries[w->line % OFFSETS_WINDOW].message;
    msec_t now = loop_now(c->process->loop);
    if (now < c->withheld_quiet_ms)
        return;
    c->withheld_quiet_ms = now + LOG_EVERY_MS;
    log_event(c->process->log, LOG_LEVEL_WARN, "feed_balance_withheld",
              "partition=%d offset=%" PRId64 " counter=%s", m->partition, m->offset, w->counter);
}

/* @log feed_doubt: A row has a doubtful result. Action: See [its
 * kind](docs/reference/doubts.md). */
static void on_doubts(void *ctx, uint64_t line, uint32_t doubts)
{
    struct consumer *c = ctx;
    const rd_kafka_message_t *m = c->window.entries[line % OFFSETS_WINDOW].message;
    doubts = doubt_pace_take(&c->doubt_pace, doubts, loop_now(c->process->loop));
    for (enum doubt d = 0; d < DOUBTS; d++) {
        if (!(doubts & doubt_bit(d)))
            continue;
        log_event(c->process->log, LOG_LEVEL_WARN, "feed_doubt",
                  "kind=%s partition=%d offset=%" PRId64 " row=%" PRIu64, DOUBT_WORDS[d].name,
                  m->partition, m->offset, line / OFFSETS_WINDOW);
    }
}

/* --- rows --- */

/* The feeder does not say which rows have failed, so all that end after a failure are sent again.
 */
static void on_settled(void *ctx, void *entry)
{
    offsets_end_part(entry, !((const struct consumer *)ctx)->feeder.failure);
}

void consumer_take(struct consumer *c, rd_kafka_message_t *m)
{
    assert(!c->current);
    struct consumer_partition *p = &c->partitions[m->partition];
    struct offsets_place after = {m->offset + !m->err, p->stamp};
    struct offsets_entry *e = offsets_push(&c->window, &p->lane, after, m, m->len + m->key_len);
    if (m->err) { /* the end may lie beyond the last message, after the mark of a transaction */
        offsets_end_part(e, true);
        return;
    }
    msec_t time_ms = rd_kafka_message_timestamp(m, NULL);
    c->counts.messages++;
    c->current = e;
    c->has_reject[e - c->window.entries] = false;
    if (c->decoder.tables)
        messages_tag(c->decoder.tables, (uint64_t)(e - c->window.entries));
    decoder_take(&c->decoder,
                 (struct decoder_message){bytes_of(m->payload, m->len), m->partition, m->offset,
                                          time_ms > 0 ? time_ms : 0, &p->stamp});
}

static void end_message(struct consumer *c, bool is_whole)
{
    const rd_kafka_message_t *m = c->current->message;
    c->current->after.stamp = c->partitions[m->partition].stamp;
    consumer_hold_message(c);
    offsets_end_part(c->current, is_whole);
    c->current = NULL;
    c->has_row = false;
}

/* Unlike a refused row, such a message does not go to the rejects. */
static void halt(struct consumer *c, const struct complaint *why)
{
    const rd_kafka_message_t *m = c->current->message;
    struct consumer_partition *p = &c->partitions[m->partition];
    p->halt.offset = m->offset;
    (void)snprintf(p->halt.reason, sizeof p->halt.reason, "%s", why->reason);
    p->owes_halt = p->is_placed;
    c->resume_due_ms = 0;
    consumer_stop_partition(c, m->partition, m->offset, why->reason);
    end_message(c, false);
}

static void read_row(struct consumer *c)
{
    struct complaint why = {0};
    c->row_line = line_of_row(c);
    if (consumer_take_back_birthday(c))
        return;
    enum csv_status status = decoder_next(&c->decoder, &c->row_number, &c->row, &why);
    if (status == CSV_END) {
        end_message(c, true);
        return;
    }
    if (status == CSV_FAILED && why.reason[0] && strcmp(why.reason, COMPLAINT_NO_MEMORY) != 0) {
        halt(c, &why);
        return;
    }
    consumer_take_row(c, line_of_row(c), status, &why);
    if (status == CSV_ROW && c->has_row)
        consumer_defer_row(c);
}

/* @log feed_names_unwritten: The names of `name_of` are not written, but their rows count. The
 * feed tries again each minute. Action: See the reason. */
static void fill_names(struct consumer *c)
{
    struct lookup_queue *q = &c->feeder.lookups;
    msec_t now = loop_now(c->process->loop);
    if (q->names_problem[0] && now >= c->names_quiet_ms) {
        c->names_quiet_ms = now + NAMES_AGAIN_MS;
        log_event(c->process->log, LOG_LEVEL_WARN, "feed_names_unwritten", "reason=\"%s\"",
                  q->names_problem);
        lookup_queue_resume_names(q);
    }
    lookup_queue_fill_names(&c->feeder, c->row.lookups, c->row.n_lookups);
}

void consumer_take_row(struct consumer *c, uint64_t line, enum csv_status status,
                       const struct complaint *why)
{
    c->row_line = line;
    if (status == CSV_REFUSED)
        refuse(c, line, why, bytes_of(NULL, 0));
    else if (status != CSV_ROW)
        feeder_fail(&c->feeder, line, ONEID_ERR_NOMEM, "");
    else if (c->row.is_left_out)
        c->counts.left_out++;
    else if (c->row.is_unpaid)
        c->counts.unpaid++;
    else
        c->has_row = true;
    if (status == CSV_ROW && c->decoder.tables && c->row.event.n_traits > 0)
        consumer_sift_birthdays(c, line);
    if (status == CSV_ROW && !c->row.is_lookup && c->row.n_lookups > 0)
        fill_names(c);
    c->has_row |= status <= CSV_REFUSED && c->row.sequel.is_opt_out;
    c->row.is_lookup &= status == CSV_ROW;
}

static bool send_lookup(struct consumer *c, struct offsets_entry *e)
{
    if (!lookup_queue_has_room(&c->feeder.lookups))
        return false;
    offsets_add_part(e);
    if (!lookup_queue_write(&c->feeder, c->row.lookups, c->row_line, e))
        offsets_end_part(e, false);
    c->has_row = false;
    return true;
}

/* A spend that overtook the points which it needs would be refused for good. So would the link of a
 * phone that overtook its release. A release would overtake the paid spends that wait under the
 * phone. */
bool consumer_send_row(struct consumer *c, struct offsets_entry *e)
{
    if (c->n_rejects >= REJECTS_IN_FLIGHT)
        return false;
    if (!c->has_row)
        return true;
    if (c->row.is_lookup)
        return send_lookup(c, e);
    bool must_follow =
        c->awaits_release || c->row.n_had > 0 ||
        (c->row.event.n_spends + c->row.event.n_coupons > 0 && !c->row.event.is_paid);
    if (!feeder_may_send(&c->feeder, &c->row.event) || (must_follow && c->feeder.n_pending > 0))
        return false;
    if (c->row.n_had > 0 && c->row.event.n_ids == 0) {
        consumer_delete_member(c);
        c->has_row = false;
        return true;
    }
    c->awaits_release = c->row.n_had > 0;
    c->is_update[c->row_line % OFFSETS_WINDOW] = c->row.is_update;
    if (!c->row.sequel.is_opt_out) /* the message's other rows may still be in flight */
        c->account[c->row_line % OFFSETS_WINDOW] = c->row.account;
    const struct parcel had = {.event = {.ids = c->row.had, .n_ids = c->row.n_had}};
    buf_reset(&c->had);
    if (c->awaits_release)
        parcel_pack(&had, &c->had);
    const struct parcel parcel = {.event = c->row.event, .sequel = c->row.sequel};
    if (feeder_send_parcel(&c->feeder, c->row_line, &parcel, e))
        offsets_add_part(e);
    c->has_row = false;
    return true;
}

bool consumer_send(struct consumer *c)
{
    while (c->current) {
        bool owes_no = c->has_row && c->row.sequel.is_opt_out; /* also if its row stops the feed */
        if (c->feeder.failure || (c->current->has_failed && !owes_no))
            end_message(c, false);
        else if (!consumer_send_row(c, c->current))
            return false;
        else if (!c->feeder.failure && !c->current->has_failed)
            read_row(c);
    }
    return consumer_send_held(c) && consumer_send_deferred(c) && consumer_put_held(c, false);
}

void consumer_settle(struct consumer *c)
{
    const struct offsets_entry *e;
    (void)consumer_settle_held(c);
    while ((e = offsets_pop(&c->window))) {
        rd_kafka_message_t *m = e->message;
        struct consumer_partition *p = &c->partitions[m->partition];
        if (m->err && !p->lane.is_blocked)
            p->settled_ms = 0; /* the next message may come much later */
        else if (!m->err && (!p->lane.is_blocked || p->settled_ms <= 0))
            p->settled_ms = rd_kafka_message_timestamp(m, NULL);
        rd_kafka_message_destroy(m);
    }
}

/* --- opening and closing --- */

void consumer_on_wake(void *kafka, int fd, unsigned events)
{
    (void)fd;
    (void)events;
    kafka_poll(kafka);
}

enum error_code consumer_open_rejects(struct consumer *c, struct error *err)
{
    const struct process *p = c->process;
    const struct kafka_plan plan = {.type = RD_KAFKA_PRODUCER,
                                    .brokers = p->feed->brokers,
                                    .options_file = p->feed->options_file,
                                    .log = p->log,
                                    .ctx = c,
                                    .on_delivery = on_delivery};
    if (!p->feed->rejects || (c->rejects.queue && !c->rejects.is_broken))
        return ERR_OK;
    if (c->rejects.queue)
        loop_unwatch(p->loop, c->rejects.wake[0]);
    kafka_close(&c->rejects);
    if (kafka_open(&c->rejects, &plan, err) != ERR_OK)
        return err->code;
    if (loop_watch(p->loop, c->rejects.wake[0], LOOP_READ, consumer_on_wake, &c->rejects))
        return ERR_OK;
    c->rejects.is_broken = true;
    return error_set_sys(err, ERR_IO, errno, "epoll");
}

enum error_code consumer_open_rows(struct consumer *c, struct error *err)
{
    const struct feeder_plan plan = {.client = c->process->client,
                                     .n_routers = c->process->config->n_routers,
                                     .deadline_ms = c->process->config->deadline_ms,
                                     .ctx = c,
                                     .refuse = refuse,
                                     .withhold = withhold,
                                     .on_doubts = on_doubts,
                                     .on_unmatched = consumer_watch_refund,
                                     .on_settled = on_settled,
                                     .on_answer = consumer_move_identities,
                                     .skips_erased = true};
    assert(c->window.n == 0 && c->feeder.n_pending == 0 && c->n_rejects == 0);
    c->counts = consumer_count(c);
    feeder_close(&c->feeder);
    if (!feeder_open(&c->feeder, &plan))
        return error_set(err, ERR_NOMEM, "out of memory");
    if (c->contact.schema)
        feeder_know_schema(&c->feeder, schema_version_schema(c->contact.schema));
    return consumer_open_rejects(c, err);
}

void consumer_close_rows(struct consumer *c)
{
    consumer_forget_claims(c);
    buf_free(&c->had);
    arena_close(&c->moving);
    kafka_close(&c->rejects);
    for (size_t i = 0; i < c->window.n; i++)
        rd_kafka_message_destroy(c->window.entries[(c->window.first + i) % OFFSETS_WINDOW].message);
    feeder_close(&c->feeder);
    consumer_close_held(c);
    decoder_close(&c->decoder);
    buf_free(&c->reject);
}
