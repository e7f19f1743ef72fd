#pragma once
// The raw and the transactional key space as products of the server. They run beside etcd's API, and are enabled by
// --tikv-raw-listen and --tikv-txn-listen.

#include <memory>

#include "server/product.h"

namespace quorate::ranges {

/// The raw product registers the flags of both key spaces, so a program must add both products, in this order.
struct RangesProducts {
  std::unique_ptr<server::Product> raw;
  std::unique_ptr<server::Product> transactional;
};

[[nodiscard]] RangesProducts make_ranges_products();

}  // namespace quorate::ranges
