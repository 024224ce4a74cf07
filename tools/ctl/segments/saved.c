/* segment: the saved segments of the cluster. */
#include "commands.h"
#include "table.h"
#include "definitions.h"
#include "reviewed.h"
#include "sizes.h"
#include "show.h"
#include "webhook.h"

#include <base/grid.h>
#include <formats/overlap.h>
#include <formats/segments.h>

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

/* --- define, drop --- */

static int define(struct session *s, const struct options *o)
{
    int rc = reviewed_change(s, o, REVIEW_SEGMENT);
    if (rc == EXIT_OK && !o->dry_run)
        webhooks_begin(s, o->args[1]);
    return rc;
}

static int drop(struct session *s, const struct options *o)
{
    return definitions_change(o, "dropped", segments_emit_change,
                              oneid_segment_drop(s->client, o->args[1], 0));
}

/* --- show, list, refresh --- */

static void emit_segments(const struct oneid_catalogue *c, const struct oneid_result *counts)
{
    struct emit e;
    emit_init(&e, stdout);
    segments_emit_catalogue(&e, c, counts);
}

static void show_count(FILE *rows, const struct oneid_group *g)
{
    if (g && g->code == ONEID_OK)
        (void)fprintf(rows, "%" PRIu64 "\t", g->members);
    else
        (void)fputs("-\t", rows);
}

static void show_segments(const struct oneid_catalogue *c, const struct oneid_result *counts)
{
    struct grid g = {0};
    FILE *rows = grid_begin(&g, stdout, counts ? ">12  <24  " : "<24  ");
    for (size_t i = 0; i < c->n_segments; i++) {
        const struct oneid_segment *s = c->segments[i];
        if (counts)
            show_count(rows, segments_find_count(oneid_result_groups(counts), s->name));
        show_text(rows, s->name);
        (void)fputc('\t', rows);
        show_text(rows, s->expr);
        (void)fprintf(rows, "%s\n", s->usable ? "" : "  (does not fit the cluster file any more)");
    }
    grid_end(&g);
}

static int list(struct session *s, const struct options *o)
{
    struct oneid_result *r = session_wait(oneid_segments(s->client, NULL, 0)), *counts = NULL;
    const struct oneid_catalogue *c = oneid_result_catalogue(r);
    int rc = result_check(r);
    if (c && o->counts) {
        counts = session_wait(oneid_refresh(s->client, 0));
        rc = result_check(counts);
    }
    if (c && (!counts || oneid_result_groups(counts))) {
        (o->json ? emit_segments : show_segments)(c, counts);
    }
    oneid_result_free(counts);
    oneid_result_free(r);
    return rc;
}

static int show(struct session *s, const struct options *o)
{
    struct oneid_result *r = session_wait(oneid_segments(s->client, o->args[1], 0));
    const struct oneid_catalogue *c = oneid_result_catalogue(r);
    if (c && o->json) {
        emit_segments(c, NULL);
    } else if (c && c->n_segments) {
        show_text(stdout, c->segments[0]->expr);
        (void)printf("\n");
    }
    int rc = result_check(r);
    oneid_result_free(r);
    return rc;
}

static int refresh(struct session *s, const struct options *o)
{
    struct oneid_result *r = session_wait(oneid_refresh(s->client, 0));
    const struct oneid_groups *counts = oneid_result_groups(r);
    if (counts && o->json) {
        struct emit e;
        emit_init(&e, stdout);
        segments_emit_refresh(&e, r);
    }
    struct grid g = {0};
    FILE *rows = grid_begin(&g, stdout, ">12  ");
    for (size_t i = 0; counts && !o->json && i < counts->n_groups; i++) {
        show_count(rows, counts->groups[i]);
        show_text(rows, counts->groups[i]->value);
        (void)fputc('\n', rows);
    }
    grid_end(&g);
    int rc = result_check(r);
    oneid_result_free(r);
    return rc;
}

/* --- overlap --- */

