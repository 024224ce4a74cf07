/* The other replicas' copies, for CHECK at a leader: a copy that gets damaged on another node is
 * nobody's finding until that node leads, and then it is late.
 *
 * Each of them is asked as a router would ask it, for an answer as it is, each time that a router
 * asks the leader; it looks at its file and says what it found (checking.c). An answer counts for
 * all questions that are older than what the replica was asked for with. */
#include "parts.h"

#include <base/clock.h>

#include <stdio.h>
#include <string.h>

enum {
    ASK_MS = 200,
    PATIENCE_MS = 8000, /* with a silent one: it may have found damage, and start again */
    TEXT_BYTES = 400,
    MEMBERS_MAX = VIEW_MEMBERS_MAX
};

/* Of a node that is not known yet, the place of one that was asked longest ago is taken. */
static struct check_peer *peer_of(struct check *k, node_id node)
{
    struct check_peer *oldest = &k->peers[0];
    for (size_t i = 0; i < sizeof k->peers / sizeof *k->peers; i++) {
        if (k->peers[i].node == node)
            return &k->peers[i];
        if (k->peers[i].asked_ms < oldest->asked_ms)
            oldest = &k->peers[i];
    }
    buf_free(&oldest->found);
    *oldest = (struct check_peer){.node = node};
    return oldest;
}

static void send_to_peer(struct shard *s, node_id node, const struct command *c,
                         uint64_t request_id)
{
    struct buf body = {0}, out = {0};
    command_encode(c, &body);
    struct envelope e = {.type = MESSAGE_SHARD_READ,
                         .shard = s->id,
                         .flags = ENVELOPE_STALE_OK,
                         .epoch = maps_epoch(s->shared),
                         .request_id = request_id,
                         .items = 1};
    envelope_encode(&e, body.len, &out);
    buf_put(&out, body.data, body.len);
    buf_free(&body);
    struct message *m = message_new(MESSAGE_TO_PEER);
    m->node = node;
    if (frame_of_buf(&m->frame, &out) == ERR_OK) {
        message_send(s->to_front, m);
        return;
    }
    buf_free(&out);
    message_free(m);
}

static void ask(struct shard *s, struct check_peer *p, msec_t since, msec_t now)
{
    msec_t age = now - since - CHECK_MARGIN_MS;
    struct command c = {.type = COMMAND_CHECK, .age_ms = age > 0 ? (uint32_t)age : 0};
    p->asked_ms = now;
    send_to_peer(s, p->node, &c, (uint64_t)(now - (msec_t)c.age_ms));
}

void check_peer_answered(struct shard *s, struct message *m)
{
    struct check_peer *p = peer_of(&s->check, m->node);
    struct arena arena;
    struct reply *r;
    struct error err;
    size_t n;
    if (p->asked_ms == 0)
        return; /* forgotten meanwhile */
    p->heard_ms = clock_mono_ms();
    arena_init(&arena, 0);
    if (m->code == ERR_OK &&
        reply_decode(buf_bytes(&m->content), 1, &arena, &r, &n, &err) == ERR_OK &&
        r->status != REPLY_BUSY && (msec_t)m->seq > p->since_ms) {
        buf_free(&p->found);
        p->found = m->content;
        m->content = (struct buf){0};
        p->since_ms = (msec_t)m->seq;
    }
    arena_close(&arena);
}

/* --- findings --- */

bool check_add_finding(struct reply *r, const char *text, struct arena *arena)
{
    struct count_row *rows = arena_zalloc(arena, (r->n_counts + 1) * sizeof *rows);
    if (!rows)
        return false;
    if (r->n_counts > 0)
        memcpy(rows, r->counts, r->n_counts * sizeof *rows);
    rows[r->n_counts].value = arena_copy(arena, bytes_of_str(text));
    rows[r->n_counts++].members = 1;
    r->counts = rows;
    return true;
}

