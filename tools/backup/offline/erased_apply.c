/* Decides which data of the cut was erased later, erases it, and writes the barriers. */
#include "erased_internal.h"

#include <offline/settle.h>
#include <profiles/split.h>
#include <oneid/v1/cluster.pb-c.h>

#include <stdlib.h>

enum { MESSAGES_AT_ONCE = 1 << 16 };

static const char OPERATOR[] = "restore";

/* An erase that the cut lacks. */
struct duty {
    const struct person *person;
    struct numbered bars;    /* by digest */
    struct numbered holders; /* the profiles that were reported as ERASED_HELD */
    struct numbered doubts;  /* by digest: trails in the cut to data that may be the person's */
    bool has_record;         /* a later state has shown the person's identities */
    bool has_profile;        /* in the cut */
};

/* A profile of the cut with data to erase. */
struct victim {
    struct lineage_record record;
    struct numbered doomed; /* the digests to erase */
    struct numbered duties; /* by One-ID: pointers to those whose data it has */
};

struct applying {
    struct erased *e;
    struct offline *cut;
    erased_report_cb cb;
    void *ctx;
    struct error *err;
    struct arena arena;
    struct arena scratch;    /* of one command */
    struct numbered duties;  /* by One-ID */
    struct numbered victims; /* by One-ID */
    struct numbered records; /* of the cut, by One-ID; loaded anew after the erases */
    struct numbered trails;  /* by the digest of a bar: from its index entry; `at` 0: no holder */
};

static void report(const struct applying *a, const struct duty *d, enum erased_outcome outcome,
                   one_id profile, one_id rest)
{
    const struct person *p = d->person;
    if (a->cb)
        a->cb(a->ctx, &(struct erased_report){outcome, p->id, p->receipt.at,
                                              p->receipt.forever != 0, profile, rest});
}

/* --- the cut --- */

static const struct lineage_record *record_of(struct applying *a, one_id id)
{
    struct lineage_record *r = numbered_take(&a->records, &a->arena, id, sizeof *r);
    if (r->id == 0)
        lineage_load(machine_of_one_id(a->cut, id), id, &a->arena, r);
    return r;
}

/* The LIVE profile that has the data; NULL: none. */
static const struct lineage_record *find_holder(struct applying *a, struct trail *t)
{
    for (size_t hops = 0; t->at && hops < TRAIL_HOPS_MAX; hops++) {
        const struct lineage_record *r = record_of(a, t->at);
        if (trail_leaves(t, r))
            continue;
        if (r->state == PROFILE_LIVE)
            return lineage_find_id(r, t->digest) ? r : NULL;
        t->at = r->target;
        t->version++;
    }
    return NULL;
}

/* --- what to erase --- */

static void list_duties(struct applying *a)
{
    for (size_t i = 0; i < a->e->people.n; i++) {
        const struct person *p = a->e->people.items[i].value;
        const struct lineage_record *r = record_of(a, p->id);
        if (r->state == PROFILE_ERASED && !r->is_undone)
            continue;
        struct duty *d = numbered_take(&a->duties, &a->arena, p->id, sizeof *d);
        d->person = p;
    }
}

static void take_bar(struct applying *a, struct duty *d, struct bar bar)
{
    struct bar *to = numbered_take(&d->bars, &a->arena, bar.key.digest, sizeof *to);
    if (!to->person)
        *to = bar;
}

static void choose_end(struct applying *a, const struct generation *g, struct forebear *f)
{
    const struct person *p = f->person;
    struct duty *d = p ? numbered_find(&a->duties, p->id) : NULL;
    f->is_end = d && (f->witness > WITNESS_AUDIT || (p->home == g && p->witness < WITNESS_RECEIPT));
    if (!f->is_end)
        return;
    d->has_record = d->has_record || f->record.state != 0;
    for (size_t i = 0; i < f->bars.n; i++)
        take_bar(a, d, *(const struct bar *)f->bars.items[i].value);
}

static struct victim *take_victim(struct applying *a, const struct lineage_record *r,
                                  struct duty *d)
{
    struct victim *v = numbered_take(&a->victims, &a->arena, r->id, sizeof *v);
    struct duty **of = numbered_take(&v->duties, &a->arena, d->person->id, sizeof(struct duty *));
    v->record = *r;
    *of = d;
    d->has_profile = true;
    return v;
}

/* `in_cut` begins at a record of the cut; `later` has led from there to the person. The cut may
 * know an identity that the later state does not. */
