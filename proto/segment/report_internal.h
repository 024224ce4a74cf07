/* Shared by the files that parse a report. */
#ifndef SEGMENT_REPORT_INTERNAL_H
#define SEGMENT_REPORT_INTERNAL_H

#include "parser.h"

struct report_reading {
    struct parser parser; /* comes first */
    struct audit audit;
    struct report *report;
    struct bytes texts[REPORT_TOTALS_MAX]; /* the canonical text of each total's measure */
    bool needs_head;                       /* of the present column */
};

/* report_events.c */
/* Sets the report's `of`, and makes the parser read the events' keys and columns. Without `of`, the
 * parser refuses them with a hint. */
enum error_code report_events_begin(struct report_reading *r, const struct report_events *events);
/* parse_field_to_end, with that hint for EVENT.day. */
enum error_code report_events_parse_field(struct parser *p, struct expr_field *out);
/* For a key or column that is just an unknown name: may set a better ERR_UNKNOWN_NAME. */
enum error_code report_events_add_hint(struct report_reading *r, const struct token *name);
/* For a column that is no total of the events. */
enum error_code report_events_refuse_column(struct report_reading *r, uint32_t column);

/* report_heads.c */
/* Is it natural to add up the members' values? */
bool report_is_additive(const struct measure *m);
/* Sets the column's `head`. */
enum error_code report_write_head(struct report_reading *r, struct report_column *column);

/* report.c */
enum error_code report_write_total(struct parser *p, struct report_total t, uint32_t column,
                                   struct measure **out);
/* "," and a percentage. */
enum error_code report_parse_percent(struct parser *p, decimal_t *out);

#endif
