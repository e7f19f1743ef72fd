#pragma once
// One gRPC call on an HTTP/2 stream: the received part of the request, and the queued response.
//
// Invariants:
//   1. After finish() the handler does not see the call again. The object exists until its stream is closed.
//   2. The response of a stream begins with its first message. That of a unary call begins when the call ends, so
//      headers, message and trailers are sent together.
//   3. Bytes are copied once, from the parts into the output.
// Owned by its Http2Session; taken from a thread-local pool and returned to it.

#include <array>
#include <cstdint>
#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "net/rpc/grpc_message.h"
#include "net/rpc/http2/exchange.h"
#include "net/rpc/http2/header_field_check.h"
#include "net/rpc/http2/output_blocks.h"
#include "net/rpc/server.h"
#include "net/rpc/shared_bytes.h"

namespace quorate::rpc {

class InboundFlow;
class OutboundFlow;

class ServerCall final : public Call {
 public:
  [[nodiscard]] static std::unique_ptr<ServerCall> take(InboundFlow& inbound, OutboundFlow& outbound, Output& output,
                                                        std::int32_t stream);
  static void give_back(std::unique_ptr<ServerCall> call);

  // ---- Call
  [[nodiscard]] const Method& method() const override { return *method_; }
  [[nodiscard]] Instant began() const override { return began_; }
  [[nodiscard]] std::string_view remote() const override;
  [[nodiscard]] std::string_view metadata(std::string_view key) const override;
  [[nodiscard]] Instant deadline() const override { return deadline_; }
  [[nodiscard]] std::string_view peer_common_name() const override;
  [[nodiscard]] ByteView peer_certificates() const override;
  [[nodiscard]] std::string_view certificate_name() const override;
  void send(std::span<const Buffer> parts) override;
  void begin_message(std::size_t size) override;
  void add_part(Buffer bytes) override;
  [[nodiscard]] std::size_t unsent_bytes() const override;
  void pause_messages() override { is_paused_ = true; }
  void resume_messages() override;
  void finish(Code code, std::string_view text) override;
  void refuse(std::string_view text) override;
  void send_client_away() override;

  /// Appends all metadata to `text`, for a proxy of this call.
  void append_metadata(std::string& text) const;
  /// Like metadata(), for what append_metadata() has written.
  [[nodiscard]] static std::string_view find_metadata(std::string_view text, std::string_view key);

 private:
  friend class Http2Exchange;
  friend class Http2Session;
  friend class InboundFlow;
  friend class OutboundFlow;
  friend class RequestMemory;

  /// One queued part of the response: gRPC's message prefix (only if a message begins here), followed by payload bytes.
  struct Piece {
    Buffer bytes;
    SharedBytes::Reference shared{};  ///< null if the connection counts the bytes as its own
    std::uint8_t prefix_size = 0;
    std::array<char, kMessagePrefixBytes> prefix{};
  };

  [[nodiscard]] bool holds_messages() const {
    return is_paused_ || must_read_first_ || waits_for_slot_ || waits_to_decompress_ || is_resumed_;
  }
  /// False for a long-lived call, which may last as long as its client wants, such as a client stream.
  [[nodiscard]] bool is_short_lived() const {
    return http_ != nullptr || !(method_->client_streams || method_->is_long_lived);
  }
  void handle_header(std::string_view name, std::string_view value, const Handler& handler, Instant now);
  void add_metadata(std::string_view name, std::string_view value);
  /// The memory of the request's bytes, wherever they are.
  [[nodiscard]] std::size_t request_bytes() const;
  /// The memory of the incomplete message, or HTTP body, that has arrived so far.
  [[nodiscard]] std::size_t partial_bytes() const;
  /// True if the request is incomplete, and only the client holds it up.
  [[nodiscard]] bool waits_for_client() const;
  /// Moves `size` of the queued bytes to `output`.
  void write_queued(std::size_t size, OutputBlocks& output);
  void clear();

