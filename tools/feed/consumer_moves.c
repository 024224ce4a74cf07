/* Makes a member's identities follow her row (docs/internals/feeds.md#members). Its calls block. */
#include "consumer_internal.h"

#include "figure.h"
#include "handover.h"

#include <base/hash.h>
#include <formats/value.h>
#include <proto/facts.h>

static const struct schema_namespace *kind_of(struct consumer *c, const struct oneid_identity *id)
{
    return schema_namespace_by_name(schema_version_schema(c->contact.schema), bytes_of_str(id->ns));
}

static uint64_t digest_of(struct consumer *c, const struct oneid_identity *id)
{
    const struct schema *s = schema_version_schema(c->contact.schema);
    return id ? difference_digest(s, id, &c->moving, &(struct bytes){0}) : 0;
}

static bool has(struct consumer *c, const struct oneid_identity *ids, size_t n, uint64_t digest)
{
    while (n > 0 && digest_of(c, &ids[n - 1]) != digest)
        n--;
    return digest && n > 0;
}

const struct oneid_identity *consumer_member_of(struct consumer *c, const struct oneid_event *e)
{
    const struct oneid_identity *best = NULL;
    for (const struct oneid_identity *id = e->ids; id != e->ids + e->n_ids; id++) {
        if (digest_of(c, id) && (!best || kind_of(c, id)->priority < kind_of(c, best)->priority))
            best = id;
    }
    return best;
}

static msec_t time_of(const struct oneid_event *e)
{
    msec_t ms = e->ts_ms ? e->ts_ms : clock_wall_ms();
    (void)sql_figure_read_time(e->time, &ms);
    return ms;
}

/* A merged person has several numbers, and may have an open row beside the closed one. */
static bool is_merged(const struct oneid_profile *p, const struct oneid_identity *member)
{
    size_t n = 0;
    for (size_t i = 0; i < p->n_ids; i++)
        n += strcmp(p->ids[i].ns, member->ns) == 0;
    return n > 1;
}

static bool is_closed(const struct oneid_profile *p, const struct oneid_identity *member)
{
    return p && table_has_closed(p->tags, p->n_tags) && !is_merged(p, member);
}

/* Frees the identity if the member `giver` has it, or if its holder is closed or has a newer one.
 * Then links it if the row names it. A row that names it in vain waits. If it `was_shared`, the
 * holder's noes go along. */
static enum error_code move(struct consumer *c, const struct oneid_result *row,
                            const struct oneid_identity *id, uint64_t giver, bool was_shared,
                            struct error *err)
{
    const struct oneid_event *e = oneid_result_event(row);
    const struct oneid_identity *member = consumer_member_of(c, e),
                                ids[] = {member ? *member : *id, *id};
    const uint64_t digest = digest_of(c, id);
    struct oneid_client *client = c->process->client;
    struct oneid_result *r = oneid_wait(oneid_get(client, id, 0, 0));
    const struct oneid_profile *p = oneid_result_profile(r);
    const bool claims = has(c, e->ids, e->n_ids, digest);
    bool is_free = oneid_result_code(r) == ONEID_ERR_NOT_FOUND;
    const msec_t ms = time_of(e);
    const msec_t until_ms = ms - oneid_result_outcome(row)->duplicate; /* a replay loses a tie */
    const bool is_taken = p && claims && !has(c, p->ids, p->n_ids, digest_of(c, ids));
    const bool leaves =
        p && (is_taken || !claims) &&
        (has(c, p->ids, p->n_ids, giver) || (claims && is_closed(p, ids)) ||
         (kind_of(c, id)->keeps_newest && !has(c, p->current, p->n_current, digest)));
    struct oneid_event link = {.size = sizeof link, .ids = ids, .n_ids = 2, .spares_erased = true};
    link.source = e->source;
    const struct schema *s = schema_version_schema(c->contact.schema);
    const bool fails =
        leaves && ((claims && was_shared && handover_pass_noes(client, s, &link, until_ms, err)) ||
                   handover_free(client, id, p->one_id, until_ms, &is_free, err));
    if (handover_end(r, err) != ERR_OK || fails)
        return err->code;
    if (is_taken && !is_free) {
        oneid_result_free(c->claims[digest % CONSUMER_CLAIMS]);
        c->claims[digest % CONSUMER_CLAIMS] = oneid_result_copy(row);
    }
    link.message_id = difference_message_id((struct difference_stamp){0}, "link",
                                            (uint64_t)clock_wall_us(), &c->moving);
    link.ts_ms = ms;
    link.is_backfill = e->is_backfill;
    link.current = id;
    link.n_current = has(c, e->current, e->n_current, digest);
    is_free &= claims;
    return is_free ? handover_end(oneid_wait(oneid_ingest(client, &link, 0)), err) : ERR_OK;
}

