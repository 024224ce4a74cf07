#include "gate.h"

#include "adjustments.h"

#include <automation/automation.h>
#include <proto/lost_copy.h>
#include <cluster/accounts.h>
#include <cluster/generation.h>
#include <cluster/placement.h>
#include <cluster/webhooks.h>
#include <watch/watch_batch.h>
#include <permit/permit.h>
#include <base/order.h>
#include <base/text.h>
#include <oneid/v1/feeds.pb-c.h>
#include <proto/bookmark.h>
#include <proto/directory.h>
#include <proto/generated.h>
#include <proto/reason.h>
#include <segment/catalogue.h>
#include <base/coded.h>

#include <assert.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { ANONYMOUS_MEMBERS = 5 }; /* a smaller group of a breakdown counts as a person */

void gate_start(struct gate *g, struct turn *turn, const struct schemas *schemas)
{
    *g = (struct gate){
        .turn = turn, .schemas = schemas, .callers = {.turn = turn, .schemas = schemas}};
}

void gate_stop(struct gate *g)
{
    callers_close(&g->callers);
    redactor_close(&g->redactor);
}

/* --- requests --- */

/* The last split makes the shard with the highest number. */
static void describe_reshape(const struct node_task_spec *q, char *out, size_t size)
{
    struct reader steps = reader_of(q->steps);
    struct map_step step;
    unsigned n_shards = 0;
    while (reader_left(&steps) > 0 && map_step_decode(&steps, &step))
        n_shards = step.border ? step.shard + 1U : n_shards;
    if (n_shards)
        (void)snprintf(out, size, "reshape shards %u replicas %u", n_shards, q->n_replicas);
    else
        (void)snprintf(out, size, "reshape replicas %u", q->n_replicas);
}

static void describe_node_task(const struct request *q, char *out, size_t size)
{
    static const char *const NAMES[NODE_TASK_KINDS] = {[NODE_TASK_ADD] = "add",
                                                       [NODE_TASK_DRAIN] = "drain",
                                                       [NODE_TASK_REMOVE] = "remove",
                                                       [NODE_TASK_REPLACE] = "replace"};
    struct map_change c;
    out[0] = '\0';
    if (map_change_decode(q->change, &c, NULL) != ERR_OK)
        return;
    if (c.op == MAP_CHANGE_CANCEL)
        (void)snprintf(out, size, "cancel %u", c.task);
    else if (c.op == MAP_CHANGE_BEGIN && c.request.kind == NODE_TASK_REPLACE)
        (void)snprintf(out, size, "replace %u %u", c.request.node, c.request.other);
    else if (c.op == MAP_CHANGE_BEGIN && c.request.kind == NODE_TASK_REBALANCE)
        (void)snprintf(out, size, "rebalance");
    else if (c.op == MAP_CHANGE_BEGIN && c.request.kind == NODE_TASK_RESHAPE)
        describe_reshape(&c.request, out, size);
    else if (c.op == MAP_CHANGE_BEGIN)
        (void)snprintf(out, size, "%s %u", NAMES[c.request.kind], c.request.node);
}

static char *subject_of_change(const char *what, const struct request *q)
{
    char text[64 + REASON_MAX + TICKET_MAX];
    (void)snprintf(text, sizeof text, "%s\n%.*s\n%.*s", what, (int)q->reason.len,
                   q->reason.len ? (const char *)q->reason.data : "", (int)q->ticket.len,
                   q->ticket.len ? (const char *)q->ticket.data : "");
    return strdup(text);
}

/* Such as "add account li", perhaps with its terms (audit.h). */
static char *subject_of_entry(const struct request *q)
{
    char text[DIRECTORY_NAME_MAX + 32] = "";
    struct arena arena = {0};
    struct error err;
    if (!request_is(q->type, REQUEST_IS_OF_DIRECTORY)) { /* a kind of coupon */
        (void)snprintf(text, sizeof text, "%s coupon %.*s",
                       q->type == REQUEST_COUPON_END ? "end" : "define", (int)q->name.len,
                       (const char *)q->name.data);
        return strdup(text);
    }
    const Oneid__V1__DirectoryChange *c = directory_change_take(q->change, &arena, &err);
    if (c) {
        const char *verb = c->remove ? "remove" : c->replaces ? "change" : "add";
        (void)snprintf(text, sizeof text, "%s %s %.*s", verb, directory_kind(c->kind)->name,
                       (int)c->name.len, (const char *)c->name.data);
    }
    struct buf all = {0};
    text_put(&all, text);
    if (c && c->kind <= DIRECTORY_SOURCE && !c->remove && q->type == REQUEST_DIRECTORY_SET) {
        buf_put(&all, (uint8_t[]){'\n', (uint8_t)c->kind}, 2);
        buf_put(&all, c->value.data, c->value.len);
    }
    char *subject = strndup(all.len ? (const char *)all.data : "", all.len);
    buf_free(&all);
    arena_close(&arena);
    return subject;
}

