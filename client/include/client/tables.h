/* The calls on look-up tables as our own programs need them. liboneid does not export them.
 *
 * A call borrows its message. An answer lives as long as its result, and is NULL if the call has
 * failed. */
#ifndef CLIENT_TABLES_H
#define CLIENT_TABLES_H

#include <oneid/tables.h>
#include <oneid/v1/tables.pb-c.h>
#include <proto/generated.h>

/* A packed write of more than TABLE_BATCH_MAX bytes is refused with ONEID_ERR_INVALID. */
struct oneid_call *tables_ask_write(struct oneid_client *c, const char *table,
                                    const Oneid__V1__TableWrite *write, uint32_t deadline_ms);
const Oneid__V1__TableWritten *tables_written_of(const struct oneid_result *r);

struct oneid_call *tables_ask(struct oneid_client *c, const char *table,
                              const Oneid__V1__TableQuery *q, uint32_t deadline_ms);
const Oneid__V1__TablePage *tables_page_of(const struct oneid_result *r);
/* The page's `next` as a text; "": it is the last page. */
const char *tables_cursor_of(const struct oneid_result *r);
/* Reads such a text into `arena`. NULL and "" give no bytes. False: it is no cursor. */
bool tables_read_cursor(const char *text, struct arena *arena, ProtobufCBinaryData *out);

struct oneid_call *tables_ask_sizes(struct oneid_client *c, uint32_t deadline_ms);
const Oneid__V1__TableSizes *tables_sizes_of(const struct oneid_result *r);

#endif
