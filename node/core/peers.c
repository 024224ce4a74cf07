#include "peers.h"

#include <base/hash.h>
#include <cluster/old_models.h>
#include <core/membership/hello.h>
#include <oneid/v1/cluster.pb-c.h>

#include <stdio.h>

enum { HELLO_MS = 1000, HELLO_AT_START_MS = 100, COMPLAIN_MS = 5000, FOREIGN_MS = 60000 };

void peers_init(struct peers *p, struct turn *t, const struct members *members)
{
    *p = (struct peers){
        .turn = t, .members = *members, .is_forming = members->state == MEMBERS_FORMING};
    clocks_init(&p->clocks);
    board_put_members(t->board, members);
    t->board->rules = members->rules;
}

void peers_close(struct peers *p)
{
    mails_free(&p->recording);
}

/* A node that forgot what it said could agree to two groups of founders. */
static bool may_speak(const struct peers *p)
{
    return !p->members.is_unsaved && p->n_saving == 0;
}

bool peers_are_formed(const struct peers *p)
{
    return p->members.state != MEMBERS_FORMING && may_speak(p);
}

/* --- links --- */

/* The cluster file takes precedence over the map. NULL: neither names the node. */
static const char *endpoint_of(const struct turn *t, node_id node)
{
    const struct cluster_config *c = t->board->config;
    for (size_t i = 0; i < c->n_nodes; i++) {
        if (c->nodes[i].id == node)
            return c->nodes[i].listen;
    }
    const struct map_node *of = t->map ? cluster_map_node(t->map, node) : NULL;
    return of ? of->listen : NULL;
}

/* After missed maps, a known node may have a new endpoint.
 * @log too_many_nodes: This process has seen 256 nodes and cannot connect to another. Action:
 * Restart it. */
static void keep_links(struct peers *p)
{
    struct turn *t = p->turn;
    for (size_t i = 0; t->map && i < t->map->n_nodes; i++) {
        if (!members_add(&p->members, t->map->nodes[i].id))
            log_event(t->board->log, LOG_LEVEL_ERROR, "too_many_nodes",
                      "node=%u text=\"too many nodes came and went; restart this node\"",
                      t->map->nodes[i].id);
    }
    for (size_t i = 1; i < p->members.n; i++) {
        const char *endpoint = endpoint_of(t, p->members.list[i].node);
        uint64_t link = endpoint ? hash64(bytes_of_str(endpoint)) | 1 : 0;
        if (p->links[i] == link)
            continue;
        p->links[i] = link;
        struct mail *m = turn_emit(t, endpoint ? MAIL_OPEN_LINK : MAIL_CLOSE_LINK, 0);
        m->node = p->members.list[i].node;
        if (endpoint)
            buf_put(&m->bytes, endpoint, strlen(endpoint) + 1);
    }
}

/* --- hellos --- */

static void agree_on_time(struct peers *p)
{
    struct turn *t = p->turn;
    const struct cluster_map *map = t->map ? t->map : t->board->slots;
    node_id nodes[CLUSTER_NODES_MAX];
    for (size_t i = 0; i < map->n_nodes; i++)
        nodes[i] = map->nodes[i].id;
    clocks_hear(&p->clocks, t->board->node, p->wall_ms, t->now, t->now);
    if (clocks_agree(&p->clocks, nodes, map->n_nodes, t->now))
        t->board->time_ahead = p->clocks.ahead_ms;
}

static void list_settled(const struct turn *t, struct hello *g)
{
    g->n_settled = 0;
    for (shard_id i = 0; t->map && i < cluster_map_groups(t->map); i++) {
        const struct map_shard *place = &t->map->shards[i];
        const struct board_shard *own = &t->board->shards[i];
        if (place->is_moving && own->is_leader && own->settled == place->changed)
            g->settled[g->n_settled++] = (struct hello_settled){i, place->changed};
    }
}

