/* The groups of rows that have one identity, and stops for identities that are no person's.
 *
 * Each wrong merge goes through a value that several people share. So values are judged one by one,
 * which needs no graph of the file, and names the value that joins. */
#include "reconcile_internal.h"

#include <base/hash.h>
#include <formats/value.h>

#include <stdlib.h>

enum {
    FAMILY = 3, /* so many may share a phone, if each has a card */
    CROWD = 5,
    OWNER_LIMIT = 20, /* a namespace that allows a person more does not tell people apart */
    MARK_BITS = 12,
};

/* Short hashes of the different values that came with an identity. */
struct marks {
    uint16_t seen[CROWD - 1];
};

struct usage {
    struct seen_entry seen; /* its weight is its rows */
    uint32_t events, line;
    uint8_t n_owners, n_names;
    bool has_nameless; /* a row has no identity that tells people apart, but this one */
    bool joins_owners; /* they are stronger, and no limit of 1 keeps them apart */
    decimal_t money;
    struct marks owners, names;
};

/* --- identities that are forgotten --- */

/* A short hash of its k-th person. The low bit says that three people would be a stop. */
static uint8_t trace_of(const struct usage *u, size_t k)
{
    bool is_exposed = u->has_nameless || u->joins_owners || u->n_names > u->n_owners;
    return (uint8_t)(((u->owners.seen[k] ^ u->names.seen[k]) & 0xFE) | is_exposed);
}

static bool has_person(const struct usage *u, size_t k)
{
    return k == 0 || (k < CROWD - 1 && (u->owners.seen[k] || u->names.seen[k]));
}

static void leave_traces(void *ctx, const struct seen_entry *e)
{
    struct reconcile *r = ctx;
    const struct usage *u = (const void *)e;
    for (size_t k = 0; r->tells_people && has_person(u, k); k++)
        traces_add(&r->traces, e, trace_of(u, k));
}

/* Might its forgotten rows have made it a stop? Two people are enough for some namespaces. */
static bool may_have_missed(const struct reconcile *r, const struct named *id,
                            const struct usage *u)
{
    if (!id->ns->bridges || (r->map->implied_key && id->ns == r->map->implied_key->ns))
        return true;
    uint8_t people[2 * CROWD], bits = 0;
    size_t n = traces_find(&r->traces, &u->seen, people, CROWD);
    if (n == 0)
        return false;
    for (size_t k = 0; has_person(u, k); k++) {
        people[n] = trace_of(u, k);
        n += !memchr(people, people[n], n);
    }
    for (size_t k = 0; k < n; k++)
        bits |= people[k];
    return n >= ((bits & 1) ? FAMILY : CROWD);
}

/* A list has no keys, so its traces get their memory. */
void people_open(struct reconcile *r, size_t memory)
{
    size_t n_ids = 0, for_traces = memory / (r->has_events ? 4 : 2);
    for (struct evidence *c = r->columns; c < r->end; c++)
        n_ids += role_of(c) == COLUMN_ID;
    r->tells_people = n_ids > 1 || r->name;
    r->identities = (struct seen){.entry_size = sizeof(struct usage),
                                  .bytes_max = memory / 8 * 5,
                                  .on_forget = leave_traces,
                                  .ctx = r};
    r->traces.cap = 1;
    while (2 * r->traces.cap * sizeof *r->traces.slots <= for_traces)
        r->traces.cap *= 2;
}

/* --- the people of an identity --- */

/* Returns how many of its kind there are now. The bits above MARK_BITS are the kind. */
static uint8_t add_mark(struct marks *m, uint64_t hash, size_t kind)
{
    uint16_t mark = (uint16_t)((kind << MARK_BITS) | (hash >> (64 - MARK_BITS)) | 1);
    uint8_t n = 1;
    for (uint16_t *at = m->seen; at < m->seen + CROWD - 1; at++) {
        if (*at == 0 || *at == mark) {
            *at = mark;
            break;
        }
        if (*at >> MARK_BITS == mark >> MARK_BITS)
            n++;
    }
    return n;
}

/* --- how a value is written --- */

struct writing {
    bool has_digit, has_letter;
};

