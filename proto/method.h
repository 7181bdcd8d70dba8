// The row type of the method table (key_value_methods.h and admin_methods.h). Transports,
// authorization, forwarding, admission control and metrics take all they know of a method from it.
#ifndef PROTO_METHOD_H_
#define PROTO_METHOD_H_

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <string_view>
#include <tuple>
#include <type_traits>
#include <utility>
#include <variant>

#include "common/callback.h"

namespace quorate {

// What a caller needs while authentication is on. Methods from kWrite on change something.
enum class Permission : uint8_t {
  kNodeStatus,     // any user; served before the node has joined a cluster too
  kNodeSettings,   // admin on *; likewise
  kAnyUser,        // for calls that show no key or value
  kRead,           // read on the request's keyspace
  kWrite,          // write on that keyspace
  kStore,          // as kWrite, and the keyspace must be below its storage quota
  kKeyspaceAdmin,  // admin on that keyspace
  kClusterAdmin,   // admin on *
  kBootstrap,      // admin on *; served before the node has joined a cluster too
  // These need admin on *, checked again against the state on which the change is planned.
  kChangeRules,
  // This one is enforced while authentication is off too. Otherwise anybody could leave a user
  // behind before it is turned on, or lock the others out.
  kChangeUsers,
};

// Which node serves a method. Those from kAnyNode on are admin methods.
enum class ServedAt : uint8_t {
  kPartition,      // a replica of the key's partition; other nodes forward the request
  kAllPartitions,  // any node, which collects the answer from the partitions
  kAnyNode,
  kMetaLeader,
  kNamedNode,  // the node that the caller names; the request is sent once
};

inline constexpr std::chrono::seconds kBulkAttemptMax{60};

template <class Request>
struct MethodOptions {
  // Returns the permission for one request, where some need less than the row's.
  Permission (*permission_for)(const Request&) = nullptr;
  // For callers that set no deadline. Zero means 5 s, or 30 s for admin methods.
  std::chrono::seconds timeout{0};
  // Whether a client may retry after an unknown outcome.
  bool repeatable = true;
  // The call only starts background work early, so a client reports every failure as not done.
  bool only_schedules = false;
  // The call belongs to a backup or restore. It is admitted like a scan, and a client waits for as
  // long as kBulkAttemptMax while the node is alive.
  bool bulk = false;
};

// One row. Its constructor has no default permission, so a method without one does not compile.
template <class Request, class Response>
struct Method : MethodOptions<Request> {
  using RequestType = Request;
  using ResponseType = Response;

  constexpr Method(std::string_view rpc_name, Permission needed, ServedAt place,
                   MethodOptions<Request> options = {})
      : MethodOptions<Request>(options), name(rpc_name), permission(needed), served_at(place) {}

  [[nodiscard]] constexpr bool writes() const { return permission >= Permission::kWrite; }
  [[nodiscard]] constexpr bool is_admin() const { return served_at >= ServedAt::kAnyNode; }
  [[nodiscard]] Permission PermissionFor(const Request& request) const {
    return this->permission_for == nullptr ? permission : this->permission_for(request);
  }

  std::string_view name;
  Permission permission;
  ServedAt served_at;
};

// Returns the position of the request's row, or the number of rows if it has none.
template <class Request, class... Rows>
constexpr size_t RowOf(const std::tuple<Rows...>& /*table*/) {
  size_t row = 0;
  return ((std::is_same_v<Request, typename Rows::RequestType> || (++row, false)) || ...)
             ? row
             : sizeof...(Rows);
}

template <class Request, class Table>
constexpr bool HasRow(const Table& table) {
  return RowOf<Request>(table) < std::tuple_size_v<Table>;
}

// Each table specializes this for its requests, as `kRow`.
template <class Request>
struct MethodLookup;

template <class Request>
inline constexpr const auto& kMethodOf = MethodLookup<Request>::kRow;

template <class Request>
using ResponseOf =
    typename std::remove_cvref_t<decltype(MethodLookup<Request>::kRow)>::ResponseType;

// One call on its way through a layer. Both references are valid until that layer returns; the
// layer moves `done` away.
template <class Request>
struct Rpc {
  const Request& request;
  Callback<ResponseOf<Request>>& done;
};

// Only for decltype: the type that holds a call of any method in the table.
template <class... Rows>
std::variant<Rpc<typename Rows::RequestType>...> AnyRpcOf(const std::tuple<Rows...>& table);

// Calls `handle(request, done)` with the types of the call's method.
template <class Handle, class... Rpcs>
void VisitRpc(const std::variant<Rpcs...>& rpc, Handle handle) {
  std::visit([&handle](const auto& each) { handle(each.request, std::move(each.done)); }, rpc);
}

}  // namespace quorate

#endif  // PROTO_METHOD_H_
