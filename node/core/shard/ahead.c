#include "ahead.h"

bool ahead_takes(struct ahead *a, struct mail *request)
{
    struct group *g = a->group;
    const struct envelope *e = &request->envelope;
    bool is_write = e->type == MESSAGE_SHARD_WRITE;
    bool is_served = g->role.leader || (!is_write && e->flags & ENVELOPE_STALE_OK);
    bool is_cold =
        g->turn->board->is_cold && is_served && (is_write || e->type == MESSAGE_SHARD_READ);
    if (!is_cold && !(is_write && a->released < a->sent))
        return false;
    request->number = is_write ? ++a->sent : 0;
    a->n++;
    g->turn->jobs[g->shard]++;
    turn_forward(g->turn, MAIL_READ_AHEAD, request);
    return true;
}

void ahead_done(struct ahead *a, struct mail *job)
{
    struct mail **at = &a->back.first;
    a->group->turn->jobs[a->group->shard]--;
    while (*at && (*at)->number <= job->number)
        at = &(*at)->next;
    job->kind = MAIL_SHARD_REQUEST;
    job->next = *at;
    *at = job;
    if (!job->next)
        a->back.last = job;
}

struct mail *ahead_next(struct ahead *a)
{
    const struct mail *first = a->back.first;
    if (!first || first->number > a->released + 1)
        return NULL;
    a->released += first->number > 0;
    a->n--;
    return mails_pop(&a->back);
}
