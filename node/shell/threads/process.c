#include "process.h"

#include <base/hash.h>
#include <cluster/schema_defaults.h>
#include <net/security.h>
#include <proto/batch_clock.h>
#include <segment/catalogue.h>

#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

enum { ROW_TABLES_SHARE = 8 }; /* of the memory budget */

enum error_code process_open(struct process *p, struct error *err)
{
    p->started_ms = clock_mono_ms();
    p->table_room.most_bytes = p->memory_bytes / ROW_TABLES_SHARE;
    p->states = calloc(CLUSTER_SHARDS_MAX, sizeof *p->states);
    if (!p->states)
        return error_set(err, ERR_NOMEM, "shards");
    (void)pthread_mutex_init(&p->schema_lock, NULL);
    for (size_t i = 0; i < CLUSTER_SHARDS_MAX; i++)
        state_slot_init(&p->states[i]);
    enum error_code rc = net_open(&p->net, err);
    for (unsigned i = 0; i < p->n_loops && rc == ERR_OK; i++) {
        char name[16];
        (void)snprintf(name, sizeof name, "loop-%u", i);
        rc = mailbox_open(&p->loops[i], p->net, name, err);
    }
    return rc;
}

void process_close(struct process *p)
{
    if (!p->states)
        return;
    for (size_t i = 0; i < p->n_loops; i++)
        mailbox_close(&p->loops[i]);
    mailbox_close(&p->router);
    for (size_t i = 0; i < CLUSTER_SHARDS_MAX; i++)
        state_slot_close(&p->states[i]);
    free(p->states);
    table_copy_close(p->tables);
    net_close(p->net);
    (void)pthread_mutex_destroy(&p->schema_lock);
}

enum outgoing { OUTGOING_ANSWERS, OUTGOING_SENDS, OUTGOING_COPIES, OUTGOING_INSIDE };

static bool is_answer_inside(const struct mail *m)
{
    return m->kind == MAIL_ANSWER && m->peer.id & PROCESS_INNER_PEER;
}

/* Pieces of states and logs come by the megabyte, and must not crowd out the answers to routers. */
static enum outgoing holder_of(const struct mail *m)
{
    if (is_answer_inside(m))
        return OUTGOING_INSIDE;
    if (m->envelope.type == MESSAGE_FETCH_REPLY || m->envelope.type == MESSAGE_PULL_REPLY)
        return OUTGOING_COPIES;
    return m->kind == MAIL_ANSWER ? OUTGOING_ANSWERS : OUTGOING_SENDS;
}

/* False: it has freed the mail. Only messages may get lost, as they can in the network. */
static bool admit(struct process *p, struct mail *m)
{
    if ((m->kind != MAIL_ANSWER && m->kind != MAIL_SEND) ||
        mail_admit(m, p->board->queues, QUEUE_OUTGOING, holder_of(m)))
        return true;
    mail_free(m);
    return false;
}

void process_post(struct process *p, struct mail *m)
{
    if (admit(p, m))
        mailbox_put(is_answer_inside(m) ? &p->router : &p->loops[m->loop], m);
}

void process_answer_inside(struct process *p, struct mails *network)
{
    struct mails answers = {0}, rest = {0};
    for (struct mail *m; (m = mails_pop(network));) {
        if (!is_answer_inside(m))
            mails_push(&rest, m);
        else if (admit(p, m))
            mails_push(&answers, m);
    }
    mailbox_put_all(&p->router, &answers);
    *network = rest;
}

void process_send_all(struct process *p, struct mails *network)
{
    struct mails admitted = {0};
    for (struct mail *m; (m = mails_pop(network));) {
        if (admit(p, m))
            mails_push(&admitted, m);
    }
    mailbox_put_all(&p->loops[0], &admitted);
}

void process_post_all(struct process *p, struct mails *list)
{
    if (!list->first)
        return;
    struct mails by_loop[CLUSTER_LOOPS_MAX] = {0};
    for (struct mail *m; (m = mails_pop(list));)
        mails_push(&by_loop[m->loop], m);
    for (size_t i = 0; i < p->n_loops; i++)
        mailbox_put_all(&p->loops[i], &by_loop[i]);
}

