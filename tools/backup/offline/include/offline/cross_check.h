/* The cross-check on machines that no node runs (docs/internals/cross-check.md). */
#ifndef OFFLINE_CROSS_CHECK_H
#define OFFLINE_CROSS_CHECK_H

#include <offline/offline.h>

/* One finding. Its pointers live until the callback returns. */
struct cross_report {
    const char *kind;      /* a stable name, such as "merge_lost" */
    const char *text;      /* without personal data and without the One-IDs */
    one_id profile, other; /* 0: none */
    bool is_mended;
    bool is_lost; /* data of a person is gone: its events must be sent again */
    const struct cross_identity {
        const char *ns; /* the namespace's name */
        struct bytes value;
    } * ids; /* personal data. Never those of an erased person */
    size_t n_ids;
};
typedef void (*cross_report_cb)(void *ctx, const struct cross_report *r);

/* All shards must be open. Without `mend` it changes nothing, and finds nothing in a valid cut.
 *
 * With `mend` it needs rules 10, and writes through offline_ask. It also finishes the open merges
 * and erases, so do not call offline_settle first: that may delete the last copy of a person.
 * Findings are no error, but one that stays after mending is (ERR_CORRUPT). */
enum error_code offline_cross_check(struct offline *o, bool mend, cross_report_cb cb, void *ctx,
                                    struct error *err);

#endif
