#pragma once
// The interface of a port for its client threads. The port keeps a record of every connection on the loop,
// wherever its socket is. So its limits, its counters and its shutdown need no sum over threads.

#include <cstddef>
#include <memory>
#include <string_view>

#include "env/transport.h"
#include "net/rpc/server.h"

namespace quorate::threads {

/// The record of one connection. Valid as long as its stream is.
class Client : public env::StreamEvents, public rpc::Output {
 public:
  /// Replaces the protocol's connection, which has received nothing yet. Must call its hold_handshake().
  virtual void replace_session(std::unique_ptr<rpc::Connection> session) = 0;
  /// Counts bytes that did not pass through this object, and accounts for the connection's memory.
  virtual void count_traffic(std::size_t received_bytes, std::size_t sent_bytes) = 0;
};

class Listener : public env::AcceptEvents {
 public:
  /// May destroy the stream to refuse it.
  Client& on_accepted(std::unique_ptr<env::Stream> stream, std::string_view remote) override = 0;
};

/// The part of a gRPC port that client threads use. They call only Handler::find() and Handler::serves(), so the
/// methods must not change while the port exists.
struct GrpcPort {
  rpc::ServerLimits limits;
  rpc::Handler& handler;
  rpc::HttpHandler& http;
  rpc::ClientMemory* memory = nullptr;
};

}  // namespace quorate::threads
