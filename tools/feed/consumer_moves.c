/* Makes a member's identities follow her row (docs/internals/feeds.md#members). Its calls block. */
#include "consumer_internal.h"

#include "figure.h"
#include "handover.h"
#include "sync.h"

#include <base/hash.h>
#include <formats/value.h>
#include <base/order.h>
#include <proto/facts.h>

/* A shop may delete and insert a row each night. The statements of that must leave room for the
 * yeses that follow them, and for the member's own. */
enum { STATEMENTS_MAX = 300 };

enum leaving { LEAVES_NEVER, LEAVES_IF_CLAIMED, LEAVES_ALWAYS };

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

/* The tag alone may be the shop's own. */
static bool has_ended(const struct oneid_profile *p)
{
    bool is_silent = p && p->n_consents > 0; /* PostgreSQL's delete may name no phone */
    for (size_t i = 0; is_silent && i < p->n_consents; i++)
        is_silent = p->consents[i]->is_withdrawn;
    return p && table_has_closed(p->tags, p->n_tags) &&
           (p->n_current == 0 || p->n_given_up > 0 || is_silent);
}

static bool is_closed(const struct oneid_profile *p, const struct oneid_identity *member)
{
    return has_ended(p) && !is_merged(p, member);
}

/* Frees the identity if the member `giver` has it, or if its holder is closed or has a newer one.
 * Then links it if the row names it. A row that names it in vain waits. If it `was_shared`, or is
 * still current, the holder's noes go along. */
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
    was_shared |= leaves && has(c, p->current, p->n_current, digest);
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

/* An identity that the row has had goes to the row that waits for it, or else is freed. */
static enum error_code drop(struct consumer *c, const struct oneid_result *row,
                            const struct oneid_identity *id, uint64_t giver, enum leaving how,
                            struct error *err)
{
    const struct oneid_event *e = oneid_result_event(row);
    const uint64_t digest = digest_of(c, id);
    struct oneid_result **slot = &c->claims[digest % CONSUMER_CLAIMS], *claim = *slot;
    const struct oneid_event *other = claim ? oneid_result_event(claim) : NULL;
    const bool is_claimed = other && has(c, other->ids, other->n_ids, digest);
    const bool waits = is_claimed && digest_of(c, consumer_member_of(c, other)) != giver;
    const bool goes =
        digest && digest != giver && !has(c, e->ids, e->n_ids, digest) &&
        (waits ? how != LEAVES_NEVER : how == LEAVES_ALWAYS && !kind_of(c, id)->keeps_newest);
    claim = (waits ? goes : is_claimed) ? claim : NULL;
    *slot = claim ? NULL : *slot;
    const enum error_code rc = goes ? move(c, waits ? claim : row, id, giver, waits, err) : ERR_OK;
    oneid_result_free(claim);
    return rc;
}

/* Does the row have this identity, or a value that the shop has spoilt in its place? */
static bool stands_for(struct consumer *c, const struct oneid_event *e,
                       const struct oneid_identity *id)
{
    const struct oneid_identity *own = oneid_find_identity(e->ids, e->n_ids, id->ns);
    return own && (!digest_of(c, own) || has(c, e->ids, e->n_ids, digest_of(c, id)));
}

/* A deleted row with another phone than the current one may be from a table of her phones. */
static bool may_close(struct consumer *c, const struct oneid_profile *p,
                      const struct oneid_event *e, bool is_deleted)
{
    bool may = e->n_tags_add > 0 && !is_merged(p, consumer_member_of(c, e));
    for (size_t i = 0; is_deleted && i < p->n_current; i++)
        may &= !oneid_find_identity(e->ids, e->n_ids, p->current[i].ns) ||
               stands_for(c, e, &p->current[i]);
    return may;
}

/* An empty event of the row's member, with the row's rank. */
static struct oneid_event follow(struct consumer *c, const struct oneid_event *e, const char *name)
{
    return (struct oneid_event){
        .size = sizeof *e,
        .message_id = difference_message_id((struct difference_stamp){0}, name,
                                            hash64(bytes_of_str_of(e->message_id)), &c->moving),
        .ids = consumer_member_of(c, e),
        .n_ids = 1,
        .source = e->source,
        .ts_ms = time_of(e),
        .order = e->order,
        .is_backfill = e->is_backfill,
        .spares_erased = true};
}

static enum error_code send_consents(struct consumer *c, const struct oneid_event *e,
                                     struct error *err)
{
    return e->n_consents ? handover_end(oneid_wait(oneid_ingest(c->process->client, e, 0)), err)
                         : ERR_OK;
}

/* Gives back the consents that a delete has withdrawn, if the account is open. `has_own_tag`: the
 * row itself has a tag `closed` that closes nobody. */
