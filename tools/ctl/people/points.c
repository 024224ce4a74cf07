/* points: a person's statement. */
#include "commands.h"
#include "person.h"
#include "session.h"
#include "show.h"

#include <base/iso_time.h>
#include <base/wide.h>

#include <inttypes.h>
#include <stdlib.h>

enum { SOURCE_WIDTH = 12 };

static struct iso_text text_of(struct oneid_date d)
{
    return iso_time_date(clock_day_of_date(d.year, d.month, d.day));
}

/* --- JSON --- */

static void emit_entry(struct emit *e, const struct oneid_entry *entry)
{
    emit_object(e, NULL);
    emit_string(e, "day", text_of(entry->date).text);
    emit_integer(e, "amount", entry->amount);
    emit_bool(e, "expired", entry->is_expiry);
    if (!entry->is_expiry) {
        emit_integer(e, "ts", entry->ts_ms);
        emit_text(e, "source", bytes_of_str_of(entry->source));
        emit_text(e, "message_id", bytes_of_str_of(entry->message_id));
    }
    emit_end(e);
}

static void emit_account(struct emit *e, const struct oneid_account *a)
{
    emit_object(e, a->counter);
    emit_integer(e, "balance", a->balance);
    emit_integer(e, "carried", a->carried);
    emit_array(e, "lots");
    for (size_t i = 0; i < a->n_lots; i++) {
        emit_object(e, NULL);
        emit_string(e, "last_day", text_of(a->lots[i]->last_day).text);
        emit_integer(e, "amount", a->lots[i]->amount);
        emit_end(e);
    }
    emit_end(e);
    emit_array(e, "entries");
    for (size_t i = 0; i < a->n_entries; i++)
        emit_entry(e, a->entries[i]);
    emit_end(e);
    emit_end(e);
}

static void emit_statement(uint64_t person, const struct oneid_statement *s)
{
    struct emit e;
    emit_init(&e, stdout);
    emit_object(&e, NULL);
    emit_one_id(&e, "one_id", person);
    emit_object(&e, "counters");
    for (size_t i = 0; i < s->n_accounts; i++)
        emit_account(&e, s->accounts[i]);
    emit_end(&e);
    emit_end(&e);
}

/* --- for people --- */

static void show_entry(const struct oneid_entry *e, int64_t balance)
{
    (void)printf("  ");
    if (e->is_expiry)
        (void)printf("%-20s", text_of(e->date).text);
    else
        show_time(stdout, e->ts_ms);
    (void)printf(" %+9" PRId64 " %9" PRId64 "  ", e->amount, balance);
    if (e->is_expiry) {
        (void)printf("(expired)\n");
        return;
    }
    show_text(stdout, e->source);
    (void)printf("%*s ", e->source.len < SOURCE_WIDTH ? SOURCE_WIDTH - (int)e->source.len : 0, "");
    show_text(stdout, e->message_id);
    (void)printf("\n");
}

static void show_account(const struct oneid_account *a)
{
    wide_t balance = a->carried;
    (void)printf("%s = %" PRId64 "\n", a->counter, a->balance);
    for (size_t i = 0; i < a->n_lots; i++)
        (void)printf("  %" PRId64 " valid until %s\n", a->lots[i]->amount,
                     text_of(a->lots[i]->last_day).text);
    if (a->n_entries == 0)
        return;
    (void)printf("  %-20s %9s %9s  %-*s message\n", "time", "amount", "balance", SOURCE_WIDTH,
                 "source");
    if (a->carried != 0)
        (void)printf("  %-30s %9" PRId64 "\n", "carried", a->carried);
    for (size_t i = 0; i < a->n_entries; i++) {
        balance += a->entries[i]->amount;
        show_entry(a->entries[i], wide_bounded(balance));
    }
}

static void show_statement(uint64_t person, const struct oneid_statement *s)
{
    char id[17];
    oneid_format(person, id);
    (void)printf("One-ID %s\n", id);
    for (size_t i = 0; i < s->n_accounts; i++)
        show_account(s->accounts[i]);
}

/* --- the command --- */

int run_points(const struct options *o)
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
