/* An entry is one thing to store. Each attempt makes these calls:
 *
 *   a message    its record
 *   a receipt    the phone's person ─> that person's last records ─> a new version of the record
 *   an opt-out   the identity's person ─> an adjustment
 *
 * A receipt that says "unsubscribed" ends with the adjustment too.
 *
 * Every write names a One-ID, so none can make a person, link an identity, or undo an erase. */
#include "collector_internal.h"

#include <base/alloc.h>
#include <base/hash.h>
#include <base/iso_time.h>
#include <oneid/history.h>

#include <assert.h>
#include <inttypes.h>
#include <math.h>
#include <stdlib.h>

#define COPY(to, text) (void)snprintf(to, sizeof(to), "%s", text)

enum {
    OPEN_MAX = 512,
    CLAIM_MS = 180000,   /* an older claim gets no record any more; a post has up to 120 s */
    HISTORY_ITEMS = 200, /* of messages and steps */
    WAIT_MAX_MS = 16000,
    QUIET_MS = 60000,
    FIELDS_MAX = 16,
    PROOF_SIZE = 256
};

/* Of two versions of a record, the later state wins, in any order of arrival. */
enum state { STATE_UNKNOWN, STATE_SENT, STATE_FAILED, STATE_DELIVERED };
static const char *const STATES[] = {"unknown", "sent", "failed", "delivered"};

/* The entries of one callback or pull. */
struct batch {
    size_t n_untried;
    enum entries_end end;
    entries_cb done;
    void *ctx;
};

/* The part of an entry that comes from a step. */
struct sent {
    struct verdict verdict;
    verdict_cb done;
    void *ctx;
    const char *field;
    char owner[COLLECTOR_NAME_SIZE], step[COLLECTOR_NAME_SIZE];
    enum state state;
    uint32_t parts;
    int64_t cost;
};

struct entry {
    TAILQ_ENTRY(entry) link;
    struct channel *channel;
    struct batch *batch; /* NULL: nobody waits for its first attempt */
    struct sent *sent;   /* NULL: it comes from the provider */
    struct feedback f;   /* with `sent`, only its key, its text and its time */
    char ns[NAME_MAX_LEN + 1], consent[COLLECTOR_NAME_SIZE];
    uint64_t person;
    msec_t wait_ms, later_ms;
    enum collector_result first_miss; /* of a receipt's first reading; 0: none */
    bool is_early;                    /* it has missed a record that may still come */
    bool is_pulled;                   /* its provider will not hand it out again */
    bool has_other_phone; /* `to` is the first of two readings of the provider's number */
    bool needs_message;   /* an opt-out counts only for a person whom the channel has texted */
    bool is_undated;      /* the cluster has refused its time */
    char to[];            /* the identity in `ns` */
};

static struct collector *collector_of(const struct entry *e)
{
    return e->channel->collector;
}

/* --- the end of an attempt --- */

static void leave_batch(struct batch *b, enum entries_end end)
{
    if (!b)
        return;
    b->end = end > b->end ? end : b->end;
    if (--b->n_untried > 0)
        return;
    b->done(b->ctx, b->end);
    free(b);
}

static void drop(struct entry *e, bool is_stored)
{
    struct collector *c = collector_of(e);
    c->n_entries--;
    c->n_early -= e->is_early;
    c->n_pulled -= e->is_pulled;
    leave_batch(e->batch, is_stored ? ENTRIES_STORED : ENTRIES_FAILED);
    if (e->sent && !c->is_stopped)
        e->sent->done(e->sent->ctx, &e->sent->verdict);
    free(e->sent);
    free(e);
}

static void close_call(struct entry *e)
{
    struct collector *c = collector_of(e);
    assert(c->n_open > 0);
    c->n_open--;
    if (!c->is_stopped && !TAILQ_EMPTY(&c->ready))
        loop_timer_start(c->g->loop, &c->turn, 0);
}

/* Aliyun's 13125550100 is +86 131 2555 0100 or +1 312 555 0100. A receipt tries the mainland first.
 * An opt-out tries America first, and counts there if that person was texted. Then it counts on the
 * mainland only for a texted person too. */
