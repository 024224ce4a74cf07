/* An index that is rebuilt keeps the journals of its watches: it ends with the same transitions as
 * one that applied the same log without a break. */
#include "watch_rig.h"

enum { PEOPLE = 24, ENTRIES = 60, CHANGES = 4, TRANSITIONS_MAX = PEOPLE * ENTRIES };

/* The log, and the people as it leaves them. Copy it to go back. */
struct script {
    struct rng rng;
    uint64_t applied;
    bool is_alive[PEOPLE + 1], is_away[PEOPLE + 1], has_tag[PEOPLE + 1];
};

static void put_op(struct rig *r, enum index_op_kind kind, one_id member)
{
    index_apply(r->ix, &(struct index_op){.kind = kind, .member = member});
}

static void change(struct rig *r, struct script *s)
{
    one_id m = 1 + rng_below(&s->rng, PEOPLE);
    bool is_likely = rng_below(&s->rng, 3) > 0;
    if (!s->is_alive[m]) {
        s->is_alive[m] = true;
        s->has_tag[m] = false;
        rig_add(r, m);
    } else if (s->is_away[m]) {
        s->is_away[m] = false;
        s->is_alive[m] = is_likely;
        put_op(r, is_likely ? INDEX_BACK : INDEX_REMOVE, m);
    } else if (is_likely) {
        s->has_tag[m] = !s->has_tag[m];
        rig_tag(r, m, "a", s->has_tag[m]);
    } else {
        s->is_away[m] = true;
        put_op(r, INDEX_AWAY, m);
    }
}

static void play(struct rig *r, struct script *s, uint64_t upto)
{
    while (s->applied < upto) {
        for (int i = 0; i < CHANGES; i++)
            change(r, s);
        end(r, ++s->applied);
    }
}

/* Backwards, so that the members get other ordinals. */
static void refill(struct rig *r, const struct script *s)
{
    for (one_id m = PEOPLE; m > 0; m--) {
        if (!s->is_alive[m])
            continue;
        rig_add(r, m);
        if (s->has_tag[m])
            rig_tag(r, m, "a", true);
        if (s->is_away[m])
            put_op(r, INDEX_AWAY, m);
    }
    watch(r, "s", "tag(a)");
}

static struct script begin(struct rig *r, uint64_t seed)
{
    rig_renew(r);
    watch(r, "s", "tag(a)");
    end(r, 1);
    return (struct script){.rng = rng_of_seed(seed), .applied = 1};
}

static enum error_code read_all(struct rig *r, struct buf *out)
{
    static struct index_watch_transition e[TRANSITIONS_MAX];
    struct index_watch_place place = {INDEX_WATCH_AFTER, 1, UINT64_MAX};
    size_t n;
    enum error_code code = read_some(r, "s", &place, TRANSITIONS_MAX, e, &n);
    for (size_t i = 0; i < n; i++) {
        buf_put_u64(out, e[i].log_index);
        buf_put_u64(out, e[i].member << 1 | e[i].enter);
        buf_put_u64(out, (uint64_t)e[i].time_ms);
    }
    return code;
}

static void assert_as_without_a_break(struct rig *r, uint64_t seed)
{
    struct buf got = {0}, wanted = {0};
    assert_int_equal(read_all(r, &got), ERR_OK);
    struct script s = begin(r, seed);
    play(r, &s, ENTRIES);
    assert_int_equal(read_all(r, &wanted), ERR_OK);
    assert_true(wanted.len > 500);
    if (!bytes_equal(buf_bytes(&got), buf_bytes(&wanted)))
        fail_msg("seed %llu gives other transitions", (unsigned long long)seed);
    buf_free(&got);
    buf_free(&wanted);
}

static void save(struct rig *r, const char *path)
{
    atomic_bool is_urgent = true;
    assert_int_equal(index_save_journals(r->ix, path, 1, 2, &is_urgent, &r->err), ERR_OK);
}

static enum error_code rebuild(struct rig *r, const struct script *s, const char *path)
{
    rig_renew(r);
    enum error_code code = index_load_journals(r->ix, path, 1, 2, s->applied, &r->err);
    refill(r, s);
    end(r, s->applied);
    return code;
}

/* The file is ahead of the state by up to 12 entries. Half the seeds crash again in the replay. */
static void test_saved_journals_outlive_a_rebuild(void **state)
{
    struct rig *r = *state;
    char *dir = tempdir_make();
    const char *path = tempdir_path(dir, "journals");
    for (uint64_t seed = 1; seed <= 150; seed++) {
        struct script s = begin(r, seed);
        play(r, &s, 20);
        struct script checkpoint = s;
        play(r, &s, 20 + seed % 13);
        save(r, path);
        s = checkpoint;
        assert_int_equal(rebuild(r, &s, path), ERR_OK);
        if (seed % 2) {
            play(r, &s, 23);
            checkpoint = s;
            play(r, &s, 25);
            save(r, path);
            s = checkpoint;
            assert_int_equal(rebuild(r, &s, path), ERR_OK);
        }
        play(r, &s, ENTRIES);
        assert_as_without_a_break(r, seed);
    }
    tempdir_remove(dir);
}

static void test_unusable_journals_end_the_cursors(void **state)
{
    struct rig *r = *state;
    struct buf none = {0};
    char *dir = tempdir_make();
    const char *path = tempdir_path(dir, "journals");
    struct script s = begin(r, 1);
    play(r, &s, 10);
    struct script older = s;
    play(r, &s, 12);
    save(r, path);
    assert_int_equal(index_load_journals(r->ix, path, 1, 3, 12, &r->err), ERR_MISMATCH);
    assert_int_equal(rebuild(r, &older, path), ERR_OK);
    assert_int_equal(read_all(r, &none), ERR_BUSY);
    assert_int_equal(index_save(r->ix, path, 1, 2, 0, &r->err), ERR_BUSY);
    play(r, &older, 13);
    assert_int_equal(rebuild(r, &older, path), ERR_OK); /* they lack entry 13 */
    assert_int_equal(read_all(r, &none), ERR_TOO_OLD);
    FILE *f = fopen(path, "r+b");
    assert_true(f && fseek(f, 60, SEEK_SET) == 0 && fputs("damage", f) >= 0 && fclose(f) == 0);
    assert_int_equal(rebuild(r, &s, path), ERR_CORRUPT);
    assert_int_equal(read_all(r, &none), ERR_TOO_OLD);
    rig_renew(r);
    save(r, path);
    assert_int_equal(rebuild(r, &s, path), ERR_NOT_FOUND);
    tempdir_remove(dir);
}

int main(void)
{
    const struct CMUnitTest tests[] = {TEST(test_saved_journals_outlive_a_rebuild),

                                       TEST(test_unusable_journals_end_the_cursors)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
