/* An archive in a folder: its keys, its objects, and damage to them. */
#include "archive_rig.h"

#include <file_search.h>
#include <tempdir.h>

#include <errno.h>
#include <signal.h>
#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <sys/time.h>
#include <unistd.h>

#define OTHER_KEY "00112233445566778899aabbccddeeff00112233445566778899AABBCCDDEEFF"
static const struct stem SERIES = {0, 0};

static void expect(const struct rig *r, enum error_code rc, enum error_code code, const char *text)
{
    if (rc != code || !strstr(r->err.msg, text))
        fail_msg("%s: %s", error_name(rc), r->err.msg);
}

static unsigned mode_of(const char *path)
{
    struct stat st;
    assert_int_equal(stat(path, &st), 0);
    return st.st_mode & 0777;
}

static void fill(struct rig *r)
{
    assert_int_equal(rig_base(r, 1, 10, 20), ERR_OK);
    for (uint64_t i = 0; i < 5; i++)
        assert_int_equal(rig_round(r, 11 + 10 * i, 20 + 10 * i, 21 + 10 * i, 30 + 10 * i), ERR_OK);
}

static enum error_code restore(struct rig *r)
{
    uint64_t ends[RIG_SHARDS];
    return rig_restore(r, 0, 1, ends);
}

static struct archive_verified verified(struct rig *r)
{
    struct archive_verified v;
    assert_int_equal(archive_verify(r->archive, NULL, &v, &r->err), ERR_OK);
    return v;
}

static void test_a_large_copy_comes_back(void **state)
{
    struct rig *r = *state;
    struct buf in = {0}, out = {0};
    size_t size = (16 << 20) + 5;
    memset(buf_reserve(&in, size), 'x', size);
    in.len = size;
    for (size_t at = 0; at < size - 200000; at += 3 << 20)
        randombytes_buf(in.data + at, 200000);
    rig_write(r->copy, buf_bytes(&in));
    assert_int_equal(rig_base(r, 1, 10, 20), ERR_OK);

    struct archive_base b;
    _Atomic uint64_t done = 0;
    const char *path = tempdir_path(r->dir, "out");
    assert_int_equal(archive_get_base(r->archive, 0, 1, &b, &r->err), ERR_OK);
    assert_int_equal(archive_get_copy(r->archive, &b, 1, path, &done, &r->err), ERR_OK);
    rig_read(path, &out);
    assert_true(bytes_equal(buf_bytes(&in), buf_bytes(&out)));
    assert_int_equal(done, size);
    assert_int_equal(b.copies[1].bytes, size);
    assert_in_range(b.copies[1].stored_bytes, 1000000, size / 8);

    struct name piece = name_of_piece(stem_of(&b), 1, b.copies[1].token, 3);
    assert_int_equal(unlink(path), 0);
    assert_int_equal(unlink(rig_file(r, piece.text)), 0);
    expect(r, archive_get_copy(r->archive, &b, 1, path, NULL, &r->err), ERR_CORRUPT, piece.text);
    assert_int_not_equal(access(path, F_OK), 0);
    assert_int_equal(verified(r).damaged, 1);
    archive_base_free(&b);
    buf_free(&in);
    buf_free(&out);
}

static void test_files_are_private(void **state)
{
    struct rig *r = *state;
    struct archive_base b;
    fill(r);
    assert_int_equal(mode_of(r->key), 0600);
    assert_int_equal(mode_of(r->url), 0700);
    assert_int_equal(mode_of(rig_file(r, name_of_rounds(SERIES, 1).text)), 0700);
    assert_int_equal(mode_of(rig_file(r, name_of_round(SERIES, 1).text)), 0600);
    assert_int_equal(archive_get_base(r->archive, 0, 1, &b, &r->err), ERR_OK);
    assert_false(file_has(rig_file(r, name_of_piece(stem_of(&b), 0, b.copies[0].token, 0).text),
                          bytes_of_str("rows of")));
    archive_base_free(&b);
}

