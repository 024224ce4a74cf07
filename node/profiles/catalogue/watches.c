/* The watches of this shard: rows 'w' name, in RAM as a short list. A watch ends with its segment
 * or one of its fields, by WATCH_STOP, or after watch_idle_days without a request. */
#include "machine_internal.h"

#include <proto/watch.h>
#include <segment/expand.h>

#include <ctype.h>

/* In the second version the fields follow. A watch on consenting members has its segment and its
 * consent in their place. The third is of a watch that has not begun, with `filled` before them. */
enum { ROW_VERSION = 1, ROW_VERSION_FIELDS = 2, ROW_VERSION_FILLING = 3 };
enum { BELOW_ALL_ONE_IDS = 1 };
enum { WATCHES_OLD_MAX = 64 }; /* before RULES_CAMPAIGNS */
enum { ID_PLACES = 4 };        /* that only a watch on one namespace may take */
enum { LISTED_BYTES = 120 };   /* of fields in an error */

_Static_assert((int)WATCH_FIELDS_MARK == (int)INDEX_WATCH_FIELDS_MARK &&
                   (int)WATCH_FIELDS_MAX == (int)INDEX_WATCH_FIELDS_MAX,
               "the index knows a watch on fields as the wire does");

static struct bytes key_of_watch(struct machine *m, struct bytes name)
{
    buf_reset(&m->key);
    buf_put_u8(&m->key, KIND_WATCH);
    buf_put(&m->key, name.data, name.len);
    return buf_bytes(&m->key);
}

static struct bytes name_of(const struct machine_watch *w)
{
    return bytes_of(w->name, w->len);
}

static bool is_of_consenting(struct bytes name)
{
    return name.len > 0 && name.data[0] == WATCH_CONSENTING_MARK;
}

static void put_row(struct machine *m, const struct machine_watch *w)
{
    buf_reset(&m->row);
    buf_put_u8(&m->row, w->filled       ? ROW_VERSION_FILLING
                        : w->fields.len ? ROW_VERSION_FIELDS
                                        : ROW_VERSION);
    buf_put_zigzag(&m->row, w->asked);
    if (w->filled)
        buf_put_u64(&m->row, w->filled);
    buf_put(&m->row, w->fields.data, w->fields.len);
    store_put(m->o.store, key_of_watch(m, name_of(w)), buf_bytes(&m->row));
}

static struct machine_watch *find(struct machine *m, struct bytes name)
{
    for (size_t i = 0; i < m->watches.n; i++)
        if (bytes_equal(name_of(&m->watches.list[i]), name))
            return &m->watches.list[i];
    return NULL;
}

static struct machine_watch *add(struct machine *m, struct bytes name, struct bytes fields)
{
    struct machine_watch *w = &m->watches.list[m->watches.n++];
    *w = (struct machine_watch){.len = (uint8_t)name.len};
    memcpy(w->name, name.data, name.len);
    buf_put(&w->fields, fields.data, fields.len);
    m->watches.generation++;
    return w;
}

static void end_watch(struct machine *m, size_t i)
{
    struct machine_watches *ws = &m->watches;
    store_del(m->o.store, key_of_watch(m, name_of(&ws->list[i])));
    buf_free(&ws->list[i].fields);
    memmove(&ws->list[i], &ws->list[i + 1], (ws->n - i - 1) * sizeof *ws->list);
    ws->n--;
    ws->generation++;
}

size_t watch_rows_count_segments(const struct machine *m)
{
    size_t n = 0;
    for (size_t i = 0; i < m->watches.n; i++)
        n += !index_watch_is_of_fields(name_of(&m->watches.list[i]));
    return n;
}

/* --- fields --- */

/* The length of the word that begins a field. The rest may have values, which no error shows. */
static int word_length(struct bytes field)
{
    size_t n = 0;
    while (n < field.len &&
           (field.data[n] >= 0x80 || field.data[n] == '_' || isalnum(field.data[n])))
        n++;
    return n <= NAME_MAX_LEN ? (int)n : 0;
}

