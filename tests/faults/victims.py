"""Whom a nemesis befalls, and how they come back."""

from repair import kvctl


def names_of(nodes):
    return ", ".join(node.name for node in nodes) or "nobody"


def some(run, most):
    """One to `most` nodes, in no order."""
    return run.rng.sample(run.nodes, run.rng.randint(1, max(1, most)))


def minority(run):
    return some(run, (len(run.nodes) - 1) // 2)


def node_at(run, listed, node_id):
    """The process behind an id."""
    address = next(each["address"] for each in listed["nodes"] if each["id"] == node_id)
    return next(node for node in run.nodes if node.address == address)


def leader_of(run):
    """The node that leads the keyspace's first partition; any, while nobody does."""
    described, listed = kvctl("partition", "describe", "faults", "0"), kvctl("node", "list")
    if described and listed and described["leader_node"]:
        return node_at(run, listed, described["leader_node"])
    return run.rng.choice(run.nodes)


def running(nodes):
    """Those that another nemesis has not ended: what is done to these would be no fault."""
    return [node for node in nodes if node.process.poll() is None]


def mortal(nodes):
    return [node for node in running(nodes) if not node.is_spared]


def start(node):
    """Another nemesis may have done it."""
    if node.process.poll() is not None:
        node.start()
