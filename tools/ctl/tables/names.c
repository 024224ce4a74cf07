#include "names.h"

#include <formats/value.h>
#include <oneid/directory.h>

static struct value_names *open_with_labels(struct session *s, const struct oneid_result *r,
                                            const char *const by[2], struct arena *arena)
{
    struct oneid_result *got = NULL;
    if (session_may_be_admin(s))
        got = session_wait(oneid_directory_get(s->client, ONEID_ENTRY_LABELS, "labels", 0));
    const struct oneid_entries *all = oneid_result_entries(got);
    struct bytes labels =
        all && all->n_entries > 0 ? bytes_of_str_of(all->entries[0]->value) : bytes_of(NULL, 0);
    struct value_names *v = value_names_open(r, by, labels, arena);
    if (got && oneid_is_retryable(oneid_result_code(got)))
        complain("note: the labels cannot be read: %s", oneid_result_text(got));
    oneid_result_free(got);
    return v;
}

int names_fetch(struct session *s, const struct options *o, const struct oneid_result *r,
                const char *const by[2], struct arena *arena, struct value_names **out)
{
    const Oneid__V1__TableQuery *q;
    *out = o->names && oneid_result_code(r) == ONEID_OK ? open_with_labels(s, r, by, arena) : NULL;
    while (*out && (q = value_names_next(*out)) != NULL) {
        struct oneid_result *page = session_wait(tables_ask(s->client, NULL, q, 0));
        bool ok = value_names_take(*out, page);
        if (!ok)
            complain("--names: the names cannot be read, so keys are shown: %s",
                     oneid_result_text(page));
        oneid_result_free(page);
        if (!ok) {
            *out = NULL;
            return EXIT_PROBLEM;
        }
    }
    return EXIT_OK;
}
