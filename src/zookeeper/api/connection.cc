#include "zookeeper/api/connection.h"

#include <algorithm>
#include <chrono>
#include <optional>
#include <utility>

#include "env/address.h"
#include "zookeeper/api/auth/credentials.h"
#include "zookeeper/api/four_letter_words.h"
#include "zookeeper/tree/clickhouse_keeper.h"
#include "zookeeper/tree/write_request.h"

namespace quorate::zookeeper {
namespace {

constexpr std::size_t kMaxConnectBytes = 1024;  // a ConnectRequest has 45 bytes
constexpr std::size_t kPasswordBytes = 16;
// The client of a four-letter word gets more time to read a longer response.
constexpr std::size_t kShortTextBytes = 64U << 10;
// Time for the client of a closing connection to read the remaining output.
constexpr Duration kTimeToRead = std::chrono::seconds(10);
constexpr Duration kLinger = std::chrono::seconds(2);
constexpr Duration kTimeToReadLongOutput = std::chrono::seconds(60);
constexpr Duration kLivenessCheckInterval = std::chrono::seconds(1);  // of rpc::Connection::check_timeouts()

constexpr std::int32_t kPing = std::to_underlying(tree::Operation::ping);
constexpr std::int32_t kEventXid = -1;
constexpr std::int32_t kPingXid = -2;
constexpr std::int32_t kSyncConnected = 3;  // the state in a WatcherEvent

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
      liveness_(front_end.clock_.now()),
      state_since_(liveness_.heard()),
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
  const std::optional<std::int32_t> length = inbound_.frames().incomplete_length();
  const bool expects_requests = state_ != State::closing && state_ != State::reporting && !is_draining_;
  if (length && expects_requests) {
    report_broken("only part of a request arrived", *length, front_end_.config_.max_frame_bytes);
  }
  if (service_ != nullptr) {
    service_->close();
  }
  if (state_ != State::closing && !has_timed_out_) {
    ++front_end_.traffic_.dropped_connections;
  }
  front_end_.remove_connection(identities_.front().id);
  front_end_.connections_.erase(this);
}

// ---- input

bool Connection::receive(Buffer bytes, Instant now) {
  liveness_.on_read(now);
  front_end_.traffic_.received_bytes += bytes.size();
  if (service_ != nullptr) {
    service_->touch();
  }
  if (state_ != State::closing) {
    inbound_.add(std::move(bytes), now);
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
  inbound_.retry_throttled();
  while (may_read()) {
    const std::optional<Buffer> frame = inbound_.next_frame(max_frame_bytes());
    if (!frame) {
      if (const std::optional<std::int32_t> length = inbound_.frames().refused_length()) {
        refuse_frame(*length);
      }
      break;
    }
    if (state_ == State::fresh) {
      connect(*frame);
    } else {
      handle_request(*frame);
    }
  }
  // Stop reading while a four-letter word's response is pending. A client such as `nc` half-closes the socket
  // after the word, and reading that EOF would close the connection and truncate the response.
  const bool awaits_text = state_ == State::reporting || has_long_text_;
  inbound_.set_reading(!awaits_text && (inbound_.frames().held_bytes() == 0 || may_read()));
}

bool Connection::may_read() const {
  const bool takes_requests = !is_draining_ && (state_ == State::fresh || state_ == State::open);
  return takes_requests && login_ == nullptr && inbound_.takes_frames();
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
    argument = inbound_.frames().peek(word.size() + kMaskBytes).substr(word.size());
    if (argument.size() < kMaskBytes) {
      return;  // this is called again when more bytes arrive
    }
  }
  count_received();
  if (!rejection.empty()) {
    write_text(std::move(rejection));
    return;
  }
  state_ = State::reporting;
  word_.reset(new Word{word, std::move(argument), Listing::for_word(word), QueueSlot(output_, front_end_.listings_)});
  admit_word();
}

void Connection::admit_word() {
  using admission::Admission;
  constexpr Admission::Demand kProbe{Admission::Kind::call, admission::kCostOfRead};
  constexpr Admission::Demand kPage{Admission::Kind::page, Admission::kCostOfPage};
  const bool is_page = word_->listing || may_have_long_text(word_->name);
  admit(is_page ? kPage : kProbe, word_->waiter, Callback<Grant>::to<&Connection::on_word_admitted>(this));
}

void Connection::on_word_admitted(std::uint64_t, Grant grant) {
  word_->grant = std::move(grant);
  word_->listing ? word_->slot.enqueue() : execute_word();
}

void Connection::continue_listing() {
  if (!word_->slot.is_first()) {
    return;
  }
  // The listings before this one may have used up the memory for which it was admitted.
  const bool begins = word_->listing->cursor.next == 0;
  const bool counts_pages = front_end_.config_.admission != nullptr && output_.memory() != nullptr;
  if (begins && counts_pages && !output_.memory()->has_room_for_page(output_.remote())) {
    word_->slot.end();
    word_->grant = {};
    admit_word();
  } else {
    execute_word();
  }
}

void Connection::execute_word() {
  const Instant began = front_end_.clock_.now();
  std::optional<Listing>& listing = word_->listing;
  if (listing && !listing->collect(front_end_.service_)) {
    word_->loop_time += front_end_.clock_.now() - began;
    word_->slot.enqueue();
    return;
  }
  std::string text = front_end_.rejection_for(word_->name);  // the server may have stopped serving meanwhile
  if (text.empty()) {
    text = front_end_.execute_word(word_->name, word_->argument, std::move(listing).value_or(Listing()));
  }
  word_->grant.permit.settle(word_->loop_time + (front_end_.clock_.now() - began));
  write_text(std::move(text));
}

void Connection::write_text(std::string text) {
  ++traffic_.sent;
  ++front_end_.traffic_.sent;
  has_long_text_ = text.size() > kShortTextBytes;
  outbound_.add_bytes(Buffer::adopt(std::move(text)));
  outbound_.write();  // writes at once, because the client may have half-closed the socket already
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
  if (!front_end_.connection_throttle_.admit(request.session == 0, inbound_.read_at())) {
    ++front_end_.traffic_.rejected_connections;
    close_after_output("connection_throttle", false);
    return;
  }
  count_received();
  ++front_end_.traffic_.connect_requests;
  front_end_.traffic_.continued_sessions += request.session == 0 ? 0 : 1;
  state_ = State::connecting;
  service_ = &front_end_.service_.connect(request, identities_, *this);
  inbound_.open(*service_);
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
  Buffer body = frame.slice(InboundFlow::kHeaderBytes, frame.size() - InboundFlow::kHeaderBytes);
  if (operation == std::to_underlying(tree::Operation::auth) ||
      operation == std::to_underlying(tree::Operation::sasl)) {
    begin_login(xid, operation, std::move(body));
  } else if (!may_submit()) {
    write_response(xid, 0, tree::ErrorCode::authentication_required, {});
    close_after_output("authentication_required", true);
  } else {
    inbound_.admit({.xid = operation == kPing ? kPingXid : xid,
                    .operation = operation,
                    .body = std::move(body),
                    .since = inbound_.read_at()},
                   share());
  }
}

admission::Admission::Client Connection::admission_client() const {
  // Anybody can claim any name in the scheme `digest`, so such a name earns no share.
  const bool is_verified =
      identities_.size() > 1 && (identities_[1].scheme == "x509" || identities_[1].scheme == "sasl");
  return {is_verified ? usage_source({}).user : std::string_view(), output_.remote()};
}

const admission::Admission::Share& Connection::share() {
  if (share_ == nullptr && front_end_.config_.admission != nullptr) {
    share_ = front_end_.config_.admission->share_of(admission_client());
  }
  return share_;
}

void Connection::admit(const admission::Admission::Demand& demand, admission::Admission::Waiter& waiter,
                       Callback<Grant> admitted) {
  admission::Admission* const admission = front_end_.config_.admission;
  if (admission == nullptr) {
    admitted({});
  } else if (Grant grant = admission->try_admit(admission_client(), demand)) {
    admitted(std::move(grant));
  } else {
    admission->enqueue(admission_client(), demand, waiter, admitted);
  }
}

void Connection::on_admitted(std::uint64_t) {
  read_frames();
  output_.request_flush();
}

/// The user is the first identity after the address.
admission::UsageSource Connection::usage_source(ByteView path) const {
  const std::string_view user = identities_.size() > 1 ? shown_name_of(identities_[1]) : std::string_view();
  return {"zookeeper", user, output_.remote(), path};
}

void Connection::add_watches(admission::UsageTables& watches, std::size_t samples) const {
  if (service_ != nullptr) {
    for (const auto& [path, count] : service_->sample_watches(samples)) {
      watches.add(usage_source(path), {.watches = count});
    }
  }
}

// ---- memory

rpc::MemoryUse Connection::memory_use() const {
  rpc::MemoryUse use = inbound_.memory_use();
  const rpc::MemoryUse output = outbound_.memory_use();
  use.kept += output.kept + (service_ != nullptr ? service_->held_bytes() : 0);
  use.kept += login_ != nullptr ? login_->body.size() : 0;
  use.responses += output.responses;
  return use;
}

void Connection::on_room_for_response(std::uint64_t) {
  if (state_ == State::open && accepts_responses()) {
    service_->resume();
  }
  output_.request_flush();
}

bool Connection::admit_watches(bool are_restored) {
  const rpc::ClientMemory* const memory = output_.memory();
  if (memory == nullptr) {
    return true;
  }
  const std::size_t own_bytes = service_->held_bytes();
  const std::string_view host = env::host_of(output_.remote());
  const bool has_room = are_restored ? memory->may_buffer(own_bytes, host) : memory->may_keep(own_bytes, host);
  if (!has_room && front_end_.config_.on_refused_watch) {
    front_end_.config_.on_refused_watch(output_.remote());
  }
  return has_room;
}

// ---- the session

bool Connection::check_liveness(Instant now) {
  const bool is_congested = !inbound_.is_reading() || !accepts_responses() || output_.unsent_bytes() > 0;
  const bool needs_sample = is_congested || liveness_.needs_sample();
  if (liveness_.on_sample(needs_sample ? std::optional(output_.activity()) : std::nullopt, now)) {
    service_->touch();
  }
  return !liveness_.is_dead(now);
}

/// Clients give up after 2/3 of the session timeout without a message.
void Connection::hurry_oldest_request(Instant now) {
  const Instant since = std::max(last_.at, inbound_.oldest_since().value_or(last_.at));
  const bool is_waiting = outbound_.has_long_response() || inbound_.oldest_since();
  const bool is_late = is_waiting && now + kLivenessCheckInterval - since >= std::chrono::milliseconds(timeout_ms_) / 3;
  // A client that has not read its earlier responses waits for itself, and not for us.
  const bool is_overdue = is_late && output_.unsent_bytes() == 0 && !liveness_.has_backlog();
  if (is_overdue && inbound_.hurry()) {
    output_.request_flush();
  }
  outbound_.set_overdue(is_overdue);
}

// ---- callbacks from the service

void Connection::on_connected(const ZnodeSession& session) {
  state_ = State::open;
  session_ = session.id;
  timeout_ms_ = session.timeout_ms;
  liveness_.set_timeout(std::chrono::milliseconds(timeout_ms_));
  liveness_.on_read(front_end_.clock_.now());  // the client was silent because it waited for this response
  last_ = {.operation = kConnectOperation, .xid = 0, .at = front_end_.clock_.now()};
  write_connect_response(session);  // also requests a flush, which reads the frames after the ConnectRequest
}

void Connection::on_response(const ZnodeResponse& response) {
  InboundFlow::Request request = inbound_.complete(response.xid);
  if (request.permit) {
    const Duration surplus = admission::cost_of({.read_bytes = response.body.size(), .work = response.work});
    request.permit.settle(surplus);
    front_end_.config_.admission->usage.count(
        1, request.permit.estimate() + surplus, request.bytes() + response.body.size(),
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
    outbound_.add_long_response(response);
    request_flush();
  } else {
    write_response(response.xid, response.zxid, response.error, response.body);
  }
}

void Connection::on_event(const ZnodeEvent& event) {
  tree::JuteWriter body;
  body.int32(static_cast<std::int32_t>(event.type));
  body.int32(kSyncConnected);
  body.string(event.path);
  front_end_.traffic_.event_bytes += ReplyHeader::kBytes + body.size();
  if (admission::Admission* const admission = front_end_.config_.admission; admission != nullptr) {
    admission->usage.count(0, admission::kCostOfEvent, body.size(), [&] { return usage_source(event.path); });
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
      front_end_.traffic_.failed_requests += inbound_.in_flight();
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
  outbound_.add_bytes(Buffer::adopt(out.take()));
  request_flush();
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
  count_sent(ReplyHeader::kBytes + body.size());
  outbound_.add_response({xid, zxid, error}, body, inbound_.in_flight());
  request_flush();
}

void Connection::request_flush() {
  if (!is_calling_) {
    output_.request_flush();
  }
}

void Connection::continue_long_response() {
  if (outbound_.has_long_response() && outbound_.may_make_slice()) {
    state_since_ = front_end_.clock_.now();  // a closing connection stays open while its client reads the response
  }
  if (const std::optional<std::size_t> bytes = outbound_.continue_long_response()) {
    count_sent(*bytes);
    if (admission::Admission* const admission = front_end_.config_.admission; admission != nullptr) {
      admission->usage.count(0, admission::cost_of({.written_bytes = *bytes}), *bytes,
                             [this] { return usage_source({}); });
    }
  }
}

bool Connection::flush() {
  if (outbound_.is_lost()) {
    if (state_ != State::closing) {
      report_broken("the znodes in a large response changed too much before the client read it",
                    static_cast<std::int64_t>(outbound_.unsent_bytes()), outbound_.max_view_bytes());
      close_after_output("long_answer_lost", false);
    }
    return false;
  }
  continue_long_response();
  if (state_ == State::open && !inbound_.is_reading() && liveness_.awaits_sample(front_end_.clock_.now())) {
    service_->touch();  // a session of a second or less could expire between two samples
  }
  if (state_ != State::closing) {
    is_calling_ = true;
    if (state_ == State::reporting) {
      continue_listing();
    } else if (state_ == State::open && accepts_responses()) {
      service_->resume();
    }
    read_frames();  // the responses just produced may have made room for buffered requests
    is_calling_ = false;
  }
  if (is_draining_ && state_ != State::closing && inbound_.is_drained()) {
    close_after_output("NO_ERROR", false);
  }
  const bool was_full = !accepts_responses();
  outbound_.write();
  if (was_full && accepts_responses()) {
    output_.request_flush();  // the service may have held back responses while the output was full
  }
  const bool has_output = outbound_.has_long_response() || output_.unsent_bytes() > 0;
  return state_ != State::closing || lets_client_read_ || has_output;
}

/// Called when the socket has sent all output. Returns true if a flush is needed. A flush costs another loop iteration,
/// so it is skipped if the client already has all its responses.
bool Connection::on_drained() {
  return state_ != State::open || inbound_.in_flight() > 0 || inbound_.frames().held_bytes() > 0 ||
         outbound_.has_long_response();
}

// ---- closing

void Connection::close_after_output(std::string_view reason, bool lets_client_read) {
  if (service_ != nullptr) {
    std::exchange(service_, nullptr)->close();
  }
  state_ = State::closing;
  state_since_ = front_end_.clock_.now();
  lets_client_read_ = lets_client_read;
  kerberos_.reset();
  login_.reset();
  word_.reset();
  inbound_.close();
  output_.on_connection_ended(reason);
  request_flush();
}

void Connection::shut_down() { is_draining_ = true; }

void Connection::leave() {
  shut_down();
  output_.request_flush();
}

bool Connection::check_timeouts(Instant now) {
  if (outbound_.is_lost()) {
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
    case State::reporting: return true;   // no timeout: the server is still building a four-letter word's output
    case State::connecting: return true;  // the service enforces its own connect timeout
    case State::open:
      has_timed_out_ = !check_liveness(now);
      if (!has_timed_out_) {
        hurry_oldest_request(now);
      }
      return !has_timed_out_;
    case State::closing:
      if (has_long_text_ || outbound_.has_long_response()) {
        return now - state_since_ < kTimeToReadLongOutput;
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
          .pending = inbound_.in_flight(),
          .is_read = inbound_.is_reading(),
          .has_unsent = outbound_.unsent_bytes() > 0,
          .session = session_,
          .timeout_ms = timeout_ms_,
          .established = established_,
          .last = last_,
          .remaining = std::max(Duration(), liveness_.heard() + timeout - front_end_.clock_.now())};
}

}  // namespace quorate::zookeeper
