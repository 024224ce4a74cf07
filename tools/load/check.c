/* check: compares a cluster's answers with the expected ones. */
#include <base/iso_time.h>
#include <load/commands.h>
#include <load/expected.h>
#include <load/view.h>
#include <oneid/admin.h>
#include <oneid/segments.h>

#include <jansson.h>
#include <stdio.h>
#include <stdlib.h>
#include <time.h>
#include <string.h>

enum { IN_FLIGHT = 512, PAGE = 10000 };

struct check {
    struct oneid_client *client;
    const struct load_options *o;
    json_t *rows; /* with --json; else rows are printed as they come */
    unsigned differ, total;
    bool lost; /* the cluster does not answer, so the remaining checks are skipped */
    struct buf scratch;
};

/* `note` describes any other problem with the answer; "" if there is none. */
static void add_row(struct check *c, const char *what, uint64_t expected, uint64_t got,
                    const char *note)
{
    bool ok = expected == got && !*note;
    c->total++;
    c->differ += !ok;
    if (c->o->json)
        json_array_append_new(c->rows, json_pack("{s:s, s:I, s:I, s:b, s:s}", "what", what,
                                                 "expected", (json_int_t)expected, "got",
                                                 (json_int_t)got, "ok", ok, "note", note));
    else
        printf("%-4s %12llu %12llu  %s%s%s\n", ok ? "ok" : "DIFF", (unsigned long long)expected,
               (unsigned long long)got, what, *note ? "  -- " : "", note);
}

static bool has_merges_in_flight(const struct oneid_result *r)
{
    const struct oneid_totals *totals = oneid_result_totals(r);
    const struct oneid_figures *figures = oneid_result_figures(r);
    return (totals && totals->in_flight_merges) || (figures && figures->in_flight_merges);
}

static const char *note_of(struct check *c, const struct oneid_result *r)
{
    enum oneid_code code = oneid_result_code(r);
    const char *text = oneid_result_text(r);
    c->lost |= code == ONEID_ERR_UNAVAILABLE || code == ONEID_ERR_TIMEOUT;
    if (code)
        return text[0] ? text : oneid_code_text(code);
    if (oneid_result_is_partial(r))
        return "partial: a shard did not answer";
    return has_merges_in_flight(r) ? "merges are in flight" : "";
}

static bool is_pruning(const struct oneid_result *r)
{
    const struct oneid_figures *figures = oneid_result_figures(r);
    for (size_t i = 0; figures && i < figures->n_shards; i++) {
        if (figures->shards[i]->is_pruning)
            return true;
    }
    return false;
}

/* After a split the totals are estimates until both shards have pruned. */
static struct oneid_result *exact_stats(struct check *c)
{
    enum { PATIENCE_MS = 10 * 60 * 1000, PAUSE_NS = 100 * 1000 * 1000 };
    msec_t until_ms = clock_mono_ms() + PATIENCE_MS;
    struct oneid_result *r = oneid_wait(oneid_stats(c->client, 0));
    while (is_pruning(r) && clock_mono_ms() < until_ms) {
        oneid_result_free(r);
        (void)nanosleep(&(struct timespec){.tv_nsec = PAUSE_NS}, NULL);
        r = oneid_wait(oneid_stats(c->client, 0));
    }
    return r;
}

static void check_stats(struct check *c, const struct expected *e)
{
    struct oneid_result *r = exact_stats(c);
    const struct oneid_figures *figures = oneid_result_figures(r);
    uint64_t profiles = 0, identities = 0, events = 0;
    const char *note = is_pruning(r) ? "shards are pruning after a split" : note_of(c, r);
    for (size_t i = 0; figures && i < figures->n_shards; i++) {
        profiles += figures->shards[i]->profiles;
        identities += figures->shards[i]->identities;
        events += figures->shards[i]->events;
        if (!figures->shards[i]->reachable)
            note = "a shard is not reachable";
    }
    add_row(c, "profiles", e->profiles, profiles, note);
    add_row(c, "identities", e->identities + e->devices, identities, note);
    add_row(c, "events", e->events, events, note);
    oneid_result_free(r);
}

static void check_segments(struct check *c, const struct expected *e)
{
    for (size_t i = 0; i < e->n_segments && !c->lost; i++) {
        struct oneid_result *r = oneid_wait(oneid_count(c->client, e->segments[i].text, 0));
        const struct oneid_totals *totals = oneid_result_totals(r);
        add_row(c, e->segments[i].text, e->segments[i].count, totals ? totals->count : 0,
                note_of(c, r));
        oneid_result_free(r);
    }
}

/* --- samples --- */

struct samples {
    struct check *check;
    uint64_t n, same;
};

static void check_sample(void *ctx, const char *ns, const char *value, const char *profile)
{
    struct samples *s = ctx;
    struct check *c = s->check;
    struct gen_view v;
    if (c->lost)
        return;
    struct oneid_identity id = {ns, oneid_str_of(value)};
    struct oneid_result *r = oneid_wait(oneid_get(c->client, &id, 0, 0));
    const struct oneid_profile *p = oneid_result_profile(r);
    s->n++;
    note_of(c, r);
    if (p && load_view_of(p, &v)) {
        buf_reset(&c->scratch);
        gen_view_put(&v, &c->scratch);
        s->same += bytes_equal(buf_bytes(&c->scratch), bytes_of_str(profile));
    }
    oneid_result_free(r);
}

