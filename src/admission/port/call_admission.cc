#include "admission/port/call_admission.h"

#include <utility>

#include "base/assert.h"
#include "env/address.h"

namespace quorate::admission {
namespace {

Admission::Client sender_of(const rpc::Call& call) { return {call.peer_common_name(), call.remote()}; }

Admission::Demand step_of(const rpc::Call& call) {
  return {call.method().client_streams ? Admission::Kind::message : Admission::Kind::call, kCostOfRead};
}

}  // namespace

/// A stream as its handler sees it. The handler and the admission both pause the real call, and neither may undo the
/// pause of the other. It is the real call's owner.
class CallAdmission::Stream final : public rpc::Call, public rpc::CallOwner {
 public:
  Stream(CallAdmission& calls, rpc::Call& real) : calls_(calls), real_(real) { real_.owner = this; }

  [[nodiscard]] const rpc::Method& method() const override { return real_.method(); }
  [[nodiscard]] Instant began() const override { return real_.began(); }
  [[nodiscard]] std::string_view remote() const override { return real_.remote(); }
  [[nodiscard]] std::string_view metadata(std::string_view key) const override { return real_.metadata(key); }
  [[nodiscard]] Instant deadline() const override { return real_.deadline(); }
  [[nodiscard]] std::string_view peer_common_name() const override { return real_.peer_common_name(); }
  [[nodiscard]] ByteView peer_certificates() const override { return real_.peer_certificates(); }
  [[nodiscard]] std::string_view certificate_name() const override { return real_.certificate_name(); }
  void send(std::span<const Buffer> parts) override { real_.send(parts); }
  void begin_message(std::size_t size) override { real_.begin_message(size); }
  void add_part(Buffer bytes) override { real_.add_part(std::move(bytes)); }
  [[nodiscard]] std::size_t unsent_bytes() const override { return real_.unsent_bytes(); }
  void send_client_away() override { real_.send_client_away(); }

  void pause_messages() override {
    is_paused_ = true;
    real_.pause_messages();
    if (const auto waiting = calls_.waiting_.find(&real_); waiting != calls_.waiting_.end()) {
      waiting->second.waiter.cancel();
    }
  }
  void resume_messages() override {
    if (std::exchange(is_paused_, false)) {
      const auto waiting = calls_.waiting_.find(&real_);
      waiting == calls_.waiting_.end() ? real_.resume_messages() : waiting->second.queue_up();
    }
  }
  void finish(rpc::Code code, std::string_view text) override {
    end();
    real_.finish(code, text);
  }
  void refuse(std::string_view text) override {
    end();
    real_.refuse(text);
  }
  void on_call_gone(rpc::Call& /*call*/) override { end(); }

  std::list<Stream>::iterator place;

 private:
  void end() {
    QUORATE_ASSERT(real_.owner == this, "a stream ends once", calls_.streams_.size());
    real_.owner = nullptr;
    calls_.waiting_.erase(&real_);
    calls_.ended_.splice(calls_.ended_.end(), calls_.streams_, place);
  }

  CallAdmission& calls_;
  rpc::Call& real_;
  bool is_paused_ = false;  ///< by the handler
};

CallAdmission::CallAdmission(rpc::Handler& handler, Admission& admission, rpc::ClientMemory* memory,
                             const env::Clock& clock)
    : handler_(handler), admission_(admission), memory_(memory), clock_(clock) {}

CallAdmission::~CallAdmission() = default;

CallAdmission::Stream* CallAdmission::stream_of(rpc::Call& call) {
  return call.method().client_streams ? static_cast<Stream*>(call.owner) : nullptr;
}

rpc::Call& CallAdmission::as_handler_sees(rpc::Call& call) {
  Stream* const stream = stream_of(call);
  return stream == nullptr ? call : *stream;
}

// ---- the events of a call

void CallAdmission::on_call(rpc::Call& call) {
  ended_.clear();
  if (call.method().client_streams) {
    Stream& stream = streams_.emplace_front(*this, call);
    stream.place = streams_.begin();
  }
  handler_.on_call(as_handler_sees(call));
}

void CallAdmission::on_message(rpc::Call& call, Buffer message) {
  if (Grant grant = admission_.try_admit(sender_of(call), step_of(call))) {
    serve(call, std::move(message), std::move(grant));
    return;
  }
  // Nothing else has checked the memory of a stream's message.
  if (call.method().client_streams && message.size() > kSmallMessageBytes && memory_ != nullptr &&
      !memory_->may_buffer(message.size(), env::host_of(call.remote()))) {
    on_call_gone(call);
    call.finish(rpc::Code::resource_exhausted, kNoMemoryForRequest);
    return;
  }
  const auto [waiting, is_new] = waiting_.try_emplace(&call, *this, call, std::move(message));
  QUORATE_ASSERT(is_new, "a call has one waiting message", waiting_.size());
  if (call.method().client_streams) {
    call.pause_messages();
  }
  waiting->second.queue_up();
}

void CallAdmission::on_half_close(rpc::Call& call) { handler_.on_half_close(as_handler_sees(call)); }
void CallAdmission::on_writable(rpc::Call& call) { handler_.on_writable(as_handler_sees(call)); }

void CallAdmission::on_call_gone(rpc::Call& call) {
  rpc::Call& seen = as_handler_sees(call);
  if (Stream* const stream = stream_of(call)) {
    stream->on_call_gone(call);
  } else {
    waiting_.erase(&call);
  }
  handler_.on_call_gone(seen);
}

// ---- waiting

CallAdmission::Waiting::Waiting(CallAdmission& the_owner, rpc::Call& the_call, Buffer the_message)
    : owner(the_owner), call(the_call), message(std::move(the_message)), charge(owner.memory_, call.remote()) {
  // The connection counts the message of a unary call.
  charge.set(sizeof(Waiting) + (call.method().client_streams ? message.size() : 0));
}

void CallAdmission::Waiting::queue_up() {
  owner.admission_.enqueue(sender_of(call), step_of(call), waiter, Callback<Grant>::to<&Waiting::on_admitted>(this));
}

void CallAdmission::Waiting::on_admitted(std::uint64_t, Grant grant) {
  const auto keeps_this_alive = owner.waiting_.extract(&call);
  if (call.method().client_streams) {
    call.resume_messages();  // delivers nothing before this function returns
  }
  owner.serve(call, std::move(message), std::move(grant));
}

void CallAdmission::serve(rpc::Call& call, Buffer message, Grant grant) {
  const std::uint64_t demands = admission_.demand_count();
  const Instant began = clock_.now();
  handler_.on_message(as_handler_sees(call), std::move(message));
  if (admission_.demand_count() == demands) {
    grant.permit.settle(clock_.now() - began);
  } else {
    grant.permit.waive();
  }
}

}  // namespace quorate::admission
