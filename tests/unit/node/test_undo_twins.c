/* Three worlds get the same random messages. In the first some belong to imports. The second gets
 * all as plain events, until an import is undone. The third never gets those that will be undone.
 * In a wild story, limits, spends and operators make decisions that stand, so it has no third
 * world. ONEID_SIM_SEEDS sets the number of stories. */
#include "imports_rig.h"

#include <index_probes.h>
#include <machine_probes.h>
#include <base/hash.h>
#include <base/rng.h>

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>

#include <cmocka.h>

enum { SEEDS = 12, MESSAGES = 150, IMPORTS = 4, ACCOUNTS_MAX = 40, TEXT_MAX = 256, FIRM_ONE = -1 };
enum { A_DAY = MESSAGES / 3 };
/* Of identities, as in imports_rig.h. */
static const char LETTERS[] = "aphdm";
enum { KINDS = sizeof LETTERS - 1 };
enum fate { STAYS_OPEN, IS_UNDONE, CLOSES };

struct story {
    uint64_t seed;
    struct rng rng;
    struct world *real, *plain, *twin;
    bool is_wild;
    bool is_named[KINDS][ACCOUNTS_MAX]; /* by a message that stays */
    bool has_undone;                    /* so `plain` is left behind */
    unsigned n_accounts, link_percent;
    struct {
        uint32_t id; /* 0: it is undone */
        enum fate fate;
    } imports[IMPORTS];
    struct {
        char text[TEXT_MAX];
        bool was_refused;
        one_id withheld_by; /* an opening balance that was a duplicate of this person */
        bool is_wrong;      /* only for imports that will be undone */
    } sent[MESSAGES];
    struct {
        unsigned given_away_by; /* a bit for each import */
        bool is_firm;           /* its link with its own account */
        bool may_be_alone;
    } devices[ACCOUNTS_MAX];
    unsigned n_sent;
};

static unsigned below(struct story *s, unsigned n)
{
    return (unsigned)rng_below(&s->rng, n);
}

static bool by_chance(struct story *s, unsigned percent)
{
    return below(s, 100) < percent;
}

/* --- messages --- */

__attribute__((format(printf, 2, 3))) static void append(char *text, const char *fmt, ...)
{
    size_t at = strlen(text);
    va_list args;
    va_start(args, fmt);
    (void)vsnprintf(text + at, TEXT_MAX - at, fmt, args);
    va_end(args);
}

/* Only a wrong message gives a device to another account than its own. So the order of refused
 * links does not matter. */
static void write_identities(struct story *s, char *text, unsigned account, bool is_wrong)
{
    unsigned kind = below(s, 10), other = below(s, s->n_accounts);
    if (s->is_wild && kind > 4) {
        append(text, "%c%u", LETTERS[below(s, KINDS)], account);
        unsigned second = below(s, KINDS);
        if (LETTERS[second] != text[0] || other != account)
            append(text, " %c%u", LETTERS[second],
                   by_chance(s, 50) || LETTERS[second] == text[0] ? other : account);
        return;
    }
    if (kind == 0) {
        append(text, "%c%u", "ph"[below(s, 2)], account);
        return;
    }
    append(text, "a%u", account);
    if (kind == 1)
        append(text, " %c%u", "ph"[below(s, 2)], is_wrong ? other : account);
    if (kind == 2)
        append(text, " d%u", is_wrong ? other : account);
    if (other != account && by_chance(s, is_wrong ? 3 * s->link_percent : s->link_percent))
        append(text, " a%u", other);
}

static void write_order(struct story *s, char *text, unsigned account)
{
    unsigned kind = below(s, 10), n = s->n_sent + 1;
    append(text, " | order_no=K%u-%u", by_chance(s, 20) ? 0 : account, below(s, 2));
    if (kind == 0)
        append(text, " void=1");
    else if (kind == 1)
        append(text, " refund=R%u amount=%u", below(s, 2), n);
    else
        append(text, " corrects=1 amount=%u category=c%u", 1000 + n, below(s, 3));
    if (kind == 0 || by_chance(s, 60))
        append(text, " updated=%u", below(s, 50) * MESSAGES + n);
    if (kind > 6)
        append(text, " | sku=s%u qty=1 amount=%u", below(s, 3), 1000 + n);
}