/* Appends each field as `bytes`, with its computed traits and saved segments written out. */
static enum error_code expand_fields(const struct machine *m, struct bytes fields, struct buf *out,
                                     struct error *err)
{
    struct arena arena = {0};
    struct error why;
    enum error_code code = ERR_OK;
    for (struct reader r = reader_of(fields); code == ERR_OK && r.ok && reader_left(&r) > 0;) {
        struct bytes field = reader_bytes(&r), text;
        code = catalogue_expand_measure(m->catalogue, field, m->o.schema, &arena, &text, &why);
        if (code == ERR_UNKNOWN_NAME && schema_namespace_by_name(m->o.schema, field))
            (void)error_set(&why, code, "expected a trait, found an identity; write id(%.*s)",
                            (int)field.len, (const char *)field.data);
        if (code != ERR_OK)
            (void)error_set(err, code, "field '%.*s': %s", word_length(field),
                            field.len ? (const char *)field.data : "", why.msg);
        else if (out->len + text.len > SEGMENT_TEXT_MAX)
            code =
                error_set(err, ERR_TOO_LARGE,
                          "the fields have more than 64 KiB with their definitions: watch fewer");
        else
            buf_put_bytes(out, text);
    }
    arena_close(&arena);
    return code;
}

static enum error_code try_fields(const struct machine *m, struct bytes fields, struct error *err)
{
    struct buf texts = {0};
    enum error_code code = expand_fields(m, fields, &texts, err);
    buf_free(&texts);
    return code;
}

static bool is_name(const struct measure *m)
{
    if (m->kind == MEASURE_JOIN)
        return is_name(m->operands[0]);
    if (m->condition)
        return m->kind == MEASURE_EXPIRING ? m->condition->is_pending
                                           : m->condition->kind == EXPR_CONSENT;
    return m->kind == MEASURE_TRAIT || m->kind == MEASURE_LEVEL || m->kind == MEASURE_COMPUTED ||
           m->kind == MEASURE_IDS;
}

/* The shard's writer evaluates a watch, and no limit of a query's cost holds there. So any reader
 * may watch a name, but only an admin gives it a meaning. */
static enum error_code check_names(const struct machine *m, const struct command *c,
                                   struct error *err)
{
    const struct expr_scope scope = catalogue_scope(m->catalogue, m->o.schema);
    struct arena arena = {0};
    enum error_code code = ERR_OK;
    for (size_t i = 0; code == ERR_OK && i < c->n_fields; i++) {
        struct measure *field;
        code = measure_parse_watched(c->fields[i], &scope, &arena, &field, err);
        if (code == ERR_OK)
            code = rules_require(machine_rules(m), measure_least_rules(field), "the field", err);
        if (code == ERR_OK && !is_name(field))
            code = error_set(
                err, ERR_INVALID,
                CODED(
                    bad_watched_field,
                    "a watched field must be a trait, a counter, level or a computed trait, or "
                    "id(), consent() or pending(): name the measure with `oneidctl trait define`"));
    }
    arena_close(&arena);
    return code;
}

/* --- opening --- */

static bool load_row(void *ctx, struct bytes key, struct bytes value)
{
    struct machine *m = ctx;
    struct reader r = reader_of(value);
    uint8_t form = reader_u8(&r);
    int64_t asked = reader_zigzag(&r);
    struct bytes name = bytes_of(key.data + 1, key.len - 1);
    bool has_fields = index_watch_is_of_fields(name) || is_of_consenting(name);
    bool is_filling = form == ROW_VERSION_FILLING && index_watch_is_of_fields(name);
    uint8_t version = is_filling ? form : has_fields ? ROW_VERSION_FIELDS : ROW_VERSION;
    one_id filled = is_filling ? reader_u64(&r) : 0;
    struct bytes fields = reader_take(&r, has_fields ? reader_left(&r) : 0);
    if (!machine_knows_row(m, value, version, "watch") || !r.ok || form != version ||
        has_fields != (fields.len > 0) || name.len == 0 || name.len > NAME_MAX_LEN ||
        m->watches.n == INDEX_WATCHES_MAX) {
        machine_damaged(m, "watch");
        return false;
    }
    struct machine_watch *w = add(m, name, fields);
    w->asked = (int32_t)asked;
    w->filled = filled;
    return true;
}

