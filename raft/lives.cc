// Power-loss recovery for groups that do not fsync their entries. lives.h defines the terms.
//
// A returning replica may have lost entries that it acknowledged. It still has its term, its vote
// and a prefix of its log (Ready::must_sync). Until it is cured, it neither votes nor campaigns,
// and its leader discards its acknowledgements. It is cured by an entry c that the leader proposed
// in its own term after learning of the new life, and committed without counting returning
// replicas. Once the replica has c, it has every committed entry that it ever acknowledged.
//
// Why that is enough. Raft is safe because a later leader's majority and the majority that holds a
// committed entry e share a voter w, and w votes only for logs that contain e (Raft paper, section
// 5.4.3). So it suffices that a replica which acknowledged e in term T, or counted its own copy as
// T's leader, has e when it votes in a later term. A voter that has lost e is returning and does
// not vote. Its term is fsynced, so a leader that cured it had term T or later:
//   - If later, then by induction over terms that leader had e when it was elected, so e precedes
//     c.
//   - If T, then that leader had e before w acknowledged it, so before w lost power, so before it
//     learned of w's new life and proposed c. An entry proposed any earlier might precede e.
// By log matching, a replica with c has e, or a snapshot of both. HardState::cured is written after
// them, with fsync.
//
// So a group needs only a majority of intact voters, and those never wait for a returning one. A
// returning majority elects nobody, rather than a leader that lacks entries. The size of a majority
// is still computed from all voters, in both halves of a joint configuration.
//
// Which messages count:
//   - Late votes and acknowledgements from an earlier life were true when sent, which is all that
//     the argument needs. A leader that knows of the later life still ignores them, because its
//     match index would be wrong and the follower would never catch up.
//   - A returning replica's heartbeat responses count (check-quorum, ReadIndex, lease). They say
//     that it has not voted in a later term, which depends only on the hard state.
//   - Its acknowledgements of entries do not count, and c must commit without them. The argument
//     needs neither rule. They keep it out of all decisions until a majority of others has all that
//     it must recover, and keep acknowledged writes on a majority that can elect a leader. Because
//     c is committed, its index alone identifies it. So a late or duplicate cure is harmless, and a
//     snapshot cures as the log does.
//   - A leader of term T that lost power never leads T again, because its own vote is fsynced. So
//     entries that it sent in T and then lost are never contradicted in T.
#include "raft/lives.h"

namespace quorate::raft {

void TakeCure(const Cure& cure, LogIndex commit, HardState* held) {
  if (cure.life != held->life || !IsReturning(*held) || cure.index.IsZero()) {
    return;
  }
  if (commit >= cure.index) {
    held->cured = held->life;
  }
}

LifeChange UpdateLife(const Message& message, LogIndex next, Progress* follower) {
  const bool whole = message.cured >= message.life;
  if (message.life == follower->life()) {
    if (whole) {
      follower->Cured();
    }
    return LifeChange::kNone;
  }
  if (message.life < follower->life()) {
    return LifeChange::kStale;
  }
  follower->BeginLife(message.life, whole ? LogIndex() : next);
  return whole ? LifeChange::kCured : LifeChange::kReturning;
}

Cure CureFor(const Progress& follower, LogIndex commit) {
  if (!follower.returning() || commit < follower.cure_index()) {
    return {};
  }
  return {.life = follower.life(), .index = follower.cure_index()};
}

}  // namespace quorate::raft
