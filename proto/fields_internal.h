/* One field list for each message that events and look-ups pay for, and for the messages inside
 * them. The lists generate the encoders, the decoders and their bounds checks (codec.c).
 * test_contract compares them with the files in oneid/v1/.
 *
 * FIELD(X, number, kind, name, max[, message or enum]). Rows are in the order of their numbers, and
 * a number is never reused. A decoder refuses a value, a length or an element count above `max`.
 * An enum that answers contain has no bound here, because a later release may add values.
 *
 * U32 U64 I64      varint                     BYTES    struct bytes
 * S32 S64          zigzag varint              STRINGS  array of struct bytes, counted by n_<name>
 * FIXED32 FIXED64  little-endian              LIST     array of messages, counted by n_<name>
 * BOOL DOUBLE ENUM                            COUNTS   packed fixed-size array, indexed by an enum
 * CODE             enum error_code            POINTER  a message; NULL: absent
 * U32S U64S        packed, n_<name> varints   INLINE   a message inside the struct
 * FIXED64S         packed, n_<name> words
 */
#ifndef PROTO_FIELDS_INTERNAL_H
#define PROTO_FIELDS_INTERNAL_H

#include <cluster/gateways.h>
#include <proto/envelope.h>
#include <proto/facts.h>
#include <proto/grant.h>
#include <proto/history.h>
#include <proto/request.h>

#define ANY UINT64_MAX
#define FIELD(X, number, kind, name, ...) X(number, kind, name, name, __VA_ARGS__)
/* For a field whose struct member is not called `name`. */
#define FIELD_AT(X, number, kind, name, member, ...) X(number, kind, name, member, __VA_ARGS__)

/* clang-format off */
/* M(struct tag, name in oneid.v1). A message comes after the messages that it contains. */
#define MESSAGE_LIST(M)                                                                            \
    M(identity, Identity)                                                                          \
    M(skip, Skip)                                                                                  \
    M(command, Command)                                                                            \
    M(missing, Missing)                                                                            \
    M(holder, Holder)                                                                              \
    M(sweep_row, SweepRow)                                                                         \
    M(refused_row, RefusedRow)                                                                     \
    M(count_row, CountRow)                                                                         \
    M(explain_row, ExplainRow)                                                                     \
    M(crossings, Crossings)                                                                        \
    M(shard_stats, ShardStats)                                                                     \
    M(reply, Reply)                                                                                \
    M(named_identity, NamedIdentity)                                                               \
    M(named_value, NamedValue)                                                                     \
    M(line_message, EventLine)                                                                     \
    M(consent_message, EventConsent)                                                               \
    M(event_message, Event)                                                                        \
    M(request, Request)                                                                            \
    M(profile_identity, ProfileIdentity)                                                           \
    M(profile_channel, ProfileChannel)                                                             \
    M(profile_event, ProfileEvent)                                                                 \
    M(profile_card, ProfileCard)                                                                   \
    M(profile_grant, ProfileGrant)                                                                 \
    M(profile_consent, ProfileConsent)                                                             \
    M(profile_view, Profile)                                                                       \
    M(history_query, HistoryQuery)                                                                 \
    M(history_refund, HistoryRefund)                                                               \
    M(history_item, HistoryItem)                                                                   \
    M(history_page, HistoryPage)                                                                   \
    M(named_refusal, NamedRefusal)                                                                 \
    M(refused_line, RefusedLine)                                                                   \
    M(shard_status, ShardStatus)                                                                   \
    M(segment_row, SegmentRow)                                                                     \
    M(explain_shard, ExplainShard)                                                                 \
    M(node_answer, NodeAnswer)                                                                     \
    M(response, Response)

#define FIELDS_identity(X)                                                                         \
    FIELD(X, 1, FIXED32, ns, ANY)                                                                  \
    FIELD(X, 2, BYTES, value, IDENTITY_VALUE_MAX)

#define FIELDS_skip(X)                                                                             \
    FIELD_AT(X, 1, FIXED32, ns, id.ns, ANY)                                                        \
    FIELD_AT(X, 2, BYTES, value, id.value, IDENTITY_VALUE_MAX)                                     \
    FIELD(X, 3, ENUM, reason, ANY, refusal)

