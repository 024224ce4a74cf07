/* The .proto files against the C lists: names, numbers and types, in both directions. */
#include "fields_internal.h"

#include <cluster/placement.h>
#include <oneid/v1/cluster.pb-c.h>
#include <proto/rows.h>
#include <proto/watch.h>

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

#define LENGTH_OF(array) (sizeof(array) / sizeof(array)[0])

/* --- enums --- */

enum { NUMBERS = 256 }; /* all values are lower */

/* proto3 needs a zero where the C enum has none. */
static bool is_placeholder(const ProtobufCEnumValue *v)
{
    return v->value == 0 && strstr(v->name, "_UNSPECIFIED");
}

static void compare_enum(const ProtobufCEnumDescriptor *type, const char *(*name_of)(int))
{
    assert_string_equal(type->package_name, "oneid.v1");
    assert_in_range(type->values[type->n_values - 1].value, 0, NUMBERS - 1);
    for (int i = 0; i < NUMBERS; i++) {
        const ProtobufCEnumValue *v = protobuf_c_enum_descriptor_get_value(type, i);
        const char *theirs = v && !is_placeholder(v) ? v->name : "", *ours = name_of(i);
        if (strcmp(theirs, ours) != 0)
            fail_msg("%s %d: '%s' in the .proto file, '%s' in C", type->name, i, theirs, ours);
    }
}

/* The switch does not compile unless `cases` has every value of the C enum (-Wswitch-enum). */
/* NOLINTBEGIN(bugprone-macro-parentheses) */
#define NAMES(tag, cases)                                                                          \
    static const char *name_of_##tag(int value)                                                    \
    {                                                                                              \
        switch ((enum tag)value) {                                                                 \
            cases                                                                                  \
        }                                                                                          \
        return "";                                                                                 \
    }
/* NOLINTEND(bugprone-macro-parentheses) */
#define V(name)                                                                                    \
    case name:                                                                                     \
        return #name;
#define END(name)                                                                                  \
    case name:                                                                                     \
        break;
#define ERROR_ROW(name, ...) V(ERR_##name)
#define REQUEST_ROW(name, ...) V(REQUEST_##name)
#define COMMAND_ROW(name, ...) V(COMMAND_##name)
#define REPLY_ROW(name, ...) V(REPLY_##name)
#define REFUSAL_ROW(name, ...) V(REFUSAL_##name)

/* clang-format off */
NAMES(error_code, ERROR_LIST(ERROR_ROW))
NAMES(request_type, REQUEST_TYPE_LIST(REQUEST_ROW) END(REQUEST_TYPE_END))
NAMES(command_type, COMMAND_TYPE_LIST(COMMAND_ROW) END(COMMAND_TYPE_END))
NAMES(reply_status, REPLY_STATUS_LIST(REPLY_ROW) END(REPLY_STATUS_END))
NAMES(refusal, REFUSAL_LIST(REFUSAL_ROW))
NAMES(message_type,
      V(MESSAGE_CLIENT_REQUEST) V(MESSAGE_CLIENT_REPLY) V(MESSAGE_SHARD_WRITE) V(MESSAGE_SHARD_READ)
      V(MESSAGE_SHARD_QUERY) V(MESSAGE_SHARD_REPLY) V(MESSAGE_MAP_REQUEST) V(MESSAGE_MAP_REPLY)
      V(MESSAGE_ERROR) V(MESSAGE_CANCEL) V(MESSAGE_SHARD_WATCH) V(MESSAGE_PEER) V(MESSAGE_HELLO)
      V(MESSAGE_HELLO_REPLY) V(MESSAGE_FETCH) V(MESSAGE_FETCH_REPLY) V(MESSAGE_STATUS)
      V(MESSAGE_STATUS_REPLY) V(MESSAGE_RECORD_RULES) V(MESSAGE_PULL) V(MESSAGE_PULL_REPLY) V(MESSAGE_RELAY)
      V(MESSAGE_TABLES) V(MESSAGE_TABLES_REPLY)
      END(MESSAGE_TYPE_END))