static void try_other_phone(struct entry *e, bool has_counted)
{
    const char *digits = e->f.phone + strlen("+86");
    const bool is_opt_out = e->f.kind == FEEDBACK_OPT_OUT;
    (void)snprintf(e->to, strlen(e->f.phone) + 1, "+%s%s", is_opt_out ? "86" : "", digits);
    e->has_other_phone = false;
    e->needs_message = has_counted;
    TAILQ_INSERT_HEAD(&collector_of(e)->ready, e, link);
}

static void finish(struct entry *e, enum collector_result result)
{
    const bool has_missed = result == RESULT_NO_PERSON || result == RESULT_NO_MESSAGE;
    const bool goes_on = e->has_other_phone && !collector_of(e)->is_stopped &&
                         (has_missed || e->f.kind == FEEDBACK_OPT_OUT);
    /* If both readings miss, the person on the mainland decides how it counts. */
    if (has_missed && goes_on && e->f.kind != FEEDBACK_OPT_OUT)
        e->first_miss = result;
    else if (!has_missed || !e->needs_message)
        collector_count(e->channel, has_missed && e->first_miss ? e->first_miss : result);
    if (goes_on)
        try_other_phone(e, !has_missed);
    close_call(e);
    if (!goes_on)
        drop(e, true);
}

static void put_off(struct entry *e, enum entries_end why)
{
    struct collector *c = collector_of(e);
    close_call(e);
    if (c->is_stopped) {
        drop(e, false);
        return;
    }
    e->later_ms = loop_now(c->g->loop) + e->wait_ms;
    e->wait_ms = e->wait_ms < WAIT_MAX_MS ? 2 * e->wait_ms + 1000 : e->wait_ms;
    TAILQ_INSERT_TAIL(&c->later, e, link);
    struct batch *b = e->batch;
    e->batch = NULL;
    leave_batch(b, why);
}

/* The text of a failed look-up may quote the phone, so the log has only the code.
 * @log receipt_refused: The cluster refuses a message's record, a receipt or an opt-out. Action:
 * Check the gateway's key, and that the schema has the channel's `ids` and `consent`. */
static void fail(struct entry *e, enum oneid_code code)
{
    struct collector *c = collector_of(e);
    if (oneid_is_retryable(code) || c->is_stopped) {
        put_off(e, ENTRIES_FAILED);
    } else if (code == ONEID_ERR_NOT_FOUND || code == ONEID_ERR_ERASED) {
        finish(e, RESULT_NO_PERSON);
    } else {
        if (loop_now(c->g->loop) >= e->channel->quiet_ms) {
            e->channel->quiet_ms = loop_now(c->g->loop) + QUIET_MS;
            log_event(c->g->log, LOG_LEVEL_WARN, "receipt_refused", "channel=%s reason=\"%s\"",
                      e->channel->name, oneid_code_text(code));
        }
        finish(e, RESULT_REFUSED);
    }
}

static void call(struct entry *e, struct oneid_call *started, oneid_cb cb)
{
    const enum oneid_code code = oneid_then(started, cb, e);
    if (code != ONEID_OK)
        fail(e, code);
}

/* True: the call has failed, and the attempt is over. */
static bool has_failed(struct entry *e, const struct oneid_result *r)
{
    const bool is_over = oneid_result_code(r) != ONEID_OK || collector_of(e)->is_stopped;
    if (exchange_awaits_upgrade(oneid_result_code(r), oneid_result_text(r)))
        put_off(e, ENTRIES_FAILED);
    else if (is_over)
        fail(e, oneid_result_code(r));
    return is_over;
}

/* --- records --- */

struct version {
    struct oneid_value fields[FIELDS_MAX];
    size_t n;
};

static void add_text(struct version *v, const char *name, const char *text)
{
    if (*text)
        v->fields[v->n++] =
            (struct oneid_value){.name = name, .type = ONEID_TEXT, .text = oneid_str_of(text)};
}

