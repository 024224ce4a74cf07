#include "target.h"

#include <base/arena_must.h>
#include <base/text.h>
#include <strings.h>

char *target_copy(struct arena *a, const char *text, size_t len)
{
    return memcpy(arena_must_zero(a, len + 1), text, len);
}

/* NULL: it has a NUL. */
static const char *decode(struct arena *a, const char *text, size_t len, char plus)
{
    char *out = arena_must_zero(a, len + 1);
    for (size_t i = 0, n = 0; i < len; i++, n++) {
        out[n] = text[i];
        if (text[i] == '+') {
            out[n] = plus;
        } else if (text[i] == '%' && len - i > 2 && ascii_hex_value(text[i + 1]) >= 0 &&
                   ascii_hex_value(text[i + 2]) >= 0) {
            out[n] = (char)(ascii_hex_value(text[i + 1]) * 16 + ascii_hex_value(text[i + 2]));
            i += 2;
        }
        if (out[n] == '\0')
            return NULL;
    }
    return out;
}

static size_t count_of(const char *text, char c)
{
    size_t n = 0;
    for (; *text; text++)
        n += *text == c;
    return n;
}

const char *target_take_authority(struct arena *a, char **target)
{
    if (strncasecmp(*target, "http://", 7) != 0 && strncasecmp(*target, "https://", 8) != 0)
        return NULL;
    char *from = strchr(*target, '/') + 2;
    size_t len = strcspn(from, "/?");
    if (len == 0 || memchr(from, '@', len))
        return NULL;
    const char *host = target_copy(a, from, len);
    *target = from + len - (from[len] != '/');
    **target = '/';
    return host;
}

bool target_matches(const char *pattern, const char *path)
{
    while (*pattern) {
        if (*pattern == '{') {
            size_t len = strcspn(path, "/");
            if (len == 0)
                return false;
            path += len;
            pattern += strcspn(pattern, "/");
        } else if (*pattern++ != *path++) {
            return false;
        }
    }
    return path[0] == '\0' || (path[0] == '/' && path[1] == '\0');
}

bool target_params(struct arena *a, const char *pattern, const char *path, struct pairs *out)
{
    *out = (struct pairs){arena_must_zero(a, count_of(pattern, '{') * sizeof(struct pair)), 0};
    while (*pattern) {
        if (*pattern != '{') {
            pattern++;
            path++;
            continue;
        }
        size_t len = strcspn(path, "/");
        struct pair p = {target_copy(a, pattern + 1, strcspn(pattern + 1, "}")),
                         decode(a, path, len, '+')};
        if (!p.value)
            return false;
        out->items[out->n++] = p;
        path += len;
        pattern += strcspn(pattern, "/");
    }
    return true;
}

bool target_query(struct arena *a, const char *query, struct pairs *out)
{
    *out = (struct pairs){arena_must_zero(a, (count_of(query, '&') + 1) * sizeof(struct pair)), 0};
    while (*(query += strspn(query, "&"))) {
        size_t len = strcspn(query, "&"), name = strcspn(query, "&=");
        struct pair p = {decode(a, query, name, ' '),
                         name < len ? decode(a, query + name + 1, len - name - 1, ' ') : ""};
        if (!p.name || !p.value)
            return false;
        out->items[out->n++] = p;
        query += len;
    }
    return true;
}

/* Decodes up to the first character that is no base64 digit. */
static struct bytes from_base64(struct arena *a, const char *text)
{
    static const char DIGITS[] = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/";
    uint8_t *out = arena_must_zero(a, strlen(text));
    size_t n = 0;
    unsigned bits = 0, n_bits = 0;
    for (const char *digit; *text && (digit = strchr(DIGITS, *text)); text++) {
        bits = (bits << 6 | (unsigned)(digit - DIGITS)) & 0xFFFF;
        n_bits += 6;
        if (n_bits >= 8) {
            n_bits -= 8;
            out[n++] = (uint8_t)(bits >> n_bits);
        }
    }
    return bytes_of(out, n);
}

struct bytes target_key(struct arena *a, const char *authorization)
{
    if (!authorization)
        return bytes_of(NULL, 0);
    const char *token = authorization + strcspn(authorization, " ");
    token += strspn(token, " ");
    if (strncasecmp(authorization, "Bearer ", 7) == 0)
        return bytes_of(token, strcspn(token, " \t"));
    if (strncasecmp(authorization, "Basic ", 6) != 0)
        return bytes_of(NULL, 0);
    struct bytes both = from_base64(a, token);
    const uint8_t *colon = memchr(both.data, ':', both.len);
    if (colon == both.data)
        return bytes_of(colon + 1, both.len - 1);
    return colon ? bytes_of(both.data, (size_t)(colon - both.data)) : both;
}
