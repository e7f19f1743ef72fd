#pragma once
// Divides the memory of a node's clients, across all ports. When it is short, clients first wait, then get refusals,
// and only then lose their connections (docs/internals/design/overload.md#client-memory).
//
// Invariants:
//   1. Waiting cannot deadlock. A large request is reserved whole before it is read, so it needs no further memory.
//      Responses have a share that requests cannot take, and they drain without needing anything.
//   2. The waiters of an account are resumed in order, and never from inside a call of their owner. If they name their
//      hosts, the hosts take turns.
//   3. A connection is closed only if it is too slow while memory is short, if refusals have not stopped a flood,
//      or if its host keeps the most of the small hosts, and these have used up their room.
//   4. The shares and their overdrafts fit into what `kept` leaves. share_bytes() has the sum, and its exceptions.
// Pure; a server uses it as rpc::ClientMemory. On the loop. Client threads may call the methods that say so.

#include <array>
#include <atomic>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <list>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "base/callback.h"
#include "env/clock.h"
#include "env/loop.h"
#include "env/timer.h"

namespace quorate::admission {

/// A request or response of at most this size never waits for memory. So probes, pings and renewals always pass.
inline constexpr std::size_t kSmallMessageBytes = 4U << 10;
/// A connection may always buffer this much: a few calls with small messages.
inline constexpr std::size_t kGuaranteedBytes = 4 * kSmallMessageBytes;
inline constexpr std::string_view kNoMemoryForRequest =
    "quorate: the requests in progress need more than --max-client-memory-bytes; send fewer at once, or raise it";

class MemoryAccounts {
 public:
  enum class Account : std::uint8_t {
    kept,       ///< cannot wait, but can be refused: connections, watchers, and requests that have already arrived
    reserved,   ///< admitted work that needs no further reservation, such as a large request until its response
    responses,  ///< responses that only wait for their clients to read them
    /// Writes that are at a service, which would refuse more of them. Their connections count these bytes too, so this
    /// account is no part of the total.
    writes,
  };

  /// Counts bytes in an account while it exists.
  class Charge {
   public:
    Charge() = default;
    /// If `memory` is null, nothing is counted.
    Charge(MemoryAccounts* memory, Account account) : memory_(memory), account_(account) {}
    /// Counts in the account `kept`, and for the host of the connection `remote`.
    Charge(MemoryAccounts* memory, std::string_view remote);
    Charge(Charge&& other) noexcept
        : memory_(other.memory_),
          account_(other.account_),
          host_(other.host_),
          bytes_(std::exchange(other.bytes_, 0)) {}
    Charge& operator=(Charge other) noexcept {
      std::swap(memory_, other.memory_);
      std::swap(account_, other.account_);
      std::swap(host_, other.host_);
      std::swap(bytes_, other.bytes_);
      return *this;
    }
    ~Charge() { set(0); }

    void set(std::size_t bytes) {
      if (memory_ != nullptr && bytes != bytes_) {
        memory_->change(*this, bytes);
      }
      bytes_ = bytes;
    }
    [[nodiscard]] std::size_t bytes() const { return bytes_; }

   private:
    friend class MemoryAccounts;
    MemoryAccounts* memory_ = nullptr;
    Account account_ = Account::kept;
    std::optional<std::uint16_t> host_;  ///< an index of kept_by_host_
    std::size_t bytes_ = 0;
  };

  /// Counts what a handler keeps for a connection, such as watchers. Closing the connection must free it.
  class HandlerCharge {
   public:
    /// If `memory` is null, nothing is counted. `remote` names the connection, and must outlive the charge.
    HandlerCharge(MemoryAccounts* memory, std::string_view remote);
    ~HandlerCharge();
    HandlerCharge(const HandlerCharge&) = delete;
    HandlerCharge& operator=(const HandlerCharge&) = delete;

    void set(std::size_t bytes) { charge_.set(bytes); }
    [[nodiscard]] std::size_t bytes() const { return charge_.bytes(); }

   private:
    friend class MemoryAccounts;
    Charge charge_;
    const std::string_view remote_;
    std::list<const HandlerCharge*>::iterator place_;
  };

