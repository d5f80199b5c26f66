/* Preloaded into a server, adds CLOCK_SHIFT_S seconds to its wall clock. Stored runs and history
 * expire by that clock, so a frozen data directory has to be opened at the date of its creation. */
#define _GNU_SOURCE
#include <stdlib.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

static long shift_s;

__attribute__((constructor)) static void read_shift(void) {
  const char* text = getenv("CLOCK_SHIFT_S");
  if (text != NULL) shift_s = atol(text);
}

int clock_gettime(clockid_t clock, struct timespec* now) {
  const int result = (int)syscall(SYS_clock_gettime, clock, now);
  if (result == 0 && (clock == CLOCK_REALTIME || clock == CLOCK_REALTIME_COARSE))
    now->tv_sec += shift_s;
  return result;
}
