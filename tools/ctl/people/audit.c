/* refused: lists refused identities and tags, with the reasons. */
#include "commands.h"
#include "session.h"
#include "show.h"

#include <formats/refused.h>
#include <oneid/people.h>

#include <inttypes.h>
#include <stdio.h>

enum { REFUSED_DEFAULT = 100, REFUSED_PAGE = 10000 };

/* --- a page of pairs --- */

static void show_named(const char *before, const struct oneid_identity *id)
{
    if (!id->ns)
        return;
    (void)fputs(before, stdout);
    show_identity(stdout, id);
}

static void show_line(const struct oneid_refused_link *l)
{
    char person[17];
    oneid_format(l->one_id, person);
    show_time(stdout, l->at_ms);
    (void)printf("  %-12s  %s", l->reason, person);
    show_named("  ", &l->id);
    show_named(" with ", &l->with);
    (void)printf("  message ");
    show_text(stdout, l->message_id);
    if (l->source.len) {
        (void)printf(" from ");
        show_text(stdout, l->source);
    }
    if (l->times > 1)
        (void)printf("  %" PRIu64 " times", l->times);
    (void)printf("\n");
}

static void print_refused(const struct options *o, const struct oneid_result *r,
                          const struct oneid_refused_links *page)
{
    if (o->json) {
        struct emit e;
        emit_init(&e, stdout);
        refused_emit_links(&e, r, page);
        return;
    }
    bool has_limit = false;
    for (size_t i = 0; i < page->n_links; i++) {
        show_line(page->links[i]);
        has_limit |= strcmp(page->links[i]->reason, "limit") == 0;
    }
    (void)fflush(stdout);
    if (has_limit)
        (void)fputs(
            "limit: mostly two members have given one identity, and the first keeps it. If it "
            "has a new owner, run oneidctl free IDENTITY --to OWNER\n",
            stderr);
    if (oneid_result_cursor(r)[0])
        (void)fprintf(stderr, "more with --cursor %s\n", oneid_result_cursor(r));
}

/* --- by identity --- */

/* Reads all pages. Returns EXIT_OK, or reports the problem. */
static int add_up(const struct session *s, struct shared_keys *keys)
{
    char cursor[128] = "";
    int rc = EXIT_OK;
    do {
        struct oneid_result *r = session_wait(oneid_refused(s->client, cursor, REFUSED_PAGE, 0));
        rc = result_check(r);
        const struct oneid_refused_links *page = oneid_result_refused_links(r);
        if (page)
            shared_keys_add_page(keys, page);
        (void)snprintf(cursor, sizeof cursor, "%s", oneid_result_cursor(r));
        oneid_result_free(r);
    } while (rc == EXIT_OK && cursor[0]);
    return rc;
}

static void show_keys(const struct shared_keys *keys, size_t n)
{
    if (n > 0)
        (void)printf("%10s %10s  %-12s  identity\n", "people", "times", "reason");
    for (size_t i = 0; i < n; i++) {
        const struct shared_key *k = &keys->list[i];
        (void)printf("%10" PRIu64 " %10" PRIu64 "  %-12s  ", k->people, k->times, k->reason);
        show_text(stdout, (struct oneid_str){(const char *)k->ns.data, k->ns.len});
        (void)printf(":");
        show_text(stdout, (struct oneid_str){(const char *)k->value.data, k->value.len});
        (void)printf("\n");
    }
    if (keys->n > n)
        (void)printf("and %zu more\n", keys->n - n);
}

static int run_keys(const struct session *s, const struct options *o)
{
    struct shared_keys keys = {0};
    int rc = add_up(s, &keys);
    size_t limit = o->limit ? o->limit : REFUSED_DEFAULT;
    shared_keys_sort(&keys);
    size_t n = keys.n < limit ? keys.n : limit;
    struct emit e;
    emit_init(&e, stdout);
    if (o->json)
        refused_emit_keys(&e, &keys, n, rc != EXIT_OK);
    else
        show_keys(&keys, n);
    shared_keys_close(&keys);
    return rc;
}

static int run_page(const struct session *s, const struct options *o)
{
    struct oneid_result *r =
        session_wait(oneid_refused(s->client, o->cursor, o->limit ? o->limit : REFUSED_DEFAULT, 0));
    const struct oneid_refused_links *page = oneid_result_refused_links(r);
    if (page)
        print_refused(o, r, page);
    int rc = result_check(r);
    oneid_result_free(r);
    return rc;
}

static int run_refused(const struct options *o)
{
    struct session s;
    if (o->keys && o->cursor) {
        complain("--keys reads all pages, so it cannot be used with --cursor");
        return EXIT_USAGE;
    }
    int rc = session_open(&s, o);
    if (rc == EXIT_OK)
        rc = o->keys ? run_keys(&s, o) : run_page(&s, o);
    session_close(&s);
    return rc;
}

static const struct command_option REFUSED_OPTIONS[] = {
    OPTION_FLAG("keys", keys, "group by identity, to find identities that people share"),
    OPTION_LIMIT("at most N lines (default: 100)"),
    OPTION_TEXT("cursor", "C", cursor, "continue where an earlier page ended; not with --keys"),
    OPTIONS_END};
COMMAND(REFUSED_COMMAND, "refused", "", "List refused identities and tags, with reasons",
        .run = run_refused, .options = REFUSED_OPTIONS);
