/* Preloaded into a client, so that its machine seems to have been suspended: CLOCK_BOOTTIME and
 * CLOCK_REALTIME gain one minute for each byte of the file SUSPENDED_MINUTES, and CLOCK_MONOTONIC
 * gains nothing. */
#define _GNU_SOURCE
#include <stdlib.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

int clock_gettime(clockid_t clock, struct timespec* now) {
  const int result = (int)syscall(SYS_clock_gettime, clock, now);
  if (result != 0 || (clock != CLOCK_BOOTTIME && clock != CLOCK_REALTIME)) return result;
  const char* path = getenv("SUSPENDED_MINUTES");
  struct stat file;
  if (path != NULL && stat(path, &file) == 0) now->tv_sec += 60 * file.st_size;
  return result;
}
