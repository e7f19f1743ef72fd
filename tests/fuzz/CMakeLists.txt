# quorate-fuzz: the fuzz targets, for clang's libFuzzer. `./dev check fuzz` runs them.
file(GLOB sources CONFIGURE_DEPENDS *.cc)
add_executable(quorate-fuzz ${sources})
target_include_directories(quorate-fuzz PRIVATE ${PROJECT_SOURCE_DIR}/apps/quorate)
target_link_libraries(quorate-fuzz PRIVATE quorate_parts quorate_library_service quorate_public_headers quorate_proto GTest::gtest OpenSSL::Crypto Snappy::snappy)
target_compile_options(quorate-fuzz PRIVATE ${QUORATE_WARNINGS} -O0) # the time is spent in the libraries
target_link_options(quorate-fuzz PRIVATE -fsanitize=fuzzer)
set_target_properties(quorate-fuzz PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR})
quorate_unity(quorate-fuzz 10)
