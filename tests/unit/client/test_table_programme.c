/* Tables of a member programme: from the guess to the stops and the events. */
#include <base/rng.h>
#include <importer/parcel.h>
#include <importer/preview.h>
#include <importer/reconcile.h>

#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>

#include <cmocka.h>

#define COUNT(array) (sizeof(array) / sizeof *(array))

#define PEOPLE                                                                                     \
    "timezone: Asia/Shanghai\n"                                                                    \
    "currency: CNY\n"                                                                              \
    "rates: {USD: 7}\n"                                                                            \
    "identities:\n"                                                                                \
    "  - {name: member, limit: 1}\n"                                                               \
    "  - {name: phone, limit: 3, normalize: phone}\n"                                              \
    "  - {name: email, limit: 3, normalize: email}\n"                                              \
    "traits:\n"                                                                                    \
    "  - {name: points, type: counter, expires: {months: 12}}\n"                                   \
    "  - {name: growth, type: counter}\n"
#define ORDER                                                                                      \
    "events:\n"                                                                                    \
    "  order:\n"                                                                                   \
    "    fields: {shop: enum, order_no: text, amount: number, shipping: money, tax: money}\n"      \
    "    lines: {sku: enum, qty: number, amount: number}\n"                                        \
    "    metrics: [count]\n"                                                                       \
    "    keep_days: 1100\n"

static const char PLAIN[] = PEOPLE "  - {name: birth, type: date}\n" ORDER "    key: order_no\n";
static const char STRICT[] = PEOPLE ORDER "    key: [shop, order_no]\n";
static const char FULL[] =
    PEOPLE "  - {name: birth, type: date, birthday: true}\n" ORDER "    key: [shop, order_no]\n"
           "    key_default: {shop: a}\n"
           "    charges: [shipping, tax]\n"
           "consents: {marketing: [email, sms], profiling: []}\n";

struct trial {
    const char *file;
    const char *expected; /* a line for each stop, or else for each event */
    const char *mapping;  /* NULL: the guess */
    const char *schema;   /* NULL: FULL */
    const char *as_of;
};

struct run {
    struct bytes unread;
    struct unpack *input;
    struct table table;
    struct error err;
};

static enum error_code read_piece(void *ctx, struct bytes *piece, struct error *err)
{
    (void)err;
    *piece = *(struct bytes *)ctx;
    ((struct bytes *)ctx)->len = 0;
    return ERR_OK;
}

static bool begin(struct run *r, const struct trial *t)
{
    struct schema_version *schema = NULL;
    struct buf guess = {0};
    char problem[CSV_PROBLEM_MAX] = "";
    *r = (struct run){.unread = bytes_of_str(t->file),
                      .table = {.as_of = t->as_of, .tally.memory_max = 1 << 20}};
    struct unpack_plan plan = {.read = read_piece, .ctx = &r->unread};
    if (schema_version_open(1, bytes_of_str(t->schema ? t->schema : FULL), &schema, &r->err) ||
        unpack_open(&plan, &r->input, &r->err) ||
        table_open(&r->table, r->input, false, schema, &r->err) ||
        (!t->mapping && table_guess(&r->table, &guess, NULL, problem, &r->err)) || problem[0])
        fail_msg("%s%s\n%s", r->err.msg, problem, t->file);
    schema_version_drop(schema);
    struct bytes mapping = t->mapping ? bytes_of_str(t->mapping) : buf_bytes(&guess);
    bool ok = !table_take_map(&r->table, "map", mapping, true, &r->err) &&
              !table_begin(&r->table, false, &r->err);
    buf_free(&guess);
    return ok;
}

static void end(struct run *r)
{
    table_close(&r->table);
    unpack_close(r->input);
}

static const struct reconciliation *pass(struct run *r, const struct trial *t)
{
    if (!begin(r, t) || reconcile_pass(&r->table, &r->err))
        fail_msg("%s\n%s", r->err.msg, t->file);
    const struct reconciliation *found = reconcile_result(r->table.reconcile);
    if (!found)
        abort();
    return found;
}

