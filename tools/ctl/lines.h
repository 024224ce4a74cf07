/* Lines of a file or pipe, in bounded memory. */
#ifndef CTL_LINES_H
#define CTL_LINES_H

#include <base/bytes.h>
#include <base/error.h>

enum lines_status {
    LINES_LINE,     /* text is the line, without its end; borrowed until the next call */
    LINES_TOO_LONG, /* the line has been skipped */
    LINES_WAIT,     /* more has to be read: lines_fill */
    LINES_END
};

struct lines {
    int fd;
    size_t max; /* longest line, in bytes */
    uint8_t *data;
    size_t cap, start, end; /* read but not yet returned */
    size_t searched;        /* no line end before this */
    bool at_end, skipping;
    uint64_t number; /* of the last line returned, from 1 */
    uint64_t taken;  /* bytes returned or skipped */
};

/* `fd` stays the caller's. */
enum error_code lines_open(struct lines *l, int fd, size_t max, struct error *err);
void lines_close(struct lines *l);
enum lines_status lines_next(struct lines *l, struct bytes *text);
/* Files may have been concatenated, so any line can begin with a byte order mark. */
struct bytes lines_without_mark(struct bytes line);
/* Reads once, waiting if there is nothing. */
enum error_code lines_fill(struct lines *l, struct error *err);
/* Instead of lines_fill: copies at most 256 KiB. An empty piece is the end. */
void lines_feed(struct lines *l, struct bytes piece);

#endif
