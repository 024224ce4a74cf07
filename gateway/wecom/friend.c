#include "friend.h"

#include <cluster/terms.h>
#include <http/account.h>
#include <http/mirror.h>
#include <ingest/schema.h>

#include <ctype.h>
#include <jansson.h>
#include <strings.h>

#define SOURCE "wecom"
#define FORMER_TRAIT "wecom_former"

enum { CORRECTIONS_MAX = 4 };
enum { NO_SUCH_CONTACT = 40096 };

/* Lives as long as its exchange. */
struct update {
    struct friend_news news;
    struct exchange *x;
    struct oneid_identity ids[2]; /* the second has a value if WeCom knows the union-id */
    const char **followers;       /* in lower case, as is `news.userid`; ends with NULL */
    bool is_listed;               /* the news's guide is among them */
    int64_t since_ms;             /* and has been since then */
    bool has_noted, has_handed_over, has_written_state, needs_handover;
    unsigned assignments, corrections;
    void (*next)(struct update *u); /* after the event that is in flight */
};

static void ask_wecom(struct update *u);
static void read_person(struct update *u);

/* --- the profile --- */

static const char *lower(struct exchange *x, const char *userid)
{
    char *text = corp_text(x, "%s", userid);
    for (char *at = text; *at; at++)
        *at = (char)tolower((uint8_t)*at);
    return text;
}

static bool contains(const struct oneid_str *list, size_t n, const char *text)
{
    for (size_t i = 0; i < n; i++) {
        if (strcmp(list[i].data, text) == 0)
            return true;
    }
    return false;
}

static bool has_former(const struct oneid_profile *p, const char *userid)
{
    const struct oneid_value *former = oneid_profile_value(p, FORMER_TRAIT);
    return former && contains(former->list, former->n_list, userid);
}

bool friend_is_complete(const struct oneid_profile *p, const struct cluster_wecom *config)
{
    return contains(p->tags, p->n_tags, FRIEND_TAG) && oneid_profile_value(p, "guide") &&
           !oneid_profile_value(p, FORMER_TRAIT) &&
           (!config->union_ns || oneid_find_identity(p->ids, p->n_ids, config->union_ns));
}

/* --- the cluster --- */

struct oneid_client *friend_client(const struct exchange *x)
{
    static const struct oneid_relay RELAY = {.size = sizeof RELAY, .source = SOURCE};
    return oneid_relay(exchange_gateway(x)->client, &RELAY);
}

static void await(struct update *u, struct oneid_call *call, oneid_cb then)
{
    enum oneid_code code = oneid_then(call, then, u);
    if (code != ONEID_OK)
        exchange_fail_call(u->x, code, oneid_error_text());
}

/* WeCom's list may lag behind its event, so an addition that it lacks is not acknowledged. */
static void finish(struct update *u, bool is_former)
{
    if (!u->news.failure && u->news.cause == FRIEND_ADDED && !u->is_listed && !is_former)
        u->news.failure = "the new friend is not in follow_user";
    if (u->needs_handover && u->news.cause != FRIEND_CHAT)
        exchange_list(u->x, WECOM_NO_HANDOVER);
    u->news.is_updated = true;
    u->news.done(&u->news);
}

/* False: the update has ended. */
static bool check(struct update *u, const struct oneid_result *r)
{
    enum oneid_code code = oneid_result_code(r);
    if (code == ONEID_ERR_NOT_FOUND || code == ONEID_ERR_ERASED)
        finish(u, false);
    else if (code != ONEID_OK)
        exchange_fail_call(u->x, code, oneid_result_text(r));
    return code == ONEID_OK;
}

static void on_written(void *ctx, const struct oneid_result *r)
{
    struct update *u = ctx;
    const bool is_full = oneid_result_code(r) == ONEID_ERR_OVER_LIMIT;
    if (!is_full && !check(u, r))
        return;
    const struct oneid_outcome *outcome = oneid_result_outcome(r);
    if (!is_full && (outcome->n_refused == 0 || !strstr(outcome->refused[0]->reason, "_limit")))
        u->next(u);
    else if (u->news.cause == FRIEND_CHAT)
        finish(u, false);
    else
        exchange_fail(u->x, 409, "conflict", "the person has too many tags or values");
}

