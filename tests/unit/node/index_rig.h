/* Shared by the segment index tests: an index over the retail schema, shorthands for its
 * operations, and queries from text. */
#ifndef TESTS_INDEX_RIG_H
#define TESTS_INDEX_RIG_H

#include <cluster/config.h>
#include <segment_index/index.h>

enum { RIG_TODAY = 20000 };

struct rig {
    struct cluster_config *config;
    const struct schema *schema;
    struct index *ix;
    struct arena arena;
    struct error err;
};

/* For cmocka's setup and teardown; *state is a struct rig. */
int rig_setup(void **state);
int rig_teardown(void **state);
/* Another empty index in place of the present one. */
void rig_renew(struct rig *r);

void rig_add(struct rig *r, one_id member);
void rig_remove(struct rig *r, one_id member);
void rig_tag(struct rig *r, one_id member, const char *tag, bool on);
void rig_channel(struct rig *r, one_id member, const char *source, bool on);
void rig_has(struct rig *r, one_id member, const char *ns, bool on);
void rig_value(struct rig *r, one_id member, const char *trait, const char *value, bool on);
void rig_number(struct rig *r, one_id member, const char *trait, int64_t v, bool on);
void rig_seen(struct rig *r, one_id member, const char *source, int32_t day, bool on);
void rig_first(struct rig *r, one_id member, const char *event, int32_t day, bool on);
void rig_last(struct rig *r, one_id member, const char *event, int32_t day, bool on);
/* An `order`: amount in millionths; texts may be NULL. */
void rig_order(struct rig *r, one_id member, int32_t day, int32_t count, int64_t amount,
               const char *category, const char *where);
void rig_view(struct rig *r, one_id member, int32_t day, int32_t count, const char *category);
/* Publishes, and fails the test when that does not succeed. */
void rig_publish(struct rig *r);

/* Parses or fails the test; lives until the rig's arena is reset. */
const struct expr *rig_parse(struct rig *r, const char *text);
/* The measure that a count, sum, expiring, first or last compares. */
const struct measure *rig_measure_of(struct rig *r, const struct expr *term);
/* Keeps the aggregates of an expression, and no others; NULL: none. */
void rig_keep(struct index *ix, const struct expr *e);
struct index_query rig_query(const struct expr *e);
uint64_t rig_count(struct rig *r, const char *text);

struct rig_group {
    const char *values[2]; /* NULL: none */
    uint64_t members;
};
/* `second` may be NULL. The groups live in the rig's arena, and are ordered by their values, with
 * none last. */
enum error_code rig_breakdown(struct rig *r, const struct index_query *q, const char *first,
                              const char *second, struct rig_group **out, size_t *n);

#endif
