#include <cluster/config.h>
#include <formats/sdk.h>

#include <inttypes.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

#include <cmocka.h>

#define NOON_MS INT64_C(1797336000000) /* 2026-12-15T12:00:00Z */

static const char CLUSTER[] =
    "cluster: t\ndata: d\nshards: 1\nsecurity: none\ntimezone: UTC\n"
    "nodes: [{id: 1, listen: 'tcp://127.0.0.1:1'}]\n"
    "routers: [{id: 1, listen: 'tcp://127.0.0.1:2'}]\n"
    "identities: [{name: member, limit: 1}, {name: user, limit: 1}, {name: openid, limit: 9},\n"
    "  {name: customer, limit: 5}, {name: phone, limit: 3, normalize: phone, over_limit: newest},\n"
    "  {name: email, limit: 3}, {name: qq_openid, limit: 3},\n"
    "  {name: anon, limit: 9}, {name: device, limit: 9, bridges: false}]\n"
    "traits: [{name: city, type: enum}, {name: birth, type: date}, {name: vip, type: enum},\n"
    "  {name: origin, type: enum, merge: first}, {name: points, type: counter},\n"
    "  {name: interests, type: set}]\n"
    "own_message_ids: [till]\n";
static const char PLAIN[] =
    "events: {order: {fields: {amount: number}, metrics: [count], keep_days: 9}}\n";
#define RECORDS                                                                                    \
    "events: {order: {key: no, fields: {no: text, amount: number}, metrics: [count],\n"            \
    "  lines: {sku: enum, category: enum, qty: number, amount: number}, keep_days: 9}}\n"          \
    "currency: CNY\n"

struct world {
    struct cluster_config *config;
    struct sdk_rules rules;
    struct sdk_reader *reader;
    struct complaint complaint;
    const struct oneid_event *event;
    char text[8192];
};

/* After a change of w->rules. */
static void renew_reader(struct world *w)
{
    sdk_reader_free(w->reader);
    w->reader = sdk_reader_new(&w->rules);
    assert_non_null(w->reader);
}

/* `mapping` may begin with other events. */
static enum error_code configure(struct world *w, const char *mapping, const char *source)
{
    struct error err;
    sdk_reader_free(w->reader);
    cluster_config_close(w->config);
    sdk_places_free(w->rules.places);
    *w = (struct world){0};
    (void)snprintf(w->text, sizeof w->text, "%s%s%s", CLUSTER,
                   strncmp(mapping, "events:", 7) == 0 ? "" : PLAIN, mapping);
    enum error_code rc = cluster_config_parse("t.yml", bytes_of_str(w->text), &w->config, &err);
    if (rc != ERR_OK)
        return rc;
    w->rules = (struct sdk_rules){.schema = &w->config->schema,
                                  .mapping = &w->config->mapping,
                                  .source = source,
                                  .received_ms = NOON_MS,
                                  .places = sdk_places_new(1)};
    renew_reader(w);
    return rc;
}

static int setup(void **state)
{
    *state = calloc(1, sizeof(struct world));
    return *state && configure(*state, "", "shop") == ERR_OK ? 0 : -1;
}

static int teardown(void **state)
{
    struct world *w = *state;
    sdk_reader_free(w->reader);
    cluster_config_close(w->config);
    sdk_places_free(w->rules.places);
    free(w);
    return 0;
}

static void print_values(FILE *f, const char *mark, const struct oneid_value *v, size_t n)
{
    for (; n > 0; n--, v++) {
        (void)fprintf(f, " %s%s=", mark, v->name);
        if (v->type == ONEID_TEXT)
            (void)fprintf(f, "%.*s", (int)v->text.len, v->text.data);
        else if (v->type == ONEID_LIST)
            (void)fprintf(f, "[%zu]", v->n_list);
        else if (v->type == ONEID_NULL)
            (void)fprintf(f, "null");
        else
            (void)fprintf(f, "%g", v->type == ONEID_REAL ? v->real : (double)v->integer);
    }
}

/* The event in one line: identities, @current ones, traits, !replaced sets, +counters, name,
 * .fields, | lines, (ignored parts). */
static const char *describe(struct world *w, const struct oneid_event *e)
{
    w->event = e;
    if (!e)
        return w->complaint.reason;
    FILE *f = fmemopen(w->text, sizeof w->text, "w");
    assert_non_null(f);
    for (size_t i = 0; i < e->n_ids; i++)
        (void)fprintf(f, " %s:%s", e->ids[i].ns, e->ids[i].value.data);
    for (size_t i = 0; i < e->n_current; i++)
        (void)fprintf(f, " @%s:%s", e->current[i].ns,
                      e->current[i].value.len ? e->current[i].value.data : "");
    print_values(f, "", e->traits, e->n_traits);
    for (size_t i = 0; i < e->n_traits_replace; i++)
        (void)fprintf(f, " !%s", e->traits_replace[i].data);
    print_values(f, "+", e->counters, e->n_counters);
    if (e->name)
        (void)fprintf(f, " %s", e->name);
    print_values(f, ".", e->fields, e->n_fields);
    for (size_t i = 0; i < e->n_lines; i++) {
        (void)fprintf(f, " |");
        print_values(f, "", e->lines[i].fields, e->lines[i].n_fields);
    }
    for (size_t i = 0; i < e->n_ignored; i++)
        (void)fprintf(f, " (%s)", e->ignored[i].data);
    assert_int_equal(fclose(f), 0);
    return w->text + 1;
}

