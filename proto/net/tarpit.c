#include "tarpit.h"

#include <base/hash.h>

enum { FREE_MS = TARPIT_FREE_FAILURES * TARPIT_MS, OWED_MAX_MS = FREE_MS + 5 * TARPIT_MS };

void tarpit_note_failure(struct tarpit *t, uint32_t address, msec_t now)
{
    msec_t *at = &t->forgiven_ms[hash_u64(address) % TARPIT_PLACES];
    if (*at < now + OWED_MAX_MS)
        *at = (*at > now ? *at : now) + TARPIT_MS;
}

msec_t tarpit_delay_ms(const struct tarpit *t, uint32_t address, msec_t now)
{
    return t->forgiven_ms[hash_u64(address) % TARPIT_PLACES] > now + FREE_MS ? TARPIT_MS : 0;
}
