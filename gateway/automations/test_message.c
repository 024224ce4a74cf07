/* Sends one step's post to one person, and records nothing. oneidctl asks through a bookmark,
 * because only gateways have the secrets, and the addresses that a provider allows. */
#include "runner_internal.h"

#include <automations/runner.h>
#include <base/alloc.h>
#include <base/coded.h>
#include <base/hash.h>
#include <client/campaigns.h>
#include <formats/codes.h>
#include <push/stored.h>
#include <push/templates.h>
#include <health/messages.h>
#include <oneid/admin.h>
#include <review/letters.h>
#include <review/review.h>

#include <inttypes.h>
#include <sodium.h>
#include <stdlib.h>

enum { TEXT_SIZE = 512, BODY_MAX = 8 * AUTOMATION_TEXT_MAX, ASK_AGE_MAX_MS = 20000 };

struct test_message {
    LIST_ENTRY(test_message) link;
    struct runner *runner;
    struct exchange *x; /* NULL: oneidctl waits at the bookmark of this `version` */
    uint32_t version;
    char name[TEXT_SIZE], step_name[TEXT_SIZE];
    char *text; /* of an unsaved definition; NULL: none */
    bool is_campaign;
    uint64_t person;
    void (*next)(struct test_message *t, const struct oneid_result *r);
    struct arena arena;
    struct automation definition;
    const struct automation_step *step;
    struct receiver receiver; /* its own, since the runner's are fresh only with the lease */
    struct wording_gifts gifts;
    uint64_t request; /* the hash of its `request_id`; 0: it has none */
    struct recommend_fields lists;
    struct letter *letter;
    bool has_ended;
};

static struct oneid_client *client_of(const struct test_message *t)
{
    return t->x ? exchange_client(t->x) : t->runner->g->client;
}

static struct oneid_call *write_bookmark(struct test_message *t, const char *text)
{
    return oneid_bookmark_set(client_of(t), AUTOMATION_TEST_BOOKMARK, oneid_str_of(text),
                              t->version, 0);
}

static void answer(struct test_message *t, const char *outcome, const char *reason)
{
    char text[TEXT_SIZE];
    struct emit e;
    t->has_ended = true;
    if (!t->x) {
        (void)snprintf(text, sizeof text, "%s %.480s", outcome, reason);
        (void)oneid_then(write_bookmark(t, text), NULL, NULL);
        return;
    }
    emit_init(&e, exchange_out(t->x));
    emit_object(&e, NULL);
    emit_string(&e, "outcome", outcome);
    codes_emit_string(&e, "reason", reason);
    emit_end(&e);
    exchange_send(t->x, 200, EXCHANGE_JSON);
}

static void refuse(struct test_message *t, enum oneid_code code, const char *text)
{
    t->has_ended = true;
    if (t->x)
        exchange_fail_call(t->x, code, text);
    else
        answer(t, "failed", text);
}

static void on_result(void *ctx, const struct oneid_result *r)
{
    struct test_message *t = ctx;
    const enum oneid_code code = t->runner->is_stopped ? ONEID_ERR_CANCELLED : oneid_result_code(r);
    if (code == ONEID_OK)
        t->next(t, r);
    else
        refuse(t, code, oneid_result_text(r));
}

static void await(struct test_message *t, struct oneid_call *call,
                  void (*next)(struct test_message *t, const struct oneid_result *r))
{
    t->next = next;
    const enum oneid_code code = oneid_then(call, on_result, t);
    if (code != ONEID_OK)
        refuse(t, code, oneid_error_text());
}

/* --- the stages, from the last to the first --- */

static void on_verdict(void *t, const struct verdict *v)
{
    static const char *const OUTCOMES[] = {
        [VERDICT_UNKNOWN] = "unknown", [VERDICT_SENT] = "done", [VERDICT_PERSON] = "skipped"};
    answer(t, v->kind <= VERDICT_PERSON ? OUTCOMES[v->kind] : "failed", v->code);
}

