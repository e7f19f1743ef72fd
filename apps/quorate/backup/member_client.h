#pragma once
// Connections to all members of a running cluster. Blocking. A copy has its own connections, for another thread.

#include <set>
#include <string>
#include <vector>

#include "backup/archiver.h"
#include "backup/subcommands.h"
#include "cluster/client.h"
#include "node/health/report.h"

namespace quorate::backup_cli {

class MemberClient final : public backup::Members {
 public:
  /// Finds the members and the services. Followers come first, and unreachable members last.
  [[nodiscard]] static Result<MemberClient> discover(const Options& options, const std::string& endpoints);
  [[nodiscard]] static Result<MemberClient> discover(const Options& options) {
    return discover(options, options.endpoints);
  }
  /// The present members keep their numbers.
  void add_members_of(const MemberClient& other);

  [[nodiscard]] const std::vector<std::string>& endpoints() const { return client_.endpoints(); }
  [[nodiscard]] const client::Security& security() const { return client_.security(); }
  [[nodiscard]] const std::set<std::string>& services() const { return cluster_.services; }
  /// The endpoints that the current members advertise.
  [[nodiscard]] const std::vector<std::string>& advertised() const { return cluster_.advertised; }
  [[nodiscard]] const std::vector<health::DiskReport>& disks() const { return cluster_.disks; }

  [[nodiscard]] std::size_t size() const override { return endpoints().size(); }
  [[nodiscard]] Result<backup::Response> call(std::size_t member, const std::string& service,
                                              backup::Request request) override;
  /// Sends the request to each member, and ignores failures.
  void tell_all(const std::string& service, const backup::Request& request);
  [[nodiscard]] Result<std::string> send(std::size_t member, std::string_view path, std::string_view message);

 private:
  struct Cluster {
    std::vector<std::string> advertised{};
    std::vector<health::DiskReport> disks{};
    std::set<std::string> services{};
    std::string zookeeper_login{};
    std::uint32_t repository = 0;  ///< see backup::Request
  };
  MemberClient(const ClusterClient& client, Cluster cluster) : client_(client), cluster_(std::move(cluster)) {}

  ClusterClient client_;  ///< a member's number is its index in the endpoints
  Cluster cluster_;
};

}  // namespace quorate::backup_cli
