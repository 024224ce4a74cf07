#include "callers.h"

#include "timers.h"

#include <stdlib.h>

/* --- tallies --- */

static struct tally *open_tally(struct callers *cs, struct caller *c)
{
    if (cs->due_ms == 0)
        cs->due_ms = cs->turn->now + CALLERS_PERIOD_MS;
    if (c->tally.since_ms == 0)
        c->tally.since_ms = cs->turn->wall_ms;
    return &c->tally;
}

/* A tally that cannot be written stays for the next summary. */
static void summarise(struct callers *cs, struct caller *c)
{
    c->reported = c->sought;
    if (c->tally.since_ms == 0)
        return;
    if (audit_summary(cs->turn, &c->who, &c->tally, c->terms.grant, schemas_current(cs->schemas)))
        c->tally = (struct tally){0};
    else
        (void)open_tally(cs, c);
}

void callers_count_read(struct callers *cs, struct caller *c, enum request_type type,
                        uint32_t people, bool is_miss)
{
    struct tally *t = open_tally(cs, c);
    t->requests[type]++;
    t->people += people;
    t->not_found += is_miss;
    c->sought += people + is_miss;
    if (c->sought >= CALLERS_HARVEST && c->sought >= 2 * c->reported)
        summarise(cs, c);
}

bool callers_count_denial(struct callers *cs, struct caller *c, enum request_type type)
{
    bool is_first = !c->was_denied[type];
    c->was_denied[type] = true;
    open_tally(cs, c)->denied++;
    return is_first;
}

static void end_period(struct callers *cs)
{
    cs->due_ms = 0;
    for (size_t i = 0; i < cs->n; i++) {
        struct caller *c = cs->all[i];
        if (!c)
            continue;
        c->sought = 0;
        memset(c->was_denied, 0, sizeof c->was_denied);
        summarise(cs, c);
    }
}

msec_t callers_wake_ms(const struct callers *cs)
{
    return cs->due_ms ? cs->due_ms : TIMERS_NEVER;
}

void callers_tick(struct callers *cs)
{
    if (callers_wake_ms(cs) <= cs->turn->now)
        end_period(cs);
}

/* --- terms --- */

static void check_fit(struct callers *cs, struct caller *c)
{
    const struct router_options *o = &cs->turn->o;
    struct router_key_name key = {0};
    c->schema = schemas_number(cs->schemas);
    c->unfit.code = grant_check(c->terms.grant, schemas_current(cs->schemas), &c->unfit);
    if (c->unfit.code == ERR_OK)
        return;
    o->ports->name_key(o->ctx, &c->who, &key);
    log_event(o->log, LOG_LEVEL_ERROR, "key_blocked", "fingerprint=%s name=%s text=\"%s\"",
              key.fingerprint, key.name, c->unfit.msg);
}

static void read_terms(struct callers *cs, struct caller *c)
{
    struct key_terms terms = cs->turn->o.ports->key_terms(cs->turn->o.ctx, &c->who);
    bool has_changed = grant_digest(terms.grant) != grant_digest(c->terms.grant);
    if (has_changed) {
        summarise(cs, c); /* with the fields that these reads could see */
        c->changed_us = cs->turn->now_us;
    }
    grant_drop(c->terms.grant);
    c->terms = terms;
    c->read_us = cs->turn->now_us;
    if (has_changed)
        check_fit(cs, c);
}

/* --- the table --- */

static struct caller *add(struct callers *cs, size_t at, const struct router_client *who)
{
    if (at >= cs->n) {
        struct caller **all = realloc(cs->all, (at + 1) * sizeof(struct caller *));
        if (!all)
            return NULL;
        for (cs->all = all; cs->n <= at; cs->n++)
            all[cs->n] = NULL;
    }
    cs->all[at] = calloc(1, sizeof(struct caller));
    if (cs->all[at])
        cs->all[at]->who = *who;
    return cs->all[at];
}

struct caller *callers_find(struct callers *cs, const struct router_client *who)
{
    uint32_t at = who->key + 1; /* clients without a key wrap to 0 */
    struct caller *c = at < cs->n && cs->all[at] ? cs->all[at] : add(cs, at, who);
    if (!c)
        return NULL;
    if (c->read_us != cs->turn->now_us)
        read_terms(cs, c);
    if (c->terms.grant && c->schema != schemas_number(cs->schemas))
        check_fit(cs, c);
    return c;
}

void callers_close(struct callers *cs)
{
    end_period(cs);
    for (size_t i = 0; i < cs->n; i++) {
        if (cs->all[i])
            grant_drop(cs->all[i]->terms.grant);
        free(cs->all[i]);
    }
    free(cs->all);
}
