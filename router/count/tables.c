#include "tables.h"

#include "notes.h"

#include <cluster/rules.h>
#include <segment/joined.h>

/* --- planning --- */

static enum error_code take_measure(struct texts *t, const struct measure *m, const char *part)
{
    enum error_code rc = texts_take_measure(t, m);
    return rc == ERR_OK ? rc : error_wrap(&t->g->err, "%s", part);
}

static enum error_code permit_key(struct texts *t, const struct report_key *key)
{
    struct gather *g = t->g;
    if (key->by == REPORT_BY_MEASURE && !key->is_name)
        return texts_take_measure(t, key->measure);
    struct bytes name = key->by == REPORT_BY_SET        ? bytes_of_str(key->trait->name)
                        : key->by == REPORT_BY_TAGS     ? bytes_of_str("tags")
                        : key->by == REPORT_BY_CHANNELS ? bytes_of_str("channels")
                                                        : key->text;
    return permit_column(g->grant, g->schema, name, &g->err);
}

enum error_code tables_take_key(struct texts *t, const struct report_key *key)
{
    enum error_code rc = permit_key(t, key);
    if (rc == ERR_OK && key->by == REPORT_BY_FIELD)
        notes_take_field(t->g, &key->field);
    t->g->reads_tables |= key->by == REPORT_BY_FIELD && key->field.join.table;
    return rc;
}

/* The totals of such a report read nothing else. */
static enum error_code take_events(struct texts *t, const struct measure *of)
{
    if (permit_measure(&t->view, of, &t->g->err) != ERR_OK)
        return error_wrap(&t->g->err, CODED(word_of, "of"));
    return ERR_OK;
}

static bool is_of_everybody(const struct gather *g)
{
    return bytes_equal(schema_trimmed(g->command.expr), bytes_of_str("true"));
}

/* A condition on members says nothing about a walk-in, and neither does a scope. */
static enum error_code take_walk_ins(struct texts *t)
{
    struct gather *g = t->g;
    if (grant_within(g->grant).len > 0)
        return error_set(&g->err, ERR_DENIED,
                         CODED(walk_ins_scoped,
                               "walk-ins are in no scope, so a caller with a scope "
                               "cannot report them"));
    if (!is_of_everybody(g))
        return error_set(&g->err, ERR_INVALID,
                         CODED(walk_ins_need_true,
                               "with --walk-ins, the condition must be 'true': narrow the events "
                               "with --where, or group by a measure of the members"));
    return ERR_OK;
}

static enum error_code open_join(struct texts *t, const struct report_query *q)
{
    struct gather *g = t->g;
    tables_close(g);
    return texts_parsed(
        t, report_join_new(q, g->wanted, &t->scope, g->command.today, &g->table.join, &g->err));
}

struct lines_field {
    const struct schema *schema;
    const struct schema_event *order, *lines;
    const struct schema_field *found;
};

static void take_lines_field(struct lines_field *l, const struct schema_field *of_order)
{
    const struct schema_field *own = measure_field_of_lines(l->schema, l->order, of_order);
    l->found = own ? own : l->found;
}

static bool find_lines_field(void *lines_field, const struct measure *m)
{
    if (m->kind == MEASURE_OF_EVENT && m->events.field)
        take_lines_field(lines_field, m->events.field);
    return true;
}

/* An order has only one value of an enum such as `category`, and each of its lines has its own. So
 * a report of orders that reads one becomes a report of their lines. */
static enum error_code turn_to_lines(struct texts *t, struct report_query q)
{
    struct gather *g = t->g;
    const struct report *r = report_join_report(g->table.join);
    const struct measure_events *of = &r->of->events;
    struct lines_field l = {g->schema, of->event, schema_event_by_id(g->schema, of->event->lines),
                            NULL};
    const struct measure_walk walk = {.measure = find_lines_field, .ctx = &l};
    const struct schema_field *number = NULL;
    for (size_t k = 0; k < r->n_keys; k++)
        (void)measure_walk(r->keys[k].measure, &walk);
    for (size_t i = 0; i < of->n_wheres; i++) {
        take_lines_field(&l, of->wheres[i].field);
        number = of->wheres[i].field->type == FIELD_NUMBER ? of->wheres[i].field : number;
    }
    if (!l.found)
        return ERR_OK;
    if (number)
        return error_set(&g->err, ERR_INVALID,
                         CODED(where_of_order_and_lines,
                               "where: '%s' is the order's, but '%s' is a field of its lines; "
                               "leave one out, or test each line with --of %s"),
                         number->name, l.found->name, l.lines->name);
    struct buf name = {0};
    buf_put(&name, q.events.of.data, q.events.of.len);
    buf_put(&name, LINE_SUFFIX, strlen(LINE_SUFFIX));
    q.events.of = arena_copy(&g->arena, buf_bytes(&name));
    buf_free(&name);
    notes_take_lines_field(g, l.found);
    if (q.events.of.len == 0)
        return error_set(&g->err, ERR_NOMEM, "report");
    if (open_join(t, &q) == ERR_OK)
        return ERR_OK;
    return error_wrap(&g->err, CODED(in_report_of_lines, "as '%s' is a field of the lines"),
                      l.found->name);
}

