# The node's shell: sockets, threads and files. It performs the core's effects.
oneid_layer(node_shell
    HEADERS include/shell/host.h
    SOURCES check_job.c checkpoint_queue.c exporter.c file_jobs.c host.c index_jobs.c inner.c log_scrub.c log_writer.c
            loop.c memory_parts.c node_status.c readers.c readiness.c sockets.c state_jobs.c watchdog.c workers.c
            files/damage.c files/install.c files/node_folder.c files/opening.c files/record.c files/remains.c
            files/shard_folder.c files/shared_log.c
            query/query.c query/query_pool.c query/query_threads.c query/range.c query/reports.c
            query/candidates.c query/quick_counts.c query/table_search.c query/watch_rows.c query/watch_thread.c
            threads/mailbox.c threads/pool.c threads/process.c threads/state_slot.c threads/thread.c
            threads/yielding.c
            transfer/copy_files.c transfer/receiving.c transfer/transfer_job.c transfer/transfer_thread.c
    USES oneid_node_core oneid_restored oneid_segment_wire oneid_net_zmq Threads::Threads)
target_include_directories(oneid_node_shell PRIVATE ${CMAKE_CURRENT_SOURCE_DIR})
set_source_files_properties(threads/thread.c PROPERTIES COMPILE_DEFINITIONS _GNU_SOURCE) # CPU_COUNT
