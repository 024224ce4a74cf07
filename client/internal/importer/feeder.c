#include <importer/feeder.h>

#include <base/coded.h>

#include "opt_out.h"
#include "owner.h"
#include "reuse.h"

#include <client/routes.h>
#include <client/row_holds.h>
#include <formats/imports.h>
#include <formats/statement.h>
#include <formats/codes.h>

#include <inttypes.h>
#include <stdlib.h>

enum { WAVES_WITHOUT_SCHEMA = 8 };
enum { END_DEADLINE_MS = 2000 }; /* after a failure, which has taken a deadline already */

/* A line whose event has no answer yet. */
struct pending {
    struct feeder *feeder;
    uint64_t line;
    void *tag;
    struct window_row row;
    struct waves_row wave;
    struct buf packed; /* its parcel, if it had to wait; the sequel borrows from it */
    struct reconciled_share share;
    bool spares_erased, is_refund;
    bool is_duplicate; /* of another line or import, not of its own copy */
    uint32_t doubts;   /* those that are counted, or do not apply */
    struct buf text;   /* kept for the rejects file until the answer arrives */
    uint64_t hold_id, hold_check, hold_revision; /* as in struct sequel_plan */
    struct buf number_eraser;                    /* likewise */
    struct sequel sequel;
    struct effects_row effects;
    struct pending *next;
};

/* --- doubts --- */

static void count_doubts(struct pending *p, uint32_t doubts)
{
    struct feeder *f = p->feeder;
    doubts &= ~p->doubts;
    if (doubts == 0)
        return;
    p->doubts |= doubts;
    for (enum doubt d = 0; d < DOUBTS; d++) {
        if (doubts & doubt_bit(d))
            effects_tally_line(&f->doubts[d], p->line);
    }
    if (f->plan.on_doubts)
        f->plan.on_doubts(f->plan.ctx, p->line, doubts);
}

static void on_doubts(void *pending, const struct oneid_outcome *out)
{
    struct pending *p = pending;
    struct feeder *f = p->feeder;
    const struct oneid_effect *e = f->plan.wants_effects ? out->effect : NULL;
    uint32_t doubts = f->plan.may_not_read ? 0 : out->doubts & DOUBTS_OF_SHARDS;
    if (e)
        f->doubts[DOUBT_DEBTS].after += e->debt;
    count_doubts(p, doubts);
}

/* --- answers --- */

void feeder_refuse(struct feeder *f, uint64_t line, const struct complaint *c, struct bytes text)
{
    f->rejected++;
    f->plan.refuse(f->plan.ctx, line, c, text);
}

void feeder_stop(struct feeder *f, uint64_t line, enum oneid_code code, const char *why)
{
    if (f->open_line == 0 || line < f->open_line)
        f->open_line = line;
    if (f->failure != ONEID_OK)
        return;
    f->failure = code == ONEID_OK ? ONEID_ERR_INTERNAL : code;
    (void)snprintf(f->why, sizeof f->why, "%s", why);
}

void feeder_fail(struct feeder *f, uint64_t line, enum oneid_code code, const char *text)
{
    char why[sizeof f->why];
    (void)snprintf(why, sizeof why, "%s%s%s", oneid_code_text(code), text[0] ? ": " : "", text);
    feeder_stop(f, line, code, why);
}

void feeder_forget_failure(struct feeder *f)
{
    f->failure = ONEID_OK;
    f->open_line = 0;
}

static bool is_refusal(enum oneid_code code)
{
    return code == ONEID_ERR_INVALID || code == ONEID_ERR_USAGE || code == ONEID_ERR_TOO_OLD ||
           code == ONEID_ERR_NOT_FOUND || code == ONEID_ERR_NOT_VALID || code == ONEID_ERR_USED ||
           code == ONEID_ERR_EXPIRED || code == ONEID_ERR_OVER_LIMIT;
}

