#include "etcd/api/recipes/inner_call.h"

#include <utility>
#include <vector>

#include "base/total_size.h"

namespace quorate::etcd {

Caller::Caller(const rpc::Call& call)
    : common_name(call.peer_common_name()), certificate_name(call.certificate_name()), remote(call.remote()) {
  for (std::size_t i = 0; i < kKeys.size(); ++i) {
    values[i] = call.metadata(kKeys[i]);
  }
}

InnerCall::InnerCall(const ApiContext& api, rpc::Handler& server, const Caller& caller, std::string_view path,
                     Buffer request, Instant deadline, Callback<> ready)
    : api_(api),
      server_(server),
      caller_(caller),
      method_(*server.find(path)),
      deadline_(deadline),
      timer_(api.loop, ready) {
  server_.on_call(*this);
  if (!is_finished_) {
    server_.on_message(*this, std::move(request));
  }
}

InnerCall::~InnerCall() {
  if (!is_finished_) {
    server_.on_call_gone(*this);
  }
}

std::string_view InnerCall::metadata(std::string_view key) const {
  for (std::size_t i = 0; i < Caller::kKeys.size(); ++i) {
    if (Caller::kKeys[i] == key) {
      return caller_.values[i];
    }
  }
  return {};
}

void InnerCall::send(std::span<const Buffer> parts) {
  messages_.emplace_back(parts.begin(), parts.end());
  waiting_bytes_ += total_size(messages_.back());
  notify_later();
}

void InnerCall::add_part(Buffer bytes) {
  missing_bytes_ -= bytes.size();
  long_message_.push_back(std::move(bytes));
  if (missing_bytes_ == 0) {
    send(std::exchange(long_message_, {}));
  }
}

void InnerCall::finish(rpc::Code code, std::string_view text) {
  is_finished_ = true;
  code_ = code;
  text_ = text;
  notify_later();
}

void InnerCall::notify_later() {
  if (!timer_.is_armed()) {
    timer_.arm(api_.clock.now());
  }
}

std::optional<Buffer> InnerCall::next_message() {
  if (messages_.empty()) {
    return std::nullopt;
  }
  std::vector<ByteView> parts;
  for (const Buffer& part : messages_.front()) {
    parts.push_back(part.view());
  }
  Buffer message = Buffer::concat(parts);
  messages_.pop_front();
  const bool was_full = waiting_bytes_ > rpc::kResumeBelowBytes;
  waiting_bytes_ -= message.size();
  if (!messages_.empty() || is_finished_) {
    notify_later();
  }
  if (was_full && waiting_bytes_ <= rpc::kResumeBelowBytes && !is_finished_) {
    server_.on_writable(*this);
  }
  return message;
}

}  // namespace quorate::etcd