/* A copy of the segment's name, perhaps empty, a One-ID, a namespace, or what happens to which
 * node; NULL: no memory. */
static char *subject_of(const struct gate *g, const struct request *q)
{
    char what[48] = "";
    const struct schema_namespace *ns;
    switch (request_audit(q->type)) {
    case REQUEST_AUDIT_NO_LINE:
    case REQUEST_AUDIT_ACTION: /* its name is unchecked: it may be any bytes, and megabytes */
        break;
    case REQUEST_AUDIT_SEGMENT:
    case REQUEST_AUDIT_TRAIT:
    case REQUEST_AUDIT_AUTOMATION:
    case REQUEST_AUDIT_CAMPAIGN:
    case REQUEST_AUDIT_MODEL:
    case REQUEST_AUDIT_TABLE:
        return strndup(q->name.len ? (const char *)q->name.data : "", q->name.len);
    case REQUEST_AUDIT_PERSON:
        if (request_is(q->type, REQUEST_IS_ADJUSTMENT))
            return adjustments_subject(q, schemas_current(g->schemas));
        (void)snprintf(what, sizeof what, "%016" PRIx64 "%s", q->profile,
                       q->forever ? " forever" : "");
        return subject_of_change(what, q);
    case REQUEST_AUDIT_MESSAGE:
        (void)snprintf(what, sizeof what, "link-%016" PRIx64 "%s", q->fingerprint,
                       q->force ? " forced" : "");
        return subject_of_change(what, q);
    case REQUEST_AUDIT_NAMESPACE:
        ns = schema_namespace_by_name(schemas_current(g->schemas), q->event && q->event->n_ids > 0
                                                                       ? q->event->ids[0].ns
                                                                       : q->id.ns);
        return strdup(ns ? ns->name : "");
    case REQUEST_AUDIT_RULES:
        (void)snprintf(what, sizeof what, "%" PRIu32, q->rules);
        break;
    case REQUEST_AUDIT_IMPORT:
        if (q->import)
            (void)snprintf(what, sizeof what, "%" PRIu32, q->import);
        break;
    case REQUEST_AUDIT_ENTRY:
        return subject_of_entry(q);
    case REQUEST_AUDIT_TASK:
        describe_node_task(q, what, sizeof what);
        break;
    }
    return strdup(what);
}

/* `role`: the missing one; 0: the grant forbids the request. */
static void note_denial(struct gate *g, struct caller *c, enum request_type type,
                        const char *subject, unsigned role)
{
    g->turn->o.ports->note_denied(g->turn->o.ctx, &c->who, role);
    if (callers_count_denial(&g->callers, c, type) && subject)
        (void)audit_note(g->turn, &c->who, type, subject, &(struct response){.code = ERR_DENIED});
}

static enum error_code check_grant(const struct gate *g, const struct caller *c,
                                   const struct request *q, struct error *err)
{
    const struct schema *schema = schemas_current(g->schemas);
    if (grant_is_scoped(c->terms.grant) && schemas_number(g->schemas) == 0)
        return schemas_require_served(g->schemas, err);
    if (c->unfit.code != ERR_OK)
        return error_set(err, ERR_DENIED, "the key is blocked: %s", c->unfit.msg);
    enum error_code rc = permit_request(c->of_key, schema, q, err);
    if (rc != ERR_OK || c->n_permissions == 0)
        return rc;
    rc = permit_request(c->terms.grant, schema, q, err);
    /* A gateway has a denied event sent again, because its own key may be mended. */
    if (rc != ERR_OK && q->type == REQUEST_INGEST)
        rc = err->code = ERR_INVALID;
    return rc;
}

