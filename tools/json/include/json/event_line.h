/* One line of JSON to one event (docs/cli.md, "The lines of an import").
 *
 * Unknown keys and values of a type that no event has are left out and named in the event's
 * `ignored`, for the cluster to count, or to refuse where its file says `strict: true`. Whether the
 * other names and values fit is for the router to say. One owner, one thread.
 */
#ifndef JSON_EVENT_LINE_H
#define JSON_EVENT_LINE_H

#include <base/bytes.h>
#include <oneid/oneid.h>

struct complaint {
    size_t column;       /* characters from 1; 0: of the line as a whole */
    char reason[200];    /* names keys, never values */
    const char *counter; /* not NULL: a spend from it was refused, at this balance */
    int64_t balance;
};

struct event_line;
/* NULL: no memory. */
struct event_line *event_line_new(void);
void event_line_free(struct event_line *l);
/* The event lives until the next call; NULL: refused, the complaint says why. */
const struct oneid_event *event_line_read(struct event_line *l, struct bytes line,
                                          struct complaint *complaint);

#endif
