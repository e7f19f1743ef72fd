# Turns the steps of CMakeLists.txt into CTest's tests.
#
# tests/verify/run sets TREE, a digest of the sources. It then selects steps by the labels `gate`, `failed` and `passed`.
cmake_path(SET root NORMALIZE ${CMAKE_CURRENT_LIST_DIR}/../..)
set(max_minutes 45)

# phase(<limit> [SLOTS <count>] [PREFIX <word>...]): the following steps start when all earlier ones have ended.
#
#   limit    the minutes after which one of these steps is stopped, unless it has its own LIMIT
#   SLOTS    the slots that each step takes (1). There are two slots for each processor
#   PREFIX   words before each command
macro(phase limit)
  cmake_parse_arguments(phase "" "SLOTS" "PREFIX" SLOTS 1 ${ARGN})
  set(phase_LIMIT ${limit})
  get_directory_property(earlier_steps TESTS)
endmacro()

# step(<name> gate|all [ALONE] [LONG] [LIMIT <minutes>] [LOCK <name>] [NEEDS <step>...] RUN <word>...)
#
#   gate|all   whether every run has it, or only one with --all
#   ALONE      no other step runs meanwhile
#   LONG       it starts early in its phase, so that the phase does not end with it alone
#   LOCK       steps with the same lock run one at a time
#   NEEDS      these steps are selected with it, and it fails without running unless they pass
#   RUN        a function of tests/verify/steps or of ./dev, or a program, with its arguments
function(step name scope)
  cmake_parse_arguments(arg "ALONE;LONG" "LIMIT;LOCK" "NEEDS;RUN" LIMIT ${phase_LIMIT} ${ARGN})
  if(NOT scope MATCHES "^(gate|all)$" OR NOT arg_RUN OR arg_UNPARSED_ARGUMENTS)
    message(FATAL_ERROR "step ${name}: wrong arguments")
  endif()
  if(arg_LIMIT GREATER max_minutes)
    message(FATAL_ERROR "step ${name}: LIMIT ${arg_LIMIT} exceeds ${max_minutes} minutes; split the step")
  endif()
  if(NOT name STREQUAL "setup")
    list(APPEND arg_NEEDS setup)
  endif()
  foreach(needed IN LISTS arg_NEEDS)
    if(NOT TEST ${needed})
      message(FATAL_ERROR "step ${name} needs ${needed}, which is not an earlier step")
    endif()
  endforeach()

  set(labels ${scope})
  if(EXISTS ${PROJECT_BINARY_DIR}/outcomes/${name}.txt)
    file(STRINGS ${PROJECT_BINARY_DIR}/outcomes/${name}.txt outcome)
    if(outcome STREQUAL "failed")
      list(APPEND labels failed)
    elseif(outcome STREQUAL TREE)
      list(APPEND labels passed)
    endif()
  endif()

  # Without a cost, CTest would order the steps by their times in earlier runs.
  set(cost 1)
  if(arg_LONG)
    set(cost 2)
  endif()
  math(EXPR seconds "${arg_LIMIT} * 60")
  add_test(NAME ${name} COMMAND ${root}/tests/verify/steps run_step ${name} ${phase_PREFIX} ${arg_RUN})
  set_tests_properties(${name} PROPERTIES
    LABELS "${labels}" TIMEOUT ${seconds} COST ${cost} PROCESSORS ${phase_SLOTS} RUN_SERIAL ${arg_ALONE} RESOURCE_LOCK "${arg_LOCK}"
    DEPENDS "${earlier_steps}" FIXTURES_SETUP ${name} FIXTURES_REQUIRED "${arg_NEEDS}")
endfunction()

# modules_of(<variable> <folder>): the pytest modules of tests/<folder>; `kill` stands for test_kill.py.
function(modules_of variable folder)
  file(GLOB files ${root}/tests/${folder}/test_*.py)
  list(TRANSFORM files REPLACE "^.*/test_(.*)\\.py$" "\\1")
  set(${variable} ${files} PARENT_SCOPE)
endfunction()

# require_steps(<name>...): catches a list that still names a module that was renamed.
function(require_steps)
  foreach(name IN LISTS ARGN)
    if(NOT TEST ${name})
      message(FATAL_ERROR "a list names ${name}, which is not a step")
    endif()
  endforeach()
endfunction()
