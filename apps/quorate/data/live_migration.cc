#include "data/live_migration.h"

#include <chrono>
#include <cstdio>

#include "data/member_flags.h"
#include "env/posix/tcp_transport.h"
#include "etcd/files/restore.h"
#include "server/command_line/output.h"
#include "server/members/new_member.h"
#include "zookeeper/config/config.h"
#include "zookeeper/config/consensus_protocol.h"
#include "zookeeper/files/import.h"
#include "zookeeper/migration/migrator.h"

namespace quorate {
namespace {

struct LiveMigration {
  std::vector<std::string> servers;  ///< the client addresses of the old ensemble, as "HOST:PORT"
  std::string listen;                ///< the address of the relay for clients; empty: no relay
  server::ServerOptions server;      ///< only its member options are used
  zookeeper::ZookeeperSettings zookeeper;
};

void say(const std::string& text) {
  print_format(stdout, "%s\n", text.c_str());
  std::fflush(stdout);  // show progress at once, even if stdout is a pipe or a file
}

/// Replicates the old ensemble's tree. Returns after the cutover, once the new member's data directory exists.
Status follow_ensemble(const LiveMigration& move) {
  const server::MemberOptions& member = move.server.member;
  const zookeeper::ImportTarget target{member, move.zookeeper.consensus, etcd::write_empty_store};
  QUORATE_TRY(zookeeper::make_zookeeper_directories(move.zookeeper));
  const Result<server::MemberPlan> plan = server::plan_member(member);
  QUORATE_TRY(plan);
  QUORATE_TRY(server::try_directories(*plan));  // fail now rather than during the cutover
  const Result<std::unique_ptr<posix::EventLoop>> loop = posix::EventLoop::make();
  QUORATE_TRY(loop);
  posix::TcpTransport transport(**loop);
  zookeeper::migration::Migrator follower(**loop, transport,
                                          {.servers = move.servers,
                                           .listen = move.listen,
                                           .name = member.name,
                                           .members = member.initial_cluster.size(),
                                           .say = &say});
  const Result<zookeeper::migration::CutoverResult> taken = follower.run();
  QUORATE_TRY(taken);
  const Result<zookeeper::ImportedMember> imported = zookeeper::import_zookeeper(target, *taken->state);
  if (!imported) {
    return fail(imported.error().code,
                imported.error().text + ". Do not start this member. The old servers still have all data");
  }
  const auto paused = std::chrono::duration_cast<std::chrono::milliseconds>((*loop)->now() - taken->stopped);
  print_format(stdout,
               "migrated %zu nodes and %zu sessions, up to zxid 0x%llx; digest 0x%llx\n"
               "imported into '%s', %lld ms after clients were paused\n",
               taken->state->tree.nodes().size(), taken->state->sessions.size(),
               static_cast<unsigned long long>(taken->state->zxid),
               static_cast<unsigned long long>(zookeeper::files::digest_of(taken->state->tree)),
               member.data_dir.c_str(), static_cast<long long>(paused.count()));
  fence_zookeeper_and_report(move.zookeeper, member);
  return {};
}

Status take_over_ensemble(const LiveMigration& move) {
  const Result<std::string> done = zookeeper::migration::take_over(move.servers);
  QUORATE_TRY(done);
  say(*done);
  return {};
}

Status complete_migration(LiveMigration& move) {
  QUORATE_TRY(zookeeper::choose_zookeeper_protocol(move.zookeeper.consensus, {}));
  return complete_member(move.server.member);
}

}  // namespace

CommandAction add_zookeeper_migration(CLI::App& migrate) {
  const auto move = std::make_shared<LiveMigration>();
  CLI::App& command = *migrate.add_subcommand("zookeeper", "replicate a running ensemble, and take over its clients");
  command.require_subcommand(1)->fallthrough();
  command.add_option("--from", move->servers, "client addresses of all servers of the ensemble")
      ->type_name("HOST:PORT,...")
      ->delimiter(',')
      ->required();
  command.add_option("--relay", move->listen, "accept clients here, and forward their requests to the ensemble")
      ->type_name("HOST:PORT");
  add_zookeeper_flags(command, move->server, move->zookeeper);
  add_member_flags(command, move->server.member);
  const CLI::App* start =
      command.add_subcommand("start", "replicate until the cutover, then create this member's data directory");
  command.add_subcommand("cutover", "tell all replicating members to cut over now; needs only --from");
  return [move, start] {
    if (start->parsed()) {
      if (const Status valid = complete_migration(*move); !valid) {
        return print_error("quorate migrate", valid.error().text, 2);
      }
    }
    const Status done = start->parsed() ? follow_ensemble(*move) : take_over_ensemble(*move);
    return done ? 0 : print_error("quorate migrate", done.error().text, 1);
  };
}

}  // namespace quorate
