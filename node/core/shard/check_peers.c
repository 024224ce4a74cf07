#include "check_peers.h"

#include <stdio.h>

enum {
    ASK_MS = 200,
    PATIENCE_MS = 8000, /* with a silent follower: it may have found damage, and restart */
    TEXT_BYTES = 400
};

static const char STALLED[] = "its files were not checked: it has done no work on that for 30 s; "
                              "see that node's log and disk";

/* A new node takes the place of the one that was asked longest ago. */
static struct check_peer *peer_of(struct check_peers *k, node_id node)
{
    struct check_peer *oldest = &k->list[0];
    for (size_t i = 0; i < sizeof k->list / sizeof *k->list; i++) {
        if (k->list[i].node == node)
            return &k->list[i];
        if (k->list[i].asked_ms < oldest->asked_ms)
            oldest = &k->list[i];
    }
    buf_free(&oldest->found);
    *oldest = (struct check_peer){.node = node};
    return oldest;
}

static void send_command(struct group *g, node_id to, const struct command *c, uint64_t request_id)
{
    struct buf message = {0};
    struct envelope e = {.type = MESSAGE_SHARD_READ,
                         .shard = g->shard,
                         .flags = ENVELOPE_STALE_OK,
                         .epoch = g->turn->epoch,
                         .request_id = request_id,
                         .items = 1};
    (void)envelope_begin(&message);
    command_encode(c, &message);
    turn_forward(g->turn, MAIL_SEND, mail_to_node(to, &e, &message));
}

/* The request id is the time from which the answer counts. */
static void ask(struct group *g, struct check_peer *p, msec_t since)
{
    msec_t now = g->turn->now, age = now - since - CHECK_MARGIN_MS;
    struct command c = {.type = COMMAND_CHECK, .age_ms = age > 0 ? (uint32_t)age : 0};
    if (p->worked_ms == 0 || now - p->asked_ms >= CHECK_STALL_MS)
        p->worked_ms = now;
    p->asked_ms = now;
    send_command(g, p->node, &c, (uint64_t)(now - (msec_t)c.age_ms));
}

void check_peers_answered(struct check_peers *k, const struct mail *reply)
{
    const struct envelope *e = &reply->envelope;
    struct check_peer *p = peer_of(k, reply->node);
    struct reply *r;
    struct error err;
    size_t n;
    if (p->asked_ms == 0)
        return; /* forgotten meanwhile */
    p->heard_ms = k->group->turn->now;
    if (e->type != MESSAGE_SHARD_REPLY || (msec_t)e->request_id <= p->since_ms ||
        reply_decode(e->body, 1, &k->group->turn->scratch, &r, &n, &err) != ERR_OK)
        return;
    if (r->status == REPLY_BUSY) {
        if (r->profile != p->steps)
            p->worked_ms = p->heard_ms;
        p->steps = r->profile;
        return;
    }
    p->worked_ms = 0;
    buf_reset(&p->found);
    buf_put(&p->found, e->body.data, e->body.len);
    p->since_ms = (msec_t)e->request_id;
}

static void add_of_node(struct reply *out, node_id node, struct bytes text, struct arena *arena)
{
    char line[TEXT_BYTES];
    (void)snprintf(line, sizeof line, "node %u: %.*s", node, (int)text.len,
                   (const char *)text.data);
    (void)state_add_finding(out, line, arena);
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

bool check_peers_collect(struct check_peers *k, msec_t since, struct arena *arena,
                         struct reply *out)
{
    struct group *g = k->group;
    struct replica_member list[GROUP_MEMBERS_MAX];
    size_t n = replica_members(g->replica, list, GROUP_MEMBERS_MAX);
    msec_t now = g->turn->now;
    bool all = true;
    for (size_t i = 0; i < n; i++) {
        if (list[i].id == g->id)
            continue;
        struct check_peer *p = peer_of(k, node_of_replica(list[i].id));
        bool is_there = group_is_near(g, list[i].id) || now - since < PATIENCE_MS ||
                        now - p->heard_ms < PATIENCE_MS || now - g->led_since < PATIENCE_MS;
        if (p->since_ms >= since) {
            add_found(p, out, arena);
        } else if (is_there) { /* a node that is away is a finding of its own */
            if (now - p->asked_ms >= ASK_MS)
                ask(g, p, since);
            /* A joining replica may fetch its state for hours, and verifies it then. */
            if (list[i].role != REPLICA_VOTER && p->heard_ms > since)
                continue;
            if (now - p->worked_ms >= CHECK_STALL_MS)
                add_of_node(out, p->node, bytes_of_str(STALLED), arena);
            else
                all = false;
        }
    }
    return all;
}

void check_peers_forget(struct check_peers *k)
{
    for (size_t i = 0; i < sizeof k->list / sizeof *k->list; i++) {
        buf_free(&k->list[i].found);
        k->list[i] = (struct check_peer){0};
    }
}

/* A voter on another node that answers; 0: `node` has no replica, or these are no majority. */
static node_id stand_in_for(const struct group *g, node_id node)
{
    struct replica_member list[GROUP_MEMBERS_MAX];
    size_t n = replica_members(g->replica, list, GROUP_MEMBERS_MAX), voters = 0, others = 0;
    node_id other = 0;
    bool is_member = false;
    for (size_t i = 0; i < n; i++) {
        bool votes = list[i].role == REPLICA_VOTER;
        voters += votes;
        if (node_of_replica(list[i].id) == node) {
            is_member = true;
        } else if (votes && group_is_near(g, list[i].id)) {
            other = node_of_replica(list[i].id);
            others++;
        }
    }
    return is_member && others > voters / 2 ? other : 0;
}

/* @log resync: The node restarts on request, to replace a shard's state with another replica's. */
void check_peers_resync(struct lead *l, const struct command *c, struct reply *out)
{
    struct group *g = l->group;
    struct error why;
    bool is_meant = c->other == g->turn->board->node;
    node_id other = g->role.leader ? stand_in_for(g, (node_id)c->other) : 0;
    *out = (struct reply){.status = REPLY_OK};
    if (is_meant && !g->role.leader) {
        (void)error_set(&why, ERR_CORRUPT, "the state differs from the other replicas'");
        turn_fatal(g->turn, g->shard, "resync", &why, true);
    } else if (other == 0) {
        *out = (struct reply){
            .status = REPLY_ERROR,
            .error = ERR_CONFLICT,
            .text = bytes_of_str(
                "the node has no replica of the shard, or the shard has no majority without it")};
    } else if (is_meant) {
        lead_transfer(l, other, out);
        *out = (struct reply){.status = REPLY_ERROR, .error = ERR_BUSY};
    } else {
        send_command(g, (node_id)c->other, c, 0);
    }
}
