#pragma once
// Removes the members that an authoritative server list does not name. This is how a cluster shrinks when its size is
// declared, as for a StatefulSet. A member that is merely down is never removed.
//
// Each server has its own copy of the list, and the copies change at different times. A leader with a stale copy must
// not remove a member that was just added. So it first asks the others whether they still list that member.
//
// Invariants:
//   1. A member is removed only if every listed server is a voter, and no server that responds lists the member.
//   2. Members are removed one at a time, with the checks of any other removal.
//   3. A member that this process has never seen listed may be new. It is removed only if it responds, or all others
//   do.
//   4. A half-written file looks like a shorter list. So a list counts only once a job has named the same servers, or
//      after it has stayed the same for 30 election timeouts.
// Owned by the node, on its loop. Design: docs/internals/design/membership.md#the-members-file.

#include <cstdint>
#include <functional>
#include <memory>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "cluster/discovery/server_list.h"
#include "cluster/membership/member_sync.h"
#include "env/timer.h"
#include "env/transport.h"
#include "group/host/member_url_table.h"
#include "net/peer/members_query.h"
#include "node/context/node_context.h"

namespace quorate::cluster {

class UnlistedMembers {
 public:
  /// `transport` connects to other members. All references must outlive this object.
  UnlistedMembers(node::NodeContext context, std::function<ServerList()> read_list, const MemberSync& member_sync,
                  env::Transport& transport);
  ~UnlistedMembers();
  UnlistedMembers(const UnlistedMembers&) = delete;
  UnlistedMembers& operator=(const UnlistedMembers&) = delete;

  /// True if this node's list did not name `member` when it was last read, at most an election timeout ago, and
  /// that list counts (invariant 4).
  [[nodiscard]] bool contains(NodeId member) const;
  /// Like contains(), but also while the list does not count yet. Another node's may count already.
  [[nodiscard]] bool may_contain(NodeId member) const;
  /// The response to a bootstrap_request() or a removal_query(). See server_list.h.
  [[nodiscard]] group::JoinStatus respond_to_job(std::string_view question);

 private:
  /// In the order of removal: disconnected members first, because the others may be needed for a quorum until then.
  [[nodiscard]] std::vector<NodeId> find_unlisted(const ServerList& list) const;
  [[nodiscard]] bool do_all_vote(const ServerList& list) const;
  /// Reads the list, and updates all that depends on it. `question`: that of a job, or empty.
  ServerList refresh(std::string_view question = {});
  void on_tick(std::uint64_t);
  void announce_removals();
  void ask_others_about(NodeId member, const ServerList& list);
  void on_responses(NodeId member);
  [[nodiscard]] bool may_be_new(NodeId member) const;
  void report_delay(std::string why);
  void on_removed(std::uint64_t, const service::Response& response);

  const node::NodeContext context_;
  const std::function<ServerList()> read_list_;
  const MemberSync& member_sync_;
  service::ClusterMembers& members_;
  env::Transport& transport_;
  std::string list_query_;       ///< removal_query() of the list that was read last
  std::string announced_query_;  ///< the same for the list whose removals were announced
  Instant list_counts_at_;
  std::vector<NodeId> unlisted_;
  bool does_list_count_ = false;
  std::unique_ptr<peer::MembersQuery> members_query_;
  bool is_querying_ = false;
  std::set<NodeId> once_listed_;  ///< the members that this process has seen in its list
  Ticket removing_ = 0;
  std::string removed_name_;  ///< of the member that `removing_` removes
  std::string refused_name_;  ///< of the last member whose removal was reported as refused
  env::Timer tick_timer_{context_.loop, Callback<>::to<&UnlistedMembers::on_tick>(this)};
};

}  // namespace quorate::cluster
