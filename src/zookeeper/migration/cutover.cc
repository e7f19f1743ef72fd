#include <chrono>
#include <map>
#include <sstream>
#include <thread>

#include "zookeeper/migration/ensemble_client.h"
#include "zookeeper/migration/migrator.h"

namespace quorate::zookeeper::migration {
namespace {

using Clock = std::chrono::steady_clock;
constexpr auto kPollInterval = std::chrono::milliseconds(5);
constexpr int kCounts = 5;  // attempts to count connections, which may open and close during a count

/// The operator's side of the cutover protocol in migrator.h.
class Cutover {
 public:
  Cutover(EnsembleClient& link, const std::vector<std::string>& servers, const CutoverTimeouts& timeouts)
      : link_(link),
        servers_(servers),
        timeouts_(timeouts),
        number_(std::to_string(std::chrono::system_clock::now().time_since_epoch() / std::chrono::milliseconds(1))) {}

  /// Sends a command to the members, and waits until all of them have replied with `response`.
  Status order(std::string_view word, std::string_view response) {
    QUORATE_TRY(link_.put(kRoot, std::string(word) + " " + number_));
    const Clock::time_point begin = Clock::now();
    std::string silent;
    while (Clock::now() - begin < timeouts_.reply) {
      const Result<std::vector<std::string>> names = link_.children(kRoot);
      QUORATE_TRY(names);
      silent.clear();
      counts_.clear();
      std::size_t members = 0;
      for (const std::string& name : *names) {
        const Result<std::optional<std::string>> text = link_.get(std::string(kRoot) + "/" + name);
        QUORATE_TRY(text);
        std::istringstream in(text->value_or(""));
        std::string said;
        std::string number;
        in >> said >> number >> members;
        if (said != response || number != number_) {
          silent += (silent.empty() ? "" : ", ") + name;
        }
        for (std::string entry; in >> entry;) {
          const std::size_t equals = entry.rfind('=');
          counts_[entry.substr(0, equals)] += static_cast<std::size_t>(std::stoul(entry.substr(equals + 1)));
        }
      }
      if (silent.empty() && names->size() != members) {
        return fail(ErrorCode::invalid, std::to_string(names->size()) + " of " + std::to_string(members) +
                                            " members follow this ensemble: start the others first");
      }
      if (silent.empty()) {
        return {};
      }
      std::this_thread::sleep_for(kPollInterval);
    }
    return fail(ErrorCode::io, "no response from " + silent +
                                   ". If a member no longer exists, delete its znode below " + std::string(kRoot));
  }

  /// Fails with `busy` if clients are connected to an old ZooKeeper server directly instead of through a Quorate relay.
  Status check_clients() {
    const Clock::time_point begin = Clock::now();
    Status alone = look_for_clients();
    while (!alone && Clock::now() - begin < timeouts_.disconnect) {
      std::this_thread::sleep_for(kPollInterval);
      alone = look_for_clients();
    }
    return alone;
  }

  /// Commits the cutover by changing the command in the znode kRoot from "stop" to "take". Fails if a member has
  /// aborted the cutover meanwhile.
  [[nodiscard]] Status take() { return link_.replace(kRoot, "stop " + number_, "take " + number_); }
  /// Aborts the cutover. Opens a new connection, because the server used so far may be down.
  [[nodiscard]] Status resume(std::vector<std::string> servers) const {
    Result<EnsembleClient> link = EnsembleClient::open(servers, timeouts_.server_ms);
    return link ? link->put(kRoot, "go " + number_) : std::unexpected(link.error());
  }

 private:
  Status look_for_clients() {
    for (const std::string& server : servers_) {
      const std::size_t known = counts_[server] + (server == link_.server() ? 1 : 0);
      const Result<std::size_t> all = connections_of(server, timeouts_.server_ms);
      QUORATE_TRY(all);
      if (*all > known) {
        return fail(ErrorCode::busy, std::to_string(*all - known) + " clients are still connected to " + server +
                                         " directly: change their connect strings first");
      }
    }
    return {};
  }

  EnsembleClient& link_;
  const std::vector<std::string>& servers_;
  const CutoverTimeouts timeouts_;
  const std::string number_;
  std::map<std::string, std::size_t> counts_;  ///< for each old server, its connections from Quorate members
};

}  // namespace

Result<std::string> take_over(std::vector<std::string> servers, const CutoverTimeouts& timeouts) {
  Result<EnsembleClient> link = EnsembleClient::open(servers, timeouts.server_ms);
  QUORATE_TRY(link);
  const Result<std::vector<std::string>> members = link->children(kRoot);
  QUORATE_TRY(members);
  if (members->empty()) {
    return fail(ErrorCode::not_found,
                "no member follows this ensemble: run `quorate migrate zookeeper start` on each "
                "of them first");
  }
  Cutover cutover(*link, servers, timeouts);
  Status alone = fail(ErrorCode::busy, "");
  for (int i = 0; i < kCounts && !alone && alone.error().code == ErrorCode::busy; ++i) {
    QUORATE_TRY(cutover.order("count", "counted"));
    alone = cutover.check_clients();
  }
  QUORATE_TRY(alone);
  const Clock::time_point begin = Clock::now();
  Status stopped = cutover.order("stop", "stopped");
  if (stopped) {
    stopped = cutover.check_clients();  // no client other than this command may still be connected
  }
  if (!stopped) {
    QUORATE_TRY(cutover.resume(servers));
    return fail(stopped.error().code, stopped.error().text + ". Clients continue to use the old ensemble");
  }
  if (const Status taken = cutover.take(); !taken) {
    return fail(taken.error().code,
                taken.error().text + ": the members may have aborted the cutover. Check their output before you retry");
  }
  return "every member has the last transaction, " +
         std::to_string((Clock::now() - begin) / std::chrono::milliseconds(1)) +
         " ms after clients were paused. Start the members with `quorate serve` now, and stop the old servers";
}

}  // namespace quorate::zookeeper::migration
