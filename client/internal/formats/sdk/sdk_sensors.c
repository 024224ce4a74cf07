#include "sdk_internal.h"

#include <base/coded.h>
#include <base/hash.h>
#include <base/text.h>
#include <formats/gzip.h>

#include <math.h>
#include <stdio.h>

/* --- the request --- */

static bool find_parameter(struct bytes form, const char *start, struct bytes *value)
{
    size_t n = strlen(start);
    while (form.len > 0) {
        const uint8_t *end = memchr(form.data, '&', form.len);
        size_t len = end ? (size_t)(end - form.data) : form.len;
        if (len >= n && memcmp(form.data, start, n) == 0) {
            *value = bytes_of(form.data + n, len - n);
            return true;
        }
        len += end != NULL;
        form = bytes_of(form.data + len, form.len - len);
    }
    return false;
}

/* Of both alphabets. A space was a "+" that a proxy has decoded. */
static int base64_digit(int c)
{
    if (c >= 'A' && c <= 'Z')
        return c - 'A';
    if (c >= 'a' && c <= 'z')
        return c - 'a' + 26;
    if (c >= '0' && c <= '9')
        return c - '0' + 52;
    if (c == '+' || c == '-' || c == ' ')
        return 62;
    return c == '/' || c == '_' ? 63 : -1;
}

/* Decodes percent-encoded base64. */
static bool decode(struct bytes text, struct buf *out)
{
    unsigned bits = 0, n_bits = 0;
    for (size_t i = 0; i < text.len; i++) {
        int c = text.data[i];
        if (c == '%' && i + 2 < text.len) {
            int high = ascii_hex_value(text.data[i + 1]), low = ascii_hex_value(text.data[i + 2]);
            c = high < 0 || low < 0 ? 0 : high * 16 + low;
            i += 2;
        }
        if (c == '=' || c == '\r' || c == '\n')
            continue;
        int digit = base64_digit(c);
        if (digit < 0)
            return false;
        bits = (bits & 0xFF) << 6 | (unsigned)digit;
        n_bits += 6;
        if (n_bits >= 8) {
            n_bits -= 8;
            buf_put_u8(out, (uint8_t)(bits >> n_bits));
        }
    }
    return true;
}

/* Replaces gzip data by its content. The magic number decides, because senders forget `gzip=1`. */
static enum error_code unpack(struct buf *text, size_t max)
{
    if (!gzip_is_packed(buf_bytes(text)))
        return text->len <= max ? ERR_OK : ERR_TOO_LARGE;
    struct buf packed = *text;
    *text = (struct buf){0};
    enum error_code rc = gzip_unpack(buf_bytes(&packed), max, text);
    buf_free(&packed);
    return rc;
}

bool sensors_open(struct bytes form, size_t max, struct buf *text, struct sdk_batch *out,
                  struct complaint *complaint)
{
    struct bytes data;
    *complaint = (struct complaint){0};
    *out = (struct sdk_batch){0};
    if (!find_parameter(form, "data_list=", &data) && !find_parameter(form, "data=", &data))
        return sdk_complain(complaint,
                            CODED(sdk_data_missing, "the parameter data or data_list is expected"));
    if (!decode(data, text))
        return sdk_complain(complaint, CODED(sdk_data_not_base64, "data: base64 is expected"));
    enum error_code rc = unpack(text, max);
    if (rc != ERR_OK)
        return sdk_complain(complaint,
                            rc == ERR_TOO_LARGE
                                ? CODED(sdk_data_too_large, "data: too large; send smaller batches")
                                : CODED(sdk_data_damaged, "data: the gzip stream is damaged"));
    return sdk_batch_of_json(buf_bytes(text), out) ||
           sdk_complain(complaint, CODED(sdk_data_not_json,
                                         "data: JSON is expected; turn the SDK's encryption off"));
}

/* --- one record --- */

/* Server SDKs and old ones send no `identities`. */
static void read_distinct_id(struct sdk_reader *r, const struct tree *record, const struct tree *id,
                             bool is_signup)
{
    const struct tree *login = tree_object_get(record, "login_id");
    const struct tree *flag =
        tree_object_get(tree_object_get(record, "properties"), "$is_login_id");
    if (login && !tree_is_null(login))
        sdk_add_identity(r, "login_id", r->user, login);
    else if (is_signup || tree_is_true(flag))
        sdk_add_identity(r, "login_id", r->user, id);
    else
        sdk_add_identity(r, "distinct_id", r->anonymous, id);
}

