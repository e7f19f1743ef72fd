#include "cluster/snapshot_save.h"

#include <array>
#include <cerrno>
#include <climits>
#include <csignal>
#include <cstdio>
#include <cstring>
#include <filesystem>

#include <fcntl.h>
#include <sys/resource.h>
#include <unistd.h>

#include "env/posix/files.h"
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

std::unexpected<Error> refused(const std::string& what) {
  return fail(errno == ENOSPC || errno == EDQUOT ? ErrorCode::no_space : ErrorCode::io,
              "cannot " + what + ": " + std::strerror(errno));
}

/// Appends the received chunks to a file.
class FileWriter {
 public:
  explicit FileWriter(const std::string& path)
      : path_(path), file_(::open(path.c_str(), O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600)) {}

  [[nodiscard]] bool is_open() const { return file_.is_open(); }
  Status take(std::string_view message) {
    etcdserverpb::SnapshotResponse response;
    if (!response.ParseFromArray(message.data(), static_cast<int>(message.size()))) {
      return fail(ErrorCode::invalid, "the node sent a malformed response");
    }
    return append(response.blob());
  }
  Status append(std::string_view blob) {
    while (!blob.empty()) {
      const ssize_t written = ::write(file_.get(), blob.data(), blob.size());
      if (written < 0) {
        return refused("write '" + path_ + "'");
      }
      blob.remove_prefix(static_cast<std::size_t>(written));
      size_ += written;
    }
    return write_back();
  }
  Status sync() { return ::fsync(file_.get()) == 0 ? Status() : refused("sync '" + path_ + "'"); }

 private:
  /// Flushes the file in chunks, and waits for each. One large flush at the end would stall a node that shares the
  /// disk.
  Status write_back() {
    for (; size_ - written_back_ >= kWrittenBackAtOnce; written_back_ += kWrittenBackAtOnce) {
      constexpr unsigned kAndWait = SYNC_FILE_RANGE_WAIT_BEFORE | SYNC_FILE_RANGE_WRITE | SYNC_FILE_RANGE_WAIT_AFTER;
      if (::sync_file_range(file_.get(), written_back_, kWrittenBackAtOnce, kAndWait) != 0) {
        return refused("write '" + path_ + "'");
      }
    }
    return {};
  }

  std::string path_;
  posix::Descriptor file_;
  off_t size_ = 0;
  off_t written_back_ = 0;
};

/// Lowers this process's CPU priority, so that it does not slow down nodes and clients on the same machine. A failure
/// is harmless.
void lower_priority() { (void)::setpriority(PRIO_PROCESS, 0, kNiceness); }

Status fetch(const std::string& part, client::RpcClient& member) {
  FileWriter writer(part);
  if (!writer.is_open()) {
    return refused("create '" + part + "'");
  }
  lower_priority();
  member.set_timeout(kSilenceTimeoutMs);
  QUORATE_TRY(member.call("/etcdserverpb.Maintenance/Snapshot", "",
                          [&writer](std::string_view message) { return writer.take(message); }));
  return writer.sync();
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

Status take_name(const std::string& part, const std::string& path) {
  if (std::rename(part.c_str(), path.c_str()) != 0) {
    return refused("rename '" + part + "' to '" + path + "'");
  }
  const std::string parent = std::filesystem::absolute(path).parent_path();
  const posix::Descriptor directory(::open(parent.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC));
  return directory.is_open() && ::fsync(directory.get()) == 0 ? Status() : refused("sync '" + parent + "'");
}

Status write_chunks(const std::string& part, env::RecordCursor& chunks, bool (*is_interrupted)()) {
  FileWriter writer(part);
  if (!writer.is_open()) {
    return refused("create '" + part + "'");
  }
  for (; chunks.valid(); chunks.next()) {
    QUORATE_TRY(writer.append(chunks.value()));
    if (is_interrupted()) {
      return fail(ErrorCode::io, "interrupted");
    }
  }
  QUORATE_TRY(chunks.status());
  return writer.sync();
}

/// `done`: the result of writing `part`.
Result<etcd::SnapshotStatus> verify_and_rename(const std::string& part, const std::string& path, Status done) {
  Result<etcd::SnapshotStatus> status = done ? etcd::read_snapshot_status(part, true) : std::unexpected(done.error());
  if (status) {
    done = take_name(part, path);
  }
  if (!status || !done) {
    ::unlink(part.c_str());
    return std::unexpected(status ? done.error() : status.error());
  }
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
  const std::string part = path + ".part";
  remove_when_interrupted(part);
  return verify_and_rename(part, path, fetch(part, member));
}

Result<etcd::SnapshotStatus> save_snapshot(const std::string& path, env::RecordCursor& chunks,
                                           bool (*is_interrupted)()) {
  const std::string part = path + ".part";
  return verify_and_rename(part, path, write_chunks(part, chunks, is_interrupted));
}

}  // namespace quorate
