# Quorate: top of the build. The libraries are made from the table tools/layers.toml; the rules for that stand in cmake/.
#
# Options:
#   QUORATE_TESTS      unit tests beside the code (on by default; the shipping build turns them off)
#   QUORATE_INJECTED_BUGS     the build with injected bugs, chosen by flag at run time; never shipped
#   QUORATE_NEXT_VERSION      with one more field and command, to test upgrades (src/base/version.h); never shipped
#   QUORATE_LINE_TABLES       line numbers in stack traces and profiles of optimised builds with tests (on by default)
#   QUORATE_SANITIZE   e.g. "address,undefined" or "thread"
#   QUORATE_FUZZ       libFuzzer targets under tests/fuzz (clang)
#   QUORATE_UNITY      sources of a folder compiled together: a fifth of the compile time (on by default)
#   QUORATE_PURE_ONLY  only the layers that need nothing but the standard library (what wasm builds)
cmake_minimum_required(VERSION 3.25)
project(quorate VERSION 0.2.0 LANGUAGES CXX)

option(QUORATE_TESTS "Build the unit tests" ON)
option(QUORATE_INJECTED_BUGS "Compile the injected bugs in" OFF)
option(QUORATE_NEXT_VERSION "Add a version that stands for the next one" OFF)
option(QUORATE_LINE_TABLES "Line numbers in optimised builds with tests" ON)
option(QUORATE_FUZZ "Build the fuzz targets" OFF)
option(QUORATE_UNITY "Compile the sources of a folder together" ON)
option(QUORATE_PURE_ONLY "Build only the layers that need nothing but the standard library" OFF)
set(QUORATE_EDITED "" CACHE STRING "Sources that a build without tests compiles alone, with commas between them")
set(QUORATE_SANITIZE "" CACHE STRING "Sanitizers, as -fsanitize= takes them")

if(NOT CMAKE_BUILD_TYPE)
  set(CMAKE_BUILD_TYPE Release CACHE STRING "" FORCE)
endif()

list(APPEND CMAKE_MODULE_PATH ${CMAKE_SOURCE_DIR}/cmake)
include(quorate_compiler)
include(quorate_cache)
include(quorate_dependencies)
include(quorate_layers)
include(quorate_bundles)
include(quorate_library)
include(quorate_embed)
include(quorate_proto)

if(QUORATE_TESTS)
  enable_testing()
endif()

if(NOT QUORATE_PURE_ONLY)
  quorate_proto_library(quorate_proto ${CMAKE_SOURCE_DIR}/proto)
endif()
add_subdirectory(src)

if(QUORATE_PURE_ONLY)
  list(APPEND parts apps/simulator/wasm)
else()
  file(GLOB services RELATIVE ${CMAKE_SOURCE_DIR} examples/*)
  list(APPEND parts apps/quorate apps/simulator ${services})
endif()
if(QUORATE_TESTS)
  list(APPEND parts bench)
endif()
if(QUORATE_FUZZ)
  list(APPEND parts tests/fuzz)
endif()
foreach(part IN LISTS parts)
  if(EXISTS ${CMAKE_SOURCE_DIR}/${part}/CMakeLists.txt)
    add_subdirectory(${part})
  endif()
endforeach()