#define FIELDS_command(X)                                                                          \
    FIELD(X, 1, ENUM, type, ANY, command_type)                                                     \
    FIELD(X, 2, FIXED64, profile, ANY)                                                             \
    FIELD(X, 3, FIXED64, other, ANY)                                                               \
    FIELD(X, 4, U32, epoch, ANY)                                                                   \
    FIELD(X, 5, U32, version, ANY)                                                                 \
    FIELD(X, 6, LIST, ids, EVENT_IDENTITIES_MAX, identity)                                         \
    FIELD(X, 7, BYTES, message_id, MESSAGE_ID_MAX)                                                 \
    FIELD(X, 8, S64, ts, ANY)                                                                      \
    FIELD(X, 9, BYTES, source, SOURCE_MAX_LEN)                                                     \
    FIELD(X, 10, BYTES, facts, ANY)                                                                \
    FIELD(X, 11, BYTES, behaviour, ANY)                                                            \
    FIELD(X, 12, BYTES, content, ANY)                                                              \
    FIELD(X, 13, LIST, skips, EVENT_IDENTITIES_MAX, skip)                                          \
    FIELD(X, 14, BOOL, want_content, ANY)                                                          \
    FIELD(X, 15, BYTES, expr, COMMAND_TEXT_MAX)                                                    \
    FIELD(X, 16, BYTES, by, COMMAND_TEXT_MAX)                                                      \
    FIELD(X, 17, S32, today, ANY)                                                                  \
    FIELD(X, 18, U64, cursor, ANY)                                                                 \
    FIELD(X, 19, U32, limit, COMMAND_LIMIT_MAX)                                                    \
    FIELD(X, 20, U32, age_ms, ANY)                                                                 \
    FIELD(X, 21, U32, deadline_ms, ANY)                                                            \
    FIELD(X, 22, BYTES, name, NAME_MAX_LEN)                                                        \
    FIELD(X, 23, U64, catalogue, ANY)                                                              \
    FIELD(X, 24, STRINGS, exprs, COMMAND_EXPRS_MAX)                                                \
    FIELD(X, 25, BYTES, by2, ANY)                                                                  \
    FIELD(X, 26, STRINGS, fields, COMMAND_FIELDS_MAX)                                              \
    FIELD(X, 27, BOOL, explain, ANY)                                                               \
    FIELD(X, 28, FIXED64, scope, ANY)                                                              \
    FIELD(X, 29, U32, gate, ANY)                                                                   \
    FIELD(X, 30, BYTES, held, ANY)                                                                 \
    FIELD(X, 31, BOOL, convert, ANY)                                                               \
    FIELD(X, 32, ENUM, aspect, ASPECT_END - 1, aspect)                                             \
    FIELD(X, 33, ENUM, mandate, MANDATE_END - 1, mandate)                                          \
    FIELD(X, 34, BOOL, forever, ANY)                                                               \
    FIELD(X, 35, U32, rules, ANY) \
    FIELD(X, 36, BYTES, record, ANY)                                                               \
    FIELD(X, 37, U32, slots, ANY)                                                                  \
    FIELD(X, 38, BOOL, want_effect, ANY)                                                           \
    FIELD(X, 39, U32, import, IMPORT_ID_MAX)                                                       \
    FIELD(X, 40, BYTES, barred, ANY)                                                               \
    FIELD(X, 41, BOOL, is_opening, ANY)                                                            \
    FIELD(X, 42, BOOL, is_relink, ANY)                                                             \
    FIELD(X, 43, BOOL, spares_erased, ANY)                                                         \
    FIELD(X, 44, BYTES, within, COMMAND_TEXT_MAX)                                                  \
    FIELD(X, 45, BYTES, origins, EVENT_IDENTITIES_MAX)                                             \
    FIELD(X, 47, BOOL, is_adjustment, ANY)                                                         \
    FIELD(X, 48, BOOL, is_trial, ANY)                                                              \
    FIELD(X, 49, BOOL, is_enrolment, ANY)                                                          \
    FIELD(X, 50, BYTES, bookings, ANY)                                                             \
    FIELD(X, 51, ENUM, spend_step, ANY, spend_step)                                                \
    FIELD(X, 52, BOOL, is_backfill, ANY)                                                           \
    FIELD(X, 53, BOOL, adds_balance, ANY)                                                          \
    FIELD(X, 54, BYTES, gifts, ANY)                                                                \
    FIELD(X, 55, U64, tables, ANY)                                                                 \
    FIELD(X, 58, BOOL, is_undated, ANY)                                                            \
    FIELD(X, 59, BOOL, earns_again, ANY)                                                           \
    FIELD(X, 60, S64, day, ANY)                                                                    \
    FIELD(X, 61, S64, now, ANY)                                                                    \
    FIELD(X, 62, BYTES, activity, ANY)                                                             \
    FIELD(X, 63, BOOL, is_shared_no, ANY)

#define FIELDS_missing(X)                                                                          \
    FIELD(X, 1, U32, index, EVENT_IDENTITIES_MAX - 1)                                              \
    FIELD(X, 2, FIXED64, hint, ANY)

