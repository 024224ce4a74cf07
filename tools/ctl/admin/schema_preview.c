#include "schema_preview.h"

#include <cluster/schema_change.h>

#include <inttypes.h>
#include <stdarg.h>
#include <string.h>

enum { SENTENCE_MAX = 1024 };
enum sentence_kind { SENTENCE_CHANGE, SENTENCE_REFUSAL, SENTENCE_NOTE };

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

/* A name may be removed only while no profile uses it. */
static void look_for_holders(struct schema_preview *p, const struct schema_change *change)
{
    struct oneid_result *r = session_wait(oneid_count(p->session->client, change->held_by, 0));
    int rc = result_check(r);
    if (rc != EXIT_OK)
        p->rc = rc;
    else if (result_totals(r).count > 0 || result_totals(r).in_flight_merges > 0)
        say(p, SENTENCE_REFUSAL, "refused: %s But somebody has it: %" PRIu64 " (%s). %s",
            change->text, result_totals(r).count, change->held_by, change->advice);
    else
        say(p, SENTENCE_CHANGE, "%s Nobody has it.", change->text);
    oneid_result_free(r);
}

static void on_change(void *ctx, const struct schema_change *change)
{
    struct schema_preview *p = ctx;
    enum schema_effect effect = p->session ? change->effect : SCHEMA_CHANGES;
    p->n_changes++;
    if (effect == SCHEMA_REFUSED)
        say(p, SENTENCE_REFUSAL, "refused: %s", change->text);
    else if (effect == SCHEMA_CONVERTS && !p->may_convert)
        say(p, SENTENCE_REFUSAL, "refused without --convert: %s", change->text);
    else if (effect == SCHEMA_REMOVES)
        look_for_holders(p, change);
    else
        say(p, SENTENCE_CHANGE, "%s", change->text);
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

int schema_preview_compare(struct schema_preview *p)
{
    if (schema_preview_is_same(p))
        return EXIT_OK;
    schema_compare(p->from->config, p->to->config, on_change, p);
    if (p->n_changes == 0)
        schema_preview_add_note(p, "Nothing changes but the way it is written.");
    if (p->session && p->n_refused == 0 &&
        schema_changes_index(schema_version_schema(p->from), schema_version_schema(p->to), true))
        schema_preview_add_note(
            p, "The segment index is rebuilt from the profiles for the changed traits and events. "
               "Questions about them wait some seconds per million people. If a watch reads them, "
               "each shard pauses that long. Listings must restart.");
    if (p->session && p->n_refused == 0 &&
        changes_consents(schema_version_schema(p->from), schema_version_schema(p->to)))
        schema_preview_add_note(p, "The segment index reads these consents from the profiles. "
                                   "Questions about them wait for that. Listings must restart.");
    return p->rc;
}

void schema_preview_close(struct schema_preview *p)
{
    schema_version_drop(p->from);
    schema_version_drop(p->to);
    buf_free(&p->sentences);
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
    emit_array(e, key);
    for (struct reader r = reader_of(buf_bytes(&p->sentences)); reader_left(&r) > 0;) {
        uint8_t kind = reader_u8(&r);
        struct bytes text = reader_bytes(&r);
        if (kind == wanted)
            emit_text(e, NULL, text);
    }
    emit_end(e);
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
}
