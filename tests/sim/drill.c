#include "drill.h"

#include "imports.h"
#include "undos.h"
#include "wishes.h"

#include <machine_internal.h>
#include <points.h>
#include <proto/imports.h>

#include <inttypes.h>

/* What a preview adds up. */
static const struct {
    const char *event, *field, *counter;
} AMOUNTS[] = {{"", "", "points"},      {"", "", "cash"},  {"", "", "coins"},
               {"", "", "miles"},       {"order", "", ""}, {"visit", "", ""},
               {"order", "amount", ""}, {"sale", "", ""},  {"sale", "amount", ""}};
enum { N_AMOUNTS = sizeof AMOUNTS / sizeof *AMOUNTS };

struct figures {
    int64_t amounts[N_AMOUNTS], pending[N_AMOUNTS];
    uint64_t tags[MESSAGES_MAX / 64];
    uint32_t withdrawn;
};

struct drill {
    uint32_t import; /* whose preview is awaited, or compared; 0: none */
    const Oneid__V1__UndoFigures *preview;
    Oneid__V1__UndoFigures result;
    int64_t amounts[N_AMOUNTS];
    struct figures *before; /* by ghost */
    size_t n_before;
    int64_t days; /* see sum_of_days */
};

/* --- the preview --- */

static struct bytes view_of(struct world *w, const struct ghost *g)
{
    struct machine *m = w->shards[g->shard].machine;
    struct profile p;

    if (!profile_load(m, g->id, &p))
        return bytes_of(NULL, 0);
    profile_load_view(m, &p);
    return p.view;
}

static int64_t amount_in(struct world *w, const struct ghost *g, struct bytes view, size_t i)
{
    struct machine *m = w->shards[g->shard].machine;
    const struct schema_trait *t =
        schema_trait_by_name(machine_schema(m), bytes_of_str(AMOUNTS[i].counter));
    uint8_t field[sizeof(name_id)];
    struct fact f;

    if (t)
        return lots_trait(m, view, t).number;
    bytes_store_u32(field, name_id_of(NAME_FIELD, bytes_of_str(AMOUNTS[i].field)));
    return facts_find(view, FACT_TOTAL, name_id_of(NAME_EVENT, bytes_of_str(AMOUNTS[i].event)),
                      bytes_of(field, AMOUNTS[i].field[0] ? sizeof field : 0), &f)
               ? f.number
               : 0;
}

static int64_t pending_in(const struct world *w, const struct ghost *g, size_t i)
{
    struct basket b;

    for (enum sale_counter c = 0; c < SALE_COUNTERS && w->plan.has_programme; c++) {
        if (strcmp(AMOUNTS[i].counter, shop_counter(c)) != 0)
            continue;
        till_fill(w, g, &b);
        return basket_pending(w, &b, c, machine_today(w->shards[g->shard].machine));
    }
    return 0;
}

/* Other checks compare the view with the messages. */
static struct figures figures_of(struct world *w, const struct ghost *g)
{
    struct bytes view = view_of(w, g);
    struct figures f = {.withdrawn = wishes_withdrawn(w, g)};

    for (size_t i = 0; i < N_AMOUNTS; i++) {
        f.amounts[i] = amount_in(w, g, view, i);
        f.pending[i] = pending_in(w, g, i);
    }
    for (uint32_t k = 0; k < w->plan.n_messages; k++)
        f.tags[w->messages[k].first / 64] |=
            (uint64_t)(people_owns(w, g, k) && !w->messages[k].withdraws)
            << w->messages[k].first % 64;
    return f;
}

void drill_on_preview(struct world *w, uint32_t import, const struct response *a)
{
    struct drill *d = w->drill;
    struct error err;

    if (!d || d->import != import || d->preview)
        return;
    w->imports[import].cursor = arena_copy(&w->arena, a->cursor);
    if (a->cursor.len == 0)
        d->preview =
            generated_unpack(&oneid__v1__undo_figures__descriptor, a->rows, &w->arena, &err);
}

void drill_on_spares(struct world *w, size_t n)
{
    if (w->drill)
        w->drill->result.copies += n;
}

void drill_on_undone(struct world *w, const struct ghost *was, const struct undo_tally *t)
{
    struct drill *d = w->drill;

    if (!d || (size_t)(was - w->ghosts) >= d->n_before)
        return;
    const struct figures *before = &d->before[was - w->ghosts];
    d->result.people++;
    d->result.people_gone += t->n_parts == 0;
    d->result.people_parted += t->n_parts > 1 ? t->n_parts - 1 : 0;
    uint32_t lost = before->withdrawn;
    d->result.identities += t->identities;
    d->result.links += t->links;
    for (size_t i = 0; i < N_AMOUNTS; i++)
        d->amounts[i] += before->amounts[i] + before->pending[i];
    for (size_t p = 0; p < t->n_parts; p++) {
        struct figures after = figures_of(w, t->parts[p]);
        bool is_overdrawn = false;
        for (size_t i = 0; i < N_AMOUNTS; i++) {
            d->amounts[i] -= after.amounts[i] + after.pending[i];
            is_overdrawn |=
                AMOUNTS[i].counter[0] && after.amounts[i] < 0 && before->amounts[i] >= 0;
        }
        lost &= ~after.withdrawn;
        d->result.overdrawn += is_overdrawn;
        d->result.people_changed +=
            t->n_parts == 1 && (memcmp(after.tags, before->tags, sizeof after.tags) != 0 ||
                                after.withdrawn != before->withdrawn);
    }
    d->result.lost_withdrawals += lost != 0;
}

