#pragma once
// The clients of a group. They send commands with and without sessions, retries, reads, transfers, saves and backups to
// any server.
//
//   LB-6 each call gets exactly one result, unless its process ends; and its error code is valid for that call
//   LB-7 a linearizable read, and a backup, see every command that was completed or read before they began
//   LB-8 a session expires only for a valid reason, and applies nothing after it was closed
//   LB-9 the commands that one process submits through one session are applied in that order, also after errors
//   LB-11 a local read sees every command that an earlier call on that server saw, also after a restart
// A command takes effect between its call and its reply (LB-3). So these rules make all calls linearizable.
// Owned by the run.

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "library/sim/supervisor.h"
#include "simulator/sim/faults/slow_network.h"

namespace quorate::library::simulated {

class Clients {
 public:
  struct Backup {
    v1::Path file;
    std::uint64_t index = 0;
  };

  /// `workload` must outlive this.
  Clients(Supervisor& supervisor, v1::GroupNumber group, const v1::Workload& workload, sim::Random random);

  /// Starts making random calls, and stops after `time`.
  void start(Duration time);
  void on_process_ends(const Server& server);
  /// submit_new(), read() and take_backup() each make one call on `server`, which must have opened the group.
  void submit_new(Server& server);
  /// If `compares` is true, the read also checks the state machine's state against the history.
  void read(Server& server, ReadKind kind, bool compares = false);
  void take_backup(Server& server);
  /// See sim::StartWrite.
  void start_write(Server& server, std::string command, sim::WriteDone done);

  [[nodiscard]] bool is_idle() const { return calls_.empty(); }
  /// Describes a call that has no result yet.
  [[nodiscard]] std::string open_call() const;
  [[nodiscard]] bool has_last_call_succeeded() const { return has_last_call_succeeded_; }
  [[nodiscard]] const std::optional<Backup>& last_backup() const { return last_backup_; }

 private:
  class Read;
  struct Call {
    NodeId server;
    std::string what;
  };
  struct Submission {
    sim::Owner process;
    std::uint64_t ordinal = 0;  ///< 0 until the command has succeeded
  };
  struct Session {
    std::uint64_t id = 0;
    std::vector<CommandId> commands{};  ///< indexed by sequence number minus 1
    /// The commands that were submitted only once, by sequence number.
    std::map<std::uint64_t, Submission> submissions{};
    /// Until this server's process ends, it makes all calls. So even commands that have failed must keep their order.
    Server* home = nullptr;
    bool is_closing = false;
    bool is_closed = false;
    bool has_expired = false;
  };

  void act(std::uint64_t);
  void make_call(Server& server);
  [[nodiscard]] std::optional<CommandId> new_command();
  void submit(Server& server, CommandId command, Session* session, std::uint64_t number, sim::WriteDone then = {});
  void on_error(CommandId command, Session* session, std::uint64_t number, const v1::Error& error);
  [[nodiscard]] bool may_have_timed_out_sessions() const;
  void check_order(Session& session, std::uint64_t number, std::uint64_t ordinal);
  void submit_in_session(Server& server, Session& session, bool repeats);
  void submit_wrong(Server& server);
  void open_session(Server& server);
  void close_session(Server& server, Session& session);
  void transfer_leadership(Server& server);
  void save(Server& server);
  void kill_after_save(std::uint64_t host);
  void note_seen_at(const Server& server, std::uint64_t ordinal);

  /// Makes a call. `invoke` starts it, given the group's service and a completion callback; `done` receives the result.
  template <class T, class Invoke>
  void call(Server& server, std::string what, Invoke invoke, Done<T> done);
  [[nodiscard]] std::uint64_t begin_call(const Server& server, std::string what);
  /// Records a call's result. Returns false if the call was already dropped because its server's process ended.
  [[nodiscard]] bool end_call(std::uint64_t number, const v1::Error* error);

  Supervisor& supervisor_;
  sim::Cluster& cluster_ = supervisor_.cluster();
  const v1::GroupNumber group_;
  History& history_;
  const v1::Workload& workload_;
  sim::Random random_;
  v1::Random workload_random_;
  Instant end_;
  std::map<std::uint64_t, Call> calls_;        ///< the pending calls
  std::vector<bool> has_result_;               ///< indexed by call number
  std::map<std::uint64_t, Session> sessions_;  ///< keyed by the order in which they were opened
  std::uint64_t seen_ = 0;                     ///< the highest command ordinal that any client has observed
  std::map<NodeId, std::uint64_t> seen_at_;    ///< the same for the calls on each server
  std::optional<Backup> last_backup_;
  bool has_last_call_succeeded_ = false;
};

}  // namespace quorate::library::simulated