static void damage_every_byte(struct rig *r)
{
    struct buf sealed = {0}, out = {0};
    archive_seal(r->archive, "plan", bytes_of_str("a text"), &sealed);
    for (size_t i = 0; i < sealed.len; i++) {
        assert_int_equal(archive_unseal(r->archive, "plan", bytes_of(sealed.data, i), &out, NULL),
                         ERR_CORRUPT);
        sealed.data[i] ^= 4;
        assert_int_equal(archive_unseal(r->archive, "plan", buf_bytes(&sealed), &out, NULL),
                         ERR_CORRUPT);
        sealed.data[i] ^= 4;
    }
    assert_int_equal(archive_unseal(r->archive, "plam", buf_bytes(&sealed), &out, NULL),
                     ERR_CORRUPT);
    assert_int_equal(archive_unseal(r->archive, "plan", buf_bytes(&sealed), &out, NULL), ERR_OK);
    assert_true(bytes_equal(buf_bytes(&out), bytes_of_str("a text")));
    buf_free(&sealed);
    buf_free(&out);
}

static void make_plain(struct rig *r)
{
    (void)snprintf(r->url, sizeof r->url, "%s/plain", r->dir);
    struct archive_options o = rig_options(r);
    o.is_plain = true;
    assert_int_equal(rig_reopen(r, o), ERR_OK);
}

static void test_every_byte_is_checked(void **state)
{
    damage_every_byte(*state);
    make_plain(*state);
    damage_every_byte(*state);
}

static void test_an_object_cut_between_chunks_is_damaged(void **state)
{
    struct rig *r = *state;
    static uint8_t noise[100000];
    struct buf sealed = {0}, out = {0};
    randombytes_buf(noise, sizeof noise);
    archive_seal(r->archive, "x", bytes_of(noise, sizeof noise), &sealed);
    sealed.len = OBJECT_HEAD_BYTES + 24 + 65536 + 17;
    expect(r, archive_unseal(r->archive, "x", buf_bytes(&sealed), &out, &r->err), ERR_CORRUPT,
           "cut short");
    buf_reset(&sealed);
    object_seal(archive_id(r->archive), NULL, "x", bytes_of_str("forged"), &sealed);
    expect(r, archive_unseal(r->archive, "x", buf_bytes(&sealed), &out, &r->err), ERR_CORRUPT,
           "not encrypted");
    buf_free(&sealed);
    buf_free(&out);
}

static void test_a_wrong_key_or_cluster_is_refused(void **state)
{
    struct rig *r = *state;
    struct archive_options o = rig_options(r);
    o.cluster = "other";
    expect(r, rig_reopen(r, o), ERR_MISMATCH, "'shop', not to 'other'");
    o.cluster = NULL;
    o.is_plain = true;
    expect(r, rig_reopen(r, o), ERR_DENIED, "leave out --plain");
    o.is_plain = false;
    assert_int_equal(rig_reopen(r, o), ERR_OK);
    assert_string_equal(archive_cluster(r->archive), "shop");
    rig_write(r->key, bytes_of_str(OTHER_KEY));
    expect(r, rig_reopen(r, o), ERR_DENIED, "wrong key");
    rig_write(r->key, bytes_of_str("# a comment\n\n" OTHER_KEY "0\n"));
    expect(r, rig_reopen(r, o), ERR_DENIED, "line 3 is not a key");
    assert_null(strstr(r->err.msg, "0011"));
    assert_int_equal(unlink(r->key), 0);
    expect(r, rig_reopen(r, o), ERR_DENIED, "needs its key file");
    assert_int_not_equal(access(r->key, F_OK), 0);
}

static void test_a_plain_archive_must_be_asked_for(void **state)
{
    struct rig *r = *state;
    make_plain(r);
    fill(r);
    struct archive_options o = rig_options(r);
    o.may_write = false;
    expect(r, rig_reopen(r, o), ERR_DENIED, "add --plain");
    assert_int_equal(unlink(r->key), 0);
    expect(r, rig_reopen(r, rig_options(r)), ERR_DENIED, "add --plain");
    assert_int_equal(rig_reopen(r, o), ERR_OK);
    assert_int_equal(rig_check_list(r), 1);
    expect(r, rig_round(r, 61, 62, 71, 72), ERR_USAGE, "only for reading");
}

