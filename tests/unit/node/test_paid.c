/* `spread`, `carry` and `entries`, from the schema to the index. */
#include "imports_rig.h"
#include "keeps.h"

#include <base/hash.h>
#include <base/rng.h>
#include <cluster/rules.h>
#include <cluster/schema_version.h>
#include <proto/shares.h>
#include <segment/catalogue.h>

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>

#include <cmocka.h>

enum { SEEDS = 25, MESSAGES = 14, MESSAGE_LEN = 256, LINES = 9, CENT = 10000 };
enum { CLOSED_AGO = 10 }; /* it is 2026-11-10, so October ended that many days ago */

#define SCHEMA(more) SCHEMA_WITH("", more)
#define SCHEMA_WITH(in_lines, more)                                                                \
    "timezone: UTC\n"                                                                              \
    "identities: [{name: order, limit: 1000}]\n"                                                   \
    "traits: [{name: points, type: counter}]\n"                                                    \
    "currency: CNY\n"                                                                              \
    "rates: {USD: 7.123457}\n"                                                                     \
    "events: {order: {keep_days: 90, history_days: 90, metrics: [count, sum(amount)],\n"           \
    "  fields: {no: text, amount: number, shipping: money, category: enum, shop: enum,\n"          \
    "           a: enum, b: enum, c: enum, kind: enum}, charges: [shipping],\n"                    \
    "  lines: {sku: enum, category: enum, qty: number, amount: number" in_lines "},\n  " more      \
    "}}\n"
#define EARN "earn: [{counter: points, of: line.paid, rate: 1, from: 2026-01-01, where: sku != T}]"

static const char YAML[] =
    "cluster: paid\n"
    "data: ./data\n"
    "shards: 6\n"
    "security: none\n"
    "replicas: 1\n"
    "nodes: [{id: 1, listen: \"tcp://127.0.0.1:7101\"}]\n"
    "routers: [{id: 1, listen: \"tcp://127.0.0.1:7001\"}]\n" SCHEMA_WITH(
        ", price: money", "key: no, spread: paid, carry: [shop, category], entries: true, " EARN);

static int setup(void **state)
{
    return records_setup_from(state, YAML, RULES_NEWEST);
}

#define assert_one(condition) assert_int_equal(count(w, condition), 1)
#define assert_paid(sku, sum) assert_one("sum(order.line.paid where sku = \"" sku "\") = " sum)
#define assert_months(october, november)                                                           \
    assert_one("sum(order.entry.amount, last_month) = " october                                    \
               " and sum(order.entry.amount, this_month) = " november)
#define FOOD "| sku=F category=food qty=2 amount=200 "
#define TOBACCO "| sku=T category=tobacco qty=1 amount=200 "

/* --- the schema --- */

static void test_mistakes_are_named(void **state)
{
    static const char *const CASES[][2] = {
        {SCHEMA("spread: paid"), "expected a 'key'"},
        {SCHEMA("key: no, spread: true"), "write 'spread: paid'"},
        {SCHEMA("key: no, spread: qty"), "has a field 'qty' already"},
        {SCHEMA("key: no, carry: [shipping]"), "a field of type enum"},
        {SCHEMA("key: no, carry: [shop, shop]"), "has a field 'shop' already"},
        {SCHEMA("key: no, carry: [kind], entries: true"), "has a field 'kind' already"},
        {SCHEMA_WITH(", d: enum, e: enum, f: enum, g: enum, h: enum, i: enum, j: enum, k: enum",
                     "key: no, carry: [shop, a, b, c], spread: paid"),
         "at most 16"},
        {SCHEMA("key: no, spread: share, " EARN), "expected 'spread: paid'"}};
    (void)state;
    for (size_t i = 0; i < sizeof CASES / sizeof *CASES; i++) {
        struct schema_version *v = NULL;
        struct error err;
        assert_int_equal(schema_version_open(1, bytes_of_str(CASES[i][0]), &v, &err), ERR_CONFIG);
        if (!strstr(err.msg, CASES[i][1]))
            fail_msg("%s", err.msg);
    }
}

