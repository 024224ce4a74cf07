#include <follow/survivors.h>

#include <base/alloc.h>
#include <cluster/split.h>
#include <oneid/v1/cluster.pb-c.h>
#include <proto/command.h>
#include <proto/status.h>
#include <state/batch.h>

#include <pthread.h>
#include <stdlib.h>

enum {
    CONNECT_MS = 300, /* the search for the map has connected those that live */
    ANSWER_MS = 10000,
    OPENING_MS = 600000, /* for a node that is still opening its replicas */
    CHILD_MS = 5000,
    QUIET_MS = 1000, /* without a write */
    CHECKPOINT_MS = 30000,
    POLL_MS = 20
};

/* --- asking --- */

struct pulling {
    struct nodes_question question;
    struct arena arena;
    const Oneid__V1__Pulled *pulled;
};

static void pulling_close(struct pulling *p)
{
    frame_close(&p->question.frame);
    arena_close(&p->arena);
}

static void pack_pull(Oneid__V1__Pull request, struct buf *out)
{
    request.slots = COMMAND_SLOTS_ANY;
    generated_pack(&request.base, out);
}

static struct nodes_question question_of(const struct survivors *s, node_id node, shard_id shard,
                                         struct bytes body)
{
    return (struct nodes_question){
        .node = node,
        .request = {.type = MESSAGE_PULL, .shard = shard, .epoch = s->map.epoch, .body = body}};
}

/* NULL with `err`. */
static const Oneid__V1__Pulled *read_answer(const struct nodes_question *q, struct arena *arena,
                                            struct error *err)
{
    *err = q->error;
    if (err->code != ERR_OK)
        return NULL;
    return generated_unpack(&oneid__v1__pulled__descriptor, q->answer.body, arena, err);
}

/* Asks the shard's most advanced replica. Close `out` in any case. */
static enum error_code pull(struct survivors *s, shard_id shard, const Oneid__V1__Pull *request,
                            struct pulling *out, struct error *err)
{
    struct buf body = {0};
    pack_pull(*request, &body);
    *out = (struct pulling){.question =
                                question_of(s, s->shards[shard].node, shard, buf_bytes(&body))};
    nodes_ask(s->nodes, &out->question, 1, ANSWER_MS, ANSWER_MS);
    buf_free(&body);
    out->pulled = read_answer(&out->question, &out->arena, err);
    return out->pulled ? ERR_OK : error_wrap(err, "shard %u", shard);
}

/* --- the survey --- */

struct survey {
    struct survivor *shards; /* NULL: only the writes are wanted */
    size_t n_awaited;        /* shards whose replicas are waited for */
    uint64_t writes;
    node_id opening; /* it runs, but a replica does not answer; 0: none */
    struct error error;
};

/* Raft's order: the replica with the greatest last term and index has all that the others have
 * committed. A fetched state may be ahead of its log. */
static void note_replica(struct survey *v, const struct nodes_question *q,
                         const Oneid__V1__Pulled *p)
{
    uint64_t last = p->last > p->applied ? p->last : p->applied;
    v->writes += p->writes;
    if (!v->shards || last == 0)
        return;
    struct survivor *best = &v->shards[q->request.shard];
    best->n_replicas++;
    bool is_ahead =
        p->last_term != best->last_term ? p->last_term > best->last_term : last > best->last;
    if (best->node != 0 && p->applied <= best->last && (best->applied > last || !is_ahead))
        return;
    *best = (struct survivor){.n_replicas = best->n_replicas,
                              .node = q->node,
                              .last_term = p->last_term,
                              .last = last,
                              .applied = p->applied,
                              .erasures = p->erasures,
                              .rules = p->rules,
                              .last_ms = p->clock_ms,
                              .has_forked = p->forked_at != 0};
}

/* A damaged replica refuses as one does that is being opened. Only the status tells them apart. */
static bool is_damaged(struct survivors *s, node_id node, shard_id shard)
{
    struct nodes_question q = {.node = node, .request.type = MESSAGE_STATUS};
    struct arena arena = {0};
    struct error err;
    bool has_damage = false;
    nodes_ask(s->nodes, &q, 1, CONNECT_MS, ANSWER_MS);
    const Oneid__V1__StatusNode *st =
        q.error.code == ERR_OK ? status_node_decode(q.answer.body, &arena, &err) : NULL;
    for (size_t i = 0; st && i < st->n_replicas; i++)
        has_damage |= st->replicas[i]->shard == shard && st->replicas[i]->damage.len > 0;
    frame_close(&q.frame);
    arena_close(&arena);
    return has_damage;
}

