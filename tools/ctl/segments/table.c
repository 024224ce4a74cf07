#include "table.h"

#include "session.h"
#include "show.h"

#include <sys/ioctl.h>
#include <unistd.h>

enum {
    GAP = 2,
    ONE_ID_WIDTH = 16,
    COLUMNS_MAX = NAMES_MAX + EXPORT_NAMESPACES_MAX,
    TERMINAL_WIDTH = 80,
    BAR_MIN = 4,
    BAR_MAX = 30
};

static const char NO_VALUE[] = "(none)";

struct layout {
    size_t width, decimals;
    bool has_numbers; /* aligned to the right, and at the point */
};

/* Padding waits for the next text, so that no line ends with spaces. */
struct line {
    FILE *out;
    size_t spaces;
};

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

static size_t width_of(const struct layout *l, const struct oneid_value *v)
{
    if (is_number(v))
        return whole_digits(v->text) + (l->decimals ? 1 + l->decimals : 0);
    if (v->type != ONEID_LIST)
        return v->type == ONEID_TEXT ? show_text_width(v->text) : strlen(NO_VALUE);
    size_t width = 0;
    for (size_t i = 0; i < v->n_list; i++)
        width += show_text_width(v->list[i]) + (i ? strlen(", ") : 0);
    return width;
}

static struct layout lay_out(const struct oneid_table *t, size_t column)
{
    struct layout l = {.width = show_text_width(oneid_str_of(t->names[column]))};
    for (size_t i = 0; i < t->n_rows; i++) {
        const struct oneid_value *v = &t->rows[i]->values[column];
        l.has_numbers |= is_number(v);
        if (is_number(v) && v->text.len > whole_digits(v->text) + 1 + l.decimals)
            l.decimals = v->text.len - whole_digits(v->text) - 1;
    }
    for (size_t i = 0; i < t->n_rows; i++) {
        size_t width = width_of(&l, &t->rows[i]->values[column]);
        l.width = width > l.width ? width : l.width;
    }
    return l;
}

static FILE *padded(struct line *line)
{
    (void)fprintf(line->out, "%*s", (int)line->spaces, "");
    line->spaces = 0;
    return line->out;
}

static void write_cell(struct line *line, const struct layout *l, const struct oneid_value *v)
{
    size_t width = width_of(l, v);
    line->spaces += l->has_numbers ? l->width - width : 0;
    if (is_number(v)) {
        show_text(padded(line), v->text);
        for (size_t at = v->text.len; at < width; at++)
            (void)fputc(at == whole_digits(v->text) ? '.' : '0', line->out);
    } else if (v->type == ONEID_NULL) {
        (void)fputs(NO_VALUE, padded(line));
    } else if (width > 0) {
        show_value(padded(line), v);
    }
    line->spaces += GAP + (l->has_numbers ? 0 : l->width - width);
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
static void write_bar(struct line *line, double length)
{
    static const char *const EIGHTHS[] = {"", "▏", "▎", "▍", "▌", "▋", "▊", "▉"};
    size_t eighths = (size_t)((length < 0 ? -length : length) + 0.5);
    for (size_t i = 0; i < (length < 0 ? eighths + 7 : eighths) / 8; i++)
        (void)fputs(length < 0 ? "░" : "█", padded(line));
    if (length > 0 && eighths % 8)
        (void)fputs(EIGHTHS[eighths % 8], padded(line));
}

/* --- the table --- */

static void write_label(struct line *line, const struct layout *l, const char *text)
{
    write_cell(line, l, &(struct oneid_value){.type = ONEID_TEXT, .text = oneid_str_of(text)});
}

static void end_line(struct line *line)
{
    (void)fputc('\n', line->out);
    line->spaces = 0;
}

void table_write_text(FILE *out, const struct oneid_table *t, size_t bars, size_t width)
{
    static const struct layout ONE_IDS = {.width = ONE_ID_WIDTH};
    struct layout layouts[COLUMNS_MAX];
    struct line line = {out, 0};
    size_t n = t->n_columns < COLUMNS_MAX ? t->n_columns : COLUMNS_MAX;
    size_t used = t->has_one_ids ? ONE_ID_WIDTH + GAP : 0;
    if (t->has_one_ids)
        write_label(&line, &ONE_IDS, "one_id");
    for (size_t k = 0; k < n; k++) {
        layouts[k] = lay_out(t, k);
        used += layouts[k].width + GAP;
        write_label(&line, &layouts[k], t->names[k]);
    }
    end_line(&line);
    double scale = scale_of(t, bars, width > used ? width - used : 0);
    for (size_t i = 0; i < t->n_rows; i++) {
        char id[17];
        oneid_format(t->rows[i]->one_id, id);
        if (t->has_one_ids)
            write_label(&line, &ONE_IDS, id);
        for (size_t k = 0; k < n; k++)
            write_cell(&line, &layouts[k], &t->rows[i]->values[k]);
        if (scale > 0)
            write_bar(&line, number_of(&t->rows[i]->values[bars]) * scale);
        end_line(&line);
    }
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
    if (form->format == TABLE_TEXT) {
        table_write_text(stdout, t, bars, terminal_width());
        return;
    }
    if (form->format == TABLE_CSV) {
        table_write_csv(&text, &form->csv, t);
    } else if (r) {
        table_emit(&e, t, r);
    } else {
        emit_object(&e, NULL);
        table_emit_rows(&e, t);
        emit_end(&e);
    }
    (void)fwrite(text.data, 1, text.len, stdout);
    buf_free(&text);
}
