/* The life of a phone and its hashes, and events by One-ID, through real sagas. Each story is told
 * for many numbers, so that its identities fall on the shards in all ways. */
#include "saga_race.h"

#include <cluster/rules.h>
#include <prepare/hashes.h>
#include <prepare/people.h>
#include <proto/graph.h>
#include <segment/catalogue.h>

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>

#include <cmocka.h>

enum { ROUNDS = 27, WORDS_MAX = 70 };

static const char YAML[] =
    "{cluster: aliases, data: ./data, shards: 6, security: none, timezone: UTC,\n"
    " nodes: [{id: 1, listen: \"tcp://127.0.0.1:7101\"}],\n"
    " routers: [{id: 1, listen: \"tcp://127.0.0.1:7001\"}],\n"
    " identities: [{name: member, limit: 1}, {name: account, limit: 100},\n"
    "   {name: tmall, hash: {of: phone, recipe: md5(national)}},\n"
    "   {name: phone, limit: 3, over_limit: newest, normalize: phone, block: ['13800000000']},\n"
    "   {name: jd, hash: {of: phone, recipe: upper(sha256(value))}},\n"
    "   {name: device, limit: 9, bridges: false}],\n"
    " traits: [{name: points, type: counter, min: 0}]}\n";

static struct world *w;
static struct hashers all_hashers;
static const struct hashers *hashers; /* NULL: as before the hashes were declared */
static unsigned round_number;
static one_id noted[3];

static int setup(void **state)
{
    if (world_setup_with(state, YAML) != 0 || clock_set_timezone("UTC") != 0)
        return -1;
    w = *state;
    struct command c = {.type = COMMAND_RULES,
                        .rules = RULES_NEWEST,
                        .catalogue = machine_catalogue(w->machines[0])->version};
    c = (struct command){.type = COMMAND_SEGMENT_SYNC, .content = world_run_at(w, 0, &c).content};
    for (unsigned i = 1; i < WORLD_SHARDS; i++)
        assert_int_equal(world_run_at(w, i, &c).status, REPLY_OK);
    go_to_day(w, date("2026-11-10"));
    return hashers_load(&all_hashers, w->schema, NULL, NULL) ? 0 : -1;
}

/* --- a short way to write requests --- */

static struct bytes keep(struct bytes b)
{
    return arena_copy(&w->arena, b);
}

/* m1, a1, d1: a member, an account, a device. p1: a phone, with the hashes t1 and j1. p0 is
 * blocked. */
static struct named_identity id_named(const char *word)
{
    char text[32];
    uint8_t room[HASH_MAX];
    unsigned long k = strtoul(word + 1, NULL, 10);
    if (strchr("mad", word[0])) {
        (void)snprintf(text, sizeof text, "%s-%u", word, round_number);
        return (struct named_identity){bytes_of_str(word[0] == 'm'   ? "member"
                                                    : word[0] == 'a' ? "account"
                                                                     : "device"),
                                       keep(bytes_of_str(text))};
    }
    (void)snprintf(text, sizeof text, k ? "+8613901%03u%03lu" : "+8613800000000", round_number, k);
    if (word[0] == 'p')
        return (struct named_identity){bytes_of_str("phone"), keep(bytes_of_str(text))};
    const struct hasher *h = &all_hashers.all[word[0] == 'j'];
    return (struct named_identity){bytes_of_str(h->ns->name),
                                   keep(hasher_hash(h, bytes_of_str(text), room))};
}

/* Identities or a noted One-ID (@0), points (+5, -5), and the message (#1). */
static struct event_message parse(const char *text)
{
    static struct named_identity ids[WORDS_MAX];
    static struct named_value points;
    struct event_message e = {.ids = ids, .counters = &points};
    char copy[512], id[32], *rest;
    (void)snprintf(copy, sizeof copy, "%s", text);
    (void)snprintf(id, sizeof id, "message-%u", w->next_message++);
    for (char *word = strtok_r(copy, " ", &rest); word; word = strtok_r(NULL, " ", &rest)) {
        if (word[0] == '#') {
            (void)snprintf(id, sizeof id, "%s", word);
        } else if (word[0] == '@') {
            e.profile = noted[word[1] - '0'];
        } else if (word[0] == '+' || word[0] == '-') {
            e.n_counters = 1;
            points = (struct named_value){.name = bytes_of_str("points"),
                                          .type = VALUE_INTEGER,
                                          .integer = strtol(word, NULL, 10)};
        } else {
            ids[e.n_ids++] = id_named(word);
        }
    }
    e.message_id = keep(bytes_of_str(id));
    return e;
}

