# Calls that only oneidctl and the gateway make. They use the client's insides, and are no part of liboneid.
oneid_layer(audit
    HEADERS include/audit/calls.h
    SOURCES calls.c
    USES oneid_client
    OWNS PkgConfig::SODIUM)
target_include_directories(oneid_audit PRIVATE $<TARGET_PROPERTY:oneid_client,SOURCE_DIR>)
