#pragma once
// ZooKeeper's admin server: GET /commands lists its commands, and /commands/NAME runs one and returns JSON. `snapshot`
// sends a file.
//
// Like ZooKeeper's, it serves anyone who can reach its port. Only `shed_connections` needs all permissions on the root,
// and `snapshot` needs the right to a backup. Owned by `server`, on the node's loop.

#include <deque>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "env/clock.h"
#include "env/loop.h"
#include "env/timer.h"
#include "net/rpc/server.h"
#include "service/audit/audit.h"
#include "zookeeper/api/admin/snapshot_download.h"
#include "zookeeper/api/auth/backup_rights.h"
#include "zookeeper/api/front_end.h"

namespace quorate::zookeeper {

class AdminServer final : public rpc::HttpHandler {
 public:
  /// `url`: the path prefix of the commands, such as "/commands".
  AdminServer(FrontEnd& front_end, ZnodeService& service, BackupRights& backup_rights, const env::Clock& clock,
              env::Loop& loop, std::string url, bool sends_snapshots, service::AuditSink audit = {})
      : front_end_(front_end),
        service_(service),
        backup_rights_(backup_rights),
        clock_(clock),
        url_(std::move(url)),
        sends_snapshots_(sends_snapshots),
        audit_(std::move(audit)),
        snapshot_(service, SnapshotDownload::Content::file),
        digest_(service, SnapshotDownload::Content::digest),
        timer_(loop, Callback<>::to<&AdminServer::collect_slice>(this)) {}

  void on_request(rpc::HttpRequest request, std::shared_ptr<rpc::HttpResponder> responder) override;

 private:
  /// A pending command that is waiting for its listing of watches or ephemeral nodes.
  struct Listed {
    std::string_view command;
    Listing listing;
    std::shared_ptr<rpc::HttpResponder> responder;
  };

  /// Runs an admin command and returns its response. Returns nullopt if the command must collect a long listing first;
  /// the response is then sent through `responder` later.
  [[nodiscard]] std::optional<rpc::HttpResponse> make_response(const rpc::HttpRequest& request,
                                                               const std::shared_ptr<rpc::HttpResponder>& responder);
  void schedule_slice();
  void collect_slice(std::uint64_t);
  /// Closes a percentage of the client connections.
  [[nodiscard]] rpc::HttpResponse shed_connections(const rpc::HttpRequest& request);
  /// `login`: NAME:PASSWORD.
  [[nodiscard]] bool may_run(std::string_view command, std::string_view login) const;
  /// Returns an error response unless the client may run the command.
  [[nodiscard]] std::optional<rpc::HttpResponse> refuse_unauthorized(std::string_view command,
                                                                     const rpc::HttpRequest& request) const;
  /// Returns an error response if this client may not download a snapshot.
  [[nodiscard]] std::optional<rpc::HttpResponse> refuse_snapshot(const rpc::HttpRequest& request) const;
  [[nodiscard]] std::optional<rpc::HttpResponse> refuse_digest() const;
  /// Records a command that needs a login.
  void audit(std::string_view command, const rpc::HttpRequest& request, bool is_served) const;

  FrontEnd& front_end_;
  ZnodeService& service_;
  BackupRights& backup_rights_;
  const env::Clock& clock_;
  const std::string url_;
  const bool sends_snapshots_;
  const service::AuditSink audit_;
  SnapshotDownload snapshot_;
  SnapshotDownload digest_;
  std::deque<Listed> listed_;  ///< collected one at a time, because a Listing can be large; the admission bounds them
  env::Timer timer_;
};

}  // namespace quorate::zookeeper
