// A pure function that answers Admin.GetBalance.
#ifndef SERVER_ADMIN_BALANCE_STATUS_H_
#define SERVER_ADMIN_BALANCE_STATUS_H_

#include "internal/v1/cluster_state.pb.h"
#include "kv/v1/admin.pb.h"
#include "server/cluster/planning/node_conditions.h"

namespace quorate {

// `observed` may be a moment older than `state`.
[[nodiscard]] kv::v1::GetBalanceResponse BalanceStatusOf(const internal::v1::ClusterState& state,
                                                         NodeObservations observed);

}  // namespace quorate

#endif  // SERVER_ADMIN_BALANCE_STATUS_H_
