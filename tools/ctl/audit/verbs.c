/* audit: the people of an export or update, and the jobs that had a person.
 *
 * A merge leads from the old One-ID to the person, and not back. So `audit person` looks up the
 * One-IDs of all jobs, each once. A listing of everybody spares it those that are still in use.
 *
 * Nothing leads from the One-ID that a person had before an unlink, an undo or a restore. So the
 * command also lists each job with a One-ID that can have been hers. */
#include "commands.h"
#include "kept_jobs.h"
#include "people/person.h"

#include <base/alloc.h>
#include <base/clock.h>
#include <base/hash.h>
#include <base/iso_time.h>
#include <base/order.h>
#include <cluster/slot.h>
#include <oneid/people.h>

#include <stdlib.h>

enum { PAGE = 10000, LOOK_UPS = 256, REDIRECT_DAYS_DEFAULT = 400, UNDO_DAYS_DEFAULT = 7 };

/* --- sets of One-IDs --- */

struct id_set {
    uint64_t *slots; /* 0: free */
    size_t n, size;  /* 0, or a power of two */
};

static uint64_t *slot_of(const struct id_set *s, uint64_t id)
{
    size_t at = hash_u64(id) & (s->size - 1);
    while (s->slots[at] && s->slots[at] != id)
        at = (at + 1) & (s->size - 1);
    return &s->slots[at];
}

static bool has_id(const struct id_set *s, uint64_t id)
{
    return s->size > 0 && *slot_of(s, id);
}

/* False: it was there. */
static bool add_id(struct id_set *s, uint64_t id)
{
    if (has_id(s, id))
        return false;
    if (4 * s->n >= 3 * s->size) {
        struct id_set old = *s;
        s->size = old.size ? 2 * old.size : 64;
        s->slots = zalloc_or_abort(s->size * sizeof id);
        for (size_t i = 0; i < old.size; i++) {
            if (old.slots[i])
                *slot_of(s, old.slots[i]) = old.slots[i];
        }
        free(old.slots);
    }
    *slot_of(s, id) = id;
    s->n++;
    return true;
}

/* --- audit job --- */

static bool collect(void *set, json_t *job, const uint64_t *people, size_t n)
{
    (void)job;
    for (size_t i = 0; i < n; i++)
        (void)add_id(set, people[i]);
    return true;
}

/* Spoils the set. */
static void print_job(const struct options *o, const json_t *job, struct id_set *people,
                      bool is_whole)
{
    char id[17];
    if (people->size > 0)
        qsort(people->slots, people->size, sizeof *people->slots, order_u64);
    if (!o->json) {
        kept_job_show(stderr, job);
        for (size_t i = people->size - people->n; i < people->size; i++) {
            oneid_format(people->slots[i], id);
            (void)puts(id);
        }
        return;
    }
    struct emit e = emit_begin(stdout);
    kept_job_emit(&e, "job", job);
    emit_array(&e, "members");
    for (size_t i = people->size - people->n; i < people->size; i++)
        emit_one_id(&e, NULL, people->slots[i]);
    emit_end(&e);
    emit_bool(&e, "partial", !is_whole);
    emit_end(&e);
}

static int run_job(const struct session *s, const struct options *o, uint64_t id)
{
    struct id_set people = {0};
    struct kept_jobs k = {.only = id, .on_people = collect, .ctx = &people};
    bool is_whole = kept_jobs_read(&k, s, o);
    const json_t *job = json_object_iter_value(json_object_iter(k.all));
    int rc = job && is_whole ? EXIT_OK : EXIT_PROBLEM;
    if (job)
        print_job(o, job, &people, is_whole);
    else if (is_whole)
        complain("not found: no router has this job; they keep one for audit_people_days");
    json_decref(k.all);
    free(people.slots);
    return rc;
}

/* --- audit person --- */

struct search {
    struct oneid_client *client;
    uint64_t person;
    const struct oneid_graph *graph;
    struct id_set seen, own, gone; /* One-IDs; of those the person's, and unknown ones */
    struct id_set asked, possible; /* with a call of their own; of those, perhaps the person's */
    struct id_set slots;           /* of the person's identities and One-ID, plus 1 */
    bool has_founder;
    msec_t forgotten_ms; /* merges before this time may lead nowhere */
    msec_t undo_ms;      /* how long an import is open */
    json_t *found;       /* jobs by id */
};

/* After a failure, look_up has more to do. */
static void skip_other_people(struct search *s)
{
    struct oneid_result *last = NULL;
    for (bool goes_on = true; goes_on;) {
        struct oneid_result *r = session_wait(
            oneid_list(s->client, "true", last ? oneid_result_cursor(last) : NULL, PAGE, 0));
        const struct oneid_members *page = oneid_result_members(r);
        if (page)
            (void)collect(&s->seen, NULL, page->one_ids, page->n_one_ids);
        goes_on = page && *oneid_result_cursor(r) && !oneid_result_is_partial(r);
        oneid_result_free(last);
        last = r;
    }
    oneid_result_free(last);
}

