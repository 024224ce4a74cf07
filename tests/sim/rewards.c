#include "rewards.h"

#include "sim.h"

#include <time.h>

enum { ALWAYS = SALE_DAYS_BACK + 5, PERCENT = 100 };
enum basis { OF_AMOUNT, OF_LINES, FIXED }; /* only lines of kind 1 earn */
enum occasion { ANY, ON_DAYS, ON_WEEKDAYS, IF_TRUE, IF_FALSE };
enum { STEP_SLACK = 50 }; /* millionths that a full step may lack */

static const struct rule {
    enum sale_counter counter;
    enum basis basis;
    int percent;
    int32_t from, until; /* days before the run; until 0: no end */
    bool needs_silver;
    enum sale_birthday birthday;
    uint32_t edition; /* the first that has it */
    /* These need the plan's `has_bonuses`. */
    int per;
    enum occasion occasion;
} RULES[] = {
    {COINS, OF_AMOUNT, 50, .from = 25},
    {COINS, OF_AMOUNT, 25, .from = 10, .until = 3},
    {COINS, FIXED, 100, .from = ALWAYS},
    {MILES, OF_LINES, 130, .from = 20},
    {MILES, FIXED, 500, .from = ALWAYS},
    {COINS, OF_AMOUNT, 75, .from = ALWAYS, .needs_silver = true},
    {COINS, FIXED, 2000, .from = ALWAYS, .birthday = SALE_IN_MONTH},
    {MILES, FIXED, 700, .from = ALWAYS, .birthday = SALE_ON_DAY},
    {COINS, OF_AMOUNT, 200, .from = ALWAYS, .per = 30},
    {MILES, OF_LINES, 100, .from = ALWAYS, .per = 7},
    {COINS, OF_AMOUNT, 15, .from = ALWAYS, .occasion = ON_DAYS},
    {MILES, FIXED, 300, .from = ALWAYS, .occasion = ON_WEEKDAYS},
    {COINS, FIXED, 200, .from = ALWAYS, .occasion = IF_TRUE},
    {COINS, FIXED, 900, .from = ALWAYS, .occasion = IF_FALSE},
    {COINS, OF_AMOUNT, 11, .from = ALWAYS, .edition = 2},
    {MILES, OF_AMOUNT, 13, .from = ALWAYS, .edition = 2},
    {COINS, FIXED, 300, .from = ALWAYS, .edition = 3},
    {MILES, OF_AMOUNT, 17, .from = ALWAYS, .edition = 3},
    {COINS, OF_AMOUNT, 19, .from = ALWAYS, .edition = 4},
    {MILES, FIXED, 200, .from = ALWAYS, .edition = 4},
};
enum { N_RULES = sizeof RULES / sizeof *RULES };

uint32_t rewards_pending_days(enum sale_counter c)
{
    return c == COINS ? 6 : 3;
}

static struct tm calendar_of(int32_t day)
{
    time_t seconds = (time_t)day * (MSEC_PER_DAY / 1000);
    struct tm t;

    (void)gmtime_r(&seconds, &t);
    return t;
}

struct rewards_date rewards_date_of(int32_t day)
{
    struct tm t = calendar_of(day);
    struct rewards_date date;

    (void)strftime(date.text, sizeof date.text, "%F", &t);
    return date;
}

enum sale_birthday rewards_birthday(int32_t born, int32_t day)
{
    struct tm a = calendar_of(born), b = calendar_of(day);

    if (a.tm_mon != b.tm_mon)
        return SALE_ANY_DAY;
    return a.tm_mday == b.tm_mday ? SALE_ON_DAY : SALE_IN_MONTH;
}

/* The model has no stamp without a level, which `if` makes. So no schema has both kinds of rule. */
static bool is_in_schema(const struct rule *r, uint32_t edition)
{
    const struct plan *p = &the_world.plan;

    return r->edition <= edition && (p->has_bonuses || !(r->per || r->occasion)) &&
           (p->rates_people ? r->occasion < IF_TRUE : !r->needs_silver && !r->birthday);
}