/* A node that runs must not be taken for dead: its replica may be the best. */
static void note_refusal(struct survivors *s, struct survey *v, const struct nodes_question *q)
{
    enum error_code code = q->error.code;
    bool is_unready = code == ERR_NOT_LEADER || code == ERR_BUSY || (q->is_sent && !q->frame.full);
    if (is_unready && q->request.shard < v->n_awaited && v->opening == 0 &&
        !is_damaged(s, q->node, q->request.shard))
        v->opening = q->node;
    if (code == ERR_MALFORMED)
        (void)error_set(&v->error, ERR_MISMATCH,
                        "node %u has a release without salvage: start it with this one", q->node);
    else if (code == ERR_DENIED || code == ERR_CANCELLED)
        v->error = q->error;
}

static void take_survey(struct survivors *s, struct survey *v)
{
    size_t n = 0, n_nodes = s->nodes->n;
    uint16_t n_groups = cluster_map_groups(&s->map);
    struct nodes_question *list = alloc_or_abort(n_nodes * n_groups * sizeof *list);
    struct buf body = {0};
    struct arena arena = {0};
    struct error err;
    pack_pull((Oneid__V1__Pull){GENERATED(pull)}, &body);
    for (size_t i = 0; i < n_nodes; i++) {
        for (shard_id shard = 0; shard < n_groups; shard++)
            list[n++] = question_of(s, s->nodes->links[i].node, shard, buf_bytes(&body));
    }
    nodes_ask(s->nodes, list, n, CONNECT_MS, ANSWER_MS);
    for (struct nodes_question *q = list; q < list + n; q++) {
        const Oneid__V1__Pulled *p = read_answer(q, &arena, &err);
        if (p)
            note_replica(v, q, p);
        else
            note_refusal(s, v, q);
        frame_close(&q->frame);
    }
    arena_close(&arena);
    buf_free(&body);
    free(list);
}

static enum error_code check_quiet(struct survivors *s, struct error *err)
{
    struct survey v = {0};
    take_survey(s, &v);
    *err = v.error;
    if (err->code != ERR_OK || v.writes == s->writes)
        return err->code;
    return error_set(err, ERR_BUSY,
                     "the shards still get writes, which a salvage would lose: stop the routers");
}

static void wait_a_while(struct survivors *s, msec_t ms)
{
    struct frame frame = {0};
    node_id from;
    for (msec_t end = clock_mono_ms() + ms; clock_mono_ms() < end;) {
        nodes_wait(s->nodes, -1, POLL_MS);
        while (nodes_receive(s->nodes, &from, &frame))
            frame_close(&frame);
    }
}

/* @log waiting: A surviving node is still opening its replicas. Action: Wait, or stop that node to
 * continue without it. */
static enum error_code find_replicas(struct survivors *s, struct error *err)
{
    bool has_told = false;
    for (msec_t began = clock_mono_ms();; has_told = true, wait_a_while(s, CONNECT_MS)) {
        /* The child of a split may never get a state. */
        bool awaits_child = clock_mono_ms() - began < CHILD_MS;
        struct survey v = {.shards = s->shards,
                           .n_awaited =
                               awaits_child ? cluster_map_groups(&s->map) : s->map.n_shards};
        memset(s->shards, 0, sizeof s->shards);
        take_survey(s, &v);
        s->writes = v.writes;
        *err = v.error;
        if (err->code != ERR_OK || v.opening == 0)
            return err->code;
        if (clock_mono_ms() - began >= OPENING_MS)
            return error_set(err, ERR_TIMEOUT,
                             "node %u runs, but does not open its replicas: stop it to go on "
                             "without it",
                             v.opening);
        if (!has_told)
            log_event(s->nodes->access->log, LOG_LEVEL_INFO, "waiting",
                      "node=%u text=\"it is opening its replicas; stop it to go on without it\"",
                      v.opening);
    }
}

/* Raises the point over these entries, and returns their number. */
static uint64_t pass_entries(struct bytes entries, struct archive_point *at)
{
    struct reader r = reader_of(entries);
    struct entry_reader e;
    uint64_t n = 0;
    for (; r.ok && reader_left(&r) > 0; n++) {
        if (entry_open(reader_bytes(&r), &e) && e.time_ms > at->clock_ms)
            at->clock_ms = e.time_ms;
    }
    at->index += n;
    return n;
}