/* The tests write JSON with ' for ". */
static struct bytes json(const char *text)
{
    static char out[4096];
    size_t n = 0;
    for (; text[n]; n++)
        out[n] = (char)(text[n] == '\'' ? '"' : text[n]);
    return bytes_of(out, n);
}

static const char *call(struct world *w, const char *text)
{
    return describe(w, segment_read(w->reader, &(struct sdk_batch){0}, json(text), &w->complaint));
}

static const char *record(struct world *w, const char *text)
{
    return describe(w, sensors_read(w->reader, json(text), &w->complaint));
}

static void test_default_names_follow_the_specifications(void **state)
{
    assert_string_equal(
        call(*state, "{'type':'track','userId':7,'anonymousId':'a','event':'Order Completed',"
                     "'context':{'traits':{'phone':'13900080001'}},"
                     "'properties':{'revenue':90,'total':99.5,'value':1,'products':[{'n':1}]}}"),
        "user:7 anon:a phone:13900080001 order .amount=99.5 "
        "(event: 'order' has no field 'products')");
    assert_string_equal(
        call(*state,
             "{'type':'identify','userId':'u','traits':{'address':{'city':'X'},'VIP':true,"
             "'birthday':'1990-01-02T00:00:00.000Z','interests':['a',2],'member':'gold'},"
             "'context':{'externalIds':[{'type':'member','id':'m','collection':'users'}]}}"),
        "user:u member:m city=X vip=true birth=1990-01-02T00:00:00.000Z interests=[2] !interests "
        "(traits: unknown trait 'member')");
    assert_string_equal(call(*state, "{'type':'alias','userId':'u','previousId':'a'}"),
                        "user:u anon:a");
}

static void test_undeclared_event_keeps_identities(void **state)
{
    assert_string_equal(call(*state, "{'type':'track','userId':'u','anonymousId':'a','event':'Hi',"
                                     "'properties':{'x':1},'context':{'traits':{'city':'X'}}}"),
                        "user:u anon:a (event: unknown event 'Hi')");
}

static void test_phones_of_others_are_not_identities(void **state)
{
    assert_string_equal(
        call(*state, "{'type':'group','userId':'u','traits':{'phone':'13900080001','city':'X'}}"),
        "user:u (group: groups and their traits are not stored)");
    assert_string_equal(call(*state, "{'type':'track','userId':'u','event':'order',"
                                     "'properties':{'phone':'13900080001'}}"),
                        "user:u order (event: 'order' has no field 'phone')");
}

static void test_mapping_wins_over_defaults(void **state)
{
    assert_int_equal(configure(*state,
                               "mapping:\n"
                               "  identities: {userId: member, properties.card: customer,\n"
                               "               traits.phone: ''}\n"
                               "  traits: {town: city, 'utm_*': ''}\n"
                               "  events: {'下单': order}\n"
                               "  fields: {order.paid: amount}\n",
                               "shop"),
                     ERR_OK);
    assert_string_equal(call(*state, "{'type':'track','userId':'u','event':'下单',"
                                     "'properties':{'amount':1,'Paid':2,'card':'c'}}"),
                        "member:u customer:c order .amount=2");
    assert_string_equal(call(*state, "{'type':'identify','userId':'u',"
                                     "'traits':{'town':'X','UTM_a':1,'phone':'13900080001'}}"),
                        "member:u city=X");
    assert_string_equal(
        record(*state, "{'type':'profile_set','identities':{'$identity_login_id':'u'}}"),
        "member:u");
    assert_int_equal(configure(*state, "mapping: {traits: {a: Not A Name}}", NULL), ERR_CONFIG);
    assert_int_equal(configure(*state, "mapping: {trait: {a: b}}", NULL), ERR_CONFIG);
}

static void test_anonymous_id_joins_only_a_login(void **state)
{
    static const char LEAD[] =
        "{'type':'identify','userId':'null','anonymousId':'a','traits':{'phone':'13900080001'}}";
    assert_string_equal(call(*state, LEAD), "user:null phone:13900080001 @phone:13900080001 (ids: "
                                            "'anon' is not linked to 'phone' without "
                                            "a login; see anonymous_joins)");
    assert_string_equal(
        call(*state, "{'type':'identify','anonymousId':'a','traits':{'phone':'none'}}"),
        "anon:a phone:none @phone:none");
    assert_int_equal(configure(*state, "mapping: {anonymous_joins: [phone]}", NULL), ERR_OK);
    assert_string_equal(call(*state, LEAD),
                        "user:null anon:a phone:13900080001 @phone:13900080001");
    assert_int_equal(configure(*state, "mapping: {identities: {userId: customer}}", NULL), ERR_OK);
    assert_non_null(strstr(call(*state, "{'type':'identify','userId':'u','anonymousId':'a'}"),
                           "customer:u (ids: 'anon' is not linked"));
}

static void test_only_a_mini_programs_anonymous_id_joins_an_open_id(void **state)
{
    assert_string_equal(
        call(*state, "{'type':'identify','anonymousId':'a','traits':{'openid':'o'}}"),
        "openid:o (ids: 'anon' is not linked to 'openid' without a login; see anonymous_joins)");
    assert_non_null(
        strstr(record(*state, "{'type':'profile_set','identities':{'$identity_cookie_id':'a',"
                              "'$identity_mp_wx1_openid':'o'},'properties':{'$lib':'js'}}"),
               "openid:o (ids: 'anon' is not linked"));
    assert_string_equal(record(*state, "{'type':'profile_set','identities':{'$identity_mp_id':'a',"
                                       "'$identity_mp_wx1_openid':'o'}}"),
                        "anon:a openid:o");
    assert_string_equal(
        record(*state, "{'type':'track_id_bind','anonymous_id':'a','identities':{"
                       "'$identity_mp_wx1_openid':'o'},'properties':{'$lib':'MiniProgram'}}"),
        "openid:o anon:a");
}

