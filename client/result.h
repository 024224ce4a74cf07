/* Results. The library fills one while it is the only owner; after that it is immutable.
 *
 * No function here returns NULL: without memory they return a static ONEID_ERR_NOMEM. */
#ifndef CLIENT_RESULT_H
#define CLIENT_RESULT_H

#include "builder.h"

#include <oneid/admin.h>
#include <oneid/automations.h>
#include <oneid/coupon_kinds.h>
#include <oneid/consent.h>
#include <oneid/directory.h>
#include <oneid/history.h>
#include <oneid/imports.h>
#include <oneid/people.h>
#include <oneid/report.h>
#include <oneid/segments.h>
#include <oneid/sidebar.h>
#include <oneid/tables.h>

/* One bit for each accessor. */
enum result_part {
    PART_OUTCOME = 1 << 0,
    PART_EVENT = 1 << 1,
    PART_PROFILE = 1 << 2,
    PART_STATEMENT = 1 << 3,
    PART_TOTALS = 1 << 4,
    PART_PLAN = 1 << 5,
    PART_GROUPS = 1 << 6,
    PART_COMBOS = 1 << 7,
    PART_MEMBERS = 1 << 8,
    PART_ROWS = 1 << 9,
    PART_CATALOGUE = 1 << 10,
    PART_SCHEMA = 1 << 11,
    PART_TRANSITIONS = 1 << 12,
    PART_GRAPH = 1 << 13,
    PART_WHY = 1 << 14,
    PART_PREVIEW = 1 << 15,
    PART_RECEIPT = 1 << 16,
    PART_REFUSED_LINKS = 1 << 17,
    PART_FIGURES = 1 << 18,
    PART_FINDINGS = 1 << 19,
    PART_REPORTS = 1 << 20,
    PART_MAP = 1 << 21,
    PART_BOOKMARKS = 1 << 22,
    PART_HISTORY = 1 << 23,
    PART_SIDEBAR = 1 << 30,
    PART_IGNORED = 1 << 24,
    PART_MENDS = 1 << 25,
    PART_COMPUTED = 1 << 26,
    PART_SCHEMA_HISTORY = 1 << 27,
    PART_TABLE = 1 << 28,
    PART_IMPORTS = 1 << 29
};
/* An enum has no room for these. */
#define PART_CONSENTS (UINT64_C(1) << 31)
#define PART_AUTOMATIONS (UINT64_C(1) << 32)
#define PART_CAMPAIGNS (UINT64_C(1) << 33)
#define PART_COUPON_KINDS (UINT64_C(1) << 34)
#define PART_MODELS (UINT64_C(1) << 35)
#define PART_ENTRIES (UINT64_C(1) << 36)
#define PART_MATCHES (UINT64_C(1) << 38)
#define PART_ALLOWANCES (UINT64_C(1) << 40)
#define PART_AUDIT_LINES (UINT64_C(1) << 44)
#define PART_HELD_ROWS (UINT64_C(1) << 45)
#define PART_SENT_ROWS (UINT64_C(1) << 46)
#define PART_STATEMENT_ROWS (UINT64_C(1) << 50)
#define PART_TABLE_SIZES (UINT64_C(1) << 52)
#define PART_TABLE_WRITTEN (UINT64_C(1) << 53)
#define PART_TABLE_PAGE (UINT64_C(1) << 54)
#define PART_TABLE_ROWS (UINT64_C(1) << 55)
#define PART_ORDER_OUTCOMES (UINT64_C(1) << 56)

/* An ingest's event, decoded on demand. */
struct decoded_event {
    struct oneid_event event;
    struct builder memory;
};
/* Accepts NULL. */
void decoded_event_free(struct decoded_event *d);

