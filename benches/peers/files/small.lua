-- For wrk: requests to the paths in a file, one after another. Each PUT has 64 KiB that no other has.
local method, paths, sent = nil, {}, 0
local padding = string.rep("x", 65536 - 1024)

function init(args)
  method = args[1]
  for path in io.lines(args[2]) do paths[#paths + 1] = path end
end

function request()
  sent = sent + 1
  local path = paths[sent % #paths + 1]
  local head = wrk.format(method, path)
  if method == "GET" then return head end
  -- Lua interns strings by their ends: equal ends would make this script the bottleneck. So would a second copy of the body.
  return head:sub(1, -3) .. "Content-Length: 65536\r\n\r\n" .. padding .. string.rep(" ", 1024 - #path) .. path
end
