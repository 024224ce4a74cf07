#include <hashing/hashers.h>

#include <base/hash.h>

#include <md5.h>
#include <sha1.h>
#include <sha2.h>
#include <sodium.h>

#include <string.h>

/* The platforms' keys are short, so a check must be slow to guess from. Stored schemas depend on
 * these numbers and on the salt. */
enum { CHECK_PASSES = 3, CHECK_BYTES = 16 << 20 };
static const uint8_t CHECK_SALT[crypto_pwhash_argon2id_SALTBYTES] = "oneid key check";

/* Programs hash these words in place of a missing value. */
static const char *const MISSING[] = {"", "null", "NULL", "None", "undefined", "nan", "0"};

/* --- recipes --- */

/* The ways to write one value. */
struct spellings {
    struct bytes value, digits, national;
};

/* No step adds more than IDENTITY_VALUE_MAX bytes. */
struct cooking {
    uint8_t text[RECIPE_STEPS_MAX * IDENTITY_VALUE_MAX];
    size_t len;
    size_t opens[RECIPE_STEPS_MAX], n_opens;
};
_Static_assert((int)RECIPE_MAX <= (int)IDENTITY_VALUE_MAX &&
                   (int)HASH_KEY_MAX <= (int)IDENTITY_VALUE_MAX,
               "the room of a step");

static void append(struct cooking *c, struct bytes b)
{
    if (b.len > 0)
        memcpy(c->text + c->len, b.data, b.len);
    c->len += b.len;
}

static void set_case(uint8_t *text, size_t len, bool is_upper)
{
    uint8_t first = is_upper ? 'a' : 'A';
    for (size_t i = 0; i < len; i++) {
        if (text[i] >= first && text[i] < first + 26)
            text[i] ^= 'a' ^ 'A';
    }
}

static void call(struct cooking *c, enum step_kind function)
{
    static char *(*const HASHES[])(const uint8_t *, size_t, char *) = {[STEP_MD5] = MD5Data,
                                                                       [STEP_SHA1] = SHA1Data,
                                                                       [STEP_SHA256] = SHA256Data,
                                                                       [STEP_SHA512] = SHA512Data};
    char hex[HASH_MAX + 1];
    size_t from = c->opens[--c->n_opens], len = c->len - from;
    if (function == STEP_UPPER) {
        set_case(c->text + from, len, true);
        return;
    }
    c->len = from;
    append(c, bytes_of_str(HASHES[function](c->text + from, len, hex)));
}

static struct bytes cook(const struct hasher *h, const struct spellings *s, uint8_t room[HASH_MAX])
{
    const struct schema_hash *recipe = h->ns->hash;
    const struct bytes inputs[] = {[STEP_VALUE] = s->value,
                                   [STEP_DIGITS] = s->digits,
                                   [STEP_NATIONAL] = s->national,
                                   [STEP_KEY] = bytes_of(h->key, h->key_len)};
    struct cooking c;
    c.len = c.n_opens = 0;
    for (size_t i = 0; i < recipe->n_steps; i++) {
        const struct recipe_step *step = &recipe->steps[i];
        if (step->kind == STEP_NATIONAL && !s->national.data)
            return bytes_of(NULL, 0);
        if (step->kind < STEP_OPEN)
            append(&c, step->kind == STEP_TEXT ? step->text : inputs[step->kind]);
        else if (step->kind == STEP_OPEN)
            c.opens[c.n_opens++] = c.len;
        else
            call(&c, step->kind);
    }
    memcpy(room, c.text, recipe->len);
    set_case(room, recipe->len, recipe->is_upper);
    return bytes_of(room, recipe->len);
}

struct bytes hasher_hash(const struct hasher *h, struct bytes value, uint8_t room[HASH_MAX])
{
    struct spellings s = {.value = value};
    if (h->of->normalize == NORMALIZE_PHONE) {
        s.digits = bytes_of(value.data + 1, value.len - 1);
        s.national = hashed_national(h->of, value);
    }
    return cook(h, &s, room);
}

/* --- blocked values --- */

static void block(struct hasher *h, struct bytes hash)
{
    if (hash.len > 0 && h->n_blocked < HASHES_BLOCKED_MAX)
        h->blocked[h->n_blocked++] = hash64(hash);
}

