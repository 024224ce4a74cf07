/* Turns the messages of a topic into events, one message at a time and through the mappings of its
 * tables (docs/reference/envelopes.md). Ids and versions depend only on a message, its position
 * and the monitor's latest time. No I/O. One owner, one thread. */
#ifndef IMPORTER_MESSAGES_H
#define IMPORTER_MESSAGES_H

#include <cluster/feeds.h>
#include <formats/holding.h>
#include <formats/envelope_monitor.h>
#include <importer/table.h>

struct message_position {
    const char *stream; /* "FEED/TOPIC/PARTITION", of any length */
    uint64_t offset;
    msec_t time_ms; /* the broker's; for messages without a time of their own. 0: none */
};

struct messages;
enum envelope_format messages_format_of(const struct cluster_feed *feed);
/* Keeps `schema`; after a change of it, open anew. */
struct messages *messages_open(enum envelope_format format, struct schema_version *schema);
/* No event may be pending, because sequels borrow names. Takes NULL. */
void messages_close(struct messages *m);
/* As envelope_set_monitor. */
void messages_set_monitor(struct messages *m, struct envelope_monitor *monitor);
/* `table`: a pattern of envelope_add_table. ENVELOPE_ROWS uses the first
 * mapping. `name` stands for `mapping` in errors. Copies all. ERR_CONFIG, ERR_CONFLICT, ERR_NOMEM:
 * then close it. */
enum error_code messages_add_table(struct messages *m, const char *table, const char *name,
                                   struct bytes mapping, struct error *err);
/* The same for a table of a feed, whose mapping must also say what the delete of an order means. */
enum error_code messages_add_feed_table(struct messages *m, const struct cluster_feed *feed,
                                        const struct cluster_feed_table *t, struct bytes mapping,
                                        struct error *err);
/* After the last table. Borrows `s`. */
void messages_spell(struct messages *m, struct letter_case *s);
/* Of the table that was added as number `i`, from 0. */
struct column_map *messages_map(const struct messages *m, size_t i);

/* Borrows `value` and the stream's name until the next call. An empty value is a tombstone. */
void messages_take(struct messages *m, struct bytes value, struct message_position at);
/* Call it until CSV_END. CSV_ROW: for feeder_send_row; `out` borrows until the next call.
 * CSV_REFUSED: a row, or the whole message, such as a truncation. CSV_FAILED: out of memory.
 * `row->line` counts the message's rows from 1, and `row->text` is the message. */
enum csv_status messages_next(struct messages *m, struct csv_row *row, struct table_event *out,
                              struct complaint *why);
/* Since messages_open, by enum envelope_skip. */
const uint64_t *messages_skipped(const struct messages *m);

/* Under a mapping with `hold`, messages_next adds the rows to this, and the owner sends its
 * batches.
 */
struct holding *messages_holding(struct messages *m);
/* Names the next message. */
void messages_tag(struct messages *m, uint64_t tag);
/* As messages_next, for a batch that has its answer; only between two messages. `row->line` is the
 * tag of one of the order's messages. */
enum csv_status messages_next_held(struct messages *m, struct holding_batch *b, struct csv_row *row,
                                   struct table_event *out, struct complaint *why);

#endif
