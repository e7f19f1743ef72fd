#include "zookeeper/sim/client.h"

#include <algorithm>
#include <array>
#include <iterator>
#include <utility>

#include "zookeeper/sim/requests.h"
#include "zookeeper/sim/tree_service.h"
#include "zookeeper/tree/jute.h"

namespace quorate::sim {
namespace {

constexpr std::string_view kLock = "/lock";
constexpr std::string_view kQueue = "/queue";
constexpr std::string_view kPairs = "/pairs";
constexpr std::string_view kGuarded = "/guarded";  ///< a znode whose ACL lets no client write
constexpr std::string_view kLimited = "/limited";  ///< a znode with a quota
constexpr std::string_view kQuota = "/zookeeper/quota/limited";

/// A multi that creates two ephemeral nodes.
std::string pair_body(const std::string& path) {
  return multi_body(std::array{std::pair(zookeeper::tree::Operation::create, create_body(path + "a", kEphemeral)),
                               std::pair(zookeeper::tree::Operation::create, create_body(path + "b", kEphemeral))});
}

}  // namespace

ZnodeTestClient::ZnodeTestClient(Dependencies deps, std::uint32_t number, Random random)
    : deps_(std::move(deps)),
      number_(number),
      random_(random),
      timeout_(static_cast<std::int64_t>(random_.between(250, 1200))) {}

// ---- connections ----------------------------------------------------------------------------------------------

void ZnodeTestClient::wait(Duration time) {
  deps_.cluster.schedule(time, Callback<>::to<&ZnodeTestClient::act>(this, ++generation_));
}

void ZnodeTestClient::act(std::uint64_t generation) {
  if (generation != generation_ || is_stopped_) {
    return;
  }
  if (is_connected_ && std::exchange(is_slow_, !is_calm_ && random_.chance(1, 15)) && !is_slow_) {
    connection_->resume();
  }
  if (connection_ == nullptr) {
    connect();
  } else if (!is_heard() || is_deaf_) {
    disconnect();
  } else if (is_connected_) {
    do_something();
    is_deaf_ = random_.chance(1, 100);
  }
  // Sometimes the client's process pauses, perhaps until its session has expired.
  wait(std::chrono::microseconds(!is_calm_ && random_.chance(1, 40) ? random_.between(200'000, 2'500'000)
                                                                    : random_.between(100, 60'000)));
}

void ZnodeTestClient::connect() {
  const Server& server = *deps_.cluster.any(random_);
  if (!server.is_member()) {
    return;
  }
  node_ = server.number();
  is_deaf_ = is_slow_ = false;
  event_zxid_ = 0;
  heard_ = now();
  connection_ = &tree_of(server).connect({.last_zxid_seen = zxid_,
                                          .timeout_ms = static_cast<std::int32_t>(timeout_.count()),
                                          .session = session_.is_read_only ? 0 : session_.id,
                                          .password = session_.password,
                                          .may_be_read_only = !is_calm_ && random_.chance(1, 2)},
                                         {{"ip", "10.0.0.1"}}, *this);
}

void ZnodeTestClient::disconnect() {
  if (connection_ != nullptr) {
    std::exchange(connection_, nullptr)->close();
  }
  is_connected_ = false;
}

void ZnodeTestClient::calm_down() {
  is_calm_ = true;
  wait(Duration());
}

void ZnodeTestClient::stop() {
  is_stopped_ = true;
  disconnect();
}

void ZnodeTestClient::on_process_ended(std::uint32_t node) {
  if (node_ == node) {
    connection_ = nullptr;
    is_connected_ = false;
  }
}

void ZnodeTestClient::on_closed(zookeeper::DisconnectReason reason) {
  connection_ = nullptr;
  is_connected_ = false;
  if (reason == zookeeper::DisconnectReason::refused || reason == zookeeper::DisconnectReason::session_closed) {
    fail("ZK-1", "a connection was closed without a reason");
  }
  if (reason == zookeeper::DisconnectReason::session_expired) {
    if (now() - last_heard_ <= timeout_ * 2 / 3) {
      fail("ZK-5", "its session has ended although a server answered it a moment ago");
    }
    session_ = {};
    watcher_.forget();
    has_lock_ = false;
    ++sessions_lost_;
  }
}

void ZnodeTestClient::on_connected(const zookeeper::ZnodeSession& session) {
  is_connected_ = true;
  heard_ = now();
  is_read_only_ = session.is_read_only;
  last_heard_ = is_read_only_ ? last_heard_ : now();
  if (!is_read_only_ || session_.id == 0) {
    session_ = session;
  }
  requested_.clear();
  send_request(Purpose::other, zookeeper::tree::Operation::set_watches2, watcher_.reconnect(zxid_));
  knows_own_node_ = knows_lock_ = false;
  if (is_read_only_) {
    return;
  }
  send_request(Purpose::own_node, zookeeper::tree::Operation::get_data, path_body(own_path(), false));
  send_request(Purpose::lock_owner, zookeeper::tree::Operation::exists, path_body(kLock, false));
}

// ---- requests -------------------------------------------------------------------------------------------------

void ZnodeTestClient::send_request(Purpose what, zookeeper::tree::Operation operation, std::string body) {
  requested_.push_back({what, deps_.history.newest_zxid});
  sent_ = now();
  connection_->touch();
  connection_->submit(0, std::to_underlying(operation), Buffer::adopt(std::move(body)));
}

void ZnodeTestClient::do_something() {
  if (now() - sent_ > timeout_ / 3) {
    send_request(Purpose::other, zookeeper::tree::Operation::ping, {});
  }
  if (is_read_only_) {
    auto [operation, body] = watcher_.next_request(random_, true);
    send_request(Purpose::watched, operation, std::move(body));
    return;
  }
  if (has_lock_ && !is_calm_ && random_.chance(9, 10)) {
    return;  // a lock holder mostly does other work, and only sends pings
  }
  for (std::uint64_t left = random_.between(0, 4); left > 0 && is_connected_; --left) {
    switch (random_.between(0, 16)) {
      case 0:
      case 1:
      case 2:
      case 3: {
        auto [operation, body] = watcher_.next_request(random_, false);
        send_request(Purpose::watched, operation, std::move(body));
        break;
      }
      case 4: send_request(Purpose::sync, zookeeper::tree::Operation::sync, path_body("/")); break;
      case 5:
      case 6:
        if (!knows_lock_) {
          break;
        }
        if (has_lock_) {
          has_lock_ = false;
          send_request(Purpose::unlock, zookeeper::tree::Operation::erase, delete_body(kLock));
        } else {
          send_request(Purpose::lock, zookeeper::tree::Operation::create, create_body(kLock, kEphemeral));
        }
        break;
      case 7:
        send_request(Purpose::number, zookeeper::tree::Operation::create,
                     create_body(std::string(kQueue) + "/n-", kEphemeralSequential));
        break;
      case 8:
        send_request(Purpose::pair, zookeeper::tree::Operation::multi,
                     pair_body(std::string(kPairs) + "/" + std::to_string(session_.id)));
        break;
      case 9: send_request(Purpose::pairs, zookeeper::tree::Operation::get_children, path_body(kPairs, false)); break;
      case 10:
        if (knows_own_node_) {
          send_request(Purpose::get_own, zookeeper::tree::Operation::get_data, path_body(own_path(), false));
        }
        break;
      case 11: write_by_flags(); break;
      default:
        if (knows_own_node_) {
          ++submitted_;
          send_request(Purpose::set_own, zookeeper::tree::Operation::set_data,
                       set_body(own_path(), std::to_string(submitted_), submitted_ - 1));
        }
        break;
    }
  }
}

void ZnodeTestClient::write_by_flags() {
  const std::string child = std::string(kLimited) + "/" + std::to_string(random_.between(1, 4));
  switch (random_.between(0, 3)) {
    case 0:
      send_request(Purpose::other, zookeeper::tree::Operation::create_ttl,
                   create_ttl_body(child, std::chrono::seconds(1)));
      break;
    case 1: send_request(Purpose::other, zookeeper::tree::Operation::create, create_body(child, kPersistent)); break;
    case 2: send_request(Purpose::other, zookeeper::tree::Operation::erase, delete_body(child)); break;
    default: send_request(Purpose::guarded, zookeeper::tree::Operation::set_data, set_body(kGuarded, "x", -1)); break;
  }
}

void ZnodeTestClient::make_flags_matter() {
  send_request(Purpose::other, zookeeper::tree::Operation::create,
               create_body(kGuarded, kPersistent, "0", {"ip", "10.0.0.9"}));
  send_request(Purpose::other, zookeeper::tree::Operation::create, create_body(kLimited, kPersistent));
  send_request(Purpose::other, zookeeper::tree::Operation::create, create_body(kQuota, kPersistent));
  send_request(Purpose::other, zookeeper::tree::Operation::create,
               create_body(std::string(kQuota) + "/zookeeper_limits", kPersistent, "countHardLimit=3"));
}

void ZnodeTestClient::on_response(const zookeeper::ZnodeResponse& response) {
  if (is_deaf_) {
    return;
  }
  heard_ = now();
  last_heard_ = is_read_only_ ? last_heard_ : now();
  check_zxid(response.zxid);
  zxid_ = response.zxid;
  if (requested_.empty()) {
    fail("ZK-1", "an answer without a request");
    return;
  }
  const auto [what, newest_zxid] = requested_.front();
  requested_.pop_front();
  ++completed_;
  read_only_ += is_read_only_ ? 1 : 0;
  deps_.history.newest_zxid = std::max(deps_.history.newest_zxid, response.zxid);
  const bool is_ok = response.error == zookeeper::tree::ErrorCode::ok;
  switch (what) {
    case Purpose::own_node: on_own_node(response); break;
    case Purpose::create_own:
      if (!is_ok) {
        fail("ZK-1", "its node exists already, although the client had not seen it");
      }
      has_own_node_ = knows_own_node_ = true;
      break;
    case Purpose::set_own: {
      zookeeper::tree::JuteReader in(response.body.view());
      ++written_;
      if (!is_ok || zookeeper::tree::Stat::read(in).version != written_) {
        fail("ZK-1", "write " + std::to_string(written_) + " was not executed behind the one before it: error " +
                         std::to_string(std::to_underlying(response.error)));
      }
      ++acknowledged_;
      break;
    }
    case Purpose::get_own: {
      zookeeper::tree::JuteReader in(response.body.view());
      if (const std::string data(in.string()); !is_ok || data != std::to_string(written_)) {
        fail("ZK-1", "it read " + data + " behind write " + std::to_string(written_));
      }
      break;
    }
    case Purpose::sync:
      if (response.zxid < newest_zxid) {
        fail("ZK-7", "its sync ended at zxid " + std::to_string(response.zxid) + ", but a client had seen " +
                         std::to_string(newest_zxid) + " before it began");
      }
      break;
    case Purpose::number: on_number(response); break;
    case Purpose::pairs: on_pairs(response); break;
    case Purpose::watched: check_watches(watcher_.on_response(response)); break;
    case Purpose::lock:
      if (is_ok) {
        take_lock();
      }
      break;
    case Purpose::lock_owner: on_lock_owner(response); break;
    case Purpose::guarded:
      if (response.error == zookeeper::tree::ErrorCode::no_node) {
        make_flags_matter();
      }
      break;
    case Purpose::unlock:
    case Purpose::pair:
    case Purpose::other: break;
  }
}

/// Checks this client's own znode after a reconnection. Any prefix of its pending writes may have been applied.
void ZnodeTestClient::on_own_node(const zookeeper::ZnodeResponse& response) {
  if (response.error == zookeeper::tree::ErrorCode::no_node) {
    if (has_own_node_) {
      fail("ZK-1", "its node is lost");
    }
    send_request(Purpose::create_own, zookeeper::tree::Operation::create, create_body(own_path(), kPersistent));
    return;
  }
  zookeeper::tree::JuteReader in(response.body.view());
  const std::string data(in.string());
  const std::int32_t version = zookeeper::tree::Stat::read(in).version;
  if (version < written_ || version > submitted_ || data != std::to_string(version)) {
    fail("ZK-1", "of " + std::to_string(submitted_) + " writes, " + std::to_string(written_) +
                     " were answered, but its node has version " + std::to_string(version) + " and data " + data);
  }
  written_ = submitted_ = version;
  has_own_node_ = knows_own_node_ = true;
}

void ZnodeTestClient::on_number(const zookeeper::ZnodeResponse& response) {
  if (response.error != zookeeper::tree::ErrorCode::ok) {
    send_request(Purpose::other, zookeeper::tree::Operation::create, create_body(kQueue, kPersistent));
    return;
  }
  constexpr std::size_t kDigits = 10;
  zookeeper::tree::JuteReader in(response.body.view());
  const std::string path(in.string());
  const std::int64_t number = std::stoll(path.substr(path.size() - kDigits));
  const auto [it, is_new] = deps_.history.zxid_of_number.emplace(number, response.zxid);
  const auto next = std::next(it);
  const bool is_behind_last = it == deps_.history.zxid_of_number.begin() || std::prev(it)->second < response.zxid;
  const bool is_after_next = next != deps_.history.zxid_of_number.end() && next->second < response.zxid;
  if (!is_new || !is_behind_last || is_after_next) {
    fail("ZK-8", "the number of " + path + " was given twice, or not in the order of the zxids");
  }
}

void ZnodeTestClient::on_pairs(const zookeeper::ZnodeResponse& response) {
  if (response.error != zookeeper::tree::ErrorCode::ok) {
    send_request(Purpose::other, zookeeper::tree::Operation::create, create_body(kPairs, kPersistent));
    return;
  }
  zookeeper::tree::JuteReader in(response.body.view());
  std::map<std::string, int> halves;
  for (std::size_t left = in.count(sizeof(std::int32_t)); left > 0; --left) {
    std::string name(in.string());
    name.pop_back();
    ++halves[name];
  }
  for (const auto& [session, count] : halves) {
    if (count != 2) {
      fail("ZK-9", "it saw one of the two nodes that session " + session + " has created at once");
    }
  }
}

/// As in ZooKeeper's clients, an event does not advance the last seen zxid, because other events of the same change may
/// still be lost. Only responses advance it.
void ZnodeTestClient::on_event(const zookeeper::ZnodeEvent& event) {
  if (is_deaf_) {
    return;
  }
  heard_ = now();
  last_heard_ = is_read_only_ ? last_heard_ : now();
  ++events_;
  if (event.zxid > 0) {
    check_zxid(event.zxid);
    event_zxid_ = event.zxid;
  }
  check_watches(watcher_.on_event(event));
}

void ZnodeTestClient::check_watches(const std::string& wrong) {
  if (!wrong.empty()) {
    fail("ZK-3", wrong);
  }
}

void ZnodeTestClient::on_lock_owner(const zookeeper::ZnodeResponse& response) {
  zookeeper::tree::JuteReader in(response.body.view());
  const bool is_own = response.error == zookeeper::tree::ErrorCode::ok &&
                      zookeeper::tree::Stat::read(in).ephemeral_owner == session_.id;
  if (is_own && !has_lock_) {
    take_lock();  // an earlier create succeeded, but its response was lost
  }
  has_lock_ = is_own;
  knows_lock_ = true;
}

void ZnodeTestClient::take_lock() {
  has_lock_ = true;
  ++locks_;
  deps_.on_lock(*this);
}

bool ZnodeTestClient::believes_in_lock() const { return has_lock_ && is_connected_ && !is_read_only_ && is_heard(); }

void ZnodeTestClient::check_zxid(std::int64_t zxid) {
  if (const std::int64_t before = std::max(zxid_, event_zxid_); zxid < before) {
    fail("ZK-2", "it saw zxid " + std::to_string(before) + ", and now " + std::to_string(zxid));
  }
}

void ZnodeTestClient::fail(std::string_view invariant, const std::string& what) {
  deps_.fail(invariant, "client " + std::to_string(number_) + " on n" + std::to_string(node_) + ": " + what);
}

}  // namespace quorate::sim