static void test_keys_rotate(void **state)
{
    struct rig *r = *state;
    struct buf old = {0}, both = {0};
    fill(r);
    rig_read(r->key, &old);
    buf_put(&both, " " OTHER_KEY " # new\r\n", sizeof OTHER_KEY + 8);
    buf_put(&both, old.data, old.len);
    rig_write(r->key, buf_bytes(&both));
    assert_int_equal(rig_reopen(r, rig_options(r)), ERR_OK);
    assert_int_equal(rig_base(r, 2, 60, 70), ERR_OK);
    assert_int_equal(rig_round(r, 61, 80, 71, 80), ERR_OK);
    assert_int_equal(rig_check_list(r), 2);

    rig_write(r->key, bytes_of_str(OTHER_KEY));
    assert_int_equal(rig_reopen(r, rig_options(r)), ERR_OK);
    expect(r, restore(r), ERR_DENIED, "add it to the key file");
    rig_write(r->key, buf_bytes(&both));
    assert_int_equal(rig_reopen(r, rig_options(r)), ERR_OK);
    assert_int_equal(archive_prune(r->archive, 750, &r->err), ERR_OK);
    rig_write(r->key, bytes_of_str(OTHER_KEY));
    assert_int_equal(rig_reopen(r, rig_options(r)), ERR_OK);
    assert_int_equal(rig_check_list(r), 1);
    assert_int_equal(verified(r).damaged, 0);
    buf_free(&old);
    buf_free(&both);
}

static void test_the_key_stays_outside(void **state)
{
    struct rig *r = *state;
    assert_int_equal(symlink(r->url, tempdir_path(r->dir, "link")), 0);
    (void)snprintf(r->url, sizeof r->url, "file://%s/deep/archive/new/", r->dir);
    (void)snprintf(r->key, sizeof r->key, "%s/link/new/./sub/key", r->dir);
    expect(r, rig_reopen(r, rig_options(r)), ERR_USAGE, "inside the archive's folder");
    assert_int_not_equal(access(r->key, F_OK), 0);
    (void)snprintf(r->key, sizeof r->key, "%s/link/new.key", r->dir);
    assert_int_equal(rig_reopen(r, rig_options(r)), ERR_OK);
}

static void test_absent_archives(void **state)
{
    struct rig *r = *state;
    struct archive_options o = rig_options(r);
    fill(r);
    assert_int_equal(unlink(rig_file(r, NAME_LABEL)), 0);
    expect(r, rig_reopen(r, o), ERR_CORRUPT, "is missing, but bases/ has backups");
    o.url = tempdir_path(r->dir, "none");
    o.may_write = false;
    expect(r, rig_reopen(r, o), ERR_NOT_FOUND, "there is no archive");
    assert_int_not_equal(access(o.url, F_OK), 0);
    o.url = "ftp://user:secret@127.0.0.1/x";
    expect(r, rig_reopen(r, o), ERR_USAGE, "must be a path");
    assert_null(strstr(r->err.msg, "secret"));
}

static void test_a_lost_round_is_damage_and_a_gap_is_not(void **state)
{
    struct rig *r = *state;
    uint64_t ends[RIG_SHARDS];
    fill(r);
    assert_int_equal(rig_round(r, 61, 90, 81, 90), ERR_OK);
    assert_int_equal(rig_restore(r, 0, 1, ends), ERR_OK);
    assert_int_equal(ends[0], 60);
    assert_int_equal(verified(r).gaps, 1);
    assert_int_equal(verified(r).damaged, 0);

    struct name third = name_of_round(SERIES, 3), fourth = name_of_round(SERIES, 4);
    assert_int_equal(rename(rig_file(r, fourth.text), rig_file(r, third.text)), 0);
    expect(r, restore(r), ERR_CORRUPT, third.text);
    assert_int_equal(verified(r).damaged, 2);
    assert_int_equal(unlink(rig_file(r, third.text)), 0);
    expect(r, restore(r), ERR_CORRUPT, "003 is missing");
}

static void test_a_later_base_shows_lost_last_rounds(void **state)
{
    struct rig *r = *state;
    struct archive_span *spans;
    size_t n;
    fill(r);
    assert_int_equal(rig_base(r, 2, 60, 70), ERR_OK);
    assert_int_equal(unlink(rig_file(r, name_of_round(SERIES, 5).text)), 0);
    expect(r, archive_list(r->archive, &spans, &n, &r->err), ERR_CORRUPT, "005 is missing");
    assert_int_equal(verified(r).damaged, 1);
    /* The number must not be used again: the base would skip that round. */
    assert_int_equal(rig_reopen(r, rig_options(r)), ERR_OK);
    expect(r, rig_round(r, 51, 80, 61, 80), ERR_CORRUPT, "005 is missing");
}

