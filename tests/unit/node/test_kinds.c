/* Sends a row of each kind through each operation, and holds the columns of kind_list.h against
 * what happens to it. kinds_rig.c writes the rows. */
#include "kinds_rig.h"

#include "kinds.h"

#include <cluster/rules.h>
#include <profiles/reshard.h>
#include <tempdir.h>

#include <fcntl.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <unistd.h>

#include <cmocka.h>

static struct samples samples;
static unsigned n_wrong;

static int setup(void **state)
{
    samples = samples_open(RULES_NEWEST);
    *state = samples.w;
    n_wrong = 0;
    return 0;
}

static int teardown(void **state)
{
    (void)state;
    samples_close(&samples);
    return 0;
}

/* A test reports all wrong columns before it fails. */
static void expect(bool ok, const struct kind_info *k, const char *otherwise)
{
    if (!ok)
        print_error("%s: %s\n", k->name, otherwise);
    n_wrong += !ok;
}

/* --- rows --- */

static struct store *new_store(const char *folder)
{
    struct store *s = NULL;
    assert_int_equal(
        store_open(&(struct store_options){.path = folder, .map_bytes = 1 << 26}, &s, NULL),
        ERR_OK);
    return s;
}

static bool put_row(void *to, struct bytes key, struct bytes value)
{
    store_put(to, key, value);
    return true;
}

static struct store *copy_of(struct store *from, const char *folder)
{
    struct store *to = new_store(folder);
    store_scan(from, bytes_of(NULL, 0), put_row, to);
    return to;
}

/* The rows of a kind in one store, and how many of them another store lacks or has otherwise. */
struct comparison {
    enum kind kind;
    struct store *other;
    size_t rows, missing, changed;
};

static bool compare_row(void *ctx, struct bytes key, struct bytes value)
{
    struct comparison *c = ctx;
    struct bytes there;
    if (kind_of_key(key) != c->kind)
        return true;
    c->rows++;
    if (!store_get(c->other, key, &there))
        c->missing++;
    else
        c->changed += !bytes_equal(value, there);
    return true;
}

static struct comparison compare(const struct kind_info *k, struct store *s, struct store *other)
{
    struct comparison c = {.kind = k->kind, .other = other};
    store_scan(s, kind_key(k->kind), compare_row, &c);
    return c;
}

static size_t rows_in(const struct kind_info *k, struct store *s)
{
    return compare(k, s, s).rows;
}

static size_t rows_in_world(const struct kind_info *k, const struct world *w)
{
    size_t n = 0;
    for (unsigned i = 0; i < w->map->n_shards; i++)
        n += rows_in(k, w->stores[i]);
    return n;
}

static bool has_same_rows(const struct kind_info *k, struct store *a, struct store *b)
{
    struct comparison c = compare(k, a, b);
    return c.missing + c.changed == 0 && c.rows == rows_in(k, b);
}

static struct machine *open_machine(const struct world *w, const struct cluster_map *map,
                                    unsigned shard, struct store *s)
{
    struct machine_options o = {
        .store = s, .schema = w->schema, .map = map, .shard = (shard_id)shard};
    struct machine *m = NULL;
    struct error err;
    if (machine_open(&o, &m, &err) != ERR_OK)
        fail_msg("%s", err.msg);
    return m;
}

static bool go_on(void *walked, uint64_t rows)
{
    *(uint64_t *)walked = rows;
    return true;
}

/* --- the samples, owner and rules --- */

static bool expect_listed(void *ctx, struct bytes key, struct bytes value)
{
    (void)ctx, (void)value;
    if (kind_place(kind_of_key(key)) == KIND_COUNT)
        fail_msg("kind_list.h lacks the kind of a row that begins with %c", key.data[0]);
    return true;
}