static bool have_one_id(struct world *w, const char *(*read)(struct world *, const char *),
                        const char *a, const char *b)
{
    char first[MESSAGE_ID_MAX + 1];
    read(w, a);
    assert_non_null(w->event);
    (void)snprintf(first, sizeof first, "%s", w->event->message_id.data);
    read(w, b);
    assert_non_null(w->event);
    return strcmp(first, w->event->message_id.data) == 0;
}

static void test_content_stands_for_a_missing_message_id(void **state)
{
    static const char CALL[] = "{'type':'page','userId':'u','properties':{'a':[1,2],'b':2}}";
    static const char RECORD[] = "{'type':'profile_set','distinct_id':'d','time':5}";
    assert_true(have_one_id(*state, call, CALL,
                            "{'sentAt':'2026-12-15T12:00:00Z','_metadata':{'retryCount':2},"
                            "'properties':{'b':2,'a':[1,2]},'userId':'u','type':'page'}"));
    assert_false(have_one_id(*state, call, CALL,
                             "{'type':'page','userId':'u','properties':{'a':[2,1],'b':2}}"));
    assert_false(have_one_id(*state, call, "{'type':'page','userId':'u','messageId':'null','n':1}",
                             "{'type':'page','userId':'u','messageId':'null','n':2}"));
    assert_true(have_one_id(*state, record, RECORD,
                            "{'type':'profile_set','distinct_id':'d','time':5,'_flush_time':9}"));
    assert_false(
        have_one_id(*state, record, RECORD, "{'type':'profile_set','distinct_id':'d','time':6}"));
    assert_false(have_one_id(
        *state, record, "{'type':'track','event':'e','distinct_id':'d','_track_id':1,'time':5}",
        "{'type':'track','event':'e','distinct_id':'d','_track_id':1,'time':6}"));
}

static int64_t ms_before_noon(struct world *w, const char *times)
{
    char text[300];
    (void)snprintf(text, sizeof text, "{'type':'page','userId':'u',%s}", times);
    call(w, text);
    return NOON_MS - w->event->ts_ms;
}

static void test_wrong_clocks_are_corrected_but_delays_are_not(void **state)
{
    static const char SLOW[] = "'timestamp':'2020-01-01T00:00:00Z','sentAt':'2020-01-01T00:00:03Z'";
    struct world *w = *state;
    assert_int_equal(ms_before_noon(w, SLOW), 3000);
    assert_int_equal(ms_before_noon(w, "'originalTimestamp':'2030-01-01T00:00:00Z',"
                                       "'sentAt':'2030-01-01T08:00:02+08:00'"),
                     2000);
    assert_int_equal(
        ms_before_noon(w, "'timestamp':'2026-12-15T11:58:00Z','sentAt':'2026-12-15T11:58:00Z'"),
        120000);
    record(w, "{'type':'profile_set','distinct_id':'d','time':1000,'_flush_time':5000}");
    assert_int_equal(w->event->ts_ms, NOON_MS - 4000);
    assert_int_equal(ms_before_noon(w, "'timestamp':'2026-12-15 10:00:00'"), NOON_MS);
    assert_string_equal(w->event->time.data, "2026-12-15 10:00:00");
    assert_int_equal(configure(w, "", "till"), ERR_OK);
    assert_int_equal(ms_before_noon(w, SLOW), 3000);
    assert_int_equal(w->event->sender_ts_ms, INT64_C(1577836800000));
}

static void test_sensors_identities(void **state)
{
    assert_string_equal(
        record(*state,
               "{'type':'track','event':'PayOrder','anonymous_id':'a','identities':{"
               "'$identity_login_id':'u','$identity_mp_wx12_openid':'o','$identity_idfv':'i',"
               "'$identity_mobile':'13900080001','$identity_anonymous_id':'a','qq':'1'},"
               "'properties':{'$os':'iOS','order_amount':5}}"),
        "user:u openid:o device:i phone:13900080001 anon:a order .amount=5 "
        "(ids: unknown namespace 'qq')");
    assert_string_equal(record(*state, "{'type':'track_signup','event':'$SignUp',"
                                       "'distinct_id':'u','original_id':'a'}"),
                        "user:u anon:u anon:a");
    assert_string_equal(record(*state, "{'type':'profile_set','distinct_id':'u',"
                                       "'properties':{'$is_login_id':true}}"),
                        "user:u");
    assert_string_equal(
        record(*state, "{'type':'track_id_unbind','identities':{'member':'m','user':'u'}}"),
        "member:m (track_id_unbind: not applied; use oneidctl free)");
}

static void test_sensors_profile_operations_are_exact_or_listed(void **state)
{
    assert_string_equal(
        record(*state, "{'type':'profile_set_once','distinct_id':'d',"
                       "'properties':{'origin':'ad','city':'X'}}"),
        "anon:d origin=ad (traits: profile_set_once needs merge: first for 'city')");
    assert_string_equal(record(*state, "{'type':'profile_append','distinct_id':'d',"
                                       "'properties':{'interests':['a'],'city':['X']}}"),
                        "anon:d interests=[1] (traits: profile_append needs type: set for 'city')");
    assert_string_equal(
        record(*state, "{'type':'profile_increment','distinct_id':'d','properties':{'points':3}}"),
        "anon:d +points=3");
    assert_string_equal(
        record(*state, "{'type':'profile_unset','distinct_id':'d','properties':{'city':true}}"),
        "anon:d city=null");
}

