#pragma once
// An HTTP request on an HTTP/2 stream that is not a gRPC call, and its response.
//
// The body is collected before the handler gets the request. After the stream has ended, all methods do nothing.
// Shared by its ServerCall and the handler; on the loop.

#include <memory>
#include <string>

#include "net/rpc/server.h"

namespace quorate::rpc {

class ServerCall;

class Http2Exchange final : public HttpResponder {
 public:
  explicit Http2Exchange(ServerCall& call) : call_(&call) {}

  // ---- HttpResponder
  void respond(HttpResponse response) override;
  void set_producer(HttpProducer* producer) override { producer_ = producer; }
  void begin(HttpResponse head) override;
  void add(std::string chunk) override;
  void end() override;
  void abort() override;
  void set_long_lived() override;
  [[nodiscard]] std::size_t unsent_bytes() const override;

  void on_writable();
  /// Called when the stream has ended. Detaches from the call, and notifies the producer if the response is incomplete.
  void forget();

  HttpRequest request;  ///< kept here until the handler gets it

 private:
  ServerCall* call_;  ///< null: the response is complete, or the stream has ended
  HttpProducer* producer_ = nullptr;
};

}  // namespace quorate::rpc
