/* People with awkward values in an index, random texts of measures, and a plain recursive evaluator
 * on segment/value.h. */
#ifndef TESTS_FORMULA_MODEL_H
#define TESTS_FORMULA_MODEL_H

#include "index_rig.h"

#include <base/rng.h>
#include <segment/value.h>

enum { PEOPLE = 640, PERSON_TRAITS = 10, PERSON_ORDERS = 3, COMPUTED_MAX = 12 };

struct person {
    one_id id;
    uint32_t ordinal;
    struct measure_value traits[PERSON_TRAITS]; /* in the schema's order */
    bool is_vip;
    size_t n_orders;
    struct {
        int32_t day;
        int64_t amount;
    } orders[PERSON_ORDERS];
};

struct formula_model {
    struct rig rig;
    struct rng rng;
    int32_t today;
    /* They have tag(known). The first half has ordinary numbers, and fills a piece. The others lie
     * around the end of the first chunk, and some of them have extreme ones. */
    struct person people[PEOPLE];
    struct computed {
        const char *name;
        const struct measure *definition;
    } computed[COMPUTED_MAX];
    size_t n_computed;
};

/* For cmocka's group setup and teardown; *state is a struct formula_model. */
int formula_model_setup(void **state);
int formula_model_teardown(void **state);

/* Parses or fails the test. */
const struct measure *formula_model_parse(struct formula_model *m, const char *text);
void formula_model_define(struct formula_model *m, const char *name, const char *text);
/* Defines the computed traits that random texts use, anew. */
void formula_model_define_random(struct formula_model *m);
/* Texts live in the rig's arena. */
const char *formula_model_text(struct formula_model *m, const char *format, ...)
    __attribute__((format(printf, 2, 3)));
const char *formula_model_random(struct formula_model *m, int depth);
const char *formula_model_random_condition(struct formula_model *m, int depth);

struct measure_value formula_model_value(struct formula_model *m, const struct measure *x,
                                         const struct person *p);

#endif
