#pragma once
// `quorate sim --serve`: the web page Play, and the runs that it shows. The page is compiled in (apps/simulator/page).
//
// Each answer depends only on the link in its request. Only this machine's own pages may send requests:
// 1. only GET is accepted, and the steps and bytes of an answer are limited.
// 2. the Host header must be an IP address, localhost or the host of --serve. This prevents DNS rebinding.
// 3. pages of other sites cannot request runs. The page itself runs no inline code and calls no other host.

#include <memory>
#include <string>

#include "net/rpc/server.h"
#include "play_api.h"

namespace quorate {

class PlayServer final : public rpc::HttpHandler {
 public:
  explicit PlayServer(std::string host) : host_(std::move(host)) {}

  void on_request(rpc::HttpRequest request, std::shared_ptr<rpc::HttpResponder> responder) override;

 private:
  [[nodiscard]] rpc::HttpResponse make_response(const rpc::HttpRequest& request);

  const std::string host_;
  PlayHandler plays_;
};

/// Serves on "host:port" until the process is told to end. Returns the exit code.
[[nodiscard]] int serve_play_ui(const std::string& address);

}  // namespace quorate
