#include "resend.h"

#include "imports.h"

#include <base/alloc.h>
#include <import_list.h>

#include <stdlib.h>

enum { STEP_MS = 100, PATIENCE_MS = 60000, AT_ONCE = 4 };

struct resend {
    struct sim_router shell; /* first: the ports that are not replaced take it for their context */
    struct offline *offline;
    struct packet **last;
    enum error_code *codes;
    uint32_t n_waiting;
    bool is_waiting[MESSAGES_MAX];
    msec_t now;
};

static void answer_commands(struct resend *r, const struct envelope *e, struct buf *out)
{
    struct arena *arena = &r->shell.world->scratch;
    struct command *list;
    size_t n;

    if (command_decode(e->body, e->items, arena, &list, &n, NULL) != ERR_OK)
        abort();
    for (size_t i = 0; i < n; i++) {
        struct reply reply;
        offline_ask(r->offline, e->shard, &list[i], arena, &reply);
        if (command_is_write(list[i].type))
            model_trace_command(r->shell.world, e->shard, &list[i], &reply);
        reply_encode(&reply, out);
    }
}

static bool send_node(void *ctx, node_id node, struct bytes message)
{
    struct resend *r = ctx;
    struct packet *p = packet_new();
    struct envelope e;

    if (envelope_decode(message, &e, NULL) != ERR_OK)
        abort();
    envelope_begin(&p->body);
    if (e.type == MESSAGE_MAP_REQUEST)
        cluster_map_encode(r->offline->map, &p->body);
    else
        answer_commands(r, &e, &p->body);
    e.type = e.type == MESSAGE_MAP_REQUEST ? MESSAGE_MAP_REPLY : MESSAGE_SHARD_REPLY;
    e.flags = 0;
    envelope_finish(&p->body, 0, &e);
    p->link = node;
    *r->last = p;
    r->last = &p->next;
    return true;
}

static void send_client(void *ctx, uint64_t connection, struct bytes message)
{
    struct resend *r = ctx;
    struct response *a;
    struct envelope e;
    size_t n;

    (void)connection;
    if (envelope_decode(message, &e, NULL) != ERR_OK ||
        response_decode(e.body, 1, &r->shell.world->scratch, &a, &n, NULL) != ERR_OK)
        abort();
    r->codes[e.request_id - 1] = a->code;
    r->is_waiting[e.request_id - 1] = false;
    r->n_waiting--;
}

static void send_message(struct resend *r, uint32_t message)
{
    struct envelope e = {.type = MESSAGE_CLIENT_REQUEST, .request_id = message + 1, .items = 1};
    struct buf out = {0};

    envelope_begin(&out);
    client_put_message(r->shell.world, message, &out);
    envelope_finish(&out, 0, &e);
    r->is_waiting[message] = true;
    r->n_waiting++;
    router_on_client(r->shell.core, &(struct router_client){.roles = ROLE_ALL}, buf_bytes(&out));
    buf_free(&out);
}

/* False: every message has its answer. */
static bool send_more(struct resend *r)
{
    bool has_any = false;

    for (uint32_t k = 0; k < r->shell.world->plan.n_messages; k++) {
        if (!error_is_retryable(r->codes[k]))
            continue;
        has_any = true;
        if (!r->is_waiting[k] && r->n_waiting < AT_ONCE && router_is_listening(r->shell.core))
            send_message(r, k);
    }
    return has_any;
}

static struct router_time time_of(const struct resend *r)
{
    return (struct router_time){r->now * 1000, r->offline->now_ms};
}

/* Time passes only while no answer is on its way. */
static void begin_turn(struct resend *r)
{
    struct packet *p = r->shell.inbox;

    r->now += p ? 0 : STEP_MS;
    r->offline->now_ms += p ? 0 : STEP_MS;
    r->shell.inbox = NULL;
    r->last = &r->shell.inbox;
    arena_reset(&r->shell.world->scratch);
    router_begin_turn(r->shell.core, time_of(r));
    for (struct packet *next; p; p = next) {
        next = p->next;
        router_on_node(r->shell.core, p->link, buf_bytes(&p->body));
        packet_free(p);
    }
}

/* As their leaders would. */
static void step_imports(struct resend *r)
{
    static const struct command STEP = {.type = COMMAND_IMPORT_STEP, .limit = 128};
    struct reply reply;

    for (shard_id s = 0; s < (shard_id)r->offline->n_shards; s++) {
        if (machine_imports_due(r->offline->shards[s].machine) <= r->offline->now_ms)
            offline_ask(r->offline, s, &STEP, &r->shell.world->scratch, &reply);
    }
}

bool resend_has_undos(const struct offline *o)
{
    return import_list_undoing(o->shards[0].machine) != 0;
}

static bool has_open_work(const struct offline *o)
{
    size_t n = 0;

    for (size_t s = 0; s < o->n_shards; s++)
        n += machine_in_flight(o->shards[s].machine);
    return n > 0 || resend_has_undos(o);
}

/* Not the rows of an import that never began. */
static bool may_send(const struct world *w, const struct message *m)
{
    return !m->withdraws && imports_may_send(w, m);
}

void resend_all(struct world *w, struct offline *o, enum error_code *codes)
{
    struct resend r = {.shell.world = w, .offline = o, .codes = codes, .now = 1};
    struct router_ports ports = *routers_ports();
    struct router_options options = {.config = w->config,
                                     .id = 1,
                                     .ports = &ports,
                                     .ctx = &r,
                                     .seed = w->seed,
                                     .limits = w->plan.limits};

    ports.send_node = send_node;
    ports.send_client = send_client;
    r.last = &r.shell.inbox;
    for (uint32_t k = 0; k < w->plan.n_messages; k++)
        codes[k] = may_send(w, &w->messages[k]) ? ERR_TIMEOUT : ERR_UNDONE;
    if (router_open(&options, time_of(&r), &r.shell.core, NULL) != ERR_OK)
        abort();
    begin_turn(&r);
    for (uint32_t i = 0; i < w->plan.n_nodes; i++)
        router_on_link_up(r.shell.core, w->nodes[i].id);
    while (r.now < PATIENCE_MS && (send_more(&r) || has_open_work(o))) {
        (void)router_end_turn(r.shell.core);
        step_imports(&r);
        begin_turn(&r);
    }
    (void)router_end_turn(r.shell.core);
    router_close(r.shell.core);
    for (struct packet *p; (p = r.shell.inbox); packet_free(p))
        r.shell.inbox = p->next;
}