static void write_event(struct update *u, struct oneid_event *e, void (*next)(struct update *u))
{
    e->size = sizeof *e;
    e->source = oneid_str_of(SOURCE);
    if (!e->message_id.len)
        e->message_id = oneid_str_of(corp_nonce(u->x));
    u->next = next;
    await(u, oneid_ingest(friend_client(u->x), e, 0), on_written);
}

/* It has the time at which the friendship began, so it cannot undo a later erase. */
static void write_link(struct update *u)
{
    struct oneid_event e = {.ts_ms = u->since_ms,
                            .spares_erased = u->since_ms == 0,
                            .ids = u->ids,
                            .n_ids = u->ids[1].value.len ? 2 : 1};
    e.message_id = oneid_str_of(
        corp_text(u->x, SOURCE "-%s-%lld-%zu", u->news.userid, (long long)e.ts_ms / 1000, e.n_ids));
    write_event(u, &e, read_person);
}

/* This and the tag name WeCom's id, so that they follow it in an unlink. */
static void write_former(struct update *u)
{
    bool is_deleted = u->news.cause == FRIEND_DELETED;
    const struct oneid_value guide = {FORMER_TRAIT, ONEID_TEXT,
                                      .text = oneid_str_of(u->news.userid)};
    struct oneid_event e = {
        .ids = u->ids, .n_ids = 1, .spares_erased = 1, .traits = &guide, .traits_remove = &guide};
    e.ts_ms = is_deleted ? u->news.ts_ms : u->since_ms;
    e.n_traits = is_deleted;
    e.n_traits_remove = !is_deleted;
    u->has_noted = true;
    write_event(u, &e, read_person);
}

/* With the earliest time, these traits lose to those of other events, also in a later merge. So
 * `guide` goes first, and the others follow only if it holds. False: there are none to write. */
static bool write_guide(struct update *u, const struct oneid_profile *p)
{
    struct oneid_value traits[TERMS_PAIRS_MAX];
    struct oneid_event e = {
        .one_id = p->one_id, .ts_ms = intake_earliest_ms(u->x) + 1, .traits = traits};
    bool has_guide = oneid_profile_value(p, "guide") != NULL;
    if (u->assignments != (has_guide ? 1 : 0))
        return false;
    const struct account *a = exchange_find_account(u->x, u->news.userid);
    const char *lines = a ? a->assign : NULL;
    for (struct bytes key, value; terms_next(&lines, &key, &value);) {
        const char *name = exchange_keep(u->x, key);
        if (has_guide ? !oneid_profile_value(p, name) : strcmp(name, "guide") == 0)
            traits[e.n_traits++] = (struct oneid_value){
                name, ONEID_TEXT, .text = {(const char *)value.data, value.len}};
    }
    u->assignments++;
    if (e.n_traits > 0)
        write_event(u, &e, read_person);
    return e.n_traits > 0;
}

/* The value of `guide` that the user's account assigns. NULL: none. */
static const char *guide_of(struct exchange *x, const char *userid)
{
    const struct account *a = exchange_find_account(x, userid);
    const char *lines = a ? a->assign : NULL;
    for (struct bytes key, value; terms_next(&lines, &key, &value);) {
        if (bytes_equal(key, bytes_of_str("guide")))
            return exchange_keep(x, value);
    }
    return NULL;
}

bool friend_is_aligned(struct exchange *x, const struct oneid_profile *p,
                       const struct cluster_wecom *config, const char *userid)
{
    const struct oneid_value *guide = oneid_profile_value(p, "guide");
    userid = lower(x, userid);
    const char *assigned = guide_of(x, userid);
    if (!contains(p->tags, p->n_tags, FRIEND_TAG) || has_former(p, userid))
        return false;
    if (!guide || !guide->text.data)
        return !assigned;
    return !config->follows_transfers ||
           strcasecmp(assigned ? assigned : userid, guide->text.data) == 0;
}