static void put_text(FILE *out, const char *label, struct oneid_str text)
{
    if (text.len > 0)
        (void)fprintf(out, "%s%.*s", label, (int)text.len, text.data);
}

static void put_values(FILE *out, const struct oneid_value *v, size_t n)
{
    for (size_t i = 0; i < n; i++) {
        (void)fprintf(out, " %s=", v[i].name);
        if (v[i].type == ONEID_TEXT)
            put_text(out, "", v[i].text);
        else
            (void)fprintf(out, "%lld", (long long)v[i].integer);
    }
}

/* It goes through a parcel, as with --group. */
static void put_event(FILE *out, const struct table_event *row)
{
    struct buf packed = {0};
    struct arena arena = {0};
    struct parcel p = {0};
    parcel_pack(&(struct parcel){.event = row->event, .sequel = row->sequel}, &packed);
    assert_true(parcel_unpack(buf_bytes(&packed), &arena, &p));
    const struct oneid_event *e = &p.event;
    put_values(out, e->traits, e->n_traits);
    put_values(out, e->fields, e->n_fields);
    put_values(out, p.sequel.balances, p.sequel.n_expiring);
    put_text(out, " until ", p.sequel.n_expiring ? p.sequel.last_day : e->last_day);
    for (size_t i = 0; i < e->n_tags_add; i++)
        put_text(out, " tag ", e->tags_add[i]);
    for (size_t i = 0; i < e->n_consents; i++) {
        (void)fprintf(out, " %c%s", e->consents[i].is_given ? '+' : '-', e->consents[i].name);
        put_text(out, "@", e->consents[i].at);
    }
    (void)fputs(e->n_ignored ? " left out\n" : "\n", out);
    arena_close(&arena);
    buf_free(&packed);
}

static void put_events(FILE *out, const struct trial *t)
{
    struct run r;
    struct csv_row row;
    struct table_event e;
    struct complaint why;
    assert_true(begin(&r, t));
    for (enum csv_status s; (s = table_next(&r.table, &row, &e, &why)) <= CSV_REFUSED;) {
        if (s == CSV_REFUSED || e.is_unpaid)
            (void)fputs(s == CSV_REFUSED ? " refused\n" : " waits\n", out);
        else
            put_event(out, &e);
    }
    end(&r);
}

static void check(const struct trial *trials, size_t n)
{
    size_t wrong = 0;
    for (const struct trial *t = trials; t < trials + n; t++) {
        struct run r;
        char *text;
        size_t len;
        FILE *out = open_memstream(&text, &len);
        const struct reconciliation *found = pass(&r, t);
        size_t n_stops = found->n_stops;
        for (size_t i = 0; i < n_stops; i++)
            (void)fprintf(out, "%s %s\n", found->stops[i].kind, found->stops[i].choices[0].yaml);
        end(&r);
        if (n_stops == 0)
            put_events(out, t);
        assert_int_equal(fclose(out), 0);
        if (strcmp(text, t->expected) != 0) {
            print_error("%sgave\n%sand not\n%s", t->file, text, t->expected);
            wrong++;
        }
        free(text);
    }
    assert_int_equal(wrong, 0);
}

#define T1 "2024-12-01T10:00:00"
#define T2 "2024-12-16T11:00:00"
#define ORDERS                                                                                     \
    "event: order\n"                                                                               \
    "columns: {m: id member, t: time, no: field order_no, "
#define TRIAL(text, ...)                                                                           \
    {                                                                                              \
        .file = text, .expected = __VA_ARGS__                                                      \
    }

