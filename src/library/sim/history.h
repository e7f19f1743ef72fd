#pragma once
// The commands of a run in the order in which they took effect, with their replies and states. It checks every replica
// against the first replica that reached the same ordinal. A replica's *ordinal* is the number of commands that it has
// applied.
//
//   LB-1 all replicas apply the same commands with the same v1::Step, and give the same replies
//   LB-2 replicas of one state machine class have the same state and read results at an ordinal, also after a load
//   LB-3 a command takes effect at most once, and never if each attempt got an error that rules this out
//   LB-4 Step::index increases; Step::time and Step::version never decrease
// Owned by the run. It outlives a cluster that is replaced from a backup.

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "library/sim/rules.h"
#include "quorate/state_machine.h"
#include "simulator/world/run_result.h"

namespace quorate::library::simulated {

/// Identifies a command. The workload may produce identical commands, so each is sent with its id as a prefix.
using CommandId = std::uint64_t;
[[nodiscard]] std::string with_number(std::uint64_t number, std::string_view bytes);
[[nodiscard]] std::uint64_t number_before(std::string_view bytes);
inline constexpr std::size_t kNumberBytes = 8;

/// Quotes and escapes `bytes`. A long string is truncated to the part around `focus`.
[[nodiscard]] std::string shown(std::string_view bytes, std::size_t focus = 0);

/// Describes a mismatch, such as: n1 has "a", but n2 has "b".
[[nodiscard]] std::string contrast(const std::string& first, std::string_view one, const std::string& verb,
                                   const std::string& second, std::string_view other);

struct AppliedCommand {
  v1::Step step{};
  std::string bytes;
};

/// How a run or a replay has ended.
struct Outcome {
  std::vector<AppliedCommand> commands;  ///< in the order in which they took effect
  const Rule* broken = nullptr;          ///< null if there was no violation
  std::string details{};                 ///< the violation, without the id of its rule
};

class History {
 public:
  /// The first violation goes into `result`, which must outlive this.
  explicit History(sim::RunResult& result) : result_(result) {}

  // ---- clients
  [[nodiscard]] CommandId add_command(std::string bytes);
  [[nodiscard]] const std::string& bytes_of(CommandId id) const { return commands_[id - 1].bytes; }
  /// Call when a client starts an attempt to submit the command, which may take effect.
  void on_submitted(CommandId id) { ++commands_[id - 1].attempts; }
  /// Call when an attempt has failed with an error that guarantees that it never takes effect.
  void on_ruled_out(CommandId id, const std::string& error);
  /// Call when a client has received `reply` for the command. Returns the command's position in the apply order.
  std::uint64_t on_completed(CommandId id, const std::string& reply);
  [[nodiscard]] bool is_applied(CommandId id) const { return commands_[id - 1].ordinal != 0; }

  // ---- replicas. `who` names the replica in messages; `ordinal` counts the command just applied
  void on_applied(const std::string& who, std::uint64_t ordinal, const v1::Step& step, CommandId id,
                  const std::string& reply);
  /// True if replicas should report their state after applying `ordinal` commands. Large states are not compared after
  /// every command.
  [[nodiscard]] bool wants_state(std::uint64_t ordinal) const { return ordinal == 0 || at(ordinal).wants_state; }
  /// Checks that `state` equals the state that other state machines of the class `kind` had after `ordinal` commands.
  void on_state(const std::string& who, std::size_t kind, std::uint64_t ordinal, std::string state);
  /// Like on_state(), for the result of the user's read.
  void on_read(const std::string& who, std::size_t kind, std::uint64_t ordinal, const std::string& result);
  /// Like on_state(), for the result of the user's replica_digest().
  void on_digest(const std::string& who, std::size_t kind, std::uint64_t ordinal, std::uint64_t digest);
  /// Records that an on-disk state machine committed `index` after applying `ordinal` commands.
  void on_committed(std::uint64_t index, std::uint64_t ordinal) { commits_[index] = ordinal; }
  [[nodiscard]] std::optional<std::uint64_t> position_of_commit(std::uint64_t index) const;

  [[nodiscard]] std::uint64_t size() const { return entries_.size(); }
  /// The Step that was passed to `apply` with the `ordinal`-th command; a default Step for ordinal 0.
  [[nodiscard]] v1::Step step_at(std::uint64_t ordinal) const { return ordinal == 0 ? v1::Step() : at(ordinal).step; }
  /// Rolls the history back to the command with this Step::index, because a new cluster is restored from a backup taken
  /// there.
  void go_back_to(std::uint64_t index);

  // ---- other processes
  /// The reply, the state and the result of the read for each command, with the first class. A violation comes last.
  [[nodiscard]] std::vector<std::string> outputs() const;
  /// Checks that `other`, the outputs() of `who` for the same commands, are the same.
  void compare_outputs(const std::string& who, const std::vector<std::string>& other);

  /// Records a violation of `rule`. The message includes the index and the command at `ordinal`.
  void fail(const Rule& rule, std::uint64_t ordinal, const std::string& what);
  /// The same for a rule that the library must keep.
  void fail(std::string_view rule_id, std::uint64_t ordinal, const std::string& what);
  [[nodiscard]] Outcome outcome() const;
  [[nodiscard]] bool has_failed() const { return !result_.violation.empty(); }
  void count(std::string_view trace_point) { ++result_.trace_points[trace_point]; }

 private:
  struct Command {
    std::string bytes;
    std::uint32_t attempts = 0;  ///< number of attempts that may take effect
    std::uint64_t ordinal = 0;   ///< position among the applied commands, from 1; 0: not applied
    std::string last_error{};
  };
  struct Entry {
    v1::Step step;
    CommandId command = 0;
    std::string reply;
    std::string who;
    bool wants_state = false;
  };
  struct State {
    std::string bytes;
    std::string who;
  };
  using States = std::map<std::pair<std::uint64_t, std::size_t>, State>;  ///< by ordinal and state machine kind

  [[nodiscard]] const Entry& at(std::uint64_t ordinal) const { return entries_[ordinal - 1]; }
  void append(Entry entry);

  sim::RunResult& result_;
  const Rule* broken_ = &kLibrary;  ///< meaningful only after a violation
  std::vector<Command> commands_;   ///< by id, from 1
  std::vector<Entry> entries_;      ///< by ordinal, from 1
  States states_;
  States reads_;
  States digests_;
  std::map<std::uint64_t, std::uint64_t> commits_{{0, 0}};
  std::size_t last_state_bytes_ = 0;
  std::size_t commands_without_state_ = 0;
};

}  // namespace quorate::library::simulated
