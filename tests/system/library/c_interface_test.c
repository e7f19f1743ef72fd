// Calls every function of quorate/c.h. Usage: c_interface_test ADDRESS ADDRESS ADDRESS, in an empty directory.

#define _POSIX_C_SOURCE 200809L

#include <assert.h>
#include <inttypes.h>
#include <quorate/c.h>
#include <semaphore.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

// ---- A state machine of both kinds that sums the sizes of its commands

typedef struct {
  uint64_t sum, index;
  char directory[1024];
} Sum;

static bool is(const char* data, size_t size, const char* text) {
  return size == strlen(text) && memcmp(data, text, size) == 0;
}

static FILE* open_file(const char* directory, const char* mode) {
  char path[1100];
  snprintf(path, sizeof path, "%s/sum", directory);
  return fopen(path, mode);
}

static bool create(void* context, const char* directory, void** state, quorate_io* io) {
  Sum* sum = *state = calloc(1, sizeof *sum);
  if (directory == NULL) return true;
  snprintf(sum->directory, sizeof sum->directory, "%s", directory);
  FILE* file = open_file(directory, "r");
  return file == NULL || (fscanf(file, "%" SCNu64 " %" SCNu64, &sum->sum, &sum->index) == 2 && fclose(file) == 0);
}

static bool query(const void* state, const char* text, size_t size, quorate_io* io) {
  if (is(text, size, "fail")) return quorate_io_fail(io, "a bad query");
  char reply[32];
  return quorate_io_write(io, reply, (size_t)snprintf(reply, sizeof reply, "%" PRIu64, ((const Sum*)state)->sum));
}

static bool apply(void* state, const quorate_step* step, const char* command, size_t size, quorate_io* io) {
  assert(step->index > ((Sum*)state)->index && step->time_ms > 1600000000000 && step->version >= 1);
  if (is(command, size, "fail")) return quorate_io_fail(io, "a bad command");
  ((Sum*)state)->sum += size;
  return query(state, "", 0, io);
}

static bool check(void* context, const char* command, size_t size, quorate_io* io) {
  return !is(command, size, context) || quorate_io_fail(io, "it is forbidden");
}

static bool save(const void* state, quorate_io* io) { return quorate_io_write(io, state, sizeof(uint64_t)); }
static bool load(void* state, quorate_io* io) { return quorate_io_read(io, state, sizeof(Sum)) == sizeof(uint64_t); }

static bool freeze(const void* state, void** copy, quorate_io* io) {
  *copy = memcpy(malloc(sizeof(Sum)), state, sizeof(Sum));
  return true;
}

static bool copy_to(void* state, const char* directory, quorate_io* io) {
  FILE* file = open_file(directory, "w");
  fprintf(file, "%" PRIu64 " %" PRIu64, ((Sum*)state)->sum, ((Sum*)state)->index);
  return fclose(file) == 0;
}

static bool commit(void* state, uint64_t index, quorate_io* io) {
  ((Sum*)state)->index = index;
  return copy_to(state, ((Sum*)state)->directory, io);
}

static bool committed(void* state, uint64_t* index, quorate_io* io) {
  *index = ((Sum*)state)->index;
  return true;
}

static int open_views;

static bool freeze_files(void* state, void** view, quorate_io* io) {
  *view = malloc(100);
  ++open_views;
  const int size = snprintf(*view, 100, "%" PRIu64 " %" PRIu64, ((Sum*)state)->sum, ((Sum*)state)->index);
  return quorate_io_add_file(io, "sum", (uint64_t)size);
}

static bool read_view(void* view, const char* path, uint64_t offset, void* into, size_t size, quorate_io* io) {
  memcpy(into, (char*)view + offset, size);
  return strcmp(path, "sum") == 0;
}

static void release_view(void* view) {
  --open_views;
  free(view);
}

static const quorate_state_machine kInMemory = {
    sizeof kInMemory, 2, "forbidden", create, free, apply, query, check, save, load, freeze};