static void test_lists_of_consents(void **state)
{
    static const struct trial TRIALS[] = {
        TRIAL("Email,Phone,Accepts Email Marketing,Accepts SMS Marketing\n"
              "a@b.cn,13900000001,yes,no\n",
              " +marketing.email -marketing.sms\n"),
        TRIAL("Email,Accepts Email Marketing\n"
              "a@b.cn,yes\n",
              " tag newsletter\n", .schema = PLAIN),
        TRIAL("Email,Email Marketing Consent,Email Marketing Consent Timestamp,Email Suppressions\n"
              "a@b.cn,SUBSCRIBED," T1 ",[]\n"
              "b@b.cn,SUBSCRIBED," T1 ",SPAM_COMPLAINT\n"
              "c@b.cn,NEVER_SUBSCRIBED,,\n"
              "d@b.cn,UNSUBSCRIBED," T2 ",\n",
              " +marketing.email@" T1 "\n -marketing.email\n\n -marketing.email@" T2 "\n"),
        TRIAL("Email Address,Phone Number,OPTIN_TIME,UNSUB_TIME,UNSUB_CAMPAIGN_ID,UNSUB_REASON\n"
              "a@b.cn,," T1 "," T2 ",1,Unsubscribed by admin\n",
              " -marketing.email@" T2 "\n"),
        TRIAL("Email,Status,OPTIN_TIME\n"
              "a@b.cn,subscribed," T1 "\nb@b.cn,unsubscribed," T1 "\n",
              " +marketing.email\n -marketing.email\n"),
        TRIAL("Email,Status,OPTIN_TIME,UNSUB_TIME\n"
              "a@b.cn,subscribed," T2 "," T1 "\n",
              " -marketing.email@" T1 " +marketing.email@" T2 "\n"),
        TRIAL("会员号,是否退订,退订时间\n"
              "m1,是,2024/12/1\n"
              "m2,否,1970-01-01 08:00:00\n"
              "m3,是,\n",
              " -marketing@2024-12-01\n\n -marketing\n"),
        TRIAL("会员号,是否接收短信,授权时间\n"
              "m1,同意," T1 "\n"
              "m2,未知,\n",
              " +marketing.sms@" T1 "\n\n"),
        TRIAL("会员号,个性化推荐,Consent (SMS),marketing.email\n"
              "m1,关闭,Y,Opted out\n",
              " -marketing.email +marketing.sms -profiling\n"),
        TRIAL("会员号,是否同意,微信营销,SMS Transactional Consent\n"
              "m1,是,是,yes\n",
              "\n"),
        TRIAL("会员号,短信订阅\n"
              "m1,1\n"
              "m2,2\n",
              "unknown_word values: {\"短信订阅\": {\"2\": \"no\"}}\n"),
        TRIAL("会员号,退订状态\n"
              "m1,在订\n",
              "unknown_word values: {\"退订状态\": {\"在订\": \"no\"}}\n"),
        TRIAL("会员号,黑名单\n"
              "m1,是\n",
              "skipped_opt_out columns: {\"黑名单\": \"optout marketing\"}\n"
              "values: {\"黑名单\": {\"是\": \"yes\"}}\n"),
        TRIAL("Email,Email Consent,List Suppressions\n"
              "a@b.cn,yes,BOUNCE\n",
              "skipped_opt_out columns: {\"List Suppressions\": \"optout marketing\"}\n"
              "values: {\"List Suppressions\": {\"BOUNCE\": \"yes\"}}\n"),
        TRIAL("Email,SMS Newsletter,Email and SMS Consent\n"
              "a@b.cn,yes,yes\n",
              " +marketing.sms\n"),
        TRIAL("Email,Email/SMS Opt Out\n"
              "a@b.cn,yes\n",
              " -marketing\n"),
        TRIAL("会员号,接收短信推送,接收推送\n"
              "m1,是,是\n",
              " +marketing.sms\n"),
        TRIAL("m,c,at,out\n"
              "m1,maybe,,\n"
              "m2,maybe,,x\n"
              "m3,no,soon,\n"
              "m4,yes,soon,\n",
              " refused\n -profiling\n -profiling\n refused\n",
              .mapping =
                  "columns: {m: id member, c: consent profiling, at: consent_at profiling, "
                  "out: optout profiling}\naccept: {unknown_word c: yes, unknown_word out: yes}"),
    };
    (void)state;
    check(TRIALS, COUNT(TRIALS));
}

