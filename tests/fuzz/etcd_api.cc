// Malicious messages to the etcd API. Any message to any method gets a response or an error, and nothing leaks when the
// client disconnects. Input: the method, then messages, each with a one-byte length prefix.
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "codec/field_writer.h"
#include "etcd/api/auth_interfaces.h"
#include "etcd/api/server/api.h"
#include "etcd/service/fake_service_for_test.h"
#include "simulator/fakes/loop.h"
#include "target.h"

namespace quorate::fuzz::etcd_api {

class FakeCall final : public rpc::Call {
 public:
  explicit FakeCall(const rpc::Method& method) : method_(method) {}
  const rpc::Method& method() const override { return method_; }
  std::string_view metadata(std::string_view) const override { return {}; }
  Instant deadline() const override { return Instant::max(); }
  void send(std::span<const Buffer>) override {}
  void begin_message(std::size_t) override {}
  void add_part(Buffer) override {}
  std::size_t unsent_bytes() const override { return 0; }
  void pause_messages() override {}
  void resume_messages() override {}
  void finish(rpc::Code, std::string_view) override { is_finished = true; }
  bool is_finished = false;

 private:
  const rpc::Method& method_;
};

struct BusyPasswords final : etcd::PasswordHasher {
  void hash(std::string, Callback<std::string>) override {}
  void check(std::string, std::string, Callback<bool>) override {}
};

void run(ByteView input) {
  etcd::testing::FakeTime time;
  etcd::testing::FakeService service;
  BusyPasswords passwords;
  fakes::TestEntropy entropy(1);
  etcd::Api api({.cluster = ClusterId(1),
                 .self = NodeId(1),
                 .passwords = &passwords,
                 .entropy = &entropy,
                 .on_audit = [](service::AuditKind, const json::Object&) {}},
                service, time, time);
  const auto rows = api.method_stats();
  const etcd::MethodStats& row = rows[tag_of(input) % rows.size()];
  const rpc::Method* method = api.find("/" + std::string(row.service) + "/" + std::string(row.method));
  QUORATE_ASSERT(method != nullptr, "every method is found by its path");

  FakeCall call(*method);
  api.on_call(call);
  std::string_view rest = input.substr(1);
  bool is_first = true;
  while (!call.is_finished && !rest.empty() && (is_first || method->client_streams)) {
    const std::size_t length = std::min<std::size_t>(static_cast<unsigned char>(rest[0]), rest.size() - 1);
    const std::string_view message = rest.substr(1, length);
    rest.remove_prefix(1 + length);
    api.on_message(call, Buffer::copy_of(message));
    is_first = false;
  }
  if (!call.is_finished) {
    api.on_call_gone(call);
  }
  QUORATE_ASSERT(service.hub.watchers.empty(), "a stream's watchers go with it");
  QUORATE_ASSERT(api.watch_stream_count() == 0, "no stream is left");
}

Seeds seeds() {
  Seeds all;
  const std::string key = codec::FieldWriter().bytes(1, "key").take();
  for (const std::string& message : {key, codec::FieldWriter().bytes(1, key).take()}) {
    for (unsigned method = 0; method < 64; ++method) {
      all.push_back(tagged(method, tagged(static_cast<unsigned>(message.size()), message)));
    }
  }
  return all;
}

const Target kTarget("etcd_api", seeds, run);

}  // namespace quorate::fuzz::etcd_api
