#include "campaigns.h"
#include "search.h"
#include "sending.h"
#include "tables.h"

#include <base/order.h>
#include <cluster/generation.h>
#include <segment/within.h>
#include <formats/clause.h>

#include <stdio.h>
#include <stdlib.h>

enum { HOLD_AGAIN_MS = 4 };

/* --- asking --- */

static void fetch(struct gather *g, msec_t now, struct gather_effects *fx)
{
    sending_rest_all(g);
    g->phase = PHASE_FETCHING;
    g->fetch = (struct command){.type = COMMAND_SEGMENTS,
                                .catalogue = g->catalogue ? g->catalogue->version : 0};
    if (++g->rounds > ROUNDS_MAX)
        sending_fail_with(g, ERR_UNAVAILABLE,
                          "schema and saved segments change faster than they are read", fx);
    else
        sending_ask(g, g->fetch_from, PART_ASKED, now, fx);
}

/* Each shard is asked which version of the look-up tables it has logged. */
static void pin(struct gather *g, msec_t now, struct gather_effects *fx)
{
    enum { TIME_SHARE = 4 };
    sending_rest_all(g);
    g->phase = PHASE_PINNING;
    g->pin_until_ms = now + min_i64(GATHER_PIN_MS, (g->deadline_ms - now) / TIME_SHARE);
    g->ping = (struct command){.type = COMMAND_PING};
    sending_ask_all(g, now, fx);
}

static void ask_shards(struct gather *g, msec_t now, struct gather_effects *fx)
{
    if (g->reads_tables && g->tables == 0) {
        pin(g, now, fx);
        return;
    }
    sending_rest_all(g);
    g->command.tables = g->hold.tables = g->tables;
    fold_reset(g);
    g->begun_later = 0;
    g->phase = PHASE_ASKING;
    /* All shards begin a listing. While one serves a page, the later ones keep the listing
     * alive. */
    for (uint32_t slot = g->pages.slot; g->listing && slot < SLOT_COUNT;)
        sending_ask(g, pages_next_shard(g, &slot), PART_ASKED, now, fx);
    if (gather_is_of_one_shard(g) || (gather_is_paged(g) && !g->listing))
        sending_ask(g, g->at, PART_ASKED, now, fx);
    else if (!g->listing)
        sending_ask_all(g, now, fx);
}

/* --- merges between the shards' reads --- */

static void begin_pages(struct gather *g, msec_t now, struct gather_effects *fx)
{
    sending_rest_all(g);
    g->phase = PHASE_ASKING;
    g->is_new = false;
    if (g->held == 0)
        sending_finish(g, fx);
    else
        sending_ask(g, g->at, PART_ASKED, now, fx);
}

/* Each shard is asked how many merges it has begun by now. */
static void settle(struct gather *g, msec_t now, struct gather_effects *fx)
{
    sending_rest_all(g);
    g->phase = PHASE_SETTLING;
    g->settle_until_ms = now + GATHER_SETTLE_MS;
    g->settle = (struct command){.type = COMMAND_STATS};
    sending_ask_all(g, now, fx);
}

/* A person who is counted twice left one shard after it was read, and reached the other before that
 * was read. So the merge began between the first and second reads. The imbalance of the merge
 * counters bounds how many more people are missing. */
static uint64_t bound_of(const struct gather *g)
{
    uint64_t twice = g->begun_later - g->crossings.begun;
    return twice + (g->crossings.open > 0 ? (uint64_t)g->crossings.open : 0);
}

static void settled(struct gather *g, uint64_t bound, msec_t now, struct gather_effects *fx)
{
    g->answer.in_flight = bound;
    if (gather_is_paged(g))
        begin_pages(g, now, fx);
    else
        sending_finish(g, fx);
}

static bool balances(const struct gather *g)
{
    return g->crossings.open == 0 && g->crossings.sum == 0;
}

static void finish_counts(struct gather *g, msec_t now, struct gather_effects *fx)
{
    if (!g->query || balances(g))
        sending_finish(g, fx);
    else
        settle(g, now, fx);
}

/* --- reports and top lists --- */

