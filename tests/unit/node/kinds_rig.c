#include "kinds_rig.h"

#include "machine_internal.h"

#include <cluster/coupon.h>
#include <cluster/placement.h>
#include <oneid/v1/allowances.pb-c.h>
#include <oneid/v1/sizes.pb-c.h>
#include <oneid/v1/tables.pb-c.h>
#include <proto/campaign.h>
#include <proto/activity.h>
#include <proto/directory.h>
#include <proto/ignored.h>
#include <proto/model.h>
#include <proto/earning.h>
#include <proto/row_hold.h>
#include <proto/sent_row.h>

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>

#include <cmocka.h>

enum { IMPORTED = 1200, ERASED = 1500, ERASED_AT_1 = 1802, ERASING = 2100, PLAIN = 2400 };

#define TEXT(s) binary_of_bytes(bytes_of_str(s))
#define RUN(shard, ...) world_run_at(w, shard, &(struct command){__VA_ARGS__})

static struct bytes pack(struct world *w, const ProtobufCMessage *m)
{
    uint8_t *data = arena_must(&w->arena, protobuf_c_message_get_packed_size(m) + 1);
    return bytes_of(data, protobuf_c_message_pack(m, data));
}

static uint64_t catalogue_version(const struct world *w)
{
    return machine_catalogue(w->machines[0])->version;
}

/* --- people --- */

static void send_start(struct world *w, uint32_t import, struct saga_start start)
{
    start.in.ingest.import = import;
    start.in.ingest.schema = schema_number(w->machines[0]);
    assert_int_equal(run_saga(w, &start).code, ERR_OK);
}

#define SEND_IN(import, ...) send_start(w, import, event_start(w, __VA_ARGS__))

void samples_link(struct world *w, unsigned a, unsigned b)
{
    SEND_IN(0, "%u %u id=link%u", a, b, w->next_message++);
}

static struct command erase_of(struct world *w, unsigned person)
{
    struct command c = {.type = COMMAND_ERASE, .profile = world_view(w, 0, id_of(w, person))->id};
    c.epoch = world_locate(w, c.profile, id_of(w, person), false).epoch;
    w->now++;
    return c;
}

void samples_erase(struct world *w, unsigned person)
{
    struct command c = erase_of(w, person);
    struct saga_start start = {.kind = SAGA_CHANGE, .deadline_ms = 1000, .in.change = {&c}};
    assert_int_equal(run_saga(w, &start).code, ERR_OK);
}

/* Its cell is the buyer's identity, so a search for that finds it. */
static void hold_order(struct world *w, uint32_t import, unsigned person, uint64_t id)
{
    uint64_t buyer = identity_digest(id_of(w, person));
    ProtobufCBinaryData cell = binary_of_bytes(id_of(w, person).value);
    Oneid__V1__HeldRow row = {GENERATED(held_row),  .table = 1,      .time_ms = (uint64_t)w->now,
                              .state = HELD(CELLS), .n_columns = 1,  .columns = &(uint32_t){1},
                              .n_cells = 1,         .cells = &cell,  .n_buyers = 1,
                              .buyers = &buyer,     .import = import};
    Oneid__V1__RowHoldPut put = {GENERATED(row_hold_put),
                                 .id = id,
                                 .check = 1,
                                 .n_rows = 1,
                                 .rows = &(Oneid__V1__HeldRow *){&row},
                                 .keep_days = 30};
    ProtobufCBinaryData packed = binary_of_bytes(pack(w, &put.base));
    Oneid__V1__RowHoldPuts all = {GENERATED(row_hold_puts), .n_puts = 1, .puts = &packed};
    (void)RUN(w->map->shard_of_slot[row_hold_slot(id)], .type = COMMAND_ROW_HOLDS,
              .content = pack(w, &all.base));
}

/* Its key is the person's identity. Each entry has a query, and so counts, of its own. */
static void list_sent_row(struct world *w, unsigned person, unsigned slot)
{
    uint64_t id = (uint64_t)slot << SENT_SLOT_SHIFT;
    Oneid__V1__SentPart own = {GENERATED(sent_part), .person = identity_digest(id_of(w, person))};
    Oneid__V1__SentRow row = {GENERATED(sent_row), .flags = SENT_FLAG(UNFINISHED),
                              .key = binary_of_bytes(id_of(w, person).value), .own = &own};
    Oneid__V1__SentPut put = {GENERATED(sent_put), .row = &row};
    ProtobufCBinaryData packed = binary_of_bytes(pack(w, &put.base));
    Oneid__V1__SentRequest q = {GENERATED(sent_request),
                                .verb = SENT_VERB(PUT),
                                .query = slot + 1,
                                .n_ids = 1,
                                .ids = &id,
                                .n_checks = 1,
                                .checks = &(uint32_t){1},
                                .n_puts = 1,
                                .puts = &packed};
    (void)RUN(w->map->shard_of_slot[slot], .type = COMMAND_SENT_WRITE, .content = pack(w, &q.base));
}

