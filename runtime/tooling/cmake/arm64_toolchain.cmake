# Cross-compiles for arm64. `./dev package arm64` unpacks Debian's libraries into the sysroot.

set(CMAKE_SYSTEM_NAME Linux)
set(CMAKE_SYSTEM_PROCESSOR aarch64)
get_filename_component(CMAKE_SYSROOT "${CMAKE_CURRENT_LIST_DIR}/../../../build/arm64-root" ABSOLUTE)
set(CMAKE_CXX_COMPILER clang++-22)
set(CMAKE_CXX_COMPILER_TARGET aarch64-linux-gnu)
file(GLOB gcc_folder "${CMAKE_SYSROOT}/opt/gcc/lib/gcc/aarch64-*/*")
set(CMAKE_CXX_FLAGS_INIT "--gcc-install-dir=${gcc_folder}")
set(CMAKE_STRIP aarch64-linux-gnu-strip CACHE FILEPATH "Strips the installed files")
# Debian 12's mold aborts on libtroupe.so for arm64.
foreach(kind EXE SHARED MODULE)
  set(CMAKE_${kind}_LINKER_FLAGS_INIT --ld-path=ld.lld-22)
endforeach()

set(CMAKE_FIND_ROOT_PATH_MODE_PROGRAM NEVER)
foreach(kind LIBRARY INCLUDE PACKAGE)
  set(CMAKE_FIND_ROOT_PATH_MODE_${kind} ONLY)
endforeach()
set(ENV{PKG_CONFIG_SYSROOT_DIR} "${CMAKE_SYSROOT}")
set(ENV{PKG_CONFIG_LIBDIR}
    "${CMAKE_SYSROOT}/usr/lib/aarch64-linux-gnu/pkgconfig:${CMAKE_SYSROOT}/usr/share/pkgconfig")

# The build runs its own generator of structs.
set(CMAKE_CROSSCOMPILING_EMULATOR qemu-aarch64-static -L "${CMAKE_SYSROOT}")
