/* One row for each request.
 *
 * X(name, wire number, name in logs, role, task kind, command, check, flags, fields)
 *
 * role       the role that a key needs (trust.h). EXPORT needs ADMIN because it returns all data of
 *            all members; UNWATCH, because it also ends the watches of others. A forced LINK needs
 *            ADMIN as well, and a TOP with fields is an export (router/core/gate.c).
 * task kind  the router's handler (router/core/router.c)
 * command    the command that the shards get from a gather
 * check      validates the fields (proto/request_check.c)
 * fields     the decoder drops all others, except deadline_ms, source and permissions. With
 *            F(stale_ok), any replica may answer.
 *
 * Rows are in the order of their numbers, and a number is never reused. */
#ifndef PROTO_REQUEST_LIST_H
#define PROTO_REQUEST_LIST_H

enum request_flag {
    REQUEST_IS_OPEN = 1 << 0,          /* restricted keys may send it (router/permit) */
    REQUEST_IS_AUDITED = 1 << 1,       /* each one gets a line in the audit log */
    REQUEST_IS_ABOUT_CLUSTER = 1 << 2, /* says nothing about people, so reads are not counted */
    REQUEST_IS_POINT = 1 << 3,         /* about one person: cheap in a key's budget */
    REQUEST_IS_PERSON_CHANGE = 1 << 4, /* an operator's change of a person */
    REQUEST_IS_ON_CATALOGUE = 1 << 5   /* starts by fetching the catalogue from shard 0 */
};

