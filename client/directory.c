/* The directory (directory.h). */
#include "client.h"

#include <base/clock.h>
#include <base/hash.h>
#include <proto/directory.h>

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

ASSERT_ENDS_WITH(struct oneid_entry_change, replaces);

static void write_cursor(const Oneid__V1__DirectoryCursor *c, char out[ONEID_DIRECTORY_CURSOR_SIZE])
{
    (void)snprintf(out, ONEID_DIRECTORY_CURSOR_SIZE, "%" PRIu32 ".%" PRIu64 ".%" PRIu64,
                   c->generation, c->after, c->begun);
}

static bool read_cursor(const char *text, Oneid__V1__DirectoryCursor *out)
{
    char *end, again[ONEID_DIRECTORY_CURSOR_SIZE];
    out->generation = (uint32_t)strtoul(text, &end, 10);
    out->after = strtoull(end + (*end == '.'), &end, 10);
    out->begun = strtoull(end + (*end == '.'), &end, 10);
    write_cursor(out, again);
    return strcmp(text, again) == 0;
}

static enum error_code read_page(struct oneid_result *out, const struct response *r,
                                 struct arena *scratch)
{
    char cursor[ONEID_DIRECTORY_CURSOR_SIZE] = "";
    struct error err;
    struct builder *b = &out->memory;
    const Oneid__V1__DirectoryPage *page =
        generated_unpack(&oneid__v1__directory_page__descriptor, r->rows, scratch, &err);
    if (!page)
        return err.code;
    struct oneid_directory_entry *to = builder_array(b, page->n_entries, sizeof *to);
    for (size_t i = 0; to && i < page->n_entries; i++) {
        const Oneid__V1__DirectoryEntry *e = page->entries[i];
        to[i] =
            (struct oneid_directory_entry){.kind = (enum oneid_entry_kind)e->kind,
                                           .name = builder_text(b, bytes_of_binary(e->name)),
                                           .value = builder_str(b, bytes_of_binary(e->value)),
                                           .secret = builder_str(b, bytes_of_binary(e->secret)),
                                           .version = e->version,
                                           .created = e->created,
                                           .changed_ms = e->changed_ms,
                                           .author = builder_text(b, bytes_of_binary(e->author)),
                                           .removed = e->removed,
                                           .suspended = e->suspended};
    }
    if (page->cursor)
        write_cursor(page->cursor, cursor);
    out->entries = (struct oneid_entries){.entries = POINTERS_TO(b, to, page->n_entries),
                                          .n_entries = page->n_entries,
                                          .cursor = builder_text(b, bytes_of_str(cursor)),
                                          .from_start = page->from_start,
                                          .more = page->more};
    return ERR_OK;
}

/* `message` may be NULL. */
static struct oneid_call *start(struct oneid_client *c, struct input *in, enum request_type type,
                                const ProtobufCMessage *message, uint32_t deadline_ms)
{
    static const struct result_type PAGE = {PART_ENTRIES, read_page};
    size_t len = message ? protobuf_c_message_get_packed_size(message) : 0;
    uint8_t *packed = builder_array(&in->memory, len, 1);
    struct step s = {.request = {.type = type}, .type = &PAGE};
    if (packed)
        s.request.change = bytes_of(packed, protobuf_c_message_pack(message, packed));
    return client_start(c, in, &s, deadline_ms);
}

struct oneid_call *oneid_directory_changes(struct oneid_client *c, const char *cursor,
                                           uint32_t deadline_ms)
{
    struct input in = {0};
    Oneid__V1__DirectoryCursor from = {GENERATED(directory_cursor)};
    Oneid__V1__DirectoryQuery q = {GENERATED(directory_query),
                                   .cursor = cursor && *cursor ? &from : NULL};
    if (q.cursor && !read_cursor(cursor, &from))
        input_refuse(&in, "cursor", "is not from a page of the directory");
    return start(c, &in, REQUEST_DIRECTORY, &q.base, deadline_ms);
}

struct oneid_call *oneid_directory_get(struct oneid_client *c, enum oneid_entry_kind kind,
                                       const char *name, uint32_t deadline_ms)
{
    struct input in = {0};
    Oneid__V1__DirectoryQuery q = {GENERATED(directory_query), .kind = kind,
                                   .name = binary_of_bytes(bytes_of_str(name))};
    if (!directory_kind(kind))
        input_refuse(&in, "kind", "is unknown");
    return start(c, &in, REQUEST_DIRECTORY, &q.base, deadline_ms);
}

static uint64_t new_nonce(void)
{
    static _Atomic uint32_t n_made;
    return hash_u64(hash_u64((uint64_t)clock_wall_us()) ^ (uint64_t)getpid() << 32 ^ n_made++) | 1;
}

static struct oneid_call *start_change(struct oneid_client *c, enum request_type type,
                                       const struct oneid_entry_change *given, uint32_t deadline_ms)
{
    struct input in = {0};
    struct oneid_entry_change e;
    input_sized(&in, "change", given, SIZE_THROUGH(struct oneid_entry_change, replaces), &e,
                sizeof e);
    Oneid__V1__DirectoryChange change = {GENERATED(directory_change),
                                         .kind = e.kind,
                                         .name = binary_of_bytes(bytes_of_str(e.name)),
                                         .replaces = e.replaces,
                                         .remove = e.remove,
                                         .guide = e.guide,
                                         .nonce = new_nonce()};
    if (!e.remove) {
        change.value = binary_of_bytes(input_str(&in, "value", e.value));
        change.secret = binary_of_bytes(input_str(&in, "secret", e.secret));
    }
    return start(c, &in, type, &change.base, deadline_ms);
}

struct oneid_call *oneid_directory_set(struct oneid_client *c,
                                       const struct oneid_entry_change *change,
                                       uint32_t deadline_ms)
{
    return start_change(c, REQUEST_DIRECTORY_SET, change, deadline_ms);
}

struct oneid_call *oneid_directory_password(struct oneid_client *c, const char *account,
                                            struct oneid_str secret, uint64_t replaces,
                                            uint32_t deadline_ms)
{
    const struct oneid_entry_change change = {.size = sizeof change,
                                              .kind = ONEID_ENTRY_ACCOUNT,
                                              .name = account,
                                              .secret = secret,
                                              .replaces = replaces};
    return start_change(c, REQUEST_DIRECTORY_PASSWORD, &change, deadline_ms);
}

struct oneid_call *oneid_directory_resume(struct oneid_client *c, uint32_t deadline_ms)
{
    struct input in = {0};
    return start(c, &in, REQUEST_DIRECTORY_RESUME, NULL, deadline_ms);
}

const struct oneid_entries *oneid_result_entries(const struct oneid_result *r)
{
    return result_has(r, PART_ENTRIES) ? &r->entries : NULL;
}
