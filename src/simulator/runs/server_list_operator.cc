#include "simulator/runs/server_list_operator.h"

#include <algorithm>

#include "simulator/runs/copied_disks.h"

namespace quorate::sim {
namespace {

using service::MemberChange;

constexpr std::size_t kMaxServers = 5;
constexpr std::uint32_t kHosts = 7;
constexpr int kElectionTimeoutsForATestSystem = 60;
constexpr int kElectionTimeoutsOfAMistake = 12;

bool has_unknown_result(std::optional<service::Outcome> outcome) {
  return !outcome || outcome == service::Outcome::timed_out || outcome == service::Outcome::timed_out_leader_lost ||
         outcome == service::Outcome::timed_out_connection || outcome == service::Outcome::leader_changed ||
         outcome == service::Outcome::stopped;
}

}  // namespace

ServerListOperator::ServerListOperator(Cluster& cluster, const std::vector<std::unique_ptr<Workload>>& workloads,
                                       Random random)
    : cluster_(cluster), workloads_(workloads), random_(random) {
  file.own_entry_is_wildcard = test_file_.own_entry_is_wildcard = random_.chance(1, 3);
  while (cluster.host_count() < kHosts) {
    cluster.add<ListedDaemon>(file);
  }
  while (file.servers.size() < cluster.settings().node_count) {
    list_new_server();
  }
}

void ServerListOperator::bootstrap() {
  for (Server* host : cluster_.servers()) {
    cluster_.start(*host);
    cluster_.run_for(random_.chance(1, 8) ? 12 * cluster_.election_timeout() : Duration());
  }
  for (Server* host : cluster_.servers()) {
    wait_until_serving(*host);
  }
}

void ServerListOperator::work_until(Instant end) {
  while (!cluster_.has_failed() && cluster_.now() < end) {
    work();
    cluster_.trace({"sim.operator_step"});
  }
}

void ServerListOperator::work() {
  ListedDaemon& host = *cluster_.any<ListedDaemon>(random_);
  const std::size_t servers = file.servers.size();
  const std::uint64_t choice = random_.between(0, 15);
  earlier_lists_.push_back(file.servers);
  if (choice == 0) {
    exchange_server(host);
  } else if (choice == 13 && servers > 2) {
    lose_disk_and_file(host);
  } else if (choice >= 13 && servers > 1) {
    start_with_wrong_file(host);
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
void ServerListOperator::replace_disk(ListedDaemon& host) {
  cluster_.log_event("the operator replaces the disk of " + host.name());
  cluster_.end(host, false);
  host.install(host.listed_name());
  cluster_.start(host);
  if (random_.chance(1, 4) && cluster_.run_until(10 * cluster_.election_timeout(), [&] { return host.is_member(); })) {
    cluster_.run_for(std::chrono::microseconds(random_.between(0, 10'000)));
    replace_disk(host);
    return;
  }
  wait_until_serving(host, random_.chance(1, 2));
}

void ServerListOperator::replace_host(ListedDaemon& host) {
  ListedDaemon& successor = unused_host();
  cluster_.log_event("the operator replaces the host of " + host.name() + " with " + successor.name());
  cluster_.end(host, true);
  successor.install(host.listed_name());
  host.install("");
  set_address(successor);
  cluster_.start(successor);
  wait_until_serving(successor);
}

/// Moves the server's disk to a host with a different address. As with ZooKeeper, the other servers are then restarted
/// with the updated zoo.cfg.
void ServerListOperator::move_disk(ListedDaemon& host) {
  ListedDaemon& successor = unused_host();
  cluster_.log_event("the operator moves " + host.name() + " with its disk to " + successor.name());
  cluster_.end(host, false);
  successor.copy_disk_of(host);
  host.install("");
  set_address(successor);
  for (Server* one : cluster_.servers()) {
    cluster_.end(*one, false);
    cluster_.start(*one);
  }
  for (Server* one : cluster_.servers()) {
    wait_until_serving(*one);
  }
}

void ServerListOperator::add_server() {
  ListedDaemon& host = list_new_server();
  cluster_.log_event("the operator adds " + host.listed_name() + " on " + host.name());
  cluster_.start(host);
  wait_until_serving(host);
}

/// Adds a new server and removes `host`. The old server is stopped as soon as its removal is accepted, even if the new
/// one is not serving yet.
void ServerListOperator::exchange_server(ListedDaemon& host) {
  ListedDaemon& successor = list_new_server();
  cluster_.log_event("the operator adds " + successor.listed_name() + " on " + successor.name() +
                     ", and does not wait");
  cluster_.start(successor);
  cluster_.run_for(static_cast<int>(random_.between(0, 10)) * cluster_.election_timeout() / 10);
  remove_server(host);
  wait_until_serving(successor);
}

void ServerListOperator::remove_server(ListedDaemon& host) {
  remove_member(host);
  std::erase_if(file.servers, [&](const cluster::ListedServer& server) { return server.name == host.listed_name(); });
  cluster_.end(host, true);
  host.install("");
}

/// Removes the server from the cluster, and then adds it again. Meanwhile it keeps running and stays listed in zoo.cfg.
void ServerListOperator::remove_and_add_again(ListedDaemon& host) {
  const NodeId former = host.id();
  remove_member(host);
  cluster_.run_for(static_cast<int>(random_.between(0, 5)) * cluster_.election_timeout());
  if (host.id() != former) {
    cluster_.fail("a removal: " + host.name() + " was removed, and has come back although nobody has added it");
  }
  cluster_.log_event("the operator adds " + host.name() + " again");
  bool may_be_added = false;  // an attempt had an unknown outcome, so a later peer_url_exists means that it succeeded
  retry("add " + host.name(), [&] {
    if (host.id() != former) {
      // The server has already rejoined. It saw the log entry of an earlier attempt to add it, appended by a leader
      // that was then deposed, and went on to ask the cluster to add it.
      return true;
    }
    const std::optional<service::Outcome> outcome =
        change_members({.kind = MemberChange::Kind::add, .urls = host.list_entry().urls});
    may_be_added = may_be_added || has_unknown_result(outcome);
    return outcome == service::Outcome::ok || (may_be_added && outcome == service::Outcome::peer_url_exists);
  });
  retry("see " + host.name() + " as a new member", [&] { return host.id() != former; });
  wait_until_serving(host);
}

// ---- mistakes -----------------------------------------------------------------------------------------------

/// The file is lost, half written or stale. It is put right later, or else the host is replaced.
void ServerListOperator::start_with_wrong_file(ListedDaemon& host) {
  cluster::ServerList wrong;
  if (const std::uint64_t kind = random_.between(0, 3); kind == 0) {
    wrong = earlier_lists_[random_.between(0, earlier_lists_.size() - 1)];
  } else if (kind == 1) {
    wrong = file.servers;
    wrong.resize(random_.between(1, wrong.size() - 1));
  }
  cluster_.log_event("the operator restarts " + host.name() + " with a wrong file of " + std::to_string(wrong.size()) +
                     " lines");
  cluster_.end(host, false);
  host.wrong_list = std::move(wrong);
  cluster_.start(host);
  cluster_.run_for(static_cast<int>(random_.between(0, kElectionTimeoutsOfAMistake)) * cluster_.election_timeout());
  cluster_.end(host, false);
  host.wrong_list.reset();
  if (file.servers.size() > 2 && random_.chance(1, 4)) {
    replace_host(host);
    return;
  }
  cluster_.start(host);
  wait_until_serving(host);
}

/// Nothing tells the server of the others, so it founds a cluster of its own. No client is sent there. With its file
/// back it must not serve, and the operator drops its data.
void ServerListOperator::lose_disk_and_file(ListedDaemon& host) {
  cluster_.log_event("the operator restarts " + host.name() + " without its disk and its file");
  cluster_.end(host, false);
  host.install(host.listed_name());
  host.is_copy = true;
  host.wrong_list.emplace();
  cluster_.start(host);
  retry("see " + host.name() + " serve alone", [&] { return host.is_member() && host.node().is_ready(); });
  cluster_.end(host, false);
  host.wrong_list.reset();
  cluster_.start(host);
  cluster_.run_for(static_cast<int>(random_.between(1, kElectionTimeoutsOfAMistake)) * cluster_.election_timeout());
  cluster_.end(host, false);
  host.is_copy = false;
  replace_disk(host);
}

// ---- copies -------------------------------------------------------------------------------------------------

void ServerListOperator::start_test_system(ListedDaemon& first) {
  std::vector<Server*> originals{&first};
  if (!cluster_.settings().factory.uses_members_before_commit || random_.chance(1, 2)) {
    originals = cluster_.servers();
  }
  cluster_.log_event("the operator makes a test system of " + std::to_string(originals.size()) + " disks");
  cluster_.trace({"sim.test_system_started"});
  const bool uses_flags = originals.size() > 1 && random_.chance(1, 2);
  if (uses_flags) {
    test_file_ = {.source = cluster::MemberSource::flags};
  }
  std::vector<ListedDaemon*> copies;
  for (Server* original : originals) {
    ListedDaemon& copy = cluster_.add<ListedDaemon>(test_file_);
    copy.is_copy = true;
    copy.copy_disk_of(*original);
    if (uses_flags && random_.chance(1, 3)) {
      copy.rename(copy.name());
    }
    test_file_.servers.push_back(copy.list_entry());
    copies.push_back(&copy);
  }
  cluster_.end(first, false);
  const auto run_and_check = [&] {
    cluster_.run_for(cluster_.election_timeout());
    if (std::ranges::any_of(copies,
                            [this](const Server* copy) { return is_accepted_by_an_original(cluster_, *copy); })) {
      cluster_.fail_always("I-24: a copy with a file of its own has joined the originals");
    }
  };
  for (ListedDaemon* copy : copies) {
    cluster_.start(*copy);
    if (uses_flags || copies.size() == 1) {
      expect_refusal(*copy);
      (uses_flags ? copy->forces_peer_urls : copy->is_forced) = true;
      cluster_.start(*copy);
    }
    run_and_check();  // a copy tries other addresses only while those in its file do not respond
  }
  const auto serves = [this](ListedDaemon* copy) {
    return copy->is_member() && !copy->forces_peer_urls && workloads_.back()->probe(*copy);
  };
  for (int i = 0; i < kElectionTimeoutsForATestSystem && (i < 2 || !std::ranges::all_of(copies, serves)); ++i) {
    run_and_check();
  }
  if (!std::ranges::all_of(copies, serves)) {
    cluster_.fail("V-11: copies with a file of their own do not serve: " + copies.front()->last_error);
  }
  for (Server* copy : copies) {
    cluster_.end(*copy, false);
  }
  cluster_.start(first);
  check_originals(cluster_);
}

/// Ends the copy's process.
void ServerListOperator::expect_refusal(ListedDaemon& copy) {
  if (!cluster_.run_until(5 * cluster_.election_timeout(), [&] { return !copy.last_error.empty(); })) {
    cluster_.fail_always("I-25: the copy on " + copy.name() + " leaves its cluster, although nobody has forced that");
  }
  cluster_.end(copy, false);
}

// ---- commands and checks ------------------------------------------------------------------------------------

/// Returns a random host that has no server. If an earlier server ran on it, the new one reuses that server's address.
ListedDaemon& ServerListOperator::unused_host() {
  while (true) {
    if (auto& host = cluster_.server<ListedDaemon>(random_.between(1, kHosts)); host.is_gone) {
      return host;
    }
  }
}

ListedDaemon& ServerListOperator::list_new_server() {
  ListedDaemon& host = unused_host();
  host.install("server." + std::to_string(++servers_named_));
  file.servers.push_back(host.list_entry());
  return host;
}

void ServerListOperator::set_address(const ListedDaemon& host) {
  *std::ranges::find(file.servers, host.listed_name(), &cluster::ListedServer::name) = host.list_entry();
}

/// Retries the removal until it succeeds. An attempt may remove the member even though its response is lost; the
/// operator notices this when the server stops serving.
void ServerListOperator::remove_member(ListedDaemon& host) {
  cluster_.log_event("the operator removes " + host.name());
  retry("remove " + host.name(), [&, member = host.id()] {
    return host.waits_to_be_added() ||
           change_members({.kind = MemberChange::Kind::remove, .node = member}) == service::Outcome::ok;
  });
}

std::optional<service::Outcome> ServerListOperator::change_members(const MemberChange& change) {
  const Server* const at = cluster_.any(random_, &Server::is_member);
  if (at == nullptr) {
    return std::nullopt;
  }
  return call_(*at, [&](service::ResponseCallback to) {
    at->node().member_sync().members().change(change, Instant::max(), to);
  });
}

/// If the server restarts during the wait, only the last product is probed from then on. A restarted member may serve
/// etcd's reads while it is a voter in only one of two groups, because it has forgotten that it is still joining.
void ServerListOperator::wait_until_serving(Server& host, bool probes_first) {
  std::optional<std::uint32_t> first_process;
  retry("see " + host.name() + " serve", [&] {
    if (!host.is_member()) {
      return false;
    }
    first_process = first_process.value_or(host.process().incarnation);
    return (probes_first && host.runs(*first_process) ? workloads_.front() : workloads_.back())->probe(host);
  });
}

}  // namespace quorate::sim