/* Its `refused` is gone, but not their number. */
static struct saga_answer run(struct saga_start *start)
{
    start->deadline_ms = 1000;
    w->now += 1000;
    return run_saga(w, start);
}

static enum error_code start_event(const char *text, struct saga_start *start)
{
    struct event_message e = parse(text);
    struct prepare_rules rules = {.schema = w->schema, .hashers = hashers, .now_ms = w->now + 1};
    uint32_t ignored;
    struct error err;
    *start = (struct saga_start){.kind = SAGA_INGEST};
    enum error_code rc = prepare_event(&e, &rules, &w->arena, &start->in.ingest, &ignored, &err);
    start->in.ingest.peeks = rc == ERR_OK && round_number % 2 && saga_may_peek(&start->in.ingest);
    return rc;
}

static struct saga_answer send(const char *text)
{
    struct saga_start start;
    enum error_code rc = start_event(text, &start);
    return rc == ERR_OK ? run(&start) : (struct saga_answer){.code = rc};
}

static void send_refused(const char *text, size_t n_refused)
{
    struct saga_answer a = send(text);
    if (a.code != ERR_OK || a.n_refused != n_refused)
        fail_msg("round %u, %s: %s, %zu refused", round_number, text, error_name(a.code),
                 a.n_refused);
}
#define SEND(text) send_refused(text, 0)

/* 0: nobody. */
static one_id find(const char *word, const struct hashers *by)
{
    struct request q = {.type = REQUEST_RESOLVE, .id = id_named(word)};
    struct saga_start start = {.kind = SAGA_READ};
    assert_int_equal(prepare_read(&q, w->schema, &w->arena, &start.in.read, NULL), ERR_OK);
    assert_int_equal(hashes_add_to_read(by, &w->arena, &start.in.read, NULL), ERR_OK);
    struct saga_answer a = run(&start);
    assert_true(a.code == ERR_OK || a.code == ERR_NOT_FOUND);
    return a.profile;
}

static struct reply get(const char *word, enum aspect aspect)
{
    struct command c = {
        .type = COMMAND_GET, .profile = find(word, hashers), .aspect = (uint8_t)aspect};
    assert_int_not_equal(c.profile, 0);
    return world_run(w, &c);
}

static struct saga_start start_change(enum request_type type, const char *text)
{
    char first[8];
    struct event_message e = parse(text);
    struct saga_start start = {.kind = SAGA_CHANGE};
    assert_int_equal(sscanf(text, "%7s", first), 1);
    struct reply now = get(first, ASPECT_PROFILE);
    struct request q = {.type = type,
                        .profile = now.profile,
                        .epoch = now.epoch,
                        .ids = e.ids,
                        .n_ids = type == REQUEST_ERASE ? 0 : e.n_ids};
    assert_int_equal(prepare_change(&q, w->schema, "op", &w->arena, &start.in.change, NULL),
                     ERR_OK);
    assert_int_equal(hashes_add_to_change(hashers, &w->arena, &start.in.change, NULL), ERR_OK);
    return start;
}

static enum error_code change(enum request_type type, const char *text)
{
    struct saga_start start = start_change(type, text);
    enum error_code rc = run(&start).code;
    if (rc == ERR_OK && type != REQUEST_ERASE) /* a copy finds it done */
        assert_int_equal(run(&start).code, ERR_OK);
    return rc;
}
#define CHANGE(type, text) assert_int_equal(change(REQUEST_##type, text), ERR_OK)

static struct saga_start start_link_hashes(const char *word)
{
    struct request q = {.type = REQUEST_LINK_HASHES, .id = id_named(word)};
    struct saga_start start = {.kind = SAGA_INGEST};
    assert_int_equal(prepare_link_hashes(&q, w->schema, hashers, &w->arena, &start.in.ingest, NULL),
                     ERR_OK);
    start.in.ingest.ts = w->now;
    return start;
}

