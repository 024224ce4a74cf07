/* sim [--seed N] [--first N] [--seeds N] [--splits] [--imports] [--programmes] [--trace]
 *     [--guides] [--tables] [--slow] [--mutation N] [--mutations]
 *
 * Runs seeds; some run twice, and their trace hashes must match. Without arguments, the range comes
 * from ONEID_SIM_FIRST and ONEID_SIM_SEEDS. `--splits` runs and counts only seeds that split
 * shards, `--imports` only those that undo imports, and `--programmes` only those with earning and
 * consent; `--guides`, those with scopes; `--tables`, those with look-up tables; `--slow`, those
 * with slow nodes. `--mutation` disables one guard (enum mutation).
 * `--mutations` disables each guard in turn and expects a check or an assertion to fail. */
#include "sim.h"

#include "rollback.h"

#include <base/heap.h>

#include <inttypes.h>
#include <malloc.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>
#include <sys/wait.h>
#include <unistd.h>

enum { MUTATION_SEEDS = 1500, LIVELY_FROM_SEEDS = 1000 };
/* Each node has a table for all possible shards. Fresh pages spare clearing it. */
enum { FRESH_FROM_BYTES = 2 << 20 };

/* Seeds that reach the states of faults that the simulation once found. They run first when there
 * are no arguments. tests/planted shows whether they would still catch those faults. */
static const uint64_t KEPT_SEEDS[] = {1889, 2581, 4346};

/* These run like new seeds. They relink a former One-ID (`returned`), as only about one seed in
 * 700 does. */
static const uint64_t RARE_SEEDS[] = {2247};

/* Totals over all seeds. Each of these must have happened. */
#define COUNTS(X)                                                                                  \
    X(merges)                                                                                      \
    X(twins)                                                                                       \
    X(claims)                                                                                      \
    X(refused)                                                                                     \
    X(helped)                                                                                      \
    X(dropped)                                                                                     \
    X(dups)                                                                                        \
    X(crashes)                                                                                     \
    X(reads)                                                                                       \
    X(waiting)                                                                                     \
    X(gotos)                                                                                       \
    X(elections)                                                                                   \
    X(referrals)                                                                                   \
    X(listings)                                                                                    \
    X(lost)                                                                                        \
    X(checkpoints)                                                                                 \
    X(changes)                                                                                     \
    X(transfers)                                                                                   \
    X(wipes)                                                                                       \
    X(cuts) X(pauses) X(ordered) X(counts) X(bounds) X(clocks) X(ends) X(damages) X(expiries)
#define PEEK_COUNTS(X) X(predictions) X(peeked_people) X(proposals) X(opens) X(late_opens) X(fences)
#define TABLE_COUNTS(X)                                                                            \
    X(trained_traits)                                                                              \
    X(table_versions) X(joins) X(older_joins) X(lost_copies) X(rewritten_copies) X(awaited_copies)
#define SLOW_COUNTS(X) X(slow_nodes) X(delayed) X(outlasted)
#define CATALOGUE_COUNTS(X) X(schemas) X(switches) X(missed_switches) TABLE_COUNTS(X)
#define ROUTER_COUNTS(X)                                                                           \
    PEEK_COUNTS(X)                                                                                 \
    CATALOGUE_COUNTS(X) SLOW_COUNTS(X) X(moves) X(maps) X(denials) X(timeouts) X(failovers)
#define GUIDE_COUNTS(X)                                                                            \
    X(enrolments)                                                                                  \
    X(known_enrolments) X(scoped_writes) X(outside_writes) X(overtaken_writes) X(reassignments)
#define PEOPLE_COUNTS(X)                                                                           \
    GUIDE_COUNTS(X)                                                                                \
    X(unlinks)                                                                                     \
    X(frees) X(displaced) X(erases) X(relinks) X(rebirths) X(replays) X(spends) X(shorts) X(old_ids)
#define BOOK_COUNTS(X) X(blocks) X(retirements) X(too_old) X(too_large) X(late_keys) X(debts)
#define PROGRAMME_COUNTS(X)                                                                        \
    X(earnings)                                                                                    \
    X(bonuses)                                                                                     \
    X(exchanges)                                                                                   \
    X(held_spends) X(statements) X(refused_withdrawals) X(lost_withdrawals) X(unchanged_cells)

#define SALE_COUNTS(X)                                                                             \
    PROGRAMME_COUNTS(X) X(corrections) X(refunds) X(voids) X(reunions) X(partings) BOOK_COUNTS(X)
