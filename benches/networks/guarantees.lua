-- The requests of wrk for guarantees.py. The arguments are the expected status, and for writes their body.
-- The last line of the output is the result, as JSON.

local only_thread
-- Global, because `done` can read no other variables of a thread.
expected, others = 0, 0

function setup(thread)
  only_thread = thread
end

function init(arguments)
  local wanted, body = tonumber(arguments[1]), arguments[2]
  function response(status)
    if status == wanted then expected = expected + 1 else others = others + 1 end
  end
  if body then
    local stem, query = wrk.path:match("([^?]*)(.*)")
    local number = 0
    wrk.headers["Content-Type"] = "application/json"
    function request()
      number = number + 1
      return wrk.format("PUT", stem .. number .. query, nil, body)
    end
  end
end

function done(summary, latency)
  print(string.format('{"expected": %d, "others": %d, "seconds": %f, "median_microseconds": %d}',
    only_thread:get("expected"), only_thread:get("others"), summary.duration / 1e6, latency:percentile(50)))
end
