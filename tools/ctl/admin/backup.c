#include "backup.h"

#include "commands.h"
#include "local/processes.h"

#include <base/alloc.h>

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

static bool is(const char *a, const char *b)
{
    return strcmp(a, b) == 0;
}

static bool is_verb(const char *word)
{
    char line[64];
    (void)snprintf(line, sizeof line, "\n  backup %.40s URL", word);
    return strstr(BACKUP_COMMAND.about, line) || is(word, "restore");
}

/* The first argument from `at` on that is neither an option nor the value of one, or `argc`. */
static int next_word(int argc, char **argv, int at)
{
    while (at < argc && argv[at][0] == '-' && !is(argv[at], "--"))
        at += 1 + (options_needs_value(&BACKUP_COMMAND, argv[at]) ||
                   options_needs_value(&RESTORE_COMMAND, argv[at]));
    return at < argc ? at : argc;
}

void backup_hand_over(int argc, char **argv)
{
    static char run[] = "run", config[] = "-c";
    int command = next_word(argc, argv, 1);
    command += command < argc && is(argv[command], "--");
    if (command == argc || (!is(argv[command], "backup") && !is(argv[command], "restore")))
        return;
    for (int i = 1; i < argc; i++)
        if (is(argv[i], "--help") || is(argv[i], "-h"))
            return;
    char program[PATH_MAX], **args = zalloc_or_abort((2 * (size_t)argc + 1) * sizeof *args);
    size_t n = 0;
    int verb = next_word(argc, argv, command + 1);
    process_find_program("oneid-backup", program);
    args[n++] = program;
    if (is(argv[command], "restore"))
        args[n++] = argv[command];
    else if (verb == argc || !is_verb(argv[verb]))
        args[n++] = run;
    for (int i = 1; i < argc; i++) {
        bool is_joined = strncmp(argv[i], "--config=", strlen("--config=")) == 0;
        if (is_joined || is(argv[i], "--config"))
            args[n++] = config;
        if (i != command && !is(argv[i], "--config"))
            args[n++] = argv[i] + (is_joined ? strlen("--config=") : 0);
    }
    (void)execvp(program, args);
    if (errno == ENOENT)
        (void)fprintf(
            stderr,
            "oneidctl: %s needs the program oneid-backup, which is neither beside oneidctl "
            "nor in PATH: install the package oneid-servers\n",
            argv[command]);
    else
        perror("oneidctl: starting oneid-backup");
    free(args);
    exit(EXIT_PROBLEM); /* NOLINT(concurrency-mt-unsafe): before the first thread starts */
}

/* oneid-backup reads these options, so they have no field. */
#define PASSED(option, shown, text)                                                                \
    {                                                                                              \
        {.name = (option)}, .value = (shown), .help = (text)                                       \
    }

static const struct command_option SHARED_OPTIONS[] = {
    PASSED("at", "TIME", "such as '2026-12-01 09:30', in the cluster's zone (default: the newest)"),
    PASSED("rewind", NULL, "after a salvage: take the backup's newest time instead"),
    PASSED("shards", "N", "deal the data out to N even shards, as the cluster file says"),
    PASSED("replicas", "N", "1, 3 or 5 (default: the backup's, as far as the nodes allow)"),
    PASSED("rehearse", NULL, "make a copy for a drill: no webhooks, no writes to this archive"),
    PASSED("generation", "G", "take the line of history with this generation; see backup list"),
    PASSED("audit-log", "FILE", "also repeat the erases in this audit log"),
    PASSED("yes", NULL, "do not ask for confirmation"),
    PASSED("archive-key", "FILE",
           "the archive's key (default: backup-archive.secret of the keys' folder)"),
    PASSED("plain", NULL, "the archive is not encrypted"),
    {{.letter = 'l'}, .value = "FILE", .help = "append log lines to FILE"},
    OPTIONS_END};

static const struct command_option BACKUP_OPTIONS[] = {
    PASSED("follow", NULL, "go on storing the logs, and copy the shards again each day"),
    PASSED("every", "TIME", "between the logs of --follow (default: 5s)"),
    PASSED("copy-every", "TIME", "between its copies (default: 1d)"),
    PASSED("keep", "TIME", "how far back a restore can go, or forever (default: 30d)"),
    PASSED("rate", "MB", "megabytes a second; 0: no limit (default: 50)"),
    PASSED("key", "FILE", "the key for the nodes (default: backup.key of the keys' folder)"),
    PASSED("deep", NULL, "verify: also replay the logs, and check the data across shards"),
    PASSED("out", "FILE", "plan: where the plan goes"),
    OPTIONS_END};
static const char BACKUP_ABOUT[] =
    "Runs oneid-backup. URL is a folder, or s3://BUCKET/PREFIX with the usual AWS_ variables.\n"
    "\n"
    "  backup run URL       backs up the serving cluster (the default)\n"
    "  backup list URL      shows the times that can be restored\n"
    "  backup verify URL    reads the whole archive, and checks it\n"
    "  backup plan URL      fixes a restore for several machines\n"
    "  backup salvage URL   copies the surviving replicas after a lost majority";
COMMAND(BACKUP_COMMAND, "backup", "[VERB] URL", "Backups: run, list, verify, plan, salvage",
        .run = NULL, .n_args = 1, .takes_more = true, .is_local = true, .about = BACKUP_ABOUT,
        .options = BACKUP_OPTIONS, .shared = SHARED_OPTIONS);

static const struct command_option RESTORE_OPTIONS[] = {
    {{.letter = 'n'}, .value = "ID", .help = "only this node"}, OPTIONS_END};
static const char RESTORE_ABOUT[] =
    "Runs oneid-backup restore, on stopped nodes. URL is an archive, or the file of a plan.";
COMMAND(RESTORE_COMMAND, "restore", "URL",
        "Found a new cluster from a backup, at any time that it covers", .run = NULL, .n_args = 1,
        .takes_more = true, .is_local = true, .about = RESTORE_ABOUT, .options = RESTORE_OPTIONS,
        .shared = SHARED_OPTIONS);
