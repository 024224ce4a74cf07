/* Shared by consumer.c (the group and its offsets), consumer_rows.c (from a message to its
 * answers), consumer_status.c (metrics and reports) and consumer_warnings.c. */
#ifndef FEED_CONSUMER_INTERNAL_H
#define FEED_CONSUMER_INTERNAL_H

#include "birthdays.h"
#include "contact.h"
#include "decoder.h"
#include "topic.h"

#include <importer/feeder.h>

/* The first refund of a partition whose order is not in its hold. */
struct consumer_wait {
    int64_t offset;
    int64_t end; /* refunds before this offset share a wait that is over; 0: there is none */
    msec_t since_ms, retry_ms;
    bool is_over;    /* this refund has waited in vain */
    bool has_missed; /* in this reading, so the lane is blocked */
};

struct consumer_partition {
    bool is_owned;
    bool is_placed; /* its lane has an offset that may be read and committed */
    struct offsets_lane lane;
    int64_t committed;          /* the last offset that was sent; below 0: send it again */
    int64_t end;                /* as last heard */
    int64_t stamp;              /* of the last message that was read */
    msec_t settled_ms;          /* Kafka's time at the settled offset; 0: unknown */
    struct offsets_place found; /* Kafka's commit when it was placed */
    int64_t resumed_at;         /* these two are for struct envelope_position */
    uint64_t n_deletes;
    struct consumer_wait wait;
    struct key_notes_halt halt;
    bool owes_halt; /* the notes lack it */
    int64_t stopped_at;
    char stopped[288]; /* the reason; "": it runs */
};

/* Since the start. */
struct consumer_counts {
    uint64_t messages, accepted, duplicates, refused, rejects, erased, unpaid, left_out, ignored;
};

enum { CONSUMER_BATCHES = 8 };

struct consumer_batch {
    struct feeder *feeder;
    struct holding_batch *rows; /* NULL: all its versions are sent */
    bool is_asking;
    struct buf entries;            /* struct offsets_entry *: its messages */
    struct offsets_entry versions; /* of no window: a part for `rows`, and one for each version */
};

struct consumer_holds {
    struct holding_orphans orphans;
    struct consumer_batch batches[CONSUMER_BATCHES]; /* a ring */
    size_t first, n;
    struct buf entries; /* of the batch that is still open */
    /* The rest of one message's rows, which must not overtake the batches. */
    struct offsets_entry *follower; /* NULL: there are none */
    struct buf following;
    size_t followed_bytes;
    struct arena unpacked;
};

enum { CONSUMER_REFUNDS = 4096, CONSUMER_CLAIMS = 4096 };

/* Refunds that the cluster has taken without their orders. */
struct consumer_refunds {
    struct consumer_refund {
        uint64_t person;
        msec_t due_ms;
        int32_t partition;
        int64_t offset;
    } watched[CONSUMER_REFUNDS]; /* a ring */
    size_t first, n;
    bool is_asking; /* about the first */
};

enum { CONSUMER_BIRTHDAYS = 4096 };

struct consumer_birthdays {
    struct birthdays dates;
    struct consumer_birthday {
        uint64_t day;           /* 0: none */
        struct buf removal;     /* a parcel */
    } sent[CONSUMER_BIRTHDAYS]; /* a ring, by `dates.all` */
    size_t n_unchecked;         /* those before this place may have an unknown date */
    struct buf traits;          /* of the current row */
    struct arena unpacked;
};

/* Times are monotonic. */
struct consumer {
    struct process *process;
    struct contact contact;
    struct topic topic;
    rd_kafka_queue_t *queue; /* of messages and rebalances */
    struct kafka rejects;    /* closed if the feed has no such topic */

    bool is_member, is_leaving;
    bool is_reading; /* else it rests: librdkafka fetches nothing */
    bool must_rest;
    bool is_surveyed; /* the owned partitions are placed or stopped, as of `history` */
    struct offsets_history history;
    struct key_notes notes;
    bool has_claimed;    /* the decoder's keys agree with `notes` */
    uint64_t notes_hash; /* as in struct contact */
    unsigned n_commits;  /* in flight */
    msec_t polled_ms, contact_due_ms, resume_due_ms, commit_due_ms, measure_due_ms;
    msec_t leave_by_ms; /* 0: no signal has come */
    struct consumer_partition partitions[OFFSETS_PARTITIONS_MAX];
    int32_t n_partitions; /* none beyond these is owned */

    struct offsets_window window;
    struct decoder decoder;
    struct letter_case letter_case;
    struct consumer_birthdays birthdays;
    struct feeder feeder;
    struct offsets_entry *current; /* the decoder has its message; NULL: none */
    struct table_event row;        /* of that message or else of a batch, if `has_row` */
    uint64_t row_number, row_line; /* within its message; for the feeder */
    bool has_row;
    bool awaits_release; /* the last row that was sent may free an identity */
    size_t n_rejects;    /* in flight */
    struct buf reject;
    bool has_reject[OFFSETS_WINDOW]; /* by entry */
    bool is_update[OFFSETS_WINDOW];  /* likewise, as in struct table_event */
    uint8_t account[OFFSETS_WINDOW]; /* the same */
    struct consumer_holds holds;
    struct consumer_refunds refunds;
    struct oneid_result
        *claims[CONSUMER_CLAIMS]; /* rows that wait for an identity, by its digest */
    struct buf had;      /* a parcel with the former identities of the row that was sent last */
    struct arena moving; /* of one row's moves */

