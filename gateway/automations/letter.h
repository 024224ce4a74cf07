/* A step's post to one person, from the read until the answer. */
#ifndef AUTOMATIONS_LETTER_H
#define AUTOMATIONS_LETTER_H

#include <push/receiver.h>
#include <review/wording.h>

#include <jansson.h>

struct letter {
    const char *obstacle; /* why it cannot be sent, such as "no_id"; else NULL */
    /* The same, if the coupon that the template names had been given. */
    const char *obstacle_with_coupon;
    const char *fault; /* a code, if the obstacle is no fault of this person's; else NULL */
    uint32_t parts;    /* as the provider bills them; 1 if the text is unknown */
    int64_t cost;      /* of all parts, in millionths of the currency */
    char id[RECEIVER_ID_SIZE];
    const char *to;
    struct arena arena; /* has the texts */
    struct provider_param params[AUTOMATION_PARAMS_MAX];
    struct provider_message message;
    struct buf body; /* for the brand's own receiver */
    struct post *post;
    struct sending *sending;
};

/* Puts the step's fields after the `n` others, and returns the total. `s` may be NULL. `a` is that
 * of the letter's case. */
size_t letter_add_fields(const struct automation *a, const struct automation_step *s,
                         struct arena *arena, const char **fields, size_t n);
/* Keeps only `step`. `key` is that of its record. */
struct letter *letter_new(const struct automation *a, const struct automation_step *step,
                          const char *key, const struct wording_case *c);
/* One of the callbacks runs, perhaps at once: the second for a provider. */
void letter_send(struct letter *l, const struct receiver *to, post_cb posted, verdict_cb judged,
                 void *ctx);
/* `cuts`: its callback has not run. Accepts NULL. */
void letter_free(struct letter *l, bool cuts);

#endif
