/* Watches on fields and on measures, through real sagas, machines and indexes. A consumer that
 * reads at random times must end up with the values of the profiles. */
#include "effort.h"
#include "records_rig.h"
#include "tempdir.h"

#include <index_probes.h>
#include <base/hash.h>
#include <base/rng.h>
#include <cluster/rules.h>
#include <proto/watch.h>
#include <segment/catalogue.h>

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>

#include <cmocka.h>

enum { PEOPLE = 18, STEPS = 70, IDS_MAX = 256, PAGE = 5, ROW_SIZE = 96 };
enum { MINUTE_MS = 60000, HOUR = 60, DAY = 24 * HOUR };
enum { OF_FIELDS, SEGMENTS = 5, WATCHES = 1 + SEGMENTS };

static const char *const NAMES[WATCHES] = {NULL, "left", "busy", "month", "trend", "led"};
static const char *const TEXTS[WATCHES] = {
    NULL,
    "last(browse) between 24h ago and 1h ago and not last(order) >= last(browse)",
    "count(browse, 90min) >= 1",
    "sum(order.amount, this_month) > sum(order.amount, last_month)",
    "count(order, 20d) > count(order, 20d) at 10d ago",
    "count(order, last(browse, 20d) - 7d..last(browse) + 7d) >= 1"};
static const char BLANK[] = "-|-|0|-|";

struct held {
    one_id id;
    char row[ROW_SIZE]; /* "": none */
    bool is_member[WATCHES];
};

static struct run {
    struct world *w;
    struct rng life, chance; /* what happens; when the consumer reads and replicas restart */
    unsigned ends_in_100, restarts_in_100;
    char *folder;
    struct watch_name name;
    uint64_t applied[WORLD_SHARDS];
    int32_t today[WORLD_SHARDS];
    struct index_watch_place places[WORLD_SHARDS][WATCHES];
    struct held held[IDS_MAX];
    size_t n_held;
    int64_t gold_from;
    char told[1024]; /* the transitions of the fields since `news` */
} run;

static struct seen {
    unsigned gone, restarts, by_time[WATCHES];
} seen;

static struct bytes name_of(size_t watch)
{
    return watch == OF_FIELDS ? bytes_of(run.name.bytes, sizeof run.name.bytes)
                              : bytes_of_str(NAMES[watch]);
}

/* --- entries and restarts --- */

static void close_entry(unsigned shard)
{
    struct index_watch list[INDEX_WATCHES_MAX];
    struct machine *m = run.w->machines[shard];
    struct index *ix = run.w->indexes[shard];
    if (run.today[shard] != machine_today(m)) {
        run.today[shard] = machine_today(m);
        index_expire(ix, machine_today(m));
        index_set_today(ix, machine_today(m));
    }
    index_set_watches(ix, list, machine_watched(m, &run.w->arena, list));
    index_set_now(ix, moment_now_of_ms(machine_clock(m)));
    index_end_entry(ix, run.applied[shard], machine_clock(m));
    assert_true(index_publish(ix));
}

static void to_index(void *ix, const struct index_op *op)
{
    index_apply(ix, op);
}

/* From the saved index with its changes, or from the state and the journals' file. */
static void restart(unsigned shard, bool rebuilds)
{
    static const char *const FILES[WORLD_SHARDS] = {"a", "b", "c"};
    struct index *old = run.w->indexes[shard], *ix = index_new(run.w->schema);
    const char *path = tempdir_path(run.folder, rebuilds ? "journals" : FILES[shard]);
    atomic_bool is_urgent = true;
    struct error err;
    run.w->indexes[shard] = ix;
    run.today[shard] = 0;
    if (rebuilds) {
        assert_int_equal(index_save_journals(old, path, 1, 0, &is_urgent, &err), ERR_OK);
        assert_int_equal(index_load_journals(ix, path, 1, 0, run.applied[shard], &err), ERR_OK);
        machine_rebuild(run.w->machines[shard], to_index, ix);
        close_entry(shard);
    } else {
        index_freeze(old, false);
        assert_int_equal(index_save_frozen(old, path, 1, 0, &is_urgent, &err), ERR_OK);
        assert_int_equal(index_load(ix, path, 1, 0, 0, &err), ERR_OK);
        assert_true(index_publish(ix));
    }
    index_free(old);
    world_reopen(run.w);
    seen.restarts++;
}