static void add_whole(struct version *v, const char *name, int64_t number)
{
    v->fields[v->n++] =
        (struct oneid_value){.name = name, .type = ONEID_INTEGER, .integer = number};
}

/* The provider's count of parts replaces ours, at the same price. 0: it has told none. */
static void bill(struct version *v, unsigned billed)
{
    const struct oneid_value *parts = oneid_find_value(v->fields, v->n, "parts"),
                             *cost = oneid_find_value(v->fields, v->n, "cost");
    if (billed == 0 || !parts || !cost || parts->real < 1)
        return;
    v->fields[cost - v->fields].real = round(cost->real / parts->real * billed * 1e6) / 1e6;
    v->fields[parts - v->fields].real = billed;
}

static void withdraw(struct entry *e);

/* Aliyun's code for a recipient who has unsubscribed, or cannot get such messages. */
static bool withdraws(const struct entry *e)
{
    return e->f.kind == FEEDBACK_FAILED && *e->consent && strcmp(e->f.text, "USER_REJECT") == 0;
}

static void on_written(void *ctx, const struct oneid_result *r)
{
    struct entry *e = ctx;
    if (has_failed(e, r))
        return;
    if (e->sent) {
        close_call(e);
        drop(e, true);
    } else if (withdraws(e)) {
        withdraw(e);
    } else {
        finish(e, e->f.kind == FEEDBACK_FAILED ? RESULT_FAILED : RESULT_DELIVERED);
    }
}

/* A version gives the record its time only if that differs from its `updated`. */
static void write_version(struct entry *e, struct version *v, msec_t at_ms, enum state state)
{
    const struct collector *c = collector_of(e);
    add_text(v, "state", STATES[state]);
    add_whole(v, "updated", at_ms - 1);
    add_whole(v, "seq", state);
    const struct oneid_event event = {.size = sizeof event,
                                      .source = oneid_str_of(STEP_SOURCE),
                                      .one_id = e->person,
                                      .ts_ms = at_ms,
                                      .name = c->events[EVENT_OF_MESSAGES],
                                      .fields = v->fields,
                                      .n_fields = v->n};
    call(e, oneid_ingest(c->g->client, &event, 0), on_written);
}

static void write_message(struct entry *e)
{
    const struct sent *s = e->sent;
    struct version v = {0};
    add_text(&v, "key", e->f.key);
    add_text(&v, "id", s->verdict.id);
    add_text(&v, s->field, s->owner);
    add_text(&v, "step", s->step);
    add_text(&v, "channel", e->channel->name);
    add_text(&v, "code", e->f.text);
    v.fields[v.n++] = (struct oneid_value){.name = "parts", .type = ONEID_REAL, .real = s->parts};
    v.fields[v.n++] =
        (struct oneid_value){.name = "cost", .type = ONEID_REAL, .real = (double)s->cost / 1e6};
    bill(&v, s->verdict.parts);
    write_version(e, &v, e->f.at_ms, s->state);
}

/* --- receipts --- */

static const char *text_of(const struct oneid_history_item *item, const char *name)
{
    const struct oneid_value *v = oneid_find_value(item->fields, item->n_fields, name);
    return v && v->type == ONEID_TEXT ? v->text.data : "";
}

/* A message whose answer was lost has no id of the provider, so only the key finds it. */
static bool is_about(const struct feedback *f, const struct oneid_history_item *item)
{
    return (*f->id && strcmp(text_of(item, "id"), f->id) == 0) ||
           (*f->key && strcmp(text_of(item, "key"), f->key) == 0);
}

static void note_streak(const struct entry *e, const struct oneid_history_item *item)
{
    const char *campaign = text_of(item, "campaign");
    const struct streak_receipt r = {.is_of_campaign = *campaign != '\0',
                                     .is_failed = e->f.kind == FEEDBACK_FAILED,
                                     .owner = *campaign ? campaign : text_of(item, "automation"),
                                     .step = text_of(item, "step"),
                                     .channel = e->channel->name,
                                     .code = e->f.text,
                                     .sent_ms = item->ts_ms};
    streaks_take(&collector_of(e)->streaks, &r, clock_wall_ms());
}

