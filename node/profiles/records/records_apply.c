#include "bonuses.h"
#include "closing.h"
#include "coupons_apply.h"
#include "derived.h"
#include "doubts.h"
#include "effect.h"
#include "inherited.h"
#include "inside.h"
#include "keeps.h"
#include "layers.h"
#include "points.h"
#include "rating.h"
#include "records.h"
#include "removed_rules.h"
#include "rerating.h"
#include "rivals.h"
#include "stamp.h"
#include "walk_ins.h"

#include <base/coded.h>
#include <base/hash.h>
#include <cluster/rules.h>

#include <assert.h>

enum { BOOK_BYTES_MAX = 16 << 20, REFUNDS_MAX = 100 };
/* Each is compared with each line of its order. */
enum { REFUND_LINES_MAX = 2 * EVENT_LINES_MAX };

static struct sheet sheet_of_message(const struct record_message *r, struct sheet_version *only)
{
    only->v = r->version;
    return (struct sheet){.place = {r->version.ts, sheet_hash(r->event, r->key)},
                          .event = r->event,
                          .kind = records_is_keyed(r) ? SHEET_IDLE : SHEET_PLAIN,
                          .key = r->key,
                          .versions = only,
                          .n = 1};
}

static struct standing standing_of_plain(struct machine *m, const struct record_message *r)
{
    struct sheet_version *only = arena_must(&m->scratch, sizeof *only);
    only->owner = only->import = 0;
    struct sheet s = sheet_of_message(r, only);
    return standing_of(&s, &m->scratch);
}

/* A record leaves zero sums in its fragment. They show that the identity has data, and keep the
 * person's sums visible when the book's are 0. */
static void add_zeros(const struct record_message *r, struct facts_builder *out)
{
    struct record_value room[RECORD_VALUES_MAX];
    struct record_values fields = {0};
    struct reader in = reader_of(r->version.fields), counters = reader_of(r->version.counters);
    struct record_counter c;
    facts_builder_add(out, &(struct fact){.kind = FACT_TOTAL, .name = r->event});
    if (r->version.fields.len > 0)
        (void)record_values_take(&in, room, &fields);
    for (size_t i = 0; i < fields.n; i++) {
        if (room[i].type == FIELD_NUMBER)
            standing_add_total(out, r->event, room[i].id, 0);
    }
    while (record_counter_next(&counters, &c))
        facts_builder_add(out, &(struct fact){.kind = FACT_SUM, .name = c.id});
}

void records_add_facts(struct machine *m, const struct record_message *r, struct facts_builder *out)
{
    if (records_is_keyed(r)) {
        add_zeros(r, out);
    } else if (r->version.lines.len > 0) {
        struct standing s = standing_of_plain(m, r);
        standing_add_lines(&s, out);
    } else if (machine_rules(m) >= RULES_ONE_MODEL && derived_applies(m->o.schema, r->event)) {
        const struct standing s = standing_of_plain(m, r);
        derived_add_own_line(m, &s, out);
    }
}

bool records_add_lines(struct machine *m, one_id member, uint64_t handle, struct fragment *f,
                       const struct record_message *r, const struct records_plan *plan,
                       struct buf *cells)
{
    const bool has_sheet = records_adds_version(plan);
    if (r->version.lines.len == 0 && !(has_sheet && m->o.schema->has_paid_key))
        return true;
    struct standing s = standing_of_plain(m, r);
    struct behaviour *lines = arena_must(&m->scratch, (s.n_lines + 1) * sizeof *lines);
    for (size_t i = 0; i < s.n_lines; i++)
        lines[i] = standing_behaviour(&s, i + 1, 1);
    bool is_whole = s.n_lines == 0 || behaviour_add(m, handle, f, lines, s.n_lines);
    if (has_sheet && derived_applies(m->o.schema, s.event)) {
        s.hash = plan->now.place.hash;
        struct derived d = derived_of(m->o.schema, machine_rules(m), &s, &m->scratch);
        derived_emit_plain_rest(m, member, &d);
        for (size_t i = 0; i < s.n_lines; i++)
            derived_emit_line(m, member, &d, i, &lines[i]);
    } else {
        for (size_t i = 0; i < s.n_lines; i++)
            emit_behaviour(m, member, &lines[i], has_sheet);
    }
    for (size_t i = 0; cells && i < s.n_lines; i++)
        notes_put_cell(m, cells, &lines[i]);
    return is_whole;
}

