/* count, list, breakdown: queries in the segment language. */
#include "commands.h"
#include "explain.h"
#include "other_case.h"
#include "session.h"
#include "show.h"
#include "tables/names.h"

#include <formats/names.h>
#include <formats/segments.h>

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { LIST_DEFAULT = 100, PAGE_MAX = 10000 };

/* An empty expression is refused locally. */
static int open_for(struct session *s, const struct options *o)
{
    if (o->args[0][0] != '\0')
        return session_open_interruptible(s, o);
    *s = (struct session){0};
    complain_code(ONEID_ERR_SYNTAX, "column 1: an expression is expected");
    return EXIT_PROBLEM;
}

/* --- count --- */

static void print_count(const struct options *o, const struct oneid_result *r)
{
    struct oneid_totals t = result_totals(r);
    if (!o->json) {
        (void)printf("%" PRIu64 " of %" PRIu64 " members", t.count, t.population);
        if (t.in_flight_merges)
            (void)printf(", at most %" PRIu64 " more or fewer: people merged meanwhile",
                         t.in_flight_merges);
        (void)printf("\n");
        return;
    }
    struct emit e = emit_begin(stdout);
    segments_emit_count(&e, r);
    if (o->stale)
        emit_unsigned(&e, "age_ms", oneid_result_age_ms(r));
    emit_end(&e);
}

static int run_count(const struct options *o)
{
    struct session s;
    int rc = open_for(&s, o);
    if (rc == EXIT_OK) {
        struct oneid_result *r =
            session_wait((o->explain ? oneid_explain : oneid_count)(s.client, o->args[0], 0));
        const struct oneid_plan *plan = oneid_result_plan(r);
        if (o->explain && plan)
            explain_print(o, r, plan);
        else if (oneid_result_code(r) == ONEID_OK)
            print_count(o, r);
        rc = result_check(r);
        if (rc == EXIT_OK && !o->explain && result_totals(r).count == 0)
            other_case_tell(o, s.client);
        oneid_result_free(r);
    }
    session_close(&s);
    return rc;
}

/* --- breakdown --- */

static void show_group_value(struct oneid_str value, bool none)
{
    if (none)
        (void)printf("(none)");
    else
        show_text(stdout, value);
}

static void print_groups(const struct options *o, const struct oneid_result *r,
                         const struct oneid_groups *all, bool two, const struct value_names *names)
{
    if (o->json) {
        struct emit e;
        emit_init(&e, stdout);
        segments_emit_groups(&e, r, two, names);
        return;
    }
    for (size_t i = 0; i < all->n_groups; i++) {
        (void)printf("%12" PRIu64 "  ", all->groups[i]->members);
        show_group_value(value_names_show(names, 0, all->groups[i]->value), all->groups[i]->none);
        if (two) {
            (void)printf("  |  ");
            show_group_value(value_names_show(names, 1, all->groups[i]->value2),
                             all->groups[i]->none2);
        }
        (void)printf("\n");
    }
}

/* `second` is NULL for a breakdown by one trait. */
static int break_down(const struct options *o, const char *first, const char *second)
{
    struct session s;
    int rc = open_for(&s, o);
    if (rc == EXIT_OK) {
        struct oneid_result *r =
            session_wait(oneid_breakdown(s.client, o->args[0], first, second, 0));
        const struct oneid_groups *all = oneid_result_groups(r);
        struct arena arena = {0};
        struct value_names *names;
        int named = names_fetch(&s, o, r, (const char *[]){first, second}, &arena, &names);
        if (all)
            print_groups(o, r, all, second != NULL, names);
        rc = result_check(r);
        rc = rc == EXIT_OK ? named : rc;
        arena_close(&arena);
        oneid_result_free(r);
    }
    session_close(&s);
    return rc;
}

static int run_breakdown(const struct options *o)
{
    struct arena names = {0};
    const char *rest = o->by, *first = names_next(&rest, &names);
    bool has_two = rest != NULL;
    const char *second = has_two ? names_next(&rest, &names) : NULL;
    int rc = EXIT_USAGE;
    if (!first || (has_two && !second) || rest)
        complain("--by: one trait or field, or two with a comma between them");
    else
        rc = break_down(o, first, second);
    arena_close(&names);
    return rc;
}

/* --- list --- */

