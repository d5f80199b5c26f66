# Bundles the web console and embeds its files in libtroupe.so. assets.cpp serves them.

set(web "${CMAKE_CURRENT_SOURCE_DIR}/web")
set(bundles "${CMAKE_CURRENT_BINARY_DIR}/generated")
_troupe_bundle("${web}/main.ts" "${bundles}/console.js")
_troupe_bundle("${web}/style/main.css" "${bundles}/console.css")

add_library(troupe_console OBJECT)
_troupe_embed_files(
  troupe_console
  "troupe_console_html;troupe_console_script;troupe_console_style;troupe_console_icon"
  "${web}/index.html;${bundles}/console.js;${bundles}/console.css;${web}/icon.svg")
target_link_libraries(troupe PRIVATE troupe_console)
