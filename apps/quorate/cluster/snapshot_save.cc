#include "cluster/snapshot_save.h"

#include <array>
#include <cerrno>
#include <climits>
#include <csignal>
#include <functional>

#include <fcntl.h>
#include <sys/resource.h>
#include <unistd.h>

#include "env/posix/file_replacement.h"
#include "env/posix/system_error.h"
#include "etcd/rpc.pb.h"

namespace quorate {
namespace {

constexpr int kConnectTimeoutMs = 5000;
/// Longer than the 7 s for which etcd waits for a quorum.
constexpr int kShortCallTimeoutMs = 10'000;
/// How long to wait for data. It is long because a node computes the size of its state before sending the first byte.
constexpr int kSilenceTimeoutMs = 600'000;
constexpr off_t kWrittenBackAtOnce = 4 << 20;
constexpr int kNiceness = 10;
constexpr const char* kPartSuffix = ".part";

/// Appends the received chunks to a file.
class FileWriter {
 public:
  explicit FileWriter(posix::FileReplacement& file) : file_(file) {}

  Status take(std::string_view message) {
    etcdserverpb::SnapshotResponse response;
    if (!response.ParseFromArray(message.data(), static_cast<int>(message.size()))) {
      return fail(ErrorCode::invalid, "the node sent a malformed response");
    }
    return append(response.blob());
  }
  Status append(std::string_view blob) {
    QUORATE_TRY(file_.append(blob));
    size_ += std::ssize(blob);
    return write_back();
  }

 private:
  /// Flushes the file in chunks, and waits for each. One large flush at the end would stall a node that shares the
  /// disk.
  Status write_back() {
    for (; size_ - written_back_ >= kWrittenBackAtOnce; written_back_ += kWrittenBackAtOnce) {
      constexpr unsigned kAndWait = SYNC_FILE_RANGE_WAIT_BEFORE | SYNC_FILE_RANGE_WRITE | SYNC_FILE_RANGE_WAIT_AFTER;
      if (::sync_file_range(file_.descriptor(), written_back_, kWrittenBackAtOnce, kAndWait) != 0) {
        const int number = errno;
        return std::unexpected(posix::system_error("write '" + file_.temporary_path() + "'", number));
      }
    }
    return {};
  }

  posix::FileReplacement& file_;
  off_t size_ = 0;
  off_t written_back_ = 0;
};

/// Lowers this process's CPU priority, so that it does not slow down nodes and clients on the same machine. A failure
/// is harmless.
void lower_priority() { (void)::setpriority(PRIO_PROCESS, 0, kNiceness); }

Status fetch(FileWriter& writer, client::RpcClient& member) {
  lower_priority();
  member.set_timeout(kSilenceTimeoutMs);
  return member.call("/etcdserverpb.Maintenance/Snapshot", "",
                     [&writer](std::string_view message) { return writer.take(message); });
}

/// Path of the unfinished file, which Ctrl-C deletes.
std::array<char, PATH_MAX> g_part{};

void remove_part_and_end(int signal) {
  ::unlink(g_part.data());
  std::signal(signal, SIG_DFL);
  std::raise(signal);
}

void remove_when_interrupted(const std::string& part) {
  part.copy(g_part.data(), g_part.size() - 1);
  for (const int signal : {SIGINT, SIGTERM, SIGHUP}) {
    std::signal(signal, remove_part_and_end);
  }
}

Status write_chunks(FileWriter& writer, env::RecordCursor& chunks, bool (*is_interrupted)()) {
  for (; chunks.valid(); chunks.next()) {
    QUORATE_TRY(writer.append(chunks.value()));
    if (is_interrupted()) {
      return fail(ErrorCode::io, "interrupted");
    }
  }
  return chunks.status();
}

/// Replaces `path` by the file that `fill` writes, if that is a valid snapshot.
Result<etcd::SnapshotStatus> save_verified(const std::string& path, const std::function<Status(FileWriter&)>& fill) {
  Result<posix::FileReplacement> file = posix::FileReplacement::begin(path, {.suffix = kPartSuffix});
  QUORATE_TRY(file);
  FileWriter writer(*file);
  QUORATE_TRY(fill(writer));
  Result<etcd::SnapshotStatus> status = etcd::read_snapshot_status(file->temporary_path(), true);
  QUORATE_TRY(status);
  QUORATE_TRY(file->commit());
  return status;
}

}  // namespace

Result<std::unique_ptr<client::RpcClient>> connect_for_snapshot(const client::Endpoint& endpoint) {
  Result<client::Socket> socket = client::connect_to(endpoint, kConnectTimeoutMs);
  QUORATE_TRY(socket);
  socket->set_timeout(kShortCallTimeoutMs);
  return std::make_unique<client::RpcClient>(std::move(*socket), endpoint);
}

Result<etcd::SnapshotStatus> save_snapshot(const std::string& path, client::RpcClient& member) {
  remove_when_interrupted(path + kPartSuffix);
  return save_verified(path, [&](FileWriter& writer) { return fetch(writer, member); });
}

Result<etcd::SnapshotStatus> save_snapshot(const std::string& path, env::RecordCursor& chunks,
                                           bool (*is_interrupted)()) {
  return save_verified(path, [&](FileWriter& writer) { return write_chunks(writer, chunks, is_interrupted); });
}

}  // namespace quorate
