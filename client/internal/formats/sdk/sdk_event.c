#include "sdk_internal.h"

#include <base/coded.h>
#include <base/hash.h>

#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

enum {
    REASON_MAX = 160,
    /* The event's other parts take the rest of EVENT_MAX_SIZE. */
    ROOM_BYTES = EVENT_MAX_SIZE - SDK_IGNORED_MAX * REASON_MAX - 1024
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
    arena_close(&r->context_arena);
    sdk_details_close(&r->details);
    sdk_table_close(&r->twins);
    sdk_table_close(&r->presets);
    buf_free(&r->lines);
    free(r);
}

void sdk_reader_set_batch(struct sdk_reader *r, const struct sdk_batch *b)
{
    sdk_details_close(&r->details);
    r->details = (struct sdk_details){.items = b->rest};
    sdk_table_close(&r->twins);
    r->twins.seed = r->presets.seed = r->rules.places ? sdk_places_seed(r->rules.places) : 0;
    r->context = NULL;
    arena_reset(&r->context_arena);
}

bool sdk_reader_is_mini_program(const struct sdk_reader *r)
{
    return r->is_mini_program;
}

struct bytes sdk_reader_token(const struct sdk_reader *r)
{
    return r->token.len > 0 || !r->context ? r->token : r->context_token;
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

void sdk_leave_out(struct sdk_reader *r, const char *fmt, ...)
{
    va_list args;
    char text[REASON_MAX];
    if (r->event.n_ignored == SDK_IGNORED_MAX)
        return;
    va_start(args, fmt);
    (void)vsnprintf(text, sizeof text, fmt, args);
    va_end(args);
    for (size_t i = 0; sdk_is_in_line(r) && i < r->event.n_ignored; i++) {
        if (strcmp(r->ignored[i].data, text) == 0) /* an earlier line had it too */
            return;
    }
    size_t len = strlen(text);
    char *kept = sdk_allocate(r, len + 1, 1);
    if (kept)
        r->ignored[r->event.n_ignored++] = (struct oneid_str){memcpy(kept, text, len + 1), len};
}

bool sdk_take_room(struct sdk_reader *r, size_t size)
{
    if (size >= r->room_bytes)
        return false;
    r->room_bytes -= size + 1;
    return true;
}

/* --- the message id --- */

/* NOLINTNEXTLINE(misc-no-recursion): the parser bounds the depth */
uint64_t sdk_hash_without(struct tree *object, const char *const *keys)
{
    const char *key;
    struct tree *v;
    uint64_t sum = 0;
    tree_object_foreach(object, key, v)
    {
        if (!sdk_is_among(key, keys))
            sum += sdk_hash(v, hash64(bytes_of_str(key)));
    }
    return sum;
}

/* NOLINTNEXTLINE(misc-no-recursion): the parser bounds the depth */
uint64_t sdk_hash(struct tree *v, uint64_t seed)
{
    uint64_t bits = 0;
    if (tree_is_string(v)) {
        bits = hash64(bytes_of(tree_string_value(v), tree_string_length(v)));
    } else if (tree_is_integer(v)) {
        bits = (uint64_t)tree_integer_value(v);
    } else if (tree_is_real(v)) {
        double real = tree_real_value(v);
        memcpy(&bits, &real, sizeof bits);
    } else if (tree_is_object(v)) {
        bits = sdk_hash_without(v, NULL);
    }
    for (size_t i = 0; i < tree_array_size(v); i++)
        bits = sdk_hash(tree_array_get(v, i), bits);
    return hash_u64(hash_u64(seed + 1 + (v ? v->kind : TREE_NULL)) ^ bits);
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

/* The first of its kind keeps the hash, so it is a copy of one that came alone. A request that is
 * sent again has its twins in the same order. */
void sdk_set_content_id(struct sdk_reader *r, uint64_t hash)
{
    int64_t *before = r->details.items.len ? sdk_table_at(&r->twins, hash) : &(int64_t){0};
    r->is_out_of_memory |= !before;
    if (before && (*before)++ > 0)
        hash = hash_u64(hash + hash_u64((uint64_t)*before));
    sdk_set_hashed_id(r, hash);
}

/* --- the event --- */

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

static bool parse(struct sdk_reader *r, const struct sdk_slimming *how, struct bytes item)
{
    if (item.len > EVENT_TEXT_MAX)
        return sdk_complain(r->complaint, COMPLAINT_TOO_LONG);
    struct bytes slim = sdk_slim(r, how, item);
    r->slimmed = item;
    if (slim.len > 0 &&
        document_parse(&r->doc, &r->arena, slim, DOCUMENT_LAST_KEY_WINS, &(struct complaint){0}))
        return true;
    r->slimmed.len = 0;
    if (document_parse(&r->doc, &r->arena, item, DOCUMENT_LAST_KEY_WINS, r->complaint))
        return true;
    struct bytes mended = null_for_non_finite(r, item);
    if (mended.len == 0)
        return false;
    *r->complaint = (struct complaint){0};
    sdk_leave_out(r, CODED(sdk_not_finite, "NaN and Infinity are not JSON; they count as null"));
    return document_parse(&r->doc, &r->arena, mended, DOCUMENT_LAST_KEY_WINS, r->complaint);
}

struct tree *sdk_whole_item(struct sdk_reader *r)
{
    struct document whole;
    if (r->slimmed.len == 0 || !document_parse(&whole, &r->arena, r->slimmed,
                                               DOCUMENT_LAST_KEY_WINS, &(struct complaint){0}))
        return r->doc.root;
    (void)document_take_token(&whole);
    return whole.root;
}

bool sdk_begin(struct sdk_reader *r, const struct sdk_slimming *how, struct bytes item,
               struct complaint *complaint)
{
    arena_reset(&r->arena);
    *complaint = (struct complaint){0};
    r->complaint = complaint;
    r->event = (struct oneid_event){.size = sizeof r->event,
                                    .source = oneid_str_of(r->rules.source),
                                    .keeps_rest = r->rules.keeps_rest ? 1 : 2,
                                    .ids = r->ids,
                                    .current = r->current,
                                    .ignored = r->ignored};
    r->declared = NULL;
    r->effect = EFFECT_NONE;
    r->skipped = NULL;
    r->replaces_sets = r->is_mini_program = false;
    r->sender_ms = r->corrected_ms = 0;
    r->lines.len = 0;
    r->has_lost_figures = r->has_vague_line = false;
    r->traits = r->counters = r->fields = (struct sdk_values){0};
    r->room_bytes = ROOM_BYTES;
    r->is_out_of_memory = false;
    r->user = sdk_user_namespace(&r->rules);
    r->anonymous = sdk_anonymous_namespace(&r->rules);
    bool ok = parse(r, how, item);
    r->has_met_garbage |= !ok;
    if (ok)
        r->token = document_take_token(&r->doc);
    if (ok && r->doc.is_mended)
        sdk_leave_out(r, DOCUMENT_MENDED);
    return ok;
}

const struct oneid_event *sdk_finish(struct sdk_reader *r)
{
    struct oneid_event *e = &r->event;
    sdk_guard_anonymous(r);
    sdk_finish_sets(r);
    sdk_finish_time(r);
    if (!sdk_finish_order(r) && !r->is_out_of_memory)
        return NULL;
    if (r->is_out_of_memory || e->n_ids == 0) {
        (void)sdk_complain(r->complaint, r->is_out_of_memory
                                             ? COMPLAINT_NO_MEMORY
                                             : CODED(sdk_no_identity,
                                                     "no identity: a user id or an anonymous id is "
                                                     "expected, in a namespace of the schema"));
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
