#pragma once
// Owns the objects that serve the open calls of one service. Adding and removing take constant time, but do not
// preserve the order.
//
// `Item` must have a field `list_index`, in which the list stores the item's index. Items do not move in memory.

#include <algorithm>
#include <memory>
#include <utility>
#include <vector>

#include "base/assert.h"

namespace quorate::etcd {

template <class Item>
class CallList {
 public:
  Item& add(std::unique_ptr<Item> item) {
    item->list_index = items_.size();
    return *items_.emplace_back(std::move(item));
  }
  /// Removes and returns `item`. The last item takes its position, so a loop that removes items must run backwards.
  std::unique_ptr<Item> remove(const Item& item) {
    const std::size_t list_index = item.list_index;
    QUORATE_ASSERT(list_index < items_.size() && items_[list_index].get() == &item, "a call ends once", list_index);
    std::swap(items_[list_index], items_.back());
    items_[list_index]->list_index = list_index;
    std::unique_ptr<Item> removed = std::move(items_.back());
    items_.pop_back();
    return removed;
  }
  /// The item whose `field` has this value, or null.
  template <class Field, class Value>
  [[nodiscard]] Item* find(Field field, const Value& value) const {
    const auto found = std::ranges::find_if(items_, [&](const auto& item) { return (*item).*field == value; });
    return found == items_.end() ? nullptr : found->get();
  }

  [[nodiscard]] std::size_t size() const { return items_.size(); }
  [[nodiscard]] bool empty() const { return items_.empty(); }
  [[nodiscard]] Item& operator[](std::size_t list_index) const { return *items_[list_index]; }
  [[nodiscard]] Item& back() const { return *items_.back(); }

 private:
  std::vector<std::unique_ptr<Item>> items_;
};

}  // namespace quorate::etcd
