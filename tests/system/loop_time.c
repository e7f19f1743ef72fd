/* Preloaded into a node: measures the CPU time of the event loop between two waits for events.
 *
 * The file LOOP_TIME_FILE holds the longest such time in nanoseconds, as 8 bytes. A reader may reset it.
 */
#define _GNU_SOURCE
#include <dlfcn.h>
#include <fcntl.h>
#include <stdint.h>
#include <stdlib.h>
#include <sys/epoll.h>
#include <sys/mman.h>
#include <time.h>

static volatile int64_t *longest;
static __thread int64_t began;

__attribute__((constructor)) static void map_file(void) {
  longest = mmap(NULL, sizeof *longest, PROT_READ | PROT_WRITE, MAP_SHARED, open(getenv("LOOP_TIME_FILE"), O_RDWR), 0);
}

static void end_iteration(void) {
  struct timespec at;
  clock_gettime(CLOCK_THREAD_CPUTIME_ID, &at);
  const int64_t now = at.tv_sec * 1000000000LL + at.tv_nsec;
  if (began != 0 && now - began > *longest) {
    *longest = now - began;
  }
  began = now;
}

int epoll_wait(int epoll, struct epoll_event *events, int count, int timeout) {
  end_iteration();
  return epoll_pwait(epoll, events, count, timeout, NULL);
}

int epoll_pwait2(int epoll, struct epoll_event *events, int count, const struct timespec *timeout,
                 const sigset_t *signals) {
  static __typeof__(epoll_pwait2) *real;
  if (real == NULL) {
    real = (__typeof__(epoll_pwait2) *)dlsym(RTLD_NEXT, "epoll_pwait2");
  }
  end_iteration();
  return real(epoll, events, count, timeout, signals);
}
