find_package(Threads REQUIRED)
oneid_layer(process
    HEADERS include/process/mailbox.h include/process/pool.h include/process/process.h
            include/process/state_slot.h include/process/thread.h
    SOURCES mailbox.c pool.c process.c state_slot.c thread.c
    USES oneid_base oneid_cluster oneid_metrics oneid_proto oneid_segment oneid_state oneid_turn
         Threads::Threads)
set_source_files_properties(thread.c PROPERTIES COMPILE_DEFINITIONS _GNU_SOURCE) # CPU_COUNT
target_compile_definitions(oneid_process INTERFACE _POSIX_C_SOURCE=200809L) # pthread_rwlock_t in a header
