#include "simulator/sim/cluster.h"

#include <algorithm>

#include "base/text.h"
#include "group/range_groups.h"
#include "simulator/sim/core_checks.h"

namespace quorate::sim {
namespace {

constexpr std::uint64_t kMaxEventsAtOnce = 100'000;
constexpr int kElectionTimeoutsForARetry = 300;

std::string describe_group(GroupId group, const consensus::CoreStatus& status) {
  const consensus::Membership& members = status.membership;
  const auto names = [](const char* title, const std::vector<NodeId>& nodes) {
    return nodes.empty() ? "" : title + join(nodes, ",", short_name_of);
  };
  return "; group " + std::to_string(group.value()) + ": " + std::string(consensus::name_of(status.role)) +
         " in term " + std::to_string(status.term.value()) + names(", voters ", members.voters) +
         names(", leaving ", members.outgoing_voters) + names(", learners ", members.learners) + ", log " +
         std::to_string(status.last.value()) + ", committed " + std::to_string(status.commit.value()) +
         (status.loss.kind == consensus::Loss::Kind::none ? "" : ", in repair") +
         (status.uncertain_tail ? ", uncertain tail" : "");
}

}  // namespace

std::vector<GroupId> permanent_groups(const Server& member) {
  std::vector<GroupId> groups = member.host().groups();
  std::erase_if(groups, group::is_range);
  return groups;
}

Cluster::Cluster(NodeSettings settings, Random random, RunResult& result)
    : settings_(std::move(settings)),
      random_(random),
      result_(result),
      network_(queue_, random_.split("network"), settings_.core.election_timeout / 5),
      mix_(settings_, random_.split("mix")) {}

Cluster::~Cluster() = default;

CoreChecks& Cluster::check_cores() { return *(core_checks_ = std::make_unique<CoreChecks>(*this)); }

void Cluster::end_checks(CoreObserver* successor) {
  have_checks_ended_ = true;
  core_checks_->end(successor);
}

consensus::CoreFactory Cluster::observed(const consensus::CoreFactory& factory) const {
  return core_checks_ == nullptr ? factory : with_observer(factory, *core_checks_);
}

// ---- servers --------------------------------------------------------------------------------------------

std::vector<NodeId> Cluster::initial_members() const {
  std::vector<NodeId> ids;
  while (ids.size() < settings_.node_count) {
    ids.emplace_back(ids.size() + 1);
  }
  return ids;
}

cluster::ClusterIdentity Cluster::next_identity(std::span<const NodeId> members, bool is_initial_member) const {
  cluster::ClusterIdentity identity{.cluster = ClusterId(1),
                                    .self = next_id(),
                                    .members = {},
                                    .quorum_sizes = settings_.core.quorum_sizes,
                                    .weights = settings_.weights,
                                    .bootstrapped = is_initial_member};
  std::size_t voters = 3;
  if (!settings_.has_learners) {
    voters = members.size();
  } else if (members.size() >= 5) {
    voters = 5;
  }
  for (const NodeId member : members) {
    identity.members.push_back(
        {member, short_name_of(member), {peer_url_of(member.value())}, identity.members.size() < voters});
  }
  return identity;
}

void Cluster::add_initial_daemons() {
  while (host_count() < settings_.node_count) {
    add<Daemon>(next_identity(initial_members(), true));
  }
}

void Cluster::note_identity(const Server& server) {
  if (!server.is_copy) {
    hosts_of_members_[server.id()] = server.number();
  }
}

Status Cluster::try_to_start(Server& server) {
  if (server.is_running() || server.is_gone) {
    return {};
  }
  server.end_impostor();
  log_detail(server.name() + " starts");
  note_identity(server);
  const Status started = server.start();
  if (started) {
    return {};
  }
  end(server, false);  // some of its cores may have run
  if (server.is_copy) {
    server.last_error = started.error().text;
  } else if (started.error().code == ErrorCode::corrupt) {
    return started;
  } else if (server.is_leaving && started.error().code == ErrorCode::foreign) {
    server.is_gone = true;
  } else {
    fail_always("a node that does not start: " + server.name() + ": " + started.error().text);
  }
  return {};
}

void Cluster::start(Server& server) {
  if (const Status started = try_to_start(server); !started) {
    fail_always("a node that does not start: " + server.name() + ": " + started.error().text);
  }
}

void Cluster::start_all() {
  for (Server* server : servers()) {
    start(*server);
  }
}

void Cluster::end(Server& server, bool loses_power) {
  const bool was_observed = server.is_observed();
  server.end(loses_power);
  if (!was_observed) {
    return;
  }
  if (core_checks_ != nullptr) {
    core_checks_->on_process_ended(server.id());
  }
  for (ClusterObserver* observer : observers) {
    observer->on_process_ended(server);
  }
}

void Cluster::lose(Server& server) {
  if (!server.is_gone) {
    log_event(server.name() + " is switched off for good");
    end(server, true);
    server.is_gone = true;
  }
}

void Cluster::on_stopped(Server& server, const Error& reason) {
  log_event(server.name() + " stops itself: " + reason.text);
  if (!is_expected_stop(server, reason)) {
    fail_always("a node that stops itself: " + server.name() + ": " + reason.text);
  }
}

void Cluster::on_must_restart(Server& server, const Error& reason) {
  log_event(server.name() + " restarts itself: " + reason.text);
  queue_.schedule(now(), server.process(), Callback<>::to<&Cluster::restart>(this, server.number()));
}

void Cluster::restart(std::uint64_t host) {
  end(server(host), false);
  start(server(host));
}

void Cluster::on_removed(Server& server) {
  if (!server.is_leaving) {
    fail("a removal: " + server.name() + " believes that it was removed");
  }
  queue_.schedule(now(), server.process(), Callback<>::to<&Cluster::end_removed>(this, server.number()));
}

void Cluster::end_removed(std::uint64_t host) {
  Server& removed = server(host);
  log_event(removed.name() + " has learned of its removal");
  end(removed, false);
  removed.is_gone = true;
}

Server* Cluster::find_member(NodeId member) const {
  const auto found = std::ranges::find_if(
      servers_, [member](const auto& one) { return one->id() == member && !one->is_gone && !one->is_copy; });
  return found == servers_.end() ? nullptr : found->get();
}

Server* Cluster::leader_of(GroupId group) const {
  for (Server* member : members()) {
    if (member->host().has_group(group) && member->host().status(group).role == consensus::Role::leader) {
      return member;
    }
  }
  return nullptr;
}

void Cluster::set_clock(Server& server, std::int64_t offset_ms) {
  server.clock.wall_offset_ms = offset_ms;
  clock_offsets_ = {std::min(clock_offsets_.first, offset_ms), std::max(clock_offsets_.second, offset_ms)};
}

std::string Cluster::describe() const {
  std::string text;
  for (const Server* server : servers()) {
    text += "\n  " + server->name() + (server->id().value() > host_count() ? " is " + short_name_of(server->id()) : "");
    if (!server->is_member()) {
      text += server->is_running() ? " joins" : " is down";
      continue;
    }
    const group::HistoryStatus history = server->host().history();
    if (history.quarantine) {
      text += " (quarantined)";
    } else if (!history.provers.empty()) {
      text += " (rolled back)";
    }
    for (const GroupId group : permanent_groups(*server)) {
      text += describe_group(group, server->host().status(group));
    }
    for (const ClusterObserver* observer : observers) {
      text += observer->describe(*server);
    }
  }
  return text;
}

// ---- time -----------------------------------------------------------------------------------------------

bool Cluster::run_until(Duration time, const std::function<bool()>& done) {
  const Instant until = now() + time;
  while (!has_failed() && !done()) {
    if (queue_.empty() || queue_.next_at() > until) {
      queue_.advance_to(until);
      return false;
    }
    events_at_once_ = queue_.next_at() == now() ? events_at_once_ + 1 : 0;
    if (events_at_once_ > kMaxEventsAtOnce) {
      fail("V-11: a hundred thousand events and no time has passed: a timer fires again and again without delay");
    }
    handle_event(queue_.pop());
  }
  return !has_failed();
}

void Cluster::handle_event(const Event& event) {
  if (event.owner.node != 0 && event.owner.node <= host_count()) {
    Server& owner = server(event.owner.node);
    if (owner.starvation.pause > Duration() && now() > owner.paused_until + owner.starvation.run) {
      owner.paused_until = now() + owner.starvation.pause;
    }
    if (event.owner.incarnation != kAnyIncarnation && !owner.runs(event.owner.incarnation)) {
      return;
    }
    if (is_paused(owner)) {
      queue_.schedule(owner.paused_until, event.owner, event.action);
      return;
    }
  }
  hasher_.add(static_cast<std::uint64_t>(event.at.time_since_epoch().count()));
  hasher_.add(event.owner.node);
  event.action();
}

void Cluster::retry(const std::string& what, Duration pause, const std::function<bool()>& attempt) {
  const Instant limit = now() + kElectionTimeoutsForARetry * election_timeout();
  while (!has_failed() && !attempt()) {
    if (now() > limit) {
      fail("V-11: the operator cannot " + what + describe());
    }
    run_for(pause);
  }
}

// ---- the result -----------------------------------------------------------------------------------------

void Cluster::log_event(const std::string& what) const {
  if (is_verbose()) {
    narrator->say(what);
  }
}

void Cluster::log_detail(const std::string& what) const {
  if (is_verbose()) {
    narrator->say_detail(what);
  }
}

void Cluster::fail(const std::string& violation) {
  if (!have_checks_ended_ || events_at_once_ > kMaxEventsAtOnce) {
    fail_always(violation);
  }
}

void Cluster::fail_always(const std::string& violation) {
  if (!has_failed()) {
    log_event("VIOLATION " + violation.substr(0, violation.find('\n')));
    result_.checker = violation.substr(0, violation.find(':'));
    result_.violation = violation;
  }
}

void Cluster::check(const std::string& violation) {
  if (!violation.empty()) {
    fail(violation);
  }
}

void Cluster::trace(const TraceEvent& event) {
  ++result_.trace_points[event.name];
  if (!have_checks_ended_ && (event.name == "group.fork_found" || event.name == "group.quarantined")) {
    fail_always("I-24: the replicas of group " + std::to_string(event.a) + " differ at index " +
                std::to_string(event.b) + ", and no disk was rolled back");
  }
  for (ClusterObserver* observer : observers) {
    observer->on_trace(event);
  }
}

void Cluster::record_event_totals() {
  if (is_verbose()) {
    narrator->on_run_ended();
  }
  for (const Server* member : members()) {
    for (const GroupId group : permanent_groups(*member)) {
      const consensus::CoreStatus status = member->host().status(group);
      hasher_.add(status.term);
      hasher_.add(status.leader);
      hasher_.add(status.last);
      hasher_.add(status.commit);
    }
  }
  result_.events += queue_.happened();
  result_.time += now().time_since_epoch() + queue_.wall_clock_lead();
  result_.trace_hash = hasher_.value();
}

}  // namespace quorate::sim
