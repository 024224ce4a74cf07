/* Sends the messages of a page in rounds, each with many in flight. A round begins when the
 * one before has all its answers. */
#include "sync_internal.h"

#include <formats/csv_lookup.h>

#include <assert.h>
#include <stdio.h>
#include <stdlib.h>

enum { POLL_MS = 100 };

/* An old record must be gone before its successor counts. A refused row books no points. A spend
 * that overtook its points would be reported as a debt. The two rounds after the rows are rare. */
enum round {
    ROUND_REMOVALS,
    ROUND_ROWS,
    ROUND_MEMBERS,
    ROUND_AGAIN,
    ROUND_GAINS,
    ROUND_SPENDS,
    ROUNDS
};

struct flight {
    struct sync_task *task;
    enum round round;
    sql_sent *part; /* the task's own or former one; NULL for an opt-out */
    sql_points *booking;
    bool is_too_old, is_refund;
};

/* --- answers --- */

static struct flight *flight_at(const struct sync *s, uint64_t line)
{
    return (struct flight *)(void *)s->flights.data + (line - 1);
}

static void on_answer(void *sync, uint64_t line, const struct oneid_result *r)
{
    struct flight *f = flight_at(sync, line);
    struct sync_task *t = f->task;
    const enum oneid_code code = oneid_result_code(r);
    f->is_too_old = code == ONEID_ERR_TOO_OLD;
    if (code == ONEID_ERR_ERASED && f->part == t->d.own && f->round != ROUND_REMOVALS)
        t->is_erased = true;
    if (code != ONEID_OK || f->round != ROUND_ROWS)
        return;
    const struct oneid_outcome *out = oneid_result_outcome(r);
    t->has_counted = true;
    if (f->is_refund && out->effect && !out->effect->stood && !out->effect->stands)
        t->lacks_order = oneid_result_one_id(r);
    for (size_t i = 0; i < out->n_refused; i++)
        t->is_contested |= strcmp(out->refused[i]->reason, "limit") == 0 ||
                           strcmp(out->refused[i]->reason, "erased") == 0 ||
                           strcmp(out->refused[i]->reason, "non_bridging") == 0 ||
                           strcmp(out->refused[i]->reason, "never_link") == 0;
}

/* A removal that is invalid names a record that has never counted. One that is too old cannot be
 * made, and a successor would count beside that record. */
static void on_refusal(void *sync, uint64_t line, const struct complaint *c, struct bytes text)
{
    struct sync *s = sync;
    const struct flight *f = flight_at(s, line);
    struct sync_task *t = f->task;
    (void)text;
    t->out->is_too_old |= f->round == ROUND_REMOVALS && f->is_too_old && t->d.is_absent;
    if (!f->part || (f->round == ROUND_REMOVALS && (!f->is_too_old || t->d.is_absent)))
        return;
    t->out->reason = difference_text(&s->arena, oneid_str_of(c->reason));
    t->is_blocked |= f->round == ROUND_REMOVALS;
    t->is_stopped |= f->round == ROUND_ROWS && !t->has_counted && !t->d.is_absent;
    if (f->booking)
        difference_drop_booking(f->part, f->booking);
}

static void on_settled(void *sync, void *tag)
{
    (void)sync;
    (void)tag;
}

void sync_open_feeder(struct sync *s)
{
    const struct feeder_plan plan = {.client = s->client,
                                     .ctx = s,
                                     .refuse = on_refusal,
                                     .on_answer = on_answer,
                                     .on_settled = on_settled,
                                     .skips_erased = true};
    if (!feeder_open(&s->feeder, &plan))
        abort();
}

/* --- messages --- */

/* Returns its line. */
static uint64_t add_flight(struct sync *s, struct flight f)
{
    buf_put(&s->flights, &f, sizeof f);
    return s->flights.len / sizeof f;
}

static void send_parcel(struct sync *s, struct flight f, const struct parcel *p)
{
    while (!feeder_may_send(&s->feeder, &p->event))
        (void)oneid_poll(s->client, POLL_MS);
    if (s->feeder.failure == ONEID_OK)
        (void)feeder_send_parcel(&s->feeder, add_flight(s, f), p, NULL);
}

