#include "front.h"

#include <base/alloc.h>

#include <stdlib.h>

enum {
    /* After a link closes, the node's last messages on its own link are processed first. A replica
     * that heard its leader once more would wait for its election timeout. */
    LOST_MS = 20,
    SUBSCRIBED_MS = 30000 /* routers ask again every few seconds */
};

void front_init(struct front *f, struct loop *loop, const struct members *members)
{
    f->loop = loop;
    f->turn = &loop->turn;
    peers_init(&f->peers, f->turn, members);
    f->follower = (struct follower){.loop = loop, .peers = &f->peers};
}

void front_close(struct front *f)
{
    mails_free(&f->ended);
    peers_close(&f->peers);
}

static bool is_foreign(const struct front *f, uint64_t epoch)
{
    return generation_of_epoch(epoch) != f->peers.members.generation;
}

/* --- the map --- */

static void send_map(struct turn *t, const struct peer *to, uint64_t request_id)
{
    struct buf message = {0};
    struct envelope e = {.type = MESSAGE_MAP_REPLY,
                         .flags = board_lacks_room(t->board, t->now) ? ENVELOPE_DISK_FULL : 0,
                         .epoch = t->epoch,
                         .request_id = request_id};
    (void)envelope_begin(&message);
    cluster_map_encode(t->map, &message);
    turn_forward(t, MAIL_ANSWER, mail_answer(to, &e, &message));
}

static void subscribe(struct front *f, const struct mail *m)
{
    struct subscriber *place = f->subscribers;
    for (struct subscriber *s = place; s < f->subscribers + FRONT_SUBSCRIBERS_MAX; s++) {
        bool fits = s->asked_ms == 0 || memcmp(&s->peer, &m->peer, sizeof s->peer) == 0;
        if (fits || s->asked_ms < place->asked_ms)
            place = s;
        if (fits)
            break;
    }
    *place = (struct subscriber){m->peer, m->envelope.request_id, f->turn->now};
}

/* A subscription's `items` are the newest rules of its router. */
static void answer_map_request(struct front *f, struct mail *m)
{
    if (m->envelope.flags & ENVELOPE_MAP_SUBSCRIBE && m->envelope.items < RULES_SERVED) {
        struct error why;
        peers_refuse_release(f->turn, "a router", &f->old_router_ms, &why);
        turn_refuse(f->turn, m, why.code, why.msg);
        return;
    }
    if (m->envelope.flags & ENVELOPE_MAP_SUBSCRIBE)
        subscribe(f, m);
    if (!f->turn->map) {
        turn_refuse(f->turn, m, ERR_UNAVAILABLE, "the node has no cluster map yet");
        return;
    }
    send_map(f->turn, &m->peer, m->envelope.request_id);
    mail_free(m);
}

/* @log map: The node or router uses a newer cluster map. */
static void adopt_map(struct front *f, const struct cluster_map *map)
{
    struct turn *t = f->turn;
    log_event(t->board->log, LOG_LEVEL_INFO, "map", "epoch=%llu", (unsigned long long)map->epoch);
    board_put_map(t->board, map);
    turn_follow_map(t);
    struct mail *save = turn_emit(t, MAIL_SAVE_MAP, 0);
    save->number = map->epoch;
    cluster_map_encode(map, &save->bytes);
    for (size_t i = 0; i < FRONT_SUBSCRIBERS_MAX && f->subscribers[i].asked_ms; i++) {
        if (t->now - f->subscribers[i].asked_ms < SUBSCRIBED_MS)
            send_map(t, &f->subscribers[i].peer, f->subscribers[i].request_id);
    }
}

static uint16_t founding_shards(const struct cluster_map *map)
{
    return map->founding_shards ? map->founding_shards : map->n_shards;
}

