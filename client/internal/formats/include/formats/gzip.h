/* Unpacks gzip (RFC 1952) with a bound on the output, or piece by piece. */
#ifndef FORMATS_GZIP_H
#define FORMATS_GZIP_H

#include <base/bytes.h>
#include <base/error.h>

/* True if `data` begins with gzip's magic number. */
bool gzip_is_packed(struct bytes data);
/* Appends at most `max` bytes to `out`. ERR_TOO_LARGE, ERR_MALFORMED, ERR_NOMEM; `out` may then
 * have a part. */
enum error_code gzip_unpack(struct bytes packed, size_t max, struct buf *out);

struct gzip_stream;
/* NULL: no memory. */
struct gzip_stream *gzip_stream_new(void);
void gzip_stream_free(struct gzip_stream *s);
/* Borrows `packed`, of less than 4 GiB, until gzip_stream_next gives an empty piece. */
void gzip_stream_feed(struct gzip_stream *s, struct bytes packed);
/* The piece lives until the next call. ERR_INVALID. */
enum error_code gzip_stream_next(struct gzip_stream *s, struct bytes *piece, struct error *err);
/* ERR_INVALID: the input has ended too early. */
enum error_code gzip_stream_end(const struct gzip_stream *s, struct error *err);

#endif