static void test_birthdays(void **state)
{
    static const struct trial TRIALS[] = {
        TRIAL("会员号,生日,生日类型\n"
              "m1,1990/2/30,农历\n"
              "m2,01-02,公历\n"
              "m3,12月31日,\n"
              "m4,8-15,阴历\n"
              "m5,1990-02-30,公历\n"
              "m6,1900-01-01,农历\n"
              "m7,19900815,农历\n"
              "m8,1-31,农历\n",
              " birth=lunar:1990-02-30\n birth=--01-02\n birth=--12-31\n birth=lunar:--08-15\n "
              "refused\n\n birth=lunar:1990-08-15\n refused\n"),
        TRIAL("member,birthday\n"
              "m1,01/02\n"
              "m2,31/12\n"
              "m3,Feb 29\n"
              "m4,lunar:--01-02\n"
              "m5,12.1\n"
              "m6,1990-08\n",
              " birth=--02-01\n birth=--12-31\n birth=--02-29\n birth=lunar:--01-02\n refused\n "
              "refused\n"),
        TRIAL("member,birthday\n"
              "m1,01/02\n",
              " refused\n"),
        TRIAL("会员号,生日,是否农历\n"
              "m1,8-15,是\n"
              "m2,8-15,否\n",
              " birth=lunar:--08-15\n birth=--08-15\n"),
        TRIAL("会员号,农历生日\n"
              "m1,8-15\n"
              "m2,正月廿三\n"
              "m3,1990年闰五月三十\n",
              " birth=lunar:--08-15\n birth=lunar:--01-23\n birth=lunar:1990-05-30\n"),
        TRIAL("会员号,农历生日,生日\n"
              "m1,八月十五,1990-10-03\n",
              " birth=1990-10-03\n"),
        TRIAL("会员号,生日,生日类型\n"
              "m1,腊月初八,\n"
              "m2,1990年八月十五,\n"
              "m3,八月十五,公历\n"
              "m4,十月一日,\n"
              "m5,冬月卅一,\n"
              "m6,八月,\n",
              " birth=lunar:--12-08\n birth=lunar:1990-08-15\n birth=--08-15\n birth=--10-01\n"
              " refused\n refused\n"),
        TRIAL("会员号,生日（农历）\n"
              "m1,8-15\n",
              " birth=lunar:--08-15\n"),
        TRIAL("会员号,生日,生日类型\n"
              "m1,8-15,1\n",
              "unknown_word values: {\"生日类型\": {\"1\": \"solar\"}}\n"),
        TRIAL("会员号,生日,生日类型\n"
              "m1,1990-08-15,农历\n"
              "m2,12-31,公历\n",
              " refused\n refused\n", .schema = PLAIN),
    };
    (void)state;
    check(TRIALS, COUNT(TRIALS));
}

static void test_last_days(void **state)
{
    static const struct trial TRIALS[] = {
        TRIAL("会员号,成长值,可用积分,积分到期日\n"
              "m1,5,800,2030/1/19\n"
              "m2,5,7,\n"
              "m3,5,9,永久\n",
              " points=800 until 2030-01-19\n\n refused\n"),
        TRIAL("会员号,可用积分,积分到期日\n"
              "m1,100,2030/1/19\n"
              "m2,100,2030/1/19\n"
              "m3,100,2030/1/19\n"
              "m4,100,2030/1/19\n"
              "m5,100,2030/1/19\n"
              "m6,100,2030/1/19\n"
              "m7,100,2030/1/19\n"
              "m1,200,2030/6/30\n",
              "several_balances columns: {\"可用积分\": \"add points\"}\n"),
        TRIAL("会员号,可用积分,即将过期积分,积分到期日\n"
              "m1,800,20,2030/1/19\n",
              "\n"),
        TRIAL("会员号,可用积分,到期日\n"
              "m1,800,2030/1/19\n",
              "\n"),
        TRIAL("会员号,变动时间,变动积分,过期时间\n"
              "m1," T1 ",8,2030/1/19\n"
              "m1," T2 ",-3,2030/1/19\n",
              " until 2030-01-19\n\n"),
    };
    (void)state;
    check(TRIALS, COUNT(TRIALS));
}

