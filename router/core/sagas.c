#include "sagas.h"

#include "moves.h"

#include <base/arena_must.h>
#include <proto/lost_copy.h>
#include <proto/records.h>
#include <oneid/v1/client.pb-c.h>
#include <proto/generated.h>

#include <assert.h>
#include <stdio.h>
#include <stdlib.h>

enum { SCRATCH_MAX = 256 << 20 };
/* An event that takes longer, perhaps at a shard that is down, holds up no others. */
enum { FIRST_MEETING_US = 3000000 };
enum { PATIENT_DEADLINES = 10 }; /* a patient request ends after so many, whatever others do */
/* In the number of a call: an APPLY or UPDATE that is repeated for lack of a reply. */
enum { CALL_IS_COPY = 1 << 30 };

bool sagas_init(struct sagas *s)
{
    const struct router_limits *limits = &s->turn->o.limits;
    s->places = calloc(limits->tasks, sizeof *s->places);
    s->cache = idcache_new(limits->cache_bytes);
    s->starts = (struct starts){.turn = s->turn,
                                .schemas = s->schemas,
                                .gate = s->tasks->gate,
                                .cache = s->cache,
                                .kinds = &s->kind_sync->kinds,
                                .rows = &s->table_sync->rows};
    arena_init(&s->starts.scratch, SCRATCH_MAX);
    return s->places && s->cache && firsts_init(&s->firsts, limits->tasks, limits->first_sets);
}

void sagas_close(struct sagas *s)
{
    for (size_t i = 0; s->places && i < s->turn->o.limits.tasks; i++) {
        saga_free(s->places[i].saga);
        buf_free(&s->places[i].ignored);
    }
    free(s->places);
    buf_free(&s->sidebar);
    buf_free(&s->effect);
    idcache_free(s->cache);
    firsts_close(&s->firsts);
    arena_close(&s->starts.scratch);
    hash_keys_close(&s->starts.keys);
    parsed_close(&s->starts.parsed);
    saga_effects_free(&s->effects);
}

/* --- prefetching --- */

/* Distances in a list of tasks that are about to be used: for the saga's input, the saga, and the
 * task. Each stage reads the memory that the one before has fetched. */
enum { NEAR = 4, FAR = 8, FARTHEST = 16 };

static void prefetch(const struct sagas *s, uint32_t task, size_t distance)
{
    const struct saga_place *p = &s->places[task];
    if (distance == FARTHEST) {
        __builtin_prefetch(p);
        __builtin_prefetch(&s->tasks->all[task]);
        __builtin_prefetch(&s->tasks->all[task].deadline_ms);
    } else if (p->saga && distance == FAR) {
        saga_prefetch(p->saga);
    } else if (p->saga) {
        saga_prefetch_input(p->saga);
    }
}

void sagas_prefetch(const struct sagas *s, const struct ref *refs, size_t n, size_t at)
{
    for (size_t distance = FARTHEST; distance >= NEAR; distance /= 2) {
        for (size_t i = at == 0 ? 0 : at + distance; i <= at + distance && i < n; i++)
            prefetch(s, refs[i].task, distance);
    }
}

static void prefetch_spare(const struct sagas *s)
{
    for (size_t distance = NEAR; distance <= FARTHEST && distance <= s->tasks->n_spare;
         distance *= 2)
        prefetch(s, s->tasks->spare[s->tasks->n_spare - distance], distance);
}

/* --- steps --- */

static const char *answer_text(enum error_code code)
{
    if (code == ERR_OK)
        return "";
    if (code == ERR_ERASED)
        return "the event is of a person who was erased";
    if (code == ERR_CONFLICT)
        return CODED(person_changed, "the person has changed since the preview; look again");
    if (code == ERR_SHORT)
        return CODED(
            spend_not_covered,
            "the balance did not cover this spend; another attempt needs a new message_id");
    return code == ERR_TIMEOUT
               ? CODED(shards_timed_out, "no answer from the shards within the deadline")
               : error_text(code);
}

