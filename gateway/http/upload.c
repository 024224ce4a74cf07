/* The bodies of ROUTE_UPLOAD. Their number bounds them, so they take nothing of `buffer_mb`. */
#include "shell.h"

enum { UPLOADS_MAX = 4, UPLOAD_SECONDS = 600 };

const struct refusal UPLOAD_TOO_LARGE = {
    413, "too_large", "the file has more than 256 MiB; pack it with gzip, or split it"};
const struct refusal UPLOADS_BUSY = {503, "overloaded",
                                     "the gateway works on four files already; try again later"};

bool upload_admit(struct exchange *x)
{
    x->is_upload = true;
    x->holds_upload = x->server->uploads < UPLOADS_MAX;
    x->server->uploads += x->holds_upload;
    connection_touch(x->connection, UPLOAD_SECONDS);
    return x->holds_upload;
}
