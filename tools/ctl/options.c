#include "options.h"

#include <base/arguments.h>
#include <base/character.h>
#include <cluster/config.h>

#include <string.h>

enum {
    DEADLINE_MS = 10000,
    DEADLINE_MAX_MS = 3600000,
    WITHIN_MAX_MS = 86400000,
    LIMIT_MAX = 100000000,
    DAYS_MAX = 400,
    INTERVAL_MAX_S = 3600,
    IN_FLIGHT = 1024,
    IN_FLIGHT_MAX = 65536
};

#define AT(name) .field = offsetof(struct options, name)

static const struct argument_row ROWS[] = {
    {"config", ARGUMENT_TEXT, AT(config), .letter = 'c'},
    {"router", ARGUMENT_LIST, AT(routers), TAKES_ROUTER, ROUTERS_MAX,
     .count = offsetof(struct options, n_routers)},
    {"deadline", ARGUMENT_POSITIVE, AT(deadline_ms), TAKES_ROUTER | TAKES_DEADLINE,
     DEADLINE_MAX_MS},
    {"json", ARGUMENT_FLAG, AT(json)},
    {"help", ARGUMENT_FLAG, AT(help), .letter = 'h'},
    {"version", ARGUMENT_FLAG, AT(version)},
    {"limit", ARGUMENT_POSITIVE, AT(limit), TAKES_LIMIT, LIMIT_MAX},
    {"cursor", ARGUMENT_TEXT, AT(cursor), TAKES_CURSOR},
    {"by", ARGUMENT_OWN, AT(by), TAKES_BY | TAKES_REPORT},
    {"measure", ARGUMENT_TEXT_ONCE, AT(measure), TAKES_REPORT},
    {"of", ARGUMENT_TEXT_ONCE, AT(of), TAKES_REPORT | TAKES_AUTOMATION},
    {"during", ARGUMENT_TEXT_ONCE, AT(during), TAKES_REPORT},
    {"where", ARGUMENT_TEXT_ONCE, AT(where), TAKES_REPORT},
    {"sort", ARGUMENT_TEXT_ONCE, AT(sort), TAKES_SORT | TAKES_TABLE},
    {"ascending", ARGUMENT_FLAG, AT(ascending), TAKES_SORT},
    {"backfill", ARGUMENT_FLAG, AT(backfill), TAKES_TABLE},
    {"add-balances", ARGUMENT_FLAG, AT(add_balances), TAKES_TABLE},
    {"withheld", ARGUMENT_TEXT, AT(withheld), TAKES_TABLE},
    {"items", ARGUMENT_TEXT_ONCE, AT(items), TAKES_TABLE},
    {"items-sheet", ARGUMENT_TEXT_ONCE, AT(items_sheet), TAKES_TABLE},
    {"expect", ARGUMENT_TEXT_ONCE, AT(expect), TAKES_TABLE},
    {"rejects", ARGUMENT_TEXT, AT(rejects), TAKES_REJECTS},
    {"in-flight", ARGUMENT_POSITIVE, AT(in_flight), TAKES_IN_FLIGHT, IN_FLIGHT_MAX},
    {"map", ARGUMENT_TEXT_ONCE, AT(map), TAKES_TABLE},
    {"guess", ARGUMENT_FLAG, AT(guess), TAKES_TABLE},
    {"correct", ARGUMENT_FLAG, AT(correct), TAKES_TABLE},
    {"group", ARGUMENT_FLAG, AT(group), TAKES_TABLE},
    {"no-undo", ARGUMENT_FLAG, AT(no_undo), TAKES_TABLE},
    {"encoding", ARGUMENT_TEXT, AT(encoding), TAKES_TABLE | TAKES_EXPORT | TAKES_ROSTER},
    {"sheet", ARGUMENT_TEXT_ONCE, AT(sheet), TAKES_TABLE | TAKES_ROSTER},
    {"as-of", ARGUMENT_TEXT_ONCE, AT(as_of), TAKES_TABLE},
    {"paid", ARGUMENT_FLAG, AT(paid), TAKES_TABLE},
    {"envelope", ARGUMENT_TEXT_ONCE, AT(envelope), TAKES_TABLE},
    {"table", ARGUMENT_TEXT_ONCE, AT(table), TAKES_TABLE},
    {"explain", ARGUMENT_FLAG, AT(explain), TAKES_EXPLAIN},
    {"counts", ARGUMENT_FLAG, AT(counts), TAKES_COUNTS},
    {"fields", ARGUMENT_TEXT, AT(fields), TAKES_FIELDS},
    {"ids", ARGUMENT_TEXT, AT(ids), TAKES_IDS},
    {"format", ARGUMENT_TEXT, AT(format), TAKES_EXPORT},
    {"raw", ARGUMENT_FLAG, AT(raw), TAKES_EXPORT},
    {"excel", ARGUMENT_FLAG, AT(excel), TAKES_EXPORT},
    {"bom", ARGUMENT_FLAG, AT(bom), TAKES_EXPORT},
    {"out", ARGUMENT_TEXT, AT(out), TAKES_OUT},
    {"from", ARGUMENT_TEXT, AT(from), TAKES_WATCH},
    {"cursor-file", ARGUMENT_TEXT, AT(cursor_file), TAKES_WATCH},
    {"token-file", ARGUMENT_TEXT, AT(cursor_file), TAKES_WATCH}, /* release 0.1's name */
    {"once", ARGUMENT_FLAG, AT(once), TAKES_WATCH | TAKES_FRAMES},
    {"interval", ARGUMENT_POSITIVE, AT(interval), TAKES_FRAMES, INTERVAL_MAX_S},
    {"stop", ARGUMENT_FLAG, AT(stop), TAKES_WATCH},
    {"key", ARGUMENT_TEXT, AT(key), TAKES_ROUTER},
    {"server-key", ARGUMENT_TEXT, AT(server_key), TAKES_ROUTER},
    {"name", ARGUMENT_TEXT, AT(name), TAKES_KEYGEN | TAKES_ROSTER},
    {"roles", ARGUMENT_TEXT, AT(roles), TAKES_KEYGEN},
    {"mask", ARGUMENT_TEXT_ONCE, AT(mask), TAKES_KEYGEN | TAKES_ACCOUNT | TAKES_ROSTER},
    {"write", ARGUMENT_TEXT_ONCE, AT(write), TAKES_KEYGEN | TAKES_ACCOUNT | TAKES_ROSTER},
    {"watch", ARGUMENT_TEXT_ONCE, AT(watch), TAKES_KEYGEN | TAKES_ACCOUNT},
    {"rate", ARGUMENT_TEXT_ONCE, AT(rate), TAKES_KEYGEN | TAKES_RATE},
    {"scope", ARGUMENT_TEXT_ONCE, AT(scope), TAKES_SCOPE},
    {"assign", ARGUMENT_TEXT_ONCE, AT(assign), TAKES_SCOPE},
    {"daily", ARGUMENT_TEXT_ONCE, AT(daily), TAKES_SCOPE},
    {"role", ARGUMENT_TEXT_ONCE, AT(role), TAKES_ACCOUNT | TAKES_ROSTER},
    {"password-stdin", ARGUMENT_FLAG, AT(password_stdin), TAKES_ACCOUNT},
    {"generate", ARGUMENT_FLAG, AT(generate), TAKES_ACCOUNT | TAKES_ROSTER},
    {"no-password", ARGUMENT_FLAG, AT(no_password), TAKES_ACCOUNT},
    {"in-cluster", ARGUMENT_FLAG, AT(in_cluster), TAKES_IN_CLUSTER},
    {"unrestricted", ARGUMENT_FLAG, AT(unrestricted), TAKES_ACCOUNT},
    {"all", ARGUMENT_FLAG, AT(all), TAKES_KEYGEN | TAKES_HISTORY},
    {"event", ARGUMENT_TEXT_ONCE, AT(event), TAKES_HISTORY},
    {"stale", ARGUMENT_FLAG, AT(stale), TAKES_STALE},
    {"wait", ARGUMENT_FLAG, AT(wait), TAKES_WAIT},
    {"yes", ARGUMENT_FLAG, AT(yes), TAKES_YES},
    {"convert", ARGUMENT_FLAG, AT(convert), TAKES_CONVERT},
    {"replaces", ARGUMENT_POSITIVE, AT(replaces), TAKES_CONVERT, INT32_MAX},
    {"preview", ARGUMENT_FLAG, AT(preview), TAKES_PREVIEW},
    {"force", ARGUMENT_FLAG, AT(force), TAKES_FORCE},
    {"forever", ARGUMENT_FLAG, AT(forever), TAKES_FOREVER},
    {"dot", ARGUMENT_FLAG, AT(dot), TAKES_DOT},
    {"to", ARGUMENT_TEXT, AT(to), TAKES_TO},
    {"quick", ARGUMENT_FLAG, AT(quick), TAKES_QUICK},
    {"within", ARGUMENT_POSITIVE, AT(within_ms), TAKES_QUICK, WITHIN_MAX_MS},
    {"skip", ARGUMENT_TEXT_ONCE, AT(skip), TAKES_RESUME},
    {"audit-log", ARGUMENT_TEXT_ONCE, AT(audit_log), TAKES_RESUME},
    {"delete-old", ARGUMENT_FLAG, AT(delete_old), TAKES_RESUME},
    {"hold", ARGUMENT_FLAG, AT(holds), TAKES_RESUME},
    {"release", ARGUMENT_FLAG, AT(releases), TAKES_RESUME},
    {"keys", ARGUMENT_FLAG, AT(keys), TAKES_KEYS},
    {"simulate", ARGUMENT_FLAG, AT(simulate), TAKES_SIMULATE},
    {"replicas", ARGUMENT_POSITIVE, AT(replicas), TAKES_SHAPE, 5},
    {"shards", ARGUMENT_POSITIVE, AT(shards), TAKES_SHAPE, CLUSTER_SHARDS_MAX},
    {"tag", ARGUMENT_OWN, AT(edits), TAKES_UPDATE},
    {"untag", ARGUMENT_OWN, AT(edits), TAKES_UPDATE},
    {"set", ARGUMENT_OWN, AT(edits), TAKES_UPDATE},
    {"unset", ARGUMENT_OWN, AT(edits), TAKES_UPDATE},
    {"add", ARGUMENT_OWN, AT(edits), TAKES_UPDATE},
    {"job", ARGUMENT_TEXT_ONCE, AT(job), TAKES_UPDATE},
    {"last-day", ARGUMENT_TEXT_ONCE, AT(last_day), TAKES_UPDATE},
    {"consent", ARGUMENT_TEXT_ONCE, AT(consent), TAKES_CONSENT},
    {"history", ARGUMENT_TEXT_ONCE, AT(history), TAKES_EVENTS},
    {"lines", ARGUMENT_FLAG, AT(lines), TAKES_EVENTS},
    {"dry-run", ARGUMENT_FLAG, AT(dry_run), TAKES_UPDATE | TAKES_LEAVE_OUT | TAKES_ROSTER},
    {"leave-out", ARGUMENT_FLAG, AT(leave_out), TAKES_LEAVE_OUT},
    {"days", ARGUMENT_POSITIVE, AT(days), TAKES_DAYS, DAYS_MAX},
    {"port", ARGUMENT_POSITIVE, AT(port), TAKES_INIT, UINT16_MAX},
    {"nodes", ARGUMENT_POSITIVE, AT(nodes), TAKES_INIT, CLUSTER_NODES_MAX},
    {"programme", ARGUMENT_FLAG, AT(programme), TAKES_INIT},
};
static const struct argument_table OPTIONS = {ARGUMENTS_EXACT, ROWS, sizeof ROWS / sizeof *ROWS};

