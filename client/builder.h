/* Building what the application sees of a response, in one arena. */
#ifndef CLIENT_BUILDER_H
#define CLIENT_BUILDER_H

#include <oneid/oneid.h>

#include <proto/request.h>

/* After the first allocation that failed, everything comes out empty. */
struct builder {
    struct arena *arena;
    bool failed;
};

/* --- result.c --- */
/* Zeroed, so that a half-built array holds no wild pointers. */
void *builder_array(struct builder *b, size_t n, size_t size);
/* A copy with a NUL behind it, for those who take it as a C string. */
struct oneid_str builder_str(struct builder *b, struct bytes s);
/* Of a packed profile; NULL of an empty one. ERR_MALFORMED, ERR_NOMEM. */
enum error_code builder_profile(struct builder *b, struct bytes packed, struct oneid_profile **out);
/* To add to a result of a blocking call. */
struct builder builder_of_result(struct oneid_result *result);

/* --- graph.c, points.c: other aspects; the same errors --- */
enum error_code builder_graph(struct builder *b, const struct response *r,
                              struct oneid_result *out);
enum error_code builder_receipt(struct builder *b, const struct response *r,
                                struct oneid_result *out);
enum error_code builder_statement(struct builder *b, const struct response *r,
                                  struct oneid_result *out);

#endif
