#include "handover.h"

#include "sync_internal.h"

#include <base/alloc.h>
#include <base/order.h>
#include <client/sent_rows.h>
#include <cluster/address.h>
#include <cluster/landline.h>
#include <formats/value.h>
#include <oneid/consent.h>

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

struct known_query {
    uint32_t number;
    bool has_events; /* so its rows are not those of members */
};

/* An entry whose own part is of the identity that was asked for. */
struct held {
    uint32_t query;
    struct sent_name name;
    Oneid__V1__SentRow *entry;
    sql_sent *sent; /* NULL: it has no content, or only its former part is of that identity */
    struct held *next;
};

struct handover_claim {
    struct difference_stamp stamp; /* of the claiming row */
    uint64_t digest;               /* of the identity */
    uint64_t rival;                /* of the member whose open row has it too */
    bool has_waited;               /* the row has named it while it had another holder */
    char source[SOURCE_MAX_LEN + 1];
    bool is_current;
    struct oneid_identity ids[2]; /* the member, and the identity; they point into `texts` */
    char texts[];
};

static struct handover_claim *new_claim(struct oneid_identity member, struct oneid_identity wanted)
{
    const struct oneid_str parts[] = {oneid_str_of(member.ns), member.value,
                                      oneid_str_of(wanted.ns), wanted.value};
    struct handover_claim *c =
        zalloc_or_abort(sizeof *c + parts[0].len + parts[1].len + parts[2].len + parts[3].len + 4);
    char *at = c->texts;
    for (size_t i = 0; i < 4; at += parts[i++].len + 1) {
        memcpy(at, parts[i].data, parts[i].len);
        if (i % 2)
            c->ids[i / 2].value = (struct oneid_str){at, parts[i].len};
        else
            c->ids[i / 2].ns = at;
    }
    return c;
}

enum error_code handover_end(struct oneid_result *r, struct error *err)
{
    const enum oneid_code code = oneid_result_code(r);
    enum error_code rc = ERR_OK;
    if (oneid_is_retryable(code) || code == ONEID_ERR_CANCELLED || code == ONEID_ERR_DENIED)
        rc = error_set(err, code == ONEID_ERR_CANCELLED ? ERR_CANCELLED : ERR_UNAVAILABLE, "%s",
                       oneid_code_text(code));
    oneid_result_free(r);
    return rc;
}

static bool is_same_identity(const struct oneid_identity *a, const struct oneid_identity *b)
{
    return strcmp(a->ns, b->ns) == 0 && is_same_str(a->value, b->value);
}

/* --- the entries of a person --- */

static bool is_of_event(const sql_sent *sent)
{
    for (size_t i = 0; i < sent->n_points; i++) {
        if (!sent->points[i]->is_total)
            return true;
    }
    return sent->n_records > 0 || sent->plain_event;
}

static bool is_live(const struct held *row)
{
    return row->sent && !difference_is_closed(row->sent) && !(row->entry->flags & SENT_FLAG(GONE));
}

/* Has it orders or points under that identity, or may it get some once it is corrected? */
static bool counts(const struct held *row, uint64_t person)
{
    return row->entry->own && row->entry->own->person == person &&
           !(row->entry->flags & (SENT_FLAG(GONE) | SENT_FLAG(ERASED)));
}

static bool has_cell(const struct held *row, uint64_t digest)
{
    return row->sent && difference_find_cell(row->sent, difference_identity_cell(digest));
}

/* Puts the entry in front of `*list`. */
static enum error_code read_entry(struct handover *h, uint32_t query, struct sent_name name,
                                  uint64_t person, struct held **list, struct error *err)
{
    struct held *row = difference_alloc(&h->arena, 1, sizeof *row);
    *row = (struct held){.query = query, .name = name, .next = *list};
    *list = row;
    if (sent_rows_read(h->client, query, &name, 1, &h->arena, &row->entry, err) != ERR_OK)
        return err->code;
    const Oneid__V1__SentPart *own = row->entry->own;
    if (!own || own->person != person || own->content.len == 0)
        return ERR_OK;
    row->sent = generated_unpack(&oneid__v1__sql_sent__descriptor, bytes_of_binary(own->content),
                                 &h->arena, err);
    return row->sent ? ERR_OK : err->code;
}

