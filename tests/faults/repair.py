"""The operator: does for nodes whose folders are lost what docs/operating/nodes.md says, and tells when all is whole."""

import concurrent.futures
import contextlib
import json
import os
import re
import time

from cluster import BIN, PATIENCE_S, REFUSED, run as run_program, wait_until

# By then a node has told all others how far its log has come, and they have told it.
HEARD_MS = 3000
# The cluster's state changes when a replica begins to be rebuilt, and when it is done. Of its own replicas,
# which are small, kvctl shows nothing in between.
SETTLED_S = 3
KVCTLS_AT_ONCE = 8


def kvctl(*words, programs=BIN):
    """Its answer; None when there is none."""
    answer = run_program([os.path.join(programs, "kvctl"), "--timeout", "2s", "--output", "json", *words])
    return json.loads(answer.output) if answer.code == 0 else None


def id_of(node, listed):
    """The newest of its address: the others' folders are lost."""
    return max(each["id"] for each in listed["nodes"] if each["address"] == node.address)


def replicas_of(partitions):
    return [replica for partition in partitions for replica in partition["replicas"]]


def listed_partitions(run):
    """(keyspace, number) of each, and its replicas as planned; None: not known."""
    answers = {keyspace: kvctl("partition", "list", keyspace) for keyspace in (*run.keyspaces, *run.unchecked)}
    if None in answers.values():
        return None
    return {(keyspace, each["partition"]): each for keyspace, answer in answers.items()
            for each in answer["partitions"]}


def holders(status, partitions):
    """Ids of all nodes that are to have a replica, of the cluster's state too."""
    return {*status["meta_nodes"], *(replica["node"] for replica in replicas_of(partitions))}


def lost_ids(known, nodes):
    """Of folders that are gone: `known`, and those in whose place another node has come."""
    newest = {each["address"]: each["id"] for each in sorted(nodes, key=lambda each: each["id"])}
    return {*known, *(each["id"] for each in nodes if each["id"] != newest[each["address"]])}


def has_replaced_lost(run):
    """Gives the ids up whose folders are gone; True when no replica waits for them any more."""
    status, listed = kvctl("status"), listed_partitions(run)
    if not (status and listed):
        return False
    lost = lost_ids(run.lost, status["nodes"])
    drained = {each["id"] for each in status["nodes"] if each["drained"]}
    for each in lost - drained:
        # Not drained only: what a single owner may have answered waits for that owner's word.
        kvctl("node", "remove", str(each), "--yes")
    return lost <= drained and holders(status, listed.values()).isdisjoint(lost)


def is_whole(status, partitions, nodes):
    """All `nodes` have heard of each other, and each replica is there, serves and stays."""
    well = {each["id"] for each in status["nodes"] if each["ready"] and each["uptime_ms"] >= HEARD_MS}
    return (len(well) == nodes and holders(status, partitions) <= well and
            not any(partition["moving"] for partition in partitions) and
            not any(replica["fault"] or replica["role"] == "none" for replica in replicas_of(partitions)))


def has_all(run):
    """Nothing is missing: one node may lose what it had promised. Takes a while."""
    if not has_replaced_lost(run):
        return False
    status, listed = kvctl("status"), listed_partitions(run)
    if not (status and listed and is_whole(status, [], len(run.nodes))):
        return False
    # The look at all partitions comes after this, since a backup changes the state every few seconds.
    time.sleep(SETTLED_S)
    later = kvctl("status")
    if later is None or later["epoch"] != status["epoch"]:
        return False
    with concurrent.futures.ThreadPoolExecutor(KVCTLS_AT_ONCE) as pool:
        partitions = list(pool.map(lambda each: kvctl("partition", "describe", each[0], str(each[1])), listed))
    return None not in partitions and is_whole(later, partitions, len(run.nodes))


@contextlib.contextmanager
def explained_by(ask):
    """Adds what ask() says to a wait that fails."""
    try:
        yield
    except AssertionError as error:
        raise AssertionError(f"{error}\n{ask().strip()}") from error


def health():
    answer = run_program([os.path.join(BIN, "kvctl"), "--timeout", "10s", "health"])
    return f"kvctl health: {answer.output}{answer.errors}"


def await_all(run):
    def has_all_now():
        time.sleep(1)  # kvctl would take the processor from those that it asks
        return has_all(run)
    with explained_by(health):
        wait_until(has_all_now, PATIENCE_S, "all replicas are there again")


COMPLAINT = re.compile(r"msg=(node/rolled_back|node/store_failed|replica/(?:not_started|quarantined|damaged))\b")


def complaints(node, begin):
    """What the node said of its folder since its log was `begin` bytes long."""
    with open(node.log_path, "rb") as log:
        log.seek(begin)
        found = set(COMPLAINT.findall(log.read().decode("utf-8", "replace")))
    return ", ".join(sorted(found)) or "no complaint"


def answer_to_damage(node, begin):
    """How a node took it that some of its files cannot be read since its log was `begin` bytes long: it may refuse to
    start, but not crash."""
    kvctl("partition", "list", "faults", "--checksum")  # reads all there is, and so what is damaged
    code = node.process.poll()
    if code not in (None, REFUSED):
        raise AssertionError(f"{node.name} ended with {code} on a damaged file")
    return complaints(node, begin) if code is None else "it refused to start"
