// The client requests that a node serves locally, without the log: reads and watch operations.

#include <utility>

#include "zookeeper/service/client_connection.h"
#include "zookeeper/service/connection_context.h"
#include "zookeeper/service/missed_events.h"
#include "zookeeper/tree/clickhouse_keeper.h"
#include "zookeeper/tree/jute.h"
#include "zookeeper/tree/path.h"
#include "zookeeper/tree/read.h"

namespace quorate::zookeeper {

using tree::ErrorCode;
using tree::EventType;
using tree::Operation;

void ClientConnection::execute(const ClientRequest& request) {
  // Charge the read budget in proportion to the request's size, because a set_watches request looks up many paths.
  constexpr std::size_t kBytesAUnit = 256;
  node_.reads.count(1 + request.body.size() / kBytesAUnit);
  const std::int64_t zxid = node_.tree.store().zxid();
  if (request.error != ErrorCode::ok) {
    respond(request.xid, zxid, request.error);
    return;
  }
  switch (static_cast<Operation>(request.operation)) {
    case Operation::ping: respond(request.xid, zxid, ErrorCode::ok); return;
    case Operation::sync:
    case Operation::reconfigure: respond(request.xid, zxid, ErrorCode::ok, request.body); return;
    case Operation::add_watch: add_watch(request); return;
    case Operation::check_watches:
    case Operation::remove_watches: check_or_remove_watches(request); return;
    case Operation::set_watches:
    case Operation::set_watches2: set_watches(request); return;
    default: break;
  }
  if (tree::is_read(request.operation)) {
    read(request);
    return;
  }
  respond(request.xid, -1, ErrorCode::unimplemented);
  end(DisconnectReason::refused);
}

void ClientConnection::read(const ClientRequest& request) {
  const auto operation = static_cast<Operation>(request.operation);
  tree::ReadResult result =
      execute_read(node_.tree.store().tree(), operation, request.body.view(),
                   tree::Caller(*identities_, node_.tree.config().skips_acl), session_, read_errors_);
  if (operation == Operation::get_data && tree::keeper_node(tree::JuteReader(request.body.view()).string())) {
    // Switch to ClickHouse Keeper's format for read errors: ClickHouse reads this znode first, and no other client
    // reads it.
    read_errors_ = tree::ReadErrors::as_keeper;
  }
  constexpr std::size_t kNodesAUnit = 16;
  constexpr std::size_t kBytesAUnit = 4096;
  node_.reads.count(result.visited / kNodesAUnit + result.body.size() / kBytesAUnit);
  const bool waits_for_node = operation == Operation::exists && result.error == ErrorCode::no_node;
  if (result.wants_watch && (result.error == ErrorCode::ok || waits_for_node)) {
    if (!may_watch(result.path)) {
      respond(request.xid, node_.tree.store().zxid(), ErrorCode::quota_exceeded);
      return;
    }
    const bool is_of_data = operation == Operation::exists || operation == Operation::get_data;
    watch(result.path, is_of_data ? WatchKind::data : WatchKind::children);
  }
  respond(request.xid, node_.tree.store().zxid(), result.error, Buffer::adopt(std::move(result.body)),
          std::move(result.long_body), result.visited);
}

bool ClientConnection::may_watch(ByteView path) {
  return client_->admit_watches(/*are_restored=*/false) || node_.watches.find(number_, path) != 0;
}

void ClientConnection::watch(ByteView path, WatchKind kind) {
  if (client_ == nullptr || !tree::is_valid_path(path)) {
    return;  // the connection has ended, or the watch could never fire
  }
  node_.watches.add(number_, path, kind);
}

std::size_t ClientConnection::held_bytes() const { return held_bytes_ + node_.watches.bytes_of(number_); }

std::vector<std::pair<ByteView, std::size_t>> ClientConnection::sample_watches(std::size_t max) const {
  return node_.watches.sample(number_, max);
}

void ClientConnection::add_watch(const ClientRequest& request) {
  tree::JuteReader in(request.body.view());
  const ByteView path = in.string();
  const std::int32_t mode = in.int32();
  if (!in.ok() || mode < 0 || mode > 1) {
    respond(request.xid, node_.tree.store().zxid(), in.ok() ? ErrorCode::bad_arguments : ErrorCode::marshalling_error);
    return;
  }
  if (!may_watch(path)) {
    respond(request.xid, node_.tree.store().zxid(), ErrorCode::quota_exceeded);
    return;
  }
  watch(path, mode == 0 ? WatchKind::persistent : WatchKind::recursive);
  tree::JuteWriter out;
  out.int32(0);
  respond(request.xid, node_.tree.store().zxid(), ErrorCode::ok, Buffer::adopt(out.take()));
}

void ClientConnection::check_or_remove_watches(const ClientRequest& request) {
  constexpr WatchKinds kAll = 0xFF;
  tree::JuteReader in(request.body.view());
  const ByteView path = in.string();
  const std::int32_t type = in.int32();
  WatchKinds kinds = 0;
  switch (type) {
    case 1: kinds = std::to_underlying(WatchKind::children); break;
    case 2: kinds = std::to_underlying(WatchKind::data); break;
    case 3: kinds = kAll; break;
    case 4: kinds = std::to_underlying(WatchKind::persistent); break;
    case 5: kinds = std::to_underlying(WatchKind::recursive); break;
    default: break;
  }
  ErrorCode error = in.ok() ? ErrorCode::bad_arguments : ErrorCode::marshalling_error;
  if (in.ok() && kinds != 0) {
    const bool removes = request.operation == std::to_underlying(Operation::remove_watches);
    const WatchKinds found = removes ? node_.watches.remove(number_, path, kinds)
                                     : static_cast<WatchKinds>(node_.watches.find(number_, path) & kinds);
    error = found == 0 ? ErrorCode::no_watcher : ErrorCode::ok;
  }
  respond(request.xid, node_.tree.store().zxid(), error);
}

void ClientConnection::set_watches(const ClientRequest& request) {
  if (!client_->admit_watches(/*are_restored=*/true)) {
    node_.refused_restores.add(session_, timeout_, node_.tree.now());
    end(DisconnectReason::unavailable);  // clients ignore an error here, and would miss their events
    return;
  }
  const bool is_well_formed = restore_watches(
      node_.tree.store().tree(), tree::Caller(*identities_, node_.tree.config().skips_acl), request.body.view(),
      request.operation == std::to_underlying(Operation::set_watches2),
      [this](EventType event, ByteView path) { report(event, -1, path); },
      [this](ByteView path, WatchKind kind) { watch(path, kind); });
  respond(request.xid, node_.tree.store().zxid(), is_well_formed ? ErrorCode::ok : ErrorCode::marshalling_error);
}

}  // namespace quorate::zookeeper
