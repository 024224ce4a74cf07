/* Keeps the list of the sales that have counted, and judges each answer to one. Which identity has
 * a sale is people.c's matter, and what it amounts to is sale.c's. The round of expiry chooses when
 * a record retires, so that alone is read from the books. Numbers in brackets are the invariants of
 * docs/internals/protocol.md. */
#include "imports.h"

#include "machine_internal.h"
#include "rewards.h"
#include "wishes.h"

#include <base/hash.h>

#include <inttypes.h>
#include <stdlib.h>

enum { GRACE_DAYS = 7, GHOSTS_MAX = 4096 };

struct item {
    const struct sale *sale; /* as the schema of the moment read it; NULL: it has not counted */
    int32_t received;        /* the day of the shard's log */
    bool is_retired;
    struct sale_outcome left; /* of a retired record, with the version that had won */
};

struct till {
    struct item entries[MESSAGES_MAX];
    const struct sale *spares[MESSAGES_MAX]; /* as the schema read them when they came */
    bool is_patch[MESSAGES_MAX];             /* as it has last reached a shard */
    uint64_t shorts[2 * MESSAGES_MAX];       /* hashes of refused spends, with and without a key */
    size_t n_shorts;
    int64_t debt[GHOSTS_MAX]; /* of miles, after the profile's last command */
    /* An unlink has left one. The person's first record with miles makes a lasting debt of it. */
    bool has_negative_lot[GHOSTS_MAX];
    bool has_seen_debt;
};

/* A person's messages of one key. */
struct pile {
    const struct sale *sales[MESSAGES_MAX];
    uint32_t messages[MESSAGES_MAX];
    size_t n;
    bool has_retired;
};

void till_open(struct world *w)
{
    w->till = world_alloc(w, sizeof *w->till);
}

bool till_has_seen_debt(const struct world *w)
{
    return w->till->has_seen_debt;
}

static void pile_add(struct pile *p, uint32_t message, const struct sale *s)
{
    p->messages[p->n] = message;
    p->sales[p->n++] = s;
}

static void pile_up(const struct world *w, const struct ghost *g, uint32_t key, struct pile *p)
{
    p->n = 0;
    p->has_retired = false;
    for (uint32_t k = 0; g && k < w->plan.n_messages; k++) {
        const struct item *e = &w->till->entries[k];
        if (!e->sale || e->sale->key != key || !people_owns(w, g, k))
            continue;
        pile_add(p, k, e->sale);
        p->has_retired = p->has_retired || e->is_retired;
    }
}

uint32_t till_keys(const struct world *w, const struct ghost *g)
{
    uint32_t keys = 0;
    struct pile p;

    for (uint32_t key = 1; key <= w->plan.n_keys; key++) {
        pile_up(w, g, key, &p);
        keys |= (uint32_t)(p.n > 0) << key;
    }
    return keys;
}

static void add_outcome(struct basket *b, struct sale_outcome o)
{
    if (o.counts)
        b->all[b->n++] = o;
    for (size_t i = 0; i < o.n_reversals; i++)
        b->reversals[b->n_reversals++] = o.reversals[i];
}

/* Versions that a merge brings to a retired record change nothing. */
void till_fill(const struct world *w, const struct ghost *g, struct basket *out)
{
    struct pile p;

    out->n = out->n_reversals = 0;
    for (uint32_t key = 0; key <= w->plan.n_keys; key++) {
        pile_up(w, g, key, &p);
        if (key && p.n && !p.has_retired)
            add_outcome(out, sale_outcome_of(p.sales, p.n));
        for (size_t i = 0; i < p.n; i++) {
            const struct item *e = &w->till->entries[p.messages[i]];
            if (!key || e->is_retired)
                add_outcome(out, key ? e->left : sale_outcome_of(&p.sales[i], 1));
        }
    }
}

/* --- retirement --- */

struct shelf {
    struct machine *machine;
    struct profile profile;
    struct book book;
};

/* False: the person has no book. */
static bool open_shelf(struct world *w, const struct ghost *g, struct shelf *s)
{
    s->machine = w->shards[g->shard].machine;
    if (!profile_load(s->machine, g->id, &s->profile) || !s->profile.rec.book)
        return false;
    overflow_fetch_ids(s->machine, &s->profile.rec);
    return book_open(s->machine, s->profile.rec.book, &s->book);
}

