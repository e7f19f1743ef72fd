#pragma once
// A new member during a live migration. Until the cutover, it follows the old ensemble and relays clients to it.
//
// The members and the operator's CLI coordinate through znodes in the old ensemble, because they all see changes in the
// same order. The znode kRoot holds the operator's latest command. Each member responds in its own child of kRoot:
//
//   count N   members respond "counted N ..." with their connection counts for the old servers
//   stop N    members hold back new requests, drain pending ones, disconnect from the servers, and respond "stopped N"
//   take N    commits the cutover. No client write follows this transaction, so all members end with the same tree.
//   go N      the cutover was aborted: members resume relaying requests
//
// A member aborts the cutover if no command follows "stop N" within a few seconds. "take N" is therefore a conditional
// write that can replace only "stop N".
//
// Owned by one CLI command, on its loop.

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "base/result.h"
#include "base/time.h"
#include "env/posix/loop.h"
#include "env/transport.h"
#include "zookeeper/files/format/learner.h"
#include "zookeeper/migration/ensemble_client.h"
#include "zookeeper/migration/relay.h"

namespace quorate::zookeeper::migration {

inline constexpr std::string_view kRoot = "/quorate-move";

struct MigratorOptions {
  std::vector<std::string> servers;  ///< client ports of the old ensemble, "HOST:PORT"
  std::string listen;                ///< the relay's listen address; empty: no relay
  std::string name;                  ///< this member's name
  std::size_t members = 1;           ///< the size of the new cluster
  std::function<void(const std::string&)> say;
};

struct CutoverResult {
  std::unique_ptr<files::ServerState> state;
  Instant stopped;  ///< when the relay began to hold back client requests
};

class Migrator final : private files::LearnerEvents {
 public:
  Migrator(posix::EventLoop& loop, env::Transport& transport, MigratorOptions options);

  /// Runs the migration. Returns after the cutover, or with an error if this member can no longer take part in it.
  [[nodiscard]] Result<CutoverResult> run();

 private:
  // LearnerEvents
  void on_synced() override;
  void on_transaction(const tree::Transaction& transaction) override;
  void on_ended(const std::string& reason) override;

  void connect(std::uint64_t);
  /// Reads the operator's latest command from the znode kRoot, and acts on it if it has changed.
  void poll_command();
  void wait_for_responses(std::uint64_t);
  /// Aborts the cutover. Called if the operator sends "stop" and then no further command before the timeout.
  void give_up(std::uint64_t);
  void watch_leader(std::uint64_t);
  [[nodiscard]] Status respond(std::string_view word);
  void end(Status outcome);

  posix::EventLoop& loop_;
  const MigratorOptions options_;
  env::Transport& transport_;
  Relay relay_;
  files::Learner learner_;
  std::vector<std::string> servers_;  ///< the server that responded last is at the front
  std::vector<std::string> leaders_;  ///< quorum addresses still to try, from back to front
  std::uint64_t heard_ = 0;           ///< Learner::received() at the last check
  std::string reason_;                ///< the last error, kept so that it is reported only once
  std::string command_;               ///< the operator's latest command
  bool is_listening_ = false;
  bool is_stopped_ = false;  ///< all client requests are held back
  Instant stopped_;
  Status outcome_;
};

struct CutoverTimeouts {
  Duration reply = std::chrono::seconds(15);      ///< for all members to reply to a command
  Duration disconnect = std::chrono::seconds(2);  ///< for their connections to close after that
  int server_ms = kServerTimeoutMs;
};

/// Performs the cutover, using the protocol above. Returns a message for the operator. Fails with `busy`, and changes
/// nothing, if clients are still connected directly to an old server.
[[nodiscard]] Result<std::string> take_over(std::vector<std::string> servers, const CutoverTimeouts& timeouts = {});

}  // namespace quorate::zookeeper::migration
