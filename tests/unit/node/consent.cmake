foreach(name test_consent test_consent_random)
    oneid_test(NAME ${name} SOURCES ${name}.c consent_rig.c imports_rig.c machine_rig.c records_rig.c saga_rig.c
        USES oneid_profiles oneid_prepare)
endforeach()
