#include "etcd/api/api.h"

#include <algorithm>
#include <array>
#include <charconv>

#include "base/assert.h"
#include "etcd/api/recipes/recipe_service.h"
#include "etcd/api/services/auth_service.h"
#include "etcd/api/services/health_service.h"
#include "etcd/api/services/keep_alive_stream.h"
#include "etcd/api/services/large_answers.h"
#include "etcd/api/services/snapshot_service.h"
#include "etcd/api/services/watch_stream.h"
#include "etcd/store/validate.h"

namespace quorate::etcd {
namespace {

/// After so many election timeouts without a leader, streams that require a leader end, as in etcd.
constexpr int kElectionTimeoutsWithoutLeader = 3;

/// The requests that learners serve, as in etcd. Quorate's own methods show or change the membership.
bool is_served_by_learners(MethodId method, ByteView message) {
  switch (method) {
    case MethodId::status:
    case MethodId::snapshot:
    case MethodId::membership_describe:
    case MethodId::membership_add_learner:
    case MethodId::membership_set: return true;
    case MethodId::range: return kv::is_serializable_range(message);
    default: return false;
  }
}

/// Metadata values may be any bytes, but the value of this key must be text.
bool is_utf8(std::string_view text) {
  for (std::size_t i = 0; i < text.size();) {
    const auto lead = static_cast<unsigned char>(text[i]);
    const std::size_t size = lead < 0x80                   ? 1
                             : lead >= 0xC2 && lead < 0xE0 ? 2
                             : lead >= 0xE0 && lead < 0xF0 ? 3
                             : lead >= 0xF0 && lead < 0xF5 ? 4
                                                           : 0;
    if (size == 0 || size > text.size() - i) {
      return false;
    }
    for (std::size_t k = 1; k < size; ++k) {
      if ((static_cast<unsigned char>(text[i + k]) & 0xC0U) != 0x80U) {
        return false;
      }
    }
    i += size;
  }
  return true;
}

/// For the methods that show() answers. `message` is the request.
service::Authorizer::Subject subject_of(MethodId method, ByteView message) {
  using Subject = service::Authorizer::Subject;
  if (method == MethodId::member_list) {
    return is_linearizable_member_list(message) ? Subject::newest_members : Subject::members;
  }
  return method == MethodId::status ? Subject::status : Subject::maintenance;
}

bool shows_own_state(MethodId method) {
  return method == MethodId::status || method == MethodId::member_list || method == MethodId::defragment ||
         method == MethodId::downgrade;
}

template <class Stream>
void add_stream(std::vector<std::unique_ptr<Stream>>& streams, rpc::Call& call, std::unique_ptr<Stream> stream) {
  call.user = stream.get();
  stream->place = streams.size();
  streams.push_back(std::move(stream));
}

template <class Stream>
std::unique_ptr<Stream> take_stream(std::vector<std::unique_ptr<Stream>>& streams, const void* stream) {
  const std::size_t place = static_cast<const Stream*>(stream)->place;
  QUORATE_ASSERT(place < streams.size() && streams[place].get() == stream, "the stream is one of ours", place);
  std::swap(streams[place], streams.back());
  streams[place]->place = place;
  std::unique_ptr<Stream> taken = std::move(streams.back());
  streams.pop_back();
  return taken;
}

}  // namespace

const Buffer& Group::watch_header(std::int64_t revision) {
  if (revision != events_revision) {
    events_header = headers.header(revision, service->status().term);
    events_revision = revision;
  }
  return events_header;
}

Api::Api(ApiConfig config, const env::Clock& clock, env::Loop& loop)
    : config_(std::move(config)),
      clock_(clock),
      loop_(loop),
      auth_(std::make_unique<AuthService>(*this)),
      health_(std::make_unique<HealthService>(*this)),
      snapshots_(std::make_unique<SnapshotService>(*this)),
      large_answers_(std::make_unique<LargeAnswers>(*this)),
      recipes_(std::make_unique<RecipeService>(*this)) {}

Api::~Api() {
  loop_.cancel(leader_timer_);
  recipes_.reset();
}

void Api::add_group(GroupId id, service::KvService& service) {
  groups_.push_back(std::make_unique<Group>(Group{.id = id,
                                                  .service = &service,
                                                  .authorizer = std::make_unique<service::Authorizer>(service),
                                                  .headers = Headers(config_.cluster, config_.self)}));
}

void Api::set_serving(bool serving) { health_->set_serving(serving); }

void Api::drain() {
  is_draining_ = true;
  health_->shut_down();
  recipes_->drain();
  while (!watch_streams_.empty()) {
    finish_stream(*watch_streams_.back(), kStopped);
  }
  for (std::size_t i = keep_alive_streams_.size(); i > 0; --i) {  // ending one moves the last one to its place
    if (KeepAliveStream& stream = *keep_alive_streams_[i - 1]; stream.is_idle()) {
      finish_stream(stream, kStopped);
    }
  }
}

std::size_t Api::waiting_calls() const {
  return requests_.size() - free_slots_.size() + keep_alive_streams_.size() + snapshots_->stream_count() +
         auth_->waiting() + recipes_->count();
}

void Api::shut_down() {
  is_shut_down_ = true;
  recipes_->shut_down();
  health_->set_serving(false);
  health_->shut_down();
  auth_->shut_down();
  snapshots_->shut_down();
  large_answers_->shut_down();
  while (!watch_streams_.empty()) {
    finish_stream(*watch_streams_.back(), kStopped);
  }
  while (!keep_alive_streams_.empty()) {
    finish_stream(*keep_alive_streams_.back(), kStopped);
  }
}

// ---- begin and end of calls

Group* Api::group_of(const rpc::Call& call, RpcStatus& refusal) {
  QUORATE_ASSERT(!groups_.empty(), "the API serves at least one group");
  if (is_shut_down_) {
    refusal = kStopped;
    return nullptr;
  }
  Group* group = groups_.front().get();
  if (const std::string_view wanted = call.metadata("quorate-group"); !wanted.empty()) {
    std::uint64_t number = 0;
    const auto [end, error] = std::from_chars(wanted.data(), wanted.data() + wanted.size(), number);
    const auto found =
        std::find_if(groups_.begin(), groups_.end(), [&](const auto& each) { return each->id.value() == number; });
    if (error != std::errc() || end != wanted.data() + wanted.size() || found == groups_.end()) {
      refusal = {rpc::Code::invalid_argument, "quorate: the metadata key quorate-group names an unknown group"};
      return nullptr;
    }
    // All groups have the same members, so the users of the first one decide who may see them.
    const MethodId method = Methods::id_of(call.method());
    const bool is_about_cluster = method == MethodId::member_list || method == MethodId::membership_describe;
    if (!is_about_cluster ||
        (group->service->catch_up_state() == service::Outcome::ok && !group->service->store().auth().is_enabled())) {
      group = found->get();
    }
  }
  const std::string_view client_version = call.metadata("client-api-version");
  if (!is_utf8(client_version)) {
    refusal = kInvalidApiVersion;
    return nullptr;
  }
  client_versions_.count(client_version, call.method().server_streams);
  return group;
}

RpcStatus Api::check_member(const rpc::Call& call, const Group& group, MethodId method, ByteView message) const {
  if (group.service->is_learner() && !is_served_by_learners(method, message)) {
    return kNotForLearners;
  }
  if (!requires_leader(call)) {
    return {};
  }
  // An election is short, so requests wait for its end.
  const bool is_stream = method == MethodId::watch || method == MethodId::lease_keep_alive;
  const int patience = is_stream ? kElectionTimeoutsWithoutLeader : 1;
  return group.service->time_without_leader() >= patience * config_.election_timeout ? kNoLeader : RpcStatus{};
}

void Api::on_call(rpc::Call& call) {
  ++methods_.stats_of(call.method()).started;
  const MethodId method = Methods::id_of(call.method());
  if (method != MethodId::watch && method != MethodId::lease_keep_alive) {
    return;  // all other calls begin with their message
  }
  RpcStatus refusal;
  Group* group = group_of(call, refusal);
  if (is_draining_) {
    refusal = kStopped;  // the stream would end at once
  } else if (group != nullptr) {
    refusal = check_member(call, *group, method, {});
  }
  if (refusal.code != rpc::Code::ok) {
    finish(call, refusal);
    return;
  }
  if (method == MethodId::watch) {
    if (const service::Outcome state = group->service->catch_up_state(); state != service::Outcome::ok) {
      finish(call, status_of(state, kv::Failure::none));
      return;
    }
    add_stream(watch_streams_, call, std::make_unique<WatchStream>(*this, call, *group));
  } else {
    add_stream(keep_alive_streams_, call, std::make_unique<KeepAliveStream>(*this, call, *group));
  }
  if (requires_leader(call)) {
    watch_leaders();
  }
}

void Api::on_message(rpc::Call& call, Buffer message) {
  ++methods_.stats_of(call.method()).received;
  const MethodId method = Methods::id_of(call.method());
  if (method == MethodId::watch) {
    WatchStream& stream = *static_cast<WatchStream*>(call.user);
    if (!stream.on_message(message.view())) {
      finish_stream(stream, kMalformed);
    }
  } else if (method == MethodId::lease_keep_alive) {
    static_cast<KeepAliveStream*>(call.user)->on_message(std::move(message));
  } else {
    on_unary(call, method, std::move(message));
  }
}

void Api::on_half_close(rpc::Call& call) {
  // A watch continues, because its client may only want to receive.
  if (Methods::id_of(call.method()) == MethodId::lease_keep_alive) {
    KeepAliveStream& stream = *static_cast<KeepAliveStream*>(call.user);
    if (stream.on_half_close()) {
      finish_stream(stream, {});
    }
  }
}

void Api::on_call_gone(rpc::Call& call) {
  const Duration took = time_since_begin(call);
  count_end(call, rpc::Code::cancelled, took);
  switch (Methods::id_of(call.method())) {
    case MethodId::watch: take_stream(watch_streams_, call.user); break;
    case MethodId::lease_keep_alive: take_stream(keep_alive_streams_, call.user); break;
    case MethodId::health_watch: health_->forget(call); break;
    case MethodId::lock:
    case MethodId::unlock:
    case MethodId::campaign:
    case MethodId::proclaim:
    case MethodId::leader:
    case MethodId::observe:
    case MethodId::resign:
      if (call.user == nullptr) {
        recipes_->forget(call);
        break;
      }
      [[fallthrough]];  // it waits for its admission
    case MethodId::snapshot:
      if (call.user == nullptr) {
        snapshots_->forget(call);
        break;
      }
      [[fallthrough]];
    default:
      if (auto* request = static_cast<Request*>(call.user); request != nullptr) {
        request->group->authorizer->abandon(request->ticket);
        report_if_slow(*request, {.took = took, .is_abandoned = true});
        release(*request);
      } else {
        auth_->forget(call);
        large_answers_->forget(call);
      }
  }
}

void Api::on_writable(rpc::Call& call) {
  switch (Methods::id_of(call.method())) {
    case MethodId::watch: static_cast<WatchStream*>(call.user)->on_writable(); break;
    case MethodId::snapshot: snapshots_->on_writable(call); break;
    case MethodId::range:
    case MethodId::range_stream:
    case MethodId::txn: large_answers_->on_writable(call); break;
    case MethodId::lock:
    case MethodId::unlock:
    case MethodId::campaign:
    case MethodId::proclaim:
    case MethodId::leader:
    case MethodId::observe:
    case MethodId::resign: recipes_->on_writable(call); break;
    default: break;
  }
}

// ---- unary calls

void Api::on_unary(rpc::Call& call, MethodId method, Buffer message) {
  RpcStatus refusal;
  Group* group = group_of(call, refusal);
  if (group != nullptr) {
    refusal = check_member(call, *group, method, message.view());
  }
  if (refusal.code != rpc::Code::ok) {
    finish(call, refusal);
    return;
  }
  admit(call, *group, method, std::move(message), Admission::Wait::none);
}

void Api::admit(rpc::Call& call, Group& group, MethodId method, Buffer message, Admission::Wait waited) {
  const Admission admission = identify(call, group, method);
  const Admission::Wait wait = method == MethodId::authenticate ? Admission::Wait::newest : admission.wait;
  if (wait > waited) {
    Request& request = begin_request(call, group, method, call.deadline());
    request.wait = wait;
    request.postponed = std::move(message);
    request.ticket = group.wait_for(wait, call.deadline(), service::AnswerTo::to<&Api::on_answer>(this, request.slot));
  } else if (admission.refusal.code != rpc::Code::ok) {
    finish(call, admission.refusal);
  } else if (shows_own_state(method)) {
    show(call, group, method, admission.client, std::move(message));
  } else {
    serve(call, group, method, admission.client, std::move(message));
  }
}

void Api::show(rpc::Call& call, Group& group, MethodId method, const service::Client& client, Buffer message) {
  const service::Authorizer::Subject subject = subject_of(method, message.view());
  if (group.authorizer->must_wait(subject)) {
    Request& request = begin_request(call, group, method, client);
    request.message = std::move(message);
    request.ticket =
        group.authorizer->admit(subject, client, service::AnswerTo::to<&Api::on_answer>(this, request.slot));
  } else if (const service::Answer verdict = group.authorizer->check(subject, client);
             verdict.outcome != service::Outcome::ok) {
    finish(call, status_for(call, verdict));
  } else {
    answer_own_state(call, group, method, message.view());
  }
}

void Api::answer_own_state(rpc::Call& call, Group& group, MethodId method, ByteView message) {
  if (method == MethodId::status) {
    answer_status(call, group);
  } else if (method == MethodId::member_list) {
    answer_members(call, group);
  } else if (method == MethodId::downgrade) {
    answer_downgrade(call, group, message);
  } else {
    const Buffer nothing;  // Defragment, without a header
    answer(call, {&nothing, 1});
    finish(call, {});
  }
}

void Api::serve(rpc::Call& call, Group& own_group, MethodId method, const service::Client& client, Buffer message) {
  Group* const group = &own_group;
  switch (method) {
    case MethodId::authenticate:
    case MethodId::user_add:
    case MethodId::user_change_password: auth_->begin(call, *group, method, client, message.view()); return;
    case MethodId::range_stream:
      if (const RpcStatus refusal = check_range_stream(message.view()); refusal.code != rpc::Code::ok) {
        finish(call, refusal);
        return;
      }
      break;
    case MethodId::health_check: health_->check(call, message.view()); return;
    case MethodId::health_list: health_->list(call); return;
    case MethodId::health_watch: health_->watch(call, message.view()); return;
    case MethodId::snapshot: snapshots_->begin(call, *group, client); return;
    case MethodId::membership_describe: answer_membership(call, *group, client, message.view()); return;
    case MethodId::lock:
    case MethodId::unlock:
    case MethodId::campaign:
    case MethodId::proclaim:
    case MethodId::leader:
    case MethodId::observe:
    case MethodId::resign: recipes_->begin(call, method, message.view()); return;
    case MethodId::member_add:
    case MethodId::member_remove:
    case MethodId::member_update:
    case MethodId::member_promote:
    case MethodId::membership_add_learner:
    case MethodId::membership_set: on_member_change(call, *group, method, client, std::move(message)); return;
    default: break;
  }
  Request& request = begin_request(call, *group, method, client);
  request.message = message;
  request.ticket =
      ask(*group, method, std::move(message), client, service::AnswerTo::to<&Api::on_answer>(this, request.slot));
}

service::Ticket Api::ask(Group& group, MethodId method, Buffer message, const service::Client& client,
                         service::AnswerTo to) {
  service::KvService& service = *group.service;
  switch (method) {
    case MethodId::range:
    case MethodId::range_stream: return service.range(std::move(message), client, to);
    case MethodId::put: return service.put(std::move(message), client, to);
    case MethodId::delete_range: return service.delete_range(std::move(message), client, to);
    case MethodId::txn: return service.txn(std::move(message), client, to);
    case MethodId::compact: return service.compact(std::move(message), client, to);
    case MethodId::lease_grant: return service.lease_grant(std::move(message), client, to);
    case MethodId::lease_revoke: return service.lease_revoke(std::move(message), client, to);
    case MethodId::lease_time_to_live: return group.authorizer->lease_time_to_live(std::move(message), client, to);
    case MethodId::lease_leases: return service.lease_leases(std::move(message), client, to);
    case MethodId::alarm: return service.alarm(std::move(message), client, to);
    // An empty HashKVRequest means the current revision
    case MethodId::hash: return service.hash_kv({}, client, to);
    case MethodId::hash_kv: return service.hash_kv(std::move(message), client, to);
    case MethodId::move_leader: return group.authorizer->move_leader(transferee_of(message.view()), client, to);
    default: break;
  }
  const std::optional<AuthRequest> request = read_auth_request(method, message.view());
  return request ? service.auth(request->operation, request->fields, client, to)
                 : service.auth(auth::Operation(), {}, client, to);  // answered as malformed
}

Api::Request& Api::begin_request(rpc::Call& call, Group& group, MethodId method, const service::Client& client) {
  Request& request = take_request();
  request.client = client;
  request.wait = Admission::Wait::none;
  request.call = &call;
  request.group = &group;
  request.method = method;
  call.user = &request;
  return request;
}

Api::Request& Api::take_request() {
  if (free_slots_.empty()) {
    requests_.push_back(std::make_unique<Request>());
    requests_.back()->slot = requests_.size() - 1;
    return *requests_.back();
  }
  Request& request = *requests_[free_slots_.back()];
  free_slots_.pop_back();
  return request;
}

void Api::release(Request& request) {
  request.call = nullptr;
  request.message = Buffer();
  free_slots_.push_back(request.slot);
}

void Api::on_answer(std::uint64_t slot, const service::Answer& answer_of_service) {
  Request& request = *requests_[slot];
  QUORATE_ASSERT(request.call != nullptr, "a request is answered once", slot);
  if (request.wait == Admission::Wait::none) {
    count_time(request, answer_of_service);
  }
  rpc::Call& call = *request.call;
  Group& group = *request.group;
  const MethodId method = request.method;
  const Admission::Wait waited = request.wait;
  Buffer message = std::exchange(waited == Admission::Wait::none ? request.message : request.postponed, {});
  const service::Client client = std::move(request.client);
  call.user = nullptr;
  release(request);
  const service::Outcome outcome = answer_of_service.outcome;
  const bool is_ok = outcome == service::Outcome::ok;
  // The service knows what a member may answer that has not caught up.
  const bool is_behind = outcome == service::Outcome::waits_for_leader || outcome == service::Outcome::catching_up;
  if (waited == Admission::Wait::newest ? is_ok : waited == Admission::Wait::catch_up && (is_ok || is_behind)) {
    admit(call, group, method, std::move(message), waited);
    return;
  }
  took_ = answer_of_service.took;
  if (!is_ok) {
    finish(call, status_for(call, answer_of_service));
  } else if (shows_own_state(method)) {
    answer_own_state(call, group, method, message.view());
  } else if (is_member_change(method)) {
    answer_member_change(call, group, method, client, answer_of_service);
  } else {
    answer_request(call, group, method, answer_of_service);
  }
  took_ = {};
}

void Api::answer_request(rpc::Call& call, Group& group, MethodId method, const service::Answer& answer_of_service) {
  if (method == MethodId::move_leader) {
    const Buffer nothing;  // without a header
    answer(call, {&nothing, 1});
    finish(call, {});
    return;
  }
  if (answer_of_service.long_reply != nullptr) {
    large_answers_->begin(call, group.headers.header(answer_of_service.revision, answer_of_service.term),
                          answer_of_service.long_reply);
    return;
  }
  const Buffer& body = answer_of_service.body;
  if (method == MethodId::range_stream) {
    large_answers_->send_part(call, group.headers.header(answer_of_service.revision, answer_of_service.term), body);
    finish(call, {});
    return;
  }
  const std::array<Buffer, 2> parts = {group.headers.header(answer_of_service.revision, answer_of_service.term),
                                       method == MethodId::hash ? hash_of(body) : body};
  answer(call, parts);
  finish(call, {});
}

RpcStatus Api::status_for(const rpc::Call& call, const service::Answer& answer) const {
  const bool has_timed_out = answer.outcome == service::Outcome::timed_out ||
                             answer.outcome == service::Outcome::timed_out_leader_lost ||
                             answer.outcome == service::Outcome::timed_out_connection ||
                             answer.outcome == service::Outcome::timed_out_transfer;
  if (has_timed_out && call.deadline() != Instant::max() && clock_.now() >= call.deadline()) {
    return kDeadlinePassed;  // the client's own deadline, not the server's
  }
  return status_of(answer.outcome, answer.failure.as<kv::Failure>());
}

void Api::answer(rpc::Call& call, std::span<const Buffer> parts) {
  ++methods_.stats_of(call.method()).sent;
  call.send(parts);
}

void Api::finish(rpc::Call& call, RpcStatus status) {
  count_end(call, status.code, call.method().server_streams ? time_since_begin(call) : took_);
  call.finish(status.code, status.text);
}

// ---- times

void Api::count_time(const Request& request, const service::Answer& answer) {
  const bool is_ok = answer.outcome == service::Outcome::ok;
  const bool is_read_txn = request.method == MethodId::txn && answer.is_read;
  (is_read_txn ? call_times_.read_txns : methods_.stats_of(request.call->method()).requests).add(is_ok, answer.took);
  switch (request.method) {
    case MethodId::range: call_times_.ranges.add(is_ok, answer.took); break;
    case MethodId::hash: call_times_.hashes.add(answer.took); break;
    case MethodId::hash_kv: call_times_.hashes_at_revision.add(answer.took); break;
    default: break;
  }
  report_if_slow(request, {.took = answer.took, .answer_bytes = answer.body.size(), .is_read = answer.is_read});
}

void Api::report_if_slow(const Request& request, SlowCall call) const {
  if (call.took > config_.slow_call && config_.on_slow_call) {
    call.method = request.call->method().path;
    call.remote = request.call->remote();
    call.request = request.message.view();
    config_.on_slow_call(call);
  }
}

void Api::count_end(const rpc::Call& call, rpc::Code code, Duration took) {
  MethodStats& stats = methods_.stats_of(call.method());
  ++stats.handled[static_cast<std::size_t>(code)];
  stats.times.add(took);
  if (Methods::id_of(call.method()) == MethodId::snapshot && code == rpc::Code::ok) {
    call_times_.backups.add(took);
  }
  if (config_.on_call_end) {
    config_.on_call_end(call, code);
  }
}

Duration Api::time_since_begin(const rpc::Call& call) const {
  return call.began() == Instant() ? Duration() : clock_.now() - call.began();
}

// ---- streams

void Api::finish_stream(WatchStream& stream, RpcStatus status) {
  const std::unique_ptr<WatchStream> ended = take_stream(watch_streams_, &stream);
  finish(ended->call(), status);
}

void Api::finish_stream(KeepAliveStream& stream, RpcStatus status) {
  const std::unique_ptr<KeepAliveStream> ended = take_stream(keep_alive_streams_, &stream);
  finish(ended->call(), status);
}

void Api::watch_leaders() {
  if (leader_timer_ == 0) {
    leader_timer_ = loop_.arm(clock_.now() + config_.election_timeout, Callback<>::to<&Api::check_leaders>(this));
  }
}

void Api::check_leaders(std::uint64_t) {
  leader_timer_ = 0;
  for (const std::unique_ptr<Group>& group : groups_) {
    if (group->service->time_without_leader() >= kElectionTimeoutsWithoutLeader * config_.election_timeout) {
      end_streams_of(*group);
    }
  }
  const auto needs_leader = [](const auto& stream) { return stream->needs_leader(); };
  if (std::any_of(watch_streams_.begin(), watch_streams_.end(), needs_leader) ||
      std::any_of(keep_alive_streams_.begin(), keep_alive_streams_.end(), needs_leader)) {
    watch_leaders();
  }
}

void Api::end_streams_of(Group& group) {
  // Ending a stream moves the last one to its place. So the loop runs backwards, to check each stream once.
  for (std::size_t i = watch_streams_.size(); i > 0; --i) {
    if (WatchStream& stream = *watch_streams_[i - 1]; stream.needs_leader() && &stream.group() == &group) {
      finish_stream(stream, kNoLeader);
    }
  }
  for (std::size_t i = keep_alive_streams_.size(); i > 0; --i) {
    if (KeepAliveStream& stream = *keep_alive_streams_[i - 1]; stream.needs_leader() && &stream.group() == &group) {
      finish_stream(stream, kNoLeader);
    }
  }
}

}  // namespace quorate::etcd
