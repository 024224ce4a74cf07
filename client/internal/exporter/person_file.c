/* Each answer is written as its own route shows it, and then edited for the customer. */
#include <exporter/person_file.h>

#include <audit/calls.h>
#include <base/coded.h>
#include <base/hash.h>
#include <base/text.h>
#include <cluster/accounts.h>
#include <cluster/adjustment.h>
#include <formats/consents.h>
#include <formats/history.h>
#include <formats/people.h>
#include <formats/sidebar.h>
#include <formats/statement.h>
#include <oneid/segments.h>
#include <proto/points.h>

#include <jansson.h>
#include <stdlib.h>

enum { PASSES_MAX = 5, PAGE_ITEMS = 1000, PAGE_TRAITS = 64 };

/* --- the customer's copy --- */

/* A file with a hole must not leave, so a lack of memory aborts, as in struct buf. */
static void put(json_t *object, const char *key, json_t *value)
{
    if (json_object_set_new(object, key, value) != 0)
        abort();
}

static void append(json_t *array, json_t *value)
{
    if (json_array_append_new(array, value) != 0)
        abort();
}

static bool is_among(const char *words, const char *key)
{
    char word[32];
    return snprintf(word, sizeof word, " %s ", key) < (int)sizeof word && strstr(words, word);
}

/* The source of the keys in a part. A trait "issued" or a counter "spend" is never edited. */
enum keys { OURS, SCHEMA_THEN_OURS, SCHEMA };

static enum keys keys_below(enum keys keys, const char *key)
{
    if (keys != OURS)
        return keys == SCHEMA ? SCHEMA : OURS;
    if (is_among(" traits current counters spend sums fields last_fields lines ", key))
        return SCHEMA;
    return is_among(" statement metrics ", key) ? SCHEMA_THEN_OURS : OURS;
}

/* Removes the accounts and tickets of staff, and writes times as text. */
static void edit(json_t *part, enum keys keys)
{
    static const char TIMES[] = " ts updated first last at received last_received issued ";
    const char *key;
    json_t *v;
    void *next;
    for (size_t i = 0; i < json_array_size(part); i++)
        edit(json_array_get(part, i), keys);
    json_object_foreach_safe(part, next, key, v)
    {
        const char *text = json_string_value(v);
        if (text && (adjustment_is_id(bytes_of_str(text)) ||
                     (keys == OURS && is_among(" operator ticket ", key))))
            (void)json_object_del(part, key);
        else if (text && is_among(" source proof author guide ", key) &&
                 strncmp(text, ACCOUNT_SOURCE_PREFIX, strlen(ACCOUNT_SOURCE_PREFIX)) == 0)
            put(part, key, json_string("staff"));
        else if (json_is_integer(v) && keys == OURS && is_among(TIMES, key))
            put(part, key,
                json_integer_value(v) ? json_string(iso_time_local(json_integer_value(v)).text)
                                      : json_null());
        else if (json_is_object(v) || json_is_array(v))
            edit(v, keys_below(keys, key));
    }
}

/* Frees the text. `emit` writes only valid UTF-8, and numbers that jansson takes. */
static json_t *parse(struct buf *text)
{
    json_t *value = json_loadb((const char *)text->data, text->len, JSON_ALLOW_NUL, NULL);
    if (!value)
        abort();
    buf_free(text);
    return value;
}

static int put_text(const char *text, size_t len, void *out)
{
    buf_put(out, text, len);
    return 0;
}

/* With 17 digits, 0.1 would be 0.10000000000000001. */
static void dump(struct buf *out, const json_t *value, unsigned indent)
{
    if (json_dump_callback(value, put_text, out, JSON_INDENT(indent) | JSON_REAL_PRECISION(15)))
        abort();
}

/* --- the parts --- */

void person_file_leave_out(struct person_file *f, const char *prefix, const char *name)
{
    if (!f->left_out)
        f->left_out = json_array();
    append(f->left_out, json_sprintf("%s%s", prefix, name));
}

static bool leaves_out(const struct person_file *f, const char *name)
{
    for (size_t i = 0; i < json_array_size(f->left_out); i++) {
        if (strcmp(json_string_value(json_array_get(f->left_out, i)), name) == 0)
            return true;
    }
    return false;
}

/* A channel may be an account, so its name becomes a value for `edit`. */
static json_t *list_channels(json_t *channels)
{
    const char *source;
    json_t *times, *list = json_array();
    json_object_foreach(channels, source, times)
    {
        put(times, "source", json_string(source));
        append(list, json_incref(times));
    }
    return list;
}

/* The counters whose older entries are only a sum. */
static json_t *list_carried(const struct oneid_statement *s)
{
    json_t *list = json_array();
    size_t n_entries = 0;
    for (size_t i = 0; s && i < s->n_accounts; i++)
        n_entries += s->accounts[i]->n_entries;
    for (size_t i = 0; s && i < s->n_accounts; i++) {
        if (s->accounts[i]->carried != 0 || n_entries >= STATEMENT_ENTRIES_MAX)
            append(list, json_string(s->accounts[i]->counter));
    }
    return list;
}

