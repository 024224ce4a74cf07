/* One row for each kind of row in a shard's state. tools/reference makes docs/internals/kinds.md
 * from this file, and test_kinds holds each column against the machine's behaviour.
 *
 * X(name, letter, rest of the key, content, owner, rules,
 *   merge, unlink, undo, erase, split, restore, check)
 *
 * letter   letter('L'): the first byte of the keys; any printable one. It is never reused.
 *          part(NAME, 'L'): the keys are those of NAME, a letter and a be64, followed by this
 *          letter. So a part sorts right behind its row, and one event changes few pages.
 * rules    the first rules under which a shard has such rows
 * merge, unlink, undo, erase
 *          enum kind_effect. These operations find their rows by key, so the columns only describe
 *          them.
 * split    enum kind_split, or split_by(is_foreign, delete) with handlers in upkeep/prune.c
 * restore  into another number of shards; any other restore keeps all rows. enum kind_restore, or
 *          a handler in upkeep/reshard.c: restore_by(f) gets each row of each source,
 *          restore_in_order(f) gets each key in their order, and restore_at_end(f) runs once.
 * check    enum kind_check, or check_by(f) with a handler in upkeep/check.c that gets each row
 *
 * A restore and a check go through the kinds in this order. So a kind stands behind those whose
 * rows name its handles. */
#ifndef KIND_LIST_H
#define KIND_LIST_H

enum kind_owner {
    KIND_OWNER_PERSON, /* Each row lies in the shard of its person, and an erase must reach it. */
    KIND_OWNER_SLOT,   /* Each row lies in the shard that has its slot. */
    KIND_OWNER_SHARD,  /* Any shard may have such rows, whatever its slots are. */
    KIND_OWNER_SHARD_0 /* Only shard 0 has the rows, for the whole cluster. */
};

enum kind_effect {
    KIND_EFFECT_NOTHING,   /* The operation leaves the rows alone. */
    KIND_EFFECT_TRANSIENT, /* It adds rows, and deletes them before it ends. */
    KIND_EFFECT_REWRITES,  /* It changes rows, but their keys stay. */
    KIND_EFFECT_ADDS,      /* It adds rows, and may change others. */
    KIND_EFFECT_DELETES,   /* It deletes rows, and may change others. */
    KIND_EFFECT_REPLACES   /* It deletes rows and adds others, as when they move. */
};

enum kind_split {
    KIND_SPLIT_NOTHING, /* Both sides keep all rows. */
    KIND_SPLIT_OWN,     /* Each side writes its own. */
    KIND_SPLIT_SHARD_0, /* Shard 0 keeps the rows, and its child deletes them. */
    KIND_SPLIT_FOLLOWS, /* A side deletes a row together with the row that it belongs to. */
    KIND_SPLIT_HANDLER  /* A side deletes the rows that the function calls foreign. */
};

enum kind_restore {
    KIND_RESTORE_LEFT_OUT, /* The new shards begin without such rows. */
    KIND_RESTORE_COPIED,   /* Each new shard gets the rows of its source with the latest day. */
    KIND_RESTORE_SHARD_0,  /* The new shard 0 gets the rows of the old one. */
    KIND_RESTORE_DERIVED,  /* A new shard writes them anew as it takes other rows. */
    KIND_RESTORE_HANDLER   /* The function takes the rows that belong to the new shard. */
};

enum kind_check {
    KIND_CHECK_CHECKSUM, /* Only the checksums are verified, as for all kinds. */
    KIND_CHECK_REQUIRED, /* The check of another kind, or of the totals, reports a missing row. */
    KIND_CHECK_HANDLER   /* The function checks or counts each row. */
};

