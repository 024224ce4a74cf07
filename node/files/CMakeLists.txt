oneid_layer(files
    HEADERS include/files/damage.h include/files/install.h include/files/node_folder.h
            include/files/opening.h include/files/record.h include/files/remains.h
            include/files/shard_folder.h include/files/shared_log.h
    SOURCES damage.c install.c node_folder.c opening.c record.c remains.c shard_folder.c shared_log.c
    USES oneid_membership oneid_process oneid_raft oneid_store oneid_wal)