static uint64_t handle_of(const struct world *w, const struct shelf *s, uint32_t message)
{
    const struct record *r = &s->profile.rec;

    for (size_t i = 0; i < r->n_ids; i++) {
        if (identity_digest(r->ids[i].id) == people_owner_of(w, message))
            return r->ids[i].handle;
    }
    abort();
}

static bool is_marked(const struct world *w, struct shelf *s, uint32_t message)
{
    struct sheet sheet, like = {.kind = SHEET_IDLE};

    like.place.hash = sheet_hash(name_id_of(NAME_EVENT, bytes_of_str("sale")),
                                 bytes_of_str(w->messages[message].key));
    if (!book_get(&s->book, &like, &sheet))
        return false;
    for (size_t i = 0; i < sheet.n; i++) {
        if ((sheet.versions[i].v.flags & VERSION_IS_RETIRED) &&
            sheet.versions[i].owner == handle_of(w, s, message))
            return true;
    }
    return false;
}

/* Which of two equal copies keeps the totals is not promised: the machine takes the older handle.
 */
static uint32_t heir_of(const struct world *w, const struct shelf *s, const struct pile *p,
                        const struct sale *winner)
{
    uint32_t heir = MESSAGES_MAX;

    for (size_t i = 0; i < p->n; i++) {
        uint32_t k = p->messages[i];
        bool is_equal =
            p->sales[i] == winner || (winner->updated && p->sales[i]->content == winner->content &&
                                      sale_copy_rank(p->sales[i]) == sale_copy_rank(winner));
        if (is_equal && (heir == MESSAGES_MAX || handle_of(w, s, k) < handle_of(w, s, heir)))
            heir = k;
    }
    return heir;
}

static void retire(struct world *w, const struct shelf *s, const struct pile *p)
{
    const struct schema_event *sale =
        schema_event_by_name(machine_schema(s->machine), bytes_of_str("sale"));
    struct sale_outcome o = sale_outcome_of(p->sales, p->n);
    int32_t today = machine_today(s->machine);
    bool is_early = !p->has_retired && o.ts / MSEC_PER_DAY + sale->history_days > today;

    w->seen.retirements++;
    for (size_t i = 0; i < p->n; i++) {
        struct item *e = &w->till->entries[p->messages[i]];
        if (e->is_retired)
            continue;
        is_early = is_early || e->received + GRACE_DAYS > today;
        e->left = (struct sale_outcome){0};
    }
    for (size_t i = 0; i < o.n_reversals && !p->has_retired; i++)
        is_early = is_early || o.reversals[i].ts / MSEC_PER_DAY + SALE_KEEP_DAYS > today;
    if (is_early)
        world_fail(w, "%" PRIx64 " retires A%u too early (33)", s->profile.id, p->sales[0]->key);
    if (o.winner && !p->has_retired)
        w->till->entries[heir_of(w, s, p, o.winner)].left = o;
}

/* A merge may take the content that its loser had before a round. */
static void follow_retirements(struct world *w, const struct ghost *g, const struct command *c)
{
    struct shelf s;
    struct pile p;

    if (!g || !ghost_is_person(w, g) || !open_shelf(w, g, &s))
        return;
    w->seen.blocks += book_blocks(&s.book) > 0;
    for (uint32_t key = 1; key <= w->plan.n_keys; key++) {
        bool marks[MESSAGES_MAX] = {0}, retires = false;
        pile_up(w, g, key, &p);
        for (size_t i = 0; i < p.n; i++) {
            bool was = w->till->entries[p.messages[i]].is_retired;
            marks[i] = is_marked(w, &s, p.messages[i]);
            retires = retires || (marks[i] && !was);
            if (marks[i] != was && c->type != (was ? COMMAND_ABSORB : COMMAND_EXPIRE))
                world_fail(w, "A%u of %" PRIx64 " %s (33)", key, g->id,
                           was ? "is retired no more" : "retires outside a round");
        }
        if (retires)
            retire(w, &s, &p);
        for (size_t i = 0; i < p.n; i++)
            w->till->entries[p.messages[i]].is_retired = marks[i];
    }
}

/* A day of slack, and the schemas' differences in history_days. Sales that are received late are
 * left to chance. */
