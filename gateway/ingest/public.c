#include "public.h"

#include <base/iso_time.h>
#include <cluster/hashed.h>
#include <formats/value.h>
#include <proto/grant.h>
#include <base/coded.h>

#include <sodium.h>
#include <stdarg.h>

enum {
    NOTE_MAX = 200,
    AGE_MAX_DAYS = 30, /* an app may have been offline */
    ID_HASH_SIZE = 16
};

#define ID_PREFIX "public-"
/* Takes the emptied calls that may count for nobody. Without a write, their answers would come
 * sooner, and tell that the id is known. */
#define NOBODY "unsigned-calls"

void public_close(struct public_call *c)
{
    arena_close(&c->arena);
}

static void *allocate(struct public_call *c, size_t n, size_t size)
{
    void *p = arena_alloc(&c->arena, (n ? n : 1) * size);
    c->is_out_of_memory |= !p;
    return p;
}

/* Lists a part as left out, once. The text must hold no value. */
__attribute__((format(printf, 2, 3))) static void note(struct public_call *c, const char *fmt, ...)
{
    va_list args;
    char *text = c->n_notes < PUBLIC_NOTES_MAX ? allocate(c, NOTE_MAX, 1) : NULL;
    if (!text)
        return;
    va_start(args, fmt);
    (void)vsnprintf(text, NOTE_MAX, fmt, args);
    va_end(args);
    for (size_t i = 0; i < c->n_notes; i++) {
        if (strcmp(c->notes[i], text) == 0)
            return;
    }
    c->notes[c->n_notes++] = text;
}

struct shown_name {
    char text[NAME_MAX_LEN + 1];
};

/* A name from the call, for a note. */
static struct shown_name show(struct bytes name)
{
    struct shown_name s = {"?"};
    if (name.len > NAME_MAX_LEN || !bytes_is_utf8(name))
        return s;
    for (size_t i = 0; i < name.len; i++)
        s.text[i] = (char)(name.data[i] < ' ' ? '?' : name.data[i]);
    return s;
}

/* --- identities --- */

/* The mapping has no say: it may send `anonymousId` to a namespace whose values can be guessed. */
static const struct schema_namespace *anonymous_namespace(const struct public_rules *rules)
{
    const struct schema *schema = rules->sdk.schema;
    if (rules->source->anonymous)
        return schema_namespace_by_name(schema, bytes_of_str(rules->source->anonymous));
    const struct schema_namespace *ns = schema_namespace_by_name(schema, bytes_of_str("anon"));
    return ns ? ns : schema_namespace_by_name(schema, bytes_of_str("device"));
}

/* Empty: the value is no identity. */
static struct oneid_str normalize(struct public_call *c, const struct schema_namespace *ns,
                                  struct oneid_str value)
{
    struct bytes normal;
    if (schema_normalize(ns, bytes_of_str_of(value), &c->arena, &normal) != IDENTITY_OK)
        return (struct oneid_str){0};
    return (struct oneid_str){(const char *)normal.data, normal.len};
}

static bool has_id(const struct oneid_identity *ids, size_t n, const char *ns,
                   struct oneid_str value)
{
    for (size_t i = 0; i < n; i++) {
        if (value.len > 0 && strcmp(ids[i].ns, ns) == 0 && is_same_str(ids[i].value, value))
            return true;
    }
    return false;
}

/* Sensors' SDKs also send a login id or an openid as the anonymous id. */
static bool is_other_id(const struct oneid_identity *ids, size_t n, const char *anonymous,
                        struct oneid_str value)
{
    for (size_t i = 0; i < n; i++) {
        if (strcmp(ids[i].ns, anonymous) != 0 && is_same_str(ids[i].value, value))
            return true;
    }
    return false;
}

/* Returns why an identity that is not among the claims does not count. */
static const char *read_token(struct public_call *c, const struct public_rules *rules,
                              struct bytes token, struct token_claims *out)
{
    const struct token_rules terms = {&rules->limits->secrets, rules->source->name,
                                      sdk_user_namespace(&rules->sdk), rules->now_ms, false};
    if (token.len == 0)
        return "the call has no " TOKEN_KEY;
    if (terms.secrets->n == 0)
        return CODED(no_token_secret, "the source has no token_secret_file");
    const char *mistake = token_verify(token, &terms, &c->arena, out);
    for (size_t i = 0; i < out->n_ids; i++) {
        struct oneid_identity *id = &out->ids[i];
        const struct schema_namespace *ns =
            schema_namespace_by_name(rules->sdk.schema, bytes_of_str(id->ns));
        id->value = ns ? normalize(c, ns, id->value) : (struct oneid_str){0};
    }
    return mistake ? mistake : CODED(not_in_token, "the token does not name it");
}

