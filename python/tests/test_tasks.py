"""`async def`: sleeps, calls, quorums, cancelling, and crashes."""

import pytest
from conftest import printed


def run(folder, body, scenario="", code=0):
    """Node 0 runs the body. Node k answers k after k * 100 ms, and node 3 never answers."""
    source = f"""
class Mine(seedbed.Node):
    async def on_message(self, cx, sender, message):
        await cx.sleep(cx.me / 10)
        return seedbed.NO_ANSWER if cx.me == 3 else cx.me
    async def on_start(self, cx, log):
        began = cx.now
        say = lambda *words: print(round(cx.now - began, 1), *words)
        if cx.me == 0:
{body}
"""
    folder.protocol(source, f'network.latency = "1ms"\n{scenario}', nodes=4, duration="5s")
    return folder.log(code=code)


def test_a_call_gives_the_answer_or_times_out(folder):
    body = """
            say(await cx.call(2, "ask", "1s"))
            try:
                await cx.call(2, "ask", 0.1)
            except TimeoutError as error:
                say(error)
            say(await cx.call(1, "ask", None))
    """
    assert printed(run(folder, body)) == ["0.2 2", "0.3 n2 has not answered", "0.4 1"]


def test_a_quorum_ends_with_enough_answers_or_when_there_cannot_be(folder):
    body = """
            say(await cx.quorum(range(4), "ask", 2, "1s"))
            say(await cx.quorum(range(4), "ask", 1, "1s", accept=lambda answer: answer > 1))
            for need, accept in ((4, None), (4, lambda answer: answer != 1)):
                try:
                    await cx.quorum(range(4), "ask", need, "1s", accept)
                except seedbed.TooFewAnswers as error:
                    say(error.answers)
            say(await cx.wait([cx.call(3, "ask", 0.1), cx.call(2, "ask", 1), cx.sleep(9)], need=1))
    """
    expected = ["0.1 {0: 0, 1: 1}", "0.3 {2: 2}", "1.3 {0: 0, 1: 1, 2: 2}", "1.4 {0: 0, 1: 1}", "1.6 {1: 2}"]
    assert printed(run(folder, body)) == expected


def test_tasks_can_be_awaited_and_cancelled(folder):
    body = """
            async def sleeper():
                try:
                    await cx.sleep(3)
                finally:
                    say("woken")
            async def failer(future):
                raise KeyError(await future)
            future, sleeping = seedbed.Future(), cx.spawn(sleeper())
            await cx.sleep(1)
            sleeping.cancel()
            failing = cx.spawn(failer(future))
            future.set_result("key")
            try:
                await failing
            except KeyError as error:
                say(error, sleeping.done())
    """
    log = run(folder, body)
    assert printed(log) == ["1.0 woken", "1.0 'key' True"]
    assert log.count("await-sleep") == 1


def test_a_crash_drops_tasks_and_the_answers_to_their_calls(folder):
    body = """
            try:
                say(await cx.call(2, "ask", 1))
            finally:
                cx.send(1, "farewell")
    """
    log = run(folder, body, 'fault = [{ kind = "crash", target = "0", at = "100ms", lasts = "1ms" }]')
    assert printed(log) == ["0.2 2"]
    assert log.count("send            n1 farewell") == 1


@pytest.mark.parametrize(
    ("body", "words"),
    [
        ("import asyncio; await asyncio.sleep(1)", "use `cx.sleep`"),
        ("import asyncio; await asyncio.sleep(0)", "use `cx.sleep`"),
        ('await cx.call(3, "ask", 1)', "TimeoutError: n3 has not answered in mine.py:11"),
        ('await cx.quorum([1], "ask", 2, 1)', "cannot wait for 2 of 1 answers"),
    ],
)
def test_a_mistake_in_a_task_fails_the_run(folder, body, words):
    assert words in run(folder, f"            {body}", code=1)


def test_a_task_sees_the_blob_of_its_message_and_a_timer_may_have_any_name(folder):
    source = """
    class Mine(seedbed.Node):
        def on_start(self, cx, log):
            cx.set(("await-vote", 1), 0.1)
        def on_timer(self, cx, name):
            cx.send(0, name, blob=b"abc")
        async def on_message(self, cx, sender, message):
            print(message, cx.blob)
            await cx.sleep(0.1)
            print(cx.blob)
    """
    folder.protocol(source, nodes=1)
    assert printed(folder.log()) == ["('await-vote', 1) b'abc'", "None"]
