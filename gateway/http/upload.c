/* The bodies of ROUTE_UPLOAD. Their number bounds them, so they take nothing of `buffer_mb`. */
#include "shell.h"

#include <base/coded.h>

enum { UPLOADS_MAX = 4, SOURCE_UPLOADS_MAX = 3, UPLOAD_SECONDS = 600 };

const struct refusal UPLOAD_TOO_LARGE = {
    413, "too_large",
    CODED(upload_too_large, "the file has more than 256 MiB; pack it with gzip, or split it")};
static const struct refusal
    BUSY = {503, "overloaded",
            CODED(too_many_uploads, "the gateway works on four files already; try again later")},
    OVER_SHARE = {429, "rate_limited",
                  CODED(too_many_own_uploads,
                        "the gateway works on three of your files already; try again later")};

void upload_touch(struct exchange *x)
{
    int64_t left = UPLOAD_SECONDS - (clock_mono_us() - x->began_us) / 1000000;
    uint32_t idle = x->server->limits->idle_seconds;
    if (left > 0)
        connection_touch(x->connection, left < idle ? (uint32_t)left : idle);
}

const struct refusal *upload_admit(struct exchange *x)
{
    x->is_upload = true;
    upload_touch(x);
    if (x->source->uploads >= SOURCE_UPLOADS_MAX) {
        x->source->throttled++;
        return &OVER_SHARE;
    }
    if (x->server->uploads >= UPLOADS_MAX)
        return &BUSY;
    x->holds_upload = true;
    x->server->uploads++;
    x->source->uploads++;
    return NULL;
}

void upload_release(struct exchange *x)
{
    if (!x->holds_upload)
        return;
    x->server->uploads--;
    x->source->uploads--;
}