static void take_anonymous(struct public_call *c, const struct schema_namespace *ns,
                           struct oneid_str value)
{
    if (!c->anonymous.ns)
        c->anonymous = (struct oneid_identity){ns->name, value};
    else if (!is_same_str(c->anonymous.value, value))
        note(c, CODED(public_one_value, "ids: a call of a public source has only one '%s'"),
             ns->name);
}

/* As in the calls of other sources, two guests of one device must stay two people. */
static void guard_anonymous(struct public_call *c, const struct public_rules *rules,
                            const struct schema_namespace *anonymous)
{
    for (size_t i = 0; i < c->event.n_ids; i++) {
        const struct schema_namespace *ns =
            schema_namespace_by_name(rules->sdk.schema, bytes_of_str(c->ids[i].ns));
        if (sdk_joins_anonymous(&rules->sdk, ns, rules->is_mini_program))
            return;
    }
    if (c->event.n_ids == 0 || !c->anonymous.ns || !anonymous->bridges)
        return;
    note(c,
         CODED(public_link_needs_login,
               "ids: '%s' is not linked to '%s' without a login; see anonymous_joins"),
         anonymous->name, c->ids[0].ns);
    c->anonymous.ns = NULL;
}

/* Keeps the identities that the token names, and sets one anonymous id aside. Returns why others
 * do not count. */
static const char *admit_ids(struct public_call *c, const struct public_rules *rules,
                             const struct oneid_event *e, struct bytes token)
{
    const struct schema_namespace *anonymous = anonymous_namespace(rules);
    const char *user = sdk_user_namespace(&rules->sdk);
    struct token_claims claims = {0};
    const char *why = read_token(c, rules, token, &claims);
    for (size_t i = 0; i < e->n_ids; i++) {
        const struct schema_namespace *ns =
            schema_namespace_by_name(rules->sdk.schema, bytes_of_str(e->ids[i].ns));
        struct oneid_str value = ns ? normalize(c, ns, e->ids[i].value) : e->ids[i].value;
        if (!ns)
            note(c, "ids: unknown namespace '%s'", show(bytes_of_str(e->ids[i].ns)).text);
        else if (value.len == 0)
            note(c,
                 CODED(public_id_unusable,
                       "ids: the value of '%s' is a placeholder, or of another form"),
                 ns->name);
        else if (ns == anonymous && has_id(claims.ids, claims.n_ids, user, value))
            c->ids[c->event.n_ids++] = (struct oneid_identity){user, value};
        else if (ns != anonymous && has_id(claims.ids, claims.n_ids, ns->name, value))
            c->ids[c->event.n_ids++] = (struct oneid_identity){ns->name, value};
        else if (ns != anonymous)
            note(c, CODED_AROUND(public_id_left_out, (2), "ids: '%s' is left out: %s"), ns->name,
                 why);
        else if (!is_other_id(e->ids, e->n_ids, ns->name, e->ids[i].value))
            take_anonymous(c, ns, value);
    }
    guard_anonymous(c, rules, anonymous);
    return why;
}

static void admit_current(struct public_call *c, const struct public_rules *rules,
                          const struct oneid_event *e)
{
    struct oneid_identity *kept = allocate(c, e->n_current, sizeof *kept);
    c->event.current = kept;
    for (size_t i = 0; kept && i < e->n_current; i++) {
        const struct schema_namespace *ns =
            schema_namespace_by_name(rules->sdk.schema, bytes_of_str(e->current[i].ns));
        struct oneid_str value = ns ? normalize(c, ns, e->current[i].value) : (struct oneid_str){0};
        if (ns && has_id(c->ids, c->event.n_ids, ns->name, value))
            kept[c->event.n_current++] = (struct oneid_identity){e->current[i].ns, value};
        else if (e->current[i].value.len == 0) /* another value is noted with the identities */
            note(c, CODED(public_removes_current, "current: a public source cannot remove one"));
    }
}

