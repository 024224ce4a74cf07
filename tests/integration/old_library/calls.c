/* Calls every function of release 0.1's header, and prints the parts of the results that do not
 * depend on time. One-IDs are printed as numbers in the order of their first appearance.
 *
 *     calls ROUTER all FREE_ENDPOINT    needs an empty cluster of two nodes and two shards
 *     calls ROUTER later [KEY TRUST]    meets what only later releases can answer
 */
#include <oneid/oneid.h>

#include <inttypes.h>
#include <math.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define LENGTH_OF(array) (sizeof(array) / sizeof(array)[0])
#define STR(s) (int)(s).len, (s).data
#define SHOW(call) show(#call, call)
#define SAY(call) printf("%s = %lld\n", #call, (long long)(call))

enum { PEOPLE_MAX = 64, PATIENT_MS = 120000, SOURCES_MAX = 1000, PAUSE_MS = 20 };
static const int64_t TS = INT64_C(1700000000000);

static struct oneid_client *c;

static struct oneid_str str(const char *s)
{
    return (struct oneid_str){s, strlen(s)};
}

/* --- printing --- */

static int alias(uint64_t one_id)
{
    static uint64_t seen[PEOPLE_MAX] = {0};
    int i = 0;
    while (i < PEOPLE_MAX - 1 && seen[i] != one_id && (i == 0 || seen[i]))
        i++;
    seen[i] = one_id;
    return i;
}

static void print_values(const char *what, const struct oneid_value *v, size_t n)
{
    for (size_t i = 0; i < n; i++) {
        printf("  %s %s type %d: %" PRId64 " %g '%.*s'", what, v[i].name, v[i].type, v[i].integer,
               v[i].real, STR(v[i].text));
        for (size_t k = 0; k < v[i].n_list; k++)
            printf(" [%.*s]", STR(v[i].list[k]));
        putchar('\n');
    }
}

/* The library of 0.1 calls a later reason "none"; liboneid.so.0 of today knows its name. */
static const char *reason(const char *name)
{
    return strcmp(name, "none") == 0 || strcmp(name, "value_limit") == 0 ? "(later)" : name;
}

static void print_profile(const struct oneid_profile *p)
{
    printf("  profile #%d level %s\n", alias(p->one_id), p->level ? p->level : "-");
    for (size_t i = 0; i < p->n_ids; i++)
        printf("  id %s:%.*s\n", p->ids[i].ns, STR(p->ids[i].value));
    print_values("trait", p->traits, p->n_traits);
    print_values("counter", p->counters, p->n_counters);
    for (size_t i = 0; i < p->n_tags; i++)
        printf("  tag %.*s\n", STR(p->tags[i]));
    for (const struct oneid_channel *h = p->channels; h && h < p->channels + p->n_channels; h++)
        printf("  channel %.*s %" PRId64 " to %" PRId64 "\n", STR(h->source), h->first_ms - TS,
               h->last_ms - TS);
    for (const struct oneid_metric *m = p->events; m && m < p->events + p->n_events; m++) {
        printf("  event %s: %" PRId64 ", last %" PRId64 "\n", m->event, m->count, m->last_ms - TS);
        print_values("sum", m->sums, m->n_sums);
    }
}

static void print_people(const struct oneid_result *r)
{
    for (size_t i = 0; i < r->n_refused; i++)
        printf("  refused %s: %s\n", r->refused[i].ns, reason(r->refused[i].reason));
    if (r->profile)
        print_profile(r->profile);
    for (const struct oneid_refused_line *l = r->lines; l && l < r->lines + r->n_lines; l++)
        printf("  line %" PRIu64
               " of shard %d: #%d %s:%.*s with %s:%.*s %s, %.*s from %.*s, timed %d\n",
               l->number, l->shard, alias(l->one_id), l->id.ns ? l->id.ns : "-", STR(l->id.value),
               l->with.ns ? l->with.ns : "-", STR(l->with.value), reason(l->reason),
               STR(l->message_id), STR(l->source), l->at_ms >= TS);
}