/* A record of release 0.5 must keep its meaning, and that release must be able to read it. */
static void test_only_a_wide_version_takes_a_ninth_field(void **state)
{
    struct record_value items[RECORD_VALUES_MAX], ninth = {.id = 9, .type = FIELD_ENUM};
    struct arena arena = {0};
    struct buf eight = {0};
    (void)state;
    ninth.text = bytes_of_str("li");
    for (name_id id = 1; id <= 8; id++)
        items[id - 1] = (struct record_value){.id = id, .type = FIELD_NUMBER};
    record_values_put(&eight, (struct record_values){items, 8});
    for (int is_wide = 0; is_wide < 2; is_wide++) {
        struct version v = {.fields = buf_bytes(&eight), .is_wide = is_wide};
        struct record_values got;
        keeps_add_enums(&v, (struct record_values){&ninth, 1}, &arena);
        struct reader r = reader_of(v.fields);
        assert_true(record_values_take(&r, items, &got));
        assert_int_equal(got.n, 8 + is_wide);
    }
    buf_free(&eight);
    arena_close(&arena);
}

static void test_the_keys_wait_for_their_rules(void **state)
{
    assert_int_equal(world_setup_with(state, YAML), 0);
    struct world *w = *state;
    struct command c = {
        .type = COMMAND_SCHEMA, .content = w->config->schema_text, .rules = RULES_PAID - 1};
    assert_int_equal(world_run_at(w, 0, &c).error, ERR_CONFLICT);
    c.rules = RULES_PAID;
    assert_int_equal(world_run_at(w, 0, &c).status, REPLY_OK);
}

/* --- shares --- */

static void test_shares_add_up_and_never_exceed_a_line(void **state)
{
    static const uint64_t UNITS[] = {1, 37, CENT, UINT64_C(1000000000000000)};
    struct record_value total = {.id = name_id_of(NAME_FIELD, bytes_of_str("amount"))};
    (void)state;
    for (uint64_t seed = 1; seed <= 5000; seed++) {
        struct rng rng = rng_of_seed(seed);
        struct record_value amounts[LINES];
        struct record_values lines[LINES];
        decimal_t shares[LINES];
        uint64_t unit = UNITS[seed % 4];
        size_t n = 1 + rng_below(&rng, LINES);
        wide_t listed = 0, sum = 0;
        total.number = (decimal_t)(rng_below(&rng, 9000) * unit);
        for (size_t i = 0; i < n; i++) {
            amounts[i] = total;
            amounts[i].number = (decimal_t)(rng_below(&rng, 3000) * unit);
            lines[i] = (struct record_values){&amounts[i], 1};
            listed += amounts[i].number;
        }
        shares_spread((struct record_values){&total, 1}, 0, lines, NULL, n, shares);
        wide_t goods = listed < total.number ? listed : total.number;
        for (size_t i = 0; i < n && listed > 0; i++) {
            wide_t off = shares[i] - amounts[i].number * goods / listed;
            assert_true(shares[i] >= 0 && shares[i] <= amounts[i].number);
            assert_true(off >= -CENT && off <= CENT && (unit < CENT || shares[i] % CENT == 0));
            sum += shares[i];
        }
        assert_true(sum == goods);
    }
}

static void test_shares_follow_refunds_and_exchanges(void **state)
{
    struct world *w = *state;
    SEND("1 | no=A amount=312 shipping=12 " FOOD TOBACCO);
    assert_paid("F", "150");
    assert_int_equal(balance(w, 1), 150);
    SEND("1 | no=A exchange=E amount=0 | sku=T qty=-1 | sku=N qty=1 amount=400");
    assert_paid("N", "200");
    assert_int_equal(balance(w, 1), 300);
    SEND("1 | no=A refund=R | sku=F");
    assert_paid("N", "200");
    assert_int_equal(balance(w, 1), 200);
    world_check(w);
}

static void test_a_refunded_line_leaves_the_other_shares(void **state)
{
    static const struct {
        const char *refund;
        int food;
    } CASES[] = {{"| sku=F amount=150", 0},
                 {"amount=162 shipping=12 | sku=F amount=150", 0},
                 {"amount=150 | sku=F amount=200", 0},
                 {"| sku=F amount=20", 130},
                 {"| sku=F qty=1", 75},
                 {"| sku=F qty=1 amount=75", 75},
                 {"amount=75 | sku=F qty=1 amount=100", 75}};
    struct world *w = *state;
    SEND("1 | no=A amount=312 shipping=12 " FOOD TOBACCO);
    for (size_t i = 0; i < sizeof CASES / sizeof *CASES; i++) {
        SEND("1 | no=A refund=R updated=%zu %s", i + 1, CASES[i].refund);
        assert_paid("T", "150");
        assert_int_equal(balance(w, 1), CASES[i].food);
        world_check(w);
    }
    SEND("1 | no=B amount=100 currency=USD | sku=X amount=50 | sku=Y amount=50 | sku=Z amount=50");
    SEND("1 | no=B refund=R | sku=X amount=33.33");
    assert_paid("X", "0");
    assert_one("sum(order.line.paid where sku != \"\") + 12 = sum(order.amount)");
}

