/* Imports and their undo in the real router core: the requests, and the job that ends an undo. */
#include "fake_cluster.h"

#include <proto/imports.h>
#include <segment/catalogue.h>

#include <stdio.h>

enum { IMPORT = 77, OTHER_IMPORT = 78, BEGAN_MS = 123456, N_ROWS = 30, SHARDS_MAX = 3 };

/* What the shards know of imports. */
static struct world {
    Oneid__V1__ImportEntry own, other;
    struct command last[COMMAND_TYPE_END]; /* without what they point to */
    char told_sender[64];
    uint64_t pages;            /* of each shard's preview */
    uint64_t left[SHARDS_MAX]; /* people to undo */
    uint64_t decided;          /* the catalogue's version with the undo */
    name_id member;            /* the namespace */
    size_t n_rows;             /* of RELINKS, at shard 1 */
    unsigned relinked[N_ROWS]; /* how often */
    unsigned order[N_ROWS], n_relinked;
    unsigned busy;              /* so many relinks fail for now */
    bool is_displaced, is_held; /* all rows; the identities of the even ones */
} w;

static struct bytes packed(const ProtobufCMessage *m)
{
    struct buf b = {0};
    generated_pack(m, &b);
    struct bytes copy = arena_copy(&fake.scratch, buf_bytes(&b));
    buf_free(&b);
    return copy;
}

static void *unpacked(const ProtobufCMessageDescriptor *type, struct bytes in)
{
    struct error err;
    void *m = generated_unpack(type, in, &fake.arena, &err);
    assert_non_null(m);
    return m;
}

static struct catalogue *catalogue_of_shard_0(void)
{
    struct catalogue *c;
    assert_int_equal(catalogue_decode(buf_bytes(&fake.catalogue), NULL, NULL, &c, NULL), ERR_OK);
    return c;
}

static void adopt(struct catalogue *c)
{
    buf_reset(&fake.catalogue);
    catalogue_encode(c, &fake.catalogue);
    fake.shards[0].version = c->version;
    catalogue_drop(c);
}

static void decide(void)
{
    struct catalogue *c = catalogue_of_shard_0(), *next;
    assert_int_equal(catalogue_decide_imports(c, 0, IMPORT, &next, NULL), ERR_OK);
    catalogue_drop(c);
    adopt(next);
    w.decided = fake.shards[0].version;
    w.own.state = ONEID__V1__IMPORT_STATE__IMPORT_STATE_UNDOING;
    w.own.undone_ms = fake.now;
}

static bool is_over(void)
{
    return w.own.state == ONEID__V1__IMPORT_STATE__IMPORT_STATE_UNDONE;
}

static void reply_list(const struct command *c, struct reply *r)
{
    Oneid__V1__ImportEntry *all[] = {&w.other, &w.own};
    Oneid__V1__ImportList list = {GENERATED(import_list), .n_imports = c->import ? 1 : 2,
                                  .imports = all + (c->import == IMPORT)};
    r->content = packed(&list.base);
    if (c->import && c->import != IMPORT && c->import != OTHER_IMPORT)
        *r = (struct reply){.status = REPLY_ERROR, .error = ERR_NOT_FOUND};
}

/* The shards' points cancel each other. A page takes 100 ms. */
static void reply_page(shard_id shard, const struct command *c, struct reply *r)
{
    Oneid__V1__UndoAmount points = {GENERATED(undo_amount),
                                    .counter = binary_of_bytes(bytes_of_str("points")),
                                    .amount = shard == 0 ? 5 : -5};
    Oneid__V1__UndoAmount orders = {GENERATED(undo_amount),
                                    .event = binary_of_bytes(bytes_of_str("order")), .amount = 2};
    Oneid__V1__UndoAmount *amounts[] = {&points, &orders};
    uint32_t copying[] = {9U - shard, 20};
    Oneid__V1__UndoFigures f = {GENERATED(undo_figures),
                                .people = 10,
                                .overdrawn = 1,
                                .n_amounts = 2,
                                .amounts = amounts,
                                .n_copying_imports = 2,
                                .copying_imports = copying};
    r->content = packed(&f.base);
    r->cursor = (c->cursor + 1) % w.pages;
    fake.now += 100;
}

