#include "net/threads/remote_call.h"

#include <utility>

#include "base/assert.h"
#include "net/rpc/http2/request_headers.h"
#include "net/threads/remote_session.h"

namespace quorate::threads {

RemoteSession& RemoteCall::session() const {
  QUORATE_ASSERT(session_ != nullptr, "a call is not used after its end", id_.slot);
  return *session_;
}

std::string_view RemoteCall::remote() const { return session().client().remote(); }
std::string_view RemoteCall::peer_common_name() const { return session().client().peer_common_name(); }
ByteView RemoteCall::peer_certificates() const { return session().client().peer_certificates(); }
std::string_view RemoteCall::certificate_name() const { return session().client().certificate_name(); }

std::string_view RemoteCall::metadata(std::string_view key) const {
  return rpc::RequestHeaders::find_metadata(metadata_, key);
}

void RemoteCall::send(std::span<const Buffer> parts) { session().send(*this, parts, /*is_part=*/false); }
void RemoteCall::begin_message(std::size_t size) { session().emit(command::BeginMessage{id_, size}); }
void RemoteCall::add_part(Buffer bytes) { session().send(*this, {&bytes, 1}, /*is_part=*/true); }
std::size_t RemoteCall::unsent_bytes() const { return session().unsent_bytes_of(*this); }

void RemoteCall::resume_messages() {
  if (std::exchange(state_.is_paused, false) && (!held_.empty() || state_.holds_half_close)) {
    session().continue_later(*this);
  }
}

void RemoteCall::finish(rpc::Code code, std::string_view text) {
  session().emit(command::Finish{.call = id_, .code = code, .text = std::string(text)});
  session().remove(*this);
}

void RemoteCall::refuse(std::string_view text) {
  session().emit(command::Finish{.call = id_, .is_refusal = true, .text = std::string(text)});
  session().remove(*this);
}

void RemoteCall::send_client_away() { session().client().send_client_away(); }

void RemoteResponder::respond(rpc::HttpResponse response) {
  response.headers.emplace_back("content-length", std::to_string(response.body.size()));
  begin(std::move(response));
  end();
}

void RemoteResponder::begin(rpc::HttpResponse head) {
  if (call_ != nullptr) {
    std::string body = std::exchange(head.body, {});
    call_->session().emit(command::BeginHttpResponse{call_->id_, std::make_unique<rpc::HttpResponse>(std::move(head))});
    add(std::move(body));
  }
}

void RemoteResponder::add(std::string chunk) {
  if (call_ != nullptr) {
    call_->add_part(Buffer::adopt(std::move(chunk)));
  }
}

void RemoteResponder::finish(rpc::Code code) {
  if (RemoteCall* const call = std::exchange(call_, nullptr)) {
    call->finish(code, {});  // may destroy this object
  }
}

void RemoteResponder::set_long_lived() {
  if (call_ != nullptr) {
    call_->state_.is_long_stream = true;
    call_->session().emit(command::SetLongLived{call_->id_});
  }
}

std::size_t RemoteResponder::unsent_bytes() const { return call_ == nullptr ? 0 : call_->unsent_bytes(); }

}  // namespace quorate::threads
