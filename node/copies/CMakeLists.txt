oneid_layer(copies HEADERS include/copies/copy_files.h include/copies/transfer_thread.h
    SOURCES copy_files.c receiving.c transfer_job.c transfer_thread.c
    USES oneid_process oneid_transfer
    OWNS oneid_files)
