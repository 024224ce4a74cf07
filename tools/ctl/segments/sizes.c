#include "sizes.h"

#include "table.h"

int sizes_show(struct session *s, const struct options *o)
{
    struct table_form form;
    if (table_choose_form(o, &form) != EXIT_OK)
        return EXIT_USAGE;
    const char *name = o->n_args > 1 ? o->args[1] : NULL;
    struct oneid_result *r = session_wait(oneid_segment_sizes(s->client, name, o->days, 0));
    const struct oneid_table *t = oneid_result_table(r);
    if (t)
        table_print(&form, t, t->n_keys, NULL);
    if (t && t->n_rows == 0 && !o->json)
        complain("note: no sizes yet; a saved segment gets its first at the end of the day");
    int rc = result_check(r);
    oneid_result_free(r);
    return rc;
}
