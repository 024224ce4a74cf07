/* The cells of a row without an event, such as a member's. Each trait, tag, consent and identity is
 * one, whichever columns have made it. */
#include "difference.h"

#include <base/hash.h>
#include <formats/value.h>

#include <inttypes.h>
#include <stdio.h>

static const struct oneid_str CLOSED = {"closed", sizeof "closed" - 1};

/* Traits go by their ids, so that one that is gone can be named. */
enum cell_kind { OF_TAG = 1, OF_CONSENT, OF_CURRENT, OF_BALANCE, OF_GRANT };

static uint32_t name_cell(enum cell_kind kind, struct oneid_str name)
{
    return (uint32_t)hash64_seed(bytes_of_str_of(name), kind) | 2;
}

uint32_t difference_identity_cell(uint64_t digest)
{
    return (uint32_t)digest | 2;
}

static uint32_t trait_cell(const struct schema *s, const char *name)
{
    return schema_trait_by_name(s, bytes_of_str(name))->id;
}

uint64_t difference_digest(const struct schema *s, const struct oneid_identity *id,
                           struct arena *arena, struct bytes *normal)
{
    const struct schema_namespace *ns = schema_namespace_by_name(s, bytes_of_str(id->ns));
    if (!ns || csv_identity_problem(s, id, arena, normal))
        return 0;
    return identity_digest((struct identity){ns->id, *normal});
}

const uint64_t *difference_find_cell(const sql_sent *sent, uint32_t name)
{
    for (size_t i = 0; i < sent->n_cells && i < sent->n_cell_hashes; i++) {
        if (sent->cells[i] == name)
            return &sent->cell_hashes[i];
    }
    return NULL;
}

bool difference_has_changed(const sql_sent *sent, uint32_t name)
{
    for (size_t i = 0; i < sent->n_changed_cells; i++) {
        if (sent->changed_cells[i] == name)
            return true;
    }
    return sent->changes == 0 && difference_find_cell(sent, name);
}

/* --- hashes --- */

static uint64_t hash_text(struct oneid_str text, uint64_t seed)
{
    return hash64_seed(bytes_of_str_of(text), seed);
}

static uint64_t hash_values(const struct oneid_value *values, size_t n)
{
    uint64_t sum = 0;
    for (const struct oneid_value *v = values; n-- > 0; v++) {
        uint64_t hash = hash_text(oneid_str_of(v->name), (uint64_t)v->integer);
        if (v->type == ONEID_REAL)
            hash = hash64_seed(bytes_of(&v->real, sizeof v->real), hash);
        for (size_t i = 0; i < v->n_list; i++)
            sum += hash_text(v->list[i], hash);
        sum += v->type == ONEID_LIST ? 0 : hash_text(v->text, hash);
    }
    return sum;
}

static uint64_t hash_consent(const struct oneid_consent *c)
{
    return hash_text(c->at, c->is_given);
}

uint64_t difference_hash_event(const struct oneid_event *e)
{
    uint64_t hash = hash_values(e->fields, e->n_fields) + hash_values(e->traits, e->n_traits);
    for (size_t i = 0; i < e->n_lines; i++)
        hash += hash_u64(hash_values(e->lines[i].fields, e->lines[i].n_fields));
    return hash_text(e->time, hash_text(oneid_str_of(e->name), hash)) | 1;
}

/* --- listing --- */

/* A consent may have both a no and a yes. */
static void put(struct buf *cells, uint32_t name, uint64_t hash)
{
    struct difference_cell *all = (void *)cells->data;
    for (size_t i = 0; i < cells->len / sizeof *all; i++) {
        if (all[i].name == name) {
            all[i].hash += hash;
            return;
        }
    }
    buf_put(cells, &(struct difference_cell){name, hash}, sizeof *all);
}

static bool is_closed_tag(const struct query_file *q, struct oneid_str tag)
{
    return q->closes_deleted && is_same_str(tag, CLOSED);
}

