"""A real Prometheus with idgen's alert rules."""

import json
from collections.abc import Mapping, Sequence
from contextlib import closing, suppress
from http.client import HTTPConnection
from pathlib import Path
from urllib.parse import urlencode

from lenders import HEADERS
from processes import Process, wait_until

ROOT = Path(__file__).absolute().parents[2]
RULES = ROOT / "fleet/metrics/alerts.yml"


def request(port: int, path: str, method: str = "GET") -> tuple[int, str]:
    """The status is 0 if the server refuses or drops the connection."""
    with suppress(ConnectionError), closing(HTTPConnection("127.0.0.1", port, timeout=60)) as connection:
        connection.request(method, path, headers=HEADERS)
        answer = connection.getresponse()
        return answer.status, answer.read().decode()
    return 0, ""


class Prometheus(Process):
    def __init__(self, port: int, jobs: Sequence[Mapping[str, object]], evaluation_interval: str) -> None:
        self.port = port
        name = f"prometheus-{self.port}"
        settings = {
            "global": {"scrape_interval": "15s", "evaluation_interval": evaluation_interval},
            "rule_files": [str(RULES)],
            "scrape_configs": jobs,
        }
        Path(f"{name}.yml").write_text(json.dumps(settings))

        flags = [f"--config.file={name}.yml", f"--storage.tsdb.path={name}"]
        super().__init__(name, ["prometheus", *flags, f"--web.listen-address=127.0.0.1:{self.port}"])


def jobs_with(port: int, query: str) -> set[str]:
    """Asks the Prometheus on this port for the jobs of a query's series."""
    wait_until("Prometheus is ready", lambda: request(port, "/-/ready")[0] == 200)
    status, text = request(port, "/api/v1/query?" + urlencode({"query": query}))
    assert status == 200, f"{query}: {text}"
    return {series["metric"]["job"] for series in json.loads(text)["data"]["result"]}