static void print_plans(const struct oneid_result *r)
{
    for (size_t shard = 0; shard < r->n_explain; shard++) { /* they come in any order */
        const struct oneid_explain *e = r->explain;
        while (e->shard != shard)
            e++;
        printf("  plan of shard %d: %" PRIu64 ", timed %d\n", e->shard, e->count,
               e->ns > 0 && r->router_ns > 0);
        for (size_t i = 0; i < e->n_terms; i++)
            printf("  term %.*s at depth %u in %" PRIu64 " chunks\n", STR(e->terms[i].term),
                   e->terms[i].depth, e->terms[i].chunks);
    }
}

static void print_segments(const struct oneid_result *r)
{
    for (const struct oneid_group *g = r->groups; g && g < r->groups + r->n_groups; g++)
        printf("  group '%.*s' %d, '%.*s' %d: %" PRIu64 ", code %d\n", STR(g->value), g->none,
               STR(g->value2), g->none2, g->members, g->code);
    for (size_t i = 0; i < r->n_members; i++)
        printf("  member #%d\n", alias(r->members[i]));
    for (size_t i = 0; i < r->n_combos; i++)
        printf("  combo %zu: %" PRIu64 "\n", i, r->combos[i]);
    for (size_t i = 0; i < r->n_rows; i++) {
        printf("  row #%d\n", alias(r->rows[i].one_id));
        print_values("field", r->rows[i].values, r->n_fields);
    }
    for (const struct oneid_segment *s = r->segments; s && s < r->segments + r->n_segments; s++)
        printf("  segment %.*s: %.*s, usable %d\n", STR(s->name), STR(s->expr), s->usable);
    for (const struct oneid_watch_event *e = r->events; e && e < r->events + r->n_events; e++)
        printf("  #%d enters %d at shard %d, timed %d, logged %d\n", alias(e->one_id), e->enter,
               e->shard, e->at_ms >= TS, e->log_index > 0);
    print_plans(r);
}

static void print_node(const struct oneid_node *n, const struct oneid_router *router)
{
    printf(
        "  node %d answers %d '%s', full %d, stopping %d, checkpoints %u s, agrees %d, sound %d\n",
        n->node, n->answers, n->text, n->disk_full, n->is_stopping, n->checkpoint_seconds,
        n->map_digest == router->map_digest && n->map_epoch == router->map_epoch &&
            n->schema_digest == router->schema_digest,
        n->heard_ms > TS && n->wall_ms > TS && n->up_ms < TS && n->disk_free < n->disk_total);
    for (const struct oneid_replica *p = n->replicas; p && p < n->replicas + n->n_replicas; p++) {
        printf("  replica of shard %d leads %d, leader %d, wanted %d of %u, memtable %" PRIu64
               ", sound %d\n",
               p->shard, p->is_leader, p->leader, p->wanted, p->wanted_voters, p->memtable_limit,
               p->term > 0 && p->applied <= p->commit && p->commit <= p->last);
        for (size_t i = 0; i < p->n_members; i++)
            printf("  peer %d role %d, itself %d\n", p->members[i].node, p->members[i].role,
                   p->members[i].folder == p->folder);
    }
}

static void print_map(const struct oneid_map *m)
{
    printf("  map of %u replicas, %zu tasks\n", m->n_replicas, m->n_tasks);
    for (const struct oneid_map_node *n = m->nodes; n < m->nodes + m->n_nodes; n++)
        printf("  node %d state %d at %.6s: %u replicas, leads %u, %u leaving\n", n->node, n->state,
               n->endpoint, n->replicas, n->leads, n->leaving);
    for (const struct oneid_placement *p = m->shards; p < m->shards + m->n_shards; p++) {
        printf("  shard %d moving %d by task %u\n", p->shard, p->moving, p->task);
        for (size_t i = 0; i < p->n_holders; i++)
            printf("  holder %d wanted %d settled %d\n", p->holders[i].node, p->holders[i].wanted,
                   p->holders[i].settled);
    }
    for (const struct oneid_task *t = m->tasks; t && t < m->tasks + m->n_tasks; t++)
        printf("  task %u kind %d state %d, nodes %d %d, %u of %u left, timed %d %d\n", t->id,
               t->kind, t->state, t->node, t->other, t->left, t->n_shards, t->began_ms > TS,
               t->ended_ms > TS);
}

