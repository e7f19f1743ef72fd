#pragma once
// The cluster that a command backs up: its members, services, timeline and time.
//
// Invariant: it follows changes of the membership, so the given endpoints are needed only at the start. Blocking.

#include <map>
#include <string>
#include <vector>

#include "backup/run/environment.h"

namespace quorate::backup {

/// The tasks of a command that fail now.
using Failures = std::map<health::BackupTask, Error>;

/// How the members respond to the command's credentials. Each member has its own list of logins.
struct Access {
  std::vector<Error> refusals{};  ///< one for each member and service
  bool has_accepting_member = false;
  bool has_absent_member = false;

  /// Fails if any member refuses.
  [[nodiscard]] Status status() const;
};

class SourceCluster {
 public:
  SourceCluster(Environment& its_env, ObjectStore& its_store, const BackupSettings& its_settings)
      : env(its_env), store(its_store), settings(its_settings) {}

  /// Finds the members and the services, checks the rights to each service, and reads the timeline and the time.
  [[nodiscard]] Status refresh(Duration timeout);
  /// Archiver::head(), but it waits for an election.
  [[nodiscard]] Result<Response> head_of(Archiver& archiver, Duration timeout);
  /// Asks every member, whereas refresh() needs only one.
  [[nodiscard]] Access check_access();

  /// The services to be saved, in order.
  [[nodiscard]] const std::vector<KnownService>& services() const { return services_; }
  /// Empty until a member has given it. Until then the time is unknown too.
  [[nodiscard]] const std::string& timeline() const { return timeline_; }
  /// By the clocks of the members' majority.
  [[nodiscard]] std::int64_t time_ms() const;

  // These ignore the members that fail.
  void tell_all(const std::string& source, const Request& request);
  void report(const Failures& failures, std::chrono::milliseconds ttl);

  Environment& env;
  ObjectStore& store;
  const BackupSettings& settings;

 private:
  [[nodiscard]] Status discover();
  [[nodiscard]] Status select_services(const std::set<std::string>& served);

  std::vector<std::string> members_;
  std::vector<KnownService> services_;
  std::string timeline_;
  std::int64_t read_time_ms_ = 0;
  Instant read_at_;
};

}  // namespace quorate::backup
