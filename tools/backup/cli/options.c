#include "options.h"

#include "rotation.h"

#include <base/arguments.h>
#include <base/iso_time.h>
#include <cluster/generation.h>
#include <follow/admission.h>

#include <stdio.h>
#include <stdlib.h>

enum { EVERY_MS = 5000, KEEP_DAYS = 30, RATE_MB = 50, NUMBER_MAX = 1000000, WORDS_KEPT = 3 };

/* The command line as it was typed. */
struct given {
    struct options o; /* the values that need no more reading */
    const char *config, *log, *node, *every, *copy_every, *keep, *rate, *at, *shards;
    const char *replicas, *generation;
    const char *words[WORDS_KEPT]; /* the command, the URL, and one too many */
    size_t n_words;
};

#define AT(name) .field = offsetof(struct given, name)

static const struct argument_row ROWS[] = {
    {"archive-key", ARGUMENT_TEXT_ONCE, AT(o.archive_key)},
    {"plain", ARGUMENT_FLAG, AT(o.is_plain)},
    {"key", ARGUMENT_TEXT_ONCE, AT(o.key), FOR_RUN | FOR_SALVAGE},
    {"follow", ARGUMENT_FLAG, AT(o.is_following), FOR_RUN},
    {"every", ARGUMENT_TEXT_ONCE, AT(every), FOR_RUN},
    {"copy-every", ARGUMENT_TEXT_ONCE, AT(copy_every), FOR_RUN},
    {"keep", ARGUMENT_TEXT_ONCE, AT(keep), FOR_RUN},
    {"rate", ARGUMENT_TEXT_ONCE, AT(rate), FOR_RUN | FOR_SALVAGE},
    {"deep", ARGUMENT_FLAG, AT(o.is_deep), FOR_VERIFY},
    {"at", ARGUMENT_TEXT_ONCE, AT(at), FOR_PLAN | FOR_RESTORE},
    {"rewind", ARGUMENT_FLAG, AT(o.is_rewind), FOR_PLAN | FOR_RESTORE},
    {"rehearse", ARGUMENT_FLAG, AT(o.is_rehearsal), FOR_PLAN | FOR_RESTORE},
    {"replicas", ARGUMENT_TEXT_ONCE, AT(replicas), FOR_SALVAGE | FOR_PLAN | FOR_RESTORE},
    {"generation", ARGUMENT_TEXT_ONCE, AT(generation), FOR_VERIFY | FOR_PLAN | FOR_RESTORE},
    {"audit-log", ARGUMENT_TEXT_ONCE, AT(o.audit_log), FOR_SALVAGE | FOR_PLAN | FOR_RESTORE},
    {"out", ARGUMENT_TEXT_ONCE, AT(o.out), FOR_PLAN | FOR_RESTORE},
    {"yes", ARGUMENT_FLAG, AT(o.is_confirmed), FOR_SALVAGE | FOR_RESTORE},
    {"json", ARGUMENT_FLAG, AT(o.is_json)},
    {"shards", ARGUMENT_TEXT_ONCE, AT(shards), FOR_PLAN | FOR_RESTORE},
    {NULL, ARGUMENT_TEXT_ONCE, AT(node), FOR_RESTORE, .letter = 'n'},
    {NULL, ARGUMENT_TEXT, AT(config), .letter = 'c'},
    {NULL, ARGUMENT_TEXT, AT(log), .letter = 'l'},
};
static const struct argument_table OPTIONS = {ARGUMENTS_GETOPT_QUIET, ROWS,
                                              sizeof ROWS / sizeof *ROWS};

static enum error_code read_arguments(struct arguments *a, struct given *g, struct error *err)
{
    for (enum argument_step step; (step = arguments_next(a)) != ARGUMENT_END;) {
        if (step == ARGUMENT_TWICE)
            return error_set(err, ERR_USAGE, "%s is given twice", argument_name(a->row).text);
        if (step == ARGUMENT_MISSING_VALUE)
            return error_set(err, ERR_USAGE, "%s needs a value", a->typed);
        if (step == ARGUMENT_UNKNOWN)
            return error_set(err, ERR_USAGE, "unknown option %s; see --help", a->typed);
        if (step == ARGUMENT_WORD && g->n_words < WORDS_KEPT)
            g->words[g->n_words++] = a->typed;
    }
    return ERR_OK;
}

