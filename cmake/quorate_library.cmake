# quorate_library(<name> [PURE] [COLD] DEPS <target>... [LIBS <target>...] [TEST_DEPS <target>...] [SUBFOLDERS <name>...])
#
# One folder, one library. Sources are the folder's *.cc; *_test.cc become one GoogleTest executable
# <name>_test, which ctest runs in the folder itself (so that a test finds testdata/ by that name).
#   PURE       layers 0 to 6 and sim: no exceptions, and only other PURE folders are linked
#   COLD       its speed does not matter: -O1 takes a third less compile time than -O2. In a bundle the first folder decides
#   DEPS       the folders in lower layers that this one includes
#   LIBS       third-party libraries
#   TEST_DEPS  what only the tests need
#   SUBFOLDERS whose *.cc belong to this library
# A folder that holds headers only is an INTERFACE library; it becomes STATIC with its first *.cc.
#
# A folder's sources are compiled together (QUORATE_UNITY), because headers take most of the compile time. So a name in an
# anonymous namespace must be unique within the folder; see also quorate_bundles.cmake.
function(quorate_library name)
  cmake_parse_arguments(PARSE_ARGV 1 arg "PURE;COLD" "" "DEPS;LIBS;TEST_DEPS;SUBFOLDERS")
  if(arg_UNPARSED_ARGUMENTS)
    message(FATAL_ERROR "quorate_library(${name}): unknown arguments ${arg_UNPARSED_ARGUMENTS}")
  endif()
  if(arg_PURE AND arg_LIBS)
    message(FATAL_ERROR "quorate_library(${name}): a PURE folder links nothing but the standard library")
  endif()
  if(QUORATE_PURE_ONLY AND NOT arg_PURE)
    return()
  endif()

  list(TRANSFORM arg_SUBFOLDERS REPLACE "(.+)" "${CMAKE_CURRENT_SOURCE_DIR}/\\1/*.cc")
  file(GLOB sources CONFIGURE_DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/*.cc ${arg_SUBFOLDERS})
  set(tests ${sources})
  list(FILTER tests INCLUDE REGEX "_test\\.cc$")
  list(FILTER sources EXCLUDE REGEX "_test\\.cc$")

  set(bundle ${bundle_of_${name}})
  if(bundle)
    target_sources(${bundle} PRIVATE ${sources})
    add_library(${name} ALIAS ${bundle})
    target_link_libraries(${bundle} PRIVATE ${arg_LIBS})
    foreach(lower IN LISTS arg_DEPS)
      if(NOT lower STREQUAL bundle AND NOT bundle_of_${lower} STREQUAL bundle)
        target_link_libraries(${bundle} PUBLIC ${lower})
      endif()
    endforeach()
    return()
  endif()

  if(sources)
    add_library(${name} STATIC ${sources})
    target_include_directories(${name} PUBLIC ${CMAKE_SOURCE_DIR}/src)
    target_link_libraries(${name} PUBLIC ${arg_DEPS} PRIVATE ${arg_LIBS})
    target_compile_options(${name} PRIVATE ${QUORATE_WARNINGS})
    if(arg_PURE)
      target_compile_options(${name} PRIVATE -fno-exceptions)
    endif()
    if(arg_COLD AND CMAKE_BUILD_TYPE STREQUAL "Release")
      target_compile_options(${name} PRIVATE -O1)
    endif()
  else()
    add_library(${name} INTERFACE)
    target_include_directories(${name} INTERFACE ${CMAKE_SOURCE_DIR}/src)
    target_link_libraries(${name} INTERFACE ${arg_DEPS} ${arg_LIBS})
  endif()
  set_target_properties(${name} PROPERTIES QUORATE_PURE "${arg_PURE}")
  quorate_unity(${name})

  if(QUORATE_TESTS AND tests)
    add_executable(${name}_test ${tests})
    target_link_libraries(${name}_test PRIVATE ${name} ${arg_LIBS} ${arg_TEST_DEPS} GTest::gtest GTest::gtest_main)
    target_compile_options(${name}_test PRIVATE ${QUORATE_WARNINGS})
    quorate_unity(${name}_test)
    if(CMAKE_BUILD_TYPE STREQUAL "Release")
      target_compile_options(${name}_test PRIVATE -O1) # a third less compile time than -O2
    endif()
    add_test(NAME ${name}_test COMMAND ${name}_test WORKING_DIRECTORY ${CMAKE_CURRENT_SOURCE_DIR})
    set_tests_properties(${name}_test PROPERTIES TIMEOUT 300)
  endif()
endfunction()

# quorate_unity(<target>): compiles the target's sources together, unless QUORATE_UNITY is off. A build with tests takes eight at
# once, so that a change of one file stays cheap. A build without tests takes all.
function(quorate_unity target)
  get_target_property(type ${target} TYPE)
  if(QUORATE_UNITY AND NOT type STREQUAL "INTERFACE_LIBRARY")
    set_target_properties(${target} PROPERTIES UNITY_BUILD ON UNITY_BUILD_BATCH_SIZE 8)
    if(NOT QUORATE_TESTS)
      set_target_properties(${target} PROPERTIES UNITY_BUILD_BATCH_SIZE 0)
      quorate_compile_edited_alone(${target})
    endif()
    if(CMAKE_CXX_COMPILER_ID STREQUAL "GNU")
      # gcc takes the folder's sources for headers, in which a member of an anonymous type would be a mistake.
      target_compile_options(${target} PRIVATE -Wno-subobject-linkage)
    endif()
  endif()
endfunction()

# quorate_executable(<name> DEPS <target>... [LIBS <target>...]): an application from the folder's *.cc,
# left at the top of the build directory.
#
# If the folder has tests (*_test.cc), everything but main.cc is a library <name>_parts, which the program and <name>_test link.
function(quorate_executable name)
  cmake_parse_arguments(PARSE_ARGV 1 arg "" "" "DEPS;LIBS")
  file(GLOB sources CONFIGURE_DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/*.cc)
  set(tests ${sources})
  list(FILTER tests INCLUDE REGEX "_test\\.cc$")
  list(FILTER sources EXCLUDE REGEX "_test\\.cc$")
  if(NOT sources)
    return()
  endif()
  set(targets ${name})
  if(QUORATE_TESTS AND tests)
    list(FILTER sources EXCLUDE REGEX "/main\\.cc$")
    add_library(${name}_parts STATIC ${sources})
    add_executable(${name} main.cc)
    add_executable(${name}_test ${tests})
    target_link_libraries(${name}_parts PUBLIC ${arg_DEPS} ${arg_LIBS})
    target_link_libraries(${name} PRIVATE ${name}_parts)
    target_link_libraries(${name}_test PRIVATE ${name}_parts GTest::gtest GTest::gtest_main)
    add_test(NAME ${name}_test COMMAND ${name}_test WORKING_DIRECTORY ${CMAKE_CURRENT_SOURCE_DIR})
    set_tests_properties(${name}_test PROPERTIES TIMEOUT 300)
    list(APPEND targets ${name}_parts ${name}_test)
  else()
    add_executable(${name} ${sources})
    target_link_libraries(${name} PRIVATE ${arg_DEPS} ${arg_LIBS})
  endif()
  set_target_properties(${name} PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR})
  foreach(target IN LISTS targets)
    target_compile_options(${target} PRIVATE ${QUORATE_WARNINGS})
    quorate_unity(${target})
    if(CMAKE_BUILD_TYPE STREQUAL "Release")
      target_compile_options(${target} PRIVATE -O1) # commands only parse and print
    endif()
  endforeach()
endfunction()

# quorate_fuzzer(<name> <source>... DEPS <target>...): one libFuzzer executable; the target
# quorate_fuzzers is all of them and what they link.
function(quorate_fuzzer name)
  cmake_parse_arguments(PARSE_ARGV 1 arg "" "" "DEPS")
  add_executable(${name} ${arg_UNPARSED_ARGUMENTS})
  if(NOT TARGET quorate_fuzzers)
    add_custom_target(quorate_fuzzers)
  endif()
  add_dependencies(quorate_fuzzers ${name})
  target_link_libraries(${name} PRIVATE ${arg_DEPS})
  target_compile_options(${name} PRIVATE ${QUORATE_WARNINGS})
  target_link_options(${name} PRIVATE -fsanitize=fuzzer)
  set_target_properties(${name} PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/fuzz)
endfunction()