static enum error_code plan_report(struct texts *t)
{
    struct gather *g = t->g;
    struct report_query q = g->table.query;
    const bool adds_up =
        q.events.of.len > 0 && g->catalogue && g->catalogue->rules >= RULES_ONE_MODEL;
    q.events.has_walk_ins |=
        adds_up && g->schema->has_walk_ins && grant_within(g->grant).len == 0 && is_of_everybody(g);
    enum error_code rc = open_join(t, &q);
    if (rc == ERR_OK && adds_up)
        rc = turn_to_lines(t, q);
    if (rc != ERR_OK)
        return rc;
    const struct report *r = report_join_report(g->table.join);
    g->reads_tables |= g->schema->has_copied_tables && report_reads_tables(r);
    if (r->of)
        rc = take_events(t, r->of);
    if (rc == ERR_OK && r->has_walk_ins)
        rc = take_walk_ins(t);
    for (size_t k = 0; k < r->n_keys && rc == ERR_OK; k++) {
        if (tables_take_key(t, &r->keys[k]) != ERR_OK)
            rc = error_wrap(&g->err, "by");
    }
    for (size_t i = 0; !r->of && i < r->n_totals && rc == ERR_OK; i++)
        rc = r->totals[i].measure ? take_measure(t, r->totals[i].measure, "measure") : ERR_OK;
    if (rc == ERR_OK)
        notes_take_report(g, r);
    return rc == ERR_OK ? report_join_next_round(g->table.join, &g->command.content, &g->err) : rc;
}

static enum error_code plan_top(struct texts *t)
{
    struct gather *g = t->g;
    struct measure *m = NULL;
    if (g->wanted > TOP_LIMIT_MAX)
        return error_set(&g->err, ERR_INVALID,
                         CODED(sorted_list_too_long, "limit: a sorted list has at most %d members"),
                         TOP_LIMIT_MAX);
    g->table.top =
        (struct top_list){.limit = g->wanted, .is_ascending = g->table.query.is_ascending};
    if (texts_parse_measure(t, g->table.query.sort, &m) != ERR_OK)
        return error_wrap(&g->err, CODED(word_sort, "sort"));
    enum error_code rc = take_measure(t, m, "sort");
    if (rc == ERR_OK && m->type == AS_TEXT)
        return error_set(
            &g->err, ERR_INVALID,
            CODED(sort_by_text, "sort: expected a number, a date or a condition, found a text"));
    return rc;
}

enum error_code tables_plan(struct texts *t)
{
    struct gather *g = t->g;
    tables_close(g);
    g->table.is_later_round = false;
    if (!g->table.has_query && /* the rounds replace it in the command */
        report_query_unpack(g->command.content, &g->arena, &g->table.query, &g->err) != ERR_OK)
        return g->err.code;
    g->table.has_query = true;
    return g->type == REQUEST_TOP ? plan_top(t) : plan_report(t);
}

void tables_close(struct gather *g)
{
    report_join_free(g->table.join);
    g->table.join = NULL;
    top_list_clear(&g->table.top);
}

uint64_t gather_join_cost_us(const struct gather *g)
{
    return g->table.join ? report_join_cost_us(g->table.join) : 0;
}

/* --- replies --- */

bool tables_have_rounds(const struct gather *g)
{
    return g->table.join &&
           (report_join_has_percentiles(g->table.join) || report_join_is_narrow(g->table.join));
}

bool tables_narrow(struct gather *g)
{
    if (g->phase != PHASE_ASKING || !g->table.join || !report_join_narrow(g->table.join))
        return false;
    g->err = (struct error){0};
    return report_join_next_round(g->table.join, &g->command.content, &g->err) == ERR_OK;
}

const char *tables_timeout_text(const struct gather *g)
{
    return report_join_is_narrow(g->table.join)
               ? CODED(best_timed_out, "the best values were not found within the deadline")
               : CODED(percentiles_timed_out, "the percentiles were not found within the deadline");
}

enum error_code tables_take(struct gather *g, const struct reply *r)
{
    if (g->type != REQUEST_TOP)
        return report_join_take(g->table.join, r->content, &g->err);
    g->answer.count += r->n_counts ? r->counts[0].members : 0;
    return top_list_take(&g->table.top, r, &g->err);
}

static void answer_top(struct gather *g)
{
    struct response *a = &g->answer;
    a->rows = buf_bytes(&g->table.top.rows);
    a->n_rows = g->table.top.n_rows;
    a->fields = g->command.n_fields ? g->command.fields : &g->table.query.sort;
    a->n_fields = g->command.n_fields ? g->command.n_fields : 1;
}

enum error_code tables_end_round(struct gather *g, bool *is_last)
{
    struct report_table table;
    *is_last = true;
    if (g->type == REQUEST_TOP) {
        answer_top(g);
        return ERR_OK;
    }
    enum error_code rc = report_join_next_round(g->table.join, &g->command.content, &g->err);
    g->table.is_later_round = true;
    *is_last = g->command.content.len == 0;
    if (rc != ERR_OK || !*is_last)
        return rc;
    rc = report_join_table(g->table.join, &table, &g->err);
    g->answer.rows = table.packed;
    g->answer.n_rows = table.n_personal;
    g->answer.count = table.members;
    return rc;
}
