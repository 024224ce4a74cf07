/* oneid-convert: converts the data folders of a stopped cluster of release 0.1. */
#include "cluster_file.h"
#include "conversion.h"

#include <base/alloc.h>
#include <base/arguments.h>
#include <base/core_dump.h>
#include <base/descriptors.h>
#include <base/release.h>

#include <errno.h>
#include <inttypes.h>
#include <signal.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

static const char USAGE[] =
    "usage: oneid-convert -c FILE\n"
    "Converts the data of a cleanly stopped cluster of release 0.1. The folders of all its nodes\n"
    "must be in the cluster file's data folder.\n"
    "  -c FILE    the cluster file; it gets the line 'strict: true' unless it has that key\n"
    "  --help     show this text\n"
    "  --version  show the release\n"
    "Each old folder stays as node-N" KEPT_SUFFIX ". " REPORT_FILE " lists the identities that\n"
    "need attention. After an interruption, run it again.\n"
    "exit: 0 converted or nothing to do, 1 problem, 2 usage\n";

/* --- converting --- */

static enum error_code build_folders(struct conversion *c, struct error *err)
{
    static const char REPORT[] = WORK_FOLDER "/" REPORT_FILE;
    enum error_code rc = disk_make_folder(WORK_FOLDER, err);
    if (rc != ERR_OK)
        return rc;
    c->report = fopen(REPORT, "we");
    if (!c->report)
        return error_set_sys(err, ERR_IO, errno, "cannot create %s", REPORT);
    rc = shards_convert(c, err);
    if (rc == ERR_OK && (fflush(c->report) || ferror(c->report) || fsync(fileno(c->report))))
        rc = error_set_sys(err, ERR_IO, errno, "cannot write %s", REPORT);
    (void)fclose(c->report);
    return rc == ERR_OK ? nodes_write(c, err) : rc;
}

static enum error_code convert(const struct cluster_config *config, const struct folders *folders,
                               struct tally *tally, struct error *err)
{
    struct conversion *c = zalloc_or_abort(sizeof *c);
    struct error ignored; /* the next run tries again */
    c->config = config;
    c->folders = folders;
    enum error_code rc = old_cluster_open(c, err);
    if (rc == ERR_OK)
        rc = build_folders(c, err);
    for (size_t i = 0; i < config->n_shards; i++)
        shard_close(&c->shards[i]);
    old_cluster_close(c);
    if (rc == ERR_OK)
        rc = folders_swap(folders, err);
    if (rc != ERR_OK)
        (void)folders_undo(&ignored);
    *tally = c->tally;
    buf_free(&c->coincidences);
    free(c);
    return rc;
}

/* --- messages: counts only, because values are personal data --- */

static void show_tally(const struct tally *t)
{
    const struct {
        uint64_t n;
        const char *what;
    } rows[] = {{t->people, "people converted"},
                {t->respelled, "identities have a new spelling, such as +86..."},
                {t->guessed, "phones have a guessed country"},
                {t->refused, "identities are now refused, and stay with their people"},
                {t->coinciding, "identities now coincide with another; nobody was merged"},
                {t->unreachable, "people are found only by One-ID or in segments"},
                {t->segments, "saved segments do not fit the schema"}};
    for (size_t i = 0; i < sizeof rows / sizeof *rows; i++)
        (void)printf("%10" PRIu64 "  %s\n", rows[i].n, rows[i].what);
}

static void show_result(const struct cluster_file *file)
{
    const struct cluster_config *c = file->config;
    (void)printf(
        "Not derivable: the first time of an event (now its oldest kept day), the fields of\n"
        "the last event, the names of sources that a trait does not list, the country of a\n"
        "foreign phone, and the past transitions of watches.\n"
        "The report is %s/" REPORT_FILE ".\n"
        "The old folders are %s/node-N" KEPT_SUFFIX ".\n",
        c->data, c->data);
    if (file->needs_line)
        (void)printf("Added 'strict: true' to %s: add it to your other copies too.\n", c->path);
    else if (!c->is_strict)
        (void)printf("%s says 'strict: false'; release 0.1 was strict.\n", c->path);
    (void)printf("Start the cluster, and run 'oneidctl check'.\n");
}

