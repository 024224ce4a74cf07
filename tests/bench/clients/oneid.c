/* The measuring client of oneid, on liboneid.
 *
 *     bench_oneid dump ROUTER                              every profile, one canonical line each
 *     bench_oneid get ROUTER IDS IN_FLIGHT SECONDS         profiles by identity, closed loop
 *     bench_oneid history ROUTER IDS IN_FLIGHT SECONDS     likewise, pages of 20 orders
 *     bench_oneid sidebar ROUTER IDS IN_FLIGHT SECONDS     likewise, a guide's sidebar
 *     bench_oneid ask ROUTER REPEATS < QUESTIONS           segment questions, one at a time
 *
 * IDS has an `ns:value` a line. The canonical line is that of lib/truth.py. A question is one of
 * these, with tabs:
 *
 *     count NAME EXPRESSION                 report NAME EXPRESSION BY MEASURES [OF DURING LIMIT]
 *     breakdown NAME TRAIT EXPRESSION       top NAME EXPRESSION SORT
 */
#include "common.h"

#include <oneid/history.h>
#include <oneid/people.h>
#include <oneid/report.h>
#include <oneid/segments.h>
#include <oneid/sidebar.h>

#include <math.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { DUMP_IN_FLIGHT = 2048, PAGE = 10000, MAX_PARTS = 512, DEADLINE_MS = 120000 };

static struct oneid_client *connect_to(const char *router, uint32_t in_flight)
{
    struct oneid_options o = {.size = sizeof o,
                              .routers = &router,
                              .n_routers = 1,
                              .deadline_ms = DEADLINE_MS,
                              .max_in_flight = in_flight,
                              .retry_ms = DEADLINE_MS};
    struct oneid_client *c;
    if (oneid_open(&o, &c) != ONEID_OK)
        die("%s: %s", router, oneid_error_text());
    return c;
}

static void expect_ok(const struct oneid_result *r, const char *what)
{
    if (oneid_result_code(r) != ONEID_OK)
        die("%s: %s: %s", what, oneid_code_text(oneid_result_code(r)), oneid_result_text(r));
    if (oneid_result_is_partial(r))
        die("%s: a shard did not answer", what);
}

static const void *expect_part(const void *part)
{
    if (!part)
        die("a successful result lacks its answer");
    return part;
}

/* --- dump --- */

static int by_text(const void *a, const void *b)
{
    return strcmp(*(char *const *)a, *(char *const *)b);
}

static int by_number(const void *a, const void *b)
{
    long x = *(const long *)a, y = *(const long *)b;
    return (x > y) - (x < y);
}

static void put_ids(const struct oneid_profile *p)
{
    char *ids[MAX_PARTS];
    if (p->n_ids > MAX_PARTS)
        die("a profile with %zu identities", p->n_ids);
    for (size_t i = 0; i < p->n_ids; i++) {
        const struct oneid_identity *id = &p->ids[i];
        size_t size = strlen(id->ns) + id->value.len + 2;
        ids[i] = need(malloc(size));
        snprintf(ids[i], size, "%s:%.*s", id->ns, (int)id->value.len, id->value.data);
    }
    qsort(ids, p->n_ids, sizeof *ids, by_text);
    for (size_t i = 0; i < p->n_ids; i++) {
        printf("%s%s", i ? "," : "", ids[i]);
        free(ids[i]);
    }
}

static void put_text(const struct oneid_profile *p, const char *trait)
{
    const struct oneid_value *v = oneid_profile_value(p, trait);
    if (v && v->type != ONEID_TEXT)
        die("%s is not a text", trait);
    printf("|%.*s", v ? (int)v->text.len : 0, v ? v->text.data : "");
}

static void put_number(const struct oneid_profile *p, const char *trait)
{
    const struct oneid_value *v = oneid_profile_value(p, trait);
    if (!v)
        printf("|");
    else if (v->type == ONEID_INTEGER)
        printf("|%lld", (long long)v->integer);
    else
        printf("|%.0f", v->real);
}

/* Tags are "t" and a number. */
static void put_tags(const struct oneid_profile *p)
{
    long tags[MAX_PARTS];
    if (p->n_tags > MAX_PARTS)
        die("a profile with %zu tags", p->n_tags);
    for (size_t i = 0; i < p->n_tags; i++) {
        char text[16] = "";
        if (p->tags[i].len < 2 || p->tags[i].len >= sizeof text || p->tags[i].data[0] != 't')
            die("a profile has an unknown tag");
        memcpy(text, p->tags[i].data + 1, p->tags[i].len - 1);
        tags[i] = number_of(text, 0, "tag");
    }
    qsort(tags, p->n_tags, sizeof *tags, by_number);
    putchar('|');
    for (size_t i = 0; i < p->n_tags; i++)
        printf("%s%ld", i ? "," : "", tags[i]);
}

