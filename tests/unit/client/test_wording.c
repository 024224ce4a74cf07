#include <review/letters.h>
#include <review/wording.h>

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

static struct arena arena;
static struct cluster_provider provider;
static const struct cluster_webhook CHANNEL = {
    .name = "sms", .ids = {"phone"}, .n_ids = 1, .provider = &provider};

static struct message_template parsed(const char *text)
{
    struct message_template t;
    struct error err;
    if (template_parse("t", bytes_of_str(text), &arena, &t, &err) != ERR_OK)
        fail_msg("%s", err.msg);
    return t;
}

/* The person has this phone, and `value` for the measure `x`. */
static struct wording word(enum provider_kind kind, const char *text, const char *phone,
                           const char *value)
{
    const struct message_template t = parsed(text);
    const struct oneid_identity id = {"phone", oneid_str_of(phone)};
    const struct oneid_profile profile = {.ids = &id, .n_ids = 1, .current = &id, .n_current = 1};
    const struct oneid_sidebar_value v = {.value = {.name = "(x)",
                                                    .type = ONEID_TEXT,
                                                    .text = oneid_str_of(value)}},
                                     *values = &v;
    const struct oneid_sidebar person = {.profile = &profile, .values = &values, .n_values = 1};
    struct wording w;
    provider = (struct cluster_provider){.kind = kind, .price = 45000};
    wording_make(&t, &(struct wording_case){.channel = &CHANNEL, .person = &person}, &arena, &w);
    return w;
}

#define MOBILE "+8613900010001"
#define ONE(name, more)                                                                            \
    "{channel: sms, code: c, text: '${" name "}', values: {" name ": {of: x" more "}}}"

static void parts_follow_the_length(void **state)
{
    static const uint32_t CASES[][2] = {{70, 1}, {71, 2}, {134, 2}, {135, 3}};
    (void)state;
    for (size_t i = 0; i < 4; i++) {
        char text[136 * 3] = "";
        for (size_t k = 0; k < CASES[i][0]; k++)
            memcpy(text + 3 * k, "券", sizeof "券");
        const struct wording w = word(PROVIDER_ALIYUN_SMS, ONE("a", ""), MOBILE, text);
        assert_int_equal(w.parts, CASES[i][1]);
        assert_int_equal(w.cost, 45000 * CASES[i][1]);
    }
    assert_int_equal(word(PROVIDER_TENCENT_SMS, ONE("a", ""), MOBILE, "好🍓").characters, 3);
}

static void values_are_fitted(void **state)
{
    static const struct {
        enum provider_kind kind;
        enum wording_state state;
        const char *template, *value, *text;
    } CASES[] = {
        {PROVIDER_TENCENT_SMS, WORDING_CUT, ONE("a", ""), "爱吃草莓的小兔子", "爱吃草莓的小"},
        {PROVIDER_TENCENT_SMS, WORDING_WHOLE, ONE("a", ", max: 8"), "爱吃草莓的小兔子",
         "爱吃草莓的小兔子"},
        {PROVIDER_TENCENT_SMS, WORDING_TOO_LONG, ONE("a", ""), "1234567", "1234567"},
        {PROVIDER_TENCENT_SMS, WORDING_DEFAULT, ONE("a", ", default: 会员"), "", "会员"},
        {PROVIDER_TENCENT_SMS, WORDING_NO_VALUE, ONE("a", ""), "", "${a}"},
        {PROVIDER_TENCENT_SMS, WORDING_WHOLE, ONE("a", ""), "2027-12-25", "12月25日"},
        {PROVIDER_TENCENT_SMS, WORDING_WHOLE, ONE("a", ""), "lunar:--12-25", "农历腊月廿五"},
        {PROVIDER_TENCENT_SMS, WORDING_WHOLE, ONE("a", ""), "lunar:1990-01-10", "农历正月初十"},
        {PROVIDER_ALIYUN_SMS, WORDING_WHOLE, ONE("a", ", as: long"), "2027-03-08", "2027年3月8日"},
        {PROVIDER_WECHAT_SUBSCRIBE, WORDING_WHOLE, ONE("date2", ""), "2027-03-08", "2027年3月8日"},
        {PROVIDER_WECHAT_SUBSCRIBE, WORDING_CUT, ONE("phrase1", ""), "爱吃草莓的小兔子",
         "爱吃草莓的"},
        {PROVIDER_TENCENT_SMS, WORDING_DEFAULT, ONE("a", ", default: 会员"), "13812345678", "会员"},
        {PROVIDER_TENCENT_SMS, WORDING_CUT, ONE("a", ""), "满100减20", "满100减"},
        {PROVIDER_TENCENT_SMS, WORDING_TOO_LONG, ONE("a", ""), "1234567号", "1234567号"},
        {PROVIDER_TENCENT_SMS, WORDING_DEFAULT, ONE("a", ", default: 会员"), " \u3000\u200B",
         "会员"},
        {PROVIDER_TENCENT_SMS, WORDING_WHOLE, ONE("a", ""), " 小红\n妈 妈\t ", "小红妈 妈"},
        {PROVIDER_WECHAT_SUBSCRIBE, WORDING_DEFAULT, ONE("name1", ", default: 会员"), "用户8812",
         "会员"},
        {PROVIDER_WECHAT_SUBSCRIBE, WORDING_NO_VALUE, ONE("phrase1", ""), "VIP", "${phrase1}"},
        {PROVIDER_ALIYUN_SMS, WORDING_WHOLE, ONE("a", ""), "★ 小兔🐰❤️", "小兔"},
        {PROVIDER_ALIYUN_SMS, WORDING_WHOLE, ONE("a", ""), "【新人】满100★20★", "新人满100 20"},
        {PROVIDER_ALIYUN_SMS, WORDING_WHOLE, ONE("a", ""), "阿依·𠮷 (Zoë)", "阿依·𠮷 (Zoë)"},
        {PROVIDER_ALIYUN_SMS, WORDING_DEFAULT, ONE("a", ", default: 会员"), "👩\u200D💻①", "会员"},
        {PROVIDER_ALIYUN_SMS, WORDING_NO_VALUE, ONE("a", ""), "🐰", "${a}"},
        {PROVIDER_TENCENT_SMS, WORDING_WHOLE, ONE("a", ""), "小兔🐰★", "小兔🐰★"},
    };
    (void)state;
    for (size_t i = 0; i < sizeof CASES / sizeof *CASES; i++) {
        const struct wording w = word(CASES[i].kind, CASES[i].template, MOBILE, CASES[i].value);
        assert_string_equal(w.text, CASES[i].text);
        assert_int_equal(w.values[0].state, CASES[i].state);
        assert_int_equal(w.obstacle != NULL, CASES[i].state >= WORDING_NO_VALUE);
    }
}

