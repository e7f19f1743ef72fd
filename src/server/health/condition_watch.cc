#include "server/health/condition_watch.h"

#include <algorithm>
#include <utility>

#include <fmt/chrono.h>
#include <fmt/format.h>

#include "server/data/disk_space.h"
#include "server/members/member_names.h"

namespace quorate::server {
namespace {

constexpr Duration kLookInterval = std::chrono::seconds(1);

std::string time_text(Instant then, const env::Clock& clock) {
  const auto ago = std::chrono::duration_cast<std::chrono::milliseconds>(clock.now() - then).count();
  return fmt::format("{:%Y-%m-%dT%H:%M:%SZ}", fmt::gmtime((clock.wall().unix_ms - ago) / 1000));
}

std::string span_text(Duration span) {
  const auto seconds = std::chrono::duration_cast<std::chrono::seconds>(span).count();
  return seconds < 120 ? fmt::format("{} s", seconds) : fmt::format("{} min", seconds / 60);
}

}  // namespace

ConditionWatch::ConditionWatch(Subject subject)
    : subject_(std::move(subject)),
      node_(subject_.node),
      trends_(std::chrono::milliseconds(node_.options.election_ms)),
      conditions_(std::chrono::milliseconds(node_.options.election_ms)) {
  timer_ = node_.home.loop->arm(node_.home.loop->now(), Callback<>::to<&ConditionWatch::look>(this));
}

ConditionWatch::~ConditionWatch() { node_.home.loop->cancel(timer_); }

void ConditionWatch::look(std::uint64_t) {
  env_posix::EventLoop& loop = *node_.home.loop;
  timer_ = loop.arm(loop.now() + kLookInterval, Callback<>::to<&ConditionWatch::look>(this));
  const Duration longest_sync = node_.home.files->take_longest_sync();
  if (has_begun_) {  // the syncs of the start do not count
    trends_.note_sync(loop.now(), longest_sync);
  }
  const health::NodeReport now = report();
  const NodeCondition condition = node_.condition();
  has_begun_ = has_begun_ || condition.is_ready || !now.services.front().leader.is_none();
  if (!has_begun_ || condition.is_stopping) {
    return;
  }
  for (const health::ConditionEvent& event : conditions_.observe(loop.now(), now)) {
    announce(event);
  }
  measure(longest_sync, now.services.front().commit);
}

void ConditionWatch::announce(const health::ConditionEvent& event) {
  const health::Finding& finding = event.finding;
  const env::Clock& clock = *node_.home.loop;
  if (event.is_over) {
    node_.log.info(finding.over, {{"after", span_text(clock.now() - event.since)}});
    node_.history.add(history::EventKind::recovery, finding.over);
    return;
  }
  node_.log.warn(finding.headline,
                 {{"since", time_text(event.since, clock)}, {"means", finding.means}, {"do", finding.advice}});
  node_.history.add(history::EventKind::condition, finding.headline);
}

void ConditionWatch::measure(Duration longest_sync, LogIndex commit) {
  const env_posix::FileStats& files = node_.home.files->stats();
  history::Reading reading{.syncs = files.syncs.load(),
                           .sync_time = Duration(files.sync_nanoseconds.load()),
                           .longest_sync = longest_sync,
                           .commit = commit,
                           .round_trips = {}};
  for (const peer::LinkStatus& link : node_.host.links()) {
    if (link.up) {
      reading.round_trips.push_back({link.node, link.round_trip});
    }
  }
  node_.history.observe(std::move(reading));
}

health::NodeReport ConditionWatch::report() {
  health::NodeReport report{.self = node_.identity.self,
                            .name = node_.options.name,
                            .cluster = node_.identity.cluster,
                            .process = node_.home.instance.start,
                            .disk = disk_space_of(node_.options.data_dir)};
  for (const auto& service : subject_.services) {
    report.services.push_back(describe(*service));
  }
  for (const GroupId group : node_.host.absent_groups()) {
    health::ServiceReport& absent = report.services.emplace_back(subject_.describe_absent(group));
    absent.first_group = group;
    absent.is_hosted = false;
  }
  add_peers(report);
  if (report.services.front().is_in_repair) {
    report.not_ready = "its log was damaged; it waits for repair by the other members";
  } else if (const NodeCondition condition = node_.condition(); condition.is_stopping) {
    report.not_ready = "it is stopping";
  } else if (!condition.is_ready) {
    const bool waits_for_votes = node_.roster.is_joining() && !report.services.front().leader.is_none();
    report.not_ready =
        waits_for_votes ? "it is new, and waits for its votes" : "it has started and waits for a majority";
  }
  trends_.complete(node_.home.loop->now(), report);
  return report;
}

health::ServiceReport ConditionWatch::describe(const HostedService& service) const {
  health::ServiceReport report = service.health();
  const std::vector<GroupId> groups = service.groups();
  report.first_group = groups.front();
  GroupId shown = groups.front();
  consensus::CoreStatus status = node_.host.status(shown);
  for (const GroupId group : groups) {
    consensus::CoreStatus its = node_.host.status(group);
    report.is_in_repair = report.is_in_repair || its.loss.kind != consensus::Loss::Kind::none;
    if (its.leader.is_none() && !status.leader.is_none()) {
      shown = group;
      status = std::move(its);
    }
  }
  report.leader = status.leader;
  report.term = status.term;
  report.commit = status.commit;
  report.membership = std::move(status.membership);
  if (report.needs_leader) {
    for (const consensus::MemberProgress& member : node_.host.replica(shown).progress()) {
      report.progress.push_back({.node = member.node, .match = member.match});
    }
  }
  return report;
}

void ConditionWatch::add_peers(health::NodeReport& report) const {
  const std::map<NodeId, Buffer> published = subject_.services.front()->published_members();
  const std::vector<consensus::MemberUrls> urls = node_.host.member_urls();
  for (const peer::LinkStatus& link : node_.host.links()) {
    const auto is_member = [&link](const auto& service) { return service.membership.contains(link.node); };
    // A link exists a little longer than its membership. A node that joins knows no membership yet.
    if (std::ranges::none_of(report.services, is_member) && !report.services.front().membership.voters.empty()) {
      continue;
    }
    const auto place = std::ranges::find(urls, link.node, &consensus::MemberUrls::node);
    report.peers.push_back({.node = link.node,
                            .name = name_of_member(link.node, node_.identity, published),
                            .urls = place == urls.end() ? "" : place->urls,
                            .has_started = published.empty() || published.contains(link.node) || link.losses > 0,
                            .is_linked = link.up,
                            .link_error = link.last_error,
                            .clock_offset = link.clock_offset});
  }
}

std::vector<std::string> ConditionWatch::warnings() const {
  std::vector<std::string> lines;
  const std::string first = subject_.services.front()->health().name;
  for (const health::Finding& finding : conditions_.present()) {
    const bool is_absence = finding.kind == "member_silent" || finding.kind == "never_started";
    if (!is_absence && !(finding.service == first && finding.member.is_none())) {
      lines.push_back(finding.headline);
    }
  }
  return lines;
}

}  // namespace quorate::server