static void test_each_kind_has_a_sample_at_its_owner(void **state)
{
    struct world *w = *state;
    for (const struct kind_info *k = KINDS; k < KINDS + KIND_COUNT; k++) {
        bool is_at_1 = rows_in(k, w->stores[1]) > 0;
        expect(rows_in_world(k, w) > 0, k, "it has no sample row: write one in kinds_rig.c");
        expect(k->owner != KIND_OWNER_SHARD_0 || !is_at_1, k, "shard 1 has such rows");
        expect(k->owner != KIND_OWNER_SHARD || is_at_1, k, "shard 1 has no such row");
    }
    for (unsigned i = 0; i < w->map->n_shards; i++)
        store_scan(w->stores[i], bytes_of(NULL, 0), expect_listed, NULL);
    assert_int_equal(n_wrong, 0);
    world_check(w);
}

static void test_a_kind_begins_with_its_rules(void **state)
{
    char text[64];
    (void)state;
    n_wrong = 0;
    for (uint32_t rules = RULES_OLDEST; rules <= RULES_NEWEST; rules++) {
        struct samples s = samples_open(rules);
        for (const struct kind_info *k = KINDS; k < KINDS + KIND_COUNT; k++) {
            size_t n = rows_in_world(k, s.w);
            (void)snprintf(text, sizeof text, "rules %u have %zu such rows", rules, n);
            expect((n > 0) == (rules >= k->rules), k, text);
        }
        samples_close(&s);
    }
    assert_int_equal(n_wrong, 0);
}

/* --- merge, unlink, undo and erase --- */

static struct store *before[WORLD_SHARDS];
static bool had_new_row[KIND_COUNT];

static void note_new_rows(struct world *w, unsigned shard, const struct command *c)
{
    (void)c;
    for (const struct kind_info *k = KINDS; k < KINDS + KIND_COUNT; k++) {
        had_new_row[k - KINDS] |= compare(k, w->stores[shard], before[shard]).missing > 0;
    }
}

static void begin_operation(struct world *w)
{
    for (unsigned i = 0; i < w->map->n_shards; i++)
        before[i] = copy_of(w->stores[i], NULL);
    memset(had_new_row, 0, sizeof had_new_row);
    w->before_write = note_new_rows;
}

static enum kind_effect effect_on(const struct kind_info *k, const struct world *w)
{
    size_t added = 0, changed = 0, deleted = 0;
    for (unsigned i = 0; i < w->map->n_shards; i++) {
        struct comparison old = compare(k, before[i], w->stores[i]);
        added += compare(k, w->stores[i], before[i]).missing;
        changed += old.changed;
        deleted += old.missing;
    }
    if (added > 0)
        return deleted > 0 ? KIND_EFFECT_REPLACES : KIND_EFFECT_ADDS;
    if (deleted > 0)
        return KIND_EFFECT_DELETES;
    if (changed > 0)
        return KIND_EFFECT_REWRITES;
    return had_new_row[k - KINDS] ? KIND_EFFECT_TRANSIENT : KIND_EFFECT_NOTHING;
}

#define END_OPERATION(w, column) end_operation(w, #column, offsetof(struct kind_info, column))

static void end_operation(struct world *w, const char *column, size_t offset)
{
#define NAME(effect) [KIND_EFFECT_##effect] = #effect
    static const char *const NAMES[] = {NAME(NOTHING), NAME(TRANSIENT), NAME(REWRITES),
                                        NAME(ADDS),    NAME(DELETES),   NAME(REPLACES)};
    char text[64];
    for (const struct kind_info *k = KINDS; k < KINDS + KIND_COUNT; k++) {
        enum kind_effect listed, seen = effect_on(k, w);
        memcpy(&listed, (const char *)k + offset, sizeof listed);
        (void)snprintf(text, sizeof text, "the list says %s, but it is %s(%s)", NAMES[listed],
                       column, NAMES[seen]);
        expect(listed == seen, k, text);
    }
    for (unsigned i = 0; i < w->map->n_shards; i++)
        store_close(before[i]);
    assert_int_equal(n_wrong, 0);
    world_check(w);
}

