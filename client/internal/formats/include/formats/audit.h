/* Merges parts of the routers' audit logs into one page (docs/reference/routes.md). */
#ifndef FORMATS_AUDIT_H
#define FORMATS_AUDIT_H

#include <base/emit.h>

struct audit_part {
    uint16_t router;
    struct bytes lines; /* the oldest first */
    uint64_t offset;    /* of `lines` in the log */
};

struct audit_filter {
    size_t limit;
    const char *contains; /* NULL: all lines */
    bool has_reads;       /* summaries, and looks at the log itself */
    bool is_by_job;       /* no pages of jobs, and all their ends, beyond `limit` and `contains` */
};

/* Adds `lines`, `damaged` and `cursor` to an open object, and uses the parts up. The page ends with
 * a part whose log has older lines, because those may be newer than the rest of the others. */
void audit_emit_page(struct emit *e, struct audit_part *parts, size_t n,
                     const struct audit_filter *f);
/* Gives the offset before which the router's log goes on; 0: it does not. False: no cursor. */
bool audit_read_cursor(const char *cursor, uint16_t router, uint64_t *end);

#endif
