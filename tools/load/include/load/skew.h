/* The distribution of requests over persons: uniform or skewed. */
#ifndef LOAD_SKEW_H
#define LOAD_SKEW_H

#include <base/error.h>
#include <base/rng.h>

enum skew_kind { SKEW_UNIFORM, SKEW_ZIPF, SKEW_HOTSPOT };

struct skew {
    enum skew_kind kind;
    double theta; /* zipf: rank k is drawn in proportion to 1 / k^theta */
    double hot_persons,
        hot_requests; /* hotspot: this share of the persons gets that of the draws */
};

/* "uniform", "zipf:0.99", "hotspot:0.1/0.9". ERR_USAGE with what was expected. */
enum error_code skew_parse(const char *text, struct skew *out, struct error *err);

/* Draws from a population of n. Zipf by rejection-inversion (W. Hormann, G. Derflinger 1996): exact
 * for every theta and n, no table, less than two tries on average. */
struct sampler {
    struct skew skew;
    uint64_t n;
    uint64_t key;                     /* selects the permutation from ranks to persons */
    double h_first, h_last, shortcut; /* zipf: the integral's bounds; threshold for early
                                       * acceptance */
};

/* The same key, skew and n give the same hot persons. n is at least 1. */
void sampler_init(struct sampler *s, const struct skew *skew, uint64_t n, uint64_t key);
/* Draws a rank below n; 0 is the most frequent. */
uint64_t sampler_rank(const struct sampler *s, struct rng *r);
/* Draws a rank and maps it to a person below n. */
uint64_t sampler_draw(const struct sampler *s, struct rng *r);

#endif
