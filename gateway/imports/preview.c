/* POST /v1/imports/preview, also of a look-up table. The whole answer is made on the errand's
 * thread, in three steps: open the file, read it, and sum up. Between them the loop asks the
 * cluster about its values. */
#include "errand.h"
#include "options.h"

#include <formats/value.h>
#include <importer/preview.h>
#include <importer/feeder.h>
#include <importer/reconcile.h>
#include <formats/codes.h>

enum { SAMPLE_ROWS = 50, SAMPLE_VALUES = 3, SAMPLE_BYTES = 80 };

struct preview {
    struct errand errand;
    struct buf answer; /* empty: the request has failed */
    struct emit e;
    bool has_problem;
    struct buf guess;
    struct arena arena;
    const char *notes[COLUMNS_MAX];
    struct bytes values[COLUMNS_MAX][SAMPLE_VALUES];
};

/* --- the columns --- */

static void keep_value(struct preview *p, struct bytes *values, struct bytes cell)
{
    size_t len = cell.len < SAMPLE_BYTES ? cell.len : SAMPLE_BYTES, i = 0;
    while (len > 0 && len < cell.len && (cell.data[len] & 0xC0) == 0x80)
        len--;
    cell.len = len;
    while (i < SAMPLE_VALUES && values[i].data && !bytes_equal(values[i], cell))
        i++;
    if (len > 0 && i < SAMPLE_VALUES && !values[i].data)
        values[i] = arena_copy(&p->arena, cell);
}

static void take_values(struct preview *p, struct csv *csv)
{
    struct csv_row row;
    struct complaint why;
    enum csv_status status;
    for (size_t n = 0; n < SAMPLE_ROWS && (status = csv_next(csv, &row, &why)) <= CSV_REFUSED;
         n++) {
        for (size_t i = 0; status == CSV_ROW && i < row.n_cells; i++)
            keep_value(p, p->values[i], row.cells[i]);
    }
    csv_rewind(csv);
}

/* A mapping has each name once. */
static bool can_be_mapped(const struct csv_row *head, size_t i)
{
    for (size_t k = 0; k < i; k++) {
        if (bytes_equal(head->cells[k], head->cells[i]))
            return false;
    }
    return head->cells[i].len > 0 && head->cells[i].len <= COLUMN_NAME_MAX;
}

/* A mapping that is wrong may have been read only in part. */
static bool is_whole(const struct column_map *m)
{
    return m->n_columns > 0 && m->columns[m->n_columns - 1].name;
}

static void emit_columns(struct preview *p, const struct table *t)
{
    struct emit *e = &p->e;
    struct buf notes = {0};
    emit_array(e, "columns");
    if (t->head.cells && !t->sorts) /* the first reading has taken them */
        take_values(p, t->csv);
    for (size_t i = 0; t->head.cells && i < t->head.n_cells; i++) {
        if (!can_be_mapped(&t->head, i))
            continue;
        const struct column *c =
            is_whole(&t->map) ? csv_column_of(&t->map, t->head.cells[i]) : NULL;
        emit_object(e, NULL);
        emit_text(e, "name", t->head.cells[i]);
        emit_string(e, "role", c ? column_role_word(c) : "skip");
        emit_string(e, "target", c ? c->target : "");
        if (p->notes[i])
            emit_string(e, "note", p->notes[i]);
        buf_put_bytes(&notes, bytes_of_str(p->notes[i]));
        emit_array(e, "values");
        for (size_t k = 0; k < SAMPLE_VALUES && p->values[i][k].data; k++)
            emit_text(e, NULL, p->values[i][k]);
        emit_end(e);
        emit_end(e);
    }
    emit_end(e);
    /* Released programs compare whole columns, so these parts stand apart. */
    codes_emit_list_parts(e, "column_notes", buf_bytes(&notes));
    buf_free(&notes);
}

static void emit_unless_empty(struct emit *e, const char *key, struct oneid_str text)
{
    if (text.len > 0)
        emit_text(e, key, bytes_of_str_of(text));
}

/* A guess tells in lines of comment what the values leave open. */
static void emit_notes(struct emit *e, struct bytes guess, const char *warning)
{
    struct buf notes = {0};
    for (size_t at = 0, end = 0; end < guess.len; end++) {
        if (guess.data[end] != '\n')
            continue;
        if (end - at > 2 && guess.data[at] == '#')
            buf_put_bytes(&notes, bytes_of(guess.data + at + 2, end - at - 2));
        at = end + 1;
    }
    if (warning)
        buf_put_bytes(&notes, bytes_of_str(warning));
    codes_emit_list(e, "notes", buf_bytes(&notes));
    buf_free(&notes);
}

/* --- the rows --- */

static void emit_values(struct emit *e, const char *key, const struct oneid_value *v, size_t n)
{
    if (n == 0)
        return;
    emit_object(e, key);
    for (size_t i = 0; i < n; i++)
        emit_value(e, v[i].name, &v[i]);
    emit_end(e);
}

