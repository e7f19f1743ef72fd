# Quorate: top of the build. The libraries are made from the table tools/layers.toml; the rules for that stand in cmake/.
#
# Options for those who use the library (docs/library):
#   QUORATE_LIBRARY_ONLY      only quorate::quorate, quorate::simulate and quorate::c; always so inside another project
#   QUORATE_TLS               with QUORATE_LIBRARY_ONLY: use OpenSSL 3 (on by default if it is installed)
#   QUORATE_ZSTD              likewise: compress snapshots with zstd
#   QUORATE_INSTALL           inside another project: install the library with that project (off by default)
#
# Options for work on Quorate:
#   QUORATE_TESTS      unit tests beside the code (on by default; the shipping build turns them off)
#   QUORATE_INJECTED_BUGS     compiles a copy of src with the bugs and the next version of tests/model/injected_bugs; never shipped
#   QUORATE_LINE_TABLES       line numbers in stack traces and profiles of the release build; an eighth more compile time
#   QUORATE_SANITIZE   e.g. "address,undefined" or "thread"
#   QUORATE_FUZZ       libFuzzer targets under tests/fuzz (clang)
#   QUORATE_COVERAGE   counters for llvm-cov in the pure folders (clang)
#   QUORATE_UNITY      related folders compiled as one file: a fifth of the compile time (on by default)
#   QUORATE_PURE_ONLY  only the layers that need nothing but the standard library (what wasm builds)
cmake_minimum_required(VERSION 4.4)
project(quorate VERSION 0.8.0 LANGUAGES CXX)

# Debian's cross compiler for arm64 is the only one that may be older.
if(CMAKE_CXX_COMPILER_ID STREQUAL "GNU" AND CMAKE_CXX_COMPILER_VERSION VERSION_LESS 16 AND NOT CMAKE_CROSSCOMPILING)
  message(FATAL_ERROR "Quorate needs GCC 16 or later, and ${CMAKE_CXX_COMPILER} is ${CMAKE_CXX_COMPILER_VERSION}. `./dev build` fetches one.")
endif()

if(PROJECT_IS_TOP_LEVEL)
  include(CMakeDependentOption)
  option(QUORATE_LIBRARY_ONLY "Build only the library" OFF)
  cmake_dependent_option(QUORATE_TESTS "Build the unit tests" ON "NOT QUORATE_LIBRARY_ONLY" OFF)
  option(QUORATE_INJECTED_BUGS "Compile the injected bugs in" OFF)
  option(QUORATE_LINE_TABLES "Line numbers in the release build" OFF)
  option(QUORATE_FUZZ "Build the fuzz targets" OFF)
  option(QUORATE_COVERAGE "Count the lines and branches of the pure folders that run" OFF)
  option(QUORATE_PURE_ONLY "Build only the layers that need nothing but the standard library" OFF)
  set(QUORATE_EDITED "" CACHE STRING "Sources that are compiled alone, with commas between them")
  set(QUORATE_SELECTED_TESTS "" CACHE STRING "Test sources that also get a program of their own, with commas between them")
  set(QUORATE_SANITIZE "" CACHE STRING "Sanitizers, as -fsanitize= takes them")
  if(NOT CMAKE_BUILD_TYPE)
    set(CMAKE_BUILD_TYPE Release CACHE STRING "" FORCE)
  endif()
else()
  set(QUORATE_LIBRARY_ONLY ON)
  set(QUORATE_TESTS OFF)
endif()
option(QUORATE_UNITY "Compile the sources of a folder together" ON)

list(PREPEND CMAKE_MODULE_PATH ${PROJECT_SOURCE_DIR}/cmake)
if(PROJECT_IS_TOP_LEVEL)
  include(quorate_compiler)
  include(quorate_cache)
else()
  include(quorate_subproject)
endif()
include(quorate_dependencies)
include(quorate_layers)
include(quorate_injected_bugs)
include(quorate_bundles)
include(quorate_library)
include(quorate_tests)
include(quorate_embed)

if(QUORATE_TESTS)
  enable_testing()
endif()

if(QUORATE_LIBRARY_ONLY)
  add_subdirectory(src EXCLUDE_FROM_ALL)
  include(quorate_public)
  return()
endif()

include(quorate_proto)
if(QUORATE_PURE_ONLY)
  add_subdirectory(src)
  add_subdirectory(apps/simulator/wasm)
else()
  quorate_proto_library(quorate_proto ${PROJECT_SOURCE_DIR}/proto EXCEPT quorate/operator) # field lists encode those
  add_subdirectory(src)
  include(quorate_public)
  add_subdirectory(apps/quorate)
  add_subdirectory(apps/simulator)
endif()
if(QUORATE_TESTS)
  add_subdirectory(bench)
endif()
if(QUORATE_FUZZ)
  add_subdirectory(tests/fuzz)
endif()