static void expect(struct world *w, const char *what, int64_t previewed, int64_t result)
{
    if (previewed != result)
        world_fail(w, "the preview has %s %" PRId64 ", and the undo %" PRId64 " (U6)", what,
                   previewed, result);
}

static bool is_named(ProtobufCBinaryData name, const char *text)
{
    return bytes_equal(bytes_of_binary(name), bytes_of_str(text));
}

/* A quiet shard may begin a day late. Miles then expire between the preview and the undo. */
static int64_t sum_of_days(const struct world *w)
{
    int64_t sum = 0;

    for (uint32_t s = 0; s < w->n_shards; s++)
        sum += machine_today(w->shards[s].machine);
    return sum;
}

static void compare_preview(struct world *w, const struct drill *d)
{
#define EXPECT(name) expect(w, #name, (int64_t)d->preview->name, (int64_t)d->result.name)
    EXPECT(people);
    EXPECT(people_gone);
    EXPECT(people_parted);
    EXPECT(people_changed);
    EXPECT(identities);
    EXPECT(links);
    EXPECT(copies);
    EXPECT(overdrawn);
    EXPECT(lost_withdrawals);
#undef EXPECT
    for (size_t i = 0; i < N_AMOUNTS; i++) {
        int64_t previewed = 0;
        for (size_t k = 0; k < d->preview->n_amounts; k++) {
            const Oneid__V1__UndoAmount *a = d->preview->amounts[k];
            if (is_named(a->event, AMOUNTS[i].event) && is_named(a->field, AMOUNTS[i].field) &&
                is_named(a->counter, AMOUNTS[i].counter))
                previewed += a->amount;
        }
        expect(w, AMOUNTS[i].counter[0] ? AMOUNTS[i].counter : AMOUNTS[i].event, previewed,
               d->amounts[i]);
    }
    w->seen.lost_withdrawals += d->result.lost_withdrawals;
    w->seen.previews += d->result.people > 0;
}

/* False: the import had outlived its days. */
static bool preview_and_undo(struct world *w, uint32_t import)
{
    enum { PAGES_MAX = 10 };
    struct drill *d = w->drill;

    *d = (struct drill){.import = import, .n_before = w->n_ghosts, .days = sum_of_days(w)};
    d->before = world_alloc(w, w->n_ghosts * sizeof *d->before);
    for (size_t i = 0; i < w->n_ghosts; i++) {
        if (ghost_is_person(w, &w->ghosts[i]))
            d->before[i] = figures_of(w, &w->ghosts[i]);
    }
    for (int i = 0; i < PAGES_MAX && !d->preview && !w->failed; i++) {
        imports_ask(w, import, IMPORT_PREVIEW);
        world_await_rest(w);
    }
    w->imports[import].wants_undo = true;
    w->imports[import].undo_ms = w->now;
    imports_visit(w, import);
    world_await_rest(w);
    if (imports_closed_at(w, w->shards[0].machine) >> import & 1)
        return false;
    if (!d->preview)
        world_fail(w, "a preview does not end (U6)");
    else if (!imports_are_done(w))
        world_fail(w, "an undo does not end (U7)");
    else if (d->days == sum_of_days(w))
        compare_preview(w, d);
    return true;
}

/* --- importing again --- */

struct snapshot {
    id_set person[IDS_MAX]; /* the identities of each one's holder */
    struct bytes view[IDS_MAX];
    uint64_t exceptions;
};

static struct snapshot take_snapshot(struct world *w)
{
    struct snapshot s = {.exceptions = w->seen.displaced + w->seen.retried_links +
                                       w->seen.cut_devices + w->seen.retirements +
                                       w->seen.discards};

    for (uint32_t id = 0; id < w->plan.n_ids; id++) {
        const struct ghost *g = people_of_identity(w, id);
        s.person[id] = g ? g->ids : 0;
        s.view[id] = g ? arena_copy(&w->arena, view_of(w, g)) : bytes_of(NULL, 0);
    }
    return s;
}

struct comparing {
    struct world *world;
    const char *what;
    uint32_t id;
    bool has_gained_cover, has_new_receipts;
};

/* A record with miles gives the book a cover for good, which pays the negative lots that an unlink
 * or an earlier undo has left. */
static bool has_gained_cover(const struct world *w, struct bytes was, struct bytes is)
{
    for (const struct message *m = w->messages; m < w->messages + w->plan.n_messages; m++) {
        if (m->import == IMPORT_OF_DRILL && m->sale && m->key[0] &&
            (m->sale->says.earned[MILES] || w->plan.has_programme))
            return basket_has_negative_lot(was) && !basket_has_negative_lot(is);
    }
    return false;
}

