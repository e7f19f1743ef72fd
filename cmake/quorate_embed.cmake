# quorate_embed_texts(<target> FUNCTION <name> FILES <file>...): compiles text files into a target.
#
# <name>, as in ui::page, is a function of namespace quorate that returns every file FOLDER/*/STEM.* as
# EmbeddedText{folder, stem, text} (base/embedded_text.h), in the order of the files. The source is in the build tree, and
# is written again when a file changes.
function(quorate_embed_texts target)
  cmake_parse_arguments(PARSE_ARGV 1 arg "" "FUNCTION" "FILES")
  if(NOT TARGET ${target})
    return()
  endif()
  string(REPLACE "::" "_" name ${arg_FUNCTION})
  set(source ${CMAKE_CURRENT_BINARY_DIR}/${name}.cc)
  add_custom_command(
    OUTPUT ${source}
    COMMAND ${CMAKE_COMMAND} -DOUTPUT=${source} -DFUNCTION=${arg_FUNCTION} "-DFILES=${arg_FILES}"
            -P ${PROJECT_SOURCE_DIR}/cmake/embed_texts.cmake
    DEPENDS ${arg_FILES} ${PROJECT_SOURCE_DIR}/cmake/embed_texts.cmake
    COMMENT "embedding texts: ${name}"
    VERBATIM)
  target_sources(${target} PRIVATE ${source})
endfunction()
