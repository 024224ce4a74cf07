#include "backup.h"

#include "local/processes.h"

#include <base/alloc.h>

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define ARCHIVE_HELP                                                                               \
    "  --archive-key FILE the archive's key (default: backup-archive.secret of the keys' "         \
    "folder)\n"                                                                                    \
    "  --plain            the archive is not encrypted\n"                                          \
    "  -l FILE            append log lines to FILE\n"

#define PLAN_HELP                                                                                  \
    "  --at TIME          such as '2026-12-01 09:30', in the cluster's zone (default: the "        \
    "newest)\n"                                                                                    \
    "  --rewind           after a salvage: take the backup's newest time instead\n"                \
    "  --shards N         deal the data out to N even shards, as the cluster file says\n"          \
    "  --replicas N       1, 3 or 5 (default: the backup's, as far as the nodes allow)\n"          \
    "  --rehearse         make a copy for a drill: no webhooks, no writes to this archive\n"       \
    "  --generation G     take the line of history with this generation; see backup list\n"        \
    "  --audit-log FILE   also repeat the erases in this audit log\n"                              \
    "  --yes              do not ask for confirmation\n"

const char BACKUP_HELP[] =
    "Runs oneid-backup. URL is a folder, or s3://BUCKET/PREFIX with the usual AWS_ variables.\n\n"
    "  backup run URL       backs up the serving cluster (the default)\n"
    "  backup list URL      shows the times that can be restored\n"
    "  backup verify URL    reads the whole archive, and checks it\n"
    "  backup plan URL      fixes a restore for several machines\n"
    "  backup salvage URL   copies the surviving replicas after a lost majority\n\n"
    "  --follow           go on storing the logs, and copy the shards again each day\n"
    "  --every TIME       between the logs of --follow (default: 5s)\n"
    "  --copy-every TIME  between its copies (default: 1d)\n"
    "  --keep TIME        how far back a restore can go, or forever (default: 30d)\n"
    "  --rate MB          megabytes a second; 0: no limit (default: 50)\n"
    "  --key FILE         the key for the nodes (default: backup.key of the keys' folder)\n"
    "  --deep             verify: also replay the logs, and check the data across shards\n"
    "  --out FILE         plan: where the plan goes\n" PLAN_HELP ARCHIVE_HELP;

const char RESTORE_HELP[] =
    "Runs oneid-backup restore, on stopped nodes. URL is an archive, or the file of a plan.\n\n"
    "  -n ID              only this node\n" PLAN_HELP ARCHIVE_HELP;

static bool is(const char *a, const char *b)
{
    return strcmp(a, b) == 0;
}

bool backup_is_command(const struct command *c)
{
    return c && (c->help == BACKUP_HELP || c->help == RESTORE_HELP);
}

/* Finds a line such as "  --at TIME" or "  backup list URL". */
static bool is_described(const char *before, const char *word)
{
    const char *const helps[] = {BACKUP_HELP, RESTORE_HELP};
    char start[64];
    int len = snprintf(start, sizeof start, "\n  %s%.40s ", before, word);
    for (size_t i = 0; i < sizeof helps / sizeof *helps; i++) {
        const char *line = strstr(helps[i], start);
        if (line && line[len] >= 'A' && line[len] <= 'Z')
            return true;
    }
    return false;
}

bool backup_needs_value(const char *arg)
{
    return is(arg, "-c") || is(arg, "--config") || is_described("", arg);
}

/* The first argument from `at` on that is neither an option nor the value of one, or `argc`. */
static int next_word(int argc, char **argv, int at)
{
    while (at < argc && argv[at][0] == '-' && !is(argv[at], "--"))
        at += 1 + (backup_needs_value(argv[at]) || options_needs_value(argv[at]));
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
    else if (verb == argc || !(is_described("backup ", argv[verb]) || is(argv[verb], "restore")))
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
