#include "change.h"

#include <people/people.h>
#include <proto/reason.h>
#include <base/coded.h>

#define REASONED ", token, reason, ticket"

static const struct {
    const char *name, *allowed;
    enum oneid_change_kind kind;
} KINDS[ACTIONS] = {
    [ACTION_UNLINK] = {"unlink", "key, leaves" REASONED, ONEID_UNLINK},
    [ACTION_LINK] = {"link", "key, other, force" REASONED, 0},
    [ACTION_FREE] = {"free", "key, to" REASONED, ONEID_FREE},
    [ACTION_ERASE] = {"erase", "key, forever" REASONED, ONEID_ERASE},
    [ACTION_CURRENT] = {"current", "key, to, keep_old" REASONED, 0},
};

static struct oneid_change change_of(const struct job *j, const struct change *c)
{
    return (struct oneid_change){.size = sizeof(struct oneid_change),
                                 .kind = KINDS[c->action].kind,
                                 .forever = j->query.forever,
                                 .ids = c->ids,
                                 .n_ids = c->n_ids,
                                 .one_id = c->key.one_id,
                                 .to = key_id(&c->other)};
}

/* --- making the change --- */

void change_answer_done(struct job *j, uint64_t person)
{
    const struct change *c = j->ctx;
    struct emit *e = job_answer(j);
    emit_bool(e, "done", true);
    emit_one_id(e, "one_id", person);
    if (c->action == ACTION_UNLINK && c->first) {
        const struct oneid_preview p = sight_preview(j, oneid_result_preview(c->first), NULL);
        people_emit_coupons(e, &p);
    }
    job_send(j);
}

void change_fail_changed(struct job *j)
{
    job_fail(j, 409, "changed",
             CODED(person_changed, "the person has changed since the preview; look again"));
}

static void fail_forbidden(struct job *j)
{
    job_fail(j, 403, "forbidden",
             CODED(moves_hidden_identity,
                   "this would move an identity that the source may not see or write; ask somebody "
                   "without that restriction"));
}

bool change_check(struct job *j, const struct oneid_result *r)
{
    const struct oneid_outcome *outcome = oneid_result_outcome(r);
    if (oneid_result_code(r) != ONEID_ERR_CONFLICT || (outcome && outcome->n_refused > 0))
        return job_check(j, r);
    change_fail_changed(j);
    return false;
}

static void on_made(struct job *j, const struct oneid_result *r)
{
    if (!change_check(j, r))
        return;
    if (oneid_result_receipt(r)) {
        people_emit_receipt(job_answer(j), oneid_result_one_id(r), oneid_result_receipt(r));
        job_send(j);
    } else {
        change_answer_done(j, oneid_result_one_id(r));
    }
}

/* A repeat finds one person. */
static void make_link(struct job *j, const struct change *c)
{
    struct oneid_identity pair[2];
    if (link_is_same_person(c))
        change_answer_done(j, oneid_result_one_id(c->first));
    else if (link_digest(j, c) != c->shown.second)
        change_fail_changed(j);
    else if (j->query.force && !(exchange_source(j->x)->rights & SOURCE_ERASE) &&
             !link_is_for_desk(j, c))
        job_fail(j, 403, "forbidden",
                 CODED(force_needs_erase, "force needs a source that may also erase"));
    else if (!c->second && !j->query.force)
        job_fail(j, 409, "conflict",
                 CODED(second_identity_unknown,
                       "nobody has the second identity; force adds it all the same"));
    else if (!link_pair(j, c, pair))
        job_fail(j, 409, "conflict",
                 CODED(link_needs_identity, "a person without a usable identity cannot be linked"));
    else
        job_call(j, oneid_link(job_client(j), &pair[0], &pair[1], j->query.force, 0), on_made);
}

/* The shard compares the state, and knows a repeat. */
static void make_change(struct job *j, const struct change *c)
{
    struct oneid_change change = change_of(j, c);
    struct oneid_preview shown = {.one_id = c->shown.one_id,
                                  .fingerprint = c->shown.fingerprint,
                                  .epoch = (uint32_t)c->shown.epoch};
    if (c->second && oneid_result_one_id(c->second) != c->shown.second)
        change_fail_changed(j);
    else
        job_call(j, oneid_make_change(job_client(j), &change, &shown, 0), on_made);
}

