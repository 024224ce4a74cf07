/* oneid-backup: takes backups of a serving cluster, and founds clusters from them. */
#include "options.h"

#include <base/core_dump.h>
#include <base/descriptors.h>
#include <base/heap.h>
#include <base/release.h>

#include <signal.h>
#include <stdio.h>
#include <sys/stat.h>

static const char USAGE[] =
    "usage: oneid-backup run URL [--follow] [--keep TIME] [--rate MB]\n"
    "       oneid-backup list URL\n"
    "       oneid-backup verify URL [--deep]\n"
    "       oneid-backup restore URL [--at TIME] [--shards N] [--replicas N] [--rehearse] [--yes]\n"
    "       oneid-backup plan URL [--at TIME] [--shards N] [--replicas N] [--rehearse] --out FILE\n"
    "       oneid-backup restore FILE -n ID [--yes]\n"
    "       oneid-backup salvage URL [--yes]\n"
    "URL is a folder, or s3://BUCKET/PREFIX with the usual AWS_ variables.\n"
    "\n"
    "commands:\n"
    "  run      back up the serving cluster\n"
    "  list     show the times that can be restored\n"
    "  verify   read the whole archive, and check it\n"
    "  restore  found a new cluster on the stopped nodes of this machine\n"
    "  plan     fix a restore for several machines; each then restores from FILE\n"
    "  salvage  copy the surviving replicas after a lost majority, for a restore\n"
    "\n"
    "options:\n"
    "  -c FILE             the cluster file; default cluster.yml\n"
    "  --archive-key FILE  encrypts the archive; default keys/" ARCHIVE_KEY_NAME "\n"
    "  --plain             the archive is not encrypted\n"
    "  --key FILE          the key for the nodes; default keys/backup.key\n"
    "  --follow            go on storing the logs, and copy the shards again each day\n"
    "  --every TIME        between the logs of --follow; default 5s\n"
    "  --copy-every TIME   between its copies; default 1d\n"
    "  --keep TIME         how far back a restore can go; default 30d, or 'forever'\n"
    "  --rate MB           megabytes a second; default 50, 0 for no limit\n"
    "  --deep              also replay the logs, and check the data across shards\n"
    "  --at TIME           such as '2026-12-01 09:30', in the cluster's zone; default the newest\n"
    "  --rewind            after a salvage: take the backup's newest time instead\n"
    "  --shards N          deal the data out to N even shards, as the cluster file says\n"
    "  --replicas N        1, 3 or 5; default the backup's, as far as the nodes allow\n"
    "  --rehearse          make a copy for a drill: no webhooks, no writes to this archive\n"
    "  --generation G      take the line of history with this generation; see list\n"
    "  --audit-log FILE    also repeat the erases in this audit log, or in those of this folder\n"
    "  --out FILE          where the plan goes\n"
    "  -n ID               only this node\n"
    "  --yes               do not ask\n"
    "  --json              print the result as JSON\n"
    "  -l FILE             append log lines to it; default standard error\n"
    "  --help              show this text\n"
    "  --version           show the release\n"
    "exit: 0 done, 1 problem, 2 usage\n";

static const struct command_row COMMANDS[] = {
    {"run", run_command, FOR_RUN},
    {"list", list_command, FOR_LIST},
    {"salvage", rescue_command, FOR_SALVAGE},
    {"verify", verify_command, FOR_VERIFY},
    {"plan", plan_command, FOR_PLAN},
    {"restore", restore_command, FOR_RESTORE},
    {NULL, NULL, 0},
};

static atomic_bool is_stopped;

/* A second signal ends the process at once. */
static void stop(int number)
{
    is_stopped = true;
    (void)signal(number, SIG_DFL);
}

static void prepare_process(void)
{
    struct sigaction on_stop = {.sa_handler = stop};
    sigset_t none;
    core_dump_disable();
    descriptors_allow_many();
    heap_keep_while_busy();
    (void)umask(077);
    (void)signal(SIGXFSZ, SIG_IGN);
    (void)signal(SIGPIPE, SIG_IGN);
    (void)sigaction(SIGINT, &on_stop, NULL);
    (void)sigaction(SIGTERM, &on_stop, NULL);
    (void)sigemptyset(&none);
    (void)pthread_sigmask(SIG_SETMASK, &none, NULL); /* a parent may have blocked them */
}

static bool has_argument(int argc, char **argv, const char *text)
{
    for (int i = 1; i < argc; i++) {
        if (strcmp(argv[i], text) == 0)
            return true;
    }
    return false;
}

int main(int argc, char **argv)
{
    if (has_argument(argc, argv, "--help") || has_argument(argc, argv, "-h"))
        return fputs(USAGE, stdout) < 0;
    if (has_argument(argc, argv, "--version"))
        return puts("oneid-backup " RELEASE) < 0;
    if (argc == 1) {
        (void)fputs(USAGE, stderr);
        return 2;
    }
    struct options o = {.is_stopped = &is_stopped};
    const struct command_row *command;
    struct error err;
    prepare_process();
    enum error_code rc = options_open(&o, argc, argv, COMMANDS, &command, &err);
    if (rc == ERR_OK)
        rc = command->run(&o, &err);
    progress_show(NULL, 0, 0);
    if (rc == ERR_OK && fflush(stdout) != 0)
        rc = error_set(&err, ERR_IO, "cannot write the result");
    if (rc != ERR_OK)
        (void)fprintf(stderr, "oneid-backup: %s\n", err.msg);
    options_close(&o);
    return rc == ERR_OK ? 0 : rc == ERR_USAGE ? 2 : 1;
}
