#pragma once
// The facts from which start_decision.h decides how a member starts: its settings, the state of its disk, and the
// responses of its peers. The server, the library and the simulator gather them. Values.

#include <cstdint>
#include <functional>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "base/result.h"
#include "cluster/discovery/server_list.h"
#include "cluster/membership/identity.h"
#include "net/peer/members_query.h"
#include "service/cluster_members.h"

namespace quorate::cluster {

/// Where the settings have the members from.
enum class MemberSource : std::uint8_t {
  flags,         ///< --initial-cluster, or the discovery that fills it in
  join,          ///< --join: from the running cluster
  server_list,   ///< the server.N lines of a zoo.cfg
  members_file,  ///< an authoritative list; see discovery/server_list.h
  library,       ///< Options::members
};

struct StartSettings {
  MemberSource source = MemberSource::flags;
  std::string name{};
  std::string data_dir{};  ///< only for messages
  std::string own_urls{};  ///< this member's peer URLs; empty if the settings leave them at their default
  ServerList listed{};     ///< includes this member, unless it has data
  /// This member's identity if `listed` founds a cluster, or the reason why it cannot.
  Result<ClusterIdentity> founder{};
  bool joins = false;              ///< the cluster exists already: --initial-cluster-state=existing, Options::join
  bool has_fixed_members = false;  ///< the protocol has no log, and so no membership changes
  /// Checks the quorum sizes of an existing cluster. `whose` begins the message. May be empty.
  std::function<Status(quorum::PhaseSizes sizes, const std::string& whose)> check_sizes{};

  // The orders of an operator. These flags are false once they have been used.
  bool forces_new_cluster = false;
  bool forces_peer_urls = false;
  bool has_forcing_order = false;  ///< see discovery/forcing_order.h
  bool skips_entries = false;

  /// True if no other member is listed.
  [[nodiscard]] bool lists_only_itself() const;
};

enum class DiskState : std::uint8_t {
  empty,
  unused,    ///< it has an identity, but its member has never voted or stored an entry
  used,      ///< its identity is permanent
  original,  ///< the original's tools have left data in it, or have reset it
  old,       ///< an earlier release has left it in a format that needs a migration
};

/// Data outside the data directory, which the original would serve or the operator may mean.
struct OtherData {
  Error refusal;  ///< names the data, and says how to take it over
  /// The settings lead there. It then also stops a member with data, unless that was imported.
  bool is_configured = true;
};

struct DiskFacts {
  DiskState state = DiskState::empty;
  ClusterIdentity identity{};  ///< as of the first start; meaningless unless the state is `unused` or `used`
  bool is_imported = false;    ///< its cluster began with a backup or an import, or was forced from another one
  std::vector<OtherData> other_data{};
};

/// The members in the membership group's log and state. They may be newer than the last commit.
struct CurrentMembers {
  struct Member {
    NodeId id;
    std::string name{};         ///< the one that it has published; empty if this node does not know it
    std::string urls{};         ///< empty if they cannot be read
    std::string listed_name{};  ///< the name that the settings have for these URLs; empty if they have none
    bool votes = true;
  };

  std::vector<Member> members{};
  bool has_lost_members = false;  ///< one was removed or left behind, or a quarantined disk may have forgotten one
  NodeId self{};

  /// True if this member is the only one, and its log has never had another.
  [[nodiscard]] bool has_always_been_alone() const {
    return members.size() == 1 && members.front().id == self && !has_lost_members;
  }
  /// Returns null if `id` is no member.
  [[nodiscard]] const Member* find(NodeId id) const;
  /// Of the members whose URLs are known.
  [[nodiscard]] std::vector<consensus::MemberUrls> urls() const;
};

/// The findings of a node that has opened its log and its records.
struct LogFacts {
  ClusterId cluster{};  ///< the id that its peers see. A restore or a recovery has made it differ from the first one
  CurrentMembers current{};
  bool has_history = true;           ///< the member has seen a term or an entry
  Status records{};                  ///< an error: the record store is damaged
  bool is_skip_due = false;          ///< --skip-entry names this cluster
  std::size_t stores_set_aside = 0;  ///< the damaged record stores that earlier repairs have left in the directory
};

/// The outcome of a members query to one address.
struct PeerReport {
  std::string address;
  /// An error: the peer has not responded. Its text can follow the address in a message.
  Result<group::MembersReply> reply;
  ClusterIdentity identity{};  ///< this member's identity in that cluster; `self` is none if it has none
};

/// An address of an env::Transport without the prefix for TLS.
[[nodiscard]] std::string display_address(std::string_view address);

/// An empty optional has not been gathered yet. The decision asks for it if it matters.
struct StartFacts {
  StartSettings settings;
  DiskFacts disk{};
  std::optional<LogFacts> log{};
  std::optional<std::vector<PeerReport>> peers{};
  std::optional<bool> is_order_valid{};  ///< the forcing order is for this data, and no peer objects
  bool may_ask_again = false;            ///< a new member has time for another round of queries
  bool has_repaired = false;             ///< this start has already set a damaged record store aside
};

[[nodiscard]] std::vector<PeerReport> read_reports(std::span<const peer::MembersQuery::Outcome> outcomes,
                                                   std::string_view own_name, const NameAt& name_at);

/// The members of an open node whose identity is `first`. They are those of `first` until its log has any.
[[nodiscard]] CurrentMembers current_members(const ClusterIdentity& first, const service::ClusterMembers& stored);
/// The same from a log alone. `urls`: the changes of URLs that it has, in order.
[[nodiscard]] CurrentMembers current_members(const ClusterIdentity& first, const consensus::Membership& logged,
                                             std::span<const consensus::MemberUrls> urls);

}  // namespace quorate::cluster
