// Malicious input on the client port: HTTP/1.1, HTTP/2 and gRPC, complete, truncated and slow. The server must not
// crash or exceed its memory limits, and must still serve a normal client on another connection.
//
// Input: mode, chunk size, then bytes. Mode bit 0: the bytes become frames with valid lengths after a preface; else
// they are sent as they are. Bit 1: the handler completes pending calls between chunks.
//
// The target `client_threads` sends such frames through the two sides of a client thread. Its input is a list of steps,
// so it also chooses when each side runs.
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "net/rpc/connection/sniffing_connection.h"
#include "net/rpc/gzip.h"
#include "net/rpc/h2_client_for_test.h"
#include "net/rpc/server.h"
#include "net/rpc/service_for_test.h"
#include "server/listen/client_threads_for_test.h"
#include "target.h"

namespace quorate::fuzz::client_port {

std::string frame(unsigned type, unsigned flags, unsigned stream, std::string_view payload) {
  std::string bytes;
  for (const int shift : {16, 8, 0}) {
    bytes.push_back(static_cast<char>(payload.size() >> shift));
  }
  bytes.push_back(static_cast<char>(type));
  bytes.push_back(static_cast<char>(flags));
  for (const int shift : {24, 16, 8, 0}) {
    bytes.push_back(static_cast<char>(stream >> shift));
  }
  return bytes.append(payload);
}

/// A header block of a call to one of the test service's methods.
std::string header_block(unsigned which) {
  constexpr std::string_view kPaths[] = {"/test.Service/Echo", "/test.Service/Hold", "/test.Service/Chat",
                                         "/test.Service/Fail", "/test.Service/None"};
  const std::string_view path = kPaths[which % 5];
  std::string block = "\x83\x86\x04";  // POST, http, :path as a literal
  block.push_back(static_cast<char>(path.size()));
  block.append(path);
  block.append(
      "\x0F\x10\x10"
      "application/grpc",
      19);  // content-type
  return block.append("\x00\x0Dgrpc-encoding\x04gzip", 20);
}

std::string preface() { return "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n" + frame(4, 0, 0, {}); }

/// Reads (type, flags, stream, size, payload) records and writes frames.
std::string build_frames(std::string_view input) {
  std::string bytes;
  while (input.size() >= 4) {
    const auto type = static_cast<unsigned char>(input[0]);
    const auto flags = static_cast<unsigned char>(input[1]);
    const unsigned stream = static_cast<unsigned char>(input[2]);
    const std::size_t size = std::min<std::size_t>(static_cast<unsigned char>(input[3]), input.size() - 4);
    const std::string_view payload = input.substr(4, size);
    input.remove_prefix(4 + size);
    if (type >= 0xFB) {  // a whole call with gzip; the flags may damage a byte of it
      std::string message = rpc::testing::framed(rpc::gzip(payload));
      message[0] = 1;
      message[flags % message.size()] ^= static_cast<char>(flags >> 7);
      bytes += frame(1, 4, stream | 1U, header_block(type));
      bytes += frame(0, flags & 1U, stream | 1U, message);
    } else if (type >= 0xF0) {  // a whole call: valid headers, and the payload as one message
      bytes += frame(1, 4, stream | 1U, header_block(type));
      bytes += frame(0, flags & 1U, stream | 1U, rpc::testing::framed(payload));
    } else if (type >= 0xE0) {
      bytes += frame(1, 4 | (flags & 1U), stream | 1U, header_block(type));
    } else {
      bytes += frame(type % 16, flags, stream, payload);
    }
  }
  return bytes;
}

void respond_to_held(rpc::testing::TestHandler& handler) {
  while (!handler.held.empty()) {
    rpc::Call* call = handler.held.back();
    handler.held.pop_back();
    const Buffer parts[] = {Buffer::copy_of("an answer"), Buffer::copy_of(std::string(3000, 'x'))};
    call->send(parts);
    call->finish(rpc::Code::ok);
  }
}

void run(ByteView input) {
  if (input.size() < 2) {
    return;
  }
  const unsigned mode = tag_of(input);
  const ByteView rest = input.substr(2);
  const std::size_t chunk = input[1] == 0 ? input.size() : tag_of(input.substr(1));
  const std::string bytes = (mode & 1U) != 0 ? preface() + build_frames(rest) : std::string(rest);

  rpc::testing::TestHandler handler;
  rpc::testing::TestHttp http;
  {
    const rpc::ServerLimits limits{.max_buffered_bytes = 200'000, .max_message_bytes = 100'000};
    rpc::testing::TestOutput output;
    const auto connection = rpc::make_connection(limits, handler, http, output);
    Instant now{};
    for (std::size_t at = 0; at < bytes.size(); at += chunk) {
      const std::string_view part = std::string_view(bytes).substr(at, chunk);
      now += std::chrono::milliseconds(1);
      const bool goes_on = connection->receive(Buffer::copy_of(part), now);
      if ((mode & 2U) != 0) {
        respond_to_held(handler);
      }
      if (!connection->flush() || !goes_on) {
        break;
      }
    }
    (void)connection->check_timeouts(now + std::chrono::seconds(20));
    (void)connection->flush();
  }
  QUORATE_ASSERT(handler.held.empty() && handler.streams.empty(), "no call outlives its connection");

  rpc::testing::Wire wire(handler, http);
  const auto stream = wire.client.unary("/test.Service/Echo", "still served");
  wire.run();
  QUORATE_ASSERT(wire.client.response(stream).status() == "0", "another connection is served");
}

/// A record for build_frames().
std::string call(unsigned type, ByteView message) {
  return tagged(type,
                tagged(/*flags=*/1, tagged(type % 16 * 2, tagged(static_cast<unsigned>(message.size()), message))));
}

Seeds seeds() {
  const auto whole = [](unsigned mode, ByteView bytes) { return tagged(mode, tagged(0, bytes)); };
  return {
      whole(3, call(0xF0, "echo") + call(0xF1, "hold") + call(0xF2, "chat") + call(0xFB, "zipped")),
      whole(0, preface() + build_frames(call(0xF0, "echo"))),
      whole(0,
            "GET /health?a=%20b HTTP/1.1\r\nHost: x\r\n\r\nPOST /a HTTP/1.1\r\nHost: x\r\nContent-Length: 2\r\n\r\n{}"),
      whole(0,
            "POST /a HTTP/1.1\r\nHost: x\r\nExpect: 100-continue\r\nTransfer-Encoding: "
            "chunked\r\n\r\n2\r\n{}\r\n0\r\n\r\n")};
}

const Target kTarget("client_port", seeds, run);

// ---- with a client thread -------------------------------------------------------------------------------

enum Step : unsigned {
  connect,
  frames,
  bytes,
  run_thread,
  run_loop,
  respond,
  pause,
  stop_reading,
  hang_up,
  wait,
  steps
};

class ThreadedPort : server::TwoSides {
 public:
  /// The first byte selects the step and its connection.
  void take(ByteView step) {
    const ByteView rest = step.substr(1);
    server::Remote& remote = remotes_.empty() ? connect(false) : remotes_[tag_of(step) / steps % remotes_.size()];
    switch (tag_of(step) % steps) {
      case Step::connect: connect(false).unread = preface(); break;
      case Step::frames: remote.unread += build_frames(rest); break;
      case Step::bytes: remote.unread += rest; break;
      case Step::run_thread: step_thread(); break;
      case Step::run_loop: step_loop(); break;
      case Step::respond: respond_to_held(handler_); break;
      case Step::pause:
        for (rpc::Call* stream : std::vector(handler_.streams)) {
          rest.empty() ? stream->pause_messages() : stream->resume_messages();
        }
        break;
      case Step::stop_reading: remote.accepts = !remote.accepts; break;
      case Step::hang_up: close(remote); break;
      default: thread_.pass(std::chrono::seconds(rest.size()));
    }
  }