static const quorate_state_machine kOnDisk = {sizeof kOnDisk,   0,         NULL,   create, free, apply, query,
                                              .commit = commit, committed, copy_to};

// ---- Helpers

static quorate_result result;
static quorate_member members[3];
static sem_t logged, elected, called, notified;

/// A reply must be equal to `text`, and an error message must contain it. Returns the result's number.
#define EXPECT(call, code, text) expect(__LINE__, call, code, text)
#define EXPECT_WAIT(pending, code, text) EXPECT(quorate_wait(pending, &result), code, text)

static uint64_t expect(int line, quorate_code got, quorate_code code, const char* text) {
  if (got != code || !(code == QUORATE_OK ? is(result.data, result.size, text) : strstr(result.data, text) != NULL)) {
    fprintf(stderr, "line %d: code %d, \"%s\"\n", line, got, result.data);
    abort();
  }
  const uint64_t number = result.number;
  quorate_result_free(&result);
  return number;
}

static void on_log(void* context, quorate_severity severity, const char* line) {
  fprintf(stderr, "%s: %s\n", (const char*)context, line);
  sem_post(&logged);
}

static void on_leader(void* context, uint32_t group, const char* leader) {
  if (group == 1 && strcmp(leader, "a") == 0) sem_post(&elected);
}

static void on_members(void* context, const quorate_member_status* const* list) {
  if (list[1] != NULL && list[1]->is_voter && strcmp(list[1]->metadata, "b") == 0) sem_post(&notified);
}

static uint32_t max_version(void* context, uint32_t group) { return group == 3 ? 1 : 0; }

static void on_result(void* context, quorate_code code, const quorate_result* reply) {
  assert(code == QUORATE_OK && strcmp(reply->data, context) == 0);
  sem_post(&called);
}

/// The member's directory is its name. It knows the members from `first` up to itself.
static quorate_options options_of(int first, int own) {
  return (quorate_options){.size = sizeof(quorate_options),
                           .name = members[own].name,
                           .directory = members[own].name,
                           .members = members + first,
                           .member_count = (size_t)(own - first + 1),
                           .join = own != first,
                           .election_timeout_ms = 200,
                           .timeout_ms = 60000,
                           .max_command_bytes = 10,
                           .context = (void*)members[own].name,
                           .on_log = on_log,
                           .on_leader = on_leader,
                           .max_version = max_version,
                           .max_cluster_version = "0.8",
                           .metadata = members[own].name,
                           .on_members = on_members};
}

typedef struct {
  quorate_node* node;
  quorate_group *in_memory, *on_disk;
} Member;

static Member start(quorate_options options) {
  Member member;
  EXPECT(quorate_node_open(&options, &member.node, &result), QUORATE_OK, "");
  EXPECT(quorate_group_open(member.node, 1, &kInMemory, &member.in_memory, &result), QUORATE_OK, "");
  EXPECT(quorate_group_open(member.node, 2, &kOnDisk, &member.on_disk, &result), QUORATE_OK, "");
  return member;
}

static void stop(Member member) {
  EXPECT(quorate_node_close(member.node, &result), QUORATE_OK, "");
  quorate_node_free(member.node);
  EXPECT_WAIT(quorate_group_submit(member.in_memory, "x", 1), QUORATE_STOPPED, "");
  quorate_group_free(member.in_memory);
  quorate_group_free(member.on_disk);
}

static void expect_sums(Member member) {
  EXPECT_WAIT(quorate_group_read(member.in_memory, NULL, 0), QUORATE_OK, "6");
  EXPECT_WAIT(quorate_group_read(member.on_disk, NULL, 0), QUORATE_OK, "4");
}

// ---- The tests. Each continues with the state of the previous one.