static void apply_receipt(struct entry *e, const struct oneid_history_item *item)
{
    const enum state state = e->f.kind == FEEDBACK_FAILED ? STATE_FAILED : STATE_DELIVERED;
    struct version v = {0};
    e->f.at_ms = item->ts_ms; /* a yes since the message beats a late or repeated receipt */
    for (enum state known = state; known <= STATE_DELIVERED; known++) {
        if (strcmp(text_of(item, "state"), STATES[known]) != 0)
            continue;
        if (known == state && withdraws(e)) /* an earlier attempt may have stopped before that */
            withdraw(e);
        else
            finish(e, RESULT_REPEATED);
        return;
    }
    for (const struct oneid_value *f = item->fields; f < item->fields + item->n_fields; f++) {
        if (strcmp(f->name, "state") != 0 && strcmp(f->name, "code") != 0 && v.n < FIELDS_MAX - 5)
            v.fields[v.n++] = *f;
    }
    note_streak(e, item);
    bill(&v, e->f.parts);
    add_text(&v, "id", *text_of(item, "id") ? "" : e->f.id);
    add_text(&v, "code", e->f.text);
    write_version(e, &v, item->ts_ms, state);
}

static bool is_fresh_claim(const struct oneid_history_item *item)
{
    return item->state == ONEID_HISTORY_STANDS && item->ts_ms > clock_wall_ms() - CLAIM_MS &&
           strcmp(text_of(item, "outcome"), "unknown") == 0;
}

/* The provider may be faster than the gateway that has sent the message. But a claim is stored
 * before its message leaves, and settled after its record, so one read shows either. */
static void on_history(void *ctx, const struct oneid_result *r)
{
    struct entry *e = ctx;
    struct collector *c = collector_of(e);
    bool may_come = false;
    if (has_failed(e, r))
        return;
    const struct oneid_history_page *page = oneid_result_history(r);
    for (size_t i = 0; i < page->n_items; i++) {
        const struct oneid_history_item *item = page->items[i];
        const bool is_message = strcmp(item->event, c->events[EVENT_OF_MESSAGES]) == 0;
        if (e->needs_message &&
            strcmp(text_of(item, is_message ? "channel" : "post"), e->channel->name) == 0) {
            withdraw(e);
            return;
        }
        if (!e->needs_message && is_message && is_about(&e->f, item)) {
            apply_receipt(e, item);
            return;
        }
        may_come |= is_fresh_claim(item);
    }
    if (!may_come || e->needs_message) {
        finish(e, RESULT_NO_MESSAGE);
        return;
    }
    c->n_early += !e->is_early;
    e->is_early = true;
    put_off(e, ENTRIES_EARLY);
}

/* A gateway that has just started does not know the events yet. */
static void read_messages(struct entry *e)
{
    const struct collector *c = collector_of(e);
    const char *events[COLLECTOR_EVENTS];
    struct oneid_history_query query = {
        .size = sizeof query, .events = events, .limit = HISTORY_ITEMS};
    for (size_t i = 0; i < COLLECTOR_EVENTS; i++) {
        if (*c->events[i])
            events[query.n_events++] = c->events[i];
    }
    if (*c->events[EVENT_OF_MESSAGES])
        call(e, oneid_history(c->g->client, NULL, e->person, &query, 0), on_history);
    else if (c->lease)
        finish(e, RESULT_NO_MESSAGE);
    else
        fail(e, e->wait_ms < WAIT_MAX_MS ? ONEID_ERR_UNAVAILABLE : ONEID_ERR_DENIED);
}

/* --- opt-outs --- */

static void on_withdrawn(void *ctx, const struct oneid_result *r)
{
    struct entry *e = ctx;
    if (oneid_result_code(r) == ONEID_ERR_INVALID && !e->is_undated) {
        e->is_undated = true;
        withdraw(e);
    } else if (!has_failed(e, r)) {
        finish(e, oneid_result_outcome(r)->duplicate ? RESULT_REPEATED : RESULT_WITHDRAWN);
    }
}

