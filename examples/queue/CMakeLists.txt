# A standalone project: copy this folder, and build it against an installed Quorate.
# On Debian it needs libsqlite3-dev, libcpp-httplib-dev and pkgconf.
cmake_minimum_required(VERSION 4.4)
project(queue LANGUAGES CXX)
set(CMAKE_CXX_STANDARD 17)

find_package(quorate 0.7 REQUIRED)
find_package(SQLite3 3.35 REQUIRED)
find_package(PkgConfig REQUIRED)
pkg_check_modules(httplib REQUIRED IMPORTED_TARGET cpp-httplib)

add_executable(queue main.cc)
target_link_libraries(queue PRIVATE quorate::quorate SQLite::SQLite3 PkgConfig::httplib)

enable_testing()
add_executable(queue_test queue_test.cc)
target_link_libraries(queue_test PRIVATE quorate::simulate SQLite::SQLite3)
add_test(NAME queue_test COMMAND queue_test)