static void invalid_arguments_are_refused(void) {
  quorate_node* node;
  struct {
    quorate_options options;
    uint64_t future_field;
  } newer = {options_of(0, 0), 1};
  newer.options.size = sizeof newer;
  EXPECT(quorate_node_open(&newer.options, &node, &result), QUORATE_REFUSED, "newer version");
  newer.future_field = 0;
  newer.options.election_timeout_ms = 1;
  EXPECT(quorate_node_open(&newer.options, &node, &result), QUORATE_REFUSED, "election_timeout");
  newer.options.size = 0;
  assert(quorate_node_open(&newer.options, &node, NULL) == QUORATE_REFUSED && node == NULL);
  EXPECT_WAIT(NULL, QUORATE_UNKNOWN, "out of memory");
}

static void commands_and_reads_reach_the_state_machines(Member a) {
  EXPECT_WAIT(quorate_group_submit(a.in_memory, "x\0y", 3), QUORATE_OK, "3");
  EXPECT_WAIT(quorate_group_submit(a.on_disk, "four", 4), QUORATE_OK, "4");
  quorate_then(quorate_group_submit(a.in_memory, "x", 1), on_result, "4");
  sem_wait(&called);
  sem_wait(&elected);
  sem_wait(&logged);
  quorate_then(quorate_group_read(a.in_memory, NULL, 0), NULL, NULL);
  EXPECT_WAIT(quorate_group_submit(a.in_memory, "forbidden", 9), QUORATE_REFUSED, "it is forbidden");
  EXPECT_WAIT(quorate_group_submit(a.in_memory, "far too long", 12), QUORATE_REFUSED, "");
  EXPECT_WAIT(quorate_group_read(a.in_memory, "fail", 4), QUORATE_REFUSED, "a bad query");
  EXPECT_WAIT(quorate_group_read_local(a.in_memory, NULL, 0), QUORATE_OK, "4");
  EXPECT_WAIT(quorate_group_read_stale(a.in_memory, NULL, 0), QUORATE_OK, "4");
}

static void a_session_applies_a_command_once(Member a) {
  const uint64_t session = EXPECT_WAIT(quorate_group_open_session(a.in_memory), QUORATE_OK, "");
  EXPECT_WAIT(quorate_group_submit_once(a.in_memory, "xx", 2, session, 1), QUORATE_OK, "6");
  EXPECT_WAIT(quorate_group_submit_once(a.in_memory, "xx", 2, session, 1), QUORATE_OK, "6");
  EXPECT_WAIT(quorate_group_close_session(a.in_memory, session), QUORATE_OK, "");
  EXPECT_WAIT(quorate_group_submit_once(a.in_memory, "xx", 2, session, 2), QUORATE_SESSION_EXPIRED, "");
}

static void a_failure_stops_only_its_group(Member a) {
  quorate_group* group;
  quorate_state_machine incomplete = kOnDisk;
  incomplete.copy_to = NULL;
  EXPECT(quorate_group_open(a.node, 3, &incomplete, &group, &result), QUORATE_REFUSED, "copy_to");
  EXPECT(quorate_group_open(a.node, 3, &kInMemory, &group, &result), QUORATE_OK, "");
  assert(quorate_wait(quorate_group_submit(group, "fail", 4), NULL) != QUORATE_OK);
  const quorate_group_status* status;
  while ((status = quorate_group_get_status(group))->stopped == NULL) quorate_group_status_free(status);
  assert(strstr(status->stopped, "a bad command") != NULL);
  assert(status->version == 1);  // max_version holds this group
  quorate_group_status_free(status);
  EXPECT_WAIT(quorate_node_delete_group(a.node, 3), QUORATE_OK, "");
  quorate_group_free(group);
  expect_sums(a);
}

static void status_and_metrics_describe_the_member(Member a) {
  const quorate_group_status* group = quorate_group_get_status(a.in_memory);
  assert(group->is_leader && group->is_hosted && strcmp(group->leader, "a") == 0 && group->stopped == NULL);
  assert(group->applied == 3 && group->version == 2 && group->term > 0 && group->voters[0] == NULL);
  quorate_group_status_free(group);
  const quorate_node_status* node = quorate_node_get_status(a.node);
  assert(strcmp(node->name, "a") == 0 && node->stopped == NULL && node->members[1] == NULL);
  assert(strcmp(node->members[0]->address, members[0].address) == 0 && node->members[0]->is_linked);
  quorate_node_status_free(node);
  assert(quorate_node_metrics(a.node, &result) == QUORATE_OK && strstr(result.data, "quorate_group_stopped") != NULL);
  quorate_result_free(&result);
}

