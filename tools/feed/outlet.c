/* A topic as the transport of a webhook. Order, retries, consent and the lease are the delivery's.
 * Each webhook has its own producer, because a purge hits all messages of one. */
#include "outlet.h"

#include "kafka.h"

#include <base/coded.h>
#include <base/alloc.h>
#include <delivery/webhooks.h>

#include <errno.h>
#include <stdlib.h>

/* An attempt ends soon, so that the next one checks the consent and the lease again. */
static const struct kafka_option OPTIONS[] = {
    {"message.timeout.ms", "5000", true},
    {"topic.metadata.propagation.max.ms", "2000", false}, /* a missing topic is no timeout */
    {"topic.metadata.refresh.interval.ms", "30000", false},
    {"linger.ms", "1", false},
    {NULL, NULL, false}};

struct outlet {
    const struct process *process;
    const struct cluster_webhook *config;
    struct kafka kafka;
    struct error closed; /* why `kafka` is not open */
    bool is_purged;      /* its sequence numbers have gaps, so the next tick replaces it */
};

struct outlets {
    struct webhooks webhooks;
    struct outlet list[CLUSTER_WEBHOOKS_MAX];
};

/* It lives until its delivery report, or until its timer if the producer has not taken it. */
struct outlet_post {
    struct outlet *outlet;
    post_cb done; /* NULL: it is cancelled */
    void *ctx;
    const char *refusal; /* NULL: the producer has it */
    struct loop_timer timer;
};

static void finish(struct outlet_post *post, const char *failure)
{
    struct post_outcome outcome = {.status = failure ? 0 : POST_ACCEPTED, .failure = failure};
    if (post->done)
        post->done(post->ctx, &outcome);
    free(post);
}

static void on_refusal(void *ctx)
{
    struct outlet_post *post = ctx;
    finish(post, post->refusal);
}

static const char *failure_of(rd_kafka_resp_err_t code)
{
    if (code == RD_KAFKA_RESP_ERR__MSG_TIMED_OUT)
        return CODED(no_broker_acknowledges, "no broker acknowledges it; see the feed's log");
    return code == RD_KAFKA_RESP_ERR_NO_ERROR ? NULL : rd_kafka_err2str(code);
}

static void on_delivery(void *ctx, const rd_kafka_message_t *m)
{
    (void)ctx;
    finish(m->_private, failure_of(m->err));
}

/* Returns the reason of a refusal, or NULL. The value is the body without its line break. */
static const char *produce(const struct outlet *o, const struct transport_message *m,
                           struct outlet_post *post)
{
    char key[sizeof "0123456789abcdef"];
    oneid_format(m->one_id, key);
    size_t len = m->body.len - (m->body.data[m->body.len - 1] == '\n');
    return failure_of(rd_kafka_producev(
        o->kafka.handle, RD_KAFKA_VTYPE_TOPIC, o->config->topic, RD_KAFKA_VTYPE_KEY, key,
        strlen(key), RD_KAFKA_VTYPE_VALUE, m->body.data, len, RD_KAFKA_VTYPE_MSGFLAGS,
        RD_KAFKA_MSG_F_COPY, RD_KAFKA_VTYPE_OPAQUE, (void *)post, RD_KAFKA_VTYPE_END));
}

static void *start_post(void *outlet, const struct transport_message *m, post_cb done, void *ctx)
{
    struct outlet *o = outlet;
    if (o->is_purged)
        return NULL;
    struct outlet_post *post = zalloc_or_abort(sizeof *post);
    *post = (struct outlet_post){o, done, ctx, NULL, {.fire = on_refusal, .ctx = post}};
    post->refusal = o->kafka.handle ? produce(o, m, post) : o->closed.msg;
    if (post->refusal)
        loop_timer_start(o->process->loop, &post->timer, 0);
    return post;
}

