/* points: a person's statement. */
#include "commands.h"
#include "person.h"
#include "session.h"

#include <base/grid.h>
#include <base/wide.h>
#include <formats/statement.h>

#include <inttypes.h>

/* --- JSON --- */

static void emit_statement(uint64_t person, const struct oneid_statement *s)
{
    struct emit e = emit_begin(stdout);
    emit_one_id(&e, "one_id", person);
    statement_emit(&e, "counters", s, NULL);
    emit_end(&e);
}

/* --- for people --- */

static void show_entry(FILE *out, const struct oneid_entry *e, int64_t balance)
{
    if (e->is_expiry || e->is_pending)
        (void)fputs(statement_date(e->date).text, out);
    else
        show_time(out, e->ts_ms);
    (void)fprintf(out, "\t%+" PRId64 "\t%" PRId64 "\t", e->amount, balance);
    if (e->is_expiry || e->is_pending) {
        (void)fputs(e->is_expiry ? "(expired)\n" : "(pending)\n", out);
        return;
    }
    show_text(out, e->source);
    (void)fputc('\t', out);
    show_text(out, e->message_id);
    (void)fprintf(out, "\n");
}

static void show_account(FILE *out, const struct oneid_account *a)
{
    wide_t balance = a->carried;
    (void)fprintf(out, "%s = %" PRId64 "\n", a->counter, a->balance);
    for (size_t i = 0; i < a->n_lots; i++)
        (void)fprintf(out, "  %" PRId64 " valid until %s\n", a->lots[i]->amount,
                      statement_date(a->lots[i]->last_day).text);
    for (size_t i = 0; i < a->n_entries; i++) {
        const struct oneid_entry *e = a->entries[i];
        if (e->is_pending)
            (void)fprintf(out, "  %" PRId64 " pending, usable from %s\n",
                          wide_bounded(-(wide_t)e->amount), statement_date(e->date).text);
    }
    if (a->n_entries == 0)
        return;
    struct grid g = {0};
    FILE *rows = grid_begin(&g, out, "  <20 >9 >9  <12 ");
    (void)fputs("time\tamount\tbalance\tsource\tmessage\n", rows);
    if (a->carried != 0)
        (void)fprintf(rows, "carried\t\t%" PRId64 "\t\n", a->carried);
    for (size_t i = 0; i < a->n_entries; i++) {
        balance += a->entries[i]->amount;
        show_entry(rows, a->entries[i], wide_bounded(balance));
    }
    grid_end(&g);
}

void statement_show(FILE *out, const struct oneid_statement *s)
{
    for (size_t i = 0; i < s->n_accounts; i++)
        show_account(out, s->accounts[i]);
}

static void show_statement(uint64_t person, const struct oneid_statement *s)
{
    char id[17];
    oneid_format(person, id);
    (void)printf("One-ID %s\n", id);
    statement_show(stdout, s);
}

/* --- the command --- */

static int run_points(const struct options *o)
{
    struct person_key key;
    struct session s;
    if (!person_parse_key(o->args[0], &key))
        return EXIT_USAGE;
    int rc = session_open(&s, o);
    if (rc == EXIT_OK) {
        struct oneid_result *r = session_wait(oneid_points(s.client, key.id, key.one_id, 0));
        rc = result_check(r);
        const struct oneid_statement *statement = oneid_result_statement(r);
        if (statement)
            (o->json ? emit_statement : show_statement)(oneid_result_one_id(r), statement);
        oneid_result_free(r);
    }
    session_close(&s);
    return rc;
}

COMMAND(POINTS_COMMAND, "points", "KEY",
        "Show a person's balances, ledger entries and expiring points", .run = run_points,
        .n_args = 1);