static void put_orders(const struct oneid_profile *p)
{
    const struct oneid_metric *m = oneid_profile_metric(p, "order");
    const struct oneid_value *sum = m ? oneid_find_value(m->sums, m->n_sums, "amount") : NULL;
    printf("|%lld|%lld\n", m ? (long long)m->count : 0, sum ? llround(sum->real * 100) : 0);
}

static void on_profile(void *ctx, const struct oneid_result *r)
{
    (void)ctx;
    expect_ok(r, "get");
    const struct oneid_profile *p = expect_part(oneid_result_profile(r));
    const struct oneid_value *points = oneid_profile_value(p, "points");
    put_ids(p);
    printf("|%lld", points ? (long long)points->integer : 0);
    put_text(p, "city");
    put_text(p, "gender");
    put_number(p, "birth_year");
    put_tags(p);
    put_orders(p);
}

static void get_members(struct oneid_client *c, const uint64_t *members, size_t n)
{
    for (size_t i = 0; i < n; i++) {
        enum oneid_code code;
        while ((code = oneid_then(oneid_get(c, NULL, members[i], 0), on_profile, NULL)) ==
               ONEID_ERR_BUSY)
            oneid_poll(c, -1);
        if (code != ONEID_OK)
            die("get: %s", oneid_error_text());
    }
    while (oneid_in_flight(c))
        oneid_poll(c, -1);
}

static void dump(struct oneid_client *c)
{
    struct oneid_result *page = oneid_wait(oneid_list(c, "true", NULL, PAGE, 0));
    expect_ok(page, "list");
    for (;;) {
        const struct oneid_members *members = expect_part(oneid_result_members(page));
        get_members(c, members->one_ids, members->n_one_ids);
        if (!oneid_result_cursor(page)[0])
            break;
        struct oneid_result *next =
            oneid_wait(oneid_list(c, "true", oneid_result_cursor(page), PAGE, 0));
        expect_ok(next, "list");
        oneid_result_free(page);
        page = next;
    }
    oneid_result_free(page);
}

/* --- get --- */

enum read_kind { READ_PROFILE, READ_HISTORY, READ_SIDEBAR };

struct get {
    struct oneid_client *client;
    struct oneid_identity *ids;
    size_t n_ids, next;
    enum read_kind kind;
    double count_from, until;
    struct latencies latencies;
    uint64_t missed;
    struct slot *free;
};

struct slot {
    struct get *get;
    struct slot *next_free;
    double sent;
};

static bool is_full_page(const struct oneid_history_page *page)
{
    enum { ITEMS = 20, LINES = 3 };
    bool is_full = page && page->n_items == ITEMS;
    for (size_t i = 0; is_full && i < ITEMS; i++)
        is_full = page->items[i]->n_lines == LINES &&
                  (i == 0 || page->items[i]->ts_ms <= page->items[i - 1]->ts_ms);
    return is_full;
}

static bool is_whole(enum read_kind kind, const struct oneid_result *r)
{
    const struct oneid_sidebar *s = oneid_result_sidebar(r);
    if (kind == READ_SIDEBAR)
        return s && s->n_values == 3 && s->has_segments && s->n_histories == 1 && s->statement &&
               s->n_failed_fields + s->n_failed_segments == 0;
    return kind == READ_HISTORY ? is_full_page(oneid_result_history(r))
                                : oneid_result_profile(r) != NULL;
}

static struct oneid_call *read_one(const struct get *g, const struct oneid_identity *id)
{
    static const char *const FIELDS =
        "points, tier, stage, segments, count(order, 30d), history(order, 10), statement";
    if (g->kind == READ_SIDEBAR)
        return oneid_get_sidebar(g->client, id, 0, &FIELDS, 1, 0);
    return g->kind == READ_HISTORY ? oneid_history(g->client, id, 0, NULL, 0)
                                   : oneid_get(g->client, id, 0, 0);
}

static void on_get(void *ctx, const struct oneid_result *r)
{
    struct slot *s = ctx;
    struct get *g = s->get;
    double now = now_s();
    if (oneid_result_code(r) != ONEID_ERR_NOT_FOUND)
        expect_ok(r, "get");
    if (now >= g->count_from && now < g->until) {
        latencies_add(&g->latencies, now - s->sent);
        g->missed += !is_whole(g->kind, r);
    } else {
        g->latencies.untimed++;
    }
    s->next_free = g->free;
    g->free = s;
}