static void end_entry(unsigned shard)
{
    run.applied[shard]++;
    close_entry(shard);
    if (rng_below(&run.chance, 100) < run.restarts_in_100)
        restart(shard, rng_below(&run.chance, 3) == 0);
}

static void end_entries(void)
{
    for (unsigned i = 0; i < WORLD_SHARDS; i++)
        end_entry(i);
}

static void before_write(struct world *w, unsigned shard, const struct command *c)
{
    if (c->type == COMMAND_ABSORB)
        end_entry(shard_of_profile(w, c->other));
    if (rng_below(&run.life, 100) < run.ends_in_100)
        end_entry(shard);
}

static void pass_minutes(msec_t minutes)
{
    run.w->now += minutes * MINUTE_MS;
    struct command day = {.type = COMMAND_DAY, .today = (int32_t)(run.w->now / MSEC_PER_DAY)};
    for (unsigned i = 0; i < WORLD_SHARDS; i++)
        assert_int_equal(world_run_at(run.w, i, &day).status, REPLY_OK);
    end_entries();
}

/* --- the consumer --- */

static struct held *held_of(one_id id)
{
    for (size_t i = 0; i < run.n_held; i++) {
        if (run.held[i].id == id)
            return &run.held[i];
    }
    assert_true(run.n_held < IDS_MAX);
    run.held[run.n_held].id = id;
    return &run.held[run.n_held++];
}

struct rows {
    char list[PAGE][ROW_SIZE];
    size_t n;
};

static void take_values(void *rows, const struct index_watch_value *values, size_t n)
{
    struct rows *r = rows;
    char *at = r->list[r->n++], *end = at + ROW_SIZE;
    for (const struct index_watch_value *v = values; v < values + n; v++) {
        size_t room = (size_t)(end - at);
        if (v->is_present && v->type == AS_TEXT)
            at += snprintf(at, room, "%.*s|", (int)v->text.len, (const char *)v->text.data);
        else
            at += v->is_present ? snprintf(at, room, "%lld|", (long long)v->number)
                                : snprintf(at, room, "-|");
    }
}

static void take_changes(unsigned shard, struct index_watch_transition *page, size_t n)
{
    static const char *const CAUSES[] = {"", "merge ", "unlink ", "free ", "erase "};
    struct rows rows = {.n = 0};
    struct error err;
    assert_int_equal(index_watch_values(run.w->indexes[shard], name_of(OF_FIELDS), page, n, 0,
                                        take_values, &rows, &err),
                     ERR_OK);
    for (size_t i = 0, next = 0; i < n; i++) {
        const char *row = page[i].enter ? rows.list[next++] : "";
        size_t len = strlen(run.told);
        (void)snprintf(held_of(page[i].member)->row, ROW_SIZE, "%s", row);
        (void)snprintf(run.told + len, sizeof run.told - len, "[%s%s]", CAUSES[page[i].cause],
                       page[i].enter ? row : "gone");
        seen.gone += !page[i].enter;
        assert_false(page[i].handover);
    }
}

/* Returns the number of transitions. */
static size_t read_page(unsigned shard, size_t watch)
{
    struct index_watch_place *place = &run.places[shard][watch];
    struct index_watch_transition page[PAGE];
    struct error err;
    size_t n;
    if (index_watch_read(run.w->indexes[shard], name_of(watch), place, PAGE, 0, page, &n, place,
                         &err) != ERR_OK)
        fail_msg("%s", err.msg);
    if (watch == OF_FIELDS)
        take_changes(shard, page, n);
    for (size_t i = 0; watch != OF_FIELDS && i < n; i++) {
        bool *is_member = &held_of(page[i].member)->is_member[watch];
        assert_int_not_equal(*is_member, page[i].enter);
        *is_member = page[i].enter;
    }
    return n;
}

