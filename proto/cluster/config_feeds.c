/* The section `feeds:`. */
#include "config_internal.h"

enum { BROKERS_MAX = 2048, PATH_LEN_MAX = 4000, TABLE_NAME_MAX = 255 };

#define TOPIC_CHARACTERS "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789._-"

const char *const FEED_FORMAT_NAMES[FEED_FORMATS] = {"canal",  "debezium", "rows",
                                                     "events", "segment",  "sensors"};

const char *config_read_topic(struct config_node n)
{
    if (!config_exists(n))
        return NULL;
    const char *topic = config_text(n, FEED_TOPIC_MAX);
    if (topic[strspn(topic, TOPIC_CHARACTERS)] || !strcmp(topic, ".") || !strcmp(topic, ".."))
        config_fail(n, "expected the name of one topic, of letters, digits and . _ -");
    return topic;
}

/* The error does not show the text, which may hold a password. */
static const char *read_brokers(struct config_node n)
{
    const char *brokers = config_text(n, BROKERS_MAX);
    if (brokers[strspn(brokers, TOPIC_CHARACTERS ":[], ")] ||
        (*brokers && !brokers[strspn(brokers, ", ")]))
        config_fail(n, "expected \"host:port,host:port\"; SASL and TLS belong in options_file");
    return brokers;
}

static void read_tables(struct config_node feed, struct cluster_feed *f)
{
    struct config_node n = config_get(feed, "tables");
    bool has_rows = f->format == FEED_CANAL || f->format == FEED_DEBEZIUM || f->format == FEED_ROWS;
    if (!config_doc_ok(feed.doc))
        return;
    if (has_rows && !config_exists(n))
        config_fail(feed,
                    "expected the mappings of its rows, such as tables: {orders: orders.yml}");
    if (!has_rows && config_exists(n))
        config_fail(n, "expected no tables: only canal, debezium and rows have mappings");
    if (f->format == FEED_ROWS && config_count(n) > 1)
        config_fail(n, "expected one table, because plain rows do not name theirs");
    if (!config_free_map(n, "table", 1, FEED_TABLES_MAX))
        return;
    f->tables = config_doc_alloc(n.doc, config_count(n) + 1, sizeof *f->tables);
    for (; f->tables && f->n_tables < config_count(n); f->n_tables++) {
        struct cluster_feed_table *t = &f->tables[f->n_tables];
        t->name = config_text(config_pair_key(n, f->n_tables), TABLE_NAME_MAX);
        t->mapping = config_text(config_pair_value(n, f->n_tables), PATH_LEN_MAX);
    }
}

static void read_snapshots(struct config_node n, const struct cluster_feed *f)
{
    static const char *const KINDS[] = {"backfill", "news"};
    if (config_choice(n, KINDS, 2, 0) == 1)
        config_fail(n, "expected no such key: the rows of a snapshot start no automation");
    if (config_exists(n) && f->format != FEED_CANAL && f->format != FEED_DEBEZIUM)
        config_fail(n, "expected no such key: only canal and debezium mark the rows of a snapshot");
}

/* Debezium writes a topic for each table, so users try a list or a pattern. */
static const char *read_own_topic(struct config_node n)
{
    if (config_exists(n) && (config_count(n) > 0 || strpbrk(config_text(n, PATH_LEN_MAX), ",*^|")))
        config_fail(n, "expected the name of one topic; give each topic a feed, or join them with "
                       "Debezium's ByLogicalTableRouter");
    return config_read_topic(n);
}

static void read_input(struct config_node n, struct cluster_feed *f)
{
    static const char *const FROM[] = {"start", "now"};
    struct config_node rejects = config_get(n, "rejects");
    f->topic = read_own_topic(config_get(n, "topic"));
    f->format = (enum feed_format)config_choice(config_get(n, "format"), FEED_FORMAT_NAMES,
                                                FEED_FORMATS, FEED_EVENTS);
    f->from_start = config_choice(config_get(n, "from"), FROM, 2, 0) == 0;
    f->rejects = config_read_topic(rejects);
    if (f->topic && f->rejects && strcmp(f->topic, f->rejects) == 0)
        config_fail(rejects, "expected another topic than the one that the feed reads");
    read_tables(n, f);
    read_snapshots(config_get(n, "snapshots"), f);
}

static bool has_input(struct config_node n)
{
    static const char *const OF_INPUT[] = {"topic", "format", "tables", "from", "rejects"};
    for (size_t i = 0; i < sizeof OF_INPUT / sizeof *OF_INPUT; i++) {
        if (config_exists(config_get(n, OF_INPUT[i])))
            return true;
    }
    return false;
}