static void test_broken_characters_do_not_lose_the_event(void **state)
{
    assert_non_null(strstr(
        call(*state,
             "{'type':'identify','userId':'u','traits':{'city':'a\\ud83d','vip':'\\u0000'}}"),
        "user:u city=a\xEF\xBF\xBD vip=\xEF\xBF\xBD (half a character"));
}

static void test_a_nan_from_python_does_not_lose_the_event(void **state)
{
    assert_string_equal(
        call(*state, "{'type':'track','userId':'a\\'NaN','event':'order','properties':"
                     "{'total':NaN,'revenue':5,'$a':[Infinity,-Infinity,NaN]}}"),
        "user:a\"NaN order .amount=5 (NaN and Infinity are not JSON; they count as null)");
    assert_string_equal(call(*state, "{'type':'identify','userId':NaNa}"), "not JSON");
}

static void test_a_signup_with_identities_names_its_distinct_id(void **state)
{
    assert_string_equal(record(*state, "{'type':'track_signup','distinct_id':'u','identities':"
                                       "{'$identity_login_id':'u','$identity_cookie_id':'a'}}"),
                        "user:u anon:a anon:u");
}

static const char *track(struct world *w, const char *name, const char *properties)
{
    char text[1024];
    (void)snprintf(text, sizeof text,
                   "{'type':'track','userId':'u','event':'%s','properties':{%s}}", name,
                   properties);
    return call(w, text);
}

static void test_cached_traits_give_only_identities(void **state)
{
#define CACHED "'userId':'u','context':{'traits':{'city':'Old','mobile':'13900080001','x':1}}}"
    assert_string_equal(call(*state, "{'type':'track','event':'order'," CACHED),
                        "user:u phone:13900080001 order");
    assert_string_equal(call(*state, "{'type':'identify','traits':{'vip':'new'}," CACHED),
                        "user:u phone:13900080001 vip=new");
    assert_string_equal(
        call(*state, "{'type':'identify','traits':{}," CACHED),
        "user:u phone:13900080001 @phone:13900080001 city=Old (traits: unknown trait 'x')");
}

static const char *identify(struct world *w, const char *traits)
{
    char text[300];
    (void)snprintf(text, sizeof text, "{'type':'identify','userId':'u','traits':{%s}}", traits);
    return call(w, text);
}

static const char *profile(struct world *w, const char *type, const char *properties)
{
    char text[300];
    (void)snprintf(text, sizeof text, "{'type':'profile_%s','login_id':'u','properties':{%s}}",
                   type, properties);
    return record(w, text);
}

static void test_sets_are_replaced_and_identities_become_current(void **state)
{
    struct world *w = *state;
    assert_string_equal(identify(w, "'interests':[]"), "user:u interests=[0] !interests");
    assert_string_equal(identify(w, "'interests':null,'phone':null"),
                        "user:u @phone: interests=null");
    assert_string_equal(identify(w, "'interests':[{}],'phone':''"),
                        "user:u (traits: the value of 'interests' is nested or too large)");
    assert_string_equal(
        identify(w, "'phone':'139****0001','mobile':13900080001,'phoneNumber':null"),
        "user:u phone:139****0001 phone:13900080001 @phone:13900080001");
    assert_string_equal(profile(w, "set", "'interests':'a'"), "user:u interests=a !interests");
    assert_string_equal(profile(w, "append", "'interests':null"), "user:u");
    assert_string_equal(profile(w, "unset", "'interests':true,'mobile':true"),
                        "user:u @phone: interests=null");
    assert_string_equal(profile(w, "set_once", "'phone':'13900080001'"),
                        "user:u phone:13900080001");
    assert_string_equal(identify(w, "'email':null"),
                        "user:u (ids: 'email' is not cleared; that needs over_limit: newest)");
    w->rules.is_strict = true;
    renew_reader(w);
    assert_string_equal(identify(w, "'email':null"), "user:u");
}

static void test_a_blank_value_loses_to_another_name(void **state)
{
    assert_string_equal(track(*state, "order", "'total':'','revenue':25"),
                        "user:u order .amount=25");
    assert_string_equal(identify(*state, "'city':' ','address':{'city':'X'}"), "user:u city=X");
}

static void test_no_call_is_later_than_its_arrival(void **state)
{
    struct world *w = *state;
    assert_int_equal(
        ms_before_noon(w, "'timestamp':'2026-12-29T12:00:00Z','sentAt':'2026-12-15T12:00:00Z'"), 0);
    assert_int_equal(w->event->sender_ts_ms, NOON_MS + 14 * (msec_t)MSEC_PER_DAY);
    assert_int_equal(
        ms_before_noon(w, "'timestamp':'2026-12-15T12:01:00Z','sentAt':'2026-12-15T12:01:09Z'"),
        9000);
    assert_int_equal(
        ms_before_noon(w, "'timestamp':'2026-12-15T12:00:00.2Z','sentAt':'2026-12-15T12:00:01Z'"),
        -200);
    assert_int_equal(w->event->sender_ts_ms, 0);
    assert_int_equal(ms_before_noon(w, "'timestamp':'2026-12-17 12:00:00'"), 0);
    assert_int_equal(w->event->time.len, 0);
    assert_int_equal(ms_before_noon(w, "'timestamp':1797336000001"), 0);
    record(w,
           "{'type':'profile_set','distinct_id':'d','time':1797336000000000}"); /* microseconds */
    assert_int_equal(w->event->ts_ms, NOON_MS * 1000);
}

