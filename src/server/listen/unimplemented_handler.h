#pragma once
// For ports that serve only HTTP: every gRPC call gets UNIMPLEMENTED.

#include "net/rpc/server.h"

namespace quorate::server {

class UnimplementedHandler final : public rpc::Handler {
 public:
  [[nodiscard]] const rpc::Method* find(std::string_view /*path*/) const override { return nullptr; }
  [[nodiscard]] bool serves(std::string_view /*service*/) const override { return false; }
  void on_call(rpc::Call& /*call*/) override {}
  void on_message(rpc::Call& /*call*/, Buffer /*message*/) override {}
  void on_half_close(rpc::Call& /*call*/) override {}
  void on_call_gone(rpc::Call& /*call*/) override {}
};

}  // namespace quorate::server
