"""names - the name server that a runner sees: tests/fake_names.c, and the file that it answers from."""

import os

import lib


class Names:
    """Host names of the cases. A name is never taken back, so no late lookup reaches a real name server."""

    def __init__(self, workspace: lib.Workspace) -> None:
        self.path = workspace.file("names")
        self.library = workspace.program("tests/clients/libclients_names.so")
        self.answers: dict[str, str] = {}

    def environment(self) -> dict[str, str]:
        """The environment of a process that asks this server."""
        # AddressSanitizer refuses to start after a preloaded library unless it is told otherwise.
        sanitizer = f"{os.environ.get('ASAN_OPTIONS', '')}:verify_asan_link_order=0"
        return {
            **os.environ,
            "FAKE_NAMES": self.path,
            "LD_PRELOAD": self.library,
            "ASAN_OPTIONS": sanitizer,
        }

    def answer(self, host: str, addresses: list[str], delay_ms: int) -> None:
        """From now on a lookup of the host takes delay_ms and finds these addresses."""
        self.answers[host] = " ".join([host, str(delay_ms), *addresses])
        with open(self.path + ".new", "w", encoding="ascii") as file:
            file.writelines(f"{line}\n" for line in self.answers.values())
        os.rename(self.path + ".new", self.path)
