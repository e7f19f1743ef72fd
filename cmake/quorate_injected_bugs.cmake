# QUORATE_SRC is the folder from which src is compiled. With QUORATE_INJECTED_BUGS it is a copy that has the bugs in it
# (tests/model/injected_bugs/README.md), and QUORATE_BUG_NAMES has their names, with commas between them.
set(QUORATE_SRC ${PROJECT_SOURCE_DIR}/src)
if(QUORATE_INJECTED_BUGS)
  set(bugs ${PROJECT_SOURCE_DIR}/tests/model/injected_bugs)
  file(GLOB_RECURSE inputs CONFIGURE_DEPENDS ${QUORATE_SRC}/*.h ${QUORATE_SRC}/*.cc ${bugs}/*.txt)
  set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${inputs} ${bugs}/inject.py)
  set(QUORATE_SRC ${PROJECT_BINARY_DIR}/injected)
  execute_process(COMMAND ${bugs}/inject.py ${QUORATE_SRC}
    OUTPUT_VARIABLE QUORATE_BUG_NAMES OUTPUT_STRIP_TRAILING_WHITESPACE COMMAND_ERROR_IS_FATAL ANY)
endif()
