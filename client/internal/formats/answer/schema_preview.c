#include <formats/schema_preview.h>

#include <base/coded.h>
#include <cluster/old_models.h>
#include <cluster/rules.h>
#include <cluster/schema_change.h>
#include <cluster/schema_defaults.h>
#include <formats/codes.h>

#include <inttypes.h>
#include <stdarg.h>
#include <string.h>

enum { SENTENCE_MAX = 1024 };
enum sentence_kind { SENTENCE_CHANGE, SENTENCE_REFUSAL, SENTENCE_NOTE };

static const char NOT_UNDONE[] = CODED(
    revert_keeps_data,
    "Going back changes only the schema. Data that was stored in between stays as it is: points "
    "keep their expiry day, and merged people stay merged. Deleted days, and parts of events that "
    "were left out, do not return.");

/* --- comparing --- */

__attribute__((format(printf, 3, 4))) static void say(struct schema_preview *p,
                                                      enum sentence_kind kind, const char *fmt, ...)
{
    char text[SENTENCE_MAX];
    va_list args;
    va_start(args, fmt);
    (void)vsnprintf(text, sizeof text, fmt, args);
    va_end(args);
    buf_put_u8(&p->sentences, (uint8_t)kind);
    buf_put_bytes(&p->sentences, bytes_of_str(text));
    p->n_refused += kind == SENTENCE_REFUSAL;
}

void schema_preview_add_note(struct schema_preview *p, const char *text)
{
    say(p, SENTENCE_NOTE, "%s", text);
}

void schema_preview_add_refusal(struct schema_preview *p, const char *text)
{
    say(p, SENTENCE_REFUSAL, CODED_AROUND(change_refused, (1), "refused: %s"), text);
}

void schema_preview_add_entrants(struct schema_preview *p, const char *automation, uint64_t people,
                                 bool is_approximate, bool are_left_out)
{
    buf_put_bytes(&p->entrants, bytes_of_str(automation));
    buf_put_varint(&p->entrants, people);
    buf_put_u8(&p->entrants, is_approximate);
    buf_put_u8(&p->entrants, are_left_out);
}

bool schema_preview_has_new_hash(const struct schema_preview *p)
{
    const struct schema *was = schema_version_schema(p->from), *now = schema_version_schema(p->to);
    for (size_t i = 0; i < now->n_namespaces; i++) {
        const struct schema_namespace *old = schema_namespace_by_id(was, now->namespaces[i].id);
        if (now->namespaces[i].hash && !(old && old->hash))
            return true;
    }
    return false;
}

bool schema_preview_is_same(const struct schema_preview *p)
{
    return bytes_equal(schema_version_text(p->from), schema_version_text(p->to));
}

static bool changes_consents(const struct schema *was, const struct schema *now)
{
    bool changes = false;
    for (size_t i = 0; i < now->n_consents && !changes; i++)
        changes = schema_changes_consent(was, &now->consents[i]);
    return changes;
}

static void add_notes(struct schema_preview *p)
{
    const struct schema *was = schema_version_schema(p->from), *now = schema_version_schema(p->to);
    if (p->changes.len == 0)
        schema_preview_add_note(
            p, CODED(schema_only_reworded, "Nothing changes but the way it is written."));
    if (!p->is_guarded || p->n_refused > 0)
        return;
    if (schema_changes_index(was, now, true))
        schema_preview_add_note(
            p,
            CODED(
                index_rebuilt,
                "The segment index is rebuilt from the profiles for the changed traits and events. "
                "Questions about them wait some seconds per million people. If a watch reads them, "
                "each shard pauses that long. Listings must restart."));
    if (changes_consents(was, now))
        schema_preview_add_note(
            p, CODED(index_reads_consents,
                     "The segment index reads these consents from the profiles. "
                     "Questions about them wait for that. Listings must restart."));
    if (p->to->number)
        schema_preview_add_note(p, NOT_UNDONE);
}

static void on_change(void *ctx, const struct schema_change *change)
{
    struct schema_preview *p = ctx;
    const char *texts[] = {change->text, change->held_by, change->advice};
    buf_put_u8(&p->changes, (uint8_t)(p->is_guarded ? change->effect : SCHEMA_CHANGES));
    for (size_t i = 0; i < sizeof texts / sizeof *texts; i++) {
        struct bytes text = bytes_of_str(texts[i]);
        buf_put(&p->changes, text.data, text.len);
        buf_put_u8(&p->changes, 0);
    }
}

