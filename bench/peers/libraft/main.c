/* One of three nodes of Debian's libraft with a counter, for bench/library.py, which explains the arguments and the input.
 * Commands come from libraft's own loop, as it requires. */
#include <raft.h>
#include <raft/uv.h>
#include <stdio.h>
#include <stdlib.h>

static struct uv_loop_s loop;
static struct raft node;
static uint64_t value, end_ms;
static int in_flight, commits;

static void check(int error) {
  if (error != 0) {
    fprintf(stderr, "libraft: %s: %s\n", raft_strerror(error), raft_errmsg(&node));
    exit(1);
  }
}

static int apply(struct raft_fsm* machine, const struct raft_buffer* command, void** result) {
  ++value;
  *result = &value;
  return 0;
}

static void on_reply(struct raft_apply* request, int error, void* result);

static void submit(struct raft_apply* request) {
  const struct raft_buffer command = {raft_calloc(1, 16), 16};
  check(raft_apply(&node, request, &command, 1, on_reply));
}

static void on_reply(struct raft_apply* request, int error, void* result) {
  check(error);
  ++commits;
  if (uv_now(&loop) < end_ms) {
    submit(request);
    return;
  }
  free(request);
  if (--in_flight == 0) printf("%d\n", commits);
}

static void on_input(uv_poll_t* input, int status, int events) {
  char line[64];
  int milliseconds;
  if (!fgets(line, sizeof line, stdin) || sscanf(line, "%d %d", &in_flight, &milliseconds) != 2) exit(0);
  commits = 0;
  end_ms = uv_now(&loop) + milliseconds;
  if (raft_state(&node) != RAFT_LEADER) {
    puts("0");
    return;
  }
  for (int i = 0; i < in_flight; ++i) submit(malloc(sizeof(struct raft_apply)));
}

int main(int count, char** words) {
  static struct raft_uv_transport transport;
  static struct raft_io io;
  static struct raft_fsm machine = {.version = 1, .apply = apply};
  static struct raft_configuration members;
  static uv_poll_t input;
  const int self = atoi(words[1]);
  setlinebuf(stdout);
  uv_loop_init(&loop);
  check(raft_uv_tcp_init(&transport, &loop));
  check(raft_uv_init(&io, &loop, words[2], &transport));
  check(raft_init(&node, &io, &machine, self, words[2 + self]));
  raft_configuration_init(&members);
  for (int id = 1; id <= 3; ++id) check(raft_configuration_add(&members, id, words[2 + id], RAFT_VOTER));
  check(raft_bootstrap(&node, &members));
  raft_set_snapshot_threshold(&node, 1U << 30);
  check(raft_start(&node));
  uv_poll_init(&loop, &input, 0);
  uv_poll_start(&input, UV_READABLE, on_input);
  return uv_run(&loop, UV_RUN_DEFAULT);
}