/* A line is a duplicate only if it is known to have counted before it was sent. */
static void count_line(struct feeder *f, struct pending *p, const struct oneid_result *r)
{
    p->is_duplicate = oneid_result_outcome(r)->duplicate;
    if (p->is_duplicate && client_has_lost_copy(r)) {
        f->uncertain++;
        p->is_duplicate = p->sequel.counts = false;
    }
    f->accepted += !p->is_duplicate;
    f->duplicates += p->is_duplicate;
}

bool feeder_meets_limit(const struct oneid_outcome *out)
{
    bool meets = false;
    for (size_t i = 0; i < out->n_refused; i++)
        meets |= strcmp(out->refused[i]->reason, "limit") == 0;
    return meets;
}

static void settle(struct feeder *f, struct pending *p, const struct oneid_result *r)
{
    const struct oneid_outcome *out = oneid_result_outcome(r);
    enum oneid_code code = oneid_result_code(r);
    if (out && code == ONEID_OK) {
        count_line(f, p, r);
        f->ignored += p->is_duplicate ? 0 : out->ignored;
        f->refused_links +=
            out->duplicate ? 0 : out->n_refused; /* a duplicate of a refused event */
        if (!out->duplicate && feeder_meets_limit(out))
            effects_tally_line(&f->unlinked, p->line);
    } else if (out && code == ONEID_ERR_SHORT) {
        struct complaint c = {.counter = out->counter, .balance = out->balance};
        (void)snprintf(c.reason, sizeof c.reason, "%s = %" PRId64 ": %s", out->counter,
                       out->balance, oneid_result_text(r));
        feeder_refuse(f, p->line, &c, buf_bytes(&p->text));
        f->short_spends++;
    } else if (code == ONEID_ERR_ERASED && f->plan.skips_erased) {
        effects_tally_line(&f->erased, p->line);
    } else if (is_refusal(code) || code == ONEID_ERR_ERASED) {
        bool keeps_text = code != ONEID_ERR_ERASED;
        struct complaint c = {0};
        (void)snprintf(c.reason, sizeof c.reason, "%s", oneid_result_text(r));
        feeder_refuse(f, p->line, &c, keeps_text ? buf_bytes(&p->text) : bytes_of(NULL, 0));
    } else if (code == ONEID_ERR_UNDONE) {
        feeder_stop(f, p->line, code,
                    CODED(import_undone_while_running,
                          "the import was undone while it ran, and none of it counts"));
    } else {
        feeder_fail(f, p->line, code, oneid_result_text(r));
    }
}

static void send_due(struct feeder *f);

static void release(struct pending *p)
{
    struct feeder *f = p->feeder;
    if (p->text.cap > EVENT_MAX_SIZE)
        buf_free(&p->text);
    buf_free(&p->packed);
    effects_count(&f->effects, &p->effects);
    waves_leave(&f->waves, &p->wave);
    send_due(f);
    p->next = f->free_pending;
    f->free_pending = p;
    f->n_pending--;
    window_leave(&f->window, &p->row);
    if (p->tag)
        f->plan.on_settled(f->plan.ctx, p->tag);
    if (f->plan.on_room)
        f->plan.on_room(f->plan.ctx);
}

static void on_end(void *ctx, const struct oneid_result *r, enum oneid_code code)
{
    struct pending *p = ctx;
    if (r)
        settle(p->feeder, p, r);
    else if (code != ONEID_OK)
        feeder_fail(p->feeder, p->line, code, "");
    release(p);
}

/* A duplicate may be the refund that has ended its order. */
static bool finds_no_order(const struct oneid_outcome *out)
{
    const struct oneid_effect *e = out->effect;
    return e && !out->duplicate && e->key.len > 0 && !e->stood && !e->stands;
}

static void on_hold_erased(void *pending, const struct oneid_result *r)
{
    on_end(pending, NULL, oneid_result_code(r));
}

/* The hold's shard does not know who is erased, so it has taken the order's cells. */
static void erase_held(struct pending *p)
{
    struct oneid_call *call =
        client_erase_held_order(p->feeder->plan.client, p->hold_id, p->hold_check, p->hold_revision,
                                buf_bytes(&p->number_eraser));
    enum oneid_code code = oneid_then(call, on_hold_erased, p);
    if (code != ONEID_OK)
        on_end(p, NULL, code);
}

