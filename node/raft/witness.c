#include "witness.h"

#include "replica_internal.h"
#include "guard.h"
#include "progress.h"

#include <base/order.h>
#include <assert.h>

static bool is_behind(uint64_t term, uint64_t index, uint64_t other_term, uint64_t other_index)
{
    return term != other_term ? term < other_term : index < other_index;
}

static bool is_older_than(const struct replica *r, msec_t timeouts)
{
    return r->now - r->witness.began_ms >= timeouts * r->options.election_timeout_ms;
}

/* In a full list, a replica that has left the group makes room. */
static struct witness_peer *peer_of(struct replica *r, uint64_t id)
{
    struct witness *w = &r->witness;
    size_t at = 0;
    for (size_t i = 0; i < w->n; i++) {
        if (w->peers[i].id == id)
            return &w->peers[i];
    }
    if (w->n < WITNESS_PEERS_MAX)
        at = w->n++;
    else
        while (at + 1 < w->n && member_is_there(r, w->peers[at].id))
            at++;
    w->peers[at] = (struct witness_peer){.id = id};
    return &w->peers[at];
}

/* --- as a witness --- */

static void answer(struct replica *r, const struct witness_peer *p, uint64_t question)
{
    uint64_t last = entries_last(&r->entries);
    struct message m = {.type = MESSAGE_TESTIMONY,
                        .term = r->raft.current_term,
                        .probe_id = question,
                        .testimony = {.last_term = replica_term_at(r, last),
                                      .last_index = last,
                                      .least_term = r->witness.least_term,
                                      .least_index = r->witness.least_index,
                                      .your_term = p->term,
                                      .your_index = p->kept}};
    replica_send(r, p->id, &m);
}

/* The leader finds the end of the follower's log anew, as after an election. */
static void forget_match(struct replica *r, uint64_t id)
{
    const struct raft_configuration *c = &r->raft.configuration;
    raft_index match;
    for (unsigned i = 0; i < c->n && guard_is_on(r, GUARD_FORGET_MATCH); i++) {
        struct raft_progress *p = &r->raft.leader_state.progress[i];
        if (c->servers[i].id != id || raft_match_index(&r->raft, id, &match) != 0)
            continue;
        assert(p->match_index == match);
        p->state = PROGRESS_PROBE;
        p->match_index = p->snapshot_index = 0;
        p->next_index = raft_last_index(&r->raft) + 1;
    }
}

/* 0 unless this replica leads. */
static uint64_t match_of(const struct replica *r, uint64_t id)
{
    raft_index match;
    return replica_is_leader(r) && raft_match_index(&r->raft, id, &match) == 0 ? match : 0;
}

static void hear_question(struct replica *r, struct witness_peer *p, const struct message *m)
{
    answer(r, p, m->probe_id);
    if (m->testimony.last_index < match_of(r, p->id))
        forget_match(r, p->id);
}

/* A single rejection may just be late. */
void witness_hear_rejection(struct replica *r, uint64_t from)
{
    struct witness_peer *p = peer_of(r, from);
    if (p->rejects_in != r->raft.current_term) {
        p->rejects_in = r->raft.current_term;
        p->rejects_ms = r->now;
    } else if (r->now - p->rejects_ms >= r->options.election_timeout_ms / 2) {
        p->rejects_in = 0;
        if (r->witness.is_on)
            answer(r, p, 0);
        forget_match(r, from);
    }
}

uint64_t witness_commit_to_tell(const struct replica *r, uint64_t commit)
{
    return guard_is_on(r, GUARD_WITNESS) ? min_u64(commit, r->raft.last_stored) : commit;
}

static void note_commit(struct witness *w, uint64_t term, uint64_t index)
{
    w->least_term = max_u64(w->least_term, term);
    w->least_index = max_u64(w->least_index, index);
}

/* False: the leader knows less than it has told. Either the message is late, or the leader's memory
 * went back too, and it would fill the same indexes again in the same term. */
