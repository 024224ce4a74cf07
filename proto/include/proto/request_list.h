/* One row for each request.
 *
 * X(name, wire number, name in logs, role, task kind, command, check, answer, audit, flags, fields)
 *
 * role       the role that a key needs (trust.h). EXPORT needs ADMIN because it returns all data of
 *            all members; UNWATCH, because it also ends the watches of others. A forced LINK needs
 *            ADMIN as well, and a TOP with fields is an export (request_judged_as). A LIST of a job
 *            needs WRITER.
 * task kind  the router's handler (router/core/router.c)
 * command    the command that the shards get from a gather
 * check      validates the fields (proto/request_check.c)
 * answer     enum request_answer: decides what the request costs, and how many people it has read
 * audit      enum request_audit: its line in the audit log
 * flags      enum request_flag. A missing one grants nothing
 * fields     the decoder drops all others, except deadline_ms, source and permissions. With
 *            F(stale_ok), any replica may answer.
 *
 * Rows are in the order of their numbers, and a number is never reused. */
#ifndef PROTO_REQUEST_LIST_H
#define PROTO_REQUEST_LIST_H

enum request_answer {
    REQUEST_ANSWER_OTHER,
    REQUEST_ANSWER_PERSON,      /* the data of one person, or NOT_FOUND */
    REQUEST_ANSWER_CLEAR_VALUE, /* an unmasked identity: withheld if the audit log fails */
    REQUEST_ANSWER_COUNT,       /* one number, unless it is explained */
    REQUEST_ANSWER_MEMBERS,     /* `limit` One-IDs */
    REQUEST_ANSWER_ROWS,        /* `limit` members; with `fields` the request is an export */
    REQUEST_ANSWER_REFUSALS,    /* `limit` refused identities */
    REQUEST_ANSWER_GROUPS,      /* members by value: a small group counts as a person */
    REQUEST_ANSWER_REPORT,      /* the router joins all groups, whatever the limit */
    REQUEST_ANSWER_DAYS,        /* figures for `limit` days */
    REQUEST_ANSWER_TRANSITIONS  /* of a watch, so the request may wait */
};

enum request_audit {
    REQUEST_AUDIT_NO_LINE, /* a read still counts in its key's summary */
    REQUEST_AUDIT_ACTION,  /* a line without a subject. The lines below name ... */
    REQUEST_AUDIT_SEGMENT, /* `name`, which the check must validate */
    REQUEST_AUDIT_TRAIT,   /* likewise */
    REQUEST_AUDIT_PERSON,  /* `profile`, with the reason and the ticket */
    REQUEST_AUDIT_MESSAGE, /* the message id of a link, likewise */
    REQUEST_AUDIT_NAMESPACE,
    REQUEST_AUDIT_RULES,
    REQUEST_AUDIT_AUTOMATION,
    REQUEST_AUDIT_CAMPAIGN,
    REQUEST_AUDIT_MODEL,
    REQUEST_AUDIT_IMPORT,
    REQUEST_AUDIT_ENTRY, /* of the directory */
    REQUEST_AUDIT_TABLE, /* `name` */
    REQUEST_AUDIT_TASK   /* the node task in `change` */
};

enum request_flag {
    REQUEST_IS_OPEN = 1 << 0,           /* restricted keys may send it (router/permit) */
    REQUEST_IS_ABOUT_CLUSTER = 1 << 1,  /* says nothing about people, so reads are not counted */
    REQUEST_IS_POINT = 1 << 2,          /* about one person: cheap in a key's budget */
    REQUEST_IS_PARSED = 1 << 3,         /* a POINT whose text costs as much as a query's */
    REQUEST_IS_UNCUT = 1 << 4,          /* a key's rate does not lower its `limit` */
    REQUEST_IS_QUERY = 1 << 5,          /* among the queries in the router's status */
    REQUEST_IS_WITHOUT_MAP = 1 << 6,    /* a router without a cluster map answers it too */
    REQUEST_IS_PERSON_CHANGE = 1 << 7,  /* an operator's change of a person */
    REQUEST_IS_ALL_OR_NOTHING = 1 << 8, /* fails if an identity is refused */
    REQUEST_IS_SCOPED = 1 << 14,        /* callers with a scope may send it: it applies that */
    REQUEST_IS_OF_DIRECTORY = 1 << 20,  /* only for admins and gateways */
    REQUEST_IS_ADJUSTMENT = 1 << 21,    /* only for gateways (router/core/adjustments.h) */
    REQUEST_IS_ENROLMENT = 1 << 25,     /* only the audit log learns whom it has met */
    REQUEST_IS_OF_HOLDER = 1 << 26,     /* only for gateways, which run the campaigns */
    /* For gathers: */
    REQUEST_IS_OF_CAMPAIGNS = 1 << 27, /* implies ON_CATALOGUE and AT_SHARD_0 */
    REQUEST_IS_OF_MODELS = 1 << 28,    /* likewise */
    REQUEST_IS_ON_CATALOGUE = 1 << 9,  /* starts by fetching the catalogue from shard 0 */
    REQUEST_IS_OF_TRAITS = 1 << 10,    /* `name` is a computed trait, and no saved segment */
    REQUEST_IS_HELD_LIST = 1 << 11,    /* pages through a listing that the shards hold */
    REQUEST_IS_OF_REPLICA = 1 << 12,   /* goes only to `shard`, about `node` */
    REQUEST_IS_AT_SHARD_0 = 1 << 13    /* goes only to shard 0 */
};

