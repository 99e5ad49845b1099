-- For wrk: requests to the links in a file, one after another. The body of the nth PUT begins at byte n of a file of noise.
local ffi = require("ffi")
-- The servers share the cores with this script. The links stay one string: the garbage collector would visit each of them
-- every few requests.
local method, links, noise, size, buffer
local at, count = 1, 0

function init(args)
  method, links = args[1], assert(io.open(args[2])):read("*a") .. "\n"
  noise, size = assert(io.open(args[3], "rb")):read("*a"), tonumber(args[4])
  buffer = ffi.new("char[?]", size + 4096)
end

function request()
  if at > #links then at, count = 1, 0 end
  local stop = links:find("\n", at, true)
  local head, start = wrk.format(method, links:sub(at, stop - 1)), count
  at, count = stop + 1, count + 1
  if method == "GET" then return head end
  head = head:sub(1, -3) .. "Content-Length: " .. size .. "\r\n\r\n"
  ffi.copy(buffer, head)
  ffi.copy(buffer + #head, ffi.cast("const char *", noise) + start, size)
  return ffi.string(buffer, #head + size)
end
