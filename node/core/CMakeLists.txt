oneid_layer(core HEADERS include/core/node.h SOURCES front.c loop.c node.c peers.c USES oneid_turn oneid_shard)
