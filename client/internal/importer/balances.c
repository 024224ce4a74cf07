#include <importer/balances.h>

#include <base/coded.h>

#include <stdio.h>
#include <string.h>

const struct balances_counter *balances_counters(const struct balances *all, size_t *n)
{
    *n = all->counters.len / sizeof(struct balances_counter);
    return (const void *)all->counters.data;
}

void balances_withhold(struct balances *all, const struct balances_withheld *w)
{
    size_t n, at = 0;
    const struct balances_counter *known = balances_counters(all, &n);
    while (at < n && strcmp(known[at].name, w->counter) != 0)
        at++;
    if (at == n) {
        struct balances_counter added = {0};
        (void)snprintf(added.name, sizeof added.name, "%s", w->counter);
        buf_put(&all->counters, &added, sizeof added);
    }
    struct balances_counter *counters = (void *)all->counters.data;
    counters[at].points += w->points;
    effects_tally_line(&counters[at].rows, w->line);
}

static void emit_rows(struct emit *e, const struct effects_tally *t, effects_line_cb emit_line,
                      void *ctx)
{
    emit_unsigned(e, "rows", t->rows);
    emit_array(e, "first");
    for (size_t i = 0; i < t->n_first; i++) {
        emit_object(e, NULL);
        if (emit_line)
            emit_line(ctx, e, t->first[i].line);
        else
            emit_unsigned(e, "line", t->first[i].line);
        emit_end(e);
    }
    emit_end(e);
}

void balances_emit(struct emit *e, const struct balances *all, effects_line_cb emit_line, void *ctx)
{
    size_t n;
    const struct balances_counter *counters = balances_counters(all, &n);
    if (n == 0)
        return;
    emit_object(e, "balances_withheld");
    for (size_t i = 0; i < n; i++) {
        emit_object(e, counters[i].name);
        emit_integer(e, "points", wide_bounded(counters[i].points));
        emit_rows(e, &counters[i].rows, emit_line, ctx);
        emit_end(e);
    }
    emit_end(e);
}

void balances_close(struct balances *all)
{
    buf_free(&all->counters);
}

const char *balances_end_of_day(const char *as_of)
{
    return strlen(as_of) == strlen("2024-01-31") ? "T23:59:59.999" : "";
}

enum error_code balances_check_time(const struct column_map *m, const char *as_of,
                                    struct error *err)
{
    const struct column *balance = column_map_find(m, COLUMN_BALANCE);
    if (!balance || as_of)
        return ERR_OK;
    return error_set(err, ERR_USAGE,
                     CODED(balance_needs_as_of,
                           "the balances in '%s' include the points until their export; give that "
                           "time, as in --as-of 2027-01-31T23:59:59"),
                     balance->name);
}
