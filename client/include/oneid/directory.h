/* The directory: accounts, sources, webhooks, labels and saved reports that the cluster keeps for
 * its gateways (docs/reference/directory.md). All calls need an unrestricted key. */
#ifndef ONEID_DIRECTORY_H
#define ONEID_DIRECTORY_H

#include <oneid/oneid.h>

#ifdef __cplusplus
extern "C" {
#endif

/* A reader skips the kinds of later releases. */
enum oneid_entry_kind {
    ONEID_ENTRY_ACCOUNT = 1,
    ONEID_ENTRY_SOURCE = 2,
    ONEID_ENTRY_WEBHOOK = 3,
    ONEID_ENTRY_LABELS = 4,
    ONEID_ENTRY_REPORT = 5,
    ONEID_ENTRY_TEMPLATE = 6
};

struct oneid_directory_entry {
    enum oneid_entry_kind kind;
    const char *name;
    struct oneid_str value, secret; /* the cluster reads neither; the writer encrypts the secret */
    uint64_t version, created;      /* the directory's version at its last and its first write */
    int64_t changed_ms;
    const char *author; /* of the last write: a source, "account:NAME" or a key's name; or "" */
    bool removed;       /* only among changes */
    bool suspended;     /* it is from before a restore: do not use it until a resume */
};

struct oneid_entries {
    const struct oneid_directory_entry *const *entries; /* by version */
    size_t n_entries;
    /* Of oneid_directory_changes: */
    const char *cursor; /* for the next call; shorter than ONEID_DIRECTORY_CURSOR_SIZE */
    bool from_start;    /* this page begins a new copy, which replaces the reader's */
    bool more;          /* the copy is not yet whole: call again at once */
};
enum { ONEID_DIRECTORY_CURSOR_SIZE = 64 };

struct oneid_entry_change {
    size_t size; /* sizeof this struct */
    enum oneid_entry_kind kind;
    bool remove;
    bool guide;       /* an account whose password a gateway with the role writer may change */
    const char *name; /* 1 to 128 bytes of UTF-8 */
    struct oneid_str value, secret;
    uint64_t replaces; /* the entry's version; 0: it must not exist */
};

/* These two are for admins and gateways. A page of the entries that have changed since `cursor`,
 * each in its newest form. NULL or "": all. */
ONEID_CALL struct oneid_call *oneid_directory_changes(struct oneid_client *c, const char *cursor,
                                                      uint32_t deadline_ms);
/* The result has one entry, or none. With the kind webhook, `name` may be NULL for all. */
ONEID_CALL struct oneid_call *oneid_directory_get(struct oneid_client *c,
                                                  enum oneid_entry_kind kind, const char *name,
                                                  uint32_t deadline_ms);
/* Role admin. The result has the new entry. ONEID_ERR_CONFLICT: it has another version.
 * ONEID_ERR_NOT_FOUND: there is none to remove. ONEID_ERR_INVALID: also for a limit. */
ONEID_CALL struct oneid_call *oneid_directory_set(struct oneid_client *c,
                                                  const struct oneid_entry_change *change,
                                                  uint32_t deadline_ms);
/* Replaces only the secret of an account. For admins, and for gateways with the role writer, which
 * get ONEID_ERR_DENIED unless the account is a guide. */
ONEID_CALL struct oneid_call *oneid_directory_password(struct oneid_client *c, const char *account,
                                                       struct oneid_str secret, uint64_t replaces,
                                                       uint32_t deadline_ms);
/* Role admin. Ends the suspension of all entries. */
ONEID_CALL struct oneid_call *oneid_directory_resume(struct oneid_client *c, uint32_t deadline_ms);
ONEID_API const struct oneid_entries *oneid_result_entries(const struct oneid_result *r);

#ifdef __cplusplus
}
#endif

#endif