/* Parts beyond the event's notes count without a reason. */
static void note_ignored(struct sagas *s, struct saga_place *p, bool has_counted)
{
    struct reader notes = reader_of(buf_bytes(&p->ignored));
    uint32_t left = has_counted ? p->n_ignored : 0;
    for (; left > 0 && reader_left(&notes) > 0; left--)
        listing_note(s->listing, p->source, reader_bytes(&notes), 1);
    listing_note(s->listing, p->source, bytes_of_str(""), left);
    buf_free(&p->ignored);
}

/* From RULES_ONE_MODEL, the shard refuses the event instead. */
static bool has_dropped_tag(const struct saga_answer *a)
{
    for (size_t i = 0; i < a->n_refused; i++) {
        if (a->refused[i].reason == REFUSAL_TAG_LIMIT)
            return true;
    }
    return false;
}

/* An event may open a profile only to merge it into an older one. Within one shard that takes
 * neither step, so across shards it counts as neither. */
static struct activity_figures note_activity(struct sagas *s, struct saga_activity *a)
{
    struct activity_figures f = a->figures;
    if (f.new_members > 0 && f.merges > 0) {
        f.new_members--;
        f.merges--;
    }
    if (!activity_is_zero(f))
        listing_note_activity(s->listing, a->day, a->channel, a->import, f);
    a->figures = (struct activity_figures){0};
    return f;
}

/* No shard sees all steps of an event. Two packed messages in a row are read as one. */
static struct bytes add_people(struct sagas *s, struct bytes effect, struct activity_figures f)
{
    if (effect.len == 0 || f.new_members + f.merges == 0)
        return effect;
    Oneid__V1__Effect people = {GENERATED(effect), .new_people = (uint32_t)f.new_members,
                                .merges = (uint32_t)f.merges};
    buf_reset(&s->effect);
    buf_put(&s->effect, effect.data, effect.len);
    generated_pack(&people.base, &s->effect);
    return buf_bytes(&s->effect);
}

static void count_answer(struct saga_activity *to, const struct saga_answer *a)
{
    to->figures.events += to->is_event && a->code == ERR_OK && !a->duplicate;
    if (a->code == ERR_ERASED) /* the profile that it has opened is discarded */
        to->figures.new_members = 0;
}