  /// A place in the queue for any account but `kept`.
  class Waiter {
   public:
    /// If `memory` is null, there is always room. `on_room` may destroy the waiter. `host` must outlive it.
    Waiter(MemoryAccounts* memory, Account account, Callback<> on_room, std::string_view host = {})
        : memory_(memory), account_(account), on_room_(on_room), host_(host) {}
    ~Waiter() { cancel(); }
    Waiter(const Waiter&) = delete;
    Waiter& operator=(const Waiter&) = delete;

    /// True if the caller may add one request or response, of any size, to the account now. Otherwise `on_room` is
    /// called later. During that call, this returns true as long as there is room.
    [[nodiscard]] bool has_room();
    [[nodiscard]] bool is_waiting() const { return is_waiting_; }
    void cancel();

   private:
    friend class MemoryAccounts;
    MemoryAccounts* const memory_;
    const Account account_;
    const Callback<> on_room_;
    const std::string_view host_;
    bool is_waiting_ = false;
    std::list<Waiter*>::iterator place_;
  };

  /// A connection, which is closed as a last resort.
  class Holder {
   public:
    explicit Holder(MemoryAccounts* memory);
    virtual ~Holder();
    Holder(const Holder&) = delete;
    Holder& operator=(const Holder&) = delete;

    [[nodiscard]] virtual std::string_view remote() const = 0;
    /// Without what handlers keep for it.
    [[nodiscard]] virtual std::size_t kept_bytes() const = 0;
    /// Includes the bytes that it shares with others.
    [[nodiscard]] virtual std::size_t response_bytes() const = 0;
    /// The bytes that its client holds below the minimum rate of progress; see ProgressMeter.
    [[nodiscard]] virtual std::size_t stalled_bytes() const = 0;
    /// Frees its memory by the end of the loop iteration. All sizes are 0 from now on.
    virtual void cut_off() = 0;

   private:
    friend class MemoryAccounts;
    MemoryAccounts* const memory_;
    std::list<Holder*>::iterator place_;
    bool reads_pages_ = false;  ///< see has_room_for_page()
  };
  /// Called with the address of a closed connection and the bytes that it held.
  using Report = std::function<void(std::string_view remote, std::size_t bytes)>;

  MemoryAccounts(std::size_t limit_bytes, env::Loop& loop, const env::Clock& clock, Report report);
  virtual ~MemoryAccounts() = default;
  MemoryAccounts(const MemoryAccounts&) = delete;
  MemoryAccounts& operator=(const MemoryAccounts&) = delete;

  void set_limit_bytes(std::size_t limit_bytes);
  /// Sets the share of the account `writes`, which has no limit before.
  void set_max_write_bytes(std::size_t bytes) { max_write_bytes_ = bytes; }
  /// True if a new waiter of the account would not have to wait.
  [[nodiscard]] bool has_room(Account account) const { return balance(account).waiters.empty() && !is_short(account); }
  /// The bytes that have passed the account's waiters, since these began to wait or a connection was closed for them.
  [[nodiscard]] std::size_t overtaken_bytes(Account account) const {
    return balance(account).waiters.empty() ? 0 : balance(account).overtaken_bytes;
  }
  void on_overtaken(Account account, std::size_t bytes) { balance(account).overtaken_bytes += bytes; }
  /// True if the holder `connection` may get another HTTP page. Anybody may ask for pages, so the unread ones of an
  /// address get only a part of what is free, and delay no other response. Takes time for each holder.
  [[nodiscard]] bool has_room_for_page(std::string_view connection);
  /// Acts on the current totals, and may cut off any holder. Call it after a connection has read or written.
  void update();
  /// The waiters that clients can block: those of `reserved` and `responses`.
  [[nodiscard]] std::size_t waiter_count() const;
  [[nodiscard]] std::uint64_t cut_off_count() const { return cut_off_count_; }

