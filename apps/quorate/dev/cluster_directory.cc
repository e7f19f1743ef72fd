#include "dev/cluster_directory.h"

#include <algorithm>
#include <cerrno>
#include <cstdio>
#include <filesystem>
#include <fstream>
#include <iterator>
#include <sstream>
#include <system_error>

#include <fcntl.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/quoting.h"
#include "env/posix/address.h"
#include "env/posix/file_replacement.h"
#include "env/posix/system_error.h"
#include "server/command_line/output.h"
#include "server/data/etcd_fence.h"

namespace quorate::dev {
namespace {

namespace fs = std::filesystem;

constexpr std::string_view kMark = "quorate-dev 1\n";
constexpr std::string_view kIdentityBegins = "quorate-data ";
constexpr std::size_t kNamesShown = 3;  // maximum number of unrelated files listed in an error message

std::string read_text(const std::string& path) {
  std::ifstream file(path, std::ios::binary);
  std::stringstream text;
  text << file.rdbuf();
  return text.str();
}

/// Parses the node lines of the marker file. Returns nullopt if `quorate dev` did not write them.
std::optional<std::vector<NodePlan>> parse_nodes(const std::string& text) {
  std::vector<NodePlan> nodes;
  std::istringstream lines(text);
  std::string line;
  while (std::getline(lines, line)) {
    std::istringstream fields(line);
    NodePlan node;
    fields >> node.name;
    std::vector<std::uint16_t> ports{std::istream_iterator<std::uint16_t>(fields), {}};
    const bool is_well_formed = fields.eof() && ports.size() >= 2 && ports.size() <= 7;
    const bool is_next_node = nodes.size() != kMaxNodes && node.name == name_of_node(nodes.size());
    if (!is_well_formed || !is_next_node) {
      return std::nullopt;
    }
    ports.resize(7);
    node.client_port = ports[0];
    node.peer_port = ports[1];
    node.zookeeper_port = ports[2];
    node.tikv_port = ports[3];
    node.joins = ports[4] != 0;
    node.txn_port = ports[5];
    node.host = ports[6];
    nodes.push_back(std::move(node));
  }
  return nodes.empty() || nodes.size() >= kMinNodes ? std::optional(std::move(nodes)) : std::nullopt;
}

/// The nodes that the marker file lists, or nullopt if there is no marker file.
std::optional<std::vector<NodePlan>> read_mark(const std::string& folder) {
  const std::string text = read_text(folder + "/cluster");
  return text.starts_with(kMark) ? parse_nodes(text.substr(kMark.size())) : std::nullopt;
}

std::vector<std::string> names_in(const std::string& folder) {
  std::vector<std::string> names;
  std::error_code error;
  for (fs::directory_iterator at(folder, error); !error && at != fs::directory_iterator(); at.increment(error)) {
    names.push_back(at->path().filename().string());
  }
  std::ranges::sort(names);
  return names;
}

Result<posix::Descriptor> lock_folder(const std::string& path) {
  for (;;) {
    posix::Descriptor folder(::open(path.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC));
    if (!folder.is_open()) {
      return std::unexpected(posix::system_error("open '" + path + "'", errno));
    }
    if (::flock(folder.get(), LOCK_EX | LOCK_NB) != 0) {
      print_format(stderr, "quorate dev: waiting for another command that is using '%s'\n", path.c_str());
      if (::flock(folder.get(), LOCK_EX) != 0) {
        return std::unexpected(posix::system_error("lock '" + path + "'", errno));
      }
    }
    struct stat locked{};
    struct stat present{};
    if (::fstat(folder.get(), &locked) == 0 && ::stat(path.c_str(), &present) == 0 && locked.st_ino == present.st_ino) {
      return folder;
    }
    // Another command deleted and recreated the folder. Retry.
  }
}

/// True if `quorate serve` creates a file with this name in a data directory. See
/// docs/internals/formats/data_directory.md.
bool is_name_of_node_data(std::string_view name) {
  constexpr std::string_view kNames[] = {"log",
                                         "engine",
                                         "met_lives",
                                         "met_lives.new",
                                         "identity.new",
                                         "member",
                                         "refused_copy",
                                         "forced_start",
                                         "applying",
                                         "last_members",
                                         "last_members.new",
                                         "backup_points",
                                         "backup_points.new",
                                         "forced_peer_urls",
                                         "superseded",
                                         "refused_orders",
                                         "quorum_recovery"};
  return std::ranges::find(kNames, name) != std::end(kNames) || name.starts_with("engine.damaged-") ||
         name.starts_with("quarantined-") || name.starts_with("skipped-") || name.starts_with("password_reset") ||
         server::is_etcd_fence_name(name);
}

/// Deletes files and keeps the first error.
class Remover {
 public:
  void file(const std::string& path) {
    std::error_code error;
    fs::remove(path, error);
    note(path, error);
  }
  /// Deletes the files that a node created in its data directory, and the directory if it is then empty.
  void node_data(const std::string& path) {
    std::error_code error;
    if (!fs::is_directory(fs::symlink_status(path, error))) {
      return;
    }
    // The identity file proves that the other files belong to a node. It is deleted last, so that an interrupted
    // deletion can be repeated.
    if (read_text(path + "/identity").starts_with(kIdentityBegins)) {
      for (const std::string& name : names_in(path)) {
        if (is_name_of_node_data(name)) {
          fs::remove_all(path + "/" + name, error);
          note(path + "/" + name, error);
        }
      }
      file(path + "/identity");
    }
    file(path + "/lock");
    ::rmdir(path.c_str());  // fails, as intended, if the directory contains other files
  }
  [[nodiscard]] Status outcome() const { return outcome_; }

