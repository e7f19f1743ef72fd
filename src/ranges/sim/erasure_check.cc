#include "ranges/sim/erasure_check.h"

#include <algorithm>
#include <variant>

#include "ranges/sim/event_text.h"
#include "ranges/store/descriptor_fields.h"

namespace quorate::ranges::simulated {
namespace {

constexpr char kMarkerSign = '!';

bool is_marker(ByteView key) { return key.contains(kMarkerSign); }

}  // namespace

std::string marker_after(const std::string& key, std::uint64_t number) {
  return key + kMarkerSign + std::to_string(number);
}

void ErasureCheck::note_markers(const Server& server, const RangeStateMachine& replica) {
  if (!has_markers_ || kind_of(replica.range()) != KeySpaceKind::raw || replica.state().is_uninitialized()) {
    return;
  }
  const Descriptor& range = replica.state().descriptor;
  Markers& stored = stored_[{server.id(), range.id}];
  stored.clear();
  for (const auto cursor = replica.records().scan(range.start, range.end, {}); cursor->valid(); cursor->next()) {
    if (const ByteView key = cursor->key().substr(records::kPrefixBytes); is_marker(key)) {
      stored.emplace(key);
    }
  }
  reached_[codec::encode_message(range, kDescriptorFields)].insert(stored.begin(), stored.end());
}

void ErasureCheck::on_command_applied(const Server& server, const RangeStateMachine& replica, const Request& request,
                                      const Reply& reply) {
  if (const auto* const put = std::get_if<Put>(&request.operation)) {
    has_markers_ |= std::ranges::any_of(put->pairs, [](const Pair& pair) { return is_marker(pair.key.view()); });
  }
  if (has_markers_ && std::holds_alternative<Split>(request.operation) && reply.code == ReplyCode::done) {
    const Markers& of_parent = stored_[{server.id(), replica.range()}];
    for (const Descriptor& part : reply.ranges) {  // the table may list a child before any replica of it starts
      reached_[codec::encode_message(part, kDescriptorFields)].insert(of_parent.begin(), of_parent.end());
    }
  }
  note_markers(server, replica);
}

void ErasureCheck::on_recovered(const Server& server, const RangeStateMachine& replica) {
  const auto before = stored_.extract({server.id(), replica.range()});
  note_markers(server, replica);
  if (before.empty()) {
    return;
  }
  const Markers& after = stored_[before.key()];
  for (const std::string& marker : before.mapped()) {
    if (replica.state().descriptor.contains(marker) && !after.contains(marker)) {
      cluster_.fail_always("RG-11: " + server.name() + " replaces its replica of " + text_of(replica.range()) +
                           " with a snapshot that lacks the key " + marker + cluster_.describe());
    }
  }
}

void ErasureCheck::on_erased(const Server& server, RangeId range) {
  const auto erased = stored_.extract({server.id(), range});
  if (erased.empty() || is_operator_deleting_) {
    return;
  }
  for (const std::string& marker : erased.mapped()) {
    const Descriptor& owner = key_space_of(server).range_table().find(marker)->descriptor;
    if (!reached_[codec::encode_message(owner, kDescriptorFields)].contains(marker)) {
      cluster_.fail_always("RG-11: " + server.name() + " erases its replica of " + text_of(range) + ", but the key " +
                           marker + " has never reached " + text_of(owner));
    }
    cluster_.trace({"sim.marker_erased"});
  }
}

void ErasureCheck::on_process_ended(const Server& server) {
  std::erase_if(stored_, [&server](const auto& one) { return one.first.first == server.id(); });
}

Status ErasureCheck::delete_set_aside(KeySpace& key_space, RangeId range) {
  is_operator_deleting_ = true;
  const Status deleted = key_space.delete_set_aside(range);
  is_operator_deleting_ = false;
  return deleted;
}

}  // namespace quorate::ranges::simulated
