/* A *walk* reads the history of one listed member. It follows merges, so it meets all of that
 * member's events. After a merge it also meets those of another walk, and no answer says so.
 *
 * So each event's fingerprint is noted with its member. If a walk meets the fingerprint of another
 * member, it asks whether the two are one person by now. If so, it skips the event, and takes the
 * note over: a second event that looks the same is then written. Walks write one after another.
 *
 * An unlink or an undo takes events to a new One-ID, which has the slot of the old one and is the
 * greatest there. So a second listing follows the last walk, and such members get a *late* walk.
 * It skips the events that were written for the person whom they have left.
 *
 * A walk of a statement is one read, and statements.c sees to merges. It skips the people that it
 * has had, so a listing that was lost with its leader simply begins again. Its late walks are
 * for the members whom the second listing lacks. */
#include "layout.h"
#include "statements.h"

#include <base/coded.h>
#include <base/clock.h>
#include <client/statement_rows.h>
#include <cluster/slot.h>
#include <exporter/written.h>
#include <formats/codes.h>
#include <formats/segments.h>

#include <assert.h>
#include <stdio.h>
#include <stdlib.h>

enum {
    PAGE_MEMBERS = 1000,
    WALKS_MAX = 1536,
    CALLS_MAX = WALKS_MAX / 2, /* a report adds up one half while the shards read the other */
    HISTORY_WALKS = 64,
    LISTINGS_MAX = 8,
    FIRST_ITEMS = 100, /* of the page that is read ahead */
    LATER_ITEMS = 1000,
    VERDICTS_MAX = 4 * WRITTEN_TWINS_MAX,
    TEXT_BYTES = 64 * 1024
};

/* One call, and then its result. */
struct request_slot {
    struct exporter *x;
    struct oneid_result *result; /* NULL: not asked, or open */
    bool is_open;
};

struct walk {
    uint64_t member; /* as it was listed */
    struct request_slot history, profile;
    struct oneid_result *page; /* of the listing; it holds `values` */
    const struct oneid_value *values;
};

/* Whether other members are the person of the page that is being written. */
struct kinship {
    uint64_t person; /* the newest known One-ID */
    struct request_slot other, own;
    struct {
        uint64_t member;
        bool is_same;
    } verdicts[VERDICTS_MAX];
    size_t n;
    uint64_t asked; /* the member that is in question; 0: none */
};

struct exporter {
    struct exporter_options o;
    struct export_layout layout;
    struct statements statements;
    struct request_slot counting;
    struct request_slot traits; /* the computed ones */
    unsigned n_lost;            /* listings */
    struct exporter_progress progress;
    char *expr;
    char last[NAME_MAX_LEN +
              sizeof "last(\"\")"]; /* the listing's field names the event in the audit log */
    struct request_slot listing;
    bool is_late;                   /* the listing is the second one */
    struct request_slot noting;     /* tells the audit log of the late members */
    one_id greatest[SLOT_COUNT];    /* of the first listing; 0: it has nobody in the slot */
    uint64_t members[PAGE_MEMBERS]; /* of the listing's page, those who get a walk */
    size_t n_members;
    bool has_members; /* they have been taken from the page */
    struct oneid_result *first;
    size_t next_member;           /* of `members` */
    struct walk walks[WALKS_MAX]; /* a ring; only the oldest writes */
    size_t oldest, n_walks;
    size_t next_item; /* in the oldest walk's page */
    struct kinship kin;
    struct written *written;
    uint64_t seed;
    struct arena ids;
    size_t open; /* calls */
};

/* --- calls --- */

static bool has_failed(const struct exporter *x)
{
    return x->progress.code != ONEID_OK;
}

/* Returns false. */
static bool fail(struct exporter *x, enum oneid_code code, const char *text)
{
    if (!has_failed(x)) {
        x->progress.code = code;
        (void)snprintf(x->progress.text, sizeof x->progress.text, "%s", text);
    }
    return false;
}

static bool fail_with(struct exporter *x, const struct error *err)
{
    return fail(x, err->code == ERR_USAGE ? ONEID_ERR_INVALID : ONEID_ERR_UNAVAILABLE, err->msg);
}

static void clear(struct request_slot *s)
{
    assert(!s->is_open);
    oneid_result_free(s->result);
    s->result = NULL;
}

static void begin_walks(struct exporter *x, struct buf *out);