static void show_error(const char *data, const struct error *err)
{
    (void)fprintf(stderr, "oneid-convert: %s: %s\n", data, err->msg);
    if (err->code == ERR_CORRUPT)
        (void)fputs("Repair it with release 0.1. If other nodes have its shards, move the node's "
                    "folder away and\nstart the cluster; otherwise restore a backup.\n",
                    stderr);
    else if (err->code == ERR_DISK_FULL)
        (void)fputs("Nothing is lost. Free some space, and run oneid-convert again.\n", stderr);
}

static enum error_code run(const struct cluster_file *file, struct folders *folders,
                           struct error *err)
{
    struct tally tally = {0};
    if (clock_set_timezone(file->config->timezone) != 0)
        return error_set(err, ERR_CONFIG, "the system lacks the cluster file's time zone");
    if (chdir(file->config->data) != 0)
        return error_set_sys(err, ERR_IO, errno, "cannot open the cluster file's data folder");
    enum error_code rc = folders_open(folders, err);
    if (rc != ERR_OK)
        return rc;
    if (folders->state == FOLDER_NEW) {
        (void)printf("Nothing to do: %s has no node of release 0.1.\n", file->config->data);
        return ERR_OK;
    }
    if (file->config->warning)
        (void)fprintf(stderr, "oneid-convert: warning: %s\n", file->config->warning);
    if (file->obstacle.code != ERR_OK) {
        *err = file->obstacle;
        return err->code;
    }
    if (folders->state == FOLDER_OLD)
        rc = convert(file->config, folders, &tally, err);
    if (rc == ERR_OK)
        rc = cluster_file_make_strict(file, err);
    if (rc == ERR_OK)
        rc = folders_unmark(folders, err);
    if (rc != ERR_OK)
        return rc;
    if (folders->state == FOLDER_OLD)
        show_tally(&tally);
    else
        (void)printf("Finished an interrupted conversion.\n");
    show_result(file);
    return ERR_OK;
}

struct options {
    const char *path;
    bool help, version;
};

#define AT(name) .field = offsetof(struct options, name)

static const struct argument_row ROWS[] = {{NULL, ARGUMENT_TEXT, AT(path), .letter = 'c'},
                                           {"help", ARGUMENT_FLAG, AT(help), .letter = 'h'},
                                           {"version", ARGUMENT_FLAG, AT(version)}};
static const struct argument_table OPTIONS = {ARGUMENTS_GETOPT, ROWS, sizeof ROWS / sizeof *ROWS};

int main(int argc, char **argv)
{
    struct options o = {0};
    struct arguments a;
    enum argument_step step;
    bool has_word = false;
    arguments_init(&a, &OPTIONS, argc, argv, &o);
    while ((step = arguments_next(&a)) == ARGUMENT_OPTION || step == ARGUMENT_WORD) {
        if (o.help || o.version)
            return fputs(o.help ? USAGE : "oneid-convert " RELEASE "\n", stdout) < 0;
        has_word |= step == ARGUMENT_WORD;
    }
    if (step != ARGUMENT_END || has_word || !o.path) {
        (void)fputs(USAGE, stderr);
        return 2;
    }
    core_dump_disable();
    descriptors_allow_many();
    (void)umask(077);
    (void)signal(SIGXFSZ, SIG_IGN);
    struct cluster_file file;
    struct folders folders = {0};
    struct error err;
    enum error_code rc = cluster_file_open(&file, o.path, &err);
    if (rc != ERR_OK)
        (void)fprintf(stderr, "oneid-convert: %s\n", err.msg);
    else if ((rc = run(&file, &folders, &err)) != ERR_OK)
        show_error(file.config->data, &err);
    folders_close(&folders);
    cluster_file_close(&file);
    return rc != ERR_OK;
}
