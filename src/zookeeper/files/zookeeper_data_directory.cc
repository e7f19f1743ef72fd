#include "zookeeper/files/zookeeper_data_directory.h"

#include <algorithm>
#include <charconv>
#include <filesystem>
#include <iterator>
#include <set>
#include <tuple>
#include <utility>

#include "base/text.h"
#include "codec/quoted.h"
#include "env/posix/input/input_file.h"
#include "group/state_machine/offline_state.h"
#include "zookeeper/config/zookeeper_fence.h"
#include "zookeeper/files/format/log_file.h"
#include "zookeeper/files/format/snapshot.h"
#include "zookeeper/files/snapshot_file.h"
#include "zookeeper/tree/path.h"

namespace quorate::zookeeper {
namespace {

namespace fs = std::filesystem;

constexpr std::int64_t kCounterMask = 0xFFFF'FFFF;
constexpr int kEpochShift = 32;

struct DataFile {
  std::int64_t zxid = 0;  ///< taken from the file's name
  std::string path;
};

/// A snapshot that could not be read, and the reason.
struct Unusable {
  DataFile file;
  Error reason;
  bool is_covered = false;  ///< true if an older snapshot plus the log reaches this snapshot's zxid anyway
};

std::string shown_zxid(std::int64_t zxid) { return "0x" + hex(static_cast<std::uint64_t>(zxid)); }

/// The files `prefix`.N, sorted by N.
std::vector<DataFile> files_of(const std::string& folder, std::string_view prefix) {
  std::vector<DataFile> files;
  std::error_code error;
  for (fs::directory_iterator at(folder, error); !error && at != fs::directory_iterator(); at.increment(error)) {
    const std::string name = at->path().filename().string();
    std::uint64_t zxid = 0;
    if (name.starts_with(prefix) && name != kFenceLog) {
      const char* const end = name.data() + name.size();
      const auto number = std::from_chars(name.data() + prefix.size(), end, zxid, 16);
      const std::string_view rest(number.ptr, end);
      const bool has_known_suffix = rest.empty() || rest == ".gz" || rest == ".snappy";
      if (number.ec == std::errc() && has_known_suffix) {
        files.push_back({static_cast<std::int64_t>(zxid), at->path().string()});
      }
    }
  }
  std::ranges::sort(files, {}, &DataFile::zxid);
  return files;
}

/// The id of a process that has a file in the folder open. Empty if no such process is visible to this user.
std::string process_using(const std::string& folder) {
  std::error_code error;
  const std::string inside = fs::canonical(folder, error).string() + "/";
  for (fs::directory_iterator process("/proc", error); !error && process != fs::directory_iterator();
       process.increment(error)) {
    std::error_code hidden;
    for (fs::directory_iterator file(process->path() / "fd", hidden); !hidden && file != fs::directory_iterator();
         file.increment(hidden)) {
      std::error_code closed;
      if (fs::read_symlink(file->path(), closed).string().starts_with(inside)) {
        return process->path().filename().string();
      }
    }
  }
  return {};
}

std::unexpected<Error> name_file(const std::string& path, const Error& reason) {
  return fail(reason.code, "'" + path + "': " + reason.text);
}

/// Reads a ZooKeeper server's snapshot and transaction logs into a ZookeeperDirectory.
class Reader {
 public:
  Reader(ZookeeperDirectory& result, std::string folder, std::string log_folder)
      : result_(result), folder_(std::move(folder)), log_folder_(std::move(log_folder)) {}

  Status read() {
    const std::vector<DataFile> logs = files_of(log_folder_, "log.");
    QUORATE_TRY(read_newest_snapshot(logs));
    result_.has_log = !logs.empty();
    if (!result_.has_log && is_of_server()) {
      return fail(ErrorCode::invalid,
                  "'" + log_folder_ +
                      "' has no ZooKeeper log (log.N): specify the server's dataLogDir "
                      "(--zookeeper-log-dir), or copy the log into this folder. To restore only the "
                      "snapshot, copy only that file to another folder");
    }
    // Start with the last log file that begins at or before the snapshot's zxid, because it may also contain later
    // transactions.
    const auto behind =
        std::ranges::find_if(logs, [this](const DataFile& log) { return log.zxid > result_.state->zxid; });
    for (auto log = behind == logs.begin() ? behind : std::prev(behind); log != logs.end(); ++log) {
      QUORATE_TRY(read_log(log->path));
    }
    for (const Unusable& snapshot : unusable_) {
      if (!snapshot.is_covered && (snapshot.file.zxid & kCounterMask) != 0) {
        return name_file(snapshot.file.path, snapshot.reason);
      }
    }
    if (!result_.state->is_complete()) {
      return fail(ErrorCode::corrupt, "'" + result_.snapshot +
                                          "' has nodes without ACLs, and the log does not "
                                          "have them either: import the data of another server");
    }
    if (const Status ephemerals = result_.state->check_ephemerals(); !ephemerals) {
      return name_file(log_folder_, ephemerals.error());
    }
    if (!result_.has_log) {
      include_later_changes();
    }
    QUORATE_TRY(read_epoch());
    result_.epoch = std::max(result_.epoch, result_.state->zxid >> kEpochShift);
    // Clients may have seen the zxid with which this epoch began, although no log contains it. Do not go below it.
    result_.state->zxid = std::max(result_.state->zxid, result_.epoch << kEpochShift);
    result_.digest = files::digest_of(result_.state->tree);
    if (!new_epoch_.empty() && result_.logged_digest.value_or(result_.digest) != result_.digest) {
      return fail(ErrorCode::corrupt,
                  new_epoch_ +
                      "a new epoch begins, and transactions before it may be missing: ZooKeeper logged "
                      "a different digest of the tree. Is a log file missing?");
    }
    return {};
  }

