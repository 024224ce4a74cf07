/* Random statements, lists, merges, unlinks and undos. The model reads only the set of words under
 * a person's identities, so their order of arrival cannot matter. ONEID_SIM_SEEDS sets the number
 * of stories. */
#include "consent_rig.h"

#include <base/rng.h>

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>

#include <cmocka.h>

enum { IDS = 5, STEPS = 60, LISTS = 2 };
enum { ADS, MAIL, SMS, STUDY, TAG };
static const char *const NAMES[] = {"ads", "ads.mail", "ads.sms", "study"};
static const char *const WHO[IDS] = {"a1", "a2", "a3", "a4", "a5"};

struct word {
    unsigned who, name;
    unsigned list; /* 0: an event */
    bool is_yes;
    msec_t at; /* 1: an undated yes */
    uint32_t import;
};

struct story {
    struct world *w;
    struct rng rng;
    unsigned seed;
    uint32_t import;
    struct word words[STEPS];
    size_t n;
    one_id owners[IDS];
};

static unsigned pick(struct story *s, unsigned n)
{
    return (unsigned)rng_below(&s->rng, n);
}

/* The time of the person's last such word; 0: none. */
static msec_t last(const struct story *s, unsigned who, unsigned name, unsigned list, bool is_yes)
{
    msec_t at = 0;
    for (const struct word *x = s->words; x < s->words + s->n; x++) {
        bool is_named = x->name == name || (x->name == ADS && name <= SMS);
        if (s->owners[x->who] == s->owners[who] && is_named && x->is_yes == is_yes &&
            (name != TAG || x->list == list) && x->at > at)
            at = x->at;
    }
    return at;
}

static int letter(const struct story *s, unsigned who, unsigned name)
{
    msec_t yes = last(s, who, name, 0, true), no = last(s, who, name, 0, false);
    return yes > no ? 'y' : no ? 'n' : '-';
}

static bool is_tagged(const struct story *s, unsigned who)
{
    msec_t added = last(s, who, TAG, 0, true);
    bool has_yes = false;
    for (unsigned list = 0; list <= LISTS; list++) {
        msec_t yes = last(s, who, TAG, list, true), no = last(s, who, TAG, list, false);
        if (no > yes && no > added)
            return false;
        has_yes |= yes > 0;
    }
    return has_yes;
}

static void compare(struct story *s)
{
    uint64_t tagged = 0, reached = 0;
    for (unsigned i = 0; i < IDS; i++)
        s->owners[i] = owner(s->w, WHO[i]);
    for (unsigned i = 0; i < IDS; i++) {
        const char *got = states(s->w, WHO[i]);
        unsigned first = 0;
        if (got[MAIL] != letter(s, i, MAIL) || got[SMS] != letter(s, i, SMS) ||
            got[STUDY] != letter(s, i, STUDY) || has_tag(s->w, WHO[i], "news") != is_tagged(s, i))
            fail_msg("seed %u, word %zu: %s has %s, or a wrong tag", s->seed, s->n, WHO[i], got);
        while (s->owners[first] != s->owners[i])
            first++;
        tagged += first == i && is_tagged(s, i);
        reached += first == i && got[SMS] == 'y';
    }
    assert_int_equal(count(s->w, "tag(news)"), tagged);
    assert_int_equal(count(s->w, "consent(ads.sms)"), reached);
}

/* Few dates, so that ties are common. */
static void say(struct story *s)
{
    struct world *w = s->w;
    struct word *x = &s->words[s->n++];
    char said[64];
    x->who = pick(s, IDS);
    x->name = pick(s, 3) ? pick(s, TAG) : TAG;
    x->list = pick(s, LISTS + 1);
    x->is_yes = pick(s, 3) > 0;
    x->import = pick(s, 3) ? 0 : s->import;
    x->at = w->now + 1;
    if (x->name == TAG) {
        (void)snprintf(said, sizeof said, "%cnews", x->is_yes ? '+' : '-');
    } else if (pick(s, 3) == 0) {
        x->at = x->is_yes ? 1 : x->at;
        (void)snprintf(said, sizeof said, "%s:%s", x->is_yes ? "yes" : "no", NAMES[x->name]);
    } else {
        x->at = (x->at / 10 - pick(s, 4)) * 10;
        (void)snprintf(said, sizeof said, "%s:%s@%lld", x->is_yes ? "yes" : "no", NAMES[x->name],
                       (long long)x->at);
    }
    TELL("%s %s from:s%u import:%u %s", WHO[x->who], said, x->list, x->import,
         x->list ? "listed" : "");
}

/* One side keeps each no, and the preview names exactly those that the other loses. */
static void part(struct story *s, const char *stays, const char *leaves)
{
    const Oneid__V1__Graph *g = preview_unlink(s->w, stays, leaves);
    const char *before = states(s->w, stays);
    char both[8];
    size_t n = 0;
    (void)snprintf(both, sizeof both, "%s %s", stays, leaves);
    assert_int_equal(change_person(s->w, COMMAND_UNLINK, both).code, ERR_OK);
    const char *after[] = {states(s->w, stays), states(s->w, leaves)};
    for (unsigned name = MAIL; name <= STUDY; name++) {
        for (int side = 0; side < 2; side++) {
            if (before[name] != 'n' || after[side][name] == 'n')
                continue;
            assert_int_equal(after[!side][name], 'n');
            assert_true(n < g->n_lost_withdrawals);
            assert_int_equal(g->lost_withdrawals[n]->leaves, side);
            assert_int_equal(g->lost_withdrawals[n++]->is_given, after[side][name] == 'y');
        }
    }
    assert_int_equal(n, g->n_lost_withdrawals);
}

static void undo(struct story *s)
{
    size_t kept = 0;
    import_undo(s->w, s->import);
    for (size_t i = 0; i < s->n; i++) {
        if (s->words[i].import != s->import)
            s->words[kept++] = s->words[i];
    }
    s->n = kept;
    s->import = import_begin(s->w, 7);
}

static void run_story(struct world *w, unsigned seed)
{
    struct story s = {.w = w, .seed = seed, .import = import_begin(w, 7)};
    s.rng = rng_of_seed(seed);
    for (unsigned i = 0; i < IDS; i++)
        TELL("%s", WHO[i]);
    compare(&s);
    for (int step = 0; step < STEPS; step++) {
        unsigned kind = pick(&s, 20), a = pick(&s, IDS), b = (a + 1 + pick(&s, IDS - 1)) % IDS;
        if (kind == 0)
            undo(&s);
        else if (kind > 4)
            say(&s);
        else if (s.owners[a] == s.owners[b])
            part(&s, WHO[a], WHO[b]);
        else
            TELL("%s %s", WHO[a], WHO[b]);
        compare(&s);
    }
    world_check(w);
}

static void test_no_story_loses_a_no(void **state)
{
    for (unsigned seed = 1; seed <= setting("ONEID_SIM_SEEDS", 30); seed++) {
        assert_int_equal(consent_setup(state), 0);
        run_story(*state, seed);
        assert_int_equal(world_teardown(state), 0);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_no_story_loses_a_no)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
