/* report, and list with --sort: one answer, printed as a table. */
#include "commands.h"
#include "export.h"
#include "other_case.h"
#include "table.h"
#include "tables/names.h"

#include <base/decimal.h>
#include <formats/value.h>

#include <inttypes.h>
#include <strings.h>

/* An empty expression is refused locally. */
static int open_for(struct session *s, const struct options *o)
{
    if (o->args[0][0] != '\0')
        return session_open_interruptible(s, o);
    complain_code(ONEID_ERR_SYNTAX, "column 1: an expression is expected");
    return EXIT_PROBLEM;
}

/* The column that --sort names, unless it is a key; else `otherwise`. */
static size_t find_bars(const struct oneid_table *t, const char *sort, size_t otherwise)
{
    for (size_t k = t->n_keys; sort && k < t->n_columns; k++) {
        char number[24];
        (void)snprintf(number, sizeof number, "%zu", k + 1);
        if (strcmp(t->names[k], sort) == 0 || strcmp(number, sort) == 0)
            return k;
    }
    return otherwise;
}

static int conclude(const struct options *o, const struct table_form *form, struct session *s,
                    const struct oneid_result *r)
{
    uint64_t uncertain = result_totals(r).in_flight_merges;
    (void)fflush(stdout);
    if (uncertain && form->format != TABLE_JSON)
        complain("people merged meanwhile: at most %" PRIu64 " of them are missing or twice",
                 uncertain);
    const size_t keys = oneid_result_keys_without_row(r);
    if (keys && form->format != TABLE_JSON)
        complain("%zu%s no row in the table, or only a name, and so no value", keys,
                 keys == 1                           ? " key has"
                 : keys < ONEID_KEYS_WITHOUT_ROW_MAX ? " keys have"
                                                     : " or more keys have");
    int rc = result_check(r);
    if (rc == EXIT_OK && result_totals(r).count == 0)
        other_case_tell(o, s->client);
    return rc;
}

static bool adds_up(const char *column)
{
    const char *end = strchr(column, ')');
    return strcasecmp(column, "count") == 0 ||
           (strncasecmp(column, "sum(", 4) == 0 && end && !end[1]);
}

/* False: the column has no such sum. */
static bool add_rest(const struct oneid_table *t, size_t from, size_t column, decimal_t *sum)
{
    bool has_sum = adds_up(t->names[column]);
    *sum = 0;
    for (size_t i = from; has_sum && i < t->n_rows; i++) {
        decimal_t own;
        has_sum = decimal_parse(bytes_of_str_of(t->rows[i]->values[column].text), &own) &&
                  !__builtin_add_overflow(*sum, own, sum);
    }
    return has_sum;
}

/* Cuts `t` after `limit` rows, and adds one for the others. Without memory, all rows stay. */
static void fold_rest(struct oneid_table *t, size_t limit, struct arena *arena)
{
    const struct oneid_row **rows = arena_alloc(arena, (limit + 1) * sizeof(void *));
    struct oneid_row *rest = arena_alloc(arena, sizeof *rest);
    struct oneid_value *values = arena_alloc(arena, t->n_columns * sizeof *values);
    char *text = arena_alloc(arena, t->n_columns * DECIMAL_TEXT_MAX);
    if (!rows || !rest || !values || !text)
        return;
    for (size_t k = 0; k < t->n_columns; k++, text += DECIMAL_TEXT_MAX) {
        decimal_t sum;
        values[k] = (struct oneid_value){.type = ONEID_NULL,
                                         .text = oneid_str_of(k < t->n_keys ? "(others)" : "-")};
        if (k >= t->n_keys && add_rest(t, limit, k, &sum))
            values[k] = (struct oneid_value){.type = ONEID_REAL,
                                             .real = (double)sum / DECIMAL_ONE,
                                             .text = {text, decimal_format(sum, text)}};
    }
    *rest = (struct oneid_row){.values = values};
    memcpy((void *)rows, (const void *)t->rows, limit * sizeof(void *));
    rows[limit] = rest;
    t->rows = rows;
    t->n_rows = limit + 1;
}

/* A person reads the rows of sales as parts of their total, so the rest needs all groups. They may
 * be too many, and then the first answer stands. */
static struct oneid_result *ask_all_groups(const struct options *o, struct session *s,
                                           struct oneid_report_query query,
                                           struct oneid_result *cut)
{
    const struct oneid_table *t = oneid_result_table(cut);
    if (!o->of || !t || t->n_all <= t->n_rows)
        return cut;
    query.limit = 0;
    struct oneid_result *all = session_wait(oneid_report(s->client, o->args[0], &query, 0));
    const bool is_whole = oneid_result_table(all) != NULL;
    oneid_result_free(is_whole ? cut : all);
    return is_whole ? all : cut;
}

