#include "commands.h"

#include <stdio.h>
#include <string.h>

enum { HELP_COLUMN = 21 };

static void print_option(const struct command_option *option)
{
    const struct argument_row *row = &option->row;
    int len = row->name && row->letter ? printf("  -%c, ", row->letter) : printf("  ");
    len += printf("%s %s", argument_name(row).text, option->value ? option->value : "");
    for (const char *line = option->help; *line; len = 0) {
        int n = (int)strcspn(line, "\n");
        (void)printf("%*s%.*s\n", len < HELP_COLUMN ? HELP_COLUMN - len : 1, "", n, line);
        line += n + (line[n] == '\n');
    }
}

static void print_options(const struct command *c)
{
    const struct command_option *option;
    for (size_t i = 0; (option = options_at(c, i)); i++) {
        if (option->help)
            print_option(option);
    }
}

void usage_print(void)
{
    (void)printf("usage: oneidctl COMMAND [ARGUMENT] [OPTION ...]\n\n");
    for (const struct command *const *c = COMMANDS; *c; c++) {
        int len = printf("  %s %s", (*c)->name, (*c)->args);
        (void)printf("%*s  %s\n", len < 22 ? 22 - len : 0, "", (*c)->summary);
    }
    (void)printf("\n");
    print_options(NULL);
    (void)printf("\nexit: 0 done, 1 problem, 2 wrong usage\n");
}

void usage_print_command(const struct command *c)
{
    (void)printf("usage: oneidctl %s %s%s[OPTION ...]\n%s.\n\n", c->name, c->args,
                 c->args[0] ? " " : "", c->summary);
    if (c->about)
        (void)printf("%s\n\n", c->about);
    print_options(c);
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

void usage_unknown_command(const char *word, struct error *err)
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
    const struct command *const *c = COMMANDS;
    while (*c && !is_near_miss(word, (*c)->name))
        c++;
    if (*c)
        (void)error_set(err, ERR_USAGE, "unknown command %.60s; did you mean %s?", word,
                        (*c)->name);
    else
        (void)error_set(err, ERR_USAGE, "unknown command %.60s", word);
}
