#include <net/hash_key.h>

#include <net/key.h>

#include <limits.h>
#include <stdio.h>
#include <string.h>

enum error_code hash_key_read(const struct cluster_config *config, const char *name,
                              struct buf *out, struct error *err)
{
    char path[PATH_MAX];
    const char *slash = strrchr(config->path, '/');
    int n = config->security.plain
                ? snprintf(path, sizeof path, "%.*s%s.secret",
                           slash ? (int)(slash + 1 - config->path) : 0, config->path, name)
                : snprintf(path, sizeof path, "%s/%s.secret", config->security.keys, name);
    if (n < 0 || (size_t)n >= sizeof path)
        return error_set(err, ERR_CONFIG, "the path of %s.secret is too long", name);
    return key_read_secret(path, out, err);
}
