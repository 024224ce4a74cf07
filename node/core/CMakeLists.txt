# The node as a core: it decides, and has no clock, socket or thread.
oneid_layer(node_core
    HEADERS include/core/node.h
            include/core/membership/clocks.h include/core/membership/hello.h include/core/membership/members.h
            include/core/membership/meta.h
            include/core/transfer/fetch.h include/core/transfer/message.h include/core/transfer/serve.h
            include/core/turn/board.h include/core/turn/bundle.h include/core/turn/cold.h include/core/turn/folds.h
            include/core/turn/mail.h include/core/turn/pace.h
            include/core/turn/memory.h include/core/turn/queues.h include/core/turn/turn.h include/core/turn/yield.h
    SOURCES follower.c front.c loop.c node.c peers.c
            membership/clocks.c membership/hello.c membership/members.c membership/meta.c
            shard/advance.c
            shard/ahead.c shard/applier.c shard/background.c shard/check.c shard/check_peers.c shard/checkpoint.c shard/duties.c
            shard/fold.c shard/founding.c shard/group.c shard/install.c shard/lead.c shard/scans.c
            shard/reads.c shard/report.c shard/roster.c shard/tables.c
            shard/archives.c shard/child.c shard/parent.c shard/prune.c shard/relay.c shard/pulls.c shard/scrub.c shard/shard.c shard/writes.c
            transfer/fetch.c transfer/message.c transfer/serve.c
            turn/board.c turn/memory.c turn/bundle.c turn/cold.c turn/folds.c turn/mail.c turn/pace.c turn/queues.c turn/turn.c turn/yield.c
    USES oneid_base oneid_metrics oneid_cluster oneid_proto oneid_state oneid_raft oneid_wal
    OWNS Threads::Threads)
target_include_directories(oneid_node_core PRIVATE ${CMAKE_CURRENT_SOURCE_DIR})
