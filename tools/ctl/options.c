#include "options.h"

#include <base/character.h>
#include <cluster/config.h>

#include <errno.h>
#include <stdlib.h>
#include <string.h>

enum {
    DEADLINE_MS = 10000,
    DEADLINE_MAX_MS = 3600000,
    LIMIT_MAX = 100000000,
    DAYS_MAX = 400,
    INTERVAL_MAX_S = 3600,
    IN_FLIGHT = 1024,
    IN_FLIGHT_MAX = 65536
};

enum option_type {
    OPTION_FLAG,
    OPTION_TEXT,
    OPTION_TEXT_ONCE, /* a second --mask must not silently replace the first */
    OPTION_NUMBER,
    OPTION_EDIT,
    OPTION_ROUTER
};

struct option {
    const char *name; /* without dashes */
    enum option_type type;
    size_t field;   /* offset in struct options */
    uint64_t takes; /* a command needs one of these bits; 0: every command takes it */
    uint32_t max;   /* of a number */
};

#define AT(field) offsetof(struct options, field)

static const struct option OPTIONS[] = {
    {"config", OPTION_TEXT, AT(config), 0, 0},
    {"router", OPTION_ROUTER, AT(routers), TAKES_ROUTER, 0},
    {"deadline", OPTION_NUMBER, AT(deadline_ms), TAKES_ROUTER | TAKES_DEADLINE, DEADLINE_MAX_MS},
    {"json", OPTION_FLAG, AT(json), 0, 0},
    {"help", OPTION_FLAG, AT(help), 0, 0},
    {"version", OPTION_FLAG, AT(version), 0, 0},
    {"limit", OPTION_NUMBER, AT(limit), TAKES_LIMIT, LIMIT_MAX},
    {"cursor", OPTION_TEXT, AT(cursor), TAKES_CURSOR, 0},
    {"by", OPTION_TEXT, AT(by), TAKES_BY | TAKES_REPORT, 0},
    {"measure", OPTION_TEXT_ONCE, AT(measure), TAKES_REPORT, 0},
    {"sort", OPTION_TEXT_ONCE, AT(sort), TAKES_SORT, 0},
    {"ascending", OPTION_FLAG, AT(ascending), TAKES_SORT, 0},
    {"rejects", OPTION_TEXT, AT(rejects), TAKES_REJECTS, 0},
    {"in-flight", OPTION_NUMBER, AT(in_flight), TAKES_IN_FLIGHT, IN_FLIGHT_MAX},
    {"map", OPTION_TEXT_ONCE, AT(map), TAKES_TABLE, 0},
    {"guess", OPTION_FLAG, AT(guess), TAKES_TABLE, 0},
    {"correct", OPTION_FLAG, AT(correct), TAKES_TABLE, 0},
    {"encoding", OPTION_TEXT, AT(encoding), TAKES_TABLE | TAKES_EXPORT, 0},
    {"sheet", OPTION_TEXT_ONCE, AT(sheet), TAKES_TABLE, 0},
    {"explain", OPTION_FLAG, AT(explain), TAKES_EXPLAIN, 0},
    {"counts", OPTION_FLAG, AT(counts), TAKES_COUNTS, 0},
    {"fields", OPTION_TEXT, AT(fields), TAKES_FIELDS, 0},
    {"ids", OPTION_TEXT, AT(ids), TAKES_IDS, 0},
    {"format", OPTION_TEXT, AT(format), TAKES_EXPORT, 0},
    {"raw", OPTION_FLAG, AT(raw), TAKES_EXPORT, 0},
    {"excel", OPTION_FLAG, AT(excel), TAKES_EXPORT, 0},
    {"bom", OPTION_FLAG, AT(bom), TAKES_EXPORT, 0},
    {"out", OPTION_TEXT, AT(out), TAKES_OUT, 0},
    {"from", OPTION_TEXT, AT(from), TAKES_WATCH, 0},
    {"cursor-file", OPTION_TEXT, AT(cursor_file), TAKES_WATCH, 0},
    {"token-file", OPTION_TEXT, AT(cursor_file), TAKES_WATCH, 0}, /* release 0.1's name */
    {"once", OPTION_FLAG, AT(once), TAKES_WATCH | TAKES_FRAMES, 0},
    {"interval", OPTION_NUMBER, AT(interval), TAKES_FRAMES, INTERVAL_MAX_S},
    {"stop", OPTION_FLAG, AT(stop), TAKES_WATCH, 0},
    {"key", OPTION_TEXT, AT(key), TAKES_ROUTER, 0},
    {"server-key", OPTION_TEXT, AT(server_key), TAKES_ROUTER, 0},
    {"name", OPTION_TEXT, AT(name), TAKES_KEYGEN, 0},
    {"roles", OPTION_TEXT, AT(roles), TAKES_KEYGEN, 0},
    {"mask", OPTION_TEXT_ONCE, AT(mask), TAKES_KEYGEN | TAKES_ACCOUNT, 0},
    {"write", OPTION_TEXT_ONCE, AT(write), TAKES_KEYGEN | TAKES_ACCOUNT, 0},
    {"watch", OPTION_TEXT_ONCE, AT(watch), TAKES_KEYGEN | TAKES_ACCOUNT, 0},
    {"rate", OPTION_TEXT_ONCE, AT(rate), TAKES_KEYGEN | TAKES_RATE, 0},
    {"role", OPTION_TEXT_ONCE, AT(role), TAKES_ACCOUNT, 0},
    {"password-stdin", OPTION_FLAG, AT(password_stdin), TAKES_ACCOUNT, 0},
    {"generate", OPTION_FLAG, AT(generate), TAKES_ACCOUNT, 0},
    {"no-password", OPTION_FLAG, AT(no_password), TAKES_ACCOUNT, 0},
    {"unrestricted", OPTION_FLAG, AT(unrestricted), TAKES_ACCOUNT, 0},
    {"all", OPTION_FLAG, AT(all), TAKES_KEYGEN | TAKES_HISTORY, 0},
    {"event", OPTION_TEXT_ONCE, AT(event), TAKES_HISTORY, 0},
    {"stale", OPTION_FLAG, AT(stale), TAKES_STALE, 0},
    {"wait", OPTION_FLAG, AT(wait), TAKES_WAIT, 0},
    {"yes", OPTION_FLAG, AT(yes), TAKES_YES, 0},
    {"convert", OPTION_FLAG, AT(convert), TAKES_CONVERT, 0},
    {"preview", OPTION_FLAG, AT(preview), TAKES_PREVIEW, 0},
    {"force", OPTION_FLAG, AT(force), TAKES_FORCE, 0},
    {"forever", OPTION_FLAG, AT(forever), TAKES_FOREVER, 0},
    {"dot", OPTION_FLAG, AT(dot), TAKES_DOT, 0},
    {"to", OPTION_TEXT, AT(to), TAKES_TO, 0},
    {"quick", OPTION_FLAG, AT(quick), TAKES_QUICK, 0},
    {"keys", OPTION_FLAG, AT(keys), TAKES_KEYS, 0},
    {"simulate", OPTION_FLAG, AT(simulate), TAKES_SIMULATE, 0},
    {"replicas", OPTION_NUMBER, AT(replicas), TAKES_SHAPE, 5},
    {"shards", OPTION_NUMBER, AT(shards), TAKES_SHAPE, CLUSTER_SHARDS_MAX},
    {"tag", OPTION_EDIT, AT(edits), TAKES_UPDATE, 0},
    {"untag", OPTION_EDIT, AT(edits), TAKES_UPDATE, 0},
    {"set", OPTION_EDIT, AT(edits), TAKES_UPDATE, 0},
    {"unset", OPTION_EDIT, AT(edits), TAKES_UPDATE, 0},
    {"add", OPTION_EDIT, AT(edits), TAKES_UPDATE, 0},
    {"job", OPTION_TEXT_ONCE, AT(job), TAKES_UPDATE, 0},
    {"dry-run", OPTION_FLAG, AT(dry_run), TAKES_UPDATE, 0},
    {"days", OPTION_NUMBER, AT(days), TAKES_DAYS, DAYS_MAX},
    {"port", OPTION_NUMBER, AT(port), TAKES_INIT, UINT16_MAX},
    {"nodes", OPTION_NUMBER, AT(nodes), TAKES_INIT, CLUSTER_NODES_MAX},
};
enum { N_OPTIONS = sizeof OPTIONS / sizeof *OPTIONS };

