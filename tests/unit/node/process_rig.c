#include "process_rig.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>

#include <cmocka.h>

void process_rig_open(struct process_rig *r, const struct cluster_config *config, node_id node,
                      const char *folder)
{
    r->board = (struct board){.config = config, .slots = &r->slots, .node = node};
    board_init(&r->board);
    r->process = (struct process){
        .config = config, .slots = &r->slots, .node = node, .n_loops = 1, .board = &r->board};
    (void)snprintf(r->process.folder, sizeof r->process.folder, "%s", folder);
    assert_int_equal(process_open(&r->process, NULL), ERR_OK);
}

void process_rig_close(struct process_rig *r)
{
    mails_free(&r->posted);
    process_close(&r->process);
    board_close(&r->board);
}

struct mail *process_rig_take(struct process_rig *r)
{
    while (!r->posted.first) {
        mailbox_wait(&r->process.loops[0], -1);
        mailbox_take(&r->process.loops[0], &r->posted);
    }
    return mails_pop(&r->posted);
}