#define FIELDS_holder(X)                                                                           \
    FIELD_AT(X, 1, FIXED32, ns, id.ns, ANY)                                                        \
    FIELD_AT(X, 2, BYTES, value, id.value, IDENTITY_VALUE_MAX)                                     \
    FIELD(X, 3, U32, version, ANY)

#define FIELDS_sweep_row(X)                                                                        \
    FIELD(X, 1, ENUM, kind, ANY, sweep_kind)                                                       \
    FIELD(X, 2, FIXED64, profile, ANY)                                                             \
    FIELD(X, 3, LIST, ids, ANY, holder)                                                            \
    FIELD(X, 4, FIXED64S, absorbed, ANY)

#define FIELDS_refused_row(X)                                                                      \
    FIELD(X, 1, U64, number, ANY)                                                                  \
    FIELD(X, 2, S64, at, ANY)                                                                      \
    FIELD(X, 3, FIXED64, profile, ANY)                                                             \
    FIELD_AT(X, 4, FIXED32, ns, id.ns, ANY)                                                        \
    FIELD_AT(X, 5, BYTES, value, id.value, ANY)                                                    \
    FIELD_AT(X, 6, FIXED32, with_ns, with.ns, ANY)                                                 \
    FIELD_AT(X, 7, BYTES, with_value, with.value, ANY)                                             \
    FIELD(X, 8, ENUM, reason, ANY, refusal)                                                        \
    FIELD(X, 9, BYTES, message_id, ANY)                                                            \
    FIELD(X, 10, BYTES, source, ANY)                                                               \
    FIELD(X, 11, U64, times, ANY)                                                                  \
    FIELD(X, 12, S64, ts, ANY)                                                                     \
    FIELD(X, 13, U32, import, IMPORT_ID_MAX)

#define FIELDS_count_row(X)                                                                        \
    FIELD(X, 1, BYTES, value, ANY)                                                                 \
    FIELD(X, 2, BOOL, none, ANY)                                                                   \
    FIELD(X, 3, U64, members, ANY)                                                                 \
    FIELD(X, 4, BYTES, value2, ANY)                                                                \
    FIELD(X, 5, BOOL, none2, ANY)                                                                  \
    FIELD(X, 6, CODE, error, ANY)

#define FIELDS_explain_row(X)                                                                      \
    FIELD(X, 1, BYTES, term, ANY)                                                                  \
    FIELD(X, 2, U32, depth, ANY)                                                                   \
    FIELD(X, 3, BYTES, strategy, ANY)                                                              \
    FIELD(X, 4, U64, estimate, ANY)                                                                \
    FIELD(X, 5, U64, chunks, ANY)                                                                  \
    FIELD(X, 6, U64, skipped, ANY)                                                                 \
    FIELD(X, 7, U64, nanos, ANY)                                                                   \
    FIELD(X, 8, U64, emptied, ANY)                                                                 \
    FIELD(X, 9, U64, decided, ANY)                                                                 \
    FIELD(X, 10, U64, probed, ANY)

#define FIELDS_crossings(X)                                                                        \
    FIELD(X, 1, U64, begun, ANY)                                                                   \
    FIELD(X, 2, S64, open, ANY)                                                                    \
    FIELD(X, 3, FIXED64, sum, ANY)

#define FIELDS_shard_stats(X)                                                                      \
    FIELD(X, 1, U64, profiles, ANY)                                                                \
    FIELD(X, 2, U64, identities, ANY)                                                              \
    FIELD(X, 3, U64, events, ANY)                                                                  \
    FIELD(X, 4, U64, merges, ANY)                                                                  \
    FIELD(X, 5, U64, refused, ANY)                                                                 \
    FIELD(X, 6, U64, duplicates, ANY)                                                              \
    FIELD(X, 7, U64, merging, ANY)                                                                 \
    FIELD(X, 8, U64, tombstones, ANY)                                                              \
    FIELD(X, 9, U64, dedup_cut, ANY)                                                               \
    FIELD(X, 10, COUNTS, refused_by, ANY)                                                          \
    FIELD(X, 11, U64, applied, ANY)                                                                \
    FIELD(X, 12, U64, disk_bytes, ANY)                                                             \
    FIELD(X, 13, U64, memtable_bytes, ANY)                                                         \
    FIELD(X, 14, U64, index_bytes, ANY)                                                            \
    FIELD(X, 15, U64, index_members, ANY)                                                          \
    FIELD(X, 16, BYTES, kernels, ANY)                                                              \
    FIELD(X, 17, U64, catalogue, ANY)                                                              \
    FIELD(X, 18, S32, today, ANY)                                                                  \
    FIELD(X, 19, U64, counted_apart, ANY)                                                          \
    FIELD(X, 20, INLINE, crossings, ANY, crossings)                                                \
    FIELD(X, 21, BOOL, is_pruning, ANY)

