/* oneidctl: the command-line client. */
#include "admin/backup.h"
#include "commands.h"
#include "session.h"
#include "terminal.h"

#include <base/core_dump.h>
#include <oneid/oneid.h>

#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

/* tools/quickstart runs its cluster on a copy of the repository's cluster.yml. Both files reach
 * that cluster. `check` compares it with the copy. Commands that make it follow a file only warn.
 */
static void mind_quickstart(struct options *o)
{
    static const char COPY[] = "data/quickstart/cluster.yml";
    const struct command *c = o->command;
    if (strcmp(o->config, "cluster.yml") != 0 || access(COPY, F_OK) != 0)
        return;
    if (c == &CHECK_COMMAND) {
        complain("note: checking against the quickstart's file, %s", COPY);
        o->config = COPY;
    } else if (c == &UP_COMMAND || c == &SCHEMA_COMMAND || c == &NODE_COMMAND ||
               c == &REBALANCE_COMMAND || c == &RESUME_COMMAND) {
        complain("note: the quickstart's cluster has its own file, %s: "
                 "edit that file, and run %s in its folder",
                 COPY, c == &UP_COMMAND ? "down and up" : "this command");
    }
}

static int run(struct options *o)
{
    if (o->version) {
        (void)printf("oneidctl %s\n", oneid_version());
        return EXIT_OK;
    }
    if (!o->help && o->command->run) {
        mind_quickstart(o);
        return o->command->run(o);
    }
    if (o->command)
        usage_print_command(o->command);
    else
        usage_print();
    return EXIT_OK;
}

int main(int argc, char **argv)
{
    core_dump_disable();
    struct options o;
    struct error err;
    (void)signal(SIGPIPE, SIG_IGN);
    if (argc > 1 && strcmp(argv[1], "--complete") == 0) { /* for the scripts in tools/manual */
        complete_print(argc - 2, argv + 2);
        return EXIT_OK;
    }
    backup_hand_over(argc, argv);
    if (options_parse(argc, argv, &o, &err) != ERR_OK) {
        (void)fprintf(stderr, "oneidctl: %s\nTry: oneidctl %s%s--help\n", err.msg,
                      o.command ? o.command->name : "", o.command ? " " : "");
        return EXIT_USAGE;
    }
    terminal_guard();
    int rc = run(&o);
    if (fflush(stdout) != 0 || ferror(stdout)) {
        (void)fprintf(stderr, "oneidctl: standard output cannot be written\n");
        return EXIT_PROBLEM;
    }
    return rc;
}