/* --- traits, tags and behaviour --- */

static bool may_set(struct public_call *c, const struct public_rules *rules, struct bytes name)
{
    const struct schema_trait *t = schema_trait_by_name(rules->sdk.schema, name);
    if (!t)
        note(c, "traits: unknown trait '%s'", show(name).text);
    else if (t->merge == MERGE_SUM)
        note(c,
             CODED(public_summed_trait, "traits: '%s' adds up, so a public source never writes it"),
             t->name);
    else if (!grant_may_write(rules->limits->grant, DATUM_TRAIT, name))
        note(c, CODED(public_trait_denied, "traits: '%s' is not in the source's write"), t->name);
    else
        return true;
    return false;
}

static const struct oneid_value *admit_values(struct public_call *c,
                                              const struct public_rules *rules,
                                              const struct oneid_value *all, size_t n,
                                              size_t *n_kept)
{
    struct oneid_value *kept = allocate(c, n, sizeof *kept);
    for (size_t i = 0; kept && i < n; i++) {
        if (may_set(c, rules, bytes_of_str(all[i].name)))
            kept[(*n_kept)++] = all[i];
    }
    return kept;
}

static const struct oneid_str *admit_names(struct public_call *c, const struct public_rules *rules,
                                           enum datum kind, const struct oneid_str *all, size_t n,
                                           size_t *n_kept)
{
    struct oneid_str *kept = allocate(c, n, sizeof *kept);
    for (size_t i = 0; kept && i < n; i++) {
        struct bytes name = bytes_of_str_of(all[i]);
        if (kind == DATUM_TAG && !grant_may_write(rules->limits->grant, kind, name))
            note(c, CODED(public_tag_denied, "tags: 'tag:%s' is not in the source's write"),
                 show(name).text);
        else if (kind == DATUM_TAG || may_set(c, rules, name))
            kept[(*n_kept)++] = all[i];
    }
    return kept;
}

static void admit_traits(struct public_call *c, const struct public_rules *rules,
                         const struct oneid_event *e)
{
    struct oneid_event *to = &c->event;
    to->traits = admit_values(c, rules, e->traits, e->n_traits, &to->n_traits);
    to->traits_remove =
        admit_values(c, rules, e->traits_remove, e->n_traits_remove, &to->n_traits_remove);
    to->traits_replace = admit_names(c, rules, DATUM_TRAIT, e->traits_replace, e->n_traits_replace,
                                     &to->n_traits_replace);
    to->tags_add = admit_names(c, rules, DATUM_TAG, e->tags_add, e->n_tags_add, &to->n_tags_add);
    to->tags_remove =
        admit_names(c, rules, DATUM_TAG, e->tags_remove, e->n_tags_remove, &to->n_tags_remove);
    if (e->n_counters + e->n_spends > 0)
        note(c, CODED(public_counters, "counters: a public source never adds or spends"));
    if (e->coupon.len + e->n_coupons + e->grant_level.len + e->grant_card.len > 0)
        note(c,
             CODED(public_coupons, "coupon: a public source never gives or uses one, nor a grant"));
    if (e->last_day.len > 0)
        note(c, CODED(public_last_day, "last_day: a public source has no points to choose it for"));
}

/* A no counts, as of now. Its proof would be a stranger's text among the
 * evidence, and many different ones would fill the person's room for statements. */
static void admit_consents(struct public_call *c, const struct public_rules *rules,
                           const struct oneid_event *e)
{
    struct oneid_consent *kept = allocate(c, e->n_consents, sizeof *kept);
    c->event.consents = kept;
    for (size_t i = 0; kept && i < e->n_consents; i++) {
        const struct oneid_consent *said = &e->consents[i];
        struct bytes name = bytes_of_str(said->name);
        if (name.len == 0) {
            note(c, "consent: expected {\"NAME\": {\"given\": false}}");
        } else if (!schema_consent_by_name(rules->sdk.schema, name)) {
            note(c, CODED(public_unknown_consent, "consent: unknown consent '%s'"),
                 show(name).text);
        } else if (said->is_given) {
            note(c, CODED(public_consent,
                          "consent: a public source cannot say yes; send it from your server"));
        } else if (!grant_may_write(rules->limits->grant, DATUM_CONSENT, name)) {
            note(c,
                 CODED(public_consent_denied, "consent: 'consent:%s' is not in the source's write"),
                 said->name);
        } else {
            kept[c->event.n_consents++] = (struct oneid_consent){.name = said->name};
            if (said->at.len + said->proof.len > 0)
                note(c, CODED(public_consent_dated,
                              "consent: the no of a public source is as of now, and has no proof"));
        }
    }
}

