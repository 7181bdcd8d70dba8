"""What many runs saw together."""

import json
import os

# Runs without the situations that a fault is injected for show nothing about them, so over a batch
# each must have come up. Listed, so that an event which is counted no more is missed.
DEMANDED = """
    reads_ok writes_ok fail info batch_operations pair_batches counter_increments counter_repeats
    append_transactions bank_transfers bank_scans whole_scans keyspaces_created keyspaces_dropped
    counter_remembered counter_batches_remembered client_retries remembered_answers
    lease_reads read_index_reads lease_refused reads_from_disk prefetches
    crashes crashes_at_disk_step clean_stops restarts partitions pauses link_changes clock_changes
    failed_syncs full_disks full_disks_told messages_lost messages_flipped damage_noticed
    log_truncated snapshot_sent snapshot_installed snapshot_resumed request_ids_trimmed files_erased
    elections transfers transfer_finished committed_entries
    groups_went_quiet groups_woke quiet_leaders_deposed
    quorum_reads quorum_writes owners_moved
    policy_changes_through writes_stood_in_for hints_brought replicas_compared reads_with_siblings marks_purged
    replica_reads bounded_replica_reads sessions_moved reads_told linearizable_replica_reads
    answers_with_position requests_passed passed_unanswered
    move_finished move_cancelled leader_removed meta_moves drains joint_interrupted
    agreed_without_a_node stalls clock_back_at_restart messages_replayed messages_held_at_sender
    messages_checked states_checked
    fault_crash fault_crash-at-disk fault_crash-at-send fault_crash-joint fault_stop
    fault_restart-crash fault_isolate fault_strand fault_split fault_bridge fault_ring fault_chain
    fault_cut fault_pause fault_stall-read fault_stall-sync fault_link fault_link-of
    fault_client-link fault_flip fault_replay fault_bandwidth fault_wall fault_wall-rate
    fault_rate fault_fail-sync fault_slow-sync fault_slow-disk fault_fill fault_io-error fault_read-error fault_rename-error
    fault_corrupt fault_lie-sync starts_refused nodes_replaced disks_repaired damage_quarantined
    rivals_drain_at_once rivals_undrain_at_once rivals_move_at_once rivals_cancel_at_once rivals_create_at_once
    rivals_drop_at_once rivals_alter_at_once rivals_drain_lost rivals_move_lost rivals_create_lost
    rivals_unknown rivals_joined
    ring_resized ring_replacing ring_balancing_replicas ring_balancing_leaders
    overload_refusals fault_squeeze fault_upgrade fault_freeze
    cutovers_of_raft cutovers_of_quorum copies_cancelled
    watch_puts watch_deletes watch_expiries watch_changes_together watch_changes_amid_state watch_states_in_pages
    watch_resets watch_resumed watch_resumed_with_changes watch_unknown_writes_told watch_copies_compared
    transaction_conflicts transactions_recovered append_changes_watched
    lock_taken_at_once lock_taken_after_another lock_gave_up lock_lost lock_late_write_refused lock_writes_judged
    expired_records expiry_seen_gone expiry_quorum_seen_gone expiry_close_to_earliest expiry_close_to_latest
    expiry_due_under_next_leader expiry_kept_by_touch expiry_unknown expiry_scans expiry_increment
    expiry_touch_if_value expiry_delete_if_value expiry_check_if_value expiry_current_values
    served_beside_dead_node served_beside_failed_store served_beside_cut_link request_ids_ahead
    command_alter command_switch command_repartition command_cancel command_drop command_undrop command_purge
    command_backup command_backup-all command_restore command_clone command_list command_sweep
    payments_repeated cache_evictions cache_waits
    redis_scripts redis_aborted redis_tryagain redis_unknown
    collections_unknown collections_restored collections_pages queues_woken queues_messages queues_repartitioned
    regions_changed regions_read_replicas regions_reads_behind regions_stand_ins
    minorities_lost majorities_lost advice_recover_all advice_recover_state advice_recover_partition
    advice_drain advice_purge
    """.split()


# An event that comes in k of so many seeds is missed by as many others with a chance of e^-k.
SEEDS_WITH_EACH = 10
RAREST = 8


class Sums:
    """Over reports of runs."""

    def __init__(self):
        self.seeds = 0
        self.virtual_seconds = 0.0
        self.counts = {}
        self.seeds_with = {}  # event → in how many seeds it happened
        self.found = {}  # failure's name → seeds

    def add(self, report):
        """One seed's."""
        self.seeds += 1
        self.virtual_seconds += report["virtual_seconds"]
        for name, value in report["counts"].items():
            self.counts[name] = self.counts.get(name, 0) + value
            self.seeds_with[name] = self.seeds_with.get(name, 0) + (value > 0)
        for name in report.get("names", []):
            self.found.setdefault(name, []).append(report["seed"])

    def missing(self, demanded=DEMANDED):
        """What is wrong with the batch as a whole, a line each."""
        missing = [f"{name} never happened" for name in sorted(self.counts)
                   if self.counts[name] == 0 and name in demanded]
        missing += [f"{name} is not counted" for name in demanded if name not in self.counts]
        return missing

    def rarest(self, demanded=DEMANDED):
        """(in how many seeds, event) of what is demanded: the rarest, and all that may be missed."""
        seeds = sorted((self.seeds_with.get(name, 0), name) for name in demanded)
        return [each for at, each in enumerate(seeds) if at < RAREST or each[0] < SEEDS_WITH_EACH]

    def lines(self):
        """For people."""
        yield f"{self.seeds} seeds, {self.virtual_seconds / 3600:.2f} virtual hours"
        for name in sorted(self.counts):
            yield f"  {name:<28} {self.counts[name]:>14} in {self.seeds_with[name]:>5} seeds"
        yield ("rarest of what must be seen: "
               + ", ".join(f"{name} in {seeds}" for seeds, name in self.rarest()))
        if self.found:
            yield "found:"
        for name, seeds in sorted(self.found.items()):
            shown = ", ".join(str(seed) for seed in seeds[:8]) + (", …" if len(seeds) > 8 else "")
            yield f"  {len(seeds):>5} × {name} (seeds {shown})"


class Kept:
    """A folder that keeps a line for each seed, so that a long soak can be done in pieces. Seeds are
    told apart by the options that they ran with."""

    def __init__(self, folder):
        self._path = os.path.join(folder, "seeds.jsonl") if folder else None
        self.reports = []
        if folder:
            os.makedirs(folder, exist_ok=True)
        if folder and os.path.exists(self._path):
            with open(self._path, encoding="utf-8") as file:
                self.reports = [json.loads(line) for line in file if line.endswith("\n")]

    def seeds_with(self, options):
        """Those that have run with these options."""
        return {report["seed"] for report in self.reports if report["options"] == options}

    def add(self, report, options):
        """Writes one line at once: an interrupted soak loses the seeds under way only."""
        if self._path is None:
            return
        kept = {key: report[key] for key in ("seed", "virtual_seconds", "counts", "names")}
        with open(self._path, "a", encoding="utf-8") as file:
            file.write(json.dumps({**kept, "options": options}) + "\n")