static void write_message(struct story *s, char *text, bool is_wrong)
{
    static const unsigned AGO[] = {2, 2, 3, 3, 4, 15, 35, 50, 100, 200};
    unsigned account = below(s, s->n_accounts), kind = below(s, 10);
    write_identities(s, text, account, is_wrong);
    append(text, " id=m%u", s->n_sent);
    if (by_chance(s, 70))
        append(text, " ago=%u", AGO[below(s, sizeof AGO / sizeof *AGO)]);
    if (s->is_wild && by_chance(s, 20))
        append(text, " %s%u", (const char *[]){"spend=", "spend=", "opening points="}[below(s, 3)],
               1 + below(s, 60));
    else if (by_chance(s, 40))
        append(text, " %s=%u", by_chance(s, 70) ? "points" : "growth", 1 + below(s, 90));
    if (by_chance(s, 30))
        append(text, " city=c%u", below(s, 4));
    if (by_chance(s, 30))
        append(text, " %ct%u", "++-"[below(s, 3)], below(s, 3));
    if (by_chance(s, 20))
        append(text, " %slikes=l%u", (const char *[]){"", "", "-", "!"}[below(s, 4)], below(s, 3));
    if (kind < 4)
        write_order(s, text, account);
    else if (kind < 6)
        append(text, " event=browse | price=%u page=p%u%s", 1 + below(s, 9), below(s, 2),
               by_chance(s, 30) ? " | sku=s1 amount=3" : "");
    else if (kind == 6)
        append(text, " event=cart | | sku=s%u amount=2 | sku=s0", below(s, 2));
}

static struct saga_answer send_to(struct story *s, struct world *w, uint32_t import,
                                  const char *text, msec_t now)
{
    w->now = now;
    struct saga_start start = import_start(w, import, text);
    start.in.ingest.peeks = s->seed % 2 && saga_may_peek(&start.in.ingest);
    struct saga_answer a = run_saga(w, &start);
    if (a.code == ERR_TIMEOUT &&
        s->has_undone) /* it pauses after three releases; the rig has no timer */
        a = run_saga(w, &start);
    if (a.code != ERR_OK && !(s->is_wild && (a.code == ERR_SHORT || a.code == ERR_ERASED)))
        fail_msg("seed %llu, %s: %s", (unsigned long long)s->seed, text, error_name(a.code));
    return a;
}

static void note_names(struct story *s, const char *text)
{
    for (; strncmp(text, "id=", 3) != 0; text = strchr(text, ' ') + 1) {
        unsigned long k = strtoul(text + 1, NULL, 10);
        s->is_named[strchr(LETTERS, text[0]) - LETTERS][k] = true;
        s->is_named[strchr(LETTERS, 'h') - LETTERS][k] |= text[0] == 'p';
    }
}

static void note_device(struct story *s, const char *text, int k)
{
    const char *second = strchr(text, ' ') + 1;
    if (s->is_wild || second[0] != 'd')
        return;
    unsigned long account = strtoul(text + 1, NULL, 10), device = strtoul(second + 1, NULL, 10);
    if (k == FIRM_ONE)
        s->devices[device].is_firm = true;
    else if (device != account)
        s->devices[device].given_away_by |= 1U << k;
}

/* A withheld opening balance leaves no message id, but its spare does. So only where imports are
 * open does the barrier of a freed identity know it. */
static bool may_meet_barrier(struct story *s, unsigned earlier)
{
    one_id person = s->sent[earlier].withheld_by;
    for (const char *at = s->sent[earlier].text; person && strncmp(at, "id=", 3) != 0;
         at = strchr(at, ' ') + 1) {
        char word[16];
        (void)snprintf(word, sizeof word, "%.*s", (int)strcspn(at, " "), at);
        if (owner(s->real, word) != person)
            return true;
    }
    return false;
}

