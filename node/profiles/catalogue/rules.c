/* The shard's active rules (cluster/rules.h). They are part of the catalogue, so shard 0 switches
 * first and routers carry the switch to the others.
 *
 * Row 'r': varint rules; from RULES_UNREADABLE, u8 `replay_mark` of the catalogue. Missing:
 * RULES_OLDEST. */
#include "machine_internal.h"

void rules_row_put(struct machine *m)
{
    buf_reset(&m->row);
    buf_put_varint(&m->row, m->catalogue->rules);
    if (m->catalogue->rules >= RULES_UNREADABLE)
        buf_put_u8(&m->row, m->catalogue->replay_mark);
    store_put(m->o.store, kind_key(KIND_RULES), buf_bytes(&m->row));
}

enum error_code rules_row_load(struct machine *m, uint32_t *out, bool *replay_mark,
                               struct error *err)
{
    struct bytes value;
    *out = RULES_OLDEST;
    *replay_mark = false;
    if (!store_get(m->o.store, kind_key(KIND_RULES), &value))
        return ERR_OK;
    struct reader r = reader_of(value);
    uint64_t rules = reader_varint(&r);
    *replay_mark = rules >= RULES_UNREADABLE && rules <= RULES_NEWEST && reader_u8(&r) != 0;
    if (!r.ok)
        return error_set(err, ERR_CORRUPT, "the row of the rules is damaged");
    *out = (uint32_t)rules;
    return rules_check(rules, "the shard's state", err);
}

uint32_t machine_rules(const struct machine *m)
{
    return m->catalogue->rules;
}

/* A row has a checksum, so a greater version is no accident. */
bool machine_knows_row(struct machine *m, struct bytes row, uint8_t newest, const char *what)
{
    if (row.len == 0 || row.data[0] <= newest)
        return true;
    if (m->error.code == ERR_OK)
        (void)error_set(&m->error, ERR_MISMATCH,
                        "a row (%s) has version %u, and this release reads up to %u: install a "
                        "later release",
                        what, row.data[0], newest);
    return false;
}

void rules_switch(struct machine *m, const struct command *c, struct arena *arena,
                  struct reply *out)
{
    struct error err;
    struct catalogue *next = NULL;
    if (!segments_may_change(m, c, arena, out))
        return;
    if (c->rules > machine_rules(m) &&
        catalogue_take_rules(m->catalogue, c->rules, &next, &err) != ERR_OK) {
        reply_fail_copy(out, err.code, err.msg, arena);
        return;
    }
    if (next && machine_rules(m) < RULES_ACTIVITY && c->rules >= RULES_ACTIVITY)
        activity_rows_begin(m);
    if (next)
        segments_adopt(m, next, NULL);
    segments_answer(m, REPLY_OK, arena, out);
}
