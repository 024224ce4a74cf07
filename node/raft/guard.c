#include "guard.h"

void guard_switch_off(struct replica *r, unsigned guards)
{
    r->guards_off = guards;
}

/* Steps a message, an APPEND with only `n` of its entries from `offset` on. */
static void step_message(struct replica *r, uint64_t from, const struct message *m, unsigned offset,
                         unsigned n);

/* D7: a candidate keeps disrupt_leader and skip_pre_vote after a failed election. Its later
 * elections would depose healthy leaders forever. */
static void reset_candidate_flags(struct replica *r)
{
    if (r->raft.state != RAFT_CANDIDATE || !guard_is_on(r, GUARD_CANDIDATE))
        return;
    r->raft.candidate_state.disrupt_leader = false;
    r->raft.candidate_state.in_pre_vote = true;
}

/* D9: the leader considers a follower lost if it has not answered since the last timeout, even if
 * that timeout sent it nothing. The next entry then waits for a heartbeat. So the leader looks
 * further back. It still steps down one election timeout after its majority's last answer. */
static void widen_contact_window(struct replica *r)
{
    msec_t since = r->now - r->options.election_timeout_ms / 2;
    if (!replica_is_leader(r) || !guard_is_on(r, GUARD_CONTACT) ||
        replica_term_at(r, r->commit) != r->raft.current_term)
        return;
    if (since > 0 && (raft_time)since < r->raft.election_timer_start)
        r->raft.election_timer_start = (raft_time)since;
}

void guard_before_timeout(struct replica *r)
{
    reset_candidate_flags(r);
    widen_contact_window(r);
}

/* D6: a refused pre-vote echoes the candidate's term. So a candidate that is behind never learns
 * the higher term: with pre-vote, no other message tells it. */
void guard_outgoing(const struct replica *r, struct raft_message *m)
{
    struct raft_request_vote_result *v = &m->request_vote_result;
    if (m->type != RAFT_REQUEST_VOTE_RESULT || !guard_is_on(r, GUARD_PRE_VOTE_TERM))
        return;
    if (v->pre_vote && !v->vote_granted && r->raft.current_term > v->term)
        v->term = r->raft.current_term;
}

static bool is_from_leader(const struct message *m)
{
    return m->type == MESSAGE_APPEND || m->type == MESSAGE_SNAPSHOT;
}

/* D4: a rejection that is older than the acknowledged match makes the engine's next index
 * underflow, or sets it below match forever. */
static bool is_outdated_rejection(const struct replica *r, uint64_t from, const struct message *m)
{
    const struct raft_append_entries_result *a = &m->rm.append_entries_result;
    raft_index match;
    if (m->type != MESSAGE_APPEND_RESULT || a->rejected == 0 || !replica_is_leader(r) ||
        a->term != r->raft.current_term || raft_match_index(&r->raft, from, &match) != 0)
        return false;
    return a->rejected <= match || a->last_log_index < match;
}

/* Snapshots are useless during an install and right after it, because the leader's messages have
 * been queued meanwhile. The next answer tells the leader to send entries. If it no longer has
 * them, it sends another snapshot after the same delay. */
static bool is_needless_snapshot(const struct replica *r, const struct message *m)
{
    msec_t wait = r->options.election_timeout_ms * INSTALL_TIMEOUTS;
    return m->type == MESSAGE_SNAPSHOT && guard_is_on(r, GUARD_INSTALLING) &&
           (r->installing || (r->has_installed && r->now - r->installed_ms < wait));
}

static bool is_dropped(struct replica *r, uint64_t from, const struct message *m)
{
    /* The engine casts its state to a candidate's without a check. */
    if (m->type == MESSAGE_VOTE_RESULT && r->raft.state != RAFT_CANDIDATE &&
        guard_is_on(r, GUARD_LATE_VOTE))
        return true;
    if (is_needless_snapshot(r, m))
        return true;
    /* A term has only one leader, so this peer is faulty. The engine only asserts that. */
    if (is_from_leader(m) && m->term == r->raft.current_term && replica_is_leader(r))
        return true;
    if (!guard_is_on(r, GUARD_REJECTION) || !is_outdated_rejection(r, from, m))
        return false;
    witness_hear_rejection(r, from);
    return true;
}

/* D1: the engine answers a leader of an old term with rejected = 0 and an uninitialised index. That
 * leader may read this as an acknowledgement. Our own answer has only the term. */
static bool answers_stale(struct replica *r, uint64_t from, const struct message *m)
{
    if (!is_from_leader(m) || m->term >= r->raft.current_term || !guard_is_on(r, GUARD_STALE))
        return false;
    struct message stale = {.type = MESSAGE_STALE, .term = r->raft.current_term};
    replica_send(r, from, &stale);
    return true;
}

