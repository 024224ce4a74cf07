#include "sim.h"

#include "leases.h"

#include <cluster/rules.h>
#include <proto/patience.h>

#include <assert.h>
#include <stdlib.h>

enum { GENERATION = 210000000, STRANGERS = 3 };

static const char *const namespaces[] = {"member", "phone", "openid", "device"};

static uint32_t pick(struct world *w, const uint32_t *list, size_t n)
{
    return list[rng_below(&w->rng, n)];
}
#define PICK(w, ...)                                                                               \
    pick(w, (const uint32_t[]){__VA_ARGS__}, sizeof((const uint32_t[]){__VA_ARGS__}) / 4)

static bool is_of_replicas(enum mutation m)
{
    return (m >= MUTATION_ACK_UNCOMMITTED && m <= MUTATION_STAY_AT_SILENT) ||
           m == MUTATION_PULLS_UNCOMMITTED;
}

static bool is_of_late_news(enum mutation m)
{
    return m == MUTATION_STATS_NO_RANGE || m == MUTATION_FORGET_NO_RANGE ||
           m == MUTATION_CURSOR_DOES_NOT_WAIT;
}

static bool is_of_backups(enum mutation m)
{
    return (m >= MUTATION_WRITES_NO_CLOCK && m < MUTATION_EPOCH_OPEN) ||
           (m >= MUTATION_SCRUB_WAITS_FOR_ARCHIVE && m < MUTATION_KEY_HIDES_VERSIONS);
}

bool plan_seed_reshapes(uint64_t seed)
{
    return seed % 11 == 1 || seed % 11 == 4 || seed % 11 == 7;
}

static bool reshapes(const struct world *w)
{
    if (w->mutation == MUTATION_NONE)
        return plan_seed_reshapes(w->seed);
    return (w->mutation >= MUTATION_STATS_NO_RANGE && w->mutation < MUTATION_WRITES_NO_CLOCK) ||
           w->mutation == MUTATION_FORGET_NO_RANGE;
}

static bool has_archivers(const struct world *w)
{
    if (w->mutation == MUTATION_NONE)
        return w->plan.restores && w->seed % 32 >= 16;
    return (w->mutation >= MUTATION_PULLS_UNCOMMITTED && w->mutation < MUTATION_EPOCH_OPEN) ||
           w->mutation == MUTATION_SCRUB_WAITS_FOR_ARCHIVE;
}

static bool is_restored(const struct world *w)
{
    if (w->mutation == MUTATION_NONE)
        return w->plan.restores && w->seed % 16 >= 8;
    return w->mutation >= MUTATION_OLD_HELLOS_COUNT && w->mutation <= MUTATION_OLD_REPLIES_COUNT;
}

/* Large groups are expensive, so they get fewer shards and fewer messages. */
static void plan_groups(struct world *w)
{
    struct plan *p = &w->plan;

    p->n_replicas = is_of_replicas(w->mutation) ? 3 : PICK(w, 1, 1, 3, 3, 3, 5);
    if (p->changes_people)
        p->n_replicas = world_chance(w, 125) ? 3 : 1;
    p->n_shards = world_between(w, 2, p->n_replicas == 1 ? FOUNDING_SHARDS_MAX : 3);
    p->n_nodes = p->n_replicas + (p->n_replicas == 1 ? 2 : world_between(w, 0, 2));
    p->digest_every = PICK(w, 4, 16, 32);
    p->ordered = rng_below(&w->rng, 2) != 0;
}