/* These two return the number of refused links. */
static size_t link_hashes(const char *word)
{
    struct saga_start start = start_link_hashes(word);
    struct saga_answer a = run(&start);
    return a.code == ERR_OK ? a.n_refused : SIZE_MAX;
}

static size_t force_link(const char *text)
{
    struct event_message e = parse(text);
    struct request q = {.ids = e.ids, .n_ids = 2, .force = true, .fingerprint = w->next_message};
    struct saga_start start = {.kind = SAGA_INGEST};
    assert_int_equal(prepare_link(&q, w->schema, "op", &w->arena, &start.in.ingest, NULL), ERR_OK);
    assert_int_equal(hashes_add(hashers, &w->arena, &start.in.ingest, NULL), ERR_OK);
    start.in.ingest.ts = w->now;
    struct saga_answer a = run(&start);
    assert_int_equal(a.code, ERR_OK);
    return a.n_refused;
}

static struct profile_view *view_of(const char *word)
{
    struct profile_view *v;
    assert_int_equal(profile_decode(get(word, ASPECT_PROFILE).content, &w->arena, &v, NULL),
                     ERR_OK);
    return v;
}

/* One person has exactly these identities, and these points. */
static void assert_person(const char *text)
{
    char first[8];
    struct event_message e = parse(text);
    assert_int_equal(sscanf(text, "%7s", first), 1);
    const struct profile_view *v = view_of(first);
    size_t found = 0;
    for (size_t i = 0; i < e.n_ids * v->n_ids; i++)
        found += bytes_equal(e.ids[i % e.n_ids].value, v->ids[i / e.n_ids].value);
    int64_t points = v->n_counters ? view_counter(v, "points") : 0;
    if (found != e.n_ids || v->n_ids != e.n_ids ||
        points != (e.n_counters ? e.counters->integer : 0))
        fail_msg("round %u: not %s, but %zu of these among %zu, and %lld points", round_number,
                 text, found, v->n_ids, (long long)points);
}

static size_t count_nodes(const char *word)
{
    struct error err;
    return graph_decode(get(word, ASPECT_GRAPH).content, &w->arena, &err)->n_nodes;
}

/* --- stories --- */

static void tell(void (*story)(void))
{
    for (round_number = 0; round_number < ROUNDS; round_number++) {
        hashers = &all_hashers;
        story();
    }
    world_check(w);
    world_replay(w);
}

#define STORY(name)                                                                                \
    static void name(void);                                                                        \
    static void test_##name(void **state)                                                          \
    {                                                                                              \
        (void)state;                                                                               \
        tell(name);                                                                                \
    }                                                                                              \
    static void name(void)

STORY(either_may_come_first)
{
    SEND("p1 +900");
    SEND("a1 t1 +1");
    assert_person("a1 p1 t1 j1 +901");
    SEND("a2 t2 +1");
    SEND("a3 j2 +2");
    assert_int_equal(find("p2", hashers), find("a2", NULL));
    SEND("m2 p2 d2 +900");
    assert_person("m2 a2 a3 p2 t2 j2 d2 +903");
    SEND("m3 +4");
    SEND("t3 +1");
    SEND("m3 t3 p3 p4");
    assert_person("m3 p3 t3 j3 p4 t4 j4 +5");
}

STORY(points_under_a_hash_can_be_spent)
{
    SEND("a1 j1 +100");
    assert_int_equal(send("p1 -101").code, ERR_SHORT);
    assert_person("a1 j1 +100");
    SEND("p1 -60");
    assert_person("a1 p1 t1 j1 +40");
}

STORY(old_members_are_linked)
{
    hashers = NULL;
    SEND("a1 t1 +1");
    SEND("#1 m1 p1 +900");
    SEND("#2 p2 t2 +7"); /* the application has sent both */
    SEND("m3 p3");
    SEND("m4 t3");
    hashers = &all_hashers;
    assert_int_equal(link_hashes("p1"), 0);
    assert_int_equal(link_hashes("p1"), 0);
    assert_person("m1 a1 p1 t1 j1 +901");
    assert_true(send("#2 p2 t2 +7").duplicate);
    assert_person("p2 t2 j2 +7");
    CHANGE(FREE, "t2");
    assert_int_equal(find("p2", hashers), 0);
    assert_int_equal(link_hashes("p2"), SIZE_MAX);
    assert_int_equal(link_hashes("p3"), 1);
    assert_person("m3 p3 j3");
}