/* The file of a node that joins a grown cluster may have any number of shards. */
static bool is_of_cluster(const struct front *f, const struct cluster_map *map)
{
    const struct cluster_map *slots = f->turn->board->slots;
    if (map->cluster_id != slots->cluster_id)
        return false;
    if (f->turn->map)
        return founding_shards(map) == founding_shards(f->turn->map);
    return map->founding_shards || map->n_shards == slots->n_shards;
}

/* Only committed maps leave shard 0, so a later epoch is always right. A founder first writes the
 * first entries of its shards, and only the first map names their other voters.
 * @log map_refused: A node belongs to another cluster, or two nodes were founded separately (the
 * router then serves nothing). Action: Correct the address, or stop one of the clusters. */
static void take_map(struct front *f, struct bytes encoded)
{
    const struct board *b = f->turn->board;
    struct error err;
    if (!f->is_ready && epoch_number(f->turn->epoch) <= 1)
        return;
    struct cluster_map *map = alloc_or_abort(sizeof *map);
    enum error_code rc = cluster_map_decode(encoded, map, &err);
    if (rc == ERR_OK && !is_of_cluster(f, map))
        rc = error_set(&err, ERR_MISMATCH, "it is of another cluster");
    if (rc == ERR_OK && is_foreign(f, map->epoch))
        rc = error_set(&err, ERR_MISMATCH, "a restore lies between it and this node's folder");
    if (rc != ERR_OK)
        log_event(b->log, LOG_LEVEL_ERROR, "map_refused", "text=\"%s\"", err.msg);
    else if (map->epoch > f->turn->epoch)
        adopt_map(f, map);
    free(map);
}

/* --- dispatch; each of these takes its mail --- */

/* Requests are charged already. All other mail may get lost: Raft repeats its messages, and a
 * timeout does what a lost CANCEL or NODE_LOST would have done sooner. */
static void give_to_loop(struct front *f, uint16_t loop, enum mail_kind kind, struct mail *m)
{
    m->kind = kind;
    m->loop = loop;
    if (loop == 0)
        loop_take(f->loop, m);
    else if (kind == MAIL_SHARD_REQUEST ||
             mail_admit(m, f->turn->board->queues, QUEUE_INCOMING, loop))
        mails_push(&f->turn->out->loops, m);
    else
        mail_free(m);
}

static void give_to_shard(struct front *f, enum mail_kind kind, struct mail *m)
{
    m->shard = m->envelope.shard;
    give_to_loop(f, m->shard % f->loop->n_loops, kind, m);
}

static void split_bundle(struct front *f, node_id from, uint64_t epoch, struct reader *r)
{
    uint16_t n = f->loop->n_loops;
    struct buf *parts = zalloc_or_abort(n * sizeof *parts);
    struct bundle_item item;
    while (bundle_next_item(r, &item))
        bundle_put_item(&parts[item.shard % n], &item);
    for (uint16_t i = 0; i < n; i++) {
        if (parts[i].len == 0)
            continue;
        struct mail *m = mail_new(MAIL_BUNDLE);
        m->node = from;
        m->bytes = parts[i];
        m->envelope.epoch = epoch;
        m->envelope.body = buf_bytes(&m->bytes);
        give_to_loop(f, i, MAIL_BUNDLE, m);
    }
    free(parts);
}

static void take_bundle(struct front *f, struct mail *m)
{
    struct reader r = reader_of(m->envelope.body);
    node_id from = reader_u16(&r);
    r.ok = from != 0 && from == m->node && from != f->turn->board->node &&
           !is_foreign(f, m->envelope.epoch) && peers_admit(&f->peers, from);
    if (r.ok && f->loop->n_loops == 1) {
        m->envelope.body = reader_take(&r, reader_left(&r));
        give_to_loop(f, 0, MAIL_BUNDLE, m);
        return;
    }
    if (r.ok)
        split_bundle(f, from, m->envelope.epoch, &r);
    if (!r.ok)
        f->turn->board->refused++;
    mail_free(m);
}

static bool has_shard(const struct front *f, const struct mail *m)
{
    return m->envelope.shard < f->turn->board->n_groups;
}