const char *options_name(const struct command *c, size_t i)
{
    for (const struct argument_row *row = ROWS; row < ROWS + OPTIONS.n_rows; row++) {
        if (argument_is_taken(row, c ? c->takes : TAKES_ROUTER) && i-- == 0)
            return row->name;
    }
    return NULL;
}

bool options_needs_value(const char *arg)
{
    const char *value;
    const struct argument_row *row = argument_find(&OPTIONS, arg, &value);
    return row && row->type != ARGUMENT_FLAG && !value;
}

static enum error_code refuse(const struct arguments *a, enum argument_step step, struct error *err)
{
    const struct argument_row *row = a->row;
    if (step == ARGUMENT_UNKNOWN)
        return error_set(err, ERR_USAGE, "unknown option %.60s", a->typed);
    if (step == ARGUMENT_MISSING_VALUE)
        return error_set(err, ERR_USAGE, "--%s: a value is missing", row->name);
    if (step == ARGUMENT_TWICE)
        return error_set(err, ERR_USAGE, "--%s is given twice; give it once", row->name);
    if (row->type == ARGUMENT_FLAG)
        return error_set(err, ERR_USAGE, "--%s takes no value", row->name);
    if (row->type == ARGUMENT_LIST)
        return error_set(err, ERR_USAGE, "--%s: more than %u of them", row->name, row->max);
    return error_set(err, ERR_USAGE, "--%s: a number from 1 to %u is expected", row->name,
                     row->max);
}

