#include <review/uplift.h>

#include <assert.h>
#include <math.h>
#include <stdbool.h>

static const double Z_95 = 1.959964;
/* The other group weighs as at most so many buyers, so a large group keeps its own spread. */
static const double BORROWED_MAX = 500;

static double mean_of(const struct uplift_sample *s)
{
    return s->people > 0 ? s->sum / s->people : (double)NAN;
}

static bool is_enough(const struct uplift_sample *s)
{
    return s->people >= UPLIFT_PEOPLE_MIN && s->buyers >= UPLIFT_BUYERS_MIN && s->sum > 0;
}

/* The buyers' mean square over their squared mean. It does not depend on the size of a basket. */
static double spread_of(const struct uplift_sample *s)
{
    return s->buyers * s->squares / (s->sum * s->sum);
}

/* Half of the interval of the mean's logarithm. */
static double log_margin(const struct uplift_sample *s, const struct uplift_sample *other)
{
    double borrowed = fmin(other->buyers, BORROWED_MAX);
    double spread =
        (s->buyers * spread_of(s) + borrowed * spread_of(other)) / (s->buyers + borrowed);
    return Z_95 * sqrt(fmax(0, spread * s->people / s->buyers - 1) / (s->people - 1));
}

struct uplift uplift_estimate(const struct uplift_sample *done, const struct uplift_sample *control)
{
    struct uplift u = {.done = mean_of(done), .control = mean_of(control), .low = NAN, .high = NAN};
    u.difference = u.done - u.control;
    if (!is_enough(done) || !is_enough(control))
        return u;
    double d = log_margin(done, control), c = log_margin(control, done);
    if (d + c < 1e-6) /* all have the same value, which says nothing about chance */
        return u;
    u.low = u.difference - hypot(u.done * expm1(-d), u.control * expm1(c));
    u.high = u.difference + hypot(u.done * expm1(d), u.control * expm1(-c));
    assert(u.low <= u.high);
    u.verdict = u.low > 0 ? UPLIFT_MORE : u.high < 0 ? UPLIFT_LESS : UPLIFT_UNCLEAR;
    return u;
}
