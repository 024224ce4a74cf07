/* Predictions and recommenders: a router's gather against the machines of three shards. */
#include "node/machine_rig.h"

#include <base/rng.h>
#include <cluster/hold.h>
#include <count/gather.h>
#include <oneid/v1/imports.pb-c.h>
#include <proto/campaign.h>
#include <proto/model.h>

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>

#include <cmocka.h>

#define B bytes_of_str
#define SCHEMA_WITH(consents, columns)                                                             \
    "timezone: UTC\nidentities: [{name: member, limit: 1}]\n"                                      \
    "traits: [{name: city, type: enum}]\nconsents: {" consents "}\n"                               \
    "tables: {goods: {for: [order.sku], columns: {" columns "}}}\nevents:\n"                       \
    "  order: {fields: {amount: number, sku: enum, shop: enum}, metrics: [count, sum(amount)],\n"  \
    "          keep_days: 600, history_days: 400}\n"                                               \
    "  view: {fields: {sku: enum}, metrics: [count], keep_days: 600}\n"
#define SCHEMA SCHEMA_WITH("profiling: []", "status: enum")
#define AGAIN "will: count(order, 30d) >= 1\nwithin: 30d\nconsent: profiling\n"
#define GOODS "of: order.sku\nconsent: none\nlists: {for_you: {where: status = on_sale}}\n"
#define CARD(n) "case count(order, 365d) >= 1: chance(" #n ")"

typedef Oneid__V1__Model model;

static struct world *w;
static struct grant *grant;
static struct {
    enum error_code code;
    char text[256];
    struct bytes rows;
    Oneid__V1__ModelPage *page;
    struct command write; /* the last MODEL_SET */
} got;

static void found(uint32_t rules)
{
    const struct command c = {.type = COMMAND_SCHEMA, .content = B(SCHEMA), .rules = rules};
    assert_int_equal(world_run_at(w, 0, &c).status, REPLY_OK);
    (void)world_run_at(w, 0, &(struct command){.type = COMMAND_DAY, .today = WORLD_DAY});
}

static int setup(void **state)
{
    const int rc = world_setup(state);
    w = *state;
    w->options.schema = NULL;
    world_reopen(w);
    return rc;
}

static void take(const struct response *a)
{
    struct error err;
    got.code = a->code;
    (void)snprintf(got.text, sizeof got.text, "%.*s", (int)a->text.len,
                   a->text.len ? (const char *)a->text.data : "");
    got.rows = arena_copy(&w->arena, a->rows);
    got.page = generated_unpack(&oneid__v1__model_page__descriptor, a->rows, &w->arena, &err);
}

/* Each change of a model arrives twice, and the router sees the second reply. */
static model *run(const struct request *q)
{
    static const node_id NODES[WORLD_SHARDS] = {1, 1, 1};
    static uint64_t nonce;
    struct gather_effects fx = {0};
    const struct gather_start start = {.request = q,
                                       .grant = grant,
                                       .schema = w->schema,
                                       .node_of_shard = NODES,
                                       .n_shards = WORLD_SHARDS,
                                       .today = (int32_t)(w->now / MSEC_PER_DAY),
                                       .time_ms = w->now,
                                       .listing = ++nonce,
                                       .deadline_ms = 60000};
    struct gather *g = gather_new(&start, 0, &fx);
    for (size_t i = 0; i < fx.n; i++) {
        const struct gather_effect e = fx.items[i];
        if (e.kind == GATHER_ANSWER)
            take(e.answer);
        if (e.kind != GATHER_SEND)
            continue;
        if (e.command->type == COMMAND_MODEL_SET) {
            got.write = (struct command){.type = COMMAND_MODEL_SET,
                                         .name = arena_copy(&w->arena, e.command->name),
                                         .content = arena_copy(&w->arena, e.command->content)};
            (void)world_run_at(w, e.shard, e.command);
        }
        const struct reply r = world_run_at(w, e.shard, e.command);
        gather_reply(g, e.shard, e.call, &r, 0, &fx);
    }
    assert_int_equal(fx.items[fx.n - 1].kind, GATHER_ANSWER);
    gather_free(g);
    gather_effects_free(&fx);
    return got.page && got.page->n_models ? got.page->models[0] : NULL;
}

