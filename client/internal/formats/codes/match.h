/* Finds the marked formats that a text was printed from (docs/internals/codes.md). A core.
 *
 * Of all ways to read a text as formats and plain text, it takes the one in which the formats' own
 * words cover the most bytes. Invariant: the parts of a range are not empty, follow each other, and
 * cover it. The work is limited by MATCH_STEPS_MAX; a text that needs more has no codes. */
#ifndef FORMATS_MATCH_H
#define FORMATS_MATCH_H

#include <base/bytes.h>

enum {
    MATCH_TEXT_MAX = 2048, /* bytes; a longer text has no codes */
    MATCH_ARGS_MAX = 12,
    MATCH_CANDIDATES_MAX = 256,
    MATCH_PARTS_MAX = 1024,
    MATCH_STEPS_MAX = 200000,
};

struct code_format {
    const char *code;
    const char *format;
    unsigned nested; /* bit i: argument i is a coded text itself */
    char anchor[16]; /* each text of this format contains it */
};

extern const struct code_format CODE_FORMATS[];
extern const size_t CODE_FORMATS_COUNT;

/* Offsets into the text; `to` is exclusive. */
struct match_range {
    uint16_t from, to;
};

/* The first part of the best reading of a range. */
struct match_part {
    const struct code_format *format; /* NULL: plain text */
    const struct match_part *next;    /* NULL: the range ends */
    struct match_range range;         /* of this part alone */
    int score;                        /* of this part and all that follow */
    unsigned n_args;
    struct match_range args[MATCH_ARGS_MAX];
};

/* The part before a range. It decides which part may come next. */
enum match_after { MATCH_AFTER_CLAUSE, MATCH_AFTER_FORMAT, MATCH_AFTER_SPACE, MATCH_AFTER_TEXT };

/* A reading that was worked out already. */
struct match_memo {
    struct match_part part;
    uint16_t to;    /* the end of its range */
    uint16_t older; /* 1 + the index of another one with this beginning; 0: none */
    enum match_after after;
};

struct match {
    char text[MATCH_TEXT_MAX + 1];
    size_t len;
    bool is_quoted[MATCH_TEXT_MAX + 1];                         /* the closing quote is, too */
    const struct code_format *candidates[MATCH_CANDIDATES_MAX]; /* their anchors are in the text */
    size_t n_candidates;
    struct match_memo memos[MATCH_PARTS_MAX];
    size_t n_memos;
    uint16_t newest[MATCH_TEXT_MAX + 1]; /* by beginning, as `older` */
    size_t steps;                        /* taken so far */
    unsigned depth;                      /* of the recursion */
};

/* Fills `m`, and returns the first part, which lives in it. NULL: no part has a code. */
const struct match_part *match_text(struct match *m, struct bytes text);
/* The first part of an argument. NULL: it is not nested, or no part of it has a code. */
const struct match_part *match_argument(const struct match *m, const struct match_part *p,
                                        unsigned i);
/* Finds the first clause of this one format that begins at `last_from` or before. No other format
 * and no later clause changes the result. Only the first MATCH_TEXT_MAX bytes are read. */
bool match_format(struct match *m, struct bytes text, const struct code_format *f, size_t last_from,
                  struct match_part *out);

#endif
