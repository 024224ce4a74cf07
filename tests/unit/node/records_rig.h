/* A world whose orders have keys, history and lines, and a short way to write its events. */
#ifndef TESTS_RECORDS_RIG_H
#define TESTS_RECORDS_RIG_H

#include "saga_rig.h"

/* It is 2026-11-10, points last for two months, and a book's blocks take two or three orders. */
int records_setup(void **state);
int records_setup_with(void **state, uint32_t rules);
/* With another cluster file. */
int records_setup_from(void **state, const char *yaml, uint32_t rules);

/* "WHO... NAME=VALUE... | FIELD=VALUE... | LINE'S FIELD=VALUE... | ...". The names are id (of the
 * message), ago (days), event, spend, paid, keeps, city, counters, the set likes (-likes removes,
 * !likes replaces) and the identity mail (!mail is current). `updated=N` is N minutes after the
 * year 2026 began. Digits are an integer, and a~b is a list. A refusal by the router has its text.
 */
struct saga_answer send_event(struct world *w, const char *fmt, ...)
    __attribute__((format(printf, 2, 3)));
/* The same event, for race_sagas. */
struct saga_start event_start(struct world *w, const char *fmt, ...)
    __attribute__((format(printf, 2, 3)));
/* The same before a router has prepared it. Keeps and changes `text`. */
struct event_message read_event(struct world *w, char *text);
#define SEND(...) assert_int_equal(send_event(w, __VA_ARGS__).code, ERR_OK)
#define assert_summary(person, text) assert_string_equal(summary(w, person), text)
/* The parts that the last event had left out. */
extern uint32_t records_ignored;
/* Events get the form that they have in a log of these rules. */
extern uint32_t records_rules;

/* "COUNT orders of AMOUNT, AGO to AGO days ago, POINTS points", or "no orders, POINTS points". */
const char *summary(struct world *w, unsigned person);
/* "LAST DAY:AMOUNT ...", and "MESSAGE ID:AMOUNT, ...". */
const char *lots(struct world *w, unsigned person);
const char *entries(struct world *w, unsigned person);
void unlink_people(struct world *w, unsigned stays, unsigned leaves);
/* Lets the days pass, with their rounds of expiry. */
void pass_days(struct world *w, int days);

#endif
