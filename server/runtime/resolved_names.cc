#include "server/runtime/resolved_names.h"

#include <fmt/format.h>
#include <netdb.h>

#include <array>
#include <chrono>
#include <map>
#include <set>
#include <thread>
#include <utility>

#include "common/address.h"
#include "common/mutex.h"

namespace quorate {
namespace {

constexpr Duration kResolveEvery = std::chrono::seconds(1);
// Names beyond this limit are returned unresolved. Only --join and node addresses are looked up.
constexpr size_t kResolvedNamesMax = 1024;

std::vector<std::string> HostsBySystem(const std::string& host, int family) {
  addrinfo hints{};
  hints.ai_family = family;
  hints.ai_socktype = SOCK_STREAM;
  addrinfo* found = nullptr;
  if (getaddrinfo(host.c_str(), nullptr, &hints, &found) != 0) {
    return {};
  }
  std::vector<std::string> hosts;
  for (const addrinfo* each = found; each != nullptr; each = each->ai_next) {
    std::array<char, NI_MAXHOST> text{};
    if (getnameinfo(each->ai_addr, each->ai_addrlen, text.data(), text.size(), nullptr, 0,
                    NI_NUMERICHOST) == 0) {
      hosts.emplace_back(text.data());
    }
  }
  freeaddrinfo(found);
  return hosts;
}

std::vector<std::string> NodesOfName(const ResolvedNames::Lookup& lookup,
                                     const std::string& address) {
  const auto [host, port] = HostAndPortOf(address);
  std::vector<std::string> hosts = lookup(host, AF_INET);
  const bool is_ipv6 = hosts.empty();
  if (is_ipv6) {
    hosts = lookup(host, AF_INET6);
  }
  std::set<std::string> addresses;
  for (const std::string& each : hosts) {
    addresses.insert(is_ipv6 ? fmt::format("[{}]:{}", each, port)
                             : fmt::format("{}:{}", each, port));
  }
  return addresses.size() == 1 ? std::vector{address}
                               : std::vector(addresses.begin(), addresses.end());
}

}  // namespace

struct ResolvedNames::Shared {
  struct Name {
    std::optional<std::vector<std::string>> addresses{};
    MonotonicTime asked{};
    bool is_under_way = false;
  };

  Lookup lookup;
  Mutex mutex;
  std::map<std::string, Name> names ABSL_GUARDED_BY(mutex);
};

ResolvedNames::ResolvedNames(const Clock* clock, Lookup lookup)
    : clock_(clock), shared_(std::make_shared<Shared>()) {
  shared_->lookup = lookup ? std::move(lookup) : HostsBySystem;
}

std::optional<std::vector<std::string>> ResolvedNames::AddressesOf(const std::string& address) {
  const MonotonicTime now = clock_->Now();
  Shared& shared = *shared_;
  const MutexLock lock(&shared.mutex);
  if (IsNumericHost(HostAndPortOf(address).host) ||
      (shared.names.size() >= kResolvedNamesMax && !shared.names.contains(address))) {
    return std::vector{address};
  }
  Shared::Name& name = shared.names[address];
  if (!name.is_under_way && (!name.addresses || now - name.asked >= kResolveEvery)) {
    name.is_under_way = true;
    name.asked = now;
    std::thread([kept = shared_, address] {
      std::vector<std::string> addresses = NodesOfName(kept->lookup, address);
      Shared& own = *kept;
      const MutexLock locked(&own.mutex);
      if (!addresses.empty()) {  // a DNS failure keeps the previous addresses
        own.names[address].addresses = std::move(addresses);
      }
      own.names[address].is_under_way = false;
    }).detach();
  }
  return name.addresses;
}

}  // namespace quorate
