#include "node_rig.h"

#include <profiles/split.h>
#include <proto/batch_clock.h>

#include <stdio.h>
#include <stdlib.h>

static const msec_t NOON_MS = INT64_C(1798200000000);

struct rig rig;

static void post(node_id node, struct mail *m)
{
    mails_push(&rig.nodes[node].events[m->loop], m);
}

static void restore_writes(struct replica *r)
{
    struct batch *spare = NULL, *b = batch_take(&spare);
    batch_begin_entry(b, NOON_MS);
    batch_add_own(b, &(struct command){.type = COMMAND_WATCH_STOP, .name = bytes_of_str("nobody")});
    for (unsigned i = 0; i < rig.n_stored; i++) {
        struct replica_entry e = {2 + i, 1, REPLICA_COMMAND, buf_bytes(&b->entry)};
        assert_int_equal(replica_restore(r, &e, NULL), ERR_OK);
    }
    batch_free(b);
}

static void open_replica(struct rig_node *n, struct mail *m)
{
    struct opening *o = m->opening;
    struct state_options options = {.slots = &rig.slots, .shard = m->shard};
    struct replica_entry first = {1, 1, REPLICA_CHANGE, buf_bytes(&o->first_entry)};
    struct replica_persisted disk = {.term = 1, .applied = rig.has_new_index};
    struct store *store;
    struct error err;
    assert_int_equal(store_open(&(struct store_options){.shard = m->shard}, &store, &err), ERR_OK);
    assert_int_equal(state_open(&options, store, NULL, &m->state, &err), ERR_OK);
    assert_int_equal(replica_open(&o->options, &disk, &o->replica, &err), ERR_OK);
    assert_int_equal(replica_restore(o->replica, &first, &err), ERR_OK);
    restore_writes(o->replica);
    m->state->is_index_rebuilt = rig.has_new_index;
    m->state->applied = disk.applied;
    n->states[m->shard] = m->state;
}

static bool copy_row(void *store, struct bytes key, struct bytes value)
{
    store_put(store, key, value);
    return true;
}

static void found_child(struct rig_node *n, struct mail *m)
{
    struct opening *o = m->opening;
    uint64_t at = split_first_index(o->origin.split);
    struct state_options options = {.slots = &rig.slots, .shard = m->shard};
    struct replica_persisted disk = {
        .term = 1, .snapshot = {at, 1, at, buf_bytes(&o->first_entry)}, .applied = at};
    struct store *store;
    struct error err;
    m->code = n->fetched ? ERR_OK : ERR_NOT_FOUND;
    if (!n->fetched)
        return;
    assert_int_equal(store_open(&(struct store_options){.shard = m->shard}, &store, &err), ERR_OK);
    store_scan(n->fetched->store, bytes_of(NULL, 0), copy_row, store);
    machine_mirror_begin(store, o->origin.split, o->origin.parent, n->fetched->applied);
    store_freeze(store, at);
    assert_int_equal(store_write_frozen(store, &err), ERR_OK);
    store_release_frozen(store);
    assert_int_equal(state_open(&options, store, NULL, &m->state, &err), ERR_OK);
    assert_int_equal(replica_open(&o->options, &disk, &o->replica, &err), ERR_OK);
    state_close(n->states[m->shard]);
    n->states[m->shard] = m->state;
    n->fetched = NULL;
}

static void keep_entries(struct rig_node *n, const struct replica_write *w)
{
    for (const struct replica_entry *e = w->entries; e < w->entries + w->n_entries; e++) {
        buf_put_u64(&n->log, e->index);
        buf_put_bytes(&n->log, e->type == REPLICA_COMMAND ? e->data : bytes_of(NULL, 0));
    }
}

static void load_entry(const struct rig_node *n, struct mail *m)
{
    m->entries = calloc(1, sizeof *m->entries);
    m->n = 1;
    for (struct reader r = reader_of(buf_bytes(&n->log)); reader_left(&r) > 0;) {
        uint64_t index = reader_u64(&r);
        struct bytes data = reader_bytes(&r);
        if (index == m->number)
            *m->entries =
                (struct replica_entry){index, 1, REPLICA_COMMAND, arena_copy(&rig.arena, data)};
    }
}