static bool note_append(struct replica *r, struct witness_peer *p,
                        const struct raft_append_entries *a)
{
    struct witness *w = &r->witness;
    p->kept = max_u64(p->kept, a->leader_commit);
    note_commit(w, a->prev_log_index <= a->leader_commit ? a->prev_log_term : 0, a->leader_commit);
    if (a->term > w->told_in) {
        w->told_in = a->term;
        w->told_commit = 0;
    }
    if (a->term < w->told_in || a->term < r->raft.current_term)
        return true;
    w->told_commit = max_u64(w->told_commit, a->leader_commit);
    return a->leader_commit >= min_u64(w->told_commit, r->commit) ||
           !configuration_is_voter(&r->raft.configuration, r->options.id);
}

/* A message leaves only once its term is durable. A pre-vote names a term that nobody has yet. */
static bool proves_term(const struct message *m)
{
    if (m->type == MESSAGE_VOTE)
        return !m->rm.request_vote.pre_vote;
    return m->type != MESSAGE_VOTE_RESULT || !m->rm.request_vote_result.pre_vote;
}

static void note_matches(struct replica *r)
{
    for (struct witness_peer *p = r->witness.peers; p < r->witness.peers + r->witness.n; p++)
        p->kept = max_u64(p->kept, min_u64(match_of(r, p->id), r->commit));
}

/* --- as the one that asks --- */

static void ask(struct replica *r, uint64_t id)
{
    struct message m = {.type = MESSAGE_QUESTION,
                        .term = r->raft.current_term,
                        .probe_id = (uint64_t)r->witness.began_ms + 1,
                        .testimony.last_index = entries_last(&r->entries)};
    replica_send(r, id, &m);
}

static bool is_awaited(const struct replica *r, const struct raft_server *s)
{
    for (size_t i = 0; i < r->witness.n; i++) {
        if (r->witness.peers[i].id == s->id && r->witness.peers[i].has_answered)
            return false;
    }
    return s->role == RAFT_VOTER && s->id != r->options.id;
}

static bool have_all_answered(const struct replica *r)
{
    for (unsigned i = 0; i < r->raft.configuration.n; i++) {
        if (is_awaited(r, &r->raft.configuration.servers[i]))
            return false;
    }
    return true;
}

static void begin_question(struct replica *r)
{
    struct witness *w = &r->witness;
    w->is_asking = true;
    w->began_ms = w->ask_ms = r->now;
    for (size_t i = 0; i < w->n; i++)
        w->peers[i].has_answered = false;
}

void replica_use_witnesses(struct replica *r, msec_t now)
{
    struct witness *w = &r->witness;
    if (w->is_on || !guard_is_on(r, GUARD_WITNESS))
        return;
    w->is_on = true;
    if (r->role.leader_id != 0)
        return;
    r->now = now > r->now ? now : r->now;
    begin_question(r);
    w->is_silent = true;
}

static void note_loss(struct replica *r, uint64_t witness, const struct message_testimony *t)
{
    struct witness *w = &r->witness;
    if (!w->loss.is_open) {
        w->loss = (struct replica_loss){.count = w->loss.count + 1,
                                        .is_open = true,
                                        .witness = witness,
                                        .term = r->raft.current_term,
                                        .index = entries_last(&r->entries)};
        if (!w->is_silent)
            begin_question(r);
    }
    w->loss.had_term = max_u64(w->loss.had_term, t->your_term);
    w->loss.had_index = max_u64(w->loss.had_index, t->your_index);
}

void replica_assume_loss(struct replica *r)
{
    if (r->witness.is_asking && !r->witness.loss.is_open)
        note_loss(r, 0, &(struct message_testimony){0});
}

