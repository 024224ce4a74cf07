# Compiler flags for all targets; generated code links oneid_flags only.
add_library(oneid_flags INTERFACE)
target_compile_definitions(oneid_flags INTERFACE _POSIX_C_SOURCE=200809L)
target_compile_options(oneid_flags INTERFACE -fno-omit-frame-pointer)
if(ONEID_SANITIZE)
    target_compile_options(oneid_flags INTERFACE -fsanitize=${ONEID_SANITIZE} -fno-sanitize-recover=all)
    target_link_options(oneid_flags INTERFACE -fsanitize=${ONEID_SANITIZE})
    find_program(MOLD mold) # links the many test programs several times as fast
    if(MOLD AND NOT ONEID_FUZZ)
        target_link_options(oneid_flags INTERFACE -fuse-ld=mold)
    endif()
endif()
if(ONEID_LTO AND CMAKE_C_COMPILER_ID STREQUAL "GNU")
    target_compile_options(oneid_flags INTERFACE -flto=auto)
    target_link_options(oneid_flags INTERFACE -flto=auto)
    # GCC zeroes structs of a few hundred bytes with `rep stos`, which starts slowly; libc's memset does not.
    if(CMAKE_SYSTEM_PROCESSOR STREQUAL "x86_64")
        target_compile_options(oneid_flags INTERFACE -mstringop-strategy=libcall)
    endif()
endif()
# The programs of the first build write their counts beside the objects, where the second build finds them.
if(ONEID_PROFILE STREQUAL "generate")
    target_compile_options(oneid_flags INTERFACE -fprofile-generate)
    target_link_options(oneid_flags INTERFACE -fprofile-generate)
elseif(ONEID_PROFILE STREQUAL "use")
    # Threads count without locks, so the counts need correcting. Code that the load never ran stays optimised for speed.
    set(guided -fprofile-use -fprofile-correction -fprofile-partial-training -Wno-missing-profile -Wno-coverage-mismatch)
    target_compile_options(oneid_flags INTERFACE ${guided})
    target_link_options(oneid_flags INTERFACE ${guided})
elseif(ONEID_PROFILE)
    message(FATAL_ERROR "ONEID_PROFILE is '${ONEID_PROFILE}': give generate, use, or nothing")
endif()
# GCC 14.2 (Debian 13) swaps the arms of `mask >> n & 1 ? a : b` when it uses the instruction `bt`.
# GCC 12 does not. tests/unit/base/test_compiler.c shows the fault. The plain debug build is not optimised,
# and clang's tools, which read its commands, refuse this option.
if(CMAKE_C_COMPILER_ID STREQUAL "GNU" AND CMAKE_C_COMPILER_VERSION VERSION_GREATER_EQUAL 13
   AND CMAKE_SYSTEM_PROCESSOR STREQUAL "x86_64" AND (ONEID_SANITIZE OR NOT CMAKE_BUILD_TYPE STREQUAL "Debug"))
    target_compile_options(oneid_flags INTERFACE -mtune-ctrl=^use_bt)
    target_link_options(oneid_flags INTERFACE -mtune-ctrl=^use_bt)
endif()
# A fused multiply-add rounds once instead of twice, so processors would disagree. GCC fuses nothing in standard C.
if(NOT CMAKE_SYSTEM_PROCESSOR STREQUAL "x86_64")
    target_compile_options(oneid_flags INTERFACE $<$<NOT:$<COMPILE_LANG_AND_ID:C,GNU>>:-ffp-contract=off>)
endif()
if(ONEID_COVERAGE)
    target_compile_options(oneid_flags INTERFACE --coverage)
    target_link_options(oneid_flags INTERFACE --coverage)
endif()
if(ONEID_FUZZ)
    target_compile_options(oneid_flags INTERFACE -fsanitize=fuzzer-no-link)
endif()

add_library(oneid_warnings INTERFACE)
target_link_libraries(oneid_warnings INTERFACE oneid_flags)
target_compile_options(oneid_warnings INTERFACE
    -Wall -Wextra -Wpedantic -Wshadow -Wconversion -Wsign-conversion $<$<COMPILE_LANGUAGE:C>:-Wstrict-prototypes>
    $<$<COMPILE_LANGUAGE:C>:-Wmissing-prototypes> -Wformat=2 -Wvla -Wcast-qual -Wswitch-enum -Wnull-dereference)
if(CMAKE_C_COMPILER_ID STREQUAL "GNU")
    target_compile_options(oneid_warnings INTERFACE -Wlogical-op -Wduplicated-cond)
endif()
# A sanitizer's code, or a profile, misleads the optimiser's warnings. The builds without one keep them.
if((ONEID_SANITIZE OR ONEID_PROFILE) AND CMAKE_C_COMPILER_ID STREQUAL "GNU")
    target_compile_options(oneid_warnings INTERFACE -Wno-maybe-uninitialized -Wno-null-dereference -Wno-array-bounds
        -Wno-format-overflow -Wno-format-truncation -Wno-stringop-overflow -Wno-stringop-overread
        -Wno-stringop-truncation)
endif()
if(ONEID_WERROR)
    target_compile_options(oneid_warnings INTERFACE -Werror)
endif()
