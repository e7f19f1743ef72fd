# A user's project that builds the library from its sources, in the folder SOURCES. The counter's code is in a shared object.
cmake_minimum_required(VERSION 4.4)
project(outside VERSION 7 LANGUAGES CXX)
set(CMAKE_CXX_STANDARD 17)
set(CMAKE_CXX_EXTENSIONS OFF)

if(WAY STREQUAL "FetchContent")
  include(FetchContent)
  FetchContent_Declare(quorate SOURCE_DIR ${SOURCES})
  FetchContent_MakeAvailable(quorate)
elseif(WAY STREQUAL "add_subdirectory")
  add_subdirectory(${SOURCES} quorate)
endif()

add_library(shared_counter SHARED ${SOURCES}/examples/counter/counter.cc)
file(CONFIGURE OUTPUT empty.cc CONTENT "")
add_executable(counter ${PROJECT_BINARY_DIR}/empty.cc)
target_link_libraries(counter PRIVATE shared_counter)

if(WAY)
  target_link_libraries(shared_counter PRIVATE quorate::quorate)
  add_executable(counter_test EXCLUDE_FROM_ALL ${SOURCES}/examples/counter/counter_test.cc)
  target_link_libraries(counter_test PRIVATE quorate::simulate)
endif()