/* Tiny limits make checkpoints, trims, loads, snapshots and lent states frequent. */
static void plan_nodes(struct world *w)
{
    struct plan *p = &w->plan;
    struct node_limits *l = &p->node_limits;

    l->memtable = PICK(w, 2000, 6000, 1 << 20);
    l->log_keep = PICK(w, 1, 300, 3000, 1 << 20);
    l->ration = 2 * l->memtable;
    l->log_rest = l->log_keep / 10;
    l->log_join = PICK(w, 0, 300, 3000);
    l->entry_cache = PICK(w, 1, 400, 1 << 20, 1 << 20);
    l->turn = PICK(w, 100, 400, 1 << 20);
    p->max_inflight = PICK(w, 2, 4, 8, 0);
    p->loops_max = PICK(w, 1, 1, LOOPS_MAX);
    p->wake_max = PICK(w, 0, 2, 6);
    p->disk_max = PICK(w, 1, 4, 10, 40, 150);
    p->election_ms = p->n_replicas == 1 ? PICK(w, 400, 700) : PICK(w, 200, 400, 400, 700);
    p->checkpoint_seconds = PICK(w, 1, 3, 10);
    p->scrub_seconds = PICK(w, 1, 6, 40);
    p->idle_ms = p->changes_people ? 2000 : PICK(w, 500, 1000, 2000, 4000);
    p->rests = world_chance(w, 200);
}

/* Small tables fill up and evict. With one set of first meetings, most events race. */
static void plan_routers(struct world *w)
{
    struct router_limits *l = &w->plan.limits;

    l->doublings = 3;
    l->tasks = PICK(w, 32, 256, 256, 256);
    l->batches = PICK(w, 64, 512);
    l->first_sets = PICK(w, 1, 1, 1, 16);
    l->cache_bytes = PICK(w, 64, 128, 256, 1024);
    l->sweep_ms = world_between(w, 200, 1000);
    l->sweep_quiet = world_between(w, 1, 3);
    l->sweep_rows = world_between(w, 1, 16);
    l->sweep_age_ms = world_between(w, 0, 300);
    w->plan.deadline_ms = PICK(w, 1500, 8000, 8000);
    l->queue_ms = w->plan.deadline_ms - 500;
}

static bool is_of_slow_nodes(enum mutation m)
{
    return m == MUTATION_QUEUED_COPIES || m == MUTATION_NEWEST_FIRST;
}

/* By the seed's number, so that it changes no other choice. */
static void plan_slow_nodes(struct world *w)
{
    static const uint32_t WINDOWS[] = {1, 2, 4, 8, 32};
    struct plan *p = &w->plan;

    p->has_slow_nodes =
        w->mutation == MUTATION_NONE ? w->seed % 29 < 6 : is_of_slow_nodes(w->mutation);
    p->is_only_slow = p->has_slow_nodes && w->seed % 29 % 2 == 0 && p->n_replicas == 1 &&
                      !p->reshapes && !p->generation && !p->has_laggard;
    p->idle_ms += p->has_slow_nodes ? 3000 : 0;
    p->limits.least_window = WINDOWS[w->seed % 31 % 5];
    p->limits.late_ms = w->seed % 31 < 15 ? 100 : PATIENCE_LATE_MS;
    p->limits.stall_ms = 60000;
    if (p->is_only_slow) /* a ring that is too small loses answers */
        p->limits.batches = 512;
}

static void plan_chaos(struct world *w)
{
    struct plan *p = &w->plan;

    p->crash = PICK(w, 0, 5, 20, 50);
    p->crash_within = PICK(w, 0, 0, 1, 3);
    p->blackout = PICK(w, 0, 0, 4);
    p->bad_disk = PICK(w, 0, 0, 8);
    p->cut = PICK(w, 0, 30, 80);
    p->mend = 60;
    p->stop = PICK(w, 0, 0, 20);
    p->stuck_disk = PICK(w, 0, 0, 15);
    p->slow_disk = PICK(w, 0, 30);
    p->clock = PICK(w, 0, 10);
    p->pause = PICK(w, 0, 20);
    p->wipe = PICK(w, 0, 20, 50);
    p->hears_ends = w->seed % 4 != 0;
    p->damage = w->seed % 3 == 0 ? 30 : 0;
    p->has_admin = rng_below(&w->rng, 2) != 0;
}

