/* The lines of history in an archive (docs/internals/backup.md). No I/O.
 *
 * Generations that wrote one after the other are one line: each has replaced the one before. Two
 * that wrote at the same time are rivals, and a line has only one of them from there on. Only
 * generations and times decide, so the rules hold for the archives of every release. */
#ifndef ARCHIVE_LINES_H
#define ARCHIVE_LINES_H

#include <archive/archive.h>

#define LINES_MAIN INT64_C(-1) /* in place of a chosen generation */
#define LINES_NO_END INT64_MAX

enum line_place {
    LINE_ON,
    LINE_SIDE,
    LINE_UNDECIDED /* off the line, but the archive cannot tell which rival is production */
};

struct line_generation {
    uint32_t generation;
    msec_t first_ms, last_ms; /* of its backups */
    enum line_place place;
    msec_t until_ms; /* on the line: when a rival takes the line over, or LINES_NO_END */
    uint32_t rival;  /* off the line: the generation that has it instead */
};

struct lines {
    struct line_generation *list; /* by rising generation; free it */
    size_t n;
};

/* Places each generation on the main line, or on the line that leads through `chosen`. The spans
 * are those of archive_list. */
struct lines lines_find(const struct archive_span *spans, size_t n, int64_t chosen);
/* NULL: the archive has no base of it. */
const struct line_generation *lines_get(struct lines l, uint32_t generation);

/* By rising severity. */
enum line_admission {
    LINE_ADMITTED,
    LINE_WATCH,   /* refuse the writer if the other's backup advances */
    LINE_NIGHTLY, /* the other has made a single run since the writer's cluster began */
    LINE_REPLACED /* a successor has had the archive for a day or more */
};

struct line_writer {
    uint32_t generation;
    msec_t started_ms; /* when its cluster first ran; INT64_MAX: not known */
    msec_t now_ms;
};

/* May the writer's cluster back up beside the generation `other` of the main line's list? */
enum line_admission lines_admit(const struct archive_span *spans, size_t n, struct lines l,
                                const struct line_writer *w, const struct line_generation *other);

#endif
