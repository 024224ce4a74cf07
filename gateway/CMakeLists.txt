foreach(part loop http batch lines)
    add_subdirectory(${part})
endforeach()
add_subdirectory(push)
add_subdirectory(run)

add_executable(oneid-gateway main.c routes.c)
target_link_libraries(oneid-gateway PRIVATE oneid_warnings oneid_gateway_run)
# The layers that routes.c names.
target_link_libraries(oneid-gateway PRIVATE oneid_gateway_batch oneid_gateway_lines)

add_subdirectory(reads)
target_link_libraries(oneid-gateway PRIVATE oneid_gateway_reads)
add_subdirectory(sdk)
target_link_libraries(oneid-gateway PRIVATE oneid_gateway_sdk)
target_link_libraries(oneid-gateway PRIVATE oneid_gateway_push)
