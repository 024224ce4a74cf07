/* One row for each command. command.h describes what each one does.
 *
 * X(name, wire number, place, handler, flags, fewest ids, most ids, required fields, other fields)
 *
 * The place says where the handler runs:
 *   WRITE  through the log, in the state machine   node/profiles/machine.c
 *   READ   at the leader, in the state machine     node/profiles/machine.c
 *   SHELL  at the leader, outside the machine      node/core/shard/shard.c
 *   QUERY  on a query thread                       node/shell/query/query.c
 *   WATCH  on the watch thread, which has one job  node/shell/query/watch_thread.c
 *
 * The decoder refuses a command that lacks a required field, and drops the fields that its row does
 * not name. Rows are in the order of their numbers, and a number is never reused. */
#ifndef PROTO_COMMAND_LIST_H
#define PROTO_COMMAND_LIST_H

enum command_flag {
    COMMAND_IS_AT_PROFILE = 1 << 0,  /* acts at the slot of `profile`, if that is set */
    COMMAND_IS_AT_IDENTITY = 1 << 1, /* otherwise at the slot of ids[0]. Neither: on the shard */
    COMMAND_IS_LINKING = 1 << 2,     /* links its ids, so they must not be digests */
    COMMAND_IS_SLOW = 1 << 3,        /* can take long to apply (node/state/batch.c) */
    COMMAND_IS_PARSED = 1 << 4,      /* `expr` is parsed before the handler runs */
    COMMAND_IS_LISTING = 1 << 5,     /* `other` is the number of a listing */
    COMMAND_IS_WHOLE = 1 << 6        /* stands for all slots of the shard, so it has `slots` */
};

