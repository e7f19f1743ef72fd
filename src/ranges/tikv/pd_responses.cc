#include "ranges/tikv/pd_responses.h"

#include <algorithm>
#include <iterator>
#include <set>
#include <utility>

#include "codec/field_writer.h"
#include "codec/proto_fields.h"
#include "ranges/mvcc/key_encoding.h"
#include "ranges/tikv/command.h"
#include "ranges/tikv/kv_fields.h"
#include "ranges/tikv/pd_fields.h"
#include "ranges/tikv/regions.h"
#include "ranges/tikv/request_reader.h"

namespace quorate::ranges::tikv {
namespace {

using codec::FieldWriter;

constexpr std::uint64_t kAllDone = 100;  // percent

bool is_up(const std::vector<NodeView>& nodes, NodeId id) {
  const auto node = std::ranges::lower_bound(nodes, id, {}, &NodeView::id);
  return node != nodes.end() && node->id == id && node->health == NodeView::Health::up;
}

/// The first two fields of pdpb.Region and pdpb.RegionResponse.
std::string encode_with_leader(const RangeView& view, const std::vector<NodeView>& nodes) {
  return FieldWriter()
      .bytes(pdpb::Region::kRegion, encode_region(*view.descriptor))
      .bytes(pdpb::Region::kLeader, encode_peer(reported_leader_of(view, nodes)))
      .take();
}

std::string encode_member(const PdMemberUrl& member) {
  using Field = pdpb::Member;
  return FieldWriter()
      .bytes(Field::kName, member.name)
      .number(Field::kMemberId, member.id.value())
      .bytes(Field::kPeerUrls, member.url)
      .bytes(Field::kClientUrls, member.url)
      .take();
}

struct Scanned {
  std::vector<std::pair<ByteView, ByteView>> intervals;  ///< an empty end means unbounded
  std::int32_t limit = 0;
};

Scanned scanned_by(PdCall kind, ByteView message) {
  Scanned scanned;
  if (kind == PdCall::scan_regions) {
    auto& [start, end] = scanned.intervals.emplace_back();
    static_cast<void>(codec::read_fields<pdpb::ScanRegionsRequest::kStartKey, pdpb::ScanRegionsRequest::kLimit,
                                         pdpb::ScanRegionsRequest::kEndKey>(message, start, scanned.limit, end));
    return scanned;
  }
  static_cast<void>(codec::read_fields<pdpb::BatchScanRegionsRequest::kLimit>(message, scanned.limit));
  for (codec::FieldReader field(message); scanned.intervals.size() < PdResponses::kMaxLookups && field.next();) {
    if (field.is_bytes(pdpb::BatchScanRegionsRequest::kRanges)) {
      auto& [start, end] = scanned.intervals.emplace_back();
      static_cast<void>(
          codec::read_fields<kvrpcpb::KeyRange::kStartKey, kvrpcpb::KeyRange::kEndKey>(field.bytes(), start, end));
    }
  }
  return scanned;
}

std::string encode_store(const NodeEntry& node) {
  using Field = metapb::Store;
  constexpr std::uint64_t kServing = 1;
  FieldWriter store;
  store.number(Field::kId, node.id.value()).bytes(Field::kAddress, node.address);
  for (const auto& [label, value] : {std::pair("zone", node.zone), std::pair("host", node.host)}) {
    if (!value.empty()) {
      store.bytes(Field::kLabels,
                  FieldWriter().bytes(metapb::StoreLabel::kKey, label).bytes(metapb::StoreLabel::kValue, value).take());
    }
  }
  return store.bytes(Field::kVersion, kTikvVersion)
      .bytes(Field::kStatusAddress, node.address)
      .number(Field::kNodeState, kServing)
      .take();
}

}  // namespace

NodeId reported_leader_of(const RangeView& view, const std::vector<NodeView>& nodes) {
  const std::vector<NodeId>& voters = view.descriptor->voters;
  if (view.descriptor->has_voter(view.leader) && is_up(nodes, view.leader)) {
    return view.leader;
  }
  const auto up = std::ranges::find_if(voters, [&](NodeId voter) { return is_up(nodes, voter); });
  if (up != voters.end()) {
    return *up;
  }
  if (voters.empty()) {
    return NodeId();
  }
  return voters.front();
}

void finish_with(rpc::Call& call, const Error& error) {
  call.finish(error.code == ErrorCode::invalid ? rpc::Code::invalid_argument : rpc::Code::unavailable,
              "quorate: " + error.text);
}

std::optional<Refusal> check_pd_request(ByteView message, ClusterId cluster) {
  ByteView header;
  std::uint64_t requested = 0;
  if (!codec::read_fields<pdpb::AnyRequest::kHeader>(message, header) ||
      !codec::read_fields<pdpb::RequestHeader::kClusterId>(header, requested)) {
    return Refusal{rpc::Code::invalid_argument, std::string(kMalformed)};
  }
  if (requested != 0 && cluster.is_none()) {
    return Refusal{rpc::Code::unavailable, std::string(kNoClusterId)};
  }
  if (requested != 0 && requested != cluster.value()) {  // clients match on PD's error text
    return Refusal{rpc::Code::failed_precondition, "mismatch cluster id, need " + std::to_string(cluster.value()) +
                                                       " but got " + std::to_string(requested)};
  }
  return std::nullopt;
}

std::optional<Refusal> check_store_cluster(ClusterId requested, ClusterId cluster) {
  if (requested.is_none() || requested == cluster) {
    return std::nullopt;
  }
  return cluster.is_none()
             ? Refusal{rpc::Code::unavailable, std::string(kNoClusterId)}
             : Refusal{rpc::Code::invalid_argument, "the cluster id of the request does not match the TiKV cluster"};
}

ClusterId requested_cluster(ByteView message) {
  ByteView context;
  std::uint64_t id = 0;
  return codec::read_fields<kvrpcpb::AnyRequest::kContext>(message, context) &&
                 codec::read_fields<kvrpcpb::Context::kClusterId>(context, id)
             ? ClusterId(id)
             : ClusterId();
}

std::string pd_error(ClusterId cluster, std::string_view text) {
  constexpr std::uint64_t kUnknownError = 1;
  const std::string error =
      FieldWriter().number(pdpb::Error::kType, kUnknownError).bytes(pdpb::Error::kMessage, text).take();
  return FieldWriter()
      .bytes(pdpb::AnyResponse::kHeader, FieldWriter()
                                             .number(pdpb::ResponseHeader::kClusterId, cluster.value())
                                             .bytes(pdpb::ResponseHeader::kError, error)
                                             .take())
      .take();
}

std::string pd_header(ClusterId cluster) {
  return FieldWriter()
      .bytes(pdpb::AnyResponse::kHeader, FieldWriter().number(pdpb::ResponseHeader::kClusterId, cluster.value()).take())
      .take();
}

std::vector<std::string> split_keys_of(PdCall kind, ByteView message, KeySpaceKind key_space) {
  const bool is_of_store = kind == PdCall::store_split;
  const bool encodes = is_of_store && key_space == KeySpaceKind::transactional;
  std::vector<std::string> keys;
  for (codec::FieldReader field(message); field.next();) {
    const bool is_key_field = is_of_store ? field.is_bytes(kvrpcpb::SplitRegionRequest::kSplitKey) ||
                                                field.is_bytes(kvrpcpb::SplitRegionRequest::kSplitKeys)
                                          : field.is_bytes(pdpb::SplitRegionsRequest::kSplitKeys);
    if (is_key_field && !field.bytes().empty()) {
      keys.push_back(encodes ? mvcc::encode_key(field.bytes()) : std::string(field.bytes()));
    }
  }
  std::ranges::sort(keys);
  keys.erase(std::unique(keys.begin(), keys.end()), keys.end());
  return keys;
}

PdResponses::PdResponses(const Context& context, PdMember self) : context_(context), self_(std::move(self)) {}

std::optional<std::string> PdResponses::respond(PdCall kind, ByteView message, bool is_last) const {
  constexpr std::uint64_t kPdServesTimestamps = 1;  // PD itself, not a separate TSO service
  ByteView key;
  std::uint64_t id = 0;
  // The other requests that have an id use the same field for it.
  static_cast<void>(
      codec::read_fields<pdpb::GetRegionRequest::kRegionKey, pdpb::GetRegionByIDRequest::kRegionId>(message, key, id));
  switch (kind) {
    case PdCall::members: return members(is_last);
    case PdCall::cluster_info:
      return header() + FieldWriter().number(pdpb::GetClusterInfoResponse::kServiceModes, kPdServesTimestamps).take();
    case PdCall::region: return region(context_.ranges.locate(key), is_last);
    case PdCall::previous_region: return previous_region(key, is_last);
    case PdCall::region_by_id: return region_by_id(RangeId(id), is_last);
    case PdCall::query_regions: return query_regions(message);
    case PdCall::scan_regions:
    case PdCall::batch_scan_regions: return scan_regions(kind, message, is_last);
    case PdCall::store: return store(NodeId(id), is_last);
    case PdCall::all_stores: return all_stores();
    case PdCall::split_regions:
    case PdCall::split_and_scatter: return split_result(kind, message);
    case PdCall::store_split: return store_split_result(message);
    // Placement spreads new ranges by itself, so scattering is always reported as finished.
    case PdCall::scatter:
      return header() + FieldWriter().number(pdpb::ScatterRegionResponse::kFinishedPercentage, kAllDone).take();
    case PdCall::get_operator:
      return header() + FieldWriter()
                            .number(pdpb::GetOperatorResponse::kRegionId, id)
                            .bytes(pdpb::GetOperatorResponse::kDesc, "scatter-region")
                            .take();
    case PdCall::get_metadata: break;  // no keys: they would name PD's microservices, or resource groups
    case PdCall::etcd_members: return etcd_members();
  }
  return header();
}

std::vector<PdMemberUrl> PdResponses::member_urls() const {
  const std::string scheme = self_.has_tls ? "https://" : "http://";
  std::vector<PdMemberUrl> members{{context_.self, self_.name, scheme + self_.address}};
  for (const NodeEntry* node : member_entries()) {
    if (node->id != context_.self) {
      members.push_back({node->id, node->name, scheme + node->address});
    }
  }
  return members;
}

/// For raw keys, each node names itself. For transactions, all nodes must name the same leader: otherwise client-go
/// cancels its timestamp requests and fails to start.
NodeId PdResponses::leader() const {
  return context_.kind == KeySpaceKind::raw ? context_.self : context_.ranges.timestamp_leader();
}

/// Clients replace their endpoints with these URLs, and would skip a learner. PD's response header starts with the same
/// field as etcd's.
std::string PdResponses::etcd_members() const {
  using Field = etcdpb::Member;
  FieldWriter response;
  for (const PdMemberUrl& one : member_urls()) {
    response.bytes(etcdpb::MemberListResponse::kMembers, FieldWriter()
                                                             .number(Field::kId, one.id.value())
                                                             .bytes(Field::kName, one.name)
                                                             .bytes(Field::kPeerUrls, one.url)
                                                             .bytes(Field::kClientUrls, one.url)
                                                             .take());
  }
  return header() + response.take();
}

/// Lists all members, so that clients can fail over to another node. If a response names no leader, client-go asks the
/// next node.
std::optional<std::string> PdResponses::members(bool is_last) const {
  using Field = pdpb::GetMembersResponse;
  FieldWriter response;
  std::string named;
  for (const PdMemberUrl& member : member_urls()) {
    response.bytes(Field::kMembers, encode_member(member));
    named = member.id == leader() ? encode_member(member) : named;
  }
  if (named.empty() && !is_last) {
    return std::nullopt;
  }
  return header() + response.bytes_if_set(Field::kLeader, named).bytes_if_set(Field::kEtcdLeader, named).take();
}

/// Builds a GetRegion response. If the range is still unknown at the last attempt, the response has no region, which
/// makes the client retry.
std::optional<std::string> PdResponses::region(const std::optional<RangeView>& view, bool is_last) const {
  using Field = pdpb::GetRegionResponse;
  if (!view) {
    return is_last ? std::optional(header()) : std::nullopt;
  }
  FieldWriter response;
  response.bytes(Field::kRegion, encode_region(*view->descriptor))
      .bytes(Field::kLeader, encode_peer(reported_leader_of(*view, context_.ranges.nodes())));
  return header() + response.take();
}

/// `range` must not be the first.
std::optional<RangeView> PdResponses::range_before(const RangeView& range) const {
  const std::string& start = range.descriptor->start;
  const auto& entries = context_.ranges.range_table().ranges;
  const auto after = entries.lower_bound(start);
  // Start at the preceding entry of the range table, and walk forward: local replicas may know that its range has
  // split, although the table does not show that yet.
  std::optional<RangeView> view =
      after == entries.begin() ? std::nullopt : context_.ranges.locate(std::prev(after)->first);
  while (view && !view->descriptor->end.empty() && view->descriptor->end < start) {
    view = context_.ranges.locate(view->descriptor->end);
  }
  return view;
}

/// The region before the one that contains `key`.
std::optional<std::string> PdResponses::previous_region(ByteView key, bool is_last) const {
  const std::optional<RangeView> view = context_.ranges.locate(key);
  if (view && view->descriptor->start.empty()) {
    return header();
  }
  return region(view ? range_before(*view) : view, is_last);
}

/// Responds to a batch of lookups. A region that is not known has the id 0, which makes the client retry. So has one
/// that does not fit into the response.
std::string PdResponses::query_regions(ByteView message) const {
  using Field = pdpb::QueryRegionRequest;
  const std::vector<NodeView> nodes = context_.ranges.nodes();
  std::set<RangeId> listed;
  std::string response = header();
  const auto list = [&](const std::optional<RangeView>& view) -> std::uint64_t {
    if (view && response.size() < kMaxScanBytes && listed.insert(view->descriptor->id).second) {
      FieldWriter entry;
      entry.number(pdpb::RegionsByIdEntry::kKey, view->descriptor->id.value())
          .bytes(pdpb::RegionsByIdEntry::kValue, encode_with_leader(*view, nodes));
      response += FieldWriter().bytes(pdpb::QueryRegionResponse::kRegionsById, entry.take()).take();
    }
    return view && listed.contains(view->descriptor->id) ? view->descriptor->id.value() : 0;
  };
  std::size_t lookups = 0;
  FieldWriter ids;
  for (codec::FieldReader field(message); lookups <= kMaxLookups && field.next();) {
    if (field.is_bytes(Field::kKeys) || field.is_bytes(Field::kPrevKeys)) {
      ++lookups;
      const std::optional<RangeView> view = context_.ranges.locate(field.bytes());
      if (field.is_bytes(Field::kKeys)) {
        ids.number(pdpb::QueryRegionResponse::kKeyIdMap, list(view));
      } else {
        ids.number(pdpb::QueryRegionResponse::kPrevKeyIdMap, list(view ? range_before(*view) : view));
      }
    }
  }
  const bool is_valid = for_each_number(message, Field::kIds, [&](std::uint64_t id) {
    if (const RangeEntry* const entry = context_.ranges.range_table().find(RangeId(id)); entry != nullptr) {
      list(context_.ranges.view_of(*entry));
    }
    return ++lookups <= kMaxLookups;
  });
  return is_valid && lookups <= kMaxLookups
             ? response + ids.take()
             : pd_error(context_.pd_cluster(),
                        "quorate: QueryRegion takes at most " + std::to_string(kMaxLookups) + " keys and ids");
}

std::optional<std::string> PdResponses::region_by_id(RangeId id, bool is_last) const {
  const RangeTable& range_table = context_.ranges.range_table();
  const RangeEntry* const entry = range_table.find(id);
  return region(entry == nullptr ? std::nullopt : std::optional(context_.ranges.view_of(*entry)),
                is_last || range_table.gone.contains(id));
}

/// Lists the regions that cover the intervals, without gaps. If the list is truncated, the client continues from its
/// end.
std::optional<std::string> PdResponses::scan_regions(PdCall kind, ByteView message, bool is_last) const {
  using Field = pdpb::ScanRegionsResponse;
  const auto [intervals, limit] = scanned_by(kind, message);
  const std::vector<NodeView> nodes = context_.ranges.nodes();
  std::string response = header();
  std::int32_t count = 0;
  ByteView key;  // the keys before it are covered
  for (const auto& [start, end] : intervals) {
    key = std::max(key, start);
    while (key == start || end.empty() || key < end) {
      const std::optional<RangeView> view = context_.ranges.locate(key);
      if (!view) {
        return is_last ? std::optional(std::move(response)) : std::nullopt;
      }
      FieldWriter region;
      if (kind == PdCall::scan_regions) {  // for old clients
        region.bytes(Field::kRegionMetas, encode_region(*view->descriptor))
            .bytes(Field::kLeaders, encode_peer(reported_leader_of(*view, nodes)));
      }
      response += region
                      .bytes(kind == PdCall::scan_regions ? Field::kRegions : pdpb::BatchScanRegionsResponse::kRegions,
                             encode_with_leader(*view, nodes))
                      .take();
      key = view->descriptor->end;
      if (key.empty() || ++count == limit || response.size() >= kMaxScanBytes) {
        return response;
      }
    }
  }
  return response;
}

std::optional<std::string> PdResponses::store(NodeId id, bool is_last) const {
  const std::vector<const NodeEntry*> nodes = member_entries();
  if (const auto node = std::ranges::find(nodes, id, &NodeEntry::id); node != nodes.end()) {
    return header() + FieldWriter().bytes(pdpb::GetStoreResponse::kStore, encode_store(**node)).take();
  }
  if (!is_last) {
    return std::nullopt;
  }
  // Clients recognize a permanently removed store by PD's error text.
  return pd_error(context_.pd_cluster(), "invalid store ID " + std::to_string(id.value()) + ", not found");
}

std::string PdResponses::all_stores() const {
  FieldWriter response;
  for (const NodeEntry* node : member_entries()) {
    response.bytes(pdpb::GetAllStoresResponse::kStores, encode_store(*node));
  }
  return header() + response.take();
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

std::string PdResponses::split_result(PdCall kind, ByteView message) const {
  const bool scatters = kind == PdCall::split_and_scatter;
  FieldWriter response;
  response.number(pdpb::SplitRegionsResponse::kFinishedPercentage, kAllDone)
      .number_if_set(pdpb::SplitAndScatterRegionsResponse::kScatterFinishedPercentage, scatters ? kAllDone : 0);
  for (const std::string& key : split_keys_of(PdCall::split_regions, message, context_.kind)) {
    if (const RangeEntry* const entry = context_.ranges.range_table().find(key)) {
      response.number(
          scatters ? pdpb::SplitAndScatterRegionsResponse::kRegionsId : pdpb::SplitRegionsResponse::kRegionsId,
          entry->descriptor.id.value());
    }
  }
  return header() + response.take();
}

/// The response lists the range that ends at each split key, and then the range that begins at the last split key.
std::string PdResponses::store_split_result(ByteView message) const {
  const auto& entries = context_.ranges.range_table().ranges;
  auto right = entries.end();
  FieldWriter response;
  for (const std::string& key : split_keys_of(PdCall::store_split, message, context_.kind)) {
    if (right = entries.lower_bound(key); right != entries.begin()) {
      response.bytes(kvrpcpb::SplitRegionResponse::kRegions, encode_region(std::prev(right)->second.descriptor));
    }
  }
  return right == entries.end()
             ? response.take()
             : response.bytes(kvrpcpb::SplitRegionResponse::kRegions, encode_region(right->second.descriptor)).take();
}

}  // namespace quorate::ranges::tikv