#define FIELDS_reply(X)                                                                            \
    FIELD(X, 1, ENUM, status, ANY, reply_status)                                                   \
    FIELD(X, 2, CODE, error, ANY)                                                                  \
    FIELD(X, 3, BYTES, text, ANY)                                                                  \
    FIELD(X, 4, FIXED64, profile, ANY)                                                             \
    FIELD(X, 5, FIXED64, other, ANY)                                                               \
    FIELD(X, 6, U32, epoch, ANY)                                                                   \
    FIELD(X, 7, U32, version, ANY)                                                                 \
    FIELD(X, 8, LIST, ids, EVENT_IDENTITIES_MAX, identity)                                         \
    FIELD(X, 9, ENUM, reason, ANY, refusal)                                                        \
    FIELD(X, 10, LIST, missing, EVENT_IDENTITIES_MAX, missing)                                     \
    FIELD(X, 11, LIST, refused, ANY, skip)                                                         \
    FIELD(X, 12, LIST, holders, ANY, holder)                                                       \
    FIELD(X, 13, BYTES, content, ANY)                                                              \
    FIELD(X, 14, LIST, sweeps, ANY, sweep_row)                                                     \
    FIELD(X, 15, LIST, refusals, ANY, refused_row)                                                 \
    FIELD(X, 16, LIST, counts, ANY, count_row)                                                     \
    FIELD(X, 17, FIXED64S, members, ANY)                                                           \
    FIELD(X, 18, U64, cursor, ANY)                                                                 \
    FIELD(X, 19, U64, population, ANY)                                                             \
    FIELD(X, 20, U64, in_flight, ANY)                                                              \
    FIELD(X, 21, POINTER, stats, ANY, shard_stats)                                                 \
    FIELD(X, 22, BOOL, created, ANY)                                                               \
    FIELD(X, 23, U64, catalogue, ANY)                                                              \
    FIELD(X, 24, U64S, combos, ANY)                                                                \
    FIELD(X, 25, BYTES, rows, ANY)                                                                 \
    FIELD(X, 26, U32, n_rows, ANY)                                                                 \
    FIELD(X, 27, LIST, explain, ANY, explain_row)                                                  \
    FIELD(X, 28, U64, nanos, ANY)                                                                  \
    FIELD(X, 29, U32, gate, ANY)                                                                   \
    FIELD(X, 30, BYTES, held, ANY)                                                                 \
    FIELD(X, 31, INLINE, crossings, ANY, crossings)                                                \
    FIELD(X, 32, BOOL, opened, ANY)                                                                \
    FIELD(X, 33, U32, merges, ANY)                                                                 \
    FIELD(X, 34, FIXED64, within, ANY)                                                             \
    FIELD(X, 35, BOOL, is_outside, ANY)                                                            \
    FIELD(X, 36, FIXED64, merged, ANY)                                                             \
    FIELD(X, 41, U32, doubts, ANY)                                                                 \
    FIELD(X, 50, U32, counter, ANY)                                                                \
    FIELD(X, 51, S64, balance, ANY)                                                                \
    FIELD(X, 52, BYTES, coupon, ANY)                                                               \
    FIELD(X, 53, U64, tables, ANY)

#define FIELDS_named_identity(X)                                                                   \
    FIELD(X, 1, BYTES, ns, ANY)                                                                    \
    FIELD(X, 2, BYTES, value, ANY)

#define FIELDS_named_value(X)                                                                      \
    FIELD(X, 1, BYTES, name, ANY)                                                                  \
    FIELD(X, 2, ENUM, type, ANY, value_type)                                                       \
    FIELD(X, 3, S64, integer, ANY)                                                                 \
    FIELD(X, 4, DOUBLE, real, ANY)                                                                 \
    FIELD(X, 5, BYTES, text, ANY)                                                                  \
    FIELD(X, 6, STRINGS, list, ANY)

#define FIELDS_line_message(X)                                                                     \
    FIELD(X, 1, LIST, fields, ANY, named_value)

#define FIELDS_consent_message(X)                                                                  \
    FIELD(X, 1, BYTES, name, ANY)                                                                  \
    FIELD(X, 2, BOOL, is_given, ANY)                                                               \
    FIELD(X, 3, BYTES, at, ANY)                                                                    \
    FIELD(X, 4, BYTES, proof, ANY)