/* Characters of three bytes from E2 80 to E3 83 and from EF B8 on are signs: dashes, 。, ＊. */
static struct writing writing_of(struct bytes text)
{
    struct writing w = {0};
    for (size_t i = 0; i < text.len && !w.has_digit; i++) {
        uint8_t c = text.data[i], next = i + 1 < text.len ? text.data[i + 1] : 0;
        bool is_wide_sign =
            c == 0xEF && next == 0xBC && i + 2 < text.len && text.data[i + 2] < 0x90;
        w.has_digit = c >= '0' && c <= '9';
        w.has_letter |= ((c | 0x20) >= 'a' && (c | 0x20) <= 'z') ||
                        (c > 0xC2 && c != 0xE2 && !(c == 0xE3 && next == 0x80) && !is_wide_sign);
    }
    return w;
}

static enum form form_of(struct bytes text)
{
    size_t digits = 0;
    for (size_t i = 0; i < text.len; i++) {
        if (text.data[i] >= 0x80)
            return FORM_WORDS;
        digits += text.data[i] >= '0' && text.data[i] <= '9';
    }
    return digits == text.len ? FORM_NUMBER : digits > 0 ? FORM_CODE : FORM_WORDS;
}

static uint64_t length_bit(size_t len)
{
    return UINT64_C(1) << (len < 63 ? len : 63);
}

/* 888888, 13900000000, 123456: what a cashier types for a customer without a card. */
static bool is_made_up(struct bytes text)
{
    if (bytes_equal(text, bytes_of_str("13800138000"))) /* the example on every form */
        return true;
    size_t same = 1, rising = 1, digits = 0;
    while (digits < text.len && text.data[text.len - 1 - digits] >= '0' &&
           text.data[text.len - 1 - digits] <= '9')
        digits++;
    const uint8_t *end = text.data + text.len;
    while (same < digits && *(end - 1 - same) == end[-1])
        same++;
    while (rising < digits && *(end - 1 - rising) == *(end - rising) - 1)
        rising++;
    if (digits == 0 || (end[-1] == '0' && digits < text.len)) /* C000000 is the first of a series */
        return false;
    return same >= 6 || rising >= 6 || (same >= 4 && same == digits);
}

/* --- rows --- */

static bool has_part(struct bytes text, struct bytes part)
{
    for (size_t at = 0; at + part.len <= text.len; at++) {
        if (memcmp(text.data + at, part.data, part.len) == 0)
            return true;
    }
    return false;
}

/* Of the columns of that namespace, the one that has the value. */
static const struct evidence *column_of(const struct reconcile *r, const struct named *id)
{
    const struct evidence *found = NULL;
    for (struct evidence *c = r->columns; c < r->end; c++) {
        if (role_of(c) != COLUMN_ID || c->column->ns != id->ns || c->now.filled == 0)
            continue;
        if (has_part(c->now.first, id->written))
            return c;
        found = found ? found : c;
    }
    return found;
}

static struct group *find_group(struct group *groups, size_t n, uint64_t hash)
{
    for (struct group *g = groups; g < groups + n; g++) {
        if (g->hash == hash)
            return g;
    }
    return NULL;
}

static void begin_group(const struct reconcile *r, struct group *g, const struct named *id)
{
    const struct evidence *c = column_of(r, id);
    struct bytes cell = c && c->now.first.len <= sizeof g->cell ? c->now.first : id->written;
    *g = (struct group){.hash = id->hash,
                        .ns = id->ns,
                        .column = c,
                        .len = cell.len < sizeof g->cell ? cell.len : sizeof g->cell,
                        .is_made_up = is_made_up(id->written),
                        .has_zero = id->written.data[0] == '0'};
    memcpy(g->cell, cell.data, g->len);
}

static void update_group(struct group *g, const struct usage *seen)
{
    g->all = (struct share){seen->seen.weight, seen->line, seen->money};
    g->events = seen->events;
    g->people = seen->n_owners > seen->n_names ? seen->n_owners : seen->n_names;
    g->has_nameless = seen->has_nameless;
}

static void rank(struct reconcile *r, const struct named *id, const struct usage *seen)
{
    struct group *g = find_group(r->largest, r->n_largest, id->hash);
    if (!g) {
        bool is_full = r->n_largest == GROUPS_MAX;
        g = is_full ? r->largest : &r->largest[r->n_largest++];
        for (size_t i = 0; is_full && i < GROUPS_MAX; i++)
            g = r->largest[i].all.rows < g->all.rows ? &r->largest[i] : g;
        begin_group(r, g, id);
    }
    update_group(g, seen);
    r->least_largest = r->n_largest < GROUPS_MAX ? 0 : UINT64_MAX;
    for (size_t i = 0; r->least_largest && i < GROUPS_MAX; i++)
        r->least_largest =
            r->largest[i].all.rows < r->least_largest ? r->largest[i].all.rows : r->least_largest;
}