/* False: it has taken the request, and refused it. */
static bool admit(struct front *f, struct mail *m, unsigned holder)
{
    if (mail_admit(m, f->turn->board->queues, QUEUE_REQUESTS, holder))
        return true;
    turn_refuse(f->turn, m, ERR_BUSY, "too many requests wait at the node");
    return false;
}

static void take_shard_request(struct front *f, struct mail *m)
{
    enum message_type type = m->envelope.type;
    if (type != MESSAGE_SHARD_WRITE && type != MESSAGE_SHARD_READ && type != MESSAGE_SHARD_QUERY &&
        type != MESSAGE_SHARD_WATCH && type != MESSAGE_FETCH && type != MESSAGE_PULL)
        turn_refuse(f->turn, m, ERR_MALFORMED, "a node does not take this type of message");
    else if ((type == MESSAGE_FETCH || type == MESSAGE_PULL) && !m->node)
        turn_refuse(f->turn, m, ERR_DENIED, "only nodes and backups may fetch a state or a log");
    else if (!has_shard(f, m))
        turn_refuse(f->turn, m, ERR_WRONG_SHARD, "the shard is not on this node");
    else if (admit(f, m, m->envelope.shard))
        give_to_shard(f, MAIL_SHARD_REQUEST, m);
}

static void take_relay(struct front *f, struct mail *m)
{
    struct reader r = reader_of(m->envelope.body);
    bool is_proven = m->node != 0 && reader_u16(&r) == m->node &&
                     !is_foreign(f, m->envelope.epoch) && peers_admit(&f->peers, m->node);
    f->turn->board->refused += !is_proven;
    if (is_proven && has_shard(f, m))
        give_to_shard(f, MAIL_RELAY, m);
    else
        mail_free(m);
}

static void take_request(struct front *f, struct mail *m)
{
    struct turn *t = f->turn;
    struct error err;
    enum error_code rc = envelope_decode(buf_bytes(&m->bytes), &m->envelope, &err);
    enum message_type type = m->envelope.type;
    m->received_ms = t->now;
    if (rc != ERR_OK) {
        turn_refuse(t, m, rc, err.msg);
    } else if (type == MESSAGE_PEER) {
        take_bundle(f, m);
    } else if (type == MESSAGE_RELAY) {
        take_relay(f, m);
    } else if (type == MESSAGE_HELLO && m->node) {
        peers_hear(&f->peers, m);
        mail_free(m);
    } else if (type == MESSAGE_STATUS) {
        if (admit(f, m, QUEUE_NODE))
            turn_forward(t, MAIL_STATUS, m);
    } else if (f->peers.members.state == MEMBERS_FORMING) {
        turn_refuse(t, m, ERR_UNAVAILABLE, "the node waits for the others of a new cluster");
    } else if (type == MESSAGE_MAP_REQUEST) {
        answer_map_request(f, m);
    } else if (type == MESSAGE_CANCEL) {
        give_to_shard(f, MAIL_CANCEL, m);
    } else if (is_foreign(f, m->envelope.epoch)) {
        turn_refuse(t, m, ERR_STALE_EPOCH, "a restore lies between the sender's map and this node");
    } else if (type == MESSAGE_RECORD_RULES) {
        if (admit(f, m, QUEUE_NODE))
            peers_record_rules(&f->peers, m);
    } else if (type == MESSAGE_TABLES && m->node) {
        if (admit(f, m, QUEUE_NODE))
            follower_serve(&f->follower, m);
    } else {
        take_shard_request(f, m);
    }
}

