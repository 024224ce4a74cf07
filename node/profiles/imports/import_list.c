/* Row 'j': u32 the newest closed import, then each undone one as u32. Missing: none.
 * Row 'J': for each listed import, oldest first: u32 id, u64 token, u32 last day, u8 whether its
 * undo is over. Row 'J' be64 id: an ImportEntry, without its state. */
#include "import_list.h"
#include "erase.h"
#include "marks.h"
#include "opt_outs.h"

#include <proto/imports.h>

enum { LISTED_SIZE = 17 };

struct listed {
    uint32_t id;
    uint64_t token;
    int32_t last_day;
    bool is_over;
};
struct list {
    struct listed *items; /* with room for one more */
    size_t n;
};

/* --- decisions --- */

void import_list_load_decisions(struct machine *m)
{
    struct bytes value;
    if (!store_get(m->o.store, kind_key(KIND_IMPORT_FATES), &value))
        return;
    struct reader r = reader_of(value);
    m->catalogue->closed_import = reader_u32(&r);
    if (!r.ok || value.len % sizeof(uint32_t) != 0)
        machine_damaged(m, "decisions on imports");
    else
        buf_put(&m->catalogue->undone_imports, r.p, reader_left(&r));
}

void import_list_adopt(struct machine *m, const struct catalogue *was)
{
    const struct catalogue *now = m->catalogue;
    if (now->relinks_from_ms != was->relinks_from_ms)
        import_queue_begin_round(m);
    if (now->closed_import == was->closed_import &&
        bytes_equal(buf_bytes(&now->undone_imports), buf_bytes(&was->undone_imports)))
        return;
    if (now->undone_imports.len > was->undone_imports.len)
        erase_mark_undone(m); /* any shard's log may have its rows */
    buf_reset(&m->row);
    buf_put_u32(&m->row, now->closed_import);
    buf_put(&m->row, now->undone_imports.data, now->undone_imports.len);
    store_put(m->o.store, kind_key(KIND_IMPORT_FATES), buf_bytes(&m->row));
    import_queue_reconsider(m);
}

/* A replica that lacks the memory must stop: the others go on with the decision. */
static void decide(struct machine *m, uint32_t closed, uint32_t undone)
{
    struct catalogue *next = NULL;
    struct error err;
    if (catalogue_decide_imports(m->catalogue, closed, undone, &next, &err) == ERR_OK)
        segments_adopt(m, next, NULL);
    else
        m->error = err;
}

/* --- rows --- */

static struct list list_get(struct machine *m)
{
    struct bytes value = {0};
    (void)store_get(m->o.store, kind_key(KIND_IMPORT_LIST), &value);
    struct list l = {arena_must(&m->scratch, (value.len / LISTED_SIZE + 1) * sizeof *l.items), 0};
    if (value.len % LISTED_SIZE != 0)
        machine_damaged(m, "list of imports");
    for (struct reader r = reader_of(value); reader_left(&r) >= LISTED_SIZE; l.n++) {
        l.items[l.n].id = reader_u32(&r);
        l.items[l.n].token = reader_u64(&r);
        l.items[l.n].last_day = (int32_t)reader_u32(&r);
        l.items[l.n].is_over = reader_u8(&r) != 0;
    }
    return l;
}

static Oneid__V1__ImportState state_of(const struct machine *m, const struct listed *i)
{
    enum import_fate fate = import_fate(m, i->id);
    if (fate == IMPORT_UNDONE)
        return i->is_over ? ONEID__V1__IMPORT_STATE__IMPORT_STATE_UNDONE
                          : ONEID__V1__IMPORT_STATE__IMPORT_STATE_UNDOING;
    /* An older import with more days may keep it from closing. */
    return fate == IMPORT_OPEN && i->last_day >= m->today
               ? ONEID__V1__IMPORT_STATE__IMPORT_STATE_OPEN
               : ONEID__V1__IMPORT_STATE__IMPORT_STATE_CLOSED;
}

static bool is_undoing(const struct machine *m, const struct listed *i)
{
    return import_fate(m, i->id) == IMPORT_UNDONE && !i->is_over;
}

/* Forgets the oldest that are decided, if there are too many. */
static void list_put(struct machine *m, struct list l)
{
    size_t spare = l.n > IMPORTS_LISTED_MAX ? l.n - IMPORTS_LISTED_MAX : 0;
    buf_reset(&m->row);
    for (const struct listed *i = l.items; i < l.items + l.n; i++) {
        if (spare > 0 && import_fate(m, i->id) != IMPORT_OPEN && !is_undoing(m, i)) {
            store_del(m->o.store, key_of_number(m, KIND_IMPORT_LIST, i->id));
            spare--;
            continue;
        }
        buf_put_u32(&m->row, i->id);
        buf_put_u64(&m->row, i->token);
        buf_put_u32(&m->row, (uint32_t)i->last_day);
        buf_put_u8(&m->row, i->is_over);
    }
    store_put(m->o.store, kind_key(KIND_IMPORT_LIST), buf_bytes(&m->row));
}

