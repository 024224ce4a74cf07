/* A column without a total is the sum over the members. For a ratio or a distinct count, its text
 * would pass for the group's own figure, so it gets a head that spells the sum out. */
#include "report_internal.h"

#include <segment/report_texts.h>
#include <segment/value.h>

bool report_is_additive(const struct measure *m)
{
    const struct value_function *f = value_function_of(m->kind);
    if (m->kind == MEASURE_EVENTS)
        return m->events.fold == FOLD_COUNT || m->events.fold == FOLD_SUM;
    if (m->type == AS_DATE || (f && f->takes == FUNCTION_TAKES_DEGREES) ||
        (m->kind == MEASURE_DIVIDE && measure_defined(m->operands[1])->kind != MEASURE_CONSTANT))
        return false;
    for (size_t i = 0; i < m->n_operands; i++) {
        if (m->operands[i] && !report_is_additive(m->operands[i]))
            return false;
    }
    return true;
}

static void put_text(struct buf *out, const char *text)
{
    buf_put(out, text, strlen(text));
}

static void put_total(struct buf *out, const struct report_total *t, struct bytes measure)
{
    static const char *const names[] = {[TOTAL_MEMBERS] = "count",
                                        [TOTAL_SUM] = "sum",
                                        [TOTAL_MIN] = "min",
                                        [TOTAL_MAX] = "max",
                                        [TOTAL_PERCENTILE] = "percentile"};
    put_text(out, names[t->fold]);
    if (!t->measure)
        return;
    put_text(out, "(");
    buf_put(out, measure.data, measure.len);
    if (t->fold == TOTAL_PERCENTILE) {
        put_text(out, ", ");
        (void)report_put_shown(out, AS_DECIMAL, t->percent);
    }
    put_text(out, ")");
}

/* A formula's canonical text has no texts, and "#2" for total 2. */
static void put_formula(struct buf *out, const struct report_reading *r, const struct measure *m)
{
    struct buf text = {0};
    measure_format(m, &text);
    for (size_t at = 0; at < text.len;) {
        size_t total = 0;
        if (text.data[at++] != '#') {
            buf_put_u8(out, text.data[at - 1]);
            continue;
        }
        for (; at < text.len && text.data[at] >= '0' && text.data[at] <= '9'; at++)
            total = total * 10 + (size_t)(text.data[at] - '0');
        put_total(out, &r->report->totals[total], r->texts[total]);
    }
    buf_free(&text);
}

enum error_code report_write_head(struct report_reading *r, struct report_column *column)
{
    struct buf head = {0};
    if (column->formula->kind == MEASURE_TOTAL)
        put_total(&head, &r->report->totals[column->formula->number], column->text);
    else
        put_formula(&head, r, column->formula);
    column->head = arena_copy(r->parser.arena, buf_bytes(&head));
    buf_free(&head);
    return column->head.len ? ERR_OK : parser_nomem(&r->parser);
}
