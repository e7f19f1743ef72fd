// A repository in a directory. Only its owner can read it.

#include <cerrno>
#include <filesystem>
#include <fstream>

#include <fcntl.h>
#include <sys/fsuid.h>
#include <sys/stat.h>
#include <unistd.h>

#include "backup/repository.h"
#include "base/text.h"
#include "env/posix/descriptor.h"
#include "env/posix/entropy.h"
#include "env/posix/system_error.h"
#include "server/data/wal_directory.h"

namespace quorate::backup_cli {
namespace {

Status check_file_call(bool is_done, const char* verb, const std::string& path) {
  const int number = errno;
  return is_done ? Status() : std::unexpected(posix::system_error(verb + (" '" + path + "'"), number));
}

Status make_durable_folder(const std::filesystem::path& path) {
  if (std::error_code error; std::filesystem::is_directory(path, error)) {
    return {};
  }
  QUORATE_TRY(make_durable_folder(path.parent_path()));
  QUORATE_TRY(check_file_call(::mkdir(path.c_str(), 0700) == 0 || errno == EEXIST, "create", path));
  return server::sync_directory(path.parent_path());
}

Status write_durably(const posix::Descriptor& file, ByteView bytes, const std::string& path) {
  while (!bytes.empty()) {
    const ssize_t written = ::write(file.get(), bytes.data(), bytes.size());
    QUORATE_TRY(check_file_call(written >= 0, "write", path));
    bytes.remove_prefix(static_cast<std::size_t>(written));
  }
  return check_file_call(::fsync(file.get()) == 0, "sync", path);
}

/// While it exists, a thread of root accesses files as the repository's owner, who must be able to read and delete
/// them. With chown() instead, that user could redirect root's writes with a symbolic link.
class AsRepositoryOwner {
 public:
  explicit AsRepositoryOwner(const posix::Descriptor& root) {
    struct stat found{};
    // The directory itself may be a volume that belongs to somebody else.
    const bool is_known =
        ::fstatat(root.get(), "data", &found, AT_SYMLINK_NOFOLLOW) == 0 || ::fstat(root.get(), &found) == 0;
    is_switched_ = is_known && ::geteuid() == 0 && found.st_uid != 0;
    if (is_switched_) {
      ::setfsgid(found.st_gid);
      ::setfsuid(found.st_uid);
    }
  }
  ~AsRepositoryOwner() {
    if (is_switched_) {
      ::setfsuid(0);
      ::setfsgid(::getegid());
    }
  }
  AsRepositoryOwner(const AsRepositoryOwner&) = delete;

 private:
  bool is_switched_ = false;
};

/// Replaces `folder` by its subfolder `name`, which is created if needed. `path` is for errors.
Status enter_folder(posix::Descriptor& folder, const std::string& name, const std::string& path) {
  if (::mkdirat(folder.get(), name.c_str(), 0700) == 0) {
    QUORATE_TRY(check_file_call(::fsync(folder.get()) == 0, "sync the folder of", path));
  } else {
    QUORATE_TRY(check_file_call(errno == EEXIST, "create", path));
  }
  posix::Descriptor inner(::openat(folder.get(), name.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC));
  QUORATE_TRY(check_file_call(inner.is_open(), "create", path));
  folder = std::move(inner);
  return {};
}

Status replace_file(const posix::Descriptor& folder, const std::filesystem::path& path, ByteView bytes) {
  const std::string name = path.filename();
  const std::string unfinished = name + "." + hex(posix::SystemEntropy().next());
  const posix::Descriptor file(
      ::openat(folder.get(), unfinished.c_str(), O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600));
  QUORATE_TRY(check_file_call(file.is_open(), "create", path));
  Status done = write_durably(file, bytes, path);
  if (done) {
    done =
        check_file_call(::renameat(folder.get(), unfinished.c_str(), folder.get(), name.c_str()) == 0, "create", path);
  }
  if (!done) {
    ::unlinkat(folder.get(), unfinished.c_str(), 0);
    return done;
  }
  return check_file_call(::fsync(folder.get()) == 0, "sync the folder of", path);
}

class DirectoryStore final : public archive::ObjectStore {
 public:
  explicit DirectoryStore(const std::string& path) : root_(std::filesystem::absolute(path)) {}

  Status put(const std::string& name, ByteView bytes) override {
    const std::filesystem::path path = root_ / name;
    QUORATE_TRY(make_durable_folder(root_));
    // Paths are relative from here on, because the owner may have no access to the directories above.
    posix::Descriptor folder(::open(root_.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC));
    QUORATE_TRY(check_file_call(folder.is_open(), "open", root_));
    const AsRepositoryOwner as_owner(folder);
    for (const std::filesystem::path& subfolder : std::filesystem::path(name).parent_path()) {
      QUORATE_TRY(enter_folder(folder, subfolder, path));
    }
    return replace_file(folder, path, bytes);
  }

  Result<std::string> get(const std::string& name) override {
    const std::filesystem::path path = root_ / name;
    std::error_code error;
    const std::uintmax_t size = std::filesystem::file_size(path, error);
    if (error) {
      return std::unexpected(posix::system_error("read '" + path.string() + "'", error.value()));
    }
    std::string bytes(std::min<std::uintmax_t>(size, kMaxObjectBytes), '\0');
    std::ifstream file(path, std::ios::binary);
    QUORATE_TRY(check_file_call(file.read(bytes.data(), std::ssize(bytes)).good(), "read", path));
    return bytes;
  }

  Result<std::vector<std::string>> list(const std::string& folder) override {
    std::vector<std::string> names;
    std::error_code error;
    for (std::filesystem::directory_iterator at(root_ / folder, error), end; !error && at != end; at.increment(error)) {
      names.push_back(at->path().filename());
    }
    if (error && error != std::errc::no_such_file_or_directory) {
      return std::unexpected(posix::system_error("list '" + (root_ / folder).string() + "'", error.value()));
    }
    return names;
  }

  Status remove(const std::string& name) override {
    const std::filesystem::path path = root_ / name;
    // Pruning deletes all files in a backup's folder. With a link there, the owner could make root empty any directory.
    const bool is_in_backup_folder = std::filesystem::path(name).parent_path().has_parent_path();
    const int flags = O_PATH | O_DIRECTORY | O_CLOEXEC | (is_in_backup_folder ? O_NOFOLLOW : 0);
    const posix::Descriptor folder(::open(path.parent_path().c_str(), flags));
    const bool is_removed = folder.is_open() && ::unlinkat(folder.get(), path.filename().c_str(), 0) == 0;
    QUORATE_TRY(check_file_call(is_removed || errno == ENOENT, "delete", path));
    ::rmdir(path.parent_path().c_str());  // if it is empty now
    return {};
  }

 private:
  const std::filesystem::path root_;
};

}  // namespace

StorePointer open_directory(const std::string& path) { return std::make_unique<DirectoryStore>(path); }

}  // namespace quorate::backup_cli