/* Without `lists`, a text of ten characters stands for the product. */
static void a_product_in_params_is_fitted_unless_it_is_the_link(void **state)
{
    static const struct {
        enum provider_kind kind;
        uint32_t value_max;
        const char *name;
        size_t characters;
    } CASES[] = {{PROVIDER_TENCENT_SMS, 0, "page", 6},
                 {PROVIDER_ALIYUN_SMS, 8, "goods", 8},
                 {PROVIDER_WECHAT_SUBSCRIBE, 0, "phrase1", 5},
                 {PROVIDER_WECHAT_SUBSCRIBE, 8, "page", 10},
                 {PROVIDER_WECHAT_TEMPLATE, 8, "url", 10}};
    struct wording_case c = {.channel = &CHANNEL, .person = &(struct oneid_sidebar){0}};
    struct automation_param p = {.list = "new", .column = "name"};
    (void)state;
    for (size_t i = 0; i < sizeof CASES / sizeof *CASES; i++) {
        provider =
            (struct cluster_provider){.kind = CASES[i].kind, .value_max = CASES[i].value_max};
        p.name = CASES[i].name;
        assert_int_equal(wording_count_characters(wording_of_param(&p, &c, &arena).text),
                         CASES[i].characters);
    }
    c.channel = &(struct cluster_webhook){.name = "own"};
    assert_int_equal(wording_of_param(&p, &c, &arena).state, WORDING_WHOLE);
}

static void only_a_mobile_gets_a_text(void **state)
{
    const char *plain = "{channel: sms, code: c, text: hi}";
    (void)state;
    assert_string_equal(word(PROVIDER_ALIYUN_SMS, plain, "+8657188001360", "").obstacle, "no_id");
    assert_string_equal(word(PROVIDER_ALIYUN_SMS, plain, "+861088001360", "").obstacle, "no_id");
    assert_string_equal(word(PROVIDER_ALIYUN_SMS, plain, "+85291234567", "").obstacle, "abroad");
    const struct wording w =
        word(PROVIDER_ALIYUN_SMS, "{channel: sms, code: c, code_abroad: d, text: hi}",
             "+85291234567", "");
    assert_null(w.obstacle);
    assert_string_equal(w.code, "d");
}

static void a_link_has_the_whole_value(void **state)
{
    const struct wording w =
        word(PROVIDER_WECHAT_SUBSCRIBE,
             "{channel: sms, text: '${a}', values: {a: {of: x, max: 1}}, link: {page: 'p?n=${a}'}}",
             "o1", "好 &");
    (void)state;
    assert_string_equal(w.text, "好");
    assert_string_equal(w.page, "p?n=%E5%A5%BD%20%26");
}

