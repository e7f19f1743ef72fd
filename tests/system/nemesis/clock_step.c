/* Preloaded into a node: its wall clock is off by the seconds in the file that QUORATE_TEST_CLOCK names, a 64-bit number
 * which may change at any time. The monotonic clock stays as it is, unless QUORATE_TEST_CLOCK_MONOTONIC is set. */
#define _GNU_SOURCE
#include <dlfcn.h>
#include <fcntl.h>
#include <stdint.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <sys/time.h>
#include <time.h>
#include <unistd.h>

typedef int (*clock_function)(clockid_t, struct timespec *);

static volatile const int64_t *offset_seconds;
static int steps_monotonic;

__attribute__((constructor)) static void map_offset(void) {
  const char *path = getenv("QUORATE_TEST_CLOCK");
  steps_monotonic = getenv("QUORATE_TEST_CLOCK_MONOTONIC") != NULL;
  const int file = path ? open(path, O_RDONLY | O_CLOEXEC) : -1;
  if (file < 0) {
    return;
  }
  void *mapped = mmap(NULL, sizeof(*offset_seconds), PROT_READ, MAP_SHARED, file, 0);
  close(file);
  if (mapped != MAP_FAILED) {
    offset_seconds = mapped;
  }
}

int clock_gettime(clockid_t clock, struct timespec *now) {
  static clock_function real;
  if (!real) {
    real = (clock_function)dlsym(RTLD_NEXT, "clock_gettime");
  }
  const int result = real(clock, now);
  const int is_wall = clock == CLOCK_REALTIME || clock == CLOCK_REALTIME_COARSE;
  if (result == 0 && offset_seconds && (is_wall || (steps_monotonic && clock == CLOCK_MONOTONIC))) {
    now->tv_sec += *offset_seconds;
  }
  return result;
}

int gettimeofday(struct timeval *restrict now, void *restrict zone) {
  (void)zone;
  struct timespec precise;
  const int result = clock_gettime(CLOCK_REALTIME, &precise);
  now->tv_sec = precise.tv_sec;
  now->tv_usec = precise.tv_nsec / 1000;
  return result;
}

time_t time(time_t *result) {
  struct timespec now;
  clock_gettime(CLOCK_REALTIME, &now);
  if (result) {
    *result = now.tv_sec;
  }
  return now.tv_sec;
}