    struct consumer_counts counts; /* without those of `feeder` */
    bool is_broker_up;
    struct error trouble; /* the last one */
    msec_t trouble_until_ms, trouble_quiet_ms, refusal_quiet_ms, withheld_quiet_ms, names_quiet_ms;
    struct doubt_pace doubt_pace;
    struct feed_partition_report reports[OFFSETS_PARTITIONS_MAX];

    struct envelope_monitor monitor;
    struct feed_intake intake;
    uint64_t n_warned[FEED_WARNINGS]; /* in the minute of the last one */
};

/* consumer_rows.c */
/* Needs an empty window. Opens the feeder, and renews all that has failed. */
enum error_code consumer_open_rows(struct consumer *c, struct error *err);
enum error_code consumer_open_rejects(struct consumer *c, struct error *err);
void consumer_close_rows(struct consumer *c);
/* Takes a message, or the end of a partition. Needs room in the window, and none that is current.
 */
void consumer_take(struct consumer *c, rd_kafka_message_t *m);
/* Sends the rows of the current message. False: some must wait. */
bool consumer_send(struct consumer *c);
/* Counts or refuses the row that was just read, or sets `has_row`. */
void consumer_take_row(struct consumer *c, uint64_t line, enum csv_status status,
                       const struct complaint *why);
/* Sends that row, if there is one, as a part of `e`. False: the next one must not be read yet. */
bool consumer_send_row(struct consumer *c, struct offsets_entry *e);
/* Frees the messages that are done. */
void consumer_settle(struct consumer *c);
/* A loop_ready_cb for a struct kafka. */
void consumer_on_wake(void *kafka, int fd, unsigned events);

/* consumer_warnings.c */
/* After each opening of the decoder. */
void consumer_open_monitor(struct consumer *c);
/* Before each consumer_take. */
void consumer_monitor(struct consumer *c, const rd_kafka_message_t *m);
/* Logs the message's position, and raises the warning for a day. `detail` may be "". */
void consumer_warn(struct consumer *c, enum feed_warning kind, int32_t partition, int64_t offset,
                   const char *detail);
const struct feed_intake *consumer_intake(struct consumer *c, msec_t now_ms);

/* consumer_holds.c */
/* At the end of the current message: it stays open as long as the open batch. */
void consumer_hold_message(struct consumer *c);
/* Takes the current message's row, if that must wait for the batches. */
void consumer_defer_row(struct consumer *c);
/* After consumer_send_held: sends such rows. False: some must wait. */
bool consumer_send_deferred(struct consumer *c);
/* Sends the open batch if it is due. `is_idle`: no message can be read now. False: it is full, and
 * must wait. */
bool consumer_put_held(struct consumer *c, bool is_idle);
/* Between two messages: sends the versions of answered batches. False: some must wait. */
bool consumer_send_held(struct consumer *c);
/* Ends the parts of the batches that are done. Returns whether there were any. */
bool consumer_settle_held(struct consumer *c);
void consumer_close_held(struct consumer *c);

/* consumer_refunds.c */
/* The feeder's `on_unmatched`. */
void consumer_watch_refund(void *consumer, uint64_t line, uint64_t person);
/* Each turn: warns of the watched refunds that still lack their orders after `missing_for`. */
void consumer_ask_refunds(struct consumer *c);
/* For a refund of this open message whose order is not in its hold. True: the message has failed,
 * and is read again later. False: it has waited long enough. */
bool consumer_await_order(struct consumer *c, struct offsets_entry *e);
/* Is it time to read such a message again? */
bool consumer_must_retry(const struct consumer *c);

/* consumer_moves.c: the feeder's `on_answer`. */
void consumer_move_identities(void *consumer, uint64_t line, const struct oneid_result *r);
/* For a row that has only former identities. Needs none in flight. */
void consumer_delete_member(struct consumer *c);
/* Its strongest usable identity, or NULL. */
const struct oneid_identity *consumer_member_of(struct consumer *c, const struct oneid_event *e);
void consumer_forget_claims(struct consumer *c);

/* consumer_birthdays.c */
/* Takes the unknown dates out of the row that was just read. */
void consumer_sift_birthdays(struct consumer *c, uint64_t line);
/* True: the row is now the removal of an earlier birthday. */
bool consumer_take_back_birthday(struct consumer *c);
/* Takes the unknown dates from the notes. */
void consumer_recall_birthdays(struct consumer *c);
void consumer_close_birthdays(struct consumer *c);

/* consumer_status.c */
void consumer_stop_partition(struct consumer *c, int32_t id, int64_t offset, const char *reason);
/* For a trouble that passes unless it is noted again. */
void consumer_note_trouble(struct consumer *c, const char *text);
struct consumer_counts consumer_count(const struct consumer *c);
void consumer_report(void *consumer, struct feed_report *out);
void consumer_metrics(void *consumer, struct buf *out);
const char *consumer_trouble(void *consumer);

#endif