static void receive_stale(struct replica *r, uint64_t from, const struct message *m)
{
    if (m->term <= r->raft.current_term)
        return;
    struct message result = {.type = MESSAGE_APPEND_RESULT, .term = m->term};
    result.rm.type = RAFT_APPEND_ENTRIES_RESULT;
    result.rm.append_entries_result = (struct raft_append_entries_result){
        .version = 2, .term = m->term, .rejected = 1, .last_log_index = 0};
    step_message(r, from, &result, 0, 0);
}

/* D8: an append follows a trimmed entry whose term we no longer know. With prev = 0 the engine
 * skips the comparison and would append after our last entry. Otherwise it rejects forever, because
 * the leader's next index cannot fall below our acknowledgement. All entries up to the snapshot are
 * committed, so the leader has them too: an empty request anchored there is equivalent. */
static void rewrite_trimmed(const struct replica *r, struct message *m)
{
    struct raft_append_entries *a = &m->rm.append_entries;
    if (!guard_is_on(r, GUARD_TRIMMED) || r->installing || r->snapshot.index == 0 ||
        a->term < r->raft.current_term)
        return;
    bool follows_all = a->prev_log_index == 0 && r->entries.first == 1;
    if (a->prev_log_index >= r->snapshot.index || follows_all ||
        replica_term_at(r, a->prev_log_index) != 0)
        return;
    a->prev_log_index = r->snapshot.index;
    a->prev_log_term = r->snapshot.term;
    a->n_entries = 0;
}

/* D2, the older change: the engine keeps one uncommitted configuration. When a second one arrives,
 * the first is committed (a leader starts a change only then), and the engine must learn that
 * before it overwrites the first. */
static void confirm_older_change(struct replica *r, const struct message *m, unsigned offset)
{
    uint64_t older = r->raft.configuration_uncommitted_index;
    uint64_t index = m->rm.append_entries.prev_log_index + 1 + offset;
    const struct entry_slot *s = entries_get(&r->entries, older);
    if (older == 0 || older >= index || !s || s->type != REPLICA_CHANGE ||
        r->raft.state != RAFT_FOLLOWER || m->term != r->raft.current_term ||
        replica_term_at(r, index) == m->entries[offset].term)
        return;
    struct raft_event event = {.type = RAFT_CONFIGURATION};
    event.configuration.index = older;
    if (!configuration_decode(bytes_of(s->data, s->len), &event.configuration.conf)) {
        replica_die(r, "configuration of an entry", RAFT_NOMEM);
        return;
    }
    replica_step(r, &event);
}

/* D2: the engine records an uncommitted configuration under the first index of its batch. So each
 * configuration entry starts a step of its own. An empty request precedes it, which rolls back or
 * commits the earlier entries. */
static void step_append(struct replica *r, uint64_t from, const struct message *m)
{
    const struct raft_append_entries *a = &m->rm.append_entries;
    bool prefix_matches =
        a->prev_log_index == 0 || replica_term_at(r, a->prev_log_index) == a->prev_log_term;
    if (a->n_entries == 0 || !prefix_matches || !guard_is_on(r, GUARD_SPLIT)) {
        step_message(r, from, m, 0, a->n_entries);
        return;
    }
    for (unsigned at = 0, end; at < a->n_entries && !r->dead; at = end) {
        end = at + 1;
        while (end < a->n_entries && m->entries[end].type != REPLICA_CHANGE)
            end++;
        if (m->entries[at].type == REPLICA_CHANGE) {
            step_message(r, from, m, at, 0);
            replica_settle(r);
            if (!r->dead)
                confirm_older_change(r, m, at);
        }
        step_message(r, from, m, at, end - at);
        replica_settle(r);
    }
}

/* D5: a replica that is not a voter in its own configuration refuses to vote, and never forgets a
 * leader. If that configuration is outdated, a promotion from one to two voters waits forever. A
 * non-voter's vote is harmless: the candidate counts only the voters of its own configuration. */
static void step_vote(struct replica *r, uint64_t from, struct message *m)
{
    struct raft_server *self = NULL;
    for (unsigned i = 0; i < r->raft.configuration.n; i++) {
        if (r->raft.configuration.servers[i].id == r->options.id)
            self = &r->raft.configuration.servers[i];
    }
    if (!self || self->role == RAFT_VOTER || r->raft.state != RAFT_FOLLOWER ||
        !guard_is_on(r, GUARD_NON_VOTER)) {
        step_message(r, from, m, 0, 0);
        return;
    }
    if (!r->heard_leader || r->now - r->last_append > r->options.election_timeout_ms)
        m->rm.request_vote.disrupt_leader = true;
    int role = self->role;
    self->role = RAFT_VOTER;
    step_message(r, from, m, 0, 0);
    self->role = role; /* a vote changes no configuration */
}

