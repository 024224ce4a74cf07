/* The columns of a report, from the joined totals. */
#include "join_internal.h"

#include <oneid/v1/report.pb-c.h>
#include <proto/generated.h>
#include <segment/report_texts.h>

enum { OPERANDS_AT_ONCE = 4, ROWS_AHEAD = 8, KNOWN_LABELS = 1024 };

/* --- values --- */

static wide_t unit_of(enum measure_type type)
{
    return type == AS_DECIMAL ? DECIMAL_ONE : 1;
}

static struct measure_value value_of_total(const struct report_total *t,
                                           const struct report_cell *c)
{
    if (t->fold == TOTAL_MEMBERS)
        return value_of_whole((int64_t)c->members);
    if (t->fold != TOTAL_SUM && c->members == 0)
        return (struct measure_value){0};
    return (struct measure_value){.is_present = true,
                                  .above = t->fold == TOTAL_SUM   ? c->sum
                                           : t->fold == TOTAL_MAX ? c->most
                                                                  : c->least,
                                  .below = unit_of(t->measure->type)};
}

static struct measure_value evaluate(const struct report_join *j, const struct report_cell *cells,
                                     const struct measure *m)
{
    if (m->kind == MEASURE_TOTAL)
        return value_of_total(&j->report.totals[m->number], &cells[m->number]);
    if (m->kind == MEASURE_CONSTANT)
        return m->type == AS_DECIMAL ? value_of_millionths(m->number) : value_of_whole(m->number);
    struct measure_value operands[OPERANDS_AT_ONCE];
    size_t n = 0;
    for (size_t i = 0; i < m->n_operands; i++) {
        if (n == OPERANDS_AT_ONCE) { /* only a choice has more, and that may be made in steps */
            operands[0] = value_apply(m->kind, operands, n, j->today);
            n = 1;
        }
        operands[n++] = evaluate(j, cells, m->operands[i]);
    }
    return value_apply(m->kind, operands, n, j->today);
}

/* As value_shown, but with all 128 bits. */
struct measure_value table_cell(const struct report_join *j, uint32_t group, size_t column)
{
    const struct measure *formula = j->report.columns[column].formula;
    struct measure_value v = evaluate(j, cells_of(j, group), formula), rest = v;
    wide_t unit = unit_of(formula->type);
    if (!v.is_present || v.below == unit)
        return v;
    rest.above = v.above % v.below;
    if (__builtin_mul_overflow(v.above / v.below, unit, &v.above) ||
        __builtin_add_overflow(v.above, value_shown(&rest, formula->type), &v.above))
        return (struct measure_value){0};
    v.below = unit;
    return v;
}

/* `column` counts the keys first. False: no value. */
static bool put_cell(struct buf *out, const struct report_join *j, uint32_t group, size_t column)
{
    const struct report *r = &j->report;
    if (column < r->n_keys)
        return report_put_label(out, &r->keys[column], &labels_of(j, group)[column]);
    struct measure_value v = table_cell(j, group, column - r->n_keys);
    return v.is_present &&
           report_put_shown(out, r->columns[column - r->n_keys].formula->type, v.above);
}

/* --- the table --- */

static const Oneid__V1__ReportKind KINDS[] = {
    [AS_WHOLE] = ONEID__V1__REPORT_KIND__REPORT_KIND_WHOLE,
    [AS_DECIMAL] = ONEID__V1__REPORT_KIND__REPORT_KIND_DECIMAL,
    [AS_DATE] = ONEID__V1__REPORT_KIND__REPORT_KIND_DATE,
    [AS_TEXT] = ONEID__V1__REPORT_KIND__REPORT_KIND_TEXT,
    [AS_TRUTH] = ONEID__V1__REPORT_KIND__REPORT_KIND_TRUTH};

static bool is_not_of_event(void *ctx, const struct measure *m)
{
    (void)ctx;
    return m->kind != MEASURE_OF_EVENT;
}

/* Why a key has no value. Empty: for no special reason. */
static struct bytes absence_of(const struct report *r, size_t key, const struct report_label *label)
{
    static const struct measure_walk NOT_OF_EVENT = {.measure = is_not_of_event};
    const struct schema_field *paid = r->of ? schema_spread_field(r->of->events.event) : NULL;
    if (label->number == REPORT_OF_WALK_INS)
        return bytes_of_str("(walk-ins)");
    for (size_t t = 1; paid && t < r->n_totals; t++) {
        if (r->totals[t].measure->events.field == paid &&
            !measure_walk(r->keys[key].measure, &NOT_OF_EVENT))
            return bytes_of_str("(not assigned)");
    }
    return bytes_of(NULL, 0);
}

/* Gives a key's cell a text that exists already: its label's, or that of an earlier row with the
 * same number. `known` has such rows, from 1. False: there is none. */
