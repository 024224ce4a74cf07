/* Finds and deletes the rows that a fork has left to the other side.
 *
 * A PRUNE's content is a list of keys, each as `bytes`. The machine judges each key again. A
 * record stands for its view, fragments, book, tables and its rows 'm' and 't'. */
#include "cross.h"
#include "erase.h"
#include "row_holds.h"

#include <assert.h>

/* The work of one PRUNE, in rows. A profile takes several. */
enum { PRUNE_ROWS = 512, ROWS_A_PROFILE = 4, PAGE_KEYS = 1024 };

/* The first bytes of keys that may be foreign, in their order. */
static const char KINDS[] = "BIJKPWXabilnqvxy";

static bool is_foreign(struct machine *m, struct bytes key)
{
    struct bytes value;
    if (key.len == 0 || key.len > STORE_KEY_MAX)
        return false;
    switch (key.data[0]) {
    case 'P':
        return key.len >= 9 && row_kind(key) != 'V' && profile_is_foreign(m, row_key_number(key));
    case 'I':
        return key.len > 5 && entry_is_foreign(m, inspect_identity_of(key));
    case 'W':
        return !machine_owns(m, row_holds_slot_of(key));
    case 'X':
        return row_key_number(key) < m->refused_from;
    case 'x':
    case 'y':
        return m->refused_from > 0 && store_get(m->o.store, key, &value) && value.len == 8 &&
               bytes_load_u64(value.data) < m->refused_from;
    case 'B':
    case 'J':
    case 'K':
    case 'a':
    case 'b':
    case 'i':
    case 'l':
    case 'n':
    case 'q':
    case 'v':
        return m->o.shard != MAP_AUTHORITY;
    default:
        return false;
    }
}

static bool is_record(struct bytes key)
{
    return key.len == 9 && key.data[0] == 'P';
}

/* --- finding --- */

/* Goes on behind `place`. False: the PRUNE is full. */
static bool find_of_kind(struct machine *m, const char *kind, struct buf *place, size_t *rows,
                         struct buf *out)
{
    for (struct store_page page = {.n = PAGE_KEYS}; page.n == PAGE_KEYS;) {
        arena_reset(&m->scratch);
        page = store_keys(m->o.store, bytes_of(kind, 1), buf_bytes(place), PAGE_KEYS, &m->scratch);
        for (size_t i = 0; i < page.n; i++) {
            struct bytes key = page.keys[i];
            if (is_foreign(m, key)) {
                if (*rows >= PRUNE_ROWS)
                    return false;
                *rows += is_record(key) || *kind == 'W' ? ROWS_A_PROFILE : 1;
                buf_put_bytes(out, key);
            }
            buf_reset(place);
            buf_put(place, key.data, key.len);
        }
        store_return_values(m->o.store);
    }
    return true;
}

bool machine_find_foreign(const struct machine_options *o, struct buf *place, struct buf *out)
{
    struct machine m = {.o = *o};
    size_t rows = 0;
    bool has_room = true;
    arena_init(&m.scratch, 0);
    split_load(&m);
    for (const char *kind = KINDS; *kind && has_room && m.split.has_foreign; kind++) {
        if (place->len == 0 || place->data[0] <= (uint8_t)*kind)
            has_room = find_of_kind(&m, kind, place, &rows, out);
    }
    arena_close(&m.scratch);
    return has_room;
}

/* --- deleting --- */

static void prune_profile(struct machine *m, one_id id)
{
    struct arena_mark mark = arena_mark(&m->scratch);
    struct profile p;
    assert(!machine_owns(m, slot_of_one_id(id)));
    if (!profile_load_any(m, id, &p))
        return;
    if (p.rec.state == PROFILE_LIVE || (p.rec.state == PROFILE_MERGING && !p.rec.born_merging))
        emit_remove(m, id);
    profile_delete(m, &p);
    arena_rewind(&m->scratch, mark);
}

static bool is_list(struct bytes content)
{
    struct reader r = reader_of(content);
    while (r.ok && reader_left(&r) > 0)
        (void)reader_bytes(&r);
    return r.ok;
}

static void prune_rows(struct machine *m, struct bytes keys)
{
    const struct shard_stats was = m->counters;
    for (struct reader r = reader_of(keys); reader_left(&r) > 0;) {
        struct bytes key = reader_bytes(&r);
        if (!is_foreign(m, key))
            continue;
        if (is_record(key))
            prune_profile(m, row_key_number(key));
        else if (key.len > 0 && key.data[0] == 'W')
            row_holds_delete(m, key);
        else
            store_del(m->o.store, key);
    }
    m->foreign.profiles -= (int64_t)(was.profiles - m->counters.profiles);
    m->foreign.identities -= (int64_t)(was.identities - m->counters.identities);
    m->foreign.tombstones -= (int64_t)(was.tombstones - m->counters.tombstones);
}

void prune_step(struct machine *m, const struct command *c, struct arena *arena, struct reply *out)
{
    (void)arena;
    if (!is_list(c->content)) {
        reply_fail(out, ERR_MALFORMED, "the list of rows to prune is malformed");
        return;
    }
    *out = (struct reply){.status = REPLY_OK};
    if (!m->split.forked || (!m->split.has_foreign && c->content.len == 0))
        return;
    prune_rows(m, c->content);
    /* A late copy has brought the other side's identities into the log again. */
    if (c->forever || !m->split.has_foreign) {
        erase_mark_files(m);
        m->split.has_foreign = false;
        m->split.pruned_erasures = m->erasures;
        m->foreign = (struct foreign_share){0};
    }
    split_row_put(m);
}