static struct buf hello_message(const struct peers *p)
{
    struct buf hello = {0}, message = {0};
    struct hello g;
    members_put_hello(&p->members, &hello);
    g.rules = p->members.rules;
    g.members = buf_bytes(&hello);
    g.epoch = p->turn->epoch;
    g.wall_ms = p->wall_ms;
    list_settled(p->turn, &g);
    g.split = board_split_end(p->turn->board);
    if (!p->turn->map || g.split.id != p->turn->map->splits.id)
        g.split = (struct split_end){0};
    g.tables_oldest = members_self(&p->members)->tables_oldest;
    g.tables_newest = members_self(&p->members)->tables_newest;
    (void)envelope_begin(&message);
    hello_encode(&g, &message);
    buf_free(&hello);
    return message;
}

/* A hello's `items` are the newest rules that its sender supports. */
static uint32_t hello_items(const struct peers *p)
{
    return members_self(&p->members)->newest_rules;
}

/* The request id is the time, so a reply shows when it was asked for. */
static void send_to(struct peers *p, node_id node, enum message_type type, struct buf message)
{
    struct envelope e = {.type = type,
                         .request_id = (uint64_t)p->turn->now,
                         .items = type == MESSAGE_HELLO ? hello_items(p) : 0};
    turn_forward(p->turn, MAIL_SEND, mail_to_node(node, &e, &message));
}

static void send_hellos(struct peers *p)
{
    struct turn *t = p->turn;
    keep_links(p);
    agree_on_time(p);
    for (size_t i = 1; i < p->members.n && may_speak(p); i++) {
        if (p->links[i])
            send_to(p, p->members.list[i].node, MESSAGE_HELLO, hello_message(p));
    }
    p->epoch = t->epoch;
    p->ended_split = t->board->ended_split;
    p->hello_ms =
        turn_tick_at(t, t->now + (t->map && p->clocks.is_agreed ? HELLO_MS : HELLO_AT_START_MS));
}

static enum error_code compare_rules(struct peers *p, const struct mail *m, const struct hello *g,
                                     struct error *err)
{
    if (m->envelope.items < p->members.rules)
        return error_set(err, ERR_MISMATCH,
                         "node %u supports rules up to %u, and the cluster has %u: start it with "
                         "the new release",
                         m->node, m->envelope.items, p->members.rules);
    char who[16];
    (void)snprintf(who, sizeof who, "node %u", m->node);
    return rules_check(g->rules, who, err);
}

/* A node whose release is too old counts as unknown, so that no group adds it.
 * @log rules_mismatch: A node or this router lacks the cluster's rules. Action: Start it with the
 * new release. */
static enum error_code check_rules(struct peers *p, const struct mail *m, const struct hello *g,
                                   struct error *err)
{
    if (compare_rules(p, m, g, err) == ERR_OK)
        return ERR_OK;
    struct member *sender = members_find(&p->members, m->node);
    bool is_forming = p->members.state == MEMBERS_FORMING;
    if (is_forming && g->rules > p->members.rules)
        turn_fatal(p->turn, 0, "start_failed", err, false);
    else
        log_event(p->turn->board->log, LOG_LEVEL_WARN, "rules_mismatch", "text=\"%s\"", err->msg);
    if (!is_forming && sender && sender != members_self(&p->members)) {
        sender->folder = 0;
        board_put_members(p->turn->board, &p->members);
    }
    return ERR_MISMATCH;
}

