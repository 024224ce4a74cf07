/* Shared code of the measuring clients: a clock, a file of lines in memory, and latencies. Any
 * error ends the program.
 *
 * Every client prints one JSON object a line to standard output. */
#ifndef BENCH_COMMON_H
#define BENCH_COMMON_H

#include <stddef.h>
#include <stdint.h>

enum { PEER_LINE_MAX = 4096 }; /* of an event, with its line end */

/* Seconds of a monotonic clock. */
double now_s(void);

/* Prints the error and exits with status 1. */
_Noreturn void die(const char *format, ...) __attribute__((format(printf, 1, 2)));

/* Like malloc and friends; the program exits when out of memory. */
void *need(void *memory);

/* Parses an integer of at least `min`, or exits with an error that names `what`. */
long number_of(const char *text, long min, const char *what);

/* The lines of a file, NUL-terminated in one block; "-" is standard input. */
struct lines {
    char *block;
    char **line;
    size_t n;
};
void lines_read(struct lines *l, const char *path);
void lines_free(struct lines *l);

/* Cuts the text at the first tab and returns the rest. Exits if the line has no tab. */
char *after_tab(char *text);

/* Latencies in microseconds, all kept. */
struct latencies {
    float *us;
    size_t n, room;
    size_t untimed; /* answers outside the measured time, such as those of a warm-up */
};
void latencies_add(struct latencies *l, double seconds);
/* Sorts them and prints {"ops_s":…,"p50_us":…,"p99_us":…,"n":…,"missed":…}. `n` includes the
 * untimed answers, because it divides the CPU time of the whole run. */
void latencies_print(struct latencies *l, double seconds, uint64_t missed);
void latencies_free(struct latencies *l);

/* {"lines":…,"applied":…,"seconds":…} of an ingest. */
void ingest_print(uint64_t lines, uint64_t applied, double seconds);

/* The answer to a question and how long each repetition took. A name or a group of letters, digits
 * and _ - . is all that is ever printed; anything else ends the program. */
void answer_begin(const char *name);
void answer_count(int64_t count);
/* A group of a breakdown: call answer_groups once before, answer_groups_end once after. */
void answer_groups(void);
void answer_group(const char *group, size_t len, int64_t count);
void answer_groups_end(void);
void answer_end(const double *seconds, size_t n);

#endif
