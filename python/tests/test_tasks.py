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
        ('await cx.call(1, "ask", 1, size=1e6)', "1000000.0 is not a size: expected an `int`"),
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


def test_calls_and_answers_take_the_time_of_their_sizes(folder):
    source = """
    class Mine(seedbed.Node):
        async def on_start(self, cx, log):
            began = cx.now
            if cx.me == 0:
                print(await cx.call(1, 0, None, size=1_000_000), round(cx.now - began))
                print(await cx.call(1, 2_000_000, None), round(cx.now - began))
                print(sorted(await cx.quorum([1, 2], 0, 2, None, size=2_000_000)), round(cx.now - began))
        async def on_message(self, cx, sender, size):
            return seedbed.Answer("block", size=size)
    """
    folder.protocol(source, 'network.uplink = "8Mbit/s"', duration="10s")
    assert printed(folder.log()) == ["block 1", "block 3", "[1, 2] 7"]


def test_a_lock_is_fair_and_passes_over_tasks_that_have_given_up(folder):
    body = """
            lock = seedbed.Lock()
            async def hold(name):
                async with lock:
                    say(name)
                    await cx.sleep(1)
            await lock.acquire()
            tasks = {name: cx.spawn(hold(name)) for name in "abcd"}
            try:
                await lock.acquire(timeout=0.5)
            except TimeoutError as error:
                say(error)
            lock.release()
            tasks["a"].cancel()  # It has got the lock, and has not resumed.
            tasks["c"].cancel()
            await hold("last")
            say(lock.locked())
    """
    assert printed(run(folder, body)) == ["0.5 the lock is still held", "0.5 b", "1.5 d", "2.5 last", "3.5 False"]


def test_an_event_wakes_all_who_wait_and_cancels_their_timeouts(folder):
    body = """
            event = seedbed.Event()
            waiting = [cx.spawn(event.wait(timeout=2)) for _ in range(2)]
            await cx.sleep(1)
            event.set()
            say(await event.wait())
            event.clear()
            say(await cx.wait(waiting), event.is_set())
            say(await event.wait())
    """
    log = run(folder, body)
    assert printed(log) == ["1.0 True", "1.0 {0: True, 1: True} False"]
    assert "await-timeout" not in log


def test_a_queue_holds_its_producer_back_and_loses_no_item(folder):
    body = """
            queue, other = seedbed.Queue(maxsize=1), seedbed.Queue()
            async def consume():
                while True:
                    await cx.sleep(1)
                    say("got", await queue.get())
                    queue.task_done()
            consumer = cx.spawn(consume())
            for item in "ab":
                await queue.put(item)
                say("put", item, queue.full())
            await queue.join()
            say("joined")
            await cx.sleep(1.5)
            queue.put_nowait("c")
            consumer.cancel()  # The item was promised to it.
            other.put_nowait("d")
            say(await cx.wait([queue.get(), other.get()], need=1))
            await cx.sleep(0.5)
            say(queue.empty(), other.get_nowait())
            other.put("forgotten")
    """
    log = run(folder, body)
    expected = ["0.0 put a True", "1.0 got a", "1.0 put b True", "2.0 got b", "2.0 joined", "3.5 {0: 'c'}", "4.0 True d"]
    assert printed(log) == expected
    assert "`Queue.put` has no effect without `await`" in log
    assert "`Queue.get`" not in log


def test_a_task_that_waits_for_two_queues_cannot_be_cancelled_with_an_item_in_hand(folder):
    body = """
            first, second = seedbed.Queue(), seedbed.Queue()
            async def consume():
                say(await cx.wait([first.get(), second.get()], need=1), second.qsize())
            async def stop():
                consumer.cancel()
            consumer = cx.spawn(consume())
            await cx.sleep(1)
            first.put_nowait("a")
            cx.spawn(stop())
            second.put_nowait("b")
    """
    assert printed(run(folder, body)) == ["1.0 {0: 'a'} 1"]


def test_nodes_cannot_share_a_lock(folder):
    source = """
    class Mine(seedbed.Node):
        lock = seedbed.Lock()
        async def on_start(self, cx, log):
            async with self.lock:
                await cx.sleep(0.5)
    """
    folder.protocol(source)
    assert "the class attribute `Mine.lock`, which all nodes share" in folder.log(code=2)