static void check_kafka_keys(struct config_node n)
{
    /* @keys feeds[]
     * @key name: Up to {FEED_NAME_MAX} characters. The consumer group is `oneid.CLUSTER.NAME`.
     * @key brokers (required without `database`): `host:port`, with commas between several.
     * @key topic: One topic to read, not compacted, with at most 1,024 partitions. Without it, the
     * feed only writes the topics of webhooks.
     * @key format (required with `topic`): `canal`, `debezium`, `rows`, `events`, `segment` or
     * `sensors`.
     * @key tables: Mapping files by table: 1 to {FEED_TABLES_MAX} for `canal` and `debezium`, and
     * one for `rows`.
     * @key from (`start`): A group without offsets begins at `start` or `now`. A partition that is
     * added later is read from its start.
     * @key snapshots: Not needed. A snapshot is always a backfill.
     * @key rejects: A topic for refused rows. Create it first.
     * @key options_file: A file with librdkafka's options, such as SASL and TLS.
     * @key missing_for (`10m`): A database's row is removed once it has been missing this long. A
     * refund from Kafka waits as long for its order.
     * @key metrics: As for nodes. Give a second copy on the machine its own with `-m`. */
    struct config_key keys[] = {
        {"topic", false},        {"format", false},    {"name", true},        {"brokers", true},
        {"tables", false},       {"from", false},      {"rejects", false},    {"metrics", false},
        {"options_file", false}, {"snapshots", false}, {"missing_for", false}};
    keys[0].required = keys[1].required = has_input(n);
    config_map(n, keys, sizeof keys / sizeof *keys);
}

static void check_database_keys(struct config_node n)
{
    /* @keys feeds[]
     * @key database (required without `brokers`): `mysql://USER@HOST:PORT/NAME`, or
     * `postgresql://`. It takes the keys below, `name`, `missing_for` and `metrics`.
     * @key queries (required with `database`): 1 to {FEED_QUERIES_MAX} mapping files by name, in
     * the order of loading.
     * @key password_file: A file with the password.
     * @key tls (`on`, except on loopback): `on` verifies the certificate. `off` is plain text.
     * @key ca_file (the system's): The certificate's authority, as PEM. It turns `tls` on.
     * @key every (`10s`): The time between quick passes.
     * @key overlap (`5m`): How far a quick pass looks back.
     * @key full_at (`03:00`): The time of the daily full pass.
     * @key full_every: The time between full passes, in place of `full_at`.
     * @key timeout (`30s`): The limit for one statement. */
    static const struct config_key OWN[] = {
        {"database", true},    {"queries", true}, {"password_file", false}, {"tls", false},
        {"ca_file", false},    {"every", false},  {"overlap", false},       {"full_at", false},
        {"full_every", false}, {"timeout", false}};
    struct config_key keys[3 + sizeof OWN / sizeof *OWN];
    keys[0] = (struct config_key){"name", true};
    keys[1] = (struct config_key){"missing_for", false};
    keys[2] = (struct config_key){"metrics", false};
    memcpy(keys + 3, OWN, sizeof OWN);
    if (config_exists(config_get(n, "password")))
        config_fail(config_get(n, "password"), "expected password_file, with the password in it");
    else
        config_map(n, keys, sizeof keys / sizeof *keys);
}

static void read_feed(struct config_node n, const struct cluster_config *c, struct cluster_feed *f)
{
    bool has_database =
        config_exists(config_get(n, "database")) ||
        (config_exists(config_get(n, "queries")) && !config_exists(config_get(n, "brokers")));
    if (has_database)
        check_database_keys(n);
    else
        check_kafka_keys(n);
    struct config_node name = config_get(n, "name"), options = config_get(n, "options_file");
    f->name = config_name(name);
    if (strlen(f->name) > FEED_NAME_MAX)
        config_fail(name, "expected a name of at most %d characters", FEED_NAME_MAX);
    if (*f->name && cluster_find_feed(c, f->name) != f)
        config_fail(name, "feed %s is declared twice", f->name);
    f->brokers = read_brokers(config_get(n, "brokers"));
    f->options_file = config_exists(options) ? config_text(options, PATH_LEN_MAX) : NULL;
    f->metrics = config_read_metrics(config_get(n, "metrics"));
    f->missing_for_ms = config_read_missing_for(n);
    if (has_database)
        config_read_database(n, f);
    else
        read_input(n, f);
}

void config_read_feeds(struct config_node n, struct cluster_config *c)
{
    if (!config_list(n, "feed", 0, CLUSTER_FEEDS_MAX))
        return;
    c->feeds = config_doc_alloc(n.doc, config_count(n) + 1, sizeof *c->feeds);
    for (size_t i = 0; c->feeds && i < config_count(n); i++)
        read_feed(config_item(n, i), c, &c->feeds[c->n_feeds++]);
}

const struct cluster_feed *cluster_find_feed(const struct cluster_config *c, const char *name)
{
    for (size_t i = 0; i < c->n_feeds; i++) {
        if (strcmp(c->feeds[i].name, name) == 0)
            return &c->feeds[i];
    }
    return NULL;
}