static uint32_t order_of(struct world *w, const char *who, int message)
{
    char text[300];
    (void)snprintf(text, sizeof text,
                   "{'type':'identify',%s,'messageId':%d,'traits':{'city':'X'},"
                   "'timestamp':'2026-12-15T11:00:00Z'}",
                   who, message);
    call(w, text);
    assert_int_equal(w->event->ts_ms, NOON_MS - 3600000);
    return w->event->order;
}

static void test_calls_of_one_ms_keep_their_order_through_retries(void **state)
{
    struct world *w = *state;
    char who[40];
    assert_int_equal(order_of(w, "'anonymousId':'a'", 1), 0);
    assert_int_equal(order_of(w, "'userId':'other'", 2), 0);
    renew_reader(w);
    assert_int_equal(order_of(w, "'userId':'u','anonymousId':'a'", 3), 2);
    assert_int_equal(order_of(w, "'anonymousId':'a'", 1), 0);
    for (uint32_t place = 2; place < 130;
         place++) { /* with others between, until the first are forgotten */
        assert_int_equal(order_of(w, "'userId':'u'", 2 + (int)place),
                         place < 128 ? place + 1 : 128);
        for (uint32_t i = 0; i < 300; i++) {
            (void)snprintf(who, sizeof who, "'userId':%" PRIu32, place * 1000 + i);
            assert_int_equal(order_of(w, who, 1), 0);
        }
    }
    assert_int_equal(order_of(w, "'userId':'other'", 9), 0);
}

static void test_twins_in_a_request_each_count(void **state)
{
#define TWIN "{'type':'profile_increment','distinct_id':'d','time':5}"
#define WITH_ID "{'type':'profile_increment','distinct_id':'d','time':5,'_track_id':1}"
    struct world *w = *state;
    char alone[32], ids[2][5][32];
    struct bytes item;
    record(w, TWIN);
    (void)snprintf(alone, sizeof alone, "%s", w->event->message_id.data);
    for (size_t attempt = 0; attempt < 2; attempt++) {
        struct sdk_batch b = {.rest = json(TWIN "," WITH_ID "," TWIN "," WITH_ID "," TWIN)};
        sdk_reader_set_batch(w->reader, &b);
        for (size_t i = 0; sdk_batch_next(&b, &item); i++) {
            (void)snprintf(ids[attempt][i], sizeof alone, "%s",
                           sensors_read(w->reader, item, &w->complaint)->message_id.data);
            assert_string_equal(ids[attempt][i], ids[0][i]);
        }
    }
    assert_string_equal(ids[0][0], alone);
    assert_string_equal(ids[0][1], ids[0][3]);
    assert_string_not_equal(ids[0][0], ids[0][2]);
    assert_string_not_equal(ids[0][2], ids[0][4]);
}

static void test_identities_of_other_platforms(void **state)
{
    assert_string_equal(record(*state, "{'type':'profile_set','identities':{'$identity_byte_mp_id':"
                                       "'a','$identity_taobao_uuid':'b',"
                                       "'$identity_android_uuid':'c','$identity_ali_2021_openid':'"
                                       "d','$identity_qq_11_openid':'e'}}"),
                        "anon:a anon:b device:c openid:d qq_openid:e");
    assert_string_equal(
        record(*state, "{'type':'track','event':'order','schema':'events','properties':{'amount':1,"
                       "'distinct_id':'u','identities':{'$identity_login_id':'u'}}}"),
        "user:u order .amount=1");
}

static void test_calls_share_the_context_of_their_batch(void **state)
{
    static const char *const EXPECTED[] = {"user:u member:m device:d order",
                                           "user:v member:m device:own order"};
    struct world *w = *state;
    struct sdk_batch b;
    struct bytes item;
    assert_true(segment_open(
        json("{'batch':[{'type':'track','event':'order','userId':'u'},"
             "{'type':'track','event':'order','userId':'v','context':{'device':{'id':'own'}}}],"
             "'context':{'device':{'id':'d'},'externalIds':[{'type':'member','id':'m'}]}}"),
        NULL, &b, &w->complaint));
    sdk_reader_set_batch(w->reader, &b);
    for (size_t i = 0; i < sizeof EXPECTED / sizeof *EXPECTED; i++) {
        assert_true(sdk_batch_next(&b, &item));
        assert_string_equal(describe(w, segment_read(w->reader, &b, item, &w->complaint)),
                            EXPECTED[i]);
    }
}

static void test_products_become_lines(void **state)
{
    struct world *w = *state;
    assert_int_equal(configure(w, RECORDS, "shop"), ERR_OK);
    assert_string_equal(
        track(w, "Order Completed",
              "'order_id':12345678901234567890,'total':9,'currency':'USD','products':["
              "{'product_id':7,'sku':'N1','category':'milk','price':0.1,'quantity':3,'url':'a'},"
              "{'sku':'','product_id':8,'price':'19.99','url':'b'},{'price':true}]"),
        "user:u order .no=12345678901234567890 .amount=9 .currency=USD .original=1"
        " | sku=N1 category=milk qty=3 amount=0.3 | sku=8 qty=1 amount=19.99 | qty=1 amount=[0]"
        " (event: 'order.line' has no field 'url')");
    assert_true(w->event->lines[0].fields[3].real == 0.3);
    assert_string_equal(track(w, "Order Completed", "'total':5"), "user:u order .amount=5");
    assert_string_equal(track(w, "order", "'orderId':7,'total':{}"),
                        "user:u order .no=7 .amount=[0]");
    assert_string_equal(track(w, "order.line", ""), "user:u (event: unknown event 'order.line')");
}

