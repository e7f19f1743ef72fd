#include "env/posix/files.h"

#include <algorithm>
#include <cerrno>
#include <chrono>
#include <climits>
#include <thread>
#include <utility>

#include <dirent.h>
#include <fcntl.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <sys/uio.h>
#include <unistd.h>

#include "base/assert.h"
#include "env/posix/system_error.h"

namespace quorate::posix {
namespace {

/// A new file is filled with zeros in chunks of this size. A concurrent WAL write may have to wait for one chunk.
constexpr std::size_t kZeroChunk = 256U << 10;
/// A file that is being filled with zeros is synced after every kZeroStep bytes, so that a WAL sync never waits for a
/// whole segment of zeros.
constexpr std::uint64_t kZeroStep = 4U << 20;

std::unexpected<Error> refused(std::string_view what, std::string_view path, int number) {
  return std::unexpected(system_error(std::string(what) + " '" + std::string(path) + "'", number));
}

std::int64_t monotonic_nanoseconds() {
  return std::chrono::duration_cast<std::chrono::nanoseconds>(std::chrono::steady_clock::now().time_since_epoch())
      .count();
}

/// Writes all of `parts`, and continues short writes. Changes `parts`. Returns 0 or an errno value.
int write_all(int descriptor, std::uint64_t offset, std::span<iovec> parts) {
  std::size_t first = 0;
  while (first < parts.size()) {
    const auto count = static_cast<int>(std::min<std::size_t>(parts.size() - first, IOV_MAX));
    const ssize_t written = ::pwritev(descriptor, parts.data() + first, count, static_cast<off_t>(offset));
    if (written < 0) {
      if (errno == EINTR) {
        continue;
      }
      return errno;
    }
    if (written == 0) {
      return EIO;  // `parts` is not empty, but the file system wrote nothing and reported no error
    }
    offset += static_cast<std::uint64_t>(written);
    for (auto left = static_cast<std::size_t>(written); left > 0;) {
      iovec& part = parts[first];
      const std::size_t taken = std::min(left, part.iov_len);
      part.iov_base = static_cast<char*>(part.iov_base) + taken;
      part.iov_len -= taken;
      left -= taken;
      first += part.iov_len == 0 ? 1 : 0;
    }
  }
  return 0;
}

iovec part_of(ByteView bytes) {
  return {.iov_base = const_cast<char*>(bytes.data()), .iov_len = bytes.size()};  // pwritev only reads the bytes
}

int write_all(int descriptor, std::uint64_t offset, ByteView bytes) {
  iovec part = part_of(bytes);
  return bytes.empty() ? 0 : write_all(descriptor, offset, std::span(&part, 1));
}

Result<std::string> read_all(int descriptor, const std::string& path, std::uint64_t offset, std::size_t size) {
  std::string bytes(size, '\0');
  std::size_t filled = 0;
  while (filled < size) {
    const ssize_t got = ::pread(descriptor, bytes.data() + filled, size - filled, static_cast<off_t>(offset + filled));
    if (got < 0 && errno != EINTR) {
      return std::unexpected(read_error(path, errno));
    }
    if (got == 0) {
      break;
    }
    filled += got > 0 ? static_cast<std::size_t>(got) : 0;
  }
  bytes.resize(filled);
  return bytes;
}

Status sync_names(int root, const std::string& directory) {
  const Descriptor opened(
      ::openat(root, directory.empty() ? "." : directory.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC));
  if (!opened.is_open() || ::fsync(opened.get()) != 0) {
    return refused("sync directory", directory, errno);
  }
  return {};
}

std::string parent_of(const std::string& path) {
  const std::size_t slash = path.rfind('/');
  return slash == std::string::npos ? "" : path.substr(0, slash);
}

/// Writes back a range of a file and waits for completion, without a sync. Returns 0 or an errno value.
int write_back(int descriptor, std::uint64_t offset, std::size_t size) {
  constexpr unsigned kAndWait = SYNC_FILE_RANGE_WAIT_BEFORE | SYNC_FILE_RANGE_WRITE | SYNC_FILE_RANGE_WAIT_AFTER;
  if (::sync_file_range(descriptor, static_cast<off_t>(offset), static_cast<off_t>(size), kAndWait) == 0) {
    return 0;
  }
  // Some sandboxes do not support sync_file_range; ignore that error. Other errors are returned, because a later sync
  // does not report them again.
  return errno == ENOSYS || errno == EPERM || errno == EOPNOTSUPP ? 0 : errno;
}

/// Fills a file with zeros. Returns 0 or an errno value. Waits for writeback after each chunk, so that WAL writes can
/// interleave. It skips this wait if the WAL may need the file soon: if the WAL grows at least half as fast as this
/// file, or has stopped growing (perhaps because it is waiting for this file).
int write_zeros(int descriptor, std::uint64_t size, const FileStats& stats) {
  const std::string zeros(static_cast<std::size_t>(std::min<std::uint64_t>(kZeroChunk, size)), '\0');
  std::uint64_t logged_before = stats.written_bytes;
  bool gives_way = true;
  int failed = 0;
  for (std::uint64_t at = 0; at < size && failed == 0; at += zeros.size()) {
    const auto chunk = static_cast<std::size_t>(std::min<std::uint64_t>(zeros.size(), size - at));
    failed = write_all(descriptor, at, ByteView(zeros).substr(0, chunk));
    if (failed == 0 && gives_way) {
      failed = write_back(descriptor, at, chunk);
    }
    if (failed == 0 && (at + chunk) % kZeroStep == 0) {
      failed = ::fdatasync(descriptor) == 0 ? 0 : errno;
      const std::uint64_t logged = stats.written_bytes - logged_before;
      logged_before += logged;
      gives_way = logged > 0 && logged < kZeroStep / 2;
    }
  }
  return failed;
}

/// Returns the descriptor, or -1 and sets errno.
int create_file(int root, const std::string& path, const InodeWait& inodes) {
  int file = -1;
  do {
    file = ::openat(root, path.c_str(), O_RDWR | O_CREAT | O_EXCL | O_CLOEXEC | O_NOFOLLOW, 0600);
  } while (file < 0 && errno == ENOSPC && inodes.wait());
  return file;
}

/// Creates the file with `size` bytes of written zeros, and makes it and its name durable.
Status prepare_file(int root, const std::string& path, std::uint64_t size, const FileStats& stats,
                    const InodeWait& inodes) {
  const Descriptor file(create_file(root, path, inodes));
  if (!file.is_open()) {
    return refused("create", path, errno);
  }
  // Reserves contiguous space, so that a full disk is noticed before anything is written. The zeros then turn the
  // reserved extents into written ones.
  int failed = ::posix_fallocate(file.get(), 0, static_cast<off_t>(size));
  if (failed == EOPNOTSUPP || failed == EINVAL) {
    failed = 0;
  }
  if (failed == 0) {
    failed = write_zeros(file.get(), size, stats);
  }
  if (failed == 0 && ::fsync(file.get()) != 0) {
    failed = errno;
  }
  if (failed != 0) {
    ::unlinkat(root, path.c_str(), 0);
    return refused("prepare", path, failed);
  }
  return sync_names(root, parent_of(path));
}

}  // namespace

/// An open file. Background jobs share ownership of the descriptor, so it stays open until they finish.
class PosixFiles::OpenFile final : public env::File {
 public:
  OpenFile(PosixFiles& owner, Descriptor descriptor, std::string path)
      : owner_(owner), descriptor_(std::make_shared<Descriptor>(std::move(descriptor))), path_(std::move(path)) {}