/* --- plans --- */

bool records_version_is_early(const struct machine *m, const struct version *v)
{
    return (v->is_extended && machine_rules(m) < RULES_PROGRAMME) ||
           (v->keeps && machine_rules(m) < RULES_SPENDS) ||
           (v->gifts.len + v->uses.len > 0 && machine_rules(m) < RULES_ACCOUNT) ||
           (v->is_removed && machine_rules(m) < RULES_SENT_ROWS) ||
           (v->is_wide && machine_rules(m) < RULES_TABLES) ||
           (v->is_patch && machine_rules(m) < RULES_ONE_MODEL);
}

bool records_is_early(const struct machine *m, const struct command *c)
{
    struct record_message r;
    if (machine_rules(m) >= RULES_SPENDS)
        return machine_rules(m) < RULES_ONE_MODEL && c->record.len > 0 &&
               record_message_decode(c->record, &r) && r.version.is_patch;
    return c->is_backfill || c->adds_balance || bookings_have_paid(c->bookings) ||
           (c->record.len > 0 && record_message_decode(c->record, &r) &&
            records_version_is_early(m, &r.version));
}

/* A spend keeps the lots that the record has taken so far. Returns what those do not cover. */
static int64_t keep_takes(const struct standing *was, const struct record_counter *c,
                          struct buf *out)
{
    struct record_take t;
    if (was->state != STANDING_STANDS)
        return c->amount;
    int64_t had = standing_amount(was, c->id, true), open = c->amount < had ? c->amount : had;
    for (struct reader r = reader_of(was->best->v.takes); open > 0 && record_take_next(&r, &t);) {
        if (t.counter != c->id)
            continue;
        t.amount = t.amount < open ? t.amount : open;
        record_take_put(out, &t);
        open -= t.amount;
    }
    return c->amount - had;
}

static struct bytes takes_of(struct machine *m, struct bytes view, const struct command *c,
                             const struct records_plan *plan)
{
    const struct version *v = &plan->message->version;
    struct reader r = reader_of(v->counters);
    struct standing was = {.state = STANDING_AWAITED};
    struct record_counter spent;
    struct buf out = {0};
    while (!(v->flags & (VERSION_IS_VOID | VERSION_IS_REFUND)) && record_counter_next(&r, &spent)) {
        if (!spent.is_spent || !spent.expires.months)
            continue;
        if (plan->has_was)
            was = standing_of(&plan->was, &m->scratch);
        int32_t day = bookings_spent(c->bookings, spent.id) > 0 ? m->today : v->day;
        lots_take(pending_left_out(m, view), spent.id, keep_takes(&was, &spent, &out), day, &out);
    }
    struct bytes takes = arena_must_copy(&m->scratch, buf_bytes(&out));
    buf_free(&out);
    return takes;
}

static uint64_t book_bytes_max(const struct machine *m)
{
    return m->o.book_bytes_max ? m->o.book_bytes_max : BOOK_BYTES_MAX;
}

static void refuse(struct records_plan *plan, enum error_code code, const char *why)
{
    plan->refusal = code;
    plan->why = why;
    plan->is_kept = false;
}

/* A merge may have left it beyond a limit. It can still be changed then, and always voided. */
static bool grows_too_large(const struct records_plan *plan)
{
    struct sheet_size now = sheet_size(&plan->now), was = {0};
    if (plan->has_was)
        was = sheet_size(&plan->was);
    return (now.refunds > REFUNDS_MAX && now.refunds > was.refunds) ||
           (now.refund_lines > REFUND_LINES_MAX && now.refund_lines > was.refund_lines) ||
           (now.bytes > SHEET_BYTES_MAX && now.bytes > was.bytes &&
            (plan->message->version.flags & (VERSION_IS_VOID | VERSION_IS_REFUND)) !=
                VERSION_IS_VOID);
}

