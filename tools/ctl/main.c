/* oneidctl: asks and feeds a cluster from the command line. */
#include "commands.h"

#include <base/core_dump.h>
#include <oneid/oneid.h>

#include <signal.h>
#include <stdio.h>

static const char PAGE_HELP[] = "  --limit N          at most so many (default: 100)\n"
                                "  --cursor C         go on where an earlier answer ended\n";

static const char CHECK_HELP[] =
    "  --quick            not the books: those are a look at every row, which takes a while where\n"
    "                     there are many: beside all other work, and last in line for it\n";
static const char EXPORT_HELP[] =
    "  --fields A,B,...   traits, level, tags, channels; one_id stands first in any case\n"
    "                     Also count(order, 30d), sum(order.amount, 90d), first(order), "
    "last(order)\n"
    "  --ids NS,NS,...    identities of these namespaces as well (slower: they are not indexed)\n"
    "  --format FORMAT    jsonl (default) or csv\n"
    "  --raw              csv: no ' before text that a spreadsheet would run as a formula\n"
    "  --out FILE         instead of standard output; mode 0600, it holds personal data\n"
    "  --cursor C         go on where an interrupted export ended\n";

static const char SEGMENT_HELP[] =
    "  segment define NAME EXPR   saves the expression under the name, or replaces it\n"
    "  segment show NAME          its expression\n"
    "  segment list [--counts]    all of them, with their numbers of members\n"
    "  segment drop NAME          unless others use it\n"
    "  segment refresh            the numbers of members of all, in one pass\n"
    "  segment overlap A B ...    2 to 8 names or expressions: who is in which of them\n\n";

static const char REFUSED_HELP[] =
    "  --keys             the identities that most people were refused: those that people share\n"
    "  --limit N          at most so many lines (default: 100)\n"
    "  --cursor C         go on where an earlier page ended; not with --keys\n";

static const char NODE_HELP[] =
    "  node list                        the cluster's nodes, and what each holds\n"
    "  node add ID [ENDPOINT]           takes a new node in, and gives it its share of replicas\n"
    "  node drain ID                    moves everything off a node, which stays, empty\n"
    "  node remove ID                   moves everything off a node, and strikes it off\n"
    "  node replace OLD NEW [ENDPOINT]  NEW takes the place of OLD, which is struck off\n"
    "  node tasks                       what was asked for, and how far it is\n"
    "  node task ID                     one of them, with the shards that still move\n"
    "  node cancel ID                   takes a task back, as far as it is not done\n"
    "ENDPOINT is \"tcp://host:port\"; without it, the one that the cluster file has for the node.\n"
    "Each begins a task and does not wait for its end; asked for again, it is the same task.\n\n"
    "  --wait             until the task has ended, with its progress on standard error; the exit\n"
    "                     status says whether it did what was asked for\n";

static const char REBALANCE_HELP[] =
    "Also restores missing replicas. Shows the plan, asks, then begins a node task.\n\n"
    "  --simulate         only show the plan\n"
    "  --yes              do not ask for confirmation\n"
    "  --wait             wait until the task ends\n";

static const char SCHEMA_HELP[] =
    "  schema show    the one that the cluster goes by, as sections of a cluster file\n"
    "  schema diff    what the cluster file (-c FILE) would change, and what it would do\n"
    "  schema apply   changes the running cluster; refuses what would give stored data another\n"
    "                 meaning\n\n"
    "  --convert      allows another merge policy of a trait; stored values stay\n"
    "  --yes          apply does not ask\n";

static const char WATCH_HELP[] =
    "  --from WHERE       now (default): what comes; start: everybody in it, then what comes;\n"
    "                     or a cursor that an earlier watch gave\n"
    "  --cursor-file FILE  the cursor is written there after each batch that was printed; a watch\n"
    "                     without --from goes on from it\n"
    "  --ids NS,NS,...    also prints each member's identities of these namespaces\n"
    "  --once             ends when nothing more is there\n"
    "  --stop             the cluster watches the segment no more\n";