/* Some replica bugs show only in rare situations; this plan makes those frequent. */
static void plan_rough(struct world *w)
{
    struct plan *p = &w->plan;

    p->cut = 80;
    p->mend = 40;
    p->crash = 50;
    p->wipe = 50;
    p->pause = 60;
    p->slow_disk = 30;
    p->blackout = 10;
    p->n_reads = 250;
    p->stray = 300;
    p->n_messages = 100;
    p->n_routers = 3;
    p->n_ids = world_between(w, 4, 10);
    p->issue_ms = 3000;
    p->disk_max = 150;
}

/* Deposes leaders while routers still wait for them: quick elections, short cuts, few other
 * faults. */
static void plan_coups(struct world *w)
{
    struct plan *p = &w->plan;

    p->cut = 150;
    p->mend = 100;
    p->crash = p->crash_within = p->blackout = p->bad_disk = p->slow_disk = 0;
    p->wipe = p->damage = p->slow = p->stray = p->loss = 0;
    p->delay_max = 5;
    p->n_routers = 3;
    p->issue_ms = 3000;
    p->node_limits.log_keep = p->node_limits.log_rest = 1 << 20;
    p->disk_max = 4;
    p->election_ms = 200;
}

/* Elections that are faster than the longest lease. */
static void plan_races(struct world *w)
{
    plan_coups(w);
    w->plan.election_ms = 500;
    w->plan.cut = w->plan.pause = 10;
    w->plan.mend = w->plan.loss = 30;
    w->plan.wake_max = 1;
}

/* Routers finish each other's merges, and have few writes of their own that tell them the time. */
static void plan_helpers(struct world *w)
{
    struct plan *p = &w->plan;

    p->n_routers = ROUTERS_MAX;
    p->n_ids = IDS_MAX;
    p->n_reads = 10;
    p->hot = 0;
    p->issue_ms = 10000;
    p->loss = 80;
    p->limits.sweep_ms = 100;
    p->limits.sweep_quiet = FOUNDING_SHARDS_MAX;
    p->limits.sweep_age_ms = 0;
}

/* Few identities, so that operators and events collide. */
static void plan_people(struct world *w)
{
    struct plan *p = &w->plan;

    p->keeps_newest = w->seed % 3 == 0;
    p->n_ids = world_between(w, 4, w->seed % 7 == 0 ? IDS_MAX : 16);
    p->n_messages = world_between(w, 10, p->n_ids > 16 ? 70 : 35);
    p->n_reads = world_between(w, 10, 80);
    p->n_changes = world_between(w, 2, CHANGES_MAX);
    p->digest_every = 16;
}

static void plan_sales(struct world *w)
{
    struct plan *p = &w->plan;

    p->n_messages += 10;
    p->n_keys = PICK(w, 2, 4, 6, SALE_KEYS);
    p->spends_miles = world_chance(w, 400);
    p->gains_key = world_chance(w, 150) || w->mutation == MUTATION_PLAIN_ID_UNKNOWN ||
                   w->mutation == MUTATION_LAGGARD_ABSORBS;
    p->has_laggard = p->gains_key && w->seed % 4 < 2;
    p->changes_schema = p->gains_key || world_chance(w, 200);
    p->book_block_bytes = PICK(w, 1, 150, 400, 0);
    p->book_bytes_max = PICK(w, 600, 0, 0, 0, 0);
    p->history_days = PICK(w, SALE_KEEP_DAYS, 3000, 3000);
    if (p->history_days > SALE_KEEP_DAYS)
        return;
    p->jumps = world_between(w, 2, 6); /* records retire while people merge and part */
    p->jump_days = PICK(w, 4, 8);
}

static bool has_imports(const struct world *w)
{
    if (w->mutation != MUTATION_NONE)
        return w->mutation >= MUTATION_NO_SPARE && w->mutation < MUTATION_RULE_NEVER_ENDS;
    return w->plan.changes_people && w->seed % 17 < 8;
}

