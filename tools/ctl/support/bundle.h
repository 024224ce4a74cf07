/* A support bundle while it is collected (docs/reference/support-bundle.md). */
#ifndef CTL_SUPPORT_BUNDLE_H
#define CTL_SUPPORT_BUNDLE_H

#include "options.h"

#include <base/bytes.h>
#include <cluster/config.h>

enum {
    BUNDLE_PART_MAX = 4 << 20,   /* bytes of one file */
    BUNDLE_LOGS_MAX = 32 << 20,  /* of all logs */
    BUNDLE_BYTES_MAX = 64 << 20, /* of all files */
    BUNDLE_NAME_SIZE = 64
};

struct bundle_part {
    char name[BUNDLE_NAME_SIZE];
    struct buf content;
};

struct bundle {
    const struct options *o;
    struct cluster_config *config; /* NULL: the cluster file is unusable */
    struct bundle_part *parts;
    size_t n_parts, bytes;
    struct buf missing, shortened; /* lines for a reader */
};

/* Takes the content, and leaves it empty. */
void bundle_add(struct bundle *b, const char *name, struct buf *content);
/* Appends to `missing`, `shortened` or a file's content. */
void bundle_print(struct buf *to, const char *fmt, ...) __attribute__((format(printf, 2, 3)));

/* Of this machine's processes. */
void bundle_collect_logs(struct bundle *b);
void bundle_collect_metrics(struct bundle *b);

#endif