/* clang-format off */
#define REQUEST_TYPE_LIST(X)                                                                       \
    X(INGEST, 1, "ingest", WRITER, SAGAS, 0, check_ingest,                                         \
      OTHER, NO_LINE, IS(OPEN) IS(SCOPED) IS(POINT), F(event) F(fields))                           \
    X(RESOLVE, 2, "resolve", READER, SAGAS, 0, check_resolve,                                      \
      PERSON, NO_LINE, IS(OPEN) IS(SCOPED) IS(POINT), F(ns) F(value) F(stale_ok))                  \
    X(PROFILE, 3, "profile", READER, SAGAS, 0, check_profile,                                      \
      PERSON, NO_LINE, IS(OPEN) IS(SCOPED) IS(POINT),                                              \
      F(ns) F(value) F(profile) F(aspect) F(ids) F(stale_ok))                                      \
    X(COUNT, 4, "count", READER, GATHERS, COMMAND_COUNT, check_query,                              \
      COUNT, NO_LINE, IS(OPEN) IS(SCOPED) IS(QUERY), F(expr) F(explain) F(stale_ok))               \
    X(LIST, 5, "list", READER, GATHERS, COMMAND_LIST, check_page,                                  \
      MEMBERS, NO_LINE, IS(OPEN) IS(SCOPED) IS(QUERY) IS(HELD_LIST),                               \
      F(expr) F(cursor) F(limit) F(stale_ok) F(change))                                            \
    X(BREAKDOWN, 6, "breakdown", READER, GATHERS, COMMAND_BREAKDOWN, check_breakdown,              \
      GROUPS, NO_LINE, IS(OPEN) IS(SCOPED) IS(QUERY), F(expr) F(by) F(by2) F(limit) F(stale_ok))   \
    X(STATS, 7, "stats", READER, GATHERS, COMMAND_STATS, check_nothing,                            \
      OTHER, NO_LINE, IS(ABOUT_CLUSTER), )                                                         \
    X(REFUSED, 8, "refused", READER, GATHERS, COMMAND_REFUSED, check_refused,                      \
      REFUSALS, NO_LINE, , F(cursor) F(limit) F(ids))                                              \
    X(STATUS, 9, "status", READER, STATUS_POLLS, 0, check_nothing,                                 \
      OTHER, NO_LINE, IS(ABOUT_CLUSTER) IS(WITHOUT_MAP), )                                         \
    X(CHECK, 10, "check", READER, GATHERS, COMMAND_CHECK, check_nothing,                           \
      OTHER, NO_LINE, , F(asked_ms))                                                               \
    X(SEGMENT_DEFINE, 11, "segment_define", ADMIN, GATHERS, COMMAND_SEGMENT_DEFINE, check_define,  \
      OTHER, SEGMENT, IS(ON_CATALOGUE), F(name) F(expr) F(fingerprint))                            \
    X(SEGMENT_DROP, 12, "segment_drop", ADMIN, GATHERS, COMMAND_SEGMENT_DROP, check_name,          \
      OTHER, SEGMENT, IS(ON_CATALOGUE), F(name) F(fingerprint))                                    \
    X(SEGMENTS, 13, "segments", READER, GATHERS, COMMAND_SEGMENTS, check_segments,                 \
      OTHER, NO_LINE, IS(OPEN) IS(SCOPED) IS(ON_CATALOGUE), F(name))                               \
    X(REFRESH, 14, "refresh", READER, GATHERS, COMMAND_REFRESH, check_nothing,                     \
      OTHER, NO_LINE, IS(OPEN) IS(SCOPED), )                                                       \
    X(OVERLAP, 15, "overlap", READER, GATHERS, COMMAND_OVERLAP, check_overlap,                     \
      OTHER, NO_LINE, IS(OPEN) IS(SCOPED) IS(QUERY), F(exprs) F(stale_ok))                         \
    X(EXPORT, 16, "export", ADMIN, GATHERS, COMMAND_ROWS, check_export,                            \
      ROWS, ACTION, IS(OPEN) IS(SCOPED) IS(HELD_LIST),                                             \
      F(expr) F(fields) F(cursor) F(limit) F(stale_ok) F(change))                                  \
    X(WATCH, 17, "watch", READER, WATCH_BATCHES, 0, check_watch,                                   \
      TRANSITIONS, NO_LINE, IS(OPEN), F(name) F(cursor) F(limit) F(wait_ms))                       \
    X(UNWATCH, 18, "unwatch", ADMIN, WATCH_BATCHES, 0, check_name,                                 \
      OTHER, SEGMENT, , F(name))                                                                   \
    X(LEAD, 19, "lead", ADMIN, GATHERS, COMMAND_LEAD, check_node,                                  \
      OTHER, ACTION, IS(OF_REPLICA), F(shard) F(node))                                             \
    X(NODES, 20, "nodes", READER, MAP_REQUESTS, 0, check_nothing,                                  \
      OTHER, NO_LINE, IS(ABOUT_CLUSTER), F(stale_ok) F(gateway) F(release) F(exposed) \
      F(valid_from_ms) F(valid_until_ms))             \
    X(NODE_TASK, 21, "node_task", ADMIN, MAP_REQUESTS, 0, check_change,                            \
      OTHER, TASK, , F(change))                                                                    \
    X(SCHEMA, 22, "schema", READER, GATHERS, COMMAND_SEGMENTS, check_nothing,                      \
      OTHER, NO_LINE, IS(ABOUT_CLUSTER) IS(ON_CATALOGUE), )                                        \
    X(SCHEMA_APPLY, 23, "schema_apply", ADMIN, GATHERS, COMMAND_SCHEMA, check_schema,              \
      OTHER, ACTION, IS(ON_CATALOGUE), F(change) F(replaces) F(convert))                           \
    X(RESYNC, 24, "resync", ADMIN, GATHERS, COMMAND_RESYNC, check_node,                            \
      OTHER, ACTION, IS(OF_REPLICA), F(shard) F(node))                                             \
    X(UNLINK, 25, "unlink", WRITER, SAGAS, 0, check_unlink,                                        \
      OTHER, PERSON, IS(POINT) IS(PERSON_CHANGE),                                                  \
      F(profile) F(epoch) F(fingerprint) F(ids) F(reason) F(ticket))                               \
    X(FREE, 26, "free", WRITER, SAGAS, 0, check_free,                                              \
      OTHER, PERSON, IS(POINT) IS(PERSON_CHANGE),                                                  \
      F(profile) F(epoch) F(fingerprint) F(ids) F(reason) F(ticket))                               \
    X(ERASE, 27, "erase", ADMIN, SAGAS, 0, check_erase,                                            \
      OTHER, PERSON, IS(POINT) IS(PERSON_CHANGE),                                                  \
      F(profile) F(epoch) F(fingerprint) F(forever) F(reason) F(ticket))                           \
    X(LINK, 28, "link", WRITER, SAGAS, 0, check_link,                                              \
      OTHER, MESSAGE, IS(POINT) IS(PERSON_CHANGE) IS(ALL_OR_NOTHING),                              \
      F(ids) F(fingerprint) F(force) F(reason) F(ticket))                                          \
    X(PING, 29, "ping", READER, GATHERS, COMMAND_PING, check_nothing,                              \
      OTHER, NO_LINE, IS(OPEN) IS(SCOPED) IS(ABOUT_CLUSTER), F(gateway) F(release) F(exposed)      \
      F(valid_from_ms) F(valid_until_ms))                                                          \
    X(BOOKMARKS, 30, "bookmarks", READER, GATHERS, COMMAND_BOOKMARKS, check_bookmarks,             \
      OTHER, NO_LINE, IS(ABOUT_CLUSTER) IS(AT_SHARD_0), F(name))                                   \
    X(BOOKMARK_SET, 31, "bookmark_set", WRITER, GATHERS, COMMAND_BOOKMARK_SET, check_bookmark,     \
      OTHER, NO_LINE, IS(ABOUT_CLUSTER) IS(AT_SHARD_0), F(name) F(change) F(replaces) F(rules))    \
    X(UPGRADE, 32, "upgrade", ADMIN, STATUS_POLLS, COMMAND_RULES, check_rules,                     \
      OTHER, RULES, IS(ON_CATALOGUE), F(rules))                                                    \
    X(HISTORY, 33, "history", READER, SAGAS, 0, check_history,                                     \
      PERSON, NO_LINE, IS(OPEN) IS(SCOPED) IS(POINT) IS(UNCUT),                                    \
      F(ns) F(value) F(profile) F(events) F(excluded) F(with_last) F(cursor) F(limit) F(stale_ok)) \
    X(IGNORED, 34, "ignored", READER, LISTING, COMMAND_IGNORED, check_source,                      \
      OTHER, NO_LINE, IS(ABOUT_CLUSTER) IS(AT_SHARD_0), F(name))                                   \
    X(IGNORED_ADD, 35, "ignored_add", WRITER, LISTING, COMMAND_IGNORED_ADD, check_report,          \
      OTHER, NO_LINE, IS(OPEN) IS(ABOUT_CLUSTER) IS(AT_SHARD_0), F(change))                        \
    X(IGNORED_CLEAR, 36, "ignored_clear", ADMIN, LISTING, COMMAND_IGNORED_CLEAR, check_source,     \
      OTHER, ACTION, IS(AT_SHARD_0), F(name))                                                      \
    X(LINK_HASHES, 37, "link_hashes", WRITER, SAGAS, 0, check_resolve,                             \
      OTHER, NO_LINE, IS(POINT), F(ns) F(value))                                                   \
    X(MEND, 38, "mend", ADMIN, CROSS_CHECKS, 0, check_nothing,                                     \
      OTHER, ACTION, , F(cursor))                                                                  \
    X(TRAIT_DEFINE, 39, "trait_define", ADMIN, GATHERS, COMMAND_TRAIT_DEFINE, check_trait_define,  \
      OTHER, TRAIT, IS(ON_CATALOGUE) IS(OF_TRAITS), F(name) F(expr) F(fingerprint))                \
    X(TRAIT_DROP, 40, "trait_drop", ADMIN, GATHERS, COMMAND_TRAIT_DROP, check_trait_name,          \
      OTHER, TRAIT, IS(ON_CATALOGUE) IS(OF_TRAITS), F(name) F(fingerprint))                        \
    X(TRAITS, 41, "traits", READER, GATHERS, COMMAND_SEGMENTS, check_traits,                       \
      OTHER, NO_LINE, IS(OPEN) IS(SCOPED) IS(ON_CATALOGUE) IS(OF_TRAITS), F(name))                 \
    X(REPORT, 42, "report", READER, GATHERS, COMMAND_REPORT, check_figures,                        \
      REPORT, NO_LINE, IS(OPEN) IS(SCOPED) IS(QUERY) IS(UNCUT),                                    \
      F(expr) F(change) F(limit) F(stale_ok))                                                      \
    X(TOP, 43, "top", READER, GATHERS, COMMAND_TOP, check_top,                                     \
      ROWS, NO_LINE, IS(OPEN) IS(SCOPED) IS(QUERY) IS(UNCUT),                                      \
      F(expr) F(change) F(fields) F(limit) F(stale_ok))                                            \
    X(WATCH_FIELDS, 44, "watch_fields", READER, WATCH_BATCHES, 0, check_watch_fields,              \
      TRANSITIONS, NO_LINE, IS(OPEN), F(fields) F(cursor) F(limit) F(wait_ms))                     \
    X(UNWATCH_FIELDS, 45, "unwatch_fields", ADMIN, WATCH_BATCHES, 0, check_watch_fields,           \
      OTHER, ACTION, , F(fields))                                                                  \
    X(SIDEBAR, 46, "sidebar", READER, SAGAS, 0, check_sidebar,                                     \
      PERSON, NO_LINE, IS(OPEN) IS(SCOPED) IS(POINT) IS(PARSED),                                   \
      F(ns) F(value) F(profile) F(fields) F(name) F(cursor) F(stale_ok))                           \
    X(SIZES, 47, "sizes", READER, GATHERS, COMMAND_SIZES, check_segments,                          \
      DAYS, NO_LINE, IS(OPEN) IS(ON_CATALOGUE) IS(UNCUT) IS(AT_SHARD_0), F(name) F(limit))         \
    X(ACTIVITY, 50, "activity", READER, GATHERS, COMMAND_ACTIVITY, check_nothing,                  \
      DAYS, NO_LINE, IS(OPEN) IS(ON_CATALOGUE) IS(UNCUT) IS(AT_SHARD_0), F(limit))                 \
    X(REVEAL, 53, "reveal", WRITER, SAGAS, 0, check_resolve,                                       \
      CLEAR_VALUE, NAMESPACE, IS(SCOPED) IS(POINT), F(ns) F(value))                                \
    X(SCHEMA_HISTORY, 54, "schema_history", READER, GATHERS, COMMAND_SCHEMA_HISTORY, check_nothing,\
      OTHER, NO_LINE, IS(ABOUT_CLUSTER) IS(ON_CATALOGUE) IS(AT_SHARD_0), )                         \
    X(IMPORT_BEGIN, 55, "import_begin", WRITER, IMPORTS, 0, check_import_begin,                    \
      OTHER, IMPORT, IS(OPEN), F(fingerprint) F(change))                                           \
    X(IMPORT_END, 56, "import_end", WRITER, IMPORTS, 0, check_import_end,                          \
      OTHER, IMPORT, IS(OPEN), F(import) F(change))                                                \
    X(IMPORTS, 57, "imports", READER, IMPORTS, 0, check_imports,                                   \
      OTHER, NO_LINE, IS(OPEN) IS(ABOUT_CLUSTER), F(import))                                       \
    X(UNDO_PREVIEW, 58, "undo_preview", ADMIN, IMPORTS, 0, check_preview_of_undo,                  \
      OTHER, IMPORT, , F(import) F(rules) F(cursor))                                               \
    X(UNDO, 59, "undo", ADMIN, GATHERS, COMMAND_IMPORT_UNDO, check_import_end,                     \
      OTHER, IMPORT, IS(ON_CATALOGUE), F(import) F(change))                                        \
    X(UNDO_PROGRESS, 60, "undo_progress", READER, IMPORTS, 0, check_import,                        \
      OTHER, NO_LINE, IS(ABOUT_CLUSTER), F(import))                                                \
    X(WATCH_CONSENTING, 61, "watch_consenting", READER, WATCH_BATCHES, 0, check_watch_consenting,  \
      TRANSITIONS, NO_LINE, , F(name) F(by) F(cursor) F(limit) F(wait_ms))                         \
    X(EVENT_REPORT, 62, "event_report", READER, GATHERS, COMMAND_REPORT, check_figures,            \
      REPORT, NO_LINE, IS(OPEN) IS(SCOPED) IS(QUERY) IS(UNCUT),                                    \
      F(expr) F(change) F(limit) F(stale_ok))                                                      \
    X(AUTOMATION_DEFINE, 63, "automation_define", ADMIN, GATHERS, COMMAND_AUTOMATION,              \
      check_automation_text, OTHER, AUTOMATION, IS(ON_CATALOGUE),                                  \
      F(name) F(change) F(fingerprint))                                                            \
    X(AUTOMATION_DROP, 64, "automation_drop", ADMIN, GATHERS, COMMAND_AUTOMATION,                  \
      check_automation, OTHER, AUTOMATION, IS(ON_CATALOGUE), F(name) F(fingerprint))               \
    X(AUTOMATION_PAUSE, 65, "automation_pause", WRITER, GATHERS, COMMAND_AUTOMATION,               \
      check_automation_pause, OTHER, AUTOMATION, IS(ON_CATALOGUE), F(name) F(change))              \
    X(AUTOMATION_RESUME, 66, "automation_resume", ADMIN, GATHERS, COMMAND_AUTOMATION,              \
      check_automation_resume, OTHER, AUTOMATION, IS(ON_CATALOGUE),                                \
      F(name) F(change) F(fingerprint))                                                            \
    X(AUTOMATION_CHECK, 67, "automation_check", WRITER, GATHERS, COMMAND_SEGMENTS,                 \
      check_automation_text, OTHER, NO_LINE, IS(ON_CATALOGUE), F(name) F(change) F(reason))        \
    X(AUTOMATIONS, 68, "automations", READER, GATHERS, COMMAND_SEGMENTS,                           \
      check_automations, OTHER, NO_LINE, IS(ABOUT_CLUSTER) IS(ON_CATALOGUE), F(name))              \
    X(AUTOMATION_BEGIN, 69, "automation_begin", WRITER, GATHERS, COMMAND_AUTOMATION,               \
      check_automation, OTHER, AUTOMATION, IS(ON_CATALOGUE), F(name) F(fingerprint))               \
    X(ALLOWANCE_RESERVE, 70, "allowance_reserve", READER, GATHERS, COMMAND_ALLOWANCE_RESERVE,      \
      check_reservation, OTHER, NO_LINE,                                                           \
      IS(OPEN) IS(ABOUT_CLUSTER) IS(ON_CATALOGUE) IS(AT_SHARD_0), F(name) F(change))               \
    X(ALLOWANCES, 71, "allowances", READER, GATHERS, COMMAND_ALLOWANCES, check_holder,             \
      OTHER, NO_LINE, IS(OPEN) IS(ABOUT_CLUSTER) IS(ON_CATALOGUE) IS(AT_SHARD_0), F(name))         \
    X(DIRECTORY, 73, "directory", READER, GATHERS, COMMAND_DIRECTORY, check_directory, OTHER,      \
      NO_LINE, IS(ABOUT_CLUSTER) IS(ON_CATALOGUE) IS(AT_SHARD_0) IS(OF_DIRECTORY), F(change))      \
    X(DIRECTORY_SET, 74, "directory_set", ADMIN, GATHERS, COMMAND_DIRECTORY_SET, check_entry,      \
      OTHER, ENTRY, IS(ON_CATALOGUE) IS(AT_SHARD_0) IS(OF_DIRECTORY), F(change))                   \
    X(DIRECTORY_PASSWORD, 75, "directory_password", WRITER, GATHERS, COMMAND_DIRECTORY_SET,        \
      check_entry, OTHER, ENTRY, IS(ON_CATALOGUE) IS(AT_SHARD_0) IS(OF_DIRECTORY), F(change))      \
    X(DIRECTORY_RESUME, 76, "directory_resume", ADMIN, GATHERS, COMMAND_DIRECTORY_RESUME,          \
      check_nothing, OTHER, ACTION, IS(ON_CATALOGUE) IS(AT_SHARD_0) IS(OF_DIRECTORY), )            \
    X(AUDIT_LINES, 77, "audit_lines", ADMIN, AUDIT_LINES, 0, check_nothing,                        \
      OTHER, ACTION, IS(WITHOUT_MAP), F(fingerprint))                                              \
    X(ADJUST_TRIAL, 78, "adjust_trial", WRITER, SAGAS, 0, check_adjust,                            \
      OTHER, NO_LINE, IS(OPEN) IS(SCOPED) IS(POINT) IS(ADJUSTMENT), F(event) F(reason) F(ticket)   \
      F(ns) F(value))                                                                              \
    X(ADJUST, 79, "adjust", WRITER, SAGAS, 0, check_adjust,                                        \
      OTHER, PERSON, IS(OPEN) IS(SCOPED) IS(POINT) IS(ADJUSTMENT), F(event) F(reason) F(ticket)    \
      F(ns) F(value))                                                                              \
    X(SEARCH, 80, "search", READER, GATHERS, COMMAND_SEARCH, check_search,                         \
      OTHER, NO_LINE, IS(OPEN) IS(SCOPED) IS(QUERY), F(exprs))                                     \
    X(ENROL, 82, "enrol", WRITER, SAGAS, 0, check_ingest,                                          \
      OTHER, NAMESPACE, IS(SCOPED) IS(POINT) IS(ENROLMENT), F(event))                              \
    X(ENROL_TRIAL, 96, "enrol_trial", WRITER, SAGAS, 0, check_ingest,                              \
      OTHER, NAMESPACE, IS(SCOPED) IS(POINT) IS(ENROLMENT), F(event))                              \
    X(EXPORT_MORE, 97, "export_more", ADMIN, AUDIT_LINES, 0, check_page,                           \
      OTHER, ACTION, IS(OPEN) IS(SCOPED), F(expr) F(change))                                       \
    X(JOB_END, 98, "job_end", WRITER, AUDIT_LINES, 0, check_job,                                   \
      OTHER, ACTION, IS(OPEN) IS(SCOPED), F(change))                                               \
    X(AUDIT_PEOPLE, 99, "audit_people", ADMIN, AUDIT_LINES, 0, check_job,                          \
      OTHER, ACTION, IS(WITHOUT_MAP), F(change))                                                   \
    X(ROW_HOLDS, 100, "row_holds", WRITER, ROW_HOLDS, 0, check_row_holds,                          \
      OTHER, NO_LINE, IS(POINT), F(change))                                                        \
    X(STATEMENT_ROWS, 104, "statement_rows", READER, SAGAS, 0, check_statement_rows,               \
      PERSON, NO_LINE, IS(OPEN) IS(SCOPED) IS(POINT), F(profile) F(name))                          \
    X(COUPON_KINDS, 105, "coupon_kinds", READER, KIND_REQUESTS, 0, check_coupon_kinds,             \
      OTHER, NO_LINE, IS(OPEN) IS(ABOUT_CLUSTER), F(change))                                       \
    X(COUPON_DEFINE, 106, "coupon_define", ADMIN, KIND_REQUESTS, 0, check_coupon_define,           \
      OTHER, ENTRY, , F(name) F(change))                                                           \
    X(COUPON_END, 107, "coupon_end", ADMIN, KIND_REQUESTS, 0, check_coupon_name,                   \
      OTHER, ENTRY, , F(name) F(fingerprint))                                                      \
    X(BOOKED_ROWS, 108, "booked_rows", READER, SAGAS, 0, check_statement_rows,                     \
      PERSON, NO_LINE, IS(OPEN) IS(SCOPED) IS(POINT), F(profile) F(name))                          \
    X(TABLE_WRITE, 109, "table_write", WRITER, TABLE_REQUESTS, 0, check_table_write,               \
      OTHER, TABLE, IS(OPEN), F(name) F(change))                                                   \
    X(TABLE_READ, 110, "table_read", READER, TABLE_REQUESTS, 0, check_table_read,                  \
      OTHER, NO_LINE, IS(OPEN) IS(SCOPED) IS(ABOUT_CLUSTER), F(name) F(change))                    \
    X(TABLES, 111, "tables", READER, TABLE_REQUESTS, 0, check_nothing,                             \
      OTHER, NO_LINE, IS(OPEN) IS(SCOPED) IS(ABOUT_CLUSTER), )                                     \
    X(CAMPAIGNS, 112, "campaigns", READER, GATHERS, COMMAND_CAMPAIGNS, check_campaigns,            \
      OTHER, NO_LINE, IS(OPEN) IS(SCOPED) IS(ABOUT_CLUSTER) IS(OF_CAMPAIGNS), F(change))           \
    X(CAMPAIGN_DEFINE, 113, "campaign_define", ADMIN, GATHERS, COMMAND_CAMPAIGN_SET,               \
      check_campaign, OTHER, CAMPAIGN, IS(OPEN) IS(SCOPED) IS(OF_CAMPAIGNS), F(name) F(change))    \
    X(CAMPAIGN_CHECK, 114, "campaign_check", WRITER, GATHERS, COMMAND_CAMPAIGN_SET,                \
      check_campaign, OTHER, NO_LINE, IS(OPEN) IS(SCOPED) IS(OF_CAMPAIGNS), F(name) F(change))     \
    X(CAMPAIGN_PAUSE, 115, "campaign_pause", WRITER, GATHERS, COMMAND_CAMPAIGN_SET,                \
      check_campaign, OTHER, CAMPAIGN, IS(OPEN) IS(SCOPED) IS(OF_CAMPAIGNS), F(name) F(change))    \
    X(CAMPAIGN_RESUME, 116, "campaign_resume", ADMIN, GATHERS, COMMAND_CAMPAIGN_SET,               \
      check_campaign, OTHER, CAMPAIGN, IS(OPEN) IS(SCOPED) IS(OF_CAMPAIGNS), F(name) F(change))    \
    X(CAMPAIGN_END, 117, "campaign_end", ADMIN, GATHERS, COMMAND_CAMPAIGN_SET,                     \
      check_campaign, OTHER, CAMPAIGN, IS(OPEN) IS(SCOPED) IS(OF_CAMPAIGNS), F(name) F(change))    \
    X(CAMPAIGN_DROP, 118, "campaign_drop", ADMIN, GATHERS, COMMAND_CAMPAIGN_SET,                   \
      check_campaign, OTHER, CAMPAIGN, IS(OPEN) IS(SCOPED) IS(OF_CAMPAIGNS), F(name) F(change))    \
    X(CAMPAIGN_START, 119, "campaign_start", WRITER, GATHERS, COMMAND_CAMPAIGN_SET,                \
      check_campaign, OTHER, CAMPAIGN, IS(OF_HOLDER) IS(OF_CAMPAIGNS), F(name) F(change))          \
    X(CAMPAIGN_FINISH, 120, "campaign_finish", WRITER, GATHERS, COMMAND_CAMPAIGN_SET,              \
      check_campaign, OTHER, CAMPAIGN, IS(OF_HOLDER) IS(OF_CAMPAIGNS), F(name) F(change))          \
    X(CAMPAIGN_NOTE, 121, "campaign_note", WRITER, GATHERS, COMMAND_CAMPAIGN_SET,                  \
      check_campaign, OTHER, NO_LINE, IS(OF_HOLDER) IS(OF_CAMPAIGNS), F(name) F(change))           \
    X(AUTOMATION_END, 122, "automation_end", ADMIN, GATHERS, COMMAND_CAMPAIGN_SET,                 \
      check_campaign, OTHER, AUTOMATION, IS(OF_CAMPAIGNS), F(name) F(change) F(fingerprint))       \
    X(SENT_ROWS, 123, "sent_rows", WRITER, SENT_ROWS, 0, check_sent_rows,                          \
      OTHER, NO_LINE, IS(POINT), F(change))                                                        \
    X(MODELS, 124, "models", READER, GATHERS, COMMAND_MODELS, check_models,                        \
      OTHER, NO_LINE, IS(OPEN) IS(SCOPED) IS(ABOUT_CLUSTER) IS(OF_MODELS), F(name))                \
    X(MODEL_DEFINE, 125, "model_define", ADMIN, GATHERS, COMMAND_MODEL_SET, check_model,           \
      OTHER, MODEL, IS(OF_MODELS), F(name) F(change) F(fingerprint))                               \
    X(MODEL_DELETE, 126, "model_delete", ADMIN, GATHERS, COMMAND_MODEL_SET, check_model,           \
      OTHER, MODEL, IS(OF_MODELS), F(name) F(fingerprint))                                         \
    X(MODEL_ACCEPT, 127, "model_accept", ADMIN, GATHERS, COMMAND_MODEL_SET, check_model,           \
      OTHER, MODEL, IS(OF_MODELS), F(name) F(change))                                              \
    X(MODEL_DUE, 128, "model_due", ADMIN, GATHERS, COMMAND_MODEL_SET, check_model,                 \
      OTHER, MODEL, IS(OF_MODELS), F(name))                                                        \
    X(MODEL_BEGIN, 129, "model_begin", ADMIN, GATHERS, COMMAND_MODEL_SET, check_model,             \
      OTHER, MODEL, IS(OF_MODELS), F(name) F(change))                                              \
    X(MODEL_PROGRESS, 130, "model_progress", WRITER, GATHERS, COMMAND_MODEL_SET, check_model,      \
      OTHER, NO_LINE, IS(OF_MODELS), F(name) F(change))                                            \
    X(MODEL_FINISH, 131, "model_finish", ADMIN, GATHERS, COMMAND_MODEL_SET, check_model,           \
      OTHER, MODEL, IS(OF_MODELS), F(name) F(change))                                              \
    X(LOOK_UP_ORDERS, 132, "look_up_orders", WRITER, MOVES, 0, check_look_up,                      \
      OTHER, NO_LINE, IS(POINT), F(change))                                                        \
    X(AUDIT_ACCESS, 133, "audit_access", READER, AUDIT_LINES, 0, check_job, OTHER, NO_LINE,        \
      IS(OPEN) IS(SCOPED) IS(ABOUT_CLUSTER) IS(WITHOUT_MAP) IS(OF_DIRECTORY), F(change))
/* clang-format on */

#endif
