#include "sdk_internal.h"

#include <base/hash.h>

#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

enum {
    REASON_MAX = 160,
    PATH_MAX_LEN = 256, /* of a key, with those of the objects around it */
    DEPTH_MAX = 3,
    /* The event's other parts take the rest of EVENT_MAX_SIZE. */
    ROOM_BYTES = EVENT_MAX_SIZE - SDK_IGNORED_MAX * REASON_MAX - 1024,
    /* A smaller difference between two clocks may be a request that was delayed or repeated.
     * Correcting it would put that request's events after later ones. */
    SKEW_MIN_MS = 5 * 60000,
    RANK_MAPPED = 0,
    RANK_SAME_NAME,
    RANK_ALIAS
};

/* Names of the SDKs' specifications, in snake case. They apply if the schema lacks the name itself.
 * An earlier row wins over a later one. */
static const struct alias {
    enum mapping_kind kind;
    const char *from, *to;
} ALIASES[] = {
    {MAPPING_IDENTITIES, "mobile", "phone"},
    {MAPPING_IDENTITIES, "phone_number", "phone"},
    {MAPPING_IDENTITIES, "open_id", "openid"},
    {MAPPING_IDENTITIES, "union_id", "unionid"},
    {MAPPING_IDENTITIES, "mp_unionid", "unionid"},
    {MAPPING_IDENTITIES, "ios_id", "device"},
    {MAPPING_IDENTITIES, "android_id", "device"},
    {MAPPING_IDENTITIES, "idfv", "device"},
    {MAPPING_TRAITS, "birthday", "birth"},
    {MAPPING_TRAITS, "address_city", "city"},
    {MAPPING_TRAITS, "sex", "gender"},
    {MAPPING_EVENTS, "order_completed", "order"},
    {MAPPING_EVENTS, "pay_order", "order"},
    {MAPPING_EVENTS, "product_viewed", "view"},
    {MAPPING_EVENTS, "view_product", "view"},
    {MAPPING_FIELDS, "total", "amount"},
    {MAPPING_FIELDS, "order_amount", "amount"},
    {MAPPING_FIELDS, "revenue", "amount"},
    {MAPPING_FIELDS, "value", "amount"},
};

struct sdk_reader *sdk_reader_new(const struct sdk_rules *rules)
{
    struct sdk_reader *r = calloc(1, sizeof *r);
    if (r)
        r->rules = *rules;
    return r;
}

void sdk_reader_free(struct sdk_reader *r)
{
    if (!r)
        return;
    arena_close(&r->arena);
    free(r);
}

bool sdk_reader_met_garbage(const struct sdk_reader *r)
{
    return r->has_met_garbage;
}

static void *allocate(struct sdk_reader *r, size_t n, size_t size)
{
    void *p = arena_alloc(&r->arena, (n ? n : 1) * size);
    r->is_out_of_memory |= !p;
    return p;
}

void sdk_leave_out(struct sdk_reader *r, const char *fmt, ...)
{
    va_list args;
    char *text = r->event.n_ignored < SDK_IGNORED_MAX ? allocate(r, REASON_MAX, 1) : NULL;
    if (!text)
        return;
    va_start(args, fmt);
    (void)vsnprintf(text, REASON_MAX, fmt, args);
    va_end(args);
    r->ignored[r->event.n_ignored++] = (struct oneid_str){text, strlen(text)};
}

/* False: the event would get too large for the cluster. */
static bool take_room(struct sdk_reader *r, size_t size)
{
    if (size >= r->room_bytes)
        return false;
    r->room_bytes -= size + 1;
    return true;
}

/* --- names --- */

struct name {
    char text[NAME_MAX_LEN + 2];
};

struct path {
    char text[PATH_MAX_LEN];
};

/* "a.b", cut if it is too long. */
static struct path join(const char *a, const char *b)
{
    struct path p;
    size_t n = strnlen(a, sizeof p.text - 2), m = strnlen(b, sizeof p.text - 2 - n);
    memcpy(p.text, a, n);
    p.text[n] = '.';
    memcpy(p.text + n + 1, b, m);
    p.text[n + 1 + m] = '\0';
    return p;
}

