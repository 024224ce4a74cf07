/* Turns JSON arrays of objects, and indented objects, into one line for each object. Any other text
 * passes, with a line feed where only CR parts two objects. It finds only where values end; the
 * reader of the lines judges them. Zero it to start. */
#ifndef FORMATS_JSON_SPLIT_H
#define FORMATS_JSON_SPLIT_H

#include <base/bytes.h>
#include <base/error.h>

struct json_split {
    enum { SPLIT_UNDECIDED, SPLIT_PASSING, SPLIT_SPLITTING } mode;
    struct buf held; /* while it is undecided */
    bool in_array, in_value, in_text, is_escaped, follows_space;
    uint8_t passed[2]; /* the last bytes */
    uint64_t depth;    /* of brackets within the value */
    uint64_t breaks;   /* of the input's lines */
};

/* These append to `out`. ERR_INVALID: the ends of further values cannot be found. */
enum error_code json_split_feed(struct json_split *s, struct bytes piece, struct buf *out,
                                struct error *err);
enum error_code json_split_end(struct json_split *s, struct buf *out, struct error *err);
void json_split_close(struct json_split *s);

#endif
