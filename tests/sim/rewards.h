/* The earning rules of the event `sale`, and the points that they give by
 * docs/reference/earning.md. Like sale.h, it shares no code with the machine. */
#ifndef SIM_REWARDS_H
#define SIM_REWARDS_H

#include "sale.h"

enum { REWARDS_SILVER_COINS = 40, REWARDS_TEXT_MAX = 2600 };

uint32_t rewards_pending_days(enum sale_counter c);
/* Writes the YAML list of the rules. Each edition, from 1, has more than the one before. */
void rewards_print(char out[REWARDS_TEXT_MAX], uint32_t edition);
/* A version's points by its edition and stamp, on what is `left` of a sale of that day. */
int64_t rewards_points(const struct sale *version, enum sale_counter c, int32_t day,
                       const struct sale_state *left);
enum sale_birthday rewards_birthday(int32_t born, int32_t day);

struct rewards_date {
    char text[12];
};
struct rewards_date rewards_date_of(int32_t day);

#endif