NAMES(value_type, V(VALUE_NULL) V(VALUE_INTEGER) V(VALUE_REAL) V(VALUE_TEXT) V(VALUE_LIST))
NAMES(aspect,
      V(ASPECT_PROFILE) V(ASPECT_GRAPH) V(ASPECT_UNLINK) V(ASPECT_FREE) V(ASPECT_ERASE)
      V(ASPECT_RECEIPT) V(ASPECT_STATEMENT) V(ASPECT_HISTORY) V(ASPECT_SIDEBAR) V(ASPECT_CONSENT) \
      V(ASPECT_STATEMENT_ROWS) V(ASPECT_BOOKED_ROWS) END(ASPECT_END))
NAMES(history_state, V(HISTORY_STANDS) V(HISTORY_VOID) V(HISTORY_REFUNDED) V(HISTORY_AWAITED))
NAMES(mandate, V(MANDATE_EVENT) V(MANDATE_OPERATOR) V(MANDATE_FORCE) V(MANDATE_HASHES) END(MANDATE_END))
NAMES(spend_step, V(SPEND_TRY) V(SPEND_ASK) V(SPEND_REFUSE) V(SPEND_LINK) END(SPEND_STEP_END))
NAMES(sweep_kind, V(SWEEP_MERGING) V(SWEEP_TOMBSTONE))
NAMES(watch_from, V(WATCH_NOW) V(WATCH_ALL) V(WATCH_LISTING) V(WATCH_AFTER))
NAMES(row_kind, V(ROW_NONE) V(ROW_INTEGER) V(ROW_DECIMAL) V(ROW_TEXT) V(ROW_LIST))
NAMES(map_node_state, V(MAP_NODE_IN) V(MAP_NODE_DRAINED) V(MAP_NODE_LEAVING))
NAMES(node_task_kind,
      V(NODE_TASK_ADD) V(NODE_TASK_DRAIN) V(NODE_TASK_REMOVE) V(NODE_TASK_REPLACE)
      V(NODE_TASK_REBALANCE) V(NODE_TASK_RESHAPE) END(NODE_TASK_KINDS))
NAMES(node_task_state,
      V(NODE_TASK_RUNNING) V(NODE_TASK_DONE) V(NODE_TASK_CANCELLING) V(NODE_TASK_CANCELLED))
NAMES(map_change_op,
      V(MAP_CHANGE_SEED) V(MAP_CHANGE_BEGIN) V(MAP_CHANGE_CANCEL) V(MAP_CHANGE_SETTLE)
      V(MAP_CHANGE_READ) V(MAP_CHANGE_RESTORE) V(MAP_CHANGE_SPLIT) V(MAP_CHANGE_SPLIT_END))

#define ENUM_LIST(X)                                                                               \
    X(error_code) X(request_type) X(command_type) X(reply_status) X(refusal) X(message_type)       \
    X(value_type) X(aspect) X(mandate) X(spend_step) X(sweep_kind) X(watch_from) X(row_kind)       \
    X(map_node_state) X(node_task_kind) X(node_task_state) X(map_change_op) X(history_state)
/* clang-format on */

static void test_enums_agree(void **state)
{
    (void)state;
#define X(tag) compare_enum(&oneid__v1__##tag##__descriptor, name_of_##tag);
    ENUM_LIST(X)
#undef X
}

/* --- messages --- */

#define oneid__v1__line_message__descriptor oneid__v1__event_line__descriptor
#define oneid__v1__consent_message__descriptor oneid__v1__event_consent__descriptor
#define oneid__v1__event_message__descriptor oneid__v1__event__descriptor
#define oneid__v1__profile_view__descriptor oneid__v1__profile__descriptor

struct field {
    unsigned number;
    const char *name;
    ProtobufCType type;
    ProtobufCLabel label;
    const void *descriptor; /* of a message or an enum */
};

