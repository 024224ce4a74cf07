#include "saga_internal.h"

#include <assert.h>
#include <string.h>

/* Cleans up one shard: abandoned merges, and tombstones that nothing points to. A tombstone may be
 * dropped when every identity it ever held has a newer index entry, and no profile it absorbed is
 * still merging. (Without the tombstone's `absorbed` list, such a profile could become LIVE again.)
 * A tombstone has only digests. The sweep follows each to its holder, which knows the value, and
 * repairs the index entry. */

static struct sweep_row *row_of(struct sweep *w)
{
    assert(w->row < w->n_rows);
    return &w->rows[w->row];
}

void sweep_start(struct saga *s, const struct saga_sweep *in)
{
    struct sweep *w = &s->u.sweep;
    struct command *c = saga_command(s, COMMAND_SWEEP, 0);

    *w = (struct sweep){.in = *in};
    saga_move(s, STATE_SWEEP_ASK);
    c->limit = in->limit;
    c->age_ms = in->age_ms;
    saga_send(s, CALL_SWEEP, 0, in->slot, c);
}

static void copy_row(struct saga *s, struct sweep_row *to, const struct sweep_row *from)
{
    *to = *from;
    to->ids = saga_alloc(s, from->n_ids * sizeof *to->ids);
    for (size_t i = 0; i < from->n_ids; i++) {
        to->ids[i].id = saga_copy_identity(s, from->ids[i].id);
        to->ids[i].version = from->ids[i].version;
    }
    to->absorbed = saga_alloc(s, from->n_absorbed * sizeof *to->absorbed);
    if (from->n_absorbed)
        memcpy(to->absorbed, from->absorbed, from->n_absorbed * sizeof *to->absorbed);
}

static void keep_rows(struct saga *s, const struct reply *r)
{
    struct sweep *w = &s->u.sweep;

    w->rows = saga_alloc(s, r->n_sweeps * sizeof *w->rows);
    w->n_rows = r->n_sweeps;
    /* Starts at a random row, so that a stuck row does not starve the others. */
    size_t first = rng_below(&s->rng, r->n_sweeps);
    for (size_t i = 0; i < r->n_sweeps; i++)
        copy_row(s, &w->rows[i], &r->sweeps[(first + i) % r->n_sweeps]);
}

/* --- CHECK: items of a row are its absorbed profiles, then its identities --- */

static size_t items_of(const struct sweep_row *row)
{
    return row->n_absorbed + row->n_ids;
}

static void send_check(struct saga *s, size_t item)
{
    struct sweep *w = &s->u.sweep;
    const struct sweep_row *row = row_of(w);
    size_t i = item - row->n_absorbed;
    struct command *c =
        saga_command(s, COMMAND_LOCATE, item < row->n_absorbed ? row->absorbed[item] : w->where[i]);

    if (item >= row->n_absorbed) {
        c->ids = &row->ids[i].id;
        c->n_ids = 1;
    }
    saga_send(s, CALL_ROW, (uint32_t)item, slot_of_one_id(c->profile), c);
}

static void pump_checks(struct saga *s)
{
    struct sweep *w = &s->u.sweep;

    while (w->sent < items_of(row_of(w)) && saga_has_room(s, 1))
        send_check(s, w->sent++);
}

static void on_check(struct saga *s, size_t item, const struct reply *r)
{
    struct sweep *w = &s->u.sweep;
    const struct sweep_row *row = row_of(w);
    size_t i = item - row->n_absorbed;

    if (item < row->n_absorbed) {
        if (r->status == REPLY_MERGING)
            w->help = row->absorbed[item];
    } else if (r->status == REPLY_GOTO &&
               !hop_exceeds_limit(&w->hops[i], w->where[i], r->profile)) {
        w->where[i] = r->profile;
        send_check(s, item);
    } else if (r->status == REPLY_HERE && r->n_holders == 1 && r->version > row->ids[i].version) {
        w->found[i] = (struct holder){saga_copy_identity(s, r->holders[0].id), r->version};
    } else if (r->status == REPLY_ABSENT || r->status == REPLY_ERASED) {
        w->where[i] = 0; /* a later holder was dropped, so the index is past it */
    } else if (r->status == REPLY_MERGING || r->status == REPLY_ERASING) {
        w->help = w->where[i];
    } else {
        w->give_up = true;
    }
}

