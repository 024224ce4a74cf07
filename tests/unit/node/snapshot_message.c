#include "snapshot_message.h"

#include <message.h> /* node/raft */

void snapshot_message_put(const struct replica_snapshot *s, struct buf *out)
{
    struct message m = {.type = MESSAGE_SNAPSHOT, .term = s->term, .conf = s->conf};
    m.rm.install_snapshot = (struct raft_install_snapshot){
        .term = s->term, .last_index = s->index, .last_term = s->term, .conf_index = s->conf_index};
    message_encode(&m, out);
}