/* No answer tells such a total of 0 from none. */
static bool is_total_of_reversals(const struct fact *f)
{
    name_id sale = name_id_of(NAME_EVENT, bytes_of_str("sale"));

    return f->kind == FACT_TOTAL && (f->name == schema_reversal_id(sale, REVERSAL_REFUND) ||
                                     f->name == schema_reversal_id(sale, REVERSAL_VOID));
}

static void on_difference(void *ctx, const struct fact *was, const struct fact *is)
{
    const struct comparing *c = ctx;

    if ((is ? is : was)->kind == FACT_LOT && (is ? is->number : 0) == (was ? was->number : 0))
        return; /* an empty lot */
    if ((is ? is : was)->kind == FACT_LOT && c->has_gained_cover)
        return;
    if ((is ? is : was)->kind == FACT_PENDING &&
        ((is ? is->number : 0) == (was ? was->number : 0) ||
         pending_first_day(is ? is : was) <= world_wall(c->world) / MSEC_PER_DAY))
        return; /* it holds nothing back */
    if (was && !is && was->number == 0 && is_total_of_reversals(was))
        return;
    if (c->has_new_receipts &&
        ((is ? is : was)->kind == FACT_STATEMENT || (was && is && is->kind == FACT_CONSENT)))
        return; /* wishes.c judges them */
    world_fail(c->world,
               "after %s, %s has a fact of kind %d with %" PRId64 ", not %" PRId64 " (U5)", c->what,
               c->world->ids[c->id].text, (int)(is ? is : was)->kind, is ? is->number : 0,
               was ? was->number : 0);
}

/* False: an exception lies between the two. */
static bool compare(struct world *w, const struct snapshot *was, const char *what)
{
    struct snapshot is = take_snapshot(w);
    bool are_lots_equal = true;

    for (uint32_t id = 0; id < w->plan.n_ids && is.exceptions == was->exceptions; id++) {
        struct comparing c = {w, what, id, has_gained_cover(w, was->view[id], is.view[id]),
                              w->imports[IMPORT_OF_DRILL + 1].id != 0};
        are_lots_equal = are_lots_equal && !c.has_gained_cover;
        if (is.person[id] != was->person[id])
            world_fail(w, "after %s, %s has other identities (U5)", what, w->ids[id].text);
        facts_diff(was->view[id], is.view[id], on_difference, &c);
    }
    return is.exceptions == was->exceptions && are_lots_equal;
}

/* Row by row, so that both imports have one order. */
static void import_rows(struct world *w, uint32_t import)
{
    w->imports[import].token = import;
    imports_visit(w, import);
    world_await_rest(w);
    for (uint32_t k = 0; k < w->plan.n_messages && w->imports[import].id && !w->failed; k++) {
        if (w->messages[k].import != import)
            continue;
        w->messages[k].attempts = 1; /* it is no longer held */
        client_send(w, k);
        world_await_rest(w);
    }
}

/* The same rows, as messages that were never sent. */
static void hand_rows_on(struct world *w)
{
    for (struct message *m = w->messages; m < w->messages + w->plan.n_messages; m++) {
        if (m->import != IMPORT_OF_DRILL)
            continue;
        undos_forget(w, (uint32_t)(m - w->messages));
        m->import++;
        m->acked = m->is_twin = m->was_undone = false;
        m->attempts = 0;
        m->request.len = 0;
    }
}

/* People keep the message ids that the import has brought them from others, or from barriers. */
static bool may_meet_kept_ids(const struct world *w)
{
    const struct message *end = w->messages + w->plan.n_messages;
    bool has_copy = false;

    for (const struct message *m = w->messages; m < end; m++) {
        for (const struct message *o = w->messages; o < end && m->import == IMPORT_OF_DRILL; o++)
            has_copy |= o->import != m->import && strcmp(o->text, m->text) == 0;
    }
    return has_copy && w->drill->result.links > 0;
}

static void import_twice(struct world *w)
{
    struct snapshot before = take_snapshot(w);

    import_rows(w, IMPORT_OF_DRILL);
    if (!w->imports[IMPORT_OF_DRILL].id || w->failed)
        return;
    struct snapshot once = take_snapshot(w);
    if (!preview_and_undo(w, IMPORT_OF_DRILL) || w->failed || !compare(w, &before, "an undo") ||
        w->plan.restores)
        return;
    bool is_exempt = may_meet_kept_ids(w);
    hand_rows_on(w);
    import_rows(w, IMPORT_OF_DRILL + 1);
    w->seen.second_imports += !w->failed && !is_exempt && compare(w, &once, "a second import");
}

void drill_run(struct world *w)
{
    const struct machine *m = w->shards[0].machine;

    if (!w->plan.has_drill || w->failed)
        return;
    w->drill = world_alloc(w, sizeof *w->drill);
    for (uint32_t i = 1; i <= w->plan.n_imports && !w->failed; i++) {
        bool is_decided = (imports_undone_at(w, m) | imports_closed_at(w, m)) >> i & 1;
        if (w->imports[i].id && !is_decided && world_chance(w, 700))
            (void)preview_and_undo(w, i);
    }
    if (!w->failed)
        import_twice(w);
    w->drill = NULL;
}
