# The unit tests. Each folder directly under src has one GoogleTest program, such as quorate_etcd_test, for all tests below it.
# Headers take most of a test's compile time, so a program's sources are compiled in large batches.
#
# A folder with `long_tests` in tools/layers.toml has a program of its own, which is optimised. So has each folder outside src, without
# optimisation. CTest runs a program in its folder.

# Test code needs no hardening. Without that and without exceptions, it compiles in three quarters of the time.
set(QUORATE_TEST_FLAGS ${QUORATE_WARNINGS} -U_FORTIFY_SOURCE -fno-stack-protector -fno-stack-clash-protection)
# The folders of the test programs whose sources, or the headers that they include, use exceptions.
set(QUORATE_THROWING_TESTS library ranges server)

# quorate_tests(<folder> SOURCES <file>... LINK <target>...)
function(quorate_tests folder)
  cmake_parse_arguments(PARSE_ARGV 1 arg "" "" "SOURCES;LINK")
  if(NOT folder_${folder}_long_tests AND NOT folder MATCHES "^(apps|tests)/")
    string(REGEX REPLACE "/.*" "" folder ${folder})
  endif()
  quorate_names(name ${folder})
  if(NOT TARGET ${name}_test)
    quorate_test_program(${name}_test ${folder})
    quorate_unity(${name}_test 28)
  endif()
  target_sources(${name}_test PRIVATE ${arg_SOURCES})
  target_link_libraries(${name}_test PRIVATE ${arg_LINK})

  # `./dev test NAME` asks for a program from only the source that has the test. It links only what the source's folder needs.
  string(REPLACE "," ";" selected "${QUORATE_SELECTED_TESTS}")
  foreach(source IN LISTS selected)
    if(${PROJECT_SOURCE_DIR}/${source} IN_LIST arg_SOURCES)
      string(MAKE_C_IDENTIFIER selected_${source} program)
      quorate_test_program(${program} ${folder})
      target_sources(${program} PRIVATE ${PROJECT_SOURCE_DIR}/${source})
      target_link_libraries(${program} PRIVATE ${arg_LINK})
    endif()
  endforeach()
endfunction()

# quorate_test_program(<name> <folder>): a program without sources, and its entry for CTest.
function(quorate_test_program name folder)
  add_executable(${name})
  target_link_libraries(${name} PRIVATE ${QUORATE_TEST_LINK})
  target_compile_options(${name} PRIVATE ${QUORATE_TEST_FLAGS})
  # Test code is not optimised, which saves a third of its compile time, unless it would then run much longer.
  if(folder IN_LIST QUORATE_THROWING_TESTS)
    target_compile_options(${name} PRIVATE -O0)
  elseif(folder_${folder}_long_tests AND NOT CMAKE_BUILD_TYPE STREQUAL "Debug")
    target_compile_options(${name} PRIVATE -O1 -fno-exceptions)
  else()
    target_compile_options(${name} PRIVATE -O0 -fno-exceptions)
    quorate_reuse_test_headers(${name})
  endif()

  quorate_directory(directory ${folder})
  add_test(NAME ${name} COMMAND ${name} WORKING_DIRECTORY ${directory})
  if(QUORATE_SANITIZE)
    set(supp suppressions=${PROJECT_SOURCE_DIR}/tests)
    set_tests_properties(${name} PROPERTIES TIMEOUT 2400 ENVIRONMENT "TSAN_OPTIONS=${supp}/tsan.supp;LSAN_OPTIONS=${supp}/lsan.supp")
  elseif(NOT CMAKE_CROSSCOMPILING) # an emulator is ten times slower
    set_tests_properties(${name} PROPERTIES TIMEOUT 600)
  endif()
endfunction()

# quorate_reuse_test_headers(<target>): GoogleTest and the standard library are parsed once for most unoptimised tests.
function(quorate_reuse_test_headers target)
  if(NOT QUORATE_UNITY OR NOT CMAKE_CXX_COMPILER_ID STREQUAL "GNU")
    return()
  endif()
  if(NOT TARGET quorate_test_headers)
    file(CONFIGURE OUTPUT ${PROJECT_BINARY_DIR}/empty.cc CONTENT "")
    add_executable(quorate_test_headers ${PROJECT_BINARY_DIR}/empty.cc)
    target_link_libraries(quorate_test_headers PRIVATE ${QUORATE_TEST_LINK})
    target_compile_options(quorate_test_headers PRIVATE ${QUORATE_TEST_FLAGS} -O0 -fno-exceptions)
    target_precompile_headers(quorate_test_headers PRIVATE <gtest/gtest.h> <algorithm> <chrono> <deque> <expected> <ranges> <span>)
  endif()
  target_precompile_headers(${target} REUSE_FROM quorate_test_headers)
  target_compile_options(${target} PRIVATE -Wno-error=invalid-pch) # with other flags, gcc parses the headers as usual
endfunction()
