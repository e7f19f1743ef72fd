#include "zookeeper/service/read_only_connection.h"

#include <utility>

#include "zookeeper/service/missed_events.h"
#include "zookeeper/tree/jute.h"
#include "zookeeper/tree/read.h"
#include "zookeeper/tree/write_request.h"

namespace quorate::zookeeper {

using tree::ErrorCode;
using tree::Operation;

ReadOnlyConnection::ReadOnlyConnection(service::EngineContext& context, const tree::Store& store, bool skips_acl,
                                       ZnodeSession session, const std::vector<tree::Identity>& identities,
                                       ZnodeClient& client, Callback<> released)
    : context_(context),
      store_(store),
      skips_acl_(skips_acl),
      session_(std::move(session)),
      identities_(tree::Caller::encode(identities)),
      client_(&client),
      released_(released) {
  opening_.arm(context.clock.now());
}

void ReadOnlyConnection::open(std::uint64_t) {
  if (client_ != nullptr) {
    client_->on_connected(session_);
  }
}

void ReadOnlyConnection::set_identities(std::vector<tree::Identity> identities) {
  identities_ = tree::Caller::encode(identities);
}

void ReadOnlyConnection::submit(std::int32_t xid, std::int32_t operation, Buffer body) {
  if (client_ == nullptr) {
    return;
  }
  if (context_.leadership.has_leader()) {
    end(DisconnectReason::unavailable);
    return;
  }
  tree::ReadResult result = execute(operation, body.view());
  if (client_ == nullptr) {
    return;  // an event callback closed the connection
  }
  const bool is_refused = result.error == ErrorCode::unimplemented;
  client_->on_response({.xid = xid,
                        .zxid = is_refused ? -1 : store_.zxid(),
                        .error = result.error,
                        .body = result.error == ErrorCode::ok ? Buffer::adopt(std::move(result.body)) : Buffer(),
                        .long_body = std::move(result.long_body)});
  if (is_refused || operation == std::to_underlying(Operation::close_session)) {
    end(is_refused ? DisconnectReason::refused : DisconnectReason::session_closed);
  }
}

void ReadOnlyConnection::refuse(std::int32_t xid, ErrorCode error) {
  if (client_ != nullptr) {
    client_->on_response({.xid = xid, .zxid = store_.zxid(), .error = error});
  }
}

tree::ReadResult ReadOnlyConnection::execute(std::int32_t operation, ByteView body) const {
  if (tree::is_read(operation)) {
    return execute_read(store_.tree(), static_cast<Operation>(operation), body, tree::Caller(identities_, skips_acl_),
                        session_.id);
  }
  if (tree::is_write(operation)) {
    return {.error = ErrorCode::not_read_only};
  }
  switch (static_cast<Operation>(operation)) {
    case Operation::sync:
    case Operation::reconfigure: return {.error = ErrorCode::not_read_only};
    case Operation::check_watches:
    case Operation::remove_watches: return {.error = ErrorCode::no_watcher};
    case Operation::add_watch: return {.body = std::string(sizeof(std::int32_t), '\0')};
    case Operation::set_watches: return report_missed(body, false);
    case Operation::set_watches2: return report_missed(body, true);
    case Operation::ping:
    case Operation::close_session: return {};
    default: return {.error = ErrorCode::unimplemented};
  }
}

/// Sends the events that the client missed while it was disconnected. This cannot be postponed: the client records the
/// response's zxid as seen, so it would never ask for those events again.
tree::ReadResult ReadOnlyConnection::report_missed(ByteView watches, bool has_persistent) const {
  const bool is_well_formed = restore_watches(
      store_.tree(), tree::Caller(identities_, skips_acl_), watches, has_persistent,
      [this](tree::EventType event, ByteView path) {
        if (client_ != nullptr) {
          client_->on_event({.zxid = -1, .type = event, .path = path});
        }
      },
      [](ByteView, WatchKind) {});
  return {.error = is_well_formed ? ErrorCode::ok : ErrorCode::marshalling_error};
}

void ReadOnlyConnection::close() {
  if (std::exchange(client_, nullptr) != nullptr) {
    released_();
  }
}

void ReadOnlyConnection::end(DisconnectReason reason) {
  if (ZnodeClient* const client = std::exchange(client_, nullptr); client != nullptr) {
    released_();
    client->on_closed(reason);
  }
}

}  // namespace quorate::zookeeper
