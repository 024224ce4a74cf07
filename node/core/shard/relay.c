#include "relay.h"

#include <assert.h>

const struct map_step *relay_split(const struct group *g)
{
    const struct map_step *s = g->turn->map ? split_under_way(g->turn->map) : NULL;
    return s && (s->parent == g->shard || s->shard == g->shard) ? s : NULL;
}

static void give_to_loop(struct turn *t, struct mail *m, shard_id shard)
{
    m->kind = MAIL_RELAY;
    m->shard = shard;
    m->loop = shard % t->board->n_loops;
    (void)envelope_decode(buf_bytes(&m->bytes), &m->envelope, NULL);
    if (mail_admit(m, t->board->queues, QUEUE_INCOMING, m->loop))
        mails_push(&t->out->loops, m);
    else
        mail_free(m);
}

void relay_send(struct group *g, node_id to, Oneid__V1__Relay *r)
{
    struct turn *t = g->turn;
    const struct map_step *s = relay_split(g);
    struct buf message = {0};
    assert(s && s->parent < s->shard);
    struct envelope e = {.type = MESSAGE_RELAY,
                         .shard = g->shard == s->parent ? s->shard : s->parent,
                         .epoch = t->epoch};
    r->split = t->map->splits.id;
    (void)envelope_begin(&message);
    buf_put_u16(&message, t->board->node);
    generated_pack(&r->base, &message);
    struct mail *m = mail_to_node(to, &e, &message);
    if (to == t->board->node)
        give_to_loop(t, m, e.shard);
    else
        mails_push(&t->out->network, m);
}

const Oneid__V1__Relay *relay_read(struct group *g, const struct mail *m)
{
    struct turn *t = g->turn;
    struct reader body = reader_of(m->envelope.body);
    struct error err;
    (void)reader_u16(&body);
    arena_reset(&t->scratch);
    const Oneid__V1__Relay *r = generated_unpack(
        &oneid__v1__relay__descriptor, reader_take(&body, reader_left(&body)), &t->scratch, &err);
    t->board->refused += !r;
    return r && relay_split(g) && r->split == t->map->splits.id ? r : NULL;
}
