// To move a group of one, its sole voter A appends a joint configuration J, under which A and the
// new voters decide together. Once J is committed, A appends the entry L that leaves J, after which
// the new voters decide alone. If they fail before that, the group is stuck forever, although A has
// all the data.
//
// So A may withdraw J as long as its log does not have L. It enters the next term, leads at once,
// and appends a configuration F of itself alone, which its own disk commits. No entry is removed,
// and A has everything acknowledged under J, because J commits nothing without A.
//
// This is safe because no other replica has led since J, and none can be elected:
//   - A was the sole voter, so A appended J, as the leader of J's term. That is still A's term. A
//     later leader would have needed A's vote, under J or the configuration before it, and A would
//     have entered that leader's term.
//   - Only L lets the others do without A's vote, and only A can have appended L. But A may send L
//     before its own disk has it, so after a crash its log proves nothing. A may therefore withdraw
//     only if it has not restarted since it led.
//   - Any later candidate under J needs A's vote, and A's log ends in a later term than any other.
//   - The new term, A's own vote and F are one write, and no message of a term is sent before the
//     term is durable. A crash before that write changes nothing, and one after it leaves F.
//
// J's term must be the current one. If A had been elected again under J, another replica could have
// led in between and sent L to some new voters, while the rest elected A.
//
// Once L is in A's log, A cannot withdraw, because the others may continue under L at any time.
//
// Nor can A withdraw after entering any later term, even through its own failed campaign, when a
// new voter granted a pre-vote and then failed. If only A voted in that term, this is stricter than
// safety requires. The group then waits for the new voters, or needs manual recovery.
#include "raft/withdrawal.h"

#include <vector>

namespace quorate::raft {

bool MayWithdraw(ReplicaId self, const PendingChange& change) {
  return change.configuration.outgoing == std::vector<ReplicaId>{self} && change.has_led &&
         change.appended_in == change.term;
}

}  // namespace quorate::raft