static struct identity member(char kind, size_t i)
{
    char text[16];
    (void)snprintf(text, sizeof text, "%c%zu", kind, i);
    return (struct identity){w.member, arena_copy(&fake.scratch, bytes_of_str(text))};
}

static size_t number_of(struct identity id)
{
    size_t n = 0;
    for (size_t i = 1; i < id.value.len; i++)
        n = n * 10 + (size_t)(id.value.data[i] - '0');
    assert_in_range(n, 0, N_ROWS - 1);
    return n;
}

/* Twelve rows to a page. The first three are of one person. */
static void reply_relinks(shard_id shard, const struct command *c, struct reply *r)
{
    size_t at = c->cursor;
    assert_int_equal(c->ts, BEGAN_MS);
    for (shard_id i = 0; i < fake.map.n_shards; i++)
        assert_true(w.left[i] == 0 && fake.shards[i].version == w.decided);
    r->refusals = arena_zalloc(&fake.scratch, 12 * sizeof *r->refusals);
    for (; shard == 1 && at < w.n_rows && r->n_refusals < 12; at++)
        r->refusals[r->n_refusals++] =
            (struct refused_row){.number = at + 1,
                                 .profile = at < 3 ? 1 : at,
                                 .id = member('a', at),
                                 .with = member('b', at),
                                 .reason = w.is_displaced ? REFUSAL_FREED : REFUSAL_LIMIT,
                                 .message_id = bytes_of_str("m"),
                                 .source = bytes_of_str("till"),
                                 .ts = 5,
                                 .import = OTHER_IMPORT,
                                 .times = 1};
    r->cursor = shard == 1 && at < w.n_rows ? at : 0;
}

static void reply_relink(const struct command *c, struct reply *r)
{
    size_t i = number_of(c->ids[0]);
    assert_true(c->n_ids == 2 && identity_equal(c->ids[0], member('b', i)) &&
                identity_equal(c->ids[1], member('a', i)));
    assert_true(c->import == OTHER_IMPORT && c->ts == 5 && c->scope != 0);
    assert_true(bytes_equal(c->source, bytes_of_str("till")));
    assert_false(is_over());
    if (i == 0 && w.busy > 0) {
        w.busy--;
        *r = (struct reply){.status = REPLY_STALE, .catalogue = w.decided};
        return;
    }
    if (w.relinked[i]++ == 0)
        w.order[w.n_relinked++] = (unsigned)i;
    if (i % 5 == 4)
        *r = (struct reply){.status = REPLY_ERROR, .error = ERR_NOT_FOUND};
}

static void note_sender(const struct command *c)
{
    struct error err;
    const Oneid__V1__ImportEntry *e =
        generated_unpack(&oneid__v1__import_entry__descriptor, c->content, &fake.scratch, &err);
    assert_non_null(e);
    ProtobufCBinaryData who = c->type == COMMAND_IMPORT_UNDO ? e->undone_by : e->sender;
    (void)snprintf(w.told_sender, sizeof w.told_sender, "%.*s", (int)who.len, (char *)who.data);
}