/* For `transfers: follow`. False: there is nothing to write. */
static bool write_handover(struct update *u, const struct oneid_profile *p)
{
    const struct oneid_value *guide = oneid_profile_value(p, "guide");
    const char *heir = NULL;
    size_t n_friends = 0, n_heirs = 0;
    if (!u->news.corp->config->follows_transfers || u->news.failure || !guide || !guide->text.data)
        return false;
    for (const char **userid = u->followers; *userid; userid++) {
        const char *assigned = guide_of(u->x, *userid);
        if (strcasecmp(assigned ? assigned : *userid, guide->text.data) == 0)
            return false;
        if (has_former(p, *userid))
            continue;
        n_friends++;
        n_heirs += assigned != NULL;
        heir = assigned ? *userid : heir;
    }
    if (n_heirs != 1 || u->has_handed_over) { /* the latter: the trait's policy kept the old one */
        u->needs_handover = n_friends > 0;
        return false;
    }
    struct oneid_value traits[TERMS_PAIRS_MAX];
    struct oneid_event e = {.one_id = p->one_id, .traits = traits};
    const char *lines = exchange_find_account(u->x, heir)->assign;
    for (struct bytes key, value; terms_next(&lines, &key, &value);)
        traits[e.n_traits++] = (struct oneid_value){exchange_keep(u->x, key), ONEID_TEXT,
                                                    .text = {(const char *)value.data, value.len}};
    u->has_handed_over = true;
    write_event(u, &e, read_person);
    return true;
}

/* It comes last, so that a refused value holds nothing else up. False: there is none to write. */
static bool write_state(struct update *u)
{
    const char *trait = u->news.corp->config->state_trait, *text = u->news.state;
    if (!trait || !text || !*text || !u->is_listed || u->has_written_state)
        return false;
    const struct oneid_value state = {trait, ONEID_TEXT, .text = oneid_str_of(text)};
    struct oneid_event e = {.ts_ms = u->since_ms,
                            .ids = u->ids,
                            .n_ids = 1,
                            .spares_erased = 1,
                            .traits = &state,
                            .n_traits = 1};
    u->has_written_state = true;
    write_event(u, &e, read_person);
    return true;
}

/* Another update may run meanwhile, so each correction is checked. A deletion shows in the profile,
 * but a new friend only in WeCom's list. */
static void correct_tag(struct update *u, const struct oneid_profile *p)
{
    const struct oneid_str tag = oneid_str_of(FRIEND_TAG);
    struct oneid_event e = {
        .ids = u->ids, .n_ids = 1, .spares_erased = 1, .tags_add = &tag, .tags_remove = &tag};
    bool is_on = false;
    for (const char **guide = u->followers; *guide; guide++)
        is_on |= !has_former(p, *guide);
    u->news.is_friend = is_on;
    e.n_tags_add = is_on;
    e.n_tags_remove = !is_on;
    if (u->news.failure || is_on == contains(p->tags, p->n_tags, FRIEND_TAG)) {
        if (!write_state(u))
            finish(u, has_former(p, u->news.userid));
    } else if (u->corrections++ < CORRECTIONS_MAX) {
        write_event(u, &e, is_on ? read_person : ask_wecom);
    } else {
        exchange_fail(u->x, 503, "unavailable", "other events keep changing the tag " FRIEND_TAG);
    }
}

static void on_person(void *ctx, const struct oneid_result *r)
{
    struct update *u = ctx;
    if (!check(u, r))
        return;
    const struct oneid_profile *p = oneid_result_profile(r);
    bool is_former = has_former(p, u->news.userid);
    bool has_news = u->news.cause == FRIEND_ADDED || u->news.cause == FRIEND_DELETED ||
                    (is_former && u->since_ms);
    if (has_news && !u->has_noted)
        write_former(u);
    else if ((!u->is_listed || is_former || !write_guide(u, p)) && !write_handover(u, p))
        correct_tag(u, p);
}

static void read_person(struct update *u)
{
    await(u, oneid_get(friend_client(u->x), u->ids, 0, 0), on_person);
}

/* --- WeCom --- */

static bool is_addition(const struct update *u)
{
    return u->news.cause == FRIEND_ADDED || u->news.cause == FRIEND_ALIGNED;
}