/* Only shard 0 can be a parent, and a child has one replica. False: it is no job of a split. */
static bool do_split_job(struct rig_node *n, struct mail *m)
{
    bool is_child = m->shard >= rig.slots.n_shards; /* its indexes are beyond its parent's */
    if (m->kind == MAIL_WRITE && (m->shard == 0 || is_child) && m->write.n_entries > 0)
        keep_entries(n, &m->write);
    if (m->kind == MAIL_OPEN && m->opening->origin.split) {
        found_child(n, m);
    } else if (m->kind == MAIL_LOAD && (m->envelope.type == MESSAGE_RELAY || is_child)) {
        load_entry(n, m);
    } else if (m->kind == MAIL_FETCH && m->source != m->shard) {
        n->fetched = rig.nodes[m->node].states[m->source];
        m->number = n->fetched->applied;
    } else if (m->kind == MAIL_FIND_FOREIGN) {
        struct machine_options o = {
            .store = n->states[m->shard]->store, .map = &rig.slots, .shard = m->shard};
        m->flag = machine_find_foreign(&o, &m->place, &m->bytes);
    } else {
        return false;
    }
    return true;
}

static void do_job(struct rig_node *n, struct mail *m)
{
    if (m->kind == MAIL_CHECK) {
        struct reply r = {.status = REPLY_OK, .cursor = m->number, .content = bytes_of_str("sums")};
        reply_encode(&r, &m->bytes);
        return;
    }
    if (do_split_job(n, m))
        return;
    m->code = n->results[m->kind];
    m->flag = true;
    m->index_code = n->index_code;
    m->work_us = n->work_us;
    if (m->kind == MAIL_OPEN && m->code == ERR_OK)
        open_replica(n, m);
    else if (m->kind == MAIL_APPLY)
        m->code = state_apply_all(m->state, m->committed, m->error);
    else if (m->kind == MAIL_CHECKPOINT && m->code == ERR_OK)
        m->code = store_write_frozen(m->state->store, NULL);
}

static void count_bundle(struct rig_counts *counts, struct bytes message)
{
    struct envelope e;
    struct bundle_item item;
    if (envelope_decode(message, &e, NULL) != ERR_OK || e.type != MESSAGE_PEER)
        return;
    struct reader r = reader_of(e.body);
    (void)reader_u16(&r);
    counts->bundles++;
    while (bundle_next_item(&r, &item))
        counts->raft_items += item.type == BUNDLE_RAFT;
}

static bool is_lost(node_id from, node_id to, const struct mail *m)
{
    struct envelope e;
    if (to > RIG_NODES || rig.nodes[from].is_cut_off || rig.nodes[to].is_cut_off)
        return true;
    return rig.loses_hello_replies && envelope_decode(buf_bytes(&m->bytes), &e, NULL) == ERR_OK &&
           e.type == MESSAGE_HELLO_REPLY;
}

/* A connection has the number of its node; 0 is the test's. */
static void transmit(node_id from, struct mail *m)
{
    node_id to = m->kind == MAIL_SEND ? m->node : (node_id)m->peer.id;
    if (to == 0) {
        mails_push(&rig.answers, m);
    } else if (is_lost(from, to, m)) {
        mail_free(m);
    } else {
        count_bundle(&rig.nodes[to].counts, buf_bytes(&m->bytes));
        m->kind = m->kind == MAIL_SEND ? MAIL_REQUEST : MAIL_LINK_REPLY;
        m->peer.id = m->node = from;
        m->loop = 0;
        post(to, m);
    }
}

static void perform(node_id id, struct mails *list)
{
    struct rig_node *n = &rig.nodes[id];
    for (struct mail *m; (m = mails_pop(list));) {
        n->counts.made[m->kind] += list != &n->held;
        if (m->kind < MAIL_ANSWER) {
            post(id, m);
        } else if (m->kind <= MAIL_SEND) {
            transmit(id, m);
        } else if (m->kind < MAIL_WRITE || m->kind > MAIL_FETCH) {
            mail_free(m);
        } else if (n->holds[m->kind]) {
            mails_push(&n->held, m);
        } else {
            do_job(n, m);
            post(id, m);
        }
    }
}