static enum error_code read_query(struct handover *h, struct known_query *q, uint64_t person,
                                  bool takes_events, struct held **list, struct error *err)
{
    struct sent_scan scan = {.query = q->number, .person = person};
    while (person && !scan.is_done && (takes_events || !q->has_events)) {
        struct sent_brief *rows;
        size_t n;
        if (sent_rows_scan(h->client, &scan, &h->arena, &rows, &n, err) != ERR_OK)
            return err->code;
        for (size_t i = 0; i < n && (takes_events || !q->has_events); i++) {
            if (read_entry(h, q->number, rows[i].name, person, list, err) != ERR_OK)
                return err->code;
            q->has_events |= (*list)->sent && is_of_event((*list)->sent);
            *list = q->has_events && !takes_events ? (*list)->next : *list;
        }
    }
    return ERR_OK;
}

/* Lists the entries, in all feeds, that have this strongest identity. */
static enum error_code read_rows(struct handover *h, uint64_t person, bool takes_events,
                                 struct held **list, struct error *err)
{
    const Oneid__V1__SentQueries *all = NULL;
    *list = NULL;
    if (h->queries.len == 0 && sent_rows_list_queries(h->client, &h->arena, &all, err) != ERR_OK)
        return err->code;
    for (size_t i = 0; all && i < all->n_queries; i++)
        buf_put(&h->queries, &(struct known_query){.number = all->queries[i]->number},
                sizeof(struct known_query));
    struct known_query *known = (void *)h->queries.data;
    for (size_t i = 0; i < h->queries.len / sizeof *known; i++) {
        if (read_query(h, &known[i], person, takes_events, list, err) != ERR_OK)
            return err->code;
    }
    return ERR_OK;
}

/* A member is closed if one query has a closed row of hers, and no live one. */
static bool is_closed_member(const struct held *rows)
{
    for (const struct held *closed = rows; closed; closed = closed->next) {
        bool stands = difference_is_closed(closed->sent);
        for (const struct held *row = rows; row && stands; row = row->next)
            stands = row->query != closed->query || !is_live(row);
        if (stands)
            return true;
    }
    return false;
}

static uint64_t digest_of(struct handover *h, const struct oneid_identity *id)
{
    return difference_digest(h->schema, id, &h->arena, &(struct bytes){0});
}

static const struct schema_namespace *namespace_of(const struct handover *h, const char *name)
{
    static const struct schema_namespace UNKNOWN = {.name = "", .priority = UINT32_MAX};
    const struct schema_namespace *ns = schema_namespace_by_name(h->schema, bytes_of_str(name));
    return ns ? ns : &UNKNOWN;
}

/* The state of one identity in its holder's rows. */
struct finding {
    const struct oneid_identity *member; /* one with a row; with `open`, that row's */
    uint64_t open;                       /* the digest of a member whose open row has it; or 0 */
    bool is_named;        /* an open or closed row has it, or an order nothing else */
    struct held *resting; /* the live rows of closed members that have it */
};

/* For a claim, `giver` is NULL, and the rows whose strongest identity is `id` are left out.
 * Otherwise that row is. */
