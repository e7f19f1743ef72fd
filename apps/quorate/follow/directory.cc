#include "follow/directory.h"

#include <algorithm>
#include <cerrno>
#include <csignal>
#include <filesystem>
#include <thread>
#include <utility>

#include <fcntl.h>
#include <poll.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <unistd.h>

#include "cluster/snapshot_save.h"
#include "env/posix/system_error.h"

namespace quorate::follow {
namespace {

std::unexpected<Error> refused(const std::string& what) { return std::unexpected(posix::system_error(what, errno)); }

}  // namespace

Result<Directory> Directory::open(const std::string& path, bool creates) {
  if (creates && ::mkdir(path.c_str(), 0700) != 0 && errno != EEXIST) {
    return refused("create '" + path + "'");
  }
  Directory directory;
  directory.path_ = path;
  directory.root_ = posix::Descriptor(::open(path.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC));
  if (!directory.root_.is_open()) {
    return refused("open '" + path + "'");
  }
  Result<std::unique_ptr<posix::EventLoop>> loop = posix::EventLoop::make();
  QUORATE_TRY(loop);
  directory.loop_ = std::move(*loop);
  Result<std::unique_ptr<posix::PosixFiles>> files = posix::PosixFiles::open(path, *directory.loop_);
  QUORATE_TRY(files);
  directory.files_ = std::move(*files);
  if (creates) {
    QUORATE_TRY(directory.files_->sync_directory(".."));
  }
  return directory;
}

Status Directory::lock(bool stops_owner) {
  lock_ = posix::Descriptor(::openat(root_.get(), "lock", O_RDWR | O_CREAT | O_CLOEXEC, 0600));
  struct flock wanted{.l_type = F_WRLCK, .l_whence = SEEK_SET, .l_start = 0, .l_len = 0, .l_pid = 0};
  struct flock owner = wanted;
  if (!lock_.is_open() || ::fcntl(lock_.get(), F_GETLK, &owner) != 0) {
    return refused("lock '" + path_ + "'");
  }
  if (owner.l_type != F_UNLCK) {
    const std::string running = "a follower is running in '" + path_ + "'";
    if (!stops_owner) {
      return fail(ErrorCode::busy, running);
    }
    // The owner's id is 0 if it runs in another container.
    if (owner.l_pid <= 0 || ::kill(owner.l_pid, SIGKILL) != 0) {
      return fail(ErrorCode::busy, running, "stop it first");
    }
  }
  // A killed owner keeps its lock until it has exited, so wait for that.
  if (::fcntl(lock_.get(), stops_owner ? F_SETLKW : F_SETLK, &wanted) != 0) {
    return refused("lock '" + path_ + "'");
  }
  return {};
}

/// A socket's path is limited to about 100 bytes, so it goes through the directory's descriptor.
std::string Directory::socket_path() const { return "/proc/self/fd/" + std::to_string(root_.get()) + "/cutover"; }

Status Directory::listen() {
  sockaddr_un address{.sun_family = AF_UNIX, .sun_path = {}};
  socket_path().copy(address.sun_path, sizeof address.sun_path - 1);
  ::unlink(address.sun_path);
  listener_ = posix::Descriptor(::socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0));
  const auto* const any = static_cast<const sockaddr*>(static_cast<const void*>(&address));
  const bool listens = ::bind(listener_.get(), any, sizeof address) == 0 && ::chmod(address.sun_path, 0600) == 0 &&
                       ::listen(listener_.get(), SOMAXCONN) == 0;
  return listens ? Status() : refused("listen on '" + path_ + "/cutover'");
}

std::optional<client::Socket> Directory::accept(int timeout_ms) {
  pollfd waiting{.fd = listener_.get(), .events = POLLIN, .revents = 0};
  const int accepted = ::poll(&waiting, 1, timeout_ms) > 0 ? ::accept4(waiting.fd, nullptr, nullptr, SOCK_CLOEXEC) : -1;
  return accepted < 0 ? std::nullopt : std::make_optional<client::Socket>(accepted);
}

Result<client::Socket> Directory::connect() const {
  Result<client::Socket> socket = client::connect_to({.socket_path = socket_path()}, /*timeout_ms=*/0);
  if (!socket) {
    return fail(ErrorCode::io, "no follower is running in '" + path_ + "'", "start it, then repeat this command");
  }
  return socket;
}

Result<FollowerState> Directory::make_seed(EtcdClient& etcd, FollowerState state, std::uint64_t base_index) {
  Result<Directory> seed = open(path_ + "/seed", /*creates=*/true);
  QUORATE_TRY(seed);
  const Result<FollowerState> earlier = load_state(seed->files());
  QUORATE_TRY(earlier);
  state.seed_index = earlier->learner == state.learner ? earlier->seed_index : 0;
  if (state.seed_index == 0) {
    QUORATE_TRY(etcd.status());  // the member that responds has now applied `base_index`
    const Result<std::unique_ptr<client::RpcClient>> member = connect_for_snapshot(etcd.endpoint());
    QUORATE_TRY(member);
    Result<etcd::SnapshotStatus> snapshot;
    // The download lowers the priority of its thread.
    std::thread([&] { snapshot = save_snapshot(seed->path() + "/db", **member); }).join();
    QUORATE_TRY(snapshot);
    // etcd 3.4 updates the index in its database only for entries that change something.
    state.seed_index = std::max(snapshot->stats.applied, base_index);
    QUORATE_TRY(save_state(seed->files(), state));
  }
  QUORATE_TRY(save_state(files(), state));
  return state;
}

Result<std::optional<etcd::RestoreOptions>> read_seed(const std::string& path) {
  if (std::error_code error; !std::filesystem::exists(path + "/db", error)) {
    return std::nullopt;
  }
  Result<Directory> seed = Directory::open(path, /*creates=*/false);
  QUORATE_TRY(seed);
  const Result<FollowerState> state = load_state(seed->files());
  QUORATE_TRY(state);
  if (state->seed_index == 0) {
    return fail(ErrorCode::invalid, "'" + path + "' is neither a complete seed nor a data directory of etcd");
  }
  return etcd::RestoreOptions{.file = path + "/db",
                              .commands_to_replay = {},
                              .member = {},
                              .standby = {{ClusterId(state->cluster), state->learner, state->seed_index}}};
}

}  // namespace quorate::follow
