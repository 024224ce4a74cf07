/* Unpacks gzip (RFC 1952) with a bound on the output. */
#ifndef FORMATS_GZIP_H
#define FORMATS_GZIP_H

#include <base/bytes.h>
#include <base/error.h>

/* True if `data` begins with gzip's magic number. */
bool gzip_is_packed(struct bytes data);
/* Appends at most `max` bytes to `out`. ERR_TOO_LARGE, ERR_MALFORMED, ERR_NOMEM; `out` may then
 * have a part. */
enum error_code gzip_unpack(struct bytes packed, size_t max, struct buf *out);

#endif