/* A shard that has missed the first round takes no part in the later ones. */
static void end_round(struct gather *g, msec_t now, struct gather_effects *fx)
{
    bool is_last;
    if (tables_end_round(g, &is_last) != ERR_OK) {
        sending_fail(g, g->err.code, fx);
        return;
    }
    if (is_last) {
        if (g->answer.partial)
            sending_finish(g, fx);
        else
            finish_counts(g, now, fx);
        return;
    }
    g->n_answered = 0;
    for (shard_id i = 0; i < g->n_shards; i++) {
        if (g->parts[i].state == PART_ANSWERED) {
            sending_ask(g, i, PART_ASKED, now, fx);
        } else {
            g->parts[i].state = PART_IDLE;
            g->n_answered++;
        }
    }
}

/* --- daily activity --- */

static void end_activity(struct gather *g, struct gather_effects *fx)
{
    if (activity_answer(g) == ERR_OK)
        sending_finish(g, fx);
    else
        sending_fail(g, g->err.code, fx);
}

/* Most shards know most channels, so the answer seldom waits for one that is down. */
static void name_channels(struct gather *g, bool begins, msec_t now, struct gather_effects *fx)
{
    if (!activity_lacks_names(g) || (!begins && g->n_answered == g->n_shards))
        end_activity(g, fx);
    else if (begins)
        ask_shards(g, now, fx);
}

/* --- searches --- */

static void end_search(struct gather *g, struct gather_effects *fx)
{
    if (search_answer(g) == ERR_OK)
        sending_finish(g, fx);
    else
        sending_fail(g, g->err.code, fx);
}

static void take_matches(struct gather *g, shard_id shard, const struct reply *r, msec_t now,
                         struct gather_effects *fx)
{
    if (search_take(g, &g->parts[shard], r) != ERR_OK) {
        sending_fail(g, g->err.code, fx);
    } else if (g->parts[shard].follow_up) {
        g->n_answered--;
        sending_ask(g, shard, PART_ASKED, now, fx);
    } else if (g->n_answered == g->n_shards) {
        end_search(g, fx);
    }
}

/* --- listings --- */

static void take_held(struct gather *g, const struct reply *r, msec_t now,
                      struct gather_effects *fx)
{
    g->held += r->n_counts ? r->counts[0].members : 0;
    crossings_add(&g->crossings, &r->crossings);
    if (g->n_answered < g->n_shards)
        return;
    if (balances(g)) {
        begin_pages(g, now, fx);
    } else if (now - g->began_ms >= GATHER_HOLD_MS) {
        settle(g, now, fx);
    } else { /* short, because a merge takes milliseconds */
        sending_rest_all(g);
        plan_new_listing(g);
        g->again_ms = now + ((msec_t)HOLD_AGAIN_MS << g->n_holds++);
    }
}

/* --- the catalogue --- */

/* Continues with a fresh catalogue from shard 0. */
static void on_catalogue(struct gather *g, msec_t now, struct gather_effects *fx)
{
    enum error_code rc;
    if (g->type == REQUEST_AUTOMATION_END && change_check_version(g) != ERR_OK) {
        sending_fail(g, g->err.code, fx);
        return;
    }
    if (g->campaign) {
        campaigns_advance(g, now, fx);
        return;
    }
    if (request_is(g->type, REQUEST_IS_OF_MODELS)) {
        models_advance(g, now, fx);
        return;
    }
    switch ((int)g->type) {
    case REQUEST_TYPE_END:
        if (g->versions)
            change_carry(g, now, fx);
        else
            sending_finish(g, fx);
        return;
    case REQUEST_SEGMENT_DEFINE:
    case REQUEST_SEGMENT_DROP:
    case REQUEST_TRAIT_DEFINE:
    case REQUEST_TRAIT_DROP:
    case REQUEST_AUTOMATION_DEFINE:
    case REQUEST_AUTOMATION_DROP:
    case REQUEST_AUTOMATION_PAUSE:
    case REQUEST_AUTOMATION_RESUME:
    case REQUEST_AUTOMATION_BEGIN:
    case REQUEST_SCHEMA_APPLY:
    case REQUEST_UPGRADE:
    case REQUEST_UNDO:
        if (!campaigns_guard(g, now, fx))
            change_advance(g, now, fx);
        return;
    case REQUEST_SCHEMA:
        sending_finish(g, fx);
        return;
    case REQUEST_SEGMENTS:
    case REQUEST_TRAITS:
        rc = fold_segments(g);
        break;
    case REQUEST_AUTOMATIONS:
    case REQUEST_AUTOMATION_CHECK:
        rc = automations_list(g);
        break;
    default:
        rc = plan_check(g);
        if (rc != ERR_OK)
            break;
        ask_shards(g, now, fx);
        return;
    }
    if (rc == ERR_OK)
        sending_finish(g, fx);
    else
        sending_fail(g, rc, fx);
}

