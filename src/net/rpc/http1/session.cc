#include "net/rpc/http1/session.h"

#include <algorithm>
#include <utility>

#include "base/text.h"
#include "env/address.h"
#include "net/rpc/client_memory.h"

namespace quorate::rpc {
namespace {

/// Fewer bytes do not pause the socket, because a paused socket does not report that its client has left.
constexpr std::size_t kMaxWaitingBytes = 4U << 10;
constexpr std::size_t kChunkFramingBytes = 32;  ///< the length, the line breaks and the last chunk
constexpr Duration kIdleTimeout = std::chrono::minutes(2);

}  // namespace

/// Shared with the handler. It detaches from the session when the session is destroyed or the response is complete.
class Http1Session::Responder : public Upgradable {
 public:
  explicit Responder(Http1Session& session) : session_(&session) {}

  void respond(HttpResponse response) override {
    if (Http1Session* session = std::exchange(session_, nullptr); session != nullptr) {
      session->write_response(response);
      session->end_response();
    }
  }
  void set_producer(HttpProducer* producer) override { producer_ = producer; }
  void begin(HttpResponse head) override {
    if (session_ != nullptr) {
      session_->write_head(head, {});
      session_->write_chunk(head.body);
    }
  }
  void add(std::string chunk) override {
    if (session_ != nullptr) {
      session_->write_chunk(chunk);
    }
  }
  void end() override {
    if (Http1Session* session = std::exchange(session_, nullptr); session != nullptr) {
      session->out_ += session->has_chunks_ && !session->is_head_request_ ? "0\r\n\r\n" : "";
      session->end_response();
    }
  }
  void abort() override {
    if (Http1Session* session = std::exchange(session_, nullptr); session != nullptr) {
      session->is_closing_ = true;
      session->end_response();
    }
  }
  void set_long_lived() override {
    is_long_lived = true;
    if (session_ != nullptr) {
      session_->reserved_bytes_ = 0;
    }
  }
  [[nodiscard]] std::size_t unsent_bytes() const override { return session_ == nullptr ? 0 : session_->unsent_bytes(); }
  void upgrade(const HttpResponse& head, std::shared_ptr<WebSocket> socket) override {
    if (session_ != nullptr) {
      session_->upgrade(head, std::move(socket));
    }
  }
  void on_frames_read() override {
    if (session_ != nullptr) {
      session_->reserve_if_large(session_->socket_->reader().held_bytes());
      session_->update_reading();
    }
  }
  void on_message_read() override {
    if (session_ != nullptr) {
      session_->reserved_bytes_ = 0;
    }
  }
  [[nodiscard]] ServerLimits limits() const override {
    return session_ == nullptr ? ServerLimits() : session_->limits_;
  }

  void on_writable() {
    if (producer_ != nullptr) {
      producer_->on_writable();
    }
  }
  void forget() {
    if (std::exchange(session_, nullptr) != nullptr && producer_ != nullptr) {
      producer_->on_client_gone();
    }
  }

  bool is_long_lived = false;

