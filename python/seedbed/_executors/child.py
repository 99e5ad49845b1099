"""The process in which a worker of an executor does its runs."""

import os
import pickle
import sys
from pathlib import Path
from typing import NoReturn

from .. import _native, _worker
from . import imports, variables
from .files import CallersFiles
from .messages import Failed, Job, Question, build, other_build


def main(job_file: Path, obstacle_file: Path) -> None:
    store = job_file.parent

    def stop(obstacle: Question | Failed) -> NoReturn:
        """The user's code could catch an exception, and continue without what it has asked for."""
        try:
            obstacle_file.write_bytes(pickle.dumps(obstacle))
        finally:
            os._exit(0)

    files = CallersFiles(str(store), stop)
    installed = imports.install(files)
    variables.install(files)

    def prepare() -> dict[str, str]:
        job: Job = pickle.loads((store / job_file.read_text()).read_bytes())
        # Somebody may have installed another wheel since the worker has started.
        if job.build != build():
            stop(Failed(other_build(job.build)))
        if (origin := job.origin) is not None:
            files.begin(job, origin.working_folder)
            imports.begin(origin.import_path, installed)
            vars(_native)["kept_data_files"] = lambda folder: origin.kept_files
        else:
            sys.path[:] = installed
        return {name: (store / digest).read_bytes().decode() for name, digest in job.files.items()}

    _worker.serve(prepare)


if __name__ == "__main__":
    main(Path(sys.argv[1]), Path(sys.argv[2]))
