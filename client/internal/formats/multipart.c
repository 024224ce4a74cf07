#include <formats/multipart.h>

#include <base/coded.h>
#include <base/text.h>

#include <stdio.h>
#include <strings.h>

enum { BOUNDARY_MAX = 70, PART_HEAD_MAX = 8192 };

static bool begins(struct bytes text, const char *start)
{
    size_t len = strlen(start);
    return text.len >= len && strncasecmp((const char *)text.data, start, len) == 0;
}

/* Takes all up to `mark` from `rest`, and the mark. False: there is none. */
static bool take_until(struct bytes *rest, const char *mark, struct bytes *taken)
{
    const uint8_t *at = memmem(rest->data, rest->len, mark, strlen(mark));
    if (!at)
        return false;
    *taken = bytes_of(rest->data, (size_t)(at - rest->data));
    *rest = text_after(*rest, taken->len + strlen(mark));
    return true;
}

/* The value of a header's parameter, without quotes; empty if it is absent. `name` ends with "=".
 */
static struct bytes parameter_of(struct bytes header, const char *name)
{
    bool is_quoted = false;
    for (size_t i = 1; i < header.len; i++) {
        is_quoted ^= header.data[i] == '"';
        if (is_quoted || !strchr("; \t", header.data[i - 1]) ||
            !begins(text_after(header, i), name))
            continue;
        struct bytes value = text_after(header, i + strlen(name));
        const char *ends = begins(value, "\"") ? "\"" : "; \t\r";
        size_t len = 0;
        value = text_after(value, ends[0] == '"');
        while (len < value.len && !strchr(ends, value.data[len]))
            len++;
        return bytes_of(value.data, len);
    }
    return bytes_of("", 0);
}

static enum error_code take_field(struct bytes head, struct bytes value,
                                  const struct multipart_field *fields, size_t n, struct error *err)
{
    struct bytes name = parameter_of(head, "name=");
    char known[120] = "";
    for (size_t i = 0; i < n; i++) {
        size_t len = strlen(known);
        (void)snprintf(known + len, sizeof known - len, "%s%s", i ? ", " : "", fields[i].name);
        if (!bytes_equal(name, bytes_of_str(fields[i].name)))
            continue;
        if (fields[i].value->data)
            return error_set(err, ERR_INVALID, "%s: given twice", fields[i].name);
        *fields[i].value = value;
        if (fields[i].file_name)
            *fields[i].file_name = parameter_of(head, "filename=");
        return ERR_OK;
    }
    return error_set(err, ERR_INVALID, "unknown field: expected %s", known);
}

enum error_code multipart_read(const char *type, struct bytes body,
                               const struct multipart_field *fields, size_t n, struct error *err)
{
    struct bytes header = bytes_of_str(type ? type : ""), head, value;
    struct bytes boundary = parameter_of(header, "boundary=");
    char mark[sizeof "\r\n--" + BOUNDARY_MAX];
    if (!begins(header, "multipart/form-data") || boundary.len == 0 || boundary.len > BOUNDARY_MAX)
        return error_set(
            err, ERR_INVALID,
            "expected the type multipart/form-data, as from curl -F file=@members.csv");
    (void)snprintf(mark, sizeof mark, "\r\n--%.*s", (int)boundary.len, boundary.data);
    bool is_sound = take_until(&body, mark + 2, &value);
    while (is_sound && !begins(body, "--")) {
        is_sound = take_until(&body, "\r\n\r\n", &head) && head.len <= PART_HEAD_MAX &&
                   take_until(&body, mark, &value);
        if (is_sound && take_field(head, value, fields, n, err) != ERR_OK)
            return ERR_INVALID;
    }
    return is_sound
               ? ERR_OK
               : error_set(err, ERR_INVALID, CODED(form_damaged, "the form is cut off or damaged"));
}
