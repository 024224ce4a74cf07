#include <cluster/gateways.h>

#include <sodium.h>

const char *const SOURCE_RIGHT_NAMES[SOURCE_RIGHTS] = {
    "write",    "read",      "export", "watch",   "define",  "tag",    "import",
    "reveal",   "why",       "graph",  "preview", "unlink",  "link",   "free",
    "erase",    "statement", "schema", "refused", "ignored", "status", "undo",
    "automate", "adjust",    "enrol",  "update",  "manage",  "design", "redeem"};

bool source_name_is_valid(const char *name)
{
    size_t len = strspn(name, "abcdefghijklmnopqrstuvwxyz0123456789-_");
    return len > 0 && len <= SOURCE_NAME_MAX && name[len] == '\0' && name[0] != '-';
}

void source_key_hash(struct bytes key, uint8_t out[SOURCE_HASH_SIZE])
{
    (void)crypto_hash_sha256(out, key.data, key.len);
}

bool source_key_make(char key[SOURCE_KEY_SIZE], char hash[SOURCE_HASH_TEXT_SIZE])
{
    uint8_t random[SOURCE_KEY_SIZE / 2], digest[SOURCE_HASH_SIZE];
    if (sodium_init() < 0)
        return false;
    randombytes_buf(random, sizeof random);
    (void)sodium_bin2hex(key, SOURCE_KEY_SIZE, random, sizeof random);
    source_key_hash(bytes_of_str(key), digest);
    (void)sodium_bin2hex(hash, SOURCE_HASH_TEXT_SIZE, digest, sizeof digest);
    return true;
}

bool source_hash_parse(const char *text, uint8_t out[SOURCE_HASH_SIZE])
{
    size_t len = 0;
    return sodium_hex2bin(out, SOURCE_HASH_SIZE, text, strlen(text), NULL, &len, NULL) == 0 &&
           len == SOURCE_HASH_SIZE;
}
