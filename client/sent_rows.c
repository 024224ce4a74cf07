#include <client/sent_rows.h>

#include "client.h"
#include "code.h"

/* Requests that a call has in flight. */
enum { BATCHES_MAX = 8, BATCH_BYTES = 1 << 20 };

/* --- requests --- */

static enum error_code read_answer(struct oneid_result *out, const struct response *r,
                                   struct arena *scratch)
{
    (void)scratch;
    out->sent_rows = builder_str(&out->memory, r->rows);
    return ERR_OK;
}

static struct oneid_call *start(struct oneid_client *c, const Oneid__V1__SentRequest *q)
{
    static const struct result_type ANSWER = {PART_SENT_ROWS, read_answer};
    struct buf packed = {0};
    generated_pack(&q->base, &packed);
    struct step s = {.request = {.type = REQUEST_SENT_ROWS, .change = buf_bytes(&packed)},
                     .type = &ANSWER};
    struct oneid_call *call = client_start(c, NULL, &s, 0);
    buf_free(&packed);
    return call;
}

static enum error_code error_of(enum oneid_code code)
{
    static const enum error_code KEPT[] = {ERR_TIMEOUT,   ERR_UNAVAILABLE, ERR_BUSY,    ERR_INVALID,
                                           ERR_CANCELLED, ERR_DENIED,      ERR_CONFLICT};
    for (size_t i = 0; i < sizeof KEPT / sizeof *KEPT; i++) {
        if (code_of_error(KEPT[i]) == code)
            return KEPT[i];
    }
    return code == ONEID_ERR_NOMEM ? ERR_NOMEM : ERR_INTERNAL;
}

/* NULL: `err` says why. */
static const Oneid__V1__SentAnswer *finish(struct oneid_call *call, struct arena *arena,
                                           struct error *err)
{
    const Oneid__V1__SentAnswer *answer = NULL;
    struct oneid_result *r = oneid_wait(call);
    if (result_has(r, PART_SENT_ROWS))
        answer = generated_unpack(&oneid__v1__sent_answer__descriptor,
                                  bytes_of(r->sent_rows.data, r->sent_rows.len), arena, err);
    else
        (void)error_set(err, error_of(oneid_result_code(r)), "%s", oneid_result_text(r));
    oneid_result_free(r);
    return answer;
}

static enum error_code malformed(struct error *err)
{
    return error_set(err, ERR_MALFORMED, "the cluster's answer on sent rows is malformed");
}

static enum error_code no_memory(struct error *err)
{
    return error_set(err, ERR_NOMEM, "no memory for sent rows");
}

/* Asks the shard that has the scan's next name, and moves the scan on. NULL: `err` says why. */
static const Oneid__V1__SentAnswer *take_step(struct oneid_client *c, Oneid__V1__SentVerb verb,
                                              struct sent_scan *scan, struct arena *arena,
                                              struct error *err)
{
    Oneid__V1__SentRequest q = {
        GENERATED(sent_request),     .verb = verb,
        .query = scan->query,        .n_ids = 1,
        .ids = &scan->next.id,       .n_checks = 1,
        .checks = &scan->next.check, .flags = scan->flags,
        .person = scan->person,      .limit = scan->limit ? scan->limit : SENT_PAGE_MAX};
    const Oneid__V1__SentAnswer *a = finish(start(c, &q), arena, err);
    if (a) {
        scan->next = (struct sent_name){a->next_id, a->next_check};
        scan->is_done = !a->has_next;
    }
    return a;
}

/* --- queries --- */

static enum error_code ask_list(struct oneid_client *c, const Oneid__V1__SentRequest *q,
                                struct arena *arena, const Oneid__V1__SentQueries **out,
                                struct error *err)
{
    const Oneid__V1__SentAnswer *a = finish(start(c, q), arena, err);
    if (!a)
        return err->code;
    *out = a->queries;
    return a->queries ? ERR_OK : malformed(err);
}

enum error_code sent_rows_list_queries(struct oneid_client *c, struct arena *arena,
                                       const Oneid__V1__SentQueries **out, struct error *err)
{
    Oneid__V1__SentRequest q = {GENERATED(sent_request), .verb = SENT_VERB(LIST)};
    return ask_list(c, &q, arena, out, err);
}

/* Gives the number that the name has afterwards. */
static enum error_code name_query(struct oneid_client *c, const char *feed, const char *name,
                                  uint32_t *query, struct error *err)
{
    struct arena arena = {0};
    const Oneid__V1__SentQueries *all = NULL;
    Oneid__V1__SentRequest q = {GENERATED(sent_request), .verb = SENT_VERB(NAME), .query = *query,
                                .feed = (char *)(uintptr_t)feed, .name = (char *)(uintptr_t)name};
    enum error_code rc = ask_list(c, &q, &arena, &all, err);
    for (size_t i = 0; all && i < all->n_queries; i++) {
        if (strcmp(all->queries[i]->feed, feed) == 0 && strcmp(all->queries[i]->name, name) == 0)
            *query = all->queries[i]->number;
    }
    arena_close(&arena);
    return rc == ERR_OK && *query == 0 ? malformed(err) : rc;
}