/* Returns a bit for each base that the listing calls damaged. All others must restore. */
static unsigned damaged_bases(struct rig *r, size_t n_expected)
{
    struct archive_span *spans;
    size_t n;
    unsigned bits = 0;
    assert_int_equal(archive_list(r->archive, &spans, &n, &r->err), ERR_OK);
    assert_int_equal(n, n_expected);
    for (size_t i = 0; i < n; i++) {
        uint64_t ends[RIG_SHARDS];
        bits |= (unsigned)spans[i].is_damaged << i;
        assert_int_equal(spans[i].to_ms < spans[i].from_ms, spans[i].is_damaged);
        if (!spans[i].is_damaged)
            assert_int_equal(rig_restore(r, spans[i].generation, spans[i].base, ends), ERR_OK);
    }
    free(spans);
    return bits;
}

static void test_old_damage_blocks_neither_newer_bases_nor_pruning(void **state)
{
    struct rig *r = *state;
    struct buf intact = {0};
    struct archive_span *spans;
    size_t n;
    fill(r);
    assert_int_equal(rig_base(r, 2, 40, 50), ERR_OK);
    const struct name old[] = {name_of_base((struct stem){0, 1}), name_of_round(SERIES, 1)};
    for (size_t i = 0; i < 2; i++) {
        rig_read(rig_file(r, old[i].text), &intact);
        rig_write(rig_file(r, old[i].text), bytes_of_str("rot"));
        assert_int_equal(damaged_bases(r, 2), 1);
        assert_int_equal(archive_prune(r->archive, 300, &r->err), ERR_OK);
        rig_write(rig_file(r, old[i].text), buf_bytes(&intact));
        assert_int_equal(damaged_bases(r, 2), 0);
    }
    struct name newest = name_of_base((struct stem){0, 2});
    rig_write(rig_file(r, newest.text), bytes_of_str("rot"));
    expect(r, archive_list(r->archive, &spans, &n, &r->err), ERR_CORRUPT, newest.text);

    r->generation = 7;
    assert_int_equal(rig_base(r, 3, 100, 100), ERR_OK);
    assert_int_equal(rig_round(r, 101, 110, 101, 110), ERR_OK);
    assert_int_equal(damaged_bases(r, 3), 2);
    assert_int_equal(archive_prune(r->archive, 1000, &r->err), ERR_OK);
    assert_int_equal(damaged_bases(r, 1), 0);
    assert_int_not_equal(access(rig_file(r, name_of_series(SERIES).text), F_OK), 0);
    assert_int_not_equal(access(rig_file(r, name_of_copies((struct stem){0, 2}).text), F_OK), 0);
    buf_free(&intact);
}

static void read_without(struct rig *r, struct archive_options o, const char *name)
{
    struct buf intact = {0};
    uint64_t id = archive_id(r->archive);
    rig_read(rig_file(r, name), &intact);
    rig_write(rig_file(r, name), bytes_of_str("rot"));
    for (size_t i = 0; i < 2; i++) {
        o.may_write = true;
        assert_int_not_equal(rig_reopen(r, o), ERR_OK);
        o.may_write = false;
        o.cluster = "other";
        expect(r, rig_reopen(r, o), ERR_MISMATCH, "'shop', not to 'other'");
        o.cluster = "shop";
        assert_int_equal(rig_reopen(r, o), ERR_OK);
        assert_int_equal(archive_id(r->archive), id);
        assert_int_equal(rig_check_list(r), 1);
        assert_int_equal(verified(r).damaged, 1);
        (void)unlink(rig_file(r, name));
    }
    rig_write(rig_file(r, name), buf_bytes(&intact));
    buf_free(&intact);
}

