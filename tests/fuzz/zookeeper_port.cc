// Malicious input on the ZooKeeper client port: complete, truncated and slow. A fake service responds to some requests.
// The server must not crash or exceed its limits, and must still serve a normal client.
//
// Input: mode, chunk size, then bytes. Mode bit 0: a valid ConnectRequest comes first. Bit 1: the service responds
// between chunks. Bit 2: the client does not read. Bit 3: the bytes become frames with valid lengths.
#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "target.h"
#include "zookeeper/api/fake_service_for_test.h"

namespace quorate::fuzz::zookeeper_port {

using zookeeper::testing::FakeClient;

void run(ByteView input) {
  if (input.size() < 2) {
    return;
  }
  const unsigned mode = tag_of(input);
  ByteView rest = input.substr(2);
  const std::size_t chunk = input[1] == 0 ? input.size() : tag_of(input.substr(1));

  zookeeper::testing::FakeClock clock;
  zookeeper::testing::FakeService service;
  zookeeper::testing::FakeServerInfo info;
  zookeeper::FrontEnd front_end(service, info, clock, {.max_frame_bytes = 5000});
  const auto open_session = [&service] {
    service.sessions.back()->client->on_connected({.id = 1, .timeout_ms = 4000, .password = std::string(16, 'p')});
  };
  {
    FakeClient client(front_end, clock);
    client.reads = (mode & 4U) == 0;
    if ((mode & 1U) != 0) {
      client.send_frame(FakeClient::connect_request());
      open_session();
      service.sessions.back()->max_pending = 10;
    }
    std::string bytes;
    while ((mode & 8U) != 0 && !rest.empty()) {
      const std::size_t length = std::min<std::size_t>(static_cast<unsigned char>(rest.front()), rest.size());
      bytes += FakeClient::framed(rest.substr(0, length));
      rest.remove_prefix(std::max<std::size_t>(length, 1));
    }
    bytes += rest;
    for (std::size_t at = 0; at < bytes.size() && client.is_open; at += chunk) {
      client.send(std::string_view(bytes).substr(at, chunk));
      if ((mode & 2U) != 0 && !service.sessions.empty()) {
        auto& session = *service.sessions.back();
        while (!session.requests.empty() && session.client != nullptr) {
          session.respond("answer");
        }
      }
      client.flush();
    }
    QUORATE_ASSERT(client.unread.size() < 5'000'000, "unsent answers have a limit", client.unread.size());
    (void)client.connection->check_timeouts(clock.time + std::chrono::seconds(20));
  }
  QUORATE_ASSERT(service.sessions.empty() || service.sessions.back()->client == nullptr,
                 "the service knows of the end");
  FakeClient other(front_end, clock);
  other.send_frame(FakeClient::connect_request());
  open_session();
  other.flush();
  QUORATE_ASSERT(other.next_frame().size() == 37, "another client is served");
}

Seeds seeds() {
  const auto whole = [](unsigned mode, ByteView bytes) { return tagged(mode, tagged(0, bytes)); };
  const auto request = [](std::int32_t operation) {
    zookeeper::tree::JuteWriter out;
    out.int32(/*xid=*/1);
    out.int32(operation);
    out.int32(0);
    out.string("digest");
    out.string("user:password");
    return FakeClient::framed(out.view());
  };
  return {whole(0, FakeClient::framed(FakeClient::connect_request())), whole(0, "stat"),
          whole(3, request(/*getData=*/4) + request(/*ping=*/11) + request(/*auth=*/100) + request(/*sasl=*/102))};
}

const Target kTarget("zookeeper_port", seeds, run);

}  // namespace quorate::fuzz::zookeeper_port