static size_t catch_up(size_t watch)
{
    size_t all = 0;
    for (unsigned shard = 0; shard < WORLD_SHARDS; shard++)
        for (size_t n = 1; n > 0 || run.places[shard][watch].from != INDEX_WATCH_AFTER; all += n)
            n = read_page(shard, watch);
    return all;
}

static const char *news(void)
{
    end_entries();
    run.told[0] = '\0';
    (void)catch_up(OF_FIELDS);
    return run.told;
}

/* --- the truth --- */

static void row_of_profile(const struct profile_view *v, char out[ROW_SIZE])
{
    struct bytes city = bytes_of_str("-"), level = v->level.len ? v->level : city;
    int64_t points = 0;
    for (size_t i = 0; i < v->n_traits; i++)
        city = bytes_equal(v->traits[i].name, bytes_of_str("city")) ? v->traits[i].text : city;
    for (size_t i = 0; i < v->n_counters; i++)
        points += bytes_equal(v->counters[i].name, bytes_of_str("points")) * v->counters[i].integer;
    (void)snprintf(out, ROW_SIZE, "%.*s|%.*s|%lld|%s|", (int)city.len, (const char *)city.data,
                   (int)level.len, (const char *)level.data, (long long)points,
                   points >= run.gold_from ? "gold" : "-");
}

static void assert_values_mirrored(struct world *w)
{
    bool is_person[IDS_MAX] = {false};
    char row[ROW_SIZE];
    (void)catch_up(OF_FIELDS);
    for (unsigned person = 1; person <= PEOPLE; person++) {
        const struct profile_view *v = world_view(w, 0, id_of(w, person));
        if (!v)
            continue;
        const struct held *h = held_of(v->id);
        row_of_profile(v, row);
        assert_string_equal(h->row[0] ? h->row : BLANK, row);
        is_person[h - run.held] = true;
    }
    for (size_t i = 0; i < run.n_held; i++)
        assert_true(is_person[i] || !run.held[i].row[0] || strcmp(run.held[i].row, BLANK) == 0);
}

static void assert_members_mirrored(struct world *w, size_t watch)
{
    const struct catalogue *c = machine_catalogue(w->machines[0]);
    uint64_t counted = 0, held = 0;
    (void)catch_up(watch);
    for (unsigned i = 0; i < WORLD_SHARDS; i++) {
        struct index_query q = {.expr = segment_expr(catalogue_find(c, name_of(watch))->segment),
                                .today = machine_today(w->machines[i]),
                                .now = moment_now_of_ms(machine_clock(w->machines[i]))};
        one_id members[IDS_MAX], next;
        size_t n;
        assert_int_equal(
            index_list_members(w->indexes[i], &q, 0, IDS_MAX, members, &n, &next, NULL), ERR_OK);
        for (size_t k = 0; k < n; k++)
            assert_true(held_of(members[k])->is_member[watch]);
        counted += n;
    }
    for (size_t i = 0; i < run.n_held; i++)
        held += run.held[i].is_member[watch];
    assert_int_equal(held, counted);
}

/* --- definitions --- */

static void change_catalogue(enum command_type type, const char *name, const char *text)
{
    struct command c = {.type = type,
                        .name = bytes_of_str(name),
                        .expr = bytes_of_str(text),
                        .catalogue = machine_catalogue(run.w->machines[0])->version};
    struct reply changed = world_run_at(run.w, 0, &c);
    if (changed.status != REPLY_OK)
        fail_msg("%s: %.*s", name, (int)changed.text.len, (const char *)changed.text.data);
    struct command sync = {.type = COMMAND_SEGMENT_SYNC, .content = changed.content};
    for (unsigned i = 1; i < WORLD_SHARDS; i++)
        assert_int_equal(world_run_at(run.w, i, &sync).status, REPLY_OK);
}