static void lose(const struct pending *p, enum oneid_code code)
{
    const struct feeder_plan *plan = &p->feeder->plan;
    if (plan->losses_of && p->share.rows > 0 &&
        (is_refusal(code) || code == ONEID_ERR_SHORT || code == ONEID_ERR_ERASED))
        reconciled_losses_add(plan->losses_of(plan->ctx, p->line), p->share,
                              code == ONEID_ERR_ERASED && p->spares_erased);
}

static void on_answer(void *ctx, const struct oneid_result *r)
{
    struct pending *p = ctx;
    window_hear(&p->feeder->window, &p->row, client_was_resent(r), clock_mono_ms());
    if (p->feeder->plan.on_answer)
        p->feeder->plan.on_answer(p->feeder->plan.ctx, p->line, r);
    lose(p, oneid_result_code(r));
    if (p->spares_erased && oneid_result_code(r) == ONEID_ERR_ERASED)
        effects_tally_line(&p->feeder->erased, p->line);
    else
        settle(p->feeder, p, r);
    if ((p->hold_revision || p->number_eraser.len > 0) &&
        oneid_result_code(r) == ONEID_ERR_ERASED) {
        erase_held(p);
        return;
    }
    if (oneid_result_code(r) != ONEID_OK) {
        release(p);
        return;
    }
    if (p->is_refund && finds_no_order(oneid_result_outcome(r)))
        effects_tally_line(&p->feeder->unmatched, p->line);
    if (p->feeder->plan.on_unmatched && (oneid_result_outcome(r)->doubts & ONEID_DOUBT_UNMATCHED))
        p->feeder->plan.on_unmatched(p->feeder->plan.ctx, p->line, oneid_result_one_id(r));
    const struct oneid_effect *e =
        p->feeder->plan.wants_effects ? oneid_result_outcome(r)->effect : NULL;
    on_doubts(p, oneid_result_outcome(r));
    if (e && p->feeder->plan.seeks_twins)
        twins_note(&p->feeder->twins, p->line, r);
    effects_row_begin(&p->effects, p->line, e);
    sequel_run(&p->sequel, r);
}

static void refuse_opt_out(struct pending *p, const char *reason)
{
    struct complaint c = {0};
    (void)snprintf(c.reason, sizeof c.reason,
                   CODED_AROUND(opt_out_refused, (1), "its opt-out has not counted: %.150s"),
                   reason);
    feeder_refuse(p->feeder, p->line, &c, buf_bytes(&p->text));
}

/* The row is already counted, as refused or as left out. Nobody writes to an erased person. */
static void on_opt_out(void *pending, const struct oneid_result *r)
{
    struct pending *p = pending;
    enum oneid_code code = oneid_result_code(r);
    if (code == ONEID_OK) {
        const struct oneid_outcome *out = oneid_result_outcome(r);
        p->feeder->opt_outs++;
        p->feeder->effects.new_people += out->effect ? out->effect->new_people : 0;
        on_doubts(p, out);
    } else if (is_refusal(code)) {
        refuse_opt_out(p, oneid_result_text(r));
    } else if (code != ONEID_ERR_ERASED) {
        settle(p->feeder, p, r);
    }
    release(p);
}

static void on_effect(void *pending, const struct oneid_effect *e)
{
    effects_row_add(&((struct pending *)pending)->effects, e);
}

static void on_withheld(void *pending, uint64_t person, const struct oneid_value *balance)
{
    const struct pending *p = pending;
    struct feeder *f = p->feeder;
    const struct balances_withheld w = {p->line, person, balance->name, balance->integer};
    if (w.points == 0)
        return;
    balances_withhold(&f->balances, &w);
    if (f->plan.withhold)
        f->plan.withhold(f->plan.ctx, &w);
}

/* --- lines in --- */

