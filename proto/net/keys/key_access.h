/* Checks that other users cannot change or replace a key file or a list of keys. */
#ifndef PROTO_KEY_ACCESS_H
#define PROTO_KEY_ACCESS_H

#include <base/error.h>

#include <sys/stat.h>

/* `file` is the status of `path`. Checks the file, its folder and, for a symbolic link, the
 * target's folder; docs/reference/security.md has the rule. ERR_CONFIG names the remedy; ERR_IO. */
enum error_code key_access_check(const char *path, const struct stat *file, struct error *err);

#endif
