#include "net/rpc/http2/exchange.h"

#include <utility>

#include "net/rpc/http2/inbound_flow.h"
#include "net/rpc/http2/outbound_flow.h"

namespace quorate::rpc {

void Http2Exchange::respond(HttpResponse response) {
  std::string body = std::move(response.body);
  response.headers.emplace_back("content-length", std::to_string(body.size()));
  response.body = {};
  begin(std::move(response));
  add(std::move(body));
  end();
}

void Http2Exchange::begin(HttpResponse head) {
  if (call_ != nullptr) {
    call_->outbound().begin_http_response(*call_, head);
    call_->outbound().add_to_http_response(*call_, std::move(head.body));
  }
}

void Http2Exchange::add(std::string chunk) {
  if (call_ != nullptr) {
    call_->outbound().add_to_http_response(*call_, std::move(chunk));
  }
}

void Http2Exchange::end() {
  if (ServerCall* call = std::exchange(call_, nullptr); call != nullptr) {
    call->finish(Code::ok, {});
  }
}

void Http2Exchange::set_long_lived() {
  if (call_ != nullptr) {
    call_->inbound().set_long_lived(*call_);
  }
}

void Http2Exchange::abort() {
  if (ServerCall* call = std::exchange(call_, nullptr); call != nullptr) {
    call->outbound().abort(*call);
  }
}

std::size_t Http2Exchange::unsent_bytes() const { return call_ == nullptr ? 0 : call_->unsent_bytes(); }

void Http2Exchange::on_writable() {
  if (call_ != nullptr && producer_ != nullptr) {
    producer_->on_writable();
  }
}

void Http2Exchange::forget() {
  if (std::exchange(call_, nullptr) != nullptr && producer_ != nullptr) {
    producer_->on_client_gone();
  }
}

}  // namespace quorate::rpc
