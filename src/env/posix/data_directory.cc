#include "env/posix/data_directory.h"

#include <algorithm>
#include <array>
#include <cerrno>
#include <charconv>
#include <filesystem>
#include <optional>
#include <string_view>
#include <utility>

#include <dirent.h>
#include <fcntl.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/text.h"
#include "base/version.h"
#include "env/posix/entropy.h"
#include "env/posix/file_replacement.h"
#include "env/posix/system_error.h"

namespace quorate::posix {
namespace {

constexpr std::string_view kMagic = "quorate-data";
constexpr std::size_t kLargestIdentity = 1U << 20;
// The placeholder file in kMarkerFolder. Most other files in that folder would be mistaken for part of a restore.
constexpr std::string_view kMarkerFile = "restore.log";

std::unexpected<Error> refused(const std::string& what, int number) {
  return std::unexpected(system_error(what, number));
}

/// An FNV-1a checksum. It only has to detect an edited or incomplete line, not disk corruption.
std::uint64_t checksum_of(std::string_view text) {
  std::uint64_t sum = 0xCBF29CE484222325ULL;
  for (const char byte : text) {
    sum = (sum ^ static_cast<unsigned char>(byte)) * 0x100000001B3ULL;
  }
  return sum;
}

struct Identity {
  std::uint64_t version = 0;
  DataIdentity who;
  DataOrigin origin;
  std::uint64_t data_dir_id = 0;
  std::uint64_t incarnation = 0;
  std::uint64_t marked_at = 0;   ///< the incarnation that recorded that kMarkerFolder exists; 0: none did
  Version required_version = 0;  ///< see DataDirectory::require_version(); 0: the line is missing
  std::string later_lines{};     ///< lines that a later version added; this version keeps them
  std::string critical_line{};   ///< the first unknown line that is marked critical ("!")
};

/// Formats the identity file line for a learner. The line is marked critical ("!"), because an older program would
/// treat the learner as a voter.
std::string line_of_learner(const DataOrigin::Member& member) { return "!learner " + hex(member.node.value()) + "\n"; }

/// Formats the identity file line for a voter weight. The line is marked critical ("!"), so that an older program
/// refuses the file instead of ignoring the weights and using majorities.
std::string line_of_weight(const quorum::VoterWeight& one) {
  return "!weight " + hex(one.node.value()) + " " + hex(one.group) + " " + hex(one.weight) + "\n";
}

/// Parses the line of the identity file that gives a voter's weight. Returns nullopt for any other line.
std::optional<quorum::VoterWeight> read_weight(std::string_view line) {
  std::array<std::uint64_t, 3> numbers{};
  std::size_t at = line.find(' ');
  for (std::uint64_t& number : numbers) {
    if (at >= line.size()) {
      return std::nullopt;
    }
    const char* const end = std::from_chars(line.data() + at + 1, line.data() + line.size(), number, 16).ptr;
    at = static_cast<std::size_t>(end - line.data());
  }
  const quorum::VoterWeight weight{numbers[1], NodeId(numbers[0]), static_cast<std::uint32_t>(numbers[2])};
  return line_of_weight(weight) == line ? std::optional(weight) : std::nullopt;
}

std::string encode(const Identity& identity) {
  std::string text(kMagic);
  const quorum::PhaseSizes& sizes = identity.who.quorum_sizes;
  const std::string quorums =
      sizes.are_majorities() ? ""
                             : "quorums " + std::to_string(sizes.phase_1) + " " + std::to_string(sizes.phase_2) + "\n";
  const std::string restored = identity.who.restored == 0 ? "" : "restored " + hex(identity.who.restored) + "\n";
  text += " " + std::to_string(kDataDirectoryVersion) + "\ncluster " + hex(identity.who.cluster.value()) + "\nmember " +
          hex(identity.who.member.value()) + "\nprotocol " + identity.who.protocol + "\n" + quorums + "origin " +
          (identity.origin.kind == DataOrigin::Kind::bootstrapped ? "founded" : "joined") + "\n";
  for (const DataOrigin::Member& member : identity.origin.members) {
    text += "known " + hex(member.node.value()) + " " + member.urls + "\n";
  }
  text +=
      restored + "birth " + hex(identity.data_dir_id) + "\nincarnation " + std::to_string(identity.incarnation) + "\n";
  for (const DataOrigin::Member& member : identity.origin.members) {
    text += member.votes ? "" : line_of_learner(member);
  }
  for (const quorum::VoterWeight& one : identity.origin.weights) {
    text += line_of_weight(one);
  }
  text += identity.marked_at == 0 ? "" : "+marker " + std::to_string(identity.marked_at) + "\n";
  if (identity.required_version != 0) {
    text += "!needs-version " + std::to_string(identity.required_version) + "\n";
  }
  text += identity.later_lines;
  return text + "checksum " + hex(checksum_of(text)) + "\n";
}

/// Removes "name value\n" from the front of `text` and returns the value; nullopt if it is not there.
std::optional<std::string_view> take_line(std::string_view& text, std::string_view name) {
  const std::size_t end = text.find('\n');
  if (end == std::string_view::npos || !text.starts_with(name)) {
    return std::nullopt;
  }
  if (end <= name.size() || text[name.size()] != ' ') {
    return std::nullopt;
  }
  const std::string_view value = text.substr(name.size() + 1, end - name.size() - 1);
  text.remove_prefix(end + 1);
  return value;
}

std::optional<std::uint64_t> take_number(std::string_view& text, std::string_view name, int base) {
  const std::optional<std::string_view> line = take_line(text, name);
  return line ? parse_number(*line, base) : std::nullopt;
}

/// Parses the "quorums" line. Returns false if it is missing or malformed.
bool take_quorums(std::string_view& text, quorum::PhaseSizes& sizes) {
  const std::optional<std::string_view> line = take_line(text, "quorums");
  if (!line) {
    return false;
  }
  const char* const end = line->data() + line->size();
  const auto first = std::from_chars(line->data(), end, sizes.phase_1);
  if (first.ec != std::errc() || first.ptr == end || *first.ptr != ' ') {
    return false;
  }
  const auto second = std::from_chars(first.ptr + 1, end, sizes.phase_2);
  return second.ec == std::errc() && second.ptr == end;
}

/// Parses the "origin" and "known" lines. Returns false if they are malformed.
bool take_origin(std::string_view& text, DataOrigin& origin) {
  const std::optional<std::string_view> kind = take_line(text, "origin");
  if (kind != "founded" && kind != "joined") {
    return false;
  }
  origin.kind = kind == "founded" ? DataOrigin::Kind::bootstrapped : DataOrigin::Kind::joined;
  while (text.starts_with("known ")) {
    const std::optional<std::string_view> line = take_line(text, "known");
    const std::size_t space = line ? line->find(' ') : std::string_view::npos;
    std::uint64_t node = 0;
    if (space == std::string_view::npos ||
        std::from_chars(line->data(), line->data() + space, node, 16).ptr != line->data() + space) {
      return false;
    }
    origin.members.push_back({NodeId(node), std::string(line->substr(space + 1))});
  }
  return true;
}

/// Consumes the lines "+NAME VALUE" and "!NAME VALUE", which were added after format version 4. Unknown lines with "+"
/// come from later versions and are kept. An unknown line with "!" is an error.
void take_added_lines(std::string_view& text, Identity& identity) {
  while (text.starts_with('+') || text.starts_with('!')) {
    const std::string_view line = text.substr(0, std::min(text.find('\n'), text.size() - 1) + 1);
    text.remove_prefix(line.size());
    const auto learner = std::ranges::find(identity.origin.members, line, line_of_learner);
    if (learner != identity.origin.members.end()) {
      learner->votes = false;
      continue;
    }
    if (const std::optional<quorum::VoterWeight> weight = read_weight(line)) {
      identity.origin.weights.push_back(*weight);
      continue;
    }
    if (std::string_view rest = line; const auto marked_at = take_number(rest, "+marker", 10)) {
      identity.marked_at = *marked_at;
      continue;
    }
    std::string_view rest = line;
    if (const auto needed = take_number(rest, "!needs-version", 10); needed && *needed <= kNewestVersion) {
      identity.required_version = static_cast<Version>(*needed);
      continue;
    }
    if (line.front() == '!' && identity.critical_line.empty()) {
      identity.critical_line = line.substr(1, line.size() - 2);
    }
    identity.later_lines += line;
  }
}

/// Parses the identity file; nullopt if it is damaged. If it has a newer format, only the result's version is set.
/// Format 1 lacks the origin, and formats before 4 lack the data directory id.
std::optional<Identity> decode(std::string_view text) {
  const std::string_view whole = text;
  Identity identity;
  const auto version = take_number(text, kMagic, 10);
  if (!version.has_value()) {
    return std::nullopt;
  }
  identity.version = *version;
  if (identity.version > kDataDirectoryVersion) {
    return identity;
  }
  const auto cluster = take_number(text, "cluster", 16);
  const auto member = take_number(text, "member", 16);
  const auto protocol = take_line(text, "protocol");
  quorum::PhaseSizes sizes;
  if (text.starts_with("quorums ") && !take_quorums(text, sizes)) {
    return std::nullopt;
  }
  if (identity.version > 1 && !take_origin(text, identity.origin)) {
    return std::nullopt;
  }
  const bool is_restored = text.starts_with("restored ");
  const auto restored = is_restored ? take_number(text, "restored", 16) : std::optional<std::uint64_t>(0);
  const auto data_dir_id = identity.version >= 4 ? take_number(text, "birth", 16) : std::optional<std::uint64_t>(0);
  const auto incarnation = take_number(text, "incarnation", 10);
  take_added_lines(text, identity);
  const std::string_view summed = whole.substr(0, whole.size() - text.size());
  const auto checksum = take_number(text, "checksum", 16);
  const bool lacks_line = !cluster || !member || !protocol || !restored || !data_dir_id || !incarnation || !checksum;
  if (lacks_line || *checksum != checksum_of(summed) || !text.empty()) {
    return std::nullopt;
  }
  identity.who = {ClusterId(*cluster), NodeId(*member), std::string(*protocol), *restored, sizes};
  identity.data_dir_id = *data_dir_id;
  identity.incarnation = *incarnation;
  return identity;
}

/// The file's bytes, at most kLargestIdentity; nullopt if there is no such file.
Result<std::optional<std::string>> read_small(int directory, const char* name, const std::string& path) {
  const Descriptor file(::openat(directory, name, O_RDONLY | O_CLOEXEC | O_NOFOLLOW));
  if (!file.is_open()) {
    return errno == ENOENT ? Result<std::optional<std::string>>(std::nullopt)
                           : refused("open '" + path + "/" + name + "'", errno);
  }
  std::string bytes(kLargestIdentity, '\0');
  const ssize_t got = ::pread(file.get(), bytes.data(), bytes.size(), 0);
  if (got < 0) {
    return refused("read '" + path + "/" + name + "'", errno);
  }
  bytes.resize(static_cast<std::size_t>(got));
  return bytes;
}

/// The id of the process that holds the lock, or "unknown".
std::string holder_of(int directory, const std::string& path) {
  const Result<std::optional<std::string>> holder = read_small(directory, "lock", path);
  const bool known = holder.has_value() && holder->has_value() && !(*holder)->empty();
  return known ? (*holder)->substr(0, (*holder)->find('\n')) : "unknown";
}

/// True if the directory contains more than the lock and the remains of an interrupted start.
bool holds_data(const std::string& path, bool ignores_foreign) {
  DIR* stream = ::opendir(path.c_str());
  bool found = false;
  while (stream != nullptr && !found) {
    const dirent* entry = ::readdir(stream);
    if (entry == nullptr) {
      break;
    }
    const std::string_view name = entry->d_name;
    const bool is_of_file_system = name == "." || name == ".." || name == "lost+found";
    const bool precedes_identity = name == "lock" || name == "identity.new";
    found = !is_of_file_system && !precedes_identity && (!ignores_foreign || is_node_data_name(name));
  }
  if (stream != nullptr) {
    ::closedir(stream);
  }
  return found;
}

Result<Identity> read_identity(std::string_view text, const std::string& path) {
  std::optional<Identity> found = decode(text);
  if (!found.has_value()) {
    return fail(ErrorCode::corrupt, "'" + path + "/identity' is damaged",
                "restore the directory from a copy taken "
                "while the node was stopped, or let the node rejoin as a new member");
  }
  if (found->version > kDataDirectoryVersion) {
    return fail(ErrorCode::newer_format,
                "data directory '" + path + "' has format version " + std::to_string(found->version) +
                    "; this program reads versions up to " + std::to_string(kDataDirectoryVersion),
                "use a newer binary");
  }
  if (!found->critical_line.empty()) {
    return fail(ErrorCode::newer_format,
                "'" + path + "/identity' has a line that this program (version " + std::to_string(kNewestVersion) +
                    ") must know and does not: '" + found->critical_line + "'",
                "use a newer binary");
  }
  return std::move(*found);
}

/// Returns a random id in place of 0.
std::uint64_t or_random(std::uint64_t id) {
  while (id == 0) {
    id = SystemEntropy().next();
  }
  return id;
}

std::string describe(const DataIdentity& who) {
  const std::string sizes = who.quorum_sizes.are_majorities() ? "" : ", quorums of " + who.quorum_sizes.text();
  return "member " + hex(who.member.value()) + " of cluster " + hex(who.effective_cluster().value()) + " (" +
         who.protocol + sizes + ")";
}

}  // namespace

bool is_node_data_name(std::string_view name) {
  constexpr std::array<std::string_view, 8> kNames{"identity", "identity.new",    "log",       "log.new", "met_lives",
                                                   "engine",   "quorum_recovery", "superseded"};
  return std::ranges::find(kNames, name) != kNames.end() || name.starts_with("engine.damaged-");
}

ClusterId DataIdentity::effective_cluster() const {
  const ClusterId mixed(cluster.value() ^ restored);
  return mixed.is_none() ? cluster : mixed;
}

Result<std::optional<StoredIdentity>> DataDirectory::look(const std::string& path) {
  const Descriptor directory(::open(path.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC));
  if (!directory.is_open()) {
    return errno == ENOENT ? Result<std::optional<StoredIdentity>>(std::nullopt)
                           : refused("open data directory '" + path + "'", errno);
  }
  const Result<std::optional<std::string>> text = read_small(directory.get(), "identity", path);
  if (!text.has_value()) {
    return std::unexpected(text.error());
  }
  if (!text->has_value()) {
    return std::nullopt;  // there is no identity file; open() decides whether that is an error
  }
  const Result<Identity> found = read_identity(**text, path);
  QUORATE_TRY(found);
  return StoredIdentity{found->who, found->origin, found->data_dir_id, found->required_version,
                        Incarnation(found->incarnation)};
}

/// True if kMarkerFolder is missing although the identity file's "+marker" line says that it was created. The line
/// counts only if it names the current incarnation. Otherwise an older version, which ignores the folder, has run
/// since, and may have gone on using the data after the folder was removed.
bool DataDirectory::has_lost_marker(const std::string& path) {
  const Descriptor directory(::open(path.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC));
  const Result<std::optional<std::string>> text = read_small(directory.get(), "identity", path);
  const std::optional<Identity> found = text && *text ? decode(**text) : std::nullopt;
  struct stat about{};
  const bool was_marked_at_last_start = found && found->marked_at != 0 && found->marked_at == found->incarnation;
  if (!was_marked_at_last_start || !found->critical_line.empty()) {
    return false;
  }
  return ::fstatat(directory.get(), std::string(kMarkerFolder).c_str(), &about, AT_SYMLINK_NOFOLLOW) != 0 &&
         errno == ENOENT;
}

Result<std::string> DataDirectory::process_using(const std::string& path) {
  const Descriptor directory(::open(path.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC));
  if (!directory.is_open()) {
    return refused("open data directory '" + path + "'", errno);
  }
  const Descriptor lock(::openat(directory.get(), "lock", O_RDONLY | O_CLOEXEC | O_NOFOLLOW));
  if (!lock.is_open()) {
    return errno == ENOENT ? Result<std::string>("") : refused("open '" + path + "/lock'", errno);
  }
  if (::flock(lock.get(), LOCK_SH | LOCK_NB) == 0) {
    return "";
  }
  return errno == EWOULDBLOCK ? Result<std::string>(holder_of(directory.get(), path))
                              : refused("lock '" + path + "/lock'", errno);
}

Result<DataDirectory> DataDirectory::open(const std::string& path, const DataIdentity& identity,
                                          const DataOrigin& origin, const std::function<bool()>& is_unused,
                                          DataSharing sharing, const std::function<void()>& free_space) {
  DataDirectory directory;
  directory.sharing_ = sharing;
  directory.path_ = path;
  QUORATE_TRY(directory.make_or_check());
  QUORATE_TRY(directory.lock());
  QUORATE_TRY(directory.check_identity(identity, origin, is_unused));
  free_space();
  directory.incarnation_ = directory.incarnation_.next();
  directory.data_dir_id_ = or_random(directory.data_dir_id_);
  if (sharing.has_marker) {
    QUORATE_TRY(directory.make_marker());
  }
  QUORATE_TRY(directory.write_identity());
  return directory;
}

Status DataDirectory::upgrade(const std::string& path, const std::function<Status()>& convert,
                              const DataOrigin& origin) {
  DataDirectory directory;
  directory.path_ = path;
  QUORATE_TRY(directory.make_or_check());
  QUORATE_TRY(directory.lock());
  const Result<std::optional<std::string>> text = read_small(directory.directory_.get(), "identity", path);
  QUORATE_TRY(text);
  const Result<Identity> found = read_identity(text->value_or(""), path);
  QUORATE_TRY(found);
  QUORATE_TRY(convert());
  directory.identity_ = found->who;
  directory.origin_ = found->origin.members.empty() ? origin : found->origin;
  directory.incarnation_ = Incarnation(found->incarnation);
  directory.data_dir_id_ = or_random(found->data_dir_id);
  directory.sharing_.has_marker = found->marked_at == found->incarnation;
  directory.required_version_ = std::max(found->required_version, kOldestVersion);
  directory.later_lines_ = found->later_lines;
  return directory.write_identity();
}

Status DataDirectory::change_cluster(ClusterId cluster) {
  identity_.restored = identity_.cluster.value() ^ cluster.value();
  return write_identity();
}

Status DataDirectory::require_version(Version version) {
  if (version <= required_version_) {
    return {};
  }
  const Version before = std::exchange(required_version_, version);
  const Status written = write_identity();
  if (!written) {
    required_version_ = before;
  }
  return written;
}

Status make_parent_directories(const std::string& path) {
  std::filesystem::path above = ".";
  for (const std::filesystem::path& name : (std::filesystem::path(path) / "").parent_path().parent_path()) {
    const std::filesystem::path directory = above / name;
    if (::access(directory.c_str(), F_OK) != 0) {
      const bool exists = ::mkdir(directory.c_str(), 0700) == 0 || errno == EEXIST;
      const Descriptor parent(exists ? ::open(above.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC) : -1);
      if (!parent.is_open() || ::fsync(parent.get()) != 0) {
        return refused("create the parent directories of '" + path + "'", errno);
      }
    }
    above = directory;
  }
  return {};
}

Status DataDirectory::make_or_check() {
  QUORATE_TRY(make_parent_directories(path_));
  const bool made = ::mkdir(path_.c_str(), 0700) == 0;
  if (!made && errno != EEXIST) {
    return refused("create data directory '" + path_ + "'", errno);
  }
  directory_ = Descriptor(::open(path_.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC));
  if (!directory_.is_open()) {
    return refused("open data directory '" + path_ + "'", errno);
  }
  if (made) {
    // Sync the parent directory. Otherwise a power loss could remove the whole directory, and the node would start as a
    // new one.
    const Descriptor parent(::openat(directory_.get(), "..", O_RDONLY | O_DIRECTORY | O_CLOEXEC));
    if (!parent.is_open() || ::fsync(parent.get()) != 0) {
      return refused("sync the parent directory of '" + path_ + "'", errno);
    }
  }
  struct stat about{};
  if (::fstat(directory_.get(), &about) != 0) {
    return refused("stat data directory '" + path_ + "'", errno);
  }
  open_to_others_ = (about.st_mode & 0077) != 0 ? about.st_mode & 0777 : 0;
  if (::access(path_.c_str(), W_OK | X_OK) != 0) {
    return refused("write to data directory '" + path_ + "'", errno);
  }
  // This is checked before taking the lock, so that a failed start leaves no lock file. A concurrent start cannot cause
  // a false error, because it writes the identity before any data.
  return check_has_identity(path_, sharing_);
}

Status DataDirectory::check_has_identity(const std::string& path, DataSharing sharing) {
  if (holds_data(path, sharing.allows_foreign_files) && ::access((path + "/identity").c_str(), F_OK) != 0) {
    return fail(ErrorCode::corrupt,
                "data directory '" + path +
                    "' holds files but no identity: it is not Quorate's, or its identity file "
                    "was removed",
                "choose another directory");
  }
  return {};
}

Status DataDirectory::lock() {
  const auto no_fork = delay_forks();
  lock_ = Descriptor(::openat(directory_.get(), "lock", O_RDWR | O_CREAT | O_CLOEXEC | O_NOFOLLOW, 0600));
  if (!lock_.is_open()) {
    return refused("open '" + path_ + "/lock'", errno);
  }
  if (::flock(lock_.get(), LOCK_EX | LOCK_NB) != 0) {
    if (errno != EWOULDBLOCK) {
      return refused("lock '" + path_ + "/lock'", errno);
    }
    return fail(
        ErrorCode::busy,
        "data directory '" + path_ + "' is in use by another process (pid " + holder_of(directory_.get(), path_) + ")",
        "stop it, or choose another directory");
  }
  const std::string pid = std::to_string(::getpid()) + "\n";
  if (::ftruncate(lock_.get(), 0) != 0 ||
      ::pwrite(lock_.get(), pid.data(), pid.size(), 0) != static_cast<ssize_t>(pid.size())) {
    return refused("write '" + path_ + "/lock'", errno);
  }
  return {};
}

Status DataDirectory::check_identity(const DataIdentity& wanted, const DataOrigin& origin,
                                     const std::function<bool()>& is_unused) {
  const Result<std::optional<std::string>> text = read_small(directory_.get(), "identity", path_);
  if (!text.has_value()) {
    return std::unexpected(text.error());
  }
  if (!text->has_value()) {
    is_new_ = true;
    identity_ = wanted;
    origin_ = origin;
    return {};
  }
  const Result<Identity> found = read_identity(**text, path_);
  if (!found.has_value()) {
    return std::unexpected(found.error());
  }
  if (found->required_version < kOldestVersion) {
    return fail(ErrorCode::invalid, "data directory '" + path_ + "' is from an earlier release, and needs a migration",
                "start its member once with this release: docs/operating/upgrades.md#older-releases");
  }
  DataIdentity configured = wanted;
  configured.restored = found->who.restored;
  const bool is_replaced = found->who != configured && is_unused();
  if (found->who != configured && !is_replaced) {
    return fail(ErrorCode::foreign,
                "data directory '" + path_ + "' belongs to " + describe(found->who) + "; this node is configured as " +
                    describe(configured) +
                    "; correct name, initial-cluster or data-dir, or, if this member was added later or has "
                    "moved, start it with --initial-cluster-state=existing");
  }
  identity_ = is_replaced ? wanted : found->who;
  origin_ = is_replaced || found->origin.members.empty() ? origin : found->origin;
  incarnation_ = Incarnation(found->incarnation);
  data_dir_id_ = found->data_dir_id;
  required_version_ = found->required_version;
  later_lines_ = found->later_lines;
  return {};
}

/// Creates kMarkerFolder and syncs it, before the identity file says that it exists. Otherwise a power loss could drop
/// the folder, and the next start would conclude that an operator had removed it.
Status DataDirectory::make_marker() {
  const std::string name(kMarkerFolder);
  if ((::mkdirat(directory_.get(), name.c_str(), 0700) != 0 && errno != EEXIST) || ::fsync(directory_.get()) != 0) {
    return refused("create directory '" + path_ + "/" + name + "'", errno);
  }
  // Put a file in the folder, because some copy tools drop empty folders. The file is never read, so a failure to
  // create it is ignored.
  const std::string file = name + "/" + std::string(kMarkerFile);
  [[maybe_unused]] const Descriptor created(
      ::openat(directory_.get(), file.c_str(), O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600));
  return {};
}

Status DataDirectory::write_identity() {
  const std::string text = encode({.version = kDataDirectoryVersion,
                                   .who = identity_,
                                   .origin = origin_,
                                   .data_dir_id = data_dir_id_,
                                   .incarnation = incarnation_.value(),
                                   .marked_at = sharing_.has_marker ? incarnation_.value() : 0,
                                   .required_version = required_version_,
                                   .later_lines = later_lines_});
  return replace_file(path_ + "/identity", text, {.directory = &directory_});
}

}  // namespace quorate::posix