/* A member that was erased meanwhile has no events. */
static void on_result(void *ctx, const struct oneid_result *r)
{
    struct request_slot *s = ctx;
    struct exporter *x = s->x;
    enum oneid_code code = oneid_result_code(r);
    s->result = oneid_result_copy(r);
    s->is_open = false;
    x->open--;
    if (s == &x->counting)
        x->progress.members = result_totals(r).count;
    else if (x->o.counter && s == &x->listing && code == ONEID_ERR_TOO_OLD &&
             ++x->n_lost < LISTINGS_MAX)
        clear(s);
    else if (code != ONEID_OK && (code != ONEID_ERR_NOT_FOUND || s == &x->listing))
        fail(x, code, oneid_result_text(r));
    if (x->o.by && x->listing.result && !has_failed(x)) /* the client sends these before the step */
        begin_walks(x, NULL);
    if (x->o.on_answer)
        x->o.on_answer(x->o.ctx);
}

static void start(struct exporter *x, struct request_slot *s, struct oneid_call *call)
{
    clear(s);
    s->x = x;
    enum oneid_code code = oneid_then(call, on_result, s);
    s->is_open = code == ONEID_OK;
    x->open += s->is_open;
    if (code != ONEID_OK)
        fail(x, code, oneid_error_text());
}

static void ask_history(struct exporter *x, struct request_slot *s, uint64_t person, uint32_t limit,
                        const char *cursor)
{
    struct oneid_history_query q = {
        .size = sizeof q, .events = &x->o.event, .n_events = 1, .limit = limit, .cursor = cursor};
    start(x, s, oneid_history(x->o.client(x->o.ctx), NULL, person, &q, 0));
}

/* --- reading ahead --- */

static void ask_members(struct exporter *x, const char *cursor)
{
    const struct names own = {{x->last}, .n = 1},
                       *fields = x->o.counter ? &x->statements.listed : &own;
    if (x->o.counter && !cursor && !x->is_late)
        x->progress.people = 0;
    x->next_member = 0;
    x->n_members = 0;
    x->has_members = false;
    struct oneid_client *c = x->o.client(x->o.ctx);
    start(x, &x->listing,
          x->is_late ? oneid_list(c, x->expr, cursor, PAGE_MEMBERS, 0)
                     : audited_export(c, x->o.job, x->expr, fields->names, fields->n, cursor,
                                      PAGE_MEMBERS));
}

static bool is_late_member(const struct exporter *x, one_id member)
{
    one_id greatest = x->greatest[slot_of_one_id(member)];
    return x->is_late && greatest != 0 && member > greatest;
}

/* The cursor of a partial page goes on with the missing shard, so only an empty one is an error. */
static bool take_members(struct exporter *x, const struct oneid_result *r)
{
    const struct oneid_rows *first = oneid_result_rows(r);
    const struct oneid_members *second = oneid_result_members(r);
    size_t n = first ? first->n_rows : second ? second->n_one_ids : 0;
    if (oneid_result_is_partial(r) && n == 0)
        return fail(x, ONEID_ERR_UNAVAILABLE,
                    CODED(shards_too_late, "not every shard answered within the deadline"));
    if (n > PAGE_MEMBERS)
        return fail(x, ONEID_ERR_INTERNAL, "the router's page is longer than it was asked for");
    for (size_t i = 0; i < n; i++) {
        one_id member = first ? first->rows[i]->one_id : second->one_ids[i];
        one_id *greatest = &x->greatest[slot_of_one_id(member)];
        if (first && member > *greatest)
            *greatest = member;
        struct error err;
        if (!first && x->o.counter && statements_mark_listed(&x->statements, member, &err))
            return fail_with(x, &err);
        if (first || (!x->o.counter && is_late_member(x, member)))
            x->members[x->n_members++] = member;
    }
    x->has_members = x->o.job->has_begun = true;
    if (x->is_late && x->n_members > 0)
        start(x, &x->noting,
              audited_export_more(x->o.client(x->o.ctx), x->o.job, x->expr, x->members,
                                  x->n_members));
    return true;
}

static void ask_statement(struct exporter *x, struct walk *w, size_t row)
{
    oneid_result_free(w->page);
    w->page = oneid_result_copy(x->listing.result);
    w->values = x->is_late ? NULL : oneid_result_rows(w->page)->rows[row]->values;
    start(
        x, &w->history,
        client_ask_statement_rows(x->o.client(x->o.ctx), w->member, x->o.counter, x->o.by != NULL));
}

static void take_unlisted(struct exporter *x)
{
    struct error err;
    x->next_member = 0;
    if (statements_next_unlisted(&x->statements, x->members, PAGE_MEMBERS, &x->n_members, &err))
        fail_with(x, &err);
}

