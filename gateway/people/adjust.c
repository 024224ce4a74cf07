/* POST /v1/people/adjust (docs/internals/adjustments.md):
 *
 *   [resolve the key] ──> trial ──> reserve the counters ──> the change
 *
 * A reservation is never given back, so the trial finds refusals and duplicates first. */
#include "repeat.h"

#include <base/hash.h>
#include <cluster/adjustment.h>
#include <cluster/terms.h>
#include <formats/clause.h>
#include <formats/event_line.h>
#include <http/account.h>
#include <people/people.h>
#include <proto/reason.h>
#include <base/coded.h>

struct adjusting {
    struct key key;
    uint64_t person;
    uint64_t ends_grant, voids_grant;
    char digest[17]; /* of the request, without its key */
    struct allowance_charge *charges;
    size_t n_charges;
};

static bool is_given(const char *text)
{
    return text && text[0];
}

/* Generated clients send an empty object for a part that the caller has not set. */
static bool has_entries(const char *json)
{
    return json && strcmp(json, "{}") != 0 && strcmp(json, "[]") != 0;
}

static bool changes_grants(const struct query *q)
{
    return has_entries(q->grant) || is_given(q->end_grant) || is_given(q->void_grant);
}

/* --- the event --- */

static void emit_nested(struct emit *e, const char *key, const char *json)
{
    if (json)
        emit_digits(e, key, bytes_of_str(json));
}

static void emit_opt_outs(struct emit *e, const struct job *j)
{
    const struct query *q = &j->query;
    char proof[SOURCE_NAME_MAX + TICKET_MAX + 2];
    (void)snprintf(proof, sizeof proof, "%s%s%s", exchange_source(j->x)->name,
                   is_given(q->ticket) ? " " : "", q->ticket ? q->ticket : "");
    emit_object(e, "consent");
    for (size_t i = 0; i < q->opt_out.n; i++) {
        emit_object(e, q->opt_out.names[i]);
        emit_bool(e, "given", false);
        emit_string(e, "proof", proof);
        emit_end(e);
    }
    emit_end(e);
}

/* JSON cannot carry a field `name`. The guide is that of `assign`, as for sales, or the caller. */
static void set_task(const struct job *j, struct oneid_event *e)
{
    const struct cluster_source *caller = exchange_source(j->x);
    struct oneid_value *fields = exchange_alloc(j->x, 2 * sizeof *fields);
    struct oneid_str *tag = exchange_alloc(j->x, sizeof *tag);
    char *text = exchange_alloc(j->x, TAG_MAX_LEN + 1);
    struct bytes guide;
    if (!terms_find(caller->assign, "guide", &guide))
        guide = bytes_of_str(caller->name);
    fields[0] = (struct oneid_value){"name", ONEID_TEXT, .text = oneid_str_of(j->query.task)};
    fields[1] =
        (struct oneid_value){"guide", ONEID_TEXT, .text = {(const char *)guide.data, guide.len}};
    (void)snprintf(text, TAG_MAX_LEN + 1, ADJUSTMENT_TASK_TAG "%s", j->query.task);
    *tag = oneid_str_of(text);
    e->tags_remove = tag;
    e->n_tags_remove = 1;
    e->name = ADJUSTMENT_TASK;
    e->fields = fields;
    e->n_fields = 2;
}

static void put_event(const struct job *j, struct buf *out)
{
    const struct adjusting *a = j->ctx;
    const struct query *q = &j->query;
    struct emit e;
    emit_init_buf(&e, out);
    emit_object(&e, NULL);
    emit_string(&e, "message_id", a->digest);
    emit_one_id(&e, "one_id", a->person);
    emit_nested(&e, "counters", q->counters);
    emit_nested(&e, "traits", q->traits);
    emit_nested(&e, "tags", q->tags);
    emit_nested(&e, "grant", has_entries(q->grant) ? q->grant : NULL);
    if (is_given(q->coupon))
        emit_string(&e, "coupon", q->coupon);
    if (q->ts)
        emit_string(&e, "ts", q->ts);
    emit_opt_outs(&e, j);
    if (is_given(q->note)) {
        char id[sizeof a->digest + 1]; /* a key such as 12e34 would pass for a rounded number */
        (void)snprintf(id, sizeof id, "n%s", a->digest);
        emit_object(&e, "event");
        emit_string(&e, "name", ADJUSTMENT_NOTE);
        emit_string(&e, "note_id", id);
        emit_string(&e, "text", q->note);
        emit_string(&e, "author", exchange_source(j->x)->name);
        emit_end(&e);
    }
    emit_end(&e);
}

