foreach(part loop http batch lines sdk reads push run)
    add_subdirectory(${part})
endforeach()

add_executable(oneid-gateway main.c routes.c)
target_link_libraries(oneid-gateway PRIVATE oneid_warnings oneid_gateway_run
    # the layers that routes.c names
    oneid_gateway_batch oneid_gateway_lines oneid_gateway_sdk oneid_gateway_reads oneid_gateway_push)
