/* Long and eventful histories of an archive, on a store in memory that fails when told. */
#include "archive_rig.h"

#include <base/rng.h>

#include <stdio.h>
#include <stdlib.h>

enum { OBJECTS_MAX = 2000, SEEDS = 12, STEPS = 40, MONTH_ROUNDS = 518400, DAY_ROUNDS = 17280 };

struct memory {
    struct bucket bucket;
    struct archive *archive;
    size_t n;
    struct name names[OBJECTS_MAX];
    struct buf data[OBJECTS_MAX];
    uint64_t calls;
    unsigned fails_in;    /* this change from now on fails; 0: none */
    bool is_answer_lost;  /* and has happened all the same */
    uint64_t n_pretended; /* rounds that are made when they are read: round i has the entries i */
};

static size_t find(const struct memory *m, const char *name)
{
    size_t i = 0;
    while (i < m->n && strcmp(m->names[i].text, name) != 0)
        i++;
    return i;
}

static bool pretend(struct memory *m, const char *name, struct buf *out)
{
    size_t skip = strlen(name_of_series((struct stem){0}).text);
    if (!m->n_pretended || strncmp(name, NAME_ROUNDS, strlen(NAME_ROUNDS)) != 0)
        return false;
    char *slash;
    uint64_t i = strtoull(name + skip, &slash, 10) * ROUNDS_IN_FOLDER;
    i += strtoull(slash + 1, NULL, 10);
    static struct round r = {.chain = 1, .n_shards = RIG_SHARDS, .since = {1, 1}};
    struct buf entry = {0}, content = {0};
    rig_entries(0, i, i, &entry);
    r.parts[0] = r.parts[1] =
        (struct archive_part){.first = i, .last = rig_point(i), .entries = buf_bytes(&entry)};
    round_encode(&r, &content);
    archive_seal(m->archive, name, buf_bytes(&content), out);
    buf_free(&entry);
    buf_free(&content);
    return i <= m->n_pretended;
}

static enum error_code get(struct bucket *b, const char *name, struct buf *out, struct error *err)
{
    struct memory *m = (struct memory *)b;
    size_t i = find(m, name);
    m->calls++;
    buf_reset(out);
    if (i == m->n)
        return pretend(m, name, out) ? ERR_OK : error_set(err, ERR_NOT_FOUND, "%s", name);
    buf_put(out, m->data[i].data, m->data[i].len);
    return ERR_OK;
}

static bool fails(struct memory *m)
{
    return m->fails_in && --m->fails_in == 0;
}

static enum error_code put(struct bucket *b, const char *name, struct bytes data, struct error *err)
{
    struct memory *m = (struct memory *)b;
    bool is_failing = fails(m);
    m->calls++;
    assert_true(find(m, name) == m->n && m->n < OBJECTS_MAX);
    if (!is_failing || m->is_answer_lost) {
        (void)snprintf(m->names[m->n].text, NAME_BYTES, "%s", name);
        buf_put(&m->data[m->n++], data.data, data.len);
    }
    return is_failing ? error_set(err, ERR_DISK_FULL, "full") : ERR_OK;
}

static void list_pretended(const struct memory *m, const char *folder, struct names *out)
{
    size_t skip = strlen(name_of_series((struct stem){0}).text);
    if (!m->n_pretended || strncmp(folder, NAME_ROUNDS "0", strlen(NAME_ROUNDS) + 1) != 0)
        return;
    bool is_top = folder[skip] == 0;
    uint64_t first = strtoull(folder + skip, NULL, 10) * ROUNDS_IN_FOLDER;
    for (uint64_t i = first; i <= m->n_pretended && (is_top || i < first + ROUNDS_IN_FOLDER);
         i += is_top ? ROUNDS_IN_FOLDER : 1) {
        struct name name = name_of_round((struct stem){0}, i);
        const char *rest = name.text + strlen(folder);
        names_add(out, bytes_of(rest, strcspn(rest, "/")));
    }
}

