/* State that all shards agree on: the day, and the catalogue (saved segments, computed traits,
 * schema and rules).
 *
 * Shard 0 is the authority: it checks and numbers changes. Other shards accept only whole, newer
 * catalogues, so any router may send them, repeatedly and in any order. */
#include "tables.h"
#include "import_list.h"
#include "tickets.h"

#include <cluster/former_steps.h>
#include <oneid/v1/automations.pb-c.h>
#include <proto/generated.h>
#include <segment/row_names.h>

enum { ROW_VERSION = 1 };

/* --- rows --- */

static struct bytes key_of(struct machine *m, bool is_trait, struct bytes name)
{
    buf_reset(&m->key);
    buf_put_u8(&m->key, is_trait ? KIND_TRAIT : KIND_SEGMENT);
    buf_put(&m->key, name.data, name.len);
    return buf_bytes(&m->key);
}

static void put_version(struct machine *m)
{
    buf_reset(&m->row);
    buf_put_u8(&m->row, ROW_VERSION);
    buf_put_varint(&m->row, m->catalogue->version);
    buf_put_varint(&m->row, m->catalogue->n);
    if (m->catalogue->n_traits > 0 || m->catalogue->former_steps.len > 0)
        buf_put_varint(&m->row, m->catalogue->n_traits);
    buf_put(&m->row, m->catalogue->former_steps.data, m->catalogue->former_steps.len);
    store_put(m->o.store, kind_key(KIND_CATALOGUE), buf_bytes(&m->row));
}

/* A row is the text. That of an automation is a NUL, with which no text begins, the text as
 * `bytes`, and the packed Automation. */
static void put_definition(struct machine *m, const struct segment *s, bool is_trait)
{
    struct bytes row = segment_text(s), automation = segment_automation(s);
    if (automation.len > 0) {
        buf_reset(&m->row);
        buf_put_u8(&m->row, 0);
        buf_put_bytes(&m->row, row);
        buf_put(&m->row, automation.data, automation.len);
        row = buf_bytes(&m->row);
    }
    store_put(m->o.store, key_of(m, is_trait, segment_name(s)), row);
}

/* Writes only the rows of changed definitions. */
static void put_rows(struct machine *m, const struct catalogue *next, bool is_trait)
{
    const struct catalogue *was = m->catalogue;
    const struct catalogue_entry *(*find)(const struct catalogue *, struct bytes) =
        is_trait ? catalogue_find_trait : catalogue_find;
    for (size_t i = 0; i < (is_trait ? was->n_traits : was->n); i++) {
        struct bytes name = segment_name((is_trait ? was->traits : was->entries)[i].segment);
        if (!find(next, name))
            store_del(m->o.store, key_of(m, is_trait, name));
    }
    for (size_t i = 0; i < (is_trait ? next->n_traits : next->n); i++) {
        const struct segment *s = (is_trait ? next->traits : next->entries)[i].segment;
        const struct catalogue_entry *old = find(was, segment_name(s));
        if (!old || !bytes_equal(segment_text(old->segment), segment_text(s)) ||
            !bytes_equal(segment_automation(old->segment), segment_automation(s)))
            put_definition(m, s, is_trait);
    }
}

void segments_adopt(struct machine *m, struct catalogue *next, const struct command *by)
{
    struct catalogue *was = m->catalogue;
    sizes_adopt(m, next);
    if (m->map && was->schema && next->schema != was->schema)
        tables_take_schema(m, schema_version_schema(next->schema));
    put_rows(m, next, false);
    put_rows(m, next, true);
    m->catalogue = next;
    m->has_tickets = tickets_are_used(next);
    put_version(m);
    if (next->rules != was->rules)
        rules_row_put(m);
    if (next->schema != was->schema) {
        schema_row_put(m);
        schema_adopt(m);
    }
    schema_history_adopt(m, was, by);
    import_list_adopt(m, was);
    tombstones_adopt_rules(m, was->rules);
    if (next->rules != was->rules || next->schema != was->schema)
        forgetting_reconsider(m);
    catalogue_drop(was);
    watch_rows_segments_changed(m);
}

/* --- opening --- */

struct loading {
    struct arena arena;
    struct catalogue_row rows[CATALOGUE_SEGMENTS_MAX + CATALOGUE_TRAITS_MAX];
    size_t n;
    bool is_damaged;
};