/* An identity that the row has had goes to the row that waits for it. Else it is freed, unless it
 * `stays`. */
static enum error_code drop(struct consumer *c, const struct oneid_result *row,
                            const struct oneid_identity *id, uint64_t giver, bool stays,
                            struct error *err)
{
    const struct oneid_event *e = oneid_result_event(row);
    const uint64_t digest = digest_of(c, id);
    struct oneid_result **slot = &c->claims[digest % CONSUMER_CLAIMS], *claim = *slot;
    const struct oneid_event *other = claim ? oneid_result_event(claim) : NULL;
    const bool is_claimed = other && has(c, other->ids, other->n_ids, digest);
    const bool waits = is_claimed && digest_of(c, consumer_member_of(c, other)) != giver;
    const bool goes = digest && digest != giver && !has(c, e->ids, e->n_ids, digest) &&
                      (waits || !(stays || kind_of(c, id)->keeps_newest));
    claim = (waits ? goes : is_claimed) ? claim : NULL;
    *slot = claim ? NULL : *slot;
    const enum error_code rc = goes ? move(c, waits ? claim : row, id, giver, waits, err) : ERR_OK;
    oneid_result_free(claim);
    return rc;
}

/* A deleted row with another phone than the current one may be from a table of her phones. */
static bool may_close(struct consumer *c, const struct oneid_profile *p,
                      const struct oneid_event *e, bool is_deleted)
{
    bool may = e->n_tags_add > 0 && !is_merged(p, consumer_member_of(c, e));
    for (size_t i = 0; is_deleted && i < p->n_current; i++)
        may &= !oneid_find_identity(e->ids, e->n_ids, p->current[i].ns) ||
               has(c, e->ids, e->n_ids, digest_of(c, &p->current[i]));
    return may;
}

/* The row of `e` is deleted, or has closed its account. Its phone is no longer current, and no
 * address of a person who closes. An account's identities stay, unless a row waits for them. */
static enum error_code end_row(struct consumer *c, const struct oneid_event *e, bool is_deleted,
                               struct error *err)
{
    const struct oneid_str closed = oneid_str_of(ENVELOPE_CLOSED);
    const struct oneid_identity *member = consumer_member_of(c, e);
    struct oneid_result *r =
        member ? oneid_wait(oneid_get(c->process->client, member, 0, 0)) : NULL;
    const struct oneid_profile *p = r ? oneid_result_profile(r) : NULL;
    if (!p)
        return r ? handover_end(r, err) : ERR_OK;
    const bool closes = may_close(c, p, e, is_deleted);
    const uint32_t moment = (e->order ? e->order - 1 : 0) + !is_deleted; /* after the row's own */
    struct oneid_identity *none = difference_alloc(&c->moving, p->n_current + 1, sizeof *none);
    struct oneid_event end = {.size = sizeof end,
                              .ids = member,
                              .n_ids = 1,
                              .source = e->source,
                              .ts_ms = time_of(e) + moment / MOMENTS_A_MS,
                              .order = 1 + moment % MOMENTS_A_MS,
                              .tags_add = &closed,
                              .n_tags_add = closes && is_deleted,
                              .current = none,
                              .is_backfill = e->is_backfill,
                              .spares_erased = true};
    for (const struct oneid_identity *id = p->current; id != p->current + p->n_current; id++) {
        if (kind_of(c, id) && (closes || has(c, e->ids, e->n_ids, digest_of(c, id))))
            none[end.n_current++] = (struct oneid_identity){.ns = kind_of(c, id)->name};
    }
    oneid_result_free(r);
    end.message_id = difference_message_id((struct difference_stamp){0}, "end",
                                           hash64(bytes_of_str_of(e->message_id)), &c->moving);
    r = oneid_wait(oneid_ingest(c->process->client, &end, 0));
    bool fails = false;
    for (size_t i = 0; oneid_result_code(r) == ONEID_OK && i < e->n_ids && !fails; i++)
        fails = drop(c, r, &e->ids[i], digest_of(c, member), e->n_tags_add > 0, err);
    return handover_end(r, err) != ERR_OK || fails ? err->code : ERR_OK;
}