static enum error_code list(struct bucket *b, const char *folder, struct names *out,
                            struct error *err)
{
    struct memory *m = (struct memory *)b;
    (void)err;
    m->calls++;
    list_pretended(m, folder, out);
    for (size_t i = 0; i < m->n; i++) {
        if (strncmp(m->names[i].text, folder, strlen(folder)) != 0)
            continue;
        const char *rest = m->names[i].text + strlen(folder);
        struct bytes name = bytes_of(rest, strcspn(rest, "/"));
        size_t k = 0;
        while (k < out->n && !bytes_equal(bytes_of_str(out->items[k].text), name))
            k++;
        if (k == out->n)
            names_add(out, name);
    }
    return ERR_OK;
}

/* From the last to the first, because S3 promises no order. */
static enum error_code remove_objects(struct bucket *b, const char *folder,
                                      const struct names *names, struct error *err)
{
    struct memory *m = (struct memory *)b;
    m->calls++;
    for (size_t k = names->n; k-- > 0;) {
        char name[2 * NAME_BYTES];
        (void)snprintf(name, sizeof name, "%s%s", folder, names->items[k].text);
        size_t i = find(m, name);
        if (fails(m))
            return error_set(err, ERR_DISK_FULL, "full");
        if (i == m->n)
            continue;
        buf_free(&m->data[i]);
        m->names[i] = m->names[--m->n];
        m->data[i] = m->data[m->n];
        m->data[m->n] = (struct buf){0};
    }
    return ERR_OK;
}

static void close_memory(struct bucket *b)
{
    struct memory *m = (struct memory *)b;
    for (size_t i = 0; i < m->n; i++)
        buf_free(&m->data[i]);
    free(m);
}

static struct memory *use_memory(struct rig *r)
{
    static const struct bucket_calls calls = {get, put, list, remove_objects, close_memory};
    struct memory *m = calloc(1, sizeof *m);
    assert_int_equal(rig_reopen(r, rig_options(r)), ERR_OK);
    m->bucket = (struct bucket){.calls = &calls, .n_readers = 1};
    m->archive = r->archive;
    r->archive->bucket->calls->close(r->archive->bucket);
    r->archive->bucket = &m->bucket;
    return m;
}

enum { TIMES = 400 };

/* The entries whose time can be restored. */
static void find_restorable(struct rig *r, bool is_restorable[TIMES])
{
    struct archive_span *spans;
    size_t n;
    assert_int_equal(archive_list(r->archive, &spans, &n, &r->err), ERR_OK);
    for (msec_t t = 0; t < TIMES; t++) {
        is_restorable[t] = false;
        for (size_t i = 0; i < n; i++)
            is_restorable[t] |=
                spans[i].from_ms <= t * RIG_TICK_MS && t * RIG_TICK_MS <= spans[i].to_ms;
    }
    free(spans);
}

static void prune(struct rig *r, uint64_t since)
{
    bool before[TIMES], after[TIMES];
    find_restorable(r, before);
    enum error_code rc = archive_prune(r->archive, rig_point(since).clock_ms, &r->err);
    assert_true(rc == ERR_OK || rc == ERR_DISK_FULL);
    find_restorable(r, after);
    assert_memory_equal(before + since, after + since, TIMES - since);
    assert_int_equal(memchr(before, true, TIMES) == NULL, memchr(after, true, TIMES) == NULL);
}

struct writer {
    struct rng rng;
    uint64_t now, stored[RIG_SHARDS];
    msec_t whole_base; /* a base that no gap has followed; 0: none */
};

