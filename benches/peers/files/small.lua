-- For wrk: requests to the paths in a file, one after another. Each PUT has 64 KiB that no other has.
local ffi = require("ffi")
local SIZE = 65536
local buffer = ffi.new("char[?]", 2 * SIZE)
-- The servers share the cores with this script. The paths stay one string: the garbage collector would visit each of them
-- every few requests.
local method, paths, at = nil, nil, 1

function init(args)
  method, paths = args[1], assert(io.open(args[2])):read("*a") .. "\n"
end

function request()
  local stop = paths:find("\n", at, true)
  local path = paths:sub(at, stop - 1)
  at = stop % #paths + 1
  local head = wrk.format(method, path)
  if method == "GET" then return head end
  head = head:sub(1, -3) .. "Content-Length: " .. SIZE .. "\r\n\r\n"
  ffi.copy(buffer, head)
  -- Lua interns strings by their ends: equal ends would make this script the bottleneck.
  ffi.copy(buffer + #head + SIZE - #path, path)
  return ffi.string(buffer, #head + SIZE)
end
