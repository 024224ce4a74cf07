# Fault tests with real processes; see run. Two programs: the ledger, and a network that injects
# faults.
add_executable(oneid-fault-ledger ledger.c)
target_link_libraries(oneid-fault-ledger PRIVATE oneid_warnings oneid)
add_executable(oneid-fault-wire wire.c)
target_link_libraries(oneid-fault-wire PRIVATE oneid_warnings)

# A few rounds of the cheap kinds, in every preset; by hand: tests/fault/run --rounds 300
if(NOT ONEID_FUZZ)
    oneid_cluster_test(NAME test_fault LABELS release heavy crowded
        COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/run --rounds 8 --calm-s 1 --rate 400 --in-flight 64 --healthy-s 120 --seed 1
                --transport mixed --only kill wipe stop rolling router cut split replicas)
endif()
