/* The definitions of predictions and recommenders, and the limits and words of models.proto. */
#ifndef PROTO_MODEL_H
#define PROTO_MODEL_H

#include <oneid/v1/models.pb-c.h>
#include <proto/generated.h>

#define PREDICTION_VERDICT(name) ONEID__V1__PREDICTION_VERDICT__PREDICTION_VERDICT_##name
#define PREDICTION_REFUSAL(name) ONEID__V1__PREDICTION_REFUSAL__PREDICTION_REFUSAL_##name
#define BLEND_VERDICT(name) ONEID__V1__BLEND_VERDICT__BLEND_VERDICT_##name
#define LIST_ONLY(name) ONEID__V1__LIST_ONLY__LIST_ONLY_##name

enum {
    MODEL_PREDICTIONS_MAX = 100,
    MODEL_RECOMMENDERS_MAX = 20,
    MODEL_LISTS_MAX = 200, /* of all recommenders */
    MODEL_MEASURES_MAX = 12,
    MODEL_WITHIN_DAYS_MIN = 7,
    MODEL_WITHIN_DAYS_MAX = 180,
    MODEL_REPORTS_MAX = 12,
    MODEL_CHANGE_MAX = 64 << 10, /* bytes of a definition, or of a run's result */
    MODEL_MOVED_MAX = 10,        /* percentage points; see Model.waiting */
    MODEL_LEASE_MS = 30000,
    MODEL_RETRY_MS = 3600000,   /* after a failure */
    MODEL_PREDICTION_DAYS = 30, /* between two trainings */
    MODEL_RECOMMENDER_DAYS = 7,
};

/* The computed trait of a prediction without weights. Nobody has a value. */
#define MODEL_UNTRAINED_TRAIT "case false: chance(0)"

struct catalogue;

/* Reads `text` into `prediction` or `recommender`, in `arena`. ERR_INVALID has the position. */
enum error_code model_parse(Oneid__V1__ModelChange *c, struct arena *arena, struct error *err);
/* ERR_INVALID: it is no name for a model or a list. */
enum error_code model_check_name(const char *name, struct error *err);
/* Sets and returns ERR_NOT_FOUND. */
enum error_code model_not_found(struct error *err);
/* Does the definition fit the schema and the computed traits? The error names the key. */
enum error_code model_check(const Oneid__V1__Model *m, const struct catalogue *c,
                            struct error *err);
/* Do the weights of one definition answer the question of the other? Both are of one kind. */
bool model_has_same_meaning(const Oneid__V1__Model *a, const Oneid__V1__Model *b);
/* The version of its definition, as in proto/versions.h. `m` may be NULL. */
uint64_t model_version(const Oneid__V1__Model *m);
/* NULL: the model is no recommender, or has no such list. */
const Oneid__V1__RecommenderList *model_find_list(const Oneid__V1__Model *m, const char *name);

#endif