void consumer_delete_member(struct consumer *c)
{
    struct oneid_event e = c->row.event;
    struct error err = {0};
    e.ids = c->row.had;
    e.n_ids = c->row.n_had;
    arena_reset(&c->moving);
    if (end_row(c, &e, true, &err) != ERR_OK)
        feeder_fail(&c->feeder, c->row_line, ONEID_ERR_UNAVAILABLE, err.msg);
}

/* A row with former identities is alone in flight. Its drops make room under a limit. It takes the
 * others along only if its strongest identity is replaced: a weaker one may have been shared. */
void consumer_move_identities(void *consumer, uint64_t line, const struct oneid_result *r)
{
    struct consumer *c = consumer;
    const struct oneid_event *e = oneid_result_event(r);
    struct parcel old = {0};
    struct error err = {0};
    if (oneid_result_code(r) != ONEID_OK || !c->decoder.tables || !e || e->name ||
        e->n_counters + e->n_spends > 0)
        return;
    bool is_refused = feeder_meets_limit(oneid_result_outcome(r));
    arena_reset(&c->moving);
    bool fails = c->had.len > 0 && !parcel_unpack(buf_bytes(&c->had), &c->moving, &old);
    const struct oneid_identity *was = consumer_member_of(c, &old.event),
                                *is = consumer_member_of(c, e);
    const uint64_t giver = digest_of(c, was);
    const bool is_replaced =
        was && is && kind_of(c, was) == kind_of(c, is) && !has(c, e->ids, e->n_ids, giver);
    for (size_t i = 0; i < old.event.n_ids && !fails; i++)
        fails = drop(c, r, &old.event.ids[i], giver, false, &err);
    if (!fails && table_has_closed(e->tags_add, e->n_tags_add))
        fails = end_row(c, e, false, &err);
    if (!fails && is_refused && is) { /* a closed account claims nothing */
        struct oneid_result *own = oneid_wait(oneid_get(c->process->client, is, 0, 0));
        is_refused = !is_closed(oneid_result_profile(own), is);
        fails = handover_end(own, &err);
    }
    for (size_t i = 0; is_refused && i < e->n_ids && !fails; i++) {
        const bool was_own = c->had.len > 0
                                 ? has(c, old.event.ids, old.event.n_ids, digest_of(c, &e->ids[i]))
                                 : c->is_update[line % OFFSETS_WINDOW];
        fails = move(c, r, &e->ids[i], was_own && is_replaced ? giver : 0, was_own, &err);
    }
    if (fails)
        feeder_fail(&c->feeder, line, ONEID_ERR_UNAVAILABLE, err.msg);
}

void consumer_forget_claims(struct consumer *c)
{
    for (size_t i = 0; i < CONSUMER_CLAIMS; i++) {
        oneid_result_free(c->claims[i]);
        c->claims[i] = NULL;
    }
}
