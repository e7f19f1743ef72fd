#pragma once
// Serves a web page in the foreground, for the commands that have --listen.

#include <string>

#include "env/posix/loop.h"
#include "net/rpc/server.h"

namespace quorate {

/// Listens on `address`, prints `title` with the URL of `path`, and runs `loop` until SIGINT or SIGTERM.
[[nodiscard]] Status serve_page(posix::EventLoop& loop, rpc::HttpHandler& handler, const std::string& address,
                                const std::string& title, const std::string& path);

}  // namespace quorate