static void send_gets(struct get *g)
{
    while (g->free) {
        struct slot *s = g->free;
        s->sent = now_s();
        if (oneid_then(read_one(g, &g->ids[g->next]), on_get, s) != ONEID_OK)
            die("get: %s", oneid_error_text());
        g->free = s->next_free;
        g->next = (g->next + 1) % g->n_ids;
    }
}

static void parse_ids(struct get *g, struct lines *l)
{
    if (l->n == 0)
        die("no identities");
    g->n_ids = l->n;
    g->ids = need(calloc(l->n, sizeof *g->ids));
    for (size_t i = 0; i < l->n; i++) {
        char *colon = strchr(l->line[i], ':');
        if (!colon)
            die("expected ns:value, found '%s'", l->line[i]);
        *colon = '\0';
        g->ids[i] = (struct oneid_identity){l->line[i], {colon + 1, strlen(colon + 1)}};
    }
}

static void get_loop(struct oneid_client *c, enum read_kind kind, const char *path,
                     size_t in_flight, double seconds)
{
    static const double warmup_s = 0.5;
    struct lines l;
    struct get g = {.client = c, .kind = kind};
    lines_read(&l, path);
    parse_ids(&g, &l);
    struct slot *slots = need(calloc(in_flight, sizeof *slots));
    for (size_t i = 0; i < in_flight; i++) {
        slots[i] = (struct slot){.get = &g, .next_free = g.free};
        g.free = &slots[i];
    }
    g.count_from = now_s() + warmup_s;
    g.until = g.count_from + seconds;
    while (now_s() < g.until) {
        send_gets(&g);
        oneid_poll(c, -1);
    }
    while (oneid_in_flight(c))
        oneid_poll(c, -1);
    latencies_print(&g.latencies, seconds, g.missed);
    latencies_free(&g.latencies);
    free(slots);
    free(g.ids);
    lines_free(&l);
}

/* --- ask --- */

static void print_count(const struct oneid_result *r)
{
    const struct oneid_totals *totals = expect_part(oneid_result_totals(r));
    answer_count((int64_t)totals->count);
}

static void print_groups(const struct oneid_result *r)
{
    const struct oneid_groups *all = expect_part(oneid_result_groups(r));
    answer_groups();
    for (size_t i = 0; i < all->n_groups; i++) {
        const struct oneid_group *g = all->groups[i];
        if (g->none)
            answer_group("none", strlen("none"), (int64_t)g->members);
        else
            answer_group(g->value.data, g->value.len, (int64_t)g->members);
    }
    answer_groups_end();
}

/* Every cell as a text. None of the benchmark's needs an escape. */
static void print_table(const struct oneid_table *t)
{
    printf(",\"answer\":[");
    for (size_t i = 0; i < t->n_rows; i++) {
        for (size_t k = 0; k < t->n_columns; k++) {
            struct oneid_str text = t->rows[i]->values[k].text;
            printf("%s\"%.*s\"", k ? "," : i ? "],[" : "[", (int)text.len, text.data);
        }
    }
    printf(t->n_rows ? "]]" : "]");
}

struct question {
    const char *kind, *name, *texts[6];
};

static struct oneid_call *send_question(struct oneid_client *c, const struct question *q)
{
    const char *const *t = q->texts;
    struct oneid_report_query report = {.size = sizeof report,
                                        .by = t[1],
                                        .measures = t[2],
                                        .of = t[3],
                                        .during = t[4],
                                        .limit = t[5] ? (uint32_t)strtoul(t[5], NULL, 10) : 0};
    struct oneid_top_query top = {.size = sizeof top, .limit = 20, .sort = t[1]};
    if (strcmp(q->kind, "report") == 0)
        return oneid_report(c, t[0], &report, 0);
    if (strcmp(q->kind, "top") == 0)
        return oneid_top(c, t[0], &top, 0);
    if (strcmp(q->kind, "breakdown") == 0)
        return oneid_breakdown(c, t[1], t[0], NULL, 0);
    if (strcmp(q->kind, "count") != 0)
        die("expected count, breakdown, report or top, found '%s'", q->kind);
    return oneid_count(c, t[0], 0);
}

