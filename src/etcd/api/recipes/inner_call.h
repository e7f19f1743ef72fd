#pragma once
// A call that this server makes to itself on behalf of a client. The Lock and Election services use it to send ordinary
// key and lease requests with the client's credentials.
//
// Invariants:
//   1. The recipe receives responses in a later loop iteration, never inside a call of the Api.
//   2. Destroying the object cancels the call.
// Owned by a recipe, on the loop.

#include <array>
#include <deque>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "base/bytes.h"
#include "base/callback.h"
#include "env/timer.h"
#include "etcd/api/api_context.h"
#include "net/rpc/server.h"

namespace quorate::etcd {

/// The client's credentials, for use by inner calls. They are copied, because an inner call may outlive the client's
/// call.
struct Caller {
  explicit Caller(const rpc::Call& call);

  static constexpr std::array<std::string_view, 3> kKeys = {"token", "authorization", "grpcgateway-accept"};
  std::array<std::string, kKeys.size()> values;  ///< one value for each of kKeys
  std::string common_name;
  std::string certificate_name;
  std::string remote;
};

class InnerCall final : public rpc::Call {
 public:
  /// `ready` is called when a message arrives or the call ends. It is called again if, after the recipe takes a
  /// message, another message or the end of the call is pending.
  InnerCall(const ApiContext& api, rpc::Handler& server, const Caller& caller, std::string_view path, Buffer request,
            Instant deadline, Callback<> ready);
  ~InnerCall() override;
  InnerCall(const InnerCall&) = delete;
  InnerCall& operator=(const InnerCall&) = delete;

  /// Returns nullopt if no message is queued.
  [[nodiscard]] std::optional<Buffer> next_message();
  [[nodiscard]] bool is_finished() const { return is_finished_; }
  [[nodiscard]] rpc::Code code() const { return code_; }
  [[nodiscard]] const std::string& text() const { return text_; }

  // ---- rpc::Call
  [[nodiscard]] const rpc::Method& method() const override { return method_; }
  [[nodiscard]] std::string_view metadata(std::string_view key) const override;
  [[nodiscard]] std::string_view remote() const override { return caller_.remote; }
  [[nodiscard]] Instant deadline() const override { return deadline_; }
  [[nodiscard]] std::string_view peer_common_name() const override { return caller_.common_name; }
  [[nodiscard]] std::string_view certificate_name() const override { return caller_.certificate_name; }
  void send(std::span<const Buffer> parts) override;
  void begin_message(std::size_t size) override { missing_bytes_ = size; }
  void add_part(Buffer bytes) override;
  [[nodiscard]] std::size_t unsent_bytes() const override { return waiting_bytes_; }
  void pause_messages() override {}
  void resume_messages() override {}
  void finish(rpc::Code code, std::string_view text) override;

 private:
  void notify_later();

  const ApiContext& api_;
  rpc::Handler& server_;
  const Caller& caller_;
  const rpc::Method& method_;
  const Instant deadline_;
  env::Timer timer_;  ///< calls `ready`, which may destroy this object
  /// Queued response messages. Each is kept as a list of buffers, so that thousands of calls can share the bytes of one
  /// watch event.
  std::deque<std::vector<Buffer>> messages_;
  std::size_t waiting_bytes_ = 0;
  std::vector<Buffer> long_message_;
  std::size_t missing_bytes_ = 0;  ///< of long_message_
  bool is_finished_ = false;
  rpc::Code code_ = rpc::Code::ok;
  std::string text_;
};

}  // namespace quorate::etcd
