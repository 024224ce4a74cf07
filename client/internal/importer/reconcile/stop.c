/* Builds stops and their choices. A choice's YAML is written from its edits, so they agree. */
#include "reconcile_internal.h"

#include <base/character.h>
#include <base/text.h>

#include <inttypes.h>
#include <strings.h>

/* --- YAML --- */

/* YAML forbids raw control characters, and takes U+2028 and U+2029 for line breaks. */
static void put_quoted(struct buf *out, struct bytes text)
{
    buf_put_u8(out, '"');
    for (size_t at = 0; at < text.len;) {
        struct character c = character_at(text, at);
        char escape[12];
        (void)snprintf(escape, sizeof escape, "\\u%04" PRIX32, c.code);
        buf_put(out, "\\", c.code == '"' || c.code == '\\');
        if (character_is_control(c.code) || c.code == 0x2028 || c.code == 0x2029 ||
            c.code == 0xFEFF || (c.code >= 0xFFFD && c.code <= 0xFFFF))
            text_put(out, escape);
        else
            buf_put(out, text.data + at, c.len);
        at += c.len;
    }
    buf_put_u8(out, '"');
}

static size_t shared_path(const struct reconciled_edit *a, const struct reconciled_edit *b)
{
    size_t n = 0;
    while (n + 1 < a->n_path && n + 1 < b->n_path && bytes_equal(a->path[n], b->path[n]))
        n++;
    return n == 1 && bytes_equal(a->path[0], bytes_of_str("values")) ? 0 : n;
}

/* Edits under one key follow each other, except in `values`: there, each column begins a line. */
static void put_yaml(struct buf *out, const struct reconciled_edit *edits, size_t n)
{
    for (const struct reconciled_edit *e = edits; e < edits + n; e++) {
        size_t from = e > edits ? shared_path(e - 1, e) : 0;
        text_put(out, e == edits ? "" : from ? ", " : "\n");
        for (size_t i = from; i < e->n_path; i++) {
            if (i == 0)
                buf_put(out, e->path[0].data, e->path[0].len);
            else
                put_quoted(out, e->path[i]);
            text_put(out, i + 1 < e->n_path ? ": {" : e->n_values > 1 ? ": [" : ": ");
        }
        for (size_t i = 0; i < e->n_values; i++) {
            text_put(out, i ? ", " : "");
            put_quoted(out, e->values[i]);
        }
        text_put(out, e->n_values > 1 ? "]" : "");
        for (size_t i = e + 1 < edits + n ? shared_path(e, e + 1) : 0; i + 1 < e->n_path; i++)
            buf_put_u8(out, '}');
    }
}

/* --- choices --- */

static void *last_of(const struct buf *b, size_t size)
{
    return b->data + b->len - size;
}

static void end_choice(struct reconcile *r)
{
    struct buf yaml = {0};
    if (r->choices.len == 0)
        return;
    struct reconciled_choice *c = last_of(&r->choices, sizeof *c);
    c->n_edits = r->edits.len / sizeof *c->edits;
    put_yaml(&yaml, (const void *)r->edits.data, c->n_edits);
    c->edits = (const void *)reconcile_copy(r, buf_bytes(&r->edits)).data;
    c->yaml = (const char *)reconcile_copy(r, buf_bytes(&yaml)).data;
    buf_reset(&r->edits);
    buf_free(&yaml);
}

void stop_choose(struct reconcile *r, const char *code, const struct evidence *other)
{
    struct reconciled_choice c = {.code = code, .column = other ? other->name : bytes_of_str("")};
    if (!r->is_stopping)
        return;
    end_choice(r);
    buf_put(&r->choices, &c, sizeof c);
}

static void edit(struct reconcile *r, struct reconciled_edit e)
{
    if (r->is_stopping)
        buf_put(&r->edits, &e, sizeof e);
}

void stop_edit_key(struct reconcile *r, const char *key, const char *text)
{
    edit(r, (struct reconciled_edit){{bytes_of_str(key)}, 1, {bytes_of_str(text)}, 1});
}

/* The mapping may spell it in another case. */
static struct bytes mapped_name(const struct reconcile *r, const struct evidence *c)
{
    const struct column *column = c->column ? c->column : csv_column_of(r->map, c->name);
    return column ? bytes_of_str(column->name) : c->name;
}

void stop_edit_role(struct reconcile *r, const struct evidence *c, const char *role)
{
    bool is_joined = c >= r->columns + r->n_cells;
    edit(r, (struct reconciled_edit){{bytes_of_str(is_joined ? "joined" : "columns"),
                                      mapped_name(r, c), bytes_of_str("as")},
                                     is_joined ? 3 : 2,
                                     {bytes_of_str(role)},
                                     1});
}

void stop_edit_value(struct reconcile *r, const struct evidence *c, struct bytes value,
                     const char *text)
{
    edit(r, (struct reconciled_edit){
                {bytes_of_str("values"), mapped_name(r, c), value}, 3, {bytes_of_str(text)}, 1});
}

void stop_edit_cents(struct reconcile *r, const struct evidence *c)
{
    edit(r, (struct reconciled_edit){
                {bytes_of_str("scale"), mapped_name(r, c)}, 2, {bytes_of_str("0.01")}, 1});
}