/* Enough orders for blocks of a book and a table of message ids. */
static void add_orders(struct world *w, uint32_t import, unsigned person, unsigned ago)
{
    for (unsigned i = 0; i < 10; i++) {
        unsigned n = w->next_message++;
        if (records_rules >= RULES_RECORDS)
            SEND_IN(import, "%u id=m%u points=3 ago=%u | order_no=o%u amount=5", person, n, ago, n);
        else
            SEND_IN(import, "%u id=m%u event=cart ago=%u", person, n, ago);
    }
}

/* These wait in an inbox, unless the person has one identity and no book. */
static void add_plain_events(struct world *w, uint32_t import, unsigned person)
{
    for (unsigned i = 0; i < 3; i++)
        SEND_IN(import, "%u id=m%u points=1 event=cart", person, w->next_message++);
}

/* Its term gives nothing, and waits for a table's row. */
static void add_waiting_order(struct world *w, unsigned person)
{
    struct saga_start start = event_start(w, "%u | order_no=W%u amount=1", person, person);
    struct buf terms = {0}, record = {0};
    struct record_message message;
    assert_true(record_message_decode(start.in.ingest.record, &message));
    earning_term_put(&terms, &(struct earning_term){.awaits = 1});
    message.version.is_extended = true;
    message.version.terms = buf_bytes(&terms);
    record_message_encode(&message, &record);
    start.in.ingest.record = buf_bytes(&record);
    send_start(w, 0, start);
    buf_free(&terms);
    buf_free(&record);
}

static void add_person(struct world *w, uint32_t import, unsigned person, unsigned ago)
{
    add_orders(w, 0, person, ago);
    add_orders(w, 0, person + 3, ago);
    if (records_rules >= RULES_ONE_MODEL)
        add_waiting_order(w, person + 3);
    samples_link(w, person, person + 3);
    samples_link(w, person, person + 6);
    unlink_people(w, person, person + 6);
    samples_link(w, person, person + 6); /* it is refused */
    SEND_IN(import, "%u id=imported%u growth=1", person + 3, person);
    hold_order(w, 0, person, person);
    hold_order(w, 0, person, SLOT_COUNT - person);
    list_sent_row(w, person, person);
    list_sent_row(w, person + 3, SLOT_COUNT / 2 - person);
    list_sent_row(w, person, SLOT_COUNT - person);
    add_plain_events(w, 0, person);
    add_plain_events(w, 0, person + 3);
}

/* Makes people, merges two, and has a link refused. */
static void add_import(struct world *w, uint32_t import)
{
    add_orders(w, import, IMPORTED, 2);
    SEND_IN(import, "%u %u id=second", IMPORTED, IMPORTED + 3);
    hold_order(w, import, IMPORTED, IMPORTED);
    add_plain_events(w, import, IMPORTED + 6);
    add_orders(w, 0, CHEN + 9, 2);
    if (records_rules >= RULES_ONE_MODEL)
        add_waiting_order(w, CHEN + 9);
    SEND_IN(import, "%u %u id=joins", CHEN, CHEN + 9);
    SEND_IN(import, "%u %u id=refused", CHEN + 3, CHEN + 6);
}

static uint32_t begin_import(struct world *w, uint64_t token)
{
    struct error err;
    struct reply r = RUN(0, .type = COMMAND_IMPORT_BEGIN, .cursor = token, .limit = 7);
    if (r.status != REPLY_OK)
        return 0;
    const Oneid__V1__ImportEntry *e =
        generated_unpack(&oneid__v1__import_entry__descriptor, r.content, &w->arena, &err);
    return e->id;
}

/* --- shards --- */

static void add_map(struct world *w)
{
    struct buf map = {0}, change = {0};
    cluster_map_encode(w->map, &map);
    map_change_encode(&(struct map_change){.op = MAP_CHANGE_SEED, .map = buf_bytes(&map)}, &change);
    (void)RUN(0, .type = COMMAND_MAP, .content = buf_bytes(&change));
    buf_free(&map);
    buf_free(&change);
}

