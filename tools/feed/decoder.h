/* Turns a message of any of the six formats into events. It reads only the mappings' files. */
#ifndef FEED_DECODER_H
#define FEED_DECODER_H

#include <formats/sdk.h>
#include <importer/key_notes.h>
#include <importer/messages.h>

struct decoder_message {
    struct bytes value;
    int32_t partition;
    int64_t offset;
    msec_t time_ms; /* 0: none */
    int64_t *stamp; /* the partition's last one; decoder_next moves it */
};

/* Zero it to start. */
struct decoder {
    const struct cluster_feed *feed;
    struct schema_version *schema; /* NULL: it is closed */
    struct messages *tables;       /* one of these three reads */
    struct event_line *events;
    struct sdk_reader *calls;
    struct sdk_places *places;
    uint64_t skipped[ENVELOPE_SKIPS]; /* without those of `tables`; it outlasts a close */
    uint64_t files;                   /* a hash of its patterns and mappings */
    /* Of the current message. */
    struct decoder_message message;
    char stream[FEED_NAME_MAX + FEED_TOPIC_MAX + 40], message_id[64];
    struct sdk_batch batch;
    struct buf unpacked;
    bool is_garbage; /* until decoder_next has refused it */
    uint64_t n_rows;
};

/* Can the mappings be read? ERR_CONFIG. */
enum error_code decoder_check_files(const struct cluster_feed *feed, struct error *err);
/* Keeps `schema`. After an error it is closed. */
enum error_code decoder_open(struct decoder *d, const struct cluster_feed *feed,
                             const struct mapping *mapping, struct schema_version *schema,
                             struct error *err);
/* As key_notes_claim, for all its tables. `plan` has no claims. Call it before the first message,
 * because it settles their message ids. */
enum error_code decoder_claim_keys(const struct decoder *d, struct oneid_client *client,
                                   struct key_notes_plan plan, struct key_notes *out,
                                   struct error *err);
/* No event may be pending. */
void decoder_close(struct decoder *d);
/* Borrows the value until the next call. */
void decoder_take(struct decoder *d, struct decoder_message m);
/* As messages_next. `row` counts from 1. */
enum csv_status decoder_next(struct decoder *d, uint64_t *row, struct table_event *out,
                             struct complaint *why);
/* As messages_next_held. */
enum csv_status decoder_next_held(struct decoder *d, struct holding_batch *b, struct csv_row *row,
                                  struct table_event *out, struct complaint *why);
uint64_t decoder_skipped(const struct decoder *d, enum envelope_skip kind);

#endif