static void test_late_and_kept_lines_earn(void **state)
{
    struct world *w = *state;
    SEND("1 ago=20 | no=A amount=300 updated=1");
    SEND("1 ago=20 | no=A amount=300 updated=2 | sku=F amount=200");
    assert_int_equal(balance(w, 1), 200);
    SEND("1 ago=20 | no=A amount=300 updated=3 | sku=F amount=200 | sku=T amount=200");
    assert_int_equal(balance(w, 1), 150);
    SEND("1 | no=A amount=300 a=sent updated=4");
    assert_int_equal(balance(w, 1), 150);
    SEND("1 | no=A amount=200 updated=5");
    assert_int_equal(balance(w, 1), 100);
    assert_paid("F", "100");
    world_check(w);
}

static void test_coupons_return_receipts_and_currencies(void **state)
{
    struct world *w = *state;
    SEND("1 | no=A " FOOD TOBACCO "| sku=C amount=-100");
    SEND("1 | no=B amount=-90 | sku=R amount=-100");
    SEND("1 | no=C amount=1 currency=USD | sku=U amount=1 | sku=V amount=1");
    assert_paid("F", "150");
    assert_paid("R", "-90");
    assert_paid("U", "3.563457");
    assert_one("sum(order.line.paid) = sum(order.amount)");
    world_check(w);
}

static void test_orders_without_a_key_are_covered(void **state)
{
    struct world *w = *state;
    SEND("1 id=a | shop=north amount=300 " FOOD TOBACCO);
    assert_one("sum(order.line.paid where sku = \"F\" and shop = \"north\") = 150");
    assert_int_equal(balance(w, 1), 150);
    w->options.book_bytes_max = 2; /* the next one gets no sheet */
    world_reopen(w);
    SEND("1 id=b | shop=north amount=30 | sku=X amount=40");
    assert_paid("X", "40");
    assert_one("sum(order.entry.amount where shop = \"north\" and kind = \"sale\") = 330");
    assert_one("sum(order.line.paid) = 330");
    world_check(w);
}

static void test_what_was_paid_reaches_the_lines(void **state)
{
    struct world *w = *state;
    SEND("1 | no=A amount=131 shipping=12 | sku=A qty=2");
    SEND("1 | no=B amount=100 | sku=B amount=60 | sku=C");
    SEND("1 | no=C amount=100 | sku=D qty=2 price=30 | sku=E price=20");
    SEND("1 | no=D amount=450 | sku=F amount=200 | sku=G amount=200");
    SEND("1 | no=E amount=-90 | sku=H qty=-1");
    SEND("1 id=plain | amount=70 | sku=I");
    assert_paid("A", "119");
    assert_paid("C", "40");
    assert_paid("D", "75");
    assert_paid("F", "225");
    assert_paid("H", "-90");
    assert_paid("I", "70");
    SEND("1 | no=C refund=R amount=37.5 | sku=D qty=1");
    assert_paid("E", "25");
    assert_one("sum(order.line.paid) = sum(order.amount) and count(order.line) = 9");
    world_check(w);
}

static void test_money_that_fits_no_line_is_a_rest(void **state)
{
    struct world *w = *state;
    SEND("1 | no=A shop=north amount=100 | sku=A qty=1 | sku=B qty=3");
    assert_one("sum(order.line.paid where shop = \"north\") = 100");
    SEND("1 | no=B shop=north amount=30");
    assert_one("sum(order.line.paid where shop = \"north\") = 130");
    SEND("1 id=plain | shop=north amount=5");
    assert_one("sum(order.line.paid where shop = \"north\") = 135 and count(order.line) = 2");
    world_check(w);
    SEND("1 | no=C shop=south amount=400 | sku=C qty=1 amount=200 | sku=D qty=1 amount=200");
    SEND("1 | no=C refund=R amount=150 | sku=C qty=1");
    assert_paid("B", "0");
    assert_paid("D", "200");
    assert_one("sum(order.line.paid) = sum(order.amount)");
    world_check(w);
    SEND("1 | no=A void=true");
    SEND("1 | no=D category=food amount=7");
    SEND("1 | no=E category=food amount=20 | sku=E | sku=F category=toys amount=9");
    assert_one("sum(order.line.paid where category = \"food\") = 18");
    assert_one("count(order.line where category = \"food\") = 2");
    assert_one("sum(order.line.paid) = sum(order.amount)");
    world_check(w);
}

