/* The changes that a restore has taken back, and that only the routers' audit logs still have. */
#ifndef CTL_RESUME_AUDITED_H
#define CTL_RESUME_AUDITED_H

#include "note.h"

#include <base/emit.h>

/* Zero it. */
struct audited {
    struct json_t *lines; /* an object: the text of a line, and its value */
    /* An array, or NULL: those that the archive lacks, like the lines of the list of withdrawals.
     */
    struct json_t *opt_outs;
    /* An object, or NULL: the last line of each erase that the restore may have taken back. Its key
     * is the line's `person`. */
    struct json_t *erases;
    size_t n_files;
    bool has_new_numbers; /* some `lines` are of a desk's change of a phone */
    bool has_old_lines;   /* some are from before the restore, so the logs have survived */
};

/* Takes a line of an audit log, if it is such a change. No I/O. */
void audited_take(struct audited *a, const struct resume_note *note, struct bytes line);
/* `path`: one audit log, or a folder with some. False: a problem was reported. */
bool audited_read(struct audited *a, const struct resume_note *note, const char *path);
/* Takes them out of `lines`, once they have been repeated. */
void audited_forget_opt_outs(struct audited *a);
size_t audited_count(const struct audited *a);
/* Both give the oldest first. */
void audited_show(const struct audited *a, FILE *out);
void audited_emit(const struct audited *a, struct emit *e, const char *key);
void audited_close(struct audited *a);

#endif