static const char KEYGEN_HELP[] =
    "  --all              what is missing for all nodes and routers of the cluster file, and\n"
    "                     admin.key for people; their lines go to its list of allowed keys\n"
    "  --name NAME        one key pair, NAME.key (mode 0600), and NAME.pub for those who need to\n"
    "                     know it; the line for the list of allowed keys is printed\n"
    "  --roles ROLE,...   of that line: reader, writer, admin, node (default: node for node-N and\n"
    "                     router-N, else reader)\n"
    "  --fields A,B,...   the key sees only these: namespaces, traits, events, tag:NAME, tags,\n"
    "                     level, channels\n"
    "  --mask A,B,...     the key never sees these\n"
    "  --write A,B,...    its events may name only these (default: all that it sees)\n"
    "  --watch A,B,...    the saved segments that a restricted key may watch\n"
    "  --rate N           requests a second, or unlimited (default: 200 for a reader)\n"
    "  --out FOLDER       where to (default: the keys' folder of the cluster file, else here)\n";

#define CHANGE_HELP                                                                                \
    "  --preview          shows what would happen, and changes nothing\n"                          \
    "  --yes              does not ask\n"

static const char UNLINK_HELP[] =
    "STAYS and LEAVES are ns:value. STAYS keeps the One-ID. LEAVES become one other person, with\n"
    "the identities that only they connect to STAYS. Events do not join the two "
    "again.\n\n" CHANGE_HELP;
static const char FREE_HELP[] =
    "The old owner keeps all that came under it, and cannot get it again.\n\n"
    "  --to ns:value      this person gets it; else the next event that names it "
    "decides\n" CHANGE_HELP;
static const char ERASE_HELP[] =
    "Old events of the person are refused from now on; a new one begins a new person.\n\n"
    "  --forever          new events of these identities are refused, too\n" CHANGE_HELP;
static const char LINK_HELP[] =
    "  --force            also passes over limits, bridges: false, frees and erasures, and takes\n"
    "                     a B that nobody has\n" CHANGE_HELP;