static void doom(struct applying *a, struct duty *d, struct trail in_cut, struct trail later)
{
    const struct lineage_record *r = find_holder(a, &in_cut);
    if (!r)
        return;
    const struct lineage_id *id = lineage_find_id(r, in_cut.digest);
    (void)numbered_take(&take_victim(a, r, d)->doomed, &a->arena, in_cut.digest, 0);
    if (id->has_key && later.digest)
        take_bar(a, d,
                 (struct bar){id->key, d->person,
                              later.freed_ms ? later.freed_ms : person_until(d->person),
                              d->person->id, later.freed_ms != 0});
}

/* Identities that a record of the cut got from its losers, by digest. */
struct gains {
    struct numbered
        strangers;            /* the merge did not happen like this, so their trails begin before */
    struct numbered doubtful; /* the later state cannot tell whether it did */
};

/* Settling may have finished a merge that was refused in fact, and a later generation lacks the
 * merges after its own cut. The loser may still have come later, without a part that had left. */
static void list_gains(struct applying *a, const struct generation *g, const struct forebear *f,
                       struct gains *out)
{
    const struct lineage_record *r = record_of(a, f->record.id);
    for (size_t i = 0; i < r->n_absorbed && forebear_is_complete(f); i++) {
        const struct lineage_record *loser = record_of(a, r->absorbed[i]);
        const struct forebear *later = numbered_find(&g->forebears, r->absorbed[i]);
        bool has_come = later && lineage_has_absorbed(&f->record, r->absorbed[i]);
        bool has_tombstone = has_come && later->record.state == PROFILE_REDIRECT;
        if (has_come && later->record.state != 0 && later->record.epoch == loser->epoch)
            continue;
        struct numbered *list = !has_come || has_tombstone ? &out->strangers : &out->doubtful;
        for (size_t k = 0; k < loser->n_ids; k++)
            (void)numbered_take(list, &a->arena, loser->ids[k].key.digest, 0);
    }
}

/* A tombstone that both states have alike adds nothing to the trails from its target. */
static bool is_start(const struct lineage_record *r, const struct forebear *f)
{
    if (f->record.state == 0 && !f->next)
        return false;
    if (r->state != PROFILE_REDIRECT)
        return r->state == PROFILE_LIVE;
    return f->is_end || f->next != r->target || (f->record.state && f->record.epoch != r->epoch);
}

static void doubt(struct applying *a, struct duty *d, struct trail in_cut)
{
    *(struct trail *)numbered_take(&d->doubts, &a->arena, in_cut.digest, sizeof in_cut) = in_cut;
}

/* A merge undoes its people first, so settling may have parted the record. Such a part is as new as
 * the restore, and the later state does not know it. */
static bool is_of_settling(const struct applying *a, const struct lineage_move *move,
                           const struct forebear *f)
{
    const struct lineage_move *later = lineage_find_move(&f->record, move->digest, move->version);
    return !move->is_freed && time_of_one_id(move->to) >= a->cut->now_ms &&
           forebear_is_complete(f) && !(later && later->to == move->to);
}

static void follow(struct applying *a, const struct generation *g, const struct gains *gains,
                   struct trail start)
{
    struct trail t = start;
    if (numbered_find(&gains->strangers, t.digest))
        return;
    const struct forebear *end = trail_follow(&t, g, !numbered_find(&gains->doubtful, t.digest));
    if (end)
        doom(a, numbered_find(&a->duties, end->person->id), start, t);
    else if (t.unsure)
        doubt(a, numbered_find(&a->duties, t.unsure->person->id), start);
}

static void follow_from(struct applying *a, const struct generation *g, const struct forebear *f)
{
    const struct lineage_record *r = record_of(a, f->record.id);
    struct gains gains = {0};
    if (!is_start(r, f))
        return;
    list_gains(a, g, f, &gains);
    for (const struct lineage_id *id = r->ids; id < r->ids + r->n_ids; id++)
        follow(a, g, &gains,
               (struct trail){.at = r->id, .digest = id->key.digest, .version = id->version});
    for (const struct lineage_move *move = r->moved; move < r->moved + r->n_moved; move++) {
        if (is_of_settling(a, move, f))
            follow(a, g, &gains,
                   (struct trail){.at = r->id, .digest = move->digest, .version = move->version});
    }
}

/* The person's own One-ID is erased even if all that it has in the cut lives on. */
static void doom_own_record(struct applying *a, struct duty *d)
{
    const struct lineage_record *r = record_of(a, d->person->id);
    if (r->state == PROFILE_LIVE)
        (void)take_victim(a, r, d);
    for (size_t i = 0; i < r->n_ids && !d->has_record; i++) {
        struct trail t = {
            .at = r->id, .digest = r->ids[i].key.digest, .version = r->ids[i].version};
        doom(a, d, t, t);
    }
}

