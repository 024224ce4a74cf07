/* A few refused rows are mistakes in the file. Many with one cause show that the mapping does not
 * fit it. */
#include "reconcile_internal.h"

#include <base/coded.h>

enum {
    LARGE_PART = 5, /* one row in so many */
    LEAST_ROWS = 5,
    LEAST_TIMES = 3 /* one long order is one mistake */
};

/* A stop writes the column's name and this space. A mark needs it to follow plain text. */
static const char OF_COLUMN[] =
    CODED(column_refuses_many, " would refuse a large part of the file: ");
static const char OF_FILE[] =
    CODED(many_rows_refused, "a large part of the file would be refused: ");

/* If there are too many causes, the rarest gives way. */
void refusals_add(struct reconcile *r, const struct complaint *why, const struct share *rows)
{
    if (why->kind == COMPLAINT_NO_IDENTITY)
        return;
    struct complaint own = *why;
    if (own.notes_from > 0)
        own.reason[own.notes_from] = '\0';
    struct cause *rarest = r->causes;
    for (struct cause *c = r->causes; c < r->causes + GROUPS_MAX; c++) {
        if (c->why.column == own.column && strcmp(c->why.reason, own.reason) == 0) {
            share_add(&c->all, rows->rows, rows->money, rows->line);
            c->times++;
            return;
        }
        rarest = c->all.rows < rarest->all.rows ? c : rarest;
    }
    *rarest = (struct cause){own, *rows, 1};
}

static bool has_stop(const struct reconcile *r, const struct evidence *c, const char *kind)
{
    const struct reconciled_stop *stops = (const void *)r->stops.data;
    for (size_t i = 0; i < r->stops.len / sizeof *stops; i++) {
        if (strcmp(stops[i].kind, kind) == 0 && bytes_equal(stops[i].column, c->name))
            return true;
    }
    return false;
}

/* The mapping lacks `key`, which has one of two values. */
static void choose_notation(struct reconcile *r, const char *key, const char *one,
                            const char *other)
{
    stop_choose(r, "notation", NULL);
    stop_edit_key(r, key, one);
    stop_choose(r, "notation", NULL);
    stop_edit_key(r, key, other);
}

static void choose_lines(struct reconcile *r, const struct evidence *c)
{
    const struct schema_event *lines =
        r->map->event ? schema_event_by_id(r->map->schema, r->map->event->lines) : NULL;
    const char *target = c->column->target;
    if (role_of(c) == COLUMN_REFUNDED) {
        stop_choose_column(r, "use_column", c, "line_refunded", NULL);
        return;
    }
    if (role_of(c) == COLUMN_ADD) {
        stop_choose_column(r, "use_column", c, reconcile_print(r, "line_add %s", target), NULL);
        return;
    }
    for (const struct evidence *other = r->columns; other < r->end; other++) {
        if (role_of(other) == COLUMN_LINE && strcmp(other->column->target, target) == 0)
            return;
    }
    if (role_of(c) == COLUMN_FIELD && lines && schema_line_input(lines, bytes_of_str(target)))
        stop_choose_column(r, "use_column", c, reconcile_print(r, "line %s", target), NULL);
}

/* Without it, the rows are still the same people and orders, with the same money. */
static bool may_skip(const struct reconcile *r, const struct evidence *c)
{
    enum column_role role = role_of(c);
    return role >= COLUMN_TRAIT && role <= COLUMN_TAGS && c != r->key && c != r->amount &&
           c != r->price && c != r->qty;
}

static void judge_cause(struct reconcile *r, const struct cause *cause)
{
    const char *reason = cause->why.reason;
    size_t cell = cause->why.column;
    const struct evidence *c = cell > 0 && cell <= r->n_cells ? &r->columns[cell - 1] : NULL;
    if (c && (has_stop(r, c, "unknown_status") || has_stop(r, c, "unknown_word") ||
              has_stop(r, c, "unknown_level") || has_stop(r, c, "no_shop") ||
              has_stop(r, c, "head_rows")))
        return;
    if (c && strncmp(reason, (const char *)c->name.data, c->name.len) == 0 &&
        strncmp(reason + c->name.len, ": ", 2) == 0)
        reason += c->name.len + 2;
    stop_begin(r, "refused_rows", c, bytes_of_str(""), &cause->all,
               reconcile_print(r, "%s%s", c ? OF_COLUMN + 1 : OF_FILE, reason));
    enum complaint_kind kind = cause->why.kind;
    if (kind == COMPLAINT_UNCLEAR_DATES)
        choose_notation(r, "dates", "dmy", "mdy");
    if (kind == COMPLAINT_UNCLEAR_MARK)
        choose_notation(r, "decimal", ".", ",");
    if (c && c->column && kind == COMPLAINT_ROWS_DIFFER)
        choose_lines(r, c);
    if (kind == COMPLAINT_SOME_CANCELLED)
        meanings_choose_refunded(r);
    if (c && may_skip(r, c)) {
        stop_choose(r, "skip", NULL);
        stop_edit_role(r, c, "skip");
    }
    stop_end(r, true);
}

void refusals_judge(struct reconcile *r)
{
    uint64_t rows = r->file.rows - r->outcomes[RECONCILED_LEFT_OUT].rows;
    for (const struct cause *c = r->causes; c < r->causes + GROUPS_MAX; c++) {
        if (c->times >= LEAST_TIMES && c->all.rows >= LEAST_ROWS &&
            LARGE_PART * c->all.rows >= rows)
            judge_cause(r, c);
    }
}
