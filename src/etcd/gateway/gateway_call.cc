#include "etcd/gateway/gateway_call.h"

#include <utility>
#include <vector>

#include "codec/json_scanner.h"
#include "etcd/gateway/gateway.h"
#include "etcd/gateway/http_status.h"
#include "etcd/gateway/translate.h"

namespace quorate::etcd::gateway {
namespace {

using admission::Admission;

constexpr int kMessagesPerFeed = 64;
constexpr Duration kDeadlineGrace = std::chrono::seconds(1);  // gives the handler time to respond first
constexpr std::string_view kUntranslatable = "quorate: the response cannot be converted to JSON; use gRPC";

rpc::HttpResponse head_of_success() {
  return {.content_type = "application/json", .headers = {{"Grpc-Metadata-Content-Type", "application/grpc"}}};
}

}  // namespace

GatewayCall::GatewayCall(Gateway& gateway, const Route& route, const rpc::Method& method, rpc::HttpRequest request,
                         std::shared_ptr<rpc::HttpResponder> responder, Instant deadline)
    : gateway_(gateway),
      route_(route),
      method_(method),
      request_(std::move(request)),
      rest_(request_.body),
      responder_(std::move(responder)),
      deadline_(deadline),
      deadline_timer_(gateway.loop(), Callback<>::to<&GatewayCall::on_deadline>(this)) {
  responder_->set_producer(this);
  if (method_.client_streams || method_.is_long_lived) {
    responder_->set_long_lived();
  }
  if (deadline_ != Instant::max()) {
    deadline_timer_.arm(deadline_ + kDeadlineGrace);
  }
}

GatewayCall::~GatewayCall() {
  responder_->set_producer(nullptr);
  if (socket_ != nullptr) {
    socket_->set_reader({});
  }
}

std::string_view GatewayCall::metadata(std::string_view key) const {
  constexpr std::string_view kMetadata = "grpc-metadata-";
  constexpr std::string_view kAccept = "grpcgateway-accept";  // set on every gateway call
  const bool is_header = key == "authorization" || key == kAccept;
  const std::string_view wanted = key == kAccept ? "accept" : key;
  for (const auto& [name, value] : request_.headers) {
    const std::string_view header = name;
    if (is_header ? header == wanted : header.starts_with(kMetadata) && header.substr(kMetadata.size()) == wanted) {
      return key == kAccept && value.empty() ? "*/*" : std::string_view(value);
    }
  }
  return key == kAccept ? "*/*" : std::string_view();
}

// ---- the request

void GatewayCall::read_from(rpc::WebSocket& socket) {
  socket_ = &socket;
  socket.set_reader([this] { feed_later(); });
  rest_ = {};
}

bool GatewayCall::take_body_from_socket() {
  std::optional<std::string> message = socket_->take_message();
  (message ? std::move(*message) : std::string()).swap(request_.body);  // an assignment could keep the old buffer
  rest_ = request_.body;
  return message.has_value();
}

void GatewayCall::end_request() {
  is_half_closed_ = true;
  rest_ = {};
  std::string().swap(request_.body);  // the connection counts the body, or its translation, but not both
}

std::optional<Buffer> GatewayCall::next_message(std::string& error) {
  const std::optional<json::ScannedValue> value = json::next_value(rest_);
  if (!value.has_value()) {
    return std::nullopt;
  }
  if (!value->error.empty()) {
    error = value->error;
    return std::nullopt;
  }
  return message_from_json(*route_.input, value->text, error);
}

bool GatewayCall::begin_call() {
  if (!std::exchange(has_begun_, true)) {
    gateway_.calls().on_call(*this);
  }
  return !is_over_;
}

void GatewayCall::feed() {
  // Keep this object alive, because the handler may end the call.
  const std::shared_ptr<GatewayCall> self = shared_from_this();
  for (int i = 0; i < kMessagesPerFeed; ++i) {
    if (is_over_ || is_paused_ || is_half_closed_) {
      return;
    }
    if (socket_ != nullptr && rest_.find_first_not_of(" \t\r\n") == std::string_view::npos) {
      if (!take_body_from_socket()) {
        return;
      }
      continue;
    }
    const std::string_view with_message = rest_;
    std::string error;
    std::optional<Buffer> message = next_message(error);
    if (!error.empty()) {
      cancel(rpc::Code::invalid_argument, error);
      return;
    }
    if (!begin_call()) {
      return;
    }
    if (is_paused_) {  // on_call() paused the call; the message is translated again later
      rest_ = with_message;
      return;
    }
    if (!method_.client_streams) {
      end_request();
      gateway_.calls().on_message(*this, message.value_or(Buffer()));
      if (socket_ != nullptr) {
        socket_->drop_messages();
      }
      return;
    }
    if (!message.has_value()) {
      end_request();
      gateway_.calls().on_half_close(*this);
      return;
    }
    gateway_.calls().on_message(*this, std::move(*message));
  }
  feed_later();
}

void GatewayCall::feed_later() {
  if (!next_feed_.is_waiting()) {
    const Admission::Kind kind = method_.client_streams ? Admission::Kind::message : Admission::Kind::call;
    gateway_.admission().enqueue({{}, request_.remote}, {kind, admission::kCostOfRead}, next_feed_,
                                 Callback<Admission::Grant>::to<&GatewayCall::on_admitted>(this));
  }
}

void GatewayCall::on_admitted(std::uint64_t, Admission::Grant grant) {
  const env::Clock& clock = gateway_.clock();  // feed() may destroy this object
  const Instant began = clock.now();
  feed();
  grant.permit.settle(clock.now() - began);
}

void GatewayCall::resume_messages() {
  if (std::exchange(is_paused_, false) && !is_over_) {
    feed_later();
  }
}

void GatewayCall::on_deadline(std::uint64_t) { cancel(rpc::Code::deadline_exceeded, "context deadline exceeded"); }

// ---- the response

void GatewayCall::send_text(std::string text) {
  if (std::exchange(has_head_, true)) {
    responder_->add(std::move(text));
    return;
  }
  rpc::HttpResponse head = head_of_success();
  head.body = std::move(text);
  responder_->begin(std::move(head));
}

void GatewayCall::send(std::span<const Buffer> parts) {
  std::vector<ByteView> views;
  for (const Buffer& part : parts) {
    views.push_back(part.view());
  }
  std::optional<std::string> json = json_from_message(*route_.output, Buffer::concat(views).view());
  if (!method_.server_streams) {
    is_broken_ = !json.has_value();
    response_ = std::move(json).value_or(std::string());
  } else if (json.has_value()) {
    send_text("{\"result\":" + *json + "}\n");
  } else {
    send_text("{\"error\":" + error_json(rpc::Code::internal, kUntranslatable) + "}\n");
  }
}

void GatewayCall::begin_message(std::size_t size) {
  long_response_.emplace(*route_.output);
  missing_bytes_ = size;
  if (method_.server_streams) {
    send_text("{\"result\":");
  }
}

void GatewayCall::add_part(Buffer bytes) {
  std::optional<std::string> text = long_response_->add(bytes.view());
  is_broken_ = is_broken_ || !text.has_value();
  if (!is_broken_ && !text->empty()) {
    send_text(std::move(*text));
  }
  missing_bytes_ -= bytes.size();
  if (missing_bytes_ == 0 && method_.server_streams) {
    send_text((is_broken_ ? "" : long_response_->end() + "}") + "\n");  // a truncated line must not be valid JSON
    long_response_.reset();
  }
}

void GatewayCall::finish(rpc::Code code, std::string_view text) {
  const std::shared_ptr<GatewayCall> self = shared_from_this();  // keeps this object alive until the function returns
  is_over_ = true;
  send_end(code, text);
  leave();
}

void GatewayCall::cancel(rpc::Code code, std::string_view text) {
  const std::shared_ptr<GatewayCall> self = shared_from_this();
  is_over_ = true;
  if (has_begun_) {
    gateway_.calls().on_call_gone(*this);
  }
  send_end(code, text);
  leave();
}

void GatewayCall::send_end(rpc::Code code, std::string_view text) {
  if (code == rpc::Code::ok && is_broken_) {
    code = rpc::Code::internal;
    text = kUntranslatable;
  }
  const bool has_failed = code != rpc::Code::ok;
  if (method_.server_streams && missing_bytes_ > 0) {
    responder_->abort();
  } else if (method_.server_streams) {
    const std::string line = has_failed ? "{\"error\":" + error_json(code, text) + "}\n" : std::string();
    if (!has_head_) {
      rpc::HttpResponse head = has_failed ? error_page(code, text) : head_of_success();
      head.body = line;
      responder_->respond(std::move(head));
      return;
    }
    responder_->add(line);
    responder_->end();
  } else if (has_head_) {
    if (has_failed) {
      responder_->abort();
      return;
    }
    responder_->add(long_response_->end());
    responder_->end();
  } else if (has_failed) {
    responder_->respond(error_page(code, text));
  } else {
    rpc::HttpResponse response = head_of_success();
    response.body = std::move(response_);
    responder_->respond(std::move(response));
  }
}

void GatewayCall::leave() { gateway_.release(*this); }

void GatewayCall::on_client_gone() {
  const std::shared_ptr<GatewayCall> self = shared_from_this();
  if (!std::exchange(is_over_, true) && has_begun_) {
    gateway_.calls().on_call_gone(*this);
  }
  leave();
}

void GatewayCall::on_writable() {
  if (!is_over_ && has_begun_) {
    gateway_.calls().on_writable(*this);
  }
}

}  // namespace quorate::etcd::gateway
