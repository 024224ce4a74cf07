#include "sdk_internal.h"

#include <base/coded.h>
#include <base/iso_time.h>
#include <base/text.h>

#include <stdio.h>

/* False also for a time without a zone: only the cluster knows its default. */
static bool parse_time(struct bytes text, msec_t *out)
{
    bool has_zone = false;
    for (size_t i = sizeof "2026-12-15"; i < text.len; i++)
        has_zone |= memchr("Zz+-", text.data[i], 4) != NULL;
    return has_zone && iso_time_parse(text, out);
}

/* --- the request --- */

static struct bytes unquote(struct bytes v)
{
    return v.len >= 2 && v.data[0] == '"' ? bytes_of(v.data + 1, v.len - 2) : bytes_of(NULL, 0);
}

bool segment_open(struct bytes body, const char *type, struct sdk_batch *out,
                  struct complaint *complaint)
{
    struct bytes rest, key, value, list = {0};
    *complaint = (struct complaint){0};
    *out = (struct sdk_batch){.type = type, .rest = body};
    if (!sdk_unwrap(body, '{', &rest))
        return sdk_complain(complaint, CODED(body_not_object, "the body is not a JSON object"));
    while (sdk_next_member(&rest, &key, &value)) {
        if (text_is(key, "batch"))
            list = value;
        else if (text_is(key, "context") && !type)
            out->context = value;
        else if (text_is(key, "writeKey"))
            out->key = unquote(value);
        else if (text_is(key, "sentAt") && !parse_time(unquote(value), &out->sent_ms))
            out->sent_ms = 0;
    }
    if (rest.len > 0)
        return sdk_complain(complaint, CODED(body_not_json, "the body is not JSON"));
    return type || sdk_items_of(list, &out->rest) ||
           sdk_complain(complaint, CODED(sdk_batch_form, "batch: a list of calls is expected"));
}

bool segment_is_call(struct bytes line)
{
    struct bytes rest, key, value;
    bool has_type = false;
    if (!sdk_unwrap(line, '{', &rest))
        return false;
    while (sdk_next_member(&rest, &key, &value)) {
        if (text_is(key, "ids") || text_is(key, "message_id"))
            return false;
        has_type |= text_is(key, "type");
    }
    return has_type;
}

/* --- one call --- */

static void read_message_id(struct sdk_reader *r, struct tree *call, const char *type)
{
    static const char *const PER_ATTEMPT[] = {"sentAt",   "receivedAt", "_metadata",
                                              "writeKey", "type",       NULL};
    struct oneid_str id;
    struct tree *given = tree_object_get(call, "messageId");
    if (!document_word(&r->doc, given, &id) || id.len == 0 ||
        schema_is_junk_message_id(bytes_of(id.data, id.len)))
        sdk_set_content_id(r, sdk_hash_without(sdk_whole_item(r), PER_ATTEMPT) + (uint8_t)type[0]);
    else if (id.len > MESSAGE_ID_MAX)
        sdk_set_hashed_id(r, sdk_hash(given, 0));
    else
        r->event.message_id = id;
}

static struct bytes text_of(const struct tree *v)
{
    return bytes_of(tree_string_value(v), tree_string_length(v));
}

static void read_time(struct sdk_reader *r, const struct tree *call, msec_t sent_ms)
{
    const struct tree *time = tree_object_get(call, "timestamp");
    const struct tree *original = tree_object_get(call, "originalTimestamp");
    struct oneid_str text;
    msec_t ms;
    if (sent_ms == 0 && parse_time(text_of(tree_object_get(call, "sentAt")), &ms))
        sent_ms = ms;
    if (!tree_is_number(time) && tree_string_length(time) == 0)
        time = original;
    else if (original) /* the application has chosen `timestamp`, or a server has corrected it */
        sent_ms = 0;
    if (parse_time(text_of(time), &ms))
        sdk_set_time(r, ms, sent_ms);
    else if (document_word(&r->doc, time, &text))
        sdk_set_time_text(r, text);
}

static void read_external_ids(struct sdk_reader *r, const struct tree *list)
{
    for (size_t i = 0; i < tree_array_size(list); i++) {
        const struct tree *entry = tree_array_get(list, i);
        const char *type = tree_string_value(tree_object_get(entry, "type"));
        const char *collection = tree_string_value(tree_object_get(entry, "collection"));
        char name[2 * NAME_MAX_LEN];
        if (!type || (collection && strcmp(collection, "users") != 0)) {
            sdk_leave_out(r, CODED(sdk_external_ids_form,
                                   "externalIds: a type, and the collection users are expected"));
            continue;
        }
        (void)snprintf(name, sizeof name, "externalIds.%s", type);
        sdk_add_identity(r, name, sdk_namespace_of(r, type), tree_object_get(entry, "id"));
    }
}

