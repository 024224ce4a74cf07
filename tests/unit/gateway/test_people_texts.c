/* Masks, seals, reasons, and the spellings of a search. */
#include "seal.h"
#include "spellings.h"

#include <cluster/hashed.h>
#include <mask/mask.h>
#include <proto/reason.h>

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>
#include <sodium.h>

static struct schema_hash of_phone = {.of_name = "phone", .len = 8};
static struct schema_namespace namespaces[] = {
    {.name = "member"},
    {.name = "phone", .normalize = NORMALIZE_PHONE},
    {.name = "email", .normalize = NORMALIZE_EMAIL},
    {.name = "mix", .hash = &of_phone},
};
static const struct schema SCHEMA = {.namespaces = namespaces, .n_namespaces = 4, .n_hashed = 1};
static struct arena arena;

static void test_masks(void **state)
{
    static const char *const CASES[][3] = {
        {"phone", "+8613900015678", "+86139****5678"},
        {"phone", "+85291234567", "+852****4567"},
        {"phone", "+6591234567", "+6591****67"},
        {"phone", "+123", "****"},
        {"email", "anna@example.com", "a****@example.com"},
        {"email", "an@example.com", "****@example.com"},
        {"email", "王小明@example.com", "****@example.com"},
        {"mix", "9bcbad8a", "****"},
        {"former", "9bcbad8a", "****"},
        {"member", "13900015678", "139****5678"},
        {"member", "+8613900015678", "+86139****5678"},
        {"member", "202612270001", "202612270001"},
        {"member", "wx_13900015678", "wx_139****5678"},
        {"phone", "13900015678(妈妈)", "139********(妈妈)"},
        {"phone", "13900015678/13900015679", "139********/***********"},
        {"phone", "+861390001567813900015679", "+861*********************"},
        {"phone", "１３９ ０００１ ５６７８ x", "１３９ **** **** x"},
        {"email", "anna@example.com;ben@example.org 13900015678", "a****@example.org 139****5678"},
    };
    (void)state;
    for (size_t i = 0; i < sizeof CASES / sizeof *CASES; i++) {
        struct oneid_identity id = {CASES[i][0], oneid_str_of(CASES[i][1])};
        assert_string_equal(mask_identity((struct mask){&SCHEMA, &arena}, id).value.data,
                            CASES[i][2]);
        assert_string_equal(mask_identity((struct mask){NULL, &arena}, id).value.data, CASES[i][1]);
    }
    struct oneid_str text = oneid_str_of("a13900015678-1798350341889-8615000000001");
    assert_string_equal(mask_text((struct mask){&SCHEMA, &arena}, text).data,
                        "a139****5678-1798350341889-86150****0001");
}

static void test_seals(void **state)
{
    struct cluster_source mine = {.hash = {1}}, other = {.hash = {2}};
    struct bytes content = bytes_of_str("phone:+8613900015678"), opened;
    char changed[200];
    (void)state;
    const char *ref = seal_make(SEAL_REF, &mine, content, &arena);
    assert_string_equal(ref, seal_make(SEAL_REF, &mine, content, &arena));
    assert_true(seal_open(SEAL_REF, &mine, ref, &arena, &opened));
    assert_true(bytes_equal(opened, content));
    assert_false(seal_open(SEAL_REF, &other, ref, &arena, &opened));
    (void)snprintf(changed, sizeof changed, "tok_%s", ref + 4);
    assert_false(seal_open(SEAL_TOKEN, &mine, changed, &arena, &opened));
    for (int len = 0; ref[len]; len++) {
        (void)snprintf(changed, sizeof changed, "%.*s", len, ref);
        assert_false(seal_open(SEAL_REF, &mine, changed, &arena, &opened));
    }
}

