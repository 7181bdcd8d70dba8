"""Runs a build of examples/hello against one node.

Usage: say_hello.py FOLDER-OF-KVD-AND-KVCTL PROGRAM
"""

import os
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.dirname(os.path.abspath(__file__))), "check_steps"))
import install  # noqa: E402

if __name__ == "__main__":
    install.check_hello([sys.argv[2]], os.path.abspath(sys.argv[1]))
