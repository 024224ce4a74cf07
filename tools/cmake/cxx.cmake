# C++ for the one file that calls simdjson. It takes the flags of C, and the C compiler links the programs.
enable_language(CXX)
set(CMAKE_CXX_STANDARD 23)
set(CMAKE_CXX23_STANDARD_COMPILE_OPTION -std=c++2b) # clang-tidy 14 knows only this spelling
set(CMAKE_CXX_STANDARD_REQUIRED ON)
set(CMAKE_CXX_EXTENSIONS OFF)
set(CMAKE_CXX_SCAN_FOR_MODULES OFF)
set(CMAKE_CXX_COMPILER_LAUNCHER ${CMAKE_C_COMPILER_LAUNCHER})
set(CMAKE_CXX_LINKER_PREFERENCE_PROPAGATES OFF)
set(CMAKE_CXX_FLAGS "${CMAKE_C_FLAGS} -fno-exceptions -fno-rtti")
foreach(type DEBUG RELEASE RELWITHDEBINFO MINSIZEREL)
    set(CMAKE_CXX_FLAGS_${type} "${CMAKE_C_FLAGS_${type}}")
endforeach()
# These two checks need the sanitizer's runtime for C++, which clang links only as clang++.
if(ONEID_SANITIZE AND CMAKE_CXX_COMPILER_ID STREQUAL "Clang")
    target_compile_options(oneid_flags INTERFACE $<$<COMPILE_LANGUAGE:CXX>:-fno-sanitize=function,vptr>)
endif()