static void add_second_shard(struct world *w)
{
    if (split_log_step(w, 0, 1, STEP(READY), 0).status != REPLY_OK)
        return;
    split_now(w, 0, 1);
    split_prune(w, 0);
    split_prune(w, 1);
}

static void add_archive(struct world *w)
{
    Oneid__V1__ArchiveMark mark = {GENERATED(archive_mark), .archive = 7, .writer = 8,
                                   .index = UINT64_C(1) << 40, .is_claim = true};
    for (unsigned i = 0; i < w->map->n_shards; i++)
        (void)RUN(i, .type = COMMAND_ARCHIVE, .content = pack(w, &mark.base));
}

/* --- shard 0 --- */

/* The fullest one that the rules take. */
static void add_schema(struct world *w)
{
#define SCHEMA                                                                                     \
    "timezone: UTC\nidentities: [{name: order, limit: 1000}]\ntraits: [{name: growth, type: "      \
    "counter}]\n"
    static const char TRAITS[] = "\ntraits:\n";
    static const char MUG[] =
        "{name: mug, type: counter, min: 0, coupon: {price: {points: 1}, stock: 9}}";
    char own[4096], with_coupon[sizeof own + 128], with_table[sizeof own + 256];
    struct bytes text = w->config->schema_text;
    (void)snprintf(own, sizeof own, "%.*s", (int)text.len, (const char *)text.data);
    const char *traits = strstr(own, TRAITS) + strlen(TRAITS);
    (void)snprintf(with_coupon, sizeof with_coupon, "%.*s%.*s- %s\n%s", (int)(traits - own), own,
                   (int)strspn(traits, " "), traits, MUG, traits);
    (void)snprintf(with_table, sizeof with_table, "%stables: {goods: {}}\n", with_coupon);
    const char *const texts[] = {with_table, with_coupon, own, SCHEMA};
    for (size_t i = 0; i < sizeof texts / sizeof *texts; i++)
        (void)RUN(0, .type = COMMAND_SCHEMA, .content = bytes_of_str(texts[i]),
                  .rules = records_rules < RULES_ONE_MODEL ? records_rules : RULES_ONE_MODEL - 1);
}

static void reserve(struct world *w, const char *holder, const char *name)
{
    Oneid__V1__AllowanceCharge charge = {GENERATED(allowance_charge), TEXT(name), 1, 9};
    Oneid__V1__AllowanceReservation r = {GENERATED(allowance_reservation), TEXT("sixteen bytes id"),
                                         1, &(Oneid__V1__AllowanceCharge *){&charge}};
    (void)RUN(0, .type = COMMAND_ALLOWANCE_RESERVE, .name = bytes_of_str(holder),
              .content = pack(w, &r.base));
}

static void add_router_report(struct world *w)
{
    struct ignored_outbox o = {.sender = 1};
    struct activity_ledger ledger = {0};
    struct buf days = {0};
    ignored_note(&o.open, bytes_of_str("till"), bytes_of_str("unknown key 'a'"), 1, w->now);
    ignored_seal(&o);
    activity_note(&ledger, today(w), today(w), bytes_of_str("till"),
                  (struct activity_figures){.events = 1});
    activity_seal(&ledger, &days);
    (void)RUN(0, .type = COMMAND_IGNORED_ADD, .content = buf_bytes(&o.report));
    (void)RUN(0, .type = COMMAND_IGNORED_ADD, .content = buf_bytes(&o.report),
              .activity = buf_bytes(&days));
    ignored_outbox_free(&o);
    buf_free(&days);
}

static void add_sizes(struct world *w)
{
    Oneid__V1__SegmentSizes s = {GENERATED(segment_sizes),
                                 .name = TEXT("grown"),
                                 .n_days = 1,
                                 .days = &(int32_t){today(w)},
                                 .n_members = 1,
                                 .members = &(uint64_t){1},
                                 .n_definitions = 1,
                                 .definitions = &(uint32_t){1}};
    Oneid__V1__SizesList list = {GENERATED(sizes_list), 1, &(Oneid__V1__SegmentSizes *){&s}};
    if (records_rules >= RULES_MEASURES) /* only the router asks for these rules */
        (void)RUN(0, .type = COMMAND_SIZES_ADD, .content = pack(w, &list.base));
}

