// counter.cc in C. It has the same commands and snapshots, so the two can be members of one cluster.

#define _POSIX_C_SOURCE 200809L  // getline

#include <quorate/c.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

static bool create(void* context, const char* directory, void** state, quorate_io* io) {
  *state = calloc(1, sizeof(long));
  return *state != NULL || quorate_io_fail(io, "out of memory");
}

static bool save(const void* state, quorate_io* io) {
  char text[32];
  return quorate_io_write(io, text, (size_t)snprintf(text, sizeof text, "%ld", *(const long*)state));
}

static bool load(void* state, quorate_io* io) {
  char text[32] = {0};
  quorate_io_read(io, text, sizeof text - 1);
  *(long*)state = atol(text);
  return true;
}

static bool apply(void* state, const quorate_step* step, const char* command, size_t size, quorate_io* io) {
  char* amount = strndup(command, size);
  if (amount == NULL) return quorate_io_fail(io, "out of memory");
  *(long*)state += atol(amount);
  free(amount);
  return save(state, io);
}

static bool query(const void* state, const char* text, size_t size, quorate_io* io) { return save(state, io); }

int main(int count, char** words) {
  const char* name = count > 1 ? words[1] : "";
  const quorate_member members[] = {{"a", "localhost:7001"}, {"b", "localhost:7002"}, {"c", "localhost:7003"}};
  const quorate_options options = {
      .size = sizeof options, .name = name, .directory = name, .members = members, .member_count = 3};
  const quorate_state_machine functions = {.size = sizeof functions,
                                           .create = create,
                                           .destroy = free,
                                           .apply = apply,
                                           .query = query,
                                           .save = save,
                                           .load = load};
  quorate_node* node;
  quorate_group* counter;
  quorate_result result;
  if (quorate_node_open(&options, &node, &result) != QUORATE_OK ||
      quorate_group_open(node, 1, &functions, &counter, &result) != QUORATE_OK) {
    fprintf(stderr, "%s\n", result.data);
    quorate_result_free(&result);
    quorate_node_free(node);
    return 1;
  }
  char* line = NULL;
  for (size_t capacity = 0; getline(&line, &capacity, stdin) > 0;) {
    const size_t size = strcspn(line, "\n");
    quorate_wait(size == 0 ? quorate_group_read(counter, NULL, 0) : quorate_group_submit(counter, line, size), &result);
    puts(result.data);  // the reply, or the error message
    fflush(stdout);
    quorate_result_free(&result);
  }
  free(line);
  quorate_group_free(counter);
  quorate_node_free(node);
  return 0;
}
