#pragma once
// Listens on a unix socket: a file that clients on the same machine connect to.

#include <cstddef>
#include <string>
#include <string_view>

#include <sys/types.h>
#include <sys/un.h>

#include "base/result.h"
#include "env/posix/files.h"

namespace quorate::posix {

/// Prefix of a unix socket's address; the path follows.
inline constexpr std::string_view kUnixPrefix = "unix:";
inline constexpr std::size_t kMaxSocketPathBytes = sizeof(sockaddr_un::sun_path) - 1;

/// Listens at `path`, replacing any socket file that a dead process left behind. ErrorCode::busy: a process listens
/// there, or the path is not a socket. ErrorCode::invalid: the path is too long. ErrorCode::io: any other system error.
[[nodiscard]] Result<Descriptor> listen_on_unix_socket(const std::string& path);

/// The remote address of a unix socket's client that runs as `user`, such as "unix-1000". It has no port.
[[nodiscard]] std::string unix_remote_of_user(uid_t user);
/// The remote address of an accepted connection. The kernel names the user, so a client cannot choose it.
[[nodiscard]] std::string unix_remote_of_connection(int descriptor);

}  // namespace quorate::posix
