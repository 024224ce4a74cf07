/* Writes an archive of one shard without a cluster. Entry i sets the clock to START_MS + 1000 i.
 *
 *   oneid-test-archive URL KEY_FILE STEP...
 *
 *   generation:G       of the next steps
 *   base:INDEX:FILE    the file is the copy, at this index; its id is the clock
 *   log:FIRST:LAST     one round for each entry
 *   round:FIRST:LAST   one round for all
 *   prune:INDEX
 *   read:INDEX:FILE    fetches that base into the file, and prints the index where its log ends
 *   verify:0           prints the numbers of rounds and of damaged objects */
#include <archive/archive.h>

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#define START_MS INT64_C(1796083200000) /* 2026-12-01 00:00 UTC */

static uint32_t generation;

static struct archive_point point_at(uint64_t index)
{
    return (struct archive_point){.index = index, .clock_ms = START_MS + 1000 * (msec_t)index};
}

static enum error_code put_base(struct archive *a, uint64_t index, const char *path,
                                struct error *err)
{
    struct archive_copy copy = {.at = point_at(index)};
    struct archive_base b = {
        .generation = generation, .id = copy.at.clock_ms, .n_shards = 1, .copies = &copy};
    enum error_code rc = archive_put_copy(a, &b, 0, path, NULL, err);
    return rc ? rc : archive_put_base(a, &b, err);
}

static enum error_code put_round(struct archive *a, uint64_t first, uint64_t last,
                                 struct error *err)
{
    struct buf entries = {0};
    for (uint64_t i = first; i <= last; i++)
        buf_put_bytes(&entries, bytes_of_str("entry"));
    struct archive_part part = {
        .first = first, .last = point_at(last), .entries = buf_bytes(&entries)};
    struct archive_round round = {.generation = generation, .n_shards = 1, .parts = &part};
    enum error_code rc = ERR_OK;
    for (bool is_put_off = true; !rc && is_put_off;)
        rc = archive_prepare_round(a, &round, &is_put_off, err);
    if (!rc)
        rc = archive_put_round(a, &round, err);
    buf_free(&entries);
    return rc;
}

static enum error_code put_log(struct archive *a, uint64_t first, uint64_t last, struct error *err)
{
    enum error_code rc = ERR_OK;
    for (uint64_t i = first; !rc && i <= last; i++)
        rc = put_round(a, i, i, err);
    return rc;
}

static enum error_code read_base(struct archive *a, uint64_t index, const char *path,
                                 struct error *err)
{
    struct archive_base b;
    struct archive_log *log = NULL;
    enum error_code rc = archive_get_base(a, generation, point_at(index).clock_ms, &b, err);
    if (!rc)
        rc = archive_get_copy(a, &b, 0, path, NULL, err);
    if (!rc)
        rc = archive_log_open(a, &b, &log, err);
    for (struct archive_round round; !rc && !(rc = archive_log_next(log, &round, err));)
        index = round.parts[0].last.index;
    if (log && rc == ERR_NOT_FOUND)
        rc = printf("%" PRIu64 "\n", index) < 0 ? ERR_IO : ERR_OK;
    archive_log_close(log);
    archive_base_free(&b);
    return rc;
}

static enum error_code verify(struct archive *a, struct error *err)
{
    struct archive_verified v;
    enum error_code rc = archive_verify(a, NULL, &v, err);
    if (!rc)
        (void)printf("%" PRIu64 " %" PRIu64 "\n", v.rounds, v.damaged);
    return rc;
}

static enum error_code run_step(struct archive *a, char *step, struct error *err)
{
    char *rest = strchr(step, ':');
    if (!rest)
        return error_set(err, ERR_USAGE, "a step needs a number");
    *rest = 0;
    uint64_t number = strtoull(rest + 1, &rest, 10);
    rest += *rest == ':';
    if (strcmp(step, "base") == 0)
        return put_base(a, number, rest, err);
    if (strcmp(step, "log") == 0)
        return put_log(a, number, strtoull(rest, NULL, 10), err);
    if (strcmp(step, "round") == 0)
        return put_round(a, number, strtoull(rest, NULL, 10), err);
    if (strcmp(step, "prune") == 0)
        return archive_prune(a, point_at(number).clock_ms, err);
    if (strcmp(step, "read") == 0)
        return read_base(a, number, rest, err);
    if (strcmp(step, "verify") == 0)
        return verify(a, err);
    generation = (uint32_t)number;
    return strcmp(step, "generation") == 0 ? ERR_OK : error_set(err, ERR_USAGE, "unknown step");
}

int main(int argc, char **argv)
{
    struct archive *a = NULL;
    struct log *log = NULL;
    struct error err = {0};
    if (argc < 3 || log_open(NULL, "test", LOG_LEVEL_INFO, &log, &err))
        return 2;
    struct archive_options o = {
        .url = argv[1], .cluster = "test", .key_file = argv[2], .may_write = true, .log = log};
    enum error_code rc = archive_open(&o, &a, &err);
    for (int i = 3; !rc && i < argc; i++)
        rc = run_step(a, argv[i], &err);
    archive_close(a);
    log_close(log);
    if (rc)
        (void)fprintf(stderr, "%s: %s\n", error_name(rc), err.msg);
    return rc != ERR_OK;
}
