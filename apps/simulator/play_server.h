#pragma once
// `quorate sim serve`: serves the lessons, the playground and their runs. The files are embedded
// (apps/simulator/page).
//
// Each response depends only on the URL of its request. Requests are restricted:
//   1. Only GET is accepted, and a response is limited in simulation steps and in size.
//   2. The Host header must be an IP address, localhost or the host of --listen. This prevents DNS rebinding.
//   3. Other sites cannot request runs. The playground itself runs no inline code and calls no other host.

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

/// Serves on "host:port" until SIGINT or SIGTERM. Returns the exit code.
[[nodiscard]] int serve_play_ui(const std::string& address);

}  // namespace quorate