struct parser {
    int argc, at;
    char **argv;
    const struct command *commands;
    struct options *out;
    bool is_given[N_OPTIONS];
    struct error *err;
};

/* Finds the option for an argument. Sets `value` for the form --name=value. */
static const struct option *find_option(const char *arg, const char **value)
{
    *value = NULL;
    arg = strcmp(arg, "-c") == 0 ? "--config" : strcmp(arg, "-h") == 0 ? "--help" : arg;
    for (size_t i = 0; i < N_OPTIONS; i++) {
        const struct option *o = &OPTIONS[i];
        size_t len = strlen(o->name);
        if (strncmp(arg, "--", 2) != 0 || strncmp(arg + 2, o->name, len) != 0)
            continue;
        if (arg[2 + len] == '=')
            *value = arg + 2 + len + 1;
        if (arg[2 + len] == '=' || arg[2 + len] == '\0')
            return o;
    }
    return NULL;
}

static bool is_taken(const struct option *o, uint64_t takes)
{
    return o->takes == 0 || (o->takes & takes) != 0;
}

const char *options_name(const struct command *c, size_t i)
{
    for (const struct option *o = OPTIONS; o < OPTIONS + N_OPTIONS; o++) {
        if (is_taken(o, c ? c->takes : TAKES_ROUTER) && i-- == 0)
            return o->name;
    }
    return NULL;
}