static void answer_saga(struct sagas *s, struct task *t, const struct saga_answer *a,
                        struct activity_figures figures)
{
    struct saga_place *p = &s->places[t->number];
    static const struct saga_answer KNOWN = {.code = ERR_OK, .duplicate = true};
    if (t->type == REQUEST_ENROL && a->code == ERR_ERASED) /* the gate hides all but the code */
        a = &KNOWN;
    static const struct saga_answer TAKEN = {.code = ERR_CONFLICT};
    if (p->is_claim && a->duplicate) /* the audit log must not show two winners */
        a = &TAKEN;
    if (p->n_ignored > 0)
        note_ignored(s, p, a->code == ERR_OK);
    struct named_refusal refused[EVENT_IDENTITIES_MAX * 2];
    size_t n = 0;
    for (size_t i = 0; i < a->n_refused && n < sizeof refused / sizeof *refused; i++) {
        const struct schema_namespace *ns =
            schema_namespace_by_id(schemas_current(s->schemas), a->refused[i].id.ns);
        refused[n++] =
            (struct named_refusal){bytes_of_str(ns ? ns->name : ""), a->refused[i].reason};
    }
    struct response resp = {.code = a->code,
                            .text = a->text.len ? a->text : bytes_of_str(answer_text(a->code)),
                            .profile = a->profile,
                            .merged = p->merged,
                            .duplicate = a->duplicate,
                            .coupon = a->coupon,
                            .cursor = p->record_key,
                            .ignored = p->n_ignored,
                            .refused = refused,
                            .n_refused = n,
                            .effect = add_people(s, a->effect, figures),
                            .view = a->content,
                            .aspect = a->aspect,
                            .age_ms = a->age_ms};
    const struct schema_trait *spent =
        a->counter ? schema_trait_by_id(schemas_current(s->schemas), a->counter) : NULL;
    struct error why;
    if (spent) {
        resp.counter = bytes_of_str(spent->name);
        resp.balance = a->balance;
    }
    /* Released libraries would take this code for a fault of the cluster, and stop or retry. */
    if (a->code == ERR_NOT_VALID && a->counter) {
        (void)error_set(&why, a->code,
                        CODED(coupon_not_valid, "spend: the event does not meet the condition of "
                                                "the coupon '%s'; send it without the coupon"),
                        spent ? spent->name : "");
        resp.code = ERR_INVALID;
        resp.text = bytes_of_str(why.msg);
    }
    if (n > 0 && request_is(t->type, REQUEST_IS_ALL_OR_NOTHING)) {
        resp.code = ERR_CONFLICT;
        resp.text = bytes_of_str(refusal_text(refused[0].reason));
    }
    /* A job tries its event on a One-ID that nobody has. */
    if (resp.code != ERR_OK && request_has_event(t->type) &&
        (resp.code != ERR_NOT_FOUND || !p->is_by_one_id))
        listing_note_refusal(s->listing, p->source, resp.code, resp.text);
    resp.doubts = a->doubts;
    resp.ignored += resp.code == ERR_OK && has_dropped_tag(a);
    if (resp.doubts)
        listing_note_doubts(s->listing, p->source, resp.doubts, a->profile);
    if (p->record.len > 0 && a->code == ERR_OK && a->profile)
        moves_note(s->moves, p->record,
                   (struct move_order){.person = a->profile,
                                       .import = p->activity.import,
                                       .flags = (p->is_backfill ? ORDER_IS_BACKFILL : 0) |
                                                (a->duplicate ? ORDER_IS_REPEATED : 0)});
    if (a->duplicate && p->has_lost_copy)
        resp.doubts |= LOST_COPY_BIT;
    if (!error_is_retryable(resp.code) &&
        s->turn->now - t->began_us / 1000 >= s->turn->o.limits.late_ms)
        s->late_ms = s->turn->now;
    if (p->sidebar)
        sidebar_finish(p->sidebar, &s->sidebar, &resp);
    if (p->sidebar && p->sidebar->has_coupons)
        sidebar_add_kinds(s->starts.kinds, &s->sidebar, &resp);
    tasks_answer(s->tasks, t, &resp);
}

static void count_sweep(struct router_figures *f, const struct saga_answer *a)
{
    metric_bump(&f->helped, a->helped);
    metric_bump(&f->dropped, a->dropped);
}

/* The rows of an import must keep their order, which a refusal would break. */
static bool is_refusable(const struct sagas *s, const struct task *t)
{
    return t->client && !t->is_patient && !s->places[t->number].has_written;
}

/* A copy stands for a command that has had its turn, so it passes the backlog. */
static void send_call(struct sagas *s, struct task *t, const struct saga_effect *e)
{
    struct saga_place *p = &s->places[t->number];
    shard_id shard = s->map_cache->map.shard_of_slot[e->slot];
    enum lane lane = e->write ? LANE_WRITE : e->stale ? LANE_STALE_READ : LANE_READ;
    if (e->unanswered_ms) {
        if (shards_is_queued(s->shards, shard, lane, e->unanswered_ms))
            return;
        metric_bump(&s->turn->figures.resends, 1);
        saga_note_copy(p->saga, e->call);
    } else if (shards_hold(
                   s->shards, shard, lane,
                   (struct backlog_entry){p->rank, task_ref(t, e->call), is_refusable(s, t)})) {
        p->held_ms = s->turn->now;
        saga_note_held(p->saga, e->call);
        return;
    }
    p->has_written |= e->write;
    uint32_t call = e->call;
    bool is_event = e->command->type == COMMAND_APPLY || e->command->type == COMMAND_UPDATE;
    if (is_event && e->unanswered_ms)
        call |= CALL_IS_COPY;
    else if (is_event)
        p->open_call = call;
    shards_send(s->shards, shard, lane, e->command, task_ref(t, call));
}

