#pragma once
// The admin command `snapshot`: the tree of this server as a snapshot file of ZooKeeper, which is sent while it is
// made. The command `hash` makes the same file, and sends only its digest.
//
// Invariants:
//   1. The file is the state at one moment, with everything that this server had executed when the request came.
//   2. The loop only passes pieces on: the engine's thread makes them (snapshot_cursor.h). No piece is made while much
//      output is unsent.
//   3. An answer that cannot be completed is aborted, so that the client sees that the file is incomplete.
//   4. The rights are checked again when the records are pinned, because these may be newer than the request.
// Owned by the AdminServer, on the loop.

#include <cstdint>
#include <memory>
#include <vector>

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
  /// Call it only if no download is running. To get a file, `identities` must have all permissions on the root.
  void begin(std::shared_ptr<rpc::HttpResponder> client, std::vector<tree::Identity> identities = {});

  // ---- rpc::HttpProducer
  void on_client_gone() override { forget(); }
  void on_writable() override { resume(); }

 private:
  void on_pinned(std::uint64_t number, group::PinnedRecords records);
  void on_page(std::uint64_t number, Result<env::RecordPage> page);
  void resume();
  void send(std::string chunk);
  void send_digest();
  void fail(const std::string& reason, int status = 500);
  /// Ends this download. Returns its client, so that the caller can end the answer.
  std::shared_ptr<rpc::HttpResponder> forget();

  ZnodeService& service_;
  const Content content_;
  std::uint64_t number_ = 0;  ///< answers for earlier downloads are ignored
  std::shared_ptr<rpc::HttpResponder> client_;
  std::vector<tree::Identity> identities_;
  env::RecordStore* store_ = nullptr;
  std::shared_ptr<files::SnapshotCursor> file_;
  bool is_reading_ = false;
  bool has_begun_ = false;  ///< the head of the answer was sent
};

}  // namespace quorate::zookeeper
