# Prints a table of the measurements: median, minimum and maximum.
def short: (if . < 10 then 100 elif . < 100 then 10 else 1 end) as $by | . * $by | round / $by;
def median: sort | .[(length - 1) / 2 | floor];
def cell: map(values) | if .[0] then "\(median | short)" + if min < max then " (\(min | short)-\(max | short))" else "" end else "-" end;
def row: "| \(map(tostring) | join(" | ")) |";
map(select(.tool == "floor").usable) as $floor
| ["Shape", "Tool", "Runs", "Create (s)", "Multiple of floor", "CPU time (s)", "Processes started", "Idle memory (MB)", "Idle CPU (% of a core)", "Delete (s)", "Failures"] as $head
| "Floor: \($floor | cell) s.", "", ($head | row), ($head | map("---") | row),
  (map(select(.tool != "floor")) | group_by(.shape, .tool)[]
   | [.[0].shape, .[0].tool, length, (map(.usable) | cell, (median / ($floor | median) | short)),
      (map(.cpu), map(.starts), map(.memory), map(.idle), map(.delete) | cell), (map(.failed) | add)] | row)
