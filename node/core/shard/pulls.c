#include "pulls.h"

#include "archives.h"

#include <cluster/generation.h>
#include <cluster/rules.h>
#include <profiles/split.h>
#include <proto/batch_clock.h>

enum {
    WAITING_MAX = 16,
    REQUEST_BYTES_MAX = 1024,
    PIECE_BYTES = 256 << 10, /* the loop copies them; the entry that reaches this is the last */
    LOAD_ENTRIES = 512       /* commits wait while these are read */
};

void pulls_add(struct pulls *p, struct mail *request)
{
    struct turn *t = p->writes->group->turn;
    if (request->envelope.body.len > REQUEST_BYTES_MAX) {
        turn_refuse(t, request, ERR_TOO_LARGE, "the request for a log is too long");
    } else if (p->n_waiting == WAITING_MAX) {
        turn_refuse(t, request, ERR_BUSY, "too many requests for the log are waiting");
    } else {
        mails_push(&p->waiting, request);
        p->n_waiting++;
    }
}

static struct mail *pop(struct pulls *p)
{
    p->n_waiting -= p->waiting.first != NULL;
    return mails_pop(&p->waiting);
}

void pulls_abandon(struct pulls *p)
{
    for (struct mail *m; (m = pop(p));)
        turn_redirect(p->writes->group->turn, m, 0);
}

/* --- marks --- */

/* The folder records new rules before the shards get them. */
static enum error_code check_rules(const struct turn *t, const struct state *s, struct error *err)
{
    if (machine_rules(s->machine) < RULES_SERVED && t->board->rules >= RULES_SERVED)
        return error_set(err, ERR_UNAVAILABLE,
                         "the shard does not have rules %d yet: start a router, and finish "
                         "'oneidctl upgrade'",
                         RULES_SERVED);
    return rules_require(machine_rules(s->machine), RULES_SERVED, "a backup", err);
}

/* A mark moves the clock even while that is ahead of the cluster's time. The marks of all shards
 * together add at most half of the time that passes, so no archiver can drive it away. */
static msec_t time_of_mark(struct pulls *p)
{
    const struct turn *t = p->writes->group->turn;
    const struct board *b = t->board;
    msec_t latest = 0;
    for (size_t i = 0; i < b->n_groups; i++) {
        msec_t clock_ms = b->shards[i].clock_ms;
        latest = clock_ms > latest ? clock_ms : latest;
    }
    if (t->now < p->next_move_ms)
        return latest;
    p->next_move_ms = t->now + 2 * (msec_t)b->n_groups;
    return latest + 1;
}

static void write_mark(struct pulls *p, const struct state *s, struct mail *request,
                       Oneid__V1__ArchiveMark *mark)
{
    struct turn *t = p->writes->group->turn;
    struct buf content = {0};
    struct error err;
    if (p->writes->group->role.leader && check_rules(t, s, &err) != ERR_OK) {
        turn_refuse(t, request, err.code, err.msg);
        return;
    }
    mark->generation = generation_of_epoch(t->epoch);
    generated_pack(&mark->base, &content);
    buf_reset(&request->bytes);
    command_encode(&(struct command){.type = COMMAND_ARCHIVE, .content = buf_bytes(&content)},
                   &request->bytes);
    batch_clock_put(&request->bytes, time_of_mark(p));
    buf_free(&content);
    request->envelope.type = MESSAGE_SHARD_WRITE;
    request->envelope.items = 1;
    request->envelope.body = buf_bytes(&request->bytes);
    writes_add(p->writes, request);
    turn_due(t, t->now);
}

/* --- entries --- */

static void put_entry(struct buf *out, const struct replica_entry *e)
{
    buf_put_bytes(out, e->type == REPLICA_COMMAND ? e->data : bytes_of(NULL, 0));
}

/* Frees the entries. */
static void answer(struct pulls *p, const struct mail *request, struct buf *entries)
{
    struct turn *t = p->writes->group->turn;
    struct buf message = {0};
    struct envelope e = {.type = MESSAGE_PULL_REPLY,
                         .shard = request->envelope.shard,
                         .epoch = t->epoch,
                         .request_id = request->envelope.request_id};
    p->answer.entries = binary_of_bytes(buf_bytes(entries));
    (void)envelope_begin(&message);
    generated_pack(&p->answer.base, &message);
    mails_push(&t->out->network, mail_answer(&request->peer, &e, &message));
    buf_free(entries);
}

