/* The identities of a call, and which of them are current. */
#include "sdk_internal.h"

#include <base/coded.h>

#include <stdio.h>

/* The mapping's choice, or else the first of the two that the schema has. */
static const char *choose_namespace(const struct sdk_rules *rules, const char *name,
                                    const char *first, const char *second)
{
    const char *to = mapping_find(rules->mapping, MAPPING_IDENTITIES, name);
    if (to)
        return to;
    return schema_namespace_by_name(rules->schema, bytes_of_str(first)) ||
                   !schema_namespace_by_name(rules->schema, bytes_of_str(second))
               ? first
               : second;
}

const char *sdk_user_namespace(const struct sdk_rules *rules)
{
    return choose_namespace(rules, "userId", "user", "customer");
}

const char *sdk_anonymous_namespace(const struct sdk_rules *rules)
{
    return choose_namespace(rules, "anonymousId", "anon", "device");
}

static bool ends_with(const char *text, const char *end)
{
    size_t n = strlen(text), m = strlen(end);
    return n >= m && strcmp(text + n - m, end) == 0;
}

const char *sdk_namespace_of(struct sdk_reader *r, const char *name)
{
    if (strcmp(name, "user_id") == 0 || strcmp(name, "login_id") == 0)
        return r->user;
    if (strcmp(name, "anonymous_id") == 0 || strcmp(name, "cookie_id") == 0)
        return r->anonymous;
    const struct schema_namespace *ns = sdk_find_by_default(r, MAPPING_IDENTITIES, name).found;
    if (ns && strcmp(name, "mp_id") != 0)
        return ns->name;
    /* Sensors names the anonymous id of a mini-program after its platform. */
    if (strcmp(name, "mp_id") != 0 && !ends_with(name, "_mp_id") &&
        strcmp(name, "taobao_uuid") != 0)
        return name;
    r->is_mini_program = true;
    return r->anonymous;
}

const char *sdk_sensors_namespace(struct sdk_reader *r, const char *key)
{
    static const char START[] = "$identity_";
    char own[NAME_MAX_LEN + 1];
    if (strncmp(key, START, strlen(START)) == 0)
        key += strlen(START);
    if (!ends_with(key, "_openid"))
        return sdk_namespace_of(r, key);
    if (strncmp(key, "mp_", 3) == 0) /* WeChat */
        return "openid";
    (void)snprintf(own, sizeof own, "%.*s_openid", (int)strcspn(key, "_"), key); /* no app's id */
    const struct schema_namespace *ns = sdk_find_by_default(r, MAPPING_IDENTITIES, key).found;
    ns = ns ? ns : sdk_find(r, MAPPING_IDENTITIES, own);
    return ns ? ns->name : "openid";
}

static bool has_identity(const struct sdk_reader *r, const struct schema_namespace *ns,
                         struct oneid_str value)
{
    for (size_t i = 0; i < r->event.n_ids; i++) {
        struct oneid_str known = r->ids[i].value;
        if (r->namespaces[i] == ns && known.len == value.len &&
            memcmp(known.data, value.data, value.len) == 0)
            return true;
    }
    return false;
}

void sdk_add_identity(struct sdk_reader *r, const char *name, const char *ns, const struct tree *v)
{
    struct oneid_str value;
    if (!v || tree_is_null(v))
        return;
    const char *to = mapping_find(r->rules.mapping, MAPPING_IDENTITIES, name);
    to = to ? to : ns;
    if (!to || !to[0])
        return;
    const struct schema_namespace *declared = sdk_find(r, MAPPING_IDENTITIES, to);
    if (!declared) {
        sdk_leave_out(r, CODED(event_unknown_namespace, "ids: unknown namespace '%s'"),
                      document_show(to).text);
    } else if (!document_word(&r->doc, v, &value) || value.len > IDENTITY_VALUE_MAX) {
        sdk_leave_out(r,
                      CODED(sdk_identity_form,
                            "ids: '%s' expects a whole number or a text of at most %d bytes"),
                      document_show(name).text, IDENTITY_VALUE_MAX);
    } else if (value.len == 0 || has_identity(r, declared, value)) {
        return;
    } else if (r->rules.omits_device && strcmp(declared->name, "device") == 0) {
        sdk_leave_out(r, CODED(sdk_device_denied, "ids: 'device' is not in the source's write"));
    } else if (r->event.n_ids == EVENT_IDENTITIES_MAX ||
               !sdk_take_room(r, value.len + strlen(to))) {
        sdk_leave_out(r, CODED(sdk_too_many_identities, "ids: too many identities"));
    } else {
        r->namespaces[r->event.n_ids] = declared;
        r->ids[r->event.n_ids++] = (struct oneid_identity){declared->name, value};
    }
}

/* Only these traits are identities by default. A trait `device` or `member` may hold "iPhone" or
 * "gold", which would join strangers. */
static const char *namespace_of_trait(const struct sdk_reader *r, const char *key)
{
    static const char *const NAMES[] = {"phone", "email", "openid", "unionid"};
    const struct schema_namespace *ns = sdk_find_by_default(r, MAPPING_IDENTITIES, key).found;
    for (size_t i = 0; ns && i < sizeof NAMES / sizeof *NAMES; i++) {
        if (strcmp(ns->name, NAMES[i]) == 0)
            return ns->name;
    }
    return NULL;
}

