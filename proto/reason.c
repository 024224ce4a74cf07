#include <proto/reason.h>

#include <base/coded.h>

const char REASON_WORDS[] = "wrong_merge, same_person, number_changed_hands, new_number, "
                            "customer_request, legal, test_data, other";
const char ADJUSTMENT_REASONS[] = "goodwill, missing_order, correction, customer_request, other";
const char TICKET_FORM[] = CODED(
    ticket_form, "up to 24 letters, digits, - and _, with a letter first and at most 10 digits");

static bool is_among(const char *words, struct bytes word)
{
    for (const char *at = words; *at; at += strspn(at, ", ")) {
        size_t len = strcspn(at, ",");
        if (bytes_equal(bytes_of(at, len), word))
            return true;
        at += len;
    }
    return false;
}

bool reason_is_known(struct bytes word)
{
    return is_among(REASON_WORDS, word);
}

bool reason_is_of_adjustment(struct bytes word)
{
    return is_among(ADJUSTMENT_REASONS, word);
}

static bool is_letter(uint8_t c)
{
    return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z');
}

bool reason_is_ticket(struct bytes text)
{
    size_t digits = 0;
    if (text.len == 0 || text.len > TICKET_MAX || !is_letter(text.data[0]))
        return false;
    for (size_t i = 0; i < text.len; i++) {
        uint8_t c = text.data[i];
        if (c >= '0' && c <= '9')
            digits++;
        else if (!is_letter(c) && c != '-' && c != '_')
            return false;
    }
    return digits <= TICKET_DIGITS_MAX;
}