static enum error_code find_command(const struct command_row *commands, const char *name,
                                    const struct arguments *a, const struct command_row **out,
                                    struct error *err)
{
    while (commands->name && strcmp(commands->name, name) != 0)
        commands++;
    if (!commands->name)
        return error_set(err, ERR_USAGE, "unknown command '%s'; see --help", name);
    const struct argument_row *untaken = arguments_find_untaken(a, commands->bit);
    if (untaken)
        return error_set(err, ERR_USAGE, "%s does not take %s", name, argument_name(untaken).text);
    *out = commands;
    return ERR_OK;
}

/* Returns the rest of the text; NULL: it does not begin with a number up to NUMBER_MAX. */
static const char *read_number(const char *text, uint64_t *out)
{
    size_t digits = strspn(text, "0123456789");
    *out = digits > 0 && digits < 10 ? strtoull(text, NULL, 10) : UINT64_MAX;
    return *out <= NUMBER_MAX ? text + digits : NULL;
}

/* Leaves `out` alone if the option is absent. */
static enum error_code read_period(const char *text, const char *name, msec_t *out,
                                   struct error *err)
{
    static const struct {
        const char *name;
        msec_t ms;
    } UNITS[] = {{"ms", 1}, {"s", 1000}, {"m", 60000}, {"h", 3600000}, {"d", MSEC_PER_DAY}};
    uint64_t n;
    if (!text)
        return ERR_OK;
    const char *unit = read_number(text, &n);
    for (size_t i = 0; unit && n > 0 && i < sizeof UNITS / sizeof *UNITS; i++) {
        if (strcmp(unit, UNITS[i].name) == 0) {
            *out = (msec_t)n * UNITS[i].ms;
            return ERR_OK;
        }
    }
    return error_set(err, ERR_USAGE, "--%s takes a time such as 10s, 15m, 12h or 30d", name);
}

static enum error_code read_numbers(struct options *o, const struct given *g, struct error *err)
{
    uint64_t mb = RATE_MB, node = 0;
    if (g->rate && !argument_parse_number(g->rate, NUMBER_MAX, &mb))
        return error_set(err, ERR_USAGE, "--rate takes a whole number of megabytes a second");
    if (g->node && (!argument_parse_number(g->node, UINT16_MAX, &node) || !node))
        return error_set(err, ERR_USAGE, "-n takes the id of a node in the cluster file");
    o->rate = mb << 20;
    o->node = (node_id)node;
    o->every_ms = EVERY_MS;
    o->copy_every_ms = MSEC_PER_DAY;
    o->keep_ms = (msec_t)KEEP_DAYS * MSEC_PER_DAY;
    enum error_code rc = read_period(g->every, "every", &o->every_ms, err);
    if (rc == ERR_OK)
        rc = read_period(g->copy_every, "copy-every", &o->copy_every_ms, err);
    if (g->keep && strcmp(g->keep, "forever") == 0)
        o->keep_ms = 0;
    else if (rc == ERR_OK)
        rc = read_period(g->keep, "keep", &o->keep_ms, err);
    return rc;
}

static enum error_code open_config(struct options *o, const char *path, struct error *err)
{
    struct cluster_config *config;
    enum error_code rc = cluster_config_open(path ? path : "cluster.yml", &config, err);
    if (rc != ERR_OK)
        return rc;
    o->config = o->owned_config = config;
    if (clock_set_timezone(config->timezone) != 0)
        return error_set(err, ERR_CONFIG, "the system lacks the cluster file's time zone");
    if (o->archive_key || o->is_plain)
        return ERR_OK;
    const char *slash = strrchr(config->path, '/');
    if (config->security.plain)
        (void)snprintf(o->default_key, sizeof o->default_key, "%.*skeys/" ARCHIVE_KEY_NAME,
                       slash ? (int)(slash - config->path) + 1 : 0, config->path);
    else
        (void)snprintf(o->default_key, sizeof o->default_key, "%s/" ARCHIVE_KEY_NAME,
                       config->security.keys);
    o->archive_key = o->default_key;
    return ERR_OK;
}