static void test_calls_change_their_order(void **state)
{
    struct world *w = *state;
    assert_int_equal(configure(w, RECORDS, "shop"), ERR_OK);
    assert_string_equal(track(w, "Order Updated", "'order_id':'A','total':8"),
                        "user:u order .no=A .amount=8");
    assert_string_equal(track(w, "Order Cancelled", "'order_id':'A'"),
                        "user:u order .no=A .void=1");
    assert_string_equal(track(w, "Order Refunded", "'order_id':'A'"),
                        "user:u order .no=A .refund=1");
    assert_int_equal(w->event->fields[1].type, ONEID_INTEGER);
    assert_string_equal(
        track(w, "Order Refunded", "'order_id':'A','refund_id':1,'products':[{'sku':'N'}]"),
        "user:u order .no=A .refund=1 | sku=N qty=1");
    assert_int_equal(w->event->fields[1].type, ONEID_TEXT);
    assert_string_equal(
        track(w, "ReturnOrder", "'order_id':'A','order_amount':9,'refund_amount':2"),
        "user:u order .no=A .amount=2 .refund=1");
    assert_non_null(strstr(track(w, "Order Refunded", "'total':1"), "order_id: missing"));
    assert_non_null(strstr(track(w, "Order Updated", "'order_id':'A','status':'sent'"),
                           "total or its products"));
    assert_non_null(
        strstr(track(w, "Order Refunded", "'order_id':'A','products':['N']"), "send its total"));
    assert_non_null(
        strstr(track(w, "Order Refunded", "'order_id':'A','back':'9.90'"), "send its total"));
    assert_non_null(
        strstr(track(w, "Order Refunded", "'order_id':'A','products':[{'sku':'N','pcs':3}]"),
               "send its quantity"));
    call(w, "{'type':'track','userId':'u','event':'Order Cancelled','properties':{'order_id':'A'},"
            "'timestamp':'2026-12-15T12:00:00Z'}");
    assert_int_equal(oneid_find_value(w->event->fields, w->event->n_fields, "updated")->integer,
                     NOON_MS);
    assert_int_equal(w->event->ts_ms, NOON_MS);
}

static void test_the_mapping_names_changes(void **state)
{
    struct world *w = *state;
    assert_int_equal(
        configure(w,
                  RECORDS "mapping: {events: {Back: order refund, Paid: order, Order Updated: '',\n"
                          "  Order Cancelled: order update},\n"
                          "  fields: {sn: no, goods: lines, order.line.n: qty, rma: refund}}",
                  "shop"),
        ERR_OK);
    assert_string_equal(track(w, "Back", "'order_id':'x','sn':'A','rma':'R','goods':[{'n':2}]"),
                        "user:u order .no=A .refund=R | qty=2");
    assert_string_equal(track(w, "Paid", "'sn':'A'"), "user:u order .no=A .original=1");
    assert_string_equal(track(w, "Order Updated", "'sn':'A'"), "user:u");
    assert_string_equal(track(w, "Order Cancelled", "'sn':'A','total':0"),
                        "user:u order .no=A .amount=0");
    assert_int_equal(configure(w, "mapping: {events: {Back: order undo}}", "shop"), ERR_CONFIG);
}

static void test_without_a_key_nothing_changes_an_order(void **state)
{
    struct world *w = *state;
    assert_int_equal(configure(w, "mapping: {events: {Back: order refund}}", "shop"), ERR_OK);
    assert_string_equal(track(w, "Order Completed", "'order_id':'A','currency':'USD'"),
                        "user:u order (event: 'order' has no field 'order_id') (event: 'order' has "
                        "no field 'currency')");
    assert_string_equal(track(w, "Order Refunded", "'order_id':'A'"),
                        "user:u (event: unknown event 'Order Refunded')");
    assert_string_equal(track(w, "Back", "'total':1"),
                        "user:u (event: 'order' has no key, so 'Back' cannot change it)");
}

#define SENSORS(who, name, properties)                                                             \
    "{'type':'track','distinct_id':'" who "','event':'" name "','properties':{" properties "}}"