/* Does what the table cannot say. */
static enum error_code take_option(const struct arguments *a, struct options *out,
                                   struct error *err)
{
    size_t field = a->row->field;
    out->has_deadline |= field == offsetof(struct options, deadline_ms);
    if (field == offsetof(struct options, by)) {
        if (out->by && out->command && out->command->takes & TAKES_REPORT)
            return refuse(a, ARGUMENT_TWICE, err);
        out->by = a->value;
    } else if (field == offsetof(struct options, edits)) {
        if (out->n_edits == EDITS_MAX)
            return error_set(err, ERR_USAGE, "--%s: more than %d changes", a->row->name, EDITS_MAX);
        out->edits[out->n_edits++] = (struct edit){a->row->name, a->value};
    }
    return ERR_OK;
}

static enum error_code take_word(const char *word, const struct command *commands,
                                 struct options *out, struct error *err)
{
    if (out->command) {
        if (out->n_args == ARGS_MAX)
            return error_set(err, ERR_USAGE, "too many arguments: at most %d", ARGS_MAX);
        out->args[out->n_args++] = word;
        return ERR_OK;
    }
    for (const struct command *c = commands; c->name; c++) {
        if (strcmp(c->name, word) == 0)
            out->command = c;
    }
    if (!out->command)
        usage_unknown_command(commands, word, err);
    return out->command ? ERR_OK : ERR_USAGE;
}