static void define_tier(int64_t gold_from)
{
    char text[64];
    (void)snprintf(text, sizeof text, "case points >= %lld: gold", (long long)gold_from);
    change_catalogue(COMMAND_TRAIT_DEFINE, "tier", text);
    run.gold_from = gold_from;
}

static struct reply start_fields(unsigned shard, const char *list)
{
    struct bytes fields[WATCH_FIELDS_MAX];
    size_t n =
        watch_sort_fields(fields, measure_split(bytes_of_str(list), fields, WATCH_FIELDS_MAX));
    run.name = watch_name_of_fields(fields, n);
    struct command c = {
        .type = COMMAND_WATCH_START, .name = name_of(OF_FIELDS), .fields = fields, .n_fields = n};
    return world_run_at(run.w, shard, &c);
}

static void start_watches(void)
{
    for (unsigned i = 0; i < WORLD_SHARDS; i++) {
        assert_int_equal(start_fields(i, "points, tier, city, level").status, REPLY_OK);
        for (size_t watch = 1; watch < WATCHES; watch++) {
            struct command c = {.type = COMMAND_WATCH_START, .name = name_of(watch)};
            assert_int_equal(world_run_at(run.w, i, &c).status, REPLY_OK);
        }
    }
}

static struct world *begin(struct world *w)
{
    memset(&run, 0, sizeof run);
    run.w = w;
    run.folder = tempdir_make();
    w->options.watch_idle_days = 3660;
    world_reopen(w);
    define_tier(10);
    for (size_t watch = 1; watch < WATCHES; watch++)
        change_catalogue(COMMAND_SEGMENT_DEFINE, NAMES[watch], TEXTS[watch]);
    start_watches();
    end_entries();
    for (unsigned i = 0; i < WORLD_SHARDS; i++)
        for (size_t watch = 0; watch < WATCHES; watch++)
            run.places[i][watch] = (struct index_watch_place){INDEX_WATCH_AFTER, 1, UINT64_MAX};
    w->before_write = before_write;
    return w;
}

static int teardown(void **state)
{
    tempdir_remove(run.folder);
    return world_teardown(state);
}

/* --- random lives --- */

static void pass_random_time(struct world *w)
{
    static const unsigned MOST[] = {3, 2 * HOUR, 2 * DAY, 25 * DAY};
    end_entries();
    for (size_t watch = 1; watch < WATCHES; watch++)
        (void)catch_up(watch);
    pass_minutes(1 + (msec_t)rng_below(&run.life, MOST[rng_below(&run.life, 4)]));
    for (size_t watch = 1; watch < WATCHES; watch++) {
        seen.by_time[watch] += (unsigned)catch_up(watch);
        assert_members_mirrored(w, watch);
    }
}

static void play_step(struct world *w, unsigned step)
{
    unsigned a = 1 + (unsigned)rng_below(&run.life, PEOPLE);
    unsigned b = 1 + (unsigned)rng_below(&run.life, PEOPLE), n = (unsigned)rng_below(&run.life, 14);
    const struct profile_view *x = world_view(w, 0, id_of(w, a)),
                              *y = world_view(w, 0, id_of(w, b));
    char who[32];
    (void)snprintf(who, sizeof who, a != b && rng_below(&run.life, 5) == 0 ? "%u %u" : "%u", a, b);
    if (n == 0)
        SEND("%s id=m%u city=%c", who, step, "abc"[step % 3]);
    else if (n < 4)
        SEND("%s id=m%u points=%u | order_no=n%u amount=%u", who, step, 3 * n, step, 35 * n);
    else if (n == 4)
        SEND("%s id=m%u growth=600", who, step);
    else if (n < 8)
        SEND("%s id=m%u event=browse | page=home", who, step);
    else if (n == 8)
        define_tier(3 + (int64_t)rng_below(&run.life, 9));
    else if (n == 9 && a != b && x && y && x->id == y->id)
        unlink_people(w, a, b);
    else
        pass_random_time(w);
}

