/* The permissions of a key beneath its role, as its line in the allowed-keys file states them:
 *
 *   fields=city,level,tag:vip  mask=phone  write=member,event:order  watch=vips
 *
 * The grant of a source or an account may also have a line "scope=guide = g021" (segment/within.h).
 *
 * A NULL grant is that of an unrestricted key; every function here takes it. A grant is immutable
 * once it is shared, and counted: any thread may read, keep and drop it. router/permit applies
 * grants to requests and answers (docs/reference/security.md#permissions). */
#ifndef PROTO_GRANT_H
#define PROTO_GRANT_H

#include <base/error.h>
#include <cluster/tables.h>

enum { GRANT_NAMES_MAX = 256 };     /* in one list */
enum { GRANT_TEXT_MAX = 80 << 10 }; /* of grant_parse; four full lists and a scope fit */

enum grant_list { GRANT_FIELDS, GRANT_MASK, GRANT_WRITE, GRANT_WATCH, GRANT_LISTS };

/* The kinds of a person's data. The level and the channels have the empty name; for tags it means
 * all of them. A consent has its full name; a rule for a purpose covers its channels. */
enum datum {
    DATUM_ID,
    DATUM_TRAIT,
    DATUM_EVENT,
    DATUM_CONSENT,
    DATUM_TABLE, /* no data of a person: "products.price". A rule for a table covers its columns */
    DATUM_TAG,
    DATUM_LEVEL,
    DATUM_CHANNELS,
    DATA
};

struct grant;

/* "fields", "mask", "write", "watch". */
const char *grant_list_name(enum grant_list list);
/* Adds a list of comma-separated names to `*g`, and creates `*g` if it is NULL. The caller drops
 * it, also after an error. ERR_CONFIG: `err` has the expected input. ERR_NOMEM. */
enum error_code grant_add(struct grant **g, enum grant_list list, struct bytes names,
                          struct error *err);
/* Reads lines such as "fields=city,level". The result permits only what they and `outer` both do.
 * Without lines it is `outer`, kept. Errors are those of grant_add, and leave `*out` NULL. */
enum error_code grant_parse(struct bytes lines, struct grant *outer, struct grant **out,
                            struct error *err);
struct grant *grant_keep(struct grant *g);
void grant_drop(struct grant *g);
/* A hash of the lists and the scope; 0 only for NULL. */
uint64_t grant_digest(const struct grant *g);

/* The text of the scope, which lives as long as the grant. Empty: there is none. */
struct bytes grant_within(const struct grant *g);
static inline bool grant_is_scoped(const struct grant *g)
{
    return g && grant_within(g).len > 0;
}

/* ERR_DENIED: a name is not in the schema, or is ambiguous in a list that allows; or the scope is
 * not valid. */
enum error_code grant_check(const struct grant *g, const struct schema *schema, struct error *err);

/* False: the key sees all data of the people whom it reaches. */
bool grant_hides(const struct grant *g);
bool grant_may_see(const struct grant *g, enum datum kind, struct bytes name);
/* A hash gives its value away, so a mask on that hides it too, unless `fields` names the hash. */
bool grant_may_see_ids(const struct grant *g, const struct schema_namespace *ns);
bool grant_may_write(const struct grant *g, enum datum kind, struct bytes name);
/* Without a list `write`, a key does not write the hashes that a mask hides. */
bool grant_may_write_ids(const struct grant *g, const struct schema_namespace *ns);
/* True if a mask lists it. A row's name needs no more than the right to its field, and no mask. */
bool grant_masks_column(const struct grant *g, const struct schema_column *c);
bool grant_reads_column(const struct grant *g, const struct schema_column *c);
bool grant_writes_column(const struct grant *g, const struct schema_column *c);
/* True if it reads any column. It then sees the keys too. */
bool grant_reads_table(const struct grant *g, const struct schema_table *t);
/* `word` is one of a table's `for`. */
bool grant_sees_bound(const struct grant *g, struct bytes word);
bool grant_may_watch(const struct grant *g, struct bytes segment);

/* Calls `cb` for everything that the key sees, such as ("id:", "phone") or ("level", ""). */
typedef void (*grant_name_cb)(void *ctx, const char *prefix, struct bytes name);
void grant_list_visible(const struct grant *g, const struct schema *schema, grant_name_cb cb,
                        void *ctx);

#endif