static enum error_code find(struct handover *h, const struct oneid_profile *p,
                            const struct oneid_identity *id, const struct difference_stamp *giver,
                            struct finding *f, struct error *err)
{
    const uint64_t digest = digest_of(h, id);
    *f = (struct finding){0};
    for (const struct oneid_identity *m = p->ids; m < p->ids + p->n_ids && !f->open; m++) {
        const uint64_t person = digest_of(h, m);
        struct held *rows;
        if (namespace_of(h, m->ns)->priority > namespace_of(h, id->ns)->priority ||
            (person == digest && !giver))
            continue;
        if (read_rows(h, person, person == digest, &rows, err) != ERR_OK)
            return err->code;
        const bool is_closed = is_closed_member(rows);
        for (struct held *row = rows, *next; row; row = next) {
            next = row->next;
            f->member = row->entry->flags & SYNC_FLAG_UNSENT ? f->member : m;
            if (!(has_cell(row, digest) || counts(row, digest)) ||
                (giver && giver->query == row->query &&
                 sent_name_compare(giver->name, row->name) == 0))
                continue;
            f->is_named = true;
            f->open = is_live(row) && has_cell(row, digest) && !is_closed ? person : f->open;
            if (is_live(row) && is_closed) {
                row->next = f->resting;
                f->resting = row;
            }
        }
    }
    return ERR_OK;
}

enum error_code handover_has_open_row(struct handover *h, uint32_t query, uint64_t person,
                                      uint32_t unless, bool *out, struct error *err)
{
    struct held *row = NULL;
    arena_reset(&h->arena);
    *out = false;
    if (read_query(h, &(struct known_query){.number = query}, person, true, &row, err) != ERR_OK)
        return err->code;
    for (; row; row = row->next)
        *out |= is_live(row) && has_cell(row, person) && !(row->entry->flags & unless);
    return ERR_OK;
}

static struct oneid_result *get_member(struct handover *h, const sql_sent *sent)
{
    arena_reset(&h->arena);
    return oneid_wait(oneid_get(h->client, difference_event_for(sent, &h->arena).ids, 0, 0));
}

enum error_code handover_is_open(struct handover *h, uint32_t query, const sql_sent *own, bool *out,
                                 struct error *err)
{
    if (!own)
        return ERR_OK;
    struct oneid_result *r = get_member(h, own);
    const struct oneid_profile *p = oneid_result_profile(r);
    enum error_code rc = ERR_OK;
    for (size_t i = 0; p && i < p->n_ids && !*out && rc == ERR_OK; i++) {
        if (strcmp(p->ids[i].ns, own->ns) == 0)
            rc = handover_has_open_row(h, query, digest_of(h, &p->ids[i]), 0, out, err);
    }
    return handover_end(r, err) != ERR_OK ? err->code : rc;
}

/* False in `*is_done`: the entry has changed meanwhile. */
static enum error_code amend(struct handover *h, const struct held *row, bool *is_done,
                             struct error *err)
{
    struct sent_write write = {.name = row->name, .action = SENT_ACTION(AMEND), .row = row->entry};
    const enum error_code rc = sent_rows_write(h->client, row->query, &write, 1, err);
    *is_done &= write.outcome == SENT_OUTCOME(TAKEN);
    return rc;
}

/* Prepares the rows that name only the identity for its move. Their entries get the old holder's
 * number, so their next pass takes them back from her, and sends them to the new holder. But a
 * phone may be a stranger's by now, and an event without a key cannot be taken back. */
static enum error_code carry_rows(struct handover *h, const struct handover_claim *c,
                                  const struct oneid_identity *holder, bool *may_move,
                                  struct error *err)
{
    const struct schema_namespace *ns = namespace_of(h, c->ids[1].ns);
    const bool is_recycled =
        ns->keeps_newest || ns->normalize == NORMALIZE_PHONE || ns->normalize == NORMALIZE_EMAIL;
    struct held *rows;
    if (read_rows(h, c->digest, true, &rows, err) != ERR_OK)
        return err->code;
    *may_move = true;
    for (const struct held *row = rows; row; row = row->next)
        *may_move &= !counts(row, c->digest) ||
                     !(is_recycled || (row->sent && row->sent->plain_event && row->sent->n_points));
    for (const struct held *row = rows; row && *may_move; row = row->next) {
        if (!is_live(row) || row->sent->plain_event)
            continue;
        row->sent->ns = difference_text(&h->arena, oneid_str_of(holder->ns));
        row->sent->identity = difference_text(&h->arena, holder->value);
        row->entry->own->person = digest_of(h, holder);
        row->entry->own->content = sync_pack(row->sent, &h->arena);
        row->entry->flags |= row->entry->flags & SYNC_FLAG_ARCHIVED ? 0 : SENT_FLAG(UNFINISHED);
        row->entry->hash = 0;
        if (amend(h, row, may_move, err) != ERR_OK)
            return err->code;
    }
    return ERR_OK;
}

