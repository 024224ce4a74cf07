#include "report_rig.h"

#include "query/query.h"

#include <proto/generated.h>

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

#include <cmocka.h>

enum { MEMBERS_MAX = 120000, PACKETS_MAX = 4096 };

static const node_id NODES[SHARDS] = {1, 1, 1};

int world_setup(void **state)
{
    struct world *w = *state = calloc(1, sizeof *w);
    struct catalogue *empty = catalogue_new();
    struct error err;
    w->members = calloc(MEMBERS_MAX, sizeof *w->members);
    w->rng = rng_of_seed(32);
    assert_int_equal(catalogue_take_rules(empty, RULES_SERVED, &w->known, &err), ERR_OK);
    catalogue_drop(empty);
    for (int i = 0; i < SHARDS; i++) {
        void *rig;
        assert_int_equal(rig_setup(&rig), 0);
        w->shards[i] = rig;
        w->catalogues[i] = catalogue_keep(w->known);
    }
    return 0;
}

int world_teardown(void **state)
{
    struct world *w = *state;
    gather_free(w->gather);
    catalogue_drop(w->known);
    for (int i = 0; i < SHARDS; i++)
        catalogue_drop(w->catalogues[i]);
    for (int i = 0; i < SHARDS; i++)
        (void)rig_teardown(&(void *){w->shards[i]});
    arena_close(&w->arena);
    free(w->members);
    free(w);
    return 0;
}

static void put_text(struct rig *r, one_id id, const char *trait, int number)
{
    char text[16];
    (void)snprintf(text, sizeof text, "%c%d", trait[0], number);
    if (number != NONE)
        rig_value(r, id, trait, text, true);
}

void world_add(struct world *w, shard_id shard, struct member m)
{
    struct rig *r = w->shards[shard];
    assert_true(w->n_members < MEMBERS_MAX);
    m.id = (w->n_members + 1) * SHARDS + shard;
    w->members[w->n_members++] = m;
    rig_add(r, m.id);
    put_text(r, m.id, "city", m.city);
    put_text(r, m.id, "nickname", m.nickname);
    if (m.has_score)
        rig_number(r, m.id, "score", m.score, true);
    if (m.points)
        rig_number(r, m.id, "points", m.points, true);
    if (m.growth)
        rig_number(r, m.id, "growth", m.growth, true);
}

void world_set_points(struct world *w, struct member *m, int64_t points)
{
    m->points = points;
    rig_number(w->shards[world_shard_of(m)], m->id, "points", points, true);
}

void world_define(struct world *w, shard_id shard, const char *trait, const char *text)
{
    struct catalogue *next = NULL;
    struct error err;
    assert_int_equal(catalogue_define_trait(w->catalogues[shard], bytes_of_str(trait),
                                            bytes_of_str(text), w->shards[0]->schema, &next, &err),
                     ERR_OK);
    catalogue_drop(w->catalogues[shard]);
    w->catalogues[shard] = next;
}

/* --- shards --- */

static void run_query(struct world *w, shard_id shard, const struct command *c, struct reply *out)
{
    struct rig *rig = w->shards[shard];
    struct state state = {.index = rig->ix};
    struct query_run run = {.schema = rig->schema,
                            .scope = catalogue_scope(w->catalogues[shard], rig->schema),
                            .state = &state,
                            .command = c,
                            .arena = &rig->arena,
                            .query = {.today = c->today}};
    rig_publish(rig);
    arena_reset(&rig->arena);
    out->error = query_run(&run, out);
    if (out->error != ERR_OK) {
        out->status = REPLY_ERROR;
        out->text = arena_copy(&w->arena, bytes_of_str(run.err.msg));
    }
}

static void refuse_groups(struct world *w, struct reply *out)
{
    w->n_too_large--;
    *out = (struct reply){
        .status = REPLY_ERROR, .error = ERR_TOO_LARGE, .text = bytes_of_str("too many groups")};
}

/* False: there is no reply. */
static bool answer(struct world *w, shard_id shard, const struct command *c, struct reply *out)
{
    struct catalogue **own = &w->catalogues[shard];
    struct buf whole = {0};
    *out = (struct reply){.status = REPLY_OK};
    if (c->type == COMMAND_SEGMENTS) {
        catalogue_encode(*own, &whole);
        out->content = arena_copy(&w->arena, buf_bytes(&whole));
        buf_free(&whole);
    } else if (c->type == COMMAND_SEGMENT_SYNC) {
        catalogue_drop(*own);
        *own = catalogue_keep(w->known);
    } else if (c->type != COMMAND_STATS) {
        w->n_queries[shard]++;
        if (shard == 0)
            out->crossings = w->crossings;
        if (w->before_query && !w->before_query(w, shard, w->n_queries[shard]))
            return false;
        if (c->catalogue && c->catalogue != (*own)->version)
            out->status = REPLY_STALE;
        else if (shard == 0 && w->n_too_large > 0)
            refuse_groups(w, out);
        else
            run_query(w, shard, c, out);
    }
    out->catalogue = (*own)->version;
    return true;
}

