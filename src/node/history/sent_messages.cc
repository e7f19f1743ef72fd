#include "node/history/sent_messages.h"

#include <algorithm>
#include <memory>
#include <utility>
#include <variant>
#include <vector>

namespace quorate::history {
namespace {

using consensus::Core;

/// Wraps a core and records the messages that it sends, without changing its behavior.
class RecordingCore final : public Core {
 public:
  RecordingCore(std::unique_ptr<Core> core, SentMessages& messages) : core_(std::move(core)), messages_(messages) {}

  void step(Instant now, const consensus::Input& input) override { core_->step(now, input); }
  void take_effects(std::vector<consensus::Effect>& out) override {
    const std::size_t before = out.size();
    core_->take_effects(out);
    for (std::size_t i = before; i < out.size(); ++i) {
      if (const auto* send = std::get_if<consensus::Send>(&out[i])) {
        messages_.on_sent(*send);
      }
    }
  }
  [[nodiscard]] consensus::CoreStatus status() const override { return core_->status(); }
  [[nodiscard]] std::vector<consensus::MemberProgress> progress() const override { return core_->progress(); }
  [[nodiscard]] std::vector<consensus::AcceptedRun> uncommitted_slots() const override {
    return core_->uncommitted_slots();
  }
  [[nodiscard]] std::unique_ptr<Core> clone() const override {
    return std::make_unique<RecordingCore>(core_->clone(), messages_);
  }
  void hash_into(Hasher& hasher) const override { core_->hash_into(hasher); }

 private:
  const std::unique_ptr<Core> core_;
  SentMessages& messages_;
};

}  // namespace

SentReport SentMessages::watch(std::uint64_t after) {
  is_watched_ = true;
  requested_ = clock_.now();
  const auto first = std::ranges::upper_bound(messages_, after, {}, &SentMessage::number);
  return {.count = count_, .unix_ms = clock_.wall().unix_ms, .messages = {first, messages_.end()}};
}

void SentMessages::keep(const consensus::Send& message) {
  const Instant now = clock_.now();
  if (now - requested_ > kTimeout) {
    is_watched_ = false;
    messages_.clear();
    kept_.clear();
    return;
  }
  ++count_;
  const auto [last, is_first] = kept_.try_emplace(message.to, now);
  if (!is_first && now - last->second < kInterval) {
    return;
  }
  last->second = now;
  std::string text = describe_(message.message.view());
  if (message.attach) {  // append the last attached entry as index@term, as the simulator does
    text +=
        ": " + std::to_string(message.attach->last.value()) + "@" + std::to_string(message.attach->last_term.value());
  }
  if (messages_.size() == kMaxMessages) {
    messages_.pop_front();
  }
  messages_.push_back({.number = count_, .unix_ms = clock_.wall().unix_ms, .to = message.to, .text = std::move(text)});
}

consensus::CoreFactory watched(const consensus::CoreFactory& factory, SentMessages& messages) {
  consensus::CoreFactory result = factory;
  result.make = [make = factory.make, &messages](const consensus::CoreConfig& config, consensus::PersistedState state) {
    return std::make_unique<RecordingCore>(make(config, std::move(state)), messages);
  };
  return result;
}

}  // namespace quorate::history
