oneid_layer(host HEADERS include/host/host.h
    SOURCES check_job.c checkpoint_queue.c exporter.c file_jobs.c host.c log_scrub.c log_writer.c
            loop.c node_status.c sockets.c state_jobs.c workers.c
    USES oneid_copies oneid_core oneid_files oneid_segment_index oneid_process oneid_query)