static bool has_outlived(const struct world *w, const struct sheet *s)
{
    int32_t today = (int32_t)(world_wall(w) / MSEC_PER_DAY);
    bool has_data = false;
    msec_t reversed = s->place.ts; /* it waits for its refunds and voids */

    for (size_t i = 0; i < s->n; i++) {
        const struct version *v = &s->versions[i].v;
        msec_t ts = v->flags & VERSION_IS_REFUND ? v->ts : v->updated / 1000;
        has_data = has_data || !(v->flags & VERSION_IS_RETIRED);
        if (!(v->flags & (VERSION_IS_REFUND | VERSION_IS_VOID)))
            continue;
        reversed = ts > reversed ? ts : reversed;
    }
    if (sheet_late_day(s) > reversed / MSEC_PER_DAY) /* ... and for its last entry */
        reversed = (msec_t)sheet_late_day(s) * MSEC_PER_DAY;
    return has_data && s->received + GRACE_DAYS < today &&
           reversed / MSEC_PER_DAY + w->plan.history_days + SCHEMAS_MAX + 1 < today;
}

bool till_is_retired(struct world *w)
{
    for (const struct ghost *g = w->ghosts; w->till && g < w->ghosts + w->n_ghosts; g++) {
        struct shelf s;
        struct sheet_head h;
        struct sheet sheet;
        if (!ghost_is_person(w, g) || !open_shelf(w, g, &s))
            continue;
        for (struct book_walk walk = book_newer_than(&s.book, NULL); book_next(&walk, &h);) {
            if (book_read(&s.book, &h, &sheet) && has_outlived(w, &sheet))
                return false;
        }
    }
    return true;
}

/* --- answers --- */

/* A sale at the person that has answered it. */
struct visit {
    const struct message *message;
    const struct sale *sale;
    const struct ghost *person; /* NULL: nobody */
    struct pile before;         /* empty for a plain sale */
    bool is_copy;               /* the person has a copy of this version */
    bool is_known;              /* ... which no undo can take from it */
    bool is_spare;
};

/* The first schema of some seeds knows no key and no lines. */
static const struct sale *as_read(struct world *w, uint32_t shard, const struct message *m)
{
    const struct sale *s = m->sale;
    const struct schema *schema = machine_schema(w->shards[shard].machine);
    struct sale *read = world_alloc(w, sizeof *read);

    if (!schema->has_records) {
        *read = (struct sale){.ts = s->ts, .says = s->says};
        memset(read->says.lines, 0, sizeof read->says.lines);
        return read;
    }
    *read = *s;
    read->is_patch = w->till->is_patch[m - w->messages];
    if (s->refund && s->updated && !sale_is_dated(s))
        read->ts = s->updated;
    if (w->plan.has_programme && !(s->says.earned[COINS] && s->says.earned[MILES]))
        read->edition = 1 + schema_event_by_name(schema, bytes_of_str("sale"))->history_days -
                        w->plan.history_days;
    return read;
}

/* A shard that knew of the closing may have sent it as a firm one. Only the book tells. */
static bool has_come_closed(struct world *w, const struct ghost *g, uint32_t message)
{
    const struct message *m = &w->messages[message];
    struct sheet sheet, like = {.kind = SHEET_IDLE};
    struct shelf s;

    like.place.hash =
        sheet_hash(name_id_of(NAME_EVENT, bytes_of_str("sale")), bytes_of_str(m->key));
    if (!(imports_closed_at(w, w->shards[0].machine) & sender_of(m)) || !open_shelf(w, g, &s) ||
        !book_get(&s.book, &like, &sheet))
        return false;
    for (const struct sheet_version *v = sheet.versions; v < sheet.versions + sheet.n; v++) {
        if (v->import == w->imports[m->import].id && v->owner == handle_of(w, &s, message))
            return false;
    }
    return true;
}

/* A version that only other open imports have is filed again. */
static void look_up(struct world *w, struct visit *v)
{
    pile_up(w, v->sale->key ? v->person : NULL, v->sale->key, &v->before);
    for (size_t i = 0; i < v->before.n; i++) {
        uint32_t k = v->before.messages[i];
        sender_set lasting =
            1 | sender_of(v->message) | imports_closed_at(w, w->shards[v->person->shard].machine);
        if (v->before.sales[i]->content != v->sale->content || w->till->entries[k].is_retired)
            continue;
        v->is_copy = true;
        v->is_known = v->is_known || (lasting & sender_of(&w->messages[k])) ||
                      has_come_closed(w, v->person, k);
    }
}