void stop_edit_format(struct reconcile *r, const struct evidence *c, enum column_format format)
{
    struct bytes word = bytes_of_str(column_format_name(format));
    edit(r, (struct reconciled_edit){{bytes_of_str("formats"), mapped_name(r, c)}, 2, {word}, 1});
}

void stop_choose_column(struct reconcile *r, const char *code, const struct evidence *other,
                        const char *role, const struct evidence *old)
{
    if (old && old >= r->columns + r->n_cells)
        return;
    stop_choose(r, code, other);
    if (old)
        stop_edit_role(r, old, "skip");
    stop_edit_role(r, other, role);
}

void stop_choose_join(struct reconcile *r, const struct evidence *a, const struct evidence *b,
                      const char *role, const struct evidence *old)
{
    /* Of a joined time, the date is enough. */
    bool is_joined = a >= r->columns + r->n_cells;
    if (b >= r->columns + r->n_cells || (is_joined && (a == old || a->column->n_parts == 0)))
        return;
    struct bytes first = is_joined ? bytes_of_str(a->column->parts[0]) : mapped_name(r, a);
    struct bytes name = bytes_of_str(
        reconcile_print(r, "%.*s+%.*s", (int)first.len, (const char *)first.data, NAME_OF(b)));
    stop_choose(r, "join", b == old ? a : b);
    if (old)
        stop_edit_role(r, old, "skip");
    struct reconciled_edit e = {
        {bytes_of_str("joined"), name, bytes_of_str("of")}, 3, {first, mapped_name(r, b)}, 2};
    edit(r, e);
    edit(r, (struct reconciled_edit){
                {e.path[0], name, bytes_of_str("as")}, 3, {bytes_of_str(role)}, 1});
}

/* --- stops --- */

bool stop_is_accepted(const struct reconcile *r, const char *kind, const struct evidence *c)
{
    size_t len = strlen(kind), n = c ? c->name.len : 0;
    for (size_t i = 0; i < r->map->n_accepted; i++) {
        const char *key = r->map->accepted[i];
        if (strlen(key) == (n ? len + 1 + n : len) && memcmp(key, kind, len) == 0 &&
            (n == 0 || strncasecmp(key + len + 1, (const char *)c->name.data, n) == 0))
            return true;
    }
    return false;
}

void stop_begin(struct reconcile *r, const char *kind, const struct evidence *c, struct bytes value,
                const struct share *rows, const char *what)
{
    r->is_stopping = strcmp(kind, "unknown_status") == 0 || !stop_is_accepted(r, kind, c);
    if (!r->is_stopping)
        return;
    struct reconciled_stop s = {.kind = kind,
                                .column = c ? c->name : bytes_of_str(""),
                                .value = value.data ? value : bytes_of_str(""),
                                .line = c ? rows->line : 0,
                                .sum = share_sum(rows),
                                .text = what};
    const char *more =
        rows->rows > 1 ? reconcile_print(r, " and %" PRIu64 " more", rows->rows - 1) : "";
    if (c && s.line == 0) /* no row counts */
        s.text = reconcile_print(r, "'%.*s' %s", NAME_OF(c), what);
    else if (c)
        s.text =
            reconcile_print(r, "line %" PRIu64 "%s: '%.*s' %s", s.line, more, NAME_OF(c), what);
    buf_put(&r->stops, &s, sizeof s);
}

void stop_edit_accept(struct reconcile *r)
{
    if (!r->is_stopping)
        return;
    const struct reconciled_stop *s = last_of(&r->stops, sizeof *s);
    const char *key = reconcile_print(r, "%s%s%.*s", s->kind, s->column.len ? " " : "",
                                      (int)s->column.len, (const char *)s->column.data);
    edit(r, (struct reconciled_edit){
                {bytes_of_str("accept"), bytes_of_str(key)}, 2, {bytes_of_str("yes")}, 1});
}

void stop_edit_repeated_totals(struct reconcile *r)
{
    edit(r, (struct reconciled_edit){{bytes_of_str("accept"), bytes_of_str("repeated_totals")},
                                     2,
                                     {bytes_of_str("yes")},
                                     1});
}

void stop_withdraw(struct reconcile *r, const char *kind, const struct evidence *c)
{
    struct reconciled_stop *all = (void *)r->stops.data;
    size_t n = 0;
    for (size_t i = 0; i < r->stops.len / sizeof *all; i++) {
        if (strcmp(all[i].kind, kind) != 0 || !bytes_equal(all[i].column, c->name))
            all[n++] = all[i];
    }
    r->stops.len = n * sizeof *all;
}

void stop_end(struct reconcile *r, bool may_accept)
{
    if (!r->is_stopping)
        return;
    struct reconciled_stop *s = last_of(&r->stops, sizeof *s);
    if (may_accept) {
        stop_choose(r, "accept", NULL);
        stop_edit_accept(r);
    }
    end_choice(r);
    s->choices = (const void *)reconcile_copy(r, buf_bytes(&r->choices)).data;
    s->n_choices = r->choices.len / sizeof *s->choices;
    buf_reset(&r->choices);
    r->is_stopping = false;
}
