#include "server/replication/applying/change_history.h"

#include <algorithm>

namespace quorate {
namespace {

constexpr uint64_t kMarksApartUsMin = 10'000'000;

void DropOldRows(const HistoryStep& step, uint64_t age_us, internal::v1::ChangeHistory* history,
                 ApplyBatch* batch) {
  const uint64_t keep_us = step.keep_ms * 1000;
  auto& marks = *history->mutable_marks();
  if (marks.empty() ||
      age_us - marks.rbegin()->age_us() >= std::max(keep_us / kMarksInKeepTime, kMarksApartUsMin)) {
    internal::v1::ChangeHistory::Mark* const mark = marks.Add();
    mark->set_stamp(step.before.stamp);
    mark->set_age_us(step.before.age_us);
  }
  int old = 0;
  while (old < marks.size() && age_us - marks[old].age_us() >= keep_us) {
    ++old;
  }
  if (old == 0) {
    return;
  }
  // The last of them stays: it says when the next one is due.
  marks.DeleteSubrange(0, old - 1);
  if (marks[0].stamp() > history->after_stamp()) {
    history->set_after_stamp(marks[0].stamp());
    batch->DeleteChanges(step.replica, history->after_stamp());
  }
}

}  // namespace

void SkipStop(uint64_t counted_us, HistoryPoint* before, internal::v1::ReplicaMeta* meta) {
  if (meta->age_us() <= counted_us || !meta->has_history()) {
    return;
  }
  const uint64_t stop_us = meta->age_us() - counted_us;
  before->age_us += stop_us;
  for (internal::v1::ChangeHistory::Mark& mark : *meta->mutable_history()->mutable_marks()) {
    mark.set_age_us(mark.age_us() + stop_us);
  }
}

void KeepChanges(const HistoryStep& step, internal::v1::ReplicaMeta* meta, ApplyBatch* batch) {
  if (step.keep_ms == 0) {
    if (meta->has_history()) {
      meta->clear_history();
      batch->DeleteChanges(step.replica, step.before.stamp);
    }
    return;
  }
  if (!meta->has_history()) {
    meta->mutable_history()->set_after_stamp(step.before.stamp);
  }
  if (step.row != nullptr) {
    batch->PutChanges(step.replica, *step.row);
  }
  DropOldRows(step, meta->age_us(), meta->mutable_history(), batch);
}

}  // namespace quorate
