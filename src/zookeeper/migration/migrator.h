#pragma once
// One new member before the takeover: follows the old ensemble, and passes its clients on to it.
//
// The members and the operator's command agree through nodes of the old ensemble, because all see their changes in the
// same order. The node kRoot has the operator's latest order, and each member answers in a child with its name:
//
//   count N   members: "counted N ..." with their connections to the old servers
//   stop N    members hold all requests back, wait for the answers to earlier ones, and leave the servers: "stopped N"
//   take N    the last transaction. Every member ends with the same tree, and with no client's write after it.
//   go N      the takeover was given up: members pass requests on again
//
// A member gives up by itself if nothing follows "stop N" for some seconds. So "take N" only replaces "stop N".
//
// Owned by one command, on its loop.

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
#include "zookeeper/migration/relay.h"

namespace quorate::zookeeper::migration {

inline constexpr std::string_view kRoot = "/quorate-move";

struct MigratorOptions {
  std::vector<std::string> servers;  ///< client ports of the old ensemble, "HOST:PORT"
  std::string listen;                ///< where clients connect already; empty: nowhere
  std::string name;                  ///< this member's name
  std::size_t members = 1;           ///< the size of the new cluster
  std::function<void(const std::string&)> say;
};

struct CutoverResult {
  std::unique_ptr<files::ServerState> state;
  Instant stopped;  ///< clients have waited since this time
};

class Migrator final : private files::LearnerEvents {
 public:
  Migrator(posix::EventLoop& loop, env::Transport& transport, MigratorOptions options);

  /// Returns after the takeover. An error: this member cannot take part in it any more.
  [[nodiscard]] Result<CutoverResult> run();

 private:
  // LearnerEvents
  void on_synced() override;
  void on_transaction(const tree::Transaction& transaction) override;
  void on_ended(const std::string& reason) override;

  void connect(std::uint64_t);
  /// Follows the order in kRoot if it has changed.
  void poll_command();
  void wait_for_responses(std::uint64_t);
  /// Called if no order has followed "stop" in time.
  void give_up(std::uint64_t);
  void watch_leader(std::uint64_t);
  [[nodiscard]] Status respond(std::string_view word);
  void end(Status outcome);

  posix::EventLoop& loop_;
  const MigratorOptions options_;
  env::Transport& transport_;
  Relay relay_;
  files::Learner learner_;
  std::vector<std::string> servers_;  ///< the server that answered last is at the front
  std::vector<std::string> leaders_;  ///< addresses to try; the last is next
  std::uint64_t heard_ = 0;           ///< Learner::received() at the last check
  std::string reason_;                   ///< the last error, kept so that it is reported only once
  std::string command_;                 ///< the operator's latest order
  bool is_listening_ = false;
  bool is_stopped_ = false;  ///< all clients wait
  Instant stopped_;
  Status outcome_;
};

/// Executes the operator's command: see above. `members`: the number of members that the new cluster will have. Returns
/// a text for the operator. ErrorCode::busy: clients are still connected to an old server; nothing has changed.
[[nodiscard]] Result<std::string> take_over(std::vector<std::string> servers);

}  // namespace quorate::zookeeper::migration
