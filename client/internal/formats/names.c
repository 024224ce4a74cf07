#include <formats/names.h>

#include <base/text.h>
#include <segment/measure.h>

#include <string.h>
#include <strings.h>

bool names_has(const struct names *list, const char *name)
{
    for (size_t i = 0; i < list->n; i++) {
        if (strcmp(list->names[i], name) == 0)
            return true;
    }
    return false;
}

static const char *end_of_name(const char *p)
{
    int depth = 0;
    bool is_quoted = false;
    for (; *p && (*p != ',' || depth > 0 || is_quoted); p++) {
        if (is_quoted && *p == '\\' && p[1])
            p++;
        else if (*p == '"')
            is_quoted = !is_quoted;
        else if (!is_quoted)
            depth += (*p == '(') - (*p == ')');
    }
    return p;
}

/* The commas between the arms of a case belong to it. Other names may have colons too. */
static const char *end_of_measure(const char *p)
{
    const char *end = end_of_name(p);
    bool has_case = false;
    struct bytes whole;
    for (const char *at = p; at < end && !has_case; at++)
        has_case = strncasecmp(at, "case", 4) == 0 && at[4] && strchr(" \t\r\n(\"", at[4]);
    if (!has_case || measure_split(bytes_of_str(p), &whole, 1) == 0)
        return end;
    end = (const char *)whole.data + whole.len;
    return end + strcspn(end, ",");
}

const char *names_next(const char **list, struct arena *arena)
{
    const char *end = end_of_measure(*list);
    struct bytes name = text_trim(bytes_of(*list, (size_t)(end - *list)));
    char *copy = name.len ? arena_zalloc(arena, name.len + 1) : NULL;
    *list = *end ? end + 1 : NULL;
    return copy ? memcpy(copy, name.data, name.len) : NULL;
}

bool names_split(struct arena *arena, const char *list, const char **out, size_t max, size_t *n)
{
    while (list) {
        const char *name = names_next(&list, arena);
        if (!name || *n == max)
            return false;
        if (strcmp(name, "one_id") != 0)
            out[(*n)++] = name;
    }
    return true;
}
