# A standalone project: copy this folder, and build it against an installed Quorate.
# On Debian it needs libcpp-httplib-dev and pkgconf.
cmake_minimum_required(VERSION 4.4)
project(sharded LANGUAGES CXX)
set(CMAKE_CXX_STANDARD 17)

find_package(quorate 0.8 REQUIRED)
find_package(PkgConfig REQUIRED)
pkg_check_modules(httplib REQUIRED IMPORTED_TARGET cpp-httplib)

add_executable(sharded main.cc)
target_link_libraries(sharded PRIVATE quorate::quorate PkgConfig::httplib)

enable_testing()
add_executable(sharded_test sharded_test.cc)
target_link_libraries(sharded_test PRIVATE quorate::simulate)
add_test(NAME sharded_test COMMAND sharded_test)
