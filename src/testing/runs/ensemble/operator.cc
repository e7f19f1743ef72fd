#include "testing/runs/ensemble/operator.h"

#include <algorithm>
#include <utility>

#include "testing/sim/requests.h"

namespace quorate::sim {
namespace {

using service::MemberChange;

constexpr std::size_t kMaxServers = 5;
constexpr int kElectionTimeoutsForAStep = 300;  // longer than all faults of a run

bool has_unknown_result(std::optional<service::Outcome> outcome) {
  return !outcome || outcome == service::Outcome::timed_out || outcome == service::Outcome::timed_out_leader_lost ||
         outcome == service::Outcome::timed_out_connection || outcome == service::Outcome::leader_changed ||
         outcome == service::Outcome::stopped;
}

}  // namespace

void Operator::bootstrap(std::uint32_t servers) {
  for (std::uint32_t i = 0; i < servers; ++i) {
    list_new_server();
  }
  const std::vector<SimHost*> hosts = ensemble_.hosts([](const SimHost&) { return true; });
  for (SimHost* host : hosts) {
    host->start();
    ensemble_.run_for(random_.chance(1, 8) ? 12 * ensemble_.election_timeout() : Duration());
  }
  for (SimHost* host : hosts) {
    wait_until_serving(*host);
  }
}

void Operator::work() {
  SimHost& host = *ensemble_.any([](const SimHost&) { return true; });
  const std::size_t servers = ensemble_.servers.size();
  const std::uint64_t choice = random_.between(0, 12);
  if (choice == 0) {
    exchange_server(host);
  } else if (servers == 1 || (choice <= 2 && servers < kMaxServers) || (servers == 2 && choice <= 7)) {
    add_server();
  } else if (servers == 2 || choice <= 5) {
    remove_server(host);
  } else if (choice == 6) {
    remove_and_add_again(host);
  } else if (choice == 7) {
    move_disk(host);
  } else if (choice == 8) {
    replace_host(host);
  } else {
    replace_disk(host);
  }
}

// ---- steps --------------------------------------------------------------------------------------------------

/// Replaces the server's disk with an empty one. Sometimes the new disk is replaced too, before the server is serving.
void Operator::replace_disk(SimHost& host) {
  ensemble_.log_event("the operator replaces the disk of " + host.name());
  host.crash();
  host.install(host.name());
  host.start();
  if (random_.chance(1, 4) &&
      ensemble_.run_until(10 * ensemble_.election_timeout(), [&] { return host.is_member(); })) {
    ensemble_.run_for(std::chrono::microseconds(random_.between(0, 10'000)));
    replace_disk(host);
    return;
  }
  wait_until_serving(host, random_.chance(1, 2));
}

void Operator::replace_host(SimHost& host) {
  SimHost& successor = ensemble_.unused_host();
  ensemble_.log_event("the operator replaces the host of " + host.name() + " with n" +
                      std::to_string(successor.index()));
  host.lose_power();
  successor.install(host.name());
  host.install("");
  set_address(successor);
  successor.start();
  wait_until_serving(successor);
}

/// Moves the server's disk to a host with a different address. As with ZooKeeper, the other servers are then restarted
/// with the updated zoo.cfg.
void Operator::move_disk(SimHost& host) {
  SimHost& successor = ensemble_.unused_host();
  ensemble_.log_event("the operator moves " + host.name() + " with its disk to n" + std::to_string(successor.index()));
  host.crash();
  successor.take_disk_of(host);
  set_address(successor);
  const std::vector<SimHost*> hosts = ensemble_.hosts([](const SimHost&) { return true; });
  for (SimHost* one : hosts) {
    one->start();
  }
  for (SimHost* one : hosts) {
    wait_until_serving(*one);
  }
}

void Operator::add_server() {
  SimHost& host = list_new_server();
  ensemble_.log_event("the operator adds " + host.name() + " on n" + std::to_string(host.index()));
  host.start();
  wait_until_serving(host);
}

/// Adds a new server and removes `host`. The old server is stopped as soon as its removal is accepted, even if the new
/// one is not serving yet.
void Operator::exchange_server(SimHost& host) {
  SimHost& successor = list_new_server();
  ensemble_.log_event("the operator adds " + successor.name() + " on n" + std::to_string(successor.index()) +
                      ", and does not wait");
  successor.start();
  ensemble_.run_for(static_cast<int>(random_.between(0, 10)) * ensemble_.election_timeout() / 10);
  remove_server(host);
  wait_until_serving(successor);
}

void Operator::remove_server(SimHost& host) {
  remove_member(host);
  std::erase_if(ensemble_.servers, [&](const node::ListedServer& server) { return server.name == host.name(); });
  host.lose_power();
  host.install("");
}

/// Removes the server from the cluster, and then adds it again. Meanwhile it keeps running and stays listed in zoo.cfg.
void Operator::remove_and_add_again(SimHost& host) {
  const NodeId former = host.member();
  remove_member(host);
  ensemble_.run_for(static_cast<int>(random_.between(0, 5)) * ensemble_.election_timeout());
  if (host.member() != former) {
    ensemble_.fail("a removal: " + host.name() + " was removed, and has come back although nobody has added it");
  }
  ensemble_.log_event("the operator adds " + host.name() + " again");
  bool may_be_added = false;  // an attempt had an unknown outcome, so a later peer_url_exists means that it succeeded
  retry("add " + host.name(), [&] {
    if (host.member() != former) {
      // The server has already rejoined. It saw the log entry of an earlier attempt to add it, appended by a leader
      // that was then deposed, and went on to ask the cluster to add it.
      return true;
    }
    const std::optional<service::Outcome> outcome =
        change_members({.kind = MemberChange::Kind::add, .urls = host.urls()});
    may_be_added = may_be_added || has_unknown_result(outcome);
    return outcome == service::Outcome::ok || (may_be_added && outcome == service::Outcome::peer_url_exists);
  });
  retry("see " + host.name() + " as a new member", [&] { return host.member() != former; });
  wait_until_serving(host);
}

// ---- commands and checks ------------------------------------------------------------------------------------

SimHost& Operator::list_new_server() {
  SimHost& host = ensemble_.unused_host();
  host.install("server." + std::to_string(++servers_named_));
  ensemble_.servers.push_back({host.name(), host.urls()});
  return host;
}

void Operator::set_address(const SimHost& host) {
  std::ranges::find(ensemble_.servers, host.name(), &node::ListedServer::name)->urls = host.urls();
}

/// Retries the removal until it succeeds. An attempt may remove the member even though its response is lost; the
/// operator notices this when the server stops serving.
void Operator::remove_member(SimHost& host) {
  ensemble_.log_event("the operator removes " + host.name());
  retry("remove " + host.name(), [&, member = host.member()] {
    return host.waits_to_be_added() ||
           change_members({.kind = MemberChange::Kind::remove, .node = member}) == service::Outcome::ok;
  });
}

std::optional<service::Outcome> Operator::change_members(const MemberChange& change) {
  SimHost* const at = ensemble_.any(&SimHost::is_member);
  if (at == nullptr) {
    return std::nullopt;
  }
  const auto response =
      call(*at, [&](service::ResponseCallback to) { at->store().change_members(change, Instant::max(), to); });
  return response ? std::optional(response->outcome) : std::nullopt;
}

/// Waits until `host` serves an etcd read (if `by_etcd`), or else until its ZooKeeper service is serving. If the server
/// restarts during the wait, only the ZooKeeper check is used from then on, because a restarted member may serve etcd
/// reads while it is a voter in only one of the two groups: it has forgotten that it is still joining.
void Operator::wait_until_serving(SimHost& host, bool by_etcd) {
  std::optional<std::uint32_t> first;
  retry("see " + host.name() + " serve", [&] {
    if (!host.is_member()) {
      return false;
    }
    first = first.value_or(host.incarnation());
    if (!by_etcd || first != host.incarnation()) {
      return host.tree().stats().is_serving;
    }
    const auto response = call(host, [&](service::ResponseCallback to) {
      host.store().range(range_request("health", "", 0, false), etcd::Client::node(Instant::max()), to);
    });
    return response && response->outcome == service::Outcome::ok;
  });
  ensemble_.log_event(host.describe());
}

void Operator::retry(const std::string& what, const std::function<bool()>& attempt) {
  const Instant limit = ensemble_.now() + kElectionTimeoutsForAStep * ensemble_.election_timeout();
  while (!ensemble_.has_failed() && !attempt()) {
    if (ensemble_.now() > limit) {
      ensemble_.fail("V-11: the operator cannot " + what + ensemble_.describe());
    }
    ensemble_.run_for(ensemble_.election_timeout() / 20);
  }
}

std::optional<service::Response> Operator::call(SimHost& at,
                                                const std::function<void(service::ResponseCallback)>& send) {
  response_.reset();
  send(service::ResponseCallback::to<&Operator::on_response>(this, ++calls_));
  ensemble_.run_until(kElectionTimeoutsForAStep * ensemble_.election_timeout(),
                      [&, incarnation = at.incarnation()] { return response_ || !at.runs(incarnation); });
  return std::exchange(response_, {});
}

void Operator::on_response(std::uint64_t number, const service::Response& response) {
  if (number == calls_) {
    response_ = response;
  }
}

}  // namespace quorate::sim
