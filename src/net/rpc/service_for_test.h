#pragma once
// A small gRPC service and an HTTP handler for tests, fuzzing and benchmarks of the server.
//
// Methods of test.Service: Echo responds immediately, Hold and Lock respond when the test tells them to, Chat streams
// in both directions, Fail fails. Not part of the server. Owned by a test.

#include <algorithm>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "net/rpc/server.h"

namespace quorate::rpc::testing {

class TestHandler : public Handler {
 public:
  enum MethodId : std::uint32_t { echo = 1, hold = 2, chat = 3, fail = 4 };

  const Method* find(std::string_view path) const override {
    const auto found = methods.find(path);
    return found == methods.end() ? nullptr : &found->second;
  }
  bool serves(std::string_view service) const override { return service == "test.Service"; }
  void on_call(Call& call) override {
    ++begun;
    deadline = call.deadline();
    seen_metadata = call.metadata("hasleader");
    seen_common_name = call.peer_common_name();
    if (call.method().id == chat) {
      streams.push_back(&call);
    }
  }
  void on_message(Call& call, Buffer message) override {
    if (keeps_messages) {
      messages.emplace_back(message.view());
    }
    switch (call.method().id) {
      case echo:
        call.send({&message, 1});
        call.finish(Code::ok);
        break;
      case fail: call.finish(Code::not_found, "no such thing: 100 %\n"); break;
      case hold: held.push_back(&call); break;
      default: {
        const Buffer parts[] = {Buffer::copy_of("re: "), message};
        call.send(parts);
      }
    }
  }
  void on_half_close(Call& call) override {
    ++half_closed;
    std::erase(streams, &call);
    call.finish(Code::ok);
  }
  void on_call_gone(Call& call) override {
    ++gone;
    std::erase(held, &call);
    std::erase(streams, &call);
  }
  void on_writable(Call& call) override {
    ++writable;
    unsent_when_writable = call.unsent_bytes();
  }

  std::map<std::string, Method, std::less<>> methods = {
      {"/test.Service/Echo", {"/test.Service/Echo", false, false, echo}},
      {"/test.Service/Hold", {"/test.Service/Hold", false, false, hold}},
      {"/test.Service/Chat", {"/test.Service/Chat", true, true, chat}},
      {"/test.Service/Fail", {"/test.Service/Fail", false, false, fail}},
      {"/test.Service/Lock", {"/test.Service/Lock", false, false, hold, true}},
  };
  bool keeps_messages = true;
  std::vector<std::string> messages;
  std::vector<Call*> held;
  std::vector<Call*> streams;
  Instant deadline = Instant::max();
  std::string seen_metadata;
  std::string seen_common_name;
  int begun = 0;
  int gone = 0;
  int half_closed = 0;
  int writable = 0;
  std::size_t unsent_when_writable = 0;
};

/// Stores the response to one request.
class TestResponder : public HttpResponder {
 public:
  void respond(HttpResponse given) override {
    ++response_count;
    response = std::move(given);
    producer = nullptr;
  }
  void set_producer(HttpProducer* new_producer) override { producer = new_producer; }
  void begin(HttpResponse head) override { response = std::move(head); }
  void add(std::string piece) override { response.body += piece; }
  void end() override { ++response_count; }
  void abort() override { is_aborted = true; }
  void set_long_lived() override { is_long_lived = true; }
  std::size_t unsent_bytes() const override { return unsent; }

  HttpResponse response;
  HttpProducer* producer = nullptr;
  int response_count = 0;  ///< complete responses
  bool is_aborted = false;
  bool is_long_lived = false;
  std::size_t unsent = 0;
};

/// Echoes the request's content. A request for "/later" is completed when the test says so.
class TestHttp : public HttpHandler {
 public:
  void on_request(HttpRequest request, std::shared_ptr<HttpResponder> responder) override {
    requests.push_back(request);
    if (request.target == "/later") {
      later.push_back(std::move(responder));
      return;
    }
    responder->respond({.body = request.method + " " + request.target + " " + request.body + "\n"});
  }
  std::vector<HttpRequest> requests;
  std::vector<std::shared_ptr<HttpResponder>> later;
};

}  // namespace quorate::rpc::testing
