#include "env/posix/unix_socket.h"

#include <cerrno>
#include <cstring>

#include <sys/socket.h>
#include <sys/stat.h>
#include <unistd.h>

#include "env/posix/system_error.h"

namespace quorate::posix {
namespace {

const sockaddr* as_any(const sockaddr_un& address) {
  return static_cast<const sockaddr*>(static_cast<const void*>(&address));
}

/// Removes the socket file if no process listens there any more.
Status make_room(const std::string& path, const sockaddr_un& address) {
  struct stat about{};
  if (::lstat(path.c_str(), &about) != 0) {
    return {};  // no file to remove; bind() reports any other problem
  }
  if (!S_ISSOCK(about.st_mode)) {
    return fail(ErrorCode::busy, "cannot listen on '" + path + "': it exists and is not a socket");
  }
  const Descriptor probe(::socket(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0));
  if (::connect(probe.get(), as_any(address), sizeof address) == 0 || errno != ECONNREFUSED) {
    return fail(ErrorCode::busy, "cannot listen on '" + path + "': another process is listening on it");
  }
  ::unlink(path.c_str());
  return {};
}

}  // namespace

Result<Descriptor> listen_on_unix_socket(const std::string& path) {
  sockaddr_un address{};
  address.sun_family = AF_UNIX;
  if (path.size() > kMaxSocketPathBytes) {
    return fail(ErrorCode::invalid, "cannot listen on '" + path + "': a socket path may have at most " +
                                        std::to_string(kMaxSocketPathBytes) + " bytes");
  }
  std::memcpy(address.sun_path, path.data(), path.size());
  QUORATE_TRY(make_room(path, address));
  Descriptor descriptor(::socket(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0));
  if (!descriptor.is_open() || ::bind(descriptor.get(), as_any(address), sizeof address) != 0 ||
      ::listen(descriptor.get(), SOMAXCONN) != 0) {
    return std::unexpected(system_error("listen on '" + path + "'", errno));
  }
  return descriptor;
}

std::string unix_remote_of_user(uid_t user) { return "unix-" + std::to_string(user); }

std::string unix_remote_of_connection(int descriptor) {
  ucred peer{};
  socklen_t size = sizeof peer;
  return ::getsockopt(descriptor, SOL_SOCKET, SO_PEERCRED, &peer, &size) == 0 ? unix_remote_of_user(peer.uid) : "unix";
}

}  // namespace quorate::posix
