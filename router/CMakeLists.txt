foreach(part hashing merge prepare permit report count admin watch cross core shell)
    add_subdirectory(${part})
endforeach()

add_executable(oneid-router main.c)
target_link_libraries(oneid-router PRIVATE oneid_warnings oneid_router_shell Threads::Threads)