static void keep_rule(const struct sheet *was, struct record_counter *c)
{
    struct record_counter earlier;
    for (const struct sheet_version *v = was->versions; v < was->versions + was->n; v++) {
        struct reader r = reader_of(v->v.counters);
        while (!(v->v.flags & (VERSION_IS_VOID | VERSION_IS_REFUND)) &&
               record_counter_next(&r, &earlier)) {
            if (earlier.id != c->id || earlier.is_spent || c->is_spent)
                continue;
            c->expires = earlier.expires;
            if (!earning_stamp_has(v->v.stamp, EARNING_WAITS, c->id))
                c->pending_days = earlier.pending_days;
        }
    }
}

/* Points begin and expire by the rule that the schema had when their record first earned any. */
static struct bytes with_first_rules(struct machine *m, const struct sheet *was,
                                     struct bytes counters)
{
    struct record_counter c;
    buf_reset(&m->row);
    for (struct reader r = reader_of(counters); record_counter_next(&r, &c);) {
        keep_rule(was, &c);
        record_counter_put(&m->row, &c);
    }
    return arena_must_copy(&m->scratch, buf_bytes(&m->row));
}

static bool is_barred(struct bytes barred, name_id counter)
{
    for (struct reader r = reader_of(barred); reader_left(&r) >= sizeof(name_id);) {
        if (reader_u32(&r) == counter)
            return true;
    }
    return false;
}

/* Of any version: a change may also bring an earlier one's counters back. Points that rules give
 * are the schema's, and need no right. */
static bool has_barred_counter(const struct sheet *s, struct bytes barred)
{
    struct record_counter c;
    for (size_t i = 0; i < s->n && barred.len > 0; i++) {
        for (struct reader r = reader_of(s->versions[i].v.counters); record_counter_next(&r, &c);) {
            if (!c.is_earned && c.amount != 0 && is_barred(barred, c.id))
                return true;
        }
    }
    return false;
}

static bool is_best_with(struct machine *m, const struct sheet *was, const struct sheet *s)
{
    const struct sheet now = sheet_unite(was, s, &m->scratch);
    return sheet_group_at(&now, &(size_t){0}).best->v.digest == s->versions->v.digest;
}

/* Ranks a version that earns again just above the best one, which says the same. So every change
 * that wins over that one wins over it too, whenever it arrives. False: it has nothing to add. */
static bool rank_above_best(struct machine *m, const struct sheet *was, struct sheet *s)
{
    const struct version *best = &sheet_group_at(was, &(size_t){0}).best->v;
    struct version *v = &s->versions->v;
    if (bytes_equal(v->terms, best->terms) && bytes_equal(v->counters, best->counters) &&
        bytes_equal(v->gifts, best->gifts))
        return false;
    const unsigned rank = VERSION_HAS_UPDATED | VERSION_IS_ORIGINAL;
    v->flags = (v->flags & ~rank) | (best->flags & VERSION_IS_ORIGINAL);
    v->updated = best->updated;
    v->seq = best->seq;
    v->digest = best->digest + 1;
    if (!is_best_with(m, was, s)) /* it keeps parts of the other, and so has less data */
        v->updated = int64_add_saturating(v->updated, 1);
    return true;
}

/* False: the sheet stays as it is. */
static bool is_news(struct machine *m, const struct command *c, const struct records_plan *plan,
                    struct sheet *s)
{
    const struct sheet *was = &plan->was;
    const struct version *v = &s->versions->v;
    struct sheet_group g;
    if (c->earns_again && was->kind != SHEET_RETIRED && sheet_find_group(was, v, &g) &&
        !(v->flags & (VERSION_IS_VOID | VERSION_IS_REFUND))) {
        if (!effect_differs(was, v, &m->scratch))
            return rank_above_best(m, was, s);
        if (!(v->flags & VERSION_HAS_UPDATED)) /* the other content may be later */
            return false;
    }
    return !sheet_has_digest(was, v->digest) || sheet_borrows_digest(was, v->digest, plan->import);
}

