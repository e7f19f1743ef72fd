#include "node/startup/publisher.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "base/release.h"
#include "base/text.h"
#include "node/health/cluster_summary.h"
#include "node/startup/damage_report.h"

namespace quorate::node {
namespace {

constexpr Duration kPublishTimeout = std::chrono::seconds(2);
constexpr Duration kPublishRetryPause = std::chrono::milliseconds(20);
constexpr Duration kExplainAfter = std::chrono::milliseconds(2500);
constexpr Duration kProbeTimeout = std::chrono::milliseconds(500);

}  // namespace

Publisher::Publisher(NodeAccess& node, GroupId group, std::function<void()> published)
    : node_(node),
      group_(group),
      context_(node.context()),
      members_(node.member_sync().members()),
      published_(std::move(published)),
      probes_(node.environment().transport) {
  probe_timer_.arm(context_.clock.now() + kExplainAfter);
  publish(0);
}

void Publisher::publish_again() {
  has_changed_ = true;
  if (!std::exchange(is_publishing_, true)) {
    publish(0);
  }
}

void Publisher::publish(std::uint64_t) {
  has_changed_ = false;
  members_.publish(node_.options().published, context_.clock.now() + kPublishTimeout,
                   service::ResponseCallback::to<&Publisher::on_response>(this));
}

void Publisher::on_response(std::uint64_t, const service::Response& response) {
  // A starting node must not announce that it is ready while it would still send clients away.
  const service::ServingState* const state = node_.serving().find(group_);
  const bool starts_behind = published_ && state != nullptr && !state->is_serving();
  if (response.outcome == service::Outcome::ok && !has_changed_ && !starts_behind) {
    is_publishing_ = false;
    probe_timer_.cancel();
    explain_timer_.cancel();
    probes_.end();
    if (!published_) {
      return;
    }
    if (const Status checked = check_version_of_peers(); !checked) {
      node_.stop_with(checked.error());
      return;
    }
    warn_of_late_limit();
    std::exchange(published_, {})();
  } else if (response.outcome != service::Outcome::stopped) {
    // Publishing is idempotent, so it is retried after an unknown outcome.
    retry_timer_.arm(context_.clock.now() + kPublishRetryPause);
  }
}

/// A new member learns of a hold only from the log. So does one of the library, whose directory records no version.
Status Publisher::check_version_of_peers() const {
  if (!members_.is_held_at_unsupported_version()) {
    return {};
  }
  // Peers of this release cannot hold it: they have yet to publish their version.
  for (const peer::LinkStatus& link : node_.host().links()) {
    if (link.up && link.oldest_cluster_version < node_.options().host.mesh.oldest_cluster_version) {
      return fail(ErrorCode::invalid, describe_unsupported_hold(node_.name_of(link.node)),
                  advice_for_unsupported_hold());
    }
  }
  return {};
}

/// The node keeps running: an exit would not bring the old version back, and would cost the cluster a member.
void Publisher::warn_of_late_limit() const {
  const Version limit = node_.options().service.max_cluster_version;
  const Version present = node_.host().replica(group_).cluster_version();
  if (limit != 0 && limit < present) {
    context_.notify({Severity::warning,
                     "the cluster version has already risen above this member's limit",
                     {{"limit", release_of(limit)},
                      {"cluster", release_of(present)},
                      {"means", "no member can be rolled back to that release"}}});
  }
}

void Publisher::probe_absent_peers(std::uint64_t) {
  explain_timer_.arm(context_.clock.now() + kProbeTimeout);
  const std::vector<peer::LinkStatus> links = node_.host().links();
  for (const consensus::MemberUrls& member : node_.host().member_urls()) {
    if (const auto link = std::ranges::find(links, member.node, &peer::LinkStatus::node);
        link != links.end() && !link->up) {
      probes_.start_probe(member);
    }
  }
}

void Publisher::explain(std::uint64_t) {
  probe_timer_.arm(context_.clock.now() + kExplainAfter);
  const service::ServingState* const state = node_.serving().find(group_);
  if (state != nullptr && !state->is_serving() && !members_.status().leader.is_none()) {
    context_.notify({Severity::warning, "not serving clients yet", {{"why", state->reason()}}});
  } else {
    context_.notify({Severity::warning, "waiting for a majority", {{"reachable", missing_majority()}}});
  }
  report_loss(group_, members_.status(), context_.notify);
}

std::string Publisher::missing_majority() const {
  const cluster::ClusterIdentity& identity = node_.identity();
  const consensus::Membership membership = members_.status().membership;
  const std::size_t members = membership.voters.empty() ? identity.members.size() : membership.voters.size();
  const auto counts = [&](NodeId node) { return membership.voters.empty() || membership.is_voter(node); };
  std::size_t reachable = counts(identity.self) ? 1 : 0;
  std::vector<std::string> absent;
  for (const peer::LinkStatus& link : node_.host().links()) {
    if (counts(link.node) && link.up) {
      ++reachable;
    } else if (counts(link.node)) {
      const std::string& reason = link.last_error.text;
      absent.push_back(node_.name_of(link.node) + " " +
                       (reason.empty() ? std::string(probes_.found(link.node)) : reason));
    }
  }
  std::ranges::sort(absent);
  return health::reachable_text(reachable, members, identity.quorum_sizes.larger_of(members)) +
         (absent.empty() ? "" : ": " + join(absent, ", "));
}

}  // namespace quorate::node