/* A shard answers in order, so a copy's reply comes first only if the other one is lost. Returns
 * the saga's number of the call. */
static uint32_t note_copies(struct saga_place *p, uint32_t call, const struct reply *r)
{
    const uint32_t number = call & ~(uint32_t)CALL_IS_COPY;
    if (number == p->open_call) {
        p->open_call = 0;
        p->has_lost_copy |= call != number || bytes_equal(r->text, bytes_of_str(LOST_COPY_TEXT));
    } else if (call != number) {
        p->has_lost_copy |= r->status == REPLY_OK; /* the saga has gone on without it */
    }
    return number;
}

/* Performs a saga's effects; true when it has ended. */
static bool perform_saga(struct sagas *s, struct task *t)
{
    struct saga_activity *activity = &s->places[t->number].activity;
    for (size_t i = 0; i < s->effects.n; i++) {
        const struct saga_effect *e = &s->effects.items[i];
        switch (e->kind) {
        case SAGA_SEND:
            send_call(s, t, e);
            break;
        case SAGA_ANSWER:
            peeks_learn(&s->peeks, s->places[t->number].peeks_case, e->answer);
            count_answer(activity, e->answer);
            struct activity_figures figures = note_activity(s, activity);
            if (t->client)
                answer_saga(s, t, e->answer, figures);
            else if (s->places[t->number].outcome)
                *s->places[t->number].outcome =
                    (struct saga_outcome){e->answer->code, e->answer->profile};
            else
                count_sweep(&s->turn->figures, e->answer);
            break;
        case SAGA_LEARN:
            idcache_put(s->cache, e->id, e->profile);
            break;
        case SAGA_FORGET:
            idcache_drop(s->cache, e->id, e->profile);
            break;
        case SAGA_REFRESH_MAP:
            map_cache_refresh(s->map_cache);
            break;
        case SAGA_END:
            (void)note_activity(s, activity);
            return true;
        }
    }
    return false;
}

static void start_waiters(struct sagas *s, const struct task *t);

/* At a cluster that is only slow, its waiters would race with it and make more work. */
static bool is_stuck(const struct sagas *s, const struct task *t)
{
    const usec_t late_us = s->late_ms * 1000;
    return s->turn->now_us - (late_us > t->began_us ? late_us : t->began_us) > FIRST_MEETING_US;
}

static void step_saga(struct sagas *s, struct task *t, const struct saga_event *e)
{
    struct saga *saga = s->places[t->number].saga;
    s->effects.n = 0;
    saga_step(saga, s->turn->now, e, &s->effects);
    if (perform_saga(s, t))
        tasks_release(s->tasks, t);
    else
        tasks_wake_at(s->tasks, t, saga_wake_ms(saga));
    if (request_has_event(t->type) && (!t->client || is_stuck(s, t)))
        start_waiters(s, t);
}

/* --- starts --- */

static void choose_first_step(struct sagas *s, struct starting *w)
{
    struct saga_ingest *in = &w->start.in.ingest;
    if (w->start.kind != SAGA_INGEST || !w->task->client)
        return;
    w->place->peeks_case = peeks_case_of(in, &s->map_cache->map);
    in->peeks = peeks_is_worthwhile(&s->peeks, w->place->peeks_case);
    in->clock_ms = shards_clock_ms(s->shards);
}

static void start_now(struct sagas *s, struct starting *w)
{
    choose_first_step(s, w);
    w->start.deadline_ms = w->task->deadline_ms;
    struct saga_event e = {.kind = SAGA_START, .start = &w->start, .map = &s->map_cache->map};
    step_saga(s, w->task, &e);
}

/* Moves the deadline of a patient request first. */
static bool is_overdue(struct sagas *s, struct task *t)
{
    struct saga_place *p = &s->places[t->number];
    const msec_t until_ms =
        min_i64(s->late_ms + p->time_ms, t->began_us / 1000 + PATIENT_DEADLINES * p->time_ms);
    if (t->client && t->is_patient && until_ms > t->deadline_ms) {
        t->deadline_ms = until_ms;
        saga_set_deadline(p->saga, until_ms);
    }
    return t->deadline_ms <= s->turn->now;
}