#define SALE "订单号,会员号,下单时间,实付金额"

static void test_orders(void **state)
{
    static const struct trial TRIALS[] = {
        TRIAL(SALE ",店铺ID,店铺名称\n"
                   "7,m1," T1 ",300,1,a\n"
                   "7,m1," T2 ",80,2,b\n",
              " order_no=7 amount=300 shop=a\n order_no=7 amount=80 shop=b\n"),
        TRIAL(SALE "\n"
                   "7,m1," T1 ",300\n",
              " order_no=7 amount=300\n"),
        TRIAL(SALE "\n"
                   "7,m1," T1 ",300\n",
              "no_shop accept: {\"no_shop 订单号\": \"yes\"}\n", .schema = STRICT),
        TRIAL(SALE ",门店\n"
                   "7,m1," T1 ",300,\n"
                   "8,m1," T2 ",3,b\n",
              " refused\n order_no=8 amount=3 shop=b\n", .schema = STRICT),
        TRIAL(SALE ",经手分店\n"
                   "7,m1," T1 ",300,b\n",
              "no_shop columns: {\"经手分店\": \"field shop\"}\n"),
        TRIAL(SALE ",经手分店\n"
                   "7,m1," T1 ",300,a\n",
              " order_no=7 amount=300\n"),
        TRIAL(SALE ",买家应付邮费,税费\n"
                   "7,m1," T1 ",300,12,3\n",
              " order_no=7 amount=300 shipping=12 tax=3\n"),
        TRIAL(SALE ",更新时间,版本号\n"
                   "7,m1," T1 ",100," T2 ",1\n"
                   "7,m1," T1 ",80," T2 ",2.0\n",
              " order_no=7 amount=100 updated=" T2 " seq=1\n order_no=7 amount=80 updated=" T2
              " seq=2\n"),
        TRIAL("订单号,会员号,下单时间,商品编码,数量,单价,换货单号,状态\n"
              "7,m1," T1 ",S,1,200,,已完成\n"
              "7,m1," T2 ",S,-1,200,E1,换货成功\n"
              "7,m1," T2 ",M,1,200,E1,换货成功\n"
              "7,m1," T2 ",M,-1,200,E2,换货中\n"
              "7,m1," T2 ",L,1,200,E3,换货成功\n",
              " order_no=7\n order_no=7 exchange=E1\n waits\n refused\n"),
        TRIAL("m,t,no,of,kind,sku,n\n"
              "m1," T2 ",H1,7,换货,S,-1\n"
              "m1,,H1,,,M,1\n",
              " order_no=7 exchange=H1\n",
              .mapping = ORDERS "of: refund_of, sku: line sku, n: line qty}\n"
                                "values: {kind: {换货: exchange}}"),
        TRIAL("m,t,no,x,n\n"
              "m1,,7,yes,-1\n"
              "m1," T2 ",8,yes,-1\n",
              " refused\n order_no=8 exchange=" T2 "\n",
              .mapping = ORDERS "x: exchange, n: line qty}"),
        TRIAL("m,t,no,sum,u\n"
              "m1," T1 ",7,5,\n"
              "m1," T1 ",8,5," T1 "\n"
              "m1," T1 ",9,,\n",
              " order_no=7 amount=5 updated=" T2 "\n order_no=8 amount=5 updated=" T1
              "\n order_no=9 original=1\n",
              .mapping = ORDERS "sum: field amount, u: updated}", .as_of = T2),
    };
    (void)state;
    check(TRIALS, COUNT(TRIALS));
}

static void test_totals_follow_seq_and_the_signs_of_an_exchange(void **state)
{
    struct run r;
    (void)state;
    const struct reconciliation *found =
        pass(&r, &(struct trial){.file = SALE ",更新时间,版本号\n"
                                              "7,m1," T1 ",80," T2 ",2\n"
                                              "7,m1," T1 ",100," T2 ",1\n"});
    assert_int_equal(found->outcomes[RECONCILED_COUNTED].money, 80 * DECIMAL_ONE);
    end(&r);
    found = pass(&r, &(struct trial){.file = "m,t,no,x,n,p\n"
                                             "m1,,7,E1,-1,200\n"
                                             "m1,,7,E1,1,170\n",
                                     .mapping = ORDERS "x: exchange, n: line qty, p: line price}"});
    assert_int_equal(found->outcomes[RECONCILED_REFUNDS].money, 30 * DECIMAL_ONE);
    end(&r);
}