struct oneid_result {
    _Atomic size_t references;
    uint64_t parts; /* the valid members of the union */
    const char *text, *cursor;
    uint64_t one_id;
    enum oneid_code code;
    uint32_t age_ms;
    bool is_partial;
    bool was_resent, has_lost_copy; /* see client/routes.h */
    const char **notes;
    size_t n_notes;
    struct builder memory; /* of all that the result points to */
    union {
        struct {
            struct oneid_outcome outcome;
            struct bytes request;                  /* encoded */
            struct decoded_event *_Atomic decoded; /* set once, by the first reader */
        } ingest;
        const struct oneid_profile *profile;
        struct oneid_statement statement;
        struct oneid_consents consents;
        struct oneid_history_page history;
        struct oneid_sidebar sidebar;
        struct {
            struct oneid_totals totals;
            union {
                struct oneid_plan plan;
                struct oneid_groups groups;
                struct oneid_combos combos;
                struct oneid_members members;
                struct oneid_rows rows;
                struct {
                    struct oneid_table table;
                    const char *const *heads; /* NULL: the table's names */
                    size_t n_small_groups, n_keys_without_row;
                };
            };
        } query;
        struct {
            struct oneid_catalogue catalogue;
            struct oneid_schema schema;
        } saved;
        struct {
            struct oneid_transitions transitions;
            struct oneid_transition *elements; /* behind its pointers */
        } watch;
        struct {
            const struct oneid_graph *graph;
            union {
                struct oneid_why why;
                struct oneid_preview preview;
            };
        } person;
        struct oneid_receipt *receipt;
        struct oneid_refused_links refused_links;
        struct {
            struct oneid_figures figures;
            const struct oneid_findings *findings;
        } stats;
        struct oneid_computed_traits computed;
        struct oneid_schema_history schema_history;
        struct oneid_allowances allowances;
        struct oneid_matches matches;
        struct oneid_automations automations;
        const void *campaigns; /* an Oneid__V1__CampaignPage */
        const void *models;    /* an Oneid__V1__ModelPage */
        struct oneid_bookmarks bookmarks;
        struct oneid_entries entries;
        struct {
            struct oneid_coupon_kinds list;
            const void *page; /* an Oneid__V1__CouponKindPage */
        } coupon_kinds;
        struct {
            const void *message; /* the answer, as protobuf-c has unpacked it */
            struct oneid_table_written written;
            struct oneid_table_rows rows;
        } tables;
        struct oneid_ignored_list ignored;
        struct oneid_mends mends;
        struct oneid_audit_lines audit_lines;
        struct oneid_str held_rows, order_outcomes, sent_rows, statement_rows;
        struct {
            const struct oneid_imports *list;         /* either this ... */
            const struct oneid_undo_preview *preview; /* ... or this is NULL */
        } imports;
        struct oneid_reports reports;
        struct {
            const struct oneid_map *map;
            uint32_t task;
        } nodes;
    };
    _Alignas(ARENA_ALIGN) char room[]; /* lent to `memory` */
};

/* The result of one kind of request. */
struct result_type {
    uint64_t parts;
    /* Fills these parts from a successful answer; with PART_OUTCOME also from a refusal. The result
     * must not point into `r` or `scratch`. ERR_NOMEM; any other error: the answer is malformed. */
    enum error_code (*read)(struct oneid_result *out, const struct response *r,
                            struct arena *scratch);
};

/* Of each change of the catalogue. */
extern const struct result_type RESULT_CATALOGUE;

/* `type` NULL: the result has no parts. `request` is the encoded request. Resets `scratch`. */
struct oneid_result *result_of_answer(const struct result_type *type, const struct response *r,
                                      struct bytes request, struct arena *scratch);
/* Copies the text. */
struct oneid_result *result_of_error(enum oneid_code code, const char *text);
struct oneid_result *result_out_of_memory(void);

/* These take `r`, and return it or its replacement. Texts are static. */

/* Replaces it with an error. */
struct oneid_result *result_fail(struct oneid_result *r, enum oneid_code code, const char *text);
/* Replaces its text if it has this code, which is not ONEID_ERR_NOMEM. */
struct oneid_result *result_explain(struct oneid_result *r, enum oneid_code code, const char *text);
/* Replaces it with ONEID_ERR_NOMEM if its builder has failed. */
struct oneid_result *result_finish(struct oneid_result *r);

static inline bool result_has(const struct oneid_result *r, uint64_t part)
{
    return r && (r->parts & part);
}

/* For the two atomic fields, which change behind the application's const pointers. */
static inline struct oneid_result *result_unconst(const struct oneid_result *r)
{
    return (struct oneid_result *)(uintptr_t)r;
}

#endif
