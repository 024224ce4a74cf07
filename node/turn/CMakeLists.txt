find_package(Threads REQUIRED)
oneid_layer(turn
    HEADERS include/turn/board.h include/turn/bundle.h include/turn/mail.h include/turn/pace.h include/turn/turn.h
    SOURCES board.c bundle.c mail.c pace.c turn.c
    USES oneid_base oneid_metrics oneid_cluster oneid_proto oneid_state oneid_raft oneid_membership
    OWNS Threads::Threads)
