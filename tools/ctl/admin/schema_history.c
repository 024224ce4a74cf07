#include "schema_history.h"

#include "show.h"

#include <base/grid.h>
#include <cluster/schema_defaults.h>
#include <formats/schema_history.h>

#include <string.h>

enum { SUMMARY_LINES = 5 };

struct summary {
    FILE *rows;
    size_t n_changes;
};

/* The first sentence says what has changed; the others give its effects. */
static void print_change(void *ctx, const struct schema_change *change)
{
    struct summary *s = ctx;
    const char *end = strstr(change->text, ". ");
    int len = (int)(end ? (size_t)(end + 1 - change->text) : strlen(change->text));
    if (s->n_changes < SUMMARY_LINES)
        (void)fprintf(s->rows, "%s%.*s\n", s->n_changes ? "\t\t\t" : "", len, change->text);
    s->n_changes++;
}

static void print_summary(FILE *rows, const struct oneid_schema_history *h, size_t i)
{
    struct summary s = {.rows = rows};
    uint32_t number = h->versions[i]->version, same_as = schema_history_same_as(h, i);
    if (number == 1)
        (void)fputs("The first schema.\n", rows);
    else if (i + 1 == h->n_versions)
        (void)fputs("The oldest version that is kept.\n", rows);
    else if (!schema_history_compare(h, i, print_change, &s))
        (void)fputs("This oneidctl cannot compare it: use a later release.\n", rows);
    else if (s.n_changes == 0)
        (void)fputs("Nothing changes but the way it is written.\n", rows);
    else if (s.n_changes > SUMMARY_LINES)
        (void)fprintf(rows, "\t\t\tAnd %zu more: oneidctl schema diff %u %u\n",
                      s.n_changes - SUMMARY_LINES, h->versions[i + 1]->version, number);
    if (same_as)
        (void)fprintf(rows, "\t\t\tThe same as version %u.\n", same_as);
}

static void print_origin(FILE *rows, const struct oneid_schema_version *v)
{
    if (v->time_ms == 0) {
        (void)fputs("unknown\tunknown\t", rows);
        return;
    }
    show_time(rows, v->time_ms);
    (void)fputc('\t', rows);
    if (*v->author)
        show_text(rows, (struct oneid_str){v->author, strlen(v->author)});
    else
        (void)fputs(v->version == 1 ? "(cluster file)" : "(no key)", rows);
    if (*v->source) {
        (void)fputs(" for ", rows);
        show_text(rows, (struct oneid_str){v->source, strlen(v->source)});
    }
    (void)fputc('\t', rows);
}

static void print_history(const struct oneid_schema_history *h)
{
    struct grid grid = {0};
    FILE *rows = grid_begin(&grid, stdout, ">  <  <  ");
    (void)fputs("version\ttime\tauthor\tchanges\n", rows);
    for (size_t i = 0; i < h->n_versions; i++) {
        (void)fprintf(rows, "%u\t", h->versions[i]->version);
        print_origin(rows, h->versions[i]);
        print_summary(rows, h, i);
    }
    (void)grid_end(&grid);
}

int schema_history_run(struct session *s, const struct options *o)
{
    struct oneid_result *r = session_wait(oneid_schema_history(s->client, 0));
    const struct oneid_schema_history *h = oneid_result_schema_history(r);
    int rc = result_check(r);
    if (h && o->json) {
        struct emit e;
        emit_init(&e, stdout);
        schema_history_emit(&e, h, h->n_versions);
    } else if (h) {
        print_history(h);
    }
    oneid_result_free(r);
    return rc;
}

static void open_version(const struct oneid_schema_history *h, uint32_t number,
                         struct schema_version **out)
{
    struct error err;
    size_t i = 0;
    while (i < h->n_versions && h->versions[i]->version != number)
        i++;
    if (i == h->n_versions)
        complain("the cluster has no version %u of the schema: see 'oneidctl schema history'",
                 number);
    else if (schema_version_open(number, bytes_of_str(h->versions[i]->text), out, &err) != ERR_OK)
        complain("version %u cannot be read, it is of another release: %s", number, err.msg);
}

int schema_history_fetch(struct session *s, uint32_t number, struct schema_version **out)
{
    struct oneid_result *r = session_wait(oneid_schema_history(s->client, 0));
    const struct oneid_schema_history *h = oneid_result_schema_history(r);
    int rc = result_check(r);
    if (h)
        open_version(h, number, out);
    oneid_result_free(r);
    return *out ? rc : EXIT_PROBLEM;
}

int schema_history_is_edited(struct session *s, const struct schema_version *v, bool *out)
{
    struct oneid_result *r = session_wait(oneid_schema_history(s->client, 0));
    const struct oneid_schema_history *h = oneid_result_schema_history(r);
    int rc = result_check(r);
    *out = false;
    /* The first automation makes a version too, with the text of the one before. */
    for (size_t i = 0; h && i < h->n_versions && !*out; i++)
        *out = *h->versions[i]->source && strcmp(h->versions[i]->source, STEP_SOURCE) != 0 &&
               schema_defaults_give(bytes_of_str(h->versions[i]->text), schema_version_text(v));
    oneid_result_free(r);
    return rc;
}