static void emit_texts(struct emit *e, const char *key, const struct oneid_str *texts, size_t n)
{
    if (n == 0)
        return;
    emit_array(e, key);
    for (size_t i = 0; i < n; i++)
        emit_text(e, NULL, bytes_of_str_of(texts[i]));
    emit_end(e);
}

static void emit_ids(struct preview *p, const struct oneid_event *event)
{
    struct emit *e = &p->e;
    emit_array(e, "ids");
    for (const struct oneid_identity *id = event->ids; id < event->ids + event->n_ids; id++) {
        struct bytes value;
        const char *problem =
            csv_identity_problem(p->errand.table.map.schema, id, &p->arena, &value);
        emit_object(e, NULL);
        emit_identity(e, "id",
                      &(struct oneid_identity){id->ns, {(const char *)value.data, value.len}});
        if (problem)
            codes_emit_string(e, "problem", problem);
        emit_end(e);
    }
    emit_end(e);
}

static void emit_consents(struct emit *e, const struct oneid_event *event)
{
    if (event->n_consents == 0)
        return;
    emit_array(e, "consents");
    for (size_t i = 0; i < event->n_consents; i++) {
        emit_object(e, NULL);
        emit_string(e, "name", event->consents[i].name);
        emit_bool(e, "given", event->consents[i].is_given);
        emit_unless_empty(e, "at", event->consents[i].at);
        emit_end(e);
    }
    emit_end(e);
}

static void emit_event(struct preview *p, const struct csv_event *row)
{
    const struct oneid_event *event = &row->event;
    struct emit *e = &p->e;
    emit_ids(p, event);
    if (row->is_walk_in)
        emit_bool(e, "walk_in", true);
    emit_values(e, "traits", event->traits, event->n_traits);
    emit_values(e, "balances", row->balances, row->n_balances);
    emit_values(e, "counters", event->counters, event->n_counters);
    emit_values(e, "spend", event->spends, event->n_spends);
    struct oneid_value earned[EARN_RULES_MAX];
    emit_values(e, "earned", earned, table_foresees_points(&p->errand.table, row, earned));
    emit_unless_empty(e, "last_day", row->n_expiring > 0 ? row->last_day : event->last_day);
    emit_unless_empty(e, "grant_level", event->grant_level);
    emit_unless_empty(e, "grant_until", event->grant_until);
    emit_consents(e, event);
    emit_texts(e, "tags_add", event->tags_add, event->n_tags_add);
    emit_texts(e, "tags_remove", event->tags_remove, event->n_tags_remove);
    if (event->name)
        emit_string(e, "event", event->name);
    emit_values(e, "fields", event->fields, event->n_fields);
    if (event->n_lines > 0)
        emit_unsigned(e, "lines", event->n_lines);
    if (row->refunded.name)
        emit_value(e, "refunded", &row->refunded);
    emit_unless_empty(e, "time", event->time);
    emit_unless_empty(e, "source", event->source);
}

static void emit_row(void *preview, uint64_t line, const struct csv_event *row,
                     const struct complaint *why)
{
    struct preview *p = preview;
    emit_object(&p->e, NULL);
    emit_unsigned(&p->e, "line", line);
    if (!row)
        codes_emit_string(&p->e, "refused", why->reason);
    else if (row->is_left_out)
        emit_string(&p->e, "waits", "left_out");
    else if (row->is_unpaid)
        emit_string(&p->e, "waits", row->is_refund ? "refund_not_made" : "unpaid");
    else
        emit_event(p, row);
    if (!row && why->column)
        emit_unsigned(&p->e, "column", why->column);
    emit_end(&p->e);
}

/* --- the answer --- */

/* All that the first MiB decides. A program may have cut the file, so `whole` and the counts beside
 * it must not look further. */
static void begin_answer(struct preview *p, const char *problem)
{
    struct errand *a = &p->errand;
    struct emit *e = &p->e;
    emit_init_buf(e, &p->answer);
    emit_object(e, NULL);
    emit_array(e, "sheets");
    for (size_t at = 0; at < a->sheets.len; at += strlen((char *)a->sheets.data + at) + 1)
        emit_string(e, NULL, (char *)a->sheets.data + at);
    emit_end(e);
    if (problem)
        codes_emit_string(e, "problem", problem);
    if (p->guess.len > 0)
        emit_text(e, "mapping", buf_bytes(&p->guess));
    emit_columns(p, &a->table);
    if (is_whole(&a->table.map))
        options_emit(e, &a->table.map, &a->table.head);
    emit_notes(e, buf_bytes(&p->guess), a->table.map.warning);
    errand_emit_automations(a, e);
    if (a->into)
        return;
    emit_array(e, "rows");
    struct preview_count n =
        problem ? (struct preview_count){0} : table_preview(&a->table, emit_row, p);
    emit_end(e);
    if (!problem) {
        emit_unsigned(e, "checked", n.checked);
        emit_unsigned(e, "refused", n.refused);
        emit_bool(e, "whole", a->table.at_end);
    }
}

/* --- the steps --- */