/* Adopts the catalogue of shard 0. False: the gather has failed. */
static bool learn(struct gather *g, const struct reply *r, struct gather_effects *fx)
{
    struct catalogue *next = NULL;
    if (r->content.len == 0 && g->catalogue && r->catalogue == g->catalogue->version)
        return true;
    enum error_code rc = catalogue_decode(r->content, g->schema, g->catalogue, &next, &g->err);
    if (rc != ERR_OK) {
        sending_fail(g, rc == ERR_NOMEM || rc == ERR_MISMATCH ? rc : ERR_INTERNAL, fx);
        return false;
    }
    catalogue_drop(g->catalogue);
    g->catalogue = next;
    if (next->schema)
        g->schema = schema_version_schema(next->schema);
    struct gather_effect *e = sending_add_effect(fx);
    e->kind = GATHER_LEARN;
    e->catalogue = next;
    return true;
}

/* --- starting --- */

/* Starts a query that names segments, with the cached catalogue if that suffices. */
static void start(struct gather *g, msec_t now, struct gather_effects *fx)
{
    if (g->type == REQUEST_TYPE_END || g->campaign ||
        request_is(g->type, REQUEST_IS_ON_CATALOGUE | REQUEST_IS_OF_MODELS)) {
        fetch(g, now, fx);
        return;
    }
    enum error_code rc = g->query || gather_is_paged(g) ? plan_check(g) : ERR_OK;
    bool may_be_old = g->names_segments && (rc != ERR_OK || !g->catalogue);
    if (may_be_old)
        fetch(g, now, fx);
    else if (rc != ERR_OK)
        sending_fail(g, rc, fx);
    else
        ask_shards(g, now, fx);
}

static struct gather *gather_open(const struct gather_start *s)
{
    struct gather *g = calloc(1, sizeof *g);
    if (!g)
        return NULL;
    g->schema = s->schema;
    g->grant = grant_keep(s->grant);
    g->node_of_shard = s->node_of_shard;
    g->stale_ok = s->request && s->request->stale_ok;
    g->type = s->request ? s->request->type : REQUEST_TYPE_END;
    g->listing = gather_has_listings(g) && !g->stale_ok ? s->listing : 0;
    g->is_new = g->listing != 0;
    g->n_shards = s->n_shards;
    g->map = s->map;
    g->deadline_ms = s->deadline_ms;
    g->fetch_from = s->fetch_from;
    g->versions = s->versions;
    g->answer.map_epoch = s->map_epoch;
    g->generation = generation_of_epoch(s->map_epoch);
    g->catalogue = s->catalogue ? catalogue_keep(s->catalogue) : NULL;
    if (g->catalogue && g->catalogue->schema)
        g->schema = schema_version_schema(g->catalogue->schema);
    g->parts = arena_zalloc(&g->arena, g->n_shards * sizeof *g->parts);
    if (g->parts)
        return g;
    gather_free(g);
    return NULL;
}

struct gather *gather_new(const struct gather_start *s, msec_t now, struct gather_effects *fx)
{
    struct gather *g = gather_open(s);
    if (!g)
        return NULL;
    g->began_ms = now;
    enum error_code rc = s->request ? plan_command(g, s) : ERR_OK;
    if (rc == ERR_OK && !fold_prepare(g))
        rc = error_set(&g->err, ERR_NOMEM, "answer");
    if (rc == ERR_OK)
        start(g, now, fx);
    else
        sending_fail(g, rc, fx);
    return g;
}

void gather_free(struct gather *g)
{
    if (!g)
        return;
    catalogue_drop(g->catalogue);
    schema_version_drop(g->replaced);
    grant_drop(g->grant);
    tables_close(g);
    buf_free(&g->sync_content);
    arena_close(&g->arena);
    free(g->answer.groups);
    free(g->answer.findings);
    free(g);
}

/* --- splits --- */

/* The parts keep their numbers of calls, so that no earlier reply fits a later command. */
static bool widen(struct gather *g, shard_id n_shards)
{
    struct part *parts = arena_zalloc(&g->arena, n_shards * sizeof *parts);
    if (!parts)
        return false;
    memcpy(parts, g->parts, g->n_shards * sizeof *parts);
    g->parts = parts;
    g->n_shards = n_shards;
    return fold_prepare(g);
}

