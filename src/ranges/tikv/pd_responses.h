#pragma once
// Builds the responses of the PD API (pdpb.proto) from this node's range table.
//
// The leader reported for a region may be out of date; that store then redirects the client.
// Invariants:
//   1. A response always names one of a region's voters as its leader. The Rust client fails otherwise.
//   2. No response contains the address of a node that is not a member.
// Owned by Pd, on the loop.

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "net/rpc/server.h"
#include "ranges/tikv/api_context.h"

namespace quorate::ranges::tikv {

enum class PdCall : std::uint8_t {
  members,
  cluster_info,
  region,
  previous_region,
  region_by_id,
  query_regions,
  scan_regions,
  batch_scan_regions,
  store,
  all_stores,
  split_regions,
  split_and_scatter,
  store_split,  ///< Tikv.SplitRegion: not a PD call, but served like one because any node can handle it
  scatter,
  get_operator,
  get_metadata,  ///< MetaStorage.Get
  etcd_members,  ///< etcd's Cluster.MemberList, which clients send to the etcd server embedded in PD
};

/// This node as a member of TiKV's placement driver (PD). Used until the node is registered in the range table.
struct PdMember {
  std::string name;
  std::string address;  ///< HOST:PORT
  bool has_tls = false;
};

struct PdMemberUrl {
  NodeId id;
  std::string name;
  std::string url;
};

struct Refusal {
  rpc::Code code;
  std::string text;
};

/// Ends the call with the gRPC status for an error of the key space.
void finish_with(rpc::Call& call, const Error& error);
/// Refuses a request to PD that is malformed, or for another cluster.
[[nodiscard]] std::optional<Refusal> check_pd_request(ByteView message, ClusterId cluster);
/// Refuses a request to a store whose kvrpcpb.Context names another cluster, as TiKV does. It may name none.
[[nodiscard]] std::optional<Refusal> check_store_cluster(ClusterId requested, ClusterId cluster);
/// The cluster id in the kvrpcpb.Context of a request to a store.
[[nodiscard]] ClusterId requested_cluster(ByteView message);
/// A PD response with only an error in its header.
[[nodiscard]] std::string pd_error(ClusterId cluster, std::string_view text);
/// The encoded ResponseHeader, which is the first field of every PD response.
[[nodiscard]] std::string pd_header(ClusterId cluster);

/// Returns the keys of a split request as range bounds: sorted, and without the empty key. In a transactional key
/// space, a request to PD carries keys that are already encoded, while a request to a store carries plain user keys.
[[nodiscard]] std::vector<std::string> split_keys_of(PdCall kind, ByteView message, KeySpaceKind key_space);

/// The range's leader, or any live voter if there is no live leader. That voter holds the client's request until the
/// election has ended.
[[nodiscard]] NodeId reported_leader_of(const RangeView& view, const std::vector<NodeView>& nodes);

class PdResponses {
 public:
  static constexpr std::size_t kMaxScanBytes = 3U << 20;  ///< most clients accept messages up to 4 MiB
  static constexpr std::size_t kMaxLookups = 16'384;      ///< keys and ids in one QueryRegion request

  PdResponses(const Context& context, PdMember self);

  /// Builds the response to `message`, which must be well-formed. Returns nullopt if the caller should retry, because
  /// something such as the range or the leader is not known yet. With `is_last`, it responds with what is known.
  [[nodiscard]] std::optional<std::string> respond(PdCall kind, ByteView message, bool is_last) const;
  /// All members, this node first.
  [[nodiscard]] std::vector<PdMemberUrl> member_urls() const;
  /// The node that this node reports as PD's leader; none if unknown.
  [[nodiscard]] NodeId leader() const;

 private:
  [[nodiscard]] std::string header() const { return pd_header(context_.pd_cluster()); }
  [[nodiscard]] std::optional<std::string> members(bool is_last) const;
  [[nodiscard]] std::optional<std::string> region(const std::optional<RangeView>& view, bool is_last) const;
  [[nodiscard]] std::optional<RangeView> range_before(const RangeView& range) const;
  [[nodiscard]] std::optional<std::string> previous_region(ByteView key, bool is_last) const;
  [[nodiscard]] std::optional<std::string> region_by_id(RangeId id, bool is_last) const;
  [[nodiscard]] std::string query_regions(ByteView message) const;
  [[nodiscard]] std::optional<std::string> scan_regions(PdCall kind, ByteView message, bool is_last) const;
  [[nodiscard]] std::optional<std::string> store(NodeId id, bool is_last) const;
  [[nodiscard]] std::string all_stores() const;
  [[nodiscard]] std::vector<const NodeEntry*> member_entries() const;
  [[nodiscard]] std::string split_result(PdCall kind, ByteView message) const;
  [[nodiscard]] std::string store_split_result(ByteView message) const;
  [[nodiscard]] std::string etcd_members() const;

  const Context& context_;
  const PdMember self_;
};

}  // namespace quorate::ranges::tikv