static struct oneid_client *sender_of(const struct feeder *f)
{
    return f->plan.writer ? f->plan.writer(f->plan.ctx) : f->plan.client;
}

static struct oneid_client *writer_of(void *pending)
{
    const struct pending *p = pending;
    return client_route(sender_of(p->feeder), p->row.route);
}

void feeder_know_schema(struct feeder *f, const struct schema *schema)
{
    window_know_schema(&f->window, schema);
    if (schema)
        waves_know_schema(&f->waves, schema);
}

bool feeder_needs_schema(const struct feeder *f, const struct oneid_event *e)
{
    return window_needs_schema(&f->window, e) ||
           (!f->window.knows_schema && f->waves.oldest >= WAVES_WITHOUT_SCHEMA);
}

bool feeder_has_room(const struct feeder *f)
{
    return window_has_room(&f->window) && !f->import.is_waiting &&
           lookup_queue_has_room(&f->lookups);
}

bool feeder_may_send(const struct feeder *f, const struct oneid_event *e)
{
    return !f->import.is_waiting && lookup_queue_has_room(&f->lookups) &&
           window_admits(&f->window, e);
}

static bool send_opt_out(struct feeder *f, struct pending *p, const struct oneid_event *e)
{
    enum oneid_code rc = opt_out_send(&f->sequels, e, on_opt_out, p);
    if (is_refusal(rc))
        refuse_opt_out(p, oneid_error_text());
    else if (rc != ONEID_OK)
        feeder_fail(f, p->line, rc, oneid_error_text());
    return rc == ONEID_OK;
}

/* False: the line is refused or has failed. */
static bool send_event(struct feeder *f, struct pending *p, const struct parcel *parcel)
{
    struct oneid_event e = parcel->event;
    struct bytes text = parcel->text;
    sequel_plan(&p->sequel, &f->sequels, &parcel->sequel, p);
    buf_reset(&p->text);
    if (f->plan.keeps_texts)
        buf_put(&p->text, text.data, text.len);
    e.want_effect |= f->plan.wants_effects;
    e.import_id = f->import.id;
    e.n_ids -= parcel->sequel.frees_receipt && e.n_ids > 1; /* a late copy must not claim it */
    p->spares_erased = e.spares_erased;
    p->is_refund = f->plan.wants_effects && oneid_find_value(e.fields, e.n_fields, "refund") &&
                   !oneid_find_value(e.fields, e.n_fields, "void");
    e.is_backfill |= f->plan.is_backfill;
    /* The sequel needs to know whether the person is new. */
    e.want_effect |= parcel->sequel.n_balances > 0;
    p->share = parcel->sequel.share;
    p->hold_id = parcel->sequel.hold_id;
    p->hold_check = parcel->sequel.hold_check;
    p->hold_revision = parcel->sequel.hold_revision;
    buf_reset(&p->number_eraser);
    buf_put(&p->number_eraser, parcel->sequel.number_eraser.data, parcel->sequel.number_eraser.len);
    p->doubts = 0;
    if (parcel->sequel.is_opt_out)
        return send_opt_out(f, p, &e);
    enum oneid_code rc = f->plan.seeks_twins && owner_is_sought(&e)
                             ? owner_send(&f->sequels, &e, on_answer, p)
                         : parcel->sequel.may_reuse_id
                             ? reuse_send(&f->sequels, &e, parcel->sequel.is_insert, on_answer, p)
                             : oneid_then(oneid_ingest(writer_of(p), &e, 0), on_answer, p);
    if (rc == ONEID_OK) {
        f->sent++;
        return true;
    }
    const char *why = oneid_error_text();
    if (!is_refusal(rc)) {
        feeder_fail(f, p->line, rc, why);
        return false;
    }
    struct complaint c = {0};
    (void)snprintf(c.reason, sizeof c.reason, "%s", why);
    feeder_refuse(f, p->line, &c, text);
    lose(p, rc);
    return false;
}

/* --- lines that wait --- */

/* It is stamped at once, so that the values of later lines still win. */
static void pack(struct feeder *f, struct pending *p, struct parcel parcel)
{
    client_stamp(f->plan.client, &parcel.event);
    parcel_pack(&parcel, &p->packed);
}

