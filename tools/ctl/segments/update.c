/* update: lists a segment page by page, and sends each member the job's event by One-ID. Only the
 * members remember the job, by its message id, so any step may be repeated. */
#include "audit/job_end.h"
#include "commands.h"
#include "import/progress.h"
#include "interrupt.h"
#include "job.h"
#include "session.h"

#include <base/emit.h>
#include <cluster/schema_version.h>

#include <inttypes.h>
#include <stdio.h>

enum { PAGE = 10000 };

struct update {
    const struct options *o;
    struct oneid_client *client;
    struct job job;
    struct audited_job audited;
    struct progress progress;
    size_t open;          /* events in flight */
    enum oneid_code code; /* not OK: the job stops */
    char text[256];
    struct job_tally tally;
    uint64_t seen; /* in this listing */
};

static void stop(struct update *u, enum oneid_code code, const char *text)
{
    if (u->code != ONEID_OK)
        return;
    u->code = code;
    (void)snprintf(u->text, sizeof u->text, "%s", text);
}

/* --- members --- */

static void tell_failure(struct update *u, const struct oneid_result *r, const char *why)
{
    const struct oneid_event *e = oneid_result_event(r);
    char id[17];
    if (job_failures(&u->tally) > JOB_FAILURES_SHOWN || !e)
        return;
    oneid_format(e->one_id, id);
    progress_clear(&u->progress);
    complain("%s: %s", id, why);
}

static void on_answer(void *ctx, const struct oneid_result *r)
{
    struct update *u = ctx;
    enum job_verdict verdict = job_count(&u->tally, oneid_result_code(r), oneid_result_outcome(r));
    u->open--;
    if (verdict == JOB_NO_ROOM)
        tell_failure(u, r, "the person has no room for a tag or a value; see 'oneidctl refused'");
    else if (verdict == JOB_REFUSED)
        tell_failure(u, r, oneid_result_text(r));
    else if (verdict == JOB_STOPS)
        stop(u, oneid_result_code(r), oneid_result_text(r));
    u->seen++;
    progress_update(&u->progress, u->seen, u->seen);
}

static void await_room(struct update *u, size_t most)
{
    while (u->open > most)
        (void)oneid_poll(u->client, -1);
}

static void send_page(struct update *u, const struct oneid_members *page)
{
    for (size_t i = 0; i < page->n_one_ids && u->code == ONEID_OK; i++) {
        await_room(u, u->o->in_flight - 1);
        u->job.event.one_id = page->one_ids[i];
        enum oneid_code code =
            oneid_then(interrupt_cover(oneid_ingest(u->client, &u->job.event, 0)), on_answer, u);
        if (code == ONEID_OK)
            u->open++;
        else
            stop(u, code, oneid_error_text());
    }
}

/* --- listings --- */

static void send_listing(struct update *u)
{
    struct oneid_result *last = NULL;
    u->seen = 0;
    job_begin_listing(&u->tally);
    progress_init(&u->progress, u->tally.members);
    do {
        const char *cursor = last ? oneid_result_cursor(last) : NULL;
        await_room(u, u->o->in_flight - 1);
        struct oneid_result *r =
            session_wait(audited_list(u->client, &u->audited, u->o->args[0], cursor, PAGE));
        const struct oneid_members *page = oneid_result_members(r);
        oneid_result_free(last);
        last = r;
        u->audited.has_begun |= page != NULL;
        u->tally.uncertain += result_totals(r).in_flight_merges;
        if (!page)
            stop(u, oneid_result_code(r), oneid_result_text(r));
        else if (oneid_result_is_partial(r) && page->n_one_ids == 0)
            stop(u, ONEID_ERR_TIMEOUT, "not every shard answered");
        else
            send_page(u, page);
    } while (u->code == ONEID_OK && oneid_result_cursor(last)[0]);
    oneid_result_free(last);
    await_room(u, 0);
    progress_clear(&u->progress);
}

static void send_all(struct update *u)
{
    u->audited = audited_job_of_update(&u->job.event);
    send_listing(u);
    for (int n = 1; u->code == ONEID_ERR_TOO_OLD && n < JOB_LISTINGS_MAX; n++) {
        complain("the cluster has dropped the listing: going on with a new one");
        u->code = ONEID_OK;
        send_listing(u);
    }
    job_end_send(u->client, &u->audited, u->tally.changed + u->tally.failed_in_part,
                 u->code == ONEID_OK);
}

/* --- before the first member --- */

/* A restricted key cannot read the schema. Its values stay texts, which the router converts. */
static void type_values(struct update *u)
{
    struct schema_version *version = NULL;
    struct error err;
    if (u->job.event.n_traits == 0)
        return;
    struct oneid_result *r = session_wait(oneid_schema_get(u->client, 0));
    const struct oneid_schema *s = oneid_result_schema(r);
    if (s && schema_version_open(s->version, bytes_of_str(s->text), &version, &err) == ERR_OK)
        job_apply_schema(&u->job, schema_version_schema(version));
    if (version)
        job_note_merges(&u->job, schema_version_schema(version));
    schema_version_drop(version);
    oneid_result_free(r);
}

