# A standalone project: copy this folder, and build it against an installed Quorate. Or pass -DQUORATE_GIT=URL to build that too.
# On Debian it needs libsqlite3-dev, libcpp-httplib-dev and pkgconf.
cmake_minimum_required(VERSION 4.4)
project(sqlite LANGUAGES CXX)
set(CMAKE_CXX_STANDARD 17)

if(QUORATE_GIT)
  include(FetchContent)
  FetchContent_Declare(quorate GIT_REPOSITORY ${QUORATE_GIT} GIT_TAG origin/HEAD)
  FetchContent_MakeAvailable(quorate)
else()
  find_package(quorate 0.8 REQUIRED)
endif()
find_package(SQLite3 3.35 REQUIRED)
find_package(PkgConfig REQUIRED)
pkg_check_modules(httplib REQUIRED IMPORTED_TARGET cpp-httplib)

add_executable(sqlite main.cc)
target_link_libraries(sqlite PRIVATE quorate::quorate SQLite3::SQLite3 PkgConfig::httplib)

enable_testing()
add_executable(sqlite_test sqlite_test.cc)
target_link_libraries(sqlite_test PRIVATE quorate::simulate SQLite3::SQLite3)
add_test(NAME sqlite_test COMMAND sqlite_test)