static json_t *parse_sidebar(const struct oneid_sidebar *s)
{
    struct buf text = {0};
    struct emit e = emit_begin_buf(&text);
    sidebar_emit(&e, s, NULL, NULL);
    emit_end(&e);
    return parse(&text);
}

static void begin_pass(struct person_file *f, const struct oneid_sidebar *s)
{
    json_decref(f->parts);
    f->parts = parse_sidebar(s);
    f->person = s->profile->one_id;
    f->unlisted = json_object();
    for (size_t i = 0; i < s->profile->n_metrics; i++) {
        const struct oneid_metric *m = s->profile->metrics[i];
        if (m->count > 0)
            put(f->unlisted, m->event, json_integer((json_int_t)m->count));
    }
    put(f->parts, "channels", list_channels(json_object_get(f->parts, "channels")));
    buf_reset(&f->history);
    buf_reset(&f->cursor);
    edit(f->parts, OURS);
    put(f->parts, "summed",
        json_pack("{soso}", "events", f->unlisted, "statement", list_carried(s->statement)));
}

/* In brackets, a name is no part of the profile, such as `cards`. */
static void take_definitions(struct person_file *f, const struct oneid_computed_traits *all)
{
    json_decref(f->unread);
    f->unread = json_array();
    f->lacks_computed = false;
    put(f->parts, "computed_traits", json_object());
    for (size_t i = 0; i < all->n_traits; i++) {
        if (*all->traits[i]->type)
            append(f->unread, json_sprintf("(%s)", all->traits[i]->name.data));
    }
}

static struct oneid_call *ask_computed(const struct person_file *f, struct oneid_client *c)
{
    const char *fields[PAGE_TRAITS];
    size_t n = 0;
    for (; n < PAGE_TRAITS && n < json_array_size(f->unread); n++)
        fields[n] = json_string_value(json_array_get(f->unread, n));
    return oneid_get_sidebar(c, NULL, f->person, fields, n, 0);
}

/* A trait fails if the person has too many events for it. */
static void take_computed(struct person_file *f, const struct oneid_sidebar *s)
{
    json_t *answer = parse_sidebar(s), *all = json_object_get(f->parts, "computed_traits");
    for (size_t n = 0; n < PAGE_TRAITS && json_array_size(f->unread) > 0; n++) {
        const char *field = json_string_value(json_array_get(f->unread, 0));
        json_t *value = json_object_get(json_object_get(answer, "measures"), field);
        json_t *name = json_stringn(field + 1, strlen(field) - 2);
        if (value)
            put(all, json_string_value(name), json_incref(value));
        f->lacks_computed |= !value;
        json_decref(name);
        (void)json_array_remove(f->unread, 0);
    }
    edit(all, SCHEMA);
    json_decref(answer);
}

/* Takes one key of an answer, and frees its text. */
static void take_part(struct person_file *f, const char *name, struct buf *text, const char *key)
{
    json_t *answer = parse(text);
    edit(answer, OURS);
    put(f->parts, name, json_incref(json_object_get(answer, key)));
    json_decref(answer);
}

static void take_consents(struct person_file *f, const struct oneid_consents *consents)
{
    struct buf text = {0};
    struct emit e;
    emit_init_buf(&e, &text);
    consents_emit(&e, f->person, consents);
    take_part(f, "consent_statements", &text, "statements");
}

/* The graph's separations name the One-IDs of other people. */
static void take_links(struct person_file *f, const struct oneid_graph *graph)
{
    struct buf text = {0};
    struct emit e = emit_begin_buf(&text);
    people_emit_graph(&e, f->person, &(struct graph_view){.graph = graph});
    emit_end(&e);
    take_part(f, "links", &text, "edges");
}

static void take_item(struct person_file *f, const struct oneid_history_item *item)
{
    struct buf text = {0};
    struct emit e;
    emit_init_buf(&e, &text);
    history_emit_item(&e, NULL, item, NULL);
    json_t *value = parse(&text), *unlisted = json_object_get(f->unlisted, item->event);
    edit(value, OURS);
    text_put(&f->history, f->history.len ? ",\n    " : "\n    ");
    dump(&f->history, value, 0);
    json_decref(value);
    if (item->state != ONEID_HISTORY_STANDS || !unlisted)
        return;
    (void)json_integer_set(unlisted, json_integer_value(unlisted) - 1);
    if (json_integer_value(unlisted) == 0)
        (void)json_object_del(f->unlisted, item->event);
}