static void on_posted(void *t, const struct post_outcome *o)
{
    char text[TEXT_SIZE];
    (void)snprintf(text, sizeof text, CODED(receiver_answers, "the receiver answers %u"),
                   o->status);
    if (o->status / 100 == 2)
        answer(t, "done", "");
    else
        answer(t, "failed", o->status ? text : o->failure);
}

static bool is_welcome(const struct oneid_profile *p, const struct cluster_webhook *w,
                       const struct automation_step *s)
{
    return !messages_meet_unasked_no(s, w, p) &&
           (!w->consent || oneid_profile_has_consent(p, w->consent)) &&
           (!s->consent || oneid_profile_has_consent(p, s->consent));
}

static void send_letter(struct test_message *t, const struct oneid_result *reserved)
{
    if (reserved && oneid_result_allowances(reserved)->exceeded)
        answer(t, "skipped", "already_sent");
    else
        letter_send(t->letter, &t->receiver, on_posted, on_verdict, t);
}

/* A request holds an allowance of one message. The cluster keeps that until the day ends, so a
 * retry sends nothing at any gateway. */
static void reserve(struct test_message *t)
{
    static const struct oneid_allowance_charge ONE = {"test_message", 1, 1};
    uint8_t id[ONEID_RESERVATION_ID_SIZE];
    char holder[32];
    randombytes_buf(id, sizeof id);
    (void)snprintf(holder, sizeof holder, "test-%016" PRIx64, t->request ^ t->person);
    await(t, oneid_allowance_reserve(t->runner->g->client, holder, id, &ONE, 1, 0), send_letter);
}

/* The key is new, so that a receiver drops neither a second test nor the real post. A test ignores
 * conditions, so a person whose way gives no coupon reads of the last one. */
static void write_letter(struct test_message *t, const struct oneid_result *r)
{
    const struct oneid_sidebar *s = oneid_result_sidebar(r);
    const struct cluster_webhook *w = t->receiver.config;
    char key[2 * AUTOMATION_KEY_SIZE];
    (void)snprintf(key, sizeof key, "%s/%s/test-%" PRId64, t->definition.name, t->step->name,
                   clock_wall_ms());
    const struct oneid_sidebar_coupon *own = wording_gifts_choose(&t->gifts, s);
    const struct wording_case c = {
        w, s, t->runner->labels, .example = own->issued ? own : t->gifts.last, .lists = &t->lists};
    t->letter = letter_new(&t->definition, t->step, key, &c);
    if (!is_welcome(s->profile, w, t->step))
        answer(t, "skipped", "no_consent");
    else if (t->letter->obstacle)
        answer(t, "skipped", t->letter->obstacle);
    else if (t->request)
        reserve(t);
    else
        send_letter(t, NULL);
}

static void read_sidebar(void *ctx)
{
    struct test_message *t = ctx;
    const struct recommend_answer *refused = recommend_fields_error(&t->lists);
    const char *fields[1 + WORDING_FIELDS_MAX] = {t->gifts.field ? t->gifts.field : "one_id"};
    const size_t n = letter_add_fields(NULL, t->step, &t->arena, fields, 1);
    if (refused)
        refuse(t, refused->code, refused->text);
    else
        await(t, oneid_get_sidebar(client_of(t), NULL, t->person, fields, n, 0), write_letter);
}

/* `r` has the kind that was asked for; NULL: none was. */
static void read_kinds(struct test_message *t, const struct oneid_result *r)
{
    if (r)
        wording_gifts_take(&t->gifts, oneid_result_coupon_kinds(r), &t->arena);
    const char *kind = wording_gifts_next(&t->gifts);
    if (kind) {
        await(t, oneid_coupon_kinds(client_of(t), kind, NULL, 0), read_kinds);
        return;
    }
    letter_lists_prepare(&t->runner->lists, t->step, t->person, &t->arena, &t->lists);
    recommend_fields_read(&t->lists, read_sidebar, t);
}