/* False: it is refused. Before RULES_ONE_MODEL, `updated` said that a version is a correction. */
static bool plan_receipt(struct machine *m, const struct profile *p, const struct command *c,
                         struct sheet *s, struct records_plan *plan)
{
    const struct sheet *was = plan->has_was ? &plan->was : NULL;
    struct sheet_version *v = s->versions;
    v->owner = walk_ins_owner(m, &p->rec, c, was, v->owner);
    const bool corrects = v->v.is_patch ? v->v.corrects : v->v.flags & VERSION_HAS_UPDATED;
    const bool is_sale = v->v.is_patch && !(v->v.flags & (VERSION_IS_VOID | VERSION_IS_REFUND));
    const bool is_known = was && walk_ins_content(was);
    if (is_sale && is_known && !corrects && walk_ins_has_other_receipt(m, &p->rec, c, was))
        refuse(plan, ERR_INVALID,
               CODED(order_has_receipt,
                     "the person has this number under another receipt: for another sale, put the "
                     "till into order numbers; to correct it, give --correct or corrects: true"));
    else if (!corrects && ((was && doubts_reuses_receipt(m, c, was, &v->v)) ||
                           (is_sale && !is_known && walk_ins_repeats_receipt(m, &p->rec, c, s))))
        refuse(plan, ERR_INVALID,
               CODED(receipt_reused,
                     "this receipt has an order of another shop or day: put both into receipts and "
                     "order numbers, or send a correction with 'corrects'. A member who is named "
                     "here has that order until you unlink the receipt"));
    return plan->refusal == ERR_OK;
}

/* An order that first came with only a receipt is a walk-in's, even if the claim was earlier. */
static bool is_for_walk_in(const struct machine *m, const struct profile *p,
                           const struct command *c, const struct records_plan *plan)
{
    if (!m->o.schema->has_walk_ins || !p)
        return false;
    if (walk_ins_is_one(m, &p->rec))
        return true;
    return walk_ins_has_only_receipts(m, c) && !coupons_is_message(m, plan->message) &&
           (!plan->has_was || !walk_ins_content(&plan->was) || stamp_is_of_walk_in(&plan->was));
}

/* Answers the questions of the new version `s` about the person. */
static void stamp_version(struct machine *m, const struct profile *p, const struct command *c,
                          struct sheet *s, struct records_plan *plan)
{
    const struct sheet *was = plan->has_was ? &plan->was : NULL;
    const bool is_walk_in = is_for_walk_in(m, p, c, plan);
    const struct bytes view =
        p && (!is_walk_in || walk_ins_is_one(m, &p->rec)) ? p->view : bytes_of(NULL, 0);
    struct version *v = &s->versions->v;
    if (v->is_extended)
        v->stamp = stamp_make(m, s->event, v, was,
                              m->o.schema->has_walk_ins
                                  ? stamp_view_without_walk_ins(&plan->book, s, was, view)
                                  : view,
                              c->facts);
    if (is_walk_in)
        v->stamp = stamp_as_walk_in(m, v);
    if (m->o.schema->has_loyalty && v->is_extended)
        v->stamp = bonuses_stamp(m, plan, v, view, c->facts);
    v->takes = takes_of(m, p ? p->view : bytes_of(NULL, 0), c, plan);
    if (was || m->o.schema->has_loyalty)
        v->inherited = inherited_make(m, s, was, view, c->facts);
    if (m->o.schema->has_rated)
        v->stamp = inherited_note_named(m, s);
    if (v->flags & (VERSION_IS_VOID | VERSION_IS_REFUND))
        v->stamp = inside_stamp(m, c, was, s->versions);
}

