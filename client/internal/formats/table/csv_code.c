#include <formats/csv_code.h>

#include <base/coded.h>

#include "csv_cell.h"

/* Such as 1.38E+10. */
static bool is_rounded(struct bytes text)
{
    size_t n = 0;
    while (n < text.len && text.data[n] && strchr("0123456789.,", text.data[n]))
        n++;
    return n > 0 && csv_cell_take(&(struct bytes){text.data + n, text.len - n}, "e+");
}

/* Such as 10.021. */
static bool may_have_thousands(struct bytes text)
{
    for (size_t i = 0; i < text.len; i++) {
        uint8_t c = text.data[i];
        if ((text.len - i) % 4 == 0 ? c != '.' : c < '0' || c > '9')
            return false;
    }
    return text.len > 4 && text.data[0] > '0';
}

const char *csv_code_read(struct bytes cell, struct arena *arena, struct bytes *code)
{
    struct bytes text = csv_cell_text(cell, false);
    if (csv_cell_is_missing(text))
        return CODED(cell_without_value, "it has no value");
    if (csv_cell_is_total(text))
        return CODED(totals_label, "it is the label of a row of totals");
    if (is_rounded(text))
        return CODED(code_rounded, "a spreadsheet has rounded it; save the column as text");
    if (may_have_thousands(csv_cell_trim(cell)))
        return CODED(code_maybe_grouped,
                     "its points may mark thousands; remove them, or keep them with =\"1.234\"");
    *code = may_have_thousands(text) ? text : csv_cell_digits(text, 0, arena);
    return NULL;
}