static void refuse_rehearsal(struct test_message *t, const struct oneid_result *r)
{
    const struct automation *a = &t->definition;
    t->gifts = (struct wording_gifts){
        .automation = a, .step = t->step, .starts = a->at ? a->at : a->starts};
    if (t->is_campaign ? campaigns_of(r)->rehearsal : oneid_result_automations(r)->rehearsal)
        refuse(t, ONEID_ERR_CONFLICT, CODED(cluster_is_rehearsal, "the cluster is a rehearsal"));
    else
        read_kinds(t, NULL);
}

/* A saved definition keeps its copies of templates. */
static enum error_code prepare(struct test_message *t, const char *text, struct error *err)
{
    const struct cluster_config *c = stored_join_file(t->runner->g, &t->arena);
    struct automation *a = &t->definition;
    if ((t->is_campaign ? review_read_campaign : review_read)(t->name, bytes_of_str(text), c,
                                                              &t->arena, a, err) != ERR_OK ||
        (t->text && templates_copy(t->x, NULL, a, &t->arena, err) != ERR_OK))
        return err->code;
    for (t->step = a->steps; t->step < a->steps + a->n_steps; t->step++) {
        if (!t->step->post || strcmp(t->step->name, t->step_name) != 0)
            continue;
        if (t->step->send && letters_check(t->step->send, c, err) != ERR_OK)
            return err->code;
        return receiver_init(&t->receiver, t->runner->g, cluster_step_webhook(c, t->step->post),
                             err);
    }
    return error_set(err, ERR_INVALID,
                     CODED(test_step_unknown, "step: expected the name of a step that posts"));
}

/* The router audits a check that has a reason, as it has audited oneidctl's bookmark. */
static void check(struct test_message *t, const struct oneid_result *listed)
{
    struct oneid_relay relay =
        t->x ? *exchange_relay(t->x) : (struct oneid_relay){.size = sizeof relay};
    const char *text = listed ? oneid_result_automations(listed)->automations[0]->text : t->text;
    char asked[TEXT_SIZE];
    struct error err;
    if (prepare(t, text, &err) != ERR_OK) {
        refuse(t, ONEID_ERR_INVALID, err.msg);
        return;
    }
    (void)snprintf(asked, sizeof asked, "ask %s %s %016" PRIx64, t->definition.name, t->step->name,
                   t->person);
    relay.reason = t->x ? asked : NULL;
    await(t,
          oneid_automation_check(oneid_relay(t->runner->g->client, &relay), t->name,
                                 (const char *)t->definition.text.data, 0),
          refuse_rehearsal);
}

static void read_automation(struct test_message *t)
{
    await(t, oneid_automations(client_of(t), t->name, 0), check);
}

static void take_campaign(struct test_message *t, const struct oneid_result *r)
{
    const Oneid__V1__Campaign *row = campaigns_first(r);
    struct error err;
    t->is_campaign = row && !row->is_automation;
    if (!t->is_campaign)
        read_automation(t);
    else if (prepare(t, row->text, &err) != ERR_OK)
        refuse(t, ONEID_ERR_INVALID, err.msg);
    else
        refuse_rehearsal(t, r);
}

/* An automation and a campaign never share a name, so oneidctl need not say which it means. */
static void choose_kind(struct test_message *t, const struct oneid_result *r)
{
    const struct oneid_automations *all = oneid_result_automations(r);
    size_t i = 0;
    while (i < all->n_automations && strcmp(all->automations[i]->name, t->name) != 0)
        i++;
    if (i < all->n_automations)
        read_automation(t);
    else
        await(t, campaigns_get(client_of(t), t->name, 0), take_campaign);
}