static int64_t free_coins(const struct world *w, const struct visit *v, const struct basket *b)
{
    int32_t today = v->person ? machine_today(w->shards[v->person->shard].machine) : 0;

    return basket_balance(b, COINS) - basket_pending(w, b, COINS, today);
}

/* A patch that leaves its record's day goes on earning by the rules that the record had. */
static void keep_editions(struct sale *s, const struct sale_outcome *was)
{
    if (!s->is_patch || !was->winner || was->winner->refund ||
        (sale_is_dated(s) && s->ts / MSEC_PER_DAY != was->ts / MSEC_PER_DAY))
        return;
    for (enum sale_counter c = 0; c < SALE_COUNTERS; c++) {
        const uint32_t own = was->winner->edition, kept = was->winner->kept_editions[c];
        if (!was->winner->says.earned[c])
            s->kept_editions[c] = own > kept ? own : kept;
    }
}

/* The only place where points depend on the order of arrival (P2). */
static const struct sale *stamped(struct world *w, const struct visit *v)
{
    if (!w->plan.has_programme || !v->sale->key || v->sale->refund || v->sale->is_void)
        return v->sale;
    struct sale *s = memcpy(world_alloc(w, sizeof *s), v->sale, sizeof *s);
    s->stamp = sale_stamp_of(v->before.sales, v->before.n);
    struct sale_outcome was = sale_outcome_of(v->before.sales, v->before.n);
    keep_editions(s, &was);
    if (s->stamp.exists || !s->edition)
        return s;
    int32_t day = (int32_t)((was.winner && !sale_is_dated(s) ? was.ts : s->ts) / MSEC_PER_DAY);
    int32_t born = w->plan.rates_people ? wishes_born(w, v->person) : 0;
    struct basket others;
    till_fill(w, v->person, &others);
    for (size_t i = others.n; i-- > 0;) {
        if (others.all[i].winner->key == s->key)
            others.all[i] = others.all[--others.n];
    }
    s->stamp = (struct sale_stamp){true, free_coins(w, v, &others) >= REWARDS_SILVER_COINS,
                                   born ? rewards_birthday(born, day) : SALE_ANY_DAY,
                                   w->plan.rates_people};
    w->seen.bonuses += s->stamp.counts && (s->stamp.is_silver || s->stamp.birthday);
    return s;
}

/* A record is tested only for what it spends more than before. */
static bool lacks_coins(struct world *w, const struct visit *v)
{
    struct pile after = v->before;
    struct basket b;

    if (v->is_copy || v->before.has_retired || (v->sale->key && v->sale->refund))
        return false;
    pile_add(&after, 0, v->sale);
    int64_t more = sale_outcome_of(after.sales, after.n).is.spent[COINS] -
                   sale_outcome_of(v->before.sales, v->before.n).is.spent[COINS];
    till_fill(w, v->person, &b);
    more = more < v->sale->says.spent[COINS] ? more : v->sale->says.spent[COINS];
    bool lacks = more > 0 && more > free_coins(w, v, &b);
    w->seen.held_spends += lacks && more <= basket_balance(&b, COINS);
    return lacks;
}

/* False: it was refused before, and so stays refused. */
static bool note_short(struct till *t, const struct command *c)
{
    uint64_t hash = hash64_seed(c->message_id, c->scope);

    for (size_t i = 0; i < t->n_shorts; i++) {
        if (t->shorts[i] == hash)
            return false;
    }
    t->shorts[t->n_shorts++] = hash;
    return true;
}

static void judge_short(struct world *w, const struct visit *v, name_id counter)
{
    if (counter == name_id_of(NAME_TRAIT, bytes_of_str(shop_counter(COINS))) && !lacks_coins(w, v))
        world_fail(w, "%s is refused coins that the person has (27)", v->message->text);
}

static void judge_refusal(struct world *w, const struct visit *v, enum error_code code)
{
    bool is_full = w->plan.book_bytes_max > 0 && v->before.n == 0;

    if (code == ERR_INVALID && sale_may_be_refused(v->sale, v->before.sales, v->before.n))
        return;
    w->seen.too_old += code == ERR_TOO_OLD;
    w->seen.too_large += code == ERR_TOO_LARGE;
    if (!v->sale->key || (code == ERR_TOO_OLD ? !v->before.has_retired : !is_full))
        world_fail(w, "%s is refused with %s (33)", v->message->text, error_name(code));
}

