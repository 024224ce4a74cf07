oneid_test(NAME test_transfer_message SOURCES test_transfer_message.c USES oneid_transfer)
oneid_test(NAME test_transfer SOURCES test_transfer.c transfer_rig.c USES oneid_transfer)
oneid_test(NAME test_transfer_thread SOURCES test_transfer_thread.c process_rig.c
    USES oneid_copies oneid_files THREADS)
oneid_test(NAME test_shard_install SOURCES test_shard_install.c process_rig.c USES oneid_files THREADS)