static void snapshots_and_backups_report_their_index(Member a) {
  assert(EXPECT_WAIT(quorate_group_save(a.in_memory), QUORATE_OK, "") == 3);
  assert(EXPECT_WAIT(quorate_group_backup(a.in_memory, "1.backup"), QUORATE_OK, "") == 3);
  assert(EXPECT_WAIT(quorate_group_backup(a.on_disk, "2.backup"), QUORATE_OK, "") == 1);
}

static void a_learner_joins_and_hosts_a_group(Member a) {
  EXPECT_WAIT(quorate_node_add_member(a.node, "x", members[0].address), QUORATE_REFUSED, "");
  EXPECT_WAIT(quorate_node_update_member(a.node, "x", members[1].address), QUORATE_REFUSED, "");
  EXPECT_WAIT(quorate_node_add_learner(a.node, "b", members[1].address), QUORATE_OK, "");
  const Member b = start(options_of(0, 1));
  expect_sums(b);
  EXPECT_WAIT(quorate_group_transfer_leadership(a.in_memory, "b"), QUORATE_REFUSED, "");
  EXPECT_WAIT(quorate_node_promote_member(a.node, "b"), QUORATE_OK, "");
  sem_wait(&notified);
  EXPECT_WAIT(quorate_node_demote_member(a.node, "b"), QUORATE_OK, "");
  EXPECT_WAIT(quorate_node_can_stop(a.node, "a"), QUORATE_NOT_DONE, "");
  EXPECT_WAIT(quorate_node_place_group(a.node, 2, (const char*[]){"a", NULL}, (const char*[]){"b", NULL}), QUORATE_OK,
              "");
  const quorate_group_status* status = quorate_group_get_status(a.on_disk);
  assert(strcmp(status->voters[0], "a") == 0 && status->voters[1] == NULL && strcmp(status->learners[0], "b") == 0);
  quorate_group_status_free(status);
  EXPECT_WAIT(quorate_node_remove_member(a.node, "x"), QUORATE_OK, "");
  EXPECT_WAIT(quorate_node_cancel_move(a.node, 2), QUORATE_REFUSED, "not moving");
  EXPECT_WAIT(quorate_node_place_group(a.node, 2, (const char*[]){"a", "b", NULL}, NULL), QUORATE_OK, "");
  assert(quorate_wait(quorate_node_move_progress(a.node, 2), &result) == QUORATE_OK && strstr(result.data, "a votes"));
  quorate_result_free(&result);
  stop(b);
}

static void a_group_without_a_majority_is_recovered(Member a) {
  assert(quorate_wait(quorate_node_plan_recovery(a.node, 2), &result) == QUORATE_OK);
  assert(strstr(result.data, "b does not respond") != NULL);
  const uint64_t plan = result.number;
  quorate_result_free(&result);
  EXPECT_WAIT(quorate_node_recover_group(a.node, 2, plan), QUORATE_OK, "");
  const quorate_group_status* status = quorate_group_get_status(a.on_disk);
  assert(status->timeline == 1 && !status->is_moving);
  quorate_group_status_free(status);
  expect_sums(a);
}

static bool is_short(void* context, uint32_t group, const char* command, size_t size) { return size == 1; }

static void a_command_does_not_overtake_one_that_was_refused(quorate_options options) {
  options.disk_reserve_bytes = &(uint64_t){(uint64_t)1 << 60};
  options.frees_space = is_short;
  const Member full = start(options);
  const uint64_t session = EXPECT_WAIT(quorate_group_open_session(full.in_memory), QUORATE_OK, "");
  EXPECT_WAIT(quorate_group_submit_once(full.in_memory, "xx", 2, session, 10), QUORATE_NOT_DONE, "full");
  EXPECT_WAIT(quorate_group_submit_once(full.in_memory, "x", 1, session, 20), QUORATE_NOT_DONE, "number 10");
  EXPECT_WAIT(quorate_group_submit_once(full.in_memory, "x", 1, session, 10), QUORATE_OK, "7");
  EXPECT_WAIT(quorate_group_submit_once(full.in_memory, "x", 1, session, 20), QUORATE_OK, "8");
  stop(full);
}

