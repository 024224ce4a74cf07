/* Fuzzes the segment language. An accepted expression or measure has a canonical text that parses
 * to itself, and one that needs no computed traits; an error has a column. */
#include <cluster/config.h>
#include <segment/catalogue.h>
#include <segment/report.h>

#include <lines_yaml.h>
#include <measures_scope.h>
#include <retail_yaml.h>

#include <stdio.h>
#include <stdlib.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

#define REQUIRE(what)                                                                              \
    do {                                                                                           \
        if (!(what))                                                                               \
            abort();                                                                               \
    } while (0)

static const struct schema *schema_of(const char *yaml, struct cluster_config **config)
{
    struct error err;
    if (!*config)
        REQUIRE(!cluster_config_parse("fuzz.yml", bytes_of_str(yaml), config, &err));
    return &(*config)->schema;
}

static void check_tree(const struct expr *e, size_t depth)
{
    REQUIRE(depth <= 2 * SEGMENT_DEPTH_MAX + 2);
    REQUIRE(e->lo <= e->hi);
    REQUIRE(e->kind != EXPR_VALUES || e->n_values > 0);
    for (size_t i = 0; i < e->n_children; i++) {
        REQUIRE(e->children[i]->kind != e->kind);
        check_tree(e->children[i], depth + 1);
    }
}

static void check_error(const struct error *err, struct bytes text)
{
    const char *at = strstr(err->msg, "column ");
    unsigned column = 0;
    REQUIRE(at && at - err->msg <= (ptrdiff_t)strlen("measure: "));
    REQUIRE(sscanf(at, "column %u: ", &column) == 1);
    REQUIRE(column >= 1 && column <= text.len + 1);
}

static void check_condition(struct bytes text, const struct expr_scope *scope, struct arena *arena)
{
    struct buf once = {0}, twice = {0}, full = {0};
    struct expr *e, *again;
    struct error err = {0};
    if (expr_parse_in(text, scope, arena, &e, &err) != ERR_OK) {
        check_error(&err, text);
        return;
    }
    check_tree(e, 1);
    expr_format(e, &once);
    REQUIRE(!expr_parse_in(buf_bytes(&once), scope, arena, &again, &err));
    REQUIRE(e->is_new || !again->is_new);
    expr_format(again, &twice);
    REQUIRE(bytes_equal(buf_bytes(&once), buf_bytes(&twice)));
    expr_format_full(e, &full);
    enum error_code rc = expr_parse(buf_bytes(&full), scope->schema, arena, &again, &err);
    REQUIRE(rc == ERR_OK || rc == ERR_TOO_LARGE);
    buf_free(&once);
    buf_free(&twice);
    buf_free(&full);
}

static void check_measure(struct bytes text, const struct expr_scope *scope, struct arena *arena)
{
    const struct expr_scope bare = {.schema = scope->schema};
    struct buf once = {0}, twice = {0}, full = {0};
    struct measure *m, *again;
    struct error err = {0};
    if (measure_parse(text, scope, arena, &m, &err) != ERR_OK) {
        check_error(&err, text);
        return;
    }
    measure_format(m, &once);
    REQUIRE(measure_split(buf_bytes(&once), NULL, 0) == 1);
    REQUIRE(!measure_parse(buf_bytes(&once), scope, arena, &again, &err));
    measure_format(again, &twice);
    REQUIRE(again->type == m->type && bytes_equal(buf_bytes(&once), buf_bytes(&twice)));
    measure_format_full(m, &full);
    enum error_code rc = measure_parse(buf_bytes(&full), &bare, arena, &again, &err);
    REQUIRE(rc == ERR_OK ? again->type == m->type : rc == ERR_TOO_LARGE);
    buf_free(&once);
    buf_free(&twice);
    buf_free(&full);
}

static bool is_formula(void *report, const struct measure *m)
{
    if (m->kind == MEASURE_TOTAL)
        return (size_t)m->number < ((const struct report *)report)->n_totals;
    return m->type != AS_TEXT && m->type != AS_TIME &&
           (m->kind == MEASURE_CONSTANT || m->kind >= MEASURE_ADD);
}

static void check_report(struct report_events events, struct bytes by, struct bytes measures,
                         const struct expr_scope *scope, struct arena *arena)
{
    struct report r;
    struct error err = {0};
    if (report_parse_of(&events, by, measures, scope, arena, &r, &err) != ERR_OK) {
        check_error(&err, by.len             ? by
                          : measures.len     ? measures
                          : events.where.len ? events.where
                                             : events.during);
        return;
    }
    const struct measure_walk walk = {.measure = is_formula, .ctx = &r};
    for (size_t i = 0; i < r.n_columns; i++)
        REQUIRE(measure_walk(r.columns[i].formula, &walk));
}

/* Tries any bytes as a catalogue, and any text as a definition among others. */
static void check_catalogue(struct bytes in, const struct schema *schema)
{
    struct catalogue *c = NULL, *again = NULL, *base = catalogue_new();
    struct buf once = {0}, twice = {0};
    struct error err;
    REQUIRE(base);
    if (catalogue_decode(in, schema, NULL, &c, &err) != ERR_OK)
        c = catalogue_keep(base);
    (void)catalogue_define(base, bytes_of_str("base"), bytes_of_str("tag(a)"), schema, &again,
                           &err);
    catalogue_drop(base);
    if (catalogue_define(again, bytes_of_str("x"), in, schema, &base, &err) == ERR_OK)
        catalogue_drop(base);
    catalogue_drop(again);
    catalogue_encode(c, &once);
    REQUIRE(!catalogue_decode(buf_bytes(&once), schema, c, &again, &err));
    catalogue_encode(again, &twice);
    REQUIRE(bytes_equal(buf_bytes(&once), buf_bytes(&twice)));
    catalogue_drop(again);
    catalogue_drop(c);
    buf_free(&once);
    buf_free(&twice);
}

static void check_text(struct bytes text, const struct expr_scope *scope)
{
    struct arena arena = {0};
    check_condition(text, scope, &arena);
    check_measure(text, scope, &arena);
    const struct bytes none = bytes_of_str(""), order = bytes_of_str("order");
    for (int has_of = 0; has_of < 2; has_of++) {
        const struct report_events events = {.of = has_of ? order : none};
        check_report(events, text, none, scope, &arena);
        check_report(events, none, text, scope, &arena);
    }
    check_report((struct report_events){.of = order, .during = text}, none, none, scope, &arena);
    check_report((struct report_events){.of = order, .where = text}, none, none, scope, &arena);
    arena_close(&arena);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static struct cluster_config *retail, *lines;
    static struct measures_scope plain, awkward, tables;
    struct bytes text = bytes_of(data, size);
    struct error err;
    if (!plain.config)
        REQUIRE(!measures_open(&plain, MEASURES_YAML, &err) &&
                !measures_open(&awkward, AWKWARD_YAML, &err) &&
                !measures_open(&tables, MEASURES_YAML_WITH("", MEASURES_TABLES), &err) &&
                !measures_define(&tables, "near", "nearest(shops, lat, lon)", &err));
    check_text(text, &(struct expr_scope){.schema = schema_of(RETAIL_YAML, &retail)});
    check_text(text, &(struct expr_scope){.schema = schema_of(LINES_YAML, &lines)});
    check_text(text, &plain.scope);
    check_text(text, &awkward.scope);
    check_text(text, &tables.scope);
    check_catalogue(text, &retail->schema);
    return 0;
}