/* An adjustment files the statement under the identity that it names, and has a line in the audit
 * log, from which a restore repeats it. */
static void withdraw(struct entry *e)
{
    static const struct oneid_relay RELAY = {
        .size = sizeof RELAY, .source = "receipts", .reason = "customer_request"};
    const struct iso_text at = iso_time_stamp(e->f.at_ms, ISO_MILLISECONDS);
    char proof[PROOF_SIZE], id[40];
    if (e->f.kind != FEEDBACK_OPT_OUT)
        (void)snprintf(proof, sizeof proof, "%s: refused with %s", e->channel->name, e->f.text);
    else
        (void)snprintf(proof, sizeof proof, "%s: reply \"%s\"%s%s", e->channel->name, e->f.text,
                       *e->f.id ? ", id " : "", e->f.id);
    (void)snprintf(id, sizeof id, "%016" PRIx64,
                   hash64_seed(bytes_of_str(proof), (uint64_t)e->f.at_ms / 1000));
    const struct oneid_consent no = {.name = e->consent,
                                     .at = oneid_str_of(e->is_undated ? "" : at.text),
                                     .proof = oneid_str_of(proof)};
    const struct oneid_event event = {.size = sizeof event,
                                      .message_id = oneid_str_of(id),
                                      .one_id = e->person,
                                      .ids = &(struct oneid_identity){e->ns, oneid_str_of(e->to)},
                                      .n_ids = 1,
                                      .consents = &no,
                                      .n_consents = 1};
    call(e, oneid_adjust(oneid_relay(collector_of(e)->g->client, &RELAY), &event, false, 0),
         on_withdrawn);
}

/* --- attempts --- */

static void on_resolved(void *ctx, const struct oneid_result *r)
{
    struct entry *e = ctx;
    if (oneid_result_code(r) == ONEID_ERR_INVALID) { /* the namespace takes no such number */
        finish(e, RESULT_NO_PERSON);
    } else if (!has_failed(e, r)) {
        e->person = oneid_result_one_id(r);
        (e->f.kind == FEEDBACK_OPT_OUT && !e->needs_message ? withdraw : read_messages)(e);
    }
}

void entries_start(void *ctx)
{
    struct collector *c = ctx;
    for (struct entry *e; c->n_open < OPEN_MAX && (e = TAILQ_FIRST(&c->ready));) {
        const struct oneid_identity id = {e->ns, oneid_str_of(e->to)};
        TAILQ_REMOVE(&c->ready, e, link);
        c->n_open++;
        if (!e->sent)
            call(e, oneid_resolve(c->g->client, &id, 0), on_resolved);
        else
            (e->sent->verdict.is_unsubscribed ? withdraw : write_message)(e);
    }
}

void entries_wake(struct collector *c)
{
    for (struct entry *e = TAILQ_FIRST(&c->later), *next; e; e = next) {
        next = TAILQ_NEXT(e, link);
        if (e->later_ms > loop_now(c->g->loop))
            continue;
        TAILQ_REMOVE(&c->later, e, link);
        TAILQ_INSERT_TAIL(&c->ready, e, link);
    }
    entries_start(c);
}

void entries_stop(struct collector *c)
{
    TAILQ_CONCAT(&c->ready, &c->later, link);
    for (struct entry *e = TAILQ_FIRST(&c->ready), *next; e; e = next) {
        next = TAILQ_NEXT(e, link);
        drop(e, false);
    }
    TAILQ_INIT(&c->ready);
}

/* --- new entries --- */