static void send_lookup(struct sync *s, struct flight f, struct csv_lookup row, msec_t updated_ms)
{
    row.row.updated_ms = updated_ms;
    while (!lookup_queue_has_room(&s->feeder.lookups))
        (void)oneid_poll(s->client, POLL_MS);
    if (row.table && s->feeder.failure == ONEID_OK)
        (void)lookup_queue_write(&s->feeder, &row, add_flight(s, f), NULL);
}

static void send_removals(struct sync *s, struct sync_task *t, sql_sent *part)
{
    const struct flight f = {.task = t, .round = ROUND_REMOVALS, .part = part};
    for (size_t i = 0; part && i < part->n_removals; i++) {
        const sql_record *r = part->removals[i];
        struct parcel p = {0};
        if (r->n_fields > 0) {
            difference_make_removal(part, r, s->schema, sync_stamp(s, t), &s->scratch, &p.event);
            send_parcel(s, f, &p);
        } else if (s->file && s->file->map.deletes && r->n_values > 0) {
            const struct csv_lookup row = {
                schema_table_by_name(s->schema, bytes_of_str(r->name)),
                {GENERATED(table_row), .key = r->values[0], .removed = true}};
            send_lookup(s, f, row, sent_rank_of_removal(r->revision).updated_ms);
        }
    }
}

/* The message id names the row's version, so each version says no once. */
static void send_opt_out(struct sync *s, struct sync_task *t)
{
    const struct oneid_event *no = query_row_read_opt_out(s->file, t->out->row);
    if (!no)
        return;
    struct parcel p = {.event = *no, .sequel.is_opt_out = true};
    p.event.message_id = difference_message_id(sync_stamp(s, t), "no",
                                               t->out->row->hash + t->entry->revision, &s->scratch);
    p.event.spares_erased = true;
    send_parcel(s, (struct flight){.task = t, .round = ROUND_ROWS}, &p);
}

/* For a closed row that is spared, or whose message is not made from its cells. */
static void send_noes_of_closed(struct sync *s, struct sync_task *t)
{
    const struct oneid_event *no = query_row_read_opt_out(s->file, t->out->row);
    if (!no)
        return;
    const struct difference_stamp stamp = sync_stamp(s, t);
    struct parcel p = {.event = difference_event_for(t->d.own, &s->scratch),
                       .sequel.is_opt_out = true};
    p.event.message_id = difference_message_id(stamp, "no", stamp.revision, &s->scratch);
    p.event.consents = no->consents;
    p.event.n_consents = no->n_consents;
    difference_select_noes(t->d.own, t->has_sent_noes ? t->base.sent : NULL, &s->scratch, &p.event);
    if (p.event.n_consents > 0)
        send_parcel(s, (struct flight){.task = t, .round = ROUND_ROWS}, &p);
}

static void send_row(struct sync *s, struct sync_task *t)
{
    struct flight f = {.task = t, .round = ROUND_ROWS, .part = t->d.own};
    const struct csv_event *e =
        t->reads_row ? query_row_read(s->file, t->out->row, &(struct complaint){0}) : NULL;
    struct parcel p;
    if (t->reads_row && !e) { /* it has been read before */
        feeder_fail(&s->feeder, 1, ONEID_ERR_NOMEM, "");
    } else if (e && s->file->map.into) {
        send_lookup(s, f, *e->lookups, sent_rank_of_version(t->entry->revision).updated_ms);
    } else {
        difference_make_row(&t->d, &t->base, s->file, e, sync_stamp(s, t), &s->scratch, &p);
        p.event.spares_erased |=
            s->is_loading && s->file->closes_deleted && !s->file->map.revives_erased;
        f.is_refund = e && e->is_refund;
        send_parcel(s, f, &p);
        t->has_names = e && e->n_lookups > 0;
        if (t->has_names)
            lookup_queue_fill_names(&s->feeder, e->lookups, e->n_lookups);
    }
}

/* A new member's row is also refused for a weaker identity of an erased person, such as a recycled
 * phone. The strongest one alone tells the two apart. A row that was an erased person's stays out.
 */
