/* The difference between the means of two random groups, with a 95 % interval. No I/O.
 *
 * Revenue is zero for most people and has a long tail, and a control group is small. The usual
 * interval of Welch is then too narrow, because a small sample mostly lacks the tail. So a group
 * borrows the relative spread of its buyers from the other, each mean gets an interval on the log
 * scale, and the two are combined by recovering their variances (MOVER). */
#ifndef REVIEW_UPLIFT_H
#define REVIEW_UPLIFT_H

enum { UPLIFT_PEOPLE_MIN = 30, UPLIFT_BUYERS_MIN = 10 }; /* in each group */

struct uplift_sample {
    double people;
    double buyers;       /* people whose value is not zero */
    double sum, squares; /* of their values */
};

enum uplift_verdict { UPLIFT_TOO_SMALL, UPLIFT_UNCLEAR, UPLIFT_MORE, UPLIFT_LESS };

struct uplift {
    double done, control; /* means; NAN: the group is empty */
    double difference;
    double low, high; /* NAN with UPLIFT_TOO_SMALL */
    enum uplift_verdict verdict;
};

struct uplift uplift_estimate(const struct uplift_sample *done,
                              const struct uplift_sample *control);

#endif
