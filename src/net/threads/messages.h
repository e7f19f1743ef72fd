#pragma once
// The messages between a client thread and the node's loop: events to the loop, and commands to the thread.
//
// Invariants:
//   1. Messages arrive in the order in which they were sent.
//   2. A message about a connection or a call that has ended is dropped.
// A batch belongs to one thread at a time.

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include "base/bytes.h"
#include "env/member_certificate.h"
#include "env/transport.h"
#include "net/rpc/server.h"
#include "net/rpc/shared_bytes.h"
#include "net/threads/id_table.h"

namespace quorate::threads {

namespace event {

/// The connection is open, and has completed its TLS handshake if it has one.
struct Accepted {
  Id connection;
  std::string remote;
  std::string common_name;
  bool is_encrypted = false;
  std::shared_ptr<const env::MemberCertificate> certificate{};  ///< a copy; null if the stream has none
};
/// Bytes of a connection whose protocol runs on the loop.
struct Received {
  Id connection;
  Buffer bytes;
};
/// The connection speaks HTTP/2, and the thread runs it. The loop gets calls instead of bytes.
struct Http2Began {
  Id connection;
};
/// The loop answers with command::Confirm. The thread reads only a little ahead of the confirmed bytes.
struct Checkpoint {
  Id connection;
  std::size_t bytes = 0;
};
struct Report {
  Id connection;
  // Since the last report:
  std::size_t taken_bytes = 0;     ///< the payloads of commands that have arrived
  std::size_t granted_bytes = 0;   ///< the sum of all command::Grant that have arrived
  std::size_t received_bytes = 0;  ///< HTTP/2 only
  std::size_t sent_bytes = 0;      ///< HTTP/2 only
  // Now:
  std::size_t unsent_bytes = 0;  ///< see env::Stream::unsent_bytes()
  rpc::MemoryUse memory{};
};
/// See env::Stream::activity(). Sent once a second for a connection that has no flow control, unless it is idle.
struct Activity {
  Id connection;
  env::SocketActivity socket;
};
/// See rpc::Output::reserve(). The loop answers with command::Grant.
struct Reserve {
  Id connection;
  std::size_t bytes = 0;
};
/// See rpc::Output::on_connection_ended() and on_stream_reset().
struct Aborted {
  Id connection;
  std::string_view reason;  ///< a constant
  bool is_stream = false;
};
/// Follows the CallGone of each of the connection's calls.
struct Closed {
  Id connection;
  env::CloseReason reason = env::CloseReason::local;
};

struct CallBegan {
  Id connection;
  Id call;
  const rpc::Method* method = nullptr;
  Instant began;
  Instant deadline;
  /// The place in Events::bytes of what rpc::RequestHeaders::append_metadata() wrote.
  std::size_t metadata_offset = 0;
  std::size_t metadata_size = 0;
};
/// A request over HTTP/2 that is not a gRPC call. Its response uses the same messages as a call's.
struct HttpRequested {
  Id connection;
  Id call;
  std::unique_ptr<rpc::HttpRequest> request;
};
struct Message {
  Id call;
  Buffer bytes;
};
struct HalfClosed {
  Id call;
};
/// These bytes of the response have been sent, except for at most rpc::kResumeBelowBytes.
struct Acknowledged {
  Id call;
  std::size_t bytes = 0;
};
struct CallGone {
  Id call;
};
/// Work for the loop that concerns no connection, such as a line in the log.
struct Task {
  std::function<void()> run;
};

}  // namespace event

struct Events {
  using Event = std::variant<event::Accepted, event::Received, event::Http2Began, event::Checkpoint, event::Report,
                             event::Activity, event::Reserve, event::Aborted, event::Closed, event::CallBegan,
                             event::HttpRequested, event::Message, event::HalfClosed, event::Acknowledged,
                             event::CallGone, event::Task>;
  std::vector<Event> list;
  std::string bytes;
  std::size_t weight = 0;  ///< about the bytes of memory that the events and their requests hold
};

/// The bytes of a command. Small ones are copied, which is cheaper than reference counts that two threads share.
struct Payload {
  std::size_t size = 0;
  std::size_t first = 0;  ///< an index into Commands::parts or, if `parts` is 0, into Commands::bytes
  std::size_t parts = 0;
};

namespace command {

struct Write {
  Id connection;
  Payload payload;
};
struct SetReading {
  Id connection;
  bool reads = true;
};
struct Confirm {
  Id connection;
  std::size_t bytes = 0;
};
struct Grant {
  Id connection;
  std::size_t bytes = 0;
};
struct HoldHandshake {
  Id connection;
  bool holds = false;
};
struct ShutDown {
  Id connection;
};
struct Close {
  Id connection;
};

/// A whole message, or a part of a message or of an HTTP body.
struct Send {
  Id connection;
  Id call;
  Payload payload;
  bool is_part = false;
};
struct BeginMessage {
  Id call;
  std::size_t size = 0;
};
struct SetPaused {
  Id call;
  bool is_paused = false;
};
struct BeginHttpResponse {
  Id call;
  std::unique_ptr<rpc::HttpResponse> head;  ///< without a body
};
struct SetLongLived {
  Id call;
};
/// Any code but `ok` aborts an HTTP response.
struct Finish {
  Id call;
  rpc::Code code = rpc::Code::ok;
  bool is_refusal = false;  ///< see rpc::Call::refuse()
  std::string text;
};

}  // namespace command

struct Commands {
  using Command =
      std::variant<command::Write, command::SetReading, command::Confirm, command::Grant, command::HoldHandshake,
                   command::ShutDown, command::Close, command::Send, command::BeginMessage, command::SetPaused,
                   command::BeginHttpResponse, command::SetLongLived, command::Finish>;
  std::vector<Command> list;
  std::string bytes;
  std::vector<Buffer> parts;
  std::vector<rpc::SharedBytes::Reference>
      shared;  ///< counts the large parts of calls until the thread has queued them

  [[nodiscard]] Payload add_payload(std::span<const Buffer> chunks);
  /// The result is valid while this batch and `copy` are.
  [[nodiscard]] std::span<const Buffer> chunks_of(const Payload& payload, Buffer& copy) const;
};

}  // namespace quorate::threads
