/* The imitated nodes' side of the wire to routers: envelopes, refusals and the cluster map. */
#include "sim.h"

/* The map follows the replicas that admin.c has placed. */
static void update_map(struct world *w)
{
    for (uint32_t s = 0; s < w->plan.n_shards && w->mutation != MUTATION_FIRST_MAP; s++) {
        struct map_shard now = {0};
        bool is_same = true;
        for (uint32_t i = 0; i < w->plan.n_nodes; i++) {
            node_id id = (node_id)(i + 1);
            bool holds = w->nodes[i].hosted[s].r.id != 0;
            is_same = is_same && holds == (cluster_map_holder(&w->map, (shard_id)s, id) != NULL);
            if (holds)
                now.holders[now.n_holders++] =
                    (struct map_replica){.node = id, .settled = ++now.n_replicas};
        }
        if (is_same)
            continue;
        w->map.shards[s] = now;
        w->map.epoch++;
        w->seen.maps++;
        buf_reset(&w->encoded_map);
    }
    if (w->encoded_map.len == 0)
        cluster_map_encode(&w->map, &w->encoded_map);
}

static void answer(struct world *w, const struct packet *p, enum message_type type, uint32_t items,
                   struct bytes body)
{
    struct envelope e = {.type = type,
                         .shard = p->shard,
                         .epoch = w->map.epoch,
                         .request_id = p->e.request_id,
                         .items = items};
    struct packet *r = packet_new();

    *r = (struct packet){.router = p->router, .node = p->node, .link = p->link, .life = p->life};
    envelope_encode(&e, body.len, &r->body);
    buf_put(&r->body, body.data, body.len);
    packet_send(w, r, EVENT_TO_ROUTER);
}

void front_reply(struct world *w, const struct packet *p, struct bytes replies)
{
    answer(w, p, MESSAGE_SHARD_REPLY, p->e.items, replies);
}

void front_refuse(struct world *w, const struct packet *p, enum error_code code, node_id leader)
{
    struct buf body = {0};

    w->seen.referrals++;
    wire_error_encode(code, "refused", &body);
    answer(w, p, MESSAGE_ERROR, leader, buf_bytes(&body));
    buf_free(&body);
}

void front_on_request(struct world *w, struct packet *p)
{
    if (!w->nodes[p->node].up) {
        packet_free(p);
        return;
    }
    packet_open(p);
    struct hosted *h = &w->nodes[p->node].hosted[p->shard];
    if (p->e.type == MESSAGE_MAP_REQUEST) {
        update_map(w);
        answer(w, p, MESSAGE_MAP_REPLY, 0, buf_bytes(&w->encoded_map));
    } else if (h->r.id == 0 || h->is_lost) {
        front_refuse(w, p, h->r.id ? ERR_UNAVAILABLE : ERR_WRONG_SHARD, 0);
    } else {
        hosted_request(h, p);
        return;
    }
    packet_free(p);
}

void front_inject(struct world *w, uint32_t shard, const struct command *c)
{
    const struct hosted *leader = node_leader(w, shard);
    struct envelope e = {.type = MESSAGE_SHARD_WRITE, .shard = (uint16_t)shard, .items = 1};

    if (!leader)
        return;
    struct packet *p = packet_new();
    p->node = (uint16_t)leader->node;
    envelope_begin(&p->body);
    command_encode(c, &p->body);
    envelope_finish(&p->body, 0, &e);
    packet_send(w, p, EVENT_TO_NODE);
}