enum error_code sent_rows_open_query(struct oneid_client *c, const char *feed, const char *name,
                                     uint32_t *query, struct error *err)
{
    *query = 0;
    return name_query(c, feed, name, query, err);
}

enum error_code sent_rows_rename_query(struct oneid_client *c, uint32_t query, const char *feed,
                                       const char *name, struct error *err)
{
    return name_query(c, feed, name, &query, err);
}

enum error_code sent_rows_forget_query(struct oneid_client *c, uint32_t query, struct error *err)
{
    struct arena arena = {0};
    struct sent_scan scan = {.query = query};
    const Oneid__V1__SentQueries *all;
    Oneid__V1__SentRequest q = {GENERATED(sent_request), .verb = SENT_VERB(UNNAME), .query = query};
    while (!scan.is_done && take_step(c, SENT_VERB(DROP), &scan, &arena, err))
        arena_reset(&arena);
    enum error_code rc = scan.is_done ? ask_list(c, &q, &arena, &all, err) : err->code;
    arena_close(&arena);
    return rc;
}

enum error_code sent_rows_count(struct oneid_client *c, uint32_t query, struct sent_counts *out,
                                struct error *err)
{
    struct arena arena = {0};
    struct sent_scan scan = {.query = query};
    uint64_t sums[SENT_COUNTS] = {0};
    const Oneid__V1__SentAnswer *a;
    while (!scan.is_done && (a = take_step(c, SENT_VERB(COUNT), &scan, &arena, err))) {
        for (size_t i = 0; i < SENT_COUNTS && i < a->n_counts; i++)
            sums[i] += a->counts[i];
    }
    arena_close(&arena);
    *out = (struct sent_counts){sums[0], sums[1], sums[2], sums[3], sums[4], sums[5]};
    return scan.is_done ? ERR_OK : err->code;
}

/* --- entries --- */

/* The names of one call: with `writes` it writes, and otherwise it reads `names` into `rows`. */
struct batches {
    uint32_t query;
    size_t n;
    const struct sent_name *names;
    Oneid__V1__SentRow **rows;
    struct sent_write *writes;
    const ProtobufCBinaryData *puts; /* of the writes */
    struct arena *arena;
};

/* Sends the names from `*at` on, as many as fit into a request, and moves `*at` behind them. */
static struct oneid_call *start_batch(struct oneid_client *c, const struct batches *b, size_t *at)
{
    uint64_t ids[SENT_NAMES_MAX];
    uint32_t checks[SENT_NAMES_MAX];
    ProtobufCBinaryData puts[SENT_NAMES_MAX];
    Oneid__V1__SentRequest q = {
        GENERATED(sent_request), .verb = b->writes ? SENT_VERB(PUT) : SENT_VERB(GET),
        .query = b->query,       .ids = ids,
        .checks = checks,        .puts = puts};
    for (size_t bytes = 0; *at < b->n && q.n_ids < SENT_NAMES_MAX && bytes < BATCH_BYTES; ++*at) {
        struct sent_name name = b->writes ? b->writes[*at].name : b->names[*at];
        ids[q.n_ids++] = name.id;
        checks[q.n_checks++] = name.check;
        if (b->writes) {
            puts[q.n_puts++] = b->puts[*at];
            bytes += b->puts[*at].len;
        }
    }
    return start(c, &q);
}

static enum error_code finish_batch(struct oneid_call *call, const struct batches *b, size_t first,
                                    size_t n, struct error *err)
{
    const Oneid__V1__SentAnswer *a = finish(call, b->arena, err);
    if (!a)
        return err->code;
    if (b->writes ? a->n_outcomes != n || a->n_revisions != n : a->n_rows != n)
        return malformed(err);
    for (size_t i = 0; i < n && !b->writes; i++) {
        b->rows[first + i] = sent_row_decode(bytes_of_binary(a->rows[i]), b->arena);
        if (!b->rows[first + i])
            return no_memory(err);
    }
    for (size_t i = 0; i < n && b->writes; i++) {
        if (a->outcomes[i] != SENT_OUTCOME(TAKEN) && a->outcomes[i] != SENT_OUTCOME(OF_ERASED))
            continue;
        b->writes[first + i].outcome = a->outcomes[i];
        b->writes[first + i].row->revision = a->revisions[i];
    }
    return ERR_OK;
}