static bool reuse_text(const struct report_join *j, size_t key, uint32_t row, uint32_t *known,
                       Oneid__V1__ReportColumn *out)
{
    const struct report_label *label = &labels_of(j, j->rows[row])[key];
    if (label->is_absent || j->report.keys[key].type == AS_TEXT) {
        out->has_value[row] = !label->is_absent;
        out->cells[row] =
            binary_of_bytes(label->is_absent ? absence_of(&j->report, key, label) : label->text);
        return true;
    }
    uint32_t *place = &known[(uint64_t)label->number % KNOWN_LABELS], earlier = *place;
    *place = row + 1;
    if (!earlier || labels_of(j, j->rows[earlier - 1])[key].number != label->number)
        return false;
    out->has_value[row] = out->has_value[earlier - 1];
    out->cells[row] = out->cells[earlier - 1];
    return true;
}

/* False: no memory. */
static bool fill_column(struct report_join *j, size_t column, Oneid__V1__ReportColumn *out)
{
    const struct report *r = &j->report;
    const struct report_key *key = column < r->n_keys ? &r->keys[column] : NULL;
    const struct report_column *total = key ? NULL : &r->columns[column - r->n_keys];
    *out = (Oneid__V1__ReportColumn){
        GENERATED(report_column),
        .name = binary_of_bytes(key ? key->text : total->text),
        .head = binary_of_bytes(key ? bytes_of(NULL, 0) : total->head),
        .kind = KINDS[!key            ? total->formula->type
                      : key->n_bounds ? AS_TEXT
                                      : key->type],
        .n_cells = j->n_rows,
        .cells = arena_alloc(&j->scratch, (j->n_rows + 1) * sizeof *out->cells),
        .n_has_value = j->n_rows,
        .has_value = arena_alloc(&j->scratch, (j->n_rows + 1) * sizeof *out->has_value)};
    struct buf text = {0};
    uint32_t known[KNOWN_LABELS] = {0};
    bool ok = out->cells && out->has_value;
    for (uint32_t i = 0; ok && i < j->n_rows; i++) {
        const uint32_t soon = j->rows[i + ROWS_AHEAD < j->n_rows ? i + ROWS_AHEAD : i];
        __builtin_prefetch(key ? (void *)&labels_of(j, soon)[column]
                               : (void *)&cells_of(j, soon)[r->n_totals / 2]);
        if (key && reuse_text(j, column, i, known, out))
            continue;
        buf_reset(&text);
        out->has_value[i] = put_cell(&text, j, j->rows[i], column);
        out->cells[i] = binary_of_bytes(arena_copy(&j->scratch, buf_bytes(&text)));
        ok = out->cells[i].len == text.len;
    }
    buf_free(&text);
    return ok;
}

static bool pack_table(struct report_join *j, struct bytes *out)
{
    enum { COLUMNS_MAX = REPORT_KEYS_MAX + REPORT_COLUMNS_MAX };
    Oneid__V1__ReportColumn columns[COLUMNS_MAX], *pointers[COLUMNS_MAX];
    Oneid__V1__ReportTable table = {GENERATED(report_table),
                                    .n_columns = j->report.n_keys + j->report.n_columns,
                                    .columns = pointers,
                                    .n_keys = (uint32_t)j->report.n_keys,
                                    .groups = j->round.is_narrow ? 0 : j->n_groups,
                                    .keys_without_row = j->n_rowless};
    arena_reset(&j->scratch);
    for (size_t i = 0; i < table.n_columns; i++) {
        pointers[i] = &columns[i];
        if (!fill_column(j, i, &columns[i]))
            return false;
    }
    size_t size = protobuf_c_message_get_packed_size(&table.base);
    uint8_t *data = size <= REPORT_BYTES_MAX ? arena_alloc(&j->arena, size) : NULL;
    *out = bytes_of(data, data ? protobuf_c_message_pack(&table.base, data) : 0);
    return data != NULL;
}

enum error_code report_join_table(struct report_join *j, struct report_table *out,
                                  struct error *err)
{
    *out = (struct report_table){0};
    if (!order_for_table(j) || !pack_table(j, &out->packed))
        return error_set(err, ERR_TOO_LARGE,
                         CODED(table_too_large, "the table has more than %d MiB; give a limit"),
                         REPORT_BYTES_MAX >> 20);
    for (uint32_t group = 0; group < j->n_groups; group++)
        out->members += cells_of(j, group)->members;
    out->members = j->report.of ? j->members : out->members - j->repeats;
    for (uint32_t i = 0; i < j->n_rows; i++) {
        uint64_t members = cells_of(j, j->rows[i])->members;
        out->n_personal += members > 0 && members < REPORT_ANONYMOUS_MEMBERS;
    }
    return ERR_OK;
}
