/* The preview of a template. Without a person, it also checks a new template against the cluster.
 * It never waits; its owner does:
 *
 *     read the lists of specimen_lists(&s);
 *     while (!specimen_is_over(&s))
 *         specimen_take(&s, result of specimen_ask(&s, client));
 */
#ifndef REVIEW_SPECIMEN_H
#define REVIEW_SPECIMEN_H

#include <review/wording.h>

/* The owner sets the first members, and keeps what they point to. */
struct specimen {
    struct arena *arena;
    struct message_template template;
    const struct cluster_config *config;
    const struct oneid_identity *id; /* the person; NULL: by One-ID */
    uint64_t one_id;                 /* 0: nobody */
    const char *kind;                /* of the coupon; NULL: the person's newest */
    int32_t day;                     /* on which that kind is given; 0: today */
    struct bytes labels;             /* the directory's entry; may be empty */

    enum oneid_code code; /* not ONEID_OK: it has failed with `error` */
    struct error error;
    struct wording wording;
    const char *currency; /* NULL: the schema names none */

    /* Private. */
    enum { SPECIMEN_SCHEMA, SPECIMEN_MEASURE, SPECIMEN_KIND, SPECIMEN_PERSON, SPECIMEN_OVER } stage;
    struct recommend_fields lists;
    size_t n_checked; /* measures */
    const struct oneid_sidebar_coupon *example;
};

/* The recommended lists that the template names. Without a person they are a stranger's. */
struct recommend_fields *specimen_lists(struct specimen *s);
bool specimen_is_over(const struct specimen *s);
struct oneid_call *specimen_ask(struct specimen *s, struct oneid_client *client);
/* Borrows the result, also a failed one. */
void specimen_take(struct specimen *s, const struct oneid_result *result);
/* In place of specimen_take for the person's sidebar, if the owner masks it. */
void specimen_take_person(struct specimen *s, const struct oneid_sidebar *person);
/* Of one that has succeeded. */
void specimen_emit(struct emit *e, const struct specimen *s);

#endif