/* NULL: nothing speaks against it. A card has one limit of its own: the cluster keeps two cards
 * apart, but not their rows without a card. */
static const char *find_reason(const struct reconcile *r, const struct named *id,
                               const struct usage *seen)
{
    static const char SHARED[] = "has a value that several people share, so their rows would go to "
                                 "one of them; leave out the value or the column";
    if (!id->ns->bridges)
        return seen->has_nameless && (seen->n_owners > 1 || (seen->money != 0 && seen->events > 1))
                   ? "has a value that would give rows without another identity to one person, as "
                     "a till does; leave out the value or the column"
                   : NULL;
    if (r->map->implied_key && id->ns == r->map->implied_key->ns)
        return seen->n_owners > 1 ? SHARED : NULL;
    if (seen->n_owners >= CROWD || seen->n_names >= CROWD)
        return SHARED;
    bool is_exposed = seen->joins_owners || seen->has_nameless;
    return (seen->n_owners >= FAMILY && is_exposed) ||
                   (seen->n_names >= FAMILY && (is_exposed || seen->n_owners < seen->n_names))
               ? SHARED
               : NULL;
}

static void suspect(struct reconcile *r, const struct named *id, const struct usage *seen,
                    const char *kind, const char *reason)
{
    struct group *g = find_group(r->suspects, r->n_suspects, id->hash);
    if (!g && r->n_suspects < GROUPS_MAX && !stop_is_accepted(r, kind, column_of(r, id))) {
        g = &r->suspects[r->n_suspects++];
        begin_group(r, g, id);
        g->kind = kind;
        g->reason = reason;
    }
    if (g)
        update_group(g, seen);
}

/* The strongest identity of another namespace that tells people apart. NULL: the row has none. */
static const struct named *owner_of(const struct named *id, const struct named *all, size_t n)
{
    const struct named *owner = NULL;
    for (const struct named *other = all; other < all + n; other++) {
        if (other->ns != id->ns && other->ns->bridges && other->ns->limit <= OWNER_LIMIT &&
            (!owner || other->ns->priority < owner->ns->priority))
            owner = other;
    }
    return owner;
}

static void add_identity(struct reconcile *r, const struct order *o, const struct named *id,
                         const struct named *owner)
{
    const struct schema_namespace *first = r->map->schema->namespaces;
    struct usage *seen = seen_find(&r->identities, id->hash);
    struct spread *spread = &r->spreads[id->ns - first];
    struct writing writing = writing_of(id->written);
    r->has_failed |= !seen;
    if (!seen)
        return;
    bool is_new = seen->seen.weight == 0,
         is_event = is_new || !o->continues || r->key || !r->has_events;
    spread->values += is_new;
    if (is_new && id->ns->normalize == NORMALIZE_NONE) {
        struct formed *f = &spread->forms[form_of(id->written)];
        f->lengths |= length_bit(id->written.len);
        if (f->values++ < STRANGERS_MAX)
            begin_group(r, &f->first[f->values - 1], id);
    }
    spread->zeros += is_new && id->written.data[0] == '0';
    spread->events += is_event;
    seen->events += is_event;
    seen->line = is_new ? (uint32_t)o->rows->line : seen->line;
    seen->seen.weight += seen->seen.weight < INT32_MAX ? (uint32_t)o->n_rows : 0;
    seen->money = int64_add_saturating(seen->money, o->account.money);
    seen->has_nameless |= !owner;
    uint8_t n = owner ? add_mark(&seen->owners, owner->hash, (size_t)(owner->ns - first)) : 0;
    seen->n_owners = n > seen->n_owners ? n : seen->n_owners;
    seen->joins_owners |= owner && owner->ns->limit > 1 && owner->ns->priority < id->ns->priority;
    n = r->name && r->name->now.filled ? add_mark(&seen->names, hash64(r->name->now.first), 0) : 0;
    seen->n_names = n > seen->n_names ? n : seen->n_names;
    r->returning += !is_new && (!owner || owner->ns->priority > id->ns->priority);

    if (r->identities.has_forgotten && !r->is_partial)
        r->is_partial = may_have_missed(r, id, seen);

    const char *reason = find_reason(r, id, seen);
    if (!writing.has_digit && !writing.has_letter)
        suspect(r, id, seen, "placeholder_identity",
                "has a value without a letter or a digit, which would make one person of all its "
                "rows; leave out the value or the column");
    else if (reason)
        suspect(r, id, seen, "shared_identity", reason);
    if (seen->seen.weight > 1 && seen->seen.weight > r->least_largest)
        rank(r, id, seen);
}

