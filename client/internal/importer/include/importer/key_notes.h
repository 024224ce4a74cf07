/* The cluster's notes of the columns that name the records of each Kafka feed's table and of each
 * hold (docs/internals/feeds.md#keys). Under other columns, the same rows would count again. */
#ifndef IMPORTER_KEY_NOTES_H
#define IMPORTER_KEY_NOTES_H

#include <cluster/column_map.h>
#include <cluster/config.h>
#include <oneid/oneid.h>

/* A mapping that is about to be used. */
struct key_notes_claim {
    const char *feed, *table; /* NULL: an import, of which only the hold or its ids are noted */
    const struct column_map *map;
    bool is_per_table; /* the claim's answer for a feed's table that leaves `message_ids` open */
};

/* A feed has stopped a partition at a message, because of earlier ones that a restart forgets. */
struct key_notes_halt {
    const char *feed;
    int32_t partition;
    uint64_t files; /* a hash of the feed's patterns and mappings; with others, the halt is void */
    int64_t offset;
    char reason[200]; /* "": there is none */
};

struct key_notes_plan {
    struct key_notes_claim *claims;
    size_t n_claims;
    const struct cluster_config *config; /* for the claims of feeds */
    const struct cluster_feed *reader;   /* NULL, or a feed that may name rows by their positions */
    const struct key_notes_halt *halt;   /* may be NULL */
    uint64_t list, mark;                 /* `mark` joins that list, unless it is 0 */
    bool has_run;                        /* the feed has applied rows */
    bool replaces;                       /* --new-key */
    bool is_trial;                       /* nothing is stored */
    uint32_t deadline_ms;
};

/* Zero it to start, and free `value` in the end. */
struct key_notes {
    struct buf value; /* of the bookmark; empty: there is none */
    uint64_t cluster; /* its random number; 0: the bookmark cannot be used */
};

/* Compares the claims with the notes, and notes those that are new. It waits for the answers.
 * ERR_CONFLICT: a key has changed, or `message_ids` must be stated, and nothing is noted.
 * ERR_UNAVAILABLE. */
enum error_code key_notes_claim(struct oneid_client *client, const struct key_notes_plan *plan,
                                struct key_notes *out, struct error *err);
/* Sets the offset and the reason from the rest. */
void key_notes_find_halt(const struct key_notes *notes, struct key_notes_halt *halt);
/* Writes up to `max` marks of the list, and returns their number. */
size_t key_notes_find_marks(const struct key_notes *notes, uint64_t list, uint64_t *marks,
                            size_t max);
/* Do its rows bring message ids, while it leaves `message_ids` open? */
bool key_notes_map_shares_ids(const struct column_map *map);

#endif