/* clang-format off */
#define COMMAND_TYPE_LIST(X)                                                                       \
    X(APPLY, 1, WRITE, apply_event, IS(AT_PROFILE) IS(AT_IDENTITY) IS(LINKING), 1, EVENT_IDENTITIES_MAX,\
      F(message_id), F(profile) F(version) F(scope) F(ts) F(day) F(source) F(mandate) F(facts)     \
      F(behaviour) F(bookings) F(record) F(barred) F(spend_step) F(skips) F(origins)               \
      F(want_effect) F(import) F(is_opening) F(is_relink) F(spares_erased) F(is_enrolment)         \
      F(is_backfill) F(adds_balance) F(is_undated) F(earns_again) F(gifts) F(is_shared_no))        \
    X(CLAIM, 2, WRITE, merge_claim, IS(AT_IDENTITY) IS(LINKING), 2, 2,                             \
      F(profile), F(gate) F(held) F(message_id) F(scope) F(ts) F(source) F(mandate) F(record)      \
      F(origins) F(import) F(is_relink) F(spares_erased) F(is_backfill))                           \
    X(FREEZE, 3, WRITE, merge_freeze, IS(AT_PROFILE) IS(LINKING), 2, 2,                            \
      F(profile) F(other), F(epoch) F(gate) F(held) F(message_id) F(scope) F(ts) F(source)         \
      F(mandate) F(origins) F(import) F(is_backfill))                                              \
    X(ABSORB, 4, WRITE, merge_absorb, IS(AT_PROFILE) IS(LINKING), 2, 2,                            \
      F(profile) F(other), F(epoch) F(gate) F(content) F(message_id) F(scope) F(ts) F(source)      \
      F(mandate) F(origins) F(import) F(is_backfill))                                              \
    X(DONE, 5, WRITE, merge_done, IS(AT_PROFILE), 0, 0, F(profile), F(epoch) F(content))           \
    X(ABORT, 6, WRITE, merge_abort, IS(AT_PROFILE), 0, 0, F(profile), F(epoch))                    \
    X(REPAIR, 7, WRITE, repair, IS(AT_IDENTITY), 1, 1, F(profile), F(version))                     \
    X(DROP, 8, WRITE, drop, IS(AT_PROFILE), 0, 0, F(profile), )                                    \
    X(SEGMENT_DEFINE, 9, WRITE, segments_change, IS(SLOW), 0, 0, F(name) F(expr) F(catalogue), )   \
    X(SEGMENT_DROP, 10, WRITE, segments_change, IS(SLOW), 0, 0, F(name) F(catalogue), )            \
    X(SEGMENT_SYNC, 11, WRITE, segments_sync, IS(SLOW), 0, 0, F(content), )                        \
    X(DAY, 12, WRITE, day_set, IS(SLOW), 0, 0, , F(today))                                         \
    X(UNLINK, 13, WRITE, part_change, IS(AT_PROFILE), 2, EVENT_IDENTITIES_MAX,                     \
      F(profile), F(epoch) F(cursor) F(source))                                                    \
    X(FREE, 14, WRITE, part_change, IS(AT_PROFILE), 1, EVENT_IDENTITIES_MAX,                       \
      F(profile), F(epoch) F(cursor) F(source))                                                    \
    X(ERASE, 15, WRITE, part_change, IS(AT_PROFILE), 0, 0,                                         \
      F(profile), F(epoch) F(cursor) F(source) F(forever))                                         \
    X(FORGET, 16, WRITE, erase_forget, IS(WHOLE), 0, 0, , F(content))                              \
    X(MEND, 17, WRITE, mend_apply, IS(WHOLE), 0, 0, F(content), )                                  \
    X(TRAIT_DEFINE, 18, WRITE, segments_change, IS(SLOW), 0, 0, F(name) F(expr) F(catalogue), )    \
    X(TRAIT_DROP, 19, WRITE, segments_change, IS(SLOW), 0, 0, F(name) F(catalogue), )              \
    X(REERASE, 20, WRITE, reerase_profile, IS(AT_PROFILE), 0, 0, F(profile) F(content), )          \
    X(BAR, 21, WRITE, reerase_bar, , 0, 0, F(content), )                                           \
    X(IGNORED_ADD, 22, WRITE, ignored_row_add, , 0, 0, F(content), F(activity))                    \
    X(IGNORED_CLEAR, 23, WRITE, ignored_row_clear, , 0, 0, , F(name))                              \
    X(WATCH_START, 24, WRITE, watch_start, IS(SLOW) IS(WHOLE), 0, 0, F(name), F(fields))           \
    X(WATCH_STOP, 25, WRITE, watch_stop, IS(WHOLE), 0, 0, F(name), )                               \
    X(MAP, 26, WRITE, map_change, , 0, 0, F(content), )                                            \
    X(SCHEMA, 27, WRITE, schema_set, IS(SLOW), 0, 0,                                               \
      F(content), F(catalogue) F(version) F(convert) F(rules) F(name) F(source))                   \
    X(BOOKMARK_SET, 28, WRITE, bookmark_set, , 0, 0, F(name), F(content) F(version))               \
    X(RULES, 29, WRITE, rules_switch, IS(SLOW), 0, 0, F(rules) F(catalogue), )                     \
    X(EXPIRE, 30, WRITE, forgetting_step, IS(SLOW), 0, 0, F(limit), )                              \
    X(AUTOMATION, 31, WRITE, segments_change, IS(SLOW), 0, 0,                                      \
      F(name) F(catalogue), F(expr) F(content))                                                    \
    X(LOCATE, 32, READ, read_locate, IS(AT_PROFILE) IS(AT_IDENTITY), 0, 1,                         \
      , F(profile) F(version) F(mandate) F(want_content) F(held) F(within))                        \
    X(GET, 33, READ, on_get, IS(AT_PROFILE) IS(AT_IDENTITY), 0, EVENT_IDENTITIES_MAX,              \
      , F(profile) F(version) F(mandate) F(want_content) F(held) F(aspect) F(limit) F(content)     \
      F(within))                                                                                   \
    X(SWEEP, 34, READ, on_sweep, IS(WHOLE), 0, 0, , F(limit) F(age_ms))                            \
    X(STATS, 35, READ, on_stats, IS(WHOLE), 0, 0, , )                                              \
    X(REFUSED, 36, READ, on_refused, IS(WHOLE), 0, EVENT_IDENTITIES_MAX, , F(cursor) F(limit))     \
    X(CHECK, 37, SHELL, on_check, , 0, 0, , F(age_ms) F(want_content))                             \
    X(SEGMENTS, 38, READ, on_segments, , 0, 0, , F(catalogue))                                     \
    X(LEAD, 39, SHELL, on_lead, , 0, 0, F(other), )                                                \
    X(RESYNC, 40, SHELL, on_resync, , 0, 0, F(other), )                                            \
    X(PING, 41, READ, on_ping, , 0, 0, , )                                                         \
    X(BOOKMARKS, 42, READ, bookmarks_read, , 0, 0, , F(name))                                      \
    X(IGNORED, 43, READ, ignored_row_read, , 0, 0, , F(name))                                      \
    X(INSPECT, 44, READ, inspect_read, IS(WHOLE), 0, 0, F(content), )                              \
    X(UPDATE, 45, WRITE, update_profile, IS(AT_PROFILE), 0, 1, F(profile) F(message_id),           \
      F(version) F(scope) F(ts) F(day) F(source) F(facts) F(behaviour) F(bookings) F(record)       \
      F(barred) F(spend_step) F(content) F(want_effect) F(import) F(is_opening) F(within)          \
      F(is_adjustment) F(is_trial) F(is_backfill) F(adds_balance) F(gifts))                        \
    X(SIZES_ADD, 46, WRITE, sizes_add, IS(SLOW), 0, 0, F(content), )                               \
    X(SIZES, 47, READ, sizes_read, , 0, 0, F(limit), F(name) F(today))                             \
    X(ACTIVITY, 48, READ, activity_rows_read, , 0, 0, F(limit), F(today))                          \
    X(SPLIT, 49, WRITE, split_step, IS(SLOW), 0, 0, F(content), )                                  \
    X(PRUNE, 50, WRITE, prune_step, IS(SLOW) IS(WHOLE), 0, 0, , F(content) F(forever))             \
    X(MIRROR, 51, WRITE, mirror_ignore, , 0, 0, F(cursor), F(content))                             \
    X(SCHEMA_HISTORY, 52, READ, schema_history_read, , 0, 0, , )                                   \
    X(PEEK, 53, READ, peek_read, IS(AT_PROFILE) IS(AT_IDENTITY) IS(LINKING),                       \
      2, EVENT_IDENTITIES_MAX, , F(profile) F(version) F(origins) F(now))                          \
    X(OPEN, 54, WRITE, peek_open, IS(AT_PROFILE) IS(LINKING), 2, EVENT_IDENTITIES_MAX,             \
      F(profile) F(message_id), F(version) F(ts) F(source) F(origins) F(import) F(spares_erased)   \
      F(is_backfill))                                                                              \
    X(IMPORT_BEGIN, 55, WRITE, import_list_begin, IS(SLOW), 0, 0, F(cursor) F(limit), F(content))  \
    X(IMPORT_END, 56, WRITE, import_list_end, , 0, 0, F(import), F(content))                       \
    X(IMPORT_UNDO, 57, WRITE, import_list_undo, IS(SLOW), 0, 0, F(import), F(content) F(forever))  \
    X(IMPORT_STEP, 58, WRITE, import_queue_step, IS(SLOW), 0, 0, F(limit), )                       \
    X(IMPORTS, 59, READ, import_list_read, , 0, 0, , F(import))                                    \
    X(ARCHIVE, 60, WRITE, archives_mark, , 0, 0, F(content), )                                     \
    X(UNDO_PREVIEW, 61, READ, undo_preview_read, IS(WHOLE), 0, 0, F(limit),                        \
      F(import) F(rules) F(cursor))                                                                \
    X(UNDO_LEFT, 62, READ, import_queue_read, IS(WHOLE), 0, 0, F(import), )                        \
    X(RELINKS, 63, READ, refused_read_relinks, IS(WHOLE), 0, 0, F(limit), F(ts) F(cursor))         \
    X(COUNT, 64, QUERY, on_count, IS(PARSED) IS(WHOLE), 0, 0,                                      \
      F(expr), F(explain) F(version) F(today) F(now) F(limit) F(deadline_ms) F(catalogue)          \
      F(within) F(tables))                                                                         \
    X(LIST, 65, QUERY, run_list, IS(PARSED) IS(LISTING) IS(WHOLE), 0, 0,                           \
      F(expr), F(other) F(cursor) F(version) F(today) F(now) F(limit) F(deadline_ms) F(catalogue)  \
      F(within) F(tables))                                                                         \
    X(BREAKDOWN, 66, QUERY, reports_run_breakdown, IS(PARSED) IS(WHOLE), 0, 0,                     \
      F(expr) F(by), F(by2) F(version) F(today) F(now) F(limit) F(deadline_ms) F(catalogue)        \
      F(within) F(tables))                                                                         \
    X(REFRESH, 67, QUERY, run_refresh, IS(WHOLE), 0, 0,                                            \
      F(catalogue), F(version) F(today) F(now) F(limit) F(deadline_ms) F(within) F(tables))        \
    X(OVERLAP, 68, QUERY, run_overlap, IS(WHOLE), 0, 0,                                            \
      F(exprs), F(version) F(today) F(now) F(limit) F(deadline_ms) F(catalogue) F(within)          \
      F(tables))                                                                                   \
    X(ROWS, 69, QUERY, run_rows, IS(PARSED) IS(LISTING) IS(WHOLE), 0, 0,                           \
      F(expr), F(fields) F(other) F(cursor) F(version) F(today) F(now) F(limit) F(deadline_ms)     \
      F(catalogue) F(within) F(tables))                                                            \
    X(HOLD, 70, QUERY, run_hold, IS(LISTING) IS(WHOLE), 0, 0,                                      \
      F(other), F(expr) F(cursor) F(version) F(today) F(now) F(limit) F(deadline_ms) F(catalogue)  \
      F(within) F(tables))                                                                         \
    X(REPORT, 71, QUERY, reports_run_round, IS(PARSED) IS(WHOLE), 0, 0,                            \
      F(expr) F(content), F(version) F(today) F(now) F(deadline_ms) F(catalogue) F(within)         \
      F(tables))                                                                                   \
    X(TOP, 72, QUERY, reports_run_top, IS(PARSED) IS(WHOLE), 0, 0, F(expr) F(content) F(limit),    \
      F(fields) F(version) F(today) F(now) F(deadline_ms) F(catalogue) F(within) F(tables))        \
    X(CHANNELS, 73, QUERY, run_channels, IS(WHOLE), 0, 0, F(content),                              \
      F(version) F(today) F(now) F(limit) F(deadline_ms) F(catalogue))                             \
    X(WATCH_READ, 96, WATCH, none, IS(WHOLE), 0, 0,                                                \
      F(name), F(profile) F(other) F(version) F(cursor) F(limit) F(age_ms) F(catalogue) F(content))\
    X(ALLOWANCE_RESERVE, 100, WRITE, allowances_reserve, , 0, 0, F(name) F(content), )             \
    X(ALLOWANCES, 101, READ, allowances_read, , 0, 0, F(name), )                                   \
    X(DIRECTORY, 103, READ, directory_rows_read, , 0, 0, , F(content))                             \
    X(DIRECTORY_SET, 104, WRITE, directory_rows_set, , 0, 0, F(content), )                         \
    X(DIRECTORY_RESUME, 105, WRITE, directory_rows_resume, , 0, 0, , )                             \
    X(SEARCH, 109, QUERY, candidates_run, IS(WHOLE), 0, 0,                                         \
      , F(content) F(version) F(today) F(now) F(deadline_ms) F(catalogue) F(within) F(tables))     \
    X(CONFIRM, 110, READ, searched_confirm, IS(WHOLE), 0, 0, F(content), F(within))                \
    X(ROW_HOLDS, 111, WRITE, row_holds_put, IS(WHOLE), 0, 0, F(content), )                         \
    X(COUPON_KINDS, 112, READ, kind_rows_read, , 0, 0, , F(content))                               \
    X(COUPON_KIND_SET, 113, WRITE, kind_rows_set, , 0, 0, F(content), )                          \
    X(GRANT_EVENT, 114, WRITE, schema_take_grants, , 0, 0, , )                                     \
    X(TABLE_WRITE, 115, WRITE, tables_write, IS(SLOW), 0, 0, F(name) F(other), F(content))         \
    X(TABLE_READ, 116, READ, tables_read, , 0, 0, F(name), F(content))                             \
    X(TABLES, 117, READ, tables_read_sizes, , 0, 0, , )                                            \
    X(TABLE_CHANGES, 118, READ, tables_read_changes, , 0, 0, , F(content))                         \
    X(TABLE_UPKEEP, 119, WRITE, tables_upkeep, IS(SLOW), 0, 0, , )                                 \
    X(TABLES_VERSION, 120, WRITE, tables_version_set, IS(SLOW), 0, 0, , F(tables) F(forever))      \
    X(TABLE_SEARCH, 121, QUERY, table_search_run, , 0, 0,                                          \
      F(name), F(content) F(version) F(deadline_ms))                                               \
    X(CAMPAIGNS, 122, READ, campaigns_read, , 0, 0, , F(content))                                  \
    X(CAMPAIGN_SET, 123, WRITE, campaigns_set, , 0, 0, F(name) F(content), )                       \
    X(SENT_READ, 124, READ, sent_rows_serve_read, IS(WHOLE), 0, 0, F(content), )                   \
    X(SENT_WRITE, 125, WRITE, sent_rows_serve, IS(WHOLE), 0, 0, F(content), )                      \
    X(MODELS, 126, READ, models_read, , 0, 0, , F(name))                                           \
    X(MODEL_SET, 127, WRITE, models_set, IS(SLOW), 0, 0, F(name) F(content), )                     \
    X(REJUDGE, 128, WRITE, rejudge_serve, IS(SLOW) IS(WHOLE), 0, 0, F(content), )                  \
    X(ORDER_HOLDERS, 129, QUERY, candidates_run_holders, IS(WHOLE), 0, 0, F(content), F(version))  \
    X(ORDER_READ, 130, READ, holdings_read, IS(WHOLE), 0, 0, , F(content) F(profile))