/* A step waits for its entry, and an opt-out must precede the next message. So both go first. */
static struct entry *add(struct channel *ch, const struct cluster_webhook *w,
                         const struct feedback *f, const char *to, bool is_urgent)
{
    struct collector *c = ch->collector;
    struct entry *e = zalloc_or_abort(sizeof *e + strlen(to) + 1);
    e->channel = ch;
    e->f = *f;
    COPY(e->ns, w->n_ids > 0 ? w->ids[0] : "");
    memcpy(e->to, to, strlen(to) + 1);
    c->n_entries++;
    if (is_urgent)
        TAILQ_INSERT_HEAD(&c->ready, e, link);
    else
        TAILQ_INSERT_TAIL(&c->ready, e, link);
    loop_timer_start(c->g->loop, &c->turn, 0);
    return e;
}

/* A provider gives whole seconds, and the reply must beat a yes of the same second. */
static msec_t time_of_reply(const struct feedback *f)
{
    const msec_t now = clock_wall_ms();
    return f->at_ms > 0 && f->at_ms + 999 < now ? f->at_ms + 999 : now;
}

void entries_add(struct channel *ch, struct bytes list, entries_cb done, void *ctx)
{
    const struct cluster_webhook *w = ch->config;
    struct batch *b = alloc_or_abort(sizeof *b);
    struct feedback f;
    *b = (struct batch){.n_untried = 1, .done = done, .ctx = ctx};
    for (size_t at = 0; at < list.len; at += sizeof f) {
        memcpy(&f, list.data + at, sizeof f);
        f.at_ms = time_of_reply(&f);
        if (f.kind == FEEDBACK_UNREADABLE) {
            collector_count(ch, RESULT_UNREADABLE);
        } else if (f.kind == FEEDBACK_OTHER_REPLY) {
            collector_count(ch, RESULT_OTHER_REPLY);
        } else if (f.kind == FEEDBACK_OPT_OUT && !w->consent) {
            collector_count(ch, RESULT_NO_CONSENT);
        } else {
            struct entry *e = add(ch, w, &f, f.phone, f.kind == FEEDBACK_OPT_OUT);
            COPY(e->consent, w->consent ? w->consent : "");
            e->has_other_phone = f.may_be_american;
            e->needs_message = f.may_be_american && f.kind == FEEDBACK_OPT_OUT;
            if (e->needs_message)
                (void)snprintf(e->to, strlen(f.phone) + 1, "+%s", f.phone + strlen("+86"));
            e->is_pulled = collector_pulls_once(ch);
            ch->collector->n_pulled += e->is_pulled;
            e->batch = b;
            b->n_untried++;
        }
    }
    leave_batch(b, ENTRIES_STORED);
}

void collector_record(struct collector *c, const struct collector_message *m,
                      const struct verdict *v, verdict_cb done, void *ctx)
{
    const bool may_have_left = v->kind == VERDICT_SENT || v->kind == VERDICT_UNKNOWN;
    if (v->is_unsubscribed && !m->consent)
        collector_count(collector_channel(c, m->channel->name), RESULT_NO_CONSENT);
    if (v->is_unsubscribed ? !m->consent : !may_have_left || !*c->events[EVENT_OF_MESSAGES]) {
        done(ctx, v);
        return;
    }
    struct feedback f = {.at_ms = m->at_ms};
    const bool is_trial = m->channel->provider->kind == PROVIDER_TRIAL;
    receiver_message_id(m->message->id, f.key);
    (void)snprintf(f.text, sizeof f.text, "%.*s", (int)sizeof f.text - 1,
                   is_trial ? "trial" : v->code);
    struct entry *e =
        add(collector_channel(c, m->channel->name), m->channel, &f, m->message->to, true);
    e->person = m->person;
    COPY(e->consent, m->consent ? m->consent : "");
    e->sent = alloc_or_abort(sizeof *e->sent);
    *e->sent = (struct sent){.verdict = *v,
                             .done = done,
                             .ctx = ctx,
                             .field = m->field,
                             .state = v->kind == VERDICT_UNKNOWN ? STATE_UNKNOWN
                                      : is_trial                 ? STATE_DELIVERED
                                                                 : STATE_SENT,
                             .parts = m->parts,
                             .cost = m->cost};
    COPY(e->sent->owner, m->owner);
    COPY(e->sent->step, m->step);
}