static void learn(struct peers *p, const struct mail *m, const struct hello *g)
{
    struct turn *t = p->turn;
    node_id from = m->node;
    struct buf request = {0};
    struct member *sender = members_find(&p->members, from);
    sender->newest_rules = m->envelope.items;
    sender->has_map = g->epoch > 0;
    sender->heard_ms = t->now;
    bool has_tables_news = sender->tables_newest != g->tables_newest;
    sender->tables_oldest = g->tables_oldest;
    sender->tables_newest = g->tables_newest;
    p->newest_epoch = g->epoch > p->newest_epoch ? g->epoch : p->newest_epoch;
    members_raise_rules(&p->members, g->rules);
    board_put_members(t->board, &p->members);
    board_hear_of_tables(t->board, g->tables_oldest, g->tables_newest);
    if (has_tables_news)
        t->board->tables_news++;
    if (m->envelope.type == MESSAGE_HELLO_REPLY && m->envelope.request_id <= (uint64_t)t->now)
        clocks_hear(&p->clocks, from, g->wall_ms, (msec_t)m->envelope.request_id, t->now);
    if (!p->clocks.is_agreed)
        agree_on_time(p);
    for (const struct hello_settled *s = g->settled; s < g->settled + g->n_settled; s++) {
        if (s->shard < t->board->n_groups && s->changed > t->board->shards[s->shard].settled)
            t->board->shards[s->shard].settled = s->changed;
    }
    if (t->map && g->split.id == t->map->splits.id)
        board_put_split_end(t->board, g->split);
    if (g->epoch > t->epoch && peers_are_formed(p)) {
        (void)envelope_begin(&request);
        send_to(p, from, MESSAGE_MAP_REQUEST, request);
    }
}

/* Folder numbers come from clocks. A reply to a later hello overrules their order. */
static enum error_code take_members(struct peers *p, const struct mail *m, struct bytes hello,
                                    struct error *err)
{
    const struct member *sender = members_find(&p->members, m->node);
    node_id from;
    if (!sender)
        return members_hear(&p->members, hello, false, &from, err);
    msec_t *folder_ms = &p->folder_ms[sender - p->members.list];
    folder_id known = sender->folder;
    bool is_current =
        m->envelope.type == MESSAGE_HELLO_REPLY && m->envelope.request_id > (uint64_t)*folder_ms;
    enum error_code rc = members_hear(&p->members, hello, is_current, &from, err);
    if (sender->folder != known)
        *folder_ms = p->turn->now;
    return rc;
}

static enum error_code take_hello(struct peers *p, const struct mail *m, struct error *err)
{
    struct hello g;
    enum error_code rc = hello_decode(m->envelope.body, &g, err);
    if (rc != ERR_OK)
        return rc;
    if (members_hello_node(g.members) != m->node)
        return error_set(err, ERR_DENIED, "a node may only send its own hello");
    rc = check_rules(p, m, &g, err);
    if (rc == ERR_OK)
        rc = take_members(p, m, g.members, err);
    if (rc == ERR_OK && members_find(&p->members, m->node))
        learn(p, m, &g);
    return rc;
}

/* False: the hello is not foreign. A formed node's reply makes an empty folder join, so that is no
 * cause for complaint.
 * @log generation_differs: This process and that node are not of the same restore, a founder has an
 * empty folder, or the node belongs to a rehearsal. Action: See the text. */
static bool refuse_foreign(struct peers *p, const struct mail *m)
{
    struct turn *t = p->turn;
    struct hello g;
    struct error why;
    node_id from;
    if (hello_decode(m->envelope.body, &g, NULL) != ERR_OK ||
        members_hello_node(g.members) != m->node)
        return false;
    enum member_foreign foreign = members_foreign(&p->members, g.members);
    if (foreign == FOREIGN_NOT)
        return false;
    (void)members_hear(&p->members, g.members, false, &from, &why);
    board_put_members(t->board, &p->members);
    if (foreign == FOREIGN_EMPTY && p->members.state != MEMBERS_FORMING)
        return true;
    const struct member *sender = members_find(&p->members, m->node);
    msec_t *next_ms = &p->foreign_ms[sender ? sender - p->members.list : 0];
    t->board->refused++;
    if (t->now >= *next_ms) {
        log_event(t->board->log, LOG_LEVEL_ERROR, "generation_differs", "node=%u text=\"%s\"",
                  m->node, why.msg);
        *next_ms = t->now + (p->is_forming ? COMPLAIN_MS : FOREIGN_MS);
    }
    return true;
}

/* @log release_refused: That node or a router runs release 0.5 or older, and cannot work with this
 * one. Action: Stop all processes, start the new release everywhere, and run `oneidctl upgrade`. */
