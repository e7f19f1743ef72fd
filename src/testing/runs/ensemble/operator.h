#pragma once
// A simulated operator for the servers of a zoo.cfg. It wipes disks, and replaces, moves, adds and removes servers.
//
// It knows only what a real script sees: the responses to its commands, and whether a server reports that it is
// serving. It begins the next step as soon as these show success. It never wipes a disk if there are fewer than three
// servers.
// Its functions advance virtual time until they are done. A step that does not finish is a violation.

#include <cstdint>
#include <functional>
#include <optional>
#include <string>

#include "service/members/change_request.h"
#include "service/response.h"
#include "testing/runs/ensemble/ensemble.h"

namespace quorate::sim {

class Operator {
 public:
  Operator(Ensemble& ensemble, Random random) : ensemble_(ensemble), random_(random) {}

  /// Starts `servers` servers, one after the other, and waits until all are serving.
  void bootstrap(std::uint32_t servers);
  /// Performs one random maintenance step, such as adding a server or replacing a disk.
  void work();

  /// Sends a request to a server, and waits for its response. Returns nullopt if the process ends first.
  std::optional<service::Response> call(SimHost& at, const std::function<void(service::ResponseCallback)>& send);
  /// Repeats `attempt` until it succeeds. If it never does, reports a violation that names `what`.
  void retry(const std::string& what, const std::function<bool()>& attempt);

 private:
  void replace_disk(SimHost& host);
  void replace_host(SimHost& host);
  void move_disk(SimHost& host);
  void add_server();
  void exchange_server(SimHost& host);
  void remove_server(SimHost& host);
  void remove_and_add_again(SimHost& host);

  SimHost& list_new_server();
  void set_address(const SimHost& host);
  void remove_member(SimHost& host);
  /// Sends the membership change to a random member. Returns nullopt if there is no member or no response.
  [[nodiscard]] std::optional<service::Outcome> change_members(const service::MemberChange& change);
  /// Waits until the server is serving. With `by_etcd`, it tests this with a linearizable read, like `etcdctl endpoint
  /// health`. Otherwise it reads the server's mode, like `srvr`.
  void wait_until_serving(SimHost& host, bool by_etcd = false);
  void on_response(std::uint64_t number, const service::Response& response);

  Ensemble& ensemble_;
  Random random_;
  std::uint32_t servers_named_ = 0;
  std::uint64_t calls_ = 0;
  std::optional<service::Response> response_;  ///< the response to the last call
};

}  // namespace quorate::sim