/* Copies and opening balances come on top of the messages. */
static void plan_imports(struct world *w)
{
    struct plan *p = &w->plan;

    p->n_imports = world_between(w, 1, IMPORT_OF_DRILL - 2);
    if (!p->generation)
        p->undo_days = PICK(w, 2, IMPORT_UNDO_DAYS_DEFAULT, 30);
    p->has_drill = world_chance(w, 300);
    p->n_ids += world_between(w, 0, (IDS_MAX - p->n_ids) / 4);
    p->n_messages -= p->n_messages / 4;
    p->issue_ms += 500;
    p->steps_lag = w->seed % 13 == 12 || (w->seed % 13 < 4 && w->seed % 13 != 1);
    p->n_strangers = p->steps_lag && p->n_ids + STRANGERS <= IDS_MAX ? STRANGERS : 0;
    p->n_ids += p->n_strangers;
    p->n_changes -= p->steps_lag ? p->n_changes / 2 : 0; /* more come with the undo */
}

/* With less, one of many shards has a gap before any base is whole. */
static void let_bases_finish(struct plan *p)
{
    if (p->node_limits.log_join < 3000)
        p->node_limits.log_join = 3000;
}

/* A log is then trimmed soon after an archiver stops. */
static void invite_gaps(struct plan *p)
{
    struct node_limits *l = &p->node_limits;

    l->memtable = 500;
    l->ration = 2 * l->memtable;
    l->log_keep = l->log_rest = 1;
    l->log_join = 300;
    p->archiver_pauses = true;
    p->issue_ms += 2000; /* for the base before the pause */
}

/* The tiny limits of logs make gaps frequent, and a large one lets holds last. */
static void plan_archives(struct world *w)
{
    struct plan *p = &w->plan;

    p->archives = true;
    p->issue_ms += 8000; /* a new archiver waits for the lease of the last one */
    p->archiver_dies = p->changes_people && world_chance(w, 500);
    if (p->archiver_dies || world_chance(w, 500))
        p->node_limits.log_join = 1 << 20;
    else if (w->mutation == MUTATION_NONE && p->n_shards <= 3)
        invite_gaps(p);
    if (p->n_shards > 3)
        let_bases_finish(p);
}

/* A split takes seconds. The cluster begins small, so that it costs about as much as others. */
static void plan_reshapes(struct world *w)
{
    struct plan *p = &w->plan;

    p->reshapes = true;
    p->n_shards = world_between(w, 1, 2);
    p->n_nodes = p->n_nodes < 5 && world_chance(w, 150) ? 5 : p->n_nodes;
    p->issue_ms += 3000;
    p->cancel = PICK(w, 0, 0, 30, 150);
    p->has_laggards = world_chance(w, 500);
    if (p->archives)
        let_bases_finish(p);
    if (w->mutation == MUTATION_TRIM_IGNORES_CHILD) { /* only the pin keeps entries */
        p->node_limits.log_keep = p->node_limits.log_rest = 1;
        p->node_limits.memtable = 2000;
        p->node_limits.log_join = p->cancel = 0;
    }
}

/* Many forks, of which routers hear late. */
static void plan_unaware(struct world *w)
{
    struct plan *p = &w->plan;

    p->cancel = p->jumps = 0;
    p->n_ids = p->changes_people ? p->n_ids : IDS_MAX;
    p->n_routers = ROUTERS_MAX;
    p->n_reads = 10;
    p->n_changes = p->changes_people ? CHANGES_MAX : 0;
    p->limits.sweep_ms = 1000;
    p->disk_max = 1;
}

void plan_books(const struct world *w, struct machine_options *o)
{
    o->book_block_bytes = w->plan.book_block_bytes;
    o->book_bytes_max = w->plan.book_bytes_max;
}

static void plan_rules(struct world *w)
{
    bool upgrades = w->plan.gains_key || (w->mutation == MUTATION_NONE && w->seed % 11 < 2);

    w->plan.first_rules = upgrades ? RULES_SERVED : RULES_NEWEST;
}

