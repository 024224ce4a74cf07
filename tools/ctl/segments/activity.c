/* activity: events, new members and merges by day and channel, as a table. */
#include "commands.h"
#include "session.h"
#include "table.h"

int run_activity(const struct options *o)
{
    struct table_form form;
    struct session s;
    if (table_choose_form(o, &form) != EXIT_OK)
        return EXIT_USAGE;
    int rc = session_open(&s, o);
    if (rc != EXIT_OK)
        return rc;
    struct oneid_result *r = session_wait(oneid_activity(s.client, o->days, 0));
    const struct oneid_table *t = oneid_result_table(r);
    if (t)
        table_print(&form, t, t->n_keys, NULL);
    rc = result_check(r);
    oneid_result_free(r);
    session_close(&s);
    return rc;
}
