# Turns the steps of CMakeLists.txt into CTest's tests.
#
# tests/verify/run sets TREE, a digest of the sources. It then selects steps by their labels: `gate` or `part:NAME`, `failed` and `passed`.
cmake_path(SET root NORMALIZE ${CMAKE_CURRENT_LIST_DIR}/../..)
set(max_minutes 45)

# phase(<name> <limit> [SLOTS <count>] [PREFIX <word>...]): the following steps start when all earlier ones have ended.
#
#   name     each run prints the phase's time under this name
#   limit    the minutes after which one of these steps is stopped, unless it has its own LIMIT
#   SLOTS    the slots that each step takes (1). There are two slots for each processor
#   PREFIX   words before each command
macro(phase name limit)
  cmake_parse_arguments(phase "" "SLOTS" "PREFIX" SLOTS 1 ${ARGN})
  set(phase_NAME ${name})
  set(phase_LIMIT ${limit})
  get_directory_property(earlier_steps TESTS)
endmacro()

# step(<name> <scope> [ALONE] [LONG] [LIMIT <minutes>] [LOCK <name>] [NEEDS <step>...] RUN <word>...)
#
#   scope      `gate`, or one of the list `parts`, or `needed` for a step that only prepares others
#   ALONE      no other step runs meanwhile
#   LONG       it starts early in its phase, so that the phase does not end with it alone
#   LOCK       steps with the same lock run one at a time
#   NEEDS      these steps are selected with it, and it fails without running unless they pass
#   RUN        a function of tests/verify/steps or of ./dev, or a program, with its arguments
function(step name scope)
  cmake_parse_arguments(arg "ALONE;LONG" "LIMIT;LOCK" "NEEDS;RUN" LIMIT ${phase_LIMIT} ${ARGN})
  if(NOT arg_RUN OR arg_UNPARSED_ARGUMENTS)
    message(FATAL_ERROR "step ${name}: wrong arguments")
  endif()
  if(scope IN_LIST parts)
    set(labels part:${scope})
  elseif(scope MATCHES "^(gate|needed)$")
    set(labels ${scope})
  else()
    message(FATAL_ERROR "step ${name}: \"${scope}\" is not `gate`, `needed` or a part")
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
  add_test(NAME ${name} COMMAND ${root}/tests/verify/steps run_step ${name} ${phase_NAME} ${phase_PREFIX} ${arg_RUN})
  set_tests_properties(${name} PROPERTIES
    LABELS "${labels}" TIMEOUT ${seconds} COST ${cost} PROCESSORS ${phase_SLOTS} RUN_SERIAL ${arg_ALONE} RESOURCE_LOCK "${arg_LOCK}"
    DEPENDS "${earlier_steps}" FIXTURES_SETUP ${name} FIXTURES_REQUIRED "${arg_NEEDS}")
endfunction()

# assign(<scope> <folder> <module>...): gives pytest modules of tests/<folder> their scope. `kill` stands for test_kill.py.
function(assign scope folder)
  foreach(module IN LISTS ARGN)
    if(NOT EXISTS ${root}/tests/${folder}/test_${module}.py OR DEFINED scope_of_${folder}/${module})
      message(FATAL_ERROR "modules.cmake: tests/${folder}/test_${module}.py does not exist, or is listed twice")
    endif()
    set(scope_of_${folder}/${module} ${scope} PARENT_SCOPE)
  endforeach()
endfunction()

# modules_of(<variable> <folder>): the pytest modules of tests/<folder>. Each must have a scope, so that none runs or is left out unseen.
function(modules_of variable folder)
  file(GLOB modules ${root}/tests/${folder}/test_*.py)
  list(TRANSFORM modules REPLACE "^.*/test_(.*)\\.py$" "\\1")
  foreach(module IN LISTS modules)
    if(NOT DEFINED scope_of_${folder}/${module})
      message(FATAL_ERROR "tests/${folder}/test_${module}.py is new: assign it to the gate or to a part, in tests/verify/modules.cmake")
    endif()
  endforeach()
  set(${variable} ${modules} PARENT_SCOPE)
endfunction()