STORY(linking_displaces_nothing)
{
    hashers = NULL;
    SEND("m1 p1 p2 p3");
    SEND("m1 t4");
    hashers = &all_hashers;
    assert_int_equal(link_hashes("p1") + link_hashes("p2") + link_hashes("p3"), 1);
    assert_person("m1 p1 p2 p3 t1 t2 t4 j1 j2 j3");
}

STORY(a_refused_phone_brings_no_hash)
{
    hashers = NULL;
    SEND("m1 p1");
    hashers = &all_hashers;
    send_refused("m2 p1 +5", 1);
    assert_person("m2 +5");
    send_refused("m2 p0", 1);
    send_refused("m2 t0", 1);
    assert_int_equal(send("j0").code, ERR_NO_IDENTITY);
    assert_person("m2 +5");
}

STORY(the_oldest_number_leaves_with_its_hashes)
{
    SEND("#1 m1 p1 +1");
    SEND("m1 t2");
    SEND("m1 p3");
    SEND("m1 p2");
    SEND("m1 p4");
    assert_person("m1 p2 t2 j2 p3 t3 j3 p4 t4 j4 +1");
    assert_int_equal(count_nodes("m1"), 10);
    assert_int_equal(find("p1", hashers), 0);
    send_refused("#1 m1 p1 +1", 1);
    SEND("p5 +2"); /* a profile by itself */
    SEND("m1 p5");
    assert_person("m1 p3 t3 j3 p4 t4 j4 p5 t5 j5 +3");
    SEND("m1 t6");
    assert_person("m1 p4 t4 j4 p5 t5 j5 t6 +3");
    SEND("a9 t1 +7");
    assert_person("a9 t1 +7");
}

/* The single number is older than the member, so the member moves to it. */
STORY(an_older_single_number_displaces)
{
    SEND("p4 +2");
    SEND("m1 p1");
    SEND("m1 p2");
    SEND("m1 p3");
    SEND("m1 j4");
    assert_person("m1 p2 t2 j2 p3 t3 j3 p4 t4 j4 +2");
}

STORY(a_free_takes_the_hashes)
{
    SEND("#1 p1 +900");
    SEND("#2 a1 t1 +1");
    SEND("#3 j1 +2");
    CHANGE(FREE, "p1");
    assert_person("a1 +903");
    send_refused("a1 t1", 1);
    send_refused("a1 p1", 1);
    assert_true(send("#3 j1 +2").duplicate);
    SEND("a2 t1 +5");
    SEND("m2 p1");
    assert_true(send("#1 p1 +900").duplicate);
    assert_person("m2 a2 p1 t1 j1 +5");
    assert_person("a1 +903");
}

STORY(a_phone_is_freed_that_is_known_by_its_hash)
{
    SEND("a1 j1 +900");
    CHANGE(FREE, "p1");
    SEND("m2 p1");
    assert_person("a1 +900");
    assert_person("m2 p1 t1 j1");
}

STORY(a_hash_that_missed_the_free_does_not_lead_back)
{
    hashers = NULL;
    SEND("m1 p1");
    SEND("a1 t1 +900");
    CHANGE(FREE, "p1");
    SEND("m2 p1");
    SEND("a2 j1 +5");
    hashers = &all_hashers;
    assert_int_equal(link_hashes("p1"), 1);
    assert_person("m2 a2 p1 j1 +5");
    CHANGE(FREE, "t1");
    SEND("m2 p1");
    assert_person("m2 a2 p1 t1 j1 +5");
    assert_person("a1 +900");
}

STORY(an_unlink_keeps_aliases_together)
{
    SEND("m1 p1 +900");
    SEND("a1 t1 +1");
    CHANGE(UNLINK, "m1 a1");
    send_refused("a1 t1", 1);
    send_refused("a1 p1", 1);
    assert_person("m1 p1 t1 j1 +900");
    assert_person("a1 +1");
    SEND("m2 p2 +900");
    SEND("m2 t2");
    SEND("a2 j2 +1");
    assert_int_equal(change(REQUEST_UNLINK, "p2 t2"), ERR_CONFLICT);
    CHANGE(UNLINK, "m2 j2");
    send_refused("m2 t2", 1);
    assert_person("m2 +900");
    assert_person("a2 p2 t2 j2 +1");
}

