#include <importer/letter_case.h>

#include <base/arena_must.h>
#include <base/hash.h>
#include <cluster/tables.h>
#include <oneid/tables.h>

#include <ctype.h>

enum { REST_FACTOR = 20, REST_MIN_MS = 100 };

/* An entry is (pass + 1) << PASS_SHIFT | TWINS | capitals. With TWINS, the owner has several
 * spellings of the name, and each has an entry of its own. */
enum { LETTERS_MAX = 39, PASS_SHIFT = 40 };
static const uint64_t TWINS = UINT64_C(1) << LETTERS_MAX, CAPITALS = TWINS - 1;

struct letter_name letter_case_name(uint64_t kind, struct bytes text)
{
    struct letter_name n = {.folded = kind};
    unsigned letters = 0;
    for (const uint8_t *at = text.data; at < text.data + text.len; at++) {
        const bool folds = isalpha(*at) && letters < LETTERS_MAX;
        n.folded = hash_u64(n.folded) + (uint64_t)(folds ? tolower(*at) : *at);
        n.capitals |= folds ? (uint64_t)(isupper(*at) != 0) << letters++ : 0;
    }
    return letters ? n : (struct letter_name){0};
}

/* Returns the entry, and raises it to `to` unless that is 0. A full disk also stops the pass. */
static uint64_t entry(struct letter_case *s, size_t owner, uint64_t name, uint64_t to)
{
    const uint64_t key = hash_u64(hash_u64(name) + owner), was = tally_count(&s->seen, key);
    if (to > was)
        (void)tally_raise(&s->seen, key, to, &(struct error){0});
    return was;
}

bool letter_case_note(struct letter_case *s, size_t owner, uint64_t pass, struct letter_name n,
                      uint64_t readers)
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

bool letter_case_respell(struct letter_case *s, size_t owner, struct letter_name n,
                         struct bytes *cell, struct arena *arena)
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

/* --- the cluster's tables --- */

const struct schema_table *letter_case_table(const struct column_map *m,
                                             const struct schema_event *event,
                                             const struct column *c)
{
    const struct schema_event *e = event && c->role == COLUMN_LINE
                                       ? schema_event_by_id(m->schema, event->lines)
                                   : c->role == COLUMN_FIELD ? event
                                                             : NULL;
    const struct schema_field *f = e ? schema_field_by_name(e, bytes_of_str(c->target)) : NULL;
    const struct schema_table *t = c->role == COLUMN_TRAIT ? c->trait->table
                                   : c->role == COLUMN_KEY ? m->into
                                   : f                     ? f->table
                                                           : NULL;
    return t && t->n_bound > 0 ? t : NULL;
}

static struct oneid_call *ask_page(const struct letter_case *s, struct oneid_client *c)
{
    return oneid_table_list(c, s->listing->name, "", (const char *)s->cursor.data, 0, 0);
}

struct oneid_call *letter_case_ask(struct letter_case *s, const struct column_map *m,
                                   struct oneid_client *c)
{
    const struct schema *schema = m->schema;
    const bool has_any_event = column_map_find(m, COLUMN_EVENT) != NULL;
    for (size_t i = 0; !s->listing && !m->into && i < m->n_columns; i++) {
        for (size_t k = 0; !s->listing && k < (has_any_event ? schema->n_events : 1); k++) {
            const struct schema_table *t =
                letter_case_table(m, has_any_event ? &schema->events[k] : m->event, &m->columns[i]);
            const uint64_t bit = t ? UINT64_C(1) << (t - schema->tables) : 0;
            s->listing = bit & ~s->listed ? t : NULL;
            s->listed |= bit;
        }
    }
    return s->listing ? ask_page(s, c) : NULL;
}

/* A row with only a name may come from an order's `name_of`, so it decides nothing. */
void letter_case_take(struct letter_case *s, const struct oneid_result *r)
{
    const struct oneid_table_rows *page = oneid_result_table_rows(r);
    for (size_t i = 0; page && i < page->n_rows; i++) {
        const struct oneid_table_row *row = page->rows[i];
        const struct letter_name n =
            letter_case_name(~(uint64_t)s->listing->id, bytes_of_str(row->key));
        if (n.folded && row->n_values > !!oneid_find_value(row->values, row->n_values, "name"))
            (void)letter_case_note(s, LETTER_CASE_TABLES, 0, n, 0);
    }
    buf_free(&s->cursor);
    if (page && page->cursor[0])
        buf_put(&s->cursor, page->cursor, strlen(page->cursor) + 1);
    else
        s->listing = NULL;
}

struct oneid_result *letter_case_list(struct letter_case *s, const struct schema_table *table)
{
    for (s->listing = table; s->listing;) {
        struct oneid_result *r = oneid_wait(ask_page(s, s->client));
        letter_case_take(s, r);
        if (oneid_result_code(r) != ONEID_OK)
            return r;
        oneid_result_free(r);
    }
    return NULL;
}

/* The listings of a table take at most a twentieth of the time. */
void letter_case_spell(void *letter_case, const struct column_map *m,
                       const struct schema_event *event, const struct column *c, struct bytes *key,
                       struct arena *arena)
{
    struct letter_case *s = letter_case;
    const struct schema_table *table = letter_case_table(m, event, c);
    const struct letter_name n = table
                                     ? letter_case_name(~(uint64_t)table->id, schema_trimmed(*key))
                                     : (struct letter_name){0};
    if (n.folded && c->role == COLUMN_KEY)
        (void)letter_case_note(s, LETTER_CASE_TABLES, 0, n, 0);
    if (!n.folded || c->role == COLUMN_KEY)
        return;
    msec_t *due_ms = &s->due_ms[table - m->schema->tables];
    const struct bytes own = *key;
    if ((letter_case_respell(s, LETTER_CASE_TABLES, n, key, arena) && key->data == own.data) ||
        !s->client)
        return;
    const msec_t began_ms = clock_mono_ms();
    if (began_ms < *due_ms)
        return;
    oneid_result_free(letter_case_list(s, table));
    *due_ms = began_ms + REST_MIN_MS + REST_FACTOR * (clock_mono_ms() - began_ms);
    *key = own;
    (void)letter_case_respell(s, LETTER_CASE_TABLES, n, key, arena);
}

void letter_case_close(struct letter_case *s)
{
    tally_close(&s->seen);
    buf_free(&s->cursor);
    *s = (struct letter_case){.client = s->client};
}