/* By the seed's number, so that it changes no other choice. */
static void plan_programme(struct world *w)
{
    struct plan *p = &w->plan;
    bool is_chosen =
        w->mutation == MUTATION_NONE ? w->seed % 19 < 13 : w->mutation >= MUTATION_RULE_NEVER_ENDS;

    p->has_programme = is_chosen && p->has_sales && !p->gains_key;
    p->rates_people = p->has_programme && w->seed % 19 % 2 == 0;
    p->has_bonuses = p->has_programme && w->mutation == MUTATION_NONE && w->seed % 19 < 9;
}

static void plan_guides(struct world *w)
{
    struct plan *p = &w->plan;

    if (w->mutation == MUTATION_NONE)
        p->has_guides = p->changes_people && !p->has_sales && !p->n_imports && !p->restores;
    else
        p->has_guides =
            w->mutation >= MUTATION_SCOPE_DROPPED && w->mutation <= MUTATION_ENROLMENT_WINS;
    p->n_messages += p->has_guides ? 25 : 0;
}

/* A shard logs a version every five seconds. */
static void plan_tables(struct world *w)
{
    struct plan *p = &w->plan;

    p->has_tables =
        w->mutation == MUTATION_NONE ? w->seed % 23 >= 19 : w->mutation == MUTATION_NEWEST_TABLES;
    if (!p->has_tables)
        return;
    p->issue_ms += 6000;
    p->expires_tables = w->seed % 23 == 19 && !p->reshapes;
    if (p->expires_tables && !p->n_imports && !p->has_sales) {
        p->issue_ms += p->n_replicas > 1 ? 12000 : 0; /* for the nodes to rewrite their files */
        p->jumps = 4;
        p->jump_days = 8;
    } else if (!p->expires_tables && p->jumps * p->jump_days > 6) {
        p->jumps = 6 / p->jump_days;
    }
}

void plan_make(struct world *w)
{
    w->rng = rng_of_seed(w->seed * UINT64_C(0x9E3779B97F4A7C15) + 1);
    struct plan *p = &w->plan;
    bool is_rough = is_of_replicas(w->mutation);
    bool faults = (rng_below(&w->rng, 8) != 0 || is_rough) && !is_of_late_news(w->mutation);

    p->changes_people =
        w->mutation == MUTATION_NONE ? world_chance(w, 500) : w->mutation >= MUTATION_EPOCH_OPEN;
    p->restores = w->mutation == MUTATION_NONE ? w->seed % 8 / 2 == 2 : is_of_backups(w->mutation);
    plan_groups(w);
    plan_routers(w);
    plan_nodes(w);
    p->n_routers = world_between(w, 1, ROUTERS_MAX);
    p->n_ids = world_between(w, 4, IDS_MAX);
    p->n_messages = world_between(w, 15, p->n_replicas == 1 ? 110 : p->n_replicas == 3 ? 60 : 40);
    p->n_reads = world_between(w, 10, 200);
    p->delay_max = world_between(w, 1, 30);
    p->slow_max = world_between(w, 500, 4000);
    p->issue_ms = world_between(w, 200, 3000);
    p->hot = world_between(w, 0, 60);
    p->coalesce_ms = world_between(w, 0, 2);
    p->jumps = world_between(w, 0, 2);
    p->jump_days = 3;
    p->changes_schema =
        w->mutation == MUTATION_FIRST_SCHEMA ||
        (w->mutation == MUTATION_NONE && world_chance(w, p->changes_people ? 100 : 600));
    if (p->changes_people)
        plan_people(w);
    p->has_sales = w->mutation == MUTATION_NONE || has_imports(w)
                       ? p->changes_people && w->seed % 10 < 7
                       : w->mutation >= MUTATION_KEY_HIDES_VERSIONS;
    if (p->has_sales)
        plan_sales(w);
    plan_rules(w);
    plan_programme(w);
    if (is_restored(w) && !p->gains_key)
        p->generation = GENERATION;
    p->undo_days = IMPORT_UNDO_DAYS_DEFAULT;
    if (has_imports(w))
        plan_imports(w);
    plan_guides(w);
    if (has_archivers(w))
        plan_archives(w);
    if (reshapes(w))
        plan_reshapes(w);
    p->has_leases = w->mutation == MUTATION_NONE ? p->n_replicas > 1 && w->seed % 13 < 5
                                                 : leases_are_mutated(w->mutation);
    plan_tables(w);
    if (p->reshapes && !faults)
        plan_unaware(w);
    plan_slow_nodes(w);
    if (!faults || p->is_only_slow)
        return;
    p->loss = world_between(w, 0, 80);
    p->dup = world_between(w, 0, 80);
    p->slow = world_between(w, 0, 40);
    p->router_crashes = world_between(w, 0, 4);
    p->stray = PICK(w, 0, 50, 300);
    plan_chaos(w);
    if (is_rough)
        plan_rough(w);
    if (w->mutation == MUTATION_READS_NO_CLOCK)
        plan_helpers(w);
    if (w->mutation == MUTATION_ANSWER_BY_INDEX || w->mutation == MUTATION_READ_NO_QUORUM ||
        (p->n_replicas == 3 && w->seed % 7 == 0))
        plan_coups(w);
    if (leases_are_mutated(w->mutation) || (p->has_leases && w->seed % 13 == 0))
        plan_races(w);
    if (p->expires_tables)
        p->wipe = p->damage = 0;
}

