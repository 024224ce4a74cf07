/* The level and the cards of a view, under a schema with `level_rules`. */
#ifndef PROFILES_LEVEL_H
#define PROFILES_LEVEL_H

#include "grant_facts.h"

struct level_account {
    struct level_course course;
    int32_t cards[LEVELS_CARDS_MAX]; /* their last days, LEVEL_NEVER or LEVEL_NO_END */
};
/* These two are for the day of the log. */
void level_account_of(struct machine *m, struct bytes view, struct level_account *out);
struct level_term level_of_view(struct machine *m, struct bytes view);

struct level_then {
    name_id level; /* 0: none */
    name_id cards[LEVELS_CARDS_MAX];
    size_t n_cards;
};
/* The level and the cards just before an order, under any schema. The caller takes later additions
 * out of `view`; later grants may stay. `s` is the machine's schema, perhaps with former steps. */
struct level_then level_before(struct machine *m, const struct schema *s, struct bytes view,
                               struct level_time at);

/* Tells the index how the level and the cards of `p->view` differ from those of `p->shown`. */
void level_emit(struct machine *m, const struct profile *p);
/* Joins the views of two people who merge, under any schema. The better given level stays, so this
 * may write their fragments. */
struct bytes level_merged_view(struct machine *m, const struct profile *a, const struct profile *b);

#endif
