/* Shared by the files that prepare an event. */
#ifndef PREPARE_PREPARING_H
#define PREPARE_PREPARING_H

#include <base/text.h>
#include <cluster/gift.h>
#include <prepare/prepare.h>
#include <proto/records.h>

/* The version of an event with history or lines, while it is being made. */
struct drafted_version {
    struct version v;
    struct bytes key_name;   /* of the last part of the key */
    struct bytes earn_again; /* the value of that mark; empty: it has none */
    bool has_stray_exchange; /* its `exchange` is only an undeclared field */
    struct record_counter counters[RECORD_COUNTERS_MAX];
    size_t n_counters;
    struct buf gifts; /* of its earning rules; version_finish frees it */
};

/* An event being prepared. */
struct preparing {
    const struct event_message *event;
    const struct prepare_rules *rules;
    const struct schema *schema;
    const struct schema_event *declared; /* NULL: the event has no name, or an unknown one */
    struct arena *arena;
    msec_t ts;
    int32_t day;
    int32_t last_day; /* of the points in `counters`; 0: by their rule */
    int64_t moment;   /* of its traits and tags (proto/facts.h) */
    struct facts_builder builder;
    struct buf bookings;
    uint32_t n_bookings;
    struct drafted_version *version; /* NULL: it needs none */
    struct bytes key;                /* of its record; empty: none */
    bool is_whole;                   /* it is no void and no refund */
    bool is_vital;                   /* the part that was just refused cannot be left out */
    bool is_priced;                  /* it has its own amount, so it needs none from its lines */
    bool is_incomplete;              /* a figure of the event itself was left out */
    bool has_lost_behaviour;
    uint32_t n_ignored;
    struct error *err;
};

/* --- prepare.c --- */

/* Adds to a counter. `is_in_spend`: the event has it in `spend`. */
enum error_code prepare_book(struct preparing *r, const struct schema_trait *t, int64_t amount,
                             bool is_in_spend);

/* --- values.c --- */

/* An external name, made safe for messages: names are not personal data, but may hold any byte. */
struct shown {
    char text[48];
};
struct shown prepare_show(struct bytes name);
/* Lists a part as ignored, also under strict rules. */
void prepare_note(struct preparing *r, const char *what);
/* `rc` is the verdict on a part whose loss does no harm. If it is refused, it is left out, unless
 * the rules are strict, or it is vital: without its points or its amount an order would count
 * wrongly, and the corrected message would be a duplicate. The same holds for all parts of an event
 * by One-ID, which has no links to save. */
enum error_code prepare_pass_over(struct preparing *r, enum error_code rc);
/* True: a part that cannot be stored refuses this event. */
bool prepare_refuses_loss(const struct preparing *r);
/* As prepare_pass_over for any other part, where prepare_refuses_loss is false. */
enum error_code prepare_leave_out(struct preparing *r, enum error_code rc);
/* One of the two for a value: a blank one of a declared name is no loss. */
enum error_code prepare_leave_value(struct preparing *r, const struct named_value *v,
                                    enum error_code rc);
/* For a counter or money that cannot be taken. Makes it vital, unless the event may count without
 * it. A refund may not: it would be for everything. */
void prepare_lose_figure(struct preparing *r);
enum error_code prepare_wrong_type(struct preparing *r, const char *where, const char *name,
                                   const char *expected);
/* For a value that value_number refuses. Names the range only if that is the cause. */
enum error_code prepare_no_number(struct preparing *r, const char *where, const char *name,
                                  const struct named_value *v);

bool value_is_text(struct bytes b, size_t max);
/* Null, or a text of spaces. */
bool value_is_blank(const struct named_value *v);
/* Unless the rules are strict, these accept a number written as text, and an integer as a text. */
bool value_number(const struct preparing *r, const struct named_value *v, decimal_t *out);
bool value_whole(const struct preparing *r, const struct named_value *v, int64_t *out);
bool value_text(const struct preparing *r, const struct named_value *v, struct bytes *out);
/* A label is a tag, an element or an enum's value. People count by it, so it is trimmed. */
bool value_is_label(struct bytes b, size_t max);
bool value_label(const struct preparing *r, const struct named_value *v, struct bytes *out);
/* In the arena; NULL data: no memory. */
struct bytes value_digits(const struct preparing *r, int64_t v);

/* --- lists.c: sets, tags and current identities --- */

enum error_code lists_add_elements(struct preparing *r, const struct schema_trait *t,
                                   const struct named_value *v);
void lists_clear(struct preparing *r, const struct schema_trait *t);
/* All that is not in `traits`. */
enum error_code lists_add_changes(struct preparing *r);

/* --- cells.c --- */

