#include "certificate.h"

#include "shell.h"

#include <base/alloc.h>
#include <base/iso_time.h>
#include <metrics/metrics.h>

#include <gnutls/x509.h>
#include <sodium.h>

#include <stdlib.h>

enum { DAY_MS = 24 * 3600 * 1000 };
enum standing { GOOD, ENDS_SOON, ENDED, NOT_BEGUN };

struct certificate {
    gnutls_certificate_credentials_t credentials;
    size_t holds;
    int64_t from_ms, until_ms; /* the whole chain is valid between these wall times */
    enum standing logged;
    msec_t logged_at; /* on the loop's clock */
};

/* 0 stands for no certificate, so no time is below 1. */
static int64_t ms_of(time_t time)
{
    return time > 0 ? (int64_t)time * 1000 : 1;
}

static int narrow_validity(struct certificate *c, const gnutls_datum_t *der)
{
    gnutls_x509_crt_t crt;
    int rc = gnutls_x509_crt_init(&crt);
    if (rc < 0)
        return rc;
    rc = gnutls_x509_crt_import(crt, der, GNUTLS_X509_FMT_DER);
    if (rc >= 0) {
        int64_t from_ms = ms_of(gnutls_x509_crt_get_activation_time(crt));
        int64_t until_ms = ms_of(gnutls_x509_crt_get_expiration_time(crt));
        c->from_ms = from_ms > c->from_ms ? from_ms : c->from_ms;
        c->until_ms = until_ms < c->until_ms ? until_ms : c->until_ms;
    }
    gnutls_x509_crt_deinit(crt);
    return rc;
}

/* GnuTLS checks that the key is the certificate's. Returns its error code. */
static int load(struct certificate *c, const struct buf *chain, const struct buf *key)
{
    gnutls_datum_t der;
    int rc = gnutls_certificate_allocate_credentials(&c->credentials);
    if (rc >= 0)
        rc = gnutls_certificate_set_x509_key_mem(
            c->credentials, &(gnutls_datum_t){chain->data, (unsigned)chain->len},
            &(gnutls_datum_t){key->data, (unsigned)key->len}, GNUTLS_X509_FMT_PEM);
    for (unsigned i = 0; rc >= 0 && gnutls_certificate_get_crt_raw(c->credentials, 0, i, &der) == 0;
         i++)
        rc = narrow_validity(c, &der);
    return rc;
}

enum error_code certificate_open(const struct cluster_gateway *g, struct certificate **out,
                                 struct error *err)
{
    struct buf chain = {0}, key = {0};
    struct certificate *c = alloc_or_abort(sizeof *c);
    *c = (struct certificate){.holds = 1, .until_ms = INT64_MAX};
    enum error_code rc = server_read_file(g->certificate, false, &chain, err);
    if (rc == ERR_OK)
        rc = server_read_file(g->tls_key, true, &key, err);
    int failure = rc == ERR_OK ? load(c, &chain, &key) : 0;
    if (failure < 0)
        rc = error_set(err, ERR_CONFIG, "%s and %s: expected a PEM certificate and its key: %s",
                       g->certificate, g->tls_key, gnutls_strerror(failure));
    if (key.len > 0)
        sodium_memzero(key.data, key.len);
    buf_free(&key);
    buf_free(&chain);
    if (rc != ERR_OK)
        certificate_release(c);
    *out = rc == ERR_OK ? c : NULL;
    return rc;
}

/* After a failure the session keeps libmicrohttpd's empty credentials, and its handshake fails. */
struct certificate *certificate_serve(struct certificate *c, gnutls_session_t session)
{
    (void)gnutls_credentials_set(session, GNUTLS_CRD_CERTIFICATE, c->credentials);
    c->holds++;
    return c;
}

void certificate_release(struct certificate *c)
{
    if (!c || --c->holds > 0)
        return;
    if (c->credentials)
        gnutls_certificate_free_credentials(c->credentials);
    free(c);
}

/* --- the server's certificate --- */

