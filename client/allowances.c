/* Daily allowances (admin.h). */
#include "client.h"

#include <oneid/v1/allowances.pb-c.h>
#include <proto/generated.h>

static enum error_code read_day(struct oneid_result *out, const struct response *r,
                                struct arena *scratch)
{
    struct error err;
    struct builder *b = &out->memory;
    const Oneid__V1__AllowanceDay *day =
        generated_unpack(&oneid__v1__allowance_day__descriptor, r->rows, scratch, &err);
    if (!day)
        return err.code;
    struct oneid_allowance_use *to = builder_array(b, day->n_uses, sizeof *to);
    for (size_t i = 0; to && i < day->n_uses; i++)
        to[i] = (struct oneid_allowance_use){builder_text(b, bytes_of_binary(day->uses[i]->name)),
                                             day->uses[i]->used};
    out->allowances = (struct oneid_allowances){
        .uses = POINTERS_TO(b, to, day->n_uses),
        .n_uses = day->n_uses,
        .exceeded = day->exceeded.len ? builder_text(b, bytes_of_binary(day->exceeded)) : NULL};
    return ERR_OK;
}

static const struct result_type DAY = {PART_ALLOWANCES, read_day};

struct oneid_call *oneid_allowances(struct oneid_client *c, const char *holder,
                                    uint32_t deadline_ms)
{
    struct step s = {.request = {.type = REQUEST_ALLOWANCES, .name = bytes_of_str(holder)},
                     .type = &DAY};
    return client_start(c, NULL, &s, deadline_ms);
}

/* Empty if an argument is missing or too long, which the request's check refuses. */
static struct bytes pack(struct input *in, const uint8_t *id,
                         const struct oneid_allowance_charge *charges, size_t n)
{
    Oneid__V1__AllowanceCharge all[ONEID_CHARGES_MAX], *pointers[ONEID_CHARGES_MAX];
    if (!id || !charges || n == 0 || n > ONEID_CHARGES_MAX)
        return bytes_of(NULL, 0);
    for (size_t i = 0; i < n; i++) {
        all[i] = (Oneid__V1__AllowanceCharge){
            GENERATED(allowance_charge), .name = binary_of_bytes(bytes_of_str(charges[i].name)),
            .amount = charges[i].amount, .limit = charges[i].limit};
        pointers[i] = &all[i];
    }
    Oneid__V1__AllowanceReservation m = {
        GENERATED(allowance_reservation),
        .id = binary_of_bytes(bytes_of(id, ONEID_RESERVATION_ID_SIZE)), .n_charges = n,
        .charges = pointers};
    uint8_t *data = builder_array(&in->memory, protobuf_c_message_get_packed_size(&m.base), 1);
    return bytes_of(data, data ? protobuf_c_message_pack(&m.base, data) : 0);
}

struct oneid_call *oneid_allowance_reserve(struct oneid_client *c, const char *holder,
                                           const uint8_t *id,
                                           const struct oneid_allowance_charge *charges, size_t n,
                                           uint32_t deadline_ms)
{
    struct input in = {0};
    struct step s = {.request = {.type = REQUEST_ALLOWANCE_RESERVE,
                                 .name = bytes_of_str(holder),
                                 .change = pack(&in, id, charges, n)},
                     .type = &DAY};
    return client_start(c, &in, &s, deadline_ms);
}

const struct oneid_allowances *oneid_result_allowances(const struct oneid_result *r)
{
    return result_has(r, PART_ALLOWANCES) ? &r->allowances : NULL;
}