/* The follower with the longer log may time out first, and be refused because the other follower
 * still has a leader. The other's vote request shows that it has lost that leader too. It cannot
 * win, so this replica retries at once, without another election timeout. */
static void retry_election_if_ahead(struct replica *r, const struct raft_request_vote *theirs)
{
    struct raft *e = &r->raft;
    if (e->state != RAFT_CANDIDATE || !e->candidate_state.in_pre_vote || !theirs->pre_vote)
        return;
    uint64_t term = replica_term_at(r, e->last_stored);
    raft_time wait = e->candidate_state.randomized_election_timeout;
    bool is_ahead = term != theirs->last_log_term ? term > theirs->last_log_term
                                                  : e->last_stored > theirs->last_log_index;
    if (is_ahead && (raft_time)r->now >= wait)
        e->election_timer_start = (raft_time)r->now - wait;
}

void guard_receive(struct replica *r, uint64_t from, struct message *m)
{
    if (m->type == MESSAGE_STALE) {
        receive_stale(r, from, m);
        return;
    }
    if (is_from_leader(m) && m->term >= r->raft.current_term) {
        r->last_append = r->now;
        r->heard_leader = true;
        if (m->type == MESSAGE_APPEND)
            age_heard(&r->age, m->rm.append_entries.leader_commit, r->now);
    }
    if (answers_stale(r, from, m) || is_dropped(r, from, m))
        return;
    if (m->type == MESSAGE_APPEND) {
        rewrite_trimmed(r, m);
        step_append(r, from, m);
    } else if (m->type == MESSAGE_VOTE) {
        struct message request = *m;
        if (!witness_allows_vote(r, &m->rm.request_vote)) /* the engine refuses an empty log */
            request.rm.request_vote.last_log_index = request.rm.request_vote.last_log_term = 0;
        step_vote(r, from, &request);
        retry_election_if_ahead(r, &m->rm.request_vote);
    } else {
        step_message(r, from, m, 0, 0);
    }
}

/* Copies the data into a block that the engine can take for the entries' batch. */
static bool fill_entries(struct replica *r, const struct message *m, unsigned offset, unsigned n,
                         struct raft_append_entries *a)
{
    size_t size = 0;
    for (unsigned i = 0; i < n; i++)
        size += m->entries[offset + i].data.len;
    struct raft_entry *list = arena_zalloc(&r->arena, n * sizeof *list);
    struct entry_block *block = entry_block_new(size);
    if (!list || !block) {
        entry_block_unref(entry_block_ref(block));
        return false;
    }
    uint8_t *p = (uint8_t *)block->data;
    for (unsigned i = 0; i < n; i++) {
        const struct message_entry *e = &m->entries[offset + i];
        list[i] = (struct raft_entry){.term = e->term,
                                      .type = (enum raft_entry_type)e->type,
                                      .buf = {.base = p, .len = e->data.len},
                                      .batch = block};
        if (e->data.len)
            memcpy(p, e->data.data, e->data.len);
        p += e->data.len;
    }
    a->entries = list;
    r->step_block = block;
    return true;
}

static void trim_append(const struct message *m, unsigned offset, unsigned n,
                        struct raft_append_entries *a)
{
    if (offset > 0) {
        a->prev_log_index += offset;
        a->prev_log_term = m->entries[offset - 1].term;
    }
    a->n_entries = n;
    a->entries = NULL;
}

static bool fill_snapshot(const struct message *m, struct raft_install_snapshot *s)
{
    if (!configuration_decode(m->conf, &s->conf))
        return false;
    /* The engine expects to own the snapshot's data, but the state is transferred separately. */
    s->data.len = 1;
    s->data.base = raft_malloc(s->data.len);
    if (!s->data.base)
        raft_configuration_close(&s->conf);
    return s->data.base != NULL;
}

static void step_message(struct replica *r, uint64_t from, const struct message *m, unsigned offset,
                         unsigned n)
{
    struct raft_message rm = m->rm;
    char address[REPLICA_ADDRESS_SIZE];
    replica_address(from, address);
    rm.server_id = from;
    rm.server_address = address;
    bool ok = true;
    if (m->type == MESSAGE_APPEND) {
        /* An earlier part of this message may have led to a newer term. */
        if (r->raft.current_term > m->term && offset > 0)
            return;
        trim_append(m, offset, n, &rm.append_entries);
        ok = n == 0 || fill_entries(r, m, offset, n, &rm.append_entries);
    } else if (m->type == MESSAGE_SNAPSHOT) {
        ok = fill_snapshot(m, &rm.install_snapshot);
    }
    if (!ok)
        return; /* out of memory: as if the message were lost */
    struct raft_event event = {.type = RAFT_RECEIVE};
    event.receive.message = &rm;
    replica_step(r, &event);
}
