#pragma once
// The calls of `quorate range`, with their requests and responses.
//
// Each key space has its own calls. All keys in them, including range bounds, are user keys.
// Plain value types. Layout: docs/internals/formats/operator_calls.md. Each decoder returns nullopt if the bytes are
// malformed.

#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "ranges/admin/key_spaces.h"
#include "ranges/admin/statistics.h"
#include "ranges/service/key_space.h"

namespace quorate::ranges {

// Any user may make these calls.
inline constexpr std::string_view kNodesCall = "nodes";         ///< response: NodeList
inline constexpr std::string_view kListCall = "list";           ///< request: ListQuery; response: RangeList
inline constexpr std::string_view kMapCall = "map";             ///< request: MapQuery; response: JSON
inline constexpr std::string_view kSetAsideCall = "set-aside";  ///< response: SetAsideList
inline constexpr std::string_view kCopiesCall = "copies";  ///< response: RecoveryPlan, with all copies of this node
// The following calls require the root role. They may be retried after ErrorCode::busy.
inline constexpr std::string_view kAdminCommandCall = "order";  ///< request: AdminCommand
inline constexpr std::string_view kPlanCall = "plan";           ///< request: RecoverCommand; response: RecoveryPlan
inline constexpr std::string_view kHotKeysCall = "hot-keys";    ///< response: RangeList, of the ranges with a hot key
inline constexpr std::string_view kDumpCall = "dump";           ///< raw only; request: Dump; response: Reply
/// These two have a SetAsideQuery as their request, and fail with ErrorCode::foreign on any other node than it names.
inline constexpr std::string_view kReadSetAsideCall = "read-set-aside";  ///< response: Reply
inline constexpr std::string_view kDeleteSetAsideCall = "delete-set-aside";

/// The name under which a member serves one of the calls above.
[[nodiscard]] inline std::string call_name(KeySpaceKind kind, std::string_view call) {
  return (kind == KeySpaceKind::raw ? "ranges/" : "txn-ranges/") + std::string(call);
}

/// Requests of this size are accepted on the client port regardless of --max-request-bytes.
inline constexpr std::size_t kMaxCallBytes = 400U << 10;

struct NodeList {
  std::vector<NodeTotals> nodes{};
  std::uint64_t replicas = 0;  ///< the configured replica count
  std::uint64_t ranges = 0;
};

struct ListQuery {
  std::string from{};  ///< start the list at the range that contains this key
  RangeId range{};     ///< if set, start the list at this range instead
  std::uint64_t limit = 1;
};

struct RangeReport {
  Descriptor descriptor{};
  RangeId left{};  ///< its left neighbour; none for the first range
  NodeId leader{};
  std::uint64_t size_bytes = 0;
  std::uint64_t load = 0;
  Condition condition = Condition::ok;
  std::optional<Step> step{};
  std::vector<NodeId> pending{};  ///< voters that are not caught up
  Blocker blocker{};              ///< its goal is none if nothing is blocked
  std::string hot_key{};          ///< see RangeView; only for kHotKeysCall
};

struct RangeList {
  std::vector<RangeReport> ranges{};
  std::string next{};  ///< the `from` of the next page; empty: this is the last one
};

/// Requests a map of `count` ranges, starting at index `first`, in at most `columns` columns. A count of 0 means all.
struct MapQuery {
  std::uint64_t first = 0;
  std::uint64_t count = 0;
  std::uint64_t columns = 0;
};

/// The replicas that the responding node has set aside. Only the descriptor and the size of each are set.
struct SetAsideList {
  NodeId node{};
  std::vector<RangeReport> ranges{};
};

struct SetAsideQuery {
  NodeId node{};
  RangeId range{};
  std::string from{};  ///< for a read: the first key of the page
};

[[nodiscard]] std::string encode_call(const SetAsideList& list);
[[nodiscard]] std::string encode_call(const SetAsideQuery& query);
[[nodiscard]] std::string encode_call(const NodeList& list);
[[nodiscard]] std::string encode_call(const ListQuery& query);
[[nodiscard]] std::string encode_call(const RangeList& list);
[[nodiscard]] std::string encode_call(const MapQuery& query);
[[nodiscard]] std::string encode_call(const AdminCommand& command);
[[nodiscard]] std::string encode_call(const RecoveryPlan& plan);
[[nodiscard]] std::optional<SetAsideList> decode_set_aside_list(ByteView bytes);
[[nodiscard]] std::optional<SetAsideQuery> decode_set_aside_query(ByteView bytes);
[[nodiscard]] std::optional<NodeList> decode_node_list(ByteView bytes);
[[nodiscard]] std::optional<ListQuery> decode_list_query(ByteView bytes);
[[nodiscard]] std::optional<RangeList> decode_range_list(ByteView bytes);
[[nodiscard]] std::optional<MapQuery> decode_map_query(ByteView bytes);
[[nodiscard]] std::optional<AdminCommand> decode_admin_command(ByteView bytes);
[[nodiscard]] std::optional<RecoveryPlan> decode_recovery_plan(ByteView bytes);

}  // namespace quorate::ranges