void gather_follow_layout(struct gather *g, shard_id n_shards, msec_t now,
                          struct gather_effects *fx)
{
    if (g->done || n_shards <= g->n_shards)
        return;
    if (!widen(g, n_shards)) {
        sending_fail_with(g, ERR_NOMEM, "answer", fx);
        return;
    }
    bool is_of_all =
        (g->phase == PHASE_ASKING || g->phase == PHASE_SETTLING) && !gather_is_of_one_shard(g);
    if (is_of_all && (g->query || gather_is_paged(g)) && plan_check(g) != ERR_OK) {
        sending_fail(g, g->err.code, fx);
        return;
    }
    if (g->listing && g->given_cursor.len == 0) { /* no client has seen a page of it */
        g->is_new = true;
        g->again_ms = 0;
        plan_new_listing(g);
    }
    if (is_of_all && g->query) /* it gets its time for rounds and holds again */
        g->began_ms = now;
    if (is_of_all)
        ask_shards(g, now, fx);
    else if (g->phase == PHASE_PINNING)
        pin(g, now, fx);
    else if (g->phase == PHASE_CARRYING)
        change_carry(g, now, fx);
}

/* --- replies --- */

/* The rounds of a narrowed report share the time that is left. */
static void ask_anew(struct gather *g, msec_t now, struct gather_effects *fx)
{
    g->began_ms = now;
    ask_shards(g, now, fx);
}

/* Continues the page in this shard or the next, or ends it. */
static void next_page(struct gather *g, const struct reply *r, msec_t now,
                      struct gather_effects *fx)
{
    struct response *a = &g->answer;
    size_t have = a->n_members + a->n_lines + a->n_rows;
    if (pages_advance(g, r->cursor) != ERR_OK) {
        sending_fail(g, g->err.code, fx);
    } else if (pages_are_done(&g->pages)) {
        sending_finish(g, fx);
    } else if (have >= g->wanted || (g->type == REQUEST_EXPORT && have > 0)) {
        a->cursor = pages_cursor(g);
        sending_finish(g, fx);
    } else {
        g->command.limit = g->wanted - (uint32_t)have;
        sending_ask(g, g->at, PART_ASKED, now, fx);
    }
}

/* A decoder drops the fields that a command's row does not name, so the shard must confirm the
 * scope. A shard that only keeps a listing shows nobody. */
static bool has_missed_scope(const struct gather *g, shard_id shard, const struct reply *r)
{
    if (!grant_is_scoped(g->grant) || request_is(g->type, REQUEST_IS_ABOUT_CLUSTER) ||
        (g->listing && !g->is_new && shard != g->at))
        return false;
    return r->within != within_digest(grant_within(g->grant));
}

static void take_answer(struct gather *g, shard_id shard, const struct reply *r, msec_t now,
                        struct gather_effects *fx)
{
    g->parts[shard].state = PART_ANSWERED;
    g->n_answered++;
    if (g->campaign || request_is(g->type, REQUEST_IS_OF_MODELS)) {
        if ((g->campaign ? campaigns_take : models_take)(g, r, now, fx))
            fetch(g, now, fx);
        return;
    }
    if (has_missed_scope(g, shard, r)) {
        sending_fail_with(g, ERR_INTERNAL, "a shard has not applied the scope", fx);
        return;
    }
    if (g->search) {
        take_matches(g, shard, r, now, fx);
        return;
    }
    if (g->is_new) {
        take_held(g, r, now, fx);
        return;
    }
    if (g->listing && shard != g->at) /* it keeps the listing */
        return;
    bool had_figures = g->activity != NULL;
    enum error_code rc = fold_reply(g, shard, r);
    if (rc == ERR_TOO_LARGE && tables_narrow(g))
        ask_anew(g, now, fx);
    else if (rc != ERR_OK)
        sending_fail(g, rc, fx);
    else if (g->activity)
        name_channels(g, !had_figures, now, fx);
    else if (gather_is_paged(g))
        next_page(g, r, now, fx);
    else if (g->n_answered == g->n_shards && gather_is_of_table(g))
        end_round(g, now, fx);
    else if (g->n_answered == g->n_shards || gather_is_of_one_shard(g))
        finish_counts(g, now, fx);
}

