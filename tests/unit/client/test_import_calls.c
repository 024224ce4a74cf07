/* The library's calls about imports, with a router that the test plays. */
#include "client_rig.h"

#include <oneid/imports.h>
#include <oneid/segments.h>
#include <oneid/v1/client.pb-c.h>
#include <proto/imports.h>

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

static void test_a_retry_of_a_beginning_keeps_its_token(void **state)
{
    struct rig *g = *state;
    rig_start(g, oneid_import_begin(g->client, NULL, 0));
    uint64_t token =
        rig_serve(g, REQUEST_IMPORT_BEGIN, (struct response){.code = ERR_BUSY})->fingerprint;
    assert_int_equal(rig_serve(g, REQUEST_IMPORT_BEGIN, (struct response){0})->fingerprint, token);
    assert_null(oneid_result_import(rig_finish(g, ONEID_OK)));
    rig_start(g, oneid_import_begin(g->client, NULL, 0));
    assert_int_not_equal(rig_serve(g, REQUEST_IMPORT_BEGIN, (struct response){0})->fingerprint,
                         token);
    (void)rig_finish(g, ONEID_OK);
}

static void test_a_retry_keeps_the_import_of_an_event(void **state)
{
    struct rig *g = *state;
    struct oneid_identity id = {"member", oneid_str_of("a")};
    struct oneid_event e = {.size = sizeof e,
                            .message_id = oneid_str_of("m"),
                            .ids = &id,
                            .n_ids = 1,
                            .import_id = 7,
                            .is_opening = 1};
    struct buf wire = {0};
    struct error err;
    rig_start(g, oneid_ingest(g->client, &e, 0));
    request_encode(rig_serve(g, REQUEST_INGEST, (struct response){.code = ERR_BUSY}), &wire);
    const Oneid__V1__RequestBatch *batch = generated_unpack(
        &oneid__v1__request_batch__descriptor, buf_bytes(&wire), &g->message.arena, &err);
    assert_int_equal(batch->items[0]->type, REQUEST_INGEST + 2000);
    buf_free(&wire);
    (void)rig_serve(g, REQUEST_INGEST, (struct response){.code = ERR_UNDONE});
    const struct oneid_event *sent = oneid_result_event(rig_finish(g, ONEID_ERR_UNDONE));
    assert_true(sent->import_id == 7 && sent->is_opening);
    e.import_id = (UINT64_C(1) << 32) + 7;
    assert_true(ends_with(oneid_ingest(g->client, &e, 0), ONEID_ERR_USAGE, "import"));
}

static void test_a_retry_keeps_a_withdrawal(void **state)
{
    struct rig *g = *state;
    struct oneid_identity id = {"member", oneid_str_of("a")};
    struct oneid_consent no = {.name = "ads", .proof = oneid_str_of("call")};
    struct oneid_event e = {.size = sizeof e,
                            .message_id = oneid_str_of("m"),
                            .ids = &id,
                            .n_ids = 1,
                            .consents = &no,
                            .n_consents = 1};
    rig_start(g, oneid_ingest(g->client, &e, 0));
    (void)rig_serve(g, REQUEST_INGEST, (struct response){.code = ERR_BUSY});
    (void)rig_serve(g, REQUEST_INGEST, (struct response){0});
    const struct oneid_event *sent = oneid_result_event(rig_finish(g, ONEID_OK));
    assert_int_equal(sent->n_consents, 1);
    assert_string_equal(sent->consents[0].name, "ads");
    assert_string_equal(sent->consents[0].proof.data, "call");
    no.name = NULL;
    assert_true(ends_with(oneid_ingest(g->client, &e, 0), ONEID_ERR_USAGE, "consents"));
}

static void test_the_progress_of_a_later_router(void **state)
{
    struct rig *g = *state;
    struct buf packed = {0};
    Oneid__V1__ImportEntry entry = {GENERATED(import_entry), .id = 7, .last_day = 32,
                                    .state = (Oneid__V1__ImportState)9};
    Oneid__V1__ImportEntry *entries = &entry;
    Oneid__V1__ImportList list = {GENERATED(import_list), .n_imports = 1, .imports = &entries};
    generated_pack(&list.base, &packed);
    rig_start(g, oneid_undo_progress(g->client, 7, 0));
    (void)rig_serve(g, REQUEST_UNDO_PROGRESS,
                    (struct response){.rows = buf_bytes(&packed), .count = 40});
    const struct oneid_result *r = rig_finish(g, ONEID_OK);
    const struct oneid_import *i = oneid_result_import(r);
    assert_true(i->id == 7 && i->people_left == 40 && i->last_day.month == 2);
    assert_string_equal(oneid_import_state_name(i->state), "other");
    assert_null(oneid_result_undo_preview(r));
    buf_free(&packed);
}

static void test_the_cause_of_an_undo_has_a_name(void **state)
{
    (void)state;
    assert_string_equal(oneid_cause_name(ONEID_CAUSE_UNDO), "undo");
    assert_string_equal(oneid_cause_name(ONEID_CAUSE_OTHER), "other");
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, rig_setup, rig_teardown)
    const struct CMUnitTest tests[] = {
        TEST(test_a_retry_of_a_beginning_keeps_its_token),
        TEST(test_a_retry_keeps_the_import_of_an_event),
        TEST(test_a_retry_keeps_a_withdrawal),
        TEST(test_the_progress_of_a_later_router),
        cmocka_unit_test(test_the_cause_of_an_undo_has_a_name),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
