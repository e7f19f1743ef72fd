#include "server/data/wal_directory.h"

#include <cerrno>
#include <filesystem>
#include <fstream>
#include <system_error>

#include <fcntl.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/quoting.h"
#include "base/text.h"
#include "env/posix/data_directory.h"
#include "env/posix/file_replacement.h"
#include "env/posix/system_error.h"
#include "server/data/unused_directory.h"

namespace quorate::server {
namespace {

namespace fs = std::filesystem;

constexpr std::string_view kOwnerBegins = "quorate-log 1\nbirth ";

std::string owner_text(std::uint64_t data_dir_id) { return std::string(kOwnerBegins) + hex(data_dir_id) + "\n"; }

std::string read_owner(const fs::path& directory) {
  std::ifstream file(directory / "owner", std::ios::binary);
  return {std::istreambuf_iterator<char>(file), std::istreambuf_iterator<char>()};
}

std::unexpected<Error> refused(const std::string& what) { return std::unexpected(posix::system_error(what, errno)); }

/// Atomically writes the `owner` file, which names the data directory that this WAL belongs to.
Status write_owner(const fs::path& directory, std::uint64_t data_dir_id) {
  return posix::replace_file(directory / "owner", owner_text(data_dir_id));
}

/// An absolute path without a trailing slash.
fs::path absolute_path(const std::string& path) {
  const fs::path whole = fs::absolute(path).lexically_normal();
  return whole.has_filename() ? whole : whole.parent_path();
}

/// Links one node's data directory to its WAL.
class WalDirectory {
 public:
  WalDirectory(const std::string& data_dir, std::uint64_t data_dir_id)
      : data_(absolute_path(data_dir)), link_(data_ / "log"), data_dir_id_(data_dir_id) {}

  /// Finds what would make settle() fail, without a change.
  [[nodiscard]] Status check(const std::string& wal_dir) const {
    std::error_code error;
    const fs::path wanted = place_of(wal_dir);
    if (is_link()) {
      return is_moved_to(wanted) ? check_move(wanted) : check_present(wanted);
    }
    if (wanted == link_) {
      return !fs::exists(link_, error) && has_run(data_) ? Status(missing()) : Status();
    }
    if (is_used_inside()) {
      return still_inside(wanted);
    }
    if (owns(wanted)) {
      return {};
    }
    return has_run(data_) ? Status(missing()) : check_empty(wanted);
  }

  Result<posix::Descriptor> settle(const std::string& wal_dir) {
    const fs::path wanted = place_of(wal_dir);
    if (!is_link() && wanted != link_ && is_used_inside()) {
      QUORATE_TRY(write_owner(link_, data_dir_id_));  // marks the WAL as this data directory's, wherever it is moved
    }
    QUORATE_TRY(check(wal_dir));
    if (!is_link() && wanted == link_) {
      QUORATE_TRY(make_directory(link_));
      return posix::Descriptor();
    }
    if (!is_link()) {
      QUORATE_TRY(begin_at(wanted));
    } else if (is_moved_to(wanted)) {
      QUORATE_TRY(link_to(wanted));
    }
    return lock(wanted);
  }

  [[nodiscard]] bool has_own_wal() const { return !is_link() || owns(link_); }

 private:
  /// True if the `owner` file in `directory` names this data directory. Ignores lines that later versions may append.
  [[nodiscard]] bool owns(const fs::path& directory) const {
    return read_owner(directory).starts_with(owner_text(data_dir_id_));
  }

  [[nodiscard]] std::unexpected<Error> missing() const {
    return fail(ErrorCode::invalid, "the log of data directory '" + data_.string() +
                                        "' is missing; if it was moved, specify its location with --wal-dir");
  }

  [[nodiscard]] bool is_link() const {
    std::error_code error;
    return fs::is_symlink(link_, error);
  }

  [[nodiscard]] fs::path present() const {
    std::error_code error;
    return is_link() ? data_ / fs::read_symlink(link_, error) : link_;
  }

  [[nodiscard]] fs::path place_of(const std::string& wal_dir) const {
    return wal_dir.empty() ? present() : absolute_path(wal_dir);
  }

  [[nodiscard]] bool is_moved_to(const fs::path& wanted) const {
    std::error_code error;
    return wanted != present() && !fs::equivalent(wanted, present(), error);
  }

  [[nodiscard]] bool is_used_inside() const {
    std::error_code error;
    return fs::exists(link_, error) && !is_unused(data_);
  }

  /// The WAL is in the data directory, although --wal-dir points elsewhere.
  [[nodiscard]] std::unexpected<Error> still_inside(const fs::path& wanted) const {
    std::error_code error;
    const fs::path free = fs::exists(wanted, error) ? wanted / "log" : wanted;
    return fail(ErrorCode::invalid,
                "data directory '" + data_.string() + "' has its log in its log/ subdirectory, not in --wal-dir=" +
                    wanted.string() + "; to move it, run: mv " + shell_word(link_.string()) + " " +
                    shell_word(free.string()) + ", and start the node with --wal-dir=" + shell_word(free.string()));
  }