void difference_list_cells(const struct query_file *q, const struct csv_event *row,
                           struct arena *arena, struct buf *cells)
{
    const struct oneid_event *e = &row->event;
    const struct schema *s = q->map.schema;
    for (size_t i = 0; i < e->n_ids; i++) {
        uint64_t digest = difference_digest(s, &e->ids[i], arena, &(struct bytes){0});
        if (digest)
            put(cells, difference_identity_cell(digest), digest);
    }
    for (size_t i = 0; i < e->n_current; i++)
        put(cells, name_cell(OF_CURRENT, oneid_str_of(e->current[i].ns)),
            hash_text(e->current[i].value, 0));
    for (size_t i = 0; i < e->n_traits; i++)
        put(cells, trait_cell(s, e->traits[i].name), hash_values(&e->traits[i], 1));
    for (size_t i = 0; i < row->n_balances; i++)
        put(cells, name_cell(OF_BALANCE, oneid_str_of(row->balances[i].name)), 1);
    for (const struct oneid_str *tag = e->tags_add; tag != e->tags_add + e->n_tags_add; tag++)
        put(cells, is_closed_tag(q, *tag) ? DIFFERENCE_CELL_CLOSED : name_cell(OF_TAG, *tag), 1);
    for (size_t i = 0; i < e->n_tags_remove; i++) {
        if (!is_closed_tag(q, e->tags_remove[i]))
            put(cells, name_cell(OF_TAG, e->tags_remove[i]), 0);
    }
    for (size_t i = 0; i < e->n_consents; i++)
        put(cells, name_cell(OF_CONSENT, oneid_str_of(e->consents[i].name)),
            hash_consent(&e->consents[i]));
    if (e->grant_replaces)
        put(cells, name_cell(OF_GRANT, CLOSED),
            hash_text(e->grant_level, hash_text(e->grant_until, 0)));
}

/* --- selecting --- */

static bool has_lost(const sql_sent *sent, uint32_t name)
{
    return difference_has_changed(sent, name) && !difference_find_cell(sent, name);
}

/* A set's first version only adds, as a file's row does. */
static void select_traits(const struct schema *s, const sql_sent *sent, struct arena *arena,
                          struct oneid_event *e)
{
    const size_t most = e->n_traits + sent->n_changed_cells;
    struct oneid_value *traits = difference_alloc(arena, most, sizeof *traits);
    struct oneid_str *replaced = difference_alloc(arena, most, sizeof *replaced);
    size_t n = 0;
    for (size_t i = 0; i < e->n_traits; i++) {
        if (!difference_has_changed(sent, trait_cell(s, e->traits[i].name)))
            continue;
        traits[n++] = e->traits[i];
        if (e->traits[i].type == ONEID_LIST && sent->changes > 0)
            replaced[e->n_traits_replace++] = oneid_str_of(e->traits[i].name);
    }
    for (size_t i = 0; i < sent->n_changed_cells; i++) {
        const struct schema_trait *t = schema_trait_by_id(s, sent->changed_cells[i]);
        if (!t || !has_lost(sent, t->id))
            continue;
        if (t->type == TRAIT_SET)
            replaced[e->n_traits_replace++] = oneid_str_of(t->name);
        else
            traits[n++] = (struct oneid_value){.name = t->name, .type = ONEID_NULL};
    }
    e->traits = traits;
    e->n_traits = n;
    e->traits_replace = replaced;
}

static const struct oneid_str *select_tags(const sql_sent *sent, const struct oneid_str *tags,
                                           size_t *n, bool adds_closed, struct arena *arena)
{
    struct oneid_str *kept = difference_alloc(arena, *n + 1, sizeof *kept);
    size_t n_kept = 0;
    for (size_t i = 0; i < *n; i++) {
        if (difference_has_changed(sent, name_cell(OF_TAG, tags[i])))
            kept[n_kept++] = tags[i];
    }
    if (adds_closed)
        kept[n_kept++] = CLOSED;
    *n = n_kept;
    return kept;
}

static void select_consents(const sql_sent *sent, bool takes_all, struct arena *arena,
                            struct oneid_event *e)
{
    struct oneid_consent *kept = difference_alloc(arena, e->n_consents, sizeof *kept);
    size_t n = 0;
    for (size_t i = 0; i < e->n_consents; i++) {
        if (takes_all ||
            difference_has_changed(sent, name_cell(OF_CONSENT, oneid_str_of(e->consents[i].name))))
            kept[n++] = e->consents[i];
    }
    e->consents = kept;
    e->n_consents = n;
}

