#include "options.h"

#include "rotation.h"

#include <base/iso_time.h>

#include <getopt.h>
#include <stdio.h>
#include <stdlib.h>

enum {
    EVERY_MS = 5000,
    KEEP_DAYS = 30,
    RATE_MB = 50,
    NUMBER_MAX = 1000000,
    FIRST_LONG = 256 /* getopt's value for a long option: this plus its row */
};

static const struct option LONG[] = {{"archive-key", required_argument, NULL, FIRST_LONG},
                                     {"plain", no_argument, NULL, FIRST_LONG + 1},
                                     {"key", required_argument, NULL, FIRST_LONG + 2},
                                     {"follow", no_argument, NULL, FIRST_LONG + 3},
                                     {"every", required_argument, NULL, FIRST_LONG + 4},
                                     {"copy-every", required_argument, NULL, FIRST_LONG + 5},
                                     {"keep", required_argument, NULL, FIRST_LONG + 6},
                                     {"rate", required_argument, NULL, FIRST_LONG + 7},
                                     {"deep", no_argument, NULL, FIRST_LONG + 8},
                                     {"at", required_argument, NULL, FIRST_LONG + 9},
                                     {"rewind", no_argument, NULL, FIRST_LONG + 10},
                                     {"audit-log", required_argument, NULL, FIRST_LONG + 11},
                                     {"out", required_argument, NULL, FIRST_LONG + 12},
                                     {"yes", no_argument, NULL, FIRST_LONG + 13},
                                     {"json", no_argument, NULL, FIRST_LONG + 14},
                                     {"shards", required_argument, NULL, FIRST_LONG + 15},
                                     {0}};
enum { N_LONG = sizeof LONG / sizeof *LONG - 1 };

/* The command line as it was typed. An option without a value is "". */
struct given {
    const char *values[N_LONG];
    const char *config, *log, *node;
};

static const char *value_of(const struct given *g, const char *name)
{
    for (size_t i = 0; i < N_LONG; i++) {
        if (strcmp(LONG[i].name, name) == 0)
            return g->values[i];
    }
    return NULL;
}

static enum error_code read_arguments(int argc, char **argv, struct given *g, struct error *err)
{
    opterr = 0;
    /* NOLINTNEXTLINE(concurrency-mt-unsafe): before the first thread starts */
    for (int c; (c = getopt_long(argc, argv, ":c:l:n:", LONG, NULL)) != -1;) {
        if (c >= FIRST_LONG && optarg && g->values[c - FIRST_LONG])
            return error_set(err, ERR_USAGE, "--%s is given twice", LONG[c - FIRST_LONG].name);
        if (c == 'n' && g->node)
            return error_set(err, ERR_USAGE, "-n is given twice");
        if (c >= FIRST_LONG)
            g->values[c - FIRST_LONG] = optarg ? optarg : "";
        else if (c == 'c')
            g->config = optarg;
        else if (c == 'l')
            g->log = optarg;
        else if (c == 'n')
            g->node = optarg;
        else if (c == ':')
            return error_set(err, ERR_USAGE, "%s needs a value", argv[optind - 1]);
        else
            return error_set(err, ERR_USAGE, "unknown option %s; see --help", argv[optind - 1]);
    }
    return ERR_OK;
}

static bool takes(const struct command_row *command, const char *option)
{
    char word[32], list[200];
    (void)snprintf(word, sizeof word, " %s ", option);
    (void)snprintf(list, sizeof list, " archive-key plain json %s ", command->options);
    return strstr(list, word) != NULL;
}