/* For a row of a list: adds a FACT_SAID for each cell, and marks the links as undated. Call it once
 * the identities and all other facts are there. */
void cells_add(struct preparing *r, struct saga_ingest *out);

/* --- consent.c --- */

/* For an event that has any. */
enum error_code consent_add_statements(struct preparing *r);
/* The last step. A record's version with other statements gets another scope, so it is no copy. */
enum error_code consent_finish(const struct preparing *r, struct saga_ingest *out);

/* --- time.c --- */

/* True if `ts` is from the client's clock, not from the application. */
bool prepare_is_stamped(const struct event_message *e);
/* A time as an application writes it. `name` begins the error's text. */
enum error_code prepare_moment(const char *name, struct bytes text,
                               const struct prepare_rules *rules, msec_t *out, struct error *err);
/* When the event was sent, in microseconds of the cluster's time. */
int64_t prepare_sent(const struct event_message *e, const struct prepare_rules *rules);

/* --- behaviour.c --- */

/* The fields and lines of the event. Money is in the currency that they were sent in. */
struct event_values {
    struct record_values fields;
    struct record_values *lines;
    size_t n_lines;
    struct bytes currency; /* empty: none was named */
    decimal_t rate;
    bool sums_lines;  /* `amount` was not sent */
    uint32_t derived; /* bit i: the i-th declared field is an enum of the greatest line */
};
/* Sets `behaviour` and `record`; for a record also `message_id` and `scope`. */
enum error_code prepare_behaviour(struct preparing *r, struct saga_ingest *out);

/* --- earning.c --- */

/* For a record: appends its terms, and adds their counters to its version. */
enum error_code prepare_terms(struct preparing *r, const struct event_values *values,
                              struct buf *out);
/* For a plain event: books its points. */
enum error_code prepare_earned(struct preparing *r, const struct event_values *values);

/* --- coupons.c --- */

/* Marks each booking that spends a coupon whose condition the event fails. `values` NULL: the
 * message has no event. */
void prepare_judge_coupons(struct preparing *r, const struct event_values *values);

/* --- gifts.c --- */

/* Sets `gifts`, for an event that has any. */
enum error_code prepare_gifts(struct preparing *r, struct saga_ingest *out);
/* The error for a coupon or a grant that the sender's key may not write. */
enum error_code prepare_refuse_barred(struct preparing *r, const char *key);

/* --- issued.c --- */

/* These give a coupon its terms. An event fails for a kind that is unknown or has ended. For a
 * rule, such a kind is only listed as ignored. */
enum error_code issued_complete_gift(struct preparing *r, struct gift *g);
enum error_code issued_complete_rule(struct preparing *r, struct gift *g);
/* For an event with `coupons` and no `coupon_action`. */
enum error_code issued_check_order(struct preparing *r);
/* Appends the `uses` of such an order's version. */
void issued_put_uses(struct preparing *r, const struct event_values *values, struct buf *out);
/* For an event with a `coupon_action`: makes the coupon its record before the facts are prepared,
 * and sets `record` after them. */
enum error_code issued_begin_action(struct preparing *r, const struct saga_ingest *in);
enum error_code issued_finish_action(struct preparing *r, struct saga_ingest *out);

/* --- exchange.c --- */

/* Does a line of the message have a negative number? */
bool prepare_has_leaving_line(const struct preparing *r);
/* Also drops counters of 0, which say nothing in an exchange. */
enum error_code prepare_check_exchange(struct preparing *r, const struct event_values *v);
void prepare_note_mixed_signs(struct preparing *r, const struct event_values *v);

/* --- patch.c --- */

/* For a patch that is no void and no refund: says which parts it keeps, and appends its notes.
 * Returns what its digest must add for the parts that it removes; 0: it removes none. */
uint64_t patch_finish(struct preparing *r, const struct event_values *values, struct buf *notes);

/* --- version.c --- */

/* Reads the key and what the event says about its version. */
enum error_code version_begin(struct preparing *r);
/* Has version_begin read this field? */
bool version_has_read(const struct preparing *r, struct bytes name);
enum error_code version_add_counter(struct preparing *r, const struct schema_trait *t,
                                    int64_t amount, bool is_in_spend);
/* A counter whose amount follows from the terms. The message must not have named it. */
enum error_code version_add_earned(struct preparing *r, const struct schema_trait *t,
                                   size_t *place);
/* Is `v` the null by which an order removes a counter or a spend? */
static inline bool version_removes(const struct preparing *r, const struct named_value *v)
{
    return v->type == VALUE_NULL && r->key.len > 0 && r->is_whole;
}
enum error_code version_finish(struct preparing *r, const struct event_values *values,
                               struct saga_ingest *out);

#endif
