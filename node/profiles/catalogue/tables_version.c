/* The version of the look-up tables that the shard reads. Its rows are outside the state, in the
 * node's copy (docs/internals/tables.md).
 *
 * Row 'V': varint version. Missing: 0. */
#include "machine_internal.h"

#include <cluster/rules.h>
#include <lookup/lookup.h>

void tables_version_load(struct machine *m)
{
    struct bytes value;
    if (!store_get(m->o.store, kind_key(KIND_TABLES_VERSION), &value))
        return;
    struct reader r = reader_of(value);
    m->tables_version = reader_varint(&r);
    if (!r.ok)
        machine_damaged(m, "version of the tables");
}

/* A new leader may not have applied its predecessor's entry, and so name an older version. Only a
 * restore goes back. */
void tables_version_set(struct machine *m, const struct command *c, struct arena *arena,
                        struct reply *out)
{
    (void)arena;
    *out = (struct reply){.status = REPLY_OK};
    if (machine_rules(m) < RULES_TABLES || c->tables == m->tables_version ||
        (c->tables < m->tables_version && !c->forever))
        return;
    m->tables_version = c->tables;
    buf_reset(&m->row);
    buf_put_varint(&m->row, m->tables_version);
    store_put(m->o.store, kind_key(KIND_TABLES_VERSION), buf_bytes(&m->row));
}

uint64_t machine_tables_version(const struct machine *m)
{
    return m->tables_version;
}

void machine_set_tables(struct machine *m, const struct lookup *tables)
{
    const struct lookup *was = m->tables;
    m->tables = lookup_retain(tables);
    lookup_release(was);
}

const struct lookup *machine_tables(const struct machine *m)
{
    return m->tables;
}