 private:
  Http1Session* session_;
  HttpProducer* producer_ = nullptr;
};

Http1Session::Http1Session(const ServerLimits& limits, HttpHandler& handler, Output& output, Instant now)
    : limits_(limits),
      handler_(handler),
      output_(output),
      parser_(limits.max_header_bytes, limits.max_http_body_bytes),
      waits_since_(now) {}

Http1Session::~Http1Session() {
  if (const std::shared_ptr<Responder> responder = std::move(responder_); responder != nullptr) {
    responder->forget();
  }
}

bool Http1Session::receive(std::string_view bytes, Instant now) {
  if (is_closing_) {
    return false;
  }
  if (parser_.is_idle() && socket_ == nullptr) {
    waits_since_ = now;
  }
  is_calling_ = true;
  if (waiting_.empty()) {
    read_requests(bytes);
  } else {
    keep_for_later(bytes);
  }
  is_calling_ = false;
  return !is_closing_;
}

bool Http1Session::takes_request() const {
  return responder_ == nullptr && !is_closing_ && out_.size() + output_.unsent_bytes() <= kResumeBelowBytes;
}

void Http1Session::read_waiting() {
  if (!waiting_.empty() && takes_request()) {
    is_calling_ = true;
    read_requests(std::exchange(waiting_, {}));
    is_calling_ = false;
    update_reading();
  }
}

void Http1Session::update_reading() {
  const bool is_full = socket_ != nullptr ? socket_->is_full() : waiting_.size() > kMaxWaitingBytes;
  const bool pauses = awaits_reservation_ || is_full;
  if (pauses != std::exchange(is_paused_, pauses)) {
    output_.set_reading(!pauses);
  }
}

void Http1Session::read_requests(std::string_view input) {
  while (!input.empty() && takes_request()) {
    const Http1Parser::State state = parser_.feed(input);
    if (state == Http1Parser::State::refused) {
      refuse(parser_.status(), http_reason(parser_.status()));
      return;
    }
    if (parser_.take_expects_continue()) {
      out_ += "HTTP/1.1 100 Continue\r\n\r\n";
    }
    if (state == Http1Parser::State::needs_more) {
      reserve_request();
      return;
    }
    HttpRequest request = parser_.take_request();
    request.is_encrypted = output_.is_encrypted();
    request.certificate_name = output_.certificate_name();
    request.remote = output_.remote();
    keeps_alive_ = parser_.keeps_alive();
    has_chunks_ = !parser_.is_http_1_0();
    is_head_request_ = request.method == "HEAD";
    passed_bytes_ = request.body.size();
    reserved_bytes_ = std::min(reserved_bytes_, passed_bytes_);
    parser_.reset();
    responder_ = std::make_shared<Responder>(*this);
    const std::shared_ptr<Responder> responder = responder_;
    handler_.on_request(std::move(request), responder);
  }
  if (!is_closing_) {
    keep_for_later(input);
  }
}

void Http1Session::refuse(int status, std::string_view text) {
  keeps_alive_ = false;
  is_head_request_ = false;
  output_.on_connection_ended(http_reason(status));
  write_response({.status = status, .body = std::string(text) + "\n"});
  is_closing_ = true;
}

std::size_t Http1Session::announced_bytes() const {
  return socket_ != nullptr ? socket_->reader().announced_bytes() : parser_.announced_bytes();
}

void Http1Session::reserve_if_large(std::size_t held_bytes) {
  const bool has_asked = awaits_reservation_ || reserved_bytes_ > 0;
  if (output_.memory() == nullptr || has_asked || held_bytes <= admission::kGuaranteedBytes) {
    return;
  }
  if (output_.reserve(announced_bytes())) {
    reserved_bytes_ = announced_bytes();
  } else {
    awaits_reservation_ = true;
  }
}

void Http1Session::reserve_request() {
  const std::size_t held = parser_.held_bytes();
  reserve_if_large(held);
  if (!awaits_reservation_ || held <= admission::kGuaranteedBytes) {
    return;
  }
  update_reading();
  if (!output_.memory()->may_buffer(held, env::host_of(output_.remote()))) {
    refuse(503, admission::kNoMemoryForRequest);
  }
}

void Http1Session::on_reserved() {
  awaits_reservation_ = false;
  reserved_bytes_ = announced_bytes();
  update_reading();
}

/// Keeps bytes that arrive while the session takes no request: WebSocket frames, or further requests.
void Http1Session::keep_for_later(std::string_view bytes) {
  if (socket_ != nullptr) {
    socket_->receive(bytes);
  } else {
    waiting_.append(bytes);
    update_reading();
  }
}

void Http1Session::end_response() {
  responder_ = nullptr;
  passed_bytes_ = 0;
  is_congested_ = false;
  is_closing_ = is_closing_ || !keeps_alive_ || is_draining_;
  if (!is_calling_) {
    read_waiting();
    output_.request_flush();
  }
}

void Http1Session::request_flush() {
  if (!is_calling_) {
    output_.request_flush();
  }
}

void Http1Session::upgrade(const HttpResponse& head, std::shared_ptr<WebSocket> socket) {
  reserved_bytes_ = 0;
  keeps_alive_ = has_chunks_ = false;
  out_.append("HTTP/1.1 101 ").append(http_reason(head.status)).append("\r\n");
  write_fields(head);
  out_ += "\r\n";
  const std::string frames = std::exchange(waiting_, {});
  update_reading();
  socket_ = std::move(socket);
  socket_->receive(frames);
  request_flush();
}

void Http1Session::write_fields(const HttpResponse& response) {
  for (const auto& [name, value] : response.headers) {
    out_.append(name).append(": ").append(value).append("\r\n");
  }
}

void Http1Session::write_head(const HttpResponse& response, std::string_view length) {
  reserved_bytes_ = 0;  // a response in chunks may last indefinitely
  if (length.empty() && !has_chunks_) {
    keeps_alive_ = false;
  }
  keeps_alive_ = keeps_alive_ && !is_draining_;
  out_ += "HTTP/1.1 " + std::to_string(response.status) + " " + std::string(http_reason(response.status)) + "\r\n";
  out_ += "Content-Type: " + response.content_type + "\r\n";
  if (!length.empty()) {
    out_.append("Content-Length: ").append(length).append("\r\n");
  } else if (has_chunks_) {
    out_ += "Transfer-Encoding: chunked\r\n";
  }
  write_fields(response);
  out_ += keeps_alive_ ? "\r\n" : "Connection: close\r\n\r\n";
}

void Http1Session::write_response(const HttpResponse& response) {
  write_head(response, std::to_string(response.body.size()));
  if (!is_head_request_) {
    out_ += response.body;
  }
}

void Http1Session::write_chunk(std::string_view chunk) {
  if (!chunk.empty() && !is_head_request_) {
    out_.reserve(out_.size() + chunk.size() + kChunkFramingBytes);  // or the line break would double the capacity
    if (has_chunks_) {
      out_.append(hex(chunk.size())).append("\r\n");
    }
    out_.append(chunk).append(has_chunks_ ? "\r\n" : "");
  }
  request_flush();
}

std::size_t Http1Session::unsent_bytes() {
  const std::size_t unsent = out_.size() + output_.unsent_bytes();
  is_congested_ = is_congested_ || unsent > kResumeBelowBytes;
  return unsent;
}

MemoryUse Http1Session::memory_use() const {
  if (socket_ != nullptr) {
    const std::size_t held = std::max(socket_->reader().held_bytes(), reserved_bytes_) + socket_->waiting_bytes();
    return {.kept = held - reserved_bytes_ + passed_bytes_ + socket_->taken_bytes(),
            .reserved = reserved_bytes_,
            .responses = out_.size(),
            .incomplete = awaits_reservation_ ? 0 : held};
  }
  const std::size_t request_bytes = std::max(parser_.held_bytes() + passed_bytes_, reserved_bytes_);
  const bool waits_for_client = responder_ == nullptr && !awaits_reservation_;
  return {.kept = request_bytes - reserved_bytes_ + waiting_.size(),
          .reserved = reserved_bytes_,
          .responses = out_.size(),
          .incomplete = waits_for_client ? request_bytes : 0};
}

void Http1Session::resume_producer() {
  if (is_congested_ && out_.size() + output_.unsent_bytes() <= kResumeBelowBytes) {
    is_congested_ = false;
    if (const std::shared_ptr<Responder> responder = responder_; responder != nullptr) {
      responder->on_writable();
    }
  }
}

bool Http1Session::flush() {
  read_waiting();
  if (!out_.empty()) {
    const Buffer bytes = Buffer::adopt(std::exchange(out_, {}));
    output_.write({&bytes, 1});
  }
  resume_producer();
  if (!waiting_.empty() && takes_request()) {
    output_.request_later_flush();
  }
  return !(is_closing_ && out_.empty() && output_.unsent_bytes() == 0);
}

bool Http1Session::check_timeouts(Instant now) {
  if (socket_ != nullptr && !socket_->check_timeouts(now, is_paused_)) {
    return false;
  }
  if (waiting_.size() > kMaxWaitingBytes && responder_ != nullptr && responder_->is_long_lived) {
    output_.on_connection_ended("too_many_waiting_requests");  // they would wait forever, even after their client left
    return false;
  }
  const std::size_t unsent = output_.unsent_bytes();
  if (unsent > 0) {
    if (unsent != unsent_) {
      waits_since_ = now;
    }
    unsent_ = unsent;
    return now - waits_since_ <= limits_.stall_timeout;
  }
  if (unsent_ > 0 || responder_ != nullptr || awaits_reservation_) {
    unsent_ = 0;
    waits_since_ = now;
    return true;
  }
  return now - waits_since_ <= (parser_.is_idle() ? kIdleTimeout : limits_.header_timeout);
}

void Http1Session::shut_down() {
  is_draining_ = true;
  if (socket_ != nullptr) {
    socket_->shut_down();
  } else if (responder_ == nullptr && parser_.is_idle()) {
    is_closing_ = true;
    output_.request_flush();
  }
}

}  // namespace quorate::rpc