static model *change(enum request_type type, const char *name, const Oneid__V1__ModelChange *c)
{
    uint8_t *data = arena_alloc(&w->arena, protobuf_c_message_get_packed_size(&c->base) + 1);
    return run(
        &(struct request){.type = type,
                          .name = B(name),
                          .change = bytes_of(data, protobuf_c_message_pack(&c->base, data))});
}

#define LENT(text) ((char *)(uintptr_t)(text))
#define CHANGE(type, name, ...)                                                                    \
    change(REQUEST_MODEL_##type, name,                                                             \
           &(Oneid__V1__ModelChange){GENERATED(model_change), __VA_ARGS__})
#define ASK(what, ...) run(&(struct request){.type = REQUEST_##what, __VA_ARGS__})
#define GET(which) ASK(MODELS, .name = B(which))
#define ACT(what, which) ASK(MODEL_##what, .name = B(which))
#define PREDICT(name, yaml) CHANGE(DEFINE, name, .text = LENT(yaml))
#define RECOMMEND(name, yaml) CHANGE(DEFINE, name, .text = LENT(yaml), .is_recommender = true)
#define RUN (&(Oneid__V1__ModelRun){GENERATED(model_run), .holder = "ann", .stage = "fit"})
#define BEGIN(name, number) CHANGE(BEGIN, name, .token = (number), .run = RUN)
#define PROGRESS(name, number) CHANGE(PROGRESS, name, .token = (number), .run = RUN)
#define GIVES(expected, words, call)                                                               \
    do {                                                                                           \
        (void)(call);                                                                              \
        if (got.code != (expected) || !strstr(got.text, words))                                    \
            fail_msg("%s: %d: %s", #call, got.code, got.text);                                     \
    } while (0)
#define DONE(call) GIVES(ERR_OK, "", call)

/* Without a trait, the prediction is refused. */
static model *finish(const char *name, uint64_t token, const char *trait, double moved)
{
    Oneid__V1__PredictionReport tested = {GENERATED(prediction_report), .moved = moved,
                                          .verdict = trait ? PREDICTION_VERDICT(SCORECARD)
                                                           : PREDICTION_VERDICT(REFUSED)};
    Oneid__V1__ModelReport report = {GENERATED(model_report), .prediction = &tested};
    Oneid__V1__Scorecard card = {GENERATED(scorecard), .trait = LENT(trait)};
    Oneid__V1__ModelVersion v = {GENERATED(model_version), .report = &report,
                                 .scorecard = trait ? &card : NULL};
    return CHANGE(FINISH, name, .token = token, .result = &v);
}

static model *train(const char *name, const char *trait, double moved)
{
    static uint64_t token = 1000;
    DONE(BEGIN(name, ++token));
    return finish(name, token, trait, moved);
}

static model *train_blend(const char *name)
{
    Oneid__V1__BlendReport tested = {GENERATED(blend_report)};
    Oneid__V1__ModelReport report = {GENERATED(model_report), .blend = &tested};
    Oneid__V1__BlendWeights weights = {GENERATED(blend_weights)};
    Oneid__V1__ModelVersion v = {GENERATED(model_version), .report = &report, .blend = &weights};
    DONE(BEGIN(name, 99));
    return CHANGE(FINISH, name, .token = 99, .result = &v);
}

/* NULL: no shard has the trait. */
static void expect_trait(const char *name, const char *text)
{
    for (unsigned i = 0; i < WORLD_SHARDS; i++) {
        const struct catalogue_entry *e =
            catalogue_find_trait(machine_catalogue(w->machines[i]), B(name));
        assert_true(text ? e && bytes_equal(segment_text(e->segment), B(text)) : !e);
    }
}

static void test_a_prediction_owns_its_trait(void **state)
{
    (void)state;
    found(RULES_MODELS);
    DONE(ASK(TRAIT_DEFINE, .name = B("plain"), .expr = B("1")));
    GIVES(ERR_CONFLICT, "has this name", PREDICT("plain", AGAIN));
    DONE(PREDICT("again", AGAIN));
    assert_true(GET("again")->is_due);
    assert_string_equal(GET("again")->prediction->for_, "count(order, 365d) >= 1");
    expect_trait("again", MODEL_UNTRAINED_TRAIT);
    GIVES(ERR_CONFLICT, "has this name", RECOMMEND("again", GOODS));
    GIVES(ERR_CONFLICT, "has this name", CHANGE(DEFINE, "again", .text = AGAIN, .only_new = true));
    const model *m = train("again", CARD(1), 0);
    assert_int_equal(m->due_ms, WORLD_NOW + INT64_C(30) * MSEC_PER_DAY + 3 * INT64_C(3600000));
    assert_false(m->is_due);
    expect_trait("again", CARD(1));
    GIVES(ERR_CONFLICT, "belongs to a", ASK(TRAIT_DEFINE, .name = B("again"), .expr = B("1")));
    GIVES(ERR_CONFLICT, "belongs to a", ASK(TRAIT_DROP, .name = B("again")));
    GIVES(ERR_INVALID, "seen the later days",
          ASK(SEGMENT_DEFINE, .name = B("s"), .expr = B("again at 7d ago > 5")));
    DONE(ASK(SEGMENT_DEFINE, .name = B("s"), .expr = B("again > 5")));
    GIVES(ERR_INVALID, "saved segments use it", ACT(DELETE, "again"));
    DONE(ASK(SEGMENT_DROP, .name = B("s")));
    DONE(ACT(DELETE, "again"));
    expect_trait("again", NULL);
    GIVES(ERR_NOT_FOUND, "no such", GET("again"));
    GIVES(ERR_NOT_FOUND, "no such", ACT(DELETE, "again"));
    world_replay(w);
}

static void test_a_refusal_keeps_the_version_and_twelve_reports_stay(void **state)
{
    (void)state;
    found(RULES_MODELS);
    DONE(PREDICT("again", AGAIN));
    assert_null(train("again", NULL, 0)->in_use);
    DONE(train("again", CARD(1), 0));
    for (int i = 1; i <= 14; i++)
        DONE(train("again", NULL, i));
    world_reopen(w);
    const model *m = GET("again");
    assert_int_equal(m->n_reports, 12);
    assert_int_equal((int)m->reports[0]->prediction->moved, 14);
    assert_int_equal((int)m->reports[11]->prediction->moved, 3);
    assert_int_equal(m->in_use->report->prediction->verdict, PREDICTION_VERDICT(SCORECARD));
    assert_int_equal(GET("")->n_reports, 1);
    expect_trait("again", CARD(1));
}

static void test_only_a_new_meaning_discards_the_weights(void **state)
{
    (void)state;
    found(RULES_MODELS);
    DONE(PREDICT("again", AGAIN));
    DONE(train("again", CARD(1), 0));
    assert_false(PREDICT("again", AGAIN "title: Again")->is_due);
    DONE(BEGIN("again", 1));
    assert_true(PREDICT("again", AGAIN "measures: ['count(view, 30d)']")->is_due);
    GIVES(ERR_CONFLICT, "was stopped", finish("again", 1, CARD(2), 0));
    expect_trait("again", CARD(1));
    const model *m = PREDICT("again", AGAIN "for: count(order, 90d) >= 1");
    assert_true(!m->in_use && m->n_reports == 0 && m->serial == 2);
    expect_trait("again", MODEL_UNTRAINED_TRAIT);
    DONE(RECOMMEND("goods", GOODS));
    assert_int_equal(train_blend("goods")->due_ms / MSEC_PER_DAY, WORLD_DAY + 7);
    assert_non_null(RECOMMEND("goods", "{of: order.sku, consent: none, lists: {b: {}}}")->in_use);
    assert_null(RECOMMEND("goods", "{of: order.sku, consent: profiling, lists: {b: {}}}")->in_use);
}

static void test_a_large_move_waits_if_an_automation_uses_the_chance(void **state)
{
    (void)state;
    found(RULES_MODELS);
    DONE(PREDICT("again", AGAIN));
    DONE(train("again", CARD(1), 0));
    assert_null(train("again", CARD(2), 50)->waiting);
    DONE(ASK(SEGMENT_DEFINE, .name = B("leaving"), .expr = B("again < 20")));
    DONE(ASK(AUTOMATION_DEFINE, .name = B("win"),
             .change = B("{when: segment(leaving), steps: [{name: mark, tag: [leaving]}]}")));
    assert_null(train("again", CARD(3), 10)->waiting);
    GIVES(ERR_CONFLICT, "no version", ACT(ACCEPT, "again"));
    assert_int_equal(train("again", CARD(4), 10.1)->reports[0]->prediction->verdict,
                     PREDICTION_VERDICT(WAITING));
    expect_trait("again", CARD(3));
    const msec_t seen = GET("again")->reports[0]->ended_ms;
    w->now++;
    assert_non_null(train("again", CARD(4), 20)->waiting);
    GIVES(ERR_CONFLICT, "no longer waits", CHANGE(ACCEPT, "again", .ended_ms = seen));
    expect_trait("again", CARD(3));
    const model *m = CHANGE(ACCEPT, "again", .ended_ms = seen + 1);
    assert_true(!m->waiting && m->reports[0]->prediction->verdict == PREDICTION_VERDICT(SCORECARD));
    expect_trait("again", CARD(4));
    GIVES(ERR_CONFLICT, "automation win uses it", PREDICT("again", AGAIN "for: 'true'"));
    assert_int_not_equal((train("again", "chance(", 50), got.code), ERR_OK);
    assert_true(GET("again")->run && !GET("again")->waiting);
    w->now += MODEL_LEASE_MS;
    assert_int_not_equal((train("again", "", 0), got.code), ERR_OK); /* a peer's, so no assertion */
}

static void test_a_first_version_waits_if_an_edited_segment_leads_to_it(void **state)
{
    (void)state;
    found(RULES_MODELS);
    DONE(PREDICT("again", AGAIN));
    DONE(ASK(SEGMENT_DEFINE, .name = B("leaving"), .expr = B("tag(gone)")));
    DONE(ASK(AUTOMATION_DEFINE, .name = B("win"),
             .change = B("{when: segment(leaving), steps: [{name: mark, tag: [leaving]}]}")));
    DONE(ASK(SEGMENT_DEFINE, .name = B("leaving"), .expr = B("again < 20")));
    assert_non_null(train("again", CARD(1), 0)->waiting);
    expect_trait("again", MODEL_UNTRAINED_TRAIT);
    DONE(ACT(ACCEPT, "again"));
    expect_trait("again", CARD(1));
}

/* NULL: it is refused. */
static const Oneid__V1__Campaign *define_campaign(const char *name, const char *yaml)
{
    const Oneid__V1__CampaignChange c = {GENERATED(campaign_change), .text = LENT(yaml)};
    uint8_t data[1024];
    struct error err;
    (void)ASK(CAMPAIGN_DEFINE, .name = B(name),
              .change = bytes_of(data, protobuf_c_message_pack(&c.base, data)));
    const Oneid__V1__CampaignPage *page =
        generated_unpack(&oneid__v1__campaign_page__descriptor, got.rows, &w->arena, &err);
    return got.code == ERR_OK ? page->campaigns[0] : NULL;
}

static void test_a_campaign_follows_a_trained_prediction(void **state)
{
#define LEAVING "segment(leaving), steps: [{name: mark, tag: [leaving]}]}"
    (void)state;
    found(RULES_MODELS);
    DONE(PREDICT("again", AGAIN));
    DONE(ASK(TRAIT_DEFINE, .name = B("risk"), .expr = B("100 - again")));
    DONE(ASK(SEGMENT_DEFINE, .name = B("leaving"), .expr = B("risk > 80 and again >= 1")));
    GIVES(ERR_CONFLICT, "nobody has a chance 'again'",
          define_campaign("win", "{at: now, audience: " LEAVING));
    GIVES(ERR_CONFLICT, "nobody has a chance 'again'",
          ASK(AUTOMATION_DEFINE, .name = B("win"), .change = B("{when: " LEAVING)));
    DONE(train("again", CARD(1), 0));
    const Oneid__V1__Campaign *c = define_campaign("win", "{at: now, audience: " LEAVING);
    assert_string_equal(c ? c->audience : got.text, "100 - again > 80 and again >= 1");
    DONE(ASK(SEGMENT_DROP, .name = B("leaving")));
    DONE(ASK(TRAIT_DROP, .name = B("risk")));
    DONE(train("again", CARD(2), 50));
    GIVES(ERR_CONFLICT, "campaigns need it (1: win)", ACT(DELETE, "again"));
    GIVES(ERR_CONFLICT, "campaigns need it (1: win)", PREDICT("again", AGAIN "for: 'true'"));
    DONE(PREDICT("again", AGAIN "title: Again"));
    expect_trait("again", CARD(2));
    DONE(ASK(CAMPAIGN_END, .name = B("win")));
    DONE(ACT(DELETE, "again"));
}

static void test_a_message_keeps_its_lists_and_chances(void **state)
{
#define LISTS(names) "{of: order.sku, consent: none, lists: {" names "}}"
#define POST(value) "steps: [{name: tell, post: hook, params: {p: '" value "'}}]}"
    (void)state;
    found(RULES_MODELS);
    DONE(PREDICT("again", AGAIN));
    DONE(RECOMMEND("goods", LISTS("a: {}, b: {}, c: {}")));
    DONE(ASK(AUTOMATION_DEFINE, .name = B("odds"), .change = B("{when: city = x, " POST("again"))));
    DONE(ASK(AUTOMATION_DEFINE, .name = B("offer"),
             .change = B("{when: city = x, " POST("recommended(a).key"))));
    DONE(define_campaign("sale", "{at: now, audience: city = x, " POST("recommended(b).key")));
    GIVES(ERR_CONFLICT, "automation odds needs it", ACT(DELETE, "again"));
    GIVES(ERR_CONFLICT, "the list 'a' would be gone", ACT(DELETE, "goods"));
    GIVES(ERR_CONFLICT, "automation offer needs it", RECOMMEND("goods", LISTS("b: {}")));
    GIVES(ERR_CONFLICT, "campaigns need it (1: sale)", RECOMMEND("goods", LISTS("a: {}")));
    DONE(RECOMMEND("goods", LISTS("a: {only: new}, b: {}")));
    DONE(ASK(AUTOMATION_DROP, .name = B("offer")));
    GIVES(ERR_CONFLICT, "the list 'b' would be gone", ACT(DELETE, "goods"));
    DONE(ASK(CAMPAIGN_END, .name = B("sale")));
    DONE(ACT(DELETE, "goods"));
}

static void test_the_lease_fences_a_late_writer(void **state)
{
    (void)state;
    found(RULES_MODELS);
    DONE(PREDICT("again", AGAIN));
    DONE(RECOMMEND("goods", GOODS));
    DONE(BEGIN("again", 1));
    GIVES(ERR_CONFLICT, "'again' is being trained by 'ann'", BEGIN("goods", 2));
    w->now += (msec_t)2 * MODEL_LEASE_MS;
    assert_true(GET("again")->is_due && !got.page->run);
    DONE(PROGRESS("again", 1));
    assert_string_equal(GET("again")->run->stage, "fit");
    GIVES(ERR_CONFLICT, "was stopped", PROGRESS("again", 2));
    w->now += MODEL_LEASE_MS;
    DONE(BEGIN("again", 2));
    GIVES(ERR_CONFLICT, "was stopped", finish("again", 1, CARD(1), 0));
    DONE(finish("again", 2, CARD(2), 0));
    assert_int_equal(finish("again", 2, CARD(2), 0)->n_reports, 1);
    GIVES(ERR_CONFLICT, "not due",
          CHANGE(BEGIN, "again", .token = 3, .run = RUN, .only_due = true));
    DONE(BEGIN("goods", 4));
    GIVES(ERR_INVALID, "of this kind", finish("goods", 4, CARD(1), 0));
    DONE(ACT(DELETE, "goods"));
    DONE(RECOMMEND("goods", GOODS));
    GIVES(ERR_CONFLICT, "was stopped", CHANGE(FINISH, "goods", .token = 4));
}

static void test_failures_requests_and_undos_decide_when_it_is_due(void **state)
{
    struct error err;
    (void)state;
    found(RULES_MODELS);
    DONE(PREDICT("again", AGAIN));
    DONE(BEGIN("again", 1));
    assert_true(CHANGE(FINISH, "again", .token = 1)->is_due);
    DONE(BEGIN("again", 2));
    assert_false(CHANGE(FINISH, "again", .token = 2, .failure = "disk full")->is_due);
    w->now += MODEL_RETRY_MS;
    assert_true(GET("again")->is_due && GET("again")->due_ms == WORLD_NOW);
    assert_string_equal(GET("again")->failure, "disk full");
    assert_string_equal(train("again", CARD(1), 0)->failure, "");
    DONE(BEGIN("again", 3));
    DONE(ACT(DUE, "again"));
    assert_true(finish("again", 3, CARD(1), 0)->is_due);
    assert_false(train("again", CARD(1), 0)->is_due);
    DONE(ASK(AUTOMATION_DEFINE, .name = B("win"),
             .change = B("{when: again < 20, steps: [{name: mark, tag: [leaving]}]}")));
    assert_non_null(train("again", CARD(2), 50)->waiting);
    assert_int_equal(train("again", CARD(2), 50)->reports[1]->prediction->verdict,
                     PREDICTION_VERDICT(DROPPED));

    const struct reply r = world_run_at(
        w, 0, &(struct command){.type = COMMAND_IMPORT_BEGIN, .cursor = 1, .limit = 7});
    const Oneid__V1__ImportEntry *e =
        generated_unpack(&oneid__v1__import_entry__descriptor, r.content, &w->arena, &err);
    struct command undo = {.type = COMMAND_IMPORT_UNDO, .import = e->id};
    assert_int_equal(world_run_at(w, 0, &undo).status, REPLY_OK);
    assert_false(GET("again")->is_due);
    DONE(BEGIN("again", 4));
    undo.forever = true;
    assert_int_equal(world_run_at(w, 0, &undo).status, REPLY_OK);
    assert_null(GET("again")->waiting);
    assert_int_equal(GET("again")->reports[0]->prediction->verdict, PREDICTION_VERDICT(DROPPED));
    assert_true(finish("again", 4, CARD(2), 50)->is_due); /* it has read the import too */
    assert_int_equal(GET("again")->reports[0]->prediction->verdict, PREDICTION_VERDICT(DROPPED));
    GIVES(ERR_CONFLICT, "no version", ACT(ACCEPT, "again"));
    expect_trait("again", CARD(1));
}

static void test_nothing_trains_during_the_hold(void **state)
{
    (void)state;
    found(RULES_MODELS);
    DONE(PREDICT("again", AGAIN));
    DONE(BEGIN("again", 1));
    struct command hold = {.type = COMMAND_BOOKMARK_SET,
                           .name = B(AUTOMATIONS_BOOKMARK),
                           .content = B(HOLD_RESTORED_VALUE)};
    assert_int_equal(world_run_at(w, 0, &hold).status, REPLY_OK);
    GIVES(ERR_CONFLICT, "oneidctl resume", finish("again", 1, CARD(1), 0));
    w->now += MODEL_LEASE_MS;
    GIVES(ERR_CONFLICT, "oneidctl resume", BEGIN("again", 2));
    assert_true(GET("again") && got.page->is_held);
    hold.version = 1;
    hold.content = B("");
    assert_int_equal(world_run_at(w, 0, &hold).status, REPLY_OK);
    DONE(train("again", CARD(1), 0));
}

static void test_bad_definitions_are_refused_with_the_place(void **state)
{
#define WILL(text) "{will: '" text "', within: 30d, consent: none}"
#define OF(text) "{of: " text ", consent: none, lists: {a: {}}}"
    static const char *const PREDICTIONS[][2] = {
        {"", "definition"},
        {"will: count(order, 7d) > 0\nwithin: 30d", "consent"},
        {"will: count(order, 7d) > 0\nwithin: 6d\nconsent: none", "definition:2:9"},
        {"will: count(order, 7d) > 0\nwithin: 30\nconsent: none", "from 7d to 180d"},
        {"will: count(order, 7d) > 0\nwithin: 180d\nconsent: none", "keep_days: 600"},
        {"will: count(order, 7d) > 0\nwithin: 7d\nconsent: nope", "under 'consents'"},
        {WILL("count(order, 31d) >= 1"), "no longer than 'within'"},
        {WILL("days(order, 31d) >= 1"), "no longer than 'within'"},
        {WILL("count(order) >= 1"), "no longer than 'within'"},
        {WILL("last(order) < 7d ago"), "no longer than 'within'"},
        {WILL("count(order, 30d) at 1d ago >= 1"), "no longer than 'within'"},
        {WILL("lately >= 1"), "no longer than 'within'"},
        {WILL("true"), "expected events"},
        {WILL("count(order, 30d)"), "will: column"},
        {WILL("count(order, 7d) > 0) or (true"), "will: column 21"},
        {WILL("true and city = a"), "'will' at 91d ago: column 10"},
        {AGAIN "for: city = a", "'for' at 121d ago: column 1:"},
        {AGAIN "measures: ['chance(1)']", "seen the later days"},
        {AGAIN "measures: ['1', 'top(order.shop)']", "'measures[1]' gives no number"},
        {AGAIN "measures: [1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12, 13]", "at most 12"}};
    static const char *const RECOMMENDERS[][2] = {
        {OF("order.amount"), "of: column"},
        {OF("view.sku"), "history_days"},
        {OF("order.sku.status"), "such as order.line.sku"},
        {OF("order.sku, where: colour = red"), "where: column 1"},
        {OF("order.shop, where: status = a"), "no table"},
        {"{of: order.sku, consent: none, lists: {}}", "list"},
        {"{of: order.sku, consent: none, lists: {a-b: {}}}", "expected a name"},
        {"{of: order.sku, consent: none, lists: {a: {only: old}}}", "bought"},
        {"{of: order.sku, consent: none, lists: {a: {where: x = 1}}}", "lists.a.where"}};
    (void)state;
    found(RULES_MODELS);
    DONE(ASK(TRAIT_DEFINE, .name = B("lately"), .expr = B("count(order, 60d)")));
    for (size_t i = 0; i < sizeof PREDICTIONS / sizeof *PREDICTIONS; i++) {
        if (PREDICT("p", PREDICTIONS[i][0]) || !strstr(got.text, PREDICTIONS[i][1]))
            fail_msg("%s: %s", PREDICTIONS[i][0], got.text);
    }
    for (size_t i = 0; i < sizeof RECOMMENDERS / sizeof *RECOMMENDERS; i++) {
        if (RECOMMEND("r", RECOMMENDERS[i][0]) || !strstr(got.text, RECOMMENDERS[i][1]))
            fail_msg("%s: %s", RECOMMENDERS[i][0], got.text);
    }
    GIVES(ERR_INVALID, "expected a name", RECOMMEND("a b", GOODS));
    GIVES(ERR_INVALID, "the schema has", PREDICT("city", AGAIN));
    assert_null(GET(""));
    DONE(PREDICT("复购", WILL("sum(order.amount, 30d) > 9 or days(order, 30d..7d) = 0")));
}

static void test_the_limits_are_named(void **state)
{
    char name[16], text[8192];
    (void)state;
    found(RULES_MODELS);
    for (int i = 0; i < MODEL_PREDICTIONS_MAX; i++) {
        (void)snprintf(name, sizeof name, "p%d", i);
        DONE(PREDICT(name, AGAIN));
    }
    GIVES(ERR_TOO_LARGE, "100 predictions", PREDICT("more", AGAIN));
    DONE(PREDICT("p7", AGAIN "title: Seven"));
    DONE(RECOMMEND("goods", GOODS));
    GIVES(ERR_CONFLICT, "'goods' has a list 'for_you'", RECOMMEND("other", GOODS));
    size_t len = (size_t)snprintf(text, sizeof text, "of: order.sku\nconsent: none\nlists:\n");
    for (int i = 0; i < MODEL_LISTS_MAX; i++)
        len += (size_t)snprintf(text + len, sizeof text - len, "  l%d: {}\n", i);
    GIVES(ERR_TOO_LARGE, "at most 200", RECOMMEND("other", text));
    DONE(RECOMMEND("goods", text));
}

static void test_a_change_that_breaks_a_definition_is_refused(void **state)
{
    (void)state;
    found(RULES_MODELS);
    DONE(ASK(TRAIT_DEFINE, .name = B("seen"), .expr = B("count(view, 30d)")));
    DONE(PREDICT("again", AGAIN "measures: [seen]"));
    DONE(RECOMMEND("goods", GOODS));
    GIVES(ERR_CONFLICT, "'again' needs it", ASK(TRAIT_DROP, .name = B("seen")));
    GIVES(ERR_CONFLICT, "'goods' needs it",
          ASK(SCHEMA_APPLY, .convert = true,
              .change = B(SCHEMA_WITH("profiling: []", "brand: enum"))));
    DONE(ASK(SCHEMA_APPLY, .change = B(SCHEMA_WITH("profiling: []", "status: enum, brand: enum"))));
}

static void test_a_restricted_caller_gets_no_reports_or_hidden_predictions(void **state)
{
    struct error err;
    (void)state;
    found(RULES_MODELS);
    DONE(PREDICT("again", AGAIN));
    DONE(train("again", CARD(1), 0));
    assert_int_equal(grant_parse(B("scope=city = a"), NULL, &grant, &err), ERR_OK);
    const model *m = GET("again");
    assert_true(m->n_reports == 0 && !m->in_use->report && !m->prediction->will[0]);
    assert_string_equal(m->in_use->scorecard->trait, CARD(1));
    grant_drop(grant);
    assert_int_equal(grant_parse(B("fields=city"), NULL, &grant, &err), ERR_OK);
    assert_null(GET(""));
    GIVES(ERR_NOT_FOUND, "no such", GET("again"));
    grant_drop(grant);
    grant = NULL;
}

/* Runs overlap with edits, deletions and late copies of commands. */
static void test_the_trait_is_always_that_of_the_version_in_use(void **state)
{
    static const char *const NAMES[] = {"a", "b"}, *const CARDS[] = {CARD(1), CARD(2), NULL};
    struct rng rng = rng_of_seed(1);
    unsigned trained = 0;
    (void)state;

    found(RULES_MODELS);
    for (uint64_t token = 1, step = 0; step < 1000; step++) {
        const char *name = NAMES[rng_below(&rng, 2)];
        const uint64_t choice = rng_below(&rng, 16);
        const struct command earlier = got.write;
        const bool was_done = step > 0 && got.code == ERR_OK;
        w->now += (msec_t)rng_below(&rng, MODEL_LEASE_MS);
        if (choice < 2)
            (void)PREDICT(name, choice ? AGAIN : AGAIN "for: 'true'");
        else if (choice == 2)
            (void)ACT(DELETE, name);
        else if (choice < 9)
            (void)BEGIN(name, ++token);
        else
            (void)finish(name, token - (choice == 9), CARDS[rng_below(&rng, 3)], 0);
        const enum error_code code = got.code;
        const uint64_t version = machine_catalogue(w->machines[0])->version;
        if (was_done)
            (void)world_run_at(w, 0, &earlier);
        assert_int_equal(machine_catalogue(w->machines[0])->version, version);
        const model *m = GET(name);
        trained += m && m->in_use;
        expect_trait(name, !m          ? NULL
                           : m->in_use ? m->in_use->scorecard->trait
                                       : MODEL_UNTRAINED_TRAIT);
        got.code = code;
    }
    assert_true(trained > 50);
    world_replay(w);
}

int main(void)
{
    assert_int_equal(clock_set_timezone("UTC"), 0);
#define TEST(f) cmocka_unit_test_setup_teardown(f, setup, world_teardown)
    const struct CMUnitTest tests[] = {
        TEST(test_a_prediction_owns_its_trait),
        TEST(test_a_refusal_keeps_the_version_and_twelve_reports_stay),
        TEST(test_only_a_new_meaning_discards_the_weights),
        TEST(test_a_large_move_waits_if_an_automation_uses_the_chance),
        TEST(test_a_first_version_waits_if_an_edited_segment_leads_to_it),
        TEST(test_a_campaign_follows_a_trained_prediction),
        TEST(test_a_message_keeps_its_lists_and_chances),
        TEST(test_the_lease_fences_a_late_writer),
        TEST(test_failures_requests_and_undos_decide_when_it_is_due),
        TEST(test_nothing_trains_during_the_hold),
        TEST(test_bad_definitions_are_refused_with_the_place),
        TEST(test_the_limits_are_named),
        TEST(test_a_change_that_breaks_a_definition_is_refused),
        TEST(test_a_restricted_caller_gets_no_reports_or_hidden_predictions),
        TEST(test_the_trait_is_always_that_of_the_version_in_use),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