static void on_command(shard_id shard, const struct command *c, struct reply *r)
{
    w.last[c->type] = *c;
    if (c->type == COMMAND_SWEEP && shard == 0 && w.decided && !is_over()) {
        r->version = IMPORT;
    } else if (c->type == COMMAND_IMPORT_BEGIN) {
        note_sender(c);
        r->content = packed(&w.own.base);
    } else if (c->type == COMMAND_IMPORTS) {
        reply_list(c, r);
    } else if (c->type == COMMAND_UNDO_PREVIEW) {
        reply_page(shard, c, r);
    } else if (c->type == COMMAND_IMPORT_UNDO && c->forever) {
        w.own.state = ONEID__V1__IMPORT_STATE__IMPORT_STATE_UNDONE;
    } else if (c->type == COMMAND_IMPORT_UNDO) {
        note_sender(c);
        decide();
        r->catalogue = w.decided;
        r->content = buf_bytes(&fake.catalogue);
    } else if (c->type == COMMAND_UNDO_LEFT) {
        r->catalogue = fake.shards[shard].version;
        r->status = r->catalogue < w.decided ? REPLY_STALE : REPLY_OK;
        r->population = w.left[shard];
    } else if (c->type == COMMAND_RELINKS) {
        reply_relinks(shard, c, r);
    } else if (c->type == COMMAND_APPLY && c->is_relink) {
        reply_relink(c, r);
    } else if (c->type == COMMAND_LOCATE) {
        size_t i = number_of(c->ids[0]);
        one_id holder = w.is_held && i % 2 == 0;
        if (identity_equal(c->ids[0], member('b', i))) /* every fourth has the same holder */
            holder = i % 4 == 0 ? 1 : 2;
        *r = (struct reply){.status = holder ? REPLY_HERE : REPLY_ABSENT, .profile = holder};
    }
}

static void start_with(const char *more_schema)
{
    struct buf text = {0};
    struct schema_version *schema;
    struct catalogue *next;
    fake_found(2, 4, 3);
    fake.on_command = on_command;
    fake.key_name = "crm";
    w = (struct world){.own = {GENERATED(import_entry), .id = IMPORT, .began_ms = BEGAN_MS,
                               .sender = binary_of_bytes(bytes_of_str("crm"))},
                       .other = {GENERATED(import_entry), .id = OTHER_IMPORT,
                                 .sender = binary_of_bytes(bytes_of_str("shop"))},
                       .pages = 1,
                       .member = fake.config->schema.namespaces[0].id};
    buf_put(&text, fake.config->schema_text.data, fake.config->schema_text.len);
    buf_put(&text, more_schema, strlen(more_schema));
    assert_int_equal(schema_version_open(2, buf_bytes(&text), &schema, NULL), ERR_OK);
    struct catalogue *c = catalogue_of_shard_0();
    assert_int_equal(catalogue_take_schema(c, schema, &next, NULL), ERR_OK);
    adopt(next);
    fake.shards[1].version = fake.shards[0].version;
    catalogue_drop(c);
    schema_version_drop(schema);
    buf_free(&text);
    fake_start();
}

static void run_for(msec_t ms)
{
    for (msec_t end = fake.now + ms; fake.now < end;)
        fake_wait();
}

static const struct response *ask(enum request_type type, uint32_t import)
{
    return fake_ask((struct request){.type = type, .import = import, .fingerprint = 5});
}

static const Oneid__V1__ImportList *list_of(const struct response *r)
{
    assert_int_equal(r->code, ERR_OK);
    return unpacked(&oneid__v1__import_list__descriptor, r->rows);
}

static enum error_code send_event(uint32_t import, bool is_opening)
{
    struct named_identity id = {bytes_of_str("member"), bytes_of_str("m1")};
    struct event_message e = {.message_id = bytes_of_str("m"),
                              .ids = &id,
                              .n_ids = 1,
                              .import = import,
                              .is_opening = is_opening};
    return fake_ask((struct request){.type = REQUEST_INGEST, .event = &e})->code;
}

/* --- requests --- */

static void test_an_event_carries_its_import(void **state)
{
    (void)state;
    start_with("");
    assert_int_equal(send_event(IMPORT, true), ERR_OK);
    assert_true(w.last[COMMAND_APPLY].import == IMPORT && w.last[COMMAND_APPLY].is_opening);
    assert_int_equal(send_event(IMPORT_ID_MAX + 1, false), ERR_INVALID);
}

