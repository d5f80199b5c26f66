cmake_minimum_required(VERSION 3.25)
project(notes VERSION 1.2.3 LANGUAGES CXX)

find_package(Troupe 0.1 REQUIRED) # Release 0.2.0 reports the version 0.1.0.

troupe_add_plugin(notes SOURCES notes.cpp SCHEMAS "${TROUPE_SCHEMA_DIR}/recipe.capnp" notes.capnp)