/* The shard's catalogue version differs from the query's. */
static void on_other_version(struct gather *g, shard_id shard, uint64_t version, msec_t now,
                             struct gather_effects *fx)
{
    if (!g->catalogue || version > g->catalogue->version || shard == AUTHORITY) {
        fetch(g, now, fx);
        return;
    }
    sending_fill_sync(g);
    sending_ask(g, shard, PART_BEHIND, now, fx);
}

static void reply_asking(struct gather *g, shard_id shard, const struct reply *r, msec_t now,
                         struct gather_effects *fx)
{
    if (r->status == REPLY_STALE)
        g->stale_ok =
            false; /* an outdated shard is synced, which takes effect at once only at its leader */
    if (r->status == REPLY_STALE)
        on_other_version(g, shard, r->catalogue, now, fx);
    else if (g->parts[shard].state != PART_BEHIND)
        take_answer(g, shard, r, now, fx);
    else if (r->catalogue > g->catalogue->version)
        fetch(g, now, fx);
    else
        sending_ask(g, shard, PART_ASKED, now, fx);
}

static void take_version(struct gather *g, shard_id shard, const struct reply *r, msec_t now,
                         struct gather_effects *fx)
{
    g->parts[shard].state = PART_ANSWERED;
    g->tables = g->tables ? min_u64(g->tables, r->tables + 1) : r->tables + 1;
    if (++g->n_answered == g->n_shards)
        ask_shards(g, now, fx);
}

static void fail_as_reply(struct gather *g, const struct reply *r, struct gather_effects *fx)
{
    char text[sizeof g->err.msg];
    (void)snprintf(text, sizeof text, "%.*s",
                   (int)(r->text.len < sizeof text ? r->text.len : sizeof text - 1),
                   r->text.len ? (const char *)r->text.data : "");
    if (grant_hides(g->grant) && clause_find(bytes_of_str(text), CODE(row_name_for_key), NULL))
        (void)snprintf(text, sizeof text, "%s",
                       CODED(row_name_in_condition,
                             "a condition has the name of a table's row; write its key"));
    sending_fail_with(g, r->status == REPLY_ERROR ? r->error : ERR_INTERNAL, text, fx);
}

static void dispatch(struct gather *g, shard_id shard, const struct reply *r, msec_t now,
                     struct gather_effects *fx)
{
    switch (g->phase) {
    case PHASE_ASKING:
        reply_asking(g, shard, r, now, fx);
        break;
    case PHASE_PINNING:
        take_version(g, shard, r, now, fx);
        break;
    case PHASE_SETTLING:
        g->parts[shard].state = PART_ANSWERED;
        g->begun_later += r->stats ? r->stats->crossings.begun : 0;
        if (++g->n_answered == g->n_shards)
            settled(g, bound_of(g), now, fx);
        break;
    case PHASE_FETCHING:
        if (learn(g, r, fx))
            on_catalogue(g, now, fx);
        break;
    case PHASE_CHANGING:
        if (learn(g, r, fx))
            change_advance(g, now, fx);
        break;
    case PHASE_CARRYING:
        g->parts[shard].state = PART_ANSWERED;
        if (++g->n_answered == g->n_shards)
            sending_finish(g, fx);
        break;
    }
}

void gather_reply(struct gather *g, shard_id shard, uint32_t call, const struct reply *reply,
                  msec_t now, struct gather_effects *fx)
{
    if (g->done || shard >= g->n_shards)
        return;
    struct part *p = &g->parts[shard];
    if ((p->state != PART_ASKED && p->state != PART_BEHIND) || p->call != call)
        return;
    if (reply->is_rerouted) {
        sending_send(g, shard, now, fx);
        return;
    }
    bool later = reply->status == REPLY_WRONG_SHARD ||
                 (reply->status == REPLY_ERROR && error_is_retryable(reply->error));
    if (later) {
        sending_repeat_soon(g, p, now);
        return;
    }
    bool stale = reply->status == REPLY_STALE && reply->catalogue != 0;
    bool stale_here =
        stale && ((g->phase == PHASE_ASKING && g->query) || g->phase == PHASE_CHANGING);
    bool looks_on = reply->status == REPLY_BUSY && g->type == REQUEST_CHECK;
    if (reply->status == REPLY_OK || stale_here || looks_on)
        dispatch(g, shard, reply, now, fx);
    else if (reply->status == REPLY_ERROR && reply->error == ERR_TOO_LARGE && tables_narrow(g))
        ask_anew(g, now, fx);
    else
        fail_as_reply(g, reply, fx);
}