/* A waiting event has reached its deadline. Its task stays in line until it is let go. */
static void time_out(struct sagas *s, struct task *t)
{
    if (t->client)
        answer_saga(s, t, &(struct saga_answer){.code = ERR_TIMEOUT}, (struct activity_figures){0});
    tasks_wake_at(s->tasks, t, TIMERS_NEVER);
}

/* The cache has learned from the event that they waited for. */
static void start_waiters(struct sagas *s, const struct task *t)
{
    uint32_t number;
    while (firsts_leave(&s->firsts, t->number, &number)) {
        struct starting *w = s->places[number].waiting;
        s->places[number].waiting = NULL;
        if (is_overdue(s, w->task)) {
            time_out(s, w->task);
            start_waiters(s, w->task);
            tasks_release(s->tasks, w->task);
            continue;
        }
        for (size_t i = 0; i < w->n; i++)
            w->hints[i] = idcache_get(s->cache, w->start.in.ingest.ids[i]);
        start_now(s, w);
    }
}

static bool must_wait(struct sagas *s, const struct starting *w, const uint64_t *unknown, size_t n)
{
    const uint32_t task = w->task->number;
    const struct bytes record = w->start.in.ingest.record;
    bool is_refund = false;
    const uint64_t order = record.len > 0 ? record_message_hash_key(record, &is_refund) : 0;
    if (order && is_refund && firsts_follow(&s->firsts, task, order))
        return true;
    const bool waits = (n > 0 || order) && firsts_enter(&s->firsts, task, unknown, n);
    if (order && !is_refund)
        firsts_bring(&s->firsts, task, order);
    return waits;
}

/* Starts the saga that was prepared first, or lets it wait for a first meeting or for its order. */
static void start_oldest(struct sagas *s)
{
    assert(s->n_started < s->n_starting);
    struct starting *w = &s->starting[s->n_started++ % STARTS_AHEAD];
    struct task *t = w->task;
    uint64_t unknown[EVENT_IDENTITIES_MAX];
    size_t n = 0;
    for (size_t i = 0; i < w->n; i++) {
        unknown[n] = w->hints[i];
        w->hints[i] = idcache_get_announced(s->cache, w->hints[i]);
        n += w->hints[i] == 0;
    }
    metric_bump(&s->turn->figures.hits, w->n - n);
    metric_bump(&s->turn->figures.misses, n);
    if (!request_has_event(t->type) || !must_wait(s, w, unknown, n)) {
        start_now(s, w);
        return;
    }
    w->place->waiting = arena_must(saga_arena(w->place->saga), sizeof *w);
    *w->place->waiting = *w;
    tasks_wake_at(s->tasks, t, t->deadline_ms);
}

void sagas_start_prepared(struct sagas *s)
{
    while (s->n_started < s->n_starting)
        start_oldest(s);
}

/* Gives the task a fresh saga. False: out of memory, and the task has ended. */
static bool begin(struct sagas *s, struct task *t, struct starting *w)
{
    struct saga_place *p = &s->places[t->number];
    if (!p->saga)
        p->saga = saga_new();
    if (!p->saga) {
        tasks_fail(s->tasks, t, ERR_NOMEM, NULL);
        return false;
    }
    saga_reset(p->saga);
    p->n_ignored = 0;
    p->open_call = 0;
    p->rank = ++s->last_rank;
    p->time_ms = t->deadline_ms - t->began_us / 1000;
    p->has_lost_copy = p->has_written = false;
    p->is_claim = false;
    p->merged = 0;
    p->sidebar = NULL;
    p->record_key = p->record = bytes_of(NULL, 0);
    p->outcome = NULL;
    p->peeks_case = PEEKS_NO_LINK;
    p->activity = (struct saga_activity){.day = INT32_MAX};
    w->task = t;
    w->place = p;
    w->start.seed = turn_random(s->turn);
    return true;
}