static enum error_code find_command(const struct command_row *commands, const char *name,
                                    const struct given *g, const struct command_row **out,
                                    struct error *err)
{
    while (commands->name && strcmp(commands->name, name) != 0)
        commands++;
    if (!commands->name)
        return error_set(err, ERR_USAGE, "unknown command '%s'; see --help", name);
    for (size_t i = 0; i < N_LONG; i++) {
        if (g->values[i] && !takes(commands, LONG[i].name))
            return error_set(err, ERR_USAGE, "%s does not take --%s", name, LONG[i].name);
    }
    if (g->node && !takes(commands, "n"))
        return error_set(err, ERR_USAGE, "%s does not take -n", name);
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
static enum error_code read_period(const struct given *g, const char *name, msec_t *out,
                                   struct error *err)
{
    static const struct {
        const char *name;
        msec_t ms;
    } UNITS[] = {{"ms", 1}, {"s", 1000}, {"m", 60000}, {"h", 3600000}, {"d", MSEC_PER_DAY}};
    const char *text = value_of(g, name);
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
    const char *keep = value_of(g, "keep"), *rate = value_of(g, "rate"), *rest;
    uint64_t mb = RATE_MB, node = 0;
    if (rate && (!(rest = read_number(rate, &mb)) || *rest))
        return error_set(err, ERR_USAGE, "--rate takes a whole number of megabytes a second");
    if (g->node && (!(rest = read_number(g->node, &node)) || *rest || !node || node > UINT16_MAX))
        return error_set(err, ERR_USAGE, "-n takes the id of a node in the cluster file");
    o->rate = mb << 20;
    o->node = (node_id)node;
    o->every_ms = EVERY_MS;
    o->copy_every_ms = MSEC_PER_DAY;
    o->keep_ms = (msec_t)KEEP_DAYS * MSEC_PER_DAY;
    enum error_code rc = read_period(g, "every", &o->every_ms, err);
    if (rc == ERR_OK)
        rc = read_period(g, "copy-every", &o->copy_every_ms, err);
    if (keep && strcmp(keep, "forever") == 0)
        o->keep_ms = 0;
    else if (rc == ERR_OK)
        rc = read_period(g, "keep", &o->keep_ms, err);
    return rc;
}

static enum error_code read_values(struct options *o, const struct given *g, struct error *err)
{
    o->archive_key = value_of(g, "archive-key");
    o->key = value_of(g, "key");
    o->out = value_of(g, "out");
    o->audit_log = value_of(g, "audit-log");
    o->is_plain = value_of(g, "plain") != NULL;
    o->is_following = value_of(g, "follow") != NULL;
    o->is_deep = value_of(g, "deep") != NULL;
    o->is_rewind = value_of(g, "rewind") != NULL;
    o->is_confirmed = value_of(g, "yes") != NULL;
    o->is_json = value_of(g, "json") != NULL;
    if (o->is_plain && o->archive_key)
        return error_set(err, ERR_USAGE, "give --plain or --archive-key, not both");
    return read_numbers(o, g, err);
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
    const char *rest = read_number(text, &n);
    if (!rest || *rest || n == 0 || n > CLUSTER_SHARDS_MAX)
        return error_set(err, ERR_USAGE, "--shards takes a number from 1 to %d",
                         CLUSTER_SHARDS_MAX);
    if (n != o->config->n_shards)
        return error_set(err, ERR_USAGE, "%s says shards: %u; write shards: %s there too",
                         o->config->path, o->config->n_shards, text);
    o->is_resharded = true;
    return ERR_OK;
}

enum error_code options_open(struct options *o, int argc, char **argv,
                             const struct command_row *commands, const struct command_row **command,
                             struct error *err)
{
    struct given g = {0};
    enum error_code rc = read_arguments(argc, argv, &g, err);
    if (rc == ERR_OK)
        rc = find_command(commands, optind < argc ? argv[optind] : "", &g, command, err);
    if (rc != ERR_OK)
        return rc;
    if (argc - optind > 2)
        return error_set(err, ERR_USAGE,
                         "%s takes one URL, not '%s' and '%s'; see --help. A time with a space "
                         "needs quotes",
                         argv[optind], argv[optind + 1], argv[optind + 2]);
    if (argc - optind != 2 || !*argv[optind + 1])
        return error_set(err, ERR_USAGE, "%s takes one URL: a folder, or s3://BUCKET/PREFIX",
                         argv[optind]);
    o->target = argv[optind + 1];
    rc = read_values(o, &g, err);
    if (rc == ERR_OK)
        rc = open_config(o, g.config, err);
    if (rc == ERR_OK && value_of(&g, "shards"))
        rc = read_shards(o, value_of(&g, "shards"), err);
    const char *at = value_of(&g, "at"); /* needs the cluster's zone */
    if (rc == ERR_OK && at && (!iso_time_parse(bytes_of_str(at), &o->at_ms) || o->at_ms <= 0))
        rc = error_set(err, ERR_USAGE,
                       "--at takes a time such as '2026-12-01 09:30' or 2026-12-01T01:30:00.250Z");
    return rc == ERR_OK ? rotation_open(g.log, LOG_LEVEL_INFO, &o->log, err) : rc;
}

void options_close(struct options *o)
{
    if (o->log)
        rotation_close(o->log);
    if (o->owned_config)
        cluster_config_close(o->owned_config);
}
