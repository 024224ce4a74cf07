/* Finds the scopes, earning rules, kinds of coupon and automations that read a column which a file
 * would change. One owner, one thread.
 *
 * Until lookup_readers_ask gives NULL, give its result to lookup_readers_take. */
#ifndef IMPORTER_LOOKUP_READERS_H
#define IMPORTER_LOOKUP_READERS_H

#include <cluster/config.h>
#include <importer/lookup_load.h>

enum lookup_reader_kind {
    READER_SCOPE,
    READER_EARN,
    READER_COUPON,
    READER_AUTOMATION,
    READER_KINDS
};

struct lookup_reader {
    enum lookup_reader_kind kind;
    const char *name;
    uint64_t columns; /* as in struct lookup_counts; 0: it only asks which keys have a row */
};

/* Zero it to start. The owner only reads it. */
struct lookup_readers {
    const struct lookup_reader *found;
    size_t n;
    unsigned unchecked; /* a bit for each kind that the caller may not list, or that has failed */

    /* Private. */
    const struct schema_table *table;
    uint64_t changed;
    unsigned step;
    struct arena arena;
    struct buf all, definitions; /* struct lookup_reader, struct catalogue_row */
    struct schema_version *schema;
    struct catalogue *catalogue;
    uint32_t before;
    const char *cursor;
};

/* After a good trial. `config` is for the sources and accounts in files, and may be NULL. Only an
 * admin sees scopes, and only a caller who `may_read` all sees the rest. */
void lookup_readers_open(struct lookup_readers *r, const struct lookup_load *l,
                         const struct cluster_config *config, bool may_read, bool is_admin);
void lookup_readers_close(struct lookup_readers *r);
/* `c` has no restrictions. */
struct oneid_call *lookup_readers_ask(struct lookup_readers *r, struct oneid_client *c);
void lookup_readers_take(struct lookup_readers *r, const struct oneid_result *result);
/* If a call could not be made. */
void lookup_readers_give_up(struct lookup_readers *r);

/* "scope", "earn", "coupon" or "automation". */
const char *lookup_reader_kind_name(enum lookup_reader_kind kind);
/* Into an object that is open. */
void lookup_readers_emit(struct emit *e, const struct lookup_readers *r);

#endif