static void print_cluster(const struct oneid_result *r)
{
    for (const struct oneid_shard *s = r->shards; s && s < r->shards + r->n_shards; s++)
        printf("  shard %d at node %d, reachable %d: %" PRIu64 " profiles, %" PRIu64
               " identities, %" PRIu64 " events, %" PRIu64 " refused, %" PRIu64
               " duplicates, %" PRIu64 " indexed, catalogue %" PRIu64 ", sound %d\n",
               s->shard, s->node, s->reachable, s->profiles, s->identities, s->events, s->refused,
               s->duplicates, s->index_members, s->catalogue,
               s->applied > 0 && s->index_bytes > 0 && s->kernels[0]);
    for (size_t i = 0; i < r->n_findings; i++)
        printf("  finding %s\n", r->findings[i]);
    if (r->router)
        printf("  router %d, sound %d\n", r->router->router, r->router->wall_ms > TS);
    for (size_t i = 0; r->router && i < r->n_nodes; i++)
        print_node(&r->nodes[i], r->router);
    if (r->map)
        print_map(r->map);
    if (r->n_shards || r->router || r->map)
        printf("  has an epoch %d\n", r->map_epoch > 0);
}

static void print_number(const char *name, uint64_t n)
{
    if (n)
        printf(", %s %" PRIu64, name, n);
}

static void print(const char *what, const struct oneid_result *r)
{
    printf("%s: %s", what, oneid_code_text(r->code));
    print_number("has text", r->text[0] != 0);
    print_number("person", (uint64_t)alias(r->one_id));
    print_number("duplicate", r->duplicate);
    print_number("count", r->count);
    print_number("population", r->population);
    print_number("merges", r->in_flight_merges);
    print_number("partial", r->partial);
    print_number("has cursor", r->cursor[0] != 0);
    print_number("catalogue", r->catalogue);
    print_number("carrying", r->n_carrying);
    print_number("fields", r->n_fields);
    print_number("age", r->age_ms);
    print_number("task", r->task);
    putchar('\n');
    print_people(r);
    print_segments(r);
    print_cluster(r);
}

static void show(const char *what, struct oneid_result *r)
{
    print(what, r);
    oneid_result_free(r);
}

/* --- the calls --- */

static void on_result(void *what, const struct oneid_result *r)
{
    print(what, r);
}

static void drain(void)
{
    while (oneid_in_flight(c) > 0)
        (void)oneid_poll(c, -1);
}

static struct oneid_identity ann[3], bob[2], nobody;

static struct oneid_event event_of(const char *message, const struct oneid_identity *ids, size_t n)
{
    return (struct oneid_event){
        .message_id = str(message), .ts_ms = TS, .source = str("shop"), .ids = ids, .n_ids = n};
}

static void send_events(void)
{
    struct oneid_str tags[] = {str("vip"), str("new")}, likes[] = {str("tea"), str("茶")};
    struct oneid_value traits[] = {
        {.name = "city", .type = ONEID_TEXT, .text = str("上海")},
        {.name = "height", .type = ONEID_REAL, .real = 1.75},
        {.name = "likes", .type = ONEID_LIST, .list = likes, .n_list = 2},
        {.name = "country", .type = ONEID_TEXT, .text = str("CN")}};
    struct oneid_value adds[] = {{.name = "points", .type = ONEID_INTEGER, .integer = 120},
                                 {.name = "growth", .type = ONEID_INTEGER, .integer = 5000}};
    struct oneid_value amount = {.name = "amount", .type = ONEID_REAL, .real = 99.5};
    struct oneid_event first = event_of("1", ann, 1), order = event_of("2", ann, 3);
    first.traits = traits, first.n_traits = LENGTH_OF(traits);
    first.tags_add = tags, first.n_tags_add = LENGTH_OF(tags);
    first.adds = adds, first.n_adds = LENGTH_OF(adds);
    SHOW(oneid_ingest(c, &first));
    SHOW(oneid_ingest(c, &first));
    order.ts_ms += 5;
    order.traits = &(struct oneid_value){.name = "country", .type = ONEID_NULL}, order.n_traits = 1;
    order.tags_remove = &tags[1], order.n_tags_remove = 1;
    order.name = "order", order.fields = &amount, order.n_fields = 1;
    SAY(oneid_submit_ingest(c, &order, 0, on_result, "order"));
    drain();
    struct oneid_event shared_device = event_of("3", bob, 2);
    SHOW(oneid_ingest(c, &shared_device));

    struct oneid_event batch[] = {
        event_of("4", bob, 1), event_of("5", bob, 0), event_of("6", bob, 1), event_of("7", bob, 1),
        event_of("8", bob, 1), event_of("9", bob, 1), event_of("10", bob, 1)};
    enum oneid_code codes[LENGTH_OF(batch)];
    batch[2].name = "unknown";
    SAY(oneid_ingest_batch(c, batch, LENGTH_OF(batch), codes));
    for (size_t i = 0; i < LENGTH_OF(batch); i++)
        printf("  %s\n", oneid_code_text(codes[i]));
}

