#include "keys.h"

#include "bucket.h"

#include <base/file.h>

#include <errno.h>
#include <fcntl.h>
#include <sodium.h>
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

enum { FILE_BYTES_MAX = 16 << 10, KEY_DIGITS = 2 * ARCHIVE_KEY_BYTES };

static void derive(const uint8_t master[ARCHIVE_KEY_BYTES], struct archive_key *out)
{
    uint8_t id[crypto_kdf_BYTES_MIN];
    (void)crypto_kdf_derive_from_key(id, sizeof id, 1, "oneidarc", master);
    (void)crypto_kdf_derive_from_key(out->secret, sizeof out->secret, 2, "oneidarc", master);
    out->id = bytes_load_u64(id) | 1;
}

static bool is_blank(uint8_t c)
{
    return c == ' ' || c == '\t' || c == '\r';
}

/* Takes a line, and returns it without its comment and outer blanks. */
static struct bytes take_line(struct reader *r)
{
    const uint8_t *end = memchr(r->p, '\n', reader_left(r));
    struct bytes line = reader_take(r, end ? (size_t)(end - r->p) : reader_left(r));
    if (end)
        r->p++;
    const uint8_t *comment = line.len ? memchr(line.data, '#', line.len) : NULL;
    if (comment)
        line.len = (size_t)(comment - line.data);
    while (line.len && is_blank(line.data[line.len - 1]))
        line.len--;
    while (line.len && is_blank(line.data[0]))
        line = bytes_of(line.data + 1, line.len - 1);
    return line;
}

enum error_code archive_keys_parse(struct bytes text, struct archive_keys *out, struct error *err)
{
    struct reader r = reader_of(text);
    out->n = 0;
    if (text.len >= 3 && memcmp(text.data, "\xEF\xBB\xBF", 3) == 0) /* from an editor */
        r.p += 3;
    for (size_t number = 1; r.p != r.end; number++) {
        struct bytes line = take_line(&r);
        if (line.len == 0)
            continue;
        if (out->n == ARCHIVE_KEYS_MAX)
            return error_set(err, ERR_DENIED, "more than %d keys", ARCHIVE_KEYS_MAX);
        uint8_t master[ARCHIVE_KEY_BYTES];
        bool ok =
            line.len == KEY_DIGITS && sodium_hex2bin(master, sizeof master, (const char *)line.data,
                                                     line.len, NULL, NULL, NULL) == 0;
        if (ok)
            derive(master, &out->keys[out->n++]);
        sodium_memzero(master, sizeof master);
        if (!ok)
            return error_set(err, ERR_DENIED, "line %zu is not a key of %d hex digits", number,
                             KEY_DIGITS);
    }
    return out->n ? ERR_OK : error_set(err, ERR_DENIED, "it has no key");
}

/* @log archive_key_exposed: Every user can read the archive's key. Action: Run `chmod 600` on
 * it. */
enum error_code archive_keys_read(const char *path, struct log *log, struct archive_keys *out,
                                  struct error *err)
{
    int fd = open(path, O_RDONLY | O_CLOEXEC);
    if (fd < 0)
        return error_set_sys(err, ERR_DENIED, errno,
                             "the archive is encrypted, and needs its key file (--archive-key): %s",
                             path);
    char text[FILE_BYTES_MAX + 1];
    size_t len;
    int sys = file_read_up_to(fd, text, sizeof text, &len);
    struct error why = {0};
    if (sys)
        (void)error_set_sys(&why, ERR_DENIED, sys, "reading");
    else if (len > FILE_BYTES_MAX)
        (void)error_set(&why, ERR_DENIED, "more than %d bytes", FILE_BYTES_MAX);
    else
        (void)archive_keys_parse(bytes_of(text, len), out, &why);
    sodium_memzero(text, sizeof text);
    struct stat st;
    if (fstat(fd, &st) == 0 && S_ISREG(st.st_mode) && st.st_mode & (S_IROTH | S_IWOTH))
        log_event(log, LOG_LEVEL_WARN, "archive_key_exposed",
                  "file=%s advice=\"every user can open it: chmod 600\"", path);
    (void)close(fd);
    return why.code ? error_set(err, why.code, "key file %s: %s", path, why.msg) : ERR_OK;
}

/* @log archive_key_made: The archive has a new key. **No backup can be restored without it.**
 * Action: Copy the file to a safe place, away from this machine and the archive. */
enum error_code archive_keys_make(const char *path, struct log *log, struct error *err)
{
    if (access(path, F_OK) == 0)
        return ERR_OK;
    uint8_t master[ARCHIVE_KEY_BYTES];
    char digits[KEY_DIGITS + 1], text[256];
    crypto_kdf_keygen(master);
    (void)snprintf(text, sizeof text,
                   "# The keys of a oneid archive. The first one encrypts new objects.\n"
                   "# Keep a copy elsewhere: no backup can be restored without this file.\n%s\n",
                   sodium_bin2hex(digits, sizeof digits, master, sizeof master));
    enum error_code rc = folder_write_file(path, bytes_of_str(text), err);
    sodium_memzero(master, sizeof master);
    sodium_memzero(digits, sizeof digits);
    sodium_memzero(text, sizeof text);
    if (!rc)
        log_event(log, LOG_LEVEL_WARN, "archive_key_made",
                  "file=%s advice=\"COPY THIS FILE to a safe place, away from this machine and "
                  "from the archive: NO BACKUP CAN BE RESTORED WITHOUT IT\"",
                  path);
    return rc == ERR_CONFLICT ? ERR_OK : rc;
}
