oneid_test(NAME test_standing SOURCES test_standing.c imports_rig.c machine_rig.c records_rig.c saga_rig.c
    USES oneid_profiles oneid_prepare)