  // ---- also for client threads
  /// True if a client that keeps `own_bytes` may add something that lasts, such as a watcher. A client that has little
  /// is still admitted when one that has much is refused. If it names its host, and that is modest, it is admitted even
  /// without room: a larger host then gives way.
  [[nodiscard]] bool may_keep(std::size_t own_bytes, std::string_view host = {}) const;
  /// The same for a connection that buffers `own_bytes` of requests. These may take more than lasting things.
  [[nodiscard]] bool may_buffer(std::size_t own_bytes, std::string_view host = {}) const;
  /// True if the account has used up its share.
  [[nodiscard]] bool is_short(Account account) const { return bytes(account) >= share_bytes(account); }
  /// The size at which the account's users wait. For `kept`, the size at which only modest hosts may keep more.
  [[nodiscard]] std::size_t share_bytes(Account account) const;
  /// The share and the overdraft (MemoryWaiter) together. Not for `kept`.
  [[nodiscard]] std::size_t ceiling_bytes(Account account) const;
  [[nodiscard]] std::size_t bytes(Account account) const;
  [[nodiscard]] std::size_t bytes() const;
  [[nodiscard]] std::size_t limit_bytes() const { return limit_bytes_.load(std::memory_order_relaxed); }

 private:
  struct Balance {
    std::atomic<std::size_t> bytes = 0;  ///< only the loop writes it
    std::list<Waiter*> waiters;
    std::size_t overtaken_bytes = 0;
    bool is_resuming = false;  ///< true during a waiter's callback
    std::string last_host;     ///< of the last waiter that got room
  };

  [[nodiscard]] Balance& balance(Account account) { return balances_[static_cast<std::size_t>(account)]; }
  [[nodiscard]] const Balance& balance(Account account) const { return balances_[static_cast<std::size_t>(account)]; }
  /// The bytes of responses that no Charge counts, because several connections share them.
  [[nodiscard]] virtual std::size_t shared_bytes() const { return 0; }
  /// The limit under which the current total was admitted. A limit that falls does not turn that into a flood.
  [[nodiscard]] std::size_t admitting_limit_bytes() const;
  /// The part of the account `kept` that is requests which will soon be served. It may be ahead of the account.
  [[nodiscard]] virtual std::size_t request_bytes() const { return 0; }
  [[nodiscard]] bool is_below_threshold(std::size_t own_bytes, std::size_t free_bytes) const;
  [[nodiscard]] bool is_modest(std::size_t own_bytes, std::string_view host) const;
  [[nodiscard]] std::uint16_t counter_of(std::string_view host) const;
  void change(const Charge& charge, std::size_t new_bytes);
  [[nodiscard]] bool can_resume(Account account) const;
  void schedule_waiters();
  /// Moves the waiters of the host that had the last turn to the end.
  static void rotate_hosts(Balance& balance);
  void resume_waiters(std::uint64_t);
  void schedule_stall_check();
  void close_stalled(std::uint64_t);
  /// Closes the largest connections if waiting and refusing have not bounded the total.
  void stop_flood();
  /// Closes the largest holders by `size` until they add up to `wanted_bytes`, but none of at most `exempt_bytes`.
  void close_largest(std::size_t (Holder::*size)() const, std::size_t wanted_bytes, std::size_t exempt_bytes);
  /// Closes the largest connections of the hosts that have taken `kept` beyond `limit`.
  void push_out(std::size_t limit);
  void close(Holder& holder, std::size_t held_bytes);

  std::atomic<std::size_t> limit_bytes_;
  const env::Clock& clock_;
  const Report report_;
  std::size_t max_write_bytes_ = SIZE_MAX;
  std::array<Balance, 4> balances_;
  std::list<Holder*> holders_;
  std::list<const HandlerCharge*> handler_charges_;
  /// The account `kept` by host. A few hosts share a counter by chance. Only the loop writes them.
  std::array<std::atomic<std::size_t>, 1024> kept_by_host_{};
  env::Timer resume_timer_;
  env::Timer stall_timer_;
  /// Closed connections free their shared bytes only later. More are closed only if the total grows to this.
  std::size_t next_flood_bytes_ = 0;
  std::atomic<std::size_t> admitting_limit_bytes_ = 0;
  std::uint64_t cut_off_count_ = 0;
};

}  // namespace quorate::admission