static bool is_upper(char c)
{
    return c >= 'A' && c <= 'Z';
}

static bool is_lower(char c)
{
    return c >= 'a' && c <= 'z';
}

/* "Order Completed", "orderCompleted" and "$OrderCompleted" become "order_completed". */
static struct name snake_case(const char *s)
{
    struct name out;
    size_t n = 0;
    bool is_apart = false;
    for (size_t i = 0; s[i] && n < NAME_MAX_LEN; i++) {
        char c = s[i];
        if (!is_lower(c) && !is_upper(c) && (c < '0' || c > '9') && (uint8_t)c < 0x80) {
            is_apart = true;
            continue;
        }
        if (n > 0 && (is_apart || (is_upper(c) && (!is_upper(s[i - 1]) || is_lower(s[i + 1])))))
            out.text[n++] = '_';
        out.text[n++] = (char)(is_upper(c) ? c | 0x20 : c);
        is_apart = false;
    }
    out.text[n] = '\0';
    return out;
}

/* The schema's namespace, trait, event or field of that name. */
static const void *find(const struct sdk_reader *r, enum mapping_kind kind, const char *name)
{
    switch (kind) {
    case MAPPING_IDENTITIES:
        return schema_namespace_by_name(r->rules.schema, bytes_of_str(name));
    case MAPPING_TRAITS:
        return schema_trait_by_name(r->rules.schema, bytes_of_str(name));
    case MAPPING_EVENTS:
        return schema_event_by_name(r->rules.schema, bytes_of_str(name));
    case MAPPING_FIELDS:
        break;
    }
    return schema_field_by_name(r->declared, bytes_of_str(name));
}

struct target {
    const void *found; /* as from find */
    const char *name;  /* to list if none is found; "": do not list it */
    unsigned rank;
};

static struct target find_by_default(const struct sdk_reader *r, enum mapping_kind kind,
                                     const char *name)
{
    struct name snake = snake_case(name);
    struct target t = {find(r, kind, snake.text), name, RANK_SAME_NAME};
    for (unsigned i = 0; !t.found && i < sizeof ALIASES / sizeof *ALIASES; i++) {
        if (ALIASES[i].kind == kind && strcmp(ALIASES[i].from, snake.text) == 0)
            t = (struct target){find(r, kind, ALIASES[i].to), name, RANK_ALIAS + i};
    }
    return t;
}

static struct target find_target(const struct sdk_reader *r, enum mapping_kind kind,
                                 const char *name)
{
    const struct mapping *m = r->rules.mapping;
    const char *to = NULL;
    if (kind == MAPPING_FIELDS && m->n_rules[kind] > 0)
        to = mapping_find(m, kind, join(r->declared->name, name).text);
    if (!to)
        to = mapping_find(m, kind, name);
    return to ? (struct target){find(r, kind, to), to, RANK_MAPPED}
              : find_by_default(r, kind, name);
}

void sdk_set_name(struct sdk_reader *r, const char *name, bool is_listed)
{
    struct target t = find_target(r, MAPPING_EVENTS, name);
    r->declared = t.found;
    if (r->declared)
        r->event.name = r->declared->name;
    else if (is_listed && t.name[0])
        sdk_leave_out(r, "event: unknown event '%s'", document_show(t.name).text);
}

/* --- identities --- */