static void find_victims(struct applying *a)
{
    for (const struct generation *g = a->e->first; g; g = g->next) {
        for (size_t i = 0; i < g->forebears.n; i++)
            choose_end(a, g, g->forebears.items[i].value);
    }
    for (const struct generation *g = a->e->first; g; g = g->next) {
        for (size_t i = 0; i < g->forebears.n; i++)
            follow_from(a, g, g->forebears.items[i].value);
    }
    for (size_t i = 0; i < a->duties.n; i++)
        doom_own_record(a, a->duties.items[i].value);
}

/* --- erasing --- */

/* `content` may be NULL. The reply lives until the scratch arena is reset. */
static enum error_code send_command(struct applying *a, shard_id shard, struct command c,
                                    const ProtobufCMessage *content, struct reply *out)
{
    struct buf packed = {0};
    if (content)
        generated_pack(content, &packed);
    c.content = buf_bytes(&packed);
    offline_ask(a->cut, shard, &c, &a->scratch, out);
    buf_free(&packed);
    enum error_code rc = offline_error(a->cut, a->err);
    if (rc != ERR_OK || out->status != REPLY_ERROR)
        return rc;
    return error_set(a->err, out->error, "shard %u cannot repeat an erase: %.*s", shard,
                     (int)out->text.len, (const char *)out->text.data);
}

/* `rest`: the One-ID of the spared part; 0: none. */
static enum error_code reerase(struct applying *a, one_id id, const struct person *p,
                               Oneid__V1__Reerasure in, one_id *rest)
{
    const shard_id *shards = a->cut->map->shard_of_slot;
    Oneid__V1__Receipt receipt = p->receipt;
    struct reply reply, repaired;
    if (id != p->id)
        receipt.identities = receipt.messages = 0;
    if (p->witness != WITNESS_RECEIPT)
        receipt.by = binary_of_bytes(bytes_of_str(OPERATOR));
    in.receipt = &receipt;
    arena_reset(&a->scratch);
    enum error_code rc =
        send_command(a, shards[slot_of_one_id(id)],
                     (struct command){.type = COMMAND_REERASE, .profile = id}, &in.base, &reply);
    for (size_t i = 0; i < reply.n_holders && rc == ERR_OK; i++) {
        struct holder *h = &reply.holders[i];
        struct command c = {.type = COMMAND_REPAIR,
                            .profile = reply.other,
                            .version = h->version,
                            .ids = &h->id,
                            .n_ids = 1};
        rc = send_command(a, shards[slot_of_identity(h->id)], c, NULL, &repaired);
    }
    *rest = reply.other;
    return rc != ERR_OK ? rc : offline_settle(a->cut, a->err);
}

static const struct duty *duty_at(const struct victim *v, size_t i)
{
    return *(struct duty **)v->duties.items[i].value;
}

static enum error_code erase_victim(struct applying *a, const struct victim *v)
{
    const struct lineage_record *r = &v->record;
    const struct duty *own = numbered_find(&a->duties, r->id);
    Oneid__V1__Reerasure in = {GENERATED(reerasure), .spares_one_id = !own,
                               .spared = arena_must_zero(&a->arena, r->n_ids * sizeof(uint64_t))};
    one_id rest;
    for (size_t i = 0; i < r->n_ids; i++) {
        if (!numbered_find(&v->doomed, r->ids[i].key.digest))
            in.spared[in.n_spared++] = r->ids[i].key.digest;
    }
    enum error_code rc = reerase(a, r->id, (own ? own : duty_at(v, 0))->person, in, &rest);
    for (size_t i = 0; i < v->duties.n && rc == ERR_OK; i++)
        report(a, duty_at(v, i), rest ? ERASED_PART : ERASED_WHOLE, r->id, rest);
    return rc;
}

static enum error_code erase_all(struct applying *a)
{
    enum error_code rc = ERR_OK;
    for (size_t i = 0; i < a->victims.n && rc == ERR_OK; i++)
        rc = erase_victim(a, a->victims.items[i].value);
    for (size_t i = 0; i < a->duties.n && rc == ERR_OK; i++) {
        const struct duty *d = a->duties.items[i].value;
        one_id id = d->person->id, rest;
        if (!numbered_find(&a->victims, id))
            rc = reerase(a, id, d->person, (Oneid__V1__Reerasure){GENERATED(reerasure)}, &rest);
        if (rc == ERR_OK && !d->has_profile)
            report(a, d, ERASED_BARRED, 0, 0);
    }
    return rc;
}