static void list_blocked(struct hasher *h)
{
    uint8_t room[HASH_MAX], literal[2 * IDENTITY_VALUE_MAX];
    h->n_blocked = 0;
    for (size_t i = 0; i < sizeof MISSING / sizeof *MISSING; i++) {
        struct bytes word = {(const uint8_t *)MISSING[i], strlen(MISSING[i])};
        block(h, cook(h, &(struct spellings){word, word, word}, room));
    }
    for (size_t i = 0; i < h->of->n_block; i++) {
        struct bytes value = hashed_blocked(h->of, i, literal);
        if (value.len > 0)
            block(h, hasher_hash(h, value, room));
    }
}

bool hasher_blocks(const struct hasher *h, struct bytes hash)
{
    uint64_t digest = hash64(hash);
    for (size_t i = 0; i < h->n_blocked; i++) {
        if (h->blocked[i] == digest)
            return true;
    }
    return false;
}

/* --- keys --- */

/* Editors add a line end, and some a byte order mark. */
static struct bytes key_in(struct bytes file)
{
    return bytes_is_utf8(file) ? schema_trimmed(file) : bytes_of(NULL, 0);
}

enum error_code hashers_key_check(struct bytes file, char out[KEY_CHECK_LEN + 1], struct error *err)
{
    struct bytes key = key_in(file);
    uint8_t digest[crypto_pwhash_argon2id_BYTES_MIN];
    if (key.len == 0 || key.len > HASH_KEY_MAX || memchr(key.data, '\n', key.len))
        return error_set(err, ERR_CONFIG, "a key file has one line of 1 to %d bytes of UTF-8",
                         HASH_KEY_MAX);
    if (crypto_pwhash_argon2id(digest, sizeof digest, (const char *)key.data, key.len, CHECK_SALT,
                               CHECK_PASSES, CHECK_BYTES,
                               crypto_pwhash_argon2id_ALG_ARGON2ID13) != 0)
        return error_set(err, ERR_NOMEM, "no memory to check a key");
    (void)sodium_bin2hex(out, KEY_CHECK_LEN + 1, digest, KEY_CHECK_LEN / 2);
    return ERR_OK;
}

static enum error_code take_key(struct hasher *h, struct bytes file, struct error *err)
{
    struct bytes key = key_in(file);
    if (h->key_len == 0 || !bytes_equal(key, bytes_of(h->key, h->key_len))) {
        enum error_code rc = hashers_key_check(file, h->key_check, err);
        if (rc != ERR_OK)
            return rc;
        if (key.data)
            memcpy(h->key, key.data, key.len);
        h->key_len = key.len;
    }
    if (strcmp(h->key_check, h->ns->hash->key_check) == 0)
        return ERR_OK;
    return error_set(err, ERR_CONFIG, "%s.secret has another key than the schema's key_check names",
                     h->ns->name);
}

static bool load(struct hasher *h, hashers_read_cb read, void *ctx)
{
    struct buf file = {0};
    enum error_code rc = ERR_OK;
    if (h->ns->hash->key_check && (rc = read(ctx, h->ns->name, &file, &h->trouble)) == ERR_OK)
        rc = take_key(h, buf_bytes(&file), &h->trouble);
    if (file.data)
        sodium_memzero(file.data, file.cap);
    buf_free(&file);
    h->trouble.code = rc;
    if (rc == ERR_OK)
        list_blocked(h);
    return rc == ERR_OK;
}

bool hashers_load(struct hashers *h, const struct schema *schema, hashers_read_cb read, void *ctx)
{
    bool ok = true;
    h->n = 0;
    for (size_t i = 0; i < schema->n_namespaces; i++) {
        const struct schema_namespace *ns = &schema->namespaces[i];
        if (!ns->hash)
            continue;
        struct hasher *one = &h->all[h->n++];
        one->ns = ns;
        one->of = schema_namespace_by_id(schema, ns->hash->of);
        ok = load(one, read, ctx) && ok;
    }
    return ok;
}

void hashers_close(struct hashers *h)
{
    sodium_memzero(h, sizeof *h);
}