static void send_one(struct story *s)
{
    int k = by_chance(s, 40) ? FIRM_ONE : (int)below(s, IMPORTS);
    k = k != FIRM_ONE && s->imports[k].id == 0 ? FIRM_ONE : k;
    bool is_undone = k != FIRM_ONE && s->imports[k].fate == IS_UNDONE;
    unsigned earlier = below(s, s->n_sent + 1);
    char *text = s->sent[s->n_sent].text;
    /* On another day `ago` would give it another date, and two versions one `updated`. */
    bool may_repeat =
        earlier / A_DAY == s->n_sent / A_DAY || !strstr(s->sent[earlier].text, "updated");
    /* Where imports are open, a copy adds the edge of a link that was refused or lost, and that
     * others have made good. That may change the age of a phone. */
    if (s->is_wild && !s->has_undone &&
        strchr(s->sent[earlier].text, ' ') != strstr(s->sent[earlier].text, " id=")) {
        earlier = s->n_sent - (s->n_sent > 0);
        may_repeat = !s->sent[earlier].was_refused && s->n_sent % A_DAY != 0;
    }
    may_repeat = may_repeat && (s->has_undone || !may_meet_barrier(s, earlier));
    if (earlier < s->n_sent && may_repeat && by_chance(s, 35) &&
        (is_undone || !s->sent[earlier].is_wrong))
        s->sent[s->n_sent] = s->sent[earlier];
    else
        write_message(s, text, s->sent[s->n_sent].is_wrong = is_undone && by_chance(s, 50));
    s->n_sent++;
    if (setting("ONEID_TRACE", 0))
        print_message("%d%s: %s\n", k, is_undone ? " undone" : "", text);
    msec_t now = s->real->now + 1000;
    struct saga_answer a = send_to(s, s->real, k == FIRM_ONE ? 0 : s->imports[k].id, text, now);
    s->sent[s->n_sent - 1].was_refused = a.n_refused > 0 || a.code != ERR_OK;
    if (a.duplicate && strstr(text, " opening "))
        s->sent[s->n_sent - 1].withheld_by = a.profile;
    note_device(s, text, k);
    if (!is_undone)
        note_names(s, text);
    if (!is_undone && !s->is_wild)
        (void)send_to(s, s->twin, 0, text, now);
    if (s->has_undone)
        return;
    struct saga_answer b = send_to(s, s->plain, 0, text, now);
    if (a.code != b.code || a.profile != b.profile || a.duplicate != b.duplicate ||
        a.n_refused != b.n_refused)
        fail_msg("seed %llu, %s: the answer differs", (unsigned long long)s->seed, text);
}

static const char *word_of(unsigned i)
{
    static char word[16];
    (void)snprintf(word, sizeof word, "%c%u", LETTERS[i % KINDS], i / KINDS);
    return word;
}

static void operate(struct story *s)
{
    static const enum command_type TYPES[] = {COMMAND_UNLINK, COMMAND_UNLINK, COMMAND_UNLINK,
                                              COMMAND_FREE,   COMMAND_FREE,   COMMAND_ERASE};
    enum command_type type = TYPES[below(s, sizeof TYPES / sizeof *TYPES)];
    char words[TEXT_MAX] = "";
    unsigned first = below(s, KINDS * s->n_accounts), second = KINDS * below(s, s->n_accounts);
    append(words, "%s", word_of(first));
    if (!owner(s->real, words) || first == second)
        return;
    if (type == COMMAND_UNLINK)
        append(words, " %s", word_of(second));
    if (setting("ONEID_TRACE", 0))
        print_message("command %d: %s\n", type, words);
    s->plain->now = s->real->now;
    enum error_code code = change_person(s->real, type, words).code;
    if (!s->has_undone)
        assert_int_equal(change_person(s->plain, type, words).code, code);
}

/* --- comparing --- */

struct renaming {
    struct index *index;
    one_id people[KINDS * ACCOUNTS_MAX]; /* by identity */
};

/* A person of former identities alone is left out. */
static void emit_renamed(void *ctx, const struct index_op *op)
{
    const struct renaming *r = ctx;
    struct index_op renamed = *op;
    for (size_t i = 0; i < (size_t)KINDS * ACCOUNTS_MAX && op->member != 0; i++) {
        if (r->people[i] != op->member)
            continue;
        renamed.member = 1 + i;
        index_apply(r->index, &renamed);
        return;
    }
}