static uint64_t digest_of_journals(void)
{
    static struct index_watch_transition all[STEPS * PEOPLE];
    uint64_t digest = 0;
    for (unsigned i = 0; i < WORLD_SHARDS * WATCHES; i++) {
        struct index_watch_place place = {INDEX_WATCH_AFTER, 1, UINT64_MAX};
        size_t n;
        assert_int_equal(index_watch_read(run.w->indexes[i / WATCHES], name_of(i % WATCHES), &place,
                                          sizeof all / sizeof *all, 0, all, &n, &place, NULL),
                         ERR_OK);
        for (const struct index_watch_transition *t = all; t < all + n; t++) {
            const uint64_t parts[] = {
                t->log_index, t->member, (uint64_t)t->time_ms, t->enter, t->cause, t->from, t->to};
            digest = hash64_seed(bytes_of(parts, sizeof parts), digest);
        }
    }
    return digest;
}

static uint64_t live(unsigned seed, unsigned restarts_in_100)
{
    void *world;
    assert_int_equal(records_setup(&world), 0);
    struct world *w = begin(world);
    run.life = rng_of_seed(seed);
    run.chance = rng_of_seed(seed + restarts_in_100);
    run.ends_in_100 = seed % 3 * 40;
    run.restarts_in_100 = restarts_in_100;
    for (unsigned step = 0; step < STEPS; step++) {
        play_step(w, step);
        if (step % 4 == 0)
            end_entries();
        if (step % 4 == 0)
            (void)read_page((unsigned)rng_below(&run.chance, WORLD_SHARDS), OF_FIELDS);
        if (step % 24 == 0)
            assert_values_mirrored(w);
    }
    end_entries();
    assert_values_mirrored(w);
    run.n_held = 0; /* a new consumer begins with the listing */
    memset(run.held, 0, sizeof run.held);
    for (unsigned i = 0; i < WORLD_SHARDS; i++)
        run.places[i][OF_FIELDS].from = INDEX_WATCH_ALL;
    assert_values_mirrored(w);
    uint64_t digest = digest_of_journals();
    assert_int_equal(teardown(&world), 0);
    return digest;
}

static void test_consumers_mirror_random_lives_and_restarts_keep_the_journals(void **state)
{
    (void)state;
    seen = (struct seen){0};
    for (unsigned seed = 1; seed <= effort(8); seed++)
        assert_int_equal(live(seed, 0), live(seed, 8));
    assert_true(seen.gone > 10 && seen.restarts > 50);
    for (size_t watch = 1; watch < WATCHES; watch++)
        assert_true(seen.by_time[watch] > 10);
}

/* --- case by case; people 3 and 6 are at the first shard, 4 at the second --- */

static void test_only_a_difference_is_reported(void **state)
{
    struct world *w = begin(*state);
    SEND("3 id=visit event=browse | page=home");
    assert_string_equal(news(), "");
    SEND("3 id=earn points=4");
    assert_string_equal(news(), "[-|-|4|-|]");
    SEND("3 id=grow growth=999");
    SEND("3 id=more points=2");
    SEND("3 id=spend spend=2");
    assert_string_equal(news(), "");
    SEND("3 id=rise growth=1");
    assert_string_equal(news(), "[-|silver|4|-|]");
    define_tier(5);
    assert_string_equal(news(), "");
    define_tier(4);
    assert_string_equal(news(), "[-|silver|4|gold|]");
    pass_minutes((msec_t)90 * DAY);
    assert_string_equal(news(), "[-|silver|0|-|]");
}

