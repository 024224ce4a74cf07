#include "kafka.h"

#include <base/coded.h>
#include <base/alloc.h>
#include <base/file.h>

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <unistd.h>

enum { OPTIONS_MAX = 64 * 1024, TEXT_SIZE = 2048, SYSLOG_WARNING = 4, QUIET_MS = 10000 };

static const struct kafka_option OF_PRODUCERS[] = {
    {"acks", "all", true},
    {"message.timeout.ms", "0", true},
    {"enable.idempotence", "true", false},
    {"partitioner", "murmur2_random", false}, /* as Java's clients */
    {0}};

/* Copies `text` for a log line, without secrets and quotes. */
static void clean(const struct kafka *k, const char *text, char out[TEXT_SIZE])
{
    size_t n = 0;
    while (*text && n + 1 < TEXT_SIZE) {
        size_t hidden = 0;
        for (size_t at = 0; at < k->secrets.len;) {
            const char *secret = (const char *)k->secrets.data + at;
            size_t len = strlen(secret);
            if (len > hidden && strncmp(text, secret, len) == 0)
                hidden = len;
            at += len + 1;
        }
        out[n++] = (char)(hidden ? '*' : *text == '"' ? '\'' : (uint8_t)*text < ' ' ? ' ' : *text);
        text += hidden ? hidden : 1;
    }
    out[n] = '\0';
}

/* On any thread. FAIL comes to on_error too. CONFWARN tells a producer of a consumer's options.
 * @log kafka: A message of librdkafka, without secrets. Action: See the text. */
static void on_log(const rd_kafka_t *handle, int level, const char *facility, const char *text)
{
    const struct kafka *k = handle ? rd_kafka_opaque(handle) : NULL;
    char line[TEXT_SIZE];
    if (!k)
        return;
    bool warns = level <= SYSLOG_WARNING && strcmp(facility, "FAIL") != 0 &&
                 strcmp(facility, "CONFWARN") != 0;
    clean(k, text, line);
    log_event(k->plan.log, warns ? LOG_LEVEL_WARN : LOG_LEVEL_DEBUG, "kafka", "text=\"%s\"", line);
}

/* Before 2.6.1, librdkafka repeats its nonce, and Kafka 4 calls that invalid credentials. The hint
 * comes first, because reports cut a reason short. */
static const char *hint_for(int code, const char *text)
{
    enum { SCRAM_MENDED = 0x02060100 };
    bool applies = code == RD_KAFKA_RESP_ERR__AUTHENTICATION && strstr(text, "SCRAM") &&
                   rd_kafka_version() < SCRAM_MENDED;
    return applies
               ? CODED(scram_failed,
                       "SCRAM has failed; with Kafka 4 it needs librdkafka 2.6.1, so upgrade that, "
                       "or use PLAIN over TLS: ")
               : "";
}

static void on_error(rd_kafka_t *handle, int code, const char *text, void *ctx)
{
    struct kafka *k = ctx;
    char line[TEXT_SIZE];
    (void)handle;
    k->is_broken |= code == RD_KAFKA_RESP_ERR__FATAL;
    if (code == RD_KAFKA_RESP_ERR__ALL_BROKERS_DOWN)
        return; /* it would hide the cause */
    msec_t now = clock_mono_ms();
    const char *hint = hint_for(code, text);
    clean(k, text, line);
    if (k->is_broken || now / QUIET_MS != k->trouble_ms / QUIET_MS)
        log_event(k->plan.log, LOG_LEVEL_WARN, "kafka", "text=\"%s%s\"", hint, line);
    size_t len = (size_t)snprintf(k->trouble, sizeof k->trouble, "%s", hint);
    size_t kept = strnlen(line, sizeof k->trouble - 1 - len);
    memcpy(k->trouble + len, line, kept);
    k->trouble[len + kept] = '\0';
    k->trouble_ms = now;
}

static void on_delivery(rd_kafka_t *handle, const rd_kafka_message_t *m, void *kafka)
{
    const struct kafka_plan *plan = &((struct kafka *)kafka)->plan;
    (void)handle;
    plan->on_delivery(plan->ctx, m);
}