/* The nodes would refuse a file with another number. */
static enum error_code read_shards(struct options *o, const char *text, struct error *err)
{
    uint64_t n;
    if (!argument_parse_number(text, CLUSTER_SHARDS_MAX, &n) || n == 0)
        return error_set(err, ERR_USAGE, "--shards takes a number from 1 to %d",
                         CLUSTER_SHARDS_MAX);
    if (n != o->config->n_shards)
        return error_set(err, ERR_USAGE, "%s says shards: %u; write shards: %s there too",
                         o->config->path, o->config->n_shards, text);
    o->is_resharded = true;
    return ERR_OK;
}

static enum error_code read_replicas(struct options *o, const char *text, struct error *err)
{
    uint64_t n;
    if (!argument_parse_number(text, CLUSTER_REPLICAS_MAX, &n) || (n != 1 && n != 3 && n != 5))
        return error_set(err, ERR_USAGE, "--replicas takes 1, 3 or 5");
    if (n > o->config->n_nodes)
        return error_set(err, ERR_USAGE, "--replicas %s needs as many nodes, and %s has %zu", text,
                         o->config->path, (size_t)o->config->n_nodes);
    o->replicas = (uint32_t)n;
    return ERR_OK;
}

static enum error_code read_generation(struct options *o, const char *text, struct error *err)
{
    uint64_t n = 0;
    if (text && !argument_parse_number(text, UINT32_MAX, &n))
        return error_set(err, ERR_USAGE, "--generation takes a number that 'list' shows");
    o->generation = text ? (int64_t)n : LINES_MAIN;
    return ERR_OK;
}

enum error_code options_open(struct options *o, int argc, char **argv,
                             const struct command_row *commands, const struct command_row **command,
                             struct error *err)
{
    struct given g = {.o = *o, .words = {""}};
    struct arguments a;
    arguments_init(&a, &OPTIONS, argc, argv, &g);
    enum error_code rc = read_arguments(&a, &g, err);
    if (rc == ERR_OK)
        rc = find_command(commands, g.words[0], &a, command, err);
    if (rc != ERR_OK)
        return rc;
    if (g.n_words > 2)
        return error_set(err, ERR_USAGE,
                         "%s takes one URL, not '%s' and '%s'; see --help. A time with a space "
                         "needs quotes",
                         g.words[0], g.words[1], g.words[2]);
    if (g.n_words != 2 || !*g.words[1])
        return error_set(err, ERR_USAGE, "%s takes one URL: a folder, or s3://BUCKET/PREFIX",
                         g.words[0]);
    *o = g.o;
    o->target = g.words[1];
    if (o->is_plain && o->archive_key)
        return error_set(err, ERR_USAGE, "give --plain or --archive-key, not both");
    rc = read_numbers(o, &g, err);
    if (rc == ERR_OK)
        rc = open_config(o, g.config, err);
    if (rc == ERR_OK && g.shards)
        rc = read_shards(o, g.shards, err);
    if (rc == ERR_OK && g.replicas)
        rc = read_replicas(o, g.replicas, err);
    if (rc == ERR_OK)
        rc = read_generation(o, g.generation, err);
    /* --at needs the cluster's zone. */
    if (rc == ERR_OK && g.at && (!iso_time_parse(bytes_of_str(g.at), &o->at_ms) || o->at_ms <= 0))
        rc = error_set(err, ERR_USAGE,
                       "--at takes a time such as '2026-12-01 09:30' or 2026-12-01T01:30:00.250Z");
    return rc == ERR_OK ? rotation_open(g.log, LOG_LEVEL_INFO, &o->log, err) : rc;
}

enum error_code options_check_rehearsal(const struct options *o, uint64_t epoch, struct error *err)
{
    struct archive *a;
    if (!epoch_is_rehearsal(epoch))
        return ERR_OK;
    enum error_code rc = options_open_archive(o, false, &a, err);
    if (rc != ERR_OK)
        return rc == ERR_NOT_FOUND ? ERR_OK : rc;
    rc = admission_check_kind(a, generation_of_epoch(epoch), err);
    archive_close(a);
    return rc;
}

void options_close(struct options *o)
{
    if (o->log)
        rotation_close(o->log);
    if (o->owned_config)
        cluster_config_close(o->owned_config);
}
