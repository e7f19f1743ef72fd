// HTTP requests that are not gRPC calls: the web UI, monitoring endpoints and the JSON gateway, over HTTP/2.

#include "net/rpc/http2/exchange.h"

#include <utility>
#include <vector>

#include "base/text.h"
#include "net/rpc/http2/session.h"

namespace quorate::rpc {
namespace {

nghttp2_nv copied_field(const std::string& name, const std::string& value) {
  auto bytes = [](const std::string& text) {  // nghttp2 only reads the bytes, although its type is not const
    return const_cast<std::uint8_t*>(reinterpret_cast<const std::uint8_t*>(text.data()));
  };
  return {bytes(name), bytes(value), name.size(), value.size(), NGHTTP2_NV_FLAG_NONE};
}

}  // namespace

// ---- the request

void Http2Session::begin_exchange(ServerCall& call) {
  static const Method kNoMethod{.server_streams = true};
  HttpRequest request;
  request.method = call.is_post_ ? "POST" : call.http_method_;
  request.target = std::exchange(call.path_, {});
  request.is_encrypted = output_.is_encrypted();
  request.remote = output_.remote();
  const std::string_view all = call.metadata_;
  for (const ServerCall::Entry& entry : call.entries_) {
    request.headers.emplace_back(all.substr(entry.name_begin, entry.name_size),
                                 all.substr(entry.value_begin, entry.value_size));
  }
  if (!call.fields_.is_valid_request(request)) {
    reset_malformed(call);
    return;
  }
  call.method_ = &kNoMethod;
  call.http_ = std::make_shared<Http2Exchange>(*this, call);
  call.http_->request = std::move(request);
  refuse_if_full(call);
}

void Http2Session::handle_body(ServerCall& call, ByteView bytes) {
  std::string& body = call.http_->request.body;
  if (call.is_finished_) {
    return;  // the request was refused
  }
  if (body.size() + bytes.size() > limits_.max_http_body_bytes) {
    std::string().swap(body);
    recount(call);
    call.http_->respond({.status = 413, .body = "Content Too Large\n"});
    return;
  }
  body.append(bytes);
  reserve_if_large(call);
  refuse_large_if_full(call);
}

void Http2Session::exchange_ended(ServerCall& call) {
  if (call.is_finished_) {
    return;
  }
  if (has_announced_length(call.http_->request)) {
    begin_or_wait(call);
  } else {
    reset_malformed(call);
  }
}

void Http2Session::pass_request(ServerCall& call) {
  const std::shared_ptr<Http2Exchange> exchange = call.http_;
  call.passed_bytes_ = exchange->request.body.size();
  http_.on_request(std::exchange(exchange->request, {}), exchange);
}

// ---- the response

void Http2Session::begin_http_response(ServerCall& call, const HttpResponse& head) {
  call.is_submitted_ = true;
  std::vector<std::pair<std::string, std::string>> fields = {{":status", std::to_string(head.status)},
                                                             {"content-type", head.content_type}};
  for (const auto& [name, value] : head.headers) {
    fields.emplace_back(lower_case(name), value);
  }
  std::vector<nghttp2_nv> headers;
  for (const auto& [name, value] : fields) {
    headers.push_back(copied_field(name, value));
  }
  submit_with_body(call, headers);
  request_flush();
}

void Http2Session::add_to_http_response(ServerCall& call, std::string chunk) {
  if (chunk.empty() || call.http_method_ == "HEAD") {
    return;
  }
  call.enqueue({.bytes = Buffer::adopt(std::move(chunk))});
  part_queued(call);
}

void Http2Session::end_http_response(ServerCall& call, bool is_complete) {
  call.is_finished_ = true;
  if (is_complete) {
    call_finished(call);
  } else if (!is_broken_) {
    nghttp2_submit_rst_stream(session_, NGHTTP2_FLAG_NONE, call.stream_, NGHTTP2_INTERNAL_ERROR);
    request_flush();
  }
}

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
    session_.begin_http_response(*call_, head);
    session_.add_to_http_response(*call_, std::move(head.body));
  }
}

void Http2Exchange::add(std::string chunk) {
  if (call_ != nullptr) {
    session_.add_to_http_response(*call_, std::move(chunk));
  }
}

void Http2Exchange::end() {
  if (ServerCall* call = std::exchange(call_, nullptr); call != nullptr) {
    session_.end_http_response(*call, true);
  }
}

void Http2Exchange::set_long_lived() {
  if (call_ != nullptr) {
    session_.release_slot(*call_);
    session_.request_flush();
  }
}

void Http2Exchange::abort() {
  if (ServerCall* call = std::exchange(call_, nullptr); call != nullptr) {
    session_.end_http_response(*call, false);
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