/* Elections leave a few entries without a time at the end of a log. */
static void find_last_time(struct survivors *s, shard_id shard)
{
    struct survivor *best = &s->shards[shard];
    struct archive_point at = {.clock_ms = best->last_ms};
    struct error err;
    for (uint64_t i = best->last; i > best->applied && at.clock_ms == best->last_ms; i--) {
        struct pulling p;
        if (pull(s, shard, &(Oneid__V1__Pull){GENERATED(pull), .from = i, .with_uncommitted = true},
                 &p, &err) == ERR_OK)
            (void)pass_entries(bytes_of_binary(p.pulled->entries), &at);
        pulling_close(&p);
        if (err.code != ERR_OK)
            break;
    }
    best->last_ms = at.clock_ms;
}

enum error_code survivors_find(struct survivors *s, struct error *err)
{
    size_t n = 0;
    enum error_code rc = nodes_find_map(s->nodes, &s->map, err);
    if (error_is_retryable(rc))
        return error_wrap(err, "start the surviving nodes, or else restore what the archive has");
    if (rc == ERR_OK)
        rc = find_replicas(s, err);
    if (rc != ERR_OK)
        return rc;
    for (shard_id i = 0; i < cluster_map_groups(&s->map); i++) {
        const struct map_shard *place = &s->map.shards[i];
        unsigned survive = s->shards[i].n_replicas;
        s->shards[i].is_complete = survive + place->n_replicas / 2 >= place->n_holders;
        n += survive;
        find_last_time(s, i);
    }
    if (n == 0)
        return error_set(err, ERR_UNAVAILABLE,
                         "the nodes that answer have no replica: restore from a backup");
    wait_a_while(s, QUIET_MS);
    return check_quiet(s, err);
}

/* --- copies --- */

/* A replica trims only what it has applied. So the entries behind such a copy stay. Without the
 * checkpoint, as on a full disk, the log has to serve for more. */
static enum error_code await_checkpoint(struct survivors *s, shard_id shard, uint64_t *durable,
                                        struct error *err)
{
    Oneid__V1__Pull request = {GENERATED(pull), .durable = s->shards[shard].applied};
    for (msec_t end = clock_mono_ms() + CHECKPOINT_MS;; wait_a_while(s, POLL_MS)) {
        struct pulling p;
        enum error_code rc = pull(s, shard, &request, &p, err);
        *durable = rc == ERR_OK ? p.pulled->durable : 0;
        pulling_close(&p);
        if (rc != ERR_OK || *durable >= request.durable || clock_mono_ms() >= end)
            return rc;
    }
}

struct copying {
    struct copy_order order;
    struct error error;
    atomic_bool is_done;
};

static void *run_copy(void *copying)
{
    struct copying *c = copying;
    c->error.code = copy_shard(&c->order, &c->error);
    c->is_done = true;
    return NULL;
}

/* This thread keeps the links alive meanwhile. */
static enum error_code copy(struct survivors *s, const struct survivors_order *o,
                            struct archive_base *base, shard_id shard, struct error *err)
{
    struct copy_progress progress = {0};
    struct copying c = {.order = {.access = s->nodes->access,
                                  .map = &s->map,
                                  .archive = o->archive,
                                  .base = base,
                                  .shard = shard,
                                  .node = s->shards[shard].node,
                                  .rate = o->rate,
                                  .progress = &progress}};
    pthread_t thread;
    if (await_checkpoint(s, shard, &c.order.at_least, err) != ERR_OK)
        return err->code;
    if (c.order.at_least == 0)
        return error_set(err, ERR_DISK_FULL,
                         "node %u cannot write the state of shard %u: free space on its disk",
                         c.order.node, shard);
    int sys = pthread_create(&thread, NULL, run_copy, &c);
    if (sys != 0)
        return error_set_sys(err, ERR_NOMEM, sys, "no thread");
    while (!c.is_done) {
        o->show(o->context, shard, &progress);
        wait_a_while(s, POLL_MS);
    }
    (void)pthread_join(thread, NULL);
    *err = c.error;
    if (err->code == ERR_NOT_LEADER)
        (void)error_set(
            err, ERR_UNAVAILABLE,
            "node %u has restarted, or found its replica damaged: see its log, and salvage again",
            c.order.node);
    if (s->shards[shard].rules > base->rules)
        base->rules = s->shards[shard].rules;
    return err->code == ERR_OK ? ERR_OK : error_wrap(err, "cannot copy shard %u", shard);
}

