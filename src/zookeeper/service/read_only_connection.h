#pragma once
// A client connection to a server without a leader. The client can read the server's local state, but cannot write.
//
// A new session exists only on this server. An existing session stays valid. When there is a leader again, the
// connection ends at the client's next request or ping, and the client reconnects with its session. Until then the tree
// cannot change, so no watches are set. The client still receives the events that it missed earlier.
// Owned by the service, on the loop.

#include <string>
#include <vector>

#include "env/timer.h"
#include "service/engine/engine_context.h"
#include "zookeeper/service/connection_interface.h"
#include "zookeeper/tree/read.h"
#include "zookeeper/tree/store.h"

namespace quorate::zookeeper {

class ReadOnlyConnection final : public ZnodeConnection {
 public:
  /// `released` is called once, when the connection has ended. It must not destroy this object synchronously.
  ReadOnlyConnection(service::EngineContext& context, const tree::Store& store, bool skips_acl, ZnodeSession session,
                     const std::vector<tree::Identity>& identities, ZnodeClient& client, Callback<> released);

  // ZnodeConnection
  void set_identities(std::vector<tree::Identity> identities) override;
  void submit(std::int32_t xid, std::int32_t operation, Buffer body) override;
  void refuse(std::int32_t xid, tree::ErrorCode error) override;
  void touch() override {}
  void resume() override {}
  [[nodiscard]] bool is_full() const override { return false; }
  [[nodiscard]] std::size_t pending() const override { return 0; }
  void close() override;

  void end(DisconnectReason reason);

 private:
  void open(std::uint64_t);
  [[nodiscard]] tree::ReadResult execute(std::int32_t operation, ByteView body) const;
  [[nodiscard]] tree::ReadResult report_missed(ByteView watches, bool has_persistent) const;

  service::EngineContext& context_;
  const tree::Store& store_;
  const bool skips_acl_;
  const ZnodeSession session_;
  std::string identities_;
  ZnodeClient* client_;  ///< null: the connection has ended
  const Callback<> released_;
  env::Timer opening_{context_.loop, Callback<>::to<&ReadOnlyConnection::open>(this)};
};

}  // namespace quorate::zookeeper
