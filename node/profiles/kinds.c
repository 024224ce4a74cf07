#include "kinds.h"

#include <cluster/rules.h>

#include <assert.h>

/* Each column is pasted to its own prefix, so one in the wrong place does not compile. */
#define OWNER_owner(owner) KIND_OWNER_##owner
#define SINCE_rules(rules) (rules)
#define MERGE_merge(effect) KIND_EFFECT_##effect
#define UNLINK_unlink(effect) KIND_EFFECT_##effect
#define UNDO_undo(effect) KIND_EFFECT_##effect
#define ERASE_erase(effect) KIND_EFFECT_##effect
#define SPLIT_split(policy) KIND_SPLIT_##policy
#define SPLIT_split_by(is_foreign, delete) KIND_SPLIT_HANDLER
#define RESTORE_restore(policy) KIND_RESTORE_##policy
#define RESTORE_restore_by(handler) KIND_RESTORE_HANDLER
#define RESTORE_restore_in_order(handler) KIND_RESTORE_HANDLER
#define RESTORE_restore_at_end(handler) KIND_RESTORE_HANDLER
#define CHECK_check(policy) KIND_CHECK_##policy
#define CHECK_check_by(handler) KIND_CHECK_HANDLER

#define INFO(name, letter, key, content, owner, rules, merge, unlink, undo, erase, split, restore, \
             check)                                                                                \
    {#name,         KIND_##name,   KIND_##name & 0xFF, OWNER_##owner,                              \
     SINCE_##rules, MERGE_##merge, UNLINK_##unlink,    UNDO_##undo,                                \
     ERASE_##erase, SPLIT_##split, RESTORE_##restore,  CHECK_##check},
const struct kind_info KINDS[KIND_COUNT] = {KIND_LIST(INFO)};

/* --- columns that contradict each other --- */

#define IS_PRINTABLE(c) ((c) > ' ' && (c) <= '~')
#define IS_DEALT_OUT(split) ((split) == KIND_SPLIT_FOLLOWS || (split) == KIND_SPLIT_HANDLER)
#define IS_COPIED(restore) ((restore) == KIND_RESTORE_COPIED || (restore) == KIND_RESTORE_SHARD_0)

#define REQUIRE(name, kind, owner, rules, erase, split, restore)                                   \
    static_assert(IS_PRINTABLE((kind) > 0xFF ? (kind) >> 8 : (kind)),                              \
                  name ": the letter must be printable");                                          \
    static_assert((rules) >= RULES_OLDEST && (rules) <= RULES_NEWEST, name ": unknown rules");     \
    static_assert((owner) != KIND_OWNER_PERSON || (erase) != KIND_EFFECT_NOTHING,                  \
                  name ": an erase must reach the rows of a person");                              \
    static_assert(((owner) == KIND_OWNER_SHARD_0) == ((split) == KIND_SPLIT_SHARD_0),              \
                  name ": owner(SHARD_0) and split(SHARD_0) go together");                         \
    static_assert(                                                                                 \
        (restore) != ((owner) == KIND_OWNER_SHARD_0 ? KIND_RESTORE_COPIED : KIND_RESTORE_SHARD_0), \
        name ": the restore copies the rows to the wrong shards");                                 \
    static_assert(((owner) != KIND_OWNER_PERSON && (owner) != KIND_OWNER_SLOT) ||                  \
                      (IS_DEALT_OUT(split) && !IS_COPIED(restore)),                                \
                  name ": a split and a restore must deal out the rows of people and slots");
#define REQUIRE_ROW(name, letter, key, content, owner, rules, merge, unlink, undo, erase, split,   \
                    restore, check)                                                                \
    REQUIRE(#name, KIND_##name, OWNER_##owner, SINCE_##rules, ERASE_##erase, SPLIT_##split,        \
            RESTORE_##restore)
KIND_LIST(REQUIRE_ROW)

/* --- look-ups --- */

/* A letter that is taken twice is a duplicate case. */
size_t kind_place(enum kind kind)
{
#define CASE(name, ...)                                                                            \
    case KIND_##name:                                                                              \
        return KIND_PLACE_##name;
    switch (kind) {
        KIND_LIST(CASE)
    }
    return KIND_COUNT;
}

#define PARENT_letter(letter)
#define PARENT_part(name, letter) || first == KIND_##name
#define PARENT(name, letter, ...) PARENT_##letter

enum kind kind_of_key(struct bytes key)
{
    const int first = key.data[0];
    bool is_part = key.len > KIND_PART_AT && (false KIND_LIST(PARENT));
    return (enum kind)(is_part ? KIND_PART(first, key.data[KIND_PART_AT]) : first);
}

struct bytes kind_key(enum kind kind)
{
    size_t place = kind_place(kind);
    assert(place < KIND_COUNT);
    return bytes_of(&KINDS[place].letter, 1);
}
