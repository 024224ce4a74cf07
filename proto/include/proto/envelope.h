/* The envelope in front of every message on every wire: 32 bytes, little-endian.
 *
 *   0  u16 magic "O1"     2  u8 version      3  u8 type
 *   4  u16 shard          6  u16 flags       8  u64 epoch of the sender's cluster map (0: none);
 *                                           of CLIENT_REQUEST: the client's clock in ms
 *   16 u64 request id     24 u32 items in the body   28 u32 length of the body in bytes
 *   32 body: see MessageType in oneid/v1/envelope.proto
 *
 * A node's front routes requests by the envelope alone.
 */
#ifndef PROTO_ENVELOPE_H
#define PROTO_ENVELOPE_H

#include <base/bytes.h>
#include <base/error.h>

enum {
    ENVELOPE_SIZE = 32,
    ENVELOPE_VERSION = 1,
    MESSAGE_SIZE_MAX = 64 * 1024 * 1024,
    BATCH_ITEMS_MAX = 65536
};

/* Flags of SHARD_READ and SHARD_QUERY: any replica may answer from its current state. The flags of
 * its answer are the maximum age in ms. */
enum { ENVELOPE_STALE_OK = 1, ENVELOPE_AGE_MAX = UINT16_MAX };
/* More flags of SHARD_QUERY: the key that asks (docs/reference/security.md, "Queries at the
 * nodes"). The bits from ENVELOPE_ASKER_SHIFT on are the router's number for it. */
enum {
    ENVELOPE_READER = 2,
    ENVELOPE_PENALISED = 4,
    ENVELOPE_ASKER_SHIFT = 3,
    ENVELOPE_ASKERS = 1 << (16 - ENVELOPE_ASKER_SHIFT)
};
/* Flag of MAP_REQUEST: subscribe. The node sends another MAP_REPLY with the same request id for
 * each newer map, until the asker disconnects. Asking again renews the subscription. */
enum { ENVELOPE_MAP_SUBSCRIBE = 2 };
/* A flag of a node's ERROR and MAP_REPLY: it cannot write its log or a checkpoint. */
enum { ENVELOPE_DISK_FULL = 1 };

enum message_type {
    MESSAGE_CLIENT_REQUEST = 1, /* client → router: client_request batch */
    MESSAGE_CLIENT_REPLY, /* router → client: some responses to such a batch, each with its item */
    MESSAGE_SHARD_WRITE,  /* router → node: command batch that goes through the log */
    MESSAGE_SHARD_READ,   /* router → node: command batch that only reads */
    MESSAGE_SHARD_QUERY,  /* router → node: segment queries, answered by query threads */
    MESSAGE_SHARD_REPLY,  /* node → router: reply batch, same order as the commands */
    MESSAGE_MAP_REQUEST,  /* router → node: empty body */
    MESSAGE_MAP_REPLY,    /* node → router: an encoded cluster map (cluster/map.h) */
    MESSAGE_ERROR,        /* → asker: u16 code, text; the whole request failed. Where the code is
                             NOT_LEADER, `items` is the node that leads, 0: not known */
    MESSAGE_CANCEL, /* → router or node: cancels the message with this request id; to a router, the
                       body lists the cancelled items as u32. No answer */
    MESSAGE_SHARD_WATCH, /* router → node: reads of watched segments, answered on a transition */
    MESSAGE_PEER,        /* node → node: the Raft messages and beats of a turn. No answer */
    MESSAGE_HELLO,       /* node → node: which folder it has (membership/members.h) */
    MESSAGE_HELLO_REPLY, /* the answer: the same about the receiver */
    MESSAGE_FETCH, /* node → node: asks about a copy of a shard's state (node/core/transfer) */
    MESSAGE_FETCH_REPLY,  /* its answer */
    MESSAGE_STATUS,       /* router → node: asks for its status; empty body */
    MESSAGE_STATUS_REPLY, /* the answer: a StatusNode (oneid/v1/status.proto) */
    MESSAGE_RECORD_RULES, /* router → node: a RecordRules; answered like STATUS, when durable */
    MESSAGE_PULL,         /* archiver → node: a Pull (oneid/v1/cluster.proto) */
    MESSAGE_PULL_REPLY,   /* the answer: a Pulled. A Pull with a mark gets a SHARD_REPLY */
    MESSAGE_RELAY,        /* node → node: u16 sender, a Relay. No answer */
    MESSAGE_TABLES,       /* node → node: asks for changes of the look-up tables */
    MESSAGE_TABLES_REPLY, /* the answer: a page of them (table_copy/copy.h) */
    MESSAGE_TYPE_END
};

struct envelope {
    enum message_type type;
    uint16_t shard;
    uint16_t flags; /* see the flags above; otherwise 0 */
    uint64_t epoch;
    uint64_t request_id;
    uint32_t items;
    struct bytes body; /* after decoding: borrows from the frame */
};

/* Appends the header; the body of exactly `body_len` bytes must follow. */
void envelope_encode(const struct envelope *e, size_t body_len, struct buf *out);
/* Reserves ENVELOPE_SIZE bytes, which envelope_finish fills after the body is appended. Returns
 * their offset. */
size_t envelope_begin(struct buf *out);
void envelope_finish(struct buf *out, size_t offset, const struct envelope *e);
/* Of a finished message. */
void envelope_set_flags(struct buf *message, uint16_t flags);
/* ERR_MALFORMED (magic, sizes, type), ERR_MISMATCH (another version). On an error `request_id` is
 * set where the header could be read, so that an answer can name it. */
enum error_code envelope_decode(struct bytes frame, struct envelope *out, struct error *err);

/* The body of MESSAGE_ERROR. */
void wire_error_encode(enum error_code code, const char *text, struct buf *out);
enum error_code wire_error_decode(struct bytes body,
                                  struct error *out); /* returns the code in the body */

#endif
