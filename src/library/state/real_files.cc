#include "library/state/real_files.h"

#include <cerrno>
#include <climits>
#include <string>
#include <utility>

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/assert.h"
#include "codec/quoted.h"
#include "env/read_errors.h"

namespace quorate::library {
namespace {

std::error_code last_system_error() { return {errno, std::generic_category()}; }

class RealFile final : public env::File {
 public:
  RealFile(int descriptor, std::filesystem::path path, bool syncs)
      : descriptor_(descriptor), path_(std::move(path)), syncs_(syncs) {}
  ~RealFile() override { ::close(descriptor_); }
  RealFile(const RealFile&) = delete;
  RealFile& operator=(const RealFile&) = delete;

  void write_durably(std::uint64_t, std::span<const ByteView>, Callback<Status>) override {
    QUORATE_UNREACHABLE("a real file has no loop");
  }
  void read_async(std::uint64_t, std::size_t, Callback<Result<Buffer>>) override {
    QUORATE_UNREACHABLE("a real file has no loop");
  }

  [[nodiscard]] Result<std::string> read(std::uint64_t offset, std::size_t size) override {
    std::string bytes(size, '\0');
    std::size_t filled = 0;
    while (filled < size) {
      const ssize_t got = ::pread(descriptor_, &bytes[filled], size - filled, static_cast<off_t>(offset + filled));
      if (got == 0) {
        break;
      }
      if (got < 0 && errno != EINTR) {
        const std::error_code reason = last_system_error();
        return fail(env::code_of_failed_read(reason.value()), file_error("read", path_, reason).error().text);
      }
      filled += got > 0 ? static_cast<std::size_t>(got) : 0;
    }
    bytes.resize(filled);
    return bytes;
  }

  [[nodiscard]] Status write(std::uint64_t offset, ByteView bytes) override {
    for (std::size_t at = 0; at < bytes.size();) {
      const ssize_t written = ::pwrite(descriptor_, &bytes[at], bytes.size() - at, static_cast<off_t>(offset + at));
      if (written < 0 && errno != EINTR) {
        return file_error("write", path_, last_system_error());
      }
      at += written > 0 ? static_cast<std::size_t>(written) : 0;
    }
    return {};
  }

  [[nodiscard]] Status sync() override {
    if (syncs_ && ::fsync(descriptor_) != 0) {
      return file_error("sync", path_, last_system_error());
    }
    return {};
  }

  [[nodiscard]] Result<std::uint64_t> size() const override {
    struct stat about{};
    if (::fstat(descriptor_, &about) != 0) {
      return file_error("stat", path_, last_system_error());
    }
    return static_cast<std::uint64_t>(about.st_size);
  }

 private:
  const int descriptor_;
  const std::filesystem::path path_;
  const bool syncs_;
};

}  // namespace

std::unexpected<Error> file_error(std::string_view what, const std::filesystem::path& path, std::error_code reason) {
  return fail(ErrorCode::io,
              "cannot " + std::string(what) + " " + codec::quoted(path.string(), PATH_MAX) + ": " + reason.message());
}

Result<std::unique_ptr<env::File>> open_real_file(const std::filesystem::path& path, env::OpenMode mode,
                                                  const FileConfig& config) {
  const bool is_new = mode == env::OpenMode::create_new;
  // With O_NONBLOCK, a FIFO fails at the first read instead of blocking here.
  const int flags = is_new ? O_WRONLY | O_CREAT | O_EXCL : O_RDONLY | O_NONBLOCK | O_NOCTTY;
  const int descriptor = ::open(path.c_str(), flags | O_CLOEXEC, 0600);
  if (descriptor < 0) {
    return file_error(is_new ? "create" : "open", path, last_system_error());
  }
  return std::make_unique<RealFile>(descriptor, path, config.syncs_real_files);
}

Result<std::unique_ptr<env::File>> duplicate_real_file(int descriptor, const std::filesystem::path& path,
                                                       const FileConfig& config) {
  const int duplicate = ::fcntl(descriptor, F_DUPFD_CLOEXEC, 0);
  if (duplicate < 0) {
    return file_error("open", path, last_system_error());
  }
  return std::make_unique<RealFile>(duplicate, path, config.syncs_real_files);
}

Status sync_real_directory(const std::filesystem::path& path, const FileConfig& config) {
  const auto directory = open_real_file(path.empty() ? "." : path, env::OpenMode::existing, config);
  QUORATE_TRY(directory);
  return (*directory)->sync();
}

Status make_real_directory(const std::filesystem::path& path, const FileConfig& config) {
  std::error_code reason;
  if (path.empty() || std::filesystem::is_directory(path, reason)) {
    return {};
  }
  QUORATE_TRY(make_real_directory(path.parent_path(), config));
  std::filesystem::create_directory(path, reason);
  if (reason) {
    return file_error("create the directory", path, reason);
  }
  return sync_real_directory(path.parent_path(), config);
}

std::vector<std::filesystem::path> list_real_directory(const std::filesystem::path& path) {
  std::vector<std::filesystem::path> paths;
  std::error_code reason;
  for (std::filesystem::directory_iterator at(path, reason), end; !reason && at != end; at.increment(reason)) {
    paths.push_back(at->path());
  }
  return paths;
}

DirectorySize real_directory_size(const std::filesystem::path& path) {
  DirectorySize total;
  std::error_code reason;
  for (std::filesystem::recursive_directory_iterator at(path, reason), end; !reason && at != end;
       at.increment(reason)) {
    std::error_code is_no_file;
    const std::uintmax_t bytes = at->file_size(is_no_file);
    total.bytes += is_no_file ? 0 : bytes;
    ++total.files;
  }
  return total;
}

bool are_on_one_disk(const std::filesystem::path& first, const std::filesystem::path& second) {
  struct stat one{};
  struct stat other{};
  return ::stat(first.c_str(), &one) == 0 && ::stat(second.c_str(), &other) == 0 && one.st_dev == other.st_dev;
}

Status remove_real(const std::filesystem::path& path) {
  std::error_code reason;
  std::filesystem::remove_all(path, reason);
  if (reason) {
    return file_error("remove", path, reason);
  }
  return {};
}

}  // namespace quorate::library
