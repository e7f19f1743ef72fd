/* Preloaded into a process: kills it after the Nth rename that restores data, fences it or sets it aside. N is in KILL_AFTER_RENAME. */
#define _GNU_SOURCE
#include <dlfcn.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>

int rename(const char* from, const char* to) {
  static int count;
  const int result = ((int (*)(const char*, const char*))dlsym(RTLD_NEXT, "rename"))(from, to);
  const int counts = (strstr(from, "/restore.") != NULL || strstr(to, "/before-restore-") != NULL ||
                      strstr(to, "/removed-member") != NULL || strstr(from, "/proxy.new") != NULL) &&
                     strstr(from, "/engine/") == NULL && strstr(from, "/log/") == NULL;
  if (counts && ++count == atoi(getenv("KILL_AFTER_RENAME"))) {
    raise(SIGKILL);
  }
  return result;
}
