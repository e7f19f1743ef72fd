#pragma once
// A simulated operator. It uses the public API to change members, addresses and the groups' placements, and to upgrade
// the state machines, during faults.
//
// It trusts the API's results: a member whose removal has succeeded is shut down permanently, often immediately.
// Sometimes a member is shut down as soon as `can_stop` allows it, and removed afterwards.
// Its functions let virtual time pass until they are done. Owned by the run.

#include <climits>
#include <functional>
#include <string>
#include <vector>

#include "library/sim/supervisor.h"

namespace quorate::library::simulated {

class Operator {
 public:
  Operator(Supervisor& supervisor, sim::Random random) : supervisor_(supervisor), random_(random) {}

  /// Adds or removes one member, or demotes one and promotes it again.
  void change_members();
  /// Restarts one server that runs an old state machine class, with the newest class. False if there is none.
  bool upgrade_one();
  /// Restarts one server with the oldest class. The version must be held.
  void roll_back_one();
  /// Restarts all servers without the hold on the version.
  void release_version();
  /// Restarts one server at a new address, or all at once.
  void move_addresses();
  /// Creates, deletes or moves a group. It may not wait for a move to end, or cancel it.
  void change_groups();
  /// Returns the placed groups to all servers.
  void place_everywhere();
  /// Makes one attempt, unless it `must_succeed`.
  void place(v1::GroupNumber group, const v1::Placement& placement, bool must_succeed = true);
  Server& add_member();
  void remove_member(Server& leaving);
  void await(const std::string& what, const std::function<bool()>& is_done);

  // ---- only without faults
  /// Makes `survivor` the only member. All servers must be down. The others then return, and must stop by themselves.
  void recover(Server& survivor);
  /// Deletes the group, and waits until no server has its replica or its files.
  void delete_group(v1::GroupNumber group);
  /// Recovers a group that has lost its majority. The source may crash meanwhile.
  void recover_group(v1::GroupNumber group);

 private:
  [[nodiscard]] v1::Placement draw_placement(const Server* left_out);
  void demote_and_promote(const Server& server);
  void restart_with(Server& server, std::size_t kind);
  void delete_set_aside(v1::GroupNumber group);
  void request_deletion(v1::GroupNumber group);
  /// Asks one random member whether `leaving` may stop, without retrying.
  [[nodiscard]] bool can_stop(const Server& leaving);
  /// Calls `invoke` at random members until it succeeds, or until it has failed `attempts` times.
  void retry_until_success(const std::string& what, const std::function<void(Member&, Done<void>)>& invoke,
                           int attempts = INT_MAX);

  Supervisor& supervisor_;
  sim::Cluster& cluster_ = supervisor_.cluster();
  sim::Random random_;
  int last_port_ = 1;
  v1::GroupNumber last_created_ = kGroup;
  std::set<v1::GroupNumber> placed_;
};

}  // namespace quorate::library::simulated