static bool step(node_id id, uint16_t loop)
{
    struct rig_node *n = &rig.nodes[id];
    struct effects out = {0};
    struct node_time now = {rig.now * 1000, NOON_MS + rig.now, n->asleep_ms};
    if (n->is_stalled[loop] || (!n->events[loop].first && n->due[loop] > rig.now))
        return false;
    n->due[loop] = node_step(n->core, loop, &n->events[loop], now, &out);
    assert_null(out.fatal);
    n->counts.records += out.log.first != NULL;
    perform(id, &out.network);
    perform(id, &out.log);
    perform(id, &out.work);
    perform(id, &out.loops);
    return true;
}

void rig_run(msec_t ms)
{
    unsigned rounds = 0;
    for (msec_t end = rig.now + ms;;) {
        bool is_busy = false;
        for (unsigned i = 0; i < RIG_NODES * rig.n_loops; i++)
            is_busy |= step((node_id)(1 + i % RIG_NODES), (uint16_t)(i / RIG_NODES));
        rounds = is_busy ? rounds + 1 : 0;
        assert_true(rounds < 1000);
        if (!is_busy && rig.now == end)
            return;
        rig.now += !is_busy;
    }
}

void rig_reset_counts(void)
{
    for (node_id id = 1; id <= RIG_NODES; id++)
        rig.nodes[id].counts = (struct rig_counts){.records = 0};
}

void rig_release(node_id node)
{
    memset(rig.nodes[node].holds, 0, sizeof rig.nodes[node].holds);
    perform(node, &rig.nodes[node].held);
    rig_run(0);
}

void rig_pass(node_id node, enum mail_kind kind)
{
    struct rig_node *n = &rig.nodes[node];
    struct mails held = {0};
    bool was_held = n->holds[kind];
    mails_append(&held, &n->held);
    n->holds[kind] = false;
    struct rig_counts counts = n->counts; /* these jobs were counted when they were made */
    perform(node, &held);
    n->counts = counts;
    n->holds[kind] = was_held;
    rig_run(0);
}

static void found_earlier(struct members *m, uint32_t rules)
{
    m->state = MEMBERS_FOUNDER;
    m->rules = rules;
    for (size_t i = 0; i < m->n; i++)
        m->list[i].founder = members_self(m)->folder;
}

static void make_nodes(unsigned n_shards, unsigned n_replicas, uint16_t n_loops, uint32_t rules,
                       const struct node_limits *limits)
{
    char text[600];
    struct error err;
    struct members members;
    (void)snprintf(text, sizeof text,
                   "cluster: rig\ndata: ./data\nshards: %u\nreplicas: %u\nsecurity: none\nnodes:\n"
                   "  - {id: 1, listen: 'tcp://127.0.0.1:7101'}\n"
                   "  - {id: 2, listen: 'tcp://127.0.0.1:7102'}\n"
                   "  - {id: 3, listen: 'tcp://127.0.0.1:7103'}\n"
                   "routers: [{id: 1, listen: 'tcp://127.0.0.1:7001'}]\ntimezone: UTC\n"
                   "identities: [{name: member, limit: 1}]\nevents: {order: {keep_days: 30, "
                   "metrics: [count]}}\n"
                   "limits: {scrub_seconds: 600}\n",
                   n_shards, n_replicas);
    memset(&rig, 0, sizeof rig);
    if (cluster_config_parse("rig.yml", bytes_of_str(text), &rig.config, &err) != ERR_OK)
        fail_msg("%s", err.msg);
    cluster_map_init(&rig.slots, rig.config);
    arena_init(&rig.arena, 0);
    rig.n_loops = n_loops;
    rig.now = 1000;
    for (node_id id = 1; id <= RIG_NODES; id++) {
        members_init(&members, &rig.slots, id, 7);
        if (rules >= RULES_SERVED)
            members.list[0].newest_rules = rules;
        else
            found_earlier(&members, rules);
        rig.nodes[id].core = node_open(&(struct node_options){
            .config = rig.config,
            .slots = &rig.slots,
            .members = &members,
            .n_loops = n_loops,
            .limits = limits ? *limits : node_limits_of(rig.config, RIG_MEMORY_BYTES)});
    }
}

static void settle(void)
{
    rig_run(10000);
    for (shard_id i = 0; i < rig.slots.n_shards; i++)
        assert_true(rig_status(rig.slots.shards[i].holders[0].node, i).is_leader);
    rig_reset_counts();
}

