/* Preloaded into a client, so that its machine seems to have been suspended: CLOCK_BOOTTIME and
 * CLOCK_REALTIME gain one minute for each byte of the file SUSPENDED_MINUTES, and CLOCK_MONOTONIC
 * gains nothing. */
#define _GNU_SOURCE
#include <stdlib.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/time.h>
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

/* Node.js reads the wall clock with this function, which does not call the one above by itself. */
int gettimeofday(struct timeval* now, void* zone) {
  struct timespec exact;
  const int result = clock_gettime(CLOCK_REALTIME, &exact);
  (void)zone;
  *now = (struct timeval){exact.tv_sec, exact.tv_nsec / 1000};
  return result;
}