 private:
  /// True if the folder is a server's data directory, which must have a log somewhere. False for a backup, which is a
  /// single snapshot with a zxid above 0.
  [[nodiscard]] bool is_of_server() const {
    std::error_code error;
    const std::vector<DataFile> snapshots = files_of(folder_, "snapshot.");
    if (log_folder_ != folder_ || fs::exists(folder_ + "/currentEpoch", error)) {
      return true;
    }
    return snapshots.size() != 1 || snapshots.front().zxid == 0;
  }

  Status read_epoch() {
    constexpr std::size_t kMaxBytes = 64;
    constexpr std::int64_t kMaxEpoch = group::kMaxRestoredVersion >> kEpochShift;
    const std::string path = folder_ + "/currentEpoch";
    const Result<std::string> text = posix::InputFile::read_all(posix::InputFile::open(path), kMaxBytes);
    if (!text && text.error().code == ErrorCode::not_found) {
      return {};
    }
    QUORATE_TRY(text);
    result_.is_of_ensemble = true;
    result_.epoch = parse_number<std::int64_t>(quorate::trim(*text, " \r\n")).value_or(-1);
    if (result_.epoch < 0 || result_.epoch > kMaxEpoch) {
      return name_file(path, {ErrorCode::corrupt, "the epoch " + codec::quoted(*text) + " is not a number from 0 to " +
                                                      std::to_string(kMaxEpoch)});
    }
    return {};
  }

  /// Raises the state's zxid to the highest zxid of any node. ZooKeeper's snapshots are fuzzy, so nodes may have later
  /// zxids than the one in the file's name.
  void include_later_changes() {
    const tree::NodeTable& nodes = result_.state->tree.nodes();
    files::visit_nodes(result_.state->tree, [&](const std::string&, tree::NodeIndex node) {
      result_.state->zxid = std::max({result_.state->zxid, nodes.history(node).mzxid, nodes.extra(node).pzxid});
    });
  }

  Status read_newest_snapshot(const std::vector<DataFile>& logs) {
    std::vector<DataFile> snapshots = files_of(folder_, "snapshot.");
    for (; !snapshots.empty(); snapshots.pop_back()) {
      if (static_cast<std::uint64_t>(snapshots.back().zxid) > group::kMaxRestoredVersion) {
        return name_file(snapshots.back().path, {ErrorCode::corrupt, "the zxid in its name exceeds " +
                                                                         shown_zxid(group::kMaxRestoredVersion)});
      }
      result_.state = std::make_unique<files::ServerState>();
      const Status read = read_zookeeper_snapshot(snapshots.back().path, *result_.state);
      if (read) {
        result_.state->zxid = snapshots.back().zxid;
        result_.snapshot = snapshots.back().path;
        return {};
      }
      if (read.error().code != ErrorCode::corrupt) {
        return name_file(snapshots.back().path, read.error());
      }
      // Fall back to an older snapshot, as ZooKeeper does.
      unusable_.push_back({snapshots.back(), read.error()});
    }
    result_.state = std::make_unique<files::ServerState>();
    if (!logs.empty() && (logs.front().zxid & kCounterMask) == 1 && logs.front().zxid >> kEpochShift <= 1) {
      return {};  // no snapshot is needed: the log starts at the very first transaction
    }
    return unusable_.empty()
               ? fail(ErrorCode::invalid, "'" + folder_ + "' has no ZooKeeper snapshot: specify the server's dataDir")
               : name_file(unusable_.front().file.path, unusable_.front().reason);
  }

  Status read_log(const std::string& path) {
    const Result<posix::InputFile> file = posix::InputFile::open(path);
    QUORATE_TRY(file);
    files::LogFile log([&file](std::uint64_t offset, std::size_t size) { return file->read(offset, size); });
    constexpr std::uint64_t kBytesBetweenChecks = 64U << 10;
    for (std::uint64_t checked_offset = 0;;) {
      const Result<std::optional<tree::Transaction>> next = log.next();
      if (!next) {
        return fail(next.error().code, "'" + path + "': " + next.error().text +
                                           "; the other servers of the ensemble have the same transactions");
      }
      if (!*next) {
        return {};
      }
      QUORATE_TRY(apply(**next, path, log.offset()));
      if (log.offset() - checked_offset >= kBytesBetweenChecks) {
        checked_offset = log.offset();
        if (const Status fits = check_memory_for_tree(); !fits) {
          return name_file(path, fits.error());
        }
      }
    }
  }

