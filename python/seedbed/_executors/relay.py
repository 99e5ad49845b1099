"""The process that holds the Dask client for the option `--dask`."""

import os
import sys
import time
from importlib import import_module
from typing import Any

from .._channel import Channel
from .dispatch import Dispatcher
from .messages import Failed
from .pools import DaskPool

# After the end of the command, the client has so long to cancel its tasks.
_SECONDS_TO_STOP = 5


def main(address: str) -> None:
    channel = Channel.to_parent(on_close=_end_soon)
    try:
        client = _connect(address)
    except ImportError as error:
        channel.send(Failed(f"`--dask` needs the wheel's extra `dask`: pip install 'dask[distributed]' ({error})"))
        return
    except Exception as error:
        channel.send(Failed(f"cannot reach a Dask scheduler at `{address}`: {error}"))
        return
    with client:
        # No replies yet: this tells the command that it can begin.
        channel.send([])
        dispatcher = Dispatcher(DaskPool(client), channel, lambda line: print(line, file=sys.stderr, flush=True))
        # The only other event is the end of the command.
        dispatcher.next_other_event()
        dispatcher.cancel()


def _end_soon() -> None:
    """Dask may wait without end for a lost result. Whoever reads the command's standard error would wait as long."""
    time.sleep(_SECONDS_TO_STOP)
    os._exit(0)


def _connect(address: str) -> Any:
    is_file = os.path.isfile(address)
    if not is_file and ":" not in address:
        raise ValueError("expected an address such as tls://scheduler:8786, or a scheduler file that exists")
    client = import_module("distributed").Client
    return client(scheduler_file=address) if is_file else client(address)


if __name__ == "__main__":
    main(sys.argv[1])
