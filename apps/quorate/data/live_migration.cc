#include "data/live_migration.h"

#include <chrono>
#include <cstdio>
#include <iostream>

#include "env/posix/tcp_transport.h"
#include "server/data/new_member.h"
#include "zookeeper/files/import.h"
#include "zookeeper/migration/migrator.h"

namespace quorate {
namespace {

int refuse_move(const Error& error) {
  std::cerr << "quorate import: " << error.text << '\n';
  return 1;
}

void say(const std::string& text) {
  std::printf("%s\n", text.c_str());
  std::fflush(stdout);  // show progress at once, even if stdout is a pipe or a file
}

}  // namespace

int follow_ensemble(const LiveMigration& move, const zookeeper::ImportTarget& target) {
  const server::MemberOptions& member = target.member;
  const Result<server::MemberPlan> plan = server::plan_member(member);
  if (const Status usable = plan ? server::try_directories(*plan) : std::unexpected(plan.error()); !usable) {
    return refuse_move(usable.error());  // fail now rather than during the cutover
  }
  const Result<std::unique_ptr<posix::EventLoop>> loop = posix::EventLoop::make();
  if (!loop) {
    return refuse_move(loop.error());
  }
  posix::TcpTransport transport(**loop);
  zookeeper::migration::Migrator follower(**loop, transport,
                                          {.servers = move.servers,
                                           .listen = move.listen,
                                           .name = member.name,
                                           .members = member.initial_cluster.size(),
                                           .say = &say});
  const Result<zookeeper::migration::CutoverResult> taken = follower.run();
  if (!taken) {
    return refuse_move(taken.error());
  }
  const Result<zookeeper::ImportedMember> imported = zookeeper::import_zookeeper(target, *taken->state);
  if (!imported) {
    return refuse_move({imported.error().code,
                        imported.error().text + ". Do not start this member. The old servers still have all data"});
  }
  const auto paused = std::chrono::duration_cast<std::chrono::milliseconds>((*loop)->now() - taken->stopped);
  std::printf(
      "migrated %zu nodes and %zu sessions, up to zxid 0x%llx; digest 0x%llx\n"
      "imported into '%s', %lld ms after clients were paused\n",
      taken->state->tree.nodes().size(), taken->state->sessions.size(),
      static_cast<unsigned long long>(taken->state->zxid),
      static_cast<unsigned long long>(zookeeper::files::digest_of(taken->state->tree)), member.data_dir.c_str(),
      static_cast<long long>(paused.count()));
  return 0;
}

int take_over_ensemble(const LiveMigration& move) {
  const Result<std::string> done = zookeeper::migration::take_over(move.servers);
  if (!done) {
    return refuse_move(done.error());
  }
  say(*done);
  return 0;
}

}  // namespace quorate
