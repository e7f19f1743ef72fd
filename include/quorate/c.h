#pragma once
// The C interface (C99), in the shared library libquorate_c.so.1. Each function has the guarantees and the errors of
// its counterpart in node.h or group.h. docs/library/c.md has the details.
//
//   1. All functions are thread-safe, but a handle must not be in use while you free it.
//   2. The library copies its arguments. Only a `context` must stay valid, for as long as its callbacks can run.
//   3. The arguments of a callback are valid until it returns. It must not throw or call longjmp.
//   4. A pointer may be null only where a comment says so, and in the `free` functions.
//   5. Later versions only add functions and append fields. Zero the structs that you pass, and set their `size`.

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#ifdef __cplusplus
extern "C" {
#endif

// ---- Results

/// See quorate::ErrorCode.
typedef enum quorate_code {
  QUORATE_OK = 0,
  QUORATE_NOT_DONE = 1,         ///< The call had no effect. It is safe to retry.
  QUORATE_UNKNOWN = 2,          ///< The command may have been applied. Retry only within a session.
  QUORATE_REFUSED = 3,          ///< The call had no effect and should not be retried.
  QUORATE_SESSION_EXPIRED = 4,  ///< The session has ended. An earlier attempt may have succeeded.
  QUORATE_STOPPED = 5,          ///< The group does not run on this member. Try another member.
  QUORATE_IO = 6,               ///< A file, a socket or an allocation failed. Never returned for a command.
} quorate_code;

/// The value of a call, or its error message. A function that takes a result always overwrites it, and you must then
/// free it. Pass null if the code is all that you need. This struct never grows.
typedef struct quorate_result {
  const char* data;  ///< A reply or a message, followed by a zero byte. Never null.
  size_t size;       ///< Without the zero byte.
  uint64_t number;   ///< A session ID or an index.
} quorate_result;

void quorate_result_free(quorate_result* result);

/// An asynchronous call. Pass it exactly once to quorate_wait or quorate_then, which free it. It is null if memory ran
/// out, and both report that as QUORATE_UNKNOWN.
typedef struct quorate_pending quorate_pending;

/// Blocks until the call completes or times out. Inside a state machine or a callback, it fails instead of blocking.
quorate_code quorate_wait(quorate_pending* pending, quorate_result* result);

/// Calls `callback` once, on the same thread as quorate::Pending::then would. The library frees the result. A null
/// callback discards it. A callback that still retries a second after the node has stopped is dropped.
typedef void (*quorate_callback)(void* context, quorate_code code, const quorate_result* result);
void quorate_then(quorate_pending* pending, quorate_callback callback, void* context);

// ---- State machines

/// The input and output of one call of a state machine function.
typedef struct quorate_io quorate_io;

/// Appends to the reply or the snapshot. After a failure it returns false, and the calling function counts as failed.
bool quorate_io_write(quorate_io* io, const void* data, size_t size);
/// Reads from the snapshot, in `load`. Returns less than `size` only at its end.
size_t quorate_io_read(quorate_io* io, void* data, size_t size);
/// Makes the calling function fail with this message. Returns false, so you can return its result.
bool quorate_io_fail(quorate_io* io, const char* message);
/// Adds a file to the frozen view, in `freeze_files`. See quorate::FrozenFile. It fails like quorate_io_write.
bool quorate_io_add_file(quorate_io* io, const char* path, uint64_t size);

/// See quorate::Step.
typedef struct quorate_step {
  uint64_t index;
  int64_t time_ms;  ///< Since the Unix epoch.
  uint64_t random;
  uint32_t version;
} quorate_step;

/// See state_machine.h. The calls on one state run one at a time, but not always on the same thread. Each function
/// returns true on success. A failure stops the group on this member, unless noted otherwise.
typedef struct quorate_state_machine {
  size_t size;       ///< sizeof(quorate_state_machine)
  uint32_t version;  ///< Defaults to 1.
  void* context;     ///< Must stay valid until quorate_node_close has succeeded.

  /// Creates a state, at the start and for each received snapshot. `directory` is null for an in-memory state machine.
  bool (*create)(void* context, const char* directory, void** state, quorate_io* io);
  void (*destroy)(void* state);
  /// Updates the state and writes the reply. A command or a query does not end with a zero byte.
  bool (*apply)(void* state, const quorate_step* step, const char* command, size_t size, quorate_io* io);
  /// Optional. Writes the reply to a read. A failure only refuses the read.
  bool (*query)(const void* state, const char* query, size_t size, quorate_io* io);
  /// Optional. A failure only refuses the command. Runs on the submitting threads, concurrently.
  bool (*check)(void* context, const char* command, size_t size, quorate_io* io);

  // An in-memory state machine sets `save` and `load`.
  bool (*save)(const void* state, quorate_io* io);
  bool (*load)(void* state, quorate_io* io);
  /// Optional. Makes a cheap copy, which is passed to `save` on another thread and then to `destroy`.
  bool (*freeze)(const void* state, void** copy, quorate_io* io);

  // An on-disk state machine sets these three instead. With `freeze_files`, it needs no `copy_to`.
  bool (*commit)(void* state, uint64_t index, quorate_io* io);
  bool (*committed)(void* state, uint64_t* index, quorate_io* io);
  bool (*copy_to)(void* state, const char* empty_directory, quorate_io* io);

  /// Null, or whether the state machine has a thread outside the pool. By default only an on-disk one has.
  const bool* own_thread;
  /// Optional. Computes a hash of the state, which running members compare.
  bool (*replica_digest)(const void* state, uint64_t* digest, quorate_io* io);

  /// If true, `query` runs on other threads, beside all other functions.
  bool concurrent_reads;
  /// Optional. Pins the files of the last commit, and lists them with quorate_io_add_file. `*view` is yours. A failure
  /// here, in `read_view` or in `copy_to` only fails that snapshot or backup.
  bool (*freeze_files)(void* state, void** view, quorate_io* io);
  /// Optional. Fills `into` from a file of the view, on another thread. By default, the library reads the file.
  bool (*read_view)(void* view, const char* path, uint64_t offset, void* into, size_t size, quorate_io* io);
  /// Optional. Called once for each view that `freeze_files` has made successfully, before `destroy`.
  void (*release_view)(void* view);
} quorate_state_machine;

// ---- Nodes

typedef enum quorate_protocol { QUORATE_RAFT = 0, QUORATE_MULTI_PAXOS = 1, QUORATE_ZAB = 2 } quorate_protocol;
typedef enum quorate_severity { QUORATE_INFO = 0, QUORATE_WARNING = 1, QUORATE_ERROR = 2 } quorate_severity;

/// This struct never grows.
typedef struct quorate_member {
  const char* name;
  const char* address;  ///< `host:port`
} quorate_member;

struct quorate_member_status;

/// See quorate::Options. The first five fields are required. In the others, zero or null selects the default.
typedef struct quorate_options {
  size_t size;  ///< sizeof(quorate_options)
  const char* name;
  const char* directory;
  const quorate_member* members;
  size_t member_count;

  bool join;
  bool bootstrap_with_majority;
  bool apply_on_loop;
  quorate_protocol protocol;
  const char* listen;
  const char* tls_certificate;
  const char* tls_key;
  const char* tls_authority;
  uint64_t timeout_ms;
  uint64_t election_timeout_ms;
  uint64_t session_timeout_s;
  uint64_t max_command_bytes;
  uint64_t save_after_bytes;
  const uint32_t* leader_priority;
  const uint64_t* disk_reserve_bytes;

  void* context;  ///< For the callbacks. Must stay valid until quorate_node_close has succeeded.
  void (*on_log)(void* context, quorate_severity severity, const char* line);
  void (*on_leader)(void* context, uint32_t group, const char* leader);
  bool (*frees_space)(void* context, uint32_t group, const char* command, size_t size);

  uint64_t state_machine_threads;
  uint64_t close_timeout_ms;
  uint32_t (*max_version)(void* context, uint32_t group);
  const uint64_t* compare_interval_ms;
  const char* max_cluster_version;
  const char* metadata;
  /// The list ends with a null pointer.
  void (*on_members)(void* context, const struct quorate_member_status* const* members);
} quorate_options;

typedef struct quorate_node quorate_node;

/// Sets `*node`, to null on failure.
quorate_code quorate_node_open(const quorate_options* options, quorate_node** node, quorate_result* error);
/// `backups[i]` is the backup file of `groups[i]`.
quorate_code quorate_node_restore(const quorate_options* options, const uint32_t* groups, const char* const* backups,
                                  size_t count, quorate_result* error);
/// `directories[i]` has the files of `groups[i]`.
quorate_code quorate_node_import_files(const quorate_options* options, const uint32_t* groups,
                                       const char* const* directories, size_t count, quorate_result* error);
quorate_code quorate_node_plan_cluster_recovery(const quorate_options* options, quorate_result* result);
quorate_code quorate_node_recover(const quorate_options* options, quorate_result* error);
/// The handles stay valid, and their calls fail with QUORATE_STOPPED. If this function fails, or is called from a
/// callback, state machines and callbacks may still be running.
quorate_code quorate_node_close(quorate_node* node, quorate_result* error);
/// Also closes the node.
void quorate_node_free(quorate_node* node);

quorate_pending* quorate_node_add_member(quorate_node* node, const char* name, const char* address);
quorate_pending* quorate_node_add_learner(quorate_node* node, const char* name, const char* address);
quorate_pending* quorate_node_promote_member(quorate_node* node, const char* name);
quorate_pending* quorate_node_demote_member(quorate_node* node, const char* name);
quorate_pending* quorate_node_update_member(quorate_node* node, const char* name, const char* address);
quorate_pending* quorate_node_remove_member(quorate_node* node, const char* name);
quorate_pending* quorate_node_can_stop(quorate_node* node, const char* name);
/// Each list of names ends with a null pointer. `learners` may be null.
quorate_pending* quorate_node_place_group(quorate_node* node, uint32_t group, const char* const* voters,
                                          const char* const* learners);
quorate_pending* quorate_node_delete_group(quorate_node* node, uint32_t group);
quorate_pending* quorate_node_cancel_move(quorate_node* node, uint32_t group);
/// The result's `data` is the description, and its `number` is 1 while the group is moving.
quorate_pending* quorate_node_move_progress(quorate_node* node, uint32_t group);
/// The result's `data` is the description, and its `number` is the `plan` for the next function.
quorate_pending* quorate_node_plan_recovery(quorate_node* node, uint32_t group);
quorate_pending* quorate_node_recover_group(quorate_node* node, uint32_t group, uint64_t plan);
quorate_pending* quorate_node_backup_set_aside(quorate_node* node, uint32_t group, const char* file);
quorate_pending* quorate_node_delete_set_aside(quorate_node* node, uint32_t group);

// ---- Groups

typedef struct quorate_group quorate_group;

/// See quorate::Node::group. Sets `*group`, to null on failure.
quorate_code quorate_group_open(quorate_node* node, uint32_t number, const quorate_state_machine* state_machine,
                                quorate_group** group, quorate_result* error);
/// A new handle, which you must free. It is null if memory ran out. See quorate::Group::with_timeout.
quorate_group* quorate_group_with_timeout(quorate_group* group, uint64_t timeout_ms);
/// Frees only the handle, before or after the node. The group runs until the node is closed.
void quorate_group_free(quorate_group* group);

// The reply is in the result's `data`. A command or query of size 0 may be null.
quorate_pending* quorate_group_submit(quorate_group* group, const void* command, size_t size);
quorate_pending* quorate_group_submit_once(quorate_group* group, const void* command, size_t size, uint64_t session,
                                           uint64_t number);
quorate_pending* quorate_group_read(quorate_group* group, const void* query, size_t size);
quorate_pending* quorate_group_read_local(quorate_group* group, const void* query, size_t size);
quorate_pending* quorate_group_read_stale(quorate_group* group, const void* query, size_t size);

// The session ID or the index is in the result's `number`.
quorate_pending* quorate_group_open_session(quorate_group* group);
quorate_pending* quorate_group_backup(quorate_group* group, const char* file);
quorate_pending* quorate_group_save(quorate_group* group);

quorate_pending* quorate_group_close_session(quorate_group* group, uint64_t session);
quorate_pending* quorate_group_transfer_leadership(quorate_group* group, const char* member);

// ---- Status. See status.h. Each list ends with a null pointer.

typedef struct quorate_group_status {
  const char* leader;  ///< Empty if the leader is unknown.
  bool is_leader;
  bool is_hosted;
  uint32_t version;
  uint64_t term;
  uint64_t applied;
  const char* stopped;          ///< The reason, or null while the group is running.
  const char* const* voters;    ///< The placement. Empty if all members host the group.
  const char* const* learners;  ///< The placement's learners.
  uint32_t timeline;
  bool is_moving;
} quorate_group_status;

typedef struct quorate_member_status {
  const char* name;
  const char* address;
  bool is_voter;
  bool is_linked;
  const char* metadata;  ///< Followed by a zero byte.
  size_t metadata_size;
} quorate_member_status;

typedef struct quorate_node_status {
  const char* name;
  bool is_ready;
  const char* stopped;  ///< The reason, or null while the node is running.
  const quorate_member_status* const* members;
} quorate_node_status;

// A status is a copy, which you must free. It is null if memory ran out.
const quorate_group_status* quorate_group_get_status(quorate_group* group);
void quorate_group_status_free(const quorate_group_status* status);
const quorate_node_status* quorate_node_get_status(quorate_node* node);
void quorate_node_status_free(const quorate_node_status* status);

/// The result is in the Prometheus text format.
quorate_code quorate_node_metrics(quorate_node* node, quorate_result* result);

#ifdef __cplusplus
}
#endif