static void send_packed(struct feeder *f, struct pending *p)
{
    struct parcel parcel;
    arena_reset(&f->arena);
    if (f->failure)
        feeder_stop(f, p->line, f->failure, "");
    else if (!parcel_unpack(buf_bytes(&p->packed), &f->arena, &parcel))
        feeder_fail(f, p->line, ONEID_ERR_NOMEM, "");
    else if (send_event(f, p, &parcel))
        return;
    release(p);
}

/* A line that cannot be sent is released, which comes here again. */
static void send_due(struct feeder *f)
{
    if (f->is_sending_due)
        return;
    f->is_sending_due = true;
    for (struct pending *p; (p = waves_take(&f->waves));) {
        p->row.sent_ms = clock_mono_ms();
        send_packed(f, p);
    }
    f->is_sending_due = false;
}

/* --- the beginning and the end --- */

static void stop_waiting(struct feeder *f)
{
    f->import.is_waiting = false;
    f->n_pending--;
    if (f->plan.on_room)
        f->plan.on_room(f->plan.ctx);
}

static void on_begun(void *ctx, const struct oneid_result *r)
{
    struct feeder *f = ctx;
    struct pending *first = f->import.first;
    const struct oneid_import *import = oneid_result_import(r);
    enum oneid_code code = oneid_result_code(r);
    if (code == ONEID_ERR_TIMEOUT || code == ONEID_ERR_UNAVAILABLE) {
        f->import.is_unlisted = true; /* shard 0 may be away, and the others still take events */
    } else if (code != ONEID_OK) {
        feeder_fail(f, first ? first->line : 1, code, oneid_result_text(r));
    } else if (import) {
        f->import.id = import->id;
        f->import.last_day = import->last_day;
    }
    if (f->plan.on_begun)
        f->plan.on_begun(f->plan.ctx);
    if (first)
        send_packed(f, first);
    stop_waiting(f);
}

/* `line`: the first one. */
static bool begin(struct feeder *f, uint64_t line)
{
    struct buf name = {0};
    bool is_utf8 = bytes_is_utf8(bytes_of_str(f->plan.file));
    for (const char *c = f->plan.file; *c; c++) /* an old Windows names files in GBK */
        buf_put_u8(&name, is_utf8 || (uint8_t)*c < 0x80 ? (uint8_t)*c : '?');
    buf_put_u8(&name, 0);
    enum oneid_code rc =
        oneid_then(oneid_import_begin(sender_of(f), (const char *)name.data, 0), on_begun, f);
    buf_free(&name);
    f->import.has_begun = true;
    f->import.is_waiting = rc == ONEID_OK;
    f->n_pending += rc == ONEID_OK;
    if (rc != ONEID_OK)
        feeder_fail(f, line, rc, oneid_error_text());
    return rc == ONEID_OK;
}

bool feeder_begin_import(struct feeder *f)
{
    return f->plan.file && !f->import.has_begun && begin(f, 1);
}

static void on_ended(void *feeder, const struct oneid_result *r)
{
    (void)r;
    stop_waiting(feeder);
}

/* False: there is nothing to wait for. */
static bool tell_end(struct feeder *f)
{
    uint64_t rows = f->rows > 0 ? f->rows : f->accepted + f->duplicates + f->rejected;
    return f->import.id != 0 &&
           oneid_then(oneid_import_end(sender_of(f), f->import.id, rows, f->import.is_complete,
                                       f->failure ? END_DEADLINE_MS : 0),
                      on_ended, f) == ONEID_OK;
}

static void on_twins_sought(void *feeder, bool is_cancelled)
{
    if (is_cancelled || !tell_end(feeder))
        stop_waiting(feeder);
}

static struct oneid_client *twins_writer(void *feeder)
{
    return sender_of(feeder);
}