/* --- time --- */

static void list_pending(struct gather *g)
{
    for (shard_id i = 0; i < g->n_shards; i++) {
        if (g->parts[i].state != PART_ANSWERED)
            g->answer.pending[g->answer.n_pending++] = i;
    }
}

/* The cached catalogue lacks a word of the query, which is far more often misspelt than new. */
static bool is_checking_word(const struct gather *g)
{
    return g->phase == PHASE_FETCHING && g->has_unknown_word && g->err.code != ERR_OK;
}

static void give_up(struct gather *g, msec_t now, struct gather_effects *fx)
{
    bool status = g->type == REQUEST_STATS;
    if (g->phase == PHASE_CARRYING) {
        list_pending(g);
        sending_finish(g, fx);
        return;
    }
    if (g->phase == PHASE_PINNING && g->n_answered > 0) {
        ask_shards(g, now, fx);
        return;
    }
    if (g->phase == PHASE_SETTLING) { /* the error bound never exceeds the total */
        settled(g, g->answer.population + g->held, now, fx);
        return;
    }
    if (g->phase == PHASE_FETCHING && g->err.code != ERR_OK) { /* by the cached catalogue */
        (void)error_wrap(&g->err,
                         CODED(definitions_unavailable,
                               "shard 0, which may have newer definitions, does not answer"));
        sending_fail(g, is_checking_word(g) ? g->err.code : ERR_TIMEOUT, fx);
        return;
    }
    if (g->phase != PHASE_ASKING && g->phase != PHASE_PINNING) {
        sending_fail_with(g, ERR_TIMEOUT,
                          CODED(schema_unavailable,
                                "shard 0, which keeps schema and saved segments, does not answer"),
                          fx);
        return;
    }
    if (g->n_answered == 0 && !status) {
        sending_fail_with(g, ERR_TIMEOUT,
                          CODED(no_shard_answered, "no shard answered within the deadline"), fx);
        return;
    }
    if (g->is_new) {
        sending_fail_with(
            g, ERR_TIMEOUT,
            CODED(listing_needs_all_shards, "not every shard answered, and a listing needs all"),
            fx);
        return;
    }
    if (g->table.is_later_round) {
        sending_fail_with(g, ERR_TIMEOUT, tables_timeout_text(g), fx);
        return;
    }
    g->answer.partial = true;
    if (g->search) {
        end_search(g, fx);
        return;
    }
    if (g->activity) {
        end_activity(g, fx);
        return;
    }
    if (gather_is_of_table(g)) {
        end_round(g, now, fx);
        return;
    }
    if (gather_is_paged(g)) /* the next page starts with the shard that is missing */
        g->answer.cursor = pages_cursor(g);
    sending_finish(g, fx);
}

static msec_t end_ms(const struct gather *g)
{
    msec_t end = g->deadline_ms - GATHER_MARGIN_MS;
    bool is_first_round = g->phase == PHASE_ASKING && !g->table.is_later_round;
    if (is_first_round && g->n_answered > 0 && tables_have_rounds(g)) /* leaves time for those */
        return g->began_ms + (end - g->began_ms) / 2;
    if (is_checking_word(g) && g->began_ms + GATHER_WORD_MS < end)
        return g->began_ms + GATHER_WORD_MS;
    if (g->phase == PHASE_PINNING && g->n_answered > 0)
        return min_i64(end, g->pin_until_ms);
    if (g->phase == PHASE_CARRYING && g->carry_until_ms < end)
        return g->carry_until_ms;
    return g->phase == PHASE_SETTLING && g->settle_until_ms < end ? g->settle_until_ms : end;
}

void gather_tick(struct gather *g, msec_t now, struct gather_effects *fx)
{
    if (g->done)
        return;
    if (now >= end_ms(g)) {
        give_up(g, now, fx);
        return;
    }
    if (g->again_ms && now >= g->again_ms) {
        g->again_ms = 0;
        ask_shards(g, now, fx);
        return;
    }
    sending_repeat(g, now, fx);
}

msec_t gather_wake_ms(const struct gather *g)
{
    if (g->done)
        return INT64_MAX;
    msec_t wake = end_ms(g);
    if (g->again_ms && g->again_ms < wake)
        wake = g->again_ms;
    return g->resend_ms < wake ? g->resend_ms : wake;
}
