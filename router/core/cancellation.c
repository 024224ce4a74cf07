#include "cancellation.h"

bool cancellation_init(struct cancellation *c, uint64_t connection, const struct envelope *e)
{
    if (e->body.len > BATCH_ITEMS_MAX * sizeof(uint32_t))
        return false;
    *c = (struct cancellation){.connection = connection, .request_id = e->request_id};
    for (struct reader body = reader_of(e->body); reader_left(&body) >= sizeof(uint32_t);) {
        uint32_t item = reader_u32(&body);
        if (item < BATCH_ITEMS_MAX)
            c->items[item / 64] |= UINT64_C(1) << item % 64;
    }
    return true;
}

bool cancellation_is_of(const struct cancellation *c, const struct client_message *m)
{
    return m->from.connection == c->connection && m->request_id == c->request_id;
}

bool cancellation_names(const struct cancellation *c, uint32_t item)
{
    return c->items[item / 64] >> item % 64 & 1;
}