/* Term and committed entries never leave a sound disk, so even a late answer proves a loss. */
static void hear_testimony(struct replica *r, struct witness_peer *p, const struct message *m)
{
    struct witness *w = &r->witness;
    const struct message_testimony *t = &m->testimony;
    p->has_testified = true;
    note_commit(w, t->least_term, t->least_index);
    if (t->your_term > r->raft.current_term || t->your_index > entries_last(&r->entries))
        note_loss(r, p->id, t);
    if (!w->is_asking || p->has_answered || m->probe_id != (uint64_t)w->began_ms + 1)
        return;
    p->has_answered = true;
    w->spent_term = max_u64(w->spent_term, m->term);
    if (is_behind(w->best_term, w->best_index, t->last_term, t->last_index)) {
        w->best_term = t->last_term;
        w->best_index = t->last_index;
    }
}

/* True: a log that ends there may lead. */
static bool is_fit(const struct replica *r, uint64_t term, uint64_t index)
{
    const struct witness *w = &r->witness;
    if (term < w->least_term || index < w->least_index || (w->loss.is_open && w->is_asking))
        return false;
    return !is_behind(term, index, w->best_term, w->best_index) ||
           (!w->loss.is_open && is_older_than(r, WITNESS_DOUBT_TIMEOUTS));
}

/* A pre-vote binds nobody, so a spent term does not forbid it. A refusal would stall a candidate
 * that is one term behind: the engine never takes the term that its own pre-vote named. */
bool witness_allows_vote(const struct replica *r, const struct raft_request_vote *v)
{
    if (!r->witness.is_on)
        return true;
    return (v->pre_vote || v->term > r->witness.spent_term) &&
           is_fit(r, v->last_log_term, v->last_log_index);
}

/* An unfit replica still becomes a candidate, because it must forget its leader. It never wins. */
static bool would_lead_unfit(const struct replica *r, const struct message *m)
{
    uint64_t stored = r->raft.last_stored;
    bool promotes = m->type == MESSAGE_TIMEOUT_NOW ||
                    (m->type == MESSAGE_VOTE_RESULT && m->rm.request_vote_result.vote_granted);
    return promotes && (r->raft.current_term < r->witness.spent_term ||
                        !is_fit(r, replica_term_at(r, stored), stored));
}

/* --- as the only voter --- */

static bool is_sole_voter(const struct replica *r)
{
    const struct raft_configuration *c = &r->raft.configuration;
    return configuration_voters(c) == 1 && configuration_is_voter(c, r->options.id) &&
           !r->installing && guard_is_on(r, GUARD_WITNESS);
}

bool witness_asks_first(struct replica *r, uint64_t to)
{
    if (!r->witness.is_on || !is_sole_voter(r) || peer_of(r, to)->has_testified)
        return false;
    ask(r, to);
    return true;
}

/* No election since this configuration can do without its only voter. */
static bool is_from_rival(const struct replica *r, uint64_t from, const struct message *m)
{
    return m->type == MESSAGE_APPEND && m->term >= r->raft.current_term && is_sole_voter(r) &&
           r->raft.voted_for != from;
}

/* It has committed entries of its own where the group has others, so it cannot catch up. The mark
 * is on the disk, because each further start would lead alone again, in a higher term. */
static void retire(struct replica *r)
{
    r->witness.is_silent = true;
    r->raft.voted_for = WITNESS_RETIRED;
    replica_write_vote(r, r->raft.current_term, WITNESS_RETIRED);
}

bool witness_is_retired(struct replica *r)
{
    if (r->persisted_vote != WITNESS_RETIRED)
        return false;
    r->witness.ask_ms = r->now + r->options.heartbeat_ms;
    if (r->durable_seq >= r->vote_seq)
        replica_die(r,
                    "the folder is from when this node had the shard's only replica, and other "
                    "nodes have gone on; move it away, and start with the present cluster file",
                    0);
    return true;
}

/* --- events --- */

