/* The receiving side of one copy, as a core: no socket, file or clock. Events go in, effects come
 * out; the shell performs them in order before the next event.
 *
 *   OPENING ──▶ READING ──▶ DONE
 *      ▲           │
 *      └───────────┘ the sender has lost the copy, or the data was damaged: restart
 *   from either ──▶ FAILED
 *
 * Flow control: at most `window` chunks are in flight, so that neither side holds more than that in
 * memory. A missing chunk is retried with backoff. A broken connection and a sender that restarts
 * with its copy lose only the chunks in flight.
 *
 * One owner, one thread.
 */
#ifndef TRANSFER_FETCH_H
#define TRANSFER_FETCH_H

#include <core/transfer/message.h>

#include <base/clock.h>

#include <stdbool.h>
#include <stddef.h>

enum { FETCH_WINDOW_MAX = 64 };

/* The fetches that share it take turns, and together keep to their rate. Begins zeroed. */
struct fetch_pace {
    usec_t next_us; /* of the next free turn */
};

struct fetch_options {
    uint64_t at_least;       /* the copy must hold this log index */
    uint16_t node;           /* this one */
    uint64_t size_max;       /* bytes; a larger copy is refused */
    unsigned window;         /* chunks; 0 = 16 */
    msec_t patience_ms;      /* without progress; 0 = 60000. WAIT counts as progress until the first
                                refusal */
    unsigned starts_max;     /* attempts before it fails; 0 = 5 */
    uint32_t rate_kb;        /* KiB a second; 0: any. No chunk waits for more than half a minute */
    struct fetch_pace *pace; /* borrowed; needed with a rate */
};

enum fetch_state { FETCH_STATE_OPENING, FETCH_STATE_READING, FETCH_STATE_DONE, FETCH_STATE_FAILED };

enum fetch_effect_type {
    FETCH_SEND,  /* .ask: to the sender; may be lost */
    FETCH_BEGIN, /* .copy: truncate the file; earlier chunks are void */
    FETCH_WRITE, /* .offset, .data: write to the file, then call fetch_written */
    FETCH_DONE,  /* .copy: all chunks are written and verified. The last effect */
    FETCH_FAILED /* .error: the fetch has failed. The last effect */
};

struct fetch_effect {
    enum fetch_effect_type type;
    struct transfer_ask ask;
    const struct transfer_copy *copy;
    uint64_t offset;
    struct bytes data; /* borrows from the message that was received */
    const struct error *error;
};

/* Borrowed until the next call. */
struct fetch_effects {
    const struct fetch_effect *list;
    size_t n;
};

struct fetch_status {
    enum fetch_state state;
    uint64_t size, written; /* bytes */
    uint64_t again;         /* chunks requested more than once */
    uint64_t damaged;       /* chunks with a wrong checksum */
    unsigned starts;
};

struct fetch;

struct fetch *fetch_new(const struct fetch_options *o); /* NULL: no memory */
void fetch_free(struct fetch *f);                       /* NULL is fine */

void fetch_start(struct fetch *f, msec_t now, struct fetch_effects *out);
/* Takes the body of a MESSAGE_FETCH_REPLY to this fetch. Drops malformed, duplicate and late
 * ones. */
void fetch_receive(struct fetch *f, msec_t now, struct bytes body, struct fetch_effects *out);
/* Reports the result of the WRITE at `offset`. false: the disk is full. Then only this chunk is
 * retried, once a second, until a write succeeds. Waiting for space does not count as the sender's
 * silence. */
void fetch_written(struct fetch *f, msec_t now, uint64_t offset, bool ok,
                   struct fetch_effects *out);
/* Call it at fetch_next_timeout. Earlier calls do nothing. */
void fetch_tick(struct fetch *f, msec_t now, struct fetch_effects *out);
msec_t fetch_next_timeout(const struct fetch *f);
void fetch_get_status(const struct fetch *f, struct fetch_status *out);

#endif
