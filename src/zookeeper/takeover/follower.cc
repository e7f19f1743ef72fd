#include "zookeeper/takeover/follower.h"

#include <charconv>
#include <chrono>
#include <utility>

#include "zookeeper/takeover/ensemble_link.h"
#include "zookeeper/tree/path.h"

namespace quorate::zookeeper_move {
namespace {

constexpr Duration kBetweenLeaders = std::chrono::milliseconds(300);
constexpr Duration kAnswerTimeout = std::chrono::seconds(2);   // for requests already sent to an old server
constexpr Duration kOrderTimeout = std::chrono::seconds(10);   // for the order that follows "stop"
constexpr Duration kLeaderTimeout = std::chrono::seconds(20);  // the leader sends a ping twice in each tick
constexpr Duration kLookInterval = std::chrono::milliseconds(5);

std::string data_of(const znode::Tree& tree, std::string_view path) {
  const znode::NodeIndex node = tree.nodes().find(path);
  return node == znode::kNoNode ? "" : std::string(tree.nodes().data(node).value_or(ByteView()));
}

/// An id that no server of an ensemble has, because their ids are at most 255.
std::int64_t observer_id(std::string_view name) {
  return 1000 + static_cast<std::int64_t>(std::hash<std::string_view>()(name) % 1'000'000'000);
}

/// Refuses now what the import would refuse after the takeover.
Status check_movable(const zookeeper_data::ServerState& state) {
  if (data_of(state.tree, kRoot).starts_with("take ")) {
    return fail(ErrorCode::invalid, "the takeover of this ensemble has happened already. If it has not, delete " +
                                        std::string(kRoot) + " and all below it");
  }
  if (data_of(state.tree, znode::kConfigPath).contains("server.255=")) {
    return fail(ErrorCode::invalid, "the sessions of server.255 cannot be taken over: give it another number first");
  }
  return state.check_sessions();
}

/// Removes the takeover's own nodes and session from the state.
void forget_takeover(zookeeper_data::ServerState& state, std::int64_t session) {
  state.sessions.erase(session);
  std::vector<znode::NodeIndex> nodes{state.tree.nodes().find(kRoot)};
  for (std::size_t i = 0; i < nodes.size(); ++i) {
    for (znode::NodeIndex child = state.tree.nodes().extra(nodes[i]).first_child; child != znode::kNoNode;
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

Follower::Follower(env_posix::EventLoop& loop, env::Transport& transport, FollowerOptions options)
    : loop_(loop),
      options_(std::move(options)),
      transport_(transport),
      relay_(transport, options_.servers),
      learner_(transport, observer_id(options_.name), *this),
      servers_(options_.servers) {}

Result<TakenOver> Follower::run() {
  connect(0);
  watch_leader(0);
  loop_.run();
  QUORATE_TRY(outcome_);
  return TakenOver{std::make_unique<zookeeper_data::ServerState>(std::move(learner_.state())), stopped_};
}

void Follower::end(Status outcome) {
  outcome_ = std::move(outcome);
  loop_.stop();
}

void Follower::connect(std::uint64_t) {
  if (leaders_.empty()) {
    Result<EnsembleLink> link = EnsembleLink::open(servers_);
    const Result<std::optional<std::string>> config =
        link ? link->get(znode::kConfigPath) : std::unexpected(link.error());
    if (config) {
      leaders_ = quorum_addresses(config->value_or(""));
      if (leaders_.empty()) {
        end(fail(ErrorCode::invalid, link->server() + " is a server alone, which nobody can follow: stop it, and name "
                                                      "its dataDir"));
        return;
      }
    } else if (std::exchange(why_, config.error().text) != config.error().text) {
      options_.say(why_ + "; trying again");
    }
  }
  if (leaders_.empty()) {
    static_cast<void>(loop_.arm(loop_.now() + kBetweenLeaders, Callback<>::to<&Follower::connect>(this)));
    return;
  }
  const std::string leader = std::move(leaders_.back());
  leaders_.pop_back();
  learner_.connect(leader);
}

/// Only the leader listens at its quorum port. So most connection attempts end at once.
void Follower::on_ended(const std::string& why) {
  if (is_stopped_ && order_.starts_with("stop ")) {
    options_.say("lost the old ensemble: " + why);
  }
  static_cast<void>(loop_.arm(loop_.now() + kBetweenLeaders, Callback<>::to<&Follower::connect>(this)));
}

void Follower::on_synced() {
  const zookeeper_data::ServerState& state = learner_.state();
  options_.say("following the ensemble: " + std::to_string(state.tree.nodes().size()) + " nodes, " +
               std::to_string(state.sessions.size()) + " sessions");
  if (is_stopped_ && data_of(state.tree, kRoot).starts_with("take ")) {
    end(fail(ErrorCode::io,
             "the connection to the old ensemble was lost at the moment of the takeover. If the other "
             "members have their data, start them, and add this one with `quorate member add`"));
    return;
  }
  leaders_.clear();
  if (!is_listening_) {
    if (Status movable = check_movable(state); !movable) {
      end(std::move(movable));
      return;
    }
    if (Status ready = answer("following"); !ready) {
      end(std::move(ready));
      return;
    }
    if (Status listens = options_.listen.empty() ? Status() : transport_.listen(options_.listen, relay_); !listens) {
      end(std::move(listens));
      return;
    }
    is_listening_ = true;
  }
  look();
}

void Follower::on_transaction(const znode::Transaction& transaction) {
  look();
  if (is_stopped_ && order_.starts_with("take ")) {
    learner_.leave();  // later transactions may differ between the members
    forget_takeover(learner_.state(), transaction.session);
    end({});
  }
}

void Follower::look() {
  std::string order = data_of(learner_.state().tree, kRoot);
  if (order == order_) {
    return;
  }
  order_ = std::move(order);
  if (order_.starts_with("stop ")) {
    stopped_ = loop_.now();
    relay_.stop();
    static_cast<void>(loop_.arm(loop_.now(), Callback<>::to<&Follower::wait_for_answers>(this)));
  } else if (!order_.starts_with("take ")) {
    is_stopped_ = false;
    relay_.go_on();
    if (order_.starts_with("count ")) {
      static_cast<void>(answer("counted"));
    }
  }
}

void Follower::wait_for_answers(std::uint64_t) {
  if (!order_.starts_with("stop ")) {
    return;
  }
  if (!relay_.is_quiet() && loop_.now() - stopped_ < kAnswerTimeout) {
    static_cast<void>(loop_.arm(loop_.now() + kLookInterval, Callback<>::to<&Follower::wait_for_answers>(this)));
    return;
  }
  relay_.leave_servers();
  is_stopped_ = true;
  static_cast<void>(answer("stopped"));
  static_cast<void>(loop_.arm(stopped_ + kOrderTimeout, Callback<>::to<&Follower::give_up>(this)));
}

void Follower::give_up(std::uint64_t) {
  if (!order_.starts_with("stop ") || loop_.now() - stopped_ < kOrderTimeout) {
    return;
  }
  const std::string go = "go " + order_.substr(order_.find(' ') + 1);
  Result<EnsembleLink> link = EnsembleLink::open(servers_);
  const Status said = link ? link->replace(kRoot, order_, go) : std::unexpected(link.error());
  if (!said && said.error().code != ErrorCode::busy) {  // `busy` means that another order is coming
    static_cast<void>(loop_.arm(loop_.now() + kBetweenLeaders, Callback<>::to<&Follower::give_up>(this)));
  }
}

void Follower::watch_leader(std::uint64_t) {
  if (learner_.is_connected() && std::exchange(heard_, learner_.received()) == learner_.received()) {
    learner_.leave();
    on_ended("the leader is silent");
  }
  static_cast<void>(loop_.arm(loop_.now() + kLeaderTimeout, Callback<>::to<&Follower::watch_leader>(this)));
}

/// "WORD N MEMBERS SERVER=CONNECTIONS ..."
Status Follower::answer(std::string_view word) {
  const std::size_t space = order_.find(' ');
  std::string text = std::string(word) + " " + (space == std::string::npos ? "0" : order_.substr(space + 1)) + " " +
                     std::to_string(options_.members);
  for (const auto& [server, count] : relay_.connections()) {
    text += " " + server + "=" + std::to_string(count);
  }
  Result<EnsembleLink> link = EnsembleLink::open(servers_);
  QUORATE_TRY(link);
  if (const Result<std::optional<std::string>> root = link->get(kRoot); root && !*root) {
    QUORATE_TRY(link->put(kRoot, "go 0"));
  }
  return link->put(std::string(kRoot) + "/" + options_.name, text);
}

}  // namespace quorate::zookeeper_move
