#include <base/grid.h>

#include <base/character.h>

#include <assert.h>
#include <stdlib.h>

static void check_memory(bool ok)
{
    if (ok)
        return;
    (void)fputs("oneid: out of memory for a table\n", stderr);
    abort();
}

FILE *grid_begin(struct grid *g, FILE *out, const char *layout)
{
    g->out = out;
    g->indent = strspn(layout, " ");
    g->n_columns = 0;
    for (const char *at = layout + g->indent; *at;) {
        assert((*at == '<' || *at == '>') && g->n_columns < GRID_COLUMNS_MAX);
        struct grid_column *c = &g->columns[g->n_columns++];
        c->is_right = *at++ == '>';
        size_t digits = strspn(at, "0123456789");
        c->grows = digits == 0;
        c->width = c->grows ? c->width : strtoul(at, NULL, 10);
        c->gap = strspn(at + digits, " ");
        at += digits + c->gap;
    }
    g->rows = open_memstream(&g->text, &g->len);
    check_memory(g->rows != NULL);
    return g->rows;
}

/* Padding is owed until text follows it. */
static void put(FILE *out, struct bytes text, size_t *owed)
{
    if (!out || text.len == 0)
        return;
    (void)fprintf(out, "%*s", (int)*owed, "");
    (void)fwrite(text.data, 1, text.len, out);
    *owed = 0;
}

/* Widens the columns for the line, and prints it unless `out` is NULL. Returns the next line. */
static const char *lay_out_line(struct grid *g, const char *at, FILE *out)
{
    size_t len, owed = at[strcspn(at, "\t\n")] == '\t' ? g->indent : 0;
    for (size_t i = 0; at[len = strcspn(at, "\t\n")] == '\t'; at += len + 1) {
        struct grid_column *c = &g->columns[i];
        size_t width = character_count_columns(bytes_of(at, len));
        if (c->grows && width > c->width)
            c->width = width;
        size_t padding = c->width > width ? c->width - width : 0;
        owed += c->is_right ? padding : 0;
        put(out, bytes_of(at, len), &owed);
        owed += c->gap + (c->is_right ? 0 : padding);
        i += i + 1 < g->n_columns;
    }
    put(out, bytes_of(at, len), &owed);
    if (out)
        (void)fputc('\n', out);
    return at + len + 1;
}

size_t grid_end(struct grid *g)
{
    check_memory(!ferror(g->rows) && fclose(g->rows) == 0 && g->text);
    for (const char *at = g->text; at < g->text + g->len;)
        at = lay_out_line(g, at, NULL);
    for (const char *at = g->text; g->out && at < g->text + g->len;)
        at = lay_out_line(g, at, g->out);
    free(g->text);
    size_t width = g->indent;
    for (size_t i = 0; i < g->n_columns; i++)
        width += g->columns[i].width + g->columns[i].gap;
    return width;
}
