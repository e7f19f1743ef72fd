#include "zookeeper/api/connection.h"

#include <algorithm>
#include <array>
#include <chrono>
#include <optional>
#include <utility>

#include "env/address.h"
#include "zookeeper/api/auth/credentials.h"
#include "zookeeper/api/four_letter_words.h"
#include "zookeeper/tree/clickhouse_keeper.h"
#include "zookeeper/tree/frozen_nodes.h"
#include "zookeeper/tree/long_response.h"
#include "zookeeper/tree/write_request.h"

namespace quorate::zookeeper {
namespace {

constexpr std::size_t kHeaderBytes = 8;         // RequestHeader
constexpr std::size_t kReplyHeaderBytes = 16;   // ReplyHeader
constexpr std::size_t kMaxConnectBytes = 1024;  // a ConnectRequest has 45 bytes
constexpr std::size_t kPasswordBytes = 16;
constexpr std::size_t kCopyBelow = 2048;  // copying a smaller response is cheaper than sending it as a separate chunk
constexpr std::size_t kMaxReservedBytes = 4096;  // most buffer space to reserve for pending responses
// A response to a four-letter word that is longer than this counts toward FrontEnd::long_text_bytes_.
constexpr std::size_t kShortTextBytes = 64U << 10;
// Above either of these two limits, the server stops reading from the client's socket.
constexpr std::size_t kMaxInFlightBytes = 16U << 20;
constexpr std::size_t kMaxUnsentBytesToRead = 4U << 20;
// Small messages are collected in blocks of this size. While memory is short, it also replaces the limit above.
constexpr std::size_t kOutputBlockBytes = 32U << 10;
constexpr std::size_t kCopiesOfRequest = 2;       // the frame, and the command
constexpr std::size_t kBytesBesideRequest = 256;  // its entries in the queues of the connection and the service
// Time for the client of a closing connection to read the remaining output.
constexpr Duration kTimeToRead = std::chrono::seconds(10);
constexpr Duration kLinger = std::chrono::seconds(2);
constexpr Duration kMaxPause = std::chrono::seconds(60);

// Less than in the other APIs, because requests are pipelined and batched.
constexpr Duration kCostOfZnodeRead = std::chrono::microseconds(1);
constexpr Duration kCostOfZnodeWrite = std::chrono::microseconds(3);

constexpr std::int32_t kPing = std::to_underlying(tree::Operation::ping);
constexpr std::int32_t kEventXid = -1;
constexpr std::int32_t kPingXid = -2;
constexpr std::int32_t kSyncConnected = 3;  // the state in a WatcherEvent

/// True for pings and session closes, which bypass the fair queue and the request throttle. A delayed ping could let a
/// live session expire, and a delayed close would keep a session open after its client has gone.
bool is_about_session(std::int32_t operation) {
  return operation == kPing || operation == std::to_underlying(tree::Operation::close_session);
}

/// True if the request throttle may reject this operation. `set_watches` is exempt, because clients do not retry it
/// after an error and would lose their watches.
bool may_be_refused(std::int32_t operation) {
  return !is_about_session(operation) && operation != std::to_underlying(tree::Operation::set_watches) &&
         operation != std::to_underlying(tree::Operation::set_watches2);
}

/// The bytes of a request that need a reservation: all or none.
std::size_t large_part_of(std::size_t bytes) { return bytes > rpc::kSmallMessageBytes ? bytes : 0; }

/// Empty if the request does not begin with a path.
ByteView first_path_of(std::int32_t operation, ByteView body) {
  constexpr std::size_t kMultiHeaderBytes = 9;
  if (operation == std::to_underlying(tree::Operation::multi) ||
      operation == std::to_underlying(tree::Operation::multi_read)) {
    body.remove_prefix(std::min(kMultiHeaderBytes, body.size()));
  }
  const ByteView path = tree::JuteReader(body).string();
  return path.starts_with('/') ? path : ByteView();
}

/// True if the error counts as a failed request. Errors that clients expect in normal operation, for example when they
/// try to take a lock, do not count.
bool is_failure(tree::ErrorCode error) {
  using enum tree::ErrorCode;
  return error != ok && error != no_node && error != node_exists && error != bad_version && error != not_empty &&
         error != no_watcher;
}

}  // namespace

Connection::Connection(FrontEnd& front_end, rpc::Output& output)
    : front_end_(front_end),
      output_(output),
      number_(++front_end.connections_made_),
      identities_{identity_of_address(output.remote())},
      last_heard_(front_end.clock_.now()),
      state_since_(last_heard_),
      established_(front_end.clock_.wall()) {
  if (const std::string_view subject = output_.peer_common_name(); !subject.empty()) {
    add_identity({.scheme = "x509", .id = std::string(subject)});
  }
  if (!output_.is_encrypted()) {
    const bool is_local = env::is_loopback(identities_.front().id);
    ++(is_local ? front_end_.traffic_.plain_local_connections : front_end_.traffic_.plain_remote_connections);
  }
  front_end_.connections_.insert(this);
  if (!front_end_.add_connection(identities_.front().id)) {
    close_after_output("too_many_connections_from_address", false);
  }
}

Connection::~Connection() {
  const std::optional<std::int32_t> length = input_.incomplete_length();
  const bool expects_requests = state_ != State::closing && state_ != State::listing && !is_draining_;
  if (length && expects_requests) {
    report_broken("only part of a request arrived", *length, front_end_.config_.max_frame_bytes);
  }
  if (service_ != nullptr) {
    service_->close();
  }
  if (state_ != State::closing && !has_timed_out_) {
    ++front_end_.traffic_.dropped_connections;
  }
  drop_throttled();
  front_end_.long_text_bytes_ -= long_text_bytes_;
  front_end_.outstanding_requests_ -= counted_requests_;
  front_end_.request_throttle_.wake(front_end_.outstanding_requests_);
  front_end_.remove_connection(identities_.front().id);
  front_end_.connections_.erase(this);
}

// ---- input

bool Connection::receive(Buffer bytes, Instant now) {
  last_heard_ = now;
  front_end_.traffic_.received_bytes += bytes.size();
  if (!throttled_) {
    throttled_for_ = {};
  }
  if (state_ != State::closing) {
    input_.add(std::move(bytes));
    is_calling_ = true;
    read_frames();
    is_calling_ = false;
  }
  return true;
}

/// ClickHouse reads a whole table with one multiRead. handle_request() applies the usual limit to its other requests.
std::size_t Connection::max_frame_bytes() const {
  if (state_ == State::fresh) {
    return kMaxConnectBytes;
  }
  return std::max(front_end_.config_.max_frame_bytes, is_clickhouse_ ? tree::kMaxReadBytes : 0);
}

void Connection::read_frames() {
  submit_throttled();
  while (may_read() && reserve_next_frame()) {
    const std::optional<Buffer> frame = input_.next(max_frame_bytes());
    if (!frame) {
      if (const std::optional<std::int32_t> length = input_.refused_length()) {
        refuse_frame(*length);
      }
      break;
    }
    reserved_frame_bytes_ = 0;
    if (state_ == State::fresh) {
      connect(*frame);
    } else {
      handle_request(*frame);
    }
  }
  count_held_requests();
  update_reading();
}

void Connection::count_held_requests() {
  // Do not count the requests of a client that is not reading its responses; they would throttle other clients.
  const std::size_t requests = accepts_responses() ? in_flight_.size() : 0;
  front_end_.outstanding_requests_ += requests - counted_requests_;
  counted_requests_ = requests;
  front_end_.request_throttle_.wake(front_end_.outstanding_requests_);
}

std::size_t Connection::outstanding_requests() const {
  return front_end_.outstanding_requests_ - counted_requests_ + (accepts_responses() ? in_flight_.size() : 0);
}

bool Connection::may_read() const {
  const bool takes_requests = !is_draining_ && (state_ == State::fresh || state_ == State::open);
  const bool has_waiting_request = kerberos_xid_ || waiter_.is_waiting() || throttled_ || awaits_reservation_;
  if (!takes_requests || has_waiting_request) {
    return false;
  }
  if (state_ == State::fresh) {
    return true;
  }
  if (service_->is_full() || in_flight_bytes_ >= kMaxInFlightBytes) {
    return false;
  }
  return accepts_responses() && !must_wait_for_responses();
}

bool Connection::must_wait_for_responses() const {
  const std::size_t limit = front_end_.config_.max_outstanding_requests;
  if (in_flight_.empty()) {
    return false;
  }
  const bool lacks_memory = memory_ != nullptr && !memory_->may_keep(in_flight_bytes_ - large_in_flight_bytes_);
  return lacks_memory || (limit != 0 && outstanding_requests() > limit);
}

bool Connection::accepts_responses() const {
  if (!long_responses_.empty() || response_waiter_.is_waiting()) {
    return false;
  }
  const std::size_t unsent = unsent_bytes();
  return unsent < kOutputBlockBytes || (unsent < kMaxUnsentBytesToRead && !is_short_of_memory());
}

void Connection::update_reading() {
  // Stop reading while a four-letter word's long response is pending. A client such as `nc` half-closes the socket
  // after the word, and reading that EOF would close the connection and truncate the response.
  const bool awaits_text = state_ == State::listing || long_text_bytes_ > 0;
  const bool reads = !awaits_text && (state_ == State::closing || input_.held_bytes() == 0 || may_read());
  if (reads != std::exchange(is_reading_, reads)) {
    output_.set_reading(reads);
  }
}

/// Handles a frame with an invalid length. This includes four-letter words, which arrive in place of the first frame's
/// length.
void Connection::refuse_frame(std::int32_t length) {
  if (state_ != State::fresh) {
    ++front_end_.traffic_.rejected_requests;
    report_broken("a request is too long", length, front_end_.config_.max_frame_bytes);
    close_after_output("frame_too_long", false);
    return;
  }
  const std::string word = word_of(length);
  if (!is_known_word(word)) {
    report_broken("the first message is too long, or not ZooKeeper's", length, kMaxConnectBytes);
    close_after_output("not_zookeeper", false);
    return;
  }
  handle_four_letter_word(word);
}

void Connection::report_broken(std::string_view reason, std::int64_t bytes, std::size_t limit) const {
  if (front_end_.config_.on_broken_connection) {
    front_end_.config_.on_broken_connection(
        {.client = output_.remote(), .reason = reason, .bytes = bytes, .limit = limit});
  }
}

void Connection::handle_four_letter_word(const std::string& word) {
  std::string rejection = front_end_.rejection_for(word);
  std::string argument;
  if (word == "stmk" && rejection.empty()) {
    constexpr std::size_t kMaskBytes = 8;
    argument = input_.peek(word.size() + kMaskBytes).substr(word.size());
    if (argument.size() < kMaskBytes) {
      return;  // this is called again when more bytes arrive
    }
  }
  count_received();
  if (!rejection.empty()) {
    write_text(std::move(rejection));
  } else if (std::optional<Listing> listing = Listing::for_word(word)) {
    state_ = State::listing;
    listed_.reset(new ListedWord{word, std::move(*listing), QueueSlot(output_, front_end_.listings_)});
    listed_->slot.enqueue();
  } else {
    write_text(front_end_.execute_word(word, argument, {}));
  }
}

void Connection::continue_listing() {
  if (!listed_->slot.is_first()) {
    return;
  }
  // Check the limit on long responses again before the listing starts, because other connections may have produced long
  // responses while this one was queued.
  const bool begins = listed_->listing.cursor.next == 0;
  if (std::string rejection = begins ? front_end_.rejection_for(listed_->word) : ""; !rejection.empty()) {
    write_text(std::move(rejection));
  } else if (listed_->listing.collect(front_end_.service_)) {
    write_text(front_end_.execute_word(listed_->word, {}, std::move(listed_->listing)));
  } else {
    listed_->slot.enqueue();
  }
}

void Connection::write_text(std::string text) {
  ++traffic_.sent;
  ++front_end_.traffic_.sent;
  long_text_bytes_ = text.size() > kShortTextBytes ? text.size() : 0;
  front_end_.long_text_bytes_ += long_text_bytes_;
  append(Buffer::adopt(std::move(text)));
  write_output();  // writes at once, because the client may have half-closed the socket already
  close_after_output("four_letter_word", false);
}

void Connection::connect(const Buffer& frame) {
  tree::JuteReader in(frame.view());
  (void)in.int32();  // the protocol's version, which ZooKeeper does not check either
  ZnodeConnect request;
  request.last_zxid_seen = in.int64();
  request.timeout_ms = in.int32();
  request.session = in.int64();
  request.password = in.string();
  if (!in.ok()) {
    report_broken("the first message is malformed", static_cast<std::int64_t>(frame.size()), kMaxConnectBytes);
    close_after_output("not_zookeeper", false);
    return;
  }
  knows_read_only_ = !in.at_end();
  request.may_be_read_only = knows_read_only_ && in.boolean();
  if (!front_end_.connection_throttle_.admit(request.session == 0, last_heard_)) {
    ++front_end_.traffic_.rejected_connections;
    close_after_output("connection_throttle", false);
    return;
  }
  count_received();
  ++front_end_.traffic_.connect_requests;
  front_end_.traffic_.continued_sessions += request.session == 0 ? 0 : 1;
  state_ = State::connecting;
  service_ = &front_end_.service_.connect(request, identities_, *this);
}

void Connection::handle_request(const Buffer& frame) {
  tree::JuteReader in(frame.view());
  const std::int32_t xid = in.int32();
  const std::int32_t operation = in.int32();
  if (!in.ok()) {
    report_broken("a request has no header", static_cast<std::int64_t>(frame.size()),
                  front_end_.config_.max_frame_bytes);
    close_after_output("malformed_frame", false);
    return;
  }
  if (frame.size() > front_end_.config_.max_frame_bytes &&
      operation != std::to_underlying(tree::Operation::multi_read)) {
    refuse_frame(static_cast<std::int32_t>(frame.size()));
    return;
  }
  if (operation == std::to_underlying(tree::Operation::get_data) && tree::keeper_node(tree::JuteReader(in).string())) {
    is_clickhouse_ = true;
  }
  count_received();
  if (operation == static_cast<std::int32_t>(tree::Operation::auth)) {
    authenticate(xid, in);
  } else if (operation == static_cast<std::int32_t>(tree::Operation::sasl)) {
    continue_sasl(xid, in);
  } else if (!may_submit()) {
    write_response(xid, 0, tree::ErrorCode::authentication_required, {});
    close_after_output("authentication_required", true);
  } else {
    admit({operation == kPing ? kPingXid : xid, operation, frame.slice(kHeaderBytes, frame.size() - kHeaderBytes),
           last_heard_});
  }
}

void Connection::admit(Request&& request) {
  if (front_end_.config_.scheduler != nullptr && !is_about_session(request.operation)) {
    service::FairQueue& queue = front_end_.config_.scheduler->requests;
    if (flow_ == nullptr) {
      // Anybody can claim any name in the scheme `digest`, so such a name earns no share.
      const bool is_verified =
          identities_.size() > 1 && (identities_[1].scheme == "x509" || identities_[1].scheme == "sasl");
      flow_ = queue.flow_of(is_verified ? usage_source({}).user : "", output_.remote());
    }
    const Duration estimate = (tree::is_write(request.operation) ? kCostOfZnodeWrite : kCostOfZnodeRead) +
                              service::cost_of({.written_bytes = request.body.size()});
    request.permit = queue.try_admit(*flow_, estimate);
    if (!request.permit) {
      queued_ = std::move(request);
      queue.enqueue(*flow_, estimate, waiter_,
                    Callback<service::FairQueue::Permit>::to<&Connection::on_admitted>(this));
      service_->touch();
      return;
    }
  }
  throttle(std::move(request));
}

void Connection::on_admitted(std::uint64_t, service::FairQueue::Permit permit) {
  queued_.permit = std::move(permit);
  throttle(std::exchange(queued_, {}));
  read_frames();
  output_.request_flush();
}

/// The user is the first identity after the address.
service::UsageSource Connection::usage_source(ByteView path) const {
  const std::string_view user = identities_.size() > 1 ? shown_name_of(identities_[1]) : std::string_view();
  return {"zookeeper", user, output_.remote(), path};
}

void Connection::add_watches(service::UsageTables& watches, std::size_t samples) const {
  if (service_ != nullptr) {
    for (const auto& [path, count] : service_->sample_watches(samples)) {
      watches.add(usage_source(path), {.watches = count});
    }
  }
}

void Connection::throttle(Request&& request) {
  if (front_end_.config_.request_throttle.max_requests == 0 || is_about_session(request.operation) ||
      front_end_.request_throttle_.admits(output_, outstanding_requests())) {
    submit(std::move(request));
    return;
  }
  throttled_ = std::make_unique<Request>(std::move(request));
  throttled_since_ = front_end_.clock_.now();
  front_end_.request_throttle_.enter(output_);
  ++front_end_.traffic_.throttle_waits;
  service_->touch();
}

void Connection::submit_throttled() {
  if (throttled_ && front_end_.request_throttle_.admits(output_, outstanding_requests())) {
    front_end_.request_throttle_.leave(output_);
    throttled_for_ += front_end_.clock_.now() - throttled_since_;
    submit(std::move(*std::exchange(throttled_, nullptr)));
  }
}

void Connection::drop_throttled() {
  if (std::exchange(throttled_, nullptr)) {
    front_end_.request_throttle_.leave(output_);
    ++front_end_.traffic_.dropped_requests;
  }
}

/// True if the request must fail because it has waited too long in the throttle. The connection's waiting time
/// (throttled_for_) is not enough to decide that, because this request may have arrived partway through the wait.
bool Connection::has_waited_too_long(const Request& request) const {
  const Duration limit = front_end_.config_.request_throttle.wait_time;
  if (limit == Duration() || throttled_for_ <= limit) {
    return false;
  }
  return front_end_.clock_.now() - request.since > limit && may_be_refused(request.operation);
}

void Connection::submit(Request&& request) {
  const std::size_t bytes = kHeaderBytes + request.body.size();
  in_flight_.push_back({.bytes = bytes,
                        .operation = request.operation,
                        .since = request.since,
                        .body = request.body,
                        .permit = std::move(request.permit)});
  in_flight_bytes_ += bytes;
  large_in_flight_bytes_ += large_part_of(bytes);
  if (has_waited_too_long(request)) {
    ++front_end_.traffic_.throttled_requests;
    service_->refuse(request.xid, tree::ErrorCode::throttled);
  } else {
    service_->submit(request.xid, request.operation, std::move(request.body));
  }
}

// ---- memory

rpc::MemoryUse Connection::memory_use() const {
  const std::size_t waiting = queued_.body.size() + (throttled_ != nullptr ? throttled_->body.size() : 0);
  const std::size_t large = large_in_flight_bytes_ + large_part_of(waiting);
  const std::size_t small = in_flight_bytes_ + waiting - large;
  const std::size_t input = input_.held_bytes() - std::min(input_.held_bytes(), reserved_frame_bytes_);
  rpc::MemoryUse use{.kept = input + kCopiesOfRequest * small + in_flight_.size() * kBytesBesideRequest +
                             (service_ != nullptr ? service_->held_bytes() : 0),
                     .reserved = kCopiesOfRequest * (reserved_frame_bytes_ + large),
                     .incomplete = is_reading_ ? kCopiesOfRequest * reserved_frame_bytes_ : 0};
  if (long_responses_.empty()) {
    use.responses = unwritten_bytes_;
  } else {  // this output drains only after further slices, which need room among the responses
    use.kept += unwritten_bytes_ + long_responses_.waiting_bytes() + long_responses_.view_bytes();
  }
  if (const std::size_t unsent = output_.unsent_bytes(); unsent > 0 && unsent < largest_chunk_bytes_) {
    use.responses += largest_chunk_bytes_ - unsent;  // a chunk is freed only with its last byte
  }
  return use;
}

bool Connection::reserve_next_frame() {
  const std::size_t length = large_part_of(input_.next_length());
  if (length == 0 || length > max_frame_bytes() || reserved_frame_bytes_ != 0) {
    return true;
  }
  awaits_reservation_ = !output_.reserve(kCopiesOfRequest * length);
  reserved_frame_bytes_ = awaits_reservation_ ? 0 : length;
  return !awaits_reservation_;
}

void Connection::on_reserved() {
  awaits_reservation_ = false;
  reserved_frame_bytes_ = input_.next_length();
}

bool Connection::is_short_of_memory() const {
  return memory_ != nullptr && memory_->is_short(rpc::ClientMemory::Account::responses);
}

bool Connection::admit_response(std::size_t bytes) {
  return bytes <= rpc::kSmallMessageBytes || response_waiter_.has_room();
}

void Connection::on_room_for_response(std::uint64_t) {
  if (state_ == State::open && accepts_responses()) {
    service_->resume();
  }
  output_.request_flush();
}

bool Connection::admit_watches(bool are_restored) {
  if (memory_ == nullptr) {
    return true;
  }
  const std::size_t own_bytes = service_->held_bytes();
  const bool has_room = are_restored ? memory_->may_buffer(own_bytes) : memory_->may_keep(own_bytes);
  if (!has_room && front_end_.config_.on_refused_watch) {
    front_end_.config_.on_refused_watch(output_.remote());
  }
  return has_room;
}

/// The client's pings are unread, or queued behind the request that waits. It gives up after 2/3 of the session timeout
/// without a message, so it gets the response to a ping in advance.
void Connection::keep_client_waiting(Instant now) {
  constexpr Duration kCheckInterval = std::chrono::seconds(1);
  last_heard_ = now;
  service_->touch();
  const bool is_due = now + kCheckInterval - last_.at >= std::chrono::milliseconds(timeout_ms_) / 3;
  if (is_due && service_->is_confirmed() && !long_responses_.is_inside_frame()) {
    tree::JuteWriter ping;  // without a zxid, because it may overtake events
    ping.integers(static_cast<std::int32_t>(kReplyHeaderBytes), kPingXid, std::int64_t{-1}, std::int32_t{0});
    output_.write(std::array{Buffer::adopt(ping.take())});
  }
}

/// The limit for the point-in-time views of all long responses.
std::size_t Connection::max_view_bytes() const {
  return memory_ != nullptr ? memory_->limit_bytes() / 4 : tree::FrozenReaders::kMaxBytes;
}

// ---- callbacks from the service

void Connection::on_connected(const ZnodeSession& session) {
  state_ = State::open;
  session_ = session.id;
  timeout_ms_ = session.timeout_ms;
  last_ = {.operation = kConnectOperation, .xid = 0, .at = front_end_.clock_.now()};
  write_connect_response(session);  // also requests a flush, which reads the frames after the ConnectRequest
}

void Connection::on_response(const ZnodeResponse& response) {
  if (response.xid == kPingXid) {  // a ping's response may overtake other responses
    const auto ping = std::ranges::find(in_flight_, kPing, &InFlight::operation);
    std::rotate(in_flight_.begin(), ping, ping == in_flight_.end() ? ping : ping + 1);
  }
  InFlight request = std::move(in_flight_.front());
  in_flight_.pop_front();
  in_flight_bytes_ -= request.bytes;
  large_in_flight_bytes_ -= large_part_of(request.bytes);
  if (request.permit) {
    const Duration surplus = service::cost_of({.read_bytes = response.body.size(), .work = response.work});
    request.permit.settle(surplus);
    front_end_.config_.scheduler->usage.count(
        1, request.permit.estimate() + surplus, request.bytes + response.body.size(),
        [&] { return usage_source(first_path_of(request.operation, request.body.view())); });
  }
  const Instant now = front_end_.clock_.now();
  const Duration latency = now - request.since;
  const bool is_update = tree::is_write(request.operation);
  traffic_.latencies.add(latency);
  front_end_.traffic_.latencies.add(latency);
  (is_update ? front_end_.traffic_.updates : front_end_.traffic_.reads).add(latency);
  if (is_failure(response.error)) {
    ++front_end_.traffic_.failed_requests;
  }
  last_ = {.operation = request.operation,
           .xid = response.xid < 0 ? last_.xid : response.xid,
           .zxid = response.zxid,
           .at = now,
           .latency = latency};
  if (response.long_body != nullptr) {
    begin_long_response(response);
  } else {
    write_response(response.xid, response.zxid, response.error, response.body);
  }
}

void Connection::on_event(const ZnodeEvent& event) {
  tree::JuteWriter body;
  body.int32(static_cast<std::int32_t>(event.type));
  body.int32(kSyncConnected);
  body.string(event.path);
  front_end_.traffic_.event_bytes += kReplyHeaderBytes + body.size();
  if (service::ClientScheduler* const scheduler = front_end_.config_.scheduler; scheduler != nullptr) {
    scheduler->usage.count(0, service::kCostOfEvent, body.size(), [&] { return usage_source(event.path); });
  }
  write_response(kEventXid, event.zxid, tree::ErrorCode::ok, Buffer::adopt(body.take()));
}

void Connection::on_closed(DisconnectReason reason) {
  service_ = nullptr;
  switch (reason) {
    case DisconnectReason::session_expired:
      if (state_ == State::connecting) {
        write_connect_response({.password = std::string(kPasswordBytes, '\0')});
        close_after_output("session_expired", true);
      } else {
        close_after_output("session_expired", false);
      }
      break;
    case DisconnectReason::session_closed: close_after_output("session_closed", false); break;
    case DisconnectReason::session_moved: close_after_output("session_moved", false); break;
    case DisconnectReason::behind:
      if (front_end_.config_.on_client_ahead) {
        front_end_.config_.on_client_ahead(output_.remote());
      }
      close_after_output("client_has_seen_more", false);
      break;
    case DisconnectReason::unavailable:
      front_end_.traffic_.failed_requests += in_flight_.size();
      close_after_output("unavailable", false);
      break;
    case DisconnectReason::refused: close_after_output("refused_request", true); break;
  }
}

// ---- output

void Connection::write_connect_response(const ZnodeSession& session) {
  tree::JuteWriter out;
  out.int32(0);  // the length, filled in below
  out.int32(0);  // the protocol's version
  out.int32(session.timeout_ms);
  out.int64(session.id);
  out.buffer(session.password);
  if (knows_read_only_) {
    out.boolean(session.is_read_only);
  }
  count_sent(out.size());
  out.patch_int32(0, static_cast<std::int32_t>(out.size() - sizeof(std::int32_t)));
  append(Buffer::adopt(out.take()));
}

void Connection::count_received() {
  ++traffic_.received;
  ++front_end_.traffic_.received;
}

void Connection::count_sent(std::size_t bytes) {
  ++traffic_.sent;
  ServerTraffic& all = front_end_.traffic_;
  ++all.sent;
  all.sent_bytes += bytes;
  all.response_bytes.count(bytes);
}

void Connection::write_response(std::int32_t xid, std::int64_t zxid, tree::ErrorCode error, const Buffer& body) {
  count_sent(kReplyHeaderBytes + body.size());
  // Reserve buffer space for the other in-flight requests: their responses usually follow at once, with similar sizes.
  if (small_.size() == 0) {
    const std::size_t bytes = sizeof(std::int32_t) + kReplyHeaderBytes + (body.size() < kCopyBelow ? body.size() : 0);
    small_.reserve(std::min(bytes * (in_flight_.size() + 1), kMaxReservedBytes));
  }
  small_.integers(static_cast<std::int32_t>(kReplyHeaderBytes + body.size()), xid, zxid, std::to_underlying(error));
  unwritten_bytes_ += sizeof(std::int32_t) + kReplyHeaderBytes;
  append(body);
}

void Connection::append(const Buffer& bytes) {
  unwritten_bytes_ += bytes.size();
  if (bytes.size() < kCopyBelow) {
    small_.encoded(bytes.view());
    if (small_.size() >= kOutputBlockBytes) {
      chunks_.push_back(Buffer::copy_of(small_.take()));  // without its spare capacity
    }
  } else {
    chunks_.push_back(Buffer::copy_of(small_.take()));
    chunks_.push_back(bytes);
    largest_chunk_bytes_ = std::max(largest_chunk_bytes_, bytes.size());
    output_.count_memory();
  }
  if (!is_calling_) {
    output_.request_flush();
  }
}

void Connection::begin_long_response(const ZnodeResponse& response) {
  response.long_body->view().set_shared_limit(max_view_bytes());
  if (unwritten_bytes_ > 0) {
    chunks_.push_back(Buffer::adopt(small_.take()));
  }
  long_responses_.add(std::exchange(chunks_, {}), response);
  unwritten_bytes_ = 0;
  if (!is_calling_) {
    output_.request_flush();
  }
}

void Connection::continue_long_response() {
  if (long_responses_.is_lost()) {
    if (state_ != State::closing) {
      report_broken("the znodes in a large response changed too much before the client read it",
                    static_cast<std::int64_t>(unsent_bytes()), max_view_bytes());
      close_after_output("long_answer_lost", false);
    }
    drops_output_ = true;
  } else if (long_responses_.may_make_slice()) {
    // Reset the timeouts: the client is reading the response, or is waiting for this server.
    last_heard_ = state_since_ = front_end_.clock_.now();
    largest_chunk_bytes_ = std::max(largest_chunk_bytes_, tree::LongResponse::kSliceBytes);
    if (is_short_of_memory() && !response_waiter_.has_room()) {
      long_responses_.give_way();
    } else if (const std::optional<std::size_t> bytes = long_responses_.make_slice()) {
      count_sent(*bytes);
      if (service::ClientScheduler* const scheduler = front_end_.config_.scheduler; scheduler != nullptr) {
        scheduler->usage.count(0, service::cost_of({.written_bytes = *bytes}), *bytes,
                               [this] { return usage_source({}); });
      }
    }
  }
}

void Connection::write_output() {
  if (unwritten_bytes_ > 0 && long_responses_.empty()) {
    chunks_.push_back(Buffer::adopt(small_.take()));
    output_.write(chunks_);
    chunks_.clear();
    unwritten_bytes_ = 0;
  }
}

bool Connection::flush() {
  if (unsent_bytes() == 0) {
    largest_chunk_bytes_ = 0;
  }
  if (!long_responses_.empty() && !drops_output_) {
    continue_long_response();
  }
  if (state_ != State::closing) {
    is_calling_ = true;
    if (state_ == State::listing) {
      continue_listing();
    } else if (state_ == State::open && accepts_responses()) {
      service_->resume();
    }
    read_frames();  // the responses just produced may have made room for buffered requests
    is_calling_ = false;
  }
  const bool is_drained = in_flight_.empty() && !waiter_.is_waiting();
  if (is_draining_ && state_ != State::closing && is_drained) {
    close_after_output("NO_ERROR", false);
  }
  if (drops_output_) {
    return false;
  }
  const bool was_full = !accepts_responses();
  write_output();
  if (was_full && accepts_responses()) {
    output_.request_flush();  // the service may have held back responses while the output was full
  }
  if (!long_responses_.empty()) {
    if (!response_waiter_.is_waiting()) {
      long_responses_.request_slice();
    }
    return true;
  }
  return state_ != State::closing || lets_client_read_ || output_.unsent_bytes() > 0;
}

/// Called when the socket has sent all output. Returns true if a flush is needed. A flush costs another loop iteration,
/// so it is skipped if the client already has all its responses.
bool Connection::on_drained() {
  return state_ != State::open || !in_flight_.empty() || input_.held_bytes() > 0 || !long_responses_.empty();
}

// ---- closing

void Connection::close_after_output(std::string_view reason, bool lets_client_read) {
  if (service_ != nullptr) {
    std::exchange(service_, nullptr)->close();
  }
  state_ = State::closing;
  state_since_ = front_end_.clock_.now();
  lets_client_read_ = lets_client_read;
  input_ = {};
  kerberos_.reset();
  listed_.reset();
  waiter_.cancel();
  drop_throttled();
  in_flight_ = {};
  in_flight_bytes_ = large_in_flight_bytes_ = reserved_frame_bytes_ = 0;
  queued_ = {};
  count_held_requests();
  output_.on_connection_ended(reason);
  if (!is_calling_) {
    output_.request_flush();
  }
}

void Connection::shut_down() { is_draining_ = true; }

void Connection::leave() {
  shut_down();
  output_.request_flush();
}

bool Connection::check_timeouts(Instant now) {
  if (long_responses_.is_lost()) {
    output_.request_flush();
  }
  switch (state_) {
    case State::fresh:
      if (now - state_since_ < front_end_.config_.time_to_connect) {
        return true;
      }
      ++front_end_.traffic_.expired_without_session;
      has_timed_out_ = true;
      return false;
    case State::listing: return true;     // no timeout: the server is still building a four-letter word's output
    case State::connecting: return true;  // the service enforces its own connect timeout
    case State::open:
      if (const bool waits_for_server = waits_for_memory() || !long_responses_.empty();
          waits_for_server && output_.unsent_bytes() == 0) {
        keep_client_waiting(now);
      }
      if (!is_reading_ && now - last_heard_ < std::chrono::milliseconds(timeout_ms_) + kMaxPause) {
        service_->touch();  // keep the session alive: reading is paused, so the client's pings are unread
      }
      has_timed_out_ =
          now - last_heard_ >= std::chrono::milliseconds(timeout_ms_) + (is_reading_ ? Duration() : kMaxPause);
      return !has_timed_out_;
    case State::closing:
      if (long_text_bytes_ > 0 || !long_responses_.empty()) {
        return now - state_since_ < kMaxPause;
      }
      return now - state_since_ < (output_.unsent_bytes() > 0 ? kTimeToRead : kLinger);
  }
  return false;
}

void Connection::reset_counters() {
  traffic_ = {};
  last_ = {};
}

ConnectionReport Connection::report() const {
  const Duration timeout = session_ == 0 ? front_end_.config_.time_to_connect : std::chrono::milliseconds(timeout_ms_);
  return {.number = number_,
          .remote = std::string(output_.remote()),
          .traffic = traffic_,
          .pending = in_flight_.size(),
          .is_read = is_reading_,
          .has_unsent = unsent_bytes() > 0,
          .session = session_,
          .timeout_ms = timeout_ms_,
          .established = established_,
          .last = last_,
          .remaining = std::max(Duration(), last_heard_ + timeout - front_end_.clock_.now())};
}

}  // namespace quorate::zookeeper