void peers_refuse_release(struct turn *t, const char *who, msec_t *next_ms, struct error *why)
{
    (void)error_set(why, ERR_MISMATCH,
                    "%s runs release 0.5 or older, which cannot work with later nodes: stop all "
                    "processes, and start the new release everywhere",
                    who);
    t->board->refused++;
    if (t->now < *next_ms)
        return;
    log_event(t->board->log, LOG_LEVEL_ERROR, "release_refused", "text=\"%s\"", why->msg);
    *next_ms = t->now + FOREIGN_MS;
}

/* False: the release is not too old. Such a node counts as unknown, so that no group adds it. */
static bool refuse_release(struct peers *p, const struct mail *m)
{
    struct hello g;
    struct error why;
    char who[16];
    if (m->envelope.items >= RULES_SERVED || hello_decode(m->envelope.body, &g, NULL) != ERR_OK)
        return false;
    struct member *sender = members_find(&p->members, m->node);
    if (sender && sender != members_self(&p->members)) {
        sender->newest_rules = 0;
        sender->folder = 0;
        sender->agrees = false;
        board_put_members(p->turn->board, &p->members);
    }
    (void)snprintf(who, sizeof who, "node %u", m->node);
    peers_refuse_release(p->turn, who, &p->foreign_ms[sender ? sender - p->members.list : 0], &why);
    return true;
}

bool peers_admit(struct peers *p, node_id node)
{
    /* A forming node has no replicas yet, and a founder's messages may overtake its hello. */
    if (p->members.rules >= RULES_SERVED || p->members.state == MEMBERS_FORMING)
        return true;
    const struct member *sender = members_find(&p->members, node);
    return sender && sender->newest_rules >= RULES_SERVED;
}

/* @log hello_refused: A node that is forming the cluster got a greeting that does not fit. Action:
 * See the text. */
void peers_hear(struct peers *p, const struct mail *m)
{
    struct turn *t = p->turn;
    struct error err;
    if (!refuse_foreign(p, m) && !refuse_release(p, m) && take_hello(p, m, &err) != ERR_OK) {
        t->board->refused++;
        if (p->members.state == MEMBERS_FORMING)
            log_event(t->board->log, LOG_LEVEL_WARN, "hello_refused", "text=\"%s\"", err.msg);
    }
    if (m->envelope.type != MESSAGE_HELLO || !may_speak(p))
        return;
    struct buf message = hello_message(p);
    struct envelope e = {.type = MESSAGE_HELLO_REPLY,
                         .epoch = t->epoch,
                         .request_id = m->envelope.request_id,
                         .items = hello_items(p)};
    turn_forward(t, MAIL_ANSWER, mail_answer(&m->peer, &e, &message));
}

/* --- newer rules --- */

void peers_record_rules(struct peers *p, struct mail *request)
{
    struct turn *t = p->turn;
    struct error err;
    arena_reset(&t->scratch);
    const Oneid__V1__RecordRules *asked = generated_unpack(
        &oneid__v1__record_rules__descriptor, request->envelope.body, &t->scratch, &err);
    if (!asked || rules_check(asked->rules, "the request", &err) != ERR_OK) {
        turn_refuse(t, request, err.code, err.msg);
    } else if (t->board->disk_full) {
        turn_refuse(t, request, ERR_DISK_FULL, "the node's disk is full");
    } else {
        members_raise_rules(&p->members, asked->rules);
        mails_push(&p->recording, request);
    }
}

/* --- founding --- */

/* @log cluster_file_differs: In a new cluster, that node's file has other nodes, node order, shards
 * or replicas. Action: Make the files equal.
 * @log waiting_for_node: A new cluster waits for that node. `heard=1`: it is up and waits too.
 * Action: Start it. */