#define ARCHIVE_COUNTS(X) X(backups) X(spans) X(gaps) X(holds) X(reerases) X(mends) X(losses)
#define BACKUP_COUNTS(X)                                                                           \
    X(restores) X(open_restores) X(resumptions) X(old_nodes) X(old_routers) ARCHIVE_COUNTS(X)
#define SPLIT_COUNTS(X)                                                                            \
    X(reshapes)                                                                                    \
    X(forks)                                                                                       \
    X(second_forks)                                                                                \
    X(open_forks)                                                                                  \
    X(void_splits) X(relayed_twice) X(prunes) X(lost_founders) X(moved_members) X(split_restores)
#define SPARE_COUNTS(X) X(spares) X(spare_sales) X(spare_openings)
#define FIRST_COUNTS(X)                                                                            \
    X(first_applies)                                                                               \
    X(first_freezes) X(first_absorbs) X(first_unlinks) X(first_frees) X(first_erases)
#define UNDO_COUNTS(X)                                                                             \
    X(undos)                                                                                       \
    X(second_undos)                                                                                \
    X(closed)                                                                                      \
    X(undone_events)                                                                               \
    X(late_rows)                                                                                   \
    X(parted)                                                                                      \
    X(emptied)                                                                                     \
    X(released)                                                                                    \
    X(cut_devices)                                                                                 \
    X(stale_absorbs)                                                                               \
    X(retried_links)                                                                               \
    X(returned) X(previews) X(second_imports) X(undone_restores) SPARE_COUNTS(X) FIRST_COUNTS(X)
#define NODE_COUNTS(X)                                                                             \
    X(lease_reads)                                                                                 \
    X(rollbacks)                                                                                   \
    X(installs)                                                                                    \
    X(trims)                                                                                       \
    X(truncations)                                                                                 \
    X(loads)                                                                                       \
    X(lendings)                                                                                    \
    X(stops)                                                                                       \
    X(scrubs)                                                                                      \
    X(removals) X(tasks) X(cancels) X(checks) X(wakings) X(stale_reads) X(handovers) X(reopenings)

struct totals {
    uint64_t commands;
#define FIELD(name) uint64_t name;
    COUNTS(FIELD)
    ROUTER_COUNTS(FIELD)
    PEOPLE_COUNTS(FIELD)
    SALE_COUNTS(FIELD)
    NODE_COUNTS(FIELD) BACKUP_COUNTS(FIELD) SPLIT_COUNTS(FIELD) UNDO_COUNTS(FIELD)
#undef FIELD
};

static enum mutation chosen = MUTATION_NONE;
static bool only_splits, only_imports, only_programmes, only_guides, only_tables, only_slow;
static char abort_line[256];

/* An assertion says where it has failed, and this adds the seed. */
static void on_abort(int number)
{
    (void)!write(STDOUT_FILENO, abort_line, strlen(abort_line));
    (void)signal(number, SIG_DFL);
    (void)raise(number);
}

static void add(struct totals *t)
{
    t->commands += the_world.commands;
#define ADD(name) t->name += the_world.seen.name;
    COUNTS(ADD)
    ROUTER_COUNTS(ADD)
    PEOPLE_COUNTS(ADD)
    SALE_COUNTS(ADD)
    NODE_COUNTS(ADD)
    BACKUP_COUNTS(ADD)
    SPLIT_COUNTS(ADD)
    UNDO_COUNTS(ADD)
#undef ADD
}

static bool run(uint64_t seed, enum mutation mutation, bool trace, uint64_t *hash, struct totals *t)
{
    bool ok;

    if (mutation == chosen)
        (void)snprintf(abort_line, sizeof abort_line,
                       "FAILED seed %" PRIu64 ": aborted\n  again: sim --seed %" PRIu64
                       " --trace\n",
                       seed, seed);
    else
        (void)snprintf(abort_line, sizeof abort_line, "noticed (seed %" PRIu64 "): %s: aborted\n",
                       seed, mutation_name(mutation));
    world_open(&the_world, seed, mutation, trace);
    rollback_open(&the_world);
    world_run(&the_world);
    rollback_close();
    world_close(&the_world);
    ok = !the_world.failed;
    *hash = the_world.hash;
    if (t)
        add(t);
    return ok;
}