/* Each of three shops may have each number. A later line may leave its shop empty. */
static void test_random_shops_keep_their_orders_apart(void **state)
{
    struct rng rng = rng_of_seed(1);
    (void)state;
    for (int round = 0; round < 20; round++) {
        char file[4096] = "m,t,no,s,sum\n";
        uint64_t orders = 0, money = 0;
        struct run r;
        for (int i = 0; i < 24; i++) {
            uint64_t lines = rng_below(&rng, 3);
            orders += lines > 0;
            for (uint64_t k = 0; k < lines; k++) {
                unsigned sum = 1 + (unsigned)rng_below(&rng, 500);
                bool is_empty = (k > 0 || i % 3 == 0) && rng_below(&rng, 2);
                size_t len = strlen(file);
                (void)snprintf(file + len, sizeof file - len, "m1," T1 ",%d,%.*s,%u\n", i / 3,
                               !is_empty, &"abc"[i % 3], sum);
                money += sum;
            }
        }
        const struct reconciliation *found =
            pass(&r, &(struct trial){.file = file,
                                     .mapping = ORDERS "s: field shop, sum: line amount}"});
        assert_int_equal(found->events, orders);
        assert_int_equal(found->outcomes[RECONCILED_COUNTED].money, money * DECIMAL_ONE);
        end(&r);
    }
}

static void test_a_listed_row_keeps_its_stored_id(void **state)
{
    const struct trial t = {.file = "m,n,p\n"
                                    "m1,yes,3\n",
                            .mapping = "columns: {m: id member, n: tag news, p: add points}",
                            .schema = PLAIN};
    struct run r;
    struct table_event e;
    (void)state;
    assert_true(begin(&r, &t));
    assert_int_equal(table_next(&r.table, &(struct csv_row){0}, &e, &(struct complaint){0}),
                     CSV_ROW);
    assert_true(e.event.is_listed && e.event.spares_erased);
    assert_int_equal(e.event.n_tags_add, 1);
    assert_string_equal(e.event.message_id.data, "csv-2cf76a807b7b8a5b-1");
    end(&r);
}

#define WRONG(columns, ...)                                                                        \
    TRIAL("m,t,no,x\n"                                                                             \
          "m1,,,\n",                                                                               \
          __VA_ARGS__, .mapping = ORDERS columns "}")

static void test_mistakes_are_named(void **state)
{
    static const struct trial TRIALS[] = {
        WRONG("x: consent news", "no consent 'news'"),
        WRONG("x: consent_at marketing", "'consent marketing'"),
        WRONG("x: calendar birth", "'trait birth'"),
        WRONG("x: last_day", "'expires'"),
        WRONG("x: exchange", "'line NAME'"),
        WRONG("x: skip", "expected a time", .as_of = "yesterday"),
        WRONG("x: skip", "in the future", .as_of = "2199-01-01"),
    };
    (void)state;
    for (const struct trial *t = TRIALS; t < TRIALS + COUNT(TRIALS); t++) {
        struct run r;
        assert_false(begin(&r, t));
        if (!strstr(r.err.msg, t->expected))
            fail_msg("%s", r.err.msg);
        end(&r);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_lists_of_consents),
        cmocka_unit_test(test_birthdays),
        cmocka_unit_test(test_last_days),
        cmocka_unit_test(test_orders),
        cmocka_unit_test(test_totals_follow_seq_and_the_signs_of_an_exchange),
        cmocka_unit_test(test_random_shops_keep_their_orders_apart),
        cmocka_unit_test(test_a_listed_row_keeps_its_stored_id),
        cmocka_unit_test(test_mistakes_are_named),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