void feeder_end_import(struct feeder *f, bool is_complete)
{
    const struct twins_plan plan = {.client = f->plan.client,
                                    .writer = twins_writer,
                                    .on_end = on_twins_sought,
                                    .ctx = f,
                                    .import_id = f->import.id,
                                    .is_backfill = f->plan.is_backfill};
    if (f->import.has_ended)
        return;
    f->import.has_ended = true;
    f->import.is_complete = is_complete;
    f->import.is_waiting = (!f->failure && twins_seek(&f->twins, &plan)) || tell_end(f);
    f->n_pending += f->import.is_waiting;
}

/* --- rows --- */

bool feeder_send_parcel(struct feeder *f, uint64_t line, const struct parcel *parcel, void *tag)
{
    if (!f->free_pending)
        f->free_pending = &f->pool[f->n_pooled++];
    struct pending *p = f->free_pending;
    bool is_first = f->plan.file && !f->import.has_begun;
    p->feeder = f;
    p->line = line;
    p->tag = tag;
    window_enter(&f->window, &p->row, &parcel->event, clock_mono_ms());
    struct oneid_event placed = parcel->event;
    placed.n_coupons += parcel->sequel.frees_receipt; /* it keeps its place as a spend does */
    const bool must_wait = !waves_enter(&f->waves, &p->wave, &placed, p);
    if (!must_wait && (is_first ? !begin(f, line) : !send_event(f, p, parcel))) {
        waves_leave(&f->waves, &p->wave); /* no row waits for it alone */
        window_leave(&f->window, &p->row);
        return false;
    }
    if (is_first) {
        f->import.first = p;
        parcel_pack(parcel, &p->packed);
    } else if (must_wait) {
        pack(f, p, *parcel);
    }
    f->free_pending = p->next;
    f->n_pending++;
    return true;
}

void feeder_count_rows(struct feeder *f, const struct csv_row *row, const struct table_event *e)
{
    if (e && e->is_early)
        return;
    for (const struct csv_row *r = row; r; r = r->next) {
        f->rows++;
        f->further_rows += r != row;
        f->rows_left_out += e && e->is_left_out;
    }
}

bool feeder_note_row(struct feeder *f, uint64_t line, const struct table_event *e)
{
    f->unpaid += e->is_unpaid && !e->is_refund && !e->is_left_out;
    f->refunds_not_made += e->is_unpaid && e->is_refund;
    f->records += e->is_record;
    f->unsplit += e->has_unsplit;
    if (e->is_unpaid)
        return false;
    f->left_out += e->event.n_ignored;
    for (size_t i = 0; i < e->event.n_ignored; i++)
        f->plan.leave_out(f->plan.ctx, line, &e->left_out[i]);
    if (e->n_lookups > 0)
        lookup_queue_fill_names(f, e->lookups, e->n_lookups);
    return true;
}

void feeder_send_row(struct feeder *f, const struct csv_row *row, const struct table_event *e)
{
    if (feeder_note_row(f, row->line, e))
        (void)feeder_send_parcel(f, row->line, &(struct parcel){e->event, e->sequel, row->text},
                                 NULL);
}

bool feeder_open(struct feeder *f, const struct feeder_plan *plan)
{
    f->plan = *plan;
    f->sequels = (struct sequels){.client = plan->client,
                                  .writer = writer_of,
                                  .on_end = on_end,
                                  .on_effect = on_effect,
                                  .on_withheld = on_withheld,
                                  .on_doubts = on_doubts};
    if (waves_open(&f->waves) &&
        window_open(&f->window,
                    (struct window_plan){plan->in_flight, plan->n_routers, plan->deadline_ms}))
        f->pool = calloc(f->window.most, sizeof *f->pool);
    return f->pool != NULL;
}

void feeder_close(struct feeder *f)
{
    for (size_t i = 0; i < f->n_pooled; i++) {
        buf_free(&f->pool[i].text);
        buf_free(&f->pool[i].number_eraser);
        sequel_close(&f->pool[i].sequel);
        effects_row_close(&f->pool[i].effects);
    }
    effects_close(&f->effects);
    twins_close(&f->twins);
    lookup_queue_close(&f->lookups);
    balances_close(&f->balances);
    arena_close(&f->arena);
    waves_close(&f->waves);
    window_close(&f->window);
    free(f->pool);
    *f = (struct feeder){0};
}