/* The message id and the reservation both follow from it, so they repeat together or not at all. */
static void make_digest(const struct job *j, char out[17])
{
    const struct query *q = &j->query;
    const char *const parts[] = {exchange_source(j->x)->name,
                                 q->request_id,
                                 q->reason,
                                 q->ticket,
                                 q->counters,
                                 q->traits,
                                 q->tags,
                                 q->note};
    struct buf all = {0};
    for (size_t i = 0; i < sizeof parts / sizeof *parts; i++)
        buf_put_bytes(&all, bytes_of_str(parts[i]));
    for (size_t i = 0; i < q->opt_out.n; i++)
        buf_put_bytes(&all, bytes_of_str(q->opt_out.names[i]));
    if (is_given(q->task))
        buf_put_bytes(&all, bytes_of_str(q->task));
    if (changes_grants(q)) {
        buf_put_bytes(&all, bytes_of_str(q->grant));
        buf_put_bytes(&all, bytes_of_str(q->end_grant));
        buf_put_bytes(&all, bytes_of_str(q->void_grant));
    }
    if (is_given(q->coupon)) {
        buf_put_bytes(&all, bytes_of_str(ALLOWANCE_COUPONS));
        buf_put_bytes(&all, bytes_of_str(q->coupon));
    }
    oneid_format(hash64(buf_bytes(&all)), out);
    buf_free(&all);
}

/* The trial refuses amounts that are no integers. */
static void note_charges(struct job *j, const struct oneid_event *e)
{
    struct adjusting *a = j->ctx;
    a->charges = exchange_alloc(j->x, (e->n_counters + 2) * sizeof *a->charges);
    a->n_charges = e->n_counters;
    for (size_t i = 0; i < e->n_counters; i++) {
        a->charges[i].name = exchange_keep(j->x, bytes_of_str(e->counters[i].name));
        a->charges[i].amount = e->counters[i].integer;
    }
    if (changes_grants(&j->query))
        a->charges[a->n_charges++] =
            (struct allowance_charge){.name = ADJUSTMENT_GRANTS, .amount = 1};
    if (is_given(j->query.coupon))
        a->charges[a->n_charges++] =
            (struct allowance_charge){.name = ALLOWANCE_COUPONS, .amount = 1};
}

static bool is_empty(const struct oneid_event *e)
{
    return !e->name && e->coupon.len == 0 &&
           e->n_counters + e->n_traits + e->n_traits_remove + e->n_traits_replace + e->n_tags_add +
                   e->n_tags_remove + e->n_consents + e->n_ignored ==
               0;
}

static void send_event(struct job *j, bool is_trial, job_step_cb then)
{
    const struct adjusting *a = j->ctx;
    struct buf line = {0};
    struct complaint why;
    struct event_line *reader = event_line_new();
    put_event(j, &line);
    const struct oneid_event *e = reader ? event_line_read(reader, buf_bytes(&line), &why) : NULL;
    if (!reader) {
        job_fail(j, 503, "overloaded", "out of memory");
    } else if (!e || (is_empty(e) && !is_given(j->query.task) && !changes_grants(&j->query))) {
        job_fail(j, 400, "invalid", "%s",
                 e ? CODED(adjustment_empty,
                           "expected a change: counters, traits, tags, opt_out or note")
                   : why.reason);
    } else if (job_check_birthdays(j, e->traits, e->n_traits)) {
        struct oneid_event keyed = *e;
        keyed.ids = key_id(&a->key);
        keyed.n_ids = keyed.ids != NULL;
        keyed.ends_grant = a->ends_grant;
        keyed.voids_grant = a->voids_grant;
        if (is_given(j->query.task))
            set_task(j, &keyed);
        struct oneid_relay relay = *exchange_relay(j->x);
        relay.reason = j->query.reason;
        relay.ticket = j->query.ticket;
        if (is_trial)
            note_charges(j, e);
        struct oneid_client *c = oneid_relay(exchange_gateway(j->x)->client, &relay);
        job_call(j, oneid_adjust(c, &keyed, is_trial, 0), then);
    }
    event_line_free(reader);
    buf_free(&line);
}