  InboundFlow* inbound_ = nullptr;
  OutboundFlow* outbound_ = nullptr;
  Output* output_ = nullptr;
  std::int32_t stream_ = 0;
  std::size_t index_ = 0;  ///< this call's index in the session's list of calls
  const Method* method_ = nullptr;
  Instant deadline_ = Instant::max();
  Instant began_;
  Instant waits_since_;  ///< when the call began to wait for a message, or for the rest of one
  Instant progressed_;   ///< when bytes of the response were last sent or queued

  // ---- request: the state of InboundFlow and RequestMemory
  std::string metadata_;  ///< names and values without separators
  struct Entry {
    std::uint16_t name_begin, name_size, value_begin, value_size;
  };
  std::vector<Entry> entries_;
  std::string path_;                     ///< set only if no gRPC method has this path
  std::string http_method_;              ///< set only if the method is not POST
  std::shared_ptr<Http2Exchange> http_;  ///< set if the request is not a gRPC call
  std::string encoding_;                 ///< the grpc-encoding header; empty if it is "identity"
  std::size_t header_bytes_ = 0;         ///< includes 32 bytes for each field, because small ones need memory too
  FieldCheck fields_;
  MessageReader reader_;
  bool is_post_ = false;
  bool is_grpc_ = false;
  bool has_bad_timeout_ = false;
  bool has_message_ = false;          ///< the handler has received the first complete message
  bool is_dispatched_ = false;        ///< on_call() has been called
  bool is_half_closed_ = false;       ///< the client sends no more
  bool is_paused_ = false;            ///< the handler has paused message delivery
  bool must_read_first_ = false;      ///< message delivery is paused until the client reads its responses
  bool waits_for_slot_ = false;       ///< the call is waiting to begin; see InboundFlow::may_begin()
  bool waits_to_decompress_ = false;  ///< see InboundFlow::may_decompress()
  bool is_resumed_ = false;           ///< delivery was resumed: the next flush delivers the messages in held_
  bool is_counted_ = false;           ///< InboundFlow::served_calls_ includes this call
  std::string held_;                  ///< bytes held for later delivery; they count against the flow-control windows
  /// Bytes of held_ that were already returned to the connection's flow-control window, but still count against the
  /// stream's window.
  std::size_t lent_bytes_ = 0;
  /// Request bytes that the handler may keep indefinitely: the request of a long-lived call, or the large compressed
  /// messages of a stream.
  std::size_t kept_bytes_ = 0;
  /// The size of a unary request after it was passed to the handler; 0 if it is counted in kept_bytes_ instead.
  std::size_t passed_bytes_ = 0;
  std::size_t decompressed_bytes_ = 0;  ///< the request's size after decompression; set only if is_short_lived()
  std::size_t wanted_bytes_ = 0;        ///< the reservation for which the call waits
  std::size_t withheld_bytes_ = 0;      ///< received while it waits, and not yet returned to the stream's window
  std::size_t reserved_bytes_ = 0;      ///< the reservation that it has
  std::size_t buffered_bytes_ = 0;      ///< this call's part of RequestMemory::buffered_bytes_

  // ---- response: the state of OutboundFlow
  std::vector<Piece> queue_;
  std::size_t queue_head_ = 0;
  std::size_t head_offset_ = 0;  ///< bytes of the first queued Piece, including its prefix, already written
  std::size_t queued_bytes_ = 0;
  std::size_t shared_bytes_ = 0;   ///< the part of queued_bytes_ that is in shared pieces
  std::size_t missing_bytes_ = 0;  ///< bytes still to be added to the message from begin_message()
  bool has_priority_ = false;      ///< the stream's priority has been set
  bool goes_first_ = false;
  bool is_submitted_ = false;
  bool is_deferred_ = false;
  bool is_finished_ = false;
  bool is_refused_ = false;  ///< the call was finished by refuse()
  /// Nonzero while the call is congested, that is, its producer saw more than kResumeBelowBytes unsent bytes. The value
  /// is a sequence number that determines the order in which congested calls resume.
  mutable std::uint64_t congestion_ = 0;
  Code code_ = Code::ok;
  std::string text_;  ///< the gRPC status message, percent-encoded
};

}  // namespace quorate::rpc
