#include "etcd/service/version_monitor.h"

#include <algorithm>
#include <utility>

#include "etcd/store/records/version_record.h"

namespace quorate::etcd {
namespace {

constexpr GroupId kGroupWithVersion(1);

}  // namespace

bool has_unsupported_hold(const store::Store& store) {
  return std::ranges::any_of(store.members(), [&store](const auto& member) {
    return holds_unsupported_version(store::published_version(member.second.view()), store.cluster_version());
  });
}

void VersionMonitor::check() {
  if (context_.is_stopped || context_.store == nullptr) {
    return;
  }
  if (context_.group == kGroupWithVersion) {
    report_stored_version();
    raise_if_allowed();
  }
}

void VersionMonitor::report_stored_version() {
  const Version stored = context_.store->cluster_version();
  if (stored > context_.replica->cluster_version()) {
    context_.trace(service::TracePoint::cluster_version_changed, stored);
  }
  context_.replica->set_cluster_version(stored);
}

void VersionMonitor::raise_if_allowed() {
  if (is_raising_ || context_.leadership.leader().is_none()) {
    return;
  }
  const Version stored = context_.store->cluster_version();
  const Version used = context_.replica->cluster_version();
  if (context_.leadership.is_leader()) {
    std::vector<NodeId> members = context_.replica->status().membership.all_nodes();
    if (const Version lowest = lowest_of(members); lowest > std::max(stored, used)) {
      raise(lowest, std::move(members));
      return;
    }
  }
  // This node uses the oldest version that a peer may run, and waits for no founder to store it. A follower proposes
  // that too: release 0.8 uses an older version until this one is stored. But a member that joins a held cluster by
  // mistake must not end the hold.
  if (used > stored && lowest_of({context_.self}) >= used && !has_unsupported_hold(*context_.store)) {
    raise(used, {context_.self});
  }
}

Version VersionMonitor::lowest_of(const std::vector<NodeId>& members) const {
  const std::map<NodeId, Buffer>& published = context_.store->members();
  Version lowest = context_.replica->version();
  for (const NodeId member : members) {
    const auto own = published.find(member);
    lowest = std::min(lowest, own == published.end() ? 0 : store::published_version(own->second.view()));
  }
  return lowest;
}

void VersionMonitor::raise(Version version, std::vector<NodeId> members) {
  is_raising_ = true;
  engine_.write_internal(std::to_underlying(store::CommandKind::raise_version),
                         store::encode_version_raise({.version = version, .members = std::move(members)}),
                         service::ResponseCallback::to<&VersionMonitor::on_raised>(this));
}

/// Called when the raise_version command completes. After a failure it retries only after an election timeout, because
/// an immediate retry might fail for the same reason.
void VersionMonitor::on_raised(std::uint64_t, const service::Response& response) {
  is_raising_ = false;
  if (response.outcome == service::Outcome::ok) {
    check();  // a member may have published another version meanwhile
  } else if (!context_.is_stopped && !retry_timer_.is_armed()) {
    retry_timer_.arm(context_.clock.now() + context_.config.election_timeout);
  }
}

}  // namespace quorate::etcd