/* Will the cluster accept it? The text ends with a NUL. */
static bool is_usable(struct sdk_reader *r, const struct schema_namespace *ns, struct oneid_str v)
{
    struct bytes normal;
    return !strstr(v.data, "\xEF\xBF\xBD") &&
           schema_normalize(ns, bytes_of(v.data, v.len), &r->arena, &normal) == IDENTITY_OK;
}

/* An empty value: none is. Of `phone` and `mobile`, the first that is an identity wins. */
static void put_current(struct sdk_reader *r, const struct schema_namespace *ns,
                        struct oneid_str value)
{
    struct oneid_identity *at = r->current, *end = at + r->event.n_current;
    while (at < end && at->ns != ns->name)
        at++;
    if (at < end && (value.len == 0 || (at->value.len > 0 && is_usable(r, ns, at->value))))
        return;
    if (at == r->current + EVENT_IDENTITIES_MAX ||
        !sdk_take_room(r, value.len + strlen(ns->name))) {
        sdk_leave_out(r, CODED(sdk_too_many_identities, "ids: too many identities"));
        return;
    }
    r->event.n_current += at == end;
    *at = (struct oneid_identity){ns->name, value};
}

/* `v` NULL: the trait is removed. */
static void set_current(struct sdk_reader *r, const char *to, const struct tree *v)
{
    const struct schema_namespace *ns = sdk_find(r, MAPPING_IDENTITIES, to);
    struct oneid_str value = {0};
    if (!ns || strcmp(ns->name, r->anonymous) == 0)
        return;
    if (ns->keeps_newest &&
        (!v || (document_word(&r->doc, v, &value) && has_identity(r, ns, value))))
        put_current(r, ns, value);
    else if (!v && !r->rules.is_strict) /* which would refuse every call with an empty field */
        sdk_leave_out(r,
                      CODED(sdk_identity_not_cleared,
                            "ids: '%s' is not cleared; that needs over_limit: newest"),
                      ns->name);
}

bool sdk_take_as_identity(struct sdk_reader *r, enum sdk_use use, const char *key,
                          const struct tree *v)
{
    if (use == SDK_INCREMENT || use == SDK_APPEND || sdk_is_in_line(r))
        return false;
    struct sdk_path name = sdk_join(use == SDK_FIELDS ? "properties" : "traits", key);
    const char *to = mapping_find(r->rules.mapping, MAPPING_IDENTITIES, name.text);
    if (!to && use != SDK_FIELDS)
        to = namespace_of_trait(r, key);
    if (to && use != SDK_UNSET)
        sdk_add_identity(r, name.text, to, v);
    if (to && (use == SDK_SET || use == SDK_UNSET))
        set_current(r, to, use == SDK_UNSET || tree_is_null(v) ? NULL : v);
    return to != NULL;
}

/* A limit of 1 keeps two logins on one device apart. A mini-program has one storage for each
 * account, but a browser or an app has one for all who sign in there. */
bool sdk_joins_anonymous(const struct sdk_rules *rules, const struct schema_namespace *ns,
                         bool is_mini_program)
{
    const struct mapping *m = rules->mapping;
    if (!m->anonymous_joins)
        return (ns->limit == 1 && strcmp(ns->name, sdk_user_namespace(rules)) == 0) ||
               (is_mini_program &&
                (strcmp(ns->name, "openid") == 0 || strcmp(ns->name, "unionid") == 0));
    for (size_t i = 0; i < m->n_anonymous_joins; i++) {
        if (strcmp(ns->name, m->anonymous_joins[i]) == 0)
            return true;
    }
    return false;
}

/* SDKs add these ids unasked, but an event under a scope names one identity. */
static void drop_unasked(struct sdk_reader *r, const struct schema_namespace *anonymous)
{
    size_t n = 0;
    for (size_t i = 0; i < r->event.n_ids; i++) {
        if (r->namespaces[i] == anonymous || strcmp(r->namespaces[i]->name, "device") == 0)
            continue;
        r->namespaces[n] = r->namespaces[i];
        r->ids[n++] = r->ids[i];
    }
    if (n == 0 || n == r->event.n_ids)
        return;
    sdk_leave_out(r, CODED(sdk_scope_links_nothing,
                           "ids: a source with a scope links no anonymous id or device"));
    r->event.n_ids = n;
}

/* Two people who enter their phones on one tablet share its anonymous id, and no limit would keep
 * them apart. So the event of such a person goes without that id. */
void sdk_guard_anonymous(struct sdk_reader *r)
{
    const struct schema_namespace *anonymous = sdk_find(r, MAPPING_IDENTITIES, r->anonymous);
    const struct schema_namespace *other = NULL;
    if (r->rules.is_scoped)
        drop_unasked(r, anonymous);
    if (!anonymous || !anonymous->bridges || r->event.n_ids < 2 || r->rules.keeps_anonymous)
        return;
    for (size_t i = 0; i < r->event.n_ids; i++) {
        const struct schema_namespace *ns = r->namespaces[i];
        if (ns == anonymous || !ns->bridges || !is_usable(r, ns, r->ids[i].value))
            continue;
        if (sdk_joins_anonymous(&r->rules, ns, r->is_mini_program))
            return;
        other = ns;
    }
    size_t n = 0;
    for (size_t i = 0; i < r->event.n_ids; i++) {
        if (!other || r->namespaces[i] != anonymous)
            r->ids[n++] = r->ids[i];
    }
    if (other && n < r->event.n_ids)
        sdk_leave_out(r,
                      CODED(public_link_needs_login,
                            "ids: '%s' is not linked to '%s' without a login; see anonymous_joins"),
                      anonymous->name, other->name);
    r->event.n_ids = n;
}