static void add_table_row(struct world *w)
{
    Oneid__V1__TableRow row = {GENERATED(table_row), .key = "N1"}, *rows = &row;
    const Oneid__V1__TableWrite write = {GENERATED(table_write), .rows = &rows, .n_rows = 1};
    (void)RUN(0, .type = COMMAND_TABLE_WRITE, .name = bytes_of_str("goods"), .other = 1,
              .content = pack(w, &write.base));
}

static void add_campaign(struct world *w)
{
    Oneid__V1__Campaign c = {GENERATED(campaign), .name = "old", .text = "{}",
                             .is_automation = true};
    const Oneid__V1__CampaignChange change = {GENERATED(campaign_change), .define = &c};
    (void)RUN(0, .type = COMMAND_CAMPAIGN_SET, .name = bytes_of_str(c.name),
              .content = pack(w, &change.base));
}

/* Its failure is there for the end of an undo to clear. */
static void add_model(struct world *w)
{
    static const enum request_type STEPS[] = {REQUEST_MODEL_DEFINE, REQUEST_MODEL_BEGIN,
                                              REQUEST_MODEL_FINISH};
    Oneid__V1__Recommender r = {GENERATED(recommender), .of = "order.line.sku"};
    Oneid__V1__ModelRun run = {GENERATED(model_run)};
    Oneid__V1__ModelChange change = {GENERATED(model_change), .recommender = &r, .run = &run,
                                     .token = 1, .failure = "disk full"};
    for (size_t i = 0; i < sizeof STEPS / sizeof *STEPS; i++) {
        change.request = STEPS[i];
        (void)RUN(0, .type = COMMAND_MODEL_SET, .name = bytes_of_str("goods"),
                  .content = pack(w, &change.base));
    }
}

static void add_sent_query(struct world *w)
{
    const Oneid__V1__SentRequest q = {GENERATED(sent_request), .verb = SENT_VERB(NAME),
                                      .feed = "mall", .name = "orders"};
    (void)RUN(0, .type = COMMAND_SENT_WRITE, .content = pack(w, &q.base));
}

static void add_rows_of_shard_0(struct world *w)
{
    Oneid__V1__DirectoryChange account = {GENERATED(directory_change), .kind = DIRECTORY_ACCOUNT,
                                          .name = TEXT("ann"), .nonce = 1};
    add_schema(w);
    (void)RUN(0, .type = COMMAND_TRAIT_DEFINE, .name = bytes_of_str("twice"),
              .expr = bytes_of_str("growth * 2"), .catalogue = catalogue_version(w));
    (void)RUN(0, .type = COMMAND_DIRECTORY_SET, .content = pack(w, &account.base));
    (void)RUN(0, .type = COMMAND_BOOKMARK_SET, .name = bytes_of_str("feed"),
              .content = bytes_of_str("cursor"));
    uint32_t undone = begin_import(w, 2);
    if (undone)
        (void)import_decide_undo(w, undone);
    reserve(w, "ann", "points");
    reserve(w, COUPON_STOCKS, "mug");
    add_router_report(w);
    add_sizes(w);
    add_table_row(w);
    add_campaign(w);
    add_model(w);
    add_sent_query(w);
    import_sync(w);
}

struct samples samples_open(uint32_t rules)
{
    void *state = NULL;
    assert_int_equal(split_setup_with(&state, rules), 0);
    struct world *w = state;
    add_map(w);
    add_second_shard(w);
    add_archive(w);
    uint32_t import = begin_import(w, 1);
    add_person(w, import, ANN, 2);
    /* Shard 0 has nobody of this import, and no events that expire so soon. */
    add_person(w, begin_import(w, 3), BEN, 100);
    add_person(w, import, CHEN, 2);
    add_import(w, import);
    add_person(w, 0, ERASED, 2);
    add_person(w, 0, ERASED_AT_1, 2);
    samples_erase(w, ERASED);
    samples_erase(w, ERASED_AT_1);
    add_plain_events(w, 0, ERASING);
    add_plain_events(w, 0, PLAIN);
    add_rows_of_shard_0(w);
    for (shard_id shard = 0; shard < 2; shard++)
        (void)RUN(shard, .type = COMMAND_TABLES_VERSION, .tables = 1);
    (void)RUN(0, .type = COMMAND_EXPIRE, .limit = 1000); /* the round after the schema */
    struct command erase = erase_of(w, ERASING);
    assert_int_equal(world_run(w, &erase).status, REPLY_ERASING);
    return (struct samples){w, import};
}

void samples_close(struct samples *s)
{
    (void)world_teardown(&(void *){s->w});
}