static void prepare(struct errand *a)
{
    if (a->err.code == ERR_OK && a->mapping.len == 0 && !a->into)
        a->wanted = csv_guess_trait(schema_version_schema(a->table.schema));
}

/* The guess from the beginning finds the head again. It stands if the file is cut or damaged. */
static void guess(struct preview *p, char problem[CSV_PROBLEM_MAX])
{
    struct errand *a = &p->errand;
    struct buf unused = {0};
    char unused_problem[CSV_PROBLEM_MAX];
    a->table.known = buf_bytes(&a->known);
    a->text_max = ERRAND_TEXT_MAX;
    bool has_guessed =
        table_guess_whole(&a->table, &p->guess, p->notes, problem, &a->err) == ERR_OK;
    if (errand_reopen(a) != ERR_OK)
        return;
    a->table.known = buf_bytes(&a->known);
    if (has_guessed)
        a->err.code = table_guess(&a->table, &unused, NULL, unused_problem, &a->err);
    else
        a->err.code = table_guess(&a->table, &p->guess, p->notes, problem, &a->err);
    buf_free(&unused);
}

/* A problem that another mapping or sheet can mend is part of the answer. */
static void read_file(struct errand *a)
{
    struct preview *p = (struct preview *)a;
    char of_guess[CSV_PROBLEM_MAX] = "";
    bool guesses = a->mapping.len == 0;
    if (a->err.code == ERR_OK && guesses)
        guess(p, of_guess);
    const char *problem = of_guess[0] ? of_guess : NULL;
    bool is_readable = a->err.code == ERR_OK;
    if (is_readable)
        (void)errand_take_map(a, guesses ? buf_bytes(&p->guess) : a->mapping, true);
    if (!problem && a->err.code != ERR_OK)
        problem = a->err.msg;
    if (a->table.head.cells || (is_readable && a->err.code == ERR_CONFIG) ||
        (a->sheets.len > 0 && a->err.code == ERR_INVALID))
        begin_answer(p, problem);
    p->has_problem = problem != NULL;
    if (problem || a->into)
        return;
    if (errand_pass(a) == ERR_OK && errand_turns_to_sort(a)) {
        buf_reset(&p->answer);
        if (errand_reopen(a) != ERR_OK ||
            errand_take_map(a, guesses ? buf_bytes(&p->guess) : a->mapping, true) != ERR_OK)
            return;
        begin_answer(p, NULL);
        (void)errand_pass(a);
    }
    if (a->err.code != ERR_OK)
        codes_emit_string(&p->e, "unread", a->err.msg);
}

static void end_answer(struct errand *a)
{
    struct preview *p = (struct preview *)a;
    const struct reconciliation *found =
        a->table.reconcile ? reconcile_result(a->table.reconcile) : NULL;
    if (found)
        reconciliation_emit(&p->e, "reconciliation", found);
    if (a->load.failure != ONEID_OK)
        codes_emit_string(&p->e, "problem", a->load.why);
    if (a->load.into)
        lookup_load_emit(&p->e, &a->load);
    if (a->readers.table)
        lookup_readers_emit(&p->e, &a->readers);
    if (p->answer.len > 0)
        emit_end(&p->e);
    if (a->err.code == ERR_NOMEM || (a->table.reconcile && !found)) {
        buf_reset(&p->answer);
        (void)error_set(&a->err, ERR_NOMEM, "out of memory");
    }
}

/* --- on the loop --- */

static void answer(struct errand *a)
{
    const struct preview *p = (struct preview *)a;
    if (p->answer.len == 0) {
        errand_fail(a);
        return;
    }
    exchange_write(a->x, buf_bytes(&p->answer));
    errand_close(a);
    exchange_send(a->x, 200, EXCHANGE_JSON);
}

static void go_on(struct errand *a, void (*step)(struct errand *a), void (*then)(struct errand *a))
{
    if (a->is_cancelled)
        errand_abandon(a);
    else if (!errand_work(a, step, then))
        errand_fail(a);
}

static void sum_up(struct errand *a)
{
    go_on(a, end_answer, answer);
}

static void on_looked_up(struct errand *a)
{
    errand_learn(a, sum_up);
}

static void on_tried(struct errand *a)
{
    if (lookup_load_is_good(&a->load))
        errand_find_readers(a, sum_up);
    else
        sum_up(a);
}

static void on_read(struct errand *a)
{
    if (a->into && !((struct preview *)a)->has_problem)
        errand_try_rows(a, on_tried);
    else
        errand_look_up(a, true, on_looked_up);
}

static void start_reading(struct errand *a)
{
    go_on(a, read_file, on_read);
}

static void begin(struct errand *a)
{
    errand_learn(a, start_reading);
}

static void close_preview(struct errand *a)
{
    struct preview *p = (struct preview *)a;
    buf_free(&p->answer);
    buf_free(&p->guess);
    arena_close(&p->arena);
}

void imports_preview(struct exchange *x)
{
    static const struct errand_kind KIND = {
        .prepare = prepare, .begin = begin, .close = close_preview};
    errand_start(exchange_alloc(x, sizeof(struct preview)), x, &KIND);
}
