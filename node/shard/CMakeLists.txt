oneid_layer(shard HEADERS include/shard/shard.h
    SOURCES applier.c check.c check_peers.c checkpoint.c duties.c group.c install.c lead.c reads.c report.c
            roster.c scrub.c shard.c writes.c
    USES oneid_turn)