  /// Replaces an unused `log` with a symlink to `wanted`. Creates an empty WAL directory if needed.
  Status begin_at(const fs::path& wanted) {
    std::error_code error;
    fs::remove_all(link_, error);
    if (error) {
      return std::unexpected(posix::system_error("remove '" + link_.string() + "'", error.value()));
    }
    if (!owns(wanted)) {
      QUORATE_TRY(posix::make_parent_directories(wanted));
      QUORATE_TRY(make_directory(wanted));
      QUORATE_TRY(write_owner(wanted, data_dir_id_));
    }
    return link_to(wanted);
  }

  static Status make_directory(const fs::path& directory) {
    if (::mkdir(directory.c_str(), 0700) == 0) {
      return posix::sync_directory(directory.parent_path());
    }
    return errno == EEXIST ? Status() : refused("create the log's directory '" + directory.string() + "'");
  }

  [[nodiscard]] Status check_empty(const fs::path& wanted) const {
    if (std::error_code error; !fs::exists(wanted, error)) {
      return {};
    }
    std::error_code error;
    for (fs::directory_iterator at(wanted, error); !error && at != fs::directory_iterator(); at.increment(error)) {
      const std::string name = at->path().filename().string();
      if (name != "lost+found" && name != "owner.new" && !name.starts_with(kRemovedPrefix)) {
        return fail(ErrorCode::foreign,
                    "--wal-dir=" + wanted.string() + " is not empty, and does not contain the log of data directory '" +
                        data_.string() + "'",
                    "specify a new or empty directory");
      }
    }
    return error ? Status(std::unexpected(posix::system_error("list '" + wanted.string() + "'", error.value())))
                 : Status();
  }

  Status link_to(const fs::path& target) {
    const fs::path unfinished = data_ / "log.new";
    ::unlink(unfinished.c_str());
    if (::symlink(target.c_str(), unfinished.c_str()) != 0 || ::rename(unfinished.c_str(), link_.c_str()) != 0) {
      return refused("link '" + link_.string() + "' to '" + target.string() + "'");
    }
    return posix::sync_directory(data_);
  }

  /// After a change of --wal-dir, the WAL must be in the new directory and no longer in the old one.
  [[nodiscard]] Status check_move(const fs::path& wanted) const {
    if (owns(present()) || !owns(wanted)) {
      return fail(ErrorCode::invalid,
                  "data directory '" + data_.string() + "' has its log in '" + present().string() +
                      "', not in --wal-dir=" + wanted.string(),
                  "start the node with --wal-dir=" + shell_word(present().string()) + ", or move that directory first");
    }
    return {};
  }

  [[nodiscard]] Status check_present(const fs::path& place) const {
    if (!owns(place)) {
      return fail(ErrorCode::invalid,
                  "data directory '" + data_.string() + "' has its log in '" + place.string() +
                      "', but the log is not there; is its disk mounted? If the log is lost, replace the member: "
                      "docs/operating/membership.md#replacing-a-member");
    }
    return {};
  }

  Result<posix::Descriptor> lock(const fs::path& place) const {
    // NFS grants an exclusive lock only on a file that is open for writing: flock(2).
    posix::Descriptor file(::open((place / "owner").c_str(), O_RDWR | O_CLOEXEC | O_NOFOLLOW));
    if (!file.is_open()) {
      return refused("open '" + (place / "owner").string() + "'");
    }
    if (::flock(file.get(), LOCK_EX | LOCK_NB) != 0) {
      if (errno != EWOULDBLOCK) {
        return refused("lock '" + (place / "owner").string() + "'");
      }
      return fail(ErrorCode::busy, "the log in '" + place.string() +
                                       "' is in use by another process; was data directory '" + data_.string() +
                                       "' copied? Each member needs its own log");
    }
    return file;
  }

  const fs::path data_;
  const fs::path link_;  ///< `log` in the data directory: a directory, or a link to the log's directory
  const std::uint64_t data_dir_id_;
};

}  // namespace

Result<posix::Descriptor> prepare_wal_directory(const std::string& data_dir, const std::string& wal_dir,
                                                std::uint64_t data_dir_id) {
  return WalDirectory(data_dir, data_dir_id).settle(wal_dir);
}

Status check_wal_directory(const std::string& data_dir, const std::string& wal_dir, std::uint64_t data_dir_id) {
  return WalDirectory(data_dir, data_dir_id).check(wal_dir);
}

bool has_own_wal(const std::string& data_dir, std::uint64_t data_dir_id) {
  return WalDirectory(data_dir, data_dir_id).has_own_wal();
}

}  // namespace quorate::server
