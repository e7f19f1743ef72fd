# A standalone project: copy this folder, and build it against an installed Quorate.
cmake_minimum_required(VERSION 4.4)
project(counter LANGUAGES C CXX)
set(CMAKE_CXX_STANDARD 17)

find_package(quorate 0.8 REQUIRED)

add_executable(counter counter.cc)
target_link_libraries(counter PRIVATE quorate::quorate)

add_executable(counter_c counter.c)
target_link_libraries(counter_c PRIVATE quorate::c)

enable_testing()
add_executable(counter_test counter_test.cc)
target_link_libraries(counter_test PRIVATE quorate::simulate)
add_test(NAME counter_test COMMAND counter_test)
