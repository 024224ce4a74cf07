/* The candidates for the shells' completion, from the tables that the parser uses. */
#include "commands.h"

#include <glob.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>

static void offer(const char *typed, const char *word, size_t len)
{
    if (strlen(typed) <= len && strncmp(word, typed, strlen(typed)) == 0)
        (void)printf("%.*s\n", (int)len, word);
}

static void offer_options(const char *typed, const struct command *c)
{
    const struct command_option *option;
    for (size_t i = 0; (option = options_at(c, i)); i++) {
        struct argument_name name = argument_name(&option->row);
        if (option->row.name && option->help)
            offer(typed, name.text, strlen(name.text));
    }
}

/* The help has a line for each verb, such as "  segment define NAME EXPR". */
static void offer_verbs(const char *typed, const struct command *c)
{
    size_t len = strlen(c->name);
    for (const char *line = c->about; line; line = strchr(line, '\n')) {
        line += *line == '\n';
        if (strncmp(line, "  ", 2) == 0 && strncmp(line + 2, c->name, len) == 0 &&
            line[2 + len] == ' ')
            offer(typed, line + 3 + len, strcspn(line + 3 + len, " \n"));
    }
}

/* The shells offer files only if there is no candidate. */
static bool may_be_file(const char *typed, const struct command *c)
{
    char pattern[PATH_MAX];
    glob_t found;
    if (strncmp(c->args, "FILE", strlen("FILE")) != 0)
        return false;
    (void)snprintf(pattern, sizeof pattern, "%s*", typed);
    /* NOLINTNEXTLINE(concurrency-mt-unsafe): there is one thread */
    bool has_file = glob(pattern, GLOB_NOSORT, NULL, &found) == 0;
    globfree(&found);
    return has_file || !typed[0];
}

void complete_print(int n_words, char **words)
{
    const struct command *c = NULL;
    const char *typed = n_words > 0 ? words[n_words - 1] : "";
    bool has_argument = false;
    int i = 0;
    for (; i < n_words - 1; i++) {
        if (strcmp(words[i], "--") == 0)
            return;
        if (words[i][0] == '-')
            i += options_needs_value(c, words[i]);
        else if (c)
            has_argument = true;
        else
            c = commands_find(words[i]);
    }
    if (n_words > 0 && i == n_words) /* the value of an option */
        return;
    if (typed[0] == '-')
        offer_options(typed, c);
    else if (c && !has_argument && !may_be_file(typed, c))
        offer_verbs(typed, c);
    for (size_t k = 0; !c && COMMANDS[k]; k++)
        offer(typed, COMMANDS[k]->name, strlen(COMMANDS[k]->name));
}
