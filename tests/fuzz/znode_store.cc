// Applies arbitrary client requests to the ZooKeeper tree. Every server applies them, so one failed assertion would
// stop the whole cluster. After a restart the tree must have the same state.
//
// Input: requests, each prefixed by an operation byte. The highest bit selects ClickHouse's operations (500 and up).

#include "target.h"
#include "zookeeper/tree/store_world_for_test.h"

namespace quorate::fuzz::znode_store {

using zookeeper::tree::Operation;

void run(ByteView input) {
  zookeeper::tree::test::World world;
  world.work_units = 1 + input.size() % 16;
  zookeeper::tree::test::Client client = world.connect();
  for (const Buffer& part : split(input)) {
    const auto tag = static_cast<std::int32_t>(tag_of(part.view()));
    const std::int32_t number = tag < 128 ? tag : tag - 128 + 500;
    const ByteView body = part.view().substr(1);
    if (zookeeper::tree::is_read(number)) {
      (void)execute_read(world.store->tree(), static_cast<Operation>(number), body,
                         zookeeper::tree::Caller(client.identities), client.session);
    } else {
      world.write(client, static_cast<Operation>(number), body, /*decided=*/3);  // with TTL nodes and quotas
    }
  }
  world.end(client);
  const std::uint64_t before = world.hash();
  world.save(LogIndex(input.size() % (world.log.size() + 1)));
  world.restart();
  QUORATE_ASSERT(world.hash() == before, "a restart changes nothing");
}

Seeds seeds() {
  using namespace zookeeper::tree::test;  // NOLINT(google-build-using-namespace)
  const auto of = [](Operation operation, const std::string& body) {
    return tagged(static_cast<unsigned>(operation), body);
  };
  const std::string multi = multi_body({{Operation::create, create_body({"/a/m"})},
                                        {Operation::check, check_body("/a", 1)},
                                        {Operation::erase, erase_body("/a/m")}});
  const std::string parent = of(Operation::create, create_body({"/a"}));
  return {join({parent, of(Operation::set_data, set_data_body("/a", "data")), of(Operation::multi, multi),
                of(Operation::create, create_body({"/a/e", "", zookeeper::tree::CreateMode::ephemeral_sequential})),
                of(Operation::get_children, read_body("/a")), of(Operation::set_acl, set_acl_body("/a", kOpen))}),
          join({parent, of(Operation::create, create_body({"/zookeeper/quota/a"})),
                of(Operation::create, create_body({"/zookeeper/quota/a/zookeeper_limits", "count=1,bytes=9"})),
                of(Operation::create, create_body({"/zookeeper/quota/a/zookeeper_stats"})),
                of(Operation::create, create_body({"/a/b"})), of(Operation::erase, erase_body("/a/b"))})};
}

const Target kTarget("znode_store", seeds, run);

}  // namespace quorate::fuzz::znode_store
