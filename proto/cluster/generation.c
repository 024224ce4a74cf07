#include <cluster/generation.h>

enum error_code generation_check_cursor(uint32_t of_cursor, uint32_t of_router, struct error *err)
{
    if (of_cursor < of_router)
        return error_set(err, ERR_TOO_OLD,
                         "the cluster was restored after the cursor was issued: begin again");
    if (of_cursor > of_router)
        return error_set(err, ERR_UNAVAILABLE,
                         "the cursor is of a restored cluster, and this router serves the one from "
                         "before the restore");
    return ERR_OK;
}