/* A failed round is repeated, with more entries. */
static void write_round(struct rig *r, struct writer *w)
{
    uint64_t last[RIG_SHARDS];
    for (size_t s = 0; s < RIG_SHARDS; s++)
        last[s] = rng_below(&w->rng, 4) ? w->now : w->stored[s];
    enum error_code rc = rig_round(r, w->stored[0] + 1, last[0], w->stored[1] + 1, last[1]);
    assert_true(rc == ERR_OK || rc == ERR_DISK_FULL);
    if (!rc)
        memcpy(w->stored, last, sizeof last);
}

/* Copies come from followers, so they may be behind the archived log, or ahead of it. */
static void write_base(struct rig *r, struct writer *w, uint64_t oldest)
{
    uint64_t at[RIG_SHARDS];
    for (size_t s = 0; s < RIG_SHARDS; s++) {
        uint64_t lag = rng_below(&w->rng, 12);
        at[s] = w->now > oldest + lag ? w->now - lag : oldest;
    }
    enum error_code rc = rig_base(r, (msec_t)w->now * RIG_TICK_MS, at[0], at[1]);
    assert_true(rc == ERR_OK || rc == ERR_DISK_FULL);
    if (!rc)
        w->whole_base = (msec_t)w->now * RIG_TICK_MS;
}

static void play(struct rig *r, uint64_t seed)
{
    struct memory *m = use_memory(r);
    struct writer w = {rng_of_seed(seed), 10, {10, 10}, 0};
    uint64_t oldest = 10; /* the log is unbroken and unpruned from here on */
    for (size_t step = 0; step < STEPS; step++) {
        uint64_t choice = rng_below(&w.rng, 16);
        w.now += 1 + rng_below(&w.rng, 8);
        m->fails_in = rng_below(&w.rng, 4) ? 0 : 1 + (unsigned)rng_below(&w.rng, 3);
        m->is_answer_lost = rng_below(&w.rng, 2);
        if (choice < 9) {
            write_round(r, &w);
        } else if (choice < 13) {
            write_base(r, &w, oldest);
        } else if (choice < 14) { /* the shard has trimmed its log */
            oldest = w.stored[rng_below(&w.rng, RIG_SHARDS)] = w.now;
            w.whole_base = 0;
        } else {
            prune(r, rng_below(&w.rng, w.now));
            oldest = w.now;
        }
        if (choice >= 13 || step % 8 == 0)
            (void)rig_check_list(r);
    }
    m->fails_in = 0;
    w.now++;
    assert_int_equal(rig_round(r, w.stored[0] + 1, w.now, w.stored[1] + 1, w.now), ERR_OK);
    bool is_restorable[TIMES];
    struct archive_verified v;
    find_restorable(r, is_restorable);
    assert_true(!w.whole_base || is_restorable[w.now - 1]);
    (void)rig_check_list(r);
    assert_int_equal(archive_verify(r->archive, NULL, &v, &r->err), ERR_OK);
    assert_int_equal(v.damaged, 0);
}

static void test_listed_times_can_be_read_whatever_fails(void **state)
{
    const char *seeds = getenv("ONEID_SIM_SEEDS"); /* NOLINT(concurrency-mt-unsafe): one thread */
    uint64_t n = seeds ? strtoull(seeds, NULL, 10) : SEEDS;
    for (uint64_t seed = 1; seed <= n; seed++)
        play(*state, seed);
}

static void test_pruning_frees_all_but_the_newest_base(void **state)
{
    struct rig *r = *state;
    struct memory *m = use_memory(r);
    for (uint64_t i = 10; i < 50; i += 10) {
        assert_int_equal(rig_base(r, (msec_t)i, i, i), ERR_OK);
        assert_int_equal(rig_round(r, i + 1, i + 10, i + 1, i + 10), ERR_OK);
    }
    m->fails_in = 2;
    assert_int_equal(rig_base(r, 50, 50, 50), ERR_DISK_FULL);
    m->fails_in = 1; /* the next attempt needs the room of these remains */
    assert_int_equal(rig_base(r, 51, 50, 50), ERR_DISK_FULL);
    assert_int_equal(archive_prune(r->archive, 100000, &r->err), ERR_OK);
    assert_int_equal(rig_check_list(r), 1);
    assert_int_equal(m->n, 1 + RIG_SHARDS + 2);
}