static void begin_walks(struct exporter *x, struct buf *out)
{
    const struct oneid_result *r = x->listing.result;
    if ((!x->has_members && !take_members(x, r)) || x->noting.is_open)
        return;
    if (!x->first) {
        x->progress.first = x->first = oneid_result_copy(r);
        if (x->o.by)
            start(x, &x->counting, oneid_count(x->o.client(x->o.ctx), x->expr, 0));
        else
            export_write_head(out, x->o.counter ? &x->statements.plan : &x->layout.plan);
    }
    bool rechecks = x->o.counter && x->is_late;
    if (rechecks && !*oneid_result_cursor(r) && x->next_member == x->n_members)
        take_unlisted(x);
    size_t most = x->o.by ? WALKS_MAX : HISTORY_WALKS;
    while (x->n_walks < most && x->open < CALLS_MAX && x->next_member < x->n_members &&
           !has_failed(x)) {
        struct walk *w = &x->walks[(x->oldest + x->n_walks++) % WALKS_MAX];
        w->member = x->members[x->next_member++];
        x->progress.people += !rechecks;
        x->progress.late += x->is_late && !rechecks;
        if (x->o.counter)
            ask_statement(x, w, x->next_member - 1);
        else
            ask_history(x, &w->history, w->member, FIRST_ITEMS, NULL);
    }
    if (x->next_member < x->n_members)
        return;
    if (*oneid_result_cursor(r)) {
        ask_members(x, oneid_result_cursor(r));
    } else if (x->n_walks == 0 && !x->is_late && x->progress.people > 0) {
        x->is_late = true;
        ask_members(x, NULL);
    }
}

/* A profile is read after its page, so its consent is that of everybody whose events are there. */
static void ask_profiles(struct exporter *x)
{
    for (size_t i = 0; i < x->n_walks && !has_failed(x); i++) {
        struct walk *w = &x->walks[(x->oldest + i) % WALKS_MAX];
        if (w->history.result && !w->profile.result && !w->profile.is_open)
            start(x, &w->profile, oneid_get(x->o.client(x->o.ctx), NULL, w->member, 0));
    }
}

/* --- merges --- */

/* 0: erased. */
static uint64_t person_of(const struct request_slot *s)
{
    return oneid_result_history(s->result) ? oneid_result_one_id(s->result) : 0;
}

/* Can the oldest walk's person have left the member in question during the export? A merge only
 * lowers a One-ID. */
static bool has_left_other(const struct exporter *x)
{
    const struct kinship *k = &x->kin;
    one_id member = x->walks[x->oldest].member, other = person_of(&k->other);
    slot_id slot = slot_of_one_id(x->is_late ? member : k->person);
    return (x->is_late || k->person > member) && !is_late_member(x, k->asked) &&
           (slot_of_one_id(k->asked) == slot || (other && slot_of_one_id(other) == slot));
}

/* Two One-IDs prove two people only if ours still holds after the other was read. False: it waits.
 */
static bool settle_question(struct exporter *x)
{
    struct kinship *k = &x->kin;
    if (k->other.is_open || k->own.is_open)
        return false;
    bool is_same = person_of(&k->other) == k->person || has_left_other(x);
    if (!is_same && !k->own.result) {
        ask_history(x, &k->own, k->person, 1, NULL);
        return false;
    }
    uint64_t now = is_same ? k->person : person_of(&k->own);
    clear(&k->own);
    if (now != 0 && now != k->person) {
        k->person = now;
        ask_history(x, &k->other, k->asked, 1, NULL);
        return false;
    }
    k->n %= VERDICTS_MAX;
    k->verdicts[k->n].member = k->asked;
    k->verdicts[k->n++].is_same = is_same;
    k->asked = 0;
    return true;
}

/* False: the question has been sent. */
static bool find_verdict(struct exporter *x, uint64_t member, bool *is_same)
{
    struct kinship *k = &x->kin;
    for (size_t i = 0; i < k->n; i++) {
        if (k->verdicts[i].member == member) {
            *is_same = k->verdicts[i].is_same;
            return true;
        }
    }
    k->asked = member;
    ask_history(x, &k->other, member, 1, NULL);
    return false;
}

/* Notes the item as written for `member`. False: it waits, or has failed. */
static bool note_item(struct exporter *x, uint64_t member, const struct oneid_history_item *item,
                      bool *is_repeat)
{
    uint64_t print = export_layout_fingerprint(&x->layout, item, x->seed), twins[WRITTEN_TWINS_MAX];
    size_t n, i = 0;
    struct error err;
    *is_repeat = false;
    if (written_find(x->written, print, twins, &n, &err) != ERR_OK)
        return fail(x, ONEID_ERR_UNAVAILABLE, err.msg);
    if (n == WRITTEN_TWINS_MAX) {
        x->progress.unchecked++;
        return true;
    }
    for (; i < n; i++) {
        if (twins[i] != member && !find_verdict(x, twins[i], is_repeat))
            return false;
        if (*is_repeat)
            break;
    }
    return written_put(x->written, print, i, member, &err) == ERR_OK ||
           fail(x, ONEID_ERR_UNAVAILABLE, err.msg);
}