static void try_event(struct update *u)
{
    u->job.event.one_id = JOB_NOBODY;
    struct oneid_result *r = session_wait(oneid_ingest(u->client, &u->job.event, 0));
    if (oneid_result_code(r) != ONEID_ERR_NOT_FOUND)
        stop(u, oneid_result_code(r), oneid_result_text(r));
    oneid_result_free(r);
}

static void tell_computed(struct update *u, const struct oneid_value *values, size_t n)
{
    for (size_t i = 0; i < n; i++) {
        struct oneid_result *r = session_wait(oneid_computed_traits(u->client, values[i].name, 0));
        if (oneid_result_code(r) == ONEID_OK)
            complain("%s is a computed trait, which stores nothing: change the data that it "
                     "reads, or its definition",
                     values[i].name);
        oneid_result_free(r);
    }
}

static void count_members(struct update *u)
{
    struct oneid_result *r = session_wait(oneid_count(u->client, u->o->args[0], 0));
    stop(u, oneid_result_code(r), oneid_result_text(r));
    if (oneid_result_is_partial(r))
        stop(u, ONEID_ERR_TIMEOUT, "not every shard answered");
    result_tell_notes(r);
    u->tally.members = result_totals(r).count;
    oneid_result_free(r);
}

/* --- the command --- */

static void emit_summary(const struct update *u)
{
    struct emit e = emit_begin(stdout);
    job_emit_summary(&e, &u->job, &u->tally, u->o->dry_run, u->code == ONEID_OK);
    emit_end(&e);
}

static int conclude(const struct update *u)
{
    uint64_t failed = job_failures(&u->tally);
    if (u->o->json)
        emit_summary(u);
    else if (u->o->dry_run)
        (void)printf("%" PRIu64 " members match, and the changes are valid; nobody was changed\n",
                     u->tally.members);
    else
        (void)printf("changed %" PRIu64 ", already done %" PRIu64 ", gone %" PRIu64
                     ", failed %" PRIu64 "\n",
                     u->tally.changed, u->tally.done, u->tally.gone, failed);
    (void)fflush(stdout);
    if (u->code != ONEID_OK) {
        complain_code(u->code, u->text);
        complain("the job is not complete: repeat the command to go on");
    } else if (u->tally.uncertain) {
        complain("people merged while the listing began: repeat the command for at most %" PRIu64
                 " that it may have missed",
                 u->tally.uncertain);
    }
    return u->code == ONEID_OK && failed == 0 ? EXIT_OK : EXIT_PROBLEM;
}

static int run_job(struct update *u)
{
    count_members(u);
    if (u->code == ONEID_OK) {
        type_values(u);
        try_event(u);
    }
    if (u->code != ONEID_OK) {
        complain_code(u->code, u->text);
        if (u->code == ONEID_ERR_INVALID) {
            tell_computed(u, u->job.traits, u->job.event.n_traits);
            tell_computed(u, u->job.counters, u->job.event.n_counters);
        }
        return EXIT_PROBLEM;
    }
    job_note_commas(u->o);
    if (!u->o->dry_run)
        send_all(u);
    return conclude(u);
}

static int run_update(const struct options *o)
{
    struct update u = {.o = o};
    struct session s = {0};
    struct error err;
    int rc = EXIT_USAGE;
    if (job_read_options(&u.job, o, &err) != ERR_OK)
        complain("update: %s", err.msg);
    else
        rc = session_open_interruptible(&s, o);
    if (rc == EXIT_OK) {
        u.client = s.client;
        rc = run_job(&u);
    }
    session_close(&s);
    job_close(&u.job);
    return rc;
}

static const struct command_option UPDATE_OPTIONS[] = {
    OPTION_EDIT("tag", "TAG", "add a tag"),
    OPTION_EDIT("untag", "TAG", "remove a tag"),
    OPTION_EDIT("set", "TRAIT=VALUE", "set a trait, or add an element to a set"),
    OPTION_EDIT("unset", "TRAIT", "remove a trait"),
    OPTION_EDIT("add", "COUNTER=N", "add to a counter; N may be negative"),
    OPTION_ONCE("last-day", "DATE", last_day,
                "the last day of the points that --add gives, as YYYY-MM-DD"),
    OPTION_ONCE("job", "NAME", job, "the job's name; with other changes it is another job"),
    OPTION_FLAG("dry-run", dry_run, "check the changes and count the members, but change nobody"),
    OPTION_IN_FLIGHT("maximum members in flight (default: 1024)"),
    OPTIONS_END};
static const char UPDATE_ABOUT[] =
    "Each member gets the changes once. After an interruption, repeat the command: it goes on,\n"
    "and also finds those who have entered since. The changes may be given several times.";
COMMAND(UPDATE_COMMAND, "update", "EXPR",
        "Change the tags, traits or counters of matching members, once each", .run = run_update,
        .n_args = 1, .about = UPDATE_ABOUT, .options = UPDATE_OPTIONS);
