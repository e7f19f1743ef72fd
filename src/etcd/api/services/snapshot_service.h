#pragma once
// Maintenance.Snapshot: streams this node's state as an etcd snapshot file while building it.
//
// Invariants:
//   1. The snapshot is a point-in-time state, and contains every write that was acknowledged before the call.
//      Exception: a restarted member without a leader sends its local state (etcd/service/authorizer.h).
//   2. Only one page of the file is in memory, plus the bytes held back by flow control. Nothing is written to disk.
//   3. If a client reads nothing for kStallTimeout, its call fails. Otherwise its pinned view of the records would keep
//      the storage engine from freeing space indefinitely.
//   4. At most kMaxStreams snapshots run at a time.
// Owned by the Api, on the loop. The file's bytes are built on the engine's thread.

#include <cstdint>
#include <memory>

#include "env/timer.h"
#include "etcd/api/call_list.h"
#include "etcd/api/pending_requests.h"
#include "etcd/files/backup/file_cursor.h"

namespace quorate::etcd {

class SnapshotService final : public rpc::CallOwner {
 public:
  static constexpr std::size_t kMaxStreams = 4;
  static constexpr std::size_t kPageBytes = 128U << 10;
  static constexpr std::size_t kMaxUnsentBytes = 256U << 10;
  static constexpr Duration kStallTimeout = std::chrono::minutes(10);

  explicit SnapshotService(ApiContext& api) : api_(api) {}
  SnapshotService(const SnapshotService&) = delete;
  SnapshotService& operator=(const SnapshotService&) = delete;

  void begin(Request& request);
  void on_call_gone(rpc::Call& call) override { erase(*streams_.find(&Stream::call, &call)); }
  void on_writable(rpc::Call& call) override;
  void shut_down();
  [[nodiscard]] std::size_t count() const { return streams_.size(); }

 private:
  struct Stream {
    Stream(std::uint64_t the_number, const Request& request, Callback<> stalled)
        : number(the_number), call(&request.call), group(&request.group), stall_timer(request.api.loop, stalled) {}

    std::uint64_t number;
    rpc::Call* call;
    Group* group;
    Ticket ticket = 0;  ///< the Authorizer request that checks permissions and pins the records
    env::RecordStore* store = nullptr;
    std::shared_ptr<backup::FileCursor> file;
    std::uint64_t sent_bytes = 0;
    bool is_reading = false;  ///< the store is reading pages of the file
    env::Timer stall_timer;   ///< armed while the client is not reading
    std::size_t list_index = 0;
  };

  [[nodiscard]] Stream* find(std::uint64_t number) { return streams_.find(&Stream::number, number); }
  void on_refused(std::uint64_t number, const service::Response& response);
  void on_pinned(std::uint64_t number, group::PinnedRecords records);
  void on_page(std::uint64_t number, Result<env::RecordPage> page);
  void on_stalled(std::uint64_t number);
  void resume(Stream& stream);
  void send(Stream& stream, env::RecordPage page);
  void finish(Stream& stream, RpcStatus status);
  void erase(Stream& stream);

  ApiContext& api_;
  CallList<Stream> streams_;
  std::uint64_t last_number_ = 0;
};

}  // namespace quorate::etcd