/* --- JSON --- */

double feeder_rate(const struct feeder *f, msec_t busy_ms)
{
    uint64_t rate = (f->accepted + f->duplicates) * 1000 / (uint64_t)(busy_ms > 0 ? busy_ms : 1);
    return (double)rate;
}

void feeder_emit_import(struct emit *e, const struct feeder *f)
{
    if (f->import.id == 0) {
        emit_null(e, "import");
        return;
    }
    emit_object(e, "import");
    imports_emit_id(e, "id", f->import.id);
    emit_string(e, "undo_until", statement_date(f->import.last_day).text);
    emit_end(e);
}

void feeder_emit_counts(struct emit *e, const struct feeder *f, struct feeder_summary summary)
{
    emit_unsigned(e, "lines", summary.lines);
    emit_unsigned(e, "sent", f->sent);
    emit_unsigned(e, "accepted", f->accepted);
    emit_unsigned(e, "duplicates", f->duplicates);
    emit_unsigned(e, "rejected", f->rejected);
    emit_unsigned(e, "short", f->short_spends);
    emit_unsigned(e, "refused_links", f->refused_links + f->sequels.refused);
    emit_unsigned(e, "ignored", f->ignored + f->sequels.ignored);
    if (summary.is_table) {
        emit_unsigned(e, "balances_opened", f->sequels.balances_opened);
        emit_unsigned(e, "balances_kept", f->sequels.balances_kept);
        emit_unsigned(e, "rows_added", f->sequels.added);
        emit_unsigned(e, "tags_withheld", f->sequels.tags_withheld);
        emit_unsigned(e, "consents_withheld", f->sequels.consents_withheld);
        emit_unsigned(e, "erased", f->erased.rows);
        emit_unsigned(e, "unpaid", f->unpaid);
        emit_unsigned(e, "refunds_not_made", f->refunds_not_made);
        emit_unsigned(e, "rows_unsplit", f->unsplit);
        emit_unsigned(e, "cells_left_out", f->left_out);
    }
    if (f->sequels.balances_opened_before > 0)
        emit_unsigned(e, "balances_opened_before", f->sequels.balances_opened_before);
    balances_emit(e, &f->balances, f->plan.emit_line, f->plan.ctx);
    lookup_queue_emit(e, &f->lookups);
    if (f->plan.is_backfill)
        emit_bool(e, "backfill", true);
    if (f->uncertain > 0)
        emit_unsigned(e, "uncertain", f->uncertain);
    if (f->twins.moved.rows > 0)
        emit_unsigned(e, "moved_orders", f->twins.moved.rows);
    if (f->twins.unchecked > 0)
        emit_unsigned(e, "unchecked_orders", f->twins.unchecked);
    if (f->opt_outs > 0)
        emit_unsigned(e, "opt_outs", f->opt_outs);
    effects_emit_doubts(e, f->doubts, f->plan.emit_line, f->plan.ctx);
    if (f->plan.wants_effects)
        effects_emit(e, "effects", &f->effects, f->plan.emit_line, f->plan.ctx);
    feeder_emit_import(e, f);
    emit_real(e, "seconds", (double)summary.busy_ms / 1000);
    emit_real(e, "rate", feeder_rate(f, summary.busy_ms));
    emit_bool(e, "complete", summary.is_complete);
}

void feeder_emit_refusal(struct emit *e, uint64_t line, const struct complaint *c,
                         struct bytes text)
{
    emit_unsigned(e, "line", line);
    if (c->column)
        emit_unsigned(e, "column", c->column);
    codes_emit_string(e, "reason", c->reason);
    if (c->counter) {
        emit_string(e, "counter", c->counter);
        emit_integer(e, "balance", c->balance);
    }
    if (text.len && bytes_is_utf8(text))
        emit_text(e, "text", text);
}