void rig_open(unsigned n_shards, unsigned n_replicas, uint16_t n_loops)
{
    rig_open_with_rules(n_shards, n_replicas, n_loops, RULES_NEWEST);
}

void rig_open_with_rules(unsigned n_shards, unsigned n_replicas, uint16_t n_loops, uint32_t rules)
{
    make_nodes(n_shards, n_replicas, n_loops, rules, NULL);
    settle();
}

void rig_open_with_limits(unsigned n_shards, unsigned n_replicas, struct node_limits limits)
{
    make_nodes(n_shards, n_replicas, 2, RULES_NEWEST, &limits);
    settle();
}

void rig_open_without_time(void)
{
    make_nodes(1, 3, 1, RULES_NEWEST, NULL);
    rig.loses_hello_replies = true;
    settle();
}

void rig_open_with_log(struct node_limits limits, unsigned n_writes, node_id slow)
{
    make_nodes(1, 3, 2, RULES_NEWEST, &limits);
    rig.n_stored = n_writes;
    rig.nodes[slow].holds[MAIL_APPLY] = true;
    settle();
}

void rig_open_with_new_index(struct node_limits limits, unsigned n_writes)
{
    make_nodes(1, 3, 2, RULES_NEWEST, &limits);
    rig.n_stored = n_writes;
    rig.has_new_index = true;
    settle();
}

int rig_close(void **state)
{
    (void)state;
    for (struct rig_node *n = &rig.nodes[1]; n <= &rig.nodes[RIG_NODES]; n++) {
        node_close(n->core);
        mails_free(&n->held);
        buf_free(&n->log);
        for (size_t i = 0; i < RIG_LOOPS_MAX; i++)
            mails_free(&n->events[i]);
        for (size_t i = 0; i < RIG_SHARDS_MAX; i++)
            state_close(n->states[i]);
    }
    mails_free(&rig.answers);
    arena_close(&rig.arena);
    cluster_config_close(rig.config);
    return 0;
}

void rig_send(node_id node, shard_id shard, uint16_t flags, struct command c)
{
    rig_send_with_clock(node, shard, flags, c, command_is_read(c.type) ? 0 : 1);
}

void rig_send_with_clock(node_id node, shard_id shard, uint16_t flags, struct command c,
                         msec_t clock_ms)
{
    struct mail *m = mail_new(MAIL_REQUEST);
    struct envelope e = {.type = command_is_watch(c.type)  ? MESSAGE_SHARD_WATCH
                                 : command_is_read(c.type) ? MESSAGE_SHARD_READ
                                                           : MESSAGE_SHARD_WRITE,
                         .shard = shard,
                         .flags = flags,
                         .items = 1};
    (void)envelope_begin(&m->bytes);
    command_encode(&c, &m->bytes);
    batch_clock_put(&m->bytes, clock_ms);
    envelope_finish(&m->bytes, 0, &e);
    post(node, m);
}

void rig_write(node_id node, shard_id shard)
{
    rig_send(node, shard, 0,
             (struct command){.type = COMMAND_WATCH_STOP, .name = bytes_of_str("nobody")});
}

struct rig_answer rig_answer(void)
{
    struct mail *m = mails_pop(&rig.answers);
    struct envelope e;
    struct reply *reply;
    struct error err;
    size_t n;
    if (!m)
        return (struct rig_answer){.code = ERR_NOT_FOUND};
    struct bytes message = arena_copy(&rig.arena, buf_bytes(&m->bytes));
    mail_free(m);
    assert_int_equal(envelope_decode(message, &e, &err), ERR_OK);
    if (e.type == MESSAGE_ERROR)
        return (struct rig_answer){.code = wire_error_decode(e.body, &err)};
    assert_int_equal(reply_decode(e.body, 1, &rig.arena, &reply, &n, &err), ERR_OK);
    return (struct rig_answer){
        .age_ms = e.flags, .clock_ms = batch_clock_take(&e.body), .reply = *reply};
}

Oneid__V1__StatusReplica rig_status(node_id node, shard_id shard)
{
    static struct shard_report report;
    assert_true(board_read_report(node_board(rig.nodes[node].core), shard, rig.now, &report));
    return report.status;
}