static enum standing standing_of(const struct certificate *c)
{
    int64_t now = clock_wall_ms();
    if (now > c->until_ms)
        return ENDED;
    if (now < c->from_ms)
        return NOT_BEGUN;
    return c->until_ms - now <= (int64_t)CERTIFICATE_NOTICE_DAYS * DAY_MS ? ENDS_SOON : GOOD;
}

static void tell(const struct server *s, const struct certificate *c, enum log_level level,
                 const char *event, const char *text)
{
    log_event(s->gateway->log, level, event, "from=%s until=%s text=\"%s: %s\"",
              iso_time_stamp(c->from_ms, ISO_SECONDS).text,
              iso_time_stamp(c->until_ms, ISO_SECONDS).text, s->limits->certificate, text);
}

/* @log certificate_ends: The certificate expires within 14 days. Action: Renew it, and send SIGHUP.
 * @log certificate_invalid: The certificate has expired or is not valid yet. Action: Renew it, and
 * send SIGHUP. */
void server_watch_certificate(struct server *s)
{
    struct certificate *c = s->certificate;
    if (!c)
        return;
    enum standing standing = standing_of(c);
    msec_t now = loop_now(s->gateway->loop);
    if (standing == c->logged && now - c->logged_at < DAY_MS)
        return;
    c->logged = standing;
    c->logged_at = now;
    if (standing == ENDS_SOON)
        tell(s, c, LOG_LEVEL_WARN, "certificate_ends", "it ends soon; renew it, and send SIGHUP");
    else if (standing == ENDED)
        tell(s, c, LOG_LEVEL_ERROR, "certificate_invalid",
             "a certificate of this chain has ended; renew it, and send SIGHUP");
    else if (standing == NOT_BEGUN)
        tell(s, c, LOG_LEVEL_ERROR, "certificate_invalid",
             "a certificate of this chain is not valid yet; check the clock");
}

/* @log certificate_reload_failed: The old certificate stays. Action: Correct the files, and send
 * SIGHUP again.
 * @log certificate_reloaded: New connections get the new certificate. */
void server_reload_certificate(struct server *s)
{
    struct certificate *c;
    struct error err;
    if (!s->certificate)
        return;
    s->is_certificate_stale = true;
    if (certificate_open(s->limits, &c, &err) != ERR_OK) {
        log_event(s->gateway->log, LOG_LEVEL_ERROR, "certificate_reload_failed",
                  "text=\"the old certificate stays: %s\"", err.msg);
    } else if (standing_of(c) >= ENDED && standing_of(s->certificate) < ENDED) {
        tell(s, c, LOG_LEVEL_ERROR, "certificate_reload_failed",
             "it is not valid at this time, so the old certificate stays");
        certificate_release(c);
    } else {
        certificate_release(s->certificate);
        s->certificate = c;
        s->is_certificate_stale = false;
        tell(s, c, LOG_LEVEL_INFO, "certificate_reloaded", "new connections get it");
    }
}

void server_validity(const struct server *s, int64_t *from_ms, int64_t *until_ms)
{
    *from_ms = s->certificate ? s->certificate->from_ms : 0;
    *until_ms = s->certificate ? s->certificate->until_ms : 0;
}

/* @metric oneid_gateway_certificate_*: It needs `tls`. */
void certificate_put_metrics(const struct server *s, struct buf *out)
{
    int64_t from_ms, until_ms;
    server_validity(s, &from_ms, &until_ms);
    const struct {
        const char *name, *help;
        int64_t value;
    } gauges[] = {{"oneid_gateway_certificate_begin_timestamp_seconds",
                   "The whole served chain is valid from this time.", from_ms / 1000},
                  {"oneid_gateway_certificate_end_timestamp_seconds",
                   "The earliest end of a certificate of the served chain.", until_ms / 1000},
                  {"oneid_gateway_certificate_stale",
                   "1: the last reload failed, and the old certificate is served.",
                   s->is_certificate_stale}};
    for (size_t i = 0; i < sizeof gauges / sizeof *gauges; i++) {
        metrics_family(out, gauges[i].name, METRIC_GAUGE, gauges[i].help);
        if (s->certificate)
            metrics_value(out, gauges[i].name, "", (uint64_t)gauges[i].value);
    }
}
