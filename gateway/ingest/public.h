/* Makes the event of a public source harmless, whatever its protocol (docs/public-keys.md). Pure.
 *
 * public_admit uses only the call, so its results may be told to the sender. public_settle also
 * uses the person who has the call's anonymous id, so nothing that follows from it may be told. */
#ifndef INGEST_PUBLIC_H
#define INGEST_PUBLIC_H

#include <formats/sdk.h>
#include <http/exchange.h>

enum { PUBLIC_NOTES_MAX = 64 };

/* Borrowed for one function call. */
struct public_rules {
    struct sdk_rules sdk; /* the schema and the mapping */
    const struct cluster_source *source;
    const struct source_limits *limits;
    msec_t now_ms;
    bool is_mini_program; /* it has sent the call */
};

/* Zero it to start. Each public_admit replaces all. */
struct public_call {
    struct oneid_event event; /* borrows from the original too */
    const char *refusal;
    const char *notes[PUBLIC_NOTES_MAX]; /* parts that were left out, and why; never values */
    size_t n_notes;
    /* Normalised, and not yet among the event's identities. `ns` NULL: there is none. */
    struct oneid_identity anonymous;

    struct arena arena;
    struct oneid_identity *ids;
    bool is_out_of_memory;
};

void public_close(struct public_call *c);
/* `token` may be empty. False: see `refusal`. */
bool public_admit(struct public_call *c, const struct public_rules *rules,
                  const struct oneid_event *e, struct bytes token);
/* Completes the event of a call with an anonymous id. `holder` has that id; NULL: nobody does.
 * Returns another note, or NULL. */
const char *public_settle(struct public_call *c, const struct schema *schema,
                          const struct oneid_profile *holder);

#endif
