#include "hash_keys.h"

enum { RETRY_MS = 1000 };

/* @log hash_key_unusable: The router lacks the right key of a hashed identity, and refuses requests
 * that need it. Action: Give it the [key file](docs/reference/hashes.md). */
static void tell_trouble(const struct turn *turn, const struct hashers *h)
{
    for (size_t i = 0; i < h->n; i++) {
        if (h->all[i].trouble.code != ERR_OK)
            log_event(turn->o.log, LOG_LEVEL_ERROR, "hash_key_unusable", "identity=%s text=\"%s\"",
                      h->all[i].ns->name, h->all[i].trouble.msg);
    }
}

/* @log hash_keys_loaded: The router has all keys of hashed identities again. */
const struct hashers *hash_keys_get(struct hash_keys *k, const struct schemas *schemas)
{
    const struct schema *schema = schemas_current(schemas);
    const struct turn *turn = schemas->turn;
    if (schema->n_hashed == 0)
        return NULL;
    struct schema_version *version = schemas->catalogue ? schemas->catalogue->schema : NULL;
    bool is_new = k->hashers.n == 0 || version != k->version, had_trouble = k->has_trouble;
    if (!is_new && (!k->has_trouble || turn->now < k->retry_ms))
        return &k->hashers;
    (void)schema_version_keep(version);
    schema_version_drop(k->version);
    k->version = version;
    k->has_trouble = !hashers_load(&k->hashers, schema, turn->o.ports->read_hash_key, turn->o.ctx);
    k->retry_ms = turn->now + RETRY_MS;
    if (is_new)
        tell_trouble(turn, &k->hashers);
    if (had_trouble && !k->has_trouble)
        log_event(turn->o.log, LOG_LEVEL_INFO, "hash_keys_loaded", "identities=%zu", k->hashers.n);
    return &k->hashers;
}

void hash_keys_close(struct hash_keys *k)
{
    hashers_close(&k->hashers);
    schema_version_drop(k->version);
}