/* The events of Java's UserEventSchema name the person among their properties. `user_id` is then a
 * number of Sensors' own database. */
static const struct tree *find_person(struct sdk_reader *r, const struct tree *record)
{
    static const char *const KEYS[] = {"identities", "distinct_id", "user_id", NULL};
    if (tree_object_get(record, "distinct_id") || tree_object_get(record, "identities") ||
        !tree_object_get(record, "schema"))
        return record;
    r->skipped = KEYS;
    return tree_object_get(record, "properties");
}

static void read_identities(struct sdk_reader *r, const struct tree *record, bool is_signup)
{
    const struct tree *who = find_person(r, record), *id = tree_object_get(who, "distinct_id");
    struct tree *identities = tree_object_get(who, "identities"), *v;
    const char *key,
        *library =
            tree_string_value(tree_object_get(tree_object_get(record, "properties"), "$lib"));
    r->is_mini_program = library && strstr(library, "Mini"); /* MiniProgram, AlipayMini, ... */
    tree_object_foreach(identities, key, v)
    {
        if (strcmp(key, "$identity_distinct_id") == 0)
            sdk_add_identity(r, "distinct_id", r->anonymous, v);
        else
            sdk_add_identity(r, key, sdk_sensors_namespace(r, key), v);
    }
    if (tree_object_size(identities) == 0)
        read_distinct_id(r, record, id, is_signup);
    /* Server SDKs go on to name the user by this id, mostly without $is_login_id. */
    if (is_signup)
        sdk_add_identity(r, "distinct_id", r->anonymous, id);
    sdk_add_identity(r, "anonymous_id", r->anonymous, tree_object_get(record, "anonymous_id"));
    if (is_signup)
        sdk_add_identity(r, "original_id", r->anonymous, tree_object_get(record, "original_id"));
}

/* The record must link nothing. It keeps one identity, so that the cluster lists it. */
static void decline(struct sdk_reader *r, const char *type, const char *command)
{
    r->event.n_ids = r->event.n_ids > 0;
    sdk_leave_out(r, CODED(sdk_use_command, "%s: not applied; use oneidctl %s"), type, command);
}

static bool takes_lines(const struct schema_event *e)
{
    return e && e->lines;
}

/* True if the record is an item of an order whose event has lines. Lists it if that order is not
 * in the request. */
static bool take_as_detail(struct sdk_reader *r, struct bytes item, const char *name)
{
    char order[2 * NAME_MAX_LEN];
    size_t stem = sdk_details_stem(bytes_of_str(name));
    if (stem == 0 || stem >= sizeof order)
        return false;
    (void)snprintf(order, stem + 1, "%s", name);
    struct sdk_call own = sdk_find_call(r, name);
    if (own.event || !own.name[0] || !takes_lines(sdk_find_call(r, order).event))
        return false;
    const struct sdk_part *part = sdk_details_find(&r->details, item);
    if (!part || !part->is_joined)
        sdk_leave_out(
            r,
            CODED(sdk_line_needs_order, "event: '%s' is a line only in one request with its '%s'"),
            document_show(name).text, document_show(order).text);
    return true;
}

/* A detail that cannot be parsed is refused when its own turn comes. */
static void add_details(struct sdk_reader *r, struct bytes item)
{
    const struct sdk_part *order = sdk_details_find(&r->details, item);
    const struct document own = r->doc;
    struct complaint unused;
    for (size_t i = order ? order->first : 0; order && i < order->end; i++) {
        const struct sdk_part *p = sdk_details_at(&r->details, i);
        arena_reset(&r->detail_arena);
        if (!p->is_detail || p->item.len > EVENT_TEXT_MAX ||
            !document_parse(&r->doc, &r->detail_arena, p->item, DOCUMENT_LAST_KEY_WINS, &unused))
            continue;
        const char *name = tree_string_value(tree_object_get(r->doc.root, "event"));
        if (name && sdk_find_call(r, name).name[0]) /* else the mapping leaves it out */
            sdk_add_line(r, tree_object_get(r->doc.root, "properties"));
    }
    r->doc = own;
}