  Status apply(const tree::Transaction& transaction, const std::string& path, std::uint64_t offset) {
    const std::int64_t last = result_.state->zxid;
    for (Unusable& snapshot : unusable_) {
      snapshot.is_covered = snapshot.is_covered || snapshot.file.zxid == transaction.zxid;
    }
    if (transaction.zxid <= last) {
      return {};
    }
    const bool is_same_epoch = transaction.zxid >> kEpochShift == last >> kEpochShift;
    const std::string location = "'" + path + "': offset " + std::to_string(offset) + ": ";
    if (is_same_epoch ? transaction.zxid != last + 1 : (transaction.zxid & kCounterMask) != 1) {
      return fail(ErrorCode::corrupt, location + "transactions are missing: " + shown_zxid(transaction.zxid) +
                                          " follows " + shown_zxid(last) +
                                          ". Is a log file missing, or in another dataLogDir (--zookeeper-log-dir)?");
    }
    if (!is_same_epoch) {
      new_epoch_ = location;
    }
    std::optional<tree::LoggedDigest> digest;
    if (!result_.state->apply(transaction, digest)) {
      return fail(ErrorCode::corrupt, location + "the transaction " + shown_zxid(transaction.zxid) + " of type " +
                                          std::to_string(transaction.type) + " cannot be read");
    }
    result_.logged_digest =
        digest && digest->version == files::kDigestVersion ? std::optional(digest->value) : std::nullopt;
    return {};
  }

  ZookeeperDirectory& result_;
  const std::string folder_;
  const std::string log_folder_;
  std::vector<Unusable> unusable_;
  /// The file and offset at which the last epoch began. The zxid counter restarts with each epoch, so transactions
  /// missing just before that point leave no visible gap.
  std::string new_epoch_;
};

/// Counts the voters in /zookeeper/config. Servers write that znode outside the log, so an early snapshot may lack its
/// data. Then the smallest ensemble that survives a failure is assumed.
std::size_t count_voters(const tree::Tree& tree) {
  constexpr std::size_t kAssumedVoters = 3;
  const std::string config = tree.image(tree.nodes().find(tree::kConfigPath)).data.value_or("");
  const auto is_voter = [](std::string_view line) { return line.contains(":participant"); };
  const auto voters = static_cast<std::size_t>(std::ranges::count_if(split(config, '\n'), is_voter));
  return voters == 0 ? kAssumedVoters : voters;
}

}  // namespace

Result<ZookeeperDirectory> read_zookeeper_directory(const std::string& path, const std::string& log_dir) {
  std::error_code error;
  const auto folder_in = [&](const std::string& directory) {
    return fs::exists(directory + "/version-2", error) ? directory + "/version-2" : directory;
  };
  const std::string folder = folder_in(path);
  const std::string log_folder = log_dir.empty() ? folder : folder_in(log_dir);
  for (const std::string& used : {folder, log_folder}) {
    if (!fs::is_directory(used, error)) {
      return fail(ErrorCode::invalid, "'" + used + "' is not a directory");
    }
    if (const std::string process = process_using(used); !process.empty()) {
      return fail(ErrorCode::invalid, "ZooKeeper is still running on '" + used + "' (process " + process +
                                          "): stop all servers of the ensemble first");
    }
  }
  ZookeeperDirectory result{.path = path};
  result.is_fenced = fs::exists(fs::path(folder) / kFenceLog, error);
  QUORATE_TRY(Reader(result, folder, log_folder).read());
  return result;
}

const ZookeeperDirectory& most_up_to_date(const std::vector<ZookeeperDirectory>& directories) {
  return *std::ranges::max_element(directories, {}, [](const ZookeeperDirectory& directory) {
    return std::tuple(directory.epoch, directory.state->zxid);
  });
}

Status check_equally_new(const ZookeeperDirectory& chosen, const std::vector<ZookeeperDirectory>& directories) {
  for (const ZookeeperDirectory& other : directories) {
    if (other.state->zxid == chosen.state->zxid && other.digest != chosen.digest) {
      return fail(ErrorCode::corrupt, "'" + chosen.path + "' and '" + other.path + "' have different trees at zxid " +
                                          shown_zxid(chosen.state->zxid) +
                                          ". Is a log file missing? Specify only complete directories");
    }
  }
  return {};
}

Status check_majority(const std::vector<ZookeeperDirectory>& directories) {
  const ZookeeperDirectory& newest = most_up_to_date(directories);
  if (!newest.is_of_ensemble) {
    return {};
  }
  std::set<fs::path> paths;
  for (const ZookeeperDirectory& directory : directories) {
    std::error_code error;
    paths.insert(fs::canonical(directory.path, error));
  }
  const std::size_t majority = count_voters(newest.state->tree) / 2 + 1;
  if (paths.size() >= majority) {
    return {};
  }
  return fail(ErrorCode::invalid, "'" + newest.path + "' belongs to an ensemble. The directories of fewer than " +
                                      std::to_string(majority) + " of its voters may lack acknowledged writes");
}

}  // namespace quorate::zookeeper
