#include "causes.h"

#include "wrap.h"

#include <base/alloc.h>
#include <base/hash.h>
#include <proto/batch_clock.h>
#include <segment/catalogue.h>
#include <state/batch.h>

#include <assert.h>
#include <inttypes.h>
#include <stdlib.h>

enum { LAG_MAX_MS = 900, LAG_LASTS_MS = 700, ASKED = 1024, SENT = 1 << 14 };

struct causes {
    struct history history;
    struct hearer {
        uint32_t life;
        msec_t clock_ms;
        bool is_mute[ASKED]; /* by request id: a mutation takes the clock from the answer */
    } routers[ROUTERS_MAX];
    /* Requests and commands, by their hashes. A full table takes no more. */
    struct sent {
        uint64_t hash;
        msec_t heard_ms; /* the least of the routers that sent it */
    } sent[SENT];
    size_t n_sent;
};

void causes_open(struct world *w)
{
    if (!w->plan.restores)
        return;
    w->causes = zalloc_or_abort(sizeof *w->causes);
    for (uint32_t s = 0; s < w->plan.n_shards; s++)
        causes_on_entry(w, s, bytes_of(NULL, 0));
}

void causes_close(struct world *w)
{
    for (uint32_t s = 0; w->causes && s < SHARDS_MAX; s++) {
        free(w->causes->history.logs[s].entries);
        image_clear(&w->causes->history.logs[s].before);
    }
    free(w->causes);
}

const struct history *causes_history(const struct world *w)
{
    return &w->causes->history;
}

/* Nodes estimate the cluster's time from late hellos, and correct their estimates both ways. Here
 * they are further apart than a merge takes, so that a missing clock shows. */
WRAP(msec_t, board_time_ms, struct board *b, msec_t now)
{
    msec_t time_ms = __real_board_time_ms(b, now);
    uint64_t dice =
        hash_u64(hash_u64(the_world.seed) + (uint64_t)(now / LAG_LASTS_MS) * 8 + b->node);

    return time_ms && the_world.plan.restores ? time_ms - (msec_t)(dice % LAG_MAX_MS) : time_ms;
}

/* --- the wire --- */

static struct hearer *hearer_of(struct world *w, uint32_t router)
{
    struct hearer *h = &w->causes->routers[router];

    if (h->life != w->routers[router].life)
        *h = (struct hearer){.life = w->routers[router].life};
    return h;
}

/* Its slot, or a free one. */
static struct sent *find_sent(struct causes *c, uint64_t hash)
{
    size_t at = hash % SENT;

    while (c->sent[at].hash && c->sent[at].hash != hash)
        at = (at + 1) % SENT;
    return &c->sent[at];
}

/* True: it was sent before. */
static bool note_sent(struct causes *c, uint64_t hash, msec_t heard_ms)
{
    struct sent *s = find_sent(c, hash);
    bool is_known = s->hash != 0;

    if (is_known ? heard_ms < s->heard_ms : c->n_sent++ < SENT / 2)
        *s = (struct sent){hash, heard_ms};
    return is_known;
}

/* True: the batch repeats a step that this or another router has sent. */
static bool has_repeat(struct world *w, const struct packet *p)
{
    struct command *list;
    bool has_any = false;
    size_t n;

    if (command_decode(p->e.body, p->e.items, &w->scratch, &list, &n, NULL) != ERR_OK)
        abort();
    for (const struct command *c = list; c < list + n; c++) {
        uint64_t step = hash_u64(hash_u64(hash_u64(c->profile) + c->other) + c->epoch) + c->type;
        has_any |= note_sent(w->causes, hash64_seed(c->message_id, step), 0);
    }
    return has_any;
}

static void replace_clock(struct packet *p, msec_t clock_ms)
{
    if (batch_clock_take(&p->e.body) == 0)
        return;
    p->body.len = ENVELOPE_SIZE + p->e.body.len;
    batch_clock_put(&p->body, clock_ms);
    envelope_finish(&p->body, 0, &p->e);
}

void causes_to_node(struct world *w, struct packet *p)
{
    if (!w->causes)
        return;
    packet_open(p);
    struct hearer *h = hearer_of(w, p->router);
    struct bytes items = p->e.body;
    bool is_write = p->e.type == MESSAGE_SHARD_WRITE;

    if (is_write || p->e.type == MESSAGE_SHARD_READ)
        h->is_mute[p->e.request_id % ASKED] =
            is_write ? world_lacks(w, MUTATION_REPEATS_NO_CLOCK) && has_repeat(w, p)
                     : world_lacks(w, MUTATION_READS_NO_CLOCK);
    if (!is_write)
        return;
    (void)batch_clock_take(&items);
    (void)note_sent(w->causes, hash64_seed(items, p->shard), h->clock_ms);
    if (world_lacks(w, MUTATION_WRITES_NO_CLOCK))
        replace_clock(p, 1);
}