  void finish() {
    std::ranges::for_each(remotes_, close);
    settle();
    QUORATE_ASSERT(handler_.held.empty() && handler_.streams.empty(), "no call outlives its connection");
    QUORATE_ASSERT(memory_.bytes() == 0, "closed connections hold no memory", memory_.bytes());
    server::Remote& remote = connect();
    const auto stream = remote.client.unary("/test.Service/Echo", "still served");
    settle();
    QUORATE_ASSERT(remote.client.response(stream).status() == "0", "another connection is served");
  }

 private:
  static void close(server::Remote& remote) {
    if (env::StreamEvents* events = std::exchange(remote.events, nullptr)) {
      events->on_closed(env::CloseReason::remote, "");
    }
  }
};

void run_with_thread(ByteView input) {
  ThreadedPort port;
  for (const Buffer& step : split(input)) {
    port.take(step.view());
  }
  port.finish();
}

Seeds seeds_with_thread() {
  const auto step = [](Step kind, ByteView rest = {}) { return tagged(steps + kind, rest); };
  const std::string cross = join({step(run_thread), step(run_loop)});
  return {join({step(connect), step(frames, call(0xF0, "echo") + call(0xF1, "hold") + call(0xF2, "chat")), cross, cross,
                step(pause), step(stop_reading), step(respond), cross, step(wait, "a second"), step(hang_up)}),
          join({step(bytes, "GET /health HTTP/1.1\r\nHost: x\r\n\r\n"), cross, cross})};
}

const Target kThreadedTarget("client_threads", seeds_with_thread, run_with_thread);

}  // namespace quorate::fuzz::client_port
