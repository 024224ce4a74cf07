/* Reads the URL and the environment. Credentials come from nowhere else. */
#include "s3.h"

#include <stdio.h>
#include <stdlib.h>
#include <strings.h>

#define DIGITS "0123456789"
#define WORD "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ" DIGITS "-_"
enum { ATTEMPTS = 7, STALL_S = 30, NUMBER_MAX = 3600, HOST_MAX = 260, LABEL_MAX = 63 };

/* These clouds refuse a bucket in the path, or have announced that they will. */
static const char *const VIRTUAL_HOSTS[] = {".amazonaws.com", ".amazonaws.com.cn",  ".aliyuncs.com",
                                            ".myqcloud.com",  ".myhuaweicloud.com", ".volces.com",
                                            ".ivolces.com",   ".bytepluses.com"};

/* The first of the variables that is set and not empty. `older` may be NULL. */
static const char *variable(const char *name, const char *older)
{
    const char *value = getenv(name); /* NOLINT(concurrency-mt-unsafe): nobody changes it */
    if (value && *value)
        return value;
    return older ? variable(older, NULL) : NULL;
}

static bool is_made_of(const char *text, const char *characters, size_t max)
{
    return *text && strlen(text) <= max && text[strspn(text, characters)] == 0;
}

static enum error_code read_number(const char *name, long *out, struct error *err)
{
    const char *text = variable(name, NULL);
    if (!text)
        return ERR_OK;
    *out = is_made_of(text, DIGITS, 4) ? strtol(text, NULL, 10) : 0;
    return *out >= 1 && *out <= NUMBER_MAX
               ? ERR_OK
               : error_set(err, ERR_USAGE, "%s must be a number from 1 to %d", name, NUMBER_MAX);
}

static enum error_code read_secret(const char *name, bool is_needed, const char **out,
                                   struct error *err)
{
    *out = variable(name, NULL);
    if (!*out && is_needed)
        return error_set(err, ERR_USAGE, "an s3:// URL needs the variable %s", name);
    for (const char *p = *out; p && *p; p++)
        if ((unsigned char)*p <= ' ' || (unsigned char)*p > '~')
            return error_set(err, ERR_USAGE, "%s has a blank, a line end or a foreign character",
                             name);
    return ERR_OK;
}

static bool is_prefix(struct bytes prefix)
{
    size_t start = 0;
    for (size_t i = 0; prefix.len && i <= prefix.len; i++) {
        if (i < prefix.len && prefix.data[i] < ' ')
            return false;
        if (i < prefix.len && prefix.data[i] != '/')
            continue;
        if (i - start <= 2 && memcmp(prefix.data + start, "..", i - start) == 0)
            return false;
        start = i + 1;
    }
    return prefix.len <= S3_PREFIX_MAX && bytes_is_utf8(prefix) &&
           !memchr(prefix.data, '?', prefix.len);
}

static enum error_code read_place(const char *place, char bucket[LABEL_MAX + 1],
                                  struct s3_settings *out, struct error *err)
{
    size_t len = strspn(place, WORD ".");
    if (len < 3 || len > LABEL_MAX || place[0] == '.' || (place[len] && place[len] != '/'))
        return error_set(err, ERR_USAGE,
                         "the URL must be s3://BUCKET/PREFIX, with a bucket of 3 to %d letters, "
                         "digits, dots and dashes; keys and the endpoint go into AWS_ variables",
                         LABEL_MAX);
    (void)snprintf(bucket, LABEL_MAX + 1, "%.*s", (int)len, place);
    struct bytes prefix = bytes_of_str(place + len + (place[len] == '/'));
    while (prefix.len && prefix.data[prefix.len - 1] == '/')
        prefix.len--;
    if (!is_prefix(prefix))
        return error_set(err, ERR_USAGE,
                         "the prefix of an s3:// URL must be UTF-8 of at most %d bytes, without "
                         "'?', and without a part that is empty, '.' or '..'",
                         S3_PREFIX_MAX);
    (void)snprintf(out->prefix, sizeof out->prefix, "%.*s%s", (int)prefix.len, prefix.data,
                   prefix.len ? "/" : "");
    return ERR_OK;
}

