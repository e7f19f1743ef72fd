# Built like a user's project, against the installed library.
cmake_minimum_required(VERSION 4.4)
project(member LANGUAGES CXX)
set(CMAKE_CXX_STANDARD 17)

find_package(quorate REQUIRED)
add_compile_options(-Werror -Wall -Wextra)

add_executable(member member.cc)
target_link_libraries(member PRIVATE quorate::quorate)

add_executable(guest guest.cc)
target_link_libraries(guest PRIVATE quorate::quorate)

add_executable(store_test EXCLUDE_FROM_ALL store_test.cc)
target_link_libraries(store_test PRIVATE quorate::simulate)