/* One answer, assembled from as many pages as the limit needs. */
struct listing {
    const struct options *o;
    struct emit emit;
    uint32_t left;
    char *cursor; /* next page; NULL: the first */
    bool begun, at_end, partial;
    uint64_t uncertain; /* people who may be missing or duplicated */
};

/* Printed with the first page, so that an invalid expression prints nothing. */
static void begin_listing(struct listing *l, const struct oneid_result *r)
{
    if (!l->begun && l->o->json) {
        emit_init(&l->emit, stdout);
        segments_begin_list(&l->emit, r);
    }
    l->begun = true;
}

static void print_members(struct listing *l, const struct oneid_members *page)
{
    for (size_t i = 0; i < page->n_one_ids; i++) {
        char text[17];
        oneid_format(page->one_ids[i], text);
        if (l->o->json)
            emit_string(&l->emit, NULL, text);
        else
            (void)printf("%s\n", text);
    }
}

static int take_page(struct listing *l, const struct oneid_result *r)
{
    int rc = result_check(r);
    const struct oneid_members *page = oneid_result_members(r);
    if (!page)
        return rc;
    begin_listing(l, r);
    print_members(l, page);
    l->left -= page->n_one_ids < l->left ? (uint32_t)page->n_one_ids : l->left;
    l->partial = oneid_result_is_partial(r);
    l->uncertain += result_totals(r).in_flight_merges;
    l->at_end = oneid_result_cursor(r)[0] == '\0';
    free(l->cursor);
    l->cursor = strdup(oneid_result_cursor(r));
    if (l->cursor)
        return rc;
    complain("out of memory");
    return EXIT_PROBLEM;
}

static int list_pages(struct listing *l, struct oneid_client *client)
{
    int rc;
    do {
        struct oneid_result *r = session_wait(oneid_list(
            client, l->o->args[0], l->cursor, l->left < PAGE_MAX ? l->left : PAGE_MAX, 0));
        rc = take_page(l, r);
        oneid_result_free(r);
    } while (rc == EXIT_OK && !l->at_end && l->left > 0);
    return rc;
}

static void end_listing(struct listing *l)
{
    const char *cursor = l->cursor && !l->at_end ? l->cursor : "";
    if (l->uncertain)
        complain("people merged while the list began: at most %" PRIu64
                 " of them are missing or twice",
                 l->uncertain);
    if (!l->begun)
        return;
    if (l->o->json) {
        segments_end_list(&l->emit, cursor, l->uncertain, l->partial);
    } else if (cursor[0]) {
        (void)fflush(stdout);
        (void)fprintf(stderr, "more with --cursor %s\n", cursor);
    }
} /* NOLINT(clang-analyzer-unix.Malloc): run_list frees the cursor */

int run_list(const struct options *o)
{
    struct session s;
    int rc = open_for(&s, o);
    struct listing l = {.o = o, .left = o->limit ? o->limit : LIST_DEFAULT};
    if (rc == EXIT_OK && o->cursor && !(l.cursor = strdup(o->cursor))) {
        complain("out of memory");
        rc = EXIT_PROBLEM;
    }
    if (rc == EXIT_OK) {
        rc = list_pages(&l, s.client);
        end_listing(&l);
        if (rc == EXIT_OK && !o->cursor && l.left == (o->limit ? o->limit : LIST_DEFAULT))
            other_case_tell(o, s.client);
    }
    free(l.cursor);
    session_close(&s);
    return rc;
}

static const struct command_option COUNT_OPTIONS[] = {
    OPTION_FLAG("explain", explain, "show how the query ran: terms, strategies, times"),
    OPTION_STALE, OPTIONS_END};
COMMAND(COUNT_COMMAND, "count", "EXPR", "Count the members that match a segment expression",
        .run = run_count, .n_args = 1, .options = COUNT_OPTIONS);

static const struct command_option BREAKDOWN_OPTIONS[] = {
    {{OPTION_ROW("by", ARGUMENT_TEXT, by)},
     "TRAIT[,TRAIT]",
     "one or two traits, computed traits, measures, level, tags, channels, or\n"
     "enum fields of events: order.category, or 'order.category(30d)'",
     .missing = "--by TRAIT is missing"},
    OPTION_NAMES,
    OPTION_STALE,
    OPTIONS_END};
COMMAND(BREAKDOWN_COMMAND, "breakdown", "EXPR",
        "Count matching members per value of a trait or event field", .run = run_breakdown,
        .n_args = 1, .options = BREAKDOWN_OPTIONS);
