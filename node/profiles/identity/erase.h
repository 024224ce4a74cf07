/* Releases identities: those of an erased person, and freed ones.
 *
 * An ERASING record holds them and has a notice. Any router sends the notice to the shards
 * (FORGET), which replace each index entry with a barrier. The router then finishes the record
 * (DONE). See docs/internals/protocol.md, "Free and erase". */
#ifndef PROFILES_ERASE_H
#define PROFILES_ERASE_H

#include "machine_internal.h"

#include <proto/graph.h>

/* --- barrier.c --- */

/* The history of an identity, kept permanently under its hash. All zero: no history. */
struct barrier {
    uint32_t next_version;
    one_id owner;    /* the last owner */
    one_id erased;   /* the last erased owner; 0: none */
    msec_t until;    /* events up to this time belong to `erased`; INT64_MAX: forever */
    one_id messages; /* the row with the message ids of earlier owners; 0: none */
    struct never_link *tags;
    size_t n_tags;
};

/* 128 bits: each new identity of the cluster is compared with all barriers of its shard. */
struct barrier_key {
    uint64_t digest, check;
};
struct barrier_key barrier_key_of(struct identity id);

/* The name of a former identity contains the number of its free and its barrier key, so that an
 * erase can find the barrier. In the scratch arena. */
struct identity former_of(struct machine *m, struct identity id, one_id number);
struct identity former_of_key(struct machine *m, name_id ns, struct barrier_key key, one_id number);
bool former_parse(struct identity former, one_id *number, struct barrier_key *key);
/* The name of the namespace that it had; empty: it is no former's name. */
struct bytes former_namespace(struct identity former);

/* Zeroes `out` if there is no barrier. */
bool barrier_get(struct machine *m, struct identity id, struct barrier *out);
bool barrier_get_by_key(struct machine *m, struct barrier_key key, struct barrier *out);
/* Like barrier_get_by_key, but also finds a barrier that has only the digest. */
bool barrier_find(struct machine *m, struct barrier_key key, struct barrier *out);
/* A mend that knows only a digest puts a barrier with `check` 0. The barrier of the key 0 says that
 * the shard has such barriers; other shards are spared the second look-up. */
void barrier_expect_digests(struct machine *m);
void barrier_load(struct machine *m);
uint64_t barrier_count_messages(struct machine *m, const struct barrier *b);
/* Did an earlier owner have the message of this APPLY or CLAIM? */
bool barrier_has_message(struct machine *m, const struct barrier *b, const struct command *c);
/* Of two copies that a fork has left, of which only one has changed since. */
bool barrier_is_newer(const struct barrier *a, const struct barrier *b);
void barrier_put(struct machine *m, struct barrier_key key, const struct barrier *b);
/* `entries` as memory_import takes them. */
void barrier_put_messages(struct machine *m, one_id number, struct bytes entries);
/* False, and `out` is empty: this shard has no such set of message ids. */
bool barrier_find_messages(struct machine *m, one_id number, struct memory *out);
/* Moves `more` into the set, which is made if it is missing. */
void barrier_join_messages(struct machine *m, one_id number, struct memory *more);
/* May the event of an APPLY or CLAIM take the identity? REFUSAL_NONE, ERASED or FREED. */
enum refusal barrier_refusal(struct machine *m, const struct barrier *b, const struct command *c);
/* Was `id` a number or an address of a living person, whose opt-outs stayed behind when it was
 * freed or displaced? Always false before rules 25. */
bool barrier_is_former_number(struct machine *m, const struct barrier *b, struct identity id);
/* Binds `id` as the first identity of a new profile, which inherits tags and message ids. */
void barrier_bind(struct machine *m, const struct barrier *b, struct profile *p,
                  struct identity id);

/* --- erase.c --- */

/* Records that this shard's files hold data of an erased person (machine_erasures). */
void erase_mark_files(struct machine *m);
/* The same for data that an undo removes. */
void erase_mark_undone(struct machine *m);
/* `p` is LIVE and saved, its view loaded. */
void erase_person(struct machine *m, struct profile *p, const struct command *c);
/* Like erase_person with the receipt of an earlier erase. `p` may be new and empty. Its barriers
 * refuse no event for its time, until a BAR says so. */
void erase_again(struct machine *m, struct profile *p, Oneid__V1__Receipt receipt);
/* Like erase_person without a receipt, for a profile that has no counted event. */
void erase_discard(struct machine *m, struct profile *p);
/* Makes and saves `freed`, a new record of identities without fragments. Their barriers get
 * the message ids of `owner` if `with_messages`. */
void erase_freed(struct machine *m, struct profile *freed, const struct profile *owner,
                 bool with_messages);
/* The same for the identities that an undo takes from their people. Their barriers keep their
 * owners and message ids. */
void erase_released(struct machine *m, struct profile *released);
/* How many such records wait for a router. */
uint64_t erase_count_released(struct machine *m);
void erase_forget(struct machine *m, const struct command *c, struct arena *arena,
                  struct reply *out);
/* DONE of an ERASING record. */
void erase_finish(struct machine *m, struct profile *p, struct bytes marks, struct reply *out);
/* Replies with the state of an ERASING or ERASED record, as LOCATE does. */
void erase_reply(struct machine *m, const struct profile *p, bool want_notice, struct arena *arena,
                 struct reply *out);
/* Copies the receipt, if any, into the reply's content. */
void erase_pack_receipt(struct machine *m, one_id id, struct arena *arena, struct reply *out);
/* The identities and message ids in the notice of an ERASING record, in the scratch arena. */
bool erase_read_notice(struct machine *m, one_id id, struct record *ids, struct bytes *messages);

/* --- reerase.c --- */

void reerase_profile(struct machine *m, const struct command *c, struct arena *arena,
                     struct reply *out);
void reerase_bar(struct machine *m, const struct command *c, struct arena *arena,
                 struct reply *out);

#endif
