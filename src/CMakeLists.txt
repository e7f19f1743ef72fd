quorate_libraries()

file(GLOB scenarios CONFIGURE_DEPENDS consensus/*/testdata/*.txt ${PROJECT_SOURCE_DIR}/tests/model/*/testdata/*.txt)
quorate_embed_texts(quorate_simulator_scenarios FUNCTION scenarios::scenario_texts FILES ${scenarios})

if(NOT QUORATE_PURE_ONLY AND NOT QUORATE_LIBRARY_ONLY)
  # In a bundle the server is a part of the library of its page.
  foreach(library quorate_server_ui quorate_server)
    get_target_property(whole ${library} ALIASED_TARGET)
    if(NOT whole)
      target_compile_definitions(${library} PRIVATE "QUORATE_VERSION=\"${PROJECT_VERSION}\"")
    endif()
  endforeach()

  # Each product brings its own files of the page. All have different names without their extensions.
  # The page shares some with `quorate sim serve`.
  file(GLOB page CONFIGURE_DEPENDS server/ui/page/* */hosting/page/*)
  set(shared look.css icon.svg elements.js ring.js)
  list(TRANSFORM shared PREPEND ${PROJECT_SOURCE_DIR}/apps/simulator/page/)
  quorate_embed_texts(quorate_server_ui FUNCTION ui::operate_files FILES ${page} ${shared})
endif()