static void finish(struct job *j)
{
    struct change *c = j->ctx;
    if (c->is_preview && c->action == ACTION_ERASE)
        others_name(&c->others, oneid_result_graph(c->first));
    if (c->is_preview)
        others_find(j, &c->others, oneid_result_one_id(c->first), preview_answer);
    else if (!preview_is_permitted(j, c))
        fail_forbidden(j);
    else if (c->action == ACTION_CURRENT)
        current_make(j, c);
    else
        (c->action == ACTION_LINK ? make_link : make_change)(j, c);
}

/* --- looking at the people --- */

struct oneid_call *change_ask_person(struct job *j, const struct key *k)
{
    struct oneid_change change = {.size = sizeof change,
                                  .kind = ONEID_ERASE,
                                  .ids = key_id(k),
                                  .n_ids = key_id(k) != NULL,
                                  .one_id = k->one_id};
    return oneid_preview_change(job_client(j), &change, 0);
}

/* A change that has been made has no preview, but its repeat must succeed. */
static void on_first(struct job *j, const struct oneid_result *r)
{
    struct change *c = j->ctx;
    enum oneid_code code = oneid_result_code(r);
    bool is_over = !c->is_preview && (code == ONEID_ERR_NOT_FOUND || code == ONEID_ERR_CONFLICT);
    if (is_over && change_links(c)) {
        change_fail_changed(j);
    } else if (is_over || job_check(j, r)) {
        c->first = is_over ? NULL : job_keep(j, r);
        finish(j);
    }
}

/* Permissions may have changed since the preview, and a plain key can write its own token. An
 * unlink's answer names the coupons as they are now. */
static void ask_first(struct job *j)
{
    const struct change *c = j->ctx;
    struct oneid_change change = change_of(j, c);
    if (change_links(c))
        job_call(j, change_ask_person(j, &c->key), on_first);
    else if (!c->is_preview && !sight_is_restricted(j) && c->action != ACTION_UNLINK)
        finish(j);
    else if (!c->is_preview && c->action == ACTION_ERASE)
        job_call(j, change_ask_person(j, &(struct key){.one_id = c->shown.one_id}), on_first);
    else
        job_call(j, oneid_preview_change(job_client(j), &change, 0), on_first);
}

static void on_second(struct job *j, const struct oneid_result *r)
{
    struct change *c = j->ctx;
    bool is_unknown = oneid_result_code(r) == ONEID_ERR_NOT_FOUND;
    if (is_unknown && change_links(c) && key_id(&c->other)) {
        ask_first(j);
    } else if (is_unknown && !c->is_preview) {
        change_fail_changed(j);
    } else if (is_unknown) {
        job_fail(j, 404, "not_found", CODED(other_person_unknown, "%s: nobody has this key"),
                 c->action == ACTION_LINK ? "other" : "to");
    } else if (job_check(j, r)) {
        c->second = job_keep(j, r);
        /* A repeat's key may be the number that she has given up. */
        if (c->action == ACTION_CURRENT && oneid_result_one_id(r) == c->shown.one_id)
            c->key = (struct key){.one_id = c->shown.one_id};
        ask_first(j);
    }
}

static void ask_second(struct job *j)
{
    const struct change *c = j->ctx;
    if (key_id(&c->other) || c->other.one_id)
        job_call(j, change_ask_person(j, &c->other), on_second);
    else
        ask_first(j);
}

static void on_segments(struct job *j, const struct oneid_result *r)
{
    struct change *c = j->ctx;
    if (!job_check(j, r))
        return;
    c->segments = job_keep(j, r);
    ask_second(j);
}

/* --- the request; a function that returns false has ended the exchange --- */

static bool take_leaves(struct job *j, struct change *c)
{
    const struct names *leaves = &j->query.leaves;
    if (leaves->n == 0 || leaves->n >= EVENT_IDENTITIES_MAX)
        return job_fail(j, 400, "invalid",
                        CODED(leaves_count, "leaves: expected 1 to %d identities"),
                        EVENT_IDENTITIES_MAX - 1);
    for (size_t i = 0; i < leaves->n; i++) {
        struct key k;
        if (!job_identity(j, "leaves", leaves->names[i], &k))
            return false;
        c->ids[c->n_ids++] = k.id;
    }
    return true;
}