static int run_report(const struct options *o)
{
    struct table_form form;
    struct session s = {0};
    struct oneid_report_query query = {.size = sizeof query,
                                       .limit = o->limit,
                                       .ascending = o->ascending,
                                       .by = o->by,
                                       .measures = o->measure,
                                       .sort = o->sort,
                                       .of = o->of,
                                       .during = o->during,
                                       .where = o->where,
                                       .walk_ins = o->walk_ins};
    int rc = table_choose_form(o, &form);
    if (rc == EXIT_OK)
        rc = open_for(&s, o);
    if (rc == EXIT_OK) {
        struct oneid_result *r = session_wait(oneid_report(s.client, o->args[0], &query, 0));
        if (form.format == TABLE_TEXT)
            r = ask_all_groups(o, &s, query, r);
        const struct oneid_table *t = oneid_result_table(r);
        struct arena arena = {0};
        int named = names_fetch(&s, o, r, NULL, &arena, &form.names);
        if (t) {
            struct oneid_table shown = table_with_heads(r);
            if (o->limit && shown.n_rows > o->limit)
                fold_rest(&shown, o->limit, &arena);
            size_t bars = find_bars(t, o->sort, find_bars(&shown, o->sort, t->n_keys));
            table_print(&form, form.format == TABLE_JSON ? t : &shown, bars, r);
        }
        rc = conclude(o, &form, &s, r);
        rc = rc == EXIT_OK ? named : rc;
        arena_close(&arena);
        oneid_result_free(r);
    }
    session_close(&s);
    return rc;
}

/* --- top lists --- */

struct top {
    const struct options *o;
    struct table_form form;
    struct session session;
    struct export_plan plan; /* only its names */
    struct export_ids ids;
    struct arena arena;
};

/* Adds a column for each namespace. False: no memory. */
static bool add_ids(struct top *x, struct oneid_table *t)
{
    size_t n_ids = x->plan.ids.n, width = t->n_columns + n_ids, n = t->n_rows;
    const char **names = arena_alloc(&x->arena, width * sizeof *names);
    const struct oneid_row **pointers = arena_alloc(&x->arena, n * sizeof(void *));
    struct oneid_row *rows = arena_alloc(&x->arena, n * sizeof *rows);
    struct oneid_value *values = arena_alloc(&x->arena, n * width * sizeof *values);
    if (!names || !pointers || !rows || !values)
        return false;
    for (size_t k = 0; k < width; k++)
        names[k] = k < t->n_columns ? t->names[k] : x->plan.ids.names[k - t->n_columns];
    for (size_t i = 0; i < n; i++, values += width) {
        memcpy(values, t->rows[i]->values, t->n_columns * sizeof *values);
        for (size_t k = 0; k < n_ids; k++) {
            const struct export_id_list *ids = &x->ids.lists[i * n_ids + k];
            values[t->n_columns + k] =
                (struct oneid_value){.type = ONEID_LIST, .list = ids->values, .n_list = ids->n};
        }
        rows[i] = (struct oneid_row){t->rows[i]->one_id, values};
        pointers[i] = &rows[i];
    }
    t->names = names;
    t->n_columns = width;
    t->rows = pointers;
    return true;
}

static int print_top(struct top *x, const struct oneid_result *r)
{
    struct oneid_table t = *oneid_result_table(r);
    const struct oneid_rows page = {t.rows, t.n_rows, t.n_columns};
    size_t bars = find_bars(&t, x->o->sort, SIZE_MAX);
    if (x->plan.ids.n > 0 && !export_ids_load(&x->ids, x->session.client, &x->plan, &page)) {
        complain_code(x->ids.code, x->ids.text);
        return EXIT_PROBLEM;
    }
    if (x->plan.ids.n > 0 && !add_ids(x, &t)) {
        complain("out of memory");
        return EXIT_PROBLEM;
    }
    int named = names_fetch(&x->session, x->o, r, NULL, &x->arena, &x->form.names);
    table_print(&x->form, &t, bars, r);
    int rc = conclude(x->o, &x->form, &x->session, r);
    return rc == EXIT_OK ? named : rc;
}