static void mistakes_are_refused(void **state)
{
    static const char *const CASES[][2] = {
        {"{channel: sms, code: c, text: '${a}'}", "'${a}' has no value"},
        {"{channel: sms, code: c, text: 'x ${a', values: {a: {of: x}}}", "'${a' has no value"},
        {"{channel: sms, code: c, text: hi, values: {a: {of: x}}}", "use it or remove it"},
        {"{channel: sms, code: c, text: '${a}', values: {a: {of: run.coupon.price}}}",
         "a coupon's title"},
        {"{channel: mail, code: c, text: hi}", "no channel 'mail'"},
        {"{channel: sms, text: hi}", "expected 'code'"},
        {"{channel: sms, code: c, text: hi, link: {page: p}}", "only a WeChat message"},
        {ONE("a", ", as: long"), "needs 11 characters, but has only 6"},
        {ONE("a", ", default: 尊敬的会员朋友"), "needs 7 characters"},
        {"{channel: sms, code: c, text: '${b}${a}', values: {a: {of: x}, b: {of: x}}}",
         "in their order"},
        {"{channel: sms, code: c, text: '${2}${1}', values: {'2': {of: x}, '1': {of: x}}}",
         "as 1, 2, 3"},
    };
    struct cluster_webhook channel = CHANNEL;
    const struct cluster_config config = {.step_webhooks = &channel, .n_step_webhooks = 1};
    (void)state;
    provider = (struct cluster_provider){.kind = PROVIDER_TENCENT_SMS};
    for (size_t i = 0; i < sizeof CASES / sizeof *CASES; i++) {
        struct message_template t;
        struct error err = {0};
        if (template_parse("t", bytes_of_str(CASES[i][0]), &arena, &t, &err) == ERR_OK)
            (void)letters_check(&t, &config, &err);
        if (!strstr(err.msg, CASES[i][1]))
            fail_msg("%s: %s", CASES[i][0], err.msg);
    }
}

static void numbered_values_may_stand_in_any_order(void **state)
{
    const struct message_template t =
        parsed("{channel: sms, code: c, text: '${2}${1}', values: {'1': {of: x}, '2': {of: x}}}");
    struct cluster_webhook channel = CHANNEL;
    const struct cluster_config config = {.step_webhooks = &channel, .n_step_webhooks = 1};
    struct error err;
    (void)state;
    provider = (struct cluster_provider){.kind = PROVIDER_TENCENT_SMS};
    assert_int_equal(letters_check(&t, &config, &err), ERR_OK);
}

static void an_offer_is_not_cut_and_an_expired_one_not_named(void **state)
{
    const struct message_template t =
        parsed("{channel: sms, code: c, text: '${a}', values: {a: {of: run.coupon.title}}}");
    struct oneid_issued_coupon issued = {.state = "unused", .title = "生日专享五折券"};
    const struct oneid_sidebar_coupon coupon = {.name = "k", .issued = &issued}, *all = &coupon;
    const struct oneid_sidebar person = {
        .profile = &(struct oneid_profile){0}, .coupons = &all, .n_coupons = 1};
    const struct wording_case c = {.channel = &CHANNEL, .person = &person};
    struct wording w;
    (void)state;
    provider = (struct cluster_provider){.kind = PROVIDER_TENCENT_SMS};
    wording_make(&t, &c, &arena, &w);
    assert_int_equal(w.values[0].state, WORDING_TOO_LONG);
    issued.state = "expired";
    wording_make(&t, &c, &arena, &w);
    assert_int_equal(w.values[0].state, WORDING_NO_VALUE);
}

static void a_message_names_only_a_coupon_that_can_be_the_last(void **state)
{
    static const char *const CASES[][2] = {
        {"{name: b, coupon: k}", "b"},
        {"{name: b, coupon: k, if: x}", "ab"},
        {"{name: f, branch: x, then: [{name: b, coupon: k}]}", "ab"},
        {"{name: f, branch: x, then: [{name: b, coupon: k}], else: [{name: c, coupon: k}]}", "bc"},
    };
    (void)state;
    for (size_t i = 0; i < sizeof CASES / sizeof *CASES; i++) {
        char text[256], names[8] = "";
        struct automation a;
        struct error err;
        (void)snprintf(text, sizeof text,
                       "{when: x, steps: [{name: a, coupon: k}, %s, {name: s, send: t}]}",
                       CASES[i][0]);
        if (automation_parse(bytes_of_str("a"), bytes_of_str(text), &arena, &a, &err) != ERR_OK)
            fail_msg("%s", err.msg);
        for (size_t k = 0; k < a.n_steps; k++) {
            if (template_may_name(&a.steps[a.n_steps - 1], &a.steps[k]))
                names[strlen(names)] = *a.steps[k].name;
        }
        assert_string_equal(names, CASES[i][1]);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(parts_follow_the_length),
        cmocka_unit_test(values_are_fitted),
        cmocka_unit_test(a_product_in_params_is_fitted_unless_it_is_the_link),
        cmocka_unit_test(only_a_mobile_gets_a_text),
        cmocka_unit_test(a_link_has_the_whole_value),
        cmocka_unit_test(numbered_values_may_stand_in_any_order),
        cmocka_unit_test(an_offer_is_not_cut_and_an_expired_one_not_named),
        cmocka_unit_test(a_message_names_only_a_coupon_that_can_be_the_last),
        cmocka_unit_test(mistakes_are_refused)};
    const int failed = cmocka_run_group_tests(tests, NULL, NULL);
    arena_close(&arena);
    return failed;
}