static void test_the_switch_gives_stored_lines_their_money(void **state)
{
    assert_int_equal(records_setup_from(state, YAML, RULES_ONE_MODEL - 1), 0);
    struct world *w = *state;
    SEND("1 | no=A amount=100 | sku=A qty=1");
    assert_paid("A", "0");
    struct command c = {.type = COMMAND_RULES,
                        .rules = RULES_ONE_MODEL,
                        .catalogue = machine_catalogue(w->machines[0])->version};
    c = (struct command){.type = COMMAND_SEGMENT_SYNC, .content = world_run_at(w, 0, &c).content};
    for (unsigned i = 1; i < WORLD_SHARDS; i++)
        assert_int_equal(world_run_at(w, i, &c).status, REPLY_OK);
    assert_paid("A", "100");
    SEND("1 | no=A refund=R amount=40");
    assert_one("sum(order.line.paid) = 60");
    world_check(w);
}

/* --- entries --- */

static void test_a_void_order_follows_its_shop_and_day(void **state)
{
    struct world *w = *state;
    SEND("1 backfill=1 ago=20 | no=A shop=north amount=100 updated=1");
    SEND("1 | no=A void=true");
    assert_months("100", "-100");
    SEND("1 backfill=1 ago=20 | no=A shop=south amount=100 updated=2 corrects=1");
    assert_one("count(order.void where shop = \"south\") = 1");
    SEND("1 backfill=1 ago=2 | no=A amount=100 updated=3 corrects=1");
    assert_months("0", "0");
    world_check(w);
}

/* 450,000 minutes after the year began, it was yesterday. */
static void test_a_removed_order_leaves_no_void_no_refund_and_no_entry(void **state)
{
    struct world *w = *state;
    SEND("1 ago=5 | no=A amount=200 updated=450001 seq=2 " FOOD);
    SEND("1 ago=3 | no=A refund=R amount=50");
    SEND("1 | no=A void=true updated=450001 seq=2");
    assert_one("count(order.void) = 1 and count(order.refund) = 1 and count(order.entry) = 3");
    SEND("1 | no=A void=removed updated=450001 seq=3");
    SEND("1 | no=A void=true updated=450002");
    assert_one("count(order) = 0 and count(order.void, ever) = 0 and count(order.refund, ever) = 0 "
               "and count(order.entry) = 0 and not points >= 1");
    SEND("1 ago=5 | no=A amount=200 updated=450003 " FOOD); /* it returns under another id */
    assert_months("0", "150");
    SEND("1 | no=A void=true updated=450004");
    assert_one("count(order.void, ever) = 1");
    world_check(w);
}

static void test_a_removal_loses_to_a_later_row_in_any_order(void **state)
{
    struct world *w = *state;
    SEND("1 | no=A amount=100 updated=450001 seq=4");
    SEND("1 | no=A refund=R amount=30 updated=450001 seq=2");
    SEND("1 | no=A void=removed updated=450001 seq=3");
    assert_one("sum(order.amount) = 70");
    SEND("1 | no=A refund=R void=removed updated=450001 seq=3");
    assert_one("sum(order.amount) = 100 and count(order.entry) = 1");
    world_check(w);
}

static void test_a_removal_starts_no_automation(void **state)
{
    struct world *w = *state;
    assert_false(event_start(w, "1 | no=A void=true").in.ingest.is_backfill);
    assert_true(event_start(w, "1 | no=A void=removed").in.ingest.is_backfill);
}

