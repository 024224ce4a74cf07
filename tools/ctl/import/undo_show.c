/* The list of imports, and the preview of an undo. */
#include "commands.h"
#include "session.h"
#include "show.h"
#include "undo.h"

#include <base/decimal.h>
#include <base/grid.h>
#include <cluster/schema.h>
#include <formats/imports.h>
#include <formats/statement.h>

#include <inttypes.h>
#include <string.h>

/* --- the list --- */

static const char *sender_of(const struct oneid_import *import)
{
    return import->sender[0] ? import->sender : "(no key)";
}

static void show_rows(FILE *out, const struct oneid_import *import)
{
    if (import->has_ended)
        (void)fprintf(out, "%" PRIu64 "%s", import->rows, import->is_complete ? "" : ", stopped");
    else
        (void)fputs("not ended", out);
}

static void show_list(const struct oneid_imports *list)
{
    struct grid grid = {0};
    FILE *rows = grid_begin(&grid, stdout, "<  <  <  <  >  <  ");
    (void)fputs("id\ttime\tsender\tfile\trows\tstate\tundo until\n", rows);
    for (size_t i = 0; i < list->n_imports; i++) {
        const struct oneid_import *import = list->imports[i];
        (void)fprintf(rows, "%" PRIu32 "\t", import->id);
        show_time(rows, import->began_ms);
        (void)fputc('\t', rows);
        show_text(rows, oneid_str_of(sender_of(import)));
        (void)fputc('\t', rows);
        show_text(rows, oneid_str_of(import->file));
        (void)fputc('\t', rows);
        show_rows(rows, import);
        (void)fprintf(rows, "\t%s\t%s\n", oneid_import_state_name(import->state),
                      import->state == ONEID_IMPORT_OPEN ? statement_date(import->last_day).text
                                                         : "-");
    }
    (void)grid_end(&grid);
}

static int list_imports(const struct options *o, const struct session *s)
{
    struct oneid_result *r = session_wait(oneid_imports(s->client, 0, 0));
    const struct oneid_imports *list = oneid_result_imports(r);
    int rc = result_check(r);
    if (list && o->json) {
        struct emit e;
        emit_init(&e, stdout);
        imports_emit_list(&e, list);
    } else if (list && list->n_imports == 0) {
        (void)puts("no imports");
    } else if (list) {
        show_list(list);
    }
    oneid_result_free(r);
    return rc;
}

static int run_imports(const struct options *o)
{
    struct session s;
    int rc = session_open(&s, o);
    if (rc == EXIT_OK)
        rc = list_imports(o, &s);
    session_close(&s);
    return rc;
}

/* --- the preview --- */

void undo_show_import(FILE *out, const struct oneid_import *import)
{
    (void)fprintf(out, "import %" PRIu32 ": ", import->id);
    show_text(out, oneid_str_of(import->file));
    (void)fputs(", sent by ", out);
    show_text(out, oneid_str_of(sender_of(import)));
    (void)fputs(" at ", out);
    show_time(out, import->began_ms);
    (void)fputs("; rows: ", out);
    show_rows(out, import);
    (void)fputs(import->has_ended ? "\n" : " (if it still runs, the undo stops it)\n", out);
}

static void show_count(FILE *out, const char *name, uint64_t n, const char *text)
{
    if (n > 0)
        (void)fprintf(out, "  %s: %" PRIu64 "%s\n", name, n, text);
}

/* An undo may also give back, such as an order that the import had cancelled. */
static void show_amounts(FILE *out, const struct oneid_undo_preview *p)
{
    for (struct imports_event event = {0}; imports_next_event(p, &event);) {
        /* A step whose gift is taken back keeps its record. */
        const bool has_count = event.count != 0 || (strcmp(event.name, STEP_EVENT) != 0 &&
                                                    strcmp(event.name, STEP_EVENT_SPARE) != 0);
        const char *comma = has_count ? "," : "";
        (void)fprintf(out, "  %s:", event.name);
        if (has_count)
            (void)fprintf(out, " count %+" PRId64, -event.count);
        for (size_t i = event.first; i < event.end; i++) {
            const struct oneid_undo_amount *a = p->amounts[i];
            char text[DECIMAL_TEXT_MAX];
            (void)decimal_format(a->amount, text);
            if (!a->field)
                continue;
            (void)fprintf(out, "%s %s %c%s", comma, a->field, a->amount < 0 ? '+' : '-',
                          text + (a->amount < 0));
            comma = ",";
        }
        (void)fputc('\n', out);
    }
    for (size_t i = 0; i < p->n_amounts; i++) {
        if (p->amounts[i]->counter)
            (void)fprintf(out, "  %s: %+" PRId64 "\n", p->amounts[i]->counter,
                          -p->amounts[i]->amount);
    }
}