/* Of all rows and cells, with each person named after their first identity. */
static uint64_t digest_of_index(struct story *s, struct world *w)
{
    struct renaming renaming = {index_new(w->schema), {0}};
    for (unsigned i = 0; i < KINDS * s->n_accounts; i++)
        renaming.people[i] = owner(w, word_of(i));
    for (unsigned i = 0; i < WORLD_SHARDS; i++)
        machine_rebuild(w->machines[i], emit_renamed, &renaming);
    index_expire(renaming.index, today(w));
    assert_true(index_publish(renaming.index));
    uint64_t digest = index_digest(renaming.index);
    index_free(renaming.index);
    return digest;
}

static void compare(struct story *s, struct world *other, const char *when)
{
    world_check(s->real);
    other->now = s->real->now;
    for (unsigned i = 0; i < KINDS * s->n_accounts; i++) {
        const char *word = word_of(i);
        const char *is = portrait(s->real, word), *wanted = portrait(other, word);
        if (strcmp(is, wanted) == 0)
            continue;
        (void)fprintf(stderr, "%s\n\nin place of\n\n%s\n", is, wanted);
        fail_msg("seed %llu, %s: %s differs", (unsigned long long)s->seed, when, word);
    }
    assert_int_equal(count_people(s->real), count_people(other));
    if (digest_of_index(s, s->real) != digest_of_index(s, other))
        fail_msg("seed %llu, %s: the index differs", (unsigned long long)s->seed, when);
}

static void judge(struct story *s, const char *when)
{
    if (!s->is_wild || !s->has_undone) {
        compare(s, s->is_wild ? s->plain : s->twin, when);
        return;
    }
    world_check(s->real);
    for (unsigned i = 0; i < KINDS * s->n_accounts; i++) {
        if (!s->is_named[i % KINDS][i / KINDS] && is_stored(s->real, word_of(i)))
            fail_msg("seed %llu, %s: %s is left", (unsigned long long)s->seed, when, word_of(i));
    }
}

/* --- decisions --- */

struct summing {
    one_id people[MESSAGES * 2];
    size_t n;
};

static void list_person(void *ctx, const struct machine_profile *p)
{
    struct summing *s = ctx;
    assert_true(s->n < sizeof s->people / sizeof *s->people);
    s->people[s->n] = p->id;
    s->n += p->state == PROFILE_LIVE;
}

static int64_t sum_of_points(struct story *s)
{
    struct summing all = {0};
    int64_t sum = 0;
    for (unsigned i = 0; i < WORLD_SHARDS; i++)
        machine_each_profile(s->real->machines[i], &s->real->arena, list_person, &all);
    for (size_t i = 0; i < all.n; i++)
        sum += view_counter(world_view(s->real, all.people[i], (struct identity){0}), "points");
    return sum;
}

static void undo_as_previewed(struct story *s, uint32_t import)
{
    struct world *w = s->real;
    import_settle(w);
    Oneid__V1__UndoFigures f = import_preview(w, import);
    uint64_t people = count_people(w) - f.people_gone + f.people_parted;
    int64_t points = sum_of_points(s) - preview_amount(&f, "points", "");
    assert_int_equal(import_decide_undo(w, import).status, REPLY_OK);
    import_sync(w);
    import_settle(w);
    assert_int_equal(count_people(w), people);
    assert_int_equal(sum_of_points(s), points);
}

/* Unless it is quiet, the steps run among the next messages. */
static void undo(struct story *s, unsigned k)
{
    uint32_t import = s->imports[k].id;
    if (import == 0 || s->imports[k].fate != IS_UNDONE)
        return;
    if (!s->has_undone)
        compare(s, s->plain, "open");
    if (setting("ONEID_TRACE", 0))
        print_message("undo %u\n", k);
    s->has_undone = true;
    s->imports[k].id = 0;
    for (unsigned i = 0; i < s->n_accounts; i++) {
        s->devices[i].given_away_by &= ~(1U << k);
        s->devices[i].may_be_alone |= s->devices[i].given_away_by && !s->devices[i].is_firm;
    }
    if (by_chance(s, 50))
        undo_as_previewed(s, import);
    assert_int_equal(import_decide_undo(s->real, import).status, REPLY_OK);
    import_sync(s->real);
    world_check(s->real);
}

