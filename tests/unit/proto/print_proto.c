/* Prints proto/oneid.proto from the field lists. */
#include "fields_internal.h"

#include <stdio.h>

#define M(message, name) static const char NAME_##message[] __attribute__((unused)) = #name;
MESSAGE_LIST(M)
#undef M

#define TYPE_U32(max) "", "uint32"
#define TYPE_CODE(max) "", "uint32"
#define TYPE_U64(max) "", "uint64"
#define TYPE_I64(max) "", "int64"
#define TYPE_S32(max) "", "sint32"
#define TYPE_S64(max) "", "sint64"
#define TYPE_BOOL(max) "", "bool"
#define TYPE_DOUBLE(max) "", "double"
#define TYPE_FIXED32(max) "", "fixed32"
#define TYPE_FIXED64(max) "", "fixed64"
#define TYPE_BYTES(max) "", "bytes"
#define TYPE_STRINGS(max) "repeated ", "bytes"
#define TYPE_U32S(max) "repeated ", "uint32"
#define TYPE_U64S(max) "repeated ", "uint64"
#define TYPE_U64ARRAY(max) "repeated ", "uint64"
#define TYPE_FIXED64S(max) "repeated ", "fixed64"
#define TYPE_LIST(max, message) "repeated ", NAME_##message
#define TYPE_ARRAY(max, message) "repeated ", NAME_##message
#define TYPE_POINTER(max, message) "", NAME_##message
#define TYPE_INLINE(max, message) "", NAME_##message
#define FIRST(first, ...) first

static void print_field(const char *label, const char *type, const char *name, int number,
                        uint64_t max)
{
    bool is_packed = *label && (type[0] == 'u' || type[0] == 'f');
    printf("  %s%s %s = %d%s;", label, type, name, number, is_packed ? " [packed = true]" : "");
    if (max != ANY)
        printf(" // at most %llu", (unsigned long long)max);
    printf("\n");
}

int main(void)
{
    static const char *const BATCHES[] = {"Command", "Reply", "Request", "Response"};
    printf(
        "// Generated from fields_internal.h: build/asan/tests/unit/print_proto > "
        "proto/oneid.proto\n"
        "// The structs in include/proto/ say what each field means. See docs/internals/wire.md.\n"
        "syntax = \"proto3\";\npackage wire;\n");
#define X(number, kind, name, member, ...)                                                         \
    print_field(TYPE_##kind(__VA_ARGS__), #name, number, FIRST(__VA_ARGS__, 0));
#define M(message, name)                                                                           \
    printf("\nmessage %s {\n", #name);                                                             \
    FIELDS_##message(X) printf("}\n");
    MESSAGE_LIST(M)
    for (size_t i = 0; i < 4; i++)
        printf("\nmessage %sBatch {\n  repeated %s items = 1;\n}\n", BATCHES[i], BATCHES[i]);
    return 0;
}