static bool look_up(struct search *s, const uint64_t *people, size_t n)
{
    struct oneid_call *calls[LOOK_UPS];
    bool ok = true;
    for (size_t i = 0; i < n; i++)
        calls[i] = oneid_get(s->client, NULL, people[i], 0);
    for (size_t i = 0; i < n; i++) {
        struct oneid_result *r = session_wait(calls[i]);
        if (oneid_result_code(r) == ONEID_ERR_NOT_FOUND)
            (void)add_id(&s->gone, people[i]);
        else if (oneid_result_one_id(r) == s->person)
            (void)add_id(&s->own, people[i]);
        else
            ok = ok && result_check(r) == EXIT_OK;
        oneid_result_free(r);
    }
    return ok;
}

static msec_t time_of(uint64_t person)
{
    return ONE_ID_EPOCH_MS + (msec_t)one_id_lamport(person);
}

/* Without an answer, it may be. */
static bool is_other_side(struct search *s, uint64_t other)
{
    if (!add_id(&s->asked, other))
        return has_id(&s->possible, other);
    struct oneid_result *r = session_wait(oneid_graph_of(s->client, NULL, other, 0));
    const struct oneid_graph *g = oneid_result_graph(r);
    bool is = !g;
    for (size_t i = 0; g && i < g->n_separations; i++) {
        for (size_t k = 0; k < s->graph->n_separations; k++)
            is |= g->separations[i]->number == s->graph->separations[k]->number;
    }
    oneid_result_free(r);
    return is && add_id(&s->possible, other);
}

/* An erased person's One-ID identifies nobody any more. */
static bool is_unerased(struct search *s, uint64_t other)
{
    if (!add_id(&s->asked, other))
        return has_id(&s->possible, other);
    struct oneid_result *r = session_wait(oneid_erased(s->client, NULL, other, 0));
    const bool is = oneid_result_code(r) != ONEID_OK;
    oneid_result_free(r);
    return is && add_id(&s->possible, other);
}

/* A One-ID has the slot of its first identity. One from an unlink or an undo has that of the One-ID
 * that it has left, and no founder. */
static bool may_have_been_own(struct search *s, uint64_t other, msec_t began_ms)
{
    const msec_t ahead_ms = time_of(s->person) - began_ms;
    if (has_id(&s->gone, other))
        return (ahead_ms >= 0 || began_ms < s->forgotten_ms ||
                has_id(&s->slots, slot_of_one_id(other) + 1U)) &&
               is_unerased(s, other);
    for (size_t i = 0; i < s->graph->n_separations; i++) {
        const struct oneid_separation *u = s->graph->separations[i];
        if (u->has_left && !u->is_free && began_ms <= time_of(u->number) &&
            slot_of_one_id(u->number) == slot_of_one_id(other) && is_other_side(s, other))
            return true;
    }
    return !s->has_founder && slot_of_one_id(s->person) == slot_of_one_id(other) && ahead_ms >= 0 &&
           ahead_ms <= s->undo_ms;
}

static bool search_part(void *ctx, json_t *job, const uint64_t *people, size_t n)
{
    struct search *s = ctx;
    uint64_t unseen[LOOK_UPS];
    msec_t began_ms = 0;
    const char *id = kept_job_text(job, "job");
    if (n > 0 && s->seen.n == 0)
        skip_other_people(s);
    for (size_t at = 0; at < n;) {
        size_t n_unseen = 0;
        for (; at < n && n_unseen < LOOK_UPS; at++) {
            if (add_id(&s->seen, people[at]))
                unseen[n_unseen++] = people[at];
        }
        if (!look_up(s, unseen, n_unseen))
            return false;
    }
    (void)iso_time_parse(bytes_of_str(kept_job_text(job, "time")), &began_ms);
    for (size_t i = 0; i < n; i++) {
        char other[17];
        if (has_id(&s->own, people[i])) {
            (void)json_object_del(job, "perhaps");
        } else if (!json_object_get(s->found, id) && may_have_been_own(s, people[i], began_ms)) {
            oneid_format(people[i], other);
            (void)json_object_set_new(job, "perhaps", json_string(other));
        } else {
            continue;
        }
        (void)json_object_set(s->found, id, job);
    }
    return true;
}

static int by_time(const void *a, const void *b)
{
    return strcmp(kept_job_text(*(json_t *const *)a, "time"),
                  kept_job_text(*(json_t *const *)b, "time"));
}

