/* Preloaded into a node: a thread that receives the word "compute" uses the processor for 2.5 s, and one that receives
 * "slumber" waits for as long. */
#define _GNU_SOURCE
#include <string.h>
#include <sys/socket.h>
#include <time.h>

static long long now_ms(void) {
  struct timespec at;
  clock_gettime(CLOCK_MONOTONIC, &at);
  return at.tv_sec * 1000LL + at.tv_nsec / 1000000;
}

ssize_t recv(int socket, void *bytes, size_t size, int flags) {
  const ssize_t got = recvfrom(socket, bytes, size, flags, NULL, NULL);
  if (got > 0 && memmem(bytes, (size_t)got, "compute", 7) != NULL) {
    for (const long long end = now_ms() + 2500; now_ms() < end;) {
    }
  } else if (got > 0 && memmem(bytes, (size_t)got, "slumber", 7) != NULL) {
    nanosleep(&(struct timespec){.tv_sec = 2, .tv_nsec = 500000000}, NULL);
  }
  return got;
}
