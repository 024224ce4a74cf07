#include <push/receiver.h>

#include <base/file.h>
#include <push/stored.h>
#include <base/coded.h>

#include <inttypes.h>

enum { SECRET_FILE_MAX = 1024 };

/* Leaves the secrets as they are on an error. */
static enum error_code read_secrets(struct receiver *r, struct error *err)
{
    const char *path = r->config->secret_file;
    char text[SECRET_FILE_MAX + 1];
    struct secrets secrets;
    size_t len;
    int sys = file_read_start(path, text, sizeof text, &len);
    if (sys)
        return error_set_sys(err, ERR_IO, sys, "webhook %s: cannot read %s", r->config->name, path);
    if (len == SECRET_FILE_MAX || !secrets_parse(text, &secrets))
        return error_set(err, ERR_CONFIG,
                         "webhook %s: %s: expected 1 to 4 lines of whsec_ and 24 to 64 bytes in "
                         "base64",
                         r->config->name, path);
    r->secrets = secrets;
    return ERR_OK;
}

/* @log webhook_secret_kept: `secret_file` is unusable. The old secret stays. Action: Correct the
 * file. */
void receiver_refresh(struct receiver *r, struct log *log)
{
    struct error err;
    bool is_bad = r->config->secret_file && read_secrets(r, &err) != ERR_OK;
    if (is_bad && !r->has_bad_secret)
        log_event(log, LOG_LEVEL_WARN, "webhook_secret_kept", "reason=\"%s\"", err.msg);
    r->has_bad_secret = is_bad;
}

enum error_code receiver_init(struct receiver *r, const struct gateway *g,
                              const struct cluster_webhook *config, struct error *err)
{
    *r = (struct receiver){.config = config};
    enum error_code rc = config->secret_file ? read_secrets(r, err)
                                             : stored_find_target(g, config->url, &r->target, err);
    if (rc == ERR_OK && !config->secret_file && !secrets_parse(config->secret, &r->secrets))
        rc = error_set(err, ERR_CONFIG,
                       CODED(webhook_secret_form, "its secret has another form: make a new one"));
    return rc == ERR_OK ? poster_open(g->loop, &r->poster, err) : rc;
}

void receiver_close(struct receiver *r)
{
    poster_close(r->poster);
    *r = (struct receiver){0};
}

struct post *receiver_post(const struct receiver *r, const char *id, struct bytes body,
                           post_cb done, void *ctx)
{
    char signature[MESSAGE_SIGNATURE_SIZE], lines[3][RECEIVER_ID_SIZE + 32];
    int64_t seconds = clock_wall_ms() / 1000;
    message_sign(&r->secrets, id, seconds, body, signature);
    (void)snprintf(lines[0], sizeof lines[0], "webhook-id: %s", id);
    (void)snprintf(lines[1], sizeof lines[1], "webhook-timestamp: %" PRId64, seconds);
    (void)snprintf(lines[2], sizeof lines[2], "webhook-signature: %s", signature);
    const char *const headers[] = {lines[0],
                                   lines[1],
                                   lines[2],
                                   "Content-Type: application/json",
                                   "User-Agent: oneid-gateway",
                                   "Expect:",
                                   NULL};
    struct post_request request = {r->config->url, r->config->ca_file,         headers,
                                   body,           r->config->timeout_seconds, r->target};
    return r->poster ? post_start(r->poster, &request, done, ctx) : NULL;
}