/* After the erases, which may have given the data a new One-ID. */
static void report_doubts(struct applying *a, const struct duty *d)
{
    struct numbered told = {0};
    for (size_t i = 0; i < d->doubts.n; i++) {
        const struct lineage_record *r = find_holder(a, d->doubts.items[i].value);
        if (r && !numbered_find(&told, r->id)) {
            (void)numbered_take(&told, &a->arena, r->id, 0);
            report(a, d, ERASED_UNSURE, r->id, 0);
        }
    }
}

/* --- barring --- */

static void on_entry(void *ctx, struct lineage_key key, one_id profile, uint32_t version)
{
    const struct applying *a = ctx;
    struct trail *t = numbered_find(&a->trails, key.digest);
    if (t)
        *t = (struct trail){.at = profile, .digest = key.digest, .version = version};
}

/* A later state may have other shards than the cut. A barrier too many does no harm. */
static bool may_be_at(const struct applying *a, shard_id shard, struct lineage_key key)
{
    struct slot_range own = machine_split(a->cut->shards[shard].machine)->range;
    return slot_range_has(own, key.slots.first) || slot_range_has(key.slots, own.first);
}

/* The index is by value, and a bar has only hashes. So it is scanned, unless the erases have just
 * released all of the identities. */
static void find_holders(struct applying *a, struct bar *const *bars, size_t n)
{
    struct numbered released = {0};
    bool *is_due = arena_must_zero(&a->arena, a->cut->n_shards * sizeof *is_due);
    for (size_t i = 0; i < a->victims.n; i++) {
        const struct victim *v = a->victims.items[i].value;
        for (size_t k = 0; k < v->doomed.n; k++)
            (void)numbered_take(&released, &a->arena, v->doomed.items[k].number, 0);
    }
    for (size_t i = 0; i < n; i++) {
        struct lineage_key key = bars[i]->key;
        (void)numbered_take(&a->trails, &a->arena, key.digest, sizeof(struct trail));
        for (shard_id k = 0; k < a->cut->n_shards && !numbered_find(&released, key.digest); k++)
            is_due[k] = is_due[k] || may_be_at(a, k, key);
    }
    for (size_t i = 0; i < a->cut->n_shards; i++) {
        if (is_due[i])
            lineage_each_entry(a->cut->shards[i].machine, on_entry, a);
    }
}

static bool is_held(struct applying *a, const struct bar *bar)
{
    struct trail t = *(const struct trail *)numbered_find(&a->trails, bar->key.digest);
    struct duty *d = numbered_find(&a->duties, bar->person->id);
    const struct lineage_record *r = find_holder(a, &t);
    if (r && !numbered_find(&d->holders, r->id)) {
        (void)numbered_take(&d->holders, &a->arena, r->id, 0);
        report(a, d, ERASED_HELD, r->id, 0);
    }
    return r != NULL;
}

static enum error_code send_barring(struct applying *a, shard_id shard,
                                    const Oneid__V1__Barring *in)
{
    struct reply reply;
    arena_reset(&a->scratch);
    return send_command(a, shard, (struct command){.type = COMMAND_BAR}, &in->base, &reply);
}

static enum error_code send_messages(struct applying *a, shard_id shard, const struct bar *bar)
{
    const size_t most = (size_t)MESSAGES_AT_ONCE * LINEAGE_MESSAGE_SIZE;
    Oneid__V1__Barring in = {GENERATED(barring), .person = bar->person->id,
                             .messages = bar->messages};
    enum error_code rc = ERR_OK;
    for (const struct messages *m = numbered_find(&a->e->messages, bar->messages); m; m = m->next) {
        for (size_t at = 0; at < m->entries.len && rc == ERR_OK; at += most) {
            size_t left = m->entries.len - at;
            in.entries = binary_of_bytes(bytes_of(m->entries.data + at, left < most ? left : most));
            rc = send_barring(a, shard, &in);
        }
    }
    return rc;
}