bool options_needs_value(const char *arg)
{
    const char *value;
    const struct option *o = find_option(arg, &value);
    return o && o->type != OPTION_FLAG && !value;
}

static bool parse_number(struct parser *p, const char *name, const char *text, uint32_t max,
                         uint32_t *out)
{
    char *end;
    errno = 0;
    unsigned long v = text[0] >= '0' && text[0] <= '9' ? strtoul(text, &end, 10) : 0;
    if (v == 0 || errno || *end || v > max) {
        (void)error_set(p->err, ERR_USAGE, "--%s: a number from 1 to %u is expected", name, max);
        return false;
    }
    *out = (uint32_t)v;
    return true;
}

static bool add_router(struct parser *p, const char *endpoint)
{
    if (p->out->n_routers == ROUTERS_MAX) {
        (void)error_set(p->err, ERR_USAGE, "--router: more than %d of them", ROUTERS_MAX);
        return false;
    }
    p->out->routers[p->out->n_routers++] = endpoint;
    return true;
}

static bool add_edit(struct parser *p, const struct option *o, const char *text)
{
    if (p->out->n_edits == EDITS_MAX) {
        (void)error_set(p->err, ERR_USAGE, "--%s: more than %d changes", o->name, EDITS_MAX);
        return false;
    }
    p->out->edits[p->out->n_edits++] = (struct edit){o->name, text};
    return true;
}

static bool apply(struct parser *p, const struct option *o, const char *value)
{
    void *field = (char *)p->out + o->field;
    p->is_given[o - OPTIONS] = true;
    p->out->has_deadline |= field == &p->out->deadline_ms;
    if (o->type == OPTION_ROUTER)
        return add_router(p, value);
    if (o->type == OPTION_EDIT)
        return add_edit(p, o, value);
    if (o->type == OPTION_NUMBER)
        return parse_number(p, o->name, value, o->max, field);
    bool is_by_of_report =
        field == &p->out->by && p->out->command && p->out->command->takes & TAKES_REPORT;
    if ((o->type == OPTION_TEXT_ONCE || is_by_of_report) && *(const char **)field) {
        (void)error_set(p->err, ERR_USAGE, "--%s is given twice; give it once", o->name);
        return false;
    }
    if (o->type == OPTION_FLAG)
        *(bool *)field = true;
    else
        *(const char **)field = value;
    return true;
}

