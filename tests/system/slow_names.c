/* Preloaded into a process: a name service. NAME.test has the address in the file $NAMES/NAME.test, and takes
 * $LOOK_UP_MS. */
#define _GNU_SOURCE
#include <dlfcn.h>
#include <netdb.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

typedef int LookUp(const char*, const char*, const struct addrinfo*, struct addrinfo**);

int getaddrinfo(const char* name, const char* port, const struct addrinfo* hints, struct addrinfo** found) {
  LookUp* const real = (LookUp*)dlsym(RTLD_NEXT, "getaddrinfo");
  if (name == NULL || strstr(name, ".test") == NULL || (hints != NULL && (hints->ai_flags & AI_NUMERICHOST) != 0)) {
    return real(name, port, hints, found);
  }
  usleep(1000 * atoi(getenv("LOOK_UP_MS")));
  char text[4096];
  snprintf(text, sizeof text, "%s/%s", getenv("NAMES"), name);
  FILE* const file = fopen(text, "r");
  if (file == NULL) {
    return EAI_NONAME;
  }
  const int has_address = fscanf(file, "%63s", text) == 1;
  fclose(file);
  return has_address ? real(text, port, hints, found) : EAI_NONAME;
}
