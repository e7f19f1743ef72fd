quorate_executable(counter DEPS quorate_server)