struct mail *process_make_reply(struct process *p, const struct mail *request, struct buf *message,
                                size_t n)
{
    struct envelope e = {.type = MESSAGE_SHARD_REPLY,
                         .shard = request->envelope.shard,
                         .flags = request->age_ms,
                         .epoch = atomic_load(&p->board->epoch),
                         .request_id = request->envelope.request_id,
                         .items = (uint32_t)n};
    batch_clock_put(message, atomic_load(&p->board->shards[e.shard].clock_ms));
    return mail_answer(&request->peer, &e, message);
}

void process_reply(struct process *p, const struct mail *request, struct buf *message, size_t n)
{
    process_post(p, process_make_reply(p, request, message, n));
}

/* @log query: A segment query has ended. */
uint64_t process_note_query(struct process *p, shard_id shard, enum error_code code,
                            usec_t began_us)
{
    usec_t took = clock_mono_us() - began_us;
    latency_add(&p->metrics.query, took);
    log_event(p->log, LOG_LEVEL_DEBUG, "query", "shard=%u code=%s us=%lld", shard, error_name(code),
              (long long)took);
    if (code != ERR_OK)
        metric_add(&p->metrics.queries_failed, 1);
    return (uint64_t)took * 1000;
}

void process_refuse(struct process *p, const struct mail *request, enum error_code code,
                    const char *text)
{
    uint64_t epoch = atomic_load(&p->board->epoch);
    process_post(p, mail_error(&request->peer, &request->envelope, epoch, code, text, 0));
}

bool process_has_shard(const struct process *p, shard_id shard)
{
    if (shard >= CLUSTER_SHARDS_MAX)
        return false;
    int phase = atomic_load(&p->board->shards[shard].phase);
    return phase == SHARD_RUNNING || phase == SHARD_LOST;
}

struct state *process_hold_state(struct process *p, shard_id shard, struct error *err)
{
    if (!process_has_shard(p, shard)) {
        (void)error_set(err, ERR_WRONG_SHARD, "the shard is not on this node");
        return NULL;
    }
    struct state *state = state_slot_hold(&p->states[shard]);
    if (!state)
        (void)error_set(err, ERR_UNAVAILABLE, "the replica is fetching another replica's state");
    return state;
}

enum error_code process_link(struct process *p, node_id node, const char *endpoint,
                             struct link **out, struct error *err)
{
    enum error_code rc = net_know_node(p->net, endpoint, node, err);
    if (rc == ERR_OK)
        rc = link_open_unqueued(p->net, endpoint, out, err);
    return rc == ERR_OK ? ERR_OK : error_wrap(err, "node %u", node);
}

/* @log schema_mismatch: The file's schema differs from the cluster's, which stays in force. Action:
 * Run `oneidctl schema diff`.
 * @log unknown_timezone: This system lacks the cluster's time zone. Action: Install `tzdata`. */
static void take_schema(struct process *p, const struct schema_version *v)
{
    struct error err;
    p->schema_number = v->number;
    atomic_store(&p->schema_digest, hash64(schema_version_text(v)));
    if (clock_set_timezone(v->config->timezone) != 0) {
        (void)error_set(&err, ERR_CONFIG,
                        "this system lacks the cluster's time zone %s: install tzdata",
                        v->config->timezone);
        process_fatal(p, "unknown_timezone", 0, &err);
    }
    if (!schema_defaults_give(p->config->schema_text, schema_version_text(v)))
        log_event(p->log, LOG_LEVEL_WARN, "schema_mismatch",
                  "version=%u text=\"the schema in %s differs from the cluster's, which stays in "
                  "force: see 'oneidctl schema diff'\"",
                  v->number, p->config->path);
}

void process_note_schema(void *process, const struct schema_version *v)
{
    struct process *p = process;
    (void)pthread_mutex_lock(&p->schema_lock);
    if (v->number > p->schema_number)
        take_schema(p, v);
    (void)pthread_mutex_unlock(&p->schema_lock);
}

void process_fatal(const struct process *p, const char *event, shard_id shard,
                   const struct error *err)
{
    log_event(p->log, LOG_LEVEL_ERROR, event,
              "node=%u shard=%u code=%s action=stopping text=\"%s\"", p->node, shard,
              error_name(err->code), err->msg);
    (void)fprintf(stderr, "oneid-node %u: %s: %s\n", p->node, event, err->msg);
    log_flush(p->log);
    _exit(1);
}
