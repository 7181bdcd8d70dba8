#ifndef SERVER_ENTRY_ADMISSION_METRICS_H_
#define SERVER_ENTRY_ADMISSION_METRICS_H_

#include <memory>
#include <vector>

#include "server/entry/admission.h"
#include "server/runtime/metrics.h"

namespace quorate {

// Exports admission metrics until the handles are destroyed. `admission` must outlive them.
[[nodiscard]] std::vector<std::shared_ptr<void>> AddAdmissionMetrics(MetricsRegistry& registry,
                                                                     const Admission* admission);

}  // namespace quorate

#endif  // SERVER_ENTRY_ADMISSION_METRICS_H_
