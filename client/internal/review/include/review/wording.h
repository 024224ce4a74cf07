/* The message that a template makes for one person. Sending, previews and dry runs share it, so
 * they cannot differ. No I/O. Results live in the arena, and borrow only from the template. */
#ifndef REVIEW_WORDING_H
#define REVIEW_WORDING_H

#include <recommend/fields.h>
#include <automation/template.h>
#include <cluster/provider.h>
#include <oneid/coupon_kinds.h>
#include <oneid/sidebar.h>

struct json_t;

enum { WORDING_FIELDS_MAX = AUTOMATION_PARAMS_MAX + 1, WORDING_LONG_DATE = 11 };

/* With the last two, the person is skipped. */
enum wording_state {
    WORDING_WHOLE,
    WORDING_CUT,
    WORDING_DEFAULT,
    WORDING_NO_VALUE,
    WORDING_TOO_LONG
};
extern const char *const WORDING_STATES[WORDING_TOO_LONG + 1];

struct wording_case {
    const struct cluster_webhook *channel;
    const struct oneid_sidebar *person; /* read with wording_add_fields; NULL: nobody */
    const struct json_t *labels;        /* may be NULL */
    /* NULL: there is no run. The last order and the newest coupon then stand for those of one. */
    const struct automation *automation;
    uint32_t run;
    const struct oneid_sidebar_coupon *example; /* in place of the person's; may be NULL */
    /* The person's, after wording_add_lists. NULL: a text of ten characters stands for a value. */
    const struct recommend_fields *lists;
    uint32_t order_tag; /* of the run */
};

struct wording_value {
    const char *text; /* as the customer reads it; "": none */
    const char *raw;  /* for the link: whole, and without a label */
    enum wording_state state;
};

struct wording {
    const char *obstacle; /* why the person is skipped; NULL: it can be sent */
    const char *to, *code;
    const char *text; /* with the signature; a missing value keeps its ${NAME} */
    const char *page; /* NULL: no link */
    struct wording_value values[AUTOMATION_PARAMS_MAX];
    uint32_t characters, parts;
    int64_t cost; /* millionths */
};

/* Puts the sidebar's fields for `t` after the `n` others, and returns the total. `a` is that of
 * the case. */
size_t wording_add_fields(const struct message_template *t, const struct automation *a,
                          struct arena *arena, const char **fields, size_t n);
/* Adds the recommended lists that these values name. */
void wording_add_lists(const struct automation_param *params, size_t n, struct recommend_fields *f);
/* Accepts NULL. */
bool wording_names_lists(const struct automation_step *s);
void wording_make(const struct message_template *t, const struct wording_case *c,
                  struct arena *arena, struct wording *out);
/* The most characters that the channel gets of this value; 0: any number. */
uint32_t wording_max(const struct template_value *v, const struct cluster_provider *p);
size_t wording_count_characters(const char *text);
/* The parts of an SMS with so many UTF-16 units. */
uint32_t wording_count_parts(size_t units);

/* A value of `params`, whose dates have their year. A recommended product's is fitted to the
 * provider, as in a template. */
struct wording_value wording_of_param(const struct automation_param *p,
                                      const struct wording_case *c, struct arena *arena);
/* The identity to which a provider sends; "": none. */
const char *wording_address(const struct cluster_webhook *w, const struct oneid_profile *p,
                            struct arena *arena);

bool wording_uses(const struct message_template *t, enum template_source source);
/* A coupon of this kind as it would be given on `day`, or today if that is later, with a number of
 * zeros. */
const struct oneid_sidebar_coupon *wording_example(const struct oneid_coupon_kind *kind,
                                                   int32_t day, struct arena *arena);

/* The coupons that a message may name, for a run that has not taken place. Set the first three
 * members. Pass each kind of wording_gifts_next to wording_gifts_take, then read `field`. */
struct wording_gifts {
    const struct automation *automation;
    const struct automation_step *step;
    const char *starts;                      /* its `at` or `starts`; may be NULL */
    const char *field;                       /* of a sidebar; NULL: it names no coupon */
    const struct oneid_sidebar_coupon *last; /* in the order of the definition */

    /* Private. */
    size_t at;
    const char *arms;
    const struct oneid_sidebar_coupon *examples[AUTOMATION_STEPS_MAX];
};

/* The name of the kind to read; NULL: none is left. */
const char *wording_gifts_next(struct wording_gifts *g);
/* `all` may be NULL or empty. */
void wording_gifts_take(struct wording_gifts *g, const struct oneid_coupon_kinds *all,
                        struct arena *arena);
/* The `example` for the person's variants and branches, by today's data. It lacks `issued` if her
 * way gives no coupon. `person` may be NULL. */
const struct oneid_sidebar_coupon *wording_gifts_choose(const struct wording_gifts *g,
                                                        const struct oneid_sidebar *person);

#endif
