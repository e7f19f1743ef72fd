#pragma once
// The cluster's members and the cluster version. One consensus group, the membership group, stores them. All other
// groups of a node adapt their membership to that group's (cluster/membership/member_sync.h).
//
// Implemented by the service of that group. On the node's loop.

#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "consensus/contract/core.h"
#include "group/host/host.h"
#include "service/change_request.h"
#include "service/response.h"

namespace quorate::service {

/// The attributes that a member publishes at each start.
struct PublishedMember {
  std::string name;
  std::vector<std::string> client_urls{};
};
using PublishedMembers = std::map<NodeId, PublishedMember>;

/// Each member's URLs as a state machine stores them, formatted by consensus::member_urls_text(). A text that is empty
/// or begins with a space marks a removed member. Initial members may have no entry.
using StoredUrls = std::map<NodeId, Buffer>;

/// Reports the current and removed members to the host. Returns false if `self` was removed.
[[nodiscard]] bool report_members(const StoredUrls& stored, NodeId self, group::Host& host);

class ClusterMembers {
 public:
  virtual ~ClusterMembers() = default;

  /// Changes the membership. May be called on any node. See service/engine/member_changer.h for the meaning of
  /// success.
  virtual Ticket change(MemberChange wanted, Instant deadline, ResponseCallback to) = 0;
  /// Performs a linearizable read barrier. After it succeeds, status() reflects every change that was committed before
  /// this call.
  virtual Ticket confirm(Instant deadline, ResponseCallback to) = 0;
  /// Publishes this node's attributes and the version that it runs. The cluster's version rises when all members
  /// have published a newer one (base/version.h).
  virtual Ticket publish(const PublishedMember& member, Instant deadline, ResponseCallback to) = 0;
  /// Cancels the request: its callback will not be called.
  virtual void abandon(Ticket ticket) = 0;

  /// The status of this node's replica of the membership group.
  [[nodiscard]] virtual consensus::CoreStatus status() const = 0;
  /// The URLs of the current members.
  [[nodiscard]] virtual std::vector<consensus::MemberUrls> urls() const = 0;
  /// The member URLs stored in the state machine. They reflect only the changes that this node has applied.
  [[nodiscard]] virtual const StoredUrls& stored_urls() const = 0;
  /// The published attributes of the current members that have started at least once.
  [[nodiscard]] virtual PublishedMembers published() const = 0;
  /// True if holds_unsupported_version() is true for a member.
  [[nodiscard]] virtual bool is_held_at_unsupported_version() const { return false; }
  /// True if this node is connected to `member`. Always true for this node itself.
  [[nodiscard]] virtual bool is_linked(NodeId member) const = 0;

  /// The ids of all members that have an entry in stored_urls().
  [[nodiscard]] std::set<NodeId> all_ids() const;
  /// The name that the member published; nullopt if it has never started.
  [[nodiscard]] std::optional<std::string> published_name(NodeId member) const;
};

}  // namespace quorate::service
