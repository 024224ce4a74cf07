#include "show_effects.h"
#include "options.h"
#include "show.h"

#include <inttypes.h>

enum { FEW = 5 };

struct showing {
    show_effects_line_cb show_line;
    const void *ctx;
};

static void show_amount(const char *prefix, wide_t amount)
{
    char text[DECIMAL_TEXT_MAX];
    (void)decimal_format(wide_bounded(amount), text);
    (void)printf("%s%s", prefix, text);
}

static void show_first(const struct showing *s, const struct effects_tally *t, size_t most)
{
    size_t n = t->n_first < most ? t->n_first : most;
    for (size_t i = 0; i < n; i++) {
        const char *key = t->first[i].key;
        (void)fputs(i ? ", " : ": ", stdout);
        show_text(stdout, oneid_str_of(key));
        (void)fputs(key[0] ? " (" : "", stdout);
        s->show_line(s->ctx, t->first[i].line);
        (void)fputs(key[0] ? ")" : "", stdout);
    }
    (void)puts(n > 0 && t->rows > n ? ", ..." : "");
}

static void show_money(const struct showing *s, const struct effects *all)
{
    static const char *const NAMES[] = {
        [EFFECTS_NEW] = "new", [EFFECTS_CHANGED] = "changed", [EFFECTS_CANCELLED] = "cancelled"};
    for (size_t kind = EFFECTS_NEW; kind <= EFFECTS_CANCELLED; kind++) {
        const struct effects_tally *t = &all->orders[kind];
        if (t->rows == 0)
            continue;
        (void)printf("%s orders: %" PRIu64, NAMES[kind], t->rows);
        show_amount(", worth ", kind == EFFECTS_NEW ? t->after : t->before);
        if (kind == EFFECTS_CHANGED)
            show_amount(" before and now ", t->after);
        show_first(s, t, kind == EFFECTS_NEW ? 0 : FEW);
    }
}

static void show_people(const struct showing *s, const struct effects *all)
{
    if (all->new_people > 0)
        (void)printf("new people: %" PRIu64 "\n", all->new_people);
    if (all->merges == 0)
        return;
    (void)printf("merges: %" PRIu64 ", each of two people into one", all->merges);
    show_first(s, &all->merging, FEW);
    (void)puts("  If they are different people, a column of identities is wrong: undo the import");
}

static void show_doubt(const struct showing *s, const char *name, const struct effects_tally *t,
                       const char *text, const char *advice)
{
    if (t->rows == 0)
        return;
    (void)printf("%s: %" PRIu64 " %s", name, t->rows, text);
    show_first(s, t, EFFECTS_EXAMPLES_MAX);
    (void)printf("  %s\n", advice);
}

void show_effects(const struct effects *all, const struct options *o,
                  show_effects_line_cb show_line, const void *ctx)
{
    const struct showing s = {show_line, ctx};
    size_t n_traits;
    const struct effects_trait *traits = effects_traits(all, &n_traits);
    show_people(&s, all);
    show_money(&s, all);
    show_doubt(&s, "moved", &all->orders[EFFECTS_MOVED], "with another time than before",
               "If two shops number their orders alike, one has replaced the other: put the shop "
               "into the key");
    show_doubt(
        &s, "differs", &all->orders[EFFECTS_DIFFERS],
        "not taken, and the stored order says something else",
        o->earn_again ? "These have changed since, and earn nothing new; take a fresh export"
        : o->as_of
            ? "The stored version is as new or newer. If the file is right, check the time of its "
              "export, or use --correct in its place"
            : "If the file is right, give the time of each change as 'updated'; or, for a table, "
              "add --correct, or always --as-of with the time of its export");
    for (size_t i = 0; i < n_traits; i++) {
        (void)fputs("overruled: ", stdout);
        show_text(stdout, oneid_str_of(traits[i].name));
        (void)printf(" keeps another value in %" PRIu64, traits[i].overruled.rows);
        (void)fputs(traits[i].overruled.rows == 1 ? " row" : " rows", stdout);
        show_first(&s, &traits[i].overruled, FEW);
    }
    if (n_traits > 0)
        (void)puts("  The stored value wins by the trait's merge policy, such as a better source "
                   "or a later time");
    if (all->told > 0 && all->untold > 0)
        (void)printf("untold: %" PRIu64 " with an unknown effect (docs/reference/effects.md)\n",
                     all->untold);
}

void show_effects_balances(const struct balances *all, show_effects_line_cb show_line,
                           const void *ctx)
{
    const struct showing s = {show_line, ctx};
    size_t n;
    const struct balances_counter *counters = balances_counters(all, &n);
    for (size_t i = 0; i < n; i++) {
        const struct balances_counter *c = &counters[i];
        (void)printf("withheld: %" PRIu64 " of these, with %" PRId64 " %s, never counted",
                     c->rows.rows, wide_bounded(c->points), c->name);
        show_first(&s, &c->rows, EFFECTS_EXAMPLES_MAX);
    }
    if (n > 0)
        (void)puts(
            "  These people have a balance under another identity, or once shared an identity with "
            "somebody who had one. Unlink a wrong merge, and adjust the points that are due");
}

void show_effects_unmatched(const struct effects_tally *rows, show_effects_line_cb show_line,
                            const void *ctx)
{
    show_doubt(&(struct showing){show_line, ctx}, "unmatched", rows,
               "of the refunds found no order that counts",
               "The order is yet to come, cancelled or wholly refunded; or the row has a wrong "
               "person, number or shop");
}

void show_effects_erased(const struct effects_tally *rows, show_effects_line_cb show_line,
                         const void *ctx)
{
    show_doubt(&(struct showing){show_line, ctx}, "erased", rows,
               "left out, because the person was erased",
               "Remove them at the source. If they have joined again, add revive_erased: true to "
               "the mapping");
}

void show_effects_unlinked(const struct effects_tally *rows, show_effects_line_cb show_line,
                           const void *ctx)
{
    show_doubt(&(struct showing){show_line, ctx}, "not linked", rows,
               "with an identity that another member has, or that is one too many",
               "Its holder keeps it, and gets the orders that name only it. If it has a new "
               "owner, run oneidctl free IDENTITY --to OWNER");
}
