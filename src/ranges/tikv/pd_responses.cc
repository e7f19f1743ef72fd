#include "ranges/tikv/pd_responses.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "codec/field_writer.h"
#include "codec/proto_fields.h"
#include "ranges/mvcc/key_encoding.h"
#include "ranges/tikv/command.h"
#include "ranges/tikv/regions.h"

namespace quorate::ranges::tikv {
namespace {

using codec::FieldWriter;

/// Clients enable features based on this version.
constexpr std::string_view kTikvVersion = "8.5.0";

bool is_up(const std::vector<NodeView>& nodes, NodeId id) {
  const auto node = std::ranges::lower_bound(nodes, id, {}, &NodeView::id);
  return node != nodes.end() && node->id == id && node->health == NodeView::Health::up;
}

/// Encodes the range's leader, or any live voter if there is no live leader. That voter holds the client's request
/// until the election has ended.
std::string encode_leader(const RangeView& view, const std::vector<NodeView>& nodes) {
  const std::vector<NodeId>& voters = view.descriptor->voters;
  if (view.descriptor->has_voter(view.leader) && is_up(nodes, view.leader)) {
    return encode_peer(view.leader);
  }
  const auto up = std::ranges::find_if(voters, [&](NodeId voter) { return is_up(nodes, voter); });
  return encode_peer(up != voters.end() ? *up : voters.empty() ? NodeId() : voters.front());
}

std::string encode_store(const NodeEntry& node) {
  constexpr std::uint64_t kServing = 1;
  FieldWriter store;
  store.number(1, node.id.value()).bytes(2, node.address);
  for (const auto& [label, value] : {std::pair("zone", node.zone), std::pair("host", node.host)}) {
    if (!value.empty()) {
      store.bytes(4, FieldWriter().bytes(1, label).bytes(2, value).take());
    }
  }
  return store.bytes(5, kTikvVersion).bytes(7, node.address).number(13, kServing).take();
}

}  // namespace

std::optional<Refusal> check_pd_request(ByteView message, ClusterId cluster) {
  ByteView header;
  std::uint64_t requested = 0;
  if (!codec::read_fields<1>(message, header) || !codec::read_fields<1>(header, requested)) {
    return Refusal{rpc::Code::invalid_argument, std::string(kMalformed)};
  }
  if (requested != 0 && requested != cluster.value()) {  // clients match on PD's error text
    return Refusal{rpc::Code::failed_precondition, "mismatch cluster id, need " + std::to_string(cluster.value()) +
                                                       " but got " + std::to_string(requested)};
  }
  return std::nullopt;
}

std::string pd_header(ClusterId cluster) {
  return FieldWriter().bytes(1, FieldWriter().number(1, cluster.value()).take()).take();
}

std::vector<std::string> split_keys_of(PdCall kind, ByteView message, KeySpaceKind key_space) {
  const bool is_of_store = kind == PdCall::store_split;
  const bool encodes = is_of_store && key_space == KeySpaceKind::transactional;
  std::vector<std::string> keys;
  for (codec::FieldReader field(message); field.next();) {
    if ((field.is_bytes(2) || (is_of_store && field.is_bytes(3))) && !field.bytes().empty()) {
      keys.push_back(encodes ? mvcc::encode_key(field.bytes()) : std::string(field.bytes()));
    }
  }
  std::ranges::sort(keys);
  keys.erase(std::unique(keys.begin(), keys.end()), keys.end());
  return keys;
}

PdResponses::PdResponses(const Context& context, PdMember self)
    : context_(context), self_(std::move(self)), header_(pd_header(context.cluster)) {}

std::optional<std::string> PdResponses::respond(PdCall kind, ByteView message, bool is_last) const {
  constexpr std::uint64_t kPdServesTimestamps = 1;  // PD itself, not a separate TSO service
  ByteView key;
  std::uint64_t id = 0;
  static_cast<void>(codec::read_fields<2, 2>(message, key, id));
  switch (kind) {
    case PdCall::members: return members(is_last);
    case PdCall::cluster_info: return header_ + FieldWriter().number(2, kPdServesTimestamps).take();
    case PdCall::region: return region(context_.ranges.locate(key), is_last);
    case PdCall::previous_region: return previous_region(key, is_last);
    case PdCall::region_by_id: return region_by_id(RangeId(id), is_last);
    case PdCall::scan_regions: return scan_regions(message, is_last);
    case PdCall::store: return store(NodeId(id), is_last);
    case PdCall::all_stores: return all_stores();
    case PdCall::split_regions: return split_result(message);
    case PdCall::store_split: return store_split_result(message);
    case PdCall::safe_point: {
      const TransactionState& state = context_.ranges.transaction_state();
      return header_ + FieldWriter().number(2, std::max(state.safe_point, state.wanted)).take();
    }
    case PdCall::saved_safe_point: return saved_safe_point();
    case PdCall::update_safe_point:
    case PdCall::update_service_safe_point: break;
  }
  return header_;
}

/// Builds the response to a safe point update. For a service safe point, it carries the lowest one. If that is above
/// the requested one, the client knows that its request was refused.
std::string PdResponses::respond_to_update(PdCall kind, ByteView message, mvcc::Timestamp response) const {
  if (kind == PdCall::update_safe_point) {
    return header_ + FieldWriter().number(2, response).take();
  }
  mvcc::Timestamp requested = 0;
  static_cast<void>(codec::read_fields<4>(message, requested));
  const TransactionState& state = context_.ranges.transaction_state();
  if (response > requested || state.service_safe_points.empty()) {
    return header_ + FieldWriter().number(4, std::max(response, state.txn_safe_point)).take();
  }
  const ServiceSafePoint& lowest = state.service_safe_points.front();
  const std::uint64_t ttl_s = (lowest.expires_ms - std::min(lowest.expires_ms, state.timestamp_window.time_ms)) / 1000;
  return header_ + FieldWriter().bytes(2, lowest.name).number(3, ttl_s).number(4, lowest.at).take();
}

/// Returns the GC safe point encoded as an etcd RangeResponse. client-go fetches it, and refuses reads at older
/// timestamps. PD's response header can be reused here, because it starts with the same field as etcd's.
std::string PdResponses::saved_safe_point() const {
  const std::string value = std::to_string(context_.ranges.transaction_state().safe_point);
  const std::string pair = FieldWriter().bytes(1, kSavedSafePointKey).bytes(5, value).take();
  return header_ + FieldWriter().bytes(2, pair).number(4, 1).take();
}

/// Lists all members, so that clients can fail over to another node.
/// For raw keys, each node names itself as PD's leader. For transactions, all nodes must name the same leader:
/// otherwise client-go cancels its timestamp requests and fails to start. If a response names no leader, client-go asks
/// the next node.
std::optional<std::string> PdResponses::members(bool is_last) const {
  const bool is_raw = context_.kind == KeySpaceKind::raw;
  const NodeId leader = is_raw ? context_.self : context_.ranges.timestamp_leader();
  const auto encode = [this](NodeId id, const std::string& name, const std::string& address) {
    const std::string url = (self_.has_tls ? "https://" : "http://") + address;
    return FieldWriter().bytes(1, name).number(2, id.value()).bytes(3, url).bytes(4, url).take();
  };
  const std::string self = encode(context_.self, self_.name, self_.address);
  FieldWriter response;
  response.bytes(2, self);
  std::string named = leader == context_.self ? self : std::string();
  for (const NodeEntry* node : member_entries()) {
    if (node->id != context_.self) {
      const std::string member = encode(node->id, node->name, node->address);
      response.bytes(2, member);
      if (node->id == leader) {
        named = member;
      }
    }
  }
  if (named.empty() && !is_last) {
    return std::nullopt;
  }
  return header_ + response.bytes_if_set(3, named).bytes_if_set(4, named).take();
}

/// Builds a GetRegion response. If the range is still unknown at the last attempt, the response has no region, which
/// makes the client retry.
std::optional<std::string> PdResponses::region(const std::optional<RangeView>& view, bool is_last) const {
  if (!view) {
    return is_last ? std::optional(header_) : std::nullopt;
  }
  FieldWriter response;
  response.bytes(2, encode_region(*view->descriptor)).bytes(3, encode_leader(*view, context_.ranges.nodes()));
  return header_ + response.take();
}

/// The region before the one that contains `key`.
std::optional<std::string> PdResponses::previous_region(ByteView key, bool is_last) const {
  std::optional<RangeView> view = context_.ranges.locate(key);
  if (!view) {
    return region(view, is_last);
  }
  const std::string& start = view->descriptor->start;
  const auto& entries = context_.ranges.range_table().ranges;
  const auto after = entries.lower_bound(start);
  if (after == entries.begin()) {
    return header_;
  }
  // Start at the preceding entry of the range table, and walk forward: local replicas may know that its range has
  // split, although the table does not show that yet.
  view = context_.ranges.locate(std::prev(after)->first);
  while (view && !view->descriptor->end.empty() && view->descriptor->end < start) {
    view = context_.ranges.locate(view->descriptor->end);
  }
  return region(view, is_last);
}

std::optional<std::string> PdResponses::region_by_id(RangeId id, bool is_last) const {
  const RangeTable& range_table = context_.ranges.range_table();
  const RangeEntry* const entry = range_table.find(id);
  return region(entry == nullptr ? std::nullopt : std::optional(context_.ranges.view_of(*entry)),
                is_last || range_table.gone.contains(id));
}

/// Responds to ScanRegions with contiguous regions. If the list is truncated, the client continues from its end.
std::optional<std::string> PdResponses::scan_regions(ByteView message, bool is_last) const {
  ByteView key, end;
  std::int32_t limit = 0;
  static_cast<void>(codec::read_fields<2, 3, 4>(message, key, limit, end));
  const std::vector<NodeView> nodes = context_.ranges.nodes();
  std::string response = header_;
  for (std::int32_t count = 0; (limit <= 0 || count < limit) && response.size() < kMaxScanBytes; ++count) {
    const std::optional<RangeView> view = context_.ranges.locate(key);
    if (!view) {
      return is_last ? std::optional(std::move(response)) : std::nullopt;
    }
    const std::string meta = encode_region(*view->descriptor);
    const std::string leader = encode_leader(*view, nodes);
    const std::string both = FieldWriter().bytes(1, meta).bytes(2, leader).take();
    response += FieldWriter().bytes(2, meta).bytes(3, leader).bytes(4, both).take();  // old clients: fields 2, 3
    key = view->descriptor->end;
    if (key.empty() || (!end.empty() && key >= end)) {
      break;
    }
  }
  return response;
}

std::optional<std::string> PdResponses::store(NodeId id, bool is_last) const {
  const std::vector<const NodeEntry*> nodes = member_entries();
  if (const auto node = std::ranges::find(nodes, id, &NodeEntry::id); node != nodes.end()) {
    return header_ + FieldWriter().bytes(2, encode_store(**node)).take();
  }
  if (!is_last) {
    return std::nullopt;
  }
  // Clients recognize a permanently removed store by PD's error text.
  constexpr std::uint64_t kUnknownError = 1;
  const std::string text = "invalid store ID " + std::to_string(id.value()) + ", not found";
  const std::string error = FieldWriter().number(1, kUnknownError).bytes(2, text).take();
  return FieldWriter().bytes(1, FieldWriter().number(1, context_.cluster.value()).bytes(2, error).take()).take();
}

std::string PdResponses::all_stores() const {
  FieldWriter response;
  for (const NodeEntry* node : member_entries()) {
    response.bytes(2, encode_store(*node));
  }
  return header_ + response.take();
}

/// Returns only current members. The range table also lists former members, and after --force-new-cluster their
/// addresses would lead clients to the original cluster.
std::vector<const NodeEntry*> PdResponses::member_entries() const {
  std::vector<const NodeEntry*> entries;
  for (const NodeView& member : context_.ranges.nodes()) {
    entries.push_back(&context_.ranges.range_table().nodes.at(member.id));
  }
  return entries;
}

std::string PdResponses::split_result(ByteView message) const {
  constexpr std::uint64_t kAllDone = 100;  // percent
  FieldWriter response;
  response.number(2, kAllDone);
  for (const std::string& key : split_keys_of(PdCall::split_regions, message, context_.kind)) {
    if (const RangeEntry* const entry = context_.ranges.range_table().find(key)) {
      response.number(3, entry->descriptor.id.value());
    }
  }
  return header_ + response.take();
}

/// The response lists the range that ends at each split key, and then the range that begins at the last split key.
std::string PdResponses::store_split_result(ByteView message) const {
  const auto& entries = context_.ranges.range_table().ranges;
  auto right = entries.end();
  FieldWriter response;
  for (const std::string& key : split_keys_of(PdCall::store_split, message, context_.kind)) {
    if (right = entries.lower_bound(key); right != entries.begin()) {
      response.bytes(4, encode_region(std::prev(right)->second.descriptor));
    }
  }
  return right == entries.end() ? response.take() : response.bytes(4, encode_region(right->second.descriptor)).take();
}

}  // namespace quorate::ranges::tikv