void rewards_print(char out[REWARDS_TEXT_MAX], uint32_t edition)
{
    static const char *const BASES[] = {"of: amount, ", "of: line.amount, where: \"kind = k1\", ",
                                        ""};
    static const char *const OCCASIONS[] = {"", ", days: [5, 10, 15, 20, 25, 30]",
                                            ", weekdays: [sun, mon, tue]", ", if: not tag(nobody)",
                                            ", if: tag(nobody)"};
    static const char *const BIRTHDAYS[] = {"", ", birthday: {of: birth, in: month}",
                                            ", birthday: {of: birth, in: day}"};
    size_t n = 0;

    for (const struct rule *r = RULES; r < RULES + N_RULES; r++) {
        if (!is_in_schema(r, edition))
            continue;
        char per[24] = "";
        if (r->per)
            (void)snprintf(per, sizeof per, "per: %d, ", r->per);
        struct rewards_date from = rewards_date_of(FIRST_DAY - r->from);
        struct rewards_date until = rewards_date_of(FIRST_DAY - r->until);
        n += (size_t)snprintf(
            out + n, REWARDS_TEXT_MAX - n, "%s{counter: %s, %s%s%s: %g, from: %s%s%s%s%s%s}",
            n ? ", " : "[", shop_counter(r->counter), BASES[r->basis], per,
            r->per || r->basis == FIXED ? "gives" : "rate", (double)r->percent / PERCENT, from.text,
            r->until ? ", until: " : "", r->until ? until.text : "",
            r->needs_silver ? ", level: [silver]" : "", BIRTHDAYS[r->birthday],
            OCCASIONS[r->occasion]);
    }
    (void)snprintf(out + n, REWARDS_TEXT_MAX - n, "]");
}

static bool applies(const struct rule *r, const struct sale *version, int32_t day)
{
    return (is_in_schema(r, version->edition) ||
            (r->edition > 0 && r->edition <= version->kept_editions[r->counter])) &&
           r->occasion != IF_FALSE && (r->occasion != IF_TRUE || version->key) &&
           (r->occasion != ON_DAYS || calendar_of(day).tm_mday % 5 == 0) &&
           (r->occasion != ON_WEEKDAYS || calendar_of(day).tm_wday <= 2) &&
           day >= FIRST_DAY - r->from && (!r->until || day <= FIRST_DAY - r->until) &&
           (!r->needs_silver || (version->stamp.counts && version->stamp.is_silver)) &&
           version->stamp.birthday >= r->birthday;
}

/* Kept lines earn by the terms that they came with, and the line of an exchange by its own. */
static int64_t earning_lines(const struct rule *r, const struct sale *version, int32_t day,
                             const struct sale_state *left)
{
    const struct sale *lender = version->lender ? version->lender : version;
    const bool is_of_own_day = version->lender && sale_is_dated(lender);
    const bool own_earn =
        !lender->says.earned[r->counter] &&
        applies(r, lender, is_of_own_day ? (int32_t)(lender->ts / MSEC_PER_DAY) : day);
    int64_t sum = 0;

    for (uint32_t sku = 0; sku < SALE_SKUS; sku++) {
        if (sale_kind_of_sku(sku) == 1 &&
            (sku == SALE_SKU_OF_EXCHANGES ? applies(r, version, day) : own_earn))
            sum += left->lines[sku].amount * SALE_UNIT;
    }
    return sum;
}

int64_t rewards_points(const struct sale *version, enum sale_counter c, int32_t day,
                       const struct sale_state *left)
{
    int64_t goods = sale_goods(left), sum = 0;

    for (const struct rule *r = RULES; r < RULES + N_RULES; r++) {
        if (r->counter != c || (r->basis != OF_LINES && !applies(r, version, day)))
            continue;
        int64_t units = r->basis == FIXED ? SALE_UNIT : goods;
        if (r->basis == OF_LINES) {
            const int64_t lines = earning_lines(r, version, day, left);
            units = lines < goods ? lines : goods;
        }
        if (r->per)
            units = (units + STEP_SLACK) / (r->per * SALE_UNIT) * SALE_UNIT;
        sum += units * r->percent;
    }
    return sum / (PERCENT * SALE_UNIT);
}
