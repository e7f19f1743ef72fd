/* Preloaded into a member. While /run/slow exists, pread delivers 2 MB/s. If /run/hang exists, the main thread blocks for
 * ever in its next pread or wait for events. */
#define _GNU_SOURCE
#include <dlfcn.h>
#include <sys/epoll.h>
#include <sys/syscall.h>
#include <unistd.h>

static void hang_if_told(void) {
  if (gettid() == getpid() && access("/run/hang", F_OK) == 0) {
    for (;;) {
      pause();
    }
  }
}

ssize_t pread(int file, void* bytes, size_t size, off_t offset) {
  hang_if_told();
  const size_t step = 64 << 10;
  size_t done = 0;
  while (done < size) {
    const ssize_t got = syscall(SYS_pread64, file, (char*)bytes + done, size - done < step ? size - done : step, offset + done);
    if (got <= 0) {
      return done > 0 ? (ssize_t)done : got;
    }
    done += got;
    if (access("/run/slow", F_OK) == 0) {
      usleep(got / 2);
    }
  }
  return done;
}

ssize_t pread64(int file, void* bytes, size_t size, off_t offset) { return pread(file, bytes, size, offset); }

int epoll_pwait2(int epoll, struct epoll_event* events, int count, const struct timespec* timeout, const sigset_t* mask) {
  hang_if_told();
  return ((typeof(epoll_pwait2)*)dlsym(RTLD_NEXT, "epoll_pwait2"))(epoll, events, count, timeout, mask);
}
