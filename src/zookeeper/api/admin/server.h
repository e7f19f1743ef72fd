#pragma once
// ZooKeeper's admin server: GET /commands lists its commands, and /commands/NAME answers one with JSON. `snapshot`
// sends a file.
//
// Like ZooKeeper's, it answers everybody who can reach its port. Only `snapshot` and `shed_connections` need all
// permissions on the root.
// Owned by `server`, on the node's loop.

#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "net/rpc/server.h"
#include "zookeeper/api/admin/snapshot_download.h"
#include "zookeeper/api/front_end.h"

namespace quorate::zookeeper {

class AdminServer final : public rpc::HttpHandler {
 public:
  /// `url`: where the commands are, such as "/commands".
  AdminServer(FrontEnd& front_end, service::ZnodeService& service, std::string url, bool sends_snapshots = true)
      : front_end_(front_end),
        service_(service),
        url_(std::move(url)),
        sends_snapshots_(sends_snapshots),
        snapshot_(service, SnapshotDownload::Content::file),
        digest_(service, SnapshotDownload::Content::digest) {}

  void on_request(rpc::HttpRequest request, std::shared_ptr<rpc::HttpResponder> responder) override;

 private:
  [[nodiscard]] rpc::HttpResponse answer(const rpc::HttpRequest& request);
  /// Closes a part of the clients' connections.
  [[nodiscard]] rpc::HttpResponse shed_connections(const rpc::HttpRequest& request);
  /// The identities that the header `Authorization` proves; nothing if it proves none.
  [[nodiscard]] std::optional<std::vector<znode::Identity>> identities_of(const rpc::HttpRequest& request) const;
  /// The refusal for a client that does not prove all permissions on the root. Nothing if the client proves them.
  [[nodiscard]] std::optional<rpc::HttpResponse> refuse_stranger(std::string_view command,
                                                                 const rpc::HttpRequest& request) const;
  /// The refusal if this client may not get a snapshot, else nothing.
  [[nodiscard]] std::optional<rpc::HttpResponse> refuse_snapshot(const rpc::HttpRequest& request) const;
  [[nodiscard]] std::optional<rpc::HttpResponse> refuse_digest() const;

  FrontEnd& front_end_;
  service::ZnodeService& service_;
  const std::string url_;
  const bool sends_snapshots_;
  SnapshotDownload snapshot_;
  SnapshotDownload digest_;
};

}  // namespace quorate::zookeeper
