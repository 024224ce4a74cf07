oneid_layer(follow_shell
    HEADERS include/follow/admission.h
            include/follow/archiver.h include/follow/copy.h include/follow/nodes.h include/follow/survivors.h
    SOURCES admission.c archiver.c copy.c nodes.c survivors.c
    USES oneid_follow oneid_archive oneid_net
    OWNS oneid_node_core Threads::Threads)
