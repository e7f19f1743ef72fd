# simulator.wasm, for the wasm-check preset: handles the requests of `quorate sim serve` without a server.
set(answers play_link.cc play_api.cc printed_run.cc simulated_protocols.cc simulated_services.cc step_writer.cc)
list(TRANSFORM answers PREPEND ${CMAKE_CURRENT_SOURCE_DIR}/../)
add_executable(simulator simulator.cc ${answers})
target_include_directories(simulator PRIVATE ${CMAKE_CURRENT_SOURCE_DIR}/..)
target_link_libraries(simulator PRIVATE quorate_simulator_play quorate_simulator_runs quorate_ranges_sim quorate_simulator_scenarios quorate_consensus_protocols quorate_tests_model_async_copy)
target_compile_options(simulator PRIVATE ${QUORATE_WARNINGS} -fno-exceptions)
# With the stack placed first, a stack overflow traps instead of overwriting other data.
target_link_options(simulator PRIVATE -mexec-model=reactor -Wl,--strip-all -Wl,--stack-first -Wl,-z,stack-size=1048576)
set_target_properties(simulator PROPERTIES SUFFIX .wasm RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR})