/* True: the text is that of the pass before. */
static bool end_pass(struct person_file *f, const char *currency)
{
    uint64_t before = f->digest;
    put(f->parts, "left_out", f->left_out ? json_copy(f->left_out) : json_array());
    if (f->lacks_computed)
        append(json_object_get(f->parts, "left_out"), json_string("computed_traits"));
    put(f->parts, "never_included",
        json_pack("[ssss]", "segments", "overruled_values", "held_feed_rows", "refused_links"));
    if (currency)
        put(f->parts, "currency", json_string(currency));
    buf_reset(&f->head);
    dump(&f->head, f->parts, 2);
    f->head.len -= strlen("\n}");
    text_put(&f->history, "\n  ]\n}\n");
    f->digest =
        hash_u64(hash_checksum(buf_bytes(&f->head))) ^ hash_checksum(buf_bytes(&f->history));
    text_put(&f->head, ",\n  \"exported\": \"");
    text_put(&f->head, iso_time_local(clock_wall_us() / 1000).text);
    text_put(&f->head, "\",\n  \"history\": [");
    return ++f->n_passes > 1 && f->digest == before;
}

static enum oneid_code take_page(struct person_file *f, const struct oneid_result *r)
{
    const struct oneid_history_page *page = oneid_result_history(r);
    for (size_t i = 0; i < page->n_items; i++)
        take_item(f, page->items[i]);
    buf_reset(&f->cursor);
    buf_put(&f->cursor, oneid_result_cursor(r), strlen(oneid_result_cursor(r)) + 1);
    if (*oneid_result_cursor(r))
        return ONEID_OK;
    f->step = end_pass(f, page->currency) ? PERSON_FILE_AUDIT : PERSON_FILE_PROFILE;
    if (f->step == PERSON_FILE_AUDIT || f->n_passes < PASSES_MAX)
        return ONEID_OK;
    f->text = CODED(person_keeps_changing,
                    "nothing was exported, because the person's data kept changing; try again");
    return ONEID_ERR_CONFLICT;
}

/* --- the steps --- */

struct oneid_call *person_file_ask(struct person_file *f, struct oneid_client *c)
{
    static const char *const FIELDS[] = {"coupons(all)", "statement()"};
    const struct oneid_history_query page = {.size = sizeof page,
                                             .limit = PAGE_ITEMS,
                                             .cursor = f->cursor.len ? (char *)f->cursor.data : ""};
    if (f->step == PERSON_FILE_PROFILE)
        return oneid_get_sidebar(c, f->id, f->one_id, FIELDS, leaves_out(f, "statement") ? 1 : 2,
                                 0);
    if (f->step == PERSON_FILE_DEFINITIONS)
        return oneid_computed_traits(c, NULL, 0);
    if (f->step == PERSON_FILE_COMPUTED)
        return ask_computed(f, c);
    if (f->step == PERSON_FILE_CONSENTS)
        return oneid_get_consents(c, NULL, f->person, 0);
    if (f->step == PERSON_FILE_GRAPH)
        return oneid_graph_of(c, NULL, f->person, 0);
    if (f->step == PERSON_FILE_HISTORY)
        return oneid_history(c, NULL, f->person, &page, 0);
    return audited_export_person(c, f->person);
}

enum oneid_code person_file_take(struct person_file *f, const struct oneid_result *r)
{
    const struct oneid_sidebar *s = oneid_result_sidebar(r);
    f->text = oneid_result_text(r);
    if (f->step == PERSON_FILE_GRAPH && oneid_result_code(r) == ONEID_ERR_DENIED) {
        person_file_leave_out(f, "", "restricted_key");
    } else if (oneid_result_code(r) != ONEID_OK) {
        return oneid_result_code(r);
    } else if (f->step == PERSON_FILE_DEFINITIONS) {
        take_definitions(f, oneid_result_computed_traits(r));
    } else if (f->step == PERSON_FILE_COMPUTED) {
        take_computed(f, s);
    } else if (s && s->n_failed_fields > 0) {
        f->text = s->failed_fields[0]->text;
        return ONEID_ERR_UNAVAILABLE;
    } else if (s) {
        begin_pass(f, s);
    } else if (f->step == PERSON_FILE_CONSENTS) {
        take_consents(f, oneid_result_consents(r));
    } else if (f->step == PERSON_FILE_GRAPH && !leaves_out(f, "links")) {
        take_links(f, oneid_result_graph(r));
    } else if (f->step == PERSON_FILE_HISTORY) {
        return take_page(f, r);
    }
    if (f->step == PERSON_FILE_DEFINITIONS || f->step == PERSON_FILE_COMPUTED)
        f->step = json_array_size(f->unread) > 0 ? PERSON_FILE_COMPUTED : PERSON_FILE_CONSENTS;
    else
        f->step++;
    if (f->step == PERSON_FILE_GRAPH && leaves_out(f, "restricted_key"))
        f->step++; /* routers count denials */
    return ONEID_OK;
}

void person_file_close(struct person_file *f)
{
    json_decref(f->parts);
    json_decref(f->left_out);
    json_decref(f->unread);
    buf_free(&f->head);
    buf_free(&f->history);
    buf_free(&f->cursor);
}
