// A repository in a directory. Only its owner can read it.
//
// Invariant: no symbolic link inside it is followed. Each operation descends from the root, one folder at a time.

#include <cerrno>
#include <filesystem>
#include <memory>

#include <dirent.h>
#include <fcntl.h>
#include <sys/fsuid.h>
#include <sys/stat.h>
#include <unistd.h>

#include "backup/storage/repository.h"
#include "base/text.h"
#include "env/posix/descriptor.h"
#include "env/posix/entropy.h"
#include "env/posix/file_replacement.h"
#include "env/posix/input/input_file.h"
#include "env/posix/system_error.h"

namespace quorate::backup {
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
  return posix::sync_directory(path.parent_path());
}

/// While it exists, a thread of root accesses files as the repository's owner, who must be able to read and delete
/// them.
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

enum class Access : std::uint8_t { read, create };

/// Opens the folder `inside`, a relative path below `folder`. With Access::create, it creates missing folders. `path`
/// is that of `folder`, for errors.
Result<posix::Descriptor> descend(posix::Descriptor folder, std::filesystem::path path,
                                  const std::filesystem::path& inside, Access access) {
  const bool creates = access == Access::create;
  for (const std::filesystem::path& name : inside) {
    path /= name;
    if (creates && ::mkdirat(folder.get(), name.c_str(), 0700) == 0) {
      QUORATE_TRY(check_file_call(::fsync(folder.get()) == 0, "sync the folder of", path));
    } else if (creates) {
      QUORATE_TRY(check_file_call(errno == EEXIST, "create", path));
    }
    posix::Descriptor inner(::openat(folder.get(), name.c_str(), O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC));
    if (!inner.is_open() && (errno == ENOTDIR || errno == ELOOP)) {
      return fail(ErrorCode::io, "'" + path.string() + "' is a symbolic link or a file",
                  "a repository has only real folders, so delete it or mount the folder there");
    }
    QUORATE_TRY(check_file_call(inner.is_open(), "open", path));
    folder = std::move(inner);
  }
  return folder;
}

Result<std::vector<std::string>> names_in_folder(const posix::Descriptor& folder, const std::string& path) {
  const std::unique_ptr<DIR, int (*)(DIR*)> stream(::fdopendir(::fcntl(folder.get(), F_DUPFD_CLOEXEC, 0)), ::closedir);
  QUORATE_TRY(check_file_call(stream != nullptr, "list", path));
  std::vector<std::string> names;
  while (names.size() <= kMaxListedNames) {
    errno = 0;
    const dirent* const entry = ::readdir(stream.get());
    if (entry == nullptr) {
      QUORATE_TRY(check_file_call(errno == 0 || errno == ENOENT, "list", path));
      return names;
    }
    names.emplace_back(entry->d_name);
  }
  return fail(ErrorCode::io, "'" + path + "' has more than " + std::to_string(kMaxListedNames) + " files");
}

class DirectoryStore final : public ObjectStore {
 public:
  explicit DirectoryStore(const std::string& path) : root_(std::filesystem::absolute(path)) {}

 private:
  Status put_object(const std::string& name, ByteView bytes) override {
    QUORATE_TRY(make_durable_folder(root_));
    // Paths are relative from here on, because the owner may have no access to the directories above.
    Result<posix::Descriptor> root = open_folder({});
    QUORATE_TRY(root);
    const AsRepositoryOwner as_owner(*root);
    const Result<posix::Descriptor> folder = descend(std::move(*root), root_, folder_of(name), Access::create);
    QUORATE_TRY(folder);
    // The suffix is random, because several processes may write the same object.
    const std::string suffix = "." + hex(posix::SystemEntropy().next());
    return posix::replace_file(root_ / name, bytes, {.suffix = suffix, .directory = &*folder});
  }

  Result<std::string> get_object(const std::string& name) override {
    const std::filesystem::path path = root_ / name;
    const Result<posix::Descriptor> folder = open_folder(folder_of(name));
    if (is_missing(folder)) {
      return std::unexpected(posix::system_error("open '" + path.string() + "'", ENOENT));
    }
    QUORATE_TRY(folder);
    return posix::InputFile::read_all(posix::InputFile::open_in(*folder, path.filename(), path), kMaxObjectBytes);
  }

  Result<std::vector<std::string>> list_folder(const std::string& name) override {
    const Result<posix::Descriptor> folder = open_folder(name);
    if (is_missing(folder)) {
      return std::vector<std::string>();
    }
    QUORATE_TRY(folder);
    return names_in_folder(*folder, root_ / name);
  }

  Status remove_object(const std::string& name) override {
    const std::filesystem::path path = root_ / name;
    const std::filesystem::path inside = folder_of(name);
    const Result<posix::Descriptor> folder = open_folder(inside);
    if (is_missing(folder)) {
      return {};
    }
    QUORATE_TRY(folder);
    const std::string file = path.filename();
    QUORATE_TRY(check_file_call(::unlinkat(folder->get(), file.c_str(), 0) == 0 || errno == ENOENT, "delete", path));
    if (const Result<posix::Descriptor> above = open_folder(inside.parent_path())) {
      ::unlinkat(above->get(), inside.filename().c_str(), AT_REMOVEDIR);  // if it is empty now
    }
    return {};
  }

  static std::filesystem::path folder_of(const std::string& name) { return std::filesystem::path(name).parent_path(); }
  static bool is_missing(const Result<posix::Descriptor>& folder) {
    return !folder && folder.error().code == ErrorCode::not_found;
  }

  /// The operator names the root, so that may be a symbolic link.
  [[nodiscard]] Result<posix::Descriptor> open_folder(const std::filesystem::path& inside) const {
    posix::Descriptor root(::open(root_.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC));
    QUORATE_TRY(check_file_call(root.is_open(), "open", root_));
    return descend(std::move(root), root_, inside, Access::read);
  }

  const std::filesystem::path root_;
};

}  // namespace

StorePointer open_directory(const std::string& path) { return std::make_unique<DirectoryStore>(path); }

}  // namespace quorate::backup