/* Up to the first tag or measure, whose texts may have any character. */
static struct bytes plain_names(const char *list)
{
    const char *tag = strstr(list, "tag:");
    size_t len = strcspn(list, "(");
    return bytes_of(list, tag && (size_t)(tag - list) < len ? (size_t)(tag - list) : len);
}

/* A full-width comma would join two names into one. */
static enum error_code check_lists(const struct options *o, struct error *err)
{
    const char *const lists[][2] = {{"fields", o->fields}, {"ids", o->ids},     {"by", o->by},
                                    {"mask", o->mask},     {"write", o->write}, {"watch", o->watch},
                                    {"roles", o->roles},   {"event", o->event}};
    for (size_t i = 0; i < sizeof lists / sizeof *lists; i++) {
        struct bytes text = plain_names(lists[i][1] ? lists[i][1] : "");
        size_t at = character_find(text, ",;:* ");
        if (at < text.len)
            return error_set(err, ERR_USAGE, "--%s: %s", lists[i][0],
                             character_hint(text, at).text);
    }
    return ERR_OK;
}

static enum error_code check(const struct arguments *a, const struct options *o, struct error *err)
{
    const struct command *c = o->command;
    if (o->help || o->version)
        return ERR_OK;
    if (!c)
        return error_set(err, ERR_USAGE, "a command is missing");
    const struct argument_row *untaken = arguments_find_untaken(a, c->takes);
    if (untaken)
        return error_set(err, ERR_USAGE, "%s takes no --%s", c->name, untaken->name);
    if (o->n_args < c->n_args)
        return error_set(err, ERR_USAGE, "%s: %s is missing", c->name, c->args);
    if (o->n_args > c->n_args && !(c->takes & TAKES_MORE))
        return error_set(err, ERR_USAGE, "%s: too many arguments%s", c->name,
                         c->n_args ? " (quote an expression)" : ": it takes only options");
    if ((c->takes & TAKES_BY) && !o->by)
        return error_set(err, ERR_USAGE, "%s: --by TRAIT is missing", c->name);
    return check_lists(o, err);
}

/* An import's --sort has no value. */
static void make_sort_a_flag(struct argument_row *rows)
{
    while (rows->field != offsetof(struct options, sort))
        rows++;
    rows->type = ARGUMENT_FLAG;
    rows->field = offsetof(struct options, sorts);
}

enum error_code options_parse(int argc, char **argv, const struct command *commands,
                              struct options *out, struct error *err)
{
    *out = (struct options){.config = "cluster.yml", .deadline_ms = DEADLINE_MS};
    struct arguments a;
    struct argument_row rows[sizeof ROWS / sizeof *ROWS];
    const struct argument_table table = {OPTIONS.syntax, rows, OPTIONS.n_rows};
    memcpy(rows, ROWS, sizeof rows);
    arguments_init(&a, &table, argc, argv, out);
    for (enum argument_step step; (step = arguments_next(&a)) != ARGUMENT_END;) {
        enum error_code rc = step == ARGUMENT_WORD     ? take_word(a.typed, commands, out, err)
                             : step == ARGUMENT_OPTION ? take_option(&a, out, err)
                                                       : refuse(&a, step, err);
        if (rc != ERR_OK)
            return rc;
        if (step == ARGUMENT_WORD && out->n_args == 0 && out->command &&
            out->command->takes & TAKES_TABLE)
            make_sort_a_flag(rows);
    }
    if (out->in_flight == 0 && !(out->command && out->command->takes & TAKES_TABLE))
        out->in_flight = IN_FLIGHT; /* an import's window adapts */
    return check(&a, out, err);
}
