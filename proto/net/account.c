#include "account.h"

enum {
    WASTE_BYTES_PER_MS = 1024,
    CONNECTION_PART = 4 /* a connection with this part of the unsent answers is not read */
};

size_t account_max_message(const struct account *a)
{
    size_t bytes = a->budget.message_bytes + ACCOUNT_SIZE_SLACK;
    return bytes < CLIENT_MESSAGE_MAX ? bytes : CLIENT_MESSAGE_MAX;
}

/* The debt is bounded, so that a key recovers soon after its faulty client has stopped. */
static void charge(struct account *a, msec_t cost_ms, msec_t now)
{
    if (a->paid_ms < now - ACCOUNT_CREDIT_MS)
        a->paid_ms = now - ACCOUNT_CREDIT_MS;
    a->paid_ms += cost_ms;
    if (a->paid_ms > now + ACCOUNT_VIOLATION_MS)
        a->paid_ms = now + ACCOUNT_VIOLATION_MS;
}

bool account_pay_connect(struct account *a, msec_t now)
{
    if (a->paid_ms + a->budget.connect_ms > now)
        return false;
    charge(a, a->budget.connect_ms, now);
    return true;
}

void account_charge_waste(struct account *a, size_t bytes, msec_t now)
{
    charge(a, 1 + (msec_t)(bytes / WASTE_BYTES_PER_MS / a->budget.weight), now);
}

void account_charge_violation(struct account *a, msec_t now)
{
    charge(a, ACCOUNT_VIOLATION_MS / a->budget.weight, now);
}

void account_book(struct account *a, struct holding *booked, struct holding current)
{
    a->held.input = a->held.input - booked->input + current.input;
    a->held.unsent = a->held.unsent - booked->unsent + current.unsent;
    a->held.capacity = a->held.capacity - booked->capacity + current.capacity;
    *booked = current;
}

bool account_may_read(struct account *a, uint64_t connection, const struct holding *own, msec_t now)
{
    if (a->is_paused || a->paid_ms > now || account_is_congested(a) ||
        own->unsent >= a->budget.answer_bytes / CONNECTION_PART)
        return false;
    if (a->held.input < a->budget.input_bytes)
        return true;
    if (a->finisher == 0 && own->input > 0) {
        a->finisher = connection;
        a->finisher_input = own->input;
    }
    return a->finisher == connection;
}

bool account_finish(struct account *a, uint64_t connection, size_t input)
{
    if (a->finisher != connection || input > a->finisher_input)
        return false;
    a->finisher = 0;
    return true;
}

bool account_is_congested(const struct account *a)
{
    return a->held.unsent >= a->budget.answer_bytes;
}

bool account_may_send(const struct account *a)
{
    return a->held.unsent < a->budget.unsent_max;
}

bool account_may_keep_buffers(const struct account *a)
{
    return a->held.capacity <= a->budget.input_bytes + a->budget.answer_bytes;
}