/* --- the steps --- */

/* The reason that follows the kind. NULL: the result is no conflict of this kind. */
static const char *conflict_of(const struct oneid_result *r, const char *kind)
{
    const char *text = oneid_result_text(r);
    struct clause c;
    if (oneid_result_code(r) != ONEID_ERR_CONFLICT || !clause_begins(bytes_of_str(text), kind, &c))
        return NULL;
    return text + c.to;
}

/* False: ENDS the exchange. */
static bool check_outcome(struct job *j, const struct oneid_result *r)
{
    const struct oneid_outcome *o = oneid_result_outcome(r);
    const char *outranked = conflict_of(r, CODE(conflict_outranked));
    const char *full = conflict_of(r, CODE(conflict_no_room));
    const char *closed = conflict_of(r, CODE(conflict_not_open));
    if (closed)
        return job_fail(j, 409, "not_open", "%s", closed);
    if (outranked)
        return job_fail(j, 409, "outranked", "%s", outranked);
    if (full)
        return job_fail(j, 409, "no_room", "%s", full);
    if (o && oneid_result_code(r) == ONEID_ERR_SHORT)
        return job_fail(
            j, 409, "short",
            CODED(adjustment_over_balance, "%s: the balance is %lld; take no more than that"),
            o->counter, (long long)o->balance);
    return job_check(j, r);
}

static void on_adjusted(struct job *j, const struct oneid_result *r)
{
    if (!check_outcome(j, r))
        return;
    struct emit *e = job_answer(j);
    emit_one_id(e, "one_id", oneid_result_one_id(r));
    emit_bool(e, "duplicate", oneid_result_outcome(r)->duplicate);
    if (oneid_result_outcome(r)->coupon)
        emit_string(e, "number", oneid_result_outcome(r)->coupon);
    job_send(j);
}

static void adjust(struct job *j)
{
    send_event(j, false, on_adjusted);
}

static void on_trial(struct job *j, const struct oneid_result *r)
{
    const struct adjusting *a = j->ctx;
    char person[17];
    if (oneid_result_code(r) != ONEID_OK || oneid_result_outcome(r)->duplicate) {
        on_adjusted(j, r);
        return;
    }
    oneid_format(a->person, person);
    job_reserve(
        j, &(struct allowance_request){a->charges, a->n_charges, a->digest, bytes_of_str(person)},
        adjust);
}

static void try_for(struct job *j, uint64_t person)
{
    struct adjusting *a = j->ctx;
    a->person = person;
    make_digest(j, a->digest);
    send_event(j, true, on_trial);
}

static void on_resolved(struct job *j, const struct oneid_result *r)
{
    if (job_check(j, r))
        try_for(j, oneid_result_one_id(r));
}

/* --- the request. False: ENDS the exchange --- */

static bool changes_profile(const struct query *q)
{
    return has_entries(q->counters) || has_entries(q->traits) || has_entries(q->tags) ||
           q->opt_out.n > 0 || changes_grants(q) || is_given(q->coupon);
}

static bool check_task(struct job *j)
{
    const struct query *q = &j->query;
    size_t longest = TAG_MAX_LEN - strlen(ADJUSTMENT_TASK_TAG);
    if (changes_profile(q) || is_given(q->note))
        return job_fail(j, 400, "invalid", "task: send it without other changes");
    if (schema_trimmed(bytes_of_str(q->task)).len == 0 || strlen(q->task) > longest)
        return job_fail(j, 400, "invalid",
                        "task: expected the NAME of a tag task:NAME, in 1 to %zu bytes", longest);
    return schema_event_by_name(job_schema(j), bytes_of_str(ADJUSTMENT_TASK)) ||
           job_fail(j, 400, "invalid",
                    CODED(task_event_missing,
                          "task: the schema lacks this event; add task: {fields: {name: enum, "
                          "guide: enum}, metrics: [count], keep_days: 400}"));
}