/* Any version of a record may replace one that has earned points. */
static void admit_behaviour(struct public_call *c, const struct public_rules *rules,
                            const struct oneid_event *e)
{
    const struct schema_event *declared =
        schema_event_by_name(rules->sdk.schema, bytes_of_str(e->name));
    if (!declared) {
        note(c, "event: unknown event '%s'", show(bytes_of_str(e->name)).text);
    } else if (declared->key) {
        note(c, CODED(public_record, "event: '%s' is a record, so a public source never sends it"),
             declared->name);
    } else if (!grant_may_write(rules->limits->grant, DATUM_EVENT, bytes_of_str(e->name))) {
        note(c, CODED(public_event_denied, "event: '%s' is not in the source's write"),
             declared->name);
    } else {
        c->event.name = e->name;
        c->event.fields = e->fields;
        c->event.n_fields = e->n_fields;
        c->event.lines = e->lines;
        c->event.n_lines = e->n_lines;
    }
}

/* --- time and message id --- */

static bool read_time(struct oneid_str text, msec_t *out)
{
    size_t n = 0;
    for (*out = 0;
         n < text.len && text.data[n] >= '0' && text.data[n] <= '9' && *out < INT64_MAX / 16; n++)
        *out = *out * 10 + (text.data[n] - '0');
    return n == text.len || iso_time_parse(bytes_of_str_of(text), out);
}

/* A time ahead would beat the later updates of other sources. False: it is unusable. */
static bool admit_time(struct public_call *c, const struct public_rules *rules,
                       const struct oneid_event *e)
{
    msec_t ts = e->ts_ms;
    if (e->time.len == 0 && ts == 0)
        return true;
    if ((e->time.len > 0 && !read_time(e->time, &ts)) ||
        ts < rules->now_ms - (msec_t)AGE_MAX_DAYS * MSEC_PER_DAY)
        return false;
    if (ts <= rules->now_ms) {
        c->event.ts_ms = ts;
        c->event.order = e->order;
    }
    return true;
}

/* The sender cannot choose the result, so it can neither use up nor test another source's id. */
static struct oneid_str own_message_id(struct public_call *c, struct oneid_str id)
{
    enum { HEX_SIZE = 2 * ID_HASH_SIZE + 1 };
    uint8_t hash[crypto_hash_sha256_BYTES];
    char *text = allocate(c, sizeof ID_PREFIX + HEX_SIZE, 1);
    if (!text)
        return (struct oneid_str){0};
    (void)crypto_hash_sha256(hash, (const uint8_t *)id.data, id.len);
    memcpy(text, ID_PREFIX, sizeof ID_PREFIX);
    (void)sodium_bin2hex(text + strlen(ID_PREFIX), HEX_SIZE, hash, ID_HASH_SIZE);
    return oneid_str_of(text);
}

/* --- the call --- */

static bool refuse(struct public_call *c, const char *reason, const char *detail)
{
    char *text = c->is_out_of_memory ? NULL : allocate(c, NOTE_MAX, 1);
    if (text)
        (void)snprintf(text, NOTE_MAX, "%s%s", reason, detail);
    c->refusal = text ? text : COMPLAINT_NO_MEMORY;
    return false;
}

/* The schema and the mapping may be replaced while the call waits for its look-up. */
static void keep_name(struct public_call *c, const char **name)
{
    *name = (const char *)arena_copy(&c->arena, bytes_of(*name, strlen(*name) + 1)).data;
    c->is_out_of_memory |= !*name;
}

