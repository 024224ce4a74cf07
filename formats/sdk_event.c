#include "sdk_internal.h"

#include <base/decimal.h>
#include <base/hash.h>

#include <inttypes.h>
#include <limits.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

enum {
    REASON_MAX = 160,
    DEPTH_MAX = 3,
    /* The event's other parts take the rest of EVENT_MAX_SIZE. */
    ROOM_BYTES = EVENT_MAX_SIZE - SDK_IGNORED_MAX * REASON_MAX - 1024,
    /* A smaller difference between two clocks may be a request that was delayed or repeated.
     * Correcting it would put that request's events after later ones. */
    SKEW_MIN_MS = 5 * 60000,
    FIELDS_MAX = EVENT_FIELDS_MAX + EVENT_TEXTS_MAX + 3 /* with currency, updated and a flag */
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
    arena_close(&r->detail_arena);
    sdk_details_close(&r->details);
    buf_free(&r->lines);
    free(r);
}

void sdk_reader_set_batch(struct sdk_reader *r, const struct sdk_batch *b)
{
    sdk_details_close(&r->details);
    r->details = (struct sdk_details){.items = b->rest};
}

bool sdk_reader_met_garbage(const struct sdk_reader *r)
{
    return r->has_met_garbage;
}

void *sdk_allocate(struct sdk_reader *r, size_t n, size_t size)
{
    void *p = arena_alloc(&r->arena, (n ? n : 1) * size);
    r->is_out_of_memory |= !p;
    return p;
}

static bool is_in_line(const struct sdk_reader *r)
{
    return r->declared && r->declared->parent;
}

void sdk_leave_out(struct sdk_reader *r, const char *fmt, ...)
{
    va_list args;
    char text[REASON_MAX];
    if (r->event.n_ignored == SDK_IGNORED_MAX)
        return;
    va_start(args, fmt);
    (void)vsnprintf(text, sizeof text, fmt, args);
    va_end(args);
    for (size_t i = 0; is_in_line(r) && i < r->event.n_ignored; i++) {
        if (strcmp(r->ignored[i].data, text) == 0) /* an earlier line had it too */
            return;
    }
    size_t len = strlen(text);
    char *kept = sdk_allocate(r, len + 1, 1);
    if (kept)
        r->ignored[r->event.n_ignored++] = (struct oneid_str){memcpy(kept, text, len + 1), len};
}

/* False: the event would get too large for the cluster. */
static bool take_room(struct sdk_reader *r, size_t size)
{
    if (size >= r->room_bytes)
        return false;
    r->room_bytes -= size + 1;
    return true;
}

/* --- identities --- */

const char *sdk_namespace_of(struct sdk_reader *r, const char *name)
{
    if (strcmp(name, "user_id") == 0 || strcmp(name, "login_id") == 0)
        return r->user;
    if (strcmp(name, "anonymous_id") == 0 || strcmp(name, "cookie_id") == 0 ||
        strcmp(name, "mp_id") == 0)
        return r->anonymous;
    const struct schema_namespace *ns = sdk_find_by_default(r, MAPPING_IDENTITIES, name).found;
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
    const struct schema_namespace *declared = sdk_find(r, MAPPING_IDENTITIES, to);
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
    const struct schema_namespace *ns = sdk_find_by_default(r, MAPPING_IDENTITIES, key).found;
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
    if ((use != SDK_FIELDS && use != SDK_SET && use != SDK_SET_ONCE) || is_in_line(r))
        return false;
    struct sdk_path name = sdk_join(use == SDK_FIELDS ? "properties" : "traits", key);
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
    const struct schema_namespace *anonymous = sdk_find(r, MAPPING_IDENTITIES, r->anonymous);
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
        struct oneid_str *list = sdk_allocate(r, json_array_size(v), sizeof *list);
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
        list->values = sdk_allocate(r, most, sizeof *list->values);
        list->ranks = sdk_allocate(r, most, sizeof *list->ranks);
    }
    if (!list->values || !list->ranks)
        return;
    size_t at = 0;
    while (at < list->n && strcmp(list->values[at].name, v->name) != 0)
        at++;
    if (at < list->n && list->ranks[at] <= rank)
        return;
    list->n += at == list->n;
    list->values[at] = *v;
    list->ranks[at] = rank;
}