static void test_details_in_a_request_are_their_orders_lines(void **state)
{
    static const char *const EXPECTED[] = {
        "anon:a",
        ("anon:a order .no=1 .amount=9 .original=1 | sku=N qty=2 amount=6 | sku=D category=c "
         "amount=3 qty=1"),
        "anon:b (event: 'PayOrderDetail' is a line only in one request with its 'PayOrder')",
        "anon:a", "anon:a order .no=2 .original=1"};
    struct world *w = *state;
    struct bytes item;
    struct sdk_batch b = {
        .rest = json(
            SENSORS("a", "PayOrderDetail", "'order_id':1,'commodity_id':'N','commodity_quantity':2,'present_price':3") "," SENSORS(
                "a", "PayOrder",
                "'order_id':'1','order_amount':9") "," SENSORS("b", "PayOrderDetail",
                                                               "'order_id':1,'commodity_id':'"
                                                               "X'") "," SENSORS("a",
                                                                                 "PayOrderDeta"
                                                                                 "il",
                                                                                 "'order_id':"
                                                                                 "1,'"
                                                                                 "commodity_"
                                                                                 "id':'D','"
                                                                                 "first_"
                                                                                 "commodity':'"
                                                                                 "c','total_"
                                                                                 "price_of_"
                                                                                 "commodity':"
                                                                                 "3") "," SENSORS("a",
                                                                                                  "PayO"
                                                                                                  "rde"
                                                                                                  "r",
                                                                                                  "'ord"
                                                                                                  "er_"
                                                                                                  "id':"
                                                                                                  "2"))};
    assert_int_equal(configure(w, RECORDS, "shop"), ERR_OK);
    sdk_reader_set_batch(w->reader, &b);
    for (size_t i = 0; i < sizeof EXPECTED / sizeof *EXPECTED; i++) {
        assert_true(sdk_batch_next(&b, &item));
        assert_string_equal(describe(w, sensors_read(w->reader, item, &w->complaint)), EXPECTED[i]);
    }
}

static void test_batch_is_split_into_items(void **state)
{
    static const char *const BROKEN[] = {
        "", "[]", "{'batch':[{]}", "{'batch':1}", "{'batch':[", "{'batch':['}", "{batch:[]}", "{}"};
    struct world *w = *state;
    struct sdk_batch b;
    struct bytes item;
    assert_true(segment_open(json(" {'batch' : [ {'a':'],\\''} , 1,{'b':[{},2]} ],'writeKey':'k',"
                                  "'sentAt':'2026-12-15T12:00:00Z'}\n"),
                             NULL, &b, &w->complaint));
    assert_true(bytes_equal(b.key, bytes_of_str("k")));
    assert_int_equal(b.sent_ms, NOON_MS);
    assert_true(sdk_batch_next(&b, &item) && bytes_equal(item, bytes_of_str("{\"a\":\"],\\\"\"}")));
    assert_true(sdk_batch_next(&b, &item) && bytes_equal(item, bytes_of_str("1")));
    assert_true(sdk_batch_next(&b, &item) && bytes_equal(item, bytes_of_str("{\"b\":[{},2]}")));
    assert_false(sdk_batch_next(&b, &item));
    for (size_t i = 0; i < sizeof BROKEN / sizeof *BROKEN; i++)
        assert_false(segment_open(json(BROKEN[i]), NULL, &b, &w->complaint));
    assert_true(segment_is_call(json("{'type':'track','properties':{'ids':1}}")));
    assert_false(segment_is_call(json("{'type':'track','ids':{}}")));
}

static void test_members_that_are_cut_out_change_nothing(void **state)
{
    static const char PRESETS[] =
        "{'_track_id':1,'lib':{'a':'}'},'properties':{'$os':'x','$is_login_id':true,'$Amount':3,"
        "'$card':'c','$paid':4,'$list':['\\''],'own':1},'type':'track','event':'order','distinct_"
        "id':'u'}";
    struct world *w = *state;
    assert_string_equal(record(w, PRESETS),
                        "user:u order .amount=3 (event: 'order' has no field 'own')");
    assert_int_equal(configure(w,
                               "mapping: {identities: {properties.$card: member},\n"
                               "  fields: {order.$paid: amount, $os: system}}",
                               "shop"),
                     ERR_OK);
    assert_string_equal(
        record(w, PRESETS),
        "user:u member:c order .amount=4 "
        "(event: 'order' has no field 'system') (event: 'order' has no field 'own')");
    assert_string_equal(
        record(w, "{'_track_id':1,'lib':1,'type':'profile_set','event':'e','login_id':'u',"
                  "'properties':{'$city':'X'}}"),
        "user:u city=X");
    assert_false(have_one_id(w, call,
                             "{'type':'page','userId':'u','messageId':null,'context':{'page':1}}",
                             "{'type':'page','userId':'u','messageId':null,'context':{'page':2}}"));
}

/* Texts with brackets, commas and escapes, at every offset of the splitter's blocks. */
static void test_items_end_where_their_json_does(void **state)
{
    static const char *const TRICKY[] = {"\\\\", "\\'}", "],[{|", "','x':'", "\\\\\\''  ,'y':'"};
    char text[300];
    struct bytes item;
    (void)state;
    for (int i = 0; i < 5 * 40 * 40; i++) {
        int n = snprintf(text, sizeof text, "{'a':[{'b':'%*s%s%*s'}]}", i / 5 % 40, "",
                         TRICKY[i % 5], i / 200, "");
        (void)snprintf(text + n, sizeof text - (size_t)n, ",{'c':'%30s", "");
        struct sdk_batch b = {.rest = json(text)};
        assert_true(sdk_batch_next(&b, &item));
        assert_int_equal(item.len, n);
        assert_false(sdk_batch_next(&b, &item));
    }
}

static size_t items_in_form(const char *form, size_t max)
{
    struct buf text = {0};
    struct sdk_batch b;
    struct complaint c;
    struct bytes item;
    size_t n = 0;
    bool ok = sensors_open(bytes_of_str(form), max, &text, &b, &c);
    while (ok && sdk_batch_next(&b, &item))
        n++;
    buf_free(&text);
    return n;
}