static void log_missing_nodes(const struct peers *p)
{
    const struct board *b = p->turn->board;
    for (const struct member *m = p->members.list; m < p->members.list + p->members.n; m++) {
        if (!members_waits_for(&p->members, m) || m->foreign)
            continue;
        if (m->differs)
            log_event(b->log, LOG_LEVEL_ERROR, "cluster_file_differs",
                      "node=%u text=\"its cluster file names other nodes, shards or replicas than "
                      "%s: a new cluster begins when all have the same\"",
                      m->node, b->config->path);
        else
            log_event(b->log, LOG_LEVEL_WARN, "waiting_for_node",
                      "node=%u heard=%d text=\"a new cluster begins when all its nodes are there\"",
                      m->node, m->folder != 0);
    }
}

/* Shard 0 would refuse the first schema, and the cluster would never serve. The folder stays
 * unfounded, so the node can start again with a corrected file. */
static bool may_found(struct peers *p)
{
    const struct cluster_config *c = p->turn->board->config;
    struct error err;
    if (old_models_check(members_common_rules(&p->members), NULL, c, &err) == ERR_OK)
        return true;
    err.code = ERR_CONFIG;
    (void)error_wrap(&err, "the schema of a new cluster");
    turn_fatal(p->turn, 0, "start_failed", &err, false);
    p->members.state = MEMBERS_FORMING;
    return false;
}

/* @log formed: The node is a `founder` of the cluster, or a `joiner` that starts empty. An
 * unexpected `joiner` has lost its folder. */
static void form(struct peers *p)
{
    struct turn *t = p->turn;
    if (members_form(&p->members) != MEMBERS_FORMING) {
        const bool is_new = p->members.state == MEMBERS_FOUNDER && p->members.generation == 0;
        if (is_new && !may_found(p))
            return;
        p->is_forming = false;
        /* A new cluster needs no upgrade. A restored one has the rules of its states. */
        if (is_new)
            members_raise_rules(&p->members, members_common_rules(&p->members));
        board_put_members(t->board, &p->members);
        log_event(t->board->log, LOG_LEVEL_INFO, "formed", "as=%s folder=%llx",
                  p->members.state == MEMBERS_FOUNDER ? "founder" : "joiner",
                  (unsigned long long)t->board->folder);
    } else if (t->now >= p->complain_ms) {
        if (p->complain_ms)
            log_missing_nodes(p);
        p->complain_ms = t->now + COMPLAIN_MS;
    }
}

/* @log rules_recorded: The node's folder now needs a release with these rules. */
void peers_saved(struct peers *p, const struct mail *save)
{
    if (save->number > p->turn->board->rules) {
        log_event(p->turn->board->log, LOG_LEVEL_INFO, "rules_recorded", "rules=%llu",
                  (unsigned long long)save->number);
        p->turn->board->rules = (uint32_t)save->number;
    }
    p->n_saving--;
    p->hello_ms = 0;
}

/* The folder may come from a snapshot, with an old map. The other nodes get as long to tell of a
 * newer one as a replica's witnesses do, and one more hello. */
static void confirm_map(struct peers *p)
{
    struct turn *t = p->turn;
    if (!p->started_ms)
        p->started_ms = t->now;
    if (t->board->is_map_confirmed || !t->map || t->epoch < p->newest_epoch)
        return;
    bool is_patient = t->now - p->started_ms < 3 * t->election_ms + HELLO_MS;
    for (size_t i = 1; is_patient && i < p->members.n; i++) {
        if (cluster_map_node(t->map, p->members.list[i].node) && !p->members.list[i].heard_ms)
            return;
    }
    t->board->is_map_confirmed = true;
}

msec_t peers_step(struct peers *p)
{
    struct turn *t = p->turn;
    if (p->is_forming)
        form(p);
    if (p->members.is_unsaved) {
        struct mail *save = turn_emit(t, MAIL_SAVE_MEMBERS, 0);
        members_encode(&p->members, &save->bytes);
        save->number = p->members.rules;
        p->members.is_unsaved = false;
        p->n_saving++;
    }
    for (struct mail *m; may_speak(p) && (m = mails_pop(&p->recording));)
        turn_forward(t, MAIL_STATUS, m);
    if (t->now >= p->hello_ms || p->epoch != t->epoch || p->ended_split != t->board->ended_split)
        send_hellos(p);
    confirm_map(p);
    return p->hello_ms;
}