#define FIELDS_event_message(X)                                                                    \
    FIELD(X, 1, BYTES, message_id, ANY)                                                            \
    FIELD(X, 2, S64, ts, ANY)                                                                      \
    FIELD(X, 3, BYTES, source, ANY)                                                                \
    FIELD(X, 4, LIST, ids, ANY, named_identity)                                                    \
    FIELD(X, 5, LIST, traits, ANY, named_value)                                                    \
    FIELD(X, 6, STRINGS, tags_add, ANY)                                                            \
    FIELD(X, 7, STRINGS, tags_remove, ANY)                                                         \
    FIELD(X, 8, LIST, counters, ANY, named_value)                                                  \
    FIELD(X, 9, BYTES, event, ANY)                                                                 \
    FIELD(X, 10, LIST, fields, ANY, named_value)                                                   \
    FIELD(X, 11, U32, order, ANY)                                                                  \
    FIELD(X, 12, BYTES, time, ANY)                                                                 \
    FIELD(X, 13, STRINGS, ignored, ANY)                                                            \
    FIELD(X, 14, LIST, lines, ANY, line_message)                                                   \
    FIELD(X, 15, S64, sent, ANY)                                                                   \
    FIELD(X, 16, LIST, traits_remove, ANY, named_value)                                            \
    FIELD(X, 17, STRINGS, traits_replace, ANY)                                                     \
    FIELD(X, 18, LIST, current, ANY, named_identity)                                               \
    FIELD(X, 19, S64, sender_ts, ANY)                                                              \
    FIELD(X, 20, FIXED64, profile, ANY)                                                            \
    FIELD(X, 21, BOOL, keeps_rest, ANY)                                                            \
    FIELD(X, 22, BOOL, want_effect, ANY)                                                           \
    FIELD(X, 23, U32, import, ANY)                                                                 \
    FIELD(X, 24, BOOL, is_opening, ANY)                                                            \
    FIELD(X, 25, LIST, consents, ANY, consent_message)                                             \
    FIELD(X, 26, BYTES, last_day, ANY)                                                             \
    FIELD(X, 27, BOOL, is_listed, ANY)                                                             \
    FIELD(X, 28, BOOL, spares_erased, ANY)                                                         \
    FIELD(X, 29, BOOL, is_public, ANY)                                                             \
    FIELD(X, 30, BOOL, is_backfill, ANY)                                                           \
    FIELD(X, 31, BOOL, adds_balance, ANY)                                                          \
    FIELD(X, 32, BOOL, is_paid, ANY)                                                               \
    FIELD(X, 33, U32, keeps, ANY)                                                                  \
    FIELD(X, 34, BYTES, coupon, ANY)                                                               \
    FIELD(X, 35, STRINGS, coupons, ANY)                                                            \
    FIELD(X, 36, BYTES, grant_level, ANY)                                                          \
    FIELD(X, 37, BYTES, grant_card, ANY)                                                           \
    FIELD(X, 38, U32, grant_days, ANY)                                                             \
    FIELD(X, 39, U32, grant_months, ANY)                                                           \
    FIELD(X, 40, BYTES, grant_until, ANY)                                                          \
    FIELD(X, 41, BOOL, grant_replaces, ANY)                                                        \
    FIELD(X, 42, FIXED64, ends_grant, ANY)                                                         \
    FIELD(X, 43, FIXED64, voids_grant, ANY)                                                        \
    FIELD(X, 50, LIST, spends, ANY, named_value)                                                   \
    FIELD(X, 60, U32, coupon_action, ANY)                                                          \
    FIELD(X, 61, BYTES, shop, ANY) \
    FIELD(X, 70, BOOL, is_from_sdk, ANY) \
    FIELD(X, 71, BOOL, is_list_row, ANY)

