#pragma once
// An HTTP/1.1 connection. Requests are handled sequentially: each one is completed before the next is read.
//
// Invariants:
//   1. The handler has at most one request at a time. It gets the next one only when the client has read most of the
//      responses. Reading pauses meanwhile, so a client that pipelines holds about one read and one response.
//   2. A response that comes after the connection was closed is dropped.
//   3. After a refused request the connection is closed.
//   4. A streamed response uses chunked encoding. Its producer sees how much is unsent, and is notified when it may
//      continue.
//   5. After an upgrade, all bytes belong to the WebSocket, and the connection ends with it.
// Owned by its Connection, on the loop.

#include <memory>
#include <string>
#include <string_view>

#include "net/rpc/http1/parser.h"
#include "net/rpc/server.h"
#include "net/rpc/websocket/websocket.h"

namespace quorate::rpc {

class Http1Session {
 public:
  Http1Session(const ServerLimits& limits, HttpHandler& handler, Output& output, Instant now);
  ~Http1Session();
  Http1Session(const Http1Session&) = delete;
  Http1Session& operator=(const Http1Session&) = delete;

  [[nodiscard]] bool receive(std::string_view bytes, Instant now);
  [[nodiscard]] bool flush();
  void on_drained() { resume_producer(); }
  [[nodiscard]] bool check_timeouts(Instant now);
  void shut_down();
  [[nodiscard]] bool wants_flush() const { return !out_.empty() || (!waiting_.empty() && takes_request()); }
  [[nodiscard]] MemoryUse memory_use() const;
  void on_reserved();

 private:
  class Responder;

  [[nodiscard]] bool takes_request() const;
  void read_requests(std::string_view input);
  /// Continues with the bytes that have waited, if the handler may get a request.
  void read_waiting();
  /// Pauses or resumes the socket.
  void update_reading();
  void refuse(int status, std::string_view text);
  /// The most bytes that the incomplete request or WebSocket message can have at its end.
  [[nodiscard]] std::size_t announced_bytes() const;
  /// Asks for the memory of that request or message, of which `held_bytes` are buffered.
  void reserve_if_large(std::size_t held_bytes);
  /// Reserves the memory of a large request that is incomplete. Reading pauses until that is granted.
  void reserve_request();
  void keep_for_later(std::string_view bytes);
  void upgrade(const HttpResponse& head, std::shared_ptr<WebSocket> socket);
  void write_fields(const HttpResponse& response);
  void write_head(const HttpResponse& response, std::string_view length);
  void write_response(const HttpResponse& response);
  void write_chunk(std::string_view chunk);
  [[nodiscard]] std::size_t unsent_bytes();
  void resume_producer();
  /// Called when the response is complete. Reads the next request.
  void end_response();
  void request_flush();

  ServerLimits limits_;
  HttpHandler& handler_;
  Output& output_;
  Http1Parser parser_;
  std::shared_ptr<Responder> responder_;  ///< the responder of the request that is being handled
  std::size_t passed_bytes_ = 0;          ///< the body size of the request that is being handled
  std::string waiting_;                   ///< bytes that arrived after that request, parsed once it is complete
  std::shared_ptr<WebSocket> socket_;     ///< set after an upgrade
  std::size_t reserved_bytes_ = 0;        ///< for a request until its response begins, or for an incomplete message
  bool awaits_reservation_ = false;
  bool is_paused_ = false;  ///< by update_reading()
  std::string out_;
  bool is_head_request_ = false;
  bool keeps_alive_ = true;
  bool has_chunks_ = true;     ///< false for HTTP/1.0, where closing the connection ends the response
  bool is_congested_ = false;  ///< the producer saw more than kResumeBelowBytes unsent bytes
  bool is_calling_ = false;    ///< true inside receive(), where a flush follows anyway
  bool is_closing_ = false;
  bool is_draining_ = false;
  /// When the session began to wait: for the rest of a request, for the next one, or for the client to read.
  Instant waits_since_;
  std::size_t unsent_ = 0;
};

}  // namespace quorate::rpc
