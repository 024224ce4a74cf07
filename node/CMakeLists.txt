foreach(part disk store log segment_index profiles raft membership transfer state turn shard core
        process files query copies host)
    add_subdirectory(${part})
endforeach()

add_executable(oneid-node main.c)
target_link_libraries(oneid-node PRIVATE oneid_warnings oneid_host Threads::Threads)