/* clang-format on */

/* Initializes an array, indexed by type, with the handlers of one place. */
#define COMMAND_HANDLERS(place) COMMAND_TYPE_LIST(COMMAND_ROW_##place)
#define COMMAND_ROW_WRITE(name, wire, place, handler, ...)                                         \
    COMMAND_WRITE_IF_##place([wire] = (handler), )
#define COMMAND_ROW_READ(name, wire, place, handler, ...)                                          \
    COMMAND_READ_IF_##place([wire] = (handler), )
#define COMMAND_ROW_SHELL(name, wire, place, handler, ...)                                         \
    COMMAND_SHELL_IF_##place([wire] = (handler), )
#define COMMAND_ROW_QUERY(name, wire, place, handler, ...)                                         \
    COMMAND_QUERY_IF_##place([wire] = (handler), )
#define COMMAND_WRITE_IF_WRITE(...) __VA_ARGS__
#define COMMAND_WRITE_IF_READ(...)
#define COMMAND_WRITE_IF_SHELL(...)
#define COMMAND_WRITE_IF_QUERY(...)
#define COMMAND_WRITE_IF_WATCH(...)
#define COMMAND_READ_IF_WRITE(...)
#define COMMAND_READ_IF_READ(...) __VA_ARGS__
#define COMMAND_READ_IF_SHELL(...)
#define COMMAND_READ_IF_QUERY(...)
#define COMMAND_READ_IF_WATCH(...)
#define COMMAND_SHELL_IF_WRITE(...)
#define COMMAND_SHELL_IF_READ(...)
#define COMMAND_SHELL_IF_SHELL(...) __VA_ARGS__
#define COMMAND_SHELL_IF_QUERY(...)
#define COMMAND_SHELL_IF_WATCH(...)
#define COMMAND_QUERY_IF_WRITE(...)
#define COMMAND_QUERY_IF_READ(...)
#define COMMAND_QUERY_IF_SHELL(...)
#define COMMAND_QUERY_IF_QUERY(...) __VA_ARGS__
#define COMMAND_QUERY_IF_WATCH(...)

#endif