static void take_reply(struct front *f, struct mail *m)
{
    const struct envelope *e = &m->envelope;
    if (envelope_decode(buf_bytes(&m->bytes), &m->envelope, NULL) != ERR_OK) {
        f->turn->board->refused++;
    } else if (e->type == MESSAGE_HELLO_REPLY) {
        peers_hear(&f->peers, m);
    } else if (e->type == MESSAGE_MAP_REPLY) {
        take_map(f, e->body);
    } else if ((e->type == MESSAGE_SHARD_REPLY || e->type == MESSAGE_TABLES_REPLY) &&
               is_foreign(f, e->epoch)) {
        f->turn->board->refused++;
    } else if (e->type == MESSAGE_TABLES_REPLY) {
        follower_hear(&f->follower, m);
        return;
    } else if ((e->type == MESSAGE_SHARD_REPLY || e->type == MESSAGE_ERROR) && has_shard(f, m)) {
        give_to_shard(f, MAIL_SHARD_REPLY, m);
        return;
    }
    mail_free(m);
}

static void forget_peer(struct front *f, struct peer gone)
{
    for (uint16_t i = 0; i < f->loop->n_loops; i++) {
        struct mail *m = mail_new(MAIL_CANCEL);
        m->peer = gone;
        m->flag = true;
        give_to_loop(f, i, MAIL_CANCEL, m);
    }
}

void front_take(struct front *f, struct mail *m)
{
    if (m->kind == MAIL_REQUEST) {
        take_request(f, m);
    } else if (m->kind == MAIL_LINK_REPLY) {
        take_reply(f, m);
    } else if (m->kind == MAIL_LINK_ENDED) {
        m->received_ms = f->turn->now;
        mails_push(&f->ended, m);
    } else if (m->kind == MAIL_PEER_GONE) {
        forget_peer(f, m->peer);
        mail_free(m);
    } else if (m->kind == MAIL_MAP) {
        take_map(f, buf_bytes(&m->bytes));
        mail_free(m);
    } else if (m->kind == MAIL_SAVE_MAP) {
        f->turn->board->saved_epoch = m->number;
        mail_free(m);
    } else if (m->kind == MAIL_SAVE_MEMBERS) {
        peers_saved(&f->peers, m);
        mail_free(m);
    } else if (m->kind == MAIL_TABLES) {
        follower_done(&f->follower, m);
    } else {
        loop_take(f->loop, m);
    }
}

/* --- steps --- */

/* @log node_lost: The connection closed: the process ended, or was silent for seconds. Its shards
 * fail over. Action: Start it. */
static void tell_loss(struct front *f, node_id node)
{
    log_event(
        f->turn->board->log, LOG_LEVEL_INFO, "node_lost",
        "node=%u text=\"its connection closed: the shards that it leads elect another leader\"",
        node);
    for (uint16_t i = 0; i < f->loop->n_loops; i++) {
        struct mail *m = mail_new(MAIL_NODE_LOST);
        m->node = node;
        give_to_loop(f, i, MAIL_NODE_LOST, m);
    }
}

static bool are_shards_open(const struct turn *t)
{
    for (shard_id i = 0; t->map && i < t->map->n_shards; i++) {
        int phase = t->board->shards[i].phase;
        if (cluster_map_holder(t->map, i, t->board->node) && phase != SHARD_RUNNING &&
            phase != SHARD_LOST)
            return false;
    }
    return true;
}

static void get_ready(struct front *f)
{
    struct turn *t = f->turn;
    if (!t->map && f->peers.members.state == MEMBERS_FOUNDER)
        adopt_map(f, t->board->slots);
    f->is_ready = are_shards_open(t);
    turn_due_at_tick(t, t->now);
}

msec_t front_step(struct front *f)
{
    struct turn *t = f->turn;
    while (f->ended.first && t->now >= f->ended.first->received_ms + LOST_MS) {
        tell_loss(f, f->ended.first->node);
        mail_free(mails_pop(&f->ended));
    }
    t->due = f->ended.first ? f->ended.first->received_ms + LOST_MS : TURN_NEVER;
    if (!f->is_ready && peers_are_formed(&f->peers))
        get_ready(f);
    follower_step(&f->follower);
    turn_due(t, peers_step(&f->peers));
    return t->due;
}
