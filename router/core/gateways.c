#include "gateways.h"

#include <string.h>

static bool is_present(const struct heard_gateway *h, msec_t now)
{
    return h->id != 0 && now - h->heard_ms < GATEWAY_SILENT_MS;
}

static bool is_word(struct bytes text, size_t max)
{
    for (size_t i = 0; i < text.len; i++) {
        if (text.data[i] <= ' ' || text.data[i] > '~')
            return false;
    }
    return text.len > 0 && text.len <= max;
}

void gateways_note(struct gateways *g, const struct request *q, msec_t now)
{
    struct heard_gateway *place = NULL;
    uint32_t id = q->gateway;
    struct bytes release = q->release, exposed = q->exposed;
    if (id > UINT16_MAX || !is_word(release, GATEWAY_RELEASE_MAX))
        return;
    for (struct heard_gateway *h = g->list; h < g->list + CLUSTER_GATEWAYS_MAX; h++) {
        if (h->id == id) {
            place = h;
            break;
        }
        if (!place && !is_present(h, now))
            place = h;
    }
    if (!place)
        return;
    *place = (struct heard_gateway){.id = id,
                                    .heard_ms = now,
                                    .valid_from_ms = q->valid_from_ms,
                                    .valid_until_ms = q->valid_until_ms};
    memcpy(place->release, release.data, release.len);
    if (is_word(exposed, SOURCES_EXPOSED_MAX))
        memcpy(place->exposed, exposed.data, exposed.len);
}

size_t gateways_list(const struct gateways *g, msec_t now,
                     Oneid__V1__StatusGateway out[CLUSTER_GATEWAYS_MAX])
{
    size_t n = 0;
    for (const struct heard_gateway *h = g->list; h < g->list + CLUSTER_GATEWAYS_MAX; h++) {
        if (is_present(h, now))
            out[n++] =
                (Oneid__V1__StatusGateway){GENERATED(status_gateway),
                                           .gateway = h->id,
                                           .release = binary_of_bytes(bytes_of_str(h->release)),
                                           .exposed = binary_of_bytes(bytes_of_str(h->exposed)),
                                           .valid_from_ms = h->valid_from_ms,
                                           .valid_until_ms = h->valid_until_ms};
    }
    return n;
}