/* Several people may use a device, so by default it goes only where it joins nobody. */
static void read_device(struct sdk_reader *r, const struct tree *id)
{
    const struct schema_namespace *ns = id ? sdk_find(r, MAPPING_IDENTITIES, "device") : NULL;
    sdk_add_identity(r, "context.device.id", ns && !ns->bridges ? ns->name : NULL, id);
}

/* Each call reads it, so it must be small. */
static struct tree *context_of_batch(struct sdk_reader *r, const struct sdk_batch *b)
{
    enum { CONTEXT_MAX = 8192 };
    struct document doc;
    struct complaint unused;
    if (r->context || b->context.len == 0 || b->context.data[0] != '{')
        return r->context;
    arena_reset(&r->context_arena);
    if (b->context.len <= CONTEXT_MAX &&
        document_parse(&doc, &r->context_arena, b->context, DOCUMENT_LAST_KEY_WINS, &unused))
        r->context = doc.root;
    else
        sdk_leave_out(
            r, CODED(sdk_context_form, "context: that of a batch must be JSON of at most %d bytes"),
            CONTEXT_MAX);
    if (r->context)
        r->context_token = document_take_token(&doc);
    return r->context;
}

/* The call's own context comes before that of its batch. */
static struct tree *in_context(const struct tree *const contexts[2], const char *key)
{
    struct tree *own = tree_object_get(contexts[0], key);
    return own ? own : tree_object_get(contexts[1], key);
}

/* SDKs repeat the traits of earlier calls in the context. Only RudderStack's identify has new ones
 * there, and then none of its own. */
static void read_context_traits(struct sdk_reader *r, const struct tree *call, const char *type,
                                struct tree *traits)
{
    const struct tree *own = tree_object_get(call, "traits");
    bool are_new = strcmp(type, "identify") == 0 && tree_object_size(own) == 0;
    if (!document_equal(traits, own))
        sdk_add_values(r, are_new ? SDK_SET : SDK_CACHED, traits);
}

static bool read_by_type(struct sdk_reader *r, const struct tree *call, const char *type)
{
    bool is_track = strcmp(type, "track") == 0;
    if (is_track || strcmp(type, "page") == 0 || strcmp(type, "screen") == 0) {
        const char *name = is_track ? tree_string_value(tree_object_get(call, "event")) : type;
        if (!name || !name[0])
            return sdk_complain(r->complaint, CODED(sdk_call_needs_event,
                                                    "event: a track call needs the event's name"));
        sdk_set_name(r, name, true);
        sdk_add_values(r, SDK_FIELDS, tree_object_get(call, "properties"));
    } else if (strcmp(type, "identify") == 0) {
        sdk_add_values(r, SDK_SET, tree_object_get(call, "traits"));
    } else if (strcmp(type, "alias") == 0) {
        sdk_add_identity(r, "previousId", r->anonymous, tree_object_get(call, "previousId"));
    } else if (strcmp(type, "group") == 0) { /* its traits, such as a phone, are a company's */
        sdk_leave_out(r, CODED(sdk_group_ignored, "group: groups and their traits are not stored"));
    } else {
        return sdk_complain(
            r->complaint, CODED(sdk_call_type,
                                "type: identify, track, page, screen, group or alias is expected"));
    }
    return true;
}

const struct oneid_event *segment_read(struct sdk_reader *r, const struct sdk_batch *b,
                                       struct bytes item, struct complaint *complaint)
{
    static const char *const UNUSED[] = {"_metadata", "integrations", NULL};
    static const char *const UNUSED_CONTEXT[] = {
        "library", "app",    "campaign",  "network",       "os",
        "page",    "screen", "userAgent", "userAgentData", NULL};
    static const struct sdk_slimming SLIMMING = {"messageId", UNUSED, "context", UNUSED_CONTEXT,
                                                 NULL};
    if (!sdk_begin(r, &SLIMMING, item, complaint))
        return NULL;
    struct tree *call = r->doc.root;
    const struct tree *const contexts[] = {tree_object_get(call, "context"),
                                           context_of_batch(r, b)};
    const char *type = tree_string_value(tree_object_get(call, "type"));
    if (!type)
        type = b->type ? b->type : "";
    sdk_add_identity(r, "userId", r->user, tree_object_get(call, "userId"));
    sdk_add_identity(r, "anonymousId", r->anonymous, tree_object_get(call, "anonymousId"));
    read_external_ids(r, in_context(contexts, "externalIds"));
    read_external_ids(r, in_context(contexts, "externalId")); /* RudderStack */
    if (!read_by_type(r, call, type))
        return NULL;
    read_context_traits(r, call, type, in_context(contexts, "traits"));
    read_device(r, tree_object_get(in_context(contexts, "device"), "id"));
    read_message_id(r, call, type);
    read_time(r, call, b->sent_ms);
    return sdk_finish(r);
}