/* --- the router --- */

struct packet {
    shard_id shard;
    uint32_t call;
    struct command *command;
};

/* Through the codec, which drops the fields that the command's row lacks. */
static struct command *sent(struct world *w, const struct command *c)
{
    struct buf body = {0};
    struct command *got;
    size_t n;
    command_encode(c, &body);
    assert_int_equal(
        command_decode(arena_copy(&w->arena, buf_bytes(&body)), 1, &w->arena, &got, &n, NULL),
        ERR_OK);
    buf_free(&body);
    return got;
}

static void run(struct world *w, struct gather_effects *fx)
{
    static struct packet packets[PACKETS_MAX];
    for (size_t n = 0, next = 0; !w->answer;) {
        for (const struct gather_effect *e = fx->items; fx->n > 0; e++, fx->n--) {
            assert_true(n < PACKETS_MAX);
            if (e->kind == GATHER_SEND)
                packets[n++] = (struct packet){e->shard, e->call, sent(w, e->command)};
            if (e->kind == GATHER_LEARN) {
                catalogue_drop(w->known);
                w->known = catalogue_keep(e->catalogue);
            }
            w->answer = e->kind == GATHER_ANSWER ? e->answer : NULL;
        }
        struct reply reply;
        if (!w->answer && w->split_at && w->split_at == next) {
            w->split_at = 0;
            gather_follow_layout(w->gather, SHARDS, w->now, fx);
            continue;
        }
        const struct packet *p = next < n ? &packets[next++] : NULL;
        if (w->answer)
            return;
        if (!p)
            gather_tick(w->gather, w->now = gather_wake_ms(w->gather), fx);
        else if (answer(w, p->shard, p->command, &reply))
            gather_reply(w->gather, p->shard, p->call, &reply, w->now, fx);
    }
}

const struct response *world_ask(struct world *w, enum request_type type, struct question q)
{
    Oneid__V1__ReportQuery m = {GENERATED(report_query),
                                .by = binary_of_bytes(bytes_of_str(q.by)),
                                .measures = binary_of_bytes(bytes_of_str(q.measures)),
                                .sort = binary_of_bytes(bytes_of_str(q.sort)),
                                .ascending = q.ascending,
                                .of = binary_of_bytes(bytes_of_str(q.of)),
                                .during = binary_of_bytes(bytes_of_str(q.during)),
                                .where = binary_of_bytes(bytes_of_str(q.where))};
    struct buf packed = {0};
    struct gather_effects fx = {0};
    generated_pack(&m.base, &packed);
    struct request request = {.type = type,
                              .expr = bytes_of_str(q.expr ? q.expr : "true"),
                              .change = buf_bytes(&packed),
                              .limit = q.limit};
    gather_free(w->gather);
    arena_reset(&w->arena);
    memset(w->n_queries, 0, sizeof w->n_queries);
    w->answer = NULL;
    w->now = 0;
    w->gather = gather_new(&(struct gather_start){.request = &request,
                                                  .schema = w->shards[0]->schema,
                                                  .node_of_shard = NODES,
                                                  .catalogue = w->known,
                                                  .grant = w->grant,
                                                  .n_shards = w->split_at ? SHARDS - 1 : SHARDS,
                                                  .today = RIG_TODAY,
                                                  .deadline_ms = DEADLINE_MS},
                           w->now, &fx);
    buf_free(&packed);
    run(w, &fx);
    gather_effects_free(&fx);
    return w->answer;
}

const Oneid__V1__ReportTable *world_report(struct world *w, struct question q)
{
    struct error err;
    const struct response *a = world_ask(w, q.of ? REQUEST_EVENT_REPORT : REQUEST_REPORT, q);
    if (a->code != ERR_OK)
        fail_msg("%.*s", (int)a->text.len, a->text.data);
    const Oneid__V1__ReportTable *t =
        generated_unpack(&oneid__v1__report_table__descriptor, a->rows, &w->arena, &err);
    assert_non_null(t);
    return t;
}

const char *world_cell(struct world *w, const Oneid__V1__ReportTable *t, size_t row, size_t column)
{
    const Oneid__V1__ReportColumn *c = t->columns[column];
    if (!c->has_value[row])
        return "-";
    return memcpy(arena_zalloc(&w->arena, c->cells[row].len + 1), c->cells[row].data,
                  c->cells[row].len);
}

const char *world_text(struct world *w, struct question q)
{
    enum { ROOM = 1024 };
    const Oneid__V1__ReportTable *t = world_report(w, q);
    char *text = arena_zalloc(&w->arena, ROOM);
    for (size_t row = 0; row < t->columns[0]->n_cells; row++) {
        for (size_t k = 0; k < t->n_columns; k++)
            (void)snprintf(text + strlen(text), ROOM - strlen(text), "%s%s",
                           k     ? ","
                           : row ? ";"
                                 : "",
                           world_cell(w, t, row, k));
    }
    return text;
}
