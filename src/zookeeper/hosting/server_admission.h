#pragma once
// Lets empty servers join this cluster if they are in this server's zoo.cfg, as ZooKeeper does. They ask for it
// (first_start.h).
//
// The leader adds a new server, with a vote unless it is an observer. A server that has lost its data has lost its
// votes too: the leader removes it and adds it as a new member. That is safe, because a majority decides about both. It
// waits some seconds first, and asks at the member's own address: another process may only claim to be that server.
// zoo.cfg is read again for each question. So no server needs a restart when others are added.
// Owned by the node, on its loop.

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "env/clock.h"
#include "etcd/service/kv_service.h"
#include "group/host/member_url_book.h"
#include "group/replica/replica.h"
#include "net/peer/inquiry.h"
#include "server/config/options.h"
#include "server/logging/event_log.h"

namespace quorate::server {

class ServerAdmission {
 public:
  /// `members` decides about the cluster's members. `has_started`: a member has published itself. All must outlive this
  /// object.
  ServerAdmission(const ServeOptions& options, NodeId self, service::KvService& members, const group::Replica& replica,
                  std::function<bool(NodeId)> has_started, env::Transport& transport, env::Clock& clock,
                  env::Loop& loop, EventLog& log);
  ~ServerAdmission();
  ServerAdmission(const ServerAdmission&) = delete;
  ServerAdmission& operator=(const ServerAdmission&) = delete;

  /// The answer to an empty server with these peer URLs. Begins what is necessary to add it.
  [[nodiscard]] group::Standing consider(std::string_view urls);

 private:
  [[nodiscard]] std::vector<consensus::MemberUrls> present_members() const;
  /// True if this server is alone and its change has begun.
  bool corrects_own_address(const std::vector<consensus::MemberUrls>& members);
  void ask_whether_empty(const consensus::MemberUrls& member, const std::string& name);
  void on_told(NodeId member, const std::string& name);
  void change(service::MemberChange wanted, std::string what);
  void on_changed(std::uint64_t, const service::Answer& answer);
  /// Compares zoo.cfg with the members, some time after the start.
  void compare(std::uint64_t);

  const ServeOptions& options_;
  const NodeId self_;
  service::KvService& members_;
  const group::Replica& replica_;  ///< of that group
  const std::function<bool(NodeId)> has_started_;
  env::Transport& transport_;  ///< to members
  env::Clock& clock_;
  env::Loop& loop_;
  EventLog& log_;
  std::map<NodeId, Instant> lost_;  ///< when these members first asked without their data
  std::optional<Instant> asked_;    ///< when a server last asked to join
  service::Ticket changing_ = 0;
  std::string changed_;                     ///< what `changing_` does, for the log
  std::string refused_;                     ///< the last one that was refused
  std::unique_ptr<peer::Inquiry> inquiry_;  ///< of the member that seems to have lost its data
  bool asks_ = false;                       ///< `inquiry_` is not answered yet
  env::TimerId timer_ = 0;
};

}  // namespace quorate::server
