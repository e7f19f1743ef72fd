#include "group/snapshot/receiver.h"

#include <algorithm>
#include <utility>

#include "base/assert.h"
#include "group/conditions/condition_monitor.h"
#include "group/engine_writer.h"
#include "group/range_groups.h"
#include "group/snapshot/silence.h"

namespace quorate::group {
namespace {

/// A large transfer waits for each flush of the engine, so it must continue soon after one.
constexpr Duration kEnginePollInterval = std::chrono::milliseconds(5);
/// The pause after a snapshot that did not fit. Its size on disk is not known in advance, so only another attempt can
/// tell whether it fits now.
constexpr int kTimeoutsAfterNoSpace = 3;
constexpr std::string_view kNoRoom = "the disk has no room for it beside the current state";

}  // namespace

SnapshotReceiver::Incoming::Incoming(SnapshotReceiver& receiver, Generation number)
    : generation(number),
      window(receiver.node_.compressor, receiver.limits_.far_window_chunks(),
             Callback<>::to<&SnapshotReceiver::store_ready_chunks>(&receiver)),
      timer(receiver.node_.loop, Callback<>::to<&SnapshotReceiver::on_timer>(&receiver, number.value())),
      engine_poll(receiver.node_.loop, Callback<>::to<&SnapshotReceiver::poll_engine>(&receiver)) {}

// ---- messages -----------------------------------------------------------------------------------------------

void SnapshotReceiver::on_offer(NodeId from, const SnapshotOffer& offer) {
  if (is_current(from, offer.session)) {
    incoming_->heard = node_.clock.now();
    want();
    return;
  }
  if (incoming_ && !yields_to(from, offer)) {
    return;  // senders repeat valid offers
  }
  if (!owner_.wants(from, offer)) {
    send(from, SnapshotEnd{.session = offer.session, .outcome = SnapshotEnd::Outcome::succeeded});
    return;
  }
  if (node_.clock.now() < ignores_offers_until_) {
    return;  // after a refusal, the sender would make a new offer at once
  }
  // The part of an earlier snapshot is about to be deleted, so it counts as a part of this one.
  const std::uint64_t more_bytes = offer.size_bytes - std::min(offer.size_bytes, stored_bytes());
  if (const std::uint64_t missing = more_bytes == 0 ? 0 : missing_bytes(offer, more_bytes); missing != 0) {
    node_.traces.trace({"group.snapshot_lacks_space", group_.value(), missing});
    on_event_({.what = SnapshotEvent::What::not_received,
               .peer = from,
               .index = offer.id.index,
               .reason = kNoRoom,
               .missing_bytes = missing});
    send(from, SnapshotEnd{.session = offer.session, .missing_bytes = missing});
    return;
  }
  if (incoming_) {
    node_.traces.trace({"group.snapshot_replaced_by_newer", group_.value(), from.value()});
    give_up(SnapshotEnd::Outcome::failed);
  }
  if (!is_range(group_) || has_slot_for(from, offer)) {
    begin(from, offer);
  }
}

bool SnapshotReceiver::yields_to(NodeId from, const SnapshotOffer& offer) const {
  if (incoming_->from == from && offer.session < incoming_->offer.session) {
    return false;  // the offer is stale
  }
  // The state machine refuses a settled snapshot, because that skips entries which it needs. An earlier snapshot may
  // not skip them, and its sender may need this replica to commit them.
  return incoming_->stage == Stage::arriving ||
         (incoming_->stage == Stage::settled && offer.id.index < incoming_->offer.id.index);
}

bool SnapshotReceiver::has_slot_for(NodeId from, const SnapshotOffer& offer) {
  if (slot_ == nullptr) {
    slot_ = node_.receiving_slots->claim(Callback<>::to<&SnapshotReceiver::on_slot>(this));
  }
  if (slot_->is_held()) {
    return true;
  }
  node_.traces.trace({"group.snapshot_waits_for_receiver", group_.value(), from.value()});
  waiting_ = std::make_unique<Waiting>(Waiting{from, offer, node_.clock.now()});
  send(from, SnapshotChunkRequest{.session = offer.session});
  return false;
}

/// Called when the limit on concurrent snapshots lets this replica receive one. The transfer begins only if the offer
/// is recent: a waiting sender keeps repeating its offer, so an old offer means that it has given up.
void SnapshotReceiver::on_slot(std::uint64_t) {
  const std::unique_ptr<Waiting> waiting = std::move(waiting_);
  if (node_.clock.now() - waiting->heard <= 4 * limits_.repeat_after) {
    on_offer(waiting->from, waiting->offer);
  }
  if (!incoming_) {
    slot_.reset();
  }
}

void SnapshotReceiver::stop_waiting() {
  if (waiting_) {
    waiting_.reset();
    slot_.reset();
  }
}

/// A sender that has restarted ends the transfer in response. Any other continues it.
void SnapshotReceiver::on_peer_up(NodeId node) {
  if (is_arriving() && incoming_->from == node) {
    want();
  }
}

void SnapshotReceiver::on_peer_down(NodeId node) {
  if (waiting_ && waiting_->from == node) {
    stop_waiting();
  }
}

bool SnapshotReceiver::receives_from_other_than(NodeId node) const {
  const bool is_silent = is_arriving() && node_.clock.now() - incoming_->heard > limits_.stall_timeout;
  return incoming_ && incoming_->from != node && !is_silent;
}

void SnapshotReceiver::begin(NodeId from, const SnapshotOffer& offer) {
  QUORATE_ASSERT(incoming_ == nullptr, "one snapshot arrives at a time", group_);
  QUORATE_ASSERT(last_used_ >= present_, "a snapshot gets an unused generation", group_, last_used_, present_);
  last_used_ = last_used_.next();
  const Instant now = node_.clock.now();
  incoming_ = std::make_unique<Incoming>(*this, last_used_);
  incoming_->from = from;
  incoming_->offer = offer;
  incoming_->began = now;
  incoming_->heard = now;
  state_machine_.begin_restore(last_used_);
  node_.traces.trace({"group.snapshot_begun", group_.value(), offer.id.index.value()});
  notify(SnapshotEvent::What::receiving);
  want();
  incoming_->timer.arm(node_.clock.now() + limits_.repeat_after);
}

void SnapshotReceiver::on_probe(NodeId from, const SnapshotProbe& probe) {
  if (is_current(from, probe.session) && incoming_->window.end() < probe.sent) {
    want({.again = true, .round = probe.round});
  }
}

/// Requests the next window of chunks. While the storage engine cannot keep up, the window is empty.
void SnapshotReceiver::want(SnapshotChunkRequest request) {
  const bool is_engine_behind = is_engine_stalled();
  if (is_engine_behind) {
    incoming_->engine_poll.arm_no_later_than(node_.clock.now() + kEnginePollInterval);
  }
  request.session = incoming_->offer.session;
  request.next = incoming_->window.next();
  request.end = request.next + (is_engine_behind || are_files_behind() ? 0 : limits_.far_window_chunks());
  request.accepts_compressed = node_.compressor != nullptr;
  send(incoming_->from, request);
}

/// A fast transfer keeps the engine stalled most of the time. The monitor must see the gaps, or it would conclude that
/// the engine hangs, and drop the chunks.
bool SnapshotReceiver::is_engine_stalled() {
  const bool is_stalled =
      node_.conditions != nullptr ? node_.conditions->poll_engine_stalled() : node_.records.stalled();
  std::optional<Instant>& since = incoming_->engine_stalled_since;
  since = is_stalled ? std::optional(since.value_or(node_.clock.now())) : std::nullopt;
  return is_stalled;
}

void SnapshotReceiver::poll_engine(std::uint64_t) {
  if (is_engine_stalled()) {
    incoming_->engine_poll.arm(node_.clock.now() + kEnginePollInterval);
  } else {
    resume();
  }
}

/// Ends a pause that this receiver has caused.
void SnapshotReceiver::resume() {
  if (is_arriving()) {
    incoming_->heard = node_.clock.now();
    want();
  }
}

void SnapshotReceiver::on_chunk(NodeId from, SnapshotSession session, ReceiveWindow::Arrival chunk) {
  if (!is_current(from, session)) {
    node_.traces.trace({"group.snapshot_chunk_of_no_session", group_.value(), from.value()});
    send(from, SnapshotEnd{.session = session});
    return;
  }
  if (std::holds_alternative<CompressedChunk>(chunk)) {
    node_.traces.trace({"group.snapshot_chunk_compressed", group_.value(), from.value()});
  }
  incoming_->heard = node_.clock.now();
  if (!is_arriving() || !incoming_->window.add(std::move(chunk))) {
    node_.traces.trace({"group.snapshot_chunk_out_of_place", group_.value(), incoming_->window.next()});
    return;  // a duplicate, or an earlier chunk was lost; the sender's next probe will show that
  }
  store_ready_chunks(0);
}

void SnapshotReceiver::store_ready_chunks(std::uint64_t) {
  while (is_arriving()) {
    const Result<std::optional<SnapshotChunk>> ready = incoming_->window.take();
    if (!ready) {
      refuse(ready.error().text);
      return;
    }
    if (!ready->has_value()) {
      return;
    }
    const SnapshotChunk& chunk = **ready;
    if (const Status stored = store_chunk(chunk); !stored) {
      refuse(stored.error().text);
      return;
    }
    if (stopped_) {
      return;
    }
    if (chunk.whole.has_value()) {
      settle(chunk);
    } else if (lacks_space()) {
      refuse_for_space();
    } else {
      want();
    }
  }
}

void SnapshotReceiver::on_end(NodeId from, const SnapshotEnd& end) {
  if (waiting_ && waiting_->from == from && waiting_->offer.session == end.session) {
    stop_waiting();
  }
  if (is_current(from, end.session) && is_arriving()) {
    refuse("the sender stopped");
  }
}

// ---- content ------------------------------------------------------------------------------------------------

Status SnapshotReceiver::store_chunk(const SnapshotChunk& chunk) {
  const Buffer space = RecordSpace{group_, incoming_->generation}.first();
  env::RecordBatch batch;
  batch.ops.reserve(chunk.sizes.size());
  std::size_t offset = 0;
  for (const env::RecordPage::Sizes& sizes : chunk.sizes) {
    const ByteView key = chunk.bytes.view().substr(offset, sizes.key);
    Buffer value = chunk.bytes.slice(offset + sizes.key, sizes.value);
    offset += sizes.key + sizes.value;
    QUORATE_TRY(state_machine_.restore(key, value.view()));
    if (files_ == nullptr) {
      const ByteView parts[] = {space.view(), key};
      batch.put(Buffer::concat(parts), std::move(value));
    }
  }
  if (state_machine_.restored_memory_bytes() > 0 &&
      !limits_.fits_two_states(state_machine_.memory_bytes(), node_.owner.data_memory_bytes())) {
    node_.traces.trace({"group.snapshot_restore_deferred", group_.value(), chunk.number});
    state_machine_.defer_restore();
  }
  incoming_->sum = extend_checksum(incoming_->sum, chunk.sum);
  incoming_->records += chunk.sizes.size();
  incoming_->bytes += chunk.bytes.size();
  if (files_ != nullptr) {
    return {};
  }
  if (const Status written = node_.records.write(std::move(batch)); !written) {
    node_.owner.on_fatal(written.error());
  }
  return {};
}

/// All chunks have arrived: verifies the snapshot, and has the engine flush it.
void SnapshotReceiver::settle(const SnapshotChunk& last) {
  const bool is_whole = last.whole->sum == incoming_->sum && last.whole->records == incoming_->records;
  if (!is_whole) {
    refuse("chunks are missing");
    return;
  }
  if (files_ != nullptr) {
    incoming_->stage = Stage::settling;
    files_->persist_restore(incoming_->offer.id.index, Callback<Status>::to<&SnapshotReceiver::on_files_settled>(
                                                           this, incoming_->generation.value()));
    return;
  }
  const Result<LogIndex> index = state_machine_.finish_restore();
  if (!index || *index != incoming_->offer.id.index) {
    refuse(index ? "its log index differs from the one announced" : index.error().text);
    return;
  }
  incoming_->stage = Stage::settling;
  const auto durable = Callback<Status>::to<&SnapshotReceiver::on_durable>(this, incoming_->generation.value());
  if (!is_range(group_)) {
    node_.records.flush(durable);
    return;
  }
  slot_.reset();
  // Acknowledge the last chunk before the flush, so that the sender frees its transfer slot too. Other snapshots can
  // then arrive in time to share one engine flush with this one.
  want();
  node_.engine->flush_soon(durable);
}

/// Called when the state machine has persisted the snapshot's files. That may take long, but the sender does not time
/// out: it repeats its offer, and this receiver responds each time.
void SnapshotReceiver::on_files_settled(std::uint64_t generation, Status settled) {
  if (stopped_ || !incoming_ || incoming_->generation.value() != generation) {
    return;
  }
  if (settled) {
    node_.records.flush(Callback<Status>::to<&SnapshotReceiver::on_durable>(this, generation));
  } else {
    refuse(settled.error().text);
  }
}

void SnapshotReceiver::on_durable(std::uint64_t generation, Status flushed) {
  if (stopped_ || !incoming_ || incoming_->generation.value() != generation) {
    return;
  }
  if (!flushed) {
    node_.owner.on_fatal(flushed.error());
    return;
  }
  if (owner_.awaits_persisted_commit()) {
    node_.traces.trace({"group.snapshot_waits_for_secured", group_.value()});
    node_.engine->flush_soon(Callback<Status>::to<&SnapshotReceiver::on_durable>(this, generation));
    return;
  }
  incoming_->stage = Stage::settled;
  adopt_if_allowed();
}

/// Installs the snapshot once the state machine allows it. If a leader has sent the entries in the meantime, the
/// snapshot is dropped instead.
void SnapshotReceiver::adopt_if_allowed() {
  QUORATE_ASSERT(incoming_->stage == Stage::settled, "only a durable snapshot is adopted", group_, incoming_->stage);
  if (state_machine_.applied() < incoming_->offer.id.index && !state_machine_.may_adopt_restored()) {
    node_.traces.trace({"group.snapshot_waits_for_machine", group_.value()});
    return;
  }
  const consensus::SnapshotReceived snapshot{
      .id = incoming_->offer.id, .membership = incoming_->offer.membership, .generation = incoming_->generation};
  incoming_->stage = Stage::adopted;
  if (!owner_.adopts(snapshot) && !stopped_) {  // a quarantine stops the receiver
    node_.traces.trace({"group.snapshot_not_needed", group_.value(), snapshot.id.index.value()});
    give_up(SnapshotEnd::Outcome::succeeded);
  }
}

void SnapshotReceiver::on_adopted_durable() {
  QUORATE_ASSERT(incoming_ && incoming_->stage == Stage::adopted, "a snapshot was adopted", group_);
  node_.traces.trace({"group.snapshot_installed", group_.value(), incoming_->offer.id.index.value()});
  notify(SnapshotEvent::What::received);
  const Generation old = std::exchange(present_, incoming_->generation);
  end(SnapshotEnd::Outcome::succeeded);
  drop(old);
}

// ---- failures -----------------------------------------------------------------------------------------------

std::optional<std::string_view> SnapshotReceiver::reason_to_give_up() const {
  const Instant now = node_.clock.now();
  if (incoming_->engine_stalled_since && now - *incoming_->engine_stalled_since > limits_.max_pause()) {
    return "the storage engine takes no more records";
  }
  if (!incoming_->offer.replaces_payloads && state_machine_.applied() >= incoming_->offer.id.index) {
    return "it is no longer needed";  // another leader has sent the entries
  }
  const Silence silence{.heard = incoming_->heard,
                        .linked_since = node_.mesh->up_since(incoming_->from),
                        .blocks_others = slot_ != nullptr && slot_->blocks_others()};
  if (silence.is_too_long(now, limits_)) {
    return silence.linked_since ? "no more chunks arrived" : "the link to the sender stayed down";
  }
  return std::nullopt;
}

void SnapshotReceiver::on_timer(std::uint64_t generation) {
  if (stopped_ || incoming_->stage == Stage::adopted) {
    return;
  }
  const Instant now = node_.clock.now();
  if (now - incoming_->reported_at >= limits_.report_interval) {
    notify(SnapshotEvent::What::receiving);
  }
  if (incoming_->stage == Stage::arriving) {
    if (lacks_space()) {  // the node may be dropping the chunks before they get here
      refuse_for_space();
      return;
    }
    if (const std::optional<std::string_view> reason = reason_to_give_up()) {
      refuse(*reason);
      return;
    }
  }
  incoming_->timer.arm(node_.clock.now() + limits_.repeat_after);
  if (incoming_->stage == Stage::settled) {
    incoming_->stage = Stage::settling;
    on_durable(generation, Status());
  }
}

void SnapshotReceiver::cancel() {
  stop_waiting();
  if (incoming_) {
    QUORATE_ASSERT(incoming_->stage != Stage::adopted, "an adopted snapshot stays", group_);
    refuse("it is no longer needed");
  }
}

std::uint64_t SnapshotReceiver::missing_bytes(const SnapshotOffer& offer, std::uint64_t more_bytes) const {
  if (node_.conditions == nullptr) {
    return 0;
  }
  return node_.conditions->missing_for_snapshot(group_, offer.membership, stored_bytes(), more_bytes);
}

void SnapshotReceiver::refuse_for_space() {
  ignores_offers_until_ = node_.clock.now() + kTimeoutsAfterNoSpace * limits_.stall_timeout;
  refuse(kNoRoom);
}

void SnapshotReceiver::refuse(std::string_view reason) {
  node_.traces.trace({"group.snapshot_refused", group_.value(), incoming_->offer.id.index.value()});
  notify(SnapshotEvent::What::not_received, reason);
  give_up(SnapshotEnd::Outcome::failed);
}

void SnapshotReceiver::give_up(SnapshotEnd::Outcome outcome) {
  state_machine_.abandon_restore();
  const Generation unfinished = incoming_->generation;
  QUORATE_ASSERT(unfinished != present_, "a failed transfer leaves the old state complete", group_, present_);
  end(outcome);
  drop(unfinished);
}

void SnapshotReceiver::end(SnapshotEnd::Outcome outcome) {
  send(incoming_->from, SnapshotEnd{.session = incoming_->offer.session, .outcome = outcome});
  incoming_.reset();
  slot_.reset();
}

void SnapshotReceiver::drop(Generation generation) {
  const RecordSpace space{group_, generation};
  env::RecordBatch batch;
  batch.erase_range(space.first(), space.end_key());
  if (const Status written = node_.records.write(std::move(batch)); !written) {
    node_.owner.on_fatal(written.error());
  }
}

void SnapshotReceiver::notify(SnapshotEvent::What what, std::string_view reason) {
  incoming_->reported_at = node_.clock.now();
  on_event_({.what = what,
             .peer = incoming_->from,
             .index = incoming_->offer.id.index,
             .records = incoming_->records,
             .bytes = incoming_->bytes,
             .wire_bytes = incoming_->window.wire_bytes(),
             .took = incoming_->reported_at - incoming_->began,
             .reason = reason});
}

void SnapshotReceiver::send(NodeId to, const SnapshotMessage& message) {
  if (node_.mesh != nullptr) {
    node_.mesh->send_urgent(to, peer::Channel::snapshot, group_, encode_snapshot_message(message));
  }
}

void SnapshotReceiver::stop() {
  stopped_ = true;
  waiting_.reset();
  slot_.reset();
  incoming_.reset();
}

Status SnapshotReceiver::drop_others() {
  return incoming_ ? Status() : drop_other_generations(node_.records, group_, present_);
}

Generation highest_generation(env::RecordStore& records, GroupId group, Generation min) {
  const Buffer after_all = RecordSpace::after_all(group);
  while (true) {
    const auto cursor = records.scan(RecordSpace{group, min}.end_key().view(), after_all.view());
    const std::optional<Generation> next = cursor->valid() ? RecordSpace::generation_of(cursor->key()) : std::nullopt;
    if (!next) {
      return min;
    }
    min = *next;
  }
}

Status drop_other_generations(env::RecordStore& records, GroupId group, Generation present) {
  const RecordSpace space{group, present};
  env::RecordBatch batch;
  const std::pair<Buffer, Buffer> others[] = {{RecordSpace::first_of(group), space.first()},
                                              {space.end_key(), RecordSpace::after_all(group)}};
  for (const auto& [from, to] : others) {
    const auto cursor = records.scan(from.view(), to.view());
    if (cursor->valid()) {
      batch.erase_range(from, to);
    }
    QUORATE_TRY(cursor->status());
  }
  return batch.empty() ? Status() : records.write(std::move(batch));
}

}  // namespace quorate::group
