#include "products.h"

#include "etcd/hosting/product.h"
#include "page/command.h"
#include "ranges/hosting/product.h"
#include "register/hosting/product.h"
#include "server/serve.h"
#include "zookeeper/hosting/product.h"

namespace quorate {

int serve_command(std::span<const std::string> arguments, std::string_view data_suffix) {
  const auto etcd = server::make_etcd_product(make_operator_page);
  const auto zookeeper = server::make_zookeeper_product();
  const auto ranges = server::make_ranges_products();
  const auto write_once = server::make_register_product();
  return server::serve_main(
      {.products = {etcd.get(), zookeeper.get(), ranges.raw.get(), ranges.transactional.get(), write_once.get()},
       .variable_prefix = "ETCD_",
       .data_suffix = data_suffix,
       .help_head = "quorate serve: one member of a cluster, with the APIs of etcd and ZooKeeper\n\n"
                    "Without flags: a cluster of one on localhost:2379, data in default.quorate/.\n"
                    "Flags, ETCD_* variables and the YAML file (--config-file) are etcd's.\n\n",
       .help_foot = "\nIn place of a ZooKeeper server: quorate serve --zookeeper-config=zoo.cfg\n"
                    "Three nodes on this machine, ready to try: quorate dev\n"},
      arguments);
}

}  // namespace quorate