/* Shards that have their majorities may go on splitting. */
static enum error_code check_slots(const struct survivors *s, const struct archive_base *base,
                                   struct error *err)
{
    const struct map_step *step = split_under_way(&s->map);
    for (shard_id i = 0; i < s->map.n_shards; i++) {
        struct slot_range least = cluster_map_range(&s->map, i);
        if (step && step->parent == i)
            least.n = (uint16_t)(step->border - least.first);
        if (base->copies[i].token != 0 && base->copies[i].n_slots < least.n)
            return error_set(err, ERR_BUSY, "shard %u has split meanwhile: salvage again", i);
    }
    return ERR_OK;
}

/* --- rounds --- */

/* Appends entries up to the last one of the survey, while the round has room. */
static enum error_code fill_part(struct survivors *s, shard_id shard, struct archive_part *part,
                                 struct buf *entries, size_t *room, struct error *err)
{
    const struct survivor *best = &s->shards[shard];
    enum error_code rc = ERR_OK;
    while (rc == ERR_OK && *room > 0 && part->last.index < best->last) {
        Oneid__V1__Pull request = {GENERATED(pull), .from = part->last.index + 1,
                                   .with_uncommitted = true};
        struct pulling p;
        rc = pull(s, shard, &request, &p, err);
        struct bytes piece = rc == ERR_OK ? bytes_of_binary(p.pulled->entries) : bytes_of(NULL, 0);
        if (rc == ERR_OK && pass_entries(piece, &part->last) == 0)
            rc = error_set(err, ERR_BUSY, "the log of shard %u has changed: try again", shard);
        buf_put(entries, piece.data, piece.len);
        *room -= piece.len < *room ? piece.len : *room;
        part->last.digest = 0;
        part->last.erasures += piece.len; /* a bound: each one takes a command */
        pulling_close(&p);
    }
    part->entries = buf_bytes(entries);
    return rc;
}

static enum error_code store_rounds(struct survivors *s, struct archive *archive,
                                    const struct archive_base *base, struct error *err)
{
    size_t n = base->n_shards, room;
    struct buf *entries = zalloc_or_abort(n * sizeof *entries);
    struct archive_round round = {.generation = base->generation,
                                  .salvage = base->id,
                                  .n_shards = n,
                                  .parts = zalloc_or_abort(n * sizeof *round.parts)};
    enum error_code rc = ERR_OK;
    for (size_t i = 0; i < n; i++)
        round.parts[i].last = base->copies[i].at;
    do {
        room = ARCHIVE_ROUND_BYTES / 2;
        for (shard_id i = 0; i < n && rc == ERR_OK; i++) {
            round.parts[i].first = round.parts[i].last.index + 1;
            rc = fill_part(s, i, &round.parts[i], &entries[i], &room, err);
        }
        if (rc == ERR_OK)
            rc = archive_put_round(archive, &round, err);
        for (size_t i = 0; i < n; i++)
            buf_free(&entries[i]);
    } while (rc == ERR_OK && room == 0);
    free(entries);
    free(round.parts);
    return rc;
}

enum error_code survivors_store(struct survivors *s, const struct survivors_order *o,
                                struct error *err)
{
    size_t n = cluster_map_groups(&s->map);
    struct archive_base base = {.generation = generation_of_epoch(s->map.epoch),
                                .id = clock_wall_ms(),
                                .is_salvage = true,
                                .n_shards = n,
                                .copies = zalloc_or_abort(n * sizeof *base.copies)};
    enum error_code rc = ERR_OK;
    cluster_map_encode(&s->map, &base.map);
    for (shard_id i = 0; i < n && rc == ERR_OK; i++) {
        if (s->shards[i].node != 0)
            rc = copy(s, o, &base, i, err);
    }
    if (rc == ERR_OK)
        rc = check_slots(s, &base, err);
    if (rc == ERR_OK)
        rc = store_rounds(s, o->archive, &base, err);
    if (rc == ERR_OK)
        rc = check_quiet(s, err);
    if (rc == ERR_OK)
        rc = archive_put_base(o->archive, &base, err);
    archive_base_free(&base);
    return rc;
}
