/* hash: the keys and values of hashed namespaces. */
#include "hash.h"

#include "admin/schema.h"
#include "commands.h"
#include "person.h"

#include <hashing/hashers.h>
#include <net/hash_key.h>
#include <net/key.h>

#include <string.h>

static enum error_code read_key(void *ctx, const char *name, struct buf *out, struct error *err)
{
    return hash_key_read(*(const struct cluster_config **)ctx, name, out, err);
}

static bool load_keys(struct hashers *h, const struct cluster_config *file,
                      const struct schema *schema)
{
    bool ok = hashers_load(h, schema, read_key, &file);
    for (size_t i = 0; i < h->n; i++) {
        if (h->all[i].trouble.code != ERR_OK)
            complain("the key of %s: %s", h->all[i].ns->name, h->all[i].trouble.msg);
    }
    return ok;
}

bool hash_has_keys(const struct cluster_config *file, const struct schema *schema)
{
    struct hashers h = {0};
    bool ok = load_keys(&h, file, schema);
    hashers_close(&h);
    return ok;
}

/* --- the verbs --- */

static int run_key_check(const struct options *o)
{
    struct buf file = {0};
    struct error err;
    char check[KEY_CHECK_LEN + 1];
    bool ok = key_read_secret(o->args[1], &file, &err) == ERR_OK &&
              hashers_key_check(buf_bytes(&file), check, &err) == ERR_OK;
    buf_free(&file);
    if (!ok)
        complain("%s", err.msg);
    else
        (void)printf(o->json ? "{\"key_check\":\"%s\"}\n" : "%s\n", check);
    return ok ? EXIT_OK : EXIT_PROBLEM;
}

static int print_hashes(const struct options *o, const struct hashers *h,
                        const struct schema_namespace *ns, struct bytes value)
{
    struct emit e;
    size_t n = 0;
    emit_init(&e, stdout);
    if (o->json)
        emit_object(&e, NULL);
    for (size_t i = 0; i < h->n; i++) {
        uint8_t room[HASH_MAX];
        struct bytes hash =
            h->all[i].of == ns ? hasher_hash(&h->all[i], value, room) : bytes_of(NULL, 0);
        n += hash.len > 0;
        if (hash.len > 0 && o->json)
            emit_text(&e, h->all[i].ns->name, hash);
        else if (hash.len > 0)
            (void)printf("%s:%.*s\n", h->all[i].ns->name, (int)hash.len, (const char *)hash.data);
    }
    if (o->json)
        emit_end(&e);
    if (n == 0)
        complain("%s has no hash for this value", o->config);
    return n > 0 ? EXIT_OK : EXIT_PROBLEM;
}

static int show_hashes(const struct options *o, const struct cluster_config *file,
                       const struct oneid_identity *id)
{
    const struct schema_namespace *ns =
        schema_namespace_by_name(&file->schema, bytes_of_str(id->ns));
    if (!ns) {
        complain("%s has no namespace %s", o->config, id->ns);
        return EXIT_PROBLEM;
    }
    struct arena arena = {0};
    struct hashers h = {0};
    struct bytes value;
    int rc = EXIT_PROBLEM;
    enum identity_verdict verdict =
        schema_normalize(ns, bytes_of_str_of(id->value), &arena, &value);
    if (verdict != IDENTITY_OK)
        complain("the value %s", identity_verdict_text(verdict));
    else if (load_keys(&h, file, &file->schema))
        rc = print_hashes(o, &h, ns, value);
    hashers_close(&h);
    arena_close(&arena);
    return rc;
}

static int run_show(const struct options *o)
{
    struct person_key key;
    if (!person_parse_identity(o->args[1], &key))
        return EXIT_USAGE;
    struct cluster_config *file = session_config(o);
    int rc = file ? show_hashes(o, file, key.id) : EXIT_PROBLEM;
    cluster_config_close(file);
    return rc;
}

static int run_link_all(const struct options *o)
{
    struct session s;
    struct schema_version *running = NULL;
    int rc = session_open_interruptible(&s, o);
    if (rc == EXIT_OK)
        rc = schema_fetch(&s, &running);
    if (rc == EXIT_OK)
        rc = hash_link(&s, o, schema_version_schema(running));
    schema_version_drop(running);
    session_close(&s);
    return rc;
}

static int run_hash(const struct options *o)
{
    if (o->n_args == 1 && strcmp(o->args[0], "link") == 0)
        return run_link_all(o);
    if (o->n_args == 2 && strcmp(o->args[0], "show") == 0)
        return run_show(o);
    if (o->n_args == 2 && strcmp(o->args[0], "key-check") == 0)
        return run_key_check(o);
    complain("hash: expected key-check FILE, show ns:value, or link");
    return EXIT_USAGE;
}

static const struct command_option HASH_OPTIONS[] = {
    OPTION_TEXT("cursor", "C", cursor, "continue where an interrupted link ended"), OPTIONS_END};
static const char HASH_ABOUT[] =
    "  hash key-check FILE   prints the key_check of the key in FILE\n"
    "  hash show IDENTITY    prints the hashes of ns:value, by the cluster file and the keys here\n"
    "  hash link             links everybody's values with their hashes; schema apply runs it";
COMMAND(HASH_COMMAND, "hash", "VERB", "Hashed identities: key-check, show, link", .run = run_hash,
        .n_args = 1, .takes_more = true, .about = HASH_ABOUT, .options = HASH_OPTIONS);