  ~OpenFile() override {
    if (writing_) {
      owner_.syncing_.drain();
    }
    *alive_ = false;
    // Close the descriptor on the background thread, because closing a deleted file frees its space, which can be slow.
    owner_.background_.add([descriptor = std::move(descriptor_)]() mutable { descriptor.reset(); });
  }
  OpenFile(const OpenFile&) = delete;
  OpenFile& operator=(const OpenFile&) = delete;

  void write_durably(std::uint64_t offset, std::span<const ByteView> parts, Callback<Status> done) override {
    QUORATE_ASSERT(!writing_, "one durable write at a time per file");
    writing_ = true;
    write_.offset = offset;
    write_.delay = owner_.write_delay_;
    write_.done = done;
    write_.parts.clear();
    std::size_t bytes = 0;
    for (const ByteView part : parts) {
      if (!part.empty()) {
        write_.parts.push_back(part_of(part));
        bytes += part.size();
      }
    }
    owner_.stats_->written_bytes += bytes;
    owner_.syncing_.add([this] {  // the destructor waits for this job
      write_and_sync();
      owner_.task_runner_->post([this, alive = alive_] {
        if (*alive) {
          finish();
        }
      });
    });
  }

  void read_async(std::uint64_t offset, std::size_t size, Callback<Result<Buffer>> done) override {
    owner_.reading_.add([task_runner = owner_.task_runner_, descriptor = descriptor_, alive = alive_, path = path_,
                         offset, size, done] {
      Result<std::string> bytes = read_all(descriptor->get(), path, offset, size);
      Result<Buffer> result =
          bytes.has_value() ? Result<Buffer>(Buffer::adopt(std::move(*bytes))) : std::unexpected(bytes.error());
      task_runner->post([alive, done, result = std::move(result)]() mutable {
        if (*alive) {
          done(std::move(result));
        }
      });
    });
  }