void pulls_loaded(struct pulls *p, const struct mail *job)
{
    struct buf entries = {0};
    for (size_t i = 0; job->entries && i < job->n; i++)
        put_entry(&entries, &job->entries[i]);
    p->is_loading = false;
    answer(p, job, &entries);
}

static void begin_load(struct pulls *p, struct mail *request, uint64_t from, uint64_t to)
{
    struct group *g = p->writes->group;
    request->number = from;
    request->n = to - from < LOAD_ENTRIES ? (size_t)(to - from) + 1 : LOAD_ENTRIES;
    p->is_loading = true;
    g->turn->jobs[g->shard]++;
    turn_forward(g->turn, MAIL_LOAD, request);
}

static void send_entries(struct pulls *p, struct mail *request, uint64_t from, uint64_t to)
{
    const struct replica *r = p->writes->group->replica;
    struct replica_entry e;
    struct buf entries = {0};
    if (from != 0 && from <= to && !replica_peek(r, from, &e)) {
        begin_load(p, request, from, to);
        return;
    }
    for (uint64_t i = from; i <= to && entries.len < PIECE_BYTES && replica_peek(r, i, &e); i++)
        put_entry(&entries, &e);
    answer(p, request, &entries);
    mail_free(request);
}

static void describe(struct pulls *p, const struct state *s, const struct replica_status *st)
{
    p->answer =
        (Oneid__V1__Pulled){GENERATED(pulled),
                            .applied = s->applied,
                            .clock_ms = machine_clock(s->machine),
                            .digest = machine_digest(s->machine),
                            .erasures = machine_erasures(s->machine),
                            .rules = machine_rules(s->machine),
                            .durable = store_durable_index(s->store),
                            .term = st->term,
                            .commit = st->commit,
                            .last = st->last,
                            .last_term = replica_term_at(p->writes->group->replica, st->last),
                            .writes = p->n_writes,
                            .forked_at = archives_forked_at(p->writes->group, s),
                            .forked_ms = machine_mirror(s->machine)->forked_ms};
}

/* A replica that is behind may have more. */
static bool has_fewer_slots(const struct state *s, uint32_t slots)
{
    const struct machine_split *split = machine_split(s->machine);
    return slots != COMMAND_SLOTS_ANY && (slots ? split->range.n < slots : split->forked != 0);
}

static void serve(struct pulls *p, const struct state *s, struct mail *request,
                  const Oneid__V1__Pull *pull)
{
    struct group *g = p->writes->group;
    struct replica_status st;
    replica_get_status(g->replica, &st);
    if (has_fewer_slots(s, pull->slots)) {
        turn_refuse(g->turn, request, ERR_WRONG_SHARD,
                    "the shard has split; a backup goes on when the map has its child, and "
                    "needs the nodes' release");
        return;
    }
    if (pull->from != 0 && pull->from < st.first) {
        turn_refuse(g->turn, request, ERR_TOO_OLD, "the log is trimmed there");
        return;
    }
    describe(p, s, &st);
    if (pull->durable > p->answer.durable && pull->durable <= s->applied &&
        p->checkpoint->phase == CHECKPOINT_IDLE)
        (void)checkpoint_ask(p->checkpoint);
    /* A fetched state may be ahead of the log, whose end may then be of a former leader. */
    uint64_t applied = s->applied < st.commit ? s->applied : st.commit;
    send_entries(p, request, pull->from, pull->with_uncommitted ? st.last : applied);
}

void pulls_step(struct pulls *p, const struct state *s)
{
    struct turn *t = p->writes->group->turn;
    struct error err;
    for (struct mail *m; !p->is_loading && (m = pop(p));) {
        arena_reset(&t->scratch);
        const Oneid__V1__Pull *pull =
            generated_unpack(&oneid__v1__pull__descriptor, m->envelope.body, &t->scratch, &err);
        if (!pull)
            turn_refuse(t, m, err.code, err.msg);
        else if (pull->mark)
            write_mark(p, s, m, pull->mark);
        else
            serve(p, s, m, pull);
    }
}
