/* activity: events, new members and merges by day and channel, as a table. */
#include "commands.h"
#include "session.h"
#include "table.h"

static int run_activity(const struct options *o)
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

static const struct command_option ACTIVITY_OPTIONS[] = {
    OPTION_DAYS("so many days up to today (default: 30; at most 400)"), OPTIONS_END};
COMMAND(ACTIVITY_COMMAND, "activity", "", "Show events, new members and merges by day and channel",
        .run = run_activity, .options = ACTIVITY_OPTIONS, .shared = TABLE_OPTIONS);
