oneid_test(NAME test_prepare SOURCES test_prepare.c USES oneid_prepare)
oneid_test(NAME test_permit SOURCES test_permit.c USES oneid_permit oneid_gather)
oneid_test(NAME test_audit_file SOURCES test_audit_file.c USES oneid_serve Threads::Threads THREADS)
target_include_directories(test_audit_file PRIVATE $<TARGET_PROPERTY:oneid_serve,SOURCE_DIR>)
target_link_options(test_audit_file PRIVATE LINKER:--wrap=fsync)
oneid_test(NAME test_gather SOURCES test_gather.c USES oneid_gather)
oneid_test(NAME test_gather_merges SOURCES test_gather_merges.c machine_rig.c
    USES oneid_gather oneid_machine)
oneid_test(NAME test_gather_segments SOURCES test_gather_segments.c USES oneid_gather)
oneid_test(NAME test_survey SOURCES test_survey.c USES oneid_gather)
oneid_test(NAME test_iso_time SOURCES test_iso_time.c USES oneid_prepare)
oneid_test(NAME test_follow SOURCES test_follow.c USES oneid_follow)
oneid_test(NAME test_errand SOURCES test_errand.c USES oneid_gather)
foreach(module agenda firsts gate idcache ignored known router shards)
    oneid_test(NAME test_${module} SOURCES test_${module}.c USES oneid_route)
    target_include_directories(test_${module} PRIVATE $<TARGET_PROPERTY:oneid_route,SOURCE_DIR>)
endforeach()

# base/ and proto/ have clocks and sockets beside their pure parts, so the linker alone would allow them.
add_test(NAME router_has_no_io COMMAND ${CMAKE_NM} --undefined-only $<TARGET_FILE:oneid_route>
    $<TARGET_FILE:oneid_saga> $<TARGET_FILE:oneid_gather> $<TARGET_FILE:oneid_follow> $<TARGET_FILE:oneid_prepare>
    $<TARGET_FILE:oneid_permit>)
set(io_symbols
    " U (net|server|endpoint|frame|inbox|outbox|security|http|whole_file|pthread|epoll|zmq)_"
    " U (clock_(wall|mono|gettime|set_timezone)|link_(open|send|recv|flush)|log_(re)?open)"
    " U (f?open(64)?|read|write|socket|poll|time|gettimeofday|nanosleep|rand|random|getrandom|getenv)\n")
set_tests_properties(router_has_no_io PROPERTIES FAIL_REGULAR_EXPRESSION "${io_symbols}")