static void test_merges_inside_and_between_shards(void **state)
{
    struct world *w = *state;
    begin_operation(w);
    samples_link(w, ANN, BEN);
    samples_link(w, ANN, CHEN);
    END_OPERATION(w, merge);
    assert_int_equal(world_view(w, 0, id_of(w, BEN))->id, world_view(w, 0, id_of(w, CHEN))->id);
}

static void test_unlink(void **state)
{
    struct world *w = *state;
    begin_operation(w);
    unlink_people(w, ANN, ANN + 3);
    END_OPERATION(w, unlink);
}

static void test_undo(void **state)
{
    struct world *w = *state;
    import_settle(w);
    begin_operation(w);
    assert_int_equal(import_decide_undo(w, samples.import).status, REPLY_OK);
    import_sync(w);
    import_settle(w);
    const struct command end = {
        .type = COMMAND_IMPORT_UNDO, .import = samples.import, .forever = true};
    assert_int_equal(world_run_at(w, 0, &end).status, REPLY_OK);
    END_OPERATION(w, undo);
}

static bool is_named(struct world *w, unsigned person)
{
    char text[32];
    (void)snprintf(text, sizeof text, "order-%u-", person);
    return store_has_text(w->stores[0], text, "") || store_has_text(w->stores[1], text, "");
}

static void test_erase(void **state)
{
    struct world *w = *state;
    assert_true(is_named(w, ANN) && is_named(w, ANN + 3));
    begin_operation(w);
    samples_erase(w, ANN);
    END_OPERATION(w, erase);
    assert_false(is_named(w, ANN) || is_named(w, ANN + 3));
}

/* --- split --- */

struct division {
    struct store *sides[2];
    enum kind kind;
    size_t lost, shared, rows;
};

static bool find_on_sides(void *ctx, struct bytes key, struct bytes value)
{
    struct division *l = ctx;
    if (kind_of_key(key) != l->kind)
        return true;
    int n = store_get(l->sides[0], key, &value) + store_get(l->sides[1], key, &value);
    l->rows++;
    l->lost += n == 0;
    l->shared += n == 2;
    return true;
}

static bool is_split_as_listed(const struct kind_info *k, struct store *was, struct store *parent,
                               struct store *child)
{
    struct division l = {{parent, child}, .kind = k->kind};
    store_scan(was, kind_key(k->kind), find_on_sides, &l);
    bool is_kept = has_same_rows(k, was, parent) && has_same_rows(k, was, child);
    switch (k->split) {
    case KIND_SPLIT_NOTHING:
        return is_kept;
    case KIND_SPLIT_OWN:
        return !is_kept && l.shared == l.rows;
    case KIND_SPLIT_SHARD_0:
        return has_same_rows(k, was, parent) && rows_in(k, child) == 0;
    case KIND_SPLIT_FOLLOWS: /* a barrier's table and a buyer's count may be needed on both sides */
        return l.lost == 0 && l.shared < l.rows;
    case KIND_SPLIT_HANDLER:
        return l.lost == 0 && l.shared == 0 && l.rows > 0;
    }
    return false;
}

static void test_split(void **state)
{
    struct world *w = *state;
    struct store *was = copy_of(w->stores[0], NULL);
    split_now(w, 0, 2);
    split_prune(w, 0);
    split_prune(w, 2);
    for (const struct kind_info *k = KINDS; k < KINDS + KIND_COUNT; k++) {
        expect(is_split_as_listed(k, was, w->stores[0], w->stores[2]), k,
               "a split does not do what its column says");
    }
    store_close(was);
    assert_int_equal(n_wrong, 0);
    world_check(w);
}

/* --- restore --- */

