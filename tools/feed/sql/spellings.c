/* Where the database ignores case, a cell gets the spelling of the member or the row it names. */
#include "cluster_facts.h"
#include "query.h"

#include <base/arena_must.h>
#include <base/hash.h>
#include <cluster/tables.h>
#include <oneid/tables.h>

#include <ctype.h>

/* An entry is (pass + 1) << PASS_SHIFT | TWINS | capitals. Its owner is a query's place, or TABLES.
 * With TWINS, the owner has several spellings of the name, and each has an entry of its own. */
enum { LETTERS_MAX = 39, PASS_SHIFT = 40, TABLES = FEED_QUERIES_MAX };
static const uint64_t TWINS = UINT64_C(1) << LETTERS_MAX, CAPITALS = TWINS - 1;

struct name {
    uint64_t folded;   /* a hash of its kind, and its text in lower case; 0: it has no letters */
    uint64_t capitals; /* a bit for each of the first letters */
};

static struct name name_of(uint64_t kind, struct bytes text)
{
    struct name n = {.folded = kind};
    unsigned letters = 0;
    for (const uint8_t *at = text.data; at < text.data + text.len; at++) {
        const bool folds = isalpha(*at) && letters < LETTERS_MAX;
        n.folded = hash_u64(n.folded) + (uint64_t)(folds ? tolower(*at) : *at);
        n.capitals |= folds ? (uint64_t)(isupper(*at) != 0) << letters++ : 0;
    }
    return letters ? n : (struct name){0};
}

/* Returns the entry, and raises it to `to` unless that is 0. A full disk also stops the pass. */
static uint64_t entry(struct spellings *s, size_t owner, uint64_t name, uint64_t to)
{
    const uint64_t key = hash_u64(hash_u64(name) + owner), was = tally_count(&s->seen, key);
    if (to > was)
        (void)tally_raise(&s->seen, key, to, &(struct error){0});
    return was;
}

/* The first spelling of a pass counts. False: this is another. A new name outdates the queries
 * among `readers` that have spelled it otherwise. */
static bool note(struct spellings *s, size_t owner, uint64_t pass, struct name n, uint64_t readers)
{
    const uint64_t seen = entry(s, owner, n.folded, 0);
    for (size_t p = 0; !seen && readers; p++, readers >>= 1) {
        const uint64_t read = readers & 1 ? entry(s, p, n.folded, 0) : 0;
        s->outdated |= (uint64_t)(read && (read & (TWINS | CAPITALS)) != n.capitals) << p;
    }
    if (seen >> PASS_SHIFT <= pass)
        (void)entry(s, owner, n.folded, (pass + 1) << PASS_SHIFT | n.capitals);
    if (seen >> PASS_SHIFT != pass + 1 || (seen & CAPITALS) == n.capitals)
        return true;
    (void)entry(s, owner, n.folded, seen | TWINS);
    (void)entry(s, owner, n.folded ^ (TWINS | n.capitals), pass + 1);
    (void)entry(s, owner, n.folded ^ (TWINS | (seen & CAPITALS)), pass + 1);
    return false;
}

/* False: the owner lacks the name. A twin's own spelling holds until a whole pass has lacked it. */
static bool respell(struct spellings *s, size_t owner, struct name n, struct bytes *cell,
                    struct arena *arena)
{
    const uint64_t seen = entry(s, owner, n.folded, 0);
    uint64_t flips = seen ? (seen & CAPITALS) ^ n.capitals : 0;
    const uint64_t twin = flips ? entry(s, owner, n.folded ^ (TWINS | n.capitals), 0) : 0;
    if (!flips || (twin && twin + 1 >= seen >> PASS_SHIFT))
        return seen != 0;
    uint8_t *at = memcpy(arena_must(arena, cell->len), cell->data, cell->len);
    for (cell->data = at; flips; flips >>= isalpha(*at++) != 0)
        *at ^= isalpha(*at) && flips & 1 ? 'a' - 'A' : 0;
    return true;
}

/* The cluster also has the rows of files, and those that the shop has deleted. A row with only a
 * name may come from an order's `name_of`, so it decides nothing. */
static enum error_code list_table(struct spellings *s, const struct schema_table *table,
                                  struct error *err)
{
    if (!s->client || entry(s, TABLES + 1, table->id, 0))
        return ERR_OK;
    struct oneid_result *r = NULL;
    const struct oneid_table_rows *page = NULL;
    do {
        struct oneid_result *last = r;
        r = oneid_wait(oneid_table_list(s->client, table->name, "", r ? page->cursor : "", 0, 0));
        oneid_result_free(last);
        page = cluster_facts_check(r, err) ? NULL : oneid_result_table_rows(r);
        for (size_t i = 0; page && i < page->n_rows; i++) {
            const struct oneid_table_row *row = page->rows[i];
            if (row->n_values > !!oneid_find_value(row->values, row->n_values, "name"))
                (void)note(s, TABLES, 0, name_of(~(uint64_t)table->id, bytes_of_str(row->key)), 0);
        }
    } while (page && page->cursor[0]);
    oneid_result_free(r);
    (void)entry(s, TABLES + 1, table->id, page != NULL);
    return page ? ERR_OK : err->code;
}

/* NULL: the column holds no keys of a table. */
static const struct schema_table *table_of(const struct column_map *m, const struct column *c)
{
    if (c->role == COLUMN_TRAIT || c->role == COLUMN_KEY)
        return c->trait ? c->trait->table : m->into;
    const struct schema_event *e = m->event && c->role == COLUMN_LINE
                                       ? schema_event_by_id(m->schema, m->event->lines)
                                   : c->role == COLUMN_FIELD ? m->event
                                                             : NULL;
    const struct schema_field *f = e ? schema_field_by_name(e, bytes_of_str(c->target)) : NULL;
    return f ? f->table : NULL;
}

/* WeChat tells its ids apart by their case, whatever the shop's collation does. */
static bool is_loose(const struct schema_namespace *ns)
{
    return ns->normalize == NORMALIZE_NONE && !ns->hash && !ns->is_walk_in &&
           !strstr(ns->name, "open") && !strstr(ns->name, "union") && !strstr(ns->name, "wecom") &&
           !strstr(ns->name, "external");
}

enum error_code spellings_take(const struct query_file *q, const struct column *c,
                               struct bytes *cell, bool *differs, struct arena *arena,
                               struct error *err)
{
    struct spellings *s = q->spellings;
    const struct schema_table *table = table_of(&q->map, c);
    const uint64_t own = UINT64_C(1) << q->place;
    if (table ? table->n_bound == 0 : c->role != COLUMN_ID || !is_loose(c->ns))
        return ERR_OK;
    const struct name n = name_of(table ? ~(uint64_t)table->id : c->ns->id, schema_trimmed(*cell));
    if (n.folded && c->role == COLUMN_KEY)
        (void)note(s, TABLES, q->pass, n, s->readers);
    if (!n.folded || c->role == COLUMN_KEY)
        return ERR_OK;
    if (table && list_table(s, table, err))
        return err->code;
    bool is_known = table && respell(s, TABLES, n, cell, arena);
    for (size_t p = 0; !table && !is_known && p < q->place; p++)
        is_known = s->members >> p & 1 && respell(s, p, n, cell, arena);
    if (is_known)
        return ERR_OK;
    const bool defines = !table && q->closes_deleted;
    s->readers |= own;
    s->members |= defines ? own : 0;
    *differs |= !note(s, q->place, q->pass, n, defines ? s->readers & -(own << 1) : 0) && !table;
    return ERR_OK;
}