static void test_the_router_names_sender_and_days(void **state)
{
    struct buf told = {0};
    (void)state;
    start_with("  import_undo_days: 3\n");
    Oneid__V1__ImportEntry e = {GENERATED(import_entry),
                                .sender = binary_of_bytes(bytes_of_str("shop")),
                                .file = binary_of_bytes(bytes_of_str("anna.csv"))};
    generated_pack(&e.base, &told);
    struct request q = {.type = REQUEST_IMPORT_BEGIN, .fingerprint = 5, .change = buf_bytes(&told)};
    assert_int_equal(list_of(fake_ask(q))->imports[0]->id, IMPORT);
    assert_string_equal(w.told_sender, "crm");
    assert_int_equal(w.last[COMMAND_IMPORT_BEGIN].cursor, 5);
    assert_int_equal(w.last[COMMAND_IMPORT_BEGIN].limit, 3);
    assert_non_null(strstr(fake.audited, "\"action\":\"import_begin\",\"import\":\"77\""));
    assert_null(strstr(fake.audited, "anna"));
    told.data[told.len - 1] = 0xFF;
    assert_int_equal(fake_ask(q)->code, ERR_INVALID);
    buf_free(&told);
}

static void test_no_days_mean_no_import(void **state)
{
    (void)state;
    start_with("  import_undo_days: 0\n");
    assert_int_equal(list_of(ask(REQUEST_IMPORT_BEGIN, 0))->n_imports, 0);
    assert_int_equal(w.last[COMMAND_IMPORT_BEGIN].type, 0);
}

static void test_only_its_sender_ends_an_import(void **state)
{
    (void)state;
    start_with("");
    assert_int_equal(ask(REQUEST_IMPORT_END, OTHER_IMPORT)->code, ERR_DENIED);
    assert_int_equal(ask(REQUEST_IMPORT_END, 5)->code, ERR_NOT_FOUND);
    assert_int_equal(w.last[COMMAND_IMPORT_END].type, 0);
    assert_int_equal(ask(REQUEST_IMPORT_END, IMPORT)->code, ERR_OK);
    assert_int_equal(w.last[COMMAND_IMPORT_END].import, IMPORT);
    assert_non_null(strstr(fake.audited, "\"import_end\",\"import\":\"77\",\"rows\":0"));
}

static void test_a_restricted_key_sees_its_own_imports(void **state)
{
    struct error err;
    (void)state;
    start_with("");
    assert_int_equal(list_of(ask(REQUEST_IMPORTS, 0))->n_imports, 2);
    assert_int_equal(grant_parse(bytes_of_str("write=member"), NULL, &fake.grant, &err), ERR_OK);
    run_for(2000);
    const Oneid__V1__ImportList *list = list_of(ask(REQUEST_IMPORTS, 0));
    assert_true(list->n_imports == 1 && list->imports[0]->id == IMPORT);
    assert_int_equal(ask(REQUEST_IMPORTS, OTHER_IMPORT)->code, ERR_NOT_FOUND);
    assert_int_equal(ask(REQUEST_IMPORT_BEGIN, 0)->code, ERR_OK);
    assert_int_equal(ask(REQUEST_UNDO_PREVIEW, IMPORT)->code, ERR_DENIED);
    assert_int_equal(ask(REQUEST_UNDO, IMPORT)->code, ERR_DENIED);
    grant_drop(fake.grant);
    fake.grant = NULL;
}

/* --- the preview --- */

static const struct response *preview_on(uint32_t import, struct buf *cursor)
{
    const struct response *r = fake_ask((struct request){
        .type = REQUEST_UNDO_PREVIEW, .import = import, .cursor = buf_bytes(cursor)});
    buf_reset(cursor);
    buf_put(cursor, r->cursor.data, r->cursor.len);
    return r;
}

static const Oneid__V1__UndoFigures *preview_to_the_end(struct buf *cursor)
{
    do
        assert_int_equal(preview_on(IMPORT, cursor)->code, ERR_OK);
    while (cursor->len > 0);
    buf_free(cursor);
    return unpacked(&oneid__v1__undo_figures__descriptor, fake.last.rows);
}

static void split(shard_id parent)
{
    fake_begin_split(parent);
    fake_fork();
    fake_end_split();
}