static bool moves_webhook(const struct request *q)
{
    size_t len = strlen(WEBHOOK_PREFIX);
    return request_command(q->type) == COMMAND_BOOKMARK_SET && q->name.len >= len &&
           memcmp(q->name.data, WEBHOOK_PREFIX, len) == 0;
}

/* An application's own bookmark may have such a name, so the value decides. */
static bool confirms_brake(const struct request *q)
{
    if (q->type != REQUEST_BOOKMARK_SET || !text_begins_with(q->name, FEED_CONFIRM_PREFIX))
        return false;
    struct arena arena = {0};
    struct error err;
    const Oneid__V1__FeedConfirmations *all =
        generated_unpack(&oneid__v1__feed_confirmations__descriptor, q->change, &arena, &err);
    const bool confirms = all ? all->n_confirmations > 0 : err.code != ERR_MALFORMED;
    arena_close(&arena);
    return confirms;
}

/* A gateway of release 0.5 or older would run no campaign, and skip definitions with newer keys.
 * Its library names no rules. It may still free the lease. */
static bool is_old_holder(const struct request *q)
{
    struct webhook_state state;
    return moves_webhook(q) && q->rules == 0 &&
           bytes_equal(q->name, bytes_of_str(AUTOMATIONS_BOOKMARK)) &&
           webhook_state_take(q->change, &state) && state.holder != 0;
}

/* Some requests are only for gateways. */
static enum error_code check_gateway(struct gate *g, const struct router_client *who,
                                     struct caller *key, const struct caller *c,
                                     const struct request *q, struct error *err)
{
    if (q->permissions.len > 0 && c == key)
        return error_set(err, ERR_DENIED,
                         "a source's permissions need its name, and a key that is listed as "
                         "gateway-N");
    if ((q->type == REQUEST_ALLOWANCE_RESERVE || q->type == REQUEST_ALLOWANCES) &&
        !callers_is_gateway(&g->callers, key))
        return error_set(err, ERR_DENIED, "allowances need a key that is listed as gateway-N");
    if (q->type == REQUEST_AUDIT_ACCESS && !callers_is_gateway(&g->callers, key))
        return error_set(err, ERR_DENIED, "sign-ins need a key that is listed as gateway-N");
    if (request_is(q->type, REQUEST_IS_ADJUSTMENT) && c == key &&
        !((who->roles & ROLE_ADMIN) && adjustments_is_of_grant(q)))
        return error_set(
            err, ERR_DENIED,
            "an adjustment needs a source's name, and a key that is listed as gateway-N");
    if (request_is(q->type, REQUEST_IS_OF_DIRECTORY) && !(who->roles & ROLE_ADMIN) &&
        !callers_is_gateway(&g->callers, key))
        return error_set(err, ERR_DENIED,
                         "the directory needs an admin, or a key that is listed as gateway-N");
    if (request_is(q->type, REQUEST_IS_OF_HOLDER) && !(who->roles & ROLE_ADMIN) &&
        !callers_is_gateway(&g->callers, key))
        return error_set(err, ERR_DENIED,
                         "running a campaign needs an admin, or a key that is listed as gateway-N");
    /* The answers name buyers, and the audit log does not count them. */
    if (q->type == REQUEST_ROW_HOLDS && !(who->roles & ROLE_ADMIN) &&
        !callers_delivers_webhooks(&g->callers, key))
        return error_set(err, ERR_DENIED,
                         "a mapping with 'hold' needs an admin, or a key that is listed as feed or "
                         "feed-N");
    if (q->type == REQUEST_SENT_ROWS && !(who->roles & ROLE_ADMIN) &&
        !callers_is_feed(&g->callers, key))
        return error_set(
            err, ERR_DENIED,
            "a feed with 'database' needs an admin, or a key that is listed as feed or "
            "feed-N");
    if (confirms_brake(q) && !(who->roles & ROLE_ADMIN) && c == key)
        return error_set(err, ERR_DENIED,
                         "confirming a feed's brake needs a key with the role admin");
    if (moves_webhook(q) && !(who->roles & ROLE_ADMIN) &&
        !callers_delivers_webhooks(&g->callers, key))
        return error_set(err, ERR_DENIED,
                         "a webhook's bookmark needs an admin, or a key that is listed as "
                         "gateway-N, feed or feed-N");
    return ERR_OK;
}