static bool take_option(struct parser *p, const char *arg)
{
    const char *value;
    const struct option *o = find_option(arg, &value);
    if (!o) {
        (void)error_set(p->err, ERR_USAGE, "unknown option %.60s", arg);
        return false;
    }
    bool has_value = o->type != OPTION_FLAG;
    if (!has_value && value) {
        (void)error_set(p->err, ERR_USAGE, "--%s takes no value", o->name);
        return false;
    }
    if (has_value && !value)
        value = p->at < p->argc ? p->argv[p->at++] : NULL;
    if (has_value && !value) {
        (void)error_set(p->err, ERR_USAGE, "--%s: a value is missing", o->name);
        return false;
    }
    return apply(p, o, value ? value : "");
}

static bool take_word(struct parser *p, const char *arg)
{
    struct options *out = p->out;
    if (out->command) {
        if (out->n_args == ARGS_MAX) {
            (void)error_set(p->err, ERR_USAGE, "too many arguments: at most %d", ARGS_MAX);
            return false;
        }
        out->args[out->n_args++] = arg;
        return true;
    }
    for (const struct command *c = p->commands; c->name; c++) {
        if (strcmp(c->name, arg) == 0)
            out->command = c;
    }
    if (!out->command)
        usage_unknown_command(p->commands, arg, p->err);
    return out->command != NULL;
}

/* Parses all arguments; false on error. */
static bool take_all(struct parser *p)
{
    bool only_words = false;
    while (p->at < p->argc) {
        const char *arg = p->argv[p->at++];
        if (!only_words && strcmp(arg, "--") == 0) {
            only_words = true;
            continue;
        }
        bool is_option = !only_words && arg[0] == '-' && arg[1] != '\0';
        if (is_option ? !take_option(p, arg) : !take_word(p, arg))
            return false;
    }
    return true;
}

/* Up to the first tag or measure, whose texts may have any character. */
static struct bytes plain_names(const char *list)
{
    const char *tag = strstr(list, "tag:");
    size_t len = strcspn(list, "(");
    return bytes_of(list, tag && (size_t)(tag - list) < len ? (size_t)(tag - list) : len);
}

/* A full-width comma would join two names into one. */
static enum error_code check_lists(const struct parser *p)
{
    const struct options *o = p->out;
    const char *const lists[][2] = {{"fields", o->fields}, {"ids", o->ids},     {"by", o->by},
                                    {"mask", o->mask},     {"write", o->write}, {"watch", o->watch},
                                    {"roles", o->roles},   {"event", o->event}};
    for (size_t i = 0; i < sizeof lists / sizeof *lists; i++) {
        struct bytes text = plain_names(lists[i][1] ? lists[i][1] : "");
        size_t at = character_find(text, ",;:* ");
        if (at < text.len)
            return error_set(p->err, ERR_USAGE, "--%s: %s", lists[i][0],
                             character_hint(text, at).text);
    }
    return ERR_OK;
}

static enum error_code check(const struct parser *p)
{
    const struct options *o = p->out;
    const struct command *c = o->command;
    if (o->help || o->version)
        return ERR_OK;
    if (!c)
        return error_set(p->err, ERR_USAGE, "a command is missing");
    for (size_t i = 0; i < N_OPTIONS; i++) {
        if (p->is_given[i] && !is_taken(&OPTIONS[i], c->takes))
            return error_set(p->err, ERR_USAGE, "%s takes no --%s", c->name, OPTIONS[i].name);
    }
    if (o->n_args < c->n_args)
        return error_set(p->err, ERR_USAGE, "%s: %s is missing", c->name, c->args);
    if (o->n_args > c->n_args && !(c->takes & TAKES_MORE))
        return error_set(p->err, ERR_USAGE, "%s: too many arguments%s", c->name,
                         c->n_args ? " (quote an expression)" : ": it takes only options");
    if ((c->takes & TAKES_BY) && !o->by)
        return error_set(p->err, ERR_USAGE, "%s: --by TRAIT is missing", c->name);
    return check_lists(p);
}

enum error_code options_parse(int argc, char **argv, const struct command *commands,
                              struct options *out, struct error *err)
{
    *out = (struct options){
        .config = "cluster.yml", .deadline_ms = DEADLINE_MS, .in_flight = IN_FLIGHT};
    struct parser p = {
        .argc = argc, .at = 1, .argv = argv, .commands = commands, .out = out, .err = err};
    return take_all(&p) ? check(&p) : ERR_USAGE;
}
