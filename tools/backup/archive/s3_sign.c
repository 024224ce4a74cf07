/* Makes the headers of a call, with Amazon's Signature Version 4. libcurl can sign too, but
 * Debian 13's takes an escaped `+` in a query for a blank, and the tokens of listings have these.
 * No I/O. */
#include "s3.h"

#include <md5.h>
#include <sodium.h>
#include <stdio.h>
#include <time.h>

#define ALGORITHM "AWS4-HMAC-SHA256"
enum { HASH_BYTES = crypto_hash_sha256_BYTES };

struct hex {
    char text[2 * HASH_BYTES + 1];
};

struct signing {
    struct buf *headers;
    struct buf canonical, names;
};

/* The list ends with NULL. */
static void put_texts(struct buf *out, const char *const *texts)
{
    for (; *texts; texts++)
        buf_put(out, *texts, strlen(*texts));
}
#define PUT(out, ...) put_texts(out, (const char *const[]){__VA_ARGS__, NULL})

static struct hex hex_of(const uint8_t hash[HASH_BYTES])
{
    struct hex h;
    (void)sodium_bin2hex(h.text, sizeof h.text, hash, HASH_BYTES);
    return h;
}

static struct hex sha256_of(struct bytes b)
{
    uint8_t hash[HASH_BYTES];
    (void)crypto_hash_sha256(hash, b.data, b.len);
    return hex_of(hash);
}

/* `out` may be the key. */
static void hmac(struct bytes key, struct bytes text, uint8_t out[HASH_BYTES])
{
    crypto_auth_hmacsha256_state state;
    (void)crypto_auth_hmacsha256_init(&state, key.data, key.len);
    (void)crypto_auth_hmacsha256_update(&state, text.data, text.len);
    (void)crypto_auth_hmacsha256_final(&state, out);
}

/* Headers must come in the order of the alphabet. */
static void add(struct signing *g, const char *name, struct bytes value)
{
    PUT(g->headers, name, ": ");
    buf_put(g->headers, value.data, value.len);
    buf_put_u8(g->headers, 0);
    PUT(&g->canonical, name, ":");
    buf_put(&g->canonical, value.data, value.len);
    PUT(&g->canonical, "\n");
    PUT(&g->names, g->names.len ? ";" : "", name);
}

/* Deletions and buckets with an object lock need the MD5. */
static void describe_body(struct signing *g, const struct s3_call *call)
{
    uint8_t md5[MD5_DIGEST_LENGTH];
    char text[2 * sizeof md5];
    MD5_CTX context;
    MD5Init(&context);
    MD5Update(&context, call->body.data, call->body.len);
    MD5Final(md5, &context);
    (void)sodium_bin2base64(text, sizeof text, md5, sizeof md5, sodium_base64_VARIANT_ORIGINAL);
    add(g, "content-md5", bytes_of_str(text));
    add(g, "content-type",
        bytes_of_str(call->query ? "application/xml" : "application/octet-stream"));
}

static void authorize(struct signing *g, const struct s3_settings *s, const char *day,
                      const char *stamp)
{
    struct buf secret = {0}, text = {0};
    uint8_t key[HASH_BYTES];
    char scope[128];
    (void)snprintf(scope, sizeof scope, "%s/%s/s3/aws4_request", day, s->region);
    struct hex request = sha256_of(buf_bytes(&g->canonical));
    PUT(&text, ALGORITHM, "\n", stamp, "\n", scope, "\n", request.text);
    PUT(&secret, "AWS4", s->secret);
    hmac(buf_bytes(&secret), bytes_of_str(day), key);
    hmac(bytes_of(key, sizeof key), bytes_of_str(s->region), key);
    hmac(bytes_of(key, sizeof key), bytes_of_str("s3"), key);
    hmac(bytes_of(key, sizeof key), bytes_of_str("aws4_request"), key);
    hmac(bytes_of(key, sizeof key), buf_bytes(&text), key);
    struct hex signature = hex_of(key);
    PUT(g->headers, "Authorization: ", ALGORITHM, " Credential=", s->access_key, "/", scope,
        ", SignedHeaders=");
    buf_put(g->headers, g->names.data, g->names.len);
    PUT(g->headers, ", Signature=", signature.text);
    buf_put_u8(g->headers, 0);
    buf_free(&secret);
    buf_free(&text);
}

void s3_sign(const struct s3_settings *s, const struct s3_call *call, const char *url,
             msec_t now_ms, struct buf *headers)
{
    const char *host = strstr(url, "://") + strlen("://"), *path = host + strcspn(host, "/");
    char day[16], stamp[32];
    time_t seconds = (time_t)(now_ms / 1000);
    struct tm tm = {0};
    (void)gmtime_r(&seconds, &tm);
    (void)strftime(day, sizeof day, "%Y%m%d", &tm);
    (void)strftime(stamp, sizeof stamp, "%Y%m%dT%H%M%SZ", &tm);
    struct hex body = sha256_of(call->body.len ? call->body : bytes_of("", 0));

    struct signing g = {.headers = headers};
    PUT(&g.canonical, call->method, "\n");
    buf_put(&g.canonical, path, strcspn(path, "?"));
    PUT(&g.canonical, "\n", call->query ? call->query : "", "\n");
    if (call->body.len)
        describe_body(&g, call);
    add(&g, "host", bytes_of(host, (size_t)(path - host)));
    if (call->guard == S3_IF_NONE_MATCH)
        add(&g, "if-none-match", bytes_of_str("*"));
    add(&g, "x-amz-content-sha256", bytes_of_str(body.text));
    add(&g, "x-amz-date", bytes_of_str(stamp));
    if (s->token)
        add(&g, "x-amz-security-token", bytes_of_str(s->token));
    if (call->guard == S3_COS_FORBID)
        add(&g, "x-cos-forbid-overwrite", bytes_of_str("true"));
    if (call->guard == S3_OSS_FORBID)
        add(&g, "x-oss-forbid-overwrite", bytes_of_str("true"));
    PUT(&g.canonical, "\n");
    buf_put(&g.canonical, g.names.data, g.names.len);
    PUT(&g.canonical, "\n", body.text);
    authorize(&g, s, day, stamp);
    buf_free(&g.canonical);
    buf_free(&g.names);
}
