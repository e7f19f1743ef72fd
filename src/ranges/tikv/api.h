#pragma once
// The handler of the port for TiKV's clients: PD's calls, TiKV's raw commands, gRPC's health check and two pages.
//
// Calls that it lacks end with UNIMPLEMENTED and a text. Timestamps are among them, so a transactional client fails
// before it writes. Owned by the hosted service, on the loop. It outlives the port's connections.

#include <cstddef>
#include <map>
#include <memory>
#include <string_view>

#include "net/rpc/server.h"
#include "ranges/tikv/batch_stream.h"
#include "ranges/tikv/commands.h"
#include "ranges/tikv/context.h"
#include "ranges/tikv/pd.h"

namespace quorate::tikv {

/// `general`, with the limits that TiKV's clients need.
[[nodiscard]] rpc::ServerLimits port_limits(rpc::ServerLimits general);

class Api final : public rpc::Handler, public rpc::HttpHandler {
 public:
  Api(Context context, PdMember self);

  /// The health check fails from now on, and streams end after their last answers.
  void begin_to_stop();
  [[nodiscard]] const Commands& commands() const { return commands_; }
  [[nodiscard]] const std::map<std::string_view, rpc::Method>& methods() const { return methods_; }

  // rpc::Handler
  [[nodiscard]] const rpc::Method* find(std::string_view path) const override;
  [[nodiscard]] bool serves(std::string_view service) const override;
  void on_call(rpc::Call& call) override;
  void on_message(rpc::Call& call, Buffer message) override;
  void on_half_close(rpc::Call& call) override;
  void on_call_gone(rpc::Call& call) override;

  // rpc::HttpHandler
  void on_request(rpc::HttpRequest request, std::shared_ptr<rpc::HttpResponder> responder) override;

 private:
  Context context_;
  Commands commands_;
  BatchStreams streams_;
  Pd pd_;
  std::map<std::string_view, rpc::Method> methods_;  ///< by path
};

}  // namespace quorate::tikv