void people_name(struct reconcile *r, const struct order *o)
{
    const struct schema *s = r->map->schema;
    const struct oneid_event *e = &o->e->event;
    struct named *ids = r->ids;
    size_t n = 0;
    arena_reset(&r->scratch);
    for (const struct oneid_identity *id = e->ids; id < e->ids + e->n_ids; id++) {
        struct bytes normal;
        bool is_receipt = r->map->walk_ins && id->ns == r->map->walk_ins->name;
        if (is_receipt || csv_identity_problem(s, id, &r->scratch, &normal))
            continue;
        struct named *new = &ids[n];
        new->ns = schema_namespace_by_name(s, bytes_of_str(id->ns));
        new->written = bytes_of_str_of(id->value);
        new->hash = hash64_seed(normal, new->ns->id);
        const struct named *same = ids;
        while (same->hash != new->hash)
            same++;
        n += same == new;
        seen_expect(&r->identities, new->hash);
        traces_expect(&r->traces, new->hash);
    }
    r->n_ids = n;
}

void people_add(struct reconcile *r, const struct order *o)
{
    for (const struct named *id = r->ids; id < r->ids + r->n_ids; id++)
        add_identity(r, o, id, owner_of(id, r->ids, r->n_ids));
}

/* --- the file --- */

static int compare_groups(const void *a, const void *b)
{
    const struct group *x = a, *y = b;
    if (x->all.rows != y->all.rows)
        return x->all.rows > y->all.rows ? -1 : 1;
    return (x->all.line > y->all.line) - (x->all.line < y->all.line);
}

/* The most events of another value of its namespace. */
static uint64_t next_largest(const struct reconcile *r, const struct group *g)
{
    uint64_t most = 1;
    for (const struct group *other = r->largest; other < r->largest + r->n_largest; other++)
        most = other != g && other->ns == g->ns && other->events > most ? other->events : most;
    return most;
}

/* A landline among mobile numbers, or POS01 among numbers. */
static bool is_written_apart(const struct group *g, const struct spread *all)
{
    const struct evidence *c = g->column;
    struct csv_shape own = csv_look_shape(bytes_of(g->cell, g->len));
    if (!c || (c->hints & CSV_NAME_ACCOUNT) || g->ns->normalize == NORMALIZE_EMAIL)
        return false;
    for (size_t i = 0; c->n_shapes == 2 && i < c->n_shapes; i++) {
        if (strcmp(c->shapes[i].shape.text, own.text) == 0 && c->shapes[i].all.rows == g->all.rows)
            return true;
    }
    return g->has_zero && all->zeros == 1 && g->ns->normalize == NORMALIZE_PHONE;
}

/* Where no other column tells people apart, a card for walk-ins shows by its size alone. A best
 * customer has neighbours that are nearly as good. Views are too uneven to tell. */
static bool stands_out(const struct reconcile *r, const struct group *g)
{
    const struct spread *all = &r->spreads[g->ns - r->map->schema->namespaces];
    uint64_t others = all->values - 1, rest = all->events - g->events;
    if (others < 2 || !g->ns->bridges || g->ns->limit > OWNER_LIMIT || g->events < 2)
        return false;
    bool has_owner = g->people == 1 && !g->has_nameless;
    uint64_t times = g->events * others / (rest ? rest : 1); /* the others' average */
    if ((g->is_made_up || (!has_owner && others >= FAMILY && is_written_apart(g, all))) &&
        g->events >= FAMILY && times >= 2 && g->events >= next_largest(r, g))
        return true;
    if (g->people > 1 && g->has_nameless && g->events >= FAMILY && 5 * g->events >= all->events &&
        times >= FAMILY)
        return true;
    if (others < CROWD || (r->has_events && !r->sale))
        return false;
    /* The shop's own card may have a name and a phone, too. */
    if (g->events >= (has_owner ? 2 * CROWD : CROWD + 1) && 4 * g->events >= all->events &&
        g->events >= (has_owner ? CROWD : FAMILY) * next_largest(r, g))
        return true;
    if (has_owner)
        return false;
    if (g->events >= 200 && times >= 100 && 50 * g->events >= all->events)
        return true;
    return g->events >= 8 && 10 * g->events >= all->events && times >= 6 &&
           (g->events >= 3 * next_largest(r, g) || times >= 30);
}

