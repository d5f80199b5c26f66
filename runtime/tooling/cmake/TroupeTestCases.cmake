# Writes OUTPUT, a ctest script with one entry for each case of the Catch2 program PROGRAM.
# Usage: cmake -DPROGRAM=... -DPREFIX=... -DFOLDER=... -DPROPERTIES=NAME;VALUE;... -DOUTPUT=...
#              -DCATCH2_VERSION=... [-DSELECTION=...] -P
# SELECTION is a Catch2 filter, which may match no case.
#
# Catch2's own script keeps the names in a CMake list, which splits a name at a semicolon and joins
# names after an open bracket. This script treats them as text.

cmake_minimum_required(VERSION 4.4)

# With the option `strict`, a filter that matches no case fails.
if(CATCH2_VERSION VERSION_LESS 3)
  set(list_names --list-test-names-only)
  set(strict "-w NoTests")
else()
  set(list_names --list-tests --verbosity quiet)
  set(strict "-w UnmatchedTestSpec")
endif()

execute_process(COMMAND "${PROGRAM}" ${list_names} WORKING_DIRECTORY "${FOLDER}"
                OUTPUT_VARIABLE names ERROR_VARIABLE errors RESULT_VARIABLE result)
# Version 2's exit code is the number of cases, so only a signal or an empty list shows a failure.
if(NOT result MATCHES "^[0-9]+$" OR names STREQUAL "")
  message(FATAL_ERROR "${PROGRAM} lists no test cases (result: ${result})\n${errors}")
endif()

if(SELECTION)
  execute_process(COMMAND "${PROGRAM}" ${list_names} "${SELECTION}" WORKING_DIRECTORY "${FOLDER}"
                  OUTPUT_VARIABLE names)
endif()

# A case with the tag [long] also gets the label `long`.
execute_process(COMMAND "${PROGRAM}" ${list_names} "[long]" WORKING_DIRECTORY "${FOLDER}"
                OUTPUT_VARIABLE long_names ERROR_QUIET)

# Sets VARIABLE to TEXT as a quoted CMake argument.
function(quote variable text)
  string(REGEX REPLACE "([\\\"$])" "\\\\\\1" text "${text}")
  set(${variable} "\"${text}\"" PARENT_SCOPE)
endfunction()

quote(program "${PROGRAM}")
quote(folder "${FOLDER}")
set(properties "WORKING_DIRECTORY ${folder}")
foreach(word IN LISTS PROPERTIES)
  quote(word "${word}")
  string(APPEND properties " ${word}")
endforeach()

set(script "")
while(names MATCHES "^([^\n]*)\n(.*)$")
  set(name "${CMAKE_MATCH_1}")
  set(names "${CMAKE_MATCH_2}")
  string(FIND "\n${long_names}" "\n${name}\n" long_position)
  if(name MATCHES "^\"(#.*)\"$") # Catch2 quotes a name that starts with #.
    set(name "${CMAKE_MATCH_1}")
  endif()
  # These characters have a meaning in Catch2's filters.
  string(REGEX REPLACE "([][\\,~\"])" "\\\\\\1" filter "${name}")
  quote(filter "${filter}")
  quote(entry "${PREFIX}${name}")
  string(APPEND script "add_test(${entry} ${program} ${filter} ${strict})\n"
                       "set_tests_properties(${entry} PROPERTIES ${properties})\n")
  if(long_position GREATER -1) # In ctest's scripts, labels add up.
    string(APPEND script "set_tests_properties(${entry} PROPERTIES LABELS long)\n")
  endif()
endwhile()
file(WRITE "${OUTPUT}" "${script}")