/* Reads the first change without a sentence, and returns the offset of the next. */
static size_t peek(const struct schema_preview *p, struct schema_change *out)
{
    const char *all = (const char *)p->changes.data;
    out->effect = (enum schema_effect)p->changes.data[p->judged];
    out->text = all + p->judged + 1;
    out->held_by = out->text + strlen(out->text) + 1;
    out->advice = out->held_by + strlen(out->held_by) + 1;
    return (size_t)(out->advice - all) + strlen(out->advice) + 1;
}

/* Stops at a change that needs a count. */
static void judge(struct schema_preview *p)
{
    while (p->judged < p->changes.len) {
        struct schema_change change;
        size_t next = peek(p, &change);
        if (change.effect == SCHEMA_REMOVES)
            return;
        p->needs_convert |= change.effect == SCHEMA_CONVERTS;
        if (change.effect == SCHEMA_REFUSED)
            schema_preview_add_refusal(p, change.text);
        else if (change.effect == SCHEMA_CONVERTS && !p->may_convert)
            say(p, SENTENCE_REFUSAL,
                CODED_AROUND(change_needs_convert, (1), "refused without --convert: %s"),
                change.text);
        else
            say(p, SENTENCE_CHANGE, "%s", change.text);
        p->judged = next;
    }
    add_notes(p);
}

void schema_preview_note_built_in(struct schema_preview *p, const char *built_in)
{
    const struct built_in_names *names = &BUILT_IN_NAMES[BUILT_IN_GRANT];
    if (built_in && strstr(built_in, names->usual)) /* the spare name contains the usual one */
        p->grant_event = strstr(built_in, names->spare) ? names->spare : names->usual;
}

/* No text has the event of grants, but a change of the levels may end them. If the new text takes
 * that event's name, the cluster refuses it. */
static void add_grant_event(struct schema_preview *p)
{
    struct schema_version **sides[] = {&p->from, &p->to}, *opened[2] = {NULL};
    struct error err;
    for (size_t i = 0; i < 2; i++)
        (void)schema_version_open_with((*sides[i])->number, schema_version_text(*sides[i]),
                                       bytes_of_str(p->grant_event), &opened[i], &err);
    const bool has_both = opened[0] && opened[1];
    for (size_t i = 0; i < 2; i++) {
        schema_version_drop(has_both ? *sides[i] : opened[i]);
        if (has_both)
            *sides[i] = opened[i];
    }
}

void schema_preview_compare(struct schema_preview *p)
{
    if (p->rules >= RULES_ONE_MODEL)
        schema_defaults_add(&p->to, schema_version_text(p->from), 0, NULL);
    if (p->grant_event)
        add_grant_event(p);
    if (schema_preview_is_same(p))
        return;
    old_models_compare(p->rules, p->from->config, p->to->config, on_change, p);
    schema_compare(p->from->config, p->to->config, on_change, p);
    judge(p);
}

const char *schema_preview_question(const struct schema_preview *p)
{
    struct schema_change change = {0};
    if (p->judged < p->changes.len)
        (void)peek(p, &change);
    return change.held_by;
}

void schema_preview_take(struct schema_preview *p, struct oneid_totals holders)
{
    struct schema_change change;
    p->judged = peek(p, &change);
    if (holders.count > 0 || holders.in_flight_merges > 0)
        say(p, SENTENCE_REFUSAL,
            CODED_AROUND(change_refused_in_use, (1, 4),
                         "refused: %s But somebody has it: %" PRIu64 " (%s). %s"),
            change.text, holders.count, change.held_by, change.advice);
    else
        say(p, SENTENCE_CHANGE, CODED_AROUND(change_unused, (1), "%s Nobody has it."), change.text);
    judge(p);
}

void schema_preview_close(struct schema_preview *p)
{
    schema_version_drop(p->from);
    schema_version_drop(p->to);
    buf_free(&p->changes);
    buf_free(&p->sentences);
    buf_free(&p->entrants);
}

/* --- showing --- */

/* The next line of `text`, without its end; false: there is none. */
static bool take_line(struct bytes *text, struct bytes *line)
{
    if (text->len == 0)
        return false;
    const uint8_t *end = memchr(text->data, '\n', text->len);
    size_t len = end ? (size_t)(end - text->data) : text->len;
    *line = bytes_of(text->data, len);
    len += end != NULL;
    *text = bytes_of(text->data + len, text->len - len);
    return true;
}

