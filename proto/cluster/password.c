#include <cluster/password.h>

#include <base/character.h>
#include <base/coded.h>

#include <sodium.h>

enum { PASSES = 2, MEMORY = 64 << 20 };

/* Well-formed, and the hash of no known password. */
static const char NOBODY[] = "$argon2id$v=19$m=65536,t=2,p=1$AAAAAAAAAAAAAAAAAAAAAA$"
                             "AAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAA";

_Static_assert(PASSWORD_HASH_SIZE == crypto_pwhash_argon2id_STRBYTES, "libsodium's size");

const char *password_mistake(struct bytes password)
{
    size_t n = 0;
    if (password.len > PASSWORD_MAX)
        return CODED(password_too_long, "a password has at most 256 bytes");
    if (!bytes_is_utf8(password))
        return "the password is not UTF-8, as a browser will send it: check the terminal's "
               "encoding";
    for (size_t at = 0; at < password.len; n++) {
        struct character c = character_at(password, at);
        if (character_is_control(c.code))
            return CODED(
                password_has_control,
                "the password has a control character, which nobody could type in a browser");
        at += c.len;
    }
    return n < PASSWORD_MIN ? CODED(password_too_short, "a password needs at least 10 characters")
                            : NULL;
}

bool password_make(char out[PASSWORD_MADE_SIZE])
{
    static const char DIGITS[] = "abcdefghijkmnpqrstuvwxyz23456789";
    if (sodium_init() < 0)
        return false;
    for (size_t i = 0; i < PASSWORD_MADE_SIZE - 1; i++)
        out[i] = *(i % 6 == 5 ? "-" : &DIGITS[randombytes_uniform(sizeof DIGITS - 1)]);
    out[PASSWORD_MADE_SIZE - 1] = '\0';
    return true;
}

bool password_hash(struct bytes password, char out[PASSWORD_HASH_SIZE])
{
    return sodium_init() >= 0 && crypto_pwhash_argon2id_str(out, (const char *)password.data,
                                                            password.len, PASSES, MEMORY) == 0;
}

bool password_is_hash(const char *text)
{
    size_t cost = (size_t)(strstr(NOBODY, "$A") - NOBODY);
    return strlen(text) == strlen(NOBODY) && strncmp(text, NOBODY, cost) == 0 &&
           crypto_pwhash_argon2id_str_needs_rehash(text, PASSES, MEMORY) == 0;
}

bool password_matches(const char *hash, struct bytes password)
{
    return sodium_init() >= 0 &&
           crypto_pwhash_argon2id_str_verify(hash[0] ? hash : NOBODY, (const char *)password.data,
                                             password.len) == 0 &&
           hash[0];
}

void password_wipe(void *memory, size_t size)
{
    sodium_memzero(memory, size);
}