static void test_reasons_and_tickets(void **state)
{
    static const char *const BAD[] = {"",     "13900015678", "T139-0001-5678", "a@b.cn",
                                      "CS 1", "a\nb",        "工单1"};
    (void)state;
    assert_true(reason_is_known(bytes_of_str("wrong_merge")));
    assert_true(reason_is_known(bytes_of_str("other")));
    assert_false(reason_is_known(bytes_of_str("legal, test_data")));
    assert_false(reason_is_known(bytes_of_str("")));
    assert_true(reason_is_ticket(bytes_of_str("CS-20417")));
    for (size_t i = 0; i < sizeof BAD / sizeof *BAD; i++)
        assert_false(reason_is_ticket(bytes_of_str(BAD[i])));
}

/* "|" stands before the second guesses. */
static void expect_spellings(const char *text, const char *expected)
{
    struct spellings s;
    char list[1000] = "";
    spellings_of(bytes_of_str(text), &SCHEMA, &arena, &s);
    for (size_t i = 0, at = 0; i < s.n; i++)
        at += (size_t)snprintf(list + at, sizeof list - at, "%s%s:%.*s;",
                               i == s.n_likely ? "|" : "", s.all[i].ns->name,
                               (int)s.all[i].value.len, (const char *)s.all[i].value.data);
    assert_string_equal(list, expected);
}

static void test_spellings(void **state)
{
    struct spellings s;
    (void)state;
    expect_spellings("13900015678\n", "member:13900015678;phone:+8613900015678;");
    expect_spellings(" Phone ：＋８６ 139-0001-5678", "phone:+8613900015678;");
    expect_spellings("member:m 9", "member:m 9;|member:m9;member:M 9;member:M9;");
    expect_spellings("email:Ａnna@Example。com", "email:anna@example.com;");
    expect_spellings("电话：13900015678",
                     "member:电话:13900015678;|member:13900015678;phone:+8613900015678;"
                     "member:电话：13900015678;");
    expect_spellings("mix:9BCBAD8A", "mix:9bcbad8a;");
    expect_spellings("\xE2\x80\x8B ", "");
    expect_spellings("phone:", "");
    spellings_of(bytes_of_str("One-ID: 15ED 2506 966F 3000"), &SCHEMA, &arena, &s);
    assert_int_equal(s.one_id, UINT64_C(0x15ed2506966f3000));
}

static void test_masks_of_statements_and_watched_identities(void **state)
{
    const struct mask m = {&SCHEMA, &arena};
    const struct oneid_str phone = oneid_str_of("+8613900015678");
    const struct oneid_consent_statement *said = &(struct oneid_consent_statement){
        .id = {"phone", phone}, .proof = oneid_str_of("anna.li@a.cn @ 13900015678, cc <b@b.cn>")};
    const struct oneid_watched_ids *ids =
        &(struct oneid_watched_ids){"id(phone)", "phone", phone, &phone, 1};
    (void)state;
    said = mask_consents(m, &(struct oneid_consents){.statements = &said, .n_statements = 1})
               .statements[0];
    assert_string_equal(said->id.value.data, "+86139****5678");
    assert_string_equal(said->proof.data, "****@a.cn @ 139****5678, cc <****@b.cn>");
    ids = mask_transition(m, &(struct oneid_transition){.watched_ids = &ids, .n_watched_ids = 1})
              .watched_ids[0];
    assert_string_equal(ids->current.data, "+86139****5678");
    assert_string_equal(ids->others[0].data, "+86139****5678");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_masks),
        cmocka_unit_test(test_masks_of_statements_and_watched_identities),
        cmocka_unit_test(test_seals),
        cmocka_unit_test(test_reasons_and_tickets),
        cmocka_unit_test(test_spellings),
    };
    for (size_t i = 0; i < SCHEMA.n_namespaces; i++)
        namespaces[i].id = name_id_of(NAME_NAMESPACE, bytes_of_str(namespaces[i].name));
    of_phone.of = namespaces[1].id;
    int failed = sodium_init() < 0 ? 1 : cmocka_run_group_tests(tests, NULL, NULL);
    arena_close(&arena);
    return failed;
}