static void plan_record(struct machine *m, const struct profile *p, const struct command *c,
                        struct sheet *s, struct records_plan *plan)
{
    plan->has_was = plan->book.number && book_get(&plan->book, s, &plan->was);
    const char *why =
        plan->has_was && s->versions->v.is_patch ? rivals_choose(&plan->book, s, &plan->was) : NULL;
    plan->now = plan->was;
    if (why || (plan->has_was && !c->earns_again &&
                (why = rivals_refuse_copy(m, &plan->was, &s->versions->v)))) {
        refuse(plan, ERR_INVALID, why);
        return;
    }
    if (plan->has_was && !is_news(m, c, plan, s))
        return;
    if (plan->has_was && has_barred_counter(&plan->was, c->barred)) {
        refuse(plan, ERR_DENIED,
               "the record has a counter that the key may not write; add it to the key's write=");
        return;
    }
    if (m->o.schema->has_walk_ins && p && !coupons_is_message(m, plan->message) &&
        !plan_receipt(m, p, c, s, plan))
        return;
    if (plan->has_was)
        s->versions->v.counters = with_first_rules(m, &plan->was, s->versions->v.counters);
    if (plan->has_was && !c->earns_again)
        removed_rules_keep(m, &plan->was, &s->versions->v);
    stamp_version(m, p, c, s, plan);
    closing_mark(m, c, p ? p->rec.created : m->clock, plan->has_was ? &plan->was : NULL, s);
    plan->now = sheet_unite(plan->has_was ? &plan->was : NULL, s, &m->scratch);
    plan->is_kept = true;
    if (m->o.schema->has_rated && !(s->versions->v.flags & (VERSION_IS_VOID | VERSION_IS_REFUND)))
        rerating_plan(m, p, c, plan);
    if (plan->now.kind == SHEET_RETIRED)
        refuse(plan, ERR_TOO_OLD,
               "the record is older than history_days, and cannot change: correct its points with "
               "an event without a key");
    else if (plan->has_was && (why = rivals_refuse_new(m, &plan->was, &plan->now, &s->versions->v)))
        refuse(plan, ERR_INVALID, why);
    else if (grows_too_large(plan))
        refuse(plan, ERR_TOO_LARGE,
               "the record has 100 refunds, 4000 refunded lines or 2 MiB: correct an earlier "
               "refund instead, or void the record");
    else if (!plan->has_was && plan->book.bytes >= book_bytes_max(m))
        refuse(
            plan, ERR_TOO_LARGE,
            CODED(
                history_full,
                "the person has 16 MiB of history: look for a key that many people share, or send "
                "the event without its key"));
}

/* Plain events fill only half of a book, so that they cannot keep records out. */
static void plan_plain(struct machine *m, const struct command *c, struct sheet *s,
                       struct records_plan *plan)
{
    const struct schema_event *e = schema_event_by_id(m->o.schema, s->event);
    s->place.hash = hash64_seed(c->message_id, c->scope);
    if (!e || e->history_days == 0 || filing_expiry_day(m->o.schema, s) <= m->today)
        return;
    plan->is_left_out = plan->book.bytes >= book_bytes_max(m) / 2;
    if (plan->is_left_out)
        return;
    plan->has_was = plan->book.number && book_get(&plan->book, s, &plan->was);
    plan->now = sheet_unite(plan->has_was ? &plan->was : NULL, s, &m->scratch);
    plan->is_kept = true;
}

static void plan_message(struct machine *m, const struct profile *p, uint64_t owner,
                         const struct command *c, struct records_plan *plan)
{
    const struct record_message *r = plan->message;
    struct sheet_version *only = arena_must(&m->scratch, sizeof *only);
    struct sheet s = sheet_of_message(r, only);
    only->owner = owner;
    only->import = plan->import;
    s.received = m->today;
    if (coupons_is_message(m, r) && !coupons_is_claim(m, r))
        coupons_plan_change(m, c, plan);
    else if (records_is_keyed(r))
        plan_record(m, p, c, &s, plan);
    else
        plan_plain(m, c, &s, plan);
}

