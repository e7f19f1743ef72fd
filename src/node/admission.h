#pragma once
// Lets empty servers join this cluster if they are in this server's list, as ZooKeeper does. They ask for it
// (first_start.h). It also follows servers to the addresses that the list gives them.
//
// The leader adds a new server, with a vote unless it is an observer. A server that has lost its data has lost its
// votes too: one change removes its member and adds a new one. That is safe, because a majority decides about it.
//
// An empty server does not take an id that an earlier disk may have used. So a learner whose server only keeps asking
// is replaced too.
//
// Invariants:
//   1. Only a server at an address of this server's list is added.
//   2. A member is replaced only if it has no link, and the server at the listed address says that it has no data.
// The list is read again for each question. So no server needs a restart when others are added.
// Owned by `server` or `sim`, on the node's loop.

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "env/transport.h"
#include "group/host/host.h"
#include "net/peer/inquiry.h"
#include "node/roster.h"
#include "node/server_list.h"
#include "node/surroundings.h"
#include "service/cluster_members.h"

namespace quorate::node {

struct AdmissionConfig {
  std::string own_urls;                   ///< this server's URLs in its own configuration
  std::function<ServerList()> read_list;  ///< reads the current list from the file
  /// The members get the addresses of the list. False if clients change the members: then the file may be old.
  bool list_decides_addresses = true;
  std::string member_command;  ///< for notices: the command that changes members, without its last words
  /// This server has no data, and the others refuse it. It must ask them again who it is. Called on the loop.
  std::function<void()> begin_again;
};

class Admission {
 public:
  /// `transport` leads to members. All references must outlive this object.
  Admission(Surroundings around, AdmissionConfig config, const Roster& roster, group::Host& host,
            env::Transport& transport);
  ~Admission();
  Admission(const Admission&) = delete;
  Admission& operator=(const Admission&) = delete;

  /// The answer to an empty server; see is_name(). Begins what is necessary to add it.
  [[nodiscard]] group::JoinAnswer consider(std::string_view question);
  /// Another server has refused the link of this one, or the reverse.
  void on_peer_rejected();

 private:
  [[nodiscard]] group::Standing standing_of(std::string_view urls);
  /// The member whose place `server` takes, although its address is another one. None if there is none.
  [[nodiscard]] NodeId predecessor_of(const ListedServer& server, const ServerList& list) const;
  /// The entry of a member: by its name if it has published one, otherwise by its URLs.
  [[nodiscard]] const ListedServer* entry_of(const consensus::MemberUrls& member, const ServerList& list) const;
  /// `timeout` counts election timeouts since a server first asked to take the place of `member`.
  void consider_replacing(NodeId member, const ListedServer& server, int timeout);
  void on_told(NodeId member, const ListedServer& server);
  /// True if this server is alone and its change has begun.
  bool corrects_own_address();
  /// True while the address of another member differs from the list. Begins one change.
  bool corrects_other_address(const ServerList& list);
  void correct_address(NodeId member, const ListedServer& server);
  void change(service::MemberChange wanted, std::string what);
  void on_changed(std::uint64_t, const service::Answer& answer);
  void on_tick(std::uint64_t);
  void try_listed_addresses();
  /// Compares the list with the members, once after the start. False if it is too early.
  bool compare();
  void on_rejected_for_long(std::uint64_t);
  [[nodiscard]] Instant after(int election_timeouts) const;

  const Surroundings around_;
  const AdmissionConfig config_;
  const Roster& roster_;
  service::ClusterMembers& members_;
  group::Host& host_;
  env::Transport& transport_;
  /// Members without a link, in whose place an empty server has asked. Each timeout has a time of its own.
  std::map<std::pair<NodeId, int>, Instant> replaceable_at_;
  std::set<NodeId> at_listed_address_;  ///< members whose links use the address in the list, not their own
  Instant compare_at_;
  bool has_compared_ = false;
  service::Ticket changing_ = 0;
  std::string changed_;                     ///< describes `changing_`, for notices
  std::string refused_;                     ///< the last change that was refused
  std::unique_ptr<peer::Inquiry> inquiry_;  ///< asks the server that seems to have no data
  bool asks_ = false;                       ///< `inquiry_` is not answered yet
  env::TimerId tick_timer_ = 0;
  env::TimerId rejection_timer_ = 0;
};

}  // namespace quorate::node