static void test_a_preview_outlasts_deadlines_and_adds_up(void **state)
{
    struct buf cursor = {0};
    (void)state;
    start_with("");
    w.pages = 200;
    const Oneid__V1__UndoFigures *f = preview_to_the_end(&cursor);
    assert_true(fake.n_answers > 20);
    assert_true(f->people == 4000 && f->overdrawn == 400);
    assert_true(f->n_amounts == 1 && f->amounts[0]->amount == 800);
    assert_int_equal(f->n_copying_imports, 3);
    assert_memory_equal(f->copying_imports, ((uint32_t[]){8, 9, 20}), 3 * sizeof(uint32_t));
}

static void test_a_preview_begins_again_after_a_split(void **state)
{
    struct buf cursor = {0};
    (void)state;
    start_with("");
    w.pages = 20;
    assert_true(preview_on(IMPORT, &cursor)->cursor.len > 0);
    split(1); /* the router learns of it in the middle of the next request */
    assert_int_equal(preview_to_the_end(&cursor)->people, 3 * 20 * 10);
}

static void test_a_preview_refuses_what_it_cannot_show(void **state)
{
    struct buf cursor = {0};
    (void)state;
    start_with("");
    w.pages = 20;
    assert_int_equal(preview_on(IMPORT, &cursor)->code, ERR_OK);
    assert_int_equal(preview_on(OTHER_IMPORT, &cursor)->code, ERR_INVALID);
    buf_put(&cursor, "zz", 2);
    assert_int_equal(preview_on(IMPORT, &cursor)->code, ERR_INVALID);
    fake.shards[1].is_slow = true;
    assert_int_equal(preview_on(IMPORT, &cursor)->code, ERR_TIMEOUT);
    fake.shards[1].is_slow = false;
    w.other.state = ONEID__V1__IMPORT_STATE__IMPORT_STATE_CLOSED;
    assert_int_equal(preview_on(OTHER_IMPORT, &cursor)->code, ERR_TOO_OLD);
    decide();
    assert_int_equal(preview_on(IMPORT, &cursor)->code, ERR_UNDONE);
    buf_free(&cursor);
}

/* --- the undo --- */

static void test_an_undo_ends_when_nobody_is_left(void **state)
{
    (void)state;
    start_with("");
    w.left[0] = 3;
    w.left[1] = 4;
    assert_int_equal(ask(REQUEST_UNDO, IMPORT)->code, ERR_OK);
    assert_non_null(strstr(fake.audited, "\"action\":\"undo\",\"import\":\"77\""));
    assert_string_equal(w.told_sender, "crm");
    assert_int_equal(fake.shards[1].version, w.decided);
    assert_int_equal(ask(REQUEST_UNDO, IMPORT)->code, ERR_OK);
    assert_int_equal(fake.shards[0].n_commands[COMMAND_IMPORT_UNDO], 1);
    assert_int_equal(send_event(IMPORT, false), ERR_UNDONE);
    assert_int_equal(ask(REQUEST_UNDO_PROGRESS, IMPORT)->count, 7);
    fake.shards[1].is_slow = true;
    const struct response *r = ask(REQUEST_UNDO_PROGRESS, IMPORT);
    assert_true(r->partial && r->count == 3);
    fake.shards[1].is_slow = false;
    w.left[0] = 0;
    run_for(5000);
    assert_false(is_over());
    w.left[1] = 0;
    run_for(2000);
    assert_true(is_over());
    size_t asked = fake.shards[0].n_commands[COMMAND_UNDO_LEFT];
    run_for(5000);
    assert_int_equal(fake.shards[0].n_commands[COMMAND_UNDO_LEFT], asked);
}

/* The router that was asked has died right after the decision. */
static void test_any_router_takes_over_and_relinks(void **state)
{
    (void)state;
    start_with("");
    w.n_rows = N_ROWS;
    w.busy = 3;
    decide();
    run_for(6000);
    assert_true(is_over());
    for (size_t i = 0; i < N_ROWS; i++)
        assert_int_equal(w.relinked[i], 1);
    assert_true(w.busy == 0 && w.order[0] == 0 && w.order[1] == 1);
}