static void test_merges_unlinks_and_erases_reach_every_side(void **state)
{
    struct world *w = begin(*state);
    SEND("3 id=earn points=4");
    SEND("6 id=visit");
    SEND("4 id=move city=a");
    assert_string_equal(news(), "[-|-|4|-|][a|-|0|-|]");
    SEND("6 3 id=login");
    assert_string_equal(news(), "[merge -|-|4|-|]");
    SEND("4 3 id=link");
    assert_string_equal(news(), "[merge a|-|4|-|][merge gone]");
    unlink_people(w, 3, 6);
    assert_non_null(strstr(news(), "[unlink -|-|0|-|]"));
    struct command erase = {.type = COMMAND_ERASE, .profile = world_view(w, 0, id_of(w, 6))->id};
    assert_int_equal(world_run(w, &erase).status, REPLY_ERASING);
    assert_string_equal(news(), "[erase gone]");
}

static void test_a_late_reader_learns_that_a_blank_loser_is_gone(void **state)
{
    struct world *w = begin(*state);
    SEND("3 id=visit");
    SEND("6 id=earn points=4");
    assert_string_equal(news(), "[-|-|4|-|]");
    SEND("6 id=spend spend=4");
    end_entries();
    SEND("6 3 id=login");
    assert_string_equal(news(), "[gone]");
}

static void test_an_aborted_merge_repeats_the_values_also_after_a_rebuild(void **state)
{
    struct world *w = begin(*state);
    SEND("3 id=visit");
    SEND("4 id=earn points=4");
    (void)news();
    struct identity pair[] = {id_of(w, 4), id_of(w, 3)};
    one_id loser = world_view(w, 0, pair[0])->id;
    struct command freeze = world_pair(COMMAND_FREEZE, loser, world_view(w, 0, pair[1])->id,
                                       world_locate(w, loser, pair[0], false).epoch, pair);
    struct reply frozen = world_run(w, &freeze);
    assert_int_equal(frozen.status, REPLY_FROZEN);
    end_entries();
    pass_minutes((msec_t)90 * DAY);
    assert_string_equal(news(), "");
    restart(1, true);
    assert_int_equal(world_simple(w, COMMAND_ABORT, loser, frozen.epoch).status, REPLY_OK);
    assert_string_equal(news(), "[-|-|0|-|]");
}

static void assert_fails(unsigned shard, size_t watch)
{
    struct index_watch_place place = run.places[shard][watch];
    struct index_watch_transition t;
    struct error err;
    size_t n;
    assert_int_equal(
        index_watch_read(run.w->indexes[shard], name_of(watch), &place, 1, 0, &t, &n, &place, &err),
        ERR_INVALID);
    assert_non_null(strstr(err.msg, "event 'order' is kept only from"));
}

static void test_dates_that_age_out_stop_a_watch_until_it_is_redefined(void **state)
{
    struct world *w = begin(*state);
    change_catalogue(COMMAND_SEGMENT_DEFINE, "left", "count(order, 2026-11-01..2026-11-11) >= 1");
    change_catalogue(COMMAND_TRAIT_DEFINE, "tier", "count(order, 2026-11-01..2026-11-11)");
    for (unsigned person = 3; person <= 9; person++)
        SEND("%u id=m | order_no=n%u amount=1", person, person);
    (void)news();
    assert_int_equal(catch_up(1), 7);
    pass_minutes((msec_t)81 * DAY);
    restart(0, true);
    restart(1, false);
    SEND("9 6 id=link");
    SEND("4 id=again city=a | order_no=later amount=1");
    end_entries();
    for (unsigned shard = 0; shard < WORLD_SHARDS; shard++) {
        assert_fails(shard, 1);
        assert_fails(shard, OF_FIELDS);
    }
    change_catalogue(COMMAND_SEGMENT_DEFINE, "left", "count(order, 2d) >= 1");
    define_tier(10);
    end_entries();
    assert_int_equal(catch_up(1), 6);
    assert_members_mirrored(w, 1);
    assert_values_mirrored(w);
}

