#include "register/api/api.h"

#include <algorithm>
#include <utility>

#include "codec/field_writer.h"
#include "codec/proto_fields.h"
#include "net/rpc/gzip.h"

namespace quorate::write_once {
namespace {

using Outcome = RegisterResponse::Outcome;

constexpr Duration kTimeout = std::chrono::seconds(5);
constexpr ByteView kHealthKey("\0health", 7);

constexpr std::string_view kNotEtcd =
    "quorate: this cluster runs a protocol without a log, which serves a register of keys that are written once, not "
    "etcd's API; use `quorate paxos propose` and `quorate paxos learn`";
constexpr std::string_view kNoMajority =
    "quorate: no majority responded in time, or other clients proposed at the same time; the value may still be "
    "chosen, and it is safe to retry";

enum MethodId : std::uint32_t { kPropose, kLearn, kDescribe, kForeign };

struct Fields {
  ByteView key;
  ByteView value;
  bool ok = false;
};

Fields read(ByteView message) {
  constexpr std::uint32_t kKeyField = 1;  // of all requests in register.proto
  constexpr std::uint32_t kValueField = 2;
  Fields fields;
  fields.ok = codec::read_fields<kKeyField, kValueField>(message, fields.key, fields.value);
  return fields;
}

Buffer encode_propose_response(ByteView value, bool is_yours) {
  constexpr std::uint32_t kValueField = 1;
  constexpr std::uint32_t kIsYoursField = 2;
  return codec::FieldWriter().bytes_if_set(kValueField, value).number_if_set(kIsYoursField, is_yours).take_buffer();
}

Buffer encode_learn_response(bool is_decided, ByteView value) {
  constexpr std::uint32_t kIsDecidedField = 1;
  constexpr std::uint32_t kValueField = 2;
  return codec::FieldWriter().number_if_set(kIsDecidedField, is_decided).bytes_if_set(kValueField, value).take_buffer();
}

void finish(rpc::Call& call, const Buffer& body) {
  call.send({&body, 1});
  call.finish(rpc::Code::ok);
}

/// Fails a call with the error for `reason`.
void refuse(rpc::Call& call, Outcome reason) {
  switch (reason) {
    case Outcome::timed_out: call.finish(rpc::Code::unavailable, kNoMajority); return;
    case Outcome::busy:
      call.finish(rpc::Code::resource_exhausted, "quorate: too many requests; nothing was done");
      return;
    default:
      call.finish(rpc::Code::invalid_argument,
                  "quorate: a key has 1 to 4,096 bytes and no leading zero byte; a value has at most 1.5 MiB");
  }
}

}  // namespace

Api::Api(RegisterService& keys, const env::Clock& clock, std::function<std::string()> metrics,
         std::function<Version()> version)
    : keys_(keys),
      clock_(clock),
      metrics_(std::move(metrics)),
      version_(std::move(version)),
      propose_{.path = "/quorate.v1.Register/Propose", .id = kPropose},
      learn_{.path = "/quorate.v1.Register/Learn", .id = kLearn},
      describe_{.path = "/quorate.v1.Membership/Describe", .id = kDescribe},
      foreign_{.path = "/etcdserverpb", .client_streams = true, .server_streams = true, .id = kForeign},
      health_([this] { query_majority(kTimeout, RegisterCallback::to<&Api::on_health>(this)); }) {}

// ---- gRPC -----------------------------------------------------------------------------------------------

const rpc::Method* Api::find(std::string_view path) const {
  if (description_ && path == describe_.path) {
    return &describe_;
  }
  if (path == propose_.path) {
    return &propose_;
  }
  if (path == learn_.path) {
    return &learn_;
  }
  if (path.starts_with("/etcdserverpb.") || path.starts_with("/v3lockpb.") || path.starts_with("/v3electionpb.")) {
    return &foreign_;
  }
  return nullptr;
}

bool Api::serves(std::string_view service) const { return service == "quorate.v1.Register"; }

void Api::on_call(rpc::Call& call) {
  if (call.method().id == kForeign) {
    call.finish(rpc::Code::unimplemented, kNotEtcd);
  }
}

void Api::on_message(rpc::Call& call, Buffer message) {
  if (call.method().id == kDescribe) {
    finish(call, Buffer::adopt(description_()));
    return;
  }
  const Fields fields = read(message.view());
  if (!fields.ok || fields.key.empty() || fields.key.front() == '\0') {
    refuse(call, Outcome::refused);
    return;
  }
  const std::uint64_t token = ++last_token_;
  const Instant deadline = std::min(call.deadline(), clock_.now() + kTimeout);
  Waiting& waiting = waiting_[token];
  waiting.call = &call;
  call.owner = &waiting;
  if (call.method().id == kPropose) {
    const Buffer proposal = fields.value.empty() ? Buffer() : message.slice_of(fields.value);
    waiting.proposal = proposal;
    keys_.propose(message.slice_of(fields.key), proposal, deadline,
                  RegisterCallback::to<&Api::on_proposed>(this, token));
  } else {
    keys_.learn(message.slice_of(fields.key), deadline, RegisterCallback::to<&Api::on_learnt>(this, token));
  }
}

void Api::on_call_gone(rpc::Call& call) {
  if (call.owner != nullptr) {
    call.owner->on_call_gone(call);
  }
}

Api::Waiting Api::take(std::uint64_t token) { return std::move(waiting_.extract(token).mapped()); }

void Api::on_proposed(std::uint64_t token, const RegisterResponse& response) {
  const Waiting waiting = take(token);
  if (waiting.call == nullptr) {
    return;
  }
  if (response.outcome != Outcome::decided) {
    refuse(*waiting.call, response.outcome);
    return;
  }
  finish(*waiting.call, encode_propose_response(response.value.view(), response.value == waiting.proposal));
}

void Api::on_learnt(std::uint64_t token, const RegisterResponse& response) {
  const Waiting waiting = take(token);
  if (waiting.call == nullptr) {
    return;
  }
  if (response.outcome != Outcome::decided && response.outcome != Outcome::not_decided) {
    refuse(*waiting.call, response.outcome);
    return;
  }
  finish(*waiting.call, encode_learn_response(response.outcome == Outcome::decided, response.value.view()));
}

// ---- HTTP endpoints -------------------------------------------------------------------------------------

void Api::query_majority(Duration timeout, RegisterCallback to) {
  keys_.learn(Buffer::copy_of(kHealthKey), clock_.now() + timeout, to);
}

void Api::on_request(rpc::HttpRequest request, std::shared_ptr<rpc::HttpResponder> responder) {
  const std::string path = request.target.substr(0, request.target.find('?'));
  if (request.method != "GET") {
    responder->respond({.status = 405, .body = "Method Not Allowed\n", .headers = {{"Allow", "GET"}}});
  } else if (path == "/version") {
    responder->respond(
        {.content_type = "application/json", .body = "{\"quorate\":\"" + std::to_string(version_()) + "\"}"});
  } else if (path == "/metrics") {
    responder->respond(rpc::gzip_if_accepted(
        request, {.content_type = "text/plain; version=0.0.4; charset=utf-8", .body = metrics_()}));
  } else if (path == "/livez") {
    responder->respond({.body = "ok\n"});
  } else if (path == "/health" || path == "/readyz") {
    health_.wait(std::move(responder), [](const auto& waiting, std::string_view failure) {
      waiting->respond({.status = failure.empty() ? 200 : 503,
                        .content_type = "application/json",
                        .body = failure.empty() ? R"({"health":"true","reason":""})"
                                                : R"({"health":"false","reason":")" + std::string(failure) + "\"}"});
    });
  } else {
    responder->respond({.status = 404, .body = "404 page not found\n"});
  }
}

void Api::on_health(std::uint64_t, const RegisterResponse& response) {
  const bool is_healthy = response.outcome == Outcome::not_decided || response.outcome == Outcome::decided;
  health_.finish(is_healthy ? "" : "no majority responded in time");
}

}  // namespace quorate::write_once
