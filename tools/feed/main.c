/* oneid-feed: one copy of one of a cluster file's `feeds`. */
#include "commands.h"
#include "consumer.h"
#include "outlet.h"
#include "preview.h"
#include "rewind.h"
#include "sql_job.h"

#include <base/arguments.h>
#include <base/core_dump.h>
#include <base/heap.h>
#include <base/release.h>

#include <limits.h>
#include <signal.h>
#include <stdio.h>
#include <unistd.h>

static const char USAGE[] =
    "usage: oneid-feed -c FILE -f NAME [-k KEYFILE] [-m ADDRESS] [-l LOGFILE] [-L LEVEL]\n"
    "       oneid-feed -c FILE -f NAME [-k KEYFILE] --rewind TIME\n"
    "       oneid-feed -c FILE -f NAME [-k KEYFILE] --new-key\n"
    "       oneid-feed -c FILE -f NAME [-k KEYFILE] SQL-COMMAND\n"
    "       oneid-feed --version\n"
    "  -c FILE        the cluster file (cluster.yml)\n"
    "  -f NAME        which of its feeds this is; copies of a feed share its partitions\n"
    "  -k KEYFILE     a writer's key (default: feed.key among the cluster's keys)\n"
    "  -m ADDRESS     serve metrics on this address:port (default: metrics of the feed)\n"
    "  -l LOGFILE     append log lines to it (default: standard error); SIGHUP opens it again\n"
    "  -L LEVEL       debug, info, warn or error (default: log_level of the cluster file)\n"
    "  --rewind TIME  make all copies read again from start, now, or '2026-12-01 09:30'\n"
    "  --new-key      accept that a Kafka feed has another name or other key columns than before\n"
    "the commands of a feed that reads SQL:\n"
    "  --preview          read all rows, show totals and what would change, and store nothing\n"
    "  --compare          start a full pass of all queries now\n"
    "  --resend MONTH     the same, and send a month such as 2026-03, or all, again\n"
    "  --confirm QUERY=N  let the N rows go that the brake holds (default key: admin.key)\n"
    "  --rename OLD=NEW   give the rows of a former query to a new one\n"
    "  --forget OLD       leave the rows of a former query in oneid\n"
    "  --remove OLD       take back the records and points of a former query\n"
    "OLD is FEED/QUERY if the feed had another name.\n"
    "SIGTERM and SIGINT end it, after the messages in progress.\n"
    "exit: 0 ended as told, 1 problem, 2 usage\n";

struct command_line {
    const char *config, *feed, *key, *metrics, *log, *level, *rewind;
    const char *resend, *confirm, *rename, *forget, *remove;
    bool has_new_key, wants_preview, wants_compare;
    bool wants_help, wants_version;
};

static bool parse(int argc, char **argv, struct command_line *o)
{
#define AT(member) .field = offsetof(struct command_line, member)
    static const struct argument_row ROWS[] = {
        {.letter = 'c', .type = ARGUMENT_TEXT, AT(config)},
        {.letter = 'f', .type = ARGUMENT_TEXT_ONCE, AT(feed)},
        {.letter = 'k', .type = ARGUMENT_TEXT, AT(key)},
        {.letter = 'm', .type = ARGUMENT_TEXT, AT(metrics)},
        {.letter = 'l', .type = ARGUMENT_TEXT, AT(log)},
        {.letter = 'L', .type = ARGUMENT_TEXT, AT(level)},
        {.name = "rewind", .type = ARGUMENT_TEXT_ONCE, AT(rewind)},
        {.name = "new-key", .type = ARGUMENT_FLAG, AT(has_new_key)},
        {.name = "preview", .type = ARGUMENT_FLAG, AT(wants_preview)},
        {.name = "compare", .type = ARGUMENT_FLAG, AT(wants_compare)},
        {.name = "resend", .type = ARGUMENT_TEXT_ONCE, AT(resend)},
        {.name = "confirm", .type = ARGUMENT_TEXT_ONCE, AT(confirm)},
        {.name = "rename", .type = ARGUMENT_TEXT_ONCE, AT(rename)},
        {.name = "forget", .type = ARGUMENT_TEXT_ONCE, AT(forget)},
        {.name = "remove", .type = ARGUMENT_TEXT_ONCE, AT(remove)},
        {.name = "help", .letter = 'h', .type = ARGUMENT_FLAG, AT(wants_help)},
        {.name = "version", .type = ARGUMENT_FLAG, AT(wants_version)}};
#undef AT
    static const struct argument_table TABLE = {ARGUMENTS_EXACT, ROWS, sizeof ROWS / sizeof *ROWS};
    struct arguments a;
    enum argument_step step = ARGUMENT_OPTION;
    arguments_init(&a, &TABLE, argc, argv, o);
    while (step == ARGUMENT_OPTION)
        step = arguments_next(&a);
    return step == ARGUMENT_END && (o->wants_help || o->wants_version || (o->config && o->feed));
}

/* @log feed_failed: librdkafka cannot go on, for example because two copies have one
 * `group.instance.id`, or a SQL feed has found a mistake in its set-up. The process has exited.
 * Action: See the text. */
