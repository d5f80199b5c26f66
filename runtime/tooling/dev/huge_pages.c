// ./dev preloads this library into the compiler. GCC maps most of its memory by itself, so no
// setting of malloc gives it huge pages. They save a tenth of the time in some virtual machines.
#define _GNU_SOURCE
#include <sys/mman.h>
#include <sys/syscall.h>
#include <unistd.h>

void* mmap(void* address, size_t size, int protection, int flags, int file, off_t offset) {
  void* const mapped = (void*)syscall(SYS_mmap, address, size, protection, flags, file, offset);
  if (mapped != MAP_FAILED && (flags & MAP_ANONYMOUS) && size >= 2 << 20)
    madvise(mapped, size, MADV_HUGEPAGE);
  return mapped;
}