void causes_to_router(struct world *w, struct packet *p)
{
    if (!w->causes)
        return;
    packet_open(p);
    if (p->e.type != MESSAGE_SHARD_REPLY)
        return;
    struct hearer *h = hearer_of(w, p->router);
    struct bytes body = p->e.body;
    msec_t clock_ms = batch_clock_take(&body);

    if (h->is_mute[p->e.request_id % ASKED])
        replace_clock(p, 1);
    if (clock_ms > h->clock_ms)
        h->clock_ms = clock_ms;
}

void causes_on_acked(struct world *w, const struct call *c)
{
    struct history *h = w->causes ? &w->causes->history : NULL;

    if (!h || h->is_acked[c->number])
        return;
    h->is_acked[c->number] = true;
    h->acked_ms[c->number] = hearer_of(w, c->router)->clock_ms;
}

/* --- the logs --- */

/* The mutations on the wire must be caught by the harm that they do to a cut. */
void causes_on_request(struct world *w, uint32_t shard, msec_t time_ms, struct bytes body)
{
    if (!w->causes || (w->mutation != MUTATION_NONE && w->mutation != MUTATION_ENTRY_IGNORES_CLOCK))
        return;
    const struct sent *s = find_sent(w->causes, hash64_seed(body, shard));
    if (time_ms < s->heard_ms)
        world_fail(w, "s%u: entry %" PRIu64 " is %" PRId64 " ms before its router's clock (B1)",
                   shard, w->shards[shard].committed, s->heard_ms - time_ms);
}

static void note_erase(struct history *h, one_id person, struct commit at)
{
    for (size_t i = 0; i < h->n_erases; i++) {
        if (h->erases[i].person == person)
            return;
    }
    if (h->n_erases == CHANGES_MAX)
        abort();
    h->erases[h->n_erases++] = (struct erase){person, at};
}

void causes_on_command(struct world *w, uint32_t shard, const struct command *c)
{
    if (!w->causes)
        return;
    struct history *h = &w->causes->history;
    struct commit here = {shard, h->logs[shard].n};

    for (uint32_t k = 0; k < w->plan.n_messages; k++) {
        if (w->messages[k].committed && !h->commits[k].index)
            h->commits[k] = here;
        if (!h->commits[k].index || w->messages[k].committed == (h->n_turns[k] % 2 == 0))
            continue;
        assert(h->n_turns[k] < TURNS_MAX);
        h->turns[k][h->n_turns[k]++] = here;
    }
    if (c->type == COMMAND_ERASE && people_is_erased(w, c->profile))
        note_erase(h, c->profile, here);
    if (c->type == COMMAND_UNLINK)
        h->logs[shard].last_unlink = here.index;
}

void causes_on_entry(struct world *w, uint32_t shard, struct bytes data)
{
    if (!w->causes)
        return;
    struct shard_log *l = &w->causes->history.logs[shard];
    const struct machine *m = w->shards[shard].machine;

    if (l->n == l->cap) {
        l->cap = 2 * l->cap + 64;
        l->entries = realloc(l->entries, l->cap * sizeof *l->entries);
        assert(l->entries);
    }
    if (!l->begins && machine_catalogue(m)->schema)
        l->begins = l->n;
    if (l->fork.len > 0 && entry_mirror(data, &w->scratch)) /* a late one does nothing */
        data.len = 0;
    l->entries[l->n++] = (struct logged){arena_copy(&w->arena, data), machine_clock(m)};
}

void causes_on_fork(struct world *w, uint32_t child, const struct image *before, struct bytes entry)
{
    if (!w->causes)
        return;
    w->causes->history.logs[child].fork = arena_copy(&w->arena, entry);
    image_copy(&w->causes->history.logs[child].before, before);
}

void causes_on_forked(struct world *w, uint32_t child)
{
    const struct model *s = &w->shards[child];

    if (!w->causes)
        return;
    struct shard_log *l = &w->causes->history.logs[child];
    l->begins = model_slot(s, s->child.forked_at);
    while (l->n <= l->begins)
        causes_on_entry(w, child, bytes_of(NULL, 0));
}