static void test_a_change_of_a_closed_month_is_booked_on_its_arrival(void **state)
{
    struct world *w = *state;
    SEND("1 backfill=1 ago=20 | no=A shop=north amount=400 updated=1 " FOOD TOBACCO);
    SEND("1 ago=20 | no=A a=sent updated=2");
    assert_one("count(order.entry) = 1");
    SEND("1 | no=A exchange=E | sku=T amount=-200 | sku=N amount=250");
    SEND("1 | no=A refund=R amount=70");
    assert_months("400", "-20");
    assert_one("sum(order.entry.amount where kind = \"exchange\") = 50");
    SEND("1 ago=15 | no=A refund=S amount=5");
    assert_months("400", "-25");
    SEND("1 | no=A refund=S void=true");
    for (int i = 3; i < 130; i++)
        SEND("1 | no=A amount=390 updated=%d", i);
    assert_months("400", "-30");
    assert_one(
        "sum(order.entry.amount where kind = \"correction\") = -5 and count(order.entry) = 6");
    SEND("1 | no=A shop=south corrects=1 updated=200");
    assert_one("sum(order.entry.amount where shop = \"north\", last_month) = 400 and "
               "sum(order.entry.amount where shop = \"south\") = 370");
    SEND("1 ago=12 | no=B amount=7");
    assert_months("400", "-23");
    assert_one("count(order.entry where kind = \"sale\") = 2");
    world_check(w);
    go_to_day(w, date("2026-12-01"));
    SEND("1 ago=1 | no=C amount=1");
    assert_months("-22", "0");
}

static void test_a_file_is_late_only_for_months_that_closed_with_buyers(void **state)
{
    struct world *w = *state;
    IMPORT(import_begin(w, 7), "a1 ago=20 | no=A amount=100");
    assert_months("100", "0");
    go_to_day(w, date("2026-12-10"));
    IMPORT(import_begin(w, 7), "a1 ago=20 | no=B amount=7");
    assert_months("0", "7");
    IMPORT(import_begin(w, 7), "a%u ago=20 | no=C amount=5", 1 + WORLD_SHARDS);
    assert_one("sum(order.amount) = 5 and sum(order.entry.amount, this_month) = 5");
}

static void test_a_merge_and_an_unlink_book_their_changes_today(void **state)
{
    struct world *w = *state;
    SEND("1 backfill=1 ago=20 | no=A shop=north amount=100 updated=1");
    SEND("2 backfill=1 ago=20 | no=A shop=north amount=80 updated=2");
    SEND("1 2 id=link");
    assert_months("180", "-100");
    assert_one("sum(order.amount) = 80 and count(order.entry where kind = \"sale\") = 2");
    SEND("2 | no=A amount=70 updated=3");
    assert_months("180", "-110");
    world_check(w);
    unlink_people(w, 1, 2);
    assert_one("sum(order.entry.amount, last_month) = 100 and count(order.entry) = 1");
    assert_one("sum(order.entry.amount, last_month) = 80 and sum(order.entry.amount) = 70");
    SEND("3 4 id=pair");
    SEND("3 backfill=1 ago=20 | no=B amount=7 updated=1");
    SEND("4 backfill=1 ago=20 | no=B amount=9 updated=2");
    unlink_people(w, 3, 4);
    assert_int_equal(count(w, "sum(order.amount) <= 9 and sum(order.entry.amount, last_month) > 0"),
                     1);
    assert_one("sum(order.amount) <= 9 and sum(order.entry.amount, this_month) = 7");
    world_check(w);
}

static void test_a_merge_keeps_two_sales_with_one_number(void **state)
{
    struct world *w = *state;
    SEND("1 ago=1 | no=A shop=north amount=300");
    SEND("2 ago=1 | no=A shop=south amount=50");
    SEND("3 ago=3 | no=A shop=south amount=7");
    SEND("1 2 3 id=link");
    assert_one("count(order) = 3 and sum(order.amount) = 357");
    SEND("1 | no=A shop=north refund=R amount=100");
    SEND("1 ago=3 | no=A shop=south amount=8");
    SEND("2 | no=A refund=S amount=10");
    assert_one("sum(order.amount where shop = \"north\") = 200 and sum(order.amount) = 248");
    assert_int_equal(send_event(w, "1 | no=A shop=east refund=T amount=1").code, ERR_INVALID);
    world_check(w);
    unlink_people(w, 1, 2);
    SEND("2 | no=A refund=U amount=1");
    assert_one("count(order) = 1 and sum(order.amount) = 39");
    world_check(w);
}