/* Other keys could spread their reads over many names, and flood the audit log. */
static struct caller *caller_of(struct gate *g, struct caller *key, const struct request *q)
{
    char name[SOURCE_NAME_MAX + 1] = "";
    if (!key || q->source.len == 0 || q->source.len > SOURCE_NAME_MAX)
        return key;
    memcpy(name, q->source.data, q->source.len);
    if (!source_name_is_valid(name) || !callers_is_gateway(&g->callers, key))
        return key;
    account_name_restore(name);
    return callers_find_source(&g->callers, key, bytes_of_str(name), q->permissions);
}

/* Each person of a page costs a request. A page of more than a second's worth would keep an honest
 * client waiting beyond the deadline of its next request. A table has no next page, and stays
 * whole. */
static void limit_page(struct request *q, uint32_t rate)
{
    uint32_t limit = q->limit == 0 && request_reads_watch(q->type) ? WATCH_BATCH_LIMIT : q->limit;
    if (rate > 0 && limit > rate && !request_is(q->type, REQUEST_IS_UNCUT))
        q->limit = rate;
}

static bool unwatches_automation(const struct request *q)
{
    const size_t len = strlen(CATALOGUE_AUTOMATION_PREFIX);
    return q->type == REQUEST_UNWATCH_FIELDS && q->n_fields == 1 && q->fields[0].len > len &&
           memcmp(q->fields[0].data, CATALOGUE_AUTOMATION_PREFIX, len) == 0;
}

/* The pages of a job fill the router's disk, which a reader must not. A gateway ends the watch of
 * an automation that is over. `is_gateway`: it asks for itself. */
static unsigned role_of(const struct request *q, enum request_type like, bool is_gateway)
{
    if (is_gateway && unwatches_automation(q))
        return ROLE_WRITER;
    if (q->force)
        return ROLE_ADMIN;
    /* Otherwise a reader could find erased phones by trying all numbers. */
    if (q->aspect == ASPECT_RECEIPT && q->id.ns.len > 0)
        return ROLE_WRITER;
    return like == REQUEST_LIST && audit_job_is_in(q) ? ROLE_WRITER : request_role(like);
}

/* A gateway announces a test message with its check, and oneidctl asks for one in a bookmark. */
static enum error_code note_test(struct gate *g, const struct caller *c, const struct request *q,
                                 struct error *err)
{
    const bool is_asked =
        moves_webhook(q) && bytes_equal(q->name, bytes_of_str(AUTOMATION_TEST_BOOKMARK));
    struct automation_test test;
    struct audit_line l;
    if ((!is_asked && q->type != REQUEST_AUTOMATION_CHECK) ||
        !automation_read_test(is_asked ? q->change : q->reason, &test))
        return ERR_OK;
    audit_line_begin(&l, g->turn, &c->who, "automation_test");
    emit_string(&l.json, "automation", test.name);
    emit_string(&l.json, "step", test.step);
    emit_string(&l.json, "person", test.person);
    const int sys = audit_line_end(&l, g->turn, "OK", AUDIT_SOON);
    buf_free(&l.text);
    return sys == 0 ? ERR_OK : audit_refuse(g->turn, "nothing was sent", err);
}

/* Such as "members=12". */
static void emit_earlier(struct emit *e, const Oneid__V1__FeedConfirmation *c)
{
    char text[NAME_MAX_LEN + 24];
    (void)snprintf(text, sizeof text, "%.*s=%" PRIu64, (int)min_u64(c->query.len, NAME_MAX_LEN),
                   c->query.len ? (const char *)c->query.data : "", c->rows);
    emit_string(e, NULL, text);
}

/* The first confirmation is the new one. The others are listed too, so that none goes unseen. */
static enum error_code note_confirmation(struct gate *g, const struct caller *c,
                                         const struct request *q, struct error *err)
{
    struct arena arena = {0};
    struct audit_line l = {0};
    const Oneid__V1__FeedConfirmations *all =
        generated_unpack(&oneid__v1__feed_confirmations__descriptor, q->change, &arena, err);
    enum error_code rc = ERR_OK;
    if (!all) {
        rc = err->code;
    } else {
        audit_line_begin(&l, g->turn, &c->who, "feed_confirm");
        emit_text(&l.json, "feed", text_after(q->name, strlen(FEED_CONFIRM_PREFIX)));
        emit_text(&l.json, "query", bytes_of_binary(all->confirmations[0]->query));
        emit_unsigned(&l.json, "rows", all->confirmations[0]->rows);
        emit_array(&l.json, "earlier");
        for (size_t i = 1; i < all->n_confirmations; i++)
            emit_earlier(&l.json, all->confirmations[i]);
        emit_end(&l.json);
        if (audit_line_end(&l, g->turn, "OK", AUDIT_SOON) != 0)
            rc = audit_refuse(g->turn, "nothing was confirmed", err);
    }
    buf_free(&l.text);
    arena_close(&arena);
    return rc;
}

