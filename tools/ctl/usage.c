#include "options.h"

#include <stdio.h>
#include <string.h>

static const char COMMON[] = "  -c, --config FILE  the cluster file (default: cluster.yml)\n"
                             "  --json             print JSON\n"
                             "  -h, --help         show this text, or a command's help\n";
static const char ASKING[] =
    "  --router ENDPOINT  ask this router, \"tcp://host:port\", not the cluster file's;\n"
    "                     may be given several times\n"
    "  --key FILE         our key (default: $ONEID_KEY, else admin.key of the keys' folder)\n"
    "  --server-key KEY   with --router: its public key, or its .pub file\n"
    "  --deadline MS      timeout in milliseconds (default: 10000)\n";

void usage_print(const struct command *commands)
{
    (void)printf("usage: oneidctl COMMAND [ARGUMENT] [OPTION ...]\n\n");
    for (const struct command *c = commands; c->name; c++) {
        int len = printf("  %s %s", c->name, c->args);
        (void)printf("%*s  %s\n", len < 22 ? 22 - len : 0, "", c->summary);
    }
    (void)printf("\n%s%s  --version          show the release\n\n"
                 "exit: 0 done, 1 problem, 2 wrong usage\n",
                 COMMON, ASKING);
}

void usage_print_command(const struct command *c)
{
    (void)printf("usage: oneidctl %s %s%s[OPTION ...]\n%s.\n\n", c->name, c->args,
                 c->args[0] ? " " : "", c->summary);
    if (c->help)
        (void)printf("%s", c->help);
    (void)printf("%s%s", COMMON, c->takes & TAKES_ROUTER ? ASKING : "");
}

/* Verbs of redis-cli --cluster, nodetool and pd-ctl, each between spaces, and our command. */
static const struct {
    const char *verbs, *ours;
} FOREIGN[] = {
    {" add-node add join bootstrap ", "node add ID ENDPOINT"},
    {" del-node decommission removenode assassinate remove ", "node remove ID"},
    {" drain ", "node drain ID"},
    {" replace ", "node replace OLD NEW"},
    {" reshard move balance scheduler ", "rebalance"},
    {" info describecluster cluster region member health gossipinfo ", "status"},
    {" ring describering store nodes ", "node list"},
    {" operator netstats ", "node tasks"},
    {" repair scrub ", "fix"},
    {" verify ", "check"},
    {" tablestats cfstats ", "stats"},
    {" transfer-leader failover ", "leader SHARD NODE"},
    {" help ", "--help"},
    {" version ", "--version"},
};

/* True if one inserted, deleted or changed letter, or two swapped letters, turn `a` into `b`. */
static bool is_near_miss(const char *a, const char *b)
{
    for (; *a && *a == *b; b++)
        a++;
    return (*a && strcmp(a + 1, b) == 0) || (*b && strcmp(a, b + 1) == 0) ||
           (*a && *b && strcmp(a + 1, b + 1) == 0) ||
           (*a && *b && a[0] == b[1] && a[1] == b[0] && strcmp(a + 2, b + 2) == 0);
}

void usage_unknown_command(const struct command *commands, const char *word, struct error *err)
{
    char spaced[64];
    (void)snprintf(spaced, sizeof spaced, " %.60s ", word);
    for (size_t i = 0; i < sizeof FOREIGN / sizeof FOREIGN[0]; i++) {
        if (strstr(FOREIGN[i].verbs, spaced)) {
            (void)error_set(err, ERR_USAGE, "unknown command %.60s; use: oneidctl %s", word,
                            FOREIGN[i].ours);
            return;
        }
    }
    const struct command *c = commands;
    while (c->name && !is_near_miss(word, c->name))
        c++;
    if (c->name)
        (void)error_set(err, ERR_USAGE, "unknown command %.60s; did you mean %s?", word, c->name);
    else
        (void)error_set(err, ERR_USAGE, "unknown command %.60s", word);
}
