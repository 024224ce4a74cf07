/* Samples the identities and order numbers that a number format has changed, and judges the
 * cluster's answers about them (importer/spellings.h). */
#include "reconcile_internal.h"

/* A sample has evenly spaced cells, the last cells, and the lowest number. That number is often
 * the oldest member's, however the file is sorted. */
enum {
    PROBES_SPACED = 2048,
    PROBES_LAST = 128,
    PROBE_LOWEST = PROBES_SPACED + PROBES_LAST,
    PROBES = PROBE_LOWEST + 1
};
enum { SAMPLES_MAX = 8 }; /* columns */
enum spelling { PLAIN, SHOWN, SPELLINGS };

/* One cell. An order number has a probe for each identity of its row. */
struct probe {
    uint64_t line;  /* 0: the slot is empty */
    uint64_t index; /* among the column's formatted cells */
    decimal_t money;
    const char *ns;
    const char *event;   /* NULL: the cell is an identity */
    struct bytes person; /* with `event`: the identity that has the order */
    struct bytes texts[SPELLINGS];
    struct buf storage; /* of `person` and `texts` */
    enum spellings_answer answers[SPELLINGS];
};

struct formatted_sample {
    uint64_t n_cells;
    unsigned halvings; /* the spaced cells are 2^halvings apart */
    size_t n_asked;    /* SPELLINGS for each slot */
    struct probe probes[PROBES];
};

/* --- sampling --- */

static struct bytes store(struct buf *storage, struct bytes text)
{
    buf_put(storage, text.data, text.len);
    return bytes_of(storage->data + storage->len - text.len, text.len);
}

static void keep(struct probe *slot, const struct probe *p)
{
    struct buf storage = slot->storage;
    buf_reset(&storage);
    (void)buf_reserve(&storage, p->person.len + p->texts[PLAIN].len + p->texts[SHOWN].len);
    *slot = *p;
    slot->person = store(&storage, p->person);
    for (size_t i = 0; i < SPELLINGS; i++)
        slot->texts[i] = store(&storage, p->texts[i]);
    slot->storage = storage;
}

static void halve(struct formatted_sample *s)
{
    for (size_t i = 1; i < PROBES_SPACED / 2; i++)
        keep(&s->probes[i], &s->probes[2 * i]);
    for (size_t i = PROBES_SPACED / 2; i < PROBES_SPACED; i++)
        s->probes[i].line = 0;
    s->halvings++;
}

static bool is_spaced(const struct formatted_sample *s, const struct probe *p)
{
    return p->index % (UINT64_C(1) << s->halvings) == 0;
}

static bool is_lower(struct bytes a, struct bytes b)
{
    return a.len != b.len ? a.len < b.len : memcmp(a.data, b.data, a.len) < 0;
}

static void add_probe(struct formatted_sample *s, struct probe *p)
{
    struct probe *lowest = &s->probes[PROBE_LOWEST];
    p->index = s->n_cells++;
    if (p->index >> s->halvings == PROBES_SPACED)
        halve(s);
    if (is_spaced(s, p))
        keep(&s->probes[p->index >> s->halvings], p);
    keep(&s->probes[PROBES_SPACED + p->index % PROBES_LAST], p);
    if (lowest->line == 0 || is_lower(p->texts[PLAIN], lowest->texts[PLAIN]))
        keep(lowest, p);
}

/* NULL: the slot is empty, or an earlier slot has the same cell. */
static struct probe *probe_at(struct formatted_sample *s, size_t slot)
{
    struct probe *p = &s->probes[slot];
    bool is_repeat = (slot >= PROBES_SPACED && is_spaced(s, p)) ||
                     (slot == PROBE_LOWEST && p->index + PROBES_LAST >= s->n_cells);
    return p->line == 0 || is_repeat ? NULL : p;
}

static struct oneid_identity identity_of(const char *ns, struct bytes value)
{
    return (struct oneid_identity){ns, {(const char *)value.data, value.len}};
}

/* 139-0025-0001 and 13900250001 are one phone. */
static bool are_two_identities(struct reconcile *r, const struct probe *p)
{
    struct bytes normal[SPELLINGS];
    for (size_t i = 0; i < SPELLINGS; i++) {
        struct oneid_identity id = identity_of(p->ns, p->texts[i]);
        if (csv_identity_problem(r->map->schema, &id, &r->scratch, &normal[i]))
            return false;
    }
    return !bytes_equal(normal[PLAIN], normal[SHOWN]);
}

/* Another spelling in such a column can make a second person, order, refund or message. */
static bool is_naming(enum column_role role)
{
    return role == COLUMN_ID || role == COLUMN_FIELD || role == COLUMN_MESSAGE_ID ||
           role == COLUMN_REFUND || role == COLUMN_REFUND_OF || role == COLUMN_EXCHANGE;
}

static void sample(struct reconcile *r, struct evidence *c, struct probe *p)
{
    if (!c->sample && r->n_samples < SAMPLES_MAX) {
        c->sample = reconcile_alloc(r, sizeof *c->sample);
        r->n_samples++;
    }
    if (c->sample && p->person.len <= IDENTITY_VALUE_MAX)
        add_probe(c->sample, p);
}

