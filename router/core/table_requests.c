#include "table_requests.h"
static void on_start(void *owner, struct task *t, const struct request *q)
{
    (void)q;
    tasks_fail(((struct gathers *)owner)->tasks, t, ERR_CONFLICT, "this router has no tables");
}
const struct task_kind TABLE_REQUESTS_KIND = {.start = on_start};