static bool load_row(void *ctx, struct bytes key, struct bytes value)
{
    struct loading *l = ctx;
    if (l->n == sizeof l->rows / sizeof *l->rows) {
        l->is_damaged = true;
        return false;
    }
    struct catalogue_row *row = &l->rows[l->n++];
    *row = (struct catalogue_row){
        .name = arena_must_copy(&l->arena, bytes_of(key.data + 1, key.len - 1)),
        .text = arena_must_copy(&l->arena, value),
        .is_trait = kind_of_key(key) == KIND_TRAIT};
    struct reader r = reader_of(row->text);
    if (row->is_trait && value.len > 0 && reader_u8(&r) == 0) {
        row->text = reader_bytes(&r);
        row->automation = reader_take(&r, reader_left(&r));
        l->is_damaged |= !r.ok;
    }
    return true;
}

static enum error_code load_catalogue(struct machine *m, struct bytes head, struct error *err)
{
    struct reader r = reader_of(head);
    struct schema_version *schema = NULL;
    if (!machine_knows_row(m, head, ROW_VERSION, "saved segments"))
        return ERR_MISMATCH;
    enum error_code rc = schema_row_load(m, &schema, err);
    if (rc != ERR_OK)
        return rc;
    uint8_t form = reader_u8(&r);
    uint64_t version = reader_varint(&r), n = reader_varint(&r);
    n += reader_left(&r) > 0 ? reader_varint(&r) : 0; /* computed traits */
    struct bytes steps = arena_must_copy(&m->scratch, reader_take(&r, reader_left(&r)));
    struct loading *l = arena_must(&m->scratch, sizeof *l);
    memset(l, 0, sizeof *l);
    store_scan(m->o.store, kind_key(KIND_SEGMENT), load_row, l);
    store_scan(m->o.store, kind_key(KIND_TRAIT), load_row, l);
    struct catalogue *c = NULL;
    rc = ERR_CORRUPT;
    if (r.ok && form == ROW_VERSION && !l->is_damaged && l->n == n && former_steps_check(steps))
        rc = catalogue_of_rows(version, schema, l->rows, l->n, m->o.schema, NULL, &c, err);
    if (rc == ERR_OK)
        buf_put(&c->former_steps, steps.data, steps.len);
    arena_close(&l->arena);
    arena_reset(&m->scratch);
    schema_version_drop(schema);
    if (rc == ERR_NOMEM)
        return rc;
    if (rc != ERR_OK)
        return error_set(err, ERR_CORRUPT, "the rows of the saved segments are damaged");
    catalogue_drop(m->catalogue);
    m->catalogue = c;
    m->has_tickets = tickets_are_used(c);
    schema_adopt(m);
    return ERR_OK;
}

enum error_code segments_load(struct machine *m, struct error *err)
{
    struct bytes value;
    m->catalogue = catalogue_new();
    if (!m->catalogue)
        return error_set(err, ERR_NOMEM, "no memory for the saved segments");
    if (store_get(m->o.store, kind_key(KIND_DAY), &value)) {
        struct reader r = reader_of(value);
        m->today = (int32_t)reader_zigzag(&r);
        if (!r.ok || reader_left(&r) != 0)
            return error_set(err, ERR_CORRUPT, "the row of the day is damaged");
    }
    if (store_get(m->o.store, kind_key(KIND_CATALOGUE), &value))
        return load_catalogue(m, value, err);
    return ERR_OK;
}

/* --- commands --- */

void segments_answer(const struct machine *m, enum reply_status status, struct arena *arena,
                     struct reply *out)
{
    struct buf whole = {0};
    catalogue_encode(m->catalogue, &whole);
    *out = (struct reply){.status = status,
                          .catalogue = m->catalogue->version,
                          .content = arena_copy(arena, buf_bytes(&whole))};
    buf_free(&whole);
    if (!out->content.data)
        reply_fail(out, ERR_NOMEM, "no memory for the reply");
}

bool segments_may_change(const struct machine *m, const struct command *c, struct arena *arena,
                         struct reply *out)
{
    if (m->o.shard != SEGMENTS_AUTHORITY) {
        *out = (struct reply){.status = REPLY_WRONG_SHARD};
        return false;
    }
    if (c->catalogue == m->catalogue->version)
        return true;
    segments_answer(m, REPLY_STALE, arena, out);
    return false;
}

static enum error_code derive(const struct machine *m, const struct command *c,
                              struct catalogue **next, struct error *err)
{
    switch ((int)c->type) {
    case COMMAND_SEGMENT_DEFINE:
        return catalogue_define(m->catalogue, c->name, c->expr, m->o.schema, next, err);
    case COMMAND_SEGMENT_DROP:
        return catalogue_remove(m->catalogue, c->name, next, err);
    case COMMAND_TRAIT_DEFINE:
        return catalogue_define_trait(m->catalogue, c->name, c->expr, m->o.schema, next, err);
    case COMMAND_TRAIT_DROP:
        return catalogue_remove_trait(m->catalogue, c->name, next, err);
    default:
        return catalogue_set_automation(m->catalogue, c->name, c->expr, c->content, next, err);
    }
}