/* Into `n` shards. Each takes from both old ones, whose slots it may not share. */
static void restore(struct world *w, unsigned n, struct store **out)
{
    struct cluster_map *map = arena_alloc(&w->arena, sizeof *map);
    struct machine_walk walk = {go_on, &(uint64_t){0}};
    struct error err;
    struct reply r;
    import_settle(w); /* as a restore does, so that nothing is under way */
    w->config->n_shards = n;
    cluster_map_init(map, w->config);
    for (unsigned i = 0; i < n; i++) {
        struct machine_options o = {.store = new_store(NULL), .map = map, .shard = (shard_id)i};
        if (machine_reshard(&o, w->machines, 2, &walk, &err) != ERR_OK)
            fail_msg("%s", err.msg);
        struct machine *m = open_machine(w, map, i, out[i] = o.store);
        assert_true(machine_check(m, NULL, &w->arena, &r));
        assert_int_equal(r.n_counts, 0);
        machine_close(m);
    }
}

static bool is_restored_as_listed(const struct kind_info *k, const struct world *w,
                                  struct store *const *stores, unsigned n)
{
    size_t rows = 0, copies = 0;
    for (unsigned i = 0; i < n; i++) {
        rows += rows_in(k, stores[i]);
        copies += has_same_rows(k, w->stores[0], stores[i]);
    }
    if (k->restore == KIND_RESTORE_LEFT_OUT)
        return rows == 0;
    if (k->restore == KIND_RESTORE_COPIED)
        return copies == n;
    if (k->owner == KIND_OWNER_SHARD_0)
        return has_same_rows(k, w->stores[0], stores[0]) && rows == rows_in(k, stores[0]);
    /* All that a handler deals out arrives. Only the tables of barriers get to several shards. */
    if (k->restore == KIND_RESTORE_HANDLER && k->owner != KIND_OWNER_SHARD)
        return n == 1 ? rows == rows_in_world(k, w) : rows >= rows_in_world(k, w);
    return rows > 0;
}

static void test_restore_into_other_shards(void **state)
{
    struct world *w = *state;
    struct store *stores[3];
    for (unsigned n = 1; n <= 3; n += 2) {
        restore(w, n, stores);
        for (const struct kind_info *k = KINDS; k < KINDS + KIND_COUNT; k++) {
            expect(is_restored_as_listed(k, w, stores, n), k,
                   "a restore does not do what its column says");
        }
        for (unsigned i = 0; i < n; i++)
            store_close(stores[i]);
    }
    assert_int_equal(n_wrong, 0);
}

static void test_a_restore_keeps_the_use_of_allowances(void **state)
{
    const struct kind_info *k = &KINDS[KIND_PLACE_ALLOWANCES];
    (void)state;
    struct samples s = samples_open(RULES_SERVED);
    struct store *one;
    restore(s.w, 1, &one);
    assert_int_equal(rows_in_world(k, s.w), 1);
    assert_int_equal(rows_in(k, one), 1);
    store_close(one);
    samples_close(&s);
}

/* --- check --- */

static struct store_page keys_of(struct world *w, const struct kind_info *k, struct store *s)
{
    struct store_page all = store_keys(s, kind_key(k->kind), bytes_of(NULL, 0), 4096, &w->arena);
    struct store_page own = {all.keys, 0};
    for (size_t i = 0; i < all.n; i++) {
        if (kind_of_key(all.keys[i]) == k->kind)
            own.keys[own.n++] = all.keys[i];
    }
    return own;
}

static void test_check_misses_rows_unless_it_only_verifies_checksums(void **state)
{
    struct world *w = *state;
    for (const struct kind_info *k = KINDS; k < KINDS + KIND_COUNT; k++) {
        struct store *s = copy_of(w->stores[0], NULL);
        struct machine *m = open_machine(w, w->map, 0, s);
        struct store_page page = keys_of(w, k, s);
        struct reply r;
        for (size_t i = 0; i < page.n; i++)
            store_del(s, page.keys[i]);
        assert_true(machine_check(m, NULL, &w->arena, &r));
        expect((r.n_counts == 0) == (k->check == KIND_CHECK_CHECKSUM), k,
               r.n_counts ? "the check misses its rows" : "the check passes without its rows");
        machine_close(m);
        store_close(s);
    }
    assert_int_equal(n_wrong, 0);
}

