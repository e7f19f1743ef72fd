#pragma once
// The admin command `snapshot`: streams this server's tree as a ZooKeeper snapshot file. The command `hash` generates
// the same file, but sends only its digest.
//
// Invariants:
//   1. The file is a point-in-time state. It includes everything that this server had applied when the request arrived.
//   2. The storage engine's thread generates the chunks (snapshot_cursor.h); the loop only forwards them. Generation
//      pauses while too much output is unsent.
//   3. A response that cannot be completed is aborted, so that the client sees that the file is incomplete.
// Owned by the AdminServer, on the loop.

#include <cstdint>
#include <memory>
#include <optional>

#include "env/record_store.h"
#include "net/rpc/server.h"
#include "zookeeper/files/format/snapshot_cursor.h"
#include "zookeeper/service/znode_service.h"

namespace quorate::zookeeper {

class SnapshotDownload final : public rpc::HttpProducer {
 public:
  enum class Content : std::uint8_t { file, digest };

  SnapshotDownload(ZnodeService& service, Content content) : service_(service), content_(content) {}
  ~SnapshotDownload() override { forget(); }
  SnapshotDownload(const SnapshotDownload&) = delete;
  SnapshotDownload& operator=(const SnapshotDownload&) = delete;

  [[nodiscard]] bool is_running() const { return client_ != nullptr; }
  /// Starts a download. Call it only if none is running. With a `quorum_deadline`, the file has every acknowledged
  /// write, or the download fails at that time.
  void begin(std::shared_ptr<rpc::HttpResponder> client, std::optional<Instant> quorum_deadline = {});

  // ---- rpc::HttpProducer
  void on_client_gone() override { forget(); }
  void on_writable() override { resume(); }

 private:
  void on_quorum_read(std::uint64_t number, const service::Response& response);
  void pin();
  void on_pinned(std::uint64_t number, group::PinnedRecords records);
  void on_page(std::uint64_t number, Result<env::RecordPage> page);
  void resume();
  void send(std::string chunk);
  void send_digest();
  void fail(const std::string& reason, int status = 500);
  /// Resets the download state. Returns the client's responder, so that the caller can end the response.
  std::shared_ptr<rpc::HttpResponder> forget();

  ZnodeService& service_;
  const Content content_;
  std::uint64_t number_ = 0;  ///< identifies the current download; callbacks for earlier ones are ignored
  std::shared_ptr<rpc::HttpResponder> client_;
  env::RecordStore* store_ = nullptr;
  std::shared_ptr<files::SnapshotCursor> file_;
  bool is_reading_ = false;
  bool has_begun_ = false;  ///< the response headers have been sent
};

}  // namespace quorate::zookeeper
