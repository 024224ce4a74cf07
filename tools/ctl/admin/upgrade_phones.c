#include "upgrade_phones.h"

#include <client/undo.h>

#include <inttypes.h>
#include <stdio.h>

int upgrade_phones_count(struct session *s, uint32_t rules, uint64_t *members)
{
    struct oneid_result *page = NULL;
    int rc;
    do {
        struct oneid_call *call =
            undo_preview_of_switch(s->client, rules, page ? oneid_result_cursor(page) : NULL);
        oneid_result_free(page);
        page = session_wait(call);
        rc = result_check(page);
    } while (rc == EXIT_OK && oneid_result_cursor(page)[0]);
    *members = rc == EXIT_OK ? oneid_result_undo_preview(page)->people_changed : 0;
    oneid_result_free(page);
    return rc;
}

void upgrade_phones_show(uint64_t members)
{
    if (members > 0)
        (void)printf("members whose current phone changes: %" PRIu64 "; each gets back the number "
                     "that was last called current\n",
                     members);
}