static Oneid__V1__ImportEntry *entry_unpack(struct machine *m, struct bytes packed)
{
    struct error err;
    Oneid__V1__ImportEntry *e =
        generated_unpack(&oneid__v1__import_entry__descriptor, packed, &m->scratch, &err);
    return e && e->sender.len <= IMPORT_TEXT_MAX && e->file.len <= IMPORT_TEXT_MAX &&
                   e->undone_by.len <= IMPORT_TEXT_MAX
               ? e
               : NULL;
}

/* An empty one if the row is damaged. */
static Oneid__V1__ImportEntry entry_of(struct machine *m, const struct listed *i)
{
    struct bytes value;
    const Oneid__V1__ImportEntry *e =
        store_get(m->o.store, key_of_number(m, KIND_IMPORT_LIST, i->id), &value)
            ? entry_unpack(m, value)
            : NULL;
    if (e)
        return *e;
    machine_damaged(m, "import");
    return (Oneid__V1__ImportEntry){GENERATED(import_entry)};
}

static void entry_store(struct machine *m, const Oneid__V1__ImportEntry *e)
{
    buf_reset(&m->row);
    generated_pack(&e->base, &m->row);
    store_put(m->o.store, key_of_number(m, KIND_IMPORT_LIST, e->id), buf_bytes(&m->row));
}

/* --- closing --- */

/* Oldest first, so that one number says which are closed. */
static void close_due(struct machine *m, struct list l)
{
    size_t n_open = 0;
    uint32_t closed = 0;
    for (size_t i = 0; i < l.n; i++)
        n_open += import_fate(m, l.items[i].id) == IMPORT_OPEN;
    for (const struct listed *i = l.items; i < l.items + l.n; i++) {
        if (import_fate(m, i->id) != IMPORT_OPEN)
            continue;
        if (i->last_day >= m->today && n_open <= IMPORTS_OPEN_MAX)
            break;
        closed = i->id;
        n_open--;
    }
    if (closed != 0)
        decide(m, closed, 0);
}

/* Only shard 0 knows when an undo is over, and with it the need for the rows that it reads. */
static void advance_relinks(struct machine *m, struct list l)
{
    struct catalogue *next = NULL;
    struct error err;
    size_t n = 0;
    while (n < l.n && import_fate(m, l.items[n].id) != IMPORT_OPEN && !is_undoing(m, &l.items[n]))
        n++;
    msec_t from_ms = n < l.n ? entry_of(m, &l.items[n]).began_ms : m->clock;
    msec_t was_ms = m->catalogue->relinks_from_ms;
    if (n == 0 || from_ms <= was_ms || entry_of(m, &l.items[n - 1]).began_ms < was_ms)
        return; /* no import has ended since */
    if (catalogue_decide_imports(m->catalogue, 0, 0, &next, &err) != ERR_OK) {
        m->error = err;
        return;
    }
    next->relinks_from_ms = from_ms;
    segments_adopt(m, next, NULL);
}

void import_list_close_due(struct machine *m)
{
    if (m->o.shard != SEGMENTS_AUTHORITY || machine_rules(m) < RULES_IMPORTS)
        return;
    struct list l = list_get(m);
    close_due(m, l);
    if (machine_rules(m) >= RULES_WITHDRAWALS)
        advance_relinks(m, l);
}

uint32_t import_list_undoing(struct machine *m)
{
    if (m->o.shard != SEGMENTS_AUTHORITY || m->catalogue->undone_imports.len == 0)
        return 0;
    struct list l = list_get(m);
    for (size_t i = 0; i < l.n; i++) {
        if (is_undoing(m, &l.items[i]))
            return l.items[i].id;
    }
    return 0;
}

/* --- commands --- */

/* The command's own entry. NULL: the reply is filled. */
static const Oneid__V1__ImportEntry *admit(struct machine *m, const struct command *c,
                                           struct arena *arena, struct reply *out)
{
    struct error err;
    const Oneid__V1__ImportEntry *e = entry_unpack(m, c->content);
    if (m->o.shard != SEGMENTS_AUTHORITY)
        *out = (struct reply){.status = REPLY_WRONG_SHARD};
    else if (rules_require(machine_rules(m), RULES_IMPORTS, "the list of imports", &err) != ERR_OK)
        reply_fail_copy(out, err.code, err.msg, arena);
    else if (!e)
        reply_fail(out, ERR_MALFORMED, "the import's description is malformed, or too long");
    else
        return e;
    return NULL;
}

/* NULL: the reply is filled. */
static struct listed *find(struct list l, uint32_t id, struct reply *out)
{
    for (size_t i = 0; i < l.n; i++) {
        if (l.items[i].id == id)
            return &l.items[i];
    }
    reply_fail(out, ERR_NOT_FOUND,
               CODED(import_not_listed, "no such import: see oneidctl imports"));
    return NULL;
}