static void test_a_reader_does_without_the_label(void **state)
{
    struct rig *r = *state;
    struct archive_options o = rig_options(r);
    fill(r);
    read_without(r, o, name_of_key(archive_id(r->archive), r->archive->keys.keys[0].id).text);
    read_without(r, o, NAME_LABEL);
    o.may_write = false;
    rig_write(r->key, bytes_of_str(OTHER_KEY));
    expect(r, rig_reopen(r, o), ERR_DENIED, "wrong key");

    make_plain(r);
    fill(r);
    o.is_plain = true;
    read_without(r, o, NAME_LABEL);
    assert_int_equal(unlink(rig_file(r, NAME_LABEL)), 0);
    o.is_plain = false;
    assert_int_equal(rig_reopen(r, o), ERR_CORRUPT);
}

/* EPERM: there are no links, as on many CIFS shares. EEXIST: NFS has repeated the call. */
static int link_fault;
/* NOLINTBEGIN(*-reserved-identifier): the linker's names */
int __real_link(const char *from, const char *to);
int __wrap_link(const char *from, const char *to);
/* NOLINTEND(*-reserved-identifier) */

int __wrap_link(const char *from, const char *to)
{
    int rc = link_fault == EPERM ? -1 : __real_link(from, to);
    if (link_fault)
        errno = link_fault;
    return link_fault ? -1 : rc;
}

static void test_links_may_fail_as_on_network_folders(void **state)
{
    struct rig *r = *state;
    for (r->generation = 0; r->generation < 2; r->generation++) {
        link_fault = r->generation ? EEXIST : EPERM;
        fill(r);
        expect(r, rig_base(r, 1, 10, 20), ERR_CONFLICT, "exists already");
    }
    link_fault = 0;
    assert_int_equal(rig_check_list(r), 2);
}

static void test_foreign_objects_are_noticed(void **state)
{
    struct rig *r = *state;
    struct buf foreign = {0};
    struct name second = name_of_round(SERIES, 2);
    fill(r);
    rig_read(rig_file(r, second.text), &foreign);
    (void)snprintf(r->url, sizeof r->url, "%s/second", r->dir);
    assert_int_equal(rig_reopen(r, rig_options(r)), ERR_OK);
    fill(r);
    rig_write(rig_file(r, second.text), buf_bytes(&foreign));
    expect(r, restore(r), ERR_MISMATCH, "belongs to another archive");
    r->generation = 7;
    fill(r);
    rig_read(rig_file(r, name_of_round((struct stem){7, 0}, 2).text), &foreign);
    rig_write(rig_file(r, second.text), buf_bytes(&foreign));
    expect(r, restore(r), ERR_CORRUPT, "under another name");
    buf_free(&foreign);
}

static void test_a_late_writer_does_not_take_the_logs_back(void **state)
{
    struct rig *r = *state;
    struct archive_point ends[RIG_SHARDS];
    assert_int_equal(rig_round(r, 21, 30, 31, 40), ERR_OK);
    expect(r, rig_round(r, 11, 15, 31, 45), ERR_CONFLICT, "later entries of shard 0");
    assert_int_equal(archive_get_ends(r->archive, 0, RIG_SHARDS, ends, &r->err), ERR_OK);
    assert_true(ends[0].index == 30 && ends[1].index == 40);
}

static void test_a_second_writer_and_another_history_are_refused(void **state)
{
    struct rig *r = *state, other = *r;
    fill(r);
    other.archive = NULL;
    assert_int_equal(rig_reopen(&other, rig_options(r)), ERR_OK);
    assert_int_equal(rig_round(&other, 61, 65, 71, 75), ERR_OK);
    archive_close(other.archive);
    expect(r, rig_round(r, 61, 62, 71, 72), ERR_CONFLICT, "only one backup");

    struct archive_part parts[] = {{.first = 4, .last = {3, 99999, 0, 0}}, {0}};
    struct archive_round round = {0, 0, RIG_SHARDS, parts, ARCHIVE_WRITER_SINGLE};
    expect(r, archive_put_round(r->archive, &round, &r->err), ERR_MISMATCH, "founded anew");
    round.n_shards = 1;
    expect(r, archive_put_round(r->archive, &round, &r->err), ERR_CONFLICT, "2 shards, not 1");
    struct archive_point end;
    expect(r, archive_get_ends(r->archive, 0, 1, &end, &r->err), ERR_MISMATCH, "2 shards, not 1");
    assert_int_equal(rig_check_list(r), 1);
}