struct records_plan records_plan(struct machine *m, const struct profile *p,
                                 const struct command *c, const struct record_message *r)
{
    struct records_plan plan = {
        .command = c, .message = r, .import = import_unless_closed(m, c->import)};
    if (p && p->rec.book)
        (void)book_open(m, p->rec.book, &plan.book);
    uint64_t owner = p ? p->rec.ids[record_find(&p->rec, c->ids[0])].handle : 0;
    if (r)
        plan_message(m, p, owner, c, &plan);
    coupons_plan(m, p, owner, c, &plan);
    return plan;
}

const char *records_refuse_copy(struct machine *m, const struct profile *p, const struct command *c,
                                const struct record_message *r)
{
    struct sheet s;
    if (!records_is_keyed(r) || !rivals_may_return(&r->version) || c->earns_again ||
        !effect_find_sheet(m, &(struct effect_event){.person = p, .record = r}, &s))
        return NULL;
    return rivals_refuse_copy(m, &s, &r->version);
}

int64_t records_spends_more(struct machine *m, const struct records_plan *plan, name_id counter)
{
    if (!plan->is_kept)
        return 0;
    struct standing now = standing_of(&plan->now, &m->scratch), was = {.state = STANDING_AWAITED};
    if (plan->has_was)
        was = standing_of(&plan->was, &m->scratch);
    return standing_amount(&now, counter, true) - standing_amount(&was, counter, true);
}

/* --- filing --- */

/* A debt that no lot has is paid in the fragment: the book's lots depend only on its records. */
static void pay_debts(struct machine *m, struct profile *p, uint64_t handle, uint32_t import,
                      struct bytes payment)
{
    struct fragment f;
    if (payment.len == 0 || !fragment_get(m, handle, &f))
        return;
    layers_add(m, &f, import, payment);
    fragment_put(m, handle, &f);
    profile_set_view(p, facts_joined(m, p->view, payment));
}

bool records_read_facts(const struct machine *m, const struct profile *p, const struct command *c)
{
    return m->o.schema->has_rated && p->rec.book && c->facts.len > 0 &&
           rating_reads(m->o.schema, c->facts);
}

void records_file(struct machine *m, struct profile *p, uint64_t handle, struct records_plan *plan)
{
    assert(plan->refusal == ERR_OK && !(plan->is_kept && plan->is_left_out));
    assert(plan->book.number == p->rec.book); /* the plan is not from before a merge */
    p->has_no_cover = plan->book.cover.len == 0;
    const bool is_read = records_read_facts(m, p, plan->command);
    if (!is_read && !plan->is_kept && !plan->book.is_covered && plan->coupon.n == 0 &&
        !plan->renews_inside)
        return;
    struct filing f = {.book = plan->book, .member = p->id};
    if (!p->rec.book)
        f = filing_open(m, p);
    f.renews_inside |= plan->renews_inside;
    if (plan->is_kept) {
        closing_note_buyer(m, p->rec.created);
        struct bytes added = filing_put(&f, plan->has_was ? &plan->was : NULL, &plan->now);
        struct bytes payment = lots_pay_debts(m, p->view, f.book.cover, added);
        if (added.len > 0 && !f.is_stale)
            emit_join(m, p, added);
        pay_debts(m, p, handle, plan->import, payment);
    }
    if (plan->is_last)
        f.has_since = false;
    if (is_read)
        filing_note(&f, plan->is_since_ever ? INT64_MIN : plan->command->ts);
    f.is_backfill = plan->command->is_backfill;
    f.has_late_points = plan->is_kept ? !plan->is_last : plan->renews_inside;
    f.late_since = plan->is_kept ? plan->now.place.ts : plan->command->ts;
    if (plan->renews_inside && lots_leave_debt(m, plan->command))
        book_set_covered(&f.book);
    if (plan->coupon.n > 0) {
        struct sheet was;
        const bool is_renewed = coupons_find(&f.book, plan->coupon.key, &was);
        (void)filing_put(&f, is_renewed ? &was : NULL, &plan->coupon);
    }
    filing_close(&f, p);
    plan->is_postponed = f.is_postponed;
    plan->lacks_coupon = f.coupons.is_full;
    p->has_no_cover = f.book.cover.len == 0;
    emit_view(m, p);
}
