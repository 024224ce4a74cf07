/* The meaning of an order's status, in the words of shops and marketplaces (docs/csv.md). */
#ifndef FORMATS_CSV_STATUS_H
#define FORMATS_CSV_STATUS_H

#include <formats/csv_event.h>

/* The states of a refund that has been paid, as a mapping lists them. */
#define CSV_REFUNDED "退款成功;已退款;全额退款;已全额退款;同意退款，退款成功;refunded;"

/* Whose status it is. A return is a receipt, so a word for a finished sale says that it was made.
 */
enum csv_subject { CSV_OF_ORDER, CSV_OF_REFUND, CSV_OF_RETURN, CSV_OF_EXCHANGE };
enum { CSV_SUBJECTS = CSV_OF_EXCHANGE + 1 };

/* `words`: those that cancel, separated by semicolons; "*": any text; "": the usual ones. */
struct csv_reading csv_status_read(const char *words, struct bytes text, enum csv_subject subject);
bool csv_status_is_named(const char *words, struct bytes text);
/* Is it only a part of one of the words? */
bool csv_status_is_unclear(const char *words, struct bytes text);

/* csv_status_words.c. `has_own_words`: the mapping names the statuses that cancel, so it is enough
 * that this one is understood and does not. */
struct csv_reading csv_status_look_up(struct bytes text, enum csv_subject subject,
                                      bool has_own_words);

#endif