static void test_pruning_leaves_other_files(void **state)
{
    struct rig *r = *state;
    static const char *const theirs[] = {"notes.txt", "bases/notes", "copies/old/1",
                                         "copies/0000000000-000000000000001/notes",
                                         "rounds/0000000000-000000000000000/0000000/001.bak"};
    const char *abandoned = ".oneid-unfinished-0123456789abcdef";
    fill(r);
    for (size_t i = 0; i < sizeof theirs / sizeof *theirs; i++)
        rig_write(rig_file(r, theirs[i]), bytes_of_str("theirs"));
    rig_write(rig_file(r, abandoned), bytes_of_str("half"));
    assert_int_equal(utimes(rig_file(r, abandoned), (struct timeval[2]){0}), 0);
    r->generation = 7;
    assert_int_equal(rig_base(r, 2, 100, 100), ERR_OK);
    assert_int_equal(rig_round(r, 101, 110, 101, 110), ERR_OK);
    assert_int_equal(archive_prune(r->archive, 1000, &r->err), ERR_OK);
    assert_int_equal(rig_check_list(r), 1);
    for (size_t i = 0; i < sizeof theirs / sizeof *theirs; i++)
        assert_int_equal(access(rig_file(r, theirs[i]), F_OK), 0);
    assert_int_not_equal(access(rig_file(r, abandoned), F_OK), 0);
    assert_int_not_equal(access(rig_file(r, name_of_round(SERIES, 5).text), F_OK), 0);
}

static size_t bases_after_pruning(struct rig *r, uint32_t generation)
{
    struct archive_span *spans;
    size_t n, count = 0;
    assert_int_equal(archive_prune(r->archive, 100000, &r->err), ERR_OK);
    assert_int_equal(archive_list(r->archive, &spans, &n, &r->err), ERR_OK);
    for (size_t i = 0; i < n; i++)
        count += spans[i].generation == generation && spans[i].from_ms <= spans[i].to_ms;
    free(spans);
    return count;
}

static bool has_rounds(struct rig *r, uint32_t generation)
{
    return access(rig_file(r, name_of_round((struct stem){generation, 0}, 1).text), F_OK) == 0;
}

static void test_rounds_without_a_base_stay_while_one_may_come(void **state)
{
    struct rig *r = *state;
    fill(r);
    r->generation = 7;
    assert_int_equal(rig_round(r, 31, 40, 31, 40), ERR_OK);
    assert_int_equal(archive_prune(r->archive, rig_point(39).clock_ms, &r->err), ERR_OK);
    assert_true(has_rounds(r, 7));
    assert_int_equal(rig_round(r, 41, 100, 41, 100), ERR_OK); /* it outlasts generation 0 */
    assert_int_equal(archive_prune(r->archive, rig_point(200).clock_ms, &r->err), ERR_OK);
    assert_true(has_rounds(r, 7));
}

static void test_a_side_line_does_not_push_out_the_main_lines_last_backup(void **state)
{
    struct rig *r = *state;
    fill(r);
    r->generation = 7; /* it ends before generation 0 */
    assert_int_equal(rig_base(r, 2, 30, 30), ERR_OK);
    assert_int_equal(rig_round(r, 31, 40, 31, 40), ERR_OK);
    assert_int_equal(bases_after_pruning(r, 0), 1);
    assert_int_equal(bases_after_pruning(r, 7), 0);
    assert_false(has_rounds(r, 7));
    r->generation = 8; /* it outlasts generation 0, and takes another base */
    assert_int_equal(rig_base(r, 3, 50, 50), ERR_OK);
    assert_int_equal(rig_round(r, 51, 100, 51, 100), ERR_OK);
    assert_int_equal(rig_base(r, 900, 90, 90), ERR_OK);
    assert_int_equal(bases_after_pruning(r, 8), 2);
    assert_int_equal(bases_after_pruning(r, 0), 1);
    r->generation = 9; /* it follows both */
    assert_int_equal(rig_base(r, 2000, 200, 200), ERR_OK);
    assert_int_equal(rig_round(r, 201, 210, 201, 210), ERR_OK);
    assert_int_equal(bases_after_pruning(r, 0), 0);
    assert_int_equal(rig_check_list(r), 1);
}

