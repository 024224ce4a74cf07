# Plans where replicas go and which shards split, and says whether that fits. No I/O.
oneid_layer(planner
    HEADERS include/planner/planner.h
    SOURCES advice.c draft.c leaders.c needs.c planner.c replicas.c
    USES oneid_cluster oneid_base)
