/* The part of an archive that one restore may use: a line of history (archive/lines.h). No I/O. */
#ifndef RESTORE_LINE_H
#define RESTORE_LINE_H

#include <archive/lines.h>
#include <restore/choice.h>

struct line {
    struct spans all; /* of the archive */
    struct lines generations;
    struct spans spans; /* of the line. They end where a rival takes it over */
    int64_t chosen;     /* a generation, or LINES_MAIN */
};

/* Takes `all`. Close `l` in any case. ERR_NOT_FOUND: the archive lacks the chosen generation. */
enum error_code line_open(struct line *l, struct spans all, int64_t chosen, struct error *err);
/* Accepts a zeroed one. */
void line_close(struct line *l);

/* As choice_of_span. Without a time, it takes the newest of the chosen generation. ERR_CONFLICT:
 * only the operator can choose. */
enum error_code line_choose(const struct line *l, msec_t at_ms, bool is_rewind,
                            const struct archive_span **out, struct error *err);
/* The spans of one generation; they borrow from `s`. */
struct spans line_spans_of(struct spans s, uint32_t generation);
/* Does an erase of that generation and time belong to the line? A generation without a backup is
 * taken for a successor, unless it is a rehearsal, or an earlier one went on after the erase. */
bool line_has_erase(const struct line *l, uint32_t generation, msec_t at_ms);

#endif