static void select_current(const struct column_map *m, const sql_sent *sent, bool takes_all,
                           struct arena *arena, struct oneid_event *e)
{
    struct oneid_identity *kept = difference_alloc(arena, COLUMN_CURRENT_MAX, sizeof *kept);
    size_t n = 0;
    for (const struct column *c = m->columns; c < m->columns + m->n_columns; c++) {
        if (!c->is_current)
            continue;
        const uint32_t cell = name_cell(OF_CURRENT, oneid_str_of(c->ns->name));
        const struct oneid_identity *now =
            oneid_find_identity(e->current, e->n_current, c->ns->name);
        if (now ? takes_all || difference_has_changed(sent, cell) : has_lost(sent, cell))
            kept[n++] = now ? *now : (struct oneid_identity){.ns = c->ns->name};
    }
    e->current = kept;
    e->n_current = n;
}

struct difference_cell difference_consent_cell(const struct oneid_consent *c)
{
    return (struct difference_cell){name_cell(OF_CONSENT, oneid_str_of(c->name)), hash_consent(c)};
}

void difference_select_noes(const sql_sent *sent, const sql_sent *arrived, struct arena *arena,
                            struct oneid_event *e)
{
    struct oneid_consent *kept = difference_alloc(arena, e->n_consents, sizeof *kept);
    size_t n = 0;
    for (size_t i = 0; i < e->n_consents; i++) {
        const struct oneid_consent *c = &e->consents[i];
        const uint32_t cell = name_cell(OF_CONSENT, oneid_str_of(c->name));
        const uint64_t *now = difference_find_cell(sent, cell);
        const uint64_t *before = arrived ? difference_find_cell(arrived, cell) : NULL;
        const bool has_arrived = now && before && *now == *before;
        if (!c->is_given && !has_arrived && (!now || difference_has_changed(sent, cell)))
            kept[n++] = *c;
    }
    e->consents = kept;
    e->n_consents = n;
}

/* The noes are dated, so that a late copy of them cannot beat a later yes. */
void difference_withdraw_all(const struct schema *s, msec_t now_ms, bool is_absent,
                             struct arena *arena, struct oneid_event *e)
{
    struct oneid_consent *noes =
        difference_alloc(arena, e->n_consents + s->n_consents, sizeof *noes);
    char *at = difference_alloc(arena, DECIMAL_TEXT_MAX, 1);
    (void)snprintf(at, DECIMAL_TEXT_MAX, "%" PRId64, now_ms);
    if (e->n_consents > 0)
        memcpy(noes, e->consents, e->n_consents * sizeof *noes);
    for (size_t i = 0; i < s->n_consents; i++) {
        if (s->consents[i].purpose == 0)
            noes[e->n_consents++] = (struct oneid_consent){
                .name = s->consents[i].name,
                .at = oneid_str_of(at),
                .proof = oneid_str_of(is_absent ? SENT_PROOF_MISSING : SENT_PROOF_CLOSED)};
    }
    e->consents = noes;
}

/* A new row also takes the tag off, because an earlier row may have closed the same person. */
void difference_select_cells(const struct query_file *q, const sql_sent *sent, msec_t now_ms,
                             bool is_absent, struct arena *arena, struct oneid_event *e)
{
    const bool is_closed = difference_is_closed(sent);
    const bool turns = difference_has_changed(sent, DIFFERENCE_CELL_CLOSED);
    const bool opens = !is_closed && (turns || (sent->changes == 0 && q->closes_deleted));
    const uint32_t grant = name_cell(OF_GRANT, CLOSED);
    select_traits(q->map.schema, sent, arena, e);
    e->tags_add = select_tags(sent, e->tags_add, &e->n_tags_add, is_closed && turns, arena);
    e->tags_remove = select_tags(sent, e->tags_remove, &e->n_tags_remove, opens, arena);
    if (has_lost(sent, grant)) {
        e->grant_level = oneid_str_of("none");
        e->grant_replaces = true;
    } else if (!difference_has_changed(sent, grant)) {
        e->grant_level = e->grant_until = (struct oneid_str){0};
        e->grant_replaces = false;
    }
    if (is_closed) {
        e->n_current = 0;
        difference_select_noes(sent, NULL, arena, e);
        if (turns)
            difference_withdraw_all(q->map.schema, now_ms, is_absent, arena, e);
        return;
    }
    select_consents(sent, opens, arena, e);
    select_current(&q->map, sent, opens, arena, e);
}
