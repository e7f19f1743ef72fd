#include "ranges/tikv/commands.h"

#include <algorithm>
#include <chrono>
#include <utility>
#include <vector>

#include "base/name_list.h"
#include "base/text.h"

namespace quorate::tikv {
namespace {

using ranges::Verdict;

// The pauses double from the first to the longest.
constexpr Duration kFirstPause = std::chrono::milliseconds(2);
constexpr Duration kLongestPause = std::chrono::milliseconds(128);
constexpr int kMostPauses = 20;

constexpr std::size_t kMostFreeSlots = 4096;

std::size_t bytes_of(const std::vector<ranges::Pair>& pairs) {
  std::size_t bytes = 0;
  for (const ranges::Pair& pair : pairs) {
    bytes += pair.key.size() + pair.value.size();
  }
  return bytes;
}

}  // namespace

void Commands::start(Command command, Buffer message, rpc::Call& call, Stream* stream, std::uint64_t id) {
  ++counts_.commands[index_of(command)];
  if (free_.empty()) {
    free_.emplace_front().commands = this;
    free_.front().self = free_.begin();
  }
  Slot& slot = free_.front();
  std::list<Slot>& list = stream == nullptr ? unary_ : stream->slots_;
  list.splice(list.end(), free_, slot.self);
  ++pending_;
  slot.call = &call;
  slot.stream = stream;
  slot.id = id;
  slot.command = command;
  slot.message = std::move(message);
  slot.pauses = 0;
  if (stream == nullptr) {
    call.owner = &slot;
  }
  submit(slot);
}

void Commands::submit(Slot& slot) {
  Result<RawRequest> raw = decode_command(slot.command, slot.message);
  if (!raw) {
    fail(slot, rpc::Code::invalid_argument, raw.error().text);
    return;
  }
  slot.range = raw->request.range;
  slot.is_read = raw->request.is_read();
  const std::size_t weight = 1 + raw->keys / kKeysLikeCommand;
  weight_ += weight - std::exchange(slot.weight, weight);
  if (!raw->store.is_none() && raw->store != context_.self) {
    redirect(slot, store_not_match(raw->store, context_.self));
  } else if (weight_ > kMaxCommands || context_.requests.bytes() > kMaxRequestBytes) {
    redirect(slot, not_ready(slot.range, "quorate: this node has too many requests in progress"));
  } else if (!unavailable_.contains(slot.range) || !refuse_without_majority(slot)) {
    slot.ticket = context_.ranges.submit(std::move(raw->request), slot.call->deadline(),
                                         ranges::ReplyTo::to<&Slot::on_reply>(&slot));
  }
}

void Commands::handle_reply(Slot& slot, const ranges::Reply& reply) {
  slot.ticket = 0;
  switch (reply.verdict) {
    case Verdict::done:
    case Verdict::mismatch: handle_result(slot, reply); break;
    case Verdict::other_version:
      redirect(slot, reply.ranges.empty() ? region_not_found(slot.range) : epoch_not_match(reply.ranges));
      break;
    case Verdict::outside:
      redirect(slot, reply.ranges.empty() ? region_not_found(slot.range)
                                          : key_not_in_region(reply.ranges.front(), reply.next.view()));
      break;
    case Verdict::not_leader: redirect(slot, not_leader(slot.range, reply.leader, {})); break;
    case Verdict::no_replica: redirect(slot, region_not_found(slot.range)); break;
    case Verdict::sealed: pause(slot, merging(slot.range)); break;
    case Verdict::busy: pause(slot, not_ready(slot.range, "quorate: the range is busy")); break;
    case Verdict::invalid: fail(slot, rpc::Code::invalid_argument, "quorate: " + reply.why); break;
    case Verdict::unavailable:
      if (context_.is_stopping || !refuse_without_majority(slot)) {
        redirect(slot, not_leader(slot.range, NodeId(), "quorate: " + reply.why));
      }
      break;
    case Verdict::unknown:
      unavailable_.insert(slot.range);
      fail(slot, rpc::Code::unknown,
           "quorate: range " + std::to_string(slot.range.value()) +
               " has not confirmed the write in time; it may still take effect");
      break;
  }
}

/// A result that has changed nothing can be dropped, and made again later. A successful compare-and-swap returns only
/// a value that the client has sent.
void Commands::handle_result(Slot& slot, const ranges::Reply& reply) {
  const bool can_repeat = slot.is_read || reply.verdict == Verdict::mismatch;
  if (can_repeat && bytes_of(reply.pairs) >= UnreadAnswers::kLargeBytes && context_.answers.is_full(*slot.call)) {
    pause(slot, not_ready(slot.range, kNotRead));
  } else {
    answer(slot, encode_result(slot.command, reply));
  }
}

void Commands::pause(Slot& slot, const RegionError& otherwise) {
  if (slot.pauses == kMostPauses || context_.is_stopping) {
    redirect(slot, otherwise);
    return;
  }
  const Duration time = std::min<Duration>(kFirstPause * (1 << slot.pauses++), kLongestPause);
  slot.timer = context_.loop.arm(context_.clock.now() + time, Callback<>::to<&Slot::on_pause_over>(&slot));
}

void Commands::resume(Slot& slot) {
  slot.timer = 0;
  if (context_.answers.is_full(*slot.call)) {
    pause(slot, not_ready(slot.range, kNotRead));
  } else {
    submit(slot);
  }
}

/// A node that reaches most others knows that the range is down, and tells the caller. A node that does not may itself
/// be cut off. It sends the client to the other replicas; after any other error the client would come back here.
bool Commands::refuse_without_majority(Slot& slot) {
  const ranges::RangeEntry* const entry = context_.ranges.directory().find(slot.range);
  if (entry == nullptr) {
    unavailable_.erase(slot.range);
    return false;
  }
  const std::vector<NodeId>& voters = context_.ranges.view_of(*entry).descriptor->voters;
  const std::vector<ranges::NodeView> nodes = context_.ranges.nodes();
  constexpr auto kUp = ranges::NodeView::Health::up;
  std::vector<std::string> missing;
  for (const NodeId voter : voters) {
    const auto node = std::ranges::find(nodes, voter, &ranges::NodeView::id);
    if (node == nodes.end() || node->health != kUp) {
      missing.push_back(node == nodes.end() ? hex(voter.value()) : node->name);
    }
  }
  if (2 * missing.size() < voters.size()) {
    unavailable_.erase(slot.range);
    return false;
  }
  unavailable_.insert(slot.range);
  const std::string text = "quorate: range " + std::to_string(slot.range.value()) +
                           " has no majority: this node cannot reach " + list_of_names(missing);
  if (2 * static_cast<std::size_t>(std::ranges::count(nodes, kUp, &ranges::NodeView::health)) > nodes.size()) {
    fail(slot, rpc::Code::unavailable, text);
  } else {
    redirect(slot, not_leader(slot.range, NodeId(), text));
  }
  return true;
}

// ---- the end of a command

void Commands::answer(Slot& slot, std::string response) {
  rpc::Call& call = *slot.call;
  Stream* const stream = slot.stream;
  const std::uint64_t id = slot.id;
  const Command command = slot.command;
  release(slot);
  if (stream == nullptr) {
    context_.answers.finish(call, std::move(response));
  } else {
    stream->on_answer(id, command, std::move(response));
  }
}

void Commands::redirect(Slot& slot, const RegionError& error) {
  ++counts_.region_errors[error.name];
  answer(slot, encode_region_error(error.bytes));
}

void Commands::fail(Slot& slot, rpc::Code code, std::string_view text) {
  ++counts_.failures;
  if (slot.stream != nullptr || has_error_field(slot.command)) {
    answer(slot, encode_failure(slot.command, text));
    return;
  }
  rpc::Call& call = *slot.call;
  release(slot);
  call.finish(code, text);
}

void Commands::abandon(Slot& slot) {
  if (slot.ticket != 0) {
    context_.ranges.abandon(std::exchange(slot.ticket, 0));
  }
  context_.loop.cancel(std::exchange(slot.timer, 0));
  release(slot);
}

void Commands::abandon(std::list<Slot>& slots) {
  while (!slots.empty()) {
    abandon(slots.front());
  }
}

void Commands::release(Slot& slot) {
  --pending_;
  weight_ -= std::exchange(slot.weight, 0);
  slot.message = {};
  free_.splice(free_.begin(), slot.stream == nullptr ? unary_ : slot.stream->slots_, slot.self);
  if (free_.size() > kMostFreeSlots) {
    free_.pop_back();
  }
}

}  // namespace quorate::tikv
