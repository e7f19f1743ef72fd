#include "simulator/runs/stateful_set_operator.h"

#include <algorithm>

#include "simulator/runs/member_operator.h"

namespace quorate::sim {
namespace {

// In election timeouts.
constexpr std::uint64_t kMaxFileDelay = 12;
constexpr std::uint64_t kMaxNameLag = 12;
constexpr int kLongerThanAnyTimeout = 12;

}  // namespace

StatefulSetOperator::StatefulSetOperator(Cluster& cluster, const std::vector<std::unique_ptr<Workload>>& workloads,
                                         Random random)
    : cluster_(cluster), workloads_(workloads), random_(random) {
  while (cluster.host_count() < kMaxReplicas) {
    ListedDaemon& pod = cluster.add<ListedDaemon>(file);
    pod.install("pod-" + std::to_string(pod.number() - 1));
    pod.is_gone = pod.number() > cluster.settings().node_count;
  }
  set_file(cluster.settings().node_count);
}

void StatefulSetOperator::install() {
  for (ListedDaemon* pod : pods()) {
    start_pod(*pod);
  }
  cluster_.run_for(cluster_.election_timeout() * (random_.chance(1, 4) ? kLongerThanAnyTimeout : 0));
  check_clusters();
  was_requested_ = true;
  retry("create the cluster", [this] {
    return std::ranges::count(ask(cluster::bootstrap_request(file.servers)), group::JoinStatus::member) > 0;
  });
  for (ListedDaemon* pod : pods()) {
    wait_until_ready(*pod);
  }
}

void StatefulSetOperator::work_until(Instant end) {
  while (!cluster_.has_failed() && cluster_.now() < end) {
    work();
    cluster_.trace({"sim.operator_step"});
  }
  cluster_.network().update_names();
}

void StatefulSetOperator::work() {
  ListedDaemon& pod = *cluster_.any<ListedDaemon>(random_);
  const std::uint64_t choice = random_.between(0, 9);
  if (choice == 0) {
    stop_pods_for_a_while();
  } else if (choice == 1) {
    cluster_.log_event("a rolling upgrade begins");
    for (ListedDaemon* one : pods()) {
      cluster_.end(*one, false);
      start_pod(*one);
      wait_until_ready(*one);
    }
  } else if (choice <= 4 && pods().size() >= 3 && std::ranges::all_of(workloads_, &Workload::can_lose_server)) {
    delete_volume(pod);
    wait_until_ready(pod);
  } else {
    scale_to(static_cast<std::uint32_t>(random_.between(1, kMaxReplicas)));
  }
}

// ---- steps --------------------------------------------------------------------------------------------------

void StatefulSetOperator::scale_to(std::uint32_t replicas) {
  cluster_.log_event("the operator scales to " + std::to_string(replicas) + " replicas");
  set_file(replicas);
  retry("see the other members removed", [this] {
    const std::vector<group::JoinStatus> responses = ask(cluster::removal_query(file.servers));
    return std::ranges::count(responses, group::JoinStatus::member) > 0 &&
           std::ranges::count(responses, group::JoinStatus::awaited) == 0;
  });
  for (std::uint32_t number = 1; number <= kMaxReplicas; ++number) {
    ListedDaemon& pod = cluster_.server<ListedDaemon>(number);
    if (number > replicas) {
      stop_pod(pod);
    } else if (pod.is_gone) {
      start_pod(pod);
    }
  }
  for (ListedDaemon* pod : pods()) {
    wait_until_ready(*pod);
  }
}

void StatefulSetOperator::delete_volume(ListedDaemon& pod) {
  cluster_.log_event("the operator deletes the volume of " + pod.name());
  cluster_.end(pod, false);
  pod.install(pod.listed_name());
  start_pod(pod);
}

/// As `kubectl scale`, which does not change the members file. No member may be removed meanwhile.
void StatefulSetOperator::stop_pods_for_a_while() {
  const std::vector<NodeId> before = member_ids();
  std::vector<ListedDaemon*> stopped = pods();
  stopped.erase(stopped.begin(), stopped.begin() + static_cast<std::ptrdiff_t>(random_.between(1, stopped.size())));
  cluster_.log_event("the operator stops " + std::to_string(stopped.size()) + " pods");
  for (ListedDaemon* pod : stopped) {
    stop_pod(*pod);
  }
  cluster_.run_for(kLongerThanAnyTimeout * cluster_.election_timeout());
  for (ListedDaemon* pod : stopped) {
    start_pod(*pod);
  }
  for (ListedDaemon* pod : pods()) {
    wait_until_ready(*pod);
  }
  cluster_.check(member_ids() == before ? "" : "a removal: a stopped pod was taken as removed");
}

// ---- Kubernetes ---------------------------------------------------------------------------------------------

void StatefulSetOperator::set_file(std::uint32_t replicas) {
  for (ListedDaemon* pod : pods()) {
    const auto delay = static_cast<int>(random_.chance(1, 3) ? 0 : random_.between(0, kMaxFileDelay));
    pod->keep_list_until(cluster_.now() + delay * cluster_.election_timeout());
  }
  file.servers.clear();
  for (std::uint32_t number = 1; number <= replicas; ++number) {
    file.servers.push_back(cluster_.server<ListedDaemon>(number).list_entry());
  }
}

void StatefulSetOperator::start_pod(ListedDaemon& pod) {
  if (!pod.is_running()) {
    const auto lag = static_cast<int>(random_.chance(1, 2) ? 0 : random_.between(0, kMaxNameLag));
    cluster_.network().move(pod.number(), lag * cluster_.election_timeout());
  }
  pod.is_gone = false;
  pod.keep_list_until(cluster_.now());
  cluster_.start(pod);
}

void StatefulSetOperator::stop_pod(ListedDaemon& pod) {
  cluster_.end(pod, false);
  pod.is_gone = true;
}

std::vector<group::JoinStatus> StatefulSetOperator::ask(const std::string& question) {
  std::vector<group::JoinStatus> responses;
  for (ListedDaemon* pod : pods()) {
    if (pod->number() <= file.servers.size() && pod->is_running() && !cluster_.is_paused(*pod)) {
      responses.push_back(pod->respond_to_job(question));
    }
  }
  return responses;
}

void StatefulSetOperator::wait_until_ready(ListedDaemon& pod) {
  retry("see " + pod.name() + " ready", [&] {
    return std::ranges::all_of(workloads_, [&](auto& workload) { return pod.is_member() && workload->probe(pod); }) &&
           reports_ready(pod);
  });
}

void StatefulSetOperator::retry(const std::string& what, const std::function<bool()>& attempt) {
  cluster_.retry(what, cluster_.election_timeout() / 4, [&] {
    check_clusters();
    return attempt();
  });
}

// ---- checks -------------------------------------------------------------------------------------------------

void StatefulSetOperator::check_clusters() {
  for (const ListedDaemon* pod : pods()) {
    if (pod->is_member() && (!was_requested_ || pod->node().identity().cluster != file.cluster)) {
      cluster_.fail_always("I-24: " + pod->name() + " has created a cluster that nobody requested");
    }
  }
}

std::vector<NodeId> StatefulSetOperator::member_ids() const {
  std::vector<NodeId> ids;
  for (const ListedDaemon* pod : pods()) {
    ids.push_back(pod->id());
  }
  return ids;
}

}  // namespace quorate::sim
