#pragma once
// The page of a running cluster at /ui. The program provides it (src/server/ui), because the page asks all members as a
// client does.

#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "env/posix/loop.h"
#include "net/client/security.h"
#include "net/rpc/server.h"
#include "server/config/options.h"
#include "server/ui/api.h"

namespace quorate::server {

/// The data that a page shows only about its own member.
struct MemberView {
  ui::ApiHandlers parts;
  bool may_write = false;  ///< --ui-write
};

struct WebUiContext {
  posix::EventLoop& loop;
  std::string endpoint;            ///< host:port of this node's client port
  client::Security security;       ///< to connect to the members; without a user
  std::vector<std::string> hosts;  ///< names of this node that a browser may use
  rpc::HttpHandler& next;          ///< gets the requests for other paths
  MemberView member;
};

using WebUiFactory = std::function<std::unique_ptr<rpc::HttpHandler>(WebUiContext ui_context)>;

/// `options` must be complete. The members trust this node's certificate, as they do for etcd's gateway.
[[nodiscard]] WebUiContext make_web_ui_context(const ClientOptions& options, posix::EventLoop& loop,
                                        rpc::HttpHandler& next, MemberView member);

}  // namespace quorate::server
