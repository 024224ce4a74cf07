#include "job.h"

#include "session.h"

#include <string.h>

/* The day is no part of the message id. A script that computes it from today's date may be resumed
 * tomorrow, and must not give the points twice. */
static enum error_code set_last_day(struct job *j, const char *day, struct error *err)
{
    if (j->event.n_counters == 0 || day[0] == '\0')
        return error_set(err, ERR_USAGE, "--last-day: expected YYYY-MM-DD, and --add COUNTER=N");
    j->event.last_day = oneid_str_of(day);
    return ERR_OK;
}

enum error_code job_read_options(struct job *j, const struct options *o, struct error *err)
{
    if (o->n_edits == 0)
        return error_set(err, ERR_USAGE, "give a change: --tag, --untag, --set, --unset or --add");
    if (!o->job && !o->dry_run)
        return error_set(err, ERR_USAGE, "--job NAME is missing; by it, each member counts once");
    enum error_code rc = job_read(j, &(struct job_order){o->job, o->edits, o->n_edits, "--"}, err);
    return rc == ERR_OK && o->last_day ? set_last_day(j, o->last_day, err) : rc;
}

void job_note_merges(const struct job *j, const struct schema *schema)
{
    static const char *const EFFECTS[] = {
        [MERGE_FIRST] = "first, so members who have a value keep it",
        [MERGE_MIN] = "min, so members who have a lesser value keep it",
        [MERGE_MAX] = "max, so members who have a greater value keep it",
        [MERGE_SUM] = "sum, so the value is added to that of each member",
        [MERGE_UNION] = "union, so members keep their other elements",
        [MERGE_SOURCE_PRIORITY] = "source_priority, so members keep a value from a better source",
    };
    for (size_t i = 0; i < j->event.n_traits; i++) {
        const struct schema_trait *t =
            schema_trait_by_name(schema, bytes_of_str(j->traits[i].name));
        if (t && t->merge != MERGE_LATEST && j->traits[i].type != ONEID_NULL)
            complain("note: %s has merge: %s; all count as changed", t->name, EFFECTS[t->merge]);
    }
}

void job_note_commas(const struct options *o)
{
    for (const struct edit *e = o->edits; e < o->edits + o->n_edits; e++) {
        if (edit_is_of_tag(e) &&
            (strchr(e->text, ',') || strstr(e->text, "，") || strstr(e->text, "、")))
            complain("note: --%s takes one tag, and the comma is a part of it; for several, repeat "
                     "the option",
                     e->option);
    }
}