static bool check_note(struct job *j)
{
    const struct query *q = &j->query;
    const struct schema_event *e =
        schema_event_by_name(job_schema(j), bytes_of_str(ADJUSTMENT_NOTE));
    if (changes_profile(q))
        return job_fail(j, 400, "invalid",
                        CODED(note_not_alone, "note: send it without other changes"));
    if (schema_trimmed(bytes_of_str(q->note)).len == 0)
        return job_fail(j, 400, "invalid",
                        CODED(note_blank, "note: expected a text that is not blank"));
    return (e && e->key) ||
           job_fail(
               j, 400, "invalid",
               CODED(note_event_missing,
                     "note: the schema lacks this event; add note: {key: note_id, history_days: "
                     "1100, fields: {note_id: text, text: text, author: text}, metrics: [count], "
                     "keep_days: 1100}"));
}

static bool read_grant_id(struct job *j, const char *key, const char *text, uint64_t *out)
{
    return !is_given(text) || (oneid_parse(text, out) && *out != 0) ||
           job_fail(j, 400, "invalid",
                    CODED(bad_grant_id, "%s: expected the id of one of the person's grants"), key);
}

static bool check_request(struct job *j, bool is_guide)
{
    const struct query *q = &j->query;
    struct bytes list;
    bool changes_data = has_entries(q->traits) || q->opt_out.n > 0;
    bool needs_reason = changes_data || changes_grants(q) || is_given(q->coupon) ||
                        has_entries(q->counters) || (has_entries(q->tags) && !is_guide);
    if (!is_given(q->request_id) || strlen(q->request_id) > MESSAGE_ID_MAX)
        return job_fail(j, 400, "invalid",
                        "request_id: expected a text of 1 to %d bytes, the same in each retry",
                        MESSAGE_ID_MAX);
    if (is_guide && changes_data && !terms_find(exchange_source(j->x)->permissions, "write", &list))
        return job_fail(j, 403, "forbidden",
                        CODED(guide_adjustment_denied,
                              "a guide adjusts only tags and notes; an admin can allow more in the "
                              "account's list `write`"));
    if ((needs_reason || is_given(q->reason)) && !reason_is_of_adjustment(bytes_of_str(q->reason)))
        return job_fail(j, 400, "invalid", "reason: expected one of %s", ADJUSTMENT_REASONS);
    if (is_given(q->ticket) && !reason_is_ticket(bytes_of_str(q->ticket)))
        return job_fail(j, 400, "invalid", CODED_AROUND(bad_ticket, (1), "ticket: expected %s"),
                        TICKET_FORM);
    if (is_given(q->task))
        return check_task(j);
    return !is_given(q->note) || check_note(j);
}

static void start(struct job *j)
{
    struct adjusting *a = j->ctx = exchange_alloc(j->x, sizeof *a);
    bool is_account = exchange_source(j->x)->is_account;
    const struct account *account = is_account ? exchange_account(j->x) : NULL;
    if ((is_account && !account) || !check_request(j, account && account->role == ACCOUNT_GUIDE) ||
        !read_grant_id(j, "end_grant", j->query.end_grant, &a->ends_grant) ||
        !read_grant_id(j, "void_grant", j->query.void_grant, &a->voids_grant) ||
        !job_key(j, "key", j->query.key, &a->key))
        return;
    if (key_id(&a->key))
        job_call(j, oneid_resolve(exchange_client(j->x), &a->key.id, 0), on_resolved);
    else
        try_for(j, a->key.one_id);
}

static void check_time(struct job *j)
{
    repeat_check_time(j, start);
}

void people_adjust(struct exchange *x)
{
    job_begin(x,
              "key, request_id, reason, ticket, counters, traits, tags, opt_out, note, task, "
              "grant, end_grant, void_grant, coupon, ts",
              check_time);
}