static void take_contact(struct update *u, const json_t *contact, const json_t *followers)
{
    int64_t earliest_ms = intake_earliest_ms(u->x);
    const char *unionid = json_string_value(json_object_get(contact, "unionid"));
    if (unionid && u->ids[1].ns)
        u->ids[1].value = oneid_str_of(corp_text(u->x, "%s", unionid));
    u->followers = exchange_alloc(u->x, (json_array_size(followers) + 1) * sizeof *u->followers);
    u->is_listed = false;
    for (size_t i = 0, n = 0; i < json_array_size(followers); i++) {
        const json_t *item = json_array_get(followers, i);
        const char *userid = json_string_value(json_object_get(item, "userid"));
        json_int_t since = json_integer_value(json_object_get(item, "createtime"));
        userid = lower(u->x, userid ? userid : "");
        bool is_own = strcmp(userid, u->news.userid) == 0;
        if (is_own && u->news.cause == FRIEND_TRANSFERRED && since < u->news.ts_ms / 1000)
            continue; /* the list lags behind the event */
        u->followers[n++] = userid;
        if (!is_own)
            continue;
        u->is_listed = true;
        const char *state = json_string_value(json_object_get(item, "state"));
        if (state && u->news.cause == FRIEND_ALIGNED)
            u->news.state = corp_text(u->x, "%s", state);
        if (!u->since_ms && since > 0 && since <= UINT32_MAX)
            u->since_ms = since * 1000 > earliest_ms ? since * 1000 : earliest_ms;
    }
}

/* After a failure, a deletion is still written: nothing else would remember it. */
static void on_contact(void *ctx, const struct token_answer *a)
{
    struct update *u = ctx;
    const json_t *contact = json_object_get(a->json, "external_contact");
    take_contact(u, contact, json_object_get(a->json, "follow_user"));
    if (!contact && a->errcode != NO_SUCH_CONTACT && a->errcode != FRIEND_NOT_A_CONTACT)
        u->news.failure = corp_note_failure(u->x, a);
    else if ((is_addition(u) || u->news.corp->config->follows_transfers) &&
             !mirror_is_loaded(exchange_gateway(u->x)->mirror))
        u->news.failure = "the accounts are not read yet";
    if (u->is_listed && u->corrections == 0)
        write_link(u);
    else if (u->is_listed || u->news.cause != FRIEND_CHAT)
        read_person(u);
    else
        finish(u, false);
}

static void ask_wecom(struct update *u)
{
    const char *url = corp_url(u->x, u->news.corp->config->api_url, "/cgi-bin/externalcontact/get",
                               "external_userid", u->news.external_id);
    corp_call(u->x, u->news.corp->access, url, on_contact, u);
}

static void on_schema(void *ctx, struct exchange *x)
{
    struct update *u = ctx;
    const struct schema *schema = intake_rules(x).schema;
    const struct schema_trait *former = schema_trait_by_name(schema, bytes_of_str(FORMER_TRAIT));
    for (const struct oneid_identity *id = u->ids; id < u->ids + 2 && id->ns; id++) {
        if (!schema_namespace_by_name(schema, bytes_of_str(id->ns))) {
            exchange_fail(x, 409, "conflict", "wecom.ids: add the namespace '%s' to the schema",
                          id->ns);
            return;
        }
    }
    const char *name = is_addition(u) ? u->news.corp->config->state_trait : NULL;
    const struct schema_trait *state =
        name ? schema_trait_by_name(schema, bytes_of_str(name)) : NULL;
    if (name && !(state && (state->type == TRAIT_ENUM || state->type == TRAIT_STRING ||
                            state->type == TRAIT_SET)))
        exchange_fail(x, 409, "conflict", "wecom.state: add {name: %s, type: enum} to the traits",
                      name);
    else if (u->news.cause == FRIEND_CHAT || (former && former->type == TRAIT_SET))
        ask_wecom(u);
    else
        exchange_fail(x, 409, "conflict", "add {name: " FORMER_TRAIT ", type: set} to the traits");
}

void friend_update(const struct friend_news *news)
{
    const struct cluster_wecom *config = news->corp->config;
    struct update *u = exchange_alloc(news->x, sizeof *u);
    *u = (struct update){
        .news = *news,
        .x = news->x,
        .ids = {{config->external_ns, oneid_str_of(news->external_id)}, {.ns = config->union_ns}},
        .since_ms = news->cause == FRIEND_ADDED ? news->ts_ms : 0};
    u->news.userid = lower(u->x, news->userid);
    intake_await(u->x, on_schema, u);
}
