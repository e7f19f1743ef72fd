# A standalone project: copy this folder, and build it against an installed Quorate.
cmake_minimum_required(VERSION 4.4)
project(locks LANGUAGES CXX)
set(CMAKE_CXX_STANDARD 17)

find_package(quorate 0.8 REQUIRED)

add_executable(locks main.cc)
target_link_libraries(locks PRIVATE quorate::quorate)

enable_testing()
add_executable(locks_test locks_test.cc)
target_link_libraries(locks_test PRIVATE quorate::simulate)
add_test(NAME locks_test COMMAND locks_test)
