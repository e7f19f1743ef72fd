#include "ranges/tikv/regions.h"

#include "codec/field_writer.h"
#include "ranges/tikv/kv_fields.h"

namespace quorate::ranges::tikv {
namespace {

using codec::FieldWriter;

RegionError region_error(std::string_view name, std::uint32_t field, FieldWriter& details, std::string_view text = {}) {
  return {
      name,
      FieldWriter().bytes(errorpb::Error::kMessage, text.empty() ? name : text).bytes(field, details.take()).take()};
}

}  // namespace

std::string encode_peer(NodeId node) {
  return FieldWriter().number(metapb::Peer::kId, node.value()).number(metapb::Peer::kStoreId, node.value()).take();
}

std::string encode_region(const Descriptor& range) {
  using Field = metapb::Region;
  constexpr std::uint64_t kLearnerRole = 1;
  FieldWriter region;
  region.number(Field::kId, range.id.value())
      .bytes_if_set(Field::kStartKey, range.start)
      .bytes_if_set(Field::kEndKey, range.end);
  region.bytes(Field::kRegionEpoch, FieldWriter()
                                        .number(metapb::RegionEpoch::kConfVer, range.members_index.value())
                                        .number(metapb::RegionEpoch::kVersion, range.version)
                                        .take());
  for (const NodeId voter : range.voters) {
    region.bytes(Field::kPeers, encode_peer(voter));
  }
  for (const NodeId learner : range.learners) {
    region.bytes(Field::kPeers, encode_peer(learner) + FieldWriter().number(metapb::Peer::kRole, kLearnerRole).take());
  }
  return region.take();
}

RegionError not_leader(RangeId range, NodeId leader, std::string_view reason) {
  using Field = errorpb::NotLeader;
  const std::string peer = leader.is_none() ? "" : encode_peer(leader);
  return region_error("not_leader", errorpb::Error::kNotLeader,
                      FieldWriter().number(Field::kRegionId, range.value()).bytes_if_set(Field::kLeader, peer), reason);
}

RegionError region_not_found(RangeId range) {
  return region_error("region_not_found", errorpb::Error::kRegionNotFound,
                      FieldWriter().number(errorpb::RegionNotFound::kRegionId, range.value()));
}

RegionError key_not_in_region(const Descriptor& range, ByteView key) {
  using Field = errorpb::KeyNotInRegion;
  return region_error("key_not_in_region", errorpb::Error::kKeyNotInRegion,
                      FieldWriter()
                          .bytes(Field::kKey, key)
                          .number(Field::kRegionId, range.id.value())
                          .bytes(Field::kStartKey, range.start)
                          .bytes(Field::kEndKey, range.end));
}

RegionError epoch_not_match(std::span<const Descriptor> current) {
  FieldWriter regions;
  for (const Descriptor& range : current) {
    regions.bytes(errorpb::EpochNotMatch::kCurrentRegions, encode_region(range));
  }
  return region_error("epoch_not_match", errorpb::Error::kEpochNotMatch, regions);
}

RegionError store_not_match(NodeId requested, NodeId self) {
  using Field = errorpb::StoreNotMatch;
  return region_error(
      "store_not_match", errorpb::Error::kStoreNotMatch,
      FieldWriter().number(Field::kRequestStoreId, requested.value()).number(Field::kActualStoreId, self.value()));
}

RegionError merging(RangeId range) {
  return region_error("proposal_in_merging_mode", errorpb::Error::kProposalInMergingMode,
                      FieldWriter().number(errorpb::ProposalInMergingMode::kRegionId, range.value()));
}

RegionError not_ready(RangeId range, std::string_view reason) {
  using Field = errorpb::ReadIndexNotReady;
  return region_error("read_index_not_ready", errorpb::Error::kReadIndexNotReady,
                      FieldWriter().bytes(Field::kReason, reason).number(Field::kRegionId, range.value()), reason);
}

RegionError disk_full(NodeId store, std::string_view reason) {
  using Field = errorpb::DiskFull;
  return region_error("disk_full", errorpb::Error::kDiskFull,
                      FieldWriter().number(Field::kStoreId, store.value()).bytes(Field::kReason, reason), reason);
}

RegionError stale_command(std::string_view reason) {
  FieldWriter nothing;
  return region_error("stale_command", errorpb::Error::kStaleCommand, nothing, reason);
}

RegionError fatal_error(std::string_view text) {
  FieldWriter nothing;
  return region_error("raft_entry_too_large", errorpb::Error::kRaftEntryTooLarge, nothing, text);
}

std::string encode_region_error(const RegionError& error) {
  return FieldWriter().bytes(kvrpcpb::AnyResponse::kRegionError, error.bytes).take();
}

}  // namespace quorate::ranges::tikv