static void trace_sale(struct world *w, const struct visit *v)
{
    const struct sale *s = w->till->entries[v->message - w->messages].sale;
    const struct sale_state *says = &s->says;

    if (!w->trace)
        return;
    printf("       m%td files A%u: content %u refund %u void %d rank %u day %" PRId64
           " amount %" PRId64 " shipping %" PRId64,
           v->message - w->messages, s->key, s->content, s->refund, s->is_void, sale_copy_rank(s),
           s->ts / MSEC_PER_DAY - FIRST_DAY, says->amount, says->shipping);
    printf(" updated %" PRId64 " seq %u sent %" PRId64 " dated %d original %d", s->updated, s->seq,
           s->sent, sale_is_dated(s), s->is_original);
    for (enum sale_counter c = 0; c < SALE_COUNTERS; c++)
        printf(" %s +%" PRId64 " -%" PRId64, shop_counter(c), says->earned[c], says->spent[c]);
    for (uint32_t sku = 0; sku < SALE_SKUS; sku++) {
        if (says->lines[sku].exists)
            printf(" %s %" PRId64 "/%" PRId64, shop_sku(sku), says->lines[sku].qty,
                   says->lines[sku].amount);
    }
    printf("\n");
}

static void count(struct world *w, uint32_t shard, const struct visit *v)
{
    const struct sale *s = v->sale;

    if (v->is_known)
        return;
    if (v->before.has_retired)
        world_fail(w, "%s changes a retired record (33)", v->message->text);
    if (!v->is_spare && lacks_coins(w, v))
        world_fail(w, "%s spends what the person does not have (27)", v->message->text);
    w->till->entries[v->message - w->messages] =
        (struct item){.sale = stamped(w, v), .received = machine_today(w->shards[shard].machine)};
    trace_sale(w, v);
    w->seen.corrections += v->before.n > 0 && !s->refund && !s->is_void;
    w->seen.refunds += s->refund > 0;
    w->seen.earnings += s->edition && !s->refund && !s->is_void;
    w->seen.exchanges += s->refund == SALE_EXCHANGE;
    w->seen.voids += s->is_void;
    w->seen.late_keys += w->plan.gains_key && s->key;
}

/* --- undos --- */

void till_keep_spare(struct world *w, uint32_t shard, const struct message *m)
{
    w->till->spares[m - w->messages] = as_read(w, shard, m);
}

void till_take_back(struct world *w, uint32_t message)
{
    w->till->entries[message] = (struct item){0};
}

void till_count_spare(struct world *w, const struct message *m, const struct ghost *g)
{
    struct visit v = {
        .message = m, .sale = w->till->spares[m - w->messages], .person = g, .is_spare = true};

    look_up(w, &v);
    count(w, g->shard, &v);
}

bool till_may_refuse(const struct world *w, const struct message *m, const struct ghost *g)
{
    struct pile p;

    pile_up(w, g, m->sale->key, &p);
    if (sale_may_be_refused(w->till->spares[m - w->messages], p.sales, p.n))
        return true;
    return m->sale->key && (p.has_retired || (w->plan.book_bytes_max > 0 && p.n == 0));
}

/* --- debts --- */

/* A new sale takes its spend from lots, and its miles pay a debt unless they have expired. `fresh`
 * is NULL unless the command has counted such a sale and merged nobody. */
static void follow_debt(struct world *w, const struct ghost *g, const struct sale *fresh)
{
    struct profile p;

    if (!g || !g->exists || g->state != PROFILE_LIVE)
        return;
    if (g - w->ghosts >= GHOSTS_MAX || !profile_load(w->shards[g->shard].machine, g->id, &p))
        abort();
    profile_load_view(w->shards[g->shard].machine, &p);
    int64_t *was = &w->till->debt[g - w->ghosts], debt = basket_debt(p.view);
    bool *has_negative_lot = &w->till->has_negative_lot[g - w->ghosts];
    if (fresh && !fresh->refund && !*has_negative_lot) {
        struct sale_outcome o = sale_outcome_of(&fresh, 1);
        bool is_valid =
            o.counts && basket_last_day(&o) >= machine_today(w->shards[g->shard].machine);
        int64_t most = *was - (is_valid ? o.is.earned[MILES] : 0);
        if (debt > 0 && debt > most)
            world_fail(
                w, "%" PRIx64 " owes %" PRId64 " miles after a new sale, and owed %" PRId64 " (32)",
                g->id, debt, *was);
    }
    w->seen.debts += debt > 0 && *was <= 0;
    w->till->has_seen_debt = w->till->has_seen_debt || (debt > 0 && w->plan.spends_miles);
    *was = debt;
    *has_negative_lot = basket_has_negative_lot(p.view);
}

