oneid_test(NAME test_pending SOURCES test_pending.c machine_rig.c records_rig.c saga_rig.c USES oneid_profiles oneid_prepare)