#define FIELDS_request(X)                                                                          \
    FIELD(X, 1, ENUM, type, ANY, request_type)                                                     \
    FIELD(X, 2, U32, deadline_ms, ANY)                                                             \
    FIELD(X, 3, POINTER, event, ANY, event_message)                                                \
    FIELD_AT(X, 4, BYTES, ns, id.ns, ANY)                                                          \
    FIELD_AT(X, 5, BYTES, value, id.value, ANY)                                                    \
    FIELD(X, 6, FIXED64, profile, ANY)                                                             \
    FIELD(X, 7, BYTES, expr, ANY)                                                                  \
    FIELD(X, 8, BYTES, by, ANY)                                                                    \
    FIELD(X, 9, BYTES, cursor, ANY)                                                                \
    FIELD(X, 10, U32, limit, ANY)                                                                  \
    FIELD(X, 11, BYTES, name, ANY)                                                                 \
    FIELD(X, 12, STRINGS, exprs, ANY)                                                              \
    FIELD(X, 13, BYTES, by2, ANY)                                                                  \
    FIELD(X, 14, STRINGS, fields, ANY)                                                             \
    FIELD(X, 15, BOOL, explain, ANY)                                                               \
    FIELD(X, 16, U32, wait_ms, ANY)                                                                \
    FIELD(X, 17, U32, shard, ANY)                                                                  \
    FIELD(X, 18, U32, node, ANY)                                                                   \
    FIELD(X, 19, BOOL, stale_ok, ANY)                                                              \
    FIELD(X, 20, BYTES, change, ANY)                                                               \
    FIELD(X, 21, U32, asked_ms, ANY)                                                               \
    FIELD(X, 22, BOOL, convert, ANY)                                                               \
    FIELD(X, 23, U32, replaces, ANY)                                                               \
    FIELD(X, 24, ENUM, aspect, ANY, aspect)                                                        \
    FIELD(X, 25, U32, epoch, ANY)                                                                  \
    FIELD(X, 26, FIXED64, fingerprint, ANY)                                                        \
    FIELD(X, 27, LIST, ids, ANY, named_identity)                                                   \
    FIELD(X, 28, BOOL, force, ANY)                                                                 \
    FIELD(X, 29, BOOL, forever, ANY) \
    FIELD(X, 30, U32, rules, ANY) \
    FIELD(X, 31, U32, gateway, ANY) \
    FIELD(X, 32, BYTES, release, ANY)                                                              \
    FIELD(X, 33, STRINGS, events, ANY)                                                             \
    FIELD(X, 34, STRINGS, excluded, ANY)                                                           \
    FIELD(X, 35, BOOL, with_last, ANY)                                                             \
    FIELD(X, 36, BYTES, source, SOURCE_MAX_LEN)                                                    \
    FIELD(X, 37, BYTES, permissions, GRANT_TEXT_MAX)                                               \
    FIELD(X, 38, BYTES, exposed, SOURCES_EXPOSED_MAX)                                              \
    FIELD(X, 39, U32, import, ANY)                                                                 \
    FIELD(X, 46, S64, valid_from_ms, ANY)                                                          \
    FIELD(X, 47, S64, valid_until_ms, ANY)                                                         \
    FIELD(X, 60, BYTES, reason, ANY)                                                               \
    FIELD(X, 61, BYTES, ticket, ANY)                                                               \
    FIELD(X, 62, BOOL, patient, ANY)

#define FIELDS_profile_identity(X)                                                                 \
    FIELD(X, 1, BYTES, ns, ANY)                                                                    \
    FIELD(X, 2, BYTES, value, ANY)

#define FIELDS_profile_channel(X)                                                                  \
    FIELD(X, 1, BYTES, source, ANY)                                                                \
    FIELD(X, 2, S64, first, ANY)                                                                   \
    FIELD(X, 3, S64, last, ANY)

#define FIELDS_profile_event(X)                                                                    \
    FIELD(X, 1, BYTES, name, ANY)                                                                  \
    FIELD(X, 2, S64, count, ANY)                                                                   \
    FIELD(X, 3, S64, last, ANY)                                                                    \
    FIELD(X, 4, LIST, sums, ANY, named_value)                                                      \
    FIELD(X, 5, LIST, last_fields, ANY, named_value)                                               \
    FIELD(X, 60, S64, first, ANY)

#define FIELDS_profile_consent(X)                                                                  \
    FIELD(X, 1, BYTES, name, ANY)                                                                  \
    FIELD(X, 2, BOOL, is_given, ANY)

#define FIELDS_profile_card(X)                                                                     \
    FIELD(X, 1, BYTES, name, ANY)                                                                  \
    FIELD(X, 2, BYTES, until, ANY)

#define FIELDS_profile_grant(X)                                                                    \
    FIELD(X, 1, FIXED64, id, ANY)                                                                  \
    FIELD(X, 2, BYTES, name, ANY)                                                                  \
    FIELD(X, 3, BOOL, is_card, ANY)                                                                \
    FIELD(X, 4, BYTES, from, ANY)                                                                  \
    FIELD(X, 5, BYTES, until, ANY)                                                                 \
    FIELD(X, 6, BYTES, state, ANY)                                                                 \
    FIELD(X, 7, BYTES, cause, ANY)                                                                 \
    FIELD(X, 8, BYTES, source, ANY)                                                                \
    FIELD(X, 9, BYTES, event, ANY)                                                                 \
    FIELD(X, 10, BYTES, detail, ANY)

