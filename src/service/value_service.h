#pragma once
// A replicated service around one small value: see group/machine/value_machine.h for what the value must be.
//
//   const ServiceMaker maker = value_service<Counter>;
//
// Owned by `server` or `sim`, on the node's loop.

#include <memory>
#include <utility>

#include "group/machine/value_machine.h"
#include "service/replicated_service.h"
#include "service/request_engine.h"

namespace quorate::service {

template <class Value>
class ValueService final : public ReplicatedService, private ServiceState, private state::ReplyObserver {
 public:
  explicit ValueService(const GroupContext& context)
      : parts_(context.config, context.group, context.self, context.incarnation, context.clock, context.loop,
               context.traces, *this),
        engine_(parts_),
        machine_(context.group, context.records, *this) {}

  [[nodiscard]] state::StateMachine& machine() override { return machine_; }
  [[nodiscard]] group::GroupEvents& events() override { return engine_; }
  void attach(group::Replica& replica) override { engine_.attach(replica); }
  Ticket execute(Buffer command, Instant deadline, AnswerTo to) override {
    return engine_.write(kCommand, std::move(command), deadline, to);
  }
  Ticket read(Buffer query, Instant deadline, AnswerTo to) override {
    return engine_.read(0, std::move(query), RequestEngine::ReadFrom::newest, deadline, to);
  }
  Ticket change_members(MemberChange change, Instant deadline, AnswerTo to) override {
    return engine_.change_members(std::move(change), deadline, to);
  }
  void abandon(Ticket ticket) override { engine_.abandon(ticket); }
  [[nodiscard]] std::size_t pending() const override { return parts_.requests.size(); }
  void shut_down() override { engine_.shut_down(); }

 private:
  static constexpr std::uint8_t kCommand = 1;

  // ServiceState
  [[nodiscard]] std::int64_t revision() const override { return static_cast<std::int64_t>(machine_.applied().value()); }
  void serve(Request& read) override {
    parts_.finish(read, Answer{.revision = revision(), .body = machine_.value().read(read.bytes.view())});
  }
  [[nodiscard]] std::optional<Version> first_version_of(std::uint8_t kind, ByteView /*request*/) const override {
    return kind == kCommand ? std::optional<Version>(0) : std::nullopt;
  }

  // ReplyObserver
  void on_reply(const state::RequestOrigin& origin, LogIndex index, Buffer reply) override {
    if (Request* request = engine_.on_applied(origin); request != nullptr) {
      engine_.complete(*request,
                       Answer{.revision = static_cast<std::int64_t>(index.value()), .body = std::move(reply)});
    }
  }
  void on_replaced() override { engine_.on_state_replaced(); }

  Parts parts_;
  RequestEngine engine_;
  state::ValueMachine<Value> machine_;
};

template <class Value>
[[nodiscard]] std::unique_ptr<ReplicatedService> value_service(const GroupContext& context) {
  return std::make_unique<ValueService<Value>>(context);
}

}  // namespace quorate::service
