#pragma once
// An HTTP/2 connection of a client. It owns the calls, and passes each event to one of its three parts. A part uses
// only those before it: Framing, OutboundFlow, InboundFlow.
//
// Invariants:
//   1. Handlers are called from receive(), flush(), on_drained(), check_timeouts() and the destructor.
//   2. In the steady state, a unary call allocates only its message and its response on the heap.
// Owned by its Connection, on the loop. Sources: RFC 9113 (HTTP/2); the public description of gRPC over HTTP/2.

#include <cstdint>
#include <memory>
#include <string_view>
#include <vector>

#include <nghttp2/nghttp2.h>

#include "base/bytes.h"
#include "base/time.h"
#include "net/rpc/http2/framing.h"
#include "net/rpc/http2/inbound_flow.h"
#include "net/rpc/http2/outbound_flow.h"
#include "net/rpc/http2/server_call.h"
#include "net/rpc/server.h"

namespace quorate::rpc {

class Http2Session {
 public:
  Http2Session(const ServerLimits& limits, Handler& handler, HttpHandler& http, Output& output, Instant now);
  ~Http2Session();
  Http2Session(const Http2Session&) = delete;
  Http2Session& operator=(const Http2Session&) = delete;

  [[nodiscard]] bool receive(ByteView bytes, Instant now);
  [[nodiscard]] bool flush();
  void on_drained();
  [[nodiscard]] bool check_timeouts(Instant now);
  void hold_handshake(bool holds) { framing_.hold_handshake(holds); }
  void shut_down() { framing_.shut_down(); }
  [[nodiscard]] bool wants_flush() const;
  [[nodiscard]] MemoryUse memory_use() const;
  void on_reserved() { inbound_.memory().on_reserved(); }

 private:
  friend nghttp2_session* make_server_session(Http2Session& owner);
  struct Callbacks;  // nghttp2's C functions

  // ---- events of nghttp2
  void begin_headers(const nghttp2_frame& frame);
  int handle_header(const nghttp2_frame& frame, std::string_view name, std::string_view value);
  void frame_received(const nghttp2_frame& frame);
  void frame_sent(const nghttp2_frame& frame);
  int send_data(ServerCall& call, const std::uint8_t* frame_head, std::size_t size);
  void stream_closed(std::int32_t stream);

  /// For a frame that resets a call, how long that call has existed. Otherwise zero.
  [[nodiscard]] Duration age_of_reset_call(const nghttp2_frame& frame) const;
  void resume_producers();
  void remove_call(ServerCall& call);

  const ServerLimits limits_;
  Output& output_;
  Framing framing_;
  OutboundFlow outbound_;
  InboundFlow inbound_;
  std::vector<std::unique_ptr<ServerCall>> calls_;
};

}  // namespace quorate::rpc
