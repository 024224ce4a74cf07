/* The kinds and limits of the directory's entries, and the check of a change. */
#ifndef PROTO_DIRECTORY_H
#define PROTO_DIRECTORY_H

#include <oneid/v1/directory.pb-c.h>
#include <proto/generated.h>

enum {
    DIRECTORY_ACCOUNT = 1,
    DIRECTORY_SOURCE = 2,
    DIRECTORY_WEBHOOK = 3,
    DIRECTORY_TEMPLATE = 6,
    DIRECTORY_KIND_END = 7,
    DIRECTORY_WEBHOOKS_MAX = 32,
    DIRECTORY_NAME_MAX = 128,
    DIRECTORY_PASSWORD_MAX = 256,     /* a sealed hash */
    DIRECTORY_QUERY_MAX = 1024,       /* packed */
    DIRECTORY_CHANGE_MAX = 257 << 10, /* packed */
    DIRECTORY_BYTES_MAX = 64 << 20,   /* of all values and secrets */
    DIRECTORY_REMOVALS_KEPT = 1 << 15 /* a removal is forgotten after so many changes */
};

struct directory_kind {
    const char *name;
    uint32_t entries_max;
    uint32_t bytes_max; /* of one value and its secret */
    bool gives_access;  /* a restore suspends it */
};

/* NULL: unknown. */
const struct directory_kind *directory_kind(uint32_t kind);
/* Unpacks and checks it. NULL: see `err`, which must not be NULL. */
Oneid__V1__DirectoryChange *directory_change_take(struct bytes packed, struct arena *arena,
                                                  struct error *err);

#endif
