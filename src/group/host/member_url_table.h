#pragma once
// The peer URLs of the cluster's nodes. The host connects to them, and sends them to nodes that want to join.
//
// Invariant: the address of a member is that of its first URL.
// Owned by the host, on the loop. Format of the response to a joining node: docs/internals/formats/peer.md.

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "base/bytes.h"
#include "base/ids.h"
#include "base/result.h"
#include "codec/added_fields.h"
#include "consensus/contract/entry.h"
#include "consensus/quorum/phase_sizes.h"

namespace quorate::group {

class MemberUrlTable {
 public:
  /// Stores the member's URLs. Returns true if its entry changed.
  bool learn(const consensus::MemberUrls& member);
  void forget(NodeId node) { member_urls_.erase(node); }
  [[nodiscard]] std::vector<consensus::MemberUrls> all() const;

 private:
  std::map<NodeId, consensus::MemberUrls> member_urls_;
};

/// The first URL as an address for env::Transport: "host:port", after env::kTlsPrefix for https.
[[nodiscard]] std::string address_of(const consensus::MemberUrls& member);

/// The status of a server that asks to be added. If several nodes respond, the highest value counts.
enum class JoinStatus : std::uint8_t {
  unknown = 0,  ///< the responding node does not add members, or its version predates this field
  no_data = 1,  ///< this cluster has no data yet
  member = 2,   ///< the server is a member, and has never started
  /// As soon as it can, the cluster will add the server, in place of its former member if there is one.
  awaited = 3,
  not_listed = 4,  ///< the responding node's configuration does not list the server
};

/// The response to a server that has no data and asks to join. It holds only the fields that the service supplies.
struct JoinResponse {
  JoinStatus join_status = JoinStatus::unknown;
  /// If the server asked by name: the URLs that this node's configuration lists for it. If it asked with its URLs, a
  /// node with a members file puts its hexadecimal recovery id here, because older versions reject further fields.
  std::string listed_urls{};
};

/// The response to a node that asks for the members of this cluster.
struct MembersReply {
  ClusterId cluster;
  consensus::Configuration configuration;
  quorum::PhaseSizes quorum_sizes{};
  JoinStatus join_status = JoinStatus::unknown;
  std::string listed_urls{};  ///< the URLs that the responder's configuration lists for the server; see JoinResponse
};
[[nodiscard]] Buffer encode_members_reply(const MembersReply& response);
[[nodiscard]] std::optional<MembersReply> decode_members_reply(ByteView bytes, codec::UnknownField* unknown = nullptr);
/// Decodes the response to a request for the member list. Returns nullopt if the request failed or decoding fails.
[[nodiscard]] inline std::optional<MembersReply> members_reply_in(const Result<Buffer>& response) {
  return response ? decode_members_reply(response->view()) : std::nullopt;
}

}  // namespace quorate::group
