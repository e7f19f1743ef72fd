#pragma once
// A simulated Helm release (packaging/helm): pods with a members file. It scales them, restarts them, and deletes their
// volumes.
//
// Like Kubernetes, it keeps the volume of a pod that it has stopped, and updates each pod's copy of the file after a
// delay of its own. It knows only the responses to the chart's jobs, and whether a pod is ready. It never changes the
// membership itself. Each new pod has a new IP address, and its name may lag.
// Its functions advance virtual time until they are done. A step that does not finish is a violation.

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "simulator/runs/listed_daemon.h"
#include "simulator/runs/workload.h"

namespace quorate::sim {

class StatefulSetOperator {
 public:
  static constexpr std::uint32_t kMaxReplicas = 5;

  /// Adds the pods to the cluster. Host 1 is the first pod. It probes them through `workloads`.
  StatefulSetOperator(Cluster& cluster, const std::vector<std::unique_ptr<Workload>>& workloads, Random random);

  /// Starts the pods and the job that creates the cluster, and waits until all pods are ready.
  void install();
  /// Performs random steps, such as scaling or deleting a volume.
  void work_until(Instant end);
  /// Blocking, as `helm upgrade --wait --set replicas=N`.
  void scale_to(std::uint32_t replicas);
  /// Restarts the pod with an empty volume, and does not wait.
  void delete_volume(ListedDaemon& pod);

  ServerListFile file{.source = cluster::MemberSource::members_file};

 private:
  void work();
  void set_file(std::uint32_t replicas);
  void start_pod(ListedDaemon& pod);
  void stop_pod(ListedDaemon& pod);
  void stop_pods_for_a_while();
  /// The responses of the listed pods that a job reaches now.
  [[nodiscard]] std::vector<group::JoinStatus> ask(const std::string& question);
  void wait_until_ready(ListedDaemon& pod);
  void retry(const std::string& what, const std::function<bool()>& attempt);
  void check_clusters();
  [[nodiscard]] std::vector<ListedDaemon*> pods() const { return cluster_.servers<ListedDaemon>(); }
  [[nodiscard]] std::vector<NodeId> member_ids() const;

  Cluster& cluster_;
  const std::vector<std::unique_ptr<Workload>>& workloads_;
  Random random_;
  bool was_requested_ = false;  ///< the job has requested a cluster
};

}  // namespace quorate::sim
