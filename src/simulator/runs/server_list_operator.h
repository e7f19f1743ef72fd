#pragma once
// A simulated operator for the servers of a zoo.cfg. It wipes disks, and replaces, moves, adds and removes servers.
// It also starts them with a wrong file.
//
// It knows only what a real script sees: the responses to its commands, and whether a server reports that it is
// serving. It begins the next step as soon as these show success. It never wipes a disk if there are fewer than three
// servers.
// Its functions advance virtual time until they are done. A step that does not finish is a violation.

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "service/change_request.h"
#include "simulator/runs/blocking_call.h"
#include "simulator/runs/listed_daemon.h"
#include "simulator/runs/workload.h"

namespace quorate::sim {

class ServerListOperator {
 public:
  /// Adds the hosts to the cluster, and lists the initial servers. It probes servers through `workloads`.
  ServerListOperator(Cluster& cluster, const std::vector<std::unique_ptr<Workload>>& workloads, Random random);

  /// Starts the initial servers, one after the other, and waits until all are serving.
  void bootstrap();
  /// Performs random maintenance steps, such as adding a server or replacing a disk.
  void work_until(Instant end);

  /// A new unused host that reads the same file as the cluster's servers.
  [[nodiscard]] ListedDaemon& add_host_with_same_list() { return cluster_.add<ListedDaemon>(file); }
  /// Starts copies of the disks of `first` or of all servers, with a file of their own. The copies must serve as a
  /// separate cluster while `first` is down; a single copy, and those with --initial-cluster, only when forced. No
  /// fault may be active (copied_disks.h).
  void start_test_system(ListedDaemon& first);

  ServerListFile file;

 private:
  void work();
  void replace_disk(ListedDaemon& host);
  void replace_host(ListedDaemon& host);
  void move_disk(ListedDaemon& host);
  void add_server();
  void exchange_server(ListedDaemon& host);
  void remove_server(ListedDaemon& host);
  void remove_and_add_again(ListedDaemon& host);
  void start_with_wrong_file(ListedDaemon& host);
  void lose_disk_and_file(ListedDaemon& host);
  void expect_refusal(ListedDaemon& copy);

  [[nodiscard]] ListedDaemon& unused_host();
  ListedDaemon& list_new_server();
  void set_address(const ListedDaemon& host);
  void remove_member(ListedDaemon& host);
  /// Sends the membership change to a random member. Returns nullopt if there is no member or no response.
  [[nodiscard]] std::optional<service::Outcome> change_members(const service::MemberChange& change);
  /// Waits until the server is serving. It probes the last product, or the first one if `probes_first` is set.
  void wait_until_serving(Server& host, bool probes_first = false);
  void retry(const std::string& what, const std::function<bool()>& attempt) {
    cluster_.retry(what, cluster_.election_timeout() / 20, attempt);
  }

  Cluster& cluster_;
  const std::vector<std::unique_ptr<Workload>>& workloads_;
  Random random_;
  BlockingCall call_{cluster_};
  ServerListFile test_file_;
  std::vector<cluster::ServerList> earlier_lists_;
  std::uint32_t servers_named_ = 0;
};

}  // namespace quorate::sim