/* --- noes --- */

/* An event of the claiming member. */
static struct oneid_event event_of(struct handover *h, const struct handover_claim *c)
{
    return (struct oneid_event){
        .size = sizeof(struct oneid_event),
        .message_id = difference_message_id(c->stamp, "link", (uint64_t)clock_wall_us(), &h->arena),
        .source = oneid_str_of(c->source),
        .ids = c->ids,
        .n_ids = 1,
        .spares_erased = true};
}

/* The person's last no that covers the consent, unless a yes has ended it. With `under`, only one
 * that lies under that identity. The statements of a closing are not hers. */
static struct oneid_consent find_no(const struct oneid_consents *all, const char *name,
                                    const struct oneid_identity *under, struct arena *arena)
{
    struct oneid_str proof = {0};
    msec_t no_ms = INT64_MIN, yes_ms = INT64_MIN + 1;
    for (size_t i = 0; all && i < all->n_statements; i++) {
        const struct oneid_consent_statement *said = all->statements[i];
        const msec_t ms = said->at_ms ? said->at_ms : said->last_received_ms;
        if (!sync_is_within(name, said->name) ||
            is_same_str(said->proof, oneid_str_of(SENT_PROOF_CLOSED)) ||
            is_same_str(said->proof, oneid_str_of(SENT_PROOF_MISSING)) ||
            is_same_str(said->proof, oneid_str_of(SENT_PROOF_RETURNED)))
            continue;
        if (said->is_given && said->at_ms && said->at_ms <= said->received_ms)
            yes_ms = max_i64(yes_ms, ms);
        if (!said->is_given && ms > no_ms &&
            (!under || (said->id.ns && is_same_identity(&said->id, under)))) {
            no_ms = ms;
            proof = said->proof;
        }
    }
    char *at = difference_alloc(arena, DECIMAL_TEXT_MAX, 1);
    (void)snprintf(at, DECIMAL_TEXT_MAX, "%" PRId64, no_ms);
    return (struct oneid_consent){no_ms < yes_ms ? NULL : name, false, oneid_str_of(at), proof};
}

/* Repeats for `to` the standing noes of `from` that concern the claimed identity: those to its
 * channel, and those that lie under it, which a free leaves with its holder. */
static enum error_code copy_noes(struct handover *h, const struct handover_claim *c,
                                 const struct oneid_identity *from, const struct oneid_identity *to,
                                 uint64_t holder, struct error *err)
{
    const struct schema *s = h->schema;
    struct oneid_result *r = oneid_wait(oneid_get_consents(h->client, from, 0, 0));
    struct oneid_consent *noes = difference_alloc(&h->arena, s->n_consents, sizeof *noes);
    struct oneid_event e = event_of(h, c);
    /* Each full pass sends only a duplicate, until the address `to` has another `holder`. */
    uint64_t hash = digest_of(h, to) + holder;
    for (const struct schema_consent *k = s->consents; k < s->consents + s->n_consents; k++) {
        const bool is_channel = address_has_channel(namespace_of(h, c->ids[1].ns), k);
        const struct oneid_consent no =
            find_no(oneid_result_consents(r), k->name, is_channel ? NULL : &c->ids[1], &h->arena);
        if (no.name && k->n_channels == 0) {
            noes[e.n_consents++] = no;
            hash += difference_consent_cell(&no).hash + k->id;
        }
    }
    e.message_id = difference_message_id(c->stamp, "no", hash, &h->arena);
    e.ids = to;
    e.consents = noes;
    const enum error_code rc =
        e.n_consents ? handover_end(oneid_wait(oneid_ingest(h->client, &e, 0)), err) : ERR_OK;
    return handover_end(r, err) != ERR_OK ? err->code : rc;
}

