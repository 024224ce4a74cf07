#include <core/turn/memory.h>

void memory_hold(struct memory_budget *b, uint64_t *held, uint64_t bytes)
{
    if (bytes == *held)
        return;
    if (*held == 0)
        b->n_holders++;
    else if (bytes == 0)
        b->n_holders--;
    b->total += bytes - *held;
    *held = bytes;
}

enum memory_pressure memory_pressure(const struct memory_budget *b, uint64_t active_bytes)
{
    uint64_t total = b->total;
    uint32_t n_holders = b->n_holders;
    if (b->ration == 0 || total < b->ration || n_holders == 0 ||
        active_bytes <= b->ration / n_holders)
        return MEMORY_FREE;
    uint64_t rations = total / b->ration;
    return rations < MEMORY_STOP_FOLLOWER ? (enum memory_pressure)rations : MEMORY_STOP_FOLLOWER;
}
