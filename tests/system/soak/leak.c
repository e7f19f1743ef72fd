/* Preloaded into a node: it leaks 64 KiB with each connection that it accepts, and a descriptor with every tenth. */
#define _GNU_SOURCE
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <unistd.h>

enum { kLeakedBytes = 64 << 10 };

int accept4(int listener, struct sockaddr *address, socklen_t *size, int flags) {
  static _Atomic unsigned accepted;
  const int connection = (int)syscall(SYS_accept4, listener, address, size, flags);
  if (connection >= 0) {
    void *volatile leaked = malloc(kLeakedBytes);
    memset(leaked, 1, kLeakedBytes);
    if (++accepted % 10 == 0) {
      open("/dev/null", O_RDONLY);
    }
  }
  return connection;
}