/* An upgrade needs an answer from every node, so a dead one must be replaced or removed first. */
static bool changes_nodes(const struct request *q)
{
    struct map_change c;
    return q->type == REQUEST_NODE_TASK && map_change_decode(q->change, &c, NULL) == ERR_OK &&
           (c.op != MAP_CHANGE_BEGIN || c.request.kind != NODE_TASK_RESHAPE);
}

static bool works_under_all_rules(const struct request *q)
{
    switch ((int)q->type) {
    case REQUEST_PING:
    case REQUEST_NODES:
    case REQUEST_STATS:
    case REQUEST_SCHEMA:
    case REQUEST_CHECK:
    case REQUEST_LEAD:
    case REQUEST_RESYNC:
    case REQUEST_UPGRADE:
        return true;
    default:
        return request_is(q->type, REQUEST_IS_WITHOUT_MAP) || changes_nodes(q);
    }
}

enum error_code gate_check_rules(const struct gate *g, const struct request *q, struct error *err)
{
    if (schemas_are_served(g->schemas) || works_under_all_rules(q) ||
        (schemas_number(g->schemas) == 0 && q->stale_ok && request_may_be_stale(q->type)))
        return ERR_OK;
    const enum error_code rc = schemas_require_served(g->schemas, err);
    return request_has_event(q->type) ? (err->code = ERR_BUSY) : rc;
}

enum error_code gate_check(struct gate *g, const struct router_client *who, struct request *q,
                           struct caller **caller, char **subject, struct error *err)
{
    *subject = NULL;
    /* A gateway of any release posts only while it holds the lease in that bookmark. */
    if (generation_is_rehearsal(g->turn->generation) && moves_webhook(q))
        return error_set(err, ERR_INVALID, "the cluster is a rehearsal, which posts no webhooks");
    if (is_old_holder(q))
        return error_set(err, ERR_INVALID,
                         "this gateway is too old to run automations; upgrade it");
    struct caller *key = callers_find(&g->callers, who), *c = caller_of(g, key, q);
    enum request_type like = request_judged_as(q);
    bool is_audited = request_is_audited(like);
    *subject = c && is_audited ? subject_of(g, q) : NULL;
    if (!c || (is_audited && !*subject))
        return error_set(err, ERR_NOMEM, "request");
    unsigned missing =
        role_of(q, like, c == key && callers_is_gateway(&g->callers, key)) & ~who->roles;
    enum error_code rc =
        missing
            ? error_set(err, ERR_DENIED, CODED(needs_key_role, "%s needs a key with the role %s"),
                        q->force ? "force" : request_name(like), role_name(missing))
            : check_gateway(g, who, key, c, q, err);
    if (rc == ERR_OK)
        rc = check_grant(g, c, q, err);
    if (rc == ERR_OK)
        rc = confirms_brake(q) ? note_confirmation(g, c, q, err) : note_test(g, c, q, err);
    if (rc == ERR_OK) {
        *caller = c;
        c->who.roles = who->roles; /* they may have changed since its first request */
        c->n_open++;
        limit_page(q, c->terms.requests_per_second);
        return ERR_OK;
    }
    if (rc != ERR_BUSY)
        note_denial(g, c, q->type, *subject, missing);
    free(*subject);
    *subject = NULL;
    return rc;
}

struct grant *gate_grant(struct gate *g, struct caller *c)
{
    callers_refresh(&g->callers, c);
    return c->terms.grant;
}

/* --- answers --- */

static void withhold(struct response *resp, enum error_code code, const char *text)
{
    *resp = (struct response){.code = code, .text = bytes_of_str(text)};
}

bool gate_is_read(enum request_type type)
{
    return request_answer(type) == REQUEST_ANSWER_ROWS || request_role(type) == ROLE_READER;
}