/* clang-format off */
#define REQUEST_TYPE_LIST(X)                                                                       \
    X(INGEST, 1, "ingest", WRITER, SAGAS, 0, check_ingest, IS(OPEN) IS(POINT), F(event))           \
    X(RESOLVE, 2, "resolve", READER, SAGAS, 0, check_resolve,                                      \
      IS(OPEN) IS(POINT), F(ns) F(value) F(stale_ok))                                              \
    X(PROFILE, 3, "profile", READER, SAGAS, 0, check_profile,                                      \
      IS(OPEN) IS(POINT), F(ns) F(value) F(profile) F(aspect) F(ids) F(stale_ok))                  \
    X(COUNT, 4, "count", READER, GATHERS, COMMAND_COUNT, check_query,                              \
      IS(OPEN), F(expr) F(explain) F(stale_ok))                                                    \
    X(LIST, 5, "list", READER, GATHERS, COMMAND_LIST, check_query,                                 \
      IS(OPEN), F(expr) F(cursor) F(limit) F(stale_ok))                                            \
    X(BREAKDOWN, 6, "breakdown", READER, GATHERS, COMMAND_BREAKDOWN, check_breakdown,              \
      IS(OPEN), F(expr) F(by) F(by2) F(limit) F(stale_ok))                                         \
    X(STATS, 7, "stats", READER, GATHERS, COMMAND_STATS, check_nothing, IS(ABOUT_CLUSTER), )       \
    X(REFUSED, 8, "refused", READER, GATHERS, COMMAND_REFUSED, check_nothing,                      \
      , F(cursor) F(limit))                                                                        \
    X(STATUS, 9, "status", READER, STATUS_POLLS, 0, check_nothing, IS(ABOUT_CLUSTER), )            \
    X(CHECK, 10, "check", READER, GATHERS, COMMAND_CHECK, check_nothing, , F(asked_ms))            \
    X(SEGMENT_DEFINE, 11, "segment_define", ADMIN, GATHERS, COMMAND_SEGMENT_DEFINE, check_define,  \
      IS(AUDITED) IS(ON_CATALOGUE), F(name) F(expr))                                               \
    X(SEGMENT_DROP, 12, "segment_drop", ADMIN, GATHERS, COMMAND_SEGMENT_DROP, check_name,          \
      IS(AUDITED) IS(ON_CATALOGUE), F(name))                                                       \
    X(SEGMENTS, 13, "segments", READER, GATHERS, COMMAND_SEGMENTS, check_segments,                 \
      IS(OPEN) IS(ON_CATALOGUE), F(name))                                                          \
    X(REFRESH, 14, "refresh", READER, GATHERS, COMMAND_REFRESH, check_nothing, IS(OPEN), )         \
    X(OVERLAP, 15, "overlap", READER, GATHERS, COMMAND_OVERLAP, check_overlap,                     \
      IS(OPEN), F(exprs) F(stale_ok))                                                              \
    X(EXPORT, 16, "export", ADMIN, GATHERS, COMMAND_ROWS, check_export,                            \
      IS(OPEN) IS(AUDITED), F(expr) F(fields) F(cursor) F(limit) F(stale_ok))                      \
    X(WATCH, 17, "watch", READER, WATCH_BATCHES, 0, check_watch,                                   \
      IS(OPEN), F(name) F(cursor) F(limit) F(wait_ms))                                             \
    X(UNWATCH, 18, "unwatch", ADMIN, WATCH_BATCHES, 0, check_name, IS(AUDITED), F(name))           \
    X(LEAD, 19, "lead", ADMIN, GATHERS, COMMAND_LEAD, check_node, IS(AUDITED), F(shard) F(node))   \
    X(NODES, 20, "nodes", READER, MAP_REQUESTS, 0, check_nothing,                                  \
      IS(ABOUT_CLUSTER), F(stale_ok) F(gateway) F(release) F(exposed))                             \
    X(NODE_TASK, 21, "node_task", ADMIN, MAP_REQUESTS, 0, check_change, IS(AUDITED), F(change))    \
    X(SCHEMA, 22, "schema", READER, GATHERS, COMMAND_SEGMENTS, check_nothing,                      \
      IS(ABOUT_CLUSTER) IS(ON_CATALOGUE), )                                                        \
    X(SCHEMA_APPLY, 23, "schema_apply", ADMIN, GATHERS, COMMAND_SCHEMA, check_schema,              \
      IS(AUDITED) IS(ON_CATALOGUE), F(change) F(replaces) F(convert))                              \
    X(RESYNC, 24, "resync", ADMIN, GATHERS, COMMAND_RESYNC, check_node,                            \
      IS(AUDITED), F(shard) F(node))                                                               \
    X(UNLINK, 25, "unlink", WRITER, SAGAS, 0, check_unlink,                                        \
      IS(AUDITED) IS(POINT) IS(PERSON_CHANGE), F(profile) F(epoch) F(fingerprint) F(ids)           \
      F(reason) F(ticket))                                                                         \
    X(FREE, 26, "free", WRITER, SAGAS, 0, check_free,                                              \
      IS(AUDITED) IS(POINT) IS(PERSON_CHANGE), F(profile) F(epoch) F(fingerprint) F(ids)           \
      F(reason) F(ticket))                                                                         \
    X(ERASE, 27, "erase", ADMIN, SAGAS, 0, check_erase,                                            \
      IS(AUDITED) IS(POINT) IS(PERSON_CHANGE), F(profile) F(epoch) F(fingerprint) F(forever)       \
      F(reason) F(ticket))                                                                         \
    X(LINK, 28, "link", WRITER, SAGAS, 0, check_link,                                              \
      IS(AUDITED) IS(POINT) IS(PERSON_CHANGE), F(ids) F(fingerprint) F(force)                      \
      F(reason) F(ticket))                                                                         \
    X(PING, 29, "ping", READER, GATHERS, COMMAND_PING, check_nothing,                              \
      IS(OPEN) IS(ABOUT_CLUSTER), F(gateway) F(release) F(exposed))                                \
    X(BOOKMARKS, 30, "bookmarks", READER, GATHERS, COMMAND_BOOKMARKS, check_bookmarks,             \
      IS(ABOUT_CLUSTER), F(name))                                                                  \
    X(BOOKMARK_SET, 31, "bookmark_set", WRITER, GATHERS, COMMAND_BOOKMARK_SET, check_bookmark,     \
      IS(ABOUT_CLUSTER), F(name) F(change) F(replaces))                                            \
    X(UPGRADE, 32, "upgrade", ADMIN, STATUS_POLLS, COMMAND_RULES, check_rules,                     \
      IS(AUDITED) IS(ON_CATALOGUE), F(rules))                                                      \
    X(HISTORY, 33, "history", READER, SAGAS, 0, check_history, IS(OPEN) IS(POINT),                 \
      F(ns) F(value) F(profile) F(events) F(excluded) F(with_last) F(cursor) F(limit) F(stale_ok)) \
    X(IGNORED, 34, "ignored", READER, LISTING, COMMAND_IGNORED, check_source,                      \
      IS(ABOUT_CLUSTER), F(name))                                                                  \
    X(IGNORED_ADD, 35, "ignored_add", WRITER, LISTING, COMMAND_IGNORED_ADD, check_report,          \
      IS(OPEN) IS(ABOUT_CLUSTER), F(change))                                                       \
    X(IGNORED_CLEAR, 36, "ignored_clear", ADMIN, LISTING, COMMAND_IGNORED_CLEAR, check_source,     \
      IS(AUDITED), F(name))                                                                        \
    X(LINK_HASHES, 37, "link_hashes", WRITER, SAGAS, 0, check_resolve, IS(POINT), F(ns) F(value)) \
    X(MEND, 38, "mend", ADMIN, CROSS_CHECKS, 0, check_nothing, IS(AUDITED), F(cursor))           \
    X(TRAIT_DEFINE, 39, "trait_define", ADMIN, GATHERS, COMMAND_TRAIT_DEFINE, check_trait_define,  \
      IS(AUDITED) IS(ON_CATALOGUE), F(name) F(expr))                                               \
    X(TRAIT_DROP, 40, "trait_drop", ADMIN, GATHERS, COMMAND_TRAIT_DROP, check_trait_name,          \
      IS(AUDITED) IS(ON_CATALOGUE), F(name))                                                       \
    X(TRAITS, 41, "traits", READER, GATHERS, COMMAND_SEGMENTS, check_traits,                       \
      IS(OPEN) IS(ON_CATALOGUE), F(name))                                                          \
    X(REPORT, 42, "report", READER, GATHERS, COMMAND_REPORT, check_figures,                        \
      IS(OPEN), F(expr) F(change) F(limit) F(stale_ok))                                            \
    X(TOP, 43, "top", READER, GATHERS, COMMAND_TOP, check_top,                                     \
      IS(OPEN), F(expr) F(change) F(fields) F(limit) F(stale_ok))                                  \
    X(WATCH_FIELDS, 44, "watch_fields", READER, WATCH_BATCHES, 0, check_watch_fields,              \
      IS(OPEN), F(fields) F(cursor) F(limit) F(wait_ms))                                           \
    X(UNWATCH_FIELDS, 45, "unwatch_fields", ADMIN, WATCH_BATCHES, 0, check_watch_fields,           \
      IS(AUDITED), F(fields))                                                                      \
    X(SIDEBAR, 46, "sidebar", READER, SAGAS, 0, check_sidebar,                                     \
      IS(OPEN) IS(POINT), F(ns) F(value) F(profile) F(fields) F(stale_ok))                         \
    X(SIZES, 47, "sizes", READER, GATHERS, COMMAND_SIZES, check_segments,                          \
      IS(OPEN) IS(ON_CATALOGUE), F(name) F(limit))                                                 \
    X(ACTIVITY, 50, "activity", READER, GATHERS, COMMAND_ACTIVITY, check_nothing,                  \
      IS(OPEN) IS(ON_CATALOGUE), F(limit))                                                         \
    X(REVEAL, 53, "reveal", WRITER, SAGAS, 0, check_resolve, IS(AUDITED) IS(POINT), F(ns) F(value))
/* clang-format on */

#endif
