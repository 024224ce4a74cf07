#include "news.h"

#include <oneid/automations.h>

#include <stdio.h>

enum { DEADLINE_MS = 5000 };

void news_fetch(struct news *n, struct session *s, bool is_backfill)
{
    n->list = session_wait(oneid_automations(s->client, NULL, DEADLINE_MS));
    n->is_backfill = is_backfill;
}

void news_fetch_unnamed(struct news *n, struct session *s, bool is_backfill)
{
    struct oneid_result *r = session_wait(oneid_segments(s->client, NULL, DEADLINE_MS));
    const struct oneid_catalogue *catalogue = oneid_result_catalogue(r);
    n->are_hidden = catalogue && catalogue->has_steps;
    n->is_backfill = is_backfill;
    oneid_result_free(r);
}

/* NULL: there are none. */
static const struct oneid_automations *list_of(const struct news *n)
{
    const struct oneid_automations *all = n->list ? oneid_result_automations(n->list) : NULL;
    return all && all->n_automations > 0 ? all : NULL;
}

bool news_has_automations(const struct news *n)
{
    return list_of(n) != NULL;
}

/* Without an answer, there may be automations. A cluster that awaits its switch takes no row, and
 * the import says so itself. */
bool news_is_settled(const struct news *n, const struct options *o)
{
    const struct oneid_automations *all = list_of(n);
    if (o->backfill || o->news || o->preview || !n->list ||
        (!all && oneid_result_automations(n->list)) ||
        oneid_result_code(n->list) == ONEID_ERR_CONFLICT)
        return true;
    complain(
        "nothing was sent, because these rows can start automations%s%s%s. Are they history or "
        "news?",
        all ? " (" : "", all ? all->automations[0]->name : "",
        !all                     ? ""
        : all->n_automations > 1 ? " and more)"
                                 : ")");
    (void)fputs("  --backfill  old members or old orders: nobody enters an automation\n"
                "  --news      new members or new orders: people who now match enter\n",
                stderr);
    return false;
}

static void show(const struct news *n, FILE *out, const char *margin, const char *advice)
{
    const struct oneid_automations *all = list_of(n);
    if (!all && !n->are_hidden)
        return;
    (void)fprintf(out, "%sautomations: %s", margin,
                  n->is_backfill ? "these rows are history, and let nobody enter"
                                 : "these rows are news, so people who now match enter");
    for (size_t i = 0; all && i < all->n_automations; i++)
        (void)fprintf(out, "%s %s%s", i ? "," : "", all->automations[i]->name,
                      all->automations[i]->paused ? " (when it resumes)" : "");
    (void)fputs(all ? "\n" : " any that run\n", out);
    if (!n->is_backfill && !n->is_stated)
        (void)fprintf(out, "%s  %s\n", margin, advice);
}

void news_show_preview(const struct news *n)
{
    show(n, stdout, "# ",
         "Import them with --news, or with --backfill if they are old members or old orders");
}

void news_show_summary(const struct news *n, FILE *out)
{
    show(n, out, "",
         "If they are old members or old orders, undo the import, and repeat it with --backfill");
}

void news_emit(const struct news *n, struct emit *e)
{
    const struct oneid_automations *all = list_of(n);
    if (n->are_hidden)
        emit_bool(e, "automations_hidden", true);
    if (!all)
        return;
    emit_array(e, "automations");
    for (size_t i = 0; i < all->n_automations; i++)
        emit_string(e, NULL, all->automations[i]->name);
    emit_end(e);
}

void news_close(struct news *n)
{
    oneid_result_free(n->list);
    n->list = NULL;
}