/* In a file of runs, a short row is its key, a checksum, the byte 1 and its value. */
static size_t flip_checksum(struct bytes key, struct bytes value, uint8_t *file, size_t size)
{
    size_t hits = 0;
    for (uint8_t *p = file; p + key.len + 5 + value.len <= file + size; p++) {
        if (*p == key.data[0] && bytes_equal(bytes_of(p, key.len), key) && p[key.len + 4] == 1 &&
            bytes_equal(bytes_of(p + key.len + 5, value.len), value)) {
            p[key.len] ^= 1;
            hits++;
        }
    }
    return hits;
}

static bool has_wrong_checksum(const struct reply *r)
{
    char text[256];
    for (size_t i = 0; i < r->n_counts; i++) {
        (void)snprintf(text, sizeof text, "%.*s", (int)r->counts[i].value.len,
                       (const char *)r->counts[i].value.data);
        if (strstr(text, "the checksum of"))
            return true;
    }
    return false;
}

static void damage_each_kind(struct world *w, unsigned shard, struct store *s, uint8_t *file,
                             size_t size)
{
    for (const struct kind_info *k = KINDS; k < KINDS + KIND_COUNT; k++) {
        struct store_page page = keys_of(w, k, w->stores[shard]);
        struct store *view;
        struct bytes value;
        struct reply r;
        uint64_t walked = 0;
        if (page.n == 0 || (shard > 0 && rows_in(k, w->stores[0]) > 0))
            continue;
        assert_true(store_get(w->stores[shard], page.keys[0], &value));
        assert_int_equal(store_view_open(s, &view, NULL), ERR_OK);
        struct machine *m = open_machine(w, w->map, shard, view);
        expect(flip_checksum(page.keys[0], value, file, size) > 0, k, "its sample is too long");
        assert_true(machine_check(m, &(struct machine_walk){go_on, &walked}, &w->arena, &r));
        expect(has_wrong_checksum(&r), k, "the check passes a damaged row");
        expect(walked == store_rows(view), k, "the check does not read each row once");
        (void)flip_checksum(page.keys[0], value, file, size);
        machine_close(m);
        store_close(view);
    }
}

static void test_check_finds_a_damaged_row_of_each_kind(void **state)
{
    struct world *w = *state;
    for (unsigned shard = 0; shard < w->map->n_shards; shard++) {
        char *folder = tempdir_make();
        struct store *s = copy_of(w->stores[shard], folder);
        store_freeze(s, 1);
        assert_int_equal(store_write_frozen(s, NULL), ERR_OK);
        store_release_frozen(s);
        int fd = open(tempdir_path(folder, "runs-1.mdb"), O_RDWR | O_CLOEXEC);
        size_t size = (size_t)lseek(fd, 0, SEEK_END);
        uint8_t *file = mmap(NULL, size, PROT_READ | PROT_WRITE, MAP_SHARED, fd, 0);
        assert_true(file != MAP_FAILED);
        damage_each_kind(w, shard, s, file, size);
        assert_int_equal(munmap(file, size) | close(fd), 0);
        store_close(s);
        tempdir_remove(folder);
    }
    assert_int_equal(n_wrong, 0);
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)
    const struct CMUnitTest tests[] = {
        TEST(test_each_kind_has_a_sample_at_its_owner),
        cmocka_unit_test(test_a_kind_begins_with_its_rules),
        TEST(test_merges_inside_and_between_shards),
        TEST(test_unlink),
        TEST(test_undo),
        TEST(test_erase),
        TEST(test_split),
        TEST(test_restore_into_other_shards),
        cmocka_unit_test(test_a_restore_keeps_the_use_of_allowances),
        TEST(test_check_misses_rows_unless_it_only_verifies_checksums),
        TEST(test_check_finds_a_damaged_row_of_each_kind),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