static void emit_jobs(uint64_t person, json_t *const *jobs, size_t n, bool is_whole)
{
    struct emit e = emit_begin(stdout);
    emit_one_id(&e, "one_id", person);
    emit_array(&e, "jobs");
    for (size_t i = 0; i < n; i++)
        kept_job_emit(&e, NULL, jobs[i]);
    emit_end(&e);
    emit_bool(&e, "partial", !is_whole);
    emit_end(&e);
}

static void print_jobs(const struct options *o, const struct search *s, bool is_whole)
{
    json_t **jobs = (json_t **)alloc_or_abort((json_object_size(s->found) + 1) * sizeof(json_t *));
    size_t n = 0;
    for (void *at = json_object_iter(s->found); at; at = json_object_iter_next(s->found, at))
        jobs[n++] = json_object_iter_value(at);
    qsort((void *)jobs, n, sizeof(json_t *), by_time);
    if (o->json)
        emit_jobs(s->person, jobs, n, is_whole);
    else if (n == 0 && is_whole)
        (void)puts("no kept export or update had this person");
    for (size_t i = 0; !o->json && i < n; i++)
        kept_job_show(stdout, jobs[i]);
    free((void *)jobs);
}

static void note_identities(struct search *s)
{
    (void)add_id(&s->slots, slot_of_one_id(s->person) + 1U);
    for (size_t i = 0; i < s->graph->n_nodes; i++) {
        const struct oneid_graph_node *node = s->graph->nodes[i];
        const struct identity id = {name_id_of(NAME_NAMESPACE, bytes_of_str(node->id.ns)),
                                    bytes_of(node->id.value.data, node->id.value.len)};
        (void)add_id(&s->slots, slot_of_identity(id) + 1U);
        s->has_founder |= node->is_founder;
    }
}

static int search_jobs(const struct session *session, const struct options *o,
                       const struct oneid_result *graph)
{
    msec_t days = session->config ? session->config->redirect_days : REDIRECT_DAYS_DEFAULT;
    msec_t undo_days = session->config ? session->config->import_undo_days : UNDO_DAYS_DEFAULT;
    struct search s = {.client = session->client,
                       .person = oneid_result_one_id(graph),
                       .forgotten_ms = clock_wall_ms() - days * MSEC_PER_DAY,
                       .graph = oneid_result_graph(graph),
                       .undo_ms = (undo_days + 1) * MSEC_PER_DAY,
                       .found = json_object()};
    struct kept_jobs k = {.on_people = search_part, .ctx = &s};
    (void)add_id(&s.own, s.person);
    note_identities(&s);
    bool is_whole = kept_jobs_read(&k, session, o);
    print_jobs(o, &s, is_whole);
    json_decref(k.all);
    json_decref(s.found);
    free(s.seen.slots);
    free(s.own.slots);
    free(s.gone.slots);
    free(s.asked.slots);
    free(s.possible.slots);
    free(s.slots.slots);
    return is_whole ? EXIT_OK : EXIT_PROBLEM;
}

static int run_person(const struct session *s, const struct options *o,
                      const struct person_key *key)
{
    struct oneid_result *r = session_wait(oneid_graph_of(s->client, key->id, key->one_id, 0));
    int rc = result_check(r);
    if (rc == EXIT_OK)
        rc = search_jobs(s, o, r);
    oneid_result_free(r);
    return rc;
}

static int run_audit(const struct options *o)
{
    struct person_key key = {0};
    struct session s;
    uint64_t job = 0;
    bool is_job = strcmp(o->args[0], "job") == 0;
    if (o->n_args != 2 || (!is_job && strcmp(o->args[0], "person") != 0)) {
        complain("expected: audit job JOB, or audit person KEY");
        return EXIT_USAGE;
    }
    if (is_job && (!one_id_parse(bytes_of_str(o->args[1]), &job) || job == 0)) {
        complain("audit job: expected the 16 hex digits of \"job\" in the audit log");
        return EXIT_USAGE;
    }
    if (!is_job && !person_parse_key(o->args[1], &key))
        return EXIT_USAGE;
    int rc = session_open(&s, o);
    if (rc == EXIT_OK)
        rc = is_job ? run_job(&s, o, job) : run_person(&s, o, &key);
    session_close(&s);
    return rc;
}

static const char AUDIT_ABOUT[] =
    "  audit job JOB      lists the One-IDs of an export or update; JOB is in the audit log\n"
    "  audit person KEY   lists the jobs that had this person, also under an earlier One-ID";
COMMAND(AUDIT_COMMAND, "audit", "VERB", "Show who has exported or updated whom: job, person",
        .run = run_audit, .n_args = 1, .takes_more = true, .about = AUDIT_ABOUT);