/* A device without a firm link may stay with the link of another import. If that is undone later,
 * the device is left alone. */
static void part_lone_devices(struct story *s)
{
    for (unsigned i = 0; i < s->n_accounts; i++) {
        char device[16], text[TEXT_MAX] = "";
        (void)snprintf(device, sizeof device, "d%u", i);
        if (!s->devices[i].may_be_alone || strcmp(identities(s->real, device), device) != 0)
            continue;
        append(text, "a%u d%u", i, i);
        assert_int_equal(change_person(s->twin, COMMAND_UNLINK, text).code, ERR_OK);
    }
}

static void pass(struct story *s, int days)
{
    for (struct world **w = (struct world *[]){s->real, s->plain, s->twin, NULL}; *w; w++)
        pass_days(*w, days);
    import_sync(s->real);
}

static void begin(struct story *s)
{
    void *worlds[3];
    for (size_t i = 0; i < 3; i++)
        assert_int_equal(imports_setup(&worlds[i]), 0);
    s->real = worlds[0], s->plain = worlds[1], s->twin = worlds[2];
    for (size_t i = 0; i < 3 && !s->is_wild; i++) { /* no phone is displaced */
        struct schema *schema = ((struct world *)worlds[i])->schema;
        for (size_t k = 0; k < schema->n_namespaces; k++)
            schema->namespaces[k].limit = ACCOUNTS_MAX;
    }
    s->rng = rng_of_seed(s->seed);
    s->n_accounts = (unsigned[]){3, 10, ACCOUNTS_MAX}[below(s, 3)];
    s->link_percent = (unsigned[]){2, 10, 30}[below(s, 3)];
    for (unsigned k = 0; k < IMPORTS; k++) {
        s->imports[k].fate = by_chance(s, 50) ? IS_UNDONE : (enum fate)below(s, 3);
        s->imports[k].id = import_begin(s->real, s->imports[k].fate == CLOSES ? 1 : 30);
    }
}

static void tell(struct story *s)
{
    uint32_t first = s->imports[0].id;
    while (s->n_sent < MESSAGES) {
        send_one(s);
        if (s->is_wild && by_chance(s, 10))
            operate(s);
        if (by_chance(s, 10))
            (void)import_step(s->real, below(s, WORLD_SHARDS), 1);
        if (by_chance(s, 2))
            undo(s, below(s, IMPORTS));
        if (by_chance(s, 2))
            world_reopen(s->real);
        if (s->n_sent % A_DAY == 0)
            pass(s, 1);
    }
    for (unsigned k = 0; k < IMPORTS; k++)
        undo(s, k);
    import_settle(s->real);
    if (s->has_undone)
        import_relink(s->real, first);
    part_lone_devices(s);
    judge(s, "undone");
    pass(s, 30);
    import_settle(s->real);
    assert_int_equal(count_rows(s->real, 'U'), 0);
    pass(s, 8);
    judge(s, "closed");
    world_replay(s->real);
}

static void tell_stories(bool are_wild)
{
    uint64_t first = setting("ONEID_TRACE", 1);
    uint64_t n = setting("ONEID_TRACE", 0) ? 1 : setting("ONEID_SIM_SEEDS", SEEDS);
    for (uint64_t seed = first; seed < first + n; seed++) {
        static struct story s;
        s = (struct story){.seed = seed, .is_wild = are_wild};
        begin(&s);
        tell(&s);
        for (struct world **w = (struct world *[]){s.real, s.plain, s.twin, NULL}; *w; w++)
            (void)world_teardown(&(void *){*w});
    }
}

static void test_an_undo_leaves_the_world_that_never_had_the_import(void **state)
{
    (void)state;
    tell_stories(false);
}

static void test_whatever_was_decided_an_undo_is_as_previewed_and_leaves_no_identity(void **state)
{
    (void)state;
    tell_stories(true);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_an_undo_leaves_the_world_that_never_had_the_import),
        cmocka_unit_test(test_whatever_was_decided_an_undo_is_as_previewed_and_leaves_no_identity)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