bool witness_receive(struct replica *r, uint64_t from, const struct message *m)
{
    struct witness *w = &r->witness;
    struct witness_peer *p = peer_of(r, from);
    const struct raft_append_entries_result *result = &m->rm.append_entries_result;
    if (r->persisted_vote != WITNESS_RETIRED && is_from_rival(r, from, m))
        retire(r);
    if (r->persisted_vote == WITNESS_RETIRED)
        return true;
    if (proves_term(m))
        p->term = max_u64(p->term, m->term);
    if (m->type == MESSAGE_QUESTION)
        hear_question(r, p, m);
    else if (m->type == MESSAGE_TESTIMONY && w->is_on)
        hear_testimony(r, p, m);
    if (m->type == MESSAGE_QUESTION || m->type == MESSAGE_TESTIMONY)
        return true;
    if (m->type == MESSAGE_APPEND_RESULT && result->rejected == 0 &&
        result->last_log_index >= match_of(r, from))
        p->rejects_in = 0;
    if (!w->is_on)
        return false;
    if (w->is_asking && !p->has_answered)
        ask(r, from); /* also a leader that an old configuration does not name */
    if (m->type == MESSAGE_APPEND && !note_append(r, p, &m->rm.append_entries)) {
        answer(r, p, 0);
        return true;
    }
    return w->is_silent || would_lead_unfit(r, m);
}

/* The engine takes a term only from a message. It refuses this request, whose log is empty. */
static void take_spent_term(struct replica *r)
{
    struct message m = {.type = MESSAGE_VOTE, .term = r->witness.spent_term};
    uint64_t from = r->witness.peers[0].id;
    m.rm.type = RAFT_REQUEST_VOTE;
    m.rm.request_vote = (struct raft_request_vote){
        .version = 2, .term = m.term, .candidate_id = from, .disrupt_leader = true};
    guard_receive(r, from, &m);
}

/* True: it has stored a committed entry of its present leader, and all that the answers named. */
static bool has_caught_up(const struct replica *r)
{
    const struct witness *w = &r->witness;
    uint64_t stored = r->raft.last_stored;
    return r->role.leader_id != 0 && stored >= w->loss.had_index &&
           replica_term_at(r, min_u64(r->commit, stored)) == r->raft.current_term &&
           (!w->loss.is_open ||
            !is_behind(replica_term_at(r, stored), stored, w->best_term, w->best_index));
}

static void advance_question(struct replica *r)
{
    struct witness *w = &r->witness;
    const struct raft_configuration *c = &r->raft.configuration;
    if (have_all_answered(r))
        w->is_asking = w->is_silent = false;
    if (is_older_than(r, WITNESS_SILENT_TIMEOUTS))
        w->is_silent = false;
    if (!w->is_asking || r->now < w->ask_ms)
        return;
    w->ask_ms = r->now + r->options.heartbeat_ms;
    for (unsigned i = 0; i < c->n; i++) {
        if (is_awaited(r, &c->servers[i]))
            ask(r, c->servers[i].id);
    }
}

void witness_advance(struct replica *r)
{
    struct witness *w = &r->witness;
    if (witness_is_retired(r) || !w->is_on)
        return;
    note_commit(w, replica_term_at(r, r->commit), max_u64(r->commit, r->applied));
    if (w->least_index > entries_last(&r->entries) && is_sole_voter(r)) {
        retire(r);
        return;
    }
    if (replica_is_leader(r))
        note_matches(r);
    if (w->is_asking)
        advance_question(r);
    if (w->is_silent)
        return;
    if (r->raft.current_term < w->spent_term)
        take_spent_term(r);
    else if ((w->is_asking || w->loss.is_open) && has_caught_up(r))
        w->is_asking = w->loss.is_open = false;
}

msec_t witness_next_timeout(const struct replica *r, msec_t engine_ms)
{
    const struct witness *w = &r->witness;
    return w->is_silent || (w->is_asking && w->ask_ms < engine_ms) ? w->ask_ms : engine_ms;
}

const struct replica_loss *replica_get_loss(const struct replica *r)
{
    return &r->witness.loss;
}