static void answer(struct machine *m, const ProtobufCMessage *message, struct arena *arena,
                   struct reply *out)
{
    buf_reset(&m->row);
    generated_pack(message, &m->row);
    *out = (struct reply){.status = REPLY_OK,
                          .catalogue = m->catalogue->version,
                          .content = arena_copy(arena, buf_bytes(&m->row))};
    if (out->content.len != m->row.len)
        reply_fail(out, ERR_NOMEM, "no memory for the reply");
}

/* From the clock, so that no restore gives it out again. */
static uint32_t next_id(const struct machine *m, struct list l)
{
    uint32_t last = l.n > 0 ? l.items[l.n - 1].id : 0, now = import_id_at(m->clock);
    last = last > m->catalogue->closed_import ? last : m->catalogue->closed_import;
    return now > last ? now : last + 1;
}

void import_list_begin(struct machine *m, const struct command *c, struct arena *arena,
                       struct reply *out)
{
    const Oneid__V1__ImportEntry *told = admit(m, c, arena, out);
    if (!told)
        return;
    struct list l = list_get(m);
    struct listed *i = l.items;
    while (i < l.items + l.n && i->token != c->cursor)
        i++;
    if (i == l.items + l.n) {
        int32_t days = c->limit < IMPORT_DAYS_MAX ? (int32_t)c->limit : IMPORT_DAYS_MAX;
        *i = (struct listed){next_id(m, l), c->cursor, m->today + days, false};
        if (i->id > IMPORT_ID_MAX) {
            reply_fail(out, ERR_INTERNAL, "no id left for an import");
            return;
        }
        l.n++;
        entry_store(m, &(Oneid__V1__ImportEntry){GENERATED(import_entry), .id = i->id,
                                                 .began_ms = m->clock, .sender = told->sender,
                                                 .file = told->file, .last_day = i->last_day});
        close_due(m, l);
        list_put(m, l);
    }
    Oneid__V1__ImportEntry e = entry_of(m, i);
    e.state = state_of(m, i);
    answer(m, &e.base, arena, out);
}

void import_list_end(struct machine *m, const struct command *c, struct arena *arena,
                     struct reply *out)
{
    const Oneid__V1__ImportEntry *told = admit(m, c, arena, out);
    const struct listed *i = told ? find(list_get(m), c->import, out) : NULL;
    if (!i)
        return;
    Oneid__V1__ImportEntry e = entry_of(m, i);
    if (!e.has_ended) {
        e.has_ended = true;
        e.rows = told->rows;
        e.is_complete = told->is_complete;
        entry_store(m, &e);
    }
    *out = (struct reply){.status = REPLY_OK};
}

void import_list_undo(struct machine *m, const struct command *c, struct arena *arena,
                      struct reply *out)
{
    const Oneid__V1__ImportEntry *told = admit(m, c, arena, out);
    struct list l = told ? list_get(m) : (struct list){0};
    struct listed *i = told ? find(l, c->import, out) : NULL;
    if (!i)
        return;
    enum import_fate fate = import_fate(m, i->id);
    if (fate == IMPORT_UNDONE && c->forever) {
        if (!i->is_over)
            models_make_all_due(m);
        i->is_over = true;
        list_put(m, l);
    } else if (fate == IMPORT_OPEN && !c->forever && i->last_day >= m->today) {
        Oneid__V1__ImportEntry e = entry_of(m, i);
        e.undone_by = told->undone_by;
        e.undone_ms = m->clock;
        entry_store(m, &e);
        if (told->keeps_opt_outs && machine_rules(m) >= RULES_ONE_MODEL)
            decide(m, 0, opt_outs_decision(i->id));
        decide(m, 0, i->id);
    } else if (fate != IMPORT_UNDONE) {
        reply_fail(out, c->forever ? ERR_CONFLICT : ERR_TOO_OLD,
                   c->forever ? "the import is not being undone"
                              : "the import is closed, and can no longer be undone");
        return;
    }
    segments_answer(m, REPLY_OK, arena, out);
}

void import_list_read(struct machine *m, msec_t now_ms, const struct command *c,
                      struct arena *arena, struct reply *out)
{
    (void)now_ms;
    if (!admit(m, c, arena, out))
        return;
    struct list l = list_get(m);
    Oneid__V1__ImportList all = {GENERATED(import_list)};
    Oneid__V1__ImportEntry *entries = arena_must(&m->scratch, l.n * sizeof *entries);
    if (c->import != 0 && !find(l, c->import, out))
        return;
    all.imports = arena_must(&m->scratch, l.n * sizeof(void *));
    for (size_t i = l.n; i-- > 0;) {
        if (c->import != 0 && l.items[i].id != c->import)
            continue;
        entries[i] = entry_of(m, &l.items[i]);
        entries[i].state = state_of(m, &l.items[i]);
        all.imports[all.n_imports++] = &entries[i];
    }
    answer(m, &all.base, arena, out);
}
