#include "ranges/tikv/command_dispatcher.h"

#include <algorithm>
#include <chrono>
#include <optional>
#include <utility>
#include <variant>
#include <vector>

#include "base/match.h"
#include "base/name_list.h"
#include "base/text.h"
#include "ranges/tikv/pd_responses.h"
#include "ranges/tikv/raw_messages.h"
#include "ranges/tikv/txn_requests.h"

namespace quorate::ranges::tikv {
namespace {

// Exponential backoff for retries: the pause doubles from kFirstPause up to kLongestPause.
constexpr Duration kFirstPause = std::chrono::milliseconds(2);
constexpr Duration kLongestPause = std::chrono::milliseconds(128);
constexpr int kMaxPauses = 20;

constexpr std::size_t kMaxFreeSlots = 4096;

// A busy node measures the latency of only one in this many commands. The number is prime, so that the sample does not
// align with a client's repeating pattern of commands.
constexpr std::uint32_t kCommandsOfSample = 31;
constexpr std::size_t kFewCommands = 4;

constexpr std::uint64_t kWorkOfStoredKey = 32;  // an access to the storage engine, as Cost::work

bool is_scan(const Request& request) {
  return request.is_read() && !std::holds_alternative<Get>(request.operation) &&
         request.transactional<mvcc::Get>() == nullptr;
}

admission::Admission::Demand demand_of(const DecodedCommand& decoded, std::size_t message_bytes,
                                       std::size_t result_bytes) {
  using Kind = admission::Admission::Kind;
  const Duration cost = admission::cost_of({.written_bytes = message_bytes, .work = decoded.keys * kWorkOfStoredKey});
  if (is_scan(decoded.request)) {
    return {.kind = Kind::scan, .cost = admission::kCostOfScan + cost, .response_bytes = result_bytes};
  }
  const bool is_renewal = decoded.request.transactional<mvcc::TxnHeartbeat>() != nullptr;
  return {.kind = is_renewal ? Kind::renewal : Kind::request,
          .cost = admission::kCostOfRead + cost,
          .response_bytes = result_bytes};
}

/// Empty if the request has no key.
ByteView first_key_of(const Request& request) {
  if (const mvcc::Scan* const scan = request.transactional<mvcc::Scan>()) {
    return scan->from.view();
  }
  return std::visit(
      Match{[](const mvcc::Operation& operation) {
              const std::vector<ByteView> keys = mvcc::keys_of(operation);
              return keys.empty() ? ByteView() : keys.front();
            },
            [](const Put& put) { return put.pairs.empty() ? ByteView() : put.pairs.front().key.view(); },
            [](const Get& get) { return get.keys.empty() ? ByteView() : get.keys.front().view(); },
            [](const Erase& erase) { return erase.keys.empty() ? ByteView() : erase.keys.front().view(); },
            [](const CompareAndSwap& swap) { return swap.pair.key.view(); },
            [](const Scan& scan) { return scan.from.view(); }, [](const auto&) { return ByteView(); }},
      request.operation);
}

std::string encode_reply(const Command& command, const Reply& reply, ResponseOptions options) {
  const TxnCommand* const txn = std::get_if<TxnCommand>(&command.kind);
  return txn != nullptr ? encode_result(*txn, reply.transactional(), options)
                        : encode_result(std::get<RawCommand>(command.kind), reply);
}

}  // namespace

void CommandDispatcher::start(const Command& command, Buffer message, rpc::Call& call, Stream* stream, std::uint64_t id,
                              std::shared_ptr<const void> charge) {
  ++counts_.commands[index_of(command)];
  if (free_.empty()) {
    free_.emplace_front(*this);
    free_.front().self = free_.begin();
  }
  Slot& slot = free_.front();
  std::list<Slot>& list = stream == nullptr ? unary_ : stream->slots_;
  list.splice(list.end(), free_, slot.self);
  ++pending_;
  slot.call = &call;
  slot.stream = stream;
  slot.id = id;
  slot.command = &command;
  slot.message = std::move(message);
  slot.message_charge = std::move(charge);
  slot.needed_bytes = 0;
  slot.pauses = 0;
  slot.next_pause = kFirstPause;
  if (pending_ <= kFewCommands) {
    slot.timed_for = 1;
  } else if (++since_sample_ == kCommandsOfSample) {
    slot.timed_for = std::exchange(since_sample_, 0U);
  } else {
    slot.timed_for = 0;
  }
  if (slot.timed_for != 0) {
    slot.began = context_.clock.now();
  }
  slot.response = {};
  if (stream == nullptr) {
    call.owner = &slot;
  }
  submit(slot);
}

Result<DecodedCommand> CommandDispatcher::decode(const Slot& slot) const {
  if (slot.command->key_space() != context_.kind) {
    return quorate::fail(ErrorCode::invalid, std::string(wrong_port_text(context_.kind)));
  }
  if (const RawCommand* const raw = std::get_if<RawCommand>(&slot.command->kind)) {
    return decode_command(*raw, slot.message);
  }
  return decode_command(
      std::get<TxnCommand>(slot.command->kind), slot.message,
      {.is_client_go = slot.stream != nullptr || slot.call->metadata("user-agent").contains("grpc-go")});
}

void CommandDispatcher::submit(Slot& slot) {
  Result<DecodedCommand> decoded = decode(slot);
  if (!decoded) {
    fail(slot, rpc::Code::invalid_argument, decoded.error().text);
    return;
  }
  slot.range = decoded->request.range;
  slot.is_read = decoded->request.is_read();
  slot.response = decoded->response;
  decoded->request.read.is_sliced = slot.is_sliced;
  decoded->request.read.max_reply_bytes = max_reply_bytes(slot);
  const std::size_t weight = 1 + decoded->keys / kKeysLikeCommand;
  weight_ += weight - std::exchange(slot.weight, weight);
  if (const auto refusal = check_store_cluster(decoded->cluster, context_.pd_cluster())) {
    end_call(slot, refusal->code, refusal->text);
  } else if (decoded->does_nothing) {
    respond(slot, {});
  } else if (!decoded->store.is_none() && decoded->store != context_.self) {
    redirect(slot, store_not_match(decoded->store, context_.self));
  } else if (!admit(slot, *decoded)) {
    return;
  } else if (slot.is_sliced && !admit_sliced(slot)) {
    back_off(slot);
  } else if (!unavailable_.contains(slot.range) || decoded->request.read.from == ReadFrom::applied_state ||
             !refuse_without_majority(slot)) {
    slot.ticket = context_.ranges.submit(std::move(decoded->request), slot.call->deadline(),
                                         ReplyCallback::to<&Slot::on_reply>(&slot), decoded->lock_wait);
  }
}

bool CommandDispatcher::admit(Slot& slot, const DecodedCommand& decoded) {
  const auto refuse_above = [&](std::size_t factor) {
    const bool is_full = weight_ > factor * kMaxCommands;
    if (is_full) {
      redirect(slot, not_ready(slot.range, "quorate: this node has too many requests in progress"));
    }
    return is_full;
  };
  if (context_.admission == nullptr) {
    return !refuse_above(1);
  }
  const admission::Admission::Demand demand = demand_of(decoded, slot.message.size(), slot.needed_bytes);
  if (slot.grant && context_.clock.now() >= slot.call->deadline()) {
    end_call(slot, rpc::Code::deadline_exceeded, "context deadline exceeded");
    return false;
  }
  // The deadline of a stream is not that of its commands. A command that is repeated may have had an effect.
  const Instant deadline = slot.stream == nullptr && slot.needed_bytes == 0 ? slot.call->deadline() : Instant::max();
  const admission::Admission::Client client{slot.call->peer_common_name(), slot.call->remote()};
  const bool is_late = slot.grant
                           ? context_.admission->is_too_late(demand.kind, slot.call->began(), deadline)
                           : context_.admission->would_be_too_late(client, demand.kind, slot.call->began(), deadline);
  if (is_late) {
    slot.grant.permit.give_back();
    redirect(slot, not_ready(slot.range, "quorate: this node has too many requests to meet the deadline"));
    return false;
  }
  if (!slot.grant) {
    // The second half of the limits is for clients without a backlog.
    if (weight_ > kMaxCommands && refuse_above(context_.admission->has_backlog(client, demand.kind) ? 1 : 2)) {
      return false;
    }
    slot.grant = context_.admission->try_admit(client, demand);
    if (!slot.grant) {
      context_.admission->enqueue(client, demand, slot.waiter,
                                  Callback<admission::Admission::Grant>::to<&Slot::on_admitted>(&slot));
      return false;
    }
  }
  if (decoded.lock_wait > Duration()) {
    slot.grant.permit.settle({});  // it may wait for a commit, which must not queue behind it
  }
  return true;
}

void CommandDispatcher::settle(Slot& slot, const Reply& reply) {
  if (!slot.grant) {
    return;
  }
  const std::size_t bytes = reply.size_bytes();
  const Duration surplus = admission::cost_of({.read_bytes = bytes + reply.checksum.bytes,
                                               .work = (reply.pairs.size() + reply.checksum.pairs) * kWorkOfStoredKey});
  slot.grant.permit.settle(surplus);
  std::string key;
  context_.admission->usage.count(1, slot.grant.permit.estimate() + surplus, slot.message.size() + bytes, [&] {
    key = first_key_of(decode(slot)->request);
    return admission::UsageSource{context_.kind == KeySpaceKind::raw ? "ranges" : "txn-ranges",
                                  slot.call->peer_common_name(), slot.call->remote(), key};
  });
}

bool CommandDispatcher::admit_sliced(Slot& slot) {
  const auto shares_connection = [&slot](const Slot* other) { return other->call->remote() == slot.call->remote(); };
  if (sliced_.size() < kMaxSliced && std::ranges::count_if(sliced_, shares_connection) < kMaxSlicedOfConnection) {
    sliced_.insert(&slot);
  }
  return sliced_.contains(&slot);
}

void CommandDispatcher::handle_reply(Slot& slot, const Reply& reply) {
  slot.ticket = 0;
  settle(slot, reply);
  switch (reply.code) {
    case ReplyCode::done:
    case ReplyCode::mismatch: handle_result(slot, reply); break;
    case ReplyCode::version_mismatch:
      redirect(slot, reply.ranges.empty() ? region_not_found(slot.range) : epoch_not_match(reply.ranges));
      break;
    case ReplyCode::key_not_in_range:
      redirect(slot, reply.ranges.empty() ? region_not_found(slot.range)
                                          : key_not_in_region(reply.ranges.front(), reply.next.view()));
      break;
    case ReplyCode::not_leader: redirect(slot, not_leader(slot.range, reply.leader, {})); break;
    case ReplyCode::no_replica: redirect(slot, region_not_found(slot.range)); break;
    case ReplyCode::sealed: pause(slot, merging(slot.range)); break;
    case ReplyCode::busy:
      if (reply.needed_bytes == 0) {
        pause(slot, not_ready(slot.range, "quorate: the range is busy"));
      } else {
        slot.needed_bytes = std::max(reply.needed_bytes, 2 * slot.needed_bytes);  // the data may keep growing
        retry_with_memory(slot);
      }
      break;
    case ReplyCode::no_space: redirect(slot, disk_full(context_.self, "quorate: " + reply.reason)); break;
    case ReplyCode::invalid:
      if (reply.needs_slices && slot.is_read && !slot.is_sliced) {
        slot.is_sliced = true;
        slot.needed_bytes = 0;
        slot.grant.response.set(0);
        submit(slot);
      } else {
        fail(slot, rpc::Code::invalid_argument, "quorate: " + reply.reason);
      }
      break;
    case ReplyCode::unavailable:
      if (context_.is_stopping || !refuse_without_majority(slot)) {
        redirect(slot, not_leader(slot.range, NodeId(), "quorate: " + reply.reason));
      }
      break;
    case ReplyCode::unknown: handle_unknown(slot); break;
  }
}

/// Sends a command's result. But if memory is short or the client is not reading, a large result is dropped,
/// and the command is run again later. That is safe for commands without side effects, and for pessimistic locks. A
/// successful compare-and-swap is exempt: it returns only a value that the client has sent.
void CommandDispatcher::handle_result(Slot& slot, const Reply& reply) {
  const TxnCommand* const txn = std::get_if<TxnCommand>(&slot.command->kind);
  const bool can_repeat =
      slot.is_read || reply.code == ReplyCode::mismatch || (txn != nullptr && *txn == TxnCommand::lock_keys);
  const bool lacks_room = slot.grant.response.bytes() == 0 && context_.is_short(rpc::ClientMemory::Account::responses);
  if (slot.is_sliced && reply.view != 0) {
    send_slices(slot, reply.view);
  } else if (can_repeat && reply.size_bytes() > admission::kSmallMessageBytes && (lacks_room || is_unread(slot))) {
    slot.needed_bytes = std::max(slot.needed_bytes, reply.size_bytes());
    retry_with_memory(slot);
  } else {
    respond(slot, encode_reply(*slot.command, reply, slot.response));
  }
}

/// The n-th pending command gets 1/(8n) of the share. So even thousands of them together hardly exceed it.
std::size_t CommandDispatcher::max_reply_bytes(const Slot& slot) const {
  using enum rpc::ClientMemory::Account;
  if (context_.memory == nullptr) {
    return kMaxUnslicedBytes;
  }
  const std::size_t part = context_.is_short(responses) ? 0 : context_.memory->share_bytes(responses) / (8 * pending_);
  return std::clamp(std::max(part, slot.needed_bytes), admission::kSmallMessageBytes, kMaxUnslicedBytes);
}

bool CommandDispatcher::is_unread(const Slot& slot) {
  return slot.call->unsent_bytes() >= kMaxUnreadBytes || (slot.stream != nullptr && slot.stream->is_blocked());
}

void CommandDispatcher::retry_with_memory(Slot& slot) {
  slot.grant = {};
  is_unread(slot) ? back_off(slot) : submit(slot);
}

void CommandDispatcher::send_slices(Slot& slot, std::uint64_t view) {
  const auto begin = [&slot](std::size_t size) {
    if (slot.stream == nullptr) {
      slot.call->begin_message(size);
    }
    return slot.stream == nullptr || slot.stream->begin_sliced(slot.id, *slot.command, size);
  };
  SlicedResponse::Steps steps{
      .encode = [&slot](const Reply& slice) { return encode_reply(*slot.command, slice, slot.response); },
      .begin = begin,
      .end = [this, &slot](SlicedResponse::End how, std::string_view reason) { on_slices_ended(slot, how, reason); }};
  slot.sliced = std::make_unique<SlicedResponse>(context_, *slot.call, view, std::move(steps));
}

void CommandDispatcher::on_slices_ended(Slot& slot, SlicedResponse::End how, std::string_view reason) {
  const std::string text = "quorate: " + std::string(reason);
  switch (how) {
    case SlicedResponse::End::failed: redirect(slot, not_ready(slot.range, text)); break;
    case SlicedResponse::End::cut_off: end_call(slot, rpc::Code::unavailable, text); break;
    case SlicedResponse::End::too_large:
      fail(slot, rpc::Code::invalid_argument,
           "quorate: the response has more than " + std::to_string(SlicedResponse::kMaxBytes) +
               " bytes, which is the limit of a gRPC message; ask for fewer keys");
      break;
    case SlicedResponse::End::sent:
      if (Stream* const stream = slot.stream; stream != nullptr) {
        release(slot);
        stream->end_sliced();
      } else {
        end_call(slot, rpc::Code::ok, {});
      }
  }
}

/// Handles a write whose outcome is unknown. A client may retry any transactional write. But if the retries of a commit
/// fail too, the client must remember that the first attempt may have succeeded. client-go does so only after a gRPC
/// error, so for a commit the whole stream is ended with one.
void CommandDispatcher::handle_unknown(Slot& slot) {
  unavailable_.insert(slot.range);
  const std::string text = "quorate: range " + std::to_string(slot.range.value()) +
                           " has not confirmed the write in time; it may still take effect";
  if (context_.kind == KeySpaceKind::raw) {
    fail(slot, rpc::Code::unknown, text);
  } else if (slot.response.can_commit) {
    ++counts_.failures;
    end_call(slot, rpc::Code::unavailable, text);
  } else {
    redirect(slot, stale_command(text));
  }
}

void CommandDispatcher::pause(Slot& slot, const RegionError& otherwise) {
  if (slot.pauses >= kMaxPauses || context_.is_stopping) {
    redirect(slot, otherwise);
    return;
  }
  ++slot.pauses;
  back_off(slot);
}

void CommandDispatcher::back_off(Slot& slot) {
  const Duration time = std::exchange(slot.next_pause, std::min(2 * slot.next_pause, kLongestPause));
  slot.grant = {};
  slot.timer.arm(context_.clock.now() + time);
}

void CommandDispatcher::resume(Slot& slot) {
  if (slot.needed_bytes != 0) {
    retry_with_memory(slot);
  } else {
    submit(slot);
  }
}

/// Refuses a command whose range has no reachable majority. If this node reaches most of the cluster, the range really
/// is down, and the command fails. Otherwise this node may itself be partitioned, so it responds with not_leader, the
/// only error that makes the client try the other replicas.
bool CommandDispatcher::refuse_without_majority(Slot& slot) {
  const RangeEntry* const entry = context_.ranges.range_table().find(slot.range);
  if (entry == nullptr) {
    unavailable_.erase(slot.range);
    return false;
  }
  const std::vector<NodeId>& voters = context_.ranges.view_of(*entry).descriptor->voters;
  const std::vector<NodeView> nodes = context_.ranges.nodes();
  constexpr auto kUp = NodeView::Health::up;
  std::vector<std::string> missing;
  for (const NodeId voter : voters) {
    const auto node = std::ranges::find(nodes, voter, &NodeView::id);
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
  if (2 * static_cast<std::size_t>(std::ranges::count(nodes, kUp, &NodeView::health)) > nodes.size()) {
    fail(slot, rpc::Code::unavailable, text);
  } else {
    redirect(slot, not_leader(slot.range, NodeId(), text));
  }
  return true;
}

// ---- the end of a command

void CommandDispatcher::respond(Slot& slot, std::string response) {
  rpc::Call& call = *slot.call;
  Stream* const stream = slot.stream;
  const std::uint64_t id = slot.id;
  const Command& command = *slot.command;
  release(slot);
  if (stream == nullptr) {
    finish_call(call, std::move(response));
  } else {
    stream->on_response(id, command, std::move(response));
  }
}

void CommandDispatcher::redirect(Slot& slot, const RegionError& error) {
  ++counts_.region_errors[error.name];
  respond(slot, encode_region_error(error));
}

void CommandDispatcher::fail(Slot& slot, rpc::Code code, std::string_view text) {
  ++counts_.failures;
  std::optional<std::string> response;
  if (const RawCommand* const raw = std::get_if<RawCommand>(&slot.command->kind)) {
    response = encode_failure(*raw, text);
    // A KeyError tells the client that the command definitely failed. So a command that can commit a transaction gets
    // one only if the request is invalid; after any other failure, an earlier attempt may have committed.
  } else if (!slot.response.can_commit || code == rpc::Code::invalid_argument) {
    response = encode_failure(std::get<TxnCommand>(slot.command->kind), text);
  }
  if (response) {
    respond(slot, std::move(*response));
  } else if (slot.stream != nullptr) {
    respond(slot, encode_region_error(fatal_error(text)));
  } else {
    end_call(slot, code, text);
  }
}

void CommandDispatcher::end_call(Slot& slot, rpc::Code code, std::string_view text) {
  rpc::Call& call = *slot.call;
  Stream* const stream = slot.stream;
  release(slot);
  if (stream == nullptr) {
    call.finish(code, text);
  } else {
    stream->on_broken(code, text);
  }
}

void CommandDispatcher::abandon(Slot& slot) {
  if (slot.ticket != 0) {
    context_.ranges.abandon(std::exchange(slot.ticket, 0));
    slot.grant.permit.abandon();
  }
  slot.timer.cancel();
  release(slot);
}

void CommandDispatcher::abandon(std::list<Slot>& slots) {
  while (!slots.empty()) {
    abandon(slots.front());
  }
}

void CommandDispatcher::release(Slot& slot) {
  if (slot.timed_for != 0) {
    counts_.times.add(context_.clock.now() - slot.began, slot.timed_for);
  }
  --pending_;
  weight_ -= std::exchange(slot.weight, 0);
  slot.message = {};
  slot.grant = {};
  slot.waiter.cancel();
  slot.message_charge.reset();
  if (std::exchange(slot.is_sliced, false)) {
    slot.sliced.reset();
    sliced_.erase(&slot);
  }
  free_.splice(free_.begin(), slot.stream == nullptr ? unary_ : slot.stream->slots_, slot.self);
  if (free_.size() > kMaxFreeSlots) {
    free_.pop_back();
  }
}

}  // namespace quorate::ranges::tikv