static void on_rebalance(rd_kafka_t *handle, rd_kafka_resp_err_t kind,
                         rd_kafka_topic_partition_list_t *list, void *kafka)
{
    const struct kafka_plan *plan = &((struct kafka *)kafka)->plan;
    (void)handle;
    plan->on_rebalance(plan->ctx, kind, list);
}

static void on_commit(rd_kafka_t *handle, rd_kafka_resp_err_t code,
                      rd_kafka_topic_partition_list_t *list, void *kafka)
{
    const struct kafka_plan *plan = &((struct kafka *)kafka)->plan;
    (void)handle;
    plan->on_commit(plan->ctx, code, list);
}

/* --- options --- */

struct setup {
    struct kafka *kafka;
    rd_kafka_conf_t *conf;
    const struct kafka_option *lists[3]; /* each may be NULL */
};

/* An older librdkafka lacks some of these options, and then behaves as they say, or nearly. */
static void set_own(const struct setup *s, bool is_fixed)
{
    for (size_t i = 0; i < sizeof s->lists / sizeof(void *); i++) {
        for (const struct kafka_option *o = s->lists[i]; o && o->name; o++) {
            if (o->is_fixed == is_fixed)
                (void)rd_kafka_conf_set(s->conf, o->name, o->value, NULL, 0);
        }
    }
}

static bool changes_fixed(const struct setup *s, const char *name, const char *value)
{
    for (size_t i = 0; i < sizeof s->lists / sizeof(void *); i++) {
        for (const struct kafka_option *o = s->lists[i]; o && o->name; o++) {
            if (o->is_fixed && strcmp(o->name, name) == 0)
                return strcmp(o->value, value) != 0;
        }
    }
    return false;
}

static bool is_secret(const char *name)
{
    return strstr(name, "pass") || strstr(name, "secret") || strstr(name, ".pem") ||
           strstr(name, ".config") || strstr(name, "username");
}

static char *trim(char *text)
{
    size_t len = strlen(text);
    while (len > 0 && strchr(" \t\r", text[len - 1]))
        text[--len] = '\0';
    return text + strspn(text, " \t");
}

/* An unknown name may be a part of a secret, so no error shows it. */
static enum error_code set_line(const struct setup *s, char *line, struct error *err)
{
    char *equals = strchr(line, '=');
    if (!line[0] || line[0] == '#')
        return ERR_OK;
    if (!equals)
        return error_set(err, ERR_CONFIG, "name=value is expected");
    *equals = '\0';
    const char *name = trim(line), *value = trim(equals + 1);
    if (changes_fixed(s, name, value))
        return error_set(err, ERR_CONFIG, "oneid-feed sets %s itself; remove the line", name);
    if (strcmp(name, "sasl.jaas.config") == 0)
        return error_set(err, ERR_CONFIG, "%s is Java's; use sasl.username and sasl.password",
                         name);
    if (is_secret(name))
        buf_put(&s->kafka->secrets, value, strlen(value) + 1);
    rd_kafka_conf_res_t result = rd_kafka_conf_set(s->conf, name, value, NULL, 0);
    if (result == RD_KAFKA_CONF_OK)
        return ERR_OK;
    bool is_known = result == RD_KAFKA_CONF_INVALID;
    return error_set(err, ERR_CONFIG, "librdkafka %s %s%s; see its CONFIGURATION.md",
                     rd_kafka_version_str(), is_known ? "refuses this " : "has no such option",
                     is_known ? name : "");
}

static enum error_code set_lines(const struct setup *s, char *text, struct error *err)
{
    text += strncmp(text, "\xEF\xBB\xBF", 3) == 0 ? 3 : 0;
    for (unsigned number = 1; text; number++) {
        char *end = strchr(text, '\n');
        if (end)
            *end++ = '\0';
        if (set_line(s, trim(text), err) != ERR_OK)
            return error_wrap(err, "%s:%u", s->kafka->plan.options_file, number);
        text = end;
    }
    return ERR_OK;
}