/* The bars differ only in their keys. Any shard may have refused rows that name them. */
static enum error_code bar_alike(struct applying *a, struct bar *const *bars, size_t n)
{
    Oneid__V1__BarredIdentity *ids = arena_must_zero(&a->arena, n * sizeof *ids);
    Oneid__V1__Barring in = {
        GENERATED(barring),
        .person = bars[0]->person->id,
        .until = bars[0]->until,
        .identities = arena_must_zero(&a->arena, n * sizeof(Oneid__V1__BarredIdentity *)),
        .forgotten = arena_must_zero(&a->arena, n * sizeof(uint64_t)),
        .n_forgotten = n};
    enum error_code rc = ERR_OK;
    for (size_t i = 0; i < n; i++) {
        ids[i] = (Oneid__V1__BarredIdentity){
            GENERATED(barred_identity), .digest = bars[i]->key.digest, .check = bars[i]->key.check,
            .is_held = is_held(a, bars[i])};
        in.forgotten[i] = bars[i]->key.digest;
    }
    for (shard_id shard = 0; shard < a->cut->n_shards && rc == ERR_OK; shard++) {
        in.n_identities = in.messages = 0;
        for (size_t i = 0; i < n; i++) {
            if (!may_be_at(a, shard, bars[i]->key))
                continue;
            in.identities[in.n_identities++] = &ids[i];
            if (!ids[i].is_held)
                in.messages = bars[0]->messages;
        }
        if (in.messages)
            rc = send_messages(a, shard, bars[0]);
        if (rc == ERR_OK)
            rc = send_barring(a, shard, &in);
    }
    return rc;
}

static int compare(uint64_t x, uint64_t y)
{
    return x < y ? -1 : x > y;
}

/* In the order of the first erases, so that message ids pass from owner to owner as they did. */
static int by_kind(const struct bar *x, const struct bar *y)
{
    if (x->until != y->until)
        return x->until < y->until ? -1 : 1;
    return x->person != y->person ? compare(x->person->id, y->person->id)
                                  : compare(x->messages, y->messages);
}

static int by_kind_and_key(const void *a, const void *b)
{
    const struct bar *x = *(struct bar *const *)a, *y = *(struct bar *const *)b;
    int order = by_kind(x, y);
    return order ? order : compare(x->key.digest, y->key.digest);
}

static bool is_unbarred(const struct duty *d)
{
    size_t n = 0;
    for (size_t i = 0; i < d->bars.n; i++)
        n += !((const struct bar *)d->bars.items[i].value)->is_former;
    return n < d->person->receipt.identities ||
           (d->person->witness != WITNESS_RECEIPT && !d->has_record && !d->has_profile);
}

static enum error_code bar_all(struct applying *a)
{
    enum error_code rc = ERR_OK;
    size_t n = 0;
    for (size_t i = 0; i < a->duties.n; i++)
        n += ((const struct duty *)a->duties.items[i].value)->bars.n;
    struct bar **bars = arena_must_zero(&a->arena, n * sizeof(struct bar *));
    n = 0;
    for (size_t i = 0; i < a->duties.n; i++) {
        const struct duty *d = a->duties.items[i].value;
        for (size_t k = 0; k < d->bars.n; k++)
            bars[n++] = d->bars.items[k].value;
        if (is_unbarred(d))
            report(a, d, ERASED_UNBARRED, 0, 0);
    }
    qsort(bars, n, sizeof(struct bar *), by_kind_and_key);
    find_holders(a, bars, n);
    for (size_t first = 0, end = 0; first < n && rc == ERR_OK; first = end) {
        while (end < n && by_kind(bars[first], bars[end]) == 0)
            end++;
        rc = bar_alike(a, bars + first, end - first);
    }
    return rc;
}

/* --- the whole --- */

static enum error_code check_cut(const struct offline *cut, struct error *err)
{
    for (shard_id i = 0; i < cut->n_shards; i++) {
        const struct machine *m = cut->shards[i].machine;
        if (!m || machine_in_flight(m) > 0)
            return error_set(err, ERR_CONFLICT,
                             "erases cannot be repeated: shard %u is missing or has open merges",
                             i);
    }
    return ERR_OK;
}

enum error_code erased_apply(struct erased *e, struct offline *cut, erased_report_cb cb, void *ctx,
                             struct error *err)
{
    struct applying a = {.e = e, .cut = cut, .cb = cb, .ctx = ctx, .err = err};
    enum error_code rc = check_cut(cut, err);
    if (rc != ERR_OK)
        return rc;
    list_duties(&a);
    find_victims(&a);
    rc = erase_all(&a);
    a.records = (struct numbered){0};
    for (size_t i = 0; i < a.duties.n && rc == ERR_OK; i++)
        report_doubts(&a, a.duties.items[i].value);
    if (rc == ERR_OK)
        rc = bar_all(&a);
    arena_close(&a.arena);
    arena_close(&a.scratch);
    return rc != ERR_OK ? rc : offline_error(cut, err);
}
