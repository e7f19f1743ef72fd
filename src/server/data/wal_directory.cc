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
  return write_file_durably(directory / "owner", owner_text(data_dir_id));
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

  Result<posix::Descriptor> settle(const std::string& wal_dir) {
    std::error_code error;
    const bool is_link = fs::is_symlink(link_, error);
    const fs::path present = is_link ? data_ / fs::read_symlink(link_, error) : link_;
    const fs::path wanted = wal_dir.empty() ? present : absolute_path(wal_dir);
    if (!is_link && wanted == link_) {
      return keep_inside();
    }
    if (is_link) {
      if (wanted != present && !fs::equivalent(wanted, present, error)) {
        QUORATE_TRY(move_to(wanted, present));
      }
    } else {
      if (fs::exists(link_, error)) {
        QUORATE_TRY(leave_inside(wanted));
      }
      QUORATE_TRY(begin_at(wanted));
    }
    return lock(wanted);
  }

  [[nodiscard]] bool has_own_wal() const {
    std::error_code error;
    return !fs::is_symlink(link_, error) || owns(link_);
  }

 private:
  /// True if the `owner` file in `directory` names this data directory. Ignores lines that later versions may append.
  [[nodiscard]] bool owns(const fs::path& directory) const {
    return read_owner(directory).starts_with(owner_text(data_dir_id_));
  }

  [[nodiscard]] std::unexpected<Error> missing() const {
    return fail(ErrorCode::invalid, "the log of data directory '" + data_.string() +
                                        "' is missing; if it was moved, specify its location with --wal-dir");
  }

  Result<posix::Descriptor> keep_inside() {
    if (::mkdir(link_.c_str(), 0700) == 0) {
      if (has_run(data_)) {
        ::rmdir(link_.c_str());
        return missing();
      }
      QUORATE_TRY(sync_directory(data_));
    } else if (errno != EEXIST) {
      return refused("make directory '" + link_.string() + "'");
    }
    return posix::Descriptor();
  }

  /// Handles a WAL that is in the data directory although --wal-dir points elsewhere. An unused WAL is deleted.
  /// Otherwise the error explains how to move it.
  Status leave_inside(const fs::path& wanted) {
    std::error_code error;
    if (is_unused(data_)) {
      fs::remove_all(link_, error);
      return error ? Status(std::unexpected(posix::system_error("remove '" + link_.string() + "'", error.value())))
                   : Status();
    }
    QUORATE_TRY(write_owner(link_, data_dir_id_));  // marks the WAL as this data directory's, wherever it is moved
    const fs::path free = fs::exists(wanted, error) ? wanted / "log" : wanted;
    return fail(ErrorCode::invalid,
                "data directory '" + data_.string() + "' has its log in its log/ subdirectory, not in --wal-dir=" +
                    wanted.string() + "; to move it, run: mv " + shell_word(link_.string()) + " " +
                    shell_word(free.string()) + ", and start the node with --wal-dir=" + shell_word(free.string()));
  }

  /// Creates the data directory's missing `log` symlink, pointing to `wanted`. Creates an empty WAL directory if
  /// needed.
  Status begin_at(const fs::path& wanted) {
    if (!owns(wanted)) {
      if (has_run(data_)) {
        return missing();
      }
      QUORATE_TRY(make_empty(wanted));
      QUORATE_TRY(write_owner(wanted, data_dir_id_));
    }
    return link_to(wanted);
  }

  Status make_empty(const fs::path& wanted) {
    QUORATE_TRY(posix::make_parent_directories(wanted));
    if (::mkdir(wanted.c_str(), 0700) == 0) {
      return sync_directory(wanted.parent_path());
    }
    if (errno != EEXIST) {
      return refused("create the --wal-dir directory '" + wanted.string() + "'");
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
    return sync_directory(data_);
  }

  /// Handles a changed --wal-dir. The WAL must be in the new directory and no longer in the old one.
  Status move_to(const fs::path& wanted, const fs::path& present) {
    if (owns(present) || !owns(wanted)) {
      return fail(ErrorCode::invalid,
                  "data directory '" + data_.string() + "' has its log in '" + present.string() +
                      "', not in --wal-dir=" + wanted.string(),
                  "start the node with --wal-dir=" + shell_word(present.string()) + ", or move that directory first");
    }
    return link_to(wanted);
  }

  Result<posix::Descriptor> lock(const fs::path& place) const {
    if (!owns(place)) {
      return fail(ErrorCode::invalid,
                  "data directory '" + data_.string() + "' has its log in '" + place.string() +
                      "', but the log is not there; is its disk mounted? If the log is lost, replace the member: "
                      "docs/operating/membership.md#lost-disk");
    }
    posix::Descriptor file(::open((place / "owner").c_str(), O_RDONLY | O_CLOEXEC | O_NOFOLLOW));
    if (!file.is_open()) {
      return refused("open '" + (place / "owner").string() + "'");
    }
    if (::flock(file.get(), LOCK_EX | LOCK_NB) != 0) {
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

Status sync_directory(const std::string& directory) {
  const posix::Descriptor opened(::open(directory.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC));
  return opened.is_open() && ::fsync(opened.get()) == 0 ? Status() : refused("sync '" + directory + "'");
}

Status write_file_durably(const std::string& path, std::string_view text) {
  const std::string unfinished = path + ".new";
  ::unlink(unfinished.c_str());  // in a directory that is imported, it may be a FIFO or a link
  const posix::Descriptor file(::open(unfinished.c_str(), O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600));
  if (!file.is_open()) {
    return refused("create '" + path + "'");
  }
  errno = ENOSPC;  // a short write sets no errno
  if (::write(file.get(), text.data(), text.size()) != static_cast<ssize_t>(text.size()) || ::fsync(file.get()) != 0 ||
      ::rename(unfinished.c_str(), path.c_str()) != 0) {
    return refused("write '" + path + "'");
  }
  return sync_directory(fs::absolute(path).parent_path());
}

bool has_own_wal(const std::string& data_dir, std::uint64_t data_dir_id) {
  return WalDirectory(data_dir, data_dir_id).has_own_wal();
}

}  // namespace quorate::server