/* --- after each command --- */

void till_note_form(struct world *w, const struct command *c)
{
    struct record_message r;
    const struct message *m = c->type == COMMAND_APPLY && record_message_decode(c->record, &r)
                                  ? ghost_message_of(w, c)
                                  : NULL;

    if (m)
        w->till->is_patch[m - w->messages] = r.version.is_patch;
}

/* The import is refused, whatever its sale. client.c judges that. */
static bool is_for_import(const struct command *c, const struct reply *r)
{
    return c->import && (r->error == ERR_UNDONE || r->error == ERR_INVALID);
}

/* Returns the sale if it has counted as a new one. */
static const struct sale *note_answer(struct world *w, uint32_t shard, const struct message *m,
                                      const struct command *c, const struct reply *r)
{
    struct visit v = {
        .message = m, .sale = as_read(w, shard, m), .person = ghost_find(w, r->profile)};

    look_up(w, &v);
    if (r->status == REPLY_SHORT)
        judge_short(w, &v, r->counter);
    else if (r->status == REPLY_REFUSED && r->error != ERR_OK && !is_for_import(c, r))
        judge_refusal(w, &v, r->error);
    else if (r->status == REPLY_OK)
        count(w, shard, &v);
    return r->status == REPLY_OK && v.before.n == 0 && c->n_ids == 1 ? v.sale : NULL;
}

/* Counts the records of which two people have versions, or that one has under two identities. */
static uint64_t count_shared(const struct world *w, const struct ghost *a, const struct ghost *b)
{
    uint64_t n = 0;

    for (uint32_t key = 1; key <= w->plan.n_keys; key++) {
        struct pile p, q;
        pile_up(w, a, key, &p);
        pile_up(w, b, key, &q);
        n += p.n && q.n &&
             people_owner_of(w, p.messages[0]) != people_owner_of(w, q.messages[q.n - 1]);
    }
    return n;
}

/* An APPLY with one identity merges nobody. */
static bool may_change_sales(const struct command *c, const struct reply *r)
{
    if (c->type == COMMAND_APPLY)
        return r->status != REPLY_GOTO && (r->status == REPLY_OK || c->n_ids > 1);
    return c->type == COMMAND_ABORT || r->status == REPLY_ABSORBED || r->status == REPLY_PARTED;
}

void till_note(struct world *w, uint32_t shard, const struct message *m, const struct command *c,
               const struct reply *r)
{
    const struct ghost *g = ghost_find(w, r->profile ? r->profile : c->profile);
    const struct ghost *left = r->status == REPLY_PARTED ? ghost_find(w, r->other) : NULL;
    bool is_repeated = r->status == REPLY_SHORT && !note_short(w->till, c);
    const struct sale *fresh = m && m->sale && !is_repeated ? note_answer(w, shard, m, c, r) : NULL;
    struct error err;

    for (size_t i = 0; c->type == COMMAND_EXPIRE && i < w->n_ghosts; i++) {
        if (w->ghosts[i].shard == shard)
            follow_retirements(w, &w->ghosts[i], c);
    }
    for (size_t i = 0; c->type == COMMAND_IMPORT_STEP && i < w->n_ghosts; i++) {
        if (w->ghosts[i].shard == shard)
            follow_debt(w, &w->ghosts[i], NULL);
    }
    if (!may_change_sales(c, r))
        return;
    w->seen.reunions += r->status == REPLY_ABSORBED ? count_shared(w, g, g) : 0;
    w->seen.partings += left ? count_shared(w, g, left) : 0;
    follow_retirements(w, g, c);
    follow_retirements(w, left, c);
    follow_debt(w, g, fresh);
    follow_debt(w, left, NULL);
    basket_check_person(w, g);
    basket_check_person(w, left);
    if (machine_error(w->shards[shard].machine, &err) != ERR_OK)
        world_fail(w, "s%u: %s", shard, err.msg);
}