static const struct command COMMANDS[] = {
    {"ping", "", 0, TAKES_ROUTER, "Does every shard answer? Waits a second, or for --deadline",
     NULL, run_ping},
    {"status", "", 0, TAKES_ROUTER, "Routers, nodes and shards: who answers", NULL, run_status},
    {"stats", "", 0, TAKES_ROUTER, "Counts of the cluster and of each shard", NULL, run_stats},
    {"import", "FILE", 1, TAKES_ROUTER | TAKES_REJECTS | TAKES_IN_FLIGHT,
     "Events from JSON lines; - is standard input",
     "  --rejects FILE     refused lines go there with line number and reason, and are no problem\n"
     "                     then (the file holds personal data: mode 0600)\n"
     "  --in-flight N      events without an answer at a time (default: 1024)\n",
     run_import},
    {"get", "KEY", 1, TAKES_ROUTER | TAKES_STALE | TAKES_IN_FLIGHT,
     "A person's profile, by ns:value or by One-ID; - reads keys from standard input",
     "  --in-flight N      with -: keys without an answer at a time (default: 1024)\n", run_get},
    {"why", "A B", 2, TAKES_ROUTER, "Why two identities are one person, or are kept apart", NULL,
     run_why},
    {"graph", "KEY", 1, TAKES_ROUTER | TAKES_DOT,
     "A person's identities and the messages that link them", "  --dot              for Graphviz\n",
     run_graph},
    {"unlink", "STAYS LEAVES...", 2, TAKES_ROUTER | TAKES_MORE | TAKES_PREVIEW | TAKES_YES,
     "Undoes a wrong merge: each person gets back what was theirs", UNLINK_HELP, run_unlink},
    {"link", "A B", 2, TAKES_ROUTER | TAKES_FORCE | TAKES_PREVIEW | TAKES_YES,
     "Merges two people, also after an unlink", LINK_HELP, run_link},
    {"free", "IDENTITY", 1, TAKES_ROUTER | TAKES_TO | TAKES_PREVIEW | TAKES_YES,
     "Takes an identity that has changed hands from its old owner", FREE_HELP, run_free},
    {"erase", "KEY", 1, TAKES_ROUTER | TAKES_FOREVER | TAKES_PREVIEW | TAKES_YES,
     "Deletes a person with all their data", ERASE_HELP, run_erase},
    {"erased", "KEY", 1, TAKES_ROUTER, "The receipt of an erase, and which nodes' files are clean",
     NULL, run_erased},
    {"points", "KEY", 1, TAKES_ROUTER,
     "A person's balances, their entries, and the points that will expire", NULL, run_points},
    {"count", "EXPR", 1, TAKES_ROUTER | TAKES_EXPLAIN | TAKES_STALE,
     "How many members satisfy a segment expression",
     "  --explain          how the answer came about: terms, strategies, times\n", run_count},
    {"list", "EXPR", 1, TAKES_ROUTER | TAKES_LIMIT | TAKES_CURSOR | TAKES_STALE,
     "Who satisfies it: One-IDs", PAGE_HELP, run_list},
    {"breakdown", "EXPR", 1, TAKES_ROUTER | TAKES_BY | TAKES_STALE,
     "How many for each value of a trait or of an event's field",
     "  --by TRAIT[,TRAIT] one or two traits of the cluster file, level, or enum fields of\n"
     "                     events: order.category, or with a window 'order.category(30d)'\n",
     run_breakdown},
    {"export", "EXPR", 1,
     TAKES_ROUTER | TAKES_CURSOR | TAKES_FIELDS | TAKES_EXPORT | TAKES_IDS | TAKES_OUT |
         TAKES_STALE,
     "Everybody who satisfies it, with chosen fields, as JSON lines or CSV", EXPORT_HELP,
     run_export},
    {"segment", "VERB", 1, TAKES_ROUTER | TAKES_MORE | TAKES_COUNTS,
     "Saved segments: define, show, list, drop, refresh, overlap", SEGMENT_HELP, run_segment},
    {"watch", "NAME", 1, TAKES_ROUTER | TAKES_WATCH | TAKES_IDS,
     "Who comes into a saved segment and who leaves it, as it happens", WATCH_HELP, run_watch},
    {"refused", "", 0, TAKES_ROUTER | TAKES_LIMIT | TAKES_CURSOR | TAKES_KEYS,
     "Identities and tags that were not taken, and why", REFUSED_HELP, run_refused},
    {"ignored", "", 0, TAKES_ROUTER,
     "Fields of events that do not fit the cluster file and were left out", NULL, run_ignored},
    {"check", "", 0, TAKES_ROUTER | TAKES_QUICK,
     "Is the cluster as it should be, and do the books balance? Says what is not, and what mends "
     "it",
     CHECK_HELP, run_check},
    {"fix", "", 0, TAKES_ROUTER | TAKES_QUICK,
     "Does what mends the findings of check, as far as a command can", NULL, run_fix},
    {"leader", "SHARD NODE", 2, TAKES_ROUTER, "Hands the leadership of a shard to a node", NULL,
     run_leader},
    {"node", "VERB", 1, TAKES_ROUTER | TAKES_MORE | TAKES_WAIT,
     "Nodes: list, add, drain, remove, replace, tasks, task, cancel", NODE_HELP, run_node},
    {"rebalance", "", 0, TAKES_ROUTER | TAKES_SIMULATE | TAKES_YES | TAKES_WAIT,
     "Even out replicas and leaders across the nodes", REBALANCE_HELP, run_rebalance},
    {"schema", "VERB", 1, TAKES_ROUTER | TAKES_YES | TAKES_CONVERT,
     "Identities, traits, events and limits of the running cluster: show, diff, apply", SCHEMA_HELP,
     run_schema},
    {"keygen", "", 0, TAKES_KEYGEN | TAKES_FIELDS | TAKES_OUT,
     "Makes keys: for people, applications, processes", KEYGEN_HELP, run_keygen},
    {"config", "", 0, 0, "Processes and data folder of the cluster file, for scripts", NULL,
     run_config},
    {NULL, NULL, 0, 0, NULL, NULL, NULL},
};

static int run(const struct options *o)
{
    if (o->version) {
        (void)printf("oneidctl %s\n", oneid_version());
        return EXIT_OK;
    }
    if (!o->help)
        return o->command->run(o);
    if (o->command)
        usage_print_command(o->command);
    else
        usage_print(COMMANDS);
    return EXIT_OK;
}

int main(int argc, char **argv)
{
    core_dump_disable();
    struct options o;
    struct error err;
    (void)signal(SIGPIPE, SIG_IGN);
    if (options_parse(argc, argv, COMMANDS, &o, &err) != ERR_OK) {
        (void)fprintf(stderr, "oneidctl: %s\nTry: oneidctl %s%s--help\n", err.msg,
                      o.command ? o.command->name : "", o.command ? " " : "");
        return EXIT_USAGE;
    }
    int rc = run(&o);
    if (fflush(stdout) != 0 || ferror(stdout)) {
        (void)fprintf(stderr, "oneidctl: standard output cannot be written\n");
        return EXIT_PROBLEM;
    }
    return rc;
}