/* A queued message could otherwise arrive after those of the lease's next holder. */
static void cancel_post(void *ctx)
{
    struct outlet_post *post = ctx;
    struct outlet *o = post->outlet;
    post->done = NULL;
    if (post->refusal) {
        loop_timer_stop(o->process->loop, &post->timer);
        free(post);
    } else if (!o->is_purged) {
        o->is_purged = true;
        (void)rd_kafka_purge(o->kafka.handle, RD_KAFKA_PURGE_F_QUEUE | RD_KAFKA_PURGE_F_INFLIGHT |
                                                  RD_KAFKA_PURGE_F_NON_BLOCKING);
    }
}

static void on_ready(void *kafka, int fd, unsigned events)
{
    (void)fd, (void)events;
    kafka_poll(kafka);
}

static void close_producer(struct outlet *o)
{
    if (o->kafka.handle)
        loop_unwatch(o->process->loop, o->kafka.wake[0]);
    o->is_purged = true; /* the last reports must not begin new posts */
    kafka_close(&o->kafka);
    o->is_purged = false;
}

static enum error_code open_producer(struct outlet *o, struct error *err)
{
    const struct kafka_plan plan = {.type = RD_KAFKA_PRODUCER,
                                    .brokers = o->config->feed->brokers,
                                    .options_file = o->config->feed->options_file,
                                    .options = OPTIONS,
                                    .log = o->process->log,
                                    .on_delivery = on_delivery};
    enum error_code rc = kafka_open(&o->kafka, &plan, err);
    if (rc == ERR_OK &&
        !loop_watch(o->process->loop, o->kafka.wake[0], LOOP_READ, on_ready, &o->kafka))
        rc = error_set_sys(err, ERR_IO, errno, "epoll");
    if (rc != ERR_OK)
        kafka_close(&o->kafka);
    return rc;
}

static void on_tick(void *outlet, struct log *log)
{
    struct outlet *o = outlet;
    (void)log;
    if (o->kafka.is_broken || o->is_purged)
        close_producer(o);
    if (o->kafka.handle || open_producer(o, &o->closed) == ERR_OK)
        kafka_poll(&o->kafka);
}

static void close_all(void *state)
{
    struct outlets *all = state;
    for (size_t i = 0; i < all->webhooks.n; i++)
        close_producer(&all->list[i]);
    webhooks_close(&all->webhooks);
    free(all);
}

static enum error_code start_all(struct process *p, void **state, struct error *err)
{
    struct outlets *all = zalloc_or_abort(sizeof *all);
    enum error_code rc = ERR_OK;
    all->webhooks = (struct webhooks){.loop = p->loop, .client = p->client, .log = p->log};
    for (size_t i = 0; rc == ERR_OK && i < p->config->n_webhooks; i++) {
        const struct cluster_webhook *w = &p->config->webhooks[i];
        if (w->feed != p->feed)
            continue;
        struct outlet *o = &all->list[all->webhooks.n];
        *o = (struct outlet){.process = p, .config = w};
        webhooks_add(&all->webhooks, w, (struct transport){start_post, cancel_post, on_tick, o});
        rc = open_producer(o, err);
    }
    if (rc == ERR_OK)
        rc = webhooks_start(&all->webhooks, err);
    if (rc == ERR_OK)
        *state = all;
    else
        close_all(all);
    return rc;
}

static void stop_all(void *state)
{
    webhooks_stop(&((struct outlets *)state)->webhooks);
}

/* @metric oneid_feed_webhook_* (webhook)
 * @metric oneid_feed_webhook_posts_total (result): The receiver is a topic. */
static void put_metrics(void *state, struct buf *out)
{
    static const struct webhook_metric_names NAMES = {.posts = "oneid_feed_webhook_posts_total",
                                                      .lease = "oneid_feed_webhook_lease",
                                                      .stalled = "oneid_feed_webhook_stalled"};
    webhooks_put_metrics(&((struct outlets *)state)->webhooks, &NAMES, out);
}

const struct job OUTLET_JOB = {
    .start = start_all, .stop = stop_all, .close = close_all, .metrics = put_metrics};
