/* Notices changes of the cluster file, of its files of sources and accounts, and of secrets. */
#ifndef RUN_RELOAD_H
#define RUN_RELOAD_H

#include <cluster/config.h>

struct reload {
    const char *path;
    char *sources_file;      /* NULL: none */
    char *accounts_file;     /* NULL: none */
    struct buf secret_files; /* of its sources; a NUL follows each path */
    uint64_t loaded, seen;   /* digests of the files' times and sizes */
};

/* Reads the cluster file and its sources. Free the result with cluster_config_close. */
enum error_code reload_read(struct reload *r, struct cluster_config **out, struct error *err);
/* True: the files have changed, but not since the last call. So a file is not read while an editor
 * writes it. */
bool reload_is_due(struct reload *r);
void reload_close(struct reload *r);

#endif
