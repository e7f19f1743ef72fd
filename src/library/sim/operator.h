#pragma once
// A simulated operator. It uses the public API to change the members and upgrade the state machines during faults.
//
// It trusts the API's results: a member whose removal has succeeded is shut down permanently, often immediately.
// Sometimes a member is shut down as soon as `can_stop` allows it, and removed afterwards.
// Its functions let virtual time pass until they are done. Owned by the run.

#include <functional>
#include <string>

#include "library/sim/supervisor.h"

namespace quorate::library::simulated {

class Operator {
 public:
  Operator(Supervisor& supervisor, sim::Random random) : supervisor_(supervisor), random_(random) {}

  /// Adds or removes one member.
  void change_members();
  /// Restarts one server that runs an old state machine class, with the newest class. False if there is none.
  bool upgrade_one();

 private:
  void add_member();
  void remove_member(Server& leaving);
  /// Asks one random member whether `leaving` may stop, without retrying.
  [[nodiscard]] bool can_stop(const Server& leaving);
  /// Calls `invoke` at random members until it succeeds.
  void retry_until_success(const std::string& what, const std::function<void(Member&, Done<void>)>& invoke);

  Supervisor& supervisor_;
  sim::Cluster& cluster_ = supervisor_.cluster();
  sim::Random random_;
};

}  // namespace quorate::library::simulated