static void show_overlap(const struct overlap *v, const struct oneid_combos *c)
{
    for (size_t i = 0; i < v->n; i++) {
        (void)printf("%c  %12" PRIu64 "  ", (char)('A' + (char)i),
                     overlap_at_least(c, (size_t)1 << i));
        show_text(stdout, oneid_str_of(v->given[i]));
        (void)printf("\n");
    }
    struct grid g = {0};
    FILE *rows = grid_begin(&g, stdout, "< >12 >12");
    (void)fputs("\nin\texactly\tat least\t\n", rows);
    for (size_t mask = 1; mask < c->n_combos; mask++) {
        for (size_t i = 0; i < v->n; i++)
            (void)fprintf(rows, "%c ", mask >> i & 1 ? (char)('A' + (char)i) : '.');
        (void)fprintf(rows, "\t%" PRIu64 "\t%" PRIu64 "\t\n", c->members[mask],
                      overlap_at_least(c, mask));
    }
    (void)fprintf(rows, "-\t%" PRIu64 "\t\n", c->members[0]);
    grid_end(&g);
}

static int overlap(struct session *s, const struct options *o)
{
    struct overlap v = {.n = 0};
    struct oneid_result *saved = session_wait(oneid_segments(s->client, NULL, 0)), *r = NULL;
    int rc = result_check(saved);
    const struct oneid_catalogue *catalogue = oneid_result_catalogue(saved);
    const struct oneid_combos *c = NULL;
    if (catalogue) {
        overlap_resolve(&v, o->args + 1, o->n_args - 1, catalogue);
        r = session_wait(oneid_overlap(s->client, v.exprs, v.n, 0));
        c = oneid_result_combos(r);
        rc = result_check(r);
    }
    if (c && o->json) {
        struct emit e;
        emit_init(&e, stdout);
        overlap_emit(&e, v.given, v.n, r);
    } else if (c) {
        show_overlap(&v, c);
    }
    overlap_close(&v);
    oneid_result_free(saved);
    oneid_result_free(r);
    return rc;
}

/* --- the verbs --- */

static const struct definitions_verb VERBS[] = {
    {"define", 2, 2, define},    {"show", 1, 1, show},       {"list", 0, 0, list},
    {"drop", 1, 1, drop},        {"refresh", 0, 0, refresh}, {"overlap", 2, OVERLAP_MAX, overlap},
    {"sizes", 0, 1, sizes_show}, {NULL, 0, 0, NULL},
};

static int run_segment(const struct options *o)
{
    bool is_of_sizes = o->days || o->format || o->encoding || o->raw || o->excel || o->bom;
    if (is_of_sizes && strcmp(o->args[0], "sizes") != 0) {
        complain("segment: only sizes takes --days and the options of a table");
        return EXIT_USAGE;
    }
    if (!reviewed_has_one_choice(o))
        return EXIT_USAGE;
    if ((o->dry_run || o->leave_out || o->let_in) && strcmp(o->args[0], "define") != 0) {
        complain("segment: only define takes --dry-run, --leave-out and --let-in");
        return EXIT_USAGE;
    }
    return definitions_run(o, VERBS, "define, show, list, drop, refresh, overlap or sizes");
}

static const struct command_option SEGMENT_OPTIONS[] = {
    OPTION_FLAG("dry-run", dry_run,
                "define: count who would enter automations, but change nothing"),
    OPTION_FLAG("leave-out", leave_out, "define: these people do not enter"),
    OPTION_FLAG("let-in", let_in, "define: these people enter"),
    OPTION_DAYS("sizes: so many days up to yesterday (default: 30; at most 400)"),
    OPTION_FLAG("counts", counts, "list: also count the members"),
    OPTIONS_END};
static const char SEGMENT_ABOUT[] =
    "  segment define NAME EXPR   saves the expression under the name, or replaces it\n"
    "  segment show NAME          shows its expression\n"
    "  segment list [--counts]    lists all segments, optionally with counts\n"
    "  segment drop NAME          deletes it, unless other definitions use it\n"
    "  segment refresh            counts all segments in one pass\n"
    "  segment overlap A B ...    2 to 8 names or expressions: counts each combination\n"
    "  segment sizes [NAME]       shows its size at the end of each day, or that of all";
COMMAND(SEGMENT_COMMAND, "segment", "VERB",
        "Saved segments: define, show, list, drop, refresh, overlap, sizes", .run = run_segment,
        .n_args = 1, .takes_more = true, .about = SEGMENT_ABOUT, .options = SEGMENT_OPTIONS,
        .shared = TABLE_OPTIONS);