void watch_rows_load(struct machine *m)
{
    store_scan(m->o.store, kind_key(KIND_WATCH), load_row, m);
}

void watch_rows_close(struct machine *m)
{
    for (size_t i = 0; i < m->watches.n; i++)
        buf_free(&m->watches.list[i].fields);
}

/* --- commands --- */

/* A shard whose catalogue lags cannot tell a new segment from a missing one; the authority can. */
static enum error_code check_segment(struct machine *m, struct bytes name, struct error *err)
{
    struct bytes text;
    if (!catalogue_find(m->catalogue, name) && m->o.shard != SEGMENTS_AUTHORITY)
        return error_set(err, ERR_BUSY, "this shard has no such saved segment yet");
    return catalogue_expand(m->catalogue, name, m->o.schema, &m->scratch, &text, err);
}

/* The same holds for the rules and for computed traits. */
static enum error_code check_fields(const struct machine *m, const struct command *c,
                                    struct bytes fields, struct error *err)
{
    struct watch_name name = watch_name_of_fields(c->fields, c->n_fields);
    if (c->n_fields > WATCH_FIELDS_MAX ||
        !bytes_equal(c->name, bytes_of(name.bytes, sizeof name.bytes)))
        return error_set(err, ERR_MALFORMED, "the name of the watch is not that of its fields");
    enum error_code code =
        rules_require(machine_rules(m), RULES_MEASURES, "a watch on fields", err);
    if (code == ERR_OK)
        code = try_fields(m, fields, err);
    if (code == ERR_OK)
        code = check_names(m, c, err);
    if (code != ERR_OK && m->o.shard != SEGMENTS_AUTHORITY)
        return error_set(err, ERR_BUSY, "this shard has no such fields yet");
    return code;
}

static enum error_code check_consenting(struct machine *m, const struct command *c,
                                        struct error *err)
{
    struct watch_name name = {0};
    if (c->n_fields == 2)
        name = watch_name_of_consenting(c->fields[0], c->fields[1]);
    if (!bytes_equal(c->name, bytes_of(name.bytes, sizeof name.bytes)))
        return error_set(err, ERR_MALFORMED, "the name of the watch is not that of its consent");
    enum error_code code =
        rules_require(machine_rules(m), RULES_PROGRAMME, "a watch with a consent", err);
    if (code == ERR_OK)
        code = check_segment(m, c->fields[0], err);
    if (code == ERR_OK && !schema_consent_by_name(m->o.schema, c->fields[1]))
        code = error_set(err, ERR_INVALID,
                         "the cluster's schema lacks this consent; see `oneidctl schema apply`");
    if (code != ERR_OK && m->o.shard != SEGMENTS_AUTHORITY)
        return error_set(err, ERR_BUSY, "this shard has no such segment or consent yet");
    return code;
}

/* A watch on just the field of an automation has a place of its own among the watches on fields. */
static bool is_of_automation(const struct machine *m, struct bytes fields)
{
    struct reader r = reader_of(fields);
    return catalogue_automation(m->catalogue, reader_bytes(&r)).len > 0 && reader_left(&r) == 0;
}

/* So has a watch on just one namespace, which a SQL feed needs to see merges. */
static bool is_of_ids(const struct machine *m, struct bytes name, const struct buf *fields)
{
    struct reader r = reader_of(buf_bytes(fields));
    return machine_rules(m) >= RULES_ONE_MODEL && index_watch_is_of_fields(name) &&
           watch_field_names_ids(reader_bytes(&r), &(struct bytes){0}) && reader_left(&r) == 0;
}

static bool takes_field_place(const struct machine *m, struct bytes name, const struct buf *fields)
{
    return index_watch_is_of_fields(name) && !is_of_automation(m, buf_bytes(fields)) &&
           !is_of_ids(m, name, fields);
}