/* Starts from an empty event, so that a part that is added later stays out. */
bool public_admit(struct public_call *c, const struct public_rules *rules,
                  const struct oneid_event *e, struct bytes token)
{
    arena_reset(&c->arena);
    *c = (struct public_call){.arena = c->arena};
    c->ids = allocate(c, e->n_ids, sizeof *c->ids);
    c->event = (struct oneid_event){.size = sizeof c->event,
                                    .keeps_rest = e->keeps_rest,
                                    .is_public = 1,
                                    .source = oneid_str_of(rules->source->name),
                                    .ids = c->ids,
                                    .ignored = e->ignored,
                                    .n_ignored = e->n_ignored};
    if (c->is_out_of_memory || e->n_ids > EVENT_IDENTITIES_MAX)
        return refuse(c, CODED(over_64_identities, "ids: more than 64 identities"), "");
    if (e->one_id)
        return refuse(c, CODED(public_one_id, "one_id: a public source cannot write by One-ID"),
                      "");
    if (e->message_id.len == 0 || schema_is_junk_message_id(bytes_of_str_of(e->message_id)))
        return refuse(
            c,
            CODED(public_message_id, "message_id: a public source needs one, and sends no records"),
            "");
    if (!admit_time(c, rules, e))
        return refuse(
            c, CODED(public_time, "ts: a public source needs a time within the last 30 days"), "");
    const char *why = admit_ids(c, rules, e, token);
    if (c->event.n_ids == 0 && !c->anonymous.ns)
        return refuse(
            c, CODED(public_needs_id, "ids: a public source needs an anonymous id, or a token: "),
            why);
    c->event.message_id = own_message_id(c, e->message_id);
    if (e->source.len > 0 && !is_same_str(e->source, c->event.source))
        note(c, CODED(public_source_name, "source: a public source has its own name"));
    admit_current(c, rules, e);
    admit_traits(c, rules, e);
    if (e->n_consents > 0)
        admit_consents(c, rules, e);
    if (e->name)
        admit_behaviour(c, rules, e);
    for (size_t i = 0; i < c->event.n_ids; i++)
        keep_name(c, &c->ids[i].ns);
    if (c->anonymous.ns)
        keep_name(c, &c->anonymous.ns);
    return !c->is_out_of_memory || refuse(c, "", "");
}

/* --- the holder of the anonymous id --- */

/* Neither a shared device nor a hash of the anonymous id says who somebody is. */
static bool is_known(const struct oneid_profile *p, const struct schema *schema,
                     const char *anonymous)
{
    for (size_t i = 0; p && i < p->n_ids; i++) {
        const char *name = p->ids[i].ns;
        const struct schema_namespace *ns =
            schema_namespace_by_name(schema, bytes_of(name, strlen(name)));
        const char *origin = ns && ns->hash ? ns->hash->of_name : name;
        if (strcmp(origin, anonymous) != 0 && (!ns || ns->bridges))
            return true;
    }
    return false;
}

static bool is_signed_for(const struct public_call *c, const struct oneid_profile *p)
{
    for (size_t i = 0; i < c->event.n_ids; i++) {
        if (has_id(p->ids, p->n_ids, c->ids[i].ns, c->ids[i].value))
            return true;
    }
    return false;
}

/* False: it had none. */
static bool drop_traits(struct oneid_event *e)
{
    size_t n =
        e->n_traits + e->n_traits_remove + e->n_traits_replace + e->n_tags_add + e->n_tags_remove;
    e->n_traits = e->n_traits_remove = e->n_traits_replace = e->n_tags_add = e->n_tags_remove = 0;
    return n > 0;
}

const char *public_settle(struct public_call *c, const struct schema *schema,
                          const struct oneid_profile *holder)
{
    struct oneid_event *e = &c->event;
    struct oneid_identity id = c->anonymous;
    bool has_owner = is_known(holder, schema, id.ns);
    const char *text = NULL;
    if (has_owner && e->n_ids > 0) { /* the link is there, or would merge two known people */
        id.ns = NULL;
        if (!is_signed_for(c, holder))
            text = CODED(anonymous_id_of_other,
                         "ids: the anonymous id is another person's, and is not linked");
    } else if (has_owner && is_other_id(holder->ids, holder->n_ids, id.ns, id.value)) {
        text = CODED(anonymous_id_needs_token,
                     "ids: the anonymous id is a known person's own id, so the call needs a token");
        id.value = oneid_str_of(NOBODY);
        (void)drop_traits(e);
        e->name = NULL;
        e->n_fields = e->n_lines = e->n_consents = 0;
    } else if (has_owner && drop_traits(e)) {
        text = CODED(anonymous_traits_need_token,
                     "traits and tags: the anonymous id is a known person's, so they need a token");
    }
    if (id.ns)
        c->ids[e->n_ids++] = id;
    return text;
}