  void drop_cache() override {
    // The whole file, because the kernel keeps a large folio that a range covers only in part.
    owner_.reading_.add([descriptor = descriptor_] { ::posix_fadvise(descriptor->get(), 0, 0, POSIX_FADV_DONTNEED); });
  }

  [[nodiscard]] Result<std::string> read(std::uint64_t offset, std::size_t size) override {
    return read_all(descriptor_->get(), path_, offset, size);
  }
  [[nodiscard]] Status write(std::uint64_t offset, ByteView bytes) override {
    if (const int failed = write_all(descriptor_->get(), offset, bytes); failed != 0) {
      return refused("write", path_, failed);
    }
    return {};
  }
  [[nodiscard]] Status sync() override {
    if (::fdatasync(descriptor_->get()) != 0) {
      return refused("sync", path_, errno);
    }
    return {};
  }
  [[nodiscard]] Result<std::uint64_t> size() const override {
    struct stat about{};
    if (::fstat(descriptor_->get(), &about) != 0) {
      return refused("stat", path_, errno);
    }
    return static_cast<std::uint64_t>(about.st_size);
  }

 private:
  /// The sync thread owns it from write_durably() until it posts finish().
  struct Write {
    std::uint64_t offset = 0;
    std::vector<iovec> parts;
    Duration delay{};
    Callback<Status> done;
    Status status;
    Duration write_time{};
    Duration sync_time{};
  };

  void write_and_sync() {
    FileStats& stats = *owner_.stats_;
    const std::int64_t start = monotonic_nanoseconds();
    stats.writing_since = start;
    int failed = write_all(descriptor_->get(), write_.offset, std::span(write_.parts));
    const std::int64_t written_at = monotonic_nanoseconds();
    const bool written = failed == 0;
    std::this_thread::sleep_for(write_.delay);  // makes no system call if the delay is zero
    if (written && ::fdatasync(descriptor_->get()) != 0) {
      failed = errno;
    }
    const std::int64_t end = monotonic_nanoseconds();
    const std::int64_t took = end - start;
    stats.writing_since = 0;
    ++stats.syncs;
    stats.sync_nanoseconds += static_cast<std::uint64_t>(took);
    stats.longest_sync_nanoseconds = std::max(stats.longest_sync_nanoseconds.load(), static_cast<std::uint64_t>(took));
    write_.write_time = Duration(written_at - start);
    write_.sync_time = Duration(end - written_at);
    write_.status = failed == 0 ? Status() : refused(written ? "sync" : "write", path_, failed);
  }

  void finish() {
    writing_ = false;
    owner_.write_times_.writes.add(write_.write_time);
    owner_.write_times_.syncs.add(write_.sync_time);
    const Callback<Status> done = write_.done;  // it may start the next write, or destroy this file
    done(std::exchange(write_.status, {}));
  }