static size_t count_watches(unsigned shard)
{
    struct index_watch list[INDEX_WATCHES_MAX];
    return machine_watched(run.w->machines[shard], &run.w->arena, list);
}

static void test_fields_are_checked_and_bounded(void **state)
{
    struct world *w = begin(*state);
    char field[32];
    struct reply r = start_fields(0, "points, pionts");
    assert_int_equal(r.error, ERR_UNKNOWN_NAME);
    assert_memory_equal(r.text.data, "field 'pionts'", 14);
    assert_int_equal(start_fields(1, "pionts").error, ERR_BUSY); /* it may be a new trait */
    assert_int_equal(start_fields(0, "points, count(order, 30d)").error, ERR_INVALID);
    assert_int_equal(start_fields(1, "points + 1").error, ERR_BUSY);
    pass_minutes(DAY);
    assert_int_equal(start_fields(0, "points, tier, city, level").error, ERR_OK);
    pass_minutes(DAY);
    for (unsigned i = 1; i <= INDEX_FIELD_WATCHES_MAX; i++) {
        (void)snprintf(field, sizeof field, "t%u", i);
        change_catalogue(COMMAND_TRAIT_DEFINE, field, "points + 1");
        r = start_fields(0, field);
        assert_int_equal(r.error, i < INDEX_FIELD_WATCHES_MAX ? ERR_OK : ERR_TOO_LARGE);
    }
    assert_true(bytes_equal(r.text, bytes_of_str("there are 16 watches on fields already: stop "
                                                 "one, such as that on city,level,points,tier")));
    assert_int_equal(count_watches(1), WATCHES);
    change_catalogue(COMMAND_TRAIT_DROP, "tier", "");
    assert_int_equal(count_watches(1), SEGMENTS);
    world_check(w);
}

static void test_rules_10_refuse_fields(void **state)
{
    void *world;
    (void)state;
    assert_int_equal(records_setup_with(&world, RULES_BACKUP), 0);
    run = (struct run){.w = world};
    assert_int_equal(start_fields(0, "points").error, ERR_CONFLICT);
    assert_int_equal(count_watches(0), 0);
    assert_int_equal(world_teardown(&world), 0);
}

/* --- identities: `mail` keeps the newest three --- */

static void watch_identities(const char *field)
{
    for (unsigned i = 0; i < WORLD_SHARDS; i++) {
        assert_int_equal(start_fields(i, field).status, REPLY_OK);
        run.places[i][OF_FIELDS].from = INDEX_WATCH_ALL;
    }
}

static void test_a_change_of_identities_is_reported_without_a_value(void **state)
{
    struct world *w = begin(*state);
    SEND("3 id=known mail=a");
    SEND("6 id=visit");
    uint64_t unwatched = index_digest(w->indexes[0]);
    watch_identities("id(mail)");
    assert_string_equal(news(), "[-|]");
    struct command stop = {.type = COMMAND_WATCH_STOP, .name = name_of(OF_FIELDS)};
    assert_int_equal(world_run_at(w, 0, &stop).status, REPLY_OK);
    assert_int_equal(index_digest(w->indexes[0]), unwatched);
    end_entries();
    watch_identities("id(mail)");
    (void)news();
    SEND("3 id=same !mail=a points=4");
    assert_string_equal(news(), "");
    SEND("3 id=link mail=b");
    assert_non_null(strstr(news(), "-|]"));
    SEND("3 id=moved !mail=b");
    assert_string_equal(news(), "[-|]");
    SEND("3 id=back !mail=a");
    assert_string_equal(news(), "[-|]");
    SEND("3 id=again !mail=a");
    assert_string_equal(news(), "");
    SEND("3 id=none !mail=");
    assert_string_equal(news(), "[-|]");
    world_check(w);
}

