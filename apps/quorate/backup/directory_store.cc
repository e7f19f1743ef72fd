// A repository in a directory. Only its owner can read it.

#include <cerrno>
#include <filesystem>
#include <fstream>

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include "backup/repository.h"
#include "env/posix/descriptor.h"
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

class DirectoryStore final : public archive::ObjectStore {
 public:
  explicit DirectoryStore(const std::string& path) : root_(std::filesystem::absolute(path)) {}

  Status put(const std::string& name, ByteView bytes) override {
    const std::filesystem::path path = root_ / name;
    QUORATE_TRY(make_durable_folder(path.parent_path()));
    std::string unfinished = path.string() + ".XXXXXX";
    const posix::Descriptor file(::mkostemp(unfinished.data(), O_CLOEXEC));
    QUORATE_TRY(check_file_call(file.is_open(), "create", path));
    Status done = write_durably(file, bytes, path);
    done = done ? check_file_call(::rename(unfinished.c_str(), path.c_str()) == 0, "create", path) : done;
    if (!done) {
      ::unlink(unfinished.c_str());
    }
    return done ? server::sync_directory(path.parent_path()) : done;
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
    QUORATE_TRY(check_file_call(::unlink(path.c_str()) == 0 || errno == ENOENT, "delete", path));
    ::rmdir(path.parent_path().c_str());  // if it is empty now
    return {};
  }

 private:
  const std::filesystem::path root_;
};

}  // namespace

StorePointer open_directory(const std::string& path) { return std::make_unique<DirectoryStore>(path); }

}  // namespace quorate::backup_cli
