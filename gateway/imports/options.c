#include "options.h"

#include <cluster/tables.h>

static void emit_unless_empty(struct emit *e, const char *key, struct bytes text)
{
    if (text.len > 0)
        emit_text(e, key, text);
}

/* --- the keys that have an entry for some columns --- */

static bool has_values(const struct column *c)
{
    return c->n_values > 0;
}

static void emit_values(struct emit *e, const char *name, const struct column *c)
{
    emit_object(e, name);
    for (size_t i = 0; i < c->n_values; i++)
        emit_text(e, (const char *)c->values[i].cell.data, c->values[i].to);
    emit_end(e);
}

static bool is_joined(const struct column *c)
{
    return c->n_parts > 0;
}

static void emit_joined(struct emit *e, const char *name, const struct column *c)
{
    struct buf meaning = {0};
    const char *role = column_role_word(c);
    buf_put(&meaning, role, strlen(role));
    buf_put(&meaning, " ", c->target[0] != '\0');
    buf_put(&meaning, c->target, strlen(c->target));
    emit_object(e, name);
    emit_array(e, "of");
    for (size_t i = 0; i < c->n_parts; i++)
        emit_string(e, NULL, c->parts[i]);
    emit_end(e);
    if (c->dated_part)
        emit_string(e, c->is_by_minute ? "minute" : "day", c->parts[c->dated_part - 1]);
    emit_text(e, "as", buf_bytes(&meaning));
    emit_end(e);
    buf_free(&meaning);
}

static bool is_constant(const struct column *c)
{
    return c->constant != NULL;
}

static void emit_constant(struct emit *e, const char *name, const struct column *c)
{
    emit_string(e, name, c->constant);
}

static bool has_format(const struct column *c)
{
    return c->format != COLUMN_FORMAT_DEFAULT && c->role != COLUMN_SKIP;
}

static void emit_format(struct emit *e, const char *name, const struct column *c)
{
    emit_string(e, name, column_format_name(c->format));
}

static bool has_scale(const struct column *c)
{
    return c->scale > 0;
}

static void emit_scale(struct emit *e, const char *name, const struct column *c)
{
    char text[DECIMAL_TEXT_MAX];
    emit_text(e, name, bytes_of(text, decimal_format(c->scale, text)));
}

/* A mapping may spell a name otherwise than the head, whose spelling the answer's `columns` have.
 */
static struct bytes name_of(const struct column_map *m, const struct csv_row *head,
                            const struct column *c)
{
    for (size_t i = 0; head->cells && i < head->n_cells; i++) {
        if (csv_column_of(m, head->cells[i]) == c)
            return head->cells[i];
    }
    return bytes_of_str(c->name);
}

static void emit_section(struct emit *e, const char *key, const struct column_map *m,
                         const struct csv_row *head, bool (*is_in)(const struct column *c),
                         void (*emit)(struct emit *e, const char *name, const struct column *c))
{
    unsigned depth = e->depth;
    for (const struct column *c = m->columns; c < m->columns + m->n_columns; c++) {
        if (!is_in(c))
            continue;
        char text[COLUMN_NAME_MAX + 1];
        struct bytes name = name_of(m, head, c);
        (void)snprintf(text, sizeof text, "%.*s", (int)name.len, (const char *)name.data);
        if (e->depth == depth)
            emit_object(e, key);
        emit(e, text, c);
    }
    if (e->depth > depth)
        emit_end(e);
}

static void emit_current(struct emit *e, const struct column_map *m, const struct csv_row *head)
{
    unsigned depth = e->depth;
    for (const struct column *c = m->columns; c < m->columns + m->n_columns; c++) {
        if (c->is_current && e->depth == depth)
            emit_array(e, "current");
        if (c->is_current)
            emit_text(e, NULL, name_of(m, head, c));
    }
    if (e->depth > depth)
        emit_end(e);
}

/* --- all keys --- */

void options_emit(struct emit *e, const struct column_map *m, const struct csv_row *head)
{
    static const char *const DATES[] = {
        [DATES_UNKNOWN] = "", [DATES_DMY] = "dmy", [DATES_MDY] = "mdy"};
    emit_object(e, "options");
    emit_unless_empty(e, "event", bytes_of_str(m->event ? m->event->name : ""));
    emit_unless_empty(e, "into", bytes_of_str(m->into ? m->into->name : ""));
    emit_unless_empty(e, "walk_ins", bytes_of_str(m->walk_ins ? m->walk_ins->name : ""));
    emit_unless_empty(e, "source", bytes_of_str(m->source));
    emit_unless_empty(e, "currency", bytes_of_str(m->currency));
    emit_unless_empty(e, "dates", bytes_of_str(DATES[m->notation.dates]));
    emit_unless_empty(e, "decimal", bytes_of(&m->notation.decimal, m->notation.decimal != 0));
    if (m->notation.serial_dates)
        emit_integer(e, "serial_dates", m->notation.serial_dates);
    if (strcmp(m->lists, ";") != 0)
        emit_string(e, "lists", m->lists);
    if (m->n_key > 0) {
        emit_array(e, "key");
        for (size_t i = 0; i < m->n_key; i++)
            emit_string(e, NULL, m->key[i]);
        emit_end(e);
    }
    if (m->keeps_spend || m->keeps_lines) {
        emit_array(e, "keeps");
        if (m->keeps_spend)
            emit_string(e, NULL, "spend");
        if (m->keeps_lines)
            emit_string(e, NULL, "lines");
        emit_end(e);
    }
    if (m->is_verbatim)
        emit_bool(e, "verbatim", true);
    if (m->tags_again)
        emit_bool(e, "tags_again", true);
    if (m->revives_erased)
        emit_bool(e, "revive_erased", true);
    if (m->has_head_rows)
        emit_string(e, "first_row", "order");
    if (m->leaves_out_negative)
        emit_string(e, "negative", "leave_out");
    emit_section(e, "values", m, head, has_values, emit_values);
    emit_section(e, "joined", m, head, is_joined, emit_joined);
    emit_section(e, "constants", m, head, is_constant, emit_constant);
    emit_section(e, "formats", m, head, has_format, emit_format);
    emit_section(e, "scale", m, head, has_scale, emit_scale);
    emit_current(e, m, head);
    if (m->zone)
        emit_string(e, "timezone", m->timezone);
    if (m->maps_elements)
        emit_string(e, "translate", "elements");
    if (m->names_updates)
        emit_string(e, "updates", "changed");
    if (m->n_accepted > 0) {
        emit_object(e, "accept");
        for (size_t i = 0; i < m->n_accepted; i++)
            emit_string(e, m->accepted[i], "yes");
        emit_end(e);
    }
    emit_end(e);
}