static uint64_t mails_of(const struct profile_view *v)
{
    uint64_t sum = v->n_current ? hash64_seed(v->current[0].value, 1) : 0;
    for (size_t i = 0; i < v->n_ids; i++)
        sum += bytes_equal(v->ids[i].ns, bytes_of_str("mail")) ? hash64(v->ids[i].value) : 0;
    return sum;
}

static void change_mails(struct world *w, unsigned step)
{
    unsigned a = 1 + (unsigned)rng_below(&run.life, 6), b = 1 + a % 6;
    unsigned mail = a * 4 + (unsigned)rng_below(&run.life, 4),
             n = (unsigned)rng_below(&run.life, 14);
    const struct profile_view *x = world_view(w, 0, id_of(w, a)),
                              *y = world_view(w, 0, id_of(w, b));
    if (n < 2 && x && y && x->id == y->id)
        unlink_people(w, a, b);
    else if (n < 2)
        SEND("%u %u id=m%u", a, b, step);
    else if (n == 2)
        SEND("%u id=m%u !mail=", a, step);
    else
        SEND("%u id=m%u %s%smail=x%u", a, step, n % 3 ? "" : "ago=9 ", n % 2 ? "!" : "", mail);
}

/* The consumer reads a profile only after a transition. Person 1 has an overflow table. */
static void test_consumers_of_identities_miss_no_change(void **state)
{
    (void)state;
    for (unsigned seed = 1; seed <= effort(4); seed++) {
        uint64_t known[IDS_MAX] = {0};
        void *world;
        assert_int_equal(records_setup(&world), 0);
        struct world *w = begin(world);
        run.life = run.chance = rng_of_seed(seed);
        for (unsigned step = 0; step < 20; step++)
            SEND("1 %u id=m%u", 100 + step, step);
        for (unsigned step = 20; step < 30; step++)
            change_mails(w, step);
        watch_identities("id(mail)");
        run.ends_in_100 = seed % 3 * 40;
        run.restarts_in_100 = 3;
        for (unsigned step = 30; step < 30 + STEPS; step++) {
            change_mails(w, step);
            (void)news();
            for (unsigned person = 1; person <= 6; person++) {
                const struct profile_view *v = world_view(w, 0, id_of(w, person));
                if (!v)
                    continue;
                struct held *h = held_of(v->id);
                if (h->row[0])
                    known[h - run.held] = mails_of(v);
                h->row[0] = '\0';
                assert_int_equal(known[h - run.held], mails_of(v));
            }
        }
        world_check(w);
        assert_int_equal(teardown(&world), 0);
    }
}

static void test_rules_17_refuse_identities(void **state)
{
    void *world;
    (void)state;
    assert_int_equal(records_setup_with(&world, RULES_IMPORTS), 0);
    run = (struct run){.w = world};
    assert_int_equal(start_fields(0, "id(mail)").error, ERR_CONFLICT);
    assert_int_equal(start_fields(0, "id(male)").error, ERR_UNKNOWN_NAME);
    assert_int_equal(count_watches(0), 0);
    assert_int_equal(world_teardown(&world), 0);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, records_setup, teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(test_only_a_difference_is_reported),
        TEST(test_merges_unlinks_and_erases_reach_every_side),
        TEST(test_a_late_reader_learns_that_a_blank_loser_is_gone),
        TEST(test_an_aborted_merge_repeats_the_values_also_after_a_rebuild),
        TEST(test_dates_that_age_out_stop_a_watch_until_it_is_redefined),
        TEST(test_fields_are_checked_and_bounded),
        cmocka_unit_test(test_rules_10_refuse_fields),
        TEST(test_a_change_of_identities_is_reported_without_a_value),
        cmocka_unit_test(test_consumers_of_identities_miss_no_change),
        cmocka_unit_test(test_rules_17_refuse_identities),
        cmocka_unit_test(test_consumers_mirror_random_lives_and_restarts_keep_the_journals),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