#define ONE(type, descriptor) PROTOBUF_C_TYPE_##type, PROTOBUF_C_LABEL_NONE, descriptor
#define MANY(type, descriptor) PROTOBUF_C_TYPE_##type, PROTOBUF_C_LABEL_REPEATED, descriptor
#define KIND_U32(...) ONE(UINT32, NULL)
#define KIND_U64(...) ONE(UINT64, NULL)
#define KIND_I64(...) ONE(INT64, NULL)
#define KIND_S32(...) ONE(SINT32, NULL)
#define KIND_S64(...) ONE(SINT64, NULL)
#define KIND_FIXED32(...) ONE(FIXED32, NULL)
#define KIND_FIXED64(...) ONE(FIXED64, NULL)
#define KIND_BOOL(...) ONE(BOOL, NULL)
#define KIND_DOUBLE(...) ONE(DOUBLE, NULL)
#define KIND_BYTES(...) ONE(BYTES, NULL)
#define KIND_ENUM(max, tag) ONE(ENUM, &oneid__v1__##tag##__descriptor)
#define KIND_CODE(...) ONE(ENUM, &oneid__v1__error_code__descriptor)
#define KIND_STRINGS(...) MANY(BYTES, NULL)
#define KIND_U32S(...) MANY(UINT32, NULL)
#define KIND_U64S(...) MANY(UINT64, NULL)
#define KIND_COUNTS KIND_U64S
#define KIND_FIXED64S(...) MANY(FIXED64, NULL)
#define KIND_LIST(max, message) MANY(MESSAGE, &oneid__v1__##message##__descriptor)
#define KIND_POINTER(max, message) ONE(MESSAGE, &oneid__v1__##message##__descriptor)
#define KIND_INLINE KIND_POINTER

static void compare_message(const ProtobufCMessageDescriptor *type, const char *name,
                            const struct field *ours, size_t n)
{
    assert_string_equal(type->package_name, "oneid.v1");
    assert_string_equal(type->short_name, name);
    if (type->n_fields != n)
        fail_msg("%s: %u fields in the .proto file, %zu in C", name, type->n_fields, n);
    for (size_t i = 0; i < n; i++) {
        const ProtobufCFieldDescriptor *f = &type->fields[i];
        bool is_packed = f->flags & PROTOBUF_C_FIELD_FLAG_PACKED;
        bool has_numbers = f->label == PROTOBUF_C_LABEL_REPEATED &&
                           f->type != PROTOBUF_C_TYPE_BYTES && f->type != PROTOBUF_C_TYPE_MESSAGE;
        if (f->id != ours[i].number || strcmp(f->name, ours[i].name) != 0 ||
            f->type != ours[i].type || f->label != ours[i].label ||
            f->descriptor != ours[i].descriptor || is_packed != has_numbers)
            fail_msg("%s.%s differs from its row in fields_internal.h", name, f->name);
    }
}

static void test_messages_agree(void **state)
{
    (void)state;
#define ROW(number, kind, name, member, ...) {number, #name, KIND_##kind(__VA_ARGS__)},
#define M(message, name)                                                                           \
    const struct field fields_##message[] = {FIELDS_##message(ROW)};                               \
    compare_message(&oneid__v1__##message##__descriptor, #name, fields_##message,                  \
                    LENGTH_OF(fields_##message));
    MESSAGE_LIST(M)
#undef M
}

/* The codec handles batches without a field list. Every other message of it is inside one. */
static void test_batches_have_only_items_clocks_and_hints(void **state)
{
    (void)state;
#define BATCH(message, name, n)                                                                    \
    compare_message(                                                                               \
        &oneid__v1__##message##_batch__descriptor, name,                                           \
        (struct field[]){{1, "items", KIND_LIST(ANY, message)}, {15, "clock", KIND_FIXED64(ANY)}}, \
        n)
    BATCH(request, "RequestBatch", 1);
    compare_message(&oneid__v1__response_batch__descriptor, "ResponseBatch",
                    (struct field[]){{1, "items", KIND_LIST(ANY, response)},
                                     {280, "nearest", KIND_POINTER(ANY, nearest)}},
                    2);
    BATCH(command, "CommandBatch", 2);
    BATCH(reply, "ReplyBatch", 2);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_enums_agree),
        cmocka_unit_test(test_messages_agree),
        cmocka_unit_test(test_batches_have_only_items_clocks_and_hints),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
