#include "net/threads/thread_side.h"

#include <string>
#include <variant>

#include "net/threads/thread_connection.h"

namespace quorate::threads {
namespace {

/// The fields of a certificate, for the loop. The original belongs to its TLS session, on this thread.
class CertificateCopy final : public env::MemberCertificate {
 public:
  explicit CertificateCopy(const env::MemberCertificate& original) : env::MemberCertificate(original) {}

  [[nodiscard]] static std::shared_ptr<const CertificateCopy> of(const env::MemberCertificate* original) {
    return original == nullptr ? nullptr : std::make_shared<const CertificateCopy>(*original);
  }
  /// Only `chain` can tell, once it has been verified against the peer port's CAs.
  [[nodiscard]] bool is_valid_for(std::string_view /*address*/) const override { return false; }
};

}  // namespace
namespace {

constexpr Duration kTimeoutCheckInterval = std::chrono::seconds(1);
constexpr std::size_t kFullBatchBytes = 1U << 20;
/// Much less than rpc::kResumeBelowBytes, so that no producer on the loop waits for an event that is not urgent.
constexpr std::size_t kMaxStaleBytes = rpc::kResumeBelowBytes / 4;

}  // namespace

void ThreadCall::on_message(rpc::Call& /*call*/, Buffer message) {
  const std::size_t size = message.size();
  side->emit(event::Message{id, std::move(message)}, size);
}

void ThreadCall::on_half_close(rpc::Call& /*call*/) { side->emit(event::HalfClosed{id}); }

void ThreadCall::on_client_gone() {
  side->emit(event::CallGone{id});
  side->close_call(*this);
}

void ThreadCall::on_writable() {
  if (const std::size_t bytes = std::exchange(unacknowledged_bytes, 0); bytes != 0) {
    side->emit_lazily(event::Acknowledged{id, bytes}, bytes);
  }
}

ThreadSide::ThreadSide(std::optional<GrpcPort> grpc, env::Loop& loop, const env::Clock& clock, Callback<> on_full)
    : grpc_(grpc), loop_(loop), clock_(clock), on_full_(on_full) {}

ThreadSide::~ThreadSide() = default;

env::StreamEvents& ThreadSide::on_accepted(std::unique_ptr<env::Stream> stream, std::string_view remote) {
  const Id id = connection_ids_.take();
  emit(event::Accepted{id, std::string(remote), std::string(stream->peer_common_name()), stream->is_encrypted(),
                       CertificateCopy::of(stream->member_certificate())});
  if (!timer_.is_armed()) {
    timer_.arm(clock_.now() + kTimeoutCheckInterval);
  }
  return *(connections_.open(id) = std::make_unique<ThreadConnection>(*this, id, std::move(stream), remote));
}

ThreadConnection* ThreadSide::find(Id connection) {
  std::unique_ptr<ThreadConnection>* const found = connections_.find(connection);
  return found == nullptr ? nullptr : found->get();
}

ThreadCall& ThreadSide::open_call() {
  const Id id = call_ids_.take();
  ThreadCall& call = calls_.open(id);
  call.side = this;
  call.id = id;
  return call;
}

void ThreadSide::close_call(ThreadCall& call) {
  calls_.close(call.id);
  call_ids_.give_back(call.id);
  call = {};
}

// ---- events

void ThreadSide::add_reports() {
  for (const Id id : to_report_) {
    if (ThreadConnection* const connection = find(id)) {
      connection->report();
    }
  }
  to_report_.clear();
}

bool ThreadSide::is_urgent() const { return is_urgent_ || stale_bytes_ >= kMaxStaleBytes; }

Events ThreadSide::take_events() {
  is_urgent_ = false;
  stale_bytes_ = 0;
  Events next;
  next.list.reserve(events_.list.size());
  next.bytes.reserve(events_.bytes.size());
  return std::exchange(events_, std::move(next));
}

void ThreadSide::post_if_full() {
  if (events_.weight >= kFullBatchBytes) {
    add_reports();
    on_full_();
  }
}

// ---- commands

template <class Command>
void ThreadSide::execute(const Command& one, const Commands& /*batch*/) {
  if constexpr (requires { one.call; }) {
    if (ThreadCall* const call = calls_.find(one.call)) {
      execute(one, *call);
    }
  } else if (ThreadConnection* const connection = find(one.connection)) {
    connection->execute(one);
  }
}

void ThreadSide::execute(const Commands& commands) {
  for (const Commands::Command& one : commands.list) {
    std::visit([&](const auto& known) { execute(known, commands); }, one);
  }
  for (const Id id : to_acknowledge_) {
    // A call with more unsent bytes is congested from now on, and so gets on_writable() later.
    ThreadCall* const call = calls_.find(id);
    if (call != nullptr && (call->call != nullptr ? call->call->unsent_bytes() : call->responder->unsent_bytes()) <=
                               rpc::kResumeBelowBytes) {
      call->on_writable();
    }
  }
  to_acknowledge_.clear();
}

void ThreadSide::execute(const command::Write& write, const Commands& batch) {
  if (ThreadConnection* const connection = find(write.connection)) {
    Buffer copy;
    connection->count_taken(write.payload.size);
    connection->send(batch.chunks_of(write.payload, copy));
  }
}

void ThreadSide::execute(const command::Send& send, const Commands& batch) {
  if (ThreadConnection* const connection = find(send.connection)) {
    connection->count_taken(send.payload.size);
  }
  ThreadCall* const call = calls_.find(send.call);
  if (call == nullptr) {
    return;
  }
  Buffer copy;
  const std::span<const Buffer> chunks = batch.chunks_of(send.payload, copy);
  if (call->call == nullptr) {
    call->responder->add(std::string(chunks.front().view()));
  } else if (send.is_part) {
    call->call->add_part(chunks.front());
  } else {
    call->call->send(chunks);
  }
  if (call->unacknowledged_bytes == 0) {
    to_acknowledge_.push_back(send.call);
  }
  call->unacknowledged_bytes += send.payload.size;
}

void ThreadSide::execute(const command::BeginMessage& begin, ThreadCall& call) { call.call->begin_message(begin.size); }

void ThreadSide::execute(const command::SetPaused& set, ThreadCall& call) {
  set.is_paused ? call.call->pause_messages() : call.call->resume_messages();
}

void ThreadSide::execute(const command::BeginHttpResponse& begin, ThreadCall& call) {
  call.responder->begin(*begin.head);
}

void ThreadSide::execute(const command::SetLongLived& /*set*/, ThreadCall& call) { call.responder->set_long_lived(); }

void ThreadSide::execute(const command::Finish& finish, ThreadCall& call) {
  if (finish.is_refusal) {
    call.call->refuse(finish.text);
  } else if (call.call != nullptr) {
    call.call->finish(finish.code, finish.text);
  } else if (finish.code == rpc::Code::ok) {
    call.responder->end();
  } else {
    call.responder->abort();
  }
  close_call(call);
}

// ---- the end of an iteration

void ThreadSide::request_flush(Id connection) {
  if (to_flush_.empty()) {
    loop_.defer(Callback<>::to<&ThreadSide::flush>(this));
  }
  to_flush_.push_back(connection);
}

void ThreadSide::flush(std::uint64_t) {
  for (std::size_t i = 0; i < to_flush_.size(); ++i) {  // a flush may ask for another
    const Id id = to_flush_[i];
    std::unique_ptr<ThreadConnection>* const connection = connections_.find(id);
    if (connection != nullptr && !(*connection)->flush()) {
      connection->reset();
      connections_.close(id);
      connection_ids_.give_back(id);
    }
    post_if_full();
  }
  to_flush_.clear();
}

void ThreadSide::check_timeouts(std::uint64_t) {
  const Instant now = clock_.now();
  bool has_connections = false;
  connections_.for_each([&](const std::unique_ptr<ThreadConnection>& connection) {
    connection->check_timeouts(now);
    has_connections = true;
  });
  if (has_connections) {
    timer_.arm(now + kTimeoutCheckInterval);
  }
}

}  // namespace quorate::threads
