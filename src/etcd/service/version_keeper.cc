#include "etcd/service/version_keeper.h"

#include <algorithm>
#include <utility>

#include "etcd/store/records/version_record.h"

namespace quorate::service {
namespace {

constexpr GroupId kGroupWithVersion(1);

}  // namespace

void VersionKeeper::check() {
  if (parts_.is_stopped || parts_.store == nullptr) {
    return;
  }
  const Version present = parts_.store->cluster_version();
  if (parts_.group == kGroupWithVersion && present != parts_.replica->cluster_version()) {
    parts_.trace(TracePoint::cluster_version_changed, present);
    parts_.replica->set_cluster_version(present);
  }
  if (!parts_.leadership.is_leader()) {
    return;
  }
  if (parts_.group == kGroupWithVersion && !is_raising_) {
    std::vector<NodeId> members = parts_.replica->status().membership.all_nodes();
    if (const Version lowest = lowest_of(members); lowest > present) {
      raise(lowest, std::move(members));
    }
  }
  mark_.look();
}

Version VersionKeeper::lowest_of(const std::vector<NodeId>& members) const {
  const std::map<NodeId, Buffer>& published = parts_.store->members();
  Version lowest = parts_.replica->version();
  for (const NodeId member : members) {
    const auto own = published.find(member);
    lowest = std::min(lowest, own == published.end() ? 0 : kv::published_version(own->second.view()));
  }
  return lowest;
}

void VersionKeeper::raise(Version version, std::vector<NodeId> members) {
  is_raising_ = true;
  engine_.write_own(std::to_underlying(kv::CommandKind::raise_version),
                    kv::encode_version_raise({.version = version, .members = std::move(members)}),
                    AnswerTo::to<&VersionKeeper::on_raised>(this));
}

/// Waits after a failure, because an immediate retry might fail for the same reason.
void VersionKeeper::on_raised(std::uint64_t, const Answer& answer) {
  is_raising_ = false;
  if (answer.outcome == Outcome::ok) {
    check();  // a member may have published another version meanwhile
  } else if (!parts_.is_stopped && !retry_timer_.is_armed()) {
    retry_timer_.arm(parts_.clock.now() + parts_.config.election_timeout);
  }
}

}  // namespace quorate::service
