#define _XOPEN_SOURCE 700 /* NOLINT: libc requires it for realpath */
#include "key_file.h"

#include <base/file.h>
#include <base/text.h>
#include <base/whole_file.h>

#include <errno.h>
#include <libgen.h>
#include <limits.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

/* --- the file --- */

/* Locks the folder, because a change replaces the file. */
static enum error_code lock_folder(struct key_file *f, struct error *err)
{
    char target[PATH_MAX];
    if (!realpath(f->path, target))
        return error_set_sys(err, ERR_IO, errno, "%s", f->path);
    f->lock = file_lock_folder(dirname(target), true); /* NOLINT: one thread */
    if (f->lock < 0)
        return error_set_sys(err, ERR_IO, errno, "%s: cannot lock its folder", f->path);
    return ERR_OK;
}

enum error_code key_file_open(struct key_file *f, const char *path, bool will_change,
                              struct error *err)
{
    *f = (struct key_file){.path = path, .lock = -1};
    enum error_code rc = will_change ? lock_folder(f, err) : ERR_OK;
    if (rc == ERR_OK)
        rc = key_read_file(path, TRUST_FILE_MAX, &f->text, err);
    return rc == ERR_OK ? trust_scan(path, buf_bytes(&f->text), &f->list, err) : rc;
}

enum error_code key_file_replace(const struct key_file *f, struct bytes text, struct error *err)
{
    struct whole_file next;
    struct stat old;
    if (text.len > TRUST_FILE_MAX)
        return error_set(err, ERR_TOO_LARGE, "%s would have more than %d bytes: delete comments",
                         f->path, TRUST_FILE_MAX);
    if (stat(f->path, &old) != 0)
        return error_set_sys(err, ERR_IO, errno, "%s", f->path);
    enum error_code rc = whole_file_open(&next, f->path, 0600, err);
    if (rc != ERR_OK)
        return rc;
    if (fchown(fileno(next.out), old.st_uid, old.st_gid) != 0 ||
        fchmod(fileno(next.out), old.st_mode & 07777) != 0) {
        rc = error_set_sys(err, ERR_IO, errno, "%s: cannot keep its owner and mode", f->path);
        whole_file_drop(&next);
        return rc;
    }
    (void)fwrite(text.data, 1, text.len, next.out);
    rc = whole_file_keep(&next, err);
    if (rc == ERR_OK && fsync(f->lock) != 0) /* or a power loss could bring a revoked key back */
        return error_set_sys(err, ERR_IO, errno, "%s was changed, but not synced", f->path);
    return rc;
}

void key_file_close(struct key_file *f)
{
    if (f->lock >= 0)
        (void)close(f->lock);
    trust_free(f->list);
    buf_free(&f->text);
    *f = (struct key_file){.lock = -1};
}

/* --- its text --- */

struct bytes key_text_body(struct bytes text)
{
    static const uint8_t BOM[] = {0xEF, 0xBB, 0xBF};
    bool has_bom = text.len >= sizeof BOM && memcmp(text.data, BOM, sizeof BOM) == 0;
    return has_bom ? bytes_of(text.data + sizeof BOM, text.len - sizeof BOM) : text;
}

static struct bytes cut_word(struct bytes *rest)
{
    size_t n = 0;
    while (n < rest->len && !ascii_is_space(rest->data[n]))
        n++;
    struct bytes word = bytes_of(rest->data, n);
    *rest = text_trim_space(bytes_of(rest->data + n, rest->len - n));
    return word;
}

bool key_text_next(struct bytes *rest, struct key_words *out)
{
    if (rest->len == 0)
        return false;
    const uint8_t *end = memchr(rest->data, '\n', rest->len);
    out->line = bytes_of(rest->data, end ? (size_t)(end - rest->data) + 1 : rest->len);
    *rest = bytes_of(rest->data + out->line.len, rest->len - out->line.len);
    out->terms = text_trim_space(out->line);
    out->key = cut_word(&out->terms);
    out->roles = cut_word(&out->terms);
    out->name = cut_word(&out->terms);
    if (bytes_equal(out->key, bytes_of_str(TRUST_BACKUP_PREFIX)) && out->roles.len == KEY_LEN &&
        (roles_of(out->name) & ROLE_BACKUP)) {
        out->key = out->roles;
        out->roles = out->name;
        out->name = cut_word(&out->terms);
    }
    return true;
}

static bool is_comment(const struct key_words *w)
{
    return w->key.len == 0 || w->key.data[0] == '#';
}

static bool is_line_of(const struct key_words *w, const char *who)
{
    char key[KEY_SIZE] = "", fingerprint[FINGERPRINT_SIZE];
    if (is_comment(w) || !who[0])
        return false;
    if (bytes_equal(w->name, bytes_of_str(who)))
        return true;
    if (!key_is_valid(w->key))
        return false;
    memcpy(key, w->key.data, KEY_LEN);
    key_fingerprint(key, fingerprint);
    return strcmp(fingerprint, who) == 0 || strcmp(key, who) == 0;
}

size_t key_text_revoke(struct bytes text, const char *who, const char *date, struct buf *out)
{
    char mark[48];
    size_t n = 0;
    struct bytes rest = key_text_body(text);
    (void)snprintf(mark, sizeof mark, "# revoked %.10s: ", date);
    buf_put(out, text.data, text.len - rest.len);
    for (struct key_words w; key_text_next(&rest, &w);) {
        if (is_line_of(&w, who)) {
            buf_put(out, mark, strlen(mark));
            n++;
        }
        buf_put(out, w.line.data, w.line.len);
    }
    return n;
}

bool key_text_has_revoked(struct bytes text, const char *key)
{
    struct bytes rest = key_text_body(text);
    for (struct key_words w; key_text_next(&rest, &w);) {
        for (size_t at = 0; is_comment(&w) && at + KEY_LEN <= w.line.len; at++) {
            if (memcmp(w.line.data + at, key, KEY_LEN) == 0)
                return true;
        }
    }
    return false;
}

void key_emit(struct emit *e, const struct trusted *t)
{
    emit_string(e, "name", t->name);
    emit_string(e, "fingerprint", t->fingerprint);
}
