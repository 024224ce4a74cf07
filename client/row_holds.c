#include <client/row_holds.h>

#include "client.h"

#include <proto/row_hold.h>

static enum error_code read_answers(struct oneid_result *out, const struct response *r,
                                    struct arena *scratch)
{
    (void)scratch;
    out->held_rows = builder_str(&out->memory, r->rows);
    return ERR_OK;
}

struct oneid_call *client_put_rows(struct oneid_client *c, struct bytes request)
{
    static const struct result_type ANSWERS = {PART_HELD_ROWS, read_answers};
    struct step s = {.request = {.type = REQUEST_ROW_HOLDS, .change = request}, .type = &ANSWERS};
    return client_start(c, NULL, &s, 0);
}

struct bytes client_held_rows(const struct oneid_result *r)
{
    return result_has(r, PART_HELD_ROWS) ? bytes_of(r->held_rows.data, r->held_rows.len)
                                         : bytes_of(NULL, 0);
}

struct oneid_call *client_erase_held_order(struct oneid_client *c, uint64_t id, uint64_t check,
                                           uint64_t revision, struct bytes more)
{
    struct buf packed = {0}, request = {0};
    Oneid__V1__RowHoldPut put = {GENERATED(row_hold_put), .id = id, .check = check,
                                 .erased_revision = revision};
    generated_pack(&put.base, &packed);
    ProtobufCBinaryData only = binary_of_bytes(buf_bytes(&packed));
    Oneid__V1__RowHoldPuts all = {GENERATED(row_hold_puts), .n_puts = 1, .puts = &only, .n_ids = 1,
                                  .ids = &id};
    buf_put(&request, more.data, more.len); /* protobuf joins the lists of two messages */
    if (revision)
        generated_pack(&all.base, &request);
    struct oneid_call *call = client_put_rows(c, buf_bytes(&request));
    buf_free(&packed);
    buf_free(&request);
    return call;
}
