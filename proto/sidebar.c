#include <proto/sidebar.h>

#include <base/text.h>

static struct bytes rest_of(struct bytes text, size_t from)
{
    while (from < text.len && text.data[from] == ' ')
        from++;
    return bytes_of(text.data + from, text.len - from);
}

/* `rest` begins with the opening parenthesis. */
static void take_parentheses(struct bytes rest, struct sidebar_section *s)
{
    const uint8_t *end = rest.data + rest.len, *close = memchr(rest.data, ')', rest.len);
    s->inside = rest_of(bytes_of(rest.data, (size_t)((close ? close : end) - rest.data)), 1);
    s->expected = "')'";
    if (s->kind != SIDEBAR_HISTORY && s->kind != SIDEBAR_COUPONS && s->inside.len > 0) {
        s->mistake = s->inside.data;
    } else if (!close) {
        s->mistake = end;
    } else if (close + 1 < end) {
        s->mistake = rest_of(rest, (size_t)(close + 1 - rest.data)).data;
        s->expected = "',' or the end";
    }
}

struct sidebar_section sidebar_section_of(struct bytes field)
{
    static const char *const WORDS[] = {[SIDEBAR_SEGMENTS] = "segments",
                                        [SIDEBAR_HISTORY] = "history",
                                        [SIDEBAR_STATEMENT] = "statement",
                                        [SIDEBAR_COUPONS] = "coupons"};
    for (enum sidebar_section_kind kind = SIDEBAR_SEGMENTS; kind <= SIDEBAR_COUPONS; kind++) {
        struct sidebar_section s = {.kind = kind};
        if (!text_begins_with(field, WORDS[kind]))
            continue;
        struct bytes rest = rest_of(field, strlen(WORDS[kind]));
        if (text_begins_with(rest, "("))
            take_parentheses(rest, &s);
        if (rest.len == 0 || text_begins_with(rest, "("))
            return s;
    }
    return (struct sidebar_section){0};
}

bool sidebar_is_measure(struct bytes field)
{
    static const char *const SIGNS[] = {"(",  ")",  "<",  ">",    "=",         " +",
                                        " -", " *", " /", " at ", " between ", " like \""};
    for (size_t at = 0; at < field.len; at++) {
        for (size_t i = 0; i < sizeof SIGNS / sizeof *SIGNS; i++) {
            if (text_begins_with(bytes_of(field.data + at, field.len - at), SIGNS[i]))
                return true;
        }
    }
    return text_begins_with(field, "case ");
}