static void send_member(struct sync *s, struct sync_task *t)
{
    if (!t->is_erased || !t->reads_row || !s->file->closes_deleted ||
        (!t->base.sent && t->base.person && t->base.person != t->d.person))
        return;
    const struct difference_stamp stamp = sync_stamp(s, t);
    struct parcel p = {.event = difference_event_for(t->d.own, &s->scratch)};
    p.event.message_id = difference_message_id(stamp, "new", stamp.revision, &s->scratch);
    t->is_erased = false;
    t->is_repeated = true;
    send_parcel(s, (struct flight){.task = t, .round = ROUND_MEMBERS, .part = t->d.own}, &p);
}

static void send_bookings(struct sync *s, struct sync_task *t, sql_sent *part, enum round round)
{
    for (size_t i = 0; part && i < part->n_bookings; i++) {
        sql_points *booking = part->bookings[i];
        struct parcel p = {0};
        if (booking->amount == 0 || (booking->amount > 0) != (round == ROUND_GAINS))
            continue;
        difference_make_booking(part, booking, s->schema, sync_stamp(s, t), &s->scratch, &p.event);
        send_parcel(s, (struct flight){.task = t, .round = round, .part = part, .booking = booking},
                    &p);
    }
}

static void send_task(struct sync *s, struct sync_task *t, enum round round)
{
    if (round == ROUND_ROWS && t->sends_no)
        send_opt_out(s, t);
    else if (round == ROUND_ROWS && t->sends && t->out->row &&
             (t->is_spared || (t->d.sends_row && !t->reads_row)))
        send_noes_of_closed(s, t);
    if (!t->sends || t->is_blocked)
        return;
    if (round == ROUND_REMOVALS) {
        send_removals(s, t, t->d.former);
        send_removals(s, t, t->d.own);
    } else if (round == ROUND_MEMBERS) {
        send_member(s, t);
    } else if (round >= ROUND_GAINS) {
        send_bookings(s, t, t->d.former, round);
        send_bookings(s, t, t->is_stopped || t->is_erased ? NULL : t->d.own, round);
    } else if (round == ROUND_AGAIN ? t->is_repeated && !t->is_erased : t->d.sends_row) {
        send_row(s, t);
    }
}

/* The queue drops all names after a failure. A refused row is sent again in each full pass. */
static void refuse_names(struct sync *s)
{
    struct lookup_queue *q = &s->feeder.lookups;
    char text[sizeof q->names_problem + 64];
    (void)snprintf(text, sizeof text,
                   CODED_AROUND(query_names_unwritten, (1),
                                "the row counts, but its 'name_of' is not written: %s"),
                   q->names_problem);
    const char *reason = difference_text(&s->arena, oneid_str_of(text));
    for (struct sync_task *t = s->tasks; t < s->tasks + s->n_tasks; t++) {
        if (t->has_names && !t->is_erased && !t->out->reason)
            t->out->reason = reason;
    }
    lookup_queue_resume_names(q);
}

static void await_round(struct sync *s)
{
    while (s->feeder.n_pending > 0)
        (void)oneid_poll(s->client, POLL_MS);
}

static void send_round(struct sync *s, enum round round)
{
    await_round(s);
    buf_reset(&s->flights);
    for (size_t i = 0; i < s->n_tasks && s->feeder.failure == ONEID_OK; i++) {
        arena_reset(&s->scratch);
        send_task(s, &s->tasks[i], round);
    }
}

void sync_send_first(struct sync *s)
{
    assert(!s->is_flying);
    send_round(s, ROUND_REMOVALS);
    send_round(s, ROUND_ROWS);
    if (s->feeder.n_pending > 0)
        (void)oneid_poll(s->client, 0);
    s->is_flying = true;
}

enum error_code sync_send_rest(struct sync *s, struct error *err)
{
    struct feeder *f = &s->feeder;
    assert(s->is_flying);
    for (enum round round = ROUND_ROWS + 1; round < ROUNDS; round++)
        send_round(s, round);
    await_round(s);
    s->is_flying = false;
    if (f->lookups.names_problem[0])
        refuse_names(s);
    if (f->failure == ONEID_OK)
        return ERR_OK;
    (void)error_set(err,
                    f->failure == ONEID_ERR_CANCELLED ? ERR_CANCELLED
                    : f->failure == ONEID_ERR_DENIED  ? ERR_DENIED
                                                      : ERR_UNAVAILABLE,
                    "%.230s", f->why);
    feeder_forget_failure(f);
    return err->code;
}