static void test_a_late_removal_keeps_its_entries(void **state)
{
    struct world *w = *state;
    SEND("1 backfill=1 ago=85 | no=A amount=100 updated=1");
    SEND("1 | no=A void=removed updated=2");
    pass_days(w, 30);
    world_check(w);
    assert_one("count(order) = 0 and sum(order.entry.amount) = -100");
}

static void test_a_refund_outlasts_its_sale(void **state)
{
    struct world *w = *state;
    SEND("1 backfill=1 ago=88 | no=A shop=north amount=1000");
    SEND("1 | no=A refund=R amount=400");
    pass_days(w, 30);
    world_check(w); /* also expires the index */
    assert_one("sum(order.entry.amount where shop = \"north\") = -400");
    assert_one("first(order.entry) = 2026-11-10 and first(order.entry.kind) = \"refund\"");
}

static void test_a_huge_order_adds_up_without_a_replay(void **state)
{
    static const char LINE[] = "|sku=S amount=1";
    struct world *w = *state;
    struct buf lines = {0};
    for (int i = 0; i < 800; i++)
        buf_put(&lines, LINE, strlen(LINE));
    SEND("1 backfill=1 ago=20 | no=A amount=900 %.*s", (int)lines.len, (const char *)lines.data);
    SEND("1 | no=A refund=S amount=30");
    SEND("1 backfill=1 ago=15 | no=A refund=R %.*s", (int)lines.len, (const char *)lines.data);
    buf_free(&lines);
    assert_months("100", "-30");
}

/* --- random orders --- */

/* The first two are the sales, and the first half lies in October. */
static void draw_message(struct world *w, struct rng *rng, unsigned i, char *out)
{
    static const char *const CHANGES[][2] = {{"refund", "amount=33.33"},
                                             {"refund", "amount=170"},
                                             {"refund", "shipping=5"},
                                             {"refund", "amount=70 | sku=F qty=1"},
                                             {"refund", "amount=140 | sku=F"},
                                             {"refund", "amount=150 | sku=T"},
                                             {"refund", "| sku=T amount=70"},
                                             {"refund", ""},
                                             {"exchange", "| sku=T qty=-1 | sku=N amount=260"},
                                             {"exchange", "| sku=F qty=-1 | sku=T amount=20"}};
    enum { N = sizeof CHANGES / sizeof *CHANGES };
    unsigned pick = (unsigned)rng_below(rng, N + 1), number = (unsigned)rng_below(rng, 100);
    int ago = (int)rng_below(rng, CLOSED_AGO) + (i < MESSAGES / 2 ? CLOSED_AGO : 0);
    if (i < 2)
        (void)snprintf(
            out, MESSAGE_LEN,
            "ago=25 | no=A%u corrects=1 shop=s%u amount=3%02u.07 shipping=9 currency=%s " FOOD
                TOBACCO,
            i, i, number, pick % 2 ? "USD" : "CNY");
    else if (pick == N)
        (void)snprintf(out, MESSAGE_LEN, "| no=A%u void=true updated=%d", i % 2,
                       (today(w) - ago - date("2026-01-01")) * 24 * 60);
    else
        (void)snprintf(out, MESSAGE_LEN, "ago=%d | no=A%u %s=R%u-%u %s", ago, i % 2,
                       CHANGES[pick][0], number, i, CHANGES[pick][1]);
}

struct month {
    one_id member;
    name_id event;
    int32_t last_day;
    uint64_t digest;
};

static void add_entry(void *ctx, const struct index_op *op)
{
    struct month *m = ctx;
    if (op->kind != INDEX_EVENT || op->member != m->member || op->name != m->event ||
        op->event->day > m->last_day)
        return;
    uint64_t hash = (uint64_t)op->event->second;
    for (size_t i = 0; i < EVENT_FIELDS_MAX; i++)
        hash = hash64_seed(op->event->fields[i].text, hash + (uint64_t)op->event->fields[i].sum);
    m->digest += hash;
}

static uint64_t entries_until(struct world *w, unsigned person, int ago)
{
    struct month m = {.member = world_view(w, 0, id_of(w, person))->id,
                      .event = schema_reversal_id(w->schema->events[0].id, REVERSAL_ENTRY),
                      .last_day = today(w) - ago};
    machine_rebuild(w->machines[shard_of_profile(w, m.member)], add_entry, &m);
    return m.digest;
}