/* --- writing --- */

/* False: it waits, has failed, or `out` is full. */
static bool write_items(struct exporter *x, const struct walk *w,
                        const struct oneid_history_page *page, const struct oneid_profile *profile,
                        struct buf *out)
{
    struct export_id_list ids[EXPORT_NAMESPACES_MAX] = {0};
    uint64_t person = person_of(&w->history);
    if (x->kin.person == 0)
        x->kin.person = person;
    if (x->kin.asked && !settle_question(x))
        return false;
    arena_reset(&x->ids);
    if (profile && !export_take_ids(ids, x->o.plan, profile, &x->ids))
        return fail(x, ONEID_ERR_NOMEM, "out of memory");
    for (; x->next_item < page->n_items; x->next_item++) {
        const struct oneid_history_item *item = page->items[x->next_item];
        bool is_repeat;
        if (item->state == ONEID_HISTORY_OTHER)
            return fail(x, ONEID_ERR_CONFLICT,
                        "a record has a state of a later release; upgrade this program");
        if (item->state != ONEID_HISTORY_STANDS)
            continue;
        if (!export_layout_fits(&x->layout, item))
            return fail(x, ONEID_ERR_CONFLICT,
                        "an event has a field that the export has no column for; export again, "
                        "with the present schema");
        if (out->len >= TEXT_BYTES || !note_item(x, w->member, item, &is_repeat))
            return false;
        if (!is_repeat && x->o.on_item)
            x->o.on_item(x->o.ctx, person, item);
        else if (!is_repeat)
            x->progress.rows += export_layout_write(&x->layout, person, item, ids, out);
    }
    return true;
}

/* False: it has failed, or `out` is full. */
static bool write_statement(struct exporter *x, const struct walk *w,
                            const struct oneid_profile *profile, struct buf *out)
{
    struct export_id_list ids[EXPORT_NAMESPACES_MAX] = {0};
    const struct statements_person p = {oneid_result_one_id(w->history.result),
                                        client_statement_rows(w->history.result), w->values, ids};
    struct error err;
    if (out->len >= TEXT_BYTES)
        return false;
    arena_reset(&x->ids);
    if (profile && !export_take_ids(ids, x->o.plan, profile, &x->ids))
        return fail(x, ONEID_ERR_NOMEM, "out of memory");
    enum error_code rc = x->is_late ? statements_recheck(&x->statements, w->member, &p, out, &err)
                                    : statements_take(&x->statements, &p, out, &err);
    return rc == ERR_OK || fail_with(x, &err);
}

/* Writes a page of the oldest walk. True: that walk has ended. */
static bool advance(struct exporter *x, struct buf *out)
{
    struct walk *w = &x->walks[x->oldest];
    bool needs_profile = export_reads_members(x->o.plan);
    if (!w->history.result || (needs_profile && !w->profile.result))
        return false;
    const struct oneid_history_page *page = oneid_result_history(w->history.result);
    const struct oneid_profile *p = needs_profile ? oneid_result_profile(w->profile.result) : NULL;
    bool consents = !x->o.plan->consent || oneid_profile_has_consent(p, x->o.plan->consent);
    bool is_shown = page && consents;
    if (x->o.counter && consents && !write_statement(x, w, p, out))
        return false;
    if (is_shown && !write_items(x, w, page, p, out))
        return false;
    assert(x->kin.asked == 0);
    x->kin.person = x->kin.n = x->next_item = 0;
    clear(&w->profile);
    if (is_shown && *oneid_result_cursor(w->history.result)) {
        ask_history(x, &w->history, w->member, LATER_ITEMS, oneid_result_cursor(w->history.result));
        return false;
    }
    clear(&w->history);
    x->oldest = (x->oldest + 1) % WALKS_MAX;
    x->n_walks--;
    return true;
}

/* A report by `source` first asks whether a computed trait has that name. */
static void begin_listing(struct exporter *x)
{
    bool must_ask = x->statements.source_is_open;
    if (must_ask && !x->traits.result) {
        if (!x->traits.is_open)
            start(x, &x->traits, oneid_computed_traits(x->o.client(x->o.ctx), NULL, 0));
        return;
    }
    if (must_ask)
        statements_settle_source(&x->statements, oneid_result_computed_traits(x->traits.result));
    x->o.job->is_report = x->o.by && !x->statements.may_name_people;
    ask_members(x, NULL);
}

