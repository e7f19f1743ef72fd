#include "zookeeper/sim/model_client.h"

#include <array>
#include <vector>

#include "zookeeper/sim/requests.h"
#include "zookeeper/sim/tree_service.h"
#include "zookeeper/tree/acl.h"

namespace quorate::sim {
namespace {

using ZnodeOperation = zookeeper::tree::Operation;

constexpr std::array kModelPaths = {"/m", "/m/a", "/m/b", "/m/a/x", "/m/a/y"};
constexpr std::int32_t kModelSessionTimeoutMs = 600;

bool is_about_watches(ZnodeOperation operation) {
  using enum ZnodeOperation;
  return operation == add_watch || operation == check_watches || operation == remove_watches;
}

std::string body_of_step(const TreeModel::Step& step) {
  using enum ZnodeOperation;
  constexpr std::int32_t kPersistentWatcherType = 4;
  // The client's address matches only the first entry.
  const std::string acl =
      zookeeper::tree::encode_acl({{step.permissions, {"ip", "10.0.0.0/24"}}, {31, {"ip", "10.0.1.0/24"}}});
  zookeeper::tree::JuteWriter out;
  out.string(step.path);
  switch (step.operation) {
    case create2:
    case create_container:
    case create_ttl:
    case create_if_not_exists:
      out.buffer(step.data);
      out.encoded(acl);
      out.int32(std::to_underlying(step.mode));
      if (step.operation == create_ttl) {
        out.int64(TreeModel::kTtl.count());
      }
      break;
    case set_data: return set_body(step.path, step.data, step.version);
    case set_acl: out.encoded(acl); [[fallthrough]];
    case erase:
    case try_erase:
    case check: out.int32(step.version); break;
    case erase_recursive: out.count(kModelPaths.size()); break;
    case get_data:
    case get_children: out.boolean(false); break;
    case add_watch: out.int32(0); break;
    case check_watches:
    case remove_watches: out.int32(kPersistentWatcherType); break;
    case close_session: return {};
    default: break;
  }
  return out.take();
}

std::string body_of_request(const TreeModel::Request& request) {
  std::vector<std::pair<ZnodeOperation, std::string>> parts;
  for (const TreeModel::Step& step : request.steps) {
    parts.emplace_back(step.operation, body_of_step(step));
  }
  return parts.front().first == request.operation ? parts.front().second : multi_body(parts);
}

}  // namespace

void ZnodeModelClient::act(std::uint64_t) {
  if (is_stopped_) {
    return;
  }
  if (connection_ == nullptr) {
    if (const Server* const server = cluster_.any_server(random_)) {
      node_ = server->number();
      is_connected_ = false;
      waiting_since_ = cluster_.now();
      connection_ = &tree_of(*server).connect({0, kModelSessionTimeoutMs, session_.id, session_.password},
                                              {{"ip", "10.0.0.1"}}, *this);
    }
  } else if (is_connected_ && !pending_) {
    pending_ = draw_request();
    waiting_since_ = cluster_.now();
    connection_->touch();
    connection_->submit(0, std::to_underlying(pending_->operation), Buffer::adopt(body_of_request(*pending_)));
  } else if (cluster_.now() - waiting_since_ > std::chrono::milliseconds(kModelSessionTimeoutMs / 2)) {
    disconnect();
  }
  cluster_.schedule(std::chrono::milliseconds(random_.between(1, 30)), Callback<>::to<&ZnodeModelClient::act>(this));
}

void ZnodeModelClient::disconnect() {
  if (connection_ != nullptr) {
    std::exchange(connection_, nullptr)->close();
  }
}

void ZnodeModelClient::stop() {
  is_stopped_ = true;
  disconnect();
}

TreeModel::Request ZnodeModelClient::draw_request() {
  using enum ZnodeOperation;
  static constexpr std::array kWrites = {create2, create2,   create_if_not_exists, create_container, create_ttl,
                                         erase,   try_erase, erase_recursive,      set_data};
  static constexpr std::array kOthers = {
      multi,         multi,     multi_read,    multi_read,     set_acl,
      get_acl,       add_watch, check_watches, remove_watches, get_all_children_number,
      get_ephemerals};
  const auto one_of = [this](const auto& all) { return all[random_.between(0, all.size() - 1)]; };
  TreeModel::Request request{.sent = cluster_.now()};
  if (random_.chance(1, 80)) {
    request.operation = close_session;
  } else if (random_.chance(2, 5)) {
    request.operation = one_of(kWrites);
  } else {
    request.operation = one_of(kOthers);
  }
  if (request.operation != multi && request.operation != multi_read) {
    request.steps.push_back(draw_step(request.operation));
    return request;
  }
  for (std::uint64_t left = random_.between(2, 4); left > 0; --left) {
    const bool is_rare = random_.chance(1, 4);
    if (request.operation == multi) {
      request.steps.push_back(draw_step(is_rare ? check : one_of(kWrites)));
    } else {
      request.steps.push_back(draw_step(is_rare ? get_children : get_data));
    }
  }
  return request;
}

TreeModel::Step ZnodeModelClient::draw_step(ZnodeOperation operation) {
  using enum zookeeper::tree::CreateMode;
  TreeModel::Step step{.operation = operation, .path = kModelPaths[random_.between(0, kModelPaths.size() - 1)]};
  step.data = std::to_string(random_.between(0, 999));
  step.version = random_.chance(2, 3) ? -1 : static_cast<std::int32_t>(random_.between(0, 1));
  if (operation == ZnodeOperation::create_container) {
    step.mode = container;
  } else if (operation == ZnodeOperation::create_ttl) {
    step.mode = persistent_with_ttl;
  } else if (random_.chance(1, 4)) {
    step.mode = ephemeral;
  } else {
    step.mode = persistent;
  }
  step.permissions = std::to_underlying(zookeeper::tree::Permission::all);
  if (random_.chance(1, 4)) {
    step.permissions -= 1U << random_.between(0, 3);  // any permission except admin
  }
  return step;
}

void ZnodeModelClient::allow_expiry() {
  const auto [lowest_ms, highest_ms] = cluster_.clock_offsets();
  model_.allow_expiry(cluster_.now() + std::chrono::milliseconds(highest_ms - lowest_ms));
}

void ZnodeModelClient::settle_lost_request() {
  allow_expiry();
  const std::optional<TreeModel::Request> lost = std::exchange(pending_, std::nullopt);
  if (lost && zookeeper::tree::is_write(std::to_underlying(lost->operation))) {
    model_.on_lost(*lost);
    allow_expiry();
  }
}

void ZnodeModelClient::on_connected(const zookeeper::ZnodeSession& session) {
  cluster_.check(has_closed_session_ ? "ZK-11: a closed session was resumed" : "");
  is_connected_ = true;
  session_ = session;
  watched_.clear();
  settle_lost_request();
}

void ZnodeModelClient::on_closed(zookeeper::DisconnectReason reason) {
  connection_ = nullptr;
  // Only a rejected connect proves that the session has ended. An open connection is closed as soon as the leader has
  // decided to expire the session, and that entry may never be committed.
  if (reason == zookeeper::DisconnectReason::session_expired && !is_connected_) {
    settle_lost_request();
    model_.on_session_ended();
    session_ = {};
    has_closed_session_ = false;
  }
}

void ZnodeModelClient::on_response(const zookeeper::ZnodeResponse& response) {
  const TreeModel::Request request = *std::exchange(pending_, std::nullopt);
  ++cluster_.result().trace_points["sim.znode_model_response"];
  allow_expiry();
  if (request.operation == ZnodeOperation::close_session) {
    has_closed_session_ = true;
  } else if (is_about_watches(request.operation)) {
    check_watch_response(request.steps.front(), response.error);
  } else if (const std::string wrong = model_.on_response(request, response.error, response.body.view());
             !wrong.empty()) {
    cluster_.fail("ZK-11: " + wrong);
  }
}

void ZnodeModelClient::check_watch_response(const TreeModel::Step& step, zookeeper::tree::ErrorCode error) {
  if (step.operation == ZnodeOperation::add_watch) {
    watched_.insert(step.path);
  }
  if (error !=
      (watched_.contains(step.path) ? zookeeper::tree::ErrorCode::ok : zookeeper::tree::ErrorCode::no_watcher)) {
    cluster_.fail("ZK-3: the server and its client disagree about the watch on " + step.path);
  }
  if (step.operation == ZnodeOperation::remove_watches) {
    watched_.erase(step.path);
  }
}

void ZnodeModelClient::on_event(const zookeeper::ZnodeEvent& event) {
  if (const std::string path(event.path); !watched_.contains(path)) {
    cluster_.fail("ZK-3: an event for " + path + ", whose watch was removed or never set");
  }
}

}  // namespace quorate::sim