static bool take_keys(struct job *j, struct change *c)
{
    const struct query *q = &j->query;
    bool takes_one_id = change_links(c) || c->action == ACTION_ERASE;
    if (!(takes_one_id ? job_key : job_identity)(j, "key", q->key, &c->key))
        return false;
    if (key_id(&c->key))
        c->ids[c->n_ids++] = c->key.id;
    if (c->action == ACTION_UNLINK)
        return take_leaves(j, c);
    if (c->action == ACTION_LINK)
        return job_key(j, "other", q->other, &c->other);
    if (c->action == ACTION_CURRENT)
        return current_take(j, c);
    return !q->to || job_identity(j, "to", q->to, &c->other);
}

static bool check_reason(struct job *j)
{
    const struct query *q = &j->query;
    if (!reason_is_known(bytes_of_str(q->reason)))
        return job_fail(j, 400, "invalid", "reason: expected one of %s", REASON_WORDS);
    if (q->ticket && q->ticket[0] && !reason_is_ticket(bytes_of_str(q->ticket)))
        return job_fail(j, 400, "invalid", "ticket: expected %s", TICKET_FORM);
    return true;
}

/* NULL: ENDS the exchange. */
static struct change *open_change(struct job *j, enum action action, bool is_preview)
{
    struct change *c = j->ctx = exchange_alloc(j->x, sizeof *c);
    c->action = action;
    c->is_preview = is_preview;
    return take_keys(j, c) ? c : NULL;
}

/* ACTIONS: there is none of this name. */
static enum action action_of(const char *name)
{
    enum action a = 0;
    while (a < ACTIONS && !(name && strcmp(KINDS[a].name, name) == 0))
        a++;
    return a;
}

static bool has_foreign_parameter(const struct query *q, enum action a)
{
    return (q->leaves.n > 0 && a != ACTION_UNLINK) ||
           ((q->other || q->force) && a != ACTION_LINK) ||
           (q->to && a != ACTION_FREE && a != ACTION_CURRENT) ||
           (q->forever && a != ACTION_ERASE) || (q->keep_old && a != ACTION_CURRENT);
}

static void start_preview(struct job *j)
{
    enum action action = action_of(j->query.action);
    if (action == ACTIONS)
        job_fail(j, 400, "invalid", "action: expected unlink, link, free, erase or current");
    else if (has_foreign_parameter(&j->query, action))
        job_fail(j, 400, "invalid", "a parameter belongs to another action");
    else if (!open_change(j, action, true))
        return;
    else if (sight_hides(j) && !change_links(j->ctx))
        job_call(j, oneid_segments(exchange_client(j->x), NULL, 0), on_segments);
    else
        ask_second(j);
}

/* The last part of the route's path names the action. */
static void start_change(struct job *j)
{
    enum action action = action_of(strrchr(exchange_route(j->x)->path, '/') + 1);
    struct change *c = open_change(j, action, false);
    if (!c || !check_reason(j) || !preview_open_token(j, c))
        return;
    if (c->shown.is_forbidden)
        fail_forbidden(j);
    else
        ask_second(j);
}

void people_preview(struct exchange *x)
{
    job_begin(x, "action, key, leaves, other, to, force, forever, keep_old", start_preview);
}

void people_unlink(struct exchange *x)
{
    job_begin(x, KINDS[ACTION_UNLINK].allowed, start_change);
}

void people_link(struct exchange *x)
{
    job_begin(x, KINDS[ACTION_LINK].allowed, start_change);
}

void people_free(struct exchange *x)
{
    job_begin(x, KINDS[ACTION_FREE].allowed, start_change);
}

void people_current(struct exchange *x)
{
    job_begin(x, KINDS[ACTION_CURRENT].allowed, start_change);
}

void people_erase(struct exchange *x)
{
    job_begin(x, KINDS[ACTION_ERASE].allowed, start_change);
}