const char *sdk_namespace_of(struct sdk_reader *r, const char *name)
{
    if (strcmp(name, "user_id") == 0 || strcmp(name, "login_id") == 0)
        return r->user;
    if (strcmp(name, "anonymous_id") == 0 || strcmp(name, "cookie_id") == 0 ||
        strcmp(name, "mp_id") == 0)
        return r->anonymous;
    const struct schema_namespace *ns = find_by_default(r, MAPPING_IDENTITIES, name).found;
    return ns ? ns->name : name;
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

void sdk_add_identity(struct sdk_reader *r, const char *name, const char *ns, const json_t *v)
{
    struct oneid_str value;
    if (!v || json_is_null(v))
        return;
    const char *to = mapping_find(r->rules.mapping, MAPPING_IDENTITIES, name);
    to = to ? to : ns;
    if (!to || !to[0])
        return;
    const struct schema_namespace *declared = find(r, MAPPING_IDENTITIES, to);
    if (!declared) {
        sdk_leave_out(r, "ids: unknown namespace '%s'", document_show(to).text);
    } else if (!document_word(&r->doc, v, &value) || value.len > IDENTITY_VALUE_MAX) {
        sdk_leave_out(r, "ids: '%s' expects a whole number or a text of at most %d bytes",
                      document_show(name).text, IDENTITY_VALUE_MAX);
    } else if (value.len == 0 || has_identity(r, declared, value)) {
        return;
    } else if (r->event.n_ids == EVENT_IDENTITIES_MAX || !take_room(r, value.len + strlen(to))) {
        sdk_leave_out(r, "ids: too many identities");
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
    const struct schema_namespace *ns = find_by_default(r, MAPPING_IDENTITIES, key).found;
    for (size_t i = 0; ns && i < sizeof NAMES / sizeof *NAMES; i++) {
        if (strcmp(ns->name, NAMES[i]) == 0)
            return ns->name;
    }
    return NULL;
}

/* True if the member is an identity, or the mapping says that it is none. */
static bool take_as_identity(struct sdk_reader *r, enum sdk_use use, const char *key,
                             const json_t *v)
{
    if (use != SDK_FIELDS && use != SDK_SET && use != SDK_SET_ONCE)
        return false;
    struct path name = join(use == SDK_FIELDS ? "properties" : "traits", key);
    const char *ns = use == SDK_FIELDS ? NULL : namespace_of_trait(r, key);
    if (!ns && !mapping_find(r->rules.mapping, MAPPING_IDENTITIES, name.text))
        return false;
    sdk_add_identity(r, name.text, ns, v);
    return true;
}

/* Will the cluster accept identity number `i`? Its texts end with a NUL. */
static bool is_usable(struct sdk_reader *r, size_t i)
{
    struct oneid_str v = r->ids[i].value;
    struct bytes normal;
    return !strstr(v.data, "\xEF\xBF\xBD") &&
           schema_normalize(r->namespaces[i], bytes_of(v.data, v.len), &r->arena, &normal) ==
               IDENTITY_OK;
}

/* A limit of 1 keeps two logins on one device apart. WeChat has one storage for each account. */
static bool may_join_anonymous(const struct sdk_reader *r, const struct schema_namespace *ns)
{
    const struct mapping *m = r->rules.mapping;
    if (!m->anonymous_joins)
        return (ns->limit == 1 && strcmp(ns->name, r->user) == 0) ||
               strcmp(ns->name, "openid") == 0 || strcmp(ns->name, "unionid") == 0;
    for (size_t i = 0; i < m->n_anonymous_joins; i++) {
        if (strcmp(ns->name, m->anonymous_joins[i]) == 0)
            return true;
    }
    return false;
}

/* Two people who enter their phones on one tablet share its anonymous id, and no limit would keep
 * them apart. So the event of such a person goes without that id. */
static void guard_anonymous(struct sdk_reader *r)
{
    const struct schema_namespace *anonymous = find(r, MAPPING_IDENTITIES, r->anonymous);
    const struct schema_namespace *other = NULL;
    if (!anonymous || !anonymous->bridges || r->event.n_ids < 2)
        return;
    for (size_t i = 0; i < r->event.n_ids; i++) {
        const struct schema_namespace *ns = r->namespaces[i];
        if (ns == anonymous || !ns->bridges || !is_usable(r, i))
            continue;
        if (may_join_anonymous(r, ns))
            return;
        other = ns;
    }
    size_t n = 0;
    for (size_t i = 0; i < r->event.n_ids; i++) {
        if (!other || r->namespaces[i] != anonymous)
            r->ids[n++] = r->ids[i];
    }
    if (other && n < r->event.n_ids)
        sdk_leave_out(r, "ids: '%s' is not linked to '%s' without a login; see anonymous_joins",
                      anonymous->name, other->name);
    r->event.n_ids = n;
}

/* --- values --- */

static bool read_text(struct sdk_reader *r, const json_t *v, struct oneid_str *out)
{
    if (json_is_boolean(v))
        *out = oneid_str_of(json_is_true(v) ? "true" : "false");
    else if (!document_word(&r->doc, v, out))
        return false;
    return out->len <= STRING_VALUE_MAX && take_room(r, out->len);
}

/* False: an event cannot hold the value. */
static bool read_value(struct sdk_reader *r, const json_t *v, struct oneid_value *out)
{
    if (!take_room(r, strlen(out->name)))
        return false;
    if (!v || json_is_null(v)) {
        out->type = ONEID_NULL;
    } else if (json_is_integer(v)) {
        out->type = ONEID_INTEGER;
        out->integer = json_integer_value(v);
    } else if (json_is_real(v)) {
        out->type = ONEID_REAL;
        out->real = json_real_value(v);
    } else if (json_is_array(v)) {
        struct oneid_str *list = allocate(r, json_array_size(v), sizeof *list);
        out->type = ONEID_LIST;
        out->list = list;
        for (; list && out->n_list < json_array_size(v); out->n_list++) {
            if (!read_text(r, json_array_get(v, out->n_list), &list[out->n_list]))
                return false;
        }
    } else {
        out->type = ONEID_TEXT;
        return read_text(r, v, &out->text);
    }
    return true;
}

/* `most`: the number of names that the schema has for the list. */
static void put_value(struct sdk_reader *r, struct sdk_values *list, size_t most,
                      const struct oneid_value *v, unsigned rank)
{
    if (!list->values) {
        list->values = allocate(r, most, sizeof *list->values);
        list->ranks = allocate(r, most, sizeof *list->ranks);
    }
    if (!list->values || !list->ranks)
        return;
    size_t at = 0;
    while (at < list->n && list->values[at].name != v->name)
        at++;
    if (at < list->n && list->ranks[at] <= rank)
        return;
    list->n += at == list->n;
    list->values[at] = *v;
    list->ranks[at] = rank;
}

/* Sensors adds dozens of its own properties, such as $os, to each event. */
static bool is_worth_listing(struct target t)
{
    return t.name[0] != '\0' && t.name[0] != '$';
}

static void add_field(struct sdk_reader *r, struct target t, const json_t *v)
{
    const struct schema_field *field = t.found;
    struct oneid_value value = {.name = field->name};
    if (json_is_null(v))
        return;
    if (read_value(r, v, &value))
        put_value(r, &r->fields, EVENT_FIELDS_MAX, &value, t.rank);
    else
        sdk_leave_out(r, "event: the value of '%s' is nested or too large", field->name);
}

static void add_trait(struct sdk_reader *r, enum sdk_use use, struct target t, const json_t *v)
{
    const struct schema_trait *trait = t.found;
    struct oneid_value value = {.name = trait->name};
    if (use == SDK_SET_ONCE && trait->merge != MERGE_FIRST) {
        sdk_leave_out(r, "traits: profile_set_once needs merge: first for '%s'", trait->name);
    } else if (use == SDK_APPEND && trait->type != TRAIT_SET) {
        sdk_leave_out(r, "traits: profile_append needs type: set for '%s'", trait->name);
    } else if (!read_value(r, use == SDK_UNSET ? NULL : v, &value)) {
        sdk_leave_out(r, "traits: the value of '%s' is nested or too large", trait->name);
    } else {
        if (trait->type == TRAIT_DATE && value.text.len > 10 && strchr("T ", value.text.data[10]))
            value.text.len = 10; /* SDKs write dates with a time */
        put_value(r, use == SDK_INCREMENT ? &r->counters : &r->traits, r->rules.schema->n_traits,
                  &value, t.rank);
    }
}

/* NOLINTNEXTLINE(misc-no-recursion): bounded by DEPTH_MAX */
static void add_member(struct sdk_reader *r, enum sdk_use use, const char *key, json_t *v,
                       int depth)
{
    const char *inner_key;
    json_t *inner;
    if (json_is_object(v) && depth < DEPTH_MAX) {
        json_object_foreach(v, inner_key, inner)
        {
            add_member(r, use, join(key, inner_key).text, inner, depth + 1);
        }
        return;
    }
    bool is_identity = take_as_identity(r, use, key, v);
    if (use == SDK_FIELDS && !r->declared)
        return;
    struct target t = find_target(r, use == SDK_FIELDS ? MAPPING_FIELDS : MAPPING_TRAITS, key);
    if (t.found && use == SDK_FIELDS)
        add_field(r, t, v);
    else if (t.found)
        add_trait(r, use, t, v);
    else if (is_identity || !is_worth_listing(t))
        return;
    else if (use == SDK_FIELDS)
        sdk_leave_out(r, "event: '%s' has no field '%s'", r->declared->name,
                      document_show(t.name).text);
    else
        sdk_leave_out(r, "traits: unknown trait '%s'", document_show(t.name).text);
}

void sdk_add_values(struct sdk_reader *r, enum sdk_use use, json_t *object)
{
    const char *key;
    json_t *v;
    json_object_foreach(object, key, v)
    {
        add_member(r, use, key, v, 1);
    }
}

/* --- time and message id --- */

void sdk_set_time(struct sdk_reader *r, msec_t ts_ms, msec_t sent_ms)
{
    msec_t skew, corrected;
    r->event.ts_ms = ts_ms;
    if (ts_ms == 0 || sent_ms == 0 || r->rules.received_ms == 0)
        return;
    /* The day is part of such a source's message ids, so a retry must not move it. */
    if (schema_source_numbers_events(r->rules.schema, bytes_of_str(r->rules.source)))
        return;
    if (!__builtin_sub_overflow(r->rules.received_ms, sent_ms, &skew) &&
        (skew >= SKEW_MIN_MS || skew <= -SKEW_MIN_MS) &&
        !__builtin_add_overflow(ts_ms, skew, &corrected))
        r->event.ts_ms = corrected;
}

/* NOLINTNEXTLINE(misc-no-recursion): the parser bounds the depth */
uint64_t sdk_hash_without(json_t *object, const char *const *keys)
{
    const char *key;
    json_t *v;
    uint64_t sum = 0;
    json_object_foreach(object, key, v)
    {
        const char *const *skipped = keys;
        while (*skipped && strcmp(*skipped, key) != 0)
            skipped++;
        if (!*skipped)
            sum += sdk_hash(v, hash64(bytes_of_str(key)));
    }
    return sum;
}

/* NOLINTNEXTLINE(misc-no-recursion): the parser bounds the depth */
uint64_t sdk_hash(json_t *v, uint64_t seed)
{
    static const char *const NONE[] = {NULL};
    uint64_t bits = 0;
    if (json_is_string(v)) {
        bits = hash64(bytes_of(json_string_value(v), json_string_length(v)));
    } else if (json_is_integer(v)) {
        bits = (uint64_t)json_integer_value(v);
    } else if (json_is_real(v)) {
        double real = json_real_value(v);
        memcpy(&bits, &real, sizeof bits);
    } else if (json_is_object(v)) {
        bits = sdk_hash_without(v, NONE);
    }
    for (size_t i = 0; i < json_array_size(v); i++)
        bits = sdk_hash(json_array_get(v, i), bits);
    return hash_u64(hash_u64(seed + 1 + (v ? json_typeof(v) : JSON_NULL)) ^ bits);
}

void sdk_set_hashed_id(struct sdk_reader *r, uint64_t hash)
{
    enum { SIZE = sizeof "hash-" + 16 };
    char *text = allocate(r, SIZE, 1);
    if (!text)
        return;
    (void)snprintf(text, SIZE, "hash-%016" PRIx64, hash);
    r->event.message_id = (struct oneid_str){text, SIZE - 1};
}

/* --- the event --- */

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

const char *sdk_event_name(const struct sdk_rules *rules, const char *name)
{
    const struct schema_event *e =
        find_target(&(struct sdk_reader){.rules = *rules}, MAPPING_EVENTS, name).found;
    return e ? e->name : name;
}

/* The length of NaN, Infinity or -Infinity at `at`; 0: none is there. */
static size_t non_finite_len(struct bytes text, size_t at)
{
    static const char *const WORDS[] = {"NaN", "Infinity", "-Infinity"};
    for (size_t i = 0; i < sizeof WORDS / sizeof *WORDS; i++) {
        size_t n = strlen(WORDS[i]);
        if (text.len - at >= n && memcmp(text.data + at, WORDS[i], n) == 0)
            return n;
    }
    return 0;
}

/* Python writes NaN and Infinity, which are not JSON. Returns a copy with null in their place, as
 * JavaScript writes them; empty if there are none. */
static struct bytes null_for_non_finite(struct sdk_reader *r, struct bytes item)
{
    static const uint8_t NULL_TEXT[] = {'n', 'u', 'l', 'l'};
    uint8_t *copy = allocate(r, item.len + item.len / 3, 1);
    size_t n = 0;
    bool in_text = false, any = false;
    for (size_t i = 0; copy && i < item.len;) {
        size_t len = in_text ? 0 : non_finite_len(item, i);
        if (len > 0) {
            memcpy(copy + n, NULL_TEXT, sizeof NULL_TEXT);
            n += sizeof NULL_TEXT;
            i += len;
            any = true;
            continue;
        }
        if (item.data[i] == '"')
            in_text = !in_text;
        else if (item.data[i] == '\\' && i + 1 < item.len)
            copy[n++] = item.data[i++];
        copy[n++] = item.data[i++];
    }
    return bytes_of(copy, any ? n : 0);
}

static bool parse(struct sdk_reader *r, struct bytes item)
{
    if (item.len > SDK_ITEM_MAX)
        return sdk_complain(r->complaint, "an event of more than 128 KiB");
    if (document_parse(&r->doc, &r->arena, item, 0, r->complaint))
        return true;
    struct bytes mended = null_for_non_finite(r, item);
    if (mended.len == 0)
        return false;
    *r->complaint = (struct complaint){0};
    sdk_leave_out(r, "NaN and Infinity are not JSON; they count as null");
    return document_parse(&r->doc, &r->arena, mended, 0, r->complaint);
}

bool sdk_begin(struct sdk_reader *r, struct bytes item, struct complaint *complaint)
{
    arena_reset(&r->arena);
    *complaint = (struct complaint){0};
    r->complaint = complaint;
    r->event = (struct oneid_event){.size = sizeof r->event,
                                    .source = oneid_str_of(r->rules.source),
                                    .ids = r->ids,
                                    .ignored = r->ignored};
    r->declared = NULL;
    r->traits = r->counters = r->fields = (struct sdk_values){0};
    r->room_bytes = ROOM_BYTES;
    r->is_out_of_memory = false;
    r->user = sdk_user_namespace(&r->rules);
    r->anonymous = sdk_anonymous_namespace(&r->rules);
    bool ok = parse(r, item);
    r->has_met_garbage |= !ok;
    if (ok && r->doc.is_mended)
        sdk_leave_out(r, DOCUMENT_MENDED);
    return ok;
}

const struct oneid_event *sdk_finish(struct sdk_reader *r)
{
    struct oneid_event *e = &r->event;
    guard_anonymous(r);
    if (r->is_out_of_memory || e->n_ids == 0) {
        (void)sdk_complain(r->complaint, r->is_out_of_memory
                                             ? COMPLAINT_NO_MEMORY
                                             : "no identity: a user id or an anonymous id is "
                                               "expected, in a namespace of the schema");
        return NULL;
    }
    e->traits = r->traits.values;
    e->n_traits = r->traits.n;
    e->counters = r->counters.values;
    e->n_counters = r->counters.n;
    e->fields = r->fields.values;
    e->n_fields = r->fields.n;
    return e;
}