static bool has_line(struct bytes text, struct bytes wanted)
{
    struct bytes line;
    while (take_line(&text, &line)) {
        if (bytes_equal(line, wanted))
            return true;
    }
    return false;
}

/* The next line of `text` that `other` lacks. */
static bool take_own_line(struct bytes *text, struct bytes other, struct bytes *line)
{
    while (take_line(text, line)) {
        if (!has_line(other, *line))
            return true;
    }
    return false;
}

struct bytes schema_preview_first_refusal(const struct schema_preview *p)
{
    for (struct reader r = reader_of(buf_bytes(&p->sentences)); reader_left(&r) > 0;) {
        bool is_refusal = reader_u8(&r) == SENTENCE_REFUSAL;
        struct bytes text = reader_bytes(&r);
        if (is_refusal)
            return text;
    }
    return bytes_of(NULL, 0);
}

void schema_preview_print_entrants(const struct schema_preview *p, FILE *out)
{
    for (struct reader r = reader_of(buf_bytes(&p->entrants)); reader_left(&r) > 0;) {
        const struct bytes name = reader_bytes(&r);
        const uint64_t people = reader_varint(&r);
        const char *about = reader_u8(&r) ? "about " : "";
        (void)fprintf(out, "automation %.*s: %s%" PRIu64 " %s\n", (int)name.len,
                      (const char *)name.data, about, people,
                      reader_u8(&r) ? CODED(word_entrants_left_out, "left out")
                                    : CODED(word_would_enter, "would enter"));
    }
}

void schema_preview_print(const struct schema_preview *p, FILE *out)
{
    struct bytes was = schema_version_text(p->from), now = schema_version_text(p->to), line;
    for (struct bytes rest = was; take_own_line(&rest, now, &line);)
        (void)fprintf(out, "- %.*s\n", (int)line.len, (const char *)line.data);
    for (struct bytes rest = now; take_own_line(&rest, was, &line);)
        (void)fprintf(out, "+ %.*s\n", (int)line.len, (const char *)line.data);
    (void)fputc('\n', out);
    for (struct reader r = reader_of(buf_bytes(&p->sentences)); reader_left(&r) > 0;) {
        (void)reader_u8(&r);
        line = reader_bytes(&r);
        (void)fprintf(out, "%.*s\n", (int)line.len, (const char *)line.data);
    }
    schema_preview_print_entrants(p, out);
}

static void emit_entrants(struct emit *e, const struct schema_preview *p)
{
    emit_array(e, "automations");
    for (struct reader r = reader_of(buf_bytes(&p->entrants)); reader_left(&r) > 0;) {
        emit_object(e, NULL);
        emit_text(e, "name", reader_bytes(&r));
        emit_unsigned(e, "people", reader_varint(&r));
        emit_bool(e, "approximate", reader_u8(&r));
        emit_bool(e, "left_out", reader_u8(&r));
        emit_end(e);
    }
    emit_end(e);
}

static void emit_own_lines(struct emit *e, const char *key, struct bytes text, struct bytes other)
{
    emit_array(e, key);
    for (struct bytes line; take_own_line(&text, other, &line);)
        emit_text(e, NULL, line);
    emit_end(e);
}

static void emit_sentences(struct emit *e, const char *key, const struct schema_preview *p,
                           enum sentence_kind wanted)
{
    struct buf texts = {0};
    for (struct reader r = reader_of(buf_bytes(&p->sentences)); reader_left(&r) > 0;) {
        uint8_t kind = reader_u8(&r);
        struct bytes text = reader_bytes(&r);
        if (kind == wanted)
            buf_put_bytes(&texts, text);
    }
    codes_emit_list(e, key, buf_bytes(&texts));
    buf_free(&texts);
}

void schema_preview_emit(const struct schema_preview *p, struct emit *e)
{
    struct bytes was = schema_version_text(p->from), now = schema_version_text(p->to);
    emit_unsigned(e, "from", p->from->number);
    if (p->to->number)
        emit_unsigned(e, "to", p->to->number);
    else
        emit_null(e, "to");
    emit_own_lines(e, "removed", was, now);
    emit_own_lines(e, "added", now, was);
    emit_sentences(e, "changes", p, SENTENCE_CHANGE);
    emit_sentences(e, "refused", p, SENTENCE_REFUSAL);
    emit_sentences(e, "notes", p, SENTENCE_NOTE);
    if (p->entrants.len > 0)
        emit_entrants(e, p);
}
