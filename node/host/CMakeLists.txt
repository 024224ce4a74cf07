find_package(Threads REQUIRED)
oneid_layer(host HEADERS include/host/host.h
    SOURCES batch.c check_peers.c check_thread.c checking.c checkpoint_thread.c damage.c figures.c forming.c front.c host.c keeper.c log_thread.c
            maps.c message.c peers.c placing.c query.c query_pool.c query_thread.c receiving.c record.c remains.c
            scrub.c scrub_log.c segments.c shard.c shard_apply.c shard_drop.c shard_group.c shard_install.c shard_open.c timing.c
            transfer_job.c transfer_thread.c view.c watch_thread.c watching.c
    USES oneid_base oneid_metrics oneid_cluster oneid_proto oneid_segment oneid_store oneid_wal oneid_machine
         oneid_index oneid_replica oneid_meta oneid_transfer
    OWNS Threads::Threads)
target_include_directories(oneid_host PRIVATE ${CMAKE_CURRENT_SOURCE_DIR})
