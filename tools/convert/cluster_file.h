/* Release 0.1 refused an event if a part did not fit. Today that takes `strict: true`, and a file
 * without the key means false. So a file that does not decide gets that line at its end. */
#ifndef CONVERT_CLUSTER_FILE_H
#define CONVERT_CLUSTER_FILE_H

#include <cluster/config.h>

struct cluster_file {
    struct cluster_config *config; /* as it will be */
    bool needs_line;
    int fd;                /* for appending; -1: none */
    struct error obstacle; /* why the line cannot be added, or ERR_OK */
};

/* Changes nothing. The caller closes `f`, also after an error. */
enum error_code cluster_file_open(struct cluster_file *f, const char *path, struct error *err);
/* Adds the line if it is needed. The file keeps its owner, mode and links. */
enum error_code cluster_file_make_strict(const struct cluster_file *f, struct error *err);
void cluster_file_close(struct cluster_file *f);

#endif