/* `r` has the person, or the bookmark that this gateway has taken. */
static void find_definition(struct test_message *t, const struct oneid_result *r)
{
    if (t->x)
        t->person = oneid_result_profile(r)->one_id;
    else
        t->version = oneid_result_bookmarks(r)->bookmarks[0]->version;
    if (t->text)
        check(t, NULL);
    else if (t->x)
        read_automation(t);
    else
        await(t, oneid_automations(client_of(t), NULL, 0), choose_kind);
}

static struct test_message *begin(struct runner *r, const char *name, const char *step)
{
    struct test_message *t = zalloc_or_abort(sizeof *t);
    t->runner = r;
    (void)snprintf(t->name, sizeof t->name, "%s", name);
    (void)snprintf(t->step_name, sizeof t->step_name, "%s", step);
    LIST_INSERT_HEAD(&r->tests, t, link);
    return t;
}

void automations_test(struct exchange *x)
{
    const struct bytes text = exchange_body(x);
    json_t *body = text.len <= BODY_MAX
                       ? json_loadb((const char *)text.data, text.len, JSON_REJECT_DUPLICATES, NULL)
                       : NULL,
           *definition = NULL;
    const char *step, *key, *request = NULL;
    uint64_t person = 0;
    if (*exchange_raw_query(x) ||
        json_unpack(body, "{s:s, s:s, s?o, s?s !}", "step", &step, "key", &key, "definition",
                    &definition, "request_id", &request) != 0 ||
        (!strchr(key, ':') && (!oneid_parse(key, &person) || person == 0))) {
        exchange_fail(x, 400, "invalid",
                      CODED(test_body_form,
                            "expected only a body with 'step', 'key' (namespace:value, or a "
                            "One-ID), and perhaps 'definition' and 'request_id'"));
    } else {
        struct test_message *t =
            begin(exchange_module(x, &AUTOMATIONS_MODULE), exchange_param(x, "name"), step);
        const size_t len = strcspn(key, ":");
        const struct oneid_identity id = {exchange_keep(x, bytes_of(key, len)),
                                          oneid_str_of(key + len + !person)};
        t->x = x;
        t->request = request && *request ? hash64(bytes_of_str(request)) | 1 : 0;
        t->text = definition ? json_dumps(definition, JSON_COMPACT | JSON_ENCODE_ANY) : NULL;
        await(t, oneid_get(client_of(t), person ? NULL : &id, person, 0), find_definition);
    }
    json_decref(body);
}

/* Two writes of the same text would both succeed, so each taker writes another. */
void test_message_take(void *ctx, const struct oneid_result *result)
{
    struct runner *r = ctx;
    const struct oneid_bookmarks *all = oneid_result_bookmarks(result);
    const struct oneid_bookmark *b = all && all->n_bookmarks > 0 ? all->bookmarks[0] : NULL;
    struct automation_test asked;
    char taken[TEXT_SIZE];
    if (!b || b->age_ms > ASK_AGE_MAX_MS ||
        !automation_read_test(bytes_of(b->value.data, b->value.len), &asked))
        return;
    struct test_message *t = begin(r, asked.name, asked.step);
    t->version = b->version;
    (void)oneid_parse(asked.person, &t->person);
    (void)snprintf(taken, sizeof taken, "taken %u", randombytes_random());
    await(t, write_bookmark(t, taken), find_definition);
}

void test_message_sweep(struct runner *r)
{
    for (struct test_message *t = LIST_FIRST(&r->tests), *next; t; t = next) {
        next = LIST_NEXT(t, link);
        const bool cuts =
            r->is_stopped && t->letter && !t->has_ended && (t->letter->post || t->letter->sending);
        if (cuts)
            answer(t, "unknown", "");
        if (!t->has_ended)
            continue;
        LIST_REMOVE(t, link);
        letter_free(t->letter, cuts);
        receiver_close(&t->receiver);
        arena_close(&t->arena);
        free(t->text);
        free(t);
    }
}
