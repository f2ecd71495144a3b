"""Random cron expressions against croniter, and changes of the clocks against Python's zoneinfo.

usage: test_cron.py CRON_TIMES [SEED]
"""

import os
import random
import subprocess
import sys
import tempfile
from datetime import datetime, timedelta, timezone
from pathlib import Path
from zoneinfo import ZoneInfo

from croniter import croniter  # type: ignore

MONTHS = "jan feb mar apr may jun jul aug sep oct nov dec".split()
WEEKDAYS = "sun mon tue wed thu fri sat".split()
ZONES = """Europe/Berlin Europe/Dublin America/New_York America/Santiago America/Havana America/St_Johns
    Australia/Lord_Howe Pacific/Chatham Africa/Casablanca Antarctica/Troll""".split()
HOUR_S, DAY_S = 3600, 86400

Case = tuple[int, str, str, list[int]]  # start, zone, expression, occurrences


def field(draw: random.Random, least: int, most: int, names: list[str]) -> str:
    def spell(value: int) -> str:
        is_named = value - least < len(names) and draw.random() < 0.5
        return draw.choice((str.upper, str.lower))(names[value - least]) if is_named else str(value)

    def item() -> str:
        low, high = sorted(draw.sample(range(least, most + 1), 2))
        span = f"{spell(low)}-{spell(high)}"
        return draw.choice((spell(low), spell(high), span, f"{span}/{draw.randint(2, 5)}"))

    return ",".join(item() for _ in range(draw.randint(1, 3)))


def in_utc(draw: random.Random) -> Case:
    def time(least: int, most: int, names: list[str]) -> str:
        return draw.choice(("*", f"*/{draw.randint(2, 7)}", field(draw, least, most, names)))

    # croniter takes a day field that names all days for a *, so these never do.
    days = draw.choice(("*", "*", "l", field(draw, 1, 28, [])))
    weekdays = draw.choice(("*", "*", "7", "5-7", field(draw, 0, 5, WEEKDAYS)))
    five = f"{time(0, 59, [])} {time(0, 23, [])} {days} {time(1, 12, MONTHS)} {weekdays}"
    # With six fields, it does not know 7 for Sunday.
    seconds = "" if "7" in weekdays else draw.choice(("", time(0, 59, [])))
    start = draw.randrange(4_500_000_000)
    other = croniter(f"{five} {seconds}", datetime.fromtimestamp(start, timezone.utc))
    times = [int(other.get_next(float)) for _ in range(5)]
    return start, "Etc/UTC", f"{seconds} {five}", times  # croniter has the second last


def at_a_change(draw: random.Random) -> Case:
    """Walks through the quarters of an hour as Vixie cron walks through minutes."""
    name = draw.choice(ZONES)

    def clock(time: int) -> datetime:
        return datetime.fromtimestamp(time, ZoneInfo(name)).replace(tzinfo=None)

    start = draw.randrange(1_600_000_000, 2_400_000_000) // HOUR_S * HOUR_S
    while clock(start + DAY_S) - clock(start) == timedelta(days=1):
        start += DAY_S
    minutes = draw.sample((0, 15, 30, 45), 2)
    hours = draw.choice((range(24), draw.sample((23, 0, 1, 2, 3), 2)))
    is_fixed = len(hours) == 2
    while not is_fixed and clock(start + HOUR_S) - clock(start) == timedelta(hours=1):
        start += HOUR_S
    times: list[int] = []
    time, reached, step = start, clock(start), timedelta(minutes=15)
    while len(times) < 5:
        time += 900
        passed = [] if is_fixed else [clock(time)]
        while is_fixed and reached < clock(time):
            passed.append(reached := reached + step)
        times += [time] * any(each.minute in minutes and each.hour in hours for each in passed)
    hour_field = ",".join(map(str, hours)) if is_fixed else "*"
    return start, name, f"{minutes[0]},{minutes[1]} {hour_field} * * *", times


def at_noon(draw: random.Random, folder: Path) -> list[Case]:
    """Five months in a row, for each zone in the folder."""
    cases = []
    for path in sorted(filter(Path.is_file, folder.rglob("*"))):
        with path.open("rb") as file:
            zone = ZoneInfo.from_file(file)
        for first in (1, 8):
            year, day = draw.randint(2026, 2045), draw.randint(1, 28)
            noons = [datetime(year, first + i, day, 12, tzinfo=zone) for i in range(5)]
            times = [int(noon.timestamp()) for noon in noons]
            cases.append(
                (times[0] - DAY_S, str(path.relative_to(folder)), f"0 12 {day} * *", times)
            )
    return cases


def cut_short(folder: Path) -> list[Case]:
    whole = (folder / "Europe/Berlin").read_bytes()
    for length in range(len(whole)):
        (folder / f"cut{length}").write_bytes(whole[:length])
    return [(0, f"cut{length}", "@daily", []) for length in range(len(whole))]


def compare(seed: int, cases: list[Case]) -> None:
    lines = "".join(f"{start} {zone} {text}\n" for start, zone, text, _ in cases)
    answers = subprocess.check_output([sys.argv[1]], input=lines, text=True).splitlines()
    assert len(answers) == len(cases)
    for case, answer in zip(cases, answers):
        assert [*map(int, answer.split())] == case[3], f"seed {seed}: {case}, but we have {answer}"


def main() -> None:
    seed = int(sys.argv[2]) if len(sys.argv) > 2 else 1
    draw = random.Random(seed)
    cases = [in_utc(draw) for _ in range(600)] + [at_a_change(draw) for _ in range(300)]
    compare(seed, cases)
    with tempfile.TemporaryDirectory() as folder:
        source = "/usr/share/zoneinfo/tzdata.zi"
        subprocess.check_call(["/usr/sbin/zic", "-b", "slim", "-d", folder, source])
        os.environ["TZDIR"] = folder
        compare(seed, cases + at_noon(draw, Path(folder)) + cut_short(Path(folder)))


if __name__ == "__main__":
    main()