  PosixFiles& owner_;
  std::shared_ptr<Descriptor> descriptor_;
  const std::string path_;
  const std::shared_ptr<bool> alive_ = std::make_shared<bool>(true);  ///< false after destruction; loop only
  bool writing_ = false;
  Write write_;
};

Duration PosixFiles::take_longest_sync() {
  const Duration longest(stats_->longest_sync_nanoseconds.exchange(0));
  const std::int64_t since = stats_->writing_since;
  return since == 0 ? longest : std::max(longest, Duration(monotonic_nanoseconds() - since));
}

Result<std::unique_ptr<PosixFiles>> PosixFiles::open(const std::string& root, EventLoop& loop) {
  Descriptor opened(::open(root.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC));
  if (!opened.is_open()) {
    return refused("open data directory", root, errno);
  }
  return std::unique_ptr<PosixFiles>(new PosixFiles(std::move(opened), loop));
}

PosixFiles::PosixFiles(Descriptor root, EventLoop& loop)
    : root_(std::move(root)), task_runner_(loop.shared_task_runner()) {
  inode_wait_.set_enabled(true);
}

PosixFiles::~PosixFiles() {
  *alive_ = false;
  inode_wait_.set_enabled(false);
}

Result<std::vector<std::string>> PosixFiles::list(std::string_view directory) {
  const std::string path = directory.empty() ? "." : std::string(directory);
  const int descriptor = ::openat(root_.get(), path.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC);
  if (descriptor < 0) {
    return refused("list", path, errno);
  }
  DIR* stream = ::fdopendir(descriptor);
  if (stream == nullptr) {
    const int number = errno;
    ::close(descriptor);
    return refused("list", path, number);
  }
  std::vector<std::string> names;
  errno = 0;
  while (const dirent* entry = ::readdir(stream)) {
    const std::string_view name = entry->d_name;
    if (name != "." && name != "..") {
      names.emplace_back(name);
    }
    errno = 0;
  }
  const int number = errno;
  ::closedir(stream);
  if (number != 0) {
    return refused("list", path, number);
  }
  std::ranges::sort(names);
  return names;
}

Result<std::unique_ptr<env::File>> PosixFiles::open(std::string_view path, env::OpenMode mode) {
  const std::string name(path);
  const int create = mode == env::OpenMode::create_new ? O_CREAT | O_EXCL : 0;
  Descriptor opened(::openat(root_.get(), name.c_str(), O_RDWR | O_CLOEXEC | O_NOFOLLOW | create, 0600));
  if (!opened.is_open()) {
    return refused(create != 0 ? "create" : "open", name, errno);
  }
  return std::make_unique<OpenFile>(*this, std::move(opened), name);
}

Status PosixFiles::make_directory(std::string_view path) {
  if (::mkdirat(root_.get(), std::string(path).c_str(), 0700) != 0) {
    return refused("create directory", path, errno);
  }
  return {};
}

Status PosixFiles::rename(std::string_view from, std::string_view to) {
  if (::renameat(root_.get(), std::string(from).c_str(), root_.get(), std::string(to).c_str()) != 0) {
    return refused("rename", from, errno);
  }
  return {};
}

Status PosixFiles::remove(std::string_view path) {
  if (::unlinkat(root_.get(), std::string(path).c_str(), 0) != 0) {
    return refused("remove", path, errno);
  }
  return {};
}

Status PosixFiles::sync_directory(std::string_view directory) {
  return sync_names(root_.get(), std::string(directory));
}

env::DiskSpace PosixFiles::space(std::string_view directory) {
  const std::string path = directory.empty() ? "." : std::string(directory);
  const Descriptor opened(::openat(root_.get(), path.c_str(), O_PATH | O_DIRECTORY | O_CLOEXEC));
  // The process may be out of descriptors. The data directory's is always open, and usually on the same disk.
  struct statvfs found{};
  if (::fstatvfs(opened.is_open() ? opened.get() : root_.get(), &found) != 0) {
    return {};
  }
  const bool limits_inodes = found.f_favail <= found.f_files;  // CephFS, for one, reports -1 free inodes
  return {.free_bytes = std::uint64_t{found.f_bavail} * found.f_frsize,
          .total_bytes = std::uint64_t{found.f_blocks} * found.f_frsize,
          .free_inodes = found.f_favail,
          .total_inodes = limits_inodes ? found.f_files : 0};
}

void PosixFiles::prepare_async(std::string path, std::uint64_t size, Callback<Status> done) {
  background_.add([task_runner = task_runner_, alive = alive_, stats = stats_, root = root_.get(),
                   &inodes = inode_wait_, path = std::move(path), size, done] {
    task_runner->post([alive, done, status = prepare_file(root, path, size, *stats, inodes)]() mutable {
      if (*alive) {
        done(std::move(status));
      }
    });
  });
}

}  // namespace quorate::posix