static enum error_code check_row_names(const struct machine *m, struct catalogue *c,
                                       const struct command *change, struct error *err)
{
    if (change->type == COMMAND_SEGMENT_DEFINE)
        return row_names_check(catalogue_expr(c, change->name), NULL,
                               (struct row_names){.tables = m->tables}, err);
    return row_names_check(NULL, catalogue_trait(c, change->name),
                           (struct row_names){.tables = m->tables}, err);
}

/* A stored automation with such a condition can still be paused. */
static bool has_new_row_name(const struct machine *m, struct catalogue *next,
                             const struct command *c, struct error *err)
{
    return machine_rules(m) >= RULES_ONE_MODEL &&
           (c->type != COMMAND_AUTOMATION || check_row_names(m, m->catalogue, c, err) == ERR_OK) &&
           check_row_names(m, next, c, err) != ERR_OK;
}

/* The router has seen that the event finds a name. */
static void take_messages(struct machine *m, struct bytes automation)
{
    struct error err;
    const Oneid__V1__Automation *a =
        generated_unpack(&oneid__v1__automation__descriptor, automation, &m->scratch, &err);
    if (a && a->has_messages)
        (void)schema_take_built_in(m, BUILT_IN_MESSAGE, &err);
}

void segments_change(struct machine *m, const struct command *c, struct arena *arena,
                     struct reply *out)
{
    /* The first automation makes a version of the schema. */
    const struct command author = {.source = bytes_of_str(STEP_SOURCE)};
    struct error err;
    struct catalogue *next = NULL;
    if (!segments_may_change(m, c, arena, out))
        return;
    if ((c->type == COMMAND_AUTOMATION && campaigns_check_automation(m, c->name, &err) != ERR_OK) ||
        derive(m, c, &next, &err) != ERR_OK || models_check_catalogue(m, next, &err) != ERR_OK ||
        has_new_row_name(m, next, c, &err)) {
        catalogue_drop(next);
        reply_fail_copy(out, err.code, err.msg, arena);
        return;
    }
    if (next != m->catalogue)
        segments_adopt(m, next, &author);
    else
        catalogue_drop(next);
    if (c->type == COMMAND_AUTOMATION)
        take_messages(m, c->content);
    segments_answer(m, REPLY_OK, arena, out);
}

void segments_sync(struct machine *m, const struct command *c, struct arena *arena,
                   struct reply *out)
{
    (void)arena;
    struct error err;
    struct catalogue *next = NULL;
    if (m->o.shard == SEGMENTS_AUTHORITY && !m->o.is_offline) {
        reply_fail(out, ERR_INVALID, "shard 0 owns the catalogue and accepts no copy");
        return;
    }
    enum error_code rc = catalogue_decode(c->content, m->o.schema, m->catalogue, &next, &err);
    if (rc != ERR_OK) {
        reply_fail(out, rc, "the catalogue that was sent cannot be read");
        return;
    }
    if (next->version > m->catalogue->version && next->rules >= m->catalogue->rules)
        segments_adopt(m, next, NULL);
    else
        catalogue_drop(next);
    *out = (struct reply){.status = REPLY_OK, .catalogue = m->catalogue->version};
}

void segments_read(struct machine *m, const struct command *c, struct arena *arena,
                   struct reply *out)
{
    if (!m->takes_events && m->o.shard == SEGMENTS_AUTHORITY)
        reply_fail(out, ERR_BUSY,
                   CODED(schema_not_committed, "the first schema is not committed yet: retry"));
    else if (c->catalogue == m->catalogue->version)
        *out = (struct reply){.status = REPLY_OK, .catalogue = m->catalogue->version};
    else
        segments_answer(m, REPLY_OK, arena, out);
}

void day_set(struct machine *m, const struct command *c, struct arena *arena, struct reply *out)
{
    (void)arena;
    if (c->today > m->today) {
        if (m->today == 0)
            schema_history_date(m);
        m->today = c->today;
        buf_reset(&m->row);
        buf_put_zigzag(&m->row, m->today);
        store_put(m->o.store, kind_key(KIND_DAY), buf_bytes(&m->row));
        watch_rows_day_moved(m);
        emit_lapse(m);
        import_list_close_due(m);
    }
    *out = (struct reply){.status = REPLY_OK};
}
