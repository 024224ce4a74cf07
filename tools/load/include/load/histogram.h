/* A log-linear histogram of latencies, after HdrHistogram (G. Tene). With b bits, values below
 * 2^(b+1) are exact. Above that, each power of two has 2^b buckets, so the relative error is below
 * 2^-b. Recording costs a few instructions, and memory is allocated once. Histograms with the same
 * bits merge exactly. One owner, one thread. */
#ifndef LOAD_HISTOGRAM_H
#define LOAD_HISTOGRAM_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

enum {
    HISTOGRAM_TOP_BIT = 40, /* greater values count as 2^40 - 1: 12 days of microseconds */
    HISTOGRAM_DIGITS_MAX = 4
};

struct histogram {
    unsigned bits;
    uint64_t *counts;
    uint64_t n, sum, min, max; /* exact; min and max are 0 while n is 0 */
};

/* The bits needed for 1 to HISTOGRAM_DIGITS_MAX significant decimal digits. */
unsigned histogram_bits_of_digits(unsigned digits);
/* False: no memory. A zeroed struct may be closed. */
bool histogram_open(struct histogram *h, unsigned bits);
void histogram_close(struct histogram *h);
void histogram_reset(struct histogram *h);

size_t histogram_buckets(const struct histogram *h);
unsigned histogram_bucket_of(const struct histogram *h, uint64_t value);
/* The greatest value that falls into the bucket. */
uint64_t histogram_greatest_of(const struct histogram *h, unsigned bucket);

void histogram_record(struct histogram *h, uint64_t value);
/* `to` must not have more bits than `from`. With fewer bits the merge is still exact, because each
 * bucket of `from` lies within one bucket of `to`. */
void histogram_merge(struct histogram *to, const struct histogram *from);
/* The quantile for `share` (0 to 1), rounded up to the end of its bucket but never above `max`; 0
 * if the histogram is empty. */
uint64_t histogram_quantile(const struct histogram *h, double share);
double histogram_mean(const struct histogram *h);
/* The standard deviation, using the middle of each bucket. */
double histogram_deviation(const struct histogram *h);
/* Prints each non-empty bucket as "<its greatest value> <count>\n". */
void histogram_print(const struct histogram *h, FILE *out);
/* The percentile distribution as HdrHistogram's tools print and plot it (.hgrm), microseconds shown
 * as milliseconds. */
void histogram_print_hgrm(const struct histogram *h, FILE *out);

/* The points of the percentile curve, evenly spread over log(1 / (1 - share)). */
struct histogram_step {
    double share;          /* 0 to 1 */
    uint64_t value, below; /* how many values do not exceed it */
};
/* Iterates from the minimum to share 1. Start with a zeroed step; false after the last one. */
bool histogram_next_step(const struct histogram *h, struct histogram_step *step);

#endif