/* world_check compares the live index with one that is filled from the profiles. */
static void assert_sound(struct world *w)
{
    assert_int_equal(
        count(w, "sum(order.entry.amount) != sum(order.amount) or "
                 "sum(order.entry.amount where shop = \"s0\") != sum(order.amount where shop = "
                 "\"s0\") or "
                 "sum(order.line.paid) != sum(order.amount)"),
        0);
    world_check(w);
}

/* Person 1 gets October and then November. Two others share all, shuffled, and then merge. */
static void run_seed(struct world *w, uint64_t seed)
{
    char messages[MESSAGES][MESSAGE_LEN];
    unsigned other = seed % 2 ? 3 : 2 + WORLD_SHARDS;
    struct rng rng = rng_of_seed(seed);
    for (unsigned i = 0; i < MESSAGES; i++)
        draw_message(w, &rng, i, messages[i]);
    for (size_t i = 0; i < MESSAGES / 2; i++)
        SEND("1 backfill=1 %s", messages[i]);
    uint64_t october = entries_until(w, 1, CLOSED_AGO);
    assert_int_not_equal(october, 0);
    for (size_t i = MESSAGES / 2; i < MESSAGES; i++) {
        SEND("1 %s", messages[i]);
        assert_true(entries_until(w, 1, CLOSED_AGO) == october);
    }
    for (size_t i = (size_t)2 * MESSAGES; i-- > 0;) {
        const char *message = messages[i < MESSAGES ? i : rng_below(&rng, MESSAGES)];
        SEND("%u backfill=1 %s", rng_below(&rng, 2) ? 2 : other, message);
    }
    uint64_t alone = entries_until(w, 2, 0);
    const uint64_t apart = entries_until(w, 2, CLOSED_AGO) + entries_until(w, other, CLOSED_AGO);
    assert_sound(w);
    SEND("2 %u id=link", other);
    assert_true(entries_until(w, 2, CLOSED_AGO) == apart);
    assert_sound(w);
    unlink_people(w, 2, other);
    assert_true(entries_until(w, 2, 0) == alone);
    assert_sound(w);
    for (unsigned i = 0; i < MESSAGES; i++) { /* another October comes too late */
        draw_message(w, &rng, i % (MESSAGES / 2), messages[0]);
        SEND("1 %s", messages[0]);
        assert_true(entries_until(w, 1, CLOSED_AGO) == october);
    }
    assert_sound(w);
}

static void test_a_closed_month_stays_in_any_order_of_arrival(void **state)
{
    for (unsigned seed = 1; seed <= setting("PAID_SEEDS", SEEDS); seed++) {
        print_message("seed %u\n", seed);
        run_seed(*state, seed);
        assert_int_equal(world_teardown(state), 0);
        assert_int_equal(setup(state), 0);
    }
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, world_teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_mistakes_are_named),
        cmocka_unit_test(test_only_a_wide_version_takes_a_ninth_field),
        cmocka_unit_test_teardown(test_the_keys_wait_for_their_rules, world_teardown),
        cmocka_unit_test(test_shares_add_up_and_never_exceed_a_line),
        TEST(test_shares_follow_refunds_and_exchanges),
        TEST(test_a_refunded_line_leaves_the_other_shares),
        TEST(test_late_and_kept_lines_earn),
        TEST(test_coupons_return_receipts_and_currencies),
        TEST(test_orders_without_a_key_are_covered),
        TEST(test_what_was_paid_reaches_the_lines),
        TEST(test_money_that_fits_no_line_is_a_rest),
        cmocka_unit_test_teardown(test_the_switch_gives_stored_lines_their_money, world_teardown),
        TEST(test_a_void_order_follows_its_shop_and_day),
        TEST(test_a_removed_order_leaves_no_void_no_refund_and_no_entry),
        TEST(test_a_removal_loses_to_a_later_row_in_any_order),
        TEST(test_a_removal_starts_no_automation),
        TEST(test_a_change_of_a_closed_month_is_booked_on_its_arrival),
        TEST(test_a_file_is_late_only_for_months_that_closed_with_buyers),
        TEST(test_a_merge_and_an_unlink_book_their_changes_today),
        TEST(test_a_merge_keeps_two_sales_with_one_number),
        TEST(test_a_late_removal_keeps_its_entries),
        TEST(test_a_refund_outlasts_its_sale),
        TEST(test_a_huge_order_adds_up_without_a_replay),
        TEST(test_a_closed_month_stays_in_any_order_of_arrival),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
