#include <client/moves.h>

#include "client.h"

static enum error_code read_outcomes(struct oneid_result *out, const struct response *r,
                                     struct arena *scratch)
{
    (void)scratch;
    out->order_outcomes = builder_str(&out->memory, r->rows);
    return ERR_OK;
}

struct oneid_call *client_look_up_orders(struct oneid_client *c, struct bytes request)
{
    static const struct result_type OUTCOMES = {PART_ORDER_OUTCOMES, read_outcomes};
    struct step s = {.request = {.type = REQUEST_LOOK_UP_ORDERS, .change = request},
                     .type = &OUTCOMES};
    return client_start(c, NULL, &s, 0);
}

struct bytes client_order_outcomes(const struct oneid_result *r)
{
    return result_has(r, PART_ORDER_OUTCOMES)
               ? bytes_of(r->order_outcomes.data, r->order_outcomes.len)
               : bytes_of(NULL, 0);
}