static enum error_code serve(struct process *p, const char *log_path, struct error *err)
{
    static const struct job *const JOBS[] = {&OUTLET_JOB, &CONSUMER_JOB};
    static const struct job *const SQL_JOBS[] = {&SQL_JOB};
    char who[FEED_NAME_MAX + sizeof "feed-"];
    (void)snprintf(who, sizeof who, "feed-%s", p->name);
    if (log_open(log_path, who, log_level_of_start(p->config->log_level), &p->log, err))
        return err->code;
    enum error_code rc = p->feed->database
                             ? process_run(p, SQL_JOBS, 1, err)
                             : process_run(p, JOBS, sizeof JOBS / sizeof(void *), err);
    if (rc == ERR_OK)
        log_event(p->log, LOG_LEVEL_INFO, "stopped", "pid=%ld", (long)getpid());
    else if (log_path)
        log_event(p->log, LOG_LEVEL_ERROR, p->failure.code ? "feed_failed" : "start_failed",
                  "code=%s text=\"%s\"", error_name(rc), err->msg);
    log_close(p->log);
    return rc;
}

static enum error_code run_sql_command(struct process p, sql_command *command, const char *argument,
                                       struct error *err)
{
    char admin_key[PATH_MAX];
    if (command == sql_command_confirm && !p.key_file && !p.config->security.plain) {
        (void)snprintf(admin_key, sizeof admin_key, "%s/admin.key", p.config->security.keys);
        p.key_file = admin_key;
    }
    if (process_open_client(&p, err))
        return err->code;
    enum error_code rc = command(p.config, p.feed, p.client, argument, err);
    (void)oneid_close(p.client);
    return rc;
}

/* A preview comes before the feed's first start, so feed.key may be missing, or all keys. */
static enum error_code preview(struct process p, struct error *err)
{
    char admin_key[PATH_MAX];
    if (process_open_client(&p, err) != ERR_OK) {
        if (p.key_file || p.config->security.plain)
            return err->code;
        (void)snprintf(admin_key, sizeof admin_key, "%s/admin.key", p.config->security.keys);
        p.key_file = admin_key;
        if (process_open_client(&p, err) != ERR_OK)
            p.client = NULL;
    }
    enum error_code rc = preview_run(p.config, p.feed, p.client, err);
    if (p.client)
        (void)oneid_close(p.client);
    return rc;
}

static enum error_code dispatch(const struct command_line *o, struct process *p, struct error *err)
{
    const struct {
        const char *argument;
        sql_command *command;
    } rows[] = {{o->resend, sql_command_resend},
                {o->confirm, sql_command_confirm},
                {o->rename, sql_command_rename},
                {o->forget, sql_command_forget},
                {o->remove, sql_command_remove}};
    size_t n = (size_t)o->wants_preview + (size_t)o->wants_compare + (size_t)o->has_new_key +
               (o->rewind != NULL),
           chosen = 0;
    for (size_t i = 0; i < sizeof rows / sizeof *rows; i++) {
        n += rows[i].argument != NULL;
        chosen = rows[i].argument ? i : chosen;
    }
    if (n > 1)
        return error_set(err, ERR_USAGE, "give one command at a time");
    if (n == 0)
        return serve(p, o->log, err);
    if (o->has_new_key)
        return rewind_accept_keys(p, err);
    if (o->rewind && p->feed->database)
        return error_set(
            err, ERR_CONFIG,
            "the feed '%s' reads a database, and needs no rewind; see --compare and --resend",
            p->name);
    if (o->rewind)
        return rewind_run(p, o->rewind, err);
    if (!p->feed->database)
        return error_set(err, ERR_CONFIG, "the feed '%s' reads no database", p->name);
    if (o->wants_preview)
        return preview(*p, err);
    return run_sql_command(*p, rows[chosen].command, rows[chosen].argument, err);
}

static enum error_code run(const struct command_line *o, struct cluster_config *c,
                           struct error *err)
{
    struct process p = {
        .config = c, .feed = cluster_find_feed(c, o->feed), .name = o->feed, .key_file = o->key};
    if (o->level && !log_level_parse(o->level, &c->log_level))
        return error_set(err, ERR_USAGE, "-L takes debug, info, warn or error");
    if (!p.feed)
        return error_set(err, ERR_CONFIG, "%s has no feed '%s'", c->path, o->feed);
    if (clock_set_timezone(c->timezone) != 0)
        return error_set(err, ERR_CONFIG, "the system has no time zone %s", c->timezone);
    p.metrics = o->metrics ? o->metrics : p.feed->metrics;
    return dispatch(o, &p, err);
}

int main(int argc, char **argv)
{
    struct command_line o = {0};
    struct cluster_config *config = NULL;
    struct error err;
    core_dump_disable();
    if (!parse(argc, argv, &o)) {
        (void)fputs(USAGE, stderr);
        return 2;
    }
    if (o.wants_help || o.wants_version)
        return fputs(o.wants_help ? USAGE : "oneid-feed " RELEASE "\n", stdout) < 0;
    (void)signal(SIGPIPE, SIG_IGN);
    heap_keep_while_busy();
    enum error_code rc = cluster_config_open(o.config, &config, &err);
    if (rc == ERR_OK)
        rc = run(&o, config, &err);
    if (rc != ERR_OK)
        (void)fprintf(stderr, "oneid-feed: %s\n", err.msg);
    cluster_config_close(config);
    return rc == ERR_USAGE ? 2 : rc != ERR_OK;
}
