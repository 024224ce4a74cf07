/* The parameters of a read over HTTP, from a JSON body or from a URL (docs/reference/http.md). */
#ifndef FORMATS_QUERY_H
#define FORMATS_QUERY_H

#include <base/error.h>
#include <formats/names.h>

enum { QUERY_LIMIT_MAX = 10000, QUERY_BODY_MAX = 128 * 1024 };

/* Zero it, and set the first two fields. A parameter that was not given stays zero. */
struct query {
    const char *allowed; /* the names that the route takes, such as "expr, limit" */
    struct arena *arena; /* holds the texts */
    const char *key, *expr, *cursor, *format, *next, *class, *encoding, *sort, *source;
    struct names fields, ids, by, include, exclude, event, measure;
    const char *job, *tag, *untag, *consent, *of, *during, *where, *history;
    const char *statement, *counter;
    struct names segments; /* not split at commas */
    uint32_t limit, days;  /* 1 to QUERY_LIMIT_MAX */
    bool raw, counts, excel, bom, ascending, lines, progress, booked, walk_ins;
    const char *text, *action, *other, *to, *ref, *token, *reason, *ticket;
    struct names leaves; /* not split at commas */
    bool force, forever, keep_old, dry_run, leave_out, only_new;
    const char *request_id, *note, *coupon, *task;
    const char *traits, *counters, *tags; /* objects or arrays, as compact JSON with sorted keys */
    const char *grant;                    /* likewise */
    const char *end_grant, *void_grant;
    struct names opt_in, opt_out;
    const char *shop, *ts;
    const char *opt_outs;
    const char *set;  /* as `traits` */
    const char *keys; /* likewise */
    const char *q, *field;
    struct names columns;
    bool names;
    const char *from, *owner, *state;
    struct names skip;
    const char *list, *product;
    const char *among, *except; /* for query_keys */
    uint64_t version;           /* plus one: an `expected` of proto/versions.h */
    uint64_t given[2];          /* private */
};

/* Both refuse a parameter that is not allowed, has a wrong value, or comes twice. The error's text
 * repeats nothing of the input. A list is names with commas between them; in JSON also an array. */
enum error_code query_take_text(struct query *q, const char *name, const char *text,
                                struct error *err);
/* An empty body has no parameters, and null is an absent one. */
enum error_code query_take_json(struct query *q, struct bytes body, struct error *err);

/* Tells a flag that is false from one that is absent. */
bool query_is_given(const struct query *q, const char *name);

/* Reads the `text` of the parameter `name`: a JSON array of a table's keys, or keys with commas
 * between them. `*out` lives in the arena, and is NULL only if `text` is. ERR_INVALID. */
enum error_code query_keys(struct arena *arena, const char *name, const char *text,
                           const char *const **out, size_t *n, struct error *err);

enum { QUERY_VALUES_MAX = 32 };
struct oneid_value;
/* Reads the `object` of the parameter `name`, which has texts, numbers and nulls. NULL has none.
 * `out` has room for QUERY_VALUES_MAX. Its texts live in the arena, and end with a zero byte. */
enum error_code query_values(struct query *q, const char *name, const char *object,
                             struct oneid_value *out, size_t *n, struct error *err);

#endif