static void send_wrong_events(void)
{
    static char long_text[1026];
    memset(long_text, 'x', sizeof long_text - 1);
    struct oneid_str empty = str("");
    const struct oneid_value wrong[] = {
        {.name = "city", .type = (enum oneid_type)5},
        {.type = ONEID_NULL},
        {.name = "city", .type = ONEID_TEXT, .text = str("\xff")},
        {.name = "city", .type = ONEID_TEXT, .text = str(long_text)},
        {.name = "height", .type = ONEID_REAL, .real = INFINITY},
        {.name = "likes", .type = ONEID_LIST, .list = &empty, .n_list = 1}};
    const struct oneid_value half = {.name = "points", .type = ONEID_REAL, .real = 0.5};
    for (size_t i = 0; i < LENGTH_OF(wrong); i++) {
        struct oneid_event wrong_trait = event_of("wrong", bob, 1);
        wrong_trait.traits = &wrong[i], wrong_trait.n_traits = 1;
        SHOW(oneid_ingest(c, &wrong_trait));
    }
    struct oneid_event wrong_add = event_of("wrong", bob, 1), wrong_tag = wrong_add;
    wrong_add.adds = &half, wrong_add.n_adds = 1;
    wrong_tag.tags_add = &empty, wrong_tag.n_tags_add = 1;
    SHOW(oneid_ingest(c, &wrong_tag));
    SAY(oneid_submit_ingest(c, &wrong_add, 0, on_result, "never"));
    puts(oneid_error_text(c));
    SHOW(oneid_ingest(c, NULL));
}

static void read_people(void)
{
    struct oneid_result *r = oneid_resolve(c, &ann[1]);
    char text[17];
    uint64_t person = 0;
    oneid_format(r->one_id, text);
    SAY(oneid_parse(text, &person) && person == r->one_id);
    SAY(oneid_parse("member:1", &person));
    show("resolve", r);
    SHOW(oneid_resolve(c, &nobody));
    SHOW(oneid_profile_of_identity(c, &bob[0]));
    SHOW(oneid_profile_of_one_id(c, person));
    SHOW(oneid_profile_of_identity(c, NULL));
    SAY(oneid_submit_resolve(c, &bob[0], 0, on_result, "resolved"));
    drain();
    SAY(oneid_submit_profile(c, &bob[0], person, 0, on_result, "the identity wins"));
    drain();
    SHOW(oneid_refused(c, NULL, 10));
}

static void query(void)
{
    const char *fields[] = {"city", "points", "height", "likes", "country", "level"};
    const char *exprs[] = {"tag(vip)", "channel(shop)"};
    SHOW(oneid_count(c, "points >= 100"));
    SHOW(oneid_count(c, "points >="));
    SHOW(oneid_count(c, NULL));
    SHOW(oneid_explain(c, "tag(vip)"));
    SHOW(oneid_breakdown(c, "true", "city"));
    SHOW(oneid_breakdown_two(c, "true", "city", "level"));
    SHOW(oneid_overlap(c, exprs, 2));
    struct oneid_result *page = oneid_list(c, "true", NULL, 1);
    print("first page", page);
    SHOW(oneid_list(c, "true", page->cursor, 5));
    oneid_result_free(page);
    SHOW(oneid_export(c, "tag(vip)", fields, LENGTH_OF(fields), NULL, 10));
    SAY(oneid_submit_export(c, "false", fields, 1, NULL, 10, 0, on_result, "exported"));
    drain();
}