static void test_a_failed_write_leaves_nothing(void **state)
{
    struct rig *r = *state;
    struct rlimit old, small;
    struct names top = {0};
    fill(r);
    assert_int_equal(getrlimit(RLIMIT_FSIZE, &old), 0);
    small = (struct rlimit){50, old.rlim_max};
    (void)signal(SIGXFSZ, SIG_IGN);
    assert_int_equal(setrlimit(RLIMIT_FSIZE, &small), 0);
    enum error_code rc = rig_round(r, 61, 70, 71, 80);
    assert_int_equal(setrlimit(RLIMIT_FSIZE, &old), 0);
    expect(r, rc, ERR_IO, "0000000/006");
    assert_int_equal(bucket_list(r->archive->bucket, "", &top, &r->err), ERR_OK);
    assert_int_equal(top.n, 5);
    free(top.items);
    assert_int_equal(rig_round(r, 61, 70, 71, 80), ERR_OK);
    assert_int_equal(verified(r).rounds, 6);
}

static void test_a_salvage_has_its_own_rounds(void **state)
{
    struct rig *r = *state;
    uint64_t ends[RIG_SHARDS];
    struct archive_point points[RIG_SHARDS];
    fill(r);
    r->salvage = 9;
    assert_int_equal(rig_round(r, 56, 99, 1, 0), ERR_OK);
    assert_int_equal(rig_base(r, 9, 55, 0), ERR_OK);
    assert_int_equal(archive_prune(r->archive, 100000, &r->err), ERR_OK);
    assert_int_equal(rig_check_list(r), 2);
    assert_int_equal(rig_restore(r, 0, 9, ends), ERR_OK);
    assert_true(ends[0] == 99 && ends[1] == 0);
    assert_int_equal(archive_get_ends(r->archive, 0, RIG_SHARDS, points, &r->err), ERR_OK);
    assert_true(points[0].index == 60 && points[1].index == 70);
    assert_int_equal(verified(r).damaged, 0);
}

static void test_a_throttled_write_can_be_stopped(void **state)
{
    struct rig *r = *state;
    atomic_bool is_stopped = false;
    struct archive_options o = rig_options(r);
    o.bytes_per_second = 1;
    o.is_stopped = &is_stopped;
    assert_int_equal(rig_reopen(r, o), ERR_OK);
    assert_int_equal(rig_round(r, 1, 2, 1, 2), ERR_OK);
    is_stopped = true;
    assert_int_equal(rig_round(r, 3, 4, 3, 4), ERR_CANCELLED);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        RIG_TEST(test_a_large_copy_comes_back),
        RIG_TEST(test_files_are_private),
        RIG_TEST(test_every_byte_is_checked),
        RIG_TEST(test_an_object_cut_between_chunks_is_damaged),
        RIG_TEST(test_a_wrong_key_or_cluster_is_refused),
        RIG_TEST(test_a_plain_archive_must_be_asked_for),
        RIG_TEST(test_keys_rotate),
        RIG_TEST(test_the_key_stays_outside),
        RIG_TEST(test_absent_archives),
        RIG_TEST(test_a_lost_round_is_damage_and_a_gap_is_not),
        RIG_TEST(test_a_later_base_shows_lost_last_rounds),
        RIG_TEST(test_old_damage_blocks_neither_newer_bases_nor_pruning),
        RIG_TEST(test_a_reader_does_without_the_label),
        RIG_TEST(test_links_may_fail_as_on_network_folders),
        RIG_TEST(test_foreign_objects_are_noticed),
        RIG_TEST(test_a_late_writer_does_not_take_the_logs_back),
        RIG_TEST(test_a_second_writer_and_another_history_are_refused),
        RIG_TEST(test_pruning_leaves_other_files),
        RIG_TEST(test_rounds_without_a_base_stay_while_one_may_come),
        RIG_TEST(test_a_side_line_does_not_push_out_the_main_lines_last_backup),
        RIG_TEST(test_a_failed_write_leaves_nothing),
        RIG_TEST(test_a_salvage_has_its_own_rounds),
        RIG_TEST(test_a_throttled_write_can_be_stopped),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