STORY(no_hash_brings_an_erased_person_back)
{
    SEND("#1 p1 +900");
    SEND("#2 a1 t1 +1");
    CHANGE(ERASE, "a1");
    assert_int_equal(send("#2 a1 t1 +1").code, ERR_ERASED);
    assert_int_equal(send("#1 j1 +900").code, ERR_ERASED);
    SEND("#3 t2 +1");
    CHANGE(ERASE, "t2");
    assert_int_equal(send("#3 t2 p2 +1").code, ERR_ERASED);
    assert_int_equal(find("p1", hashers) | find("p2", hashers), 0);
    SEND("p1 +3");
    assert_person("p1 t1 j1 +3");
}

STORY(force_does_not_reach_the_holder_of_a_hash)
{
    SEND("m1");
    SEND("m2 t1");
    assert_int_equal(force_link("m1 p1"), 1);
    assert_person("m1 p1 j1");
    assert_int_equal(force_link("m1 t1"), 0);
    assert_person("m1 m2 p1 t1 j1");
    SEND("m3 p3");
    CHANGE(FREE, "p3");
    assert_int_equal(force_link("m3 p3"), 0);
    assert_person("m3 p3 t3 j3");
}

STORY(aliases_in_the_overflow_table)
{
    char text[16];
    hashers = NULL;
    for (int i = 0; i < 16; i++) {
        (void)snprintf(text, sizeof text, "m1 a%d", i);
        SEND(text);
    }
    SEND("m1 p1");
    SEND("t1 p1");
    hashers = &all_hashers;
    for (int i = 0; i < 2; i++) {
        SEND("m1 p1");
        SEND("m1 p2");
    }
    struct error err;
    assert_int_equal(graph_decode(get("m1", ASPECT_GRAPH).content, &w->arena, &err)->n_edges, 22);
    CHANGE(FREE, "t1");
    CHANGE(FREE, "j2");
    assert_int_equal(view_of("m1")->n_ids, 17);
}

/* --- stories with interruptions --- */

static struct saga_answer answers[RACE_MAX];

/* Events, "link p1", and first perhaps "free p1" or "erase a1". A change that finds the person
 * changed is made afterwards. */
static void race(const char *const *texts, size_t n)
{
    struct saga_start starts[RACE_MAX];
    enum request_type type = texts[0][0] == 'f'   ? REQUEST_FREE
                             : texts[0][0] == 'u' ? REQUEST_UNLINK
                                                  : REQUEST_ERASE;
    for (size_t i = 0; i < n; i++) {
        w->now++;
        if (strchr("feu", texts[i][0]))
            starts[i] = start_change(type, strchr(texts[i], ' ') + 1);
        else if (texts[i][0] == 'l')
            starts[i] = start_link_hashes(strchr(texts[i], ' ') + 1);
        else
            assert_int_equal(start_event(texts[i], &starts[i]), ERR_OK);
    }
    /* NOLINTNEXTLINE(concurrency-mt-unsafe): the test has one thread */
    const char *seed = getenv("ONEID_SIM_FIRST");
    race_sagas(w, (seed ? strtoull(seed, NULL, 10) : 0) * ROUNDS + round_number, starts, n,
               answers);
    if (starts[0].kind == SAGA_CHANGE && answers[0].code == ERR_CONFLICT)
        answers[0].code = change(type, strchr(texts[0], ' ') + 1);
    for (size_t i = 0; i < n; i++) {
        enum error_code rc = answers[i].code;
        if (rc != ERR_OK && !(i > 0 && texts[0][0] == 'e' && rc == ERR_ERASED) &&
            !(texts[i][0] == 'l' && rc == ERR_NOT_FOUND))
            fail_msg("round %u, %s: %s", round_number, texts[i], error_name(rc));
    }
}
#define RACE(...)                                                                                  \
    race((const char *[]){__VA_ARGS__}, sizeof((const char *[]){__VA_ARGS__}) / sizeof(char *))

/* Of the people who have these identities. */
static int64_t sum_points(const char *const *words)
{
    int64_t sum = 0;
    for (size_t i = 0; words[i]; i++) {
        one_id person = find(words[i], NULL);
        for (size_t k = 0; k < i && person; k++)
            person = find(words[k], NULL) == person ? 0 : person;
        const struct profile_view *v = person ? view_of(words[i]) : NULL;
        sum += v && v->n_counters ? view_counter(v, "points") : 0;
    }
    return sum;
}
#define SUM(...) sum_points((const char *[]){__VA_ARGS__, NULL})

