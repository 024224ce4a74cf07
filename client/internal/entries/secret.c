/* The file gateways.secret has 64 hex digits, from which each purpose derives its key. */
#include <entries/entries.h>

#include <base/coded.h>
#include <base/file.h>
#include <net/key.h>

#include <errno.h>
#include <fcntl.h>
#include <sodium.h>
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

enum { DIGITS = 2 * crypto_kdf_KEYBYTES };

void gateways_secret_path(const struct cluster_config *c, char out[GATEWAYS_SECRET_PATH_SIZE])
{
    const char *slash = strrchr(c->path, '/');
    if (c->security.plain)
        (void)snprintf(out, GATEWAYS_SECRET_PATH_SIZE, "%.*skeys/gateways.secret",
                       slash ? (int)(slash + 1 - c->path) : 0, c->path);
    else
        (void)snprintf(out, GATEWAYS_SECRET_PATH_SIZE, "%s/gateways.secret", c->security.keys);
}

static bool derive(struct bytes text, struct gateways_secret *out)
{
    uint8_t key[crypto_kdf_KEYBYTES];
    size_t len = 0;
    bool ok = text.len > 0 &&
              sodium_hex2bin(key, sizeof key, (const char *)text.data, text.len, " \r\n", &len,
                             NULL) == 0 &&
              len == sizeof key;
    if (ok) {
        (void)crypto_kdf_derive_from_key(out->sessions, sizeof out->sessions, 1, "gateways", key);
        (void)crypto_kdf_derive_from_key(out->sealing, sizeof out->sealing, 2, "gateways", key);
    }
    sodium_memzero(key, sizeof key);
    return ok;
}

enum error_code gateways_secret_read(const struct cluster_config *c, struct gateways_secret *out,
                                     struct error *err)
{
    char path[GATEWAYS_SECRET_PATH_SIZE];
    struct buf text = {0};
    gateways_secret_path(c, path);
    if (sodium_init() < 0)
        return error_set(err, ERR_IO, "the system gives no random numbers");
    if (access(path, F_OK) != 0 && errno == ENOENT)
        return error_set(
            err, ERR_NOT_FOUND,
            CODED(secret_file_missing,
                  "%s is missing: copy it from a gateway, or make the first with oneidctl "
                  "directory secret"),
            path);
    enum error_code rc = key_read_secret(path, &text, err);
    if (rc == ERR_OK && !derive(buf_bytes(&text), out))
        rc = error_set(err, ERR_CONFIG, "%s: expected %d hex digits; copy it again", path, DIGITS);
    if (text.data)
        sodium_memzero(text.data, text.len);
    buf_free(&text);
    return rc;
}

/* A file that root makes belongs to the owner of its folder. Returns an errno. */
static int write_new(const char *path, int folder)
{
    uint8_t key[crypto_kdf_KEYBYTES];
    char text[DIGITS + 1], temporary[GATEWAYS_SECRET_PATH_SIZE + sizeof ".new"];
    struct stat st;
    randombytes_buf(key, sizeof key);
    (void)sodium_bin2hex(text, sizeof text, key, sizeof key);
    text[DIGITS] = '\n';
    (void)snprintf(temporary, sizeof temporary, "%s.new", path);
    (void)unlink(temporary);
    int sys = file_write_synced(temporary, O_EXCL, bytes_of(text, sizeof text));
    sodium_memzero(key, sizeof key);
    sodium_memzero(text, sizeof text);
    if (sys == 0 && geteuid() == 0 &&
        (fstat(folder, &st) != 0 || lchown(temporary, st.st_uid, st.st_gid) != 0))
        sys = errno;
    int of_rename = file_replace(temporary, path, sys == 0);
    return sys ? sys : of_rename;
}

enum error_code gateways_secret_make(const struct cluster_config *c, struct error *err)
{
    char path[GATEWAYS_SECRET_PATH_SIZE], folder[GATEWAYS_SECRET_PATH_SIZE];
    gateways_secret_path(c, path);
    (void)snprintf(folder, sizeof folder, "%.*s", (int)(strrchr(path, '/') - path), path);
    if (sodium_init() < 0)
        return error_set(err, ERR_IO, "the system gives no random numbers");
    enum error_code rc = file_make_folders(folder, err);
    if (rc != ERR_OK)
        return rc;
    int lock = file_lock_folder(folder, true);
    if (lock < 0)
        return error_set_sys(err, ERR_IO, errno, "%s", folder);
    int sys = access(path, F_OK) == 0 ? 0 : write_new(path, lock);
    int of_sync = file_sync_and_close(lock);
    return sys || of_sync ? error_set_sys(err, ERR_IO, sys ? sys : of_sync, "%s", path) : ERR_OK;
}
