#include "zookeeper/sim/lock_client.h"

#include <algorithm>
#include <array>
#include <chrono>
#include <utility>

#include "codec/json.h"
#include "zookeeper/sim/requests.h"
#include "zookeeper/sim/tree_service.h"
#include "zookeeper/tree/jute.h"

namespace quorate::play {
namespace {

constexpr std::int32_t kSessionTimeoutMs = 4000;
constexpr Duration kPingInterval = std::chrono::milliseconds(500);
constexpr Duration kClientDelay = std::chrono::microseconds(500);

}  // namespace

LockClient::LockClient(sim::Cluster& cluster, std::uint32_t number)
    : cluster_(cluster), number_(number), server_(number) {
  keep_connected(0);
}

bool LockClient::act(std::string_view verb) {
  if (verb == "kill" && state_ != State::dead) {
    state_ = State::dead;
    is_connected_ = false;
    if (connection_ != nullptr) {
      std::exchange(connection_, nullptr)->close();
    }
  } else if (verb == "lock" && state_ == State::idle) {
    state_ = State::asks;
  } else if (verb == "unlock" && state_ == State::holds) {
    state_ = State::releases;
  } else {
    return false;
  }
  look_at_lock();
  return true;
}

std::string LockClient::describe() const {
  static constexpr std::array kStates = {"idle", "asks", "waits", "holds", "releases", "dead"};
  return json::Object()
      .text("name", name())
      .text("state", kStates[std::to_underlying(state_)])
      .number("server", is_connected_ ? server_ : 0)
      .done();
}

// ---- the session ------------------------------------------------------------------------------------------

void LockClient::keep_connected(std::uint64_t) {
  if (state_ == State::dead) {
    return;
  }
  cluster_.schedule(kPingInterval, Callback<>::to<&LockClient::keep_connected>(this));
  if (connection_ != nullptr) {
    send_request(zookeeper::tree::Operation::ping, {});
  } else if (const sim::Server& host = cluster_.server(server_); host.is_member()) {
    connection_ = &sim::tree_of(host).connect({zxid_, kSessionTimeoutMs, session_.id, session_.password},
                                              {{"ip", "10.0.0.1"}}, *this);
  } else {
    on_closed(zookeeper::DisconnectReason::unavailable);
  }
}

void LockClient::on_connected(const zookeeper::ZnodeSession& session) {
  is_connected_ = true;
  if (std::exchange(session_, session).id == 0) {
    announce();
  }
  look_at_lock();
}

void LockClient::announce() {
  for (const char* folder : {"/locks", "/config", "/services", "/services/payment"}) {
    send_request(zookeeper::tree::Operation::create, sim::create_body(folder, sim::kPersistent));
  }
  send_request(zookeeper::tree::Operation::create, sim::create_body(kConfigPath, sim::kPersistent, "pg://db1"));
  send_request(zookeeper::tree::Operation::create,
               sim::create_body(own_path(), sim::kEphemeral, "host" + name() + ":80"));
}

void LockClient::on_server_ends(std::uint32_t server) {
  if (server == server_) {
    on_closed(zookeeper::DisconnectReason::unavailable);
  }
}

void LockClient::on_closed(zookeeper::DisconnectReason reason) {
  connection_ = nullptr;
  is_connected_ = is_looking_ = false;
  server_ = server_ % kLockServers + 1;
  if (reason == zookeeper::DisconnectReason::session_expired) {
    session_ = {};
    state_ = State::idle;
  }
}

void LockClient::send_request(zookeeper::tree::Operation operation, std::string body, Purpose purpose) {
  if (is_connected_) {
    connection_->touch();
    connection_->submit(std::to_underlying(purpose), std::to_underlying(operation), Buffer::adopt(std::move(body)));
  }
}

// ---- the lock ---------------------------------------------------------------------------------------------

void LockClient::look_at_lock() { cluster_.schedule(kClientDelay, Callback<>::to<&LockClient::send_look>(this)); }

void LockClient::send_look(std::uint64_t) {
  if (is_connected_ && state_ != State::idle && !std::exchange(is_looking_, true)) {
    send_request(zookeeper::tree::Operation::get_data, sim::path_body(kLockPath, true), Purpose::look);
  }
}

void LockClient::on_response(const zookeeper::ZnodeResponse& response) {
  zxid_ = std::max(zxid_, response.zxid);
  if (response.xid != std::to_underlying(Purpose::look)) {
    return;
  }
  is_looking_ = false;
  const bool is_taken = response.error == zookeeper::tree::ErrorCode::ok;
  const bool is_own = is_taken && zookeeper::tree::JuteReader(response.body.view()).string() == name();
  if (state_ == State::releases && is_own) {
    send_request(zookeeper::tree::Operation::erase, sim::delete_body(kLockPath));
  } else if (state_ == State::releases) {
    state_ = State::idle;
  } else if (is_taken) {
    state_ = is_own ? State::holds : State::waits;
  } else {
    state_ = State::asks;
    send_request(zookeeper::tree::Operation::create, sim::create_body(kLockPath, sim::kEphemeral, name()));
    look_at_lock();
  }
}

}  // namespace quorate::play