/* clang-format off */
#define KIND_LIST(X)                                                                               \
    X(PROFILE, letter('P'), "be64 One-ID", "a profile's record: its state and identities",         \
      owner(PERSON), rules(6),                                                                     \
      merge(REWRITES), unlink(ADDS), undo(ADDS), erase(REWRITES),                                  \
      split_by(is_foreign_profile, prune_profile), restore_by(take_record),                        \
      check_by(check_profile))                                                                     \
    X(VIEW, part(PROFILE, 'V'), "", "a person's message ids, view and inbox", owner(PERSON),       \
      rules(6),                                                                                    \
      merge(DELETES), unlink(ADDS), undo(REPLACES), erase(DELETES),                                \
      split(FOLLOWS), restore_by(take_view), check(REQUIRED))                                      \
    X(NOTICE, part(PROFILE, 'N'), "", "the notice of an erase or a free under way",                \
      owner(PERSON), rules(6),                                                                     \
      merge(NOTHING), unlink(NOTHING), undo(TRANSIENT), erase(TRANSIENT),                          \
      split_by(is_foreign_profile, prune_row), restore(LEFT_OUT), check(CHECKSUM))                 \
    X(RECEIPT, part(PROFILE, 'E'), "", "the receipt of an erase", owner(PERSON), rules(6),         \
      merge(NOTHING), unlink(NOTHING), undo(NOTHING), erase(ADDS),                                 \
      split_by(is_foreign_profile, prune_row), restore_by(take_receipt), check(CHECKSUM))          \
    X(INDEX_ENTRY, letter('I'), "u32 namespace, value", "the profile that holds an identity",      \
      owner(SLOT), rules(6),                                                                       \
      merge(REWRITES), unlink(REWRITES), undo(DELETES), erase(DELETES),                            \
      split_by(is_foreign_entry, prune_row), restore_by(take_entry), check_by(check_index))        \
    X(FRAGMENT, letter('F'), "be64 handle", "the facts of one identity", owner(PERSON),            \
      rules(6),                                                                                    \
      merge(REPLACES), unlink(REWRITES), undo(DELETES), erase(DELETES),                            \
      split(FOLLOWS), restore_by(take_fragment), check_by(count_fragment))                         \
    X(BEHAVIOUR, part(FRAGMENT, 'R'), "be16 bucket", "an identity's events of 64 days",            \
      owner(PERSON), rules(6),                                                                     \
      merge(REPLACES), unlink(ADDS), undo(REPLACES), erase(DELETES),                               \
      split(FOLLOWS), restore_by(take_shifted), check(CHECKSUM))                                   \
    X(LEDGER, part(FRAGMENT, 'L'), "be32 block", "a block of an identity's ledger",                \
      owner(PERSON), rules(6),                                                                     \
      merge(REPLACES), unlink(ADDS), undo(REPLACES), erase(DELETES),                               \
      split(FOLLOWS), restore_by(take_shifted), check_by(check_ledger))                            \
    X(BOOK, part(FRAGMENT, 'H'), "", "the root of a person's book", owner(PERSON), rules(8),       \
      merge(DELETES), unlink(REPLACES), undo(REPLACES), erase(DELETES),                            \
      split(FOLLOWS), restore_by(take_book), check_by(count_book_row))                             \
    X(BOOK_BLOCK, part(FRAGMENT, 'h'), "be32 block", "a block of a person's book",                 \
      owner(PERSON), rules(8),                                                                     \
      merge(REPLACES), unlink(REPLACES), undo(REPLACES), erase(DELETES),                           \
      split(FOLLOWS), restore_by(take_sheets), check_by(count_book_row))                           \
    X(HASH_TABLE, letter('D'), "be64 handle, `r` be32 row", "a row of a hash table",               \
      owner(PERSON), rules(6),                                                                     \
      merge(REPLACES), unlink(REPLACES), undo(REPLACES), erase(REPLACES),                          \
      split(FOLLOWS), restore_by(take_table), check_by(count_entries))                             \
    X(ROW_HOLD, letter('W'), "be64 id, be64 check", "a row hold", owner(SLOT), rules(21),          \
      merge(NOTHING), unlink(NOTHING), undo(NOTHING), erase(REWRITES),                             \
      split_by(is_foreign_hold, row_holds_delete), restore_by(take_row_hold),                      \
      check_by(check_row_hold))                                                                    \
    X(HELD_BUYER, letter('e'), "be64 digest, be64 id, be64 check", "a buyer of a row hold",        \
      owner(SLOT), rules(21),                                                                      \
      merge(NOTHING), unlink(NOTHING), undo(NOTHING), erase(DELETES),                              \
      split(FOLLOWS), restore(DERIVED), check_by(count_held_buyer))                                \
    X(HELD_COUNT, letter('c'), "be64 digest", "the number of row holds that name a buyer",         \
      owner(SLOT), rules(21),                                                                      \
      merge(NOTHING), unlink(NOTHING), undo(NOTHING), erase(DELETES),                              \
      split(FOLLOWS), restore(DERIVED), check(REQUIRED))                                           \
    X(ERASE_TIME, letter('E'), "be64 digest", "when an identity was erased, for row holds",        \
      owner(SHARD), rules(21),                                                                     \
      merge(NOTHING), unlink(NOTHING), undo(NOTHING), erase(ADDS),                                 \
      split(NOTHING), restore_by(take_erase_time), check(CHECKSUM))                                \
    X(HOLD_QUEUE, letter('Q'), "be64 day, be64 id, be64 check", "row holds to visit on a day",     \
      owner(SHARD), rules(21),                                                                     \
      merge(NOTHING), unlink(NOTHING), undo(NOTHING), erase(NOTHING),                              \
      split(NOTHING), restore(DERIVED), check(CHECKSUM))                                           \
    X(HOLD_DUE, letter('k'), "", "the time of the next visit to row holds", owner(SHARD),          \
      rules(21),                                                                                   \
      merge(NOTHING), unlink(NOTHING), undo(NOTHING), erase(NOTHING),                              \
      split(NOTHING), restore(DERIVED), check(REQUIRED))                                           \
    X(SENT_ROW, letter('R'), "be32 query, be64 id, be32 check", "the entry of a sent row",         \
      owner(SLOT), rules(25),                                                                      \
      merge(NOTHING), unlink(NOTHING), undo(NOTHING), erase(ADDS),                                 \
      split_by(is_foreign_sent_row, sent_rows_delete), restore_by(take_sent_row),                  \
      check_by(check_sent_row))                                                                    \
    X(SENT_PERSON, letter('N'), "be64 digest, be32 query, be64 id, be32 check",                    \
      "a person whom a sent row names", owner(SLOT), rules(25),                                    \
      merge(NOTHING), unlink(NOTHING), undo(NOTHING), erase(DELETES),                              \
      split(FOLLOWS), restore(DERIVED), check_by(count_sent_index))                                \
    X(SENT_PERSON_COUNT, letter('H'), "be64 digest", "the number of sent rows that name a person", \
      owner(SLOT), rules(25),                                                                      \
      merge(NOTHING), unlink(NOTHING), undo(NOTHING), erase(DELETES),                              \
      split(FOLLOWS), restore(DERIVED), check(REQUIRED))                                           \
    X(SENT_OPEN, letter('L'), "be32 query, be64 id, be32 check",                                   \
      "a sent row that is unfinished, refused or missing", owner(SLOT), rules(25),                 \
      merge(NOTHING), unlink(NOTHING), undo(NOTHING), erase(DELETES),                              \
      split(FOLLOWS), restore(DERIVED), check_by(count_sent_index))                                \
    X(SENT_COUNT, letter('h'), "be32 query, u8 count", "a count of a query's sent rows",           \
      owner(SLOT), rules(25),                                                                      \
      merge(NOTHING), unlink(NOTHING), undo(NOTHING), erase(REPLACES),                             \
      split(FOLLOWS), restore(DERIVED), check(REQUIRED))                                           \
    X(FLIGHT, letter('m'), "be64 One-ID", "a merge or an erase under way", owner(PERSON),          \
      rules(6),                                                                                    \
      merge(TRANSIENT), unlink(NOTHING), undo(TRANSIENT), erase(TRANSIENT),                        \
      split(FOLLOWS), restore(LEFT_OUT), check(REQUIRED))                                          \
    X(TOMBSTONE, letter('t'), "be64 One-ID", "when a profile was merged away", owner(SLOT),        \
      rules(6),                                                                                    \
      merge(ADDS), unlink(NOTHING), undo(NOTHING), erase(NOTHING),                                 \
      split(FOLLOWS), restore_by(take_tombstone), check(REQUIRED))                                 \
    X(AWAITING, letter('?'), "be64 One-ID", "a person whose order may wait for a table's row",     \
      owner(SLOT), rules(26),                                                                      \
      merge(NOTHING), unlink(ADDS), undo(ADDS), erase(NOTHING),                                    \
      split_by(is_foreign_profile, prune_row), restore_by(take_awaiting), check(CHECKSUM))         \
    X(TOMBSTONE_ENDS, letter('T'), "", "the ends of the queues of tombstones", owner(SHARD),       \
      rules(7),                                                                                    \
      merge(REWRITES), unlink(NOTHING), undo(NOTHING), erase(NOTHING),                             \
      split(OWN), restore(DERIVED), check(CHECKSUM))                                               \
    X(BARRIER, letter('Z'), "be64 digest, u64 check",                                              \
      "the barrier of a freed or erased identity", owner(SHARD), rules(6),                         \
      merge(NOTHING), unlink(NOTHING), undo(ADDS), erase(ADDS),                                    \
      split(NOTHING), restore_by(take_barrier), check(CHECKSUM))                                   \
    X(BARRED_MESSAGES, letter('z'), "be64 One-ID", "the message ids that barriers share",          \
      owner(SHARD), rules(6),                                                                      \
      merge(NOTHING), unlink(NOTHING), undo(NOTHING), erase(ADDS),                                 \
      split(NOTHING), restore_in_order(take_barred_messages), check_by(count_barred_messages))     \
    X(REFUSED, letter('X'), "be64 number", "a refused pair", owner(SHARD), rules(6),               \
      merge(NOTHING), unlink(NOTHING), undo(REWRITES), erase(REWRITES),                            \
      split_by(is_parents_pair, prune_row), restore_at_end(take_refused), check(CHECKSUM))         \
    X(REFUSED_BY_PAIR, letter('x'), "be64 hash", "the number of a refused pair", owner(SHARD),     \
      rules(6),                                                                                    \
      merge(NOTHING), unlink(NOTHING), undo(DELETES), erase(DELETES),                              \
      split_by(names_parents_pair, prune_row), restore(DERIVED), check(CHECKSUM))                  \
    X(REFUSED_BY_IDENTITY, letter('y'), "be64 digest", "the newest refused pair of an identity",   \
      owner(SHARD), rules(6),                                                                      \
      merge(NOTHING), unlink(NOTHING), undo(NOTHING), erase(DELETES),                              \
      split_by(names_parents_pair, prune_row), restore(DERIVED), check(CHECKSUM))                  \
    X(IMPORT_QUEUE, letter('U'), "be64 import [`q` be32 block]",                                   \
      "the queue of an import's people, and its blocks", owner(SHARD), rules(17),                  \
      merge(ADDS), unlink(REWRITES), undo(DELETES), erase(NOTHING),                                \
      split(NOTHING), restore(DERIVED), check(CHECKSUM))                                           \
    X(QUEUED_IMPORTS, letter('u'), "", "the imports that have a queue", owner(SHARD), rules(17),   \
      merge(REWRITES), unlink(NOTHING), undo(REWRITES), erase(NOTHING),                            \
      split(NOTHING), restore(DERIVED), check(CHECKSUM))                                           \
    X(IMPORT_FATES, letter('j'), "[`r`]", "the closed and undone imports, and their round",        \
      owner(SHARD), rules(17),                                                                     \
      merge(NOTHING), unlink(NOTHING), undo(REWRITES), erase(NOTHING),                             \
      split(NOTHING), restore(COPIED), check(CHECKSUM))                                            \
    X(SEGMENT, letter('G'), "name", "a saved segment", owner(SHARD), rules(6),                     \
      merge(NOTHING), unlink(NOTHING), undo(NOTHING), erase(NOTHING),                              \
      split(NOTHING), restore(COPIED), check(CHECKSUM))                                            \
    X(TRAIT, letter('C'), "name", "a computed trait or an automation", owner(SHARD), rules(11),    \
      merge(NOTHING), unlink(NOTHING), undo(NOTHING), erase(NOTHING),                              \
      split(NOTHING), restore(COPIED), check(CHECKSUM))                                            \
    X(CATALOGUE, letter('g'), "", "the version of the catalogue", owner(SHARD), rules(6),          \
      merge(NOTHING), unlink(NOTHING), undo(REWRITES), erase(NOTHING),                             \
      split(NOTHING), restore(COPIED), check(CHECKSUM))                                            \
    X(SCHEMA, letter('s'), "", "the schema", owner(SHARD), rules(6),                               \
      merge(NOTHING), unlink(NOTHING), undo(NOTHING), erase(NOTHING),                              \
      split(NOTHING), restore(COPIED), check(CHECKSUM))                                            \
    X(RULES, letter('r'), "", "the active rules", owner(SHARD), rules(7),                          \
      merge(NOTHING), unlink(NOTHING), undo(NOTHING), erase(NOTHING),                              \
      split(NOTHING), restore(COPIED), check(CHECKSUM))                                            \
    X(DAY, letter('d'), "", "the day of the shard's log", owner(SHARD), rules(6),                  \
      merge(NOTHING), unlink(NOTHING), undo(NOTHING), erase(NOTHING),                              \
      split(NOTHING), restore(COPIED), check(CHECKSUM))                                            \
    X(TABLES_VERSION, letter('V'), "", "the version of the look-up tables that the shard reads",   \
      owner(SHARD), rules(25),                                                                     \
      merge(NOTHING), unlink(NOTHING), undo(NOTHING), erase(NOTHING),                              \
      split(NOTHING), restore(COPIED), check(CHECKSUM))                                            \
    X(WATCH, letter('w'), "name", "a watch", owner(SHARD), rules(6),                               \
      merge(NOTHING), unlink(NOTHING), undo(NOTHING), erase(NOTHING),                              \
      split(NOTHING), restore(COPIED), check(CHECKSUM))                                            \
    X(EXPIRY, letter('f'), "", "how far the round of expiry has come", owner(SHARD), rules(7),     \
      merge(REWRITES), unlink(NOTHING), undo(NOTHING), erase(NOTHING),                             \
      split(NOTHING), restore(DERIVED), check(CHECKSUM))                                           \
    X(ARCHIVES, letter('A'), "", "the last mark of each archive", owner(SHARD), rules(10),         \
      merge(NOTHING), unlink(NOTHING), undo(NOTHING), erase(NOTHING),                              \
      split(OWN), restore(LEFT_OUT), check(CHECKSUM))                                              \
    X(SLOTS, letter('O'), "", "the shard's slots and splits", owner(SHARD), rules(13),             \
      merge(NOTHING), unlink(NOTHING), undo(NOTHING), erase(NOTHING),                              \
      split(OWN), restore(LEFT_OUT), check(CHECKSUM))                                              \
    X(MIRROR, letter('o'), "", "the parent that a split's child follows", owner(SHARD),            \
      rules(13),                                                                                   \
      merge(NOTHING), unlink(NOTHING), undo(NOTHING), erase(NOTHING),                              \
      split(OWN), restore(LEFT_OUT), check(CHECKSUM))                                              \
    X(COUNTERS, letter('S'), "", "the shard's clock, allocators, totals and digest",               \
      owner(SHARD), rules(6),                                                                      \
      merge(REWRITES), unlink(REWRITES), undo(REWRITES), erase(REWRITES),                          \
      split(OWN), restore(DERIVED), check(CHECKSUM))                                               \
    X(MAP, letter('M'), "", "the cluster map", owner(SHARD_0), rules(6),                           \
      merge(NOTHING), unlink(NOTHING), undo(NOTHING), erase(NOTHING),                              \
      split(SHARD_0), restore(LEFT_OUT), check(REQUIRED))                                          \
    X(SCHEMA_HISTORY, letter('v'), "be64 number", "a version of the schema", owner(SHARD_0),       \
      rules(15),                                                                                   \
      merge(NOTHING), unlink(NOTHING), undo(NOTHING), erase(NOTHING),                              \
      split(SHARD_0), restore(SHARD_0), check(CHECKSUM))                                           \
    X(IMPORT_LIST, letter('J'), "[be64 import]", "the list of imports, and its entries",           \
      owner(SHARD_0), rules(17),                                                                   \
      merge(NOTHING), unlink(NOTHING), undo(REWRITES), erase(NOTHING),                             \
      split(SHARD_0), restore(SHARD_0), check(CHECKSUM))                                           \
    X(DIRECTORY, letter('K'), "[`n` u8 kind, name] [`v` be64 version] [`c` …]",                    \
      "the directory's head, its entries, and the kinds of coupon", owner(SHARD_0), rules(19),     \
      merge(NOTHING), unlink(NOTHING), undo(NOTHING), erase(NOTHING),                              \
      split(SHARD_0), restore(SHARD_0), check(CHECKSUM))                                           \
    X(CAMPAIGN, letter('p'), "[`n` name] [`r` be64 serial] [`t` be64 serial] […]",                 \
      "the campaigns, their lists, their changes, and the use of monthly allowances",              \
      owner(SHARD_0), rules(25),                                                                   \
      merge(NOTHING), unlink(NOTHING), undo(NOTHING), erase(NOTHING),                              \
      split(SHARD_0), restore(SHARD_0), check(CHECKSUM))                                           \
    X(MODEL, letter('%'), "[name]", "the predictions and recommenders, and the lease for training",\
      owner(SHARD_0), rules(25),                                                                   \
      merge(NOTHING), unlink(NOTHING), undo(REWRITES), erase(NOTHING),                             \
      split(SHARD_0), restore(SHARD_0), check(CHECKSUM))                                           \
    X(BOOKMARK_NAMES, letter('B'), "", "the names of the bookmarks", owner(SHARD_0), rules(6),     \
      merge(NOTHING), unlink(NOTHING), undo(NOTHING), erase(NOTHING),                              \
      split(SHARD_0), restore(SHARD_0), check(CHECKSUM))                                           \
    X(BOOKMARK, letter('b'), "name", "a bookmark", owner(SHARD_0), rules(6),                       \
      merge(NOTHING), unlink(NOTHING), undo(NOTHING), erase(NOTHING),                              \
      split(SHARD_0), restore(SHARD_0), check(CHECKSUM))                                           \
    X(ACTIVITY, letter('a'), "[be64 place]", "the daily activity's head, and its days",            \
      owner(SHARD_0), rules(12),                                                                   \
      merge(NOTHING), unlink(NOTHING), undo(NOTHING), erase(NOTHING),                              \
      split(SHARD_0), restore(SHARD_0), check(CHECKSUM))                                           \
    X(IGNORED, letter('i'), "", "the list of what was refused or ignored", owner(SHARD_0),         \
      rules(9),                                                                                    \
      merge(NOTHING), unlink(NOTHING), undo(NOTHING), erase(NOTHING),                              \
      split(SHARD_0), restore(SHARD_0), check(CHECKSUM))                                           \
    X(SIZES, letter('n'), "name", "the daily sizes of a saved segment", owner(SHARD_0),            \
      rules(11),                                                                                   \
      merge(NOTHING), unlink(NOTHING), undo(NOTHING), erase(NOTHING),                              \
      split(SHARD_0), restore(SHARD_0), check(CHECKSUM))                                           \
    X(STOCK, letter('l'), "be64 trait", "the units taken of a coupon's stock", owner(SHARD_0),     \
      rules(23),                                                                                   \
      merge(NOTHING), unlink(NOTHING), undo(NOTHING), erase(NOTHING),                              \
      split(SHARD_0), restore(SHARD_0), check(CHECKSUM))                                           \
    X(LOOKUP, letter('Y'), "[`k` be32 table, key] [`p` be32 table, be32 block] [`v` …] [`w` …]",   \
      "the rows of look-up tables, their order, their changes, and the last writes",               \
      owner(SHARD_0), rules(25),                                                                   \
      merge(NOTHING), unlink(NOTHING), undo(NOTHING), erase(NOTHING),                              \
      split(SHARD_0), restore(SHARD_0), check(CHECKSUM))                                           \
    X(SENT_QUERIES, letter('#'), "", "the names and numbers of the feeds' queries",                \
      owner(SHARD_0), rules(25),                                                                   \
      merge(NOTHING), unlink(NOTHING), undo(NOTHING), erase(NOTHING),                              \
      split(SHARD_0), restore(SHARD_0), check(CHECKSUM))                                           \
    X(ALLOWANCES, letter('q'), "be64 bucket", "one day's use of allowances", owner(SHARD_0),       \
      rules(19),                                                                                   \
      merge(NOTHING), unlink(NOTHING), undo(NOTHING), erase(NOTHING),                              \
      split(SHARD_0), restore_by(take_allowances), check(CHECKSUM))
/* clang-format on */

#endif