#define FIELDS_profile_view(X)                                                                     \
    FIELD(X, 1, FIXED64, id, ANY)                                                                  \
    FIELD(X, 2, LIST, ids, ANY, profile_identity)                                                  \
    FIELD(X, 3, LIST, traits, ANY, named_value)                                                    \
    FIELD(X, 4, LIST, counters, ANY, named_value)                                                  \
    FIELD(X, 5, STRINGS, tags, ANY)                                                                \
    FIELD(X, 6, LIST, channels, ANY, profile_channel)                                              \
    FIELD(X, 7, LIST, events, ANY, profile_event)                                                  \
    FIELD(X, 8, BYTES, level, ANY)                                                                 \
    FIELD(X, 9, LIST, current, ANY, named_identity)                                                \
    FIELD(X, 10, LIST, consents, ANY, profile_consent)                                             \
    FIELD(X, 18, STRINGS, given_up, ANY) \
    FIELD(X, 24, BYTES, level_until, ANY)                                                          \
    FIELD(X, 25, LIST, cards, ANY, profile_card)                                                   \
    FIELD(X, 26, LIST, grants, ANY, profile_grant)                                                 \
    FIELD(X, 27, BOOL, is_walk_in, ANY)

#define FIELDS_history_query(X)                                                                    \
    FIELD(X, 1, U32, limit, HISTORY_LIMIT_MAX)                                                     \
    FIELD(X, 2, BYTES, cursor, HISTORY_CURSOR_LEN)                                                 \
    FIELD(X, 3, U32S, events, ANY)                                                                 \
    FIELD(X, 4, BOOL, with_last, ANY)                                                              \
    FIELD(X, 5, BYTES, key, ANY)

#define FIELDS_history_refund(X)                                                                   \
    FIELD(X, 1, BYTES, id, ANY)                                                                    \
    FIELD(X, 2, S64, ts, ANY)                                                                      \
    FIELD(X, 3, DOUBLE, amount, ANY)                                                               \
    FIELD(X, 4, BOOL, is_exchange, ANY)

#define FIELDS_history_item(X)                                                                     \
    FIELD(X, 1, BYTES, event, ANY)                                                                 \
    FIELD(X, 2, BYTES, key, ANY)                                                                   \
    FIELD(X, 3, S64, ts, ANY)                                                                      \
    FIELD(X, 4, BYTES, source, ANY)                                                                \
    FIELD(X, 5, ENUM, state, ANY, history_state)                                                   \
    FIELD(X, 6, S64, updated, ANY)                                                                 \
    FIELD(X, 7, BOOL, corrected, ANY)                                                              \
    FIELD(X, 8, LIST, fields, ANY, named_value)                                                    \
    FIELD(X, 9, LIST, lines, ANY, line_message)                                                    \
    FIELD(X, 10, LIST, counters, ANY, named_value)                                                 \
    FIELD(X, 11, LIST, spends, ANY, named_value)                                                   \
    FIELD(X, 12, LIST, refunds, ANY, history_refund)                                               \
    FIELD(X, 13, BYTES, currency, ANY)                                                             \
    FIELD(X, 14, DOUBLE, rate, ANY)

#define FIELDS_history_page(X)                                                                     \
    FIELD(X, 1, LIST, items, ANY, history_item)                                                    \
    FIELD(X, 2, BYTES, cursor, ANY)                                                                \
    FIELD(X, 3, BYTES, currency, ANY)

#define FIELDS_named_refusal(X)                                                                    \
    FIELD(X, 1, BYTES, ns, ANY)                                                                    \
    FIELD(X, 2, ENUM, reason, ANY, refusal)

#define FIELDS_refused_line(X)                                                                     \
    FIELD(X, 1, U64, number, ANY)                                                                  \
    FIELD(X, 2, U32, shard, UINT16_MAX)                                                            \
    FIELD(X, 3, S64, at, ANY)                                                                      \
    FIELD(X, 4, FIXED64, profile, ANY)                                                             \
    FIELD_AT(X, 5, BYTES, ns, id.ns, ANY)                                                          \
    FIELD_AT(X, 6, BYTES, value, id.value, ANY)                                                    \
    FIELD_AT(X, 7, BYTES, with_ns, with.ns, ANY)                                                   \
    FIELD_AT(X, 8, BYTES, with_value, with.value, ANY)                                             \
    FIELD(X, 9, ENUM, reason, ANY, refusal)                                                        \
    FIELD(X, 10, BYTES, message_id, ANY)                                                           \
    FIELD(X, 11, BYTES, source, ANY)                                                               \
    FIELD(X, 12, U64, times, ANY)

#define FIELDS_shard_status(X)                                                                     \
    FIELD(X, 1, U32, shard, UINT16_MAX)                                                            \
    FIELD(X, 2, U32, node, UINT16_MAX)                                                             \
    FIELD(X, 3, BOOL, reachable, ANY)                                                              \
    FIELD(X, 4, INLINE, stats, ANY, shard_stats)