/* A watch is stopped by its fields, and nothing else lists them. */
static enum error_code refuse_fields(const struct machine *m, struct error *err)
{
    struct bytes fields = {0};
    struct buf list = {0};
    int32_t asked = INT32_MAX;
    for (const struct machine_watch *w = m->watches.list; w < m->watches.list + m->watches.n; w++) {
        if (takes_field_place(m, name_of(w), &w->fields) && w->asked < asked) {
            fields = buf_bytes(&w->fields);
            asked = w->asked;
        }
    }
    for (struct reader r = reader_of(fields); r.ok && reader_left(&r) > 0;) {
        struct bytes field = reader_bytes(&r);
        bool fits = list.len + field.len < LISTED_BYTES;
        buf_put(&list, ",", list.len > 0);
        buf_put(&list, fits ? (const void *)field.data : "...", fits ? field.len : 3);
        if (!fits)
            break;
    }
    (void)error_set(err, ERR_TOO_LARGE,
                    "there are %d watches on fields already: stop one, such as that on %.*s",
                    INDEX_FIELD_WATCHES_MAX, (int)list.len, (const char *)list.data);
    buf_free(&list);
    return ERR_TOO_LARGE;
}

static enum error_code check_room(const struct machine *m, struct bytes name,
                                  const struct buf *fields, struct error *err)
{
    int most = machine_rules(m) < RULES_CAMPAIGNS ? WATCHES_OLD_MAX : INDEX_WATCHES_MAX;
    int reserved = machine_rules(m) < RULES_ONE_MODEL || is_of_ids(m, name, fields) ? 0 : ID_PLACES;
    size_t taken = 0;
    for (const struct machine_watch *w = m->watches.list; w < m->watches.list + m->watches.n; w++) {
        taken += takes_field_place(m, name_of(w), &w->fields);
        reserved -= reserved > 0 && is_of_ids(m, name_of(w), &w->fields);
    }
    most -= reserved;
    if (m->watches.n >= (size_t)most)
        return error_set(err, ERR_TOO_LARGE, "%d segments are watched already: stop a watch first",
                         most);
    if (takes_field_place(m, name, fields) && taken >= INDEX_FIELD_WATCHES_MAX)
        return refuse_fields(m, err);
    return ERR_OK;
}

/* A first watch on a namespace begins once all profiles have their digests. Each WATCH_START reads
 * a page of them. So all replicas begin in the same entry, and a repeated command is no waste. */
static void fill(struct machine *m, struct machine_watch *w, struct reply *out)
{
    w->filled = followed_fill(m, w->filled);
    if (w->filled == 0) {
        m->watches.generation++;
        return;
    }
    reply_fail(out, ERR_BUSY, "the shard is reading its profiles for this watch");
    out->cursor = w->filled;
}

void watch_start(struct machine *m, const struct command *c, struct arena *arena, struct reply *out)
{
    struct error err;
    struct buf fields = {0};
    for (size_t i = 0; i < c->n_fields; i++)
        buf_put_bytes(&fields, c->fields[i]);
    enum error_code code = is_of_consenting(c->name) ? check_consenting(m, c, &err)
                           : c->n_fields > 0         ? check_fields(m, c, buf_bytes(&fields), &err)
                                                     : check_segment(m, c->name, &err);
    struct machine_watch *w = find(m, c->name);
    bool is_new = !w;
    if (code == ERR_OK && is_new)
        code = check_room(m, c->name, &fields, &err);
    bool fills = code == ERR_OK && machine_rules(m) >= RULES_BOUNDED &&
                 (is_new ? followed_lacks(m, buf_bytes(&fields)) : w->filled != 0);
    if (fills)
        followed_sync(m);
    if (code == ERR_OK && is_new) {
        w = add(m, c->name, buf_bytes(&fields));
        w->filled = fills ? BELOW_ALL_ONE_IDS : 0;
    }
    buf_free(&fields);
    if (code != ERR_OK) {
        reply_fail_copy(out, code, err.msg, arena);
        return;
    }
    *out = (struct reply){.status = REPLY_OK};
    if (fills)
        fill(m, w, out);
    if (is_new || fills || w->asked != m->today) {
        w->asked = m->today;
        put_row(m, w);
    }
}

