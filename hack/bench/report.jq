# A table of the measurements: medians, with the least and the greatest.
def short: (if . < 10 then 100 elif . < 100 then 10 else 1 end) as $by | . * $by | round / $by;
def median: sort | .[(length - 1) / 2 | floor];
def cell: if .[0] then "\(median | short)" + if min < max then " (\(min | short)-\(max | short))" else "" end else "-" end;
def row: "| \(map(tostring) | join(" | ")) |";
map(select(.tool == "floor").usable) as $floor
| ["shape", "tool", "rounds", "usable, s", "by the floor", "CPU, s", "programs started", "idle memory, MB", "idle, % of a core", "delete, s", "failed"] as $head
| "The floor took \($floor | cell) s.", "", ($head | row), ($head | map("---") | row),
  (map(select(.tool != "floor")) | group_by(.shape, .tool)[]
   | [.[0].shape, .[0].tool, length, (map(.usable) | cell, (median / ($floor | median) | short)),
      (map(.cpu), map(.starts), map(.memory), map(.idle), map(.delete) | cell), (map(.failed) | add)] | row)
