#include "unguard.h"

#include <replica/guard.h>

void unguard_reads(struct replica *r)
{
    guard_switch_off(r, GUARD_READ_QUORUM);
}