#define FIELDS_segment_row(X)                                                                      \
    FIELD(X, 1, BYTES, name, ANY)                                                                  \
    FIELD(X, 2, BYTES, expr, ANY)                                                                  \
    FIELD(X, 3, CODE, code, ANY)                                                                   \
    FIELD(X, 4, BYTES, type, ANY)

#define FIELDS_explain_shard(X)                                                                    \
    FIELD(X, 1, U32, shard, UINT16_MAX)                                                            \
    FIELD(X, 2, U64, nanos, ANY)                                                                   \
    FIELD(X, 3, U64, count, ANY)                                                                   \
    FIELD(X, 4, U64, in_flight, ANY)                                                               \
    FIELD(X, 5, LIST, rows, ANY, explain_row)

#define FIELDS_node_answer(X)                                                                      \
    FIELD(X, 1, U32, node, UINT16_MAX)                                                             \
    FIELD(X, 2, BOOL, answers, ANY)                                                                \
    FIELD(X, 3, I64, heard_ms, ANY)                                                                \
    FIELD(X, 4, BYTES, status, ANY)                                                                \
    FIELD(X, 5, BYTES, text, ANY)

#define FIELDS_response(X)                                                                         \
    FIELD(X, 1, CODE, code, ANY)                                                                   \
    FIELD(X, 2, BYTES, text, ANY)                                                                  \
    FIELD(X, 3, FIXED64, profile, ANY)                                                             \
    FIELD(X, 4, BOOL, duplicate, ANY)                                                              \
    FIELD(X, 5, LIST, refused, ANY, named_refusal)                                                 \
    FIELD(X, 6, BYTES, view, ANY)                                                                  \
    FIELD(X, 7, U64, count, ANY)                                                                   \
    FIELD(X, 8, U64, population, ANY)                                                              \
    FIELD(X, 9, U64, in_flight, ANY)                                                               \
    FIELD(X, 10, BOOL, partial, ANY)                                                               \
    FIELD(X, 11, LIST, groups, ANY, count_row)                                                     \
    FIELD(X, 12, FIXED64S, members, ANY)                                                           \
    FIELD(X, 13, BYTES, cursor, ANY)                                                               \
    FIELD(X, 14, LIST, lines, ANY, refused_line)                                                   \
    FIELD(X, 15, LIST, shards, ANY, shard_status)                                                  \
    FIELD(X, 16, U64, map_epoch, ANY)                                                              \
    FIELD(X, 17, STRINGS, findings, ANY)                                                           \
    FIELD(X, 18, U32, item, ANY)                                                                   \
    FIELD(X, 19, LIST, segments, ANY, segment_row)                                                 \
    FIELD(X, 20, U64, catalogue, ANY)                                                              \
    FIELD(X, 21, U64S, combos, ANY)                                                                \
    FIELD(X, 22, BYTES, rows, ANY)                                                                 \
    FIELD(X, 23, U32, n_rows, ANY)                                                                 \
    FIELD(X, 24, LIST, explain, ANY, explain_shard)                                                \
    FIELD(X, 25, U64, nanos, ANY)                                                                  \
    FIELD(X, 26, U32S, pending, ANY)                                                               \
    FIELD(X, 27, STRINGS, fields, ANY)                                                             \
    FIELD(X, 28, U32, ignored, ANY)                                                                \
    FIELD(X, 29, ENUM, aspect, ANY, aspect)                                                        \
    FIELD(X, 40, BYTES, events, ANY)                                                               \
    FIELD(X, 41, U32, n_events, ANY)                                                               \
    FIELD(X, 42, LIST, nodes, ANY, node_answer)                                                    \
    FIELD(X, 43, BYTES, router, ANY)                                                               \
    FIELD(X, 44, U32, age_ms, ANY)                                                                 \
    FIELD(X, 45, BYTES, map, ANY)                                                                  \
    FIELD(X, 46, U32, task, ANY)                                                                   \
    FIELD(X, 47, BYTES, schema, ANY)                                                               \
    FIELD(X, 48, U32, schema_number, ANY)                                                          \
    FIELD(X, 49, U32, rules, ANY)                                                                  \
    FIELD(X, 50, BYTES, counter, ANY)                                                              \
    FIELD(X, 51, S64, balance, ANY)                                                                \
    FIELD(X, 52, BYTES, whole_map, ANY)                                                            \
    FIELD(X, 53, STRINGS, notes, ANY)                                                              \
    FIELD(X, 54, BYTES, effect, ANY)                                                               \
    FIELD(X, 55, BYTES, step_event, ANY)                                                           \
    FIELD(X, 56, BYTES, built_in_events, ANY)                                                      \
    FIELD(X, 61, U32, doubts, ANY)                                                                 \
    FIELD(X, 62, BYTES, coupon, ANY)
/* clang-format on */

#endif
