/* The names that people give to columns, in English and Chinese. A name is read as words that say
 * whose value the column has, and what it is: 买家 + 实际 + 支付 + 金额, or billing + phone. */
#ifndef FORMATS_CSV_NAMES_H
#define FORMATS_CSV_NAMES_H

#include <cluster/column_map.h>

enum whose {
    WHOSE_UNSAID,
    WHOSE_OWN, /* the member's, the customer's or the buyer's */
    WHOSE_BILLING,
    WHOSE_RECIPIENT,
    WHOSE_OTHER /* a shop's, a referrer's, ... */
};

struct csv_name {
    char text[COLUMN_NAME_MAX + 1]; /* in lower case, without punctuation and remarks */
    size_t bare;                    /* where it goes on after a word for the person */
    uint64_t ideas;                 /* of all its words; 0: one of them is unknown */
    enum whose whose;
    bool is_in_cents;
    bool is_net; /* its remark speaks of refunds: Total (- Refund) */
};

void csv_name_read(struct bytes text, struct csv_name *out);
/* How well the name stands for `word`: a name of the schema, a role of the mapping, or one of the
 * meanings in csv_names.c. 0: not at all. Of two columns, the one with the higher rank is meant. */
int csv_name_rank(const struct csv_name *n, const char *word);
static inline bool csv_name_means(const struct csv_name *n, const char *word)
{
    return csv_name_rank(n, word) > 0;
}
/* Is it `word` itself, apart from case and punctuation? */
bool csv_name_is(const struct csv_name *n, const char *word);
/* Does it name a change of the counter `word`, such as "points earned"? */
bool csv_name_is_change(const struct csv_name *n, const char *word);
/* Does it name a spend of that counter, such as "points used"? */
bool csv_name_is_spend(const struct csv_name *n, const char *word);
/* The marketplace that uses this name, as a word for its namespace. NULL: it tells of none. */
const char *csv_name_platform(const struct csv_name *n);

#endif
