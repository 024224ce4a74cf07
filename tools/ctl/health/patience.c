#include "patience.h"

#include <health/cluster_status.h>

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

enum { NAMED_SHARDS = 3 };

struct patience patience_begin(msec_t now, msec_t end_ms, msec_t stuck_ms)
{
    return (struct patience){
        .end_ms = end_ms, .advanced_ms = now, .noted_ms = now, .stuck_ms = stuck_ms};
}

static bool is_pending(const struct oneid_findings *f, uint16_t shard)
{
    for (size_t i = 0; f && i < f->n_pending; i++) {
        if (f->pending[i] == shard)
            return true;
    }
    return false;
}

/* A node checks one shard at a time, so its work on another one is progress too. */
static bool is_awaited(const struct oneid_findings *f, const struct oneid_node *n)
{
    for (size_t i = 0; i < n->n_replicas; i++) {
        if (n->replicas[i]->is_checking && is_pending(f, n->replicas[i]->shard))
            return true;
    }
    return false;
}

/* A replica begins its check when it has applied what is committed. */
static bool catches_up(const struct oneid_findings *f, const struct oneid_node *n)
{
    for (size_t i = 0; i < n->n_replicas; i++) {
        const struct oneid_replica *r = n->replicas[i];
        if (r->applied < r->commit && r->still_ms < PATIENCE_IDLE_MS && is_pending(f, r->shard))
            return true;
    }
    return false;
}

/* The router names shard 0 as pending meanwhile. */
bool patience_is_across(const struct oneid_findings *f, const struct oneid_reports *reports)
{
    return f->n_pending == 1 && f->pending[0] == 0 && f->checked_rows == f->rows && reports &&
           reports->router->is_comparing;
}

/* True: a process says that it works on this. */
static bool note_steps(struct patience *p, const struct oneid_findings *f,
                       const struct oneid_reports *reports, msec_t now)
{
    uint64_t steps = !f || patience_is_across(f, reports) ? reports->router->check_steps : 0;
    bool works = !f || reports->router->is_comparing;
    for (size_t i = 0; i < reports->n_nodes; i++) {
        const struct oneid_node *n = reports->nodes[i];
        steps += !f || is_awaited(f, n) ? n->check_steps : 0;
        works |= is_awaited(f, n) || catches_up(f, n);
    }
    if (steps != p->steps)
        p->advanced_ms = now;
    p->steps = steps;
    return works;
}

static void note_rows(struct patience *p, const struct oneid_findings *f, msec_t now)
{
    if (f->checked_rows != p->rows || f->n_pending < p->n_pending)
        p->advanced_ms = now;
    p->setbacks += f->checked_rows < p->rows;
    p->rows = f->checked_rows;
    p->n_pending = f->n_pending;
    if (f->n_pending > p->most_pending)
        p->most_pending = f->n_pending;
}

void patience_note(struct patience *p, const struct oneid_findings *f,
                   const struct oneid_reports *reports, msec_t now)
{
    bool is_idle = reports && !note_steps(p, f, reports, now);
    if (f)
        note_rows(p, f, now);
    if (!p->is_idle || p->advanced_ms == now)
        p->idle_ms = now;
    p->is_idle = is_idle;
    p->noted_ms = now;
}

static msec_t limit_ms(const struct patience *p, enum patience_verdict verdict)
{
    msec_t least_ms = PATIENCE_STALL_MS;
    if (verdict == PATIENCE_IDLE && p->stuck_ms)
        least_ms = PATIENCE_IDLE_MS;
    return p->stuck_ms > least_ms ? p->stuck_ms : least_ms;
}

/* A standstill counts up to the last note, because a request that has failed shows none. */
enum patience_verdict patience_judge(const struct patience *p, msec_t now)
{
    if (now >= p->end_ms)
        return PATIENCE_DEADLINE;
    if (p->is_idle && p->noted_ms - p->idle_ms >= limit_ms(p, PATIENCE_IDLE))
        return PATIENCE_IDLE;
    if (p->noted_ms - p->advanced_ms >= limit_ms(p, PATIENCE_STALLED))
        return PATIENCE_STALLED;
    return p->setbacks > PATIENCE_SETBACKS + 2 * p->most_pending ? PATIENCE_RESTARTS
                                                                 : PATIENCE_WAIT;
}

struct patience_words patience_reason(const struct patience *p, enum patience_verdict verdict)
{
    struct patience_words w;
    if (verdict == PATIENCE_DEADLINE)
        return (struct patience_words){"the time of --within has passed"};
    if (verdict == PATIENCE_RESTARTS)
        return (struct patience_words){"the shards begin their checks again and again"};
    (void)snprintf(w.text, sizeof w.text, "nothing has advanced for %" PRId64 " s",
                   limit_ms(p, verdict) / 1000);
    return w;
}

/* --- words --- */

static void add(char *out, size_t size, const char *before, size_t number, const char *after)
{
    size_t len = strlen(out);
    (void)snprintf(out + len, size - len, "%s%zu%s", before, number, after);
}

static bool has_peer(const struct oneid_replica *leader, uint16_t node)
{
    for (size_t i = 0; i < leader->n_peers; i++) {
        if (leader->peers[i]->node == node)
            return true;
    }
    return false;
}

/* It checks; or it is silent or lacks entries, and so may not have heard of the check. */
static bool holds_up(const struct oneid_reports *reports, const struct oneid_node *n,
                     uint16_t shard)
{
    const struct oneid_replica *own = n->answers ? cluster_status_replica(n, shard) : NULL;
    for (size_t i = 0; i < reports->n_nodes; i++) {
        const struct oneid_replica *r = cluster_status_replica(reports->nodes[i], shard);
        if (r && r->is_leader && (own ? own->applied < r->applied_before : has_peer(r, n->node)))
            return true;
    }
    return own && own->is_checking;
}

static void add_nodes(const struct oneid_reports *reports, uint16_t shard, char *out, size_t size)
{
    const char *before = " on node ";
    for (size_t i = 0; reports && i < reports->n_nodes; i++) {
        const struct oneid_node *n = reports->nodes[i];
        if (!holds_up(reports, n, shard))
            continue;
        add(out, size, before, n->node, "");
        before = " and ";
    }
}

void patience_name_awaited(const struct oneid_findings *f, const struct oneid_reports *reports,
                           char *out, size_t size)
{
    out[0] = '\0';
    if (patience_is_across(f, reports)) {
        (void)snprintf(out, size, "the check across shards");
        return;
    }
    /* The router lists them in the order of their answers. */
    for (size_t shard = 0, n_named = 0; shard < CLUSTER_SHARDS_MAX && n_named < NAMED_SHARDS;
         shard++) {
        if (!is_pending(f, (uint16_t)shard))
            continue;
        add(out, size, n_named++ ? ", shard " : "shard ", shard, "");
        add_nodes(reports, (uint16_t)shard, out, size);
    }
    if (f->n_pending > NAMED_SHARDS)
        add(out, size, ", and ", f->n_pending - NAMED_SHARDS, " more");
}
