#include "table.h"

#include "session.h"
#include "show.h"

#include <base/grid.h>
#include <formats/value_names.h>

#include <sys/ioctl.h>
#include <unistd.h>

enum {
    COLUMNS_MAX = NAMES_MAX + EXPORT_NAMESPACES_MAX,
    TERMINAL_WIDTH = 80,
    BAR_MIN = 4,
    BAR_MAX = 30
};

_Static_assert(COLUMNS_MAX + 1 <= GRID_COLUMNS_MAX, "a grid holds all columns and the One-ID");

/* --- cells --- */

static bool is_number(const struct oneid_value *v)
{
    return v->type == ONEID_INTEGER || v->type == ONEID_REAL;
}

static size_t whole_digits(struct oneid_str number)
{
    const char *point = memchr(number.data, '.', number.len);
    return point ? (size_t)(point - number.data) : number.len;
}

/* Returns whether the column has numbers. `decimals` becomes the most that one of them has. */
static bool find_numbers(const struct oneid_table *t, size_t column, size_t *decimals)
{
    bool has_numbers = false;
    for (size_t i = 0; i < t->n_rows; i++) {
        const struct oneid_value *v = &t->rows[i]->values[column];
        has_numbers |= is_number(v);
        if (is_number(v) && v->text.len > whole_digits(v->text) + 1 + *decimals)
            *decimals = v->text.len - whole_digits(v->text) - 1;
    }
    return has_numbers;
}

/* Zeros align the numbers of a column at the point. */
static void write_cell(FILE *out, const struct oneid_value *v, size_t decimals)
{
    if (is_number(v)) {
        size_t point = whole_digits(v->text);
        show_text(out, v->text);
        for (size_t at = v->text.len; decimals && at <= point + decimals; at++)
            (void)fputc(at == point ? '.' : '0', out);
    } else if (v->type == ONEID_NULL) {
        show_text(out, v->text.len ? v->text : oneid_str_of("(none)"));
    } else {
        show_value(out, v);
    }
    (void)fputc('\t', out);
}

/* --- bars --- */

static double number_of(const struct oneid_value *v)
{
    return v->type == ONEID_INTEGER ? (double)v->integer : v->type == ONEID_REAL ? v->real : 0;
}

/* The eighths of a character that 1 stands for; 0: no bars. */
static double scale_of(const struct oneid_table *t, size_t bars, size_t room)
{
    double most = 0;
    for (size_t i = 0; bars < t->n_columns && i < t->n_rows; i++) {
        double v = number_of(&t->rows[i]->values[bars]);
        most = v > most ? v : -v > most ? -v : most;
    }
    if (t->n_rows < 2 || room < BAR_MIN || most <= 0)
        return 0;
    return 8 * (double)(room < BAR_MAX ? room : BAR_MAX) / most;
}

/* Below zero it is shaded. */
static void write_bar(FILE *out, double length)
{
    static const char *const EIGHTHS[] = {"", "▏", "▎", "▍", "▌", "▋", "▊", "▉"};
    size_t eighths = (size_t)((length < 0 ? -length : length) + 0.5);
    for (size_t i = 0; i < (length < 0 ? eighths + 7 : eighths) / 8; i++)
        (void)fputs(length < 0 ? "░" : "█", out);
    if (length > 0 && eighths % 8)
        (void)fputs(EIGHTHS[eighths % 8], out);
}

/* --- the table --- */

/* Returns the width of the lines without their bars. `out` NULL: prints nothing. */
static size_t write_rows(FILE *out, const struct oneid_table *t, size_t bars, double scale)
{
    size_t n = t->n_columns < COLUMNS_MAX ? t->n_columns : COLUMNS_MAX, decimals[COLUMNS_MAX] = {0};
    char layout[sizeof "<16  " * GRID_COLUMNS_MAX],
        *end = stpcpy(layout, t->has_one_ids ? "<16  " : "");
    for (size_t k = 0; k < n; k++)
        end = stpcpy(end, find_numbers(t, k, &decimals[k]) ? ">  " : "<  ");
    struct grid g = {0};
    FILE *rows = grid_begin(&g, out, layout);
    (void)fputs(t->has_one_ids ? "one_id\t" : "", rows);
    for (size_t k = 0; k < n; k++)
        write_cell(rows,
                   &(struct oneid_value){.type = ONEID_TEXT, .text = oneid_str_of(t->names[k])}, 0);
    (void)fputc('\n', rows);
    for (size_t i = 0; i < t->n_rows; i++) {
        char id[17];
        oneid_format(t->rows[i]->one_id, id);
        if (t->has_one_ids)
            (void)fprintf(rows, "%s\t", id);
        for (size_t k = 0; k < n; k++)
            write_cell(rows, &t->rows[i]->values[k], decimals[k]);
        if (scale > 0)
            write_bar(rows, number_of(&t->rows[i]->values[bars]) * scale);
        (void)fputc('\n', rows);
    }
    return grid_end(&g);
}

/* The aligned text alone. Bars fill the lines up to `width` columns; 0: there are none. */
static void table_write_text(FILE *out, const struct oneid_table *t, size_t bars, size_t width)
{
    size_t used = width ? write_rows(NULL, t, bars, 0) : 0;
    (void)write_rows(out, t, bars, scale_of(t, bars, width > used ? width - used : 0));
}

/* 0: standard output is no terminal. */
static size_t terminal_width(void)
{
    struct winsize size;
    if (isatty(STDOUT_FILENO) != 1)
        return 0;
    return ioctl(STDOUT_FILENO, TIOCGWINSZ, &size) == 0 && size.ws_col ? size.ws_col
                                                                       : TERMINAL_WIDTH;
}

int table_choose_form(const struct options *o, struct table_form *out)
{
    struct error err;
    struct export_form form = {o->json ? "json" : o->format, o->encoding, o->raw, o->excel, o->bom};
    *out = (struct table_form){.format = TABLE_TEXT};
    if (o->json && o->format && strcmp(o->format, "json") != 0)
        complain("--json and --format ask for two formats; give one of them");
    else if (table_set_form(&out->csv, &form, &out->format, &err) != ERR_OK)
        complain("--%s", err.msg);
    else
        return EXIT_OK;
    return EXIT_USAGE;
}

void table_print(const struct table_form *form, const struct oneid_table *t, size_t bars,
                 const struct oneid_result *r)
{
    struct buf text = {0};
    struct emit e;
    emit_init_buf(&e, &text);
    struct oneid_table shown = *t;
    if (form->format == TABLE_TEXT) {
        value_names_apply(form->names, &shown);
        table_write_text(stdout, &shown, bars, terminal_width());
        return;
    }
    if (form->format == TABLE_CSV) {
        value_names_add_columns(form->names, &shown);
        table_write_csv(&text, &form->csv, &shown);
    } else if (r) {
        table_emit(&e, t, r, form->names);
    } else {
        emit_object(&e, NULL);
        table_emit_rows(&e, t);
        emit_end(&e);
    }
    (void)fwrite(text.data, 1, text.len, stdout);
    buf_free(&text);
}

const struct command_option TABLE_OPTIONS[] = {
    OPTION_TEXT("format", "FORMAT", format, "table (default), csv or json"),
    OPTION_FLAG("excel", excel, "csv that Excel opens as it is"),
    OPTION_FLAG("bom", bom, "csv: begin with a byte order mark, as --excel does"),
    OPTION_TEXT("encoding", "NAME", encoding, "csv: utf-8 (default) or gbk"),
    OPTION_FLAG("raw", raw, "csv: no ' before text that a spreadsheet would run as a formula"),
    OPTIONS_END};
