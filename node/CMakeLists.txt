foreach(part store table_copy log restored segment_index profiles raft state core shell)
    add_subdirectory(${part})
endforeach()

add_executable(oneid-node main.c)
target_link_libraries(oneid-node PRIVATE oneid_warnings oneid_node_shell oneid_router_shell Threads::Threads)
