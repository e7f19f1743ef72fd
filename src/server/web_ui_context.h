#pragma once
// The inputs of the web UI at /ui (src/server/ui). The UI is created by the main program rather than by the server
// library, because it needs the client code to query all members.

#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "env/posix/loop.h"
#include "net/client/security.h"
#include "net/rpc/server.h"
#include "server/config/options.h"
#include "server/ui/api.h"
#include "server/ui/sessions.h"

namespace quorate::server {

/// The part of the web UI that concerns only the local member.
struct MemberView {
  ui::ApiHandlers parts;
  bool may_write = false;  ///< --ui-write
};

struct WebUiContext {
  posix::EventLoop& loop;
  std::string endpoint;            ///< host:port of this node's client port
  client::Security security;       ///< TLS settings for connections to the members; no user name or password
  std::vector<std::string> hosts;  ///< this node's host names that a browser may use
  rpc::HttpHandler& next;          ///< handles requests for other paths
  MemberView member;
  std::shared_ptr<ui::Sessions> sessions = std::make_shared<ui::Sessions>();
};

using WebUiFactory = std::function<std::unique_ptr<rpc::HttpHandler>(WebUiContext ui_context)>;

/// Builds the context from `options`, which must have passed complete_options(). The web UI connects to the members
/// with this node's certificate, as etcd's gateway does.
[[nodiscard]] WebUiContext make_web_ui_context(const ClientOptions& options, posix::EventLoop& loop,
                                               rpc::HttpHandler& next, MemberView member);

}  // namespace quorate::server
