/* Where the database ignores case, a cell gets the spelling of the member or the row it names. */
#include "cluster_facts.h"
#include "query.h"

#include <base/hash.h>

_Static_assert((int)FEED_QUERIES_MAX <= LETTER_CASE_TABLES, "a query's place is no table");

/* The cluster also has the rows of files, and those that the shop has deleted. */
static enum error_code list_once(struct letter_case *s, const struct schema_table *table,
                                 struct error *err)
{
    if (!s->client || tally_count(&s->seen, hash_u64(table->id)))
        return ERR_OK;
    struct oneid_result *failure = letter_case_list(s, table);
    const enum error_code rc = failure ? cluster_facts_check(failure, err)
                                       : tally_raise(&s->seen, hash_u64(table->id), 1, err);
    oneid_result_free(failure);
    return rc;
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
    struct letter_case *s = q->spellings;
    const struct schema_table *table = letter_case_table(&q->map, q->map.event, c);
    const uint64_t own = UINT64_C(1) << q->place;
    if (!table && (c->role != COLUMN_ID || !is_loose(c->ns)))
        return ERR_OK;
    const struct letter_name n =
        letter_case_name(table ? ~(uint64_t)table->id : c->ns->id, schema_trimmed(*cell));
    if (n.folded && c->role == COLUMN_KEY)
        (void)letter_case_note(s, LETTER_CASE_TABLES, q->pass, n, s->readers);
    if (!n.folded || c->role == COLUMN_KEY)
        return ERR_OK;
    if (table && list_once(s, table, err))
        return err->code;
    bool is_known = table && letter_case_respell(s, LETTER_CASE_TABLES, n, cell, arena);
    for (size_t p = 0; !table && !is_known && p < q->place; p++)
        is_known = s->members >> p & 1 && letter_case_respell(s, p, n, cell, arena);
    if (is_known)
        return ERR_OK;
    const bool defines = !table && q->closes_deleted;
    s->readers |= own;
    s->members |= defines ? own : 0;
    *differs |=
        !letter_case_note(s, q->place, q->pass, n, defines ? s->readers & -(own << 1) : 0) &&
        !table;
    return ERR_OK;
}