static void test_sensors_forms(void **state)
{
    static const char PACKED[] =
        "gzip=1&data_list=H4sIAAAAAAACA4uurtUBo1gA0ftssgoAAAA%3D"; /* [{},{},{}] */
    (void)state;
    assert_int_equal(items_in_form("project=p&data=e30%3D&ext=crc%3D1", 99), 1);
    assert_int_equal(items_in_form("data_list=W3t9%0ALHt9XQ==", 99), 2);
    assert_int_equal(items_in_form(PACKED, 10), 3);
    assert_int_equal(items_in_form(PACKED, 9), 0);
    assert_int_equal(items_in_form("data=e30%", 99), 0);
    assert_int_equal(items_in_form("metadata=e30", 99), 0);
}

/* The sanitizers check the reads; an event that comes out must be one that can be sent. */
static void test_damaged_items_are_refused_or_whole(void **state)
{
    static const char BYTES[] = "\"\\{}[],:.0e$A\xFF";
    struct world *w = *state;
    struct bytes good =
        json("{'type':'track','event':'order','userId':'u','distinct_id':'d','time':1,"
             "'timestamp':'2026-12-15T12:00:00Z','properties':{'a':{'b':[1]},"
             "'total':12,'$a':1},'messageId':1,'_track_id':1,'lib':1,'context':{'os':1,'traits':{'"
             "birthday':'1990-01-02T00'}}}");
    uint8_t *copy = malloc(good.len);
    assert_non_null(copy);
    for (size_t i = 0; i < good.len * sizeof BYTES; i++) {
        struct bytes text = bytes_of(memcpy(copy, good.data, good.len), good.len), item;
        struct sdk_batch b;
        copy[i / sizeof BYTES] = (uint8_t)BYTES[i % sizeof BYTES];
        const struct oneid_event *e = sensors_read(w->reader, text, &w->complaint);
        assert_true(e ? e->n_ids > 0 && e->message_id.len > 0 : w->complaint.reason[0] != '\0');
        if (!segment_open(text, "track", &b, &w->complaint))
            continue;
        assert_true(sdk_batch_next(&b, &item));
        e = segment_read(w->reader, &b, item, &w->complaint);
        assert_true(e ? e->n_ids > 0 && e->message_id.len > 0 : w->complaint.reason[0] != '\0');
    }
    free(copy);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_default_names_follow_the_specifications, setup,
                                        teardown),
        cmocka_unit_test_setup_teardown(test_undeclared_event_keeps_identities, setup, teardown),
        cmocka_unit_test_setup_teardown(test_phones_of_others_are_not_identities, setup, teardown),
        cmocka_unit_test_setup_teardown(test_mapping_wins_over_defaults, setup, teardown),
        cmocka_unit_test_setup_teardown(test_anonymous_id_joins_only_a_login, setup, teardown),
        cmocka_unit_test_setup_teardown(test_only_a_mini_programs_anonymous_id_joins_an_open_id,
                                        setup, teardown),
        cmocka_unit_test_setup_teardown(test_content_stands_for_a_missing_message_id, setup,
                                        teardown),
        cmocka_unit_test_setup_teardown(test_wrong_clocks_are_corrected_but_delays_are_not, setup,
                                        teardown),
        cmocka_unit_test_setup_teardown(test_sensors_identities, setup, teardown),
        cmocka_unit_test_setup_teardown(test_sensors_profile_operations_are_exact_or_listed, setup,
                                        teardown),
        cmocka_unit_test_setup_teardown(test_broken_characters_do_not_lose_the_event, setup,
                                        teardown),
        cmocka_unit_test_setup_teardown(test_a_nan_from_python_does_not_lose_the_event, setup,
                                        teardown),
        cmocka_unit_test_setup_teardown(test_a_signup_with_identities_names_its_distinct_id, setup,
                                        teardown),
        cmocka_unit_test_setup_teardown(test_cached_traits_give_only_identities, setup, teardown),
        cmocka_unit_test_setup_teardown(test_sets_are_replaced_and_identities_become_current, setup,
                                        teardown),
        cmocka_unit_test_setup_teardown(test_a_blank_value_loses_to_another_name, setup, teardown),
        cmocka_unit_test_setup_teardown(test_no_call_is_later_than_its_arrival, setup, teardown),
        cmocka_unit_test_setup_teardown(test_calls_of_one_ms_keep_their_order_through_retries,
                                        setup, teardown),
        cmocka_unit_test_setup_teardown(test_twins_in_a_request_each_count, setup, teardown),
        cmocka_unit_test_setup_teardown(test_identities_of_other_platforms, setup, teardown),
        cmocka_unit_test_setup_teardown(test_calls_share_the_context_of_their_batch, setup,
                                        teardown),
        cmocka_unit_test_setup_teardown(test_products_become_lines, setup, teardown),
        cmocka_unit_test_setup_teardown(test_calls_change_their_order, setup, teardown),
        cmocka_unit_test_setup_teardown(test_the_mapping_names_changes, setup, teardown),
        cmocka_unit_test_setup_teardown(test_without_a_key_nothing_changes_an_order, setup,
                                        teardown),
        cmocka_unit_test_setup_teardown(test_details_in_a_request_are_their_orders_lines, setup,
                                        teardown),
        cmocka_unit_test_setup_teardown(test_batch_is_split_into_items, setup, teardown),
        cmocka_unit_test_setup_teardown(test_members_that_are_cut_out_change_nothing, setup,
                                        teardown),
        cmocka_unit_test_setup_teardown(test_items_end_where_their_json_does, setup, teardown),
        cmocka_unit_test_setup_teardown(test_sensors_forms, setup, teardown),
        cmocka_unit_test_setup_teardown(test_damaged_items_are_refused_or_whole, setup, teardown),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