/* --- claims --- */

static bool is_linked_after(const struct oneid_graph *g, msec_t ms)
{
    for (size_t i = 0; g && i < g->n_edges; i++) {
        if (g->edges[i]->b == g->asked && g->edges[i]->ts_ms > ms)
            return true;
    }
    return false;
}

enum error_code handover_pass_noes(struct oneid_client *client, const struct schema *schema,
                                   const struct oneid_event *link, msec_t until_ms,
                                   struct error *err)
{
    struct handover h = {.client = client, .schema = schema};
    struct handover_claim c = {.ids = {link->ids[0], link->ids[1]}};
    struct bytes normal;
    (void)difference_digest(schema, &c.ids[1], &h.arena, &normal);
    c.ids[1].value = (struct oneid_str){(const char *)normal.data, normal.len};
    (void)snprintf(c.source, sizeof c.source, "%.*s", (int)link->source.len,
                   link->source.len ? link->source.data : "");
    const struct oneid_change change = {
        .size = sizeof change, .kind = ONEID_FREE, .ids = &c.ids[1], .n_ids = 1};
    struct oneid_result *shown = oneid_wait(oneid_preview_change(client, &change, 0));
    const bool fails = oneid_result_preview(shown) &&
                       !is_linked_after(oneid_result_graph(shown), until_ms) &&
                       copy_noes(&h, &c, &c.ids[1], &c.ids[0], 0, err);
    arena_close(&h.arena);
    return handover_end(shown, err) != ERR_OK || fails ? err->code : ERR_OK;
}

/* The preview makes sure that the identity leaves this holder, and no later one. */
enum error_code handover_free(struct oneid_client *client, const struct oneid_identity *id,
                              uint64_t holder, msec_t until_ms, bool *is_free, struct error *err)
{
    const struct oneid_change change = {
        .size = sizeof change, .kind = ONEID_FREE, .ids = id, .n_ids = 1};
    struct oneid_result *shown = oneid_wait(oneid_preview_change(client, &change, 0));
    const struct oneid_preview *preview = oneid_result_preview(shown);
    *is_free = false;
    if (!preview || preview->one_id != holder ||
        is_linked_after(oneid_result_graph(shown), until_ms))
        return handover_end(shown, err);
    struct oneid_result *done = oneid_wait(sent_rows_hand_over(client, id, preview));
    oneid_result_free(shown);
    *is_free = oneid_result_code(done) == ONEID_OK;
    return handover_end(done, err);
}

/* A paused copy links late, perhaps after another has sent the row without the identity. The row
 * must then drop it again. */
static enum error_code check_link(struct handover *h, const struct handover_claim *c,
                                  struct error *err)
{
    struct held *row = NULL;
    if (read_entry(h, c->stamp.query, c->stamp.name, digest_of(h, &c->ids[0]), &row, err))
        return err->code;
    if (!row->sent || has_cell(row, c->digest))
        return ERR_OK;
    difference_repeat_cell(row->sent, difference_identity_cell(c->digest), &h->arena);
    row->entry->own->content = sync_pack(row->sent, &h->arena);
    row->entry->flags |= SENT_FLAG(UNFINISHED);
    row->entry->hash = 0;
    bool is_done = true;
    return amend(h, row, &is_done, err) ? err->code : is_done ? ERR_OK : check_link(h, c, err);
}

/* The link with an erased person's identity has the time of the row's revision. So it is made only
 * if the row has changed since that erase, and the member has not been erased since. */
static enum error_code link_identity(struct handover *h, const struct handover_claim *c,
                                     bool was_erased, enum handover_outcome *out, struct error *err)
{
    struct oneid_event e = event_of(h, c);
    e.n_ids = 2;
    e.current = &c->ids[1];
    e.n_current = c->is_current;
    e.spares_erased = !was_erased;
    e.ts_ms = was_erased ? (int64_t)(c->stamp.revision / 1000) : 0;
    struct oneid_result *r = oneid_wait(oneid_ingest(h->client, &e, 0));
    const struct oneid_outcome *answer = oneid_result_outcome(r);
    *out = answer && answer->n_refused > 0 ? HANDOVER_BARRED : HANDOVER_SETTLED;
    const bool repeats =
        *out == HANDOVER_BARRED && !was_erased && strcmp(answer->refused[0]->reason, "erased") == 0;
    if (handover_end(r, err) != ERR_OK)
        return err->code;
    return repeats ? link_identity(h, c, true, out, err) : check_link(h, c, err);
}