 private:
  void note(const std::string& path, const std::error_code& error) {
    if (error && outcome_) {
      outcome_ = std::unexpected(posix::system_error("delete '" + path + "'", error.value()));
    }
  }

  Status outcome_;
};

std::unexpected<Error> not_ours(const std::string& path, const std::vector<std::string>& names) {
  std::string shown;
  for (std::size_t i = 0; i < std::min(names.size(), kNamesShown); ++i) {
    shown += (i == 0 ? "" : ", ") + names[i];
  }
  return fail(ErrorCode::foreign, "'" + path + "' contains files that `quorate dev` did not create: " + shown +
                                      (names.size() > kNamesShown ? ", ..." : "") +
                                      ". Nothing was changed. Specify a new or empty directory: --data-dir " +
                                      shell_word(path + "/quorate-dev"));
}

}  // namespace

std::string absolute_path(const std::string& path) {
  std::error_code ignored;
  fs::path whole = fs::absolute(path, ignored).lexically_normal();
  return (whole.has_filename() ? whole : whole.parent_path()).string();  // strips a trailing slash
}

client::Endpoint NodePlan::endpoint() const { return {posix::loopback(client_port).host, client_port}; }
std::string NodePlan::client_url() const { return "http://" + posix::loopback(client_port).text(); }
std::string NodePlan::zookeeper_address() const { return posix::loopback(zookeeper_port).text(); }
std::string NodePlan::tikv_address() const { return posix::loopback(tikv_port).text(); }
std::string NodePlan::txn_address() const { return posix::loopback(txn_port).text(); }
std::string NodePlan::peer_url() const { return "http://" + posix::loopback(peer_port).text(); }

std::optional<ClusterDirectory> ClusterDirectory::find(const std::string& path) {
  ClusterDirectory folder(absolute_path(path));
  std::optional<std::vector<NodePlan>> nodes = read_mark(folder.path_);
  if (!nodes) {
    return std::nullopt;
  }
  folder.nodes_ = std::move(*nodes);
  return folder;
}

std::optional<ClusterDirectory> ClusterDirectory::find_and_lock(const std::string& path) {
  if (!find(path)) {
    return std::nullopt;
  }
  Result<posix::Descriptor> lock = lock_folder(absolute_path(path));
  // Read the folder again, because it may have changed before we acquired the lock.
  std::optional<ClusterDirectory> folder = find(path);
  if (folder && lock) {
    folder->lock_ = std::move(*lock);
  }
  return folder;
}

Result<ClusterDirectory> ClusterDirectory::make_and_lock(const std::string& path) {
  ClusterDirectory folder(absolute_path(path));
  std::error_code error;
  const bool is_made = fs::create_directories(folder.path_, error);
  if (error) {
    return std::unexpected(posix::system_error("create directory '" + folder.path_ + "'", error.value()));
  }
  Result<posix::Descriptor> lock = lock_folder(folder.path_);
  QUORATE_TRY(lock);
  folder.lock_ = std::move(*lock);
  if (std::optional<std::vector<NodePlan>> nodes = read_mark(folder.path_)) {
    folder.nodes_ = std::move(*nodes);
    return folder;
  }
  std::vector<std::string> names = names_in(folder.path_);
  std::erase(names, "lost+found");  // the root of a file system always has this folder
  if (!names.empty()) {
    return not_ours(folder.path_, names);
  }
  if (const Status written = folder.write_nodes({}); !written) {
    if (is_made) {
      ::rmdir(folder.path_.c_str());
    }
    return std::unexpected(written.error());
  }
  return folder;
}

Status ClusterDirectory::write_nodes(std::vector<NodePlan> nodes) {
  std::string text(kMark);
  for (const NodePlan& node : nodes) {
    std::vector<int> numbers = {node.client_port, node.peer_port,     node.zookeeper_port,
                                node.tikv_port,   node.joins ? 1 : 0, node.txn_port,
                                node.host};
    while (numbers.size() > 2 && numbers.back() == 0) {
      numbers.pop_back();
    }
    text += node.name;
    for (const int number : numbers) {
      text += " " + std::to_string(number);
    }
    text += "\n";
  }
  QUORATE_TRY(posix::replace_file(path_ + "/cluster", text));
  nodes_ = std::move(nodes);
  return {};
}

std::vector<std::string> ClusterDirectory::node_names() const {
  std::vector<std::string> names;
  while (names.size() < std::max(nodes_.size(), kMinNodes)) {
    names.push_back(name_of_node(names.size()));
  }
  return names;
}

Status ClusterDirectory::forget_nodes() {
  Remover remover;
  for (const std::string& name : node_names()) {
    const std::string path = path_ + "/" + name;
    remover.node_data(path);
    remover.file(path + ".pid");
  }
  QUORATE_TRY(remover.outcome());
  return write_nodes({});
}

Result<std::vector<std::string>> ClusterDirectory::remove() {
  Remover remover;
  for (const std::string& name : node_names()) {
    const std::string path = path_ + "/" + name;
    remover.node_data(path);
    remover.file(path + ".pid");
    remover.file(path + ".log");
    remover.file(path + ".faults");
  }
  remover.file(play_file(".pid"));
  remover.file(play_file(".log"));
  QUORATE_TRY(remover.outcome());
  remover.file(path_ + "/cluster.new");
  remover.file(path_ + "/cluster");
  const std::vector<std::string> nodes = node_names();
  std::vector<std::string> left;
  for (const std::string& name : names_in(path_)) {
    const std::string path = path_ + "/" + name;
    const std::vector<std::string> below =
        std::ranges::find(nodes, name) == nodes.end() ? std::vector<std::string>() : names_in(path);
    for (const std::string& one : below) {
      left.push_back(path + "/" + one);
    }
    if (below.empty()) {
      left.push_back(path);
    }
  }
  if (left.empty()) {
    ::rmdir(path_.c_str());  // fails for a mount point, which then stays as an empty folder
  }
  return left;
}

}  // namespace quorate::dev
