#include <reads/reads.h>

static const uint8_t DESCRIPTION[] = {
#include "openapi.inc"
};

void reads_openapi(struct exchange *x)
{
    exchange_write(x, bytes_of(DESCRIPTION, sizeof DESCRIPTION));
    exchange_send(x, 200, EXCHANGE_JSON);
}
