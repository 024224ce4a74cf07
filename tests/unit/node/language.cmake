oneid_test(NAME test_index_programme SOURCES test_index_programme.c index_rig.c
    USES oneid_segment_index oneid_segment oneid_cluster)
