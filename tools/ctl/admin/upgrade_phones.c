#include "upgrade_phones.h"

#include <client/undo.h>
#include <cluster/rules.h>

#include <inttypes.h>

void upgrade_show_phones(struct session *s, FILE *out)
{
    struct oneid_result *page = NULL;
    do {
        struct oneid_call *call = undo_preview_of_switch(s->client, RULES_ONE_MODEL,
                                                         page ? oneid_result_cursor(page) : NULL);
        oneid_result_free(page);
        page = session_wait(call);
    } while (oneid_result_code(page) == ONEID_OK && oneid_result_cursor(page)[0]);
    if (oneid_result_code(page) != ONEID_OK)
        (void)fprintf(out, "could not count the members whose current phone changes: %s\n",
                      oneid_result_text(page));
    else if (oneid_result_undo_preview(page)->people_changed > 0)
        (void)fprintf(out,
                      "members whose current phone changes: %" PRIu64 "; each gets back the number "
                      "that was last called current\n",
                      oneid_result_undo_preview(page)->people_changed);
    oneid_result_free(page);
}