enum exporter_state exporter_step(struct exporter *x, struct buf *out)
{
    while (!has_failed(x) && x->n_walks > 0 && advance(x, out)) {
    }
    if (!has_failed(x) && x->listing.result)
        begin_walks(x, out);
    else if (!has_failed(x) && !x->listing.is_open)
        begin_listing(x);
    if (export_reads_members(x->o.plan))
        ask_profiles(x);
    if (!has_failed(x) && out->len >= TEXT_BYTES)
        return EXPORTER_IS_FULL;
    assert(x->open > 0 || x->n_walks == 0 || has_failed(x));
    struct error err;
    if (x->open == 0 && !has_failed(x) && statements_finish(&x->statements, &err) != ERR_OK)
        fail_with(x, &err);
    return x->open > 0 ? EXPORTER_WAITS : EXPORTER_ENDED;
}

/* --- life --- */

/* Lists only the members who have had the event. The index forgets a coupon before the history
 * does, so for coupons it lists all. */
static enum error_code narrow(struct exporter *x, struct error *err)
{
    size_t size = strlen(x->o.expr) + sizeof x->last + sizeof "() and  >= 1900-01-01";
    x->expr = malloc(size);
    if (!x->expr)
        return error_set(err, ERR_NOMEM, "out of memory");
    if (x->layout.event == x->o.schema->coupons) {
        (void)snprintf(x->last, sizeof x->last, "count(%s, 1d)", x->o.event);
        (void)snprintf(x->expr, size, "%s", x->o.expr);
        return ERR_OK;
    }
    (void)snprintf(x->last, sizeof x->last, "last(\"%s\")", x->o.event);
    (void)snprintf(x->expr, size, "(%s) and %s >= 1900-01-01", x->o.expr, x->last);
    return ERR_OK;
}

static enum error_code plan(struct exporter *x, struct error *err)
{
    if (!x->o.counter)
        return export_layout_init(&x->layout, &x->o, err) ? err->code : narrow(x, err);
    if (x->o.event)
        return error_set(err, ERR_USAGE, "statement: it does not go with a history; export twice");
    x->expr = strdup(x->o.expr);
    return x->expr ? statements_init(&x->statements, &x->o, x->written, &x->progress, err)
                   : error_set(err, ERR_NOMEM, "out of memory");
}

enum error_code exporter_open(const struct exporter_options *o, struct exporter **out,
                              struct error *err)
{
    assert(o->plan->ids.n <= EXPORT_NAMESPACES_MAX);
    struct exporter *x = calloc(1, sizeof *x);
    if (!x)
        return error_set(err, ERR_NOMEM, "out of memory");
    x->o = *o;
    x->seed = (uint64_t)clock_wall_us();
    if (written_open(&x->written, err) || plan(x, err)) {
        exporter_close(x);
        return err->code;
    }
    *out = x;
    return ERR_OK;
}

void exporter_cancel(struct exporter *x)
{
    fail(x, ONEID_ERR_CANCELLED, "the export was cancelled");
}

const struct exporter_progress *exporter_progress(const struct exporter *x)
{
    return &x->progress;
}

void exporter_emit_report(struct emit *e, const struct exporter_progress *p)
{
    emit_object(e, NULL);
    emit_unsigned(e, "read", p->people);
    emit_unsigned(e, "count", p->sums ? p->people : p->members);
    if (p->sums) {
        points_sums_emit(e, p->sums);
        emit_unsigned(e, "in_flight_merges", result_totals(p->first).in_flight_merges);
    }
    if (p->sums && p->note[0]) {
        struct buf notes = {0};
        buf_put_bytes(&notes, bytes_of_str(p->note));
        codes_emit_list(e, "notes", buf_bytes(&notes));
        buf_free(&notes);
    }
    emit_end(e);
}

void exporter_close(struct exporter *x)
{
    if (!x)
        return;
    for (struct walk *w = x->walks; w < x->walks + WALKS_MAX; w++) {
        clear(&w->history);
        clear(&w->profile);
        oneid_result_free(w->page);
    }
    statements_close(&x->statements);
    clear(&x->counting);
    clear(&x->traits);
    clear(&x->listing);
    clear(&x->noting);
    clear(&x->kin.other);
    clear(&x->kin.own);
    oneid_result_free(x->first);
    written_close(x->written);
    arena_close(&x->ids);
    free(x->expr);
    free(x);
}