/* Beside a current landline, a mobile still gets the texts. */
static bool has_given_up(struct handover *h, const struct oneid_profile *p,
                         const struct oneid_identity *id)
{
    const struct oneid_identity *current = oneid_find_identity(p->current, p->n_current, id->ns);
    return namespace_of(h, id->ns)->keeps_newest &&
           (!current || (!is_same_identity(current, id) &&
                         !landline_is_mainland(bytes_of_str_of(current->value))));
}

/* A holder without any member's row has the identity from another source, and keeps it. While it
 * stays, the holder gets the member's noes. The member gets the holder's before the free. */
static enum error_code take_over(struct handover *h, struct handover_claim *c,
                                 const struct oneid_profile *holder, enum handover_outcome *out,
                                 struct error *err)
{
    struct finding f;
    bool may_move = false, is_free = false;
    if (find(h, holder, &c->ids[1], NULL, &f, err) != ERR_OK)
        return err->code;
    c->rival = f.open;
    if (!f.member && has_given_up(h, holder, &c->ids[1]))
        return ERR_OK;
    if (!f.member || f.open)
        return copy_noes(h, c, &c->ids[0], &c->ids[1], holder->one_id, err);
    if (carry_rows(h, c, f.member, &may_move, err) != ERR_OK)
        return err->code;
    *out = may_move ? HANDOVER_TAKEN : HANDOVER_IN_USE;
    for (const struct held *row = f.resting; row && may_move; row = row->next) {
        row->entry->flags |= SYNC_FLAG_CONTESTED; /* it claims again once its member reopens */
        if (amend(h, row, &may_move, err) != ERR_OK)
            return err->code;
    }
    const bool fails =
        may_move &&
        ((c->has_waited && copy_noes(h, c, &c->ids[1], &c->ids[0], 0, err)) ||
         handover_free(h->client, &c->ids[1], holder->one_id, INT64_MAX, &is_free, err) ||
         (is_free && link_identity(h, c, false, out, err)));
    return fails ? err->code : ERR_OK;
}

static enum error_code try_claim(struct handover *h, struct handover_claim *c,
                                 enum handover_outcome *out, struct error *err)
{
    struct oneid_result *r = oneid_wait(oneid_get(h->client, &c->ids[1], 0, 0));
    const struct oneid_profile *holder = oneid_result_profile(r);
    const enum oneid_code code = oneid_result_code(r);
    struct held *rows;
    *out = HANDOVER_SETTLED;
    for (size_t i = 0; holder && i < holder->n_ids; i++) {
        if (is_same_identity(&holder->ids[i], &c->ids[0]))
            return handover_end(r, err);
    }
    enum error_code rc = read_rows(h, digest_of(h, &c->ids[0]), false, &rows, err);
    *out = rc != ERR_OK || is_closed_member(rows) ? HANDOVER_RESTS : HANDOVER_TAKEN;
    if (*out == HANDOVER_TAKEN && holder)
        rc = take_over(h, c, holder, out, err);
    else if (*out == HANDOVER_TAKEN && (code == ONEID_ERR_NOT_FOUND || code == ONEID_ERR_ERASED))
        rc = link_identity(h, c, false, out, err);
    return handover_end(r, err) != ERR_OK ? err->code : rc;
}