static void show_copies(FILE *out, const struct oneid_undo_preview *p)
{
    if (p->copies == 0)
        return;
    (void)fprintf(out, "Messages that others have sent too, and that count in its place: %" PRIu64,
                  p->copies);
    for (size_t i = 0; i < p->n_copying_imports; i++)
        (void)fprintf(out, "%s%" PRIu32,
                      i ? ", " : "\n  If these imports are wrong too, undo them as well: ",
                      p->copying_imports[i]);
    (void)fputc('\n', out);
}

static void show_mismatched_coupons(FILE *out, const struct oneid_undo_preview *p)
{
    if (p->mismatched_coupons == 0)
        return;
    (void)fprintf(out, "Coupons that no longer match an order: %" PRIu64 "\n",
                  p->mismatched_coupons);
    for (size_t i = 0; i < p->n_first_mismatched; i++)
        (void)fprintf(out, "  %s\n", p->first_mismatched[i]);
    (void)fputs(
        "  They were used again or cancelled, or stay with another person. The orders keep their\n"
        "  discounts, so void those that should not count.\n",
        out);
}

static void show_exceptions(FILE *out, const struct oneid_undo_preview *p)
{
    if (p->with_spends + p->overdrawn + p->with_refused_links + p->with_operators + p->with_writes +
            p->with_limits + p->with_gifts + p->with_exits ==
        0)
        return;
    (void)fputs("People for whom not everything can be taken back:\n", out);
    show_count(out, "spends", p->with_spends, "; what was paid or refused stays so");
    show_count(out, "overdrawn", p->overdrawn, "; a balance turns negative");
    show_count(out, "refused links", p->with_refused_links,
               " at most; these and displaced identities are tried once more, and may fail");
    show_count(out, "unlinks and frees", p->with_operators, "; they stay");
    show_count(out, "writes by One-ID", p->with_writes, "; they stay, also if people part");
    show_count(out, "size limits", p->with_limits, "; what a limit has kept out stays out");
    if (p->with_gifts > 0)
        (void)fprintf(out,
                      "  steps: %" PRIu64 ", with %" PRId64 " points in all; the import began "
                      "automations for them, whose posts, tags and used coupons stay\n",
                      p->with_gifts, p->gift_points);
    show_count(out, "exits", p->with_exits,
               "; the import ended their run of an automation, and it stays ended");
}

static void show_campaigns(FILE *out, const struct imports_campaigns *c)
{
    if (c->count == 0)
        return;
    (void)fprintf(out, "Campaigns that have started and not ended: %" PRIu32 "\n", c->count);
    for (size_t i = 0; i < c->n_named; i++)
        (void)fprintf(out, "  %s\n", c->names[i]);
    (void)fputs(
        "  People who remain stay in their audiences, even if only the import put them there.\n"
        "  End a campaign that should not reach them.\n",
        out);
}

void undo_show_preview(FILE *out, const struct oneid_undo_preview *p,
                       const struct imports_campaigns *campaigns)
{
    if (p->people == 0 && p->identities + p->n_amounts + p->changed_orders == 0) { /* or walk-ins */
        (void)fputs("Nobody has anything of it.\n", out);
        return;
    }
    uint64_t n_changes = p->people_gone + p->people_parted + p->people_changed + p->identities +
                         p->links + p->n_amounts + p->lost_withdrawals + p->changed_orders;
    (void)fprintf(out, "People who have something of it: %" PRIu64 ". The undo changes%s\n",
                  p->people, n_changes > 0 ? ":" : " none of their data.");
    if (p->people_parted > 0)
        (void)fprintf(out, "  %" PRIu64 " %s %" PRIu64 "\n", p->people,
                      p->people == 1 ? "person becomes" : "people become",
                      p->people + p->people_parted - p->people_gone);
    show_count(out, "people removed", p->people_gone, ", whom only this import has named");
    show_count(out, "people parted", p->people_parted,
               " more, with new One-IDs; only this import has merged them");
    show_count(out, "people with other traits, tags or consent", p->people_changed, "");
    show_count(out, "people who lose an opt-out", p->lost_withdrawals,
               "; with --opt-outs keep, they stay and keep it");
    show_count(out, "identities removed", p->identities, "");
    show_count(out, "links removed", p->links, "");
    show_count(out, "orders that get their earlier lines, fields or time back", p->changed_orders,
               "");
    show_amounts(out, p);
    show_copies(out, p);
    show_mismatched_coupons(out, p);
    show_exceptions(out, p);
    show_campaigns(out, campaigns);
}

COMMAND(IMPORTS_COMMAND, "imports", "", "List the imports, and until when each can be undone",
        .run = run_imports);