/* Sensors adds dozens of its own properties, such as $os, to each event. */
static bool is_worth_listing(struct sdk_target t)
{
    return t.name[0] != '\0' && t.name[0] != '$';
}

void sdk_put_field(struct sdk_reader *r, const struct oneid_value *v, unsigned rank)
{
    put_value(r, &r->fields, FIELDS_MAX, v, rank);
}

static bool is_number(const json_t *v)
{
    decimal_t unused;
    return json_is_number(v) ||
           decimal_parse_grouped(bytes_of(json_string_value(v), json_string_length(v)), &unused);
}

static bool is_of_record(const struct sdk_reader *r)
{
    return r->declared->key || r->declared->parent;
}

/* An empty list lets the router decide whether the record may count without the value. */
static void add_unreadable(struct sdk_reader *r, const struct schema_field *field, unsigned rank)
{
    sdk_put_field(r, &(struct oneid_value){.name = field->name, .type = ONEID_LIST}, rank);
}

static void add_field(struct sdk_reader *r, struct sdk_target t, const json_t *v)
{
    const struct schema_field *field = t.found;
    struct oneid_value value = {.name = field->name};
    bool is_empty = json_is_string(v) && json_string_length(v) == 0;
    if (json_is_null(v) || (is_of_record(r) && is_empty))
        return;
    if (is_of_record(r) && field->type != FIELD_NUMBER && json_is_integer(v) &&
        read_text(r, v, &value.text)) {
        value.type = ONEID_TEXT;
        sdk_put_field(r, &value, t.rank);
    } else if (!(is_in_line(r) && json_is_array(v)) && read_value(r, v, &value)) {
        sdk_put_field(r, &value, t.rank);
    } else if (is_of_record(r)) {
        add_unreadable(r, field, t.rank);
    } else {
        sdk_leave_out(r, "event: the value of '%s' is nested or too large", field->name);
    }
}

/* True if the object is a line. In place of money or the key, it must not go unnoticed, unless one
 * of its members is mapped there. */
static bool take_object(struct sdk_reader *r, const char *key, json_t *v)
{
    const struct schema_field *field = sdk_find_target(r, MAPPING_FIELDS, key).found;
    if (field == &SDK_LINES)
        sdk_add_lines(r, key, v);
    else if (field && is_of_record(r) &&
             (field->is_money || field->summed || (field->id && field->id == r->declared->key)))
        add_unreadable(r, field, UINT_MAX);
    return field == &SDK_LINES;
}

static void add_trait(struct sdk_reader *r, enum sdk_use use, struct sdk_target t, const json_t *v)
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
    if (json_is_object(v) && use == SDK_FIELDS && r->declared && take_object(r, key, v))
        return;
    if (json_is_object(v) && depth < DEPTH_MAX) {
        json_object_foreach(v, inner_key, inner)
        {
            add_member(r, use, sdk_join(key, inner_key).text, inner, depth + 1);
        }
        return;
    }
    bool is_identity = take_as_identity(r, use, key, v);
    if (use == SDK_FIELDS && !r->declared)
        return;
    struct sdk_target t =
        sdk_find_target(r, use == SDK_FIELDS ? MAPPING_FIELDS : MAPPING_TRAITS, key);
    if (!t.found && r->effect == EFFECT_REFUND && use == SDK_FIELDS && !is_identity &&
        is_worth_listing(t))
        r->has_lost_figures |= is_number(v);
    if (t.found == &SDK_LINES)
        sdk_add_lines(r, key, v);
    else if (t.found && use == SDK_FIELDS)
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
    char *text = sdk_allocate(r, SIZE, 1);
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
        sdk_find_target(&(struct sdk_reader){.rules = *rules}, MAPPING_EVENTS, name).found;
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
    uint8_t *copy = sdk_allocate(r, item.len + item.len / 3, 1);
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
    if (item.len > EVENT_TEXT_MAX)
        return sdk_complain(r->complaint, COMPLAINT_TOO_LONG);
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
    r->effect = EFFECT_NONE;
    r->lines.len = 0;
    r->has_lost_figures = r->has_vague_line = false;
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
    if (!sdk_finish_order(r) && !r->is_out_of_memory)
        return NULL;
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
