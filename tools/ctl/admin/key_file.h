/* The text of a list of allowed keys: its lines, and its atomic replacement. */
#ifndef CTL_KEY_FILE_H
#define CTL_KEY_FILE_H

#include <base/emit.h>
#include <net/trust.h>

struct key_file {
    const char *path;
    struct buf text;
    struct trust_list *list; /* of `text` */
    int lock;                /* -1: none */
};

/* The parts of a line, good or bad. They borrow from the text. */
struct key_words {
    struct bytes line; /* with its line break */
    struct bytes key, roles, name, terms;
};

/* `will_change`: waits for other changes, and excludes them until it is closed. Close it after a
 * failure, too. */
enum error_code key_file_open(struct key_file *f, const char *path, bool will_change,
                              struct error *err);
/* Replaces the file, and keeps its mode and owner. `f` still describes the old one. */
enum error_code key_file_replace(const struct key_file *f, struct bytes text, struct error *err);
void key_file_close(struct key_file *f);

/* The text after its byte order mark. */
struct bytes key_text_body(struct bytes text);
/* Cuts the next line off `rest`. False: there is none. */
bool key_text_next(struct bytes *rest, struct key_words *out);
/* Copies the text, and turns the lines of a name, fingerprint or public key into comments with this
 * date. That includes bad lines, which somebody might correct later. Returns their number. */
size_t key_text_revoke(struct bytes text, const char *who, const char *date, struct buf *out);
/* True if a comment holds the key. */
bool key_text_has_revoked(struct bytes text, const char *key);
/* Writes the key's name and fingerprint into an open object. */
void key_emit(struct emit *e, const struct trusted *t);

#endif