static bool wants_virtual_host(const char *host, const char *bucket)
{
    size_t len = strcspn(host, ":");
    for (size_t i = 0; i < sizeof VIRTUAL_HOSTS / sizeof *VIRTUAL_HOSTS; i++) {
        size_t n = strlen(VIRTUAL_HOSTS[i]);
        if (len > n && strncasecmp(host + len - n, VIRTUAL_HOSTS[i], n) == 0)
            return !strchr(bucket, '.'); /* a certificate covers one label */
    }
    return false;
}

static enum error_code read_endpoint(const char *region, const char **scheme,
                                     char host[HOST_MAX + 1], struct error *err)
{
    const char *url = variable("AWS_ENDPOINT_URL_S3", "AWS_ENDPOINT_URL");
    *scheme = url && strncmp(url, "http://", 7) == 0 ? "http://" : "https://";
    if (!url && !region)
        return error_set(err, ERR_USAGE,
                         "an s3:// URL needs AWS_ENDPOINT_URL, or for Amazon S3 AWS_REGION");
    if (!url) {
        (void)snprintf(host, HOST_MAX + 1, "s3.%s.amazonaws.com%s", region,
                       strncmp(region, "cn-", 3) == 0 ? ".cn" : "");
        return ERR_OK;
    }
    const char *rest = strncmp(url, *scheme, strlen(*scheme)) == 0 ? url + strlen(*scheme) : "";
    size_t len = strspn(rest, WORD ".:[]");
    if (len == 0 || len > HOST_MAX || (rest[len] && strcmp(rest + len, "/") != 0))
        return error_set(err, ERR_USAGE,
                         "AWS_ENDPOINT_URL must be https://HOST or http://HOST, and may have a "
                         "port, but no path or user");
    (void)snprintf(host, HOST_MAX + 1, "%.*s", (int)len, rest);
    return ERR_OK;
}

static enum error_code read_address(const char *bucket, struct s3_settings *out, struct error *err)
{
    const char *region = variable("AWS_REGION", "AWS_DEFAULT_REGION"), *scheme;
    if (region && !is_made_of(region, WORD, LABEL_MAX))
        return error_set(err, ERR_USAGE, "AWS_REGION must be a name such as cn-north-1");
    out->region = region ? region : "us-east-1";
    char host[HOST_MAX + 1] = "";
    enum error_code rc = read_endpoint(region, &scheme, host, err);
    if (rc)
        return rc;
    const char *style = variable("AWS_S3_ADDRESSING_STYLE", NULL);
    if (style && strcmp(style, "path") != 0 && strcmp(style, "virtual") != 0 &&
        strcmp(style, "auto") != 0)
        return error_set(err, ERR_USAGE, "AWS_S3_ADDRESSING_STYLE must be path, virtual or auto");
    out->is_virtual = style && *style != 'a' ? *style == 'v' : wants_virtual_host(host, bucket);
    size_t len = strlen(bucket);
    if (!out->is_virtual)
        (void)snprintf(out->url, sizeof out->url, "%s%s/%s", scheme, host, bucket);
    else if (strncmp(host, bucket, len) == 0 && host[len] == '.') /* as a console shows it */
        (void)snprintf(out->url, sizeof out->url, "%s%s", scheme, host);
    else
        (void)snprintf(out->url, sizeof out->url, "%s%s.%s", scheme, bucket, host);
    return ERR_OK;
}

enum error_code s3_settings_read(const char *place, struct s3_settings *out, struct error *err)
{
    *out = (struct s3_settings){
        .ca_file = variable("AWS_CA_BUNDLE", NULL), .attempts = ATTEMPTS, .stall_s = STALL_S};
    char bucket[LABEL_MAX + 1] = "";
    enum error_code rc = read_place(place, bucket, out, err);
    if (!rc)
        rc = read_secret("AWS_ACCESS_KEY_ID", true, &out->access_key, err);
    if (!rc)
        rc = read_secret("AWS_SECRET_ACCESS_KEY", true, &out->secret, err);
    if (!rc)
        rc = read_secret("AWS_SESSION_TOKEN", false, &out->token, err);
    if (!rc)
        rc = read_number("AWS_MAX_ATTEMPTS", &out->attempts, err);
    if (!rc)
        rc = read_number("ONEID_S3_TIMEOUT", &out->stall_s, err);
    return rc ? rc : read_address(bucket, out, err);
}
