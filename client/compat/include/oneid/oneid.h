/* The interface of liboneid 0.1, for programs that were written against it. It never changes.
 * docs/releases/client-0.1.md says how to build such programs, and what replaces each function. New
 * programs use today's <oneid/oneid.h>.
 *
 * One thread at a time may use a client; only oneid_interrupt is safe anywhere. Calls copy their
 * arguments. A blocking call returns a result that the caller frees, or NULL without memory. A
 * callback borrows its result, and runs once, in oneid_poll, oneid_close or a blocking call. It may
 * submit, but not block or close. */
#ifndef ONEID_ONEID_H
#define ONEID_ONEID_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#ifdef __cplusplus
extern "C" {
#endif

#if defined(__GNUC__)
#define ONEID_API __attribute__((visibility("default")))
#else
#define ONEID_API
#endif

#define ONEID_VERSION_MAJOR 0
#define ONEID_VERSION_MINOR 1
#define ONEID_VERSION_PATCH 0

enum oneid_code {
    ONEID_OK = 0,
    ONEID_ERR_NOMEM,
    ONEID_ERR_USAGE,
    ONEID_ERR_INVALID,
    ONEID_ERR_SYNTAX,
    ONEID_ERR_NOT_FOUND,
    ONEID_ERR_TIMEOUT,
    ONEID_ERR_UNAVAILABLE,
    ONEID_ERR_BUSY,
    ONEID_ERR_CANCELLED,
    ONEID_ERR_INTERNAL,
    ONEID_ERR_TOO_OLD,
    ONEID_ERR_DENIED,
    ONEID_ERR_CONFLICT
};

struct oneid_client;

struct oneid_options {
    const char *const *routers;
    size_t n_routers;
    uint32_t deadline_ms;
    uint32_t max_in_flight;
    uint32_t retry_ms;

    const char *key_file;
    const char *const *server_keys;

    const char *trust_file;
    bool stale_ok;
};

ONEID_API const char *oneid_version(void);
ONEID_API const char *oneid_code_text(enum oneid_code code);

ONEID_API enum oneid_code oneid_open(const struct oneid_options *options, struct oneid_client **out,
                                     char *text, size_t text_size);

ONEID_API void oneid_close(struct oneid_client *client);

ONEID_API const char *oneid_error_text(const struct oneid_client *client);

struct oneid_str {
    const char *data;
    size_t len;
};

struct oneid_identity {
    const char *ns;
    struct oneid_str value;
};

enum oneid_type { ONEID_NULL, ONEID_INTEGER, ONEID_REAL, ONEID_TEXT, ONEID_LIST };

struct oneid_value {
    const char *name;
    enum oneid_type type;
    int64_t integer;
    double real;
    struct oneid_str text;
    const struct oneid_str *list;
    size_t n_list;
};

struct oneid_event {
    struct oneid_str message_id;
    int64_t ts_ms;
    struct oneid_str source;
    const struct oneid_identity *ids;
    size_t n_ids;
    const struct oneid_value *traits;
    size_t n_traits;
    const struct oneid_str *tags_add, *tags_remove;
    size_t n_tags_add, n_tags_remove;
    const struct oneid_value *adds;
    size_t n_adds;
    const char *name;
    const struct oneid_value *fields;
    size_t n_fields;
};

struct oneid_refused {
    const char *ns, *reason;
};
struct oneid_channel {
    struct oneid_str source;
    int64_t first_ms, last_ms;
};
struct oneid_metric {
    const char *event;
    int64_t count, last_ms;
    const struct oneid_value *sums;
    size_t n_sums;
};
struct oneid_profile {
    uint64_t one_id;
    const struct oneid_identity *ids;
    size_t n_ids;
    const struct oneid_value *traits, *counters;
    size_t n_traits, n_counters;
    const struct oneid_str *tags;
    size_t n_tags;
    const struct oneid_channel *channels;
    size_t n_channels;
    const struct oneid_metric *events;
    size_t n_events;
    const char *level;
};
struct oneid_group {
    struct oneid_str value;
    bool none;
    uint64_t members;
    struct oneid_str value2;
    bool none2;
    enum oneid_code code;
};
struct oneid_segment {
    struct oneid_str name, expr;
    bool usable;
};

struct oneid_term {
    struct oneid_str term, strategy;
    unsigned depth;
    uint64_t estimate;
    uint64_t chunks, skipped;
    uint64_t emptied, decided, probed;
    uint64_t ns;
};
struct oneid_explain {
    uint16_t shard;
    uint64_t ns, count, in_flight_merges;
    const struct oneid_term *terms;
    size_t n_terms;
};
struct oneid_row {
    uint64_t one_id;
    const struct oneid_value *values;
};

struct oneid_watch_event {
    uint64_t one_id;
    bool enter;
    int64_t at_ms;
    uint16_t shard;
    uint64_t log_index;
};
struct oneid_refused_line {
    uint64_t number, one_id;
    uint16_t shard;
    int64_t at_ms;
    struct oneid_identity id, with;
    const char *reason;
    struct oneid_str message_id, source;
};
struct oneid_shard {
    uint16_t shard, node;
    bool reachable;
    uint64_t profiles, identities, events, merges, refused, duplicates, merging, tombstones,
        dedup_cut;
    uint64_t applied, disk_bytes, memtable_bytes, index_bytes, index_members;
    uint64_t catalogue;
    const char *kernels;
};

enum oneid_role { ONEID_STANDBY, ONEID_VOTER, ONEID_SPARE };

struct oneid_member {
    uint16_t node;
    uint64_t folder;
    enum oneid_role role;
    uint64_t match;
};

struct oneid_replica {
    uint16_t shard;
    uint64_t folder;
    int64_t said_ms;
    bool is_leader, is_changing;
    bool is_fetching;
    uint16_t leader;
    uint16_t wanted;
    uint32_t wanted_voters;
    uint64_t term, commit, applied, first, last, snapshot;
    int64_t led_ms;
    const struct oneid_member *members;
    size_t n_members;
    uint64_t memtable_bytes, memtable_limit, disk_bytes, index_bytes, index_members, catalogue;
    int64_t dirty_ms;
    bool checkpoint_fails;
    uint64_t merging, stuck;
};

struct oneid_node {
    uint16_t node;
    bool answers;
    const char *text;
    int64_t heard_ms;
    int64_t wall_ms;
    int64_t up_ms;
    uint64_t folder, map_epoch, map_digest, schema_digest;
    bool disk_full, is_stopping;
    uint64_t disk_free, disk_total, log_bytes, refused;
    uint32_t checkpoint_seconds;
    const struct oneid_replica *replicas;
    size_t n_replicas;
};
struct oneid_router {
    uint16_t router;
    int64_t wall_ms, up_ms;
    uint64_t map_epoch, map_digest, schema_digest, catalogue, refused, in_flight;
};

enum oneid_node_state { ONEID_NODE_IN, ONEID_NODE_DRAINED, ONEID_NODE_LEAVING };
struct oneid_map_node {
    uint16_t node;
    enum oneid_node_state state;
    const char *endpoint;
    uint32_t replicas;
    uint32_t leads;
    uint32_t leaving;
};
struct oneid_holder {
    uint16_t node;
    bool wanted;
    bool settled;
};
struct oneid_placement {
    uint16_t shard;
    bool moving;
    uint32_t task;
    const struct oneid_holder *holders;
    size_t n_holders;
};
enum oneid_task_kind {
    ONEID_TASK_ADD = 1,
    ONEID_TASK_DRAIN,
    ONEID_TASK_REMOVE,
    ONEID_TASK_REPLACE
};
enum oneid_task_state {
    ONEID_TASK_RUNNING = 1,
    ONEID_TASK_DONE,
    ONEID_TASK_CANCELLING,
    ONEID_TASK_CANCELLED
};
struct oneid_task {
    uint32_t id;
    enum oneid_task_kind kind;
    enum oneid_task_state state;
    uint16_t node, other;
    uint32_t n_shards, left;
    int64_t began_ms, ended_ms;
};
struct oneid_map {
    uint64_t epoch;
    uint32_t n_replicas;
    const struct oneid_map_node *nodes;
    size_t n_nodes;
    const struct oneid_task *tasks;
    size_t n_tasks;
    const struct oneid_placement *shards;
    size_t n_shards;
};

struct oneid_result {
    enum oneid_code code;
    const char *text;
    uint64_t one_id;
    bool duplicate;
    const struct oneid_refused *refused;
    size_t n_refused;
    const struct oneid_profile *profile;
    uint64_t count, population;
    uint64_t in_flight_merges;
    bool partial;
    const struct oneid_group *groups;
    size_t n_groups;
    const uint64_t *members;
    size_t n_members;
    const char *cursor;
    const struct oneid_refused_line *lines;
    size_t n_lines;
    const struct oneid_shard *shards;
    size_t n_shards;
    uint64_t map_epoch;
    const char *const *findings;
    size_t n_findings;
    const struct oneid_watch_event *events;
    size_t n_events;
    const struct oneid_segment *segments;
    size_t n_segments;
    uint64_t catalogue;
    const uint16_t *carrying;
    size_t n_carrying;
    const uint64_t *combos;
    size_t n_combos;
    const struct oneid_explain *explain;
    size_t n_explain;
    uint64_t router_ns;
    const struct oneid_row *rows;
    size_t n_rows, n_fields;
    const struct oneid_node *nodes;
    size_t n_nodes;
    const struct oneid_router *router;
    uint32_t age_ms;
    const struct oneid_map *map;
    uint32_t task;
};

ONEID_API void oneid_result_free(struct oneid_result *result);

ONEID_API void oneid_format(uint64_t one_id, char out[17]);
ONEID_API bool oneid_parse(const char *text, uint64_t *one_id);

typedef void (*oneid_cb)(void *ctx, const struct oneid_result *result);

ONEID_API enum oneid_code oneid_submit_ingest(struct oneid_client *c, const struct oneid_event *e,
                                              uint32_t deadline_ms, oneid_cb cb, void *ctx);
ONEID_API enum oneid_code oneid_submit_resolve(struct oneid_client *c,
                                               const struct oneid_identity *id,
                                               uint32_t deadline_ms, oneid_cb cb, void *ctx);

ONEID_API enum oneid_code oneid_submit_profile(struct oneid_client *c,
                                               const struct oneid_identity *id, uint64_t one_id,
                                               uint32_t deadline_ms, oneid_cb cb, void *ctx);
ONEID_API enum oneid_code oneid_submit_count(struct oneid_client *c, const char *expr,
                                             uint32_t deadline_ms, oneid_cb cb, void *ctx);

ONEID_API uint64_t oneid_last_call(const struct oneid_client *c);

ONEID_API bool oneid_cancel(struct oneid_client *c, uint64_t call);

ONEID_API void oneid_interrupt(struct oneid_client *c);

ONEID_API enum oneid_code oneid_submit_export(struct oneid_client *c, const char *expr,
                                              const char *const *fields, size_t n_fields,
                                              const char *cursor, uint32_t limit,
                                              uint32_t deadline_ms, oneid_cb cb, void *ctx);

ONEID_API int oneid_poll(struct oneid_client *c, int timeout_ms);

ONEID_API int oneid_fd(struct oneid_client *c);
ONEID_API int oneid_next_timeout_ms(struct oneid_client *c);
ONEID_API size_t oneid_in_flight(const struct oneid_client *c);

ONEID_API struct oneid_result *oneid_ingest(struct oneid_client *c, const struct oneid_event *e);

ONEID_API size_t oneid_ingest_batch(struct oneid_client *c, const struct oneid_event *events,
                                    size_t n, enum oneid_code *codes);
ONEID_API struct oneid_result *oneid_resolve(struct oneid_client *c,
                                             const struct oneid_identity *id);
ONEID_API struct oneid_result *oneid_profile_of_identity(struct oneid_client *c,
                                                         const struct oneid_identity *id);
ONEID_API struct oneid_result *oneid_profile_of_one_id(struct oneid_client *c, uint64_t one_id);
ONEID_API struct oneid_result *oneid_count(struct oneid_client *c, const char *expr);

ONEID_API struct oneid_result *oneid_list(struct oneid_client *c, const char *expr,
                                          const char *cursor, uint32_t limit);

ONEID_API struct oneid_result *oneid_export(struct oneid_client *c, const char *expr,
                                            const char *const *fields, size_t n_fields,
                                            const char *cursor, uint32_t limit);
ONEID_API struct oneid_result *oneid_breakdown(struct oneid_client *c, const char *expr,
                                               const char *by);

ONEID_API struct oneid_result *oneid_breakdown_two(struct oneid_client *c, const char *expr,
                                                   const char *by, const char *by2);

ONEID_API struct oneid_result *oneid_explain(struct oneid_client *c, const char *expr);

ONEID_API struct oneid_result *oneid_overlap(struct oneid_client *c, const char *const *exprs,
                                             size_t n);

ONEID_API struct oneid_result *oneid_segment_define(struct oneid_client *c, const char *name,
                                                    const char *expr);

ONEID_API struct oneid_result *oneid_segment_drop(struct oneid_client *c, const char *name);

ONEID_API struct oneid_result *oneid_segments(struct oneid_client *c, const char *name);

ONEID_API struct oneid_result *oneid_refresh(struct oneid_client *c);

struct oneid_watch_options {
    uint32_t limit;
    uint32_t wait_ms;
    bool no_wait;
    uint32_t deadline_ms;
};

ONEID_API struct oneid_result *oneid_watch(struct oneid_client *c, const char *segment,
                                           const char *from,
                                           const struct oneid_watch_options *options);
ONEID_API enum oneid_code oneid_submit_watch(struct oneid_client *c, const char *segment,
                                             const char *from,
                                             const struct oneid_watch_options *options, oneid_cb cb,
                                             void *ctx);

ONEID_API struct oneid_result *oneid_unwatch(struct oneid_client *c, const char *segment);

ONEID_API struct oneid_result *oneid_stats(struct oneid_client *c);

ONEID_API struct oneid_result *oneid_status(struct oneid_client *c);

ONEID_API struct oneid_result *oneid_lead(struct oneid_client *c, uint16_t shard, uint16_t node);

ONEID_API struct oneid_result *oneid_nodes(struct oneid_client *c, bool known);

ONEID_API struct oneid_result *oneid_node_add(struct oneid_client *c, uint16_t node,
                                              const char *endpoint);
ONEID_API struct oneid_result *oneid_node_drain(struct oneid_client *c, uint16_t node);
ONEID_API struct oneid_result *oneid_node_remove(struct oneid_client *c, uint16_t node);

ONEID_API struct oneid_result *oneid_node_replace(struct oneid_client *c, uint16_t node,
                                                  uint16_t other, const char *endpoint);

ONEID_API struct oneid_result *oneid_node_cancel(struct oneid_client *c, uint32_t task);

ONEID_API struct oneid_result *oneid_refused(struct oneid_client *c, const char *cursor,
                                             uint32_t limit);

ONEID_API struct oneid_result *oneid_check(struct oneid_client *c);

typedef void (*oneid_check_cb)(void *ctx, const struct oneid_result *so_far);
ONEID_API struct oneid_result *oneid_check_watched(struct oneid_client *c, oneid_check_cb progress,
                                                   void *ctx);

#ifdef __cplusplus
}
#endif

#endif
