# Compiles each module as one translation unit. Most of the compiler's time goes into templates of
# the standard library, which it then instantiates and optimises once for each module.

# A target is one module, except that each of these lists of folders is a module of its own. Larger
# modules would save no more time, and need more memory.
set(TROUPE_MODULES
    "broadcast=actors/broadcast"
    "membership=actors/(audit|election|learner|peer|session)"
    "storage=actors/storage"
    "tree=actors/tree"
    "http=actors/gateway/http"
    "native=actors/gateway/(local|rpc)"
    "zookeeper=actors/gateway/(sessions|zookeeper)"
    "sdk=runtime/sdk")
# With more edited sources than this, compiling the whole module is quicker.
set(TROUPE_MAX_EDITED_SOURCES 6)

# Sets VARIABLE to the sources with uncommitted changes. Outside of a git checkout there are none.
function(_troupe_edited_sources variable)
  set(edited "")
  foreach(query "diff;--name-only;--relative;HEAD" "ls-files;--others;--exclude-standard")
    if(EXISTS "${PROJECT_SOURCE_DIR}/.git")
      execute_process(COMMAND git ${query} -- *.cpp WORKING_DIRECTORY "${PROJECT_SOURCE_DIR}"
                      OUTPUT_VARIABLE lines ERROR_QUIET)
      string(REGEX MATCHALL "[^\n]+" lines "${lines}")
      list(APPEND edited ${lines})
    endif()
  endforeach()
  list(TRANSFORM edited PREPEND "${PROJECT_SOURCE_DIR}/")
  set(${variable} "${edited}" PARENT_SCOPE)
endfunction()

# Sets VARIABLE to those of a module's SOURCES that compile by themselves, so that their next edit
# does not compile the module again. The file RECORD keeps the choice until another source is
# EDITED, so a commit compiles nothing. CI ignores it, because only a whole module shows a clash of
# private names.
function(_troupe_lone_sources variable record sources edited)
  set(previous "")
  if(EXISTS "${record}" AND "$ENV{CI}" MATCHES "^(false)?$")
    file(READ "${record}" previous)
  endif()
  set(alone "")
  set(kept "")
  set(has_new_edit FALSE)
  foreach(source IN LISTS sources)
    if(source IN_LIST edited)
      list(APPEND alone "${source}")
    endif()
    if(source IN_LIST previous)
      list(APPEND kept "${source}")
    elseif(source IN_LIST edited)
      set(has_new_edit TRUE)
    endif()
  endforeach()
  list(LENGTH alone count)
  if(NOT has_new_edit)
    set(alone "${kept}")
  elseif(count GREATER TROUPE_MAX_EDITED_SOURCES)
    set(alone "")
  endif()
  file(WRITE "${record}" "${alone}")
  set(${variable} "${alone}" PARENT_SCOPE)
endfunction()

# Sets VARIABLE to the files to compile for a module's SOURCES: the generated file UNIT, and the
# lone sources.
function(_troupe_module_units variable unit sources edited)
  _troupe_lone_sources(alone "${unit}.lone" "${sources}" "${edited}")
  list(REMOVE_ITEM sources ${alone})
  list(LENGTH sources count)
  if(count GREATER 1)
    list(JOIN sources "\"\n#include \"" includes)
    file(CONFIGURE OUTPUT "${unit}" CONTENT "#include \"@includes@\"\n" @ONLY)
    set(sources "${unit}")
  endif()
  set(${variable} ${sources} ${alone} PARENT_SCOPE)
endfunction()

# Sets VARIABLE to the module of the source at PATH, which is relative to the project.
function(_troupe_module_of variable path)
  set(module module)
  foreach(entry IN LISTS TROUPE_MODULES)
    string(REGEX MATCH "^([^=]+)=(.+)" entry "${entry}")
    set(name "${CMAKE_MATCH_1}")
    if(path MATCHES "^${CMAKE_MATCH_2}/")
      set(module ${name})
    endif()
  endforeach()
  if(path MATCHES "^test/unit/([^/]+)/")
    set(module ${CMAKE_MATCH_1})
  endif()
  set(${variable} ${module} PARENT_SCOPE)
endfunction()

function(_troupe_group_sources target edited)
  get_target_property(folder ${target} SOURCE_DIR)
  get_target_property(sources ${target} SOURCES)
  set(modules "")
  set(others "")
  foreach(source IN LISTS sources)
    cmake_path(ABSOLUTE_PATH source BASE_DIRECTORY "${folder}" NORMALIZE OUTPUT_VARIABLE path)
    # A source with options of its own stays alone.
    get_source_file_property(options "${path}" TARGET_DIRECTORY ${target} COMPILE_OPTIONS)
    get_source_file_property(macros "${path}" TARGET_DIRECTORY ${target} COMPILE_DEFINITIONS)
    if(options OR macros OR NOT source MATCHES "\\.cpp$")
      list(APPEND others "${source}")
      continue()
    endif()
    cmake_path(RELATIVE_PATH path BASE_DIRECTORY "${PROJECT_SOURCE_DIR}" OUTPUT_VARIABLE relative)
    _troupe_module_of(module "${relative}")
    list(APPEND modules ${module})
    list(APPEND sources_of_${module} "${path}")
  endforeach()
  list(REMOVE_DUPLICATES modules)
  set(units "")
  foreach(module IN LISTS modules)
    _troupe_module_units(files "${PROJECT_BINARY_DIR}/modules/${target}/${module}.cpp"
                         "${sources_of_${module}}" "${edited}")
    list(APPEND units ${files})
  endforeach()
  set_property(TARGET ${target} PROPERTY SOURCES ${units} ${others})
  # Each source sees the private names of the others, and GCC treats included sources as headers.
  target_compile_options(${target} PRIVATE -Wno-shadow
                                           $<$<COMPILE_LANG_AND_ID:CXX,GNU>:-Wno-subobject-linkage>)
endfunction()

# Replaces the sources of the targets ARGN by their modules.
function(troupe_unity_build)
  _troupe_edited_sources(edited)
  foreach(target IN LISTS ARGN)
    _troupe_group_sources(${target} "${edited}")
  endforeach()
endfunction()