/* Returns the first batch with a transition. */
static struct oneid_result *watch_from(const char *cursor)
{
    struct oneid_result *r = oneid_watch(c, "vips", cursor, NULL);
    while (r->code == ONEID_OK && r->n_events == 0) {
        struct oneid_result *next = oneid_watch(c, "vips", r->cursor, NULL);
        oneid_result_free(r);
        r = next;
    }
    return r;
}

static void save_and_watch(void)
{
    struct oneid_watch_options at_once = {.no_wait = true};
    struct oneid_str vip = str("vip");
    struct oneid_event leaves = event_of("11", ann, 1);
    leaves.ts_ms += 9;
    leaves.tags_remove = &vip, leaves.n_tags_remove = 1;
    SHOW(oneid_segment_define(c, "vips", "tag(vip)"));
    SHOW(oneid_segments(c, NULL));
    SHOW(oneid_refresh(c));
    struct oneid_result *start = watch_from("start");
    print("start", start);
    SHOW(oneid_ingest(c, &leaves));
    SHOW(watch_from(start->cursor));
    oneid_result_free(start);
    SAY(oneid_submit_watch(c, "vips", NULL, &at_once, on_result, "watched"));
    drain();
    SHOW(oneid_unwatch(c, "vips"));
    SHOW(oneid_segment_drop(c, "vips"));
    SHOW(oneid_segments(c, "vips"));
}

static void on_misuse(void *ctx, const struct oneid_result *r)
{
    print("in a callback", r);
    SAY(oneid_poll(c, -1));
    SHOW(oneid_stats(c));
    SAY(oneid_ingest_batch(c, ctx, 1, NULL));
    SAY(oneid_submit_count(c, "false", 0, on_result, "from a callback"));
}

static void drive(void)
{
    struct oneid_event never = event_of("never", &nobody, 1);
    SAY(oneid_poll(c, -1));
    SAY(oneid_next_timeout_ms(c));
    SAY(oneid_submit_ingest(c, &never, 0, NULL, NULL));
    SAY(oneid_submit_count(c, "true", 0, on_misuse, &never));
    SAY(oneid_next_timeout_ms(c));
    while (oneid_in_flight(c) > 0) {
        struct pollfd readable = {.fd = oneid_fd(c), .events = POLLIN};
        (void)poll(&readable, 1, oneid_next_timeout_ms(c));
        while (oneid_poll(c, 0) > 0)
            ;
    }
    SHOW(oneid_resolve(c, &nobody));

    SAY(oneid_submit_count(c, "true", 0, on_result, "cancelled"));
    SAY(oneid_cancel(c, oneid_last_call(c)));
    SAY(oneid_cancel(c, oneid_last_call(c)));
    SHOW(oneid_count(c, "true")); /* runs the callback */
    oneid_interrupt(c);
    SHOW(oneid_count(c, "true"));
    SHOW(oneid_count(c, "true"));
}

static void on_progress(void *ctx, const struct oneid_result *so_far)
{
    *(bool *)ctx &= so_far->code == ONEID_OK && so_far->n_carrying > 0;
}

static void show_check(const char *what, struct oneid_result *r)
{
    printf("%s: %s, %zu findings, %zu carrying, all rows %d\n", what, oneid_code_text(r->code),
           r->n_findings, r->n_carrying, r->count > 0 && r->count == r->population);
    oneid_result_free(r);
}

/* Prints only the task, because the shards are moving. */
static uint32_t show_task(const char *what, struct oneid_result *r)
{
    uint32_t id = r->task;
    printf("%s: %s, task %u", what, oneid_code_text(r->code), id);
    if (r->map) {
        const struct oneid_task *t = &r->map->tasks[r->map->n_tasks - 1];
        printf(" kind %d, nodes %d %d", t->kind, t->node, t->other);
    }
    putchar('\n');
    oneid_result_free(r);
    return id;
}

static void await_tasks(void)
{
    for (bool has_ended = false; !has_ended; (void)poll(NULL, 0, PAUSE_MS)) {
        struct oneid_result *r = oneid_nodes(c, false);
        has_ended = r->map && r->map->tasks[r->map->n_tasks - 1].ended_ms != 0;
        oneid_result_free(r);
    }
}

