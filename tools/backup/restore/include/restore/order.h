/* Chooses the shards of a replay, and a source for each. */
#ifndef RESTORE_ORDER_H
#define RESTORE_ORDER_H

#include <restore/choice.h>
#include <restore/replay.h>

/* Both fill generation, layout and sources of a zeroed order. */

/* All shards from one base, with all of its logs. */
enum error_code order_base(struct work *w, const struct archive_span *span,
                           struct replay_order *order, struct error *err);
/* All that the archive has of a generation, with ragged ends. */
enum error_code order_everything(struct work *w, struct spans spans, uint32_t generation,
                                 struct replay_order *order, struct error *err);

#endif