static void assert_together(unsigned k)
{
    char words[3][8];
    for (size_t i = 0; i < 3; i++)
        (void)snprintf(words[i], sizeof *words, "%c%u", "ptj"[i], k);
    one_id phone = find(words[0], NULL);
    if (phone && (find(words[1], NULL) != phone || find(words[2], NULL) != phone))
        fail_msg("round %u: p%u lacks a hash", round_number, k);
}

STORY(racing_links_meet)
{
    RACE("p1 +1", "a1 t1 +2", "a2 j1 +4", "m1 p1 d1 +8", "t1 +16", "a3 p1 p2 +32", "a4 j2 +64");
    assert_person("m1 a1 a2 a3 a4 p1 t1 j1 p2 t2 j2 d1 +127");
    CHANGE(FREE, "t1"); /* only the edges say that they are aliases */
    CHANGE(FREE, "j2");
    assert_int_equal(find("p1", hashers) | find("p2", hashers), 0);
}

STORY(hash_link_races_with_events)
{
    hashers = NULL;
    SEND("a1 t1 +1");
    SEND("m1 p1 +2");
    SEND("a2 j1 +4");
    SEND("m1 p2 t2");
    hashers = &all_hashers;
    RACE("link p1", "link p2", "link p1", "a1 t1 +8", "j2 +16", "a3 j1 +32");
    assert_person("m1 a1 a2 a3 p1 t1 j1 p2 t2 j2 +63");
    CHANGE(FREE, "j1");
    CHANGE(FREE, "t2");
    assert_int_equal(find("p1", hashers) | find("p2", hashers), 0);
}

STORY(racing_numbers_displace_whole)
{
    SEND("m1 p1 +1");
    SEND("m1 p2");
    SEND("m1 p3");
    SEND("#1 t1 +2");
    SEND("p5 +4");
    RACE("m1 p4 +8", "m1 p5 +16", "m1 t6 +32", "#1 t1 +2", "j2 +64", "p1 +128");
    assert_int_equal(SUM("m1", "p1", "t1", "j2", "p3", "p5"), 255);
    for (unsigned k = 1; k <= 6; k++)
        assert_together(k);
}

STORY(a_free_races_with_both_owners)
{
    SEND("#1 m1 p1 +1");
    SEND("#2 a1 t1 +2");
    SEND("#3 j1 +4");
    RACE("free p1", "#1 m1 p1 +1", "#2 a1 t1 +2", "#3 j1 +4", "m2 p1 +8", "a2 t1 +16", "p1 +32",
         "a1 j1 +64", "link p1");
    assert_int_equal(SUM("m1", "m2", "a2", "p1", "t1", "j1"), 127);
    SEND("m2 p1");
    assert_together(1);
    assert_int_not_equal(find("m2", NULL), find("m1", NULL));
    assert_int_equal(SUM("m2") & (1 + 2 + 4 + 64), 0);
}

STORY(an_erase_races_with_copies)
{
    SEND("#1 p1 +1");
    SEND("#2 a1 t1 +2");
    RACE("erase a1", "#1 p1 +1", "#2 a1 t1 +2", "#1 j1 +1", "a2 j1 +4", "a1 p2 +8", "link p1");
    assert_int_equal(find("a1", NULL) | find("p1", hashers) | find("p2", hashers), 0);
    SEND("p1 +16");
    assert_person("p1 t1 j1 +16");
}

/* --- events by One-ID --- */

/* Three people, of whom the first is the oldest. */
static void note_people(const char *a, const char *b, const char *c)
{
    const char *words[] = {a, b, c};
    for (size_t i = 0; i < 3; i++)
        noted[i] = send(words[i]).profile;
}