static enum error_code check_samples(struct check *c, struct error *err)
{
    enum { PATH_SIZE = 4096 };
    char path[PATH_SIZE];
    const char *slash = strrchr(c->o->expected, '/');
    int folder = slash ? (int)(slash - c->o->expected) + 1 : 0;
    int n = snprintf(path, sizeof path, "%.*ssamples.jsonl", folder, c->o->expected);
    if (n < 0 || n >= PATH_SIZE)
        return error_set(err, ERR_USAGE, "--expected: too long");
    struct samples s = {.check = c};
    enum error_code rc = samples_read(path, check_sample, &s, err);
    if (!rc && s.n)
        add_row(c, "sample profiles that are right", s.n, s.same, "");
    return rc;
}

/* --- all profiles --- */

struct all {
    struct check *check;
    uint64_t profiles, identities, digest, failed;
    int64_t points, growth, order_cents;
};

static void on_profile(void *ctx, const struct oneid_result *r)
{
    struct all *a = ctx;
    struct gen_view v;
    const struct oneid_profile *p = oneid_result_profile(r);
    if (!p || !load_view_of(p, &v)) {
        a->failed++;
        return;
    }
    a->profiles++;
    a->identities += v.n_ids;
    a->points += v.points;
    a->growth += v.growth;
    a->order_cents += v.order_cents;
    a->digest += gen_view_hash(&v, &a->check->scratch);
}

static void ask_for_members(struct all *a, const uint64_t *members, size_t n)
{
    struct oneid_client *client = a->check->client;
    for (size_t i = 0; i < n; i++) {
        enum oneid_code code;
        while ((code = oneid_then(oneid_get(client, NULL, members[i], 0), on_profile, a)) ==
               ONEID_ERR_BUSY)
            oneid_poll(client, -1);
        a->failed += code != ONEID_OK;
    }
    while (oneid_in_flight(client))
        oneid_poll(client, -1);
}

/* Sets `note` from the last page; "" if all pages arrived. */
static void read_all(struct all *a, char *note, size_t note_size)
{
    char *cursor = NULL;
    bool more = true;
    while (more) {
        struct oneid_result *r = oneid_wait(oneid_list(a->check->client, "true", cursor, PAGE, 0));
        const struct oneid_members *members = oneid_result_members(r);
        snprintf(note, note_size, "%s", note_of(a->check, r));
        free(cursor);
        cursor = oneid_result_cursor(r)[0] ? strdup(oneid_result_cursor(r)) : NULL;
        more = cursor != NULL;
        if (members)
            ask_for_members(a, members->one_ids, members->n_one_ids);
        oneid_result_free(r);
    }
    if (a->failed && !note[0])
        snprintf(note, note_size, "%llu profiles could not be read", (unsigned long long)a->failed);
}

static void check_all(struct check *c, const struct expected *e)
{
    struct all a = {.check = c};
    char note[160];
    read_all(&a, note, sizeof note);
    add_row(c, "all: profiles", e->profiles, a.profiles, note);
    add_row(c, "all: identities that bridge", e->identities, a.identities, note);
    add_row(c, "all: points", (uint64_t)e->points, (uint64_t)a.points, note);
    add_row(c, "all: growth", (uint64_t)e->growth, (uint64_t)a.growth, note);
    add_row(c, "all: cents of orders", (uint64_t)e->order_cents, (uint64_t)a.order_cents, note);
    add_row(c, "all: digest (low 31 bits)", e->digest & INT32_MAX, a.digest & INT32_MAX,
            e->digest == a.digest ? note : "the checksum of all profiles differs");
}

/* --- the command --- */

static enum error_code check_day(const struct expected *e, struct error *err)
{
    if (clock_day_of_ms(clock_wall_ms()) == e->today)
        return ERR_OK;
    return error_set(err, ERR_INVALID,
                     "the expected answers are those of %s: windows end today, so "
                     "generate them again",
                     iso_time_date(e->today).text);
}

static int print_result(struct check *c)
{
    if (c->o->json) {
        json_t *doc = json_pack("{s:i, s:i, s:O}", "checked", (int)c->total, "differ",
                                (int)c->differ, "rows", c->rows);
        json_dumpf(doc, stdout, JSON_COMPACT);
        putchar('\n');
        json_decref(doc);
    } else {
        printf("%u checked, %u differ\n", c->total, c->differ);
    }
    return c->lost ? 2 : c->differ ? 1 : 0;
}

static int run(struct check *c, const struct expected *e)
{
    struct error err = {0};
    if (!c->o->json)
        printf("%-4s %12s %12s\n", "", "expected", "got");
    check_stats(c, e);
    check_segments(c, e);
    enum error_code rc = check_samples(c, &err);
    if (rc)
        return load_fail(&err);
    if (c->o->all && !c->lost)
        check_all(c, e);
    if (c->lost) {
        error_set(&err, ERR_UNAVAILABLE,
                  "the cluster does not answer, so some checks were skipped");
        load_fail(&err);
    }
    return print_result(c);
}

int load_check(const struct load_options *o, const struct cluster_config *config)
{
    struct expected e;
    struct error err = {0};
    if (expected_read(o->expected, &e, &err))
        return load_fail(&err);
    int status = 2;
    struct check c = {.o = o, .rows = json_array()};
    if (check_day(&e, &err))
        status = load_fail(&err);
    else if ((c.client = load_connect(o, config, IN_FLIGHT)))
        status = run(&c, &e);
    oneid_close(c.client);
    json_decref(c.rows);
    buf_free(&c.scratch);
    expected_close(&e);
    return status;
}