static void test_a_displaced_identity_is_linked_unless_another_person_has_it(void **state)
{
    (void)state;
    start_with("");
    w.n_rows = N_ROWS;
    w.is_displaced = w.is_held = true;
    decide();
    run_for(6000);
    assert_true(is_over());
    for (size_t i = 0; i < N_ROWS; i++)
        assert_int_equal(w.relinked[i], i % 4 != 2);
}

static void test_the_job_waits_for_a_shard_that_splits_off(void **state)
{
    (void)state;
    start_with("");
    w.left[1] = 1;
    decide();
    run_for(5000);
    split(1);
    w.left[1] = 0;
    w.left[2] = 1;
    run_for(5000);
    assert_false(is_over());
    w.left[2] = 0;
    run_for(2000);
    assert_true(is_over() && fake.shards[2].n_commands[COMMAND_RELINKS] == 1);
}

static void test_a_closing_by_shard_0_spreads(void **state)
{
    struct catalogue *next;
    (void)state;
    start_with("");
    struct catalogue *c = catalogue_of_shard_0();
    assert_int_equal(catalogue_decide_imports(c, IMPORT, 0, &next, NULL), ERR_OK);
    catalogue_drop(c);
    adopt(next);
    assert_int_not_equal(fake.shards[1].version, fake.shards[0].version);
    run_for(4000);
    assert_int_equal(fake.shards[1].version, fake.shards[0].version);
}

static void test_a_preview_that_has_waited_reads_one_page(void **state)
{
    (void)state;
    start_with("");
    w.pages = 20;
    fake.shards[0].is_slow = true;
    fake_send(
        &(struct request){.type = REQUEST_UNDO_PREVIEW, .import = IMPORT, .deadline_ms = 20000}, 1);
    run_for(2000);
    fake.shards[0].is_slow = false;
    fake_settle();
    assert_int_equal(fake.shards[1].n_commands[COMMAND_UNDO_PREVIEW], 1);
    assert_true(fake.last.code == ERR_OK && fake.last.cursor.len > 0);
}

static void test_a_slow_shard_gets_few_copies_of_a_page(void **state)
{
    (void)state;
    start_with("");
    fake.shards[1].is_slow = true;
    fake_send(
        &(struct request){.type = REQUEST_UNDO_PREVIEW, .import = IMPORT, .deadline_ms = 20000}, 1);
    fake_settle();
    run_for(12000);
    fake.shards[1].is_slow = false;
    fake_settle();
    assert_int_equal(fake.shards[1].n_commands[COMMAND_UNDO_PREVIEW], 4); /* at 0, 1, 3 and 7 s */
    assert_int_equal(fake.last.code, ERR_OK);
}

int main(void)
{
#define TEST(name) cmocka_unit_test_teardown(name, fake_close)
    const struct CMUnitTest tests[] = {
        TEST(test_an_event_carries_its_import),
        TEST(test_a_slow_shard_gets_few_copies_of_a_page),
        TEST(test_a_preview_that_has_waited_reads_one_page),
        TEST(test_the_router_names_sender_and_days),
        TEST(test_no_days_mean_no_import),
        TEST(test_only_its_sender_ends_an_import),
        TEST(test_a_restricted_key_sees_its_own_imports),
        TEST(test_a_preview_outlasts_deadlines_and_adds_up),
        TEST(test_a_preview_begins_again_after_a_split),
        TEST(test_a_preview_refuses_what_it_cannot_show),
        TEST(test_an_undo_ends_when_nobody_is_left),
        TEST(test_any_router_takes_over_and_relinks),
        TEST(test_a_displaced_identity_is_linked_unless_another_person_has_it),
        TEST(test_the_job_waits_for_a_shard_that_splits_off),
        TEST(test_a_closing_by_shard_0_spreads),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