void watch_stop(struct machine *m, const struct command *c, struct arena *arena, struct reply *out)
{
    (void)arena;
    const struct machine_watch *w = find(m, c->name);
    if (w)
        end_watch(m, (size_t)(w - m->watches.list));
    *out = (struct reply){.status = REPLY_OK};
}

/* --- changes of the catalogue and the day --- */

static bool has_lost_subject(const struct machine *m, const struct machine_watch *w)
{
    struct reader parts = reader_of(buf_bytes(&w->fields));
    if (is_of_consenting(name_of(w)))
        return !catalogue_find(m->catalogue, reader_bytes(&parts)) ||
               !schema_consent_by_name(m->o.schema, reader_bytes(&parts));
    if (w->fields.len > 0)
        return try_fields(m, buf_bytes(&w->fields), NULL) == ERR_UNKNOWN_NAME;
    return !catalogue_find(m->catalogue, name_of(w));
}

void watch_rows_segments_changed(struct machine *m)
{
    for (size_t i = m->watches.n; i-- > 0;)
        if (has_lost_subject(m, &m->watches.list[i]))
            end_watch(m, i);
    if (m->watches.n > 0)
        m->watches.generation++;
}

/* A watch that began before the first DAY counts from there. */
void watch_rows_day_moved(struct machine *m)
{
    for (size_t i = m->watches.n; i-- > 0;) {
        struct machine_watch *w = &m->watches.list[i];
        if (w->asked == 0) {
            w->asked = m->today;
            put_row(m, w);
        } else if ((int64_t)m->today - w->asked > (int64_t)m->o.watch_idle_days) {
            end_watch(m, i);
        }
    }
}

/* --- for the index --- */

uint64_t machine_watch_generation(const struct machine *m)
{
    return m->watches.generation;
}

/* An expression that has become too large to expand is passed unexpanded. The index refuses to
 * evaluate it and reports that to readers. */
static struct bytes text_of_segment(const struct machine *m, struct bytes name, struct arena *arena)
{
    const struct catalogue_entry *e = catalogue_find(m->catalogue, name);
    struct bytes text;
    if (catalogue_expand(m->catalogue, name, m->o.schema, arena, &text, NULL) == ERR_OK)
        return text;
    return e ? segment_text(e->segment) : bytes_of(NULL, 0);
}

/* It is empty if they cannot be expanded, with the same outcome. */
static struct bytes text_of_fields(const struct machine *m, struct bytes fields,
                                   struct arena *arena)
{
    struct buf texts = {0};
    bool is_whole = expand_fields(m, fields, &texts, NULL) == ERR_OK;
    struct bytes text = is_whole ? arena_must_copy(arena, buf_bytes(&texts)) : bytes_of(NULL, 0);
    buf_free(&texts);
    return text;
}

static struct bytes text_of_consenting(const struct machine *m, struct bytes parts,
                                       struct arena *arena)
{
    struct reader r = reader_of(parts);
    struct bytes segment = text_of_segment(m, reader_bytes(&r), arena), consent = reader_bytes(&r);
    struct buf both = {0};
    buf_put_u8(&both, '(');
    buf_put(&both, segment.data, segment.len);
    buf_put(&both, ") and consent(", strlen(") and consent("));
    buf_put(&both, consent.data, consent.len);
    buf_put_u8(&both, ')');
    struct bytes text = arena_must_copy(arena, buf_bytes(&both));
    buf_free(&both);
    return text;
}

size_t machine_watched(struct machine *m, struct arena *arena, struct index_watch *out)
{
    size_t i = 0;
    for (const struct machine_watch *w = m->watches.list; w < m->watches.list + m->watches.n; w++) {
        if (w->filled)
            continue;
        out[i].name = name_of(w);
        if (is_of_consenting(name_of(w)))
            out[i].text = text_of_consenting(m, buf_bytes(&w->fields), arena);
        else if (w->fields.len > 0)
            out[i].text = text_of_fields(m, buf_bytes(&w->fields), arena);
        else
            out[i].text = text_of_segment(m, name_of(w), arena);
        i++;
    }
    return i;
}