static void the_state_survives(quorate_options options) {
  const Member member = start(options);
  expect_sums(member);
  stop(member);
}

static void a_cluster_begins_with_files_and_is_backed_up_from_a_frozen_view(void) {
  assert(mkdir("files", 0700) == 0);
  Sum seven = {.sum = 7};
  assert(copy_to(&seven, "files", NULL));
  quorate_state_machine frozen = kOnDisk;
  frozen.copy_to = NULL;
  frozen.freeze_files = freeze_files;
  frozen.read_view = read_view;
  frozen.release_view = release_view;
  frozen.concurrent_reads = true;
  quorate_options options = options_of(2, 2);
  options.directory = "imported";
  EXPECT(quorate_node_import_files(&options, (uint32_t[]){1}, (const char*[]){"files"}, 1, &result), QUORATE_OK, "");
  for (int start = 0; start < 2; ++start) {
    quorate_node* node;
    quorate_group* group;
    EXPECT(quorate_node_open(&options, &node, &result), QUORATE_OK, "");
    EXPECT(quorate_group_open(node, 1, &frozen, &group, &result), QUORATE_OK, "");
    quorate_group* patient = quorate_group_with_timeout(group, UINT64_MAX);
    EXPECT_WAIT(quorate_group_submit(patient, "x", 1), QUORATE_OK, start == 0 ? "8" : "9");
    EXPECT_WAIT(quorate_group_read(patient, NULL, 0), QUORATE_OK, start == 0 ? "8" : "9");
    EXPECT_WAIT(quorate_group_backup(group, start == 0 ? "frozen.backup" : "other.backup"), QUORATE_OK, "");
    quorate_group_free(patient);
    quorate_group_free(group);
    quorate_node_free(node);
    assert(open_views == 0);
    options.directory = start == 0 ? "restored" : "unused";
    EXPECT(quorate_node_restore(&options, (uint32_t[]){1}, (const char*[]){"frozen.backup"}, 1, &result), QUORATE_OK,
           "");
  }
}

int main(int count, char** words) {
  assert(count == 4);
  for (int i = 0; i < 3; ++i) members[i] = (quorate_member){(const char*[]){"a", "b", "c"}[i], words[i + 1]};
  sem_init(&logged, 0, 0);
  sem_init(&elected, 0, 0);
  sem_init(&called, 0, 0);
  sem_init(&notified, 0, 0);
  invalid_arguments_are_refused();

  const quorate_options original = options_of(0, 0);
  const Member a = start(original);
  commands_and_reads_reach_the_state_machines(a);
  a_session_applies_a_command_once(a);
  a_failure_stops_only_its_group(a);
  status_and_metrics_describe_the_member(a);
  snapshots_and_backups_report_their_index(a);
  a_learner_joins_and_hosts_a_group(a);
  a_group_without_a_majority_is_recovered(a);
  stop(a);

  assert(quorate_node_plan_cluster_recovery(&original, &result) == QUORATE_OK);
  assert(strstr(result.data, "group 1 will continue") != NULL);
  quorate_result_free(&result);
  EXPECT(quorate_node_recover(&original, &result), QUORATE_OK, "");
  the_state_survives(original);
  a_command_does_not_overtake_one_that_was_refused(original);

  const quorate_options restored = options_of(2, 2);
  EXPECT(quorate_node_restore(&restored, (uint32_t[]){1, 2}, (const char*[]){"1.backup", "2.backup"}, 2, &result),
         QUORATE_OK, "");
  the_state_survives(restored);
  a_cluster_begins_with_files_and_is_backed_up_from_a_frozen_view();
  return 0;
}