static bool run_checked(uint64_t seed, bool trace, bool twice, struct totals *t)
{
    uint64_t hash, again;

    if (!run(seed, chosen, trace, &hash, t)) {
        printf("FAILED seed %" PRIu64 ": %s\n  again: sim --seed %" PRIu64 " --trace\n", seed,
               the_world.failure, seed);
        return false;
    }
    if (twice && (!run(seed, chosen, false, &again, NULL) || again != hash)) {
        printf("FAILED seed %" PRIu64 ": two runs differ\n", seed);
        return false;
    }
    if (trace)
        printf("seed %" PRIu64 " hash %016" PRIx64 "\n", seed, hash);
    return true;
}

/* Did the seeds exercise enough? */
static bool is_lively(const struct totals *t, uint64_t seeds)
{
    const char *missing = NULL;

    printf("%" PRIu64 " seeds, %" PRIu64 " commands:", seeds, t->commands);
#define SHOW(name)                                                                                 \
    printf(" " #name " %" PRIu64, t->name);                                                        \
    missing = t->name ? missing : #name;
    COUNTS(SHOW)
    NODE_COUNTS(SHOW)
    ROUTER_COUNTS(SHOW)
    PEOPLE_COUNTS(SHOW)
    SALE_COUNTS(SHOW)
    BACKUP_COUNTS(SHOW)
    SPLIT_COUNTS(SHOW)
    missing = only_imports || only_programmes ? NULL : missing; /* some need the other seeds */
    UNDO_COUNTS(SHOW)
#undef SHOW
    printf("\n");
    if (seeds < LIVELY_FROM_SEEDS || !missing || only_guides || only_tables || only_slow)
        return true;
    printf("FAILED: too little happened: the count `%s` is 0\n", missing);
    return false;
}

static int run_seeds(uint64_t first, uint64_t n, bool trace)
{
    struct totals t = {0};
    int failures = 0;

    for (uint64_t s = first, left = n; left > 0 && failures < 20; s++) {
        if ((only_splits && !plan_seed_reshapes(s)) ||
            (only_imports && !plan_of_seed(s)->n_imports) ||
            (only_guides && !plan_of_seed(s)->has_guides) ||
            (only_tables && !plan_of_seed(s)->has_tables) ||
            (only_slow && !plan_of_seed(s)->has_slow_nodes) ||
            (only_programmes && !plan_of_seed(s)->has_programme))
            continue;
        failures += !run_checked(s, trace, s % RUNS_TWICE_EVERY == 0, &t);
        left--;
    }
    for (size_t i = 0; n >= LIVELY_FROM_SEEDS && i < sizeof RARE_SEEDS / sizeof *RARE_SEEDS; i++)
        failures += !run_checked(RARE_SEEDS[i], trace, false, &t);
    if (!failures && !is_lively(&t, n))
        failures++;
    return failures;
}

/* Few seeds notice these mutations, so the search tries a known one first. A stale entry only costs
 * time. */
static const uint64_t LIKELY_SEEDS[MUTATION_END] = {
    [MUTATION_GATE_OPEN] = 195,
    [MUTATION_NO_FENCE] = 15,
    [MUTATION_ANSWER_BY_INDEX] = 46,
    [MUTATION_READ_NO_QUORUM] = 33,
    [MUTATION_SEND_EARLY] = 15,
    [MUTATION_INSTALL_NOTHING] = 47,
    [MUTATION_LEADER_CLOCK] = 77,
    [MUTATION_MATCH_STAYS] = 35,
    [MUTATION_START_FORGETS_PROMISE] = 30,
    [MUTATION_QUEUED_COPIES] = 18,
    [MUTATION_NEVER_WAKES] = 37,
    [MUTATION_AGE_STANDS] = 256,
    [MUTATION_STATS_NO_RANGE] = 137,
    [MUTATION_CURSOR_DOES_NOT_WAIT] = 377,
    [MUTATION_TRIM_IGNORES_CHILD] = 30,
    [MUTATION_CHILD_ANSWERS_EARLY] = 25,
    [MUTATION_LOSSES_UNREPORTED] = 23,
    [MUTATION_EPOCH_OPEN] = 23,
    [MUTATION_FORCE_ALL] = 89,
    [MUTATION_NO_WITNESS] = 189,
    [MUTATION_LEFTOVER_STAYS] = 120,
    [MUTATION_COPY_IS_FILED] = 42,
    [MUTATION_NO_GRACE] = 18,
    [MUTATION_NOTES_STAY_BEHIND] = 19,
    [MUTATION_BORROWED_VERSION_UNFILED] = 22,
    [MUTATION_MERGING_LEAVES_QUEUE] = 97,
    [MUTATION_DEVICE_BRIDGES] = 22,
    [MUTATION_PREVIEW_NO_SPARES] = 19,
};

static bool is_noticed(enum mutation m)
{
    uint64_t hash;

    for (uint64_t i = LIKELY_SEEDS[m] ? 0 : 1; i <= 1 + MUTATION_SEEDS; i++) {
        uint64_t seed = i ? i : LIKELY_SEEDS[m];
        if (!run(seed, m, false, &hash, NULL)) {
            printf("noticed (seed %" PRIu64 "): %s: %s\n", seed, mutation_name(m),
                   the_world.failure);
            return true;
        }
    }
    return false;
}

/* A failed assertion ends the process, so each mutation has its own. Other crashes do not count. */
static bool is_noticed_in_child(enum mutation m)
{
    int status;
    pid_t child = fork();

    if (child == 0) {
        (void)setrlimit(RLIMIT_CORE, &(struct rlimit){0});
        exit(!is_noticed(m)); /* NOLINT(concurrency-mt-unsafe) */
    }
    if (child < 0 || waitpid(child, &status, 0) != child)
        return false;
    return WIFSIGNALED(status) ? WTERMSIG(status) == SIGABRT : WEXITSTATUS(status) == 0;
}

static int run_mutations(void)
{
    int failures = 0;

    for (enum mutation m = MUTATION_NONE + 1; m < MUTATION_END; m++) {
        if (!is_noticed_in_child(m)) {
            printf("FAILED: not noticed: %s\n", mutation_name(m));
            failures++;
        }
    }
    return failures;
}

static uint64_t number(const char *text, uint64_t otherwise)
{
    return text && *text ? strtoull(text, NULL, 10) : otherwise;
}

int main(int argc, char **argv)
{
    uint64_t first = number(getenv("ONEID_SIM_FIRST"), 1);
    uint64_t seeds = number(getenv("ONEID_SIM_SEEDS"), SEEDS_DEFAULT);
    bool trace = false, mutations = false;

    setvbuf(stdout, NULL, _IOLBF, 0);
    (void)signal(SIGABRT, on_abort);
    heap_keep_while_busy();
    (void)mallopt(M_MMAP_THRESHOLD, FRESH_FROM_BYTES);
    if (clock_set_timezone("UTC") != 0)
        return 1;

    for (int i = 1; i < argc; i++) {
        const char *next = i + 1 < argc ? argv[i + 1] : NULL;
        if (strcmp(argv[i], "--trace") == 0) {
            trace = true;
        } else if (strcmp(argv[i], "--splits") == 0) {
            only_splits = true;
        } else if (strcmp(argv[i], "--imports") == 0) {
            only_imports = true;
        } else if (strcmp(argv[i], "--programmes") == 0) {
            only_programmes = true;
        } else if (strcmp(argv[i], "--guides") == 0) {
            only_guides = true;
        } else if (strcmp(argv[i], "--tables") == 0) {
            only_tables = true;
        } else if (strcmp(argv[i], "--slow") == 0) {
            only_slow = true;
        } else if (strcmp(argv[i], "--mutations") == 0) {
            mutations = true;
        } else if (strcmp(argv[i], "--mutation") == 0 && next) {
            chosen = (enum mutation)number(next, 0);
            i++;
        } else if (strcmp(argv[i], "--seed") == 0 && next) {
            first = number(next, 1);
            seeds = 1;
            i++;
        } else if (strcmp(argv[i], "--first") == 0 && next) {
            first = number(next, 1);
            i++;
        } else if (strcmp(argv[i], "--seeds") == 0 && next) {
            seeds = number(next, 1);
            i++;
        } else {
            fprintf(stderr, "sim [--seed N] [--first N] [--seeds N] [--splits] [--imports] "
                            "[--programmes] [--guides] [--tables] [--slow] [--trace] "
                            "[--mutation N] [--mutations]\n");
            return 2;
        }
    }
    for (size_t i = 0; argc == 1 && i < sizeof KEPT_SEEDS / sizeof *KEPT_SEEDS; i++) {
        if (!run_checked(KEPT_SEEDS[i], false, false, NULL))
            return 1;
    }
    return (mutations ? run_mutations() : run_seeds(first, seeds, trace)) != 0;
}
