#include "ranges/tikv/regions.h"

#include "codec/field_writer.h"

namespace quorate::ranges::tikv {
namespace {

using codec::FieldWriter;

RegionError region_error(std::string_view name, std::uint32_t field, FieldWriter& details, std::string_view text = {}) {
  return {name, FieldWriter().bytes(1, text.empty() ? name : text).bytes(field, details.take()).take()};
}

}  // namespace

std::string encode_peer(NodeId node) { return FieldWriter().number(1, node.value()).number(2, node.value()).take(); }

std::string encode_region(const Descriptor& range) {
  constexpr std::uint64_t kLearnerRole = 1;
  FieldWriter region;
  region.number(1, range.id.value()).bytes_if_set(2, range.start).bytes_if_set(3, range.end);
  region.bytes(4, FieldWriter().number(1, range.members_index.value()).number(2, range.version).take());
  for (const NodeId voter : range.voters) {
    region.bytes(5, encode_peer(voter));
  }
  for (const NodeId learner : range.learners) {
    region.bytes(5, encode_peer(learner) + FieldWriter().number(3, kLearnerRole).take());
  }
  return region.take();
}

RegionError not_leader(RangeId range, NodeId leader, std::string_view reason) {
  const std::string peer = leader.is_none() ? "" : encode_peer(leader);
  return region_error("not_leader", 2, FieldWriter().number(1, range.value()).bytes_if_set(2, peer), reason);
}

RegionError region_not_found(RangeId range) {
  return region_error("region_not_found", 3, FieldWriter().number(1, range.value()));
}

RegionError key_not_in_region(const Descriptor& range, ByteView key) {
  return region_error(
      "key_not_in_region", 4,
      FieldWriter().bytes(1, key).number(2, range.id.value()).bytes(3, range.start).bytes(4, range.end));
}

RegionError epoch_not_match(std::span<const Descriptor> current) {
  FieldWriter regions;
  for (const Descriptor& range : current) {
    regions.bytes(1, encode_region(range));
  }
  return region_error("epoch_not_match", 5, regions);
}

RegionError store_not_match(NodeId requested, NodeId self) {
  return region_error("store_not_match", 8, FieldWriter().number(1, requested.value()).number(2, self.value()));
}

RegionError merging(RangeId range) {
  return region_error("proposal_in_merging_mode", 12, FieldWriter().number(1, range.value()));
}

RegionError not_ready(RangeId range, std::string_view reason) {
  return region_error("read_index_not_ready", 11, FieldWriter().bytes(1, reason).number(2, range.value()), reason);
}

RegionError disk_full(NodeId store, std::string_view reason) {
  return region_error("disk_full", 15, FieldWriter().number(1, store.value()).bytes(2, reason), reason);
}

RegionError stale_command(std::string_view reason) {
  FieldWriter nothing;
  return region_error("stale_command", 7, nothing, reason);
}

RegionError fatal_error(std::string_view text) {
  FieldWriter nothing;
  return region_error("raft_entry_too_large", 9, nothing, text);
}

std::string encode_region_error(const RegionError& error) { return FieldWriter().bytes(1, error.bytes).take(); }

}  // namespace quorate::ranges::tikv