static enum error_code give_back(struct consumer *c, const struct oneid_event *e, bool has_own_tag,
                                 struct error *err)
{
    struct oneid_event back = follow(c, e, "back");
    struct oneid_result *r = oneid_wait(oneid_get(c->process->client, back.ids, 0, 0));
    const struct oneid_profile *p = oneid_result_profile(r);
    const bool is_open = p && !(has_own_tag ? has_ended(p) : table_has_closed(p->tags, p->n_tags));
    bool has_no = false;
    for (size_t i = 0; is_open && i < p->n_consents; i++)
        has_no |= p->consents[i]->is_withdrawn;
    if (!has_no)
        return handover_end(r, err);
    oneid_result_free(r);
    r = oneid_wait(oneid_get_consents(c->process->client, back.ids, 0, 0));
    sync_lift_missing(schema_version_schema(c->contact.schema), oneid_result_consents(r),
                      &c->moving, &back);
    return handover_end(r, err) != ERR_OK ? err->code : send_consents(c, &back, err);
}

/* The noes lie in the past, because a yes from the future could not lift them. Another copy may
 * have inserted the row meanwhile. */
static enum error_code withdraw(struct consumer *c, const struct oneid_event *e, msec_t ms,
                                bool is_deleted, struct error *err)
{
    struct oneid_event no = follow(c, e, "no");
    struct oneid_result *r = oneid_wait(oneid_get_consents(c->process->client, no.ids, 0, 0));
    const struct oneid_consents *all = oneid_result_consents(r);
    ms = min_i64(ms, clock_wall_ms() - 1000);
    for (size_t i = 0; all && i < all->n_statements; i++) { /* an insert of the same second */
        if (is_same_str(all->statements[i]->proof, oneid_str_of(SENT_PROOF_RETURNED)))
            ms = max_i64(ms, all->statements[i]->at_ms + 1);
    }
    if (all && (!is_deleted || all->n_statements < STATEMENTS_MAX))
        difference_withdraw_all(schema_version_schema(c->contact.schema), ms, is_deleted,
                                &c->moving, &no);
    if (handover_end(r, err) != ERR_OK || send_consents(c, &no, err) != ERR_OK)
        return err->code;
    return give_back(c, e, false, err);
}

/* The row of `e` is deleted, or has closed its account. A deleted account may be inserted again at
 * once, so it hands nothing over. That insert may lie in another partition, whose offsets do not
 * compare, so the delete then ranks before its whole second. */
static enum error_code end_row(struct consumer *c, const struct oneid_event *e, bool is_deleted,
                               struct error *err)
{
    const struct oneid_str closed = oneid_str_of(ENVELOPE_CLOSED);
    struct oneid_event end = follow(c, e, "end");
    struct oneid_result *r =
        end.ids ? oneid_wait(oneid_get(c->process->client, end.ids, 0, 0)) : NULL;
    const struct oneid_profile *p = r ? oneid_result_profile(r) : NULL;
    if (!p)
        return r ? handover_end(r, err) : ERR_OK;
    const bool closes = may_close(c, p, e, is_deleted);
    const enum leaving how = !is_deleted     ? LEAVES_IF_CLAIMED
                             : e->n_tags_add ? LEAVES_NEVER
                                             : LEAVES_ALWAYS;
    if (how == LEAVES_NEVER && c->topic.n_partitions > 1) {
        end.ts_ms -= end.ts_ms % 1000 + 1;
        end.order = MOMENTS_A_MS;
    } else if (!is_deleted) { /* after the row's own */
        const uint32_t moment = e->order ? e->order : 1;
        end.ts_ms += moment / MOMENTS_A_MS;
        end.order = 1 + moment % MOMENTS_A_MS;
    }
    struct oneid_identity *none = difference_alloc(&c->moving, p->n_current + 1, sizeof *none);
    end.tags_add = &closed;
    end.n_tags_add = closes && is_deleted;
    end.current = none;
    for (const struct oneid_identity *id = p->current; id != p->current + p->n_current; id++) {
        if (stands_for(c, e, id))
            none[end.n_current++] = (struct oneid_identity){.ns = kind_of(c, id)->name};
    }
    oneid_result_free(r);
    r = oneid_wait(oneid_ingest(c->process->client, &end, 0));
    const bool counts = oneid_result_code(r) == ONEID_OK;
    bool fails = counts && closes && withdraw(c, e, end.ts_ms, is_deleted, err);
    for (size_t i = 0; counts && i < e->n_ids && !fails; i++)
        fails = drop(c, r, &e->ids[i], digest_of(c, end.ids), how, err);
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
        fails = drop(c, r, &old.event.ids[i], giver, LEAVES_ALWAYS, &err);
    const uint8_t account = is ? c->account[line % OFFSETS_WINDOW] : 0;
    const bool has_tag = table_has_closed(e->tags_add, e->n_tags_add);
    if (!fails && (account & TABLE_ACCOUNT_MAY_CLOSE) && has_tag)
        fails = end_row(c, e, false, &err);
    else if (!fails && (account & TABLE_ACCOUNT_IS_NEW))
        fails = give_back(c, e, has_tag, &err);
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
