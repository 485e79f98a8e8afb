# Prints a table of the measurements: median, minimum and maximum.
def short: (if . < 10 then 100 elif . < 100 then 10 else 1 end) as $by | . * $by | round / $by;
def median: sort | .[(length - 1) / 2 | floor];
def cell: map(values) | if .[0] then "\(median | short)" + if min < max then " (\(min | short)-\(max | short))" else "" end else "-" end;
def row: "| \(map(tostring) | join(" | ")) |";
map(select(.tool == "floor").usable) as $floor
| ["Nodes", "Tool", "Create (s)", "CPU time (s)", "Idle memory (MB)", "Idle CPU (%)", "Delete (s)"] as $head
| map(select(.tool != "floor")) as $runs
| ($head | row), ($head | map("---") | row),
  ($runs | group_by(.shape, .tool)[]
   | [.[0].shape, .[0].tool, (map(.usable), map(.cpu), map(.memory), map(.idle), map(.delete) | cell)] | row),
  "", "\($runs | map(.failed) | add) of \($runs | length) runs failed. To compare hosts: etcd and kube-apiserver alone start in \($floor | cell) s."