/* --- FIX --- */

static void pump_fixes(struct saga *s)
{
    struct sweep *w = &s->u.sweep;

    for (; w->sent < row_of(w)->n_ids && saga_has_room(s, 1); w->sent++) {
        struct command *c;
        if (!w->where[w->sent])
            continue;
        assert(w->found[w->sent].version > row_of(w)->ids[w->sent].version);
        c = saga_command(s, COMMAND_REPAIR, w->where[w->sent]);
        c->version = w->found[w->sent].version;
        c->ids = &w->found[w->sent].id;
        c->n_ids = 1;
        saga_send(s, CALL_ROW, (uint32_t)w->sent, slot_of_identity(c->ids[0]), c);
    }
}

/* --- from row to row --- */

static void begin_check(struct saga *s)
{
    struct sweep *w = &s->u.sweep;
    size_t n = row_of(w)->n_ids;

    saga_move(s, STATE_CHECK);
    w->sent = 0;
    w->give_up = false;
    w->help = 0;
    w->where = saga_alloc(s, n * sizeof *w->where);
    w->found = saga_alloc(s, n * sizeof *w->found);
    w->hops = saga_alloc(s, n * sizeof *w->hops);
    for (size_t i = 0; i < n; i++)
        w->where[i] = row_of(w)->profile;
    pump_checks(s);
}

static void next_row(struct saga *s)
{
    struct sweep *w = &s->u.sweep;

    for (w->row++; w->row < w->n_rows; w->row++) {
        const struct sweep_row *row = row_of(w);
        if (row->kind == SWEEP_MERGING) {
            help_start(s, row->profile);
            return;
        }
        if (row->kind == SWEEP_TOMBSTONE && items_of(row) > 0) {
            begin_check(s);
            return;
        }
    }
    s->answer = (struct saga_answer){.code = ERR_OK, .helped = w->helped, .dropped = w->dropped};
    saga_answer(s);
    saga_end(s);
}

static void drop(struct saga *s)
{
    struct sweep *w = &s->u.sweep;
    one_id profile = row_of(w)->profile;

    assert(row_of(w)->kind == SWEEP_TOMBSTONE && !w->give_up && !w->help);
    assert(w->sent == row_of(w)->n_ids && s->pending == 0); /* all index entries are repaired */
    saga_move(s, STATE_DROP);
    saga_send(s, CALL_ROW, 0, slot_of_one_id(profile), saga_command(s, COMMAND_DROP, profile));
}

static void after_check(struct saga *s)
{
    struct sweep *w = &s->u.sweep;

    assert(w->sent == items_of(row_of(w)));
    if (w->help) {
        help_start(s, w->help); /* a later sweep handles the row */
    } else if (w->give_up) {
        next_row(s);
    } else {
        saga_move(s, STATE_FIX);
        w->sent = 0;
        pump_fixes(s);
        if (s->pending == 0)
            drop(s);
    }
}

void sweep_on_reply(struct saga *s, const struct call *c, const struct reply *r)
{
    struct sweep *w = &s->u.sweep;

    if (s->state == STATE_SWEEP_ASK) {
        keep_rows(s, r);
        w->row = (size_t)-1;
    } else if (s->state == STATE_CHECK) {
        on_check(s, c->at, r);
        pump_checks(s);
    } else if (s->state == STATE_FIX) {
        pump_fixes(s);
    } else if (s->state == STATE_DROP) {
        w->dropped += r->status == REPLY_OK;
    }
}

void sweep_settle(struct saga *s)
{
    if (s->state == STATE_CHECK)
        after_check(s);
    else if (s->state == STATE_FIX)
        drop(s);
    else
        next_row(s);
}

void sweep_after_help(struct saga *s)
{
    struct sweep *w = &s->u.sweep;

    if (s->help.result == HELP_ABSORBED || s->help.result == HELP_ABORTED)
        w->helped++;
    next_row(s);
}