static bool read_by_type(struct sdk_reader *r, struct bytes item, const struct tree *record,
                         const char *type)
{
    static const char *const PROFILE[] = {[SDK_SET] = "profile_set",
                                          [SDK_SET_ONCE] = "profile_set_once",
                                          [SDK_INCREMENT] = "profile_increment",
                                          [SDK_APPEND] = "profile_append",
                                          [SDK_UNSET] = "profile_unset"};
    struct tree *properties = tree_object_get(record, "properties");
    const char *name = tree_string_value(tree_object_get(record, "event"));
    bool is_track = strcmp(type, "track") == 0;
    for (enum sdk_use use = SDK_SET; use <= SDK_UNSET; use++) {
        if (strcmp(type, PROFILE[use]) == 0) {
            sdk_add_values(r, use, properties);
            return true;
        }
    }
    if (is_track && (!name || !name[0]))
        return sdk_complain(r->complaint, CODED(sdk_record_needs_event,
                                                "event: a track record needs the event's name"));
    if (is_track || strcmp(type, "track_signup") == 0 || strcmp(type, "track_id_bind") == 0) {
        sdk_set_name(r, name ? name : type, is_track && !take_as_detail(r, item, name));
        sdk_add_values(r, SDK_FIELDS, properties);
        if (takes_lines(r->declared) && r->lines.len == 0)
            add_details(r, item);
    } else if (strcmp(type, "track_id_unbind") == 0) {
        decline(r, type, "free");
    } else if (strcmp(type, "profile_delete") == 0) {
        decline(r, type, "erase");
    } else {
        return sdk_complain(r->complaint,
                            CODED(sdk_record_type, "type: a track or profile record is expected"));
    }
    return true;
}

static void read_message_id(struct sdk_reader *r, struct tree *record)
{
    static const char *const PER_ATTEMPT[] = {"_flush_time", NULL};
    static const char *const PARTS[] = {"_track_id", "time", "distinct_id", "event", "type"};
    const struct tree *track_id = tree_object_get(record, "_track_id");
    uint64_t hash = 0;
    if (!track_id || tree_is_null(track_id)) {
        sdk_set_content_id(r, sdk_hash_without(sdk_whole_item(r), PER_ATTEMPT));
        return;
    }
    for (size_t i = 0; i < sizeof PARTS / sizeof *PARTS; i++)
        hash = sdk_hash(tree_object_get(record, PARTS[i]), hash);
    sdk_set_hashed_id(r, hash);
}

/* 0: it is no time. */
static msec_t ms_of(const struct tree *v)
{
    double ms = tree_number_value(v);
    return fabs(ms) < 9e15 ? (msec_t)ms : 0;
}

/* False: the text is long, or has an escape. */
static bool copy_name(struct bytes text, char out[NAME_MAX_LEN + 1])
{
    if (text.len > NAME_MAX_LEN || memchr(text.data, '\\', text.len))
        return false;
    memcpy(out, text.data, text.len);
    out[text.len] = '\0';
    return true;
}

/* The SDKs add dozens of their own properties to each event. */
static bool is_unused_preset(struct sdk_reader *r, struct bytes event, struct bytes key)
{
    enum { UNKNOWN, USED, UNUSED, VERDICTS_MAX = 4096 };
    char call[NAME_MAX_LEN + 1], name[NAME_MAX_LEN + 1];
    if (key.data[0] != '$' || event.len < 2 || r->presets.n == VERDICTS_MAX)
        return false;
    int64_t *verdict = sdk_table_at(&r->presets, hash64_seed(key, hash64(event)));
    if (verdict && *verdict == UNKNOWN) {
        bool is_unused = copy_name(bytes_of(event.data + 1, event.len - 2), call) &&
                         copy_name(key, name) && strcmp(name, "$is_login_id") != 0 &&
                         strcmp(name, "$lib") != 0 && sdk_ignores_property(r, call, name);
        *verdict = is_unused ? UNUSED : USED;
    }
    return verdict && *verdict == UNUSED;
}

const struct oneid_event *sensors_read(struct sdk_reader *r, struct bytes item,
                                       struct complaint *complaint)
{
    static const char *const UNUSED[] = {"lib", NULL}, *const NONE[] = {NULL};
    static const struct sdk_slimming SLIMMING = {"_track_id", UNUSED, "properties", NONE,
                                                 is_unused_preset};
    if (!sdk_begin(r, &SLIMMING, item, complaint))
        return NULL;
    struct tree *record = r->doc.root;
    const struct tree *time = tree_object_get(record, "time");
    const char *type = tree_string_value(tree_object_get(record, "type"));
    type = type ? type : "";
    read_identities(r, record, strcmp(type, "track_signup") == 0);
    if (!read_by_type(r, item, record, type))
        return NULL;
    read_message_id(r, record);
    if (tree_is_string(time))
        sdk_set_time_text(r, document_str(time));
    else
        sdk_set_time(r, ms_of(time), ms_of(tree_object_get(record, "_flush_time")));
    return sdk_finish(r);
}
