# cmake -DSOURCE=<the checkout> -DOUTPUT=<file> -P quorate_commit.cmake
# Writes the source file that defines quorate::source_commit(). Outside a checkout, the commit is "unknown".
set(commit unknown)
if(EXISTS ${SOURCE}/.git)
  execute_process(COMMAND git -C ${SOURCE} rev-parse --short=12 HEAD
    OUTPUT_VARIABLE head OUTPUT_STRIP_TRAILING_WHITESPACE RESULT_VARIABLE failed ERROR_QUIET)
  if(NOT failed)
    set(commit ${head})
  endif()
endif()
file(CONFIGURE OUTPUT ${OUTPUT} CONTENT
  "namespace quorate {\nconst char* source_commit();\nconst char* source_commit() { return \"${commit}\"; }\n}\n")
