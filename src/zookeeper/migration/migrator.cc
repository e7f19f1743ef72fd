#include "zookeeper/migration/migrator.h"

#include <chrono>
#include <utility>

#include "zookeeper/migration/ensemble_client.h"
#include "zookeeper/tree/path.h"

namespace quorate::zookeeper::migration {
namespace {

constexpr Duration kBetweenLeaders = std::chrono::milliseconds(300);
// How long to wait for responses to requests already relayed to an old server.
constexpr Duration kResponseTimeout = std::chrono::seconds(2);
// After the migration's "stop" command, how long to wait for the next command before giving up on the cutover.
constexpr Duration kCommandTimeout = std::chrono::seconds(10);
// How long ZooKeeper's leader may be silent; it normally pings twice per tickTime.
constexpr Duration kLeaderTimeout = std::chrono::seconds(20);
constexpr Duration kCheckInterval = std::chrono::milliseconds(5);

std::string data_of(const tree::Tree& tree, std::string_view path) {
  const tree::NodeIndex node = tree.nodes().find(path);
  return node == tree::kNoNode ? "" : std::string(tree.nodes().data(node).value_or(ByteView()));
}

/// Derives this member's observer id from its name. It cannot collide with a ZooKeeper server id, which is at most 255.
std::int64_t observer_id(std::string_view name) {
  return 1000 + static_cast<std::int64_t>(std::hash<std::string_view>()(name) % 1'000'000'000);
}

/// Checks that the ensemble's data can be imported, so that a problem is found before the cutover rather than after it.
Status check_movable(const files::ServerState& state) {
  if (data_of(state.tree, kRoot).starts_with("take ")) {
    return fail(ErrorCode::invalid, "the cutover of this ensemble has already happened. If it has not, delete " +
                                        std::string(kRoot) + " and all its children");
  }
  if (data_of(state.tree, tree::kConfigPath).contains("server.255=")) {
    return fail(ErrorCode::invalid, "the sessions of server.255 cannot be migrated: give it another id first");
  }
  return state.check_sessions();
}

/// Removes the migration's own znodes and session from the state.
void forget_cutover(files::ServerState& state, std::int64_t session) {
  state.sessions.erase(session);
  std::vector<tree::NodeIndex> nodes{state.tree.nodes().find(kRoot)};
  for (std::size_t i = 0; i < nodes.size(); ++i) {
    for (tree::NodeIndex child = state.tree.nodes().extra(nodes[i]).first_child; child != tree::kNoNode;
         child = state.tree.nodes().at(child).next) {
      nodes.push_back(child);
    }
  }
  for (; !nodes.empty(); nodes.pop_back()) {
    state.tree.erase(nodes.back(), {state.zxid, 0});
  }
  state.tree.finish();
}

}  // namespace

Migrator::Migrator(posix::EventLoop& loop, env::Transport& transport, MigratorOptions options)
    : loop_(loop),
      options_(std::move(options)),
      transport_(transport),
      relay_(transport, options_.servers),
      learner_(transport, observer_id(options_.name), *this),
      servers_(options_.servers) {}

Result<CutoverResult> Migrator::run() {
  watch_leader(0);  // first, or it would find the new connection silent
  connect(0);
  loop_.run();
  QUORATE_TRY(outcome_);
  return CutoverResult{std::make_unique<files::ServerState>(std::move(learner_.state())), stopped_};
}

void Migrator::end(Status outcome) {
  outcome_ = std::move(outcome);
  loop_.stop();
}

void Migrator::connect(std::uint64_t) {
  if (leaders_.empty()) {
    Result<EnsembleClient> link = EnsembleClient::open(servers_);
    const Result<std::optional<std::string>> config =
        link ? link->get(tree::kConfigPath) : std::unexpected(link.error());
    if (config) {
      leaders_ = quorum_addresses(config->value_or(""));
      if (leaders_.empty()) {
        end(fail(ErrorCode::invalid, link->server() +
                                         " is a standalone server, which cannot be followed: stop it, and import "
                                         "its dataDir"));
        return;
      }
    } else if (std::exchange(reason_, config.error().text) != config.error().text) {
      options_.say(reason_ + "; trying again");
    }
  }
  if (leaders_.empty()) {
    static_cast<void>(loop_.arm(loop_.now() + kBetweenLeaders, Callback<>::to<&Migrator::connect>(this)));
    return;
  }
  const std::string leader = std::move(leaders_.back());
  leaders_.pop_back();
  learner_.connect(leader);
}

/// Schedules the next connection attempt. Failures are normal: only the leader listens on its quorum port, so attempts
/// on the other servers fail at once.
void Migrator::on_ended(const std::string& reason) {
  if (is_stopped_ && command_.starts_with("stop ")) {
    options_.say("lost the connection to the old ensemble: " + reason);
  }
  static_cast<void>(loop_.arm(loop_.now() + kBetweenLeaders, Callback<>::to<&Migrator::connect>(this)));
}

void Migrator::on_synced() {
  const files::ServerState& state = learner_.state();
  options_.say("following the ensemble: " + std::to_string(state.tree.nodes().size()) + " nodes, " +
               std::to_string(state.sessions.size()) + " sessions");
  if (is_stopped_ && data_of(state.tree, kRoot).starts_with("take ")) {
    end(fail(ErrorCode::io,
             "the connection to the old ensemble was lost during the cutover. If the other "
             "members have their data, start them, and add this one with `quorate member add`"));
    return;
  }
  leaders_.clear();
  if (!is_listening_) {
    if (Status movable = check_movable(state); !movable) {
      end(std::move(movable));
      return;
    }
    if (Status ready = respond("following"); !ready) {
      end(std::move(ready));
      return;
    }
    if (Status listens = options_.listen.empty() ? Status() : transport_.listen(options_.listen, relay_); !listens) {
      end(std::move(listens));
      return;
    }
    is_listening_ = true;
  }
  poll_command();
}

void Migrator::on_transaction(const tree::Transaction& transaction) {
  poll_command();
  if (is_stopped_ && command_.starts_with("take ")) {
    learner_.leave();  // stop following here, so that all members end with the same tree
    forget_cutover(learner_.state(), transaction.session);
    end({});
  }
}

void Migrator::poll_command() {
  std::string order = data_of(learner_.state().tree, kRoot);
  if (order == command_) {
    return;
  }
  command_ = std::move(order);
  if (command_.starts_with("stop ")) {
    stopped_ = loop_.now();
    relay_.stop();
    static_cast<void>(loop_.arm(loop_.now(), Callback<>::to<&Migrator::wait_for_responses>(this)));
  } else if (!command_.starts_with("take ")) {
    is_stopped_ = false;
    relay_.resume();
    if (command_.starts_with("count ")) {
      static_cast<void>(respond("counted"));
    }
  }
}

void Migrator::wait_for_responses(std::uint64_t) {
  if (!command_.starts_with("stop ")) {
    return;
  }
  if (!relay_.is_quiet() && loop_.now() - stopped_ < kResponseTimeout) {
    static_cast<void>(loop_.arm(loop_.now() + kCheckInterval, Callback<>::to<&Migrator::wait_for_responses>(this)));
    return;
  }
  relay_.leave_servers();
  is_stopped_ = true;
  static_cast<void>(respond("stopped"));
  static_cast<void>(loop_.arm(stopped_ + kCommandTimeout, Callback<>::to<&Migrator::give_up>(this)));
}

void Migrator::give_up(std::uint64_t) {
  if (!command_.starts_with("stop ") || loop_.now() - stopped_ < kCommandTimeout) {
    return;
  }
  const std::string go = "go " + command_.substr(command_.find(' ') + 1);
  Result<EnsembleClient> link = EnsembleClient::open(servers_);
  const Status said = link ? link->replace(kRoot, command_, go) : std::unexpected(link.error());
  // Retry on failure, except on `busy`, which means that another command has already replaced "stop" in the znode.
  if (!said && said.error().code != ErrorCode::busy) {
    static_cast<void>(loop_.arm(loop_.now() + kBetweenLeaders, Callback<>::to<&Migrator::give_up>(this)));
  }
}

void Migrator::watch_leader(std::uint64_t) {
  if (learner_.is_connected() && std::exchange(heard_, learner_.received()) == learner_.received()) {
    learner_.leave();
    on_ended("the leader is not responding");
  }
  static_cast<void>(loop_.arm(loop_.now() + kLeaderTimeout, Callback<>::to<&Migrator::watch_leader>(this)));
}

/// Writes this member's response to the current command, in the form "WORD N MEMBERS SERVER=CONNECTIONS ...".
Status Migrator::respond(std::string_view word) {
  const std::size_t space = command_.find(' ');
  std::string text = std::string(word) + " " + (space == std::string::npos ? "0" : command_.substr(space + 1)) + " " +
                     std::to_string(options_.members);
  for (const auto& [server, count] : relay_.connections()) {
    text += " " + server + "=" + std::to_string(count);
  }
  Result<EnsembleClient> link = EnsembleClient::open(servers_);
  QUORATE_TRY(link);
  if (const Result<std::optional<std::string>> root = link->get(kRoot); root && !*root) {
    QUORATE_TRY(link->put(kRoot, "go 0"));
  }
  return link->put(std::string(kRoot) + "/" + options_.name, text);
}

}  // namespace quorate::zookeeper::migration