static enum error_code run_batches(struct oneid_client *c, const struct batches *b,
                                   struct error *err)
{
    enum error_code rc = ERR_OK;
    for (size_t at = 0; at < b->n && rc == ERR_OK;) {
        struct oneid_call *calls[BATCHES_MAX];
        size_t bounds[BATCHES_MAX + 1] = {at}, n = 0;
        for (; n < BATCHES_MAX && at < b->n; bounds[++n] = at)
            calls[n] = start_batch(c, b, &at);
        for (size_t i = 0; i < n; i++) {
            if (rc == ERR_OK)
                rc = finish_batch(calls[i], b, bounds[i], bounds[i + 1] - bounds[i], err);
            else
                oneid_result_free(oneid_wait(calls[i]));
        }
    }
    return rc;
}

enum error_code sent_rows_read(struct oneid_client *c, uint32_t query,
                               const struct sent_name *names, size_t n, struct arena *arena,
                               Oneid__V1__SentRow **out, struct error *err)
{
    struct batches b = {.query = query, .n = n, .names = names, .rows = out, .arena = arena};
    return run_batches(c, &b, err);
}

static enum error_code pack_put(const struct sent_write *w, struct arena *arena,
                                ProtobufCBinaryData *out, struct error *err)
{
    Oneid__V1__SentRow bare = {GENERATED(sent_row), .revision = w->row->revision};
    bool is_bare = w->action == SENT_ACTION(FINISH) || w->action == SENT_ACTION(DELETE);
    Oneid__V1__SentPut put = {GENERATED(sent_put), .action = w->action,
                              .row = is_bare ? &bare : w->row};
    if (protobuf_c_message_get_packed_size(&put.row->base) > SENT_ROW_BYTES_MAX)
        return error_set(err, ERR_TOO_LARGE, "the entry of a sent row has more than %d bytes",
                         SENT_ROW_BYTES_MAX);
    out->data = arena_alloc(arena, protobuf_c_message_get_packed_size(&put.base));
    if (!out->data)
        return no_memory(err);
    out->len = protobuf_c_message_pack(&put.base, out->data);
    return ERR_OK;
}

enum error_code sent_rows_write(struct oneid_client *c, uint32_t query, struct sent_write *writes,
                                size_t n, struct error *err)
{
    struct arena arena = {0};
    ProtobufCBinaryData *puts = arena_zalloc(&arena, (n + 1) * sizeof *puts);
    struct batches b = {.query = query, .n = n, .writes = writes, .puts = puts, .arena = &arena};
    enum error_code rc = puts ? ERR_OK : no_memory(err);
    for (size_t i = 0; i < n; i++) {
        writes[i].outcome = SENT_OUTCOME(CONFLICT);
        if (puts && rc == ERR_OK)
            rc = pack_put(&writes[i], &arena, &puts[i], err);
    }
    if (rc == ERR_OK)
        rc = run_batches(c, &b, err);
    arena_close(&arena);
    return rc;
}

/* --- scans --- */

enum error_code sent_rows_scan(struct oneid_client *c, struct sent_scan *scan, struct arena *arena,
                               struct sent_brief **out, size_t *n, struct error *err)
{
    *out = NULL;
    for (*n = 0; *n == 0 && !scan->is_done;) {
        struct sent_scan moved = *scan;
        const Oneid__V1__SentAnswer *a = take_step(c, SENT_VERB(SCAN), &moved, arena, err);
        if (!a)
            return err->code;
        if (a->n_checks != a->n_ids || a->n_hashes != a->n_ids || a->n_revisions != a->n_ids ||
            a->n_flags != a->n_ids)
            return malformed(err);
        struct sent_brief *page = arena_alloc(arena, (a->n_ids + 1) * sizeof *page);
        if (!page)
            return no_memory(err);
        for (size_t i = 0; i < a->n_ids; i++)
            page[i] = (struct sent_brief){
                {a->ids[i], a->checks[i]}, a->hashes[i], a->revisions[i], a->flags[i]};
        *out = page;
        *n = a->n_ids;
        *scan = moved;
    }
    return ERR_OK;
}

struct oneid_call *sent_rows_hand_over(struct oneid_client *c, const struct oneid_identity *id,
                                       const struct oneid_preview *shown)
{
    struct input in = {0};
    struct named_identity named = input_identity(&in, id);
    struct step s = {.request = {.type = REQUEST_FREE,
                                 .profile = shown->one_id,
                                 .epoch = shown->epoch,
                                 .fingerprint = shown->fingerprint,
                                 .ids = &named,
                                 .n_ids = 1,
                                 .ticket = bytes_of_str(SENT_HANDOVER)}};
    return client_start(c, &in, &s, 0);
}
