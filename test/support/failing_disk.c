/* Preloaded into the server, so that its disk fails as real disks do; see test_failing_disk.py.
 *
 * FAILING_SYNC=N: the Nth fdatasync of a log file in this process reports EIO, and the file has
 * what it had before the last write. As with a real kernel the next one succeeds.
 *
 * FULL_WHILE=PATH: while PATH exists, a write that would make its file longer finds no space.
 *
 * COPY_ON_WRITE=1: with FULL_WHILE, overwrites find no space either, as on ZFS and btrfs. The first
 * write that crosses a page boundary is done up to that boundary.
 *
 * FAILURE_CODE=N: the error number of the failures above, instead of EIO and ENOSPC.
 *
 * SLOW_WHILE=PATH: while PATH exists, an fdatasync of a log file takes SLOW_SYNC_MS longer.
 *
 * HUNG_WHILE=PATH: while PATH exists, no pwrite, fsync or fdatasync returns, as after fsfreeze.
 */
#define _GNU_SOURCE
#include <dlfcn.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <poll.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

typedef ssize_t (*write_function)(int, const void*, size_t, off_t);
typedef int (*sync_function)(int);

/* The server writes and syncs a batch on one thread, so this is what the sync is for. */
static _Thread_local struct {
  int fd; /* for reading and writing through the cache, which the server's own may not be */
  off_t offset;
  ssize_t length;
  void* before;
} last_write = {-1, 0, 0, NULL};

static void* original(const char* name) {
  void* found = dlsym(RTLD_NEXT, name);
  if (!found) abort();
  return found;
}

static int is_log_file(int fd) {
  char link[64];
  char path[PATH_MAX];
  snprintf(link, sizeof link, "/proc/self/fd/%d", fd);
  const ssize_t length = readlink(link, path, sizeof path);
  return length > 4 && memcmp(path + length - 4, ".log", 4) == 0;
}

static int failure_code(int usual) {
  const char* code = getenv("FAILURE_CODE");
  return code ? atoi(code) : usual;
}

static int finds_space(int fd, size_t length, off_t offset) {
  const char* full = getenv("FULL_WHILE");
  struct stat facts;
  if (!full || access(full, F_OK) != 0) return 1;
  if (getenv("COPY_ON_WRITE")) return 0;
  return fstat(fd, &facts) == 0 && offset + (off_t)length <= facts.st_size;
}

static void note_what_is_overwritten(int fd, size_t length, off_t offset) {
  char link[64];
  snprintf(link, sizeof link, "/proc/self/fd/%d", fd);
  if (last_write.fd >= 0) close(last_write.fd);
  last_write.fd = open(link, O_RDWR | O_CLOEXEC);
  last_write.offset = offset;
  last_write.before = realloc(last_write.before, length + 1);
  last_write.length = pread(last_write.fd, last_write.before, length, offset);
}

static void wait_while_hung(void) {
  const char* hung = getenv("HUNG_WHILE");
  while (hung && access(hung, F_OK) == 0)
    poll(NULL, 0, 20);
}

ssize_t pwrite(int fd, const void* bytes, size_t length, off_t offset) {
  static atomic_int was_torn;
  wait_while_hung();
  if (!finds_space(fd, length, offset)) {
    const size_t to_boundary = 4096 - (size_t)offset % 4096;
    if (getenv("COPY_ON_WRITE") && length > to_boundary && !atomic_exchange(&was_torn, 1))
      return ((write_function)original("pwrite"))(fd, bytes, to_boundary, offset);
    errno = failure_code(ENOSPC);
    return -1;
  }
  if (getenv("FAILING_SYNC") && is_log_file(fd)) note_what_is_overwritten(fd, length, offset);
  return ((write_function)original("pwrite"))(fd, bytes, length, offset);
}

ssize_t pwrite64(int fd, const void* bytes, size_t length, off64_t offset) {
  return pwrite(fd, bytes, length, offset);
}

static void drop_last_write(void) {
  if (last_write.length < 0 ||
      ((write_function)original("pwrite"))(last_write.fd, last_write.before,
                                           (size_t)last_write.length, last_write.offset) < 0)
    abort();
}

static void wait_as_slow_disks_do(int fd) {
  const char* slow = getenv("SLOW_WHILE");
  const char* longer_ms = getenv("SLOW_SYNC_MS");
  if (slow && longer_ms && is_log_file(fd) && access(slow, F_OK) == 0)
    poll(NULL, 0, atoi(longer_ms));
}

int fdatasync(int fd) {
  static atomic_int calls;
  const char* failing = getenv("FAILING_SYNC");
  if (failing && is_log_file(fd) && atomic_fetch_add(&calls, 1) + 1 == atoi(failing)) {
    drop_last_write();
    errno = failure_code(EIO);
    return -1;
  }
  wait_as_slow_disks_do(fd);
  wait_while_hung();
  return ((sync_function)original("fdatasync"))(fd);
}

int fsync(int fd) {
  wait_while_hung();
  return ((sync_function)original("fsync"))(fd);
}
