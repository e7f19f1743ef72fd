#pragma once
// The things that the members of a user's group arrange with its leader, outside the log.
//
//   - A member asks the leader to transfer its leadership.
//   - A leader without a running machine looks for a member that has one, and transfers its leadership there. So the
//     leadership does not go round if all machines have stopped.
//   - A leader whose machine has a higher version than the group asks all members for theirs. When all have a higher
//     one, it logs the lowest.
//
// Timers run only while one of these is open. Owned by the group's service, on the loop.

#include <cstdint>
#include <map>

#include "env/timer.h"
#include "library/service/feeder.h"
#include "service/pending_calls.h"
#include "service/request_engine.h"

namespace quorate::library {

class Leading {
 public:
  Leading(const GroupConfig& config, service::Parts& parts, service::RequestEngine& engine, const Feeder& feeder);

  /// The version of this program's machine.
  void set_version(std::uint32_t version) { version_ = version; }
  void transfer(NodeId to, Done<void> done);
  /// The leader, the members or the machine's status may have changed.
  void on_changed();
  /// See service::ServiceState::answer_member().
  void answer(service::Request& question);
  [[nodiscard]] std::size_t transfers() const { return transfers_.size(); }
  void shut_down();

 private:
  struct Transfer {
    NodeId target{};
    Instant next_attempt{};
    bool was_asked = false;
  };
  using Transfers = service::PendingCalls<Transfer, v1::Result<void>, Done<void>>;

  [[nodiscard]] bool must_survey() const;
  void survey(std::uint64_t);
  void advance(std::uint64_t, Transfers::Call& transfer, service::CallStatus status);
  void ask(NodeId member, NodeId successor);
  void on_answer(std::uint64_t member, const service::Answer& answer);
  void raise_version();

  const GroupConfig& config_;
  service::Parts& parts_;
  service::RequestEngine& engine_;
  const Feeder& feeder_;
  std::uint32_t version_ = 1;
  Transfers transfers_;
  std::map<NodeId, std::uint32_t> versions_;  ///< the answers since the last survey; 0: no machine runs there
  Instant next_survey_;
  bool has_acted_ = false;  ///< on the answers of this survey
  bool is_stopped_ = false;
  env::Timer survey_timer_{parts_.loop, Callback<>::to<&Leading::survey>(this)};
};

}  // namespace quorate::library