static void test_pruning_spares_the_base_that_is_being_written(void **state)
{
    struct rig *r = *state, other = *r;
    struct archive_copy copies[] = {{.at = rig_point(5)}, {.at = rig_point(5)}};
    struct archive_base b = {.id = 1, .n_shards = RIG_SHARDS, .copies = copies};
    assert_int_equal(archive_put_copy(r->archive, &b, 0, r->copy, NULL, &r->err), ERR_OK);
    assert_int_equal(archive_put_copy(r->archive, &b, 1, r->copy, NULL, &r->err), ERR_OK);
    assert_int_equal(archive_prune(r->archive, 100000, &r->err), ERR_OK);
    assert_int_equal(archive_get_copy(r->archive, &b, 0, NULL, NULL, &r->err), ERR_OK);
    /* Another process spares it until a later one is begun. Then it must not be finished. */
    other.archive = NULL;
    assert_int_equal(rig_reopen(&other, rig_options(r)), ERR_OK);
    assert_int_equal(archive_prune(other.archive, 100000, &r->err), ERR_OK);
    assert_int_equal(archive_get_copy(r->archive, &b, 0, NULL, NULL, &r->err), ERR_OK);
    assert_int_equal(rig_base(&other, 2, 5, 5), ERR_OK);
    assert_int_equal(archive_prune(other.archive, 100000, &r->err), ERR_OK);
    archive_close(other.archive);
    assert_int_equal(archive_put_base(r->archive, &b, &r->err), ERR_CORRUPT);
    assert_int_equal(rig_check_list(r), 1);
}

static uint64_t calls_since(struct memory *m)
{
    uint64_t calls = m->calls;
    m->calls = 0;
    return calls;
}

static void test_a_month_of_rounds_takes_few_calls(void **state)
{
    struct rig *r = *state;
    struct memory *m = use_memory(r);
    for (m->n_pretended = DAY_ROUNDS; m->n_pretended <= MONTH_ROUNDS;
         m->n_pretended += DAY_ROUNDS) {
        uint64_t at = m->n_pretended - 500;
        assert_int_equal(rig_base(r, (msec_t)at, at, at + 400), ERR_OK);
        assert_in_range(calls_since(m), 1, 30);
    }
    m->n_pretended = MONTH_ROUNDS;
    struct archive_point ends[RIG_SHARDS];
    assert_int_equal(archive_get_ends(r->archive, 0, RIG_SHARDS, ends, &r->err), ERR_OK);
    assert_int_equal(ends[1].index, MONTH_ROUNDS);
    assert_int_equal(calls_since(m), 3);

    struct archive_span *spans;
    size_t n;
    assert_int_equal(archive_list(r->archive, &spans, &n, &r->err), ERR_OK);
    assert_int_equal(n, 30);
    assert_int_equal(spans[0].first_round, DAY_ROUNDS - 499);
    assert_int_equal(spans[0].to_ms, rig_point(MONTH_ROUNDS).clock_ms - 1);
    assert_in_range(calls_since(m), 1, 2 * n + 4);
    free(spans);
    assert_int_equal(
        archive_prune(r->archive, rig_point(DAY_ROUNDS + DAY_ROUNDS).clock_ms, &r->err), ERR_OK);
    assert_in_range(calls_since(m), 1, 150);
    assert_int_equal(m->n, 29 * (1 + RIG_SHARDS));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        RIG_TEST(test_listed_times_can_be_read_whatever_fails),
        RIG_TEST(test_pruning_frees_all_but_the_newest_base),
        RIG_TEST(test_pruning_spares_the_base_that_is_being_written),
        RIG_TEST(test_a_month_of_rounds_takes_few_calls),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