/* The place of the row's claim to that identity, or with 0 to any. NULL: none is remembered. */
static struct handover_claim **find_claim(struct handover *h, struct difference_stamp row,
                                          uint64_t digest)
{
    for (size_t i = 0; i < h->n_claims && i < HANDOVER_CLAIMS_MAX; i++) {
        const struct handover_claim *c = h->claims[i];
        if (c && c->stamp.query == row.query && sent_name_compare(c->stamp.name, row.name) == 0 &&
            (!digest || c->digest == digest))
            return &h->claims[i];
    }
    return NULL;
}

enum error_code handover_claim(struct handover *h, const struct handover_row *row,
                               const struct oneid_event *e, enum handover_outcome *worst,
                               struct error *err)
{
    const sql_sent *own = row->sent;
    const struct oneid_identity member = {own->ns, oneid_str_of(own->identity)};
    *worst = HANDOVER_SETTLED;
    for (const struct oneid_identity *id = e->ids; id < e->ids + e->n_ids; id++) {
        struct bytes normal;
        enum handover_outcome found = HANDOVER_SETTLED;
        arena_reset(&h->arena);
        const uint64_t digest = difference_digest(h->schema, id, &h->arena, &normal);
        const uint32_t cell = difference_identity_cell(digest);
        if (digest == 0 || digest == digest_of(h, &member))
            continue;
        struct handover_claim *c = new_claim(
            member, (struct oneid_identity){id->ns, {(const char *)normal.data, normal.len}});
        const struct oneid_identity *current =
            oneid_find_identity(e->current, e->n_current, id->ns);
        c->stamp = row->stamp;
        c->digest = digest;
        c->is_current = current && is_same_str(current->value, id->value);
        c->has_waited = row->other && difference_find_cell(row->other, cell) &&
                        !(row->was_cut && difference_has_changed(row->other, cell));
        (void)snprintf(c->source, sizeof c->source, "%s", own->source);
        const enum error_code rc = try_claim(h, c, &found, err);
        *worst = found > *worst ? found : *worst;
        if (rc != ERR_OK || found != HANDOVER_TAKEN) {
            free(c);
            if (rc != ERR_OK)
                return rc;
            continue;
        }
        struct handover_claim **place = find_claim(h, c->stamp, digest);
        place = place ? place : &h->claims[h->n_claims++ % HANDOVER_CLAIMS_MAX];
        c->has_waited = true;
        free(*place);
        *place = c;
    }
    return ERR_OK;
}

enum error_code handover_release(struct handover *h, uint64_t member, struct error *err)
{
    for (size_t i = 0; i < h->n_claims && i < HANDOVER_CLAIMS_MAX; i++) {
        struct handover_claim *c = h->claims[i];
        enum handover_outcome found = HANDOVER_RESTS;
        struct held *row = NULL;
        if (!c || !member || c->rival != member)
            continue;
        arena_reset(&h->arena);
        if (read_entry(h, c->stamp.query, c->stamp.name, digest_of(h, &c->ids[0]), &row, err) ||
            (is_live(row) && has_cell(row, c->digest) && try_claim(h, c, &found, err)))
            return err->code;
        if (found == HANDOVER_TAKEN)
            continue;
        h->claims[i] = NULL;
        if (found == HANDOVER_SETTLED && !(row->entry->flags & SENT_FLAG(REFUSED)) &&
            !find_claim(h, c->stamp, 0))
            h->query->on_linked(h->query->ctx, c->stamp.query, c->stamp.name);
        free(c);
    }
    return ERR_OK;
}

/* --- identities that a row gives up --- */

bool handover_is_mapped(const struct handover *h, const char *ns)
{
    const struct column_map *m = &h->query->file->map;
    bool has_it = false;
    for (const struct column *c = m->columns; c < m->columns + m->n_columns; c++)
        has_it |= c->role == COLUMN_ID && strcmp(c->ns->name, ns) == 0;
    return has_it;
}

/* A closed row gives up all that it has. No row gives up its strongest identity. */
static bool gives_up(struct handover *h, const struct handover_row *row,
                     const struct oneid_identity *id)
{
    const uint32_t cell = difference_identity_cell(digest_of(h, id));
    const sql_sent *sent = row->sent;
    if (is_same_identity(id, difference_event_for(sent, &h->arena).ids) ||
        (row->other && difference_find_cell(row->other, cell)))
        return false;
    return difference_find_cell(sent, cell)
               ? difference_is_closed(sent)
               : difference_has_changed(sent, cell) && handover_is_mapped(h, id->ns);
}

