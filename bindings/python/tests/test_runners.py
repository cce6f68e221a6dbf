"""The real RQ, uvicorn with FastAPI, gevent and pyfakefs."""

import http.client
import os
import signal
import subprocess
import sys
from contextlib import closing

import pytest
from conftest import free_port, listens, until, write


def test_each_job_of_rq_gives_back_its_node_id(redis, python, tmp_path):
    write(tmp_path, {"jobs.py": "import idgen\ndef job(): return idgen.shared('js53').generate()"})
    program = """
        import os, sys, redis, rq
        os.environ["IDGEN_STORE"] = f"redis://127.0.0.1:{sys.argv[1]}?idgen=jobs&window=4s&nodes=0-3"
        queue = rq.Queue(connection=redis.Redis("127.0.0.1", int(sys.argv[1])))
        jobs = [queue.enqueue("jobs.job") for _ in range(16)]
        rq.Worker([queue]).work(burst=True)
        assert len({job.return_value() for job in jobs} - {None}) == 16
    """
    python(program, str(redis.port))


def test_uvicorn_restarts_with_its_node_id_and_refuses_rounded_ids(redis, tmp_path):
    application = """
        import fastapi, idgen, pydantic
        from idgen.pydantic import Id64
        class Order(pydantic.BaseModel):
            id: Id64
        app = fastapi.FastAPI()
        @app.post("/")
        def follow(order: Order) -> Order:
            return Order(id=idgen.shared("snowflake").generate())
    """
    write(tmp_path, {"web.py": application})
    variables = os.environ | {"IDGEN_STORE": f"{redis.address}&idgen=uvicorn", "IDGEN_NODE": "7"}

    def post(port, body):
        with closing(http.client.HTTPConnection("127.0.0.1", port, timeout=60)) as link:
            link.request("POST", "/", body, {"Content-Type": "application/json"})
            with link.getresponse() as answer:
                return answer.status

    statuses = []
    for port in free_port(), free_port():
        command = [sys.executable, "-m", "uvicorn", "web:app", f"--port={port}"]
        with subprocess.Popen(command, cwd=tmp_path, env=variables) as server:
            try:
                until(lambda port=port: listens(port))
                statuses += [post(port, '{"id": "924381276358754304"}'), post(port, '{"id": 924381276358754300}')]
            finally:
                server.terminate()
        assert server.returncode == -signal.SIGTERM
    assert statuses == [200, 422] * 2


@pytest.mark.parametrize("imports", ["monkey.patch_all(); import idgen", "import idgen; monkey.patch_all()"])
def test_greenlets_run_while_the_first_id_waits(imports, python, tmp_path):
    program = f"""
        from gevent import monkey
        {imports}
        import gevent, os, sys
        os.environ["IDGEN_STATE"] = sys.argv[1]
        askers = [gevent.spawn(lambda: idgen.shared("snowflake").generate()) for _ in range(5)]
        turns = 0
        while not gevent.wait(askers, timeout=0.01, count=1):
            turns += 1
        assert len(set(asker.get() for asker in askers)) == 5 and turns > 10, turns
    """
    python(program, tmp_path / "new")


def test_a_first_handle_under_pyfakefs_wraps_the_real_exit(python):
    program = """
        import idgen, os, pickle
        from pyfakefs.fake_filesystem_unittest import Patcher
        real_exit = os._exit
        for _ in range(2):
            with Patcher():
                assert idgen.Ids("ulid").generate()
        ids = idgen.Ids("ulid")
        assert os._exit.__wrapped__ is real_exit and pickle.loads(pickle.dumps(os._exit)) is os._exit
        os.kill(os.getpid(), 0)
        assert ids.generate()
    """
    python(program)
