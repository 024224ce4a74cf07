/* Canal sends an ENUM as its position, from 1, and a SET as a mask of bits. The labels are in the
 * column's type: enum('paid','cancelled'). */
#include "csv_cell.h"
#include "envelope_internal.h"

#include <stdlib.h>

/* Takes the next label from `list`, with its quotes still doubled. */
static bool next_label(struct bytes *list, struct bytes *label)
{
    size_t from = 0;
    while (from < list->len && memchr("(, ", list->data[from], 3))
        from++;
    if (from == list->len || (list->data[from] != '\'' && list->data[from] != '"'))
        return false;
    for (size_t i = from + 1; i + 1 < list->len; i++) {
        if (list->data[i] != list->data[from] || list->data[++i] == list->data[from])
            continue;
        *label = bytes_of(list->data + from + 1, i - from - 2);
        *list = bytes_of(list->data + i, list->len - i);
        return true;
    }
    return false;
}

static bool is_number(struct bytes text)
{
    (void)csv_cell_take(&text, "-");
    for (size_t i = 0; i < text.len; i++) {
        if (text.data[i] < '0' || text.data[i] > '9')
            return false;
    }
    return text.len > 0;
}

/* The meaning of the numbers in a mapping. A later one overrules an earlier. */
enum naming { NAMES_NONE, NAMES_EITHER, NAMES_POSITIONS, NAMES_LABELS };

/* Labels may be numbers too: enum('0','1'). `words` ends with a zero byte. */
static enum naming naming_of(const char *words, struct bytes labels, enum naming found)
{
    for (size_t len; *words; words += len + (words[len] != '\0')) {
        len = strcspn(words, ";, ");
        if (!is_number(bytes_of(words, len)))
            continue;
        long number = strtol(words, NULL, 10), n = 0, position = 0;
        for (struct bytes rest = labels, label; next_label(&rest, &label); n++)
            position = bytes_equal(label, bytes_of(words, len)) ? n + 1 : position;
        enum naming own = position == 0              ? NAMES_POSITIONS
                          : number < 1 || number > n ? NAMES_LABELS
                          : position == number       ? NAMES_NONE
                                                     : NAMES_EITHER;
        found = own > found ? own : found;
    }
    return found;
}

static bool is_label(struct bytes labels, struct bytes text)
{
    for (struct bytes label; next_label(&labels, &label);) {
        if (bytes_equal(label, text))
            return true;
    }
    return false;
}

static enum naming naming_in(const struct column *c, struct bytes labels)
{
    enum naming found = naming_of(c->role == COLUMN_VOID ? c->target : "", labels, NAMES_NONE);
    for (const struct column_value *v = c->values; v && v < c->values + c->n_values; v++) {
        if (is_number(v->cell) || (c->n_parts > 0 && !is_label(labels, v->cell)))
            found = naming_of((const char *)v->cell.data, labels, found);
    }
    return found;
}

void envelope_labels_append(struct buf *out, struct bytes label, const char *separators)
{
    const char *separator = separators ? separators : ",";
    size_t len = separator[0] != '\0';
    while (((uint8_t)separator[len] & 0xC0) == 0x80)
        len++;
    buf_put(out, separator, out->len > 0 ? len : 0);
    for (size_t i = 0; i < label.len; i++) {
        uint8_t c = label.data[i];
        buf_put(out, "\\", separators && c < 0x80 && (c == '\\' || strchr(separators, c)));
        buf_put_u8(out, c);
        i += c == '\'' && i + 1 < label.len && label.data[i + 1] == '\'';
    }
}

enum envelope_labels envelope_labels_read(const struct envelope_column *c, struct bytes type,
                                          const char *cell, struct buf *out)
{
    bool is_set = csv_cell_take(&type, "set");
    if ((!is_set && !csv_cell_take(&type, "enum")) || !is_number(bytes_of_str(cell)))
        return ENVELOPE_LABELS_NONE;
    enum naming naming = c->mapped ? naming_in(c->mapped, type) : NAMES_NONE;
    struct bytes rest = type, label;
    if (naming == NAMES_POSITIONS)
        return ENVELOPE_LABELS_NONE;
    if (naming == NAMES_EITHER || c->is_name || !next_label(&rest, &label))
        return ENVELOPE_LABELS_UNSURE;
    uint64_t left = strtoull(cell, NULL, 10); /* the 64th bit makes a mask negative */
    buf_reset(out);
    for (; left > 0 && next_label(&type, &label); left = is_set ? left >> 1 : left - 1) {
        if (is_set ? left & 1 : left == 1)
            envelope_labels_append(out, label, c->separators);
    }
    return left == 0 ? ENVELOPE_LABELS_FOUND : ENVELOPE_LABELS_TOO_FEW;
}