const struct plan *plan_of_seed(uint64_t seed)
{
    static struct world w; /* large */

    w.seed = seed;
    w.plan = (struct plan){0};
    plan_make(&w);
    return &w.plan;
}

void plan_ids(struct world *w)
{
    for (uint32_t i = 0; i < w->plan.n_ids; i++) {
        struct universe_id *u = &w->ids[i];
        uint64_t dice = rng_below(&w->rng, 10);
        const char *name = namespaces[dice < 2 ? 0 : dice < 5 ? 1 : dice < 8 ? 2 : 3];
        if (i + w->plan.n_strangers >= w->plan.n_ids)
            name = i + 1 == w->plan.n_ids ? "device" : "openid";
        const struct schema_namespace *ns =
            schema_namespace_by_name(&w->config->schema, bytes_of_str(name));
        assert(ns);
        snprintf(u->text, sizeof u->text, "%c%u%s", name[0], i,
                 w->plan.changes_people ? "#mark" : "");
        u->id = (struct identity){ns->id, bytes_of_str(u->text)};
        u->digest = identity_digest(u->id);
        u->bridges = ns->bridges;
        u->slot = slot_of_identity(u->id);
        w->of_namespace[ns - w->config->schema.namespaces] |= UINT64_C(1) << i;
    }
}

void plan_faults(struct world *w)
{
    const struct plan *p = &w->plan;
    uint32_t span = (uint32_t)(p->issue_ms + p->idle_ms);

    for (uint32_t i = 0; i < p->router_crashes; i++)
        world_schedule(w, world_between(w, 1, span), EVENT_CRASH_ROUTER)->a =
            world_between(w, 0, p->n_routers - 1);
    for (uint32_t i = 0; i < p->jumps; i++)
        world_schedule(w, world_between(w, 1, span), EVENT_JUMP);
    if (p->has_admin)
        world_schedule(w, world_between(w, 1, 800), EVENT_UPKEEP);
    if (p->has_tables)
        world_schedule(w, 1, EVENT_TABLES);
    if (p->reshapes)
        world_schedule(w, world_between(w, 1, 500), EVENT_RESHAPE);
    if (p->first_rules < RULES_NEWEST)
        world_schedule(w, world_between(w, 1, (uint32_t)p->issue_ms), EVENT_RULES);
    world_schedule(w, 50, EVENT_CHAOS);
}
