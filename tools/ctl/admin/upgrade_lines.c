#include "upgrade_lines.h"

#include "schema.h"

#include <cluster/schema_defaults.h>
#include <formats/value.h>
#include <segment/expand.h>

static void put_row(struct buf *rows, struct oneid_str name, struct oneid_str text, bool is_trait)
{
    const struct catalogue_row row = {
        .name = bytes_of_str_of(name), .text = bytes_of_str_of(text), .is_trait = is_trait};
    buf_put(rows, &row, sizeof row);
}

int upgrade_lines_fetch(struct session *s, struct catalogue **out)
{
    struct oneid_result *a = session_wait(oneid_segments(s->client, NULL, 0));
    struct oneid_result *b = session_wait(oneid_computed_traits(s->client, NULL, 0));
    const struct oneid_catalogue *segments = oneid_result_catalogue(a);
    const struct oneid_computed_traits *traits = oneid_result_computed_traits(b);
    struct schema_version *schema = NULL;
    struct buf rows = {0}, gains = {0};
    struct error err;
    int rc = !segments ? result_check(a) : !traits ? result_check(b) : schema_fetch(s, &schema);
    for (size_t i = 0; segments && i < segments->n_segments; i++)
        put_row(&rows, segments->segments[i]->name, segments->segments[i]->expr, false);
    for (size_t i = 0; traits && i < traits->n_traits; i++)
        put_row(&rows, traits->traits[i]->name, traits->traits[i]->measure, true);
    if (rc == EXIT_OK)
        schema_defaults_add(&schema, bytes_of(NULL, 0), 0, &gains);
    if (rc == EXIT_OK && catalogue_of_rows(1, schema, (const void *)rows.data,
                                           rows.len / sizeof(struct catalogue_row), NULL, NULL, out,
                                           &err) != ERR_OK) {
        complain("%s", err.msg);
        rc = EXIT_PROBLEM;
    }
    schema_version_drop(schema);
    buf_free(&rows);
    buf_free(&gains);
    oneid_result_free(a);
    oneid_result_free(b);
    return rc;
}

struct search {
    const struct schema *schema;
    const struct schema_field *found;
};

static bool lacks_field(struct search *s, const struct schema_event *e,
                        const struct schema_field *own, const struct expr_where *wheres, size_t n)
{
    s->found = e ? measure_field_of_lines(s->schema, e, own) : NULL;
    for (size_t i = 0; e && i < n && !s->found; i++)
        s->found = measure_field_of_lines(s->schema, e, wheres[i].field);
    return !s->found;
}

static bool on_term(void *search, const struct expr *e)
{
    return lacks_field(search, e->event, NULL, e->wheres, e->n_wheres);
}

static bool on_measure(void *search, const struct measure *m)
{
    const struct measure_events *e = &m->events;
    return lacks_field(search, e->event, fold_is_end_value(e->fold) ? NULL : e->field, e->wheres,
                       e->n_wheres);
}

const char *upgrade_lines_field(const struct catalogue *c, const char *condition,
                                struct arena *arena)
{
    const struct expr_scope scope = catalogue_scope(c, NULL);
    struct search search = {.schema = scope.schema};
    struct bytes text;
    struct measure *m;
    struct error err;
    if (catalogue_expand_measure(c, bytes_of_str(condition), NULL, arena, &text, &err) == ERR_OK &&
        measure_parse(text, &scope, arena, &m, &err) == ERR_OK)
        (void)measure_walk(m, &(struct measure_walk){on_term, on_measure, &search, true});
    return search.found ? search.found->name : NULL;
}