static enum error_code free_dropped(struct handover *h, const struct handover_row *row,
                                    const struct oneid_profile *p, const struct oneid_identity *id,
                                    struct error *err)
{
    struct finding f;
    if (find(h, p, id, &row->stamp, &f, err) != ERR_OK)
        return err->code;
    return f.is_named ? ERR_OK
                      : handover_free(h->client, id, p->one_id, INT64_MAX, &(bool){false}, err);
}

/* Makes a value of an open row current in the place of `id`, or none. The event ranks just above
 * the row's version, and lies under that row's member, so an unlink takes it along. */
static enum error_code replace_current(struct handover *h, const struct handover_row *row,
                                       const struct oneid_profile *p,
                                       const struct oneid_identity *id, struct error *err)
{
    const struct oneid_identity *current = oneid_find_identity(p->current, p->n_current, id->ns);
    struct oneid_event e = difference_event_for(row->sent, &h->arena);
    struct oneid_identity ids[2] = {*e.ids, {.ns = id->ns}};
    struct finding f = {0};
    if (current && !is_same_identity(current, id))
        return ERR_OK;
    for (const struct oneid_identity *v = p->ids; v < p->ids + p->n_ids; v++) {
        if (strcmp(v->ns, id->ns) != 0)
            continue;
        if (find(h, p, v, &(struct difference_stamp){0}, &f, err) != ERR_OK)
            return err->code;
        if (f.open && current && is_same_identity(v, current))
            return ERR_OK;
        if (f.open) {
            ids[0] = *f.member;
            ids[1] = *v;
        }
    }
    if (!current && ids[1].value.len == 0)
        return ERR_OK;
    e.message_id =
        difference_message_id(row->stamp, "now", row->stamp.revision + digest_of(h, id), &h->arena);
    e.ts_ms = (int64_t)(row->stamp.revision / 1000) + 1;
    e.ids = ids;
    e.n_ids = ids[1].value.len > 0 && !is_same_identity(&ids[0], &ids[1]) ? 2 : 1;
    e.current = &ids[1];
    e.n_current = 1;
    return handover_end(oneid_wait(oneid_ingest(h->client, &e, 0)), err);
}

enum error_code handover_give_up(struct handover *h, const struct handover_row *row, bool restates,
                                 struct error *err)
{
    if (!row->sent)
        return ERR_OK;
    struct handover_row part = *row;
    struct held *rows = NULL;
    if (row->other && read_rows(h, digest_of(h, difference_event_for(row->other, &h->arena).ids),
                                false, &rows, err))
        return err->code;
    part.other = is_closed_member(rows) ? NULL : row->other; /* she would claim nothing */
    struct oneid_result *r = get_member(h, row->sent);
    const struct oneid_profile *p = oneid_result_profile(r);
    enum error_code rc = ERR_OK;
    for (size_t i = 0; p && i < p->n_ids && rc == ERR_OK; i++) {
        const struct oneid_identity *id = &p->ids[i];
        const bool stays = namespace_of(h, id->ns)->keeps_newest;
        const bool lacks_current =
            stays && !oneid_find_identity(p->current, p->n_current, id->ns) &&
            (difference_is_closed(row->sent) ||
             difference_has_changed(row->sent, difference_identity_cell(digest_of(h, id))));
        if (stays == restates && (lacks_current || gives_up(h, &part, id)))
            rc = (stays ? replace_current : free_dropped)(h, row, p, id, err);
    }
    return handover_end(r, err) != ERR_OK ? err->code : rc;
}

void handover_close(struct handover *h)
{
    for (size_t i = 0; i < HANDOVER_CLAIMS_MAX; i++)
        free(h->claims[i]);
    buf_free(&h->queries);
    arena_close(&h->arena);
}
