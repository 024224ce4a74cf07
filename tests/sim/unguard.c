#include "unguard.h"

#include <guard.h>

void unguard_reads(struct replica *r)
{
    guard_switch_off(r, GUARD_READ_QUORUM);
}