void sagas_start_own(struct sagas *s, struct task *t, struct saga_start in,
                     struct saga_outcome *outcome)
{
    struct starting w = {.start = in};
    if (!begin(s, t, &w))
        return;
    w.place->outcome = outcome;
    start_now(s, &w);
}

static void on_start(void *owner, struct task *t, const struct request *q)
{
    struct sagas *s = owner;
    struct error err;
    if (t->client->open > 1)
        prefetch_spare(s);
    if (s->n_starting - s->n_started == STARTS_AHEAD)
        start_oldest(s);
    struct starting *w = &s->starting[s->n_starting % STARTS_AHEAD];
    if (!begin(s, t, w))
        return;
    kind_sync_begin(s->kind_sync, t);
    table_sync_begin(s->table_sync, t, q);
    enum error_code rc = starts_prepare(&s->starts, w, q, &err);
    if (rc == ERR_OK && request_has_event(q->type) && w->start.in.ingest.lacks_grants)
        rc = kind_sync_want_grants(s->kind_sync, &err);
    if (kind_sync_defer(s->kind_sync, t, q) || table_sync_defer(s->table_sync, t, q)) {
        buf_free(&w->place->ignored);
        return;
    }
    if (rc == ERR_OK && q->type == REQUEST_ENROL_TRIAL) {
        tasks_end(s->tasks, t, &(struct response){0});
        return;
    }
    if (rc == ERR_OK) {
        s->n_starting++;
        return;
    }
    if (request_has_event(q->type))
        listing_note_refusal(s->listing, listing_source(q), rc, bytes_of_str(err.msg));
    buf_free(&w->place->ignored);
    tasks_fail(s->tasks, t, rc, err.msg);
}

/* Otherwise each request of an overload would begin just before its deadline, and none would end.
 * False: it goes on. */
static bool refuse_if_late(struct sagas *s, struct task *t)
{
    const struct saga_place *p = &s->places[t->number];
    const msec_t most_ms = min_i64(s->turn->o.limits.queue_ms, p->time_ms / 4);
    if (!is_refusable(s, t) || s->turn->now - p->held_ms < most_ms)
        return false;
    const struct saga_answer busy = {
        .code = ERR_BUSY,
        .text = bytes_of_str("a shard gets more requests than it can serve; try again later")};
    answer_saga(s, t, &busy, (struct activity_figures){0});
    tasks_release(s->tasks, t);
    if (request_has_event(t->type))
        start_waiters(s, t);
    return true;
}

static void on_reply(void *owner, struct task *t, shard_id shard, uint32_t call,
                     const struct reply *reply)
{
    struct sagas *s = owner;
    if (reply->is_rerouted && reply->error == ERR_BUSY && refuse_if_late(s, t))
        return;
    /* Of a sweep, or of a command that was prepared with another. */
    if (reply->catalogue && reply->status != REPLY_WRONG_SHARD) {
        catalogue_sync_note(s->catalogue_sync, shard, reply->catalogue);
        turn_learn_time(s->turn, reply->cursor);
    }
    if (t->share && reply->nanos)
        share_note_read_time(t->share, (usec_t)(reply->nanos / 1000), s->turn->now);
    s->places[t->number].activity.figures.new_members += reply->opened;
    s->places[t->number].activity.figures.merges += reply->merges;
    if (reply->merged)
        s->places[t->number].merged = reply->merged;
    call = note_copies(&s->places[t->number], call, reply);
    step_saga(s, t, &(struct saga_event){.kind = SAGA_REPLY, .call = call, .reply = reply});
}

static void on_tick(void *owner, struct task *t)
{
    struct sagas *s = owner;
    const bool is_over = is_overdue(s, t);
    if (!s->places[t->number].waiting)
        step_saga(s, t, &(struct saga_event){.kind = SAGA_TICK});
    else if (is_over)
        time_out(s, t);
    else
        tasks_wake_at(s->tasks, t, t->deadline_ms);
}

const struct task_kind SAGAS_KIND = {.start = on_start, .reply = on_reply, .tick = on_tick};
