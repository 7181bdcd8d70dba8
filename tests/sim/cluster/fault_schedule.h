// What goes wrong in a simulated run, and when: a value with a text form. To add a kind: a word in
// FaultKind, a row in the table of the .cc, what it does in fault_injection.cc, and when it comes
// in fault_draw.cc.
//
// NODE is a number from 1, or leader:P for whoever leads partition P of the clients' keyspace when
// the moment has come.
//
//   at 12.500s crash NODE power     power loss, unsynced data may go; worst: it goes; process:
//   dies;
//                                   holes: any blocks of it may go, which the node may refuse
//   at 12.500s crash-at-disk 2 17   power loss in the middle of its 17th disk change from then on
//   at 12.500s crash-at-send 2 17   the same when it sends its 17th message from then on
//   at 12.500s crash-joint 17       the same of whichever node leads a group through a joint
//                                   configuration in the 17th such event from then on
//   at 13.000s stop 2 power         hands over and stops cleanly; then its machine loses power
//   at 13.000s restart 2
//   at 13.000s restart-crash 2 17   power is lost in the 17th disk change of the start
//   at 13.000s upgrade              all processes die and start again, as today's release from
//                                   then on (the knob `older_release`); who is down stays down
//   at 14.000s isolate NODE         from all nodes, both ways; clients still reach it
//   at 14.000s strand NODE          the same, with every second client on its side alone
//   at 14.000s split 1,2            these nodes from all others
//   at 14.000s bridge 3             halves of the others do not see each other, node 3 sees all
//   at 14.000s ring 3,1,4,2,5       each sees its two neighbours only
//   at 14.000s chain 3,1,2          the same, and the ends do not see each other
//   at 14.000s cut 1 3              messages from 1 to 3 are lost; one way
//   at 15.000s uncut 1 3            heals that
//   at 15.000s heal                 heals all of these
//   at 16.000s pause NODE           stands still, time goes on
//   at 17.000s resume 1
//   at 16.000s stall-read NODE 7 900   stands still for 900 ms at its 7th look at the clock: in the
//                                   middle of a read under a lease, say
//   at 16.000s stall-sync NODE 7 900   the same in its 7th fsync
//   at 16.000s freeze NODE 2000     stands still for 2000 ms with both its clocks, which stay
//   behind at 18.000s link 0.100 50        loses this share of messages between nodes, delays up to
//   50 ms at 19.000s link 0 0             links as at the start at 18.000s link-of 1 3 0.300 500
//   the same for what 1 sends to 3 only; link changes all at 18.000s client-link 0.100 50 the same
//   between clients and nodes at 19.000s flip 0.0100          flips a bit in this share of messages
//   between nodes; 0: none at 19.000s replay 0.0100        sends this share of them again, up to 10
//   s later; 0: none at 19.000s bandwidth 20000      bytes a second on each link between nodes; 0:
//   as at
//                                   the start
//   at 20.000s wall 2 -3600         node 2's wall clock jumps, in seconds, whether it runs or not
//   at 20.000s wall-rate 2 1.50000  and runs at this rate
//   at 20.000s rate 2 1.00400       its boot clock runs at this rate
//   at 21.000s fail-sync 2 1        its next fsync fails
//   at 21.000s slow-sync 2 5000     each fsync of its log takes 5000 ms more; 0: none
//   at 21.000s slow-disk 2 20       whatever its disk does takes 20 times as long; 1: as at
//                                   the start
//   at 21.000s squeeze 2 3000       another program leaves 3000 KiB free, beyond what the
//                                   memtables need; 0: it frees its space
//   at 21.000s fill 2               its disk is full until its next start
//   at 21.000s io-error 2           each write fails until its next start
//   at 21.000s read-error 2 0.100   this share of its reads fails until its next start; of a node
//                                   that is down: in its next life
//   at 21.000s rename-error 2       the same of each change of a file's name
//   at 22.000s corrupt 2 log/*.sst turned 0.530   what stands at 53 % of its files of that kind is
//                                   harmed (file_harm.h), whether it runs or not: turned, a bit;
//                                   zeroed, a block; cut, all from there on, of a node that is down
//   at 22.000s corrupt-each data/*.sst   all processes die, and on each node a record of another
//                                   partition is garbled: one that holds data, or of a log
//                                   (log/*.sst)
//   at 22.000s lie-sync 2 power 3000   its fsyncs make nothing durable; then its machine loses
//                                   power
//
// The last two destroy what a node had promised, and holes may cost it what it holds. They meet one
// node at a time, the next one when an operator has made the last one whole (node_repair.h), and
// none while a group has less than three voters: so the others always make it good. Where a loss
// leaves no trace on the disk itself, which is so for lie-sync and the write-ahead log (log/*.log),
// the others have to remember what the node had told them. That is promised while they are up and
// can be reached, so all links heal first, and whatever else would disturb them is passed over
// until the node has asked them all.
#ifndef TESTS_SIM_CLUSTER_FAULT_SCHEDULE_H_
#define TESTS_SIM_CLUSTER_FAULT_SCHEDULE_H_

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"
#include "server/runtime/runtime.h"
#include "tests/sim/cluster/file_harm.h"
#include "tests/sim/sim_disk.h"

namespace quorate::sim {

enum class FaultKind : uint8_t {
  kCrash,
  kCrashAtDisk,
  kCrashAtSend,
  kCrashJoint,
  kStop,
  kRestart,
  kRestartCrash,
  kIsolate,
  kStrand,
  kSplit,
  kBridge,
  kRing,
  kChain,
  kCut,
  kUncut,
  kHeal,
  kPause,
  kResume,
  kStallRead,
  kStallSync,
  kLink,
  kLinkOf,
  kClientLink,
  kFlip,
  kReplay,
  kBandwidth,
  kWall,
  kWallRate,
  kRate,
  kFailSync,
  kSlowSync,
  kSlowDisk,
  kFill,
  kIoError,
  kReadError,
  kRenameError,
  kCorrupt,
  kCorruptEach,
  kLieSync,
  kSqueeze,
  kUpgrade,
  kFreeze,
  kLoseDisk,  // `lose-disk 2`: it starts with an empty one. Never drawn, and outside the budget
};

struct Fault {
  Duration at{};  // since the start of the faulty part
  FaultKind kind = FaultKind::kHeal;
  uint32_t node = 0;                        // 1..N where one is concerned
  std::optional<uint32_t> leader_of{};      // instead of `node`: the leader of this partition
  uint32_t other = 0;                       // the receiver, of one link
  std::vector<uint32_t> nodes{};            // kSplit, kRing, kChain
  CrashKind crash = CrashKind::kPowerLoss;  // kCrash, kStop, kLieSync
  double number = 0;                        // operations, events, share, seconds, rate, bytes
  double delay_ms = 0;
  std::string file{};  // kCorrupt: one of kFileKinds
  FileHarm harm = FileHarm::kTurned;

  friend bool operator==(const Fault&, const Fault&) = default;
};

// The kind's first word.
[[nodiscard]] std::string_view NameOf(FaultKind kind);
// Whether a node may then lose what it had not synced, as when its machine loses power.
[[nodiscard]] bool LosesPower(const Fault& fault);

// Numbers are rounded: a fault is drawn so that nothing of it gets lost.
[[nodiscard]] std::string ToText(const Fault& fault);
// One line as above.
[[nodiscard]] absl::StatusOr<Fault> ParseFault(std::string_view line);

}  // namespace quorate::sim

#endif  // TESTS_SIM_CLUSTER_FAULT_SCHEDULE_H_
