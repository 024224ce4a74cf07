/* Shared by format.c (conditions) and format_measure.c. Private to proto/segment/.
 * `in_full`: computed traits are written out. */
#ifndef SEGMENT_FORMAT_H
#define SEGMENT_FORMAT_H

#include "amount.h"

#include <segment/measure.h>

static inline void put(struct buf *out, const char *text)
{
    buf_put(out, text, strlen(text));
}

/* format.c */
void format_text(struct buf *out, struct bytes text);
void format_name(struct buf *out, struct bytes name);
void format_amount(struct buf *out, enum unit unit, int64_t v);
/* `field` may be NULL. */
void format_event(struct buf *out, const struct schema_event *event,
                  const struct schema_field *field);
/* "." and the column, if there is a join. */
void format_join(struct buf *out, struct expr_join join);
void format_wheres(struct buf *out, const struct expr_where *wheres, size_t n);
/* The call alone, without its bounds. */
/* `function` is card or card_until. */
void format_card(struct buf *out, const char *function, const struct schema_trait *card);
void format_expiring(struct buf *out, const struct expr *e);
void format_condition(struct buf *out, const struct expr *e, bool in_full);

/* format_measure.c */
void format_comparison(struct buf *out, const struct expr *e, bool in_full);

#endif