STORY(a_one_id_leads_to_its_witness)
{
    note_people("a1", "a2", "p1");
    SEND("a1 a2 p1");
    SEND("m1 a1");
    SEND("#1 @0 +1");
    SEND("@1 +2");
    assert_true(send("#1 @1 +1").duplicate);
    CHANGE(UNLINK, "a1 a2");
    assert_true(send("#1 @1 +1").duplicate);
    SEND("@1 +4");
    assert_person("a2 +6");
    CHANGE(FREE, "p1");
    SEND("m2 p1");
    SEND("@2 +8");
    assert_person("m2 p1 t1 j1");
    assert_int_equal(send("@2 -10").code, ERR_SHORT);
    CHANGE(UNLINK, "a1 m1");
    assert_person("m1 +9");
    assert_int_equal(SUM("a1"), 0);
    CHANGE(ERASE, "a2");
    assert_int_equal(send("@1 +1").code, ERR_ERASED);
    noted[0] = 1;
    assert_int_equal(send("@0 +1").code, ERR_NOT_FOUND);
}

STORY(one_ids_race_with_merges_and_an_unlink)
{
    note_people("a1", "a2", "a3");
    RACE("a3 a2", "@0 +1", "@1 +2", "a2 a1", "#1 @2 +4", "#1 @2 +4");
    assert_person("a1 a2 a3 +7");
    RACE("unlink a1 a2", "@0 +8", "@1 +16", "#2 @2 +32", "#2 @2 +32", "#1 @1 +4");
    assert_person("a1 +9");
    assert_person("a2 a3 +54");
}

STORY(one_ids_race_with_a_free_and_an_erase)
{
    note_people("m1", "p1", "a1");
    SEND("m1 p1 a1");
    RACE("free p1", "@1 +1", "@0 +2", "#1 @1 +4", "#1 @1 +4");
    assert_int_equal(SUM("m1"), 7);
    assert_int_equal(find("p1", hashers), 0);
    RACE("erase m1", "@0 +8", "@1 +16", "@2 +32");
    assert_int_equal(find("m1", NULL) | find("a1", NULL) | find("p1", hashers), 0);
    assert_int_equal(send("@1 +1").code, ERR_ERASED);
}

/* --- limits and rules --- */

static void test_hashes_count_among_an_events_identities(void **state)
{
    (void)state;
    char text[256] = "m1 a1";
    hashers = &all_hashers;
    for (int i = 1; i <= 21; i++)
        (void)snprintf(text + strlen(text), sizeof text - strlen(text), " p%d", i);
    assert_int_equal(send(text).code, ERR_TOO_LARGE);
    assert_int_equal(send(text + strlen("m1 ")).code, ERR_OK);
}

static void test_a_hash_needs_the_upgrade(void **state)
{
    assert_int_equal(world_setup_with(state, YAML), 0);
    w = *state;
    struct command c = {
        .type = COMMAND_SCHEMA, .content = w->config->schema_text, .rules = RULES_HASHES - 1};
    assert_int_equal(world_run_at(w, 0, &c).error, ERR_CONFLICT);
    c.rules = RULES_HASHES;
    assert_int_equal(world_run_at(w, 0, &c).status, REPLY_OK);
}

#define TEST(name) cmocka_unit_test_setup_teardown(test_##name, setup, world_teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(either_may_come_first),
        TEST(points_under_a_hash_can_be_spent),
        TEST(old_members_are_linked),
        TEST(linking_displaces_nothing),
        TEST(a_refused_phone_brings_no_hash),
        TEST(the_oldest_number_leaves_with_its_hashes),
        TEST(an_older_single_number_displaces),
        TEST(a_free_takes_the_hashes),
        TEST(a_phone_is_freed_that_is_known_by_its_hash),
        TEST(a_hash_that_missed_the_free_does_not_lead_back),
        TEST(an_unlink_keeps_aliases_together),
        TEST(no_hash_brings_an_erased_person_back),
        TEST(force_does_not_reach_the_holder_of_a_hash),
        TEST(aliases_in_the_overflow_table),
        TEST(racing_links_meet),
        TEST(hash_link_races_with_events),
        TEST(racing_numbers_displace_whole),
        TEST(a_free_races_with_both_owners),
        TEST(an_erase_races_with_copies),
        TEST(a_one_id_leads_to_its_witness),
        TEST(one_ids_race_with_merges_and_an_unlink),
        TEST(one_ids_race_with_a_free_and_an_erase),
        TEST(hashes_count_among_an_events_identities),
        cmocka_unit_test_teardown(test_a_hash_needs_the_upgrade, world_teardown)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
