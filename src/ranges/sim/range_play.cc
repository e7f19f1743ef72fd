#include "ranges/sim/range_play.h"

#include <algorithm>
#include <chrono>
#include <deque>
#include <optional>
#include <span>

#include "codec/json.h"
#include "ranges/sim/range_observer.h"

namespace quorate::play {
namespace {

using namespace ranges::simulated;  // NOLINT(google-build-using-namespace)

constexpr std::uint32_t kRangeServers = 5;
constexpr std::size_t kValueBytes = 200;
constexpr std::size_t kMaxWaitingKeys = 52;
constexpr Duration kPutRetry = std::chrono::milliseconds(200);

ranges::KeySpaceOptions small_ranges(const consensus::CoreFactory& cores, NodeId node) {
  return {.cores = cores,
          .address = "n" + std::to_string(node.value()) + ":1",
          .placement = {.range_max_bytes = 7 * kValueBytes, .merge_max_bytes = 0},
          .split_load = 0,
          .dead_after = std::chrono::seconds(10),
          .measure_after = std::chrono::milliseconds(500)};
}

bool is_letter(const std::string& key) { return key.size() == 1 && key[0] >= 'a' && key[0] <= 'z'; }

std::string describe_replica(const Server& server, const ranges::RangeStateMachine& state_machine) {
  const ranges::Descriptor& range = state_machine.state().descriptor;
  const consensus::CoreStatus status = *status_of(server, state_machine.range());
  const auto key_of = [](const ranges::Pair& pair) { return pair.key.view(); };
  return json::Object()
      .number("range", state_machine.range().value())
      .number("version", range.version)
      .text("start", range.start)
      .text("end", range.end)
      .text("role", consensus::name_of(status.role))
      .number("term", status.term.value())
      .text("keys", join(stored_pairs(state_machine), "", key_of))
      .done();
}

std::string describe_range_server(const Server* server) {
  std::vector<std::string> replicas;
  if (server->is_running()) {
    for (const ranges::RangeStateMachine* state_machine : state_machines_of(*server)) {
      if (!state_machine->state().is_uninitialized()) {
        replicas.push_back(describe_replica(*server, *state_machine));
      }
    }
  }
  return json::Object().flag("up", server->is_running()).add("replicas", json::list(replicas)).done();
}

}  // namespace

/// A client that puts keys one at a time. It looks up the key's range on any running server, and then sends the put to
/// that range's leader.
class RangePlay::Client {
 public:
  explicit Client(Cluster& cluster) : cluster_(cluster) {}

  [[nodiscard]] bool put(std::span<const std::string> keys) {
    if (!std::ranges::all_of(keys, is_letter) || waiting_.size() + keys.size() > kMaxWaitingKeys) {
      return false;
    }
    if (waiting_.empty()) {
      send_after({});
    }
    waiting_.insert(waiting_.end(), keys.begin(), keys.end());
    return true;
  }

  void on_server_ends(NodeId server) {
    if (is_requesting_ && server == server_) {
      send_after(kPutRetry);
    }
  }

  [[nodiscard]] std::string describe() const {
    return json::Object()
        .text("waiting", join(waiting_, ""))
        .text("done", done_)
        .number("server", server_.value())
        .done();
  }

 private:
  void send_after(Duration delay) {
    is_requesting_ = false;
    cluster_.schedule(delay, Callback<>::to<&Client::send>(this));
  }

  void send(std::uint64_t) {
    const std::vector<Server*> running = cluster_.servers(&Server::is_running);
    const std::optional<ranges::RangeView> view =
        running.empty() ? std::nullopt : key_space_of(*running.front()).locate(waiting_.front());
    if (!view || view->leader.is_none() || !cluster_.server(view->leader).is_running()) {
      send_after(kPutRetry);
      return;
    }
    server_ = view->leader;
    is_requesting_ = true;
    ranges::Put put;
    put.pairs.push_back({Buffer::copy_of(waiting_.front()), Buffer::adopt(std::string(kValueBytes, 'v')), 0});
    key_space_of(cluster_.server(server_))
        .submit({view->descriptor->id, view->descriptor->version, std::move(put)}, Instant::max(),
                ranges::ReplyCallback::to<&Client::on_reply>(this));
  }

  void on_reply(std::uint64_t, const ranges::Reply& reply) {
    if (reply.code != ranges::ReplyCode::done) {
      send_after(kPutRetry);
      return;
    }
    is_requesting_ = false;
    done_ = waiting_.front();
    waiting_.pop_front();
    if (!waiting_.empty()) {
      send_after({});
    }
  }

  Cluster& cluster_;
  std::deque<std::string> waiting_;  ///< keys still to be put; the first one is in flight
  std::string done_;                 ///< the last key that was acknowledged
  NodeId server_;                    ///< the target of the last request
  bool is_requesting_ = false;
};

RangePlay::RangePlay(const consensus::CoreFactory& cores)
    : ServicePlay(cores, kRangeServers), client_(std::make_unique<Client>(cluster_)) {
  cluster_.services.emplace_back([](Server& server, node::Node& node) {
    return std::make_unique<KeySpaceService>(node, small_ranges(node.options().cores, server.id()),
                                             ranges::TransactionOptions());
  });
  cluster_.start_all();
  cluster_.run_for(std::chrono::seconds(10));
}

RangePlay::~RangePlay() { cluster_.remove_servers(); }  // their requests refer to the client

std::string RangePlay::scene() {
  return json::Object()
      .add("servers", json::list(cluster_.servers(), describe_range_server))
      .add("client", client_->describe())
      .done();
}

bool RangePlay::do_action(const std::vector<std::string>& tokens) {
  return tokens[0] == "put" ? client_->put(std::span(tokens).subspan(1)) : crash_or_restart(tokens);
}

void RangePlay::on_server_ends(const Server& server) { client_->on_server_ends(server.id()); }

}  // namespace quorate::play
