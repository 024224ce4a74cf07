#include "reload.h"

#include <base/hash.h>

#include <stdlib.h>
#include <sys/stat.h>

static uint64_t digest_of(const char *path)
{
    struct stat st;
    if (!path || stat(path, &st) != 0)
        return 0;
    const int64_t facts[] = {(int64_t)st.st_ino, st.st_size, st.st_ctim.tv_sec, st.st_ctim.tv_nsec};
    return hash64(bytes_of(facts, sizeof facts));
}

static uint64_t digest_of_secrets(const struct reload *r)
{
    uint64_t sum = 0;
    for (size_t at = 0; at < r->secret_files.len;) {
        const char *path = (const char *)r->secret_files.data + at;
        sum += digest_of(path);
        at += strlen(path) + 1;
    }
    return sum;
}

enum error_code reload_read(struct reload *r, struct cluster_config **out, struct error *err)
{
    struct cluster_config *c = NULL;
    uint64_t digest = digest_of(r->path);
    enum error_code rc = cluster_config_open(r->path, &c, err);
    if (rc == ERR_OK) {
        reload_close(r);
        r->sources_file = c->sources_file ? strdup(c->sources_file) : NULL;
        r->accounts_file = c->accounts_file ? strdup(c->accounts_file) : NULL;
    }
    digest += digest_of(r->sources_file) + digest_of(r->accounts_file);
    if (rc == ERR_OK)
        rc = cluster_config_read_sources(c, err);
    for (size_t i = 0; rc == ERR_OK && i < c->n_sources; i++) {
        const char *path = c->sources[i].token_secret_file;
        if (path)
            buf_put(&r->secret_files, path, strlen(path) + 1);
    }
    r->loaded = r->seen = digest + digest_of_secrets(r);
    if (rc != ERR_OK)
        cluster_config_close(c);
    *out = rc == ERR_OK ? c : NULL;
    return rc;
}

bool reload_is_due(struct reload *r)
{
    uint64_t before = r->seen;
    r->seen = digest_of(r->path) + digest_of(r->sources_file) + digest_of(r->accounts_file) +
              digest_of_secrets(r);
    return r->seen != r->loaded && r->seen == before;
}

void reload_close(struct reload *r)
{
    free(r->sources_file);
    free(r->accounts_file);
    r->sources_file = r->accounts_file = NULL;
    buf_free(&r->secret_files);
}