static void apply_grant(struct gate *g, const struct caller *c, enum request_type type,
                        usec_t checked_us, struct response *resp)
{
    if (gate_is_read(type) && checked_us < c->changed_us) {
        withhold(resp, ERR_BUSY, "the key's permissions have changed; ask again");
        return;
    }
    if (checked_us < c->changed_us)
        resp->effect = bytes_of(NULL, 0);
    if (grant_hides(c->terms.grant))
        resp->doubts &= LOST_COPY_BIT;
    if (request_changes_person(type))
        return; /* the key was unrestricted when it asked, and the change is made */
    enum error_code rc =
        redact_answer(&g->redactor, c->terms.grant, schemas_current(g->schemas), resp);
    if (rc != ERR_OK)
        withhold(resp, rc, "the router cannot apply the key's permissions to the answer");
}

static void write_line(struct gate *g, const struct caller *c, enum request_type type,
                       const char *subject, const struct audit_job *job, struct response *resp)
{
    if ((job || request_answer(type) == REQUEST_ANSWER_ROWS) && resp->code == ERR_OK) {
        if (audit_job_note(g->schemas, &c->who, type, job, resp, &g->unaudited) != ERR_OK)
            withhold(resp, g->unaudited.code, g->unaudited.msg);
    } else if (request_is(type, REQUEST_IS_ENROLMENT)) {
        if (type == REQUEST_ENROL || resp->code != ERR_OK)
            (void)audit_enrolment(g->turn, &c->who, subject, resp);
        *resp = (struct response){.code = resp->code, .text = resp->text};
    } else if (type == REQUEST_SCHEMA_APPLY && resp->applied) {
        (void)audit_schema(g->turn, &c->who, resp);
    } else if (resp->import) {
        (void)audit_import(g->turn, &c->who, type, resp);
    } else if (!audit_note(g->turn, &c->who, type, subject, resp) &&
               request_answer(type) == REQUEST_ANSWER_CLEAR_VALUE) {
        withhold(resp, audit_refuse(g->turn, "nothing was revealed", &g->unaudited),
                 g->unaudited.msg);
    }
}

/* A breakdown by name and address is a list of people. */
static uint32_t people_in(enum request_type type, const struct response *resp)
{
    uint32_t n = (uint32_t)(resp->n_members + resp->n_lines) + resp->n_rows + resp->n_events;
    bool has_groups = request_answer(type) == REQUEST_ANSWER_GROUPS;
    for (size_t i = 0; has_groups && i < resp->n_groups; i++)
        n += resp->groups[i].members < ANONYMOUS_MEMBERS;
    return n;
}

/* A gateway asks for these without its source's lists, and filters the answers itself. So the
 * caller's grant does not say which fields the source has seen. */
static bool is_graph(enum request_type type, enum aspect aspect)
{
    return type == REQUEST_REFUSED ||
           (type == REQUEST_PROFILE && aspect >= ASPECT_GRAPH && aspect <= ASPECT_RECEIPT);
}

static uint32_t count_read(struct gate *g, struct caller *c, enum request_type type,
                           const struct response *resp)
{
    bool is_look_up = request_answer(type) == REQUEST_ANSWER_PERSON;
    if (is_look_up && resp->code == ERR_NOT_FOUND)
        callers_count_read(&g->callers, c, type, 0, true);
    if (resp->code != ERR_OK || request_is(type, REQUEST_IS_ABOUT_CLUSTER))
        return 0;
    uint32_t people = is_look_up ? 1 : people_in(type, resp);
    c->tally.in_graphs += c->who.source && is_graph(type, resp->aspect) ? people : 0;
    c->tally.resolved += c->who.source && type == REQUEST_RESOLVE;
    callers_count_read(&g->callers, c, type, people, false);
    return people;
}

uint32_t gate_answer(struct gate *g, struct caller *c, enum request_type type, const char *subject,
                     const struct audit_job *job, usec_t checked_us, struct response *resp)
{
    assert(c->n_open > 0);
    c->n_open--;
    if (gate_grant(g, c) || c->n_permissions > 0)
        apply_grant(g, c, type, checked_us, resp);
    if (resp->code == ERR_DENIED)
        note_denial(g, c, type, subject, 0);
    else if (subject || (job && resp->code == ERR_OK))
        write_line(g, c, type, subject, job, resp);
    if (resp->code == ERR_DENIED && type == REQUEST_INGEST && c->who.source)
        resp->code = ERR_INVALID; /* as in check_grant */
    return gate_is_read(type) ? count_read(g, c, type, resp) : 0;
}