static void administer(const char *free_endpoint)
{
    bool was_sound = true;
    SHOW(oneid_stats(c));
    SHOW(oneid_status(c));
    show_check("check", oneid_check(c));
    show_check("watched check", oneid_check_watched(c, on_progress, &was_sound));
    SAY(was_sound);
    SHOW(oneid_lead(c, 1, 2));
    SHOW(oneid_lead(c, 1, 0));
    SHOW(oneid_nodes(c, true));
    uint32_t task = show_task("replace", oneid_node_replace(c, 2, 3, free_endpoint));
    show_task("cancel", oneid_node_cancel(c, task));
    await_tasks();
    show_task("cancel what never was", oneid_node_cancel(c, 99));
    show_task("drain", oneid_node_drain(c, 2));
    await_tasks();
    show_task("remove the last", oneid_node_remove(c, 1));
    show_task("add", oneid_node_add(c, 2, NULL));
    await_tasks();
    show_task("remove", oneid_node_remove(c, 2));
    await_tasks();
    SHOW(oneid_nodes(c, false));
}

/* A person gets one source too many. */
static void meet_later_answers(void)
{
    static char sources[SOURCES_MAX + 1][16];
    static struct oneid_event events[SOURCES_MAX + 1];
    for (int i = 0; i <= SOURCES_MAX; i++) {
        (void)snprintf(sources[i], sizeof sources[i], "till-%d", i);
        events[i] = event_of(sources[i], ann, 1);
        events[i].source = str(sources[i]);
    }
    SAY(oneid_ingest_batch(c, events, SOURCES_MAX, NULL));
    SHOW(oneid_ingest(c, &events[SOURCES_MAX]));
    SHOW(oneid_refused(c, NULL, 10));
    struct oneid_result *r = oneid_nodes(c, false);
    printf("nodes: %s, %zu tasks\n", oneid_code_text(r->code), r->map ? r->map->n_tasks : 0);
    oneid_result_free(r);
}

/* One call more than may be in flight; the close cancels the others. */
static void close_in_flight(uint32_t max_in_flight)
{
    struct oneid_result *kept = oneid_resolve(c, &ann[0]);
    for (uint32_t i = 0; i <= max_in_flight; i++)
        SAY(oneid_submit_count(c, "true", 0, on_result, "closed"));
    SAY(oneid_in_flight(c));
    oneid_close(c);
    show("after the close", kept);
}

int main(int argc, char **argv)
{
    if (argc < 3)
        return EXIT_FAILURE;
    bool is_all = strcmp(argv[2], "all") == 0;
    const char *routers[] = {argv[1]};
    struct oneid_options options = {.routers = routers,
                                    .deadline_ms = PATIENT_MS,
                                    .retry_ms = PATIENT_MS,
                                    .max_in_flight = is_all ? 2 : 0};
    char text[240];
    ann[0] = (struct oneid_identity){"member", str("ann")};
    ann[1] = (struct oneid_identity){"openid", str("o-ann")};
    ann[2] = bob[1] = (struct oneid_identity){"device", str("tablet")};
    bob[0] = (struct oneid_identity){"member", str("bob")};
    nobody = (struct oneid_identity){"member", str("carl")};

    printf("liboneid %s\n", oneid_version());
    for (int code = ONEID_OK; is_all && code <= ONEID_ERR_CONFLICT + 1; code++)
        printf("code %d: %s\n", code, oneid_code_text((enum oneid_code)code));
    SAY(oneid_open(&options, &c, text, sizeof text));
    puts(text);
    options.n_routers = 1;
    const char *server_keys[] = {"router-1"};
    if (argc == 5) {
        options.key_file = argv[3];
        options.trust_file = argv[4];
        options.server_keys = server_keys;
    }
    if (oneid_open(&options, &c, text, sizeof text) != ONEID_OK)
        return EXIT_FAILURE;
    if (!is_all) {
        meet_later_answers();
        oneid_close(c);
        return EXIT_SUCCESS;
    }
    send_events();
    send_wrong_events();
    read_people();
    query();
    save_and_watch();
    drive();
    administer(argv[3]);
    close_in_flight(options.max_in_flight);
    return EXIT_SUCCESS;
}