static void ask(struct oneid_client *c, const struct question *q, size_t repeats)
{
    double *seconds = need(calloc(repeats, sizeof *seconds));
    for (size_t i = 0; i <= repeats; i++) { /* the first is not measured */
        double begin = now_s();
        struct oneid_result *r = oneid_wait(send_question(c, q));
        double took = now_s() - begin;
        expect_ok(r, q->name);
        if (i > 0)
            seconds[i - 1] = took;
        if (i == repeats) {
            answer_begin(q->name);
            if (strcmp(q->kind, "count") == 0)
                print_count(r);
            else if (strcmp(q->kind, "breakdown") == 0)
                print_groups(r);
            else
                print_table(expect_part(oneid_result_table(r)));
        }
        oneid_result_free(r);
    }
    answer_end(seconds, repeats);
    free(seconds);
}

static void ask_all(struct oneid_client *c, size_t repeats)
{
    struct lines l;
    lines_read(&l, "-");
    for (size_t i = 0; i < l.n; i++) {
        char *rest = after_tab(l.line[i]);
        struct question q = {.kind = l.line[i], .name = rest};
        for (size_t k = 0; k < 6 && strchr(rest, '\t'); k++)
            q.texts[k] = rest = after_tab(rest);
        ask(c, &q, repeats);
    }
    lines_free(&l);
}

/* --- changes of people, one at a time --- */

static struct oneid_call *change_one(struct oneid_client *c, const char *verb, long person)
{
    char key[24];
    struct oneid_str value = {key, (size_t)snprintf(key, sizeof key, "P%ld", person)};
    const struct oneid_identity ids[2] = {{"tmall", value}, {"douyin", value}};
    const struct oneid_value one = {.name = "points", .type = ONEID_INTEGER, .integer = 1};
    struct oneid_event e = {.size = sizeof e,
                            .message_id = oneid_str_of(verb),
                            .ids = ids,
                            .n_ids = 1,
                            .counters = &one,
                            .spends = &one};
    struct oneid_change change = {
        .size = sizeof change, .kind = ONEID_UNLINK, .ids = ids, .n_ids = 2};
    e.n_counters = strcmp(verb, "add") == 0;
    e.n_spends = strcmp(verb, "spend") == 0;
    if (e.n_counters || e.n_spends)
        return oneid_ingest(c, &e, 0);
    if (strcmp(verb, "erase") == 0)
        change = (struct oneid_change){
            .size = sizeof change, .kind = ONEID_ERASE, .ids = ids, .n_ids = 1};
    else if (strcmp(verb, "unlink") != 0)
        die("expected add, spend, unlink or erase, found '%s'", verb);
    return oneid_make_change(c, &change, NULL, 0);
}

static void change_all(struct oneid_client *c, const char *verb, long n)
{
    struct latencies l = {0};
    double begin = now_s();
    for (long i = 0; i < n; i++) {
        double asked = now_s();
        struct oneid_result *r = oneid_wait(change_one(c, verb, i));
        latencies_add(&l, now_s() - asked);
        expect_ok(r, verb);
        oneid_result_free(r);
    }
    latencies_print(&l, now_s() - begin, 0);
    latencies_free(&l);
}

int main(int argc, char **argv)
{
    const char *command = argc > 2 ? argv[1] : "";
    enum read_kind kind = strcmp(command, "history") == 0   ? READ_HISTORY
                          : strcmp(command, "sidebar") == 0 ? READ_SIDEBAR
                                                            : READ_PROFILE;
    struct oneid_client *c = NULL;
    if (strcmp(command, "dump") == 0 && argc == 3) {
        c = connect_to(argv[2], DUMP_IN_FLIGHT);
        dump(c);
    } else if ((kind != READ_PROFILE || strcmp(command, "get") == 0) && argc == 6) {
        long in_flight = number_of(argv[4], 1, "IN_FLIGHT");
        c = connect_to(argv[2], (uint32_t)in_flight);
        get_loop(c, kind, argv[3], (size_t)in_flight, (double)number_of(argv[5], 1, "SECONDS"));
    } else if (strcmp(command, "ask") == 0 && argc == 4) {
        c = connect_to(argv[2], 1);
        ask_all(c, (size_t)number_of(argv[3], 1, "REPEATS"));
    } else if (strcmp(command, "change") == 0 && argc == 5) {
        c = connect_to(argv[2], 1);
        change_all(c, argv[3], number_of(argv[4], 1, "PEOPLE"));
    } else {
        die("usage: bench_oneid dump ROUTER | get|history ROUTER IDS IN_FLIGHT SECONDS | "
            "ask ROUTER REPEATS | change ROUTER VERB PEOPLE");
    }
    oneid_close(c);
    if (fflush(stdout) != 0 || ferror(stdout))
        die("cannot write to standard output");
    return 0;
}
