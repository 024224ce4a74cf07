/* liboneid: all that a sidebar shows of a person, in one read (docs/reference/sidebar.md). oneid.h
 * has the conventions. */
#ifndef ONEID_SIDEBAR_H
#define ONEID_SIDEBAR_H

#include <oneid/history.h>

#ifdef __cplusplus
extern "C" {
#endif

/* A measure, a condition or a computed trait. */
struct oneid_sidebar_value {
    /* Its name is the field. ONEID_NULL: the person has no value. A date is a text. */
    struct oneid_value value;
    bool is_boolean; /* the integer is 1 or 0 */
    /* If the text is the key of a look-up table's row: that row's name. NULL: there is none. */
    const char *row_name;
};

struct oneid_sidebar_history {
    const char *event; /* NULL: all events */
    const struct oneid_history_page *page;
    const char *cursor; /* for oneid_history with the same event; "": there are no older items */
};

struct oneid_sidebar_note {
    const char *name; /* of the field or the saved segment */
    const char *text; /* NULL: none */
};

/* A coupon with a number. Texts that it lacks are NULL. */
struct oneid_issued_coupon {
    const char *number;
    const char *first_day;  /* "YYYY-MM-DD" */
    const char *state;      /* "unused", "used", "expired" or "taken_back" */
    const char *cause;      /* "order", "step", "claim", "event" or "desk" */
    const char *cause_name; /* the order's key, or the name of the automation or event */
    int64_t issued_ms;
    int64_t used_ms;           /* 0: it is not used */
    const char *order, *shop;  /* of its use */
    const char *title, *gift;  /* of its kind */
    double percent, min_spend; /* likewise; 0: none */
};

/* One issued coupon, with the name of its kind and the amount 1 while it is unused. Or else the
 * units of a counter that have one last day, and can be spent today. */
struct oneid_sidebar_coupon {
    const char *name;
    int64_t amount;
    const char *last_day;                     /* "YYYY-MM-DD"; NULL: they never expire */
    double value;                             /* of each; 0: the schema gives none */
    const struct oneid_issued_coupon *issued; /* NULL: it is a counter */
};

struct oneid_sidebar {
    const struct oneid_profile *profile;             /* all of it, as oneid_get gives it */
    const struct oneid_sidebar_value *const *values; /* in the order of the fields */
    size_t n_values;
    bool has_segments;           /* they were asked for */
    const char *const *segments; /* that the person is in, sorted */
    size_t n_segments;
    const struct oneid_sidebar_history *const *histories;
    size_t n_histories;
    const struct oneid_statement *statement;                /* NULL: it was not asked for */
    const struct oneid_sidebar_note *const *unknown_fields; /* the text is a similar name */
    size_t n_unknown_fields;
    const struct oneid_sidebar_note *const *failed_fields; /* the text is the reason */
    size_t n_failed_fields;
    const struct oneid_sidebar_note *const *failed_segments; /* likewise */
    size_t n_failed_segments;
    bool has_coupons; /* they were asked for */
    const struct oneid_sidebar_coupon *const *coupons;
    size_t n_coupons;
};

/* Reads the person of `id`, or of `one_id` if `id` is NULL. Each of `fields` has one field, or
 * several with commas between them, such as "tier, count(order, 30d), segments, history(order,
 * 10)"; at most 64 in all. A misspelt name is no error, so look at `unknown_fields`.
 * ONEID_ERR_NOT_FOUND. ONEID_ERR_SYNTAX, _INVALID or _DENIED for a measure, with its column. */
ONEID_CALL struct oneid_call *oneid_get_sidebar(struct oneid_client *c,
                                                const struct oneid_identity *id, uint64_t one_id,
                                                const char *const *fields, size_t n_fields,
                                                uint32_t deadline_ms);
ONEID_API const struct oneid_sidebar *oneid_result_sidebar(const struct oneid_result *r);

#ifdef __cplusplus
}
#endif

#endif