static int plan_top(struct top *x)
{
    const struct options *o = x->o;
    struct names *fields = &x->plan.fields;
    if (!o->sort)
        complain("list: these options need --sort MEASURE; export has fields of all members");
    else if (o->cursor)
        complain("--cursor: a sorted list has no pages; raise --limit");
    else if (!names_split(&x->arena, o->fields, fields->names, NAMES_MAX, &fields->n))
        complain("--fields: expected up to %d names with commas between them", NAMES_MAX);
    else if (table_choose_form(o, &x->form) == EXIT_OK)
        return namespaces_parse(&x->plan.ids, o->ids, &x->arena);
    return EXIT_USAGE;
}

static int run_top(const struct options *o)
{
    struct top x = {.o = o};
    int rc = plan_top(&x);
    if (rc == EXIT_OK)
        rc = open_for(&x.session, o);
    if (rc == EXIT_OK)
        rc = namespaces_check(&x.plan.ids, x.session.config);
    if (rc == EXIT_OK) {
        struct oneid_top_query query = {.size = sizeof query,
                                        .limit = o->limit,
                                        .ascending = o->ascending,
                                        .sort = o->sort,
                                        .fields = x.plan.fields.names,
                                        .n_fields = x.plan.fields.n};
        struct oneid_result *r = session_wait(oneid_top(x.session.client, o->args[0], &query, 0));
        rc = oneid_result_table(r) ? print_top(&x, r) : result_check(r);
        oneid_result_free(r);
    }
    session_close(&x.session);
    export_ids_close(&x.ids);
    arena_close(&x.arena);
    return rc;
}

static int run_list_or_top(const struct options *o)
{
    bool is_top = o->sort || o->ascending || o->fields || o->ids || o->format || o->encoding ||
                  o->raw || o->excel || o->bom || o->names;
    return is_top ? run_top(o) : run_list(o);
}

static const struct command_option LIST_OPTIONS[] = {
    OPTION_LIMIT("at most N members (default: 100)"),
    OPTION_TEXT("cursor", "C", cursor, "continue where an earlier answer ended"),
    OPTION_ONCE("sort", "MEASURE", sort,
                "a table of those with the greatest values, at most 10000; it takes\n"
                "the next options, and no cursor"),
    OPTION_FLAG("ascending", ascending, "the least values"),
    OPTION_TEXT("fields", "A,B,...", fields, "the columns, as in an export (default: the measure)"),
    OPTION_TEXT("ids", "NS,NS,...", ids, "identities of these namespaces as well"),
    OPTION_NAMES,
    OPTION_STALE,
    OPTIONS_END};
COMMAND(LIST_COMMAND, "list", "EXPR",
        "List the One-IDs of matching members, or the best by a measure", .run = run_list_or_top,
        .n_args = 1, .options = LIST_OPTIONS, .shared = TABLE_OPTIONS);

static const struct command_option REPORT_OPTIONS[] = {
    OPTION_ONCE("by", "A,B,...", by,
                "up to 4 keys to group by: city, tags, 'stage at 30d ago',\n"
                "'order.category(30d)', 'ranges(net, 0, 1000)' (default: one group)"),
    OPTION_ONCE("measure", "A,B,...", measure,
                "count (default), 'count(COND)', 'sum(order.amount, 90d)', 'avg(M)',\n"
                "'min(M)', 'max(M)', 'median(M)', 'percentile(M, 90)', and their ratios"),
    OPTION_ONCE("of", "EVENT", of,
                "group the members' events, such as order or order.line. Then keys are\n"
                "also order.shop, order.day, 'month_of(order.day)', and measures are\n"
                "count, people, 'sum(order.amount)', and arithmetic between them"),
    OPTION_ONCE("during", "WINDOW", during,
                "with --of: such as 30d or last_month (default: all kept days)"),
    OPTION_ONCE("where", "COND", where,
                "with --of: only such events, as in 'shop = a and amount > 100'"),
    OPTION_FLAG("walk-ins", walk_ins,
                "fail unless walk-ins count, as they do with --of and the EXPR true"),
    OPTION_ONCE("sort", "COLUMN", sort, "as it is written, or its number; the greatest come first"),
    OPTION_FLAG("ascending", ascending, "the least come first"),
    OPTION_LIMIT("at most N rows (default: all)"),
    OPTION_NAMES,
    OPTION_STALE,
    OPTIONS_END};
COMMAND(REPORT_COMMAND, "report", "EXPR",
        "Group matching members or their events, and count, add up and rank them",
        .run = run_report, .n_args = 1, .options = REPORT_OPTIONS, .shared = TABLE_OPTIONS);