static void add_of_node(struct reply *out, node_id node, struct bytes text, struct arena *arena)
{
    char line[TEXT_BYTES];
    (void)snprintf(line, sizeof line, "node %u: %.*s", node, (int)text.len,
                   (const char *)text.data);
    (void)check_add_finding(out, line, arena);
}

static void add_found(const struct check_peer *p, struct reply *out, struct arena *arena)
{
    struct reply *r;
    struct error err;
    size_t n;
    if (reply_decode(buf_bytes(&p->found), 1, arena, &r, &n, &err) != ERR_OK)
        return;
    if (r->status == REPLY_ERROR)
        add_of_node(out, p->node, r->text.len ? r->text : bytes_of_str(error_text(r->error)),
                    arena);
    for (size_t i = 0; i < r->n_counts; i++)
        add_of_node(out, p->node, r->counts[i].value, arena);
}

bool check_peers(struct shard *s, msec_t since, msec_t now, struct arena *arena, struct reply *out)
{
    struct replica_member list[MEMBERS_MAX];
    size_t n = replica_members(s->replica, list, MEMBERS_MAX);
    bool all = true;
    for (size_t i = 0; i < n && i < MEMBERS_MAX; i++) {
        if (list[i].id == s->replica_id)
            continue;
        struct check_peer *p = peer_of(&s->check, node_of_replica(list[i].id));
        bool is_there = group_is_near(s, list[i].id, now) || now - since < PATIENCE_MS ||
                        now - p->heard_ms < PATIENCE_MS || now - s->group.led_since < PATIENCE_MS;
        if (p->since_ms >= since) {
            add_found(p, out, arena);
        } else if (is_there) { /* that a node is away is a finding of its own */
            all = false;
            if (now - p->asked_ms >= ASK_MS)
                ask(s, p, since, now);
        }
    }
    return all;
}

void check_forget_peers(struct check *k)
{
    for (size_t i = 0; i < sizeof k->peers / sizeof *k->peers; i++) {
        buf_free(&k->peers[i].found);
        k->peers[i] = (struct check_peer){0};
    }
}

/* --- a replica that differs --- */

/* A voter on another node that answers; 0: `node` has no replica, or these are no majority. */
static node_id stand_in_for(struct shard *s, node_id node)
{
    struct replica_member list[MEMBERS_MAX];
    size_t n = replica_members(s->replica, list, MEMBERS_MAX), voters = 0, others = 0;
    node_id other = 0;
    bool is_member = false;
    for (size_t i = 0; i < n && i < MEMBERS_MAX; i++) {
        bool votes = list[i].role == REPLICA_VOTER;
        voters += votes;
        if (node_of_replica(list[i].id) == node) {
            is_member = true;
        } else if (votes &&
                   (list[i].id == s->replica_id || group_is_near(s, list[i].id, clock_mono_ms()))) {
            other = node_of_replica(list[i].id);
            others++;
        }
    }
    return is_member && others > voters / 2 ? other : 0;
}

void check_resync(struct shard *s, const struct command *c, struct reply *out)
{
    struct error why;
    bool is_meant = c->other == s->shared->node;
    if (is_meant && !s->leader) {
        (void)error_set(&why, ERR_CORRUPT, "the state differs from the other replicas'");
        damage_found(s, "resync", &why);
    }
    node_id other = s->leader ? stand_in_for(s, (node_id)c->other) : 0;
    if (other == 0) {
        *out = (struct reply){
            .status = REPLY_ERROR,
            .error = ERR_CONFLICT,
            .text = bytes_of_str(
                "the node has no replica of the shard, or the shard has no majority without it")};
    } else if (is_meant) {
        group_lead(s, other, out);
        *out = (struct reply){.status = REPLY_ERROR, .error = ERR_BUSY};
    } else {
        send_to_peer(s, (node_id)c->other, c, 0);
        *out = (struct reply){.status = REPLY_OK};
    }
}