static enum error_code set_file(const struct setup *s, struct error *err)
{
    const char *path = s->kafka->plan.options_file;
    size_t len = 0;
    if (!path || !path[0])
        return ERR_OK;
    char *text = alloc_or_abort(OPTIONS_MAX + 2);
    int sys = file_read_start(path, text, OPTIONS_MAX + 2, &len);
    enum error_code rc;
    if (sys)
        rc = error_set_sys(err, ERR_CONFIG, sys, "%s", path);
    else if (len > OPTIONS_MAX || len != strlen(text))
        rc = error_set(err, ERR_CONFIG, "%s: at most 64 KiB of UTF-8 are expected", path);
    else
        rc = set_lines(s, text, err);
    free(text);
    return rc;
}

static enum error_code configure(struct kafka *k, rd_kafka_conf_t *conf, struct error *err)
{
    const struct kafka_plan *plan = &k->plan;
    const struct kafka_option shared[] = {{"bootstrap.servers", plan->brokers, true},
                                          {"client.id", "oneid-feed", false},
                                          {"socket.keepalive.enable", "true", false},
                                          {"socket.nagle.disable", "true", false},
                                          {0}};
    const struct setup s = {
        k, conf, {shared, plan->type == RD_KAFKA_PRODUCER ? OF_PRODUCERS : NULL, plan->options}};
    rd_kafka_conf_set_opaque(conf, k);
    rd_kafka_conf_set_log_cb(conf, on_log);
    rd_kafka_conf_set_error_cb(conf, on_error);
    if (plan->on_delivery)
        rd_kafka_conf_set_dr_msg_cb(conf, on_delivery);
    if (plan->on_rebalance)
        rd_kafka_conf_set_rebalance_cb(conf, on_rebalance);
    if (plan->on_commit)
        rd_kafka_conf_set_offset_commit_cb(conf, on_commit);
    set_own(&s, false);
    enum error_code rc = set_file(&s, err);
    set_own(&s, true); /* last, because some options have a second name */
    return rc;
}

/* --- the handle --- */

enum error_code kafka_open(struct kafka *k, const struct kafka_plan *plan, struct error *err)
{
    char why[TEXT_SIZE], line[TEXT_SIZE];
    rd_kafka_conf_t *conf = rd_kafka_conf_new();
    k->plan = *plan;
    enum error_code rc = configure(k, conf, err);
    k->handle = rc == ERR_OK ? rd_kafka_new(plan->type, conf, why, sizeof why) : NULL;
    if (!k->handle) {
        rd_kafka_conf_destroy(conf);
        if (rc != ERR_OK)
            return rc;
        clean(k, why, line);
        return error_set(err, ERR_CONFIG, "librdkafka refuses the options: %s", line);
    }
    if (pipe(k->wake) != 0)
        return error_set_sys(err, ERR_IO, errno, "pipe");
    (void)fcntl(k->wake[0], F_SETFL, O_NONBLOCK);
    (void)fcntl(k->wake[1], F_SETFL, O_NONBLOCK);
    k->queue = rd_kafka_queue_get_main(k->handle);
    kafka_watch(k, k->queue);
    return ERR_OK;
}

void kafka_close(struct kafka *k)
{
    if (k->handle && k->plan.type == RD_KAFKA_PRODUCER) {
        (void)rd_kafka_purge(k->handle, RD_KAFKA_PURGE_F_QUEUE | RD_KAFKA_PURGE_F_INFLIGHT);
        (void)rd_kafka_poll(k->handle, 0);
    }
    bool has_pipe = k->queue != NULL;
    if (k->queue)
        rd_kafka_queue_destroy(k->queue);
    if (k->handle)
        rd_kafka_destroy_flags(k->handle, RD_KAFKA_DESTROY_F_NO_CONSUMER_CLOSE);
    if (has_pipe) {
        (void)close(k->wake[0]);
        (void)close(k->wake[1]);
    }
    buf_free(&k->secrets);
    *k = (struct kafka){0};
}

void kafka_poll(struct kafka *k)
{
    char wakes[64];
    while (read(k->wake[0], wakes, sizeof wakes) == (ssize_t)sizeof wakes)
        continue;
    (void)rd_kafka_poll(k->handle, 0);
}

void kafka_watch(struct kafka *k, rd_kafka_queue_t *queue)
{
    rd_kafka_queue_io_event_enable(queue, k->wake[1], "", 1);
}