static void stop_at(struct reconcile *r, const struct group *g, const char *kind,
                    const char *reason)
{
    struct bytes cell = reconcile_copy(r, bytes_of(g->cell, g->len));
    size_t n_ids = 0;
    for (struct evidence *c = r->columns; c < r->end; c++)
        n_ids += role_of(c) == COLUMN_ID;
    stop_begin(r, kind, g->column, cell, &g->all, reason);
    if (g->column && g->column < r->columns + r->n_cells) {
        stop_choose(r, "no_value", NULL);
        stop_edit_value(r, g->column, cell, "");
        if (n_ids > 1) {
            stop_choose(r, "skip", NULL);
            stop_edit_role(r, g->column, "skip");
        }
    }
    stop_end(r, true);
}

/* Words among codes, or a code among numbers. Accounts have any form, unless the others have one
 * length. A random code lacks letters or digits by chance, but has the others' length. */
static bool is_stranger(const struct group *g, const struct spread *all, enum form form)
{
    uint64_t own = all->forms[form].values, others = all->values - own, lengths = 0;
    for (size_t k = 0; k < FORMS; k++)
        lengths |= k == form ? 0 : all->forms[k].lengths;
    if (!g->column || !g->ns->bridges || g->ns->limit > OWNER_LIMIT ||
        ((lengths & length_bit(g->len)) && (uint8_t)g->cell[0] < 0x80))
        return false;
    if (g->column->hints & CSV_NAME_ACCOUNT)
        return others >= CROWD * own && (lengths & (lengths - 1)) == 0;
    if (form != FORM_WORDS)
        return others >= 2 * own * CROWD;
    return others >= (g->events > 1 && own <= FAMILY ? 2 : CROWD) * own;
}

static bool is_total(const struct reconcile *r, const struct group *g)
{
    for (const struct total_row *t = r->totals; t < r->totals + r->n_totals; t++) {
        if (t->column == g->column && bytes_equal(t->cell, bytes_of(g->cell, g->len)))
            return true;
    }
    return false;
}

static void suspect_strangers(struct reconcile *r, struct spread *all, enum form form)
{
    struct formed *f = &all->forms[form];
    for (size_t i = 0; f->values <= STRANGERS_MAX && i < f->values; i++) {
        struct group *g = &f->first[i];
        const struct usage *seen = seen_find(&r->identities, g->hash);
        g->all.rows = 1; /* if it is forgotten */
        if (seen && seen->seen.weight > 0)
            update_group(g, seen);
        if (r->n_suspects == GROUPS_MAX || find_group(r->suspects, r->n_suspects, g->hash) ||
            !is_stranger(g, all, form) || is_total(r, g))
            continue;
        g->kind = "placeholder_identity";
        g->reason = "has a value that is written unlike the others, and may stand for nobody; "
                    "leave out the value";
        r->suspects[r->n_suspects++] = *g;
    }
}

void people_judge(struct reconcile *r, struct reconciliation *out)
{
    struct reconciled_group *shown = reconcile_alloc(r, SHOWN_MAX * sizeof *shown);
    for (size_t i = 0; i < r->map->schema->n_namespaces * FORMS; i++)
        suspect_strangers(r, &r->spreads[i / FORMS], (enum form)(i % FORMS));
    qsort(r->largest, r->n_largest, sizeof *r->largest, compare_groups);
    qsort(r->suspects, r->n_suspects, sizeof *r->suspects, compare_groups);
    for (const struct group *g = r->suspects; g < r->suspects + r->n_suspects; g++)
        stop_at(r, g, g->kind, g->reason);
    for (const struct group *g = r->largest; shown && g < r->largest + r->n_largest; g++) {
        if (!find_group(r->suspects, r->n_suspects, g->hash) && stands_out(r, g))
            stop_at(r, g, "shared_identity",
                    "has a value that stands out from the others, as a card for walk-in customers "
                    "does; leave out the value");
        if (out->n_groups < SHOWN_MAX && g->column)
            shown[out->n_groups++] =
                (struct reconciled_group){.column = g->column->name,
                                          .value = reconcile_copy(r, bytes_of(g->cell, g->len)),
                                          .ns = g->ns->name,
                                          .rows = g->all.rows,
                                          .line = g->all.line,
                                          .people = g->people == 0      ? 1
                                                    : g->people < CROWD ? g->people
                                                                        : CROWD - 1};
    }
    out->groups = shown;
}