static void add_cell(struct reconcile *r, const struct order *o, struct evidence *c,
                     struct bytes plain)
{
    struct probe p = {.line = o->rows->line,
                      .money = o->account.money,
                      .ns = c->column->target,
                      .texts = {plain, cell_of(r, o->rows, c)}};
    if (plain.len > IDENTITY_VALUE_MAX || p.texts[SHOWN].len > IDENTITY_VALUE_MAX ||
        p.texts[SHOWN].len == 0 || (role_of(c) == COLUMN_ID && !are_two_identities(r, &p)))
        return;
    c->is_formatted = true;
    if (role_of(c) == COLUMN_ID) {
        sample(r, c, &p);
    } else if ((c == r->key || role_of(c) == COLUMN_REFUND_OF) && o->e->record) {
        p.event = o->e->event.name;
        for (size_t i = 0; i < r->n_ids; i++) { /* the cluster may know only one of them */
            p.ns = r->ids[i].ns->name;
            p.person = r->ids[i].written;
            sample(r, c, &p);
        }
    }
}

void formatted_add(struct reconcile *r, const struct order *o)
{
    for (size_t i = 0; o->rows->plain && i < r->n_cells; i++) {
        struct evidence *c = &r->columns[i];
        if (o->rows->plain[i].len > 0 && is_naming(role_of(c)))
            add_cell(r, o, c, o->rows->plain[i]);
    }
}

void formatted_close(struct evidence *c)
{
    for (size_t i = 0; c->sample && i < PROBES; i++)
        buf_free(&c->sample->probes[i].storage);
}

/* --- asking --- */

static bool next_question(struct formatted_sample *s, struct spellings_question *out)
{
    while (s->n_asked / SPELLINGS < PROBES) {
        struct probe *p = probe_at(s, s->n_asked / SPELLINGS);
        size_t spelling = s->n_asked++ % SPELLINGS;
        if (!p)
            continue;
        *out = (struct spellings_question){
            .person = identity_of(p->ns, p->event ? p->person : p->texts[spelling]),
            .event = p->event,
            .key = p->texts[spelling],
            .answer = &p->answers[spelling]};
        return true;
    }
    return false;
}

bool spellings_next_question(struct reconcile *r, struct spellings_question *out)
{
    for (struct evidence *c = r->columns; c < r->end; c++) {
        if ((c->sample && next_question(c->sample, out)) || former_key_next_question(r, c, out))
            return true;
    }
    return zeros_next_question(r, out);
}

/* --- judging --- */

struct finding {
    struct share plain; /* the cells that the cluster has in that spelling only */
    struct bytes example;
    bool has_shown; /* it has a cell in that spelling only */
    bool is_unchecked;
};

static struct finding finding_of(const struct evidence *c)
{
    struct finding f = {0};
    uint64_t last_line = 0;
    for (size_t slot = 0; c->sample && slot < PROBES; slot++) {
        const struct probe *p = probe_at(c->sample, slot);
        if (!p)
            continue;
        enum spellings_answer plain = p->answers[PLAIN], shown = p->answers[SHOWN];
        f.is_unchecked |= plain == SPELLINGS_UNKNOWN || shown == SPELLINGS_UNKNOWN;
        f.has_shown |= plain == SPELLINGS_ABSENT && shown == SPELLINGS_PRESENT;
        if (plain != SPELLINGS_PRESENT || shown != SPELLINGS_ABSENT || p->line == last_line)
            continue;
        last_line = p->line;
        if (f.plain.rows == 0 || p->line < f.plain.line) {
            f.plain.line = p->line;
            f.example = p->texts[SHOWN];
        }
        share_add(&f.plain, 1, p->money, p->line);
    }
    return f;
}

/* Without any evidence, a return spells its sale as the column of order numbers does. */
static bool is_stored_as_shown(const struct reconcile *r, const struct evidence *c)
{
    struct finding f = finding_of(c);
    if (role_of(c) == COLUMN_REFUND_OF && r->key && !f.has_shown && f.plain.rows == 0)
        f = finding_of(r->key);
    return f.has_shown && f.plain.rows == 0;
}

/* A choice covers all formatted columns: an import that took the plain member also took the plain
 * message id, which cannot be looked up. */
static void offer(struct reconcile *r, enum column_format format)
{
    stop_choose(r, column_format_name(format), NULL);
    for (const struct evidence *c = r->columns; c < r->end; c++) {
        if (c->is_formatted)
            stop_edit_format(r, c, is_stored_as_shown(r, c) ? COLUMN_FORMAT_SHOWN : format);
    }
}

static const char *reason_of(struct reconcile *r, const struct evidence *c, const struct finding *f)
{
    const char *what = role_of(c) == COLUMN_ID && c != r->key ? "people" : "orders";
    if (f->has_shown)
        return reconcile_print(
            r,
            "has a number format, and the cluster has these %s under the plain numbers but others "
            "as shown; either reading adds some twice, so import the two kinds in separate files",
            what);
    return reconcile_print(
        r,
        "has a number format, but the cluster has these %s only under the plain numbers; say plain "
        "if they are the same, or shown to add them as new ones",
        what);
}

void formatted_judge(struct reconcile *r, struct reconciliation *out)
{
    bool has_stopped = false;
    for (const struct evidence *c = r->columns; c < r->end; c++) {
        struct finding f = finding_of(c);
        bool has_gaps = c->sample && c->sample->halvings > 0;
        out->has_unchecked_formats |= f.is_unchecked || (has_gaps && f.plain.rows == 0);
        if (has_stopped || f.plain.rows == 0)
            continue;
        has_stopped = true;
        stop_begin(r, f.has_shown ? "mixed_numbers" : "formatted_number", c, f.example, &f.plain,
                   reason_of(r, c, &f));
        offer(r, COLUMN_FORMAT_PLAIN);
        offer(r, COLUMN_FORMAT_SHOWN);
        stop_end(r, false);
    }
}
